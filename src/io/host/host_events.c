/* SPDX-License-Identifier: MIT */
/* host_events.c -- explains the events of engine_members.h to the operator. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "engine_machine.h"
#include "host_inside.h"
#include "member_event.h"

#define NAMES_BYTES (DECREE_MEMBERS_MAX * ROSTER_NAME_BYTES)

/* Writes the names of the members in the bit mask `set` into `text`, a buffer of NAMES_BYTES, and
 * returns `text`. */
static const char *names_of_set(const struct host *host, uint32_t set, char *text)
{
    const struct roster *roster = host_roster(host);
    size_t used = 0;

    text[0] = '\0';
    for (uint32_t i = 0; i < roster->count; i++)
        if ((set >> i & 1) != 0)
            used += (size_t)snprintf(text + used, (size_t)NAMES_BYTES - used, "%s%s",
                                     used == 0 ? "" : ",",
                                     host_name_of(host, roster->members[i].id));
    return text;
}

static void log_roster(const struct host *host)
{
    const struct roster *roster = host_roster(host);
    char voters[NAMES_BYTES], learners[NAMES_BYTES];

    if (roster->epoch == 0)
        return;
    log_info(host->logger, "members",
             "node=%s configuration=%" PRIu64 " identity=%016" PRIx64
             " state=%s voters=\"%s\" learners=\"%s\"",
             host->name, roster->epoch, roster->identity,
             roster_is_at_rest(roster) ? "settled" : "changing",
             names_of_set(host, roster_set(roster, ROSTER_VOTER), voters),
             names_of_set(host, ~roster_set(roster, ROSTER_VOTER | ROSTER_REMOVED), learners));
    member_event_tell(host->logger,
                      &(struct member_event){roster_is_at_rest(roster) ? MEMBER_VOTERS_SETTLED
                                                                       : MEMBER_VOTERS_CHANGING,
                                             .text = voters, .number = roster->epoch});
}

/* ---- comparisons ---- */

bool host_is_disputed(const struct host *host)
{
    return host->dispute[0] != '\0';
}

static const char *difference_text(enum sample_part part)
{
    return part == SAMPLE_COMMANDS ? "has applied other commands" : "has another state";
}

static void note_dispute(struct host *host, const char *peer, decree_slot slot)
{
    char text[SENTENCE_BYTES], hint[SENTENCE_BYTES] = "";

    if (host_is_embedded(host))
        (void)snprintf(
            hint, sizeof(hint),
            " hint=\"if a member's program has changed, first start its earlier program. "
            "If all members differ, make apply and the digest deterministic. Then close "
            "them, and run `%s` on the one whose state you keep. Open it, save its state, restart it, and "
            "add the others anew\"",
            start_recover_command(host->members.wording));
    (void)snprintf(
        text, sizeof(text),
        "at slot %" PRIu64 ", %s %s than %s, and the members cannot settle that. Start "
        "all members; if that fails, stop the wrong one, move its data directory away, and use "
        "`%s`",
        slot, host->name, difference_text(host_comparison(host).part), peer,
        start_replace_command(host->members.wording));
    (void)snprintf(host->dispute, sizeof(host->dispute), "%.*s", (int)sizeof(host->dispute) - 1,
                   text);
    log_error(host->logger, "members_differ", "node=%s peer=%s slot=%" PRIu64 " reason=\"%s\"%s",
              host->name, peer, slot, text, hint);
    member_event_tell(host->logger, &(struct member_event){MEMBER_DISPUTE, .node = host->name,
                                                           .peer = peer, .number = slot});
}

static void note_dispute_ends(struct host *host, decree_slot slot)
{
    host->dispute[0] = '\0';
    log_warn(host->logger, "difference_gone",
             "node=%s slot=%" PRIu64
             " reason=\"a majority agrees with this member, or the peer that differed is gone\"",
             host->name, slot);
    member_event_tell(host->logger, &(struct member_event){.kind = MEMBER_DISPUTE_ENDED});
}

/* ---- a program's machine ---- */

static void note_machine(const struct host *host)
{
    const struct machine_trouble *trouble = engine_machine_trouble(host->engine);

    if (trouble->kind == MACHINE_CANNOT_SAVE)
        log_warn(host->logger, "machine_cannot_save",
                 "node=%s reason=\"a peer waits for the state, but the machine has failed in %s\"",
                 host->name, trouble->text);
    else
        log_warn(host->logger, "machine_lacks_state",
                 "node=%s slot=%" PRIu64
                 " reason=\"the machine's files are older than the journal's beginning, or have "
                 "diverged; the member takes no command until it has a peer's state\"",
                 host->name, trouble->slot);
}

