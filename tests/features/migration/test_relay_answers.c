/* SPDX-License-Identifier: MIT */
/* test_relay_answers.c -- tests what becomes of etcd's answers to calls that decree has passed on:
 * whether they hold after a cut-over (relay_fence.h), and how many may wait for a slow client. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "move_world.h"
#include "relay_fence.h"
#include "relayed_call.h"

#define BYTES(...) \
    ((struct kv_bytes){(const uint8_t[]){__VA_ARGS__}, sizeof((uint8_t[]){__VA_ARGS__})})
#define MIB ((size_t)1 << 20)

/* ---- answers that meet a cut-over ---- */

enum { COPIED_LEASE = 100, ABSENT_LEASE, FORMER_LEASE };

static struct move_world world;

static int open_world(void **)
{
    const struct command grant = {.op = COMMAND_LEASE_GRANT, .u.lease_grant = {COPIED_LEASE, 100}};

    move_world_init(&world);
    world.is_quiet = true;
    assert_int_equal(move_apply(&world, world.backend.kv, &grant), KV_OK);
    return 0;
}

static int close_world(void **)
{
    move_world_release(&world);
    assert_false(world.verdict.failed);
    return 0;
}

/* Judges a write that etcd has accepted. `number` is both the first field of the request and the
 * second of the response, where the calls name a lease or the revision of a compaction. The third
 * field of the response is the TTL of a grant. */
static enum relayed_verdict judge_write(const char *path, int64_t number, int64_t revision)
{
    const struct relayed_answer answer = {
        .path = path,
        .is_write = true,
        .request = BYTES(0x08, (uint8_t)number),
        .response = BYTES(0x0a, 2, 0x18, (uint8_t)revision, 0x10, (uint8_t)number, 0x18, 100)};

    assert_true(number < 128 && revision < 128); /* Each is encoded in one byte. */
    return relayed_answer_judge(&answer, world.decree);
}

static void an_accepted_write_is_repeated_unless_decree_has_copied_it(void **)
{
    const char *put = "/etcdserverpb.KV/Put", *compact = "/etcdserverpb.KV/Compact";
    const char *grant = "/etcdserverpb.Lease/LeaseGrant";
    const char *revoke = "/etcdserverpb.Lease/LeaseRevoke";
    int64_t last, compacted;

    move_run_until(&world, true);
    last = kv_revision(world.decree);
    compacted = kv_compacted(world.decree);
    /* The revisions that decree makes itself are no copies of etcd's. */
    while (kv_revision(world.decree) == last)
        move_write(&world);
    assert_int_equal(judge_write(put, 0, last), RELAYED_HOLDS);
    assert_int_equal(judge_write(put, 0, last + 1), RELAYED_REPEATS);
    assert_int_equal(judge_write(grant, COPIED_LEASE, last), RELAYED_HOLDS);
    assert_int_equal(judge_write(grant, ABSENT_LEASE, last), RELAYED_REPEATS);
    assert_int_equal(judge_write(revoke, ABSENT_LEASE, last), RELAYED_HOLDS);
    assert_int_equal(judge_write(revoke, COPIED_LEASE, last), RELAYED_REPEATS);
    assert_int_equal(judge_write(compact, compacted, last), RELAYED_HOLDS);
    assert_int_equal(judge_write(compact, kv_compacted(world.decree) + 1, last), RELAYED_REPEATS);
    assert_int_equal(move_order(&world, MIGRATION_BACK), KV_OK);
    assert_int_equal(judge_write(put, 0, last), RELAYED_UNKNOWN);
}

/* Under a lock, the copied lease can end in etcd, and a client can grant its id again. */
static void a_grant_is_repeated_if_decree_has_its_id_with_another_time(void **)
{
    const struct command grant = {.op = COMMAND_LEASE_GRANT, .u.lease_grant = {FORMER_LEASE, 600}};

    assert_int_equal(move_apply(&world, world.backend.kv, &grant), KV_OK);
    move_run_until(&world, true);
    assert_int_equal(judge_write("/etcdserverpb.Lease/LeaseGrant", FORMER_LEASE, 1),
                     RELAYED_REPEATS);
}

static void enter(enum migration_phase phase)
{
    const struct command step = {
        .op = COMMAND_EXTENSION,
        .u.extension = {MIGRATION_ENTER, kv_migration(world.decree)->attempt, {phase}, {0}}};

    assert_int_equal(move_apply(&world, world.decree, &step), KV_OK);
}

