/* SPDX-License-Identifier: MIT */
/* kv_inside.h -- the fields of struct kv, and the store's internal functions, by the file that has
 * them.
 *
 *     kv.c                            takes a command apart, and calls the others
 *       kv_auth.c                     judges it by the rights of its caller
 *       kv_extension.c                passes it to a feature
 *       txn.c   kv_lease.c   kv_alarm.c      a txn; leases; alarms
 *         change.c                    puts and deletions of keys
 *           range.c   compaction.c    reads; removal of the past
 *             deletion.c              deletions of very many keys
 *               span.c                the keys of a range
 *                 index.h   store.h   lease.h   accounts.h
 *
 * A file calls only files below it.
 */
#ifndef DECREE_KV_KV_INSIDE_H
#define DECREE_KV_KV_INSIDE_H

#include "accounts.h"
#include "allocator.h"
#include "index.h"
#include "key_index.h"
#include "key_slice.h"
#include "kv.h"
#include "lease.h"
#include "member_list.h"
#include "slab_sums.h"
#include "store.h"

/* One slice of reading visits this many bytes of keys and values. */
#define KV_STEP_BYTES ((size_t)1 << 20)

#define KV_ROT_IN_INDEX "the index does not match the records"

struct kv_scrub {
    /* the slab being checked, and the slab at which this pass ends; equal if no pass is running */
    uint32_t slab, end;
    /* In the slabs before this one, a background job has checked the values that are in files. */
    uint32_t checked;
    struct slab_walk walk;
    size_t indexed; /* records of the slab that were found in the index */
    /* How many records had been marked as waste (store_waste()) in the whole store when the scrub
     * began this slab. */
    uint64_t wastes;
    /* kv_digest_prepare() sets this to kv->forgotten + 1 when it has summed all compacted records.
     * Any other value means that it has work to do. */
    int64_t summed_compacted;
};

struct kv_renumbering {    /* see compaction.c */
    uint64_t records_left; /* The present compaction may renumber this many more records. */
    uint64_t warmed;       /* the position up to which the keys of the next slab are in the cache */
    /* These were the numbers of discarded records and of empty slabs after the last compaction. */
    uint64_t wastes;
    uint32_t empty;
};

/* Limits what readers see while the store applies a delta (delta.h). It is all zero otherwise. */
struct kv_shown {
    uint64_t end;      /* The records from this position on belong to a later state. */
    bool is_switching; /* The index already has some of those records. */
    uint64_t keys, changes, record_bytes;
};

/* A store keeps a compaction_note for each of its last KV_NOTES_MAX compactions. A client that
 * keeps a copy of the history, and has missed more compactions, must verify that copy in a more
 * expensive way. */
#define KV_NOTES_MAX 16u

/* A note lets a backup verify its history across a compaction. */
struct compaction_note {
    int64_t compacted;
    /* The checksum of all records that compactions have removed, up to and including this one. */
    uint64_t removed_sum;
};

/* How a command treats a damaged value that it needs. */
enum damage_use {
    /* For a compare, the store tries to reconstruct the value from its checksum. A command that
     * still lacks the value returns KV_DAMAGED. */
    DAMAGE_IS_SEARCHED = 1,
    /* Like DAMAGE_IS_SEARCHED, but a command that still lacks the value uses the damaged bytes. */
    DAMAGE_COUNTS
};

