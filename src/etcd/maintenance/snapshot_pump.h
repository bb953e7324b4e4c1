/* SPDX-License-Identifier: MIT */
/* snapshot_pump.h -- writes the snapshots that clients have asked for, in slices.
 *
 *     snapshot_stream_begin() --> measured, then blobs of 32 KiB and a sum --> sink.send x N, sink.end
 *                                        send returned FULL: waits for snapshot_stream_writable()
 *
 * They share the budget of a turn of the tasks, however many snapshots there are. A snapshot whose
 * client does not read waits, and costs no work.
 *
 * While a snapshot is under way compaction frees no memory: overwritten records stay, and count for
 * the quota. So a snapshot ends with an error
 *
 *     when its client has read nothing for two minutes,
 *     when it takes longer than two minutes, and two more for every 8 MiB of it.
 *
 * All snapshots end with an error when a compaction waits and the records have grown too much since
 * the first of them began. The limit is the size that they had then, 256 MiB at least, but never
 * more than half of what the quota had left. From half of that limit on no new snapshot begins, so
 * that those under way can finish.
 */
#ifndef DECREE_ETCD_SNAPSHOT_PUMP_H
#define DECREE_ETCD_SNAPSHOT_PUMP_H

#include "linked_list.h"
#include "services.h"
#include "snapshot.h"
#include "tasks.h"

#define SNAPSHOT_BLOB_BYTES (32u << 10)

struct snapshot_stream;

struct snapshot_sink {
    /* A blob, and how many bytes follow it before the sum. Errors: FULL: not now,
     * snapshot_stream_writable() is called when there is room; CLOSED: the client has gone;
     * NOMEM. */
    int (*send)(struct snapshot_stream *stream, uint64_t left, const uint8_t *blob, size_t size);
    /* Ends the stream; text explains an error. */
    void (*end)(struct snapshot_stream *stream, enum grpc_status status, const char *text);
};

struct snapshot_pump {
    struct tasks *tasks;
    struct task work, check; /* queued while a stream works, and while there are streams */
    const struct etcd_crypto *crypto;
    struct backend *backend;
    struct list_link working, waiting; /* streams; a waiting one's client does not read */
    uint32_t count;
    uint64_t timeout_ms;
    uint64_t pinned_bytes; /* of records, when the first of those under way began */
    uint64_t growth_max;
};

struct snapshot_stream { /* the caller's memory, zeroed before it begins */
    struct list_link link;
    struct snapshot_pump *pump; /* NULL: it has ended, or has not begun */
    const struct snapshot_sink *sink;
    struct snapshot_writer *writer;
    struct sha256 *sum;
    uint8_t *blob;
    size_t blob_size;
    uint64_t begun_ms, waiting_since_ms;
    uint64_t time_ms; /* that it may take, once it is measured */
    bool measured, summed;
};

/* timeout_ms: 0 takes the default, two minutes. The services are borrowed. */
void snapshot_pump_init(struct snapshot_pump *pump, const struct services *services,
                        uint32_t timeout_ms);

/* Begins a snapshot of the store as it is now. sink.end is called before this returns if there are
 * too many snapshots, or there is no memory. */
void snapshot_stream_begin(struct snapshot_stream *stream, struct snapshot_pump *pump,
                           const struct snapshot_sink *sink);
void snapshot_stream_writable(struct snapshot_stream *stream);

/* Frees the stream's memory; sink.end is not called. Does nothing if it has ended, or never
 * began. */
void snapshot_stream_close(struct snapshot_stream *stream);

#endif
