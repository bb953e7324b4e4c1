/* SPDX-License-Identifier: MIT */
/* takeover_plan.c -- see takeover_plan.h. */
#include "takeover_plan.h"

#include <inttypes.h>
#include <stdio.h>

#include "arithmetic.h"
#include "checksum.h"

#define CLAIM_VERSION 1u

/* ---- members ---- */

const struct takeover_member *takeover_find(const struct takeover_view *view, uint64_t id)
{
    for (uint32_t i = 0; i < view->count; i++)
        if (view->members[i].id == id)
            return &view->members[i];
    return NULL;
}

static bool is_voter_in(const struct takeover_view *view, uint64_t id)
{
    const struct takeover_member *member = takeover_find(view, id);

    return member != NULL && !member->is_learner;
}

void takeover_name(const struct takeover_view *view, const struct takeover_member *member,
                   char ret_name[static CLUSTER_NAME_BYTES])
{
    bool is_usable = cluster_name_is_valid(member->contact.name);

    for (uint32_t i = 0; i < view->count; i++)
        if (&view->members[i] != member &&
            strcmp(view->members[i].contact.name, member->contact.name) == 0)
            is_usable = false;
    if (is_usable)
        memcpy(ret_name, member->contact.name, CLUSTER_NAME_BYTES);
    else
        (void)snprintf(ret_name, CLUSTER_NAME_BYTES, "%" PRIx64, member->id);
}

void takeover_founders(const struct takeover_view *view, struct cluster_spec *ret_cluster,
                       uint64_t ret_ids[static DECREE_MEMBERS_MAX])
{
    memset(ret_cluster, 0, sizeof(*ret_cluster));
    for (uint32_t i = 0; i < view->count; i++) {
        const struct takeover_member *member = &view->members[i];
        struct cluster_member *founder = &ret_cluster->members[ret_cluster->count];

        if (member->is_learner)
            continue;
        takeover_name(view, member, founder->name);
        memcpy(founder->host, member->contact.host, sizeof(founder->host));
        founder->port = member->contact.port;
        founder->is_https = roster_contact_is_https(&member->contact);
        (void)snprintf(founder->more_urls, sizeof(founder->more_urls), "%s",
                       member->contact.urls + strcspn(member->contact.urls, ","));
        ret_ids[ret_cluster->count++] = member->id;
    }
}

static uint64_t checksum_of_number(uint64_t number, uint64_t seed)
{
    uint8_t bytes[8];
    struct writer writer;

    writer_init(&writer, bytes, sizeof(bytes));
    write_u64(&writer, number);
    return checksum(bytes, sizeof(bytes), seed);
}

uint64_t takeover_cluster_id(uint64_t etcd_cluster_id)
{
    return checksum_of_number(etcd_cluster_id, 0) | 1;
}

/* ---- the plan ---- */

struct claim_list {
    const struct takeover_claim *const *claims;
    uint32_t count;
};

static const struct takeover_claim *claim_of(struct claim_list known, uint64_t id)
{
    for (uint32_t i = 0; i < known.count; i++)
        if (known.claims[i]->member_id == id)
            return known.claims[i];
    return NULL;
}

/* Returns true if any member's claim says that the operator has declared the member `id` lost. One
 * claim is enough, so that the operator need not report the loss to every member. */
static bool is_lost(struct claim_list known, uint64_t id)
{
    for (uint32_t i = 0; i < known.count; i++)
        for (uint32_t k = 0; k < known.claims[i]->lost_count; k++)
            if (known.claims[i]->lost[k] == id)
                return true;
    return false;
}

static bool drops_writes(struct claim_list known)
{
    for (uint32_t i = 0; i < known.count; i++)
        if (known.claims[i]->drops_writes)
            return true;
    return false;
}

/* Returns true if `one` has the later database. It compares the revisions first, and then the
 * Raft indexes. Both normally give the same order. They can disagree only if the folders were
 * restored from different snapshots, or differ for another reason. */
