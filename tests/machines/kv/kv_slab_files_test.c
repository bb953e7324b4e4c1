/* SPDX-License-Identifier: MIT */
/* kv_slab_files_test.c -- a store whose slabs move to files, on a simulated disk. It answers like a store in memory, whenever its
 * jobs run or fail and whenever the power is cut; it writes little; and it finds and mends damage.
 */
#include "slab_member.h"

#include "range_reader.h"

#define KEYS 40u

/* ---- random histories ---- */

static void change_something(struct member *member)
{
    uint64_t what = prng_below(&member->prng, 100), key = prng_below(&member->prng, KEYS);
    int64_t lease = (int64_t)prng_below(&member->prng, 2) + 1;
    char first[16], end[16];

    snprintf(first, sizeof(first), "key%04u", (unsigned)key);
    snprintf(end, sizeof(end), "key%04u", (unsigned)(key + prng_below(&member->prng, 12)));
    if (what < 86)
        put_number(member, key, prng_below(&member->prng, 700), what < 20 ? lease : 0);
    else if (what < 90)
        apply_both(member, &(struct command){
                               .op = COMMAND_DELETE_RANGE,
                               .u.delete_range = {.key = text(first), .range_end = text(end)}});
    else if (what < 93)
        apply_both(member,
                   &(struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {lease, 60}});
    else if (what < 94)
        apply_both(member, &(struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = lease});
    else
        compact(member, kv_revision(member->plain) -
                            (int64_t)prng_below(&member->prng,
                                                (uint64_t)kv_revision(member->plain) / 8 + 1));
}

static void step(struct member *member)
{
    uint64_t what = prng_below(&member->prng, 1000);

    if (what < 300) {
        change_something(member);
    } else if (what < 640) {
        (void)kv_tidy(member->kv);
    } else if (what < 760) {
        (void)sim_slabs_run(&member->bed.slabs, what % 2 == 0);
    } else if (what < 780) {
        assert_null(kv_scrub(member->kv, 3000).rot);
    } else if (what < 790) {
        disk_faults(member->bed.disk)->full = what == 780;
        kv_retry_files(member->kv);
    } else if (what < 792) {
        copy_by_image(member);
    } else if (what < 798) {
        cut_power(member);
        start(member);
        assert_same(member);
    } else if (member->is_saved && what < 820) {
        give_name(member);
        if (what % 4 != 0) /* otherwise, act as if the checkpoint's writer had seen an error */
            slab_folder_on_durable(&member->bed.folder);
    } else if (!member->is_saved && (member->writer != NULL || what < 830)) {
        save_some(member);
    }
}

static void no_answer_depends_on_files_or_power_cuts(void **)
{
    uint64_t punched = 0;

    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct slab_limits limits = LIMITS;
        struct member *member;

        limits.held = seed % 2 == 0 ? 1 : limits.held;
        limits.file = 512u << seed % 8;
        member = member_new(seed, limits);
        for (unsigned i = 0; i < 4000; i++)
            step(member);
        disk_faults(member->bed.disk)->full = false;
        kv_retry_files(member->kv);
        checkpoint(member);
        checkpoint(member);
        assert_same_at_rest(member);
        checkpoint(member);
        /* no other file is left */
        assert_int_equal(folder_bytes(member), member->kv->store.mapped_bytes);
        punched += member->bed.slabs.punched_bytes;
        member_free(member);
    }
    assert_true(punched > 10000);
}

/* ---- new numbers for slabs ---- */

static bool count_change(void *context, const struct kv_change *)
{
    ++*(unsigned *)context;
    return true;
}

/* Checks the searches by revision. A revision counts as large if it begins two slabs. */
static void assert_same_past(struct member *member)
{
    int64_t first = kv_compacted(member->plain) < 1 ? 1 : kv_compacted(member->plain);

    for (int64_t revision = first; revision <= kv_settled(member->kv); revision++) {
        uint64_t hashes[2];
        unsigned counts[2] = {0, 0};

        assert_int_equal(kv_hash(member->kv, revision, &hashes[0]), KV_OK);
        assert_int_equal(kv_hash(member->plain, revision, &hashes[1]), KV_OK);
        kv_changes(member->kv, revision, revision, count_change, &counts[0]);
        kv_changes(member->plain, revision, revision, count_change, &counts[1]);
        assert_true(hashes[0] == hashes[1] && counts[0] == counts[1]);
        assert_true(counts[0] > 1 || kv_next_large(member->kv, revision, revision) == 0);
    }
}

