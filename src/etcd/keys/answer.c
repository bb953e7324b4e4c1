/* SPDX-License-Identifier: MIT */
/* answer.c -- builds and sends answers that contain ranges of any size; see answer.h.
 *
 *     out      | prefix, header ... | nested message ... |
 *     parts            ^ at, 200 MB         ^ at, 3 MB
 *
 * answer.out has the encoded answer without its large ranges, the "parts". Each part is inserted
 * later, at its offset `at`. That makes the nested message around it longer, so the length prefix of
 * such a message is given five bytes, which can hold any length.
 */
#include "answer.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "async_call.h"
#include "call_share.h"
#include "kv_propose.h"
#include "kv_repair.h"
#include "memory_budget.h"
#include "range_reader.h"
#include "spool.h"

#define LENGTH_BYTES 5u
#define LARGE_ANSWERS_MAX 4u /* At most this many large answers are written at a time. */
/* When large answers have held up a compaction for this long, new ones wait for the compaction. */
#define COMPACTION_WAITS_MS 5000u
#define UNREAD_MS 60000u /* A client that does not read may delay a compaction for this long. */
/* An answer whose client has not read for this long stops counting in spooled_bytes, so that it
 * does not hold up other answers. */
#define STALLED_MS 200u
/* Once answer.out has this size, further pairs are kept outside of it, as "parts" (answer.h). */
#define FRAME_BYTES ((size_t)256 << 10)
/* An answer is streamed if it is larger than budget.whole_answer / STREAMED_PARTS, which is 2 MiB
 * at most. Streaming passes over the ranges twice: it measures the answer without reading values, and
 * then sends it. That costs less than allocating fresh pages for the whole answer. */
#define STREAMED_PARTS 32u
/* To measure a pair below this size costs more than its share of fresh pages. So an answer of such
 * pairs is made whole up to budget.whole_answer / SMALL_PAIRS_PARTS. */
constexpr size_t SMALL_PAIR_BYTES = 256;
constexpr uint64_t SMALL_PAIRS_PARTS = 4;

enum { FIELD_PAIRS = 2, FIELD_MORE, FIELD_COUNT, FIELD_DELETED = 3 };

struct answer_part {
    size_t at, size; /* the part's offset in `out`, and its size */
    struct range_reader reader;
    struct range_request request;
    uint8_t *bytes; /* a copy of the request's keys */
    bool is_deleted;
    /* The part's encoded pairs, if they are spooled. `reader` is not used then. */
    struct spool pairs;
    const struct spool_block *next_block;
};

struct output {
    struct byte_buffer *out;
    uint32_t field;
    bool keys_only;
    size_t *counted;
};

static void write_pair(void *context, const struct kv_pair *pair)
{
    struct output *output = context;

    if (output->counted != NULL)
        *output->counted += pair_written_size(pair, output->keys_only);
    else
        pair_write(output->out, output->field, pair, output->keys_only);
}

/* Writes the next slice of a range's pairs. Returns true if there is more. If `counted` is not
 * NULL, the pairs are not written, and only their sizes are added to it. */
static bool write_some(struct range_reader *reader, bool is_deleted, struct byte_buffer *out,
                       size_t *counted)
{
    struct output output = {out, is_deleted ? FIELD_DELETED : FIELD_PAIRS,
                            reader->request->keys_only, counted};
    struct kv_range_result result;

    reader->measures = counted != nullptr;
    if (range_reader_step(reader, write_pair, &output))
        return !out->failed;
    if (!range_reader_result(reader, &result))
        out->failed = true;
    if (!is_deleted) {
        number_write(out, FIELD_MORE, result.more ? 1 : 0);
        number_write(out, FIELD_COUNT, result.count);
    }
    return false;
}

static bool write_part(struct answer_part *part, bool only_counts, struct byte_buffer *out)
{
    if (part->pairs.size == 0)
        return write_some(&part->reader, part->is_deleted, out, only_counts ? &part->size : NULL);
    for (size_t end = out->size + FRAME_BYTES;
         part->next_block != NULL && out->size < end && !out->failed;
         part->next_block = part->next_block->next)
        byte_buffer_append(out, part->next_block->bytes, part->next_block->size);
    return part->next_block != NULL && !out->failed;
}

