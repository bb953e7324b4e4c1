/* SPDX-License-Identifier: MIT */
/* kube_objects.h -- the objects of bench/kube_load, and the requests that read and write them.
 *
 * Each kind of object has a fixed number of places, which hold one object each. An object has the key
 *
 *     /registry/KIND/ns-NNN/PLACE-GENERATION
 *
 * When a new object takes the place of a deleted one, GENERATION rises, so no key is used twice.
 *
 * The size of a value depends only on its place. Within the kind's range of sizes, the probability of
 * a size is proportional to 1 / size^2. For example, the range from 10 to 100 KB has a median of 18 KB
 * and a mean of 26 KB, and one value in twenty has more than 70 KB. A value begins with the time when
 * its write was due; the rest is random.
 */
#ifndef DECREE_BENCH_KUBE_OBJECTS_H
#define DECREE_BENCH_KUBE_OBJECTS_H

#include "prng.h"
#include "raw_http2.h"

#define KUBE_KEY_BYTES_MAX 80u
#define KUBE_VALUE_BYTES_MAX 1000000u
#define KUBE_NO_PLACE UINT32_MAX

struct kube_object {
    uint64_t revision; /* the revision of its last change; 0: it does not exist */
    uint32_t generation;
    bool is_taken; /* a write is under way, or the place waits for a new object */
};

struct kube_kind {
    char prefix[48];
    size_t prefix_size;
    uint32_t places, least_bytes, most_bytes;
    double per_second;
    struct kube_object *objects;
    uint32_t *vacant, vacant_count; /* places of deleted objects */
    uint64_t writes;                /* the number of guarded writes that were begun */
    uint64_t paced;                 /* the writes that were begun since the rate was set */
    uint64_t changes;               /* the changes confirmed since the watches began */
    uint64_t last_change;           /* the highest revision of these changes */
};

/* Prepares the random bytes of values. Call it before the first value is written. */
void kube_make_noise(void);

/* Initializes a kind from NAME:KEYS:BYTES[-BYTES]:RATE. Returns false if the text is malformed. */
bool kube_kind_init(struct kube_kind *kind, const char *text);

/* A random place that is not taken, or KUBE_NO_PLACE. */
uint32_t kube_kind_pick(const struct kube_kind *kind, struct prng *prng);

/* Notes a KeyValue that the store has listed. */
void kube_kind_learn(struct kube_kind *kind, struct raw_field pair);

size_t kube_key_bytes(const struct kube_kind *kind);
size_t kube_value_bytes(const struct kube_kind *kind, uint32_t place);

/* These write fields of a request, and return their end. */
uint8_t *kube_put_key(uint8_t *at, const struct kube_kind *kind, uint32_t place);
uint8_t *kube_put_pair(uint8_t *at, const struct kube_kind *kind, uint32_t place, uint64_t due_ns);
uint8_t *kube_put_range_end(uint8_t *at, const struct kube_kind *kind);
/* A put as an operation of a txn. */
uint8_t *kube_put_operation(uint8_t *at, const struct kube_kind *kind, uint32_t place,
                            uint64_t due_ns);
/* A whole txn: if the key has the known revision, then put or delete it, else get it. */
uint8_t *kube_put_guarded(uint8_t *at, const struct kube_kind *kind, uint32_t place, bool deletes,
                          uint64_t due_ns);

#endif
