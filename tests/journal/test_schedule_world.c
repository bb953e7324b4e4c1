/* SPDX-License-Identifier: MIT */
/* test_schedule_world.c -- drives the journal's schedule at random, as its owner, its workers and their disk.
 *
 * A worker looks for a job only when its sleep has ended, and the owner takes news only when it was woken. So a lost
 * wake-up is a failure here, and not a delay. After each step the world checks that nobody sleeps on work, and it checks
 * each job against the rules of journal_schedule.h. In the end the disk heals, and all requests must be served. */
#include "schedule_bed.h"

#include "prng.h"

#define SEEDS 300u
#define ACTIONS 400u
#define SECOND (1000 * MS)

static struct world {
    struct prng prng;
    uint32_t seed;
    uint32_t faults; /* in percent of the jobs */

    /* These are the facts on the disk. */
    decree_lsn written, durable, sealed;
    decree_lsn cut_allowed, cut_done; /* a first_lsn that a complete checkpoint has, and a cut */
    bool has_failed, is_lost, is_missing, is_damaged, is_permitted, is_full;
    enum { ABSENT, ORDERED, MADE, SPOILT } segment;
    struct journal_sizes sizes;

    /* These are the owner's requests, and what it was told. */
    decree_lsn appended, awaited, members_after;
    uint32_t members_asked, members_kept, fetches_asked, fetches_served, sends_asked, sends_served;
    bool is_woken, awaits_report, has_pieces;
    struct schedule_news told;
    struct store_error trouble;

    bool is_asleep[WORKERS_END];
} world;

static bool chance(uint32_t percent)
{
    return prng_below(&world.prng, 100) < percent;
}

static struct job *job_of(enum worker worker)
{
    return &schedule.workers[worker].job;
}

/* ---- nobody sleeps on work ---- */

static void check_sleep(enum worker worker)
{
    struct journal_schedule probe = schedule;
    uint64_t until_ns = schedule.workers[worker].asleep_until_ns;
    const struct job *job;

    if ((schedule.wakes & 1u << worker) != 0)
        world.is_asleep[worker] = false;
    assert_int_equal(world.is_asleep[worker], until_ns != 0);
    if (until_ns <= now_ns || (worker == WORKER_WRITER && job_of(WORKER_OWNER)->type != JOB_NONE))
        return;
    if (worker == WORKER_WRITER && schedule.flush_is_due)
        return; /* The owner's flush follows. */
    job = schedule_next(&probe, worker, until_ns - 1);
    /* Records that nobody awaits, and that came during a direct write, wait for its seal's time. */
    if (job != NULL && (job->type != JOB_WRITE || world.awaited > world.written ||
                        until_ns > schedule.synced_ns + IDLE_NS))
        fail_msg("seed %u: a job of type %d is due before its worker wakes", world.seed, job->type);
}

static void check_owner_knows_all(void)
{
    struct journal_schedule probe = schedule;
    const struct journal_state *known = &schedule.policy.state;

    schedule_take_news(&probe, &news);
    assert_false(news.has_trouble || news.has_report);
    assert_int_equal(world.told.synced, world.durable);
    assert_int_equal(known->is_permitted, world.is_permitted);
    assert_int_equal(known->is_damaged, world.is_damaged);
    assert_int_equal(known->is_cutting, probe.policy.state.is_cutting);
    assert_int_equal(known->sizes.bytes, world.sizes.bytes);
    if (schedule.write_wanted != 0)
        assert_true(world.told.released >= schedule.write_wanted ||
                    world.told.released == world.written);
}

static void check_all(void)
{
    for (enum worker worker = WORKER_WRITER; worker < WORKERS_END; worker++)
        check_sleep(worker);
    world.is_woken = world.is_woken || (schedule.wakes & 1u << WORKER_OWNER) != 0;
    schedule.wakes = 0;
    if (!world.is_woken)
        check_owner_knows_all();
}

/* ---- the workers ---- */

static void check_write(const struct job *job)
{
    assert_int_equal(job->u.write.records[0].lsn, world.written + 1);
    assert_int_equal(job->u.write.records[job->u.write.count - 1].lsn,
                     world.written + job->u.write.count);
    assert_int_equal(job->u.write.has_order, world.segment != ABSENT);
}

