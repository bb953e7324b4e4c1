/* SPDX-License-Identifier: MIT */
/* watch_messages.h -- the messages of etcdserverpb.Watch as plain structs and bytes.
 *
 * A response's events are most of it, and one event goes to many watches: it is written once, as
 * the bytes of the response's field 11, and copied into each response.
 */
#ifndef DECREE_ETCD_WATCH_MESSAGES_H
#define DECREE_ETCD_WATCH_MESSAGES_H

#include "kv_messages.h"

/* The fields of a response that code other than clients has to recognise. */
enum watch_response_field { WATCH_RESPONSE_CANCELLED = 4, WATCH_RESPONSE_EVENTS = 11 };

enum watch_request_kind { WATCH_REQUEST_NONE, WATCH_CREATE, WATCH_CANCEL, WATCH_PROGRESS };

struct watch_request {
    enum watch_request_kind kind;
    struct kv_bytes key, range_end; /* create; borrowed from the message */
    int64_t start_revision;         /* 0: from now on */
    int64_t id; /* the watch to cancel or to create; 0 lets the server choose a new id */
    bool progress_notify, prev_kv, fragment, no_put, no_delete;
    const char *refusal; /* create: set by the service if the caller lacks a right; NULL: none */
};

/* Returns false if the message is malformed. A request of an unknown kind becomes
 * WATCH_REQUEST_NONE. */
bool watch_request_read(const uint8_t *message, size_t size, struct watch_request *ret_request);

/* A request without a key means the lowest key. */
static inline struct kv_bytes watch_request_key(const struct watch_request *request)
{
    return request->key.size > 0 ? request->key : (struct kv_bytes){(const uint8_t *)"", 1};
}

struct watch_response { /* without its events */
    struct response_header header;
    int64_t id;
    bool created, cancelled;
    int64_t compact_revision;
    const char *cancel_reason; /* NULL: none */
};

void watch_response_write(struct byte_buffer *out, const struct watch_response *response);

/* Begins a response that has events only, which follow. head: its header, written before. */
void watch_events_begin(struct byte_buffer *out, const struct byte_buffer *head, int64_t id);

/* Says that the rest of the events comes in another response. */
void watch_response_fragment(struct byte_buffer *out);

/* An event; previous is NULL if it is not wanted, or there was none. */
void watch_event_write(struct byte_buffer *out, const struct kv_change *change,
                       const struct kv_pair *previous);

#endif
