/* SPDX-License-Identifier: MIT */
/* host_start.c -- does the I/O for a member's start (start.h): it asks the peers over the
 * network, and logs the steps.
 *
 * The node asks its peers before it opens its own port. So founders that start together do not
 * wait for each other's answers: their connections are refused at once.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "arithmetic.h"
#include "host_base.h"
#include "host_inside.h"
#include "library_parts.h"
#include "loader.h"
#include "member_event.h"
#include "random_seed.h"
#include "register_record.h"
#include "roster_fetch.h"
#include "spill_heap.h"
#include "time_units.h"
#include "versions.h"

/* ---- the order of the founders ---- */

/* Founders work together although their settings list them in different orders.
 *
 * The order determines the members' ids, and is a part of the cluster id that messages carry (the
 * wire id). So members with different orders never count each other's votes, and no choice of an
 * order affects safety.
 */

static uint64_t order_wire_id(const struct host_options *options,
                              const struct cluster_spec *cluster)
{
    return cluster_spec_id(cluster, options->cluster_token, options->prepare_quorum,
                           options->vote_quorum) ^
           options->members.base_sum;
}

/* Copies the members in `options` to ret_cluster, in the order that the founders have in
 * `roster`. Returns true if the cluster id on the network (the wire id) that results from this
 * order equals the roster's. */
static bool order_as_roster(const struct host_options *options, const struct roster *roster,
                            struct cluster_spec *ret_cluster)
{
    ret_cluster->count = options->cluster.count;
    for (decree_node_id id = 1; id <= ret_cluster->count; id++) {
        const struct roster_member *founder = roster_find(roster, id);
        decree_node_id place = founder == NULL
                                   ? 0
                                   : cluster_spec_find(&options->cluster, founder->contact.name);

        if (place == 0)
            return false;
        ret_cluster->members[id - 1] = options->cluster.members[place - 1];
    }
    return order_wire_id(options, ret_cluster) == roster->wire_id;
}

static void order_take(struct host *host, struct host_options *options)
{
    options->cluster = host->cluster;
    options->self = cluster_spec_find(&host->cluster, host->name);
}

/* Returns true if `roster` has the same founders as `options`, but in another order. */
static bool host_has_other_order(const struct host_options *options, const struct roster *roster)
{
    struct cluster_spec cluster;

    return options->members.adopts_order &&
           order_wire_id(options, &options->cluster) != roster->wire_id &&
           order_as_roster(options, roster, &cluster);
}

/* Switches `options` and the host to the roster's order of founders. */
static void host_adopt_order(struct host *host, struct host_options *options,
                             const struct roster *roster)
{
    if (host_has_other_order(options, roster) && order_as_roster(options, roster, &host->cluster))
        order_take(host, options);
}

static int order_by_name(const void *a, const void *b)
{
    return strcmp(((const struct cluster_member *)a)->name,
                  ((const struct cluster_member *)b)->name);
}

/* Returns true if the folder was made with the order of founders that the settings have. A folder
 * of release 0.1.0 has no file "members", so only its file "identity" shows that. */
static bool folder_has_given_order(const struct host *host, const struct host_options *options)
{
    char token[CLUSTER_IDENTITY_BYTES];
    struct store_error ignored;
    struct identity identity;

    return host->data_dir != NULL &&
           identity_read(host->fs, host->data_dir, &identity, &ignored) == 0 &&
           cluster_identity_read(identity.cluster_token, token) ==
               order_wire_id(options, &options->cluster);
}

/* Chooses the order of the founders, whose settings may list them in different orders (see
 * adopts_order in host_members.h). Call it before all other steps of opening.
 *
 * Chooses the order of the founders, which determines their ids. Errors in reading the data
 * directory are ignored here, because the start reads the same files again and reports them. */
