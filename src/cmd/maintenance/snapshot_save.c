/* SPDX-License-Identifier: MIT */
/* snapshot_save.c -- decree snapshot save: writes the server's stream to a file, and checks the
 * SHA-256 at its end. */
#include <argp.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>

#include "client_connection.h"
#include "client_options.h"
#include "command_line.h"
#include "commands.h"
#include "environment.h"
#include "etcdctl_name.h"
#include "message_json.h"
#include "output.h"
#include "output_finish.h"
#include "sha256.h"
#include "short_text.h"
#include "snapshot_commands.h"
#include "snapshot_series.h"
#include "snapshot_target.h"

#define SILENCE_MS 60000u
#define CONFIRM_MS 3000u

enum { KEY_ROTATE = 0x300, KEY_KEEP, KEY_FALLBACK };

static const struct argp_option save_options[] = {
    {"rotate", KEY_ROTATE, "PATTERN", 0,
     "Delete old snapshots in FILE's folder whose names match, such as 'db-*'. Those that --rotate has saved from another "
     "cluster stay, and so does NAME while a file NAME.keep exists. On a full disk, the oldest make room; the newest always stays",
     1},
    {"keep", KEY_KEEP, "N", 0, "With --rotate: how many stay after a save, including FILE", 1},
    {"fallback", KEY_FALLBACK, "HOST:PORT,...", 0,
     "If the server does not answer, use the one of these that has the highest revision. Default: $DECREE_SNAPSHOT_FALLBACK",
     1},
    {0},
};

static const char save_doc[] =
    "Saves the store of one server to FILE. The server continues to serve clients, and the snapshot has the state "
    "at the time of the request. A server without a quorum is saved too, with a warning. The file is called FILE.part until "
    "it is complete and synced. A link stays, and its target is replaced. A pipe, a character device and standard "
    "output are written through.\n"
    "\n"
    "The file has etcd's format, so both etcd and decree restore it. --native asks for the format of releases before "
    "0.3.0, which lacks registers and the ordered log. Servers of those releases send only that format.\v"
    "Examples:\n"
    "  decree snapshot save backup\n"
    "  decree snapshot save backup --endpoints 127.0.0.1:2381 --json\n"
    "  decree snapshot save /dev/stdout | gzip > backup.gz\n"
    "  decree snapshot save db-$(date +%F) --rotate 'db-*' --keep 7\n"
    "\n"
    "--timeout limits the time without data from the server (default 60s).\n"
    "\n"
    "Exit status: 0 success; 1 the server refused; 64 wrong command line; 69 the server did not answer; 74 the file "
    "could not be written, or the received data was damaged.";

struct save_arguments {
    struct client_settings settings; /* This field must be first; see command_line_default(). */
    const char *file, *pattern, *fallback;
    uint64_t kept_count;
};

struct saving {
    struct snapshot_target target;
    uint64_t size;
    struct sha256 *sha256;
    uint8_t sum[SHA256_BYTES];
    bool all_came, sum_came, sum_is_right;
    bool is_unconfirmed; /* The server may lack writes that the cluster has acknowledged. */
    int write_status;
    /* A failed attempt has left its pipe open for the fallback, because the reader of a named pipe
     * takes a close for the end of the data. */
    bool holds_pipe;
};

static error_t snapshot_save_parse_option(int key, char *argument, struct argp_state *state)
{
    struct save_arguments *arguments = state->input;

    switch (key) {
    case ARGP_KEY_ARG:
        if (arguments->file != NULL)
            argp_error(state, "too many arguments: '%s'", argument);
        if (argument[0] == '\0')
            argp_error(state, "the name of the file is empty");
        arguments->file = argument;
        return 0;
    case KEY_ROTATE:
        if (argument[0] == '\0' || strchr(argument, '/') != NULL)
            argp_error(state, "--rotate takes a pattern without a folder, such as 'db-*'");
        arguments->pattern = argument;
        return 0;
    case KEY_KEEP:
        arguments->kept_count = command_line_number(argument, "--keep", 1, UINT32_MAX, state);
        return 0;
    case KEY_FALLBACK:
        arguments->fallback = argument;
        return 0;
    case ARGP_KEY_END:
        if ((arguments->pattern != NULL) != (arguments->kept_count > 0))
            argp_error(state, "--rotate and --keep must be given together");
        return 0;
    case ARGP_KEY_NO_ARGS:
        argp_error(state, "the file is missing: decree snapshot save FILE");
        return 0;
    default:
        return command_line_default(NULL, key, argument, state);
    }
}

static void take_sum(struct saving *saving, const uint8_t *data, size_t size)
{
    sha256_end(saving->sha256, saving->sum);
    saving->sum_came = true;
    saving->sum_is_right = size == SHA256_BYTES && memcmp(saving->sum, data, size) == 0;
}

