/* SPDX-License-Identifier: MIT */
/* replica_admit.c -- see replica_admit.h. A replica repeats its request until it is admitted, so
 * the leader needs no retries and stores nothing. */
#include "replica_admit.h"

#include <inttypes.h>
#include <stdlib.h>

#define CHANGE_TIMEOUT_NS UINT64_C(5000000000)
/* After an attempt to add a replica to the cluster has ended, that replica's requests to join are
 * ignored for this long. */
#define AGAIN_MS 100u
#define REFUSAL_EVERY_MS 10000u

static const char *admission_name(const struct replica_admission *admission)
{
    const struct replica_admitter *admitter = admission->admitter;

    return admitter->caller.replicas->all.members[admission - admitter->admissions].name;
}

static void admission_end(struct replica_admission *admission)
{
    free(admission->change);
    admission->change = NULL;
    admission->due_ms = uv_now(admission->admitter->caller.loop) + AGAIN_MS;
}

static void admission_refuse(struct replica_admission *admission, const char *what,
                             const char *reason)
{
    uint64_t now_ms = uv_now(admission->admitter->caller.loop);

    if (admission->logged_ms == 0 || now_ms - admission->logged_ms >= REFUSAL_EVERY_MS) {
        log_warn(admission->admitter->logger, "replica_refused", "replica=%s reason=\"%s: %s\"",
                 admission_name(admission), what, reason);
        admission->logged_ms = now_ms;
    }
    admission_end(admission);
}

static void admission_on_changed(void *argument, int error, const struct roster_outcome *outcome)
{
    struct replica_admission *admission = argument;

    /* An error needs no retry here. The replica asks to join again, and that shows whether the
     * change of members was made. */
    if (error != 0) {
        admission_end(admission);
    } else if (outcome->refusal != ROSTER_ACCEPTED) {
        admission_refuse(admission, "the members cannot change now", outcome->text);
    } else {
        log_info(admission->admitter->logger, "replica_admitted",
                 "replica=%s id=%" PRIx64 " reason=\"%s\"", admission_name(admission),
                 outcome->added.public_id,
                 admission->change->kind == ROSTER_ADD ? "it is new"
                                                       : "it has lost its data, and is replaced");
        admission->logged_ms = 0;
        admission_end(admission);
    }
}

static void admitter_on_answer(void *context, uint32_t number, const char *failure,
                               const uint8_t *data, size_t size)
{
    struct replica_admitter *admitter = context;
    struct replica_admission *admission = &admitter->admissions[number];
    struct engine *engine;

    if (failure == NULL && !replica_notice_is(admitter->caller.replicas, number, data, size))
        failure = "the program there is not this replica, or has data";
    if (failure != NULL) {
        admission_refuse(admission, "the call to its address fails", failure);
        return;
    }
    engine = host_engine(admitter->host);
    if (engine == NULL || engine_change(engine, admission->change, CHANGE_TIMEOUT_NS,
                                        admission_on_changed, admission) != 0)
        admission_end(admission);
}

static uint32_t admitter_heard_seats(const struct replica_admitter *admitter)
{
    const struct roster *roster = host_roster(admitter->host);
    uint32_t seats = 0;

    for (uint32_t i = 0; i < roster->count; i++)
        if (host_progress(admitter->host, roster->members[i].id).heard)
            seats |= roster_seat_bit(roster->members[i].id);
    return seats;
}

void replica_admitter_on_query(struct replica_admitter *admitter, const char *query, size_t size)
{
    const struct replicas *replicas = admitter->caller.replicas;
    struct replica_admission *admission;
    uint32_t number;

    if (admitter->host == NULL || !host_latest_status(admitter->host)->leading ||
        !replica_query_parse(replicas, query, size, &number))
        return;
    admission = &admitter->admissions[number];
    if (admission->change != NULL || uv_now(admitter->caller.loop) < admission->due_ms)
        return;
    admission->change = malloc(sizeof(*admission->change));
    if (admission->change == NULL ||
        !replica_plan_change(replicas, number, host_roster(admitter->host),
                             admitter_heard_seats(admitter), admission->change) ||
        !replica_call_begin(&admitter->caller, number, "/roster"))
        admission_end(admission);
}

void replica_admitter_open(struct replica_admitter *admitter, uv_loop_t *loop, struct host *host,
                           const struct replicas *replicas, struct tls_context *tls,
                           const struct logger *logger)
{
    *admitter = (struct replica_admitter){.host = host,
                                          .logger = logger,
                                          .caller = {.loop = loop,
                                                     .replicas = replicas,
                                                     .tls = tls,
                                                     .done = admitter_on_answer,
                                                     .context = admitter}};
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        admitter->admissions[i].admitter = admitter;
}

/* Changes of members that are under way are not cancelled here, because the host completes them. */
void replica_admitter_close(struct replica_admitter *admitter)
{
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        if (admitter->caller.calls[i].request != NULL)
            admission_end(&admitter->admissions[i]);
    replica_calls_cancel(&admitter->caller);
    admitter->host = NULL;
}
