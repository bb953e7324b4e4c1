/* SPDX-License-Identifier: MIT */
/* test_peer_links.c -- the links of tcp, http and grpc: back-off, unreachable peers, names with several addresses,
 * peers that come, go and move. No name server is asked: fake_resolver.h answers. */
#include <netinet/in.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "fake_resolver.h"
#include "grpc_transport.h"
#include "http_transport.h"
#include "loop_node.h"
#include "roster_fetch.h"
#include "silent_address.h"
#include "tcp.h"

#define LONG_MS 60000u /* more than any test waits, however busy the machine is */

static peer_links_open *const opens[] = {tcp_open, http_transport_open, grpc_transport_open};

static peer_links_open *open_of(void **state)
{
    return *(peer_links_open *const *)*state;
}

/* ---- sending ---- */

static void unsendable_messages_are_counted(void **state)
{
    struct decree_message huge = message_run(1, 3, LOOP_NODE_MESSAGE_BYTES_MAX);
    struct loop_node node;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&node, open_of(state), &loop, &(struct peer_links_config){.self = 1});
    loop_node_connect(&node, 2, "127.0.0.1", 1);
    loop_node_beat(&node, 9); /* not a member */
    loop_node_send(&node, &huge);
    assert_int_equal(loop_node_counters(&node).messages_dropped, 2);
    assert_int_equal(node.warnings, 2);
    message_release(&huge);
    loop_node_close(&node);
    loop_end(&loop);
}

/* Nobody listens at the peer's port. So all messages wait, and are dropped and counted when the
 * connection is refused. */
static void repeated_messages_do_not_wait_behind_many(void **state)
{
    struct decree_message run = message_run(1, 6, 10000); /* some 60 KB, or 80 as JSON */
    struct loop_node node;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&node, open_of(state), &loop, &(struct peer_links_config){.self = 1});
    loop_node_connect(&node, 2, "127.0.0.1", 1);
    for (int times = 0; times < 20; times++) {
        run.again = times < 19; /* the last one is new */
        loop_node_send(&node, &run);
    }
    while (loop_node_counters(&node).messages_dropped == 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_in_range(loop_node_counters(&node).messages_dropped, 4 + 1, 5 + 1);
    message_release(&run);
    loop_node_close(&node);
    loop_end(&loop);
}

/* ---- connecting ---- */

static void only_other_members_can_be_connected(void **state)
{
    char long_host[300];
    struct loop_node node;
    uv_loop_t loop;

    memset(long_host, 'a', sizeof(long_host));
    long_host[sizeof(long_host) - 1] = '\0';
    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&node, open_of(state), &loop, &(struct peer_links_config){.self = 1});
    assert_int_equal(peer_links_connect(node.transport, 1, "127.0.0.1", 1), DECREE_INVALID);
    assert_int_equal(peer_links_connect(node.transport, 0, "127.0.0.1", 1), DECREE_INVALID);
    assert_int_equal(peer_links_connect(node.transport, 2, long_host, 1), DECREE_INVALID);
    for (decree_node_id id = 2; id <= PEER_LINKS_MAX + 1; id++)
        loop_node_connect(&node, id, "127.0.0.1", 1);
    assert_int_equal(peer_links_connect(node.transport, PEER_LINKS_MAX + 2, "127.0.0.1", 1),
                     DECREE_INVALID);
    loop_node_close(&node);
    loop_end(&loop);
}

/* The delay between attempts to connect doubles each time, up to half a second. Jitter shortens
 * each delay by at most half. So seven attempts take a known minimum time. */
static void attempts_become_rarer(void **state)
{
    struct loop_node node;
    uint64_t begin_ns;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&node, open_of(state), &loop, &(struct peer_links_config){.self = 1});
    begin_ns = uv_hrtime();
    loop_node_connect(&node, 2, "127.0.0.1", 1);
    while (node.unreachable < 7)
        (void)uv_run(&loop, UV_RUN_ONCE);
    /* 5 + 10 + 20 + 40 + 80 + 160 ms at least, less what the coarse clock of the loop loses. */
    assert_true(uv_hrtime() - begin_ns > UINT64_C(280000000));
    assert_in_range(loop_node_counters(&node).connects, 7 + 6, 7 + 9); /* counts both links */
    assert_int_equal(node.strangers, 0);
    loop_node_close(&node);
    loop_end(&loop);
}

