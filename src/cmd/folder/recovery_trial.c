/* SPDX-License-Identifier: MIT */
/* recovery_trial.c -- tries a recovery, and loads the resulting store; see recovery_trial.h. */
#include "recovery_trial.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "array.h"
#include "aside.h"
#include "base_extras.h"
#include "base_image.h"
#include "checkpoint.h"
#include "fs_util.h"
#include "host_store.h"
#include "identity.h"
#include "kv_exchange.h"
#include "kv_repair.h"
#include "log_backend.h"
#include "lost_commands.h"
#include "machines.h"
#include "os.h"
#include "snapshot_file.h"

struct recovery_spares { /* slab files that the checkpoint in force does not name */
    uint64_t *numbers;
    size_t count, capacity;
};

struct recovery_trial {
    const struct recovery_trial_options *options;
    /* This is the first missing slot that an earlier trial has found, or 0. */
    decree_slot first_missing;
    /* This logs the lost commands. lost.remains is set only in the second trial, which runs if the
     * first has found damage. */
    struct lost_commands lost;
    struct recovery_spares *spares;
    struct host_recovery recovery;
    struct member_memory memory;
    struct host_store store; /* This scratch store reads the slab files, but changes none. */
    struct log_backend log;
    struct machines machines;
    struct decree_machine server; /* This combines all of the server's machines. */
    bool has_checkpoint, has_slab_files;
    int base_error, load_error;
    int next_error; /* the error from the latest portion of a load */
    char base_text[SENTENCE_BYTES];
    /* This is the first damage in a slab file that would stop a start. damage.file is 0 if there is
     * none. */
    struct kv_damage damage;
};

/* ---- the server's state machine; judge() looks at its failures afterwards ---- */

/* Notes a damaged slab in trial->damage. If there are several, it prefers one with a read error.
 * That is the worse case: RECOVERY_DESPITE_DAMAGE lets a start accept other damage, but not a
 * read error. */
static void note_damaged_table(struct recovery_trial *trial)
{
    const struct kv *kv = trial->store.backend.stores.kv;

    for (uint32_t from = 0; !kv_is_complete(kv) && trial->damage.read_error == 0 &&
                            kv_damage_next(kv, from, &trial->damage);)
        from = trial->damage.slab + 1;
}

static int note_slab_file(void *context, const char *name)
{
    struct recovery_spares *spares = context;

    if (fs_slabs_number(name) == 0)
        return 0;
    if (!ARRAY_RESERVE(spares->numbers, spares->capacity, spares->count + 1, 16))
        return -ENOMEM;
    spares->numbers[spares->count++] = fs_slabs_number(name);
    return 0;
}

/* Takes the slab files that the checkpoint or the base uses off `spares`, the list of unused
 * slab files. */
static void drop_named_files(struct recovery_spares *spares, const struct slab_folder *folder)
{
    const struct slab_file *file = NULL;

    while ((file = slab_folder_next(folder, file)) != NULL)
        for (size_t i = 0; i < spares->count; i++)
            if (spares->numbers[i] == file->number)
                spares->numbers[i] = spares->numbers[--spares->count];
}

static void *trial_apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct recovery_trial *trial = context;
    struct kv_backend *backend = &trial->store.backend;
    const struct damaged_read *damaged = &trial->store.folder.last_damaged;

    if (trial->damage.file != 0 || trial->load_error != 0)
        return NULL;
    if (trial->first_missing != 0)
        (void)lost_commands_log_before(&trial->lost, slot, kv_revision(backend->stores.kv));
    if (trial->first_missing != 0 && slot > trial->first_missing) {
        if (!kv_losses_cover(&backend->losses, slot))
            kv_losses_begin_at_gap(&backend->losses, &backend->stores);
        kv_losses_doubt_all(&backend->losses);
    }
    if (trial->server.apply(trial->server.context, slot, data, size) == EXCHANGE_HELD)
        trial->damage = (struct kv_damage){.file = damaged->slab->file->number,
                                           .read_error = damaged->read_error};
    return NULL;
}

static void *trial_load_begin(void *context)
{
    struct recovery_trial *trial = context;

    trial->next_error = 0;
    return trial->server.load_begin(trial->server.context);
}

static int trial_load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    struct recovery_trial *trial = context;

    trial->next_error = trial->server.load_next(trial->server.context, load, data, size);
    return 0;
}

/* Does nothing, because the member's start will log these losses itself. */
static void ignore_loss(void *, const struct kv_loss *) {}