static void check_job(enum worker worker, const struct job *job)
{
    enum job_type type = job->type;

    assert_int_equal(job->began_ns, now_ns);
    if (worker == WORKER_WRITER)
        assert_int_equal(job_of(WORKER_OWNER)->type, JOB_NONE);
    if (world.has_failed)
        assert_true(type == JOB_FAIL || type == JOB_DROP_SEGMENT || type == JOB_DROP_CHECKPOINT);
    if (world.is_lost)
        assert_true(type == JOB_FAIL || type == JOB_CHECK || type == JOB_RENEW ||
                    type == JOB_DROP_SEGMENT || type == JOB_TAKE_SEGMENT);
    if (type == JOB_WRITE || type == JOB_DIRECT)
        check_write(job);
    if (type == JOB_DIRECT)
        assert_true(world.durable == world.written && job_of(WORKER_WRITER)->type == JOB_NONE);
    if (type == JOB_SYNC)
        assert_int_equal(job->u.sync.count, world.written - world.durable);
    if (type == JOB_SEAL)
        assert_true(world.sealed < world.durable && world.durable == world.appended);
    if (type == JOB_FAIL)
        assert_true(job->u.failure->fatal);
    if (type == JOB_FETCH) {
        assert_int_equal(job->u.fetch.fetch.to, ++world.fetches_served);
        assert_true(job->u.fetch.fetch.first <= world.written + 1);
    }
    if (type == JOB_SEND)
        assert_int_equal(job->u.send.offset, ++world.sends_served);
    if (type == JOB_MEMBERS)
        assert_true(world.members_after <= world.durable);
    if (type == JOB_CUT || type == JOB_MAKE_ROOM)
        assert_true(job->u.cut.first_lsn <= world.cut_allowed);
    if (type == JOB_MAKE_ROOM) {
        assert_true(world.is_full);
        assert_int_equal(job->u.cut.tail_bytes + job->u.cut.spare_bytes, 0);
        world.is_full = false;
    }
    if (type == JOB_RENEW) {
        assert_true(world.is_missing);
        world.is_missing = false;
    }
    if (type == JOB_ORDER_SEGMENT) {
        assert_int_equal(world.segment, ABSENT);
        assert_true(job->u.cut.tail_bytes >= TAIL_BYTES);
    }
    if (type == JOB_FILL)
        assert_int_equal(job->u.fill.bytes, schedule.limits.fill_bytes);
    if (type == JOB_TAKE_SEGMENT) {
        assert_true(world.segment >= MADE);
        assert_int_equal(job->u.is_made, world.segment == MADE);
        world.segment = ABSENT;
    }
}

/* Lets the job fail, if it is of a kind that can. Returns true if it has failed. */
static bool spoil(struct job *job)
{
    enum job_type type = job->type;
    bool seeks_room = type == JOB_WRITE || type == JOB_MEMBERS || type == JOB_FILL;
    int cause = chance(50) ? ENOSPC : EMFILE;

    if (!seeks_room && type != JOB_DIRECT && type != JOB_SYNC && type != JOB_PERMIT &&
        type != JOB_CHECK && type != JOB_PIECE && type != JOB_FINISH)
        return false;
    if (type == JOB_SYNC && !chance(10))
        return false;
    job->outcome.result = store_error_set(&job->error, DECREE_IO, cause, "it fails");
    job->error.fatal = type == JOB_SYNC;
    world.has_failed = world.has_failed || job->error.fatal;
    world.is_full = world.is_full || (seeks_room && cause == ENOSPC);
    world.is_lost = world.is_lost || type == JOB_CHECK;
    if (type == JOB_CHECK)
        world.is_missing = false;
    if (type == JOB_FILL)
        world.segment = SPOILT;
    return true;
}

static void write_records(struct job *job)
{
    job->outcome.lacks_segment = job->type == JOB_WRITE && job->u.write.has_order && chance(30);
    if (job->outcome.lacks_segment)
        return;
    job->outcome.count = job->type == JOB_WRITE && chance(30) ? 1 : job->u.write.count;
    job->outcome.is_direct = true;
    job->outcome.wants_segment = chance(20);
    world.written += job->outcome.count;
}

