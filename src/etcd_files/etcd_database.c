/* SPDX-License-Identifier: MIT */
/* etcd_database.c -- checks a database file of etcd, and loads it into a store; see
 * etcd_database.h.
 *
 * The file is walked twice. The first walk reads only the buckets `auth` and `meta`: loading the
 * users needs the revision in `auth`, and loading the changes needs the compacted revision in
 * `meta`. The second walk reads everything.
 *
 * A load may try to avoid building the store's index of keys (kv_build_skip_index()). It then
 * needs the leases before the changes, and reads them in an extra walk between the two.
 */
#include "etcd_database.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "checksum.h"
#include "crc32c.h"
#include "etcd_history.h"
#include "index_leaf.h"
#include "kv_auth.h"
#include "kv_build.h"
#include "protobuf_wire.h"

#define REVISION_BYTES 17u
#define NUMBER_MAX ((int64_t)1 << 61)
#define ALARMS_MAX 1024u
#define NAME_SHOWN_BYTES 64u

/* Counts the keys that exist, by their hashes. */
struct key_set {
    /* A hash table that stores the hash of each key. An entry of 0 is free. The lowest bit of an
     * entry is 1 if the key exists, and 0 if it was deleted. */
    uint64_t *places;
    size_t place_count, used;
    uint64_t existing;
    const struct etcd_database_options *options;
};

struct database_reader {
    struct bolt bolt;
    const struct etcd_database_options *options;
    struct etcd_database *database;
    struct kv *kv; /* NULL: the file is only checked */
    /* Handles an entry of the current bucket. May be NULL. */
    int (*take)(struct database_reader *reading, struct kv_bytes key, struct kv_bytes value);
    bool has_keys, has_meta, is_auth_enabled;
    uint64_t auth_revision;
    /* The store has built its index. Until then, changes are added to it in bulk. */
    bool has_index;
    bool has_leases; /* The leases were read before the second walk. */
    /* The table for kv_build_skip_index(). It is NULL if the load does not try to skip the
     * index, or has given that up. */
    struct key_states *states;
    /* The revision of a change that kv_build_end_bulk() has refused, or 0. */
    int64_t contradicted;
    int64_t first_leased; /* The revision of the first change with a lease, or 0. */
    int64_t last_sub;
    struct crc32c crc;
    struct key_set keys;
};

static int malformed(struct database_reader *reading, const char *reason)
{
    reading->bolt.reason = reason;
    return DECREE_CORRUPT;
}

/* ---- changes ---- */

static uint64_t *key_set_place(uint64_t *places, size_t count, uint64_t hash)
{
    size_t at = (size_t)(hash >> 2) & (count - 1);

    while (places[at] != 0 && places[at] >> 1 != hash >> 1)
        at = (at + 1) & (count - 1);
    return &places[at];
}

static void *key_set_resize(const struct key_set *set, void *places, size_t count)
{
    if (set->options->resize != NULL)
        return set->options->resize(set->options->heap, places, count * sizeof(uint64_t));
    free(places);
    return count > 0 ? malloc(count * sizeof(uint64_t)) : NULL;
}

static int key_set_note(struct key_set *set, struct kv_bytes key, bool exists)
{
    uint64_t hash = (checksum(key.data, key.size, 0) | 2) & ~UINT64_C(1), *place;

    if (set->used >= set->place_count / 4 * 3) {
        size_t count = set->place_count > 0 ? 2 * set->place_count : 1024;
        uint64_t *places = key_set_resize(set, NULL, count);

        if (places == NULL)
            return DECREE_NOMEM;
        memset(places, 0, count * sizeof(*places));
        for (size_t i = 0; i < set->place_count; i++)
            if (set->places[i] != 0)
                *key_set_place(places, count, set->places[i]) = set->places[i];
        (void)key_set_resize(set, set->places, 0);
        set->places = places;
        set->place_count = count;
    }
    place = key_set_place(set->places, set->place_count, hash);
    set->used += *place == 0;
    set->existing = set->existing - (*place & 1) + exists;
    *place = hash | exists;
    return 0;
}

static bool read_revision(struct kv_bytes bytes, struct kv_change *change)
{
    change->deleted = bytes.size == REVISION_BYTES + 1 && bytes.data[REVISION_BYTES] == 't';
    if ((bytes.size != REVISION_BYTES && !change->deleted) || bytes.data[8] != '_' ||
        big_endian_read(bytes.data) >= NUMBER_MAX || big_endian_read(bytes.data + 9) >= NUMBER_MAX)
        return false;
    change->pair.mod_revision = (int64_t)big_endian_read(bytes.data);
    change->sub = (int64_t)big_endian_read(bytes.data + 9);
    return true;
}

