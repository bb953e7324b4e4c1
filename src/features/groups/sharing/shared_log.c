/* SPDX-License-Identifier: MIT */
/* shared_log.c -- the numbers in comments are those of the rules in shared_log.h. */
#include "shared_log.h"

#include "arithmetic.h"
#include "array.h"
#include "record.h"
#include "value.h"

#define ENTRY_HEAD_BYTES_MAX (8u + 4u * VARINT_BYTES_MAX)
/* A waiting record takes about this much memory in addition to its bytes. */
#define RECORD_MEMORY_BYTES 256u

void shared_log_init(struct shared_log *log, const struct shared_log_limits *limits,
                     const struct shared_log_hooks *hooks, decree_lsn lsn)
{
    *log = (struct shared_log){
        .limits = *limits, .hooks = *hooks, .appended = lsn, .persisted = lsn};
    list_init(&log->unspilled);
}

void shared_log_release(struct shared_log *log)
{
    byte_buffer_release(&log->batch);
    free(log->flights);
}

void log_share_init(struct log_share *share, uint64_t key, decree_lsn lsn)
{
    assert(key != 0);
    *share = (struct log_share){.key = key, .appended = lsn, .own = lsn, .durable = lsn};
    list_init(&share->unspilled);
}

/* ---- batches ---- */

/* Returns room for size more bytes of the batch; NULL without memory. */
static uint8_t *batch_reserve(struct shared_log *log, size_t size)
{
    size_t head = log->batch.size == 0 ? sizeof(struct decree_value) : 0;
    uint8_t *dest = byte_buffer_reserve(&log->batch, head + size);

    log->batch.failed = false;
    if (dest == NULL)
        return NULL;
    byte_buffer_grew(&log->batch, head);
    return dest + head;
}

/* Appends an entry with the group's records to the batch. `size` is their size in bytes. Returns false when out of memory. */
static bool batch_add(struct shared_log *log, struct log_share *share,
                      const struct decree_record *records, uint32_t count, size_t size)
{
    struct writer writer;
    uint8_t *dest;

    if (!ARRAY_RESERVE(log->flights, log->flight_capacity, log->flight_count + 1, 64) ||
        (dest = batch_reserve(log, ENTRY_HEAD_BYTES_MAX + size)) == NULL)
        return false;
    writer_init(&writer, dest, ENTRY_HEAD_BYTES_MAX + size);
    write_u64(&writer, share->key);
    write_varint(&writer, share->appended - count + 1);
    write_varint(&writer, share->own);
    write_varint(&writer, count);
    write_varint(&writer, size);
    for (uint32_t i = 0; i < count; i++) {
        const struct decree_value *value = records[i].pvalue.command.value;

        record_write_header(&writer, &records[i]);
        if (value != NULL)
            write_bytes(&writer, value->data, value->size);
    }
    assert(!writer.failed);
    byte_buffer_grew(&log->batch, (size_t)(writer.at - dest));
    log->flights[log->flight_count++] = (struct log_flight){share, count > 0 ? share->appended : 0,
                                                            log->appended + 1};
    return true;
}

/* Returns the batch that has been filled. While the shared journal's beginning is being cut off,
 * log->cut_lsn is the first record that stays. The journal requires that this record is durable
 * before it discards the earlier ones. If no group has supplied it, an empty batch is returned to
 * serve as that record. */
struct decree_value *shared_log_take(struct shared_log *log, decree_lsn *ret_sync_lsn)
{
    struct decree_value *value = NULL;

    if (log->cut_lsn > log->appended && batch_reserve(log, 0) != NULL)
        log->wants_sync = true;
    if (log->batch.size > 0) {
        value = (struct decree_value *)(void *)log->batch.data;
        *value = (struct decree_value){.refs = 1,
                                       .size = (uint32_t)(log->batch.size - sizeof(*value)),
                                       .data = value_buffer(value),
                                       .release = value_free};
        log->batch = (struct byte_buffer){.size = 0};
        log->appended++;
    }
    *ret_sync_lsn = log->wants_sync ? log->appended : 0;
    log->wants_sync = false;
    return value;
}

/* ---- what is durable ---- */

/* Computes the group's last durable record, by rules 1 and 2 of shared_log.h. */
static void share_update(const struct shared_log *log, struct log_share *share)
{
    decree_lsn durable = share->own < share->bypassed ? share->own
                                                      : max_u64(share->own, share->shared);

    assert(durable <= share->appended);
    if (durable <= share->durable)
        return;
    share->durable = durable;
    log->hooks.on_news(share);
}

static void share_spill_if_due(const struct shared_log *log, struct log_share *share)
{
    if (share->spill_lsn != 0 || share->backlog < log->limits.spill_bytes)
        return;
    share->spill_lsn = share->appended;
    share->spill_bytes = share->backlog;
    log->hooks.sync_own(share, share->appended);
}

static bool share_may_copy(const struct shared_log *log, const struct log_share *share,
                           uint64_t size)
{
    const struct shared_log_limits *limits = &log->limits;

    return size <= limits->entry_bytes && log->batch.size <= limits->batch_bytes &&
           share->backlog <= limits->backlog_bytes && log->backlog <= limits->backlogs_bytes;
}

