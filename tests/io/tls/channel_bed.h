/* SPDX-License-Identifier: MIT */
/* channel_bed.h -- pairs of channels in one loop, which send a known pattern and check it on arrival. */
#ifndef DECREE_TESTS_CHANNEL_BED_H
#define DECREE_TESTS_CHANNEL_BED_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "channel_inside.h"
#include "tls_fixture.h"

#define PATTERN_BYTES (3u * 1024 * 1024)
#define PAIRS_MAX 64u

#define RUN_UNTIL(condition) \
    while (!(condition))     \
    bed_turn()
#define BED_TEST(test) cmocka_unit_test_setup_teardown(test, bed_set_up, bed_tear_down)

struct side {
    struct channel channel;
    uv_write_t write;
    uv_shutdown_t shutdown;
    unsigned room; /* the size of the buffer for one read */
    size_t received;
    unsigned reads;
    int error, write_status, shutdown_status;
    bool connected, written, shut, closed;
    void (*then)(struct side *side); /* called at the end of each callback; may be NULL */
};

struct pair {
    struct side client, server;
};

extern struct bed {
    uv_loop_t loop;
    /* This timer wakes the loop, in case the awaited event has come before the loop begins to
     * wait. */
    uv_timer_t tick;
    struct tls_fixture *fixture;
    const struct tls_identity *ca, *alice;
    struct tls_policy server;
    struct tls_context *client;
    struct channel_limits *limits; /* the limits of the server's side */
    struct pair pairs[PAIRS_MAX];
    unsigned pair_count;
    char last_warning[1200];
    char pattern[PATTERN_BYTES];
} bed;

int bed_set_up(void **state);
int bed_tear_down(void **state);
struct tls_status bed_status(void);
void bed_turn(void);
void bed_revoke_alice(void);

struct pair *pair_accept(void);  /* the server reads; the client is plain and silent */
struct pair *pair_connect(void); /* the client has begun its handshake */
struct pair *pair_open(void);    /* both sides are open; the client does not read */

void side_read(struct side *side);
void side_stop(struct side *side);
int side_try(struct side *side, size_t from,
             size_t to); /* `from` and `to` are offsets in the pattern */
void side_write(struct side *side, size_t from, size_t to);
void side_shut(struct side *side);
void side_close(struct side *side);
void side_expect_error(struct side *side, const char *words);

#endif
