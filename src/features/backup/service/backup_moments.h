/* SPDX-License-Identifier: MIT */
/* backup_moments.h -- the moments that the files of a backup (backup_file.h) can restore, and the one that a user means.
 *
 * A CHAIN is a row of files that continue each other. It has every revision from that of its first snapshot to its last one.
 * A SPAN is a part of a chain in which the follower saw each change as it happened, so it has every time too.
 *
 * A revision means the last moment at which it was the current one. So the revision before a deletion has all users and leases
 * that were made before that deletion.
 *
 * The FOLLOWED TIME measures ages without trusting a date. A member marks one frame a second as checked, by its steady clock. Each
 * such frame adds the time since the one before by the follower's clock, but at most that second. So a jump of a clock, or a pause
 * of the follower, makes nothing older.
 */
#ifndef DECREE_ETCD_BACKUP_MOMENTS_H
#define DECREE_ETCD_BACKUP_MOMENTS_H

#include "backup_file.h"

enum wish_kind { WISH_LATEST = 0, WISH_TIME, WISH_REVISION, WISH_EXACT };

struct backup_wish {
    enum wish_kind kind;
    int64_t time_ms, revision;
    uint64_t base, file, end; /* EXACT, with the revision: as in a moment */
};

struct backup_place { /* the end of a whole frame; file 0: none */
    uint64_t file, end, sum, proof;
    int64_t revision, compacted, time_ms;
};

struct backup_base { /* a snapshot that is there */
    struct backup_full full;
    size_t chain;
    uint64_t file;
    int64_t time_ms;
    int64_t followed_ms;             /* of all files up to its frame */
    struct backup_place before_file; /* the last one of the chain before its file */
};

/* Its store: the base, and the frames from the beginning of the base's file to the place, without changes after the revision. */
struct backup_moment {
    struct backup_base base;
    struct backup_place place;
    int64_t revision;
    bool is_late;    /* nobody followed then */
    bool is_settled; /* its revision alone names it, however the backup goes on */
};

struct backup_chain {
    uint64_t cluster_id;
    int64_t first_revision; /* 0: it has no snapshot */
    struct backup_place last;
    struct backup_moment found; /* for a wish that is no time */
};

struct backup_span {
    size_t chain;
    struct backup_place first, last;
};

struct backup_moments { /* all zero at first, but for the next three */
    struct backup_wish wish;
    void *context;
    bool (*has_snapshot)(void *context, uint64_t file, const struct backup_full *full);

    struct backup_chain *chains; /* these three are in the order of the files */
    struct backup_span *spans;
    struct backup_base *bases;
    size_t chain_count, span_count, base_count, chain_room, span_room, base_room;
    int64_t followed_ms;
    /* If it is not 0, the clock has shown the wish's time before, at this other revision. */
    int64_t rival_revision;
    uint64_t lost_base; /* the last file that names a snapshot which is not there; 0: none */
    bool is_torn;       /* the last file continues one that is missing, or whose end is */

    struct backup_place before_wish,
        at_wish; /* of a time: the last frame up to it; the same, once a span has it */
    struct backup_place before_file;
    int64_t checked_ms; /* the time of the last checked frame */
    size_t chain_at_wish, span_at_wish;
    bool is_in_span, has_new_stream;
};

void backup_moments_release(struct backup_moments *moments);

/* Reads the next file. The reader's `end` then tells how far it is sound, and these frames count whatever the result is. */
enum backup_read backup_moments_add(struct backup_moments *moments, struct backup_reader *reader,
                                    uint64_t number);

/* After all files: the moment of the wish in this chain. Returns false if it has none. Only a revision can be in several chains. */
bool backup_moments_find(const struct backup_moments *moments, size_t chain,
                         struct backup_moment *ret_moment);

/* The last moment that has this base, by its index, as its newest one. The base may be ahead of all frames. */
struct backup_moment backup_moments_last_of(const struct backup_moments *moments, size_t index);

/* The last whole frame of all files. */
struct backup_place backup_moments_end(const struct backup_moments *moments);

/* Replays one file, from that of the base to that of the place. Returns NULL, or what is wrong. */
const char *backup_moment_replay(const struct backup_moment *moment, struct backup_reader *reader,
                                 uint64_t number, struct change_replay *replay, uint64_t *last_sum);

#endif
