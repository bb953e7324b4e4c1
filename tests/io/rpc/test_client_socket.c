/* SPDX-License-Identifier: MIT */
/* test_client_socket.c -- tests the socket of the HTTP and gRPC clients: which address it takes,
 * and the reason with which it ends. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "client_socket.h"
#include "fake_resolver.h"
#include "silent_address.h"

#define MUCH_BYTES (8u * 1024 * 1024) /* more than the kernel takes at once */

struct owner {
    uv_loop_t loop;
    struct client_socket socket;
    struct endpoint endpoint;
    unsigned connected, written, received_all;
    size_t received;
    bool closed;
};

static void on_connected(void *context)
{
    ((struct owner *)context)->connected++;
}

static void on_received(void *context, const uint8_t *bytes, size_t size)
{
    assert_non_null(bytes);
    ((struct owner *)context)->received += size;
}

static void on_received_all(void *context)
{
    ((struct owner *)context)->received_all++;
}

static void on_written(void *context)
{
    struct owner *owner = context;

    assert_int_equal(owner->socket.out.size, 0);
    owner->written++;
}

static void on_closed(void *context)
{
    ((struct owner *)context)->closed = true;
}

static struct owner *start(const char *host, const struct sockaddr_storage *address)
{
    static const struct client_socket_calls calls = {.connected = on_connected,
                                                     .received = on_received,
                                                     .received_all = on_received_all,
                                                     .written = on_written,
                                                     .closed = on_closed};
    static struct owner owner;
    unsigned port = address != NULL ? ntohs(((const struct sockaddr_in *)address)->sin_port) : 1;

    owner = (struct owner){0};
    assert_int_equal(uv_loop_init(&owner.loop), 0);
    (void)snprintf(owner.endpoint.host, sizeof(owner.endpoint.host), "%s", host);
    (void)snprintf(owner.endpoint.port, sizeof(owner.endpoint.port), "%u", port);
    assert_true(client_socket_open(&owner.socket, &owner.loop, &owner.endpoint, &calls, &owner));
    return &owner;
}

/* Runs the loop until nothing is left on it, and checks the reason with which the connection has
 * ended. */
static void assert_ends(struct owner *owner, const char *reason)
{
    uv_run(&owner->loop, UV_RUN_DEFAULT);
    assert_true(owner->closed);
    assert_string_equal(owner->socket.reason, reason);
    assert_int_equal(uv_loop_close(&owner->loop), 0);
}

static void test_second_address_when_the_first_is_silent(void **)
{
    struct address_list addresses = {.count = 2};
    int listener = listen_on_free_port(&addresses.list[1], 8);
    struct silent_address silent;
    struct owner *owner;
    int accepted;

    silent_address_open(&silent, &addresses.list[0]);
    fake_resolver_set(&addresses);
    owner = start("name.test", NULL);
    while (owner->connected == 0 && !owner->closed)
        uv_run(&owner->loop, UV_RUN_ONCE);
    accepted = accept(listener, NULL, NULL);
    assert_int_equal(write(accepted, "hello", 5), 5);
    close(accepted);
    assert_ends(owner, "the server has closed the connection");
    assert_int_equal(owner->received, 5);
    assert_int_equal(owner->received_all, 1);
    silent_address_close(&silent);
    close(listener);
}

static void test_reasons_when_nothing_connects(void **)
{
    struct sockaddr_storage address;
    int refusing = listen_on_free_port(&address, -1);
    struct silent_address silent;
    struct owner *owner;

    assert_ends(start("127.0.0.1", &address), "connection refused");
    fake_resolver_set(&(struct address_list){0});
    assert_ends(start("name.test", NULL), "unknown node or service");
    silent_address_open(&silent, &address);
    owner = start("127.0.0.1", &address);
    uv_run(&owner->loop, UV_RUN_NOWAIT);
    client_socket_end(&owner->socket, "no answer in time");
    client_socket_end(&owner->socket, "another reason");
    assert_false(owner->closed);
    assert_ends(owner, "no answer in time");
    assert_int_equal(owner->connected, 0);
    silent_address_close(&silent);
    close(refusing);
}

static void test_written_when_the_kernel_has_all(void **)
{
    static char bytes[65536];
    struct sockaddr_storage address;
    int listener = listen_on_free_port(&address, 8), accepted;
    struct owner *owner = start("127.0.0.1", &address);
    size_t read_bytes = 0;

    while (owner->connected == 0)
        uv_run(&owner->loop, UV_RUN_ONCE);
    accepted = accept(listener, NULL, NULL);
    assert_non_null(byte_buffer_reserve(&owner->socket.out, MUCH_BYTES));
    memset(owner->socket.out.data, 'x', MUCH_BYTES);
    byte_buffer_grew(&owner->socket.out, MUCH_BYTES);
    client_socket_write(&owner->socket, 1);
    uv_run(&owner->loop, UV_RUN_NOWAIT);
    assert_int_equal(owner->written, 0);
    while (read_bytes < MUCH_BYTES - 1) {
        ssize_t size = read(accepted, bytes, sizeof(bytes));

        assert_true(size > 0);
        read_bytes += (size_t)size;
        uv_run(&owner->loop, UV_RUN_NOWAIT);
    }
    assert_int_equal(owner->written, 1);
    client_socket_end(&owner->socket, "the test is over");
    assert_ends(owner, "the test is over");
    close(accepted);
    close(listener);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_second_address_when_the_first_is_silent),
        cmocka_unit_test(test_reasons_when_nothing_connects),
        cmocka_unit_test(test_written_when_the_kernel_has_all),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
