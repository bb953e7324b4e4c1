/* SPDX-License-Identifier: MIT */
/* replay_check.h -- notes the digest of a program's machine in the journal, and checks each replay against these notes.
 *
 * Members that all restart with a changed apply agree with each other, so their comparison (engine_compare.h) finds
 * nothing. Only their own past can show that acknowledged results have changed.
 *
 * WRITING. A note follows the record that decides its slot, and asks for no sync. Each checkpoint appends the note of its
 * state again, which checks the machine's load. A state that was only replayed gets no note until the member has applied a
 * new command or completed a read. Otherwise a wrong program that has served nobody could lock the right one out.
 *
 * CHECKING. Only the latest note that was read is awaited. When the machine has the state of its slot, the digest must be
 * the same. It does not matter whether that state comes from the journal, from a checkpoint or from a peer. The notes of a
 * damaged journal count too, unless the member has diverged or becomes a new cluster.
 *
 * UNCHECKED COMMANDS. A start counts the commands of its journal that follow the last note, and the host logs that number.
 * Votes without a decision count too, because a client gets its result before the record of the decision is written.
 *
 * MISSED SLOTS have no notes. So after a start, a member takes no proposal or read until it has caught up, by a read of its
 * own. If no note covers that state, the member is unproven, and writes no note. It asks its peers for digests, and requests
 * wait until a majority agrees, or until no running voter is left to compare with. While a voter contradicts an unproven
 * member, that member is suspect: its requests fail, and it writes no checkpoint. It does not end, because the voter may be
 * the wrong one, and may need its votes.
 *
 * THE BUDGET. Each digest is timed, and is paid for with a pause of a hundred times its duration. The pauses may be owed for
 * a second, so each command of a short burst gets its note. The comparison may owe more, because it needs the digests of
 * certain slots. A state that has rested for half an election timeout gets its digest for free. A replay that has used up its
 * own budget reads ahead, and so skips notes, but never the last one. Digests that an unproven member waits for are free.
 *
 * BYTES. A note is a memo (rollback_check.h), which earlier releases ignore. Commit 04897565 is the first that writes it.
 *
 *     varint    3
 *     varint    the slot
 *     varint    the kind of the digest (struct engine_checks)
 *     8 bytes   the digest of the state after that slot, little-endian; not 0
 */
#ifndef DECREE_MEMBER_REPLAY_CHECK_H
#define DECREE_MEMBER_REPLAY_CHECK_H

#include "engine_compare.h"
#include "part.h"

struct compare;

struct digest_note {
    decree_slot slot; /* 0: there is no note */
    uint64_t kind, digest;
};

struct timed_digest {
    uint64_t digest, duration_ns;
};

struct replay_check {
    const struct view *view;
    struct compare *compare;     /* may be NULL while the check is off */
    struct engine_checks checks; /* all zero while the check is off */
    bool is_on_disk;
    bool is_closing;
    uint32_t sharers; /* This many other members share the budget. */

    /* The machine's state has last changed at this slot and time. The slot identifies the state. */
    decree_slot changed;
    uint64_t changed_ns;
    bool is_seen; /* A client may have seen this state. */
    /* These are the last states for which a digest was asked, and for which the journal has a note. */
    decree_slot digested, noted;
    uint64_t digest;

    struct digest_note awaited;
    decree_slot confirmed; /* the last slot whose state has matched a note */
    bool has_failed;       /* The machine contradicts the awaited note. */
    /* The unchecked commands that are still to be reported. */
    uint64_t unchecked_decisions, unchecked_votes;

    uint64_t asked_ns; /* since when an unproven member has lacked only its peers' digests */

    uint64_t duration_ns, pause_ns; /* of the last digest of a new state */
    uint64_t paid_ns;               /* when the pauses for all digests so far are over */
};

static inline bool replay_check_is_on(const struct replay_check *check)
{
    return check->checks.digest != NULL;
}

static inline void replay_check_on_change(struct replay_check *check, decree_slot slot)
{
    check->changed = slot;
    check->changed_ns = check->view->now_ns;
    check->is_seen = check->view->is_started;
}

/* Call this before `count` commands change the state. The slots before the first have changed nothing. */
static inline void replay_check_before_commands(struct replay_check *check, decree_slot slot,
                                                uint32_t count)
{
    if (!check->view->is_started)
        check->unchecked_decisions += count;
    if (check->confirmed >= check->changed)
        check->confirmed = slot - 1;
}

void replay_check_set(struct replay_check *check, const struct engine_checks *checks);

/* Returns the note in a record, or one with slot 0. */
struct digest_note digest_note_read(const struct decree_record *record);

/* Returns true if the record is a note, which is awaited from now on. */
bool replay_check_restore(struct replay_check *check, const struct decree_record *record);

/* Returns true if a replay has spent so much time on digests that it should skip notes. */
bool replay_check_reads_ahead(const struct replay_check *check);

/* Returns true if the awaited note is for the present state, even while the check is off. */
bool replay_check_is_at_note(const struct replay_check *check);

/* Returns true if the digest must be taken before the machine is changed or read. */
bool replay_check_is_due(const struct replay_check *check);

/* Returns the number of unchecked commands as soon as it is known, and 0 before and after that. */
uint64_t replay_check_take_unchecked(struct replay_check *check);

/* See MISSED SLOTS above. */
bool replay_check_is_suspect(const struct replay_check *check);

/* Call this before a client gets an answer from the present state. Returns 0, or the error that it must get instead. */
[[nodiscard]] int replay_check_serve(struct replay_check *check);

/* Returns true if the present state may replace its commands, although nobody has asked for that. A wrong program that has
 * served nobody must not save, for the same reason that it writes no note. */
bool replay_check_trusts_state(const struct replay_check *check);

/* Returns true if the present state is still to get its note. */
bool replay_check_owes_note(const struct replay_check *check);

/* Returns true if the digest should be taken now, for a check or for a note. */
bool replay_check_wants_digest(const struct replay_check *check);

/* Returns true if the budget allows a digest for a comparison that recurs after period_ns. */
bool replay_check_affords(const struct replay_check *check, uint64_t period_ns);

/* Calls the machine's digest. Any thread may call this. */
struct timed_digest timed_digest_take(const struct engine_checks *checks);

/* Takes the digest of the present state, and sets has_failed if it contradicts the awaited note. */
void replay_check_on_digest(struct replay_check *check, struct timed_digest taken);

/* Appends the note that is owed to the core's records, if it can. Returns true if the core has effects now. */
bool replay_check_append(struct replay_check *check, struct decree_paxos *paxos);

/* Call this when a checkpoint begins, which will delete the notes so far. */
void replay_check_on_checkpoint(struct replay_check *check);

struct machine_trouble replay_check_trouble(const struct replay_check *check);

#endif
