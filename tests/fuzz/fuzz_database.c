/* SPDX-License-Identifier: MIT */
/* fuzz_database.c -- fuzzes the database of etcd, as `snapshot status` reads it and `restore` loads it.
 *
 * Input: the pages of 1024 bytes behind the two meta pages; the first one lists the buckets. A store that is loaded must work like
 * any other, and its snapshots of both formats must load.
 */
#include <stdlib.h>

#include "etcd_database.h"
#include "etcd_writer.h"
#include "fuzz.h"
#include "sample_store.h"

#define PAGE_BYTES 1024u
#define BYTES(text) {(const uint8_t *)(text), sizeof(text) - 1}
#define REVISION(main) "\0\0\0\0\0\0\0" main "_\0\0\0\0\0\0\0\0"

static int read_file(void *context, uint64_t at, uint8_t *data, size_t size)
{
    const struct kv_bytes *file = context;

    assert(at <= file->size && size <= file->size - at);
    memcpy(data, file->data + at, size);
    return 0;
}

static void write_meta(uint8_t *page, uint64_t page_count)
{
    uint64_t sum = UINT64_C(0xCBF29CE484222325);
    struct writer writer;

    writer_init(&writer, page + 16, 64);
    write_u32(&writer, 0xED0CDAEDu);
    write_u32(&writer, 2);
    write_u64(&writer, PAGE_BYTES);
    write_u64(&writer, 2);
    (void)write_space(&writer, 16);
    write_u64(&writer, page_count);
    write_u64(&writer, 1);
    for (size_t i = 16; i < 72; i++)
        sum = (sum ^ page[i]) * UINT64_C(0x100000001B3);
    write_u64(&writer, sum);
}

static int skip_stream(void *context, enum extras_stream stream, struct kv_bytes bytes)
{
    (void)context, (void)stream, (void)bytes;
    return 0;
}

static void assert_written_database_loads(const struct kv *kv)
{
    struct etcd_writer *writer = etcd_writer_new(kv, NULL);
    struct kv *copy = kv_new(NULL);
    struct etcd_database database;
    struct kv_bytes bytes;
    uint8_t *pages;
    int error = 0;

    while (etcd_writer_measure(writer) != 0) {}
    bytes.size = (size_t)etcd_writer_left(writer);
    bytes.data = pages = malloc(bytes.size);
    for (size_t at = 0, size = 0; at < bytes.size && error == 0; at += size)
        error = etcd_writer_read(writer, pages + at, bytes.size - at, &size);
    if (error == 0)
        error = etcd_database_load((struct bolt_file){&bytes, bytes.size, read_file}, &database,
                                   copy);
    assert(error == 0 && kv_revision(copy) <= kv_revision(kv) &&
           kv_compacted(copy) == kv_compacted(kv));
    etcd_writer_free(writer);
    kv_free(copy);
    free(pages);
}

bool fuzz_take(const uint8_t *data, size_t size)
{
    size_t page_count = 3 + size / PAGE_BYTES;
    uint8_t *pages = calloc(page_count, PAGE_BYTES);
    struct kv_bytes bytes = {pages, page_count * PAGE_BYTES};
    struct bolt_file file = {&bytes, bytes.size, read_file};
    struct etcd_database checked, loaded;
    struct kv *kv = kv_new(NULL);
    bool is_whole, is_loaded;

    assert(pages != NULL && kv != NULL);
    write_meta(pages, page_count);
    if (size > 0)
        memcpy(pages + 2 * PAGE_BYTES, data, size);
    is_whole = etcd_database_check(file, &checked) == 0;
    is_loaded = etcd_database_load(file, &loaded, kv) == 0;
    if (is_loaded) {
        assert(is_whole && checked.revision == kv_revision(kv));
        (void)extras_read(&(struct extras_reader){.kv = kv, .take = skip_stream}, file);
        assert_written_database_loads(kv);
        store_assert_round_trips(kv);
        store_use(kv);
    }
    kv_free(kv);
    free(pages);
    return is_loaded;
}

/* ---- seeds ---- */

struct entry {
    struct kv_bytes key, value;
};

static void write_head(struct writer *writer, uint64_t number, uint16_t kind, size_t count)
{
    write_u64(writer, number);
    write_u16(writer, kind);
    write_u16(writer, (uint16_t)count);
    write_u32(writer, 0);
}

