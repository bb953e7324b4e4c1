/* SPDX-License-Identifier: MIT */
/* engine_catch_up.c -- carries the notes of register/catch_up.h between members that know them. */
#include <assert.h>

#include "engine_cores.h"
#include "engine_inside.h"
#include "engine_registers.h"
#include "registers_core.h"

_Static_assert(NOTE_REGISTERS == CATCH_UP_NOTE, "the registers write the kind of their notes");

static bool catch_up_includes(const struct engine *engine, const struct engine_peer *peer)
{
    const uint64_t flags = GREETING_RELEASE_3 | GREETING_REGISTERS;

    return engine->registers != NULL && !engine->members->config.without_catch_up &&
           peers_is_partner(engine->members, peer) && peer->state == PEER_RECOGNISED &&
           (peer->greeting.flags & flags) == flags;
}

static void catch_up_report_losses(struct engine *engine)
{
    uint64_t count = engine_register_core(engine)->losses - engine->members->losses_reported;

    engine->members->losses_reported += count;
    if (count > 0)
        members_report(engine, ENGINE_EVENT_VERSIONS_LOST, 0, count);
}

void engine_catch_up_turn(struct engine *engine)
{
    struct engine_members *members = engine->members;

    if (engine->registers == NULL)
        return;
    catch_up_report_losses(engine);
    catch_up_tick(engine_register_core(engine), engine->now_ns);
    for (uint32_t i = 0; i < members->peer_count; i++) {
        const struct engine_peer *peer = &members->peers[i];
        struct decree_value *note;

        if (!catch_up_includes(engine, peer) || !engine_progress(engine, peer->id).heard)
            continue;
        while ((note = catch_up_next_note(engine_register_core(engine), peer->id,
                                          peer->greeting.mark.run)) != NULL) {
            engine_send_note(engine, peer->id, note);
            decree_value_unref(note);
        }
    }
}

bool engine_catch_up_receive(struct engine *engine, const struct decree_message *message)
{
    const struct decree_value *note = message->pvalues[0].command.value;
    const struct engine_peer *peer = peers_find(engine->members, message->from);

    assert(!engine->busy);
    if (note->size == 0 || note->data[0] != NOTE_REGISTERS)
        return false;
    if (!catch_up_includes(engine, peer))
        return true;
    catch_up_on_note(engine_register_core(engine), peer->id, peer->greeting.mark.run, note,
                     engine->now_ns);
    engine_registers_note_step(engine);
    return true;
}

struct engine_progress engine_catch_up_progress(const struct engine *engine, decree_node_id member,
                                                struct engine_progress progress)
{
    struct catch_up_progress registers;

    if (member == engine->self ? engine->registers == NULL
                               : !catch_up_includes(engine, peers_find(engine->members, member)))
        return progress;
    registers = catch_up_progress(engine_register_core(engine), member);
    progress.registers_behind = registers.behind;
    progress.registers_are_late = registers.is_late;
    if (member == engine->self)
        progress.registers_lost = engine_register_core(engine)->losses;
    return progress;
}
