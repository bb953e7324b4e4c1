/* SPDX-License-Identifier: MIT */
/* node.c -- the public API of a node. It runs a host on a thread with a loop of its own.
 *
 *     caller's thread                 loop thread
 *     decree_node_open:  start  --->  host_open
 *              wait      <----------  opened, or why not
 *                                     uv_run ...
 *     decree_node_close: stop   --->  save, host_close, uv_run returns
 *              join      <----------  ends
 *
 * A node of decree/member.h has the same loop, but the program's own thread takes these steps, and runs one iteration at a
 * time. A node of decree/groups.h has no loop: the threads that all groups share run its turns.
 */
#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <decree/member.h>

#include "admin_port.h"
#include "buffer_machine.h"
#include "engine_annex.h"
#include "engine_machine.h"
#include "fork_guard.h"
#include "host.h"
#include "host_carrier.h"
#include "library_parts.h"
#include "logger_stderr.h"
#include "loop_init.h"
#include "loop_part.h"
#include "machine_threads.h"
#include "member_forms.h"
#include "node_files.h"
#include "node_inside.h"
#include "node_members.h"
#include "node_watch.h"
#include "peer_certificates.h"
#include "pipe_signal.h"
#include "spinner.h"
#include "system_pages.h"
#include "user_transport.h"
#include "versions.h"

#define CLUSTER_OF_ONE "n1"
#define JOURNAL_BYTES_MIN (1u << 20)
/* decree_member_run() asks to be called again after at most this time. */
#define RUN_AGAIN_MS_MAX 1000

struct decree_node {
    uv_loop_t loop;
    uv_thread_t thread;
    uv_async_t stop;
    struct spinner spinner;
    uv_sem_t opened;
    struct host *host;
    decree_node_id self;
    struct node_members members;
    struct node_watch watch;
    struct admin_port *admin; /* may be NULL */
    struct fs *files;
    bool is_driven; /* The program's own thread runs the loop (decree/member.h). */
    const struct node_carrier *carrier;
    void *group; /* the node's group (groups.c); NULL if the node has its own event loop */
    const struct pages *pages;
    bool has_sockets;
    /* This identifies the loop thread. It is the address of that thread's thread-local variable
     * node_of_thread. */
    _Atomic(const void *) loop_thread;
    /* The strings and structs that these two point to are valid only while the node opens. */
    struct decree_node_options given;
    struct host_options options;
    char listen_host[CLUSTER_HOST_BYTES];
    /* This is held while a thread runs a node of decree/member.h, or reads its metrics. */
    pthread_mutex_t driving;
    struct peer_certificates certificates;
    bool awaits_save;  /* A close waits for the save of the state. */
    bool lacks_memory; /* The node's machine has run out of memory. */
    int error;
    char sentence[SENTENCE_BYTES];
    struct logger_stderr stderr_logger;
    struct logger user_logger;
    void *log_context;
    void (*on_closing)(void *context); /* may be NULL; see node_close_with() */
    void *closing_context;
};

/* ---- the log ---- */

static void log_to_user(void *context, enum decree_log_level level, const char *event,
                        const char *details)
{
    struct decree_node *node = context;
    char line[LOG_LINE_BYTES];

    snprintf(line, sizeof(line), "%s%s%s", event, details[0] == '\0' ? "" : " ", details);
    node->given.log(node->log_context, level, line);
}

static const struct logger *init_logger(struct decree_node *node,
                                        const struct decree_node_options *options)
{
    enum decree_log_level level = options->log_level == 0 ? DECREE_LOG_WARN : options->log_level;

    if (options->log == NULL) {
        logger_stderr_init(&node->stderr_logger, level, LOG_FORMAT_TEXT);
        return &node->stderr_logger.logger;
    }
    node->user_logger = (struct logger){.context = node, .level = level, .write = log_to_user};
    return &node->user_logger;
}

/* ---- the loop thread ---- */

static _Thread_local struct decree_node *node_of_thread;

void node_fail_for_memory(void)
{
    struct decree_node *node = node_of_thread;

    assert(node != NULL);
    node->lacks_memory = true;
    if (node->host != NULL) /* otherwise the node is still opening */
        host_fail(node->host, ENOMEM, "there is no memory to apply a command");
}

