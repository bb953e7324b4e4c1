/* SPDX-License-Identifier: MIT */
/* test_watch_history.c -- a watch that begins in the past gets the history that it asks for, and
 * costs no more than that. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "grpc.h"
#include "kv_build.h"
#include "kv_help.h"
#include "memory_backend.h"
#include "watch_hub.h"

#define REVISIONS 20000 /* The hub needs several batches for these. */

static uv_loop_t loop;
static struct memory_backend backend;
static struct tasks tasks;
static struct watch_hub *hub;
static uint64_t now_ms, now_ns, responses;

static uint64_t read_ms(void *)
{
    return now_ms;
}

/* This clock is so fast that a turn has time for only one step. */
static uint64_t read_ns(void *)
{
    return now_ns += 1000000000;
}

static int take_response(struct watch_stream *stream, const uint8_t *response, size_t size)
{
    (void)stream, (void)response, (void)size;
    responses++;
    return 0;
}

static void open_watch(struct watch_stream *stream, const char *key, int64_t first)
{
    static const struct watch_sink SINK = {.send = take_response};
    const struct watch_request request = {
        .kind = WATCH_CREATE, .key = text(key), .start_revision = first};

    watch_stream_open(stream, hub, &SINK);
    assert_int_equal(watch_stream_request(stream, &request), 0);
}

static unsigned turns_to_catch_up(int64_t first, uint64_t events)
{
    struct watch_stats before, stats;
    struct watch_stream stream;
    unsigned turns = 0;

    open_watch(&stream, "k", first);
    watch_hub_stats(hub, &before);
    for (stats = before; stats.behind > 0; turns++) {
        tasks_turn(&tasks);
        watch_hub_stats(hub, &stats);
    }
    assert_int_equal(stats.events - before.events, events);
    watch_stream_close(&stream);
    return turns;
}

static void test_a_watch_of_recent_changes_does_not_wait_for_old_ones(void **)
{
    while (kv_revision(backend.kv) < REVISIONS)
        assert_int_equal(put(backend.kv, "k", "v").error, KV_OK);
    assert_int_equal(turns_to_catch_up(REVISIONS - 10, 11), 1);
    assert_true(turns_to_catch_up(2, REVISIONS - 1) > 1);
}

static void test_a_new_watch_passes_a_replay(void **)
{
    struct watch_stream replay, recent;
    struct watch_stats stats;

    while (kv_revision(backend.kv) < 2 * (int64_t)REVISIONS)
        assert_int_equal(put(backend.kv, "k", "v").error, KV_OK);
    open_watch(&replay, "other", 2);
    open_watch(&recent, "k", kv_revision(backend.kv));
    do {
        tasks_turn(&tasks);
        watch_hub_stats(hub, &stats);
    } while (stats.events == 0);
    watch_stream_close(&replay);
    watch_stream_close(&recent);
    assert_int_equal(stats.behind, 1);
}

static struct grpc_call *call_of(struct watch_stream *)
{
    static struct grpc_call call;

    return &call;
}

static void test_no_event_is_made_for_a_full_stream(void **)
{
    static const struct watch_sink sink = {.send = take_response, .call = call_of};
    struct watch_stream stream;

    open_watch(&stream, "k", 0);
    stream.sink = &sink;
    call_of(&stream)->wants_writable = true;
    responses = 0;
    assert_int_equal(put(backend.kv, "k", "v").error, KV_OK);
    watch_hub_turn(hub);
    assert_int_equal(responses, 0);
    call_of(&stream)->wants_writable = false;
    watch_stream_writable(&stream);
    tasks_turn(&tasks);
    watch_stream_close(&stream);
    assert_int_equal(responses, 1);
}

static void import(struct kv_bytes key, int64_t revision, int64_t sub, bool deleted)
{
    static const uint8_t value[100];
    struct kv_change change = {{.key = key, .mod_revision = revision}, sub, deleted};

    if (!deleted)
        change.pair = (struct kv_pair){key, {value, sizeof(value)}, revision, revision, 1, 0};
    assert_null(kv_build_change(backend.kv, &change));
}

/* In etcd, a txn may put a key between two deletions of all keys from some key on. The watch gets
 * all three changes, and does not wait for the rest of the large revision. */
