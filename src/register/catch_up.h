/* SPDX-License-Identifier: MIT */
/* catch_up.h -- lets members fetch the register versions that they have missed, in the background.
 *
 *     source                                     peer
 *     list: keys and versions, no values  -->    gets each listed version that it does not know as chosen
 *                                         <--    done, when the new versions are durable
 *
 * Every member is a source for every other one, and has at most one unconfirmed list for each. After
 * either node has started, the source lists all its versions once. From then on it lists only its
 * changes (changes.h), so an idle cluster sends nothing. A change is listed only when it is older
 * than a retransmission interval, because by then the peer mostly has it anyway.
 *
 * SAFETY. The peer fetches with ordinary gets, so a list cannot make it learn a value that is not
 * chosen. It also adopts the decisions and compactions in a list, which is always safe (copy.c).
 *
 * COMPLETENESS. A list has undecided votes too, because a value may be chosen without any member
 * knowing it. A value is chosen when the last vote of a quorum is given. That vote is listed
 * afterwards, so the get that it causes finds the value. When a peer has confirmed all lists of a
 * source, it has each chosen version that the source has, or has compacted that version.
 *
 * CONFIRMATION. Before a backup, a member asks each source to confirm that the member has all of
 * the source's versions. The source notes which versions it has when the question arrives. It
 * answers once the member has confirmed the lists that cover these versions. Each prepare quorum
 * has a vote for every chosen value. So once a prepare quorum has answered, the member has a vote
 * or the decision for each value that was chosen before it asked.
 *
 * BYTES. Lists travel as notes between engines (member/messages.h).
 * Commit aa5aff4a is the first that sends them. All numbers are varints:
 *
 *     CATCH_UP_NOTE
 *     1 list   number; the count of versions that follow in later lists; then stretches, each:
 *                  size of the key, key; the version below which the source has compacted;
 *                  first version, count; round and node of the ballot that they are chosen in, or 0 and 0
 *     2 done   the number of the list
 *     3 ask    the number of the question
 *     4 have   the number of the question
 */
#ifndef DECREE_REGISTER_CATCH_UP_H
#define DECREE_REGISTER_CATCH_UP_H

#include "bytes.h"
#include "cell.h"

#define CATCH_UP_NOTE 4u
#define CATCH_UP_LIST_VERSIONS_MAX 4096u
/* The catch-up runs at most this many gets at a time. This limits memory, because each get may
 * hold a value from every member. */
#define CATCH_UP_FETCHES_MAX 16u
/* A member counts as late when it has been behind for this many retransmission intervals. */
#define CATCH_UP_LATE_RETRIES 10u
#define CATCH_UP_ASK_RETRIES 100u

enum catch_up_note_type { CATCH_UP_LIST = 1, CATCH_UP_DONE, CATCH_UP_ASK, CATCH_UP_HAVE };

/* A stretch is a range of consecutive versions of one key. */
struct catch_up_stretch {
    struct decree_register_key key;
    uint64_t forgotten, version, count;
    struct decree_ballot chosen_in; /* all zero if the versions are undecided */
};

/* The state of the lists of versions that this node sends to one peer. */
struct catch_up_outgoing {
    bool scans;                /* This node is listing all its versions. */
    struct cell *cell;         /* the key that the listing of all versions has reached */
    uint64_t version;          /* the version of that key that the listing has reached */
    uint64_t scan_left;        /* about how many versions remain to be listed */
    uint64_t position;         /* the position of the first change that is not listed yet */
    bool has_more;             /* The last list told the peer that another list follows. */
    struct decree_value *list; /* the list that the peer has not confirmed yet, or NULL */
    uint64_t number, listed;   /* the number of that list, and its count of versions */
    uint64_t due_ns;           /* when the list is sent next */
    uint32_t sendings;
    uint64_t since_ns; /* when the peer had last confirmed all lists */
    /* These describe the peer's last request to confirm that it has all versions of this node
     * (catch_up_ask()). `question` is its number, and question_position is the value of changes.end
     * when it arrived. */
    uint64_t question, question_position;
    bool owes_answer;
};

/* The state of the lists of versions that this node receives from one peer. */
struct catch_up_incoming {
    struct decree_value *list; /* the body of the list that is not processed yet, or NULL */
    uint64_t number, listed, later;
    uint64_t since_ns; /* when the peer's present series of consecutive lists began to arrive */
    bool owes_done;
    /* The peer has answered the requests of catch_up_ask() up to this number. ask_ns is the time to
     * ask again. */
    uint64_t answered, ask_ns;
};

