/* SPDX-License-Identifier: MIT */
/* store_checks.c -- supplies the checksums and the scrub of a member's store and ordered log; see
 * store_checks.h. */
#include "store_checks.h"

#include <assert.h>

#include "kv_digest.h"
#include "kv_propose.h"
#include "rights.h"
#include "time_units.h"

static uint64_t checks_digest(void *context)
{
    const struct store_checks *checks = context;
    uint64_t digest = kv_digest(checks->store->backend.stores.kv);

    return digest == 0 ? 0 : (digest + ordered_log_digest(checks->log->items)) | 1;
}

/* Checks the next slice of the store for damage. Once the store is done, it checks the ordered
 * log instead. Even then it calls kv_scrub() each time, without work, because the store may have
 * noticed corrupt memory during its normal operation. */
static struct scrub_slice checks_scrub(void *context, uint64_t work)
{
    struct store_checks *checks = context;
    struct scrub_slice slice = kv_scrub(checks->store->backend.stores.kv,
                                        checks->scrubs_log ? 0 : work);
    uint64_t done = slice.done;

    if (slice.rot != NULL || (slice.left != 0 && !checks->scrubs_log))
        return slice;
    slice = ordered_log_scrub(checks->log->items, work > done ? work - done : 0);
    slice.done += done;
    checks->scrubs_log = slice.left != 0;
    return slice;
}

struct engine_checks store_checks_init(struct store_checks *checks, struct host_store *store,
                                       struct log_backend *log, const struct settings *settings)
{
    *checks = (struct store_checks){
        .store = store, .log = log, .settings = settings, .compacted = -1};
    return (struct engine_checks){.context = checks,
                                  .kind = KV_DIGEST_KIND << 16 | ORDERED_LOG_DIGEST_KIND,
                                  .digest = checks_digest,
                                  .scrub = checks_scrub,
                                  .pass_ns = settings->check_pass_ms * MS_NS};
}

/* ---- the alarm ---- */

/* Is called when the alarm's command has completed. If it was lost, the next turn raises the alarm
 * again. */
static void checks_on_raised(void *argument, int, decree_slot, void *)
{
    struct store_checks *checks = argument;

    assert(checks->is_raising);
    checks->is_raising = false;
}

/* Proposes the alarm CORRUPT. The alarm names no member, because no majority shows which one is
 * wrong. etcd does the same in that case. */
static void checks_raise_alarm(struct store_checks *checks)
{
    struct backend *backend = &checks->store->backend.base;
    const struct kv *kv = checks->store->backend.stores.kv;
    struct command command = {.op = COMMAND_ALARM,
                              .caller = rights_server_caller(kv),
                              .u.alarm = {.type = ALARM_CORRUPT, .activate = true}};
    struct decree_value *value;

    if (checks->is_raising || kv_has_alarm(kv, ALARM_CORRUPT) ||
        (value = command_value(&command)) == NULL)
        return;
    checks->is_raising = backend->ops->propose(backend, value, checks_on_raised, checks) == 0;
    decree_value_unref(value);
}

/* ---- turns ---- */

static void checks_follow_compaction(struct store_checks *checks)
{
    int64_t compacted = kv_compacted(checks->store->backend.stores.kv);
    struct engine *engine;

    if (compacted == checks->compacted || (engine = host_engine(checks->store->host)) == NULL)
        return;
    checks->compacted = compacted;
    engine_scrub_within(engine, checks->settings->check_after_compaction_ms * MS_NS);
}

void store_checks_turn(struct store_checks *checks)
{
    if (checks->store->backend.node.context == NULL)
        return;
    if (host_is_disputed(checks->store->host))
        checks_raise_alarm(checks);
    if (checks->settings->check_after_compaction)
        checks_follow_compaction(checks);
}
