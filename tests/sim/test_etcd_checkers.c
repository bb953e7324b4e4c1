/* SPDX-License-Identifier: MIT */
/* test_etcd_checkers.c -- each checker of `decree sim --etcd` accepts a right history, and fails on a wrong one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "etcd_checks.h"
#include "sim_choice.h"
#include "sim_etcd.h"

#define BYTES(text) ((struct kv_bytes){(const uint8_t *)(text), strlen(text)})

static struct world world;
static struct verdict verdict;
static struct etcd_checks checks;
static struct kv *kv; /* a real store that applies the same commands */
static struct kv_result result;

static int setup(void **)
{
    world_init(&world, 1);
    verdict = (struct verdict){.failed = false};
    etcd_checks_init(&checks, &world, &verdict);
    kv = kv_new(NULL);
    return 0;
}

static int teardown(void **)
{
    kv_free(kv);
    etcd_checks_release(&checks);
    world_release(&world);
    return verdict.failed ? -1 : 0;
}

/* Asserts that no checker has failed so far, and that `call` makes the checker with this name
 * fail. */
#define assert_fails(name, call)                     \
    do {                                             \
        assert_string_equal(verdict.text, "");       \
        call;                                        \
        assert_true(verdict.failed);                 \
        assert_string_equal(verdict.checker, name);  \
        verdict = (struct verdict){.failed = false}; \
    } while (0)

static struct check_call call_of(const struct model_op *op, unsigned user)
{
    return (struct check_call){
        op, {user, UINT32_MAX}, checks.model.step, world.now_ns, 1, 0, checks.lessors[1].awake_ms,
        0};
}

static struct check_call offer(struct command command, unsigned user)
{
    struct model_op *op = model_new(&checks.model.heap, sizeof(*op));
    struct check_call call = call_of(op, user);

    model_op_of_command(&checks.model.heap, &command, op);
    assert_true(check_write_offered(&checks, &call));
    return call;
}

static void decide(struct command command)
{
    uint8_t bytes[256];

    command.caller.kind = CALLER_SERVER;
    command_encode(&command, bytes, command_size(&command));
    etcd_checks_step(&checks, checks.model.step + 1, 1, bytes, command_size(&command));
    kv_apply(kv, bytes, command_size(&command), &result);
}

static struct check_call perform(struct command command)
{
    struct check_call call = offer(command, MODEL_ROOT);

    decide(command);
    return call;
}

static struct command put(const char *key, const char *value, int64_t lease)
{
    return (struct command){.op = COMMAND_PUT,
                            .u.put = {.key = BYTES(key), .value = BYTES(value), .lease = lease}};
}

static struct check_call grant(int64_t id, uint64_t seconds)
{
    return perform((struct command){.op = COMMAND_LEASE_GRANT, .u.lease_grant = {id, seconds}});
}

static void expire(int64_t id)
{
    decide(
        (struct command){.op = COMMAND_LEASE_EXPIRE, .u.lease_expire = {id, checks.model.stamp}});
}

static void note_remaining(int64_t id, uint64_t seconds)
{
    decide((struct command){.op = COMMAND_LEASE_CHECKPOINT,
                            .u.checkpoint = {.stamp = checks.model.stamp,
                                             .leases = &(struct command_lease_grant){id, seconds},
                                             .lease_count = 1}});
}

static void change_auth(enum auth_action action, const char *user, const char *role,
                        const char *key)
{
    perform(
        (struct command){.op = COMMAND_AUTH,
                         .u.auth = {.action = action,
                                    .user = BYTES(user),
                                    .role = BYTES(role),
                                    .permission = {.access = AUTH_READ_WRITE, .key = BYTES(key)}}});
    assert_int_equal(model_now(&checks.model)->error, KV_OK);
}

/* Enables authentication, with a user u1 who may use the key k1. */
static void enable_auth(void)
{
    change_auth(AUTH_USER_ADD, "root", "", "");
    change_auth(AUTH_USER_GRANT_ROLE, "root", "root", "");
    change_auth(AUTH_USER_ADD, "u1", "", "");
    change_auth(AUTH_ROLE_ADD, "", "r1", "");
    change_auth(AUTH_ROLE_GRANT, "", "r1", "k1");
    change_auth(AUTH_USER_GRANT_ROLE, "u1", "r1", "");
    change_auth(AUTH_ENABLE, "", "", "");
}

