/* SPDX-License-Identifier: MIT */
/* test_engine_runs.c -- two runs of the member n5, as its peers see them. The runs take turns at n5's
 * address, and the other one is frozen meanwhile. */
#include "catch_up.h"
#include "engine_inside.h"
#include "engine_registers.h"
#include "stream_bed.h"

#define COPYS_LEAP 500u

static struct node other;
static uint16_t second_port; /* if not 0, the second run has another address */
static uint64_t first_run, reported_run;
static struct member_message kept_greeting; /* the latest from n5 to n1 */

static void note_event(void *, const struct engine_event *event)
{
    if (event->type == ENGINE_EVENT_PEER_RUNS_TWICE)
        reported_run = event->slot;
}

static void configure(struct engine_config *config, struct engine_members_config *members)
{
    static const struct side_config side = {.registers.requests_max = 16};
    static struct roster_contact moved = {.name = "n5", .host = "elsewhere"};

    moved.port = second_port;
    if (second_port != 0)
        members->contact = &moved;
    config->side = &side;
    config->core.seed += other.engine != NULL ? 100 : 0;
    members->numbers.ballots = other.engine != NULL ? COPYS_LEAP : 0;
    members->on_event = note_event;
}

static uint64_t counted_run(void)
{
    return engine_progress(nodes[0].engine, 5).run;
}

static uint16_t port_of_n5(void)
{
    return roster_find(engine_roster(nodes[0].engine), 5)->contact.port;
}

static int start_cluster(void **state)
{
    other = (struct node){.engine = NULL};
    reported_run = second_port = 0;
    kept_greeting = (struct member_message){.to = 0};
    on_open = configure;
    (void)start_all(state);
    engine_campaign(nodes[0].engine);
    run(SECOND_NS);
    propose(3);
    run(SECOND_NS);
    first_run = counted_run();
    return 0;
}

static int stop_cluster(void **state)
{
    release_node(&other);
    member_message_drop(&kept_greeting);
    return stop_all(state);
}

static void swap_runs(void)
{
    struct node running = *n5;

    *n5 = other;
    other = running;
}

/* Starts a second run on a copy of all records, and gives it the address. */
static void start_copy(bool needs_repair)
{
    struct journal_members kept;

    other = copy_node(n5);
    n5->commands = 0;
    n5->metadata = other.engine->view.metadata;
    if (needs_repair)
        metadata_require_repair(&n5->metadata);
    open_engine(n5);
    for (decree_lsn i = 0; i < n5->records; i++)
        assert_int_equal(engine_restore(n5->engine, &n5->kept_records[i]), 0);
    assert_int_equal(engine_prepare(n5->engine, &kept), 0);
    decree_value_unref(kept.contents);
    engine_start(n5->engine, &n5->journal, other.engine->transport);
}

static bool is_greeting_of_n5(const struct letter *letter)
{
    return letter->message.from == 5 && letter->of_member.type == MEMBER_GREETING;
}

static void keep_greeting(struct letter *letter)
{
    if (!is_greeting_of_n5(letter) || letter->message.to != 1)
        return;
    member_message_drop(&kept_greeting);
    kept_greeting = letter->of_member;
    decree_value_ref(kept_greeting.value);
}

static void catch_greeting(void)
{
    on_letter = keep_greeting;
    RUN_UNTIL(kept_greeting.to != 0);
    on_letter = NULL;
}

/* Delivers the kept greeting in each step, and checks that it never changes the run that counts. */
static void repeat_greeting(unsigned seconds)
{
    uint64_t before = counted_run();

    for (uint64_t end_ns = now_ns + seconds * SECOND_NS; now_ns < end_ns; run(STEP_NS)) {
        deliver_of_member(&kept_greeting);
        assert_int_equal(counted_run(), before);
    }
}

static void a_copy_that_hears_nothing_is_named_and_disturbs_nobody(void **)
{
    second_port = 7;
    start_copy(false);
    catch_greeting();
    swap_runs();
    repeat_greeting(7);
    assert_int_not_equal(port_of_n5(), second_port);
    assert_int_equal(counted_run(), first_run);
    assert_int_equal(reported_run, other.engine->view.run);
    nodes[2].is_cut_off = n4->is_cut_off = true;
    propose(1);
}

/* Delivers a message of the log from n5 to n1, without an extra. */
static void deliver_bare(struct decree_message message)
{
    const struct transport_sink *sink = engine_transport_sink(nodes[0].engine);

    message.from = 5;
    message.to = 1;
    sink->message(sink->context,
                  &(struct peer_message){.protocol = PEER_PAXOS, .u.paxos = &message});
}

static const struct peer *n5_at_n1(void)
{
    return peers_find(&nodes[0].engine->peers, 5);
}