static void count_up(void *context)
{
    ++*(unsigned *)context;
}

static void the_owner_hears_once_of_a_peer_that_is_connected(void **state)
{
    struct loop_node a, b;
    unsigned ups = 0;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(
        &a, open_of(state), &loop,
        &(struct peer_links_config){.self = 1, .watch = {.context = &ups, .on_up = count_up}});
    loop_node_open(&b, open_of(state), &loop, &(struct peer_links_config){.self = 2});
    loop_node_connect(&a, 2, "127.0.0.1", b.port);
    loop_node_connect(&b, 1, "127.0.0.1", a.port);
    while (!loop_node_is_connected(&a, 2))
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(ups, 1);
    loop_node_close(&a);
    loop_node_close(&b);
    loop_end(&loop);
}

static void the_sink_may_close_the_transport(void **state)
{
    struct loop_node a, b;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&a, open_of(state), &loop, &(struct peer_links_config){.self = 1});
    loop_node_open(&b, open_of(state), &loop, &(struct peer_links_config){.self = 2});
    loop_node_connect(&a, 2, "127.0.0.1", b.port);
    loop_node_connect(&b, 1, "127.0.0.1", a.port);
    a.close_when_called = true; /* b is unreachable */
    b.close_when_called = true; /* a message has come */
    while (a.transport != NULL) {
        loop_node_beat(&a, 2);
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    assert_int_equal(b.messages, 1);
    assert_int_equal(a.unreachable, 1);
    loop_node_close(&a);
    loop_node_close(&b);
    loop_end(&loop);
}

/* ---- names with several addresses ---- */

static struct sockaddr_storage address_of(const struct loop_node *node)
{
    struct address_list addresses;

    assert_true(address_list_parse(&addresses, "127.0.0.1", node->port));
    return addresses.list[0];
}

static void beat_until_received(struct loop_node *from, const struct loop_node *to)
{
    uint32_t before = to->messages;

    while (to->messages == before) {
        loop_node_beat(from, to->id);
        (void)uv_run(from->loop, UV_RUN_ONCE);
    }
}

/* The peer's name has two addresses. The first never answers, and the peer listens at the
 * second. When the peer ends, connections to the second address are refused. The peer must then
 * be reported as unreachable, although the first address is still silent. */
static void a_peer_behind_a_silent_address_is_found_and_its_end_is_reported(void **state)
{
    struct address_list addresses = {.count = 2};
    struct silent_address silent;
    struct loop_node a, b;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&a, open_of(state), &loop,
                   &(struct peer_links_config){.self = 1, .connect_timeout_ms = LONG_MS});
    loop_node_open(&b, open_of(state), &loop, &(struct peer_links_config){.self = 2});
    loop_node_connect(&b, 1, "127.0.0.1", a.port);
    silent_address_open(&silent, &addresses.list[0]);
    addresses.list[1] = address_of(&b);
    fake_resolver_set(&addresses);
    loop_node_connect(&a, 2, "b.test", b.port);
    while (!loop_node_is_connected(&a, 2))
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(a.unreachable, 0);
    b.close_when_called = true;
    while (a.unreachable == 0) {
        loop_node_beat(&a, 2);
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    loop_node_close(&a);
    loop_node_close(&b);
    loop_end(&loop);
    silent_address_close(&silent);
}

