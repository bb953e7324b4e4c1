/* SPDX-License-Identifier: MIT */
/* synod_arguments.c -- parses the flags of `decree synod`. As in Go's flag package, a long flag may
 * begin with a single dash. So there are no short flags. */
#include "synod_arguments.h"

#include <argp.h>
#include <assert.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "commands.h"
#include "number.h"
#include "text_lookalike.h"

#define SELF_DEFAULT ":5001"
#define KIND_DEFAULT PEER_NETWORK_HTTP
#define TIMEOUT_S_DEFAULT 3.0
#define TIMEOUT_S_MAX 86400.0

struct given {
    struct synod_arguments *arguments;
    const char *self, *others;
    uint32_t prepare_quorum, vote_quorum;
    int error;
    char *sentence;
};

enum option_key {
    KEY_KIND = 0x100,
    KEY_SELF,
    KEY_OTHERS,
    KEY_PATH,
    KEY_CERTS,
    KEY_PREPARE,
    KEY_VOTE,
    KEY_FIRST,
    KEY_TIMEOUT,
    KEY_QUIET,
    KEY_JSON,
    KEY_EXIT
};

static const struct argp_option synod_flags[] = {
    {NULL, 0, NULL, 0, "This node and the others:", 1},
    {"self", KEY_SELF, "[HOST]:PORT", 0,
     "This node's address, which must be the same in the others' -others. Without a host it is 127.0.0.1 (default "
     "" SELF_DEFAULT ")",
     1},
    {"others", KEY_OTHERS, "[HOST]:PORT,...", 0,
     "Addresses of the other nodes, in any order (default: none)", 1},
    {"kind", KEY_KIND, "http|grpc|tcp", 0, "Protocol between the nodes (default http)", 1},
    {"path", KEY_PATH, "DIR", 0,
     "Folder for this node's promise, vote and value, created if it is missing (default storage/PORT)",
     1},
    {"certs", KEY_CERTS, "DIR", 0,
     "Use only TLS, with this folder of `decree cert member` (default: no TLS)", 1},
    {NULL, 0, NULL, 0, "Quorums, which must be the same on every node:", 2},
    {"prepareNum", KEY_PREPARE, "N", 0,
     "Promises that a node needs before it asks for votes (default: a majority)", 2},
    {"voteNum", KEY_VOTE, "N", 0,
     "Votes that choose a value (default: a majority). prepareNum + voteNum must be larger than the number of nodes",
     2},
    {NULL, 0, NULL, 0, "Proposal:", 3},
    {"first", KEY_FIRST, "TEXT", 0,
     "Value that this node proposes; another may be chosen (default: it proposes none)", 3},
    {"timeout", KEY_TIMEOUT, "SECONDS", 0,
     "Seconds until this node proposes, unless a value is chosen before; 0.5 is valid (default 3)",
     3},
    {NULL, 0, NULL, 0, "Output and end:", 4},
    {"quiet", KEY_QUIET, NULL, 0, "Print only the chosen value", 4},
    {"json", KEY_JSON, NULL, 0, "Print a JSON object on each line", 4},
    {"exit", KEY_EXIT, NULL, 0,
     "Exit when every node has the value, or 3 seconds after the choice if a node does not answer. Without --exit, "
     "the node continues to run and answers requests for the value",
     4},
    {0},
};

static const char doc[] =
    "Chooses a single value together with other nodes, by single-decree Paxos. All nodes print the same value, "
    "whatever they propose, whenever they start, and however often they are killed and started again with the same "
    "-path. Flags may begin with one dash or two. Their value follows '=' or is the next word.\v"
    "Three nodes, each in its own terminal:\n"
    "  decree synod -self=:5001 -others=:5002,:5003 -path=storage/1 -first=1\n"
    "  decree synod -self=:5002 -others=:5001,:5003 -path=storage/2 -first=2\n"
    "  decree synod -self=:5003 -others=:5001,:5002 -path=storage/3\n"
    "The first of them with all flags:\n"
    "  decree synod -kind=http -self=:5001 -others=:5002,:5003 -path=storage/1 \\\n"
    "      -prepareNum=2 -voteNum=2 -first=1 -timeout=3\n"
    "Ask any node for the value:\n"
    "  decree synod get :5002            (see `decree synod get --help`)\n"
    "  curl http://127.0.0.1:5002/value\n"
    "\n"
    "Safe quorums (prepareNum,voteNum): (2,2) for 3 nodes; (3,3), (2,4) and (4,2) for 5 nodes.\n"
    "\n"
    "Exit status: 0 stopped by a signal, or by --exit with the value; 1 stopped by a signal before --exit had the "
    "value; 64 wrong command line; 74 the port or the disk failed; 75 another process uses the path; 78 the quorums "
    "are unsafe, or the path is damaged or belongs to another synod.";

