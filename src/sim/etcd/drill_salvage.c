/* SPDX-License-Identifier: MIT */
/* drill_salvage.c -- salvages a damaged store that has no peers (the checker "salvage"); see
 * drill.h.
 *
 * A lone store applies a part of the run's commands, and makes checkpoints. Then its checkpoint or
 * its slab files rot. It is loaded as --accept-damaged-values does, in a start or in a restore, and
 * applies the remaining commands as its journal.
 *
 * No loss may be silent: if a key differs from the model, the salvage must report that key to the
 * operator, or report the revision of its last write as lost. The damage may also have hit a
 * record's key or revision, so the report of that record may be garbled. Each garbled report
 * therefore allows any one key to differ without a report.
 */
#include "drill.h"

#include <inttypes.h>

#include "folder_damage.h"
#include "image.h"
#include "kv_salvage.h"

#define SALVAGE_ROUNDS 6u
#define PORTION_BYTES 4096u

struct salvage {
    struct drill *drill;
    struct disk *disk;
    struct sim_slabs slabs;
    struct slab_folder folder;
    struct kv_options options;
    size_t saved_step;
    /* For each key of the model, this is true if the operator was told that the key may be
     * wrong. */
    bool *is_named;
    /* The number of reports of lost writes whose key and revision match no write of the model. Each
     * allows one key to differ from the model without a report, and salvage_check() then counts it
     * down. */
    unsigned garbled;
    struct logger logger;
    struct kv_stores stores;
    struct kv_losses losses;
};

/* ---- the lone store ---- */

static void salvage_open(struct salvage *salvage)
{
    const struct slab_limits limits = {.held = 1u << 16, .file = 4096, .slack = 256, .block = 32};

    sim_slabs_init(&salvage->slabs, disk_fs(salvage->disk), SIM_FOLDER);
    slab_folder_init(&salvage->folder, &salvage->slabs.disk, &limits,
                     prng_next(&salvage->drill->prng));
    salvage->options = (struct kv_options){.folder = &salvage->folder, .seed = 1};
    salvage->stores = (struct kv_stores){.port.folder = &salvage->folder,
                                         .logger = &salvage->logger};
    salvage->losses = (struct kv_losses){.stores = NULL};
}

static void salvage_close(struct salvage *salvage)
{
    kv_losses_release(&salvage->losses);
    if (salvage->stores.kv != NULL)
        kv_free(salvage->stores.kv);
    slab_folder_release(&salvage->folder);
}

static void salvage_tidy(struct salvage *salvage)
{
    while (kv_tidy(salvage->stores.kv) || sim_slabs_run(&salvage->slabs, true) ||
           sim_slabs_run(&salvage->slabs, false))
        continue;
}

static struct kv_bytes salvage_checkpoint(struct salvage *salvage, bool is_list)
{
    struct byte_buffer *out = &salvage->drill->out;
    struct image_writer *writer;
    size_t size = 0;

    salvage_tidy(salvage);
    salvage->folder.has_lists = is_list;
    writer = is_list ? image_writer_new_list(salvage->stores.kv)
                     : image_writer_new(salvage->stores.kv);
    assert(writer != NULL);
    for (out->size = 0; !image_writer_is_done(writer); byte_buffer_grew(out, size)) {
        bool is_read = image_writer_read(writer, byte_buffer_reserve(out, PORTION_BYTES),
                                         PORTION_BYTES, &size);

        assert(is_read);
        salvage_tidy(salvage);
    }
    image_writer_free(writer);
    slab_folder_on_durable(&salvage->folder);
    salvage_tidy(salvage);
    return (struct kv_bytes){out->data, out->size};
}

/* Builds a store on the emptied disk, from the commands up to saved_step. Returns the bytes of its
 * checkpoint, or with is_snapshot those of its snapshot. Its slab files stay on the disk. */
static struct kv_bytes salvage_prepare(struct salvage *salvage, bool is_list, bool is_snapshot)
{
    struct drill *drill = salvage->drill;
    struct fs *fs = disk_fs(salvage->disk);
    struct kv_bytes saved;

    disk_wipe(salvage->disk);
    (void)fs->ops->make_directory(fs, SIM_FOLDER);
    salvage_open(salvage);
    salvage->stores.kv = kv_new(&salvage->options);
    assert(salvage->stores.kv != NULL);
    drill_replay(drill, salvage->stores.kv, 0, salvage->saved_step / 2);
    (void)salvage_checkpoint(salvage, is_list);
    drill_replay(drill, salvage->stores.kv, salvage->saved_step / 2, salvage->saved_step);
    saved = is_snapshot ? drill_save_native(drill, salvage->stores.kv)
                        : salvage_checkpoint(salvage, is_list);
    salvage_close(salvage);
    return saved;
}