static void note_switched(const struct host *host, decree_slot slot)
{
    log_info(host->logger, "machine_switched", "node=%s version=%u slot=%" PRIu64, host->name,
             engine_version(host->engine), slot);
}

/* If the state machine has caused the node's end, this describes and logs the cause. Otherwise it
 * returns false. */
static bool note_machine_fate(struct host *host)
{
    const struct machine_trouble *trouble = engine_machine_trouble(host->engine);
    struct start_refusal refusal = {.name = host->name, .folder = host->data_dir};

    if (start_refuse_machine(&refusal, trouble) == 0)
        return false;
    (void)start_refusal_write(&refusal, host->members.wording, host->fate);
    if (trouble->kind == MACHINE_FAILS)
        host->failure = trouble->error == DECREE_NOMEM ? ENOMEM : EIO;
    log_error(host->logger, "machine_failed", "node=%s reason=\"%s\"", host->name, host->fate);
    return true;
}

/* ---- fates and repairs ---- */

static void note_unread_state(struct host *host)
{
    (void)snprintf(host->fate, sizeof(host->fate),
                   "%s; at its next start, %s builds its state again from its data directory",
                   MEMBER_ROT_UNREAD, host->name);
    log_error(host->logger, "data_unreadable", "node=%s reason=\"%s\"", host->name, host->fate);
    member_event_tell(host->logger, &(struct member_event){MEMBER_DATA_UNREADABLE,
                                                           .node = host->name, .text = host->fate});
}

/* Describes and logs why the node has ended. `witness` is the peer that has revealed the cause. */
static void note_fate(struct host *host, const char *witness)
{
    struct engine_comparison comparison = host_comparison(host);
    enum engine_fate fate = engine_fate(host->engine);
    bool is_rotten = fate == ENGINE_FATE_ROTTEN;
    decree_slot slot = is_rotten ? engine_applied(host->engine) : comparison.differs;
    struct start_refusal refusal = {
        .name = host->name,
        .other = witness,
        .folder = host->data_dir,
        .detail = is_rotten ? comparison.rot : difference_text(comparison.part),
        .numbers = {slot, comparison.agreed < slot ? comparison.agreed : 0}};

    if (is_rotten && strcmp(comparison.rot, MEMBER_ROT_UNREAD) == 0) {
        note_unread_state(host);
        return;
    }
    (void)start_refuse_fate(&refusal, fate, comparison.is_repaired_next);
    (void)start_refusal_write(&refusal, host->members.wording, host->fate);
    if (fate == ENGINE_FATE_REMOVED)
        log_warn(host->logger, "removed", "node=%s reason=\"%s\"", host->name, host->fate);
    else if (fate == ENGINE_FATE_DIVERGED || is_rotten)
        log_error(host->logger, is_rotten ? "state_damaged" : "diverged",
                  "node=%s slot=%" PRIu64 " reason=\"%s\"", host->name, slot, host->fate);
    else
        log_error(host->logger, "folder_refused", "node=%s reason=\"%s\"", host->name, host->fate);
    member_event_tell(host->logger,
                      &(struct member_event){fate == ENGINE_FATE_REMOVED    ? MEMBER_REMOVED
                                             : fate == ENGINE_FATE_DIVERGED ? MEMBER_DIVERGED
                                             : is_rotten                    ? MEMBER_STATE_DAMAGED
                                                                            : MEMBER_FOLDER_REFUSED,
                                             .text = host->fate});
}

static void note_repair_waits(struct host *host, const char *peer)
{
    (void)snprintf(
        host->repair, sizeof(host->repair),
        "the member has lost records; its repair waits for %s, or for a leader among the "
        "others",
        peer);
    log_warn(host->logger, "repair_waits", "node=%s peer=%s reason=\"%s\"", host->name, peer,
             host->repair);
    member_event_tell(host->logger, &(struct member_event){MEMBER_REPAIR_WAITS, .node = host->name,
                                                           .peer = peer});
}

