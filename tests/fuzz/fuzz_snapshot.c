/* SPDX-License-Identifier: MIT */
/* fuzz_snapshot.c -- fuzzes the file of `decree snapshot save`, as `status` reads it and `restore` loads it.
 *
 * Input: a byte for the size of the portions, and the snapshot. A store that is restored must work like
 * any other. The snapshot and the image of each loaded store must load.
 */
#include "fuzz.h"
#include "sample_store.h"
#include "snapshot.h"

#define BUMP 1000

static bool can_be_restored(const uint8_t *data, size_t size)
{
    struct snapshot_reader *reader = snapshot_reader_new(&(struct snapshot_visitor){0});
    bool is_whole = snapshot_reader_add(reader, data, size) == SNAPSHOT_OK &&
                    snapshot_reader_finish(reader) == SNAPSHOT_OK;
    bool can_grow;

    assert(is_whole);
    can_grow = snapshot_can_grow(snapshot_reader_header(reader));
    snapshot_reader_free(reader);
    return can_grow;
}

bool fuzz_take(const uint8_t *data, size_t size)
{
    struct kv *kv = size > 0 ? store_load_snapshot(data + 1, size - 1, data[0]) : NULL;
    bool is_restored;

    if (kv == NULL)
        return false;
    is_restored = can_be_restored(data + 1, size - 1);
    if (is_restored && data[0] % 2 != 0)
        kv_begin_cluster(kv, data[0] % 4 == 1 ? 0 : BUMP);
    if (is_restored && data[0] >= 128)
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
