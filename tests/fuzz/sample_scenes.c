/* SPDX-License-Identifier: MIT */
/* sample_scenes.c -- runs small clusters through short scenes, from which the fuzzers' seeds are
 * taken; see sample_node.h.
 *
 * Each scene asserts that it has reached its goal. Otherwise a change of the protocol could
 * silently remove some kinds of messages from the seeds.
 */
#include "engine_members.h"
#include "fuzz.h"
#include "sample_node.h"

#define NODES 4u
#define TICK 10u /* 100 ms */
#define TICKS_MAX 300u

#define UNTIL(cluster, condition)                     \
    for (unsigned ticks = 0; !(condition); ticks++) { \
        assert(ticks < TICKS_MAX);                    \
        tick(cluster);                                \
    }

struct cluster {
    struct sample_node nodes[NODES];
    struct byte_buffer steps[NODES], outbox;
    struct sample_node *away; /* this node gets no ticks and no messages */
    void (*show)(const struct sample_node *node, const struct byte_buffer *steps);
};

static void take_step(struct cluster *cluster, size_t index, enum node_step step, const void *data,
                      size_t size)
{
    fuzz_add_part(&cluster->steps[index], step, data, size);
    assert(node_step(&cluster->nodes[index], step, data, size));
}

static bool is_there(const struct cluster *cluster, size_t index)
{
    return cluster->nodes[index].engine != NULL && &cluster->nodes[index] != cluster->away;
}

static bool deliver(void *context, unsigned to, const uint8_t *data, size_t size)
{
    struct cluster *cluster = context;

    for (size_t i = 0; i < NODES; i++)
        if (is_there(cluster, i) && cluster->nodes[i].self == to)
            take_step(cluster, i, STEP_FRAME, data, size);
    return true;
}

/* Makes a node take a step, and delivers all messages that follow from it. */
static void act(struct cluster *cluster, size_t index, enum node_step step, const void *data,
                size_t size)
{
    take_step(cluster, index, step, data, size);
    while (cluster->outbox.size > 0) {
        struct byte_buffer sent = cluster->outbox;

        cluster->outbox = (struct byte_buffer){0};
        (void)fuzz_each_part(sent.data, sent.size, deliver, cluster);
        byte_buffer_release(&sent);
    }
}

static void tick(struct cluster *cluster)
{
    for (size_t i = 0; i < NODES; i++)
        if (is_there(cluster, i))
            act(cluster, i, STEP_TICK, &(uint8_t){TICK}, 1);
}

static void show_node(const struct cluster *cluster, size_t index)
{
    cluster->show(&cluster->nodes[index], &cluster->steps[index]);
}

static void join(struct cluster *cluster, size_t index, decree_node_id id,
                 const struct roster *roster)
{
    struct member_metadata metadata = {.self = id, .fresh = true, .roster = *roster};
    struct decree_value *bytes = metadata_encode(&metadata);

    act(cluster, index, STEP_OPEN, bytes->data, bytes->size);
    decree_value_unref(bytes);
}

static bool leads(const struct cluster *cluster, size_t index)
{
    struct decree_status status;

    engine_status(cluster->nodes[index].engine, &status);
    return status.leading;
}

/* Founds a cluster. Afterwards node 0 leads, and has proposed a command. */
static void found(struct cluster *cluster, uint32_t founders)
{
    struct roster roster;

    roster_init(&roster, founders, (struct roster_quorums){0, 0});
    roster.wire_id = roster.public_id = 1;
    for (uint32_t i = 0; i < founders; i++) {
        roster.members[i].public_id = i + 1;
        roster.members[i].contact = (struct roster_contact){
            .name = {(char)('a' + i)}, .host = "h", .port = (uint16_t)(i + 1)};
    }
    for (uint32_t i = 0; i < founders; i++)
        join(cluster, i, i + 1, &roster);
    for (unsigned ticks = 0; !leads(cluster, 0); ticks++) {
        assert(ticks < TICKS_MAX);
        tick(cluster);
        act(cluster, 0, STEP_CAMPAIGN, NULL, 0);
    }
    act(cluster, 0, STEP_PROPOSE, "one", 3);
    UNTIL(cluster, cluster->nodes[founders - 1].tally == 3 &&
                       engine_roster(cluster->nodes[founders - 1].engine)->identity != 0);
}

