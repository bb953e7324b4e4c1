/* SPDX-License-Identifier: MIT */
/* channel_handshake.c -- runs, schedules and limits the handshakes of channels. */
#include <stdio.h>

#include <openssl/err.h>

#include "channel_inside.h"

/* ---- the handshake of one channel ---- */

/* In each step of a handshake, the TLS session processes all bytes received so far. A step runs
 * on another thread, because the other side can make it expensive with large keys and long
 * chains. The socket is not read meanwhile.
 */

#define TICK_MS 500u
/* A handshake is refused if the other side sends more bytes than this. */
#define HANDSHAKE_BYTES_MAX (64u * 1024)

static const char UNANSWERED[] =
    "the server has closed the connection without answering the TLS handshake; check that its port uses TLS";
static const char USE_HTTPS[] = CHANNEL_TLS_REQUIRED
    "Connection: close\r\nContent-Type: text/plain\r\n"
    "Content-Length: 37\r\n\r\n"
    "This port expects TLS: use https://.\n";

static void channel_group_make_room(struct channel_group *group);
static void channel_group_dispatch(struct channel_group *group);

/* Ends a handshake with an error. A client that has sent nothing is not logged, because such a
 * client is only probing the port. */
void channel_handshake_refuse(struct channel_tls *tls, int error, const char *reason)
{
    assert(tls->phase != CHANNEL_OPEN);
    if (tls->phase == CHANNEL_ENDED)
        return;
    if (tls->is_server && tls->overhead_bytes > 0) {
        tls->group->shared->status.handshakes_refused++;
        channel_group_log(tls, "tls_refused", reason);
    }
    tls->handshake_failed = true;
    channel_fail(tls, error, reason);
}

static void handshake_enter(struct channel_tls *tls, enum channel_phase phase)
{
    channel_group_move(tls, phase);
    channel_pace_reading(tls);
    if (phase == CHANNEL_QUEUED)
        channel_group_dispatch(tls->group);
}

static void handshake_open(struct channel_tls *tls)
{
    tls->is_confirmed = tls->is_server || SSL_version(tls->session) < TLS1_3_VERSION;
    tls->has_opened = true;
    tls->overhead_bytes = 0;
    handshake_enter(tls, CHANNEL_OPEN);
    channel_wake(tls);
}

/* ---- time ---- */

/* Enforces the handshake's time limit. If the channel is waiting for room for a TLS session, this
 * also tries again to find that room. Another handshake's grace period may have ended by now, so
 * that it can be dropped. */
static void handshake_on_tick(uv_timer_t *timer)
{
    struct channel_tls *tls = timer->data;
    uint32_t limit_ms = tls->group->limits.handshake_ms;
    uint64_t age_ms = channel_now_ms(tls) - tls->began_ms;
    char reason[80];

    if (age_ms >= limit_ms) {
        (void)snprintf(reason, sizeof(reason), "the TLS handshake was not complete within %u ms",
                       limit_ms);
        channel_handshake_refuse(tls, UV_ETIMEDOUT, reason);
        return;
    }
    uv_timer_start(timer, handshake_on_tick,
                   limit_ms - age_ms < TICK_MS ? limit_ms - age_ms : TICK_MS, 0);
    if (tls->phase == CHANNEL_QUEUED)
        channel_group_dispatch(tls->group);
}

void channel_handshake_begin(struct channel_tls *tls)
{
    tls->began_ms = channel_now_ms(tls);
    uv_timer_start(&tls->timer, handshake_on_tick, TICK_MS, 0);
    if (tls->is_server)
        channel_group_make_room(tls->group);
    handshake_enter(tls, tls->is_server ? CHANNEL_NEW : CHANNEL_QUEUED);
}

/* ---- received bytes ---- */

/* Returns true if the bytes look like an HTTP request: a method in capitals, a space, and a path or
 * an asterisk. */
static bool handshake_is_http(const uint8_t *bytes, size_t size)
{
    size_t at = 0;

    while (at < size && bytes[at] >= 'A' && bytes[at] <= 'Z')
        at++;
    return at > 0 && at + 1 < size && bytes[at] == ' ' &&
           (bytes[at + 1] == '/' || bytes[at + 1] == '*');
}

static void handshake_take_plain(struct channel_tls *tls)
{
    if (tls->allows_plain) {
        handshake_open(tls);
    } else if (channel_begins_proxy(tls->wire.input, tls->wire.input_size)) {
        channel_handshake_refuse(tls, UV_EPROTO, CHANNEL_PROXY_REASON);
    } else if (handshake_is_http(tls->wire.input, tls->wire.input_size)) {
        byte_buffer_append(&tls->wire.unsent, USE_HTTPS, sizeof(USE_HTTPS) - 1);
        channel_send_last(tls);
        channel_handshake_refuse(
            tls, UV_EPROTO,
            "the other side sent plain HTTP, but this port expects TLS; it must use https://");
    } else {
        channel_handshake_refuse(
            tls, UV_EPROTO,
            "the other side sent plain text, but this port expects TLS; it must switch TLS on");
    }
}

/* Returns true if a whole TLS record has arrived. A record begins with its type (1 byte), version
 * (2) and size (2, big-endian). An invalid header counts as a whole record, so that the session
 * refuses it at once. */
