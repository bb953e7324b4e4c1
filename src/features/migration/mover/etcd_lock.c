/* SPDX-License-Identifier: MIT */
/* etcd_lock.c -- see etcd_lock.h. */
#include "etcd_lock.h"

#include <inttypes.h>
#include <stdio.h>

#include "array.h"
#include "kv_auth.h"
#include "remote_users.h"

#define FIRST_BATCH 16u
#define RECORD_VERSION 1u
/* This limits the record of the rights that the migration takes from etcd's users to a size that
 * etcd surely accepts in one request. */
#define RECORD_BYTES_MAX ((size_t)1 << 20)

enum { IS_ENABLED = 1, HAS_ROOT = 2, CHANGES_ROOT = 4 };

struct changes {
    struct command_auth *all;
    size_t count, capacity;
    bool failed;
};

static bool has_role(const struct kv *users, struct kv_bytes name, struct kv_bytes role)
{
    struct kv_user user;
    bool exists = kv_user(users, name, &user);

    for (size_t i = 0; exists && i < user.role_count; i++)
        if (kv_bytes_equal(user.roles[i], role))
            return true;
    return false;
}

static void changes_add(struct changes *changes, enum auth_action action, struct kv_bytes user,
                        struct kv_bytes role)
{
    changes->failed = changes->failed ||
                      !ARRAY_RESERVE(changes->all, changes->capacity, changes->count + 1, 16);
    if (!changes->failed)
        changes->all[changes->count++] = (struct command_auth){
            .action = action, .user = user, .role = role};
}

/* Reserves time for undoing a batch of changes that took took_ms, by moving remote->deadline_ms
 * that much earlier. The next batch is expected to take next_ms. If too little time is left to
 * make and undo that one too, the deadline is set to now. */
static void set_time_aside(struct remote *remote, uint64_t took_ms, uint64_t next_ms)
{
    uint64_t now_ms = remote_now_ms(remote);

    remote->deadline_ms = remote->deadline_ms > now_ms + took_ms + 2 * next_ms
                              ? remote->deadline_ms - took_ms
                              : now_ms;
}

/* Sends the changes of users and roles to etcd in batches, and frees them. A batch cannot be
 * stopped. So under a deadline the first batch is small, and the duration of each is used to
 * estimate the next. */
static bool changes_send(struct remote *remote, struct changes *changes)
{
    bool is_done = !changes->failed || remote_fail(remote, "out of memory");
    size_t most = remote->deadline_ms != 0 ? FIRST_BATCH : REMOTE_BATCH;

    for (size_t at = 0, count; is_done && at < changes->count; at += count) {
        uint64_t began_ms = remote_now_ms(remote), took_ms;
        size_t left = changes->count - at;

        count = remote_users_batch(changes->all + at, left < most ? left : most);
        is_done = remote_users_change(remote, changes->all + at, count);
        took_ms = remote_now_ms(remote) - began_ms;
        left -= count;
        most = 2 * most < REMOTE_BATCH ? 2 * most : REMOTE_BATCH;
        if (remote->deadline_ms != 0)
            set_time_aside(remote, took_ms, took_ms * (left < most ? left : most) / count);
    }
    free(changes->all);
    *changes = (struct changes){0};
    return is_done;
}

static bool change(struct remote *remote, enum auth_action action, struct kv_bytes user,
                   struct kv_bytes role)
{
    return remote_users_change(
        remote, &(struct command_auth){.action = action, .user = user, .role = role}, 1);
}

/* ---- the record ---- */

static void take_record(struct etcd_lock *lock, ProtobufCBinaryData key)
{
    struct reader reader;
    uint64_t serial;
    uint8_t flags;

    reader_init(&reader, key.data, key.len);
    if (read_u8(&reader) != RECORD_VERSION)
        return;
    serial = read_varint(&reader);
    flags = read_u8(&reader);
    if (reader.failed || serial <= lock->serial)
        return;
    lock->serial = serial;
    lock->flags = flags;
    lock->grants.size = 0;
    byte_buffer_append(&lock->grants, reader.at, reader_left(&reader));
}

static bool read_record(struct etcd_lock *lock)
{
    Etcdserverpb__AuthRoleGetRequest request = ETCDSERVERPB__AUTH_ROLE_GET_REQUEST__INIT;
    Etcdserverpb__AuthRoleGetResponse *response;

    request.role = lock->role;
    response = remote_ask(lock->remote, &request.base);
    for (size_t i = 0; response != NULL && i < response->n_perm; i++)
        take_record(lock, response->perm[i]->key);
    remote_free(response);
    return response != NULL && (!lock->grants.failed || remote_fail(lock->remote, "out of memory"));
}

bool etcd_lock_find(struct remote *remote, const struct fence_owner *owner,
                    struct etcd_lock *ret_lock)
{
    Etcdserverpb__AuthRoleListRequest request = ETCDSERVERPB__AUTH_ROLE_LIST_REQUEST__INIT;
    Etcdserverpb__AuthRoleListResponse *response = remote_ask(remote, &request.base);
    uint64_t identity;

