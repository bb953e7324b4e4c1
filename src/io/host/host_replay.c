/* SPDX-License-Identifier: MIT */
/* host_replay.c -- reads the data directory into the engine, and sets a damaged journal aside: steps 2 to 4 of
 * engine_members.h. */
#include <inttypes.h>
#include <stdio.h>

#include "host_inside.h"
#include "members_file.h"
#include "salvage.h"
#include "spilled_value.h"
#include "volatile_journal.h"

#define MS_NS UINT64_C(1000000)
#define RECOVER_ADVICE \
    "restore a backup, or run `decree recover --data %s` to make a new cluster of the rest"

/* ---- reading ---- */

struct load {
    struct host *host;
    int refusal; /* of bytes with the right checksum, which a repair would not change */
};

static int load_some(void *context, const uint8_t *data, size_t size, uint64_t bytes)
{
    struct load *load = context;

    host_loaded_some(load->host, size, bytes);
    load->refusal = engine_load(load->host->engine, data, size);
    return load->refusal;
}

/* The state of an earlier run, which replaces the beginning of the journal. */
static int load_checkpoint(struct host *host, struct host_start *start, char *sentence)
{
    struct store_error store_error = {.code = 0};
    struct load load = {.host = host};
    uint64_t began_ns = uv_hrtime(), bytes;
    int error = disk_journal_load_checkpoint(host->common.disk, load_some, &load, &bytes,
                                             &store_error);

    start->is_damaged = error == DECREE_CORRUPT && load.refusal == 0;
    if (load.refusal != 0 && start->options.machine.load_begin == NULL)
        return sentence_fail(
            sentence, error,
            "the data directory has a saved state, which this machine cannot load; "
            "give the machine its functions to save and load");
    if (error != 0)
        return sentence_fail(sentence, error, "%s", store_error.text);
    if (bytes == 0)
        return 0;
    error = engine_load_end(host->engine);
    if (error != 0)
        return sentence_fail(sentence, error, "the checkpoint cannot be used: %s",
                             decree_error_text(error));
    log_info(host->logger, "loaded", "node=%s slot=%" PRIu64 " bytes=%" PRIu64 " ms=%" PRIu64,
             host->name, engine_applied(host->engine), bytes, (uv_hrtime() - began_ns) / MS_NS);
    return 0;
}

static int restore_one(void *context, const struct decree_record *record)
{
    struct host *host = context;

    host_restored_one(host);
    return engine_restore(host->engine, record);
}

struct salvaging {
    struct engine *engine;
    struct spill_heap *heap;
};

/* The engine keeps all votes until the repair ends, and these may be hundreds of MiB. */
static int salvage_one(void *context, const struct decree_record *record)
{
    const struct salvaging *salvaging = context;
    struct decree_record kept = *record;
    int error;

    if (record->type != DECREE_RECORD_ACCEPT)
        return engine_salvage(salvaging->engine, record);
    kept.pvalue.command.value = spilled_value(salvaging->heap, record->pvalue.command.value);
    error = engine_salvage(salvaging->engine, &kept);
    decree_value_unref(kept.pvalue.command.value);
    return error;
}

static int read_salvaged(struct host *host, const struct host_start *start, char *error_text)
{
    struct salvaging salvaging = {host->engine, start->options.memory.salvage};
    struct store_error store_error = {0};
    struct salvage_summary summary;
    int error = salvage_read(host->common.disk, salvage_one, &salvaging, &summary, &store_error);

    if (error != 0)
        return sentence_fail(error_text, error, "cannot read the damaged journal: %s",
                             store_error.text[0] != '\0' ? store_error.text
                                                         : decree_error_text(error));
    engine_salvage_end(host->engine, summary.last_slot);
    (void)snprintf(host->repair, sizeof(host->repair),
                   "the member has lost records, and does not vote until it is repaired");
    log_warn(host->logger, "repair_begun", "node=%s whole_records=%" PRIu64 " reason=\"%s\"",
             host->name, summary.records, host->repair);
    return 0;
}

static int replay(struct host *host, struct host_start *start, char *error_text)
{
    int error = start->standing.doubt != 0 ? read_salvaged(host, start, error_text) : 0;
    uint64_t began_ns;

    host->restored = host->loaded_bytes = 0;
    if (error == 0)
        error = load_checkpoint(host, start, error_text);
    if (error != 0)
        return error;
    began_ns = uv_hrtime();
    error = host_common_recover(&host->common, restore_one, host, error_text);
    start->is_damaged = error == DECREE_CORRUPT;
    if (error == 0)
        log_info(host->logger, "replayed",
                 "node=%s records=%" PRIu64 " slots=%" PRIu64 " ms=%" PRIu64, host->name,
                 host->restored, engine_applied(host->engine), (uv_hrtime() - began_ns) / MS_NS);
    return error;
}

/* ---- writing ---- */

/* Drops the reference to the contents. */
static int write_members(struct host *host, const struct journal_members *members, char *error_text)
{
    struct store_error store_error = {0};
    int error = members_file_write(host->common.disk, members, &store_error);

    decree_value_unref(members->contents);
    return error == 0 ? 0 : sentence_fail(error_text, error, "%s", store_error.text);
}

/* A recovery is noted only when it is known to be possible. Until then the peers can still repair the node. */
static int write_doubt(struct host *host, struct host_start *start, char *error_text)
{
    struct standing *standing = &start->standing;
    struct journal_members members = {.binding = true};

    standing_doubt(standing);
    if (start->is_lost) /* an ordinary start must not find a guess; see host_find_lost_doubt() */
        return 0;
    standing->recovering = start->was_recovering;
    members.contents = standing_encode(standing);
    standing->recovering = host->is_recovering;
    return members.contents == NULL ? sentence_explain(error_text, DECREE_NOMEM)
                                    : write_members(host, &members, error_text);
}

