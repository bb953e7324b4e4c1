/* SPDX-License-Identifier: MIT */
/* synod_get.c -- decree synod get ADDRESS: asks a node for the chosen value, and prints it.
 *
 * The user need not name the node's kind. All nodes answer GET /value, so that is tried first. The
 * gRPC call is tried next, for proxies that speak only HTTP/2.
 */
#include "synod_get.h"

#include <argp.h>
#include <assert.h>
#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <uv.h>

#include "client.h"
#include "command_line.h"
#include "commands.h"
#include "endpoints.h"
#include "http_get.h"
#include "output.h"
#include "output_finish.h"
#include "peer_certificates.h"
#include "synod_arguments.h"
#include "synod_json.h"

/* ---- one question ---- */

/*
 * This is the result of asking one node for the chosen value. The functions below block until they
 * have it.
 */

enum synod_outcome {
    SYNOD_OUTCOME_VALUE = 1,
    SYNOD_OUTCOME_NOT_YET,     /* the node does not know of a value */
    SYNOD_OUTCOME_STRANGE,     /* A server answers, but not as a node of a synod does. */
    SYNOD_OUTCOME_UNREACHABLE, /* No answer came in time. */
};

struct synod_answer {
    enum synod_outcome outcome;
    uint8_t *value; /* This is set for SYNOD_OUTCOME_VALUE. synod_answer_release() frees it. */
    size_t size;
    char reason[512]; /* This explains the outcomes STRANGE and UNREACHABLE. */
};

#define HTTP_OK 200u
#define HTTP_UNAVAILABLE 503u

static void set_outcome(struct synod_answer *answer, enum synod_outcome outcome, const char *reason)
{
    answer->outcome = outcome;
    snprintf(answer->reason, sizeof(answer->reason), "%s", reason);
}

static void synod_ask_set_value(struct synod_answer *answer, const void *value, size_t size)
{
    answer->value = malloc(size + 1);
    if (answer->value == NULL) {
        set_outcome(answer, SYNOD_OUTCOME_UNREACHABLE, "out of memory");
        return;
    }
    if (size > 0)
        memcpy(answer->value, value, size);
    answer->size = size;
    answer->outcome = SYNOD_OUTCOME_VALUE;
}

/* Asks with GET /value, which nodes of all kinds answer. */
static void synod_ask_http(struct synod_answer *ret_answer, const struct endpoint *endpoint,
                           uint64_t timeout_ms)
{
    struct http_answer answer;
    char text[64];

    *ret_answer = (struct synod_answer){.outcome = 0};
    http_get(endpoint, "/value", timeout_ms, &answer);
    snprintf(text, sizeof(text), "it answered GET /value with status %u", answer.status);
    if (answer.status == HTTP_OK)
        synod_ask_set_value(ret_answer, answer.body, answer.size);
    else if (answer.status == HTTP_UNAVAILABLE)
        ret_answer->outcome = SYNOD_OUTCOME_NOT_YET;
    else if (answer.status != 0)
        set_outcome(ret_answer, SYNOD_OUTCOME_STRANGE, text);
    else
        set_outcome(ret_answer,
                    answer.was_hung_up ? SYNOD_OUTCOME_STRANGE : SYNOD_OUTCOME_UNREACHABLE,
                    answer.reason);
    http_answer_release(&answer);
}

/* Asks with decree.v1.Synod/GetValue, which nodes of the kinds http and grpc answer. */
static void synod_ask_grpc(struct synod_answer *ret_answer, const struct endpoint *endpoint,
                           uint64_t timeout_ms)
{
    struct client_options options = {.endpoints = endpoint->name,
                                     .timeout_ms = timeout_ms,
                                     .dial_timeout_ms = timeout_ms,
                                     .tls.context = endpoint->tls};
    Decree__V1__Empty request = DECREE__V1__EMPTY__INIT;
    Decree__V1__ChosenValue *chosen;
    struct client *client;
    const char *reason;
    enum grpc_status code;

    *ret_answer = (struct synod_answer){.outcome = 0};
    if (client_new(&client, &options, &reason) != 0) {
        set_outcome(ret_answer, SYNOD_OUTCOME_UNREACHABLE, reason);
        return;
    }
    code = client_synod_value(client, &request, &chosen);
    if (code == GRPC_OK) {
        synod_ask_set_value(ret_answer, chosen->value.data, chosen->value.len);
        decree__v1__chosen_value__free_unpacked(chosen, NULL);
    } else if (!client_was_answered(client)) {
        set_outcome(ret_answer, SYNOD_OUTCOME_UNREACHABLE, client_error_text(client));
    } else if (code == GRPC_UNAVAILABLE) {
        ret_answer->outcome = SYNOD_OUTCOME_NOT_YET;
    } else {
        set_outcome(ret_answer, SYNOD_OUTCOME_STRANGE, client_error_text(client));
    }
    client_free(client);
}

