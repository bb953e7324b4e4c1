/* SPDX-License-Identifier: MIT */
/* test_tokens.c -- tests the lifetime and the limits of simple tokens. It also tests how a
 * member that lags behind identifies a caller. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "auth_state.h"
#include "kv_propose.h"
#include "memory_backend.h"
#include "simple_token.h"
#include "system_ports.h"
#include "task_loop.h"

#define LIFE_MS UINT64_C(1000)
#define WALL_MS UINT64_C(1700000000000)

static struct kv_bytes text_of(const char *text)
{
    return (struct kv_bytes){(const uint8_t *)text, strlen(text)};
}

static uint64_t read_wall_ms(void *context)
{
    return *(const uint64_t *)context;
}

static bool draw(void *, void *bytes, size_t size)
{
    return uv_random(NULL, NULL, bytes, size, 0, NULL) == 0;
}

static struct command login_of(struct simple_token *token, uint64_t wall_ms)
{
    const struct etcd_ports ports = {
        .context = &wall_ms, .wall_ms = read_wall_ms, .random = draw, .crypto = &system_crypto};

    assert_int_equal(simple_token_make(&ports, token), 0);
    return (struct command){
        .op = COMMAND_AUTH,
        .caller = {CALLER_USER, text_of("root"), 3},
        .u.auth = {.action = AUTH_LOGIN, .secret = {token->record, sizeof(token->record)}}};
}

static void test_a_token_lives_while_it_is_used(void **)
{
    struct simple_token token;
    struct command login = login_of(&token, WALL_MS);
    struct token_table table;

    assert_int_equal(token_table_init(&table, 8, 1), 0);
    simple_token_note(&table, &login, WALL_MS, 0, LIFE_MS);
    for (uint64_t now_ms = 999; now_ms <= 2997; now_ms += 999) {
        token_table_sweep(&table, now_ms);
        assert_non_null(
            simple_token_use(&table, &system_crypto, text_of(token.text), now_ms, LIFE_MS));
    }
    assert_null(simple_token_use(&table, &system_crypto, text_of(token.text), 3997, LIFE_MS));
    token_table_sweep(&table, 3997);
    assert_int_equal(table.count + table.account_count, 0);
    token_table_release(&table);
}

static void test_old_logins_revive_no_token(void **)
{
    struct simple_token token;
    struct command login = login_of(&token, WALL_MS);
    struct token_table table;

    assert_int_equal(token_table_init(&table, 8, 1), 0);
    simple_token_note(&table, &login, 5, 10, LIFE_MS); /* before the clock is set */
    simple_token_note(&table, &login, WALL_MS + 2000, 9000,
                      LIFE_MS); /* an old login, while the member catches up */
    assert_int_equal(table.count, 0);
    token_table_release(&table);
}

static void test_clocks_may_differ_by_less_than_the_lifetime(void **)
{
    struct simple_token token;
    struct token_table table;

    assert_int_equal(token_table_init(&table, 8, 1), 0);
    for (uint64_t wall_ms = WALL_MS - LIFE_MS + 1; wall_ms < WALL_MS + LIFE_MS; wall_ms += 333) {
        struct command login = login_of(&token, WALL_MS);

        simple_token_note(&table, &login, wall_ms, 0, LIFE_MS);
        assert_non_null(
            simple_token_use(&table, &system_crypto, text_of(token.text), LIFE_MS - 1, LIFE_MS));
    }
    token_table_release(&table);
}

static void test_a_user_cannot_evict_the_tokens_of_others(void **)
{
    struct token_table table;

    assert_int_equal(token_table_init(&table, 8, 1), 0);
    for (uint64_t key = 0; key < 100; key++)
        assert_non_null(token_table_add(&table, key, text_of(key < 2 ? "modest" : "greedy"), 0));
    known_token_note_use(token_table_find(&table, 94));
    assert_non_null(token_table_add(&table, 100, text_of("new"), 0));
    for (uint64_t key = 0; key <= 100; key++)
        assert_int_equal(token_table_find(&table, key) != NULL, key < 2 || key == 94 || key > 95);
    token_table_release(&table);
}

static bool accepts_adopted(struct token_table *table, const char *text, uint64_t now_ms)
{
    return simple_token_use_adopted(table, &system_crypto, text_of(text), now_ms, LIFE_MS) != NULL;
}