struct kv {
    struct allocator allocator;
    struct store store;
    struct index index;
    struct leases leases;
    uint64_t lease_stamp;  /* the number of grants and renewals of leases so far */
    uint64_t leases_begun; /* the value of lease_stamp when a new leader last renewed all leases */
    int64_t revision;      /* the main revision of the last command that changed something */
    int64_t sub;           /* the number of changes that the current command has made */
    int64_t compacted; /* Older revisions cannot be read. This is -1 before the first compaction. */
    /* Compaction may free records up to this revision. It can be below `compacted` while
     * custody.holds_history is set. */
    int64_t forgotten;
    int64_t keyless; /* the revision of the change without a key, or 0; see kv_keyless() */
    /* See kv_leapt_from(). It equals `revision` while the store awaits a leap. */
    int64_t leapt_from;
    int64_t trimmed; /* Compaction has removed the records before this revision from the index. */
    /* Up to this revision, the store may lack the tombstone between two puts of a key. That happens
     * only if already compacted records came from a file or a peer, or if kv_give_up_damage() has
     * dropped records. */
    int64_t loose_until;
    /* If trim_begun is set, compaction continues to clean the index with the record at this
     * position. */
    uint64_t trim_at;
    bool trim_begun;
    /* After it has cleaned the index, compaction rewrites the slabs that have much waste. This is
     * the next slab to check. */
    uint32_t swept;
    uint32_t pins;                  /* readers that need all records to stay in place */
    int64_t expects_previous_until; /* kv_expect_previous() has its effect until this revision. */
    size_t leases_freed; /* the bucket in the table of leases that kv_free_some() has reached */
    bool is_being_freed;
    enum damage_use damage_use; /* This is 0, except while kv_doubts_apply_despite_damage() runs. */
    bool is_incomplete; /* The index lacks keys, so nobody may read the store; see kv_repair.h. */
    /* The store is incomplete only because kv_build_skip_index() has left out the index. */
    bool skips_index;
    /* The work on the index of an incomplete store. It is NULL while the index is still empty. */
    struct reindex *reindex;
    /* The large deletions whose tombstones are not all written yet, oldest first. */
    struct deletion *deletions, **deletions_end;
    uint32_t keys_per_step, deletes_at_once;
    struct kv_alarm *alarms;
    size_t alarm_count, alarm_capacity;
    struct members members;
    struct accounts accounts;
    struct kv_custody custody;
    struct kv_counters counters;
    struct kv_scrub scrub;
    struct kv_shown shown;
    struct compaction_note notes[KV_NOTES_MAX];
    uint32_t note_count;
    struct kv_renumbering renumbering;
    /* These hold the results of the last command. */
    struct kv_pair *pairs;
    size_t pair_count, pair_capacity;
    struct kv_op_result *ops;
    size_t op_count, op_capacity;
    uint8_t *path; /* whether the compares hold, for each txn and nested txn in order */
    size_t path_count, path_capacity;
    uint64_t read_keys;      /* the keys that the txn has read so far */
    uint64_t read_bytes;     /* the size of the pairs that its ranges have read */
    max_align_t extension[]; /* the state of the extension; see kv_extension.h */
};

/* Returns the position in the store at which the present state ends. Readers ignore later
 * records. */
static inline uint64_t kv_moment(const struct kv *kv)
{
    return kv->shown.end != 0 ? kv->shown.end : store_end(&kv->store);
}

/* Finds the position of a key's current put. Returns false if the key is deleted. */
static inline bool kv_present_put(const struct kv *kv, struct key_index key_index,
                                  uint64_t *ret_position)
{
    if (kv->shown.is_switching)
        return key_index_get(key_index, &kv->store, &(struct horizon){.end = kv->shown.end},
                             ret_position);
    *ret_position = key_index_last(key_index);
    return key_index_alive(key_index);
}

/* ---- kv_auth.c ---- */

/* Checks whether the caller of a decoded command has the rights for all of it. */
enum kv_error kv_judge(const struct kv *kv, const struct command *command);

/* ---- txn.c ---- */

/* Performs a txn. After an error, nothing has changed. */
enum kv_error kv_txn(struct kv *kv, const struct command_txn_body *body,
                     struct kv_result *ret_result);
bool kv_txn_has_put(const struct command_txn_body *body);
bool kv_txn_writes(const struct command_txn_body *body);

/* ---- kv_lease.c ---- */

enum kv_error kv_lease_grant(struct kv *kv, const struct command_lease_grant *grant);
enum kv_error kv_lease_revoke(struct kv *kv, int64_t id, uint64_t *ret_deleted);
enum kv_error kv_lease_renew(struct kv *kv, int64_t id);
void kv_lease_renewals(struct kv *kv, const struct command_ids *ids);
enum kv_error kv_lease_expire(struct kv *kv, const struct command_lease_expire *expire,
                              uint64_t *ret_deleted);