static void host_closed(void *context)
{
    struct decree_node *node = context;

    node->host = NULL;
    peer_certificates_stop(&node->certificates);
    if (!node->is_driven)
        spinner_close(&node->spinner);
    uv_close((uv_handle_t *)&node->stop, NULL);
}

static void stop_parts(void *context)
{
    struct decree_node *node = context;

    admin_port_close(node->admin);
    host_note_last_state(node->host);
    node_watch_stop(&node->watch);
    node_members_stop(&node->members);
}

static bool saves_before_close(void *context)
{
    struct decree_node *node = context;

    return !node->given.without_save_at_close && host_saves_before_close(node->host);
}

static void on_stop(uv_async_t *stop)
{
    struct decree_node *node = stop->data;

    node->awaits_save = saves_before_close(node);
    if (node->awaits_save) {
        (void)host_engine(node->host); /* for another turn */
        return;
    }
    stop_parts(node);
    host_close(node->host, host_closed, node);
    if (node->on_closing != NULL)
        node->on_closing(node->closing_context);
}

int node_report_error(int error, const char *text, char **ret_error_text)
{
    if (error != 0 && ret_error_text != NULL)
        *ret_error_text = strdup(text[0] != '\0' ? text : decree_error_text(error));
    return error;
}

static void block_signals(void)
{
    sigset_t all;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, NULL);
}

static void after_turn(void *context)
{
    struct decree_node *node = context;

    node_members_turn(&node->members);
    node_watch_turn(&node->watch);
    if (node->awaits_save && !saves_before_close(node)) {
        node->awaits_save = false;
        uv_async_send(&node->stop);
    }
}

static uint64_t digest_clock_ns(void *)
{
    return uv_hrtime();
}

/* The kind of a program's digest is its version with bit 32 set. So it differs from the kinds of
 * decree's own machines, which are below 2^32. */
static void set_host_callbacks(struct decree_node *node)
{
    const struct decree_machine *machine = &node->options.machine;

    node->options.after_turn = after_turn;
    node->options.after_turn_context = node;
    if (machine->digest != NULL)
        node->options.checks = (struct engine_checks){.context = machine->context,
                                                      .kind = UINT64_C(1) << 32 |
                                                              machine->digest_version,
                                                      .digest = machine->digest,
                                                      .clock_ns = digest_clock_ns};
}

static bool has_admin_socket(const struct decree_node_options *given)
{
    return LIBRARY_HAS_ADMIN && given->data_dir != NULL && given->storage == NULL &&
           !given->without_admin;
}

static int open_admin(struct decree_node *node)
{
    if (!has_admin_socket(&node->given) && node->given.metrics_listen == NULL)
        return 0;
    if (!LIBRARY_HAS_ADMIN)
        return sentence_fail(node->sentence, DECREE_INVALID, LIBRARY_LACKS("admin"));
    node->has_sockets = true;
    return admin_port_open(&node->admin, &node->loop, &node->members, &node->watch,
                           node->given.metrics_listen, node->sentence);
}

static void open_on_loop(struct decree_node *node)
{
    set_host_callbacks(node);
    node->error = peer_certificates_open(&node->certificates, &node->loop, &node->given.tls,
                                         node->options.logger, node->sentence);
    node->options.tls = node->certificates.policy;
    if (node->error == 0)
        node->error = open_admin(node);
    if (node->error == 0)
        node->error = host_open(&node->host, &node->loop, &node->options, node->sentence);
    if (node->error == 0) {
        node->self = host_self(node->host);
        node_watch_start(&node->watch, &node->loop, node->host, &node->options, &node->given);
        node_members_start(&node->members, &node->loop, node->host);
        if (has_admin_socket(&node->given))
            admin_port_listen_in(node->admin, node->given.data_dir, node->options.logger);
        if (node->lacks_memory)
            node_fail_for_memory();
    } else {
        admin_port_close(node->admin);
        host_closed(node);
    }
}

static void run_until_closed(struct decree_node *node)
{
    uv_run(&node->loop, UV_RUN_DEFAULT);
    peer_certificates_release(&node->certificates);
}

