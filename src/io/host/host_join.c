/* SPDX-License-Identifier: MIT */
/* host_join.c -- the standing of a node without data: it founds a cluster, or finds its place in a running one.
 *
 * The node asks its peers before it listens, so founders that start together refuse each other's connections at
 * once. Safety does not depend on an answer: greetings expose an emptied folder too (engine_greet.c).
 *
 * For a founder, a peer with which TLS fails is like one that is down: the two exchange no vote until TLS works
 * and they have greeted each other. Its links log the reason.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "admission.h"
#include "host_inside.h"
#include "roster_fetch.h"

#define FOUNDER_TIMEOUT_MS 500u
#define FOUNDER_TLS_TIMEOUT_MS 1500u /* for the round trips of a handshake */
#define JOIN_TIMEOUT_MS 1000u /* of the first attempt; later ones have more, for a slow resolver */
#define JOIN_AGAIN_MS 200u
#define JOIN_NS UINT64_C(4000000000)

struct inquiry {
    struct applicant applicant;
    struct roster latest; /* count 0: no peer has answered */
    struct roster answer;
    struct tls_policy tls;
    decree_node_id tls_peer; /* the last attempt could not ask it because of TLS; 0: none */
    char tls_reason[PEER_LINKS_ERROR_BYTES];
};

static void describe_founders(const struct host_options *options, struct roster *roster)
{
    const struct host_member_options *members = &options->members;

    roster->public_id = members->public_id != 0 ? members->public_id : roster->wire_id;
    roster->flags = members->has_base ? ROSTER_HAS_BASE : 0;
    for (uint32_t i = 0; i < roster->count; i++) {
        cluster_member_contact(&options->cluster.members[i], &roster->members[i].contact);
        if (members->public_ids[i] != 0)
            roster->members[i].public_id = members->public_ids[i];
    }
}

int host_standing_of_options(struct host_start *start, char *error_text)
{
    const struct host_options *options = &start->options;
    struct roster_quorums quorums = {options->prepare_quorum, options->vote_quorum};
    struct standing *standing = &start->standing;

    standing->self = options->members.id != 0 ? options->members.id : options->self;
    if (standing->self == 0)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "couldn't find local name \"%s\" in the initial cluster configuration; list this "
            "member with its address",
            options->members.name);
    if (!roster_quorums_fit(quorums, options->cluster.count))
        return sentence_fail(
            error_text, DECREE_QUORUM,
            "prepare quorum %u and vote quorum %u are unsafe with %u members: their sum must be"
            " larger than the "
            "number of members, and neither may be larger alone",
            quorums.prepare, quorums.vote, options->cluster.count);
    roster_init(&standing->roster, options->cluster.count, quorums);
    standing->roster.wire_id = cluster_spec_identity(&options->cluster, options->cluster_token,
                                                     quorums.prepare, quorums.vote, start->token);
    describe_founders(options, &standing->roster);
    return 0;
}

/* ---- asking the peers ---- */

/* The epoch of a recovered cluster may be below that of its former members. */
static bool roster_is_later(const struct roster *roster, const struct roster *other)
{
    if (other->former != 0 && other->former == roster->identity)
        return false;
    return roster->epoch > other->epoch ||
           (roster->former != 0 && roster->former == other->identity);
}

static void inquiry_on_answer(void *context, const uint8_t *data, size_t size)
{
    struct inquiry *inquiry = context;

    if (roster_decode(data, size, &inquiry->answer) &&
        admission_concerns(&inquiry->applicant, &inquiry->answer) &&
        (inquiry->latest.count == 0 || roster_is_later(&inquiry->answer, &inquiry->latest)))
        roster_copy(&inquiry->latest, &inquiry->answer);
}

static void inquiry_on_tls_failure(void *context, decree_node_id peer, const char *reason)
{
    struct inquiry *inquiry = context;

    inquiry->tls_peer = peer;
    (void)snprintf(inquiry->tls_reason, sizeof(inquiry->tls_reason), "%s", reason);
}

static int inquiry_refuse_for_tls(const struct inquiry *inquiry, char *error_text)
{
    return sentence_fail(error_text, DECREE_IO,
                         "cannot fetch cluster info from peer urls: TLS with %s fails: %s",
                         cluster_spec_name(inquiry->applicant.cluster, inquiry->tls_peer),
                         inquiry->tls.context != NULL
                             ? inquiry->tls_reason
                             : "it takes only TLS, and this member has no peer certificate");
}

