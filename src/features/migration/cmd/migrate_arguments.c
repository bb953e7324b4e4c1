/* SPDX-License-Identifier: MIT */
/* migrate_arguments.c -- see migrate_arguments.h. */
#include "migrate_arguments.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "command_line.h"
#include "endpoints.h"
#include "environment.h"
#include "exit_status.h"
#include "sentence.h"
#include "tls_file.h"

#define QUIET_MS_DEFAULT 10000u
#define FILE_BYTES_MAX ((size_t)320 << 10)

enum { KEY_QUIET = 0x200, KEY_PAUSE, KEY_USER, KEY_OF_V2 };

#define FIELD(name) FIELD_KEY(migrate_arguments, name)

static const struct argp_option options[] = {
    {0, 0, 0, 0, "Actions:", 1},
    {"from", FIELD(from), "URLS", 0, "Check this etcd, copy it, and follow it", 1},
    {"check", FIELD(only_checks), 0, 0, "With --from: only check", 1},
    {"cut-over", FIELD(cuts_over), 0, 0, "Fence etcd, take the rest, and serve", 1},
    {"back", FIELD(goes_back), 0, 0, "Bring etcd up to date, and let it serve again", 1},
    {"to", FIELD(to), "URLS", 0,
     "With --back: another etcd, which is restored from a snapshot of decree", 1},
    {"cancel", FIELD(cancels), 0, 0, "Call off the move that is under way", 1},
    {"without", FIELD(lost_side), "SIDE", 0,
     "SIDE, which is etcd or decree, is lost for good: let the other one serve what it has. Without decree, --from names etcd",
     1},
    {"finish", FIELD(finishes), 0, 0, "Forget etcd, and free the history that the way back needs",
     1},
    {"status", FIELD(shows_status), 0, 0, "Print which side serves, and the lag (the default)", 1},
    {"follow", FIELD(follows), 0, 0, "Then print the status each second, until Ctrl-C", 1},
    {0, 0, 0, 0, "Access to etcd; by default the same as to decree:", 2},
    {"etcd-cacert", FIELD(ca_file), "FILE", 0, "CA of etcd's certificates", 2},
    {"etcd-cert", FIELD(cert_file), "FILE", 0, "Certificate of a client of etcd", 2},
    {"etcd-key", FIELD(key_file), "FILE", 0, "Private key of that certificate", 2},
    {"etcd-user", KEY_USER, "NAME[:PASSWORD]", 0,
     "A user of etcd with the role root. Without a password, $DECREE_ETCD_PASSWORD has it, or the terminal asks",
     2},
    {0, 0, 0, 0, "Limits:", 3},
    {"max-pause", KEY_PAUSE, "TIME", 0,
     "If a cut-over or --back would stop all writes for longer, decree undoes it and tries again. The undoing needs "
     "etcd, so a slow etcd can prolong the pause (default 1500ms)",
     3},
    {"quiet-time", KEY_QUIET, "TIME", 0,
     "Cut over only after no client has called etcd directly for this time (default 10s)", 3},
    {"ignore-clients", FIELD(ignores_clients), 0, 0,
     "Cut over although etcd has clients. They read old data until you stop etcd", 3},
    {"reuse-revisions", FIELD(reuses_revisions), 0, 0,
     "With --without decree: let a fenced etcd give out the revisions again that decree has used. Stop all clients first",
     3},
    {"force", FIELD(is_forced), 0, 0,
     "Begin although the checks find obstacles; with --back, send any number of revisions; with --without, go on although that side answers",
     3},
    {"data-dir", KEY_OF_V2, "DIR", OPTION_HIDDEN, 0, 0},
    {"wal-dir", KEY_OF_V2, "DIR", OPTION_HIDDEN, 0, 0},
    {"transformer", KEY_OF_V2, "FILE", OPTION_HIDDEN, 0, 0},
    {"no-ttl", KEY_OF_V2, 0, OPTION_HIDDEN, 0, 0},
    {0},
};

static const char doc[] =
    "Moves a running etcd into a new cluster of decree, or back, without losing a revision.\v"
    "The members do the work, and this command orders it and waits. If it is interrupted, they go on; run it again to see "
    "the end. While decree follows etcd, it passes the calls of its clients on to etcd. So point all clients at decree "
    "before the cut-over.\n"
    "\n"
    "The exit status is 0 when the goal is reached, 1 if it was refused or given up, and 69 if a side cannot be reached at "
    "the beginning.\n"
    "\n"
    "Examples:\n"
    "  decree migrate --from http://etcd1:2379,http://etcd2:2379\n"
    "  decree migrate --cut-over\n"
    "  decree migrate --back";