/* Another program accepts connections at the first address, and never answers. */
static void a_peer_behind_the_address_of_another_program_is_found(void **state)
{
    struct address_list addresses = {.count = 2};
    int other = listen_on_free_port(&addresses.list[0], 100);
    struct loop_node a, b;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&a, open_of(state), &loop,
                   &(struct peer_links_config){.self = 1, .connect_timeout_ms = 100});
    loop_node_open(&b, open_of(state), &loop, &(struct peer_links_config){.self = 2});
    loop_node_connect(&b, 1, "127.0.0.1", a.port);
    addresses.list[1] = address_of(&b);
    fake_resolver_set(&addresses);
    loop_node_connect(&a, 2, "b.test", b.port);
    beat_until_received(&a, &b);
    assert_int_equal(a.unreachable, 0);
    loop_node_close(&a);
    loop_node_close(&b);
    loop_end(&loop);
    assert_int_equal(close(other), 0);
}

/* The name lookups take longer than the timeout for connecting. All lookups share one thread, so
 * both links to the peer have to wait. */
static void a_slow_name_server_is_waited_for(void **state)
{
    const uint32_t timeout_ms = 50;
    struct address_list addresses = {.count = 1};
    struct loop_node a, b;
    uint64_t end_ms;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&a, open_of(state), &loop,
                   &(struct peer_links_config){.self = 1, .connect_timeout_ms = timeout_ms});
    loop_node_open(&b, open_of(state), &loop, &(struct peer_links_config){.self = 2});
    loop_node_connect(&b, 1, "127.0.0.1", a.port);
    addresses.list[0] = address_of(&b);
    fake_resolver_set(&addresses);
    fake_resolver_pause();
    loop_node_connect(&a, 2, "b.test", b.port);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    fake_resolver_wait();
    for (end_ms = uv_now(&loop) + 4 * timeout_ms; uv_now(&loop) < end_ms;)
        (void)uv_run(&loop, UV_RUN_ONCE); /* until several checks have been made */
    assert_int_equal(loop_node_counters(&a).connects, 2);
    fake_resolver_resume();
    beat_until_received(&a, &b);
    loop_node_close(&a);
    loop_node_close(&b);
    loop_end(&loop);
}

/* ---- peers that go and move ---- */

static void a_peer_can_move_to_another_address(void **state)
{
    struct loop_node a, before, after;
    uint32_t messages;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&a, open_of(state), &loop, &(struct peer_links_config){.self = 1});
    loop_node_open(&before, open_of(state), &loop, &(struct peer_links_config){.self = 2});
    loop_node_open(&after, open_of(state), &loop, &(struct peer_links_config){.self = 2});
    loop_node_connect(&before, 1, "127.0.0.1", a.port);
    loop_node_connect(&after, 1, "127.0.0.1", a.port);
    loop_node_connect(&a, 2, "127.0.0.1", before.port);
    beat_until_received(&a, &before);
    peer_links_disconnect(a.transport, 2);
    loop_node_connect(&a, 2, "127.0.0.1", after.port);
    messages = before.messages;
    beat_until_received(&a, &after);
    assert_in_range(before.messages, messages, messages + 1); /* one may have been on its way */
    loop_node_close(&a);
    loop_node_close(&before);
    loop_node_close(&after);
    loop_end(&loop);
}

/* The removed peer's connection is still open, but its messages must be rejected. */
static void a_peer_that_was_removed_is_not_listened_to(void **state)
{
    struct loop_node a, b;
    uint64_t rejected;
    uint32_t messages;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&a, open_of(state), &loop, &(struct peer_links_config){.self = 1});
    loop_node_open(&b, open_of(state), &loop, &(struct peer_links_config){.self = 2});
    loop_node_connect(&a, 2, "127.0.0.1", b.port);
    loop_node_connect(&b, 1, "127.0.0.1", a.port);
    beat_until_received(&b, &a);
    peer_links_disconnect(a.transport, 2);
    rejected = loop_node_counters(&a).rejected;
    messages = a.messages;
    while (loop_node_counters(&a).rejected == rejected) {
        loop_node_beat(&b, 1);
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    assert_int_equal(a.messages, messages);
    loop_node_close(&a);
    loop_node_close(&b);
    loop_end(&loop);
}

