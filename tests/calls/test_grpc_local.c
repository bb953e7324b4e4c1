/* SPDX-License-Identifier: MIT */
/* test_grpc_local.c -- tests gRPC calls from inside the process, with a fake clock: deadlines,
 * cancelling, and flow control in both directions. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <decree/error.h>

#include "grpc_local.h"
#include "rpc.pb-c.h"

static struct world {
    uint64_t now_ms;
    struct tasks tasks;
    struct grpc_server *server;
    struct grpc_call *call;
    bool holds_back, is_full, is_deaf, is_gone, has_ended;
    enum grpc_status status;
    char heard[8];
} world;

static uint64_t read_ms(void *context)
{
    return ((struct world *)context)->now_ms;
}

static uint64_t read_ns(void *context)
{
    return read_ms(context) * 1000000;
}

static bool admit(struct grpc_call *call)
{
    world.call = call;
    return !world.holds_back;
}

static int hold(struct grpc_call *call, const uint8_t *, size_t)
{
    if (world.is_full)
        return DECREE_FULL;
    grpc_keep(call);
    return 0;
}

static void echo_open(struct grpc_call *call)
{
    assert_ptr_equal(call, world.call);
}

static void echo_half_close(struct grpc_call *call)
{
    grpc_stream_end(call, GRPC_OK, "");
}

static void echo_gone(struct grpc_call *call)
{
    world.is_gone = !grpc_is_awaited(call);
}

static int open_world(void **)
{
    static const struct grpc_stream_handler ECHO = {.open = echo_open,
                                                    .message = grpc_stream_send,
                                                    .half_close = echo_half_close,
                                                    .writable = grpc_stream_resume,
                                                    .gone = echo_gone};
    static const ProtobufCServiceDescriptor *const SERVICES[] = {
        &etcdserverpb__kv__descriptor, &etcdserverpb__watch__descriptor, NULL};
    static const struct grpc_route ROUTES[] = {
        {"/etcdserverpb.KV/Put", hold, NULL}, {"/etcdserverpb.Watch/Watch", NULL, &ECHO}, {0}};
    const struct grpc_options options = {.services = SERVICES,
                                         .routes = ROUTES,
                                         .admit = admit,
                                         .request_timeout_ms = 1000,
                                         .stream_unsent_bytes_max = 8};

    world = (struct world){.now_ms = 5000};
    tasks_init(&world.tasks, &(struct task_clock){&world, read_ms, read_ns, NULL}, 0);
    return grpc_server_new(&world.server, &world.tasks, &options);
}

static int close_world(void **)
{
    grpc_server_free(world.server);
    return 0;
}

/* Advances the clock by `ms`, and runs the tasks whenever they are due. */
static void pass(uint64_t ms)
{
    uint64_t end_ms = world.now_ms + ms;

    while (tasks_next_ms(&world.tasks) <= end_ms) {
        if (tasks_next_ms(&world.tasks) > world.now_ms)
            world.now_ms = tasks_next_ms(&world.tasks);
        tasks_turn(&world.tasks);
    }
    world.now_ms = end_ms;
}

static void on_ended(void *, enum grpc_status status, const char *)
{
    assert_false(world.has_ended);
    world.has_ended = true;
    world.status = status;
}

static void on_done(void *context, enum grpc_status status, const char *text, const uint8_t *,
                    size_t)
{
    on_ended(context, status, text);
}

static int on_message(void *, const uint8_t *message, size_t size)
{
    if (world.is_deaf)
        return DECREE_FULL;
    memcpy(world.heard + strlen(world.heard), message, size);
    return 0;
}

static struct grpc_local *begin_put(uint64_t timeout_ms)
{
    const struct grpc_local_request request = {
        .path = "/etcdserverpb.KV/Put", .timeout_ms = timeout_ms, .done = on_done};
    struct grpc_local *local;

    world.has_ended = false;
    assert_int_equal(grpc_local_begin(&local, world.server, &request), 0);
    return local;
}

static void assert_ends_after(uint64_t ms, enum grpc_status status)
{
    pass(ms);
    assert_false(world.has_ended);
    pass(100);
    assert_true(world.has_ended);
    assert_int_equal(world.status, status);
    assert_false(grpc_resume(world.call));
}

static void test_the_earlier_deadline_ends_a_call(void **)
{
    (void)begin_put(300);
    assert_ends_after(300, GRPC_DEADLINE_EXCEEDED);
    (void)begin_put(3000);
    assert_ends_after(999, GRPC_UNAVAILABLE);
    (void)begin_put(3000);
    grpc_lift_own_deadline(world.call);
    assert_ends_after(3000, GRPC_DEADLINE_EXCEEDED);
}

