/* SPDX-License-Identifier: MIT */
/* sample_store.c -- see sample_store.h. */
#include "sample_store.h"

#include <stdio.h>

#include "fuzz.h"
#include "image.h"
#include "kv_digest.h"

#define PORTION_BYTES 4096u
#define MANY_KEYS 70u
#define BLOCK_BYTES_MAX (16u << 20)

/* clang-format off */
#define TEXT(text) {(const uint8_t *)(text), sizeof(text) - 1}
#define PUT(...) {COMMAND_PUT, .u.put = {__VA_ARGS__}}
#define DELETE(...) {COMMAND_DELETE_RANGE, .u.delete_range = {__VA_ARGS__}}
#define AUTH(...) {COMMAND_AUTH, .u.auth = {__VA_ARGS__}}

static const struct command_compare compares[] = {
    {.target = COMPARE_VALUE, .result = COMPARE_EQUAL, .key = TEXT("a"), .value = TEXT("3")},
    {.target = COMPARE_MOD, .result = COMPARE_GREATER, .key = TEXT("a"), .range_end = TEXT("z")}};
static const struct command inner[] = {PUT(.key = TEXT("d"), .value = TEXT("4"))};
static const struct command outer[] = {
    {COMMAND_RANGE, .u.range = {.key = TEXT("a"), .range_end = TEXT("\0"), .limit = 2}},
    {COMMAND_TXN, .u.txn = {compares, inner, inner, 1, 1, 1}},
    DELETE(.key = TEXT("c"), .prev_kv = true)};
static const struct command keys[] = {
    PUT(.key = TEXT("a"), .value = TEXT("1")),
    PUT(.key = TEXT("b"), .value = TEXT("2")),
    PUT(.key = TEXT("a"), .value = TEXT("3"), .prev_kv = true),
    PUT(.key = TEXT("c")),
    {COMMAND_TXN, .u.txn = {compares, outer, inner, 2, 3, 1}},
    {COMMAND_COMPACT, .u.compact = 3},
    DELETE(.key = TEXT("b"), .range_end = TEXT("c")),
    PUT(.key = TEXT("a"), .ignore_value = true, .ignore_lease = true)};

static const int64_t lease_ids[] = {7, 8};
static const struct command_lease_grant lease_left[] = {{7, 30}};
static const struct command leases[] = {
    {COMMAND_LEASE_GRANT, .u.lease_grant = {7, 60}},
    {COMMAND_LEASE_GRANT, .u.lease_grant = {8, 5}},
    {COMMAND_LEASE_GRANT, .u.lease_grant = {9, 5}},
    PUT(.key = TEXT("held"), .value = TEXT("x"), .lease = 7),
    PUT(.key = TEXT("gone"), .value = TEXT("y"), .lease = 8),
    {COMMAND_LEASE_RENEW, .u.lease_renew = 0},
    {COMMAND_LEASE_RENEWALS, .u.lease_ids = {.ids = lease_ids, .id_count = 2}},
    {COMMAND_LEASE_QUESTION, .u.lease_ids = {.ids = lease_ids, .id_count = 1}},
    {COMMAND_LEASE_CHECKPOINT, .u.checkpoint = {.stamp = 6, .leases = lease_left, .lease_count = 1}},
    {COMMAND_LEASE_EXPIRE, .u.lease_expire = {9, 6}},
    {COMMAND_LEASE_REVOKE, .u.lease_revoke = 8}};

static const struct kv_bytes urls[] = {TEXT("http://a:1"), TEXT("http://b:2")};
static const struct command cluster[] = {
    {COMMAND_MEMBER, .u.member = {.id = 1, .name = TEXT("n1"), .urls = urls, .url_count = 2}},
    {COMMAND_ALARM, .u.alarm = {2, ALARM_CORRUPT, true}},
    {COMMAND_MEMBER, .u.member = {.id = 2}},
    {COMMAND_ALARM, .u.alarm = {1, ALARM_NOSPACE, true}}};

