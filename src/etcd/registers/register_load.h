/* SPDX-License-Identifier: MIT */
/* register_load.h -- how much work this member has given to the registers, by key.
 *
 * The requests of one key are served one round trip after the other. A request that the registers have taken cannot be
 * refused any more: if its time runs out, its outcome is unknown. So they get only as much as they finish soon, and
 * the other requests wait outside, where a refusal is still true.
 */
#ifndef DECREE_ETCD_REGISTER_LOAD_H
#define DECREE_ETCD_REGISTER_LOAD_H

#include <stdbool.h>
#include <stdint.h>

#include <decree/register.h>

#define REGISTER_LOAD_BUCKETS 4096u

struct register_load { /* all zero at first */
    /* the load in parts of a round trip, by the hash of the key */
    uint32_t parts[REGISTER_LOAD_BUCKETS];
    uint64_t bytes; /* the size of all values */
};

/* The share of one request. */
struct register_work {
    uint32_t bucket, parts, bytes;
};

struct register_work register_work_of(const struct decree_register_request *request,
                                      uint32_t value_bytes);
bool register_load_has_room(const struct register_load *load, struct register_work work);
void register_load_add(struct register_load *load, struct register_work work);
void register_load_remove(struct register_load *load, struct register_work work);

#endif
