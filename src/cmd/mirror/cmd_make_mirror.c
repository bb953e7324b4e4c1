/* SPDX-License-Identifier: MIT */
/* cmd_make_mirror.c -- decree make-mirror: copies keys and their changes to another cluster, and
 * prints their count. */
#include <assert.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include <uv.h>

#include "advice.h"
#include "client.h"
#include "client_connection.h"
#include "client_watch.h"
#include "command_line.h"
#include "commands.h"
#include "password_input.h"
#include "range_arguments.h"
#include "sentence.h"
#include "tls_folder.h"

/* ---- the mirror ---- */

/* A mirror copies the keys under a prefix to another cluster, and then each change of them.
 *
 *     Range at revision R, page by page  -->  txns of many puts
 *     Watch from R + 1                   -->  one txn for each revision
 *
 * If the outcome of a write is unknown, the mirror stops instead of repeating it. The first attempt might
 * still be under way, arrive after a later change, and undo that change.
 */

struct mirror_options {
    const char *prefix, *destination_prefix; /* may be empty */
    /*
     * This is the revision of the first change to copy. If it is below 2, the present keys are
     * copied first.
     */
    int64_t revision;
    size_t txn_ops_max;
};

#define PAGE_KEYS_FIRST 16
#define PAGE_KEYS_MAX 1000
#define PAGE_BYTES ((size_t)4 << 20)
/* A txn of present keys has at most this many bytes of keys and values, which is far below the usual limit of a request. */
#define COPY_BYTES ((size_t)128 << 10)
#define RETRY_MS 200u

struct mirror_change {
    Etcdserverpb__RequestOp op;
    Etcdserverpb__PutRequest put;
    Etcdserverpb__DeleteRangeRequest deletion;
};

struct mirror {
    const struct mirror_options *options;
    struct client *source, *destination;
    atomic_size_t *count;
    ProtobufCBinaryData first, end; /* the range of keys at the source */
    int64_t next_revision;          /* the destination has all changes before it */
    Etcdserverpb__TxnRequest txn;   /* the changes that are not sent yet */
    /* This has one entry for each operation of the txn. Each entry owns its put.key. */
    struct mirror_change *changes;
    size_t copy_keys_max; /* for one txn of present keys */
    int status;
};

static bool mirror_fail(struct mirror *mirror, const char *reason)
{
    command_error("decree make-mirror: %s\n", reason);
    mirror->status = EXIT_FAILED;
    return false;
}

static bool mirror_check(struct mirror *mirror, const struct client *client, enum grpc_status code)
{
    if (code == GRPC_OK)
        return true;
    mirror->status = client_failure(client, code);
    if (client == mirror->destination)
        fprintf(stderr, "That server is the destination. Its options begin with --dest-, and "
                        "--max-txn-ops must not exceed its own limit.\n");
    return false;
}

/* ---- writing ---- */

/* Makes a read at the destination, to check the connection before a write. If the connection has
 * ended, the client reconnects and repeats the read, which it could not do for a write.
 * PERMISSION_DENIED counts as success, so the user needs no right to read. */
static enum grpc_status mirror_reach(struct mirror *mirror)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    enum grpc_status code;

    request.key = mirror->first;
    request.count_only = true;
    code = client_request_only(mirror->destination, &request.base);
    return code == GRPC_PERMISSION_DENIED ? GRPC_OK : code;
}

static bool mirror_await_destination(struct mirror *mirror)
{
    for (bool is_first = true;; is_first = false) {
        enum grpc_status code = mirror_reach(mirror);

        if (code != GRPC_UNAVAILABLE && code != GRPC_DEADLINE_EXCEEDED)
            return mirror_check(mirror, mirror->destination, code);
        if (is_first)
            fprintf(stderr, "decree make-mirror: waiting for the destination %s: %s\n",
                    client_endpoint(mirror->destination), client_error_text(mirror->destination));
        uv_sleep(RETRY_MS);
    }
}