static void test_an_imported_revision_may_change_a_key_after_its_deletion(void **)
{
    kv_build_begin(backend.kv, 3, -1);
    import(text("k"), 2, 0, false);
    for (int64_t sub = 0; sub < 3; sub++)
        import(text("k"), 3, sub, sub != 1);
    for (int64_t sub = 3; sub < 30000; sub++)
        import((struct kv_bytes){(const uint8_t *)&sub, sizeof(sub)}, 3, sub, false);
    assert_int_equal(kv_next_large(backend.kv, 3, 3), 3);
    assert_true(turns_to_catch_up(3, 3) < 10);
}

/* The only watch ends while the hub searches the large revision 2 for it. If the hub then skipped
 * ahead, the end of the search would set it back, and it would send revision 3 again. The idle
 * watch keeps that search going. */
static void test_an_event_behind_a_large_revision_comes_once(void **)
{
    struct watch_stream leaving, idle, late;
    struct watch_stats stats;

    open_watch(&leaving, "other", 0);
    kv_build_begin(backend.kv, 3, -1);
    for (int64_t sub = 0; sub < 30000; sub++)
        import((struct kv_bytes){(const uint8_t *)&sub, sizeof(sub)}, 2, sub, false);
    import(text("k"), 3, 0, false);
    assert_int_equal(kv_next_large(backend.kv, 2, 3), 2);
    watch_hub_turn(hub);
    watch_stream_close(&leaving);
    open_watch(&idle, "other", 0);
    open_watch(&late, "k", 3);
    for (unsigned turn = 0; turn < 1000; turn++)
        tasks_turn(&tasks);
    watch_hub_stats(hub, &stats);
    watch_stream_close(&idle);
    watch_stream_close(&late);
    assert_int_equal(stats.events, 1);
}

/* ---- crowds of watches ---- */

#define CROWD 5000u
#define SLICE_MAX 1024u /* A turn handles no more watches than this. */

/* Returns a stream from malloc() with CROWD watches of the key "k", whose ids begin at 0. */
static struct watch_stream *open_crowd(int64_t first)
{
    static const struct watch_sink PLAIN = {.send = take_response};
    const struct watch_request request = {
        .kind = WATCH_CREATE, .key = text("k"), .start_revision = first, .progress_notify = true};
    struct watch_stream *stream = malloc(sizeof(*stream));

    assert_non_null(stream);
    watch_stream_open(stream, hub, &PLAIN);
    for (unsigned i = 0; i < CROWD; i++)
        assert_int_equal(watch_stream_request(stream, &request), 0);
    responses = 0;
    return stream;
}

static size_t count_in_place(const struct watch_stream *stream, enum watcher_place place)
{
    size_t count = 0;

    for (struct list_link *at = stream->watchers.next; at != &stream->watchers; at = at->next)
        count += list_owner(at, struct watcher, stream_link)->place == place;
    return count;
}

/* Runs turns until no watch of the stream is in this place. */
static void leave_in_slices(const struct watch_stream *stream, enum watcher_place place)
{
    for (size_t left = count_in_place(stream, place), turns = 0; left > 0; turns++) {
        size_t before = left;

        tasks_turn(&tasks);
        left = count_in_place(stream, place);
        assert_true(left + SLICE_MAX >= before);
        assert_true(turns < 100);
    }
}

static void test_a_crowd_resumes_and_catches_up_in_slices(void **)
{
    static const struct watch_sink sink = {.send = take_response, .call = call_of};
    struct watch_stream *stream = open_crowd(0);

    stream->sink = &sink;
    call_of(stream)->wants_writable = true;
    assert_int_equal(put(backend.kv, "k", "v").error, KV_OK);
    watch_hub_turn(hub);
    call_of(stream)->wants_writable = false;
    watch_stream_writable(stream);
    assert_in_range(count_in_place(stream, WATCHER_BLOCKED), CROWD - SLICE_MAX, CROWD);
    leave_in_slices(stream, WATCHER_BLOCKED);
    leave_in_slices(stream, WATCHER_WAITING);
    leave_in_slices(stream, WATCHER_BEHIND);
    assert_int_equal(count_in_place(stream, WATCHER_SYNCED), CROWD);
    assert_int_equal(responses, CROWD);
    watch_stream_abandon(stream);
}

