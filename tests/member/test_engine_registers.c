/* SPDX-License-Identifier: MIT */
/* test_engine_registers.c -- engines with both cores over one journal each: whatever was answered
 * is there after a crash, wherever the crash falls: a run is repeated, and cut short at each of its
 * steps in turn.
 */
#include "stream_bed.h"

#include "engine_registers.h"
#include "lsn_map.h"
#include "prng.h"

#define MS UINT64_C(1000000)
#define ASKED_MAX 4096u

struct asked {
    struct node *node;
    bool is_set, is_answered, is_lost;
    uint64_t version;
};

struct world {
    uint32_t node_count;
    bool many_keys; /* Each set has its own register, and sets alternate with proposals. */
    struct prng prng;
    struct asked asked[ASKED_MAX]; /* The index is the register's value, or the command. */
    uint32_t asked_count;
    uint32_t crashes;
    uint32_t got_count, got_number;
    int got_error;
};

static uint32_t applied[NODES][ASKED_MAX]; /* how often each command was applied since the start */

static void *count_command(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    uint32_t *counts = context, number;

    assert_true(slot > 0);
    assert_int_equal(size, sizeof(number));
    memcpy(&number, data, sizeof(number));
    counts[number]++;
    return counts;
}

/* The nodes share their registers, but each has a log of its own. */
static void share_only_registers(struct engine_config *config,
                                 struct engine_members_config *members)
{
    static const decree_node_id ids[] = {1, 2, 3};
    static struct side_config side;
    decree_node_id id = members->metadata->self;

    side.registers = (struct decree_registers_config){
        .self = id,
        .members = ids,
        .member_count = members->metadata->roster.count,
        .requests_max = 1024,
        .seed = id};
    *config = (struct engine_config){
        .core = {.self = id,
                 .members = &ids[id - 1],
                 .member_count = 1,
                 .proposals_max = 1024,
                 .log_slots_max = 4096,
                 .seed = id},
        .side = &side,
        .machine = {.context = applied[id - 1], .apply = count_command}};
    memset(applied[id - 1], 0, sizeof(applied[0]));
}

static struct world *world_new(uint32_t node_count, uint64_t seed)
{
    struct world *world = calloc(1, sizeof(*world));

    assert_non_null(world);
    world->node_count = node_count;
    prng_init(&world->prng, seed);
    found_cluster(node_count);
    on_open = share_only_registers;
    for (uint32_t i = 0; i < node_count; i++) {
        nodes[i].syncs_late = true;
        start_node(&nodes[i]);
    }
    return world;
}

static void world_free(struct world *world)
{
    (void)stop_all(NULL);
    free(world);
}

/* ---- steps ---- */

static void world_crash(struct world *world, struct node *node)
{
    crash_node(node);
    world->crashes++;
    start_node(node);
}

static void world_deliver(struct world *world, bool loses)
{
    if (letters_under_way() > 0)
        deliver_one((uint32_t)prng_below(&world->prng, letters_under_way()), loses);
}

static void set_done(void *argument, const struct decree_register_answer *answer)
{
    struct asked *asked = argument;

    assert_false(asked->is_answered);
    assert_false(asked->is_lost);
    asked->is_lost = answer->error != 0;
    if (asked->is_lost) {
        assert_int_equal(answer->error, DECREE_LOST);
        return;
    }
    asked->is_answered = true;
    assert_int_equal(answer->version_count, 1);
    asked->version = answer->versions[0].version;
}

static void propose_done(void *argument, int error, decree_slot slot, void *result)
{
    struct asked *asked = argument;

    assert_true(error == DECREE_LOST || slot > 0);
    assert_true(error == DECREE_LOST || result != NULL);
    *(error == 0 ? &asked->is_answered : &asked->is_lost) = true;
}

