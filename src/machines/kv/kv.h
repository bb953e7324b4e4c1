/* SPDX-License-Identifier: MIT */
/* kv.h -- the interface of the key-value store. Like etcd's, the store remembers every revision.
 *
 *     kv_apply(kv, command, size, &result);             applies a decided command
 *     kv_range(kv, &request, visit, context, &result);  reads keys, now or at a revision
 *
 * The store does no I/O and has no clock and no globals: the same commands give the same state and
 * the same results. One thread at a time may use it.
 *
 * A new store has revision 1. Each command that changes something makes the next revision. All
 * changes of a command share that main revision, and a sub revision orders them. An overwritten
 * pair can be read at its revision until a compaction removes it.
 *
 *     kv            applies commands                                    kv.c, command.c
 *     txn, lease    transactions; leases and their keys                 txn.c, kv_lease.c, lease.c
 *     change        puts and deletions                                  change.c
 *     deletion      deletions of very many keys, in slices              deletion.c
 *     range         reads, at once or in slices                         range.c
 *     compaction    removes the past, in slices                         compaction.c
 *     members       the addresses where clients reach each member       member_list.c
 *     auth          users, roles, and the judgement of commands         kv_auth.h
 *     extension     the hooks for a feature with replicated state       kv_extension.h
 *     index         an ordered B+-tree from keys to their key_index     index.c
 *     key_index     one key's revisions, as positions in the store      key_index.c
 *     store         all changes as records, in slabs of memory          store.c
 *
 *     slab_folder   the files that full slabs move to                   slab_folder.h
 *     repair        the repair of damaged files                         kv_repair.h
 *
 *     snapshot      the whole store for users' backups                  snapshot.h
 *     image         the whole store, quick to write and to load         image.h
 *
 * Memory: a member must not skip a command, so a command cannot fail when memory runs out. Then kv
 * calls kv_options.out_of_memory, which must not return.
 */
#ifndef DECREE_KV_KV_H
#define DECREE_KV_KV_H

#include <stddef.h>
#include <stdint.h>

#include "command.h"

#define KV_LEASE_SECONDS_MAX INT64_C(9000000000) /* the longest lease, as in etcd */

struct slab_folder;

/* X(name, code, text): text is what etcd says after "etcdserver: ". */
#define KV_ERROR_TABLE(X)                                                                  \
    X(MALFORMED, -1, "malformed command") /* not a command of this version */              \
    X(KEY_NOT_FOUND, -2, "key not found") /* ignore_value or ignore_lease without a key */ \
    X(LEASE_NOT_FOUND, -3, "requested lease not found")                                    \
    X(FUTURE_REVISION, -4, "mvcc: required revision is a future revision")                 \
    X(COMPACTED, -5, "mvcc: required revision has been compacted")                         \
    X(LEASE_EXISTS, -6, "lease already exists")                                            \
    X(NO_SPACE, -7, "mvcc: database space exceeded")                                       \
    X(CORRUPT, -8, "corrupt cluster")                                                      \
    X(USER_EMPTY, -9, "user name is empty")                                                \
    X(PERMISSION_DENIED, -10, "permission denied")                                         \
    X(OLD_AUTH_REVISION, -11, "revision of auth store is old")                             \
    X(USER_NOT_FOUND, -12, "user name not found")                                          \
    X(USER_EXISTS, -13, "user name already exists")                                        \
    X(ROLE_EMPTY, -14, "role name is empty")                                               \
    X(ROLE_NOT_FOUND, -15, "role name not found")                                          \
    X(ROLE_EXISTS, -16, "role name already exists")                                        \
    X(ROLE_NOT_GRANTED, -17, "role is not granted to the user")                            \
    X(PERMISSION_NOT_GRANTED, -18, "permission is not granted to the role")                \
    X(NO_ROOT_USER, -19, "root user does not exist")                                       \
    X(NO_ROOT_ROLE, -20, "root user does not have root role")                              \
    X(AUTH_MANAGEMENT, -21, "invalid auth management")                                     \
    X(AUTH_NOT_ENABLED, -22, "authentication is not enabled")                              \
    X(AUTH_TOO_LONG, -23, "name or password hash is longer than 256 bytes")                \
    X(TOO_MANY_NAMES, -24, "limit of 10000 users or roles is reached; delete some")        \
    X(TOO_MANY_ROLES, -25, "limit of 256 roles for a user is reached; revoke some")        \
    X(TOO_MANY_PERMISSIONS, -26, "limit of 10000 permissions for a role is reached")       \
    X(AUTH_FULL, -27, "limit of 8 MiB for all grants is reached; revoke some")             \
    X(NOT_MASTER, -28, "the store does not serve during this phase of a migration")        \
    X(OUT_OF_TURN, -29, "the migration is in another phase")                               \
    X(DAMAGED, -30, "the command needs damaged records") /* see kv_repair.h */

