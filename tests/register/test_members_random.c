/* SPDX-License-Identifier: MIT */
/* test_members_random.c -- clients write while the registers move between any sets of voters,
 * with any quorums. Messages are lost, duplicated and reordered. Nodes crash, and hear of
 * configurations late. The program's argument is the number of seeds.
 *
 * With odd seeds, nodes also lose records. Quorums then have at least two nodes, and only one
 * node at a time loses records of a given key. So a copy of each record survives.
 *
 * In the second test, sets come in bursts, and are proposed as runs. Clients also set explicitly
 * named versions of the last key, so that key has gaps between its versions.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "prng.h"
#include "register_bed.h"
#include "register_record.h"

#define NODES 5u
#define KEYS 4u
#define STEPS 8000u
#define REQUESTS_MAX 2048u
#define CONFIGURATIONS_MAX 64u

struct key {
    uint64_t latest;               /* the highest version that an answer has had */
    uint64_t values[REQUESTS_MAX]; /* for each version, the request that has set it; 0: not seen */
    bool has_holes;
    decree_node_id loser; /* the only node that may lose this key's records */
};

struct asked {
    struct key *key;
    uint64_t version_min; /* the answer must have at least this version */
    uint64_t version;     /* the version in which this set's value was seen */
};

struct run {
    struct bed bed;
    struct prng prng;
    uint64_t seed;
    struct key keys[KEYS];
    struct asked asked[REQUESTS_MAX]; /* indexed by the request's name */
    struct register_members configurations[CONFIGURATIONS_MAX];
    /* Indexes into `configurations`: the latest one, and the one that each node knows. */
    uint32_t latest, known[NODES + 1];
    /* This node's messages are late, and it hears of no configuration. 0 means no node. */
    decree_node_id slow;
    uint64_t loss_era[NODES + 1];
    uint32_t moved, unrepaired; /* sets of nodes, as bits */
};

static const char *const key_names[KEYS] = {"0", "1", "2", "3"};
static uint64_t seeds = 150, moves, repairs;

static uint32_t draw(struct run *run, uint64_t bound)
{
    return (uint32_t)prng_below(&run->prng, bound);
}

static void check(const struct run *run, bool holds, const char *rule)
{
    if (!holds)
        fail_msg("seed %u breaks the rule: %s", (unsigned)run->seed, rule);
}

/* --- clients --- */

static void check_answer(struct run *run, const struct decree_register_answer *answer)
{
    const struct asked *asked = &run->asked[answer->name];
    struct key *key = asked->key;
    uint64_t version, set;

    check(run, answer->error != DECREE_NOT_FOUND || asked->version_min == 0, "a version stays");
    if (answer->version_count == 0)
        return;
    version = answer->versions[0].version;
    memcpy(&set, answer->versions[0].value->data, sizeof(set));
    check(run, version >= asked->version_min, "no answer is stale");
    check(run, key->values[version] == 0 || key->values[version] == set, "a version has one value");
    check(run, key->has_holes || run->asked[set].version == 0 || run->asked[set].version == version,
          "a set happens once"); /* see HOLES in append.c */
    key->values[version] = set;
    run->asked[set].version = version;
    if (version > key->latest)
        key->latest = version;
}

static void on_effects(void *context, decree_node_id, const struct decree_register_effects *effects)
{
    for (uint32_t i = 0; i < effects->answer_count; i++)
        check_answer(context, &effects->answers[i]);
}

static uint64_t ask(struct run *run, decree_node_id id, uint32_t key,
                    enum decree_register_operation operation, uint64_t version)
{
    struct decree_register_request request = {
        .operation = operation, .key = bed_key(key_names[key]), .version = version};
    uint64_t name = run->bed.requests + 1;

    assert_true(name < REQUESTS_MAX);
    run->asked[name] = (struct asked){
        .key = &run->keys[key], .version_min = version != 0 ? version : run->keys[key].latest};
    if (run->keys[key].has_holes && (version != 0 || operation == DECREE_REGISTER_SET) &&
        run->keys[key].values[version] == 0)
        run->asked[name].version_min = 0;
    if (run->bed.runs && operation == DECREE_REGISTER_SET && draw(run, 3) == 0)
        request.deadline_ns = run->bed.now_ns + (1 + draw(run, 3000)) * BED_MS;
    if (operation == DECREE_REGISTER_SET)
        request.value = decree_value_copy(&name, sizeof(name));
    assert_int_equal(bed_request(&run->bed, id, &request), 0);
    decree_value_unref(request.value);
    return name;
}

