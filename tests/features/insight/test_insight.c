/* SPDX-License-Identifier: MIT */
/* test_insight.c -- the pure parts behind diagnose, top, du and events. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "call_failures.h"
#include "etcd.h"
#include "event_sentences.h"
#include "insight_inside.h"
#include "monitor.h"
#include "prng.h"
#include "request_keys.h"
#include "shown.h"
#include "top_k.h"
#include "usage_scan.h"

static struct kv_bytes bytes_of(const char *text)
{
    return (struct kv_bytes){(const uint8_t *)text, strlen(text)};
}

static bool is_text(struct kv_bytes bytes, const char *text)
{
    return bytes.size == strlen(text) &&
           (bytes.size == 0 || memcmp(bytes.data, text, bytes.size) == 0);
}

/* ---- counters ---- */

static void a_heavy_label_keeps_its_row_among_any_number_of_others(void **)
{
    static struct top_k table;
    const struct amounts one = {{1}};
    char label[2 * TOP_K_LABEL_BYTES];

    memset(label, 'x', sizeof(label));
    for (unsigned i = 0; i < 10000; i++) {
        memcpy(label, &i, sizeof(i));
        assert_int_equal(top_k_add(&table, label, sizeof(label), 1, &one)->label_size,
                         TOP_K_LABEL_BYTES);
        if (i >= 5000 && i % 20 == 0)
            (void)top_k_add(&table, "heavy", 5, 1, &one);
    }
    assert_int_equal(table.count, TOP_K_ROWS);
    assert_int_equal(top_k_sum(&table, top_k_add(&table, "heavy", 5, 1, &one), 0).of[0], 251);
    for (unsigned i = 0; i < PERIODS; i++) {
        assert_int_equal(table.count, TOP_K_ROWS);
        top_k_advance(&table);
    }
    assert_int_equal(table.count, 0);
}

static void a_request_gives_its_key_and_never_its_value(void **)
{
    /* These are encoded requests whose value comes before the key. The txn also compares a
     * value. */
    static const char PUT[] = "\x12\003###\x0a\003key";
    static const char TXN[] = "\x0a\x08\x3a\003###\x1a\001k"
                              "\x12\x0c\x12\x0a\x12\003###\x0a\003key";
    const struct kv_bytes messages[] = {bytes_of(PUT), bytes_of(TXN)};

    for (size_t i = 0; i < 2; i++) {
        for (size_t size = 1; size <= messages[i].size; size++) {
            struct request_keys keys = request_keys_find(i == 0 ? METHOD_HAS_KEY : METHOD_HAS_TXN,
                                                         (struct kv_bytes){messages[i].data, size});

            assert_true(keys.key.size == 0 || memcmp(keys.key.data, "key", keys.key.size) == 0);
            assert_true(size < messages[i].size || is_text(keys.key, "key"));
            assert_int_equal(keys.range_end.size, 0);
        }
    }
    assert_true(is_text(key_prefix(bytes_of("/registry/pods/a/b")), "/registry/pods/"));
    assert_true(is_text(key_prefix(bytes_of("jobs/17/state")), "jobs/"));
    assert_true(is_text(key_prefix(bytes_of("session:ab")), "session:"));
}

static void the_keys_of_any_bytes_lie_within_them(void **)
{
    static const uint8_t LIKELY[] = {0x0a, 0x12, 0x1a, 0x22, 0x08, 0, 1, 2, 4, 6, 0x80, 0xff};
    struct prng prng;

    prng_init(&prng, 1);
    for (unsigned round = 0; round < 20000; round++) {
        size_t size = 1 + (size_t)prng_below(&prng, 24);
        uint8_t *data = malloc(size);
        struct request_keys keys;

        assert_non_null(data);
        for (size_t i = 0; i < size; i++)
            data[i] = LIKELY[prng_below(&prng, sizeof(LIKELY))];
        keys = request_keys_find(round % 2 == 0 ? METHOD_HAS_TXN : METHOD_HAS_RANGE,
                                 (struct kv_bytes){data, size});
        assert_true(keys.key.size == 0 ||
                    (keys.key.data > data && keys.key.data + keys.key.size <= data + size));
        assert_true(key_prefix(keys.key).size <= keys.key.size);
        free(data);
    }
}

static void a_users_text_stays_text(void **)
{
    uint8_t noise[1000];
    char copy[6];

    assert_string_equal(shown_text("a\033[2J\n\"\\`\xc3\xa4\xc2\x9b\xe2\x80\xae\xff").text,
                        "a\\x1b[2J\\x0a\\x22\\x5c\\x60\xc3\xa4\\xc2\\x9b\\xe2\\x80\\xae\\xff");
    memset(noise, 0, sizeof(noise));
    assert_non_null(strstr(shown_bytes(noise, sizeof(noise)).text, "\\x00..."));
    shown_copy(copy, sizeof(copy), "a\033bc\xc3\xa4");
    assert_string_equal(copy, "a?bc");
}

/* ---- du, against a list of all changes ---- */