enum kv_error {
    KV_OK = 0,
#define KV_ERROR_ENUM(name, code, text) KV_##name = (code),
    KV_ERROR_TABLE(KV_ERROR_ENUM)
#undef KV_ERROR_ENUM
};

/* A key with its value, as of mod_revision. */
struct kv_pair {
    struct kv_bytes key, value;
    int64_t create_revision, mod_revision;
    int64_t version; /* 1 for the put that created the key */
    int64_t lease;   /* the id of the key's lease, or 0 for none */
};

struct kv_options { /* fields that are NULL or 0 take their defaults */
    void *context;
    /* Acts as realloc(), or as free() if size is 0. Default: libc's. */
    void *(*resize)(void *context, void *memory, size_t size);
    /* Is called when memory runs out. It must end the process without touching the store, not even
     * with kv_free(). By default, an assert fails. */
    void (*out_of_memory)(void *context, size_t size);
    /* The folder of the files to which full slabs are written. It is borrowed. By default all slabs
     * stay in memory. */
    struct slab_folder *folder;
    /* This seeds the hash tables whose keys clients choose. Clients that can guess it can make keys
     * collide. */
    uint64_t seed;
    /* How many keys a slice of long work reads or deletes. No result depends on this, so tests
     * can make it small. 0: a default that takes some hundred microseconds. */
    uint32_t keys_per_step;
    /* A leaf of the index splits when it has this many keys, from 2 to 64. Tests make it small, so that few keys give a deep
     * index. 0: 64. */
    uint32_t leaf_keys;
};

/* The result of one op of a txn. The results of a nested txn's ops follow that txn's own. */
struct kv_op_result {
    enum command_op op;
    int64_t revision; /* the revision of the store after this op */
    bool succeeded;   /* for a txn: all compares hold */
    bool more;        /* for a range: there are more keys than the limit */
    uint64_t count;   /* the keys in a range, or those that were deleted */
    /* For a txn, the number of its own ops, without those of nested txns. */
    size_t op_count;
    /* The op's pairs in kv_result.pairs. These are the previous pairs for a put or a delete_range,
     * and the pairs found for a range. */
    size_t first_pair, pair_count;
    /* If this is not 0, the result leaves out the op's pairs, because they are too many. For a
     * range, `more` and `count` are then unknown too. To get the pairs, use a kv_reader, and
     * pass this number as kv_range_request.moment. */
    uint64_t unread;
};

/* The result of a command. After an error nothing has changed. Pointers are valid until the next
 * kv_apply(), kv_query() or kv_tidy(). */
struct kv_result {
    enum kv_error error;
    int64_t revision;            /* the revision of the store after the command */
    uint64_t deleted;            /* the keys that a delete_range or a lease_revoke has deleted */
    const struct kv_pair *pairs; /* previous pairs, if requested; all pairs of a txn's ops */
    size_t pair_count;
    /* For a delete_range: not 0 if the previous pairs are too many; see kv_op_result.unread. */
    uint64_t unread;
    /* For a txn, this says that all compares hold. For an alarm, it is false if the alarm to disarm
     * is not raised. */
    bool succeeded;
    const struct kv_op_result *ops;
    /* For a txn, the number of its own ops, without those of nested txns. */
    size_t op_count;
    uint64_t read_keys; /* the keys that a txn has read for its compares and ranges */
};

struct kv_range_request {
    struct kv_bytes key, range_end; /* as in command_delete_range; key is not empty */
    uint64_t limit;                 /* the most pairs that the visitor gets; 0 means no limit */
    int64_t revision;               /* the revision to read at; 0 or less means the current one */
    /* If this is not 0, the read ignores `revision`, and sees the store as one op of a command saw
     * it. The number comes from that op's kv_op_result.unread. */
    uint64_t moment;
    bool keys_only;  /* The visitor gets empty values. */
    bool count_only; /* the visitor is not called and may be NULL */
};

