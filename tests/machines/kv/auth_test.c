/* SPDX-License-Identifier: MIT */
/* auth_test.c -- tests users and roles: their changes, the check of a command's rights, and
 * limits. */
#include "auth_help.h"

#define PUT(name, ...) \
    ((struct command){.op = COMMAND_PUT, .u.put = {.key = text(name), __VA_ARGS__}})
#define DELETE(name, end, prev_kv)                \
    ((struct command){.op = COMMAND_DELETE_RANGE, \
                      .u.delete_range = {text(name), text(end), prev_kv}})
#define RANGE(name, end) \
    ((struct command){.op = COMMAND_RANGE, .u.range = {.key = text(name), .range_end = text(end)}})
#define TXN(...) ((struct command){.op = COMMAND_TXN, .u.txn = {__VA_ARGS__}})

static enum kv_error as_user(struct kv *kv, const char *user, struct command command)
{
    int64_t revision = kv_revision(kv);
    enum kv_error error;

    command.caller = caller_of(kv, user);
    error = apply(kv, &command).error;
    assert_true(error == KV_OK || kv_revision(kv) == revision);
    return error;
}

static void changes_have_the_errors_and_revisions_of_etcd(void **)
{
    static const struct {
        enum auth_action action;
        enum kv_error error;
        const char *user, *role;
        uint64_t revision;
    } steps[] = {
        {AUTH_ENABLE, KV_NO_ROOT_USER, "", "", 1},
        {AUTH_DISABLE, KV_OK, "", "", 1},
        {AUTH_LOGIN, KV_AUTH_NOT_ENABLED, "", "", 1},
        {AUTH_USER_ADD, KV_USER_EMPTY, "", "", 1},
        {AUTH_USER_ADD, KV_OK, "root", "", 2},
        {AUTH_USER_ADD, KV_USER_EXISTS, "root", "", 2},
        {AUTH_ENABLE, KV_NO_ROOT_ROLE, "", "", 2},
        {AUTH_USER_GRANT_ROLE, KV_USER_NOT_FOUND, "bob", "r", 2},
        {AUTH_USER_GRANT_ROLE, KV_ROLE_NOT_FOUND, "root", "r", 2},
        {AUTH_USER_GRANT_ROLE, KV_OK, "root", "root", 3},
        {AUTH_USER_GRANT_ROLE, KV_OK, "root", "root", 3},
        {AUTH_ENABLE, KV_OK, "", "", 3},
        {AUTH_ENABLE, KV_OK, "", "", 3},
        {AUTH_USER_DELETE, KV_AUTH_MANAGEMENT, "root", "", 3},
        {AUTH_USER_REVOKE_ROLE, KV_AUTH_MANAGEMENT, "root", "root", 3},
        {AUTH_ROLE_DELETE, KV_AUTH_MANAGEMENT, "", "root", 3},
        {AUTH_USER_DELETE, KV_USER_NOT_FOUND, "bob", "", 3},
        {AUTH_USER_SET_PASSWORD, KV_USER_NOT_FOUND, "bob", "", 3},
        {AUTH_USER_REVOKE_ROLE, KV_USER_NOT_FOUND, "bob", "root", 3},
        {AUTH_USER_REVOKE_ROLE, KV_ROLE_NOT_GRANTED, "root", "r", 3},
        {AUTH_ROLE_DELETE, KV_ROLE_NOT_FOUND, "", "r", 3},
        {AUTH_ROLE_GRANT, KV_AUTH_MANAGEMENT, "", "r", 3},
        {AUTH_ROLE_REVOKE, KV_ROLE_NOT_FOUND, "", "r", 3},
        {AUTH_ROLE_ADD, KV_ROLE_EMPTY, "", "", 3},
        {AUTH_ROLE_ADD, KV_OK, "", "root", 4},
        {AUTH_ROLE_ADD, KV_ROLE_EXISTS, "", "root", 4},
        {AUTH_DISABLE, KV_OK, "", "", 5},
        {AUTH_ROLE_DELETE, KV_OK, "", "root", 6},
        {AUTH_ENABLE, KV_NO_ROOT_ROLE, "", "", 6},
        {AUTH_USER_DELETE, KV_OK, "root", "", 7},
    };
    struct kv *kv = kv_new(NULL);

    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        assert_int_equal(change(kv, steps[i].action, steps[i].user, steps[i].role), steps[i].error);
        assert_int_equal(kv_auth_revision(kv), steps[i].revision);
    }
    assert_int_equal(kv_revision(kv), 1);
    kv_free(kv);
}