#define KEYS 125u
#define CHANGES_MAX 4000u

static struct {
    struct kv *kv;
    struct prng prng;
    char keys[KEYS][8];
    size_t count;
    struct change {
        unsigned key;
        int64_t revision;
        size_t size; /* the size of the value */
        bool is_put;
    } changes[CHANGES_MAX];
    bool is_alive[KEYS];
} model;

static void apply(const struct command *command)
{
    static uint8_t bytes[256];
    size_t size = command_size(command);
    struct kv_result result;

    assert_true(size <= sizeof(bytes));
    command_encode(command, bytes, size);
    kv_apply(model.kv, bytes, size, &result);
    assert_int_equal(result.error, KV_OK);
}

static void change_key(unsigned key, bool is_put)
{
    static const uint8_t VALUE[100];
    size_t size = is_put ? (size_t)prng_below(&model.prng, sizeof(VALUE)) : 0;
    struct kv_bytes name = bytes_of(model.keys[key]);

    if (is_put)
        apply(&(struct command){.op = COMMAND_PUT, .u.put = {.key = name, .value = {VALUE, size}}});
    else if (model.is_alive[key])
        apply(&(struct command){.op = COMMAND_DELETE_RANGE, .u.delete_range.key = name});
    else
        return;
    assert_true(model.count < CHANGES_MAX);
    model.changes[model.count++] = (struct change){key, kv_revision(model.kv), size, is_put};
    model.is_alive[key] = is_put;
}

static void change_any_key(unsigned first, unsigned count)
{
    unsigned key = first + (unsigned)prng_below(&model.prng, count);

    change_key(key, prng_below(&model.prng, 4) != 0);
}

static void compact(void)
{
    apply(&(struct command){.op = COMMAND_COMPACT, .u.compact = (uint64_t)kv_revision(model.kv)});
}

/* Computes the usage of a prefix from the list of all changes. Of the changes up to the
 * compacted revision, two kinds still count: each value that was current at that revision, and a
 * deletion made in exactly that revision. */
static struct kv_usage model_usage(struct kv_bytes prefix)
{
    int64_t compacted = kv_compacted(model.kv);
    bool has_later[KEYS] = {false}, has_current[KEYS] = {false};
    struct kv_usage sum = {0};

    for (size_t i = model.count; i-- > 0;) {
        const struct change *change = &model.changes[i];
        const char *key = model.keys[change->key];
        bool is_live = change->is_put && !has_later[change->key];
        bool is_kept = change->revision >= compacted ||
                       (change->is_put && !has_current[change->key]);

        has_later[change->key] = true;
        has_current[change->key] = has_current[change->key] || change->revision <= compacted;
        if (!is_kept || strncmp(key, (const char *)prefix.data, prefix.size) != 0)
            continue;
        sum.keys += is_live;
        sum.revisions++;
        *(is_live ? &sum.live_bytes : &sum.history_bytes) += strlen(key) + change->size;
    }
    return sum;
}

static void assert_usage(const struct kv_usage *usage, struct kv_bytes prefix)
{
    struct kv_usage expected = model_usage(prefix);

    assert_int_equal(usage->keys, expected.keys);
    assert_int_equal(usage->live_bytes, expected.live_bytes);
    assert_int_equal(usage->history_bytes, expected.history_bytes);
    assert_int_equal(usage->revisions, expected.revisions);
}

static struct kv_bytes name_of(const struct usage_entry *entry)
{
    return (struct kv_bytes){entry->name, entry->size};
}

static struct usage_scan *scan_of(const char *prefix, uint32_t limit)
{
    struct usage_scan *scan = usage_scan_new(&(struct usage_options){
        .prefix = bytes_of(prefix), .separator = '/', .depth = 3, .limit = limit});

    assert_non_null(scan);
    return scan;
}

static int model_open(void **)
{
    memset(&model, 0, sizeof(model));
    model.kv = kv_new(NULL);
    prng_init(&model.prng, 7);
    for (unsigned i = 0; i < KEYS; i++)
        (void)snprintf(model.keys[i], sizeof(model.keys[i]), "%c/%u/%u", 'a' + i / 25, i / 5 % 5,
                       i % 5);
    return model.kv == NULL;
}

static int model_close(void **)
{
    kv_free(model.kv);
    return 0;
}

/* The keys below "c/" change during the scan, so the scan's result for them is not compared. All
 * other prefixes must match the model. */