const char *synod_kind_name(enum peer_network kind)
{
    switch (kind) {
    case PEER_NETWORK_HTTP:
        return "http";
    case PEER_NETWORK_GRPC:
        return "grpc";
    case PEER_NETWORK_TCP:
        return "tcp";
    }
    return "?";
}

/* Records an error in the arguments, unless an earlier one is already recorded. */
__attribute__((format(printf, 2, 3))) static void complain(struct given *given, const char *format,
                                                           ...)
{
    va_list arguments;

    if (given->error != 0)
        return;
    given->error = DECREE_INVALID;
    va_start(arguments, format);
    vsnprintf(given->sentence, SENTENCE_BYTES, format, arguments);
    va_end(arguments);
}

static uint32_t parse_quorum(struct given *given, const char *flag, const char *text)
{
    uint64_t number = 0;

    if (!number_parse(text, 1, UINT16_MAX, &number))
        complain(given, "-%s must be a number of nodes, from 1, not '%.64s'", flag, text);
    return (uint32_t)number;
}

static void parse_timeout(struct given *given, const char *text)
{
    char *end;
    double seconds = strtod(text, &end);

    if (end == text || *end != '\0' || !isfinite(seconds) || seconds < 0 || seconds > TIMEOUT_S_MAX)
        complain(given, "-timeout must be a number of seconds such as 3 or 0.5, not '%.64s'", text);
    else
        given->arguments->timeout_ns = (uint64_t)(seconds * 1e9);
}

static void parse_first(struct given *given, const char *text)
{
    if (text[0] == '\0')
        complain(given, "-first is empty; omit it on a node that proposes nothing");
    else if (strlen(text) > SYNOD_VALUE_BYTES_MAX)
        complain(given, "-first is longer than %u bytes", SYNOD_VALUE_BYTES_MAX);
    given->arguments->first = text;
}

static error_t synod_parse_option(int key, char *text, struct argp_state *state)
{
    struct given *given = state->input;
    struct synod_arguments *arguments = given->arguments;

    switch (key) {
    case KEY_KIND:
        arguments->kind = peer_network_find(text);
        if (arguments->kind == 0)
            complain(given, "-kind must be http, grpc or tcp, not '%.64s'", text);
        return 0;
    case KEY_SELF:
        given->self = text;
        return 0;
    case KEY_OTHERS:
        given->others = text;
        return 0;
    case KEY_PATH:
        arguments->path = text;
        if (text[0] == '\0')
            complain(given, "-path is empty; name a folder for this node's state");
        return 0;
    case KEY_CERTS:
        arguments->certs = text;
        return 0;
    case KEY_PREPARE:
        given->prepare_quorum = parse_quorum(given, "prepareNum", text);
        return 0;
    case KEY_VOTE:
        given->vote_quorum = parse_quorum(given, "voteNum", text);
        return 0;
    case KEY_FIRST:
        parse_first(given, text);
        return 0;
    case KEY_TIMEOUT:
        parse_timeout(given, text);
        return 0;
    case KEY_QUIET:
        arguments->quiet = true;
        return 0;
    case KEY_JSON:
        arguments->json = true;
        return 0;
    case KEY_EXIT:
        arguments->leave = true;
        return 0;
    case ARGP_KEY_ARG:
        complain(
            given,
            "'%.64s' is not a flag; flags begin with '-', and a value with spaces needs quotes",
            text);
        return 0;
    default: /* argp also passes special keys, such as ARGP_KEY_INIT */
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp argp = {synod_flags, synod_parse_option, NULL, doc, NULL, NULL, NULL};

int synod_arguments_parse(struct synod_arguments *ret_arguments, int argc, char **argv,
                          unsigned argp_flags, char *sentence)
{
    struct synod_arguments *arguments = ret_arguments;
    struct given given = {.arguments = arguments, .self = SELF_DEFAULT, .sentence = sentence};

    assert(argc >= 1);
    sentence[0] = '\0';
    *arguments = (struct synod_arguments){.kind = KIND_DEFAULT,
                                          .timeout_ns = (uint64_t)(TIMEOUT_S_DEFAULT * 1e9)};
    text_arguments_warn("decree synod", argc, argv);
    argp_err_exit_status = EXIT_USAGE;
    if (argp_parse(&argp, argc, argv, argp_flags | ARGP_LONG_ONLY, NULL, &given) != 0)
        return DECREE_INVALID;
    if (given.error == 0)
        given.error = synod_spec_parse(&arguments->spec, given.self, given.others,
                                       given.prepare_quorum, given.vote_quorum, sentence);
    if (given.error == 0 && arguments->quiet && arguments->json)
        complain(&given, "--quiet and --json cannot be combined");
    if (given.error == 0 && arguments->path == NULL) {
        snprintf(arguments->default_path, sizeof(arguments->default_path), "storage/%u",
                 (unsigned)arguments->spec.members[arguments->spec.self - 1].port);
        arguments->path = arguments->default_path;
    }
    return given.error;
}
