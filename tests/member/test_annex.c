/* SPDX-License-Identifier: MIT */
/* test_annex.c -- the bytes and bounds of the library's own state, and the protocol that its commands need. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine_annex.h"
#include "engine_inside.h"
#include "stream_bed.h"

#define SAVED_BYTES_MAX 512u

/* ---- the tables ---- */

static struct unwrapped enter(struct annex *annex, struct wrapper wrapper)
{
    struct decree_value *value = wrapper_encode(&wrapper);
    struct unwrapped unwrapped;

    assert_int_equal(annex_enter(annex, value, &unwrapped), 0);
    decree_value_unref(value);
    return unwrapped;
}

static int enter_session(struct annex *annex, uint64_t id, uint32_t most)
{
    return enter(annex, (struct wrapper){WRAPPER_OPENS, {id, 0}, .sessions_max = most}).error;
}

static struct unwrapped enter_request(struct annex *annex, uint64_t session, uint64_t number)
{
    return enter(annex, (struct wrapper){WRAPPER_REQUEST | WRAPPER_COMMAND,
                                         {session, number},
                                         .data = (const uint8_t *)"x",
                                         .size = 1});
}

static size_t save_example(uint8_t bytes[static SAVED_BYTES_MAX], uint64_t *ret_digest)
{
    struct annex annex = {};
    struct writer writer;

    for (uint64_t id = 1; id <= 2; id++)
        assert_int_equal(enter_session(&annex, id, 2), 0);
    assert_int_equal(answers_keep(&annex.answers, enter_request(&annex, 1, 3).cell.place,
                                  (struct decree_request_id){1, 3}, "ok", 3),
                     0);
    writer_init(&writer, bytes, SAVED_BYTES_MAX);
    annex_write(&annex, &writer);
    assert_true((size_t)(writer.at - bytes) <= annex_bytes_max(&annex));
    *ret_digest = annex_digest(&annex);
    annex_release(&annex);
    return (size_t)(writer.at - bytes);
}

static void a_loaded_annex_has_the_answers_and_the_order_of_use(void **)
{
    uint8_t bytes[SAVED_BYTES_MAX];
    struct annex annex = {};
    struct unwrapped again;
    uint64_t digest;
    void *result;

    assert_int_equal(annex_read(&annex, bytes, save_example(bytes, &digest)), 0);
    assert_int_equal(annex_digest(&annex), digest);
    assert_int_equal(enter_session(&annex, 1, 2), DECREE_CONFLICT);
    assert_int_equal(enter_session(&annex, 3, 2), 0);
    assert_int_equal(enter_request(&annex, 2, 1).error, DECREE_EXPIRED);
    again = enter_request(&annex, 1, 3);
    assert_true(again.cell.is_repeated && !again.is_applied);
    assert_int_equal(answers_find(annex.answers, again.cell.place, again.wrapper.request, &result),
                     0);
    assert_string_equal(result, "ok");
    assert_int_equal(enter_request(&annex, 3, 7).cell.place, 2 * DECREE_SESSION_WINDOW);
    annex_release(&annex);
}

static void damaged_bytes_are_refused_or_harmless(void **)
{
    static const char *const wrappers[] = {
        "", "\x02", "\x04", "\x05\1\1\1\1\1\1\1\1", "\x80", "\x08\1\1\1\1\1\1\1\1x"};
    uint8_t bytes[SAVED_BYTES_MAX];
    struct annex annex = {};
    uint64_t digest;
    size_t size = save_example(bytes, &digest);

    for (size_t at = 0; at < size; at++) {
        assert_int_not_equal(annex_read(&annex, bytes, at), 0);
        annex_release(&annex);
        bytes[at] ^= 0x81;
        if (annex_read(&annex, bytes, size) == 0 && enter_session(&annex, 9, 2) == 0)
            assert_in_range(enter_request(&annex, 9, 1).cell.place, 1, 2 * DECREE_SESSION_WINDOW);
        bytes[at] ^= 0x81;
        annex_release(&annex);
    }
    for (size_t i = 0; i < sizeof(wrappers) / sizeof(*wrappers); i++) {
        struct decree_value value = {1, (uint32_t)strlen(wrappers[i]), (const uint8_t *)wrappers[i],
                                     NULL};

        assert_int_equal(annex_enter(&annex, &value, &(struct unwrapped){}), DECREE_CORRUPT);
    }
    assert_true(annex_is_empty(&annex));
}