static bool pair_is_possible(const struct kv_pair *pair, int64_t revision)
{
    return pair->mod_revision == revision && pair->version >= 1 && pair->version < NUMBER_MAX &&
           pair->create_revision > 1 && pair->create_revision <= revision &&
           (pair->version > 1 || pair->create_revision == revision);
}

static struct kv_bytes place_of(const struct bolt *bolt, struct kv_bytes value,
                                uint8_t place[static ETCD_PLACE_BYTES])
{
    struct writer writer;

    writer_init(&writer, place, ETCD_PLACE_BYTES);
    write_u64(&writer, bolt->at + (uint64_t)(value.data - bolt->page));
    write_u32(&writer, (uint32_t)value.size);
    return (struct kv_bytes){place, ETCD_PLACE_BYTES};
}

static int end_bulk(struct database_reader *reading)
{
    const char *reason;

    if (reading->has_index)
        return 0;
    key_states_free(reading->states);
    reading->states = NULL;
    reading->has_index = true;
    reason = kv_build_end_bulk(reading->kv, &reading->contradicted);
    return reason == NULL ? 0 : malformed(reading, reason);
}

static int build_change(struct database_reader *reading, const struct kv_change *change)
{
    const char *reason;
    int error;

    if (reading->first_leased == 0 && change->pair.lease != 0)
        reading->first_leased = change->pair.mod_revision;
    if (!reading->has_index && kv_build_bulk_change(reading->kv, change)) {
        kv_build_note_change(reading->kv, reading->states, change);
        return 0;
    }
    error = end_bulk(reading);
    if (error != 0)
        return error;
    reason = kv_build_loose_change(reading->kv, change);
    return reason == NULL ? 0 : malformed(reading, reason);
}

static int take_change(struct database_reader *reading, struct kv_bytes key, struct kv_bytes value)
{
    static const struct wire_field fields[] = {
        {WIRE_BYTES, offsetof(struct kv_pair, key)},
        {WIRE_INT64, offsetof(struct kv_pair, create_revision)},
        {WIRE_INT64, offsetof(struct kv_pair, mod_revision)},
        {WIRE_INT64, offsetof(struct kv_pair, version)},
        {WIRE_BYTES, offsetof(struct kv_pair, value)},
        {WIRE_INT64, offsetof(struct kv_pair, lease)}};
    struct etcd_database *database = reading->database;
    struct kv_change change = {0};
    struct kv_pair pair = {0};
    uint8_t place[ETCD_PLACE_BYTES];

    if (!read_revision(key, &change) || change.pair.mod_revision < 2 ||
        (change.pair.mod_revision == database->last_revision && change.sub == reading->last_sub))
        return malformed(reading, "a revision makes no sense");
    database->last_revision = change.pair.mod_revision;
    reading->last_sub = change.sub;
    if (value.size == 0 && reading->kv != NULL)
        kv_build_keyless(reading->kv, change.pair.mod_revision);
    /* `restore --bump-revision` leaves a change without a key, and etcd's `snapshot status` counts
     * that change as a key. */
    if (value.size == 0)
        return reading->kv == NULL && database->version[0] != '\0'
                   ? key_set_note(&reading->keys, value, true)
                   : 0;
    if (value.size > COMMAND_BYTES_MAX || !wire_read(value.data, value.size, fields, 6, &pair) ||
        pair.key.size == 0 ||
        (!change.deleted && !pair_is_possible(&pair, change.pair.mod_revision)))
        return malformed(reading, "a change of a key makes no sense");
    if (reading->kv == NULL)
        return database->version[0] != '\0'
                   ? key_set_note(&reading->keys, pair.key, !change.deleted)
                   : 0;
    if (reading->options->leaves_values && pair.value.size >= ETCD_PLACE_BYTES)
        pair.value = place_of(&reading->bolt, pair.value, place);
    if (change.deleted)
        change.pair.key = pair.key;
    else
        change.pair = pair;
    if (reading->options->take != NULL)
        return reading->options->take(reading->options->take_context, &change);
    return build_change(reading, &change);
}

/* ---- leases and alarms ---- */

struct two_numbers {
    int64_t first, second;
};

static bool read_two_numbers(struct kv_bytes message, struct two_numbers *numbers)
{
    static const struct wire_field fields[] = {{WIRE_INT64, offsetof(struct two_numbers, first)},
                                               {WIRE_INT64, offsetof(struct two_numbers, second)}};

    return wire_read(message.data, message.size, fields, 2, numbers);
}