/* Slabs are tiny here, so they get new numbers while jobs run, and while the scrub reads them. */
static void no_answer_depends_on_the_numbers_of_slabs(void **)
{
    for (uint64_t seed = 1; seed <= 12; seed++) {
        struct slab_limits limits = LIMITS;
        struct member *member;
        unsigned cuts = 0;

        limits.held = seed % 3 == 0 ? limits.held : 1;
        limits.file = 512u << seed % 6;
        member = member_new(seed, limits);
        while (member->count < 1500) {
            const struct store *store = &member->kv->store;
            uint32_t count = store->slab_count, vacant = store->vacant_first;
            uint64_t what = prng_below(&member->prng, 100);

            if (what < 8)
                change_something(member);
            else if (what < 12)
                store_seal(&member->kv->store);
            else if (what < 14)
                (void)sim_slabs_run(&member->bed.slabs, what % 2 == 0);
            else if (what < 40)
                assert_null(kv_scrub(member->kv, 1 + prng_below(&member->prng, 3000)).rot);
            else
                (void)kv_tidy(member->kv);
            cuts += store->slab_count < count;
            if (store->vacant_first != vacant && what % 8 == 0)
                assert_same_past(member);
        }
        assert_true(cuts > 0);
        checkpoint(member);
        assert_same_at_rest(member);
        cut_power(member);
        start(member);
        assert_same_at_rest(member);
        member_free(member);
    }
}

/* ---- the index after a start ---- */

/* Changes a key that is hard to sort. Such keys are prefixes of each other, and contain zero
 * bytes. key_merge.h copies only the beginning of each key, and these keys differ only near the
 * end of that copy, or far beyond it. */
static void change_odd_key(struct member *member)
{
    static const size_t STEMS[] = {0, 3, 11, 250, 253, 600};
    struct prng *prng = &member->prng;
    size_t size = STEMS[prng_below(prng, 6)];
    uint64_t what = prng_below(prng, 8);
    uint8_t key[608] = {0};

    for (uint64_t more = 1 + prng_below(prng, 4); more > 0; more--)
        key[size++] = (uint8_t)"\0\1\377"[prng_below(prng, 3)];
    if (what == 0)
        apply_both(member, &(struct command){.op = COMMAND_DELETE_RANGE,
                                             .u.delete_range.key = {key, size}});
    else
        apply_both(member, &(struct command){.op = COMMAND_PUT,
                                             .u.put = {.key = {key, size},
                                                       .value = {key, 1},
                                                       .lease = (int64_t)what % 3}});
}

static void assert_same_index(struct member *member)
{
    struct index *model = &member->plain->index, *index = &member->kv->index;
    struct index_cursor expected, found;
    const struct key_index *key_index;

    assert_same_at_rest(member);
    (void)index_seek(model, text(""), &expected);
    for (; (key_index = index_at(model, &expected)) != NULL; index_next(&expected)) {
        assert_true(index_seek(index, store_key(model->store, key_index_last(*key_index)), &found));
        assert_int_equal(key_index_size(*index_at(index, &found)), key_index_size(*key_index));
        assert_int_equal(index_alive_before(index, &found), index_alive_before(model, &expected));
    }
}

static void a_start_sorts_any_keys(void **)
{
    struct member *member = member_new(1, LIMITS);

    for (int64_t id = 1; id <= 2; id++)
        apply_both(member, &(struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {id, 60}});
    for (unsigned round = 0; round < 5; round++) {
        for (unsigned i = 0; i < 700; i++)
            change_odd_key(member);
        if (round == 3)
            compact(member, kv_revision(member->plain) - 300);
        assert_same_index(member);
        checkpoint(member);
        cut_power(member);
        start(member);
        assert_same_index(member);
    }
    member_free(member);
}

