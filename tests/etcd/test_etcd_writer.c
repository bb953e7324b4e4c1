/* SPDX-License-Identifier: MIT */
/* test_etcd_writer.c -- written databases keep bbolt's rules, and load as the store that they were written from. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "bolt_checker.h"
#include "bolt_writer.h"
#include "byte_buffer.h"
#include "crc32c.h"
#include "etcd_database.h"
#include "etcd_hash.h"
#include "etcd_writer.h"
#include "kv_auth.h"
#include "kv_build.h"
#include "kv_repair.h"
#include "kv_walk.h"
#include "prng.h"
#include "slab_bed.h"
#include "snapshot.h"

#define VALUE_BYTES_MAX 700000u

static uint8_t noise[VALUE_BYTES_MAX + 256];

static struct kv_bytes text(const char *string)
{
    return (struct kv_bytes){(const uint8_t *)string, strlen(string)};
}

static int read_buffer(void *context, uint64_t at, uint8_t *data, size_t size)
{
    memcpy(data, ((struct byte_buffer *)context)->data + at, size);
    return 0;
}

static struct bolt_file file_of(struct byte_buffer *buffer)
{
    return (struct bolt_file){.context = buffer, .size = buffer->size, .read = read_buffer};
}

/* ---- trees ---- */

static void drain(struct bolt_writer *writer, struct byte_buffer *file)
{
    while (bolt_writer_has_bytes(writer))
        byte_buffer_grew(file, bolt_writer_take(writer, byte_buffer_reserve(file, 9999), 9999));
}

static struct bolt_findings check_tree(uint32_t count, size_t key_bytes, size_t value_bytes,
                                       size_t *ret_size)
{
    struct bolt_writer *writer = bolt_writer_new();
    struct byte_buffer file = {0};
    struct bolt_findings findings;

    for (int pass = 0; pass < 2; pass++) {
        bolt_writer_bucket(writer, "bucket");
        for (uint32_t i = 0; i < count; i++) {
            uint8_t key[BOLT_WRITTEN_KEY_BYTES_MAX] = {(uint8_t)(i >> 8), (uint8_t)i};

            drain(writer, &file);
            bolt_writer_add(writer, (struct kv_bytes){key, key_bytes}, value_bytes);
            for (size_t left = value_bytes, part; pass == 1 && left > 0; left -= part) {
                part = left < BOLT_LEAF_BYTES ? left : BOLT_LEAF_BYTES;
                drain(writer, &file);
                bolt_writer_value(writer, (struct kv_bytes){noise, part});
            }
        }
        *ret_size = (size_t)bolt_writer_end(writer);
    }
    drain(writer, &file);
    assert_int_equal(file.size, *ret_size);
    findings = bolt_check(file.data, file.size);
    assert_int_equal(findings.entries, count);
    bolt_writer_free(writer);
    byte_buffer_release(&file);
    return findings;
}

/* Each entry fills a leaf, and 13 children fill a branch. The test varies the number of entries,
 * so that the last branch of a level is left with each possible number of children. */
static void test_no_branch_has_a_single_child(void **)
{
    size_t size;

    for (uint32_t count = 0; count < 240; count += count < 45 || count > 180 ? 1 : 9)
        (void)check_tree(count, 256, 3800, &size);
    assert_int_equal(check_tree(3000, 256, 3800, &size).depth, 5);
    assert_int_equal(check_tree(65536, 2, 0, &size).depth, 3);
}

static void test_entries_that_end_near_the_end_of_a_page(void **)
{
    static const size_t ends[] = {2056, 4096, 8192, BOLT_LEAF_BYTES, 69632, 131072, 135168};
    size_t size;

    for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++)
        for (size_t bytes = ends[i] - 52; bytes <= ends[i] - 46; bytes++)
            (void)check_tree(3, 17, bytes, &size);
}