static void run(void *argument)
{
    struct decree_node *node = argument;

    node_of_thread = node;
    node->loop_thread = &node_of_thread;
    block_signals();
    spinner_start(&node->spinner, &node->loop);
    node->options.spinner = &node->spinner;
    open_on_loop(node);
    uv_sem_post(&node->opened);
    run_until_closed(node);
}

bool node_is_loop_thread(const struct decree_node *node)
{
    return node->group != NULL ? node_of_thread == node : node->loop_thread == &node_of_thread;
}

struct node_members *node_members_of(struct decree_node *node)
{
    return &node->members;
}

struct node_watch *node_watch_of(struct decree_node *node)
{
    return &node->watch;
}

void node_refuse_exports(struct decree_node *node)
{
    host_refuse_exports(node->host);
}

void *node_machine_context(const struct decree_node *node)
{
    return node->given.machine.context;
}

/* ---- nodes that the program's own thread runs (decree/member.h) ---- */

static void drive(struct decree_node *node, void (*step)(struct decree_node *node))
{
    struct decree_node *outer = node_of_thread;
    bool holds_signal = node->has_sockets && pipe_signal_hold();

    node_of_thread = node;
    node->loop_thread = &node_of_thread;
    pthread_mutex_lock(&node->driving);
    step(node);
    pthread_mutex_unlock(&node->driving);
    node_of_thread = outer;
    if (holds_signal)
        pipe_signal_drop();
}

static void run_once(struct decree_node *node)
{
    uv_run(&node->loop, UV_RUN_NOWAIT);
    loop_part_turn_all(&node->loop);
}

/* Opens a node that the program's own thread runs. It runs the loop once, because libuv
 * registers events with the loop's descriptor only during an iteration. It then wakes the loop,
 * so that the descriptor is readable and the program calls decree_member_run(). */
static void open_driven(struct decree_node *node)
{
    open_on_loop(node);
    if (node->error != 0) {
        run_until_closed(node);
        uv_loop_close(&node->loop);
        return;
    }
    run_once(node);
    uv_async_send(&node->watch.wake);
}

int decree_member_fd(const struct decree_node *node)
{
    return node->is_driven ? uv_backend_fd(&node->loop) : DECREE_MISUSE;
}

int decree_member_run(struct decree_node *node)
{
    int timeout_ms;

    if (!node->is_driven || node_of_thread == node)
        return DECREE_MISUSE;
    drive(node, run_once);
    uv_update_time(&node->loop);
    timeout_ms = uv_backend_timeout(&node->loop);
    return timeout_ms < 0 || timeout_ms > RUN_AGAIN_MS_MAX ? RUN_AGAIN_MS_MAX : timeout_ms;
}

/* ---- open and close ---- */

static int read_join(struct decree_node *node, const struct decree_node_options *options)
{
    bool has_sockets = options->hub == NULL && options->transport == NULL;
    decree_node_id id = options->members.join_as;

    node->options.members.join = options->members.join && has_sockets;
    if (id == 0 && options->members.join && !has_sockets)
        return sentence_fail(node->sentence, DECREE_INVALID,
                             "on a hub or your own transport, a node joins with members.join_as");
    if (id == 0)
        return 0;
    if (has_sockets)
        return sentence_fail(node->sentence, DECREE_INVALID,
                             "members.join_as needs a hub or your own transport; use members.join");
    if (id > INT32_MAX || roster_added_in(id) == 0 || roster_seat(id) == 0)
        return sentence_fail(node->sentence, DECREE_INVALID,
                             "members.join_as is %u, which is not the id of an added member", id);
    if (options->name == NULL || !cluster_name_is_valid(options->name))
        return sentence_fail(node->sentence, DECREE_INVALID,
                             "a node that joins needs the name that the change gave to it");
    if (options->transport != NULL && !user_transport_allows_any_id(options->transport))
        return sentence_fail(node->sentence, DECREE_INVALID,
                             "call decree_transport_allow_any_id() before the node joins");
    node->options.members.id = id;
    node->options.members.name = options->name;
    return member_name_check(options->name, node->sentence);
}

