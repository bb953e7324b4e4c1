/* SPDX-License-Identifier: MIT */
/* engine_versions.c -- connects the engine to versions.h and switcher.h, which change the version
 * of the machine. */
#include "engine_inside.h"

#include <assert.h>

/* If a start finds damaged files, it opens a second engine with the same state machine. The first
 * engine has told the machine its version already, so the second does not. */
void engine_open_versions(struct engine *engine, const struct engine_config *config)
{
    struct versions *versions = &engine->versions;

    engine->view.versions = versions_range(&config->versions);
    engine->view.version = 1;
    assert(config->members != NULL || engine->view.versions.newest == 1);
    engine->switcher.is_automatic = config->versions.machine.switches_by_itself;
    engine->switcher.is_stand_in = config->versions.is_stand_in;
    versions->is_on_disk = config->disk.machine != NULL;
    if (versions->is_on_disk)
        return;
    versions->calls = config->versions.machine;
    versions->context = config->machine.context;
    if (config->members == NULL || config->members->machine_slot == 0)
        versions_enter(versions, engine->view.versions.oldest);
}

bool engine_check_versions(struct engine *engine)
{
    enum machine_trouble_kind kind = engine->versions.trouble.kind;

    if (kind == 0)
        return true;
    engine->view.machine_slot = UINT64_MAX;
    if (engine->view.is_started)
        engine_end(engine, (struct ending){.fate = kind == MACHINE_FAILS ? ENGINE_FATE_FAILED
                                                                         : ENGINE_FATE_UNFIT});
    return false;
}

static void engine_convert(struct engine *engine, decree_slot slot, uint32_t version)
{
    assert(slot > engine->view.machine_slot);
    assert(version > engine->view.version);
    assert(version <= engine->view.versions.newest);
    if (engine->applier != NULL) {
        applier_on_switch(engine->applier, slot, version);
        return;
    }
    if (engine->saver.saving.state == SAVER_SAVING)
        saver_abandon(&engine->saver);
    engine_drop_export(engine);
    (void)versions_convert(&engine->versions, version);
    replay_check_on_change(&engine->replay, slot);
}

/* The new version may still be older than any that the program supports. A machine in memory
 * then simply keeps its initial state. For a machine on disk the applier refuses such a switch,
 * because the machine would have to store a new position.
 *
 * Each switch asks for a checkpoint. After that, the node can start with a program that no
 * longer supports the earlier version.
 */
void engine_on_version(struct engine *engine, uint32_t version)
{
    struct view *view = &engine->view;
    decree_slot slot = view->applied + 1;

    if (version <= view->version)
        return;
    if (version > view->versions.newest)
        (void)versions_require(&engine->versions, version);
    else if (slot > view->machine_slot &&
             (version >= view->versions.oldest || engine->applier != NULL))
        engine_convert(engine, slot, version);
    if (!engine_check_versions(engine))
        return;
    view->version = version;
    engine->saver.asked++;
    if (view->is_started)
        engine_report(engine, ENGINE_EVENT_SWITCHED, 0, slot);
}

void engine_on_loaded_version(struct engine *engine)
{
    if (engine->loader.version > engine->view.version)
        engine->view.version = engine->loader.version;
}

void engine_follow_versions(struct engine *engine)
{
    struct member_metadata *metadata = &engine->view.metadata;
    uint32_t agreed = switcher_agreement(&engine->switcher);

    if (metadata->agreed_version != agreed)
        engine->out.wants |= WANT_SAVE;
    metadata->agreed_version = agreed;
    if (roster_version(&metadata->roster) > engine->view.versions.newest) {
        (void)versions_require(&engine->versions, roster_version(&metadata->roster));
        (void)engine_check_versions(engine);
    }
}

void engine_warn_of_versions(struct engine *engine)
{
    decree_node_id stranger = engine->reconfigurer.has_commands
                                  ? 0
                                  : switcher_stranger(&engine->switcher);

    if (stranger != 0)
        engine_warn(engine, ENGINE_NO_COMMON_VERSION, stranger);
}

/* A node without a data directory agrees at once to a switch of the machine's version. It need not
 * store its agreement, because it cannot restart with another program. */
bool engine_agrees(const struct engine *engine)
{
    const struct member_metadata *metadata = &engine->view.metadata;

    if (metadata->agreed_version == 0 ||
        metadata->agreed_version != metadata->roster.next_version || engine_delays_switch(engine))
        return false;
    return engine_has_kept_metadata(engine);
}

bool engine_skips_versions(const struct engine *engine, const struct peer *peer)
{
    return peer->greeting.is_before_oldest && peer->greeting.can_load && engine->can_save &&
           roster_version(&engine->view.metadata.roster) >= peer->greeting.versions.oldest;
}
