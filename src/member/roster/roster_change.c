/* SPDX-License-Identifier: MIT */
/* roster_change.c -- checks and applies the changes of members that operators ask for, and the
 * steps that complete them; see roster_change.h. The strict checks, and their order, are those of
 * etcd 3.6. */
#include "roster_change.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define NAMES_BYTES 72u /* The text of a refusal has this much room for the names of members. */

struct edit {
    struct roster *next;
    const struct roster_change *change;
    struct roster_health health;
    struct prng *prng;
    struct roster_outcome *outcome;
    uint32_t seats; /* the set of seats that were occupied before the edit or during it */
};

bool roster_refuse(struct roster_outcome *outcome, enum roster_refusal refusal)
{
    static const char *const texts[] = {"",
#define REFUSAL_TEXT(name, text) text,
                                        ROSTER_REFUSAL_TABLE(REFUSAL_TEXT)
#undef REFUSAL_TEXT
    };

    outcome->refusal = refusal;
    (void)snprintf(outcome->text, sizeof(outcome->text), "%s", texts[refusal]);
    return false;
}

/* ---- checks ---- */

static bool edit_refuse_busy(const struct edit *edit)
{
    uint32_t awaited = roster_awaited(edit->next, edit->health);
    char names[NAMES_BYTES] = "";
    size_t used = 0;

    if (awaited == 0)
        return roster_refuse(edit->outcome, ROSTER_REFUSED_BUSY);
    for (; awaited != 0 && used < sizeof(names); awaited &= awaited - 1) {
        const char *name = edit->next->members[__builtin_ctz(awaited)].contact.name;

        used += (size_t)snprintf(names + used, sizeof(names) - used, "%s%s", used > 0 ? "," : "",
                                 name[0] != '\0' ? name : "(unstarted)");
    }
    edit->outcome->refusal = ROSTER_REFUSED_BUSY;
    (void)snprintf(
        edit->outcome->text, sizeof(edit->outcome->text),
        "an earlier change waits for %s%s; if they are gone for good, keep them off and use "
        "`decree member settle` or the change SETTLE, which loses register versions that "
        "only they had",
        names, used < sizeof(names) ? "" : "...");
    return false;
}

static bool edit_check_quorums(const struct edit *edit, struct roster_quorums quorums,
                               uint32_t voters)
{
    struct roster_quorums sizes = roster_quorum_sizes(quorums, voters);

    if (voters == 0)
        return roster_refuse(edit->outcome, ROSTER_REFUSED_LAST_VOTER);
    if (roster_quorums_fit(quorums, voters))
        return true;
    edit->outcome->refusal = ROSTER_REFUSED_QUORUMS;
    (void)snprintf(
        edit->outcome->text, sizeof(edit->outcome->text),
        "prepare quorum %u and vote quorum %u do not fit %u voters: their sum must "
        "exceed that number, and each must be at most that number; set members and quorums together",
        sizes.prepare, sizes.vote, voters);
    return false;
}

static uint32_t edit_running(const struct edit *edit)
{
    return roster_set_of_seats(edit->next, edit->health.running);
}

/* Returns true if the running members of `set` are a quorum in a cluster with this many voters.
 * Otherwise it refuses the change. */
static bool edit_check_running(const struct edit *edit, uint32_t set, uint32_t voters)
{
    return membership_size(set & edit_running(edit)) >=
               roster_quorums_need(edit->next->quorums, voters) ||
           roster_refuse(edit->outcome, ROSTER_REFUSED_UNHEALTHY);
}

/* Returns true if the members of `set` that have ever started are a quorum in a cluster with
 * this many voters. Otherwise it refuses the change. A founder always counts as started, because
 * it has a name from the beginning. */
static bool edit_check_started(const struct edit *edit, uint32_t set, uint32_t voters)
{
    uint32_t started = roster_set(edit->next, ROSTER_STARTED);

    for (uint32_t i = 0; i < edit->next->count; i++)
        if (roster_added_in(edit->next->members[i].id) == 0)
            started |= 1u << i;
    return membership_size(set & started) >= roster_quorums_need(edit->next->quorums, voters) ||
           roster_refuse(edit->outcome, ROSTER_REFUSED_NOT_STARTED);
}

