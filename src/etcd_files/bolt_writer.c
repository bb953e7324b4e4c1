/* SPDX-License-Identifier: MIT */
/* bolt_writer.c -- writes a bbolt file (bolt_writer.h). It builds each tree from its leaves up, and
 * keeps one unfinished page for each level. */
#include "bolt_writer.h"

#include <stdlib.h>

#include "bytes.h"

#define PAGE_BYTES BOLT_PAGE_BYTES
#define FIRST_PAGE 3u
#define FREE_LIST_PAGE 2u
/* A tree has at most this many levels of branch pages. That is enough, because a branch has room
 * for 12 children even with the longest keys. */
#define LEVELS_MAX 10u
#define CHILDREN_MAX (PAGE_BYTES / (BOLT_HEAD_BYTES + 1) + 1)
#define ENTRIES_MAX (BOLT_LEAF_BYTES / (BOLT_HEAD_BYTES + 1))
/* When an entry does not fit into a leaf's pages, the leaf grows if more than 1 / UNUSED_PARTS
 * of those pages is still unused. Otherwise a new leaf begins. */
#define UNUSED_PARTS 8u
#define BUCKET_HEAD_BYTES 16u
#define META_SUMMED_BYTES 56u

/* The output buffer holds the most that one call can produce: a finished leaf, a part of a large
 * leaf, and two branch pages for each level. Each of the two leaves may complete a branch on
 * every level. */
#define OUT_BYTES (2 * BOLT_LEAF_BYTES + (2 * LEVELS_MAX + 2) * PAGE_BYTES)

enum page_kind { PAGE_BRANCH = 1, PAGE_LEAF = 2, PAGE_META = 4, PAGE_FREE_LIST = 16 };

struct level { /* the pages of one tree level that have no parent yet */
    uint32_t count, key_bytes;
    uint16_t key_sizes[CHILDREN_MAX];
    uint64_t pages[CHILDREN_MAX];
    uint8_t keys[PAGE_BYTES + BOLT_WRITTEN_KEY_BYTES_MAX];
};

struct open_leaf {
    uint32_t count;
    size_t bytes;  /* the size of the leaf so far */
    size_t filled; /* the used bytes of `data` */
    uint16_t key_sizes[ENTRIES_MAX];
    uint32_t value_sizes[ENTRIES_MAX];
    uint8_t data[BOLT_LEAF_BYTES];
};

struct written_bucket {
    const char *name;
    uint64_t root;
};

struct bolt_writer {
    bool is_writing; /* this is the second pass */
    uint64_t next_page;
    struct written_bucket buckets[BOLT_WRITTEN_BUCKETS_MAX];
    uint32_t bucket_count, level_count;
    struct open_leaf leaf;
    /* The remaining bytes of a large value, which go straight to the output. */
    size_t large_left;
    struct level levels[LEVELS_MAX];
    size_t out_size, out_taken;
    uint8_t out[OUT_BYTES];
};

