/* SPDX-License-Identifier: MIT */
/* cmd_log.c -- decree log: the command line of a member that serves the ordered log. */
#include <argp.h>
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include <decree/log.h>

#include "busy_port.h"
#include "command_line.h"
#include "log_config.h"
#include "log_member.h"
#include "logger_stderr.h"
#include "number.h"
#include "origins_command_rows.h"
#include "text_lookalike.h"

struct log_arguments {
    const char *config, *listen;
    enum decree_log_level level;
    enum log_format format;
    uint64_t keep_items, keep_bytes;
    bool join;
    struct log_tls tls;
};

enum option_key { KEY_LOG_LEVEL = 0x100, KEY_LOG_FORMAT, KEY_KEEP_ITEMS, KEY_KEEP_BYTES };

static const struct argp_option log_flags[] = {
    {"join", FIELD_KEY(log_arguments, join), NULL, 0,
     "Join a running cluster, after the request CHANGE has added this member. groups lists this member and at least "
     "one that runs. Ignored once the data directory belongs to a member",
     0},
    {"keep-items", KEY_KEEP_ITEMS, "N|all", 0,
     "Keep only the last N items. All members drop the same ones: the limits are a part of the log, and those of the "
     "member that started last count (default: as the log has it; a new log keeps all)",
     0},
    {"keep-bytes", KEY_KEEP_BYTES, "N|all", 0,
     "Keep only the last items of N bytes in total; see --keep-items", 0},
    {"log-level", KEY_LOG_LEVEL, "debug|info|warn|error", 0,
     "Least severe level to log (default warn)", 0},
    {"log-format", KEY_LOG_FORMAT, "FORMAT", 0,
     "text or json, one line for each event on standard error (default text)", 0},
    {0},
};

static const char doc[] =
    "Runs a member of a replicated, ordered log, which programs and people use over TCP, line by line. Every member "
    "has the same items in the same order. The member runs in the foreground, prints a line that begins with "
    "'ready' when clients can connect, and stops on SIGTERM or Ctrl-C.\v"
    "Each member has a configuration file. The files differ in selfid and path only. For three members on one "
    "machine:\n"
    "  {\"selfid\": 1,\n"
    "   \"groups\": [{\"id\": 1, \"ip\": \"127.0.0.1\", \"port\": 10001},\n"
    "              {\"id\": 2, \"ip\": \"127.0.0.1\", \"port\": 10002},\n"
    "              {\"id\": 3, \"ip\": \"127.0.0.1\", \"port\": 10003}],\n"
    "   \"path\": \"./data1\",\n"
    "   \"stimeout\": {\"heartbeat\": 100, \"instimeoutbase\": 200,\n"
    "                \"instimeoutrange\": 30}}\n"
    "\n"
    "  decree log config1.json 127.0.0.1:4001\n"
    "  telnet 127.0.0.1 4001\n"
    "  PROP 1 hello\n"
    "  CHOSEN 1 1 hello\n"
    "  GET 1 10\n"
    "  ITEMS 1 1\n"
    "  ITEM 1 1 n1 hello\n"
    "\n"
    "HELP lists the requests; docs/reference/log-protocol.md defines them. All times are in milliseconds. A leader is "
    "replaced when it has been silent for instimeoutbase + instimeoutrange, and for at least five heartbeats.\n"
    "\n"
    "MEMBERS lists the members, and CHANGE changes them. If n2 has lost its disk, send CHANGE REPLACE n2 to another "
    "member, and start n2 with --join.\n"
    "\n"
    "Exit status: 0 stopped by a signal, or removed from the cluster; "
    "64 wrong command line or configuration; 74 a port or the disk failed; 75 "
    "another process uses the data directory; 78 the data directory is damaged, or belongs to another cluster or "
    "member.";

static uint64_t parse_limit(struct argp_state *state, const char *name, const char *argument)
{
    uint64_t limit = DECREE_LOG_KEEP_ALL;

    if (strcmp(argument, "all") != 0 && !number_parse(argument, 1, UINT64_MAX - 1, &limit))
        argp_error(state, "%s must be a number from 1 on, or all, not '%s'", name, argument);
    return limit;
}

