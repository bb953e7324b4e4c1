/* SPDX-License-Identifier: MIT */
/* test_backup.c -- backs a store up into a file of changes in memory. Each state that is
 * restored from the file must be one that the store has really had, even if the file is cut off
 * or damaged at any byte. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "backup_moments.h"
#include "checksum.h"
#include "fuzz.h"
#include "kv_auth.h"
#include "sample_store.h"

#define STEPS_MAX 64
#define STEP_MS 1000

struct bed {
    struct kv *kv;
    struct change_feed feed;
    struct byte_buffer snapshot, file;
    uint64_t sum;
    bool is_first;
    bool lags;   /* The feed stays open, but nobody reads it. */
    size_t step; /* counts the commands; each one takes STEP_MS */
    struct {
        uint64_t keys, all, end;
        int64_t revision;
    } after[STEPS_MAX];
};

struct source {
    const uint8_t *data;
    size_t left;
};

/* sample_store.c needs this function and the next. Those of fuzz.c cannot be linked, because
 * they come with a main() and with fake checksums. */
int fuzz_in_portions(const uint8_t *data, size_t size, size_t portion,
                     int (*take)(void *context, const uint8_t *data, size_t size), void *context)
{
    assert_int_equal(portion, 0);
    return take(context, data, size);
}

bool fuzz_equal(const void *a, size_t a_size, const void *b, size_t b_size)
{
    return a_size == b_size && memcmp(a, b, a_size) == 0;
}

/* Adds a pair to a checksum of the present keys. The store's own hash would not do, because it
 * is equal only for stores that are compacted alike. */
static void add_pair(void *context, const struct kv_pair *pair)
{
    const int64_t numbers[] = {pair->create_revision, pair->mod_revision, pair->version,
                               pair->lease};
    uint64_t *sum = context;

    *sum = checksum(pair->key.data, pair->key.size, checksum(numbers, sizeof(numbers), *sum));
    *sum = pair->value.size > 0 ? checksum(pair->value.data, pair->value.size, *sum) : *sum;
}

static uint64_t sum_of_keys(const struct kv *kv)
{
    const struct kv_bytes lowest = {(const uint8_t *)"", 1};
    struct kv_range_request request = {.key = lowest, .range_end = lowest};
    struct kv_range_result result;
    uint64_t sum = (uint64_t)kv_revision(kv);

    assert_int_equal(kv_range(kv, &request, add_pair, &sum, &result), KV_OK);
    return sum;
}

static uint64_t sum_of_all(const struct kv *kv)
{
    uint64_t sum;
    struct kv_lease lease;
    struct kv_user user;
    struct kv_role role;

    assert_int_equal(kv_hash(kv, 0, &sum), KV_OK);
    sum += 2 * kv_auth_revision(kv) + kv_auth_is_enabled(kv) + (uint64_t)kv_compacted(kv) * 1000;
    for (int64_t id = 1; id < 10; id++)
        if (kv_lease(kv, id, &lease))
            sum = checksum((int64_t[]){id, lease.granted, lease.remaining}, 24, sum);
    for (size_t i = 0; kv_user_at(kv, i, &user); i++)
        sum = checksum(user.name.data, user.name.size,
                       sum + user.since + 100 * user.role_count + 1000 * user.password_hash.size);
    for (size_t i = 0; kv_role_at(kv, i, &role); i++)
        sum = checksum(role.name.data, role.name.size, sum + role.permission_count);
    return sum;
}

/* ---- the follower ---- */

static void append(struct bed *bed, uint32_t flags, struct kv_bytes body)
{
    const struct feed_position *at = &bed->feed.at;
    struct backup_frame frame = {flags | (at->is_whole ? BACKUP_WHOLE : 0u) |
                                     (at->is_late ? BACKUP_LATE : 0u) |
                                     (bed->is_first ? BACKUP_FIRST : 0u),
                                 (int64_t)bed->step * STEP_MS,
                                 at->revision,
                                 at->compacted,
                                 at->digest,
                                 body};

    bed->sum = backup_frame_write(&bed->file, &frame, bed->sum);
    bed->is_first = false;
}

