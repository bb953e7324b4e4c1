/* SPDX-License-Identifier: MIT */
/* channel_read.c -- reads from the socket, decrypts, and delivers to the owner.
 *
 * The socket is read into the group's buffer, and records are decrypted from there into the owner's. Only
 * input that the owner does not take at once is copied; the socket is not read until that copy is used up.
 */
#include "channel_inside.h"
#include "os.h"

/* A channel calls its owner's read callback at most this many times in one turn of the loop. The
 * remaining input waits for the next turn. */
#define DELIVERIES_PER_TURN 32u
/* OpenSSL may read from a channel's input buffer at most this many times in one turn. */
#define WIRE_READS_PER_TURN 512u
#define SUGGESTED_BYTES 65536u
/* At most this many bytes may arrive in a row without any plaintext. The limit exists because
 * records such as key updates cost the sender little and the receiver much. */
#define OVERHEAD_BYTES_MAX (64u * 1024)

static bool channel_has_input(const struct channel_tls *tls)
{
    return tls->phase == CHANNEL_OPEN && !tls->saw_end &&
           (tls->wire.input_size > 0 || (tls->session != NULL && SSL_pending(tls->session) > 0));
}

/* Handles a read that has brought no plaintext. The usual case is detected with SSL_want_read(),
 * and not with SSL_get_error(). The latter depends on the thread's error queue, which would then
 * have to be cleared before every read. */
static void channel_note_empty_read(struct channel_tls *tls)
{
    if (SSL_want_read(tls->session))
        return;
    if (SSL_get_error(tls->session, 0) == SSL_ERROR_ZERO_RETURN) {
        tls->saw_end = true;
        return;
    }
    /* The handshake counts as failed only if the other side has sent an alert. After other
     * errors, such as a damaged record, the other side may have accepted the handshake and even
     * answered. */
    tls->handshake_failed = !tls->is_confirmed &&
                            (SSL_get_shutdown(tls->session) & SSL_RECEIVED_SHUTDOWN) != 0;
    channel_fail_session(tls);
}

static size_t channel_decrypt(struct channel_tls *tls, char *target, size_t room)
{
    size_t offered = tls->wire.input_size;
    size_t filled = 0, size;

    if (tls->session == NULL)
        return channel_wire_take(&tls->wire, target, room);
    do {
        if (SSL_read_ex(tls->session, target + filled, room - filled, &size) != 1) {
            channel_note_empty_read(tls);
            break;
        }
        channel_wire_count_record(&tls->wire, tls->session);
        tls->is_confirmed = true;
        filled += size;
    } while (filled < room && tls->wire.input_size > 0);
    tls->overhead_bytes = filled > 0 ? 0 : tls->overhead_bytes + offered - tls->wire.input_size;
    if (tls->overhead_bytes > OVERHEAD_BYTES_MAX) {
        static const char reason[] = "the other side sends too many TLS records without data";

        channel_group_log(tls, "tls_closed", reason);
        channel_fail(tls, UV_EPROTO, reason);
    }
    return filled;
}

static void channel_deliver_buffer(struct channel_tls *tls)
{
    uv_read_cb read = tls->read;
    uv_buf_t buffer = uv_buf_init(NULL, 0);
    ssize_t size = 0;

    tls->allocate((uv_handle_t *)tls->channel, SUGGESTED_BYTES, &buffer);
    if (buffer.base == NULL || buffer.len == 0) {
        size = UV_ENOBUFS;
        tls->wire.reads_left = 0;
    } else if (tls->read != NULL) {
        size = (ssize_t)channel_decrypt(tls, buffer.base, buffer.len);
    }
    read(channel_stream(tls->channel), size, &buffer);
}

static void channel_deliver_input(struct channel_tls *tls)
{
    /* libuv may read a socket many times in one turn, so the limit on reads is renewed only once in
     * a turn. */
    if (!tls->reads_socket || tls->read_ms != channel_now_ms(tls))
        tls->wire.reads_left = WIRE_READS_PER_TURN;
    tls->read_ms = channel_now_ms(tls);
    for (unsigned i = 0; tls->read != NULL && channel_has_input(tls); i++) {
        if (i == DELIVERIES_PER_TURN || tls->wire.reads_left == 0) {
            channel_wake(tls);
            break;
        }
        channel_deliver_buffer(tls);
    }
    if (!channel_wire_keep(&tls->wire))
        channel_fail(tls, UV_ENOMEM, NULL);
    channel_flush(tls);
    channel_pace_reading(tls);
}

