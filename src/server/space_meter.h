/* SPDX-License-Identifier: MIT */
/* space_meter.h -- measures the size and the free space of a directory's file system, without
 * ever making its owner wait.
 *
 * statvfs() hangs when its disk hangs, so each meter calls it on a thread of its own. libuv's
 * thread pool is not used, because a hung call would occupy a thread that the gateway's
 * conversions need.
 */
#ifndef DECREE_SERVER_SPACE_METER_H
#define DECREE_SERVER_SPACE_METER_H

#include <stdint.h>

enum space_meter_pace {
    SPACE_METER_REPEATS = 1, /* The meter measures every two seconds. */
    SPACE_METER_IS_ASKED     /* The meter measures only after space_meter_ask(). */
};

struct space_meter;

/* Starts a thread that measures the file system of `directory`, which is borrowed. Returns NULL
 * if `directory` is NULL, memory runs out, or the thread cannot start. The other functions treat
 * NULL as a meter whose measurements all fail. */
struct space_meter *space_meter_start(const char *directory, enum space_meter_pace pace);

/* Requests a measurement. The meter is busy until a measurement that began after this call has
 * ended. */
void space_meter_ask(struct space_meter *meter);
bool space_meter_is_busy(struct space_meter *meter);

/* Works like space_meter_ask(), but the thread calls chore() before it measures. The meter must not
 * be busy. The context belongs to the thread while the meter is busy. */
void space_meter_ask_after(struct space_meter *meter, void (*chore)(void *context), void *context);

/* Returns the latest measurement. Returns false if it has failed, or if there is none yet. */
bool space_meter_read(struct space_meter *meter, uint64_t *ret_bytes, uint64_t *ret_free_bytes);
bool space_meter_lacks_inodes(struct space_meter *meter);

/* Waits for a running measurement, and frees the meter. */
void space_meter_free(struct space_meter *meter);

#endif