/* As admission_decide(). */
static int inquiry_ask(struct inquiry *inquiry, uint32_t timeout_ms, decree_node_id *ret_id,
                       char *error_text)
{
    const struct cluster_spec *cluster = inquiry->applicant.cluster;
    struct peer_address peers[DECREE_MEMBERS_MAX];
    struct roster_fetch_options options = {timeout_ms, inquiry->tls, inquiry_on_answer,
                                           inquiry_on_tls_failure, inquiry};
    uint32_t count = 0;
    int error;

    for (uint32_t i = 0; i < cluster->count; i++)
        if (i + 1 != inquiry->applicant.self)
            peers[count++] = (struct peer_address){i + 1, cluster->members[i].host,
                                                   cluster->members[i].port,
                                                   cluster->members[i].is_https};
    inquiry->tls_peer = 0;
    error = count == 0 ? 0 : roster_fetch(peers, count, &options);
    if (error != 0)
        return sentence_fail(error_text, error, "cannot ask the other members: %s",
                             decree_error_text(error));
    if (inquiry->latest.count != 0)
        return admission_decide(&inquiry->applicant, &inquiry->latest, ret_id, error_text);
    if (inquiry->applicant.join && inquiry->tls_peer != 0)
        return inquiry_refuse_for_tls(inquiry, error_text);
    if (inquiry->applicant.join)
        return sentence_fail(
            error_text, DECREE_IO,
            "cannot fetch cluster info from peer urls: no other listed member answers; list the"
            " peer address of a running member, whose release can change members");
    *ret_id = 0;
    return 0;
}

/* A node that joins asks again, because the peers that answer may not know of it yet. */
static int inquiry_run(struct inquiry *inquiry, decree_node_id *ret_id, char *error_text)
{
    bool joins = inquiry->applicant.join;
    uint64_t end_ns = uv_hrtime() + JOIN_NS;
    uint32_t founder_ms = inquiry->tls.context == NULL ? FOUNDER_TIMEOUT_MS
                                                       : FOUNDER_TLS_TIMEOUT_MS;
    int error = inquiry_ask(inquiry, joins ? JOIN_TIMEOUT_MS : founder_ms, ret_id, error_text);

    while (error != 0 && joins && inquiry->applicant.cluster->count > 1 && uv_hrtime() < end_ns) {
        uv_sleep(JOIN_AGAIN_MS);
        error_text[0] = '\0';
        error = inquiry_ask(inquiry, 3 * JOIN_TIMEOUT_MS, ret_id, error_text);
    }
    return error;
}

static void take_place(const struct host *host, struct host_start *start,
                       const struct roster *roster, decree_node_id id)
{
    start->standing.self = id;
    roster_copy(&start->standing.roster, roster);
    cluster_identity_write(start->options.cluster_token, roster->wire_id, start->token);
    log_info(host->logger, "joining", "node=%s id=%" PRIx64 " configuration=%" PRIu64, host->name,
             roster_find(roster, id)->public_id, roster->epoch);
}

int host_standing_of_newcomer(const struct host *host, struct host_start *start, char *error_text)
{
    const struct host_options *options = &start->options;
    struct inquiry *inquiry;
    decree_node_id id = 0;
    int error;

    start->is_new = start->standing.fresh = true;
    if (options->hub != NULL || options->transport != NULL || options->self == 0 ||
        (options->data_dir == NULL && !options->members.join))
        return host_standing_of_options(start, error_text);
    inquiry = calloc(1, sizeof(*inquiry));
    if (inquiry == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    inquiry->applicant = (struct applicant){
        .cluster = &options->cluster,
        .self = options->self,
        .wire_id = cluster_spec_id(&options->cluster, options->cluster_token,
                                   options->prepare_quorum, options->vote_quorum),
        .join = options->members.join,
        .join_exactly = options->members.join_exactly,
    };
    inquiry->tls = options->tls;
    error = inquiry_run(inquiry, &id, error_text);
    if (error == 0 && id != 0)
        take_place(host, start, &inquiry->latest, id);
    else if (error == 0)
        error = host_standing_of_options(start, error_text);
    free(inquiry);
    return error;
}
