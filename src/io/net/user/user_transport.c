/* SPDX-License-Identifier: MIT */
/* user_transport.c -- packs messages into the frames of a user's transport, and unpacks those that arrive; see
 * user_transport.h.
 *
 * The lock guards everything that other threads use: the node on the transport, the inbox, hints, counters. It is
 * never held while the user's send or the sink is called.
 */
#include "user_transport.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "codec.h"
#include "drop_log.h"
#include "user_frame.h"

/* The default size of the inbox. It has room for the longest message, even if that is split into
 * the smallest frames. */
#define INBOX_BYTES_DEFAULT (80u << 20)
#define FRAME_BYTES_DEFAULT (1u << 20)
/* If the user sets a larger frame_bytes_max, it is reduced to this size. Every peer accepts a batch
 * or a message of this size. */
#define FRAME_BYTES_MOST (32u << 20)

/* The encoded messages that wait for the next flush to one peer. */
struct outgoing {
    decree_node_id to;
    struct frame *first, **last;
};

/* The batch that is arriving from one sender. The entry is free while its batch has no bytes. */
struct incoming {
    decree_node_id from;
    uint64_t used_at; /* the value of frames_taken at its last use */
    struct user_batch batch;
};

/* The peers that the user's program has reported as unreachable. */
struct hints {
    uint32_t count;
    decree_node_id ids[USER_PEERS_MAX];
};

struct decree_transport {
    struct transport port; /* must be first, so that pointers can be cast */
    struct decree_transport_options options;
    struct transport_sink sink;
    struct encoder encoder;
    struct decoder decoder;
    uint64_t batches, frames_taken;
    uint32_t outgoing_count;
    struct outgoing outgoing[USER_PEERS_MAX];
    struct incoming incoming[USER_PEERS_MAX];
    atomic_bool allows_any_id;
    bool polling;
    pthread_mutex_t lock;
    /* The lock guards these fields. */
    struct user_transport_config config; /* its `self` is 0 while no node is attached */
    struct encoded_queue inbox;
    struct hints unreachable;
    struct decree_transport_counters counters;
    struct drop_log drops;
};

static void user_lock(struct decree_transport *user)
{
    int error = pthread_mutex_lock(&user->lock);

    assert(error == 0);
    (void)error;
}

static void user_unlock(struct decree_transport *user)
{
    int error = pthread_mutex_unlock(&user->lock);

    assert(error == 0);
    (void)error;
}

static void user_count(struct decree_transport *user, uint64_t *counter, uint64_t amount)
{
    user_lock(user);
    *counter += amount;
    user_unlock(user);
}

static void user_wake(const struct decree_transport *user)
{
    if (user->config.wake != NULL)
        user->config.wake(user->config.wake_context);
}

/* Counts dropped frames for the log, which the loop writes later. It does nothing while no node is
 * attached. The caller holds the lock. */
static void user_note_drop(struct decree_transport *user, enum drop_reason reason,
                           decree_node_id peer, uint64_t frames)
{
    if (user->config.self != 0 && drop_log_note(&user->drops, reason, peer, frames))
        user_wake(user);
}

static void user_drop(struct decree_transport *user, enum drop_reason reason, decree_node_id peer,
                      uint64_t frames)
{
    user_lock(user);
    *(reason == DROP_GARBAGE ? &user->counters.garbage : &user->counters.dropped) += frames;
    user_note_drop(user, reason, peer, frames);
    user_unlock(user);
}

/* Returns true if the id may be a peer's. The caller holds the lock, or is on the loop's thread. */
static bool user_is_peer(const struct decree_transport *user, decree_node_id id)
{
    return user->config.self != 0 && id != user->config.self && id >= 1 &&
           id <= (user->allows_any_id ? INT32_MAX : user->config.member_count);
}

/* ---- sending ---- */

/* Finds or adds the queue for a peer. Returns NULL if there is no room for another peer. */
static struct outgoing *user_outgoing_to(struct decree_transport *user, decree_node_id to)
{
    struct outgoing *outgoing;

