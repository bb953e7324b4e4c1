/* SPDX-License-Identifier: MIT */
/* test_client.c -- which server a call goes to, which calls are sent twice, and what errors say. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <decree/error.h>

#include "client_inside.h"
#include "fake_resolver.h"
#include "fake_server.h"
#include "silent_address.h"

/* A PutResponse with header {revision: 7}, framed. */
static const uint8_t put_body[] = {0, 0, 0, 0, 4, 0x0a, 0x02, 0x18, 0x07};
static const struct fake_answer good = {FAKE_ANSWER, "0", "", put_body, sizeof(put_body)};
static const struct fake_answer no_leader = {FAKE_ANSWER, "14", "etcdserver: no leader", NULL, 0};
static const struct fake_answer timed_out = {FAKE_ANSWER, "14", "etcdserver: request timed out",
                                             NULL, 0};

#define NOBODY "127.0.0.1:1"

/* The first for answers that come, however busy the machine is; the second for answers that never do. */
#define TIMEOUT_MS 20000
#define SILENCE_MS 2000

static struct client *open_client_with(const struct client_options *options)
{
    struct client *client;
    const char *reason;

    assert_int_equal(client_new(&client, options, &reason), 0);
    return client;
}

static struct client *open_client(const char *endpoints)
{
    return open_client_with(&(struct client_options){
        .endpoints = endpoints, .timeout_ms = TIMEOUT_MS, .dial_timeout_ms = TIMEOUT_MS});
}

static enum grpc_status put(struct client *client, int64_t *ret_revision)
{
    static uint8_t bytes[] = "k";
    Etcdserverpb__PutRequest request = ETCDSERVERPB__PUT_REQUEST__INIT;
    Etcdserverpb__PutResponse *response;
    enum grpc_status code;

    request.key = request.value = (ProtobufCBinaryData){.len = 1, .data = bytes};
    code = client_put(client, &request, &response);
    if (code == GRPC_OK) {
        *ret_revision = response->header->revision;
        etcdserverpb__put_response__free_unpacked(response, NULL);
    }
    return code;
}

/* A call that may be repeated. The server answers as to a put: the header is the same. */
static enum grpc_status get(struct client *client, int64_t *ret_revision)
{
    static uint8_t bytes[] = "k";
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__RangeResponse *response;
    enum grpc_status code;

    request.key = (ProtobufCBinaryData){.len = 1, .data = bytes};
    code = client_range(client, &request, &response);
    if (code == GRPC_OK) {
        *ret_revision = response->header->revision;
        etcdserverpb__range_response__free_unpacked(response, NULL);
    }
    return code;
}

/* A put or a get through `first`, with a good server behind it; how often each was asked. */
static enum grpc_status ask_two(const struct fake_answer *first, bool reads, unsigned *ret_first,
                                unsigned *ret_second, char *ret_text, size_t text_bytes)
{
    struct fake_server *one = fake_server_start(first), *two = fake_server_start(&good);
    char endpoints[80];
    struct client_options options = {
        .endpoints = endpoints,
        .timeout_ms = first->behaviour == FAKE_NO_ANSWER ? 2 * SILENCE_MS : TIMEOUT_MS,
        .dial_timeout_ms = first->behaviour == FAKE_NO_HTTP2 ? SILENCE_MS : TIMEOUT_MS};
    struct client *client;
    enum grpc_status code;
    int64_t revision = 0;

    snprintf(endpoints, sizeof(endpoints), "%s,%s", fake_server_endpoint(one),
             fake_server_endpoint(two));
    client = open_client_with(&options);
    code = (reads ? get : put)(client, &revision);
    if (code == GRPC_OK)
        assert_int_equal(revision, 7);
    snprintf(ret_text, text_bytes, "%s", client_error_text(client));
    client_free(client);
    *ret_first = fake_server_stop(one);
    *ret_second = fake_server_stop(two);
    return code;
}

