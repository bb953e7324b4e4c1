/* SPDX-License-Identifier: MIT */
/* other_clients.c -- finds out from etcd's metrics whether any client still talks to etcd
 * directly; see mover_inside.h.
 *
 * After the cut-over, etcd refuses writes, but still answers reads and renewals. A client that
 * stayed there would read old data, or believe that it holds a lock that has ended in decree.
 *
 * Calls show in etcd's counters, so these must not rise for a while. A silent watch shows only
 * in the number of open streams, which includes the streams that decree passes on. So decree
 * closes those just before it pauses the clients, while writes still go on.
 */
#include <inttypes.h>

#include "mover_inside.h"

#define LOOK_MS 250u
/* The cut-over is refused if the metrics of a running member of etcd cannot be read for this
 * long. */
#define BLIND_MS 15000u
#define STREAMS_MS 20u
#define READS_MAX 3u
/* Before a cut-over, clients' streams are held back for at most this time, however long --max-pause
 * is, because renewals of leases wait meanwhile. */
#define STREAMS_HELD_MS_MAX 1000u
#define FIND "; `ss -tnp` on that host shows those that stay connected"
#define ADVICE "; point all clients at decree first, or accept the risk with --ignore-clients"
#define CALLS                               \
    "a client still calls %s directly" FIND \
    ". Probes such as `etcdctl endpoint health` count too" ADVICE
#define STREAMS                                                                                   \
    "clients still have watches or renewals open at %s (watches: %" PRId64 ", renewals: %" PRId64 \
    ")" FIND                                                                                      \
    ". A Go client keeps its streams there after SetEndpoints(), until it is made anew" ADVICE

static struct watched_member *watched(struct other_clients *clients, uint64_t id)
{
    for (size_t i = 0; i < clients->count; i++)
        if (clients->members[i].id == id)
            return &clients->members[i];
    return NULL;
}

/* Takes the count of other clients' calls from three reads of an etcd member's /metrics, and puts
 * the median into `page`. A single read can be too low, because the count is the difference of two
 * counters that are not read at the same instant. This first count is the baseline for all later
 * ones. If it were too low, the next correct count would look like a call of another client. */
static bool settle_first_count(struct mover *mover, size_t url, struct metrics_page *page)
{
    struct metrics_page second, third;
    int64_t low, high;

    if (!remote_metrics(&mover->remote, url, &second) ||
        !remote_metrics(&mover->remote, url, &third))
        return false;
    if (second.member_id != page->member_id || third.member_id != page->member_id)
        return true; /* The URL is that of a load balancer. */
    low = second.foreign_calls < third.foreign_calls ? second.foreign_calls : third.foreign_calls;
    high = second.foreign_calls + third.foreign_calls - low;
    if (page->foreign_calls < low)
        page->foreign_calls = low;
    else if (page->foreign_calls > high)
        page->foreign_calls = high;
    return true;
}

/* Reads the metrics of a member of etcd. The number of calls by other clients is the difference of
 * two counters, which are not read at the same instant. So one of decree's own calls can make it
 * too high or too low in a single read of /metrics, whereas another client's call raises it in all
 * later reads. So if a read shows new calls, it is repeated. */
static bool read_page(struct mover *mover, size_t url, struct metrics_page *ret_page)
{
    for (unsigned reads = 1; remote_metrics(&mover->remote, url, ret_page); reads++) {
        const struct watched_member *member = watched(&mover->work.clients, ret_page->member_id);

        if (member == NULL)
            return settle_first_count(mover, url, ret_page);
        if (ret_page->foreign_calls <= member->foreign_calls || reads == READS_MAX)
            return true;
    }
    return false;
}

/* Returns the number of new calls by other clients. The count on a metrics page can be too low for
 * a moment, so it is compared with the highest count so far. */
static int64_t count_calls(struct watched_member *member, const struct metrics_page *page)
{
    int64_t calls;

    if (member->started != page->started)
        member->foreign_calls = 0;
    calls = page->foreign_calls - member->foreign_calls;
    member->started = page->started;
    member->foreign_calls += calls > 0 ? calls : 0;
    return calls > 0 ? calls : 0;
}

/* Returns true if etcd's list of members lacks this id, and false if `list` is NULL. The metrics
 * cannot tell, because they may show a removed member as connected until etcd restarts. */
static bool is_removed(const Etcdserverpb__MemberListResponse *list, uint64_t id)
{
    for (size_t i = 0; list != NULL && i < list->n_members; i++)
        if (list->members[i]->id == id)
            return false;
    return list != NULL;
}

/* Returns true if the metrics of every connected member of etcd were read. Each /metrics page lists
 * its member's peers, and each of these peers must have given a page too. */
static bool has_seen_all(struct other_clients *clients, const struct metrics_page *pages,
                         size_t count, const Etcdserverpb__MemberListResponse *list)
{
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < pages[i].peer_count; k++) {
            const struct watched_member *peer = watched(clients, pages[i].peers[k]);

            if ((peer == NULL || !peer->runs) && !is_removed(list, pages[i].peers[k]))
                return false;
        }
    return count > 0;
}

