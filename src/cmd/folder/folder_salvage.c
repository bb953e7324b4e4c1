/* SPDX-License-Identifier: MIT */
/* folder_salvage.c -- builds a store from a damaged data folder; see folder_salvage.h. */
#include "folder_salvage.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "base_store.h"
#include "folder_remains.h"
#include "kv_auth.h"
#include "kv_extension.h"
#include "kv_salvage.h"
#include "logger_stderr.h"
#include "lost_commands.h"
#include "shown.h"
#include "snapshot.h"

#define SNAPSHOT_STEP_BYTES (256u << 10)

struct folder_salvage {
    struct folder_layout layout;
    struct folder_remains remains;
    struct base_store store;
    struct logger_stderr logger;
    bool doubts_users; /* The command that has switched authentication on may be lost. */
};

/* ---- the saved store ---- */

static void log_loss(void *context, const struct kv_loss *loss)
{
    const struct logger *logger = context;
    char last[32] = "unknown";

    if (loss->last != INT64_MAX)
        (void)snprintf(last, sizeof(last), "%" PRId64, loss->last);
    if (loss->file != 0 && loss->key.size > 0)
        log_error(logger, "write_lost",
                  "key=\"%s\" revision=%" PRId64
                  " reason=\"the record is damaged, perhaps in its key or revision too\""
                  " hint=\"unless a later write has replaced it, the key is gone or has an earlier "
                  "value; put or delete it again\"",
                  shown_bytes(loss->key.data, loss->key.size).text, loss->first);
    else if (loss->key.size > 0)
        log_error(
            logger, "write_lost",
            "key=\"%s\" revision=%" PRId64
            " reason=\"the value is damaged, or was freed after a deletion\""
            " hint=\"unless a later write has replaced it, the key is gone; put it again if it should exist\"",
            shown_bytes(loss->key.data, loss->key.size).text, loss->first);
    else
        log_error(
            logger, "write_lost",
            "first_revision=%" PRId64
            " last_revision=%s reason=\"records between these revisions may be missing, and their keys "
            "cannot be read\" hint=\"keys may be gone or have earlier values; compare with a backup\"",
            loss->first, last);
}

static void log_doubt(void *context, struct kv_bytes key)
{
    log_error(
        context, "write_in_doubt",
        "key=\"%s\" reason=\"its record may be damaged, or a later write or deletion of the key may be lost\" hint=\"check the key\"",
        shown_bytes(key.data, key.size).text);
}

static void log_findings(const struct logger *logger, const struct kv_salvage *salvage)
{
    if (!salvage->is_exact)
        log_warn(logger, "history_lost",
                 "reason=\"each key has only its latest record that was found%s\"",
                 salvage->lacks_list ? ", and nothing shows whether a slab file is missing" : "");
    if (salvage->lost_leases > 0)
        log_error(logger, "leases_lost",
                  "count=%" PRIu64 " reason=\"their times cannot be read, so each gets %d seconds\""
                  " hint=\"their keys are deleted then, unless clients renew them\"",
                  salvage->lost_leases, KV_SALVAGE_LEASE_SECONDS);
    if (salvage->is_outdated && !salvage->lacks_users)
        log_error(
            logger, "users_lost",
            "reason=\"users and roles are those of an earlier time; authentication is off if it was off then\""
            " hint=\"keep clients away until you have checked the users, the roles and `decree auth status`\"");
    if (salvage->lacks_users)
        log_error(
            logger, "users_lost",
            "reason=\"users and roles cannot be read; if authentication was on, it is off now, and every client has all rights\""
            " hint=\"keep clients away until you have added the users and roles, and run `decree auth enable`\"");
}

static int explain_file_error(const struct folder_salvage *work, int error, char *error_text)
{
    if (error == SLAB_NO_MEMORY)
        return sentence_explain(error_text, DECREE_NOMEM);
    return sentence_fail(
        error_text, DECREE_IO,
        "cannot read a slab file in %.500s: %s; check the disk, and try again. If a sector is lost for good, use a "
        "copy of the folder that has zeros there",
        work->layout.home, strerror(error > 0 ? error : EIO));
}

