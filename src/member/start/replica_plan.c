/* SPDX-License-Identifier: MIT */
/* replica_plan.c -- the decisions of --auto-join; see replica_plan.h. */
#include "replica_plan.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define NAMES_BYTES 400u
/* A replica asks the others in rounds. A request to found the cluster is valid for this many
 * rounds: the one in which it arrives, and the next. */
#define REQUEST_ROUNDS 2u

/* ---- names and addresses ---- */

static int replica_expand(const char *pattern, uint32_t number, struct cluster_member *ret_entry,
                          char *error_text)
{
    char text[CLUSTER_ENTRY_BYTES];
    struct cluster_spec spec;
    size_t size = 0;
    int error;

    /* `text` is large enough, because the replica's number is not longer than the placeholder
     * REPLICA_PLACEHOLDER that it replaces. */
    assert(strlen(pattern) < sizeof(text));
    for (const char *at = pattern; *at != '\0';) {
        if (strncmp(at, REPLICA_PLACEHOLDER, strlen(REPLICA_PLACEHOLDER)) == 0) {
            size += (size_t)snprintf(text + size, sizeof(text) - size, "%u", number);
            at += strlen(REPLICA_PLACEHOLDER);
        } else {
            text[size++] = *at++;
        }
    }
    text[size] = '\0';
    error = cluster_spec_parse(&spec, text, false, error_text);
    if (error == 0)
        *ret_entry = spec.members[0];
    return error;
}

int replicas_parse(struct replicas *ret_replicas, const char *pattern, uint32_t count,
                   char *error_text)
{
    const char *equals = strchr(pattern, '='), *placeholder = strstr(pattern, REPLICA_PLACEHOLDER);
    struct cluster_spec *all = &ret_replicas->all;

    assert(count >= 1 && count <= DECREE_MEMBERS_MAX);
    if (equals == NULL || placeholder == NULL || placeholder > equals ||
        strstr(equals, REPLICA_PLACEHOLDER) == NULL || strchr(pattern, ',') != NULL ||
        strlen(pattern) >= CLUSTER_ENTRY_BYTES)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "'%.200s' must be one NAME=HOST:PORT, with {n} for the number in both name and address, "
            "such as db-{n}=db-{n}.peers:2380",
            pattern);
    for (all->count = 0; all->count < DECREE_MEMBERS_MAX; all->count++)
        if (replica_expand(pattern, all->count, &all->members[all->count], error_text) != 0)
            break;
    if (all->count < count)
        return DECREE_INVALID;
    ret_replicas->count = count;
    return 0;
}

static bool replica_is_at(const struct cluster_member *entry, const struct roster_member *member)
{
    return entry->port == member->contact.port &&
           strcasecmp(entry->host, member->contact.host) == 0;
}

/* Returns the replica at the member's address as a set with one bit, or 0 if no replica is
 * there. */
static uint32_t replica_of(const struct replicas *replicas, const struct roster_member *member)
{
    for (uint32_t i = 0; i < replicas->all.count; i++)
        if (replica_is_at(&replicas->all.members[i], member))
            return 1u << i;
    return 0;
}

/* Returns the member that has the replica's address. A replaced member counts only if its successor
 * has been removed again. */
static const struct roster_member *replica_find(const struct cluster_member *entry,
                                                const struct roster *roster)
{
    const struct roster_member *found = NULL;

    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *member = &roster->members[i];

        if ((member->flags & ROSTER_REMOVED) == 0 && replica_is_at(entry, member) &&
            (found == NULL || (member->flags & ROSTER_REPLACED) == 0))
            found = member;
    }
    return found;
}

static bool replica_may_take(const struct roster_member *member)
{
    return member != NULL &&
           (member->flags & (ROSTER_VOTER | ROSTER_STARTED | ROSTER_REPLACED)) == 0;
}

/* ---- bytes ---- */

size_t replica_notice_write(const struct replicas *replicas, uint32_t number, char *ret_text)
{
    const struct cluster_member *entry = &replicas->all.members[number];
    char address[CLUSTER_ADDRESS_BYTES];

    assert(number < replicas->all.count);
    cluster_address_write(entry->host, entry->port, false, address);
    return (size_t)snprintf(ret_text, REPLICA_NOTICE_BYTES, "no data: %s=%s\n", entry->name,
                            address);
}

bool replica_notice_is(const struct replicas *replicas, uint32_t number, const uint8_t *data,
                       size_t size)
{
    char notice[REPLICA_NOTICE_BYTES];

    return size == replica_notice_write(replicas, number, notice) &&
           memcmp(data, notice, size) == 0;
}