static void use_registers(struct cluster *cluster, size_t index)
{
    static const uint8_t requests[][3] = {
        {DECREE_REGISTER_SET - 1, 'k', 0},    {DECREE_REGISTER_CAS - 1, 'k', 1},
        {DECREE_REGISTER_GET - 1, 'k', 0},    {DECREE_REGISTER_HISTORY - 1, 'k', 1},
        {DECREE_REGISTER_FORGET - 1, 'k', 2}, {DECREE_REGISTER_SET - 1, 'l', 1},
        {DECREE_REGISTER_DELETE - 1, 'l', 0}};

    for (size_t i = 0; i < FUZZ_COUNT(requests); i++)
        act(cluster, index, STEP_REGISTER, requests[i], sizeof(requests[i]));
    UNTIL(cluster, engine_open_count(cluster->nodes[index].engine) == 0);
}

static void checkpoint(struct cluster *cluster, size_t index)
{
    act(cluster, index, STEP_CHECKPOINT, NULL, 0);
    UNTIL(cluster, !cluster->nodes[index].wants_checkpoint);
}

static void scene_alone(struct cluster *cluster)
{
    found(cluster, 1);
    use_registers(cluster, 0);
    show_node(cluster, 0);
    checkpoint(cluster, 0);
    show_node(cluster, 0);
}

static void scene_work(struct cluster *cluster)
{
    found(cluster, 3);
    show_node(cluster, 0);
    show_node(cluster, 1);
    act(cluster, 1, STEP_PROPOSE, "two", 3);
    act(cluster, 1, STEP_READ, NULL, 0);
    use_registers(cluster, 1);
    act(cluster, 0, STEP_HAND_OVER, "\2", 1);
    UNTIL(cluster, leads(cluster, 1));
    show_node(cluster, 0);
    show_node(cluster, 1);
}

static void scene_transfer(struct cluster *cluster)
{
    found(cluster, 3);
    cluster->away = &cluster->nodes[2];
    act(cluster, 1, STEP_REGISTER, "\0k\0", 3);
    for (unsigned i = 0; i < 20; i++)
        act(cluster, 0, STEP_PROPOSE, "x", 1);
    checkpoint(cluster, 0);
    checkpoint(cluster, 1);
    cluster->away = NULL;
    UNTIL(cluster, cluster->nodes[2].tally == 23);
    assert(cluster->nodes[2].folder.checkpoint.size > 0);
    show_node(cluster, 0);
    show_node(cluster, 2);
}

static void scene_newcomer(struct cluster *cluster)
{
    const struct roster *roster;

    found(cluster, 3);
    act(cluster, 1, STEP_REGISTER, "\0k\0", 3);
    act(cluster, 0, STEP_CHANGE, (const uint8_t[]){ROSTER_ADD - 1, 0, 1}, 3);
    UNTIL(cluster, (roster = engine_roster(cluster->nodes[0].engine))->count == 4);
    join(cluster, 3, roster->members[3].id, roster);
    UNTIL(cluster, roster_is_at_rest(engine_roster(cluster->nodes[3].engine)));
    checkpoint(cluster, 3);
    show_node(cluster, 0);
    show_node(cluster, 3);
}

static void scene_repair(struct cluster *cluster)
{
    found(cluster, 3);
    act(cluster, 1, STEP_REGISTER, "\0k\0", 3);
    /* With the only intact node away, the damaged ones must ask each other which votes are left. */
    cluster->away = &cluster->nodes[0];
    act(cluster, 1, STEP_DAMAGE, "\3", 1);
    act(cluster, 2, STEP_DAMAGE, "\4", 1);
    show_node(cluster, 2);
    cluster->away = NULL;
    UNTIL(cluster, engine_takes_part(cluster->nodes[1].engine) &&
                       engine_takes_part(cluster->nodes[2].engine));
    show_node(cluster, 0);
    show_node(cluster, 2);
}

void play_scenes(void (*show)(const struct sample_node *node, const struct byte_buffer *steps))
{
    static void (*const scenes[])(struct cluster *) = {scene_alone, scene_work, scene_transfer,
                                                       scene_newcomer, scene_repair};

    for (size_t i = 0; i < FUZZ_COUNT(scenes); i++) {
        struct cluster cluster = {.show = show};

        for (size_t k = 0; k < NODES; k++) {
            node_init(&cluster.nodes[k], NULL);
            cluster.nodes[k].outbox = &cluster.outbox;
        }
        scenes[i](&cluster);
        for (size_t k = 0; k < NODES; k++) {
            node_release(&cluster.nodes[k]);
            byte_buffer_release(&cluster.steps[k]);
        }
        byte_buffer_release(&cluster.outbox);
    }
}