/* Begins to track which keys may be wrong after a loss. lacks_refusals says that an alarm or a
 * change of rights may be lost. Any later write may then have been refused originally, so all of
 * them count as doubtful. */
static void begin_doubts(struct kv_backend *backend, bool lacks_refusals)
{
    if (backend->losses.stores == NULL)
        kv_losses_begin_at_gap(&backend->losses, &backend->stores);
    if (lacks_refusals)
        kv_losses_doubt_all(&backend->losses);
}

static int salvage_saved(struct folder_salvage *work, bool is_outdated, char *error_text)
{
    struct kv_stores *stores = &work->store.store.backend.stores;
    const struct byte_buffer *saved = &work->remains.saved;
    struct kv_salvage salvage = {.saved = {saved->data, saved->size},
                                 .is_snapshot = work->remains.is_snapshot,
                                 .is_outdated = is_outdated,
                                 .report_loss = log_loss,
                                 .report_doubt = log_doubt,
                                 .context = &work->logger.logger};
    struct kv *kv = kv_salvage(&salvage, &work->store.options);

    if (salvage.needs_extension)
        return sentence_fail(error_text, DECREE_VERSION, "%s", kv_extension_left_out);
    if (kv == NULL)
        return explain_file_error(work, salvage.error, error_text);
    log_findings(&work->logger.logger, &salvage);
    work->doubts_users |= salvage.lacks_users || salvage.is_outdated;
    kv_free(stores->kv);
    stores->kv = kv;
    if (!salvage.is_exact)
        begin_doubts(&work->store.store.backend, salvage.lacks_users || salvage.lacks_alarms);
    return 0;
}

/* ---- the journal ---- */

static void repeat_command(struct kv_backend *backend, const struct decree_pvalue *vote)
{
    const struct decree_machine machine = kv_backend_machine(backend);
    const struct decree_value *command = vote->command.value;

    if (command != NULL && command->size > 0 && command->data[0] == COMMAND_MACHINE_KV)
        (void)machine.apply(machine.context, vote->slot, command->data, command->size);
}

/* Applies the journal's commands to the salvaged store. If the slot of the saved store is not
 * known, some commands may be applied a second time, and under other alarms and rights than
 * originally. The keys of all writes are then logged as possibly wrong. */
static void repeat_commands(const struct folder_remains *remains, struct kv_backend *backend)
{
    struct lost_commands lost = {
        .remains = remains, .logger = backend->stores.logger, .next = remains->slot + 1};

    if (!remains->knows_slot) {
        log_warn(
            backend->stores.logger, "journal_repeated",
            "reason=\"the place of the checkpoint in the journal is lost, so commands may count twice or be missing, and revisions may shift\"");
        begin_doubts(backend, true);
    }
    if (!remains->knows_slot && remains->slot == 0)
        lost.next = remains->vote_count > 0 ? remains->votes[0].slot : remains->last_slot + 1;
    for (size_t i = 0; i < remains->vote_count; i++) {
        const struct decree_pvalue *vote = &remains->votes[i];

        if (vote->slot < lost.next)
            continue;
        if (lost_commands_log_before(&lost, vote->slot, kv_revision(backend->stores.kv)))
            begin_doubts(backend, true);
        repeat_command(backend, vote);
    }
    lost_commands_log_rest(&lost, kv_revision(backend->stores.kv));
}

/* ---- a folder without a checkpoint ---- */

/* Applies the journal up to its first gap, and moves remains->slot there. */
static void repeat_beginning(struct folder_remains *remains, struct kv_backend *backend)
{
    for (size_t i = 0; i < remains->vote_count && remains->votes[i].slot == remains->slot + 1;
         i++) {
        repeat_command(backend, &remains->votes[i]);
        remains->slot++;
    }
}

/* Writes the store to `saved` as a snapshot. Returns false when out of memory. */
static bool save_store(const struct kv *kv, struct byte_buffer *saved)
{
    struct snapshot_writer *writer = snapshot_writer_new(kv);
    bool is_sound = writer != NULL;

    saved->size = 0;
    while (is_sound && snapshot_writer_measure(writer))
        continue;
    while (is_sound && snapshot_writer_left(writer) > 0) {
        uint8_t *dest = byte_buffer_reserve(saved, SNAPSHOT_STEP_BYTES);
        size_t size = 0;

        is_sound = dest != NULL && snapshot_writer_read(writer, dest, SNAPSHOT_STEP_BYTES, &size);
        if (is_sound)
            byte_buffer_grew(saved, size);
    }
    snapshot_writer_free(writer);
    return is_sound;
}