/* Reads the option `network`. A transport that this build lacks is refused here, before the node
 * makes its data directory or calls its peers. */
static int read_network(struct decree_node *node, const struct decree_node_options *options)
{
    struct host_options *host = &node->options;
    bool is_used = options->hub == NULL && options->transport == NULL &&
                   host->cluster.members[0].port != 0;

    host->network = options->network == NULL ? PEER_NETWORK_TCP
                                             : peer_network_find(options->network);
    if (host->network == 0)
        return sentence_fail(node->sentence, DECREE_INVALID,
                             "invalid network '%.64s'; it must be " PEER_NETWORK_NAMES,
                             options->network);
    return is_used || options->network != NULL ? peer_network_check(host->network, node->sentence)
                                               : 0;
}

static int read_options(struct decree_node *node, const struct decree_node_options *options)
{
    struct host_options *host = &node->options;
    const char *cluster = options->cluster == NULL ? CLUSTER_OF_ONE : options->cluster;
    bool names_only = options->hub != NULL || options->transport != NULL ||
                      strchr(cluster, ',') == NULL;

    if (member_spec_parse(&host->cluster, cluster, names_only, node->sentence) != 0 ||
        read_join(node, options) != 0)
        return DECREE_INVALID;
    host->self = options->name == NULL ? 1 : cluster_spec_find(&host->cluster, options->name);
    if (host->self == 0 && host->members.id == 0) {
        snprintf(node->sentence, sizeof(node->sentence),
                 "the name '%.64s' is not in the cluster '%.512s'", options->name, cluster);
        return DECREE_INVALID;
    }
    if (options->log_level < 0 || options->log_level > DECREE_LOG_ERROR) {
        snprintf(node->sentence, sizeof(node->sentence), "invalid log level %d",
                 (int)options->log_level);
        return DECREE_INVALID;
    }
    if (options->journal_bytes != 0 && options->journal_bytes < JOURNAL_BYTES_MIN) {
        snprintf(node->sentence, sizeof(node->sentence), "journal_bytes must be at least %u",
                 JOURNAL_BYTES_MIN);
        return DECREE_INVALID;
    }
    if (options->sessions_max > DECREE_SESSIONS_MAX)
        return sentence_fail(node->sentence, DECREE_INVALID, "sessions_max must be at most %u",
                             DECREE_SESSIONS_MAX);
    if (peer_certificates_are_wanted(&options->tls) &&
        (options->hub != NULL || options->transport != NULL))
        return sentence_fail(
            node->sentence, DECREE_INVALID,
            "TLS cannot protect a hub or your own transport; leave the option tls empty");
    host->cluster_token = options->cluster_token;
    host->data_dir = options->data_dir;
    host->found_from = options->found_from;
    if (read_network(node, options) != 0)
        return DECREE_INVALID;
    host->hub = options->hub;
    host->transport = options->transport;
    host->prepare_quorum = options->prepare_quorum;
    host->vote_quorum = options->vote_quorum;
    host->heartbeat_ms = options->heartbeat_ms;
    host->election_ms = options->election_ms;
    host->value_bytes_max = options->value_bytes_max;
    host->sessions_max = options->sessions_max;
    host->without_registers = options->without_registers;
    host->register_versions = options->register_versions;
    host->journal_bytes = options->journal_bytes;
    host->logger = init_logger(node, options);
    return 0;
}

static int read_listen_and_lead(struct decree_node *node)
{
    const struct decree_node_options *given = &node->given;
    struct host_options *host = &node->options;

    if (given->listen != NULL) {
        if (cluster_address_parse(node->listen_host, &host->listen_port, given->listen, false,
                                  node->sentence) != 0)
            return DECREE_INVALID;
        host->listen_host = node->listen_host;
    }
    if (given->lead == NULL || strcmp(given->lead, "normal") == 0)
        return 0;
    if (strcmp(given->lead, "first") != 0 && strcmp(given->lead, "last") != 0)
        return sentence_fail(node->sentence, DECREE_INVALID,
                             "invalid lead '%.64s'; it must be first, normal or last", given->lead);
    host->members.rank = strcmp(given->lead, "first") == 0 ? ENGINE_RANK_FIRST : ENGINE_RANK_LAST;
    return 0;
}