static void note_repair_fails(struct host *host, decree_slot slot)
{
    (void)snprintf(host->repair, sizeof(host->repair),
                   "the repair fails, because no member has a copy of slot %" PRIu64
                   "; restore a snapshot, or stop all members and run `decree recover` on one",
                   slot);
    log_error(host->logger, "repair_fails", "node=%s slot=%" PRIu64 " reason=\"%s\"", host->name,
              slot, host->repair);
    member_event_tell(host->logger, &(struct member_event){MEMBER_REPAIR_FAILS, .node = host->name,
                                                           .text = host->repair});
}

static void note_repaired(struct host *host, decree_slot slot, bool is_renewed)
{
    const char *how = is_renewed ? "as a learner, until its lost votes could not count"
                                 : "from the records of all members";

    host->repair[0] = '\0';
    log_info(host->logger, "repaired", "node=%s slot=%" PRIu64 " how=\"%s\"", host->name, slot,
             how);
    member_event_tell(host->logger,
                      &(struct member_event){MEMBER_REPAIRED, .node = host->name, .text = how});
}

static void note_founders_missing(struct host *host, uint32_t seats)
{
    const struct roster *roster = engine_roster(host->engine);
    char names[160] = "";

    for (uint32_t i = 0; i < roster->count; i++) {
        size_t used = strlen(names);

        if ((seats & roster_seat_bit(roster->members[i].id)) != 0)
            (void)snprintf(names + used, sizeof(names) - used, "%s%s", used == 0 ? "" : ",",
                           host_name_of(host, roster->members[i].id));
    }
    (void)snprintf(
        host->repair, sizeof(host->repair),
        "the member has no data, and a new cluster begins only when all founders have "
        "answered; it waits for %s%s",
        names,
        host_is_embedded(host)
            ? ". A founder that runs may have another file in found_from, or none; empty its "
              "folder, and give it the same file"
            : "");
    log_warn(host->logger, "founders_missing",
             "node=%s missing=%s reason=\"%s\" hint=\"start them with the same settings, or leave "
             "them out of the list at all founders, on empty directories. If the cluster has run "
             "before, this member lacks its data directory: look for a missing mount\"",
             host->name, names, host->repair);
}

static void note_founders_met(struct host *host)
{
    host->repair[0] = '\0';
    log_info(host->logger, "founders_met", "node=%s", host->name);
}

static void note_recovered(struct host *host)
{
    struct engine_recovery report = engine_recovery(host->engine);

    host->is_recovering = false;
    host->repair[0] = '\0';
    log_warn(host->logger, "recovered",
             "node=%s identity=%016" PRIx64 " decided=%" PRIu64 " kept=%" PRIu64 " missing=%" PRIu64
             " damaged=%s hint=\"this member is a new cluster now; writes that had not reached "
             "it are lost\"",
             host->name, host_roster(host)->identity, report.decided, report.kept, report.missing,
             report.damaged ? "yes" : "no");
    member_event_tell(host->logger, &(struct member_event){MEMBER_RECOVERED, .node = host->name});
}

static void log_wrong_folder(const struct host *host, const char *event, const char *peer,
                             const char *reason)
{
    log_warn(
        host->logger, event,
        "node=%s peer=%s reason=\"%s, and is ignored\" hint=\"check which of the two has the right "
        "data; if this member has, move the peer's directory away, run `%s %s`, and start the "
        "peer again\"",
        host->name, peer, reason, start_replace_command(host->members.wording), peer);
}

static void note_peer_foreign(const struct host *host, const char *peer)
{
    log_wrong_folder(host, "peer_foreign", peer,
                     "the peer does not have the same cluster as this member");
    member_event_tell(host->logger, &(struct member_event){MEMBER_PEER_FOREIGN, .peer = peer});
}

static void note_peer_emptied(const struct host *host, const char *peer)
{
    log_wrong_folder(host, "peer_emptied", peer,
                     host->data_dir != NULL ? "the peer has an unexpected data directory"
                                            : "the peer has returned without its data");
    member_event_tell(host->logger, &(struct member_event){MEMBER_PEER_EMPTIED, .peer = peer});
}

static void log_second_run(const struct host *host, const char *peer, uint64_t run)
{
    log_warn(host->logger, "peer_runs_twice",
             "node=%s peer=%s ignored_run=%016" PRIx64
             " ignored_remote=%s reason=\"two processes run as this member, "
             "and one of them is ignored\" hint=\"look for a copy of its machine or of its data "
             "directory, and stop the ignored process\"",
             host->name, peer, run, peer_links_caller(host->peers));
}