static int host_choose_order(struct host *host, struct host_options *options)
{
    struct store_error failure = {.code = DECREE_NOT_FOUND};
    struct member_metadata *metadata;

    if (!options->members.adopts_order || options->self == 0 || options->cluster.count == 1)
        return 0;
    metadata = calloc(1, sizeof(*metadata));
    if (metadata == NULL)
        return DECREE_NOMEM;
    if (host->data_dir != NULL)
        failure.code = start_read_metadata(host->fs, host->data_dir, metadata, &failure);
    if (failure.code == 0) {
        host_adopt_order(host, options, &metadata->roster);
    } else if (failure.code == DECREE_NOT_FOUND && options->members.sorts_founders &&
               !folder_has_given_order(host, options)) {
        qsort(host->cluster.members, host->cluster.count, sizeof(host->cluster.members[0]),
              order_by_name);
        order_take(host, options);
    }
    free(metadata);
    return 0;
}

#define REPORT_EVERY_NS UINT64_C(1000000000)
/* While the journal is read, the clock is checked only once per this many records. */
#define RECORDS_PER_CHECK 16384u
/* A founder waits this long for its peers' rosters. */
#define FOUNDER_TIMEOUT_MS 500u
/* With TLS a founder waits longer, to leave time for the round trips of a handshake. */
#define FOUNDER_TLS_TIMEOUT_MS 1500u
/* A joining node waits this long for its peers' rosters at first. Later attempts wait longer, in
 * case the resolver is slow. */
#define JOIN_TIMEOUT_MS 1000u
/* A joining node asks its peers again after JOIN_AGAIN_MS, and gives up after JOIN_NS. */
#define JOIN_AGAIN_MS 200u
#define JOIN_NS UINT64_C(4000000000)
/* The usual size of a journal segment. Small segments reuse memory sooner, and a new node writes
 * less before it serves. Measured with 1000 proposals outstanding: 16 MiB is a third faster than
 * 64, and 4 is no faster than 16. */
#define SEGMENT_BYTES (16u << 20)
/* The size of a segment for hosts whose records may be large. */
#define LARGE_SEGMENT_BYTES (64u << 20)
#define SEGMENT_SPARE_BYTES (1u << 20) /* the room in a segment besides the largest record */

/* ---- asking the peers ---- */

static void on_peer_answer(void *context, const uint8_t *data, size_t size)
{
    struct host_start *start = context;

    if (!roster_decode(data, size, &start->answer))
        return;
    if (start->caller_count > 0) {
        start_hear_caller(&start->run.settings, &start->answer, &start->run.facts.peers);
        return;
    }
    if (host_has_other_order(&start->options, &start->answer))
        roster_copy(&start->other_order, &start->answer);
    start_hear(&start->run.settings, &start->answer, &start->run.facts.peers);
}

/* Adopts the order of founders that a peer has reported, if it differs from this member's order.
 * This member keeps its order if another peer has confirmed that order with a roster that is at
 * least as new. */
static void follow_other_order(struct host_start *start, struct start_peers *peers)
{
    if (start->other_order.count == 0 || start->options.members.join ||
        (peers->latest.count != 0 && peers->latest.epoch >= start->other_order.epoch))
        return;
    host_adopt_order(start->host, &start->options, &start->other_order);
    start->run.settings.self = start->options.self;
    roster_copy(&peers->latest, &start->other_order);
}

static void on_peer_tls_failure(void *context, decree_node_id peer, const char *reason)
{
    struct host_start *start = context;

    (void)snprintf(start->tls_reason, sizeof(start->tls_reason), "%s", reason);
    start->run.facts.peers.tls_peer = peer;
}

static void on_peer_refusal(void *context, decree_node_id peer, const uint8_t *text, size_t size)
{
    struct host_start *start = context;

    if (start->caller_count == 0)
        start_hear_refusal(&start->run.facts.peers, peer, text, size);
}

