/* SPDX-License-Identifier: MIT */
/* succession.h -- decides which run of a peer counts, and notices when a peer runs twice.
 *
 * A node works with one run of each peer, the holder. Votes and other answers carry their run (struct
 * stamp), and only the holder's count. Any other run that greets is a claimant. It may be a restart,
 * a late message of an earlier run, or a copy of the peer's machine. A claimant only gets answers to
 * its greetings, so it does not disturb the holder.
 *
 * A claimant becomes the holder when it says that its journal has the latest position that this node
 * knows of the member (rollback_check.h). A restart can say that after one round trip. A copy cannot
 * if it hears nothing, or if it lacks a vote that this node has counted. A copy that lacks nothing is
 * as good as a restart, and the former holder is then the one that is refused. The positions are in
 * the journal, so that refusal outlasts a restart of this node.
 *
 * A restart at another address hears nothing until the roster has that address. So a claimant's
 * address is believed as soon as the holder is silent.
 *
 * A repair passes every comparison of positions. So a claimant that needs repair gets no answer while
 * the holder runs. Otherwise two copies would expose and repair each other in turns.
 *
 * The report of a copy is only a warning, and no decision depends on it. It comes when the holder and
 * a claimant have greeted in turns for longer than late messages can explain.
 */
#ifndef DECREE_MEMBER_SUCCESSION_H
#define DECREE_MEMBER_SUCCESSION_H

#include "messages.h"

struct claim { /* the latest claimant of a peer's place; all zero if there is none */
    uint64_t run, epoch;
    uint64_t heard_ns, greeted_ns;
    bool needs_repair, needs_answer;
    /* How often the holder and then a claimant have greeted. At most one turn counts in each election
     * timeout. */
    uint32_t turns;
    uint64_t turn_ns, report_due_ns;
};

/* A run that has sent no greeting for this many election timeouts is taken to have ended. */
#define SUCCESSION_SILENT_ELECTIONS 3u

/* Returns true if the run with the position `known` has replaced the sender of the greeting for
 * good. */
bool succession_has_passed(const struct greeting *greeting, struct journal_position known);

/* Returns true if the sender of the greeting may replace the holder. `known` is the member's latest
 * position. */
bool succession_is_proved(const struct greeting *greeting, struct journal_position known,
                          bool holder_runs);

struct claim_facts {
    uint64_t now_ns, election_ns;
    uint64_t holder_ns; /* when the holder's last greeting came */
};

/* Notes the greeting of a claimant. Returns true if it is time to report that the peer runs twice. */
bool claim_note(struct claim *claim, const struct greeting *greeting, struct claim_facts facts);

#endif