static void test_little_of_a_file_is_unused(void **)
{
    size_t size;

    for (size_t bytes = 700; bytes < 80000; bytes += bytes / 8) {
        (void)check_tree(100, 17, bytes, &size);
        assert_in_range(size, 100 * bytes, 100 * (bytes + 33) * 8 / 7 + 6 * BOLT_PAGE_BYTES);
    }
}

/* ---- stores ---- */

static void apply(struct kv *kv, struct command command)
{
    size_t size = command_size(&command);
    uint8_t *data = malloc(size);
    struct kv_result result;

    command_encode(&command, data, size);
    kv_apply(kv, data, size, &result);
    free(data);
}

static int64_t lease_at_random(struct prng *prng)
{
    return ((int64_t)prng_below(prng, 600) - 300) * INT64_C(0x10000000001);
}

static void change_users(struct kv *kv, struct prng *prng, const char *name)
{
    static const enum auth_action actions[] = {AUTH_USER_ADD, AUTH_ROLE_ADD, AUTH_ROLE_GRANT,
                                               AUTH_USER_GRANT_ROLE};
    struct command_auth change = {.action = actions[prng_below(prng, 4)]};
    char role[] = {(char)('a' + prng_below(prng, 4)), '\0'};

    if (change.action == AUTH_USER_ADD || change.action == AUTH_USER_GRANT_ROLE)
        change.user = (struct kv_bytes){(const uint8_t *)name, 3};
    if (change.action != AUTH_USER_ADD)
        change.role = text(role);
    else if (!(change.no_password = prng_below(prng, 3) == 0))
        change.secret = text(name);
    if (change.action == AUTH_ROLE_GRANT)
        change.permission = (struct auth_permission){(enum auth_access)(1 + prng_below(prng, 3)),
                                                     text(name),
                                                     text(prng_below(prng, 2) ? "z" : "")};
    apply(kv, (struct command){.op = COMMAND_AUTH, .u.auth = change});
}

static void change_at_random(struct kv *kv, struct prng *prng)
{
    static const size_t sizes[] = {1, 100, 100, 100, 100, 1000, 5000, 40000};
    uint64_t kind = prng_below(prng, 100);
    struct kv_bytes value = {noise + prng_below(prng, 256),
                             (size_t)prng_below(prng, kind == 99 && prng_below(prng, 4) == 0
                                                          ? VALUE_BYTES_MAX
                                                          : sizes[prng_below(prng, 8)])};
    int64_t lease = lease_at_random(prng);
    char key[16];

    snprintf(key, sizeof(key), "k%03u", (unsigned)prng_below(prng, 200));
    if (kind < 1)
        apply(kv, (struct command){.op = COMMAND_COMPACT,
                                   .u.compact = (uint64_t)kv_revision(kv) -
                                                prng_below(prng, 2) *
                                                    prng_below(prng, (uint64_t)kv_revision(kv))});
    else if (kind < 12)
        apply(kv, (struct command){.op = COMMAND_DELETE_RANGE,
                                   .u.delete_range = {.key = text(key),
                                                      .range_end = text(kind == 1 ? "l" : "")}});
    else if (kind < 30)
        apply(kv, (struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {lease, 10 + kind}});
    else if (kind < 36)
        change_users(kv, prng, key);
    else if (kind < 42)
        (void)kv_tidy(kv);
    else
        apply(kv, (struct command){
                      .op = COMMAND_PUT,
                      .u.put = {.key = text(key), .value = value, .lease = kind < 65 ? lease : 0}});
}

/* Returns the store as a database of etcd. If `prng` is not NULL, the store changes at random
 * between the writer's steps. */
static struct byte_buffer written(struct kv *kv, const struct extras_source *extras,
                                  struct prng *prng)
{
    struct etcd_writer *writer = etcd_writer_new(kv, extras);
    struct byte_buffer file = {0};
    int state;