/* ---- costs ---- */

/* No holes are punched into files here, so only rewrites free space. */
static void random_updates_are_written_little_more_than_once(void **)
{
    struct member *member = member_new(1, LIMITS);
    int64_t before = 2;
    uint64_t written = 0;

    member->bed.slabs.lacks_holes = true;
    for (unsigned i = 0; i < 3600; i++) {
        put_number(member, i < 300 ? i : prng_below(&member->prng, 300), 4000, 0);
        written = i == 1200 ? member->bed.slabs.written_bytes : written;
        if (i % 30 != 29)
            continue;
        compact(member, before);
        before = kv_revision(member->plain);
        rest(member);
        checkpoint(member);
        assert_true(folder_bytes(member) < member->kv->store.record_bytes * 9 / 4);
    }
    assert_in_range(member->bed.slabs.written_bytes - written, 2400 * 4000, 2400 * 4000 * 13 / 10);
    cut_power(member);
    start(member);
    rest(member);
    assert_int_equal(member->bed.slabs.written_bytes, 0);
    member_free(member);
}

/* Overwrites half of the values in many files, which causes background jobs. It then makes
 * `puts` puts for each job that ends. Returns the highest number of jobs that were pending at
 * one time. */
static uint32_t most_chores(unsigned puts)
{
    struct member *member = member_new(
        1, (struct slab_limits){.held = 1 << 14, .file = 1 << 14, .slack = 1 << 30, .block = 64});
    uint32_t most = 0;

    for (unsigned i = 0; i < 900; i++) {
        put_number(member, i < 600 ? i : (i - 600) * 2, 4000, 0);
        if (i % 20 == 19)
            checkpoint(member);
    }
    rest(member);
    compact(member, kv_revision(member->plain));
    rest(member);
    member->bed.slabs.punched_bytes = 0;
    while (!member->is_saved) {
        save_some(member);
        rest(member);
    }
    give_name(member);
    slab_folder_on_durable(&member->bed.folder);
    for (unsigned i = 0; i < 12; i++) {
        for (unsigned put = 0; put < puts; put++)
            put_number(member, 1000 + i * puts + put, 4000, 0);
        store_seal(&member->kv->store);
        member->kv->store.needed_end = member->kv->store.slab_count;
        do
            (void)kv_tidy(member->kv);
        while (sim_slabs_run(&member->bed.slabs, true));
        most = member->bed.folder.chore_count > most ? member->bed.folder.chore_count : most;
        assert_true(sim_slabs_run(&member->bed.slabs, false));
    }
    assert_int_equal(kv_files_write_rate(member->kv), UINT64_MAX);
    member->bed.folder.limits.slack = 4096;
    assert_int_equal(kv_files_write_rate(member->kv), puts > 0 ? 4096 / 16 : UINT64_MAX);
    assert_true(member->bed.slabs.punched_bytes > 0);
    rest(member);
    assert_int_equal(kv_files_write_rate(member->kv), UINT64_MAX);
    member_free(member);
    return most;
}

static void more_holes_are_made_at_a_time_only_while_the_folder_grows(void **)
{
    assert_int_equal(most_chores(0), 1);
    assert_in_range(most_chores(40), 4, SLAB_CHORES_MAX);
}

static void a_flush_rests_less_as_the_memory_fills(void **)
{
    struct member *member = member_new(
        1, (struct slab_limits){.held = 4 << 20, .file = 1 << 20, .block = 64});
    const struct store *store = &member->kv->store;
    uint32_t rests = SLAB_RESTS_MAX;
    unsigned falls = 0;

    for (unsigned i = 0; rests > 0; i++) {
        put_number(member, i, 4000, 0);
        if (store->flush == NULL)
            continue;
        assert_true(store->flush->rests <= rests);
        falls += store->flush->rests < rests;
        rests = store->flush->rests;
    }
    assert_true(falls >= 3);
    assert_in_range(store->memory_bytes, 7 << 20, 8 << 20);
    member_free(member);
}

