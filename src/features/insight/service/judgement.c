/* SPDX-License-Identifier: MIT */
/* judgement.c -- see judgement.h. */
#include "judgement.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* A voter whose write has waited this long for its disk counts as failed. */
#define DISK_FAILED_MS 3000u

/* A member that has just started may answer calls for this long before its peers hear it. */
#define STARTING_MS 3000u

/* A leader's last decision proves that writes work if it is at most DECISION_RECENT_MS old, and
 * came at least DECISION_AFTER_MS after each trouble began. */
#define DECISION_RECENT_MS 7000u
#define DECISION_AFTER_MS 500u

/* A leader whose connections keep getting stuck is described as deciding "now and then" if its
 * last decision is at most this old. Such a connection is replaced within seconds, and each new
 * one may carry a few commands. */
#define DECISION_LATELY_MS 30000u

#define BIT(place) (UINT32_C(1) << (place))

/* What each member reports about the others. Members are indexed as in best->members, and a set has
 * one bit for each index. */
struct views {
    const Decree__V1__Diagnosis *best;
    uint32_t count;
    const Decree__V1__Diagnosis *own[MARGIN_MEMBERS_MAX]; /* NULL: that member has not answered */
    uint32_t answered, alive, voters;
    uint32_t unfit;   /* the members that may be unable to vote or to apply, by any report */
    uint32_t foreign; /* the members in whose name a member of another cluster has answered */
    uint32_t paused;  /* the members whose processes are held up again and again */
    /* for each member, the set of the voters that it hears and that can vote */
    uint32_t counted[MARGIN_MEMBERS_MAX];
    /* for each member, the set of the members that it reports as lost */
    uint32_t missed[MARGIN_MEMBERS_MAX];
    /* for each member, the sets of the members to which it says that it has a connection, and that it has none */
    uint32_t dialled[MARGIN_MEMBERS_MAX], undialled[MARGIN_MEMBERS_MAX];
    uint32_t
        moved; /* the members that have seen few changes of leader, except for requested ones */
};

void names_append(char names[SHOWN_BYTES], const char *name)
{
    size_t used = strlen(names);

    if (used > 0 && used + 2 < SHOWN_BYTES)
        names[used++] = ',';
    shown_copy(names + used, SHOWN_BYTES - used, name);
}

int judgement_gravity(const struct judgement_finding *finding)
{
    if (strcmp(finding->severity, "critical") == 0)
        return 2;
    return strcmp(finding->severity, "warning") == 0;
}

bool judgement_is_grave(const struct judgement *judgement)
{
    return judgement->count > 0 && judgement_gravity(&judgement->list[0]) > 0;
}

const char *judgement_state(const struct judgement *judgement, uint32_t place)
{
    if ((judgement->cut_off & BIT(place)) != 0)
        return "cut_off";
    if ((judgement->alive & BIT(place)) != 0)
        return (judgement->indirect & BIT(place)) != 0 ? "indirect" : "runs";
    return judgement->margin.works ? "down" : "unheard";
}

/* ---- the views ---- */

/* Returns the age of a finding, or 0 if it is unknown. 1 ms is added, so that a known age is
 * never 0. Both times come from the same member's clock, so the age is right even if that clock
 * is off. */
static uint64_t finding_age_ms(const Decree__V1__Diagnosis *diagnosis,
                               const Decree__V1__Finding *finding)
{
    return finding->since_at_ms != 0 && finding->since_at_ms <= diagnosis->now_at_ms
               ? diagnosis->now_at_ms - finding->since_at_ms + 1
               : 0;
}

/* Returns the index of the member with this id, or views->count if there is none. */
static uint32_t views_place(const struct views *views, uint64_t id)
{
    uint32_t place = 0;

    while (place < views->count && views->best->members[place]->id != id)
        place++;
    return place;
}

/* Returns a set with the member that a finding reports as lost, or an empty set. All releases put
 * that member's id into the finding's key. */
static uint32_t views_lost_in(const struct views *views, const Decree__V1__Finding *finding)
{
    char key[48];

    for (uint32_t i = 0; i < views->count && strcmp(finding->kind, "peer_lost") == 0; i++) {
        (void)snprintf(key, sizeof(key), "peer_lost-%" PRIx64 "-0", views->best->members[i]->id);
        if (strcmp(finding->key, key) == 0)
            return BIT(i);
    }
    return 0;
}

static void views_add(struct views *views, const Decree__V1__Diagnosis *diagnosis)
{
    uint32_t self = views_place(views, diagnosis->member_id);

    for (uint32_t i = 0; i < views->count && diagnosis_is_foreign(diagnosis, views->best); i++)
        if (i == self || strcmp(views->best->members[i]->name, diagnosis_own_name(diagnosis)) == 0)
            views->foreign |= BIT(i);
    if (self == views->count || views->own[self] != NULL ||
        diagnosis_is_foreign(diagnosis, views->best))
        return;
    views->own[self] = diagnosis;
    views->answered |= BIT(self);
    views->alive |= BIT(self);
    for (size_t i = 0; i < diagnosis->n_members; i++) {
        uint32_t place = views_place(views, diagnosis->members[i]->id);

        if (place < views->count && diagnosis->members[i]->is_heard)
            views->alive |= BIT(place);
        if (place < views->count && diagnosis->members[i]->is_counted)
            views->counted[self] |= BIT(place) & views->voters;
        if (place < views->count && diagnosis->members[i]->is_unfit)
            views->unfit |= BIT(place);
        if (place < views->count && diagnosis->members[i]->connection == CONNECTION_OPEN)
            views->dialled[self] |= BIT(place);
        if (place < views->count && diagnosis->members[i]->connection == CONNECTION_NONE)
            views->undialled[self] |= BIT(place);
    }
    for (size_t i = 0; i < diagnosis->n_findings; i++)
        views->missed[self] |= views_lost_in(views, diagnosis->findings[i]) & ~BIT(self);
}

