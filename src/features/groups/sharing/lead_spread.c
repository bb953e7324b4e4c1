/* SPDX-License-Identifier: MIT */
/* lead_spread.c -- see lead_spread.h, which also has the numbered rules that the comments here
 * refer to. */
#include "lead_spread.h"

#include "arithmetic.h"

/* These times are counted in election timeouts. A process may take over as a leader after it has
 * run for STEADY_ELECTIONS. Its earlier failures are forgotten after it has run for
 * FORGIVEN_ELECTIONS. REST_ELECTIONS is the pause of rules 3 and 4 in lead_spread.h. */
#define STEADY_ELECTIONS 3u
#define FORGIVEN_ELECTIONS 300u
#define REST_ELECTIONS 60u

#define DOUBLINGS_MAX 5u

/* At most this many groups change their leader in one round, which lasts an election timeout. Each
 * change keeps its group awake for more than a round, which costs CPU time and memory. */
#define ROUND_MOVES_MAX 128u

/* Another process that may take over the leadership of groups in this round. */
struct receiver {
    struct neighbour *neighbour;
    /* The neighbour leads this many groups: those of its last report, and those that were asked in
     * this round to hand their leadership to it. */
    uint64_t leads;
    uint64_t quota; /* The process may get this many more groups to lead in this round. */
    /* neighbour->routes has an entry for each group with a member at the neighbour. This is the
     * next entry to try: its group may be asked to hand over its leadership. */
    struct list_link *next;
};

/* Tracks how long the neighbour has run without a failure. It may take over as a leader only
 * after it has run steadily (rule 2 of lead_spread.h). */
static void neighbour_watch(struct neighbour *neighbour, uint64_t election_ns, uint64_t now_ns)
{
    struct steadiness *steadiness = &neighbour->steadiness;

    if (steadiness->since_ns != 0 && (!neighbour->is_up || neighbour->run != steadiness->run)) {
        steadiness->losses += steadiness->losses <= DOUBLINGS_MAX;
        steadiness->since_ns = 0;
    }
    steadiness->run = neighbour->run;
    if (neighbour->is_up && steadiness->since_ns == 0)
        steadiness->since_ns = now_ns;
    if (neighbour->is_up && now_ns - steadiness->since_ns >= FORGIVEN_ELECTIONS * election_ns)
        steadiness->losses = 0;
}

static bool neighbour_takes_leads(const struct neighbour *neighbour, uint64_t election_ns,
                                  uint64_t now_ns)
{
    const struct steadiness *steadiness = &neighbour->steadiness;
    uint32_t doublings = steadiness->losses > 0 ? steadiness->losses - 1 : 0;

    return neighbour->report.takes_leads && steadiness->since_ns != 0 &&
           now_ns - steadiness->since_ns >= STEADY_ELECTIONS * election_ns << doublings;
}

/* Asks one group to hand its leadership over to the receiver. Groups that were asked recently
 * are skipped. Returns false if no further group can move there. */
static bool receiver_get_one(struct receiver *receiver, const struct shared_links *links,
                             uint64_t now_ns)
{
    while (receiver->next != &receiver->neighbour->routes) {
        const struct route *route = list_owner(receiver->next, struct route, of_neighbour);
        struct local_group *local = route->local;

        receiver->next = receiver->next->next;
        if (!local->leads || !route->may_lead || now_ns < local->rests_until_ns)
            continue;
        local->successor = route->member;
        local->rests_until_ns = now_ns + REST_ELECTIONS * links->limits.election_ns;
        local->has_news = true;
        links->on_mail(local);
        return true;
    }
    return false;
}

/* Finds the neighbours that may take over as leaders, and how many groups each may get (rule 1 of
 * lead_spread.h). Returns their number. */
static uint32_t spread_find_receivers(const struct shared_links *links, uint64_t now_ns,
                                      struct receiver receivers[NEIGHBOURS_MAX])
{
    uint32_t count = 0, processes = 1;

    for (uint32_t i = 0; i < links->neighbour_count; i++)
        processes += links->neighbours[i]->is_up && !list_alone(&links->neighbours[i]->routes);
    for (uint32_t i = 0; i < links->neighbour_count; i++) {
        struct neighbour *neighbour = links->neighbours[i];
        uint64_t leads = neighbour->report.leads;

        if (leads < links->leads &&
            neighbour_takes_leads(neighbour, links->limits.election_ns, now_ns))
            receivers[count++] = (struct receiver){neighbour, leads,
                                                   max_u64((links->leads - leads) / processes, 1),
                                                   neighbour->routes.next};
    }
    return count;
}

static void spread_run_round(const struct shared_links *links, uint64_t now_ns)
{
    struct receiver receivers[NEIGHBOURS_MAX];
    uint32_t count = spread_find_receivers(links, now_ns, receivers);

    for (uint32_t moves = 0; moves < ROUND_MOVES_MAX;) {
        struct receiver *least = NULL;

        for (uint32_t i = 0; i < count; i++)
            if (receivers[i].quota > 0 && (least == NULL || receivers[i].leads < least->leads))
                least = &receivers[i];
        if (least == NULL || least->leads + 2 > links->leads - moves)
            return;
        if (receiver_get_one(least, links, now_ns)) {
            least->quota--;
            least->leads++;
            moves++;
        } else {
            least->quota = 0;
        }
    }
}

void lead_spread_tick(struct lead_spread *spread, struct shared_links *links, bool is_well,
                      uint64_t now_ns)
{
    links->takes_leads = is_well && now_ns >= spread->declines_until_ns;
    for (uint32_t i = 0; i < links->neighbour_count; i++)
        neighbour_watch(links->neighbours[i], links->limits.election_ns, now_ns);
    if (now_ns < spread->round_ns)
        return;
    spread->round_ns = now_ns + links->limits.election_ns;
    spread_run_round(links, now_ns);
}

void lead_spread_decline(struct lead_spread *spread, struct shared_links *links, uint64_t now_ns)
{
    spread->declines_until_ns = now_ns + REST_ELECTIONS * links->limits.election_ns;
    links->takes_leads = false;
}

void lead_spread_count(struct shared_links *links, struct local_group *local, bool leads)
{
    assert(links->leads >= local->leads);
    links->leads = links->leads - local->leads + leads;
    local->leads = leads;
}
