/* SPDX-License-Identifier: MIT */
/* synod_get.c -- decree synod get ADDRESS: the flags, the tries, and the value on stdout.
 *
 * A node's kind need not be said: all answer GET /value, which is tried first; then the call of gRPC
 * is, for what stands between and speaks HTTP/2 only.
 */
#include "synod_get.h"

#include <argp.h>
#include <assert.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include <uv.h>

#include "command_line.h"
#include "commands.h"
#include "exit_status.h"
#include "output.h"
#include "output_finish.h"
#include "peer_certificates.h"
#include "synod_arguments.h"
#include "synod_ask.h"
#include "synod_json.h"

#define TIMEOUT_MS_DEFAULT 5000u
#define TRY_MS 2000u  /* one try, when there is time for more */
#define AGAIN_MS 100u /* between two */
#define FOREVER_MS UINT64_MAX

struct get {
    const char *address;
    enum peer_network kind; /* 0: to be found out */
    uint64_t timeout_ms;    /* 0: not said */
    struct decree_tls_options tls;
    bool wait, json;
};

enum option_key { KEY_KIND = 0x100, KEY_CERTS, KEY_WAIT, KEY_TIMEOUT, KEY_JSON };

static const struct argp_option options[] = {
    {"kind", KEY_KIND, "http|grpc|tcp", 0, "Protocol of the node (default: detected)", 1},
    {"certs", KEY_CERTS, "DIR", 0, "Use TLS, with this folder of `decree cert member`", 1},
    {"wait", KEY_WAIT, NULL, 0, "Wait until the node runs and a value is chosen", 1},
    {"timeout", KEY_TIMEOUT, "TIME", 0,
     "Time limit, such as 5s, 500ms or 1m (default 5s; with --wait, none)", 1},
    {"json", KEY_JSON, NULL, 0, "Print a JSON object", 1},
    {0},
};

static const char doc[] =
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
    case KEY_KIND:
        get->kind = peer_network_find(text);
        if (get->kind == 0)
            argp_error(state, "--kind must be http, grpc or tcp, not '%s'", text);
        return 0;
    case KEY_CERTS:
        get->tls.certs_dir = text;
        return 0;
    case KEY_WAIT:
        get->wait = true;
        return 0;
    case KEY_TIMEOUT:
        get->timeout_ms = command_line_duration(text, state);
        return 0;
    case KEY_JSON:
        get->json = true;
        return 0;
    case ARGP_KEY_ARG:
        if (get->address != NULL)
            argp_error(state, "too many arguments: '%s'; one address is enough", text);
        get->address = text;
        return 0;
    case ARGP_KEY_NO_ARGS:
        argp_error(state, "the address of a node is missing, such as :5001");
        return 0;
    default: /* argp has keys of its own */
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp argp = {options, synod_get_parse_option, "ADDRESS", doc, NULL, NULL, NULL};

static void ask_once(const struct get *get, const struct endpoint *endpoint, uint64_t timeout_ms,
                     struct synod_answer *ret_answer)
{
    if (get->kind != PEER_NETWORK_GRPC)
        synod_ask_http(ret_answer, endpoint, timeout_ms);
    if (get->kind == PEER_NETWORK_GRPC ||
        (get->kind == 0 && ret_answer->outcome == SYNOD_OUTCOME_STRANGE))
        synod_ask_grpc(ret_answer, endpoint, timeout_ms);
}

/* Asks until there is nothing to be hoped for, or no time. */
static void synod_get_ask(const struct get *get, const struct endpoint *endpoint,
                          struct synod_answer *ret_answer)
{
    uint64_t limit_ms = get->timeout_ms != 0 ? get->timeout_ms
                        : get->wait          ? FOREVER_MS
                                             : TIMEOUT_MS_DEFAULT;
    uint64_t began_ms = uv_hrtime() / 1000000;

    for (;;) {
        uint64_t passed_ms = uv_hrtime() / 1000000 - began_ms;
        uint64_t left_ms = limit_ms > passed_ms ? limit_ms - passed_ms : 1;
        bool more = get->wait && left_ms > AGAIN_MS;

        ask_once(get, endpoint, more && left_ms > TRY_MS ? TRY_MS : left_ms, ret_answer);
        if (!more || ret_answer->outcome == SYNOD_OUTCOME_VALUE)
            return;
        synod_answer_release(ret_answer);
        uv_sleep(AGAIN_MS);
    }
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
        fprintf(stderr, "decree synod get: %s: not chosen yet%s\n", get->address,
                get->wait ? "" : "; --wait waits for it");
        return EXIT_FAILED;
    case SYNOD_OUTCOME_STRANGE:
        fprintf(
            stderr,
            "decree synod get: %s: it is not a node of `decree synod`, or is one of another kind: %s\n",
            get->address, answer->reason);
        return EXIT_UNAVAILABLE;
    case SYNOD_OUTCOME_UNREACHABLE:
        fprintf(stderr, "decree synod get: %s: %s\n", get->address, answer->reason);
        return EXIT_UNAVAILABLE;
    }
    return EXIT_FAILED;
}

static int synod_get_run(const struct get *get, struct endpoint *endpoint)
{
    struct synod_answer answer = {.outcome = 0};
    struct peer_certificates certificates;
    char sentence[SENTENCE_BYTES] = "";
    int status, error = peer_certificates_open(&certificates, NULL, &get->tls, NULL, sentence);

    if (error != 0) {
        fprintf(stderr, "decree synod get: %s\n", sentence);
        return exit_status(error);
    }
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

    command_line_parse_as(&argp, ARGP_LONG_ONLY, "decree synod get", argc, argv, &get);
    assert(get.address != NULL);
    if (synod_address_parse(&node, get.address, sentence) != 0) {
        fprintf(stderr, "decree synod get: %s\n", sentence);
        return EXIT_USAGE;
    }
    snprintf(text, sizeof(text), strchr(node.host, ':') != NULL ? "[%s]:%u" : "%s:%u", node.host,
             (unsigned)node.port);
    if (endpoints_parse(text, &endpoints, &reason) != 0) {
        fprintf(stderr, "decree synod get: %s: %s\n", get.address, reason);
        return EXIT_USAGE;
    }
    signal(SIGPIPE, SIG_IGN);
    return synod_get_run(&get, &endpoints.items[0]);
}