static void check_wishes(const struct migrate_arguments *arguments, struct argp_state *state)
{
    bool lacks_decree = arguments->lost_side != NULL && strcmp(arguments->lost_side, "decree") == 0;

    if (arguments->lost_side != NULL && !lacks_decree && strcmp(arguments->lost_side, "etcd") != 0)
        argp_error(state, "--without names the side that is lost: etcd or decree");
    if (lacks_decree && (arguments->from == NULL || arguments->only_checks || arguments->follows))
        argp_error(
            state,
            "--without decree needs --from with etcd's addresses, and neither --check nor --follow");
    if (arguments->reuses_revisions && !lacks_decree)
        argp_error(state, "--reuse-revisions needs --without decree");
    if (((arguments->from != NULL && !lacks_decree) || arguments->cuts_over) +
            (arguments->lost_side != NULL) + arguments->goes_back + arguments->cancels +
            arguments->finishes + arguments->shows_status >
        1)
        argp_error(
            state,
            "choose one of --from, --cut-over, --back, --cancel, --without, --finish and --status; only the first two go together");
    if (arguments->only_checks && (arguments->from == NULL || arguments->cuts_over))
        argp_error(state, "--check needs --from, and no --cut-over");
    if (arguments->to != NULL && !arguments->goes_back)
        argp_error(state, "--to needs --back");
    if ((arguments->cert_file == NULL) != (arguments->key_file == NULL))
        argp_error(state, "--etcd-cert and --etcd-key must be given together");
}

static void settle_user(struct migrate_arguments *arguments, struct argp_state *state)
{
    char *colon = strchr(arguments->user, ':');
    const char *password = environment_literal("DECREE_ETCD_PASSWORD"), *reason = NULL;

    if (colon != NULL) {
        *colon = '\0';
        password = colon + 1;
    } else if (password == NULL) {
        reason = password_input_prompt("Password for etcd: ", arguments->password);
        password = arguments->password;
    }
    if (reason != NULL)
        argp_failure(state, EXIT_USAGE, 0, "%s; set DECREE_ETCD_PASSWORD", reason);
    if (arguments->user[0] == '\0')
        argp_error(state, "--etcd-user has no name before its colon");
    client_login_init(&arguments->login, arguments->user, password);
}

static error_t parse_option(int key, char *argument, struct argp_state *state)
{
    struct migrate_arguments *arguments = state->input;

    switch (key) {
    case KEY_QUIET:
        arguments->quiet_ms = command_line_duration(argument, state);
        return 0;
    case KEY_PAUSE:
        arguments->pause_ms = command_line_duration(argument, state);
        return 0;
    case KEY_USER:
        if (password_input_argument(argument, arguments->user) != NULL)
            argp_error(state, "the value of --etcd-user is too long");
        return 0;
    case KEY_OF_V2:
        argp_error(
            state,
            "this option is for the command of etcdctl 3.4, and decree does not support the v2 API; `decree serve` starts on the folder of a stopped etcd");
        return 0;
    case ARGP_KEY_END:
        check_wishes(arguments, state);
        if (arguments->user[0] != '\0')
            settle_user(arguments, state);
        return 0;
    default:
        return command_line_default(options, key, argument, state);
    }
}

/* Without --user, etcd's login is used for decree too, because the migration copies etcd's
 * users. */
void migrate_arguments_parse(int argc, char **argv, struct migrate_arguments *arguments)
{
    static const struct argp argp = {options, parse_option, NULL, doc, client_options_alone,
                                     NULL,    NULL};
    struct client_access *access = &arguments->client.access;

    arguments->quiet_ms = QUIET_MS_DEFAULT;
    command_line_parse(&argp, "decree migrate", argc, argv, arguments);
    if (access->login == NULL && arguments->login.user != NULL)
        access->login = &arguments->login;
    if (access->login != NULL)
        access->login->path = "/decree.v1.Migration/Login";
    if (arguments->ca_file == NULL)
        arguments->ca_file = access->tls.ca_file;
    if (arguments->cert_file == NULL) {
        arguments->cert_file = access->tls.cert_file;
        arguments->key_file = access->tls.key_file;
    }
}

/* ---- the source ---- */