    for (uint32_t i = 0; i < user->outgoing_count; i++)
        if (user->outgoing[i].to == to)
            return &user->outgoing[i];
    if (user->outgoing_count == USER_PEERS_MAX)
        return NULL;
    outgoing = &user->outgoing[user->outgoing_count++];
    *outgoing = (struct outgoing){.to = to, .last = &outgoing->first};
    return outgoing;
}

static void user_send(struct transport *transport, const struct peer_message *message)
{
    struct decree_transport *user = (struct decree_transport *)transport;
    decree_node_id to = peer_message_to(message);
    struct outgoing *outgoing;
    struct frame *frame;
    int error;

    assert(to != user->config.self);
    outgoing = user_is_peer(user, to) ? user_outgoing_to(user, to) : NULL;
    if (outgoing == NULL) {
        user_drop(user, user_is_peer(user, to) ? DROP_QUEUE_FULL : DROP_STRANGER, to, 1);
        return;
    }
    error = encoder_encode(&user->encoder, message, &frame);
    if (error != 0) {
        user_drop(user, error == DECREE_TOO_LARGE ? DROP_TOO_LARGE : DROP_NO_MEMORY, to, 1);
        return;
    }
    *outgoing->last = frame;
    outgoing->last = &frame->next;
}

static struct frame *outgoing_pop(struct outgoing *outgoing)
{
    struct frame *frame = outgoing->first;

    assert(frame != NULL);
    outgoing->first = frame->next;
    if (outgoing->first == NULL)
        outgoing->last = &outgoing->first;
    frame->next = NULL;
    return frame;
}

/* Returns the size of the next batch, which has as many messages as fit into one frame, but at
 * least one. */
static uint32_t batch_size_of(const struct outgoing *outgoing, uint32_t size_max)
{
    uint32_t size = outgoing->first->size;

    for (const struct frame *frame = outgoing->first->next;
         frame != NULL && size < size_max && frame->size <= size_max - size; frame = frame->next)
        size += frame->size;
    return size;
}

/* Sends a batch in as many frames as it needs, and returns their number. `bytes` begins with
 * room for one frame head, and the batch follows. Each later head is written in place before its
 * piece, over bytes that were already sent. */
static uint32_t user_send_pieces(struct decree_transport *user, decree_node_id to, uint8_t *bytes,
                                 uint32_t batch_size)
{
    struct user_frame_head head = {.from = user->config.self,
                                   .to = to,
                                   .batch_size = batch_size,
                                   .cluster_id = user->config.cluster_id,
                                   .number = ++user->batches};
    uint32_t room = user->options.frame_bytes_max - USER_FRAME_HEAD_BYTES, pieces = 0;

    while (head.offset < batch_size) {
        uint32_t left = batch_size - head.offset, size = left < room ? left : room;

        user_frame_write(&head, bytes + head.offset, USER_FRAME_HEAD_BYTES + size);
        user->options.send(user->options.context, to, bytes + head.offset,
                           USER_FRAME_HEAD_BYTES + size);
        head.offset += size;
        pieces++;
    }
    return pieces;
}

static void user_send_batch(struct decree_transport *user, struct outgoing *outgoing)
{
    uint32_t size = batch_size_of(outgoing, user->options.frame_bytes_max - USER_FRAME_HEAD_BYTES);
    uint8_t *bytes = malloc(USER_FRAME_HEAD_BYTES + (size_t)size);
    uint32_t messages = 0;

    for (uint32_t used = 0; used < size; messages++) {
        struct frame *frame = outgoing_pop(outgoing);

        if (bytes != NULL)
            frame_copy(frame, bytes + USER_FRAME_HEAD_BYTES + used);
        used += frame->size;
        frame_free(frame);
    }
    if (bytes == NULL)
        user_drop(user, DROP_NO_MEMORY, outgoing->to, messages);
    else
        user_count(user, &user->counters.frames_sent,
                   user_send_pieces(user, outgoing->to, bytes, size));
    free(bytes);
}

