/* SPDX-License-Identifier: MIT */
/* test_groups_sim.c -- three processes with four groups each, under faults.
 * The program takes the arguments [FIRST_SEED [LAST_SEED]].
 *
 * Each seed goes through these phases:
 *
 *     1. Faults happen.
 *     2. The faults end, and all groups must agree.
 *     3. Only one group works, and the journals must stay small.
 *     4. All groups sleep, and their leaders must be spread over the processes.
 *     5. A process with leaders dies silently, and its groups must elect new ones.
 *
 * Some seeds also run shorter stories:
 *
 *     - A process loses its disk.
 *     - After such a loss, it has to wait for the only other process that has its groups.
 *     - The links of a leader lose large messages.
 *     - The members of a process decline the lead for a while.
 *     - More groups are made at once than the waking line has places.
 *
 * sim_process.c checks meanwhile that members apply the same commands, and lose no record that was reported as durable.
 */
#include <inttypes.h>
#include <stdio.h>

#include "arithmetic.h"
#include "disk_file.h"
#include "disk_names.h"
#include "engine_members.h"
#include "engine_room.h"
#include "sim_process.h"

#define SEEDS 40u
#define FAULT_STEPS 500u
#define LARGE_BYTES 2500u

struct packet {
    struct packet *next;
    uint64_t due_ns;
    struct member_message message;
};

static struct {
    struct packet *first[PROCESSES][PROCESSES]; /* the queues of packets, by sender and receiver */
    uint32_t loss;                              /* lost packets per million */
    bool is_cut_off[PROCESSES], is_silent[PROCESSES];
    /* For each sender, whether its large messages are lost. Its transport notices the loss. */
    bool loses_large[PROCESSES];
    uint64_t bytes;
} network;

struct world world;
static uint64_t wanted_lives[GROUPS];

void world_fail(const char *condition, const char *file, int line)
{
    fprintf(stderr, "seed %" PRIu64 ", at %" PRIu64 " ms: %s:%d: %s\n", world.seed,
            world.now_ns / MS, file, line, condition);
    _Exit(1);
}

static unsigned draw(unsigned bound)
{
    return (unsigned)prng_below(&world.prng, bound);
}

/* ---- the network ---- */

void world_send(struct transport *transport, const struct peer_message *message)
{
    size_t from = (size_t)(list_owner(transport, struct sim_process, transport) - world.processes);
    const struct decree_value *value = message->u.member->value;
    struct packet *packet, **end;
    unsigned to = 0;

    while (shared_links_id(world.processes[to].name) != peer_message_to(message))
        to++;
    network.bytes += value->size;
    if (network.loses_large[from] && value->size > LARGE_BYTES) {
        sharing_on_link_failure(&world.processes[from].sharing, peer_message_to(message));
        return;
    }
    if (network.is_cut_off[from] || network.is_cut_off[to] ||
        prng_chance(&world.prng, network.loss))
        return;
    EXPECT((packet = malloc(sizeof(*packet))) != NULL);
    *packet = (struct packet){
        NULL,
        world.now_ns + draw(3 * MS),
        {.type = peer_message_is_urgent(message) ? MEMBER_URGENT_BUNDLE : MEMBER_BUNDLE,
         .from = peer_message_from(message),
         .to = peer_message_to(message),
         .value = decree_value_copy(value->data, value->size)}};
    for (end = &network.first[from][to]; *end != NULL;)
        end = &(*end)->next;
    *end = packet;
}

static void network_deliver(unsigned from, unsigned to)
{
    struct packet *packet = network.first[from][to];
    struct sim_process *sender = &world.processes[from], *receiver = &world.processes[to];
    struct transport_sink sink = sharing_transport_sink(receiver->is_up ? &receiver->sharing
                                                                        : &sender->sharing);
    struct peer_message message = {.protocol = PEER_MEMBER, .u.member = &packet->message};

    network.first[from][to] = packet->next;
    if (receiver->is_up)
        sink.message(sink.context, &message);
    else if (sender->is_up && !network.is_silent[to])
        sink.on_unreachable(sink.context, packet->message.to);
    if (receiver->is_up)
        receiver->centre_ns = world.now_ns;
    member_message_drop(&packet->message);
    free(packet);
}

