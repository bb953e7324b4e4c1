/* SPDX-License-Identifier: MIT */
/* watch_messages.h -- decodes the requests of etcdserverpb.Watch, and encodes its responses.
 *
 * Events are most of a response, and one event may go to many watches. So an event is encoded once,
 * as a field of a response, and those bytes are copied into each response. */
#ifndef DECREE_ETCD_WATCH_MESSAGES_H
#define DECREE_ETCD_WATCH_MESSAGES_H

#include "kv_messages.h"

/* The fields of a WatchResponse. The server's own watchers, such as locks, read some of them. */
enum watch_response_field {
    WATCH_RESPONSE_ID = 2,
    WATCH_RESPONSE_CREATED = 3,
    WATCH_RESPONSE_CANCELLED = 4,
    WATCH_RESPONSE_COMPACT_REVISION = 5,
    WATCH_RESPONSE_CANCEL_REASON = 6,
    WATCH_RESPONSE_FRAGMENT = 7,
    WATCH_RESPONSE_EVENTS = 11,
};

enum watch_request_kind { WATCH_REQUEST_NONE, WATCH_CREATE, WATCH_CANCEL, WATCH_PROGRESS };

struct watch_request {
    enum watch_request_kind kind;
    struct kv_bytes key, range_end; /* the range to watch; borrowed from the message */
    int64_t start_revision;         /* the first revision to send; 0 means from now on */
    int64_t id; /* the watch to cancel or to create; 0 lets the server choose a new id */
    bool progress_notify, prev_kv, fragment, no_put, no_delete;
    /* The reason why the watch must not be created, or NULL. The service sets it if the caller
     * lacks a right. */
    const char *refusal;
};

/* Returns false if the message is malformed. A request of an unknown kind becomes
 * WATCH_REQUEST_NONE. */
bool watch_request_read(const uint8_t *message, size_t size, struct watch_request *ret_request);

/* Returns the request's key. An empty key means the lowest key. */
static inline struct kv_bytes watch_request_key(const struct watch_request *request)
{
    return request->key.size > 0 ? request->key : (struct kv_bytes){(const uint8_t *)"", 1};
}

/* The fields of a WatchResponse other than its events. */
struct watch_response {
    struct response_header header;
    int64_t id;
    bool created, cancelled;
    int64_t compact_revision;
    const char *cancel_reason; /* may be NULL */
};

void watch_response_write(struct byte_buffer *out, const struct watch_response *response);

/* Begins a response that carries only events, which the caller then appends. `head` is the encoded
 * response header. */
void watch_events_begin(struct byte_buffer *out, const struct byte_buffer *head, int64_t id);

/* Marks the response as a fragment, whose remaining events come in another response. */
void watch_response_fragment(struct byte_buffer *out);

/* Appends an event. `previous` is the key's previous pair, or NULL if there was none or the watch
 * does not want it. */
void watch_event_write(struct byte_buffer *out, const struct kv_change *change,
                       const struct kv_pair *previous);

#endif