static int trial_load_end(void *context, void *load, bool accept)
{
    struct recovery_trial *trial = context;
    int error = trial->server.load_end(trial->server.context, load, accept);

    /* Ignore a load that is not accepted. After damage in the journal, the start reads the
     * checkpoint a second time, and discards that copy. */
    if (!accept)
        return 0;
    trial->load_error = trial->next_error != 0 ? trial->next_error : error;
    trial->has_checkpoint = true;
    drop_named_files(trial->spares, &trial->store.folder);
    if (trial->options->accepts_damage && trial->load_error == 0)
        (void)kv_give_up_damage(trial->store.backend.stores.kv, ignore_loss, NULL);
    note_damaged_table(trial);
    return 0;
}

/* ---- the leap ---- */

int recovery_check_clock(int64_t revision, char *error_text)
{
    constexpr int64_t BEFORE_ALL_LEAPS_MS = INT64_C(1735689600000); /* 2025-01-01 */
    int64_t now_ms = os_wall_ms();

    if (now_ms >= BEFORE_ALL_LEAPS_MS && now_ms > revision / 1000)
        return 0;
    return sentence_fail(
        error_text, DECREE_INVALID,
        "the revision is to leap to the microseconds since 1970, but this machine's clock is behind the store "
        "or the calendar, so revisions could be used twice. Set the clock. If it is right, give a restore or "
        "`decree recover` a --bump-revision that is higher than in any earlier one");
}

static int check_leap(const struct kv *kv, uint64_t leap, char *error_text)
{
    if (leap != 0 && kv_custody(kv)->is_in_transit)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "the store is in a move from or to etcd, so its revision cannot leap, and those of lost writes would be "
            "used again. Keep clients away, run `decree recover --bump-revision 0`, and start the member. "
            "Then let decree serve alone, with `decree migrate --cut-over`, or on the way back with --cancel, and "
            "recover once more. To stay with etcd instead, run `decree migrate --without decree`");
    /* The folders of other programs have the empty store. */
    return (leap & KV_LEAP_TO_CLOCK) != 0 && kv_revision(kv) > 1
               ? recovery_check_clock(kv_revision(kv), error_text)
               : 0;
}

/* ---- the trial ---- */

static int load_base(struct recovery_trial *trial)
{
    const struct kv_options options = host_store_options(&trial->store);
    const char *data_dir = trial->options->data_dir;
    struct kv_stores *stores = &trial->store.backend.stores;
    struct kv *kv;
    int error;

    if (base_image_form(data_dir) == BASE_IS_LIST && folder_has_ending(data_dir, CHECKPOINT_ENDING))
        return sentence_fail(
            trial->base_text, DECREE_CORRUPT,
            "the checkpoint in %.500s is damaged, and has replaced the slab files of " SNAPSHOT_BASE_NAME
            "; recover another member",
            data_dir);
    error = snapshot_base_load(data_dir, &options, NULL, &kv, trial->base_text);
    if (error != 0)
        return error;
    drop_named_files(trial->spares, &trial->store.folder);
    kv_free(stores->kv);
    stores->kv = kv;
    kv_begin_cluster(kv, 0);
    return base_extras_load(data_dir, &trial->log.items, trial->base_text);
}

static int open_machines(struct recovery_trial *trial)
{
    static const struct cluster_spec alone = {.count = 1};
    const struct recovery_trial_options *options = trial->options;
    struct decree_machine store;
    int error = member_memory_init(&trial->memory, options->memory_limit, 0, options->data_dir,
                                   NULL);

    if (error == 0)
        error = host_store_init(&trial->store, options->data_dir, &trial->memory,
                                HOST_STORE_IS_SCRATCH);
    if (error != 0)
        return error;
    trial->store.backend.can_hold = true;
    trial->store.backend.stores.logger = trial->first_missing != 0 ? options->logger : NULL;
    store = kv_backend_machine(&trial->store.backend);
    machines_init(&trial->machines);
    machines_add(&trial->machines, COMMAND_MACHINE_KV, &store);
    error = log_backend_init(&trial->log, &alone, 1, &trial->machines);
    trial->log.store = &trial->store.backend.base;
    trial->server = machines_all(&trial->machines);
    return error;
}

/* Returns true if too little of the journal is left for a recovery. A recovery would then give
 * an empty or an early state, although the folder's files show that a later state has existed. */
static bool is_without_log(const struct recovery_trial *trial)
{
    const struct engine_recovery *log = &trial->recovery.log;

    if (trial->lost.remains != NULL && !trial->lost.remains->knows_end && !trial->has_checkpoint &&
        trial->has_slab_files)
        return true;
    return log->damaged && log->decided == 0 && log->kept == 0 && !trial->has_checkpoint &&
           (trial->has_slab_files ||
            folder_has_ending(trial->options->data_dir, CHECKPOINT_ENDING));
}

