/* SPDX-License-Identifier: MIT */
/* memory_hub.c -- the transport between nodes of one process. One lock for each hub guards the list of members and
 * all inboxes, and is held only while a few pointers change.
 *
 * send() encodes a message on the sender's thread, into one piece of memory. flush() links it into the receiver's
 * inbox. poll() takes the whole inbox, and delivers from it without the lock.
 */
#include "memory_hub.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>

#include "codec.h"
#include "drop_log.h"
#include "encoded_queue.h"

#define INBOX_BYTES_DEFAULT (64u << 20)

struct memory_transport {
    struct transport transport; /* must be first, so that pointers can be cast */
    struct decree_hub *hub;
    struct memory_config config;
    struct transport_sink sink;
    struct encoder encoder;
    struct decoder decoder;
    struct encoded_queue outbox; /* messages that wait for flush() */
    /* Counts the messages that were too large, or for which memory was lacking. */
    uint64_t unsent;
    bool polling;
    /* The hub's lock guards the following fields. */
    struct memory_transport *next;
    struct encoded_queue inbox;
    uint64_t dropped;
    struct drop_log drops;
    /* absent_count is the number of entries in `absent`. The first told_count of them have been
     * reported to the node as unreachable. */
    uint32_t absent_count, told_count;
    /* the peers that were not on the hub when this node last sent to them */
    decree_node_id absent[DECREE_MEMBERS_MAX];
};

struct decree_hub {
    pthread_mutex_t lock;
    struct memory_transport *members;
};

int decree_hub_new(struct decree_hub **ret_hub)
{
    struct decree_hub *hub = calloc(1, sizeof(*hub));

    if (hub == NULL)
        return DECREE_NOMEM;
    if (pthread_mutex_init(&hub->lock, NULL) != 0) {
        free(hub);
        return DECREE_NOMEM;
    }
    *ret_hub = hub;
    return 0;
}

void decree_hub_free(struct decree_hub *hub)
{
    if (hub == NULL)
        return;
    assert(hub->members == NULL);
    pthread_mutex_destroy(&hub->lock);
    free(hub);
}

static void hub_lock(struct decree_hub *hub)
{
    int error = pthread_mutex_lock(&hub->lock);

    assert(error == 0);
}

static void hub_unlock(struct decree_hub *hub)
{
    int error = pthread_mutex_unlock(&hub->lock);

    assert(error == 0);
}

static struct memory_transport *hub_find(struct decree_hub *hub, decree_node_id id)
{
    struct memory_transport *memory = hub->members;

    while (memory != NULL && memory->config.self != id)
        memory = memory->next;
    return memory;
}

static void memory_send(struct transport *transport, const struct peer_message *message)
{
    struct memory_transport *memory = (struct memory_transport *)transport;
    struct encoded_message *encoded = NULL;
    struct frame *frame;
    int error;

    assert(peer_message_to(message) != memory->config.self);
    error = encoder_encode(&memory->encoder, message, &frame);
    if (error == 0) {
        encoded = encoded_message_new(frame->size);
        if (encoded != NULL)
            frame_copy(frame, encoded->chunk->data);
        frame_free(frame);
    }
    if (encoded == NULL) {
        memory->unsent++;
        hub_lock(memory->hub);
        (void)drop_log_note(&memory->drops,
                            error == DECREE_TOO_LARGE ? DROP_TOO_LARGE : DROP_NO_MEMORY,
                            peer_message_to(message), 1);
        hub_unlock(memory->hub);
        return;
    }
    encoded->from = memory->config.self;
    encoded->to = peer_message_to(message);
    encoded_queue_push(&memory->outbox, encoded);
}

static void hub_wake(const struct memory_transport *memory)
{
    if (memory->config.wake != NULL)
        memory->config.wake(memory->config.wake_context);
}

static void hub_forget_absent(struct memory_transport *memory, decree_node_id peer)
{
    for (uint32_t i = 0; i < memory->absent_count; i++) {
        if (memory->absent[i] != peer)
            continue;
        memory->absent_count--;
        for (uint32_t j = i; j < memory->absent_count; j++)
            memory->absent[j] = memory->absent[j + 1];
        if (i < memory->told_count)
            memory->told_count--;
        return;
    }
}

/* Notes that the peer is not on the hub. The next poll reports the peer as unreachable. The peer is
 * not reported again until it has been back on the hub. */
static void hub_note_absent(struct memory_transport *memory, decree_node_id peer)
{
    for (uint32_t i = 0; i < memory->absent_count; i++) {
        if (memory->absent[i] == peer)
            return;
    }
    /* The list of absent peers may fill up with members that have left the cluster. If it is full,
     * the oldest entry is dropped. */
    if (memory->absent_count == DECREE_MEMBERS_MAX)
        hub_forget_absent(memory, memory->absent[0]);
    memory->absent[memory->absent_count++] = peer;
    hub_wake(memory);
}

static void hub_drop(struct memory_transport *receiver, enum drop_reason reason,
                     decree_node_id from, uint32_t count)
{
    receiver->dropped += count;
    if (drop_log_note(&receiver->drops, reason, from, count))
        hub_wake(receiver);
}

/* Puts a message into the receiver's inbox, and takes ownership of it. The caller holds the hub's
 * lock. */