static bool is_later(const struct takeover_claim *one, const struct takeover_claim *other)
{
    const uint64_t pairs[][2] = {{one->revision, other->revision},
                                 {one->covered, other->covered},
                                 {one->commit, other->commit},
                                 {one->last_term, other->last_term},
                                 {one->last_index, other->last_index}};

    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++)
        if (pairs[i][0] != pairs[i][1])
            return pairs[i][0] > pairs[i][1];
    return one->member_id < other->member_id;
}

static const struct takeover_claim *find_source(struct claim_list known)
{
    const struct takeover_claim *source = NULL;

    for (uint32_t i = 0; i < known.count; i++) {
        const struct takeover_claim *claim = known.claims[i];

        if (is_voter_in(&claim->view, claim->member_id) && !is_lost(known, claim->member_id) &&
            (source == NULL || is_later(claim, source)))
            source = claim;
    }
    return source;
}

/* A count of the voters that the source lists. The source is the claim of the member with the
 * latest database. */
struct voters {
    uint32_t count, lost;
    uint32_t unheard; /* a bit for each voter without a claim */
    uint32_t heard_count;
    const struct takeover_claim *heard[DECREE_MEMBERS_MAX];
};

static void count_voters(struct claim_list known, const struct takeover_view *view,
                         struct voters *ret_voters)
{
    *ret_voters = (struct voters){0};
    for (uint32_t i = 0; i < view->count; i++) {
        const struct takeover_claim *claim = claim_of(known, view->members[i].id);

        if (view->members[i].is_learner)
            continue;
        ret_voters->count++;
        if (is_lost(known, view->members[i].id))
            ret_voters->lost++;
        else if (claim == NULL)
            ret_voters->unheard |= 1u << i;
        else
            ret_voters->heard[ret_voters->heard_count++] = claim;
    }
}

/* Returns the last index of this member's Raft log that may hold a write which `source` lacks.
 * That is normally the end of the log. It is 0 if the log ends in an earlier term than
 * source->covered_term, because a later leader has then replaced any entries that `source`
 * lacks. */
static uint64_t live_end(const struct takeover_claim *claim, const struct takeover_claim *source)
{
    return claim->last_term < source->covered_term ? 0 : claim->last_index;
}

/* Returns an index of etcd's Raft log after which no entry can have been acknowledged to a
 * client. */
static uint64_t acknowledged_bound(const struct voters *voters, const struct takeover_claim *source)
{
    uint64_t committed = 0, stored = 0;

    for (uint32_t i = 0; i < voters->heard_count; i++) {
        uint64_t end = live_end(voters->heard[i], source);
        uint32_t holders = voters->lost;

        for (uint32_t k = 0; k < voters->heard_count; k++)
            holders += live_end(voters->heard[k], source) >= end;
        if (holders > voters->count / 2)
            stored = max_u64(stored, end);
        committed = max_u64(committed, voters->heard[i]->commit);
    }
    return max_u64(committed, stored);
}

/* Counts the writes that are missing in the source, the etcd database with which the new cluster
 * begins. The number is exact if the source's own log has them all, and otherwise an upper
 * bound. */
static uint64_t count_dropped(const struct voters *voters, const struct takeover_claim *source)
{
    uint64_t bound = acknowledged_bound(voters, source), dropped = 0;

    for (uint32_t i = 0; i < voters->heard_count; i++) {
        const struct takeover_claim *claim = voters->heard[i];
        uint64_t first = max_u64(claim->missing.first, source->covered + 1);
        uint64_t last = min_u64(min_u64(claim->missing.last, live_end(claim, source)), bound);
        uint64_t count = bound <= claim->commit ? claim->missing.committed : claim->missing.count;

        if (first <= last)
            dropped = max_u64(dropped, min_u64(count, last - first + 1));
    }
    return dropped;
}

static uint64_t digest_of(const struct takeover_claim *source)
{
    uint64_t digest = checksum(source->sum, TAKEOVER_SUM_BYTES, 0);

    for (uint32_t i = 0; i < source->view.count; i++) {
        const struct takeover_member *member = &source->view.members[i];

        digest = checksum(member->contact.name, strlen(member->contact.name),
                          checksum_of_number(member->id, digest + member->is_learner));
    }
    return digest | 1;
}