static void the_oldest_answers_make_room(void **)
{
    uint8_t *large = calloc(1, DECREE_RESULT_BYTES_MAX + 1);
    struct decree_request_id id = {1, 1};
    struct answers *answers = NULL;
    void *result;

    for (uint32_t place = 1; place <= 20; place++) {
        assert_int_equal(answers_keep(&answers, place, id, large, DECREE_RESULT_BYTES_MAX), 0);
        assert_true(answers_bytes_max(answers) <= 4 + ANSWERS_BYTES_MAX);
    }
    assert_int_equal(answers_find(answers, 5, id, &result), DECREE_EXPIRED);
    assert_int_equal(answers_find(answers, 6, id, &result), 0);
    assert_int_equal(answers_find(answers, 6, (struct decree_request_id){1, 9}, &result),
                     DECREE_EXPIRED);
    assert_int_equal(answers_keep(&answers, 6, id, large, DECREE_RESULT_BYTES_MAX + 1),
                     DECREE_TOO_LARGE);
    assert_int_equal(answers_find(answers, 6, id, &result), DECREE_EXPIRED);
    answers_free(answers);
    free(large);
}

/* ---- in a cluster ---- */

static void n5_greets_as_0_6(struct letter *letter)
{
    if (letter->of_member.type == MEMBER_GREETING && letter->message.from == 5)
        letter->of_member.u.greeting.protocol = PROTOCOL_0_6;
}

static void open_session_at(struct node *node)
{
    int outcome = 1;

    RUN_UNTIL(engine_open_session(node->engine, on_done, &outcome) == 0);
    RUN_UNTIL(outcome != 1);
    assert_int_equal(outcome, 0);
}

static void an_old_member_holds_the_protocol_back(void **)
{
    int outcome = 1;

    on_letter = n5_greets_as_0_6;
    RUN_UNTIL(engine_old_member(n4->engine) == 5);
    RUN_UNTIL(engine_open_session(n4->engine, on_done, &outcome) == DECREE_REFUSED);
    propose(3);
    run(10 * SECOND_NS);
    on_letter = NULL;
    RUN_UNTIL(engine_old_member(n4->engine) == 0);
    run(10 * SECOND_NS); /* Nothing waits any more, so the way back stays open. */
    assert_int_equal(roster_protocol(engine_roster(n4->engine)), PROTOCOL_0_6);
    open_session_at(n4);
    RUN_UNTIL(roster_protocol(engine_roster(n5->engine)) == PROTOCOL_0_7);
    on_letter = n5_greets_as_0_6;
    RUN_UNTIL(engine_progress(n4->engine, 5).is_old_release);
}

static void a_member_with_other_sessions_diverges(void **)
{
    open_session_at(n4);
    RUN_UNTIL(n5->engine->annex.sessions != NULL);
    assert_int_equal(sessions_open(&n5->engine->annex.sessions, 1, 100), 0);
    open_session_at(n4);
    RUN_UNTIL(engine_fate(n5->engine) == ENGINE_FATE_DIVERGED);
    assert_int_equal(engine_fate(n4->engine), ENGINE_FATE_NONE);
}

static void compare_members(struct engine_config *, struct engine_members_config *members)
{
    members->compares = true;
}

static int start_comparing(void **state)
{
    on_open = compare_members;
    return start_all(state);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_loaded_annex_has_the_answers_and_the_order_of_use),
        cmocka_unit_test(damaged_bytes_are_refused_or_harmless),
        cmocka_unit_test(the_oldest_answers_make_room),
        CASE(an_old_member_holds_the_protocol_back),
        cmocka_unit_test_setup_teardown(a_member_with_other_sessions_diverges, start_comparing,
                                        stop_all),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
