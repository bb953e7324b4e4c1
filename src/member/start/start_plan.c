/* SPDX-License-Identifier: MIT */
/* start_plan.c -- decides how a member starts, or why it must not; see start_plan.h. */
#include "start_plan.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "bytes.h"
#include "checksum.h"
#include "prng.h"

#define GONE (ROSTER_REMOVED | ROSTER_REPLACED)

/* ---- refusals ---- */

static int refuse_counts(struct start_refusal *refusal, enum refusal_kind kind, uint64_t first,
                         uint64_t second, uint64_t third)
{
    refusal->numbers[0] = first;
    refusal->numbers[1] = second;
    refusal->numbers[2] = third;
    return start_refuse(refusal, kind);
}

int start_check_place(struct start_refusal *refusal, const struct start_place *place)
{
    if (place->has_two_states)
        return start_refuse(refusal, REFUSAL_TWO_STATES);
    if (place->is_of_program)
        return start_refuse(refusal, REFUSAL_OF_PROGRAM);
    if (place->has_only_remains)
        return start_refuse(refusal, REFUSAL_REMAINS);
    if (place->has_partial_base && !place->has_identity && !place->has_base)
        return start_refuse(refusal, REFUSAL_RESTORE_INCOMPLETE);
    if (place->is_half_removed)
        return start_refuse(refusal, REFUSAL_HALF_REMOVED);
    if (place->lacks_journal)
        return start_refuse(refusal, REFUSAL_JOURNAL_ELSEWHERE);
    if (place->has_stray_journal)
        return start_refuse(refusal, REFUSAL_STRAY_JOURNAL);
    if (place->is_dangling)
        return start_refuse(refusal, REFUSAL_DANGLING_LINK);
    if (place->is_file)
        return start_refuse(refusal, REFUSAL_NOT_A_FOLDER);
    if (!place->is_forbidden)
        return 0;
    return refuse_counts(refusal, REFUSAL_FOLDER_FORBIDDEN, place->user, place->owner, place->mode);
}

int start_refuse_file(struct start_refusal *refusal, const struct store_error *error)
{
    static const enum refusal_kind kinds[] = {REFUSAL_LOCKED, REFUSAL_NEWER_FORMAT,
                                              REFUSAL_STRAY_FILE, REFUSAL_DAMAGED};
    int number = error->code == DECREE_IO ? error->system_errno : 0;

    refusal->cause = error->code;
    refusal->detail = error->text[0] != '\0' ? error->text : decree_error_text(error->code);
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
        if (start_refuse(refusal, kinds[i]) == error->code)
            return error->code;
    if (number == EACCES || number == EPERM || number == EROFS)
        return start_refuse(refusal, REFUSAL_FILE_FORBIDDEN);
    return start_refuse(refusal, store_errno_is_full(number) ? REFUSAL_NO_SPACE : REFUSAL_FAILED);
}

int start_refuse_fate(struct start_refusal *refusal, enum engine_fate fate, bool is_repaired_next)
{
    bool has_folder = refusal->folder != NULL;
    const enum refusal_kind kinds[] = {
        [ENGINE_FATE_REMOVED] = REFUSAL_REMOVED,
        [ENGINE_FATE_EMPTIED] = has_folder ? REFUSAL_EMPTIED : REFUSAL_FORGOTTEN,
        [ENGINE_FATE_FOREIGN] = REFUSAL_FOREIGN,
        [ENGINE_FATE_SUPERSEDED] = REFUSAL_SUPERSEDED,
        [ENGINE_FATE_OUTDATED] = REFUSAL_OUTDATED,
        [ENGINE_FATE_DIVERGED] = has_folder && is_repaired_next ? REFUSAL_DIVERGED
                                                                : REFUSAL_DIVERGED_FOR_GOOD,
        [ENGINE_FATE_ROTTEN] = REFUSAL_ROTTEN};

    assert(fate < sizeof(kinds) / sizeof(kinds[0]));
    return start_refuse(refusal, kinds[fate]);
}