void kv_lease_checkpoint(struct kv *kv, const struct command_checkpoint *checkpoint);

/* Returns true if this key of a lease still exists. A lease may list a key that a large deletion
 * has deleted already. */
bool kv_lease_key_exists(const struct kv *kv, struct kv_bytes key);

/* ---- kv_alarm.c ---- */

/* Raises or disarms an alarm. Returns false if the alarm to disarm is not raised. */
bool kv_set_alarm(struct kv *kv, const struct command_alarm *alarm);

/* Checks whether the raised alarms allow the command. CORRUPT forbids nearly all commands.
 * NOSPACE forbids puts, txns with a put, and grants of leases. */
enum kv_error kv_check_alarms(const struct kv *kv, const struct command *command);

/* ---- change.c ---- */

/* Writes a put. Call kv_check_lease() and kv_check_key() first; the latter may return DAMAGED. */
void kv_put(struct kv *kv, const struct command_put *put);
enum kv_error kv_check_lease(const struct kv *kv, const struct command_put *put);
enum kv_error kv_check_key(const struct kv *kv, const struct command_put *put);

/* Deletes the keys of a range, and returns their number. *ret_unread gets the value for
 * kv_op_result.unread. */
uint64_t kv_delete_range(struct kv *kv, const struct command_delete_range *delete_range,
                         uint64_t *ret_unread);

/* Deletes the key at the cursor, but does not detach it from its lease. */
void kv_delete_at(struct kv *kv, struct index_cursor *cursor, struct key_index *key_index,
                  struct kv_bytes key);

/* Adds a pair to the result of the current command. */
void kv_keep_pair(struct kv *kv, const struct kv_pair *pair);

/* Returns the revision that the current command's next op sees. */
int64_t kv_revision_within(const struct kv *kv);

/* ---- kv_scrub.c ---- */

/* Checks a slab before it is rewritten. Returns false if its records are corrupt. They must not
 * be copied then, because the copy would get a new, valid checksum. */
bool kv_may_copy_slab(struct kv *kv, uint32_t number);

/* The progress of kv_check_slabs(). It begins as all zero. */
struct slabs_check {
    uint32_t slab;
    struct slab_walk walk;
};

/* Checks the sums of a pinned store's slabs before number `end`, until the budget `work` (scrub.h)
 * is spent. Returns false if the store is corrupt. */
bool kv_check_slabs(const struct kv *kv, struct slabs_check *check, uint32_t end, uint64_t work);

/* ---- kv_reindex.c ---- */

/* Builds the next part of the key index of a store that was loaded from slab files. Call it only
 * while kv->is_incomplete is set. Returns false if a slab's table of records is damaged and must
 * be repaired first. */
bool kv_reindex_some(struct kv *kv);

/* Begins to build the index, and returns the key_merge (key_merge.h) that sorts the records. The
 * caller must add the records of the slabs before first_slab to that merge, and then close the
 * last batch. This saves a pass for a caller that reads those slabs anyway. */
struct key_merge *kv_reindex_begin(struct kv *kv, uint32_t first_slab);

/* A caller that reads the sorted records from the key_merge itself passes each to kv_reindex_add(),
 * and then calls kv_reindex_end(). kv_reindex_add() returns true if the record is the first of its
 * key. */
struct merged_record;
bool kv_reindex_add(struct kv *kv, const struct merged_record *record, int64_t lease);
void kv_reindex_end(struct kv *kv);

/* Stops building the index. Call this only when the store is freed, or while its index is still
 * empty. */
void kv_reindex_release(struct kv *kv);

/* ---- span.c ---- */

struct span { /* the keys between two cursors */
    struct index_cursor from, to;
};

/* Finds the keys of a range, which is written as in etcd. Returns false if it can have none. */
bool span_find(const struct kv *kv, struct kv_bytes key, struct kv_bytes range_end,
               struct span *ret_span);

/* Returns the number of keys in the span that exist now. */
uint64_t span_count(const struct kv *kv, const struct span *span);