static void share_add(struct shared_log *log, struct log_share *share,
                      const struct decree_record *records, uint32_t count)
{
    uint64_t size = 0, memory;

    for (uint32_t i = 0; i < count; i++)
        size += record_size(&records[i]) - RECORD_CHECKSUM_BYTES;
    share->appended += count;
    if (!share_may_copy(log, share, size) || !batch_add(log, share, records, count, (size_t)size)) {
        share->bypassed = share->appended;
        log->hooks.sync_own(share, share->appended);
        return;
    }
    share->copied = share->appended;
    share->has_copies = true;
    if (list_alone(&share->unspilled))
        list_append(&log->unspilled, &share->unspilled);
    memory = size + (uint64_t)count * RECORD_MEMORY_BYTES;
    share->backlog += memory;
    log->backlog += memory;
    share_spill_if_due(log, share);
}

void shared_log_append(struct shared_log *log, struct log_share *share,
                       const struct decree_record *records, uint32_t count, bool sync)
{
    assert(!share->is_leaving);
    if (count > 0)
        share_add(log, share, records, count);
    if (sync && share->copied > share->shared && share->copied > share->bypassed)
        log->wants_sync = true;
}

void shared_log_on_own(struct shared_log *log, struct log_share *share, decree_lsn lsn)
{
    uint64_t freed = 0;

    assert(lsn <= share->appended);
    if (lsn <= share->own)
        return;
    share->own = lsn;
    if (lsn >= share->copied) {
        freed = share->backlog;
        list_remove(&share->unspilled);
    } else if (share->spill_lsn != 0 && lsn >= share->spill_lsn) {
        freed = share->spill_bytes;
    }
    if (freed > 0)
        share->spill_lsn = 0;
    assert(freed <= share->backlog && share->backlog <= log->backlog);
    share->backlog -= freed;
    log->backlog -= freed;
    if (share->cut_needs != 0 && lsn >= share->cut_needs) {
        assert(log->cut_waits > 0);
        share->cut_needs = 0;
        log->cut_waits--;
    }
    share_spill_if_due(log, share);
    share_update(log, share);
}

void shared_log_on_persisted(struct shared_log *log, decree_lsn lsn)
{
    size_t done = 0;

    assert(lsn >= log->persisted && lsn <= log->appended);
    log->persisted = lsn;
    for (; done < log->flight_count && log->flights[done].batch <= lsn; done++) {
        struct log_flight flight = log->flights[done];

        if (flight.last != 0) {
            assert(flight.last > flight.share->shared && !flight.share->has_left);
            flight.share->shared = flight.last;
            share_update(log, flight.share);
        } else {
            assert(flight.share->is_leaving);
            flight.share->has_left = true;
            log->hooks.on_news(flight.share);
        }
    }
    log->flight_count -= done;
    if (done > 0)
        memmove(log->flights, log->flights + done, log->flight_count * sizeof(*log->flights));
}

bool shared_log_leave(struct shared_log *log, struct log_share *share)
{
    assert(share->own == share->appended && !share->is_leaving);
    assert(share->backlog == 0 && share->cut_needs == 0 && list_alone(&share->unspilled));
    if (share->has_copies && !batch_add(log, share, NULL, 0, 0))
        return false;
    share->is_leaving = true;
    share->has_left = !share->has_copies;
    log->wants_sync = true;
    return true;
}

/* ---- discarding the beginning of the shared journal (rule 3 of shared_log.h) ---- */

void shared_log_begin_cut(struct shared_log *log)
{
    if (log->cut_lsn != 0)
        return;
    log->cut_lsn = log->appended + 1;
    for (struct list_link *at = log->unspilled.next; at != &log->unspilled; at = at->next) {
        struct log_share *share = list_owner(at, struct log_share, unspilled);

        assert(share->cut_needs == 0 && share->copied > share->own);
        share->cut_needs = share->copied;
        log->cut_waits++;
        log->hooks.sync_own(share, share->copied);
    }
}

decree_lsn shared_log_take_cut(struct shared_log *log)
{
    decree_lsn lsn = log->cut_lsn;

    if (log->cut_waits > 0 || log->persisted < lsn)
        return 0;
    log->cut_lsn = 0;
    return lsn;
}

/* ---- reading ---- */

void shared_entry_void_all(uint8_t data[SHARED_VOID_BYTES])
{
    memset(data, 0, SHARED_VOID_BYTES);
}

static bool entry_read_record(struct reader *records, struct record_image *ret_image)
{
    if (!record_read_header(records, ret_image) || !record_known(ret_image))
        return false;
    ret_image->value = read_bytes(records, ret_image->value_size);
    return !records->failed;
}

bool shared_entry_read(struct reader *batch, struct shared_entry *ret_entry)
{
    struct shared_entry entry = {.key = read_u64(batch)};
    struct record_image image;
    struct reader records;
    uint64_t size;

    entry.first = read_varint(batch);
    entry.own = read_varint(batch);
    entry.count = read_varint(batch);
    size = read_varint(batch);
    if (batch->failed || size > reader_left(batch) || entry.first > INT64_MAX)
        return false;
    reader_init(&entry.records, read_bytes(batch, (size_t)size), (size_t)size);
    records = entry.records;
    for (uint64_t i = 0; i < entry.count; i++)
        if (!entry_read_record(&records, &image))
            return false;
    *ret_entry = entry;
    return reader_done(&records);
}

int shared_entry_next(struct shared_entry *entry, struct decree_record *ret_record)
{
    struct record_image image = {.has_value = false};
    bool is_whole = entry_read_record(&entry->records, &image);
    struct decree_value **value = &image.record.pvalue.command.value;

    assert(is_whole && entry->count > 0);
    image.record.lsn = entry->first++;
    entry->count--;
    if (image.has_value && (*value = decree_value_copy(image.value, image.value_size)) == NULL)
        return DECREE_NOMEM;
    *ret_record = image.record;
    return 0;
}
