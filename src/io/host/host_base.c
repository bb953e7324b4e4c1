/* SPDX-License-Identifier: MIT */
/* host_base.c -- founds a cluster from an export; see host_base.h. */
#include "host_base.h"

#include <stdlib.h>

#include "applier_founding.h"
#include "bytes.h"
#include "checkpoint.h"
#include "checksum.h"
#include "directory.h"
#include "export_file.h"
#include "fs_util.h"
#include "host_inside.h"
#include "library_parts.h"
#include "loader.h"
#include "register_backup.h"

#define BASE_MAGIC "DEXP"
#define BASE_BYTES 32u
#define BASE_LEAP_SLOTS UINT64_C(1000000000)

/* ---- finding ---- */

/* Errors: NOT_FOUND; CORRUPT, also for the file of a server. */
static int base_read(const struct directory *directory, struct host_base *base)
{
    struct reader reader;
    uint8_t *data;
    size_t size;
    int error = directory_read(directory, HOST_BASE_NAME, BASE_BYTES + 1, &data, &size);

    if (error != 0)
        return error;
    reader_init(&reader, data, size);
    (void)read_bytes(&reader, strlen(BASE_MAGIC));
    base->version = read_u32(&reader);
    base->sum = read_u64(&reader);
    base->slot = read_u64(&reader);
    if (size != BASE_BYTES || memcmp(data, BASE_MAGIC, strlen(BASE_MAGIC)) != 0 ||
        read_u64(&reader) != checksum(data, BASE_BYTES - sizeof(uint64_t), 0)) {
        *base = (struct host_base){};
        error = store_error_set(directory->error, DECREE_CORRUPT, 0,
                                "%s/" HOST_BASE_NAME " is damaged; copy it from another founder",
                                directory->path);
    }
    free(data);
    return error;
}

static int base_write(const struct directory *directory, const struct host_base *base)
{
    uint8_t data[BASE_BYTES];
    struct writer writer;

    writer_init(&writer, data, sizeof(data));
    write_bytes(&writer, BASE_MAGIC, strlen(BASE_MAGIC));
    write_u32(&writer, base->version);
    write_u64(&writer, base->sum);
    write_u64(&writer, base->slot);
    write_u64(&writer, checksum(data, BASE_BYTES - sizeof(uint64_t), 0));
    return directory_replace(directory, HOST_BASE_NAME, data, sizeof(data));
}

static int base_check_program(const struct host_options *options, const struct export_head *head,
                              char *error_text)
{
    struct version_range range = versions_range(&options->versions);
    const char *kind = program_kind_misfit(head->program, options->members.program);

    if (kind != nullptr)
        return sentence_fail(error_text, DECREE_IDENTITY,
                             "'%.500s' is the export of a %s, and can found only a %s",
                             options->found_from, kind, kind);
    if (head->is_on_disk != (options->disk_machine != nullptr))
        return sentence_fail(error_text, DECREE_IDENTITY,
                             "'%.500s' is of another program, whose machine is %s",
                             options->found_from, head->is_on_disk ? "on disk" : "in memory");
    if (!head->is_on_disk && options->machine.load_begin == nullptr)
        return sentence_fail(error_text, DECREE_INVALID,
                             "found_from needs a machine that can save and load its state");
    if (!version_range_has(range, head->version))
        return sentence_fail(
            error_text, DECREE_VERSION,
            "'%.500s' has version %u of the machine, and this program has the versions %u to %u; "
            "use a program that has version %u",
            options->found_from, head->version, range.oldest, range.newest, head->version);
    return 0;
}

static int base_refuse_used(const struct host_options *options, char *error_text)
{
    return sentence_fail(
        error_text, DECREE_IDENTITY,
        "%.400s belongs to a cluster that was not founded from '%.400s', and stays as it is. To found "
        "a new cluster, use an empty data_dir; to go on with this one, leave out found_from",
        options->data_dir, options->found_from);
}

/* Reads options.found_from for a directory without base.snapshot, unless its member has joined. */
static int base_choose(const struct directory *directory, struct host_start *start,
                       char *error_text)
{
    const struct host_options *options = &start->options;
    struct export_file file;
    struct identity identity;
    bool has_run = false;
    int error = identity_read(directory->fs, directory->path, &identity, directory->error);

    if (options->members.join || (error == 0 && roster_added_in(identity.member_id) != 0))
        return 0;
    if (directory_has(directory, MEMBERS_NAME, &has_run) == 0 && has_run)
        return base_refuse_used(options, error_text);
    error = export_file_read(options->found_from, nullptr, nullptr, &file, error_text);
    if (error == 0)
        error = base_check_program(options, &file.head, error_text);
    if (error == 0)
        start->base = (struct host_base){.sum = file.sum,
                                         .slot = file.head.slot + BASE_LEAP_SLOTS,
                                         .version = file.head.version,
                                         .is_due = true,
                                         .head = file.head};
    return error;
}

