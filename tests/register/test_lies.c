/* SPDX-License-Identifier: MIT */
/* test_lies.c -- no message of a peer may reach an assert, in the core of the log or in that of the registers.
 *
 * A fuzzer seldom guesses the ballot and the number that a core waits for. So three cores work together here, and some of
 * their real messages are changed on the way. Paxos promises no agreement then, only that each core runs on.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <decree/register.h>

#include "mark.h"
#include "prng.h"
#include "register_members.h"

#define LIE_SEEDS 800u
#define LIE_STEPS 1500u
#define FLIGHTS_MAX 64u
#define FLIGHT_PVALUES_MAX 64u

static const decree_node_id LIARS[] = {1, 2, 3};

struct flight {
    struct decree_message of_log;
    struct decree_pvalue pvalues[FLIGHT_PVALUES_MAX];
    struct decree_register_message of_registers;
};

struct lies {
    struct prng prng;
    uint64_t now_ns, written[3], results;
    uint64_t rarity; /* One in so many fields is changed. */
    struct decree_value *value;
    struct flight flights[FLIGHTS_MAX];
    uint32_t flight_count;
};

static uint32_t draw(struct lies *lies, uint64_t bound)
{
    return (uint32_t)prng_below(&lies->prng, bound);
}

static uint64_t bend(struct lies *lies, uint64_t truth)
{
    const uint64_t others[] = {0,          1,         truth - 1,         truth + 1, truth + 2,
                               truth + 17, truth / 2, UINT64_C(1) << 62, UINT64_MAX};

    return draw(lies, lies->rarity) == 0 ? others[draw(lies, sizeof(others) / sizeof(*others))]
                                         : truth;
}

static void bend_ballot(struct lies *lies, struct decree_ballot *ballot)
{
    ballot->round = bend(lies, ballot->round);
    ballot->node = (decree_node_id)bend(lies, ballot->node);
}

/* Returns the place for a new message. If there are too many, an earlier one is lost. */
static struct flight *flight_add(struct lies *lies)
{
    return &lies->flights[lies->flight_count < FLIGHTS_MAX ? lies->flight_count++
                                                           : draw(lies, FLIGHTS_MAX)];
}

/* Returns any message. Sometimes it stays, and arrives again. */
static struct flight flight_take(struct lies *lies)
{
    struct flight *place = &lies->flights[draw(lies, lies->flight_count)], flight = *place;

    if (draw(lies, 10) > 0)
        *place = lies->flights[--lies->flight_count];
    return flight;
}

/* ---- the log ---- */

static struct decree_message bend_of_log(struct lies *lies, struct flight *flight)
{
    struct decree_message message = flight->of_log;

    message.type = (enum decree_message_type)(bend(lies, message.type) % DECREE_MESSAGE_TYPES);
    message.from = (decree_node_id)bend(lies, message.from);
    bend_ballot(lies, &message.ballot);
    message.slot = bend(lies, message.slot);
    message.last = bend(lies, message.last);
    message.decided = bend(lies, message.decided);
    message.round = bend(lies, message.round);
    message.age_ns = bend(lies, message.age_ns);
    message.count = (uint32_t)bend(lies, message.count);
    message.pvalue_count = (uint32_t)(bend(lies, message.pvalue_count) %
                                      (message.pvalue_count + 1));
    message.pvalues = flight->pvalues;
    for (uint32_t i = 0; i < message.pvalue_count; i++) {
        struct decree_pvalue *pvalue = &flight->pvalues[i];

        bend_ballot(lies, &pvalue->ballot);
        pvalue->slot += message.slot - flight->of_log.slot;
        pvalue->command.origin = (decree_node_id)bend(lies, pvalue->command.origin);
        pvalue->command.incarnation = bend(lies, pvalue->command.incarnation);
        pvalue->command.sequence = bend(lies, pvalue->command.sequence);
    }
    return message;
}

static void step_log(struct lies *lies, struct decree_paxos **cores)
{
    struct decree_event event = {.type = DECREE_EVENT_WAKE, .now_ns = lies->now_ns};
    uint32_t at = draw(lies, 3), kind = draw(lies, 200);
    struct decree_effects effects;
    struct flight flight;

    if (kind < 130 && lies->flight_count > 0) {
        flight = flight_take(lies);
        at = (flight.of_log.to - 1) % 3;
        event.type = DECREE_EVENT_MESSAGE;
        event.u.message = bend_of_log(lies, &flight);
    } else if (kind < 165) {
        event.type = DECREE_EVENT_PERSISTED;
        event.u.persisted = lies->written[at];
    } else if (kind < 175) {
        event.type = DECREE_EVENT_PROPOSE;
        event.u.propose = lies->value;
    } else if (kind < 182) {
        event.type = kind < 179 ? DECREE_EVENT_READ : DECREE_EVENT_CAMPAIGN;
    }
    (void)decree_paxos_step(cores[at], &event);
    decree_paxos_take(cores[at], &effects);
    lies->results += effects.decision_count;
    if (effects.record_count > 0)
        lies->written[at] = effects.records[effects.record_count - 1].lsn;
    for (uint32_t i = 0; i < effects.message_count; i++) {
        struct flight *sent = flight_add(lies);

        sent->of_log = effects.messages[i];
        assert_true(sent->of_log.pvalue_count <= FLIGHT_PVALUES_MAX);
        for (uint32_t j = 0; j < sent->of_log.pvalue_count; j++)
            sent->pvalues[j] = sent->of_log.pvalues[j];
    }
}

