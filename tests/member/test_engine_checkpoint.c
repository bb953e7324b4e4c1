/* SPDX-License-Identifier: MIT */
/* test_engine_checkpoint.c -- tests when an engine saves its state, and what it does if only
 * half of a peer's checkpoint is loaded. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "bytes.h"
#include "checksum.h"
#include "engine.h"
#include "engine_registers.h"
#include "loader.h"
#include "pieces_0_6.h"

#define SECOND UINT64_C(1000000000)
#define LOADED_SLOT 5u
#define FILE_BYTES 4711u
/* The offset of the slot in the core's saved state; see src/paxos/save.h. */
#define SLOT_AT 8u

struct bed {
    struct journal journal; /* must be first: its address is cast to the bed */
    struct transport transport;
    struct engine *engine;
    uint64_t now_ns;
    decree_lsn appended;
    bool wants_checkpoint;
    decree_slot proposed;
    uint64_t state_bytes; /* the state's size, as the engine has reported it to the journal */
    uint64_t again_bytes; /* what the last checkpoint has appended again */
    decree_node_id asked; /* the peer that was last asked for a piece */
    uint64_t asked_from, asked_end, asked_most; /* the last range of pieces, and the longest one */
    uint64_t loaded_bytes, written_bytes;
    unsigned saves, loads, pieces, finishes;
    unsigned announced;
    unsigned cleanups;    /* how often the machine was allowed to delete its earlier states */
    uint64_t duration_ns; /* of the checkpoint that was announced last */
};

static const decree_node_id members[] = {1, 2, 3};

static const struct decree_config core = {.self = 1,
                                          .members = members,
                                          .member_count = 3,
                                          .proposals_max = 64,
                                          .reads_max = 64,
                                          .log_slots_max = 1024,
                                          .seed = 42};

/* ---- ports ---- */

static void append(struct journal *journal, const struct decree_record *, uint32_t count,
                   decree_lsn)
{
    struct bed *bed = (struct bed *)journal;
    const struct journal_sink *sink = engine_journal_sink(bed->engine);

    bed->appended += count;
    sink->persisted(sink->context, bed->appended);
}

static void permit(struct journal *) {}

static void note_size(struct journal *journal, uint64_t bytes)
{
    ((struct bed *)journal)->state_bytes = bytes;
}

static bool wanted(struct journal *journal, bool is_smaller)
{
    return ((struct bed *)journal)->wants_checkpoint || is_smaller;
}

static void write_piece(struct journal *journal, struct decree_value *piece, bool first)
{
    struct bed *bed = (struct bed *)journal;

    assert_true(piece->size > 0);
    bed->written_bytes = first ? 0 : bed->written_bytes;
    assert_true(first || piece->data[0] == 1 + bed->written_bytes / PIECE_BYTES);
    bed->written_bytes += piece->size;
    bed->pieces++;
}

static void finish(struct journal *journal, decree_lsn first_lsn, uint64_t again_bytes)
{
    ((struct bed *)journal)->again_bytes = again_bytes;
    assert_int_equal(first_lsn == 0, ((struct bed *)journal)->loads > 0);
    ((struct bed *)journal)->finishes++;
}

static void send_message(struct transport *transport, const struct peer_message *message)
{
    struct bed *bed = (struct bed *)(void *)((char *)transport - offsetof(struct bed, transport));
    struct stream_message ask;

    if (message->protocol != PEER_MEMBER || !pieces_0_6_read(message->u.member, &ask))
        return;
    bed->asked = message->u.member->to;
    bed->asked_from = ask.index;
    bed->asked_end = ask.number;
    bed->asked_most = max_u64(bed->asked_most, ask.number - ask.index);
}

static void flush(struct transport *) {}

static const struct journal_ops journal_ops = {.append = append,
                                               .permit_checkpoints = permit,
                                               .note_state_size = note_size,
                                               .wants_checkpoint = wanted,
                                               .write_checkpoint = write_piece,
                                               .finish_checkpoint = finish};
static const struct transport_ops transport_ops = {.send = send_message, .flush = flush};

/* ---- the machine: it saves one byte, and each piece of a peer begins with its number from 1 ---- */

static void *apply(void *context, decree_slot, const uint8_t *, uint32_t)
{
    return context;
}