static int copy_pem(const struct tls_file *file, ProtobufCBinaryData *ret_contents)
{
    size_t size = file->contents->length;
    uint8_t *data = size <= FILE_BYTES_MAX ? malloc(size) : NULL;

    if (data == NULL)
        return command_fail(EXIT_USAGE, "decree migrate: cannot read %s: %s\n", file->path,
                            strerror(size > FILE_BYTES_MAX ? EFBIG : ENOMEM));
    memcpy(data, file->contents->data, size);
    *ret_contents = (ProtobufCBinaryData){.len = size, .data = data};
    return EXIT_OK;
}

static int read_pem(const char *path, ProtobufCBinaryData *ret_contents)
{
    struct tls_file file = {.role = "file", .path = path};
    char error_text[SENTENCE_BYTES];
    int status;

    if (path == NULL)
        return EXIT_OK;
    if (tls_file_read(&file, true, error_text) == 0)
        status = copy_pem(&file, ret_contents);
    else
        status = command_fail(EXIT_USAGE, "decree migrate: %s\n", error_text);
    tls_file_release(&file);
    return status;
}

/* Copies the endpoints into the source as URLs. Returns true if any of them uses TLS. */
static bool fill_urls(const struct migrate_arguments *arguments, const struct endpoints *endpoints,
                      Decree__V1__MigrationSource *source)
{
    bool wants_tls = arguments->ca_file != NULL || arguments->cert_file != NULL ||
                     arguments->client.access.wants_tls;
    bool has_tls = false;

    for (size_t i = 0; i < endpoints->count && source->n_urls == i; i++) {
        const struct endpoint *endpoint = &endpoints->items[i];
        bool is_https = endpoint->scheme == ENDPOINT_HTTPS || (endpoint->scheme == 0 && wants_tls);

        has_tls |= is_https;
        source->n_urls += (endpoint->path[0] != '\0'
                               ? asprintf(&source->urls[i], "%s", endpoint->given)
                               : asprintf(&source->urls[i], "%s://%s", is_https ? "https" : "http",
                                          endpoint->name)) >= 0;
    }
    return has_tls;
}

static int fill_source(const struct migrate_arguments *arguments, const struct endpoints *endpoints,
                       Decree__V1__MigrationSource *source)
{
    const struct client_login *login = arguments->login.user != NULL
                                           ? &arguments->login
                                           : arguments->client.access.login;
    struct tls_settings tls = {.label = "client",
                               .ca_file = arguments->ca_file,
                               .cert_file = arguments->cert_file,
                               .key_file = arguments->key_file};
    char error_text[SENTENCE_BYTES];
    struct tls_context *context;
    bool has_tls;
    int status;

    source->accepts_minority = arguments->is_forced && arguments->from != NULL;
    source->user = strdup(login != NULL ? login->user : "");
    source->password = strdup(login != NULL ? login->password : "");
    source->urls = calloc(endpoints->count, sizeof(*source->urls));
    has_tls = source->urls != NULL && fill_urls(arguments, endpoints, source);
    if (source->user == NULL || source->password == NULL || source->n_urls < endpoints->count)
        return command_fail(EXIT_FAILED, "decree migrate: out of memory\n");
    if (!has_tls)
        return EXIT_OK;
    if (tls_context_open(&context, &tls, error_text) != 0)
        return command_fail(EXIT_USAGE, "decree migrate: %s\n", error_text);
    tls_context_free(context);
    source->skip_verify = arguments->client.access.tls.skip_verify;
    status = read_pem(tls.ca_file, &source->ca);
    if (status == EXIT_OK)
        status = read_pem(tls.cert_file, &source->cert);
    return status == EXIT_OK ? read_pem(tls.key_file, &source->key) : status;
}

int migrate_arguments_source(const struct migrate_arguments *arguments,
                             Decree__V1__MigrationSource **ret_source)
{
    static struct endpoints endpoints;
    Decree__V1__MigrationSource *source;
    const char *reason;
    int status;

    if (endpoints_parse(arguments->from != NULL ? arguments->from : arguments->to, &endpoints,
                        &reason) != 0)
        return command_fail(EXIT_USAGE, "decree migrate: %s: %s\n",
                            arguments->from != NULL ? "--from" : "--to", reason);
    source = malloc(sizeof(*source));
    if (source == NULL)
        return command_fail(EXIT_FAILED, "decree migrate: out of memory\n");
    decree__v1__migration_source__init(source);
    status = fill_source(arguments, &endpoints, source);
    if (status == EXIT_OK)
        *ret_source = source;
    else
        decree__v1__migration_source__free_unpacked(source, NULL);
    return status;
}
