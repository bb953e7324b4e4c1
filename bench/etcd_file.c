/* SPDX-License-Identifier: MIT */
/* etcd_file.c -- writes the data directory of a stopped etcd, with a store of any size. That is much
 * faster than filling a real etcd.
 *
 *     etcd_file FOLDER BYTES VALUE_BYTES PEER_URL
 *
 * FOLDER/member/snap/db ends with its SHA-256, so it also serves as a snapshot. Each key has two
 * revisions, and the keys are created in an unsorted order. bolt.h and etcd_wal.h describe the formats.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "crc32c.h"
#include "prng.h"
#include "protobuf_wire.h"
#include "sha256.h"

#define PAGE_BYTES 4096u
#define REVISION_BYTES 17u
#define CHILDREN_MAX 110u
#define ENTRIES_MAX 128u
#define VALUE_BYTES_MAX (1u << 20)
#define TEXT(text) ((struct kv_bytes){(const uint8_t *)(text), sizeof(text) - 1})

struct entry {
    struct kv_bytes key, value;
};

struct child {
    uint8_t key[REVISION_BYTES];
    uint64_t page;
};

static FILE *file;
static uint64_t next_page = 2;
static uint8_t pages[4 * VALUE_BYTES_MAX];

static void need(bool is_fine, const char *what)
{
    if (is_fine)
        return;
    perror(what);
    exit(1);
}

/* Writes the page that was built in `pages`, and returns its number. `body` points to the end of
 * its contents. Large contents continue in overflow pages. */
static uint64_t end_page(const struct writer *body, uint16_t kind, size_t count)
{
    size_t used = (size_t)(body->at - pages), size = (used + PAGE_BYTES - 1) / PAGE_BYTES;
    struct writer head;

    memset(pages + used, 0, size * PAGE_BYTES - used);
    writer_init(&head, pages, 16);
    write_u64(&head, next_page);
    write_u16(&head, kind);
    write_u16(&head, (uint16_t)count);
    write_u32(&head, (uint32_t)size - 1);
    need(fwrite(pages, PAGE_BYTES, size, file) == size, "write");
    next_page += size;
    return next_page - size;
}

static uint64_t write_leaf(const struct entry *entries, size_t count, bool has_buckets)
{
    size_t place = 16 * count;
    struct writer writer;

    writer_init(&writer, pages + 16, sizeof(pages) - 16);
    for (size_t i = 0; i < count; i++) {
        write_u32(&writer, has_buckets);
        write_u32(&writer, (uint32_t)(place - 16 * i));
        write_u32(&writer, (uint32_t)entries[i].key.size);
        write_u32(&writer, (uint32_t)entries[i].value.size);
        place += entries[i].key.size + entries[i].value.size;
    }
    for (size_t i = 0; i < count; i++) {
        write_bytes(&writer, entries[i].key.data, entries[i].key.size);
        write_bytes(&writer, entries[i].value.data, entries[i].value.size);
    }
    return end_page(&writer, 2, count);
}

static uint64_t write_branch(const struct child *children, size_t count)
{
    struct writer writer;

    writer_init(&writer, pages + 16, sizeof(pages) - 16);
    for (size_t i = 0; i < count; i++) {
        write_u32(&writer, (uint32_t)(16 * (count - i) + REVISION_BYTES * i));
        write_u32(&writer, REVISION_BYTES);
        write_u64(&writer, children[i].page);
    }
    for (size_t i = 0; i < count; i++)
        write_bytes(&writer, children[i].key, REVISION_BYTES);
    return end_page(&writer, 1, count);
}

/* Makes the database entry of one put. `number` counts the puts from 0. The first `keys` puts
 * create the keys, and the next `keys` puts update them. */
static struct entry make_change(struct writer *writer, uint64_t number, uint64_t keys,
                                struct kv_bytes value)
{
    uint8_t *revision = write_space(writer, REVISION_BYTES), *message = writer->at;
    uint64_t key_number = number % keys;
    char key[64];
    int size = snprintf(key, sizeof(key), "/registry/pods/default/%016" PRIx64,
                        key_number * UINT64_C(0x9E3779B97F4A7C15));

    memset(revision, 0, REVISION_BYTES);
    revision[8] = '_';
    for (size_t i = 0; i < 8; i++)
        revision[i] = (uint8_t)((number + 2) >> (56 - 8 * i));
    wire_write_bytes(writer, 1, (struct kv_bytes){(const uint8_t *)key, (size_t)size});
    wire_write_int(writer, 2, key_number + 2);
    wire_write_int(writer, 3, number + 2);
    wire_write_int(writer, 4, number / keys + 1);
    wire_write_bytes(writer, 5, value);
    return (struct entry){{revision, REVISION_BYTES}, {message, (size_t)(writer->at - message)}};
}

