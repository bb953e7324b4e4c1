/* SPDX-License-Identifier: MIT */
/* snapshot_write.c -- writes a snapshot. It walks over the records twice, the first time only to
 * measure the size.
 *
 * Both walks make the same chunks. The first adds up their sizes, and the second fills them, one at
 * a time. Only the index shows whether a record from before the compaction is still needed. Each
 * walk looks that up again, because discarded records may vanish between the walks, when a slab
 * moves to a file.
 */
#include <stdlib.h>

#include "array.h"
#include "kv_inside.h"
#include "snapshot_format.h"

#define VISITS_PER_CALL 1024u
#define SINKS_PER_CALL 256u /* Each of these steps of sorting may miss the cache ten times. */
/* A walk prefetches the bytes that lie this far after a record, because the processor's own
 * prefetching stops at the end of each page. */
#define BYTES_AHEAD 2048u
#define CACHE_LINE_BYTES 64u

struct chunk {
    uint8_t *data; /* head and entries */
    size_t capacity;
    size_t size, sent; /* the size with the head, and how much of it was read */
    uint64_t entries;  /* the size of the entries; also counted while measuring */
    uint32_t count;
};

struct snapshot_writer {
    const struct kv *kv;
    struct snapshot_header header;
    bool measured, failed;
    bool is_bare; /* the snapshot has no records */
    /* A copy of the leases. Measuring sorts it, with the least id last. */
    struct snapshot_lease *leases;
    struct lease_walk *lease_walk; /* fills that copy */
    uint64_t lease_count, leases_unheaped, leases_unsorted;
    uint8_t *small; /* the entries of the members, then those of the alarms */
    size_t members_bytes, small_bytes;
    struct snapshot_auth auth;
    size_t auth_added; /* the bytes of `auth` that this walk has added */

    enum snapshot_kind kind; /* the kind of the next entries */
    uint64_t position;       /* the position of the next record in the store */
    int64_t last_main;
    struct chunk chunk;
    uint64_t checksum; /* the checksum of the previous chunk */
    uint64_t made;     /* the size of the header and of all chunks so far */
    uint64_t read;     /* the bytes that snapshot_writer_read() has returned */
};

/* ---- what is copied at the beginning ---- */

static void swap_leases(struct snapshot_lease *a, struct snapshot_lease *b)
{
    struct snapshot_lease other = *a;

    *a = *b;
    *b = other;
}

static void heap_sink(struct snapshot_lease *heap, uint64_t count, uint64_t at)
{
    uint64_t least = at;

    for (;;) {
        for (uint64_t child = 2 * at + 1; child <= 2 * at + 2 && child < count; child++)
            if (heap[child].id < heap[least].id)
                least = child;
        if (least == at)
            return;
        swap_leases(&heap[at], &heap[least]);
        at = least;
    }
}

static void copy_lease(void *context, const struct kv_lease *lease)
{
    struct snapshot_writer *writer = context;

    assert(writer->lease_count < writer->header.lease_count);
    writer->leases[writer->lease_count++] = (struct snapshot_lease){lease->id, lease->granted,
                                                                    lease->remaining, lease->stamp};
}

static bool begin_to_copy_leases(struct snapshot_writer *writer)
{
    size_t count = writer->kv->leases.table.count;

    writer->header.lease_count = count;
    writer->leases_unheaped = count / 2;
    writer->leases_unsorted = count;
    writer->leases = malloc((count + 1) * sizeof(writer->leases[0]));
    writer->lease_walk = kv_lease_walk(writer->kv, copy_lease, writer);
    return writer->leases != NULL && writer->lease_walk != NULL;
}

/* Does a slice of the heapsort of the copied leases. Returns true if there is more to do. */
static bool sort_some(struct snapshot_writer *writer)
{
    unsigned left = SINKS_PER_CALL;

    for (; writer->leases_unheaped > 0 && left > 0; left--)
        heap_sink(writer->leases, writer->leases_unsorted, --writer->leases_unheaped);
    for (; writer->leases_unsorted > 0 && left > 0; left--) {
        swap_leases(&writer->leases[0], &writer->leases[--writer->leases_unsorted]);
        heap_sink(writer->leases, writer->leases_unsorted, 0);
    }
    return writer->leases_unsorted > 0;
}

static struct command command_of(const struct kv_member *member)
{
    struct command command = {.op = COMMAND_MEMBER};

