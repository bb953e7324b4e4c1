/* SPDX-License-Identifier: MIT */
/* side_core.h -- all that a member knows of its side core: a second protocol, which runs in the same turns as the log's core.
 * src/member/registers/ implements it, and has the requests for the engine's owner.
 *
 * A side core shares the member's journal, transport and roster, but the member never looks into its records and messages.
 * Like the log's core, it holds each message until its record is durable. Unlike that core, it has no slots and no part in the
 * saved state. So it keeps its own data safe through each step of a member's life, and the member waits for it:
 *
 *     step                   the member calls         and waits while the status has
 *     a checkpoint           SIDE_REWRITE             is_rewriting
 *     a change of voters     side_core_set_roster()   lacks_copy
 *     a damaged journal      side_core_salvage()      lacks_salvaged
 *     the repair from peers  SIDE_REPAIR              lacks_repair
 *
 * It is a part (part.h). A member without one passes NULL, for which the functions do nothing, and nothing waits.
 */
#ifndef DECREE_MEMBER_SIDE_CORE_H
#define DECREE_MEMBER_SIDE_CORE_H

#include "pages.h"
#include "part.h"

struct side_config;
struct side_core;

/* All but `config` are borrowed. With a roster, the core is idle until side_core_set_roster(). Errors: INVALID, QUORUM, NOMEM. */
[[nodiscard]] int side_core_open(struct side_core **ret_side, const struct side_config *config,
                                 bool has_roster, const struct view *view, struct effects *out,
                                 const struct pages *pages);
void side_core_close(struct side_core *side); /* completes open requests with LOST */

enum side_event {
    SIDE_REQUIRE_REPAIR = 1, /* before all records: some are lost, so count in no quorum */
    SIDE_CUT,                /* before all records: a checkpoint has replaced the first ones */
    SIDE_START,              /* after all records */
    SIDE_WAKE,               /* look at the timers in the next turn */
    SIDE_TICK,               /* once in a heartbeat, and after WANT_TURN */
    SIDE_REWRITE,            /* append again what must outlive a cut of the journal */
    SIDE_REPAIR,             /* copy from the peers what was lost; may be repeated */
    SIDE_END_REPAIR,
    SIDE_REST, /* give back memory, until SIDE_RISE */
    SIDE_RISE,
    SIDE_EXPORT, /* see side_core_export() */
    SIDE_END_EXPORT
};

/* Returns false without memory, which only happens with SIDE_REWRITE, SIDE_RISE and SIDE_EXPORT. */
bool side_core_tell(struct side_core *side, enum side_event event);

struct side_status {
    bool is_rewriting, lacks_copy, lacks_salvaged, lacks_repair, lacks_roster;
    uint32_t open_requests;
    uint64_t incarnation; /* the highest that has a record */
    uint64_t kept_bytes;  /* estimates the records of a rewrite */
};

struct side_status side_core_status(const struct side_core *side);
struct side_progress side_core_progress(const struct side_core *side, decree_node_id member);

/* While the roster is NULL, the core answers nothing, and requests wait. */
void side_core_set_roster(struct side_core *side, const struct roster *roster);

/* These keep a start on an old copy of the journal from repeating a number or a ballot; see
 * rollback_check.h. */
void side_core_skip_numbers(struct side_core *side, const struct engine_numbers *numbers);
void side_core_mask_ballots(struct side_core *side, uint64_t bits);

/* These take the records of a whole and of a damaged journal. Numbers are those of lsn_map.h. Errors: CORRUPT, NOMEM. */
[[nodiscard]] int side_core_restore(struct side_core *side, uint64_t number,
                                    struct decree_value *record);
[[nodiscard]] int side_core_salvage(struct side_core *side, struct decree_value *record);

/* Writes the next bytes of an export, perhaps none. Returns 1 if more follow, else 0. Errors, with a reason: FULL: ask again
 * later; NOMEM. */
[[nodiscard]] int side_core_export(struct side_core *side, uint8_t *data, size_t size,
                                   size_t *ret_size, const char **ret_reason);

/* ---- messages ---- */

/* These return false for the messages of others. The first is true for all that count in a quorum or confirm a copy. */
bool side_message_counts(const struct peer_message *message);
bool side_message_is_vote(const struct peer_message *message);

/* Ignores the messages of others. Errors: FULL: try again after a turn; NOMEM. */
[[nodiscard]] int side_core_on_message(struct side_core *side, const struct peer_message *message);
void side_core_on_heartbeat(struct side_core *side, decree_node_id from, bool lacks_side_core);

/* Notes (messages.h) let a peer with a side core catch up. `run` is the peer's. Send them after SIDE_TICK. */
void side_core_send_notes(struct side_core *side, decree_node_id to, uint64_t run);
void side_core_on_note(struct side_core *side, const struct member_message *note, uint64_t run);

/* ---- turns ---- */

struct side_effects {
    bool is_taken, needs_sync;
    uint32_t record_count, message_count;
};

/* Reports the time, and the number of the last durable record. */
void side_core_step_due(struct side_core *side, uint64_t persisted);
uint64_t side_core_wake_at(const struct side_core *side);

/* If a take has effects, the engine appends its records and sends its messages. Then it calls side_core_answer(), which
 * completes requests. A message to node 0 is not sent. The core asserts that it has given the record the same `number`. */
struct side_effects side_core_take(struct side_core *side);
struct decree_value *side_core_record(const struct side_core *side, uint32_t index,
                                      uint64_t number);
struct peer_message side_core_message(const struct side_core *side, uint32_t index);
void side_core_answer(struct side_core *side);

#endif