/* ---- building ---- */

/* Returns the allocator for answers that wait for their client, or NULL if the member has no memory
 * budget. Nothing is spooled then. */
static const struct allocator *spools_of(const struct grpc_call *call)
{
    const struct member_memory *memory = call_backend(call)->memory;

    return memory != NULL ? &memory->spool_heap : NULL;
}

void answer_begin(struct answer *answer, struct grpc_call *call, int64_t revision)
{
    *answer = (struct answer){.call = call, .out = kv_reply_begin(call, revision)};
}

/* Copies the request and its keys into the part. The original points into the client's message,
 * which may be freed before the part is written. */
static bool copy_request(struct answer_part *part, const struct range_request *request)
{
    size_t key_size = request->key.size, end_size = request->range_end.size;

    part->request = *request;
    part->bytes = malloc(key_size + end_size + 1);
    if (part->bytes == NULL)
        return false;
    memcpy(part->bytes, request->key.data, key_size);
    if (end_size > 0)
        memcpy(part->bytes + key_size, request->range_end.data, end_size);
    part->request.key.data = part->bytes;
    part->request.range_end.data = part->bytes + key_size;
    return true;
}

static void place_readers(struct answer *answer)
{
    for (size_t i = 0; i < answer->part_count; i++)
        range_reader_move(&answer->parts[i].reader, &answer->parts[i].request);
}

/* Adds an empty part to the answer, which stands for pairs that are inserted later. Returns NULL if
 * the answer has failed. */
static struct answer_part *add_part(struct answer *answer)
{
    struct answer_part *parts = realloc(answer->parts, (answer->part_count + 1) * sizeof(*parts));

    if (parts == NULL) {
        answer->out->failed = true;
        return NULL;
    }
    answer->parts = parts;
    parts[answer->part_count++] = (struct answer_part){.at = answer->out->size};
    place_readers(answer);
    kv_pin(call_kv(answer->call));
    answer->counted_pins++;
    call_services(answer->call)->large_answers->pins++;
    return &parts[answer->part_count - 1];
}

/* Tries to write a whole range at once. Returns false if it is too large for that. Only a few
 * answers can be written in slices at a time, while clients ask for many short ranges at once.
 * So short ranges must not wait for that path. */
static bool write_short_range(struct range_reader *reader, bool is_deleted, struct byte_buffer *out)
{
    for (size_t begin = out->size, before = begin; write_some(reader, is_deleted, out, NULL);
         before = out->size)
        if (!range_reader_may_be_short(reader, out->size - before, out->size - begin))
            return false;
    return true;
}

/* Returns true if a read will have to wait until its client has read earlier answers. The range is
 * only measured, so that its values are not copied in vain. */
static bool range_must_wait(const struct answer *answer, struct range_reader *reader)
{
    size_t size = answer->out->size, room = grpc_answer_room(answer->call);
    struct output output = {.keys_only = reader->request->keys_only, .counted = &size};

    if (answer->call->has_proposed || room == SIZE_MAX)
        return false;
    reader->measures = true;
    for (size_t begin = size, before = size; range_reader_step(reader, write_pair, &output);
         before = size)
        if (size > room || !range_reader_may_be_short(reader, size - before, size - begin))
            return true;
    range_reader_rewind(reader);
    return size > room;
}

/* Appends a range. A short range is written to answer->out at once. A larger one becomes a part,
 * and all its pairs are written later, so that answer->out stays small. */
static enum kv_error add_range(struct answer *answer, const struct range_request *request,
                               uint64_t moment, bool is_deleted)
{
    size_t before = answer->out->size;
    struct range_reader reader;
    struct answer_part *part = NULL;
    enum kv_error error = range_reader_init(&reader, call_kv(answer->call), request, moment);

    if (error != KV_OK)
        return error;
    range_reader_sort_in(&reader, spools_of(answer->call));
    if (moment == 0)
        range_reader_count_in(&reader, &call_services(answer->call)->large_answers->page_counts,
                              call_backend(answer->call)->store_changes);
    if ((before >= FRAME_BYTES && moment != 0) || range_must_wait(answer, &reader) ||
        !write_short_range(&reader, is_deleted, answer->out)) {
        answer->out->size = before;
        range_reader_rewind(&reader);
        part = add_part(answer);
    }
    if (part == NULL) {
        range_reader_release(&reader);
        return KV_OK;
    }
    part->reader = reader;
    part->is_deleted = is_deleted;
    if (!copy_request(part, request))
        answer->out->failed = true;
    range_reader_move(&part->reader, &part->request);
    return KV_OK;
}