    command.u.member = (struct command_member){.id = member->id,
                                               .name = member->name,
                                               .urls = member->urls,
                                               .url_count = member->url_count};
    return command;
}

static void write_small(struct snapshot_writer *writer, struct writer *to)
{
    size_t count;
    const struct kv_member *members = kv_members(writer->kv, &count);
    const struct kv_alarm *alarms;

    for (size_t i = 0; i < count; i++) {
        struct command command = command_of(&members[i]);
        size_t size = command_size(&command);
        uint8_t *space;

        write_varint(to, size);
        space = write_space(to, size);
        if (space != NULL)
            command_encode(&command, space, size);
    }
    writer->header.member_count = count;
    writer->members_bytes = (size_t)(to->at - writer->small);
    alarms = kv_alarms(writer->kv, &count);
    for (size_t i = 0; i < count; i++) {
        write_u64(to, alarms[i].member);
        write_u8(to, (uint8_t)alarms[i].type);
    }
    writer->header.alarm_count = count;
}

static bool copy_small(struct snapshot_writer *writer)
{
    size_t member_count, alarm_count, bytes = 1;
    const struct kv_member *members = kv_members(writer->kv, &member_count);
    struct writer to;

    (void)kv_alarms(writer->kv, &alarm_count);
    for (size_t i = 0; i < member_count; i++) {
        struct command command = command_of(&members[i]);

        bytes += VARINT_BYTES_MAX + command_size(&command);
    }
    bytes += alarm_count * SNAPSHOT_ALARM_BYTES;
    writer->small = malloc(bytes);
    if (writer->small == NULL)
        return false;
    writer_init(&to, writer->small, bytes);
    write_small(writer, &to);
    assert(!to.failed);
    writer->small_bytes = (size_t)(to.at - writer->small);
    return true;
}

/* ---- the chunk that is being made ---- */

/* Returns room for `size` more bytes, or NULL without memory. */
static uint8_t *chunk_room(struct chunk *chunk, size_t size)
{
    size_t needed = SNAPSHOT_CHUNK_HEAD_BYTES + (size_t)chunk->entries + size;

    if (needed > chunk->capacity) {
        size_t capacity = needed < 2 * SNAPSHOT_CHUNK_BYTES ? 2 * SNAPSHOT_CHUNK_BYTES : needed;
        uint8_t *data = realloc(chunk->data, capacity);

        if (data == NULL)
            return NULL;
        chunk->data = data;
        chunk->capacity = capacity;
    }
    return chunk->data + SNAPSHOT_CHUNK_HEAD_BYTES + chunk->entries;
}

/* Counts entries that have `size` bytes in all. Returns where to write them. Returns NULL while the
 * snapshot's size is only being measured, and when out of memory. */
static uint8_t *add_entries(struct snapshot_writer *writer, uint32_t count, size_t size)
{
    uint8_t *room = NULL;

    if (writer->measured) {
        room = chunk_room(&writer->chunk, size);
        writer->failed = writer->failed || room == NULL;
    }
    writer->chunk.entries += size;
    writer->chunk.count += count;
    return room;
}

static void close_chunk(struct snapshot_writer *writer)
{
    struct chunk *chunk = &writer->chunk;

    if (chunk->count == 0)
        return;
    writer->made += SNAPSHOT_CHUNK_HEAD_BYTES + chunk->entries;
    if (writer->measured && !writer->failed) {
        snapshot_chunk_write(chunk->data, (uint32_t)chunk->entries, chunk->count, writer->kind,
                             writer->checksum);
        writer->checksum = snapshot_chunk_checksum(chunk->data, writer->checksum);
        chunk->size = SNAPSHOT_CHUNK_HEAD_BYTES + (size_t)chunk->entries;
        chunk->sent = 0;
    }
    chunk->entries = chunk->count = 0;
}

static bool chunk_is_full(const struct snapshot_writer *writer)
{
    return writer->chunk.entries >= SNAPSHOT_CHUNK_BYTES;
}

/* ---- the kinds; each adds to the chunk until it is full, and says whether there is more ---- */

static bool add_small(struct snapshot_writer *writer, size_t from, size_t to, uint64_t count)
{
    uint8_t *room = count > 0 ? add_entries(writer, (uint32_t)count, to - from) : NULL;

    if (room != NULL)
        memcpy(room, writer->small + from, to - from);
    return false;
}