static void log_clock_differs(const struct host *host, int64_t ahead_ms)
{
    log_warn(
        host->logger, "clock_differs",
        "node=%s ahead_ms=%" PRId64
        " reason=\"this member's clock differs from the cluster's time\" hint=\"run NTP at all members\"",
        host->name, ahead_ms);
}

static void log_old_release(const struct host *host, const char *peer)
{
    log_warn(host->logger, "peer_old_release",
             "node=%s peer=%s reason=\"the peer runs an earlier release, and is ignored until it"
             " is upgraded; this release shares a cluster only with " PROTOCOL_OLDEST_RELEASE
             ", so upgrade one release at a time, through that one\"",
             host->name, peer);
}

static void note_peer_differs(const struct host *host, const char *peer,
                              const struct engine_event *event)
{
    log_warn(host->logger, "peer_diverged",
             "node=%s peer=%s slot=%" PRIu64
             " reason=\"the peer %s than a majority of the voters; it stops, and needs a repair\"",
             host->name, peer, event->slot, difference_text(event->part));
    member_event_tell(host->logger, &(struct member_event){MEMBER_PEER_DIVERGED, .peer = peer,
                                                           .number = event->slot});
}

static void note_versions_lost(const struct host *host, uint64_t count)
{
    log_error(host->logger, "register_versions_lost",
              "node=%s versions=%" PRIu64
              " reason=\"their values were damaged at all members; requests for"
              " them fail until they are compacted or deleted\"",
              host->name, count);
    member_event_tell(host->logger, &(struct member_event){MEMBER_VERSIONS_LOST, .number = count});
}

static void note_roster(struct host *host)
{
    host->roster_due = true;
    log_roster(host);
}

void host_on_event(void *context, const struct engine_event *event)
{
    struct host *host = context;
    const char *peer = event->peer == 0 ? "another member" : host_name_of(host, event->peer);

    switch (event->type) {
    case ENGINE_EVENT_ROSTER:
        note_roster(host);
        break;
    case ENGINE_EVENT_PEERS:
        host_update_links(host);
        break;
    case ENGINE_EVENT_PEER_FOREIGN:
        note_peer_foreign(host, peer);
        break;
    case ENGINE_EVENT_PEER_EMPTIED:
        note_peer_emptied(host, peer);
        break;
    case ENGINE_EVENT_PEER_OLD_RELEASE:
        log_old_release(host, peer);
        break;
    case ENGINE_EVENT_PEER_RUNS_TWICE:
        log_second_run(host, peer, event->slot);
        break;
    case ENGINE_EVENT_FOUNDERS_MISSING:
        note_founders_missing(host, (uint32_t)event->slot);
        break;
    case ENGINE_EVENT_FOUNDERS_MET:
        note_founders_met(host);
        break;
    case ENGINE_EVENT_REPAIR_WAITS:
        note_repair_waits(host, peer);
        break;
    case ENGINE_EVENT_REPAIR_FAILS:
        note_repair_fails(host, event->slot);
        break;
    case ENGINE_EVENT_VERSIONS_LOST:
        note_versions_lost(host, event->slot);
        break;
    case ENGINE_EVENT_REPAIRED:
    case ENGINE_EVENT_RENEWED:
        note_repaired(host, event->slot, event->type == ENGINE_EVENT_RENEWED);
        break;
    case ENGINE_EVENT_RECOVERED:
        note_recovered(host);
        break;
    case ENGINE_EVENT_LEAD_RETURNS:
        log_info(host->logger, "lead_returns", "node=%s to=%s", host->name, peer);
        break;
    case ENGINE_EVENT_PEER_DIFFERS:
        note_peer_differs(host, peer, event);
        break;
    case ENGINE_EVENT_DISPUTE:
        note_dispute(host, peer, event->slot);
        break;
    case ENGINE_EVENT_DISPUTE_ENDS:
        note_dispute_ends(host, event->slot);
        break;
    case ENGINE_EVENT_CLOCK_DIFFERS:
        log_clock_differs(host, (int64_t)event->slot);
        break;
    case ENGINE_EVENT_SWITCHED:
        note_switched(host, event->slot);
        break;
    case ENGINE_EVENT_MACHINE:
        note_machine(host);
        break;
    case ENGINE_EVENT_FATE:
        if (!note_machine_fate(host))
            note_fate(host, peer);
        break;
    }
}
