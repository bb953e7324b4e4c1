/* SPDX-License-Identifier: MIT */
/* messages.c -- encodes and decodes the messages of messages.h. */
#include "messages.h"

#include <assert.h>
#include <string.h>

#include "arithmetic.h"
#include "checksum.h"
#include "value.h"

#define GREETING_FLAGS(X)         \
    X(asks, 1u)                   \
    X(can_load, 2u)               \
    X(has_side_core, 4u)          \
    X(is_fresh, 8u)               \
    X(wants_renewal, 16u)         \
    X(lacks_base, 32u)            \
    X(is_volatile, 128u)          \
    X(leads_first, 4096u)         \
    X(leads_last, 8192u)          \
    X(is_stalled, 16384u)         \
    X(lacks_part, 1u << 18)       \
    X(has_side_data, 1u << 19)    \
    X(agrees, 1u << 20)           \
    X(is_before_oldest, 1u << 21) \
    X(has_open_port, 1u << 24)    \
    X(is_server, 1u << 25)        \
    X(is_program, 1u << 26)       \
    X(recognises, 1024u)          \
    X(can_exchange, 2048u)

#define GREETING_NUMBERS(X)      \
    X(identity)                  \
    X(former)                    \
    X(epoch)                     \
    X(applied_epoch)             \
    X(applied)                   \
    X(moved_era)                 \
    X(folder)                    \
    X(repair_incarnation)        \
    X(position.run)              \
    X(position.incarnation)      \
    X(position.lsn)              \
    X(your_run)                  \
    X(your_folder)               \
    X(your_position.run)         \
    X(your_position.incarnation) \
    X(your_position.lsn)

/* PROTOCOL_0_6 sends no number, but these flags, and demands them of its peers. */
#define FLAGS_OF_0_6 (64u | 256u | 512u | 1u << 17 | 1u << 22 | 1u << 23)
#define OLDEST_SHIFT 32u
#define NEWEST_SHIFT 48u
#define GREETING_BYTES_MAX ((size_t)18 * VARINT_BYTES_MAX + ROSTER_CONTACT_BYTES_MAX)
#define NOTE_HEAD_BYTES_MAX ((size_t)6 * VARINT_BYTES_MAX)
#define SAMPLE_BYTES_MAX ((size_t)2 * VARINT_BYTES_MAX + SAMPLE_PARTS * sizeof(uint64_t))

enum note_kind { NOTE_GREETING = 1, NOTE_SAMPLES = 3 };

/* ---- notes ---- */

static uint64_t greeting_flags(const struct greeting *greeting)
{
    uint64_t flags = FLAGS_OF_0_6;

#define GREETING_SET(field, bit) flags |= greeting->field ? (bit) : 0u;
    GREETING_FLAGS(GREETING_SET)
#undef GREETING_SET
    if (greeting->versions.newest > 1)
        flags |= (uint64_t)greeting->versions.oldest << OLDEST_SHIFT |
                 (uint64_t)greeting->versions.newest << NEWEST_SHIFT;
    return flags;
}

static void greeting_set_flags(struct greeting *greeting, uint64_t flags)
{
#define GREETING_GET(field, bit) greeting->field = (flags & (bit)) != 0;
    GREETING_FLAGS(GREETING_GET)
#undef GREETING_GET
    greeting->versions.oldest = (uint32_t)max_u64(1, flags >> OLDEST_SHIFT &
                                                         DECREE_MACHINE_VERSION_MAX);
    greeting->versions.newest = (uint32_t)max_u64(1, flags >> NEWEST_SHIFT);
    greeting->protocol = (flags & FLAGS_OF_0_6) == FLAGS_OF_0_6 ? PROTOCOL_0_6 : 0;
}

struct decree_value *greeting_encode(const struct greeting *greeting, const struct roster *roster)
{
    struct writer writer;
    struct decree_value *value = roster_value_begin(
        GREETING_BYTES_MAX + (roster == NULL ? 0 : roster_bytes_max(roster)), &writer);

    if (value == NULL)
        return NULL;
    write_varint(&writer, NOTE_GREETING);
    write_varint(&writer, greeting_flags(greeting));
#define GREETING_WRITE(field) write_varint(&writer, greeting->field);
    GREETING_NUMBERS(GREETING_WRITE)
#undef GREETING_WRITE
    roster_contact_write(&greeting->contact, &writer);
    if (roster != NULL)
        roster_write(roster, &writer);
    return roster_value_end(value, &writer);
}

bool greeting_decode(const struct decree_value *bytes, struct greeting *greeting,
                     struct roster *roster)
{
    struct reader reader;

    reader_init(&reader, bytes->data, bytes->size);
    if (read_varint(&reader) != NOTE_GREETING)
        return false;
    greeting_set_flags(greeting, read_varint(&reader));
#define GREETING_READ(field) greeting->field = read_varint(&reader);
    GREETING_NUMBERS(GREETING_READ)
#undef GREETING_READ
    greeting->checked = (struct stamp){0, 0};
    roster->count = 0;
    if (!roster_contact_read(&reader, &greeting->contact) || greeting->position.run == 0 ||
        greeting->your_position.incarnation >= GREETING_INCARNATION_MAX)
        return false;
    return reader_done(&reader) ||
           (roster_read(&reader, roster) && reader_done(&reader) &&
            roster->identity == greeting->identity && roster->epoch == greeting->epoch);
}