static int refuse_version(struct start_refusal *refusal, enum refusal_kind kind, uint32_t version,
                          struct version_range range)
{
    refusal->numbers[0] = version;
    refusal->numbers[1] = range.oldest;
    refusal->numbers[2] = range.newest;
    return start_refuse(refusal, kind);
}

int start_refuse_machine(struct start_refusal *refusal, const struct machine_trouble *trouble)
{
    if (trouble->kind < MACHINE_FAILS)
        return 0;
    if (trouble->kind == MACHINE_UNFIT)
        return refuse_version(refusal,
                              trouble->version > trouble->range.newest ? REFUSAL_VERSION_TOO_NEW
                                                                       : REFUSAL_VERSION_TOO_OLD,
                              trouble->version, trouble->range);
    refusal->cause = trouble->error;
    refusal->detail = trouble->text;
    refusal->numbers[0] = trouble->slot;
    if (trouble->kind == MACHINE_REPLAY_DIFFERS)
        return start_refuse(refusal, REFUSAL_REPLAY_DIFFERS);
    if (trouble->kind == MACHINE_FILES_DIFFER)
        return start_refuse(refusal, REFUSAL_FILES_DIFFER);
    return start_refuse(refusal, trouble->kind == MACHINE_FAILS     ? REFUSAL_MACHINE_FAILS
                                 : trouble->kind == MACHINE_FOREIGN ? REFUSAL_MACHINE_FOREIGN
                                                                    : REFUSAL_MACHINE_FORKED);
}

/* Refuses a start because the file "identity" or "members" cannot be read. Without these two files,
 * a member cannot ask for its own repair. */
static int refuse_unreadable(struct start_refusal *refusal, const struct store_error *error)
{
    int code = start_refuse_file(refusal, error);

    return code == DECREE_CORRUPT ? start_refuse(refusal, REFUSAL_OWNER_UNKNOWN) : code;
}

/* ---- addresses ---- */

static const char *canonical_host(const char *host)
{
    return strcasecmp(host, "localhost") == 0 ? "127.0.0.1" : host;
}

static bool entry_is_at(const struct cluster_member *entry, const char *host, uint16_t port)
{
    return entry->port == port &&
           strcasecmp(canonical_host(entry->host), canonical_host(host)) == 0;
}

static bool entry_is_at_url(const struct cluster_member *entry, const char *url, size_t size)
{
    char text[ROSTER_URLS_BYTES], host[CLUSTER_HOST_BYTES], ignored[SENTENCE_BYTES];
    char *address;
    uint16_t port;

    (void)snprintf(text, sizeof(text), "%.*s", (int)size, url);
    address = strstr(text, "://");
    address = address == NULL ? text : address + strlen("://");
    address[strcspn(address, "/")] = '\0';
    return cluster_address_parse(host, &port, address, false, ignored) == 0 &&
           entry_is_at(entry, host, port);
}

static bool entry_is_at_contact(const struct cluster_member *entry,
                                const struct roster_contact *contact)
{
    for (const char *at = contact->urls; *at != '\0'; at += strspn(at, ",")) {
        size_t size = strcspn(at, ",");

        if (entry_is_at_url(entry, at, size))
            return true;
        at += size;
    }
    return entry_is_at(entry, contact->host, contact->port);
}

/* Returns another member that has this name and none of these flags, or NULL. */
static const struct roster_member *find_namesake(const struct roster *roster,
                                                 const struct roster_member *member,
                                                 const char *name, uint32_t flags)
{
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *other = &roster->members[i];

        if (other != member && (other->flags & flags) == 0 &&
            strcmp(other->contact.name, name) == 0)
            return other;
    }
    return NULL;
}

/* Returns the entry of the settings that overrides a founder's address, or NULL. If a member
 * that replaces the founder has the same name, the entry could mean either of the two, so NULL
 * is returned. */