static void ask_anything(struct run *run, decree_node_id id)
{
    uint32_t key = draw(run, KEYS), kind = draw(run, 12);
    uint64_t version = kind < 9 ? 0 : draw(run, run->keys[key].latest + 1);

    for (uint32_t more = run->bed.runs && kind < 4 ? draw(run, 6) : 0; more > 0; more--)
        ask(run, id, key, DECREE_REGISTER_SET, 0);
    if (run->keys[key].has_holes && kind == 5)
        ask(run, id, key, DECREE_REGISTER_SET, run->keys[key].latest + 1 + draw(run, 5));
    else if (kind == 11 && version != 0)
        ask(run, id, key, DECREE_REGISTER_FORGET, version);
    else
        ask(run, id, key, kind < 6 ? DECREE_REGISTER_SET : DECREE_REGISTER_GET, version);
}

/* --- what the engine would do --- */

static uint32_t rotate(uint32_t set, uint32_t by)
{
    return (set << by | set >> (NODES - by)) & ((1u << NODES) - 1);
}

/* Adds the next configuration. Its members are rotated, so that their indexes differ between
 * configurations. */
static void add_configuration(struct run *run)
{
    struct register_members members = run->bed.latest;
    uint32_t by = draw(run, NODES);

    for (uint32_t i = 0; i < NODES; i++)
        members.now.ids[(i + by) % NODES] = i + 1;
    members.now.voters = rotate(members.now.voters, by);
    members.voters_before = rotate(members.voters_before, by);
    run->configurations[++run->latest] = members;
    run->moved = 0;
}

static void move(struct run *run)
{
    uint32_t voters = draw(run, 1u << NODES), count = membership_size(voters);
    uint32_t prepare = 1 + draw(run, NODES), vote = count + 1 - prepare + (draw(run, 4) == 0);

    if (run->bed.latest.voters_before != 0 || run->latest + 2 >= CONFIGURATIONS_MAX ||
        prepare > count || vote > count || (run->seed % 2 == 1 && (prepare < 2 || vote < 2)))
        return;
    bed_move(&run->bed, voters, prepare, vote);
    add_configuration(run);
}

static void inform(struct run *run, decree_node_id id, uint32_t configuration)
{
    run->known[id] = configuration;
    bed_inform(&run->bed, id, &run->configurations[configuration]);
}

static void report(struct run *run, decree_node_id id)
{
    const struct decree_registers *registers = run->bed.nodes[id].registers;
    const struct register_members *latest = &run->bed.latest;
    bool was_moved = latest->voters_before == 0 && latest->era > run->loss_era[id];
    uint32_t bit = 1u << (id - 1);

    if (run->known[id] != run->latest)
        return;
    bed_begin_repair(&run->bed, id);
    if ((run->unrepaired & bit) != 0 &&
        (registers_are_repaired(registers) || (was_moved && registers_are_salvaged(registers)))) {
        bed_end_doubt(&run->bed, id);
        run->unrepaired &= ~bit;
        repairs++;
    }
    if (registers_have_moved(registers))
        run->moved |= bit;
    if (membership_is_prepare_quorum(&latest->now, run->moved) &&
        membership_is_vote_quorum(&latest->now, run->moved)) {
        bed_settle(&run->bed);
        add_configuration(run);
        moves++;
    }
}

/* --- faults --- */

static void damage(struct run *run, decree_node_id id)
{
    const struct bed_node *node = &run->bed.nodes[id];

    for (uint32_t i = 0; i < KEYS && run->unrepaired == 0; i++)
        run->keys[i].loser = draw(run, 2) == 0 ? id : 1 + draw(run, NODES);
    run->unrepaired |= 1u << (id - 1);
    run->loss_era[id] = run->bed.latest.era;
    bed_doubt(&run->bed, id);
    for (uint64_t i = 0; i < node->damaged_count; i++) {
        struct register_record record;

        assert_true(register_record_decode(node->damaged[i].value, &record));
        if ((record.key.size == 0 || run->keys[record.key.data[0] - '0'].loser == id) &&
            draw(run, 3) != 0)
            bed_lose(&run->bed, id, i + 1);
    }
}

static void restart(struct run *run, decree_node_id id)
{
    bed_crash(&run->bed, id);
    if (run->seed % 2 == 1 && run->bed.nodes[id].damaged == NULL && draw(run, 2) == 0)
        damage(run, id);
    inform(run, id, draw(run, run->known[id] + 1));
    check(run, bed_start(&run->bed, id) == 0, "a node restores its journal");
}

/* Draws whether a message is lost. When accepts and decisions are lost, only a few nodes have an
 * undecided vote. That is the hard case for copying the registers to new voters. */