static bool handshake_has_record(const struct channel_wire *wire)
{
    size_t size;

    if (wire->input_size < SSL3_RT_HEADER_LENGTH)
        return false;
    size = (size_t)wire->input[3] << 8 | wire->input[4];
    return wire->input[1] != SSL3_VERSION_MAJOR || size > CHANNEL_RECORD_BYTES ||
           wire->input_size >= SSL3_RT_HEADER_LENGTH + size;
}

static const char *handshake_explain_end(const struct channel_tls *tls)
{
    if (!tls->is_server && tls->overhead_bytes == 0)
        return UNANSWERED;
    return CHANNEL_BROKEN_OFF;
}

void channel_handshake_receive(struct channel_tls *tls, const uint8_t *bytes, ssize_t size)
{
    assert(tls->phase == CHANNEL_NEW || tls->phase == CHANNEL_WAITING);
    if (size < 0) {
        channel_handshake_refuse(tls, tls->is_server ? (int)size : UV_EPROTO,
                                 handshake_explain_end(tls));
        return;
    }
    tls->overhead_bytes += (size_t)size;
    if (tls->overhead_bytes > HANDSHAKE_BYTES_MAX)
        channel_handshake_refuse(tls, UV_EPROTO, "the TLS handshake has more than 64 KiB");
    else if (!channel_wire_add(&tls->wire, bytes, (size_t)size))
        channel_handshake_refuse(tls, UV_ENOMEM, "out of memory");
    else if (tls->phase == CHANNEL_NEW && !channel_begins_tls(tls->wire.input[0]))
        handshake_take_plain(tls);
    else if (tls->phase == CHANNEL_WAITING || handshake_has_record(&tls->wire))
        handshake_enter(tls, CHANNEL_QUEUED);
}

/* ---- steps ---- */

/* This function runs on a handshake thread. */
static void channel_handshake_step(struct channel_step *step)
{
    struct channel_tls *tls = step->tls;
    int result;

    tls->wire.reads_left = UINT32_MAX;
    ERR_clear_error();
    result = tls->is_server ? SSL_accept(tls->session) : SSL_connect(tls->session);
    if (result == 1) {
        step->outcome = CHANNEL_STEP_DONE;
    } else if (SSL_get_error(tls->session, result) == SSL_ERROR_WANT_READ) {
        step->outcome = CHANNEL_STEP_WAITS;
    } else {
        step->outcome = CHANNEL_STEP_FAILED;
        tls_session_explain(tls->session, step->reason);
    }
    /* This cannot fail. It allocates only to copy input out of a shared buffer, and the input is a
     * copy already. */
    (void)channel_wire_keep(&tls->wire);
}

/* Opens the channel after its handshake. The CRL is checked again, because it may have changed
 * since the session began. */
static void handshake_finish(struct channel_tls *tls)
{
    struct tls_status *status = &tls->group->shared->status;

    if (tls_session_is_revoked(tls->group->context, tls->session)) {
        channel_handshake_refuse(tls, UV_EPROTO, CHANNEL_REVOKED);
        return;
    }
    if (tls->is_server) {
        status->handshakes++;
        status->resumed += SSL_session_reused(tls->session) == 1;
    }
    channel_rotation_on_handshake(tls);
    handshake_open(tls);
}

static void channel_handshake_stepped(const struct channel_step *step)
{
    struct channel_tls *tls = step->tls;

    channel_leave_job(tls);
    if (tls->phase == CHANNEL_ENDED)
        return;
    switch (step->outcome) {
    case CHANNEL_STEP_WAITS:
        handshake_enter(tls, CHANNEL_WAITING);
        break;
    case CHANNEL_STEP_DONE:
        handshake_finish(tls);
        break;
    case CHANNEL_STEP_FAILED:
        channel_send_last(tls);
        channel_handshake_refuse(tls, UV_EPROTO, step->reason);
        break;
    }
    channel_flush(tls);
}

/* ---- the channels of one context ---- */

/* An accepted connection gets a TLS session only when its first record is complete, and a
 * handshake thread can take it. Handshakes that have begun have priority over new ones, so a
 * burst of clients needs few sessions at a time.
 *
 * When all sessions are in use, the oldest unfinished handshake is dropped, but only if its
 * grace period is over. So the clients of a burst wait for a session, and do not push each other
 * out.
 */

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
static void channel_group_make_room(struct channel_group *group)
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

/* Runs a job's handshake steps on its thread. The thread stays, because OpenSSL seeds random generators for each
 * new thread. It ends with the context, so the program may clean up OpenSSL after that. */
static void job_on_work(struct side_work *work)
{
    struct channel_job *job = (struct channel_job *)work;

    for (uint32_t i = 0; i < job->step_count; i++)
        channel_handshake_step(&job->steps[i]);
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
        side_thread_run(&job->thread, &job->work, loop, job_on_work, job_on_done);
}

static void channel_group_dispatch(struct channel_group *group)
{
    for (unsigned i = 0; i < CHANNEL_JOBS; i++)
        if (group->jobs[i].step_count == 0)
            job_start(&group->jobs[i], group);
}

/* ---- the context's calls ---- */

static void group_on_reloaded(struct channel_group *group)
{
    channel_rotation_on_reload(group);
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
    for (unsigned i = 0; i < CHANNEL_JOBS; i++)
        side_thread_stop(&group->jobs[i].thread);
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