/* Returns the set of members that have had a finding of this kind for at least age_ms. */
static uint32_t views_with(const struct views *views, const char *kind, uint64_t age_ms)
{
    uint32_t set = 0;

    for (uint32_t i = 0; i < views->count; i++)
        for (size_t j = 0; views->own[i] != NULL && j < views->own[i]->n_findings; j++)
            if (strcmp(views->own[i]->findings[j]->kind, kind) == 0 &&
                finding_age_ms(views->own[i], views->own[i]->findings[j]) >= age_ms)
                set |= BIT(i);
    return set;
}

static bool views_have_moved(const struct views *views, uint64_t round)
{
    for (uint32_t i = 0; i < views->count; i++)
        for (size_t j = 0; views->own[i] != NULL && j < views->own[i]->n_moved_rounds; j++)
            if (views->own[i]->moved_rounds[j] == round)
                return true;
    return false;
}

/* Returns the set for views->moved. Only the former leader knows that a change was requested. */
static uint32_t views_moved(const struct views *views)
{
    uint32_t set = 0;

    for (uint32_t i = 0; i < views->count; i++) {
        const Decree__V1__Diagnosis *own = views->own[i];
        size_t count = own != NULL ? own->n_leader_rounds : 0, unasked = 0;

        for (size_t j = 0; j < count; j++)
            unasked += !views_have_moved(views, own->leader_rounds[j]);
        set |= count > 0 && unasked < LEADERS_MANY ? BIT(i) : 0;
    }
    return set;
}

static bool views_is_starting(const struct views *views, uint32_t place)
{
    const Decree__V1__Diagnosis *own = views->own[place];

    return own != NULL && own->now_at_ms - own->started_at_ms < STARTING_MS;
}

/* Returns the set of running members whose link to the member at index `place` is cut, in either
 * direction. */
static uint32_t views_cuts_of(const struct views *views, uint32_t place)
{
    uint32_t cuts = views->missed[place];

    for (uint32_t i = 0; i < views->count; i++)
        cuts |= (views->missed[i] >> place & 1) << i;
    return cuts & views->alive;
}

/* Returns the set of running members that the member at index `place` reaches in both directions,
 * itself included. */
static uint32_t views_reached_by(const struct views *views, uint32_t place)
{
    return views->alive & ~views_cuts_of(views, place);
}

/* Returns true if the member can have commands decided through a leader. A leader must reach
 * enough voters. A follower need only know a leader and reach one peer, because any peer passes
 * its commands on. */
static bool views_is_led(const struct views *views, uint32_t place)
{
    const Decree__V1__Diagnosis *own = views->own[place];
    uint32_t reached = views_reached_by(views, place);

    if (own != NULL && own->leader_id == own->member_id)
        return own->quorum->needed_by_leader != 0 &&
               margin_count(reached & views->voters) >= own->quorum->needed_by_leader;
    return (own == NULL || own->leader_id != 0) && (reached & ~BIT(place)) != 0;
}

static void judgement_set_states(struct judgement *judgement, const struct views *views)
{
    uint32_t settled = views->alive;

    for (uint32_t i = 0; i < views->count; i++)
        settled &= views_is_starting(views, i) ? ~BIT(i) : UINT32_MAX;
    for (uint32_t i = 0; i < views->count; i++) {
        uint32_t voters = margin_count(views_reached_by(views, i) & views->voters);

        if ((settled & BIT(i)) == 0 || (views_cuts_of(views, i) & settled) == 0)
            continue;
        if (voters >= views->best->quorum->needed || views_is_led(views, i))
            judgement->indirect |= BIT(i);
        else
            judgement->cut_off |= BIT(i);
    }
    judgement->answered = views->answered;
    judgement->alive = views->alive;
}

/* Joins the names of the members in the bit set `set` as "n1", "n1 and n2", or "n1, n2 and n3". */
static struct shown views_names(const struct views *views, uint32_t set, const char *last_joint)
{
    struct shown names = {""};

    for (uint32_t i = 0; i < views->count; i++) {
        size_t used = strlen(names.text);

        if ((set & BIT(i)) == 0)
            continue;
        set &= ~BIT(i);
        shown_copy(names.text + used, SHOWN_BYTES - used,
                   used == 0  ? ""
                   : set == 0 ? last_joint
                              : ", ");
        used = strlen(names.text);
        shown_copy(names.text + used, SHOWN_BYTES - used, views->best->members[i]->name);
    }
    return names;
}

/* ---- the margin ---- */

/* Returns the set of members that can vote. If a member has answered, its own report decides that.
 * Otherwise the reports of the others do. */
static uint32_t views_voting(const struct views *views)
{
    uint32_t set = 0;

    for (uint32_t i = 0; i < views->count; i++)
        set |= views->counted[i] & (BIT(i) | ~views->answered);
    return set;
}

static uint32_t views_failed_disks(const struct views *views)
{
    return views_with(views, "file_lost", 0) | views_with(views, "disk_full", 0) |
           views_with(views, "disk_stuck", DISK_FAILED_MS);
}

