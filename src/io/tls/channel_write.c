/* SPDX-License-Identifier: MIT */
/* channel_write.c -- encrypts the owner's bytes, and writes them to the socket.
 *
 * The owner's bytes are sent in pieces. Each piece is encrypted into the group's shared buffer,
 * and offered to the kernel in one call. Any bytes that the kernel does not take are copied, and
 * no further piece is encrypted until that copy is sent.
 */
#include "channel_inside.h"

#include <errno.h>
#include <openssl/err.h>

#include "os.h"

#define PIECE_BYTES (256u * 1024)
/* A pending write encrypts at most this many pieces in one turn of the loop. */
#define PIECES_PER_TURN 4u

/* ---- the socket ---- */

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

void channel_add_close_notify(struct channel_tls *tls)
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

void channel_abort_writing(struct channel_tls *tls, int error)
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

void channel_continue_writing(struct channel_tls *tls)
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

/* ---- the owner's calls ---- */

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
