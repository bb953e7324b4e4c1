/* SPDX-License-Identifier: MIT */
/* register_load.c -- limits the waiting work of the registers, for each key; see
 * register_load.h. */
#include "register_load.h"

#include <assert.h>

#include "checksum.h"

/* Load is measured in "parts", and one round trip of the registers counts as this many parts. One
 * part stands for one SET request or one KiB, because a round trip can carry up to 256 of
 * either. */
#define ROUND_PARTS 256u
#define PART_BYTES 1024u
/* Keys are hashed into buckets. A bucket admits no further request while its waiting work needs
 * this many round trips. */
#define KEY_ROUNDS_MAX 32u
#define LOAD_BYTES_MAX (UINT64_C(32) << 20)

static bool shares_round_trips(const struct decree_register_request *request)
{
    return request->operation == DECREE_REGISTER_GET ||
           request->operation == DECREE_REGISTER_HISTORY ||
           (request->operation == DECREE_REGISTER_SET && request->version == 0);
}

struct register_work register_work_of(const struct decree_register_request *request,
                                      uint32_t value_bytes)
{
    uint64_t hash = checksum(request->key.data, request->key.size, 0);
    uint32_t parts = 1 + value_bytes / PART_BYTES;

    if (parts < ROUND_PARTS && !shares_round_trips(request))
        parts = ROUND_PARTS;
    return (struct register_work){
        .bucket = (uint32_t)(hash % REGISTER_LOAD_BUCKETS), .parts = parts, .bytes = value_bytes};
}

bool register_load_has_room(const struct register_load *load, struct register_work work)
{
    return load->parts[work.bucket] < KEY_ROUNDS_MAX * ROUND_PARTS &&
           (work.bytes < PART_BYTES || load->bytes < LOAD_BYTES_MAX);
}

void register_load_add(struct register_load *load, struct register_work work)
{
    load->parts[work.bucket] += work.parts;
    load->bytes += work.bytes;
}

void register_load_remove(struct register_load *load, struct register_work work)
{
    assert(load->parts[work.bucket] >= work.parts);
    assert(load->bytes >= work.bytes);
    load->parts[work.bucket] -= work.parts;
    load->bytes -= work.bytes;
}
