/* SPDX-License-Identifier: MIT */
/* channel.c -- opens, reads, writes and closes channels; see channel.h and channel_inside.h. */
#include <errno.h>
#include <sys/socket.h>

#include <openssl/err.h>

#include "channel_inside.h"
#include "os.h"

/* ---- reading ---- */

/* The socket is read into the group's buffer, and records are decrypted from there into the owner's. Only
 * input that the owner does not take at once is copied; the socket is not read until that copy is used up.
 */

/* A channel calls its owner's read callback at most this many times in one turn of the loop. The
 * remaining input waits for the next turn. */
#define DELIVERIES_PER_TURN 32u
/* OpenSSL may read from a channel's input buffer at most this many times in one turn. */
#define WIRE_READS_PER_TURN 512u
#define SUGGESTED_BYTES 65536u
/* At most this many bytes may arrive in a row without any plaintext. The limit exists because
 * records such as key updates cost the sender little and the receiver much. */
#define OVERHEAD_BYTES_MAX (64u * 1024)

static void channel_fail_session(struct channel_tls *tls);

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
static void channel_deliver(struct channel_tls *tls)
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
static void channel_read_alert(struct channel_tls *tls)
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

/* ---- reading the socket ---- */

static void channel_on_allocate(uv_handle_t *handle, size_t, uv_buf_t *ret_buffer)
{
    struct channel_tls *tls = ((struct channel *)handle)->tls;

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

/* ---- the owner's calls to read ---- */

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

/* ---- writing ---- */

/* The owner's bytes are sent in pieces. Each piece is encrypted into the group's shared buffer,
 * and offered to the kernel in one call. Any bytes that the kernel does not take are copied, and
 * no further piece is encrypted until that copy is sent.
 */

#define PIECE_BYTES (256u * 1024)
/* A pending write encrypts at most this many pieces in one turn of the loop. */
#define PIECES_PER_TURN 4u

/* ---- writing to the socket ---- */

static void channel_fail_sending(struct channel_tls *tls, int error)
{
    channel_read_alert(tls);
    if (tls->phase == CHANNEL_OPEN)
        channel_fail(tls, error, NULL);
    else
        channel_handshake_refuse(tls, error, CHANNEL_BROKEN_OFF);
}

static void channel_on_sent(uv_write_t *request, int status)
{
    struct channel_tls *tls = ((struct channel *)request->handle)->tls;

    free(tls->sending);
    tls->sending = NULL;
    if (status != 0)
        channel_fail_sending(tls, status);
    channel_flush(tls);
    channel_wake(tls);
}

static int channel_send_later(struct channel_tls *tls, const uint8_t *bytes, size_t size)
{
    uint8_t *copy = malloc(size);
    uv_buf_t buffer = uv_buf_init((char *)copy, (unsigned)size);
    int error;

    if (copy == NULL)
        return UV_ENOMEM;
    memcpy(copy, bytes, size);
    error = uv_write(&tls->send, channel_stream(tls->channel), &buffer, 1, channel_on_sent);
    if (error == 0)
        tls->sending = copy;
    else
        free(copy);
    return error;
}

static int channel_send(struct channel_tls *tls, const struct byte_buffer *bytes)
{
    ssize_t result = os_send(channel_socket(tls), bytes->data, bytes->size);
    size_t sent = result > 0 ? (size_t)result : 0;

    assert(tls->sending == NULL);
    if (result < 0 && errno != EAGAIN && errno != EINTR && errno != ENOBUFS)
        return uv_translate_sys_error(errno);
    return sent < bytes->size ? channel_send_later(tls, bytes->data + sent, bytes->size - sent) : 0;
}

/* Sends the records that TLS has produced by itself, such as replies to key updates. */
void channel_flush(struct channel_tls *tls)
{
    int error = 0;

    if (tls->is_in_job || tls->phase == CHANNEL_ENDED)
        return;
    if (tls->wire.unsent.failed) {
        error = UV_ENOMEM;
    } else if (tls->wire.unsent.size > 0 && tls->sending == NULL) {
        error = channel_send(tls, &tls->wire.unsent);
        byte_buffer_release(&tls->wire.unsent);
    }
    if (error != 0)
        channel_fail_sending(tls, error);
}

/* Works like channel_flush() for a channel that is about to close. It sends only what the kernel
 * takes at once. */
void channel_send_last(struct channel_tls *tls)
{
    assert(!tls->is_in_job);
    if (tls->wire.unsent.size > 0 && tls->sending == NULL)
        (void)os_send(channel_socket(tls), tls->wire.unsent.data, tls->wire.unsent.size);
    byte_buffer_release(&tls->wire.unsent);
}

/* ---- encrypting ---- */

struct write_cursor {
    const uv_buf_t *buffer;
    /* The offset from the start of `buffer`. It may exceed the size of that buffer, and then points
     * into a later buffer. */
    size_t at;
};

/* Returns the number of contiguous bytes at the cursor. The cursor must not be at the end of the
 * buffers. */
static size_t write_cursor_run(struct write_cursor *cursor)
{
    for (; cursor->at >= cursor->buffer->len; cursor->buffer++)
        cursor->at -= cursor->buffer->len;
    return cursor->buffer->len - cursor->at;
}

/* Returns the next `size` bytes. If they span several buffers, they are first copied to `spare`. */
static const void *write_cursor_take(struct write_cursor *cursor, size_t size, uint8_t *spare)
{
    for (size_t filled = 0; filled < size;) {
        size_t run = write_cursor_run(cursor);
        size_t part = run < size - filled ? run : size - filled;
        const char *bytes = cursor->buffer->base + cursor->at;

        cursor->at += part;
        if (part == size)
            return bytes;
        memcpy(spare + filled, bytes, part);
        filled += part;
    }
    return spare;
}

static bool channel_encrypt(struct channel_tls *tls, struct write_cursor *cursor, size_t size)
{
    while (size > 0) {
        size_t part = size < CHANNEL_RECORD_BYTES ? size : CHANNEL_RECORD_BYTES;
        const void *bytes = write_cursor_take(cursor, part, tls->group->gathered);

        if (tls->session == NULL)
            byte_buffer_append(tls->wire.output, bytes, part);
        else if (SSL_write(tls->session, bytes, (int)part) == (int)part)
            channel_wire_count_record(&tls->wire, tls->session);
        else
            return false;
        size -= part;
    }
    return true;
}

static void channel_send_encrypted(struct channel_tls *tls, struct write_cursor cursor, size_t size)
{
    struct byte_buffer *encrypted = &tls->group->encrypted;
    bool is_whole;
    int error = 0;

    byte_buffer_reset(encrypted, SIZE_MAX);
    tls->wire.output = encrypted;
    is_whole = channel_encrypt(tls, &cursor, size);
    tls->wire.output = &tls->wire.unsent;
    if (!is_whole)
        channel_fail_session(tls);
    else
        error = encrypted->failed ? UV_ENOMEM : channel_send(tls, encrypted);
    if (error != 0)
        channel_fail_sending(tls, error);
}

/* Encrypts and sends the piece of `buffers` that begins at the offset `at`. `total` is the size of
 * all buffers. Returns the offset after the piece. */
static size_t channel_send_piece(struct channel_tls *tls, const uv_buf_t *buffers, size_t at,
                                 size_t total)
{
    size_t size;

    assert(at < total);
    at += tls->is_byte_ahead ? 1 : 0;
    tls->is_byte_ahead = false;
    size = total - at < PIECE_BYTES ? total - at : PIECE_BYTES;
    if (size > 0)
        channel_send_encrypted(tls, (struct write_cursor){buffers, at}, size);
    return at + size;
}

/* Returns true if the channel is open and the kernel has all earlier records. */
static bool channel_drain(struct channel_tls *tls)
{
    channel_flush(tls);
    return tls->phase == CHANNEL_OPEN && tls->sending == NULL;
}

static void channel_add_close_notify(struct channel_tls *tls)
{
    if (tls->session != NULL && (SSL_get_shutdown(tls->session) & SSL_SENT_SHUTDOWN) == 0 &&
        SSL_shutdown(tls->session) < 0)
        ERR_clear_error();
}

/* ---- requests that wait ---- */

static void channel_send_pieces(struct channel_tls *tls)
{
    for (unsigned i = 0;
         i < PIECES_PER_TURN && tls->write_at < tls->write_size && channel_drain(tls); i++)
        tls->write_at = channel_send_piece(tls, tls->buffers, tls->write_at, tls->write_size);
}

static void channel_finish_write(struct channel_tls *tls, int status)
{
    uv_write_t *write = tls->write;

    free(tls->buffers);
    tls->buffers = NULL;
    tls->write = NULL;
    if (write != NULL && tls->written != NULL)
        tls->written(write, status);
}

static void channel_abort_writing(struct channel_tls *tls, int error)
{
    uv_shutdown_t *request = tls->shutdown;

    tls->shutdown = NULL;
    channel_finish_write(tls, error);
    if (request != NULL && tls->shut != NULL)
        tls->shut(request, error);
}

static void channel_continue_shutdown(struct channel_tls *tls)
{
    uv_shutdown_t *request = tls->shutdown;
    int error;

    channel_add_close_notify(tls);
    if (!channel_drain(tls))
        return;
    error = shutdown(channel_socket(tls), SHUT_WR) == 0 ? 0 : uv_translate_sys_error(errno);
    tls->shutdown = NULL;
    if (tls->shut != NULL)
        tls->shut(request, error);
}

static void channel_continue_writing(struct channel_tls *tls)
{
    channel_send_pieces(tls);
    if (tls->error != 0)
        channel_abort_writing(tls, tls->error);
    if (!channel_drain(tls))
        return;
    if (tls->write_at < tls->write_size)
        channel_wake(tls);
    else
        channel_finish_write(tls, 0);
    if (tls->write == NULL && tls->shutdown != NULL && tls->phase == CHANNEL_OPEN)
        channel_continue_shutdown(tls);
}

/* ---- the owner's calls to write ---- */

static size_t buffers_size(const uv_buf_t *buffers, unsigned count)
{
    size_t size = 0;

    for (unsigned i = 0; i < count; i++)
        size += buffers[i].len;
    return size;
}

static int channel_write_error(const struct channel_tls *tls)
{
    return tls->error == 0 && tls->is_shut ? UV_EPIPE : tls->error;
}

/* Encrypts and sends one piece. If the kernel does not take all of the encrypted bytes, the
 * piece's last byte is reported as not taken, although it is encrypted too. That makes the owner
 * continue with channel_write(), whose callback tells it when the kernel has everything. The
 * owner's time limits and its closing then work as they do without TLS. */
static int channel_try_piece(struct channel_tls *tls, const uv_buf_t *buffers, size_t total)
{
    size_t taken = 0;

    if (channel_write_error(tls) != 0 || total == 0)
        return channel_write_error(tls);
    if (tls->write == NULL && channel_drain(tls)) {
        taken = channel_send_piece(tls, buffers, 0, total);
        tls->is_byte_ahead = tls->sending != NULL;
        taken -= tls->is_byte_ahead ? 1 : 0;
    }
    if (tls->error != 0)
        return tls->error;
    return taken > 0 ? (int)taken : UV_EAGAIN;
}

int channel_try_write(struct channel *channel, const uv_buf_t *buffers, unsigned count)
{
    if (channel->tls == NULL)
        return uv_try_write(channel_stream(channel), buffers, count);
    return channel_try_piece(channel->tls, buffers, buffers_size(buffers, count));
}

int channel_write(uv_write_t *write, struct channel *channel, const uv_buf_t *buffers,
                  unsigned count, uv_write_cb written)
{
    struct channel_tls *tls = channel->tls;

    if (tls == NULL)
        return uv_write(write, channel_stream(channel), buffers, count, written);
    if (channel_write_error(tls) != 0)
        return channel_write_error(tls);
    assert(tls->write == NULL);
    assert(count > 0);
    tls->buffers = malloc(count * sizeof(*buffers));
    if (tls->buffers == NULL)
        return UV_ENOMEM;
    memcpy(tls->buffers, buffers, count * sizeof(*buffers));
    write->handle = channel_stream(channel);
    tls->write = write;
    tls->written = written;
    tls->write_at = 0;
    tls->write_size = buffers_size(buffers, count);
    channel_send_pieces(tls);
    channel_wake(tls);
    return 0;
}

int channel_shutdown(uv_shutdown_t *shutdown, struct channel *channel, uv_shutdown_cb shut)
{
    struct channel_tls *tls = channel->tls;

    if (tls == NULL)
        return uv_shutdown(shutdown, channel_stream(channel), shut);
    if (channel_write_error(tls) != 0)
        return UV_ENOTCONN;
    shutdown->handle = channel_stream(channel);
    tls->shutdown = shutdown;
    tls->shut = shut;
    tls->is_shut = true;
    channel_wake(tls);
    return 0;
}

/* ---- the life of a channel ---- */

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

static void channel_fail_session(struct channel_tls *tls)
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

/* ---- the other side ---- */

void channel_peer(const struct channel *channel, struct channel_peer *ret_peer)
{
    const struct channel_tls *tls = channel->tls;

    *ret_peer = (struct channel_peer){0};
    if (tls == NULL) {
        channel_address(channel, ret_peer->address);
        return;
    }
    memcpy(ret_peer->address, tls->address, sizeof(tls->address));
    ret_peer->has_tls = tls->has_opened && tls->session != NULL;
    if (ret_peer->has_tls)
        (void)tls_session_common_name(tls->session, ret_peer->common_name);
}