/* Asks the node for a set, or proposes a command. The node may refuse that. */
static void world_ask(struct world *world, struct node *node)
{
    uint32_t number = world->asked_count;
    struct asked *asked = &world->asked[number];
    struct decree_value *value = decree_value_copy(&number, sizeof(number));
    struct decree_register_request request = {
        .operation = DECREE_REGISTER_SET, .key = {(const uint8_t *)"k", 1}, .value = value};
    int error;

    if (world->many_keys)
        request.key = (struct decree_register_key){(const uint8_t *)&number, sizeof(number)};
    if (number + 1 == ASKED_MAX) {
        decree_value_unref(value);
        return;
    }
    asked->node = node;
    asked->is_set = world->many_keys ? number % 2 == 0 : prng_below(&world->prng, 2) == 0;
    error = asked->is_set ? engine_register(node->engine, &request, set_done, asked)
                          : engine_propose(node->engine, value, propose_done, asked);
    decree_value_unref(value);
    if (error == 0)
        world->asked_count++;
    else
        assert_int_equal(error, DECREE_FULL);
}

/* Takes one random step: a request, a sync of some records, a delivery or loss, or a pause. */
static void world_turn(struct world *world)
{
    struct node *node = &nodes[prng_below(&world->prng, world->node_count)];
    uint64_t choice = prng_below(&world->prng, 100);

    engine_set_now(node->engine, now_ns);
    if (choice < 8)
        world_ask(world, node);
    else if (choice < 40)
        sync_records(node, 1 + (uint32_t)prng_below(&world->prng, 3));
    else if (choice < 85)
        world_deliver(world, prng_below(&world->prng, 20) == 0);
    else
        now_ns += prng_below(&world->prng, 20 * MS);
    for (uint32_t i = 0; i < world->node_count; i++) {
        engine_set_now(nodes[i].engine, now_ns);
        if (prng_below(&world->prng, 3) != 0)
            (void)engine_turn(nodes[i].engine);
    }
}

/* ---- checks ---- */

/* Runs without faults until *count is as wanted. */
static void world_settle(struct world *world, const uint32_t *count, uint32_t wanted)
{
    for (uint32_t rounds = 0; rounds < 20000 && *count < wanted; rounds++) {
        now_ns += MS;
        for (uint32_t i = 0; i < world->node_count; i++) {
            struct node *node = &nodes[i];

            engine_set_now(node->engine, now_ns);
            (void)engine_turn(node->engine);
            sync_records(node, UINT32_MAX);
        }
        for (uint32_t messages = letters_under_way(); messages > 0; messages--) {
            for (uint32_t i = 0; i < world->node_count; i++)
                engine_set_now(nodes[i].engine, now_ns);
            world_deliver(world, false);
        }
    }
    assert_int_equal(*count, wanted);
}

static void got(void *argument, const struct decree_register_answer *answer)
{
    struct world *world = argument;

    world->got_count++;
    world->got_error = answer->error;
    if (answer->error != 0)
        return;
    assert_int_equal(answer->version_count, 1);
    assert_int_equal(answer->versions[0].value->size, sizeof(world->got_number));
    memcpy(&world->got_number, answer->versions[0].value->data, sizeof(world->got_number));
}

/* Gets a version of the register "k" into the fields got_... of the world. */
static void world_get(struct world *world, struct node *node, uint64_t version)
{
    struct decree_register_request request = {
        .operation = DECREE_REGISTER_GET, .key = {(const uint8_t *)"k", 1}, .version = version};

    engine_set_now(node->engine, now_ns);
    assert_int_equal(engine_register(node->engine, &request, got, world), 0);
    world->got_count = 0;
    world_settle(world, &world->got_count, 1);
}

/* Checks that each node finds every answered set, and that each decided command is applied once. */
static void world_check(struct world *world)
{
    for (uint32_t number = 0; number < world->asked_count; number++) {
        const struct asked *asked = &world->asked[number];

        if (!asked->is_answered)
            continue;
        for (uint32_t i = 0; asked->is_set && i < world->node_count; i++) {
            world_get(world, &nodes[i], asked->version);
            assert_int_equal(world->got_error, 0);
            assert_int_equal(world->got_number, number);
        }
        if (!asked->is_set)
            world_settle(world, &applied[asked->node - nodes][number], 1);
    }
}

