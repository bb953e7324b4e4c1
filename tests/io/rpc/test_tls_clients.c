/* SPDX-License-Identifier: MIT */
/* test_tls_clients.c -- our clients of gRPC and HTTP/1.1 with TLS: answers, and the reasons of failures. */
#include "channel_bed.h"

#include <stdio.h>

#include "grpc_client.h"
#include "http1_client.h"
#include "rpc_server.h"

static struct outcome {
    bool has_ended, handshake_failed;
    char text[TLS_REASON_BYTES];
} of_grpc, of_http1;

static struct grpc_client *grpc;
static struct http1_client *http1;

static bool admit_alice(struct grpc_call *call)
{
    assert_string_equal(grpc_call_peer(call)->common_name, "alice");
    return true;
}

static void on_call_done(struct grpc_client_call *call)
{
    assert_int_equal(call->reply.code, GRPC_OK);
    reply_release(&call->reply);
    grpc_client_close(grpc, "answered");
}

static void on_grpc_ready(void *)
{
    static const uint8_t body[] = {0, 0, 0, 0, 1, 'x'};
    static struct grpc_client_call call = {
        .path = "/test.Test/Say", .body = body, .body_size = sizeof(body), .done = on_call_done};

    grpc_client_start(grpc, &call);
}

static void on_answer(void *, unsigned status, const uint8_t *, size_t)
{
    http1_client_close(http1, status == 200 ? "answered" : "other");
}

static void on_client_closed(void *context, const char *reason)
{
    struct outcome *outcome = context;

    outcome->has_ended = true;
    outcome->handshake_failed = outcome == &of_grpc ? grpc_client_handshake_failed(grpc)
                                                    : http1_client_handshake_failed(http1);
    (void)snprintf(outcome->text, sizeof(outcome->text), "%s", reason);
}

static void on_server_closed(void *context)
{
    *(bool *)context = true;
}

static void ask_both_ways(uint16_t port, struct tls_context *tls)
{
    struct endpoint endpoint = {.host = "127.0.0.1", .tls = tls};
    struct http1_client_request request = {.method = "GET", .path = "/hello", .done = on_answer};

    (void)snprintf(endpoint.port, sizeof(endpoint.port), "%u", port);
    (void)snprintf(endpoint.name, sizeof(endpoint.name), "127.0.0.1:%u", port);
    of_grpc.has_ended = of_http1.has_ended = false;
    grpc = grpc_client_open(&bed.loop, &endpoint,
                            &(struct grpc_client_sink){&of_grpc, on_grpc_ready, on_client_closed});
    http1 = http1_client_open(&bed.loop, &endpoint, NULL,
                              &(struct http1_client_sink){&of_http1, NULL, on_client_closed});
    assert_int_equal(http1_client_send(http1, &request), 0);
    RUN_UNTIL(of_grpc.has_ended && of_http1.has_ended);
}

static void serve_and_ask(const struct tls_policy *policy, struct tls_context *client)
{
    static struct rpc_server server;
    struct grpc_options options = {.context = &server,
                                   .services = rpc_server_services,
                                   .routes = rpc_server_routes,
                                   .admit = admit_alice};
    struct grpc_port_options carrier = {0};
    bool closed = false;
    uint16_t port;

    assert_int_equal(http1_open(&carrier.http1, &bed.loop,
                                &(struct http1_options){.routes = rpc_server_http1_routes}),
                     0);
    assert_int_equal(grpc_open(&server.grpc, &bed.loop, &options, &carrier), 0);
    assert_int_equal(grpc_listen(server.grpc, "127.0.0.1", 0, policy, &port), 0);
    ask_both_ways(port, client);
    grpc_close(server.grpc, 0, on_server_closed, &closed);
    RUN_UNTIL(closed);
    grpc_free(server.grpc);
    http1_free(carrier.http1);
}

static void expect_outcome(const struct outcome *outcome, bool handshake_failed, const char *words)
{
    if (strstr(outcome->text, words) == NULL)
        fail_msg("the reason is: %s", outcome->text);
    assert_int_equal(outcome->handshake_failed, handshake_failed);
}

static void both_clients_are_answered(void **)
{
    serve_and_ask(&bed.server, bed.client);
    expect_outcome(&of_grpc, false, "answered");
    expect_outcome(&of_http1, false, "answered");
}

static void the_server_refuses_the_certificate(void **)
{
    bed_revoke_alice();
    serve_and_ask(&bed.server, bed.client);
    expect_outcome(&of_grpc, true, "revoked");
    expect_outcome(&of_http1, true, "revoked");
}

static void the_server_has_no_tls(void **)
{
    serve_and_ask(NULL, bed.client);
    expect_outcome(&of_grpc, true, "its port uses TLS");
    expect_outcome(&of_http1, true, "its port uses TLS");
}

static void the_client_has_no_tls(void **)
{
    serve_and_ask(&bed.server, NULL);
    expect_outcome(&of_grpc, true, "use https://");
    expect_outcome(&of_http1, true, "use https://");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        BED_TEST(both_clients_are_answered),
        BED_TEST(the_server_refuses_the_certificate),
        BED_TEST(the_server_has_no_tls),
        BED_TEST(the_client_has_no_tls),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