bool replica_query_parse(const struct replicas *replicas, const char *query, size_t size,
                         uint32_t *ret_number)
{
    for (uint32_t number = 0; number < replicas->all.count; number++) {
        char text[sizeof(REPLICA_QUERY) + 10];

        if (size == (size_t)snprintf(text, sizeof(text), REPLICA_QUERY "%u", number) &&
            memcmp(query, text, size) == 0) {
            *ret_number = number;
            return true;
        }
    }
    return false;
}

/* ---- a round of questions ---- */

static uint32_t replicas_below(const struct replicas *replicas, uint32_t end)
{
    return (1u << (end < replicas->all.count ? end : replicas->all.count)) - 1;
}

/* `decree recover` leaves a roster without ROSTER_PINNED members. Only a running cluster pins
 * members, so a recovered cluster without pinned members has never started. */
bool replica_round_has_new_store(const struct replica_round *round)
{
    const struct roster *own = round->own;

    return own != NULL && own->former != 0 && own->identity != round->started_store &&
           roster_set(own, ROSTER_PINNED) == 0;
}

static bool round_may_begin_store(const struct replica_round *round)
{
    return round->own == NULL || replica_round_has_new_store(round);
}

static uint32_t round_everyone(const struct replica_round *round)
{
    return replicas_below(round->replicas, round->replicas->count) |
           replicas_below(round->replicas, round_may_begin_store(round) ? round->awaited : 0);
}

uint32_t replica_round_awaited(const struct replica_round *round)
{
    if (round->awaited == 0 || !round_may_begin_store(round))
        return round->awaited;
    return 32u - (uint32_t)__builtin_clz(round_everyone(round) | round->known);
}

/* Returns the set that consists of this replica and the replicas that its roster lists. */
static uint32_t round_own_replicas(const struct replica_round *round)
{
    uint32_t listed = 1u << round->self;

    for (uint32_t i = 0; round->own != NULL && i < round->own->count; i++)
        if ((round->own->members[i].flags & ROSTER_REMOVED) == 0)
            listed |= replica_of(round->replicas, &round->own->members[i]);
    return listed;
}

/* Returns true if this replica has data, and its roster lists a majority of the replicas. */
static bool round_has_majority(const struct replica_round *round)
{
    uint32_t everyone = round_everyone(round);

    return round->own != NULL &&
           2 * membership_size(round_own_replicas(round) & everyone) > membership_size(everyone);
}

/* Returns the set of replicas whose answers this replica waits for. */
static uint32_t round_needed(const struct replica_round *round)
{
    bool asks_first = round->needs_request && round->self != 0 && round->own != NULL &&
                      round->own->identity != 0;
    uint32_t first = asks_first ? 1u : 0;

    if (round->is_requester)
        return round_everyone(round);
    if (round_has_majority(round))
        return first;
    return first | ((round_everyone(round) | round->known) & ~round_own_replicas(round));
}

bool replica_round_is_due(const struct replica_round *round)
{
    assert(round->own != NULL);
    return round_needed(round) != 0;
}

void replica_round_hear_query(struct replica_round *round, const char *query, size_t size)
{
    if (size == strlen(REPLICA_FOUND_QUERY) && memcmp(query, REPLICA_FOUND_QUERY, size) == 0)
        round->request_rounds = REQUEST_ROUNDS;
}

uint32_t replica_round_begin(struct replica_round *round)
{
    uint32_t beyond = replicas_below(round->replicas, round->replicas->count + REPLICAS_BEYOND);

    round->is_last = round->self == 0 && round->own == NULL && !round->is_requester &&
                     (round_needed(round) & ~round->empty) == 0;
    round->request_rounds -= round->request_rounds > 0;
    round->empty = round->members = round->foreign = 0;
    round->peers.latest.count = 0;
    memset(round->failures, 0, sizeof(round->failures));
    return round_needed(round) | (round->is_last ? beyond & ~1u : 0);
}

/* Records why a replica has not answered. Double quotes are replaced, because a log line shows the
 * text between quotes. */
void replica_round_miss(struct replica_round *round, uint32_t number, const char *failure)
{
    char *text = round->failures[number];

    (void)snprintf(text, REPLICA_FAILURE_BYTES, "%s", failure);
    for (; *text != '\0'; text++)
        if (*text == '"')
            *text = '\'';
}

/* Returns true if the roster in round->answer is that of this replica's own cluster. A founder that
 * has stopped early may not have stored the cluster's identity. Such a founder recognizes its
 * cluster's roster because that roster lists the id of the founder's data directory. */