static void drain(struct bed *bed)
{
    for (enum feed_result result = FEED_MORE; result == FEED_MORE;) {
        struct byte_buffer out = {0};

        result = change_feed_fill(&bed->feed, &out);
        assert_true(result <= FEED_MORE);
        append(bed, result == FEED_IDLE ? BACKUP_CHECKED : 0,
               (struct kv_bytes){out.data, out.size});
        byte_buffer_release(&out);
    }
}

/* Opens the feed of changes at this position. If that fails, the feed is closed again. */
static enum feed_result open_feed(struct bed *bed, struct feed_position from)
{
    enum feed_result result;

    while ((result = change_feed_open(&bed->feed, bed->kv, &from)) == FEED_MORE) {}
    if (result != FEED_IDLE)
        change_feed_close(&bed->feed);
    return result;
}

static void connect_feed(struct bed *bed, struct feed_position from)
{
    assert_int_equal(open_feed(bed, from), FEED_IDLE);
    assert_int_equal(bed->feed.is_proven, from.digest != 0);
    bed->feed.portion_bytes = 8;
    bed->is_first = true;
    drain(bed);
}

static void take_command(void *context, const uint8_t *data, size_t size)
{
    struct bed *bed = context;
    struct kv_result result;
    struct command command;

    assert_true(++bed->step < STEPS_MAX && command_decode(data, size, &command));
    kv_apply(bed->kv, data, size, &result);
    assert_int_equal(result.error, KV_OK);
    if (bed->feed.kv != NULL) {
        change_feed_note(&bed->feed, &command);
        if (!bed->lags)
            drain(bed);
    }
    bed->after[bed->step].keys = sum_of_keys(bed->kv);
    bed->after[bed->step].all = sum_of_all(bed->kv);
    bed->after[bed->step].revision = kv_revision(bed->kv);
    bed->after[bed->step].end = bed->file.size;
}

static void take_snapshot(struct bed *bed)
{
    uint8_t body[BACKUP_FULL_BYTES];

    byte_buffer_release(&bed->snapshot);
    store_write_snapshot(bed->kv, &bed->snapshot);
    backup_full_write(body, &(struct backup_full){.revision = kv_revision(bed->kv)});
    append(bed, BACKUP_FULL | BACKUP_CHECKED, (struct kv_bytes){body, sizeof(body)});
}

static void bed_begin(struct bed *bed)
{
    *bed = (struct bed){.kv = kv_new(NULL)};
    bed->sum = backup_header_write(&bed->file, &(struct backup_header){.number = 1});
    connect_feed(bed, (struct feed_position){0});
    take_snapshot(bed);
    bed->after[0].all = sum_of_all(bed->kv);
    bed->after[0].revision = 1;
    bed->after[0].end = bed->file.size;
}

static void bed_end(struct bed *bed)
{
    change_feed_close(&bed->feed);
    assert_int_equal(kv_pins(bed->kv), 0);
    kv_free(bed->kv);
    byte_buffer_release(&bed->snapshot);
    byte_buffer_release(&bed->file);
}

/* ---- the restore ---- */

static size_t read_source(void *context, uint8_t *data, size_t size)
{
    struct source *source = context;

    size = size < source->left ? size : source->left;
    memcpy(data, source->data, size);
    source->data += size;
    source->left -= size;
    return size;
}

static bool is_there(void *, uint64_t file, const struct backup_full *)
{
    return file == 1;
}

struct outcome {
    enum backup_read read;
    bool is_found;
    struct backup_moment moment;
    uint64_t keys, all, stand_ins;
    int64_t rival_revision, compacted;
};

static struct outcome restore(const struct bed *bed, size_t size, struct backup_wish wish)
{
    struct backup_moments moments = {.wish = wish, .has_snapshot = is_there};
    struct source source = {bed->file.data, size};
    struct backup_reader reader = {.context = &source, .read = read_source};
    struct outcome outcome = {.read = backup_moments_add(&moments, &reader, 1)};