static void the_bytes_of_a_change_and_its_caller(void **)
{
    static const uint8_t whole[] = {'K', 15, 0x80, 10,  1, 'u', 1, 'r', 1,   's',
                                    1,   2,  1,    'a', 1, 'b', 1, 1,   'c', 7};
    static const uint8_t wrong[][2] = {{2, 0},  {3, 0},  {3, 13}, {10, 2},
                                       {11, 4}, {16, 0}, {16, 2}, {16, 3}};
    static const uint8_t inner_caller[] = {'K', 4, 0, 0, 1, 0, 1, 0x80, 1, 'k', 0, 2};
    struct command command = {.op = COMMAND_AUTH,
                              .caller = {CALLER_USER, text("c"), 7},
                              .u.auth = {AUTH_ROLE_GRANT,
                                         text("u"),
                                         text("r"),
                                         text("s"),
                                         true,
                                         {AUTH_WRITE, text("a"), text("b")}}};
    uint8_t data[sizeof(whole)];

    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        command_encode(&command, data, sizeof(data));
        assert_memory_equal(data, whole, sizeof(whole));
        data[wrong[i][0]] = wrong[i][1];
        assert_false(command_decode(data, sizeof(data), &command));
        assert_true(command_decode(whole, sizeof(whole), &command));
    }
    for (size_t size = 0; size < sizeof(whole); size++)
        assert_false(command_decode(whole, size, &command));
    assert_false(command_decode(inner_caller, sizeof(inner_caller), &command));
}

static void commands_of_clients_need_a_caller(void **)
{
    const struct {
        struct command command;
        enum kv_error alice, stranger;
    } cases[] = {
        {PUT("k", .lease = 0), KV_PERMISSION_DENIED, KV_PERMISSION_DENIED},
        {DELETE("k", "", false), KV_PERMISSION_DENIED, KV_PERMISSION_DENIED},
        {{.op = COMMAND_TXN}, KV_OK, KV_PERMISSION_DENIED},
        {{.op = COMMAND_LEASE_GRANT, .u.lease_grant = {2, 60}}, KV_OK, KV_PERMISSION_DENIED},
        {{.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = 2}, KV_OK, KV_PERMISSION_DENIED},
        {{.op = COMMAND_COMPACT, .u.compact = 1}, KV_PERMISSION_DENIED, KV_USER_NOT_FOUND},
        {{.op = COMMAND_ALARM, .u.alarm = {1, ALARM_CORRUPT, true}},
         KV_PERMISSION_DENIED,
         KV_USER_NOT_FOUND},
        {{.op = COMMAND_AUTH, .u.auth.action = AUTH_LOGIN}, KV_OK, KV_PERMISSION_DENIED},
        {{.op = COMMAND_AUTH, .u.auth.action = AUTH_DISABLE},
         KV_PERMISSION_DENIED,
         KV_USER_NOT_FOUND},
    };
    struct kv *kv = locked_store();

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(apply(kv, &cases[i].command).error, KV_USER_EMPTY);
        assert_int_equal(as_user(kv, "stranger", cases[i].command), cases[i].stranger);
        assert_int_equal(as_user(kv, "alice", cases[i].command), cases[i].alice);
        if (cases[i].alice != KV_OK)
            OK(as_user(kv, "root", cases[i].command));
    }
    kv_free(kv);
}

static void expect_everywhere(struct kv *kv, struct command op, enum kv_error error)
{
    struct command not_taken = TXN(.failure = &op, .failure_count = 1);

    if (op.op != COMMAND_RANGE)
        assert_int_equal(as_user(kv, "alice", op), error);
    assert_int_equal(as_user(kv, "alice", TXN(.success = &op, .success_count = 1)), error);
    assert_int_equal(as_user(kv, "alice", not_taken), error);
    assert_int_equal(as_user(kv, "alice", TXN(.failure = &not_taken, .failure_count = 1)), error);
}

