/* SPDX-License-Identifier: MIT */
/* test_engine_streams.c -- engines whose machines have local checkpoints pass their states as streams.
 *
 * Five engines run in memory. Their journals give no slot to a peer, so one that is some slots behind needs a stream. A
 * machine has the number of its commands; its stream is that number in 8 bytes, again and again.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine_members.h"
#include "messages.h"

#define NODES 5u
#define STEP_NS UINT64_C(20000000)
#define SECOND_NS UINT64_C(1000000000)
#define LETTERS_MAX 1024u
#define PVALUES_MAX 32u
#define STREAM_BYTES 400000u
#define PORTION_BYTES 2000u

struct stream {
    uint64_t commands, at;
    bool is_part;
};

struct node {
    struct journal journal; /* first: the port is cast to the node */
    struct engine *engine;
    struct standing standing;
    decree_lsn records;
    uint64_t commands, tail_bytes;
    bool is_cut_off, is_released, is_damaged, can_mend, refuses, waits;
    bool has_rot; /* in a record that no command needs */
    unsigned abstentions;
    bool has_order, has_finish, wants_checkpoint, has_local, saves_locally, is_failing;
    unsigned gives, open_gives, takes, whole_takes, checkpoints, pieces_read;
    uint64_t taken;
    decree_slot machine_slot;
    uint8_t checkpoint[4096];
    size_t checkpoint_bytes;
};

struct letter {
    struct decree_message message;
    struct decree_pvalue pvalues[PVALUES_MAX];
    bool is_lost;
};

static struct node nodes[NODES];
static struct node *const n4 = &nodes[3], *const n5 = &nodes[4];
static struct letter letters[LETTERS_MAX];
static uint32_t letters_sent, letters_delivered;
static uint64_t now_ns;
static void (*on_letter)(struct letter *letter); /* may be NULL */

/* ---- the journal and the transport ---- */

static const struct journal_sink *sink_of(struct journal *journal)
{
    return engine_journal_sink(((struct node *)journal)->engine);
}

static void append(struct journal *journal, const struct decree_record *records, uint32_t count,
                   decree_lsn sync_lsn)
{
    (void)records, (void)sync_lsn;
    sink_of(journal)->persisted(sink_of(journal)->context,
                                ((struct node *)journal)->records += count);
}

static void fetch(struct journal *journal, const struct decree_fetch *wanted)
{
    sink_of(journal)->fetched(sink_of(journal)->context, wanted->to, NULL, 0);
}

static void permit_checkpoints(struct journal *journal)
{
    (void)journal;
}

static bool wants_checkpoint(struct journal *journal, bool is_needed)
{
    return is_needed || ((struct node *)journal)->wants_checkpoint;
}

static void write_checkpoint(struct journal *journal, struct decree_value *piece, bool first)
{
    struct node *node = (struct node *)journal;

    assert_true(first && piece->size <= sizeof(node->checkpoint));
    memcpy(node->checkpoint, piece->data, node->checkpoint_bytes = piece->size);
    node->has_order = true;
}

static void finish_checkpoint(struct journal *journal, decree_lsn first_lsn, uint64_t again_bytes)
{
    (void)first_lsn, (void)again_bytes;
    ((struct node *)journal)->has_order = ((struct node *)journal)->has_finish = true;
}

static void read_checkpoint(struct journal *journal, decree_node_id to, uint64_t digest,
                            uint64_t offset)
{
    (void)to, (void)digest, (void)offset;
    assert_false(((struct node *)journal)->has_local);
    ((struct node *)journal)->pieces_read++;
}

static void keep_tail(struct journal *journal, uint64_t bytes)
{
    ((struct node *)journal)->tail_bytes = bytes;
}

static void send_message(struct transport *port, const struct peer_message *message)
{
    struct letter *letter = &letters[letters_sent++ % LETTERS_MAX];

    (void)port;
    assert_true(letters_sent - letters_delivered < LETTERS_MAX);
    letter->message = *message->u.paxos;
    letter->is_lost = false;
    assert_true(letter->message.pvalue_count <= PVALUES_MAX);
    for (uint32_t i = 0; i < letter->message.pvalue_count; i++) {
        letter->pvalues[i] = letter->message.pvalues[i];
        decree_value_ref(letter->pvalues[i].command.value);
    }
    letter->message.pvalues = letter->pvalues;
}

