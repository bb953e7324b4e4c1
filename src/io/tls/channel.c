/* SPDX-License-Identifier: MIT */
/* channel.c -- opens, fails and closes channels; see channel.h and channel_inside.h. */
#include "channel_inside.h"

#include <openssl/err.h>
#include <sys/socket.h>

#define CHANNEL_HANDLES 3u /* A channel has these libuv handles: tcp, wake and timer. */

int channel_socket(const struct channel_tls *tls)
{
    uv_os_fd_t descriptor;

    return uv_fileno((const uv_handle_t *)tls->channel, &descriptor) == 0 ? descriptor : -1;
}

static bool channel_is_closing(const struct channel_tls *tls)
{
    return uv_is_closing((const uv_handle_t *)tls->channel) != 0;
}

/* ---- opening ---- */

static struct channel_tls *channel_add_tls(struct channel *channel, struct tls_context *context)
{
    struct channel_group *group = channel_group_of(context);
    struct channel_tls *tls = group != NULL ? calloc(1, sizeof(*tls)) : NULL;

    assert(channel->tls == NULL);
    if (tls == NULL)
        return NULL;
    tls->channel = channel;
    tls->group = group;
    /* A new channel starts as ENDED, because the group's counters do not include it yet, and they
     * ignore channels in that phase. */
    tls->phase = CHANNEL_ENDED;
    tls->wire.output = &tls->wire.unsent;
    list_init(&tls->link);
    list_init(&tls->session_link);
    uv_idle_init(channel->tcp.loop, &tls->wake);
    uv_timer_init(channel->tcp.loop, &tls->timer);
    tls->wake.data = tls->timer.data = tls;
    tls->open_handles = CHANNEL_HANDLES;
    channel_address(channel, tls->address);
    channel->tls = tls;
    return tls;
}

int channel_accept(struct channel *channel, const struct tls_policy *policy, bool offers_http2)
{
    struct channel_tls *tls;

    if (policy == NULL || policy->context == NULL)
        return 0;
    tls = channel_add_tls(channel, policy->context);
    if (tls == NULL)
        return UV_ENOMEM;
    tls->is_server = true;
    tls->allows_plain = policy->allows_plain;
    tls->offers_http2 = offers_http2;
    channel_handshake_begin(tls);
    return 0;
}

int channel_connect(struct channel *channel, struct tls_context *context, const char *host,
                    bool wants_http2, void (*done)(struct channel *channel, int error))
{
    struct channel_tls *tls = channel_add_tls(channel, context);

    assert(done != NULL);
    if (tls == NULL)
        return UV_ENOMEM;
    tls->session = tls_session_connect(context, host, wants_http2);
    if (tls->session == NULL || !channel_wire_attach(&tls->wire, tls->group->method, tls->session))
        return UV_ENOMEM;
    tls->connected = done;
    channel_handshake_begin(tls);
    return 0;
}

/* ---- deferred calls ---- */

static void channel_on_wake(uv_idle_t *wake)
{
    struct channel_tls *tls = wake->data;
    void (*connected)(struct channel *, int) = tls->connected;

    uv_idle_stop(wake);
    if (tls->phase != CHANNEL_OPEN && tls->phase != CHANNEL_ENDED)
        return;
    tls->connected = NULL;
    if (connected != NULL)
        connected(tls->channel, tls->error);
    channel_deliver(tls);
    if (!channel_is_closing(tls))
        channel_continue_writing(tls);
}

void channel_wake(struct channel_tls *tls)
{
    if (!channel_is_closing(tls))
        uv_idle_start(&tls->wake, channel_on_wake);
}

/* ---- failing ---- */

/* Ends the channel with an error. The other side sees the end at once, even if the owner is not
 * reading. */
void channel_fail(struct channel_tls *tls, int error, const char *reason)
{
    assert(error < 0);
    if (tls->phase == CHANNEL_ENDED)
        return;
    tls->error = error;
    tls->reason = reason != NULL ? strdup(reason) : NULL;
    channel_group_move(tls, CHANNEL_ENDED);
    uv_read_stop(channel_stream(tls->channel));
    (void)shutdown(channel_socket(tls), SHUT_RDWR);
    channel_wake(tls);
}

void channel_fail_session(struct channel_tls *tls)
{
    char reason[TLS_REASON_BYTES];

    tls_session_explain(tls->session, reason);
    ERR_clear_error();
    channel_send_last(tls);
    channel_fail(tls, UV_EPROTO, reason);
}

const char *channel_error_text(const struct channel *channel, int error)
{
    const struct channel_tls *tls = channel->tls;

    return tls != NULL && tls->reason != NULL ? tls->reason : uv_strerror(error);
}

bool channel_handshake_failed(const struct channel *channel)
{
    const struct channel_tls *tls = channel->tls;

    return tls != NULL && tls->handshake_failed;
}

/* ---- closing ---- */

static void channel_let_go(struct channel_tls *tls)
{
    struct channel *channel = tls->channel;
    uv_close_cb closed = tls->closed;

    assert(tls->open_handles > 0);
    if (--tls->open_handles > 0)
        return;
    assert(tls->sending == NULL);
    channel_abort_writing(tls, UV_ECANCELED);
    SSL_free(tls->session);
    byte_buffer_release(&tls->wire.kept);
    byte_buffer_release(&tls->wire.unsent);
    free(tls->reason);
    free(tls);
    channel->tls = NULL;
    if (closed != NULL)
        closed((uv_handle_t *)channel);
}

static void channel_on_tcp_closed(uv_handle_t *handle)
{
    channel_let_go(((struct channel *)handle)->tls);
}

static void channel_on_handle_closed(uv_handle_t *handle)
{
    channel_let_go(handle->data);
}

void channel_leave_job(struct channel_tls *tls)
{
    assert(tls->is_in_job);
    tls->is_in_job = false;
    if (channel_is_closing(tls))
        uv_close((uv_handle_t *)&tls->timer, channel_on_handle_closed);
}

void channel_close(struct channel *channel, uv_close_cb closed)
{
    struct channel_tls *tls = channel->tls;

    if (tls == NULL) {
        uv_close((uv_handle_t *)channel, closed);
        return;
    }
    if (tls->phase == CHANNEL_OPEN && tls->write_at == tls->write_size) {
        channel_add_close_notify(tls);
        channel_send_last(tls);
    }
    channel_group_move(tls, CHANNEL_ENDED);
    tls->error = UV_EBADF;
    tls->read = NULL;
    tls->closed = closed;
    uv_close((uv_handle_t *)channel, channel_on_tcp_closed);
    uv_close((uv_handle_t *)&tls->wake, channel_on_handle_closed);
    if (!tls->is_in_job)
        uv_close((uv_handle_t *)&tls->timer, channel_on_handle_closed);
}