static void adopt(struct token_table *table, const char *text)
{
    uint64_t wall_ms = WALL_MS;
    const struct etcd_ports ports = {
        .context = &wall_ms, .wall_ms = read_wall_ms, .crypto = &system_crypto};
    struct simple_token token;
    struct command login = login_of(&token, WALL_MS);

    assert_true(simple_token_adopt(&ports, text_of(text), token.record));
    simple_token_note(table, &login, WALL_MS, 0, LIFE_MS);
}

static void test_a_full_table_keeps_the_tokens_that_are_in_use(void **)
{
    struct simple_token own;
    struct command login = login_of(&own, WALL_MS);
    struct token_table table;

    assert_int_equal(token_table_init(&table, 3, 1), 0);
    simple_token_note(&table, &login, WALL_MS, 0, LIFE_MS);
    adopt(&table, "busy.1");
    adopt(&table, "idle.2");
    assert_true(accepts_adopted(&table, "busy.1", 0));
    assert_non_null(simple_token_use(&table, &system_crypto, text_of(own.text), 0, LIFE_MS));
    adopt(&table, "new.3");
    assert_false(accepts_adopted(&table, "idle.2", 0));
    assert_true(accepts_adopted(&table, "busy.1", 0));
    assert_non_null(simple_token_use(&table, &system_crypto, text_of(own.text), 0, LIFE_MS));
    token_table_release(&table);
}

static void test_an_adopted_token_lives_while_it_is_used(void **)
{
    struct token_table table;

    assert_int_equal(token_table_init(&table, 8, 1), 0);
    adopt(&table, "foreign.1");
    assert_false(accepts_adopted(&table, "foreign.2", 0));
    assert_true(accepts_adopted(&table, "foreign.1", 999));
    assert_true(accepts_adopted(&table, "foreign.1", 1998));
    assert_false(accepts_adopted(&table, "foreign.1", 2998));
    token_table_release(&table);
}

/* ---- a member ---- */

static struct {
    uv_loop_t loop;
    struct memory_backend backend;
    struct auth_state auth;
    struct tasks tasks;
    struct task_loop task_loop;
    struct etcd_ports ports;
    uint64_t wall_ms;
    struct services services;
    struct grpc_server *grpc;
    struct caller seen; /* the caller, as the handler has seen it */
    bool is_answered;
} member;

static int note_caller(struct grpc_call *call, const uint8_t *, size_t)
{
    member.seen = *call_caller(call);
    kv_reply(call, 1);
    return 0;
}

static void turn(void *tasks)
{
    tasks_turn(tasks);
}

static struct settings settings = {SETTINGS_DEFAULTS};

static void member_open(void)
{
    static const ProtobufCServiceDescriptor *const SERVICES[] = {&etcdserverpb__kv__descriptor,
                                                                 NULL};
    static const struct grpc_route ROUTES[] = {{"/etcdserverpb.KV/Range", note_caller, NULL}, {0}};
    struct grpc_options grpc = {.context = &member.services,
                                .services = SERVICES,
                                .routes = ROUTES,
                                .admit = call_identify,
                                .dismiss = call_dismiss};

    memset(&member, 0, sizeof(member));
    uv_loop_init(&member.loop);
    memory_backend_init(&member.backend, &member.loop, NULL);
    member.wall_ms = WALL_MS;
    member.ports = (struct etcd_ports){.clock = task_loop_init(&member.task_loop, &member.loop),
                                       .context = &member.wall_ms,
                                       .wall_ms = read_wall_ms,
                                       .random = draw,
                                       .crypto = &system_crypto};
    tasks_init(&member.tasks, &member.ports.clock, 0);
    member.services = (struct services){
        .backend = &member.backend.base, .tasks = &member.tasks, .auth = &member.auth};
    member.auth.backend = &member.backend.base;
    member.auth.tasks = &member.tasks;
    settings.cert_auth = true;
    member.auth.settings = &settings;
    member.auth.ports = &member.ports;
    assert_int_equal(auth_state_init(&member.auth), 0);
    assert_int_equal(grpc_server_new(&member.grpc, &member.tasks, &grpc), 0);
    task_loop_start(&member.task_loop, &member.tasks, turn, &member.tasks);
}

