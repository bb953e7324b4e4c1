/* SPDX-License-Identifier: MIT */
/* drill_journals.c -- repairs copies of a member's folder in which any one file has rotted (the
 * checker "journals"); see drill.h.
 *
 * A folder that still opens must have all its contents. Otherwise its journal is set aside, and the
 * intact records are read. As in `decree recover`, the whole repair first runs as a trial, on a
 * file system that keeps all changes in memory (fs_trial.h). The trial must change no file, and
 * must foretell the result of the real repair.
 */
#include "drill.h"

#include "checksum.h"
#include "disk_file.h"
#include "disk_names.h"
#include "folder_damage.h"
#include "fs_trial.h"
#include "identity.h"
#include "members_file.h"
#include "salvage.h"

#define ROUNDS 6u

struct read_outcome {
    int error, repair_error;
    uint64_t sum; /* a checksum of all that was read */
};

static int reading_add(void *context, const uint8_t *data, size_t size, uint64_t number)
{
    struct read_outcome *reading = context;

    reading->sum = checksum(data, size, reading->sum + number);
    return 0;
}

static int reading_add_record(void *context, const struct decree_record *record)
{
    const struct decree_value *value = record->pvalue.command.value;

    return reading_add(context, value != NULL ? value->data : (const uint8_t *)"",
                       value != NULL ? value->size : 0,
                       record->lsn + record->pvalue.slot + record->type);
}

static int journal_open(const struct drill *drill, struct fs *fs, struct disk_journal **ret_journal)
{
    const struct sim_options *options = drill->cluster->options;
    struct store_error failure;
    struct identity identity;
    int error = identity_read(fs, SIM_FOLDER, &identity, &failure);

    if (error != 0)
        return error;
    return disk_journal_open(
        ret_journal,
        &(struct disk_journal_options){.fs = fs,
                                       .directory = SIM_FOLDER,
                                       .cluster_token = identity.cluster_token,
                                       .member_name = identity.member_name,
                                       .member_id = identity.member_id,
                                       .segment_bytes = options->segment_bytes,
                                       .value_bytes_max = (uint32_t)options->value_bytes},
        &failure);
}

static int journal_read(struct disk_journal *journal, struct read_outcome *reading)
{
    struct salvage_summary summary;
    struct store_error failure;
    uint64_t bytes;
    int error = salvage_read_with_damaged(journal, reading_add_record, reading_add_record, reading,
                                          &summary, &failure);

    if (error == 0)
        error = disk_journal_load_checkpoint(journal, reading_add, reading, &bytes, &failure);
    return error != 0 ? error
                      : disk_journal_recover(journal, reading_add_record, reading, &failure);
}

/* Reads the whole folder. If the journal is damaged, it sets the journal aside, and reads again. */
static struct read_outcome folder_repair(const struct drill *drill, struct fs *fs)
{
    struct decree_value *members;
    struct disk_journal *journal;
    struct store_error failure;
    struct read_outcome reading = {.error = members_file_read(fs, SIM_FOLDER, &members, &failure)};

    if (reading.error != 0)
        return reading;
    (void)reading_add(&reading, members->data, members->size, 0);
    decree_value_unref(members);
    reading.error = journal_open(drill, fs, &journal);
    if (reading.error != 0)
        return reading;
    reading.error = journal_read(journal, &reading);
    if (reading.error == DECREE_CORRUPT)
        reading.repair_error = salvage_set_aside(journal, &failure);
    disk_journal_close(journal);
    if (reading.error != DECREE_CORRUPT || reading.repair_error != 0)
        return reading;
    reading.repair_error = journal_open(drill, fs, &journal);
    if (reading.repair_error != 0)
        return reading;
    reading.repair_error = journal_read(journal, &reading);
    disk_journal_close(journal);
    return reading;
}

static uint64_t disk_sum(struct disk *disk)
{
    const struct disk_names *names = disk_flush(disk);
    uint64_t sum = 0;

    for (const struct disk_name *name = names->names; name < names->names + names->count; name++)
        sum += checksum(name->file->cache, (size_t)name->file->size,
                        checksum(name->path, strlen(name->path), 0));
    return sum;
}

static void journals_round(struct drill *drill, struct disk *disk, uint64_t whole_sum)
{
    static const char *const endings[] = {".journal",     ".journal",    ".journal",
                                          ".checkpoint",  IDENTITY_NAME, MEMBERS_NAME,
                                          END_MARKER_NAME};
    const char *ending = endings[prng_below(&drill->prng, sizeof(endings) / sizeof(endings[0]))];
    struct fs *trial = fs_trial_new(disk_fs(disk));
    struct read_outcome tried, real;
    uint64_t before;

    assert(trial != NULL);
    folder_damage_file(disk, ending, &drill->prng);
    before = disk_sum(disk);
    tried = folder_repair(drill, trial);
    fs_trial_free(trial);
    drill_expect(drill, disk_sum(disk) == before, "a trial changes the folder; expected no change");
    real = folder_repair(drill, disk_fs(disk));
    drill_expect(
        drill, real.error != 0 || real.sum == whole_sum,
        "a folder with a rotten file \"%s\" has other contents; expected all of them, or an error",
        ending);
    drill_expect(drill, real.repair_error == 0,
                 "the repair of a rotten file \"%s\" fails: %s; expected a journal that opens",
                 ending, decree_error_text(real.repair_error));
    drill_expect(
        drill,
        tried.error == real.error && tried.repair_error == real.repair_error &&
            tried.sum == real.sum,
        "the repair of a rotten file \"%s\" has another result; expected that of its trial",
        ending);
}

void drill_journals(struct drill *drill)
{
    struct sim_node *node = &drill->cluster->nodes[drill_node(drill, 0)];
    struct read_outcome whole;
    struct disk *disk;
    int error = disk_new(&disk, 1);

    assert(error == 0);
    disk_copy(node->copy, node->disk);
    whole = folder_repair(drill, disk_fs(node->copy));
    for (unsigned i = 0; i < ROUNDS && drill_goes_on(drill); i++) {
        disk_copy(disk, node->copy);
        journals_round(drill, disk, whole.sum);
    }
    drill_expect(drill, whole.error == 0,
                 "a copy of the folder of node %u does not open: %s; expected its journal",
                 node->id, decree_error_text(whole.error));
    disk_free(disk);
}