static void a_scan_equals_the_model_while_the_store_changes(void **)
{
    for (unsigned round = 0; round < 8; round++) {
        struct usage_scan *scan = scan_of("", round < 4 ? 100 : 9);
        unsigned steps = 0;

        if (round % 3 == 1)
            compact();
        for (unsigned i = 0; i < 300; i++)
            change_any_key(0, i % 3 == 0 ? 2 : KEYS);
        for (; usage_scan_step(scan, model.kv); steps++) {
            change_any_key(50, 25);
            (void)kv_tidy(model.kv);
        }
        assert_true(steps > 3);
        assert_int_equal(scan->folders.count, round < 4 ? 30 : 9);
        for (uint32_t i = 0; i < scan->folders.count; i++) {
            const struct usage_entry *folder = &scan->folders.entries[i];

            assert_true(folder->depth == 1 || (i > 0 && folder[-1].name[0] == folder->name[0]));
            if (folder->name[0] != 'c')
                assert_usage(&folder->usage, name_of(folder));
        }
        assert_memory_equal(scan->keys[USAGE_MOST_REWRITTEN].entries[0].name, "a/0/", 4);
        usage_scan_free(scan);
        scan = scan_of("c/", 1);
        while (usage_scan_step(scan, model.kv))
            continue;
        assert_usage(&scan->total, bytes_of("c/"));
        usage_scan_free(scan);
    }
}

static void a_compaction_within_the_history_of_a_key_does_not_hide_it(void **)
{
    struct usage_scan *scan = scan_of("", 10);

    for (unsigned i = 0; i < 200; i++)
        change_key(0, true);
    assert_true(usage_scan_step(scan, model.kv));
    compact();
    while (usage_scan_step(scan, model.kv))
        continue;
    assert_usage(&scan->total, bytes_of(""));
    usage_scan_free(scan);
}

static void pages_list_each_name_of_a_level_once(void **)
{
    char next[8] = "";
    unsigned seen = 0;

    for (unsigned i = 0; i < KEYS; i++)
        change_key(i, true);
    do {
        struct usage_scan *scan = usage_scan_new(
            &(struct usage_options){bytes_of("b/"), bytes_of(next), '/', 1, 2, .lists = true});

        assert_non_null(scan);
        while (usage_scan_step(scan, model.kv))
            continue;
        for (uint32_t i = 0; i < scan->folders.count; i++) {
            assert_int_equal(scan->folders.entries[i].name[2], '0' + seen++);
            assert_usage(&scan->folders.entries[i].usage, name_of(&scan->folders.entries[i]));
        }
        (void)snprintf(next, sizeof(next), "%.*s", (int)scan->reader.key.size,
                       (const char *)scan->reader.key.data);
        usage_scan_free(scan);
    } while (next[0] != '\0');
    assert_int_equal(seen, 5);
}

/* ---- the list of events ---- */

#define EVENT_BYTES ((size_t)512)

static struct event_log written, loaded;
static uint8_t file[EVENT_LOG_BYTES];
static const struct event_log_entry *events[EVENT_LOG_PLACES];

static void remember(const char *kind, unsigned subject, uint64_t at_ms)
{
    char text[16];

    (void)snprintf(text, sizeof(text), "%u", subject);
    event_log_add(&written, at_ms, &(struct event_log_news){DECREE_LOG_WARN, kind, text, "a\nb"});
}

static size_t load(size_t size)
{
    memset(&loaded, 0, sizeof(loaded));
    event_log_load(&loaded, file, size);
    return event_log_list(&loaded, events);
}

static void damage_costs_only_the_places_that_it_hits(void **)
{
    memset(&written, 0, sizeof(written));
    for (unsigned i = 0; i < 3; i++)
        remember("kind", i, 1000 + i);
    event_log_add_figures(&written, &(struct figures){{5, 6, 7}});
    for (uint32_t page = 0; page < EVENT_LOG_PAGES; page++)
        event_log_write_page(&written, page, file + (size_t)page * EVENT_LOG_PAGE_BYTES);
    assert_int_equal(load(sizeof(file)), 3);
    assert_memory_equal(loaded.events, written.events, sizeof(loaded.events));
    assert_memory_equal(loaded.figures, written.figures, sizeof(loaded.figures));
    assert_string_equal(events[0]->text, "a?b");
    assert_int_equal(loaded.next_figures, 1);
    for (size_t at = 0; at < 3 * EVENT_BYTES; at++) {
        assert_int_equal(load(at), at / EVENT_BYTES);
        file[at] ^= (uint8_t)(1u << at % 8);
        assert_int_equal(load(3 * EVENT_BYTES), 2);
        file[at] ^= (uint8_t)(1u << at % 8);
        assert_int_equal(loaded.events[at / EVENT_BYTES].number, 0);
        assert_memory_equal(events[1], &written.events[events[1]->number - 1], sizeof(*events[1]));
    }
    for (size_t at = EVENT_LOG_PLACES * EVENT_BYTES, end = at + 128; at < end; at++) {
        file[at] ^= 0x10;
        assert_int_equal(load(end), 3);
        assert_int_equal(loaded.figures[0].of[FIGURE_READS], 0);
        file[at] ^= 0x10;
    }
}

static void a_flood_of_events_pushes_out_no_other_kind(void **)
{
    memset(&written, 0, sizeof(written));
    remember("rare", 0, 1);
    for (unsigned i = 0; i < 100; i++)
        remember("repeated", 0, 2 + i);
    assert_int_equal(event_log_list(&written, events), 5);
    assert_int_equal(events[4]->count, 97);
    for (unsigned i = 0; i < 2 * EVENT_LOG_PLACES; i++)
        remember("flood", i, 200 + i);
    assert_int_equal(event_log_list(&written, events), EVENT_LOG_PLACES);
    assert_string_equal(events[0]->kind, "rare");
}

