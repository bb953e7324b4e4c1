/* SPDX-License-Identifier: MIT */
/* client_options.c -- common options of the commands that ask a server. */
#include "client_options.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "advice.h"
#include "command_line.h"
#include "commands.h"
#include "duration.h"
#include "environment.h"
#include "go_flags.h"
#include "go_values.h"
#include "srv_discovery.h"

#define DAY_MS 86400000
/* This is the shortest interval between pings. gRPC has the same minimum, and etcd drops a client
 * that pings much more often. */
#define KEEPALIVE_MS_MIN 10000u
#define KEEPALIVE_TIMEOUT_MS_DEFAULT 6000u

enum {
    OPTION_ENDPOINTS = 0x100,
    OPTION_DATA,
    OPTION_TIMEOUT,
    OPTION_DIAL_TIMEOUT,
    OPTION_JSON,
    OPTION_NATIVE,
    OPTION_HEX,
    OPTION_DEBUG,
    OPTION_KEEPALIVE_TIME,
    OPTION_KEEPALIVE_TIMEOUT,
    OPTION_REQUEST_BYTES,
    OPTION_ANSWER_BYTES,
    OPTION_SRV_NAME,
    OPTION_INSECURE_DISCOVERY
};

/* Only `decree help connection` shows these options. Each row is X(option, key, argument, flags,
 * help). */
#define RARE_OPTIONS(X)                                                                             \
    X("data", OPTION_DATA, "DIR", 0,                                                                \
      "Ask the member that a program with libdecree runs in this data folder, instead of a server") \
    X("discovery-srv", 'd', "DOMAIN", 0,                                                            \
      "Take the servers from the SRV records _etcd-client-ssl._tcp and _etcd-client._tcp")          \
    X("discovery-srv-name", OPTION_SRV_NAME, "NAME", 0, "Suffix of those services' names")          \
    X("insecure-discovery", OPTION_INSECURE_DISCOVERY, "BOOL", OPTION_ARG_OPTIONAL,                 \
      "With =false, use only servers with TLS and a certificate for DOMAIN")                        \
    X("keepalive-time", OPTION_KEEPALIVE_TIME, "TIME", 0,                                           \
      "Ping the server after waiting this long (at least 10s; 0: never). By default only "          \
      "the name etcdctl has pings")                                                                 \
    X("keepalive-timeout", OPTION_KEEPALIVE_TIMEOUT, "TIME", 0,                                     \
      "Leave a server that does not answer a ping in this time (default 6s)")                       \
    X("max-request-bytes", OPTION_REQUEST_BYTES, "N", 0,                                            \
      "Send no larger request (default 0: only the server's limit applies)")                        \
    X("max-recv-bytes", OPTION_ANSWER_BYTES, "N", 0, "Accept no larger message (default 0: any)")   \
    X("debug", OPTION_DEBUG, "BOOL", OPTION_ARG_OPTIONAL,                                           \
      "Report connections and calls on standard error")
#define RARE_SHOWN(option, key, argument, flags, help) {option, key, argument, flags, help, 0},
#define RARE_HIDDEN(option, key, argument, flags, help) \
    RARE_SHOWN(option, key, argument, (flags) | OPTION_HIDDEN, NULL)

/* The options that can also be set by an environment variable. Row i corresponds to bit i of
 * client_settings.given. --endpoints is not here, because client_connection.c reads its
 * variables. */
static const struct {
    int key;
    const char *name;
} variables[] = {{OPTION_TIMEOUT, "COMMAND_TIMEOUT"},
                 {OPTION_DIAL_TIMEOUT, "DIAL_TIMEOUT"},
                 {'w', "WRITE_OUT"},
                 {OPTION_HEX, "HEX"},
                 {OPTION_DEBUG, "DEBUG"},
                 {OPTION_KEEPALIVE_TIME, "KEEPALIVE_TIME"},
                 {OPTION_KEEPALIVE_TIMEOUT, "KEEPALIVE_TIMEOUT"},
                 {OPTION_REQUEST_BYTES, "MAX_REQUEST_BYTES"},
                 {OPTION_ANSWER_BYTES, "MAX_RECV_BYTES"},
                 {'d', "DISCOVERY_SRV"},
                 {OPTION_SRV_NAME, "DISCOVERY_SRV_NAME"},
                 {OPTION_INSECURE_DISCOVERY, "INSECURE_DISCOVERY"}};

