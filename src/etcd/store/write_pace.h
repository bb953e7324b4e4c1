/* SPDX-License-Identifier: MIT */
/* write_pace.h -- limits the rate of writes while they use disk space faster than it is freed.
 * The caller supplies the time.
 *
 * Some clients renew a lease or a lock with a write, and would lose it if that write were held
 * up. Such writes are small. So a small write is admitted up to a second earlier than the rate
 * allows.
 */
#ifndef DECREE_ETCD_WRITE_PACE_H
#define DECREE_ETCD_WRITE_PACE_H

#include <stdint.h>

struct write_pace {  /* begins as all zero */
    uint64_t due_ns; /* the earliest time for the next write */
};

/* Returns true if a write of this size may go now, and counts it. */
bool write_pace_admits(struct write_pace *pace, uint64_t bytes_per_second, uint32_t size,
                       uint64_t now_ns);

#endif
