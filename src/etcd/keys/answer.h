/* SPDX-License-Identifier: MIT */
/* answer.h -- builds and sends answers that contain ranges of any size.
 *
 *     answer_begin -> append to answer.out, answer_range(), answer_deleted() -> answer_end
 *
 * A range of up to about 1 MiB is written at once, which is the usual case. A larger range becomes a
 * "part" of the answer. A task writes the part later, in slices, and the call stays open until then.
 * A part pins the store, so it shows the store as it was when the part was added.
 *
 * If an answer has several megabytes, or the memory is small, it is first measured, without reading values,
 * and then sent in pieces. Pieces that the client has not taken yet wait in a spool.
 * While too many bytes are unsent, smaller answers wait in a spool too.
 */
#ifndef DECREE_ETCD_ANSWER_H
#define DECREE_ETCD_ANSWER_H

#include "grpc.h"
#include "kv_messages.h"
#include "page_counts.h"

struct answer_part;

struct services;

struct large_answers { /* one for each member */
    const struct services *services;
    unsigned count; /* the large answers that are being written now */
    /* The bytes of spool buffers (spool.h) that the answers being sent may need. An answer whose
     * client has stopped reading does not count. */
    uint64_t spooled_bytes;
    uint32_t pins; /* the number of pins that answers hold on the store */
    /* The time since which a compaction has waited for large answers. */
    uint64_t waits_since_ms;
    /* A compaction has waited too long for large answers, so new ones must wait for it. */
    bool compaction_first;
    struct page_counts page_counts;
    struct fair_queue late; /* the calls that wait for room for their answers */
    struct task serving;
    /* True while a call that has just left the queue `late` is answered. That call may pass the
     * others in the queue. */
    bool is_serving;
    /* The answers of writes that have found no room are built one at a time. The others wait in this
     * queue meanwhile. */
    struct fair_queue unbuilt;
    bool has_builder;
};

void large_answers_init(struct large_answers *answers, const struct services *services);
void large_answers_release(struct large_answers *answers);

/* A handler that writes a large answer without struct answer calls this first. If it returns true,
 * the answer counts against the limit of concurrent large answers until large_answers_leave().
 * Otherwise the call is queued, and `again` later answers it from the beginning. */
bool large_answers_enter(struct grpc_call *call, void (*again)(struct grpc_call *call));
void large_answers_leave(const struct grpc_call *call);

/* The length prefix of a nested message that contains ranges which are written later. It has five
 * bytes, which are filled in at the end. */
struct answer_length {
    /* The offsets in answer.out of a nested message's length prefix, and of that message's end. */
    size_t at, end;
};

struct answer {
    struct grpc_call *call;
    struct byte_buffer *out;
    struct answer_part *parts;
    struct answer_length *lengths;
    size_t part_count, length_count;
    uint32_t counted_pins; /* how many of large_answers.pins this answer holds */
};

/* Begins the response to a call of the service KV, and writes its header. */
void answer_begin(struct answer *answer, struct grpc_call *call, int64_t revision);

/* Appends the fields of a RangeResponse after its header. For a range in a txn, `moment` is the
 * op's kv_op_result.unread, which selects the state that the op saw. Otherwise it is 0. After an
 * error the caller calls answer_fail(). Errors: as kv_range(). */
enum kv_error answer_range(struct answer *answer, const struct range_request *request,
                           uint64_t moment);

/* Appends a key and its value as an mvccpb.KeyValue in this field. With keys_only, the value is
 * left out. */
void answer_pair(struct answer *answer, uint32_t field, const struct kv_pair *pair, bool keys_only);

/* Appends the pairs that a delete_range has deleted. It reads them from the store's history,
 * because they were too many for the command's result. */
void answer_deleted(struct answer *answer, struct kv_bytes key, struct kv_bytes range_end,
                    uint64_t moment);

/* Ends a nested message, like message_end(). Use this if the message may contain large ranges,
 * which are written later. */
void answer_message_end(struct answer *answer, size_t begun);

/* Sends the answer now, or when all its large ranges are written. If too many large answers are
 * being written, `again` is called some time later, to answer the call from the beginning. It may
 * be NULL. */
void answer_end(struct answer *answer, void (*again)(struct grpc_call *call));

void answer_fail(struct answer *answer, enum kv_error error);

#endif