static const struct model_op get_k1 = {.kind = COMMAND_RANGE, .key = "k1", .end = ""};

/* ---- txns and rights ---- */

static void a_read_shows_a_state_of_its_time(void **)
{
    struct check_call early = call_of(&get_k1, MODEL_ROOT), late;

    perform(put("k1", "v", 0));
    late = call_of(&get_k1, MODEL_ROOT);
    check_answered(&checks, &early, "range count 0 @1");
    check_answered(&checks, &late, "range [k1 v c2 m2 n1 l0] count 1 @2");
    assert_fails("txns", check_answered(&checks, &late, "range count 0 @1"));
    assert_fails("txns", check_answered(&checks, &early, "range [k1 w c2 m2 n1 l0] count 1 @2"));
}

static void a_write_has_one_slot_and_its_result(void **)
{
    struct check_call call = offer(put("k1", "v", 0), MODEL_ROOT);

    assert_fails("txns", check_answered(&checks, &call, "put @2"));
    decide(put("k1", "v", 0));
    assert_fails("txns", check_answered(&checks, &call, "put @3"));
    assert_fails("txns", check_refused(&checks, &call, false));
    check_answered(&checks, &call, "put @2");
    assert_fails("txns", check_answered(&checks, &call, "put @2"));
    assert_fails("txns", decide(put("k1", "v", 0)));
    call = offer(put("k1", "w", 0), MODEL_ROOT);
    check_refused(&checks, &call, false);
    assert_fails("txns", decide(put("k1", "w", 0)));
}

static void a_revocation_ends_all_access(void **)
{
    struct check_watch watch = {.key = "k1", .end = "", .next = 2};
    struct check_event event = {.pair = {"k1", BYTES("v"), 2, 2, 1, 7}};
    struct check_call call;

    enable_auth();
    watch.call = call = call_of(&get_k1, 1);
    check_answered(&checks, &call, "range count 0 @1");
    assert_fails("rights", check_refused(&checks, &call, true));
    change_auth(AUTH_ROLE_REVOKE, "", "r1", "k1");
    call = call_of(&get_k1, 1);
    check_refused(&checks, &call, true);
    assert_fails("rights", check_answered(&checks, &call, "range count 0 @1"));
    grant(7, 5);
    offer(put("k1", "v", 7), 1);
    assert_fails("rights", decide(put("k1", "v", 7)));
    assert_fails("rights", check_watch_events(&checks, &watch, 2, &event, 1, false));
    world.now_ns = SIM_SECOND;
    call = call_of(NULL, 1);
    assert_fails("rights", check_lease_renewed(&checks, &call, 7, 5));
    assert_fails("rights", check_lease_told(&checks, &call, 7, 3, 5, " k1"));
}

/* ---- watches ---- */

static void receive(struct check_watch watch, int64_t revision, const struct check_event *events,
                    size_t count)
{
    check_watch_events(&checks, &watch, revision, events, count, false);
}

static void events_are_ordered_whole_and_without_gaps(void **)
{
    struct check_watch watch = {.key = "k1", .end = "k9", .next = 2};
    const struct check_event events[] = {{.pair = {"k1", BYTES("v"), 2, 2, 1, 0}},
                                         {.pair = {"k2", BYTES("w"), 3, 3, 1, 0}},
                                         {.pair = {.key = "k1", .mod = 4}},
                                         {.pair = {.key = "k2", .mod = 4}}};

    perform(put("k1", "v", 0));
    perform(put("k2", "w", 0));
    perform((struct command){.op = COMMAND_DELETE_RANGE,
                             .u.delete_range = {.key = BYTES("k1"), .range_end = BYTES("k9")}});
    receive(watch, 4, events, 4);
    assert_fails("watches", receive(watch, 3, events + 1, 1));
    assert_fails("watches", receive(watch, 4, events, 3));
    assert_fails("watches", receive(watch, 3, events, 1));
    assert_fails("watches", check_watch_complete(&checks, &watch, 2));
    check_watch_events(&checks, &watch, 3, events, 2, false);
    assert_fails("watches", receive(watch, 4, events + 1, 3));
    watch.no_delete = true;
    assert_fails("watches", receive(watch, 4, events + 2, 2));
    watch.no_delete = false;
    watch.prev_kv = true;
    assert_fails("watches", receive(watch, 4, events + 2, 2));
}

static void mark(struct check_watch watch, int64_t revision)
{
    check_watch_progress(&checks, &watch, revision);
}