    outcome.rival_revision = moments.rival_revision;
    outcome.is_found = moments.chain_count > 0 && backup_moments_find(&moments, 0, &outcome.moment);
    if (outcome.is_found) {
        struct kv *kv = store_load_snapshot(bed->snapshot.data, bed->snapshot.size, 0);
        struct change_replay replay;
        uint64_t sum = 0;

        source = (struct source){bed->file.data, size};
        change_replay_begin(&replay, kv, outcome.moment.revision);
        assert_null(backup_moment_replay(&outcome.moment, &reader, 1, &replay, NULL, &sum));
        assert_null(change_replay_end(&replay, &outcome.stand_ins));
        outcome.keys = sum_of_keys(kv);
        outcome.all = sum_of_all(kv);
        outcome.compacted = kv_compacted(kv);
        kv_free(kv);
    }
    backup_moments_release(&moments);
    byte_buffer_release(&reader.buffer);
    return outcome;
}

static struct outcome at_time(const struct bed *bed, int64_t time_ms)
{
    return restore(bed, bed->file.size, (struct backup_wish){WISH_TIME, .time_ms = time_ms});
}

static struct outcome at_revision(const struct bed *bed, int64_t revision)
{
    return restore(bed, bed->file.size, (struct backup_wish){WISH_REVISION, .revision = revision});
}

/* ---- cases ---- */

static void test_every_moment(void **)
{
    struct bed bed;

    bed_begin(&bed);
    sample_commands(SAMPLE_KEYS | SAMPLE_LEASES | SAMPLE_USERS, take_command, &bed);
    for (size_t i = 0; i <= bed.step; i++) {
        struct outcome timed = at_time(&bed, (int64_t)i * STEP_MS + (i < bed.step ? 999 : 0));
        struct backup_wish exact = {WISH_EXACT, .revision = timed.moment.revision, .base = 1,
                                    .file = 1, .end = timed.moment.place.end};

        assert_int_equal(timed.all, bed.after[i].all);
        assert_int_equal(restore(&bed, bed.file.size, exact).all, bed.after[i].all);
        if (bed.after[i + 1].revision != bed.after[i].revision)
            assert_int_equal(at_revision(&bed, bed.after[i].revision).all, bed.after[i].all);
    }
    assert_false(at_time(&bed, (int64_t)bed.step * STEP_MS + 1).is_found);
    assert_false(at_revision(&bed, kv_revision(bed.kv) + 1).is_found);
    assert_false(at_revision(&bed, 0).is_found);
    assert_false(at_revision(&bed, kv_revision(bed.kv)).moment.is_settled);
    assert_true(at_revision(&bed, 2).moment.is_settled);
    bed_end(&bed);
}

static void test_a_snapshot_that_is_ahead_of_its_file(void **)
{
    struct bed bed;
    size_t first;

    bed_begin(&bed);
    sample_commands(SAMPLE_LEASES, take_command, &bed);
    take_snapshot(&bed);
    first = bed.step;
    sample_commands(SAMPLE_USERS, take_command, &bed);
    for (size_t i = first; i <= bed.step; i++)
        assert_int_equal(at_time(&bed, (int64_t)i * STEP_MS).all, bed.after[i].all);
    bed_end(&bed);
}

/* Checks the restore of a file that is cut off or damaged at this byte. The result must be the
 * state after the step that contains the byte, or after the step before. A step may have several
 * frames, and one complete frame is enough to give that step's state. */
static void assert_is_last_before(const struct bed *bed, const struct outcome *outcome, size_t byte)
{
    size_t step = 0;

    assert_int_equal(outcome->is_found, byte >= bed->after[0].end);
    if (!outcome->is_found)
        return;
    while (bed->after[step + 1].end <= byte)
        step++;
    assert_true(outcome->moment.place.end <= byte);
    assert_int_equal(outcome->all,
                     bed->after[step + (outcome->moment.place.end > bed->after[step].end)].all);
}

