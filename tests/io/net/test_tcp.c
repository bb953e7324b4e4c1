/* SPDX-License-Identifier: MIT */
/* test_tcp.c -- tests what only the transport tcp does: host names and address families, ports
 * in use, hellos, whole frames, and votes that return on the peer's own connection. The links
 * are tested in test_peer_links.c. */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "codec.h"
#include "loop_node.h"
#include "needs.h"
#include "tcp.h"

#define SILENCE_MS 100
#define CONNECTIONS_MAX 16

/* ---- addresses ---- */

/* Two nodes, each listening on one name and connecting to another, exchange a message each way. */
static void assert_talks(const char *listen_host, const char *connect_host)
{
    struct loop_node a, b;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&a, tcp_open, &loop,
                   &(struct peer_links_config){.self = 1, .listen_host = listen_host});
    loop_node_open(&b, tcp_open, &loop,
                   &(struct peer_links_config){.self = 2, .listen_host = listen_host});
    loop_node_connect(&a, 2, connect_host, b.port);
    loop_node_connect(&b, 1, connect_host, a.port);
    loop_node_beat(&a, 2);
    loop_node_beat(&b, 1);
    while (a.messages == 0 || b.messages == 0)
        (void)uv_run(&loop, UV_RUN_ONCE);
    loop_node_close(&a);
    loop_node_close(&b);
    loop_end(&loop);
}

static void addresses_and_names_are_understood(void **)
{
    assert_talks("127.0.0.1", "127.0.0.1");
    assert_talks("", "127.0.0.1");
    assert_talks("127.1", "127.1"); /* It is looked up like a name, and needs no /etc/hosts. */
}

static void localhost_is_understood(void **)
{
    need_localhost();
    assert_talks("127.0.0.1",
                 "localhost"); /* localhost may resolve to ::1 first, where nothing listens */
    assert_talks("localhost", "localhost");
}

static void ipv6_is_understood(void **)
{
    need_ipv6();
    assert_talks("::1", "::1");
    assert_talks("", "::1");
}

static void a_port_in_use_is_an_error_with_a_text(void **)
{
    struct peer_links_config config = {.self = 2};
    char error_text[PEER_LINKS_ERROR_BYTES] = "";
    struct loop_node first, second;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&first, tcp_open, &loop, &(struct peer_links_config){.self = 1});
    config.listen_port = first.port;
    assert_int_equal(loop_node_try_open(&second, tcp_open, &loop, &config, error_text), DECREE_IO);
    assert_non_null(strstr(error_text, "cannot listen on 127.0.0.1"));
    assert_non_null(strstr(error_text, "address already in use"));
    /* This name has an empty label, so it is refused without waiting for a name server. */
    config = (struct peer_links_config){.self = 2, .listen_host = "no..name.invalid"};
    assert_int_equal(loop_node_try_open(&second, tcp_open, &loop, &config, error_text), DECREE_IO);
    assert_non_null(strstr(error_text, "no..name.invalid"));
    loop_node_close(&first);
    loop_end(&loop);
}

/* ---- hellos ---- */

static struct decree_value *no_roster(void *)
{
    return NULL;
}

/* Large frames from an unlisted sender are normal, because the peers of a member that has ended
 * go on sending commands to its address. They are rejected without a warning. */
static void a_large_frame_of_a_guest_causes_no_warning(void **)
{
    static const uint8_t bytes[DECREE_NOTES_MAX + 8192];
    struct value_source source = {NULL, no_roster, NULL};
    struct decree_pvalue pvalue = {.slot = 1,
                                   .command.value = decree_value_copy(bytes, sizeof(bytes))};
    struct decree_message large = {
        .type = DECREE_HEARTBEAT_ACK, .from = 2, .to = 1, .pvalue_count = 1, .pvalues = &pvalue};
    struct loop_node member, guest;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&member, tcp_open, &loop,
                   &(struct peer_links_config){.self = 1, .roster = &source});
    loop_node_open(&guest, tcp_open, &loop, &(struct peer_links_config){.self = 2});
    loop_node_connect(&guest, 1, "127.0.0.1", member.port);
    while (loop_node_counters(&member).rejected == 0) {
        loop_node_send(&guest, &large);
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    assert_int_equal(member.warnings, 0);
    decree_value_unref(pvalue.command.value);
    loop_node_close(&guest);
    loop_node_close(&member);
    loop_end(&loop);
}