static int choose_disk_and_network(struct decree_node *node)
{
    const struct decree_node_options *given = &node->given;
    struct host_options *host = &node->options;
    bool has_own_network = host->hub != NULL || host->transport != NULL;

    if (has_own_network && (given->listen != NULL || given->ids_by_name))
        return sentence_fail(node->sentence, DECREE_INVALID,
                             "listen and ids_by_name are not for a hub or your own transport");
    if (given->listen != NULL && host->cluster.members[0].port == 0)
        return sentence_fail(node->sentence, DECREE_INVALID,
                             "listen needs a cluster with addresses; write name=host:port");
    node->has_sockets = !has_own_network;
    host->members.adopts_order = host->waits_for_name = node->has_sockets;
    host->members.sorts_founders = given->ids_by_name;
    host->writes_on_loop = node->is_driven && !given->disk_threads;
    if (given->storage != NULL && host->data_dir == NULL)
        host->data_dir = NODE_FILES_STORAGE_NAME;
    if (node->has_sockets && host->cluster.members[0].port != 0 && host->data_dir == NULL &&
        !given->without_data_dir)
        return sentence_fail(
            node->sentence, DECREE_INVALID,
            "a member with an address needs a data_dir, since it must remember its votes after a restart; for one that never returns, set without_data_dir");
    return node_files_open(&node->files, given->storage, node->sentence);
}

static int read_machine(struct decree_node *node)
{
    struct decree_machine *machine = &node->given.machine;
    struct host_options *host = &node->options;

    if (machine->disk != NULL && !LIBRARY_HAS_DISK)
        return sentence_fail(node->sentence, DECREE_INVALID, LIBRARY_LACKS("disk"));
    if (engine_check_machine(machine, node->sentence) != 0)
        return DECREE_INVALID;
    if (host->data_dir != NULL && machine->digest == NULL && !machine->digest_saved_bytes &&
        !machine->without_digest)
        return sentence_fail(
            node->sentence, DECREE_INVALID,
            "a machine whose commands are stored needs a digest, or a changed program could replay them differently without notice; set %s, or else machine.without_digest = true",
            machine->save != NULL
                ? "machine.digest_saved_bytes = true if equal states have equal bytes, or the function machine.digest"
                : "the function machine.digest");
    host->machine = buffer_machine_streamed(machine);
    host->versions.machine = host->machine.versions;
    return 0;
}

/* Sets up the machine of decree/disk.h, if the node has one. The machine gets its own thread,
 * unless the node writes its journal on the loop, or is a group. A group's machine uses the
 * threads that all groups share. */
static int choose_disk_machine(struct decree_node *node)
{
    struct host_options *host = &node->options;
    int error;

    if (!LIBRARY_HAS_DISK || host->machine.disk == NULL)
        return 0;
    host->disk_machine = host->machine.disk;
    error = host->writes_on_loop || node->group != NULL
                ? 0
                : machine_threads_open(&host->machine_threads, 1);
    return error == 0 ? 0
                      : sentence_fail(node->sentence, error, "cannot start the machine's thread");
}

static int read_all(struct decree_node *node)
{
    int error = read_options(node, &node->given);

    if (error == 0)
        error = read_listen_and_lead(node);
    if (error == 0)
        error = choose_disk_and_network(node);
    if (error == 0)
        error = read_machine(node);
    return error == 0 ? choose_disk_machine(node) : error;
}

static int init_loop(struct decree_node *node)
{
    int error = loop_init(&node->loop);

    if (error == 0 && (error = uv_async_init(&node->loop, &node->stop, on_stop)) != 0)
        uv_loop_close(&node->loop);
    if (error != 0)
        return sentence_fail(node->sentence, DECREE_IO, "cannot make the node's event loop: %s",
                             uv_strerror(error));
    node->stop.data = node;
    return 0;
}

/* Opens the node on its loop thread, and waits for the outcome. It starts that thread, unless the
 * program runs the loop itself. */
