/* SPDX-License-Identifier: MIT */
/* cluster_service.c -- handles the methods of etcdserverpb.Cluster, which list and change the
 * members.
 *
 *     request -> backend.change_members -> refusal: etcd's error for it, or else our text
 *                                       -> in effect here -> a leader is known -> response
 *
 * After a change of the voters, they must elect a leader. The response waits briefly for that
 * election, so that a script can go on with a call that needs a leader.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "async_call.h"
#include "backend.h"
#include "cluster_spec.h"
#include "host_port.h"
#include "kv_propose.h"
#include "method_table.h"
#include "publisher.h"
#include "rights.h"
#include "roster.h"
#include "rpc.pb-c.h"
#include "time_units.h"

/* ---- peer URLs ----
 *
 * These functions convert between the peer URLs of etcd's API and a member's roster_contact. The
 * contact's host and port are those of the first URL; members try the others when that fails.
 */

#define PEER_URLS_MAX 16u

enum peer_urls_verdict {
    PEER_URLS_VALID = 1,
    PEER_URLS_INVALID,
    PEER_URLS_UNSUPPORTED /* The URL names a Unix socket. */
};

/* A member's peer URLs. The pointers in `list` point into `text`. */
struct peer_urls {
    size_t count;
    char *list[PEER_URLS_MAX];
    char text[ROSTER_URLS_BYTES];
};

#define HTTP "http://"

static bool url_has_scheme(const char *url, const char *scheme)
{
    return strncmp(url, scheme, strlen(scheme)) == 0;
}

static enum peer_urls_verdict peer_urls_append(struct roster_contact *contact, const char *url)
{
    char error_text[SENTENCE_BYTES];
    size_t used = strlen(contact->urls);
    struct cluster_member entry;

    _Static_assert(sizeof(entry.host) == sizeof(contact->host), "a contact has room for any host");
    if (url_has_scheme(url, "unix:") || url_has_scheme(url, "unixs:"))
        return PEER_URLS_UNSUPPORTED;
    if (used + 1 + strlen(url) >= sizeof(contact->urls) ||
        cluster_member_parse_address(&entry, url, error_text) != 0 ||
        !(entry.is_https || url_has_scheme(url, HTTP)))
        return PEER_URLS_INVALID;
    if (used == 0) {
        memcpy(contact->host, entry.host, strlen(entry.host) + 1);
        contact->port = entry.port;
    } else {
        contact->urls[used++] = ',';
    }
    memcpy(contact->urls + used, url, strlen(url) + 1);
    return PEER_URLS_VALID;
}

/* Fills a contact, but not its name, from untrusted URLs. The contact is undefined unless they are
 * valid. */
static enum peer_urls_verdict peer_urls_parse(char *const *urls, size_t count,
                                              struct roster_contact *contact)
{
    enum peer_urls_verdict verdict = PEER_URLS_VALID;

    if (count == 0 || count > PEER_URLS_MAX)
        return PEER_URLS_INVALID;
    *contact = (struct roster_contact){.port = 0};
    for (size_t i = 0; i < count && verdict == PEER_URLS_VALID; i++)
        verdict = peer_urls_append(contact, urls[i]);
    return verdict;
}

static void peer_urls_init(struct peer_urls *urls, const struct roster_contact *contact)
{
    char *rest = contact->port == 0 ? NULL : urls->text;

    if (contact->urls[0] != '\0')
        urls_escape_zones(urls->text, sizeof(urls->text), contact->urls);
    else
        (void)host_port_write(urls->text, sizeof(urls->text), HTTP, contact->host, contact->port);
    for (urls->count = 0; rest != NULL && urls->count < PEER_URLS_MAX; urls->count++)
        urls->list[urls->count] = strsep(&rest, ",");
}

/* ---- the listing ----
 *
 * This part describes the members as etcd's API lists them.
 *
 * The roster has the members. Their addresses for clients come from what they have published
 * (publisher.h); until a member has done so, only the member itself knows them.
 */

#define LISTED_CLIENT_URLS_MAX 16u

struct listed_member {
    Etcdserverpb__Member message;
    struct peer_urls peer_urls;
    char *client_urls[LISTED_CLIENT_URLS_MAX];
};

