/* SPDX-License-Identifier: MIT */
/* test_link_proof.c -- links through a proxy that acknowledges every byte, whether or not it passes the byte on. */
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "codec.h"
#include "grpc_transport.h"
#include "http_transport.h"
#include "link_pace.h"
#include "link_silence.h"
#include "loop_node.h"
#include "sentence.h"
#include "silent_address.h"
#include "tcp.h"
#include "tls_fixture.h"

#define TIMEOUT_MS 120u
#define NEVER_MS 600000u
#define TICK_MS 3u
#define TICKS_PER_TIMEOUT (TIMEOUT_MS / TICK_MS)
#define TICKS_MAX 6000u /* only catches a hang */
#define PIPES_MAX 256u

/* ---- the proxy between node 1 and node 2 ---- */

struct flow { /* one direction of a connection */
    int from, to;
    bool is_lost;
    size_t passed_bytes;
};

struct pipe {
    struct flow forth, back;
    bool is_urgent; /* known from the connection's hello, if that is plain tcp */
};

static struct proxy {
    uv_timer_t timer;
    int listener;
    unsigned ticks, count;
    struct pipe pipes[PIPES_MAX];
    /* The bytes that an ordinary connection carries in a tick, or 0 for no limit. */
    size_t slow_bytes;
    bool loses_commands; /* an ordinary connection passes only its hello */
} proxy;

struct kind {
    peer_links_open *open;
    bool has_tls;
};

static struct tls_context *tls;
static struct loop_node caller, called;
static uv_loop_t loop;

static void pipe_see_hello(struct pipe *pipe, const uint8_t *data)
{
    struct frame_header header;
    struct hello hello;

    if (frame_header_read(&header, data, HELLO_FRAME_BYTES) != 0)
        return;
    assert_int_equal(hello_read(&hello, &header, data + FRAME_HEADER_BYTES), 0);
    pipe->is_urgent = hello.urgent;
}

/* Passes bytes on in one direction. Those that a slow line cannot carry yet are acknowledged and
 * buffered by the proxy's kernel. */
static void flow_pump(struct pipe *pipe, struct flow *flow)
{
    static uint8_t data[1 << 14];
    bool has_commands = flow == &pipe->forth && flow->passed_bytes > 0 && !pipe->is_urgent;
    size_t room = has_commands && proxy.slow_bytes > 0 ? proxy.slow_bytes : sizeof(data);
    ssize_t size = recv(flow->from, data, room, MSG_DONTWAIT);

    if (flow->is_lost || (has_commands && proxy.loses_commands))
        return;
    if (size == 0)
        (void)shutdown(flow->to, SHUT_WR);
    if (size <= 0)
        return;
    if (flow->passed_bytes == 0 && size == HELLO_FRAME_BYTES)
        pipe_see_hello(pipe, data);
    flow->passed_bytes += (size_t)size;
    (void)send(flow->to, data, (size_t)size, 0);
}

static void proxy_accept(int near)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons(called.port),
                                  .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int far = socket(AF_INET, SOCK_STREAM, 0), on = 1;

    assert_true(proxy.count < PIPES_MAX);
    assert_int_equal(connect(far, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(setsockopt(near, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)), 0);
    assert_int_equal(setsockopt(far, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)), 0);
    proxy.pipes[proxy.count++] = (struct pipe){.forth = {.from = near, .to = far},
                                               .back = {.from = far, .to = near}};
}

static void on_proxy_tick(uv_timer_t *)
{
    int near;

    proxy.ticks++;
    while ((near = accept(proxy.listener, NULL, NULL)) >= 0)
        proxy_accept(near);
    for (struct pipe *pipe = proxy.pipes; pipe < proxy.pipes + proxy.count; pipe++) {
        flow_pump(pipe, &pipe->forth);
        flow_pump(pipe, &pipe->back);
    }
}

#define RUN_UNTIL(condition)                            \
    for (unsigned begun = proxy.ticks; !(condition);) { \
        assert_true(proxy.ticks - begun < TICKS_MAX);   \
        (void)uv_run(&loop, UV_RUN_ONCE);               \
    }

static void run_timeouts(unsigned count)
{
    unsigned end = proxy.ticks + count * TICKS_PER_TIMEOUT;

    RUN_UNTIL(proxy.ticks >= end);
}

static void open_node(const struct kind *kind, struct loop_node *node, decree_node_id id)
{
    loop_node_open(node, kind->open, &loop,
                   &(struct peer_links_config){.self = id,
                                               .tls = {kind->has_tls ? tls : NULL, false},
                                               .connect_timeout_ms = NEVER_MS,
                                               .hello_timeout_ms = NEVER_MS,
                                               .delivery_timeout_ms = TIMEOUT_MS});
}