static void base_warn_of_other_file(const struct host *host, const struct host_start *start)
{
    char unused[SENTENCE_BYTES];
    struct export_file file;

    if (export_file_peek(start->options.found_from, &file, unused) == 0 &&
        file.sum != start->base.sum)
        log_warn(host->logger, "export_not_loaded",
                 "node=%s reason=\"the data directory has its state already, which began with "
                 "another file than found_from\" hint=\"a new cluster needs empty directories\"",
                 host->name);
}

int host_base_find(struct host *host, struct host_start *start, char *error_text)
{
    struct host_options *options = &start->options;
    enum refusal_wording wording = options->members.wording;
    struct store_error failure = {};
    const struct directory directory = {host->fs, host->data_dir, &failure};
    struct host_base *base = &start->base;
    int error;

    if (host->data_dir == nullptr && options->found_from != nullptr)
        return sentence_fail(error_text, DECREE_INVALID, "found_from needs a data_dir");
    if ((wording != REFUSAL_IN_LIBRARY && wording != REFUSAL_IN_GROUP && !options->is_offline) ||
        directory_check_path(&directory) != 0)
        return 0;
    error = base_read(&directory, base);
    if ((error == DECREE_CORRUPT || options->found_from != nullptr) &&
        start_read_holder(host->fs, host->data_dir) == HOLDER_SERVER)
        return 0; /* The start refuses that directory. */
    if (error == DECREE_CORRUPT && !options->is_offline)
        return sentence_fail(error_text, error, "%s", failure.text);
    if (options->found_from != nullptr && error == 0)
        base_warn_of_other_file(host, start);
    else if (options->found_from != nullptr &&
             (error = base_choose(&directory, start, error_text)) != 0)
        return error;
    if (base->slot == 0)
        return 0;
    options->members.has_base = options->members.lacks_base = true;
    host->members.base_sum = options->members.base_sum = base->sum;
    return 0;
}

/* ---- installing ---- */

struct installation {
    struct host *host;
    struct host_start *start;
    char *error_text;
    struct store_error failure;
    struct byte_buffer annex;
    struct checkpoint_writer checkpoint;
    bool has_head;
    struct applier_founding *disk; /* NULL for a machine in memory */
    int registers;                 /* base.registers, or -1 */
    uint64_t registers_bytes;
};

static int install_check(const struct installation *install, int error)
{
    return error == 0 ? 0 : sentence_fail(install->error_text, error, "%s", install->failure.text);
}

static int install_check_registers(struct installation *install, int result)
{
    return result == 0 ? 0
                       : install_check(install, fs_fail(&install->failure, result,
                                                        "write " REGISTER_BACKUP_NAME " in",
                                                        install->host->data_dir));
}

static int install_check_machine(const struct installation *install, int error)
{
    return error == 0 ? 0
                      : sentence_fail(install->error_text, error,
                                      "the machine cannot begin with '%.500s': %s",
                                      install->start->options.found_from,
                                      applier_founding_reason(install->disk));
}

static int install_open_core(const struct host_start *start, struct decree_paxos **ret_paxos)
{
    const struct roster *roster = &start->run.plan.metadata.roster;
    decree_node_id ids[DECREE_MEMBERS_MAX];

    for (uint32_t i = 0; i < roster->founders; i++)
        ids[i] = i + 1;
    return decree_paxos_open(
        ret_paxos, &(struct decree_config){.self = 1,
                                           .members = ids,
                                           .member_count = roster->founders,
                                           .prepare_quorum = roster->first_quorums.prepare,
                                           .vote_quorum = roster->first_quorums.vote});
}