/* Computes how many more of these voters may fail. The links of a member that has not answered
 * are unknown. It is assumed to hear the members that have answered, or all members if
 * is_hopeful is set. */
static struct margin views_margin(const struct views *views, uint32_t voters, bool is_hopeful)
{
    uint32_t needed = views->best->quorum->needed;
    struct margin_links links = {.needed = needed > 0 ? needed : 1, .voters = voters};

    for (uint32_t i = 0; i < views->count; i++)
        links.hears[i] = views->own[i] != NULL ? views->counted[i]
                         : is_hopeful          ? UINT32_MAX
                                               : views->answered;
    return margin_of(&links);
}

static struct shown margin_outlook(const struct views *views, struct margin margin, uint32_t voters)
{
    struct shown outlook;

    if (!margin.works)
        return shown_text("the cluster takes no writes");
    if (margin.survives > 0)
        (void)snprintf(outlook.text, SHOWN_BYTES, "the cluster survives %u more failure%s",
                       margin.survives, margin.survives > 1 ? "s" : "");
    else if (margin.critical != 0 && margin.critical != voters &&
             margin.running > views->best->quorum->needed)
        (void)snprintf(outlook.text, SHOWN_BYTES, "the loss of %.120s stops the cluster",
                       views_names(views, margin.critical, " or ").text);
    else
        return shown_text("one more failure stops the cluster");
    return outlook;
}

/* Returns the index of the leader, or views->count. A leader that is cut off may be the only member
 * that still names it. */
static uint32_t views_leader(const struct views *views)
{
    uint32_t leader = views_place(views, views->best->leader_id);

    for (uint32_t i = 0; leader == views->count && i < views->count; i++)
        if (views->own[i] != NULL && views->own[i]->leader_id == views->own[i]->member_id)
            leader = i;
    return leader;
}

/* Returns true if the present leader can still decide with these voters. Call it when the
 * members' reports show no quorum for an election. The leader may go on in two cases. With
 * flexible quorums, it needs fewer voters than an election does. And if it has not answered, it
 * may reach voters that no report shows. */
static bool leader_goes_on(const struct views *views, uint32_t voters)
{
    uint32_t leader = views_leader(views);
    const Decree__V1__Diagnosis *own = leader < views->count ? views->own[leader] : NULL;

    if (leader == views->count || (voters & BIT(leader)) == 0 ||
        (views_with(views, "undecided", 0) & (own != NULL ? BIT(leader) : UINT32_MAX)) != 0)
        return false;
    return own == NULL ||
           (own->leader_id == own->member_id && own->quorum->needed_by_leader != 0 &&
            margin_count(views->counted[leader] & voters) >= own->quorum->needed_by_leader);
}

/* Returns the age of the youngest finding that could stop writes, or UINT64_MAX if there is none. */
static uint64_t views_youngest_trouble_ms(const struct views *views)
{
    static const char *const KINDS[] = {"peer_lost", "no_quorum", "undecided", "disk_full",
                                        "disk_stuck"};
    uint64_t youngest = UINT64_MAX;

    for (uint32_t i = 0; i < views->count; i++) {
        for (size_t j = 0; views->own[i] != NULL && j < views->own[i]->n_findings; j++) {
            const Decree__V1__Finding *finding = views->own[i]->findings[j];
            uint64_t age_ms = finding_age_ms(views->own[i], finding);

            for (size_t k = 0; k < sizeof(KINDS) / sizeof(KINDS[0]); k++)
                if (strcmp(finding->kind, KINDS[k]) == 0 && age_ms < youngest)
                    youngest = age_ms;
        }
    }
    return youngest;
}

/* Returns the index of a leader that has decided a command since the troubles began, or
 * views->count. A follower's progress proves nothing, because it may only be catching up. */
static uint32_t views_decider(const struct views *views)
{
    uint64_t trouble_ms = views_youngest_trouble_ms(views);

    for (uint32_t i = 0; i < views->count; i++) {
        const Decree__V1__Diagnosis *own = views->own[i];
        uint64_t age_ms;

        if (own == NULL || own->leader_id != own->member_id || own->quorum->decided_at_ms == 0)
            continue;
        age_ms = own->now_at_ms - own->quorum->decided_at_ms;
        if (age_ms <= DECISION_RECENT_MS && age_ms + DECISION_AFTER_MS <= trouble_ms)
            return i;
    }
    return views->count;
}

/* Returns why writes have stopped ("disks" or "no_quorum"), or "" if they have not. `voting` is
 * the set of members that can vote. `voters` is the same set without the members whose disks
 * have failed. */
static const char *views_stop(const struct views *views, uint32_t voters, uint32_t voting)
{
    if (leader_goes_on(views, voters) || views_decider(views) < views->count)
        return "";
    return views_margin(views, voting, true).works ? "disks" : "no_quorum";
}

/* Returns true if the leader gets no commands decided. If the leader has answered, its own
 * report settles that. The followers' reports are used only otherwise, because a follower whose
 * own commands wait may still vote. */
static bool leader_decides_nothing(const struct views *views, uint32_t voters)
{
    uint32_t undecided = views_with(views, "undecided", 0);
    uint32_t leader = views_place(views, views->best->leader_id);

    if (leader == views->count || views_decider(views) < views->count)
        return false;
    return views->own[leader] != NULL ? (undecided & BIT(leader)) != 0
                                      : !views_margin(views, voters & ~undecided, true).works;
}

/* Describes a cluster whose leader decides nothing, or only now and then. The latter happens when a link keeps getting
 * stuck, because each new connection may pass some commands. */
