/* SPDX-License-Identifier: MIT */
/* cmd_make_mirror.c -- decree make-mirror: the command line, both clients, and the count on standard output. */
#include <pthread.h>
#include <string.h>

#include <uv.h>

#include "client_connection.h"
#include "command_line.h"
#include "commands.h"
#include "mirror.h"
#include "password_input.h"
#include "sentence.h"
#include "tls_folder.h"

#define COUNT_INTERVAL_MS 30000u
#define TXN_OPS_DEFAULT 128u
#define TXN_OPS_MAX 100000u

enum {
    KEY_PREFIX = 0x300,
    KEY_DEST_PREFIX,
    KEY_NO_DEST_PREFIX,
    KEY_REV,
    KEY_MAX_TXN_OPS,
    KEY_CERTS,
    KEY_CACERT,
    KEY_CERT,
    KEY_KEY,
    KEY_INSECURE_TRANSPORT,
    KEY_USER,
    KEY_PASSWORD
};

struct mirror_arguments {
    struct client_settings source, destination;
    struct mirror_options options;
    bool drops_prefix;
    const char *certs; /* this and the rest are the destination's */
    struct tls_folder folder;
    char user[PASSWORD_INPUT_BYTES], password[PASSWORD_INPUT_BYTES];
    struct client_login login;
};

static const struct argp_option options[] = {
    {"prefix", KEY_PREFIX, "PREFIX", 0, "Copy only the keys that begin with it", 1},
    {"dest-prefix", KEY_DEST_PREFIX, "PREFIX", 0, "Write this in the place of --prefix", 1},
    {"no-dest-prefix", KEY_NO_DEST_PREFIX, "BOOL", OPTION_ARG_OPTIONAL,
     "Write the keys without --prefix", 1},
    {"rev", KEY_REV, "REV", 0, "Copy only the changes from this revision on", 1},
    {"max-txn-ops", KEY_MAX_TXN_OPS, "N", 0,
     "Divide a revision that changes more keys than this (default 128)", 1},
    {0, 0, 0, 0, "The destination, which gets neither the source's user nor its certificate:", 2},
    {"dest-certs", KEY_CERTS, "DIR", 0, "Folder from `decree cert client`", 2},
    {"dest-cacert", KEY_CACERT, "FILE", 0, "CA of the servers' certificates", 2},
    {"dest-cert", KEY_CERT, "FILE", 0, "Certificate of this client", 2},
    {"dest-key", KEY_KEY, "FILE", 0, "Private key of that certificate", 2},
    {"dest-insecure-transport", KEY_INSECURE_TRANSPORT, "BOOL", OPTION_ARG_OPTIONAL,
     "With =false, use TLS even without certificate options", 2},
    {"dest-user", KEY_USER, "NAME[:PASSWORD]", 0,
     "Log in as this user. Without a password, the terminal asks for it", 2},
    {"dest-password", KEY_PASSWORD, "PASSWORD", 0, "The user's password", 2},
    {0},
};

static const char doc[] =
    "Copies the keys of --endpoints to the cluster DESTINATION, and then each change, until Ctrl-C. Each of the two "
    "may be etcd or decree. The changes of one revision arrive as one transaction. Leases, users and revision numbers "
    "are not copied, and other keys of the destination stay.\v"
    "Standard error reports when the present keys are copied. Every 30 s, standard output gets the number of keys "
    "written so far.\n"
    "\n"
    "Examples:\n"
    "  decree make-mirror --endpoints old:2379 new1:2379,new2:2379\n"
    "  decree make-mirror --prefix app/ --dest-prefix copy/ 10.0.1.1:2379\n"
    "\n"
    "Exit status: 1 a server refused, or the history is compacted; 64 wrong command line; 69 a server did not answer.";

static void mirror_settle_prefix(struct mirror_arguments *arguments, struct argp_state *state)
{
    bool is_given = arguments->options.destination_prefix[0] != '\0';

    if (is_given && arguments->drops_prefix)
        argp_error(state, "--dest-prefix and --no-dest-prefix cannot be combined");
    if (!is_given && !arguments->drops_prefix)
        arguments->options.destination_prefix = arguments->options.prefix;
}

static void mirror_settle_tls(struct mirror_arguments *arguments, struct argp_state *state)
{
    struct tls_settings *tls = &arguments->destination.access.tls;
    char error_text[SENTENCE_BYTES];

    tls->label = "destination";
    if (arguments->certs != NULL &&
        tls_folder_client(&arguments->folder, arguments->certs, tls, error_text) != 0)
        argp_failure(state, EXIT_USAGE, 0, "%s", error_text);
    if ((tls->cert_file == NULL) != (tls->key_file == NULL))
        argp_error(state, "--dest-cert and --dest-key must be given together");
    if (tls->ca_file != NULL || tls->cert_file != NULL)
        arguments->destination.access.wants_tls = true;
}