static void flush(struct transport *port)
{
    (void)port;
}

static const struct journal_ops journal_ops = {.append = append,
                                               .fetch = fetch,
                                               .permit_checkpoints = permit_checkpoints,
                                               .wants_checkpoint = wants_checkpoint,
                                               .write_checkpoint = write_checkpoint,
                                               .finish_checkpoint = finish_checkpoint,
                                               .read_checkpoint = read_checkpoint,
                                               .keep_tail = keep_tail};
static const struct transport_ops transport_ops = {.send = send_message, .flush = flush};
static struct transport transport = {&transport_ops};

/* ---- the machine ---- */

/* Each command has its number. */
static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct node *node = context;

    (void)slot, (void)size;
    if (node->is_damaged)
        return EXCHANGE_HELD;
    assert_int_equal(data[0], (uint8_t)node->commands++);
    return NULL;
}

static void *save_begin(void *context)
{
    ((struct node *)context)->saves_locally = false;
    return context;
}

static void *local_begin(void *context)
{
    ((struct node *)context)->saves_locally = true;
    return context;
}

static int save_next(void *context, void *save, uint8_t *data, size_t size, size_t *ret_size)
{
    (void)context, (void)save, (void)size;
    data[0] = 0;
    *ret_size = 1;
    return 0;
}

static void save_end(void *context, void *save)
{
    (void)context, (void)save;
}

static void *load_begin(void *context)
{
    return context;
}

static int load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    (void)context, (void)load;
    return size == 1 && data[0] == 0 ? 0 : DECREE_CORRUPT;
}

static int load_end(void *context, void *load, bool accept)
{
    (void)context, (void)load, (void)accept;
    return 0;
}

static void on_checkpoint(void *context)
{
    ((struct node *)context)->checkpoints++;
}

static void *give_begin(void *context, const struct exchange_hint *hint)
{
    struct node *node = context;
    struct stream *stream = calloc(1, sizeof(*stream));

    node->gives++, node->open_gives++;
    stream->commands = node->commands;
    stream->at = hint->size > 0 && hint->bytes[0] == 'p' ? STREAM_BYTES - PORTION_BYTES : 0;
    return stream;
}

static int give_next(void *context, void *give, uint8_t *data, size_t size, size_t *ret_size)
{
    struct stream *stream = give;

    (void)context, (void)size;
    for (size_t at = 0; at < PORTION_BYTES; at += 8)
        memcpy(data + at, &stream->commands, 8);
    *ret_size = PORTION_BYTES;
    stream->at += PORTION_BYTES;
    return stream->at == STREAM_BYTES ? EXCHANGE_DONE : EXCHANGE_MORE;
}

static uint64_t give_size(void *context, void *give)
{
    (void)context, (void)give;
    return STREAM_BYTES;
}

static void give_end(void *context, void *give)
{
    ((struct node *)context)->open_gives--;
    free(give);
}

static void *take_begin(void *context, bool wants_all, struct exchange_hint *hint)
{
    struct node *node = context;

    (void)hint;
    node->takes++;
    node->whole_takes += wants_all;
    node->taken = 0;
    return calloc(1, sizeof(struct stream));
}

static int take_next(void *context, void *take, const uint8_t *data, size_t size, size_t *ret_taken)
{
    struct node *node = context;
    struct stream *stream = take;

    if (node->waits)
        return EXCHANGE_WAIT;
    if (stream->at == 0)
        memcpy(&stream->commands, data, 8);
    assert_memory_equal(data + size - 8, &stream->commands, 8);
    node->taken = stream->at += size;
    *ret_taken = size;
    return EXCHANGE_MORE;
}

static int take_finish(void *context, void *take)
{
    struct node *node = context;
    struct stream *stream = take;
    bool refuses = node->refuses;

    assert_int_equal(stream->at, stream->is_part ? PORTION_BYTES : STREAM_BYTES);
    node->refuses = false;
    if (stream->is_part)
        node->is_damaged = false;
    if (refuses)
        return DECREE_CORRUPT;
    return EXCHANGE_DONE;
}

