/* SPDX-License-Identifier: MIT */
/* compare.c -- compares this member's checksums with those of its peers; see compare.h. */
#include "compare.h"

#include <string.h>

#include "quick_checksum.h"
#include "versions.h"

/* If this node has more samples than fit into a message, it leaves out the newest ones first. But
 * it keeps this many samples of slots that the peer has not applied yet, and leaves out the oldest
 * instead. */
#define SAMPLES_AHEAD 6u
#define STORE_COMMAND 0x4bu /* the first byte of the store's commands; see machines.h */
#define ODD_FACTOR UINT64_C(0x9e3779b97f4a7c15)
/* The checksums that a peer has reported expire after this many election timeouts. */
#define NOTE_ELECTIONS 3u
/* When the checksums of voters differ, this node waits this many election timeouts for a majority
 * on one side. Then it reports a dispute. */
#define DISPUTE_ELECTIONS 3u
/* If a running voter has not sent its checksums for the slot yet, this node waits this many
 * election timeouts in place of DISPUTE_ELECTIONS. */
#define PATIENT_ELECTIONS 15u
/* After a start, this node waits at most this many election timeouts for the checksums of running
 * peers. Then it sets status.is_checked even without a comparison. */
#define CHECK_ELECTIONS 5u

/* The result of comparing one checksum at one slot: which voters agree with this node, and which
 * differ. The sets have a bit for each index in the roster. */
struct tally {
    uint32_t equal; /* the voters that agree with this node, and this node itself */
    uint32_t different;
    /* a member that differs from this node and has a majority on its side; or 0 */
    decree_node_id winner;
};

/* The result of comparing one kind of checksum with the peers. The samples are examined from the
 * newest one back, until a majority agrees with this node on one. `agreed` is the slot of that
 * sample, or 0. */
struct finding {
    decree_slot agreed;
    decree_slot slot; /* the oldest compared slot that differs, or 0 */
    struct tally tally;
};

/* ---- samples ---- */

void compare_set_checks(struct compare *compare, const struct engine_checks *checks)
{
    compare->checks = *checks;
    for (uint32_t i = 0; i < compare->count; i++)
        compare->samples[i].digests[SAMPLE_STATE] = 0;
}

/* Takes a sample: records this node's checksums for the applied slot.
 *
 * No sample is taken if the machine may not have the state of that slot. That is so before the
 * first slot, when the restored state may still be missing, and after a load, when the machine is
 * ahead of the core. If the program cannot run the machine's present version, the sample gets the
 * digest 0, which is never compared.
 */
static void compare_take_sample(struct compare *compare)
{
    const struct engine_checks *checks = &compare->checks;
    struct sample sample = {.slot = compare->view->applied,
                            .digests[SAMPLE_COMMANDS] = compare->commands.sum};

    if (compare->view->applied == 0 || !view_is_in_step(compare->view))
        return;
    if (checks->digest != NULL && !versions_are_awaited(compare->view))
        sample.digests[SAMPLE_STATE] = checks->digest(checks->context);
    if (compare->count > 0 && compare->samples[compare->count - 1].slot == sample.slot)
        compare->count--;
    if (compare->count == SAMPLES_KEPT)
        memmove(compare->samples, compare->samples + 1, --compare->count * sizeof(sample));
    compare->samples[compare->count++] = sample;
}

/* Returns what a decision adds to the checksum over all commands.
 *
 * Of a command for the key-value store, only the id, the size and the last bytes are hashed.
 * That is enough, because the store has its own checksum of each record. Such a command is
 * recognised by its first byte, and not by this member's machine, because members with different
 * machines compare their sums too.
 */
static uint64_t compare_digest_of(const struct decree_pvalue *decision)
{
    const struct decree_command *command = &decision->command;
    const uint8_t *data = command->value->data;
    uint64_t size = command->value->size;
    uint64_t name = command->sequence << 32 ^ size << 8 ^ command->origin;
    uint64_t bytes = size >= sizeof(bytes) && data[0] == STORE_COMMAND
                         ? quick_word(data + size - sizeof(bytes)) * ODD_FACTOR
                         : quick_checksum(data, (size_t)size);

    return (bytes ^ name) * (2 * decision->slot + 1);
}

