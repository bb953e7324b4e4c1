/* SPDX-License-Identifier: MIT */
/* lab_events.h -- the events that a protocol reports; web/ui/lab/run/events.ts explains their fields.
 *
 * Each event has the world's present time. A node is its number in the network, and a set of nodes
 * has bit n for node n. Names are static strings. Optional fields are left out if they are 0 or
 * NULL. Texts may hold any bytes: the writer replaces those that are not UTF-8.
 */
#ifndef DECREE_LAB_LAB_EVENTS_H
#define DECREE_LAB_LAB_EVENTS_H

#include <decree/paxos.h>

#include "lab.h"

#define LAB_TEXT_BYTES 64u /* with the zero byte */
#define LAB_KEY_BYTES 24u
#define LAB_VOTES_MAX 8u
#define LAB_FIELDS_MAX 12u

struct lab_ballot {
    struct decree_ballot exact; /* as the core has it */
    unsigned home;              /* the node of its member; 0: they have the same number */
    bool is_of_register;        /* its round ends with an incarnation */
};

struct lab_vote {
    uint64_t slot;
    char key[LAB_KEY_BYTES]; /* "": the instance is no register */
    struct lab_ballot ballot;
    char value[LAB_TEXT_BYTES];
    const char *special;
    uint64_t identity; /* distinguishes values that have the same text; may be 0 */
    bool decided;      /* only in the state of a node */
};

struct lab_field {
    const char *name;
    bool is_text;
    uint64_t number; /* written as a string if JavaScript would round it */
    char text[LAB_TEXT_BYTES];
};

struct lab_message {
    const char *protocol, *type, *kind;
    struct lab_ballot ballot;
    struct lab_vote votes[LAB_VOTES_MAX];
    struct lab_field fields[LAB_FIELDS_MAX];
    unsigned vote_count, field_count;
    uint64_t topic; /* for lab_holds(); it is not reported */
};

enum lab_process { LAB_UP = 1, LAB_DOWN, LAB_FROZEN };

/* The wait after which a node begins a ballot, or repeats one. All zero: it has none, or it is held. */
struct lab_timer {
    uint64_t due_ns; /* by the node's own clock, which may differ from the world's */
    uint64_t left_ns;
};

struct lab_node_state {
    unsigned id;
    enum lab_process process;
    const char *disk, *member;
    struct {
        struct lab_ballot promised;
        struct lab_vote votes[LAB_VOTES_MAX];
        unsigned vote_count;
    } acceptor;
    struct {
        const char *phase;
        struct lab_ballot ballot;
        unsigned promises, votes;
        char value[LAB_TEXT_BYTES]; /* "": left out */
    } proposer;
    struct {
        bool exists, reaches_quorum;
        uint64_t slot_in, slot_out;
        unsigned leader;
    } replica;
    struct lab_timer timer;
};

struct lab_members {
    unsigned voters, prepare_quorum, vote_quorum;
};

struct lab_note {
    unsigned node;
    const char *step;
    struct lab_ballot ballot;
    uint64_t slot;
    const char *text;
};

struct lab_answer {
    unsigned node;
    const char *request;
    uint64_t asked_ns, slot, rounds;
    const char *value;
    const char *error; /* a key of web/ui/words/en/refusals.json */
};

/* Each adds a field to a message. */
void lab_message_number(struct lab_message *message, const char *name, uint64_t number);
void lab_message_text(struct lab_message *message, const char *name, const char *text);
void lab_message_ballot(struct lab_message *message, const char *name, struct lab_ballot ballot);

/* Both times are those of the node's clock. */
struct lab_timer lab_timer_until(uint64_t due_ns, uint64_t now_ns);

/* These two report only a change. */
void lab_report_node(struct lab *lab, const struct lab_node_state *state);
void lab_report_members(struct lab *lab, const struct lab_members *members);

void lab_report_note(struct lab *lab, const struct lab_note *note);
void lab_report_answer(struct lab *lab, const struct lab_answer *answer);

/* reason: a key of web/ui/words/en/refusals.json. text may be NULL. */
void lab_report_refused(struct lab *lab, const char *reason, const char *text);

/* These two end the run, unless it has ended or has reached its horizon. */
void lab_report_violation(struct lab *lab, const char *checker, const char *text,
                          uint64_t occurred_ns);
void lab_report_end(struct lab *lab, uint64_t digest);

/* For the checker, which reports "chosen", and a violation at the second value of an instance: the
 * node has this vote on its disk. members are those of the instance. Repetitions do no harm. */
void lab_check_vote(struct lab *lab, unsigned node, const struct lab_vote *vote,
                    const struct lab_members *members);

/* Likewise: some node takes this value as decided. The ballot may be the bottom. */
void lab_check_decision(struct lab *lab, const struct lab_vote *vote);

#endif