static void synod_answer_release(struct synod_answer *answer)
{
    free(answer->value);
    answer->value = NULL;
}

/* ---- the command ---- */

#define TIMEOUT_MS_DEFAULT 5000u
/* This is the timeout of one attempt to ask the node, if the total time allows several attempts. */
#define TRY_MS 2000u
/* This is the pause between two attempts. */
#define AGAIN_MS 100u
#define FOREVER_MS UINT64_MAX

struct get {
    const char *address;
    enum peer_network kind; /* 0 if the kind must be detected */
    uint64_t timeout_ms;    /* 0 if the user gave none */
    struct decree_tls_options tls;
    bool wait, json;
};

enum get_key { KEY_GET_KIND = 0x100, KEY_GET_TIMEOUT };

static const struct argp_option synod_get_options[] = {
    {"kind", KEY_GET_KIND, "http|grpc|tcp", 0, "Protocol of the node (default: detected)", 1},
    {"certs", FIELD_KEY(get, tls.certs_dir), "DIR", 0,
     "Use TLS, with this folder of `decree cert member`", 1},
    {"wait", FIELD_KEY(get, wait), NULL, 0, "Wait until the node runs and a value is chosen", 1},
    {"timeout", KEY_GET_TIMEOUT, "TIME", 0,
     "Time limit, such as 5s, 500ms or 1m (default 5s; with --wait, none)", 1},
    {"json", FIELD_KEY(get, json), NULL, 0, "Print a JSON object", 1},
    {0},
};

static const char synod_get_doc[] =
    "Prints the chosen value, as known to one node of `decree synod`.\v"
    "Examples:\n"
    "  decree synod get :5001\n"
    "  decree synod get 10.0.0.7:5001 --wait --timeout 1m\n"
    "\n"
    "curl works as well: curl http://127.0.0.1:5001/value\n"
    "\n"
    "Exit status: 0 the value was printed; 1 the node does not know a chosen value yet; 64 wrong command line; 69 "
    "the node could not be reached, or did not answer in time.";

static error_t synod_get_parse_option(int key, char *text, struct argp_state *state)
{
    struct get *get = state->input;

    switch (key) {
    case KEY_GET_KIND:
        get->kind = peer_network_find(text);
        if (get->kind == 0)
            argp_error(state, "--kind must be http, grpc or tcp, not '%s'", text);
        return 0;
    case KEY_GET_TIMEOUT:
        get->timeout_ms = command_line_duration(text, state);
        return 0;
    case ARGP_KEY_ARG:
        if (get->address != NULL)
            argp_error(state, "too many arguments: '%s'; one address is enough", text);
        get->address = text;
        return 0;
    case ARGP_KEY_NO_ARGS:
        argp_error(state, "the address of a node is missing, such as :5001");
        return 0;
    default:
        return command_line_default(synod_get_options, key, text, state);
    }
}

static const struct argp synod_get_argp = {
    synod_get_options, synod_get_parse_option, "ADDRESS", synod_get_doc, NULL, NULL, NULL};

static void ask_once(const struct get *get, const struct endpoint *endpoint, uint64_t timeout_ms,
                     struct synod_answer *ret_answer)
{
    if (get->kind != PEER_NETWORK_GRPC)
        synod_ask_http(ret_answer, endpoint, timeout_ms);
    if (get->kind == PEER_NETWORK_GRPC ||
        (get->kind == 0 && ret_answer->outcome == SYNOD_OUTCOME_STRANGE))
        synod_ask_grpc(ret_answer, endpoint, timeout_ms);
}