static bool contact_has_url(const struct roster_contact *contact, const char *url, size_t size)
{
    for (const char *at = contact->urls; *at != '\0'; at += strspn(at, ",")) {
        size_t length = strcspn(at, ",");

        if (length == size && strncasecmp(at, url, size) == 0)
            return true;
        at += length;
    }
    return false;
}

static bool contact_shares_address(const struct roster_contact *a, const struct roster_contact *b)
{
    for (const char *at = a->urls; *at != '\0'; at += strspn(at, ",")) {
        size_t length = strcspn(at, ",");

        if (contact_has_url(b, at, length))
            return true;
        at += length;
    }
    return a->port != 0 && a->port == b->port && strcasecmp(a->host, b->host) == 0;
}

/* Refuses a name and address that are invalid, or that conflict with another member's. `owner` is
 * the member that gets them, or NULL for a new member. */
static bool edit_check_contact(const struct edit *edit, const struct roster_contact *contact,
                               const struct roster_member *owner)
{
    if (!roster_contact_is_valid(contact))
        return roster_refuse(edit->outcome, ROSTER_REFUSED_INVALID);
    for (uint32_t i = 0; i < edit->next->count; i++) {
        const struct roster_member *other = &edit->next->members[i];

        if (other == owner || (other->flags & ROSTER_REPLACED) != 0)
            continue;
        if (contact->port == 0 && other->contact.port != 0)
            return roster_refuse(edit->outcome, ROSTER_REFUSED_INVALID);
        if (contact->port != 0 && other->contact.port == 0)
            return roster_refuse(edit->outcome, ROSTER_REFUSED_NO_ADDRESS);
        if (contact_shares_address(contact, &other->contact))
            return roster_refuse(edit->outcome, ROSTER_REFUSED_ADDRESS_EXISTS);
        if (owner == NULL && contact->name[0] != '\0' && (other->flags & ROSTER_LEAVING) == 0 &&
            strcmp(contact->name, other->contact.name) == 0)
            return roster_refuse(edit->outcome, ROSTER_REFUSED_NAME_EXISTS);
    }
    return true;
}

/* ---- one member ---- */

static bool edit_append(struct edit *edit, const struct roster_contact *contact, uint32_t flags)
{
    struct roster *next = edit->next;
    struct roster_member member = {.flags = flags | ROSTER_PINNED, .contact = *contact};

    if (!edit_check_contact(edit, contact, NULL))
        return false;
    if (edit->seats == UINT32_MAX)
        return roster_refuse(edit->outcome, ROSTER_REFUSED_TOO_MANY);
    member.id = (uint32_t)next->epoch * ROSTER_SEATS + (uint32_t)__builtin_ctz(~edit->seats);
    /* Setting bit 60 makes each id print with 16 hexadecimal digits. */
    member.public_id = prng_next(edit->prng) | UINT64_C(1) << 60;
    edit->seats |= 1u << roster_seat(member.id);
    assert(next->count < DECREE_MEMBERS_MAX);
    next->members[next->count++] = edit->outcome->added = member;
    return true;
}

static bool edit_add(struct edit *edit)
{
    const struct roster_change *change = edit->change;
    struct roster *next = edit->next;
    uint32_t voters = roster_set(next, ROSTER_VOTER), count = membership_size(voters);
    uint32_t learners = next->count -
                        membership_size(roster_set(next, ROSTER_VOTER | ROSTER_JOINING));
    bool votes = !change->learner && !change->auto_promote;

    if (change->strict && count > 1 &&
        ((votes && !edit_check_started(edit, voters, count + 1)) ||
         !edit_check_running(edit, voters, count + 1)))
        return false;
    if (votes) {
        roster_begin_move(next);
        return edit_append(edit, &change->contacts[0], ROSTER_VOTER);
    }
    if (change->auto_promote)
        return edit_append(edit, &change->contacts[0], ROSTER_JOINING);
    if (!edit_append(edit, &change->contacts[0], 0))
        return false;
    return change->learners_max == 0 || learners < change->learners_max ||
           roster_refuse(edit->outcome, ROSTER_REFUSED_TOO_MANY_LEARNERS);
}

/* Removes a set of members from the roster. */
static void roster_drop(struct roster *next, uint32_t set)
{
    uint32_t kept = 0;

    assert((set & roster_set(next, ROSTER_VOTER)) == 0);
    for (uint32_t i = 0; i < next->count; i++)
        if ((set >> i & 1) == 0)
            next->members[kept++] = next->members[i];
    next->count = kept;
}