static int take_lease(struct database_reader *reading, struct kv_bytes key, struct kv_bytes value)
{
    struct two_numbers lease = {0};

    if (key.size != 8 || !read_two_numbers(value, &lease) || lease.first == 0 ||
        (uint64_t)lease.first != big_endian_read(key.data) || lease.second < 0 ||
        lease.second > KV_LEASE_SECONDS_MAX)
        return malformed(reading, "a lease makes no sense");
    reading->database->lease_count++;
    if (reading->kv != NULL)
        (void)kv_build_lease(reading->kv, lease.first, lease.second);
    return 0;
}

static int take_alarm(struct database_reader *reading, struct kv_bytes key, struct kv_bytes)
{
    struct two_numbers alarm = {0};

    if (!read_two_numbers(key, &alarm) || ++reading->database->alarm_count > ALARMS_MAX)
        return malformed(reading, "an alarm makes no sense");
    if (reading->kv != NULL && (alarm.second == ALARM_NOSPACE || alarm.second == ALARM_CORRUPT))
        (void)kv_build_alarm(
            reading->kv, &(struct kv_alarm){(uint64_t)alarm.first, (enum alarm_type)alarm.second});
    return 0;
}

/* ---- users and roles ---- */

/* Applies a change of users or roles to the store. Every user is recorded as created at the
 * file's auth revision, which is that of etcd's last change of users. Tokens from before that
 * revision are then refused, as they are in etcd. */
static int change_auth(struct database_reader *reading, struct command_auth change)
{
    struct kv_bytes name = change.user.size > 0 ? change.user : change.role;
    char shown[NAME_SHOWN_BYTES + 1] = {0};
    enum kv_error error;

    if (reading->kv == NULL || reading->options->skips_users)
        return 0;
    reading->auth_revision = reading->auth_revision > 2 ? reading->auth_revision : 2;
    error = kv_build_auth(reading->kv, &change, reading->auth_revision);
    if (error == KV_OK || error == KV_ROLE_NOT_FOUND || error == KV_AUTH_MANAGEMENT)
        return 0;
    if (error == KV_NO_ROOT_USER || error == KV_NO_ROOT_ROLE)
        return malformed(reading, "authentication is on, but no user root has the role root");
    for (size_t i = 0; i < name.size && i < NAME_SHOWN_BYTES; i++)
        shown[i] = (char)(name.data[i] >= ' ' && name.data[i] <= '~' ? name.data[i] : '?');
    (void)snprintf(reading->database->reason, ETCD_DATABASE_REASON_BYTES, "the %s '%s': %s",
                   change.user.size > 0 ? "user" : "role", shown, kv_error_text(error));
    return DECREE_TOO_LARGE;
}

/* etcd lists a role's permissions sorted by key. So an earlier entry for the same range can only be
 * among the role's last permissions, and the loop searches from the end. */
enum auth_access etcd_database_joined_access(const struct kv *kv, const struct command_auth *change)
{
    const struct auth_permission *wanted = &change->permission;
    struct kv_role role;

    if (kv == NULL || !kv_role(kv, change->role, &role))
        return wanted->access;
    for (size_t i = role.permission_count;
         i > 0 && key_compare(role.permissions[i - 1].key, wanted->key) == 0; i--)
        if (key_compare(role.permissions[i - 1].range_end, wanted->range_end) == 0 &&
            role.permissions[i - 1].access != wanted->access)
            return AUTH_READ_WRITE;
    return wanted->access;
}

static int take_permission(struct database_reader *reading, struct kv_bytes role,
                           struct kv_bytes message)
{
    struct permission {
        int64_t type;
        struct kv_bytes key, end;
    } read = {0, {message.data, 0}, {message.data, 0}};
    static const struct wire_field fields[] = {{WIRE_INT64, offsetof(struct permission, type)},
                                               {WIRE_BYTES, offsetof(struct permission, key)},
                                               {WIRE_BYTES, offsetof(struct permission, end)}};
    struct command_auth change = {.action = AUTH_ROLE_GRANT, .role = role};

    if (!wire_read(message.data, message.size, fields, 3, &read))
        return malformed(reading, "a permission makes no sense");
    if (read.type < 0 || read.type > 2)
        return 0;
    change.permission = (struct auth_permission){(enum auth_access)(read.type + 1), read.key,
                                                 read.end};
    change.permission.access = etcd_database_joined_access(reading->kv, &change);
    return change_auth(reading, change);
}

