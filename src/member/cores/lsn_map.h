/* SPDX-License-Identifier: MIT */
/* lsn_map.h -- translates record numbers for a journal with two writers, the log's core and the
 * side core. Each numbers its own records without gaps.
 *
 *     log         1   2   3           4   5             6
 *     side core               1   2           3   4
 *     journal     1   2   3   4   5   6   7   8   9    10
 *
 * In this example, if the journal is durable up to 8, the log is durable up to 5 and the side core
 * up to 3.
 *
 * The map remembers where the records of the side core are in the journal,
 * until they are durable. It keeps them as runs of successive records, in a queue of bounded size.
 * While that queue is full, no such record may be appended. The side core then fills up, and refuses messages.
 */
#ifndef DECREE_NODE_LSN_MAP_H
#define DECREE_NODE_LSN_MAP_H

#include <stdint.h>

#define LSN_RUNS_MAX 512u /* a power of two */

struct lsn_run {
    uint64_t first, count; /* successive records of the side core, as lsns of the journal */
};

struct lsn_map { /* all zero: an empty journal */
    uint64_t appended;
    uint64_t side_appended, side_persisted; /* counts of the side core's records */
    struct lsn_run runs[LSN_RUNS_MAX];
    uint32_t run_first, run_count;
};

/* Counts a restored record, which is durable already. If the first one has a later lsn than 1, the journal was cut. The
 * numbers of the log's records then continue from there, and those of the side core begin anew. */
void lsn_map_restored(struct lsn_map *map, uint64_t lsn, bool is_of_side);

/* lsn_map_append_own() counts records that the log's core has appended. lsn_map_append_side()
 * counts those of the side core, for which the map must have room. */
void lsn_map_append_own(struct lsn_map *map, uint32_t count);
void lsn_map_append_side(struct lsn_map *map, uint32_t count);

static inline bool lsn_map_has_room(const struct lsn_map *map)
{
    return map->run_count < LSN_RUNS_MAX;
}

/* Notes that the journal is durable up to lsn. Returns the last durable record of the log's core,
 * in that core's numbering. side_persisted is then the last durable record of the side core, in
 * its numbering. */
uint64_t lsn_map_persisted(struct lsn_map *map, uint64_t lsn);

#endif