/* Returns the root page. */
static uint64_t write_changes(uint64_t bytes, size_t value_bytes)
{
    static uint8_t noise[2 * VALUE_BYTES_MAX], scratch[3 * VALUE_BYTES_MAX];
    size_t each = value_bytes + 92, per_leaf = each > PAGE_BYTES / 2 - 8 ? 2 : 4080 / each;
    size_t count = (size_t)(bytes / ((16 + per_leaf * each + PAGE_BYTES - 1) & ~(PAGE_BYTES - 1)));
    struct child *children = calloc(++count, sizeof(*children));
    struct entry entries[ENTRIES_MAX];
    struct prng prng;
    uint64_t root;

    need(children != NULL, "memory");
    prng_init(&prng, 1);
    for (size_t i = 0; i < sizeof(noise); i++)
        noise[i] = (uint8_t)prng_next(&prng);
    for (size_t leaf = 0; leaf < count; leaf++) {
        struct writer writer;

        writer_init(&writer, scratch, sizeof(scratch));
        for (size_t i = 0; i < per_leaf; i++)
            entries[i] = make_change(
                &writer, leaf * per_leaf + i, (count * per_leaf + 1) / 2,
                (struct kv_bytes){noise + prng_next(&prng) % VALUE_BYTES_MAX, value_bytes});
        memcpy(children[leaf].key, scratch, REVISION_BYTES);
        children[leaf].page = write_leaf(entries, per_leaf, false);
    }
    for (size_t parents; count > 1; count = parents) {
        parents = (count + CHILDREN_MAX - 1) / CHILDREN_MAX;
        for (size_t i = 0; i < parents; i++) {
            size_t first = i * count / parents;
            uint64_t page = write_branch(children + first, (i + 1) * count / parents - first);

            children[i] = children[first];
            children[i].page = page;
        }
    }
    root = children[0].page;
    free(children);
    return root;
}

static void write_metas(uint64_t root)
{
    need(fseek(file, 0, SEEK_SET) == 0, "seek");
    for (uint64_t number = 0; number < 2; number++) {
        const uint64_t fields[] = {number,     4,         UINT64_C(0x2ED0CDAED),
                                   PAGE_BYTES, root,      0,
                                   UINT64_MAX, next_page, 1 - number};
        uint64_t sum = UINT64_C(0xCBF29CE484222325);
        struct writer writer;

        memset(pages, 0, PAGE_BYTES);
        writer_init(&writer, pages, PAGE_BYTES);
        for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++)
            write_u64(&writer, fields[i]);
        for (size_t i = 16; i < 72; i++)
            sum = (sum ^ pages[i]) * UINT64_C(0x100000001B3);
        write_u64(&writer, sum);
        need(fwrite(pages, PAGE_BYTES, 1, file) == 1, "write");
    }
}

static void append_sum(void)
{
    struct sha256 *sha256 = sha256_new();

    need(sha256 != NULL && fseek(file, 0, SEEK_SET) == 0, "seek");
    for (size_t size; (size = fread(pages, 1, VALUE_BYTES_MAX, file)) > 0;)
        sha256_add(sha256, pages, size);
    sha256_end(sha256, pages);
    sha256_free(sha256);
    need(fwrite(pages, SHA256_BYTES, 1, file) == 1, "write");
}

static void write_database(uint64_t bytes, size_t value_bytes, const char *url)
{
    char json[512];
    int size = snprintf(json, sizeof(json), "{\"id\":1,\"peerURLs\":[\"%.300s\"],\"name\":\"n1\"}",
                        url);
    const struct entry member = {TEXT("1"), {(const uint8_t *)json, (size_t)size}};
    const struct entry meta = {TEXT("storageVersion"), TEXT("3.6.0")};
    uint8_t roots[3][16] = {{0}};
    const struct entry buckets[] = {{TEXT("key"), {roots[0], 16}},
                                    {TEXT("members"), {roots[1], 16}},
                                    {TEXT("meta"), {roots[2], 16}}};
    uint64_t numbers[3];

    file = fopen("member/snap/db", "w+");
    need(file != NULL && fseek(file, 2L * PAGE_BYTES, SEEK_SET) == 0, "member/snap/db");
    numbers[0] = write_changes(bytes, value_bytes);
    numbers[1] = write_leaf(&member, 1, false);
    numbers[2] = write_leaf(&meta, 1, false);
    for (size_t i = 0; i < 3; i++) {
        struct writer writer;

        writer_init(&writer, roots[i], 16);
        write_u64(&writer, numbers[i]);
    }
    write_metas(write_leaf(buckets, 3, true));
    append_sum();
    need(fclose(file) == 0, "close");
}

/* A log without entries: it only says that the folder is of member 1 in cluster 1. */
static void write_log(void)
{
    static struct crc32c crc;
    const struct kv_bytes identity = TEXT("\10\1\20\1");
    uint8_t frame[32] = {0};
    struct writer writer;

    crc32c_init(&crc);
    crc32c_add(&crc, identity.data, identity.size);
    writer_init(&writer, frame + 8, sizeof(frame) - 8);
    wire_write_int(&writer, 1, 1);
    wire_write_int(&writer, 2, crc.sum);
    wire_write_bytes(&writer, 3, identity);
    frame[0] = (uint8_t)(writer.at - frame - 8);
    frame[7] = (uint8_t)(0x80 | (16 - frame[0]));
    file = fopen("member/wal/0000000000000000-0000000000000000.wal", "w");
    need(file != NULL && fwrite(frame, sizeof(frame), 1, file) == 1 && fclose(file) == 0, "log");
}

int main(int argc, char **argv)
{
    size_t value_bytes = argc == 5 ? strtoul(argv[3], NULL, 10) : 0;

    if (value_bytes == 0 || value_bytes > VALUE_BYTES_MAX) {
        fprintf(stderr, "usage: etcd_file FOLDER BYTES VALUE_BYTES PEER_URL\n");
        return 2;
    }
    need(chdir(argv[1]) == 0 && mkdir("member", 0700) == 0 && mkdir("member/snap", 0700) == 0 &&
             mkdir("member/wal", 0700) == 0,
         argv[1]);
    write_database(strtoull(argv[2], NULL, 10), value_bytes, argv[4]);
    write_log();
    return 0;
}
