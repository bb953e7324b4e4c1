/* SPDX-License-Identifier: MIT */
/* serve_arguments.c -- see serve_arguments.h.
 *
 * argp reads all of it: decree's own options stand here, those of etcd come from its table. What argp
 * does not know of Go's flags is that one dash is as good as two; so such words get the second one
 * before.
 */
#include "serve_arguments.h"

#include <argp.h>
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "command_line.h"
#include "commands.h"
#include "environment.h"
#include "etcd_config_file.h"
#include "exit_status.h"
#include "spinner.h"
#include "text_lookalike.h"

#define LISTEN_DEFAULT "127.0.0.1:2379"
#define PEERS_DEFAULT "127.0.0.1:2380"
#define DATA_DEFAULT "decree.data"
#define TOKEN_DEFAULT "decree"
#define MS_MAX 3600000u
#define ETCD_GROUP 7

enum option_key {
    KEY_NAME = 'n',
    KEY_CLUSTER = 'c',
    KEY_LISTEN = 'l',
    KEY_LOG_LISTEN = 0x180,
    KEY_DATA = 'd',
    KEY_TOKEN = 0x100,
    KEY_JOIN,
    KEY_TRANSPORT,
    KEY_PREPARE_QUORUM,
    KEY_VOTE_QUORUM,
    KEY_HEARTBEAT_MS,
    KEY_ELECTION_MS,
    KEY_REGISTER_VERSIONS,
    KEY_JOURNAL_BYTES,
    KEY_MEMORY_LIMIT,
    KEY_CACHED_WRITES,
    KEY_SPIN_US,
    KEY_FAILPOINTS,
    KEY_ETCD = 0x1000, /* and what follows: the flags of etcd */
    KEY_QUOTA = KEY_ETCD + ETCD_FLAG_QUOTA_BACKEND_BYTES,
    KEY_CONSOLE = KEY_ETCD + ETCD_FLAG_CONSOLE,
    KEY_LOG_LEVEL = KEY_ETCD + ETCD_FLAG_LOG_LEVEL,
    KEY_LOG_FORMAT = KEY_ETCD + ETCD_FLAG_LOG_FORMAT
};

#define JOURNAL_BYTES_MIN (1u << 20)
#define JOURNAL_BYTES_MAX (UINT64_C(1) << 40)

