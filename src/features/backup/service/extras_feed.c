/* SPDX-License-Identifier: MIT */
/* extras_feed.c -- see extras_feed.h. */
#include "extras_feed.h"

#include <decree/error.h>

#include "array.h"
#include "checksum.h"

enum chunk_entry_kind { CHUNKS_NEW = 1, CHUNKS_OLD, CHUNKS_END };

/* A chunk ends where the upper CUT_BITS of a hash of its last 64 bytes are 0. That gives chunks of
 * about 1 KiB. */
constexpr size_t CHUNK_BYTES_MIN = 256;
constexpr unsigned CUT_BITS = 10;
constexpr uint64_t ROLLING_FACTOR = UINT64_C(0x9e3779b97f4a7c15);
constexpr size_t CHUNK_SLICE_BYTES = 32 << 10;
/* This bounds the memory of a replay, whose entries can repeat chunks. It allows some 16 GiB. */
constexpr size_t CHUNKS_MAX = 1 << 24;

/* ---- the feed ---- */

static void chunks_add_entry(struct byte_buffer *out, enum chunk_entry_kind kind, size_t first,
                             size_t second)
{
    uint8_t entry[1 + 2 * VARINT_BYTES_MAX];
    struct writer writer;

    writer_init(&writer, entry, sizeof(entry));
    write_u8(&writer, (uint8_t)kind);
    if (kind != CHUNKS_END)
        write_varint(&writer, first);
    if (kind == CHUNKS_OLD)
        write_varint(&writer, second);
    byte_buffer_append(out, entry, (size_t)(writer.at - entry));
}

static void chunks_end_old(struct extras_feed *feed, struct byte_buffer *out)
{
    if (feed->old_count > 0)
        chunks_add_entry(out, CHUNKS_OLD, feed->old_first, feed->old_count);
    feed->old_first += feed->old_count;
    feed->old_count = 0;
}

static bool chunks_had(const struct extras_feed *feed, size_t number, uint64_t sum)
{
    return number < feed->previous.count && feed->previous.sums[number] == sum;
}

static void chunks_cut(struct extras_feed *feed, struct byte_buffer *out)
{
    struct chunk_sums *present = &feed->present;
    uint64_t sum = checksum(feed->chunk, feed->chunk_size, 0);
    size_t number = feed->places[sum % feed->place_count];

    if (!ARRAY_RESERVE(present->sums, present->capacity, present->count + 1, 16))
        out->failed = true;
    else
        present->sums[present->count++] = sum;
    if (!chunks_had(feed, feed->old_first + feed->old_count, sum)) {
        chunks_end_old(feed, out);
        feed->old_first = chunks_had(feed, number, sum) ? number : feed->old_first + 1;
    }
    if (chunks_had(feed, feed->old_first + feed->old_count, sum)) {
        feed->old_count++;
    } else {
        chunks_add_entry(out, CHUNKS_NEW, feed->chunk_size, 0);
        byte_buffer_append(out, feed->chunk, feed->chunk_size);
    }
    feed->chunk_size = 0;
}

static void chunks_take(struct extras_feed *feed, const uint8_t *data, size_t size,
                        struct byte_buffer *out)
{
    for (size_t i = 0; i < size; i++) {
        feed->chunk[feed->chunk_size++] = data[i];
        feed->rolling = (feed->rolling << 1) + (data[i] + 1u) * ROLLING_FACTOR;
        if (feed->chunk_size == EXTRAS_CHUNK_BYTES_MAX ||
            (feed->chunk_size >= CHUNK_BYTES_MIN && feed->rolling >> (64 - CUT_BITS) == 0))
            chunks_cut(feed, out);
    }
    feed->bytes += size;
}

int extras_feed_begin(struct extras_feed *feed, const struct extras_source *source)
{
    assert(feed->opened == nullptr);
    free(feed->places);
    feed->place_count = 2 * feed->previous.count + 1;
    feed->places = calloc(feed->place_count, sizeof(*feed->places));
    if (feed->places == nullptr)
        return DECREE_NOMEM;
    for (size_t i = 0; i < feed->previous.count; i++)
        feed->places[feed->previous.sums[i] % feed->place_count] = (uint32_t)i;
    feed->source = source;
    feed->stream = EXTRAS_REGISTERS;
    feed->bytes = feed->present.count = feed->old_first = 0;
    feed->opened = source->open(source->context);
    return feed->opened != nullptr ? 0 : DECREE_NOMEM;
}

static void chunks_close_source(struct extras_feed *feed)
{
    if (feed->opened != nullptr)
        feed->source->close(feed->opened);
    feed->opened = nullptr;
}

static void chunks_end_stream(struct extras_feed *feed, struct byte_buffer *out)
{
    struct chunk_sums spare = feed->previous;

    if (feed->chunk_size > 0)
        chunks_cut(feed, out);
    chunks_end_old(feed, out);
    chunks_add_entry(out, CHUNKS_END, 0, 0);
    if (feed->stream == EXTRAS_REGISTERS) {
        feed->stream = EXTRAS_LOG;
        return;
    }
    feed->previous = feed->present;
    feed->present = spare;
    chunks_close_source(feed);
}

