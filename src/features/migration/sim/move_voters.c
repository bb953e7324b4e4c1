/* SPDX-License-Identifier: MIT */
/* move_voters.c -- the model of etcd's further voters; see enum move_voter. The voter N has the id
 * N, and the URL http://voterN.
 */
#include "move_world.h"

#define VOTER_URL "http://voter"

/* Concatenated protobuf messages merge, so this overrides or extends the answer. */
static void extend_answer(struct link_call *call, const ProtobufCMessage *message)
{
    uint8_t *dest = byte_buffer_reserve(&call->answer, protobuf_c_message_get_packed_size(message));

    byte_buffer_grew(&call->answer, protobuf_c_message_pack(message, dest));
}

static void list_voter(struct link_call *call, unsigned voter)
{
    Etcdserverpb__MemberListResponse list = ETCDSERVERPB__MEMBER_LIST_RESPONSE__INIT;
    Etcdserverpb__Member member = ETCDSERVERPB__MEMBER__INIT, *members = &member;
    char url[32], *urls = url;

    (void)snprintf(url, sizeof(url), VOTER_URL "%u", voter);
    member.id = voter;
    member.name = url + strlen("http://");
    member.clienturls = &urls;
    member.n_clienturls = list.n_members = 1;
    list.members = &members;
    extend_answer(call, &list.base);
}

static void sign_status(struct link_call *call, uint64_t cluster_id, unsigned voter)
{
    Etcdserverpb__StatusResponse status = ETCDSERVERPB__STATUS_RESPONSE__INIT;
    Etcdserverpb__ResponseHeader header = ETCDSERVERPB__RESPONSE_HEADER__INIT;

    header.cluster_id = cluster_id;
    header.member_id = voter;
    status.header = &header;
    extend_answer(call, &status.base);
}

static void change_range(struct link_call *call, enum move_voter *kind, struct kv_bytes odd_key)
{
    Etcdserverpb__RangeRequest *request = etcdserverpb__range_request__unpack(
        NULL, call->request.size, call->request.data);
    Etcdserverpb__RangeResponse *page = etcdserverpb__range_response__unpack(
        NULL, call->answer.size, call->answer.data);

    for (size_t i = 0; *kind == MOVE_VOTER_OTHER_VALUE && i < page->n_kvs; i++)
        if (page->kvs[i]->key.len == odd_key.size &&
            memcmp(page->kvs[i]->key.data, odd_key.data, odd_key.size) == 0)
            page->kvs[i]->value.data[0]++;
    page->header->revision -= *kind == MOVE_VOTER_MISSED_WRITE;
    /* Each voter is so far behind that only a linearizable read finds the newest revision. */
    if (request->revision > page->header->revision - request->serializable) {
        call->status = GRPC_OUT_OF_RANGE;
        (void)snprintf(call->text, LINK_TEXT_BYTES, "required revision is a future revision");
    } else if (*kind == MOVE_VOTER_LAGS) {
        call->status = GRPC_DEADLINE_EXCEEDED;
        *kind = MOVE_VOTER_EQUAL;
    }
    call->answer.size = 0;
    extend_answer(call, &page->base);
    remote_free(request);
    remote_free(page);
}

static void voter_exchange(void *context, struct link_call *const *calls, size_t count,
                           const struct link_terms *terms)
{
    struct move_actor *actor = context;
    struct move_world *world = actor->world;
    struct link_call *call = calls[0];

    assert(count == 1);
    if (actor->voter > 0 && !world->is_quiet)
        move_write(world);
    move_call_etcd(world, call, terms->token);
    if (actor->voter == 0 && world->hides_first_voter && strstr(call->path, "/Range") != NULL)
        call->status = GRPC_UNAVAILABLE;
    if (call->status != GRPC_OK)
        return;
    for (unsigned i = 0; i < MOVE_FURTHER_VOTERS; i++)
        if (world->voters[i] != MOVE_VOTER_NONE && strstr(call->path, "/MemberList") != NULL)
            list_voter(call, i + 1);
    if (actor->voter > 0 && strstr(call->path, "/Status") != NULL)
        sign_status(call, world->backend.base.cluster_id, actor->voter);
    if (actor->voter > 0 && strstr(call->path, "/Range") != NULL)
        change_range(call, &world->voters[actor->voter - 1], world->odd_key);
}

static bool voter_connect(void *context, const Decree__V1__MigrationSource *source, const char *url,
                          uint64_t timeout_ms, char *reason)
{
    struct move_actor *actor = context;

    (void)source, (void)timeout_ms;
    actor->voter = strstr(url, VOTER_URL) == url ? (unsigned)(url[strlen(VOTER_URL)] - '0') : 0;
    (void)snprintf(reason, LINK_TEXT_BYTES, "connection refused");
    return actor->voter == 0 || actor->world->voters[actor->voter - 1] != MOVE_VOTER_DOWN;
}

static void voter_disconnect(void *context)
{
    ((struct move_actor *)context)->voter = 0;
}

struct link_port move_voters_link(struct link_port link)
{
    link.connect = voter_connect;
    link.exchange = voter_exchange;
    link.disconnect = voter_disconnect;
    return link;
}