static void an_op_needs_the_same_rights_in_any_branch(void **)
{
    struct command_compare compare = {.key = text("a"), .range_end = text("c")};
    struct kv *kv = locked_store();

    OK(grant(kv, "staff", AUTH_READ, "a", "c"));
    OK(grant(kv, "staff", AUTH_WRITE, "b", "d"));
    expect_everywhere(kv, PUT("a", .ignore_value = true), KV_PERMISSION_DENIED);
    expect_everywhere(kv, PUT("b", .prev_kv = true), KV_OK);
    expect_everywhere(kv, PUT("c", .prev_kv = true), KV_PERMISSION_DENIED);
    expect_everywhere(kv, PUT("c", .lease = 1), KV_OK);
    OK(as_user(kv, "root", PUT("z", .lease = 1)));
    expect_everywhere(kv, PUT("c", .lease = 1), KV_PERMISSION_DENIED);
    expect_everywhere(kv, PUT("c", .ignore_lease = true), KV_OK);
    expect_everywhere(kv, DELETE("b", "d", false), KV_OK);
    expect_everywhere(kv, DELETE("b", "d", true), KV_PERMISSION_DENIED);
    expect_everywhere(kv, DELETE("b", "e", false), KV_PERMISSION_DENIED);
    expect_everywhere(kv, RANGE("a", "c"), KV_OK);
    expect_everywhere(kv, RANGE("a", "d"), KV_PERMISSION_DENIED);
    expect_everywhere(kv, TXN(.compares = &compare, .compare_count = 1), KV_OK);
    compare.range_end = text("d");
    expect_everywhere(kv, TXN(.compares = &compare, .compare_count = 1), KV_PERMISSION_DENIED);
    DENIED(as_user(kv, "alice", (struct command){.op = COMMAND_LEASE_REVOKE, .u.lease_revoke = 1}));
    assert_int_equal(
        apply(kv, &(struct command){.op = COMMAND_LEASE_EXPIRE, .u.lease_expire = {1, 1}}).deleted,
        1);
    kv_free(kv);
}

static void queries_are_judged(void **)
{
    struct command range = RANGE("a", ""), txn = TXN(.success = &range, .success_count = 1);
    struct kv *kv = locked_store();
    struct kv_result result;
    uint8_t data[64];

    txn.caller = caller_of(kv, "alice");
    command_encode(&txn, data, command_size(&txn));
    kv_query(kv, data, command_size(&txn), &result);
    DENIED(result.error);
    DENIED(kv_permits_command(kv, data, command_size(&txn)));
    OK(grant(kv, "staff", AUTH_READ, "a", ""));
    kv_query(kv, data, command_size(&txn), &result);
    OK(result.error);
    kv_free(kv);
}

static void a_proof_ends_with_its_password_or_user(void **)
{
    struct kv *kv = locked_store();
    struct command login = {
        .op = COMMAND_AUTH, .caller = caller_of(kv, "alice"), .u.auth.action = AUTH_LOGIN};

    OK(change(kv, AUTH_USER_SET_PASSWORD, "root", ""));
    OK(apply(kv, &login).error);
    login.caller = caller_of(kv, "alice");
    OK(change(kv, AUTH_USER_SET_PASSWORD, "alice", ""));
    assert_int_equal(apply(kv, &login).error, KV_OLD_AUTH_REVISION);
    login.caller = caller_of(kv, "alice");
    OK(apply(kv, &login).error);
    OK(change(kv, AUTH_USER_DELETE, "alice", ""));
    OK(change(kv, AUTH_USER_ADD, "alice", ""));
    assert_int_equal(apply(kv, &login).error, KV_OLD_AUTH_REVISION);
    kv_free(kv);
}

static void one_foreign_key_is_found_anywhere_in_a_large_lease(void **)
{
    struct kv *kv = locked_store();

    for (unsigned i = 0; i < 400; i++) {
        OK(grant(kv, "staff", AUTH_WRITE, numbered(i), ""));
        OK(as_user(kv, "alice", PUT(numbered(i), .lease = 1)));
    }
    for (unsigned i = 16; i < 400; i += 16) {
        OK(grant(kv, "staff", AUTH_READ, numbered(i), ""));
        DENIED(as_user(kv, "alice", PUT(numbered(0), .lease = 1)));
        OK(grant(kv, "staff", AUTH_WRITE, numbered(i), ""));
    }
    kv_free(kv);
}