static void on_closed(void *) {}

static void member_close(void)
{
    tasks_stop(&member.tasks);
    loop_part_close(&member.task_loop.part, on_closed, NULL);
    memory_backend_close(&member.backend);
    uv_run(&member.loop, UV_RUN_DEFAULT);
    grpc_server_free(member.grpc);
    auth_state_release(&member.auth);
    memory_backend_release(&member.backend);
    assert_int_equal(uv_loop_close(&member.loop), 0);
}

static void on_applied(void *, int error, decree_slot, void *result)
{
    assert_int_equal(error, 0);
    assert_int_equal(((const struct kv_result *)result)->error, KV_OK);
}

/* Proposes a command, which the member applies when the loop next runs. */
static void decide(struct command command)
{
    assert_int_equal(kv_offer(&member.backend.base, &command, on_applied, NULL), 0);
}

static void decide_to_enable(void)
{
    static const enum auth_action ACTIONS[] = {AUTH_USER_ADD, AUTH_USER_GRANT_ROLE, AUTH_ENABLE};

    for (size_t i = 0; i < 3; i++)
        decide((struct command){.op = COMMAND_AUTH,
                                .u.auth = {.action = ACTIONS[i],
                                           .user = text_of("root"),
                                           .role = text_of("root"),
                                           .secret = text_of("hash")}});
}

static void on_answered(void *, enum grpc_status status, const char *text, const uint8_t *, size_t)
{
    assert_string_equal(text, "");
    member.is_answered = status == GRPC_OK;
}

static enum command_caller_kind caller_with(const char *token)
{
    struct channel_peer peer = {.common_name = "root"};
    struct grpc_local_request request = {
        .path = "/etcdserverpb.KV/Range", .token = token, .peer = &peer, .done = on_answered};

    member.is_answered = false;
    assert_int_equal(grpc_local_call(member.grpc, &request), 0);
    while (!member.is_answered)
        uv_run(&member.loop, UV_RUN_NOWAIT);
    return member.seen.kind;
}

static void test_a_call_waits_for_its_login_and_a_checkpoint_ends_the_token(void **)
{
    struct simple_token token;

    member_open();
    decide_to_enable();
    for (int is_on = 0; is_on <= 1; is_on++) {
        decide(login_of(&token, WALL_MS));
        assert_int_equal(kv_auth_is_enabled(member.backend.kv), is_on);
        assert_int_equal(caller_with(token.text), CALLER_USER);
    }
    member.backend.base.store_changes++;
    assert_int_equal(caller_with(token.text), CALLER_NOBODY);
    member_close();
}

static void test_a_common_name_counts_only_without_token_and_gateway(void **)
{
    struct caller_proof name = {.common_name = "root"}, both = {text_of("bad"), "root"};
    struct caller caller;

    member_open();
    decide_to_enable();
    uv_run(&member.loop, UV_RUN_NOWAIT);
    assert_int_equal(caller_identify(&member.auth, &name, &caller), ETCD_OK);
    assert_int_equal(caller.kind, CALLER_USER);
    assert_int_equal(caller_identify(&member.auth, &both, &caller), ETCD_INVALID_AUTH_TOKEN);
    assert_int_equal(caller.kind, CALLER_NOBODY);
    assert_int_equal(caller_with(NULL), CALLER_NOBODY);
    settings.cert_auth = false;
    assert_int_equal(caller_identify(&member.auth, &name, &caller), ETCD_OK);
    assert_int_equal(caller.kind, CALLER_NOBODY);
    member_close();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_token_lives_while_it_is_used),
        cmocka_unit_test(test_old_logins_revive_no_token),
        cmocka_unit_test(test_clocks_may_differ_by_less_than_the_lifetime),
        cmocka_unit_test(test_a_user_cannot_evict_the_tokens_of_others),
        cmocka_unit_test(test_a_full_table_keeps_the_tokens_that_are_in_use),
        cmocka_unit_test(test_an_adopted_token_lives_while_it_is_used),
        cmocka_unit_test(test_a_call_waits_for_its_login_and_a_checkpoint_ends_the_token),
        cmocka_unit_test(test_a_common_name_counts_only_without_token_and_gateway),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