static void judgement_describe_stall(struct judgement *judgement, const struct views *views,
                                     uint32_t voting)
{
    uint32_t leader = views_place(views, views->best->leader_id);
    const Decree__V1__Diagnosis *own = views->own[leader];
    uint64_t age_ms = own != NULL && own->quorum->decided_at_ms != 0
                          ? own->now_at_ms - own->quorum->decided_at_ms
                          : UINT64_MAX;

    if (age_ms <= DECISION_LATELY_MS &&
        (views_with(views, "link_stalls", age_ms + DECISION_AFTER_MS) & BIT(leader)) != 0)
        (void)snprintf(
            judgement->text, sizeof(judgement->text),
            "%u of %u voters run, but their leader decides writes only now and then, last %s ago.",
            margin_count(voting), views->best->quorum->voters, shown_time(age_ms * 1000).text);
    else
        (void)snprintf(
            judgement->text, sizeof(judgement->text),
            "%u of %u voters run, but their leader decides nothing: the cluster takes no writes.",
            margin_count(voting), views->best->quorum->voters);
}

static void judgement_set_assumption(struct judgement *judgement, const struct views *views,
                                     uint32_t voters)
{
    uint32_t undecided = views_with(views, "undecided", 0) & voters;
    uint32_t survives = judgement->margin.survives;
    bool trusts_links = survives != views_margin(views, voters, false).survives;
    bool trusts_votes = survives != views_margin(views, voters & ~undecided, true).survives;

    if (trusts_links || trusts_votes)
        (void)snprintf(
            judgement->assumption, sizeof(judgement->assumption), "This assumes %s%s%s%.120s%s.",
            trusts_links ? "that the voters that gave no answer reach each other" : "",
            trusts_links && trusts_votes ? ", and " : "", trusts_votes ? "that the votes of " : "",
            trusts_votes ? views_names(views, undecided, " and ").text : "",
            trusts_votes ? " still arrive" : "");
}

/*
 * Describes a cluster whose leader still works, although no election could succeed with these
 * voters.
 */
static void judgement_describe_last_leader(struct judgement *judgement, const struct views *views,
                                           uint32_t voters)
{
    const Decree__V1__Quorum *quorum = views->best->quorum;
    uint32_t decider = views_decider(views);
    uint32_t leader = decider < views->count ? decider : views_leader(views);
    const char *name = views->best->members[leader]->name;

    if (views->own[leader] == NULL)
        (void)snprintf(
            judgement->text, sizeof(judgement->text),
            "%.120s still leads, but only %u of %u voters are known to work, and an election needs %u.",
            name, margin_count(voters), quorum->voters, quorum->needed);
    else
        (void)snprintf(
            judgement->text, sizeof(judgement->text),
            "%.120s still decides writes, but no election would find the %u of %u voters "
            "that it needs: the loss of %.120s stops the cluster.",
            name, quorum->needed, quorum->voters, name);
}

/* Lowers the margin to what the fit voters give. The others may well work, so they never count
 * toward the verdict that the cluster has stopped. */
static void judgement_qualify_margin(struct judgement *judgement, const struct views *views,
                                     uint32_t voters)
{
    struct margin sure = views_margin(views, voters & ~views->unfit, true);

    if (sure.survives >= judgement->margin.survives)
        return;
    judgement->margin.survives = sure.survives;
    if (sure.survives == 0)
        judgement->assumption[0] = '\0';
    (void)snprintf(judgement->text, sizeof(judgement->text),
                   "%u of %u voters run, but %s may be unable to vote or to apply writes: %s.",
                   margin_count(views_voting(views)), views->best->quorum->voters,
                   views_names(views, voters & views->unfit, " and ").text,
                   sure.survives > 0 ? margin_outlook(views, sure, voters).text
                                     : "one more failure may stop the cluster");
}

static void judgement_set_margin(struct judgement *judgement, const struct views *views)
{
    const Decree__V1__Quorum *quorum = views->best->quorum;
    uint32_t voting = views_voting(views), cut = 0;
    uint32_t with_space = voting & ~views_with(views, "disk_full", 0);
    uint32_t voters = voting & ~views_failed_disks(views);
    struct margin margin = views_margin(views, voters, true);

    if (margin.works && views->answered != 0 &&
        views_with(views, "founding", 0) == views->answered) {
        (void)snprintf(
            judgement->text, sizeof(judgement->text),
            "%u of %u voters run, but the new cluster waits for its founders: it takes no writes.",
            margin_count(voting), quorum->voters);
        judgement->margin.running = margin.running;
        judgement->stop = "undecided";
        return;
    }
    if (margin.works && leader_decides_nothing(views, voters)) {
        judgement_describe_stall(judgement, views, voting);
        judgement->margin.running = margin.running;
        judgement->stop = "undecided";
        return;
    }
    for (uint32_t i = 0; i < views->count; i++)
        cut |= (voters & BIT(i)) != 0 ? views->missed[i] & voters : 0;
    judgement->margin = margin;
    judgement->stop = margin.works ? "" : views_stop(views, voters, voting);
    if (margin.survives > 0 && views_with(views, "states_differ", 0) != 0) {
        judgement->margin.survives = 0;
        (void)snprintf(
            judgement->text, sizeof(judgement->text),
            "%u of %u voters run, but their states differ: one more failure may stop the cluster.",
            margin_count(voters), quorum->voters);
        return;
    }
    judgement_set_assumption(judgement, views, voters);
    if (!margin.works && judgement->stop[0] == '\0')
        judgement_describe_last_leader(judgement, views, voters);
    else if (voters == voting && cut == 0 && margin.running == quorum->running &&
             (margin.works || views->best->leader_id == 0))
        shown_copy(judgement->text, sizeof(judgement->text), quorum->text);
    else
        (void)snprintf(judgement->text, sizeof(judgement->text), "%u of %u voters %s%s: %s.",
                       margin_count(voters), quorum->voters,
                       voters == voting       ? "run"
                       : voters == with_space ? "run and have space on their disks"
                                              : "work",
                       cut != 0 ? ", but not all reach each other" : "",
                       margin_outlook(views, margin, voters).text);
    judgement_qualify_margin(judgement, views, voters);
}