static int start(struct decree_node *node)
{
    node->options.fs = node->files;
    fork_guard_start();
    if (node->is_driven) {
        node->driving = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
        drive(node, open_driven);
        return node->error;
    }
    if (uv_sem_init(&node->opened, 0) != 0)
        return DECREE_NOMEM;
    if (uv_thread_create(&node->thread, run, node) != 0) {
        snprintf(node->sentence, sizeof(node->sentence), "cannot start a thread");
        uv_close((uv_handle_t *)&node->stop, NULL);
        uv_run(&node->loop, UV_RUN_DEFAULT);
        node->error = DECREE_IO;
    } else {
        uv_sem_wait(&node->opened);
        if (node->error != 0)
            uv_thread_join(&node->thread);
    }
    uv_sem_destroy(&node->opened);
    if (node->error != 0)
        uv_loop_close(&node->loop);
    return node->error;
}

static struct decree_node *node_new(const struct decree_node_options *options,
                                    const struct pages *pages)
{
    struct decree_node *node = pages_take(pages, sizeof(*node));

    if (node != NULL) {
        node->pages = pages;
        node->given = *options;
        node->log_context = options->context;
    }
    if (node != NULL && node_members_init(&node->members, options, &node->options) == 0) {
        if (node_watch_init(&node->watch, node) == 0)
            return node;
        node_members_release(&node->members);
    }
    pages_give(pages, node, sizeof(*node));
    return NULL;
}

static void node_free(struct decree_node *node)
{
    if (node->group == NULL)
        machine_threads_close(node->options.machine_threads);
    node_files_close(node->files);
    node_watch_release(&node->watch);
    node_members_release(&node->members);
    pages_give(node->pages, node, sizeof(*node));
}

/* Extends the error "... is locked" by the hint that this very process may have the data
 * directory open. The lock itself does not tell who holds it. */
static void add_own_process(char sentence[SENTENCE_BYTES])
{
    size_t used = strlen(sentence);

    if (strstr(sentence, " is locked") != NULL)
        (void)snprintf(sentence + used, SENTENCE_BYTES - used, "%s",
                       "; or this process has it open already");
}

static int open_node(struct decree_node **ret_node, const struct decree_node_options *options,
                     enum program_kind program, void *members_context, bool is_driven,
                     char **ret_error_text)
{
    struct decree_node *node;
    int error;

    assert(ret_node != NULL);
    node = node_new(options, NULL);
    if (node == NULL) {
        if (ret_error_text != NULL)
            *ret_error_text = NULL;
        return DECREE_NOMEM;
    }
    node->is_driven = is_driven;
    node->options.members.program = program;
    node->members.context = members_context;
    error = read_all(node);
    if (error == 0)
        error = init_loop(node);
    if (error == 0)
        error = start(node);
    if (error == 0) {
        *ret_node = node;
        return 0;
    }
    if (error == DECREE_LOCKED)
        add_own_process(node->sentence);
    (void)node_report_error(error, node->sentence, ret_error_text);
    node_free(node);
    return error;
}

int decree_node_open(struct decree_node **ret_node, const struct decree_node_options *options,
                     char **ret_error_text)
{
    return open_node(ret_node, options, PROGRAM_NODE, options->context, false, ret_error_text);
}

int node_open_for(struct decree_node **ret_node, const struct decree_node_options *options,
                  enum program_kind program, void *members_context, char **ret_error_text)
{
    return open_node(ret_node, options, program, members_context, false, ret_error_text);
}

int decree_member_open(struct decree_node **ret_node, const struct decree_node_options *options,
                       char **ret_error_text)
{
    return open_node(ret_node, options, PROGRAM_NODE, options->context, true, ret_error_text);
}

void decree_node_close(struct decree_node *node)
{
    int error;

    if (node == NULL)
        return;
    assert((node->is_driven || !node_is_loop_thread(node)) &&
           "a callback must not close its own node; use another thread");
    if (node->group != NULL) {
        node->carrier->close(node->group);
        node_free(node);
        return;
    }
    uv_async_send(&node->stop);
    if (node->is_driven)
        drive(node, run_until_closed);
    else
        uv_thread_join(&node->thread);
    error = uv_loop_close(&node->loop);
    assert(error == 0);
    (void)error;
    node_free(node);
}