static int open_all(void **state)
{
    struct sockaddr_storage address;

    proxy = (struct proxy){.listener = listen_on_free_port(&address, 100)};
    assert_int_equal(fcntl(proxy.listener, F_SETFL, O_NONBLOCK), 0);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(uv_timer_init(&loop, &proxy.timer), 0);
    assert_int_equal(uv_timer_start(&proxy.timer, on_proxy_tick, TICK_MS, TICK_MS), 0);
    open_node(*state, &caller, 1);
    open_node(*state, &called, 2);
    loop_node_connect(&caller, 2, "127.0.0.1", ntohs(((struct sockaddr_in *)&address)->sin_port));
    loop_node_connect(&called, 1, "127.0.0.1", caller.port);
    return 0;
}

static int close_all(void **)
{
    uv_close((uv_handle_t *)&proxy.timer, NULL);
    for (struct pipe *pipe = proxy.pipes; pipe < proxy.pipes + proxy.count; pipe++) {
        assert_int_equal(close(pipe->forth.from), 0);
        assert_int_equal(close(pipe->forth.to), 0);
    }
    assert_int_equal(close(proxy.listener), 0);
    loop_node_close(&caller);
    loop_node_close(&called);
    loop_end(&loop);
    return 0;
}

/* Sends one command, which takes the ordinary link, and waits for it. */
static void expect_command_to_arrive(uint32_t value_bytes)
{
    struct decree_message run = message_run(1, 1, value_bytes);
    uint32_t before = called.messages;

    loop_node_send(&caller, &run);
    message_release(&run);
    RUN_UNTIL(called.messages > before);
}

/* Makes the present connections lose all bytes in the given directions, and waits until they are
 * replaced. Nothing is sent meanwhile, so only probes can notice the loss. */
static void expect_replacement(bool loses_forth, bool loses_back)
{
    unsigned count = proxy.count;

    for (struct pipe *pipe = proxy.pipes; pipe < proxy.pipes + count; pipe++) {
        pipe->forth.is_lost |= loses_forth;
        pipe->back.is_lost |= loses_back;
    }
    RUN_UNTIL(proxy.count >= count + 2 && proxy.pipes[proxy.count - 1].back.passed_bytes > 0);
}

/* ---- tests ---- */

static void idle_connections_that_lead_nowhere_are_replaced(void **)
{
    expect_command_to_arrive(10);
    run_timeouts(1);
    expect_replacement(true, true);
    expect_command_to_arrive(10);
    run_timeouts(1);
    expect_replacement(false, true);
    assert_int_equal(called.messages, 2); /* probes do not count as messages */
    assert_int_equal(caller.messages, 0);
    assert_int_equal(caller.unreachable, 0);
}

static void idle_connections_that_work_stay(void **)
{
    run_timeouts(4);
    assert_int_equal(proxy.count, 2);
    assert_int_equal(loop_node_counters(&caller).messages_sent, 0);
}

static void a_message_may_wait_in_a_slow_proxy_for_many_timeouts(void **)
{
    proxy.slow_bytes = 200;
    expect_command_to_arrive(200 * 4 * TICKS_PER_TIMEOUT);
    assert_int_equal(proxy.count, 2);
}

/* The test sends the message again whenever a replaced connection has lost it, as the protocols
 * do. */
static void a_call_that_waits_in_a_slow_proxy_is_answered_in_the_end(void **)
{
    struct decree_message run = message_run(1, 1, 40000);

    expect_command_to_arrive(10);
    RUN_UNTIL(loop_node_counters(&caller).messages_sent == 1);
    proxy.slow_bytes = 200;
    for (unsigned attempt = 0; loop_node_counters(&caller).messages_sent == 1; attempt++) {
        uint64_t dropped = loop_node_counters(&caller).messages_dropped;

        assert_true(attempt < 8);
        loop_node_send(&caller, &run);
        RUN_UNTIL(loop_node_counters(&caller).messages_sent > 1 ||
                  loop_node_counters(&caller).messages_dropped > dropped);
    }
    message_release(&run);
    expect_replacement(true, true); /* an idle connection gets no more time on a slow line */
}

/* Heartbeats must not pass to a peer that commands cannot reach. Otherwise a leader whose
 * commands are all lost would keep the lead. */
