/* SPDX-License-Identifier: MIT */
/* gateway_large.c -- converts large answers to JSON on other threads. For a million keys, the JSON has
 * a hundred megabytes, and making it takes a second.
 *
 *     message --> a thread: message to JSON --> the loop: chunks as the client reads
 *             --> a thread: frees the JSON
 *
 * The threads share no data with the loop while they work, so they need no lock. Each turn of the
 * loop writes only a limited number of chunks. Otherwise a fast client could hold up the loop.
 */
#include <assert.h>
#include <stdlib.h>

#include "gateway_inside.h"
#include "loop_part.h"
#include "protobuf_json.h"

#define CHUNK_BYTES ((size_t)64 * 1024)
#define CHUNKS_PER_TURN 16u
/* At most this many answers are converted at a time. */
#define CONVERSIONS_MAX 2u

struct gateway_large {
    struct side_work work;
    /* This loop part is open while chunks are sent, and keeps the loop awake while the client
     * accepts more. */
    struct loop_part part;
    struct gateway *gateway;
    struct list_link link; /* in gateway->large_waiting */
    struct http_call *call;
    const ProtobufCMessageDescriptor *output;
    struct byte_buffer answer;
    const uint8_t *message; /* points into `answer` */
    size_t message_size;
    struct byte_buffer json;
    size_t at; /* bytes of json that were sent */
};

/* ---- the end ---- */

/* Frees the large buffers, on another thread. */
static void large_release(struct side_work *work)
{
    struct gateway_large *large = work->data;

    byte_buffer_release(&large->answer);
    byte_buffer_release(&large->json);
}

static void large_released(struct side_work *work)
{
    free(work->data);
}

static void large_free(void *context)
{
    struct gateway_large *large = context;

    side_work_start(&large->work, large->gateway->loop, large_release, large_released);
}

/* ---- chunks ---- */

static void large_end(struct gateway_large *large)
{
    loop_part_close(&large->part, large_free, large);
}

static void large_on_turn(void *context)
{
    struct gateway_large *large = context;

    if (!loop_part_is_awake(&large->part))
        return;
    for (unsigned i = 0; i < CHUNKS_PER_TURN && large->at < large->json.size; i++) {
        size_t left = large->json.size - large->at;
        size_t size = left < CHUNK_BYTES ? left : CHUNK_BYTES;

        if (http_stream_write(large->call, large->json.data + large->at, size) != 0) {
            loop_part_stay_awake(&large->part, false);
            return;
        }
        large->at += size;
    }
    if (large->at < large->json.size)
        return;
    http_stream_end(large->call);
    large_end(large);
}

static void large_on_writable(struct http_call *, void *context)
{
    struct gateway_large *large = context;

    loop_part_stay_awake(&large->part, true);
}

static void large_on_gone(struct http_call *call, void *context)
{
    struct gateway_large *large = context;

    assert(large->call == call);
    large_end(large);
}

static void large_begin(struct gateway_large *large)
{
    static const struct http_stream_events events = {large_on_writable, large_on_gone};
    static const struct loop_part_calls calls = {.turn = large_on_turn};

    loop_part_start(&large->part, large->gateway->loop, &calls, large);
    loop_part_stay_awake(&large->part, true);
    http_call_add_header(large->call, GATEWAY_HEADER);
    http_stream_begin(large->call, 200, "application/json", &events, large);
}

/* ---- conversion ---- */

static void large_convert_next(struct gateway *gateway);

/* Converts the message to JSON, on another thread. */
static void large_convert(struct side_work *work)
{
    struct gateway_large *large = work->data;
    const ProtobufCMessage *message;
    struct arena arena;

    arena_init(&arena, GATEWAY_MESSAGE_BYTES_MAX);
    message = protobuf_c_message_unpack(large->output, &arena.allocator, large->message_size,
                                        large->message);
    if (message != NULL)
        protobuf_json_write(&large->json, message);
    else
        large->json.failed = true;
    arena_release(&arena);
    byte_buffer_release(&large->answer);
}

static void large_converted(struct side_work *work)
{
    struct gateway_large *large = work->data;

    large->gateway->large_converting--;
    large_convert_next(large->gateway);
    if (!http_call_resume(large->call)) {
        large_free(large);
    } else if (large->json.failed) {
        gateway_fail(large->call, GRPC_RESOURCE_EXHAUSTED,
                     "decree: no memory for an answer of this size");
        large_free(large);
    } else {
        large_begin(large);
    }
}

static void large_convert_next(struct gateway *gateway)
{
    struct gateway_large *large;

    if (gateway->large_converting == CONVERSIONS_MAX || list_alone(&gateway->large_waiting))
        return;
    large = list_owner(gateway->large_waiting.next, struct gateway_large, link);
    list_remove(&large->link);
    gateway->large_converting++;
    side_work_start(&large->work, gateway->loop, large_convert, large_converted);
}

bool gateway_answer_large(struct gateway *gateway, struct http_call *call,
                          const ProtobufCMessageDescriptor *output, struct byte_buffer *answer,
                          const uint8_t *message, size_t size)
{
    struct gateway_large *large = calloc(1, sizeof(*large));

    if (large == NULL)
        return false;
    *large = (struct gateway_large){.work = {.data = large},
                                    .gateway = gateway,
                                    .call = call,
                                    .output = output,
                                    .answer = *answer,
                                    .message = message,
                                    .message_size = size};
    *answer = (struct byte_buffer){0};
    list_init(&large->link);
    list_append(&gateway->large_waiting, &large->link);
    large_convert_next(gateway);
    return true;
}
