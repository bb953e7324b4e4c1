/* SPDX-License-Identifier: MIT */
/* register_load.h -- limits how much work this member gives to the registers, for each key.
 *
 * The requests of one key are served one round trip after the other. Once the registers have
 * taken a request, it can no longer be refused: if it times out, its outcome is unknown. So the
 * registers get only as many requests as they can finish soon. The others wait outside, where a
 * refusal still tells the client that nothing was done.
 */
#ifndef DECREE_ETCD_REGISTER_LOAD_H
#define DECREE_ETCD_REGISTER_LOAD_H

#include <stdint.h>

#include <decree/register.h>

#define REGISTER_LOAD_BUCKETS 4096u

struct register_load { /* all zero at first */
    /* Keys are hashed into buckets. Each entry estimates the time that the unfinished requests of
     * one bucket need, in units of 1/256 of a round trip. */
    uint32_t parts[REGISTER_LOAD_BUCKETS];
    uint64_t bytes; /* the total size of the values in unfinished requests */
};

/* The load that one request adds. */
struct register_work {
    uint32_t bucket, parts, bytes;
};

struct register_work register_work_of(const struct decree_register_request *request,
                                      uint32_t value_bytes);
bool register_load_has_room(const struct register_load *load, struct register_work work);
void register_load_add(struct register_load *load, struct register_work work);
void register_load_remove(struct register_load *load, struct register_work work);

#endif