static uint32_t world_answered(const struct world *world)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < world->asked_count; i++)
        count += world->asked[i].is_answered;
    return count;
}

/* ---- crashes ---- */

static uint32_t run_with_crash(uint32_t node_count, uint64_t seed, uint32_t steps,
                               uint32_t crash_at)
{
    struct world *world = world_new(node_count, seed);
    uint32_t count;

    for (uint32_t i = 0; i < steps; i++) {
        if (i == crash_at)
            world_crash(world, &nodes[seed % node_count]);
        world_turn(world);
    }
    count = world_answered(world);
    for (uint32_t i = 0; i < node_count; i++)
        world_crash(world, &nodes[i]);
    world_check(world);
    world_free(world);
    return count;
}

static void test_a_crash_at_every_step_of_a_node_alone(void **)
{
    for (uint64_t seed = 1; seed <= 3; seed++)
        for (uint32_t at = 0; at < 400; at++)
            assert_true(run_with_crash(1, seed, 400, at) > 0);
}

static void test_a_crash_at_every_step_of_three(void **)
{
    for (uint64_t seed = 1; seed <= 3; seed++)
        for (uint32_t at = 0; at < 600; at += 1 + (uint32_t)seed)
            assert_true(run_with_crash(3, seed, 600, at) > 0);
}

static void test_many_crashes(void **)
{
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct world *world = world_new(3, seed);

        for (uint32_t i = 0; i < 3000; i++) {
            if (prng_below(&world->prng, 100) == 0)
                world_crash(world, &nodes[prng_below(&world->prng, 3)]);
            world_turn(world);
        }
        assert_true(world->crashes > 10);
        assert_true(world_answered(world) > 0);
        world_check(world);
        world_free(world);
    }
}

/* ---- the acceptor, asked from outside ---- */

struct reply {
    uint32_t count;
    int error;
    enum decree_register_message_type type;
    struct decree_ballot ballot, voted;
};

static void replied(void *argument, int error, const struct decree_register_message *message)
{
    struct reply *reply = argument;

    reply->count++;
    reply->error = error;
    if (message == NULL)
        return;
    reply->type = message->type;
    reply->ballot = message->ballot;
    reply->voted = message->voted;
}

static void call(enum decree_register_message_type type, uint64_t round, struct decree_value *value,
                 struct reply *ret_reply)
{
    struct decree_register_message message = {
        .type = type,
        .key = {(const uint8_t *)"k", 1},
        .version = 1,
        .ballot = {round, DECREE_REGISTER_OUTSIDER | 7},
        .value = value,
    };

    *ret_reply = (struct reply){0};
    assert_int_equal(engine_register_call(nodes[0].engine, &message, replied, ret_reply), 0);
}

static void test_an_outsider_is_answered_when_it_is_durable(void **)
{
    struct world *world = world_new(1, 1);
    struct decree_value *value = decree_value_copy("v", 1);
    struct reply reply;

    sync_records(&nodes[0], UINT32_MAX);
    call(DECREE_REGISTER_PREPARE, 5, NULL, &reply);
    (void)engine_turn(nodes[0].engine);
    assert_int_equal(reply.count, 0); /* the promise is not on the disk */
    sync_records(&nodes[0], UINT32_MAX);
    (void)engine_turn(nodes[0].engine);
    assert_int_equal(reply.count, 1);
    assert_int_equal(reply.type, DECREE_REGISTER_PROMISE);
    assert_int_equal(reply.voted.round, 0);
    call(DECREE_REGISTER_ACCEPT, 5, value, &reply);
    world_settle(world, &reply.count, 1);
    assert_int_equal(reply.type, DECREE_REGISTER_ACCEPTED);
    world_crash(world, &nodes[0]);
    sync_records(&nodes[0], UINT32_MAX);
    call(DECREE_REGISTER_PREPARE, 4, NULL, &reply);
    world_settle(world, &reply.count, 1);
    assert_int_equal(reply.type, DECREE_REGISTER_REFUSED);
    assert_int_equal(reply.ballot.round, 5);
    call(DECREE_REGISTER_PREPARE, 6, NULL, &reply);
    world_settle(world, &reply.count, 1);
    assert_int_equal(reply.type, DECREE_REGISTER_PROMISE);
    assert_int_equal(reply.voted.round, 5);
    decree_value_unref(value);
    world_free(world);
}