static void *save_begin(void *context)
{
    ((struct bed *)context)->saves++;
    return context;
}

static int save_next(void *context, void *save, uint8_t *data, size_t size, size_t *ret_size)
{
    assert_ptr_equal(context, save);
    assert_true(size > 0);
    data[0] = 1;
    *ret_size = 1;
    return 0;
}

static void save_end(void *context, void *save)
{
    assert_ptr_equal(context, save);
}

static uint64_t save_size(void *)
{
    return 1;
}

static void *load_begin(void *context)
{
    ((struct bed *)context)->loaded_bytes = 0;
    return context;
}

static int load_next(void *context, void *load, const uint8_t *data, size_t size)
{
    assert_ptr_equal(context, load);
    assert_int_equal(data[0],
                     1 + (((struct bed *)context)->loaded_bytes + PIECE_BYTES - 1) / PIECE_BYTES);
    ((struct bed *)context)->loaded_bytes += size;
    return 0;
}

static int load_end(void *context, void *load, bool accept)
{
    assert_ptr_equal(context, load);
    ((struct bed *)context)->loads += accept;
    return 0;
}

static void clean_up(void *context)
{
    ((struct bed *)context)->cleanups++;
}

/* ---- the bed ---- */

static void on_checkpoint(void *context, decree_slot slot, uint64_t bytes, uint64_t duration_ns)
{
    struct bed *bed = context;

    assert_true(slot <= engine_applied(bed->engine));
    assert_int_equal(bytes, FILE_BYTES);
    bed->announced++;
    bed->duration_ns = duration_ns;
}

static struct bed *open_bed(void)
{
    struct bed *bed = calloc(1, sizeof(*bed));
    struct decree_registers_config registers = {.self = 1, .members = members, .member_count = 3};
    struct engine_config config = {.core = core,
                                   .side = &(struct side_config){.registers = registers},
                                   .hooks = {.context = bed, .on_checkpoint = on_checkpoint},
                                   .exchange = {.on_checkpoint = clean_up},
                                   .machine = {.context = bed,
                                               .apply = apply,
                                               .save_begin = save_begin,
                                               .save_next = save_next,
                                               .save_end = save_end,
                                               .save_size = save_size,
                                               .load_begin = load_begin,
                                               .load_next = load_next,
                                               .load_end = load_end}};

    assert_non_null(bed);
    bed->journal.ops = &journal_ops;
    bed->transport.ops = &transport_ops;
    bed->now_ns = SECOND;
    assert_int_equal(engine_open(&bed->engine, &config), 0);
    engine_set_now(bed->engine, bed->now_ns);
    engine_start(bed->engine, &bed->journal, &bed->transport);
    return bed;
}

static void close_bed(struct bed *bed)
{
    engine_close(bed->engine);
    free(bed);
}

static void run(struct bed *bed, uint64_t duration_ns)
{
    for (unsigned i = 0; i < 20; i++) {
        bed->now_ns += duration_ns / 20;
        engine_set_now(bed->engine, bed->now_ns);
        engine_turn(bed->engine);
    }
}

static void report(struct bed *bed, int error)
{
    const struct journal_sink *sink = engine_journal_sink(bed->engine);

    sink->checkpointed(sink->context, FILE_BYTES, error, "the disk is full");
    run(bed, SECOND / 100);
}

/* Returns the contents of a peer's checkpoint, which has all slots up to LOADED_SLOT. */
static struct decree_value *peer_state(void)
{
    struct decree_config config = core;
    struct decree_value *value;
    struct decree_paxos *paxos;
    struct writer writer;
    uint8_t bytes[4096];
    size_t size;

    config.self = 2;
    assert_int_equal(decree_paxos_open(&paxos, &config), 0);
    size = decree_paxos_save_size(paxos);
    assert_true(size < sizeof(bytes));
    decree_paxos_save(paxos, bytes);
    decree_paxos_close(paxos);
    writer_init(&writer, bytes + SLOT_AT, sizeof(uint64_t));
    write_u64(&writer, LOADED_SLOT);
    writer_init(&writer, bytes + size - sizeof(uint64_t), sizeof(uint64_t) + 1);
    write_u64(&writer, checksum(bytes, size - sizeof(uint64_t), 0));
    write_u8(&writer, 1);
    value = decree_value_copy(bytes, (uint32_t)size + 1);
    assert_non_null(value);
    return value;
}

