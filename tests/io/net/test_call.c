/* SPDX-License-Identifier: MIT */
/* test_call.c -- what only http and grpc do: calls that are refused, and peers that do not answer or that are other
 * programs. The links are tested in test_peer_links.c. */
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>
#include <nghttp2/nghttp2.h>

#include "grpc_transport.h"
#include "http_transport.h"
#include "loop_node.h"
#include "peer_network.h"
#include "silent_address.h"
#include "tcp.h"

#define LONG_MS 60000u /* longer than any test takes, however busy the machine is */
#define SILENCE_MS 200u

static peer_links_open *const opens[] = {http_transport_open, grpc_transport_open};

static peer_links_open *open_of(void **state)
{
    return *(peer_links_open *const *)*state;
}

static void open_patient(struct loop_node *node, peer_links_open *open, uv_loop_t *loop,
                         decree_node_id self)
{
    loop_node_open(node, open, loop,
                   &(struct peer_links_config){.self = self,
                                               .connect_timeout_ms = LONG_MS,
                                               .delivery_timeout_ms = LONG_MS});
}

static void close_both(uv_loop_t *loop, struct loop_node *a, struct loop_node *b)
{
    loop_node_close(a);
    loop_node_close(b);
    loop_end(loop);
}

/* ---- refusals ---- */

/* Runs both nodes until three calls of node a were refused. */
static void expect_refusals(uv_loop_t *loop, struct loop_node *a, const struct loop_node *b)
{
    while (loop_node_counters(a).messages_dropped < 3) {
        loop_node_beat(a, 2);
        (void)uv_run(loop, UV_RUN_ONCE);
    }
    assert_int_equal(loop_node_counters(a).messages_sent, 0);
    assert_true(loop_node_counters(b).rejected > 0);
    assert_int_equal(b->messages, 0);
    assert_int_equal(a->refusals, 1); /* logged once, because the reason stays the same */
    assert_int_equal(a->unreachable, 0);
}

static void a_peer_with_another_name_takes_no_messages(void **state)
{
    struct loop_node a, b;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    open_patient(&a, open_of(state), &loop, 1);
    open_patient(&b, open_of(state), &loop, 3); /* node a expects the id 2 here */
    loop_node_connect(&a, 2, "127.0.0.1", b.port);
    loop_node_connect(&b, 1, "127.0.0.1", a.port);
    expect_refusals(&loop, &a, &b);
    close_both(&loop, &a, &b);
}

static void another_cluster_takes_no_messages(void **state)
{
    struct peer_links_config config = {.self = 2, .cluster_id = LOOP_NODE_CLUSTER + 1};
    struct loop_node a, b;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    open_patient(&a, open_of(state), &loop, 1);
    loop_node_open(&b, open_of(state), &loop, &config);
    loop_node_connect(&a, 2, "127.0.0.1", b.port);
    loop_node_connect(&b, 1, "127.0.0.1", a.port);
    expect_refusals(&loop, &a, &b);
    close_both(&loop, &a, &b);
}

/* ---- peers that do not answer ---- */

static int listen_without_blocking(uint16_t *ret_port)
{
    struct sockaddr_storage address;
    int listener = listen_on_free_port(&address, 100);

    assert_int_equal(fcntl(listener, F_SETFL, O_NONBLOCK), 0);
    *ret_port = ntohs(((struct sockaddr_in *)&address)->sin_port);
    return listener;
}

/* The kernel accepts the connections, and no program answers. */
static void a_peer_that_never_answers_is_connected_anew(void **state)
{
    uint16_t port;
    int listener = listen_without_blocking(&port);
    struct loop_node node;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&node, open_of(state), &loop,
                   &(struct peer_links_config){.self = 1,
                                               .connect_timeout_ms = SILENCE_MS,
                                               .delivery_timeout_ms = SILENCE_MS});
    loop_node_connect(&node, 2, "127.0.0.1", port);
    while (loop_node_counters(&node).connects < 10 || node.strangers == 0) {
        loop_node_beat(&node, 2);
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    assert_int_equal(loop_node_counters(&node).messages_sent, 0);
    assert_true(loop_node_counters(&node).messages_dropped > 0);
    assert_int_equal(node.strangers, 1);
    assert_int_equal(node.unreachable, 0);
    loop_node_close(&node);
    loop_end(&loop);
    assert_int_equal(close(listener), 0);
}

