/* SPDX-License-Identifier: MIT */
/* channel_handshake.c -- the handshake of one channel: its first bytes, its steps, its time
 * limit.
 *
 * In each step of a handshake, the TLS session processes all bytes received so far. A step runs
 * on another thread, because the other side can make it expensive with large keys and long
 * chains. The socket is not read meanwhile.
 */
#include "channel_inside.h"

#include <openssl/err.h>
#include <stdio.h>

#define TICK_MS 500u
/* A handshake is refused if the other side sends more bytes than this. */
#define HANDSHAKE_BYTES_MAX (64u * 1024)

static const char UNANSWERED[] =
    "the server has closed the connection without answering the TLS handshake; check that its port uses TLS";
static const char USE_HTTPS[] = CHANNEL_TLS_REQUIRED
    "Connection: close\r\nContent-Type: text/plain\r\n"
    "Content-Length: 37\r\n\r\n"
    "This port expects TLS: use https://.\n";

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

void channel_handshake_step(struct channel_step *step)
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
    handshake_open(tls);
}

void channel_handshake_stepped(const struct channel_step *step)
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