static struct kv_bytes advised;

static bool is_always_cold(void *context)
{
    return context != NULL;
}

static void note_advice(void *, const uint8_t *bytes, size_t size)
{
    advised = (struct kv_bytes){bytes, size};
}

static void check_advice(void *context, const struct kv_pair *pair)
{
    ++*(unsigned *)context;
    assert_true(advised.data <= pair->value.data);
    assert_true(pair->value.data + pair->value.size <= advised.data + advised.size);
    assert_in_range(advised.size, pair->value.size, 32768 + pair->value.size);
}

static bool check_no_advice(void *context, const struct kv_change *change)
{
    *(unsigned *)context += change->pair.value.size == 4000;
    assert_null(advised.data);
    return true;
}

static void a_cold_get_reads_little_more_than_its_value(void **)
{
    struct member *member = member_new(
        1, (struct slab_limits){.held = 1 << 20, .file = 1 << 20, .block = 64});
    struct kv_range_result result;
    unsigned seen = 0;
    char key[24];

    for (unsigned i = 0; i < 100; i++)
        put_number(member, i, 4000, 0);
    checkpoint(member);
    member->bed.folder.disk.is_cold = is_always_cold;
    member->bed.folder.disk.prefetch = note_advice;
    kv_changes(member->kv, 2, 101, check_no_advice, &seen);
    for (unsigned i = 0; i < 100; i++) {
        snprintf(key, sizeof(key), "key%04u", i);
        kv_range(member->kv, &(struct kv_range_request){.key = text(key)}, check_advice, &seen,
                 &result);
    }
    assert_int_equal(seen, 200);
    for (int has_watch = 0; has_watch <= 1; has_watch++) {
        advised.data = NULL;
        if (has_watch)
            kv_expect_previous(member->kv);
        apply_both(member, &(struct command){.op = COMMAND_PUT,
                                             .u.put.key = text(has_watch ? "key0001" : "key0002")});
        assert_int_equal(advised.data != NULL, has_watch);
    }
    member_free(member);
}

static uint64_t disk_reads, disk_reads_per_look;

static uint64_t count_disk_reads(void *)
{
    return disk_reads += disk_reads_per_look;
}

static void count_pair(void *context, const struct kv_pair *)
{
    ++*(unsigned *)context;
}

struct slice_counts {
    unsigned list, hash, deletion, compaction;
};

static struct slice_counts slices_for_1000_keys(bool is_cold)
{
    struct member *member = member_new(1, LIMITS);
    struct kv_range_request all = {.key = text("k"), .range_end = text("l")};
    struct slice_counts slices = {0};
    struct kv_hasher *hasher;
    struct kv_reader reader;
    unsigned seen = 0;

    for (unsigned i = 0; i < 1000; i++)
        put_number(member, i, 20, 0);
    checkpoint(member);
    member->kv->keys_per_step = 500;
    member->bed.folder.disk.count_reads = count_disk_reads;
    disk_reads_per_look = is_cold;

    assert_int_equal(kv_reader_init(&reader, member->kv, &all), KV_OK);
    while (kv_reader_step(&reader, count_pair, &seen))
        slices.list++;
    assert_int_equal(seen, 1000);

    assert_int_equal(kv_hasher_new(member->kv, 0, &hasher), KV_OK);
    while (kv_hasher_step(hasher))
        slices.hash++;
    assert_true(kv_hasher_sum(hasher) == hash_of(member->plain));
    kv_hasher_free(hasher);

    apply_both(member,
               &(struct command){.op = COMMAND_DELETE_RANGE,
                                 .u.delete_range = {.key = all.key, .range_end = all.range_end}});
    while (kv_delete_some(member->kv))
        slices.deletion++;

    compact(member, member->kv->revision);
    for (; member->kv->trimmed <= member->kv->forgotten; slices.compaction++)
        if (!kv_tidy(member->kv))
            (void)sim_slabs_run(&member->bed.slabs, true);
    assert_same_at_rest(member);
    member_free(member);
    return slices;
}