static void test_answer_is_unpacked(void **state)
{
    struct fake_server *server = fake_server_start(&good);
    struct client *client = open_client(fake_server_endpoint(server));
    int64_t revision = 0;

    (void)state;
    for (int i = 0; i < 3; i++)
        assert_int_equal(put(client, &revision), GRPC_OK);
    assert_int_equal(revision, 7);
    assert_string_equal(client_endpoint(client), fake_server_endpoint(server));
    client_free(client);
    assert_int_equal(fake_server_stop(server), 3);
}

static void test_nobody_listens(void **state)
{
    struct client *client = open_client(NOBODY);
    int64_t revision;

    (void)state;
    assert_int_equal(put(client, &revision), GRPC_UNAVAILABLE);
    assert_string_equal(client_error_text(client), "cannot connect: connection refused");
    client_free(client);
}

static void test_next_server_is_tried_when_one_refuses_connections(void **state)
{
    struct fake_server *server = fake_server_start(&good);
    char endpoints[80];
    struct client *client;
    int64_t revision;

    (void)state;
    snprintf(endpoints, sizeof(endpoints), "%s,%s", NOBODY, fake_server_endpoint(server));
    client = open_client(endpoints);
    assert_int_equal(put(client, &revision), GRPC_OK);
    assert_string_equal(client_endpoint(client), fake_server_endpoint(server));
    client_free(client);
    assert_int_equal(fake_server_stop(server), 1);
}

/* Within the default time limits. */
static void test_next_address_is_tried_when_one_is_silent(void **state)
{
    struct fake_server *server = fake_server_start(&good);
    struct address_list addresses = {.count = 2};
    unsigned port = (unsigned)strtoul(strchr(fake_server_endpoint(server), ':') + 1, NULL, 10);
    struct silent_address silent;
    struct client *client;
    int64_t revision;

    (void)state;
    silent_address_open(&silent, &addresses.list[0]);
    assert_int_equal(uv_ip4_addr("127.0.0.1", (int)port, (struct sockaddr_in *)&addresses.list[1]),
                     0);
    fake_resolver_set(&addresses);
    client = open_client_with(&(struct client_options){.endpoints = "name.test:2379"});
    assert_int_equal(get(client, &revision), GRPC_OK);
    client_free(client);
    assert_int_equal(fake_server_stop(server), 1);
    silent_address_close(&silent);
}

/* The error is that of the server that answered, not that of the last one, which could not be reached. */
static void test_what_a_server_said_is_told(void **state)
{
    struct fake_server *server = fake_server_start(&no_leader);
    char endpoints[80];
    struct client *client;
    int64_t revision;

    (void)state;
    snprintf(endpoints, sizeof(endpoints), "%s,%s,%s", NOBODY, fake_server_endpoint(server),
             NOBODY);
    client = open_client(endpoints);
    assert_int_equal(put(client, &revision), GRPC_UNAVAILABLE);
    assert_string_equal(client_error_text(client), "etcdserver: no leader");
    assert_string_equal(client_endpoint(client), fake_server_endpoint(server));
    client_free(client);
    assert_int_equal(fake_server_stop(server), 1);
}