static const struct argp_option common_options[] = {
    {0, 0, 0, 0, "Servers, time limits and output:", 90},
    {"endpoints", OPTION_ENDPOINTS, "HOST:PORT,...", 0,
     "Servers to use; if one does not answer, the next is tried. Default: $DECREE_ENDPOINTS, else "
     "$ETCDCTL_ENDPOINTS, else " CLIENT_ENDPOINTS_DEFAULT,
     90},
    {"timeout", OPTION_TIMEOUT, "TIME", 0, "Time limit, such as 5s, 500ms or 1m (default 5s)", 90},
    {"command-timeout", OPTION_TIMEOUT, "TIME", 0, "The same as --timeout, for etcdctl's users",
     90},
    {"dial-timeout", OPTION_DIAL_TIMEOUT, "TIME", 0,
     "Time limit for connecting to a server; then the next is tried (default 2s)", 90},
    {"write-out", 'w', "simple|json|fields|table|protobuf", 0, "Output format, as in etcdctl", 90},
    {"json", OPTION_JSON, 0, 0,
     "Means -w json --native. Keys and values are in base64, as in etcdctl", 90},
    {"native", OPTION_NATIVE, 0, 0, "Print decree's own output where etcdctl's differs", 90},
    {"hex", OPTION_HEX, "BOOL", OPTION_ARG_OPTIONAL, "Print keys and values in hexadecimal", 90},
    {0, 0, 0, 0, "TLS and users (--certs, --cacert, --user, ...): see `decree help connection`",
     91},
    RARE_OPTIONS(RARE_HIDDEN){0},
};

void client_options_print_help(FILE *stream)
{
    static const struct argp_option shown[] = {{0, 0, 0, 0, "Finding and checking servers:", 20},
                                               RARE_OPTIONS(RARE_SHOWN){0}};

    client_access_print_help(stream, &(struct argp){.options = shown});
}

static enum output_format client_parse_format(const char *text, const char *what,
                                              struct argp_state *state)
{
    static const char *const names[] = {[OUTPUT_SIMPLE] = "simple",
                                        [OUTPUT_JSON] = "json",
                                        [OUTPUT_FIELDS] = "fields",
                                        [OUTPUT_TABLE] = "table",
                                        [OUTPUT_PROTOBUF] = "protobuf"};

    for (enum output_format format = OUTPUT_SIMPLE; format <= OUTPUT_PROTOBUF; format++)
        if (strcmp(text, names[format]) == 0)
            return format;
    command_line_fail(state, ETCDCTL_EXIT_FEATURE,
                      "%s: the format must be simple, json, fields, table or protobuf, not '%s'",
                      what, text);
}

/* Parses a time option, and returns milliseconds, at most a day. A value of 0 or less means no
 * limit, and is returned as a day. For --timeout, such a value is an error, except under the
 * name etcdutl. */
static uint64_t client_parse_time(int key, const char *text, const char *what,
                                  struct argp_state *state)
{
    uint64_t ms;
    int64_t ns;

    if (duration_parse(text, &ms))
        return ms;
    if (!go_duration_parse(text, &ns) || (ns <= 0 && key == OPTION_TIMEOUT && !etcdutl_is_name()))
        command_line_fail(state, COMMAND_LINE_BAD_FLAG,
                          "%s: '%s' is not a time such as 5s or 500ms", what, text);
    return ns <= 0 ? DAY_MS : (uint64_t)MIN((ns - 1) / 1000000 + 1, DAY_MS);
}

/* Parses a limit in bytes. As in etcdctl, a negative limit is the same as 0. */
static uint64_t client_parse_bytes(const char *text, const char *what, struct argp_state *state)
{
    int64_t bytes = command_line_go_number(text, what, state);

    return bytes > 0 ? (uint64_t)bytes : 0;
}

/* Handles one --endpoints option, and returns the resulting list. Under the name etcdctl, the
 * lists of several such options are joined. Otherwise the last list replaces the earlier ones,
 * because they may name different clusters. */