/* Sends a piece of a checkpoint that has `more_bytes` after its first piece. */
static void send_piece(struct bed *bed, decree_node_id from, uint64_t index, uint64_t more_bytes)
{
    static uint8_t body[PIECE_BYTES];
    const struct transport_sink *sink = engine_transport_sink(bed->engine);
    struct decree_value *state = peer_state();
    uint64_t bytes = more_bytes == 0 ? state->size : PIECE_BYTES + more_bytes;
    struct stream_message piece = {.kind = STREAM_PIECE,
                                   .is_checkpoint = true,
                                   .making = 77,
                                   .index = index,
                                   .number = bytes,
                                   .body = body,
                                   .size = min_u64(bytes - index * PIECE_BYTES, PIECE_BYTES)};
    struct member_message message = {.type = MEMBER_STREAM, .from = from, .to = 1};

    memset(body, (int)(1 + index), sizeof(body));
    if (index == 0)
        memcpy(body, state->data, state->size);
    message.value = stream_encode(&piece);
    sink->message(sink->context,
                  &(struct peer_message){.protocol = PEER_MEMBER, .u.member = &message});
    decree_value_unref(message.value);
    decree_value_unref(state);
    run(bed, SECOND / 1000);
}

static void send_state(struct bed *bed, decree_node_id from, uint64_t more_bytes)
{
    send_piece(bed, from, 0, more_bytes);
}

static void test_a_state_is_saved_when_the_journal_wants_it(void **)
{
    struct bed *bed = open_bed();

    run(bed, 2 * SECOND);
    assert_int_equal(bed->saves, 0);
    bed->wants_checkpoint = true;
    run(bed, 2 * SECOND);
    assert_int_equal(bed->saves, 1);
    assert_int_equal(bed->pieces, 1);
    close_bed(bed);
}

static void test_registers_count_as_state(void **)
{
    static const uint8_t bytes[5000];
    struct bed *bed = open_bed();
    const struct transport_sink *sink = engine_transport_sink(bed->engine);
    struct decree_register_message accept = {.type = DECREE_REGISTER_ACCEPT,
                                             .from = 2,
                                             .to = 1,
                                             .number = 1,
                                             .key = {.data = bytes, .size = 1},
                                             .version = 1,
                                             .ballot = {1, 2},
                                             .mark = {2, 1, 1},
                                             .value = decree_value_copy(bytes, sizeof(bytes))};
    struct peer_message wrapped = {.protocol = PEER_REGISTER, .u.reg = &accept};

    run(bed, SECOND);
    assert_int_equal(bed->state_bytes, 1);
    sink->message(sink->context, &wrapped);
    decree_value_unref(accept.value);
    run(bed, SECOND);
    /* The register's value counts as state, with some overhead for its key. */
    assert_in_range(bed->state_bytes, sizeof(bytes), sizeof(bytes) + 600);
    close_bed(bed);
}

/* A leader sends ten commands in each second. */
static void run_under_load(struct bed *bed, unsigned seconds)
{
    const struct transport_sink *sink = engine_transport_sink(bed->engine);
    struct decree_value *value = decree_value_copy("c", 1);

    for (unsigned i = 0; i < 10 * seconds; i++) {
        decree_slot slot = ++bed->proposed;
        struct decree_pvalue pvalue = {
            .slot = slot, .ballot = {100, 2}, .command = {2, 1, slot, value}};
        struct decree_message message = {.type = DECREE_P2A,
                                         .from = 2,
                                         .to = 1,
                                         .ballot = pvalue.ballot,
                                         .slot = slot,
                                         .decided = slot - 1,
                                         .pvalue_count = 1,
                                         .pvalues = &pvalue};
        struct peer_message wrapped = {.protocol = PEER_PAXOS, .u.paxos = &message};

        sink->message(sink->context, &wrapped);
        run(bed, SECOND / 10);
    }
    decree_value_unref(value);
}