static size_t whole_pages(size_t bytes)
{
    return (bytes + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES;
}

/* ---- the output ---- */

static struct writer output(struct bolt_writer *writer, size_t size)
{
    struct writer to;

    assert(writer->is_writing && size <= OUT_BYTES - writer->out_size);
    writer_init(&to, writer->out + writer->out_size, size);
    writer->out_size += size;
    return to;
}

static void write_page_head(struct writer *to, uint64_t number, enum page_kind kind, uint32_t count,
                            size_t bytes)
{
    write_u64(to, number);
    write_u16(to, (uint16_t)kind);
    write_u16(to, (uint16_t)count);
    write_u32(to, (uint32_t)(whole_pages(bytes) / PAGE_BYTES - 1));
}

static void write_rest_zero(struct writer *to)
{
    assert(!to->failed);
    memset(to->at, 0, (size_t)(to->end - to->at));
}

bool bolt_writer_has_bytes(const struct bolt_writer *writer)
{
    return writer->out_size > 0;
}

size_t bolt_writer_take(struct bolt_writer *writer, uint8_t *data, size_t size)
{
    size_t left = writer->out_size - writer->out_taken;

    size = size < left ? size : left;
    memcpy(data, writer->out + writer->out_taken, size);
    writer->out_taken += size;
    if (size == left)
        writer->out_size = writer->out_taken = 0;
    return size;
}

/* ---- branches ---- */

/* Writes a branch page for the first `count` children of a level. Returns the total size of their
 * keys. */
static uint32_t write_branch(struct bolt_writer *writer, const struct level *level, uint32_t count)
{
    uint32_t key_bytes = 0;
    struct writer to = {.failed = true};

    assert(count >= 2);
    if (writer->is_writing)
        to = output(writer, PAGE_BYTES);
    write_page_head(&to, writer->next_page++, PAGE_BRANCH, count, PAGE_BYTES);
    for (uint32_t i = 0; i < count; i++) {
        write_u32(&to, (count - i) * BOLT_HEAD_BYTES + key_bytes);
        write_u32(&to, level->key_sizes[i]);
        write_u64(&to, level->pages[i]);
        key_bytes += level->key_sizes[i];
    }
    write_bytes(&to, level->keys, key_bytes);
    if (writer->is_writing)
        write_rest_zero(&to);
    return key_bytes;
}

static struct kv_bytes first_key_of(const struct level *level)
{
    return (struct kv_bytes){level->keys, level->key_sizes[0]};
}

/* Adds a child page to a level of the tree. When the level's children no longer fit into one
 * page, it writes a branch page with all but the last two. Those two wait for the next branch,
 * because no branch may have only one child. */
/* NOLINTNEXTLINE(misc-no-recursion): to LEVELS_MAX */
static void add_child(struct bolt_writer *writer, uint32_t height, struct kv_bytes key,
                      uint64_t page)
{
    struct level *level = &writer->levels[height];
    uint32_t done, key_bytes;

    assert(height < LEVELS_MAX);
    if (height == writer->level_count) {
        writer->level_count++;
        level->count = level->key_bytes = 0;
    }
    memcpy(level->keys + level->key_bytes, key.data, key.size);
    level->key_bytes += (uint32_t)key.size;
    level->key_sizes[level->count] = (uint16_t)key.size;
    level->pages[level->count++] = page;
    if (BOLT_HEAD_BYTES + level->count * BOLT_HEAD_BYTES + level->key_bytes <= PAGE_BYTES)
        return;
    done = level->count - 2;
    key_bytes = write_branch(writer, level, done);
    add_child(writer, height + 1, first_key_of(level), writer->next_page - 1);
    level->count = 2;
    level->key_bytes -= key_bytes;
    memmove(level->keys, level->keys + key_bytes, level->key_bytes);
    memmove(level->key_sizes, level->key_sizes + done, 2 * sizeof(level->key_sizes[0]));
    memmove(level->pages, level->pages + done, 2 * sizeof(level->pages[0]));
}

/* ---- leaves ---- */

/* Writes the page header of the open leaf, its elements, and the keys and values that are buffered
 * for it. */
static void write_leaf_begin(struct bolt_writer *writer, uint32_t flags)
{
    const struct open_leaf *leaf = &writer->leaf;
    struct writer to = output(writer, (size_t)BOLT_HEAD_BYTES * (1 + leaf->count) + leaf->filled);
    uint32_t before = 0;

    write_page_head(&to, writer->next_page, PAGE_LEAF, leaf->count, leaf->bytes);
    for (uint32_t i = 0; i < leaf->count; i++) {
        write_u32(&to, flags);
        write_u32(&to, (leaf->count - i) * BOLT_HEAD_BYTES + before);
        write_u32(&to, leaf->key_sizes[i]);
        write_u32(&to, leaf->value_sizes[i]);
        before += leaf->key_sizes[i] + leaf->value_sizes[i];
    }
    write_bytes(&to, leaf->data, leaf->filled);
    assert(!to.failed);
}

static void write_leaf_end(struct bolt_writer *writer)
{
    struct open_leaf *leaf = &writer->leaf;
    struct kv_bytes key = {leaf->data, leaf->count > 0 ? leaf->key_sizes[0] : 0};
    uint64_t page = writer->next_page;

    if (writer->is_writing) {
        struct writer to = output(writer, whole_pages(leaf->bytes) - leaf->bytes);

        write_rest_zero(&to);
    }
    writer->next_page += whole_pages(leaf->bytes) / PAGE_BYTES;
    add_child(writer, 0, key, page);
    leaf->count = 0;
    leaf->bytes = BOLT_HEAD_BYTES;
    leaf->filled = 0;
}

static void write_leaf(struct bolt_writer *writer, uint32_t flags)
{
    if (writer->is_writing)
        write_leaf_begin(writer, flags);
    write_leaf_end(writer);
}

/* Returns true if the entry should begin a new leaf. A leaf may span several pages, so that
 * little space is wasted. With one page for each leaf, values of 2.1 KiB would double the size
 * of the file, and etcd's quota counts that size. */
static bool leaf_is_full(const struct open_leaf *leaf, size_t entry_bytes)
{
    size_t room = whole_pages(leaf->bytes);

    return leaf->count > 0 && leaf->bytes + entry_bytes > room &&
           (room - leaf->bytes <= room / UNUSED_PARTS ||
            leaf->bytes + entry_bytes > BOLT_LEAF_BYTES);
}

void bolt_writer_add(struct bolt_writer *writer, struct kv_bytes key, size_t value_bytes)
{
    struct open_leaf *leaf = &writer->leaf;
    size_t entry_bytes = BOLT_HEAD_BYTES + key.size + value_bytes;

    assert(key.size > 0 && key.size <= BOLT_WRITTEN_KEY_BYTES_MAX && value_bytes <= INT32_MAX);
    assert(writer->large_left == 0);
    if (leaf_is_full(leaf, entry_bytes))
        write_leaf(writer, 0);
    memcpy(leaf->data + leaf->filled, key.data, key.size);
    leaf->filled += key.size;
    leaf->key_sizes[leaf->count] = (uint16_t)key.size;
    leaf->value_sizes[leaf->count++] = (uint32_t)value_bytes;
    leaf->bytes += entry_bytes;
    if (leaf->bytes <= BOLT_LEAF_BYTES)
        return;
    if (!writer->is_writing) {
        write_leaf_end(writer);
        return;
    }
    write_leaf_begin(writer, 0);
    writer->large_left = value_bytes;
}

void bolt_writer_value(struct bolt_writer *writer, struct kv_bytes part)
{
    struct open_leaf *leaf = &writer->leaf;
    struct writer to;

    if (writer->large_left == 0) {
        assert(part.size <= sizeof(leaf->data) - leaf->filled);
        memcpy(leaf->data + leaf->filled, part.data, part.size);
        leaf->filled += part.size;
        return;
    }
    assert(part.size <= writer->large_left);
    to = output(writer, part.size);
    write_bytes(&to, part.data, part.size);
    writer->large_left -= part.size;
    if (writer->large_left == 0)
        write_leaf_end(writer);
}

/* ---- buckets ---- */

/* Writes the unfinished pages of the tree from the bottom up, and returns the root page. A level
 * with a single page is always the highest, so that page is the root. */
static uint64_t end_tree(struct bolt_writer *writer, uint32_t flags)
{
    uint32_t height = 0;

    if (writer->leaf.count > 0 || writer->level_count == 0)
        write_leaf(writer, flags);
    for (; writer->levels[height].count > 1; height++) {
        const struct level *level = &writer->levels[height];

        (void)write_branch(writer, level, level->count);
        add_child(writer, height + 1, first_key_of(level), writer->next_page - 1);
    }
    assert(height + 1 == writer->level_count);
    writer->level_count = 0;
    return writer->levels[height].pages[0];
}

static void end_bucket(struct bolt_writer *writer)
{
    if (writer->bucket_count > 0)
        writer->buckets[writer->bucket_count - 1].root = end_tree(writer, 0);
}

void bolt_writer_bucket(struct bolt_writer *writer, const char *name)
{
    assert(writer->bucket_count < BOLT_WRITTEN_BUCKETS_MAX);
    end_bucket(writer);
    writer->buckets[writer->bucket_count++].name = name;
}

static int compare_buckets(const void *a, const void *b)
{
    return strcmp(((const struct written_bucket *)a)->name,
                  ((const struct written_bucket *)b)->name);
}

/* Writes the leaf that lists the buckets, and returns its page. */
static uint64_t write_bucket_list(struct bolt_writer *writer)
{
    qsort(writer->buckets, writer->bucket_count, sizeof(writer->buckets[0]), compare_buckets);
    for (uint32_t i = 0; i < writer->bucket_count; i++) {
        const char *name = writer->buckets[i].name;
        uint8_t value[BUCKET_HEAD_BYTES] = {0};
        struct writer to;

        writer_init(&to, value, sizeof(value));
        write_u64(&to, writer->buckets[i].root);
        bolt_writer_add(writer, kv_bytes_of_text(name), sizeof(value));
        bolt_writer_value(writer, (struct kv_bytes){value, sizeof(value)});
    }
    assert(writer->level_count == 0); /* All buckets fit into one leaf. */
    writer->bucket_count = 0;
    return end_tree(writer, 1);
}

/* ---- the file ---- */

static void write_meta(struct bolt_writer *writer, uint64_t number, uint64_t root)
{
    struct writer to = output(writer, PAGE_BYTES);
    const uint8_t *summed = to.at + BOLT_HEAD_BYTES;
    uint64_t sum = UINT64_C(0xCBF29CE484222325);

    write_page_head(&to, number, PAGE_META, 0, PAGE_BYTES);
    write_u32(&to, 0xED0CDAEDu);
    write_u32(&to, 2);
    write_u32(&to, PAGE_BYTES);
    write_u32(&to, 0);
    write_u64(&to, root);
    write_u64(&to, 0);
    write_u64(&to, FREE_LIST_PAGE);
    write_u64(&to, writer->next_page);
    write_u64(&to, 1 - number);
    for (size_t i = 0; i < META_SUMMED_BYTES; i++)
        sum = (sum ^ summed[i]) * UINT64_C(0x100000001B3);
    write_u64(&to, sum);
    write_rest_zero(&to);
}

uint64_t bolt_writer_end(struct bolt_writer *writer)
{
    uint64_t root, bytes;
    struct writer to;

    end_bucket(writer);
    root = write_bucket_list(writer);
    bytes = writer->next_page * PAGE_BYTES;
    if (writer->is_writing)
        return bytes;
    writer->is_writing = true;
    write_meta(writer, 0, root);
    write_meta(writer, 1, root);
    to = output(writer, PAGE_BYTES);
    write_page_head(&to, FREE_LIST_PAGE, PAGE_FREE_LIST, 0, PAGE_BYTES);
    write_rest_zero(&to);
    writer->next_page = FIRST_PAGE;
    return bytes;
}

struct bolt_writer *bolt_writer_new(void)
{
    struct bolt_writer *writer = calloc(1, sizeof(*writer));

    if (writer != NULL) {
        writer->next_page = FIRST_PAGE;
        writer->leaf.bytes = BOLT_HEAD_BYTES;
    }
    return writer;
}

void bolt_writer_free(struct bolt_writer *writer)
{
    free(writer);
}