static bool compare_has_sample(const struct compare *compare)
{
    return compare->count > 0 &&
           compare->samples[compare->count - 1].slot == compare->view->applied;
}

static void verdict_judge(struct compare *compare);

/* Finds the first slot after `slot` for which a peer has sent a digest. While a restarted member
 * waits for digests, each peer's last sample counts too, because its digest may follow. */
static void compare_find_next_slot(struct compare *compare, decree_slot slot)
{
    compare->next_slot = 0;
    for (uint32_t seat = 0; compare->is_prompt && seat < DECREE_MEMBERS_MAX; seat++) {
        const struct samples_note *note = &compare->witnesses[seat].note;

        for (uint32_t i = note->count; i-- > 0 && note->samples[i].slot > slot;)
            if (note->kind == compare->checks.kind &&
                (note->samples[i].digests[SAMPLE_STATE] != 0 ||
                 (compare->is_urgent && i + 1 == note->count)) &&
                (compare->next_slot == 0 || note->samples[i].slot < compare->next_slot))
                compare->next_slot = note->samples[i].slot;
    }
}

static void compare_at_next_slot(struct compare *compare)
{
    compare->period_ns = UINT64_MAX;
    compare_take_sample(compare);
    compare->owes_samples |= compare->is_urgent;
    verdict_judge(compare);
    compare_find_next_slot(compare, compare->view->applied);
}

void compare_on_decision(struct compare *compare, const struct decree_pvalue *decision)
{
    uint64_t *passed_ns, since_ns;

    if (decision->command.origin != 0)
        compare->commands.sum += compare_digest_of(decision);
    assert(decision->slot != 0);
    passed_ns = &compare->passed_ns[__builtin_ctzll(decision->slot)];
    since_ns = compare->view->now_ns - *passed_ns;
    *passed_ns = compare->view->now_ns;
    compare->period_ns = since_ns;
    if (decision->slot == compare->next_slot)
        compare_at_next_slot(compare);
    else if (since_ns >= compare->view->election_ns / 2 && compare->view->is_started)
        compare_take_sample(compare);
}

void compare_on_digest(struct compare *compare, decree_slot slot, uint64_t digest)
{
    for (uint32_t i = 0; i < compare->count; i++)
        if (compare->samples[i].slot == slot)
            compare->samples[i].digests[SAMPLE_STATE] = digest;
    compare->owes_samples |= compare->is_urgent;
    if (compare->is_prompt)
        verdict_judge(compare);
}

void compare_on_load(struct compare *compare, const struct loader *loader)
{
    compare->commands = loader->has_sum ? loader->commands
                                        : (struct command_sum){.base = loader->slot};
    compare->count = 0;
    compare_find_next_slot(compare, loader->slot - 1);
    if (compare->next_slot != 0 && compare->next_slot == loader->slot)
        compare_at_next_slot(compare);
}

/* ---- counting the voters that agree ---- */

static uint32_t verdict_voters(const struct compare *compare)
{
    return roster_set(&compare->view->metadata.roster, ROSTER_VOTER);
}

/* Returns the first member in `set`, which has a bit for each index in the roster. */
static const struct roster_member *verdict_member(const struct compare *compare, uint32_t set)
{
    return &compare->view->metadata.roster.members[__builtin_ctz(set)];
}

static uint32_t verdict_self(const struct compare *compare)
{
    const struct roster *roster = &compare->view->metadata.roster;
    const struct roster_member *self = roster_find(roster, compare->view->self);

    return self == NULL ? 0 : 1u << (self - roster->members);
}

static bool verdict_is_majority(const struct compare *compare, uint32_t set)
{
    uint32_t voters = verdict_voters(compare);

    return 2 * membership_size(set & voters) > membership_size(voters);
}

/* Returns true if an operator has chosen this node's state over that of the voter: the voter is
 * stopped, and a change is requested in which it leaves and this node stays. */
static bool verdict_is_given_up(const struct compare *compare, decree_node_id id)
{
    return (compare->leaving & roster_seat_bit(id)) != 0 &&
           (compare->leaving & roster_seat_bit(compare->view->self)) == 0 &&
           !peers_progress(compare->peers, id).heard;
}

