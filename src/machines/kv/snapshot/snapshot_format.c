/* SPDX-License-Identifier: MIT */
/* snapshot_format.c -- see snapshot.h for the bytes. The input is untrusted. */
#include "snapshot_format.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "checksum.h"
#include "kv_auth.h"

#define VERSION 1u
#define VERSION_WITH_USERS 2u
#define VERSION_WITH_KEYLESS 3u
#define HEADER_LEAP_AT 112u
#define HEADER_SUMMED 120u
#define CHUNK_SUMMED 16u

static const uint8_t MAGIC[8] = {'d', 'e', 'c', 'r', 'e', 'e', 'K', '\n'};

enum entry_flag { TOMBSTONE = 1, HAS_SUB = 2, OVERWRITES = 4, HAS_LEASE = 8 };

void snapshot_header_write(const struct snapshot_header *header, uint8_t *data)
{
    uint32_t version = header->keyless != 0        ? VERSION_WITH_KEYLESS
                       : header->auth_revision > 1 ? VERSION_WITH_USERS
                                                   : VERSION;
    struct writer writer;

    memset(data, 0, SNAPSHOT_HEADER_BYTES);
    writer_init(&writer, data, SNAPSHOT_HEADER_BYTES);
    write_bytes(&writer, MAGIC, sizeof(MAGIC));
    write_u32(&writer, version);
    write_u32(&writer, 0);
    write_u64(&writer, header->bytes);
    write_u64(&writer, (uint64_t)header->revision);
    write_u64(&writer, (uint64_t)header->compacted);
    write_u64(&writer, header->lease_stamp);
    write_u64(&writer, header->leases_begun);
    write_u64(&writer, header->member_count);
    write_u64(&writer, header->alarm_count);
    write_u64(&writer, header->lease_count);
    write_u64(&writer, header->record_count);
    write_u64(&writer, version != VERSION ? header->auth_revision : 0);
    write_u64(&writer, header->auth_count);
    write_u64(&writer, (uint64_t)header->keyless);
    write_u64(&writer, (uint64_t)header->leapt_from);
    writer_init(&writer, data + HEADER_SUMMED, 8);
    write_u64(&writer, checksum(data, HEADER_SUMMED, 0));
    assert(!writer.failed);
}

uint64_t snapshot_header_checksum(const uint8_t *data)
{
    struct reader reader;

    reader_init(&reader, data + HEADER_SUMMED, 8);
    return read_u64(&reader);
}

static bool header_makes_sense(const struct snapshot_header *header, uint32_t version)
{
    if (header->auth_revision < (version == VERSION_WITH_USERS ? 2u : 1u) ||
        header->auth_revision >= (uint64_t)SNAPSHOT_NUMBER_MAX)
        return false;
    if (version == VERSION_WITH_KEYLESS &&
        (header->keyless < 2 || header->keyless > header->compacted))
        return false;
    return header->bytes % SNAPSHOT_UNIT == 0 && header->bytes > SNAPSHOT_HEADER_BYTES &&
           header->revision >= 1 && header->revision < SNAPSHOT_NUMBER_MAX &&
           header->compacted >= -1 && header->compacted <= header->revision &&
           header->leapt_from >= 0 && header->leapt_from <= header->revision &&
           header->lease_stamp < (uint64_t)SNAPSHOT_NUMBER_MAX &&
           header->leases_begun <= header->lease_stamp;
}

bool snapshot_can_grow(const struct snapshot_header *header)
{
    const int64_t half = SNAPSHOT_NUMBER_MAX / 2;

    return header->revision <= half && header->highest_version <= half &&
           header->lease_stamp <= (uint64_t)half && header->auth_revision <= (uint64_t)half;
}