static void a_peer_with_another_name_gets_no_messages(void **)
{
    struct loop_node a, b;
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&a, tcp_open, &loop, &(struct peer_links_config){.self = 1});
    /* node a expects the id 2 here */
    loop_node_open(&b, tcp_open, &loop, &(struct peer_links_config){.self = 3});
    loop_node_connect(&a, 2, "127.0.0.1", b.port);
    loop_node_connect(&b, 1, "127.0.0.1", a.port);
    while (loop_node_counters(&a).connects < 2 * 5) {
        loop_node_beat(&a, 2);
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    assert_int_equal(loop_node_counters(&a).messages_sent, 0);
    assert_int_equal(b.messages, 0);
    assert_true(b.warnings > 0);
    assert_int_equal(a.strangers, 1);   /* logged once, although b hangs up again and again */
    assert_int_equal(a.unreachable, 0); /* not unreachable, since something listens there */
    loop_node_close(&a);
    loop_node_close(&b);
    loop_end(&loop);
}

/* ---- a peer that is a socket of the test ---- */

struct fake_peer { /* It plays node 2. */
    int listener;
    uint16_t port;
    int connections[CONNECTIONS_MAX];
    int accepted, greeted;
    int urgent, ordinary; /* the latest connection of each kind */
};

/* `room` is the size of the peer's receive buffer, or 0 for the default. */
static void fake_peer_open(struct fake_peer *peer, int room)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof(address);

    *peer = (struct fake_peer){0};
    peer->listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (room > 0)
        assert_int_equal(setsockopt(peer->listener, SOL_SOCKET, SO_RCVBUF, &room, sizeof(room)), 0);
    assert_int_equal(bind(peer->listener, (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(peer->listener, 100), 0);
    assert_int_equal(getsockname(peer->listener, (struct sockaddr *)&address, &size), 0);
    peer->port = ntohs(address.sin_port);
}

/* Answers the hello on a connection. Returns false if it has not come yet. */
static bool answer_hello(struct fake_peer *peer, int connection)
{
    uint8_t data[HELLO_FRAME_BYTES];
    struct frame_header header;
    struct hello hello;

    if (recv(connection, data, sizeof(data), MSG_DONTWAIT | MSG_PEEK) < (ssize_t)sizeof(data))
        return false;
    assert_int_equal(recv(connection, data, sizeof(data), 0), sizeof(data));
    assert_int_equal(frame_header_read(&header, data, sizeof(data)), 0);
    assert_int_equal(hello_read(&hello, &header, data + FRAME_HEADER_BYTES), 0);
    assert_int_equal(hello.takes_votes, !hello.urgent);
    *(hello.urgent ? &peer->urgent : &peer->ordinary) = connection;
    hello_write(&(struct hello){LOOP_NODE_CLUSTER, 2, 1, hello.urgent, false, false, 0}, data);
    assert_int_equal(send(connection, data, sizeof(data), 0), sizeof(data));
    return true;
}

/* Accepts a connection that waits, and answers the hellos that have come. */
static void fake_peer_turn(struct fake_peer *peer)
{
    int connection = peer->accepted < CONNECTIONS_MAX ? accept(peer->listener, NULL, NULL) : -1;

    if (connection >= 0)
        peer->connections[peer->accepted++] = connection;
    while (peer->greeted < peer->accepted && answer_hello(peer, peer->connections[peer->greeted]))
        peer->greeted++;
}

static void fake_peer_hang_up(struct fake_peer *peer)
{
    while (peer->accepted > 0)
        assert_int_equal(close(peer->connections[--peer->accepted]), 0);
    peer->greeted = 0;
}

static void fake_peer_close(struct fake_peer *peer)
{
    fake_peer_hang_up(peer);
    assert_int_equal(close(peer->listener), 0);
}

/* Returns true if the transport can learn from the kernel which bytes a peer has acknowledged.
 * qemu passes on only four bytes of the answer. */
static bool sees_acknowledged_bytes(void)
{
    int probe = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    uint8_t answer[128];
    socklen_t size = sizeof(answer);

    assert_int_equal(getsockopt(probe, IPPROTO_TCP, TCP_INFO, answer, &size), 0);
    assert_int_equal(close(probe), 0);
    return size == sizeof(answer);
}

/* The peer's process is stopped, so its kernel accepts bytes only until its buffer is full. */
static void a_peer_that_takes_nothing_more_is_connected_anew(void **)
{
    struct decree_message run = message_run(1, 6, 10000);
    struct fake_peer peer;
    struct loop_node node;
    uv_loop_t loop;

    need(sees_acknowledged_bytes(), "qemu does not report acknowledged bytes");
    fake_peer_open(&peer, 4096);
    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&node, tcp_open, &loop,
                   &(struct peer_links_config){.self = 1, .delivery_timeout_ms = SILENCE_MS});
    loop_node_connect(&node, 2, "127.0.0.1", peer.port);
    while (loop_node_counters(&node).connects < 2 + 3) {
        fake_peer_turn(&peer);
        loop_node_send(&node, &run);
        (void)uv_run(&loop, UV_RUN_ONCE);
    }
    assert_int_equal(node.unreachable, 0);
    fake_peer_close(&peer);
    message_release(&run);
    loop_node_close(&node);
    loop_end(&loop);
}