    while ((state = etcd_writer_measure(writer)) > 0)
        if (prng != NULL)
            change_at_random(kv, prng);
    assert_int_equal(state, 0);
    while (etcd_writer_left(writer) > 0) {
        size_t size = prng != NULL ? 1 + (size_t)prng_below(prng, 30000) : 32768;

        assert_int_equal(etcd_writer_read(writer, byte_buffer_reserve(&file, size), size, &size),
                         0);
        byte_buffer_grew(&file, size);
        if (prng != NULL)
            change_at_random(kv, prng);
    }
    etcd_writer_free(writer);
    return file;
}

static uint32_t etcd_hash_of(struct kv *kv, struct prng *prng)
{
    struct etcd_hasher *hasher;
    uint32_t hash;

    assert_int_equal(etcd_hasher_new(kv, 0, &hasher), KV_OK);
    while (etcd_hasher_step(hasher))
        for (int i = 0; prng != NULL && i < 50; i++)
            change_at_random(kv, prng);
    hash = etcd_hasher_sum(hasher);
    etcd_hasher_free(hasher);
    return hash;
}

static struct kv *loaded(struct byte_buffer *file)
{
    struct kv *kv = kv_new(NULL);
    struct etcd_database database;

    assert_int_equal(etcd_database_load(file_of(file), &database, kv), 0);
    assert_int_equal(database.missing_leases, 0);
    return kv;
}

static void assert_same_bytes(struct byte_buffer wanted, struct byte_buffer got)
{
    assert_int_equal(got.size, wanted.size);
    assert_true(memcmp(got.data, wanted.data, got.size) == 0);
    byte_buffer_release(&got);
}

static void assert_same_store(const struct kv *kv, const struct kv *copy)
{
    struct kv_lease lease, other;
    struct kv_user user, other_user;
    struct kv_role role, other_role;
    uint64_t hash = 0, other_hash = 1;

    assert_true(kv_revision(kv) == kv_revision(copy) && kv_compacted(kv) == kv_compacted(copy));
    assert_true(kv_hash(kv, 0, &hash) == KV_OK && kv_hash(copy, 0, &other_hash) == KV_OK);
    assert_true(hash == other_hash && kv_auth_revision(kv) == kv_auth_revision(copy));
    for (size_t at = 0; kv_next_lease(kv, &at, &lease);)
        assert_true(kv_lease(copy, lease.id, &other) && other.granted == lease.granted);
    for (size_t i = 0; kv_user_at(kv, i, &user); i++)
        assert_true(kv_user(copy, user.name, &other_user) &&
                    other_user.role_count == user.role_count &&
                    other_user.no_password == user.no_password &&
                    other_user.password_hash.size == user.password_hash.size);
    for (size_t i = 0; kv_role_at(kv, i, &role); i++)
        assert_true(kv_role(copy, role.name, &other_role) &&
                    other_role.permission_count == role.permission_count);
}

static void test_random_stores_come_back_as_they_were_at_one_moment(void **)
{
    for (uint64_t seed = 1; seed <= 30; seed++) {
        struct slab_bed bed = {0};
        struct slab_folder *folder = slab_bed_start(
            &bed, (struct slab_limits){.most = 1, .file = 1, .block = 64});
        struct kv *kv = kv_new(&(struct kv_options){.folder = folder, .keys_per_step = 4}), *copy;
        struct byte_buffer file;
        struct prng prng;

        prng_init(&prng, seed);
        for (uint64_t i = 0; i < 3 * (seed - 1) * seed; i++)
            change_at_random(kv, &prng);
        file = written(kv, NULL, NULL);
        assert_int_equal(bolt_check(file.data, file.size).buckets, 10);
        copy = loaded(&file);
        assert_same_store(kv, copy);
        assert_same_bytes(file, written(copy, NULL, NULL));
        if (seed % 3 == 0)
            while (kv_tidy(kv)) {}
        if (seed % 2 == 0)
            assert_same_bytes(file, written(kv, NULL, &prng));
        else
            assert_int_equal(etcd_hash_of(kv, &prng), etcd_hash_of(copy, NULL));
        assert_int_equal(kv_pins(kv), 0);
        byte_buffer_release(&file);
        kv_free(kv);
        kv_free(copy);
        slab_bed_release(&bed);
    }
}