/* Returns the samples that the member with this index has sent. Returns NULL if they are old, come
 * from before the member's last restart, or are for another roster, or if the member is given up. */
static const struct samples_note *verdict_note(const struct compare *compare, uint32_t index)
{
    const struct roster *roster = &compare->view->metadata.roster;
    decree_node_id id = roster->members[index].id;
    const struct compare_witness *witness = &compare->witnesses[roster_seat(id) - 1];
    const struct peer *peer;

    if (witness->id != id || witness->note.epoch != roster->epoch ||
        verdict_is_given_up(compare, id) ||
        compare->view->now_ns - witness->heard_ns >= NOTE_ELECTIONS * compare->view->election_ns)
        return NULL;
    peer = peers_find(compare->peers, id);
    return peer != NULL && peer->greeting.position.run == witness->note.run ? &witness->note : NULL;
}

/* Returns the sample for this slot in a peer's message, or NULL. `note` may be NULL. */
static const struct sample *verdict_find(const struct samples_note *note, decree_slot slot)
{
    for (uint32_t i = note == NULL ? 0 : note->count; i > 0 && note->samples[i - 1].slot >= slot;
         i--)
        if (note->samples[i - 1].slot == slot)
            return &note->samples[i - 1];
    return NULL;
}

/* Returns a member's sample for the same slot as `own`, if the checksum `part` of the two can be
 * compared. Otherwise returns NULL. */
static const struct sample *verdict_match(const struct compare *compare, uint32_t index,
                                          const struct sample *own, enum sample_part part)
{
    const struct samples_note *note = verdict_note(compare, index);
    const struct sample *sample = verdict_find(note, own->slot);

    if (sample == NULL)
        return NULL;
    if (part == SAMPLE_COMMANDS)
        return note->base == compare->commands.base ? sample : NULL;
    return note->kind == compare->checks.kind && sample->digests[part] != 0 ? sample : NULL;
}

/* Finds out which members agree with this node on one checksum of a sample, and which differ. To
 * find a majority against this node, it also trusts peers that report such a majority. A peer may
 * reach members that this node does not. */
static struct tally verdict_tally(const struct compare *compare, const struct sample *own,
                                  enum sample_part part)
{
    const struct roster *roster = &compare->view->metadata.roster;
    const struct sample *samples[DECREE_MEMBERS_MAX];
    struct tally tally = {.equal = 0};

    if (part == SAMPLE_STATE && own->digests[part] == 0)
        return tally;
    tally.equal = verdict_self(compare);
    for (uint32_t i = 0; i < roster->count; i++) {
        uint32_t alike = 0;

        samples[i] = verdict_match(compare, i, own, part);
        if (samples[i] == NULL)
            continue;
        if (samples[i]->digests[part] == own->digests[part]) {
            tally.equal |= 1u << i;
            continue;
        }
        tally.different |= 1u << i;
        for (uint32_t k = 0; k <= i; k++)
            if (samples[k] != NULL && samples[k]->digests[part] == samples[i]->digests[part])
                alike |= 1u << k;
        if (verdict_is_majority(compare, alike) || (samples[i]->backed >> part & 1) != 0)
            tally.winner = roster->members[i].id;
    }
    return tally;
}

/* Returns a bit for each checksum of this node's sample on which the receiver of the message is
 * outvoted. The receiver is outvoted if it has reported a different checksum, and a majority has
 * the same checksum as this node. */
static uint32_t verdict_backed_parts(const struct compare *compare, const struct sample *sample,
                                     const struct samples_note *receiver)
{
    const struct sample *theirs = verdict_find(receiver, sample->slot);
    uint32_t parts = 0;

    for (enum sample_part part = 0; theirs != NULL && part < SAMPLE_PARTS; part++)
        if (theirs->digests[part] != sample->digests[part] &&
            verdict_is_majority(compare, verdict_tally(compare, sample, part).equal))
            parts |= 1u << part;
    return parts;
}

/* ---- sums of commands that begin at different slots ---- */