const struct cluster_member *start_override(const struct cluster_spec *cluster,
                                            const struct roster *roster,
                                            const struct roster_member *member)
{
    decree_node_id place = cluster_spec_find(cluster, member->contact.name);

    if (place == 0 || cluster->members[place - 1].port == 0 || roster_added_in(member->id) != 0 ||
        (member->flags & ROSTER_PINNED) != 0 ||
        find_namesake(roster, member, member->contact.name, 0) != NULL)
        return NULL;
    return &cluster->members[place - 1];
}

/* Returns the present member that an entry of the settings refers to, or NULL. */
static const struct roster_member *find_listed(const struct cluster_spec *cluster,
                                               const struct cluster_member *entry,
                                               const struct roster *roster)
{
    const struct roster_member *named = NULL;

    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *member = &roster->members[i];

        if ((member->flags & GONE) != 0)
            continue;
        if (entry_is_at_contact(entry, &member->contact))
            return member;
        if (start_override(cluster, roster, member) == entry)
            named = member;
    }
    return named;
}

/* ---- a founder ---- */

static uint64_t founders_wire_id(const struct start_settings *settings)
{
    return cluster_spec_id(settings->cluster, settings->token, settings->quorums.prepare,
                           settings->quorums.vote) ^
           settings->base_sum;
}

static void describe_cluster(const struct start_settings *settings, uint64_t wire_id,
                             struct roster *roster)
{
    roster->wire_id = wire_id;
    roster->public_id = settings->public_id != 0 ? settings->public_id : wire_id;
    roster->flags = settings->has_base ? ROSTER_HAS_BASE : 0;
}

static uint64_t public_id_at(const struct start_settings *settings, decree_node_id place,
                             decree_node_id id)
{
    bool is_given = place != 0 && settings->public_ids != NULL &&
                    settings->public_ids[place - 1] != 0;

    return is_given ? settings->public_ids[place - 1] : id;
}

/* Plans the start of a founder, with id, roster and token from the settings alone. */
static int plan_founder(const struct start_settings *settings, struct start_plan *plan)
{
    const struct cluster_spec *cluster = settings->cluster;
    struct roster *roster = &plan->metadata.roster;

    plan->metadata.self = plan->id = settings->id != 0 ? settings->id : settings->self;
    if (plan->id == 0)
        return start_refuse(&plan->refusal, REFUSAL_NOT_LISTED);
    if (!roster_quorums_fit(settings->quorums, cluster->count))
        return refuse_counts(&plan->refusal, REFUSAL_UNSAFE_QUORUMS, settings->quorums.prepare,
                             settings->quorums.vote, cluster->count);
    roster_init(roster, cluster->count, settings->quorums);
    describe_cluster(settings, founders_wire_id(settings), roster);
    cluster_identity_write(settings->token, roster->wire_id, plan->token);
    for (uint32_t i = 0; i < roster->count; i++) {
        cluster_member_contact(&cluster->members[i], &roster->members[i].contact);
        roster->members[i].public_id = public_id_at(settings, i + 1, i + 1);
    }
    return 0;
}

/* Returns a number that sets a new cluster apart from others with the same token and names. Several
 * founders must find the same number before they have met, so they use their addresses. */
static uint64_t founders_salt(const struct start_settings *settings)
{
    uint64_t salt = settings->cluster->count == 1 ? settings->id_seed : 0;

    for (uint32_t i = 0; i < settings->cluster->count; i++) {
        const struct cluster_member *entry = &settings->cluster->members[i];
        const char *host = canonical_host(entry->host);

        salt = checksum(host, strlen(host), salt + entry->port);
    }
    return salt;
}

/* Returns an id that has 16 hexadecimal digits, and is positive also as a signed number. */
static uint64_t draw_public_id(struct prng *prng)
{
    return prng_next(prng) >> 1 | UINT64_C(1) << 60;
}