/* A frame of many pieces takes several system calls. If the connection ends between two of them,
 * the rest of the frame must not be sent on the next connection, where the receiver could not
 * parse it. */
static void a_connection_begins_with_a_whole_frame(void **)
{
    struct decree_message run = message_run(1, 600, 1100);
    uint8_t data[FRAME_HEADER_BYTES];
    struct frame_header header;
    struct fake_peer peer;
    struct loop_node node;
    ssize_t size = 0;
    uv_loop_t loop;

    fake_peer_open(&peer, 0);
    assert_int_equal(uv_loop_init(&loop), 0);
    loop_node_open(&node, tcp_open, &loop,
                   &(struct peer_links_config){.self = 1, .message_bytes_max = 1u << 20});
    loop_node_connect(&node, 2, "127.0.0.1", peer.port);
    while (peer.greeted < 2 || !loop_node_is_connected(&node, 2)) {
        fake_peer_turn(&peer);
        (void)uv_run(&loop, UV_RUN_NOWAIT);
    }
    fake_peer_hang_up(&peer);
    loop_node_send(&node, &run); /* its first write is answered by a reset */
    while (size != sizeof(data)) {
        fake_peer_turn(&peer);
        (void)uv_run(&loop, UV_RUN_NOWAIT);
        loop_node_send(&node, &run);
        for (int i = 0; i < peer.greeted && size != sizeof(data); i++)
            size = recv(peer.connections[i], data, sizeof(data), MSG_DONTWAIT);
    }
    assert_int_equal(frame_header_read(&header, data, FRAME_BYTES_MAX_DEFAULT), 0);
    fake_peer_close(&peer);
    message_release(&run);
    loop_node_close(&node);
    loop_end(&loop);
}

/* ---- votes ---- */

/* With this timeout, no probe is sent between the votes. */
#define NO_PROBE_MS 600000u

/* Node 1 and a fake peer. The node has opened both its links to the peer, and the peer has also
 * connected to the node. */
struct voting {
    uv_loop_t loop;
    struct loop_node node;
    struct fake_peer peer;
    int dialled;
    uint8_t vote[64]; /* a vote, encoded as a frame */
    size_t vote_size;
};

static const struct decree_message a_vote = {
    .type = DECREE_P2B, .from = 1, .to = 2, .ballot = {3, 2}, .slot = 7, .last = 9};

static size_t encode(const struct decree_message *message, uint8_t data[static 64])
{
    struct peer_message wrapped = message_of(message);
    struct encoder encoder;
    struct frame *frame;
    size_t size;

    encoder_init(&encoder, 64);
    assert_int_equal(encoder_encode(&encoder, &wrapped, &frame), 0);
    size = frame->size;
    frame_copy(frame, data);
    frame_free(frame);
    encoder_release(&encoder);
    return size;
}