static int take_switch(void *context, void *take, decree_slot slot)
{
    struct node *node = context;

    (void)slot;
    node->commands = ((struct stream *)take)->commands;
    node->is_damaged = false;
    return EXCHANGE_DONE;
}

static void take_end(void *context, void *take)
{
    (void)context;
    free(take);
}

static bool lacks_state(void *context)
{
    return ((struct node *)context)->is_failing && ((struct node *)context)->is_damaged;
}

static bool has_rot(void *context)
{
    return ((struct node *)context)->has_rot;
}

static void *mend_begin(void *context, struct exchange_hint *hint)
{
    const struct node *node = context;
    struct stream *stream;

    if (!node->is_damaged || !node->can_mend)
        return NULL;
    hint->bytes[hint->size++] = 'p';
    stream = calloc(1, sizeof(*stream));
    stream->is_part = true;
    return stream;
}

/* ---- the cluster ---- */

static void deliver(const struct decree_message *message)
{
    const struct transport_sink *sink = engine_transport_sink(nodes[message->to - 1].engine);

    sink->message(sink->context, &(struct peer_message){PEER_PAXOS, {.paxos = message}});
}

static void deliver_all(bool loses)
{
    for (uint32_t end = letters_sent; letters_delivered < end;) {
        struct letter *letter = &letters[letters_delivered++ % LETTERS_MAX];

        if (on_letter != NULL)
            on_letter(letter);
        if (!loses && !letter->is_lost && !nodes[letter->message.from - 1].is_cut_off &&
            !nodes[letter->message.to - 1].is_cut_off)
            deliver(&letter->message);
        for (uint32_t i = 0; i < letter->message.pvalue_count; i++)
            decree_value_unref(letter->pvalues[i].command.value);
    }
}

static void carry_out_order(struct node *node)
{
    bool is_finished = node->has_finish;

    node->has_order = node->has_finish = false;
    if (is_finished) {
        node->has_local = node->saves_locally;
        node->wants_checkpoint = false;
    }
    sink_of(&node->journal)->checkpointed(node->engine, is_finished ? 100 : 0, 0, "");
}

static void run(uint64_t duration_ns)
{
    for (uint64_t end_ns = now_ns + duration_ns; now_ns < end_ns; deliver_all(false)) {
        now_ns += STEP_NS;
        for (struct node *node = nodes; node < nodes + NODES; node++) {
            engine_set_now(node->engine, now_ns);
            if (node->has_order)
                carry_out_order(node);
            engine_turn(node->engine);
        }
    }
}

#define RUN_UNTIL(condition)                             \
    for (unsigned steps = 0;; run(STEP_NS)) {            \
        if (condition)                                   \
            break;                                       \
        assert_true(steps++ < 30 * SECOND_NS / STEP_NS); \
    }

static void on_done(void *argument, int error, decree_slot slot, void *result)
{
    (void)slot, (void)result;
    *(int *)argument = error;
}

/* Returns the outcome. */
static int propose_at(struct node *node)
{
    struct decree_value *value = decree_value_copy(&(uint8_t){(uint8_t)nodes[0].commands}, 1);
    uint64_t before = nodes[0].commands;
    int outcome = 1;

    assert_int_equal(engine_propose(node->engine, value, on_done, &outcome), 0);
    decree_value_unref(value);
    RUN_UNTIL(outcome != 1 && nodes[0].commands > before);
    return outcome;
}

static void propose(unsigned count)
{
    while (count-- > 0)
        assert_int_equal(propose_at(&nodes[0]), 0);
}

static void on_difference(void *context, enum engine_difference difference, decree_node_id peer)
{
    (void)peer;
    ((struct node *)context)->abstentions += difference == ENGINE_ABSTAINS;
}

