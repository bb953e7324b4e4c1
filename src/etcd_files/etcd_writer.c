/* SPDX-License-Identifier: MIT */
/* etcd_writer.c -- writes a store as a database of etcd; see etcd_writer.h. One pass measures the
 * file and a second one writes it. Both go through the same stages, an entry at a time. */
#include "etcd_writer.h"

#include <stdlib.h>

#include "bolt_writer.h"
#include "etcd_history.h"
#include "etcd_small.h"
#include "protobuf_wire.h"

#define WORK_PER_CALL 512u /* One call writes at most this many entries. */
/* The size of a key that is a number. Only the small buckets and the bucket `key` have other
 * keys. */
#define NUMBER_BYTES 8u
/* The ordered log and the registers are stored in chunks of this size, which fill one leaf each. */
#define CHUNK_BYTES (BOLT_LEAF_BYTES - 2 * BOLT_HEAD_BYTES - NUMBER_BYTES)
#define CHUNK_WORK 256u

/* The parts of the file, in the order of writing. The registers come last, because the member may
 * wait for its peers to confirm them. */
enum stage {
    STAGE_SMALL = 1,
    STAGE_HISTORY,
    STAGE_LEASES,
    STAGE_REMAINING,
    STAGE_CLUSTER,
    STAGE_LOG,
    STAGE_REGISTERS,
    STAGE_END,
    STAGE_OVER
};

struct copied_lease {
    uint64_t id; /* unsigned, so that negative ids sort last */
    int64_t granted, remaining;
};

struct etcd_writer {
    struct bolt_writer *bolt;
    struct kv_walk start;
    struct byte_buffer small;
    struct copied_lease *leases;
    struct lease_walk *lease_walk; /* fills that copy */
    size_t lease_count;
    size_t unheaped, unsorted; /* the progress of the heapsort of the leases */
    const struct extras_source *extras;
    void *opened;      /* what the extras' open() has returned, or NULL */
    uint64_t identity; /* 0 if the file does not name its cluster */
    bool is_measured;
    uint64_t left;

    /* ---- how far the present pass has come ---- */
    enum stage stage;
    uint64_t count; /* the number of entries that this stage has added so far */
    struct reader small_place;
    struct etcd_history history;
    size_t lease_place;
    struct etcd_entry entry; /* the entry that is being written, in any stage */
    size_t entry_left;       /* the remaining bytes of its value */
    size_t chunk_filled;
    /* the key of the next entry, followed by its value */
    uint8_t chunk[NUMBER_BYTES + CHUNK_BYTES];
};

/* ---- the copy of the leases ---- */

static void keep_lease(void *context, const struct kv_lease *lease)
{
    struct etcd_writer *writer = context;

    writer->leases[writer->lease_count++] = (struct copied_lease){(uint64_t)lease->id,
                                                                  lease->granted, lease->remaining};
}

static bool begin_lease_copy(struct etcd_writer *writer, const struct kv *kv)
{
    struct kv_stats stats;

    kv_stats(kv, &stats);
    writer->unsorted = (size_t)stats.leases;
    writer->unheaped = writer->unsorted / 2;
    writer->leases = malloc((writer->unsorted + 1) * sizeof(writer->leases[0]));
    writer->lease_walk = kv_lease_walk(kv, keep_lease, writer);
    return writer->leases != NULL && writer->lease_walk != NULL;
}

static void sink_lease(struct copied_lease *heap, size_t count, size_t at)
{
    struct copied_lease sinking = heap[at];

    for (size_t child; (child = 2 * at + 1) < count; at = child) {
        child += child + 1 < count && heap[child + 1].id > heap[child].id;
        if (heap[child].id <= sinking.id)
            break;
        heap[at] = heap[child];
    }
    heap[at] = sinking;
}

/* Does a slice of the heapsort of the leases, and returns true when they are sorted. With a million
 * leases, qsort() would block the event loop for 0.1 s. */
static bool sort_some_leases(struct etcd_writer *writer)
{
    struct copied_lease *heap = writer->leases;

    for (unsigned i = 0; i < WORK_PER_CALL && writer->unsorted > 1; i++) {
        struct copied_lease highest = heap[0];

        if (writer->unheaped > 0) {
            sink_lease(heap, writer->unsorted, --writer->unheaped);
            continue;
        }
        heap[0] = heap[--writer->unsorted];
        heap[writer->unsorted] = highest;
        sink_lease(heap, writer->unsorted, 0);
    }
    return writer->unsorted <= 1;
}

/* ---- the stages; each function adds an entry at most ---- */

static void add_entry(struct etcd_writer *writer)
{
    const struct etcd_entry *entry = &writer->entry;

    bolt_writer_add(writer->bolt, (struct kv_bytes){entry->parts[0].data, entry->key_bytes},
                    entry->bytes - entry->key_bytes);
    writer->entry_left = writer->is_measured ? entry->bytes - entry->key_bytes : 0;
    writer->count++;
}

