/* SPDX-License-Identifier: MIT */
/* channel_group.c -- schedules and limits the handshakes of all channels that share a context.
 *
 * An accepted connection gets a TLS session only when its first record is complete, and a
 * handshake thread can take it. Handshakes that have begun have priority over new ones, so a
 * burst of clients needs few sessions at a time.
 *
 * When all sessions are in use, the oldest unfinished handshake is dropped, but only if its
 * grace period is over. So the clients of a burst wait for a session, and do not push each other
 * out.
 */
#include "channel_inside.h"

static const struct channel_limits CHANNEL_LIMITS = {
    .handshake_ms = 10000,
    .handshakes_max = 16384,
    .sessions_max = 4096,
    .grace_ms = 3000,
};

static const char CROWDED[] = "too many TLS handshakes are open, and this one has waited longest";

static struct channel_tls *group_channel(struct list_link *link)
{
    return list_owner(link, struct channel_tls, link);
}

void channel_group_log(const struct channel_tls *tls, const char *event, const char *reason)
{
    const struct tls_shared *shared = tls->group->shared;
    struct refusal refusal = {event, shared->label, tls->address, reason};

    refusal_log_write(&tls->group->refusals, shared->logger, channel_now_ms(tls), &refusal);
}

/* ---- phases ---- */

static bool group_is_handshake(enum channel_phase phase)
{
    return phase != CHANNEL_OPEN && phase != CHANNEL_ENDED;
}

/* Returns the counter in struct tls_status that includes this channel in its present phase, or NULL
 * if there is none. */
static uint32_t *group_counter_of(const struct channel_tls *tls)
{
    struct tls_status *status = &tls->group->shared->status;

    if (tls->is_server && group_is_handshake(tls->phase))
        return &status->handshakes_open;
    return tls->phase == CHANNEL_OPEN && tls->session == NULL ? &status->plain_connections : NULL;
}

static struct list_link *group_list_of(const struct channel_tls *tls)
{
    switch (tls->phase) {
    case CHANNEL_NEW:
        return &tls->group->silent;
    case CHANNEL_QUEUED:
        return tls->session == NULL ? &tls->group->first_steps : &tls->group->next_steps;
    case CHANNEL_OPEN:
        return tls->session != NULL ? &tls->group->open : NULL;
    case CHANNEL_WORKING:
    case CHANNEL_WAITING:
    case CHANNEL_ENDED:
        break;
    }
    return NULL;
}

static void group_end_handshake(struct channel_tls *tls)
{
    uv_timer_stop(&tls->timer);
    if (list_alone(&tls->session_link))
        return;
    assert(tls->group->session_count > 0);
    list_remove(&tls->session_link);
    tls->group->session_count--;
}

void channel_group_move(struct channel_tls *tls, enum channel_phase phase)
{
    uint32_t *counter = group_counter_of(tls);
    struct list_link *list;

    if (counter != NULL)
        (*counter)--;
    list_remove(&tls->link);
    tls->phase = phase;
    counter = group_counter_of(tls);
    list = group_list_of(tls);
    if (counter != NULL)
        (*counter)++;
    if (list != NULL)
        list_append(list, &tls->link);
    if (!group_is_handshake(phase))
        group_end_handshake(tls);
}

/* ---- bounds ---- */

/* Makes room for one more accepted connection. If necessary, it closes the oldest connection whose
 * handshake has not begun. */
void channel_group_make_room(struct channel_group *group)
{
    struct list_link *list = &group->silent;

    if (group->shared->status.handshakes_open < group->limits.handshakes_max)
        return;
    assert(group->limits.sessions_max < group->limits.handshakes_max);
    if (list_alone(list) ||
        (!list_alone(&group->first_steps) &&
         group_channel(group->first_steps.next)->began_ms < group_channel(list->next)->began_ms))
        list = &group->first_steps;
    channel_handshake_refuse(group_channel(list->next), UV_ECONNABORTED, CROWDED);
}

/* Returns true if there is room for another TLS session. If necessary, it drops the oldest
 * unfinished handshake, provided that its grace period is over. That period counts from the
 * handshake's first step, so a client cannot extend it by sending one byte at a time. */
static bool group_make_session_room(struct channel_group *group)
{
    struct channel_tls *oldest;

    if (group->session_count < group->limits.sessions_max)
        return true;
    oldest = list_owner(group->sessions.next, struct channel_tls, session_link);
    if (channel_now_ms(oldest) - oldest->session_ms < group->limits.grace_ms)
        return false;
    channel_handshake_refuse(oldest, UV_ECONNABORTED, CROWDED);
    return true;
}

