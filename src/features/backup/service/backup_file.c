/* SPDX-License-Identifier: MIT */
/* backup_file.c -- see backup_file.h. */
#include "backup_file.h"

#include "bytes.h"
#include "checksum.h"

#define MAGIC "decreeB\n"
#define MARKER_MAGIC "decreeE\n"
#define MAGIC_BYTES 8u
#define HEAD_BYTES 44u
#define CHECKSUM_BYTES 8u
#define FLAGS_ALL 127u
/*
 * The buffer grows by this much at a time, so a wrong size in the file cannot allocate much memory.
 */
#define PORTION_BYTES ((size_t)1 << 20)
#define NUMBER_MAX (INT64_C(1) << 61)

/* ---- writing ---- */

static uint64_t backup_seal(struct byte_buffer *out, struct writer *writer, uint64_t seed)
{
    size_t size = (size_t)(writer->at - (out->data + out->size));
    uint64_t sum = checksum(out->data + out->size, size, seed);

    write_u64(writer, sum);
    byte_buffer_grew(out, size + CHECKSUM_BYTES);
    return sum;
}

uint64_t backup_header_write(struct byte_buffer *out, const struct backup_header *header)
{
    uint8_t *dest = byte_buffer_reserve(out, BACKUP_HEADER_BYTES);
    struct writer writer;

    if (dest == NULL)
        return 0;
    writer_init(&writer, dest, BACKUP_HEADER_BYTES);
    write_bytes(&writer, MAGIC, MAGIC_BYTES);
    write_u64(&writer, BACKUP_FORMAT);
    write_u64(&writer, header->number);
    write_u64(&writer, header->cluster_id);
    write_u64(&writer, header->previous);
    return backup_seal(out, &writer, 0);
}

uint64_t backup_frame_write(struct byte_buffer *out, const struct backup_frame *frame,
                            uint64_t seed)
{
    size_t size = HEAD_BYTES + frame->body.size + CHECKSUM_BYTES;
    uint8_t *dest = byte_buffer_reserve(out, size);
    struct writer writer;

    if (dest == NULL)
        return 0;
    writer_init(&writer, dest, size);
    write_u32(&writer, (uint32_t)frame->body.size);
    write_u32(&writer, ~(uint32_t)frame->body.size);
    write_u32(&writer, frame->flags);
    write_u64(&writer, (uint64_t)frame->time_ms);
    write_u64(&writer, (uint64_t)frame->revision);
    write_u64(&writer, (uint64_t)frame->compacted);
    write_u64(&writer, frame->proof);
    write_bytes(&writer, frame->body.data, frame->body.size);
    return backup_seal(out, &writer, seed);
}

void backup_full_write(uint8_t body[static BACKUP_FULL_BYTES], const struct backup_full *full)
{
    struct writer writer;

    writer_init(&writer, body, BACKUP_FULL_BYTES);
    write_u64(&writer, (uint64_t)full->revision);
    write_u64(&writer, full->bytes);
    write_bytes(&writer, full->sum, BACKUP_SUM_BYTES);
}

void backup_marker_write(uint8_t bytes[static BACKUP_MARKER_BYTES],
                         const struct backup_marker *marker)
{
    struct writer writer;

    writer_init(&writer, bytes, BACKUP_MARKER_BYTES);
    write_bytes(&writer, MARKER_MAGIC, MAGIC_BYTES);
    write_u64(&writer, marker->file);
    write_u64(&writer, marker->end);
    write_u64(&writer, (uint64_t)marker->revision);
    write_u64(&writer, checksum(bytes, BACKUP_MARKER_BYTES - CHECKSUM_BYTES, 0));
}

/* ---- reading ---- */

struct backup_marker backup_marker_read(const uint8_t bytes[static BACKUP_MARKER_BYTES])
{
    uint8_t right[BACKUP_MARKER_BYTES];
    struct backup_marker marker;
    struct reader reader;

    reader_init(&reader, bytes + MAGIC_BYTES, BACKUP_MARKER_BYTES - MAGIC_BYTES);
    marker.file = read_u64(&reader);
    marker.end = read_u64(&reader);
    marker.revision = (int64_t)read_u64(&reader);
    backup_marker_write(right, &marker);
    return memcmp(bytes, right, sizeof(right)) == 0 ? marker : (struct backup_marker){0};
}

struct backup_full backup_full_read(const struct backup_frame *frame)
{
    struct backup_full full;
    struct reader reader;

    assert(frame->body.size == BACKUP_FULL_BYTES);
    reader_init(&reader, frame->body.data, frame->body.size);
    full.revision = (int64_t)read_u64(&reader);
    full.bytes = read_u64(&reader);
    memcpy(full.sum, reader.at, BACKUP_SUM_BYTES);
    return full;
}

uint64_t backup_identity_read(const struct backup_frame *frame, int64_t *ret_leapt_from)
{
    struct reader reader;
    uint64_t identity;

    reader_init(&reader, frame->body.data, frame->body.size);
    identity = read_u64(&reader);
    *ret_leapt_from = (int64_t)read_u64(&reader);
    return identity;
}

/* Reads from the file until the reader's buffer holds `size` bytes. */
static enum backup_read backup_fill(struct backup_reader *reader, uint64_t size)
{
    struct byte_buffer *buffer = &reader->buffer;

