/* SPDX-License-Identifier: MIT */
/* recovery_trial.c -- see recovery_trial.h. */
#include "recovery_trial.h"

#include <stdlib.h>
#include <string.h>

#include "base_annex.h"
#include "fs_util.h"
#include "host_store.h"
#include "identity.h"
#include "kv_mend.h"
#include "log_backend.h"
#include "machines.h"
#include "snapshot_file.h"

struct recovery_trial {
    const struct recovery_trial_options *options;
    decree_slot first_missing; /* as an earlier trial has found; 0: none */
    struct host_recovery recovery;
    struct member_memory memory;
    struct host_store store; /* a scratch store reads the slab files, but changes none */
    struct log_backend log;
    struct machines machines;
    struct decree_machine server; /* all of them */
    bool has_checkpoint, has_slab_files;
    int base_error, load_error;
    char base_text[SENTENCE_BYTES];
    struct kv_damage damage; /* the first that would stop a start; file 0: none */
};

/* ---- the server's machine; its failures are judged afterwards ---- */

/* A read error comes first, because no flag gives it up. */
static void note_damaged_table(struct recovery_trial *trial)
{
    const struct kv *kv = trial->store.backend.stores.kv;

    for (uint32_t from = 0; !kv_is_complete(kv) && trial->damage.read_error == 0 &&
                            kv_damage_next(kv, from, &trial->damage);)
        from = trial->damage.slab + 1;
}

static void *trial_apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct recovery_trial *trial = context;
    struct kv_backend *backend = &trial->store.backend;
    const struct spoiled_read *spoiled = &trial->store.folder.spoiled;

    if (trial->damage.file != 0 || trial->load_error != 0)
        return NULL;
    if (trial->first_missing != 0 && slot > trial->first_missing &&
        !kv_losses_cover(&backend->losses, slot))
        kv_losses_begin_at_gap(&backend->losses, &backend->stores);
    if (trial->server.apply(trial->server.context, slot, data, size) == EXCHANGE_HELD)
        trial->damage = (struct kv_damage){.file = spoiled->slab->file->number,
                                           .read_error = spoiled->read_error};
    return NULL;
}

static void *trial_load_begin(void *context)
{
    const struct recovery_trial *trial = context;

    return trial->server.load_begin(trial->server.context);
}

static int trial_load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    struct recovery_trial *trial = context;

    trial->load_error = trial->server.load_next(trial->server.context, load, data, size);
    return 0;
}

static int trial_load_end(void *context, void *load, bool accept)
{
    struct recovery_trial *trial = context;
    int error = trial->server.load_end(trial->server.context, load, accept);

    if (!accept || trial->load_error == 0)
        trial->load_error = error;
    trial->has_checkpoint = accept;
    note_damaged_table(trial);
    return 0;
}

/* ---- the trial ---- */

static int load_base(struct recovery_trial *trial)
{
    const struct kv_options options = host_store_options(&trial->store);
    const char *data_dir = trial->options->data_dir;
    struct kv_stores *stores = &trial->store.backend.stores;
    struct kv *kv;
    int error = snapshot_base_load(data_dir, &options, NULL, &kv, trial->base_text);

    if (error != 0)
        return error;
    kv_free(stores->kv);
    stores->kv = kv;
    kv_begin_cluster(kv, 0);
    return base_annex_load(data_dir, &trial->log.items, trial->base_text);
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

/* A checkpoint replaces the base. One that does not load is that of another program, unless it has slab files beside it. */
static int judge(const struct recovery_trial *trial, char *error_text)
{
    const char *data_dir = trial->options->data_dir;
    char path[SLAB_FILES_PATH_BYTES];

    if (trial->base_error != 0 && !trial->has_checkpoint)
        return sentence_fail(error_text, trial->base_error, "%s", trial->base_text);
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
        "%.400s is damaged or missing, so the new cluster would not start; put back a copy of this "
        "file, or recover another member. To give up the damaged records, and get a list of them, "
        "start this member once with --force-new-cluster --accept-damaged-values",
        path);
}

static int stop_at_slab_file(void *context, const char *name)
{
    (void)context;
    return fs_slabs_number(name) != 0;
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

    if (error != 0)
        return error;
    if (has_base && !snapshot_base_is_shrunk(data_dir))
        trial->base_error = load_base(trial);
    trial->has_slab_files = fs->ops->list(fs, data_dir, stop_at_slab_file, NULL) > 0;
    error = host_try_recovery(fs, data_dir, &machine, &trial->recovery, error_text);
    return error != 0 ? error : judge(trial, error_text);
}

/* first_missing is that of an earlier trial, or 0, and gets that of this one. */
static int run_once(const struct recovery_trial_options *options, struct fs *fs,
                    decree_slot *first_missing, char *error_text)
{
    struct recovery_trial *trial = calloc(1, sizeof(*trial));
    int error;

    if (trial == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    trial->options = options;
    trial->first_missing = *first_missing;
    error = sentence_explain(error_text, open_machines(trial));
    if (error == 0)
        error = try_recovery(trial, fs, error_text);
    *first_missing = trial->recovery.log.first_missing;
    host_store_release(&trial->store);
    log_backend_release(&trial->log);
    member_memory_release(&trial->memory);
    free(trial);
    return error;
}

/* A machine cannot tell a missing slot from an empty one. So the first trial finds the gap, and a second one follows its effects. */
int recovery_trial_run(const struct recovery_trial_options *options, char *error_text)
{
    struct fs *fs = options->fs != NULL ? options->fs : fs_system();
    decree_slot first_missing = 0;
    struct store_error ignored;
    struct identity identity;
    int error;

    if (identity_read(fs, options->data_dir, &identity, &ignored) != 0)
        return 0;
    error = run_once(options, fs, &first_missing, error_text);
    return error != 0 || first_missing == 0 ? error
                                            : run_once(options, fs, &first_missing, error_text);
}