static void keys_of_an_unfinished_deletion_do_not_guard_a_lease(void **)
{
    struct kv *kv = locked_store();

    OK(grant(kv, "staff", AUTH_WRITE, "a", ""));
    for (unsigned i = 0; i < 20; i++)
        OK(as_user(kv, "root", PUT(numbered(i), .lease = 1)));
    OK(as_user(kv, "root", DELETE("n", "o", false)));
    OK(as_user(kv, "alice", PUT("a", .lease = 1)));
    OK(as_user(kv, "root", PUT("z", .lease = 1)));
    DENIED(as_user(kv, "alice", PUT("a", .lease = 1)));
    assert_true(kv_settled(kv) < kv_revision(kv));
    kv_free(kv);
}

static void numbers_are_limited(void **)
{
    struct kv *kv = locked_store();

    OK(as_server(kv, (struct command){.op = COMMAND_ALARM, .u.alarm = {1, ALARM_NOSPACE, true}}));
    for (unsigned i = 0; i <= AUTH_NAMES_MAX; i++) {
        assert_int_equal(change(kv, AUTH_USER_ADD, numbered(i), ""),
                         i + 2 < AUTH_NAMES_MAX ? KV_OK : KV_TOO_MANY_NAMES);
        assert_int_equal(change(kv, AUTH_ROLE_ADD, "", numbered(i)),
                         i + 1 < AUTH_NAMES_MAX ? KV_OK : KV_TOO_MANY_NAMES);
    }
    for (unsigned i = 1; i < AUTH_USER_ROLES_MAX; i++)
        OK(change(kv, AUTH_USER_GRANT_ROLE, "alice", numbered(i)));
    assert_int_equal(change(kv, AUTH_USER_GRANT_ROLE, "alice", numbered(0)), KV_TOO_MANY_ROLES);
    for (unsigned i = 0; i < AUTH_ROLE_PERMISSIONS_MAX; i++)
        OK(grant(kv, "staff", AUTH_WRITE, numbered(i), ""));
    assert_int_equal(grant(kv, "staff", AUTH_READ, "a", ""), KV_TOO_MANY_PERMISSIONS);
    OK(grant(kv, "staff", AUTH_READ, numbered(0), ""));
    kv_free(kv);
}

static void bytes_are_limited(void **)
{
    char key[8192 - 64 - 5 + 1] = "";
    struct kv *kv = locked_store();

    memset(key, 'k', AUTH_NAME_BYTES_MAX);
    OK(change(kv, AUTH_USER_ADD, key, ""));
    key[AUTH_NAME_BYTES_MAX] = 'k';
    assert_int_equal(change(kv, AUTH_USER_ADD, key, ""), KV_AUTH_TOO_LONG);
    assert_int_equal(change(kv, AUTH_ROLE_ADD, "", key), KV_AUTH_TOO_LONG);
    assert_int_equal(as_server(kv, (struct command){.op = COMMAND_AUTH,
                                                    .u.auth = {.action = AUTH_USER_SET_PASSWORD,
                                                               .user = text("alice"),
                                                               .secret = text(key)}}),
                     KV_AUTH_TOO_LONG);
    memset(key, 'k', sizeof(key) - 1);
    for (unsigned i = 1; i <= 1024; i++) {
        memcpy(key, numbered(i), 6);
        assert_int_equal(grant(kv, "staff", AUTH_READ, key, ""), i < 1024 ? KV_OK : KV_AUTH_FULL);
    }
    OK(change(kv, AUTH_ROLE_DELETE, "", "staff"));
    OK(change(kv, AUTH_ROLE_ADD, "", "staff"));
    OK(grant(kv, "staff", AUTH_READ, key, ""));
    kv_free(kv);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(changes_have_the_errors_and_revisions_of_etcd),
        cmocka_unit_test(the_bytes_of_a_change_and_its_caller),
        cmocka_unit_test(commands_of_clients_need_a_caller),
        cmocka_unit_test(an_op_needs_the_same_rights_in_any_branch),
        cmocka_unit_test(queries_are_judged),
        cmocka_unit_test(a_proof_ends_with_its_password_or_user),
        cmocka_unit_test(one_foreign_key_is_found_anywhere_in_a_large_lease),
        cmocka_unit_test(keys_of_an_unfinished_deletion_do_not_guard_a_lease),
        cmocka_unit_test(numbers_are_limited),
        cmocka_unit_test(bytes_are_limited),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