static void test_the_rest_after_a_checkpoint_ends_with_the_load(void **)
{
    struct bed *bed = open_bed();

    bed->wants_checkpoint = true;
    run_under_load(bed, 10);
    report(bed, 0);
    assert_int_equal(bed->finishes, 1);
    assert_in_range(bed->again_bytes, 1, 1000); /* the 100 new commands do not count */
    run_under_load(bed, 1);
    report(bed, 0);
    run_under_load(bed, 5);
    assert_int_equal(bed->saves, 1);
    run(bed, SECOND / 2);
    assert_int_equal(bed->saves, 2);
    close_bed(bed);
}

/* The machine has loaded a peer's state, but the disk was full, so the core is still at its old
 * slot. No checkpoint may be written in this state. After a restart from it, the machine would
 * apply the slots in between a second time. */
static void test_a_machine_that_is_ahead_of_the_core_is_not_saved(void **)
{
    struct bed *bed = open_bed();

    send_state(bed, 2, 0);
    assert_int_equal(bed->pieces, 1);
    report(bed, 0);
    assert_int_equal(bed->loads, 1);
    assert_int_equal(bed->finishes, 1);
    report(bed, DECREE_IO);
    assert_int_equal(engine_applied(bed->engine), 0);
    bed->wants_checkpoint = true;
    run(bed, 5 * SECOND);
    assert_int_equal(bed->saves, 0);
    close_bed(bed);
}

static void test_a_peer_with_an_equal_checkpoint_replaces_a_silent_sender(void **)
{
    struct bed *bed = open_bed();

    send_state(bed, 2, 1000);
    send_state(bed, 3, 1000);
    run(bed, 4 * SECOND);
    assert_int_equal(bed->asked, 2);
    send_state(bed, 3, 1000);
    assert_int_equal(bed->asked, 3);
    assert_int_equal(bed->pieces, 1); /* the transfer goes on where it was */
    report(bed, 0);
    run(bed, 4 * SECOND);
    send_state(bed, 2, 2000);
    assert_int_equal(bed->pieces, 2); /* With another size it is not equal, whatever its digest. */
    close_bed(bed);
}

/* The pieces of each request come in reverse order, and piece 40 is lost once. Meanwhile the journal
 * writes nothing. */
static void test_a_long_checkpoint_arrives_whole_and_in_order(void **)
{
    const uint64_t more_bytes = 99 * (uint64_t)PIECE_BYTES + 5;
    struct bed *bed = open_bed();
    bool has_lost = false;
    unsigned reported = 0;

    send_state(bed, 2, more_bytes);
    for (uint64_t next = 1; bed->finishes == 0;) {
        uint64_t end = bed->asked_end;

        assert_true(end <= 101 && bed->now_ns < 10 * SECOND);
        next = min_u64(next, bed->asked_from);
        bed->asked_from = end;
        for (uint64_t i = end; i-- > next;) {
            if (i != 40 || has_lost)
                send_piece(bed, 2, i, more_bytes);
            has_lost |= i == 40;
        }
        next = end;
        for (; reported < bed->pieces; reported++)
            report(bed, 0);
        run(bed, SECOND / 100);
    }
    assert_int_equal(bed->written_bytes, PIECE_BYTES + more_bytes);
    assert_in_range(bed->loaded_bytes, more_bytes + 1, more_bytes + PIECE_BYTES);
    assert_in_range(bed->asked_most, 4, STREAM_CHECKPOINT_PIECES_MAX);
    assert_int_equal(engine_applied(bed->engine), 0);
    report(bed, 0);
    assert_int_equal(engine_applied(bed->engine), LOADED_SLOT);
    close_bed(bed);
}

static void test_a_checkpoint_is_given_up_when_its_slots_arrive(void **)
{
    struct bed *bed = open_bed();
    uint64_t received, bytes;

    send_state(bed, 2, 1000);
    assert_int_equal(engine_transfer_progress(bed->engine, &received, &bytes), 2);
    run_under_load(bed, 1);
    assert_int_equal(engine_transfer_progress(bed->engine, &received, &bytes), 0);
    assert_int_equal(bed->loads, 0);
    close_bed(bed);
}

