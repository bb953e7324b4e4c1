/* SPDX-License-Identifier: MIT */
/* cmd_lease.c -- decree lease grant, revoke, timetolive, list, keep-alive. */
#include <argp.h>
#include <assert.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <uv.h>

#include "client_connection.h"
#include "client_lease.h"
#include "client_options.h"
#include "command_line.h"
#include "command_words.h"
#include "commands.h"
#include "go_values.h"
#include "lease_print.h"
#include "output_finish.h"

#define RENEWAL_MS_MAX 5000u
#define AGAIN_MS 200u

enum { OPTION_KEYS = 0x300, OPTION_ONCE };

struct lease_arguments;

struct verb {
    const char *word, *argument; /* argument: what it is about, for the sentence; NULL: none */
    int (*run)(const struct lease_arguments *arguments, struct client *client);
};

struct lease_arguments {
    struct client_settings settings;
    const struct verb *verb;
    int64_t lease, seconds;
    bool has_argument, keys, once;
};

static const struct argp_option options[] = {
    {"keys", OPTION_KEYS, 0, 0, "timetolive: also print the keys attached to the lease", 1},
    {"once", OPTION_ONCE, 0, 0, "keep-alive: renew the lease once, not until Ctrl-C", 1},
    {0},
};

static const char doc[] =
    "Grants, renews, lists and revokes leases. A lease is a time limit for keys: unless a client renews it in time, "
    "it ends, and all keys attached to it are deleted. TTL is in seconds. ID is hexadecimal, as printed by grant.\v"
    "Examples:\n"
    "  decree lease grant 60\n"
    "  decree put worker/7 here --lease 0123456789abcdef\n"
    "  decree lease keep-alive 0123456789abcdef         renew it until Ctrl-C\n"
    "  decree lease timetolive 0123456789abcdef --keys  show the remaining time\n"
    "  decree lease list --json\n"
    "  decree lease revoke 0123456789abcdef             delete its keys now\n"
    "\n"
    "Exit status: 0 success, or keep-alive was ended by Ctrl-C; 1 the server refused the request, or the lease does "
    "not exist or has ended; 64 wrong command line; 69 no server answered.";

/* ---- one by one ---- */

static int grant(const struct lease_arguments *arguments, struct client *client)
{
    Etcdserverpb__LeaseGrantRequest request = ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
    Etcdserverpb__LeaseGrantResponse *response;
    enum grpc_status code;

    request.ttl = arguments->seconds;
    code = client_grant(client, &request, &response);
    if (code != GRPC_OK)
        return client_failure(client, code);
    lease_print_grant(arguments->settings.format, response);
    etcdserverpb__lease_grant_response__free_unpacked(response, NULL);
    return output_finish();
}

static int end_lease(const struct lease_arguments *arguments, struct client *client)
{
    Etcdserverpb__LeaseRevokeRequest request = ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;
    Etcdserverpb__LeaseRevokeResponse *response;
    enum grpc_status code;

    request.id = arguments->lease;
    code = client_revoke(client, &request, &response);
    if (code != GRPC_OK)
        return client_failure(client, code);
    lease_print_revoke(arguments->settings.format, arguments->lease, response);
    etcdserverpb__lease_revoke_response__free_unpacked(response, NULL);
    return output_finish();
}

static int time_to_live(const struct lease_arguments *arguments, struct client *client)
{
    Etcdserverpb__LeaseTimeToLiveRequest request = ETCDSERVERPB__LEASE_TIME_TO_LIVE_REQUEST__INIT;
    Etcdserverpb__LeaseTimeToLiveResponse *response;
    enum grpc_status code;

    request.id = arguments->lease;
    request.keys = arguments->keys;
    code = client_time_to_live(client, &request, &response);
    if (code != GRPC_OK)
        return client_failure(client, code);
    lease_print_time_to_live(arguments->settings.format, arguments->keys, response);
    etcdserverpb__lease_time_to_live_response__free_unpacked(response, NULL);
    return output_finish();
}

static int list(const struct lease_arguments *arguments, struct client *client)
{
    Etcdserverpb__LeaseLeasesResponse *response;
    enum grpc_status code = client_leases(client, &response);

    if (code != GRPC_OK)
        return client_failure(client, code);
    lease_print_list(arguments->settings.format, response);
    etcdserverpb__lease_leases_response__free_unpacked(response, NULL);
    return output_finish();
}

/* ---- keeping alive ---- */

static void lease_on_signal(int number)
{
    _Exit(number == SIGINT || number == SIGTERM ? EXIT_OK : EXIT_FAILED);
}

static void rest(uint64_t ms)
{
    const struct timespec pause = {.tv_sec = (time_t)(ms / 1000),
                                   .tv_nsec = (long)(ms % 1000) * 1000000L};

    nanosleep(&pause, NULL);
}

static int tell_gone(const struct lease_arguments *arguments)
{
    if (!arguments->once && !arguments->settings.native)
        lease_print_end(arguments->settings.format, arguments->lease);
    if (!arguments->once && etcdctl_is_name())
        return EXIT_OK;
    fprintf(stderr, "decree lease: lease %016" PRIx64 " expired or revoked\n", arguments->lease);
    return EXIT_FAILED;
}