static const char *client_add_endpoints(const struct client_settings *settings, const char *text,
                                        struct argp_state *state)
{
    static char all[ENDPOINTS_TEXT_BYTES];
    size_t size = settings->endpoints == all ? strlen(all) : 0;

    if (text[0] == '\0')
        command_line_fail(state, ETCDCTL_EXIT_CONNECTION,
                          "--endpoints is empty; name a server, or leave the option out");
    if (!etcdctl_is_name() || settings->access.is_settled)
        return text;
    if ((size_t)snprintf(all + size, sizeof(all) - size, "%s%s", size > 0 ? "," : "", text) >=
        sizeof(all) - size)
        command_line_fail(state, COMMAND_LINE_BAD_FLAG, "the list of endpoints is too long");
    return all;
}

/* Sets an option from its text. `what` names the option or its variable, for errors. */
static void client_set_option(int key, const char *text, const char *what, struct argp_state *state)
{
    struct client_settings *settings = state->input;

    if (key == OPTION_ENDPOINTS)
        settings->endpoints = client_add_endpoints(settings, text, state);
    else if (key == OPTION_DATA)
        settings->folder = text;
    else if (key == OPTION_TIMEOUT)
        settings->timeout_ms = client_parse_time(key, text, what, state);
    else if (key == OPTION_DIAL_TIMEOUT)
        settings->dial_timeout_ms = client_parse_time(key, text, what, state);
    else if (key == OPTION_KEEPALIVE_TIME)
        settings->keepalive_ms = client_parse_time(key, text, what, state);
    else if (key == OPTION_KEEPALIVE_TIMEOUT)
        settings->keepalive_timeout_ms = client_parse_time(key, text, what, state);
    else if (key == OPTION_REQUEST_BYTES)
        settings->request_bytes_max = client_parse_bytes(text, what, state);
    else if (key == OPTION_ANSWER_BYTES)
        settings->answer_bytes_max = client_parse_bytes(text, what, state);
    else if (key == 'w')
        settings->format = client_parse_format(text, what, state);
    else if (key == OPTION_HEX)
        settings->hex = command_line_bool(text, what, state);
    else if (key == OPTION_DEBUG)
        settings->debug = command_line_bool(text, what, state);
    else if (key == 'd')
        settings->discovery.domain = text[0] != '\0' ? text : NULL;
    else if (key == OPTION_SRV_NAME)
        settings->discovery.suffix = text[0] != '\0' ? text : NULL;
    else if (key == OPTION_INSECURE_DISCOVERY)
        settings->discovery.requires_tls = !command_line_bool(text, what, state);
    for (size_t i = 0; i < sizeof(variables) / sizeof(variables[0]); i++)
        if (variables[i].key == key)
            settings->given |= 1u << i;
}

static void client_read_variables(const char *prefix, struct argp_state *state)
{
    const struct client_settings *settings = state->input;

    for (size_t i = 0; i < sizeof(variables) / sizeof(variables[0]); i++) {
        char name[32];
        const char *text;

        snprintf(name, sizeof(name), "%s_%s", prefix, variables[i].name);
        text = environment_setting(name);
        if (text != NULL && (settings->given & 1u << i) == 0)
            client_set_option(variables[i].key, text, name, state);
    }
}

void client_options_use_pings(struct client_settings *settings)
{
    settings->keepalive_ms = MAX(settings->keepalive_ms, KEEPALIVE_MS_MIN);
    if (settings->keepalive_timeout_ms == 0)
        settings->keepalive_timeout_ms = KEEPALIVE_TIMEOUT_MS_DEFAULT;
}

const char *client_options_endpoints(const struct client_settings *settings)
{
    const char *choices[] = {settings->endpoints, environment_setting("DECREE_ENDPOINTS"),
                             environment_setting("ETCDCTL_ENDPOINTS")};

    for (size_t i = 0; i < sizeof(choices) / sizeof(choices[0]); i++)
        if (choices[i] != NULL && choices[i][0] != '\0')
            return choices[i];
    return nullptr;
}

/* Variables count too, because they may be set for this command alone. */
static void client_aim_advice(const struct client_settings *settings)
{
    if (settings->folder != nullptr) {
        advice_add_option("data", settings->folder);
    } else if (settings->discovery.domain != nullptr) {
        advice_add_option("discovery-srv", settings->discovery.domain);
        advice_add_option("discovery-srv-name", settings->discovery.suffix);
        advice_add_option("insecure-discovery=",
                          settings->discovery.requires_tls ? "false" : nullptr);
    } else {
        advice_add_option("endpoints", client_options_endpoints(settings));
    }
}