/* Flips a bit of the value with this revision, in the mapping of its slab file. */
static void damage_value(const struct kv *kv, int64_t revision)
{
    struct kv_change change;
    struct kv_walk walk;

    assert_int_equal(kv_walk_init(&walk, kv, 0), KV_OK);
    kv_walk_seek(&walk, revision);
    assert_true(kv_walk_next(&walk, &change));
    *(uint8_t *)(uintptr_t)change.pair.value.data ^= 1;
}

/* The store counts each read of a damaged value. The test damages two values, so that this count
 * shows which values were read, and how often. */
static void test_files_and_hashes_read_each_value_once_and_only_if_they_have_it(void **)
{
    struct slab_bed bed = {0};
    struct kv *kv = kv_new(&(struct kv_options){
        .folder = slab_bed_start(&bed, (struct slab_limits){.most = 1, .file = 1, .block = 64})});
    struct byte_buffer file;

    for (int i = 0; i < 12; i++) {
        char key[] = {i < 2 ? 'a' : (char)('a' + i), '\0'};

        apply(kv, (struct command){.op = COMMAND_PUT,
                                   .u.put = {.key = text(key), .value = {noise, VALUE_BYTES_MAX}}});
        while (kv_tidy(kv) || sim_slabs_run(&bed.slabs, true)) {}
    }
    kv_pin(kv);
    apply(kv, (struct command){.op = COMMAND_COMPACT, .u.compact = 4});
    damage_value(kv, 2); /* the compaction has discarded this revision */
    damage_value(kv, 3);
    file = written(kv, NULL, NULL);
    assert_int_equal(kv_damaged_reads(kv), 1);
    (void)etcd_hash_of(kv, NULL);
    assert_int_equal(kv_damaged_reads(kv), 2);
    kv_unpin(kv);
    byte_buffer_release(&file);
    kv_free(kv);
    slab_bed_release(&bed);
}

static struct kv *through_native_snapshot(const struct kv *kv)
{
    struct snapshot_writer *writer = snapshot_writer_new(kv);
    struct snapshot_loader *loader = snapshot_loader_new(NULL);
    uint8_t data[SNAPSHOT_UNIT];
    struct kv *copy;
    size_t size;

    while (snapshot_writer_measure(writer)) {}
    assert_true(snapshot_writer_read(writer, data, sizeof(data), &size));
    assert_int_equal(data[8], 3);
    assert_int_equal(snapshot_loader_add(loader, data, size), SNAPSHOT_OK);
    assert_int_equal(snapshot_loader_finish(loader, &copy), SNAPSHOT_OK);
    snapshot_writer_free(writer);
    snapshot_loader_free(loader);
    return copy;
}

/* The expected hashes are those that etcd computes. */
static void test_a_crc_does_not_depend_on_the_size_of_its_pieces(void **)
{
    static uint8_t bytes[4000];
    static struct crc32c whole, single;
    struct prng prng;

    prng_init(&prng, 1);
    crc32c_init(&whole);
    crc32c_init(&single);
    for (size_t size = 0; size < sizeof(bytes); size++) {
        bytes[size] = (uint8_t)prng_next(&prng);
        crc32c_add(&single, bytes + size, 1);
        whole.sum = 0;
        crc32c_add(&whole, bytes, size + 1);
        assert_int_equal(whole.sum, single.sum);
    }
}

static void test_the_hash_covers_the_keyless_change_in_both_formats(void **)
{
    struct kv *kv = kv_new(NULL), *copies[2];
    struct byte_buffer file;

    assert_int_equal(etcd_hash_of(kv, NULL), 1084519789);
    apply(kv, (struct command){.op = COMMAND_PUT, .u.put = {.key = text("a"), .value = text("1")}});
    assert_int_equal(etcd_hash_of(kv, NULL), 2587454935);
    kv_begin_cluster(kv, 998);
    kv_build_keyless(kv, 1000);
    file = written(kv, NULL, NULL);
    copies[0] = loaded(&file);
    copies[1] = through_native_snapshot(kv);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(etcd_hash_of(copies[i], NULL), 3910232853);
        kv_free(copies[i]);
    }
    byte_buffer_release(&file);
    kv_free(kv);
}

