/* SPDX-License-Identifier: MIT */
/* engine_machine.c -- drives a machine on disk (applier.h), and handles the owner's requests to
 * save any machine or to switch its version; see engine_machine.h. */
#include "engine_machine.h"

#include <assert.h>
#include <stdlib.h>

#include "applier_state.h"
#include "engine_inside.h"
#include "repair.h"
#include "sentence.h"

#define LAST_SAVE_STALL_NS UINT64_C(10000000000)

static const char *machine_mistake_in_functions(const struct decree_machine *machine)
{
    const struct decree_disk_machine *disk = machine->disk;
    int whole = (machine->save != nullptr) + (machine->load != nullptr);
    int sliced = (machine->save_begin != nullptr) + (machine->save_next != nullptr) +
                 (machine->save_end != nullptr) + (machine->load_begin != nullptr) +
                 (machine->load_next != nullptr) + (machine->load_end != nullptr);

    if (disk != nullptr && (machine->apply != nullptr || whole + sliced > 0))
        return "a machine on disk has its functions in machine.disk; leave the machine's own apply, save and load functions empty";
    if (disk != nullptr &&
        (disk->open == nullptr || disk->apply == nullptr || disk->save_begin == nullptr ||
         disk->save_next == nullptr || disk->save_end == nullptr || disk->load_begin == nullptr ||
         disk->load_next == nullptr || disk->load_end == nullptr))
        return "a machine on disk needs open, apply, save_begin, save_next, save_end, load_begin, load_next and load_end";
    if (disk != nullptr && machine->result_size != nullptr && disk->recall == nullptr)
        return "a machine on disk stores its results itself, so result_size is not enough; set disk.recall";
    if (disk == nullptr && machine->apply == nullptr)
        return "the machine needs the function apply";
    if (disk != nullptr && machine->tick != nullptr)
        return "a machine on disk gets the time in struct decree_entry; set wake_at, and leave tick empty";
    if (disk == nullptr && machine->wake_at != nullptr && machine->tick == nullptr)
        return "a machine with wake_at needs the function tick";
    if (whole == 1)
        return "set both save and load, or none";
    if (whole > 0 && sliced > 0)
        return "set either save and load, or the six functions from save_begin to load_end, not both";
    if (sliced != 0 && sliced != 6)
        return "set all of save_begin, save_next, save_end, load_begin, load_next and load_end, or none";
    return nullptr;
}

static const char *machine_mistake(const struct decree_machine *machine)
{
    const struct decree_machine_versions *versions = &machine->versions;

    if ((machine->digest != nullptr) + machine->digest_saved_bytes + machine->without_digest > 1)
        return "set only one of digest, digest_saved_bytes and without_digest";
    if (machine->digest_saved_bytes && machine->save == nullptr)
        return "digest_saved_bytes needs the functions save and load; any other machine sets the function digest";
    if (versions->enter == nullptr &&
        (versions->newest > 1 || versions->convert != nullptr || versions->loading != nullptr))
        return "a machine with versions needs the function enter";
    if (versions->first_with_time > max_u64(versions->newest, 1))
        return "versions.first_with_time must not be above versions.newest";
    if (machine->disk != nullptr && versions->newest > 1 && versions->convert == nullptr)
        return "a machine on disk with versions needs the function convert, which stores the position of a switch";
    return machine_mistake_in_functions(machine);
}

int engine_check_machine(const struct decree_machine *machine, char *error_text)
{
    struct version_range range = versions_range(
        &(struct engine_versions){.machine = machine->versions});
    const char *mistake = machine_mistake(machine);

    if (range.oldest > range.newest || range.newest > DECREE_MACHINE_VERSION_MAX)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "invalid versions %u to %u; oldest must not be above newest, nor newest above %u",
            range.oldest, range.newest, DECREE_MACHINE_VERSION_MAX);
    return mistake == nullptr ? 0 : sentence_fail(error_text, DECREE_INVALID, "%s", mistake);
}

/* If a start finds damaged files, it begins again with a second engine, which inherits the first
 * engine's machine_slot. That slot does not hold for a machine on disk, which the second engine
 * opens anew. So machine_slot is reset here. */
int engine_open_applier(struct engine *engine, const struct engine_config *config)
{
    struct applier *applier = malloc(sizeof(*applier));

    assert(engine->view.has_roster && !engine->view.is_volatile);
    if (applier == NULL)
        return DECREE_NOMEM;
    *applier = (struct applier){.view = &engine->view,
                                .out = &engine->out,
                                .log = &engine->log,
                                .compare = &engine->compare,
                                .replay = &engine->replay,
                                .versions = &engine->versions};
    engine->applier = applier;
    engine->replay.is_on_disk = true;
    engine->machine = applier_machine(applier);
    engine->exchange = applier_exchange(applier);
    engine->view.machine_slot = 0;
    applier_open(applier, &config->disk, &config->versions.machine);
    return 0;
}