static int take_role(struct database_reader *reading, struct kv_bytes name, struct kv_bytes value)
{
    struct reader reader;
    struct wire_item item;
    int error = change_auth(reading, (struct command_auth){.action = AUTH_ROLE_ADD, .role = name});

    reader_init(&reader, value.data, value.size);
    while (error == 0 && wire_next(&reader, &item))
        if (item.field == 2 && item.is_bytes)
            error = take_permission(reading, name, item.bytes);
    return reader.failed ? malformed(reading, "a role makes no sense") : error;
}

static int take_user(struct database_reader *reading, struct kv_bytes name, struct kv_bytes value)
{
    struct user {
        struct kv_bytes name, hash, role, options;
    } read = {.options = {value.data, 0}};
    static const struct wire_field fields[] = {{WIRE_BYTES, offsetof(struct user, name)},
                                               {WIRE_BYTES, offsetof(struct user, hash)},
                                               {WIRE_BYTES, offsetof(struct user, role)},
                                               {WIRE_BYTES, offsetof(struct user, options)}};
    struct command_auth change = {.action = AUTH_USER_ADD, .user = name};
    struct two_numbers options = {0};
    struct reader reader;
    struct wire_item item;
    int error;

    if (!wire_read(value.data, value.size, fields, 4, &read) ||
        !read_two_numbers(read.options, &options))
        return malformed(reading, "a user makes no sense");
    change.secret = read.hash;
    change.no_password = options.first != 0;
    error = change_auth(reading, change);
    reader_init(&reader, value.data, value.size);
    while (error == 0 && wire_next(&reader, &item))
        if (item.field == 3 && item.bytes.size > 0)
            error = change_auth(reading, (struct command_auth){.action = AUTH_USER_GRANT_ROLE,
                                                               .user = name,
                                                               .role = item.bytes});
    return error;
}

/* ---- the first walk ---- */

static int take_auth_setting(struct database_reader *reading, struct kv_bytes key,
                             struct kv_bytes value)
{
    if (kv_bytes_are(key, "authEnabled"))
        reading->is_auth_enabled = value.size == 1 && value.data[0] == 1;
    if (!kv_bytes_are(key, "authRevision"))
        return 0;
    if (value.size != 8 || big_endian_read(value.data) >= NUMBER_MAX)
        return malformed(reading, "the revision of the users makes no sense");
    reading->auth_revision = big_endian_read(value.data) > 1 ? big_endian_read(value.data) : 1;
    return 0;
}

static int take_meta(struct database_reader *reading, struct kv_bytes key, struct kv_bytes value)
{
    struct etcd_database *database = reading->database;
    struct kv_change compaction = {0};

    if (kv_bytes_are(key, "storageVersion")) {
        if (value.size >= ETCD_DATABASE_VERSION_BYTES)
            return malformed(reading, "the version makes no sense");
        memcpy(database->version, value.data, value.size);
        if (strspn(database->version, "0123456789.") != value.size)
            return malformed(reading, "the version makes no sense");
    }
    if (!kv_bytes_are(key, "scheduledCompactRev") && !kv_bytes_are(key, "finishedCompactRev"))
        return 0;
    if (!read_revision(value, &compaction))
        return malformed(reading, "the compacted revision makes no sense");
    if (compaction.pair.mod_revision > database->compacted)
        database->compacted = compaction.pair.mod_revision;
    return 0;
}

static bool enters_settings(void *context, struct kv_bytes bucket)
{
    struct database_reader *reading = context;

    reading->has_keys |= kv_bytes_are(bucket, "key");
    reading->has_meta |= kv_bytes_are(bucket, "meta");
    reading->take = kv_bytes_are(bucket, "auth")   ? take_auth_setting
                    : kv_bytes_are(bucket, "meta") ? take_meta
                                                   : NULL;
    return reading->take != NULL;
}

static int visit_setting(void *context, struct kv_bytes key, struct kv_bytes value)
{
    struct database_reader *reading = context;

    return reading->take(reading, key, value);
}

/* ---- the leases in advance ---- */

static bool enters_leases(void *context, struct kv_bytes bucket)
{
    struct database_reader *reading = context;

    reading->take = take_lease;
    return kv_bytes_are(bucket, "lease");
}

static int prepare_skipping(struct database_reader *reading)
{
    const struct etcd_database_options *options = reading->options;

    reading->states = kv_build_new_states(
        reading->kv,
        (struct key_states_memory){options->resize, options->heap, options->skipping_bytes});
    reading->has_leases = true;
    return bolt_walk(&reading->bolt, &(struct bolt_visitor){reading, enters_leases, visit_setting});
}

/* ---- the second walk ---- */

