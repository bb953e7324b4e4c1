/* SPDX-License-Identifier: MIT */
/* bolt.c -- reads the database file of etcd, which has the format of bbolt; see bolt.h. */
#include "bolt.h"

#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>

#include <decree/error.h>

#include "bytes.h"
#include "index_leaf.h"

#define MAGIC 0xED0CDAEDu
#define MAGIC_SWAPPED 0xEDDA0CEDu
#define VERSION 2u
#define HEAD_BYTES 16u
#define ELEMENT_BYTES 16u
#define BUCKET_BYTES 16u
#define META_BYTES 80u
#define META_SUM_AT 72u
#define PAGE_BYTES_MIN 1024u
#define PAGE_BYTES_MAX (16u << 20)
#define KEY_BYTES_MAX 32768u
#define NEAR_PAGES 64u
#define DEPTH_MAX 48u /* No valid tree is deeper, because each branch has at least two children. */

enum { KIND_BRANCH = 1, KIND_LEAF = 2 };

static uint64_t number_at(const uint8_t *data, size_t at, size_t size)
{
    struct reader reader;

    reader_init(&reader, data + at, size);
    return read_little(&reader, size);
}

static int damaged(struct bolt *bolt, const char *reason)
{
    bolt->reason = reason;
    return DECREE_CORRUPT;
}

/* ---- the meta pages ---- */

struct meta {
    bool has_sign, is_swapped, is_whole;
    uint32_t version, page_bytes;
    uint64_t root, page_count, transaction;
};

static int read_meta(struct bolt *bolt, uint64_t at, struct meta *ret_meta)
{
    uint8_t data[META_BYTES] = {0};
    uint64_t sum = UINT64_C(0xCBF29CE484222325);
    int error = at + META_BYTES <= bolt->file.size
                    ? bolt->file.read(bolt->file.context, at, data, META_BYTES)
                    : 0;

    for (size_t i = HEAD_BYTES; i < META_SUM_AT; i++)
        sum = (sum ^ data[i]) * UINT64_C(0x100000001B3);
    *ret_meta = (struct meta){
        .has_sign = number_at(data, HEAD_BYTES, 4) == MAGIC,
        .is_swapped = number_at(data, HEAD_BYTES, 4) == MAGIC_SWAPPED,
        .is_whole = number_at(data, HEAD_BYTES, 4) == MAGIC &&
                    number_at(data, META_SUM_AT, 8) == sum,
        .version = (uint32_t)number_at(data, 20, 4),
        .page_bytes = (uint32_t)number_at(data, 24, 4),
        .root = number_at(data, 32, 8),
        .page_count = number_at(data, 56, 8),
        .transaction = number_at(data, 64, 8),
    };
    return error;
}

/* Picks the newer intact meta page. If the first one is damaged, the page size is unknown, so the
 * second is tried at each possible offset. */
static int find_meta(struct bolt *bolt, struct meta *ret_meta)
{
    struct meta second = {0};
    int error = read_meta(bolt, 0, ret_meta);

    if (error == 0 && ret_meta->is_whole)
        error = read_meta(bolt, ret_meta->page_bytes, &second);
    for (uint32_t at = PAGE_BYTES_MIN;
         error == 0 && !ret_meta->is_whole && !second.is_whole && at <= PAGE_BYTES_MAX; at *= 2)
        error = read_meta(bolt, at, &second);
    if (second.is_whole && (!ret_meta->is_whole || second.transaction > ret_meta->transaction))
        *ret_meta = second;
    return error;
}

int bolt_open(struct bolt *bolt, struct bolt_file file)
{
    struct meta meta;
    int error;

    *bolt = (struct bolt){.file = file};
    error = find_meta(bolt, &meta);
    if (error != 0)
        return error;
    if (!meta.has_sign && !meta.is_swapped)
        return DECREE_INVALID;
    if (meta.is_swapped || (meta.is_whole && meta.version != VERSION)) {
        bolt->reason = meta.is_swapped ? "a big-endian machine has written it"
                                       : "it has a later version of bbolt's format";
        return DECREE_VERSION;
    }
    if (!meta.is_whole)
        return damaged(bolt, "the checksums of both meta pages are wrong");
    if (meta.page_bytes < PAGE_BYTES_MIN || meta.page_bytes > PAGE_BYTES_MAX)
        return damaged(bolt, "the size of its pages is impossible");
    if (meta.page_count > file.size / meta.page_bytes) {
        bolt->at = file.size;
        return damaged(bolt, "it ends before its last page");
    }
    bolt->page_bytes = meta.page_bytes;
    bolt->page_count = meta.page_count;
    bolt->root = meta.root;
    return 0;
}