static int call_peers(struct host_start *start, const char *path, uint32_t timeout_ms)
{
    const struct host_options *options = &start->options;
    struct peer_address addresses[DECREE_MEMBERS_MAX];
    const struct roster_fetch_options fetch = {
        timeout_ms,      options->tls, on_peer_answer, on_peer_tls_failure, start,
        on_peer_refusal, path};
    uint32_t count = 0;

    for (uint32_t i = 0; i < options->cluster.count; i++) {
        const struct cluster_member *entry = &options->cluster.members[i];

        if (i + 1 != options->self)
            addresses[count++] = (struct peer_address){i + 1, entry->host, entry->port,
                                                       entry->is_https, entry->more_urls};
    }
    for (uint32_t i = 0; i < start->caller_count; i++) {
        const struct roster_contact *caller = &start->callers[i];

        addresses[count++] = (struct peer_address){i + 1, caller->host, caller->port,
                                                   roster_contact_is_https(caller), nullptr};
    }
    return count == 0 ? 0 : roster_fetch(addresses, count, &fetch);
}

/* Refuses a start before the member's port is open. If its data are gone, it tells its peers, which
 * would otherwise only see that it is down. */
static int refuse_early(struct host_start *start, char *error_text)
{
    const struct start_plan *plan = &start->run.plan;
    int error = start_refusal_write(&plan->refusal, start->host->members.wording, error_text);
    char path[48];

    if (plan->refusal.kind == REFUSAL_EMPTIED && start->run.settings.can_ask) {
        (void)snprintf(path, sizeof(path), "/roster?" ROSTER_EMPTIED_QUERY,
                       plan->refusal.numbers[0]);
        (void)call_peers(start, path, FOUNDER_TLS_TIMEOUT_MS);
    }
    return error;
}

static bool host_ask(void *context, struct start_peers *peers, unsigned attempt)
{
    struct host_start *start = context;
    const struct host_options *options = &start->options;
    uint32_t timeout_ms = options->tls.context == NULL ? FOUNDER_TIMEOUT_MS
                                                       : FOUNDER_TLS_TIMEOUT_MS;

    if (options->members.admission != NULL) {
        roster_copy(&peers->latest, options->members.admission);
        return attempt == 0;
    }
    if (attempt == 0)
        start->began_ns = uv_hrtime();
    else if (uv_hrtime() - start->began_ns < JOIN_NS)
        uv_sleep(JOIN_AGAIN_MS);
    else
        return false;
    if (options->members.join)
        timeout_ms = attempt == 0 ? JOIN_TIMEOUT_MS : 3 * JOIN_TIMEOUT_MS;
    if (start_awaits_callers(&start->run.settings) && options->carrier == nullptr &&
        !options->is_offline && !options->members.founds_by_quorum)
        host_hear_callers(start);
    peers->tls_peer = peers->etcd_peer = peers->takeover_peer = 0;
    peers->tls_reason = options->tls.context != NULL ? start->tls_reason : NULL;
    peers->error = call_peers(start, NULL, timeout_ms);
    follow_other_order(start, peers);
    return true;
}

/* ---- reading ---- */

static void begin_step(struct host_start *start)
{
    start->began_ns = uv_hrtime();
    start->done = 0;
}

static void report_progress(struct host_start *start, uint64_t amount, const char *unit)
{
    uint64_t now_ns = uv_hrtime();
    char text[64];

    if (start->reported_ns == 0)
        start->reported_ns = now_ns;
    if (now_ns - start->reported_ns < REPORT_EVERY_NS)
        return;
    start->reported_ns = now_ns;
    (void)snprintf(text, sizeof(text), "%" PRIu64 " %s", amount, unit);
    log_info(start->host->logger, "loading", "node=%s progress=\"%s\"", start->host->name, text);
    if (start->options.loading != NULL)
        start->options.loading(start->options.loading_context, text);
}

static int host_begin_replay(void *context)
{
    struct host_start *start = context;
    int error = host_open_engine(start->host, start);

    begin_step(start);
    return error;
}

/* Returns true, and notes it, if the record is of a register although the library has none. The next
 * checkpoint would drop that record, which only the option without_registers allows. */
static bool misses_registers(struct host_start *start, const struct decree_record *record)
{
    const struct decree_value *bytes = record->pvalue.command.value;
    struct register_record decoded;

    if (bytes == NULL || LIBRARY_HAS_REGISTERS || start->options.without_registers ||
        record->type != DECREE_RECORD_FOREIGN)
        return false;
    if (!register_record_decode(bytes, &decoded) || register_record_has_key(decoded.kind))
        start->needs_registers = true;
    return start->needs_registers;
}