static bool round_answer_is_own(const struct replica_round *round)
{
    for (uint32_t i = 0; round->own->identity == 0 && i < round->answer.count; i++)
        if (round->answer.members[i].folder == round->folder)
            return true;
    return round->answer.identity == round->own->identity;
}

/* Checks a replica's answer, and records it. The check is needed because an outdated host name may
 * lead to any program, even to another replica or to a member of another cluster. */
void replica_round_hear(struct replica_round *round, uint32_t number, const uint8_t *data,
                        size_t size)
{
    const struct start_settings joining = {.cluster = &round->replicas->all, .join = true};
    uint32_t listed = 0;

    if (replica_notice_is(round->replicas, number, data, size)) {
        round->empty |= 1u << number;
        return;
    }
    if (roster_decode(data, size, &round->answer))
        for (uint32_t i = 0; i < round->answer.count; i++)
            listed |= replica_of(round->replicas, &round->answer.members[i]);
    if (listed == 0) {
        replica_round_miss(round, number, "the program at its address is not this replica");
        return;
    }
    /* This may be the founder of the asker's own cluster, which has not stored the identity yet. */
    if (round->own != NULL && round->answer.identity == 0 &&
        (round_own_replicas(round) >> number & 1) != 0) {
        replica_round_miss(round, number, "its store has no identity yet");
        return;
    }
    round->known |= listed;
    round->members |= 1u << number;
    if (round->own != NULL && !round_answer_is_own(round))
        round->foreign |= 1u << number;
    start_hear(&joining, &round->answer, &round->peers);
}

/* Writes the names of the replicas in `set` into `text`, a buffer of NAMES_BYTES, and returns it.
 * Names that do not fit are cut off. */
static const char *round_names(const struct replica_round *round, uint32_t set, char *text)
{
    size_t used = 0;

    text[0] = '\0';
    for (; set != 0 && used < NAMES_BYTES; set &= set - 1)
        used += (size_t)snprintf(text + used, NAMES_BYTES - used, "%s%s", used > 0 ? ", " : "",
                                 round->replicas->all.members[__builtin_ctz(set)].name);
    return text;
}

static enum replica_step round_wait_for(const struct replica_round *round, uint32_t silent,
                                        const char *why, char *reason)
{
    char names[NAMES_BYTES];

    assert(silent != 0);
    (void)snprintf(reason, SENTENCE_BYTES, "%s; no answer from %s (%s)", why,
                   round_names(round, silent, names), round->failures[__builtin_ctz(silent)]);
    return REPLICA_WAIT;
}

static enum replica_step round_without_cluster(const struct replica_round *round, char *reason)
{
    uint32_t silent = round_needed(round) & ~round->empty;

    if (silent != 0)
        return round_wait_for(
            round, silent,
            "no cluster answers, and a new one begins only when all replicas have answered that they have no data",
            reason);
    if (round->is_last &&
        (!round->needs_request || round->is_restored || round->request_rounds > 0))
        return REPLICA_FOUND;
    if (round->is_last) {
        (void)snprintf(
            reason, SENTENCE_BYTES,
            "no replica has data, and nobody requests an empty cluster. If the data are lost, restore a backup. To "
            "begin empty, use --request-founding. In the Helm chart, set newStoreRevision; with Argo CD or `helm "
            "template`, run `kubectl create job NAME-found-1 --from=cronjob/NAME-found`");
        return REPLICA_WAIT;
    }
    (void)snprintf(reason, SENTENCE_BYTES, "no replica has data, so %s will found the cluster%s",
                   round->replicas->all.members[0].name,
                   round->needs_request ? " if that is requested; see its log" : "");
    return REPLICA_WAIT;
}

/* Returns true if a quorum of the voters has answered. A minority is not enough, because its roster
 * may be outdated. That roster could offer a member id that this replica used before it lost its
 * data. Voters that are not replicas cannot be asked. */