/* ---- trees ---- */

struct walk {
    struct bolt *bolt;
    const struct bolt_visitor *visitor;
    uint8_t *seen; /* a bit for each page, set once the walk has visited it */
    struct tree {
        uint8_t last_key[KEY_BYTES_MAX];
        size_t last_size; /* the size of last_key; 0 before the first key */
    } buckets, entries;
};

static int walk_page(struct walk *walk, struct tree *tree, uint64_t number, unsigned depth);
static int walk_leaf(struct walk *walk, struct tree *tree, struct kv_bytes page);

static int walk_bucket(struct walk *walk, struct kv_bytes name, struct kv_bytes bucket)
{
    uint64_t root;

    if (bucket.size < BUCKET_BYTES)
        return damaged(walk->bolt, "a bucket is too short");
    if (!walk->visitor->enters(walk->visitor->context, name))
        return 0;
    walk->entries.last_size = 0;
    root = number_at(bucket.data, 0, 8);
    return root != 0 ? walk_page(walk, &walk->entries, root, 0)
                     : walk_leaf(walk, &walk->entries,
                                 (struct kv_bytes){bucket.data + BUCKET_BYTES,
                                                   bucket.size - BUCKET_BYTES});
}

static int walk_entry(struct walk *walk, struct tree *tree, bool is_bucket, struct kv_bytes key,
                      struct kv_bytes value)
{
    if (key.size == 0 || key.size > KEY_BYTES_MAX)
        return damaged(walk->bolt, "the size of a key is impossible");
    if (tree->last_size > 0 &&
        key_compare(key, (struct kv_bytes){tree->last_key, tree->last_size}) <= 0)
        return damaged(walk->bolt, "keys are out of order");
    memcpy(tree->last_key, key.data, key.size);
    tree->last_size = key.size;
    if (is_bucket != (tree == &walk->buckets))
        return damaged(walk->bolt, "an entry and a bucket have changed places");
    return is_bucket ? walk_bucket(walk, key, value)
                     : walk->visitor->entry(walk->visitor->context, key, value);
}

/* Gets the number of a page's elements. Returns false if the page is of another kind, or too short
 * for its elements. */
static bool count_elements(struct kv_bytes page, unsigned kind, size_t *ret_count)
{
    if (page.size < HEAD_BYTES || number_at(page.data, 8, 2) != kind)
        return false;
    *ret_count = (size_t)number_at(page.data, 10, 2);
    return HEAD_BYTES + *ret_count * ELEMENT_BYTES <= page.size;
}

static int walk_leaf(struct walk *walk, struct tree *tree, struct kv_bytes page)
{
    uint64_t page_at = walk->bolt->at, end;
    const uint8_t *copy = walk->bolt->page;
    size_t count;
    int error = 0;

    if (!count_elements(page, KIND_LEAF, &count))
        return damaged(walk->bolt, "a page is neither a leaf nor a branch");
    end = HEAD_BYTES + count * ELEMENT_BYTES;
    for (size_t i = 0; error == 0 && i < count; i++) {
        size_t at = HEAD_BYTES + i * ELEMENT_BYTES;
        uint64_t key_at = at + number_at(page.data, at + 4, 4);
        uint64_t key_size = number_at(page.data, at + 8, 4),
                 value_size = number_at(page.data, at + 12, 4);

        walk->bolt->at = page_at;
        walk->bolt->page = copy;
        if (key_at < end || key_at + key_size + value_size > page.size)
            return damaged(walk->bolt, "an entry lies outside of its place in the page");
        end = key_at + key_size + value_size;
        error = walk_entry(walk, tree, (page.data[at] & 1) != 0,
                           (struct kv_bytes){page.data + key_at, (size_t)key_size},
                           (struct kv_bytes){page.data + key_at + key_size, (size_t)value_size});
    }
    return error;
}