enum snapshot_error snapshot_header_read(const uint8_t *data, struct snapshot_header *ret_header,
                                         const char **ret_reason)
{
    struct reader reader;
    uint32_t version;

    *ret_reason = "this is no snapshot of decree";
    if (memcmp(data, MAGIC, sizeof(MAGIC)) != 0)
        return SNAPSHOT_FOREIGN;
    reader_init(&reader, data + sizeof(MAGIC), SNAPSHOT_HEADER_BYTES - sizeof(MAGIC));
    *ret_reason = "it was written by a later version of decree";
    version = read_u32(&reader);
    if (version < VERSION || version > VERSION_WITH_KEYLESS)
        return SNAPSHOT_VERSION;
    *ret_reason = "the checksum of the header is wrong";
    if (snapshot_header_checksum(data) != checksum(data, HEADER_SUMMED, 0))
        return SNAPSHOT_DAMAGED;
    (void)read_u32(&reader);
    *ret_header = (struct snapshot_header){.bytes = read_u64(&reader)};
    ret_header->revision = (int64_t)read_u64(&reader);
    ret_header->compacted = (int64_t)read_u64(&reader);
    ret_header->lease_stamp = read_u64(&reader);
    ret_header->leases_begun = read_u64(&reader);
    ret_header->member_count = read_u64(&reader);
    ret_header->alarm_count = read_u64(&reader);
    ret_header->lease_count = read_u64(&reader);
    ret_header->record_count = read_u64(&reader);
    ret_header->auth_revision = version == VERSION ? 1 : read_u64(&reader);
    ret_header->auth_count = version == VERSION ? 0 : read_u64(&reader);
    ret_header->keyless = version == VERSION_WITH_KEYLESS ? (int64_t)read_u64(&reader) : 0;
    assert(!reader.failed);
    reader_init(&reader, data + HEADER_LEAP_AT, 8);
    ret_header->leapt_from = (int64_t)read_u64(&reader);
    *ret_reason = "the header contradicts itself";
    return header_makes_sense(ret_header, version) ? SNAPSHOT_OK : SNAPSHOT_DAMAGED;
}

/* ---- chunks ---- */

uint64_t snapshot_chunk_checksum(const uint8_t *chunk, uint64_t seed)
{
    struct chunk_head head;
    bool known = snapshot_chunk_read(chunk, &head);

    assert(known);
    (void)known;
    return checksum(chunk + SNAPSHOT_CHUNK_HEAD_BYTES, head.bytes,
                    checksum(chunk, CHUNK_SUMMED, seed));
}

void snapshot_chunk_write(uint8_t *chunk, uint32_t bytes, uint32_t count, enum snapshot_kind kind,
                          uint64_t seed)
{
    struct writer writer;

    assert(count > 0);
    memset(chunk, 0, SNAPSHOT_CHUNK_HEAD_BYTES);
    writer_init(&writer, chunk, CHUNK_SUMMED);
    write_u32(&writer, bytes);
    write_u32(&writer, count);
    write_u8(&writer, (uint8_t)kind);
    writer_init(&writer, chunk + CHUNK_SUMMED, 8);
    write_u64(&writer, snapshot_chunk_checksum(chunk, seed));
    assert(!writer.failed);
}

bool snapshot_chunk_read(const uint8_t *chunk, struct chunk_head *ret_head)
{
    struct reader reader;
    uint8_t kind;

    reader_init(&reader, chunk, SNAPSHOT_CHUNK_HEAD_BYTES);
    ret_head->bytes = read_u32(&reader);
    ret_head->count = read_u32(&reader);
    kind = read_u8(&reader);
    ret_head->kind = (enum snapshot_kind)kind;
    (void)read_bytes(&reader, CHUNK_SUMMED - 9);
    ret_head->checksum = read_u64(&reader);
    if (kind == SNAPSHOT_END)
        return ret_head->count == 1 && ret_head->bytes < SNAPSHOT_UNIT;
    return kind < SNAPSHOT_END && ret_head->count > 0 && ret_head->count <= ret_head->bytes &&
           ret_head->bytes <= SNAPSHOT_ENTRIES_BYTES_MAX;
}

uint32_t snapshot_padding(uint64_t bytes)
{
    return (uint32_t)(SNAPSHOT_UNIT - (bytes + SNAPSHOT_CHUNK_HEAD_BYTES) % SNAPSHOT_UNIT) %
           SNAPSHOT_UNIT;
}

/* ---- entries ---- */

static unsigned flags_of(const struct record *record)
{
    unsigned flags = record->revision.sub != 0 ? HAS_SUB : 0u;

    if (record->tombstone)
        return flags | TOMBSTONE;
    if (record->version != 1 || record->create_revision != record->revision.main)
        flags |= OVERWRITES;
    return flags | (record->lease != 0 ? HAS_LEASE : 0u);
}