static bool mirror_rename(struct mirror *mirror, ProtobufCBinaryData key,
                          ProtobufCBinaryData *ret_key)
{
    const struct mirror_options *options = mirror->options;
    size_t old_size = strlen(options->prefix), new_size = strlen(options->destination_prefix);
    uint8_t *data;

    if (key.len == 0 || key.len < old_size || memcmp(key.data, options->prefix, old_size) != 0)
        return mirror_fail(mirror, "the source has sent a key without the prefix");
    if (key.len == old_size && new_size == 0)
        return mirror_fail(mirror, "a key equals the prefix, so --no-dest-prefix makes it empty; "
                                   "delete that key, or use --dest-prefix");
    data = malloc(new_size + key.len);
    if (data == NULL)
        return mirror_fail(mirror, "out of memory");
    memcpy(data, options->destination_prefix, new_size);
    memcpy(data + new_size, key.data + old_size, key.len - old_size);
    *ret_key = (ProtobufCBinaryData){.len = new_size + key.len - old_size, .data = data};
    return true;
}

/* Adds a put or a deletion to the next txn. The value is borrowed until the txn is sent. */
static bool mirror_add(struct mirror *mirror, const Mvccpb__KeyValue *pair, bool is_deleted)
{
    struct mirror_change *change = &mirror->changes[mirror->txn.n_success];

    assert(mirror->txn.n_success < mirror->options->txn_ops_max);
    *change = (struct mirror_change){ETCDSERVERPB__REQUEST_OP__INIT,
                                     ETCDSERVERPB__PUT_REQUEST__INIT,
                                     ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT};
    if (!mirror_rename(mirror, pair->key, &change->put.key))
        return false;
    if (is_deleted) {
        change->deletion.key = change->put.key;
        change->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
        change->op.request_delete_range = &change->deletion;
    } else {
        change->put.value = pair->value;
        change->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
        change->op.request_put = &change->put;
    }
    mirror->txn.success[mirror->txn.n_success++] = &change->op;
    return true;
}

static void mirror_clear(struct mirror *mirror)
{
    while (mirror->txn.n_success > 0)
        free(mirror->changes[--mirror->txn.n_success].put.key.data);
}

/* Sends the collected changes. A single put is sent without a txn, whose overhead could push the
 * largest value over the limit. */
static enum grpc_status mirror_write(struct mirror *mirror)
{
    enum grpc_status code;

    assert(mirror->txn.n_success > 0);
    if (mirror->txn.n_success == 1 &&
        mirror->changes[0].op.request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT)
        code = client_request_only(mirror->destination, &mirror->changes[0].put.base);
    else
        code = client_request_only(mirror->destination, &mirror->txn.base);
    if (code == GRPC_OK)
        atomic_fetch_add(mirror->count, mirror->txn.n_success);
    mirror_clear(mirror);
    return code;
}

static bool mirror_send(struct mirror *mirror)
{
    return mirror_check(mirror, mirror->destination, mirror_write(mirror));
}

/* ---- the present keys ---- */

/* Returns how many of the pairs go into the next txn. */
static size_t mirror_count_fitting(const struct mirror *mirror, Mvccpb__KeyValue *const *pairs,
                                   size_t count)
{
    size_t fitting = 0, bytes = 0;

    while (fitting < count && fitting < mirror->copy_keys_max) {
        bytes += pairs[fitting]->key.len + pairs[fitting]->value.len;
        if (fitting > 0 && bytes > COPY_BYTES)
            break;
        fitting++;
    }
    return fitting;
}

/* A destination with low limits refuses a txn. Smaller ones may follow, because nothing of it is under way then. */
static bool mirror_copy_pairs(struct mirror *mirror, Mvccpb__KeyValue *const *pairs, size_t count)
{
    for (size_t done = 0; done < count;) {
        size_t fitting = mirror_count_fitting(mirror, pairs + done, count - done);
        enum grpc_status code;

        for (size_t i = 0; i < fitting; i++)
            if (!mirror_add(mirror, pairs[done + i], false))
                return false;
        code = mirror_write(mirror);
        if ((code == GRPC_INVALID_ARGUMENT || code == GRPC_RESOURCE_EXHAUSTED) && fitting > 1)
            mirror->copy_keys_max = fitting / 2;
        else if (mirror_check(mirror, mirror->destination, code))
            done += fitting;
        else
            return false;
    }
    return true;
}

