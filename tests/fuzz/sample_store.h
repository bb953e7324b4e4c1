/* SPDX-License-Identifier: MIT */
/* sample_store.h -- sample stores for the fuzzers: commands of all kinds, and the saving and
 * loading of a store as a snapshot or an image. */
#ifndef DECREE_TESTS_SAMPLE_STORE_H
#define DECREE_TESTS_SAMPLE_STORE_H

#include "byte_buffer.h"
#include "kv.h"

enum sample_set {
    SAMPLE_KEYS = 1,
    SAMPLE_LEASES = 2,
    SAMPLE_CLUSTER = 4, /* members and alarms */
    SAMPLE_USERS = 8,
    SAMPLE_MANY_KEYS = 16 /* more keys than a leaf of the index holds */
};

/* Calls take with encoded commands of these sets. A new store applies each without an error. */
void sample_commands(unsigned sets, void (*take)(void *context, const uint8_t *data, size_t size),
                     void *context);

/* Returns a new store that has applied the commands of these sets. */
struct kv *sample_store(unsigned sets);

void store_encode(const struct command *command, struct byte_buffer *out);
void store_write_snapshot(const struct kv *kv, struct byte_buffer *out);
void store_write_image(const struct kv *kv, struct byte_buffer *out);

/* The next two functions load a store, and return NULL if the bytes are refused. `portion` is as
 * for fuzz_in_portions(). */
struct kv *store_load_snapshot(const uint8_t *data, size_t size, size_t portion);
struct kv *store_load_image(const uint8_t *data, size_t size, size_t portion);

/* Runs a whole pass of the scrub, and returns false if it finds damage. */
bool store_is_sound(struct kv *kv);

void store_assert_equal(const struct kv *a, const struct kv *b);

/* Asserts that the store is sound, and equal to the stores from its snapshot and from its image. */
void store_assert_round_trips(struct kv *kv);

/* Reads all of the store, and applies the sample commands, whatever they result in. */
void store_use(struct kv *kv);

#endif
