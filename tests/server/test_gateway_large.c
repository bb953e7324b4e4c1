/* SPDX-License-Identifier: MIT */
/* test_gateway_large.c -- tests that the gateway's large answers take only a few threads at a time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "gateway_inside.h"
#include "http_carrier.h"
#include "rpc.pb-c.h"

#define CALLS 20u

static bool resume_without_client(struct http_call *)
{
    return false;
}

static void conversions_wait_for_their_turn(void **)
{
    static const struct http_carrier carrier = {.resume = resume_without_client};
    struct http_call calls[CALLS];
    struct gateway gateway;
    uv_loop_t loop;
    unsigned running;

    assert_int_equal(uv_loop_init(&loop), 0);
    gateway_init(&gateway, &loop, NULL, NULL);
    for (unsigned i = 0; i < CALLS; i++) {
        calls[i] = (struct http_call){.carrier = &carrier, .kept = 1};
        assert_true(gateway_answer_large(&gateway, &calls[i],
                                         &etcdserverpb__range_response__descriptor,
                                         &(struct byte_buffer){0}, (const uint8_t *)"", 0));
    }
    running = loop.active_handles; /* each thread has one */
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(running, 2);
    for (unsigned i = 0; i < CALLS; i++)
        assert_int_equal(calls[i].kept, 0);
    gateway_release(&gateway);
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(conversions_wait_for_their_turn)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