/* Passes the decrypted input to the owner. After the last input, it reports the end of the
 * connection or the error. */
void channel_deliver(struct channel_tls *tls)
{
    uv_buf_t nothing = uv_buf_init(NULL, 0);
    uv_read_cb read;

    if (tls->phase == CHANNEL_OPEN)
        channel_deliver_input(tls);
    read = tls->read;
    if (read == NULL || (tls->error == 0 && !tls->saw_end))
        return;
    tls->read = NULL;
    read(channel_stream(tls->channel), tls->error != 0 ? tls->error : UV_EOF, &nothing);
}

/* Reads a TLS alert from the socket after a write has failed. If the server has refused this
 * client, its alert says more than the error of the write. */
void channel_read_alert(struct channel_tls *tls)
{
    uint8_t bytes[256];
    ssize_t size;

    if (tls->phase != CHANNEL_OPEN || tls->is_confirmed || tls->wire.input_size > 0)
        return;
    size = os_receive_now(channel_socket(tls), bytes, sizeof(bytes));
    tls->wire.reads_left = WIRE_READS_PER_TURN;
    if (size > 0 && channel_wire_add(&tls->wire, bytes, (size_t)size))
        (void)channel_decrypt(tls, (char *)bytes, sizeof(bytes));
}

/* ---- the socket ---- */

static void channel_on_allocate(uv_handle_t *handle, size_t suggested, uv_buf_t *ret_buffer)
{
    struct channel_tls *tls = ((struct channel *)handle)->tls;

    (void)suggested;
    *ret_buffer = uv_buf_init((char *)tls->group->received, tls->phase == CHANNEL_OPEN
                                                                ? CHANNEL_READ_BYTES
                                                                : CHANNEL_HANDSHAKE_READ_BYTES);
}

static void channel_on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buffer)
{
    struct channel_tls *tls = ((struct channel *)stream)->tls;

    if (size == 0)
        return;
    if (tls->phase != CHANNEL_OPEN) {
        channel_handshake_receive(tls, (const uint8_t *)buffer->base, size);
        return;
    }
    assert(tls->wire.input_size == 0 && tls->wire.kept.size == 0);
    if (size > 0) {
        tls->wire.input = (const uint8_t *)buffer->base;
        tls->wire.input_size = (size_t)size;
    } else if (size == UV_EOF) {
        tls->saw_end = true;
    } else {
        channel_fail(tls, (int)size, NULL);
    }
    channel_deliver(tls);
}

static bool channel_wants_input(const struct channel_tls *tls)
{
    if (tls->phase == CHANNEL_OPEN)
        return tls->read != NULL && !tls->saw_end && !channel_has_input(tls);
    return tls->phase == CHANNEL_NEW || tls->phase == CHANNEL_WAITING;
}

void channel_pace_reading(struct channel_tls *tls)
{
    uv_stream_t *stream = channel_stream(tls->channel);
    bool wants = channel_wants_input(tls);
    int error;

    if (wants == tls->reads_socket)
        return;
    tls->reads_socket = wants;
    error = wants ? uv_read_start(stream, channel_on_allocate, channel_on_read)
                  : uv_read_stop(stream);
    if (error != 0)
        channel_fail(tls, error, NULL);
}

/* ---- the owner's calls ---- */

int channel_read_start(struct channel *channel, uv_alloc_cb allocate, uv_read_cb read)
{
    struct channel_tls *tls = channel->tls;

    if (tls == NULL)
        return uv_read_start(channel_stream(channel), allocate, read);
    if (uv_is_closing((uv_handle_t *)channel))
        return UV_EINVAL;
    if (tls->read != NULL)
        return UV_EALREADY;
    tls->allocate = allocate;
    tls->read = read;
    channel_pace_reading(tls);
    if (!tls->reads_socket)
        channel_wake(tls);
    return 0;
}

void channel_read_stop(struct channel *channel)
{
    if (channel->tls == NULL) {
        uv_read_stop(channel_stream(channel));
        return;
    }
    channel->tls->read = NULL;
    channel_pace_reading(channel->tls);
}

bool channel_may_be_truncated(const struct channel *channel)
{
    const struct channel_tls *tls = channel->tls;

    return tls != NULL && tls->saw_end && tls->session != NULL &&
           (SSL_get_shutdown(tls->session) & SSL_RECEIVED_SHUTDOWN) == 0;
}