/* Finds the sum of commands with the oldest base, among the members' samples for the slot of `own`.
 * A sum's base is the slot after which it begins. Returns true if all members have sent a sample
 * for the slot, and all samples with the oldest base have the same sum. */
static bool verdict_oldest_sum(const struct compare *compare, const struct sample *own,
                               struct command_sum *ret_sum)
{
    struct command_sum oldest = {compare->commands.base, own->digests[SAMPLE_COMMANDS]};
    uint32_t reported = verdict_self(compare) | roster_set(&compare->view->metadata.roster,
                                                           ROSTER_REMOVED | ROSTER_REPLACED);
    bool agree = true;

    for (uint32_t i = 0; i < compare->view->metadata.roster.count; i++) {
        const struct samples_note *note = verdict_note(compare, i);
        const struct sample *sample = verdict_find(note, own->slot);

        if (sample == NULL)
            continue;
        reported |= 1u << i;
        if (note->base < oldest.base) {
            oldest = (struct command_sum){note->base, sample->digests[SAMPLE_COMMANDS]};
            agree = true;
        } else if (note->base == oldest.base && sample->digests[SAMPLE_COMMANDS] != oldest.sum) {
            agree = false;
        }
    }
    *ret_sum = oldest;
    return agree && membership_size(reported) == compare->view->metadata.roster.count;
}

static void verdict_adopt_base(struct compare *compare)
{
    struct command_sum oldest;

    for (uint32_t i = compare->count; i-- > 0 && compare->commands.base != 0;) {
        uint64_t before;

        if (!verdict_oldest_sum(compare, &compare->samples[i], &oldest))
            continue;
        before = oldest.sum - compare->samples[i].digests[SAMPLE_COMMANDS];
        compare->commands = (struct command_sum){oldest.base, compare->commands.sum + before};
        for (uint32_t k = 0; k < compare->count; k++)
            compare->samples[k].digests[SAMPLE_COMMANDS] += before;
        return;
    }
}

/* ---- voters that have differed from this node ---- */

/* Returns a number that rises each time the member loses its records
 * (metadata.repair_incarnation). */
static uint64_t verdict_latest_repair(const struct compare *compare,
                                      const struct roster_member *member)
{
    const struct peer *peer = peers_find(compare->peers, member->id);

    return peer != NULL && peer->greeting.repair_incarnation > member->renewed
               ? peer->greeting.repair_incarnation
               : member->renewed;
}

/* Records in compare->objections which voters differ from this node at this slot. The entry of a
 * voter that now agrees is cleared. */
static void verdict_note_objections(struct compare *compare, struct tally tally, decree_slot slot,
                                    enum sample_part part)
{
    for (uint32_t set = (tally.equal | tally.different) & verdict_voters(compare); set != 0;
         set &= set - 1) {
        const struct roster_member *member = verdict_member(compare, set);
        struct objection *objection = &compare->objections[part][roster_seat(member->id) - 1];

        if (objection->id == member->id && objection->slot > slot)
            continue;
        *objection = (struct objection){.id = 0};
        if ((tally.different >> __builtin_ctz(set) & 1) != 0)
            *objection = (struct objection){member->id, slot,
                                            verdict_latest_repair(compare, member)};
    }
}

/* Forgets differences with other voters that no longer matter. `agreed` is a slot at which a
 * majority has this node's digest. */
static void verdict_drop_objections(struct compare *compare, decree_slot agreed,
                                    enum sample_part part)
{
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++) {
        struct objection *objection = &compare->objections[part][i];
        const struct roster_member *member;

        if (objection->id == 0)
            continue;
        member = roster_find(&compare->view->metadata.roster, objection->id);
        if (objection->slot <= agreed || member == NULL ||
            verdict_is_given_up(compare, member->id) ||
            (member->flags & (ROSTER_LEAVING | ROSTER_REPLACED | ROSTER_REMOVED)) != 0 ||
            verdict_latest_repair(compare, member) > objection->repair_incarnation)
            objection->id = 0;
    }
}

/* Returns true if a voter whose checksums have differed from this node's is still sending
 * checksums. */
