/* SPDX-License-Identifier: MIT */
/* host_open.c -- opens and closes a host.
 *
 * Steps that fail quickly come first: the options, the lock on the directory, the port. Then the
 * journal is replayed, which may take a while; then the node begins to send. Closing goes in the
 * opposite order: first the network, then the journal, and last the engine. The engine's open
 * requests complete with LOST.
 */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "host_inside.h"
#include "peer_certificates.h"
#include "spinner.h"

/* The limit for the size of a value, in MiB. It follows from the size of the largest journal
 * segment. */
#define VALUE_MIB_LIMIT 64u
/* A value of this size fits into a message of every transport. */
#define SENT_VALUE_BYTES_MAX (63u << 20)
#define VALUE_BYTES_MAX_DEFAULT (2u << 20)
#define HEARTBEAT_MS_DEFAULT 100u
#define ELECTION_MS_DEFAULT 1000u
/* The limit for the total size of the requests that wait for the engine. */
#define QUEUE_BYTES_MAX (64u << 20)

/* ---- closing ---- */

static void erase_folder(const struct host *host)
{
    struct store_error error = {0};

    if (disk_journal_erase(host->fs, host->data_dir, &error) != 0)
        log_warn(host->logger, "folder_not_erased",
                 "node=%s reason=\"%s\" hint=\"empty it before the next start\"", host->name,
                 error.text);
}

static void free_host(void *owner)
{
    struct host *host = owner;

    engine_close(host->engine);
    host->engine = NULL;
    host_lose_requests(host);
    request_queue_release(&host->requests);
    if (host->erases_folder)
        erase_folder(host);
    decree_value_unref(host->roster_bytes);
    pages_give(host->pages, host->roster, sizeof(*host->roster));
    free(host->data_dir);
    host_common_release(&host->common);
    uv_mutex_destroy(&host->status_lock);
    pages_give(host->pages, host, sizeof(*host));
}

void host_close(struct host *host, void (*closed)(void *context), void *context)
{
    atomic_store_explicit(&host->closing, true, memory_order_release);
    log_info(host->logger, "stopping", "node=%s", host->name);
    if (host->spinner != NULL)
        spinner_set_look(host->spinner, NULL, NULL);
    host_common_close(&host->common, closed, context);
}

/* ---- opening ---- */

static void complete_options(struct host_options *options)
{
    uint32_t majority = options->cluster.count / 2 + 1;

    if (options->cluster_token == NULL)
        options->cluster_token = "decree";
    if (options->prepare_quorum == 0)
        options->prepare_quorum = majority;
    if (options->vote_quorum == 0)
        options->vote_quorum = majority;
    if (options->heartbeat_ms == 0)
        options->heartbeat_ms = HEARTBEAT_MS_DEFAULT;
    if (options->election_ms == 0)
        options->election_ms = ELECTION_MS_DEFAULT;
    if (options->value_bytes_max == 0)
        options->value_bytes_max = VALUE_BYTES_MAX_DEFAULT;
    if (options->value_bytes_max > SENT_VALUE_BYTES_MAX &&
        (options->data_dir == NULL || options->value_bytes_max < VALUE_MIB_LIMIT << 20) &&
        (options->cluster.count > 1 || options->cluster.members[0].port != 0 ||
         options->hub != NULL || options->transport != NULL))
        options->value_bytes_max = SENT_VALUE_BYTES_MAX;
    if (options->network == 0)
        options->network = PEER_NETWORK_TCP;
    /* If an id is given, use it instead of the name to decide whether this node is a founder. A
     * member that was added later may have the name of a founder. */
    if (options->members.id != 0)
        options->self = roster_added_in(options->members.id) == 0 ? options->members.id : 0;
}

static int check_member_options(const struct host_member_options *members, char *sentence)
{
    if (!members->can_change &&
        (members->join || members->force_new_cluster || members->id != 0 || members->name != NULL))
        return sentence_fail(sentence, DECREE_INVALID, "the members of this node cannot change");
    if (members->id != 0 && (members->id > INT32_MAX || roster_seat(members->id) == 0))
        return sentence_fail(
            sentence, DECREE_INVALID,
            "%u is not the id of a member; use the id that the member got when it was added",
            members->id);
    if (members->name != NULL && !cluster_name_is_valid(members->name))
        return sentence_fail(sentence, DECREE_INVALID,
                             "'%.100s' is not a valid name: " CLUSTER_NAME_RULE, members->name);
    return 0;
}

