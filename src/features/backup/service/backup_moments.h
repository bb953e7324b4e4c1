/* SPDX-License-Identifier: MIT */
/* backup_moments.h -- finds the moments that a backup's files (backup_file.h) can restore, and
 * the one that a user asks for.
 *
 * A CHAIN is a sequence of files that continue each other. It can restore every revision from
 * that of its first snapshot to its last one. A SPAN is a part of a chain in which the follower
 * saw each change as it happened. Within a span, a moment can also be chosen by its time.
 *
 * A moment that is given as a revision is the last moment at which that revision was current. So
 * restoring the revision before a deletion also restores all users and leases that were made
 * before the deletion.
 *
 * The FOLLOWED TIME is how long the follower has been receiving changes. It gives the age of a
 * part of the backup without trusting a date. It is summed from the frames with BACKUP_CHECKED,
 * which come about once a second and have the time of the follower's clock. Each adds the time
 * since the previous one, but at most one second. So neither a jump of a clock nor a pause of
 * the follower makes the backup look much older.
 */
#ifndef DECREE_BACKUP_BACKUP_MOMENTS_H
#define DECREE_BACKUP_BACKUP_MOMENTS_H

#include "backup_file.h"
#include "extras_feed.h"

enum wish_kind { WISH_LATEST = 0, WISH_TIME, WISH_REVISION, WISH_EXACT };

struct backup_wish {
    enum wish_kind kind;
    int64_t time_ms, revision;
    /* With WISH_EXACT, these three fields and `revision` identify one struct backup_moment. */
    uint64_t base, file, end;
};

/* A position in the backup's files at which a restore can stop: the end of a frame with the flag
 * BACKUP_WHOLE (backup_file.h). `file` is 0 if there is no position. */
struct backup_place {
    uint64_t file, end, sum, proof;
    int64_t revision, compacted, time_ms;
};

/* A full snapshot from which a restore can begin. Its file exists. */
struct backup_base {
    struct backup_full full;
    size_t chain;
    uint64_t file;
    int64_t time_ms;
    /* How long followers had been receiving changes when this snapshot became part of the backup.
     * The time is summed over all files that were read, whichever process wrote them. */
    int64_t followed_ms;
    /* The snapshot was taken while the file of changes with the number `file` was written. This is
     * the end of the file of changes before that one. It is all zero if the snapshot's file does
     * not continue an earlier one. */
    struct backup_place before_file;
};

/* A state of the store that can be restored. A restore loads the snapshot `base`, and replays the
 * frames from the file with that snapshot's number up to `place`. Changes after the moment's
 * revision are left out. */
struct backup_moment {
    struct backup_base base;
    struct backup_place place;
    int64_t revision;
    /* `decree backup --follow` was not connected at that moment, and has fetched its changes
     * later. */
    bool is_late;
    /* Asking for this revision will always give this moment, whatever is added to the backup
     * later. */
    bool is_settled;
};

/* Names a store. Two stores may have the same cluster id, but not the same identity (roster.h). That is
 * 0 if a member or a follower of a release before 0.7.0 has left it unknown. */
struct backup_owner {
    uint64_t cluster_id, identity;
};

static inline bool backup_owner_is(struct backup_owner a, struct backup_owner b)
{
    return a.identity != 0 && b.identity != 0 ? a.identity == b.identity
                                              : a.cluster_id == b.cluster_id;
}

/* Returns the revision up to `last` from which a store has leapt, or a number below 1. `told` is the
 * store's kv_leapt_from(). That is 0 after a restore with --bump-revision. The store's compacted revision
 * then shows the answer, if the bump was a multiple of a billion, as etcd's manual advises. */
static inline int64_t backup_leapt_from(int64_t told, int64_t compacted, int64_t last)
{
    if (told != 0)
        return told <= last ? told : 0;
    if (compacted <= last)
        return 0;
    return last - (KV_BUMP_DEFAULT - (compacted - last) % KV_BUMP_DEFAULT) % KV_BUMP_DEFAULT;
}