/* PROTOCOL_0_6 */
static void a_first_contact_is_read_and_refuses_nobody(void **)
{
    struct decree_pvalue carrier = {.ballot = {1, 5}, .slot = 1, .command.origin = 5};

    catch_greeting();
    assert_int_equal(n5_at_n1()->greeting.protocol, PROTOCOL_OWN);
    carrier.command.value = kept_greeting.value;
    deliver_bare((struct decree_message){.type = DECREE_HEARTBEAT_ACK,
                                         .last = 11,
                                         .age_ns = 12,
                                         .pvalue_count = 1,
                                         .pvalues = &carrier});
    assert_int_equal(n5_at_n1()->greeting.protocol, PROTOCOL_0_6);
    assert_true(n5_at_n1()->greeting.checked.lsn == 11 && n5_at_n1()->greeting.checked.run == 12);
    deliver_bare((struct decree_message){.type = DECREE_HEARTBEAT, .last = 1, .count = 1});
    assert_int_equal(n5_at_n1()->state, PEER_RECOGNISED);
}

static bool refuses_protocol(uint32_t protocol)
{
    kept_greeting.u.greeting.protocol = protocol;
    deliver_of_member(&kept_greeting);
    return engine_progress(nodes[0].engine, 5).is_old_release;
}

static void a_peer_below_the_protocol_in_force_is_refused(void **)
{
    struct roster *roster = &nodes[0].engine->view.metadata.roster;

    catch_greeting();
    assert_int_equal(roster->protocol, PROTOCOL_OLDEST);
    assert_true(refuses_protocol(PROTOCOL_OLDEST - 1));
    assert_false(refuses_protocol(PROTOCOL_OLDEST));
    assert_false(refuses_protocol(PROTOCOL_OWN + 1));
    roster->protocol = PROTOCOL_OWN;
    assert_true(refuses_protocol(PROTOCOL_OLDEST));
    assert_false(refuses_protocol(PROTOCOL_OWN));
}

static void a_quick_restart_with_late_greetings_is_no_copy(void **)
{
    catch_greeting();
    start_copy(false);
    run(3 * STEP_NS);
    assert_int_equal(counted_run(), n5->engine->view.run);
    repeat_greeting(10);
    assert_int_equal(reported_run, 0);
    repeat_greeting(10); /* So the first run has not ended after all. */
    assert_int_equal(reported_run, first_run);
}

static void lose_greetings(struct letter *letter)
{
    letter->is_lost = is_greeting_of_n5(letter);
}

static void a_replaced_run_counts_in_no_quorum_and_then_ends(void **)
{
    struct decree_value *value = decree_value_copy(&(uint8_t){3}, 1);
    static int written, read;

    start_copy(false);
    run(10 * STEP_NS);
    swap_runs();
    on_letter = lose_greetings;
    nodes[2].is_cut_off = n4->is_cut_off = true;
    written = read = 1;
    assert_int_equal(engine_read(nodes[0].engine, on_done, &read), 0);
    assert_int_equal(engine_propose(nodes[0].engine, value, on_done, &written), 0);
    decree_value_unref(value);
    run(3 * SECOND_NS);
    assert_int_not_equal(written, 0);
    assert_int_not_equal(read, 0);
    on_letter = NULL;
    RUN_UNTIL(engine_fate(n5->engine) == ENGINE_FATE_OUTDATED);
}

static int register_outcome; /* 1 while the request is open */
static unsigned accepts;

static void on_register_done(void *, const struct decree_register_answer *answer)
{
    register_outcome = answer->error;
}

static void ask_registers(enum decree_register_operation operation)
{
    struct decree_register_request request = {
        .operation = operation,
        .key = {(const uint8_t *)"k", 1},
        .value = operation == DECREE_REGISTER_SET ? decree_value_copy("v", 1) : NULL};

    register_outcome = 1;
    assert_int_equal(engine_register(nodes[0].engine, &request, on_register_done, NULL), 0);
    decree_value_unref(request.value);
}

static void count_accepts(struct letter *letter)
{
    accepts += letter->of_registers.type == DECREE_REGISTER_ACCEPT;
    lose_greetings(letter);
}

/* Afterwards n1 reaches only n2 and the replaced run of n5. */
static void depend_on_replaced_run(void)
{
    start_copy(false);
    run(SECOND_NS);
    swap_runs();
    accepts = 0;
    on_letter = count_accepts;
    nodes[2].is_cut_off = n4->is_cut_off = true;
}

static void a_replaced_run_answers_no_read_of_a_register(void **)
{
    depend_on_replaced_run();
    ask_registers(DECREE_REGISTER_GET);
    run(SECOND_NS / 2);
    assert_int_equal(register_outcome, 1);
    swap_runs();
    RUN_UNTIL(register_outcome == DECREE_NOT_FOUND);
}