static int check_options(const struct host_options *options, char *sentence)
{
    bool needs_addresses = options->hub == NULL && options->transport == NULL;

    assert(options->failpoints == NULL || options->hub == NULL);
    if (options->cluster.count == 0)
        return sentence_fail(sentence, DECREE_INVALID, "the cluster has no members");
    if ((options->self == 0 && options->members.name == NULL) ||
        options->self > options->cluster.count)
        return sentence_fail(sentence, DECREE_INVALID, "this node is not a member of the cluster");
    if (options->hub != NULL && options->transport != NULL)
        return sentence_fail(sentence, DECREE_INVALID,
                             "a node needs either a hub or a transport, not both");
    if (options->data_dir != NULL && options->value_bytes_max >= VALUE_MIB_LIMIT << 20)
        return sentence_fail(sentence, DECREE_INVALID,
                             "value_bytes_max is too large for the journal; set at most %u MiB",
                             VALUE_MIB_LIMIT - 1);
    if (options->disk_machine != NULL && options->data_dir == NULL)
        return sentence_fail(sentence, DECREE_INVALID, "a machine on disk needs a data_dir");
    if (options->machine.apply == NULL && options->disk_machine == NULL)
        return sentence_fail(sentence, DECREE_INVALID, "the state machine is missing");
    if (options->election_ms <= options->heartbeat_ms)
        return sentence_fail(
            sentence, DECREE_INVALID,
            "the election timeout of %u ms must be longer than the heartbeat of %u ms",
            options->election_ms, options->heartbeat_ms);
    for (uint32_t i = 0; i < options->cluster.count; i++) {
        const struct cluster_member *member = &options->cluster.members[i];

        if (member->port == 0 && needs_addresses && options->cluster.count > 1)
            return sentence_fail(sentence, DECREE_INVALID,
                                 "the member '%s' has no address; write name=host:port",
                                 member->name);
        if (member->is_https && options->tls.context == NULL)
            return sentence_fail(
                sentence, DECREE_INVALID,
                "the address of '%s' begins with https://, but this member has no peer certificate; %s",
                member->name, peer_certificates_advice);
    }
    return check_member_options(&options->members, sentence);
}

/* A recovery fails if it makes no progress for this long. */
#define STALL_NS UINT64_C(60000000000)

/* During a recovery, runs the engine without the event loop until the new cluster is durable. The
 * engine must be started already. */
static int host_await_recovery(struct host *host, char *error_text)
{
    uint64_t progress_ns = uv_hrtime();

    while (host->is_recovering) {
        decree_slot applied = engine_applied(host->engine);
        uint64_t now_ns = uv_hrtime();

        engine_set_now(host->engine, now_ns);
        if (host->writes_on_loop)
            (void)journal_thread_work(host->common.journal_thread);
        journal_thread_poll(host->common.journal_thread);
        if (host->trouble[0] != '\0' || now_ns - progress_ns > STALL_NS)
            return sentence_fail(
                error_text, DECREE_IO,
                "the recovery of %s is incomplete: %s; check the disk, and try again",
                host->data_dir,
                host->trouble[0] != '\0' ? host->trouble : "no progress for a minute");
        if (!engine_turn(host->engine))
            uv_sleep(1);
        if (engine_applied(host->engine) != applied)
            progress_ns = now_ns;
    }
    return 0;
}

static int start_engine(struct host *host, char *sentence)
{
    host->erases_folder = false; /* keep the folder, because the node may vote from now on */
    host_metrics_init(host);
    engine_set_now(host->engine, uv_hrtime());
    engine_start(host->engine, host->common.journal, host->common.transport);
    host_update_links(host);
    return host_await_recovery(host, sentence);
}

static void on_turn(void *context)
{
    host_turn(context);
    host_notify(context);
}

/* Polls the journal while the loop spins, and runs a turn if it has news. This is quicker than
 * waiting for the loop's event. A finished direct write shows in shared memory at once, but its
 * event takes three more system calls. */