void node_close_with(struct decree_node *node, void (*on_closing)(void *context), void *context)
{
    assert(node->group == NULL);
    /* The loop thread takes this lock in node_watch_stop() before it reads the two fields, so it
     * sees their new values. */
    uv_mutex_lock(&node->watch.lock);
    node->on_closing = on_closing;
    node->closing_context = context;
    uv_mutex_unlock(&node->watch.lock);
    decree_node_close(node);
}

/* ---- a group ---- */

static void group_on_thread(void *context, bool is_on)
{
    node_of_thread = is_on ? context : NULL;
}

static void group_on_call(void *context, bool is_awake)
{
    struct decree_node *node = context;

    if (is_awake)
        node_members_on_call(&node->members);
    node_watch_on_call(&node->watch, is_awake);
}

static void group_close(void *context)
{
    decree_node_close(context);
}

/* Opens the node of a group on the caller's thread, which may be in a callback of another node. */
static int open_in_group(struct decree_node *node)
{
    static const struct host_owner_calls calls = {group_on_thread, group_on_call,
                                                  saves_before_close, stop_parts, group_close};
    struct decree_node *outer = node_of_thread;
    int error;

    set_host_callbacks(node);
    node_of_thread = node;
    error = node->carrier->open(node->group, &node->options, &node->host, node->sentence);
    if (error == 0) {
        pages_trim(node->pages, node, sizeof(*node));
        node->self = host_self(node->host);
        node_watch_start(&node->watch, NULL, node->host, &node->options, &node->given);
        node_members_start(&node->members, NULL, node->host);
        if (node->lacks_memory)
            node_fail_for_memory();
        node->carrier->run(node->group, &calls, node);
    }
    node_of_thread = outer;
    return error;
}

int node_open_in_group(struct decree_node **ret_node, const struct node_carrier *carrier,
                       void *group, const struct cluster_spec *known,
                       const struct decree_node_options *options, void *log_context,
                       char **ret_error_text)
{
    struct decree_node *node = node_new(options, pages_system());
    int error = node == NULL ? DECREE_NOMEM : 0;

    if (error == 0 &&
        (options->listen != NULL || options->storage != NULL || options->metrics_listen != NULL))
        error = sentence_fail(
            node->sentence, DECREE_INVALID,
            "a group has neither listen nor storage of its own, and no metrics_listen");
    if (error == 0) {
        node->carrier = carrier;
        node->group = group;
        node->members.known = known;
        node->options.members.wording = REFUSAL_IN_GROUP;
        node->log_context = log_context;
        error = read_all(node);
    }
    if (error == 0)
        error = open_in_group(node);
    if (error == 0) {
        *ret_node = node;
        return 0;
    }
    (void)node_report_error(error, node != NULL ? node->sentence : "", ret_error_text);
    carrier->close(group);
    if (node != NULL)
        node_free(node);
    return error;
}

/* ---- requests ---- */

static int submit(struct decree_node *node, struct request *request)
{
    int error;

    if (request == NULL)
        return DECREE_NOMEM;
    error = node_of_thread == node ? host_submit(node->host, request)
                                   : host_submit_waking(node->host, request);
    if (error != 0)
        request_drop(request);
    return error;
}

int decree_node_propose(struct decree_node *node, const void *data, size_t size, decree_done *done,
                        void *argument)
{
    struct request *request;

    assert(data != NULL || size == 0);
    if (size > UINT32_MAX)
        return DECREE_TOO_LARGE;
    request = host_new_proposal(node->host, (uint32_t)size, done, argument);
    if (request != NULL && size > 0)
        memcpy(request->bytes, data, size);
    return submit(node, request);
}

int decree_node_open_session(struct decree_node *node, decree_done *done, void *argument)
{
    if (!engine_takes_requests(&node->options.machine, node->options.disk_machine))
        return DECREE_MISUSE;
    return submit(node, request_new_session(done, argument));
}

int decree_node_propose_once(struct decree_node *node, struct decree_request_id id,
                             const void *data, size_t size, decree_done *done, void *argument)
{
    assert(data != NULL || size == 0);
    if (!engine_takes_requests(&node->options.machine, node->options.disk_machine))
        return DECREE_MISUSE;
    if (id.session == 0 || id.number == 0)
        return DECREE_INVALID;
    if (size > UINT32_MAX)
        return DECREE_TOO_LARGE;
    return submit(node, request_new_once(id, data, (uint32_t)size, done, argument));
}