static const struct command users[] = {
    AUTH(AUTH_USER_ADD, .user = TEXT("root"), .secret = TEXT("hash")),
    AUTH(AUTH_USER_GRANT_ROLE, .user = TEXT("root"), .role = TEXT("root")),
    AUTH(AUTH_ROLE_ADD, .role = TEXT("r")),
    AUTH(AUTH_ROLE_GRANT, .role = TEXT("r"), .permission = {AUTH_READ_WRITE, TEXT("a"), TEXT("m")}),
    AUTH(AUTH_USER_ADD, .user = TEXT("u"), .no_password = true),
    AUTH(AUTH_USER_GRANT_ROLE, .user = TEXT("u"), .role = TEXT("r")),
    AUTH(AUTH_ENABLE, .no_password = false),
    {COMMAND_LEASE_RENEW, .caller = {.kind = CALLER_SERVER}},
    {COMMAND_PUT, {CALLER_USER, TEXT("u"), 7}, .u.put = {.key = TEXT("b")}}};
/* clang-format on */

void store_encode(const struct command *command, struct byte_buffer *out)
{
    size_t size = command_size(command);

    command_encode(command, byte_buffer_reserve(out, size), size);
    byte_buffer_grew(out, size);
}

void sample_commands(unsigned sets, void (*take)(void *context, const uint8_t *data, size_t size),
                     void *context)
{
    static const struct {
        enum sample_set set;
        const struct command *commands;
        size_t count;
    } lists[] = {{SAMPLE_KEYS, keys, FUZZ_COUNT(keys)},
                 {SAMPLE_LEASES, leases, FUZZ_COUNT(leases)},
                 {SAMPLE_USERS, users, FUZZ_COUNT(users)},
                 {SAMPLE_CLUSTER, cluster, FUZZ_COUNT(cluster)}};
    struct byte_buffer bytes = {0};

    for (uint8_t i = 0; (sets & SAMPLE_MANY_KEYS) != 0 && i < MANY_KEYS; i++) {
        const uint8_t key[] = {'k', i};

        bytes.size = 0;
        store_encode(&(struct command){COMMAND_PUT, .u.put.key = {key, sizeof(key)}}, &bytes);
        take(context, bytes.data, bytes.size);
    }
    for (size_t i = 0; i < FUZZ_COUNT(lists); i++) {
        for (size_t k = 0; (sets & lists[i].set) != 0 && k < lists[i].count; k++) {
            struct command command = lists[i].commands[k];

            if (lists[i].set == SAMPLE_CLUSTER && (sets & SAMPLE_USERS) != 0)
                command.caller.kind = CALLER_SERVER;
            bytes.size = 0;
            store_encode(&command, &bytes);
            take(context, bytes.data, bytes.size);
        }
    }
    byte_buffer_release(&bytes);
}

static void apply_anyhow(void *kv, const uint8_t *data, size_t size)
{
    struct kv_result result;

    kv_apply(kv, data, size, &result);
    assert(result.error != KV_MALFORMED);
}

static void apply_surely(void *kv, const uint8_t *data, size_t size)
{
    struct kv_result result;

    kv_apply(kv, data, size, &result);
    assert(result.error == KV_OK);
}

struct kv *sample_store(unsigned sets)
{
    struct kv *kv = kv_new(NULL);

    assert(kv != NULL);
    sample_commands(sets, apply_surely, kv);
    return kv;
}

/* ---- bytes ---- */

void store_write_snapshot(const struct kv *kv, struct byte_buffer *out)
{
    struct snapshot_writer *writer = snapshot_writer_new(kv);

    while (snapshot_writer_measure(writer))
        continue;
    while (snapshot_writer_left(writer) > 0) {
        size_t size;
        bool is_written = snapshot_writer_read(writer, byte_buffer_reserve(out, PORTION_BYTES),
                                               PORTION_BYTES, &size);

        assert(is_written);
        byte_buffer_grew(out, size);
    }
    snapshot_writer_free(writer);
}

void store_write_image(const struct kv *kv, struct byte_buffer *out)
{
    struct image_writer *writer = image_writer_new(kv);

    while (!image_writer_is_done(writer)) {
        size_t size;
        bool is_written = image_writer_read(writer, byte_buffer_reserve(out, PORTION_BYTES),
                                            PORTION_BYTES, &size);

        assert(is_written);
        byte_buffer_grew(out, size);
    }
    image_writer_free(writer);
}

