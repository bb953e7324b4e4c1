/* SPDX-License-Identifier: MIT */
/* etcd_small.c -- encodes the small buckets of etcd's database. etcd_database.h describes their
 * entries.
 *
 * etcd_small_copy() writes all these buckets into one buffer, the "copy". There an entry
 * consists of the key's size, the value's size, the key and the value. An entry with an empty
 * key begins a bucket. Its value is the bucket's name, with the terminating zero.
 */
#include "etcd_small.h"

#include "etcd_history.h"
#include "extras.h"
#include "kv_auth.h"
#include "protobuf_wire.h"

/* Adds an entry to the copy, and returns a writer for its value. That writer has failed if the
 * buffer is out of memory. */
static struct writer small_add(struct byte_buffer *copy, struct kv_bytes key, size_t value_bytes)
{
    size_t size = 8 + key.size + value_bytes;
    uint8_t *dest = byte_buffer_reserve(copy, size);
    struct writer to = {.failed = true};

    if (dest != NULL) {
        writer_init(&to, dest, size);
        byte_buffer_grew(copy, size);
    }
    write_u32(&to, (uint32_t)key.size);
    write_u32(&to, (uint32_t)value_bytes);
    write_bytes(&to, key.data, key.size);
    return to;
}

static void small_put(struct byte_buffer *copy, struct kv_bytes key, const void *value, size_t size)
{
    struct writer to = small_add(copy, key, size);

    write_bytes(&to, value, size);
}

static void small_begin(struct byte_buffer *copy, const char *bucket)
{
    small_put(copy, (struct kv_bytes){NULL, 0}, bucket, strlen(bucket) + 1);
}

/* Returns the size of a nested message, which is written even if it is empty. */
static size_t inner_size(size_t size)
{
    return 1 + varint_bytes(size) + size;
}

static size_t permission_size(const struct auth_permission *permission)
{
    return wire_int_size((uint64_t)permission->access - 1) + wire_bytes_size(permission->key.size) +
           wire_bytes_size(permission->range_end.size);
}

static void copy_role(struct byte_buffer *copy, const struct kv_role *role)
{
    size_t size = wire_bytes_size(role->name.size);
    struct writer to;

    for (size_t i = 0; i < role->permission_count; i++)
        size += inner_size(permission_size(&role->permissions[i]));
    to = small_add(copy, role->name, size);
    wire_write_bytes(&to, 1, role->name);
    for (size_t i = 0; i < role->permission_count; i++) {
        const struct auth_permission *permission = &role->permissions[i];

        wire_write_message_head(&to, 2, permission_size(permission));
        wire_write_int(&to, 1, (uint64_t)permission->access - 1);
        wire_write_bytes(&to, 2, permission->key);
        wire_write_bytes(&to, 3, permission->range_end);
    }
}

/* Adds a user's entry. etcd finds a user's roles by binary search, so they must stay sorted. */
static void copy_user(struct byte_buffer *copy, const struct kv_user *user)
{
    size_t options = wire_int_size(user->no_password);
    size_t size = wire_bytes_size(user->name.size) + wire_bytes_size(user->password_hash.size) +
                  inner_size(options);
    struct writer to;

    for (size_t i = 0; i < user->role_count; i++)
        size += wire_bytes_size(user->roles[i].size);
    to = small_add(copy, user->name, size);
    wire_write_bytes(&to, 1, user->name);
    wire_write_bytes(&to, 2, user->password_hash);
    for (size_t i = 0; i < user->role_count; i++)
        wire_write_bytes(&to, 3, user->roles[i]);
    wire_write_message_head(&to, 4, options);
    wire_write_int(&to, 1, user->no_password);
}

static void copy_auth(const struct kv *kv, struct byte_buffer *copy)
{
    uint8_t enabled = kv_auth_is_enabled(kv), revision[8];
    struct kv_role role;
    struct kv_user user;

    small_begin(copy, "auth");
    small_put(copy, kv_bytes_of_text("authEnabled"), &enabled, 1);
    big_endian_write(revision, kv_auth_revision(kv));
    small_put(copy, kv_bytes_of_text("authRevision"), revision, sizeof(revision));
    small_begin(copy, "authRoles");
    for (size_t i = 0; kv_role_at(kv, i, &role); i++)
        copy_role(copy, &role);
    small_begin(copy, "authUsers");
    for (size_t i = 0; kv_user_at(kv, i, &user); i++)
        copy_user(copy, &user);
}

static void copy_alarms(const struct kv *kv, struct byte_buffer *copy)
{
    size_t count;
    const struct kv_alarm *alarms = kv_alarms(kv, &count);

    if (count > 0)
        small_begin(copy, EXTRAS_ALARMS_BUCKET);
    for (size_t i = 0; i < count; i++) {
        uint8_t key[8], value[9];

        big_endian_write(key, i);
        big_endian_write(value, alarms[i].member);
        value[8] = (uint8_t)alarms[i].type;
        small_put(copy, (struct kv_bytes){key, sizeof(key)}, value, sizeof(value));
    }
}

/* Adds the bucket `meta`. It gets no storage version, because etcd refuses a version above its
 * own.
 *
 * The compacted revision is written as both scheduledCompactRev and finishedCompactRev. etcd
 * takes its current revision from these if the last revision has left no change in the file.
 * Older releases of etcd read only finishedCompactRev for that.
 */
static void copy_meta(const struct kv *kv, struct byte_buffer *copy)
{
    uint8_t compaction[ETCD_REVISION_BYTES];

    small_begin(copy, "meta");
    if (kv_compacted(kv) < 0)
        return;
    etcd_revision_write(compaction, kv_compacted(kv), 0);
    small_put(copy, kv_bytes_of_text("finishedCompactRev"), compaction, sizeof(compaction));
    small_put(copy, kv_bytes_of_text("scheduledCompactRev"), compaction, sizeof(compaction));
}

void etcd_small_copy(const struct kv *kv, struct byte_buffer *copy)
{
    static const char *const empty[] = {"alarm", "cluster", "members", "members_removed"};

    for (size_t i = 0; i < sizeof(empty) / sizeof(empty[0]); i++)
        small_begin(copy, empty[i]);
    copy_auth(kv, copy);
    copy_alarms(kv, copy);
    copy_meta(kv, copy);
}

bool etcd_small_next(struct reader *copy, struct small_entry *ret_entry)
{
    size_t key_bytes, size;
    const uint8_t *data;

    if (reader_done(copy))
        return false;
    key_bytes = read_u32(copy);
    size = key_bytes + read_u32(copy);
    data = read_bytes(copy, size);
    assert(data != NULL);
    *ret_entry = key_bytes == 0 ? (struct small_entry){.bucket = (const char *)data}
                                : (struct small_entry){NULL, key_bytes, {data, size}};
    return true;
}
