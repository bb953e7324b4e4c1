/* SPDX-License-Identifier: MIT */
/* range_stream.h -- answers KV.RangeStream, which sends a range in chunks, all at one revision.
 *
 *     RangeStreamResponse{kvs} ... RangeStreamResponse{header, kvs, more, count}
 *
 * Merged together, the chunks equal the answer of Range. The store is not pinned between chunks: each
 * chunk searches for its first key again. So a client that does not read costs the memory of one
 * chunk, and delays no compaction. If its revision is compacted meanwhile, the stream fails, as in etcd.
 */
#ifndef DECREE_ETCD_RANGE_STREAM_H
#define DECREE_ETCD_RANGE_STREAM_H

#include "grpc.h"
#include "kv_messages.h"

/* Returns etcd's error text if the request cannot be streamed, or NULL. */
const char *range_stream_refusal(const struct range_request *request);

/* Answers a RangeStream from the store as it is now. The caller has checked the rights. If there is
 * no room, `again` is called later to start over; see answer_end(). */
void range_stream_begin(struct grpc_call *call, const struct range_request *request,
                        void (*again)(struct grpc_call *call));

#endif