static bool take_blob(void *context, const Etcdserverpb__SnapshotResponse *response)
{
    struct saving *saving = context;
    const uint8_t *data = response->blob.data;
    size_t size = response->blob.len;

    if (saving->sum_came)
        saving->sum_is_right = false; /* no data may follow the sum */
    else if (saving->all_came)
        take_sum(saving, data, size);
    else
        sha256_add(saving->sha256, data, size);
    saving->all_came = response->remaining_bytes == 0;
    saving->write_status = snapshot_target_write(&saving->target, data, size);
    saving->size += saving->write_status == EXIT_OK ? size : 0;
    return saving->write_status == EXIT_OK;
}

static int judge(const struct saving *saving, const struct client *client, enum grpc_status code)
{
    if (saving->write_status != EXIT_OK)
        return saving->write_status;
    if (code != GRPC_OK)
        return client_failure(client, code);
    if (saving->sum_came && saving->sum_is_right)
        return EXIT_OK;
    return command_fail(EX_IOERR,
                        "decree: %s: the received snapshot is incomplete or damaged: %s\n",
                        client_endpoint(client),
                        saving->sum_came ? "its SHA-256 checksum is wrong" : "its end is missing");
}

static enum client_snapshot_form form_of(const struct save_arguments *arguments)
{
    if (arguments->settings.names_native)
        return CLIENT_SNAPSHOT_NATIVE;
    return arguments->pattern != NULL ? CLIENT_SNAPSHOT_NAMED : CLIENT_SNAPSHOT_ETCD;
}

/* Waits until the server has all acknowledged writes, and sets is_unconfirmed if no quorum confirms
 * that in time. The snapshot itself needs no quorum, so it would not show that the server is
 * behind. Of the server's errors, only a refused login fails the command, because the snapshot's
 * call would be refused too. */
static int await_latest_writes(struct saving *saving, const struct client *client,
                               uint64_t silence_ms)
{
    Decree__V1__MembersReport *members;
    struct client *probe;
    enum grpc_status code;
    int status;

    if (client_new_probe(&probe, client, silence_ms < CONFIRM_MS ? silence_ms : CONFIRM_MS) != 0)
        return command_fail(EXIT_FAILED, "decree snapshot save: out of memory\n");
    code = client_members_status(probe, true, &members);
    if (code == GRPC_OK)
        decree__v1__members_report__free_unpacked(members, NULL);
    saving->is_unconfirmed = code != GRPC_OK &&
                             code != GRPC_UNIMPLEMENTED; /* etcd lacks the call */
    status = code == GRPC_INVALID_ARGUMENT ? client_failure(probe, code) : EXIT_OK;
    client_free(probe);
    return status;
}

static int receive(struct saving *saving, const struct save_arguments *arguments)
{
    uint64_t silence_ms = arguments->settings.timeout_ms;
    struct client *client;
    int status = client_connect(&arguments->settings, &client);

    if (status != EXIT_OK)
        return status;
    silence_ms = silence_ms > 0 ? silence_ms : SILENCE_MS;
    status = await_latest_writes(saving, client, silence_ms);
    if (status == EXIT_OK)
        status = judge(saving, client,
                       client_snapshot(client, form_of(arguments), silence_ms, take_blob, saving));
    client_free(client);
    return status;
}

static void print_saved(const struct saving *saving, const struct save_arguments *arguments)
{
    char sum[2 * SHA256_BYTES + 1];

    if (arguments->settings.format != OUTPUT_JSON || !arguments->settings.native) {
        printf("Snapshot saved at %s\n", arguments->file);
        return;
    }
    short_text_hex(sum, saving->sum, SHA256_BYTES);
    printf("{\"file\":");
    string_json_print(stdout, arguments->file);
    printf(",\"totalSize\":%llu,\"sha256\":\"%s\"}\n", (unsigned long long)saving->size, sum);
}

static int save_once(struct saving *saving, const struct save_arguments *arguments)
{
    bool is_open = saving->holds_pipe;
    int status;

    *saving = (struct saving){.target = is_open ? saving->target : (struct snapshot_target){0},
                              .sha256 = sha256_new()};
    if (saving->sha256 == NULL)
        return command_fail(EXIT_FAILED, "decree snapshot save: out of memory\n");
    status = is_open ? EXIT_OK : snapshot_target_open(&saving->target, arguments->file);
    if (status == EXIT_OK) {
        status = receive(saving, arguments);
        if (status == EXIT_OK && arguments->pattern != NULL && saving->target.part[0] != '\0')
            status = snapshot_series_check_name(saving->target.path, saving->target.part);
        saving->holds_pipe = status == EXIT_UNAVAILABLE && saving->target.part[0] == '\0';
        if (!saving->holds_pipe)
            status = snapshot_target_close(&saving->target, status);
    }
    sha256_free(saving->sha256);
    return status;
}

static void warn_if_outside_series(const struct save_arguments *arguments)
{
    const char *slash = strrchr(arguments->file, '/');

    if (fnmatch(arguments->pattern, slash != NULL ? slash + 1 : arguments->file, FNM_PERIOD) != 0)
        fprintf(
            stderr,
            "warning: the file's name does not match --rotate, so later saves will not count it. "
            "Give each snapshot a new name that matches\n");
}

