/* SPDX-License-Identifier: MIT */
/* test_extras_feed.c -- a replay of the feed has the bytes of the last confirmed copy, and small changes
 * make small entries. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "extras_feed.h"
#include "prng.h"

#define BYTES_MAX (256u << 10)

static struct {
    struct prng prng;
    uint8_t bytes[EXTRAS_STREAMS][BYTES_MAX];
    size_t sizes[EXTRAS_STREAMS], given[EXTRAS_STREAMS];
    bool is_confirmed;
} member;

static size_t below(size_t bound)
{
    return (size_t)(prng_next(&member.prng) % bound);
}

static void *member_open(void *context)
{
    member.given[EXTRAS_LOG] = member.given[EXTRAS_REGISTERS] = 0;
    return context;
}

static int member_read(void *, enum extras_stream stream, uint8_t *data, size_t size,
                       size_t *ret_size)
{
    size_t left = member.sizes[stream] - member.given[stream];

    size = below(size);
    *ret_size = size < left ? size : left;
    memcpy(data, member.bytes[stream] + member.given[stream], *ret_size);
    member.given[stream] += *ret_size;
    return *ret_size < left ? EXTRAS_MORE : 0;
}

static void member_close(void *) {}

static bool member_is_confirmed(const void *)
{
    return member.is_confirmed;
}

/* Replaces up to `most` bytes at a random place by up to as many others. */
static void member_edit(enum extras_stream stream, size_t most)
{
    uint8_t *bytes = member.bytes[stream];
    size_t size = member.sizes[stream], at = below(size + 1), gone = below(most),
           added = below(most);

    gone = gone < size - at ? gone : size - at;
    added = size - gone + added <= BYTES_MAX ? added : 0;
    memmove(bytes + at + added, bytes + at + gone, size - at - gone);
    for (size_t i = 0; i < added; i++)
        bytes[at + i] = (uint8_t)below(256);
    member.sizes[stream] = size - gone + added;
}

/* Returns the size of the copy's entries. */
static size_t copy(struct extras_feed *feed, struct extras_replay *replay, int64_t time_ms)
{
    static const struct extras_source source = {&member, member_open, member_read, member_close,
                                                member_is_confirmed};
    int state = extras_feed_begin(feed, &source);
    size_t size = 0;

    assert_int_equal(state, 0);
    do {
        struct byte_buffer out = {};

        state = extras_feed_fill(feed, &out);
        if (out.size > 0)
            assert_null(extras_replay_add(replay, (struct kv_bytes){out.data, out.size}, time_ms));
        size += out.size;
        byte_buffer_release(&out);
    } while (state == EXTRAS_MORE);
    assert_int_equal(state, 0);
    return size;
}

static void assert_replayed(const struct extras_replay *replay)
{
    for (enum extras_stream stream = EXTRAS_LOG; stream < EXTRAS_STREAMS; stream++) {
        struct byte_buffer out = {};

        extras_replay_write(replay, stream, &out);
        assert_int_equal(out.size, member.sizes[stream]);
        assert_true(out.size == 0 || memcmp(out.data, member.bytes[stream], out.size) == 0);
        byte_buffer_release(&out);
    }
}

static void a_replay_has_each_confirmed_copy(void **)
{
    static struct extras_feed feed;
    struct extras_replay replay = {};
    size_t small_bytes = 0;

    prng_init(&member.prng, 1);
    for (int64_t time_ms = 1; time_ms <= 200; time_ms++) {
        bool is_small = time_ms > 100;

        member_edit(below(2) ? EXTRAS_LOG : EXTRAS_REGISTERS, is_small ? 50 : BYTES_MAX / 2);
        member.is_confirmed = false;
        assert_int_equal(copy(&feed, &replay, time_ms), 0);
        assert_int_equal(replay.time_ms, time_ms - 1);
        member.is_confirmed = true;
        small_bytes += copy(&feed, &replay, time_ms) * is_small;
        assert_replayed(&replay);
    }
    assert_true(member.sizes[EXTRAS_LOG] + member.sizes[EXTRAS_REGISTERS] > 100000);
    assert_true(small_bytes < 100 * 4096);
    assert_true(copy(&feed, &replay, 201) < 16);
    extras_feed_release(&feed);
    extras_replay_release(&replay);
}

static void wrong_entries_are_refused(void **)
{
    static const uint8_t wrong[][3] = {{0, 0, 1}, {1, 0, 3}, {1, 2, 'x'},
                                       {2, 0, 1}, {2, 0, 0}, {3, 3, 2}};

    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        struct extras_replay replay = {};

        assert_non_null(extras_replay_add(&replay, (struct kv_bytes){wrong[i], 3}, 1));
        extras_replay_release(&replay);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_replay_has_each_confirmed_copy),
        cmocka_unit_test(wrong_entries_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