decree_node_id node_old_member(const struct decree_node *node)
{
    return host_old_member(node->host);
}

int decree_node_read(struct decree_node *node, decree_done *done, void *argument)
{
    return submit(node, request_new(true, 0, done, argument));
}

decree_node_id decree_node_self(const struct decree_node *node)
{
    assert(node->self != 0);
    return node->self;
}

int decree_node_register(struct decree_node *node, const struct decree_register_request *request,
                         decree_register_done *done, void *argument)
{
    assert(request != NULL);
    assert(request->key.data != NULL || request->key.size == 0);
    return submit(node, request_new_register(request, done, argument));
}

void decree_node_status(struct decree_node *node, struct decree_status *ret_status)
{
    host_status(node->host, ret_status);
}

/* Normally the loop thread collects the metrics. The caller collects them itself only if the
 * node cannot run meanwhile. That is so in a callback of the node, and for a node of
 * decree/member.h if the caller gets the lock `driving`. */
void decree_node_metrics(struct decree_node *node, struct decree_metrics *ret_metrics)
{
    bool rests = node->is_driven && pthread_mutex_trylock(&node->driving) == 0;

    node_watch_metrics(&node->watch, rests || node_of_thread == node, ret_metrics);
    if (rests)
        pthread_mutex_unlock(&node->driving);
}

enum decree_fate decree_node_fate(struct decree_node *node, int *ret_errno, const char **ret_text)
{
    const struct node_members *members = &node->members;
    enum decree_fate fate = atomic_load(&members->fate);

    if (ret_errno != NULL)
        *ret_errno = fate != 0 ? members->fate_errno : 0;
    if (ret_text != NULL)
        *ret_text = fate != 0 ? members->fate_text : "";
    return fate;
}

int decree_node_spin(struct decree_node *node, uint32_t spin_us)
{
    if (spin_us > SPIN_US_MAX)
        return DECREE_INVALID;
    if (node->is_driven || node->group != NULL)
        return DECREE_MISUSE;
    spinner_set_limit(&node->spinner, spin_us * UINT64_C(1000));
    return 0;
}

/* ---- the machine ---- */

void node_publish_version(struct decree_node *node)
{
    if (node_of_thread == node && node->watch.host != NULL)
        node->watch.version = host_machine_version(node->watch.host);
}

uint32_t decree_node_machine_version(struct decree_node *node)
{
    node_publish_version(node);
    return node->watch.version;
}

uint32_t decree_node_member_version(struct decree_node *node, decree_node_id member)
{
    return node_members_version(&node->members, member);
}

int decree_node_switch(struct decree_node *node, uint32_t version, uint64_t timeout_ms,
                       decree_machine_done *done, void *argument)
{
    uint32_t newest = versions_range(&node->options.versions).newest;

    if (version > newest)
        return DECREE_INVALID;
    return node->members.has_ended ? DECREE_CLOSED
                                   : node_watch_order(&node->watch, version == 0 ? newest : version,
                                                      timeout_ms, done, argument);
}

int decree_node_save(struct decree_node *node, uint64_t timeout_ms, decree_machine_done *done,
                     void *argument)
{
    return node->members.has_ended ? DECREE_CLOSED
                                   : node_watch_order(&node->watch, 0, timeout_ms, done, argument);
}

/* ---- members ---- */

void decree_node_members(struct decree_node *node, struct decree_member_list *ret_list)
{
    node_members_copy(&node->members, ret_list);
}

int decree_node_change(struct decree_node *node, const struct decree_change *change,
                       decree_change_done *done, void *argument)
{
    return node_members_change(&node->members, change, done, argument);
}

int decree_node_hand_over(struct decree_node *node, decree_node_id to, uint64_t timeout_ms,
                          decree_change_done *done, void *argument)
{
    return node->members.has_ended
               ? DECREE_CLOSED
               : node_watch_hand_over(&node->watch, to, timeout_ms, done, argument);
}