static void run_for(uint64_t duration_ns)
{
    for (uint64_t end_ns = world.now_ns + duration_ns; world.now_ns < end_ns;) {
        uint64_t due_ns = end_ns;

        for (unsigned i = 0; i < PROCESSES * PROCESSES; i++)
            while (network.first[i / PROCESSES][i % PROCESSES] != NULL &&
                   network.first[i / PROCESSES][i % PROCESSES]->due_ns <= world.now_ns)
                network_deliver(i / PROCESSES, i % PROCESSES);
        for (unsigned i = 0; i < PROCESSES; i++)
            due_ns = min_u64(due_ns, process_work(&world.processes[i]));
        for (unsigned i = 0; i < PROCESSES * PROCESSES; i++)
            if (network.first[i / PROCESSES][i % PROCESSES] != NULL)
                due_ns = min_u64(due_ns, network.first[i / PROCESSES][i % PROCESSES]->due_ns);
        world.now_ns = max_u64(due_ns, world.now_ns + MS / 10);
    }
}

/* ---- faults ---- */

/* Changes a byte in the header of each segment of the shared journal, or deletes all its files. */
static void damage(struct sim_process *process, bool deletes)
{
    const struct disk_names *names = disk_flush(process->disk);
    struct fs *fs = process->folders.fs;

    for (unsigned i = names->count; i-- > 0;) {
        struct disk_name name = names->names[i];

        if (!disk_path_in(name.path, "/data") || name.file->is_directory)
            continue;
        if (deletes)
            EXPECT(fs->ops->unlink(fs, name.path) == 0);
        else if (strstr(name.path, ".journal") != NULL && name.file->size > 20)
            name.file->platter[20] = name.file->cache[20] ^= 0x55;
    }
    (void)disk_flush(process->disk);
    process->was_damaged = true;
}

/* Takes one step towards running the latest group of this name: it starts the process, closes or
 * removes an earlier group of the name, or opens the group. */
static void mend(struct sim_group *member)
{
    bool is_old = member->life < wanted_lives[member->index];

    if (!member->process->is_up) {
        process_start(member->process);
    } else if (member->engine != NULL) {
        if (is_old)
            process_close_group(member);
    } else if (!member->has_journal) {
        if (is_old && !member->may_be_gone)
            process_remove_group(member);
        process_open_group(member);
    }
}

static void make_again(unsigned group)
{
    for (unsigned i = 0; i < PROCESSES; i++)
        if (world.processes[i].groups[group].engine == NULL ||
            world.processes[i].groups[group].life != wanted_lives[group])
            return;
    wanted_lives[group] += wanted_lives[group] + 1 < LIVES;
}

static void heal(void)
{
    network.loss = 0;
    for (unsigned i = 0; i < PROCESSES; i++) {
        *disk_faults(world.processes[i].disk) = (struct disk_faults){.full = false};
        network.is_cut_off[i] = false;
    }
}

static void strike(struct sim_process *process, struct sim_group *member)
{
    unsigned index = (unsigned)(process - world.processes), choice = draw(16);

    if (choice < 3 && process->is_up) {
        network.is_silent[index] = choice == 0;
        process_end(process, choice < 2);
    } else if (choice < 6) {
        disk_allow(process->disk, draw(30));
    } else if (choice == 6) {
        disk_faults(process->disk)->full = true;
    } else if (choice == 7) {
        disk_faults(process->disk)->sync_fails = 50000;
    } else if (choice == 8) {
        network.is_cut_off[index] = true;
    } else if (choice == 9) {
        network.loss = 100000;
    } else if (choice < 12 && member->engine != NULL) {
        process_close_group(member);
    } else if (choice == 12) {
        member->slow_until_ns = world.now_ns + draw(1000) * MS;
    } else if (choice == 13) {
        make_again(member->index);
    } else if (choice == 14 && index == 0 && process->is_up && world.seed % 3 == 0) {
        process_end(process, true);
        damage(process, draw(2) == 0);
    }
}

static void run_faults(void)
{
    for (unsigned step = 0; step < FAULT_STEPS; step++) {
        struct sim_process *process = &world.processes[draw(PROCESSES)];
        struct sim_group *member = &process->groups[draw(GROUPS)];
        unsigned choice = draw(100);

        if (choice < 8)
            strike(process, member);
        else if (choice < 13)
            heal();
        else if (choice < 15)
            run_for(3 * ELECTION_NS);
        else if (member->engine != NULL && choice < 80)
            process_propose(member, 1 + draw(4));
        for (unsigned i = 0; i < GROUPS && choice >= 50; i++)
            mend(&process->groups[i]);
        run_for(draw(20) * MS);
    }
}

/* ---- the phase without faults ---- */

static struct sim_group *member_at(unsigned place)
{
    return &world.processes[place / GROUPS].groups[place % GROUPS];
}