struct kv_range_result {
    uint64_t count; /* the number of keys in the range, regardless of the limit */
    bool more;      /* there are more keys than the limit */
};

/* The state of a range read that works in slices. Its fields are private to range.c. */
struct kv_reader {
    const struct kv *kv;
    struct kv_range_request request; /* its bytes are borrowed until the last step */
    uint64_t left;                   /* how many more pairs the visitor may get */
    uint64_t count;                  /* the number of keys counted in the range so far */
    bool is_counted;                 /* `count` covers the whole range. */
    /* The visitor needs only the sizes of values, so none is read from a file. The caller may set this
     * field between two steps. */
    bool measures;
    bool has_place;
    /* The reader continues with the key of the record at this position in the store. */
    uint64_t place;
    /* The position in the store of the key-value pair that is being visited, for kv_pair_at(). The
     * visitor may read this field. */
    uint64_t shown;
    uint32_t keys_per_step;
    size_t bytes_per_step;
};

/* Called for each pair, in the order of keys. Must not call kv_apply(). The bytes are valid until
 * the next kv_apply() or kv_tidy(). */
typedef void kv_visit(void *context, const struct kv_pair *pair);

/* One change, for watches. The pair of a deletion has only key and mod_revision. */
struct kv_change {
    struct kv_pair pair;
    int64_t sub; /* the change's place within its revision, from 0 */
    bool deleted;
};

/* Called for each change, oldest first. Returns false to stop. The bytes are valid until the next
 * kv_apply() or kv_tidy(). */
typedef bool kv_visit_change(void *context, const struct kv_change *change);

struct kv_lease {
    int64_t id;
    int64_t granted; /* the granted TTL, in seconds */
    /* The remaining seconds that the leader last recorded in the log, or 0 if it has recorded
     * none. */
    int64_t remaining;
    /* The value of kv_lease_stamp() when the lease was granted, or last renewed through the log. */
    uint64_t stamp;
};

struct kv_alarm {
    uint64_t member;
    enum alarm_type type;
};

/* What a member last reported about itself. */
struct kv_member {
    uint64_t id;
    struct kv_bytes name;        /* name and urls end in a zero byte, which size does not count */
    const struct kv_bytes *urls; /* the URLs at which clients reach the member */
    size_t url_count;
};

struct kv_stats {
    uint64_t keys;         /* the number of keys, without deleted ones */
    uint64_t changes;      /* records that can be read, at any revision */
    uint64_t record_bytes; /* the size of these records */
    uint64_t memory_bytes; /* all allocated bytes, with the index and unused room */
    uint64_t slab_bytes;   /* the part of memory_bytes that slabs take */
    uint64_t file_bytes;   /* the size of the readable records in files */
    uint64_t mapped_bytes; /* the size of the slab files */
    uint64_t leases;
};

/* Counts the operations since this process created the store. */
struct kv_counters {
    /* `puts`, `deletes` and `txns` include the ops inside txns. `ranges` counts only the ranges
     * inside txns. */
    uint64_t puts, deletes, txns, ranges;
    uint64_t put_bytes; /* the size of the keys and values that were put */
};

struct kv;

/* Makes an empty store. Returns NULL if out of memory. options may be NULL and is copied. */
struct kv *kv_new(const struct kv_options *options);
void kv_free(struct kv *kv); /* NULL is fine */

/* Frees the store in slices of less than a millisecond. Returns true if there is more to do.
 * After the first call, no other function may be called for the store. */
bool kv_free_some(struct kv *kv);

/* Returns true if kv_free_some() or kv_tidy() has work that waits for a job of the disk. */
bool kv_waits(const struct kv *kv);

/* Applies a command. data may be any bytes. ret_result is always written. */
void kv_apply(struct kv *kv, const uint8_t *data, size_t size, struct kv_result *ret_result);

/* Announces the commands that will be applied next, to make that quicker. It changes nothing, and
 * the commands may be untrusted bytes. */
void kv_prefetch(const struct kv *kv, const struct kv_bytes *commands, unsigned count);

/* Evaluates a txn command without writes in either branch. Any other command is MALFORMED. */
void kv_query(struct kv *kv, const uint8_t *data, size_t size, struct kv_result *ret_result);

