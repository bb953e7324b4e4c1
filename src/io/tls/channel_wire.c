/* SPDX-License-Identifier: MIT */
/* channel_wire.c -- see channel_wire.h. */
#include "channel_wire.h"

#define BUSY_RECORDS 256u

void channel_wire_count_record(struct channel_wire *wire, SSL *session)
{
    if (wire->records < BUSY_RECORDS && ++wire->records == BUSY_RECORDS)
        SSL_clear_mode(session, SSL_MODE_RELEASE_BUFFERS);
}

size_t channel_wire_take(struct channel_wire *wire, void *target, size_t room)
{
    size_t size = wire->input_size < room ? wire->input_size : room;

    if (size == 0 || wire->reads_left == 0)
        return 0;
    memcpy(target, wire->input, size);
    wire->input += size;
    wire->input_size -= size;
    wire->reads_left--;
    return size;
}

bool channel_wire_add(struct channel_wire *wire, const uint8_t *bytes, size_t size)
{
    size_t taken = wire->kept.size - wire->input_size;

    assert(wire->input_size <= wire->kept.size);
    byte_buffer_append(&wire->kept, bytes, size);
    if (wire->kept.failed)
        return false;
    wire->input = wire->kept.data + taken;
    wire->input_size += size;
    return true;
}

bool channel_wire_keep(struct channel_wire *wire)
{
    size_t size = wire->input_size;

    if (size == 0)
        byte_buffer_release(&wire->kept);
    if (size == 0 || wire->kept.size > 0)
        return true;
    wire->input_size = 0;
    return channel_wire_add(wire, wire->input, size);
}

static int wire_on_read(BIO *bio, char *target, size_t room, size_t *ret_size)
{
    *ret_size = channel_wire_take(BIO_get_data(bio), target, room);
    BIO_clear_retry_flags(bio);
    if (*ret_size == 0)
        BIO_set_retry_read(bio);
    return *ret_size > 0;
}

static int wire_on_write(BIO *bio, const char *bytes, size_t size, size_t *ret_size)
{
    struct channel_wire *wire = BIO_get_data(bio);

    BIO_clear_retry_flags(bio);
    if (wire->output->size + size > CHANNEL_WIRE_OUTPUT_BYTES_MAX)
        wire->output->failed = true;
    byte_buffer_append(wire->output, bytes, size);
    *ret_size = wire->output->failed ? 0 : size;
    return !wire->output->failed;
}

static long wire_on_control(BIO *, int command, long, void *)
{
    return command == BIO_CTRL_FLUSH;
}

BIO_METHOD *channel_wire_method(void)
{
    BIO_METHOD *method = BIO_meth_new(BIO_TYPE_SOURCE_SINK, "channel");

    if (method == NULL)
        return NULL;
    BIO_meth_set_read_ex(method, wire_on_read);
    BIO_meth_set_write_ex(method, wire_on_write);
    BIO_meth_set_ctrl(method, wire_on_control);
    return method;
}

bool channel_wire_attach(struct channel_wire *wire, const BIO_METHOD *method, SSL *session)
{
    BIO *bio = BIO_new(method);

    if (bio == NULL)
        return false;
    BIO_set_data(bio, wire);
    BIO_set_init(bio, 1);
    SSL_set_bio(session, bio, bio);
    /* Turn read-ahead off, so that OpenSSL buffers no complete record internally. input_size
     * then shows whether a record is left to read. */
    SSL_set_read_ahead(session, 0);
    SSL_set_mode(session, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_AUTO_RETRY);
    SSL_clear_mode(session, SSL_MODE_ENABLE_PARTIAL_WRITE);
    return true;
}