static bool enters_contents(void *context, struct kv_bytes bucket)
{
    struct database_reader *reading = context;

    reading->take = kv_bytes_are(bucket, "alarm")       ? take_alarm
                    : kv_bytes_are(bucket, "authRoles") ? take_role
                    : kv_bytes_are(bucket, "authUsers") ? take_user
                    : kv_bytes_are(bucket, "key")       ? take_change
                    : kv_bytes_are(bucket, "lease")     ? take_lease
                                                        : NULL;
    if (reading->take == take_lease && reading->has_leases)
        reading->take = NULL;
    crc32c_add(&reading->crc, bucket.data, bucket.size);
    return reading->take != take_change || !reading->options->skips_changes;
}

static int visit_contents(void *context, struct kv_bytes key, struct kv_bytes value)
{
    struct database_reader *reading = context;

    if (reading->kv == NULL) {
        crc32c_add(&reading->crc, key.data, key.size);
        crc32c_add(&reading->crc, value.data, value.size);
        reading->database->key_count++;
    }
    return reading->take != NULL ? reading->take(reading, key, value) : 0;
}

/* ---- a third walk, which finds the page of a change that the store has refused ---- */

static bool enters_changes(void *, struct kv_bytes bucket)
{
    return kv_bytes_are(bucket, "key");
}

static int stop_at_contradiction(void *context, struct kv_bytes key, struct kv_bytes)
{
    const struct database_reader *reading = context;
    struct kv_change change = {0};

    return read_revision(key, &change) && change.pair.mod_revision < reading->contradicted
               ? 0
               : DECREE_CORRUPT;
}

/* ---- the whole file ---- */

static int read_buckets(struct database_reader *reading)
{
    struct etcd_database *database = reading->database;
    int error = bolt_walk(&reading->bolt,
                          &(struct bolt_visitor){reading, enters_settings, visit_setting});

    if (error != 0)
        return error;
    if (!reading->has_keys || !reading->has_meta)
        return DECREE_INVALID;
    database->revision = database->compacted > 1 ? database->compacted : 1;
    if (reading->kv != NULL)
        kv_build_begin(reading->kv, NUMBER_MAX, database->compacted);
    if (reading->kv != NULL && reading->options->skipping_bytes > 0)
        error = prepare_skipping(reading);
    if (error == 0)
        error = bolt_walk(&reading->bolt,
                          &(struct bolt_visitor){reading, enters_contents, visit_contents});
    if (error == 0 && reading->kv != NULL &&
        (reading->states == NULL || !kv_build_skip_index(reading->kv, reading->states)))
        error = end_bulk(reading);
    if (reading->contradicted != 0)
        (void)bolt_walk(&reading->bolt,
                        &(struct bolt_visitor){reading, enters_changes, stop_at_contradiction});
    if (error == 0 && reading->is_auth_enabled)
        error = change_auth(reading, (struct command_auth){.action = AUTH_ENABLE});
    if (database->last_revision > database->revision)
        database->revision = database->last_revision;
    return error;
}

int etcd_database_read(struct bolt_file file, const struct etcd_database_options *options,
                       struct etcd_database *database, struct kv *kv)
{
    struct database_reader reading = {.options = options,
                                      .keys.options = options,
                                      .database = database,
                                      .kv = kv,
                                      .auth_revision = 1};
    int error = bolt_open(&reading.bolt, file);

    *database = (struct etcd_database){.compacted = -1,
                                       .bytes = reading.bolt.page_count * reading.bolt.page_bytes};
    reading.bolt.expect = options->expect;
    crc32c_init(&reading.crc);
    if (error == 0)
        error = read_buckets(&reading);
    (void)key_set_resize(&reading.keys, reading.keys.places, 0);
    key_states_free(reading.states);
    if (reading.bolt.reason != NULL)
        (void)snprintf(database->reason, ETCD_DATABASE_REASON_BYTES, "%s", reading.bolt.reason);
    database->reason_at = reading.bolt.at;
    if (error != 0)
        return error;
    if (kv != NULL) {
        kv_build_set_revisions(kv, database->revision, reading.auth_revision);
        if (reading.first_leased != 0 && reading.has_index)
            database->missing_leases = kv_build_attach_leases_from(kv, reading.first_leased,
                                                                   KV_LEASE_SECONDS_MAX);
    } else {
        database->hash = reading.crc.sum;
        database->key_count = database->version[0] != '\0' ? reading.keys.existing
                                                           : database->key_count;
    }
    return 0;
}

int etcd_database_check(struct bolt_file file, struct etcd_database *database)
{
    return etcd_database_read(file, &(struct etcd_database_options){0}, database, NULL);
}

int etcd_database_load(struct bolt_file file, struct etcd_database *database, struct kv *kv)
{
    return etcd_database_read(file, &(struct etcd_database_options){0}, database, kv);
}