static bool verdict_hears_objection(const struct compare *compare)
{
    const struct roster *roster = &compare->view->metadata.roster;

    for (uint32_t i = 0; i < roster->count; i++)
        for (enum sample_part part = 0; part < SAMPLE_PARTS; part++)
            if (compare->objections[part][roster_seat(roster->members[i].id) - 1].id != 0 &&
                verdict_note(compare, i) != NULL)
                return true;
    return false;
}

bool compare_has_objection(const struct compare *compare, decree_node_id member)
{
    for (enum sample_part part = 0; part < SAMPLE_PARTS && roster_seat(member) != 0; part++)
        if (compare->objections[part][roster_seat(member) - 1].id == member)
            return true;
    return false;
}

bool compare_is_contradicted(const struct compare *compare)
{
    for (enum sample_part part = 0; part < SAMPLE_PARTS; part++)
        for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
            if (compare->objections[part][i].id != 0)
                return true;
    return compare->is_unbacked;
}

/* ---- findings ---- */

static void verdict_note_difference(struct compare *compare, decree_slot slot,
                                    enum sample_part part)
{
    struct engine_comparison *status = &compare->status;

    status->differs = slot;
    status->part = part;
    status->differences++;
}

/* Reports the peers whose checksums differ from those of a majority, once for each start of a peer.
 * Such peers stop by themselves. */
static void verdict_report_outvoted(struct compare *compare, uint32_t set, decree_slot slot,
                                    enum sample_part part)
{
    for (; set != 0; set &= set - 1) {
        decree_node_id id = verdict_member(compare, set)->id;
        struct compare_witness *witness = &compare->witnesses[roster_seat(id) - 1];

        if (witness->reported_run == witness->note.run)
            continue;
        witness->reported_run = witness->note.run;
        verdict_note_difference(compare, slot, part);
        effects_add(
            compare->out,
            (struct effect){EFFECT_EVENT, {.event = {ENGINE_EVENT_PEER_DIFFERS, id, slot, part}}});
    }
}

static struct finding verdict_examine(struct compare *compare, enum sample_part part)
{
    struct finding finding = {.slot = 0};

    for (uint32_t i = compare->count; i-- > 0;) {
        const struct sample *own = &compare->samples[i];
        struct tally tally = verdict_tally(compare, own, part);

        if (part == SAMPLE_STATE && compare->stage == PROOF_ASKS && own->slot >= compare->missed)
            compare->compared |= tally.equal | tally.different;
        if (verdict_is_majority(compare, tally.equal)) {
            verdict_report_outvoted(compare, tally.different, own->slot, part);
            finding.agreed = own->slot;
            break;
        }
        verdict_note_objections(compare, tally, own->slot, part);
        if (tally.winner == 0 && (tally.different & verdict_voters(compare)) == 0)
            continue;
        finding.slot = own->slot;
        if (finding.tally.winner == 0)
            finding.tally = tally;
    }
    verdict_drop_objections(compare, finding.agreed, part);
    return finding;
}

/* ---- consequences ---- */

/* Returns true if a voter that is not in `set` is running, and sends its checksums or soon will. */
static bool verdict_awaits_voter(const struct compare *compare, uint32_t set)
{
    for (uint32_t rest = verdict_voters(compare) & ~set; rest != 0; rest &= rest - 1) {
        decree_node_id id = verdict_member(compare, rest)->id;

        if (id != compare->view->self && peers_progress(compare->peers, id).heard)
            return true;
    }
    return false;
}

static void verdict_on_difference(struct compare *compare, const struct finding *finding,
                                  enum sample_part part)
{
    const struct tally *tally = &finding->tally;
    bool is_patient = verdict_awaits_voter(compare, tally->equal | tally->different);
    uint64_t wait_ns = (is_patient ? PATIENT_ELECTIONS : DISPUTE_ELECTIONS) *
                       compare->view->election_ns;