/* The failure belongs to the member's own checkpoint, which the offer has ended. */
static void test_a_peers_checkpoint_waits_for_the_write_under_way(void **)
{
    struct bed *bed = open_bed();

    bed->wants_checkpoint = true;
    run(bed, 2 * SECOND);
    send_state(bed, 2, 0);
    assert_int_equal(bed->pieces, 1);
    report(bed, DECREE_IO);
    assert_int_equal(bed->pieces, 2);
    assert_int_equal(bed->loads, 0);
    report(bed, 0);
    assert_int_equal(bed->loads, 1);
    close_bed(bed);
}

static void test_the_owner_hears_only_of_a_durable_checkpoint(void **)
{
    for (unsigned succeeds = 0; succeeds < 2; succeeds++) {
        struct bed *bed = open_bed();

        run(bed, 10 * SECOND);
        bed->wants_checkpoint = true;
        run(bed, 2 * SECOND);
        report(bed, 0);
        run(bed, 3 * SECOND);
        assert_int_equal(bed->finishes, 1);
        assert_int_equal(bed->announced, 0);
        report(bed, succeeds ? 0 : DECREE_IO);
        assert_int_equal(bed->announced, succeeds);
        if (succeeds)
            assert_in_range(bed->duration_ns, 3 * SECOND, 6 * SECOND);
        close_bed(bed);
    }
}

/* A crash before that moment would need the earlier state. */
static void test_a_machine_keeps_its_earlier_state_until_a_checkpoint_is_durable(void **)
{
    for (unsigned i = 0; i < 4; i++) {
        bool is_own = i / 2, succeeds = i % 2;
        struct bed *bed = open_bed();

        bed->wants_checkpoint = is_own;
        if (!is_own)
            send_state(bed, 2, 0);
        run(bed, 2 * SECOND);
        report(bed, 0);
        run(bed, 3 * SECOND);
        assert_int_equal(bed->finishes, 1);
        assert_int_equal(bed->cleanups, 0);
        report(bed, succeeds ? 0 : DECREE_IO);
        assert_int_equal(bed->cleanups, succeeds);
        close_bed(bed);
    }
}

/* The sizes in a peer's piece must not lead the reader beyond its end. */
static void test_a_cut_state_after_a_sum_has_no_slot(void **)
{
    struct decree_value *value = peer_state();
    size_t whole = LOADER_SUM_BYTES + value->size - 1; /* without the machine's byte */
    uint8_t bytes[LOADER_SUM_BYTES + 4096] = {'D', 'S', 'U', 'M', LOADER_SUM_BYTES};
    struct decree_paxos *paxos;

    memcpy(bytes + LOADER_SUM_BYTES, value->data, value->size);
    assert_int_equal(decree_paxos_open(&paxos, &core), 0);
    assert_int_equal(loader_peek(paxos, bytes, whole), LOADED_SLOT);
    assert_int_equal(loader_peek(paxos, bytes, whole - 1), 0);
    decree_paxos_close(paxos);
    decree_value_unref(value);
}

static void test_a_transfer_counts_once_it_is_durable(void **)
{
    struct bed *bed = open_bed();
    struct engine_counters counters;

    send_state(bed, 2, 0);
    report(bed, 0);
    engine_counters(bed->engine, &counters);
    assert_int_equal(counters.transfers, 0);
    report(bed, 0);
    engine_counters(bed->engine, &counters);
    assert_int_equal(counters.transfers, 1);
    close_bed(bed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_state_is_saved_when_the_journal_wants_it),
        cmocka_unit_test(test_registers_count_as_state),
        cmocka_unit_test(test_the_rest_after_a_checkpoint_ends_with_the_load),
        cmocka_unit_test(test_a_peer_with_an_equal_checkpoint_replaces_a_silent_sender),
        cmocka_unit_test(test_a_long_checkpoint_arrives_whole_and_in_order),
        cmocka_unit_test(test_a_checkpoint_is_given_up_when_its_slots_arrive),
        cmocka_unit_test(test_a_peers_checkpoint_waits_for_the_write_under_way),
        cmocka_unit_test(test_a_machine_that_is_ahead_of_the_core_is_not_saved),
        cmocka_unit_test(test_the_owner_hears_only_of_a_durable_checkpoint),
        cmocka_unit_test(test_a_machine_keeps_its_earlier_state_until_a_checkpoint_is_durable),
        cmocka_unit_test(test_a_cut_state_after_a_sum_has_no_slot),
        cmocka_unit_test(test_a_transfer_counts_once_it_is_durable),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