static bool group_give_session(struct channel_group *group, struct channel_tls *tls)
{
    assert(tls->session == NULL);
    tls->session = tls_session_accept(group->context, tls->offers_http2);
    if (tls->session == NULL || !channel_wire_attach(&tls->wire, group->method, tls->session)) {
        channel_handshake_refuse(tls, UV_ENOMEM, "out of memory");
        return false;
    }
    tls->session_ms = channel_now_ms(tls);
    list_append(&group->sessions, &tls->session_link);
    group->session_count++;
    return true;
}

/* ---- jobs ---- */

/* Returns the channel whose handshake makes the next step, or NULL if none can now. New handshakes
 * are taken from both ends of the queue in turn, so a client that comes after a flood does not wait
 * for the whole flood. */
static struct channel_tls *group_next(struct channel_group *group)
{
    struct channel_tls *tls;

    if (!list_alone(&group->next_steps))
        return group_channel(group->next_steps.next);
    if (list_alone(&group->first_steps) || !group_make_session_room(group))
        return NULL;
    tls = group_channel(group->takes_newest ? group->first_steps.previous
                                            : group->first_steps.next);
    group->takes_newest = !group->takes_newest;
    return group_give_session(group, tls) ? tls : NULL;
}

/* Runs a job's handshake steps on its thread. It frees OpenSSL's thread-local state before the
 * loop learns that the job has ended. From that moment on, the program may clean up OpenSSL. */
static void job_on_work(struct side_work *work)
{
    struct channel_job *job = (struct channel_job *)work;

    for (uint32_t i = 0; i < job->step_count; i++)
        channel_handshake_step(&job->steps[i]);
    OPENSSL_thread_stop();
}

static void job_on_done(struct side_work *work)
{
    struct channel_job *job = (struct channel_job *)work;

    for (uint32_t i = 0; i < job->step_count; i++)
        channel_handshake_stepped(&job->steps[i]);
    job->step_count = 0;
    channel_group_dispatch(work->data);
}

static void job_start(struct channel_job *job, struct channel_group *group)
{
    struct channel_tls *tls;
    uv_loop_t *loop = NULL;

    while (job->step_count < CHANNEL_JOB_STEPS_MAX && (tls = group_next(group)) != NULL) {
        assert(loop == NULL || loop == tls->channel->tcp.loop);
        loop = tls->channel->tcp.loop;
        channel_group_move(tls, CHANNEL_WORKING);
        tls->is_in_job = true;
        job->steps[job->step_count++].tls = tls;
    }
    job->work.data = group;
    if (loop != NULL)
        side_work_start(&job->work, loop, job_on_work, job_on_done);
}

void channel_group_dispatch(struct channel_group *group)
{
    for (unsigned i = 0; i < CHANNEL_JOBS; i++)
        if (group->jobs[i].step_count == 0)
            job_start(&group->jobs[i], group);
}

/* ---- the context's calls ---- */

static void group_on_reloaded(struct channel_group *group)
{
    for (struct list_link *link = group->open.next; link != &group->open;) {
        struct channel_tls *tls = group_channel(link);

        link = link->next;
        if (!tls_session_is_revoked(group->context, tls->session))
            continue;
        channel_group_log(tls, "tls_closed", CHANNEL_REVOKED);
        channel_fail(tls, UV_EPROTO, CHANNEL_REVOKED);
    }
}

static void group_on_release(struct channel_group *group)
{
    assert(list_alone(&group->open));
    assert(group->session_count == 0);
    BIO_meth_free(group->method);
    byte_buffer_release(&group->encrypted);
    free(group);
}

struct channel_group *channel_group_of(struct tls_context *context)
{
    struct tls_shared *shared = tls_context_shared(context);
    struct channel_group *group = shared->group;

    if (group != NULL)
        return group;
    group = calloc(1, sizeof(*group));
    if (group == NULL)
        return NULL;
    group->method = channel_wire_method();
    if (group->method == NULL) {
        free(group);
        return NULL;
    }
    group->context = context;
    group->shared = shared;
    group->limits = CHANNEL_LIMITS;
    list_init(&group->silent);
    list_init(&group->first_steps);
    list_init(&group->next_steps);
    list_init(&group->sessions);
    list_init(&group->open);
    shared->group = group;
    shared->reloaded = group_on_reloaded;
    shared->release = group_on_release;
    return group;
}