static bool add_auth(struct snapshot_writer *writer, uint32_t *visits)
{
    for (; *visits > 0 && writer->auth_added < writer->auth.size && !chunk_is_full(writer);
         --*visits) {
        const uint8_t *entry = writer->auth.data + writer->auth_added;
        size_t size = snapshot_auth_entry_size(entry);
        uint8_t *room = add_entries(writer, 1, size);

        if (room != NULL)
            memcpy(room, entry, size);
        writer->auth_added += size;
    }
    return writer->auth_added < writer->auth.size;
}

/* Fills an empty chunk. All leases have one size, so measuring does not visit them. */
static bool add_leases(struct snapshot_writer *writer)
{
    size_t most = (SNAPSHOT_CHUNK_BYTES + SNAPSHOT_LEASE_BYTES - 1) / SNAPSHOT_LEASE_BYTES;
    size_t count = writer->lease_count < most ? (size_t)writer->lease_count : most;
    uint8_t *room = count > 0 ? add_entries(writer, (uint32_t)count, count * SNAPSHOT_LEASE_BYTES)
                              : NULL;
    struct writer to;

    if (room != NULL) {
        writer_init(&to, room, count * SNAPSHOT_LEASE_BYTES);
        for (size_t i = 1; i <= count; i++)
            snapshot_lease_write(&to, &writer->leases[writer->lease_count - i]);
    }
    writer->lease_count -= count;
    return writer->lease_count > 0;
}

static bool is_needed(const struct snapshot_writer *writer, const struct record *record,
                      uint64_t position)
{
    return record->revision.main > writer->header.compacted ||
           kv_is_needed(writer->kv, record->key, position, writer->header.compacted);
}

static void add_record(struct snapshot_writer *writer, const struct record *record)
{
    size_t size = snapshot_record_size(record, writer->last_main);
    uint8_t *room = add_entries(writer, 1, size);
    struct writer to;

    if (room != NULL) {
        writer_init(&to, room, size);
        snapshot_record_write(&to, record, writer->last_main);
        assert(!to.failed && to.at == to.end);
    }
    writer->last_main = record->revision.main;
    if (!writer->measured)
        writer->header.record_count++;
}

/* Reads the next record that existed when the snapshot began. Returns false at the end. */
static bool next_record(struct snapshot_writer *writer, struct slab_item *ret_item,
                        uint64_t *ret_position)
{
    return store_next_item(&writer->kv->store, &writer->position, ret_item, ret_position) &&
           ret_item->record.revision.main <= writer->header.revision;
}

static void prefetch_after(struct kv_bytes bytes)
{
    for (size_t at = 0; at < bytes.size && at < BYTES_AHEAD; at += CACHE_LINE_BYTES)
        __builtin_prefetch((const void *)((uintptr_t)bytes.data + BYTES_AHEAD + at));
}

static bool add_records(struct snapshot_writer *writer, uint32_t *visits)
{
    for (; *visits > 0 && !chunk_is_full(writer) && !writer->failed; --*visits) {
        struct slab_item item;
        uint64_t position;

        if (!next_record(writer, &item, &position))
            return false;
        prefetch_after(item.record.key);
        if (!is_needed(writer, &item.record, position))
            continue;
        if (writer->measured) {
            prefetch_after(item.record.value);
            (void)store_check_item(&writer->kv->store, position, &item);
        }
        add_record(writer, &item.record);
    }
    return true;
}

static bool add_end(struct snapshot_writer *writer)
{
    uint32_t size = snapshot_padding(writer->made);
    uint8_t *room = add_entries(writer, 1, size);

    if (room != NULL && size > 0)
        memset(room, 0, size);
    return false;
}

static bool add_some(struct snapshot_writer *writer, uint32_t *visits)
{
    switch (writer->kind) {
    case SNAPSHOT_AUTH:
        return add_auth(writer, visits);
    case SNAPSHOT_MEMBERS:
        return add_small(writer, 0, writer->members_bytes, writer->header.member_count);
    case SNAPSHOT_ALARMS:
        return add_small(writer, writer->members_bytes, writer->small_bytes,
                         writer->header.alarm_count);
    case SNAPSHOT_LEASES:
        return add_leases(writer);
    case SNAPSHOT_RECORDS:
        return !writer->is_bare && add_records(writer, visits);
    case SNAPSHOT_END:
        return add_end(writer);
    }
    return false;
}

/* Adds entries until the chunk is closed, or *visits is used up. Returns false after the last
 * chunk, or when out of memory. */