static void test_every_cut_and_flip(void **)
{
    const struct backup_wish latest = {.kind = WISH_LATEST};
    struct outcome outcome;
    struct bed bed;

    bed_begin(&bed);
    sample_commands(SAMPLE_KEYS | SAMPLE_USERS, take_command, &bed);
    for (size_t byte = 0; byte < bed.file.size; byte++) {
        outcome = restore(&bed, byte, latest);
        assert_int_equal(outcome.read, BACKUP_END);
        assert_is_last_before(&bed, &outcome, byte);
        bed.file.data[byte] ^= (uint8_t)(1u << byte % 8);
        outcome = restore(&bed, bed.file.size, latest);
        bed.file.data[byte] ^= (uint8_t)(1u << byte % 8);
        assert_int_equal(outcome.read, BACKUP_DAMAGED);
        assert_is_last_before(&bed, &outcome, byte);
    }
    memset(bed.file.data + bed.after[3].end + 20, 0, bed.file.size - bed.after[3].end - 20);
    outcome = restore(&bed, bed.file.size, latest);
    assert_int_equal(outcome.read, BACKUP_END); /* as after a loss of power */
    assert_int_equal(outcome.all, bed.after[3].all);
    bed_end(&bed);
}

static void test_a_gap_has_its_revisions_but_no_times(void **)
{
    struct feed_position left;
    uint64_t stand_ins = 0;
    size_t gap;
    struct bed bed;

    bed_begin(&bed);
    sample_commands(SAMPLE_KEYS, take_command, &bed);
    left = bed.feed.at;
    gap = bed.step;
    change_feed_close(&bed.feed);
    sample_commands(SAMPLE_LEASES | SAMPLE_USERS, take_command, &bed);
    assert_int_equal(open_feed(&bed, (struct feed_position){.revision = kv_revision(bed.kv) + 1}),
                     FEED_FOREIGN);
    assert_int_equal(open_feed(&bed, (struct feed_position){.revision = 2}), FEED_COMPACTED);
    connect_feed(&bed, left);
    for (size_t i = gap + 1; i < bed.step; i++) {
        struct outcome outcome = at_revision(&bed, bed.after[i].revision);

        assert_false(at_time(&bed, (int64_t)i * STEP_MS).is_found);
        assert_int_equal(outcome.keys, bed.after[i].keys);
        assert_true(outcome.moment.is_late);
        stand_ins += outcome.stand_ins;
    }
    assert_true(stand_ins > 0);
    assert_int_equal(at_time(&bed, (int64_t)gap * STEP_MS).all, bed.after[gap].all);
    assert_int_equal(at_time(&bed, (int64_t)bed.step * STEP_MS).all, bed.after[bed.step].all);
    bed_end(&bed);
}

static void perform(struct bed *bed, struct command command)
{
    uint8_t bytes[64];
    size_t size = command_size(&command);

    assert_true(size <= sizeof(bytes));
    command_encode(&command, bytes, size);
    take_command(bed, bytes, size);
}

static void put_until(struct bed *bed, int64_t revision)
{
    const struct kv_bytes word = {(const uint8_t *)"word", 4};

    while (kv_revision(bed->kv) < revision)
        perform(bed, (struct command){.op = COMMAND_PUT, .u.put = {.key = word, .value = word}});
}

/* The backup is at revision 4 when the store, at revision 8, is compacted at 3. */
static void check_compaction_ahead_of_the_backup(bool is_connected)
{
    struct feed_position left;
    struct bed bed;

    bed_begin(&bed);
    put_until(&bed, 4);
    perform(&bed, (struct command){.op = COMMAND_COMPACT, .u.compact = 2});
    left = bed.feed.at;
    bed.lags = true;
    if (!is_connected)
        change_feed_close(&bed.feed);
    put_until(&bed, 8);
    perform(&bed, (struct command){.op = COMMAND_COMPACT, .u.compact = 3});
    if (is_connected)
        drain(&bed);
    else
        connect_feed(&bed, left);
    for (int64_t revision = 4; revision < 8; revision++)
        assert_int_equal(at_revision(&bed, revision).compacted, 2);
    assert_int_equal(at_revision(&bed, 8).compacted, 3);
    bed_end(&bed);
}

static void test_a_lag_moves_no_compaction_into_the_past(void **)
{
    check_compaction_ahead_of_the_backup(true);
}

static void test_a_gap_moves_no_compaction_into_the_past(void **)
{
    check_compaction_ahead_of_the_backup(false);
}