/* A leader whose apply queue stays full would hold up the whole cluster, so it asks another member
 * to lead. */
void engine_turn_applier(struct engine *engine)
{
    struct applier *applier = engine->applier;
    const struct view *view = &engine->view;

    assert(!view->is_busy);
    assert(view->held_slot == 0); /* only a machine in memory has a backlog */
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
    return engine->applier != NULL && engine->versions.trouble.kind == 0
               ? &engine->applier->trouble
               : &engine->versions.trouble;
}

const char *engine_failed_load(const struct engine *engine)
{
    return engine->applier == NULL ? engine->loader.failed_call : NULL;
}

bool engine_lacks_state(const struct engine *engine)
{
    return engine->applier != NULL && engine->applier->lacks_state;
}

const struct decree_value *engine_voted_command(const struct engine *engine, decree_slot slot)
{
    const struct decree_pvalue *vote = paxos_vote(engine->log.paxos, slot);

    return vote != NULL && vote->command.origin != 0 &&
                   (vote->command.incarnation & DECREE_CONFIGURES) == 0
               ? vote->command.value
               : NULL;
}

/* ---- requests of the owner ---- */

uint32_t engine_version(const struct engine *engine)
{
    return engine->view.version;
}

struct version_range engine_member_versions(const struct engine *engine, decree_node_id member)
{
    return switcher_range_of(&engine->switcher, member);
}

void engine_await(struct engine *engine, uint32_t version, bool is_awaited)
{
    if (version != 0 && version != engine->switcher.wanted)
        engine->out.wants |= WANT_TURN;
    engine->switcher.wanted = version;
    engine->is_awaited = is_awaited;
}

struct engine_switch engine_switch_progress(const struct engine *engine, uint32_t version)
{
    struct engine_switch progress = switcher_progress(&engine->switcher, version);

    progress.is_under_way = progress.is_under_way || engine->reconfigurer.begins_switch;
    return progress;
}

/* Before the first slot there is nothing to save. *ret_ticket is then 0, for which
 * engine_has_saved() is always true. */
int engine_save(struct engine *engine, uint64_t *ret_ticket)
{
    if (!engine->can_save || replay_check_is_suspect(&engine->replay))
        return DECREE_REFUSED;
    *ret_ticket = engine->view.applied > 0 ? ++engine->saver.asked : 0;
    engine->out.wants |= WANT_TURN;
    return 0;
}

bool engine_has_saved(const struct engine *engine, uint64_t ticket)
{
    return engine->saver.answered >= ticket;
}

static bool engine_owes_save(struct engine *engine)
{
    struct journal *journal = engine->journal;

    if (!engine->can_save || engine->applier != nullptr ||
        engine->replay.changed <= engine->saver.saved_slot ||
        !replay_check_trusts_state(&engine->replay) || compare_is_contradicted(&engine->compare) ||
        versions_are_awaited(&engine->view) || engine_takes_state(engine))
        return false;
    return engine->saver.has_checkpoint || (!abilities_delay_cut(&engine->abilities) &&
                                            (abilities_permit_cut(&engine->abilities) ||
                                             journal->ops->wants_checkpoint(journal, true)));
}

void engine_save_last(struct engine *engine, struct last_save *save, uint64_t now_ns)
{
    struct saver *saver = &engine->saver;

    engine_drop_export(engine);
    if (save->state == 0) {
        bool is_asked = engine_owes_save(engine) && engine_save(engine, &save->ticket) == 0;

        save->state = is_asked ? LAST_SAVE_RUNS : LAST_SAVE_NEEDLESS;
        save->abandoned = saver->abandoned;
        save->moved_ns = now_ns;
        if (engine->applier != nullptr)
            engine->applier->job.syncs_at_close = true;
    }
    if (save->state != LAST_SAVE_RUNS)
        return;
    if (save->slices != saver->slices)
        save->moved_ns = now_ns;
    save->slices = saver->slices;
    saver->rests_until_ns = 0;
    if (engine_has_saved(engine, save->ticket) || saver->saved_slot >= engine->view.applied)
        save->state = LAST_SAVE_DONE;
    else if (saver->abandoned != save->abandoned || now_ns - save->moved_ns >= LAST_SAVE_STALL_NS)
        save->state = LAST_SAVE_FAILED;
}