/* Appends an encoded pair to a part's spool. Consecutive pairs share a part. */
static void spool_pair(struct answer *answer, const struct byte_buffer *bytes)
{
    struct answer_part *part = answer->part_count > 0 ? &answer->parts[answer->part_count - 1]
                                                      : NULL;

    if (part == NULL || part->pairs.size == 0 || part->at != answer->out->size)
        part = add_part(answer);
    if (part == NULL)
        return;
    part->pairs.heap = spools_of(answer->call);
    spool_append(&part->pairs, bytes->data, bytes->size);
    part->next_block = part->pairs.first;
    answer->out->failed = answer->out->failed || bytes->failed || part->pairs.failed;
}

void answer_pair(struct answer *answer, uint32_t field, const struct kv_pair *pair, bool keys_only)
{
    struct byte_buffer bytes = {0};

    if (answer->out->size < FRAME_BYTES) {
        pair_write(answer->out, field, pair, keys_only);
        return;
    }
    pair_write(&bytes, field, pair, keys_only);
    spool_pair(answer, &bytes);
    byte_buffer_release(&bytes);
}

enum kv_error answer_range(struct answer *answer, const struct range_request *request,
                           uint64_t moment)
{
    return add_range(answer, request, moment, false);
}

void answer_deleted(struct answer *answer, struct kv_bytes key, struct kv_bytes range_end,
                    uint64_t moment)
{
    const struct range_request request = {.key = key, .range_end = range_end};
    enum kv_error error = add_range(answer, &request, moment, true);

    assert(error == KV_OK);
}

static void add_length(struct answer *answer, size_t at, size_t end)
{
    struct answer_length *lengths = realloc(answer->lengths,
                                            (answer->length_count + 1) * sizeof(*lengths));

    if (lengths == NULL) {
        answer->out->failed = true;
        return;
    }
    answer->lengths = lengths;
    lengths[answer->length_count++] = (struct answer_length){at, end};
}

/* Opens a gap of `by` bytes at the offset `from` in answer->out. Adjusts the offsets of the parts
 * and length prefixes that lie after the gap. */
static void shift(struct answer *answer, size_t from, size_t by)
{
    struct byte_buffer *out = answer->out;

    if (byte_buffer_reserve(out, by) == NULL)
        return;
    memmove(out->data + from + by, out->data + from, out->size - from);
    byte_buffer_grew(out, by);
    for (size_t i = 0; i < answer->part_count; i++)
        answer->parts[i].at += answer->parts[i].at >= from ? by : 0;
    for (size_t i = 0; i < answer->length_count; i++) {
        answer->lengths[i].at += answer->lengths[i].at >= from ? by : 0;
        answer->lengths[i].end += answer->lengths[i].end >= from ? by : 0;
    }
}

void answer_message_end(struct answer *answer, size_t begun)
{
    if (answer->part_count == 0 || answer->parts[answer->part_count - 1].at < begun) {
        message_end(answer->out, begun);
        return;
    }
    shift(answer, begun, LENGTH_BYTES - 1);
    add_length(answer, begun - 1, answer->out->size);
}

static void stop_counting_pins(struct answer *answer)
{
    if (answer->counted_pins > 0)
        call_services(answer->call)->large_answers->pins -= answer->counted_pins;
    answer->counted_pins = 0;
}

static void release(struct answer *answer, const struct kv *kv)
{
    stop_counting_pins(answer);
    for (size_t i = 0; i < answer->part_count; i++) {
        range_reader_release(&answer->parts[i].reader);
        spool_release(&answer->parts[i].pairs);
        free(answer->parts[i].bytes);
        kv_unpin(kv);
    }
    free(answer->parts);
    free(answer->lengths);
    answer->part_count = answer->length_count = 0;
    answer->parts = NULL;
    answer->lengths = NULL;
}

