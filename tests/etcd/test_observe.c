/* SPDX-License-Identifier: MIT */
/* test_observe.c -- tests which values of an election a slow observer gets after a compaction. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "grpc_wire.h"
#include "modelled_log.h"

#define VALUE_BYTES 1000u
#define SETTLE_MS 20u

struct client {
    bool is_reading;
    char letters[8]; /* one letter for each value that has arrived */
    size_t count;
};

/* The key has no lease, so its value is the last field of the message. */
static int on_message(void *context, const uint8_t *message, size_t size)
{
    struct client *client = context;

    if (!client->is_reading)
        return DECREE_FULL;
    assert_true(client->count + 1 < sizeof(client->letters));
    client->letters[client->count++] = (char)message[size - 1];
    return 0;
}

static void on_ended(void *context, enum grpc_status status, const char *text)
{
    (void)context, (void)status;
    fail_msg("the stream has ended: %s", text);
}

/* Writes one value for each letter. The watch hub finds them all in the same turn. */
static void proclaim(const char *letters)
{
    uint8_t value[VALUE_BYTES];
    const struct command put = {
        .op = COMMAND_PUT,
        .u.put = {.key = {(const uint8_t *)"e/1", 3}, .value = {value, sizeof(value)}}};

    for (; *letters != '\0'; letters++) {
        memset(value, *letters, sizeof(value));
        modelled_log_apply(&put);
    }
    (void)modelled_log_run(SETTLE_MS);
}

/* The leader proclaims the values a to f, in the revisions 2 to 7. The stream has room for a, b and
 * c, and its client reads only after the compaction. */
static void expect_after_compaction(uint64_t revision, const char *letters)
{
    static const struct grpc_local_events EVENTS = {on_message, on_ended};
    static const uint8_t NAME[] = {0x0a, 1, 'e'};
    struct client client = {.is_reading = false};
    const struct grpc_local_request request = {.path = "/v3electionpb.Election/Observe",
                                               .message = NAME,
                                               .size = sizeof(NAME),
                                               .context = &client};
    struct grpc_local *local;

    (void)modelled_log_open(1000, 1, 0);
    modelled_log_calls(0)->options.stream_unsent_bytes_max = 3 * VALUE_BYTES + VALUE_BYTES / 2;
    proclaim("a");
    assert_int_equal(grpc_local_stream(&local, modelled_log_calls(0), &request, &EVENTS), 0);
    (void)modelled_log_run(SETTLE_MS);
    proclaim("bcdef");
    modelled_log_apply(&(struct command){.op = COMMAND_COMPACT, .u.compact = revision});
    client.is_reading = true;
    grpc_local_writable(local);
    (void)modelled_log_run(SETTLE_MS);
    grpc_local_cancel(local);
    modelled_log_close();
    assert_string_equal(client.letters, letters);
}

static void a_compaction_of_sent_values_costs_no_later_one(void **)
{
    expect_after_compaction(5, "abcdef");
}

static void a_compaction_of_an_unsent_value_leads_to_the_present_one(void **)
{
    expect_after_compaction(6, "abcf");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_compaction_of_sent_values_costs_no_later_one),
        cmocka_unit_test(a_compaction_of_an_unsent_value_leads_to_the_present_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