static struct decree_value *no_roster(void *)
{
    return NULL;
}

static void only_greetings_of_a_guest_are_delivered(void **state)
{
    struct value_source source = {NULL, no_roster, NULL};
    struct decree_pvalue pvalue = {.slot = 1, .command.value = decree_value_copy("hello", 5)};
    struct decree_message greeting = {.type = DECREE_HEARTBEAT_ACK,
                                      .from = INT32_MAX,
                                      .to = 1,
                                      .pvalue_count = 1,
                                      .pvalues = &pvalue};
    struct loop_node member, guest;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(
        &member, open_of(state), &loop,
        &(struct peer_links_config){.self = 1, .roster = &source, .hello_timeout_ms = LONG_MS});
    loop_node_open(&guest, open_of(state), &loop,
                   &(struct peer_links_config){.self = INT32_MAX,
                                               .connect_timeout_ms = LONG_MS,
                                               .delivery_timeout_ms = LONG_MS});
    loop_node_connect(&guest, 1, "127.0.0.1", member.port);
    loop_node_beat(&guest, 1);
    while (loop_node_counters(&guest).messages_sent + loop_node_counters(&guest).messages_dropped ==
           0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
    assert_int_equal(member.messages, 0);
    loop_node_send(&guest, &greeting);
    while (member.messages == 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    assert_int_equal(member.warnings, 0);
    decree_value_unref(pvalue.command.value);
    loop_node_close(&guest);
    loop_node_close(&member);
    loop_end(&loop);
}

static void resolve_to(const char *host, uint16_t port)
{
    struct address_list addresses;

    assert_true(address_list_parse(&addresses, host, port));
    fake_resolver_set(&addresses);
}

/* At first the peer's name resolves to the address of another member. */
static void a_name_is_looked_up_again_when_calls_are_refused(void **state)
{
    struct loop_node a, b, other;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&a, open_of(state), &loop,
                   &(struct peer_links_config){.self = 1, .delivery_timeout_ms = 200});
    loop_node_open(&b, open_of(state), &loop, &(struct peer_links_config){.self = 2});
    loop_node_open(&other, open_of(state), &loop, &(struct peer_links_config){.self = 3});
    resolve_to("127.0.0.1", other.port);
    assert_int_equal(
        peer_links_set(b.transport, &(struct peer_address){1, "127.0.0.1", a.port, false, NULL}, 1),
        0);
    loop_node_connect(&a, 2, "peer.test", other.port);
    while (!loop_node_is_connected(&a, 2) ||
           loop.active_reqs.count > 0) /* no lookup is under way */
        (void)uv_run(&loop, UV_RUN_ONCE);
    resolve_to("127.0.0.1", b.port);
    beat_until_received(&a, &b);
    loop_node_close(&a);
    loop_node_close(&b);
    loop_node_close(&other);
    loop_end(&loop);
}

static void expect_no_answer(void *context, const uint8_t *data, size_t size)
{
    (void)context, (void)data, (void)size;
    fail();
}

struct canned {
    int listener;
    const char *answer;
    char heard[32];
};

/* Sends the answer byte by byte to one caller. */
static void canned_serve(void *context)
{
    struct canned *canned = context;
    int caller = accept(canned->listener, NULL, NULL);
    char request[256];

    if (read(caller, request, sizeof(request)) > 0)
        for (const char *at = canned->answer; *at != '\0' && write(caller, at, 1) == 1; at++)
            continue;
    close(caller);
}

static void canned_on_fetched(void *context, const uint8_t *data, size_t size)
{
    struct canned *canned = context;

    (void)snprintf(canned->heard, sizeof(canned->heard), "ok:%.*s", (int)size, (const char *)data);
}

static void canned_on_refused(void *context, decree_node_id, const uint8_t *data, size_t size)
{
    struct canned *canned = context;

    (void)snprintf(canned->heard, sizeof(canned->heard), "no:%.*s", (int)size, (const char *)data);
}

static void a_fetch_takes_only_whole_answers(void **)
{
    static const char *const cases[][2] = {
        {"HTTP/1.1 200 OK\r\ncontent-length: 5\r\nA: b\r\n\r\n\r\n\r\nx", "ok:\r\n\r\nx"},
        {"HTTP/1.1 503 No\r\nContent-Length: 0\r\n\r\n", "no:"},
        {"HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nx", ""},
        {"HTTP/1.1 200 OK\r\n\r\n\r\nContent-Length: 21\r\n", ""},
        {"HTTP/1.1 2000 OK\r\nContent-Length: 0\r\n\r\n", ""},
        {"Hello\r\nContent-Length: 0\r\n\r\n", ""},
    };
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);
    int listener = socket(AF_INET, SOCK_STREAM, 0);

    assert_int_equal(bind(listener, (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &size), 0);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct canned canned = {listener, cases[i][0], ""};
        const struct peer_address peer = {1, "127.0.0.1", ntohs(address.sin_port), false, NULL};
        const struct roster_fetch_options options = {.timeout_ms = LONG_MS,
                                                     .fetched = canned_on_fetched,
                                                     .refused = canned_on_refused,
                                                     .context = &canned};
        uv_thread_t thread;

        assert_int_equal(uv_thread_create(&thread, canned_serve, &canned), 0);
        assert_int_equal(roster_fetch(&peer, 1, &options), 0);
        assert_int_equal(uv_thread_join(&thread), 0);
        assert_string_equal(canned.heard, cases[i][1]);
    }
    close(listener);
}