static int install_make_head(const struct installation *install, struct decree_value **ret_head)
{
    const struct host_base *base = &install->start->base;
    const struct byte_buffer *bytes = &install->annex;
    struct decree_paxos *paxos = nullptr;
    struct annex annex = {};
    int error = bytes->failed ? DECREE_NOMEM : install_open_core(install->start, &paxos);

    if (error == 0 && bytes->size > 0)
        error = annex_read(&annex, bytes->data, bytes->size);
    if (error == 0)
        *ret_head = loader_found_head(
            &(struct head_parts){.paxos = paxos,
                                 .annex = &annex,
                                 .machine_slot = install->disk != nullptr ? &base->slot : nullptr,
                                 .position = install->disk != nullptr ? base->slot : 0,
                                 .version = base->version},
            base->slot);
    annex_release(&annex);
    decree_paxos_close(paxos);
    return error == 0 && *ret_head == nullptr ? DECREE_NOMEM : error;
}

/* Writes the checkpoint's head, unless that is done. Call it when the annex is complete. */
static int install_head(struct installation *install)
{
    struct decree_value *head = nullptr;
    int error;

    if (install->has_head)
        return 0;
    install->has_head = true;
    error = install_make_head(install, &head);
    if (error != 0)
        return sentence_fail(install->error_text, error, "cannot load the sessions of '%.500s': %s",
                             install->start->options.found_from, decree_error_text(error));
    error = checkpoint_writer_add(&install->checkpoint, head->data, head->size, &install->failure);
    decree_value_unref(head);
    return install_check(install, error);
}

static int install_registers(struct installation *install, const uint8_t *data, size_t size)
{
    struct fs *fs = install->host->fs;
    char path[FS_PATH_MAX];
    int result = 0;

    if (!LIBRARY_HAS_REGISTERS && !install->start->options.without_registers)
        return sentence_fail(install->error_text, DECREE_VERSION,
                             "'%.500s' has registers, but " LIBRARY_LACKS("registers"),
                             install->start->options.found_from);
    fs_path(path, install->host->data_dir, REGISTER_BACKUP_NAME);
    if (install->registers < 0)
        result = fs->ops->open(fs, path, FS_OPEN_CREATE, &install->registers);
    if (result == 0)
        result = fs_write_all(fs, install->registers, data, size, install->registers_bytes);
    install->registers_bytes += size;
    return install_check_registers(install, result);
}

static int install_take(void *context, enum export_part part, const uint8_t *data, size_t size)
{
    struct installation *install = context;
    int error;

    if (part == EXPORT_ANNEX) {
        install->annex.failed |= install->annex.size > ANNEX_BYTES_MAX;
        byte_buffer_append(&install->annex, data, size);
        return 0;
    }
    if ((error = install_head(install)) != 0)
        return error;
    if (part == EXPORT_SIDE)
        return install_registers(install, data, size);
    if (install->disk != nullptr)
        return install_check_machine(install, applier_founding_add(install->disk, data, size));
    return install_check(
        install, checkpoint_writer_add(&install->checkpoint, data, size, &install->failure));
}

static int install_begin(struct installation *install)
{
    const struct host_options *options = &install->start->options;
    const struct host_base *base = &install->start->base;
    struct disk_journal *journal = install->host->common.disk;
    struct checkpoint_place place;
    int error;

    disk_journal_checkpoint_place(journal, &place);
    error = install_check(install,
                          checkpoint_writer_open(&install->checkpoint, &place, &install->failure));
    if (error != 0 || options->disk_machine == nullptr)
        return error;
    install->disk = applier_founding_new(
        options->disk_machine, options->machine.context, &options->versions.machine, base->version,
        (struct decree_position){base->slot, base->sum, disk_journal_folder_id(journal)});
    return install->disk == nullptr
               ? sentence_explain(install->error_text, DECREE_NOMEM)
               : install_check_machine(install, applier_founding_begin(install->disk));
}

static int install_end(struct installation *install)
{
    struct host *host = install->host;
    const struct directory directory = {host->fs, host->data_dir, &install->failure};
    uint8_t position[APPLIER_HEAD_BYTES];
    struct checkpoint_header header;
    int error = install_head(install);

    if (error == 0 && install->registers >= 0)
        error = install_check_registers(install, host->fs->ops->sync(host->fs, install->registers));
    if (error == 0 && install->disk != nullptr)
        error = install_check_machine(install, applier_founding_end(install->disk, position));
    if (error != 0)
        return error;
    if (install->disk != nullptr)
        error = checkpoint_writer_add(&install->checkpoint, position, sizeof(position),
                                      &install->failure);
    if (error == 0)
        error = checkpoint_writer_finish(&install->checkpoint, 1, &header, &install->failure);
    return install_check(install,
                         error != 0 ? error : base_write(&directory, &install->start->base));
}