static void test_only_the_earliest_deadline_wakes_the_server(void **)
{
    struct grpc_call *patient;
    uint64_t began_ms = world.now_ms;

    (void)begin_put(0);
    pass(0);
    patient = world.call;
    assert_in_range(tasks_next_ms(&world.tasks) - began_ms, 1000, 1100);
    (void)begin_put(300);
    assert_ends_after(300, GRPC_DEADLINE_EXCEEDED);
    assert_in_range(tasks_next_ms(&world.tasks) - began_ms, 1000, 1100);
    world.call = patient;
    world.has_ended = false;
    assert_ends_after(599, GRPC_UNAVAILABLE);
}

static void test_the_time_in_a_moving_queue_does_not_count(void **)
{
    static struct fair_queue queue;
    struct fair_ticket *ticket;

    fair_queue_init(&queue, 1);
    world.holds_back = true;
    (void)begin_put(0);
    ticket = &world.call->turn.ticket;
    fair_ticket_open(ticket, fair_queue_add(&queue, 1, 1, world.now_ms), 1);
    fair_ticket_wait(ticket, &queue);
    for (int i = 0; i < 5; i++) {
        queue.moved_ms = world.now_ms;
        pass(500);
    }
    assert_false(world.has_ended);
    world.holds_back = false;
    assert_int_equal(grpc_handle_again(world.call), 0);
    fair_ticket_close(ticket, &queue, world.now_ms);
    assert_ends_after(999, GRPC_UNAVAILABLE);
    fair_queue_release(&queue);
}

static void test_a_call_that_never_gets_room_times_out(void **)
{
    world.is_full = true;
    (void)begin_put(0);
    pass(999);
    assert_false(world.has_ended);
    pass(100);
    assert_true(world.has_ended);
    assert_int_equal(world.status, GRPC_UNAVAILABLE);
}

static void test_a_cancelled_call_lives_while_it_is_kept(void **)
{
    grpc_local_cancel(begin_put(0));
    pass(2000);
    assert_false(world.has_ended);
    assert_false(grpc_resume(world.call));
}

static struct grpc_local *begin_deaf_stream(void)
{
    static const struct grpc_local_events EVENTS = {on_message, on_ended};
    const struct grpc_local_request request = {.path = "/etcdserverpb.Watch/Watch",
                                               .stays_open = true};
    struct grpc_local *local;

    world.is_deaf = true;
    assert_int_equal(grpc_local_stream(&local, world.server, &request, &EVENTS), 0);
    for (const char *at = "abc"; *at != '\0'; at++)
        assert_int_equal(grpc_local_send(local, at, 1), 0);
    return local;
}

static void test_a_stream_that_is_held_back_loses_nothing(void **)
{
    struct grpc_local *local = begin_deaf_stream();

    grpc_local_half_close(local);
    pass(2000);
    assert_true(grpc_is_awaited(world.call));
    world.is_deaf = false;
    grpc_local_writable(local);
    pass(0);
    assert_string_equal(world.heard, "abc");
    assert_true(world.is_gone && world.has_ended);
    assert_int_equal(world.status, GRPC_OK);
}

static void test_a_stop_ends_a_stream_that_nobody_reads(void **)
{
    (void)begin_deaf_stream();
    pass(0);
    grpc_end_streams(world.server);
    pass(0);
    assert_false(world.has_ended);
    grpc_locals_end_all(world.server);
    assert_true(world.is_gone && world.has_ended);
    assert_int_equal(world.status, GRPC_UNAVAILABLE);
}

static void test_a_change_without_memory_for_its_reply_is_not_refused(void **)
{
    for (int has_proposed = 0; has_proposed <= 1; has_proposed++) {
        (void)begin_put(0);
        pass(0);
        assert_true(grpc_resume(world.call));
        world.call->has_proposed = has_proposed;
        grpc_reply_begin(world.call)->failed = true;
        grpc_reply_end(world.call);
        pass(0);
        assert_int_equal(world.status, has_proposed ? GRPC_UNKNOWN : GRPC_RESOURCE_EXHAUSTED);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_world, close_world)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(test_the_earlier_deadline_ends_a_call),
        TEST(test_only_the_earliest_deadline_wakes_the_server),
        TEST(test_the_time_in_a_moving_queue_does_not_count),
        TEST(test_a_call_that_never_gets_room_times_out),
        TEST(test_a_cancelled_call_lives_while_it_is_kept),
        TEST(test_a_stream_that_is_held_back_loses_nothing),
        TEST(test_a_stop_ends_a_stream_that_nobody_reads),
        TEST(test_a_change_without_memory_for_its_reply_is_not_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