static void long_work_has_short_slices_while_it_reads_the_disk(void **)
{
    struct slice_counts warm = slices_for_1000_keys(false), cold = slices_for_1000_keys(true);

    assert_true(warm.list <= 2 && warm.hash <= 2 && warm.deletion <= 2 && warm.compaction <= 10);
    assert_in_range(cold.list, 50, 70);
    assert_in_range(cold.hash, 50, 70);
    assert_in_range(cold.deletion, 50, 70);
    assert_in_range(cold.compaction, 50, 140);
}

static unsigned values_asked;

static void count_asked(void *, const uint8_t *, size_t)
{
    values_asked++;
}

/* Returns how often a list of all keys asks a cold disk for a value. */
static unsigned values_asked_by(struct member *member, struct range_request request, bool measures)
{
    struct range_reader reader;
    unsigned seen = 0;

    request.key = text("k");
    request.range_end = text("l");
    values_asked = 0;
    assert_int_equal(range_reader_init(&reader, member->kv, &request, 0), KV_OK);
    reader.measures = measures;
    while (range_reader_step(&reader, count_pair, &seen)) {}
    range_reader_release(&reader);
    assert_int_equal(seen, request.limit > 0 ? request.limit : 100);
    return values_asked;
}

static void a_list_reads_only_the_values_that_it_sends(void **)
{
    struct member *member = member_new(1, LIMITS);
    const struct range_request without_values[] = {
        {.keys_only = true, .sort_order = SORT_DESCEND},
        {.keys_only = true, .sort_target = SORT_MOD},
        {.keys_only = true, .min_mod_revision = 1},
        {.revision = 101}, /* The values were small then. */
    };
    const struct range_request descending = {.sort_order = SORT_DESCEND};

    for (unsigned i = 0; i < 200; i++)
        put_number(member, i % 100, i < 100 ? 20 : 2000, 0);
    checkpoint(member);
    member->bed.folder.disk.is_cold = is_always_cold;
    member->bed.folder.disk.prefetch = count_asked;
    for (size_t i = 0; i < sizeof(without_values) / sizeof(without_values[0]); i++)
        assert_int_equal(values_asked_by(member, without_values[i], false), 0);
    assert_int_equal(values_asked_by(member, (struct range_request){}, true), 0);
    assert_int_equal(values_asked_by(member, descending, true), 0);
    assert_int_equal(values_asked_by(member, descending, false), 100);
    assert_int_equal(values_asked_by(member,
                                     (struct range_request){.sort_order = SORT_DESCEND, .limit = 1},
                                     false),
                     1);
    member_free(member);
}

static void slabs_stay_within_their_bound_and_in_memory_on_a_full_disk(void **)
{
    struct member *member = member_new(1,
                                       (struct slab_limits){1 << 20, 2 << 20, 1 << 20, 0, 0, 64});

    disk_faults(member->bed.disk)->full = true;
    for (unsigned i = 0; i < 1000; i++)
        put_number(member, i, 4000, 0);
    assert_true(member->kv->store.memory_bytes > 4000000);
    assert_int_equal(member->bed.slabs.events[SLAB_WRITE_FAILED], 1);
    assert_int_equal(folder_bytes(member), 0);
    disk_faults(member->bed.disk)->full = false;
    kv_retry_files(member->kv);
    kv_pin(member->kv);
    for (unsigned i = 0; i < 1000; i++) {
        put_number(member, i, 4000, 0);
        assert_true(member->kv->store.memory_bytes <= 3 << 20);
    }
    kv_unpin(member->kv);
    assert_same(member);
    member_free(member);
}