static int refuse_takeover(struct takeover_plan *plan, enum refusal_kind kind, uint64_t first,
                           uint64_t second)
{
    plan->refusal.numbers[0] = first;
    plan->refusal.numbers[1] = second;
    return start_refuse(&plan->refusal, kind);
}

/* ---- comparing the voters ---- */

enum likeness { LIKENESS_EQUAL = 1, LIKENESS_UNKNOWN, LIKENESS_DIFFERENT };

static const struct takeover_key_sum *key_sum_at(const struct takeover_claim *claim,
                                                 uint64_t revision)
{
    for (uint32_t i = 0; i < claim->key_sums.count; i++)
        if (claim->key_sums.all[i].revision == revision)
            return &claim->key_sums.all[i];
    return NULL;
}

static enum likeness compare_claims(const struct takeover_claim *one,
                                    const struct takeover_claim *other)
{
    const struct takeover_claim *low = one->revision < other->revision ? one : other;
    const struct takeover_claim *high = low == one ? other : one;
    const struct takeover_key_sum *first = key_sum_at(low, low->revision);
    const struct takeover_key_sum *second = key_sum_at(high, low->revision);

    if (memcmp(one->sum, other->sum, TAKEOVER_SUM_BYTES) == 0)
        return LIKENESS_EQUAL;
    /* A member that has made fewer revisions of the same Raft entries does not merely lag. */
    if (high->compares && low->revision < high->revision && low->covered >= high->applied)
        return LIKENESS_DIFFERENT;
    if (first == NULL || second == NULL || first->sum == 0 || second->sum == 0)
        return LIKENESS_UNKNOWN;
    return first->sum == second->sum ? LIKENESS_EQUAL : LIKENESS_DIFFERENT;
}

/* Lists the revisions at which a voter is compared. Returns true if its claim lacks one. */
static bool lacks_key_sums(const struct voters *voters, const struct takeover_claim *claim,
                           struct takeover_key_sums *ret_wanted)
{
    bool lacks = false;

    *ret_wanted = (struct takeover_key_sums){0};
    for (uint32_t i = 0; i < voters->heard_count && claim->compares; i++) {
        const struct takeover_claim *other = voters->heard[i];
        uint64_t revision = min_u64(claim->revision, other->revision);

        if (!other->compares || memcmp(claim->sum, other->sum, TAKEOVER_SUM_BYTES) == 0)
            continue;
        ret_wanted->all[ret_wanted->count++].revision = revision;
        lacks |= key_sum_at(claim, revision) == NULL;
    }
    return lacks;
}

/* Returns a bit for each of voters->heard that has this likeness to `claim`. */
static uint32_t voters_with(const struct voters *voters, const struct takeover_claim *claim,
                            enum likeness likeness)
{
    uint32_t set = 0;

    for (uint32_t i = 0; i < voters->heard_count; i++)
        set |= (uint32_t)(compare_claims(claim, voters->heard[i]) == likeness) << i;
    return set;
}

/* Returns the number of the names. */
static uint32_t name_voters(const struct voters *voters, const struct takeover_view *view,
                            uint32_t set, char ret_names[static TAKEOVER_NAMES_BYTES])
{
    char name[CLUSTER_NAME_BYTES];
    uint32_t count = 0;
    size_t size = 0;

    for (uint32_t i = 0; i < voters->heard_count && size < TAKEOVER_NAMES_BYTES; i++) {
        if ((set >> i & 1) == 0)
            continue;
        takeover_name(view, takeover_find(view, voters->heard[i]->member_id), name);
        size += (size_t)snprintf(ret_names + size, TAKEOVER_NAMES_BYTES - size, "%s%s",
                                 count++ > 0 ? "," : "", name);
    }
    return count;
}

/* Refuses the takeover if two voters differ. The refusal offers to give up the smaller side. A
 * voter that has stopped before the others parted is on neither side. */