/* ---- findings ---- */

/* Returns a finding's rank in the list. Slow and failing calls follow from most other troubles, so they come last within
 * their severity. Different states explain other troubles, so they come first. */
static int finding_rank(const struct judgement_finding *finding)
{
    return 2 * judgement_gravity(finding) + (strcmp(finding->kind, "states_differ") == 0) -
           (strcmp(finding->kind, "slow_requests") == 0 ||
            strcmp(finding->kind, "calls_fail") == 0);
}

/* Adds a finding to the list. Findings with the same key are merged into one, with the most severe
 * text and the earliest beginning. */
static void judgement_add(struct judgement *judgement, struct judgement_finding entry,
                          const char *seen_by)
{
    size_t at = 0;

    while (at < judgement->count && strcmp(judgement->list[at].key, entry.key) != 0)
        at++;
    if (at < judgement->count) {
        const struct judgement_finding known = judgement->list[at], fresh = entry;
        const struct judgement_finding *older = fresh.age_ms > known.age_ms ? &fresh : &known;

        entry = finding_rank(&fresh) > finding_rank(&known) ? fresh : known;
        entry.age_ms = older->age_ms;
        entry.since_at_ms = older->since_at_ms;
        memcpy(entry.seen_by, known.seen_by, sizeof(entry.seen_by));
    } else if (judgement->count < JUDGEMENT_FINDINGS_MAX) {
        judgement->count++;
    } else if (finding_rank(&judgement->list[--at]) >= finding_rank(&entry)) {
        return;
    }
    names_append(entry.seen_by, seen_by);
    for (; at > 0 && finding_rank(&judgement->list[at - 1]) < finding_rank(&entry); at--)
        judgement->list[at] = judgement->list[at - 1];
    judgement->list[at] = entry;
}

static struct judgement_finding finding_as_reported(const Decree__V1__Diagnosis *diagnosis,
                                                    const Decree__V1__Finding *finding)
{
    uint64_t age_ms = finding_age_ms(diagnosis, finding);

    return (struct judgement_finding){.kind = finding->kind,
                                      .key = finding->key,
                                      .severity = finding->severity,
                                      .text = finding->text,
                                      .advice = finding->advice,
                                      .since_at_ms = age_ms > 0 ? finding->since_at_ms : 0,
                                      .age_ms = age_ms};
}

/* Chooses the advice for a member that reports no quorum. That member's own advice suggests
 * `decree recover`, which may lose writes. So it is kept only if the cluster really has too few
 * running voters. */
static const char *advice_without_quorum(const struct judgement *judgement,
                                         const struct views *views, const char *own_advice)
{
    if (judgement->margin.works)
        return "The other members have a quorum, so fix the links to them.";
    if (judgement->stop[0] == '\0')
        return "The cluster still has a leader. Start the missing members, or fix the network.";
    if (margin_count(views_voting(views)) >= views->best->quorum->needed)
        return "Enough voters run, so fix the links between them.";
    return own_advice;
}

static bool kind_is_of_link(const char *kind)
{
    return strncmp(kind, "link_", strlen("link_")) == 0;
}

/* Returns the members at the ends of a finding's link, whose ids are in its key, or an empty set. */
static uint32_t views_ends_of(const struct views *views, const Decree__V1__Finding *finding)
{
    uint32_t ends = 0;
    char key[64], id[24];

    (void)snprintf(key, sizeof(key), "%.60s-", finding->key);
    for (uint32_t i = 0; i < views->count && kind_is_of_link(key); i++) {
        (void)snprintf(id, sizeof(id), "-%" PRIx64 "-", views->best->members[i]->id);
        ends |= strstr(key, id) != NULL ? BIT(i) : 0;
    }
    return ends;
}

/* Returns true if a finding is about a link of a paused member, whose pauses look like faults of
 * its links. A busy host only makes them look slow. */
static bool finding_is_of_pause(const struct views *views, const Decree__V1__Finding *finding)
{
    uint32_t busy = strcmp(finding->kind, "link_slow") == 0 ? views_with(views, "host_busy", 0) : 0;

    return (views_ends_of(views, finding) & (views->paused | busy)) != 0;
}

/* Returns what one of the `loggers` keeps logging about one of the `peers`, or else `otherwise`. */
static const char *views_logged(const struct views *views, uint32_t loggers, uint32_t peers,
                                const char *otherwise)
{
    for (uint32_t i = 0; i < views->count; i++) {
        const Decree__V1__Diagnosis *own = (loggers & BIT(i)) != 0 ? views->own[i] : NULL;

        for (size_t j = 0; own != NULL && j < own->n_findings; j++) {
            const Decree__V1__Finding *finding = own->findings[j];
            uint32_t place = views_place(views, finding->peer_id);

            if (place < views->count && (peers & BIT(place)) != 0 &&
                strcmp(finding->severity, "notice") != 0)
                return finding->text;
        }
    }
    return otherwise;
}