static void mirror_settle_user(struct mirror_arguments *arguments, struct argp_state *state)
{
    char *colon = strchr(arguments->user, ':');
    const char *password = arguments->password, *reason = NULL;

    if (arguments->user[0] == '\0')
        return;
    if (password[0] == '\0' && colon != NULL) {
        *colon = '\0';
        password = colon + 1;
    } else if (password[0] == '\0') {
        reason = password_input_prompt("Destination Password: ", arguments->password);
    }
    if (reason != NULL)
        argp_failure(state, EXIT_USAGE, 0, "%s; add --dest-password", reason);
    if (arguments->user[0] == '\0')
        argp_error(state, "--dest-user has no name before its colon");
    client_login_init(&arguments->login, arguments->user, password);
    arguments->destination.access.login = &arguments->login;
}

static error_t mirror_parse_access(int key, char *argument, struct argp_state *state)
{
    struct mirror_arguments *arguments = state->input;
    struct client_access *access = &arguments->destination.access;
    const char *path = argument != NULL && argument[0] != '\0' ? argument : NULL;

    switch (key) {
    case KEY_CERTS:
        arguments->certs = path;
        return 0;
    case KEY_CACERT:
        access->tls.ca_file = path;
        return 0;
    case KEY_CERT:
        access->tls.cert_file = path;
        return 0;
    case KEY_KEY:
        access->tls.key_file = path;
        return 0;
    case KEY_INSECURE_TRANSPORT:
        access->wants_tls = !command_line_bool(argument, "--dest-insecure-transport", state);
        return 0;
    case KEY_USER:
    case KEY_PASSWORD:
        if (password_input_argument(argument, key == KEY_USER ? arguments->user
                                                              : arguments->password) != NULL)
            argp_error(state, "the destination's user or password is too long");
        return 0;
    default: /* argp has keys of its own */
        return ARGP_ERR_UNKNOWN;
    }
}

static error_t mirror_parse_option(int key, char *argument, struct argp_state *state)
{
    struct mirror_arguments *arguments = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &arguments->source;
        return 0;
    case KEY_PREFIX:
        arguments->options.prefix = argument;
        return 0;
    case KEY_DEST_PREFIX:
        arguments->options.destination_prefix = argument;
        return 0;
    case KEY_NO_DEST_PREFIX:
        arguments->drops_prefix = command_line_bool(argument, "--no-dest-prefix", state);
        return 0;
    case KEY_REV:
        arguments->options.revision = (int64_t)command_line_number(argument, "--rev", 0, INT64_MAX,
                                                                   state);
        return 0;
    case KEY_MAX_TXN_OPS:
        arguments->options.txn_ops_max = (size_t)command_line_number(argument, "--max-txn-ops", 1,
                                                                     TXN_OPS_MAX, state);
        return 0;
    case ARGP_KEY_ARG:
        arguments->destination.endpoints = argument;
        return 0;
    case ARGP_KEY_END: /* an empty destination would mean the default endpoints */
        if (state->arg_num != 1 || arguments->destination.endpoints[0] == '\0')
            argp_error(state, "expected one destination, such as 10.0.1.1:2379");
        mirror_settle_prefix(arguments, state);
        mirror_settle_tls(arguments, state);
        mirror_settle_user(arguments, state);
        return 0;
    default: /* the destination's options, and argp's own keys */
        return mirror_parse_access(key, argument, state);
    }
}

/* The thread ends with the process. */
static void *mirror_print_counts(void *context)
{
    atomic_size_t *count = context;

    do {
        uv_sleep(COUNT_INTERVAL_MS);
        printf("%zu\n", atomic_load(count));
    } while (fflush(stdout) == 0);
    return NULL;
}

static int mirror_start_counts(atomic_size_t *count)
{
    pthread_t thread;
    int error = pthread_create(&thread, NULL, mirror_print_counts, count);

    if (error != 0) {
        fprintf(stderr, "decree make-mirror: cannot start a thread: %s\n", strerror(error));
        return EXIT_FAILED;
    }
    pthread_detach(thread);
    return EXIT_OK;
}

int cmd_make_mirror(int argc, char **argv)
{
    static const struct argp argp = {
        options, mirror_parse_option, "DESTINATION", doc, client_options_alone, NULL, NULL};
    static atomic_size_t count;
    struct mirror_arguments arguments = {
        .options = {.prefix = "", .destination_prefix = "", .txn_ops_max = TXN_OPS_DEFAULT}};
    struct client *source = NULL, *destination = NULL;
    int status;

    command_line_parse(&argp, "decree make-mirror", argc, argv, &arguments);
    arguments.destination.timeout_ms = arguments.source.timeout_ms;
    arguments.destination.dial_timeout_ms = arguments.source.dial_timeout_ms;
    arguments.destination.keepalive_ms = arguments.source.keepalive_ms;
    arguments.destination.keepalive_timeout_ms = arguments.source.keepalive_timeout_ms;
    arguments.destination.debug = arguments.source.debug;
    status = client_connect(&arguments.source, &source);
    if (status == EXIT_OK)
        status = client_connect(&arguments.destination, &destination);
    if (status == EXIT_OK)
        status = mirror_start_counts(&count);
    if (status == EXIT_OK)
        status = mirror_run(&arguments.options, source, destination, &count);
    client_free(destination);
    client_free(source);
    return status;
}