/* Asks a server for its store's revision. Returns 0 if the server does not tell it. */
static int64_t ask_revision(const struct client_settings *settings)
{
    Etcdserverpb__StatusResponse *response;
    struct client *client;
    int64_t revision = 0;
    enum grpc_status code;

    if (client_connect(settings, &client) != EXIT_OK)
        return 0;
    code = client_status(client, &response);
    if (code == GRPC_OK) {
        revision = response->header != NULL ? response->header->revision : 0;
        etcdserverpb__status_response__free_unpacked(response, NULL);
    } else {
        (void)client_print_error(client, code);
    }
    client_free(client);
    return revision;
}

static bool take_identity(void *context, const Etcdserverpb__SnapshotResponse *response)
{
    struct snapshot_origin *cluster = context;

    cluster->identity = response->identity;
    return false;
}

/* Asks the server for its revision and its cluster's identity. A save learns that identity from the
 * snapshot's first message, but on a full disk it may fail earlier. The revision in the result is 0
 * if the server does not answer. */
static struct snapshot_origin ask_cluster(const struct save_arguments *arguments)
{
    struct snapshot_origin cluster = {.revision = ask_revision(&arguments->settings)};
    struct client *client;

    if (cluster.revision == 0 || client_connect(&arguments->settings, &client) != EXIT_OK)
        return (struct snapshot_origin){0};
    (void)client_snapshot(client, CLIENT_SNAPSHOT_NAMED, SILENCE_MS, take_identity, &cluster);
    client_free(client);
    return cluster;
}

/* Saves the snapshot. With --rotate, if the disk is full, it deletes old snapshots and tries
 * again. Each time it frees at least as much as the failed attempt had written, so few attempts
 * are needed.
 *
 * An attempt cannot resume the last one, but starts from the beginning. On a network file
 * system, the error may concern earlier writes, so the bytes written so far may be incomplete.
 */
static int save(struct saving *saving, const struct save_arguments *arguments)
{
    int status = save_once(saving, arguments);
    struct snapshot_origin cluster = {0};

    if (arguments->pattern == NULL)
        return status;
    if (saving->target.is_full)
        cluster = ask_cluster(arguments);
    while (saving->target.is_full) {
        if (cluster.revision == 0 || snapshot_series_make_room(arguments->file, arguments->pattern,
                                                               cluster, saving->size) != EXIT_OK)
            return status;
        status = save_once(saving, arguments);
    }
    /* After a save to a pipe, keep the old snapshots: no new file replaces them. */
    if (status != EXIT_OK || saving->target.part[0] == '\0')
        return status;
    warn_if_outside_series(arguments);
    return snapshot_series_trim(arguments->file, arguments->pattern, arguments->kept_count);
}

/* Saves the snapshot from the fallback server that has the highest revision. The fallback exists
 * because the usual endpoint may be a load balancer. That stops routing to a cluster without a
 * quorum, just when a backup is needed most. */
static int save_from_fallback(struct saving *saving, const struct save_arguments *arguments)
{
    struct save_arguments other = *arguments;
    char *list = strdup(arguments->fallback), *rest = list;
    const char *best = NULL;
    int64_t highest = 0;
    int status = EXIT_UNAVAILABLE;

    while ((other.settings.chosen = strsep(&rest, ",")) != NULL) {
        int64_t revision = ask_revision(&other.settings);

        if (revision > highest) {
            highest = revision;
            best = other.settings.chosen;
        }
    }
    if (best != NULL) {
        fprintf(stderr,
                "warning: the snapshot comes from %s instead, which may lack the latest writes\n",
                best);
        other.settings.chosen = best;
        status = save(saving, &other);
    }
    free(list);
    return status;
}

int snapshot_save(int argc, char **argv)
{
    static const struct argp argp = {save_options, snapshot_save_parse_option, "FILE",
                                     save_doc,     client_options_alone,       NULL,
                                     NULL};
    static struct endpoints endpoints;
    static struct saving saving;
    struct save_arguments arguments = {.fallback = environment_setting("DECREE_SNAPSHOT_FALLBACK")};
    int status;

    command_line_parse(&argp, "decree snapshot save", argc, argv, &arguments);
    status = client_endpoints(&arguments.settings, &endpoints);
    if (status != EXIT_OK)
        return status;
    if (endpoints.count != 1)
        return command_fail(
            etcdctl_status(EXIT_USAGE, ETCDCTL_EXIT_INTERRUPTED),
            "decree snapshot save: a snapshot comes from one server; name one endpoint only\n");
    status = save(&saving, &arguments);
    if (status == EXIT_OK && saving.is_unconfirmed)
        fprintf(
            stderr,
            "warning: no quorum has confirmed that %s is up to date, so the snapshot may lack the latest writes\n",
            endpoints.items[0].url);
    /* Fall back only if no bytes have gone to a pipe, because they cannot be taken back. */
    if (status == EXIT_UNAVAILABLE && arguments.fallback != NULL &&
        (saving.size == 0 || saving.target.part[0] != '\0'))
        status = save_from_fallback(&saving, &arguments);
    if (status != EXIT_OK)
        return etcdctl_status(status, ETCDCTL_EXIT_INTERRUPTED);
    if (!saving.target.is_stdout)
        print_saved(&saving, &arguments);
    return output_finish();
}
