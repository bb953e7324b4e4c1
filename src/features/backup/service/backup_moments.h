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
#ifndef DECREE_ETCD_BACKUP_MOMENTS_H
#define DECREE_ETCD_BACKUP_MOMENTS_H

#include "backup_file.h"

enum wish_kind { WISH_LATEST = 0, WISH_TIME, WISH_REVISION, WISH_EXACT };

struct backup_wish {
    enum wish_kind kind;
    int64_t time_ms, revision;
    /* With WISH_EXACT, these three fields and `revision` identify one struct backup_moment. */
    uint64_t base, file, end;
};

/* A position in the backup's files: the end of a frame that stops neither inside a revision nor
 * inside the copy of users and leases (BACKUP_WHOLE). `file` is 0 if there is no position. */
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
    /* The backup's followed time when this snapshot was confirmed. That is how long the follower
     * had been receiving changes. */
    int64_t followed_ms;
    /* This is the end of the last file of changes before this snapshot's own file, in the same
     * chain. */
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

struct backup_chain {
    uint64_t cluster_id;
    /* the oldest revision that the chain can restore; 0: it has no snapshot */
    int64_t first_revision;
    struct backup_place last;
    /* This is the moment that the user has asked for, if this chain has it. It is not used if the
     * user has named a time. */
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
    size_t chain_count, span_count, base_count, chain_room, span_room, base_room;
    int64_t followed_ms;
    /* If this is not 0, the requested time is ambiguous because the clock was set back. This is
     * the other revision that was current at that time. */
    int64_t rival_revision;
    /* This is the number of the last file whose confirmed snapshot is missing, or 0. */
    uint64_t lost_base;
    bool is_torn; /* The file of changes before the last one is missing, or has lost its end. */

    /* before_wish is the last frame so far whose time is not after the requested time. It is
     * copied to at_wish when a span turns out to contain the requested time. */
    struct backup_place before_wish, at_wish;
    struct backup_place before_file;
    int64_t checked_ms; /* the time of the last frame with BACKUP_CHECKED */
    size_t chain_at_wish, span_at_wish;
    bool is_in_span, has_new_stream;
};

void backup_moments_release(struct backup_moments *moments);

/* Reads the next file of changes into `moments`. Afterwards reader->end is the offset up to which
 * the file is sound. The frames before that offset are added even after an error. */
enum backup_read backup_moments_add(struct backup_moments *moments, struct backup_reader *reader,
                                    uint64_t number);

/*
 * Finds the requested moment in this chain, after all files have been added. Returns false if the
 * chain lacks it. Only a request for a revision can match in several chains.
 */
bool backup_moments_find(const struct backup_moments *moments, size_t chain,
                         struct backup_moment *ret_moment);

/* Returns the last moment that is restored from the snapshot bases[index], before the next
 * snapshot takes over. The snapshot's own revision may be later than that of all frames. */
struct backup_moment backup_moments_last_of(const struct backup_moments *moments, size_t index);

/* Returns the place of the last whole frame of all files. */
struct backup_place backup_moments_end(const struct backup_moments *moments);

/* Replays one file of changes towards the moment. The caller passes each file from
 * moment->base.file to moment->place.file. Returns NULL, or what is wrong. */
const char *backup_moment_replay(const struct backup_moment *moment, struct backup_reader *reader,
                                 uint64_t number, struct change_replay *replay, uint64_t *last_sum);

#endif