struct cluster_listing {
    size_t count;
    Etcdserverpb__Member *messages[DECREE_MEMBERS_MAX];
    struct listed_member members[DECREE_MEMBERS_MAX];
};

static void listed_member_add_client_url(struct listed_member *listed, const void *url)
{
    if (url != NULL && listed->message.n_clienturls < LISTED_CLIENT_URLS_MAX)
        listed->client_urls[listed->message.n_clienturls++] = (char *)(uintptr_t)url;
}

/* Describes a member for etcd's API. The result points into itself, and borrows from the
 * arguments until the next turn. A member that has not started gets no name, because that is how
 * clients recognize it. */
static void listed_member_init(struct listed_member *listed, struct backend *backend,
                               const struct roster_member *member)
{
    const struct kv_member *published = publisher_find(backend->ops->kv(backend),
                                                       member->public_id);
    Etcdserverpb__Member *message = &listed->message;

    etcdserverpb__member__init(message);
    peer_urls_init(&listed->peer_urls, &member->contact);
    message->id = member->public_id;
    message->islearner = backend_role_is_learner(backend_role_of(backend, member));
    message->peerurls = listed->peer_urls.list;
    message->n_peerurls = listed->peer_urls.count;
    message->clienturls = listed->client_urls;
    /* Prefer the name that the member has published. Founders that were found in the DNS have only
     * their addresses as names in the roster. */
    if (published != NULL)
        message->name = (char *)(uintptr_t)published->name.data;
    else if (!roster_is_unstarted(member))
        message->name = (char *)(uintptr_t)member->contact.name;
    if (published == NULL && member->public_id == backend->member_id)
        listed_member_add_client_url(listed, backend->client_url);
    for (size_t i = 0; published != NULL && i < published->url_count; i++)
        listed_member_add_client_url(listed, published->urls[i].data);
}

static int cluster_listing_compare(const void *left, const void *right)
{
    uint64_t a = (*(Etcdserverpb__Member *const *)left)->id;
    uint64_t b = (*(Etcdserverpb__Member *const *)right)->id;

    return (a > b) - (a < b);
}

/* Lists all members. The result points into itself, and borrows from the backend until the next
 * turn. Until the first change of members, the list has the order in which the founders were
 * configured. Afterwards it is sorted. */
static void cluster_listing_init(struct cluster_listing *listing, struct backend *backend)
{
    const struct roster *roster = backend->ops->roster(backend);

    listing->count = 0;
    if (roster == NULL)
        return;
    for (uint32_t i = 0; i < roster->count; i++) {
        if ((roster->members[i].flags & ROSTER_REMOVED) != 0)
            continue;
        listed_member_init(&listing->members[i], backend, &roster->members[i]);
        listing->messages[listing->count++] = &listing->members[i].message;
    }
    if ((roster->flags & ROSTER_CHANGED) != 0)
        qsort(listing->messages, listing->count, sizeof(Etcdserverpb__Member *),
              cluster_listing_compare);
}

/* After a change of members, the response waits for a new leader. It checks every 10 ms, at most
 * this many times. */
#define LEADER_STEPS_MAX 30u
/* A change of members times out this long before the call's deadline, so that the reason for the
 * failure still reaches the client. */
#define ANSWER_MARGIN_MS 100u

/* Answers with the list of members. The responses to remove, update and promote have the same
 * fields, so they use this too. */
static void reply_members(struct grpc_call *call)
{
    /* The revision is 0, as in etcd. */
    Etcdserverpb__ResponseHeader header = kv_header_message(call, 0);
    Etcdserverpb__MemberListResponse response = ETCDSERVERPB__MEMBER_LIST_RESPONSE__INIT;
    struct cluster_listing listing;

    cluster_listing_init(&listing, call_backend(call));
    response.header = &header;
    response.members = listing.messages;
    response.n_members = listing.count;
    grpc_reply(call, &response.base);
}

static void reply_added(struct grpc_call *call, const struct roster_member *member)
{
    Etcdserverpb__ResponseHeader header = kv_header_message(call, 0);
    Etcdserverpb__MemberAddResponse response = ETCDSERVERPB__MEMBER_ADD_RESPONSE__INIT;
    struct cluster_listing listing;
    struct listed_member added;

    cluster_listing_init(&listing, call_backend(call));
    listed_member_init(&added, call_backend(call), member);
    response.header = &header;
    response.member = &added.message;
    response.members = listing.messages;
    response.n_members = listing.count;
    grpc_reply(call, &response.base);
}