static void a_failed_list_is_not_repeated_before_its_file_is_written(void **)
{
    struct member *member = member_new(1, LIMITS);

    for (unsigned i = 0; i < 100; i++)
        put_number(member, i, 4000, 0);
    assert_false(kv_files_lag(member->kv));
    disk_faults(member->bed.disk)->full = true;
    do {
        save_some(member);
        rest(member);
    } while (member->writer != NULL);
    assert_false(member->is_saved);
    assert_true(kv_files_lag(member->kv));
    rest(member);
    disk_faults(member->bed.disk)->full = false;
    assert_true(kv_files_lag(member->kv));
    rest(member);
    assert_false(kv_files_lag(member->kv));
    assert_true(slab_folder_next(&member->bed.folder, NULL)->size > 400000); /* all, or nothing */
    checkpoint(member);
    assert_same(member);
    member_free(member);
}

/* ---- damage ---- */

static enum kv_repair_result mend(struct kv *kv, const struct kv *sender)
{
    struct byte_buffer bytes = {0};
    struct kv_damage damage;
    struct kv_repairer *mender;
    enum kv_repair_result result;

    assert_true(kv_damage_next(kv, 0, &damage));
    mender = kv_repairer_new(&damage);
    assert_true(kv_repairer_add(mender, (const uint8_t *)"\0\7ke",
                                4)); /* from a sender that has stopped early */
    kv_repairer_next_sender(mender);
    for (size_t most = 1; kv_repair_give(sender, &damage.range, most, &bytes);)
        most = bytes.size + 1;
    assert_true(kv_repairer_add(mender, bytes.data, bytes.size));
    result = kv_repairer_finish(mender, kv);
    kv_repairer_free(mender);
    byte_buffer_release(&bytes);
    return result;
}

static void each_flipped_bit_is_harmless_or_found_and_mended(void **)
{
    struct member *member = member_with_a_file();
    uint64_t size = only_file(member)->size, values = 0, tables = 0;

    member_free(member);
    for (uint64_t at = 0; at < size; at++) {
        struct kv_damage damage;

        member = member_with_a_file();
        cut_power(member);
        only_file(member)->cache[at] ^= (uint8_t)(1u << at % 8);
        start(member);
        tables += !kv_is_complete(member->kv);
        if (kv_is_complete(member->kv) && hash_of(member->kv) != hash_of(member->plain))
            assert_int_equal(kv_damaged_reads(member->kv), 1);
        values += kv_damaged_reads(member->kv);
        if (kv_damage_next(member->kv, 0, &damage))
            assert_int_equal(mend(member->kv, member->plain), KV_REPAIRED);
        member->bed.slabs.events[SLAB_VALUE_DAMAGED] = 0;
        assert_same_at_rest(member);
        checkpoint(member);
        cut_power(member);
        start(member);
        assert_same(member);
        member_free(member);
    }
    assert_int_equal(values, 3 * 130);
    assert_true(tables > 200);
}

static void a_command_waits_for_a_damaged_value_and_a_copy_fails(void **)
{
    struct member *member = member_with_a_file();
    struct command keep = {.op = COMMAND_PUT,
                           .u.put = {.key = text("key0000"), .ignore_value = true}};
    struct image_writer *writer;
    struct disk_file *file;
    struct kv *empty = kv_new(NULL);
    uint8_t data[4096];
    size_t size;

    cut_power(member);
    file = only_file(member);
    file->cache[file->size - 1] ^= 1;
    start(member);
    while (kv_scrub(member->kv, 1 << 20).left != 0)
        rest(member);
    assert_int_equal(member->bed.slabs.events[SLAB_VALUE_DAMAGED], 1);
    assert_int_equal(apply(member->kv, &keep).error, KV_DAMAGED);
    assert_int_equal(kv_revision(member->kv), kv_revision(member->plain));
    writer = image_writer_new(member->kv);
    while (image_writer_read(writer, data, sizeof(data), &size))
        assert_false(image_writer_is_done(writer));
    assert_int_equal(mend(member->kv, member->plain), KV_REPAIR_WAITS);
    image_writer_free(writer);
    assert_int_equal(mend(member->kv, empty), KV_REPAIR_LACKS);
    assert_int_equal(mend(member->kv, member->plain), KV_REPAIRED);
    apply_both(member, &keep);
    assert_true(slab_folder_wants_list(&member->bed.folder));
    kv_free(empty);
    member_free(member);
}

