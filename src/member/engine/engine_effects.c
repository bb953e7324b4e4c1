/* SPDX-License-Identifier: MIT */
/* engine_effects.c -- carries out what the parts of a member ask for (part.h), by calling the
 * journal, the transport and the owner's hooks. */
#include "engine_inside.h"

#include <assert.h>

#include "pieces_0_6.h"
#include "protocol.h"
#include "repair.h"

/* engine_warn() reports an incompatible peer at most once in this time. */
#define WARN_NS UINT64_C(10000000000)

/* ---- messages ---- */

bool stamp_names_run_in(const struct peer_message *message)
{
    enum decree_message_type type;

    if (message->protocol != PEER_PAXOS)
        return side_message_counts(message) || peer_message_is(message, MEMBER_SURVEY_ASK) ||
               peer_message_is(message, MEMBER_SURVEY);
    type = message->u.paxos->type;
    return stamp_travels_with(type) || type == DECREE_P1B || type == DECREE_HEARTBEAT_ACK ||
           type == DECREE_READ_OK;
}

/* Returns true if the message may go to this peer, which may be NULL. Notes go even to a node that is
 * not a member. */
static bool engine_may_send(const struct engine *engine, const struct peer *peer,
                            const struct peer_message *message)
{
    if (engine_is_silent(engine))
        return false;
    if (message->protocol == PEER_MEMBER && member_message_is_note(message->u.member))
        return true;
    if (!view_takes_part(&engine->view) && message->protocol == PEER_PAXOS &&
        !engine_is_about_the_past(message->u.paxos->type))
        return false;
    return engine_works_with(engine, peer);
}

bool engine_send(struct engine *engine, struct peer_message *message)
{
    const struct peer *peer = peers_find(&engine->peers, peer_message_to(message));

    if (engine->view.has_roster && !engine_may_send(engine, peer, message))
        return false;
    if (stamp_names_run_in(message))
        message->extra.stamp.run = engine->view.run & STAMP_RUN_MASK;
    engine->transport->ops->send(engine->transport, message);
    return true;
}

/* Sends and flushes one message, and drops the reference on its value. */
void engine_send_now(struct engine *engine, struct peer_letter letter)
{
    struct peer_message message = peer_letter_message(&letter);

    assert(letter.protocol == PEER_MEMBER || letter.protocol == PEER_PAXOS);
    if (letter.protocol == PEER_MEMBER) {
        letter.u.member.from = engine->view.self;
        /* PROTOCOL_0_6 */
        pieces_0_6_write(peers_find(&engine->peers, letter.u.member.to), &letter.u.member);
    } else {
        letter.u.paxos.from = engine->view.self;
    }
    if (engine_send(engine, &message))
        engine->transport->ops->flush(engine->transport);
    if (letter.protocol == PEER_MEMBER)
        decree_value_unref(letter.u.member.value);
}

bool engine_tell(struct engine *engine, decree_node_id to, struct decree_value *value)
{
    const struct peer *peer = peers_find(&engine->peers, to);

    if (peer == nullptr || peer->greeting.protocol <= PROTOCOL_0_6 ||
        !peers_progress(&engine->peers, to).heard)
        return false;
    engine_send_now(engine, letter_of(MEMBER_SERVICE, to, decree_value_ref(value)));
    return true;
}

/* ---- events for the engine's owner ---- */

static void engine_report_event(struct engine *engine, struct engine_event event)
{
    if (engine->config.on_event != NULL)
        engine->config.on_event(engine->config.context, &event);
}

void engine_report(struct engine *engine, enum engine_event_type type, decree_node_id peer,
                   decree_slot slot)
{
    engine_report_event(engine, (struct engine_event){.type = type, .peer = peer, .slot = slot});
}

void engine_warn(struct engine *engine, enum engine_difference kind, decree_node_id peer)
{
    if (engine->view.now_ns < engine->warn_ns || engine->hooks.on_difference == NULL)
        return;
    engine->warn_ns = engine->view.now_ns + WARN_NS;
    engine->hooks.on_difference(engine->hooks.context, kind, peer);
}

/* ---- the metadata ---- */

struct journal_members engine_metadata_to_keep(const struct engine *engine)
{
    const struct member_metadata *metadata = &engine->view.metadata;

    return (struct journal_members){
        .contents = metadata_encode(metadata),
        .binding = metadata->roster.identity != 0 || metadata->repair_incarnation != 0 ||
                   metadata->recovering,
        .goes_first = metadata->term > engine->kept_term ||
                      metadata->roster.protocol > PROTOCOL_0_6,
        .repaired = metadata->repair_incarnation == 0,
        .recovered = engine->repair.recovery.complete ||
                     (engine->keeps_files && metadata->repair_incarnation == 0)};
}