static void each_kind_of_event_has_a_sentence(void **)
{
    struct member_event event = {.node = "n1", .peer = "n \"2\"", .text = "a=$b", .number = 7};

    for (event.kind = MEMBER_STARTED; event.kind < MEMBER_EVENT_KINDS; event.kind++) {
        memset(&written, 0, sizeof(written));
        event_log_tell(&written, 1, &event);
        assert_int_equal(event_log_list(&written, events) + written.link_breaks[7] +
                             written.link_replacements[7],
                         1);
        if (event.kind == MEMBER_CHECKPOINT_REFUSED)
            assert_string_equal(events[0]->text, "n1 has refused the state from n \"2\": a=$b.");
    }
}

static void a_leader_that_is_found_again_is_news_only_after_a_loss(void **)
{
    const struct member_event leads = {MEMBER_LEADER_CHANGED, .peer = "n2", .number = 2};

    memset(&written, 0, sizeof(written));
    event_log_tell(&written, 1, &leads);
    event_log_tell(&written, 2, &leads);
    assert_int_equal(event_log_list(&written, events), 1);
    remember("leader_lost", 0, 3);
    event_log_tell(&written, 4, &leads);
    assert_int_equal(event_log_list(&written, events), 3);
}

/* ---- links and disks ---- */

static struct monitor monitor;
static struct monitor_reading reading;
static unsigned changes[MONITOR_STALLED + 1];

static void on_change(void *, enum monitor_change change, uint32_t, uint64_t)
{
    changes[change]++;
}

static void pass(unsigned ticks, bool link_works, uint64_t sync_ms)
{
    while (ticks-- > 0) {
        reading.now_ms += 200;
        reading.due_ms = monitor.now_ms + 200;
        reading.node.links[1].received_bytes += link_works;
        reading.node.syncs++;
        reading.node.sync_ns += sync_ms * 1000000;
        monitor_take(&monitor, &reading);
    }
}

static void an_ended_connection_is_a_break_but_a_pause_is_not(void **)
{
    memset(changes, 0, sizeof(changes));
    monitor = (struct monitor){.on_change = on_change};
    monitor_init(&monitor, 100, 1000);
    reading = (struct monitor_reading){
        .peers[1] = 1, .heard = 2, .has_leader = true, .has_quorum = true};
    pass(50, true, 1);
    reading.now_ms += 5000;
    reading.has_leader = false;
    pass(1, false, 1);
    reading.has_leader = true;
    pass(10, true, 1);
    assert_int_equal(changes[MONITOR_LEADER_LOST], 0);
    assert_int_equal(changes[MONITOR_STALLED], 1);
    assert_int_equal(monitor.peers[1].breaks.count, 0);
    for (unsigned i = 0; i < 3; i++) {
        pass(4, false, 1);
        pass(10, true, 1);
    }
    assert_int_equal(monitor.peers[1].breaks.count, 0);
    for (unsigned i = 0; i < 3; i++) {
        pass(4, false, 1);
        reading.link_breaks[1]++;
        pass(10, true, 1);
    }
    assert_int_equal(occasions_recent(&monitor.peers[1].breaks, reading.now_ms), 3);
    assert_int_equal(changes[MONITOR_PEER_LOST], 0);

    assert_int_equal(monitor.disk_slow_ms, 0);
    pass(50, true, 60);
    assert_int_not_equal(monitor.disk_slow_ms, 0);
    pass(50, true, 1);
    assert_int_equal(monitor.disk_slow_ms, 0);
    assert_int_equal(changes[MONITOR_DISK_RECOVERED], 1);
    reading.has_leader = false;
    pass(20, true, 1);
    assert_int_equal(changes[MONITOR_LEADER_LOST], 1);
}

static void commands_are_undecided_only_under_a_leader(void **)
{
    monitor = (struct monitor){.on_change = on_change};
    monitor_init(&monitor, 100, 1000);
    reading = (struct monitor_reading){.has_quorum = true, .node.has_proposals = true};
    pass(20, true, 1);
    assert_int_equal(monitor_undecided_ms(&monitor), reading.now_ms);
    reading.has_leader = true;
    pass(20, true, 1);
    assert_int_equal(monitor_undecided_ms(&monitor), reading.now_ms - 4000);
    monitor.probe_ms = reading.now_ms;
    for (unsigned i = 0; i < 5; i++) { /* the commands of other members are decided */
        reading.node.decided++;
        pass(1, true, 1);
    }
    assert_int_equal(monitor_undecided_ms(&monitor), reading.now_ms - 1000);
    reading.node.has_proposals = false;
    pass(1, true, 1);
    assert_int_equal(monitor_undecided_ms(&monitor), 0);
}

