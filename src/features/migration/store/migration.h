/* SPDX-License-Identifier: MIT */
/* migration.h -- the replicated state of a live migration from etcd and back, and the commands that
 * change it.
 *
 *     to decree    NONE -> COPYING <-> FOLLOWING <-> FENCED ==> SERVING
 *     called off   COPYING, FOLLOWING or FENCED -> LIFTING -> PASSING
 *     to etcd      SERVING -> RETURNING <-> CLOSED ==> OPENING -> PASSING
 *     called off   RETURNING or CLOSED -> RECALLING -> SERVING
 *
 * To FENCE etcd is to make it refuse writes, with an alarm (alarm_fence.h) or with a LOCK, which
 * takes its users' rights away (etcd_lock.h). The SOURCE is etcd's addresses and credentials. The
 * WAY BACK is the migration from decree to etcd. The two double arrows are the commit points: only
 * they pass the data to the other side. A new migration begins in NONE or PASSING, and the way back
 * also in NONE. The order ABANDON leads from any phase to SERVING, when etcd is lost.
 * docs/internals/migration.md has the argument.
 *
 * An order comes from the operator. A step comes from a mover, which is the code that carries a
 * migration out (mover.h). It names the attempt that its mover has read. Each change of the phase
 * begins a new attempt, so the steps of a mover that was replaced are void.
 *
 * The fields of struct command_extension; numbers that are not named are 0:
 *
 *     kind       numbers                                     data
 *     FOLLOW     etcd's cluster id                           the source
 *     CUT_OVER   pause_ms, quiet_ms, ignores_clients
 *     BACK       pause_ms, two random numbers                the source, or nothing to keep it
 *     CANCEL, FINISH
 *     ABANDON    the bits of enum migration_abandon
 *     ENTER      the phase; for a commit the revision;       why the order is given up
 *                1 if the mover gives up the last order
 *     RENEW      etcd's compacted revision, plus 1
 *     CHANGES    1 if the last revision may go on            CHANGEs (change_bytes.h)
 *     COMPACT    the revision; in COPYING, the revision of
 *                etcd's change without a key (kv_keyless())
 *     LEASES                                                 for each: 8 bytes id, varint
 *                                                            seconds; 0: it has ended
 *     USERS      the auth revision; users_version               for each: BYTES an auth command
 *     HOLD       floor, plus 1; delay_ms; 1 to stop keeping
 *                compacted history for the way back
 *     TOUCH      enum migration_touch; passwords_revision;
 *                etcd's cluster id
 *     OWE        1: decree must still renew etcd's long
 *                leases; 0: it has done so
 *     STREAMS    1: the members end the streams that they
 *                pass on, and let new ones wait;
 *                0: streams pass again
 *     NOTE                                                   the mover's progress, for `note`
 *
 * While decree serves, `note` has what fence_guard() has found out about etcd. These findings must
 * survive a way back that is called off before it has changed any etcd. So until the first such
 * change, `note` begins with its earlier contents, the FORMER NOTE. That is the protobuf field 21,
 * which readers of the progress skip. Commit a908ca20 is the first that writes it.
 *
 * The state in an image: the numbers of MIGRATION_NUMBERS in their order, with 8 bytes each; then
 * BYTES source, BYTES note, BYTES failure and BYTES former_source. Snapshots for users do not have
 * it.
 */
#ifndef DECREE_MIGRATION_MIGRATION_H
#define DECREE_MIGRATION_MIGRATION_H

#include "change_bytes.h"
#include "kv.h"

#define MIGRATION_TEXT_BYTES_MAX \
    ((size_t)1 << 20) /* the limit for each of source, note and failure */
/* A copied lease has this TTL until the store learns its real one from etcd. */
#define MIGRATION_ENDLESS_SECONDS KV_LEASE_SECONDS_MAX

/* On the way back, migration.delay_ms slows decree's writers, so that etcd can catch up. If it has
 * this bit, the lower bits are the microseconds that each member leaves between two writes.
 * Otherwise it is the milliseconds that each write waits, as release 0.3.0 has stored it. */
