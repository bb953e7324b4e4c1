/* SPDX-License-Identifier: MIT */
/* test_load.c -- feeds calls and writes to a member's meters, with a fake clock, and checks which
 * clients and keys the findings name. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "grpc_wire.h"
#include "insight_inside.h"
#include "kv_help.h"

#define TICK_MS 200u
#define QUOTA_BYTES 4000000
#define SLOW_MS 100u
#define ANN "ann:1001"
#define BOB "bob:2002"

static struct world {
    uint64_t now_ms;
    struct tasks tasks;
    struct kv *kv;
    struct backend backend;
    struct services services;
    struct insight *insight;
    struct channel_peer peer;
    unsigned lines;
    char last_line[512];
} world;

static uint64_t read_ms(void *context)
{
    return ((struct world *)context)->now_ms;
}

static uint64_t read_ns(void *context)
{
    return read_ms(context) * 1000000;
}

static const struct kv *kv_of(struct backend *)
{
    return world.kv;
}

static const struct channel_peer *peer_of(const struct grpc_call *)
{
    return &world.peer;
}

static void on_line(void *, enum decree_log_level, const char *event, const char *details)
{
    world.lines++;
    (void)snprintf(world.last_line, sizeof(world.last_line), "%s %s", event, details);
}

static int open_world(void **)
{
    static const struct backend_ops OPS = {.kv = kv_of};
    static const struct logger LOGGER = {NULL, DECREE_LOG_WARN, on_line};
    static const struct settings SETTINGS = {.slow_keys_ms = SLOW_MS, .slow_call_ms = 300};

    world = (struct world){.now_ms = 1000,
                           .kv = kv_new(NULL),
                           .backend.ops = &OPS,
                           .services.backend = &world.backend,
                           .insight = calloc(1, sizeof(struct insight))};
    if (world.kv == NULL || world.insight == NULL)
        return 1;
    tasks_init(&world.tasks, &(struct task_clock){&world, read_ms, read_ns, NULL}, 0);
    world.insight->services = &world.services;
    world.insight->findings.insight = world.insight;
    world.insight->findings.self = shown_text("n1");
    load_meter_init(&world.insight->meter, &SETTINGS, &LOGGER, world.now_ms);
    growth_init(&world.insight->growth, &world.backend, &world.tasks, QUOTA_BYTES);
    return 0;
}

static int close_world(void **)
{
    growth_release(&world.insight->growth);
    free(world.insight);
    kv_free(world.kv);
    return 0;
}

static void pass(uint64_t ms)
{
    for (uint64_t end_ms = world.now_ms + ms; world.now_ms < end_ms;) {
        world.now_ms += TICK_MS;
        load_meter_tick(&world.insight->meter, world.now_ms);
        growth_tick(&world.insight->growth, world.insight->has_alarm);
        tasks_turn(&world.tasks);
    }
}

static void forget(void)
{
    pass((uint64_t)PERIODS * PERIOD_MS);
}

/* Reports `count` equal calls about the key jobs/17. Each takes `ms`, and its answer has `bytes`. */
static void calls(const char *client, const char *name, unsigned count, uint64_t bytes, uint64_t ms)
{
    static const struct grpc_wire WIRE = {.peer = peer_of};
    static const struct grpc_method UNARY = {.stream = NULL};
    uint8_t request[] = "\x0a\007jobs/17";
    struct byte_buffer in = {.data = request, .size = sizeof(request) - 1};
    struct grpc_call call = {.wire = &WIRE,
                             .in = &in,
                             .method = &UNARY,
                             .is_local = true,
                             .is_forwarded = strncmp(client, "proxy:", 6) == 0,
                             .received_bytes = in.size,
                             .sent_bytes = bytes};

    while (strcmp(strrchr(method_table[call.method_index].path, '.') + 1, name) != 0)
        call.method_index++;
    (void)snprintf(world.peer.address, sizeof(world.peer.address), "%s", client);
    while (count-- > 0)
        load_meter_count(&world.insight->meter, &call, GRPC_OK, ms);
}