static void open_engine(struct node *node)
{
    decree_node_id id = node->standing.self;
    struct engine_members_config members = {
        .standing = &node->standing,
        .contact = &node->standing.roster.members[id - 1].contact,
        .folder = 100 + id,
        .machine_slot = node->machine_slot};
    struct engine_config config = {
        .core = {.heartbeat_every_ns = SECOND_NS / 10,
                 .suspect_after_ns = SECOND_NS,
                 .log_slots_max = 16,
                 .proposals_max = 64,
                 .seed = id},
        .members = &members,
        .hooks = {.context = node, .on_difference = on_difference},
        .machine = {.context = node,
                    .apply = apply,
                    .save_begin = save_begin,
                    .save_next = save_next,
                    .save_end = save_end,
                    .load_begin = load_begin,
                    .load_next = load_next,
                    .load_end = load_end},
        .exchange = {.local_begin = node->is_released ? NULL : local_begin,
                     .on_checkpoint = on_checkpoint,
                     .give_begin = give_begin,
                     .give_next = give_next,
                     .give_size = give_size,
                     .give_end = give_end,
                     .take_begin = take_begin,
                     .take_next = take_next,
                     .take_finish = take_finish,
                     .take_switch = take_switch,
                     .take_end = take_end,
                     .lacks_state = lacks_state,
                     .is_damaged = has_rot,
                     .mend_begin = mend_begin}};

    assert_int_equal(engine_open(&node->engine, &config), 0);
    engine_set_now(node->engine, now_ns);
}

static void start(struct node *node)
{
    struct journal_members kept;

    open_engine(node);
    assert_int_equal(engine_prepare(node->engine, &kept), 0);
    decree_value_unref(kept.contents);
    engine_start(node->engine, &node->journal, &transport);
}

/* The state says how n5 differs, if it does. */
static int start_all(void **state)
{
    memset(nodes, 0, sizeof(nodes));
    now_ns = SECOND_NS;
    on_letter = NULL;
    n5->is_released = n5->is_cut_off = *state == &n5->is_released;
    n5->machine_slot = *state == &n5->machine_slot ? 1000 : 0;
    for (uint32_t i = 0; i < NODES; i++) {
        struct roster *roster = &nodes[i].standing.roster;

        nodes[i].journal.ops = &journal_ops;
        nodes[i].standing.self = i + 1;
        nodes[i].standing.fresh = true;
        roster_init(roster, NODES, (struct roster_quorums){0, 0});
        for (uint32_t k = 0; k < NODES; k++)
            (void)snprintf(roster->members[k].contact.name, ROSTER_NAME_BYTES, "n%u", k + 1);
        start(&nodes[i]);
    }
    run(6 * SECOND_NS);
    return 0;
}

static int stop_all(void **state)
{
    (void)state;
    for (struct node *node = nodes; node < nodes + NODES; node++) {
        engine_close(node->engine);
        assert_int_equal(node->open_gives, 0);
    }
    deliver_all(true);
    return 0;
}

/* Returns the node that sends to n5, when a part of the stream has come. */
static struct node *begin_stream(void)
{
    uint64_t received, bytes;
    decree_node_id from;

    n5->is_cut_off = true;
    propose(40);
    n5->is_cut_off = false;
    RUN_UNTIL(n5->taken > STREAM_BYTES / 10);
    from = engine_transfer_progress(n5->engine, &received, &bytes);
    assert_in_range(received, n5->taken, bytes - 1);
    return &nodes[from - 1];
}

static bool has_caught_up(const struct node *node)
{
    return engine_applied(node->engine) == engine_applied(nodes[0].engine) &&
           node->commands == nodes[0].commands;
}

static void offer_to_n5(decree_node_id from)
{
    struct packed offer = stream_pack(
        5, stream_encode(&(struct stream_message){.kind = STREAM_OFFER, .number = 1000}), false);

    deliver(packed_seal(&offer, from));
    packed_release(&offer);
}

/* ---- tests ---- */

static void the_core_follows_only_after_a_local_checkpoint(void **state)
{
    struct node *sender = begin_stream();

    (void)state;
    assert_int_equal(sender->tail_bytes, STREAM_BYTES);
    RUN_UNTIL(n5->commands == 40);
    RUN_UNTIL(engine_applied(n5->engine) >= 40);
    assert_true(n5->has_local);
    assert_int_equal(n5->checkpoints, 1);
    propose(1);
    RUN_UNTIL(has_caught_up(n5) && sender->tail_bytes == 0);
}