static int prepare_engine(struct host *host, const struct host_start *start, char *error_text)
{
    const struct roster *roster = engine_roster(host->engine);
    struct journal_members members;
    int error;

    if (start->standing.doubt != 0 && !host->is_recovering && roster->count == 1 &&
        roster->members[0].id == host->self)
        return sentence_fail(
            error_text, DECREE_CORRUPT,
            "%s has lost records, and the cluster has no other member; " RECOVER_ADVICE,
            host->data_dir, host->data_dir);
    error = engine_prepare(host->engine, &members);
    if (error == DECREE_CORRUPT)
        return sentence_fail(
            error_text, error,
            "%s has too little of the state for a new cluster: the member has never caught up, "
            "or has lost the beginning of its data; recover another member, or restore a backup",
            host->data_dir);
    if (error != 0 || members.contents == NULL)
        return sentence_explain(error_text, error);
    if (host->common.disk != NULL)
        return write_members(host, &members, error_text);
    decree_value_unref(members.contents);
    return 0;
}

/* ---- damage ---- */

static int replay_again(struct host *host, struct host_start *start, char *error_text)
{
    int error;

    start->machine_slot = engine_applied(host->engine);
    engine_close(host->engine);
    host->engine = NULL;
    disk_journal_close(host->common.disk);
    host->common.disk = NULL;
    error = host_open_disk(host, start, error_text);
    if (error == 0)
        error = host_open_engine(host, start, error_text);
    return error == 0 ? replay(host, start, error_text) : error;
}

/* error_text comes with the description of the damage. */
static int set_damage_aside(struct host *host, struct host_start *start, char *error_text)
{
    struct store_error store_error = {0};
    char damage[SENTENCE_BYTES];
    int error;

    (void)snprintf(damage, sizeof(damage), "%s", error_text);
    roster_copy(&start->standing.roster, engine_roster(host->engine)); /* it may be later */
    if (!host->is_recovering && !standing_can_repair(&start->standing))
        return sentence_fail(
            error_text, DECREE_CORRUPT,
            "%s; the member cannot repair itself, because it is the only voter or a quorum is 1: " RECOVER_ADVICE,
            damage, host->data_dir);
    log_warn(host->logger, "data_damaged",
             "node=%s reason=\"%s\" action=\"the member sets its journal aside, keeps the whole "
             "records, and %s\"",
             host->name, damage,
             host->is_recovering ? "makes the new cluster of them"
                                 : "gets the rest from its peers");
    error_text[0] = '\0';
    error = write_doubt(host, start, error_text);
    if (error != 0)
        return error;
    error = salvage_set_aside(host->common.disk, &store_error);
    if (error != 0)
        return sentence_fail(error_text, error, "%s", store_error.text);
    return replay_again(host, start, error_text);
}

/* The machine has seen nothing of these files yet. */
static int set_divergence_aside(struct host *host, struct host_start *start, char *error_text)
{
    struct journal_members members = {.binding = true};
    struct store_error store_error = {0};
    int error;

    log_warn(
        host->logger, "files_set_aside",
        "node=%s reason=\"the member has differed from a majority\" hint=\"after the repair, its "
        "files stay in %s with the ending .kept; delete them when nobody needs them\"",
        host->name, host->data_dir);
    error = salvage_set_all_aside(host->common.disk, &store_error);
    if (error != 0)
        return sentence_fail(error_text, error, "%s", store_error.text);
    start->standing.diverged = STANDING_FILES_ASIDE;
    members.contents = standing_encode(&start->standing);
    error = members.contents == NULL ? sentence_explain(error_text, DECREE_NOMEM)
                                     : write_members(host, &members, error_text);
    return error == 0 ? replay_again(host, start, error_text) : error;
}

/* A recovery makes the new cluster of the files as they are. */
static int read_folder(struct host *host, struct host_start *start, char *error_text)
{
    if (start->standing.diverged == STANDING_FILES_WRONG && !host->is_recovering)
        return set_divergence_aside(host, start, error_text);
    return replay(host, start, error_text);
}

/* ---- the journal ---- */

static int start_journal(struct host *host, const struct host_start *start, char *error_text)
{
    const struct host_options *options = &start->options;
    const struct journal_sink *sink = engine_journal_sink(host->engine);
    struct journal_thread_options thread = {
        .sink = *sink,
        .fatal = options->journal_failed,
        .fatal_context = options->journal_failed_context,
        .checkpoint_bytes = options->journal_bytes,
        .logger = host->logger,
        .is_flushed = !start->is_offline,
    };

    if (host->common.disk != NULL && !options->cached_writes)
        disk_journal_write_directly(host->common.disk);
    if (host->common.disk != NULL)
        return host_common_start_journal(&host->common, &thread, error_text);
    return sentence_explain(error_text,
                            volatile_journal_open(&host->common.journal, sink, host->logger));
}

int host_open_journal(struct host *host, struct host_start *start, char *error_text)
{
    int error = host->common.disk == NULL ? 0 : read_folder(host, start, error_text);

    if (start->is_damaged && host->members.can_change)
        error = set_damage_aside(host, start, error_text);
    if (error == 0 && host->members.can_change)
        error = prepare_engine(host, start, error_text);
    return error == 0 ? start_journal(host, start, error_text) : error;
}