/* The state of the catch-up with one peer. An entry of all zeros is not in use. */
struct catch_up_peer {
    decree_node_id id;
    uint64_t run;
    struct catch_up_outgoing out;
    struct catch_up_incoming in;
};

struct decree_registers;

/* The state of the catch-up with all peers. It starts as all zeros. */
struct catch_up {
    struct catch_up_peer peers[DECREE_MEMBERS_MAX];
    uint32_t places; /* Only this many entries of `peers` have ever been in use. */
    /* The changes before the position `ripe` are old enough to be listed. `sampled` is the value
     * that changes.end had at sampled_ns. One retransmission interval later, it becomes the new
     * `ripe`. */
    uint64_t ripe, sampled, sampled_ns;
    bool has_notes; /* catch_up_next_note() may return a note before the next tick. */
    /* The number of the latest request of catch_up_ask(), and when this node stops repeating it. */
    uint64_t question, asks_until_ns;

    /* a bit for each entry of `peers` whose list of versions waits to be processed */
    uint32_t waiting;
    struct catch_up_peer *peer; /* the peer whose list is being processed, or NULL */
    uint32_t turn;              /* the index of the peer whose list was begun last */
    size_t at;                  /* the offset of the next catch_up_stretch in that peer's list */
    /* The number of versions that are already handled in the catch_up_stretch at offset `at`. */
    uint64_t passed;
    /* A peer's list is read twice: first to fetch versions, then to apply its compactions. This is
     * set during the second pass. */
    bool compacts;
    bool has_fetched; /* The first pass over the peer's list has started to read a version. */
    /* If has_fetched is set, the second pass waits until this journal record is durable. */
    uint64_t record;
    uint64_t due_ns;
    uint32_t fetch_count;
};

struct catch_up_progress {
    /* The number of register versions whose receipt the member has not confirmed. It may already
     * have some of them. */
    uint64_t behind;
    /* The member has been behind for longer than new writes normally need to arrive; see
     * CATCH_UP_LATE_RETRIES. */
    bool is_late;
};

/* ---- for the owner of the core, after START. `run` is any number that differs for each start of
 * the peer ---- */

/* Advances the timers of the catch-up. Call it about once in a retransmission interval, and before
 * catch_up_next_note(). */
void catch_up_tick(struct decree_registers *registers, uint64_t now_ns);

/* Returns the next catch-up message that is due for the member `to`, or NULL. The caller gets a
 * reference on it. `run` is a number that changes whenever that member restarts. */
struct decree_value *catch_up_next_note(struct decree_registers *registers, decree_node_id to,
                                        uint64_t run);

/* Handles a peer's catch-up message. The call counts as a step of the register core. The input is
 * untrusted, and invalid messages are ignored. */
void catch_up_on_note(struct decree_registers *registers, decree_node_id from, uint64_t run,
                      const struct decree_value *note, uint64_t now_ns);

/* Returns how far a member is behind. For a peer, it counts this node's versions that the peer
 * has not confirmed. For this node, it counts the versions that a peer has announced and that
 * are not processed yet, and takes the peer with the most. */
struct catch_up_progress catch_up_progress(const struct decree_registers *registers,
                                           decree_node_id member);

/* Asks the peers to confirm that this node has all their versions. The question is repeated for
 * at most CATCH_UP_ASK_RETRIES retransmission intervals. Returns its number, for
 * catch_up_is_confirmed(). */
uint64_t catch_up_ask(struct decree_registers *registers);
bool catch_up_is_confirmed(const struct decree_registers *registers, uint64_t question);

/* ---- inside the core ---- */

void catch_up_release(struct catch_up *catch_up);

/* These functions are in catch_up_fetch.c.
 * - catch_up_on_list() takes in a list, whose type has been read already.
 * - catch_up_fetch() does a bounded amount of work, and returns false if none was due.
 * - catch_up_fetch_at() returns when work is due, or UINT64_MAX for never.
 * - catch_up_drop_list() drops the list of a peer. */
void catch_up_on_list(struct decree_registers *registers, struct catch_up_peer *peer,
                      struct reader *reader);
bool catch_up_fetch(struct decree_registers *registers);
uint64_t catch_up_fetch_at(const struct decree_registers *registers);
void catch_up_drop_list(struct catch_up *catch_up, struct catch_up_peer *peer);

#endif