/* Visits the pairs of a range. Errors: FUTURE_REVISION, COMPACTED. Counting current keys takes
 * logarithmic time. */
enum kv_error kv_range(const struct kv *kv, const struct kv_range_request *request, kv_visit *visit,
                       void *context, struct kv_range_result *ret_result);

/* Returns the number of present keys in a range, always in logarithmic time. The number may be wrong
 * while the store changes in slices, so it is not for clients. */
uint64_t kv_estimate_keys(const struct kv *kv, struct kv_bytes key, struct kv_bytes range_end);

/* A reader does what kv_range() does, but in slices, so a range may have any size. It sees the
 * store as it was at its first step. If commands or kv_tidy() may run between two steps, the
 * caller must call kv_pin() after the first step. Errors: as kv_range(). */
enum kv_error kv_reader_init(struct kv_reader *reader, const struct kv *kv,
                             const struct kv_range_request *request);

/* Visits the next slice of pairs. Returns true if there is more to do. */
bool kv_reader_step(struct kv_reader *reader, kv_visit *visit, void *context);

/* Restarts the reader, so that the next steps visit the same pairs again. This requires that the
 * first step has returned true, and that the store has been pinned since that step. */
void kv_reader_rewind(struct kv_reader *reader);

/* Gives the reader the number of keys in its range, so that it need not count them. Call it before
 * the first step of a reader of a past revision, or after a rewind. */
void kv_reader_know_count(struct kv_reader *reader, uint64_t count);

/* Lowers the limits of keys and bytes for the reader's following steps. It never raises them. A
 * step still visits at least one key, however large its pair is. */
void kv_reader_narrow(struct kv_reader *reader, uint32_t keys, size_t bytes);

/* Returns the next key that the reader would visit, so that another reader can continue there. Call
 * it right after a step that has left more to do. The bytes are valid until the next kv_apply() or
 * kv_tidy(). */
struct kv_bytes kv_reader_next_key(const struct kv_reader *reader);

/* Returns the count of keys, and whether the limit cut the range short. Call this after the last
 * step. */
struct kv_range_result kv_reader_result(const struct kv_reader *reader);

/* These return the pair at a position that kv_reader.shown has given. The store must be pinned. The
 * bytes are valid until the next kv_apply() or kv_tidy().
 *
 * Of a value in a file, kv_head_at() gives only the size, and kv_pair_again() gives bytes that it has
 * not checked. So only the result of kv_pair_at() may be sent with its value. */
struct kv_pair kv_pair_at(const struct kv *kv, uint64_t place);
struct kv_pair kv_head_at(const struct kv *kv, uint64_t place);
struct kv_pair kv_pair_again(const struct kv *kv, uint64_t place);
/* Announces such calls, so that the processor fetches their records all at once. */
void kv_prefetch_at(const struct kv *kv, const uint64_t *places, size_t count);

/* While the store is pinned, compaction frees no memory, and all records keep their places. That is for
 * readers that work in slices. Slabs still move to files, so a reader must not keep borrowed bytes
 * between two slices. */
void kv_pin(const struct kv *kv);
void kv_unpin(const struct kv *kv);

/* Returns the number of readers that pin the store now, including hashers and the writers of
 * snapshots and images. The store must not be freed before all of them are gone. */
uint32_t kv_pins(const struct kv *kv);

/* Returns the revision of the last change, or 1. */
int64_t kv_revision(const struct kv *kv);

/* Returns the oldest revision that can be read, or -1 before the first compaction. */
int64_t kv_compacted(const struct kv *kv);

/* Writes the changes of large deletions, and frees memory after a compaction, for a few milliseconds
 * at most; call it when there is time. No reader sees a difference. Returns true if there is more to
 * do. */
bool kv_tidy(struct kv *kv);

/* kv_only_compacts() returns true if all that kv_tidy() has left to do is to free compacted
 * records. The caller may postpone that work. It must then call kv_tend_files() in place of
 * kv_tidy(), which does only the work on slab files. */
bool kv_only_compacts(const struct kv *kv);
void kv_tend_files(struct kv *kv);

/* Returns true if the store has no tidying left to do. After a compaction this is false until
 * kv_tidy() is done, which waits for all pins. */
bool kv_is_tidy(const struct kv *kv);

