/* SPDX-License-Identifier: MIT */
/* test_gateway_body.c -- tests the queue in which the gateway's large requests wait for a thread. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "gateway_inside.h"
#include "http_carrier.h"
#include "rpc.pb-c.h"

#define CLIENTS_MAX 16u
#define MIDDLING_BYTES (8u << 10)
#define LARGE_BYTES (256u << 10)

struct client {
    struct http_call call;
    struct channel_peer peer;
    uint8_t *body;
    size_t size;
    bool has_left;
    unsigned place; /* The first request that reaches its method gets 1. */
};

static struct {
    uv_loop_t loop;
    struct gateway gateway;
    struct client clients[CLIENTS_MAX];
    unsigned count, asked;
} bed;

static bool resume(struct http_call *call)
{
    return !((struct client *)call)->has_left;
}

static void drop_wiped_body(struct http_call *call)
{
    static const uint8_t zeros[LARGE_BYTES];
    struct client *client = (struct client *)call;

    assert_memory_equal(client->body, zeros, client->size);
    free(client->body);
    client->body = NULL;
}

static void ask(struct gateway *, struct http_call *call, const char *,
                const ProtobufCMethodDescriptor *, const uint8_t *message, size_t size)
{
    assert_int_equal(size, 8);
    assert_memory_equal(message, "\x12\x06secret", size);
    ((struct client *)call)->place = ++bed.asked;
}

/* Sends a login of this size on a new connection. */
static struct client *post(const char *host, size_t size)
{
    static const char JSON[] = "{\"password\":\"secret\"}";
    static const struct http_carrier carrier = {.resume = resume, .drop_body = drop_wiped_body};
    static const ProtobufCMethodDescriptor login = {
        .input = &etcdserverpb__authenticate_request__descriptor};
    struct client *client = &bed.clients[bed.count++];

    client->size = size;
    client->body = malloc(size);
    assert_non_null(client->body);
    memset(client->body, ' ', size);
    memcpy(client->body, JSON, sizeof(JSON) - 1);
    snprintf(client->peer.address, sizeof(client->peer.address), "%s:%u", host, bed.count);
    client->call = (struct http_call){.carrier = &carrier,
                                      .peer = &client->peer,
                                      .request = {.body = client->body, .body_size = size}};
    gateway_body_read(&bed.gateway, &client->call,
                      &(struct gateway_target){.descriptor = &login, .ask = ask});
    assert_null(client->body);
    return client;
}

static void begin(void)
{
    memset(&bed, 0, sizeof(bed));
    assert_int_equal(uv_loop_init(&bed.loop), 0);
    gateway_init(&bed.gateway, &bed.loop, NULL, NULL);
}

static void finish(void)
{
    uv_run(&bed.loop, UV_RUN_DEFAULT);
    for (unsigned i = 0; i < bed.count; i++) {
        assert_int_equal(bed.clients[i].call.kept, 0);
        assert_int_equal(bed.clients[i].place == 0, bed.clients[i].has_left);
    }
    gateway_release(&bed.gateway);
    assert_int_equal(uv_loop_close(&bed.loop), 0);
}

static void large_bodies_share_one_thread_and_small_ones_need_none(void **)
{
    begin();
    for (unsigned i = 0; i < 8; i++)
        assert_int_equal(post("a", 4097)->place, 0);
    assert_int_equal(post("a", 4096)->place, 1);
    assert_int_equal(bed.loop.active_handles, 1); /* each thread has one */
    finish();
}

static void waiting_bodies_are_converted_together(void **)
{
    begin();
    for (unsigned i = 0; i < 8; i++)
        post("a", MIDDLING_BYTES);
    while (bed.asked < 2)
        uv_run(&bed.loop, UV_RUN_ONCE);
    assert_int_equal(bed.asked, 8);
    finish();
}

static void other_hosts_and_smaller_bodies_pass_a_greedy_client(void **)
{
    const struct client *other, *smaller;

    begin();
    for (unsigned i = 0; i < 8; i++)
        post("a", LARGE_BYTES);
    other = post("b", LARGE_BYTES);
    smaller = post("a", MIDDLING_BYTES);
    finish();
    assert_in_range(other->place, 2, 3);
    assert_in_range(smaller->place, 2, 3);
}

static void a_client_that_leaves_reaches_no_method(void **)
{
    begin();
    for (unsigned i = 0; i < 5; i++)
        post("a", MIDDLING_BYTES)->has_left = i % 2 == 0;
    finish();
}

static void abandoned_bodies_do_not_pile_up(void **)
{
    unsigned kept = 0;

    begin();
    for (unsigned i = 0; i < CLIENTS_MAX; i++)
        post("a", LARGE_BYTES)->has_left = true;
    for (unsigned i = 0; i < CLIENTS_MAX; i++)
        kept += bed.clients[i].call.kept;
    finish();
    assert_in_range(kept, 1, 5);
}

static void a_gateway_that_never_served_can_be_released(void **)
{
    gateway_release(&(struct gateway){0});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(large_bodies_share_one_thread_and_small_ones_need_none),
        cmocka_unit_test(waiting_bodies_are_converted_together),
        cmocka_unit_test(other_hosts_and_smaller_bodies_pass_a_greedy_client),
        cmocka_unit_test(a_client_that_leaves_reaches_no_method),
        cmocka_unit_test(abandoned_bodies_do_not_pile_up),
        cmocka_unit_test(a_gateway_that_never_served_can_be_released),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