void answer_fail(struct answer *answer, enum kv_error error)
{
    release(answer, call_kv(answer->call));
    etcd_fail(answer->call, etcd_error_of_kv(error));
}

/* ---- putting together ---- */

/* The state of a call whose answer is written in slices. */
struct large_answer {
    struct deferred_call deferred;
    struct answer answer;
    /* A copy of answer.out, which has everything but the parts. It is in the heap of the spool,
     * because it stays as long as the client does not read. */
    struct {
        uint8_t *data;
        size_t size;
    } frame;
    struct byte_buffer whole;
    /* How many parts are complete, and how many bytes of `frame` are copied. */
    size_t part, copied;
    const struct kv *kv;
    /* The answer is not kept in memory, so the first pass only counts its bytes. */
    bool is_measured;
    bool is_counted; /* It counts in large_answers.count. */
    bool is_builder; /* It has had its turn in large_answers.unbuilt, and holds up the others. */
    struct fair_ticket ticket; /* open while it waits in that queue */
    struct spool spool;        /* the unsent bytes, while the answer is sent in pieces */
    size_t size;               /* the size of the message while it is sent in pieces; else 0 */
    size_t counted_bytes;      /* the bytes that this answer adds to large_answers.spooled_bytes */
    uint64_t read_ms;          /* when the client last took a piece */
};

static void copy_frame(struct large_answer *large, size_t end)
{
    if (end > large->copied)
        byte_buffer_append(&large->whole, large->frame.data + large->copied, end - large->copied);
    large->copied = end;
}

/* Fills in the lengths of the nested messages. They go into large->whole, or into large->frame if
 * the answer was only measured. */
static void write_lengths(struct large_answer *large)
{
    uint8_t *bytes = large->is_measured ? large->frame.data : large->whole.data;
    const struct answer *answer = &large->answer;

    for (size_t i = 0; i < answer->length_count; i++) {
        const struct answer_length *length = &answer->lengths[i];
        size_t at = length->at, size = length->end - length->at - LENGTH_BYTES;

        for (size_t j = 0; j < answer->part_count; j++) {
            const struct answer_part *part = &answer->parts[j];

            if (part->at <= length->at)
                at += large->is_measured ? 0 : part->size;
            else if (part->at <= length->end)
                size += part->size;
        }
        for (unsigned j = 0; j < LENGTH_BYTES; j++, size >>= 7)
            bytes[at + j] = (uint8_t)((size & 0x7f) | (j + 1 < LENGTH_BYTES ? 0x80 : 0));
    }
}

/* Writes the next slice of a large answer. Returns true if there is more. */
static bool put_together(struct large_answer *large)
{
    struct answer_part *part = &large->answer.parts[large->part];
    size_t before;
    bool more;

    copy_frame(large, part->at);
    before = large->whole.size;
    more = write_part(part, large->is_measured && large->size == 0, &large->whole);
    part->size += large->whole.size - before;
    if (more || large->whole.failed)
        return more;
    if (++large->part < large->answer.part_count)
        return true;
    copy_frame(large, large->frame.size);
    return false;
}

static void large_answer_free(struct large_answer *large)
{
    assert(large->answer.part_count == 0);
    spool_release(&large->spool);
    byte_buffer_release(&large->whole);
    if (large->frame.data != NULL)
        (void)spool_heap_resize(large->spool.heap, large->frame.data, 0);
    free(large);
}

/* ---- sending in pieces ---- */

/* Returns true if the answer should wait in a spool and be sent in pieces. One reason is that
 * many bytes are still unsent. The other is a local call, such as the gateway's. The gateway
 * would convert a whole answer to JSON at once, but it converts pieces only as its client reads
 * them. */
static bool needs_spool(const struct grpc_call *call, size_t size)
{
    const struct member_memory *memory;

    if (size < SPOOL_WORTH_BYTES)
        return false;
    memory = call_backend(call)->memory;
    return memory != NULL && grpc_takes_pieces(call) &&
           (call->is_local || grpc_unsent_bytes(call) + size > memory->budget.answers / 2);
}