int extras_feed_fill(struct extras_feed *feed, struct byte_buffer *out)
{
    uint8_t slice[CHUNK_SLICE_BYTES];
    size_t size = 0;
    int state = feed->source->read(feed->opened, feed->stream, slice, sizeof(slice), &size);

    if (state < 0 || state == EXTRAS_WAITS)
        return state;
    if (!extras_are_confirmed(feed->source, feed->opened)) {
        chunks_close_source(feed);
        return 0;
    }
    chunks_take(feed, slice, size, out);
    if (state == 0)
        chunks_end_stream(feed, out);
    if (out->failed)
        return DECREE_NOMEM;
    return feed->opened != nullptr ? EXTRAS_MORE : 0;
}

void extras_feed_release(struct extras_feed *feed)
{
    chunks_close_source(feed);
    free(feed->previous.sums);
    free(feed->present.sums);
    free(feed->places);
    *feed = (struct extras_feed){};
}

/* ---- replaying ---- */

bool extras_have_news(struct kv_bytes entries)
{
    struct reader reader;

    reader_init(&reader, entries.data, entries.size);
    while (!reader.failed && reader_left(&reader) > 0) {
        unsigned kind = read_u8(&reader);

        if (kind == CHUNKS_NEW)
            return true;
        for (unsigned i = 0; kind == CHUNKS_OLD && i < 2; i++)
            (void)read_varint(&reader);
    }
    return false;
}

void extras_replay_restart(struct extras_replay *replay)
{
    replay->next.count = 0;
    replay->is_in_log = false;
}

static bool chunks_append(struct chunk_list *list, const size_t *chunks, size_t count)
{
    if (!ARRAY_RESERVE(list->chunks, list->capacity, list->count + count, 16))
        return false;
    memcpy(list->chunks + list->count, chunks, count * sizeof(*chunks));
    list->count += count;
    return true;
}

static void chunks_replay_end(struct extras_replay *replay, int64_t time_ms)
{
    struct chunk_list spare = replay->complete;

    if (!replay->is_in_log) {
        replay->next.registers_count = replay->next.count;
        replay->is_in_log = true;
        return;
    }
    replay->complete = replay->next;
    replay->next = spare;
    replay->time_ms = time_ms > 0 ? time_ms : 1;
    extras_replay_restart(replay);
}

static const char *chunks_replay_entry(struct extras_replay *replay, struct reader *reader,
                                       int64_t time_ms)
{
    static const char WRONG[] = "a copy of the registers and the ordered log cannot be read";
    static const char LARGE[] = "there is no memory for the registers and the ordered log";
    size_t offset = replay->pool.size, had = replay->complete.count;
    unsigned kind = read_u8(reader);
    const uint8_t *begin = reader->at;
    uint64_t first, count;

    if (kind == CHUNKS_END) {
        chunks_replay_end(replay, time_ms);
        return nullptr;
    }
    if (kind == CHUNKS_NEW) {
        count = read_sized_bytes(reader).size;
        if (count == 0 || count > EXTRAS_CHUNK_BYTES_MAX)
            return WRONG;
        byte_buffer_append(&replay->pool, begin, (size_t)(reader->at - begin));
        return !replay->pool.failed && chunks_append(&replay->next, &offset, 1) ? nullptr : LARGE;
    }
    first = read_varint(reader);
    count = read_varint(reader);
    if (kind != CHUNKS_OLD || reader->failed || count == 0 || first > had || count > had - first ||
        replay->next.count + count > CHUNKS_MAX)
        return WRONG;
    return chunks_append(&replay->next, replay->complete.chunks + first, (size_t)count) ? nullptr
                                                                                        : LARGE;
}

const char *extras_replay_add(struct extras_replay *replay, struct kv_bytes entries,
                              int64_t time_ms)
{
    const char *fault = nullptr;
    struct reader reader;

    reader_init(&reader, entries.data, entries.size);
    while (fault == nullptr && reader_left(&reader) > 0)
        fault = chunks_replay_entry(replay, &reader, time_ms);
    return fault;
}

void extras_replay_write(const struct extras_replay *replay, enum extras_stream stream,
                         struct byte_buffer *out)
{
    const struct chunk_list *list = &replay->complete;
    size_t end = stream == EXTRAS_REGISTERS ? list->registers_count : list->count;

    for (size_t i = stream == EXTRAS_REGISTERS ? 0 : list->registers_count; i < end; i++) {
        struct kv_bytes chunk;
        struct reader reader;

        reader_init(&reader, replay->pool.data + list->chunks[i],
                    replay->pool.size - list->chunks[i]);
        chunk = read_sized_bytes(&reader);
        byte_buffer_append(out, chunk.data, chunk.size);
    }
}

void extras_replay_release(struct extras_replay *replay)
{
    byte_buffer_release(&replay->pool);
    free(replay->complete.chunks);
    free(replay->next.chunks);
    *replay = (struct extras_replay){};
}