/* Returns the next key, or NULL at the end. index_next(&span->from) moves on. */
struct key_index *span_at(const struct kv *kv, struct span *span);

/* ---- deletion.c ---- */

/* These delete keys now, and leave their tombstones for later. kv_delete_span() deletes the
 * `count` keys of a span. kv_delete_lease_keys() deletes all keys of a lease, takes them from
 * the lease, and returns their number. */
void kv_delete_span(struct kv *kv, const struct command_delete_range *range, struct span *span,
                    uint64_t count);
uint64_t kv_delete_lease_keys(struct kv *kv, struct lease *lease);

/* Writes some tombstones. Returns true if more deletions wait for theirs. */
bool kv_delete_some(struct kv *kv);
/* Drops the pending deletions, when the store is freed. */
void kv_forget_deletions(struct kv *kv);

/* Returns the first slab that is reserved for the tombstones of a large deletion and is not filled
 * yet, or UINT32_MAX. */
uint32_t kv_first_gap(const struct kv *kv);

/* Writes a slice of the pending tombstones up to this revision. Returns true once all of them are
 * written. */
bool kv_settle(const struct kv *kv, int64_t revision);

/* Returns true if the put at `position` was deleted as of the horizon, by a large deletion whose
 * tombstone is not written yet. The put must be its key's last one before the horizon. */
bool kv_is_deleted_at(const struct kv *kv, uint64_t position, const struct horizon *horizon);

/* Detaches the key from the lease. Does nothing unless the lease exists and has the key. */
void kv_leave_lease(struct kv *kv, struct kv_bytes key, int64_t id);

/* ---- range.c ---- */

/* Returns COMPACTED or FUTURE_REVISION if the revision cannot be read. */
enum kv_error kv_check_revision(const struct kv *kv, int64_t revision);

static inline struct kv_pair kv_pair_of(const struct record *record)
{
    return (struct kv_pair){
        .key = record->key,
        .value = record->value,
        .create_revision = record->create_revision,
        .mod_revision = record->revision.main,
        .version = record->version,
        .lease = record->lease,
    };
}

static inline struct kv_change kv_change_of(const struct record *record)
{
    return (struct kv_change){
        .pair = kv_pair_of(record), .sub = record->revision.sub, .deleted = record->tombstone};
}

/* ---- compaction.c ---- */

enum kv_error kv_compact(struct kv *kv, int64_t revision);

/* Gets the sum (slab_sums.h) of the records that survive the last compaction. Returns false if the
 * sums of the slabs are not up to date yet. */
bool kv_sum_kept(const struct kv *kv, uint64_t *ret_sum);

/* These add a compaction_note. If there is no room, it replaces the oldest note.
 * kv_note_compaction() computes the note for the last compaction, and does nothing if
 * kv_sum_kept() fails. */
void kv_add_note(struct kv *kv, int64_t compacted, uint64_t removed_sum);
void kv_note_compaction(struct kv *kv);

/* Lets kv_tidy() free the compacted records, except those that kv_custody.holds_history
 * protects. */
void kv_forget(struct kv *kv);

/* Returns false if this record makes no record obsolete, so that a compaction need not look up its
 * key. That holds for a put that creates its key: the tombstone before it has already made the
 * older records obsolete. Up to kv->loose_until, however, that tombstone may be missing. */
static inline bool kv_may_make_obsolete(const struct kv *kv, const struct record *record)
{
    return record->tombstone || record->version > 1 || record->revision.main <= kv->loose_until;
}

/* Returns the number of the key's oldest records that nobody can read after a compaction to this
 * revision. */
uint32_t kv_obsolete_count(const struct kv *kv, struct key_index key_index, int64_t compacted);

/* Returns true if the key's record at this position can be read after a compaction to this
 * revision. */
bool kv_is_needed(const struct kv *kv, struct kv_bytes key, uint64_t position, int64_t compacted);

/* Call this between commands. It may move full slabs to a file, which invalidates bytes that are
 * borrowed from them. */
void kv_move_slab(struct kv *kv);

#endif