/* One renewal that came: how long it is good for. */
static int on_renewal(const struct lease_arguments *arguments,
                      Etcdserverpb__LeaseKeepAliveResponse *response, uint64_t *ret_ms)
{
    int status = EXIT_OK;

    *ret_ms = (uint64_t)(response->ttl > 0 ? response->ttl : 0) * 1000;
    if (response->ttl > 0) {
        lease_print_renewal(arguments->settings.format, response);
        status = output_finish();
    }
    etcdserverpb__lease_keep_alive_response__free_unpacked(response, NULL);
    return *ret_ms == 0 ? tell_gone(arguments) : status;
}

/* While no server answers, the next is asked, as long as the lease may be there; at first, each
 * once. */
static int keep_alive(const struct lease_arguments *arguments, struct client *client)
{
    Etcdserverpb__LeaseKeepAliveResponse *response;
    uint64_t good_ms = 0, until_ms = 0, begun_ms;
    enum grpc_status code;
    size_t failures = 0;

    if (!etcdctl_is_name()) {
        signal(SIGINT, lease_on_signal);
        signal(SIGTERM, lease_on_signal);
    }
    for (;;) {
        begun_ms = uv_hrtime() / 1000000u;
        code = client_renew(client, arguments->lease, RENEWAL_MS_MAX, &response);
        if (code == GRPC_OK) {
            int status = on_renewal(arguments, response, &good_ms);

            if (status != EXIT_OK || arguments->once || good_ms == 0)
                return status;
            until_ms = begun_ms + good_ms;
            failures = 0;
            rest(good_ms / 3);
        } else if (code != GRPC_UNAVAILABLE && code != GRPC_DEADLINE_EXCEEDED) {
            return client_failure(client, code);
        } else if (until_ms == 0 ? ++failures >= client_endpoint_count(client)
                                 : begun_ms >= until_ms) {
            return client_failure(client, code);
        } else {
            rest(until_ms == 0 ? 0 : AGAIN_MS);
        }
    }
}

/* ---- the command line ---- */

static const struct verb verbs[] = {
    {"grant", "TTL", grant}, {"revoke", "ID", end_lease},      {"timetolive", "ID", time_to_live},
    {"list", NULL, list},    {"keep-alive", "ID", keep_alive},
};

static void lease_parse_verb(struct lease_arguments *arguments, const char *word,
                             struct argp_state *state)
{
    const char *words[sizeof(verbs) / sizeof(verbs[0]) + 1] = {NULL};
    int index;

    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++)
        words[i] = verbs[i].word;
    index = command_word_find(words, word);
    if (index < 0)
        command_line_fail(state, ETCDCTL_EXIT_ARGUMENTS,
                          "expected grant, revoke, timetolive, list or keep-alive, not '%s'", word);
    arguments->verb = &verbs[index];
}

static void lease_parse_argument(struct lease_arguments *arguments, const char *text,
                                 struct argp_state *state)
{
    if (arguments->verb->argument == NULL)
        command_line_surplus(text, state);
    else if (arguments->has_argument)
        argp_error(state, "too many arguments: '%s'", text);
    else if (strcmp(arguments->verb->argument, "ID") == 0)
        arguments->lease = command_line_lease(text, state);
    else if (!go_digits_parse(text, 10, &arguments->seconds))
        argp_error(state, "the TTL, in seconds, must be a number, not '%s'", text);
    arguments->has_argument = true;
}

static void lease_check(const struct lease_arguments *arguments, struct argp_state *state)
{
    if (arguments->verb == NULL)
        argp_error(state, "expected grant, revoke, timetolive, list or keep-alive");
    else if (arguments->verb->argument != NULL && !arguments->has_argument)
        argp_error(state, "%s needs the %s", arguments->verb->word,
                   arguments->verb->argument[0] == 'I' ? "ID of a lease" : "TTL in seconds");
    else if (arguments->keys && arguments->verb->run != time_to_live)
        argp_error(state, "--keys works with timetolive only");
    else if (arguments->once && arguments->verb->run != keep_alive)
        argp_error(state, "--once works with keep-alive only");
}

static error_t lease_parse_option(int key, char *argument, struct argp_state *state)
{
    struct lease_arguments *arguments = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &arguments->settings;
        return 0;
    case OPTION_KEYS:
        arguments->keys = true;
        return 0;
    case OPTION_ONCE:
        arguments->once = true;
        return 0;
    case ARGP_KEY_ARG:
        if (state->arg_num == 0)
            lease_parse_verb(arguments, argument, state);
        else
            lease_parse_argument(arguments, argument, state);
        return 0;
    case ARGP_KEY_END:
        lease_check(arguments, state);
        return 0;
    default: /* argp has keys of its own */
        return ARGP_ERR_UNKNOWN;
    }
}

int cmd_lease(int argc, char **argv)
{
    static const struct argp argp = {
        options,
        lease_parse_option,
        "grant TTL\nrevoke ID\ntimetolive ID [--keys]\nlist\nkeep-alive ID "
        "[--once]",
        doc,
        client_options_alone,
        NULL,
        NULL};
    struct lease_arguments arguments = {0};
    struct client *client;
    int status;

    command_line_parse(&argp, "decree lease", argc, argv, &arguments);
    assert(arguments.verb != NULL);
    status = client_connect(&arguments.settings, &client);
    if (status != EXIT_OK)
        return status;
    status = arguments.verb->run(&arguments, client);
    client_free(client);
    if (status != EXIT_OK && arguments.verb->run != grant && arguments.verb->run != end_lease)
        return etcdctl_status(status, ETCDCTL_EXIT_CONNECTION);
    return status;
}