static void marks_and_cancellations_are_true(void **)
{
    struct check_watch watch = {.key = "k2", .end = "", .next = 3};

    perform(put("k1", "v", 0));
    perform(put("k1", "w", 0));
    perform(put("k2", "x", 0));
    mark(watch, 2);
    mark(watch, 3);
    assert_fails("watches", mark(watch, 1));
    assert_fails("watches", mark(watch, 4));
    perform((struct command){.op = COMMAND_COMPACT, .u.compact = 3});
    assert_fails("watches", check_watch_compacted(&checks, &watch, 3));
    assert_fails("watches", check_watch_compacted(&checks, &watch, 4));
    watch.next = 2;
    check_watch_compacted(&checks, &watch, 3);
    watch = (struct check_watch){.key = "k2", .end = "", .call = call_of(NULL, MODEL_ROOT)};
    assert_fails("watches", check_watch_created(&checks, &watch, 3));
}

/* ---- leases ---- */

static void no_lease_ends_before_its_promise(void **)
{
    struct check_call call = grant(1, 2), renewal;

    grant(2, 2);
    grant(3, 2);
    for (int64_t id = 1; id <= 3; id++)
        check_lease_granted(&checks, &call, id);
    assert_fails("leases", note_remaining(3, 1));
    world.now_ns = 1900 * SIM_MILLISECOND;
    renewal = call_of(NULL, MODEL_ROOT);
    assert_fails("leases", check_lease_renewed(&checks, &renewal, 1, 0));
    assert_fails("leases", check_leases_listed(&checks, &renewal, (int64_t[]){1, 2}, 2));
    assert_fails("leases", expire(1));
    world.now_ns = 2 * SIM_SECOND;
    expire(2);
    assert_fails("leases", check_lease_renewed(&checks, &renewal, 2, 2));
}

static void prove(uint64_t asked_ms, uint64_t arrived_ms)
{
    check_lessor_runs(&checks, 1, asked_ms);
    world.now_ns = asked_ms * SIM_MILLISECOND;
    check_lessor_asks(&checks, 1);
    check_lessor_runs(&checks, 1, arrived_ms);
    world.now_ns = arrived_ms * SIM_MILLISECOND;
    check_lessor_is_proven(&checks, 1);
}

static void a_renewal_needs_a_quick_and_recent_proof(void **)
{
    struct check_call call;

    grant(1, 5);
    decide((struct command){.op = COMMAND_LEASE_RENEW});
    world.now_ns = SIM_SECOND;
    call = call_of(NULL, MODEL_ROOT);
    prove(900, 990);
    assert_fails("leases", check_lease_renewed(&checks, &call, 1, 5));
    prove(960, 1000);
    check_lease_renewed(&checks, &call, 1, 5);
    assert_fails("leases", check_lease_renewed(&checks, &call, 2, 0));
    world.now_ns = 2 * SIM_SECOND;
    call = call_of(NULL, MODEL_ROOT);
    prove(2000, 2251);
    check_lease_renewed(&checks, &call, 2, 0);
    assert_fails("leases", check_lease_renewed(&checks, &call, 1, 5));
}

static void a_pause_of_the_leader_does_not_count(void **)
{
    grant(1, 1);
    check_lessor_step(&checks, 1);
    check_lessor_runs(&checks, 1, 5000);
    assert_fails("leases", check_lessor_expires(&checks, 1, 1));
    check_lessor_runs(&checks, 1, 5500);
    check_lessor_expires(&checks, 1, 1);
}

static void leaders_leave_each_other_a_grace(void **)
{
    struct check_call call;

    grant(1, 1);
    grant(2, 1);
    decide((struct command){.op = COMMAND_LEASE_RENEW});
    world.now_ns = 1100 * SIM_MILLISECOND;
    assert_fails("leases", expire(1));
    prove(1100, 1100);
    call = call_of(NULL, MODEL_ROOT);
    check_lease_renewed(&checks, &call, 2, 1);
    call.node = 2;
    assert_fails("leases", check_lease_renewed(&checks, &call, 2, 1));
    assert_fails("leases",
                 decide((struct command){.op = COMMAND_LEASE_EXPIRE, .u.lease_expire = {3, 99}}));
}