/* This backend refuses each command with `refusal`, or keeps it for the test to complete. */
static struct {
    struct kv *kv;
    int refusal;
    decree_done *done;
    void *argument;
} probed;

static int probed_propose(struct backend *backend, struct decree_value *command, decree_done *done,
                          void *argument)
{
    (void)backend, (void)command;
    if (probed.refusal == 0) {
        probed.done = done;
        probed.argument = argument;
    }
    return probed.refusal;
}

static const struct kv *probed_kv(struct backend *)
{
    return probed.kv;
}

static const struct roster *probed_roster(struct backend *)
{
    return NULL;
}

static enum write_reason probed_reason;

static void probed_status(struct backend *backend, struct backend_status *ret_status)
{
    *ret_status = (struct backend_status){.leader_id = backend->member_id,
                                          .write_reason = probed_reason};
}

static uint64_t probed_time(void *)
{
    return 1000;
}

static bool probed_random(void *, void *bytes, size_t size)
{
    memset(bytes, 7, size);
    return true;
}

static void on_probe_end(void *context, enum grpc_status status, const char *text,
                         const uint8_t *message, size_t size)
{
    (void)context, (void)text, (void)message, (void)size;
    assert_int_not_equal(status, GRPC_OK);
}

/* Begins a probe, and returns the time since which a probe waits. */
static uint64_t probe(struct etcd *etcd, int refusal)
{
    const struct grpc_local_request request = {
        .path = "/decree.v1.Insight/Probe", .message = "", .done = on_probe_end};

    probed.refusal = refusal;
    assert_int_equal(grpc_local_call(etcd_calls(etcd), &request), 0);
    return insight_of(etcd_services(etcd))->monitor.probe_ms;
}

static struct etcd *open_probed(void)
{
    static const struct backend_ops OPS = {.propose = probed_propose,
                                           .kv = probed_kv,
                                           .roster = probed_roster,
                                           .status = probed_status};
    static const struct insight_port PORT = {.read_node = NULL};
    static struct backend backend;
    struct etcd_options options = {
        .backend = &backend,
        .ports = {.clock = {.now_ms = probed_time, .now_ns = probed_time},
                  .wall_ms = probed_time,
                  .random = probed_random},
        .settings = {SETTINGS_DEFAULTS}};
    struct etcd *etcd;

    backend = (struct backend){.ops = &OPS, .role = BACKEND_VOTER, .member_id = 1};
    probed.kv = kv_new(NULL);
    options.feature_ports[service_feature_place(&insight_services)] = &PORT;
    assert_int_equal(etcd_new(&etcd, &options), 0);
    return etcd;
}

static void close_probed(struct etcd *etcd)
{
    etcd_stop(etcd, ETCD_STOP_AT_ONCE);
    etcd_free(etcd);
    kv_free(probed.kv);
}

static const char *waiting_text(struct etcd *etcd, enum write_reason reason)
{
    struct insight *insight = insight_of(etcd_services(etcd));

    probed_reason = reason;
    findings_judge(insight, AUDIENCE_STRANGER, false);
    for (size_t i = 0; i < insight->findings.count; i++)
        if (strcmp(insight->findings.list[i].kind, "writes_wait") == 0)
            return insight->findings.list[i].text;
    return "";
}

static void a_wait_without_a_finding_of_its_own_is_named(void **)
{
    struct etcd *etcd = open_probed();

    assert_string_equal(
        waiting_text(etcd, WRITE_FOR_WINDOW),
        "Writes through 1 wait (window): the member has as many writes under way as it may.");
    assert_string_equal(waiting_text(etcd, WRITE_FOR_UNDECIDED), "");
    assert_string_equal(waiting_text(etcd, WRITE_ADMITTED), "");
    close_probed(etcd);
}

static void a_probe_that_has_failed_waits_no_longer(void **)
{
    struct etcd *etcd = open_probed();

    assert_int_equal(probe(etcd, 0), 1000);
    assert_int_equal(probe(etcd, DECREE_NOMEM), 1000);
    probed.done(probed.argument, DECREE_LOST, 0, NULL);
    assert_int_equal(insight_of(etcd_services(etcd))->monitor.probe_ms, 0);
    assert_int_equal(probe(etcd, DECREE_NOMEM), 0);
    close_probed(etcd);
}

static void a_member_gets_time_to_catch_up_after_a_full_disk(void **)
{
    monitor = (struct monitor){.on_change = on_change};
    monitor_init(&monitor, 100, 1000);
    reading = (struct monitor_reading){
        .has_leader = true, .has_quorum = true, .node.has_proposals = true, .is_disk_low = true};
    pass(20, true, 1);
    assert_true(monitor_disk_lacked_room(&monitor));
    assert_in_range(reading.now_ms - monitor_undecided_ms(&monitor), 3000, 4000);
    monitor.probe_ms = reading.now_ms;
    reading.is_disk_full = true;
    pass(100, true, 1);
    reading.is_disk_low = reading.is_disk_full = false;
    pass(20, true, 1);
    assert_true(monitor_disk_was_full(&monitor) && monitor_disk_lacked_room(&monitor));
    assert_int_equal(monitor_undecided_ms(&monitor), reading.now_ms);
    pass(20, true, 1);
    assert_false(monitor_disk_was_full(&monitor) || monitor_disk_lacked_room(&monitor));
    assert_in_range(reading.now_ms - monitor_undecided_ms(&monitor), 3000, 4000);
    assert_true(monitor_may_catch_up(&monitor));
    pass(120, true, 1);
    assert_false(monitor_may_catch_up(&monitor));
}