static void a_damaged_value_is_compared_by_its_sum_and_forgotten_with_its_record(void **)
{
    struct member *member = member_with_a_file();
    uint8_t value[130];
    struct command_compare compare = {
        .target = COMPARE_VALUE, .key = text("key0000"), .value = {value, sizeof(value)}};
    struct command txn = {.op = COMMAND_TXN, .u.txn = {.compares = &compare, .compare_count = 1}};
    struct kv_damage damage;

    cut_power(member);
    only_file(member)->cache[only_file(member)->size - 1] ^= 1;
    start(member);
    for (unsigned i = 0; i < 4; i++) {
        memset(value, 7, sizeof(value));
        /* for i >= 2, the value equals the damaged one */
        value[sizeof(value) - 1] ^= (uint8_t)(i / 2);
        compare.result = i % 2 == 0 ? COMPARE_EQUAL : COMPARE_NOT_EQUAL;
        assert_int_equal(apply(member->kv, &txn).error, KV_OK);
        assert_int_equal(apply(member->kv, &txn).succeeded, i == 0 || i == 3);
    }
    compare.result = COMPARE_LESS;
    assert_int_equal(apply(member->kv, &txn).error, KV_DAMAGED);
    assert_int_equal(put(member->kv, "key0000", "new").error, KV_OK);
    assert_true(kv_damage_next(member->kv, 0, &damage));
    (void)apply(member->kv, &(struct command){.op = COMMAND_COMPACT,
                                              .u.compact = (uint64_t)kv_revision(member->kv)});
    rest(member);
    assert_false(kv_damage_next(member->kv, 0, &damage));
    member_free(member);
}

/* The record's sum decides a comparison for equality, but not one for order. */
static void a_comparison_for_equality_meets_damage_only_if_the_caller_counts_it(void **)
{
    struct member *member = member_with_a_file();
    struct command_compare compare = {.target = COMPARE_VALUE, .key = text("key0000")};
    struct command txn = {.op = COMMAND_TXN, .u.txn = {.compares = &compare, .compare_count = 1}};

    cut_power(member);
    only_file(member)->cache[only_file(member)->size - 1] ^= 1;
    start(member);
    for (int result = COMPARE_EQUAL; result <= COMPARE_NOT_EQUAL; result++) {
        compare.result = (uint8_t)result;
        assert_true(kv_files_meets_damage(member->kv, &txn, true));
        assert_int_equal(kv_files_meets_damage(member->kv, &txn, false),
                         compare.result == COMPARE_LESS || compare.result == COMPARE_GREATER);
    }
    member_free(member);
}

static void a_missing_file_leaves_the_store_incomplete_until_it_is_mended(void **)
{
    struct member *member = member_with_a_file(), *peer = member_with_a_file();
    struct fs *fs = disk_fs(member->bed.disk);
    char path[FS_PATH_MAX];

    sim_slabs_path(&member->bed.slabs, slab_folder_next(&member->bed.folder, NULL)->number, path);
    cut_power(member);
    assert_int_equal(fs->ops->unlink(fs, path), 0);
    start(member);
    assert_int_equal(member->bed.slabs.events[SLAB_FILE_FLAWED], 2); /* the start loads twice */
    assert_int_equal(put(member->kv, "a", "b").error, KV_DAMAGED);
    assert_null(image_writer_new_list(member->kv));
    assert_int_equal(mend(member->kv, peer->kv), KV_REPAIRED);
    assert_same_at_rest(member);
    member_free(member);
    member_free(peer);
}

/* Repairing a slab moves its records to new positions. The sorted batches from which the index
 * is being built would still have the old positions. */