#define MIGRATION_GAP (UINT64_C(1) << 32) /* first written by commit 7b9a0a34 */

enum migration_phase {
    MIGRATION_NONE = 0,
    MIGRATION_COPYING,   /* etcd serves; this store is filled from a snapshot */
    MIGRATION_FOLLOWING, /* etcd serves; this store gets its changes */
    /* etcd is being made to refuse writes, and this store copies its last changes. Nobody
     * serves. */
    MIGRATION_FENCED,
    MIGRATION_SERVING, /* this store serves; etcd refuses writes */
    /* This store serves, and sends its changes to etcd. etcd's other clients are locked out. */
    MIGRATION_RETURNING,
    MIGRATION_CLOSED,  /* nobody serves; etcd gets the last changes */
    MIGRATION_OPENING, /* etcd has the data, and is being unlocked */
    MIGRATION_PASSING, /* etcd serves; this store is out of date */
    MIGRATION_LIFTING, /* like PASSING, but etcd may still refuse writes */
    /* The way back to etcd was called off. This store serves, and etcd is being made to refuse
     * writes again. */
    MIGRATION_RECALLING
};

enum migration_kind {
    MIGRATION_FOLLOW = 1,
    MIGRATION_CUT_OVER,
    MIGRATION_BACK,
    MIGRATION_CANCEL,
    MIGRATION_FINISH,
    /* The kinds before this one are the operator's orders. The later ones, except ABANDON, are
     * steps of the mover, which is the thread that carries out the migration. */
    MIGRATION_ENTER,
    /* This asks for an empty store. The store's owner then calls kv_extension_pass_on(). */
    MIGRATION_RENEW,
    MIGRATION_CHANGES,
    MIGRATION_COMPACT,
    MIGRATION_LEASES,
    MIGRATION_USERS,
    MIGRATION_HOLD,
    MIGRATION_TOUCH,
    MIGRATION_OWE,
    MIGRATION_NOTE,
    /* The values are stored in the log, so new kinds go last.
     * The commits 6e47290c and 28f1c057 are the first that write the next two. */
    /* With this order, the operator declares etcd lost, and the store serves without it. */
    MIGRATION_ABANDON,
    MIGRATION_STREAMS
};

enum migration_abandon {
    MIGRATION_TAKES_PARTIAL = 1, /* The last revision may be incomplete. */
    /* If writes may be lost, the store awaits a leap (kv.h). PROTOCOL_0_6 ignores this bit, and its
     * journals lack it. */
    MIGRATION_LEAPS = 2
};

/* Says whether the migration back to etcd may have changed etcd, and if so, whether etcd's
 * authentication was on before. */
enum migration_touch { MIGRATION_UNTOUCHED = 0, MIGRATION_WAS_OPEN, MIGRATION_HAD_USERS };

/* The numbers in the state of a migration.
 *
 * The order BACK may name another etcd, which could be an unrelated cluster. So that etcd is "on
 * trial" until the way back begins to change it. If the way back is called off before then, the
 * earlier `source` and source_id are restored. */