/* Adds an entry whose key and value follow each other in `bytes`. */
static void add_plain_entry(struct etcd_writer *writer, struct kv_bytes bytes, size_t key_bytes)
{
    writer->entry.parts[0] = bytes;
    writer->entry.key_bytes = key_bytes;
    writer->entry.bytes = bytes.size;
    add_entry(writer);
}

/* Adds an entry with `number` as its key, and the value in writer->chunk. If `own_bucket` is not
 * NULL, that bucket is begun before the stage's first entry. So a bucket without entries is left
 * out of the file. */
static void add_chunk(struct etcd_writer *writer, const char *own_bucket, uint64_t number,
                      size_t value_bytes)
{
    if (own_bucket != NULL && writer->count == 0)
        bolt_writer_bucket(writer->bolt, own_bucket);
    big_endian_write(writer->chunk, number);
    add_plain_entry(writer, (struct kv_bytes){writer->chunk, NUMBER_BYTES + value_bytes},
                    NUMBER_BYTES);
}

static void next_stage(struct etcd_writer *writer)
{
    writer->stage++;
    writer->count = writer->lease_place = 0;
    if (writer->stage == STAGE_HISTORY || writer->stage == STAGE_LEASES)
        bolt_writer_bucket(writer->bolt, writer->stage == STAGE_HISTORY ? "key" : "lease");
}

static void add_small_entry(struct etcd_writer *writer)
{
    struct small_entry small;

    if (!etcd_small_next(&writer->small_place, &small))
        next_stage(writer);
    else if (small.bucket != NULL)
        bolt_writer_bucket(writer->bolt, small.bucket);
    else
        add_plain_entry(writer, small.bytes, small.key_bytes);
}

static void add_change(struct etcd_writer *writer)
{
    const struct kv_pair *pair = &writer->entry.change.pair;

    if (!etcd_history_next(&writer->history, &writer->entry)) {
        next_stage(writer);
    } else if (pair->mod_revision > writer->start.compacted || writer->history.is_at_keyless ||
               kv_walk_is_kept(&writer->history.walk, pair->key)) {
        if (writer->is_measured)
            etcd_history_add_value(&writer->history, &writer->entry);
        add_entry(writer);
    }
}

static void add_lease(struct etcd_writer *writer)
{
    const struct copied_lease *lease = &writer->leases[writer->lease_place];
    uint8_t *value = writer->chunk + NUMBER_BYTES;
    struct writer to;

    if (writer->lease_place++ == writer->lease_count) {
        next_stage(writer);
    } else if (writer->stage == STAGE_LEASES) {
        writer_init(&to, value, CHUNK_BYTES);
        wire_write_int(&to, 1, lease->id);
        wire_write_int(&to, 2, (uint64_t)lease->granted);
        add_chunk(writer, NULL, lease->id, (size_t)(to.at - value));
    } else if (lease->remaining > 0) {
        big_endian_write(value, (uint64_t)lease->remaining);
        add_chunk(writer, EXTRAS_LEASES_BUCKET, lease->id, NUMBER_BYTES);
    }
}

static void add_identity(struct etcd_writer *writer)
{
    if (writer->identity != 0 && writer->count == 0)
        add_chunk(writer, EXTRAS_CLUSTER_BUCKET, writer->identity, 0);
    else
        next_stage(writer);
}

/* Reads the next bytes of the ordered log or the registers into writer->chunk. The chunk becomes
 * an entry only when it is full or the stream ends. So both passes produce the same entries,
 * however many bytes each read returns. Returns 0, EXTRAS_WAITS or an error. */
static int add_of_stream(struct etcd_writer *writer, enum extras_stream stream, const char *bucket)
{
    size_t size = 0;
    int state = writer->opened == NULL
                    ? 0
                    : writer->extras->read(writer->opened, stream,
                                           writer->chunk + NUMBER_BYTES + writer->chunk_filled,
                                           CHUNK_BYTES - writer->chunk_filled, &size);

    if (state < 0 || state == EXTRAS_WAITS)
        return state;
    writer->chunk_filled += size;
    if (writer->chunk_filled == CHUNK_BYTES || (state == 0 && writer->chunk_filled > 0)) {
        add_chunk(writer, bucket, writer->count, writer->chunk_filled);
        writer->chunk_filled = 0;
    }
    if (state == 0)
        next_stage(writer);
    return 0;
}

static void begin_pass(struct etcd_writer *writer)
{
    writer->stage = STAGE_SMALL;
    reader_init(&writer->small_place, writer->small.data, writer->small.size);
    writer->history = (struct etcd_history){.walk = writer->start};
}

