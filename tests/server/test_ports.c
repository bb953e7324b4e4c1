/* SPDX-License-Identifier: MIT */
/* test_ports.c -- how the ports for HTTP and for lines listen and accept. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

#include "address_list.h"
#include "client_key.h"
#include "http_port.h"
#include "line_inside.h"

#define CLIENTS 300u

struct ports {
    uv_loop_t loop;
    struct http_port http;
    struct line_server *lines;
    uint16_t numbers[2];
    int clients[CLIENTS];
    unsigned client_count;
};

static bool lacks_ipv6;

/* Replaces the function of libc, for libuv too. */
__attribute__((visibility("default"))) int socket(int domain, int type, int protocol)
{
    if (!lacks_ipv6 || domain != AF_INET6)
        return (int)syscall(SYS_socket, domain, type, protocol);
    errno = EAFNOSUPPORT;
    return -1;
}

static void take(void *context, struct channel *channel, bool is_http2, const uint8_t *bytes,
                 size_t size)
{
    (void)context, (void)channel, (void)is_http2, (void)bytes, (void)size;
    abort(); /* the clients send nothing */
}

static void line(void *context, struct line_connection *connection, const uint8_t *bytes,
                 size_t size)
{
    (void)context, (void)connection, (void)bytes, (void)size;
    abort(); /* the clients send nothing */
}

static void closed(void *context, struct line_connection *connection)
{
    (void)context, (void)connection;
}

static uint32_t no_connections(void *)
{
    return 0;
}

static void on_closed(void *) {}

static struct ports *ports_open(const char *host)
{
    const struct http_port_sink sink = {.take = take, .connections = no_connections};
    const struct line_handler handler = {.line = line, .closed = closed};
    struct ports *ports = calloc(1, sizeof(*ports));

    assert_non_null(ports);
    assert_int_equal(uv_loop_init(&ports->loop), 0);
    http_port_init(&ports->http, &ports->loop, &sink, NULL, CLIENTS, 60000);
    assert_int_equal(http_port_listen(&ports->http, host, 0, NULL, &ports->numbers[0]), 0);
    assert_int_equal(line_server_open(&ports->lines, &ports->loop, &handler, NULL, NULL), 0);
    assert_int_equal(line_server_listen(ports->lines, host, 0, NULL, &ports->numbers[1]), 0);
    return ports;
}

static void ports_close(struct ports *ports)
{
    http_port_close(&ports->http, on_closed, NULL);
    line_server_close(ports->lines, on_closed, NULL);
    for (unsigned i = 0; i < ports->client_count; i++)
        close(ports->clients[i]);
    uv_run(&ports->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&ports->loop), 0);
    free(ports);
}

static void ports_connect(struct ports *ports, size_t which)
{
    struct sockaddr_in address;
    int client = socket(AF_INET, SOCK_STREAM, 0);

    assert_int_equal(uv_ip4_addr("127.0.0.1", ports->numbers[which], &address), 0);
    assert_int_equal(connect(client, (struct sockaddr *)&address, sizeof(address)), 0);
    ports->clients[ports->client_count++] = client;
}

static void ports_accept_in_slices(struct ports *ports)
{
    for (unsigned accepted = 0; accepted < ports->client_count;) {
        unsigned before = accepted;

        uv_run(&ports->loop, UV_RUN_ONCE);
        accepted = http_port_newcomers(&ports->http) + ports->lines->connection_count;
        assert_true(accepted - before < CLIENTS / 2);
    }
}

static void a_crowd_is_accepted_in_slices(void **)
{
    for (size_t which = 0; which < 2; which++) {
        struct ports *ports = ports_open("127.0.0.1");

        for (unsigned i = 0; i < CLIENTS; i++)
            ports_connect(ports, which);
        ports_accept_in_slices(ports);
        ports_close(ports);
    }
}

static int tcp_option(const uv_handle_t *handle, int name)
{
    socklen_t size = sizeof(int);
    int fd, value;

    assert_int_equal(uv_fileno(handle, &fd), 0);
    assert_int_equal(getsockopt(fd, IPPROTO_TCP, name, &value, &size), 0);
    return value;
}

static void check_connection(uv_handle_t *handle, void *count)
{
    char address[ADDRESS_TEXT_BYTES];

    if (handle->type != UV_TCP || !uv_is_writable((uv_stream_t *)handle))
        return;
    address_of_peer((uv_tcp_t *)handle, address);
    assert_memory_equal(address, "127.0.0.1:", 10);
    assert_in_range(tcp_option(handle, TCP_KEEPINTVL) * tcp_option(handle, TCP_KEEPCNT), 240, 600);
    ++*(unsigned *)count;
}

static void check_clients_of(const char *host)
{
    struct ports *ports = ports_open(host);
    unsigned count = 0;

    ports_connect(ports, 0);
    ports_connect(ports, 1);
    ports_accept_in_slices(ports);
    uv_walk(&ports->loop, check_connection, &count);
    assert_int_equal(count, 2);
    ports_close(ports);
}

static void clients_keep_their_address_and_outlive_minutes_of_silence(void **)
{
    check_clients_of("0.0.0.0");
}

static void both_wildcards_work_without_ipv6(void **)
{
    lacks_ipv6 = true;
    check_clients_of("0.0.0.0");
    check_clients_of("::");
    lacks_ipv6 = false;
}