/* Reads the metrics of all members of etcd. *ret_busy is the URL of a member with new calls by other clients, or NULL. */
static bool look_at_members(struct mover *mover, const char **ret_busy)
{
    struct other_clients *clients = &mover->work.clients;
    struct metrics_page pages[METRICS_PEERS_MAX + 1] = {{0}};
    size_t count = 0;
    bool is_complete = false;

    for (size_t i = 0; i < clients->count; i++)
        clients->members[i].runs = false;
    for (size_t url = 0; url < mover->remote.url_count && !is_complete; url++) {
        struct watched_member *member;

        if (!read_page(mover, url, &pages[count]))
            continue;
        member = watched(clients, pages[count].member_id);
        if (member == NULL && clients->count < METRICS_PEERS_MAX) {
            member = &clients->members[clients->count++];
            *member = (struct watched_member){.id = pages[count].member_id};
            clients->quiet_since_ms = mover_now_ms(mover);
            (void)count_calls(member, &pages[count]);
        }
        if (member == NULL || member->runs)
            continue;
        member->runs = true;
        member->url = url;
        if (count_calls(member, &pages[count++]) > 0)
            *ret_busy = mover->remote.urls[url];
        is_complete = has_seen_all(clients, pages, count, NULL);
    }
    if (!is_complete && count > 0) {
        Etcdserverpb__MemberListResponse *list = remote_members(&mover->remote);

        is_complete = has_seen_all(clients, pages, count, list);
        remote_free(list);
    }
    /* The member that the mover is connected to must have given a page too. has_seen_all() is
     * not enough, because a single page from a member that is cut off lists no peers, and would
     * pass. */
    return is_complete && watched(clients, mover->remote.member_id) != NULL &&
           watched(clients, mover->remote.member_id)->runs;
}

bool other_clients_are_gone(struct mover *mover, bool *ret_are_gone)
{
    struct other_clients *clients = &mover->work.clients;
    uint64_t now_ms = mover_now_ms(mover);
    const char *busy = NULL;

    *ret_are_gone = mover->state.ignores_clients != 0;
    if (*ret_are_gone || now_ms < clients->looked_ms + LOOK_MS)
        return true;
    if (clients->began_ms == 0) {
        remote_free(remote_members(&mover->remote));
        clients->began_ms = clients->seen_all_ms = now_ms;
    }
    clients->looked_ms = now_ms;
    if (!look_at_members(mover, &busy))
        return mover_fail(
            mover, now_ms > clients->seen_all_ms + BLIND_MS ? MOVER_DROPS_WISH : MOVER_TRIES_AGAIN,
            "decree cannot see whether all members of etcd are without clients (%s); each running member must be "
            "in --from and answer /metrics within a second; " REMOTE_HTTP_ADVICE
            "; or accept the risk with --ignore-clients",
            mover->remote.text);
    clients->seen_all_ms = now_ms;
    if (busy != NULL && now_ms > clients->began_ms + mover->state.quiet_ms)
        return mover_fail(mover, MOVER_DROPS_WISH, CALLS, busy);
    if (busy != NULL)
        clients->quiet_since_ms = now_ms;
    *ret_are_gone = busy == NULL && now_ms > clients->began_ms &&
                    mover_now_ms(mover) >= clients->quiet_since_ms + mover->state.quiet_ms;
    return true;
}

static bool await_silence(struct mover *mover, struct watched_member *member, uint64_t until_ms)
{
    const char *url = mover->remote.urls[member->url];
    struct metrics_page page;
    int64_t streams;

    for (;; mover_rest(mover, STREAMS_MS)) {
        if (!read_page(mover, member->url, &page))
            return mover_fail_remote(mover);
        if (count_calls(member, &page) > 0) {
            mover->work.clients.quiet_since_ms = mover_now_ms(mover);
            return mover_fail(mover, MOVER_TRIES_AGAIN, CALLS, url);
        }
        streams = page.open_streams - (member->id == mover->work.watched_member);
        if (streams <= 0)
            return true;
        if (mover_now_ms(mover) >= until_ms || !mover_is_current(mover))
            break;
    }
    /* Count this failure as several tries, so that the cut-over is given up sooner. A client
     * with an open stream seldom leaves by itself. */
    mover->work.tries += MOVER_TRIES_MAX / 2;
    return mover_fail(
        mover, mover->work.tries >= MOVER_TRIES_MAX ? MOVER_DROPS_WISH : MOVER_TRIES_AGAIN, STREAMS,
        url, streams > page.open_renewals ? streams - page.open_renewals : 0, page.open_renewals);
}

static bool await_all(struct mover *mover, uint64_t until_ms)
{
    struct other_clients *clients = &mover->work.clients;

    for (size_t i = 0; i < clients->count && mover->state.ignores_clients == 0; i++)
        if (clients->members[i].runs && !await_silence(mover, &clients->members[i], until_ms))
            return false;
    return true;
}

/* Closes the streams that decree passes on to etcd, and waits until etcd's metrics show no other
 * stream. It does nothing if the operator has chosen to ignore clients. */
bool other_clients_have_no_streams(struct mover *mover)
{
    return mover->state.ignores_clients != 0 ||
           (mover_propose(mover, MIGRATION_STREAMS, true, 0, 0, (struct kv_bytes){0}) &&
            await_all(mover, mover_now_ms(mover) + (mover->state.pause_ms / 2 < STREAMS_HELD_MS_MAX
                                                        ? mover->state.pause_ms / 2
                                                        : STREAMS_HELD_MS_MAX)));
}

bool other_clients_stay_away(struct mover *mover, uint64_t paused_at_ms)
{
    return await_all(mover, paused_at_ms + mover->state.pause_ms / 2);
}