/* Plans a founder's first start, which chooses the ids that clients see. `known` is the roster of a
 * running peer, and may be empty. Its ids come first, because clients may have seen them. If
 * founders still disagree, the first roster in the log settles it. */
static int plan_new_founder(const struct start_settings *settings, const struct roster *known,
                            struct start_plan *plan)
{
    struct roster *roster = &plan->metadata.roster;
    int error = plan_founder(settings, plan);
    bool is_known = known->count == roster->count;
    struct prng prng;

    if (error != 0 || settings->id_seed == 0)
        return error;
    prng_init(&prng, roster->wire_id ^ founders_salt(settings));
    roster->public_id = is_known ? known->public_id : draw_public_id(&prng);
    for (uint32_t i = 0; i < roster->count; i++)
        roster->members[i].public_id = is_known ? known->members[i].public_id
                                                : draw_public_id(&prng);
    return 0;
}

/* ---- a member without data ---- */

/* Returns true if the roster belongs to the cluster that the settings describe. Usually the wire
 * id that is computed from the settings shows this. But the settings of a member that was added
 * after the founding give another wire id, so that member is looked up in the roster instead. */
static bool roster_concerns(const struct start_settings *settings, const struct roster *roster)
{
    const struct cluster_spec *cluster = settings->cluster;

    return settings->join || roster->wire_id == founders_wire_id(settings) ||
           ((roster->flags & ROSTER_CHANGED) != 0 &&
            find_listed(cluster, &cluster->members[settings->self - 1], roster) != NULL);
}

/* Returns true if `roster` is later than `other`. The epochs alone cannot tell, because a recovered
 * cluster may have a lower epoch than the cluster that it was made from. */
static bool roster_is_later(const struct roster *roster, const struct roster *other)
{
    if (other->former != 0 && other->former == roster->identity)
        return false;
    return roster->epoch > other->epoch ||
           (roster->former != 0 && roster->former == other->identity);
}

void start_hear(const struct start_settings *settings, const struct roster *answer,
                struct start_peers *peers)
{
    if (roster_concerns(settings, answer) &&
        (peers->latest.count == 0 || roster_is_later(answer, &peers->latest)))
        roster_copy(&peers->latest, answer);
}

bool start_awaits_callers(const struct start_settings *settings)
{
    return settings->cluster->count == 1 && !settings->join && !settings->has_base &&
           settings->cluster->members[0].port != 0;
}

/* A roster does not have the token. But as long as it has its sole founder, its wire id shows whether the
 * token is the same. */
void start_hear_caller(const struct start_settings *settings, const struct roster *answer,
                       struct start_peers *peers)
{
    const struct cluster_member *own = &settings->cluster->members[0];
    const struct roster_member *member = find_listed(settings->cluster, own, answer);

    if (member == nullptr || strcmp(member->contact.name, own->name) != 0)
        return;
    if (answer->founders == 1 && roster_added_in(member->id) == 0 &&
        (answer->flags & ROSTER_HAS_BASE) == 0 && answer->wire_id != founders_wire_id(settings))
        return;
    start_hear(settings, answer, peers);
}

void start_hear_refusal(struct start_peers *peers, decree_node_id peer, const uint8_t *text,
                        size_t size)
{
    if (bytes_are(text, size, "404 page not found\n"))
        peers->etcd_peer = peer;
    if (bytes_are(text, size, START_TAKEOVER_TEXT))
        peers->takeover_peer = peer;
}

static int refuse_unmatched(struct start_refusal *refusal, const struct cluster_member *entry)
{
    refusal->other = entry->name;
    refusal->detail = entry->host;
    return refuse_counts(refusal, REFUSAL_UNMATCHED, entry->port, 0, 0);
}

/* Checks that the list in the settings matches the running cluster. Members that join or leave may
 * be listed or not. */