size_t snapshot_record_size(const struct record *record, int64_t last_main)
{
    unsigned flags = flags_of(record);
    size_t size = 1 + varint_bytes((uint64_t)(record->revision.main - last_main)) +
                  varint_bytes(record->key.size) + record->key.size;

    if ((flags & HAS_SUB) != 0)
        size += varint_bytes((uint64_t)record->revision.sub);
    if ((flags & OVERWRITES) != 0)
        size += varint_bytes((uint64_t)(record->revision.main - record->create_revision)) +
                varint_bytes((uint64_t)record->version);
    if ((flags & HAS_LEASE) != 0)
        size += 8;
    return (flags & TOMBSTONE) != 0 ? size
                                    : size + varint_bytes(record->value.size) + record->value.size;
}

void snapshot_record_write(struct writer *writer, const struct record *record, int64_t last_main)
{
    unsigned flags = flags_of(record);

    assert(record->revision.main >= last_main);
    write_u8(writer, (uint8_t)flags);
    write_varint(writer, (uint64_t)(record->revision.main - last_main));
    if ((flags & HAS_SUB) != 0)
        write_varint(writer, (uint64_t)record->revision.sub);
    write_sized_bytes(writer, record->key);
    if ((flags & OVERWRITES) != 0) {
        write_varint(writer, (uint64_t)(record->revision.main - record->create_revision));
        write_varint(writer, (uint64_t)record->version);
    }
    if ((flags & HAS_LEASE) != 0)
        write_u64(writer, (uint64_t)record->lease);
    if ((flags & TOMBSTONE) == 0)
        write_sized_bytes(writer, record->value);
}

/* Reads a number from `least` to `most`. Any other number marks the reader as failed. */
static int64_t read_number(struct reader *reader, int64_t least, int64_t most)
{
    uint64_t number = read_varint(reader);

    if (number > (uint64_t)most || (int64_t)number < least) {
        reader->failed = true;
        return 0;
    }
    return (int64_t)number;
}

static struct kv_bytes read_sized(struct reader *reader)
{
    uint64_t size = read_varint(reader);
    struct kv_bytes bytes = {NULL, 0};

    if (size > COMMAND_BYTES_MAX)
        reader->failed = true;
    bytes.data = read_bytes(reader, (size_t)size);
    if (bytes.data != NULL)
        bytes.size = (size_t)size;
    return bytes;
}

struct record snapshot_record_read(struct reader *reader, int64_t last_main)
{
    unsigned flags = read_u8(reader);
    struct record record = {.version = 1, .tombstone = (flags & TOMBSTONE) != 0};

    record.revision.main = last_main + read_number(reader, 0, SNAPSHOT_NUMBER_MAX - last_main);
    record.create_revision = record.revision.main;
    if ((flags & HAS_SUB) != 0)
        record.revision.sub = read_number(reader, 1, SNAPSHOT_NUMBER_MAX);
    record.key = read_sized(reader);
    if ((flags & OVERWRITES) != 0) {
        record.create_revision -= read_number(reader, 0, record.revision.main);
        record.version = read_number(reader, 2, SNAPSHOT_NUMBER_MAX);
    }
    if ((flags & HAS_LEASE) != 0)
        record.lease = (int64_t)read_u64(reader);
    if (record.tombstone)
        record.version = record.create_revision = 0;
    else
        record.value = read_sized(reader);
    if (record.key.size == 0 || flags != flags_of(&record))
        reader->failed = true;
    return record;
}

void snapshot_lease_write(struct writer *writer, const struct snapshot_lease *lease)
{
    write_u64(writer, (uint64_t)lease->id);
    write_u64(writer, (uint64_t)lease->granted);
    write_u64(writer, (uint64_t)lease->remaining);
    write_u64(writer, lease->stamp);
}

struct snapshot_lease snapshot_lease_read(struct reader *reader)
{
    struct snapshot_lease lease = {.id = (int64_t)read_u64(reader)};

    lease.granted = (int64_t)read_u64(reader);
    lease.remaining = (int64_t)read_u64(reader);
    lease.stamp = read_u64(reader);
    return lease;
}