static void heartbeats_pass_only_where_commands_do(void **)
{
    uint32_t before;

    proxy.loses_commands = true;
    RUN_UNTIL(proxy.count >= 4);
    before = called.messages;
    for (unsigned i = 0; i < 2; i++) {
        loop_node_beat(&caller, 2);
        run_timeouts(1);
    }
    assert_int_equal(called.messages, before);
    proxy.loses_commands = false;
    RUN_UNTIL((loop_node_beat(&caller, 2), called.messages > before));
}

/* ---- the rules of link_silence.h, without sockets ---- */

/* Runs up to 100 checks. Returns the number of the one that ends the connection, or 0. */
static unsigned last_check(struct link_silence *silence, struct link_facts facts)
{
    for (unsigned check = 1; check <= 100; check++)
        if (link_silence_check(silence, facts))
            return check;
    return 0;
}

static void a_busy_peer_keeps_its_ordinary_connection(void **)
{
    struct link_facts facts = {.is_urgent = true};
    struct link_silence ordinary = {0};

    assert_int_equal(last_check(&(struct link_silence){0}, facts), LINK_CHECKS + 1);
    facts.is_urgent = false;
    assert_int_equal(last_check(&ordinary, facts), 0);
    facts.is_peer_answering = true;
    assert_int_equal(last_check(&ordinary, facts), 3);
}

static void only_large_calls_get_time_and_only_while_the_line_is_slow(void **)
{
    const uint64_t large = 1u << 20;
    struct link_pace pace = {0};

    link_pace_note_call(&pace, 1000);
    link_pace_note_timeout(&pace, large); /* this backlog consists of many small calls */
    link_pace_note_call(&pace, large);
    assert_int_equal(link_pace_delay_ms(&pace, large), 0);
    link_pace_note_timeout(&pace, large);
    assert_int_equal(link_pace_delay_ms(&pace, 2 * large), large / 64);
    assert_int_equal(link_pace_delay_ms(&pace, 1000), 0);
    for (unsigned i = 0; i < 10; i++)
        link_pace_note_timeout(&pace, large);
    assert_int_equal(link_pace_delay_ms(&pace, large), large / 4);
    link_pace_note_answer(&pace, 1000, 0);
    link_pace_note_answer(&pace, large, large / 64);
    assert_int_equal(link_pace_delay_ms(&pace, large), large / 16);
    link_pace_note_answer(&pace, large, large / 64 + 10);
    assert_int_equal(link_pace_delay_ms(&pace, large), 0);
}

static int open_tls(void **)
{
    struct tls_fixture *fixture = tls_fixture_new();
    const struct tls_identity *ca = tls_fixture_ca(fixture, "ca");
    struct tls_settings settings = tls_fixture_settings(tls_fixture_leaf(fixture, ca, "node"), ca);
    char error_text[SENTENCE_BYTES];
    int error = tls_context_open(&tls, &settings, error_text);

    tls_fixture_free(fixture);
    return error;
}

static int close_tls(void **)
{
    tls_context_free(tls);
    return 0;
}

#define OVER(kind, test) {#kind ": " #test, test, open_all, close_all, &(kind)}

int main(void)
{
    struct kind tcp = {tcp_open, false}, tcp_tls = {tcp_open, true};
    struct kind http = {http_transport_open, false}, http_tls = {http_transport_open, true};
    struct kind grpc = {grpc_transport_open, false}, grpc_tls = {grpc_transport_open, true};
    const struct CMUnitTest tests[] = {
        OVER(tcp, idle_connections_that_lead_nowhere_are_replaced),
        OVER(http, idle_connections_that_lead_nowhere_are_replaced),
        OVER(grpc, idle_connections_that_lead_nowhere_are_replaced),
        OVER(tcp_tls, idle_connections_that_lead_nowhere_are_replaced),
        OVER(http_tls, idle_connections_that_lead_nowhere_are_replaced),
        OVER(grpc_tls, idle_connections_that_lead_nowhere_are_replaced),
        OVER(tcp, idle_connections_that_work_stay),
        OVER(http, idle_connections_that_work_stay),
        OVER(grpc, idle_connections_that_work_stay),
        OVER(tcp_tls, idle_connections_that_work_stay),
        OVER(tcp, a_message_may_wait_in_a_slow_proxy_for_many_timeouts),
        OVER(http, a_call_that_waits_in_a_slow_proxy_is_answered_in_the_end),
        OVER(grpc, a_call_that_waits_in_a_slow_proxy_is_answered_in_the_end),
        OVER(tcp, heartbeats_pass_only_where_commands_do),
        cmocka_unit_test(a_busy_peer_keeps_its_ordinary_connection),
        cmocka_unit_test(only_large_calls_get_time_and_only_while_the_line_is_slow),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, open_tls, close_tls);
}