struct decree_value *samples_encode(const struct samples_note *note)
{
    struct writer writer;
    struct decree_value *value = roster_value_begin(
        NOTE_HEAD_BYTES_MAX + note->count * SAMPLE_BYTES_MAX + VARINT_BYTES_MAX, &writer);

    assert(note->count <= SAMPLES_IN_NOTE);
    if (value == NULL)
        return NULL;
    write_varint(&writer, NOTE_SAMPLES);
    write_varint(&writer, note->run);
    write_varint(&writer, note->epoch);
    write_varint(&writer, note->base);
    write_varint(&writer, note->kind);
    write_varint(&writer, note->count);
    for (uint32_t i = 0; i < note->count; i++) {
        write_varint(&writer, note->samples[i].slot);
        write_varint(&writer, note->samples[i].backed);
        for (unsigned part = 0; part < SAMPLE_PARTS; part++)
            write_u64(&writer, note->samples[i].digests[part]);
    }
    if (note->flags != 0)
        write_varint(&writer, note->flags);
    return roster_value_end(value, &writer);
}

bool samples_decode(const struct decree_value *bytes, struct samples_note *note)
{
    struct reader reader;
    uint64_t count;

    reader_init(&reader, bytes->data, bytes->size);
    if (read_varint(&reader) != NOTE_SAMPLES)
        return false;
    note->run = read_varint(&reader);
    note->epoch = read_varint(&reader);
    note->base = read_varint(&reader);
    note->kind = read_varint(&reader);
    count = read_varint(&reader);
    if (count > SAMPLES_IN_NOTE)
        return false;
    note->count = (uint32_t)count;
    for (uint32_t i = 0; i < note->count; i++) {
        note->samples[i].slot = read_varint(&reader);
        note->samples[i].backed = (uint32_t)read_varint(&reader);
        for (unsigned part = 0; part < SAMPLE_PARTS; part++)
            note->samples[i].digests[part] = read_u64(&reader);
    }
    if (reader.failed)
        return false;
    note->flags = (uint32_t)read_varint(&reader); /* 0 if they are left out */
    return true;
}

/* ---- streams ---- */

enum { STREAM_IS_PART = 1, STREAM_IS_REPEATED = 2, STREAM_IS_LAST = 4, STREAM_IS_CHECKPOINT = 8 };

#define STREAM_SUM_BYTES 8u

void stream_seal(struct decree_value *bytes, const struct stream_message *message)
{
    uint8_t *data = value_buffer(bytes);
    struct writer writer;

    assert(STREAM_HEAD_BYTES + message->size <= bytes->size);
    bytes->size = (uint32_t)(STREAM_HEAD_BYTES + message->size);
    writer_init(&writer, data + STREAM_SUM_BYTES, STREAM_HEAD_BYTES - STREAM_SUM_BYTES);
    write_u8(&writer, (uint8_t)message->kind);
    write_u8(&writer, (uint8_t)((message->is_part ? STREAM_IS_PART : 0) |
                                (message->is_repeated ? STREAM_IS_REPEATED : 0) |
                                (message->is_last ? STREAM_IS_LAST : 0) |
                                (message->is_checkpoint ? STREAM_IS_CHECKPOINT : 0)));
    write_u64(&writer, message->request);
    write_u64(&writer, message->making);
    write_u64(&writer, message->index);
    write_u64(&writer, message->number);
    assert(!writer.failed && writer.at == writer.end);
    writer_init(&writer, data, STREAM_SUM_BYTES);
    write_u64(&writer, checksum(data + STREAM_SUM_BYTES, bytes->size - STREAM_SUM_BYTES, 0));
}

struct decree_value *stream_encode(const struct stream_message *message)
{
    struct decree_value *bytes = value_new(STREAM_HEAD_BYTES + message->size);

    if (bytes == NULL)
        return NULL;
    if (message->size > 0)
        memcpy(value_buffer(bytes) + STREAM_HEAD_BYTES, message->body, message->size);
    stream_seal(bytes, message);
    return bytes;
}

bool stream_decode(const struct decree_value *bytes, struct stream_message *ret_stream)
{
    struct reader reader;
    uint8_t kind, flags;

    if (bytes->size < STREAM_HEAD_BYTES || bytes->size > STREAM_HEAD_BYTES + PIECE_BYTES)
        return false;
    reader_init(&reader, bytes->data, bytes->size);
    if (read_u64(&reader) !=
        checksum(bytes->data + STREAM_SUM_BYTES, bytes->size - STREAM_SUM_BYTES, 0))
        return false;
    kind = read_u8(&reader);
    flags = read_u8(&reader);
    if (kind < STREAM_REQUEST || kind > STREAM_GONE)
        return false;
    *ret_stream = (struct stream_message){.kind = (enum stream_kind)kind,
                                          .is_part = (flags & STREAM_IS_PART) != 0,
                                          .is_repeated = (flags & STREAM_IS_REPEATED) != 0,
                                          .is_last = (flags & STREAM_IS_LAST) != 0,
                                          .is_checkpoint = (flags & STREAM_IS_CHECKPOINT) != 0,
                                          .request = read_u64(&reader)};
    ret_stream->making = read_u64(&reader);
    ret_stream->index = read_u64(&reader);
    ret_stream->number = read_u64(&reader);
    ret_stream->body = reader.at;
    ret_stream->size = reader_left(&reader);
    return true;
}