static void write_key(const char *key, size_t size)
{
    static const uint8_t VALUE[16000];
    const struct command command = {.op = COMMAND_PUT,
                                    .u.put = {.key = text(key), .value = {VALUE, size}}};
    struct kv_result result = apply(world.kv, &command);

    world.backend.on_command(world.backend.command_context, command_size(&command), &result);
}

static void write_folder(const char *folder, unsigned count)
{
    char key[32];

    for (unsigned i = 0; i < count; i++) {
        (void)snprintf(key, sizeof(key), "%s%u", folder, i);
        write_key(key, 16000);
    }
    pass(1000);
}

static void compact(void)
{
    (void)apply(world.kv, &(struct command){.op = COMMAND_COMPACT,
                                            .u.compact = (uint64_t)kv_revision(world.kv)});
}

static size_t judge(void)
{
    struct findings *findings = &world.insight->findings;

    findings->count = 0;
    findings_of_growth(findings, &(struct backend_status){.storage_quota_bytes = QUOTA_BYTES});
    findings_of_clients(findings, false);
    return findings->count;
}

static void expect_words(const char *said, const char *words)
{
    if (strstr(said, words) == NULL)
        fail_msg("'%s' lacks '%s'", said, words);
}

static void expect_only(enum severity severity, const char *words)
{
    assert_int_equal(judge(), 1);
    expect_words(world.insight->findings.list[0].text, words);
    assert_int_equal(world.insight->findings.list[0].severity, severity);
}

/* ---- calls ---- */

static void calls_count_for_a_minute(void **)
{
    const struct load_meter *meter = &world.insight->meter;
    const struct amounts both = {{5, 45, 700, 8}};
    struct amounts total;

    calls(ANN, "KV/Range", 3, 100, 2);
    pass(31000);
    calls(BOB, "KV/Put", 2, 200, 1);
    total = load_meter_total(meter, PERIODS - 1);
    assert_memory_equal(&total, &both, sizeof(both));
    assert_int_equal(load_meter_total(meter, 2).of[LOAD_CALLS], 2);
    assert_in_range(load_meter_covered_ms(meter, 2), 11000, 11001);
    assert_in_range(load_meter_covered_ms(meter, PERIODS - 1), 31000, 31001);
    pass(60000);
    assert_int_equal(load_meter_total(meter, PERIODS - 1).of[LOAD_CALLS], 2);
    pass(PERIOD_MS);
    assert_int_equal(load_meter_total(meter, PERIODS - 1).of[LOAD_CALLS], 0);
    assert_memory_equal(&meter->sums, &both, sizeof(both));
}

static void samples_estimate_a_flood_and_miss_no_large_or_slow_call(void **)
{
    struct amounts total;

    calls(ANN, "KV/Put", 10000, 0, 0);
    calls(BOB, "KV/Range", 1, 70000, 0);
    calls(BOB, "KV/Range", 1, 0, 50);
    total = load_meter_total(&world.insight->meter, 0);
    assert_in_range(total.of[LOAD_CALLS], 9700, 10002);
    assert_int_equal(total.of[LOAD_SENT], 70000);
    assert_int_equal(total.of[LOAD_MS], 50);
}

/* Returns the times of a period's slowest calls as a set, with one bit for each millisecond. */
static unsigned slowest_times(uint32_t age)
{
    unsigned set = 0;

    for (size_t i = 0; i < SLOWEST_PER_PERIOD; i++)
        set |= 1u << load_meter_slowest(&world.insight->meter, age)[i].ms;
    return set & ~1u;
}

static void each_period_keeps_its_eight_slowest_calls(void **)
{
    static const uint64_t TIMES[] = {9, 3, 11, 5, 10, 6, 8, 7, 4, 2};

    for (size_t i = 0; i < sizeof(TIMES) / sizeof(TIMES[0]); i++)
        calls(ANN, "KV/Put", 1, 0, TIMES[i]);
    pass(PERIOD_MS);
    calls(ANN, "KV/Put", 1, 0, 1);
    assert_int_equal(slowest_times(1), 0xffu << 4);
    assert_int_equal(slowest_times(0), 1u << 1);
    forget();
    assert_int_equal(slowest_times(0) | slowest_times(1), 0);
}