/* Gives the engine one record that was saved from a damaged journal. The engine keeps all votes
 * until the repair ends. These may be hundreds of MiB, so their values are kept in files
 * (spill_heap.h). */
static int host_salvage(void *context, const struct decree_record *record)
{
    struct host_start *start = context;
    struct decree_record kept = *record;
    int error;

    if (misses_registers(start, record))
        return DECREE_VERSION;
    if (record->type != DECREE_RECORD_ACCEPT || start->options.memory.salvage == NULL)
        return engine_salvage(start->host->engine, record);
    kept.pvalue.command.value = spilled_value(start->options.memory.salvage,
                                              record->pvalue.command.value);
    error = engine_salvage(start->host->engine, &kept);
    decree_value_unref(kept.pvalue.command.value);
    return error;
}

/* Returns an error text if the checkpoint was written for a state machine on disk and this node
 * has one in memory, or the reverse. Otherwise it returns NULL. A checkpoint of a machine on
 * disk holds only a position. Without this check, a machine in memory might load that as its
 * whole state. */
static const char *explain_other_kind(const struct host_options *options, bool is_local)
{
    enum refusal_wording wording = options->members.wording;

    if ((wording != REFUSAL_IN_LIBRARY && wording != REFUSAL_IN_GROUP) || options->is_offline ||
        options->exchange.local_begin != NULL || is_local == (options->disk_machine != NULL))
        return NULL;
    return is_local
               ? "it belongs to a state machine on disk, and this node has one in memory. The "
                 "state is in that machine's files; open the node with it, or use another data "
                 "directory"
               : "it belongs to a state machine in memory, and this node has one on disk; open "
                 "the node with the former machine, or use another data directory";
}

static int host_load(void *context, const uint8_t *data, size_t size, uint64_t bytes)
{
    struct host_start *start = context;

    if (start->done == 0)
        start->other_kind = explain_other_kind(&start->options, loader_peek_marker(data, size));
    if (start->other_kind != NULL)
        return DECREE_IDENTITY;
    start->done += size;
    report_progress(start, start->done * 100 / bytes, "% of the checkpoint");
    return engine_load(start->host->engine, data, size);
}

static int host_restore(void *context, const struct decree_record *record)
{
    struct host_start *start = context;

    if (misses_registers(start, record))
        return DECREE_VERSION;
    if (++start->done % RECORDS_PER_CHECK == 0)
        report_progress(start, start->done, "records of the journal");
    return engine_restore(start->host->engine, record);
}

static int host_check_replay(void *context)
{
    const struct host_start *start = context;

    return start->options.check_replay == NULL
               ? 0
               : start->options.check_replay(start->options.loading_context, start->host->engine);
}

static void note_set_aside(const struct host *host, const struct store_error *cause)
{
    bool is_unreadable = cause->system_errno != 0;

    log_warn(host->logger, is_unreadable ? "data_unreadable" : "data_damaged",
             "node=%s reason=\"%s\" action=\"the member sets its journal aside, keeps the whole "
             "records, and %s\"",
             host->name, cause->text,
             host->is_recovering ? "makes the new cluster of them"
                                 : "gets the rest from its peers");
    member_event_tell(
        host->logger,
        &(struct member_event){is_unreadable ? MEMBER_DATA_UNREADABLE : MEMBER_DATA_DAMAGED,
                               .node = host->name, .text = cause->text});
}

