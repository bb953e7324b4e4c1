/* SPDX-License-Identifier: MIT */
/* delta_write.c -- writes the parts of a delta (delta.h) in their order, at most one chunk at a
 * time.
 */
#include "byte_buffer.h"
#include "checksum.h"
#include "delta_inside.h"
#include "kv_extension.h"
#include "snapshot_format.h"

#define RUN_BYTES_MAX (3u * VARINT_BYTES_MAX)

enum delta_phase { PHASE_SUM = 1, PHASE_REST, PHASE_KEPT, PHASE_RECORDS, PHASE_END, PHASE_DONE };

struct delta_writer {
    const struct kv *kv;
    enum delta_phase phase;
    int64_t base;                 /* the receiver's revision */
    struct snapshot_writer *rest; /* writes the snapshot without records; NULL when that is done */
    /* The checksum of the records. It also holds the revision and the compacted revision of the
     * state that the delta leads to. */
    struct delta_sum sum;
    struct delta_walk walk;
    /* consecutive revisions of kept records, not written yet; the count may be 0 */
    struct delta_run run;
    int64_t last_main; /* the last main revision of the previous run */
    struct byte_buffer chunk;
    /* `ready` is the size of a complete chunk, or 0. `sent` is how much of it the reader has
     * got. */
    size_t ready, sent;
};

bool delta_base_of(const struct kv *kv, struct delta_base *ret_base)
{
    uint8_t *section;
    size_t size;

    if (kv->store.record_count == 0 || kv->is_incomplete || kv->forgotten != kv->compacted ||
        kv->custody.holds_history || kv->custody.is_in_transit ||
        (section = kv_extension_section(kv, &size)) == NULL)
        return false;
    *ret_base = (struct delta_base){kv->revision, kv->compacted, checksum(section, size, 0)};
    free(section);
    return true;
}

bool delta_can_write(const struct kv *kv, const struct delta_base *base)
{
    struct delta_base own;

    return delta_base_of(kv, &own) && base->extension == own.extension && base->revision >= 1 &&
           base->revision <= own.revision && base->compacted <= own.compacted;
}

/* Estimates the size of a delta since this revision. The slab that contains the revision counts in
 * full. */
uint64_t delta_bytes(const struct kv *kv, int64_t revision)
{
    uint64_t bytes = kv->leases.table.count * SNAPSHOT_LEASE_BYTES;

    for (uint32_t i = store_horizon(&kv->store, revision).slab; i < kv->store.slab_count; i++)
        bytes += kv->store.slabs[i].used - kv->store.slabs[i].waste;
    return bytes;
}

struct delta_writer *delta_writer_new(const struct kv *kv, const struct delta_base *base)
{
    struct delta_writer *writer = calloc(1, sizeof(*writer));

    if (writer == NULL)
        return NULL;
    kv_pin(kv);
    *writer = (struct delta_writer){
        .kv = kv, .phase = PHASE_SUM, .base = base->revision, .rest = snapshot_writer_new_bare(kv)};
    delta_sum_init(&writer->sum, kv, kv->compacted);
    if (writer->rest != NULL)
        return writer;
    delta_writer_free(writer);
    return NULL;
}

void delta_writer_free(struct delta_writer *writer)
{
    if (writer == NULL)
        return;
    kv_unpin(writer->kv);
    snapshot_writer_free(writer->rest);
    byte_buffer_release(&writer->chunk);
    free(writer);
}

/* ---- chunks ---- */

/* Reserves `size` more bytes in the chunk. Returns NULL when out of memory. */
static uint8_t *chunk_reserve(struct delta_writer *writer, size_t size)
{
    static const uint8_t head[DELTA_HEAD_BYTES];

    if (writer->chunk.size == 0)
        byte_buffer_append(&writer->chunk, head, sizeof(head));
    return byte_buffer_reserve(&writer->chunk, size);
}

static void chunk_complete(struct delta_writer *writer, enum delta_kind kind)
{
    struct writer head;

    if (writer->chunk.size <= DELTA_HEAD_BYTES || writer->chunk.failed)
        return;
    writer_init(&head, writer->chunk.data, DELTA_HEAD_BYTES);
    write_u8(&head, (uint8_t)kind);
    write_u32(&head, (uint32_t)(writer->chunk.size - DELTA_HEAD_BYTES));
    writer->ready = writer->chunk.size;
}

/* ---- phases: each does a slice, and returns true if there is more of it ---- */

static bool write_rest(struct delta_writer *writer)
{
    uint8_t *dest = chunk_reserve(writer, DELTA_CHUNK_BYTES);
    size_t size = 0;

    if (dest == NULL || !snapshot_writer_read(writer->rest, dest, DELTA_CHUNK_BYTES, &size))
        writer->chunk.failed = true;
    byte_buffer_grew(&writer->chunk, size);
    chunk_complete(writer, DELTA_REST);
    if (snapshot_writer_left(writer->rest) > 0)
        return true;
    snapshot_writer_free(writer->rest);
    writer->rest = NULL;
    return false;
}

static bool writer_keeps(const struct delta_writer *writer)
{
    const struct delta_walk *walk = &writer->walk;
    int64_t compacted = writer->sum.compacted;

    return walk->record.revision.main > compacted ||
           (writer->sum.untrimmed > compacted &&
            !store_may_be_waste(&writer->kv->store, walk->place)) ||
           kv_is_needed(writer->kv, walk->record.key, walk->place, compacted);
}