static void member_list_done(struct grpc_call *call)
{
    if (rights_remain(call))
        reply_members(call);
}

int cluster_member_list_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__MemberListRequest *request = grpc_decode(
        call, &etcdserverpb__member_list_request__descriptor, message, size);

    if (request == NULL)
        return 0;
    if (request->linearizable)
        return learner_gate_refuses(call) ? 0 : async_call_read(call, member_list_done);
    reply_members(call);
    return 0;
}

/* ---- changes ---- */

struct change_call {
    struct deferred_call deferred;
    const struct services *services;
    enum roster_change_kind kind;
    uint64_t target;
    unsigned steps;
    struct roster_member added;
};

/* Returns etcd's error for a refused change, or ETCD_OK if etcd has no such error. */
static enum etcd_error etcd_error_of_refusal(enum roster_refusal refusal)
{
    static const enum etcd_error errors[] = {
        [ROSTER_REFUSED_INVALID] = ETCD_MEMBER_URLS,
        [ROSTER_REFUSED_NOT_FOUND] = ETCD_MEMBER_NOT_FOUND,
        [ROSTER_REFUSED_ADDRESS_EXISTS] = ETCD_PEER_URLS_EXIST,
        [ROSTER_REFUSED_TOO_MANY_LEARNERS] = ETCD_TOO_MANY_LEARNERS,
        [ROSTER_REFUSED_NOT_A_LEARNER] = ETCD_NOT_A_LEARNER,
        [ROSTER_REFUSED_BEHIND] = ETCD_LEARNER_BEHIND,
        [ROSTER_REFUSED_LAST_VOTER] = ETCD_NOT_ENOUGH_STARTED,
        [ROSTER_REFUSED_NOT_STARTED] = ETCD_NOT_ENOUGH_STARTED,
        [ROSTER_REFUSED_UNHEALTHY] = ETCD_UNHEALTHY,
    };

    return refusal < sizeof(errors) / sizeof(errors[0]) ? errors[refusal] : ETCD_OK;
}

/* Answers a change that has failed. outcome is NULL if the outcome is unknown. */
static void change_fail(struct grpc_call *call, const struct roster_outcome *outcome)
{
    char text[ROSTER_TEXT_BYTES + 16];

    if (outcome == NULL) {
        etcd_fail(call, call_backend(call)->role == BACKEND_GONE ? ETCD_STOPPED : ETCD_TIMEOUT);
    } else if (etcd_error_of_refusal(outcome->refusal) != ETCD_OK) {
        etcd_fail(call, etcd_error_of_refusal(outcome->refusal));
    } else {
        (void)snprintf(text, sizeof(text), "decree: %s", outcome->text);
        grpc_fail(call,
                  outcome->refusal == ROSTER_REFUSED_BUSY ? GRPC_UNAVAILABLE
                                                          : GRPC_FAILED_PRECONDITION,
                  text);
    }
}

static enum deferred_state change_await_leader(struct deferred_call *deferred, bool stop)
{
    struct change_call *pending = list_owner(deferred, struct change_call, deferred);
    struct backend *backend = pending->services->backend;
    struct backend_status status;

    backend->ops->status(backend, &status);
    if (!stop && status.leader_id == 0 && status.expects_leader &&
        pending->steps++ < LEADER_STEPS_MAX)
        return DEFERRED_WAITS;
    if (deferred_call_resume(deferred, false)) {
        if (pending->kind == ROSTER_ADD)
            reply_added(deferred->call, &pending->added);
        else
            reply_members(deferred->call);
    }
    free(pending);
    return DEFERRED_DONE;
}

/* Returns true if the change was this member's own removal, and has taken effect. The change may
 * then have ended without an outcome: a member that hears of its removal from a peer may stop
 * before it applies the command. */
static bool change_has_removed_self(const struct change_call *pending)
{
    struct backend *backend = pending->services->backend;

    return pending->kind == ROSTER_REMOVE && pending->target == backend->member_id &&
           backend->ops->roster(backend) != NULL &&
           backend_find_member(backend, pending->target) == NULL;
}