static void client_settle(struct client_settings *settings, struct argp_state *state)
{
    static char discovered[ENDPOINTS_TEXT_BYTES];
    char error_text[SENTENCE_BYTES];

    if (settings->folder != nullptr &&
        (settings->endpoints != nullptr || settings->folder[0] == '\0'))
        command_line_fail(state, COMMAND_LINE_BAD_FLAG,
                          "--data takes the name of a folder, and does not go with --endpoints");
    if (settings->folder != nullptr && settings->access.is_unused)
        command_line_fail(
            state, COMMAND_LINE_BAD_FLAG,
            "--data names an embedded member to ask, but this command asks no member");
    client_read_variables("DECREE", state);
    client_read_variables("ETCDCTL", state);
    if (!settings->access.is_unused && !settings->access.is_settled)
        client_aim_advice(settings);
    if (settings->endpoints == NULL && settings->discovery.domain == NULL &&
        !settings->access.is_unused && getenv("DECREE_ENDPOINTS") != NULL &&
        environment_setting("DECREE_ENDPOINTS") == NULL &&
        environment_setting("ETCDCTL_ENDPOINTS") == NULL)
        command_line_fail(state, ETCDCTL_EXIT_CONNECTION,
                          "DECREE_ENDPOINTS is empty; name a server, or unset it");
    if (etcdctl_is_name() || settings->keepalive_ms > 0 || settings->keepalive_timeout_ms > 0)
        client_options_use_pings(settings);
    if (settings->discovery.domain == NULL || settings->folder != NULL ||
        settings->access.is_unused || settings->access.is_settled)
        return;
    if (!srv_discover(&settings->discovery, discovered, error_text))
        argp_failure(state, etcdctl_usual_status(EXIT_UNAVAILABLE), 0, "%s", error_text);
    settings->endpoints = discovered;
}

static error_t client_parse_option(int key, char *argument, struct argp_state *state)
{
    struct client_settings *settings = state->input;
    char name[32];

    if (key == ARGP_KEY_INIT) {
        state->child_inputs[0] = &settings->access;
        command_line_catch_errors(state);
    }
    if (key == ARGP_KEY_END)
        client_settle(settings, state);
    if (key == OPTION_NATIVE || key == OPTION_JSON)
        settings->native = true;
    if (key == OPTION_JSON)
        client_set_option('w', "json", "--json", state);
    if (key == 'd' && settings->access.is_settled)
        command_line_fail(state, COMMAND_LINE_BAD_FLAG,
                          "--discovery-srv belongs on the command line");
    for (size_t i = 0; i < sizeof(common_options) / sizeof(common_options[0]); i++) {
        if (common_options[i].name == NULL || common_options[i].key != key)
            continue;
        snprintf(name, sizeof(name), "--%s", common_options[i].name);
        client_set_option(key, argument, name, state);
        return 0;
    }
    return ARGP_ERR_UNKNOWN;
}

static const struct argp_child common_children[] = {{&client_access_argp, 0, NULL, 0}, {0}};

const struct argp client_options_argp = {
    .options = common_options, .parser = client_parse_option, .children = common_children};
const struct argp_child client_options_alone[] = {{&client_options_argp, 0, NULL, 0}, {0}};

int client_options_count(int argc, char **argv)
{
    int count = 0;

    while (count < argc) {
        int words = go_flags_words(&client_options_argp, argv[count]);

        if (words == 0)
            break;
        count += words;
    }
    return count < argc ? count : argc;
}

void client_options_refuse_argument(const char *argument, const struct argp_state *state)
{
    if (argument[0] != '\0')
        command_line_fail(state, ETCDCTL_EXIT_ARGUMENTS,
                          "this command takes no arguments: '%s'; --endpoints names a server",
                          argument);
}

int client_options_refuse_protobuf(void)
{
    return command_fail(
        etcdctl_status(EXIT_USAGE, ETCDCTL_EXIT_FEATURE),
        "decree: protobuf not supported as output format of this command; use -w json\n");
}