/* An allocator that asserts that no block is large. Inputs are small, so a large block can only
 * come from a size that an input falsely claims. */
static void *resize_little(void *context, void *memory, size_t size)
{
    assert(context == NULL && size <= BLOCK_BYTES_MAX);
    if (size > 0)
        return realloc(memory, size);
    free(memory);
    return NULL;
}

static const struct kv_options little_memory = {.resize = resize_little};

static int add_to_snapshot(void *loader, const uint8_t *data, size_t size)
{
    return (int)snapshot_loader_add(loader, data, size);
}

struct kv *store_load_snapshot(const uint8_t *data, size_t size, size_t portion)
{
    struct snapshot_loader *loader = snapshot_loader_new(&little_memory);
    struct kv *kv = NULL;
    uint64_t offset;

    if (fuzz_in_portions(data, size, portion, add_to_snapshot, loader) != 0 ||
        snapshot_loader_finish(loader, &kv) != SNAPSHOT_OK)
        assert(snapshot_loader_reason(loader, &offset)[0] != '\0' && offset <= size);
    snapshot_loader_free(loader);
    return kv;
}

static int add_to_image(void *loader, const uint8_t *data, size_t size)
{
    return (int)image_loader_add(loader, data, size);
}

struct kv *store_load_image(const uint8_t *data, size_t size, size_t portion)
{
    struct image_loader *loader = image_loader_new(&little_memory);
    struct kv *kv = NULL;
    uint64_t offset;

    if (fuzz_in_portions(data, size, portion, add_to_image, loader) != 0 ||
        image_loader_finish(loader, &kv) != SNAPSHOT_OK)
        assert(image_loader_reason(loader, &offset)[0] != '\0' && offset <= size);
    image_loader_free(loader);
    return kv;
}

/* ---- checks ---- */

bool store_is_sound(struct kv *kv)
{
    struct scrub_slice slice;

    do
        slice = kv_scrub(kv, UINT32_MAX);
    while (slice.rot == NULL && slice.left > 0);
    return slice.rot == NULL;
}

static void assert_snapshot_is(const struct kv *kv, const struct byte_buffer *expected)
{
    struct byte_buffer bytes = {0};

    assert(kv != NULL);
    store_write_snapshot(kv, &bytes);
    assert(fuzz_equal(bytes.data, bytes.size, expected->data, expected->size));
    byte_buffer_release(&bytes);
}

void store_assert_equal(const struct kv *a, const struct kv *b)
{
    struct byte_buffer bytes = {0};

    store_write_snapshot(a, &bytes);
    assert_snapshot_is(b, &bytes);
    byte_buffer_release(&bytes);
}

void store_assert_round_trips(struct kv *kv)
{
    struct byte_buffer snapshot = {0}, image = {0};
    struct kv *copy;

    store_write_snapshot(kv, &snapshot);
    copy = store_load_snapshot(snapshot.data, snapshot.size, 0);
    assert_snapshot_is(copy, &snapshot);
    kv_free(copy);
    store_write_image(kv, &image);
    copy = store_load_image(image.data, image.size, 0);
    assert_snapshot_is(copy, &snapshot);
    kv_free(copy);
    while (kv_tidy(kv))
        continue;
    assert(store_is_sound(kv));
    byte_buffer_release(&snapshot);
    byte_buffer_release(&image);
}

static void visit_pair(void *context, const struct kv_pair *pair)
{
    assert(pair->key.size > 0 && pair->version > 0);
    assert(pair->create_revision <= pair->mod_revision);
    assert(pair->mod_revision <= kv_revision(context));
}

void store_use(struct kv *kv)
{
    struct kv_range_request all = {.key = TEXT("\0"), .range_end = TEXT("\0")};
    struct kv_range_result result;
    uint64_t hash;

    assert(kv_range(kv, &all, visit_pair, kv, &result) == KV_OK);
    all.revision = kv_compacted(kv);
    assert(kv_range(kv, &all, visit_pair, kv, &result) == KV_OK);
    assert(kv_hash(kv, 0, &hash) == KV_OK);
    sample_commands(SAMPLE_KEYS | SAMPLE_LEASES | SAMPLE_CLUSTER, apply_anyhow, kv);
    while (kv_tidy(kv))
        continue;
}