static bool mirror_copy_page(struct mirror *mirror, const Etcdserverpb__RangeResponse *page)
{
    if (page->header == NULL || page->header->revision == INT64_MAX ||
        (page->more && page->n_kvs == 0))
        return mirror_fail(mirror, "the source's answer is malformed");
    if (mirror->next_revision == 0)
        mirror->next_revision = page->header->revision + 1;
    return mirror_copy_pairs(mirror, page->kvs, page->n_kvs);
}

/* Prepares the request for the next page of keys, which begins after the last key of `page`. The
 * number of keys is chosen from the size of this page's values. */
static bool mirror_turn_page(struct mirror *mirror, const Etcdserverpb__RangeResponse *page,
                             Etcdserverpb__RangeRequest *request, uint8_t **cursor)
{
    ProtobufCBinaryData last = page->kvs[page->n_kvs - 1]->key;
    size_t fitting = 1 + PAGE_BYTES /
                             (etcdserverpb__range_response__get_packed_size(page) / page->n_kvs);

    free(*cursor);
    *cursor = calloc(last.len + 1, 1);
    if (*cursor == NULL)
        return mirror_fail(mirror, "out of memory");
    memcpy(*cursor, last.data, last.len);
    request->key = (ProtobufCBinaryData){.len = last.len + 1, .data = *cursor};
    request->limit = fitting < PAGE_KEYS_MAX ? (int64_t)fitting : PAGE_KEYS_MAX;
    request->revision = mirror->next_revision - 1;
    return true;
}

static bool mirror_copy(struct mirror *mirror)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    uint8_t *cursor = NULL;

    request.key = mirror->first;
    request.range_end = mirror->end;
    request.limit = PAGE_KEYS_FIRST;
    for (bool has_more = true; has_more;) {
        Etcdserverpb__RangeResponse *page = NULL;
        enum grpc_status code = client_range(mirror->source, &request, &page);

        if ((code == GRPC_RESOURCE_EXHAUSTED || code == GRPC_DEADLINE_EXCEEDED) &&
            request.limit > PAGE_KEYS_FIRST) {
            /* Retry with fewer keys: this page's values may be larger than the last page's. */
            request.limit = PAGE_KEYS_FIRST;
            continue;
        }
        has_more = mirror_check(mirror, mirror->source, code) && mirror_copy_page(mirror, page) &&
                   page->more && mirror_turn_page(mirror, page, &request, &cursor);
        etcdserverpb__range_response__free_unpacked(page, NULL);
    }
    free(cursor);
    return mirror->status == EXIT_OK;
}

/* ---- the changes ---- */

static void mirror_on_created(void *context)
{
    const struct mirror *mirror = context;

    fprintf(stderr,
            "decree make-mirror: %zu keys are copied; following the changes from revision %" PRId64
            "\n",
            atomic_load(mirror->count), mirror->next_revision);
}

/* Copies the events of a watch response to the destination. The events of one revision are never
 * split between two responses. */
static bool mirror_on_events(void *context, const Etcdserverpb__WatchResponse *response)
{
    struct mirror *mirror = context;

    if (response->n_events > 0 && !mirror_await_destination(mirror))
        return false;
    for (size_t i = 0; i < response->n_events; i++) {
        const Mvccpb__Event *event = response->events[i];
        bool ends_revision = i + 1 == response->n_events ||
                             response->events[i + 1]->kv->mod_revision != event->kv->mod_revision;

        mirror->next_revision = event->kv->mod_revision;
        if (!mirror_add(mirror, event->kv, event->type == MVCCPB__EVENT__EVENT_TYPE__DELETE))
            return false;
        if ((ends_revision || mirror->txn.n_success == mirror->options->txn_ops_max) &&
            !mirror_send(mirror))
            return false;
    }
    return true;
}

static void mirror_follow(struct mirror *mirror)
{
    const struct client_watch_sink sink = {
        .context = mirror, .created = mirror_on_created, .take = mirror_on_events};
    Etcdserverpb__WatchCreateRequest request = ETCDSERVERPB__WATCH_CREATE_REQUEST__INIT;
    enum grpc_status code;

    request.key = mirror->first;
    request.range_end = mirror->end;
    request.start_revision = mirror->next_revision;
    code = client_watch(mirror->source, &request, &sink);
    if (mirror->status == EXIT_OK)
        (void)mirror_check(mirror, mirror->source, code);
    if (code == GRPC_OUT_OF_RANGE)
        fprintf(stderr,
                "Delete the copied keys at the destination, and start again without --rev.\n");
    else
        fprintf(stderr, "To continue, run the command with --rev %" PRId64 "\n",
                mirror->next_revision);
}