/* ---- what the operator is told ---- */

static void salvage_name(struct salvage *salvage, const char *first, const char *end)
{
    const struct model *model = salvage->drill->model;

    for (size_t key = 0; key < model->key_count; key++)
        salvage->is_named[key] |= model_range_has(first, end,
                                                  model->changes[model->keys[key]].pair.key);
}

static void salvage_on_doubt(void *context, struct kv_bytes key)
{
    struct salvage *salvage = context;

    salvage_name(salvage, model_string(&salvage->drill->heap, key.data, key.size), "");
}

static bool loss_is_garbled(const struct model *model, const struct kv_loss *loss)
{
    for (size_t at = model_first_change(model, loss->first);
         at < model->change_count && loss->key.size > 0; at++) {
        const struct model_pair *pair = &model->changes[at].pair;

        if (pair->mod == loss->first && strlen(pair->key) == loss->key.size &&
            memcmp(pair->key, loss->key.data, loss->key.size) == 0)
            return false;
    }
    return loss->key.size > 0;
}

static void salvage_on_loss(void *context, const struct kv_loss *loss)
{
    struct salvage *salvage = context;
    const struct model *model = salvage->drill->model;

    sim_trace_put(salvage->drill->cluster->trace, drill_now(salvage->drill), 0,
                  "LOST %" PRId64 "..%" PRId64, loss->first, loss->last);
    salvage->garbled += loss_is_garbled(model, loss);
    /* Damage can turn a record's revision into that of an earlier write of its key. The report then
     * seems to be about that write, but it still names the right key. */
    if (loss->key.size > 0)
        salvage_on_doubt(salvage, loss->key);
    for (size_t key = 0; key < model->key_count; key++) {
        const struct model_change *change = &model->changes[model->keys[key]];

        while (change->step > salvage->saved_step)
            change = &model->changes[change->before];
        salvage->is_named[key] |= change->pair.mod >= loss->first && change->pair.mod <= loss->last;
    }
}

/* Returns the text that follows `label` in a line of the log, or an empty one. */
static const char *line_field(struct drill *drill, const char *line, const char *label)
{
    const char *at = strstr(line, label);

    at = at != NULL ? at + strlen(label) : "";
    return model_string(&drill->heap, at, strcspn(at, "\" "));
}

static void salvage_on_log(void *context, enum decree_log_level, const char *event,
                           const char *line)
{
    struct salvage *salvage = context;
    struct drill *drill = salvage->drill;
    const char *key = line_field(drill, line, "key=\"");
    const char *end = line_field(drill, line, "range_end=\"");
    int64_t first = strtoll(line_field(drill, line, "revision="), NULL, 10);
    int64_t last = strtoll(line_field(drill, line, "last_revision="), NULL, 10);

    sim_trace_put(drill->cluster->trace, drill_now(drill), 0, "%s %s", event, line);
    if (strcmp(event, "write_lost") == 0)
        salvage_on_loss(salvage, &(struct kv_loss){.first = first,
                                                   .last = last != 0 ? last : first,
                                                   .key = {(const uint8_t *)key, strlen(key)}});
    else if (strcmp(event, "write_in_doubt") == 0)
        salvage_name(salvage, key, end[0] == '\\' ? MODEL_NO_END : end);
}

/* ---- the checker ---- */

static void note_value(void *context, const struct kv_pair *pair)
{
    *(struct kv_bytes *)context = pair->value;
}

/* Returns true if the store has the expected value for this key. A value that the store knows to be
 * damaged passes too, because no client gets it. */
static bool store_has(const struct kv *kv, const char *key, const struct model_pair *expected)
{
    const struct kv_range_request request = {.key = {(const uint8_t *)key, strlen(key)}};
    uint64_t spoiled = kv_damaged_reads(kv);
    struct kv_range_result result = {0};
    struct kv_bytes value = {NULL, 0};

    (void)kv_range(kv, &request, note_value, &value, &result);
    if (expected == NULL || result.count == 0)
        return expected == NULL && result.count == 0;
    return kv_damaged_reads(kv) != spoiled ||
           (value.size == expected->value.size &&
            (value.size == 0 || memcmp(value.data, expected->value.data, value.size) == 0));
}

static void salvage_check(struct salvage *salvage, size_t step)
{
    const struct model *model = salvage->drill->model;

    for (size_t key = 0; key < model->key_count; key++) {
        const char *name = model->changes[model->keys[key]].pair.key;

        if (salvage->is_named[key] ||
            store_has(salvage->stores.kv, name,
                      model_pair_at(model, key, model->steps[step].revision)))
            continue;
        if (!drill_expect(
                salvage->drill, step == salvage->saved_step && salvage->garbled > 0,
                "key %s is wrong %zu commands after a damaged checkpoint; expected its value, or a report",
                name, step - salvage->saved_step))
            return;
        salvage->garbled--;
        salvage->is_named[key] = true;
    }
}

