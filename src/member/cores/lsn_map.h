/* SPDX-License-Identifier: MIT */
/* lsn_map.h -- translates record numbers for a journal with two writers, the log's core and the
 * registers. Each numbers its own records without gaps.
 *
 *     core        1   2   3           4   5             6
 *     registers               1   2           3   4
 *     journal     1   2   3   4   5   6   7   8   9    10
 *
 * In this example, if the journal is durable up to 8, the core is durable up to 5 and the registers
 * up to 3.
 *
 * The map remembers where the records of the registers are in the journal,
 * until they are durable. It keeps them as runs of successive records, in a queue of bounded size.
 * While that queue is full, no such record may be appended. Without registers, it stays empty.
 */
#ifndef DECREE_NODE_LSN_MAP_H
#define DECREE_NODE_LSN_MAP_H

#include <stdint.h>

#define LSN_RUNS_MAX 512u /* a power of two */

struct lsn_run {
    uint64_t first, count; /* successive records of the registers, as lsns of the journal */
};

struct lsn_map { /* all zero: an empty journal */
    uint64_t appended;
    /* How many of the appended records belong to the registers. */
    uint64_t registers_appended;
    /* How many records of the registers are durable. */
    uint64_t registers_persisted;
    struct lsn_run runs[LSN_RUNS_MAX];
    uint32_t run_first, run_count;
};

/* Notes that the journal begins after this lsn, because the earlier records are deleted. The
 * numbers of the log's records continue from there, and those of the registers begin anew. */
void lsn_map_begin(struct lsn_map *map, uint64_t lsn);

/* Counts a restored record, which is durable already. */
void lsn_map_restored(struct lsn_map *map, bool is_of_registers);

/* lsn_map_append_own() counts records that the log's core has appended. lsn_map_append_registers()
 * counts those of the registers, for which the map must have room. */
void lsn_map_append_own(struct lsn_map *map, uint32_t count);
void lsn_map_append_registers(struct lsn_map *map, uint32_t count);

static inline bool lsn_map_has_room(const struct lsn_map *map)
{
    return map->run_count < LSN_RUNS_MAX;
}

/* Notes that the journal is durable up to lsn. Returns the last durable record of the log's core,
 * in that core's numbering. registers_persisted is then the last durable record of the registers, in
 * their numbering. */
uint64_t lsn_map_persisted(struct lsn_map *map, uint64_t lsn);

#endif