/* ---- users and roles ----
 *
 * Users and roles as entries of a snapshot; see snapshot.h for the bytes.
 *
 * The entries are commands, so a loader applies them with the checks and limits of any other change.
 */

#define SIZE_BYTES 4u
#define SINCE_BYTES 8u

/* Appends an entry. While auth->data is NULL, it only adds up the sizes. */
static void auth_add_entry(struct snapshot_auth *auth, struct command_auth change, uint64_t since)
{
    const struct command command = {.op = COMMAND_AUTH, .u.auth = change};
    size_t size = command_size(&command);
    struct writer writer;

    if (auth->data != NULL) {
        writer_init(&writer, auth->data + auth->size, SIZE_BYTES + size + SINCE_BYTES);
        write_u32(&writer, (uint32_t)size);
        command_encode(&command, write_space(&writer, size), size);
        write_u64(&writer, since);
    }
    auth->size += SIZE_BYTES + size + SINCE_BYTES;
    auth->count++;
}

static void auth_add_role(struct snapshot_auth *auth, const struct kv_role *role)
{
    struct command_auth change = {.action = AUTH_ROLE_ADD, .role = role->name};

    auth_add_entry(auth, change, 0);
    change.action = AUTH_ROLE_GRANT;
    for (size_t i = 0; i < role->permission_count; i++) {
        change.permission = role->permissions[i];
        auth_add_entry(auth, change, 0);
    }
}

static void auth_add_user(struct snapshot_auth *auth, const struct kv_user *user)
{
    struct command_auth change = {.action = AUTH_USER_ADD,
                                  .user = user->name,
                                  .secret = user->password_hash,
                                  .no_password = user->no_password};

    auth_add_entry(auth, change, user->since);
    change = (struct command_auth){.action = AUTH_USER_GRANT_ROLE, .user = user->name};
    for (size_t i = 0; i < user->role_count; i++) {
        change.role = user->roles[i];
        auth_add_entry(auth, change, 0);
    }
}

static void auth_add_all(struct snapshot_auth *auth, const struct kv *kv)
{
    struct kv_role role;
    struct kv_user user;

    for (size_t i = 0; kv_role_at(kv, i, &role); i++)
        auth_add_role(auth, &role);
    for (size_t i = 0; kv_user_at(kv, i, &user); i++)
        auth_add_user(auth, &user);
    if (kv_auth_is_enabled(kv))
        auth_add_entry(auth, (struct command_auth){.action = AUTH_ENABLE}, 0);
}

bool snapshot_auth_copy(const struct kv *kv, struct snapshot_auth *ret_auth)
{
    struct snapshot_auth measured = {0}, auth = {0};

    auth_add_all(&measured, kv);
    auth.data = malloc(measured.size + 1);
    if (auth.data == NULL)
        return false;
    auth_add_all(&auth, kv);
    assert(auth.size == measured.size);
    *ret_auth = auth;
    return true;
}

size_t snapshot_auth_entry_size(const uint8_t *entry)
{
    struct reader reader;

    reader_init(&reader, entry, SIZE_BYTES);
    return SIZE_BYTES + (size_t)read_u32(&reader) + SINCE_BYTES;
}

static bool auth_entry_is_possible(enum auth_action action, uint64_t since, uint64_t revision)
{
    if (action == AUTH_USER_ADD)
        return since > 1 && since <= revision;
    return since == 0 && (action == AUTH_ROLE_ADD || action == AUTH_ROLE_GRANT ||
                          action == AUTH_USER_GRANT_ROLE || action == AUTH_ENABLE);
}

bool snapshot_auth_read(struct reader *reader, uint64_t revision, struct command_auth *ret_change,
                        uint64_t *ret_since)
{
    size_t size = read_u32(reader);
    const uint8_t *data = read_bytes(reader, size);
    uint64_t since = read_u64(reader);
    struct command command;

    if (reader->failed || !command_decode(data, size, &command) || command.op != COMMAND_AUTH ||
        !auth_entry_is_possible(command.u.auth.action, since, revision))
        return false;
    *ret_change = command.u.auth;
    *ret_since = since;
    return true;
}