/* Each row: what the first of two servers does, and what becomes of one write. */
static void test_what_is_sent_to_the_next_server(void **state)
{
    static const struct fake_answer mute = {.behaviour = FAKE_NO_HTTP2};
    static const struct fake_answer garbage = {.behaviour = FAKE_GARBAGE};
    static const struct fake_answer refuse = {.behaviour = FAKE_REFUSE};
    static const struct fake_answer reloads[] = {{FAKE_RELOAD, "2147483647", "", NULL, 0},
                                                 {FAKE_RELOAD, "1", "", NULL, 0},
                                                 {FAKE_RELOAD, "0", "", NULL, 0}};
    static const struct fake_answer resets[] = {{FAKE_RESET, "1", "", NULL, 0},
                                                {FAKE_RESET, "8", "", NULL, 0},
                                                {FAKE_RESET, "11", "", NULL, 0},
                                                {FAKE_RESET, "12", "", NULL, 0},
                                                {FAKE_RESET, "0", "", NULL, 0}};
    static const struct fake_answer hang_up = {.behaviour = FAKE_HANG_UP};
    static const struct fake_answer no_answer = {.behaviour = FAKE_NO_ANSWER};
    static const struct fake_answer plain = {
        .behaviour = FAKE_PLAIN_HTTP, .status = "0", .text = ""};
    static const struct fake_answer invalid = {FAKE_ANSWER, "3",
                                               "etcdserver: key%20is not provided%", NULL, 0};
    static const struct {
        const struct fake_answer *first;
        bool reads;
        enum grpc_status code;
        unsigned first_calls, second_calls;
        const char *text;
    } rows[] = {
        {&mute, false, GRPC_OK, 0, 1, ""},
        {&garbage, false, GRPC_OK, 0, 1, ""},
        {&refuse, false, GRPC_UNAVAILABLE, 1, 0, "the server has reset the stream: REFUSED_STREAM"},
        {&refuse, true, GRPC_OK, 1, 1, ""},
        {&reloads[0], false, GRPC_UNAVAILABLE, 1, 0,
         "the server has reset the stream: REFUSED_STREAM"},
        {&reloads[1], false, GRPC_UNAVAILABLE, 1, 0,
         "the server has reset the stream: REFUSED_STREAM"},
        {&reloads[2], false, GRPC_OK, 1, 1, ""},
        {&resets[0], false, GRPC_UNAVAILABLE, 1, 0,
         "the server has reset the stream: PROTOCOL_ERROR"},
        {&resets[1], false, GRPC_UNAVAILABLE, 1, 0, "the server has reset the stream: CANCEL"},
        {&resets[2], false, GRPC_UNAVAILABLE, 1, 0,
         "the server has reset the stream: ENHANCE_YOUR_CALM"},
        {&resets[3], false, GRPC_UNAVAILABLE, 1, 0,
         "the server has reset the stream: INADEQUATE_SECURITY"},
        {&resets[4], false, GRPC_UNAVAILABLE, 1, 0, "the answer has ended without a gRPC status"},
        {&resets[0], true, GRPC_OK, 1, 1, ""},
        {&no_leader, false, GRPC_OK, 1, 1, ""},
        {&timed_out, false, GRPC_UNAVAILABLE, 1, 0, "etcdserver: request timed out"},
        {&timed_out, true, GRPC_OK, 1, 1, ""},
        {&hang_up, false, GRPC_UNAVAILABLE, 1, 0, "the server has closed the connection"},
        {&hang_up, true, GRPC_OK, 1, 1, ""},
        {&no_answer, false, GRPC_DEADLINE_EXCEEDED, 1, 0, "no answer in time"},
        {&no_answer, true, GRPC_OK, 1, 1, ""},
        {&plain, false, GRPC_UNAVAILABLE, 1, 0, "the answer is not gRPC; its HTTP status is 503"},
        {&invalid, true, GRPC_INVALID_ARGUMENT, 1, 0, "etcdserver: key is not provided%"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        unsigned first_calls, second_calls;
        char text[256];
        enum grpc_status code = ask_two(rows[i].first, rows[i].reads, &first_calls, &second_calls,
                                        text, sizeof(text));

        if (code != rows[i].code || first_calls != rows[i].first_calls ||
            second_calls != rows[i].second_calls || strcmp(text, rows[i].text) != 0)
            fail_msg("row %zu: %s, asked %u and %u times, said '%s'", i, grpc_status_name(code),
                     first_calls, second_calls, text);
    }
}

static void test_only_a_read_is_repeated_at_the_only_address(void **state)
{
    static const struct fake_answer answers[] = {{FAKE_RESET, "2", "", NULL, 0},
                                                 {FAKE_PLAIN_HTTP, "0", "", NULL, 0},
                                                 {FAKE_HANG_UP, "0", "", NULL, 0}};

    (void)state;
    for (size_t i = 0; i < 2 * sizeof(answers) / sizeof(answers[0]); i++) {
        struct fake_server *server = fake_server_start(&answers[i / 2]);
        struct client *client = open_client_with(
            &(struct client_options){.endpoints = fake_server_endpoint(server),
                                     .timeout_ms = 60000,
                                     .dial_timeout_ms = 60000});
        bool writes = i % 2 == 0;
        int64_t revision;

        assert_int_equal((writes ? put : get)(client, &revision), GRPC_UNAVAILABLE);
        assert_int_equal(client_may_have_written(client), writes);
        client_free(client);
        assert_int_equal(fake_server_stop(server), writes ? 1 : 8);
    }
    for (unsigned status = 500; status < 600; status++)
        assert_int_equal(grpc_status_of_http(status), GRPC_UNAVAILABLE);
}

static void check_refusal(const struct fake_answer *answer, bool goes_on)
{
    struct fake_server *server = fake_server_start(answer);
    struct client *client = open_client(fake_server_endpoint(server));
    unsigned first_calls, second_calls;
    int64_t revision;
    char text[256];

    assert_int_not_equal(put(client, &revision), GRPC_OK);
    assert_false(client_may_have_written(client));
    client_free(client);
    fake_server_stop(server);
    ask_two(answer, false, &first_calls, &second_calls, text, sizeof(text));
    assert_int_equal(second_calls, goes_on);
}

static void test_a_refused_write_goes_to_the_next_server(void **state)
{
    static const char *const texts[] = {
        "etcdserver: rpc not supported for learner",
        "there is no connection available",
        "decree: this cluster migrates, and cannot serve now; see `decree migrate --status`",
        "decree: cannot ask etcd for the rights of this certificate; try again",
        "decree: this member has not caught up with the cluster; ask another member",
        "decree: this member hears no quorum, and a change needs one"};

    (void)state;
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        check_refusal(&(struct fake_answer){FAKE_ANSWER, "14", texts[i], NULL, 0}, true);
}

static void test_a_write_passes_a_full_disk_but_no_full_quota(void **state)
{
    static const char text[] = "etcdserver: mvcc: database space exceeded";
    static const uint8_t hint[] = "The disk of this member is nearly full. Its store holds 1 MB.";

    (void)state;
    check_refusal(&(struct fake_answer){FAKE_ANSWER, "8", text, NULL, 0}, false);
    check_refusal(&(struct fake_answer){FAKE_HINT, "8", text, hint, 0}, true);
}

/* The timer is due before the loop polls. Only a ping would wake a loop that blocks then. */
static void test_a_wait_ends_if_its_time_is_up_between_two_polls(void **state)
{
    struct fake_server *server = fake_server_start(&good);
    struct client *client = open_client(fake_server_endpoint(server));
    const bool never = false;
    uint64_t start_ns;
    int64_t revision;

    (void)state;
    assert_int_equal(put(client, &revision), GRPC_OK);
    client->keepalive_ms = client->keepalive_timeout_ms = TIMEOUT_MS;
    start_ns = uv_hrtime();
    for (int i = 0; i < 5; i++) {
        client_wait_for(client, &never, 0);
        assert_true(client_left_ms(start_ns, TIMEOUT_MS) > TIMEOUT_MS / 2);
    }
    assert_int_equal(put(client, &revision), GRPC_OK);
    client_free(client);
    fake_server_stop(server);
}

static void test_bad_messages_are_an_error(void **state)
{
    static const uint8_t short_body[] = {0, 0, 0, 0, 9, 0x0a};
    static const uint8_t compressed[] = {1, 0, 0, 0, 0};
    static const uint8_t no_protobuf[] = {0, 0, 0, 0, 2, 0xff, 0xff};
    static const struct fake_answer answers[] = {
        {FAKE_ANSWER, "0", "", short_body, sizeof(short_body)},
        {FAKE_ANSWER, "0", "", compressed, sizeof(compressed)},
        {FAKE_ANSWER, "0", "", no_protobuf, sizeof(no_protobuf)},
        {FAKE_ANSWER, "0", "", NULL, 0}};

    (void)state;
    for (size_t i = 0; i < sizeof(answers) / sizeof(answers[0]); i++) {
        struct fake_server *server = fake_server_start(&answers[i]);
        struct client *client = open_client(fake_server_endpoint(server));
        int64_t revision;

        assert_int_equal(put(client, &revision), GRPC_INTERNAL);
        client_free(client);
        fake_server_stop(server);
    }
}

static void test_endpoints_are_checked(void **state)
{
    static const char *const bad[] = {"",        "x",     "x:",          ":",     "x:0",
                                      "x:65536", " , ",   "a b:1",       "u@x:1", "http://",
                                      "::1:1",   "a/b:1", "https://x:1", "x:1x"};
    struct client_options options = {0};
    struct client *client;
    const char *reason;

    (void)state;
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        options.endpoints = bad[i];
        assert_int_equal(client_new(&client, &options, &reason), DECREE_INVALID);
    }
    options.endpoints = ", http://localhost:2379/ ,,[::1]:2379, host.example:1,\n";
    assert_int_equal(client_new(&client, &options, &reason), 0);
    assert_string_equal(client_endpoint(client), "localhost:2379");
    client_free(client);
}