static void no_slab_is_mended_while_the_index_is_built(void **)
{
    struct member *member = member_new(1, LIMITS);
    struct disk_file *file;

    for (unsigned i = 0; i < 400; i++)
        put_number(member, i * 7 % 300, 5, 0);
    store_seal(&member->kv->store);
    put_number(member, 7, 130, 0);
    checkpoint(member);
    cut_power(member);
    file = only_file(member);
    file->cache[SLAB_FILE_HEADER_BYTES + 4] ^= 1;
    file->cache[file->size - 1] ^= 1;
    start(member);
    assert_false(kv_tidy(member->kv));
    assert_int_equal(mend(member->kv, member->plain), KV_REPAIRED);
    assert_true(kv_tidy(member->kv) && !kv_is_complete(member->kv));
    (void)kv_repair_give(member->kv, &(struct revision_range){{1, 0}, {500, 0}}, SIZE_MAX,
                         &member->saved);
    assert_int_equal(mend(member->kv, member->plain), KV_REPAIR_WAITS);
    rest(member);
    assert_int_equal(mend(member->kv, member->plain), KV_REPAIRED);
    member->bed.slabs.events[SLAB_VALUE_DAMAGED] = 0;
    assert_same_index(member);
    member_free(member);
}

/* The checksums of the chunks are recomputed, so that the loader has to check the entries
 * themselves. */
static void a_list_of_any_bytes_is_refused_or_loaded(void **)
{
    struct member *member = member_with_a_file();
    uint8_t *data = member->durable.data;
    size_t list = IMAGE_HEADER_BYTES + IMAGE_CHUNK_HEAD_BYTES + SNAPSHOT_UNIT;
    size_t size = image_get_u32(data + list), end = list + IMAGE_CHUNK_HEAD_BYTES + size;
    unsigned refused = 0;
    struct kv *kv;

    for (size_t bit = 0; bit < 8 * size; bit++) {
        uint64_t sum = image_get_u64(data + IMAGE_HEADER_BYTES + IMAGE_CHUNK_SUMMED);

        data[end - size + bit / 8] ^= (uint8_t)(1u << bit % 8);
        sum = image_chunk_checksum(data + list, data + end - size, size, sum);
        image_put_u64(data + list + IMAGE_CHUNK_SUMMED, sum);
        image_put_u64(data + end + IMAGE_CHUNK_SUMMED,
                      image_chunk_checksum(data + end, data + end + IMAGE_CHUNK_HEAD_BYTES,
                                           IMAGE_END_BYTES, sum));
        kv = NULL;
        refused += load(member, &kv) != SNAPSHOT_OK;
        kv_free(kv);
        data[end - size + bit / 8] ^= (uint8_t)(1u << bit % 8);
    }
    assert_in_range(refused, 50, 8 * size - 50);
    checkpoint(member);
    slab_folder_start(&member->bed.folder);
    assert_int_equal(load(member, &kv), SNAPSHOT_FOREIGN);
    member_free(member);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_answer_depends_on_files_or_power_cuts),
        cmocka_unit_test(no_answer_depends_on_the_numbers_of_slabs),
        cmocka_unit_test(a_start_sorts_any_keys),
        cmocka_unit_test(random_updates_are_written_little_more_than_once),
        cmocka_unit_test(more_holes_are_made_at_a_time_only_while_the_folder_grows),
        cmocka_unit_test(a_flush_rests_less_as_the_memory_fills),
        cmocka_unit_test(a_cold_get_reads_little_more_than_its_value),
        cmocka_unit_test(long_work_has_short_slices_while_it_reads_the_disk),
        cmocka_unit_test(a_list_reads_only_the_values_that_it_sends),
        cmocka_unit_test(slabs_stay_within_their_bound_and_in_memory_on_a_full_disk),
        cmocka_unit_test(a_failed_list_is_not_repeated_before_its_file_is_written),
        cmocka_unit_test(each_flipped_bit_is_harmless_or_found_and_mended),
        cmocka_unit_test(a_command_waits_for_a_damaged_value_and_a_copy_fails),
        cmocka_unit_test(a_damaged_value_is_compared_by_its_sum_and_forgotten_with_its_record),
        cmocka_unit_test(a_missing_file_leaves_the_store_incomplete_until_it_is_mended),
        cmocka_unit_test(no_slab_is_mended_while_the_index_is_built),
        cmocka_unit_test(a_list_of_any_bytes_is_refused_or_loaded),
        cmocka_unit_test(a_comparison_for_equality_meets_damage_only_if_the_caller_counts_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