static void write_leaf(struct writer *writer, uint64_t number, const struct entry *entries,
                       size_t count)
{
    size_t place = 16 * count;

    write_head(writer, number, 2, count);
    for (size_t i = 0; i < count; i++) {
        write_u32(writer, number == 2);
        write_u32(writer, (uint32_t)(place - 16 * i));
        write_u32(writer, (uint32_t)entries[i].key.size);
        write_u32(writer, (uint32_t)entries[i].value.size);
        place += entries[i].key.size + entries[i].value.size;
    }
    for (size_t i = 0; i < count; i++) {
        write_bytes(writer, entries[i].key.data, entries[i].key.size);
        write_bytes(writer, entries[i].value.data, entries[i].value.size);
    }
    assert(!writer->failed);
}

static const struct entry changes[] = {
    {BYTES(REVISION("\2")), BYTES("\12\1a\20\2\30\2\40\1\52\1x")},
    {BYTES(REVISION("\3")), BYTES("\12\1b\20\3\30\3\40\1\60\7")},
    {BYTES(REVISION("\4")), BYTES("\12\1a\20\2\30\4\40\2\52\1y")},
    {BYTES(REVISION("\5") "t"), BYTES("\12\1a")},
    {BYTES(REVISION("\6")), BYTES("\12\1a\20\6\30\6\40\1\60\11")}};

static const struct {
    struct kv_bytes name;
    size_t count; /* 0 marks the bucket with the changes, which has a branch page */
    struct entry entries[2];
} buckets[] = {
    {BYTES("alarm"), 1, {{BYTES("\10\5\20\1"), BYTES("")}}},
    {BYTES("auth"),
     2,
     {{BYTES("authEnabled"), BYTES("\1")}, {BYTES("authRevision"), BYTES("\0\0\0\0\0\0\0\5")}}},
    {BYTES("authRoles"), 1, {{BYTES("r"), BYTES("\12\1r\22\10\10\2\22\1a\32\1c")}}},
    {BYTES("authUsers"), 1, {{BYTES("root"), BYTES("\12\4root\22\2pw\32\1r\32\4root\42\2\10\0")}}},
    {BYTES("key"), 0, {{BYTES(""), BYTES("")}}},
    {BYTES("lease"), 1, {{BYTES("\0\0\0\0\0\0\0\7"), BYTES("\10\7\20\74")}}},
    {BYTES("meta"),
     2,
     {{BYTES("scheduledCompactRev"), BYTES(REVISION("\4"))},
      {BYTES("storageVersion"), BYTES("3.6.0")}}}};

static void make_seed(size_t first_bucket)
{
    uint8_t pages[4][PAGE_BYTES] = {{0}}, values[FUZZ_COUNT(buckets)][256];
    struct entry top[FUZZ_COUNT(buckets)];
    struct byte_buffer input = {0};
    struct writer writer;

    for (size_t i = 0; i < FUZZ_COUNT(buckets); i++) {
        writer_init(&writer, values[i], sizeof(values[i]));
        write_u64(&writer, buckets[i].count == 0 ? 3 : 0);
        write_u64(&writer, 0);
        if (buckets[i].count > 0)
            write_leaf(&writer, 0, buckets[i].entries, buckets[i].count);
        top[i] = (struct entry){buckets[i].name, {values[i], (size_t)(writer.at - values[i])}};
    }
    writer_init(&writer, pages[0], PAGE_BYTES);
    write_leaf(&writer, 2, top + first_bucket, FUZZ_COUNT(buckets) - first_bucket);
    writer_init(&writer, pages[1], PAGE_BYTES);
    write_head(&writer, 3, 1, 2);
    for (uint64_t child = 4; child <= 5; child++) {
        write_u64(&writer, 0);
        write_u64(&writer, child);
    }
    writer_init(&writer, pages[2], PAGE_BYTES);
    write_leaf(&writer, 4, changes, 2);
    writer_init(&writer, pages[3], PAGE_BYTES);
    write_leaf(&writer, 5, changes + 2, 3);
    byte_buffer_append(&input, pages, sizeof(pages));
    fuzz_seed(&input);
    byte_buffer_release(&input);
}

void fuzz_make_seeds(void)
{
    make_seed(0);
    make_seed(4);
}