static void an_election_gets_its_time_after_the_quorum_is_back(void **)
{
    monitor = (struct monitor){.on_change = on_change};
    monitor_init(&monitor, 100, 1000);
    reading = (struct monitor_reading){.has_quorum = false};
    pass(100, true, 1);
    reading.has_quorum = true;
    pass(10, true, 1);
    assert_false(monitor_election_is_overdue(&monitor));
    pass(10, true, 1);
    assert_true(monitor_election_is_overdue(&monitor));
}

static void a_replaced_connection_counts_only_while_heartbeats_pass(void **)
{
    monitor = (struct monitor){.on_change = on_change};
    monitor_init(&monitor, 100, 1000);
    reading = (struct monitor_reading){.peers[1] = 1, .heard = 2};
    for (unsigned i = 0; i < 4; i++) {
        pass(10, i < 2, 1);
        reading.link_replacements[1]++;
        pass(1, i < 2, 1);
    }
    assert_int_equal(occasions_recent(&monitor.peers[1].replacements, reading.now_ms), 2);
    assert_int_equal(changes[MONITOR_LINK_REPLACED], 2);
}

static bool all_calls_are_grave(const char *path, uint32_t status)
{
    struct grpc_method_counters method = {.path = path};
    struct call_failures failures = {.period = 0};

    method.handled[status] = 200;
    call_failures_take(&failures, &method, strstr(path, "Watch") != NULL, 1000);
    return call_failures_are_grave(&failures, CALL_FAILED, 5000) ||
           call_failures_are_grave(&failures, CALL_REFUSED, 5000);
}

static void no_status_hides_that_all_puts_fail(void **)
{
    for (uint32_t status = 0; status < GRPC_STATUSES; status++)
        assert_int_equal(all_calls_are_grave("/etcdserverpb.KV/Put", status), status != GRPC_OK);
    for (uint32_t status = 0; status < GRPC_STATUSES; status++)
        assert_int_equal(all_calls_are_grave("/etcdserverpb.Watch/Watch", status),
                         status != GRPC_OK && status != GRPC_CANCELLED &&
                             status != GRPC_DEADLINE_EXCEEDED);
    assert_false(all_calls_are_grave("/decree.v1.Register/Get", GRPC_NOT_FOUND));
    assert_false(all_calls_are_grave("/etcdserverpb.Lease/LeaseRevoke", GRPC_NOT_FOUND));
}

static void failures_are_grave_until_calls_are_served_again(void **)
{
    struct grpc_method_counters method = {
        .path = "/etcdserverpb.KV/Put",
        .handled = {[GRPC_OK] = 100000, [GRPC_PERMISSION_DENIED] = 50}};
    struct call_failures failures = {.period = 0};

    call_failures_take(&failures, &method, false, 1000);
    assert_false(call_failures_are_grave(&failures, CALL_FAILED, 1000));
    method.handled[GRPC_CANCELLED] = 3;
    call_failures_take(&failures, &method, false, 9000);
    assert_true(call_failures_are_grave(&failures, CALL_FAILED, 30000));
    method.handled[GRPC_OK]++;
    call_failures_take(&failures, &method, false, 30000);
    assert_false(call_failures_are_grave(&failures, CALL_FAILED, 30000));
    assert_int_equal(call_failures_count(&failures, CALL_FAILED), 3);
    assert_int_equal(call_failures_count(&failures, CALL_REFUSED), 50);
    call_failures_take(&failures, &method, false, 70000);
    assert_int_equal(call_failures_count(&failures, CALL_FAILED), 0);
}

static void numbers_read_well(void **)
{
    assert_string_equal(shown_size(UINT64_C(34359738368)).text, "32 GiB");
    assert_string_equal(shown_size(1023).text, "1.0 KiB");
    assert_string_equal(shown_size(10188).text, "9.9 KiB");
    assert_string_equal(shown_rate(300, 10000).text, "30 times a second");
    assert_string_equal(shown_rate(12, 10000).text, "72 times a minute");
    assert_string_equal(shown_rate(1, 60000).text, "once a minute");
}

#define WITH_MODEL(test) cmocka_unit_test_setup_teardown(test, model_open, model_close)

