/* SPDX-License-Identifier: MIT */
/* story.h -- a test fixture: member 1 of 3, driven by events. The test plays its peers and its journal. */
#ifndef DECREE_TESTS_STORY_H
#define DECREE_TESTS_STORY_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "alone.h"
#include "books.h"
#include "repair.h"
#include "rest.h"

static struct decree_config config;
static struct decree_paxos *core;
static struct decree_effects effects; /* of the last take */
static uint64_t now_ms;
static struct decree_value *kept[16];
static uint32_t kept_count;

/* TRY returns the error of a step. The other two expect none. */
#define TRY(...) try_event((struct decree_event){.type = DECREE_EVENT_##__VA_ARGS__})
#define STEP(...) assert_int_equal(TRY(__VA_ARGS__), 0)
#define RECEIVE(sender, ...) \
    STEP(MESSAGE, .u.message = {.from = (sender), .to = config.self, .type = DECREE_##__VA_ARGS__})
#define MEMBERS(...) keep(decree_members_encode(&(struct decree_members){__VA_ARGS__}))
#define STORY(name) cmocka_unit_test_setup_teardown(name, story_begin, story_end)

static inline int try_event(struct decree_event event)
{
    event.now_ns = now_ms * ALONE_MS;
    return decree_paxos_step(core, &event);
}

static inline void take(void)
{
    const char *broken;

    decree_paxos_take(core, &effects);
    broken = books_check(core, &effects);
    if (broken != NULL)
        fail_msg("%s", broken);
}

static inline struct decree_status status(void)
{
    struct decree_status result;

    decree_paxos_status(core, &result);
    return result;
}

static inline struct decree_members members(void)
{
    struct decree_members result;

    decree_paxos_members(core, &result);
    return result;
}

static inline void persist(void)
{
    take();
    STEP(PERSISTED, .u.persisted = status().appended);
    take();
}

static inline void wake_after(uint64_t ms)
{
    now_ms += ms;
    STEP(WAKE);
    take();
}

/* These look at the messages of the last take. */
static inline uint32_t sent(enum decree_message_type type)
{
    return alone_count(core, type);
}

static inline const struct decree_message *sent_to(decree_node_id to, enum decree_message_type type)
{
    assert_non_null(alone_sent(core, to, type));
    return alone_sent(core, to, type);
}

/* Keeps the value until the test ends. */
static inline struct decree_value *keep(struct decree_value *value)
{
    assert_non_null(value);
    assert_true(kept_count < sizeof(kept) / sizeof(kept[0]));
    return kept[kept_count++] = value;
}

/* Returns a command of member 3, as member 2 proposes it in its first ballot. */
static inline struct decree_pvalue command_in(decree_slot slot)
{
    struct decree_pvalue pvalue = alone_pvalue(alone_ballot(1, 2), slot, 0);

    pvalue.command.origin = 3;
    pvalue.command.sequence = slot;
    return pvalue;
}

static inline struct decree_pvalue change_in(decree_slot slot, struct decree_value *next)
{
    struct decree_pvalue pvalue = command_in(slot);

    pvalue.command.incarnation |= DECREE_CONFIGURES;
    pvalue.command.value = next;
    return pvalue;
}

static inline void propose(void)
{
    STEP(PROPOSE, .u.propose = command_in(1).command.value);
}

static inline void vote_for(struct decree_pvalue pvalue)
{
    RECEIVE(2, P2A, .ballot = pvalue.ballot, .slot = pvalue.slot, .pvalues = &pvalue,
            .pvalue_count = 1);
}

static inline void learn(struct decree_pvalue pvalue)
{
    RECEIVE(2, DECISION, .pvalues = &pvalue, .pvalue_count = 1);
}

static inline void receive_proposal(struct decree_pvalue pvalue)
{
    RECEIVE(3, PROPOSE, .pvalues = &pvalue, .pvalue_count = 1);
}

static inline void follow(void)
{
    RECEIVE(2, HEARTBEAT, .ballot = {1, 2});
}

/* Member 2 answers the latest heartbeat, which gives this member a quorum. */
static inline void reach_quorum(void)
{
    RECEIVE(2, HEARTBEAT_ACK, .round = core->election.round);
}

static inline void campaign(void)
{
    reach_quorum();
    STEP(CAMPAIGN);
    persist();
}

/* Member 2 promises, and knows the slots up to this one as decided. */
static inline void receive_promise(decree_slot decided)
{
    struct decree_message p1a = *sent_to(2, DECREE_P1A);

    RECEIVE(2, P1B, .ballot = p1a.ballot, .round = p1a.round, .slot = p1a.slot, .decided = decided);
    assert_true(status().leading);
}

static inline void lead(void)
{
    campaign();
    receive_promise(0);
    take();
}

/* Lets a leader's proposal be decided, but not delivered yet. */
static inline void choose(decree_slot slot)
{
    persist();
    RECEIVE(2, P2B, .ballot = status().promised, .slot = slot, .count = 1);
}

/* Leaves no room for a message until the next take, like a very busy turn. */
static inline void fill_messages(void)
{
    outbox_begin(&core->outbox);
    while (outbox_has_messages(&core->outbox, 1))
        (void)outbox_message(&core->outbox, DECREE_SURVEY, 2);
}

/* Does the same for records. */
static inline void fill_records(void)
{
    while (paxos_append_memo(core, command_in(1).command.value))
        continue;
}

/* Replaces the core by an empty one with the present `config`, which is not started. */
static inline void reopen(const struct pages *pages)
{
    decree_paxos_close(core);
    core = NULL;
    assert_int_equal(paxos_open_in(&core, &config, config.self > config.member_count, pages), 0);
}

static inline void boot(void)
{
    STEP(START);
    persist();
    wake_after(0);
}

static inline int story_begin(void **)
{
    static const decree_node_id ids[] = {1, 2, 3};

    now_ms = 1000;
    config = (struct decree_config){.self = 1,
                                    .members = ids,
                                    .member_count = 3,
                                    .proposals_max = 64,
                                    .log_slots_max = 16,
                                    .reads_max = 128,
                                    .seed = 1};
    reopen(NULL);
    boot();
    return 0;
}

static inline int story_end(void **)
{
    decree_paxos_close(core);
    core = NULL;
    while (kept_count > 0) {
        assert_int_equal(kept[--kept_count]->refs, 1);
        decree_value_unref(kept[kept_count]);
    }
    return 0;
}

#endif