/* Returns where call->state stores the pointer to the call's large answer. That pointer
 * overwrites the request, which is not needed once the sending begins. */
static struct large_answer **large_answer_of(struct grpc_call *call)
{
    return (struct large_answer **)(void *)call->state;
}

static void on_room(struct grpc_call *call)
{
    struct task *task = &(*large_answer_of(call))->deferred.task;

    call->answer = on_room;
    if (task_is_queued(task))
        tasks_add(call_tasks(call), task);
}

/* Moves the bytes of large->whole to the spool, without the first `skipped` ones. */
static void spool_whole(struct large_answer *large, size_t skipped)
{
    if (large->whole.size > skipped)
        spool_append(&large->spool, large->whole.data + skipped, large->whole.size - skipped);
    large->spool.failed = large->spool.failed || large->whole.failed;
    byte_buffer_release(&large->whole);
}

/* Returns true if the answer's pins delay a compaction, a repair, or the freeing of a replaced
 * store. */
static bool is_in_the_way(const struct large_answer *large)
{
    struct kv_damage damage;

    return large->answer.part_count > 0 &&
           (!kv_is_tidy(large->kv) || kv_damage_next(large->kv, 0, &damage) ||
            large->kv != call_kv(large->deferred.call));
}

static bool fits_a_spool(const struct large_answer *large)
{
    return large->size <= call_backend(large->deferred.call)->memory->budget.whole_answer;
}

/* Returns true if the rest of the answer goes to its spool now, without waiting for the client. */
static bool runs_ahead(const struct large_answer *large)
{
    return is_in_the_way(large) && fits_a_spool(large);
}

/* Produces and sends the next pieces. Returns 0 when the whole answer is sent, 1 if more can be
 * sent at once, or an error of spool_send(). */
static int send_some(struct large_answer *large)
{
    int result;

    if ((large->spool.first == NULL && large->answer.part_count > 0) || runs_ahead(large)) {
        /* A buffer that grew with the slice would copy it once more. */
        (void)byte_buffer_reserve(&large->whole, FRAME_BYTES);
        if (!put_together(large))
            release(&large->answer, large->kv);
        spool_whole(large, 0);
    }
    result = spool_send(&large->spool, large->deferred.call, large->size);
    return result == 0 ? large->answer.part_count > 0 : result;
}

static void count_spooled(struct large_answer *large, size_t bytes)
{
    struct large_answers *answers = call_services(large->deferred.call)->large_answers;

    answers->spooled_bytes = answers->spooled_bytes - large->counted_bytes + bytes;
    large->counted_bytes = bytes;
}

static enum deferred_state sending_step(struct deferred_call *deferred, bool stop)
{
    struct large_answer *large = list_owner(deferred, struct large_answer, deferred);
    struct grpc_call *call = deferred->call;
    uint64_t now_ms = tasks_now_ms(call_tasks(call));
    size_t sent = large->spool.sent;
    int result = stop ? DECREE_CLOSED : send_some(large);

    if (result > 0 || large->spool.sent > sent)
        large->read_ms = now_ms;
    if (result > 0 || (result == DECREE_FULL && runs_ahead(large)))
        return DEFERRED_WORKS;
    if (result != DECREE_FULL || now_ms - large->read_ms > STALLED_MS)
        count_spooled(large, 0);
    if (result == DECREE_FULL && (now_ms - large->read_ms <= UNREAD_MS || !is_in_the_way(large)))
        return DEFERRED_WAITS;
    assert(result != 0 || large->spool.sent == large->size);
    /* Unpin the store first, because the call may be gone after the next line. */
    release(&large->answer, large->kv);
    if (deferred_call_resume(deferred, stop)) {
        if (result == 0)
            grpc_reply_pieces_end(call);
        else
            etcd_fail(call, result == DECREE_FULL        ? ETCD_ANSWER_UNREAD
                            : result == DECREE_TOO_LARGE ? ETCD_ANSWER_TOO_LARGE
                                                         : ETCD_ANSWER_NO_ROOM);
    }
    large_answer_free(large);
    return DEFERRED_DONE;
}

/* Begins the second pass over an answer. The first pass has only measured the answer, and the
 * second sends it. Meanwhile the answer still pins the store and delays compaction, as a snapshot
 * does. But it no longer makes other answers wait. */