static void a_lease_ends_in_a_steady_cluster(void **)
{
    struct check_call call = grant(1, 2);

    checks.steady_ns = 0;
    world.now_ns = call.sent_ns = 2 * SIM_SECOND;
    assert_int_equal(check_leases_end(&checks), 1);
    assert_fails("leases", check_lease_told(&checks, &call, 1, 1, 2, NULL));
    world.now_ns = 3 * SIM_SECOND;
    assert_fails("leases", check_leases_end(&checks));
    expire(1);
    grant(2, 10);
    world.now_ns = 10 * SIM_SECOND;
    assert_fails("leases", check_leases_end(&checks));
    note_remaining(2, 3);
    assert_int_equal(check_leases_end(&checks), 1);
}

/* ---- locks and hashes ---- */

static void only_the_oldest_key_holds_a_lock(void **)
{
    static const struct model_op keys = {.kind = COMMAND_RANGE, .key = "a0/", .end = "a00"};
    const struct command_compare made = {
        .target = COMPARE_CREATE, .key = BYTES("a0/1"), .number = 2};
    const struct command deletion = {.op = COMMAND_DELETE_RANGE, .u.delete_range.key = made.key};
    struct check_call call = call_of(&keys, MODEL_ROOT);

    perform(put("a0/1", "", 0));
    perform(put("a0/2", "", 0));
    check_lock_won(&checks, &call, "a0/1", 3);
    assert_fails("locks", check_lock_won(&checks, &call, "a0/2", 3));
    assert_fails("locks", check_lock_won(&checks, &call, "a0/3", 0));
    assert_fails("locks", decide((struct command){.op = COMMAND_TXN,
                                                  .u.txn = {&made, &deletion, NULL, 1, 1, 0}}));
    check_lock_won(&checks, &call, "a0/2", 4);
}

static void stores_are_equal_to_the_model_and_to_each_other(void **)
{
    const struct command history[] = {put("k1", "other", 0), put("k1", "w", 0)};
    struct kv *other = kv_new(NULL);
    uint8_t bytes[64];

    perform(put("k1", "v", 0));
    perform(history[1]);
    check_applied(&checks, 1, 2, &result);
    check_store(&checks, 1, 2, kv);
    assert_fails("hashes", check_applied(&checks, 1, 1, &result));
    for (size_t step = 1; step <= 2; step++) {
        command_encode(&history[step - 1], bytes, command_size(&history[step - 1]));
        kv_apply(other, bytes, command_size(&history[step - 1]), &result);
        assert_fails("hashes", check_store(&checks, 2, step, other));
    }
    kv_free(other);
}

/* ---- whole runs ---- */

static struct sim_result run(char **words)
{
    struct sim_options options;
    struct sim_choice choice;
    struct sim_result outcome;
    struct sim_trace trace;

    assert_null(sim_choice_parse(&choice, words));
    assert_null(sim_choice_options(&choice, &options));
    sim_trace_init(&trace, stdout, SIM_TRACE_NOTHING, (unsigned)options.nodes);
    sim_etcd_run(&options, &trace, &outcome);
    return outcome;
}

static void a_seed_repeats_its_run(void **)
{
    char *words[] = {"--etcd", "--seed", NULL, "--users", "200ms", NULL};
    char *seeds[] = {"1", "2", "3"};
    uint64_t before = 0;

    for (size_t i = 0; i < 3; i++) {
        words[2] = seeds[i];
        assert_int_not_equal(run(words).digest, before);
        before = run(words).digest;
        assert_int_equal(run(words).digest, before);
    }
}

static void a_cluster_that_cannot_answer_is_not_live(void **)
{
    char *words[] = {"--etcd", "--calm", "--delay", "60s", NULL};

    assert_string_equal(run(words).verdict.checker, "liveness");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_read_shows_a_state_of_its_time),
        TEST(a_write_has_one_slot_and_its_result),
        TEST(a_revocation_ends_all_access),
        TEST(events_are_ordered_whole_and_without_gaps),
        TEST(marks_and_cancellations_are_true),
        TEST(no_lease_ends_before_its_promise),
        TEST(a_renewal_needs_a_quick_and_recent_proof),
        TEST(a_pause_of_the_leader_does_not_count),
        TEST(leaders_leave_each_other_a_grace),
        TEST(a_lease_ends_in_a_steady_cluster),
        TEST(only_the_oldest_key_holds_a_lock),
        TEST(stores_are_equal_to_the_model_and_to_each_other),
        TEST(a_seed_repeats_its_run),
        TEST(a_cluster_that_cannot_answer_is_not_live),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
