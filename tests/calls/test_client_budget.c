/* SPDX-License-Identifier: MIT */
/* test_client_budget.c -- tests the memory budget for requests: in which order claims are
 * granted, how much each account may take, and that the total stays within its bound. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client_budget.h"

/* This is a 16th of the budget. */
#define UNIT ((size_t)64 * 1024)
#define ACCOUNTS 3u
#define CLAIMS 4u

static struct client_budget budget;
static struct budget_account accounts[ACCOUNTS];
static struct budget_claim claims[ACCOUNTS][CLAIMS];
static char woken[ACCOUNTS * CLAIMS + 1]; /* for each granted claim, the letter of its account */

static void note_ready(struct budget_claim *claim)
{
    woken[strlen(woken)] = (char)('a' + (claim->account - accounts));
}

static const char *turn(void)
{
    memset(woken, 0, sizeof(woken));
    client_budget_turn(&budget);
    return woken;
}

static const struct channel_peer *peer_of(size_t account)
{
    static const struct channel_peer PEERS[] = {
        {.address = "a:1"}, {.address = "b:1"}, {.address = "c:1"}};

    return &PEERS[account];
}

static int set_up(void **)
{
    client_budget_init(&budget, (struct budget_limits){.request_bytes = 16 * UNIT});
    for (size_t i = 0; i < ACCOUNTS; i++) {
        budget_account_init(&accounts[i], &budget, peer_of(i));
        for (size_t j = 0; j < CLAIMS; j++)
            budget_claim_init(&claims[i][j], &accounts[i]);
    }
    return 0;
}

static int tear_down(void **)
{
    for (size_t i = 0; i < ACCOUNTS; i++)
        for (size_t j = 0; j < CLAIMS; j++)
            budget_claim_release(&claims[i][j]);
    for (size_t i = 0; i < ACCOUNTS; i++)
        budget_account_release(&accounts[i]);
    return client_budget_used(&budget) + budget.port.parked_bytes + budget.waiting_count == 0 ? 0
                                                                                              : -1;
}

static void accounts_take_turns_within_their_shares(void **)
{
    for (size_t i = 0; i < ACCOUNTS; i++)
        for (size_t j = 0; j < CLAIMS; j++)
            budget_claim_await_grant(&claims[i][j], UNIT, note_ready);
    assert_string_equal(turn(), "abcab");
    budget_claim_release(&claims[0][0]);
    assert_string_equal(turn(), "c");
    budget_claim_release(&claims[1][0]);
    assert_string_equal(turn(), "a");
    budget_claim_release(&claims[1][1]);
    assert_string_equal(turn(), "b");
}

static void small_claims_pass_a_large_one_only_until_they_have_had_as_much(void **)
{
    size_t passed = 0;

    budget_claim_await_grant(&claims[1][0], 20 * UNIT, note_ready);
    do {
        budget_claim_release(&claims[0][passed % 2]);
        budget_claim_await_grant(&claims[0][passed % 2], UNIT, note_ready);
    } while (strcmp(turn(), "a") == 0 && ++passed < 100);
    assert_int_equal(passed, 19);
    budget_claim_release(&claims[0][0]);
    assert_string_equal(turn(), "b");
}

static void the_connections_of_a_user_leave_room_for_others(void **)
{
    for (size_t i = 0; i < 2; i++) {
        for (size_t j = 0; j < CLAIMS; j++)
            budget_claim_await_grant(&claims[i][j], UNIT, note_ready);
        client_budget_name_user(&budget, peer_of(i), "user", 4);
    }
    assert_string_equal(turn(), "aba");
    budget_claim_await_grant(&claims[2][0], 2 * UNIT, note_ready);
    assert_string_equal(turn(), "c");
}

static void parked_accounts_do_not_block_each_other(void **)
{
    for (size_t i = 0; i < ACCOUNTS; i++) {
        budget_claim_set(&claims[i][0], BUDGET_LOOSE, 2 * UNIT);
        assert_false(budget_claim_admit(&claims[i][0], 0));
        assert_false(budget_claim_cover_window(&claims[i][1], UNIT, note_ready));
    }
    assert_string_equal(turn(), "ab");
    budget_claim_release(&claims[0][1]);
    assert_string_equal(turn(), "");
    budget_claim_release(&claims[0][0]);
    assert_string_equal(turn(), "c");
}

static void a_parked_connection_with_streams_goes_first(void **)
{
    accounts[2].has_streams = true;
    for (size_t i = 0; i < ACCOUNTS; i++) {
        budget_claim_set(&claims[i][0], BUDGET_LOOSE, 2 * UNIT);
        assert_false(budget_claim_cover_window(&claims[i][1], UNIT, note_ready));
        client_budget_name_user(&budget, peer_of(i), "user", 4);
    }
    assert_string_equal(turn(), "c");
}

static void the_spare_room_of_a_body_is_counted(void **)
{
    static const uint8_t PIECE[1000];
    struct byte_buffer body = {0};

    assert_true(budget_claim_append(&claims[0][0], &body, PIECE, 100, 100000));
    assert_int_equal(client_budget_used(&budget), 0);
    while (body.size < 99000) {
        assert_true(budget_claim_append(&claims[0][0], &body, PIECE, sizeof(PIECE), 100000));
        assert_int_equal(client_budget_used(&budget), body.capacity);
        assert_true(body.capacity <= 100000 && body.capacity <= 5 * body.size);
    }
    byte_buffer_release(&body);
}

static void inflated_bodies_and_headers_have_pools(void **)
{
    budget_claim_set(&claims[0][0], BUDGET_INFLATED, 3 * UNIT);
    assert_false(budget_claim_may_inflate(&claims[1][0], note_ready));
    assert_string_equal(turn(), "");
    budget_claim_release(&claims[0][0]);
    assert_string_equal(turn(), "b");
    assert_true(budget_claim_may_inflate(&claims[1][0], note_ready));

    assert_true(budget_claim_take_head(&claims[0][0], UNIT / 2));
    assert_false(budget_claim_take_head(&claims[0][1], 1000));
    assert_true(budget_claim_take_head(&claims[1][0], UNIT / 2));
    assert_false(budget_claim_take_head(&claims[2][0], 1000));
    assert_true(budget_claim_take_head(&claims[2][0], BUDGET_FREE_BYTES));
}

static void a_client_stalls_only_while_others_wait(void **)
{
    for (int i = 0; i < 10; i++)
        assert_false(budget_account_check_stall(&accounts[0], true));
    budget_claim_await_grant(&claims[1][0], UNIT, note_ready);
    for (int i = 0; i < 10; i++) {
        accounts[0].moved_bytes = i % 2 == 0 ? 0 : BUDGET_SMALL_BYTES;
        assert_false(budget_account_check_stall(&accounts[0], true));
    }
    assert_false(budget_account_check_stall(&accounts[0], true));
    assert_false(budget_account_check_stall(&accounts[0], true));
    assert_true(budget_account_check_stall(&accounts[0], true));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(accounts_take_turns_within_their_shares),
        TEST(small_claims_pass_a_large_one_only_until_they_have_had_as_much),
        TEST(the_connections_of_a_user_leave_room_for_others),
        TEST(parked_accounts_do_not_block_each_other),
        TEST(a_parked_connection_with_streams_goes_first),
        TEST(the_spare_room_of_a_body_is_counted),
        TEST(inflated_bodies_and_headers_have_pools),
        TEST(a_client_stalls_only_while_others_wait),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
