/* SPDX-License-Identifier: MIT */
/* engine_machine.c -- steps the applier of a machine on disk; see engine_machine.h. */
#include "engine_machine.h"

#include <stdlib.h>

#include "applier_state.h"
#include "engine_inside.h"
#include "sentence.h"
#include "sized.h"

int engine_copy_machine(struct decree_disk_machine *ret_machine,
                        const struct decree_disk_machine *given, char *sentence)
{
    const struct decree_disk_machine *machine = ret_machine;

    if (sized_copy_in(ret_machine, sizeof(*ret_machine), given, "decree_disk_machine", sentence) !=
        0)
        return DECREE_INVALID;
    if (machine->open == NULL || machine->apply == NULL || machine->save_begin == NULL ||
        machine->save_next == NULL || machine->save_end == NULL || machine->load_begin == NULL ||
        machine->load_next == NULL || machine->load_end == NULL)
        return sentence_fail(
            sentence, DECREE_INVALID,
            "a machine on disk needs open, apply, save_begin, save_next, save_end, "
            "load_begin, load_next and load_end");
    return 0;
}

/* A second engine of one start opens the machine anew, so machine_slot means nothing to it. */
int engine_open_applier(struct engine *engine, const struct engine_disk *disk)
{
    struct applier *applier = malloc(sizeof(*applier));

    assert(engine->view.has_roster && !engine->view.is_volatile);
    if (applier == NULL)
        return DECREE_NOMEM;
    *applier = (struct applier){.view = &engine->view,
                                .out = &engine->out,
                                .log = &engine->log,
                                .compare = &engine->compare};
    engine->applier = applier;
    engine->machine = applier_machine(applier);
    engine->exchange = applier_exchange(applier);
    engine->view.machine_slot = 0;
    applier_open(applier, disk);
    return 0;
}

/* A leader without room would hold up the whole cluster, so it asks another member to lead. */
void engine_turn_applier(struct engine *engine)
{
    struct applier *applier = engine->applier;
    const struct view *view = &engine->view;

    engine->view.is_busy = true;
    applier_turn(applier);
    engine->view.is_busy = false;
    engine_carry_out(engine);
    if (applier_has_room(applier, true) || engine->room_ns == 0)
        engine->room_ns = view->now_ns;
    if (view->now_ns >= engine->tick_ns && view->fate == ENGINE_FATE_NONE &&
        (applier->lacks_state ||
         view->now_ns - max_u64(engine->room_ns, applier->moved_ns) >= 2 * view->election_ns))
        engine_leave_lead(engine);
}

const struct machine_trouble *engine_machine_trouble(const struct engine *engine)
{
    static const struct machine_trouble none = {.kind = 0};

    return engine->applier != NULL ? &engine->applier->trouble : &none;
}

bool engine_lacks_state(const struct engine *engine)
{
    return engine->applier != NULL && engine->applier->lacks_state;
}