static void edit_remove_learner(const struct edit *edit, uint32_t index)
{
    struct roster *next = edit->next;

    if ((next->members[index].flags & ROSTER_JOINING) != 0) {
        bool majorities = next->quorums.prepare == 0 && next->quorums.vote == 0;

        next->next_quorums = next->quorums;
        /* Cancel the pending change: the leaving voters stay. With fixed quorum sizes, the other
         * joining learners are not promoted either, because those sizes may be unsafe with more
         * voters. */
        for (uint32_t i = 0; i < next->count; i++)
            next->members[i].flags &= ~(uint32_t)(ROSTER_LEAVING |
                                                  (majorities ? 0 : ROSTER_JOINING));
    }
    roster_drop(next, 1u << index);
}

static bool edit_remove(const struct edit *edit, uint32_t index)
{
    struct roster_member *member = &edit->next->members[index];
    uint32_t rest = roster_set(edit->next, ROSTER_VOTER) & ~(1u << index);
    uint32_t count = membership_size(rest);

    if ((member->flags & ROSTER_VOTER) == 0) {
        edit_remove_learner(edit, index);
        return true;
    }
    if (!edit_check_quorums(edit, edit->next->quorums, count))
        return false;
    if (edit->change->strict &&
        (!edit_check_started(edit, rest, count) || !edit_check_running(edit, rest, count)))
        return false;
    roster_begin_move(edit->next);
    member->flags = (member->flags & ~(uint32_t)(ROSTER_VOTER | ROSTER_LEAVING)) | ROSTER_REMOVED;
    return true;
}

static bool edit_update(const struct edit *edit, uint32_t index)
{
    struct roster_member *member = &edit->next->members[index];
    struct roster_contact contact = edit->change->contacts[0];

    memcpy(contact.name, member->contact.name, sizeof(contact.name));
    if (!edit_check_contact(edit, &contact, member))
        return false;
    member->contact = contact;
    member->flags |= ROSTER_PINNED;
    return true;
}

static bool edit_promote(const struct edit *edit, uint32_t index)
{
    struct roster_member *member = &edit->next->members[index];
    uint32_t voters = roster_set(edit->next, ROSTER_VOTER) | 1u << index;

    if ((member->flags & ROSTER_VOTER) != 0)
        return roster_refuse(edit->outcome, ROSTER_REFUSED_NOT_A_LEARNER);
    if ((member->flags & ROSTER_STARTED) == 0 ||
        (edit->health.caught_up >> roster_seat(member->id) & 1) == 0)
        return roster_refuse(edit->outcome, ROSTER_REFUSED_BEHIND);
    if (edit->change->strict && (!edit_check_started(edit, voters, membership_size(voters)) ||
                                 !edit_check_running(edit, voters, membership_size(voters))))
        return false;
    roster_begin_move(edit->next);
    member->flags = (member->flags & ~(uint32_t)ROSTER_JOINING) | ROSTER_VOTER;
    return true;
}

/* Replaces a member by a new one. If the new member takes over a voter's address, the old voter
 * stops at once. In that case the other running voters must be a quorum without it. */
static bool edit_replace(struct edit *edit, uint32_t index)
{
    struct roster_member *old = &edit->next->members[index];
    struct roster_contact contact = edit->change->count == 0 ? old->contact
                                                             : edit->change->contacts[0];
    uint32_t voters = roster_set(edit->next, ROSTER_VOTER), flags = old->flags;

    if ((flags & ROSTER_VOTER) == 0) {
        roster_drop(edit->next, 1u << index);
        return edit_append(edit, &contact, flags & ROSTER_JOINING);
    }
    old->flags |= ROSTER_LEAVING;
    if (edit->change->count == 0 || contact_shares_address(&contact, &old->contact)) {
        if (!edit_check_running(edit, voters & ~(1u << index), membership_size(voters)))
            return false;
        old->flags |= ROSTER_REPLACED;
    }
    return edit_append(edit, &contact, ROSTER_JOINING);
}

/* ---- all members ---- */

/* Returns the present member that `contact` (a name or an address) refers to, as a set with one
 * bit. Returns 0 for a new member. */