    assert(tally->different != 0);
    if (tally->winner != 0) {
        verdict_note_difference(compare, finding->slot, part);
        effects_end(compare->out, ENGINE_FATE_DIVERGED, tally->winner);
        compare->is_outvoted = compare->is_prompt;
        return;
    }
    if (!compare->is_unbacked)
        compare->unbacked_ns = compare->view->now_ns;
    compare->is_unbacked = true;
    if (compare->status.is_disputed || compare->view->now_ns - compare->unbacked_ns < wait_ns ||
        (verdict_self(compare) & verdict_voters(compare)) == 0)
        return;
    compare->status.is_disputed = compare->status.is_checked = true;
    verdict_note_difference(compare, finding->slot, part);
    effects_report(compare->out, ENGINE_EVENT_DISPUTE,
                   verdict_member(compare, tally->different)->id, finding->slot);
}

/* Updates the status after a comparison that has found no difference. `agreed` is the slot at
 * which a majority agrees with all checksums that this node has, or 0.
 *
 * This result does not settle an earlier difference, because a digest may just be unknown for a
 * moment. So while a voter that has differed still sends samples, a dispute is neither ended nor
 * put off. The operator must learn of the dispute, because no checkpoint is transferred while the
 * difference lasts.
 */
static void verdict_on_peace(struct compare *compare, decree_slot agreed)
{
    uint64_t elections = verdict_awaits_voter(compare, 0) ? CHECK_ELECTIONS : 1;

    compare->is_unbacked = compare->is_unbacked && verdict_hears_objection(compare);
    compare->status.agreed = max_u64(compare->status.agreed, agreed);
    if (agreed != 0 ||
        compare->view->now_ns - compare->view->started_ns >= elections * compare->view->election_ns)
        compare->status.is_checked = true;
    if (!compare->status.is_disputed || compare->is_unbacked)
        return;
    compare->status.is_disputed = false;
    effects_report(compare->out, ENGINE_EVENT_DISPUTE_ENDS, 0, compare->view->applied);
}

static void verdict_judge(struct compare *compare)
{
    struct finding commands, state;

    verdict_adopt_base(compare);
    commands = verdict_examine(compare, SAMPLE_COMMANDS);
    state = verdict_examine(compare, SAMPLE_STATE);
    compare->is_proven |= compare->stage >= PROOF_ASKS && state.agreed != 0 &&
                          state.agreed >= compare->missed;
    if (commands.slot != 0 && (commands.tally.winner != 0 || state.tally.winner == 0))
        verdict_on_difference(compare, &commands, SAMPLE_COMMANDS);
    else if (state.slot != 0)
        verdict_on_difference(compare, &state, SAMPLE_STATE);
    else if (compare->checks.digest != NULL && state.agreed < commands.agreed)
        verdict_on_peace(compare, state.agreed);
    else
        verdict_on_peace(compare, commands.agreed);
}

/* ---- the proof of a start ---- */

bool compare_has_no_past(const struct compare *compare)
{
    const struct view *view = compare->view;
    uint32_t blank = 0;

    if (verdict_is_majority(compare, verdict_self(compare)))
        return true;
    if (view->applied != 0 || (view->incarnation > 1 && !view->is_volatile))
        return false;
    for (uint32_t i = 0; i < view->metadata.roster.count; i++) {
        struct engine_progress progress = peers_progress(compare->peers,
                                                         view->metadata.roster.members[i].id);

        if (progress.applied != 0)
            return false;
        blank |= (uint32_t)progress.heard << i;
    }
    return verdict_is_majority(compare, blank);
}

static void compare_update_urgency(struct compare *compare)
{
    compare->is_urgent = compare->stage == PROOF_ASKS;
    for (uint32_t i = 0; compare->is_prompt && i < compare->view->metadata.roster.count; i++) {
        const struct samples_note *note = verdict_note(compare, i);

        compare->is_urgent |= note != NULL && note->kind == compare->checks.kind &&
                              (note->flags & SAMPLES_ASK) != 0;
    }
}

void compare_ask(struct compare *compare, decree_slot missed)
{
    compare->stage = PROOF_ASKS;
    compare->missed = missed;
    compare_update_urgency(compare);
    compare_at_next_slot(compare);
}

void compare_end_proof(struct compare *compare)
{
    compare->owes_samples |= compare->stage == PROOF_ASKS;
    compare->stage = PROOF_OVER;
    compare_update_urgency(compare);
}

