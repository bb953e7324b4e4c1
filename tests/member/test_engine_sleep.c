/* SPDX-License-Identifier: MIT */
/* test_engine_sleep.c -- the record of the peers' positions may be late, so that it needs no
 * wake-up of its own, but only for a bounded time. */
#include "engine_inside.h"
#include "stream_bed.h"

static void late_positions_share_the_next_turn(void **)
{
    struct engine *leader = nodes[0].engine;
    uint64_t bound_ns = leader->view.heartbeat_ns * 3 / 10;
    unsigned late = 0;

    engine_campaign(leader);
    RUN_UNTIL(leader_of(n5) == 1);
    for (uint64_t lsn = 1000; lsn < 1020; lsn += 2) {
        struct stamp stamp = {lsn, rollback_check_of_peer(&leader->rollback_check, 2).position.run &
                                       STAMP_RUN_MASK};

        /* Of two positions in quick succession, the second has to wait. */
        for (; stamp.lsn < lsn + 2; stamp.lsn++) {
            rollback_check_on_stamp(&leader->rollback_check, 2, stamp);
            (void)engine_turn(leader);
        }
        assert_true(leader->rollback_check.peers_due);
        assert_in_range(engine_sleep_until(leader), engine_wake_at(leader), now_ns + bound_ns);
        late += engine_sleep_until(leader) > engine_wake_at(leader);
        now_ns = leader->rollback_check.wake_ns;
        engine_set_now(leader, now_ns);
        (void)engine_turn(leader);
        assert_false(leader->rollback_check.peers_due);
    }
    assert_true(late > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {CASE(late_positions_share_the_next_turn)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
