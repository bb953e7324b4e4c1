/* SPDX-License-Identifier: MIT */
/* cmd_lease.c -- decree lease grant, revoke, timetolive, list, keep-alive. */
#include <argp.h>
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <uv.h>

#include "client_session.h"
#include "client_task.h"
#include "command_line.h"
#include "command_words.h"
#include "commands.h"
#include "go_values.h"
#include "message_json.h"
#include "output.h"
#include "output_finish.h"

#define RENEWAL_MS_MAX 5000u
#define AGAIN_MS 200u

struct verb {
    /* `argument` names the verb's argument in error texts, or is NULL if it has none. */
    const char *word, *argument;
    void (*run)(struct client_task *task);
};

struct lease_arguments {
    struct client_task task; /* This field must be first; see client_task.h. */
    const struct verb *verb;
    int64_t lease, seconds;
    bool has_argument, keys, once;
};

static const struct argp_option options[] = {
    {"keys", FIELD_KEY(lease_arguments, keys), 0, 0,
     "timetolive: also print the keys attached to the lease", 1},
    {"once", FIELD_KEY(lease_arguments, once), 0, 0,
     "keep-alive: renew the lease once, not until Ctrl-C", 1},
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
    "Exit status: 0 success, or keep-alive was ended by Ctrl-C; 1 the server refused the request, or the lease of "
    "revoke or keep-alive does not exist or has ended; 64 wrong command line; 69 no server answered.";

/* ---- printing ---- */

/* The functions below print what etcdctl prints. For leases, etcdctl's JSON differs from the
 * API's messages: the header's fields are at the top level, and the other fields have different
 * names.
 *
 * This struct holds a lease's ID as text.
 */

struct lease_text {
    char digits[18];
};

/* Formats the ID as 16 hexadecimal digits. A client may choose a negative ID, which Go prints with
 * a sign. */
static struct lease_text lease_text(int64_t lease)
{
    struct lease_text text;

    if (lease < 0)
        snprintf(text.digits, sizeof(text.digits), "-%015" PRIx64, -(uint64_t)lease);
    else
        snprintf(text.digits, sizeof(text.digits), "%016" PRIx64, (uint64_t)lease);
    return text;
}

static struct json_writer open_json(const Etcdserverpb__ResponseHeader *header)
{
    struct json_writer json = json_line_begin_object();

    message_json_put_fields(&json, header != NULL ? &header->base : NULL);
    return json;
}

static void put_keys_json(struct json_writer *json,
                          const Etcdserverpb__LeaseTimeToLiveResponse *response)
{
    if (response->n_keys == 0) {
        json_put_null(json, "keys");
        return;
    }
    json_begin_array(json, "keys");
    for (size_t i = 0; i < response->n_keys; i++)
        json_put_base64(json, NULL, response->keys[i].data, response->keys[i].len);
    json_end_array(json);
}

static void print_keys(const Etcdserverpb__LeaseTimeToLiveResponse *response)
{
    printf(", attached keys([");
    for (size_t i = 0; i < response->n_keys; i++) {
        if (i > 0)
            putchar(' ');
        fwrite(response->keys[i].data, 1, response->keys[i].len, stdout);
    }
    printf("])");
}

static void lease_print_renewal(enum output_format format,
                                const Etcdserverpb__LeaseKeepAliveResponse *response)
{
    if (format == OUTPUT_JSON) {
        struct json_writer json = open_json(response->header);

        json_put_signed(&json, "ID", response->id);
        json_put_signed(&json, "TTL", response->ttl);
        json_line_end_object(&json);
    } else if (!output_answer(format, &response->base)) {
        printf("lease %s keepalived with TTL(%" PRId64 ")\n", lease_text(response->id).digits,
               response->ttl);
    }
}

/* ---- subcommands with a single call ---- */

static void grant(struct client_task *task)
{
    const struct lease_arguments *arguments = (void *)task;
    Etcdserverpb__LeaseGrantRequest request = ETCDSERVERPB__LEASE_GRANT_REQUEST__INIT;
    const Etcdserverpb__LeaseGrantResponse *response;

    request.ttl = arguments->seconds;
    response = client_task_ask(task, &request.base);
    if (response == NULL)
        return;
    if (task->settings.format == OUTPUT_JSON) {
        struct json_writer json = open_json(response->header);

        json_put_signed(&json, "ID", response->id);
        json_put_signed(&json, "TTL", response->ttl);
        json_put_text(&json, "Error", response->error);
        json_line_end_object(&json);
    } else if (!output_answer(task->settings.format, task->response)) {
        printf("lease %s granted with TTL(%" PRId64 "s)\n", lease_text(response->id).digits,
               response->ttl);
    }
}

static void end_lease(struct client_task *task)
{
    const struct lease_arguments *arguments = (void *)task;
    Etcdserverpb__LeaseRevokeRequest request = ETCDSERVERPB__LEASE_REVOKE_REQUEST__INIT;

    request.id = arguments->lease;
    if (client_task_ask(task, &request.base) != NULL &&
        !output_answer(task->settings.format, task->response))
        printf("lease %s revoked\n", lease_text(arguments->lease).digits);
}

static void time_to_live(struct client_task *task)
{
    const struct lease_arguments *arguments = (void *)task;
    Etcdserverpb__LeaseTimeToLiveRequest request = ETCDSERVERPB__LEASE_TIME_TO_LIVE_REQUEST__INIT;
    const Etcdserverpb__LeaseTimeToLiveResponse *response;

    request.id = arguments->lease;
    request.keys = arguments->keys;
    response = client_task_ask(task, &request.base);
    if (response == NULL)
        return;
    if (task->settings.format == OUTPUT_JSON) {
        struct json_writer json = open_json(response->header);

        json_put_signed(&json, "id", response->id);
        json_put_signed(&json, "ttl", response->ttl);
        json_put_signed(&json, "granted-ttl", response->grantedttl);
        put_keys_json(&json, response);
        json_line_end_object(&json);
    } else if (output_answer(task->settings.format, task->response)) {
        return;
    } else if (response->grantedttl == 0 && response->ttl == -1) {
        printf("lease %s already expired\n", lease_text(response->id).digits);
    } else {
        printf("lease %s granted with TTL(%" PRId64 "s), remaining(%" PRId64 "s)",
               lease_text(response->id).digits, response->grantedttl, response->ttl);
        if (arguments->keys)
            print_keys(response);
        putchar('\n');
    }
}

static void list(struct client_task *task)
{
    Etcdserverpb__LeaseLeasesRequest request = ETCDSERVERPB__LEASE_LEASES_REQUEST__INIT;
    const Etcdserverpb__LeaseLeasesResponse *response;

    response = client_task_ask(task, &request.base);
    if (response == NULL)
        return;
    if (task->settings.format == OUTPUT_JSON) {
        struct json_writer json = open_json(response->header);

        json_begin_array(&json, "leases");
        for (size_t i = 0; i < response->n_leases; i++) {
            json_begin_object(&json, NULL);
            json_put_signed(&json, "id", response->leases[i]->id);
            json_end_object(&json);
        }
        json_end_array(&json);
        json_line_end_object(&json);
    } else if (!output_answer(task->settings.format, task->response)) {
        printf("found %zu leases\n", response->n_leases);
        for (size_t i = 0; i < response->n_leases; i++)
            printf("%s\n", lease_text(response->leases[i]->id).digits);
    }
}

/* ---- keeping alive ---- */

static void rest(uint64_t ms)
{
    const struct timespec pause = {.tv_sec = (time_t)(ms / 1000),
                                   .tv_nsec = (long)(ms % 1000) * 1000000L};

    nanosleep(&pause, NULL);
}

static int tell_gone(const struct lease_arguments *arguments)
{
    if (!arguments->once && !arguments->task.settings.native &&
        arguments->task.settings.format <= OUTPUT_SIMPLE)
        printf("lease %s expired or revoked.\n", lease_text(arguments->lease).digits);
    if (!arguments->once && etcdctl_is_name())
        return EXIT_OK;
    return command_fail(EXIT_FAILED, "decree lease: lease %016" PRIx64 " expired or revoked\n",
                        arguments->lease);
}

/* Prints and frees the answer to a renewal, and sets *ret_ms to the lease's new time to live. */
static int on_renewal(const struct lease_arguments *arguments,
                      Etcdserverpb__LeaseKeepAliveResponse *response, uint64_t *ret_ms)
{
    int status = EXIT_OK;

    *ret_ms = (uint64_t)(response->ttl > 0 ? response->ttl : 0) * 1000;
    if (response->ttl > 0) {
        lease_print_renewal(arguments->task.settings.format, response);
        status = output_finish();
    }
    etcdserverpb__lease_keep_alive_response__free_unpacked(response, NULL);
    return *ret_ms == 0 ? tell_gone(arguments) : status;
}

/* Returns the timeout of one renewal. It is at most a third of the TTL, which leaves time to ask
 * another member if one is silent. ttl_ms is 0 until the first renewal. */
static uint64_t renewal_timeout_ms(uint64_t ttl_ms)
{
    return ttl_ms > 0 && ttl_ms / 3 < RENEWAL_MS_MAX ? ttl_ms / 3 : RENEWAL_MS_MAX;
}

/* Renews the lease again and again. If a server does not answer, it keeps trying the other
 * servers for as long as the lease may still exist. But until the first renewal has succeeded,
 * client_first_tries() limits the tries. */
static int renew_repeatedly(const struct lease_arguments *arguments, struct client *client)
{
    Etcdserverpb__LeaseKeepAliveResponse *response;
    uint64_t good_ms = 0, until_ms = 0, begun_ms;
    enum grpc_status code;
    size_t failures = 0;

    if (!etcdctl_is_name())
        command_end_on_signal();
    for (;;) {
        begun_ms = uv_hrtime() / 1000000u;
        code = client_renew(client, arguments->lease, renewal_timeout_ms(good_ms), &response);
        if (code == GRPC_OK) {
            int status = on_renewal(arguments, response, &good_ms);

            if (status != EXIT_OK || arguments->once || good_ms == 0)
                return status;
            until_ms = begun_ms + good_ms;
            failures = 0;
            rest(good_ms / 3);
        } else if ((code != GRPC_UNAVAILABLE && code != GRPC_DEADLINE_EXCEEDED) ||
                   (until_ms == 0 ? ++failures >= client_first_tries(client, code)
                                  : begun_ms >= until_ms)) {
            return client_failure(client, code);
        } else {
            rest(until_ms == 0 ? 0 : AGAIN_MS);
        }
    }
}

static void keep_alive(struct client_task *task)
{
    task->status = renew_repeatedly((void *)task, task->client);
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
    case ARGP_KEY_ARG:
        if (state->arg_num == 0)
            lease_parse_verb(arguments, argument, state);
        else
            lease_parse_argument(arguments, argument, state);
        return 0;
    case ARGP_KEY_END:
        lease_check(arguments, state);
        return 0;
    default:
        return command_line_default(options, key, argument, state);
    }
}

int cmd_lease(int argc, char **argv)
{
    static const char usage[] =
        "grant TTL\nrevoke ID\ntimetolive ID [--keys]\nlist\nkeep-alive ID [--once]";
    static const struct argp argp = {
        options, lease_parse_option, usage, doc, client_options_alone, NULL, NULL};
    struct lease_arguments arguments = {0};
    int status;

    command_line_parse(&argp, "decree lease", argc, argv, &arguments);
    assert(arguments.verb != NULL);
    status = client_task_run(&arguments.task, arguments.verb->run);
    if (!arguments.task.has_run)
        return status;
    if (status != EXIT_OK && arguments.verb->run != grant && arguments.verb->run != end_lease)
        return etcdctl_status(status, ETCDCTL_EXIT_CONNECTION);
    return status;
}