static void voting_turn(struct voting *voting)
{
    fake_peer_turn(&voting->peer);
    (void)uv_run(&voting->loop, UV_RUN_NOWAIT);
    voting->node.transport->ops->flush(voting->node.transport);
}

static bool has_bytes(int connection, size_t size)
{
    uint8_t data[64];

    return recv(connection, data, size, MSG_DONTWAIT | MSG_PEEK) == (ssize_t)size;
}

static void voting_expect_vote(struct voting *voting, int connection)
{
    uint8_t data[sizeof(voting->vote)];

    while (!has_bytes(connection, voting->vote_size))
        voting_turn(voting);
    assert_int_equal(recv(connection, data, voting->vote_size, 0), voting->vote_size);
    assert_memory_equal(data, voting->vote, voting->vote_size);
}

/* Connects the node and the fake peer, and waits until the node's first heartbeat takes the
 * urgent link. */
static void voting_open(struct voting *voting, bool takes_votes)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    uint8_t data[4096];

    voting->vote_size = encode(&a_vote, voting->vote);
    fake_peer_open(&voting->peer, 0);
    assert_int_equal(uv_loop_init(&voting->loop), 0);
    loop_node_open(&voting->node, tcp_open, &voting->loop,
                   &(struct peer_links_config){.self = 1, .delivery_timeout_ms = NO_PROBE_MS});
    loop_node_connect(&voting->node, 2, "127.0.0.1", voting->peer.port);
    while (voting->peer.greeted < 2 || !has_bytes(voting->peer.urgent, 1)) {
        loop_node_beat(&voting->node, 2);
        voting_turn(voting);
    }
    address.sin_port = htons(voting->node.port);
    voting->dialled = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(connect(voting->dialled, (struct sockaddr *)&address, sizeof(address)), 0);
    hello_write(&(struct hello){LOOP_NODE_CLUSTER, 2, 1, false, takes_votes, false, 0}, data);
    assert_int_equal(send(voting->dialled, data, HELLO_FRAME_BYTES, 0), HELLO_FRAME_BYTES);
    while (!has_bytes(voting->dialled, HELLO_FRAME_BYTES))
        voting_turn(voting);
    assert_int_equal(recv(voting->dialled, data, sizeof(data), 0), HELLO_FRAME_BYTES);
    assert_true(recv(voting->peer.urgent, data, sizeof(data), 0) > 0);
}

static void voting_close(struct voting *voting)
{
    assert_int_equal(close(voting->dialled), 0);
    fake_peer_close(&voting->peer);
    loop_node_close(&voting->node);
    loop_end(&voting->loop);
}

/* A node may send a vote back on a connection that the peer has opened, but only if the peer's
 * hello asks for that. Earlier releases do not ask, and would close the connection if a vote
 * arrived on it. */
static void a_vote_travels_back_only_if_the_hello_has_asked(void **)
{
    for (int asks = 0; asks < 2; asks++) {
        struct voting voting;

        voting_open(&voting, asks);
        loop_node_send(&voting.node, &a_vote);
        voting_expect_vote(&voting, asks ? voting.dialled : voting.peer.urgent);
        assert_false(has_bytes(voting.peer.urgent, 1));
        assert_false(has_bytes(voting.dialled, 1));
        voting_close(&voting);
    }
}

/* Reads what has arrived, and checks that it consists of copies of voting->vote. *read_bytes
 * counts the bytes so far. */
static void read_row_of_votes(const struct voting *voting, int connection, uint64_t *read_bytes)
{
    uint8_t data[4096];
    ssize_t size = recv(connection, data, sizeof(data), MSG_DONTWAIT);

    for (ssize_t i = 0; i < size; i++)
        assert_int_equal(data[i], voting->vote[(*read_bytes)++ % voting->vote_size]);
}