static int check_list(const struct cluster_spec *cluster, const struct roster *roster,
                      struct start_refusal *refusal)
{
    uint32_t all = (1u << roster->count) - 1, present = all & ~roster_set(roster, GONE);
    uint32_t needed = present & ~roster_set(roster, ROSTER_JOINING | ROSTER_LEAVING);
    const struct cluster_member *unmatched = NULL;
    uint32_t found = 0, listed = 0;

    for (uint32_t i = 0; i < cluster->count; i++) {
        const struct cluster_member *entry = &cluster->members[i];
        const struct roster_member *member = find_listed(cluster, entry, roster);
        const struct roster_member *namesake = find_namesake(roster, NULL, entry->name, 0);

        if (member != NULL)
            found |= 1u << (member - roster->members);
        else if (namesake != NULL && (namesake->flags & GONE) != 0)
            continue;
        else
            unmatched = entry;
        listed++;
    }
    if (unmatched == NULL && (needed & ~found) == 0)
        return 0;
    if (unmatched != NULL && listed >= membership_size(needed) &&
        listed <= membership_size(present))
        return refuse_unmatched(refusal, unmatched);
    return refuse_counts(refusal, REFUSAL_UNEQUAL_COUNT, membership_size(present), listed, 0);
}

/* Checks that a node without data may start as `member` of the roster. In a restored cluster, a
 * founder's settings must also give the roster's wire id. That id depends on the restored state,
 * so it is the only proof that the founder has restored the same state as the others. */
static int check_vacancy(const struct start_settings *settings, const struct roster *roster,
                         const struct roster_member *member, struct start_refusal *refusal)
{
    bool is_founder = roster_added_in(member->id) == 0;
    enum refusal_kind kind;

    if ((member->flags & ROSTER_STARTED) != 0 && (member->folder != 0 || !is_founder))
        kind = REFUSAL_EMPTIED;
    else if (find_namesake(roster, member, settings->name, GONE | ROSTER_LEAVING) != NULL)
        return start_refuse(refusal, REFUSAL_NAME_TAKEN);
    else if ((roster->flags & ROSTER_HAS_BASE) != 0 && is_founder &&
             roster->wire_id != founders_wire_id(settings))
        kind = REFUSAL_OTHER_BASE;
    else
        return 0;
    /* The refusal's advice must use the name by which the cluster knows the member. */
    refusal->name = member->contact.name;
    refusal->numbers[0] = member->public_id;
    return start_refuse(refusal, kind);
}

/* Finds the member's place in the roster of a running cluster. */
static int plan_admission(const struct start_settings *settings, const struct roster *roster,
                          struct start_plan *plan)
{
    const struct cluster_member *entry = &settings->cluster->members[settings->self - 1];
    const struct roster_member *member = find_listed(settings->cluster, entry, roster);
    int error = settings->join && settings->join_exactly
                    ? check_list(settings->cluster, roster, &plan->refusal)
                    : 0;

    if (error != 0)
        return error;
    if (settings->join && member == NULL)
        return refuse_unmatched(&plan->refusal, entry);
    if (!settings->join && roster->wire_id == founders_wire_id(settings) &&
        (member == NULL || roster_added_in(member->id) == 0))
        member = roster_find(roster, settings->self);
    if (member == NULL || (member->flags & GONE) != 0)
        return start_refuse(&plan->refusal, REFUSAL_REMOVED_EARLIER);
    error = check_vacancy(settings, roster, member, &plan->refusal);
    if (error != 0)
        return error;
    if (!settings->join && (roster->flags & ROSTER_CHANGED) == 0)
        return plan_new_founder(settings, roster, plan);
    plan->joins = true;
    plan->metadata.self = plan->id = member->id;
    roster_copy(&plan->metadata.roster, roster);
    cluster_identity_write(settings->token, roster->wire_id, plan->token);
    return 0;
}

static int plan_newcomer(const struct start_settings *settings, const struct start_peers *peers,
                         struct start_plan *plan)
{
    struct start_refusal *refusal = &plan->refusal;