static void expect_agreement(void)
{
    heal();
    for (unsigned i = 0; i < PROCESSES; i++) {
        if (world.processes[i].is_up)
            process_end(&world.processes[i], true);
        disk_restart(world.processes[i].disk);
    }
    for (unsigned i = 0; i < 10 * PROCESSES * GROUPS; i++) {
        mend(member_at(i % (PROCESSES * GROUPS)));
        run_for(20 * MS);
    }
    run_for(10 * ELECTION_NS);
    for (unsigned i = 0; i < PROCESSES * GROUPS; i++) {
        EXPECT(member_at(i)->engine != NULL);
        member_at(i)->done = 0;
        process_propose(member_at(i), 1);
    }
    run_for(ELECTION_NS / 2);
    for (unsigned i = 0; i < PROCESSES * GROUPS; i++) {
        const struct sim_group *member = member_at(i);
        const struct history *history =
            &world.histories[member->index][wanted_lives[member->index]];

        EXPECT(member->done == 1 && member->tally.count == history->count);
        EXPECT(member->tally.hash == history->hashes[history->count - 1]);
    }
}

/* Checks that the shared journal stays small while one group works. The other groups are idle,
 * and have records that only the shared journal holds. */
static void expect_cuts(void)
{
    for (unsigned i = 0; i < 100; i++) {
        process_propose(member_at(0), 4);
        run_for(20 * MS);
    }
    run_for(4 * ELECTION_NS);
    for (unsigned i = 0; i < PROCESSES; i++)
        EXPECT(world.processes[i].driver.schedule.policy.state.sizes.replay_bytes < 3 * CUT_BYTES);
}

static bool member_leads(const struct sim_group *member)
{
    struct decree_status status = {.leading = false};

    if (member->engine != NULL)
        engine_status(member->engine, &status);
    return status.leading;
}

static void expect_sleep_and_new_leaders(void)
{
    unsigned dead = 0;

    network.bytes = 0;
    run_for(ELECTION_NS);
    EXPECT(network.bytes < 4000); /* only the processes' own reports are sent */
    for (unsigned i = 0; i < PROCESSES * GROUPS; i++)
        EXPECT(member_at(i)->group.sleep.is_asleep);
    for (unsigned i = 0; i < PROCESSES; i++)
        EXPECT(world.processes[i].sharing.links.leads >= GROUPS / PROCESSES);
    while (!member_leads(member_at(dead * GROUPS)))
        EXPECT(++dead < PROCESSES);
    network.is_silent[dead] = true;
    process_end(&world.processes[dead], true);
    /* Half of the groups must first wait for their turn to wake; see waking_line.h. */
    run_for(4 * ELECTION_NS);
    for (unsigned i = 0; i < GROUPS; i++)
        EXPECT(member_leads(member_at(i)) + member_leads(member_at(GROUPS + i)) +
                   member_leads(member_at(2 * GROUPS + i)) ==
               1);
}

/* ---- a lost disk ---- */

static void start_and_open(unsigned process, unsigned group)
{
    struct sim_group *member = member_at(process * GROUPS + group);

    if (!member->process->is_up)
        process_start(member->process);
    if (member->engine == NULL && !member->has_journal && !member->is_emptied)
        process_open_group(member);
}

static void end_if_up(unsigned process)
{
    if (world.processes[process].is_up)
        process_end(&world.processes[process], true);
}

/* A member that has just started refuses commands. */
static void propose_until_done(struct sim_group *member)
{
    for (unsigned i = 0, done = member->done; member->done == done; i++) {
        EXPECT(i < 100);
        process_propose(member, 1);
        run_for(ELECTION_NS / 10);
    }
}

/* Lets all processes meet, and stops n3. From then on n1 and n2 can make groups without it. */
static void meet_and_end_third(void)
{
    for (unsigned i = 0; i < PROCESSES; i++)
        if (!world.processes[i].is_up)
            process_start(&world.processes[i]);
    run_for(2 * ELECTION_NS);
    end_if_up(2);
}

/* n1 and n2 make all groups but the last. With has_third_run, n3 takes part in the first group
 * and then stops. Otherwise n3 has never had a group. */
static void make_groups_with_two_copies(bool has_third_run)
{
    for (unsigned i = 0; i < 2u + has_third_run; i++)
        start_and_open(i, 0);
    meet_and_end_third();
    for (unsigned group = 0; group + 1 < GROUPS; group++) {
        start_and_open(0, group);
        start_and_open(1, group);
        propose_until_done(member_at(group));
        run_for(draw(2) * draw(4) * ELECTION_NS);
    }
}