static void a_stream_continues_after_a_break_or_a_wait(void **state)
{
    struct node *sender = begin_stream();

    (void)state;
    n5->is_cut_off = true;
    run(20 * SECOND_NS);
    n5->is_cut_off = false;
    offer_to_n5(sender == n4 ? 1 : 4);
    n5->waits = true;
    run(70 * SECOND_NS);
    assert_int_equal(sender->open_gives, 1);
    n5->waits = false;
    RUN_UNTIL(has_caught_up(n5));
    assert_int_equal(n5->takes, 1);
}

static void a_long_silence_frees_the_sender(void **state)
{
    struct node *sender = begin_stream();

    (void)state;
    n5->is_cut_off = true;
    run(32 * SECOND_NS);
    assert_int_equal(sender->open_gives, 0);
    assert_int_equal(sender->tail_bytes, 0);
    n5->is_cut_off = false;
    RUN_UNTIL(has_caught_up(n5));
}

static void another_peer_takes_over_from_a_silent_one(void **state)
{
    struct node *sender = begin_stream();

    (void)state;
    sender->is_cut_off = true;
    RUN_UNTIL(engine_applied(n5->engine) >= 40);
    assert_int_equal(n5->takes, 2);
}

static void two_members_catch_up_at_once(void **state)
{
    (void)state;
    n4->is_cut_off = n5->is_cut_off = true;
    propose(40);
    n4->is_cut_off = n5->is_cut_off = false;
    n4->waits = n5->waits = true;
    RUN_UNTIL(nodes[0].open_gives + nodes[1].open_gives + nodes[2].open_gives == 2);
    n4->waits = n5->waits = false;
    RUN_UNTIL(has_caught_up(n4) && has_caught_up(n5));
}

static void a_refused_stream_is_followed_by_a_whole_one(void **state)
{
    (void)state;
    (void)begin_stream();
    n5->refuses = true;
    RUN_UNTIL(has_caught_up(n5));
    assert_int_equal(n5->takes, 2);
    assert_int_equal(n5->whole_takes, 1);
}

/* Before some pieces comes a copy with a flipped bit, and one of another making with other bytes. */
static void forge_piece(struct letter *letter)
{
    static uint8_t body[PORTION_BYTES];
    struct stream_message piece;
    struct packed forged;

    if (letter->message.type != DECREE_CHECKPOINT ||
        stream_unpack(&letter->message, &piece) == NULL || piece.size != PORTION_BYTES)
        return;
    for (unsigned i = 0; i < 2; i++) {
        forged = stream_pack(5, stream_encode(&piece), false);
        if (i == 0)
            ((uint8_t *)(uintptr_t)
                 forged.carrier.command.value->data)[STREAM_HEAD_BYTES + PORTION_BYTES - 1] ^= 1;
        deliver(packed_seal(&forged, letter->message.from));
        packed_release(&forged);
        piece.making += 2;
        piece.body = body;
    }
}

static void damaged_and_foreign_pieces_are_ignored(void **state)
{
    (void)state;
    (void)begin_stream();
    on_letter = forge_piece;
    RUN_UNTIL(has_caught_up(n5));
    assert_int_equal(n5->takes, 1);
}

static unsigned pieces_read(void)
{
    return nodes[0].pieces_read + nodes[1].pieces_read + nodes[2].pieces_read + n4->pieces_read;
}

static void a_late_member_without_the_port_gets_a_whole_checkpoint(void **state)
{
    (void)state;
    propose(40);
    for (struct node *node = nodes; node < n5; node++) {
        node->wants_checkpoint = true;
        RUN_UNTIL(node->has_local);
    }
    n5->is_cut_off = false;
    RUN_UNTIL(pieces_read() > 0);
}