static const struct argp_option own_options[] = {
    {NULL, 0, NULL, 0, "This member and its cluster:", 1},
    {"name", KEY_NAME, "NAME", 0, "This member's name in --cluster (default n1)", 1},
    {"cluster", KEY_CLUSTER, "NAME=HOST:PORT,...", 0,
     "All members, with the addresses that they use for each other. The list is the same, in the same order, on "
     "every member (default: the members that the data folder knows, or this member alone, on " PEERS_DEFAULT
     ")",
     1},
    {"join", KEY_JOIN, NULL, 0,
     "Join a running cluster that has added this member; see `decree member`. --cluster lists this member and at "
     "least one running member. It has no effect on a member that has data",
     1},
    {"cluster-token", KEY_TOKEN, "WORD", 0,
     "A word that all first members share; --join ignores it (default " TOKEN_DEFAULT ")", 1},
    {"listen", KEY_LISTEN, "HOST:PORT,...", 0,
     "Addresses for clients. Port 0 is any free port, which the line 'ready' shows (default " LISTEN_DEFAULT
     ")",
     1},
    {"console", KEY_CONSOLE, "BOOL", OPTION_ARG_OPTIONAL,
     "Serve a page for browsers at /console of the client port, which shows the cluster and its keys (default true). "
     "Also ETCD_CONSOLE, or console in the configuration file",
     1},
    {"log-listen", KEY_LOG_LISTEN, "HOST:PORT", 0,
     "Also serve the ordered log at this address, as `decree log` does (default: off). All members store the log",
     1},
    {"data", KEY_DATA, "DIR", 0,
     "Folder for the data, created if it is missing (default ./" DATA_DEFAULT ")", 1},
    {"journal-bytes", KEY_JOURNAL_BYTES, "N", 0,
     "Size of the journal at which the member writes its state to a file and deletes the journal before it. A smaller "
     "journal makes restarts faster and costs more writes. The least is 1 MiB (default: 64 to 192 MiB, larger for a "
     "larger store, and up to 512 MiB in a bulk load)",
     1},
    {"memory-limit", KEY_MEMORY_LIMIT, "SIZE", 0,
     "Memory that the member may use, such as 200MiB or 2GB; at least 64MiB. A lower limit of its cgroup, of ulimit or "
     "of the machine counts instead (variable DECREE_MEMORY_LIMIT; default: the lowest of these)",
     1},
    {"transport", KEY_TRANSPORT, "tcp|http|grpc", 0,
     "Protocol between members, the same on all: tcp is the fastest; http sends readable JSON; grpc sends protobuf "
     "over HTTP/2 (default tcp)",
     1},
    {NULL, 0, NULL, 0,
     "Settings of the cluster; only the quorums must be the same on every member:", 2},
    {"prepare-quorum", KEY_PREPARE_QUORUM, "N", 0,
     "Members that must promise before a member leads (default: a majority)", 2},
    {"vote-quorum", KEY_VOTE_QUORUM, "N", 0,
     "Members that must store a write before it is acknowledged (default: a majority). The sum of both quorums must "
     "be larger than the number of members",
     2},
    {"heartbeat-ms", KEY_HEARTBEAT_MS, "MS", 0, "Milliseconds between heartbeats (default 100)", 2},
    {"election-ms", KEY_ELECTION_MS, "MS", 0,
     "Milliseconds without a heartbeat after which another member takes the lead (default 1000)",
     2},
    {"register-versions", KEY_REGISTER_VERSIONS, "N", 0,
     "Versions of each register to keep; see `decree register` (default: all)", 2},
    {"quota-backend-bytes", KEY_QUOTA, "N", 0,
     "Limit of the store's size in bytes (default 2147483648, which is 2 GiB). A larger store raises an alarm, and "
     "writes fail until space is free and the alarm is disarmed; see `decree alarm`. 0 means the default, a "
     "negative number no limit",
     2},
    {NULL, 0, NULL, 0, "Log:", 3},
    {"log-level", KEY_LOG_LEVEL, "debug|info|warn|error", 0,
     "Least severe level to log (default info)", 3},
    {"log-format", KEY_LOG_FORMAT, "FORMAT", 0,
     "text or json, one line for each event on standard error (default text)", 3},
    {NULL, 0, NULL, 0, "Latency:", 4},
    {"cached-writes", KEY_CACHED_WRITES, NULL, 0,
     "Write the journal through the page cache, and only from a thread. This is slower, but the member keeps "
     "answering while its file system is frozen (default: direct writes on ext4, XFS and btrfs)",
     4},
    {"spin-us", KEY_SPIN_US, "N", 0,
     "Microseconds for which a busy member polls for its next event before it sleeps. This trades idle CPU time for "
     "latency; 0 switches it off (default 250, or 0 with less than two cores or such a CPU quota)",
     4},
    {NULL, 0, NULL, 0, "Fault injection:", 5},
    {"failpoints", KEY_FAILPOINTS, "HOST:PORT", 0,
     "Open a port that can stop this member as a crash would: before or after it sends p1a, p1b, p2a, p2b or a "
     "decision, or writes or syncs its journal. The address must be a loopback address, because the port asks for no "
     "certificate and no login. Connect with telnet and "
     "type help (default: off)",
     5},
    {NULL, 0, NULL, 0,
     "etcd's flags, so that decree can start in place of etcd. Other flags of etcd are either accepted without "
     "effect, with the reason in the log, or refused. Each flag is also a variable, such as ETCD_NAME; the flag "
     "wins:",
     ETCD_GROUP},
};

#define OWN_COUNT (sizeof(own_options) / sizeof(own_options[0]))
#define ALL_COUNT (OWN_COUNT + ETCD_FLAG_COUNT + 1)

static const char doc[] =
    "Runs a member of a replicated key-value store with the etcd v3 API. Without options, it runs a store with one "
    "node. The server runs in the foreground and logs to standard error. When clients can connect, it prints a line "
    "that begins with 'ready' on standard output. On SIGTERM or Ctrl-C it finishes open requests and exits with "
    "0.\v"
    "A cluster of three on one machine, each member in its own terminal:\n"
    "  C=n1=127.0.0.1:7001,n2=127.0.0.1:7002,n3=127.0.0.1:7003\n"
    "  decree serve --name n1 --cluster $C --listen 127.0.0.1:2379 --data ./n1\n"
    "  decree serve --name n2 --cluster $C --listen 127.0.0.1:2381 --data ./n2\n"
    "  decree serve --name n3 --cluster $C --listen 127.0.0.1:2383 --data ./n3\n"
    "\n"
    "Under the name etcd, decree has etcd's defaults:\n"
    "  ln -s decree etcd\n"
    "  ./etcd --name n1 --auto-compaction-retention 1h\n"
    "\n"
    "Exit status: 0 stopped by a signal, or removed from the cluster; "
    "64 wrong command line; 71 neither memory nor the disk has room for the store; 74 a port or the disk failed; 75 another process "
    "uses the data directory; 78 the quorums are unsafe, or the data directory was emptied, cannot be repaired, or belongs to another "
    "cluster or member.";