static error_t log_parse_option(int key, char *argument, struct argp_state *state)
{
    struct log_arguments *arguments = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &arguments->tls;
        return 0;
    case KEY_KEEP_ITEMS:
        arguments->keep_items = parse_limit(state, "--keep-items", argument);
        return 0;
    case KEY_KEEP_BYTES:
        arguments->keep_bytes = parse_limit(state, "--keep-bytes", argument);
        return 0;
    case KEY_LOG_LEVEL:
        arguments->level = log_level_find(argument);
        if (arguments->level == 0)
            argp_error(state, "--log-level must be debug, info, warn or error, not '%s'", argument);
        return 0;
    case KEY_LOG_FORMAT:
        if (strcmp(argument, "json") != 0 && strcmp(argument, "text") != 0)
            argp_error(state, "--log-format must be text or json, not '%s'", argument);
        arguments->format = argument[0] == 'j' ? LOG_FORMAT_JSON : LOG_FORMAT_TEXT;
        return 0;
    case ARGP_KEY_ARG:
        if (state->arg_num == 0)
            arguments->config = argument;
        else if (state->arg_num == 1)
            arguments->listen = argument;
        else
            argp_error(state,
                       "too many arguments: '%s'; expected a configuration file and an address",
                       argument);
        return 0;
    case ARGP_KEY_END:
        if (state->arg_num < 2)
            argp_error(state, "%s is missing: decree log config.json 127.0.0.1:4001",
                       state->arg_num == 0 ? "the configuration file" : "the address for clients");
        return 0;
    default:
        return command_line_default(log_flags, key, argument, state);
    }
}

static const struct argp_child children[] = {
    {&log_tls_argp, 0,
     "TLS. The configuration takes these names too: \"tls\": {\"certs\": \"certs/n1\"}. The member reads the files "
     "again when they change, and on SIGHUP:",
     1},
    {0},
};

static const struct argp argp = {
    log_flags, log_parse_option, "CONFIG.json IP:PORT", doc, children, NULL, NULL};

static int log_complain(int error, const char *sentence)
{
    assert(sentence[0] != '\0');
    command_error("decree log: %s\n", sentence);
    return error == DECREE_INVALID ? EXIT_USAGE : exit_status(error);
}

int cmd_log(int argc, char **argv)
{
    struct log_arguments arguments = {.level = DECREE_LOG_WARN, .format = LOG_FORMAT_TEXT};
    struct log_member_options member = {.cluster_token = LOG_MEMBER_TOKEN};
    struct log_config config;
    struct logger_stderr logger;
    const struct cluster_member *self;
    char sentence[SENTENCE_BYTES] = "", host[CLUSTER_HOST_BYTES];
    int error, status;

    text_arguments_warn("decree log", argc, argv);
    command_line_parse(&argp, "decree log", argc, argv, &arguments);
    error = cluster_address_parse(host, &member.listen_port, arguments.listen, true, sentence);
    if (error == 0)
        error = log_config_read(&config, arguments.config, &arguments.tls, sentence);
    if (error == 0)
        error = log_tls_read(&arguments.tls, &member.tls, sentence);
    if (error == 0)
        error = log_tls_check_ports(&member.tls, host, config.cluster.members[config.self - 1].host,
                                    sentence);
    if (error != 0)
        return log_complain(error, sentence);
    logger_stderr_init(&logger, arguments.level, arguments.format);
    member.cluster = config.cluster;
    member.self = config.self;
    member.join = arguments.join;
    member.data_dir = config.path;
    member.listen_host = host;
    member.heartbeat_ms = config.heartbeat_ms;
    member.election_ms = config.election_ms;
    member.keep_items = arguments.keep_items;
    member.keep_bytes = arguments.keep_bytes;
    member.logger = &logger.logger;
    command_ignore_stray_signals();
    error = log_member_run(&member, sentence);
    if (error == 0)
        return EXIT_OK;
    status = log_complain(error, sentence);
    self = &member.cluster.members[member.self - 1];
    if (error == DECREE_IO && !busy_port_explain(host, member.listen_port, "the last argument"))
        (void)busy_port_explain(self->host, self->port, "the configuration");
    return status;
}