static int claim_pages(struct walk *walk, uint64_t first, uint64_t count)
{
    if (first < 2 || first > walk->bolt->page_count || count > walk->bolt->page_count - first)
        return damaged(walk->bolt, "a page refers to one outside of the file");
    for (uint64_t number = first; number < first + count; number++) {
        if ((walk->seen[number / 8] >> number % 8 & 1) != 0)
            return damaged(walk->bolt, "a page is used twice");
        walk->seen[number / 8] |= (uint8_t)(1u << number % 8);
    }
    return 0;
}

/* Reads a page with its overflow pages. The caller frees *data, after an error too. */
static int read_page(struct walk *walk, uint64_t number, uint8_t **data, size_t *ret_size)
{
    struct bolt *bolt = walk->bolt;
    uint64_t more;
    size_t size;
    uint8_t *larger;
    int error = claim_pages(walk, number, 1);

    if (error != 0)
        return error;
    bolt->at = number * bolt->page_bytes;
    *ret_size = bolt->page_bytes;
    *data = malloc(bolt->page_bytes);
    error = *data != NULL ? bolt->file.read(bolt->file.context, bolt->at, *data, bolt->page_bytes)
                          : DECREE_NOMEM;
    if (error != 0)
        return error;
    if (number_at(*data, 0, 8) != number)
        return damaged(bolt, "a page has the number of another one");
    more = number_at(*data, 12, 4);
    error = claim_pages(walk, number + 1, more);
    if (error != 0 || more == 0)
        return error;
    larger = ckd_mul(&size, more + 1, bolt->page_bytes) ? NULL : realloc(*data, size);
    if (larger == NULL)
        return DECREE_NOMEM;
    *data = larger;
    *ret_size = size;
    return bolt->file.read(bolt->file.context, bolt->at + bolt->page_bytes,
                           larger + bolt->page_bytes, *ret_size - bolt->page_bytes);
}

/* Prefetches the children of a branch. The pages of an old file are scattered, and a disk fetches
 * many of them at once much faster than one after the other. */
static void announce_children(const struct bolt *bolt, const uint8_t *branch, size_t count)
{
    uint64_t before = 0;

    for (size_t i = 0; bolt->expect != NULL && i < count; i++) {
        uint64_t child = number_at(branch, HEAD_BYTES + i * ELEMENT_BYTES + 8, 8);

        if (child < bolt->page_count && child - before > NEAR_PAGES)
            bolt->expect(bolt->file.context, child * bolt->page_bytes);
        before = child;
    }
}

static int walk_page(struct walk *walk, struct tree *tree, uint64_t number, unsigned depth)
{
    uint8_t *data = NULL;
    size_t size = 0, count;
    int error = depth < DEPTH_MAX ? read_page(walk, number, &data, &size)
                                  : damaged(walk->bolt, "a tree is too deep");

    if (error == 0 && count_elements((struct kv_bytes){data, size}, KIND_BRANCH, &count)) {
        announce_children(walk->bolt, data, count);
        for (size_t i = 0; error == 0 && i < count; i++) {
            walk->bolt->at = number * walk->bolt->page_bytes;
            error = walk_page(walk, tree, number_at(data, HEAD_BYTES + i * ELEMENT_BYTES + 8, 8),
                              depth + 1);
        }
    } else if (error == 0) {
        walk->bolt->page = data;
        error = walk_leaf(walk, tree, (struct kv_bytes){data, size});
    }
    free(data);
    return error;
}

int bolt_walk(struct bolt *bolt, const struct bolt_visitor *visitor)
{
    struct walk *walk = calloc(1, sizeof(*walk));
    uint8_t *seen = calloc((size_t)(bolt->page_count / 8 + 1), 1);
    int error = DECREE_NOMEM;

    if (walk != NULL && seen != NULL) {
        walk->bolt = bolt;
        walk->visitor = visitor;
        walk->seen = seen;
        bolt->at = 0;
        error = walk_page(walk, &walk->buckets, bolt->root, 0);
    }
    free(seen);
    free(walk);
    return error;
}
