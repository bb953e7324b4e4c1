/* SPDX-License-Identifier: MIT */
/* etcd_wal.c -- reads the Raft log of a member of etcd; see etcd_wal.h. */
#include "etcd_wal.h"

#include <stdlib.h>

#include <decree/error.h>

#include "array.h"
#include "protobuf_wire.h"

#define FRAME_HEAD_BYTES 8u
#define SECTOR_BYTES 512u
#define INDEX_MAX (UINT64_C(1) << 56)

enum { TYPE_IDENTITY = 1, TYPE_ENTRY, TYPE_STATE, TYPE_SEED, TYPE_SNAPSHOT };
enum { FIELD_V2_METHOD = 2, FIELD_V2_PATH, FIELD_HEADER = 100, FIELD_NAME = 1301 };

/* ---- messages ---- */

struct kv_bytes etcd_field_bytes(struct kv_bytes message, uint32_t field)
{
    struct wire_item item = wire_find(message, field);

    return item.is_bytes ? item.bytes : (struct kv_bytes){NULL, 0};
}

uint64_t etcd_field_number(struct kv_bytes message, uint32_t field)
{
    struct wire_item item = wire_find(message, field);

    return item.is_bytes ? 0 : item.number;
}

/* ---- records ---- */

static int wal_damaged(struct etcd_wal *wal, const char *reason)
{
    wal->reason = reason;
    return DECREE_CORRUPT;
}

static void points_cut(struct etcd_wal_points *points, uint64_t first_index)
{
    while (points->count > 0 && points->items[points->count - 1].index >= first_index)
        points->count--;
}

static int points_add(struct etcd_wal_points *points, struct etcd_wal_point point)
{
    points_cut(points, point.index);
    if (!ARRAY_RESERVE(points->items, points->capacity, points->count + 1, 16))
        return DECREE_NOMEM;
    points->items[points->count++] = point;
    return 0;
}

/* Makes `point` the end of the log. Drops the entries whose index is point.index or higher. */
static int move_end(struct etcd_wal *wal, struct etcd_wal_point point)
{
    while (wal->entry_count > 0 && wal->entries[wal->entry_count - 1].index >= point.index)
        wal->entry_count--;
    points_cut(&wal->terms, point.index);
    wal->last = point;
    return etcd_wal_term(wal, point.index) == point.term ? 0 : points_add(&wal->terms, point);
}

/* Returns the kind of an entry, judged from its payload, or 0 if the entry need not be kept. A
 * request of the v3 API is recognized by its header field, which v2 requests lack. */
static enum etcd_entry_kind request_kind(struct etcd_wal *wal, uint64_t index,
                                         struct kv_bytes payload)
{
    struct kv_bytes path = etcd_field_bytes(payload, FIELD_V2_PATH);

    if (wire_find(payload, FIELD_NAME).is_bytes)
        return ETCD_ENTRY_NAME;
    if (wire_find(payload, FIELD_HEADER).is_bytes)
        return index > wal->applied ? ETCD_ENTRY_REQUEST : 0;
    if (!kv_bytes_begin_with(etcd_field_bytes(payload, FIELD_V2_METHOD), "P")) /* PUT or POST */
        return 0;
    wal->has_v2_keys |= kv_bytes_begin_with(path, "/1/");
    return kv_bytes_begin_with(path, "/0/members/") ? ETCD_ENTRY_NAME_V2 : 0;
}

static int take_entry(struct etcd_wal *wal, struct kv_bytes data)
{
    struct etcd_wal_point point = {etcd_field_number(data, 3), etcd_field_number(data, 2)};
    struct kv_bytes payload = etcd_field_bytes(data, 4);
    struct etcd_wal_entry entry = {.index = point.index, .file = wal->file_count};
    int error;

    if (point.index == 0 || point.index >= INDEX_MAX ||
        (wal->first_index != 0 && point.index > wal->last.index + 1))
        return wal_damaged(wal, "entries are missing before this one");
    if (wal->first_index == 0 || point.index < wal->first_index)
        wal->first_index = point.index;
    error = move_end(wal, point);
    if (error != 0 || payload.size == 0)
        return error;
    entry.kind = etcd_field_number(data, 1) != 0 ? ETCD_ENTRY_MEMBERS
                                                 : request_kind(wal, point.index, payload);
    entry.at = wal->at + FRAME_HEAD_BYTES + (uint64_t)(payload.data - wal->record);
    entry.size = (uint32_t)payload.size;
    if (entry.kind == 0)
        return 0;
    if (!ARRAY_RESERVE(wal->entries, wal->entry_capacity, wal->entry_count + 1, 64))
        return DECREE_NOMEM;
    wal->entries[wal->entry_count++] = entry;
    return 0;
}

/* Handles a snapshot record. A snapshot that came from the leader may be ahead of the log, or
 * have another term than the log has at its index. The snapshot then becomes the end of the log. */
static int take_snapshot(struct etcd_wal *wal, struct kv_bytes data)
{
    struct etcd_wal_point point = {etcd_field_number(data, 1), etcd_field_number(data, 2)};
    uint64_t term = etcd_wal_term(wal, point.index);
    int error = 0;

    if (point.index >= INDEX_MAX)
        return wal_damaged(wal, "the index of a snapshot is impossible");
    if (point.index > wal->last.index || (term != 0 && term != point.term))
        error = move_end(wal, point);
    /* etcd saves its own snapshots in the background, so the record of an older one may follow that
     * of a newer one. */
    if (error != 0 || point.index <= etcd_wal_snapshot(wal))
        return error;
    return points_add(&wal->snapshots, point);
}

