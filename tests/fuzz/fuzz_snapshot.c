/* SPDX-License-Identifier: MIT */
/* fuzz_snapshot.c -- fuzzes the file of `decree snapshot save`, as `status` reads it and `restore` loads it.
 *
 * Input: a byte for the size of the portions, and the snapshot. A store that is loaded must work like
 * any other, and its own snapshot and image must load.
 */
#include "fuzz.h"
#include "sample_store.h"
#include "snapshot.h"

#define BUMP 1000

static bool reader_accepts(const uint8_t *data, size_t size)
{
    struct snapshot_reader *reader = snapshot_reader_new(&(struct snapshot_visitor){0});
    bool is_whole = snapshot_reader_add(reader, data, size) == SNAPSHOT_OK &&
                    snapshot_reader_finish(reader) == SNAPSHOT_OK;

    snapshot_reader_free(reader);
    return is_whole;
}

bool fuzz_take(const uint8_t *data, size_t size)
{
    struct kv *kv = size > 0 ? store_load_snapshot(data + 1, size - 1, data[0]) : NULL;

    if (kv == NULL)
        return false;
    assert(reader_accepts(data + 1, size - 1));
    if (data[0] % 2 != 0)
        kv_begin_cluster(kv, data[0] % 4 == 1 ? 0 : BUMP);
    if (data[0] >= 128)
        store_use(kv);
    store_assert_round_trips(kv);
    kv_free(kv);
    return true;
}

void fuzz_make_seeds(void)
{
    static const unsigned sets[] = {0,
                                    SAMPLE_KEYS,
                                    SAMPLE_LEASES,
                                    SAMPLE_CLUSTER,
                                    SAMPLE_USERS,
                                    SAMPLE_MANY_KEYS | SAMPLE_KEYS,
                                    SAMPLE_KEYS | SAMPLE_LEASES | SAMPLE_CLUSTER | SAMPLE_USERS};
    static const uint8_t portions[] = {0, 128, 131};

    for (size_t i = 0; i < FUZZ_COUNT(sets) * FUZZ_COUNT(portions); i++) {
        struct kv *kv = sample_store(sets[i / FUZZ_COUNT(portions)]);
        struct byte_buffer input = {0};

        byte_buffer_append(&input, &portions[i % FUZZ_COUNT(portions)], 1);
        store_write_snapshot(kv, &input);
        fuzz_seed(&input);
        byte_buffer_release(&input);
        kv_free(kv);
    }
}