static void test_a_time_is_not_restored_from_a_later_snapshot(void **)
{
    struct bed bed;
    int64_t before_ms;

    bed_begin(&bed);
    put_until(&bed, 4);
    before_ms = (int64_t)bed.step * STEP_MS;
    perform(&bed, (struct command){.op = COMMAND_COMPACT, .u.compact = 3});
    take_snapshot(&bed);
    assert_int_equal(at_time(&bed, before_ms).moment.base.full.revision, 1);
    assert_int_equal(at_time(&bed, before_ms + STEP_MS).moment.base.full.revision, 4);
    bed_end(&bed);
}

static void test_a_feed_that_always_lags_reports_compactions(void **)
{
    struct bed bed;

    bed_begin(&bed);
    bed.lags = true;
    for (int64_t revision = 1; revision < 12; revision++) {
        struct byte_buffer out = {0};

        put_until(&bed, revision + 3);
        perform(&bed, (struct command){.op = COMMAND_COMPACT, .u.compact = (uint64_t)revision});
        assert_int_equal(change_feed_fill(&bed.feed, &out), FEED_MORE);
        assert_int_equal(bed.feed.at.revision, revision + 1);
        assert_true(bed.feed.at.compacted <= bed.feed.at.revision - 3);
        assert_true(bed.feed.at.compacted >= bed.feed.at.revision - 6);
        byte_buffer_release(&out);
    }
    bed_end(&bed);
}

static void take_command_and_reconnect(void *context, const uint8_t *data, size_t size)
{
    struct bed *bed = context;
    struct feed_position left, wrong;

    take_command(bed, data, size);
    left = bed->feed.at;
    assert_true(history_is_digest(left.digest));
    change_feed_close(&bed->feed);
    connect_feed(bed, left);
    left = wrong = bed->feed.at;
    wrong.digest += 8;
    change_feed_close(&bed->feed);
    assert_int_equal(open_feed(bed, wrong), FEED_FOREIGN);
    connect_feed(bed, left);
}

static void test_the_digest_of_each_position_is_confirmed(void **)
{
    struct bed bed;

    bed_begin(&bed);
    sample_commands(SAMPLE_KEYS | SAMPLE_LEASES, take_command_and_reconnect, &bed);
    bed_end(&bed);
}

static int64_t followed_ms(const struct bed *bed)
{
    struct backup_moments moments = {.has_snapshot = is_there};
    struct source source = {bed->file.data, bed->file.size};
    struct backup_reader reader = {.context = &source, .read = read_source};
    int64_t ms;

    assert_int_equal(backup_moments_add(&moments, &reader, 1), BACKUP_END);
    ms = moments.followed_ms - moments.bases[0].followed_ms;
    backup_moments_release(&moments);
    byte_buffer_release(&reader.buffer);
    return ms;
}

static void test_a_wrong_clock_makes_nothing_older(void **)
{
    enum { YEAR = 365 * 86400 };
    static const struct {
        /* What the follower's clock shows. The clock jumps: the checks are really one second
         * apart. */
        size_t second;
        bool is_first;
        int64_t followed_ms;
    } checks[] = {{1, false, 1000},        {2, false, 2000},       {YEAR + 3, false, 3000},
                  {YEAR + 4, false, 4000}, {5, false, 4000},       {6, false, 5000},
                  {YEAR, true, 5000},      {YEAR + 1, false, 6000}};
    struct bed bed;

    bed_begin(&bed);
    for (size_t i = 0; i < sizeof(checks) / sizeof(checks[0]); i++) {
        bed.step = checks[i].second;
        bed.is_first = checks[i].is_first;
        drain(&bed);
        assert_int_equal(followed_ms(&bed), checks[i].followed_ms);
    }
    bed_end(&bed);
}

static void test_a_time_that_comes_twice_is_noticed(void **)
{
    struct bed bed;

    bed_begin(&bed);
    sample_commands(SAMPLE_KEYS, take_command, &bed);
    bed.step = 1;
    drain(&bed);
    bed.step = 2;
    drain(&bed);
    assert_int_equal(at_time(&bed, STEP_MS + 500).rival_revision, bed.after[1].revision);
    assert_int_equal(at_time(&bed, INT64_C(3) * STEP_MS).rival_revision, 0);
    bed_end(&bed);
}