static void test_what_is_open_is_lost_when_the_engine_closes(void **)
{
    struct world *world = world_new(3, 1);
    struct reply reply;

    world->asked_count = 1;
    while (world->asked_count < 10)
        world_ask(world, &nodes[0]);
    call(DECREE_REGISTER_PREPARE, 5, NULL, &reply);
    assert_int_equal(engine_open_count(nodes[0].engine), 10);
    world_crash(world, &nodes[0]);
    for (uint32_t i = 1; i < 10; i++)
        assert_true(world->asked[i].is_lost);
    assert_int_equal(reply.count, 1);
    assert_int_equal(reply.error, DECREE_LOST);
    world_free(world);
}

/* How often the registers' records begin anew behind others, of what is not synced. */
static uint32_t runs_of_registers(const struct node *node)
{
    uint32_t runs = 0;

    for (decree_lsn i = node->synced; i < node->records; i++)
        runs += node->kept_records[i].type == DECREE_RECORD_FOREIGN &&
                node->kept_records[i - 1].type != DECREE_RECORD_FOREIGN;
    return runs;
}

/* A disk that stands still fills the engine up: it neither spins nor loses anything, and goes on
 * when the disk does. Here the records of both cores alternate until the engine has no room to
 * remember where the ones are between the others. */
static void test_a_disk_that_stands_still_is_back_pressure(void **)
{
    struct world *world = world_new(1, 1);
    struct node *node = &nodes[0];

    world_get(world, node, 1); /* by then it is up */
    assert_int_equal(world->got_error, DECREE_NOT_FOUND);
    world->many_keys = true;
    for (uint32_t refused = 0; refused < 100 && world->asked_count + 1 < ASKED_MAX;) {
        uint32_t before = world->asked_count;

        now_ns += MS / 10;
        engine_set_now(node->engine, now_ns);
        world_ask(world, node);
        (void)engine_turn(node->engine);
        assert_true(engine_wake_at(node->engine) > now_ns);
        refused += world->asked_count == before;
    }
    assert_int_equal(runs_of_registers(node), LSN_RUNS_MAX);
    assert_int_equal(world_answered(world), 0);
    for (uint32_t rounds = 0; rounds < 5000 && world_answered(world) < world->asked_count;
         rounds++) {
        now_ns += MS;
        engine_set_now(node->engine, now_ns);
        sync_records(node, 7);
        (void)engine_turn(node->engine);
    }
    assert_int_equal(world_answered(world), world->asked_count);
    world_free(world);
}

static void lost(void *argument, int error, decree_slot slot, void *result)
{
    assert_null(argument);
    assert_int_equal(error, DECREE_LOST);
    assert_int_equal(slot, 0);
    assert_null(result);
}

