/* SPDX-License-Identifier: MIT */
/* extras_feed.h -- sends copies of a member's registers and ordered log (extras.h) to a backup, each as
 * its difference from the one before, and replays them.
 *
 * A COPY has the bytes of the registers, and then those of the ordered log, as a snapshot has them. Both
 * are cut into CHUNKS. The place of a cut depends only on the bytes before it, so an insertion or a
 * removal changes only the chunks around it. The chunks of a copy are numbered from 0. A copy is a sequence
 * of entries, which begin with a byte for their kind:
 *
 *     1 NEW   varint size, from 1 to EXTRAS_CHUNK_BYTES_MAX; the bytes of a chunk
 *     2 OLD   varint first, varint count: these chunks of the previous copy
 *     3 END   ends the registers, and the second time the ordered log and the copy
 *
 * The first copy of a feed has no OLD entry.
 */
#ifndef DECREE_BACKUP_EXTRAS_FEED_H
#define DECREE_BACKUP_EXTRAS_FEED_H

#include "byte_buffer.h"
#include "extras.h"

#define EXTRAS_CHUNK_BYTES_MAX 8192u

struct chunk_sums {
    uint64_t *sums;
    size_t count, capacity;
};

struct extras_feed { /* It is all zero at first. */
    const struct extras_source *source;
    void *opened; /* NULL between copies */
    enum extras_stream stream;
    uint64_t bytes; /* read so far for the last copy that was begun */
    struct chunk_sums previous, present;
    /* A chunk of the previous copy has its number at its sum modulo place_count, unless another
     * chunk has taken that place. */
    uint32_t *places;
    size_t place_count;
    size_t old_first, old_count; /* an OLD entry that may still grow */
    uint64_t rolling;
    size_t chunk_size;
    uint8_t chunk[EXTRAS_CHUNK_BYTES_MAX];
};

/* Begins a copy. The source is borrowed. Errors: NOMEM. */
[[nodiscard]] int extras_feed_begin(struct extras_feed *feed, const struct extras_source *source);

/* Does a slice of the copy, and appends its entries to `out`. Returns EXTRAS_MORE, EXTRAS_WAITS, or 0
 * when the copy has ended. A copy that no quorum confirms ends without any entry. Errors: those of
 * extras_source.read(); the feed can then only be released. */
[[nodiscard]] int extras_feed_fill(struct extras_feed *feed, struct byte_buffer *out);
void extras_feed_release(struct extras_feed *feed);

/* ---- replaying; the bytes may be anything ---- */

struct chunk_list {
    size_t *chunks; /* offsets in extras_replay.pool */
    size_t count, capacity;
    size_t registers_count;
};

struct extras_replay {       /* It is all zero at first. */
    struct byte_buffer pool; /* each NEW entry, without its kind */
    struct chunk_list complete, next;
    bool is_in_log;
    int64_t time_ms; /* of the last complete copy; 0: there is none */
};

/* Returns true if the entries have a chunk that the previous copy lacks. */
bool extras_have_news(struct kv_bytes entries);

/* Drops an incomplete copy. Call it where another feed begins. */
void extras_replay_restart(struct extras_replay *replay);

/* Adds entries of the copy that was begun at time_ms. Returns NULL, or what is wrong. */
const char *extras_replay_add(struct extras_replay *replay, struct kv_bytes entries,
                              int64_t time_ms);

/* Appends one stream of the last complete copy to `out`. */
void extras_replay_write(const struct extras_replay *replay, enum extras_stream stream,
                         struct byte_buffer *out);
void extras_replay_release(struct extras_replay *replay);

#endif