/* Returns the error with which the server's start would fail, or 0. A bad base.snapshot does not
 * matter if there is a checkpoint. A checkpoint that does not load is an error only if the
 * folder has slab files. Without them, the checkpoint is assumed to belong to another program
 * that uses the library. */
static int judge(const struct recovery_trial *trial, char *error_text)
{
    const char *data_dir = trial->options->data_dir;
    char path[SLAB_FILES_PATH_BYTES];

    if (trial->base_error != 0 && !trial->has_checkpoint)
        return sentence_fail(error_text, trial->base_error, "%s", trial->base_text);
    if (is_without_log(trial))
        return start_refusal_write(
            &(struct start_refusal){.kind = REFUSAL_TOO_LITTLE, .folder = data_dir},
            REFUSAL_IN_SERVER, error_text);
    if (trial->load_error != 0 && trial->has_slab_files)
        return host_store_explain(&trial->store,
                                  sentence_fail(error_text, trial->load_error,
                                                "the store in %.500s cannot be loaded: %s",
                                                data_dir, decree_error_text(trial->load_error)),
                                  error_text);
    if (trial->damage.file == 0 ||
        (trial->options->accepts_damage && trial->damage.read_error == 0))
        return 0;
    slab_files_path(trial->store.files, trial->damage.file, path);
    if (trial->damage.read_error != 0)
        return sentence_fail(
            error_text, DECREE_IO,
            "the disk cannot read the slab file %.400s: %s; check the disk, and try again", path,
            strerror(trial->damage.read_error));
    return sentence_fail(
        error_text, DECREE_CORRUPT,
        "%.400s is %s, so the new cluster would not start; put back a copy of this "
        "file, or recover another member. To give up the damaged records, and get a list of them, "
        "start this member once with " RECOVERY_DESPITE_DAMAGE,
        path, access(path, F_OK) == 0 ? "damaged" : "missing");
}

static int find_slab_files(struct recovery_trial *trial, char *error_text)
{
    struct store_error failure = {0};
    const struct directory directory = {fs_system(), trial->options->data_dir, &failure};
    int error;

    trial->spares->count = 0;
    error = directory_list(&directory, note_slab_file, trial->spares);
    trial->has_slab_files = trial->spares->count > 0;
    return error == 0 ? 0 : sentence_fail(error_text, error, "%s", failure.text);
}

static int try_recovery(struct recovery_trial *trial, struct fs *fs, char *error_text)
{
    const struct decree_machine machine = {.context = trial,
                                           .apply = trial_apply,
                                           .load_begin = trial_load_begin,
                                           .load_next = trial_load_next,
                                           .load_end = trial_load_end};
    const char *data_dir = trial->options->data_dir;
    char token[SNAPSHOT_TOKEN_BYTES];
    bool has_base;
    int error = snapshot_base_find(data_dir, "", token, &has_base, error_text);

    if (error == 0)
        error = find_slab_files(trial, error_text);
    if (error != 0)
        return error;
    if (has_base && !snapshot_base_is_shrunk(data_dir))
        trial->base_error = load_base(trial);
    error = host_try_recovery(fs, data_dir, &machine,
                              kv_exchange_port(&trial->store.backend).recovery_command,
                              &trial->recovery, error_text);
    return error != 0 ? error : judge(trial, error_text);
}

/* Tries the recovery once. On entry *log has the result of an earlier trial, and on return that of
 * this one. `remains` is NULL in the first trial. */
static int run_once(const struct recovery_trial_options *options, struct fs *fs,
                    const struct folder_remains *remains, struct engine_recovery *log,
                    struct recovery_spares *spares, char *error_text)
{
    struct recovery_trial *trial = calloc(1, sizeof(*trial));
    int error;