static void on_members_changed(void *argument, int error, const struct roster_outcome *outcome)
{
    struct change_call *pending = argument;
    struct backend *backend = pending->services->backend;
    bool is_done = error == 0 ? outcome->refusal == ROSTER_ACCEPTED
                              : change_has_removed_self(pending);

    backend->promotions += pending->kind == ROSTER_PROMOTE && is_done;
    backend->promotions_failed += pending->kind == ROSTER_PROMOTE && !is_done;
    if (error == 0)
        pending->added = outcome->added;
    if (is_done) {
        deferred_call_add(&pending->deferred);
        return;
    }
    if (grpc_resume(pending->deferred.call))
        change_fail(pending->deferred.call, outcome);
    free(pending);
}

static uint64_t change_timeout_ns(const struct grpc_call *call)
{
    uint64_t ms = call_services(call)->request_timeout_ms, age_ms = grpc_age_ms(call);

    if (call->has_timeout && call->timeout_ms < ms)
        ms = call->timeout_ms;
    ms -= age_ms < ms ? age_ms : ms;
    return (ms / 2 > ANSWER_MARGIN_MS ? ms - ANSWER_MARGIN_MS : ms) * MS_NS;
}

static int change_begin(struct grpc_call *call, struct roster_change *change)
{
    struct backend *backend = call_backend(call);
    struct change_call *pending = malloc(sizeof(*pending));
    int error;

    if (pending == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return 0;
    }
    *pending = (struct change_call){.deferred = {.call = call, .step = change_await_leader},
                                    .services = call_services(call),
                                    .kind = change->kind,
                                    .target = change->target};
    grpc_keep(call);
    error = backend->ops->change_members(backend, change, change_timeout_ns(call),
                                         on_members_changed, pending);
    if (error != 0)
        free(pending);
    return async_call_offered_change(call, error);
}

/* Parses the peer URLs of a change. Returns false if the call is answered with an error. */
static bool change_read_urls(struct grpc_call *call, char *const *urls, size_t count,
                             struct roster_change *change)
{
    enum peer_urls_verdict verdict = peer_urls_parse(urls, count, &change->contacts[0]);

    change->count = 1;
    if (verdict == PEER_URLS_INVALID)
        etcd_fail(call, ETCD_MEMBER_URLS);
    else if (verdict == PEER_URLS_UNSUPPORTED)
        grpc_fail(
            call, GRPC_INVALID_ARGUMENT,
            "decree: members do not use unix sockets; write http://host:port or https://host:port");
    return verdict == PEER_URLS_VALID;
}

int cluster_member_add_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__MemberAddRequest *request = grpc_decode(
        call, &etcdserverpb__member_add_request__descriptor, message, size);
    struct roster_change change = {.kind = ROSTER_ADD};

    if (request == NULL || !change_read_urls(call, request->peerurls, request->n_peerurls, &change))
        return 0;
    change.learner = request->islearner;
    return change_begin(call, &change);
}

int cluster_member_remove_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__MemberRemoveRequest *request = grpc_decode(
        call, &etcdserverpb__member_remove_request__descriptor, message, size);
    struct roster_change change = {.kind = ROSTER_REMOVE};

    if (request == NULL)
        return 0;
    change.target = request->id;
    return change_begin(call, &change);
}

int cluster_member_update_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__MemberUpdateRequest *request = grpc_decode(
        call, &etcdserverpb__member_update_request__descriptor, message, size);
    struct roster_change change = {.kind = ROSTER_UPDATE};

    if (request == NULL || !change_read_urls(call, request->peerurls, request->n_peerurls, &change))
        return 0;
    change.target = request->id;
    return change_begin(call, &change);
}

int cluster_member_promote_call(struct grpc_call *call, const uint8_t *message, size_t size)
{
    const Etcdserverpb__MemberPromoteRequest *request = grpc_decode(
        call, &etcdserverpb__member_promote_request__descriptor, message, size);
    struct roster_change change = {.kind = ROSTER_PROMOTE};

    if (request == NULL)
        return 0;
    change.target = request->id;
    return change_begin(call, &change);
}
