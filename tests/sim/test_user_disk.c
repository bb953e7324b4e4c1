/* SPDX-License-Identifier: MIT */
/* test_user_disk.c -- the simulator passes a sound machine, and names each typical mistake. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include <decree/sim.h>

#include "applier_state.h"
#include "ledger.h"

/* This also serves the other tests of machines on disk, which are in the same program. */
int fsync(int descriptor)
{
    return decree_sim_fsync(descriptor);
}

static struct decree_sim_result result;
static unsigned lines_of_lost_files;

static int open_ledger(void *context, struct decree_sim *sim, uint32_t,
                       struct decree_machine *ret_machine)
{
    struct ledger *ledger = calloc(1, sizeof(*ledger));

    *ledger = (struct ledger){.path = decree_sim_folder(sim), .flaw = *(enum ledger_flaw *)context};
    *ret_machine = (struct decree_machine){
        .context = ledger, .digest = ledger_digest, .disk = &ledger_machine};
    return 0;
}

static void release(void *, void *state)
{
    free(state);
}

static size_t command(void *context, struct decree_sim *sim, uint32_t client, uint8_t *data,
                      size_t size)
{
    (void)context, (void)client;
    return (size_t)snprintf((char *)data, size, "%u", (unsigned)decree_sim_random(sim, 1000));
}

static void done(void *, struct decree_sim *sim, const struct decree_sim_outcome *outcome)
{
    if (outcome->error == 0 && !outcome->is_query &&
        outcome->result != &((struct ledger *)outcome->state)->count)
        decree_sim_fail(sim, "the result is not that of apply");
}

static void count_lines(void *, const char *line)
{
    lines_of_lost_files += strstr(line, "the machine's files are") != NULL;
}

static int run(enum ledger_flaw flaw, struct decree_sim_options options)
{
    options.context = &flaw;
    options.close = release;
    options.command = options.query = command;
    options.open = open_ledger;
    options.done = done;
    options.command_bytes_max = 16;
    return decree_sim_run(&options, &result);
}

static void a_sound_machine_passes(void **)
{
    if (run(LEDGER_SOUND, (struct decree_sim_options){.seeds = 10,
                                                      .trace = DECREE_SIM_TRACE_MACHINE,
                                                      .log = count_lines}) != 0)
        fail_msg("%s", result.text);
    print_message("%s\n", result.text);
    assert_true(result.transfers > 0 && result.saves > 0 && result.queries > 0 &&
                result.member_changes > 0);
    assert_true(lines_of_lost_files > 0);
}

static int open_empty(void *context, struct decree_position *ret_position)
{
    (void)context, (void)ret_position;
    return 0;
}

static void count_commands(void *context, struct runner_job *job)
{
    *(uint32_t *)context = ((struct machine_job *)job)->count;
}

/* Decides the slots 1 to 40, whose votes are the journal's records 1 to 40. Returns the size of
 * the first batch that is applied when the records up to `persisted` are durable. */
static uint32_t first_batch(decree_lsn persisted)
{
    struct decree_disk_machine machine = {.open = open_empty};
    struct view view = {.is_started = true, .versions = {1, 1}, .version = 1};
    struct replay_check replay = {.view = &view};
    struct applier applier = {.view = &view, .replay = &replay};
    uint32_t count = 0;

    applier_open(&applier,
                 &(struct engine_disk){.machine = &machine,
                                       .runner = {.context = &count, .start = count_commands}},
                 &(struct decree_machine_versions){.enter = NULL});
    for (decree_slot slot = 1; slot <= 40; slot++) {
        struct decree_record vote = {
            .type = DECREE_RECORD_ACCEPT,
            .pvalue = {.slot = slot, .command = {.origin = 2, .value = decree_value_copy("x", 1)}}};

        assert_true(applier_on_records(&applier, &vote, 1, slot));
        applier_on_command(&applier, &vote.pvalue, NULL, 0);
        decree_value_unref(vote.pvalue.command.value);
    }
    view.persisted = persisted;
    assert_int_equal(applier_is_due(&applier), persisted > 0);
    applier_turn(&applier);
    applier_close(&applier);
    return count;
}

/* The applier tracks only APPLIER_VOTES_MAX appends to the journal. It merges further ones, so
 * all of their commands wait until the last of them is durable. */
static void a_sound_applier_waits_for_durable_votes(void **)
{
    assert_int_equal(first_batch(0), 0);
    assert_int_equal(first_batch(3), 3);
    assert_in_range(first_batch(30), APPLIER_VOTES_MAX - 1, 30);
    assert_int_equal(first_batch(40), 40);
}

static int open_at_slot_5(void *, struct decree_position *ret_position)
{
    *ret_position = (struct decree_position){.slot = 5};
    return 0;
}