static bool is_lost(struct run *run, enum decree_register_message_type type)
{
    if (type == DECREE_REGISTER_ACCEPT && run->bed.runs)
        return draw(run, 5) == 0;
    if (type == DECREE_REGISTER_DECIDED)
        return draw(run, 4) != 0;
    return draw(run, type == DECREE_REGISTER_ACCEPT ? 2 : 32) == 0;
}

static void receive(struct run *run, decree_node_id to)
{
    for (decree_node_id from = 1; from <= NODES; from++) {
        uint32_t count = run->bed.links[from][to].count;
        uint32_t place = count == 0 || (run->bed.runs && draw(run, 8) != 0) ? 0 : draw(run, count);

        if (count == 0 || (from == run->slow && draw(run, 16) != 0))
            continue;
        if (draw(run, 32) == 0)
            bed_copy(&run->bed, from, to, place);
        else if (is_lost(run, run->bed.links[from][to].messages[place].type))
            bed_drop(&run->bed, from, to, place);
        else
            bed_deliver(&run->bed, from, to, place);
    }
}

static void receive_some(struct run *run, decree_node_id to)
{
    for (uint32_t left = run->bed.runs ? 1 + draw(run, 6) : 1; left > 0; left--)
        receive(run, to);
}

static void step(struct run *run)
{
    decree_node_id id = 1 + draw(run, NODES);
    uint32_t kind = draw(run, 1000);

    run->bed.now_ns += 3 * BED_MS;
    if (run->bed.nodes[id].wake_at_ns <= run->bed.now_ns)
        bed_wake(&run->bed, id);
    if (kind < 2)
        restart(run, id);
    else if (kind < 4)
        run->slow = draw(run, NODES + 1);
    else if (kind < 12)
        ask_anything(run, id);
    else if (kind < 50)
        move(run);
    else if (kind < 100 && id != run->slow)
        inform(run, id, run->latest - (run->known[id] < run->latest && draw(run, 4) == 0));
    else if (kind < 200)
        report(run, id);
    else if (kind >= 450)
        receive_some(run, id);
    else if (run->bed.nodes[id].sync_number != 0)
        bed_persist(&run->bed, id, run->bed.nodes[id].sync_number);
}

/* --- a run --- */

static void end_faults(struct run *run)
{
    for (uint32_t i = 0; i < 20; i++) {
        for (decree_node_id id = 1; id <= NODES; id++) {
            inform(run, id, run->latest);
            report(run, id);
            bed_wake(&run->bed, id);
        }
        bed_run(&run->bed, 500 * BED_MS);
    }
    check(run, run->unrepaired == 0 && run->bed.latest.voters_before == 0, "moves and repairs end");
    for (uint32_t key = 0; key < KEYS; key++) {
        for (uint64_t version = 0; version <= run->keys[key].latest; version++) {
            decree_node_id id = 1 + draw(run, NODES);
            uint64_t name = ask(run, id, key, DECREE_REGISTER_GET, version);

            check(run, bed_await(&run->bed, id, name) != NULL, "a get is answered");
        }
    }
}

static void play(struct run *run, uint64_t seed, bool runs)
{
    struct decree_registers_config config = {.seed = seed};

    memset(run, 0, sizeof(*run));
    run->seed = seed;
    prng_init(&run->prng, seed);
    config.keep_versions = draw(run, 2) == 0 ? 0 : 1 + draw(run, 3);
    config.value_bytes_max = 64u << draw(run, 6);
    bed_init(&run->bed, NODES, &config);
    run->bed.runs = run->keys[KEYS - 1].has_holes = runs;
    run->bed.context = run;
    run->bed.on_effects = on_effects;
    run->configurations[0] = run->bed.latest;
    bed_start_all(&run->bed);
    for (uint32_t i = 0; i < STEPS; i++)
        step(run);
    end_faults(run);
    bed_release(&run->bed);
}

static void play_all(bool runs)
{
    static struct run run;

    moves = repairs = 0;
    for (uint64_t seed = 1; seed <= seeds; seed++)
        play(&run, seed, runs);
    print_message("%u moves, %u repairs\n", (unsigned)moves, (unsigned)repairs);
    assert_true(moves > seeds && repairs > seeds);
}

static void test_moves_and_repairs_keep_all_versions(void **)
{
    play_all(false);
}

static void test_moves_and_repairs_keep_all_runs(void **)
{
    play_all(true);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_moves_and_repairs_keep_all_versions),
        cmocka_unit_test(test_moves_and_repairs_keep_all_runs),
    };

    if (argc > 1)
        seeds = strtoull(argv[1], NULL, 10);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