static void one_slow_client_leaves_room_for_others_in_the_log(void **)
{
    calls(ANN, "KV/Put", 1, 0, SLOW_MS - 1);
    calls(ANN, "Lease/LeaseGrant", 1, 0, SLOW_MS); /* A call without keys may take longer. */
    assert_int_equal(world.lines + judge(), 0);
    calls(ANN, "KV/Put", 10, 0, SLOW_MS);
    assert_int_equal(world.lines, 3);
    calls(BOB, "KV/Put", 1, 20, 250);
    assert_string_equal(world.last_line,
                        "slow_request ms=250 method=KV/Put client=" BOB " user=\"\" key=\"jobs/17\""
                        " range_end=\"\" request_bytes=9 answer_bytes=20 status=OK suppressed=7");
    pass(10000);
    calls(ANN, "KV/Put", 1, 0, SLOW_MS);
    expect_words(world.last_line, "suppressed=0");
    expect_only(SEVERITY_NOTICE, "12 slow requests within a minute. The slowest, KV/Put of " BOB);
    calls(ANN, "KV/Put", 200, 0, 0); /* Among many quick calls, a few slow ones are no finding. */
    assert_int_equal(judge(), 0);
    forget();
    calls(ANN, "KV/Put", 2, 0, SLOW_MS);
    assert_int_equal(judge(), 0);
    forget();
    assert_int_equal(judge(), 0);
}

static void a_client_is_named_only_for_a_heavy_load(void **)
{
    static const struct {
        const char *method;
        unsigned count; /* within ten seconds */
        uint64_t bytes, ms;
        enum severity severity;
        const char *words; /* NULL: there is no finding */
    } LOADS[] = {
        {"KV/Range", 4, 2000000, .words = NULL},
        {"KV/Range", 5, 700000, .words = NULL},
        {"KV/Range", 60, 90000, .words = NULL},
        {"KV/Put", 5, 800000, .words = NULL},
        {"KV/Range", 5, 800000, 0, SEVERITY_WARNING, ANN " calls KV/Range on \"jobs/\" at n1"},
        {"KV/Txn", 40, 100000, 0, SEVERITY_WARNING, "again and again: 40 times within a minute"},
        {"KV/Range", 2, 9000000, .words = NULL},
        {"KV/Range", 3, 9000000, 0, SEVERITY_WARNING, "and 100 % of its bytes"},
        {"KV/Range", 40, 10, 50, .words = NULL},
        {"KV/Range", 60, 10, 50, SEVERITY_WARNING, "50 ms for each call"},
        {"KV/Range", 900, 10, .words = NULL},
        {"KV/Range", 1500, 10, 0, SEVERITY_NOTICE, "100 % of the member's calls"},
        {"KV/Put", 4500, 10, .words = NULL},
        {"KV/Put", 6000, 10, 0, SEVERITY_NOTICE, "calls KV/Put"},
        {"KV/Put", 11000, 10, 0, SEVERITY_WARNING, "calls KV/Put"},
    };

    for (size_t i = 0; i < sizeof(LOADS) / sizeof(LOADS[0]); i++) {
        forget();
        calls(ANN, LOADS[i].method, LOADS[i].count, LOADS[i].bytes, LOADS[i].ms);
        if (LOADS[i].words != NULL)
            expect_only(LOADS[i].severity, LOADS[i].words);
        else if (judge() > 0)
            fail_msg("load %zu: %s", i, world.insight->findings.list[0].text);
    }
    calls("ann:1002", "KV/Put", 11000, 10, 0); /* A pool of connections is probably intended. */
    expect_only(SEVERITY_NOTICE, "The client ann calls KV/Put");
}

static void the_clients_of_a_proxy_are_not_one_that_polls(void **)
{
    calls("proxy:1", "KV/Range", 11000, 200000, 0);
    expect_only(SEVERITY_NOTICE, "The client proxy calls KV/Range");
    expect_words(world.insight->findings.list[0].advice, "many clients");
    forget();
    calls("ann:1", "KV/Range", 4, 800000, 0);
    calls("ann:2", "KV/Range", 4, 800000, 0);
    expect_only(SEVERITY_NOTICE, "The client ann calls KV/Range");
    calls("ann:2", "KV/Range", 4, 800000, 0);
    assert_int_equal(judge(), 2);
    assert_int_equal(world.insight->findings.list[0].severity, SEVERITY_WARNING);
    expect_words(world.insight->findings.list[0].text, "The client ann:2");
}