static void work(struct job *job)
{
    enum job_type type = job->type;
    struct job_outcome *outcome = &job->outcome;

    if (type == JOB_WRITE || type == JOB_DIRECT)
        write_records(job);
    if (type == JOB_SYNC || type == JOB_DIRECT)
        world.sizes.bytes = world.durable = world.written;
    if (type == JOB_SEAL)
        world.sealed = world.durable;
    if (type == JOB_MEMBERS)
        memcpy(&world.members_kept, job->u.members.members.contents->data, sizeof(uint32_t));
    if (type == JOB_PERMIT)
        world.is_permitted = true;
    if ((type == JOB_CUT || type == JOB_MAKE_ROOM) && job->u.cut.first_lsn != 0)
        world.cut_done = job->u.cut.first_lsn;
    if ((type == JOB_CUT || type == JOB_MAKE_ROOM) && chance(30)) {
        outcome->bytes = 100;
        world.sizes.bytes += 1000;
    }
    if (type == JOB_SEND)
        *outcome = (struct job_outcome){.number = 7, .digest = 9, .bytes = 100};
    if (type == JOB_SEND || type == JOB_CHECK) {
        outcome->is_damaged = chance(world.faults);
        world.is_damaged = world.is_damaged || outcome->is_damaged;
    }
    if (type == JOB_CHECK) {
        world.is_lost = false;
        world.is_missing = outcome->wants_renewal = chance(world.faults);
    }
    outcome->is_complete = (type == JOB_ORDER_SEGMENT || type == JOB_FILL || type == JOB_FINISH) &&
                           chance(50);
    outcome->is_named = type == JOB_FINISH && !outcome->is_complete;
    outcome->has_flushed = chance(50);
    if (type == JOB_ORDER_SEGMENT && outcome->is_complete)
        world.segment = schedule.is_stopping || world.has_failed ? SPOILT : ORDERED;
    if (type == JOB_FILL && outcome->is_complete)
        world.segment = MADE;
    if (type == JOB_DROP_SEGMENT)
        world.segment = SPOILT;
    outcome->sizes = world.sizes;
}

static void finish(enum worker worker)
{
    struct job *job = job_of(worker);
    bool has_answer = job->type == JOB_FETCH || job->type == JOB_SEND;

    job->outcome = (struct job_outcome){.result = 0};
    if (!chance(world.faults) || !spoil(job))
        work(job);
    done(worker);
    if (has_answer)
        assert_true(schedule.wakes & 1u << WORKER_OWNER);
    if (worker == WORKER_OWNER)
        world.is_woken = true;
}

/* Returns false if the worker sleeps on. */
static bool move(enum worker worker)
{
    struct job *job;

    if (job_of(worker)->type != JOB_NONE) {
        finish(worker);
    } else if (worker != WORKER_OWNER && schedule.workers[worker].asleep_until_ns <= now_ns) {
        job = schedule_next(&schedule, worker, now_ns);
        world.is_asleep[worker] = job == NULL;
        if (job != NULL)
            check_job(worker, job);
        else
            assert_true(schedule.workers[worker].asleep_until_ns > now_ns);
    } else {
        return false;
    }
    check_all();
    return true;
}

/* ---- the owner ---- */

static void hear_news(void)
{
    struct schedule_news *told = &world.told;

    schedule_take_news(&schedule, told);
    world.is_woken = false;
    assert_int_equal(told->synced, world.durable);
    assert_in_range(told->released, world.durable, world.written);
    if (told->has_trouble)
        world.trouble = told->trouble;
    if (!told->has_report)
        return;
    assert_true(world.awaits_report);
    world.awaits_report = false;
    world.has_pieces = told->report.code == 0 && schedule.checkpoint.order.piece != NULL;
    if (told->report.code == 0 && !world.has_pieces) {
        world.cut_allowed = schedule.checkpoint.order.cut.first_lsn;
        world.is_damaged = false;
        assert_true(schedule.policy.state.is_cutting);
    }
}

static void serve_owner(void)
{
    if (schedule.flush_is_due && job_of(WORKER_OWNER)->type == JOB_NONE) {
        const struct job *job = schedule_flush(&schedule, now_ns);

        assert_false(schedule.flush_is_due);
        if (job != NULL)
            check_job(WORKER_OWNER, job);
    }
    if (world.is_woken)
        hear_news();
    check_all();
}

static void ask_for_records(void)
{
    static const struct decree_record records[3] = {{.lsn = 0}};
    uint32_t count = 1 + (uint32_t)prng_below(&world.prng, 3);
    decree_lsn sync_lsn = chance(70) ? world.appended + count : 0;

    assert_int_equal(schedule_append(&schedule, records, count, sync_lsn, now_ns),
                     !world.has_failed);
    world.appended += world.has_failed ? 0 : count;
    if (sync_lsn != 0)
        world.awaited = world.appended;
}

static void ask_for_checkpoint(void)
{
    static const struct decree_value piece = {.size = 4, .data = (const uint8_t *)"DSUM"};
    struct checkpoint_order order = {.piece = &piece, .first = !world.has_pieces};

    if (world.has_pieces && chance(70))
        order = (struct checkpoint_order){.cut.first_lsn = chance(80) ? world.told.synced : 0};
    schedule_checkpoint(&schedule, &order);
    world.awaits_report = true;
}

