/* SPDX-License-Identifier: MIT */
/* engine_founders.c -- keeps a founder out of the protocol until all founders have answered, so that
 * a cluster is founded only once.
 *
 * A founder without data cannot tell a new cluster from one whose data it has lost. Only the others
 * can, and any one of them may be the last that knows. So it takes three steps:
 *
 *     1. It exchanges only greetings, until every other founder has accepted its data directory.
 *     2. It stores the ids of their data directories in its roster of epoch 0.
 *     3. When that is durable, it takes part. From then on it refuses any other directory of theirs.
 *
 * A vote counts only at a founder in step 3. Its answer is needed in step 1 of each new directory, and
 * refuses it. So a founder that has lost a vote stays out while any founder remembers the cluster.
 *
 * In step 1 a founder remembers nothing of its peers, so each may still begin again with another
 * directory. A decided roster ends the wait at any step: it names the directories itself.
 *
 * A sole founder has nobody to wait for. Its start listens for the members that it may once have added
 * (start_plan.h). If those call only later, it yields to them, but only while its own cluster is young:
 * an established one must not be stopped from outside.
 */
#include <string.h>

#include "engine_inside.h"
#include "first_contact.h"

/* The missing founders are reported after one election timeout, and again after this many. */
#define REPORT_AGAIN_ELECTIONS 10u
/* The journal does not report that it has stored the metadata, so it is asked this often in a
 * heartbeat. */
#define LOOKS_PER_HEARTBEAT 50u
/* A sole founder's cluster is young in its first run, for this many election timeouts. */
#define YOUNG_ELECTIONS 300u

static struct roster_member *founders_own_entry(struct engine *engine)
{
    struct roster *roster = &engine->view.metadata.roster;
    const struct roster_member *self = roster_find(roster, engine->view.self);

    return roster->identity != 0 || self == nullptr ? nullptr
                                                    : &roster->members[self - roster->members];
}

void founders_waive(struct engine *engine)
{
    struct roster_member *self = founders_own_entry(engine);

    if (self != nullptr && self->folder == 0)
        self->folder = engine->view.folder;
}

/* A founder that has a vote, but no ids, has taken part under a release before 0.7.0. */
void founders_start(struct engine *engine)
{
    const struct roster_member *self = founders_own_entry(engine);
    struct view *view = &engine->view;
    struct decree_status status;

    decree_paxos_status(engine->log.paxos, &status);
    view->lacks_founders = self != nullptr && self->folder == 0 &&
                           view->metadata.roster.count > 1 && !view->metadata.recovering &&
                           max_u64(status.accepted, view->applied) <= engine->config.base_slot;
    engine->founders = (struct founders_wait){.is_on = view->lacks_founders,
                                              .report_ns = view->now_ns + view->election_ns};
    if (self != nullptr && self->folder == 0 && view->metadata.roster.count == 1 &&
        view->metadata.roster.flags == 0 && view->metadata.fresh && !view->is_volatile &&
        !view->metadata.recovering && max_u64(status.accepted, view->applied) == 0)
        engine->founders.yields_until_ns = view->now_ns + YOUNG_ELECTIONS * view->election_ns;
}

bool engine_may_yield(const struct engine *engine)
{
    const struct roster *roster = &engine->view.metadata.roster;

    return engine->view.now_ns < engine->founders.yields_until_ns && roster->count == 1 &&
           (roster->flags & ROSTER_CHANGED) == 0;
}

/* The roster takes the id of the real directory, so each later start finds that it has another. */
bool founders_yield(struct engine *engine, const struct greeting *greeting)
{
    struct view *view = &engine->view;
    struct roster *roster = &view->metadata.roster;

    if (!engine_may_yield(engine) || greeting->identity == 0 ||
        greeting->identity == roster->identity || greeting->your_folder == 0 ||
        greeting->your_folder == view->folder)
        return false;
    roster->members[0].folder = greeting->your_folder;
    engine->out.wants |= WANT_SAVE;
    engine_save_metadata(engine);
    engine_end(engine, (struct ending){.fate = ENGINE_FATE_EMPTIED});
    return true;
}

void founders_overhear(struct engine *engine, const struct peer_message *message)
{
    const struct roster_member *own = &engine->view.metadata.roster.members[0], *meant;
    const struct decree_value *note;
    struct greeting greeting;

    if (!engine_may_yield(engine) || !peer_message_is_greeting(message))
        return;
    note = message->protocol == PEER_MEMBER ? message->u.member->value
                                            : first_contact_value(message);
    if (note == nullptr || !greeting_decode(note, &greeting, &engine->scratch))
        return;
    meant = roster_find(&engine->scratch, peer_message_to(message));
    if (meant == nullptr || strcmp(meant->contact.name, own->contact.name) != 0)
        return;
    if (greeting.your_folder ==
        0) /* The replacement has not run yet, but this directory cannot join. */
        greeting.your_folder = UINT64_MAX;
    (void)founders_yield(engine, &greeting);
}

/* Returns the founders whose answer is missing, as a set of roster_seat_bit(). An old answer does not
 * count, because its directory may be gone by now. */
static uint32_t founders_missing(const struct engine *engine)
{
    uint32_t missing = 0;

    for (uint32_t i = 0; i < engine->peers.count; i++) {
        const struct peer *peer = &engine->peers.all[i];

        if (peer->is_member && (peer->state != PEER_RECOGNISED || peer->heard_ns == 0 ||
                                engine->view.now_ns - peer->heard_ns >= engine->view.election_ns))
            missing |= roster_seat_bit(peer->id);
    }
    return missing;
}

static void founders_store(struct engine *engine)
{
    struct roster *roster = &engine->view.metadata.roster;

    for (uint32_t i = 0; i < roster->count; i++) {
        const struct peer *peer = peers_find(&engine->peers, roster->members[i].id);

        roster->members[i].folder = peer == nullptr ? engine->view.folder : peer->greeting.folder;
    }
    engine->out.wants |= WANT_SAVE;
}

static void founders_report(struct engine *engine, uint32_t missing)
{
    struct founders_wait *wait = &engine->founders;

    if (engine->view.now_ns < wait->report_ns && (wait->reported == 0 || wait->reported == missing))
        return;
    wait->reported = missing;
    wait->report_ns = engine->view.now_ns + REPORT_AGAIN_ELECTIONS * engine->view.election_ns;
    engine_report(engine, ENGINE_EVENT_FOUNDERS_MISSING, 0, missing);
}

void founders_turn(struct engine *engine)
{
    struct view *view = &engine->view;
    bool has_identity = view->metadata.roster.identity != 0;

    if (view->lacks_founders) {
        uint32_t missing = has_identity ? 0 : founders_missing(engine);

        if (missing != 0) {
            founders_report(engine, missing);
            return;
        }
        if (!has_identity)
            founders_store(engine);
        view->lacks_founders = false;
        peers_greet_anew(&engine->peers);
        engine_save_metadata(engine);
    }
    if (!has_identity && !engine_has_kept_metadata(engine)) {
        engine->tick_ns = min_u64(engine->tick_ns,
                                  view->now_ns + 1 + view->heartbeat_ns / LOOKS_PER_HEARTBEAT);
        return;
    }
    engine->founders.is_on = false;
    if (engine->founders.reported != 0)
        engine_report(engine, ENGINE_EVENT_FOUNDERS_MET, 0, 0);
}