static void votes_pass_a_connection_that_is_full_and_none_is_torn(void **)
{
    uint64_t sent_bytes = 0, back_bytes = 0, urgent_bytes = 0;
    struct peer_message vote = message_of(&a_vote);
    struct voting voting;

    voting_open(&voting, true);
    while (!has_bytes(voting.peer.urgent, 1)) {
        for (int i = 0; i < 1000; i++, sent_bytes += voting.vote_size)
            voting.node.transport->ops->send(voting.node.transport, &vote);
        voting_turn(&voting);
    }
    while (back_bytes + urgent_bytes < sent_bytes) {
        read_row_of_votes(&voting, voting.dialled, &back_bytes);
        read_row_of_votes(&voting, voting.peer.urgent, &urgent_bytes);
        voting_turn(&voting);
    }
    loop_node_send(&voting.node, &a_vote);
    voting_expect_vote(&voting, voting.dialled);
    assert_int_equal(loop_node_counters(&voting.node).messages_dropped, 0);
    voting_close(&voting);
}

static void votes_that_come_back_are_read_however_they_are_cut(void **)
{
    uint8_t stream[100 * 64];
    struct voting voting;
    uint32_t sent = 0;
    size_t size = 0;

    voting_open(&voting, true);
    for (int i = 0; i < 100; i++)
        size += encode(&a_vote, stream + size);
    for (size_t cut = 1; cut <= voting.vote_size; cut++) {
        size_t first = voting.vote_size + cut;

        assert_int_equal(send(voting.peer.ordinary, stream, first, 0), first);
        while (voting.node.messages == sent)
            voting_turn(&voting);
        assert_int_equal(send(voting.peer.ordinary, stream + first, size - first, 0), size - first);
        for (sent += 100; voting.node.messages < sent;)
            voting_turn(&voting);
    }
    assert_int_equal(voting.node.messages, sent);
    assert_int_equal(loop_node_counters(&voting.node).connects, 2);
    voting_close(&voting);
}

static void anything_else_that_comes_back_ends_the_connection(void **)
{
    enum { HEARTBEAT, WRONG_BIT, TOO_LARGE, NO_FRAME, FAULTS };
    struct decree_message beat = message_beat(2, 1, 1);

    for (int fault = 0; fault < FAULTS; fault++) {
        struct voting voting;
        uint8_t data[64];
        size_t size = encode(fault == HEARTBEAT ? &beat : &a_vote, data);

        data[size - 1] ^= fault == WRONG_BIT;
        data[6] ^= fault == TOO_LARGE;
        data[0] ^= fault == NO_FRAME;
        voting_open(&voting, true);
        assert_int_equal(send(voting.peer.ordinary, data, size, 0), size);
        while (loop_node_counters(&voting.node).connects == 2)
            voting_turn(&voting);
        assert_int_equal(voting.node.messages, 0);
        voting_close(&voting);
    }
}

static void the_sink_may_close_the_transport_between_two_votes(void **)
{
    struct voting voting;
    uint8_t data[2 * 64];
    size_t size = encode(&a_vote, data);

    size += encode(&a_vote, data + size);
    voting_open(&voting, true);
    voting.node.close_when_called = true;
    assert_int_equal(send(voting.peer.ordinary, data, size, 0), size);
    while (!voting.node.is_closed)
        (void)uv_run(&voting.loop, UV_RUN_ONCE);
    assert_int_equal(voting.node.messages, 1);
    voting_close(&voting);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(addresses_and_names_are_understood),
        cmocka_unit_test(localhost_is_understood),
        cmocka_unit_test(ipv6_is_understood),
        cmocka_unit_test(a_port_in_use_is_an_error_with_a_text),
        cmocka_unit_test(a_large_frame_of_a_guest_causes_no_warning),
        cmocka_unit_test(a_peer_with_another_name_gets_no_messages),
        cmocka_unit_test(a_peer_that_takes_nothing_more_is_connected_anew),
        cmocka_unit_test(a_connection_begins_with_a_whole_frame),
        cmocka_unit_test(a_vote_travels_back_only_if_the_hello_has_asked),
        cmocka_unit_test(votes_pass_a_connection_that_is_full_and_none_is_torn),
        cmocka_unit_test(votes_that_come_back_are_read_however_they_are_cut),
        cmocka_unit_test(anything_else_that_comes_back_ends_the_connection),
        cmocka_unit_test(the_sink_may_close_the_transport_between_two_votes),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