static void ask(void)
{
    uint64_t kind = prng_below(&world.prng, 16);

    if (kind == 0 && world.fetches_asked - world.fetches_served < SCHEDULE_FETCHES_MAX) {
        schedule_fetch(&schedule, &(struct decree_fetch){++world.fetches_asked, world.appended + 1,
                                                         world.appended + 1});
    } else if (kind == 1) {
        schedule_send(&schedule, &(struct send_order){.to = 2, .offset = ++world.sends_asked});
    } else if (kind == 2) {
        world.members_asked++;
        world.awaited = world.members_after = world.appended;
        schedule_members(&schedule, &(struct journal_members){
                                        .contents = decree_value_copy(&world.members_asked, 4)});
    } else if (kind == 3) {
        schedule_permit(&schedule);
    } else if (kind == 4) {
        schedule_keep_tail(&schedule, prng_below(&world.prng, 4) * TAIL_BYTES);
    } else if (kind == 5 && chance(30)) {
        schedule_trim(&schedule);
        world.is_full = true;
    } else if (kind <= 8 && !world.awaits_report) {
        ask_for_checkpoint();
    } else {
        ask_for_records();
    }
    check_all();
}

/* ---- a life ---- */

static void settle(void)
{
    for (bool is_busy = true; is_busy;) {
        serve_owner();
        is_busy = false;
        for (enum worker worker = WORKER_OWNER; worker < WORKERS_END; worker++)
            is_busy = move(worker) || is_busy;
    }
}

/* Runs without faults for two minutes, which is longer than any pause of the schedule. */
static void heal(void)
{
    world.faults = 0;
    for (uint64_t step_ns = MS; step_ns < 64 * SECOND; step_ns *= 2) {
        now_ns += step_ns;
        settle();
    }
}

static void expect_all_served(void)
{
    assert_int_equal(world.trouble.code, 0);
    assert_int_equal(world.told.synced, world.appended);
    assert_int_equal(world.sealed, world.appended);
    assert_int_equal(world.members_kept, world.members_asked);
    assert_true(schedule_has_kept_members(&schedule));
    assert_int_equal(world.fetches_served, world.fetches_asked);
    assert_int_equal(world.sends_served, world.sends_asked);
    assert_int_equal(world.cut_done, world.cut_allowed);
    assert_int_equal(world.segment, ABSENT);
    assert_false(world.awaits_report || world.is_full || world.is_missing);
    assert_false(schedule.policy.state.is_cutting);
}

/* A stop waits for no timer. */
static void expect_clean_stop(void)
{
    bool is_sound = !world.has_failed && !world.is_lost;

    world.faults = 0;
    (void)move(WORKER_OWNER);
    schedule_stop(&schedule);
    check_all();
    settle();
    assert_int_not_equal(world.segment, ORDERED);
    for (enum worker worker = WORKER_WRITER; worker < WORKERS_END; worker++)
        assert_true(schedule_has_ended(&schedule, worker));
    if (is_sound) {
        assert_int_equal(world.durable, world.appended);
        assert_int_equal(world.members_kept, world.members_asked);
    }
}

static void live(uint32_t seed)
{
    const struct schedule_limits limits = {.idle_ns = IDLE_NS,
                                           .second_ns = SECOND,
                                           .check_ns = seed % 3 * 100 * MS,
                                           .hold_ns = SECOND,
                                           .weight = 1,
                                           .tail_bytes = TAIL_BYTES,
                                           .spare_bytes = seed % 2 * TAIL_BYTES,
                                           .fill_bytes = 4096,
                                           .fetch_slots = 64};

    world = (struct world){.seed = seed, .faults = seed % 4 * 8, .durable = seed};
    world.written = world.sealed = world.appended = world.told.synced = seed;
    world.is_asleep[WORKER_SEGMENTS] = limits.check_ns == 0;
    world.is_asleep[WORKER_CHECKPOINTS] = true;
    prng_init(&world.prng, seed);
    now_ns = SECOND;
    schedule_init(&schedule, &limits,
                  &(struct schedule_start){
                      .lsn = seed, .needed_lsn = 1, .is_direct = true, .is_flushed = seed % 5 > 0});
    for (uint32_t i = 0; i < ACTIONS; i++) {
        if (chance(12))
            ask();
        else if (chance(20))
            serve_owner();
        else if (chance(10))
            now_ns += prng_below(&world.prng, chance(90) ? 5 : 300) * MS;
        else
            (void)move(chance(50) ? WORKER_WRITER : WORKER_OWNER + prng_below(&world.prng, 4));
    }
    if (chance(50)) {
        heal();
        assert_int_equal(world.trouble.fatal, world.has_failed);
        if (!world.has_failed)
            expect_all_served();
    }
    expect_clean_stop();
    schedule_release(&schedule);
}

static void test_nobody_sleeps_on_work_and_no_job_breaks_a_rule(void **)
{
    for (uint32_t seed = 1; seed <= SEEDS; seed++)
        live(seed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nobody_sleeps_on_work_and_no_job_breaks_a_rule)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