    if (trial == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    trial->options = options;
    trial->first_missing = log->first_missing;
    trial->spares = spares;
    trial->lost = (struct lost_commands){.remains = remains,
                                         .logger = options->logger,
                                         .next = log->first_missing != 0 ? log->first_missing
                                                                         : UINT64_MAX};
    error = sentence_explain(error_text, open_machines(trial));
    if (error == 0)
        error = try_recovery(trial, fs, error_text);
    if (error == 0 && trial->load_error == 0)
        error = check_leap(trial->store.backend.stores.kv, options->leap, error_text);
    if (error == 0 && trial->load_error == 0 && options->ret_revision != NULL)
        *options->ret_revision = kv_revision(trial->store.backend.stores.kv);
    if (error == 0 && remains != NULL)
        lost_commands_log_rest(&trial->lost, kv_revision(trial->store.backend.stores.kv));
    /* If the checkpoint is damaged, leave the slab files to the recovery, which sets them aside
     * together with that checkpoint. */
    if (!trial->has_checkpoint && folder_has_ending(options->data_dir, CHECKPOINT_ENDING))
        spares->count = 0;
    *log = trial->recovery.log;
    host_store_release(&trial->store);
    log_backend_release(&trial->log);
    member_memory_release(&trial->memory);
    free(trial);
    return error;
}

/* Tries the recovery a second time, to log the lost commands and their effects. This needs two
 * trials, because the state machine must know beforehand where the journal's gap begins. By
 * itself, it cannot tell a missing slot from a slot without a command. */
static int list_losses(const struct recovery_trial_options *options, struct fs *fs,
                       struct engine_recovery *log, struct recovery_spares *spares,
                       char *error_text)
{
    struct folder_remains *remains = calloc(1, sizeof(*remains));
    int error;

    if (remains == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    error = folder_remains_read_votes(remains, fs, options->data_dir, error_text);
    if (error == 0 && (log->first_missing != 0 || !remains->knows_end))
        error = run_once(options, fs, remains, log, spares, error_text);
    folder_remains_release(remains);
    free(remains);
    return error;
}

/* Sets aside the slab files that no checkpoint names, so that the recovery keeps them. Otherwise
 * the next start would delete them, although they may have the last copy of writes that the
 * journal has lost. */
static int set_spares_aside(const struct recovery_spares *spares, const char *data_dir,
                            char *error_text)
{
    struct store_error failure = {0};
    const struct directory directory = {fs_system(), data_dir, &failure};
    char name[FS_NAME_MAX], path[FS_PATH_MAX];
    int lock, error;

    fs_path(path, data_dir, LOCK_NAME);
    error = directory.fs->ops->lock(directory.fs, path, &lock);
    if (error != 0)
        return sentence_fail(error_text, error == -EWOULDBLOCK ? DECREE_LOCKED : DECREE_IO,
                             "cannot lock %.500s: %s", path, strerror(-error));
    for (size_t i = 0; i < spares->count && error == 0; i++) {
        (void)snprintf(name, sizeof(name), "%016" PRIx64 FS_SLABS_ENDING, spares->numbers[i]);
        error = aside_add(&directory, name);
    }
    directory.fs->ops->close(directory.fs, lock);
    return error == 0 ? 0 : sentence_fail(error_text, error, "%s", failure.text);
}

int recovery_trial_run(const struct recovery_trial_options *options, char *error_text)
{
    struct fs *fs = options->fs != NULL ? options->fs : fs_system();
    struct recovery_spares spares = {.count = 0};
    struct engine_recovery log = {.decided = 0};
    struct store_error failure;
    struct identity identity;
    int error = identity_read(fs, options->data_dir, &identity, &failure);

    if (error == DECREE_IO && folder_has(options->data_dir, IDENTITY_NAME))
        return sentence_fail(error_text, error, "%s", failure.text);
    if (error != 0)
        return 0;
    error = run_once(options, fs, NULL, &log, &spares, error_text);
    if (error == 0 && (log.damaged || log.first_missing != 0))
        error = list_losses(options, fs, &log, &spares, error_text);
    if (error == 0 && log.damaged && spares.count > 0)
        error = set_spares_aside(&spares, options->data_dir, error_text);
    free(spares.numbers);
    return error;
}

enum recovery_outlook recovery_trial_foresee(const struct recovery_trial_options *options,
                                             bool *ret_is_log_damaged)
{
    struct fs *fs = options->fs != NULL ? options->fs : fs_system();
    struct recovery_spares spares = {.count = 0};
    struct engine_recovery log = {.decided = 0};
    char text[SENTENCE_BYTES] = "";
    int error = run_once(options, fs, NULL, &log, &spares, text);

    if (error == 0 && (log.damaged || log.first_missing != 0))
        error = list_losses(options, fs, &log, &spares, text);
    free(spares.numbers);
    *ret_is_log_damaged = log.damaged;
    if (error != DECREE_CORRUPT)
        return RECOVERY_MAY_WORK;
    return strstr(text, RECOVERY_DESPITE_DAMAGE) != NULL ? RECOVERY_NEEDS_LOSSES : RECOVERY_FAILS;
}
