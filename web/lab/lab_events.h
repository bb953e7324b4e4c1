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

/* The size of a text, including its zero byte. */
#define LAB_TEXT_BYTES 64u
#define LAB_KEY_BYTES 24u
#define LAB_VOTES_MAX 8u
#define LAB_FIELDS_MAX 12u

struct lab_ballot {
    struct decree_ballot exact; /* the ballot as the Paxos core has it */
    /* The node that runs the ballot's member; 0 if node and member have the same number. */
    unsigned home;
    /* The ballot belongs to a register, so the low bits of its round hold an incarnation. */
    bool is_of_register;
};

struct lab_vote {
    uint64_t slot;
    char key[LAB_KEY_BYTES]; /* the register's key; "" for other instances */
    struct lab_ballot ballot;
    char value[LAB_TEXT_BYTES];
    const char *special;
    uint64_t identity; /* distinguishes values that have the same text; may be 0 */
    /* The node knows that this value is chosen. Only a node's state sets this. */
    bool decided;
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
    /* The number by which lab_holds() finds this message. It is not reported. */
    uint64_t topic;
};

enum lab_process { LAB_UP = 1, LAB_DOWN, LAB_FROZEN };

/* The timer after which a node begins a ballot, or repeats one. It is all zero if the node has no
 * such timer, or if the timer is held. */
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
        char value[LAB_TEXT_BYTES]; /* the proposed value; "" is not reported */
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

/* Each of these three functions adds a field to a message. */
void lab_message_number(struct lab_message *message, const char *name, uint64_t number);
void lab_message_text(struct lab_message *message, const char *name, const char *text);
void lab_message_ballot(struct lab_message *message, const char *name, struct lab_ballot ballot);

/* Returns a timer that expires at due_ns. Both times are those of the node's clock. */
struct lab_timer lab_timer_until(uint64_t due_ns, uint64_t now_ns);

/* lab_report_node() and lab_report_members() report nothing unless something has changed. */
void lab_report_node(struct lab *lab, const struct lab_node_state *state);
void lab_report_members(struct lab *lab, const struct lab_members *members);

void lab_report_note(struct lab *lab, const struct lab_note *note);
void lab_report_answer(struct lab *lab, const struct lab_answer *answer);

/* Reports that the setup or an action is impossible. reason is a key of
 * web/ui/words/en/refusals.json. text may be NULL. */
void lab_report_refused(struct lab *lab, const char *reason, const char *text);

/* Each of these two functions ends the run. They do nothing if it has ended already, or has reached
 * the time up to which lab_run() was asked to run. */
void lab_report_violation(struct lab *lab, const char *checker, const char *text,
                          uint64_t occurred_ns);
void lab_report_end(struct lab *lab, uint64_t digest);

/* Tells the lab's checker that the node has this vote on its disk. members are those of the vote's
 * instance. The checker reports "chosen" at a quorum, and a violation if an instance gets a second
 * value. Repeated calls do no harm. */
void lab_check_vote(struct lab *lab, unsigned node, const struct lab_vote *vote,
                    const struct lab_members *members);

/* Tells the lab's checker that some node takes this value as decided. The vote's ballot may be the
 * bottom ballot. */
void lab_check_decision(struct lab *lab, const struct lab_vote *vote);

#endif