static int check_likeness(const struct voters *voters, struct takeover_plan *plan)
{
    const struct takeover_view *view = &plan->source->view;
    uint32_t one = 0, other = 0;
    bool is_one_larger;

    (void)name_voters(voters, view, voters_with(voters, plan->source, LIKENESS_UNKNOWN),
                      plan->uncompared);
    for (uint32_t i = 0; i < voters->heard_count && one == 0; i++)
        one = voters_with(voters, voters->heard[i], LIKENESS_DIFFERENT);
    if (one == 0)
        return 0;
    for (uint32_t i = 0; i < voters->heard_count; i++)
        if ((one >> i & 1) != 0)
            other |= voters_with(voters, voters->heard[i], LIKENESS_DIFFERENT) & ~one;
    is_one_larger = name_voters(voters, view, one, plan->sides[0]) >
                    name_voters(voters, view, other, plan->sides[1]);
    plan->refusal.other = plan->sides[is_one_larger];
    plan->refusal.detail = plan->sides[!is_one_larger];
    return refuse_takeover(plan, REFUSAL_ETCD_DIFFERS, 0, 0);
}

/* ---- the decision ---- */

static int plan_founding(struct claim_list known, const struct voters *voters,
                         struct takeover_plan *plan)
{
    const struct takeover_view *view = &plan->source->view;
    int error;

    for (uint32_t i = 0; i < voters->heard_count; i++)
        if (lacks_key_sums(voters, voters->heard[i], &plan->wanted))
            plan->awaited |= 1u << (takeover_find(view, voters->heard[i]->member_id) -
                                    view->members);
    plan->step = lacks_key_sums(voters, known.claims[0], &plan->wanted) ? TAKEOVER_COMPARE
                                                                        : TAKEOVER_HEAR;
    if (plan->awaited != 0)
        return 0;
    error = check_likeness(voters, plan);
    if (error != 0)
        return error;
    plan->dropped = count_dropped(voters, plan->source);
    if (plan->dropped > 0 && !drops_writes(known))
        return refuse_takeover(plan, REFUSAL_ETCD_WRITES_MISSING, plan->dropped, 0);
    plan->digest = digest_of(plan->source);
    for (uint32_t i = 0; i < voters->heard_count; i++)
        if (voters->heard[i]->ready != plan->digest)
            plan->awaited |= 1u << (takeover_find(view, voters->heard[i]->member_id) -
                                    view->members);
    plan->step = known.claims[0]->ready != plan->digest ? TAKEOVER_PREPARE
                 : plan->awaited != 0                   ? TAKEOVER_WAIT
                                                        : TAKEOVER_FOUND;
    return 0;
}

int takeover_decide(const struct takeover_claim *const *claims, uint32_t count,
                    bool is_alone_for_long, struct takeover_plan *ret_plan)
{
    const struct claim_list known = {claims, count};
    const struct takeover_claim *own = claims[0], *source = find_source(known);
    struct voters voters;

    *ret_plan = (struct takeover_plan){.step = TAKEOVER_JOIN, .source = source};
    if (source == NULL || is_lost(known, own->member_id))
        return 0;
    count_voters(known, &source->view, &voters);
    if (voters.count - voters.lost <= voters.count / 2 && own->lost_count > 0)
        return refuse_takeover(ret_plan, REFUSAL_ETCD_MINORITY, voters.count - voters.lost,
                               voters.count);
    if (voters.unheard != 0 && is_alone_for_long && own->missing.committed > 0 && own->ready == 0 &&
        !own->drops_writes)
        return refuse_takeover(ret_plan, REFUSAL_ETCD_WRITES_MISSING, own->missing.count, 0);
    if (voters.unheard != 0 || voters.heard_count <= voters.count / 2) {
        ret_plan->step = TAKEOVER_HEAR;
        ret_plan->awaited = voters.unheard;
        return 0;
    }
    if (takeover_find(&source->view, own->member_id) == NULL)
        return refuse_takeover(ret_plan, REFUSAL_ETCD_REMOVED, 0, 0);
    return is_voter_in(&source->view, own->member_id) ? plan_founding(known, &voters, ret_plan) : 0;
}

/* ---- bytes ---- */