/* Salvages the slab files too, if they have later revisions than the store so far. This happens
 * if the checkpoint that names these files is lost. The store was then built only from
 * base.snapshot and the beginning of the journal, which may be much older than the slab files. */
static int add_later_files(struct folder_salvage *work, char *error_text)
{
    struct kv_backend *backend = &work->store.store.backend;
    struct folder_remains *remains = &work->remains;
    struct kv_salvage files = {.error = 0};
    int64_t last = kv_salvage_last_revision(&files, work->store.options.folder);

    if (files.error != 0)
        return explain_file_error(work, files.error, error_text);
    if (last <= kv_revision(backend->stores.kv))
        return 0;
    byte_buffer_release(&remains->saved);
    if (!save_store(backend->stores.kv, &remains->saved))
        return sentence_explain(error_text, DECREE_NOMEM);
    remains->is_snapshot = true;
    remains->knows_slot = false;
    kv_losses_release(&backend->losses);
    backend->losses = (struct kv_losses){.stores = NULL};
    return salvage_saved(work, true, error_text);
}

static int salvage_store(struct folder_salvage *work, const struct memory_limit *limit,
                         char *error_text)
{
    struct kv_backend *backend = &work->store.store.backend;
    int error = sentence_explain(
        error_text, base_store_init(&work->store, limit, work->layout.home, HOST_STORE_IS_SCRATCH));

    backend->stores.logger = &work->logger.logger;
    if (error == 0 && !work->remains.begins_empty)
        error = salvage_saved(work, false, error_text);
    if (error == 0 && (work->remains.begins_empty || work->remains.is_base)) {
        repeat_beginning(&work->remains, backend);
        error = add_later_files(work, error_text);
    }
    if (error != 0)
        return error;
    repeat_commands(&work->remains, backend);
    if (!work->remains.knows_slot && work->remains.vote_count == 0 && work->remains.knows_end)
        log_loss(
            &work->logger.logger,
            &(struct kv_loss){.first = kv_revision(backend->stores.kv) + 1, .last = INT64_MAX});
    log_warn(&work->logger.logger, "not_salvaged",
             "reason=\"registers and the ordered log are left out, if the member had any\"");
    return 0;
}

void folder_salvage_advise(const char *folder, char *error_text)
{
    size_t used = strlen(error_text);

    (void)snprintf(
        error_text + used, SENTENCE_BYTES - used,
        ". If files are damaged or lost, and no better copy exists, save what is whole with "
        "`decree snapshot restore %.300s --accept-damaged-values --data NEW_DIR`",
        folder);
}

int folder_salvage(const char *folder, const struct memory_limit *limit, bool may_lack_auth,
                   struct kv **ret_kv, char *error_text)
{
    static struct folder_salvage work;
    int error;

    logger_stderr_init(&work.logger, DECREE_LOG_WARN, LOG_FORMAT_TEXT);
    work.logger.may_wait = true;
    folder_layout_find(&work.layout, folder, NULL, false);
    error = work.layout.second != NULL
                ? folder_layout_check(&work.layout, error_text)
                : folder_remains_read(&work.remains, &work.layout, error_text);
    if (error == 0)
        error = salvage_store(&work, limit, error_text);
    folder_remains_release(&work.remains);
    if (error == 0 && !may_lack_auth && !kv_auth_is_enabled(work.store.store.backend.stores.kv) &&
        (work.doubts_users || folder_has(work.layout.home, HAD_USERS_NAME)))
        error = sentence_fail(
            error_text, DECREE_CORRUPT,
            "the damaged store may have had authentication, but the salvaged one would be open to everybody. "
            "Repeat this with --without-auth. If you had users, keep clients away from the new cluster, add its "
            "users, and run `decree auth enable`");
    if (error == 0)
        *ret_kv = work.store.store.backend.stores.kv;
    return error;
}