/* Returns true if a member's finding should be dropped, because the other members' reports
 * disprove it or describe the trouble better. For example, a member may report a peer as lost
 * that is still running. */
static bool finding_is_overruled(const struct judgement *judgement, const struct views *views,
                                 const Decree__V1__Diagnosis *diagnosis,
                                 const Decree__V1__Finding *finding)
{
    uint32_t self = views_place(views, diagnosis->member_id);
    bool serves = judgement->stop[0] == '\0' && self < views->count && views->own[self] != NULL &&
                  views_is_led(views, self);

    if (strcmp(finding->kind, "undecided") == 0)
        return judgement->stop[0] == '\0' && views_with(views, "states_differ", 0) != 0;
    if (strcmp(finding->kind, "few_voters") == 0)
        return !serves;
    if (strcmp(finding->kind, "leader_changes") == 0)
        return self < views->count && (views->moved & BIT(self)) != 0;
    return (views_lost_in(views, finding) & (views->alive | views->foreign)) != 0 ||
           finding_is_of_pause(views, finding);
}

static void judgement_add_reported(struct judgement *judgement, const struct views *views,
                                   const Decree__V1__Diagnosis *diagnosis)
{
    uint32_t self = views_place(views, diagnosis->member_id);
    bool is_logged_about = self < views->count &&
                           views_logged(views, views->answered, BIT(self), NULL) != NULL;

    for (size_t i = 0; i < diagnosis->n_findings; i++) {
        struct judgement_finding entry = finding_as_reported(diagnosis, diagnosis->findings[i]);
        uint32_t ends = views_ends_of(views, diagnosis->findings[i]);
        uint32_t lost = views_lost_in(views, diagnosis->findings[i]);

        if (strcmp(entry.kind, "link_flaps") == 0 || strcmp(entry.kind, "link_stalls") == 0)
            entry.advice = views_logged(views, ends, ends, entry.advice);
        if (lost != 0 && strcmp(entry.advice, PEER_LOST_ADVICE) == 0 &&
            views_logged(views, views->answered, lost, NULL) != NULL)
            entry.advice =
                "If it has ended, its last line says why; if it runs, see what its peers keep logging. " STOP_NO_OTHER;
        if (strcmp(entry.kind, "no_quorum") == 0)
            entry.advice =
                judgement->margin.works && is_logged_about
                    ? "The other members have a quorum. See what they keep logging about it."
                    : advice_without_quorum(judgement, views, entry.advice);
        if (!finding_is_overruled(judgement, views, diagnosis, diagnosis->findings[i]))
            judgement_add(judgement, entry, diagnosis_own_name(diagnosis));
    }
}

void judgement_add_silence(struct judgement *judgement, uint64_t member_id, bool hangs_up)
{
    uint32_t silent = judgement->alive & ~judgement->answered;
    char unfit[48];

    /* A member that is behind or under repair answers no login, and its own finding says why. */
    (void)snprintf(unfit, sizeof(unfit), "peer_unfit-%" PRIx64 "-0", member_id);
    for (size_t i = 0; i < judgement->count; i++)
        if (strcmp(judgement->list[i].key, unfit) == 0)
            return;
    for (uint32_t i = 0; i < MARGIN_MEMBERS_MAX; i++) {
        char *key = judgement->silences[i].key, *text = judgement->silences[i].text;

        if ((silent & BIT(i)) == 0 || judgement->best->members[i]->id != member_id)
            continue;
        (void)snprintf(key, sizeof(judgement->silences[i].key), "no_answer-%" PRIx64, member_id);
        (void)snprintf(
            text, sizeof(judgement->silences[i].text),
            "%.120s gives no answer at its address for clients, although its peers hear it.",
            judgement->best->members[i]->name);
        judgement_add(
            judgement,
            (struct judgement_finding){
                "no_answer", key, "warning", text,
                .advice =
                    hangs_up
                        ? HANG_UP_ADVICE
                        : "Read the error of the call, and the member's log. If that address is not meant for this host, add --only-endpoints."},
            "");
    }
}

/* ---- cut links ---- */

/* A set of cut links that all lead from one member, or all lead to one member. So either
 * `senders` or `receivers` has a single member. */
struct cut {
    uint32_t senders, receivers;
    bool is_mutual;
};

static uint32_t cut_size(struct cut cut)
{
    return margin_count(cut.senders) * margin_count(cut.receivers);
}

/* Returns the largest group of cut links that have one member in common. deaf[i] is the set of the running members that
 * member i does not hear. */
static struct cut largest_cut(const uint32_t *deaf, uint32_t count)
{
    struct cut largest = {0, 0, false};

    for (uint32_t i = 0; i < count; i++) {
        uint32_t unreached = 0;

        for (uint32_t j = 0; j < count; j++)
            unreached |= (deaf[j] >> i & 1) << j;
        const struct cut cuts[] = {{BIT(i), deaf[i] & unreached, true},
                                   {deaf[i] & ~unreached, BIT(i), false},
                                   {BIT(i), unreached & ~deaf[i], false}};

        for (size_t j = 0; j < sizeof(cuts) / sizeof(cuts[0]); j++)
            largest = cut_size(cuts[j]) > cut_size(largest) ? cuts[j] : largest;
    }
    return largest;
}

