/* SPDX-License-Identifier: MIT */
/* samples.c -- see samples.h. */
#include "samples.h"

#include <assert.h>

#include "greeting.h"

#define NOTE_HEAD_BYTES_MAX ((size_t)6 * VARINT_BYTES_MAX)
#define SAMPLE_BYTES_MAX ((size_t)2 * VARINT_BYTES_MAX + SAMPLE_PARTS * sizeof(uint64_t))

struct decree_value *samples_encode(const struct samples_note *note)
{
    struct writer writer;
    struct decree_value *value = roster_value_begin(
        NOTE_HEAD_BYTES_MAX + note->count * SAMPLE_BYTES_MAX, &writer);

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
    return !reader.failed;
}