/* n1 loses its disk, and must not found its groups anew together with n3. If it did,
 * sim_process.c would notice that their commands differ from the earlier ones. */
static void lose_a_disk(void)
{
    bool has_third_run = draw(3) != 0;

    make_groups_with_two_copies(has_third_run);
    end_if_up(0);
    end_if_up(1);
    process_wipe(&world.processes[0]);
    if (draw(2) == 0)
        process_start(&world.processes[1]);
    for (unsigned step = 0; step < 120; step++) {
        unsigned process = step < 60 ? 2 * draw(2) : draw(PROCESSES), group = draw(GROUPS - 1);

        if (process != 1 && draw(20) == 0)
            end_if_up(process);
        start_and_open(process, group);
        if (member_at(process * GROUPS + group)->engine != NULL)
            process_propose(member_at(process * GROUPS + group), 1);
        run_for(draw(100) * MS);
    }
    for (unsigned i = 0; i < PROCESSES * (GROUPS - 1); i++)
        start_and_open(i % PROCESSES, i / PROCESSES);
    run_for(10 * ELECTION_NS);
    for (unsigned i = GROUPS; i < PROCESSES * GROUPS; i++)
        EXPECT(member_at(i)->tally.count == world.histories[i % GROUPS][0].count);

    /* The processes have saved which groups each of them has, so a quorum is enough for a new
     * group. */
    end_if_up(0);
    end_if_up(1);
    start_and_open(0, GROUPS - 1);
    start_and_open(2, GROUPS - 1);
    propose_until_done(member_at(GROUPS - 1));
}

/* Checks that n1 and n3 do not found the group anew, although they have none of its data and are
 * a quorum. */
static void expect_no_founding(unsigned group)
{
    struct sim_group *first = member_at(group), *third = member_at(2 * GROUPS + group);

    start_and_open(0, group);
    start_and_open(2, group);
    for (unsigned i = 0; i < 10; i++) {
        EXPECT(first->engine != NULL && third->engine != NULL);
        process_propose(first, 1);
        process_propose(third, 1);
        run_for(ELECTION_NS);
        EXPECT(!member_leads(first) && !member_leads(third));
        EXPECT(first->tally.count == 0 && third->tally.count == 0);
    }
}

/* Tests rule 2 of founding.h: a process that may have lost its disk waits until every other
 * member has cleared it.
 *
 * lose_a_disk() hardly needs that rule, because there n2 sends n1 a roster that reveals the
 * loss. Here n1 gets no roster. For one group, n2 has none. For the other group, n2 is down when
 * n1 opens it.
 */
static void wait_for_the_only_witness(void)
{
    enum { WITH_ROSTER, WITHOUT_ROSTER };
    const struct disk_notes *notes = &world.processes[0].sharing.links.notes;

    meet_and_end_third();
    start_and_open(0, WITH_ROSTER);
    start_and_open(1, WITH_ROSTER);
    start_and_open(1, WITHOUT_ROSTER);
    propose_until_done(member_at(WITH_ROSTER));
    end_if_up(0);
    end_if_up(1);
    process_wipe(&world.processes[0]);
    for (unsigned i = 0; i < PROCESSES; i++)
        process_start(&world.processes[i]);
    run_for(2 * ELECTION_NS);
    for (unsigned i = 1; i < PROCESSES; i++)
        EXPECT(disk_notes_have_census(notes, shared_links_id(world.processes[i].name)));

    expect_no_founding(WITHOUT_ROSTER); /* n2 replies that it has the group, which is closed */
    end_if_up(1);
    expect_no_founding(WITH_ROSTER); /* only n2's saved list of groups shows that it has this one */

    start_and_open(1, WITH_ROSTER);
    start_and_open(1, WITHOUT_ROSTER);
    run_for(4 * ELECTION_NS);
    EXPECT(member_at(WITH_ROSTER)->is_emptied);
    propose_until_done(member_at(2 * GROUPS + WITH_ROSTER));
    propose_until_done(member_at(WITHOUT_ROSTER));
}

/* ---- failed links ---- */

/* A leader whose links lose its commands must give up the lead after five seconds. That requires
 * its transport to report the failure. Otherwise the leader would assume a slow line, and wait
 * longer. */