static void a_trouble_that_returns_is_dated_from_its_return(void **)
{
    static struct insight insight;
    const struct finding head = {"trouble", "", SEVERITY_WARNING, .subject = 1};

    insight.findings.insight = &insight;
    insight.known[0] = (struct known_finding){.kind = "trouble", .subject = 1, .since_ms = 500};
    findings_add(&insight.findings, &head, "The disk has no room.");
    findings_end_episodes(&insight);
    assert_int_equal(insight.known[0].since_ms, 500);
    insight.findings.count = 0;
    findings_end_episodes(&insight);
    findings_add(&insight.findings, &head, "The disk has no room.");
    assert_int_equal(insight.findings.list[0].since_ms, 0);
}

static void only_the_same_finding_inherits_an_age(void **)
{
    static struct insight insight;
    static const struct finding HEADS[] = {{"link_flaps", .subject = 1, .other = 2},
                                           {"link_flaps", .subject = 1, .other = 3},
                                           {"link_flaps", .subject = 3, .other = 2},
                                           {"peer_lost", .subject = 1, .other = 2}};

    insight.findings.insight = &insight;
    insight.known[5] = (struct known_finding){"link_flaps", 1, 2, .since_ms = 500};
    findings_end_episodes(&insight);
    for (size_t i = 0; i < sizeof(HEADS) / sizeof(HEADS[0]); i++) {
        findings_add(&insight.findings, &HEADS[i], "A link fails.");
        assert_int_equal(insight.findings.list[i].since_ms, i == 0 ? 500 : 0);
    }
}

static void a_full_list_drops_its_mildest_finding(void **)
{
    static struct insight insight;
    struct findings *findings = &insight.findings;

    findings->insight = &insight;
    for (unsigned i = 0; i <= FINDINGS_MAX; i++)
        findings_add(findings, &(struct finding){"mild", "", SEVERITY_NOTICE, .subject = i},
                     "mild");
    findings_add(findings, &(struct finding){"grave", .severity = SEVERITY_WARNING}, "grave");
    assert_int_equal(findings->count, FINDINGS_MAX);
    assert_string_equal(findings->list[0].text, "grave");
    for (unsigned i = 1; i < FINDINGS_MAX; i++)
        assert_int_equal(findings->list[i].subject, i - 1);
}

static void the_search_for_a_key_ends_after_four_levels_of_txns(void **)
{
    /* The innermost txn reads the range from a to b. Each txn around it compares the key c, and has
     * the next one in either of its branches. */
    uint8_t txn[64] = "\x12\x08\x0a\x06\x0a\001a\x12\001b";
    size_t size = 10;

    for (unsigned levels = 1; levels <= 5; levels++) {
        struct request_keys keys = request_keys_find(METHOD_HAS_TXN, (struct kv_bytes){txn, size});
        const uint8_t branch = levels % 2 == 0 ? 0x12 : 0x1a, inner = (uint8_t)size;
        const uint8_t head[] = {0x0a, 3, 0x1a, 1, 'c', branch, (uint8_t)(inner + 2), 0x22, inner};

        assert_true(is_text(keys.key, levels <= 4 ? "a" : "c"));
        assert_true(is_text(keys.range_end, levels <= 4 ? "b" : ""));
        memmove(txn + sizeof(head), txn, size);
        memcpy(txn, head, sizeof(head));
        size += sizeof(head);
    }
}

static void begin_healthy(void)
{
    monitor = (struct monitor){.on_change = on_change};
    monitor_init(&monitor, 100, 1000);
    reading = (struct monitor_reading){
        .peers[1] = 1, .runs[1] = 1, .heard = 2, .has_leader = true, .has_quorum = true};
    pass(50, true, 1);
}

static void a_busy_machine_is_neither_paused_nor_a_slow_disk(void **)
{
    begin_healthy();
    for (unsigned i = 1; i <= 100; i++) {
        reading.now_ms += i % 10 == 0 ? 200 : 10;
        reading.node.quick_syncs += i % 6 != 0;
        pass(1, true, i % 6 == 0 ? 200 : 1);
        assert_int_equal(monitor_paused_percent(&monitor), 0);
    }
    assert_int_equal(monitor.disk_slow_ms, 0);
    for (unsigned i = 0; i < 30; i++) {
        reading.now_ms += 400;
        pass(1, true, 400);
    }
    assert_in_range(monitor_paused_percent(&monitor), 60, 72);
    assert_int_equal(monitor.disk_slow_ms, 0);
    for (unsigned i = 0; i < 100; i++) { /* short pauses */
        reading.now_ms += i % 2 == 0 ? 30 : 0;
        pass(1, true, 1);
        assert_int_not_equal(monitor_paused_percent(&monitor), 0);
    }
    pass(75, true, 1);
    assert_int_equal(monitor_paused_percent(&monitor), 0);
}

static void wait_for_processor(uint64_t delay_ms, uint64_t waited_ms, uint64_t sync_ms)
{
    for (unsigned i = 0; i < 75; i++) {
        reading.now_ms += delay_ms;
        reading.cpu_waited_ms += waited_ms;
        pass(1, true, sync_ms);
    }
}