/* ---- keys ---- */

static void a_key_grows_after_seven_rises_in_a_row(void **)
{
    pass(TICK_MS);
    for (unsigned i = 0; i < 10; i++)
        write_key("list", 1024);
    for (size_t kib = 2; kib <= 8; kib++) {
        assert_int_equal(judge(), 0);
        write_key("list", kib << 10);
        pass(1000);
    }
    expect_only(SEVERITY_WARNING, "\"list\" grows: its value has reached 8.0 KiB. About 17 writes");
    write_key("list", 8190);
    expect_only(SEVERITY_WARNING, "\"list\" grows");
    write_key("list", 8000);
    assert_int_equal(judge(), 0);
}

/* Applies 2 MB of writes after a tick with these slots, and returns the number of findings. */
static size_t findings_after(uint64_t wait_ms, uint64_t applied_slot, uint64_t cluster_slot)
{
    pass(wait_ms);
    growth_follow_cluster(&world.insight->growth, applied_slot, cluster_slot);
    for (unsigned i = 0; i < 130; i++)
        write_key("app/state", 16000);
    pass(TICK_MS);
    return judge();
}

static void catching_up_is_no_growth(void **)
{
    assert_int_equal(findings_after(TICK_MS, 0, GROWTH_SLOT_UNKNOWN), 0);
    assert_int_equal(findings_after(TICK_MS, 100, 1000), 0);
    assert_int_equal(findings_after(TICK_MS, 999, 1100), 0);
    assert_int_equal(findings_after(60000, 1000, 2000), 0); /* the goal was a minute old */
    assert_int_equal(findings_after(TICK_MS, 2000, 2100),
                     1); /* a busy member is always a little behind */
    forget();
    assert_int_equal(findings_after(TICK_MS, 2050, 9000),
                     0); /* it was held up, as by a full disk */
    assert_int_equal(findings_after(TICK_MS, 9000, 9000), 1);
}

static void the_replay_of_the_journal_is_no_growth(void **)
{
    for (size_t round = 0; round < 2; round++) {
        for (unsigned i = 0; i < 130; i++)
            write_key("app/state", 16000);
        pass(30000);
        assert_int_equal(judge(), round);
    }
    expect_only(SEVERITY_WARNING, "is rewritten often, with a value of 16 KiB. About 130 writes");
    forget();
    assert_int_equal(judge(), 0);
}

static void a_prefix_may_grow_while_compactions_keep_up(void **)
{
    forget();
    write_folder("logs/", 130);
    expect_only(SEVERITY_WARNING,
                "The prefix \"logs/\" grows: about 130 writes have added 2.0 MiB");
    pass(10000);
    expect_only(SEVERITY_NOTICE, "without a compaction, the quota is reached in");
    compact();
    pass(9000);
    write_folder("logs/", 1);
    compact();
    pass(TICK_MS);
    assert_int_equal(growth_horizon_ms(&world.insight->growth), 20000);
    assert_int_equal(judge(), 0);
    pass(30000);
    assert_int_equal(growth_horizon_ms(&world.insight->growth), 60000);
}

static void a_full_store_is_blamed_on_what_came_last(void **)
{
    char said[GROWTH_TEXT_BYTES];

    pass(TICK_MS);
    assert_false(growth_name_culprit(&world.insight->growth, said));
    write_folder("old/", 180);
    write_folder("new/a/b/", 60);
    forget();
    assert_true(growth_name_culprit(&world.insight->growth, said));
    assert_string_equal(said, "The prefix \"new/a/\" has grown most of late.");
    world.insight->has_alarm = true;
    pass(10000);
    assert_true(growth_name_culprit(&world.insight->growth, said));
    expect_words(said, "The prefix \"new/a/b/\" has grown most: it holds 938 KiB");
    world.insight->has_alarm = false;
    pass(TICK_MS);
    assert_true(growth_name_culprit(&world.insight->growth, said));
    expect_words(said, "of late");
}