#define MIGRATION_NUMBERS(X)                                                                      \
    X(phase)           /* enum migration_phase */                                                 \
    X(attempt)         /* rises with each change of phase; 0: never migrated */                   \
    X(order)           /* counts the operator's orders */                                         \
    X(source_id)       /* etcd's cluster id; 0: any */                                            \
    X(wants_cut_over)  /* the operator has ordered a cut-over, with the next three options */     \
    X(pause_ms)        /* writers may be paused for at most this long */                          \
    X(quiet_ms)        /* etcd must have had no direct client for this long */                    \
    X(ignores_clients) /* the check for direct clients is skipped */                              \
    X(last_main)       /* with last_sub: the revision of the last copied change */                \
    X(last_sub)                                                                                   \
    X(is_partial)         /* more changes of last_main may follow */                              \
    X(has_users)          /* etcd's users were copied whole at least once */                      \
    X(users_version)      /* etcd's auth revision at the last copy, plus 1; 0: unknown */         \
    X(passwords_revision) /* etcd has the passwords that were set up to this auth revision */     \
    X(holds)              /* compactions keep the history above `floor` */                        \
    X(floor)              /* the revision above which history is kept, plus 1 */                  \
    X(delay_ms)           /* slows writers (MIGRATION_GAP); in FOLLOWING it holds streams back */ \
    X(touch)              /* whether the way back may have changed etcd: enum migration_touch */  \
    X(owes_renewals)      /* decree must still renew etcd's long leases; see renew_in_pause() */  \
    X(is_on_trial)        /* the etcd in `source` is on trial; see above */                       \
    X(former_id)          /* source_id as it was before the order BACK gave etcd's addresses */   \
    X(secret_high)        /* with secret_low: the password of the user that locks etcd */         \
    X(secret_low)

struct migration {
#define MIGRATION_FIELD(name) uint64_t name;
    MIGRATION_NUMBERS(MIGRATION_FIELD)
#undef MIGRATION_FIELD
    /* These are an encoded MigrationSource and MigrationProgress (migration.proto). The store does
     * not decode them. */
    struct kv_bytes source, note;
    /* This text for people says why the operator's last order, such as a cut-over, was given up. If
     * the operator has declared etcd lost (ABANDON), it may say which writes decree lacks. */
    struct kv_bytes failure;
    struct kv_bytes former_source;
    /* The store is to be replaced by an empty one, for a new copy of etcd. This is set from the
     * command MIGRATION_RENEW until kv_extension_pass_on(). */
    bool needs_store;
};

/* Returns the store's state of migration. The struct lives as long as the store, but its `kv_bytes`
 * fields are valid only until the next kv_apply(). */
const struct migration *kv_migration(const struct kv *kv);

/* Returns the name of the phase, as migration.proto lists it. The text is static. */
const char *migration_phase_name(const struct migration *migration);

/* Whether clients may read and change this store. */
static inline bool migration_serves(const struct migration *migration)
{
    return migration->phase == MIGRATION_NONE || migration->phase == MIGRATION_SERVING ||
           migration->phase == MIGRATION_RETURNING || migration->phase == MIGRATION_RECALLING;
}

/* Returns true in the phases in which neither etcd nor this store serves, so that the calls of
 * clients have to wait. */
static inline bool migration_pauses(const struct migration *migration)
{
    return migration->phase == MIGRATION_FENCED || migration->phase == MIGRATION_CLOSED ||
           migration->phase == MIGRATION_OPENING;
}

/* Whether the calls of clients go to etcd. */
static inline bool migration_relays(const struct migration *migration)
{
    return migration->has_users != 0 &&
           (migration->phase == MIGRATION_COPYING || migration->phase == MIGRATION_FOLLOWING ||
            migration->phase == MIGRATION_PASSING || migration->phase == MIGRATION_LIFTING);
}

/* Returns the longest time for which a migration back to etcd may delay a write, however many
 * writers there are. */
static inline uint64_t migration_longest_delay_ms(const struct migration *migration)
{
    return migration->pause_ms / 3 * 2;
}

/* Returns true if clients' streams are passed on to etcd. Before a cut-over they are held back, so
 * that etcd's count of open streams shows only its direct clients. */
static inline bool migration_relays_streams(const struct migration *migration)
{
    return migration_relays(migration) && migration->delay_ms == 0;
}

/* Returns true if the store is a complete copy of some revision. It is incomplete while etcd's
 * snapshot is being copied. While etcd has the data, migration->holds is set exactly from the start
 * of such a copy until its completion, so it shows that. */
static inline bool migration_has_whole_store(const struct migration *migration)
{
    return migration_serves(migration) || migration->phase == MIGRATION_CLOSED ||
           (migration->has_users != 0 && migration->holds == 0);
}

#endif