    while (buffer->size < size) {
        size_t wanted = size - buffer->size < PORTION_BYTES ? (size_t)(size - buffer->size)
                                                            : PORTION_BYTES;
        uint8_t *dest = byte_buffer_reserve(buffer, wanted);
        size_t got;

        if (dest == NULL)
            return BACKUP_NO_MEMORY;
        got = reader->read(reader->context, dest, wanted);
        byte_buffer_grew(buffer, got);
        if (got < wanted)
            return BACKUP_END;
    }
    return BACKUP_READ;
}

/* Called when the buffer has failed its check. Decides whether that is damage, or just the end
 * of the file. It is the end if the buffer's last 8 bytes and the whole rest of the file are
 * zeros, as a loss of power can leave them. */
static enum backup_read backup_judge_rest(struct backup_reader *reader)
{
    struct byte_buffer *buffer = &reader->buffer;
    size_t from = buffer->size - CHECKSUM_BYTES;

    for (enum backup_read result = BACKUP_READ;; from = 0) {
        for (size_t i = from; i < buffer->size; i++)
            if (buffer->data[i] != 0)
                return BACKUP_DAMAGED;
        if (result != BACKUP_READ)
            return result;
        buffer->size = 0;
        result = backup_fill(reader, buffer->capacity);
    }
}

/* Reads until the buffer has `size` bytes, and verifies the checksum at its end. */
static enum backup_read backup_take_sealed(struct backup_reader *reader, uint64_t size)
{
    enum backup_read result = backup_fill(reader, size);
    struct reader tail;
    uint64_t sum;

    if (result != BACKUP_READ)
        return result;
    sum = checksum(reader->buffer.data, (size_t)size - CHECKSUM_BYTES, reader->sum);
    reader_init(&tail, reader->buffer.data + size - CHECKSUM_BYTES, CHECKSUM_BYTES);
    if (read_u64(&tail) != sum)
        return backup_judge_rest(reader);
    reader->sum = sum;
    reader->end += size;
    return BACKUP_READ;
}

enum backup_read backup_read_header(struct backup_reader *reader, struct backup_header *ret_header)
{
    enum backup_read result;
    struct reader fields;

    reader->end = reader->sum = 0;
    byte_buffer_reset(&reader->buffer, PORTION_BYTES);
    result = backup_take_sealed(reader, BACKUP_HEADER_BYTES);
    if (result != BACKUP_READ)
        return result;
    if (memcmp(reader->buffer.data, MAGIC, MAGIC_BYTES) != 0)
        return BACKUP_DAMAGED;
    reader_init(&fields, reader->buffer.data + MAGIC_BYTES, BACKUP_HEADER_BYTES - MAGIC_BYTES);
    ret_header->version = read_u64(&fields);
    if (ret_header->version == 0 || ret_header->version > BACKUP_FORMAT)
        return BACKUP_VERSION;
    ret_header->number = read_u64(&fields);
    ret_header->cluster_id = read_u64(&fields);
    ret_header->previous = read_u64(&fields);
    return BACKUP_READ;
}

static bool backup_frame_is_possible(const struct backup_frame *frame)
{
    struct feed_entry entry;
    struct reader reader;

    if (frame->flags > FLAGS_ALL || frame->time_ms < 0 || frame->time_ms > NUMBER_MAX ||
        frame->revision < 1 || frame->revision > NUMBER_MAX ||
        ((frame->flags & (BACKUP_CHECKED | BACKUP_FULL)) != 0 &&
         (frame->flags & BACKUP_WHOLE) == 0))
        return false;
    if ((frame->flags & BACKUP_EXTRAS) != 0)
        return frame->flags == BACKUP_EXTRAS;
    if ((frame->flags & BACKUP_STORE) != 0)
        return frame->flags == (BACKUP_STORE | BACKUP_FIRST) &&
               frame->body.size == BACKUP_STORE_BYTES;
    if ((frame->flags & BACKUP_FULL) != 0)
        return frame->body.size == BACKUP_FULL_BYTES && backup_full_read(frame).revision >= 1;
    reader_init(&reader, frame->body.data, frame->body.size);
    while (reader_left(&reader) > 0)
        if (!feed_entry_read(&reader, &entry))
            return false;
    return true;
}

enum backup_read backup_read_frame(struct backup_reader *reader, struct backup_frame *ret_frame)
{
    enum backup_read result;
    struct reader fields;
    uint32_t size;

    byte_buffer_reset(&reader->buffer, PORTION_BYTES);
    result = backup_fill(reader, HEAD_BYTES);
    if (result != BACKUP_READ)
        return result;
    reader_init(&fields, reader->buffer.data, HEAD_BYTES);
    size = read_u32(&fields);
    if (read_u32(&fields) != ~size)
        return backup_judge_rest(reader);
    ret_frame->flags = read_u32(&fields);
    ret_frame->time_ms = (int64_t)read_u64(&fields);
    ret_frame->revision = (int64_t)read_u64(&fields);
    ret_frame->compacted = (int64_t)read_u64(&fields);
    ret_frame->proof = read_u64(&fields);
    result = backup_take_sealed(reader, (uint64_t)size + HEAD_BYTES + CHECKSUM_BYTES);
    if (result != BACKUP_READ)
        return result;
    ret_frame->body = (struct kv_bytes){reader->buffer.data + HEAD_BYTES, size};
    return backup_frame_is_possible(ret_frame) ? BACKUP_READ : BACKUP_DAMAGED;
}