static void cut_describe(const struct views *views, struct cut cut, char *text, size_t size)
{
    struct shown senders = views_names(views, cut.senders, " and ");
    struct shown receivers = views_names(views, cut.receivers, " and ");
    bool is_one = cut_size(cut) == 1, has_connection = false;

    for (uint32_t i = 0; i < views->count; i++)
        has_connection |= (cut.senders & BIT(i)) != 0 && (views->dialled[i] & cut.receivers) != 0;
    if (cut.is_mutual && is_one)
        (void)snprintf(
            text, size,
            "The link between %s and %s is cut: neither %s the other, although both run.",
            senders.text, receivers.text, has_connection ? "hears" : "can connect to");
    else if (cut.is_mutual)
        (void)snprintf(text, size, "%s %s %s, nor they %sit, although all run.", senders.text,
                       has_connection ? "does not hear" : "cannot connect to", receivers.text,
                       has_connection ? "" : "to ");
    else
        (void)snprintf(text, size, "The %s from %s to %s %s cut, although %s run. %s",
                       is_one ? "link" : "links", senders.text, receivers.text,
                       is_one ? "is" : "are", is_one ? "both" : "all",
                       (cut.senders & ~views->answered) == 0 ? "The other direction works."
                                                             : "The other direction is unknown.");
}

/* Adds a finding about cut links, for the member at the index `place`. `peers` is the set of
 * members that it has reported as lost, with one bit for each index. */
static void judgement_add_cut(struct judgement *judgement, const struct views *views,
                              uint32_t place, uint32_t peers)
{
    const Decree__V1__Diagnosis *own = views->own[place];
    struct judgement_finding entry = {
        .kind = "link_cut",
        .key = judgement->cuts[judgement->cut_count].key,
        .severity = "warning",
        .text = judgement->cuts[judgement->cut_count].text,
        .advice = CAUSE_UNKNOWN "Try the peer address of each member from the other's machine."};

    /* The sender knows best why it cannot connect, so its line comes before the receiver's. */
    entry.advice = views_logged(views, BIT(place), peers, entry.advice);
    entry.advice = views_logged(views, peers, BIT(place), entry.advice);
    for (size_t i = 0; i < own->n_findings; i++) {
        struct judgement_finding lost = finding_as_reported(own, own->findings[i]);

        if ((views_lost_in(views, own->findings[i]) & peers) != 0 && lost.age_ms > entry.age_ms) {
            entry.age_ms = lost.age_ms;
            entry.since_at_ms = lost.since_at_ms;
        }
    }
    judgement_add(judgement, entry, views->best->members[place]->name);
}

static void judgement_add_cuts(struct judgement *judgement, const struct views *views)
{
    uint32_t deaf[MARGIN_MEMBERS_MAX] = {0};

    for (uint32_t i = 0; i < views->count; i++)
        deaf[i] = (views->paused & BIT(i)) == 0 ? views->missed[i] & views->alive & ~views->paused
                                                : 0;
    /* If j can dial i but i cannot dial j, neither hears the other, although only the way from i to j is cut. */
    for (uint32_t i = 0; i < views->count; i++)
        for (uint32_t j = 0; j < views->count; j++)
            if ((views->undialled[i] & BIT(j)) != 0 && (views->dialled[j] & deaf[j] & BIT(i)) != 0)
                deaf[i] &= ~BIT(j);
    for (; judgement->cut_count < MARGIN_MEMBERS_MAX; judgement->cut_count++) {
        struct cut cut = largest_cut(deaf, views->count);

        if (cut_size(cut) == 0)
            return;
        (void)snprintf(judgement->cuts[judgement->cut_count].key, sizeof(judgement->cuts[0].key),
                       "link_cut-%" PRIx32 "-%" PRIx32, cut.senders, cut.receivers);
        cut_describe(views, cut, judgement->cuts[judgement->cut_count].text, JUDGEMENT_TEXT_BYTES);
        for (uint32_t i = 0; i < views->count; i++) {
            uint32_t peers = (cut.receivers & BIT(i)) != 0                  ? cut.senders
                             : cut.is_mutual && (cut.senders & BIT(i)) != 0 ? cut.receivers
                                                                            : 0;

            if (peers != 0)
                judgement_add_cut(judgement, views, i, peers);
            deaf[i] &= ~peers;
        }
    }
}

/* ---- all together ---- */

static bool diagnosis_is_usable(const Decree__V1__Diagnosis *diagnosis)
{
    return diagnosis != NULL && diagnosis->quorum != NULL;
}

static void judgement_add_contrasts(struct judgement *judgement, const struct views *views,
                                    Decree__V1__Diagnosis *const *diagnoses, size_t diagnosis_count)
{
    const Decree__V1__Diagnosis *all[MARGIN_MEMBERS_MAX] = {NULL};
    size_t count = 0;

    for (uint32_t i = 0; i < views->count; i++)
        if (views->own[i] != NULL)
            all[count++] = views->own[i];
    contrasts_of(all, count, views->alive == views->answered && judgement->margin.works,
                 &judgement->contrasts);
    for (size_t i = 0; i < diagnosis_count; i++)
        if (diagnosis_is_usable(diagnoses[i]) && diagnosis_is_foreign(diagnoses[i], views->best))
            contrasts_add_foreign(&judgement->contrasts, diagnoses[i], views->best);
    for (size_t i = 0; i < judgement->contrasts.count; i++) {
        const struct contrast *found = &judgement->contrasts.list[i];

        judgement_add(judgement,
                      (struct judgement_finding){found->kind, found->key, found->severity,
                                                 found->text, .advice = found->advice},
                      "");
    }
}