static void a_machine_that_is_further_keeps_its_state_and_its_slot(void **state)
{
    (void)state;
    n5->is_cut_off = true;
    propose(40);
    n5->is_cut_off = false;
    RUN_UNTIL(engine_applied(n5->engine) >= 40);
    assert_int_equal(nodes[0].gives + nodes[1].gives + nodes[2].gives + n4->gives, 0);
    engine_close(n5->engine);
    n5->machine_slot = 0;
    open_engine(n5);
    assert_int_equal(engine_load(n5->engine, n5->checkpoint, n5->checkpoint_bytes), 0);
    assert_int_equal(engine_load_end(n5->engine), 0);
    assert_int_equal(engine_applied(n5->engine), engine_applied(nodes[0].engine));
    assert_int_equal(engine_machine_slot(n5->engine), 1000);
}

static void commands_wait_for_a_part(void **state)
{
    int outcome = 1;

    (void)state;
    propose(2);
    n5->is_damaged = true;
    assert_int_equal(propose_at(n5), DECREE_LOST);
    propose(30);
    assert_int_equal(engine_read(n5->engine, on_done, &outcome), 0);
    RUN_UNTIL(outcome != 1);
    assert_int_equal(outcome, DECREE_LOST);
    n5->wants_checkpoint = true;
    run(SECOND_NS);
    assert_int_equal(n5->checkpoints, 0);
    n5->can_mend = true;
    RUN_UNTIL(has_caught_up(n5) && n5->checkpoints == 1);
    assert_int_equal(n5->takes, 0);
}

static void a_whole_state_replaces_what_cannot_be_mended_while_commands_come(void **state)
{
    (void)state;
    n5->is_damaged = n5->is_failing = true;
    while (n5->is_damaged && nodes[0].commands < 200)
        propose(1);
    assert_false(n5->is_damaged);
    RUN_UNTIL(has_caught_up(n5) && n5->checkpoints == 1);
    assert_in_range(n5->takes, 1, 2);
}

static decree_node_id leader_of(const struct node *node)
{
    struct decree_status status;

    engine_status(node->engine, &status);
    return status.leader;
}

static void a_leader_whose_commands_wait_passes_the_lead_on(void **state)
{
    (void)state;
    propose(1);
    engine_campaign(n5->engine);
    RUN_UNTIL(leader_of(&nodes[0]) == n5->standing.self);
    n5->is_damaged = true;
    propose(1);
    run(SECOND_NS);
    assert_int_equal(leader_of(&nodes[0]), n5->standing.self);
    RUN_UNTIL(leader_of(&nodes[0]) != n5->standing.self);
}

/* The nodes from this one on miss some commands, and then cannot get them, while all stores have damage. */
static void expect_service_beside_stuck_nodes(struct node *first)
{
    for (struct node *node = first; node < nodes + NODES; node++)
        node->is_cut_off = node->waits = true;
    propose(40);
    for (struct node *node = nodes; node < nodes + NODES; node++) {
        node->is_cut_off = false;
        node->has_rot = true;
    }
    run(5 * SECOND_NS);
    assert_false(has_caught_up(first));
    for (struct node *node = nodes; node < nodes + NODES; node++)
        assert_int_equal(node->abstentions, 0);
    propose(1);
}

static void a_damaged_member_votes_while_a_minority_is_stuck(void **state)
{
    (void)state;
    expect_service_beside_stuck_nodes(n4);
}

static void leave_two_voters(void)
{
    struct roster roster = *engine_roster(nodes[0].engine);
    struct decree_members members = {.epoch = ++roster.epoch, .count = NODES};
    struct decree_value *notes, *command;
    int outcome = 1;

    for (uint32_t i = 0; i < NODES; i++) {
        members.ids[i] = roster.members[i].id;
        if (i < 2)
            continue;
        members.learners |= 1u << i;
        roster.members[i].flags &= ~(uint32_t)ROSTER_VOTER;
    }
    notes = roster_encode(&roster);
    members.notes = notes->data;
    members.notes_size = notes->size;
    command = decree_members_encode(&members);
    assert_int_equal(engine_configure(nodes[0].engine, command, on_done, &outcome), 0);
    RUN_UNTIL(outcome == 0);
    assert_int_equal(roster_set(engine_roster(nodes[0].engine), ROSTER_VOTER), 3);
    decree_value_unref(command);
    decree_value_unref(notes);
}