bool compare_awaits_digest(const struct compare *compare, uint64_t waited_ns)
{
    bool is_patient = waited_ns < CHECK_ELECTIONS * compare->view->election_ns;
    uint32_t settled = compare->compared | verdict_self(compare);

    for (uint32_t rest = verdict_voters(compare) & ~settled; rest != 0; rest &= rest - 1) {
        uint32_t index = (uint32_t)__builtin_ctz(rest);
        const struct samples_note *note = verdict_note(compare, index);

        if (note == NULL)
            continue;
        if (note->kind == compare->checks.kind &&
            (is_patient ||
             ((note->flags & SAMPLES_OFFER) != 0 &&
              peers_progress(compare->peers, verdict_member(compare, rest)->id).caught_up)))
            return true;
        settled |= 1u << index;
    }
    return is_patient && verdict_awaits_voter(compare, settled);
}

/* ---- messages with samples ---- */

/* Sends the peer this node's checksums for slots near the last one that the peer has applied. */
static void compare_send(struct compare *compare, const struct peer *peer)
{
    struct samples_note note = {.run = compare->view->run,
                                .epoch = compare->view->metadata.roster.epoch,
                                .base = compare->commands.base,
                                .kind = compare->checks.kind};
    const struct samples_note *theirs = &compare->witnesses[roster_seat(peer->id) - 1].note;
    uint32_t end = compare->count;
    struct decree_value *bytes;

    while (end > SAMPLES_IN_NOTE && compare->samples[end - 1 - SAMPLES_AHEAD].slot > peer->applied)
        end--;
    note.count = end < SAMPLES_IN_NOTE ? end : SAMPLES_IN_NOTE;
    for (uint32_t i = 0; i < note.count; i++) {
        note.samples[i] = compare->samples[end - note.count + i];
        note.samples[i].backed = verdict_backed_parts(compare, &note.samples[i], theirs);
    }
    note.flags = (compare->stage == PROOF_ASKS ? SAMPLES_ASK : 0u) |
                 (compare->is_prompt && !compare->lacks_digest ? SAMPLES_OFFER : 0u);
    bytes = samples_encode(&note);
    if (bytes != NULL)
        effects_send(compare->out, letter_of(MEMBER_SAMPLES, peer->id, bytes));
}

/* If these are the first samples from a peer that has just started, or the first that ask for a
 * digest, this node sends its own samples at once. So the peer need not wait for its comparison. */
void compare_on_note(struct compare *compare, decree_node_id from, const struct samples_note *note)
{
    const struct peer *peer = peers_find(compare->peers, from);
    struct compare_witness *witness;
    bool is_first;

    if (!peers_is_partner(compare->peers, peer) || note->run != peer->greeting.position.run)
        return;
    witness = &compare->witnesses[roster_seat(from) - 1];
    is_first = witness->id != from || witness->note.run != note->run ||
               (note->flags & ~witness->note.flags & SAMPLES_ASK) != 0;
    witness->id = from;
    witness->heard_ns = compare->view->now_ns;
    witness->note = *note;
    compare_update_urgency(compare);
    compare_find_next_slot(compare, compare->view->applied);
    if (compare->stage == PROOF_ASKS)
        compare->out->wants |= WANT_TURN;
    if ((is_first && compare->is_prompt) ||
        (compare->is_urgent && verdict_find(note, compare->view->applied) != NULL &&
         !compare_has_sample(compare))) {
        compare->period_ns = UINT64_MAX;
        compare_take_sample(compare);
    }
    if (is_first)
        compare_send(compare, peer);
    verdict_judge(compare);
}

void compare_turn(struct compare *compare)
{
    const struct view *view = compare->view;

    compare->sample_ns = view->now_ns +
                         (compare->status.is_checked ? view->election_ns / 2 : view->heartbeat_ns);
    compare->period_ns = view->election_ns / 2;
    compare_update_urgency(compare);
    compare_take_sample(compare);
    compare_send_all(compare);
    verdict_judge(compare);
}

void compare_send_all(struct compare *compare)
{
    compare->owes_samples = false;
    for (uint32_t i = 0; i < compare->peers->count; i++) {
        const struct peer *peer = &compare->peers->all[i];

        if (peers_is_partner(compare->peers, peer))
            compare_send(compare, peer);
    }
}