static void in_a_pause_a_refusal_is_repeated_and_a_success_waits(void **)
{
    struct relayed_answer refused = {.path = "/etcdserverpb.KV/Put",
                                     .refusal = "etcdserver: permission denied"};

    assert_true(move_order(&world, MIGRATION_FOLLOW) == KV_OK &&
                move_order(&world, MIGRATION_CUT_OVER) == KV_OK);
    enter(MIGRATION_FOLLOWING);
    refused.attempt = kv_migration(world.decree)->attempt;
    assert_true(relayed_answer_is_doubtful(&refused, world.decree));
    assert_int_equal(relayed_answer_judge(&refused, world.decree), RELAYED_HOLDS);
    enter(MIGRATION_FENCED);
    assert_int_equal(relayed_answer_judge(&refused, world.decree), RELAYED_REPEATS);
    assert_int_equal(judge_write(refused.path, 0, 99), RELAYED_WAITS);

    /* The cut-over is called off. etcd keeps the data, but may still be locked. */
    enter(MIGRATION_LIFTING);
    refused.attempt = kv_migration(world.decree)->attempt;
    assert_int_equal(relayed_answer_judge(&refused, world.decree), RELAYED_REPEATS);
    assert_int_equal(judge_write(refused.path, 0, 99), RELAYED_HOLDS);
    refused.refusal = "etcdserver: requested lease not found";
    assert_false(relayed_answer_is_doubtful(&refused, world.decree));
}

/* ---- answers that wait for their client ---- */

static struct tasks tasks;
static struct relay relay;
static struct relayed_call watch;
static unsigned cancels;
static uint8_t event[MIB];

static uint64_t read_clock(void *)
{
    return 1;
}

static void cancel_in_etcd(struct upstream_call *)
{
    cancels++;
}

static void read_nothing(struct task *) {}

static int open_watch(void **)
{
    static const struct services services = {.tasks = &tasks};

    cancels = 0;
    tasks_init(&tasks, &(struct task_clock){.now_ms = read_clock, .now_ns = read_clock}, 0);
    relay = (struct relay){.services = &services, .port.cancel = cancel_in_etcd};
    watch = (struct relayed_call){.relay = &relay, .upstream = (void *)&relay, .is_stream = true};
    task_init(&watch.task, read_nothing, NULL);
    return 0;
}

static int close_watch(void **)
{
    relayed_drop_queue(&watch);
    assert_int_equal(relay.queued_bytes, 0);
    return 0;
}

/* A client resumes a watch after UNAVAILABLE. If the watch went on, the client would miss an event. */
static void assert_client_must_resume(void)
{
    assert_true(watch.has_end && watch.is_under_way && task_is_queued(&watch.task));
    assert_int_equal(watch.status, GRPC_UNAVAILABLE);
    assert_int_equal(cancels, 1);
}

static void a_watch_ends_when_too_many_events_wait(void **)
{
    for (unsigned i = 0; i < 8; i++)
        relayed_on_message(&watch, event, MIB);
    assert_false(watch.has_end);
    relayed_on_message(&watch, event, 1);
    assert_client_must_resume();
}

static void one_huge_event_may_wait_but_no_second(void **)
{
    for (unsigned i = 1; i <= 10; i++)
        relayed_on_piece(&watch, event, MIB, i == 10);
    assert_false(watch.has_end);
    relayed_on_piece(&watch, event, MIB, false);
    assert_client_must_resume();
    assert_int_equal(watch.spools.bytes, 10 * MIB);
}

static void a_full_relay_ends_only_a_watch_that_is_behind(void **)
{
    const size_t bytes_of_others = 33 * MIB;

    relay.queued_bytes += bytes_of_others;
    relayed_on_message(&watch, event, 1);
    watch.taken = watch.cleared = watch.queue.size;
    relayed_forget_taken(&watch);
    assert_int_equal(relay.queued_bytes, bytes_of_others);
    relayed_on_message(&watch, event, 1);
    assert_false(watch.has_end);
    relayed_on_message(&watch, event, 1);
    assert_client_must_resume();
    relay.queued_bytes -= bytes_of_others;
}

static void lose_answer_of(const char *path)
{
    static struct grpc_call call;

    for (call.method_index = 0; strcmp(call_method(&call)->path, path) != 0;)
        call.method_index++;
    watch.call = &call;
    watch.is_stream = false;
    watch.is_unary = watch.queue.failed = true;
    relayed_on_message(&watch, event, 1);
}

static void a_write_without_room_for_its_answer_is_not_to_be_repeated(void **)
{
    lose_answer_of("/etcdserverpb.KV/Range");
    assert_int_equal(watch.status, GRPC_UNAVAILABLE);
    lose_answer_of("/etcdserverpb.KV/Txn");
    assert_null(strstr(watch.text, "try again"));
    assert_int_equal(watch.status, GRPC_UNKNOWN);
}

#define WITH_WORLD(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)
#define WITH_WATCH(name) cmocka_unit_test_setup_teardown(name, open_watch, close_watch)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_WORLD(an_accepted_write_is_repeated_unless_decree_has_copied_it),
        WITH_WORLD(a_grant_is_repeated_if_decree_has_its_id_with_another_time),
        WITH_WORLD(in_a_pause_a_refusal_is_repeated_and_a_success_waits),
        WITH_WATCH(a_watch_ends_when_too_many_events_wait),
        WITH_WATCH(a_write_without_room_for_its_answer_is_not_to_be_repeated),
        WITH_WATCH(one_huge_event_may_wait_but_no_second),
        WITH_WATCH(a_full_relay_ends_only_a_watch_that_is_behind)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