    plan->is_new = plan->metadata.fresh = true;
    if (!settings->can_ask || settings->self == 0 || (settings->folder == NULL && !settings->join))
        return plan_new_founder(settings, &peers->latest, plan);
    if (!peers->are_asked) {
        plan->step = START_ASK;
        return 0;
    }
    if (peers->error != 0) {
        refusal->cause = peers->error;
        refusal->detail = decree_error_text(peers->error);
        return start_refuse(refusal, REFUSAL_CANNOT_ASK);
    }
    if (holders_differ(settings->holder, metadata_holder_of_roster(&peers->latest))) {
        refusal->detail = settings->holder == HOLDER_SERVER ? "embedded in a program" : "servers";
        return start_refuse(refusal, REFUSAL_PEERS_OF_OTHER_KIND);
    }
    if (peers->latest.count != 0)
        return plan_admission(settings, &peers->latest, plan);
    /* While a peer takes over an etcd's data, members without data must not found a second, empty
     * cluster. */
    if (peers->takeover_peer != 0 && !settings->has_base) {
        refusal->other = cluster_spec_name(settings->cluster, peers->takeover_peer);
        return start_refuse(refusal, REFUSAL_PEER_TAKES_OVER);
    }
    if (!settings->join)
        return plan_new_founder(settings, &peers->latest, plan);
    if (peers->etcd_peer != 0) {
        refusal->other = cluster_spec_name(settings->cluster, peers->etcd_peer);
        return start_refuse(refusal, REFUSAL_PEER_IS_ETCD);
    }
    if (peers->tls_peer == 0)
        return start_refuse(refusal, REFUSAL_NO_ANSWER);
    refusal->other = cluster_spec_name(settings->cluster, peers->tls_peer);
    refusal->detail = peers->tls_reason;
    return start_refuse(refusal,
                        peers->tls_reason != NULL ? REFUSAL_TLS_FAILS : REFUSAL_NO_CERTIFICATE);
}

/* ---- a folder without metadata ---- */

/* Guesses a roster for a recovery whose data directory has no usable file "members". The number of
 * founders is unknown, so the guess assumes the largest possible number. The first roster in the
 * checkpoint or the log later replaces the guess. If this member is not a founder, the guess does
 * not list it. */
static int plan_survivor(const struct start_settings *settings, const struct start_facts *facts,
                         struct start_plan *plan)
{
    const struct identity *identity = &facts->identity;
    struct roster *roster = &plan->metadata.roster;
    struct roster_member *self = &roster->members[0];
    char token[CLUSTER_IDENTITY_BYTES];

    roster_init(roster, DECREE_MEMBERS_MAX, (struct roster_quorums){0, 0});
    describe_cluster(settings, cluster_identity_read(identity->cluster_token, token), roster);
    if (roster->wire_id == 0 || identity->member_id > INT32_MAX ||
        roster_seat(identity->member_id) == 0)
        return start_refuse(&plan->refusal, REFUSAL_NEVER_RAN);
    roster->count = 1;
    memcpy(plan->token, identity->cluster_token, sizeof(plan->token));
    plan->metadata.self = plan->id = identity->member_id;
    /* The damaged file "members" may have said that records were lost. Files that were set aside
     * are the only remaining sign of that. */
    if (plan->is_lost && facts->has_aside)
        metadata_require_repair(&plan->metadata);
    if (roster_added_in(plan->id) != 0)
        return 0;
    self->id = plan->id;
    self->public_id = public_id_at(settings, settings->self, plan->id);
    (void)snprintf(self->contact.name, sizeof(self->contact.name), "%.253s", identity->member_name);
    return 0;
}

bool start_roster_is_guess(const struct roster *roster)
{
    return roster->epoch == 0 && roster->count < roster->founders;
}