static void take_flag(struct argp_state *state, enum etcd_flag flag, const char *value)
{
    struct serve_arguments *arguments = state->input;
    char sentence[SENTENCE_BYTES];

    if (etcd_flags_set(&arguments->etcd, flag, value, sentence) != 0)
        argp_error(state, "%s", sentence);
}

static void take_snapshot(struct argp_state *state, const char *argument)
{
    struct serve_arguments *arguments = state->input;

    if (!arguments->is_offline)
        argp_error(state, "serve takes no arguments besides options: '%s'", argument);
    if (arguments->snapshot != NULL)
        argp_error(state, "too many arguments: '%s'", argument);
    arguments->snapshot = argument;
}

static uint32_t take_ms(const char *argument, const char *name, struct argp_state *state)
{
    return (uint32_t)command_line_number(argument, name, 1, MS_MAX, state);
}

static uint32_t take_quorum(const char *argument, const char *name, struct argp_state *state)
{
    return (uint32_t)command_line_number(argument, name, 1, DECREE_MEMBERS_MAX, state);
}

static error_t serve_parse_tuning(int key, const char *argument, struct argp_state *state)
{
    struct serve_arguments *arguments = state->input;

    switch (key) {
    case KEY_PREPARE_QUORUM:
        arguments->prepare_quorum = take_quorum(argument, "--prepare-quorum", state);
        return 0;
    case KEY_VOTE_QUORUM:
        arguments->vote_quorum = take_quorum(argument, "--vote-quorum", state);
        return 0;
    case KEY_HEARTBEAT_MS:
        arguments->heartbeat_ms = take_ms(argument, "--heartbeat-ms", state);
        return 0;
    case KEY_ELECTION_MS:
        arguments->election_ms = take_ms(argument, "--election-ms", state);
        return 0;
    case KEY_JOURNAL_BYTES:
        arguments->journal_bytes = command_line_number(argument, "--journal-bytes",
                                                       JOURNAL_BYTES_MIN, JOURNAL_BYTES_MAX, state);
        return 0;
    case KEY_MEMORY_LIMIT:
        arguments->memory_limit = argument;
        return 0;
    case KEY_CACHED_WRITES:
        arguments->cached_writes = true;
        return 0;
    case KEY_SPIN_US:
        arguments->spin_us = (uint32_t)command_line_number(argument, "--spin-us", 0, SPIN_US_MAX,
                                                           state);
        arguments->has_spin = true;
        return 0;
    case KEY_REGISTER_VERSIONS:
        arguments->register_versions = (uint32_t)command_line_number(
            argument, "--register-versions", 1, UINT32_MAX, state);
        return 0;
    default: /* argp has keys of its own */
        return ARGP_ERR_UNKNOWN;
    }
}

static error_t serve_parse_option(int key, char *argument, struct argp_state *state)
{
    struct serve_arguments *arguments = state->input;

    switch (key) {
    case KEY_NAME:
        take_flag(state, ETCD_FLAG_NAME, argument);
        return 0;
    case KEY_CLUSTER:
        arguments->cluster = argument;
        return 0;
    case KEY_LISTEN:
        arguments->listen = argument;
        return 0;
    case KEY_DATA:
        arguments->data = argument;
        return 0;
    case KEY_TOKEN:
        arguments->token = argument;
        return 0;
    case KEY_JOIN:
        arguments->join = true;
        return 0;
    case KEY_TRANSPORT:
        arguments->network = peer_network_find(argument);
        if (arguments->network == 0)
            argp_error(state, "--transport must be " PEER_NETWORK_NAMES ", not '%s'", argument);
        return 0;
    case KEY_LOG_LISTEN:
        arguments->log = argument;
        return 0;
    case KEY_FAILPOINTS:
        arguments->failpoints = argument;
        return 0;
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &arguments->security;
        return 0;
    case ARGP_KEY_ARG:
        take_snapshot(state, argument);
        return 0;
    default:
        if (key < KEY_ETCD || key >= KEY_ETCD + (int)ETCD_FLAG_COUNT)
            return serve_parse_tuning(key, argument, state);
        take_flag(state, (enum etcd_flag)(key - KEY_ETCD), argument);
        return 0;
    }
}

