/* SPDX-License-Identifier: MIT */
/* test_relay_rights.c -- tests which requests of a client with a certificate may reach etcd. The
 * user alice may read keys that begin with "r", write keys that begin with "w", and read and
 * write keys that begin with "b". */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "election.pb-c.h"
#include "kv_build.h"
#include "lock.pb-c.h"
#include "relay_rights.h"
#include "rpc.pb-c.h"

#define TEXT(text) ((struct kv_bytes){(const uint8_t *)(text), sizeof(text) - 1})
#define REQUEST(type, name, ...) \
    (&(type){.base = PROTOBUF_C_MESSAGE_INIT(&name##__descriptor), __VA_ARGS__})
#define RANGE(...) REQUEST(Etcdserverpb__RangeRequest, etcdserverpb__range_request, __VA_ARGS__)
#define PUT(...) REQUEST(Etcdserverpb__PutRequest, etcdserverpb__put_request, __VA_ARGS__)
#define DELETE(...) \
    REQUEST(Etcdserverpb__DeleteRangeRequest, etcdserverpb__delete_range_request, __VA_ARGS__)
#define TXN(...) REQUEST(Etcdserverpb__TxnRequest, etcdserverpb__txn_request, __VA_ARGS__)
#define OP(kind, ...)                                          \
    REQUEST(Etcdserverpb__RequestOp, etcdserverpb__request_op, \
            .request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_##kind, __VA_ARGS__)

static struct kv *users;
static struct relay_leases leases; /* the leases that the last request has named */

static ProtobufCBinaryData key(const char *text)
{
    return (ProtobufCBinaryData){strlen(text), (uint8_t *)(uintptr_t)text};
}

static struct command_caller caller_of(const char *name)
{
    return (struct command_caller){CALLER_USER, {(const uint8_t *)name, strlen(name)}, UINT64_MAX};
}

static enum etcd_error judge_for(const char *name, const void *request)
{
    const ProtobufCMessage *base = request;
    struct byte_buffer message = {0};
    enum etcd_error verdict;

    byte_buffer_grew(&message, protobuf_c_message_pack(base, byte_buffer_reserve(&message, 4096)));
    leases.count = 0;
    verdict = relay_rights_judge(users, caller_of(name), base->descriptor, &message, &leases);
    byte_buffer_release(&message);
    return verdict;
}

static bool allows(const void *request)
{
    enum etcd_error verdict = judge_for("alice", request);

    assert_true(verdict == ETCD_OK || verdict == ETCD_PERMISSION_DENIED);
    return verdict == ETCD_OK;
}

static bool allows_with_lease(const void *request, enum auth_access access)
{
    return allows(request) && leases.count == 1 && leases.ids[0] == 7 && leases.access == access;
}

static void change(struct command_auth change)
{
    assert_int_equal(kv_build_auth(users, &change, 0), KV_OK);
}

static int set_up(void **)
{
    const struct auth_permission granted[] = {{AUTH_READ, TEXT("r"), TEXT("s")},
                                              {AUTH_WRITE, TEXT("w"), TEXT("x")},
                                              {AUTH_READ_WRITE, TEXT("b"), TEXT("c")}};

    users = kv_new(NULL);
    change((struct command_auth){AUTH_USER_ADD, TEXT("root"), .no_password = true});
    change((struct command_auth){AUTH_USER_GRANT_ROLE, TEXT("root"), .role = TEXT("root")});
    change((struct command_auth){AUTH_USER_ADD, TEXT("alice"), .no_password = true});
    change((struct command_auth){AUTH_ROLE_ADD, .role = TEXT("staff")});
    for (size_t i = 0; i < 3; i++)
        change((struct command_auth){AUTH_ROLE_GRANT, .role = TEXT("staff"),
                                     .permission = granted[i]});
    change((struct command_auth){AUTH_USER_GRANT_ROLE, TEXT("alice"), .role = TEXT("staff")});
    change((struct command_auth){.action = AUTH_ENABLE});
    return 0;
}

static int tear_down(void **)
{
    free(leases.ids);
    kv_free(users);
    return 0;
}

static void test_keys(void **)
{
    assert_true(allows(RANGE(.key = key("r"), .range_end = key("s"))));
    assert_false(allows(RANGE(.key = key("r"), .range_end = key("t"))));
    assert_false(allows(RANGE(.key = key("w"))));
    assert_false(allows(PUT(.key = key("r"))));
    assert_false(allows(PUT(.key = key(""))));
    assert_false(allows(PUT(.key = key("w"), .prev_kv = true)));
    assert_true(allows(PUT(.key = key("b"), .prev_kv = true)) && leases.count == 0);
    assert_true(allows_with_lease(PUT(.key = key("w"), .lease = 7), AUTH_WRITE));
    assert_true(allows(DELETE(.key = key("w"), .range_end = key("x"))));
    assert_false(allows(DELETE(.key = key("w"), .range_end = key("y"))));
    assert_false(allows(DELETE(.key = key("w"), .prev_kv = true)));
}

/* Tries the op at each place in a txn: in both branches, and in both branches of a nested txn
 * within each of them. Returns the number of places at which it is allowed. */
static unsigned places_that_allow(Etcdserverpb__RequestOp *op)
{
    Etcdserverpb__TxnRequest *txns[] = {TXN(.n_success = 1, .success = &op),
                                        TXN(.n_failure = 1, .failure = &op)};
    unsigned count = 0;

    for (size_t i = 0; i < 2; i++) {
        Etcdserverpb__RequestOp *inner = OP(TXN, .request_txn = txns[i]);

        count += allows(txns[i]);
        count += allows(TXN(.n_success = 1, .success = &inner));
        count += allows(TXN(.n_failure = 1, .failure = &inner));
    }
    return count;
}

static void test_all_parts_of_a_txn(void **)
{
    Etcdserverpb__Compare *compare = REQUEST(Etcdserverpb__Compare, etcdserverpb__compare,
                                             .key = key("r"));

    assert_int_equal(places_that_allow(OP(RANGE, .request_range = RANGE(.key = key("r")))), 6);
    assert_int_equal(places_that_allow(OP(RANGE, .request_range = RANGE(.key = key("w")))), 0);
    assert_int_equal(places_that_allow(OP(PUT, .request_put = PUT(.key = key("r")))), 0);
    assert_int_equal(
        places_that_allow(OP(DELETE_RANGE, .request_delete_range = DELETE(.key = key("r")))), 0);
    assert_int_equal(places_that_allow(OP(PUT, .request_put = PUT(.key = key("w"), .lease = 7))),
                     6);
    assert_int_equal(leases.count, 1);
    assert_true(allows(TXN(.n_compare = 1, .compare = &compare)));
    compare->range_end = key("t");
    assert_false(allows(TXN(.n_compare = 1, .compare = &compare)));
}

static void test_watches_and_leases(void **)
{
    Etcdserverpb__WatchCreateRequest *create = REQUEST(
        Etcdserverpb__WatchCreateRequest, etcdserverpb__watch_create_request, .key = key("r"));
    const void *watch = REQUEST(
        Etcdserverpb__WatchRequest, etcdserverpb__watch_request,
        .request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST,
        .create_request = create);
    const struct kv_bytes keys = TEXT(
        "\x2a\x01w\x2a\x01r"); /* an answer of LeaseTimeToLive with the keys w and r */

    assert_true(allows(watch));
    create->range_end = key("t");
    assert_false(allows(watch));
    assert_true(allows(
        REQUEST(Etcdserverpb__LeaseGrantRequest, etcdserverpb__lease_grant_request, .id = 7)));
    assert_true(allows_with_lease(
        REQUEST(Etcdserverpb__LeaseRevokeRequest, etcdserverpb__lease_revoke_request, .id = 7),
        AUTH_WRITE));
    assert_true(allows_with_lease(REQUEST(Etcdserverpb__LeaseKeepAliveRequest,
                                          etcdserverpb__lease_keep_alive_request, .id = 7),
                                  AUTH_WRITE));
    assert_true(
        allows_with_lease(REQUEST(Etcdserverpb__LeaseTimeToLiveRequest,
                                  etcdserverpb__lease_time_to_live_request, .id = 7, .keys = true),
                          AUTH_READ));
    assert_true(relay_rights_cover_lease(users, caller_of("alice"), AUTH_WRITE,
                                         (struct kv_bytes){keys.data, 3}));
    assert_false(relay_rights_cover_lease(users, caller_of("alice"), AUTH_WRITE, keys));
    assert_false(relay_rights_cover_lease(users, caller_of("alice"), AUTH_WRITE,
                                          (struct kv_bytes){keys.data, 5}));
}

static void test_locks_and_elections(void **)
{
    for (const char *const *name = (const char *const[]){"r", "w", "b", NULL}; *name != NULL;
         name++) {
        V3electionpb__LeaderKey *leader = REQUEST(V3electionpb__LeaderKey, v3electionpb__leader_key,
                                                  .key = key(*name), .lease = 7);
        const void *changes[] = {
            REQUEST(V3lockpb__LockRequest, v3lockpb__lock_request, .name = key(*name), .lease = 7),
            REQUEST(V3electionpb__CampaignRequest, v3electionpb__campaign_request,
                    .name = key(*name), .lease = 7),
            REQUEST(V3electionpb__ProclaimRequest, v3electionpb__proclaim_request,
                    .leader = leader),
            REQUEST(V3electionpb__ResignRequest, v3electionpb__resign_request, .leader = leader)};

        for (size_t i = 0; i < 4; i++)
            assert_int_equal(allows_with_lease(changes[i], AUTH_WRITE), **name == 'b');
        assert_int_equal(
            allows(REQUEST(V3lockpb__UnlockRequest, v3lockpb__unlock_request, .key = key(*name))),
            **name != 'r');
        assert_int_equal(allows(REQUEST(V3electionpb__LeaderRequest, v3electionpb__leader_request,
                                        .name = key(*name))),
                         **name != 'w');
    }
}

static void test_other_requests_need_root(void **)
{
    const void *compaction = REQUEST(Etcdserverpb__CompactionRequest,
                                     etcdserverpb__compaction_request, .revision = 1);

    assert_false(allows(compaction));
    assert_int_equal(judge_for("root", compaction), ETCD_OK);
    assert_int_equal(judge_for("stranger", RANGE(.key = key("r"))), ETCD_PERMISSION_DENIED);
}

/* The relay must strip repeated and unknown fields from a request. decree has not checked the
 * rights for them, but etcd might act on them. */
static void test_etcd_gets_only_what_was_judged(void **)
{
    struct byte_buffer message = {0};

    byte_buffer_append(&message, "\x0a\x01x\x0a\x01w\x7a\x01?", 9);
    assert_int_equal(relay_rights_judge(users, caller_of("alice"),
                                        &etcdserverpb__put_request__descriptor, &message, &leases),
                     ETCD_OK);
    assert_int_equal(message.size, 3);
    assert_memory_equal(message.data, "\x0a\x01w", 3);
    byte_buffer_release(&message);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_keys),
                                       cmocka_unit_test(test_all_parts_of_a_txn),
                                       cmocka_unit_test(test_watches_and_leases),
                                       cmocka_unit_test(test_locks_and_elections),
                                       cmocka_unit_test(test_other_requests_need_root),
                                       cmocka_unit_test(test_etcd_gets_only_what_was_judged)};

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