/* Plans the start on a data directory that has the file "identity", but no file "members" and no
 * records. A member that joins erases the directory, and begins anew. A founder keeps the
 * directory, also after a restore. The restore has written the identity, which shows that the
 * restored state is complete. */
static int plan_unused(const struct start_settings *settings, const struct start_facts *facts,
                       struct start_plan *plan)
{
    plan->metadata.fresh = true;
    if (roster_added_in(facts->identity.member_id) == 0 && (settings->has_base || !settings->join))
        return plan_new_founder(settings, &facts->peers.latest, plan);
    plan->step = START_ERASE;
    return 0;
}

/* ---- a folder with metadata ---- */

/* Returns true if the settings need not match those with which the cluster was founded. A member
 * that has joined later never needed the founders' settings. */
static bool settings_are_outdated(const struct start_settings *settings,
                                  const struct member_metadata *metadata)
{
    return (metadata->roster.flags & ROSTER_CHANGED) != 0 || roster_added_in(metadata->self) != 0 ||
           metadata->recovering || settings->force_new_cluster || settings->join;
}

/* Plans a start from the stored metadata. As long as the founders' settings still apply, it
 * computes the token and the id from the settings. The data directory is later checked against that
 * token and id. */
static int plan_stored(const struct start_settings *settings, const struct start_facts *facts,
                       struct start_plan *plan)
{
    plan->metadata = facts->metadata;
    if (!settings_are_outdated(settings, &facts->metadata)) {
        int error = plan_founder(settings, plan);

        /* A recovery that was refused may have stored a guessed list of members. A repair needs the
         * real founders, so such a list is not used. */
        if (!start_roster_is_guess(&facts->metadata.roster))
            plan->metadata = facts->metadata;
        return error;
    }
    plan->refusal.other = facts->identity.member_name;
    if (strcmp(facts->identity.member_name, settings->name) != 0)
        return start_refuse(&plan->refusal, REFUSAL_OTHER_NAME);
    memcpy(plan->token, facts->identity.cluster_token, sizeof(plan->token));
    plan->id = settings->id != 0 ? settings->id : facts->metadata.self;
    return 0;
}

/* ---- any member ---- */

static int check_holder(const struct start_settings *settings, const struct member_metadata *stored,
                        struct start_refusal *refusal)
{
    const char *kind = program_kind_misfit(stored->program, settings->program);

    if (holders_differ(settings->holder, metadata_holder(stored)))
        return start_refuse(refusal, settings->holder == HOLDER_SERVER ? REFUSAL_OF_PROGRAM
                                                                       : REFUSAL_OF_SERVER);
    if (kind == nullptr)
        return 0;
    refusal->detail = kind;
    return start_refuse(refusal, REFUSAL_OF_OTHER_PROGRAM);
}

static int plan_metadata(const struct start_settings *settings, const struct start_facts *facts,
                         struct start_plan *plan)
{
    int metadata_error = facts->metadata_error.code, error;

    if (!settings->can_change)
        return plan_founder(settings, plan);
    if (metadata_error == 0 && settings->folder != NULL &&
        (error = check_holder(settings, &facts->metadata, &plan->refusal)) != 0)
        return error;
    plan->is_lost = metadata_error == DECREE_CORRUPT && settings->force_new_cluster;
    if (metadata_error != 0 && metadata_error != DECREE_NOT_FOUND && !plan->is_lost)
        return refuse_unreadable(&plan->refusal, &facts->metadata_error);
    if (settings->folder == NULL || facts->identity_error.code == DECREE_NOT_FOUND)
        return plan_newcomer(settings, &facts->peers, plan);
    if (facts->identity_error.code != 0)
        return refuse_unreadable(&plan->refusal, &facts->identity_error);
    if (metadata_error == 0)
        return plan_stored(settings, facts, plan);
    if (settings->force_new_cluster)
        return plan_survivor(settings, facts, plan);
    return facts->is_unused ? plan_unused(settings, facts, plan) : plan_founder(settings, plan);
}