#define IN_WORLD(test) cmocka_unit_test_setup_teardown(test, open_world, close_world)

/* ---- the log ---- */

static struct event_log history;

/* Lets time pass, logs a line unless `event` is NULL, and returns the gravest finding of the log. */
static struct finding logged_after(uint64_t ms, const char *event, const char *details)
{
    struct findings *findings = &world.insight->findings;

    world.insight->own_event_log = &history;
    pass(ms);
    if (event != NULL)
        recent_warnings_add(&history.warnings, event, details);
    recent_warnings_tick(&history.warnings, world.now_ms);
    findings->count = 0;
    findings_of_log(findings);
    return findings->count > 0 ? findings->list[0] : (struct finding){.kind = NULL};
}

static void any_warning_that_is_repeated_is_a_finding(void **)
{
    static const char LINE[] = "key=\"k\" reason=\"it is \033wet\" hint=\"dry it\" suppressed=3";
    const struct finding *first = world.insight->findings.list;

    memset(&history, 0, sizeof(history));
    world.insight->findings.audience = AUDIENCE_ROOT;
    world.insight->first_reading_ms = world.now_ms;
    assert_null(logged_after(0, "flag_adjusted", "").kind);
    assert_null(logged_after(1000, "leader_lost", "").kind);
    assert_null(logged_after(1000, "disk_slow", "").kind);
    assert_int_equal(logged_after(1000, "rain", LINE).severity, SEVERITY_NOTICE);
    assert_int_equal(logged_after(1000, "rain", LINE).severity, SEVERITY_NOTICE);
    assert_int_equal(logged_after(10000, "rain", LINE).severity, SEVERITY_WARNING);
    assert_string_equal(first->text, "n1 keeps logging rain: it is ?wet (key=\"k\").");
    assert_string_equal(first->advice, "Hint: dry it.");
    assert_int_equal(logged_after(30000, NULL, NULL).severity, SEVERITY_NOTICE);
    assert_int_equal(logged_after(31000, "rain", LINE).severity, SEVERITY_WARNING);
    world.insight->findings.audience = AUDIENCE_USER;
    assert_int_equal(logged_after(61000, NULL, NULL).severity, SEVERITY_WARNING);
    assert_string_equal(first->text, "n1 keeps logging rain.");
    world.insight->findings.audience = AUDIENCE_STRANGER;
    assert_null(strstr(logged_after(0, NULL, NULL).advice, "dry"));
    assert_null(logged_after(10000, NULL, NULL).kind);
}

static void a_flood_of_reasons_hides_no_other_warning(void **)
{
    memset(&history, 0, sizeof(history));
    (void)logged_after(0, "rain", "reason=\"1 mm\"");
    (void)logged_after(10000, "rain", "reason=\"25 mm\"");
    for (char line[] = "reason=a"; line[7] <= 'z'; line[7]++)
        (void)logged_after(TICK_MS, "flood", line);
    assert_string_equal(world.insight->findings.list[0].text, "n1 keeps logging rain.");
    assert_int_equal(world.insight->findings.list[1].severity, SEVERITY_WARNING);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_WORLD(calls_count_for_a_minute),
        IN_WORLD(any_warning_that_is_repeated_is_a_finding),
        IN_WORLD(a_flood_of_reasons_hides_no_other_warning),
        IN_WORLD(samples_estimate_a_flood_and_miss_no_large_or_slow_call),
        IN_WORLD(each_period_keeps_its_eight_slowest_calls),
        IN_WORLD(one_slow_client_leaves_room_for_others_in_the_log),
        IN_WORLD(a_client_is_named_only_for_a_heavy_load),
        IN_WORLD(the_clients_of_a_proxy_are_not_one_that_polls),
        IN_WORLD(a_key_grows_after_seven_rises_in_a_row),
        IN_WORLD(catching_up_is_no_growth),
        IN_WORLD(the_replay_of_the_journal_is_no_growth),
        IN_WORLD(a_prefix_may_grow_while_compactions_keep_up),
        IN_WORLD(a_full_store_is_blamed_on_what_came_last),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