/* Lets the store write slab files again after a failed write. Until this is called, only a
 * checkpoint tries to write them. */
void kv_retry_files(struct kv *kv);

/* Announces that a watch will read the values that the next puts replace. These puts then ask the
 * disk for their previous values in advance, so that the reads for several puts overlap. */
void kv_expect_previous(const struct kv *kv);

/* Visits all changes from first_revision to last_revision. first_revision must not be compacted.
 * The call is slow if last_revision is above kv_settled(). */
void kv_changes(const struct kv *kv, int64_t first_revision, int64_t last_revision,
                kv_visit_change *visit, void *context);

/* Returns the first revision from first_revision to last_revision with very many changes, that is
 * thousands or more. Returns 0 if there is no such revision. */
int64_t kv_next_large(const struct kv *kv, int64_t first_revision, int64_t last_revision);

/* Visits the next few changes of one revision. Returns false after the last one. *place is the
 * progress: set it to 0 for the first call, and keep the store pinned between calls. If `visit`
 * returns false, this call visits no further change. */
bool kv_changes_some(const struct kv *kv, int64_t revision, uint64_t *place, kv_visit_change *visit,
                     void *context);

/* Returns the revision up to which all changes are written. That is the current revision, unless
 * a deletion of very many keys is pending. Such a deletion takes effect at once, but kv_tidy()
 * writes its changes later. Then this returns the revision before the oldest pending deletion. */
int64_t kv_settled(const struct kv *kv);

/* Hashes all readable changes up to a revision, in the order of keys. Replicas that have applied
 * the same commands get equal hashes, however far kv_tidy() has come. This reads the whole store. A
 * revision of 0 or less means the current one. Errors: as kv_range(). */
enum kv_error kv_hash(const struct kv *kv, int64_t revision, uint64_t *ret_hash);

/* A hasher does what kv_hash() does, in slices. Commands that are applied between them do not
 * change the hash. Until the hasher is freed, compaction frees no memory. *ret_hasher is NULL on an
 * error, or if out of memory. Errors: as kv_range(). */
struct kv_hasher;
enum kv_error kv_hasher_new(const struct kv *kv, int64_t revision, struct kv_hasher **ret_hasher);

/* Hashes the next slice. Works for less than a millisecond if values are small. Returns true if
 * there is more to do. */
bool kv_hasher_step(struct kv_hasher *hasher);
/* Returns the hash. Call this after the last step. */
uint64_t kv_hasher_sum(const struct kv_hasher *hasher);
void kv_hasher_free(struct kv_hasher *hasher); /* NULL is fine */

/* Looks up a lease. Returns false if the lease does not exist. */
bool kv_lease(const struct kv *kv, int64_t id, struct kv_lease *ret_lease);

/* Returns the current stamp, which is the number of grants and renewals of leases so far. A
 * lease_expire command carries the stamp at which it was proposed. It has no effect if the lease
 * has been renewed since then. */
uint64_t kv_lease_stamp(const struct kv *kv);

/* Returns the stamp (see kv_lease_stamp()) at which all leases were last renewed together. Each
 * new leader renews them all when it begins. */
uint64_t kv_leases_begun(const struct kv *kv);

/* Visits the lease's keys, in order. A lease that does not exist has none. */
void kv_lease_keys(const struct kv *kv, int64_t id,
                   void (*visit)(void *context, struct kv_bytes key), void *context);

/* Returns the next lease after *at, in arbitrary order, or false at the end. *at begins at 0 and is
 * valid until the next kv_apply(). */
bool kv_next_lease(const struct kv *kv, size_t *at, struct kv_lease *ret_lease);

/* Begins a walk, which visits each present lease once, as it is now, in arbitrary order. The store may
 * change meanwhile, or be freed: it first visits the leases that this would affect. So `visit` is also
 * called within kv_apply(), and must not use the store. Returns NULL when out of memory. */
struct lease_walk *kv_lease_walk(const struct kv *kv,
                                 void (*visit)(void *context, const struct kv_lease *lease),
                                 void *context);

/* Visits a slice of the leases. Returns true if the walk is not complete yet. */
bool lease_walk_some(struct lease_walk *walk);
void lease_walk_free(struct lease_walk *walk); /* NULL is allowed. */

/* Returns the raised alarms, oldest first. They are valid until the next kv_apply(). */
const struct kv_alarm *kv_alarms(const struct kv *kv, size_t *ret_count);