/* Repeats the question until the answer is final, or the time is up. */
static void synod_get_ask(const struct get *get, const struct endpoint *endpoint,
                          struct synod_answer *ret_answer)
{
    uint64_t limit_ms = get->timeout_ms != 0 ? get->timeout_ms
                        : get->wait          ? FOREVER_MS
                                             : TIMEOUT_MS_DEFAULT;
    uint64_t began_ms = uv_hrtime() / 1000000;
    bool was_undecided = false;

    for (;;) {
        uint64_t passed_ms = uv_hrtime() / 1000000 - began_ms;
        uint64_t left_ms = limit_ms > passed_ms ? limit_ms - passed_ms : 1;

        ask_once(get, endpoint, get->wait && left_ms > TRY_MS ? TRY_MS : left_ms, ret_answer);
        if (!get->wait || ret_answer->outcome == SYNOD_OUTCOME_VALUE ||
            uv_hrtime() / 1000000 - began_ms + AGAIN_MS >= limit_ms)
            break;
        was_undecided = ret_answer->outcome == SYNOD_OUTCOME_NOT_YET;
        uv_sleep(AGAIN_MS);
    }
    /* The last attempt may have had too little time for an answer. */
    if (was_undecided && ret_answer->outcome == SYNOD_OUTCOME_UNREACHABLE)
        ret_answer->outcome = SYNOD_OUTCOME_NOT_YET;
}

static int report(const struct get *get, const struct synod_answer *answer)
{
    switch (answer->outcome) {
    case SYNOD_OUTCOME_VALUE:
        if (get->json)
            synod_json_print_value(answer->value, answer->size);
        else
            output_line(answer->value, answer->size);
        return output_finish();
    case SYNOD_OUTCOME_NOT_YET:
        return command_fail(EXIT_FAILED, "decree synod get: %s: not chosen yet%s\n", get->address,
                            get->wait ? "" : "; --wait waits for it");
    case SYNOD_OUTCOME_STRANGE:
        return command_fail(
            EXIT_UNAVAILABLE,
            "decree synod get: %s: it is not a node of `decree synod`, or is one of another kind: %s\n",
            get->address, answer->reason);
    case SYNOD_OUTCOME_UNREACHABLE:
        return command_fail(EXIT_UNAVAILABLE, "decree synod get: %s: %s\n", get->address,
                            answer->reason);
    }
    return EXIT_FAILED;
}

static int synod_get_run(const struct get *get, struct endpoint *endpoint)
{
    struct synod_answer answer = {.outcome = 0};
    struct peer_certificates certificates;
    char sentence[SENTENCE_BYTES] = "";
    int status, error = peer_certificates_open(&certificates, NULL, &get->tls, NULL, sentence);

    if (error != 0)
        return command_fail(exit_status(error), "decree synod get: %s\n", sentence);
    endpoint->tls = certificates.policy.context;
    synod_get_ask(get, endpoint, &answer);
    status = report(get, &answer);
    synod_answer_release(&answer);
    peer_certificates_release(&certificates);
    return status;
}

int synod_get(int argc, char **argv)
{
    struct get get = {.address = NULL};
    struct synod_member node;
    struct endpoints endpoints;
    const char *reason;
    char sentence[SENTENCE_BYTES], text[SYNOD_NAME_BYTES + 16];

    command_line_parse_as(&synod_get_argp, ARGP_LONG_ONLY, "decree synod get", argc, argv, &get);
    assert(get.address != NULL);
    if (synod_address_parse(&node, get.address, sentence) != 0)
        return command_fail(EXIT_USAGE, "decree synod get: %s\n", sentence);
    snprintf(text, sizeof(text), strchr(node.host, ':') != NULL ? "[%s]:%u" : "%s:%u", node.host,
             (unsigned)node.port);
    if (endpoints_parse(text, &endpoints, &reason) != 0)
        return command_fail(EXIT_USAGE, "decree synod get: %s: %s\n", get.address, reason);
    signal(SIGPIPE, SIG_IGN);
    return synod_get_run(&get, &endpoints.items[0]);
}