/* Who asks again after each turn, as a server does for its clients, makes no turns by it. */
static void test_who_finds_no_room_does_not_keep_the_engine_awake(void **)
{
    struct world *world = world_new(1, 1);
    struct node *node = &nodes[0];
    struct decree_value *value = decree_value_copy("full", 4);
    uint32_t refused = 0;

    world_get(world, node, 1);
    world->many_keys = true;
    for (uint32_t i = 0; i < ASKED_MAX && refused < 10; i++) {
        uint32_t before = world->asked_count;

        now_ns++;
        engine_set_now(node->engine, now_ns);
        world_ask(world, node); /* nothing is ever synced */
        refused += world->asked_count == before;
        if (refused > 1)
            assert_true(engine_wake_at(node->engine) > now_ns);
        (void)engine_turn(node->engine);
    }
    assert_int_equal(refused, 10); /* sets */
    while (engine_propose(node->engine, value, lost, NULL) == 0)
        (void)engine_turn(node->engine);
    (void)engine_turn(node->engine);
    assert_int_equal(engine_propose(node->engine, value, lost, NULL), DECREE_FULL);
    assert_true(engine_wake_at(node->engine) > now_ns);
    decree_value_unref(value);
    world_free(world);
}

/* ---- a change of quorums ---- */

static void add_registers(struct engine_config *config, struct engine_members_config *)
{
    static const struct side_config side = {.registers.requests_max = 16};

    config->side = &side;
}

static void lose_registers_of_n4_and_n5(struct letter *letter)
{
    letter->is_lost = letter->of_registers.type != DECREE_REGISTER_NONE &&
                      (letter->message.from >= 4 || letter->message.to >= 4);
}

static void on_changed(void *, int error, const struct roster_outcome *outcome)
{
    assert_int_equal(error, 0);
    assert_int_equal(outcome->refusal, ROSTER_ACCEPTED);
}

static bool is_moving(void)
{
    return (engine_roster(nodes[0].engine)->flags & ROSTER_MOVING) != 0;
}

/* Until the change is complete, a member may still read from any two voters. Those two would miss a
 * value that only three of the five have. */
static void test_a_set_needs_the_old_vote_quorum_while_the_quorums_change(void **)
{
    static struct roster_change change = {.kind = ROSTER_SET, .sets_quorums = true, .count = NODES};
    static struct asked asked;
    struct decree_register_request request = {.operation = DECREE_REGISTER_SET,
                                              .key = {(const uint8_t *)"k", 1}};

    found_cluster(NODES);
    on_open = add_registers;
    for (uint16_t i = 0; i < NODES; i++)
        change.contacts[i] = (struct roster_contact){
            {'n', (char)('1' + i)}, "a", (uint16_t)(i + 1), ""};
    for (struct node *node = nodes; node < nodes + NODES; node++) {
        roster_init(&node->metadata.roster, NODES,
                    (struct roster_quorums){.prepare = 2, .vote = 4});
        for (uint32_t i = 0; i < NODES; i++)
            node->metadata.roster.members[i].contact = change.contacts[i];
        start_node(node);
    }
    run(6 * SECOND_NS);
    on_letter = lose_registers_of_n4_and_n5;
    assert_int_equal(engine_change(nodes[0].engine, &change, 60 * SECOND_NS, on_changed, NULL), 0);
    RUN_UNTIL(is_moving());
    request.value = decree_value_copy("v", 1);
    assert_int_equal(engine_register(nodes[0].engine, &request, set_done, &asked), 0);
    decree_value_unref(request.value);
    run(3 * SECOND_NS);
    assert_false(asked.is_answered);
    assert_true(is_moving());
    on_letter = NULL;
    RUN_UNTIL(asked.is_answered && !is_moving());
    run(SECOND_NS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_crash_at_every_step_of_a_node_alone),
        cmocka_unit_test(test_a_crash_at_every_step_of_three),
        cmocka_unit_test(test_many_crashes),
        cmocka_unit_test(test_an_outsider_is_answered_when_it_is_durable),
        cmocka_unit_test(test_what_is_open_is_lost_when_the_engine_closes),
        cmocka_unit_test(test_a_disk_that_stands_still_is_back_pressure),
        cmocka_unit_test(test_who_finds_no_room_does_not_keep_the_engine_awake),
        cmocka_unit_test_teardown(test_a_set_needs_the_old_vote_quorum_while_the_quorums_change,
                                  stop_all),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