static void write_run(struct delta_writer *writer)
{
    const struct delta_run *run = &writer->run;
    bool is_plain = run->count == 1 && run->first.sub == 0;
    uint8_t *dest = run->count > 0 ? chunk_reserve(writer, RUN_BYTES_MAX) : NULL;
    struct writer out;

    if (dest == NULL)
        return;
    writer_init(&out, dest, RUN_BYTES_MAX);
    write_varint(&out, (uint64_t)(run->first.main - writer->last_main) << 1 | (is_plain ? 0u : 1u));
    if (!is_plain) {
        write_varint(&out, (uint64_t)run->first.sub);
        write_varint(&out, run->count << 1 | (run->rises_in_sub ? 1u : 0u));
    }
    byte_buffer_grew(&writer->chunk, (size_t)(out.at - dest));
    writer->last_main = delta_run_last(run).main;
}

static void add_to_run(struct delta_writer *writer, struct revision revision)
{
    struct delta_run *run = &writer->run;
    struct delta_run longer = {run->first, run->count + 1,
                               run->count == 1 ? revision.main == run->first.main
                                               : run->rises_in_sub};

    if (run->count > 0 && revision_compare(delta_run_last(&longer), revision) == 0) {
        *run = longer;
        return;
    }
    write_run(writer);
    *run = (struct delta_run){.first = revision, .count = 1};
}

static bool write_kept(struct delta_writer *writer)
{
    bool has_more = writer->sum.compacted > writer->base;

    for (uint32_t i = 0; has_more && i < writer->kv->keys_per_step; i++) {
        has_more = delta_walk_next(&writer->walk, writer->kv, writer->base);
        if (has_more && writer_keeps(writer))
            add_to_run(writer, writer->walk.record.revision);
    }
    if (!has_more) {
        write_run(writer);
        writer->walk.next = store_seek(&writer->kv->store, writer->base + 1);
    }
    if (!has_more || writer->chunk.size >= DELTA_CHUNK_BYTES)
        chunk_complete(writer, DELTA_KEPT);
    return has_more;
}

/* Appends the walk's record to the chunk. The delta fails if the value is damaged. */
static void write_record(struct delta_writer *writer)
{
    struct record *record = &writer->walk.record;
    uint8_t *dest = chunk_reserve(writer,
                                  RECORD_HEAD_BYTES_MAX + record->key.size + record->value.size);

    if (dest == NULL || !store_read_value_on(&writer->kv->store, writer->walk.place, record))
        writer->chunk.failed = true;
    else
        byte_buffer_grew(&writer->chunk, (size_t)(kv_record_write(dest, record) - dest));
}

static bool write_records(struct delta_writer *writer)
{
    bool has_more = true;

    for (uint32_t i = 0; i < writer->kv->keys_per_step && writer->chunk.size < DELTA_CHUNK_BYTES;
         i++) {
        has_more = delta_walk_next(&writer->walk, writer->kv, writer->sum.revision);
        if (!has_more)
            break;
        if (writer_keeps(writer))
            write_record(writer);
    }
    chunk_complete(writer, DELTA_RECORDS);
    return has_more;
}

static bool write_end(struct delta_writer *writer)
{
    uint8_t *dest = chunk_reserve(writer, sizeof(uint64_t));
    struct writer out;

    if (dest == NULL)
        return true;
    writer_init(&out, dest, sizeof(uint64_t));
    write_u64(&out, writer->sum.sum);
    byte_buffer_grew(&writer->chunk, sizeof(uint64_t));
    chunk_complete(writer, DELTA_END);
    return false;
}

static bool work_on_phase(struct delta_writer *writer)
{
    switch (writer->phase) {
    case PHASE_SUM:
        return snapshot_writer_measure(writer->rest) || delta_sum_some(&writer->sum, writer->kv);
    case PHASE_REST:
        return write_rest(writer);
    case PHASE_KEPT:
        return write_kept(writer);
    case PHASE_RECORDS:
        return write_records(writer);
    case PHASE_END:
        return write_end(writer);
    case PHASE_DONE:
        break;
    }
    return true;
}

bool delta_writer_is_done(const struct delta_writer *writer)
{
    return writer->phase == PHASE_DONE && writer->ready == 0;
}

/* To bound its time, a call usually does only one slice of work. It goes on to another slice
 * only if the last one has filled a whole chunk. */
bool delta_writer_read(struct delta_writer *writer, uint8_t *data, size_t size, size_t *ret_size)
{
    bool has_time = true;

    *ret_size = 0;
    while (*ret_size < size && !writer->chunk.failed && (has_time || writer->ready > 0)) {
        size_t part = writer->ready - writer->sent;

        if (writer->ready == 0) {
            if (!work_on_phase(writer))
                writer->phase++;
            has_time = writer->ready >= DELTA_CHUNK_BYTES;
            continue;
        }
        part = part < size - *ret_size ? part : size - *ret_size;
        memcpy(data + *ret_size, writer->chunk.data + writer->sent, part);
        *ret_size += part;
        writer->sent += part;
        if (writer->sent < writer->ready)
            break;
        byte_buffer_reset(&writer->chunk, 4 * DELTA_CHUNK_BYTES);
        writer->ready = writer->sent = 0;
    }
    return !writer->chunk.failed;
}