/* The first watch makes the group begin at revision 4, so both crowds have to wait for it. */
static void test_waiting_crowds_enter_their_group_in_slices(void **)
{
    struct watch_stream first, *late, *early;
    struct watch_stats stats;

    while (kv_revision(backend.kv) < 4)
        assert_int_equal(put(backend.kv, "k", "v").error, KV_OK);
    open_watch(&first, "k", 4);
    late = open_crowd(3);
    early = open_crowd(2);
    assert_int_equal(count_in_place(early, WATCHER_WAITING), CROWD);
    leave_in_slices(early, WATCHER_WAITING);
    leave_in_slices(early, WATCHER_BEHIND);
    watch_hub_stats(hub, &stats);
    assert_int_equal(stats.behind, 0);
    assert_int_equal(stats.events, 1 + 2 * CROWD + 3 * CROWD);
    watch_stream_close(&first);
    watch_stream_abandon(late);
    watch_stream_abandon(early);
}

static void test_an_abandoned_crowd_goes_in_slices_and_gets_nothing(void **)
{
    struct watch_stream *stream = open_crowd(0);

    watch_stream_abandon(stream);
    assert_int_equal(put(backend.kv, "k", "v").error, KV_OK);
    watch_hub_turn(hub);
    for (size_t left = CROWD; left > SLICE_MAX; left = stream->ids.count) {
        tasks_turn(&tasks);
        assert_in_range(left - stream->ids.count, 1, SLICE_MAX);
    }
    assert_int_equal(responses, 0);
}

static void test_an_abandoned_crowd_hears_of_no_compaction(void **)
{
    struct watch_stream *stream;
    struct watch_stats stats;

    while (kv_revision(backend.kv) < 4)
        assert_int_equal(put(backend.kv, "k", "v").error, KV_OK);
    stream = open_crowd(2);
    watch_stream_abandon(stream);
    assert_int_equal(
        apply(backend.kv, &(struct command){.op = COMMAND_COMPACT, .u.compact = 4}).error, KV_OK);
    for (unsigned turn = 0; count_in_place(stream, WATCHER_BLOCKED) == 0; turn++) {
        assert_true(stream->ids.count > SLICE_MAX && turn < 100);
        tasks_turn(&tasks);
    }
    watch_hub_stats(hub, &stats);
    assert_int_equal(responses + stats.events, 0);
}

/* During the round, the watch that is next is cancelled, and then the stream that is next ends. */
static void test_a_crowd_gets_progress_in_slices(void **)
{
    struct watch_stream *leaving = open_crowd(0), *staying = open_crowd(0);
    struct watch_request cancel = {.kind = WATCH_CANCEL};

    now_ms += 2000;
    tasks_turn(&tasks);
    assert_in_range(responses, 1, SLICE_MAX);
    cancel.id = (int64_t)responses;
    assert_int_equal(watch_stream_request(leaving, &cancel), 0);
    tasks_turn(&tasks);
    watch_stream_abandon(leaving);
    responses = 0;
    for (unsigned turn = 0; turn < 100; turn++) {
        uint64_t before = responses;

        tasks_turn(&tasks);
        assert_in_range(responses - before, 0, SLICE_MAX);
    }
    assert_int_equal(responses, CROWD);
    watch_stream_abandon(staying);
}

static int setup(void **)
{
    now_ms = 1;
    assert_int_equal(uv_loop_init(&loop), 0);
    memory_backend_init(&backend, &loop, NULL);
    tasks_init(&tasks, &(struct task_clock){NULL, read_ms, read_ns, NULL}, 0);
    hub = watch_hub_new(&backend.base, &tasks, 1, 1000);
    return hub == NULL;
}

static int teardown(void **)
{
    tasks_stop(&tasks);
    watch_hub_stop(hub);
    watch_hub_free(hub);
    memory_backend_close(&backend);
    uv_run(&loop, UV_RUN_DEFAULT);
    memory_backend_release(&backend);
    return uv_loop_close(&loop);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_a_watch_of_recent_changes_does_not_wait_for_old_ones),
        TEST(test_a_new_watch_passes_a_replay),
        TEST(test_no_event_is_made_for_a_full_stream),
        TEST(test_an_imported_revision_may_change_a_key_after_its_deletion),
        TEST(test_an_event_behind_a_large_revision_comes_once),
        TEST(test_a_crowd_resumes_and_catches_up_in_slices),
        TEST(test_waiting_crowds_enter_their_group_in_slices),
        TEST(test_an_abandoned_crowd_goes_in_slices_and_gets_nothing),
        TEST(test_an_abandoned_crowd_hears_of_no_compaction),
        TEST(test_a_crowd_gets_progress_in_slices),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