static void run_log(struct lies *lies)
{
    struct decree_paxos *cores[3];

    for (uint32_t i = 0; i < 3; i++) {
        struct decree_config config = {.self = LIARS[i],
                                       .members = LIARS,
                                       .member_count = 3,
                                       .proposals_max = 64,
                                       .reads_max = 8,
                                       .log_slots_max = FLIGHT_PVALUES_MAX,
                                       .seed = i};

        assert_int_equal(decree_paxos_open(&cores[i], &config), 0);
        assert_int_equal(
            decree_paxos_step(cores[i], &(struct decree_event){.type = DECREE_EVENT_START}), 0);
    }
    for (uint32_t i = 0; i < LIE_STEPS; i++, lies->now_ns += 1000000)
        step_log(lies, cores);
    for (uint32_t i = 0; i < 3; i++)
        decree_paxos_close(cores[i]);
}

/* ---- the registers ---- */

static struct decree_register_message bend_of_registers(struct lies *lies,
                                                        struct decree_register_message message)
{
    message.type = (enum decree_register_message_type)(bend(lies, message.type) %
                                                       DECREE_REGISTER_MESSAGE_TYPES);
    message.from = (decree_node_id)bend(lies, message.from);
    message.key = (struct decree_register_key){(const uint8_t *)"k", 1};
    message.version = bend(lies, message.version);
    message.number = bend(lies, message.number);
    message.first = bend(lies, message.first);
    message.next = bend(lies, message.next);
    bend_ballot(lies, &message.ballot);
    bend_ballot(lies, &message.voted);
    message.mark.sequence = bend(lies, message.mark.sequence);
    message.mark.sequence ^= bend(lies, 0) << MARK_KIND_SHIFT;
    message.mark.incarnation ^= bend(lies, 0) << INCARNATION_BITS;
    message.value = bend(lies, message.value != NULL) != 0 ? lies->value : NULL;
    message.decided = bend(lies, message.decided) != 0;
    return message;
}

static struct decree_register_request draw_request(struct lies *lies)
{
    struct decree_register_request request = {.operation = DECREE_REGISTER_SET,
                                              .key = {(const uint8_t *)"k", 1},
                                              .deadline_ns = lies->now_ns + 300000000};

    if (draw(lies, 2) == 0)
        request.operation = (enum decree_register_operation)(1 +
                                                             draw(lies, DECREE_REGISTER_DELETE));
    if (draw(lies, 3) == 0)
        request.version = draw(lies, 20);
    if (request.operation == DECREE_REGISTER_SET || request.operation == DECREE_REGISTER_CAS)
        request.value = lies->value;
    return request;
}

static void step_registers(struct lies *lies, struct decree_registers **cores)
{
    struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_WAKE,
                                          .now_ns = lies->now_ns};
    uint32_t at = draw(lies, 3), kind = draw(lies, 200);
    struct decree_register_effects effects;

    if (kind < 130 && lies->flight_count > 0) {
        event.type = DECREE_REGISTER_EVENT_MESSAGE;
        event.u.message = bend_of_registers(lies, flight_take(lies).of_registers);
        at = (event.u.message.to - 1) % 3;
    } else if (kind < 170) {
        event.type = DECREE_REGISTER_EVENT_PERSISTED;
        event.u.persisted = lies->written[at];
    } else if (kind < 180) {
        event.type = DECREE_REGISTER_EVENT_REQUEST;
        event.u.request = draw_request(lies);
    }
    (void)decree_registers_step(cores[at], &event);
    decree_registers_take(cores[at], &effects);
    for (uint32_t i = 0; i < effects.answer_count; i++)
        lies->results += effects.answers[i].error == 0;
    if (effects.record_count > 0)
        lies->written[at] = effects.records[effects.record_count - 1].number;
    for (uint32_t i = 0; i < effects.message_count; i++)
        flight_add(lies)->of_registers = effects.messages[i];
}

static void run_registers(struct lies *lies)
{
    struct decree_register_event start = {.type = DECREE_REGISTER_EVENT_START};
    struct decree_registers *cores[3];

    for (uint32_t i = 0; i < 3; i++) {
        struct decree_registers_config config = {
            .self = LIARS[i], .members = LIARS, .member_count = 3, .requests_max = 16, .seed = i};

        assert_int_equal(decree_registers_open(&cores[i], &config), 0);
        registers_allow_runs(cores[i], true);
        assert_int_equal(decree_registers_step(cores[i], &start), 0);
    }
    for (uint32_t i = 0; i < LIE_STEPS; i++, lies->now_ns += 1000000)
        step_registers(lies, cores);
    for (uint32_t i = 0; i < 3; i++)
        decree_registers_close(cores[i]);
}

/* ---- both ---- */

/* Returns how many commands were decided, or requests have succeeded. */
static uint64_t run_seed(void (*run)(struct lies *lies), uint64_t seed)
{
    struct lies lies = {.rarity = UINT64_C(16) << seed % 6, .value = decree_value_copy("v", 1)};

    prng_init(&lies.prng, seed);
    run(&lies);
    assert_int_equal(lies.value->refs, 1);
    decree_value_unref(lies.value);
    return lies.results;
}

static void run_seeds(void (*run)(struct lies *lies))
{
    uint64_t results = 0;

    for (uint64_t seed = 0; seed < LIE_SEEDS; seed++)
        results += run_seed(run, seed);
    assert_true(results / LIE_SEEDS >= 10); /* The lies have not kept the cores from working. */
}

static void the_log_runs_on_among_liars(void **)
{
    run_seeds(run_log);
}

static void the_registers_run_on_among_liars(void **)
{
    run_seeds(run_registers);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_log_runs_on_among_liars),
        cmocka_unit_test(the_registers_run_on_among_liars),
    };

    return cmocka_run_group_tests_name("lies", tests, NULL, NULL);
}