/* ---- both tables in one ---- */

static bool serve_arguments_is_own(const char *name)
{
    for (size_t i = 0; i < OWN_COUNT; i++)
        if (own_options[i].name != NULL && strcmp(own_options[i].name, name) == 0)
            return true;
    return false;
}

static struct argp_option option_of(enum etcd_flag flag)
{
    const struct etcd_flag_row *row = &etcd_flag_rows[flag];
    bool is_switch = row->kind == ETCD_FLAG_SWITCH || row->kind == ETCD_FLAG_OBSOLETE;

    return (struct argp_option){
        .name = row->name,
        .key = KEY_ETCD + (int)flag,
        .arg = row->word != NULL ? row->word : "VALUE",
        .flags = (is_switch ? OPTION_ARG_OPTIONAL : 0) | (row->word == NULL ? OPTION_HIDDEN : 0),
        .doc = row->help,
        .group = row->use == ETCD_FLAG_GUARDS ? SECURITY_GROUP : ETCD_GROUP};
}

static void list_options(struct argp_option *all)
{
    size_t count = OWN_COUNT;

    memcpy(all, own_options, sizeof(own_options));
    for (enum etcd_flag flag = 0; flag < ETCD_FLAG_COUNT; flag++)
        if (!serve_arguments_is_own(etcd_flag_rows[flag].name))
            all[count++] = option_of(flag);
    all[count] = (struct argp_option){0};
    assert(count < ALL_COUNT);
}

/* "-name=n1" becomes "--name=n1" if there is a flag of that name. NULL: there is no memory. */
static char *with_two_dashes(char *word)
{
    char *longer;

    if (word[0] != '-' || word[1] == '-' ||
        etcd_flags_find(word + 1, strcspn(word + 1, "=")) == ETCD_FLAG_COUNT)
        return word;
    longer = malloc(strlen(word) + 2);
    if (longer == NULL)
        return NULL;
    longer[0] = '-';
    memcpy(longer + 1, word, strlen(word) + 1);
    return longer; /* lives as long as the process, as argv does */
}

static const char *find_config_file(const struct etcd_flags *flags)
{
    const char *path = flags->values[ETCD_FLAG_CONFIG_FILE];

    if (path == NULL)
        path = environment_setting("ETCD_CONFIG_FILE");
    return path != NULL && path[0] != '\0' ? path : NULL;
}

/* The file replaces etcd's flags. --console is decree's own, so the command line wins. */
static int serve_read_config_file(struct etcd_flags *flags, const char *path, char *sentence)
{
    const char *console = flags->values[ETCD_FLAG_CONSOLE];
    int error = etcd_config_file_read(flags, path, sentence);

    flags->is_ignored[ETCD_FLAG_CONSOLE] = false;
    if (console != NULL)
        flags->values[ETCD_FLAG_CONSOLE] = console;
    return error;
}

void serve_arguments_parse(struct serve_arguments *arguments, const char *command, int argc,
                           char **argv)
{
    struct argp_option all[ALL_COUNT];
    const struct argp_child children[] = {{.argp = &security_argp}, {0}};
    struct argp argp = {all, serve_parse_option, NULL, doc, children, NULL, NULL};
    char sentence[SENTENCE_BYTES];
    int error;

    text_arguments_warn(command, argc, argv);
    list_options(all);
    for (int i = 1; i < argc; i++) {
        argv[i] = with_two_dashes(argv[i]);
        if (argv[i] == NULL) {
            fprintf(stderr, "%s: out of memory\n", command);
            exit(EXIT_FAILED);
        }
    }
    command_line_parse(&argp, command, argc, argv, arguments);
    if (arguments->is_offline && arguments->as_etcd) /* etcdctl ignores the server's variables */
        return;
    arguments->config_file = find_config_file(&arguments->etcd);
    if (arguments->config_file != NULL)
        error = serve_read_config_file(&arguments->etcd, arguments->config_file, sentence);
    else
        error = etcd_flags_set_from_environment(&arguments->etcd, sentence);
    if (error != 0) {
        fprintf(stderr, "%s: %s\n", command, sentence);
        exit(exit_status(error));
    }
}
