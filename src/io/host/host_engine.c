/* SPDX-License-Identifier: MIT */
/* host_engine.c -- derives the settings of the engine, for its log and its registers, from the
 * options of the host. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine_registers.h"
#include "fs_util.h"
#include "host_base.h"
#include "host_inside.h"
#include "library_parts.h"
#include "os.h"
#include "random_seed.h"
#include "register_backup.h"
#include "spinner.h"
#include "time_units.h"
#include "user_transport.h"

static bool host_has_registers(const struct host_options *options)
{
    return LIBRARY_HAS_REGISTERS && !options->without_registers;
}

/* The wall clock is read first. If the process is stopped between the two, the time comes out too early, which ends no lease. */
static int64_t wall_offset_us(void *)
{
    int64_t wall_ms = os_wall_ms();

    return wall_ms * 1000 - (int64_t)(uv_hrtime() / 1000);
}

/* ---- the registers of a restored member ---- */

/* The registers are part of the restored state (the base). Each start loads them from the base
 * before it reads the journal, until the first checkpoint replaces the base. From then on the
 * journal has the registers, because each checkpoint writes all of them to the journal again.
 */

#define PORTION_BYTES ((size_t)256 << 10)

static int seed_from_file(struct fs *fs, int file, struct register_seeding *seeding,
                          uint8_t *portion)
{
    struct register_totals totals;

    for (uint64_t at = 0;;) {
        ssize_t size = fs_read_all(fs, file, portion, PORTION_BYTES, at);
        int error = size < 0 ? DECREE_IO : 0;

        if (size == 0)
            return register_seeding_end(seeding, &totals) ? 0 : DECREE_CORRUPT;
        if (error == 0)
            error = register_seeding_add(seeding, portion, (size_t)size);
        if (error != 0)
            return error;
        at += (uint64_t)size;
    }
}

/* Loads the registers that a restored member begins with, after the engine is opened. Errors: IO,
 * NOMEM, CORRUPT, VERSION. */
static int host_seed_registers(struct host *host, const struct host_start *start)
{
    const struct host_options *options = &start->options;
    bool is_export = start->base.slot != 0;
    struct register_seeding *seeding;
    char path[FS_PATH_MAX];
    uint8_t *portion;
    int file, error;

    if (!options->members.has_base || (options->members.lacks_base && !is_export) ||
        !host_has_registers(options) || options->data_dir == NULL)
        return 0;
    fs_path(path, options->data_dir, REGISTER_BACKUP_NAME);
    error = host->fs->ops->open(host->fs, path, FS_OPEN_READ, &file);
    if (error != 0)
        return error == -ENOENT ? 0 : DECREE_IO;
    if (is_export && !host_base_has_registers(host)) {
        host->fs->ops->close(host->fs, file);
        return 0;
    }
    seeding = register_seeding_new(engine_register_core(host->engine));
    portion = malloc(PORTION_BYTES);
    error = seeding == NULL || portion == NULL ? DECREE_NOMEM
                                               : seed_from_file(host->fs, file, seeding, portion);
    free(portion);
    register_seeding_free(seeding);
    host->fs->ops->close(host->fs, file);
    return error;
}

/* ---- the settings ---- */

/* A node without a disk keeps this much of the log, because its peers can catch up only from
 * its memory. */
#define VOLATILE_LOG_BYTES_MAX (64u << 20)
#define REGISTER_VALUE_BYTES_MAX (1u << 20)
/* A register's records and messages need this many bytes beside the value, for the key and some
 * numbers. */
#define REGISTER_OVERHEAD_BYTES (DECREE_REGISTER_KEY_BYTES_MAX + 1024u)