static void begin_second_reading(struct large_answer *large)
{
    large->size = large->frame.size - GRPC_ROOM_BYTES;
    for (size_t i = 0; i < large->answer.part_count; i++) {
        struct answer_part *part = &large->answer.parts[i];

        large->size += part->size;
        part->next_block = part->pairs.first;
        range_reader_rewind(&part->reader);
    }
    large->part = 0;
    large->copied = GRPC_ROOM_BYTES;
    byte_buffer_release(&large->whole);
    stop_counting_pins(&large->answer);
}

static void begin_sending(struct large_answer *large)
{
    struct grpc_call *call = large->deferred.call;

    if (large->is_measured) {
        begin_second_reading(large);
    } else {
        large->size = large->whole.size - GRPC_ROOM_BYTES;
        release(&large->answer, large->kv);
        spool_whole(large, GRPC_ROOM_BYTES);
    }
    large->read_ms = tasks_now_ms(call_tasks(call));
    count_spooled(large, fits_a_spool(large) ? large->size : large->spool.size);
    large->deferred.step = sending_step;
    *large_answer_of(call) = large;
    call->answer = on_room;
}

/* ---- the answers of writes ---- */

/* Lets the next waiting answer of a write begin, unless another one is being built. */
static void choose_builder(struct large_answers *answers)
{
    struct tasks *tasks = answers->services->tasks;
    struct large_answer *large;

    if (answers->has_builder || fair_queue_is_empty(&answers->unbuilt) || tasks->is_stopped)
        return;
    large = list_owner(fair_queue_next(&answers->unbuilt), struct large_answer, ticket);
    fair_queue_charge(&answers->unbuilt, large->ticket.share, 1);
    fair_ticket_close(&large->ticket, &answers->unbuilt, tasks_now_ms(tasks));
    large->is_builder = answers->has_builder = true;
    tasks_add(tasks, &large->deferred.task);
}

/* Queues an answer for its turn as the builder. That wait depends on no client, because an answer
 * that is large or has no reader ends its turn at once, and is measured. */
static void wait_to_build(struct large_answer *large, struct large_answers *answers)
{
    struct fair_share *share = call_share(large->deferred.call, &answers->unbuilt);

    large->is_measured = share == NULL;
    if (share == NULL)
        return;
    fair_ticket_open(&large->ticket, share, 1);
    fair_ticket_wait(&large->ticket, &answers->unbuilt);
}

static void stop_building(struct large_answer *large)
{
    struct large_answers *answers = call_services(large->deferred.call)->large_answers;

    if (large->ticket.share != NULL)
        fair_ticket_close(&large->ticket, &answers->unbuilt,
                          tasks_now_ms(answers->services->tasks));
    if (!large->is_builder)
        return;
    large->is_builder = answers->has_builder = false;
    choose_builder(answers);
}

/* ---- the first pass ---- */

/* Returns true if the answer is too large to be made whole, or if its pairs so far let one expect
 * that. While a compaction waits, streaming would only move the answer to a spool. So the answer is
 * then built whole, if the memory budget allows that. */
static bool grows_too_large(const struct large_answer *large, uint64_t whole_bytes)
{
    const struct answer_part *part = &large->answer.parts[large->part];
    uint64_t shown = range_reader_shown(&part->reader);
    uint64_t pair_bytes = shown > 0 ? part->size / shown : SMALL_PAIR_BYTES;

    if (large->is_counted && is_in_the_way(large))
        return large->whole.size > whole_bytes;
    whole_bytes /= large->is_counted && pair_bytes < SMALL_PAIR_BYTES ? SMALL_PAIRS_PARTS
                                                                      : STREAMED_PARTS;
    return large->whole.size > whole_bytes ||
           (shown > 0 &&
            range_reader_guess_rest(&part->reader) * pair_bytes > whole_bytes - large->whole.size);
}

/* Does the next slice of the first pass over a large answer. Returns true if there is more. An answer
 * that grows too large is only measured, and is streamed in a second pass. */
