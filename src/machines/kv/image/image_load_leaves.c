/* SPDX-License-Identifier: MIT */
/* image_load_leaves.c -- builds the index from an image, leaf by leaf. This needs no search for
 * any key. It reads only those records that belong to leases. */
#include "image_load_inside.h"

static const char BAD_LEAF[] = "a leaf of the index makes no sense";

/* ---- keys of leases ---- */

static const char *attach_key(struct kv *kv, uint64_t position)
{
    struct record record;
    struct lease *lease;

    store_read_head(&kv->store, position, &record);
    lease = leases_find(&kv->leases, record.lease);
    if (lease == NULL)
        return "a key belongs to a lease that is missing";
    return lease_keys_append(&lease->keys, &kv->allocator, record.key)
               ? NULL
               : "the keys of a lease are not in order";
}

/* Attaches the leaf's keys to their leases. Call this when the keys have all their revisions. A
 * key belongs to the lease of its latest record; a deleted key belongs to none. */
static const char *complete_leaf(struct image_index *index)
{
    const struct key_index *key_indexes = leaf_key_indexes(index->leaf);
    const char *reason = NULL;

    for (unsigned i = 0; index->records->leased_count > 0 && i < index->leaf->count; i++) {
        uint64_t position = key_index_last(key_indexes[i]);

        if (reason == NULL && image_records_is_leased(index->records, position))
            reason = attach_key(index->kv, position);
    }
    index->leaf = NULL;
    return reason;
}

/* Advances to the leaf's next key that still waits for its list of revisions. If no such key is
 * left, it completes the leaf. */
static const char *find_lacking_key(struct image_index *index)
{
    const struct key_index *key_indexes = leaf_key_indexes(index->leaf);

    while (index->at < index->leaf->count && (key_indexes[index->at].word & KEY_INDEX_LIST) == 0)
        index->at++;
    return index->at == index->leaf->count ? complete_leaf(index) : NULL;
}

/* ---- leaves ---- */

/* Checks a key_index as the image has it, which is one word. If the key has one record, this
 * notes that the index refers to that record. If it has several, this only checks their number. */
static bool claim_word(struct image_index *index, uint64_t word)
{
    uint64_t count = (word & KEY_INDEX_LIST) != 0 ? word >> 2 : 1;

    if (count > index->revisions_left || count >= UINT32_MAX / 2)
        return false;
    index->revisions_left -= count;
    return (word & KEY_INDEX_LIST) != 0 ? count >= 2 : image_records_claim(index->records, word);
}

static bool is_next_separator(const struct image_index *index, struct kv_bytes separator)
{
    struct index_cursor cursor;
    struct kv_bytes before;

    if (index->key_count == 0)
        return separator.size == 0;
    index_end(&index->kv->index, &cursor);
    before = index_separator(&index->kv->index, &cursor);
    return separator.size > 0 && key_compare(before, separator) < 0;
}

static bool check_keys(struct image_index *index, const uint8_t *hints, const uint8_t *words,
                       unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        if (!claim_word(index, image_get_u64(words + i * sizeof(uint64_t))) ||
            (i > 0 && image_get_u32(hints + (i - 1) * sizeof(uint32_t)) >
                          image_get_u32(hints + i * sizeof(uint32_t))))
            return false;
    return true;
}

static struct key_index make_key_index(struct image_index *index, uint64_t word)
{
    return (word & KEY_INDEX_LIST) == 0
               ? (struct key_index){word}
               : key_index_reserve(&index->kv->allocator, (uint32_t)(word >> 2),
                                   (word & KEY_INDEX_DELETED) != 0);
}

static const char *add_leaf(struct image_index *index, unsigned count, struct reader *reader)
{
    struct kv_bytes separator = {.size = read_u32(reader)};
    uint32_t prefix = read_u32(reader);
    const uint8_t *tail = read_bytes(reader, LEAF_TAIL_BYTES), *hints, *words;

    separator.data = read_bytes(reader, separator.size);
    hints = read_bytes(reader, count * sizeof(uint32_t));
    words = read_bytes(reader, count * sizeof(uint64_t));
    if (reader->failed || count > LEAF_KEYS_MAX || !image_index_is_complete(index) ||
        !is_next_separator(index, separator) || !check_keys(index, hints, words, count))
        return BAD_LEAF;
    index->leaf = leaf_load(&index->kv->allocator, count, prefix, tail);
    for (unsigned i = 0; i < count; i++) {
        index->leaf->hints[i] = image_get_u32(hints + i * sizeof(uint32_t));
        leaf_key_indexes(index->leaf)[i] = make_key_index(
            index, image_get_u64(words + i * sizeof(uint64_t)));
    }
    index_append_leaf(&index->kv->index, index->leaf, separator);
    index->key_count += count;
    index->at = 0;
    return find_lacking_key(index);
}

/* ---- revisions ---- */

static const char *add_revision(struct image_index *index, uint64_t mark)
{
    bool complete;

    if (image_index_is_complete(index) || !image_records_claim(index->records, mark) ||
        !key_index_load(leaf_key_indexes(index->leaf)[index->at], mark, &complete))
        return "a revision in the index makes no sense";
    if (!complete)
        return NULL;
    index->at++;
    return find_lacking_key(index);
}

static const char *load_revisions(struct image_index *index, struct reader *reader)
{
    uint32_t count = read_u32(reader);
    const uint8_t *marks = read_bytes(reader, count * sizeof(uint64_t));
    const char *reason = reader->failed || count == 0 ? BAD_LEAF : NULL;

    for (uint32_t i = 0; reason == NULL && i < count; i++)
        reason = add_revision(index, image_get_u64(marks + i * sizeof(uint64_t)));
    return reason;
}

const char *image_index_add(struct image_index *index, const uint8_t *data, size_t size)
{
    const char *reason = NULL;
    struct reader reader;

    if (!index->has_begun)
        index->revisions_left = index->kv->store.record_count;
    index->has_begun = true;
    reader_init(&reader, data, size);
    while (reason == NULL && reader_left(&reader) > 0) {
        unsigned count = read_u8(&reader);

        reason = count == 0 ? load_revisions(index, &reader) : add_leaf(index, count, &reader);
    }
    return reason;
}