static void hub_pass(const struct memory_transport *sender, struct memory_transport *receiver,
                     struct encoded_message *encoded)
{
    if (receiver->config.cluster_id != sender->config.cluster_id) {
        encoded_message_free(encoded);
        hub_drop(receiver, DROP_OTHER_CLUSTER, sender->config.self, 1);
        return;
    }
    if (receiver->inbox.first == NULL)
        hub_wake(receiver);
    encoded_queue_push(&receiver->inbox, encoded);
    hub_drop(receiver, DROP_INBOX_FULL, sender->config.self,
             encoded_queue_trim(&receiver->inbox, receiver->config.inbox_bytes_max));
}

static void memory_flush(struct transport *transport)
{
    struct memory_transport *memory = (struct memory_transport *)transport;
    struct memory_transport *receiver;
    struct encoded_message *encoded;

    if (memory->outbox.first == NULL)
        return;
    hub_lock(memory->hub);
    while ((encoded = encoded_queue_pop(&memory->outbox)) != NULL) {
        receiver = hub_find(memory->hub, encoded->to);
        if (receiver == NULL) {
            hub_note_absent(memory, encoded->to);
            encoded_message_free(encoded);
            continue;
        }
        hub_forget_absent(memory, encoded->to);
        hub_pass(memory, receiver, encoded);
    }
    hub_unlock(memory->hub);
}

static void memory_deliver(struct memory_transport *memory, const struct encoded_message *encoded)
{
    const uint8_t *payload = encoded->chunk->data + FRAME_HEADER_BYTES;
    struct peer_message message;
    struct peer_letter decoded;
    struct frame_header header;
    int error;

    error = frame_header_read(&header, encoded->chunk->data, UINT32_MAX);
    assert(error == 0);
    error = decoder_decode(&memory->decoder, &header, payload, encoded->chunk, encoded->from,
                           encoded->to, &decoded);
    assert(error != DECREE_CORRUPT);
    if (error != 0)
        return;
    message = peer_letter_message(&decoded);
    memory->sink.message(memory->sink.context, &message);
    decoder_drop(&memory->decoder, &decoded);
}

bool memory_transport_poll(struct transport *transport)
{
    struct memory_transport *memory = (struct memory_transport *)transport;
    decree_node_id absent[DECREE_MEMBERS_MAX];
    uint32_t absent_count = 0;
    struct encoded_message *encoded;
    struct encoded_queue inbox;
    struct drop_lines drops;
    bool any, has_drops;

    assert(!memory->polling);
    memory->polling = true;
    hub_lock(memory->hub);
    inbox = memory->inbox;
    memory->inbox = (struct encoded_queue){0};
    while (memory->told_count < memory->absent_count)
        absent[absent_count++] = memory->absent[memory->told_count++];
    has_drops = drop_log_take(&memory->drops, &drops);
    hub_unlock(memory->hub);
    if (has_drops)
        drop_lines_write(&drops, memory->config.logger);
    any = inbox.first != NULL || absent_count > 0;
    while ((encoded = encoded_queue_pop(&inbox)) != NULL) {
        memory_deliver(memory, encoded);
        encoded_message_free(encoded);
    }
    for (uint32_t i = 0; i < absent_count; i++)
        memory->sink.unreachable(memory->sink.context, absent[i]);
    memory->polling = false;
    return any;
}

uint64_t memory_transport_dropped(struct transport *transport)
{
    struct memory_transport *memory = (struct memory_transport *)transport;
    uint64_t dropped;

    hub_lock(memory->hub);
    dropped = memory->dropped;
    hub_unlock(memory->hub);
    return dropped + memory->unsent;
}

static void memory_close(struct transport *transport, void (*closed)(void *context), void *context)
{
    struct memory_transport *memory = (struct memory_transport *)transport;
    struct memory_transport **link = &memory->hub->members;

    assert(!memory->polling);
    hub_lock(memory->hub);
    while (*link != memory) {
        assert(*link != NULL);
        link = &(*link)->next;
    }
    *link = memory->next;
    hub_unlock(memory->hub);
    encoded_queue_release(&memory->inbox);
    encoded_queue_release(&memory->outbox);
    encoder_release(&memory->encoder);
    decoder_release(&memory->decoder);
    free(memory);
    closed(context);
}

static const struct transport_ops memory_ops = {
    .send = memory_send, .flush = memory_flush, .close = memory_close};

int memory_transport_open(struct transport **ret_transport, struct decree_hub *hub,
                          const struct memory_config *config, const struct transport_sink *sink)
{
    struct memory_transport *memory = calloc(1, sizeof(*memory));
    bool taken;

    assert(hub != NULL);
    assert(config->self != 0);
    if (memory == NULL)
        return DECREE_NOMEM;
    *memory = (struct memory_transport){
        .transport = {&memory_ops}, .hub = hub, .config = *config, .sink = *sink};
    if (memory->config.inbox_bytes_max == 0)
        memory->config.inbox_bytes_max = INBOX_BYTES_DEFAULT;
    if (memory->config.frame_bytes_max == 0)
        memory->config.frame_bytes_max = FRAME_BYTES_MAX_DEFAULT;
    encoder_init(&memory->encoder, memory->config.frame_bytes_max);
    decoder_init(&memory->decoder);
    hub_lock(hub);
    taken = hub_find(hub, config->self) != NULL;
    if (!taken) {
        memory->next = hub->members;
        hub->members = memory;
    }
    hub_unlock(hub);
    if (taken) {
        free(memory);
        return DECREE_INVALID;
    }
    *ret_transport = &memory->transport;
    return 0;
}
