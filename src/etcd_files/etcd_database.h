/* SPDX-License-Identifier: MIT */
/* etcd_database.h -- loads a database file of etcd 3.4 to 3.7 into a store. The bytes are
 * untrusted.
 *
 * The table shows the buckets of the file (bolt.h) that matter, as key -> value. Braces enclose a
 * protobuf message, in which each field follows its field number. Numbers outside of protobuf
 * messages are big-endian.
 *
 *     alarm       {1 member, 2 type} -> nothing
 *     auth        "authEnabled" -> 1 byte; "authRevision" -> 8 bytes
 *     authRoles   name -> {1 name, 2 repeated PERMISSION}
 *     authUsers   name -> {1 name, 2 hash of the password, 3 repeated role, 4 {1 has no password}}
 *     key         REVISION -> {1 key, 2 create_revision, 3 mod_revision, 4 version, 5 value, 6 lease}
 *     lease       8 bytes id -> {1 id, 2 granted seconds, 3 remaining seconds}
 *     meta        "scheduledCompactRev" and "finishedCompactRev" -> REVISION; "storageVersion" -> text, since 3.6
 *
 *     PERMISSION  {1 access, 2 key, 3 end}; the access is 0 for read, 1 for write, 2 for both
 *     REVISION    8 bytes main, '_', 8 bytes sub, and 't' if the key is deleted there
 *
 * The loaded store answers as etcd would after a start on this file:
 *
 * - A compaction that etcd has begun is finished.
 * - Each lease begins again with its granted time.
 * - A key whose lease is missing gets a lease with the longest time, because it never expires in etcd.
 * - A permission with an empty key or range is left out, because it allows nothing. So is a user's
 *   role that does not exist.
 * - The members are left out, because the store begins another cluster.
 */
#ifndef DECREE_ETCD_ETCD_DATABASE_H
#define DECREE_ETCD_ETCD_DATABASE_H

#include "bolt.h"
#include "kv.h"

#define ETCD_DATABASE_VERSION_BYTES 16u
#define ETCD_DATABASE_REASON_BYTES 256u

struct etcd_database {
    /* These fields are what `etcdutl snapshot status` prints, in the version of etcd that has
     * written the file. Only etcd_database_check() sets hash and key_count. */
    uint32_t hash;
    int64_t last_revision; /* the revision of the file's last change, or 0 */
    /* Before etcd 3.6 this counts the entries of all buckets, and since then the keys that
     * exist. */
    uint64_t key_count;
    uint64_t bytes;
    char version[ETCD_DATABASE_VERSION_BYTES]; /* empty before 3.6 */

    int64_t revision, compacted; /* the store's current revision, and its compacted revision */
    uint64_t lease_count, alarm_count;
    /* This counts the leases that keys name, but that the file lacks. Only etcd_database_load()
     * sets it. */
    uint64_t missing_leases;

    /* These are set after an error. */
    char reason[ETCD_DATABASE_REASON_BYTES];
    uint64_t reason_at; /* the file offset of the page with the error */
};

/* Reads the whole file, and checks what can be checked without a store. Errors: INVALID (it is not
 * a database of etcd), NOMEM, those of the file, and with a reason CORRUPT, VERSION and TOO_LARGE
 * (users or roles exceed a limit of decree). */
[[nodiscard]] int etcd_database_check(struct bolt_file file, struct etcd_database *database);

/* Checks the file as etcd_database_check() does, and fills a new store. After an error the store
 * can only be freed. */
[[nodiscard]] int etcd_database_load(struct bolt_file file, struct etcd_database *database,
                                     struct kv *kv);

#define ETCD_PLACE_BYTES 12u

struct etcd_database_options { /* all may be zero */
    /* Set this for a store whose values nobody reads. Each value of ETCD_PLACE_BYTES or more then
     * stays in the file, and the store gets its location instead: 8 bytes of offset and 4 bytes of
     * size, both little-endian. */
    bool leaves_values;
    void (*expect)(void *context, uint64_t at); /* see struct bolt */
    /* An allocator that acts as realloc(), or as free() if `size` is 0. It is used for two
     * tables: the one in which a check counts the keys, and the one for kv_build_skip_index(). */
    void *(*resize)(void *heap, void *block, size_t size);
    void *heap;
    /* If this is not 0, the load tries to save the work of building an index
     * (kv_build_skip_index()). It then checks the changes with a hash table of at most this many
     * bytes, so `resize` must be set. */
    uint64_t skipping_bytes;
    /* If skips_changes or `take` is set, the changes of keys are not loaded into the store, but
     * everything else is. take() gets the changes in their order, until it returns an error. */
    bool skips_changes;
    bool skips_users; /* The store gets no users and roles, so its limits for them do not apply. */
    int (*take)(void *context, const struct kv_change *change);
    void *take_context;
};

/* Loads a database with these options, like etcd_database_load(). If kv is NULL, it only checks the
 * file, like etcd_database_check(). */
[[nodiscard]] int etcd_database_read(struct bolt_file file,
                                     const struct etcd_database_options *options,
                                     struct etcd_database *database, struct kv *kv);

/* Returns the access of a permission that etcd lists for a role, joined with that of an earlier
 * entry for the same range. etcd may list a range twice, and then allows what either entry allows.
 * The store must have got the role's earlier entries in etcd's order, or be NULL. */
enum auth_access etcd_database_joined_access(const struct kv *kv,
                                             const struct command_auth *change);

#endif