/* Checks that a founder has a restored state (the base) if and only if its cluster began with
 * one. Otherwise the founder would apply the same log to a different first state, and diverge. A
 * member that was added later needs no base, because it gets one from its peers. */
static int check_base(const struct start_settings *settings, struct start_plan *plan)
{
    bool is_needed = (plan->metadata.roster.flags & ROSTER_HAS_BASE) != 0;

    if (settings->has_base && !is_needed)
        return start_refuse(&plan->refusal, REFUSAL_EXTRA_BASE);
    if (!settings->has_base && is_needed && roster_added_in(plan->metadata.self) == 0)
        return start_refuse(&plan->refusal, REFUSAL_MISSING_BASE);
    return 0;
}

/* Refuses a start if the cluster's version of the state machine is newer than this program can
 * run. The opposite case, a program that has dropped an old version, is not checked here. A new
 * cluster is at version 1 until its first switch, so only a command or a saved state can show
 * that the old version is really needed. */
static int check_versions(const struct start_settings *settings, struct start_plan *plan)
{
    struct version_range range = settings->versions.newest == 0 ? (struct version_range){1, 1}
                                                                : settings->versions;
    uint32_t in_force = roster_version(&plan->metadata.roster);

    if (in_force > range.newest)
        return refuse_version(&plan->refusal, REFUSAL_VERSION_TOO_NEW, in_force, range);
    if (plan->metadata.agreed_version > range.newest)
        return refuse_version(&plan->refusal, REFUSAL_VERSION_AGREED, plan->metadata.agreed_version,
                              range);
    return 0;
}

int start_decide(const struct start_settings *settings, const struct start_facts *facts,
                 struct start_plan *ret_plan)
{
    struct member_metadata *metadata = &ret_plan->metadata;
    int error;

    memset(ret_plan, 0, sizeof(*ret_plan));
    ret_plan->refusal = (struct start_refusal){.name = settings->name, .folder = settings->folder};
    error = plan_metadata(settings, facts, ret_plan);
    if (error != 0 || ret_plan->step != 0)
        return error;
    if ((error = check_versions(settings, ret_plan)) != 0)
        return error;
    ret_plan->step = settings->folder == NULL || facts->is_locked ? START_READ : START_LOCK;
    if (ret_plan->step == START_LOCK)
        return 0;
    /* The next write of the metadata stores this. A new directory has it before its first record. */
    if (settings->holder != 0)
        metadata->holder = settings->holder;
    if (ret_plan->is_new)
        metadata->program = settings->program;
    ret_plan->was_recovering = metadata->recovering;
    metadata->recovering |= settings->force_new_cluster && !ret_plan->is_new;
    /* A recovery sets nothing aside, because it builds the new cluster from the files as they
     * are. */
    ret_plan->sets_aside = metadata->diverged == METADATA_FILES_WRONG && !metadata->recovering;
    return check_base(settings, ret_plan);
}

/* ---- while the folder is read ---- */

int start_decide_repair(struct start_plan *plan, const struct roster *latest, const char *damage)
{
    roster_copy(&plan->metadata.roster, latest);
    plan->refusal.detail = damage;
    if (!plan->metadata.recovering && !metadata_can_repair(&plan->metadata))
        return start_refuse(&plan->refusal, REFUSAL_CANNOT_REPAIR);
    metadata_require_repair(&plan->metadata);
    return 0;
}

int start_decide_run(struct start_plan *plan, const struct roster *latest)
{
    const struct member_metadata *metadata = &plan->metadata;

    if (metadata->repair_incarnation != 0 && !metadata->recovering && latest->count == 1 &&
        latest->members[0].id == metadata->self)
        return start_refuse(&plan->refusal, REFUSAL_ALONE_NEEDS_REPAIR);
    return metadata_is_spent(metadata) ? start_refuse(&plan->refusal, REFUSAL_SPENT) : 0;
}