static uint32_t edit_match(const struct edit *edit, const struct roster_contact *contact)
{
    for (uint32_t i = 0; i < edit->next->count; i++) {
        const struct roster_member *member = &edit->next->members[i];
        bool same_name = strcmp(member->contact.name, contact->name) == 0;

        if ((member->flags & ROSTER_REPLACED) != 0)
            continue;
        if (contact->port == 0 ? same_name
                               : contact_shares_address(contact, &member->contact) &&
                                     (same_name || member->contact.name[0] == '\0'))
            return 1u << i;
    }
    return 0;
}

static bool edit_set(struct edit *edit)
{
    const struct roster_change *change = edit->change;
    struct roster *next = edit->next;
    uint32_t voters = roster_set(next, ROSTER_VOTER), kept = 0, added = 0;

    for (uint32_t i = 0; i < change->count; i++) {
        uint32_t match = edit_match(edit, &change->contacts[i]);

        if ((kept & match) != 0)
            return roster_refuse(edit->outcome, ROSTER_REFUSED_NAME_EXISTS);
        kept |= match;
        added |= (match == 0 ? 1u : 0u) << i;
    }
    for (uint32_t i = 0; i < next->count; i++) {
        next->members[i].flags &= ~(uint32_t)(ROSTER_JOINING | ROSTER_LEAVING);
        if (((kept ^ voters) >> i & 1) != 0)
            next->members[i].flags |= (kept >> i & 1) != 0 ? ROSTER_JOINING : ROSTER_LEAVING;
    }
    roster_drop(next, ~(kept | voters));
    next->next_quorums = change->sets_quorums ? change->quorums : next->quorums;
    for (uint32_t i = 0; i < change->count; i++)
        if ((added >> i & 1) != 0 && !edit_append(edit, &change->contacts[i], ROSTER_JOINING))
            return false;
    return true;
}

static bool edit_settle(const struct edit *edit)
{
    if (!roster_is_stuck(edit->next, edit->health))
        return roster_refuse(edit->outcome, ROSTER_REFUSED_NOT_STUCK);
    roster_settle(edit->next);
    return true;
}

static const struct roster_member *edit_target(const struct edit *edit)
{
    const struct roster_member *target;

    if (edit->change->target_id == 0)
        return roster_find_public(edit->next, edit->change->target);
    target = roster_find(edit->next, edit->change->target_id);
    return target != NULL && (target->flags & ROSTER_REMOVED) == 0 ? target : NULL;
}

static bool edit_run(struct edit *edit)
{
    const struct roster_change *change = edit->change;
    const struct roster_member *target = edit_target(edit);
    uint32_t index = target == NULL ? 0 : (uint32_t)(target - edit->next->members);

    if (target == NULL && change->kind != ROSTER_ADD && change->kind != ROSTER_SET &&
        change->kind != ROSTER_SETTLE)
        return roster_refuse(edit->outcome, ROSTER_REFUSED_NOT_FOUND);
    if (change->count != 1 && (change->kind == ROSTER_ADD || change->kind == ROSTER_UPDATE))
        return roster_refuse(edit->outcome, ROSTER_REFUSED_INVALID);
    switch (change->kind) {
    case ROSTER_ADD:
        return edit_add(edit);
    case ROSTER_REMOVE:
        return edit_remove(edit, index);
    case ROSTER_UPDATE:
        return edit_update(edit, index);
    case ROSTER_PROMOTE:
        return edit_promote(edit, index);
    case ROSTER_REPLACE:
        return edit_replace(edit, index);
    case ROSTER_SET:
        return edit_set(edit);
    case ROSTER_SETTLE:
        return edit_settle(edit);
    }
    return roster_refuse(edit->outcome, ROSTER_REFUSED_INVALID);
}

bool roster_change_apply(struct roster *next, const struct roster_change *change,
                         struct roster_health health, struct prng *prng,
                         struct roster_outcome *outcome)
{
    struct edit edit = {next, change, health, prng, outcome, 1};
    uint32_t planned;