static bool finding_is_symptom(const struct judgement_finding *finding)
{
    return strncmp(finding->advice, CAUSE_UNKNOWN, strlen(CAUSE_UNKNOWN)) == 0;
}

/* Returns true if the symptom may follow from the other finding. A broken link or a missing quorum
 * explains failing calls and elections, although its own cause may be unknown. */
static bool finding_may_explain(const struct judgement_finding *other,
                                const struct judgement_finding *symptom)
{
    bool lacks_quorum = strcmp(other->kind, "no_quorum") == 0;

    if (strcmp(other->kind, "no_answer") == 0 || strcmp(other->kind, "calls_fail") == 0)
        return false;
    if (finding_is_symptom(other) || lacks_quorum)
        return !kind_is_of_link(symptom->kind) && (kind_is_of_link(other->kind) || lacks_quorum);
    return judgement_gravity(other) > 0 || judgement_gravity(symptom) == 0 ||
           strcmp(other->kind, "logged") == 0;
}

/* Lets each symptom point to the other findings, if one of these may be its cause. */
static void judgement_refer_symptoms(struct judgement *judgement)
{
    bool has_cause[JUDGEMENT_FINDINGS_MAX] = {false};

    for (size_t i = 0; i < judgement->count; i++)
        for (size_t j = 0; j < judgement->count && finding_is_symptom(&judgement->list[i]); j++)
            has_cause[i] |= finding_may_explain(&judgement->list[j], &judgement->list[i]);
    for (size_t i = 0; i < judgement->count; i++)
        if (has_cause[i])
            judgement->list[i].advice =
                "This may follow from another finding, so begin with the others.";
}

static bool diagnosis_is_better(const Decree__V1__Diagnosis *view,
                                const Decree__V1__Diagnosis *other)
{
    if (other == NULL || view->quorum->running != other->quorum->running)
        return other == NULL || view->quorum->running > other->quorum->running;
    return view->leader_id == view->member_id;
}

const Decree__V1__Diagnosis *judgement_best(Decree__V1__Diagnosis *const *diagnoses, size_t count)
{
    const Decree__V1__Diagnosis *best = NULL;
    size_t most = 0;

    for (size_t i = 0; i < count; i++) {
        size_t fellows = 0;

        if (!diagnosis_is_usable(diagnoses[i]))
            continue;
        for (size_t j = 0; j < count; j++)
            fellows += diagnosis_is_usable(diagnoses[j]) &&
                       !diagnosis_is_foreign(diagnoses[j], diagnoses[i]);
        if (best != NULL && diagnosis_is_foreign(diagnoses[i], best) && fellows != most
                ? fellows > most
                : diagnosis_is_better(diagnoses[i], best)) {
            best = diagnoses[i];
            most = fellows;
        }
    }
    return best;
}

/* A peer must also keep logging about the member, because the runs differ just after a restart too. */
bool judgement_is_copy(Decree__V1__Diagnosis *const *diagnoses, size_t count, size_t at)
{
    const Decree__V1__Diagnosis *own = diagnoses[at];
    const Decree__V1__MemberView *self = own != NULL ? diagnosis_view(own, own->member_id) : NULL;
    bool is_copy = false;

    for (size_t i = 0; i < count && self != NULL && self->run != 0; i++) {
        const Decree__V1__Diagnosis *peer = diagnoses[i];
        const Decree__V1__MemberView *view = peer != NULL ? diagnosis_view(peer, self->id) : NULL;

        if (view == NULL || !view->is_heard || view->run == 0 || peer->member_id == self->id ||
            diagnosis_is_foreign(peer, own))
            continue;
        if (view->run == self->run)
            return false;
        for (size_t j = 0; j < peer->n_findings; j++)
            is_copy |= peer->findings[j]->peer_id == self->id &&
                       strcmp(peer->findings[j]->severity, "notice") != 0;
    }
    return is_copy;
}

void judgement_of(struct judgement *ret_judgement, Decree__V1__Diagnosis *const *diagnoses,
                  size_t count)
{
    struct views views = {.best = judgement_best(diagnoses, count)};

    memset(ret_judgement, 0, sizeof(*ret_judgement));
    ret_judgement->stop = "";
    if (views.best == NULL)
        return;
    for (; views.count < views.best->n_members && views.count < MARGIN_MEMBERS_MAX; views.count++)
        views.voters |= views.best->members[views.count]->is_voter ? BIT(views.count) : 0;
    for (size_t i = 0; i < count; i++)
        if (diagnosis_is_usable(diagnoses[i]) && !judgement_is_copy(diagnoses, count, i))
            views_add(&views, diagnoses[i]);
    /* A member that has lost a file is silent on purpose, so its links are not to blame. */
    for (uint32_t i = 0; i < views.count; i++)
        views.missed[i] &= ~views_with(&views, "file_lost", 0);
    views.moved = views_moved(&views);
    views.paused = views_with(&views, "paused", 0);
    ret_judgement->best = views.best;
    judgement_set_states(ret_judgement, &views);
    ret_judgement->failed_disks = views_failed_disks(&views);
    judgement_set_margin(ret_judgement, &views);
    judgement_add_cuts(ret_judgement, &views);
    for (size_t i = 0; i < count; i++)
        if (diagnosis_is_usable(diagnoses[i]) && !diagnosis_is_foreign(diagnoses[i], views.best) &&
            !judgement_is_copy(diagnoses, count, i))
            judgement_add_reported(ret_judgement, &views, diagnoses[i]);
    judgement_add_contrasts(ret_judgement, &views, diagnoses, count);
    judgement_refer_symptoms(ret_judgement);
}