static void test_a_torn_marker_counts_as_none(void **)
{
    uint8_t bytes[BACKUP_MARKER_BYTES];

    backup_marker_write(bytes, &(struct backup_marker){7, 5120, 1042});
    assert_int_equal(backup_marker_read(bytes).end, 5120);
    for (size_t i = 0; i < sizeof(bytes); i++) {
        bytes[i] ^= 1;
        assert_int_equal(backup_marker_read(bytes).file, 0);
        bytes[i] ^= 1;
    }
}

static void test_two_changes_in_one_millisecond_are_no_jump_of_the_clock(void **)
{
    struct bed bed;

    bed_begin(&bed);
    put_until(&bed, 2);
    bed.step = 0;
    put_until(&bed, 4);
    assert_int_equal(at_time(&bed, STEP_MS).moment.revision, 3);
    assert_int_equal(at_time(&bed, STEP_MS).rival_revision, 0);
    bed_end(&bed);
}

static bool is_there_unless_first(void *context, uint64_t file, const struct backup_full *full)
{
    return is_there(context, file, full) && full->revision > 1;
}

static void assert_without_first_snapshot(const struct bed *bed, int64_t revision, bool is_found,
                                          uint64_t lost_base)
{
    struct backup_moments moments = {.wish = {WISH_REVISION, .revision = revision},
                                     .has_snapshot = is_there_unless_first};
    struct source source = {bed->file.data, bed->file.size};
    struct backup_reader reader = {.context = &source, .read = read_source};
    struct backup_moment moment;

    assert_int_equal(backup_moments_add(&moments, &reader, 1), BACKUP_END);
    assert_int_equal(backup_moments_find(&moments, 0, &moment), is_found);
    assert_int_equal(moments.lost_base, lost_base);
    backup_moments_release(&moments);
    byte_buffer_release(&reader.buffer);

    /* A replacement does not hide the loss in another file that was read before. */
    source = (struct source){bed->file.data, bed->file.size};
    reader = (struct backup_reader){.context = &source, .read = read_source};
    moments.lost_base = 7;
    assert_int_equal(backup_moments_add(&moments, &reader, 1), BACKUP_END);
    assert_int_equal(moments.lost_base, lost_base != 0 ? lost_base : 7);
    backup_moments_release(&moments);
    byte_buffer_release(&reader.buffer);
}

static void test_a_lost_snapshot_is_missed_until_it_is_replaced(void **)
{
    struct bed bed;

    bed_begin(&bed);
    put_until(&bed, 3);
    assert_without_first_snapshot(&bed, 3, false, 1);
    take_snapshot(&bed);
    assert_without_first_snapshot(&bed, 3, true, 0);
    assert_without_first_snapshot(&bed, 2, false, 0);
    bed_end(&bed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_moment),
        cmocka_unit_test(test_a_snapshot_that_is_ahead_of_its_file),
        cmocka_unit_test(test_every_cut_and_flip),
        cmocka_unit_test(test_a_gap_has_its_revisions_but_no_times),
        cmocka_unit_test(test_a_lag_moves_no_compaction_into_the_past),
        cmocka_unit_test(test_a_gap_moves_no_compaction_into_the_past),
        cmocka_unit_test(test_a_time_is_not_restored_from_a_later_snapshot),
        cmocka_unit_test(test_a_feed_that_always_lags_reports_compactions),
        cmocka_unit_test(test_the_digest_of_each_position_is_confirmed),
        cmocka_unit_test(test_a_wrong_clock_makes_nothing_older),
        cmocka_unit_test(test_a_time_that_comes_twice_is_noticed),
        cmocka_unit_test(test_a_torn_marker_counts_as_none),
        cmocka_unit_test(test_two_changes_in_one_millisecond_are_no_jump_of_the_clock),
        cmocka_unit_test(test_a_lost_snapshot_is_missed_until_it_is_replaced),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
