/* SPDX-License-Identifier: MIT */
/* fuzz_delta.c -- fuzzes a delta: the changes that a peer sends to a store that is behind.
 *
 * Input: a byte for the size of the portions, and the delta. After a refusal the store must be as before, and otherwise it
 * must work like any other.
 */
#include "delta.h"
#include "fuzz.h"
#include "sample_store.h"

#define BASE (SAMPLE_KEYS | SAMPLE_LEASES)

static int add_portion(void *context, const uint8_t *data, size_t size)
{
    for (size_t at = 0; at < size && delta_loader_fault(context) == NULL;)
        at += delta_loader_add(context, data + at, size - at);
    return delta_loader_fault(context) != NULL;
}

bool fuzz_take(const uint8_t *data, size_t size)
{
    struct kv *kv = sample_store(BASE), *before = sample_store(BASE);
    struct delta_loader *loader = delta_loader_new(kv);
    bool is_taken;

    if (size > 0)
        (void)fuzz_in_portions(data + 1, size - 1, data[0], add_portion, loader);
    while (delta_loader_check(loader)) {}
    is_taken = delta_loader_fault(loader) == NULL;
    while (is_taken && delta_loader_switch(loader)) {}
    delta_loader_free(loader);
    if (!is_taken)
        store_assert_equal(kv, before);
    assert(store_is_sound(kv));
    kv_free(kv);
    kv_free(before);
    return is_taken;
}

static void apply_to(void *context, const uint8_t *data, size_t size)
{
    struct kv_result result;

    kv_apply(context, data, size, &result);
}

void fuzz_make_seeds(void)
{
    static const unsigned sets[] = {0, SAMPLE_KEYS, SAMPLE_CLUSTER,
                                    SAMPLE_MANY_KEYS | SAMPLE_USERS};

    for (uint8_t i = 0; i < (uint8_t)(2 * FUZZ_COUNT(sets)); i++) {
        struct kv *kv = sample_store(BASE);
        struct byte_buffer input = {0}, compaction = {0};
        struct delta_writer *writer;
        struct delta_base base;
        size_t size;

        assert(delta_base_of(kv, &base));
        sample_commands(sets[i / 2], apply_to, kv);
        store_encode(
            &(struct command){.op = COMMAND_COMPACT, .u.compact = (uint64_t)kv_revision(kv)},
            &compaction);
        if (i % 2 != 0)
            apply_to(kv, compaction.data, compaction.size);
        byte_buffer_append(&input, &i, 1);
        writer = delta_writer_new(kv, &base);
        for (; !delta_writer_is_done(writer); byte_buffer_grew(&input, size))
            assert(delta_writer_read(writer, byte_buffer_reserve(&input, 4096), 4096, &size));
        delta_writer_free(writer);
        fuzz_seed(&input);
        byte_buffer_release(&input);
        byte_buffer_release(&compaction);
        kv_free(kv);
    }
}