    *ret_lock = (struct etcd_lock){.remote = remote};
    (void)snprintf(ret_lock->role, sizeof(ret_lock->role), REMOTE_LOCK_ROLE "%07" PRIx64,
                   owner->identity & FENCE_IDENTITY_MASK);
    for (size_t i = 0; response != NULL && i < response->n_roles; i++) {
        if (!remote_users_is_lock(response->roles[i], &identity))
            continue;
        if (ret_lock->exists || !fence_owner_has(owner, identity)) {
            ret_lock->is_foreign = true;
            continue;
        }
        ret_lock->exists = true;
        (void)snprintf(ret_lock->role, sizeof(ret_lock->role), "%s", response->roles[i]);
    }
    remote_free(response);
    return response != NULL && (!ret_lock->exists || read_record(ret_lock));
}

void etcd_lock_release(struct etcd_lock *lock)
{
    byte_buffer_release(&lock->grants);
}

static void write_grants(struct writer *writer, const struct kv *users)
{
    struct kv_user user;

    for (size_t i = 0; kv_user_at(users, i, &user); i++) {
        for (size_t k = 0; k < user.role_count && !kv_bytes_equal(user.name, OWN_USER); k++) {
            write_sized_bytes(writer, user.name);
            write_sized_bytes(writer, user.roles[k]);
        }
    }
}

/* Computes the flags for the record from which etcd is unlocked later (etcd_lock.h). Locking
 * replaces root's password only if the operator has logged in as root with a password. That is
 * decided when the first record is written. Afterwards the migration may have replaced the
 * password, so the operator's is not known to be root's. Later records copy the flag. */
static uint8_t flags_of(const struct etcd_lock *lock, const struct kv *users)
{
    const Decree__V1__MigrationSource *source = lock->remote->source;
    struct kv_user root;
    bool changes_root = lock->serial > 0
                            ? etcd_lock_changes_root(lock)
                            : kv_auth_is_enabled(users) && strcmp(source->user, "root") == 0 &&
                                  source->password[0] != '\0';

    return (uint8_t)((kv_auth_is_enabled(users) ? IS_ENABLED : 0) |
                     (kv_user(users, ROOT, &root) ? HAS_ROOT : 0) |
                     (changes_root ? CHANGES_ROOT : 0));
}

static bool send_record(struct etcd_lock *lock, struct kv_bytes record)
{
    const struct command_auth grant = {.action = AUTH_ROLE_GRANT,
                                       .role = TEXT(lock->role),
                                       .permission = {AUTH_READ, record, {0}}};

    if (!lock->exists && !change(lock->remote, AUTH_ROLE_ADD, (struct kv_bytes){0}, grant.role))
        return false;
    lock->exists = true;
    if (!remote_users_change(lock->remote, &grant, 1))
        return false;
    take_record(lock, remote_bytes(record));
    return !lock->grants.failed || remote_fail(lock->remote, "out of memory");
}

bool etcd_lock_record(struct etcd_lock *lock, const struct kv *users)
{
    uint8_t *record = malloc(RECORD_BYTES_MAX), flags = flags_of(lock, users);
    struct writer writer;
    struct kv_bytes grants;
    bool is_done;

    if (record == NULL)
        return remote_fail(lock->remote, "out of memory");
    writer_init(&writer, record, RECORD_BYTES_MAX);
    write_u8(&writer, RECORD_VERSION);
    write_varint(&writer, lock->serial + 1);
    write_u8(&writer, flags);
    grants.data = writer.at;
    write_grants(&writer, users);
    grants.size = (size_t)(writer.at - grants.data);
    if (writer.failed)
        is_done = remote_fail(
            lock->remote,
            "the names of all users and their roles exceed 1 MiB, so decree cannot lock etcd");
    else
        is_done = (lock->serial > 0 && flags == lock->flags &&
                   kv_bytes_equal(grants,
                                  (struct kv_bytes){lock->grants.data, lock->grants.size})) ||
                  send_record(lock, (struct kv_bytes){record, (size_t)(writer.at - record)});
    free(record);
    return is_done;
}

/* ---- the migration's own user, and root ---- */

/* The migration's own user may be left over from an earlier lock of etcd, with another password. In
 * that case this function sets the password again. */
bool etcd_lock_add_own_user(struct etcd_lock *lock, const struct kv *present)
{
    struct remote *remote = lock->remote;
    struct kv_user user;
    bool exists = kv_user(present, OWN_USER, &user);
    bool is_known = exists && remote->is_own_user && !remote->has_former_password;

    if (!is_known &&
        !remote_users_set_password(remote, REMOTE_OWN_USER, remote_own_password(remote), !exists))
        return false;
    return (has_role(present, OWN_USER, ROOT) ||
            change(remote, AUTH_USER_GRANT_ROLE, OWN_USER, ROOT)) &&
           (is_known || remote_become_own_user(remote));
}

bool etcd_lock_changes_root(const struct etcd_lock *lock)
{
    return (lock->flags & CHANGES_ROOT) != 0;
}