struct backup_chain {
    struct backup_owner owner;
    int64_t leapt_from;        /* kv_leapt_from() of the owner */
    struct backup_place first; /* the first whole frame */
    /* the oldest revision that the chain can restore; 0: it has no snapshot */
    int64_t first_revision;
    struct backup_place last;
    /* The state of the store that backup_moments.wish asks for, if these files have it. It serves a
     * request for a revision or for the latest state. A request for a time uses
     * backup_moments.at_wish instead. */
    struct backup_moment found;
};

struct backup_span {
    size_t chain;
    struct backup_place first, last;
};

struct backup_moments { /* The owner sets the first three fields, and zeroes the rest. */
    struct backup_wish wish;
    void *context;
    bool (*has_snapshot)(void *context, uint64_t file, const struct backup_full *full);

    struct backup_chain *chains; /* The chains, spans and bases are each sorted by file number. */
    struct backup_span *spans;
    struct backup_base *bases;
    size_t chain_count, span_count, base_count, chain_capacity, span_capacity, base_capacity;
    int64_t followed_ms;
    /* If the follower's clock was set back, it may have shown wish.time_ms twice. This is then the
     * revision at the earlier of the two times, and at_wish has the later one. It is 0 if the time
     * is not ambiguous. */
    int64_t rival_revision;
    /* The number of the last snapshot that a frame lists as part of the backup (BACKUP_FULL), but
     * whose file has since been deleted or replaced. It is 0 if there is none. */
    uint64_t lost_base;
    /* The file that backup_moments_add() has just read continues an earlier file, which is missing
     * or has lost its end. */
    bool is_torn;

    /* before_wish is the last frame so far whose time is not after wish.time_ms. It is copied to
     * at_wish when that time turns out to lie in a span: a period in which the follower saw each
     * change as it happened. */
    struct backup_place before_wish, at_wish;
    struct backup_place before_file;
    uint64_t lost_before_file; /* This is lost_base as it was before the present file. */
    /* The time in the last frame at which a quorum has confirmed that the backup is up to date
     * (BACKUP_CHECKED). */
    int64_t checked_ms;
    size_t chain_at_wish, span_at_wish;
    bool is_in_span, has_new_stream;
    uint64_t version; /* of the format of the last file */
    /* The last stream has copies of the registers and the ordered log (BACKUP_STORE). */
    bool follows_extras;
};

void backup_moments_release(struct backup_moments *moments);

/* Reads the next file of changes into `moments`. Afterwards reader->end is the offset up to which
 * the file is sound. The frames before that offset are added even after an error. */
enum backup_read backup_moments_add(struct backup_moments *moments, struct backup_reader *reader,
                                    uint64_t number);

/* Finds the moment that moments->wish asks for, in the sequence of files moments->chains[chain].
 * Call it after all files have been added. Returns false if that chain lacks the moment. A revision
 * can match in several chains, but a time or "latest" matches in at most one. */
bool backup_moments_find(const struct backup_moments *moments, size_t chain,
                         struct backup_moment *ret_moment);

/* Returns the last moment that is restored from the snapshot bases[index], before the next snapshot
 * takes over. If the recorded changes end before the snapshot's own revision, the moment has the
 * snapshot's revision. */
struct backup_moment backup_moments_last_of(const struct backup_moments *moments, size_t index);

/* Returns the place of the last whole frame of all files. */
struct backup_place backup_moments_end(const struct backup_moments *moments);

/* Replays one file of changes towards the moment. The caller passes each file from
 * moment->base.file to moment->place.file. `extras` may be NULL. Returns NULL, or what is wrong. */
const char *backup_moment_replay(const struct backup_moment *moment, struct backup_reader *reader,
                                 uint64_t number, struct change_replay *replay,
                                 struct extras_replay *extras, uint64_t *last_sum);

#endif