struct listening {
    uv_loop_t loop;
    struct loop_part part;
    struct listener listener;
};

static void on_called(void *, int status)
{
    assert_int_equal(status, 0);
}

static void listening_open(struct listening *listening)
{
    static const struct loop_part_calls calls = {};

    assert_int_equal(uv_loop_init(&listening->loop), 0);
    loop_part_start(&listening->part, &listening->loop, &calls, listening);
    listener_init(&listening->listener, &listening->part, 8, on_called);
}

static void listening_close(struct listening *listening)
{
    listener_close(&listening->listener);
    loop_part_close(&listening->part, on_closed, nullptr);
    uv_run(&listening->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&listening->loop), 0);
}

/* Connects, and returns the policy that the connection gets. */
static struct tls_policy policy_at(struct listening *listening, const char *host, uint16_t port)
{
    int client = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address;
    struct tls_policy policy;
    uv_tcp_t connection;

    assert_int_equal(uv_ip4_addr(host, port, &address), 0);
    assert_int_equal(connect(client, (struct sockaddr *)&address, sizeof(address)), 0);
    while (!listener_has_waiting(&listening->listener))
        uv_run(&listening->loop, UV_RUN_ONCE);
    assert_int_equal(uv_tcp_init(&listening->loop, &connection), 0);
    assert_int_equal(listener_accept(&listening->listener, &connection, &policy), 0);
    uv_close((uv_handle_t *)&connection, nullptr);
    uv_run(&listening->loop, UV_RUN_NOWAIT);
    close(client);
    return policy;
}

static void addresses_beside_a_wildcard_keep_their_policies(void **state)
{
    const struct tls_policy tls = {.context = (struct tls_context *)state};

    for (unsigned variant = 0; variant < 4; variant++) {
        const char *secure = variant % 2 == 0 ? "0.0.0.0" : "127.0.0.1";
        const char *plain = variant % 2 == 0 ? "127.0.0.1" : "0.0.0.0";
        struct listening listening;
        struct tls_policy own, other;
        uint16_t port;

        lacks_ipv6 = variant >= 2;
        listening_open(&listening);
        assert_int_equal(listener_add(&listening.listener, "0.0.0.0", 0, nullptr, &port), 0);
        listener_close(&listening.listener); /* the port is free on all addresses */
        assert_int_equal(listener_add(&listening.listener, secure, port, &tls, &port), 0);
        assert_int_equal(listener_add(&listening.listener, plain, port, nullptr, &port), 0);
        assert_int_equal(listener_add(&listening.listener, "192.0.2.1", port, nullptr, &port),
                         UV_EADDRNOTAVAIL);
        own = policy_at(&listening, "127.0.0.1", port);
        other = policy_at(&listening, "127.0.0.2", port);
        assert_true((own.context != nullptr && !own.allows_plain) == (variant % 2 == 1));
        assert_true((other.context != nullptr && !other.allows_plain) == (variant % 2 == 0));
        listening_close(&listening);
    }
    lacks_ipv6 = false;
}

static void a_failed_addition_leaves_the_listener_as_it_was(void **)
{
    struct listening one, other;
    uint16_t port;

    listening_open(&one);
    listening_open(&other);
    assert_int_equal(listener_add(&one.listener, "127.0.0.1", 0, nullptr, &port), 0);
    assert_int_equal(listener_add(&other.listener, "127.0.0.2", port, nullptr, &port), 0);
    assert_int_equal(listener_add(&one.listener, "0.0.0.0", port, nullptr, &port), UV_EADDRINUSE);
    assert_int_equal(listener_add(&one.listener, "127.0.0.3,127.0.0.2", port, nullptr, &port),
                     UV_EADDRINUSE);
    assert_null(policy_at(&one, "127.0.0.1", port).context);
    assert_int_equal(listener_add(&other.listener, "127.0.0.3", port, nullptr, &port), 0);
    listening_close(&one);
    listening_close(&other);
}

static void unix_sockets_are_connections_of_one_host(void **)
{
    struct channel channels[2];
    struct channel_peer peers[2];
    int descriptors[2];
    uv_loop_t own_loop;

    assert_int_equal(uv_loop_init(&own_loop), 0);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, descriptors), 0);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(channel_init(&channels[i], &own_loop), 0);
        assert_int_equal(uv_tcp_open(&channels[i].tcp, descriptors[i]), 0);
        channel_peer(&channels[i], &peers[i]);
        uv_close((uv_handle_t *)&channels[i].tcp, NULL);
    }
    uv_run(&own_loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&own_loop), 0);
    assert_true(client_key_of_peer(&peers[0]) == client_key_of_peer(&peers[1]));
    assert_true(client_key_of_connection(&peers[0]) != client_key_of_connection(&peers[1]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(unix_sockets_are_connections_of_one_host),
        cmocka_unit_test(a_crowd_is_accepted_in_slices),
        cmocka_unit_test(clients_keep_their_address_and_outlive_minutes_of_silence),
        cmocka_unit_test(both_wildcards_work_without_ipv6),
        cmocka_unit_test(addresses_beside_a_wildcard_keep_their_policies),
        cmocka_unit_test(a_failed_addition_leaves_the_listener_as_it_was),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