/* ---- the extras: decree's own data in a database of etcd ---- */

struct streams {
    size_t sizes[EXTRAS_STREAMS], read[EXTRAS_STREAMS], taken[EXTRAS_STREAMS];
    bool has_waited;
};

static void *streams_open(void *context)
{
    return context;
}

static void streams_close(void *) {}

static int streams_read(void *opened, enum extras_stream stream, uint8_t *data, size_t size,
                        size_t *ret_size)
{
    struct streams *streams = opened;
    size_t left = streams->sizes[stream] - streams->read[stream];

    if (!streams->has_waited) {
        streams->has_waited = true;
        return EXTRAS_WAITS;
    }
    size = size < 7000 ? size : 7000;
    *ret_size = size < left ? size : left;
    memcpy(data, noise + streams->read[stream], *ret_size);
    streams->read[stream] = left == 0 ? 0 : streams->read[stream] + *ret_size;
    return left == 0 ? 0 : EXTRAS_MORE;
}

static int streams_take(void *context, enum extras_stream stream, struct kv_bytes bytes)
{
    struct streams *streams = context;

    assert_memory_equal(bytes.data, noise + streams->taken[stream], bytes.size);
    streams->taken[stream] += bytes.size;
    return 0;
}

static void test_the_extras_comes_back(void **)
{
    static const size_t sizes[] = {0, 1, 65495, 65496, 65497, 130992, 600000, 0};
    struct kv *kv = kv_new(NULL);

    assert_true(kv_build_lease(kv, -5, 100) && kv_build_lease(kv, 6, 100));
    assert_true(kv_build_alarm(kv, &(struct kv_alarm){77, ALARM_CORRUPT}));
    kv_build_remaining(kv, -5, 40);
    for (size_t i = 0; i < 7; i++) {
        struct streams streams = {.sizes = {sizes[i], sizes[i + 1]}};
        struct extras_source source = {&streams, streams_open, streams_read, streams_close, NULL};
        struct byte_buffer file = written(kv, &source, NULL);
        struct extras_reader reader = {
            .kv = loaded(&file), .context = &streams, .take = streams_take};
        struct kv_lease lease;
        size_t count;

        (void)bolt_check(file.data, file.size);
        assert_true(kv_lease(reader.kv, -5, &lease) && lease.remaining == 0);
        (void)kv_alarms(reader.kv, &count);
        assert_int_equal(count, 0);
        assert_int_equal(extras_read(&reader, file_of(&file)), 0);
        assert_memory_equal(streams.taken, streams.sizes, sizeof(streams.sizes));
        assert_true(kv_lease(reader.kv, -5, &lease) && lease.remaining == 40);
        assert_true(kv_alarms(reader.kv, &count)->member == 77 && count == 1);
        kv_free(reader.kv);
        byte_buffer_release(&file);
    }
    kv_free(kv);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_no_branch_has_a_single_child),
        cmocka_unit_test(test_entries_that_end_near_the_end_of_a_page),
        cmocka_unit_test(test_little_of_a_file_is_unused),
        cmocka_unit_test(test_random_stores_come_back_as_they_were_at_one_moment),
        cmocka_unit_test(test_files_and_hashes_read_each_value_once_and_only_if_they_have_it),
        cmocka_unit_test(test_a_crc_does_not_depend_on_the_size_of_its_pieces),
        cmocka_unit_test(test_the_hash_covers_the_keyless_change_in_both_formats),
        cmocka_unit_test(test_the_extras_comes_back),
    };
    struct prng prng;

    prng_init(&prng, 1);
    for (size_t i = 0; i < sizeof(noise); i++)
        noise[i] = (uint8_t)prng_next(&prng);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