static void check_pings(enum fake_behaviour behaviour, struct client_options options,
                        const char *error_text)
{
    const struct fake_answer answer = {.behaviour = behaviour};
    struct fake_server *server = fake_server_start(&answer);
    struct client *client;
    int64_t revision;

    options.endpoints = fake_server_endpoint(server);
    options.dial_timeout_ms = TIMEOUT_MS;
    options.keepalive_ms = 10;
    client = open_client_with(&options);
    assert_int_not_equal(put(client, &revision), GRPC_OK);
    assert_non_null(strstr(client_error_text(client), error_text));
    client_free(client);
    fake_server_stop(server);
}

static void test_pings_tell_a_frozen_server_from_a_slow_one(void **state)
{
    (void)state;
    check_pings(FAKE_FREEZE,
                (struct client_options){.timeout_ms = TIMEOUT_MS, .keepalive_timeout_ms = 50},
                "does not answer pings");
    check_pings(
        FAKE_NO_ANSWER,
        (struct client_options){.timeout_ms = SILENCE_MS + 200, .keepalive_timeout_ms = SILENCE_MS},
        "no answer in time");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_pings_tell_a_frozen_server_from_a_slow_one),
        cmocka_unit_test(test_answer_is_unpacked),
        cmocka_unit_test(test_nobody_listens),
        cmocka_unit_test(test_next_server_is_tried_when_one_refuses_connections),
        cmocka_unit_test(test_next_address_is_tried_when_one_is_silent),
        cmocka_unit_test(test_only_a_read_is_repeated_at_the_only_address),
        cmocka_unit_test(test_what_a_server_said_is_told),
        cmocka_unit_test(test_what_is_sent_to_the_next_server),
        cmocka_unit_test(test_a_refused_write_goes_to_the_next_server),
        cmocka_unit_test(test_a_write_passes_a_full_disk_but_no_full_quota),
        cmocka_unit_test(test_a_wait_ends_if_its_time_is_up_between_two_polls),
        cmocka_unit_test(test_bad_messages_are_an_error),
        cmocka_unit_test(test_endpoints_are_checked),
    };

    signal(SIGPIPE, SIG_IGN); /* a fake server may write to a client that is gone */
    return cmocka_run_group_tests(tests, NULL, NULL);
}