static bool read_some(struct large_answer *large)
{
    const struct grpc_call *call = large->deferred.call;
    const struct member_memory *memory = call_backend(call)->memory;

    if (large->is_builder &&
        (!grpc_may_answer(call) || needs_spool(call, large->frame.size + large->whole.size)))
        large->is_measured = true;
    if (!put_together(large)) {
        if (!large->whole.failed)
            write_lengths(large);
        return false;
    }
    if (memory != NULL && !large->is_measured && grpc_takes_pieces(call) &&
        grows_too_large(large, memory->budget.whole_answer))
        large->is_measured = true;
    if (large->is_measured) {
        byte_buffer_release(&large->whole);
        stop_building(large);
    }
    return true;
}

static enum deferred_state large_answer_step(struct deferred_call *deferred, bool stop)
{
    struct large_answer *large = list_owner(deferred, struct large_answer, deferred);
    struct grpc_call *call = deferred->call;

    if (!stop && large->ticket.share != NULL)
        return DEFERRED_WAITS;
    if (!stop && read_some(large))
        return DEFERRED_WORKS;
    stop_building(large);
    if (large->is_counted)
        large_answers_leave(call);
    if (!stop && !large->whole.failed &&
        (large->is_measured || needs_spool(call, large->whole.size))) {
        begin_sending(large);
        return DEFERRED_WORKS;
    }
    /* Unpin the store first, because the call may be gone after the next line. */
    release(&large->answer, large->kv);
    if (deferred_call_resume(deferred, stop))
        grpc_reply_whole(call, &large->whole);
    large_answer_free(large);
    return DEFERRED_DONE;
}

static void answer_later(struct answer *answer)
{
    struct grpc_call *call = answer->call;
    struct large_answers *answers = call_services(call)->large_answers;
    struct large_answer *large = calloc(1, sizeof(*large));
    uint8_t *frame = NULL;

    if (large != NULL && answer->part_count > 0)
        frame = spool_heap_resize(spools_of(call), NULL, answer->out->size);
    if (large == NULL || (answer->part_count > 0 && frame == NULL)) {
        free(large);
        release(answer, call_kv(call));
        etcd_fail(call, call->has_proposed ? ETCD_ANSWER_NO_ROOM : ETCD_NO_MEMORY);
        return;
    }
    *large = (struct large_answer){
        .deferred = {.call = call, .step = large_answer_step, .is_bulk = true},
        .answer = *answer,
        .spool = {.heap = spools_of(call)},
        .kv = call_kv(call)};
    if (frame != NULL) {
        large->frame.data = memcpy(frame, answer->out->data, answer->out->size);
        large->frame.size = answer->out->size;
        byte_buffer_release(answer->out);
        /* The answer of a write cannot wait for room. It has a queue of its own, and leaves the
         * last place to reads. */
        large->is_counted = !call->has_proposed || answers->count + 1 < LARGE_ANSWERS_MAX ||
                            large->spool.heap == NULL || !grpc_takes_pieces(call);
        answers->count += large->is_counted;
        if (!large->is_counted)
            wait_to_build(large, answers);
    } else {
        large->whole = *answer->out;
        *answer->out = (struct byte_buffer){0};
        begin_sending(large);
    }
    grpc_keep(call);
    grpc_lift_own_deadline(call);
    deferred_call_add(&large->deferred);
    choose_builder(answers);
}

/* ---- waiting for room ---- */

/* Returns true if new large answers must wait until a compaction has finished. Each large answer
 * pins the store, which delays the compaction. Without this wait, a steady flow of large answers
 * would delay it for ever. */
static bool compaction_is_first(struct large_answers *answers, const struct kv *kv, uint64_t now_ms)
{
    if (kv_is_tidy(kv) ||
        kv_pins(kv) > answers->pins) /* no compaction waits, or it waits for other readers too */
        answers->compaction_first = false;
    else if (answers->count > 0 && now_ms - answers->waits_since_ms > COMPACTION_WAITS_MS)
        answers->compaction_first = true;
    if (answers->count == 0 || kv_is_tidy(kv))
        answers->waits_since_ms = now_ms;
    return answers->compaction_first;
}

/* Returns true if the member has room for one more answer. A read without room has to wait, so
 * that the spooled answers of slow clients do not fill the disk. */
