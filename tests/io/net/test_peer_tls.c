/* SPDX-License-Identifier: MIT */
/* test_peer_tls.c -- when a link has TLS, when it falls back, and what it logs; over tcp, http and grpc. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "fake_resolver.h"
#include "free_port.h"
#include "grpc_transport.h"
#include "http_transport.h"
#include "loop_node.h"
#include "sentence.h"
#include "tcp.h"
#include "tls_fixture.h"

#define NEVER_MS 600000u /* so long that a fall-back which waits for a timer fails the test */
#define ATTEMPTS 10u     /* attempts to connect, of both links together */

static peer_links_open *const opens[] = {tcp_open, http_transport_open, grpc_transport_open};
static const struct tls_policy plain;
static struct tls_context *good, *foreign, *named; /* all trust the same CA */
static struct loop_node caller, called;
static uv_loop_t loop;

static struct tls_context *context_of(const struct tls_identity *own, const struct tls_identity *ca)
{
    struct tls_settings settings = tls_fixture_settings(own, ca);
    char error_text[SENTENCE_BYTES];
    struct tls_context *context = NULL;

    assert_int_equal(tls_context_open(&context, &settings, error_text), 0);
    return context;
}

static int set_up(void **)
{
    struct tls_request request = {.common_name = "named", .hosts = "peer.test", .is_server = true};
    struct tls_fixture *fixture = tls_fixture_new();
    const struct tls_identity *ca = tls_fixture_ca(fixture, "ca");

    good = context_of(tls_fixture_leaf(fixture, ca, "good"), ca);
    foreign = context_of(tls_fixture_leaf(fixture, tls_fixture_ca(fixture, "other"), "foreign"),
                         ca);
    named = context_of(tls_fixture_issue(fixture, ca, "named", request), ca);
    tls_fixture_free(fixture);
    return uv_loop_init(&loop);
}

static int tear_down(void **)
{
    loop_end(&loop);
    tls_context_free(good);
    tls_context_free(foreign);
    tls_context_free(named);
    return 0;
}

static void open_node(void **state, struct loop_node *node, struct tls_policy tls, uint16_t port)
{
    struct peer_links_config config = {.self = node == &caller ? 1 : 2,
                                       .listen_port = port != 0 ? port : free_port(),
                                       .tls = tls,
                                       .connect_timeout_ms = NEVER_MS,
                                       .delivery_timeout_ms = NEVER_MS,
                                       .hello_timeout_ms = NEVER_MS};

    loop_node_open(node, *(peer_links_open *const *)*state, &loop, &config);
    if (node == &called)
        loop_node_connect(&called, 1, "127.0.0.1", caller.port);
}

static void call(const char *host, bool is_https)
{
    struct peer_address address = {2, host, called.port, is_https, NULL};

    assert_int_equal(peer_links_set(caller.transport, &address, 1), 0);
}

static void beat(void)
{
    loop_node_beat(&caller, 2);
    (void)uv_run(&loop, UV_RUN_ONCE);
}

/* Sends heartbeats until one arrives. Returns true if the link that delivers it has no TLS. */
static bool beat_until_answered(void)
{
    struct peer_traffic traffic;

    for (caller.ups = 0; caller.ups == 0 || called.messages == 0;)
        beat();
    peer_links_traffic(caller.transport, 2, &traffic);
    return traffic.is_plain;
}

static void restart_called(void **state, struct tls_policy tls)
{
    loop_node_close(&called);
    open_node(state, &called, tls, called.port);
}

static void close_both(void)
{
    loop_node_close(&caller);
    loop_node_close(&called);
}

/* The second connection reuses the address of the first, but its certificate must still match
 * the name. */
static void a_certificate_is_checked_against_the_name_also_later(void **state)
{
    struct address_list addresses;

    open_node(state, &caller, (struct tls_policy){good, false}, 0);
    open_node(state, &called, (struct tls_policy){named, false}, 0);
    assert_true(address_list_parse(&addresses, "127.0.0.1", called.port));
    fake_resolver_set(&addresses);
    call("peer.test", false);
    assert_false(beat_until_answered());
    restart_called(state, (struct tls_policy){good, false});
    while (strstr(caller.warning, "localhost") == NULL && called.messages == 0)
        beat();
    assert_int_equal(called.messages, 0);
    close_both();
}

static void a_link_falls_back_and_tries_tls_again(void **state)
{
    open_node(state, &caller, (struct tls_policy){good, true}, 0);
    open_node(state, &called, plain, 0);
    call("127.0.0.1", false);
    assert_true(beat_until_answered());
    assert_int_equal(caller.plain_links, 1);
    while (caller.messages == 0) {
        loop_node_beat(&called, 1);
        beat();
    }
    loop_node_close(&called);
    while (caller.unreachable == 0)
        beat();
    restart_called(state, (struct tls_policy){good, true});
    assert_false(beat_until_answered());
    assert_int_equal(caller.plain_links, 1);
    close_both();
}

static void disagreements_make_no_link_and_are_logged_once(void **state)
{
    const struct {
        struct tls_policy caller, called;
        bool is_https;
        const char *words;
    } cases[] = {
        {plain, {good, false}, false, "TLS"},
        {plain, {good, true}, true, "no peer certificate"},
        {{good, false}, plain, false, "TLS"},
        {{good, true}, plain, true, "TLS"},
        {{foreign, false}, {good, false}, false, "CA"},
        {{good, false}, {foreign, false}, false, "CA"},
    };

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        open_node(state, &caller, cases[i].caller, 0);
        open_node(state, &called, cases[i].called, 0);
        peer_links_disconnect(called.transport, 1); /* the caller logs only about its own calls */
        call("127.0.0.1", cases[i].is_https);
        while (caller.ups == 0 &&
               (loop_node_counters(&caller).connects < ATTEMPTS || caller.warnings == 0))
            beat();
        if (caller.ups != 0 || caller.warnings != 1 ||
            strstr(caller.warning, cases[i].words) == NULL)
            fail_msg("case %zu: %u warnings, the last: %s", i, caller.warnings, caller.warning);
        assert_in_range(called.warnings, 0, 1);
        close_both();
    }
}

#define OF_KIND(name, index, test) \
    {name ": " #test, test, NULL, NULL, (void *)(uintptr_t)&opens[index]}
#define OF_EACH(test) OF_KIND("tcp", 0, test), OF_KIND("http", 1, test), OF_KIND("grpc", 2, test)

int main(void)
{
    const struct CMUnitTest tests[] = {
        OF_EACH(a_certificate_is_checked_against_the_name_also_later),
        OF_EACH(a_link_falls_back_and_tries_tls_again),
        OF_EACH(disagreements_make_no_link_and_are_logged_once),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