static void waits_for_a_processor_neither_blame_nor_hide_a_disk(void **)
{
    begin_healthy();
    wait_for_processor(50, 60, 80);
    assert_true(monitor_host_is_busy(&monitor));
    assert_int_equal(monitor.disk_slow_ms, 0);
    wait_for_processor(50, 60, 300);
    assert_int_not_equal(monitor.disk_slow_ms, 0);
    wait_for_processor(50, 10, 1); /* Something else holds the process up. */
    assert_false(monitor_host_is_busy(&monitor));
    wait_for_processor(400, 400, 1); /* The process starves. */
    assert_false(monitor_host_is_busy(&monitor));
    pass(350, true, 1);
    assert_int_equal(monitor_noise_us(&monitor), 0);
}

static void a_restart_explains_its_break_and_its_election(void **)
{
    begin_healthy();
    for (unsigned i = 0; i < 4; i++) {
        reading.node.leader_changes++;
        reading.link_breaks[1]++;
        pass(10, false, 1);
        reading.runs[1] += i > 0;
        pass(60, true, 1);
        assert_int_equal(occasions_recent(&monitor.peers[1].breaks, reading.now_ms), 1);
        assert_int_equal(occasions_recent(&monitor.leaders, reading.now_ms), 1);
    }
}

static void a_peer_is_stuck_if_it_lacks_slots_and_applies_none(void **)
{
    begin_healthy();
    assert_false(monitor_peer_is_stuck(&monitor, &monitor.peers[1]));
    reading.node.decided = 5;
    pass(20, true, 1);
    assert_true(monitor_peer_is_stuck(&monitor, &monitor.peers[1]));
    reading.applied[1]++;
    pass(5, true, 1);
    assert_false(monitor_peer_is_stuck(&monitor, &monitor.peers[1]));
}

static void one_stall_is_no_series_of_pauses(void **)
{
    begin_healthy();
    reading.now_ms += 9000;
    for (unsigned i = 0; i < 6; i++) {
        reading.now_ms += 30;
        pass(2, true, 1);
        assert_int_equal(monitor_paused_percent(&monitor), 0);
    }
    reading.now_ms += 2000;
    pass(1, true, 1);
    assert_int_not_equal(monitor_paused_percent(&monitor), 0);
}

static void a_burst_on_a_busy_disk_leaves_no_warning(void **)
{
    begin_healthy();
    pass(50, true, 60);
    pass(50, true, 22);
    assert_int_not_equal(monitor.disk_slow_ms, 0);
    pass(50, true, 16);
    assert_int_equal(monitor.disk_slow_ms, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_burst_on_a_busy_disk_leaves_no_warning),
        cmocka_unit_test(one_stall_is_no_series_of_pauses),
        cmocka_unit_test(a_busy_machine_is_neither_paused_nor_a_slow_disk),
        cmocka_unit_test(waits_for_a_processor_neither_blame_nor_hide_a_disk),
        cmocka_unit_test(a_restart_explains_its_break_and_its_election),
        cmocka_unit_test(a_peer_is_stuck_if_it_lacks_slots_and_applies_none),
        cmocka_unit_test(a_heavy_label_keeps_its_row_among_any_number_of_others),
        cmocka_unit_test(a_request_gives_its_key_and_never_its_value),
        cmocka_unit_test(the_keys_of_any_bytes_lie_within_them),
        cmocka_unit_test(a_users_text_stays_text),
        WITH_MODEL(a_scan_equals_the_model_while_the_store_changes),
        WITH_MODEL(a_compaction_within_the_history_of_a_key_does_not_hide_it),
        WITH_MODEL(pages_list_each_name_of_a_level_once),
        cmocka_unit_test(damage_costs_only_the_places_that_it_hits),
        cmocka_unit_test(a_flood_of_events_pushes_out_no_other_kind),
        cmocka_unit_test(each_kind_of_event_has_a_sentence),
        cmocka_unit_test(a_leader_that_is_found_again_is_news_only_after_a_loss),
        cmocka_unit_test(an_ended_connection_is_a_break_but_a_pause_is_not),
        cmocka_unit_test(commands_are_undecided_only_under_a_leader),
        cmocka_unit_test(a_wait_without_a_finding_of_its_own_is_named),
        cmocka_unit_test(a_probe_that_has_failed_waits_no_longer),
        cmocka_unit_test(a_member_gets_time_to_catch_up_after_a_full_disk),
        cmocka_unit_test(an_election_gets_its_time_after_the_quorum_is_back),
        cmocka_unit_test(a_replaced_connection_counts_only_while_heartbeats_pass),
        cmocka_unit_test(no_status_hides_that_all_puts_fail),
        cmocka_unit_test(failures_are_grave_until_calls_are_served_again),
        cmocka_unit_test(numbers_read_well),
        cmocka_unit_test(a_trouble_that_returns_is_dated_from_its_return),
        cmocka_unit_test(only_the_same_finding_inherits_an_age),
        cmocka_unit_test(a_full_list_drops_its_mildest_finding),
        cmocka_unit_test(the_search_for_a_key_ends_after_four_levels_of_txns),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