static void end_pass(struct etcd_writer *writer)
{
    uint64_t bytes = bolt_writer_end(writer->bolt);

    writer->stage = STAGE_OVER;
    if (writer->is_measured)
        return;
    writer->is_measured = true;
    writer->left = bytes;
    begin_pass(writer);
}

/* Takes the next step of the current stage. Returns 0, EXTRAS_WAITS or an error. */
static int add_next(struct etcd_writer *writer, unsigned *work)
{
    *work += 1;
    switch (writer->stage) {
    case STAGE_SMALL:
        add_small_entry(writer);
        break;
    case STAGE_HISTORY:
        add_change(writer);
        break;
    case STAGE_LEASES:
    case STAGE_REMAINING:
        add_lease(writer);
        break;
    case STAGE_CLUSTER:
        add_identity(writer);
        break;
    case STAGE_LOG:
        *work += CHUNK_WORK;
        return add_of_stream(writer, EXTRAS_LOG, EXTRAS_LOG_BUCKET);
    case STAGE_REGISTERS:
        *work += CHUNK_WORK;
        return add_of_stream(writer, EXTRAS_REGISTERS, EXTRAS_REGISTERS_BUCKET);
    case STAGE_END:
        end_pass(writer);
        break;
    case STAGE_OVER:
        assert(false); /* the second pass has produced fewer bytes than the first */
    }
    return 0;
}

/* ---- the whole file ---- */

struct etcd_writer *etcd_writer_new(const struct kv *kv, const struct extras_source *extras)
{
    struct etcd_writer *writer = calloc(1, sizeof(*writer));

    if (writer == NULL)
        return NULL;
    (void)kv_walk_init(&writer->start, kv, 0);
    kv_pin(kv);
    writer->bolt = bolt_writer_new();
    writer->extras = extras;
    writer->opened = extras != NULL ? extras->open(extras->context) : NULL;
    etcd_small_copy(kv, &writer->small);
    if (writer->bolt == NULL || (extras != NULL && writer->opened == NULL) ||
        writer->small.failed || !begin_lease_copy(writer, kv)) {
        etcd_writer_free(writer);
        return NULL;
    }
    begin_pass(writer);
    return writer;
}

void etcd_writer_free(struct etcd_writer *writer)
{
    if (writer == NULL)
        return;
    if (writer->opened != NULL)
        writer->extras->close(writer->opened);
    kv_unpin(writer->start.kv);
    bolt_writer_free(writer->bolt);
    byte_buffer_release(&writer->small);
    lease_walk_free(writer->lease_walk);
    free(writer->leases);
    free(writer);
}

void etcd_writer_name_cluster(struct etcd_writer *writer, uint64_t identity)
{
    assert(writer->stage == STAGE_SMALL && !writer->is_measured);
    writer->identity = identity;
}

int etcd_writer_measure(struct etcd_writer *writer)
{
    int state = 0;

    if (!kv_walk_is_ready(&writer->start) || lease_walk_some(writer->lease_walk) ||
        !sort_some_leases(writer))
        return EXTRAS_MORE;
    for (unsigned work = 0; state == 0 && work < WORK_PER_CALL && !writer->is_measured;)
        state = add_next(writer, &work);
    return state != 0 || writer->is_measured ? state : EXTRAS_MORE;
}

bool etcd_writer_is_confirmed(const struct etcd_writer *writer)
{
    return extras_are_confirmed(writer->extras, writer->opened);
}

uint64_t etcd_writer_left(const struct etcd_writer *writer)
{
    assert(writer->is_measured);
    return writer->left;
}

static void add_value_part(struct etcd_writer *writer)
{
    struct kv_bytes part = etcd_entry_part(&writer->entry, writer->entry.bytes - writer->entry_left,
                                           BOLT_LEAF_BYTES);

    bolt_writer_value(writer->bolt, part);
    writer->entry_left -= part.size;
}

int etcd_writer_read(struct etcd_writer *writer, uint8_t *data, size_t size, size_t *ret_size)
{
    size_t done = 0;
    int error = 0;

    assert(writer->is_measured);
    size = size < writer->left ? size : (size_t)writer->left;
    /* the value may have moved to a slab file since the last call */
    if (writer->entry_left > 0 && writer->stage == STAGE_HISTORY)
        etcd_history_again(&writer->history, &writer->entry);
    for (unsigned work = 0; done < size && error == 0 && work < WORK_PER_CALL;) {
        if (bolt_writer_has_bytes(writer->bolt))
            done += bolt_writer_take(writer->bolt, data + done, size - done);
        else if (writer->entry_left > 0)
            add_value_part(writer);
        else
            error = add_next(writer, &work);
    }
    assert(error <= 0);
    writer->left -= done;
    *ret_size = done;
    return error;
}
