/* SPDX-License-Identifier: MIT */
/* host_recover.c -- makes a new cluster of one member; see RECOVERY in member_repair.h. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "directory.h"
#include "fs_trial.h"
#include "host_base.h"
#include "host_inside.h"
#include "loop_init.h"

/* The file with a restored cluster's first state shrinks to this size once a checkpoint has
 * replaced it. Only its SHA-256 stays. */
#define SHRUNK_BASE_BYTES 32u

/* ---- a machine that ignores everything; it cannot save, so checkpoint and journal stay ---- */

static void *ignore_command(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    (void)context, (void)slot, (void)data, (void)size;
    return NULL;
}

static void *ignore_load_begin(void *context)
{
    return context;
}

static int ignore_load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    (void)context, (void)load, (void)data, (void)size;
    return 0;
}

static int ignore_load_end(void *context, void *load, bool accept)
{
    (void)context, (void)load, (void)accept;
    return 0;
}

/* ---- the recovery of a stopped member ---- */

static int read_former_roster(struct fs *fs, const char *data_dir, struct roster *roster,
                              char *error_text)
{
    struct member_metadata *metadata = calloc(1, sizeof(*metadata));
    struct store_error failure;
    int error;

    if (metadata == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    error = start_read_metadata(fs, data_dir, metadata, &failure);
    memset(roster, 0, sizeof(*roster));
    if (error == 0 && !start_roster_is_guess(&metadata->roster))
        roster_copy(roster, &metadata->roster);
    free(metadata);
    if (error == 0 || error == DECREE_NOT_FOUND || error == DECREE_CORRUPT)
        return 0;
    return sentence_fail(error_text, error, "%s", failure.text);
}

static int describe_base(const struct directory *directory, struct host_member_options *members)
{
    uint8_t *data;
    size_t size;
    int error = directory_read(directory, HOST_BASE_NAME, SHRUNK_BASE_BYTES + 1, &data, &size);

    members->has_base = error == 0;
    members->lacks_base = error != 0 || size <= SHRUNK_BASE_BYTES;
    if (error == 0)
        free(data);
    return error == DECREE_NOT_FOUND ? 0 : error;
}

/* Fills in the missing host options of the member that is being recovered, from the files in its
 * data directory. */
static int describe_survivor(struct host_options *options,
                             uint64_t (*public_id)(const char *token, const char *name),
                             char *error_text)
{
    struct store_error store_error = {0};
    struct directory directory = {options->fs, options->data_dir, &store_error};
    char token[CLUSTER_IDENTITY_BYTES];
    struct identity identity;
    int error = identity_read(directory.fs, directory.path, &identity, &store_error);

    if (error == DECREE_NOT_FOUND)
        return sentence_fail(
            error_text, error,
            "%s is not the data directory of a member: it has no file " IDENTITY_NAME,
            directory.path);
    if (error == 0)
        error = describe_base(&directory, &options->members);
    if (error != 0)
        return sentence_fail(error_text, error, "%s", store_error.text);
    (void)snprintf(options->cluster.members[0].name, CLUSTER_NAME_BYTES, "%.253s",
                   identity.member_name);
    if (public_id != NULL && cluster_identity_read(identity.cluster_token, token) != 0)
        options->members.public_ids[0] = public_id(token, identity.member_name);
    return 0;
}

static void on_survivor_closed(void *context)
{
    (void)context; /* the loop ends by itself */
}

static int run_survivor(const struct host_options *options, struct host_recovery *recovery,
                        char *error_text)
{
    struct host *host;
    uv_loop_t loop;
    int error = loop_init(&loop);

    if (error != 0)
        return sentence_fail(error_text, DECREE_IO, "cannot make a loop: %s", uv_strerror(error));
    error = host_open(&host, &loop, options, error_text);
    if (error == 0) {
        recovery->log = engine_recovery(host->engine);
        roster_copy(&recovery->now, host_roster(host));
        host_close(host, on_survivor_closed, NULL);
    }
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    (void)uv_loop_close(&loop);
    return error;
}

/* The stopped member that is recovered. All pointers are borrowed. */
struct survivor {
    struct fs *fs;
    const char *data_dir;
    uint64_t (*public_id)(const char *token, const char *name); /* may be NULL */
    const struct logger *logger;                                /* may be NULL */
    const struct decree_machine *machine; /* NULL: the member's machine is not known */
    uint64_t leap;
    struct decree_value *(*recovery_command)(uint64_t leap); /* may be NULL */
    enum holder holder;                                      /* 0: the directory's own */
};

static int recover(const struct survivor *survivor, struct host_recovery *recovery,
                   char *error_text)
{
    struct host_options options = {
        .cluster = {.count = 1},
        .self = 1,
        .members = {.can_change = true, .force_new_cluster = true, .recovery_leap = survivor->leap},
        .data_dir = survivor->data_dir,
        .machine = {.context = recovery,
                    .apply = ignore_command,
                    .load_begin = ignore_load_begin,
                    .load_next = ignore_load_next,
                    .load_end = ignore_load_end},
        .exchange = {.recovery_command = survivor->recovery_command},
        .versions = {.is_stand_in = true},
        .is_offline = true,
        .fs = survivor->fs,
        .logger = survivor->logger,
    };
    int error = read_former_roster(survivor->fs, survivor->data_dir, &recovery->before, error_text);

    if (error == 0)
        error = describe_survivor(&options, survivor->public_id, error_text);
    if (error != 0)
        return error;
    options.members.holder = survivor->holder != 0
                                 ? survivor->holder
                                 : start_read_holder(survivor->fs, survivor->data_dir);
    if (survivor->machine != NULL)
        options.machine = *survivor->machine;
    else if (recovery->before.count != 0)
        options.members.has_base = (recovery->before.flags & ROSTER_HAS_BASE) != 0;
    return run_survivor(&options, recovery, error_text);
}

int host_try_recovery(struct fs *fs, const char *data_dir, const struct decree_machine *machine,
                      struct decree_value *(*recovery_command)(uint64_t leap),
                      struct host_recovery *recovery, char *error_text)
{
    const struct survivor survivor = {.fs = fs_trial_new(fs),
                                      .data_dir = data_dir,
                                      .machine = machine,
                                      .recovery_command = recovery_command};
    int error;

    if (survivor.fs == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    error = recover(&survivor, recovery, error_text);
    fs_trial_free(survivor.fs);
    return error;
}

/* Runs the recovery as a trial that changes no file, and then for real. A real recovery sets
 * damaged files aside before it knows whether it can succeed. The trial finds that out first, so
 * that a hopeless recovery leaves the files alone. */
static int try_and_recover(const struct survivor *survivor, struct host_recovery *recovery,
                           char *error_text)
{
    int error = host_try_recovery(survivor->fs, survivor->data_dir, NULL, NULL, recovery,
                                  error_text);

    return error != 0 ? error : recover(survivor, recovery, error_text);
}

int host_recover(const char *data_dir, uint64_t (*public_id)(const char *token, const char *name),
                 uint64_t leap, const struct logger *logger, struct host_recovery *recovery,
                 char *error_text)
{
    return try_and_recover(
        &(struct survivor){fs_system(), data_dir, public_id, logger, NULL, leap, NULL, 0}, recovery,
        error_text);
}

int host_recover_on(struct fs *fs, const char *data_dir, struct host_recovery *recovery,
                    char *error_text)
{
    return try_and_recover(
        &(struct survivor){.fs = fs, .data_dir = data_dir, .holder = HOLDER_PROGRAM}, recovery,
        error_text);
}
