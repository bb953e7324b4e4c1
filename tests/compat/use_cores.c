/* SPDX-License-Identifier: MIT */
/* use_cores.c -- every function of paxos.h, register.h, synod.h and error.h, as a program calls it
 * that was compiled for release 0.1.0: members of clusters of one, whose disk is this program. */
#include "released.h"

#include <decree/synod.h>

#define MS UINT64_C(1000000)
#define TURNS_MAX 1000

static const decree_node_id self = 1;

/* ---- the log's protocol ---- */

struct chosen {
    char byte;
    uint32_t decisions, reads;
    decree_lsn lsn;
};

static void note_effects(struct chosen *chosen, const struct decree_effects *effects)
{
    for (uint32_t i = 0; i < effects->record_count; i++)
        chosen->lsn = effects->records[i].lsn;
    for (uint32_t i = 0; i < effects->decision_count; i++) {
        if (effects->decisions[i].command.value == NULL)
            continue;
        assert_int_equal(effects->decisions[i].command.sequence, 1);
        chosen->byte = (char)effects->decisions[i].command.value->data[0];
        chosen->decisions++;
    }
    for (uint32_t i = 0; i < effects->read_count; i++) {
        assert_int_equal(effects->reads[i], 99);
        chosen->reads++;
    }
}

/* Proposes and reads once the core accepts it: the number of this start must be durable first. */
static bool ask_paxos(struct decree_paxos *paxos, uint64_t now_ns)
{
    struct decree_value *value = decree_value_copy("x", 1);
    struct decree_event propose = {
        .type = DECREE_EVENT_PROPOSE, .now_ns = now_ns, .u.propose = value};
    struct decree_event read = {.type = DECREE_EVENT_READ, .now_ns = now_ns, .u.read = 99};
    bool accepted = decree_paxos_step(paxos, &propose) == 0;

    decree_value_unref(value);
    if (!accepted)
        return false;
    assert_int_equal(decree_paxos_last_sequence(paxos), 1);
    assert_int_equal(decree_paxos_step(paxos, &read), 0);
    return true;
}

static void run_paxos(struct decree_paxos *paxos, struct chosen *chosen)
{
    struct decree_event event = {.type = DECREE_EVENT_START, .now_ns = 1000 * MS};
    bool asked = false;

    assert_int_equal(decree_paxos_step(paxos, &event), 0);
    for (uint64_t i = 1; i < TURNS_MAX && (chosen->decisions == 0 || chosen->reads == 0); i++) {
        FENCED(struct decree_effects) effects;
        uint64_t now_ns = (1000 + 10 * i) * MS;

        fence(effects);
        decree_paxos_take(paxos, &effects.it);
        assert_fence(effects);
        note_effects(chosen, &effects.it);
        event = (struct decree_event){
            .type = DECREE_EVENT_PERSISTED, .now_ns = now_ns, .u.persisted = chosen->lsn};
        if (chosen->lsn > 0)
            assert_int_equal(decree_paxos_step(paxos, &event), 0);
        event = (struct decree_event){.type = DECREE_EVENT_WAKE, .now_ns = now_ns};
        assert_int_equal(decree_paxos_step(paxos, &event), 0);
        asked = asked || ask_paxos(paxos, now_ns);
    }
}

static void test_paxos(void **state)
{
    FENCED(struct decree_config) config;
    FENCED(struct decree_status) status;
    struct chosen chosen = {0};
    struct decree_paxos *paxos;

    (void)state;
    fence(config);
    config.it = (struct decree_config){
        .self = self, .members = &self, .member_count = 1, .seed = 1};
    assert_int_equal(decree_paxos_open(&paxos, &config.it), 0);
    assert_fence(config);
    run_paxos(paxos, &chosen);
    assert_int_equal(chosen.byte, 'x');
    assert_int_equal(chosen.decisions, 1);
    assert_int_equal(chosen.reads, 1);
    fence(status);
    decree_paxos_status(paxos, &status.it);
    assert_fence(status);
    assert_true(status.it.leading);
    assert_int_equal(status.it.leader, 1);
    decree_paxos_close(paxos);
}

/* ---- registers ---- */