static int take_metadata(struct etcd_wal *wal, struct kv_bytes data)
{
    uint64_t member_id = etcd_field_number(data, 1), cluster_id = etcd_field_number(data, 2);

    if (wal->member_id != 0 && (member_id != wal->member_id || cluster_id != wal->cluster_id))
        return wal_damaged(wal, "it is of another member than the files before it");
    wal->member_id = member_id;
    wal->cluster_id = cluster_id;
    return 0;
}

static int take_record(struct etcd_wal *wal, uint64_t type, struct kv_bytes data)
{
    switch (type) {
    case TYPE_IDENTITY:
        return take_metadata(wal, data);
    case TYPE_ENTRY:
        return take_entry(wal, data);
    case TYPE_STATE:
        wal->commit = etcd_field_number(data, 3);
        return wal->commit < INDEX_MAX ? 0 : wal_damaged(wal, "the commit index is impossible");
    case TYPE_SEED:
        return 0;
    case TYPE_SNAPSHOT:
        return take_snapshot(wal, data);
    default:
        return wal_damaged(wal, "a record has an unknown type");
    }
}

/* ---- frames ---- */

static bool has_empty_sector(const uint8_t *data, size_t size, uint64_t at)
{
    bool is_empty = true;

    for (size_t i = 0; i < size; i++) {
        is_empty = is_empty && data[i] == 0;
        if ((at + i + 1) % SECTOR_BYTES != 0 && i + 1 < size)
            continue;
        if (is_empty)
            return true;
        is_empty = true;
    }
    return false;
}

struct wal_record {
    int64_t type, crc;
    struct kv_bytes data;
};

static bool record_is_whole(struct etcd_wal *wal, size_t size, struct wal_record *record)
{
    static const struct wire_field fields[] = {{WIRE_INT64, offsetof(struct wal_record, type)},
                                               {WIRE_INT64, offsetof(struct wal_record, crc)},
                                               {WIRE_BYTES, offsetof(struct wal_record, data)}};

    if (!wire_read(wal->record, size, fields, 3, record) || record->type == 0)
        return false;
    if (record->type == TYPE_SEED && wal->file_count == 0 && wal->at == 0)
        wal->crc.sum = (uint32_t)record->crc;
    crc32c_add(&wal->crc, record->data.data, record->data.size);
    return wal->crc.sum == record->crc;
}

/* Reads the next frame. Returns NOT_FOUND at the end of the file, and LOST for a frame that a crash
 * may have torn. */
static int read_frame(struct etcd_wal *wal, struct bolt_file file)
{
    uint8_t head[FRAME_HEAD_BYTES];
    struct wal_record record = {0};
    struct reader reader;
    uint64_t size, padded, left = file.size - wal->at;
    int error;

    wal->reason = "it ends within a record";
    if (left < FRAME_HEAD_BYTES)
        return left == 0 ? DECREE_NOT_FOUND : DECREE_LOST;
    error = file.read(file.context, wal->at, head, FRAME_HEAD_BYTES);
    if (error != 0)
        return error;
    reader_init(&reader, head, FRAME_HEAD_BYTES);
    size = read_little(&reader, 7);
    padded = size + (head[7] >= 0x80 ? head[7] & 7u : 0u);
    if (size == 0 && head[7] == 0)
        return DECREE_NOT_FOUND;
    if (size == 0 || size > COMMAND_BYTES_MAX)
        return wal_damaged(wal, "the size of a record is impossible");
    if (padded > left - FRAME_HEAD_BYTES)
        return DECREE_LOST;
    if (!ARRAY_RESERVE(wal->record, wal->record_capacity, (size_t)padded, 4096))
        return DECREE_NOMEM;
    error = file.read(file.context, wal->at + FRAME_HEAD_BYTES, wal->record, (size_t)padded);
    if (error != 0)
        return error;
    wal->reason = "the checksum of a record is wrong";
    if (!record_is_whole(wal, (size_t)size, &record))
        return has_empty_sector(wal->record, (size_t)padded, wal->at + FRAME_HEAD_BYTES)
                   ? DECREE_LOST
                   : DECREE_CORRUPT;
    error = take_record(wal, (uint64_t)record.type, record.data);
    wal->at += error == 0 ? FRAME_HEAD_BYTES + padded : 0;
    return error;
}

int etcd_wal_add(struct etcd_wal *wal, struct bolt_file file, bool is_last)
{
    int error = 0;

    wal->at = 0;
    while (error == 0)
        error = read_frame(wal, file);
    if (error == DECREE_LOST && !is_last)
        return DECREE_CORRUPT;
    if (error != DECREE_LOST && error != DECREE_NOT_FOUND)
        return error;
    if (wal->member_id == 0)
        return wal_damaged(wal, "it does not name its member");
    wal->file_count++;
    return 0;
}

void etcd_wal_init(struct etcd_wal *wal, uint64_t applied)
{
    memset(wal, 0, sizeof(*wal));
    wal->applied = applied;
    crc32c_init(&wal->crc);
}

void etcd_wal_release(struct etcd_wal *wal)
{
    free(wal->snapshots.items);
    free(wal->terms.items);
    free(wal->entries);
    free(wal->record);
}

static struct etcd_wal_point points_find(const struct etcd_wal_points *points, uint64_t index)
{
    size_t count = points->count;

    while (count > 0 && points->items[count - 1].index > index)
        count--;
    return count > 0 ? points->items[count - 1] : (struct etcd_wal_point){0, 0};
}

uint64_t etcd_wal_snapshot(const struct etcd_wal *wal)
{
    return points_find(&wal->snapshots, wal->commit).index;
}

uint64_t etcd_wal_term(const struct etcd_wal *wal, uint64_t index)
{
    return points_find(&wal->terms, index).term;
}
