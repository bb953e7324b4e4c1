/* SPDX-License-Identifier: MIT */
/* snapshot_sum.h -- computes the SHA-256 of a snapshot on a worker thread.
 *
 * On a processor without instructions for it, the sum costs several times as much as all other work
 * on a snapshot. The caller writes the snapshot's bytes into one of two batches, while the thread
 * reads the other one.
 */
#ifndef DECREE_ETCD_SNAPSHOT_SUM_H
#define DECREE_ETCD_SNAPSHOT_SUM_H

#include "etcd_ports.h"

/* The thread gives up its core after each batch, which takes half a millisecond at most. */
#define SNAPSHOT_SUM_BATCH_BYTES ((size_t)128 << 10)

struct snapshot_sum;

/* Returns NULL when out of memory. rested() is called whenever the thread has finished a batch. */
struct snapshot_sum *snapshot_sum_new(const struct etcd_ports *ports, void (*rested)(void *context),
                                      void *context);

/* May be called while the thread works. rested() is not called afterwards. NULL is fine. */
void snapshot_sum_free(struct snapshot_sum *sum);

/* Returns true while the thread has a batch. */
bool snapshot_sum_is_busy(const struct snapshot_sum *sum);

/* Gives a full batch to the thread. Returns false if the thread is still busy, so that there is no
 * room for further bytes. */
bool snapshot_sum_make_room(struct snapshot_sum *sum);

/* Returns the place for the next bytes, which must not pass the end of the batch.
 * snapshot_sum_grew() then adds them to the sum. */
uint8_t *snapshot_sum_buffer(struct snapshot_sum *sum);
void snapshot_sum_grew(struct snapshot_sum *sum, size_t size);

/* Adds the last batch on the caller's thread, so a small snapshot needs no other one. Then it writes
 * the sum to snapshot_sum_buffer(). The thread must not be busy. */
void snapshot_sum_end(struct snapshot_sum *sum);

#endif