/* Returns true if any member has raised an alarm of this type. */
bool kv_has_alarm(const struct kv *kv, enum alarm_type type);

/* Returns the members that have reported their addresses, in the order of their first reports. They
 * are valid until the next kv_apply(). kv_hash() does not include them. */
const struct kv_member *kv_members(const struct kv *kv, size_t *ret_count);

/* A leap to the clock adds this many revisions instead, if the clock is certainly wrong. */
#define KV_BUMP_DEFAULT INT64_C(1000000000)
#define KV_BUMP_MAX ((int64_t)1 << 60)

/* Adds to the revision, and compacts the store up to the new one; 0 changes nothing. A client that
 * has seen later revisions of the old cluster then gets COMPACTED, instead of different data under
 * a revision that it knows. */
void kv_leap(struct kv *kv, int64_t revisions);

/* A restore and a recovery LEAP TO THE CLOCK: the revision becomes the microseconds since 1970. A store makes far
 * fewer than a million revisions a second, so that passes all revisions of all earlier clusters, also of those that
 * the snapshot knows nothing of. Until the year 2255, a double holds such a revision exactly.
 *
 * Members restore at different times, so a restore only makes the store AWAIT the leap. Each member then proposes
 * one with KV_LEAP_IF_AWAITED, and the first in the log counts. Until then, a member proposes nothing else.
 *
 * These are flags in the number of COMMAND_LEAP. */
constexpr uint64_t KV_LEAP_TO_CLOCK = UINT64_C(1) << 61;
constexpr uint64_t KV_LEAP_IF_AWAITED = UINT64_C(1) << 62;

/* Returns the number of a COMMAND_LEAP to this time. */
uint64_t kv_leap_to_clock(uint64_t wall_ms);

void kv_await_leap(struct kv *kv);
bool kv_awaits_leap(const struct kv *kv);

/* Undoes kv_await_leap(). `leapt_from` is what kv_leapt_from() has returned before that. */
void kv_defer_leap(struct kv *kv, int64_t leapt_from);

/* Returns the revision before the last COMMAND_LEAP, or 0 if there was none. */
int64_t kv_leapt_from(const struct kv *kv);

/* Prepares a store that was loaded from a snapshot to be the first state of a new cluster. It
 * removes the members, and leaps by `bump`. */
void kv_begin_cluster(struct kv *kv, int64_t bump);

void kv_stats(const struct kv *kv, struct kv_stats *ret_stats);

/* Returns the counters. The pointer is valid as long as the store. */
const struct kv_counters *kv_counters(const struct kv *kv);

/* Makes a store that replaces another one continue that store's counters. */
void kv_continue_counters(struct kv *kv, const struct kv *before);

/* Returns etcd's text for the error, without "etcdserver: ". The text is static. */
const char *kv_error_text(enum kv_error error);

/* ---- custody ---- */

/* Says who is the master of a store's data. Usually the store itself is, and all fields are zero.
 * An extension (kv_extension.h) can make it the copy of another store for a while. */
struct kv_custody {
    /* Another store is the master of the data. This store refuses the commands of clients, and
     * nothing may end its leases or compact it. */
    bool has_other_master;
    /* Calls of clients are passed on to the other master, so their login tokens may have any
     * format. */
    bool master_answers;
    /* Data are being copied between this store and the other one, so a delta cannot bring a member
     * up to date. */
    bool is_in_transit;
    /* The store's owner must replace it with a new one before the next command; see
     * kv_extension_pass_on(). */
    bool needs_store;
    /* If holds_history is set, compactions free nothing after the revision `floor`. */
    bool holds_history;
    int64_t floor;
    /* `era` grows whenever `stage` changes. It is 0 if the store has always been its own master. */
    uint64_t era, stage;
};

/* Returns who is the master of the store's data. The pointer is valid as long as the store, and
 * kv_apply() changes the contents. */
const struct kv_custody *kv_custody(const struct kv *kv);

/* Returns a revision such that the store still has every later change. That includes changes
 * which are compacted for clients, but not freed yet. */
int64_t kv_forgotten(const struct kv *kv);

/* Returns true if keys are attached to the lease. It visits none of them. */
bool kv_lease_has_keys(const struct kv *kv, int64_t id);

#endif