static bool look_at_journal(void *context)
{
    struct host *host = context;

    if (host->has_ended)
        return false;
    engine_set_now(host->engine, uv_hrtime());
    if (!journal_thread_poll(host->common.journal_thread))
        return false;
    on_turn(host);
    /* Keep the loop from sleeping, so that its other parts get a turn too. */
    loop_part_stay_awake(&host->common.part, true);
    return true;
}

/* Allocates a host. If memory runs out, it returns NULL, or a host whose roster or data_dir is
 * NULL. */
static struct host *new_host(const struct host_options *options)
{
    struct host *host = pages_take(options->pages, sizeof(*host));

    if (host == NULL || uv_mutex_init(&host->status_lock) != 0) {
        pages_give(options->pages, host, sizeof(*host));
        return NULL;
    }
    host->pages = options->pages;
    host->common.carrier = options->carrier;
    host->thread = uv_thread_self();
    host->timer_at_ns = UINT64_MAX;
    host->cluster = options->cluster;
    host->roster = pages_take(host->pages, sizeof(*host->roster));
    host->data_dir = options->data_dir == NULL ? NULL : strdup(options->data_dir);
    host->is_tls_only = options->tls.context != NULL && !options->tls.allows_plain;
    (void)snprintf(host->name, sizeof(host->name), "%s",
                   options->self == 0 ? options->members.name
                                      : cluster_spec_name(&options->cluster, options->self));
    host->members = options->members;
    host->members.name = host->name;
    host->value_bytes_max = options->value_bytes_max;
    host->stamps = options->machine.tick != NULL || options->machine.wake_at != NULL;
    host->register_value_bytes_max = host_register_bytes_max(options);
    host->writes_on_loop = options->writes_on_loop && options->data_dir != NULL;
    host->failpoints = options->failpoints;
    host->fs = options->failpoints != NULL ? failpoints_fs(options->failpoints) : options->fs;
    if (host->fs == NULL)
        host->fs = fs_system();
    host->outlives_files = options->watch != NULL;
    host->logger = options->logger;
    host->after_turn = options->after_turn;
    host->after_turn_context = options->after_turn_context;
    host->spinner = options->spinner;
    atomic_init(&host->closing, false);
    request_queue_init(&host->requests, QUEUE_BYTES_MAX);
    return host;
}

static int open_and_start(struct host **ret_host, uv_loop_t *loop, struct host_start *start,
                          char *sentence)
{
    static const struct loop_part_calls part_calls = {.turn = on_turn, .timer = host_on_timer};
    struct host *host = start->host = new_host(&start->options);
    int error;

    if (host == NULL)
        return sentence_explain(sentence, DECREE_NOMEM);
    error = host_common_init(&host->common, loop, free_host, host, sentence);
    if (host->roster == NULL || (start->options.data_dir != NULL && host->data_dir == NULL))
        error = sentence_explain(sentence, DECREE_NOMEM);
    if (error == 0)
        error = host_start_parts(host, start, sentence);
    if (error == 0)
        error = start_engine(host, sentence);
    if (error != 0) {
        host_common_abandon(&host->common);
        return error;
    }
    engine_status(host->engine, &host->status);
    host_common_start(&host->common, &part_calls, host);
    if (host->spinner != NULL && host->common.journal_thread != NULL)
        spinner_set_look(host->spinner, look_at_journal, host);
    /* Return the struct's unused pages to the system, unless the machine has threads. Such a thread
     * may already be writing to host->lane, and pages_trim() could undo that write. */
    if (start->options.machine_threads == NULL)
        pages_trim(host->pages, host, sizeof(*host));
    if (host->common.carrier == NULL)
        host_turn(host);
    *ret_host = host;
    return 0;
}

int host_open(struct host **ret_host, uv_loop_t *loop, const struct host_options *options,
              char *sentence)
{
    struct host_start *start = pages_take(options->pages, sizeof(*start));
    int error;

    if (start == NULL)
        return sentence_explain(sentence, DECREE_NOMEM);
    start->options = *options;
    complete_options(&start->options);
    error = check_options(&start->options, sentence);
    if (error == 0)
        error = open_and_start(ret_host, loop, start, sentence);
    pages_give(options->pages, start, sizeof(*start));
    return error;
}