static void user_flush(struct transport *transport)
{
    struct decree_transport *user = (struct decree_transport *)transport;

    for (uint32_t i = 0; i < user->outgoing_count; i++)
        while (user->outgoing[i].first != NULL)
            user_send_batch(user, &user->outgoing[i]);
    user->outgoing_count = 0;
}

/* ---- receiving ---- */

/* Returns true if the frame is for this node, and from one of its peers. The caller holds the
 * lock. */
static bool is_for_us(const struct decree_transport *user, const struct user_frame_head *head)
{
    const struct user_transport_config *config = &user->config;

    return user_is_peer(user, head->from) && head->to == config->self &&
           head->cluster_id == config->cluster_id;
}

/* Counts a frame that is not for this node, or not from its peers. Frames for other nodes are
 * not logged, because the user's transport may broadcast every frame. The caller holds the lock. */
static void user_note_foreign(struct decree_transport *user, const struct user_frame_head *head)
{
    user->counters.foreign++;
    if (head->to == user->config.self)
        user_note_drop(
            user, head->cluster_id != user->config.cluster_id ? DROP_OTHER_CLUSTER : DROP_STRANGER,
            head->from, 1);
}

/* Puts a frame into the inbox, and takes ownership of it. The caller holds the lock. */
static void user_keep_frame(struct decree_transport *user, struct encoded_message *encoded)
{
    decree_node_id from = encoded->from;
    uint32_t dropped;

    user->counters.frames_received++;
    if (user->inbox.first == NULL)
        user_wake(user);
    encoded_queue_push(&user->inbox, encoded);
    dropped = encoded_queue_trim(&user->inbox, user->config.inbox_bytes_max);
    user->counters.dropped += dropped;
    user_note_drop(user, DROP_INBOX_FULL, from, dropped);
}

static struct encoded_message *copy_frame(const uint8_t *frame, size_t size,
                                          const struct user_frame_head *head)
{
    struct encoded_message *encoded = encoded_message_new(size);

    if (encoded == NULL)
        return NULL;
    memcpy(encoded->chunk->data, frame, size);
    encoded->from = head->from;
    return encoded;
}

void decree_transport_deliver(struct decree_transport *transport, const uint8_t *frame, size_t size)
{
    struct encoded_message *encoded;
    struct user_frame_head head;

    assert(frame != NULL || size == 0);
    if (!user_frame_read(&head, frame, size, FRAME_BYTES_MAX_DEFAULT) ||
        !user_frame_is_sound(frame, size)) {
        user_drop(transport, DROP_GARBAGE, 0, 1);
        return;
    }
    encoded = copy_frame(frame, size, &head);
    user_lock(transport);
    if (!is_for_us(transport, &head)) {
        user_note_foreign(transport, &head);
        encoded_message_free(encoded);
    } else if (encoded == NULL) {
        transport->counters.dropped++;
        user_note_drop(transport, DROP_NO_MEMORY, head.from, 1);
    } else {
        user_keep_frame(transport, encoded);
    }
    user_unlock(transport);
}

static void hints_add(struct hints *hints, decree_node_id id)
{
    for (uint32_t i = 0; i < hints->count; i++)
        if (hints->ids[i] == id)
            return;
    if (hints->count < USER_PEERS_MAX)
        hints->ids[hints->count++] = id;
}

void decree_transport_unreachable(struct decree_transport *transport, decree_node_id member)
{
    user_lock(transport);
    if (user_is_peer(transport, member)) {
        hints_add(&transport->unreachable, member);
        user_wake(transport);
    }
    user_unlock(transport);
}

/* Delivers one message of a batch, whose bytes lie in `chunk`. Returns the message's size, or 0 if
 * the bytes are not a message. */