static uint32_t smaller(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

/* Returns the largest frame of a user's own transport. The result is 0 if it has no limit, and for
 * all other transports. */
static uint32_t frame_bytes_max(const struct host_options *options)
{
    return options->transport == NULL ? 0 : user_transport_frame_bytes_max(options->transport);
}

uint32_t host_register_bytes_max(const struct host_options *options)
{
    uint32_t bytes = smaller(options->value_bytes_max, REGISTER_VALUE_BYTES_MAX);
    uint32_t frame_bytes = frame_bytes_max(options);

    if (!host_has_registers(options))
        return 0;
    if (frame_bytes != 0 && frame_bytes < 2 * REGISTER_OVERHEAD_BYTES)
        return smaller(bytes, frame_bytes / 2);
    return frame_bytes == 0 ? bytes : smaller(bytes, frame_bytes - REGISTER_OVERHEAD_BYTES);
}

uint32_t host_record_bytes_max(const struct host *host, const struct host_options *options)
{
    uint32_t of_register = host->register_value_bytes_max + REGISTER_OVERHEAD_BYTES;

    return options->value_bytes_max > of_register ? options->value_bytes_max : of_register;
}

/* Called after messages were sent. It may yield the CPU core, because the receiver may be a
 * process on this machine that waits for the same core. */
static void host_on_passed_on(void *context)
{
    (void)spinner_offer(((struct host *)context)->spinner);
}

static int open_engine(struct host *host, const struct host_options *options,
                       const decree_node_id *members, const struct engine_members_config *changing)
{
    struct decree_registers_config registers = {
        .self = options->self,
        .members = members,
        .member_count = options->cluster.count,
        .prepare_quorum = options->prepare_quorum,
        .vote_quorum = options->vote_quorum,
        .value_bytes_max = host->register_value_bytes_max,
        .keep_versions = options->register_versions,
    };
    struct engine_config config = {
        .core = {.self = options->self,
                 .members = members,
                 .member_count = options->cluster.count,
                 .prepare_quorum = options->prepare_quorum,
                 .vote_quorum = options->vote_quorum,
                 .value_bytes_max = options->value_bytes_max,
                 .message_bytes_max = frame_bytes_max(options),
                 .log_bytes_max = options->data_dir == NULL ? VOLATILE_LOG_BYTES_MAX
                                                            : options->memory.log_bytes,
                 .proposal_bytes_max = options->memory.proposal_bytes,
                 .heartbeat_every_ns = options->heartbeat_ms * MS_NS,
                 .suspect_after_ns = options->election_ms * MS_NS,
                 .scout_on_demand = options->scout_on_demand,
                 .trace = host_on_trace,
                 .context = host},
        .side = host_has_registers(options) ? &(struct side_config){.registers = registers} : NULL,
        .members = changing,
        .vote_bytes_max = options->memory.vote_bytes,
        .machine = options->machine,
        .exchange = options->exchange,
        .hooks = {.context = host,
                  .on_decision = options->failpoints != NULL ? host_on_decision : NULL,
                  .on_passed_on = options->spinner != NULL ? host_on_passed_on : NULL,
                  .on_trouble = host_on_trouble,
                  .on_checkpoint = host_on_checkpoint,
                  .on_checkpoint_refused = host_on_checkpoint_refused,
                  .on_difference = host_on_difference,
                  .on_transfer_begin = host_on_transfer_begin,
                  .on_transfer = host_on_transfer},
    };

    config.pages = options->pages;
    config.sessions_max = options->sessions_max;
    config.announces_promptly = options->announces_promptly;
    config.peers_poll = options->peers_poll;
    config.recovery_leap = options->members.recovery_leap;
    /* A node with a data directory keeps only recent slots in memory, unless the owner has set
     * log_bytes. Its log then reuses a few pages of memory, instead of touching 16 MiB of new
     * ones. */
    config.keeps_recent = options->data_dir != NULL && options->memory.log_bytes == 0;
    if (options->carrier != NULL)
        config.core.log_slots_max = options->carrier->log_slots_max;
    config.versions = options->versions;
    config.wall.offset_us = wall_offset_us;
    config.disk.machine = options->disk_machine;
    config.disk.wake_at = options->disk_machine != nullptr ? options->machine.wake_at : nullptr;
    config.disk.context = options->machine.context;
    if (options->machine_threads != NULL)
        config.disk.runner = machine_lane_init(&host->lane, options->machine_threads,
                                               host_common_wake, &host->common);
    config.core.seed = random_seed();
    registers.seed = ~config.core.seed;
    return engine_open(&host->engine, &config);
}

static bool host_may_promote(void *context, const struct roster_member *member)
{
    const struct host *host = context;

    return host->members.may_promote(host->members.context, member);
}

int host_open_engine(struct host *host, const struct host_start *start)
{
    const struct host_options *options = &start->options;
    struct engine_members_config changing = {
        .metadata = &start->run.plan.metadata,
        .contact = &start->contact,
        .folder = host->common.disk == NULL ? random_seed() | 1
                                            : disk_journal_folder_id(host->common.disk),
        .numbers = engine_numbers_draw(random_seed()),
        .is_volatile = host->common.disk == NULL,
        .machine_slot = start->run.machine_slot,
        .lacks_base = options->members.lacks_base,
        .base_slot = start->base.slot,
        .lacks_part = options->members.lacks_part ||
                      (!LIBRARY_HAS_REGISTERS && !options->without_registers),
        .has_open_port = options->members.has_open_port,
        .saves_slots = options->members.saves_slots,
        .founds_by_quorum = options->members.founds_by_quorum || options->carrier != NULL,
        .keeps_term = options->members.public_id != 0,
        .rank = options->members.rank,
        .compares = true,
        .on_event = host_on_event,
        .may_promote = options->members.may_promote != NULL ? host_may_promote : NULL,
        .context = host,
    };
    decree_node_id members[DECREE_MEMBERS_MAX];
    int error;

    for (uint32_t i = 0; i < options->cluster.count; i++)
        members[i] = i + 1;
    error = open_engine(host, options, members, options->members.can_change ? &changing : NULL);
    if (error != 0)
        return error;
    engine_set_checks(host->engine, &options->checks);
    return host_seed_registers(host, start);
}