static void lose_large_messages(void)
{
    unsigned leader = 0;

    for (unsigned i = 0; i < PROCESSES; i++)
        start_and_open(i, 0);
    run_for(4 * ELECTION_NS);
    while (!member_leads(member_at(leader * GROUPS)))
        EXPECT(++leader < PROCESSES);
    network.loses_large[leader] = world.are_commands_large = true;
    process_propose(member_at(leader * GROUPS), 2);
    run_for(5500 * MS);
    EXPECT(!member_leads(member_at(leader * GROUPS)));
}

/* ---- a member that declines the lead ---- */

/* Reports this room to all members of n3. A command first wakes each group, so that its leader
 * hears the news. A later command would leave a member without room behind. */
static void give_room_to_third(struct disk_room room)
{
    for (unsigned group = 0; group < GROUPS; group++) {
        propose_until_done(member_at(group));
        run_for(ELECTION_NS / 5);
        engine_note_room(member_at(2 * GROUPS + group)->engine, &room, 0);
    }
}

/* A group that is asked in vain to hand over is not asked again for 60 election timeouts. So n3
 * gets a lead soon only if the groups have passed over its members while those declined. */
static void decline_the_lead(void)
{
    const struct shared_links *third = &world.processes[2].sharing.links;

    meet_and_end_third();
    for (unsigned i = 0; i < 2 * GROUPS; i++)
        start_and_open(i / GROUPS, i % GROUPS);
    for (unsigned group = 0; group < GROUPS; group++)
        propose_until_done(member_at(group));
    for (unsigned group = 0; group < GROUPS; group++)
        start_and_open(2, group);
    run_for(ELECTION_NS);
    give_room_to_third((struct disk_room){.is_stuck = true});
    run_for(20 * ELECTION_NS);
    EXPECT(third->leads == 0);
    give_room_to_third((struct disk_room){.command_bytes = UINT32_MAX, .beside_bytes = UINT32_MAX});
    run_for(10 * ELECTION_NS);
    EXPECT(third->leads > 0);
}

/* ---- more new groups than places in the waking line ---- */

/* No group can sleep within its first election timeout, so the later groups must not wait for that. */
static void make_groups_together(void)
{
    meet_and_end_third();
    process_start(&world.processes[2]);
    run_for(ELECTION_NS);
    EXPECT(GROUPS > world.processes[0].sharing.line.places);
    for (unsigned i = 0; i < PROCESSES * GROUPS; i++)
        start_and_open(i / GROUPS, i % GROUPS);
    run_for(ELECTION_NS);
    for (unsigned i = 0; i < PROCESSES * GROUPS; i++)
        EXPECT(engine_roster(member_at(i)->engine)->identity != 0);
    for (unsigned i = 0; i < PROCESSES; i++)
        EXPECT(world.processes[i].sharing.line.taken == 0);
}

/* ---- the seeds ---- */

static void suffer_and_calm_down(void)
{
    run_faults();
    expect_agreement();
    expect_cuts();
    expect_sleep_and_new_leaders();
}

static void run_story(uint64_t seed, void (*story)(void))
{
    memset(&world, 0, sizeof(world));
    memset(&network, 0, sizeof(network));
    memset(wanted_lives, 0, sizeof(wanted_lives));
    world.seed = seed;
    world.now_ns = 1000 * MS;
    prng_init(&world.prng, seed);
    for (unsigned i = 0; i < PROCESSES; i++)
        process_init(&world.processes[i], i);
    story();
    for (unsigned i = 0; i < PROCESSES; i++) {
        if (world.processes[i].is_up)
            process_end(&world.processes[i], false);
        disk_free(world.processes[i].disk);
    }
    run_for(ELECTION_NS);
}

int main(int argc, char **argv)
{
    uint64_t first = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
    uint64_t last = argc > 2 ? strtoull(argv[2], NULL, 10) : argc > 1 ? first : SEEDS;
    uint64_t commands = 0, repairs = 0;

    for (uint64_t seed = first; seed <= last; seed++) {
        if (seed % 3 == 1)
            run_story(seed, lose_a_disk);
        if (seed % 10 == 2)
            run_story(seed, wait_for_the_only_witness);
        if (seed % 10 == 1)
            run_story(seed, lose_large_messages);
        if (seed % 10 == 3)
            run_story(seed, decline_the_lead);
        if (seed % 5 == 4)
            run_story(seed, make_groups_together);
        run_story(seed, suffer_and_calm_down);
        for (unsigned i = 0; i < GROUPS * LIVES; i++)
            commands += world.histories[i / LIVES][i % LIVES].count;
        repairs += world.repairs;
    }
    printf("%" PRIu64 " commands, %" PRIu64 " starts in repair\n", commands, repairs);
    return 0;
}
