/* SPDX-License-Identifier: MIT */
/* write_window.h -- limits the heavy writes that are under way, so that no write waits long
 * for the network or for a journal. The caller supplies the time.
 *
 * No fixed number of bytes suits both a local disk and a link between continents. So the window
 * adapts to measurements, as in TCP's BBR. The quickest write shows the latency without a queue.
 * The target latency is twice that, plus slack_ns. The window holds as many bytes as the log has
 * lately completed within the target latency. It therefore grows until the log is saturated, and
 * writes then take about as long as the target.
 */
#ifndef DECREE_ETCD_WRITE_WINDOW_H
#define DECREE_ETCD_WRITE_WINDOW_H

#include <stdint.h>

struct write_window { /* To initialize a window, zero it and call write_window_restart(). */
    uint64_t bytes, bytes_min;
    uint64_t used_bytes; /* the total size of the writes that are under way */
    uint64_t slack_ns;
    uint64_t restarted_ns;
    uint64_t quickest_ns; /* the shortest time of a write since the restart */
    /* When the window last changed, and the bytes of the writes that have ended since. */
    uint64_t period_began_ns, period_bytes;
};

/* Shrinks the window to bytes_min, and forgets the shortest time of a write, so that this is
 * measured again. */
void write_window_restart(struct write_window *window, uint64_t bytes_min, uint64_t slack_ns,
                          uint64_t now_ns);

/* Returns true if one more write may begin, whatever its size. */
static inline bool write_window_is_open(const struct write_window *window)
{
    return window->used_bytes < window->bytes;
}

static inline void write_window_begin(struct write_window *window, uint64_t bytes)
{
    window->used_bytes += bytes;
}

void write_window_end(struct write_window *window, uint64_t bytes, uint64_t began_ns,
                      uint64_t now_ns);

#endif
