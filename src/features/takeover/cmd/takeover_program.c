/* SPDX-License-Identifier: MIT */
/* takeover_program.c -- connects the takeover with the hooks of `decree serve`. */
#include "command_feature.h"
#include "owner_plan.h"
#include "serve_learners.h"
#include "takeover.h"

/* A process starts only one member, so its options can borrow these static values. */
static struct {
    struct takeover_record record;
    struct serve_learners learners;
    struct serve_founding founding;
} first_start;

static void add_learners(void *learners, struct host *host)
{
    serve_learners_turn(learners, host);
}

/* Reads the members that the takeover has agreed on, for the first start. */
static int read_heirs(struct serve_options *options, struct owner_folder *folder, char *ret_token,
                      char *error_text)
{
    struct takeover_record *record = &first_start.record;
    struct serve_founding *founding = &first_start.founding;
    struct folder_members *heirs = &folder->heirs;
    int error = takeover_record_read(record, options->data_dir, error_text);

    if (error != 0)
        return error;
    first_start.learners = (struct serve_learners){.view = &record->view};
    *founding = (struct serve_founding){.cluster_id = takeover_cluster_id(record->claim.cluster_id),
                                        .after_turn = add_learners,
                                        .context = &first_start.learners};
    takeover_founders(&record->view, &heirs->cluster, founding->member_ids);
    for (uint32_t i = 0; i < heirs->cluster.count; i++)
        heirs->self = founding->member_ids[i] == record->self_id ? i + 1 : heirs->self;
    if (heirs->self == 0)
        return sentence_fail(
            error_text, DECREE_CORRUPT,
            "the takeover in %.1000s is incomplete; remove that folder, and start again",
            options->data_dir);
    takeover_token(record->claim.cluster_id, ret_token);
    folder->heirs_are_running = record->role == TAKEOVER_NEWCOMER;
    options->founding = folder->heirs_are_running ? NULL : founding;
    return 0;
}

const struct command_feature takeover_program = {
    .hooks = {.inherit = takeover_run, .read_heirs = read_heirs, .guard_folder = takeover_guard}};