static void a_damaged_member_votes_however_many_learners_are_stuck(void **state)
{
    (void)state;
    leave_two_voters();
    expect_service_beside_stuck_nodes(&nodes[2]);
}

/* ---- stalls ---- */

static enum decree_message_type lost_type;

static void lose_one_type(struct letter *letter)
{
    letter->is_lost = letter->message.type == lost_type;
}

/* Bit 0 stands for the first node. */
static unsigned stalled_nodes(void)
{
    unsigned set = 0;

    for (decree_node_id id = 1; id <= NODES; id++)
        set |= (engine_progress(nodes[id - 1].engine, id).is_stalled ? 1u : 0u) << (id - 1);
    return set;
}

static void let_first_node_lead(void)
{
    engine_campaign(nodes[0].engine);
    RUN_UNTIL(leader_of(n5) == 1);
    propose(1);
}

/* The fourth node proposes a command while all messages of this type are lost. */
static void expect_stall(enum decree_message_type type, unsigned expected)
{
    struct decree_value *value = decree_value_copy(&(uint8_t){(uint8_t)nodes[0].commands}, 1);
    int outcome = 1;

    lost_type = type;
    on_letter = lose_one_type;
    assert_int_equal(engine_propose(n4->engine, value, on_done, &outcome), 0);
    decree_value_unref(value);
    run(4 * SECOND_NS);
    assert_int_equal(stalled_nodes(), 0);
    run(2 * SECOND_NS);
    assert_int_equal(stalled_nodes(), expected);
    on_letter = NULL;
    RUN_UNTIL(outcome == 0 && has_caught_up(n5));
    assert_int_equal(stalled_nodes(), 0);
}

static void members_whose_commands_cannot_be_decided_are_stalled(void **state)
{
    (void)state;
    let_first_node_lead();
    run(6 * SECOND_NS);
    assert_int_equal(stalled_nodes(), 0);
    expect_stall(DECREE_PROPOSE, 1u << 3);
    expect_stall(DECREE_P2A, 31);
    expect_stall(DECREE_P2B, 31);
}

static void an_idle_leader_is_stalled_if_its_quorum_is_too_far_behind(void **state)
{
    (void)state;
    let_first_node_lead();
    n5->is_cut_off = n5->waits = true;
    propose(40);
    n5->is_cut_off = false;
    run(6 * SECOND_NS);
    assert_int_equal(stalled_nodes(), 0);
    nodes[1].is_cut_off = nodes[2].is_cut_off = true;
    run(7 * SECOND_NS);
    assert_int_equal(stalled_nodes() & 9, 9);
    n5->waits = false;
    RUN_UNTIL(stalled_nodes() == 0);
    propose(1);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, start_all, stop_all)
    const struct CMUnitTest tests[] = {
        CASE(the_core_follows_only_after_a_local_checkpoint),
        CASE(a_stream_continues_after_a_break_or_a_wait),
        CASE(a_long_silence_frees_the_sender),
        CASE(another_peer_takes_over_from_a_silent_one),
        CASE(two_members_catch_up_at_once),
        CASE(a_refused_stream_is_followed_by_a_whole_one),
        CASE(damaged_and_foreign_pieces_are_ignored),
        cmocka_unit_test_prestate_setup_teardown(
            a_late_member_without_the_port_gets_a_whole_checkpoint, start_all, stop_all,
            &nodes[4].is_released),
        cmocka_unit_test_prestate_setup_teardown(
            a_machine_that_is_further_keeps_its_state_and_its_slot, start_all, stop_all,
            &nodes[4].machine_slot),
        CASE(commands_wait_for_a_part),
        CASE(a_leader_whose_commands_wait_passes_the_lead_on),
        CASE(a_whole_state_replaces_what_cannot_be_mended_while_commands_come),
        CASE(a_damaged_member_votes_while_a_minority_is_stuck),
        CASE(a_damaged_member_votes_however_many_learners_are_stuck),
        CASE(members_whose_commands_cannot_be_decided_are_stalled),
        CASE(an_idle_leader_is_stalled_if_its_quorum_is_too_far_behind),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