static int install_files(struct installation *install)
{
    const char *path = install->start->options.found_from;
    struct export_file file;
    int error = install_begin(install);

    if (error == 0)
        error = export_file_read(path, install_take, install, &file, install->error_text);
    if (error == 0 && file.sum != install->start->base.sum)
        error = sentence_fail(install->error_text, DECREE_IO,
                              "'%.500s' was replaced while it was read; try again", path);
    if (error == 0)
        error = install_end(install);
    checkpoint_writer_abandon(&install->checkpoint);
    byte_buffer_release(&install->annex);
    if (install->disk != nullptr)
        applier_founding_free(install->disk);
    if (install->registers >= 0)
        install->host->fs->ops->close(install->host->fs, install->registers);
    return error;
}

int host_base_install(struct host *host, struct host_start *start, char *error_text)
{
    struct start_plan *plan = &start->run.plan;
    struct host_base *base = &start->base;

    if (base->slot == 0 || roster_added_in(plan->id) != 0)
        return 0;
    if (plan->metadata.roster.protocol < PROTOCOL_0_7)
        plan->metadata.roster.protocol = PROTOCOL_0_7;
    if (plan->metadata.roster.identity == 0 && base->version > 1)
        plan->metadata.roster.machine_version = base->version;
    if (!base->is_due)
        return 0;
    if (!plan->metadata.fresh)
        return base_refuse_used(&start->options, error_text);
    base->is_begun = true;
    return install_files(&(struct installation){
        .host = host, .start = start, .error_text = error_text, .registers = -1});
}

/* ---- after the directory is read ---- */

static int base_check_digest(const struct host_start *start, char *error_text)
{
    const struct engine_checks *checks = &start->options.checks;
    const struct export_head *head = &start->base.head;
    uint64_t digest;

    if (head->digest == 0 || checks->digest == nullptr || checks->kind != head->digest_kind)
        return 0;
    digest = checks->digest(checks->context);
    if (digest == 0 || digest == head->digest)
        return 0;
    return sentence_fail(
        error_text, DECREE_IDENTITY,
        "the state that the machine has loaded from '%.500s' has another digest than the exported one, so "
        "the file is of another program, or load loses something. If only the digest has changed, raise its version",
        start->options.found_from);
}

/* The file "members" goes first. Without it, a start that finds the rest begins again. */
static void base_remove(struct host *host)
{
    struct store_error failure;
    const struct directory directory = {host->fs, host->data_dir, &failure};

    if (directory_remove(&directory, MEMBERS_NAME) != 0 ||
        directory_remove(&directory, HOST_BASE_NAME) != 0 ||
        directory_remove(&directory, REGISTER_BACKUP_NAME) != 0)
        return;
    fs_remove_numbered(host->fs, host->data_dir, CHECKPOINT_ENDING, UINT64_MAX);
    host->erases_folder = true;
}

/* Checkpoints are permitted only now. Until then, an interrupted start finds an unused directory. */
int host_base_finish(struct host *host, struct host_start *start, int error, char *error_text)
{
    struct store_error failure;

    if (error == 0 && start->base.is_begun)
        error = base_check_digest(start, error_text);
    if (error == 0 && start->base.slot != 0 &&
        (error = disk_journal_permit_checkpoints(host->common.disk, &failure)) != 0)
        (void)sentence_fail(error_text, error, "%s", failure.text);
    if (error != 0 && start->base.is_begun)
        base_remove(host);
    return error;
}

/* A checkpoint that the member writes itself appends all registers to the journal, and replaces its first records. */
bool host_base_has_registers(const struct host *host)
{
    struct store_error failure;
    const struct directory directory = {host->fs, host->data_dir, &failure};
    struct checkpoint_reader reader = {};
    struct checkpoint_place place;
    uint64_t number = 0;
    bool is_replaced;

    disk_journal_checkpoint_place(host->common.disk, &place);
    is_replaced = checkpoint_find(host->fs, host->data_dir, &number, &failure) == 0 &&
                  number != 0 && checkpoint_reader_open(&reader, &place, number, &failure) == 0 &&
                  reader.header.first_lsn > 1;
    checkpoint_reader_close(&reader);
    if (is_replaced && host->fs->ops->sync_directory(host->fs, host->data_dir) == 0)
        (void)directory_remove(&directory, REGISTER_BACKUP_NAME);
    return !is_replaced;
}