/* One peer is silent because its loop never runs, and the lookup of the other's name hangs. This
 * test must be the last one, because that lookup is still running when the test ends. */
static void a_fetch_does_not_wait_for_silent_peers_or_name_servers(void **state)
{
    struct loop_node silent;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&silent, open_of(state), &loop, &(struct peer_links_config){.self = 1});
    resolve_to("127.0.0.1", silent.port);
    fake_resolver_pause();
    assert_int_equal(
        roster_fetch((struct peer_address[]){{1, "127.0.0.1", silent.port, false, NULL},
                                             {2, "peer.test", silent.port, false, NULL}},
                     2,
                     &(struct roster_fetch_options){.timeout_ms = 50, .fetched = expect_no_answer}),
        0);
    fake_resolver_resume();
    loop_node_close(&silent);
    loop_end(&loop);
}

#define OF_KIND(name, index, test) \
    {name ": " #test, test, NULL, NULL, (void *)(uintptr_t)&opens[index]}
#define OF_EACH(test) OF_KIND("tcp", 0, test), OF_KIND("http", 1, test), OF_KIND("grpc", 2, test)

int main(void)
{
    const struct CMUnitTest tests[] = {
        OF_EACH(unsendable_messages_are_counted),
        OF_EACH(the_owner_hears_once_of_a_peer_that_is_connected),
        OF_EACH(repeated_messages_do_not_wait_behind_many),
        OF_EACH(only_other_members_can_be_connected),
        OF_EACH(attempts_become_rarer),
        OF_EACH(the_sink_may_close_the_transport),
        OF_EACH(a_peer_behind_a_silent_address_is_found_and_its_end_is_reported),
        OF_KIND("tcp", 0, a_peer_behind_the_address_of_another_program_is_found),
        OF_KIND("tcp", 0, a_slow_name_server_is_waited_for),
        OF_EACH(a_peer_can_move_to_another_address),
        OF_EACH(a_peer_that_was_removed_is_not_listened_to),
        OF_EACH(only_greetings_of_a_guest_are_delivered),
        OF_KIND("http", 1, a_name_is_looked_up_again_when_calls_are_refused),
        OF_KIND("grpc", 2, a_name_is_looked_up_again_when_calls_are_refused),
        cmocka_unit_test(a_fetch_takes_only_whole_answers),
        OF_KIND("tcp", 0, a_fetch_does_not_wait_for_silent_peers_or_name_servers),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