/* Runs the mirror. Adds each written key to *count. Returns an exit status, after an error text on
 * stderr. */
static int mirror_run(const struct mirror_options *options, struct client *source,
                      struct client *destination, atomic_size_t *count)
{
    const struct range_arguments range = {.key = options->prefix, .prefix = true};
    struct mirror mirror = {.options = options,
                            .source = source,
                            .destination = destination,
                            .count = count,
                            .next_revision = options->revision > 1 ? options->revision : 0,
                            .txn = ETCDSERVERPB__TXN_REQUEST__INIT,
                            .copy_keys_max = options->txn_ops_max};
    void *memory = NULL;

    assert(options->txn_ops_max > 0);
    mirror.changes = calloc(options->txn_ops_max, sizeof(*mirror.changes));
    mirror.txn.success = calloc(options->txn_ops_max, sizeof(Etcdserverpb__RequestOp *));
    if (mirror.changes == NULL || mirror.txn.success == NULL ||
        !range_of(&range, &mirror.first, &mirror.end, &memory))
        (void)mirror_fail(&mirror, "out of memory");
    else if (mirror_check(&mirror, destination, mirror_reach(&mirror)) &&
             (mirror.next_revision != 0 || mirror_copy(&mirror)))
        mirror_follow(&mirror);
    mirror_clear(&mirror);
    free(mirror.txn.success);
    free(mirror.changes);
    free(memory);
    return mirror.status;
}

/* ---- the command ---- */

#define COUNT_INTERVAL_MS 30000u
#define TXN_OPS_DEFAULT 128u
#define TXN_OPS_MAX 100000u

enum {
    KEY_REV = 0x300,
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
    /* This field must be first; see command_line_default(). */
    struct client_settings source, destination;
    struct mirror_options options;
    bool drops_prefix;
    const char *certs; /* This field and the following ones are for the destination. */
    struct tls_folder folder;
    char user[PASSWORD_INPUT_BYTES], password[PASSWORD_INPUT_BYTES];
    struct client_login login;
};

static const struct argp_option options[] = {
    {"prefix", FIELD_KEY(mirror_arguments, options.prefix), "PREFIX", 0,
     "Copy only the keys that begin with it", 1},
    {"dest-prefix", FIELD_KEY(mirror_arguments, options.destination_prefix), "PREFIX", 0,
     "Write this in the place of --prefix", 1},
    {"no-dest-prefix", FIELD_KEY(mirror_arguments, drops_prefix), "BOOL", OPTION_ARG_OPTIONAL,
     "Write the keys without --prefix", 1},
    {"rev", KEY_REV, "REV", 0, "Copy only the changes from this revision on", 1},
    {"max-txn-ops", KEY_MAX_TXN_OPS, "N", 0,
     "Most keys in one transaction; a larger revision is divided (default 128)", 1},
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
    default:
        return command_line_default(options, key, argument, state);
    }
}

static error_t mirror_parse_option(int key, char *argument, struct argp_state *state)
{
    struct mirror_arguments *arguments = state->input;

    switch (key) {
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

/* This thread prints the number of copied keys at intervals, until the process ends. */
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

    if (error != 0)
        return command_fail(EXIT_FAILED, "decree make-mirror: cannot start a thread: %s\n",
                            strerror(error));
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
    advice_forget_options(); /* An advice may be about either cluster. */
    advice_add_option("endpoints", "HOST:PORT");
    arguments.destination.timeout_ms = arguments.source.timeout_ms;
    arguments.destination.dial_timeout_ms = arguments.source.dial_timeout_ms;
    arguments.destination.keepalive_ms = arguments.source.keepalive_ms;
    arguments.destination.keepalive_timeout_ms = arguments.source.keepalive_timeout_ms;
    arguments.destination.request_bytes_max = arguments.source.request_bytes_max;
    arguments.destination.answer_bytes_max = arguments.source.answer_bytes_max;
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