static bool round_hears_quorum(const struct replica_round *round, char *reason)
{
    const struct roster *roster = &round->peers.latest;
    uint32_t voters = roster_set(roster, ROSTER_VOTER), present = 0, silent = 0, lost = 0;
    uint32_t need = roster_quorums_need(roster->quorums, membership_size(voters));
    char why[NAMES_BYTES];

    for (uint32_t rest = voters; rest != 0; rest &= rest - 1) {
        const struct roster_member *voter = &roster->members[__builtin_ctz(rest)];
        uint32_t replica = replica_of(round->replicas, voter);

        if ((voter->flags & ROSTER_REPLACED) != 0 ||
            (replica & (round->empty | 1u << round->self)) != 0)
            lost++;
        else if (replica == 0 || (replica & round->members) != 0)
            present++;
        else
            silent |= replica;
    }
    if (present >= need)
        return true;
    (void)snprintf(why, sizeof(why),
                   "the cluster needs %u of its %u voters to admit a replica, and has %u", need,
                   membership_size(voters), present);
    if (membership_size(voters) - lost >= need)
        (void)round_wait_for(round, silent, why, reason);
    else
        (void)snprintf(
            reason, SENTENCE_BYTES,
            "%s, because %u lost their data; bring the data back, restore a backup, or run `decree recover` on "
            "a replica that has data",
            why, lost);
    return false;
}

static enum replica_step round_with_data(const struct replica_round *round, char *reason)
{
    uint32_t silent = round_needed(round) & ~(round->empty | round->members);
    bool needs_all = (round->awaited != 0 || round->needs_request) && round_may_begin_store(round);
    char names[NAMES_BYTES];

    if (round->foreign != 0) {
        (void)snprintf(
            reason, SENTENCE_BYTES,
            "another store than that of this replica is at %s; empty those replicas to keep this store, or this "
            "replica to keep theirs",
            round_names(round, round->foreign, names));
        return REPLICA_WAIT;
    }
    if (silent == 0 || (!needs_all && round->waited_ms >= REPLICA_PATIENCE_MS))
        return REPLICA_JOIN;
    if (round_has_majority(round))
        return round_wait_for(round, silent, "the first replica may have another store", reason);
    return round_wait_for(
        round, silent,
        "most replicas are no members of this one's cluster, so they must answer that they have no other store",
        reason);
}

/* Decides the next step of the program that asks a replica to found the cluster. The program ends
 * only once the cluster has an identity, because a founder that stops earlier may have to found the
 * cluster again. */
static enum replica_step round_of_requester(const struct replica_round *round, char *reason)
{
    uint32_t silent = round_needed(round) & ~(round->empty | round->members);

    if (round->members != 0 && round->peers.latest.identity != 0)
        return REPLICA_JOIN;
    if (silent != 0)
        return round_wait_for(round, silent, "the founding needs all replicas", reason);
    if (round->only_looks && round->members == 0)
        return REPLICA_ALL_EMPTY;
    (void)snprintf(reason, SENTENCE_BYTES, "%s is asked to found the cluster",
                   round->replicas->all.members[0].name);
    return REPLICA_WAIT;
}

enum replica_step replica_round_decide(const struct replica_round *round, char *reason)
{
    char names[NAMES_BYTES];

    if (round->is_requester)
        return round_of_requester(round, reason);
    if (round->own != NULL)
        return round_with_data(round, reason);
    if (round->members == 0)
        return round_without_cluster(round, reason);
    if (round->is_restored) {
        (void)snprintf(
            reason, SENTENCE_BYTES,
            "this replica was restored from a snapshot, but a cluster runs at %s; empty all other replicas to "
            "begin with the snapshot, or this one to join that cluster",
            round_names(round, round->members, names));
        return REPLICA_WAIT;
    }
    if (!round_hears_quorum(round, reason))
        return REPLICA_WAIT;
    if (replica_may_take(
            replica_find(&round->replicas->all.members[round->self], &round->peers.latest)))
        return REPLICA_JOIN;
    (void)snprintf(
        reason, SENTENCE_BYTES,
        "the cluster has not admitted this replica yet; its leader needs the same --auto-join, and logs why it "
        "refuses");
    return REPLICA_WAIT;
}

/* ---- the leader ---- */

bool replica_plan_change(const struct replicas *replicas, uint32_t number,
                         const struct roster *roster, uint32_t heard_seats,
                         struct roster_change *ret_change)
{
    const struct cluster_member *entry = &replicas->all.members[number];
    const struct roster_member *member = replica_find(entry, roster);

    assert(number < replicas->all.count);
    if (replica_may_take(member) ||
        (member != NULL && (heard_seats & roster_seat_bit(member->id)) != 0))
        return false;
    *ret_change = (struct roster_change){.kind = member == NULL ? ROSTER_ADD : ROSTER_REPLACE,
                                         .target_id = member == NULL ? 0 : member->id,
                                         .auto_promote = true,
                                         .strict = true,
                                         .count = 1};
    cluster_member_contact(entry, &ret_change->contacts[0]);
    return true;
}