static bool make_chunk(struct snapshot_writer *writer, uint32_t *visits)
{
    uint64_t before = writer->made;

    while (writer->kind <= SNAPSHOT_END && writer->made == before && *visits > 0 &&
           !writer->failed) {
        bool more = add_some(writer, visits);

        if (!more || chunk_is_full(writer))
            close_chunk(writer);
        if (!more)
            writer->kind++;
    }
    return writer->kind <= SNAPSHOT_END && !writer->failed;
}

/* ---- the whole ---- */

static void begin_walk(struct snapshot_writer *writer)
{
    writer->kind = SNAPSHOT_AUTH;
    writer->auth_added = 0;
    writer->position = 0;
    writer->last_main = 0;
    writer->made = SNAPSHOT_HEADER_BYTES;
}

struct snapshot_writer *snapshot_writer_new(const struct kv *kv)
{
    struct snapshot_writer *writer = calloc(1, sizeof(*writer));

    if (writer == NULL)
        return NULL;
    writer->kv = kv;
    kv_pin(kv);
    writer->header = (struct snapshot_header){.revision = kv->revision,
                                              .compacted = kv->compacted,
                                              .lease_stamp = kv->lease_stamp,
                                              .leases_begun = kv->leases_begun,
                                              .auth_revision = kv->accounts.revision,
                                              .keyless = kv->keyless,
                                              .leapt_from = kv->leapt_from};
    if (!begin_to_copy_leases(writer) || !copy_small(writer) ||
        !snapshot_auth_copy(kv, &writer->auth)) {
        snapshot_writer_free(writer);
        return NULL;
    }
    writer->header.auth_count = writer->auth.count;
    begin_walk(writer);
    return writer;
}

struct snapshot_writer *snapshot_writer_new_bare(const struct kv *kv)
{
    struct snapshot_writer *writer = snapshot_writer_new(kv);

    if (writer != NULL)
        writer->is_bare = true;
    return writer;
}

void snapshot_writer_free(struct snapshot_writer *writer)
{
    if (writer == NULL)
        return;
    kv_unpin(writer->kv);
    lease_walk_free(writer->lease_walk);
    free(writer->leases);
    free(writer->small);
    free(writer->auth.data);
    free(writer->chunk.data);
    free(writer);
}

/* Ends the pass that measures the snapshot, and begins the pass that writes it, header first. */
static void begin_reading(struct snapshot_writer *writer)
{
    uint8_t *data = chunk_room(&writer->chunk, SNAPSHOT_HEADER_BYTES);

    writer->header.bytes = writer->made;
    writer->measured = true;
    writer->lease_count = writer->header.lease_count;
    begin_walk(writer);
    if (data == NULL) {
        writer->failed = true;
        return;
    }
    snapshot_header_write(&writer->header, writer->chunk.data);
    writer->checksum = snapshot_header_checksum(writer->chunk.data);
    writer->chunk.size = SNAPSHOT_HEADER_BYTES;
}

bool snapshot_writer_measure(struct snapshot_writer *writer)
{
    uint32_t visits = VISITS_PER_CALL;

    if (!kv_settle(writer->kv, writer->header.revision) || lease_walk_some(writer->lease_walk) ||
        sort_some(writer))
        return true;
    while (!writer->measured && visits > 0)
        if (!make_chunk(writer, &visits))
            begin_reading(writer);
    return !writer->measured;
}

uint64_t snapshot_writer_left(const struct snapshot_writer *writer)
{
    assert(writer->measured);
    return writer->header.bytes - writer->read;
}

bool snapshot_writer_read(struct snapshot_writer *writer, uint8_t *data, size_t size,
                          size_t *ret_size)
{
    struct chunk *chunk = &writer->chunk;
    uint32_t visits = VISITS_PER_CALL;
    size_t done = 0;

    assert(writer->measured);
    while (done < size && !writer->failed) {
        size_t part = chunk->size - chunk->sent;

        part = part < size - done ? part : size - done;
        if (part > 0)
            memcpy(data + done, chunk->data + chunk->sent, part);
        chunk->sent += part;
        done += part;
        if (done < size && (visits == 0 || !make_chunk(writer, &visits)) &&
            chunk->sent == chunk->size)
            break;
    }
    writer->read += done;
    assert(writer->read <= writer->header.bytes);
    *ret_size = done;
    return !writer->failed;
}