static void a_replaced_run_gives_no_promise_for_a_register(void **)
{
    depend_on_replaced_run();
    ask_registers(DECREE_REGISTER_SET);
    run(SECOND_NS / 2);
    assert_int_equal(accepts, 0);
    swap_runs();
    RUN_UNTIL(register_outcome == 0);
}

static void a_replaced_run_confirms_no_backup_of_the_registers(void **)
{
    struct decree_registers *core = engine_register_core(nodes[0].engine);
    uint64_t question;

    depend_on_replaced_run();
    question = catch_up_ask(core);
    run(SECOND_NS);
    assert_false(catch_up_is_confirmed(core, question));
    swap_runs();
    RUN_UNTIL(catch_up_is_confirmed(core, question));
}

static void lose_at_old_address(struct letter *letter)
{
    letter->is_lost = letter->message.to == 5 && port_of_n5() != second_port;
}

static void a_restart_at_another_address_is_found(void **)
{
    second_port = 7;
    on_letter = lose_at_old_address;
    start_copy(false);
    RUN_UNTIL(counted_run() == n5->engine->view.run);
    assert_int_equal(reported_run, 0);
}

static void a_copy_ends_if_the_original_has_voted_since_the_comparison(void **)
{
    start_copy(false);
    run(2 * STEP_NS);
    assert_int_equal(peers_find(&n5->engine->peers, 1)->state, PEER_RECOGNISED);
    swap_runs();
    propose(1);
    swap_runs();
    RUN_UNTIL(engine_fate(n5->engine) == ENGINE_FATE_OUTDATED || counted_run() != first_run);
    assert_int_equal(counted_run(), first_run);
}

static void a_copy_is_repaired_only_after_the_original_has_ended(void **)
{
    start_copy(true);
    for (unsigned i = 0; i < 80; i++) {
        run(10 * STEP_NS);
        swap_runs();
        assert_int_equal(counted_run(), first_run);
    }
    assert_int_equal(reported_run, n5->engine->view.run);
    RUN_UNTIL(counted_run() != first_run);
}

#define WITH_RECORDS(name) cmocka_unit_test_setup_teardown(name, start_cluster, stop_cluster)

static void lose_letters_of_n2(struct letter *letter)
{
    letter->is_lost = letter->message.from == 2;
}

/* n2 may know that the original has used the next ballot since the copy was made. */
static void a_copy_that_one_peer_has_not_checked_leaps_over_ballots(void **)
{
    struct decree_status status;

    on_letter = lose_letters_of_n2;
    start_copy(false);
    run(3 * SECOND_NS);
    engine_campaign(n5->engine);
    RUN_UNTIL((engine_status(n5->engine, &status), status.leading));
    assert_true(status.promised.round > COPYS_LEAP);
}

/* After a loss of its journal, a member counts its incarnations from the stored bound. A long run uses
 * up incarnations too, so the bound must rise long before a start reaches it. */
static void a_running_member_keeps_the_bound_of_its_starts_far_ahead(void **)
{
    struct decree_status status;

    engine_status(n5->engine, &status);
    crash_node(n5);
    n5->commands = 0;
    n5->metadata.start_bound = n5->kept_metadata.start_bound = status.incarnation + 10;
    start_node(n5);
    run(SECOND_NS);
    assert_true(n5->kept_metadata.start_bound > status.incarnation + METADATA_STARTS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_RECORDS(a_copy_that_hears_nothing_is_named_and_disturbs_nobody),
        WITH_RECORDS(a_first_contact_is_read_and_refuses_nobody),
        WITH_RECORDS(a_peer_below_the_protocol_in_force_is_refused),
        WITH_RECORDS(a_quick_restart_with_late_greetings_is_no_copy),
        WITH_RECORDS(a_replaced_run_counts_in_no_quorum_and_then_ends),
        WITH_RECORDS(a_replaced_run_answers_no_read_of_a_register),
        WITH_RECORDS(a_replaced_run_gives_no_promise_for_a_register),
        WITH_RECORDS(a_replaced_run_confirms_no_backup_of_the_registers),
        WITH_RECORDS(a_restart_at_another_address_is_found),
        WITH_RECORDS(a_copy_ends_if_the_original_has_voted_since_the_comparison),
        WITH_RECORDS(a_copy_is_repaired_only_after_the_original_has_ended),
        WITH_RECORDS(a_copy_that_one_peer_has_not_checked_leaps_over_ballots),
        WITH_RECORDS(a_running_member_keeps_the_bound_of_its_starts_far_ahead),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
