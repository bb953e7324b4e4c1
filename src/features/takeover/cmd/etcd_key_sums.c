/* SPDX-License-Identifier: MIT */
/* etcd_key_sums.c -- see etcd_key_sums.h. */
#include "etcd_key_sums.h"

#include <stdlib.h>

#include <decree/error.h>

#include "checksum.h"
#include "hash_table.h"

struct summed_key {
    struct hash_entry entry; /* Keys are told apart by their checksums. */
    uint64_t sum;            /* that of the key's last change; 0 after a deletion */
};

struct summing {
    struct hash_table keys;
    struct takeover_key_sums *sums;
};

static uint64_t sum_of_pair(const struct kv_pair *pair, uint64_t key_sum)
{
    uint8_t numbers[32];
    struct writer writer;

    writer_init(&writer, numbers, sizeof(numbers));
    write_u64(&writer, (uint64_t)pair->create_revision);
    write_u64(&writer, (uint64_t)pair->mod_revision);
    write_u64(&writer, (uint64_t)pair->version);
    write_u64(&writer, (uint64_t)pair->lease);
    return checksum(numbers, sizeof(numbers),
                    checksum(pair->value.data, pair->value.size, key_sum));
}

static int sum_change(void *context, const struct kv_change *change)
{
    struct summing *summing = context;
    uint64_t hash = checksum(change->pair.key.data, change->pair.key.size, 0);
    uint64_t sum = change->deleted ? 0 : sum_of_pair(&change->pair, hash);
    struct summed_key *key;
    size_t place;

    if (!hash_table_reserve(&summing->keys, summing->keys.count + 1))
        return DECREE_NOMEM;
    place = hash_table_begin(&summing->keys, hash);
    key = (struct summed_key *)hash_table_next(&summing->keys, hash, &place);
    if (key == NULL) {
        key = calloc(1, sizeof(*key));
        if (key == NULL)
            return DECREE_NOMEM;
        key->entry.hash = hash;
        hash_table_insert(&summing->keys, &key->entry);
    }
    for (uint32_t i = 0; i < summing->sums->count; i++)
        if ((uint64_t)change->pair.mod_revision <= summing->sums->all[i].revision)
            summing->sums->all[i].sum ^= key->sum ^ sum;
    key->sum = sum;
    return 0;
}

int etcd_key_sums(struct bolt_file file, struct etcd_database *database,
                  struct takeover_key_sums *sums)
{
    struct summing summing = {.sums = sums};
    const struct etcd_database_options options = {
        .skips_users = true, .take = sum_change, .take_context = &summing};
    struct kv *rest = kv_new(NULL);
    int error = rest != NULL ? etcd_database_read(file, &options, database, rest) : DECREE_NOMEM;

    for (uint32_t i = 0; error == 0 && i < sums->count; i++) {
        struct takeover_key_sum *at = &sums->all[i];

        at->sum = (int64_t)at->revision < database->compacted ? 0 : at->sum | 1;
    }
    for (size_t i = 0; i < summing.keys.slot_count; i++)
        free(summing.keys.slots[i]);
    hash_table_release(&summing.keys);
    kv_free(rest);
    return error;
}