/* ---- the drill ---- */

static void salvage_start(struct salvage *salvage, struct kv_bytes saved)
{
    struct image_loader *loader = image_loader_new(&salvage->options);

    assert(loader != NULL);
    if (image_loader_add(loader, saved.data, saved.size) == SNAPSHOT_OK &&
        image_loader_finish(loader, &salvage->stores.kv) == SNAPSHOT_OK)
        (void)kv_losses_begin(&salvage->losses, &salvage->stores, UINT64_MAX);
    image_loader_free(loader);
}

/* Builds a store from a damaged saved state, as a restore does. Returns false if that fails, or if
 * it reports that users or leases are lost. */
static bool salvage_restore(struct salvage *salvage, struct kv_bytes saved, bool is_snapshot)
{
    struct kv_salvage work = {.saved = saved,
                              .is_snapshot = is_snapshot,
                              .report_loss = salvage_on_loss,
                              .report_doubt = salvage_on_doubt,
                              .context = salvage};

    salvage->stores.kv = kv_salvage(&work, &salvage->options);
    if (salvage->stores.kv == NULL)
        return false;
    if (work.is_exact)
        drill_expect(salvage->drill,
                     check_has_keys(salvage->drill->model, salvage->stores.kv,
                                    salvage->drill->model->steps[salvage->saved_step].revision),
                     "a salvaged store counts as exact; expected the keys of the model then");
    kv_losses_begin_at_gap(&salvage->losses, &salvage->stores);
    return !work.lacks_users && work.lost_leases == 0;
}

static void salvage_repeat_journal(struct salvage *salvage, size_t last_step)
{
    for (size_t step = salvage->saved_step + 1; step <= last_step; step++) {
        struct kv_bytes command = drill_command(salvage->drill, step);
        struct kv_result result;

        kv_losses_apply(&salvage->losses, command.data, (uint32_t)command.size, &result);
        if (result.error == KV_DAMAGED)
            kv_losses_accept(&salvage->losses, command.data, (uint32_t)command.size, &result);
        if ((step - salvage->saved_step) % 8 == 0 || step == last_step)
            salvage_check(salvage, step);
    }
}

static void salvage_round(struct salvage *salvage, size_t last_step)
{
    struct drill *drill = salvage->drill;
    bool starts = drill_one_in(drill, 3), is_list = starts || !drill_one_in(drill, 3);
    bool is_snapshot = !is_list && drill_one_in(drill, 3), has_rules = true;
    struct kv_bytes saved = salvage_prepare(salvage, is_list, is_snapshot);
    bool spoils_saved = !is_list || (!starts && !drill_one_in(drill, 3));

    sim_trace_put(drill->cluster->trace, drill_now(drill), 0, "SALVAGES %s after slot %u",
                  is_list       ? "a list"
                  : is_snapshot ? "a snapshot"
                                : "an image",
                  (unsigned)drill->model->steps[salvage->saved_step].slot);
    if (spoils_saved)
        saved = drill_spoil(drill, saved);
    /* If `saved` is intact, folder_damage_slabs() damages or deletes a slab file. Otherwise a slab
     * file may get a flipped bit too, but none is deleted. Only the list of files in `saved` could
     * reveal that one is missing, and that list may be damaged. */
    if (!spoils_saved)
        (void)folder_damage_slabs(salvage->disk, &drill->prng);
    else if (drill_one_in(drill, 2))
        folder_damage_file(salvage->disk, ".slabs", &drill->prng);
    salvage_open(salvage);
    if (starts)
        salvage_start(salvage, saved);
    else
        has_rules = salvage_restore(salvage, saved, is_snapshot);
    if (drill_expect(drill, salvage->losses.stores != NULL,
                     "a damaged store is refused; expected what is whole of it"))
        salvage_check(salvage, salvage->saved_step);
    if (has_rules && drill_goes_on(drill))
        salvage_repeat_journal(salvage, last_step);
    salvage_close(salvage);
}

void drill_salvage(struct drill *drill)
{
    struct salvage salvage = {.drill = drill,
                              .logger = {&salvage, DECREE_LOG_WARN, salvage_on_log}};
    size_t last_step = drill_member(drill, 1)->step;
    int error = disk_new(&salvage.disk, 1);

    assert(error == 0);
    for (unsigned i = 0; i < SALVAGE_ROUNDS && drill_goes_on(drill); i++) {
        salvage.saved_step = (size_t)random_between(&drill->prng, last_step / 4, last_step);
        salvage.garbled = 0;
        salvage.is_named = model_new(&drill->heap, drill->model->key_count + 1);
        salvage_round(&salvage, last_step);
    }
    disk_free(salvage.disk);
}
