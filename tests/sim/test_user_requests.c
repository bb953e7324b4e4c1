/* SPDX-License-Identifier: MIT */
/* test_user_requests.c -- the simulator repeats requests, passes sound machines, and names the mistakes in results. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <decree/sim.h>

#include "ledger.h"

enum ticket_flaw { TICKETS_SOUND = 0, TICKETS_NAME_THE_NODE, TICKETS_KEEP_OLD_END };

/* Each command draws the next ticket. Its result is the ticket's number and the command, as a text. */
struct tickets {
    uint64_t drawn;
    enum ticket_flaw flaw;
    uint32_t node;
    char text[48];
};

static struct decree_sim_result result;

static void *tickets_apply(void *context, decree_slot, const uint8_t *data, uint32_t size)
{
    struct tickets *tickets = context;

    (void)snprintf(tickets->text, sizeof(tickets->text), "%u:%u:%.*s", (unsigned)++tickets->drawn,
                   tickets->flaw == TICKETS_NAME_THE_NODE ? tickets->node : 0, (int)size, data);
    return data[0] == '7' ? NULL : tickets->text;
}

static size_t tickets_result_size(void *context, const void *text)
{
    const struct tickets *tickets = context;

    return tickets->flaw == TICKETS_KEEP_OLD_END ? sizeof(tickets->text) : strlen(text) + 1;
}

static int tickets_save(void *context, void **ret_data, size_t *ret_size)
{
    *ret_size = sizeof(uint64_t);
    *ret_data = memcpy(malloc(*ret_size), context, *ret_size);
    return 0;
}

static int tickets_load(void *context, const void *data, size_t size)
{
    if (size != sizeof(uint64_t))
        return DECREE_CORRUPT;
    memcpy(context, data, size);
    return 0;
}

static int open_tickets(void *context, struct decree_sim *, uint32_t node,
                        struct decree_machine *ret_machine)
{
    struct tickets *tickets = malloc(sizeof(*tickets));

    *tickets = (struct tickets){.flaw = *(enum ticket_flaw *)context, .node = node};
    *ret_machine = (struct decree_machine){.context = tickets,
                                           .apply = tickets_apply,
                                           .result_size = tickets_result_size,
                                           .save = tickets_save,
                                           .load = tickets_load};
    return 0;
}

static void check_ticket(void *, struct decree_sim *sim, const struct decree_sim_outcome *outcome)
{
    const char *command = outcome->result == NULL ? NULL : strrchr(outcome->result, ':') + 1;

    if (outcome->error == 0 &&
        (outcome->data[0] == '7' ? command != NULL
                                 : command == NULL || strlen(command) != outcome->size ||
                                       memcmp(command, outcome->data, outcome->size) != 0))
        decree_sim_fail(sim, "the result is that of another command");
}

static size_t count_size(void *, const void *)
{
    return sizeof(uint64_t);
}

static int open_ledger(void *context, struct decree_sim *sim, uint32_t,
                       struct decree_machine *ret_machine)
{
    static struct decree_disk_machine with_recall;
    struct ledger *ledger = malloc(sizeof(*ledger));

    with_recall = ledger_machine;
    with_recall.recall = ledger_recall;
    *ledger = (struct ledger){.path = decree_sim_folder(sim), .flaw = *(enum ledger_flaw *)context};
    *ret_machine = (struct decree_machine){.context = ledger,
                                           .result_size = count_size,
                                           .digest = ledger_digest,
                                           .disk = &with_recall};
    return 0;
}

static void release(void *, void *state)
{
    free(state);
}

static size_t command(void *, struct decree_sim *sim, uint32_t, uint8_t *data, size_t size)
{
    return (size_t)snprintf((char *)data, size, "%llu",
                            (unsigned long long)decree_sim_random(sim, 0) >>
                                decree_sim_random(sim, 64));
}

static int run(struct decree_sim_options options)
{
    options.close = release;
    options.command = command;
    options.command_bytes_max = 24;
    return decree_sim_run(&options, &result);
}

static int run_tickets(enum ticket_flaw flaw, uint64_t seeds)
{
    return run((struct decree_sim_options){
        .context = &flaw, .open = open_tickets, .done = check_ticket, .seeds = seeds});
}

static int run_ledger(enum ledger_flaw flaw, uint64_t seeds)
{
    return run((struct decree_sim_options){.context = &flaw, .open = open_ledger, .seeds = seeds});
}

static void expect_pass(int error)
{
    if (error != 0)
        fail_msg("%s", result.text);
    assert_true(result.repeated > result.commands / 4);
    assert_true(result.commands > 4 * result.unknown);
    assert_true(result.crashes > 0 && result.transfers > 0);
}

static void expect_failure(int error, const char *words)
{
    assert_int_equal(error, DECREE_CONFLICT);
    if (strstr(result.text, words) == NULL)
        fail_msg("%s", result.text);
}

static void a_sound_machine_in_memory_passes(void **)
{
    expect_pass(run_tickets(TICKETS_SOUND, 20));
}

static void a_sound_machine_on_disk_passes(void **)
{
    expect_pass(run_ledger(LEDGER_SOUND, 8));
}

static void a_result_that_names_the_node_is_found(void **)
{
    expect_failure(run_tickets(TICKETS_NAME_THE_NODE, 1), "the result differs");
}

static void a_result_with_bytes_of_an_earlier_one_is_found(void **)
{
    expect_failure(run_tickets(TICKETS_KEEP_OLD_END, 20), "a text's old end");
    assert_non_null(strstr(result.text, "result_size"));
}

static void a_machine_that_stores_only_awaited_results_is_found(void **)
{
    expect_failure(run_ledger(LEDGER_STORES_AWAITED_RESULTS, 8), "awaited or not");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_sound_machine_in_memory_passes),
        cmocka_unit_test(a_sound_machine_on_disk_passes),
        cmocka_unit_test(a_result_that_names_the_node_is_found),
        cmocka_unit_test(a_result_with_bytes_of_an_earlier_one_is_found),
        cmocka_unit_test(a_machine_that_stores_only_awaited_results_is_found),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