static void test_registers(void **state)
{
    struct decree_registers_config config = {
        .self = self, .members = &self, .member_count = 1, .seed = 1};
    struct decree_value *value = decree_value_copy("x", 1);
    struct decree_register_event event = {.type = DECREE_REGISTER_EVENT_START, .now_ns = MS};
    struct decree_registers *registers;
    uint64_t version = 0, number = 0;

    (void)state;
    assert_int_equal(decree_registers_open(&registers, &config), 0);
    assert_int_equal(decree_registers_step(registers, &event), 0);
    event = (struct decree_register_event){
        .type = DECREE_REGISTER_EVENT_REQUEST,
        .now_ns = MS,
        .u.request = {.operation = DECREE_REGISTER_SET,
                      .key = {.data = (const uint8_t *)"key", .size = 3},
                      .value = value,
                      .name = 5}};
    assert_int_equal(decree_registers_step(registers, &event), 0);
    for (uint64_t i = 1; i < TURNS_MAX && version == 0; i++) {
        FENCED(struct decree_register_effects) effects;
        uint64_t now_ns = 100 * i * MS;

        fence(effects);
        decree_registers_take(registers, &effects.it);
        assert_fence(effects);
        for (uint32_t k = 0; k < effects.it.record_count; k++)
            number = effects.it.records[k].number;
        if (effects.it.answer_count > 0) {
            assert_int_equal(effects.it.answers[0].name, 5);
            assert_int_equal(effects.it.answers[0].error, 0);
            version = effects.it.answers[0].versions[0].version;
        }
        event = (struct decree_register_event){
            .type = DECREE_REGISTER_EVENT_PERSISTED, .now_ns = now_ns, .u.persisted = number};
        assert_int_equal(decree_registers_step(registers, &event), 0);
        event = (struct decree_register_event){.type = DECREE_REGISTER_EVENT_WAKE,
                                               .now_ns = now_ns};
        assert_int_equal(decree_registers_step(registers, &event), 0);
    }
    assert_int_equal(version, 1);
    decree_registers_close(registers);
    decree_value_unref(value);
}

/* ---- one decision ---- */

static void test_synod(void **state)
{
    struct decree_synod_config config = {
        .self = self, .members = &self, .member_count = 1, .seed = 1};
    struct decree_value *value = decree_value_copy("x", 1);
    struct decree_synod_event event = {
        .type = DECREE_SYNOD_PROPOSE, .now_ns = MS, .u.propose = value};
    struct decree_synod *synod;
    char decided = 0;

    (void)state;
    assert_int_equal(decree_synod_open(&synod, &config), 0);
    assert_int_equal(decree_synod_step(synod, &event), 0);
    for (int i = 0; i < TURNS_MAX && decided == 0; i++) {
        FENCED(struct decree_synod_effects) effects;

        fence(effects);
        decree_synod_take(synod, &effects.it);
        assert_fence(effects);
        if (effects.it.decided != NULL)
            decided = (char)effects.it.decided->data[0];
        if (effects.it.record == NULL)
            continue;
        event = (struct decree_synod_event){.type = DECREE_SYNOD_PERSISTED,
                                            .now_ns = MS,
                                            .u.persisted = effects.it.record->version};
        assert_int_equal(decree_synod_step(synod, &event), 0);
    }
    assert_int_equal(decided, 'x');
    decree_synod_close(synod);
    decree_value_unref(value);
}

/* ---- small functions ---- */

static void test_names_values_and_ballots(void **state)
{
    struct decree_ballot low = {1, 2}, high = {2, 1};
    struct decree_value *value = decree_value_copy("abc", 3);

    (void)state;
    assert_string_equal(decree_error_name(DECREE_COMPACTED), "COMPACTED");
    assert_string_equal(decree_error_name(-13), "LOST");
    assert_non_null(decree_error_text(DECREE_CONFLICT));
    assert_string_equal(decree_message_name(DECREE_P2A), "p2a");
    assert_string_equal(decree_trace_name(DECREE_TRACE_ADOPTED), "adopted");
    assert_string_equal(decree_register_message_name(0), "?");
    assert_string_equal(decree_synod_message_name(DECREE_SYNOD_PROMISE), "promise");
    assert_int_equal(decree_ballot_compare(low, high), -1);
    assert_ptr_equal(decree_value_ref(value), value);
    assert_int_equal(value->refs, 2);
    decree_value_unref(value);
    decree_value_unref(value);
}

int use_cores(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_paxos),
        cmocka_unit_test(test_registers),
        cmocka_unit_test(test_synod),
        cmocka_unit_test(test_names_values_and_ballots),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