static void host_on_start_event(void *context, enum start_event event, uint64_t count)
{
    struct host_start *start = context;
    struct host *host = start->host;
    uint64_t ms = (uv_hrtime() - start->began_ns) / MS_NS;

    switch (event) {
    case START_SETS_ALL_ASIDE:
        log_warn(
            host->logger, "files_set_aside",
            "node=%s reason=\"the member has differed from a majority\" hint=\"after the repair, its "
            "files stay in %s with the ending .kept; delete them when nobody needs them\"",
            host->name, host->data_dir);
        break;
    case START_SETS_DAMAGE_ASIDE:
        note_set_aside(host, &start->run.failure);
        break;
    case START_SALVAGED:
        (void)snprintf(host->repair, sizeof(host->repair),
                       "the member has lost records, and does not vote until it is repaired");
        log_warn(host->logger, "repair_begun", "node=%s whole_records=%" PRIu64 " reason=\"%s\"",
                 host->name, count, host->repair);
        member_event_tell(host->logger,
                          &(struct member_event){MEMBER_REPAIR_BEGUN, .node = host->name});
        break;
    case START_LOADED:
        log_info(host->logger, "loaded", "node=%s slot=%" PRIu64 " bytes=%" PRIu64 " ms=%" PRIu64,
                 host->name, engine_applied(host->engine), count, ms);
        break;
    case START_REPLAYED:
        log_info(host->logger, "replayed",
                 "node=%s records=%" PRIu64 " slots=%" PRIu64 " ms=%" PRIu64, host->name,
                 start->done, engine_applied(host->engine), ms);
        break;
    }
    begin_step(start);
}

/* ---- the start ---- */

static uint64_t segment_bytes_for(const struct host_options *options, uint32_t record_bytes_max)
{
    uint64_t usual = record_bytes_max <= SEGMENT_BYTES / 4 ? SEGMENT_BYTES : LARGE_SEGMENT_BYTES;
    uint64_t least = (uint64_t)record_bytes_max + SEGMENT_SPARE_BYTES;

    return options->segment_bytes_max == 0
               ? usual
               : min_u64(usual, max_u64(options->segment_bytes_max, least));
}

static void describe_start(struct host *host, struct host_start *start)
{
    static const struct start_port port = {host_ask,  host_begin_replay, host_salvage,
                                           host_load, host_restore,      host_on_start_event,
                                           NULL};
    const struct host_options *options = &start->options;
    const struct host_member_options *members = &options->members;
    uint32_t record_bytes_max = host_record_bytes_max(host, options);

    host->segment_bytes = segment_bytes_for(options, record_bytes_max);
    start->run = (struct start){
        .settings = {.cluster = &options->cluster,
                     .versions = versions_range(&options->versions),
                     .self = options->self,
                     .name = host->name,
                     .token = options->cluster_token,
                     .folder = options->data_dir,
                     .quorums = {options->prepare_quorum, options->vote_quorum},
                     .can_ask = options->hub == NULL && options->transport == NULL,
                     .holder = members->holder,
                     .program = members->program,
                     .can_change = members->can_change,
                     .join = members->join,
                     .join_exactly = members->join_exactly,
                     .force_new_cluster = members->force_new_cluster,
                     .has_base = members->has_base,
                     .base_sum = members->base_sum,
                     .id = members->id,
                     .public_id = members->public_id,
                     .public_ids = members->public_ids,
                     .id_seed = members->varies_ids ? random_seed() | 1 : 0},
        .files = {.fs = host->fs,
                  .segment_bytes = host->segment_bytes,
                  .value_bytes_max = record_bytes_max,
                  .check = host_check_replay,
                  .check_context = start},
        .port = &port,
        .context = start,
        .can_load = options->machine.load_begin != NULL || options->disk_machine != NULL,
        .disk = &host->common.disk,
        .engine = &host->engine};
    /* With a carrier, journal segments need not have room for the largest value, so value_bytes_max
     * is 1. A record that does not fit gets a larger segment. */
    if (options->carrier != NULL)
        start->run.files = (struct disk_journal_options){
            .fs = host->fs,
            .segment_bytes = options->carrier->first_segment_bytes,
            .value_bytes_max = 1,
            .spares_syncs = true};
}

static void log_plan(const struct host *host, const struct start_plan *plan)
{
    const struct roster *roster = &plan->metadata.roster;

    if (plan->joins)
        log_info(host->logger, "joining", "node=%s id=%" PRIx64 " configuration=%" PRIu64,
                 host->name, roster_find(roster, plan->id)->public_id, roster->epoch);
}