/* A slow peer takes long to parse a large message, so the timeout must grow with the message's
 * size. Sending the message again would only make the peer parse it again. */
static void a_peer_gets_time_for_a_large_message(void **state)
{
    struct decree_message large = message_run(1, 1, 1u << 20);
    uint16_t port;
    int listener = listen_without_blocking(&port), taken[2];
    unsigned count = 0;
    static char bytes[1 << 16];
    struct loop_node node;
    uint64_t began_ms;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    began_ms = uv_now(&loop);
    loop_node_open(&node, open_of(state), &loop,
                   &(struct peer_links_config){.self = 1,
                                               .message_bytes_max = 4u << 20,
                                               .connect_timeout_ms = LONG_MS,
                                               .delivery_timeout_ms = SILENCE_MS});
    loop_node_connect(&node, 2, "127.0.0.1", port);
    loop_node_send(&node, &large);
    while (loop_node_counters(&node).messages_dropped == 0) {
        if (count < 2 && (taken[count] = accept4(listener, NULL, NULL, SOCK_NONBLOCK)) >= 0)
            count++;
        for (unsigned i = 0; i < count; i++)
            while (read(taken[i], bytes, sizeof(bytes)) > 0) {}
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    assert_true(uv_now(&loop) - began_ms >= SILENCE_MS + 1024);
    message_release(&large);
    loop_node_close(&node);
    loop_end(&loop);
    while (count > 0)
        assert_int_equal(close(taken[--count]), 0);
    assert_int_equal(close(listener), 0);
}

/* The peer accepts a connection and is killed. The log must not claim that another program is at
 * its address. */
static void a_peer_that_dies_is_no_stranger(void **state)
{
    uint16_t port;
    int listener = listen_without_blocking(&port), taken = -1;
    struct loop_node node;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    open_patient(&node, open_of(state), &loop, 1);
    loop_node_connect(&node, 2, "127.0.0.1", port);
    while (taken < 0) {
        loop_node_beat(&node, 2);
        (void)uv_run(&loop, UV_RUN_ONCE);
        taken = accept(listener, NULL, NULL);
    }
    assert_int_equal(close(listener), 0);
    assert_int_equal(close(taken), 0);
    while (node.unreachable < 3) {
        loop_node_beat(&node, 2);
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    assert_int_equal(node.strangers, 0);
    loop_node_close(&node);
    loop_end(&loop);
}

/* Servers close connections that are not used. No call was open then, so the log must not report
 * a missing answer. */
static void a_peer_that_ends_idle_connections_is_no_stranger(void **state)
{
    uint16_t port;
    int listener = listen_without_blocking(&port);
    struct loop_node node;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    open_patient(&node, open_of(state), &loop, 1);
    loop_node_connect(&node, 2, "127.0.0.1", port);
    while (loop_node_counters(&node).connects < 2 * 6) {
        int connection = accept(listener, NULL, NULL);

        (void)uv_run(&loop, UV_RUN_NOWAIT);
        if (connection >= 0)
            assert_int_equal(close(connection), 0);
    }
    assert_int_equal(node.strangers, 0);
    loop_node_close(&node);
    loop_end(&loop);
    assert_int_equal(close(listener), 0);
}

static void a_peer_that_talks_over_tcp_is_logged_once(void **state)
{
    struct loop_node a, b;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    open_patient(&a, open_of(state), &loop, 1);
    loop_node_open(&b, tcp_open, &loop, &(struct peer_links_config){.self = 2});
    loop_node_connect(&a, 2, "127.0.0.1", b.port);
    loop_node_connect(&b, 1, "127.0.0.1", a.port);
    while (loop_node_counters(&a).connects < 8 || a.strangers == 0 || b.warnings == 0) {
        loop_node_beat(&a, 2);
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    assert_int_equal(a.strangers, 1);
    assert_int_equal(a.messages + b.messages, 0);
    close_both(&loop, &a, &b);
}

/* ---- both kinds ---- */

static void http_and_grpc_understand_each_other(void **)
{
    struct loop_node a, b;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    open_patient(&a, http_transport_open, &loop, 1);
    open_patient(&b, grpc_transport_open, &loop, 2);
    loop_node_connect(&a, 2, "127.0.0.1", b.port);
    loop_node_connect(&b, 1, "127.0.0.1", a.port);
    loop_node_beat(&a, 2);
    loop_node_beat(&b, 1);
    while (a.messages == 0 || b.messages == 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    close_both(&loop, &a, &b);
}

/* ---- the end of a connection that has worked ---- */

static void open_acquainted(uv_loop_t *loop, peer_links_open *open, struct loop_node *a,
                            struct loop_node *b)
{
    assert_int_equal(uv_loop_init(loop), 0);
    open_patient(a, open, loop, 1);
    open_patient(b, open, loop, 2);
    loop_node_connect(a, 2, "127.0.0.1", b->port);
    loop_node_connect(b, 1, "127.0.0.1", a->port);
    loop_node_beat(a, 2);
    while (loop_node_counters(a).messages_sent == 0)
        (void)uv_run(loop, UV_RUN_ONCE);
}

/* The queue is so long that a nested call for each message would overflow the stack. */
static void a_peer_goes_while_many_messages_wait(void **state)
{
    struct loop_node a, b;
    uv_loop_t loop;

    open_acquainted(&loop, open_of(state), &a, &b);
    for (unsigned i = 0; i < 20000; i++)
        loop_node_beat(&a, 2);
    loop_node_close(&b);
    while (a.unreachable == 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    close_both(&loop, &a, &b);
}

static int32_t first_stream_id = 1;

/* This replaces the function of nghttp2, so that a test need not make a billion calls. */
int nghttp2_session_client_new(nghttp2_session **ret_session,
                               const nghttp2_session_callbacks *callbacks, void *user)
{
    int error = nghttp2_session_client_new2(ret_session, callbacks, user, NULL);

    return error != 0 ? error : nghttp2_session_set_next_stream_id(*ret_session, first_stream_id);
}

static void a_connection_without_stream_ids_is_replaced(void **state)
{
    struct loop_node a, b;
    uv_loop_t loop;

    first_stream_id = INT32_MAX - 10;
    open_acquainted(&loop, open_of(state), &a, &b);
    first_stream_id = 1;
    for (unsigned count = 2; count <= 50; count++) {
        loop_node_beat(&a, 2);
        while (loop_node_counters(&a).messages_sent + loop_node_counters(&a).messages_dropped <
               count)
            (void)uv_run(&loop, UV_RUN_ONCE);
    }
    assert_in_range(loop_node_counters(&a).messages_dropped, 0, 2); /* one for each link */
    close_both(&loop, &a, &b);
}

/* ---- names ---- */

static void networks_have_names(void **)
{
    assert_int_equal(peer_network_find("tcp"), PEER_NETWORK_TCP);
    assert_int_equal(peer_network_find("http"), PEER_NETWORK_HTTP);
    assert_int_equal(peer_network_find("grpc"), PEER_NETWORK_GRPC);
    assert_int_equal(peer_network_find("HTTP"), 0);
    assert_int_equal(peer_network_find(""), 0);
}

#define OF_KIND(name, index, test) \
    {name ": " #test, test, NULL, NULL, (void *)(uintptr_t)&opens[index]}
#define OF_BOTH(test) OF_KIND("http", 0, test), OF_KIND("grpc", 1, test)

int main(void)
{
    const struct CMUnitTest tests[] = {
        OF_BOTH(a_peer_with_another_name_takes_no_messages),
        OF_BOTH(another_cluster_takes_no_messages),
        OF_BOTH(a_peer_that_never_answers_is_connected_anew),
        OF_KIND("http", 0, a_peer_gets_time_for_a_large_message),
        OF_BOTH(a_peer_that_dies_is_no_stranger),
        OF_KIND("http", 0, a_peer_that_ends_idle_connections_is_no_stranger),
        OF_BOTH(a_peer_that_talks_over_tcp_is_logged_once),
        cmocka_unit_test(http_and_grpc_understand_each_other),
        OF_KIND("grpc", 1, a_connection_without_stream_ids_is_replaced),
        OF_BOTH(a_peer_goes_while_many_messages_wait),
        cmocka_unit_test(networks_have_names),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