static void a_sound_applier_knows_which_checkpoints_its_files_have(void **)
{
    static const uint8_t at_5[APPLIER_HEAD_BYTES] = "DPOS\5", at_6[APPLIER_HEAD_BYTES] = "DPOS\6";
    struct decree_disk_machine machine = {.open = open_at_slot_5};
    struct view view = {.versions = {1, 1}, .version = 1};
    struct replay_check replay = {.view = &view};
    struct versions versions = {.view = &view};
    struct applier applier = {.view = &view, .replay = &replay, .versions = &versions};
    struct machine_exchange exchange = applier_exchange(&applier);

    applier_open(&applier, &(struct engine_disk){.machine = &machine},
                 &(struct decree_machine_versions){.enter = NULL});
    for (int i = 0; i < 2; i++) /* the files are not synced yet */
        assert_false(applier_prepare_checkpoint(&applier, at_5, sizeof(at_5)));
    applier_drain(&applier);
    assert_true(applier_prepare_checkpoint(&applier, at_5, sizeof(at_5)));
    assert_false(applier_prepare_checkpoint(&applier, at_6, sizeof(at_6)));
    assert_false(exchange.is_damaged(&applier));
    applier_on_checkpoint(&applier, (struct decree_position){.slot = 6});
    assert_true(exchange.is_damaged(&applier)); /* so the member may abstain */
    applier_close(&applier);
}

static void each_mistake_is_named(void **)
{
    static const struct {
        enum ledger_flaw flaw;
        const char *words;
    } cases[] = {{LEDGER_NEVER_SYNCS, "no fsync has reached the simulator"},
                 {LEDGER_SYNCS_NO_FILE, "was synced"},
                 {LEDGER_SYNCS_NO_NEW_NAME, "the folder without fsync"},
                 {LEDGER_POSITION_APART, "one atomic step"},
                 {LEDGER_TRUSTS_TORN_RECORDS, "open trusts a torn write"},
                 {LEDGER_KEEPS_TORN_END, "in place"},
                 {LEDGER_STORES_ONLY_SLOT, "store all of its bytes"},
                 {LEDGER_COUNTS_BATCHES, "differently in a batch"},
                 {LEDGER_SAVES_LATER_COMMANDS, "later applies leak into the save"},
                 {LEDGER_LOADS_IN_PLACE, "load_next"},
                 {LEDGER_RENAMES_BEFORE_SYNC, "load_end"},
                 {LEDGER_SYNCS_NO_RENAME, "made or renamed"},
                 {LEDGER_KEEPS_PEERS_POSITION, "store the given position"}};
    unsigned missed = 0;

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        int error = run(cases[i].flaw, (struct decree_sim_options){.nodes = 3});

        if (error == DECREE_CONFLICT && strstr(result.text, cases[i].words) != NULL)
            continue;
        missed++;
        print_message("mistake %d, '%s': %s\n", cases[i].flaw, cases[i].words, result.text);
    }
    assert_int_equal(missed, 0);
}

static char first_folder[600];

static int open_with_subfolder(void *context, struct decree_sim *sim, uint32_t node,
                               struct decree_machine *ret_machine)
{
    const char *folder = decree_sim_folder(sim);
    static char paths[DECREE_SIM_NODES_MAX + 1][600];

    if (first_folder[0] == '\0')
        (void)snprintf(first_folder, sizeof(first_folder), "%s", folder);
    (void)snprintf(paths[node], sizeof(paths[node]), "%s/sub", folder);
    (void)mkdir(paths[node], 0700);
    (void)open_ledger(context, sim, node, ret_machine);
    ((struct ledger *)ret_machine->context)->path = paths[node];
    return 0;
}

static void a_subfolder_is_named_and_deleted(void **)
{
    enum ledger_flaw flaw = LEDGER_SOUND;
    struct decree_sim_options options = {
        .context = &flaw, .close = release, .command = command, .open = open_with_subfolder};

    assert_int_equal(decree_sim_run(&options, &result), DECREE_CONFLICT);
    assert_non_null(strstr(result.text, "has a subfolder"));
    assert_int_not_equal(access(first_folder, F_OK), 0);
}

static int open_given(void *context, struct decree_sim *sim, uint32_t,
                      struct decree_machine *ret_machine)
{
    *ret_machine = *(struct decree_machine *)context;
    if (ret_machine->digest == nullptr)
        (void)decree_sim_folder(sim);
    return 0;
}

static void expect_mistake(struct decree_machine machine, const char *words)
{
    struct decree_sim_options options = {
        .context = &machine, .open = open_given, .command = command};

    assert_int_equal(decree_sim_run(&options, &result), DECREE_CONFLICT);
    assert_non_null(strstr(result.text, words));
}

static void wrong_options_are_explained(void **)
{
    struct decree_disk_machine files = ledger_machine;

    expect_mistake((struct decree_machine){.disk = &files}, "needs a digest");
    expect_mistake((struct decree_machine){.digest = ledger_digest, .disk = &files},
                   "decree_sim_folder()");
    files.load_end = NULL;
    expect_mistake((struct decree_machine){.disk = &files}, "load_end");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sound_applier_waits_for_durable_votes),
        cmocka_unit_test(a_sound_applier_knows_which_checkpoints_its_files_have),
        cmocka_unit_test(a_sound_machine_passes),
        cmocka_unit_test(each_mistake_is_named),
        cmocka_unit_test(a_subfolder_is_named_and_deleted),
        cmocka_unit_test(wrong_options_are_explained),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