    assert(change->count <= DECREE_MEMBERS_MAX);
    *outcome = (struct roster_outcome){.refusal = ROSTER_ACCEPTED};
    if ((next->flags & ROSTER_MOVING) != 0 && change->kind != ROSTER_UPDATE &&
        change->kind != ROSTER_SETTLE)
        return edit_refuse_busy(&edit);
    for (uint32_t i = 0; i < next->count; i++)
        edit.seats |= 1u << roster_seat(next->members[i].id);
    if (!edit_run(&edit))
        return false;
    next->flags |= ROSTER_CHANGED;
    planned = roster_set(next, ROSTER_VOTER | ROSTER_JOINING) & ~roster_set(next, ROSTER_LEAVING);
    return edit_check_quorums(&edit, next->quorums,
                              membership_size(roster_set(next, ROSTER_VOTER))) &&
           edit_check_quorums(&edit, next->next_quorums, membership_size(planned));
}

/* ---- moves: the steps by which the votes pass to other members ---- */

uint32_t roster_set_of_seats(const struct roster *roster, uint32_t seats)
{
    uint32_t set = 0;

    for (uint32_t i = 0; i < roster->count; i++)
        set |= (seats >> roster_seat(roster->members[i].id) & 1) << i;
    return set;
}

void roster_begin_move(struct roster *next)
{
    assert((next->flags & ROSTER_MOVING) == 0);
    next->flags |= ROSTER_MOVING;
    next->era++;
    next->quorums_before = roster_quorum_sizes(next->quorums,
                                               membership_size(roster_set(next, ROSTER_VOTER)));
    for (uint32_t i = 0; i < next->count; i++)
        if ((next->members[i].flags & ROSTER_VOTER) != 0)
            next->members[i].flags |= ROSTER_WAS_VOTER;
}

/* Returns the set of voters after the next step of a change, or 0 if no step is due. If learners
 * are only being promoted, one that has caught up does not wait for slower ones. */
static uint32_t roster_due_voters(const struct roster *next, struct roster_health health)
{
    uint32_t joining = roster_set(next, ROSTER_JOINING), leaving = roster_set(next, ROSTER_LEAVING);
    uint32_t ready = joining & roster_set(next, ROSTER_STARTED) &
                     roster_set_of_seats(next, health.caught_up);
    bool only_grows = leaving == 0 && next->next_quorums.prepare == next->quorums.prepare &&
                      next->next_quorums.vote == next->quorums.vote;

    if (only_grows ? ready == 0 : ready != joining)
        return 0;
    return (roster_set(next, ROSTER_VOTER) & ~leaving) | ready;
}

static bool roster_has_enough(const struct roster *roster, struct roster_health health,
                              uint32_t voters, struct roster_quorums quorums)
{
    return membership_size(voters & roster_set_of_seats(roster, health.running)) >=
           roster_quorums_need(quorums, membership_size(voters));
}

bool roster_is_stuck(const struct roster *roster, struct roster_health health)
{
    return (roster->flags & ROSTER_MOVING) != 0 &&
           !roster_has_enough(roster, health, roster_set(roster, ROSTER_WAS_VOTER),
                              roster->quorums_before);
}

uint32_t roster_awaited(const struct roster *roster, struct roster_health health)
{
    if (!roster_is_stuck(roster, health))
        return 0;
    return roster_set(roster, ROSTER_WAS_VOTER) & ~roster_set_of_seats(roster, health.running);
}

bool roster_advance(struct roster *next, struct roster_health health)
{
    uint32_t voters = roster_due_voters(next, health), count = membership_size(voters);

    if (!roster_quorums_fit(next->next_quorums, count) ||
        !roster_has_enough(next, health, voters, next->next_quorums))
        return false;
    roster_begin_move(next);
    next->quorums = next->next_quorums;
    for (uint32_t i = 0; i < next->count; i++) {
        uint32_t *flags = &next->members[i].flags;

        if ((voters >> i & 1) != 0)
            *flags = (*flags & ~(uint32_t)ROSTER_JOINING) | ROSTER_VOTER;
        else if ((*flags & ROSTER_LEAVING) != 0)
            *flags = (*flags & ~(uint32_t)(ROSTER_LEAVING | ROSTER_VOTER)) | ROSTER_REMOVED;
    }
    return true;
}

void roster_settle(struct roster *next)
{
    assert((next->flags & ROSTER_MOVING) != 0);
    next->flags &= ~(uint32_t)ROSTER_MOVING;
    next->quorums_before = (struct roster_quorums){0, 0};
    roster_drop(next, roster_set(next, ROSTER_REMOVED));
    for (uint32_t i = 0; i < next->count; i++)
        next->members[i].flags &= ~(uint32_t)ROSTER_WAS_VOTER;
}