static size_t user_take_message(struct decree_transport *user, struct chunk *chunk,
                                const uint8_t *at, size_t size, decree_node_id from)
{
    struct peer_message message;
    struct peer_letter decoded;
    struct frame_header header;
    int error;

    if (size < FRAME_HEADER_BYTES || frame_header_read(&header, at, FRAME_BYTES_MAX_DEFAULT) != 0 ||
        header.payload_size > size - FRAME_HEADER_BYTES || header.type == FRAME_HELLO ||
        !frame_is_sound(&header, at + FRAME_HEADER_BYTES))
        return 0;
    error = decoder_decode(&user->decoder, &header, at + FRAME_HEADER_BYTES, chunk, from,
                           user->config.self, &decoded);
    if (error == DECREE_CORRUPT)
        return 0;
    if (error != 0) {
        user_drop(user, DROP_NO_MEMORY, from, 1);
    } else {
        message = peer_letter_message(&decoded);
        user->sink.message(user->sink.context, &message);
        decoder_drop(&user->decoder, &decoded);
    }
    return FRAME_HEADER_BYTES + header.payload_size;
}

static void user_take_batch(struct decree_transport *user, struct user_batch *batch,
                            decree_node_id from)
{
    size_t size = batch->size, offset = 0;
    struct chunk *chunk = user_batch_take(batch, &offset);

    if (chunk == NULL) {
        user_drop(user, DROP_NO_MEMORY, from, 1);
        return;
    }
    while (size > 0) {
        size_t taken = user_take_message(user, chunk, chunk->data + offset, size, from);

        if (taken == 0) {
            user_drop(user, DROP_GARBAGE, from, 1);
            break;
        }
        offset += taken;
        size -= taken;
    }
    chunk_unref(chunk);
}

static uint64_t incoming_worth(const struct incoming *incoming)
{
    return incoming->batch.got == 0 ? 0 : incoming->used_at;
}

/* Returns the entry for a sender's batch. A new sender gets a free entry. If none is free, it
 * takes over the entry that has waited longest for its next piece. */
static struct incoming *user_incoming_from(struct decree_transport *user, decree_node_id from)
{
    struct incoming *least = &user->incoming[0];

    for (uint32_t i = 0; i < USER_PEERS_MAX; i++) {
        if (user->incoming[i].from == from)
            return &user->incoming[i];
        if (incoming_worth(&user->incoming[i]) < incoming_worth(least))
            least = &user->incoming[i];
    }
    if (least->batch.got > 0)
        user_drop(user, DROP_PIECES, least->from, 1);
    user_batch_release(&least->batch);
    least->from = from;
    return least;
}

static void user_take_frame(struct decree_transport *user, struct encoded_message *encoded)
{
    struct incoming *incoming = user_incoming_from(user, encoded->from);
    struct user_frame_head head;
    uint32_t dropped;
    bool frame;

    frame = user_frame_read(&head, encoded->chunk->data, encoded->size, FRAME_BYTES_MAX_DEFAULT);
    assert(frame); /* decree_transport_deliver() has checked it */
    (void)frame;
    incoming->used_at = ++user->frames_taken;
    dropped = user_batch_add(&incoming->batch, &head, encoded);
    if (dropped > 0)
        user_drop(user, DROP_PIECES, incoming->from, dropped);
    if (user_batch_is_whole(&incoming->batch))
        user_take_batch(user, &incoming->batch, incoming->from);
}

bool user_transport_poll(struct transport *transport)
{
    struct decree_transport *user = (struct decree_transport *)transport;
    struct encoded_message *encoded;
    struct encoded_queue inbox;
    struct hints unreachable;
    struct drop_lines drops;
    bool any, has_drops;

    assert(!user->polling);
    user->polling = true;
    user_lock(user);
    inbox = user->inbox;
    user->inbox = (struct encoded_queue){0};
    unreachable = user->unreachable;
    user->unreachable.count = 0;
    has_drops = drop_log_take(&user->drops, &drops);
    user_unlock(user);
    if (has_drops)
        drop_lines_write(&drops, user->config.logger);
    any = inbox.first != NULL || unreachable.count != 0;
    while ((encoded = encoded_queue_pop(&inbox)) != NULL)
        user_take_frame(user, encoded);
    for (uint32_t i = 0; i < unreachable.count; i++)
        user->sink.on_unreachable(user->sink.context, unreachable.ids[i]);
    user->polling = false;
    return any;
}