bool etcd_lock_set_root(struct etcd_lock *lock, bool is_shut)
{
    struct remote *remote = lock->remote;
    const char *password = remote->source->password;
    char shut[REMOTE_SECRET_BYTES];

    if (!etcd_lock_changes_root(lock))
        return true;
    if (password[0] == '\0')
        return remote_fail(
            remote,
            "the lock has changed the password of root, and needs the earlier one; see --etcd-user");
    remote_derive_secret(TEXT(password), shut);
    return remote_users_set_password(remote, "root", is_shut ? shut : password, false);
}

/* ---- closing and opening ---- */

static void plan_revocations(struct changes *changes, const struct kv *present)
{
    struct kv_user user;

    for (size_t i = 0; kv_user_at(present, i, &user); i++)
        for (size_t k = 0; k < user.role_count && !kv_bytes_equal(user.name, ROOT) &&
                           !kv_bytes_equal(user.name, OWN_USER);
             k++)
            changes_add(changes, AUTH_USER_REVOKE_ROLE, user.name, user.roles[k]);
}

bool etcd_lock_is_closed(const struct etcd_lock *lock, const struct kv *present)
{
    struct changes changes = {0};

    plan_revocations(&changes, present);
    free(changes.all);
    return lock->serial > 0 && kv_auth_is_enabled(present) && changes.count == 0 && !changes.failed;
}

bool etcd_lock_close(struct etcd_lock *lock, const struct kv *present)
{
    struct changes changes = {0};
    struct kv_user root;

    if ((lock->serial == 0 && !etcd_lock_record(lock, present)) ||
        !etcd_lock_add_own_user(lock, present))
        return false;
    plan_revocations(&changes, present);
    if (!kv_user(present, ROOT, &root))
        changes_add(&changes, AUTH_USER_ADD, ROOT, ROOT);
    if (!has_role(present, ROOT, ROOT))
        changes_add(&changes, AUTH_USER_GRANT_ROLE, ROOT, ROOT);
    if (!kv_auth_is_enabled(present))
        changes_add(&changes, AUTH_ENABLE, ROOT, ROOT);
    return changes_send(lock->remote, &changes) && etcd_lock_set_root(lock, true);
}

/* Plans the grants that give the users back the roles that lock->grants has recorded before they
 * were revoked. It skips a user or role that is gone by now. Returns true if the record lists the
 * role root for the user root. If it does not, root has that role only because locking needs it to
 * turn authentication on. */
static bool plan_grants(struct changes *changes, const struct etcd_lock *lock,
                        const struct kv *present)
{
    struct reader reader;
    struct kv_user user;
    struct kv_role found;
    bool root_has_role = false;

    reader_init(&reader, lock->grants.data, lock->grants.size);
    while (!reader.failed && reader_left(&reader) > 0) {
        struct kv_bytes name = read_sized_bytes(&reader), role = read_sized_bytes(&reader);

        root_has_role |= kv_bytes_equal(name, ROOT) && kv_bytes_equal(role, ROOT);
        if (!reader.failed && kv_user(present, name, &user) && !has_role(present, name, role) &&
            (kv_bytes_equal(role, ROOT) || kv_role(present, role, &found)))
            changes_add(changes, AUTH_USER_GRANT_ROLE, name, role);
    }
    return root_has_role;
}

bool etcd_lock_open(struct etcd_lock *lock, const struct kv *present)
{
    struct changes changes = {0};
    struct kv_user root;
    bool root_has_role, has_root = kv_user(present, ROOT, &root);

    if (lock->serial == 0)
        return true;
    if (has_root && !etcd_lock_set_root(lock, false))
        return false;
    root_has_role = plan_grants(&changes, lock, present);
    if ((lock->flags & IS_ENABLED) == 0 && kv_auth_is_enabled(present))
        changes_add(&changes, AUTH_DISABLE, ROOT, ROOT);
    if ((lock->flags & (IS_ENABLED | HAS_ROOT)) == 0 && has_root)
        changes_add(&changes, AUTH_USER_DELETE, ROOT, ROOT);
    else if ((lock->flags & IS_ENABLED) == 0 && !root_has_role && has_role(present, ROOT, ROOT))
        changes_add(&changes, AUTH_USER_REVOKE_ROLE, ROOT, ROOT);
    return changes_send(lock->remote, &changes);
}

bool etcd_lock_remove_record(struct etcd_lock *lock)
{
    return !lock->exists ||
           change(lock->remote, AUTH_ROLE_DELETE, (struct kv_bytes){0}, TEXT(lock->role));
}

bool etcd_lock_remove_own_user(struct remote *remote)
{
    return change(remote, AUTH_USER_DELETE, OWN_USER, ROOT);
}

bool etcd_lock_has_own_user(struct remote *remote, bool *ret_has)
{
    Etcdserverpb__AuthUserListRequest request = ETCDSERVERPB__AUTH_USER_LIST_REQUEST__INIT;
    Etcdserverpb__AuthUserListResponse *response = remote_ask(remote, &request.base);

    *ret_has = false;
    for (size_t i = 0; response != NULL && i < response->n_users; i++)
        *ret_has |= strcmp(response->users[i], REMOTE_OWN_USER) == 0;
    remote_free(response);
    return response != NULL;
}