void engine_save_metadata(struct engine *engine)
{
    struct journal *journal = engine->journal;
    struct journal_members kept;

    if ((engine->out.wants & WANT_SAVE) == 0 || journal->ops->keep_members == NULL)
        return;
    kept = engine_metadata_to_keep(engine);
    if (kept.contents == NULL)
        return;
    journal->ops->keep_members(journal, &kept);
    decree_value_unref(kept.contents);
    engine->out.wants &= ~(uint32_t)WANT_SAVE;
}

bool engine_has_kept_metadata(const struct engine *engine)
{
    struct journal *journal = engine->journal;

    return engine->view.is_volatile ||
           ((engine->out.wants & WANT_SAVE) == 0 && journal->ops->has_kept_members != NULL &&
            journal->ops->has_kept_members(journal));
}

/* Stops the node from taking part, and reports why.
 *
 * An outdated or diverged node is marked, so that its next start repairs it. The exception is a
 * diverged node that may have the only copy of a vote: it is not marked, and keeps its files. If
 * its error was only in memory, a plain restart still cures it.
 */
void engine_end(struct engine *engine, struct ending end)
{
    struct member_metadata *metadata = &engine->view.metadata;

    if (engine->view.fate != ENGINE_FATE_NONE)
        return;
    if (end.fate == ENGINE_FATE_OUTDATED) {
        metadata->start_bound = max_u64(metadata->start_bound, end.twin + METADATA_STARTS);
        metadata_require_repair(metadata);
        engine->out.wants |= WANT_SAVE;
    } else if (end.fate == ENGINE_FATE_DIVERGED && metadata_can_repair(metadata)) {
        metadata->diverged = METADATA_FILES_WRONG;
        metadata_require_repair(metadata);
        engine->out.wants |= WANT_SAVE;
    }
    engine->view.fate = end.fate;
    paxos_set_passive(engine->log.paxos, true);
    engine_save_metadata(engine);
    engine_report(engine, ENGINE_EVENT_FATE, end.peer, 0);
}

/* ---- the list of effects ---- */

static void engine_carry_out_one(struct engine *engine, struct effect effect)
{
    const struct engine_hooks *hooks = &engine->hooks;
    struct journal *journal = engine->journal;

    switch (effect.type) {
    case EFFECT_SEND:
        engine_send_now(engine, effect.u.send);
        break;
    case EFFECT_EVENT:
        engine_report_event(engine, effect.u.event);
        break;
    case EFFECT_DIFFERENCE:
        if (hooks->on_difference != NULL)
            hooks->on_difference(hooks->context, effect.u.difference.kind,
                                 effect.u.difference.peer);
        break;
    case EFFECT_END:
        engine_end(engine, effect.u.end);
        break;
    case EFFECT_WRITE:
        assert(effect.u.write.piece->size <= PIECE_BYTES);
        engine->view.is_writing = true;
        journal->ops->write_checkpoint(journal, effect.u.write.piece, effect.u.write.is_first);
        decree_value_unref(effect.u.write.piece);
        break;
    case EFFECT_FINISH:
        engine->view.is_writing = true;
        journal->ops->finish_checkpoint(journal, effect.u.finish.first_lsn,
                                        effect.u.finish.again_bytes);
        break;
    case EFFECT_SAVE_REFUSED:
        if (hooks->on_checkpoint_refused != NULL)
            hooks->on_checkpoint_refused(hooks->context);
        break;
    case EFFECT_TRANSFER_BEGINS:
        if (hooks->on_transfer_begin != NULL)
            hooks->on_transfer_begin(hooks->context, effect.u.transfer.from,
                                     effect.u.transfer.bytes);
        break;
    case EFFECT_TRANSFER_ENDS:
        if (hooks->on_transfer != NULL)
            hooks->on_transfer(hooks->context, effect.u.transfer.from, effect.u.transfer.slot,
                               effect.u.transfer.bytes, effect.u.transfer.error);
        break;
    }
}

/* Carries out the effects in engine->out. The journal may call back into the engine during one
 * of them. Any effects from that callback are appended to the list, and are carried out in this
 * loop too. */
void engine_carry_out(struct engine *engine)
{
    struct effects *out = &engine->out;

    assert(out->done <= out->count);
    while (out->done < out->count)
        engine_carry_out_one(engine, out->list[out->done++]);
    out->done = out->count = 0;
}