/* ---- attaching and detaching a node ---- */

static void user_close(struct transport *transport, void (*closed)(void *context), void *context)
{
    struct decree_transport *user = (struct decree_transport *)transport;
    void (*detached)(void *context) = user->config.detached;

    assert(!user->polling);
    user_lock(user);
    user->config = (struct user_transport_config){0};
    user->drops = (struct drop_log){.waiting.any = false};
    encoded_queue_release(&user->inbox);
    user->unreachable.count = 0;
    user_unlock(user);
    for (uint32_t i = 0; i < USER_PEERS_MAX; i++) {
        while (user->outgoing[i].first != NULL)
            frame_free(outgoing_pop(&user->outgoing[i]));
        user_batch_release(&user->incoming[i].batch);
    }
    encoder_release(&user->encoder);
    decoder_release(&user->decoder);
    if (detached != NULL)
        detached(user->options.context);
    closed(context);
}

static const struct transport_ops user_ops = {
    .send = user_send, .flush = user_flush, .close = user_close};

int user_transport_open(struct transport **ret_transport, struct decree_transport *user,
                        const struct user_transport_config *config,
                        const struct transport_sink *sink)
{
    bool taken;

    assert(config->self >= 1 && config->self <= INT32_MAX);
    assert(config->member_count <= DECREE_MEMBERS_MAX);
    user_lock(user);
    taken = user->config.self != 0;
    if (!taken) {
        user->config = *config;
        if (user->config.inbox_bytes_max == 0)
            user->config.inbox_bytes_max = INBOX_BYTES_DEFAULT;
    }
    user_unlock(user);
    if (taken)
        return DECREE_INVALID;
    user->port.ops = &user_ops;
    user->sink = *sink;
    encoder_init(&user->encoder, FRAME_BYTES_MAX_DEFAULT);
    decoder_init(&user->decoder);
    user->outgoing_count = 0;
    *ret_transport = &user->port;
    return 0;
}

/* ---- the user's calls ---- */

int decree_transport_new(struct decree_transport **ret_transport,
                         const struct decree_transport_options *options)
{
    uint32_t size_max = options->frame_bytes_max;
    struct decree_transport *user;

    if (options->send == NULL || (size_max != 0 && size_max < DECREE_FRAME_BYTES_MIN))
        return DECREE_INVALID;
    user = calloc(1, sizeof(*user));
    if (user == NULL || pthread_mutex_init(&user->lock, NULL) != 0) {
        free(user);
        return DECREE_NOMEM;
    }
    user->options = *options;
    if (size_max == 0)
        user->options.frame_bytes_max = FRAME_BYTES_DEFAULT;
    if (size_max > FRAME_BYTES_MOST)
        user->options.frame_bytes_max = FRAME_BYTES_MOST;
    *ret_transport = user;
    return 0;
}

void decree_transport_allow_any_id(struct decree_transport *transport)
{
    transport->allows_any_id = true;
}

bool user_transport_allows_any_id(struct decree_transport *user)
{
    return user->allows_any_id;
}

void decree_transport_free(struct decree_transport *transport)
{
    if (transport == NULL)
        return;
    assert(transport->config.self == 0); /* its node must be closed first */
    pthread_mutex_destroy(&transport->lock);
    free(transport);
}

decree_node_id decree_transport_address(struct decree_transport *transport)
{
    decree_node_id self;

    user_lock(transport);
    self = transport->config.self;
    user_unlock(transport);
    return self;
}

void decree_transport_counters(struct decree_transport *transport,
                               struct decree_transport_counters *ret_counters)
{
    user_lock(transport);
    *ret_counters = transport->counters;
    user_unlock(transport);
}

uint32_t user_transport_frame_bytes_max(const struct decree_transport *user)
{
    return user->options.frame_bytes_max;
}