static bool member_has_room(struct large_answers *answers, bool has_parts)
{
    struct backend *backend = answers->services->backend;
    uint64_t now_ms = tasks_now_ms(answers->services->tasks);

    if (backend->memory != NULL && answers->spooled_bytes > backend->memory->budget.spools / 2)
        return false;
    return !has_parts || (!compaction_is_first(answers, backend->ops->kv(backend), now_ms) &&
                          answers->count < LARGE_ANSWERS_MAX);
}

/* Returns true if the call may get an answer of this size now, which is SIZE_MAX if it has parts. A large answer must not overtake the calls in
 * large_answers.late. */
static bool has_room(struct grpc_call *call, size_t size)
{
    struct large_answers *answers = call_services(call)->large_answers;
    bool has_parts = size == SIZE_MAX;

    return member_has_room(answers, has_parts) && size <= grpc_answer_room(call) &&
           (!has_parts || answers->is_serving || fair_queue_is_empty(&answers->late));
}

/* Restarts one waiting call, if there is room for its answer. The clients are served round-robin,
 * one answer at a time. */
static void serve_late_answer(struct task *task)
{
    struct large_answers *answers = list_owner(task, struct large_answers, serving);
    struct tasks *tasks = answers->services->tasks;
    struct grpc_call *call;

    if (fair_queue_is_empty(&answers->late))
        return;
    if (!member_has_room(answers, true)) {
        tasks_poll(tasks, task);
        return;
    }
    call = call_of_ticket(fair_queue_next(&answers->late));
    fair_queue_charge(&answers->late, call->turn.ticket.share, 1);
    fair_ticket_close(&call->turn.ticket, &answers->late, tasks_now_ms(tasks));
    answers->is_serving = true;
    if (!grpc_waits_for_reader(call, call->turn.then))
        call->turn.then(call);
    answers->is_serving = false;
    tasks_add(tasks, task);
}

static void wait_for_room(struct grpc_call *call, void (*again)(struct grpc_call *call))
{
    struct large_answers *answers = call_services(call)->large_answers;
    struct fair_share *share;

    if (grpc_waits_for_reader(call, again))
        return;
    share = call_share(call, &answers->late);
    if (share == NULL) {
        etcd_fail(call, ETCD_NO_MEMORY);
        return;
    }
    grpc_lift_own_deadline(call);
    call->turn.then = again;
    fair_ticket_open(&call->turn.ticket, share, 1);
    fair_ticket_wait(&call->turn.ticket, &answers->late);
    tasks_add(call_tasks(call), &answers->serving);
}

bool large_answers_enter(struct grpc_call *call, void (*again)(struct grpc_call *call))
{
    if (!has_room(call, SIZE_MAX)) {
        wait_for_room(call, again);
        return false;
    }
    call_services(call)->large_answers->count++;
    grpc_lift_own_deadline(call);
    return true;
}

void large_answers_leave(const struct grpc_call *call)
{
    struct large_answers *answers = call_services(call)->large_answers;

    assert(answers->count > 0);
    answers->count--;
}

void large_answers_init(struct large_answers *answers, const struct services *services)
{
    *answers = (struct large_answers){.services = services};
    fair_queue_init(&answers->late, 1);
    fair_queue_init(&answers->unbuilt, 1);
    task_init(&answers->serving, serve_late_answer, NULL);
}

void large_answers_release(struct large_answers *answers)
{
    fair_queue_release(&answers->late);
    fair_queue_release(&answers->unbuilt);
}

void answer_end(struct answer *answer, void (*again)(struct grpc_call *call))
{
    bool is_early = again != NULL && answer->out->size > grpc_answer_room(answer->call);

    if (answer->out->failed ||
        (answer->part_count == 0 && !is_early && !needs_spool(answer->call, answer->out->size))) {
        release(answer, call_kv(answer->call));
        grpc_reply_end(answer->call);
    } else if (again != NULL &&
               !has_room(answer->call, answer->part_count > 0 ? SIZE_MAX : answer->out->size)) {
        release(answer, call_kv(answer->call));
        byte_buffer_reset(answer->out, 0);
        wait_for_room(answer->call, again);
    } else {
        answer_later(answer);
    }
}