void takeover_view_write(const struct takeover_view *view, struct writer *writer)
{
    write_varint(writer, view->count);
    for (uint32_t i = 0; i < view->count; i++) {
        write_varint(writer, view->members[i].id);
        write_varint(writer, view->members[i].is_learner);
        roster_contact_write(&view->members[i].contact, writer);
    }
}

bool takeover_view_read(struct reader *reader, struct takeover_view *view)
{
    uint64_t count = read_varint(reader), before = 0;

    if (count > DECREE_MEMBERS_MAX)
        return false;
    view->count = (uint32_t)count;
    for (uint32_t i = 0; i < view->count; i++) {
        view->members[i].id = read_varint(reader);
        view->members[i].is_learner = read_varint(reader) != 0;
        if (view->members[i].id <= before ||
            !roster_contact_read(reader, &view->members[i].contact))
            return false;
        before = view->members[i].id;
    }
    return !reader->failed;
}

/* clang-format off */
#define CLAIM_NUMBERS(X) \
    X(cluster_id) X(member_id) X(revision) X(covered) X(covered_term) X(commit) X(last_index) X(last_term) \
    X(missing.first) X(missing.last) X(missing.count) X(missing.committed)
#define WRITE_NUMBER(field) write_varint(writer, claim->field);
#define READ_NUMBER(field) claim->field = read_varint(reader);
/* clang-format on */

void takeover_claim_write(const struct takeover_claim *claim, struct writer *writer)
{
    write_varint(writer, CLAIM_VERSION);
    CLAIM_NUMBERS(WRITE_NUMBER)
    write_varint(writer, claim->drops_writes ? 2u : 0u);
    write_bytes(writer, claim->sum, TAKEOVER_SUM_BYTES);
    write_varint(writer, claim->base_bytes);
    write_varint(writer, claim->ready);
    write_varint(writer, claim->lost_count);
    for (uint32_t i = 0; i < claim->lost_count; i++)
        write_varint(writer, claim->lost[i]);
    takeover_view_write(&claim->view, writer);
}

bool takeover_claim_read(struct reader *reader, struct takeover_claim *claim)
{
    uint64_t flags, lost_count;
    const uint8_t *sum;

    if (read_varint(reader) != CLAIM_VERSION)
        return false;
    CLAIM_NUMBERS(READ_NUMBER)
    flags = read_varint(reader);
    sum = read_bytes(reader, TAKEOVER_SUM_BYTES);
    claim->base_bytes = read_varint(reader);
    claim->ready = read_varint(reader);
    lost_count = read_varint(reader);
    if (reader->failed || lost_count > DECREE_MEMBERS_MAX || claim->base_bytes < TAKEOVER_SUM_BYTES)
        return false;
    claim->drops_writes = (flags & 2) != 0;
    memcpy(claim->sum, sum, TAKEOVER_SUM_BYTES);
    claim->lost_count = (uint32_t)lost_count;
    for (uint32_t i = 0; i < claim->lost_count; i++)
        claim->lost[i] = read_varint(reader);
    return takeover_view_read(reader, &claim->view);
}

void takeover_key_sums_write(const struct takeover_claim *claim, struct writer *writer)
{
    write_varint(writer, claim->applied);
    write_varint(writer, claim->key_sums.count);
    for (uint32_t i = 0; i < claim->key_sums.count; i++) {
        write_varint(writer, claim->key_sums.all[i].revision);
        write_varint(writer, claim->key_sums.all[i].sum);
    }
}

bool takeover_key_sums_read(struct reader *reader, struct takeover_claim *claim)
{
    uint64_t count;

    claim->key_sums.count = 0;
    claim->compares = reader_left(reader) > 0;
    if (!claim->compares)
        return true;
    claim->applied = read_varint(reader);
    count = read_varint(reader);
    if (count > DECREE_MEMBERS_MAX)
        return false;
    claim->key_sums.count = (uint32_t)count;
    for (uint32_t i = 0; i < count; i++) {
        claim->key_sums.all[i].revision = read_varint(reader);
        claim->key_sums.all[i].sum = read_varint(reader);
    }
    return !reader->failed;
}