static int start_carried(struct host *host, const struct journal_thread_options *journal,
                         char *error_text)
{
    struct host_common *common = &host->common;
    struct host_carried carried = {host->engine, host->self, common->disk, journal};
    int error;

    if (host->is_recovering)
        return sentence_fail(error_text, DECREE_IO, "the recovery of %s is incomplete; repeat it",
                             host->data_dir);
    error = common->carrier->start(common->carrier, &carried, &common->journal, &common->transport);
    if (error == 0)
        common->disk = NULL;
    return sentence_explain(error_text, error);
}

static int start_journal(struct host *host, const struct host_start *start, char *error_text)
{
    const struct host_options *options = &start->options;
    struct journal_thread_options thread = {
        .sink = *engine_journal_sink(host->engine),
        .fatal = options->journal_failed,
        .fatal_context = options->journal_failed_context,
        .watch = options->watch,
        .checkpoint_bytes = options->journal_bytes,
        .logger = host->logger,
        .is_flushed = !options->is_offline,
        .has_no_threads = options->writes_on_loop,
    };

    if (options->carrier != NULL)
        return start_carried(host, &thread, error_text);
    if (host->common.disk == NULL)
        return sentence_explain(error_text, host_open_volatile_journal(host));
    /* The program may leave its working directory, or somebody may move that. */
    if (options->watch == NULL && !options->is_offline && host->fs->ops->stamp != NULL)
        disk_journal_set_path(host->common.disk, fs_system_path(host->data_dir));
    if (!options->cached_writes)
        disk_journal_write_directly(host->common.disk);
    return host_common_start_journal(&host->common, &thread, error_text);
}

static int refuse_folder(const struct host *host, struct host_start *start, char *error_text)
{
    struct start_refusal *refusal = &start->run.plan.refusal;
    int error = start->run.load_error != 0 ? start->run.load_error : refusal->cause;
    char text[HOST_TROUBLE_BYTES];

    if (start->needs_registers)
        return sentence_fail(error_text, DECREE_VERSION,
                             "%s has registers, but " LIBRARY_LACKS("registers"), host->data_dir);
    if (host_explain_load(host, error, text)) {
        refusal->cause = error;
        refusal->detail = text;
        (void)start_refuse(refusal, REFUSAL_CHECKPOINT_UNUSABLE);
    } else if (start->other_kind != NULL) {
        refusal->cause = DECREE_IDENTITY;
        refusal->detail = start->other_kind;
        (void)start_refuse(refusal, REFUSAL_CHECKPOINT_UNUSABLE);
    }
    if (start->base.is_begun && refusal->kind == REFUSAL_CHECKPOINT_UNUSABLE)
        return sentence_fail(
            error_text, refusal->cause,
            "'%.500s', the file in found_from, may be the backup of another program: %s",
            start->options.found_from, refusal->detail);
    return start_refusal_write(refusal, host->members.wording, error_text);
}

int host_start_parts(struct host *host, struct host_start *start, char *error_text)
{
    int error = host_base_find(host, start, error_text);

    if (error == 0)
        error = sentence_explain(error_text, host_choose_order(host, &start->options));
    if (error != 0)
        return error;
    describe_start(host, start);
    error = start_find(&start->run);
    host->erases_folder = start->run.facts.is_made;
    if (error != 0)
        return refuse_early(start, error_text);
    if (start->run.facts.peers.etcd_peer != 0)
        log_warn(
            host->logger, "peer_is_etcd",
            "node=%s peer=%s reason=\"the peer answers as etcd does, and etcd cannot be in one cluster with decree\"",
            host->name, cluster_spec_name(&host->cluster, start->run.facts.peers.etcd_peer));
    log_plan(host, &start->run.plan);
    host_take_metadata(host, start);
    error = host_open_transport(host, start, error_text);
    if (error == 0)
        error = host_base_install(host, start, error_text);
    if (error == 0 && start_read(&start->run) != 0)
        error = refuse_folder(host, start, error_text);
    error = host_base_finish(host, start, error, error_text);
    return error != 0 ? error : start_journal(host, start, error_text);
}
