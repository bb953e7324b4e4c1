/* SPDX-License-Identifier: MIT */
/* client_watch.c -- opens one stream after another, each from the revision where the last one
 * ended.
 *
 *     last response    where the next stream starts
 *     created          at the revision asked for, or after the header's revision
 *     events           after the last event's revision
 *     progress         after the header's revision
 */
#include "client_watch.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client_inside.h"

/* After this much silence, the client asks the server for its progress. */
#define SILENCE_MS 4000u
/* The allowed silence doubles after each timeout, up to this limit. A server may be silent for long
 * because it has a long history to search. */
#define SILENCE_MS_MAX 60000u

struct watch {
    struct client *client;
    Etcdserverpb__WatchCreateRequest create;
    Etcdserverpb__WatchProgressRequest progress;
    Etcdserverpb__WatchRequest question;
    const struct client_watch_sink *sink;
    uint64_t silence_ms;
    bool has_stood, asked;
    bool needs_login;
    unsigned login_repeats; /* logins since the watch was last created */
    /* The watch begins at a future revision, so the server reports no progress for it. */
    bool in_future;
    enum grpc_status end; /* the status with which the watch has ended, or OK while it runs */
    char reason[256];
};

/* Parses the prefix "rpc error: code = ... desc = " that Go puts before an error. Returns its
 * status and moves *reason past it, or returns UNKNOWN. */
static enum grpc_status watch_take_status(const char **reason)
{
    for (enum grpc_status code = GRPC_UNKNOWN; code <= GRPC_UNAUTHENTICATED; code++) {
        char prefix[64];

        snprintf(prefix, sizeof(prefix), "rpc error: code = %s desc = ", grpc_status_name(code));
        if (strncmp(*reason, prefix, strlen(prefix)) == 0) {
            *reason += strlen(prefix);
            return code;
        }
    }
    return GRPC_UNKNOWN;
}

static void note_revision(struct watch *watch, const Etcdserverpb__WatchResponse *response)
{
    int64_t next = response->header != NULL ? response->header->revision + 1 : 0;

    if (response->n_events > 0)
        next = response->events[response->n_events - 1]->kv->mod_revision + 1;
    else if (response->created && watch->create.start_revision != 0)
        return;
    if (next > watch->create.start_revision)
        watch->create.start_revision = next;
}

static bool is_whole(const Etcdserverpb__WatchResponse *response)
{
    for (size_t i = 0; i < response->n_events; i++)
        if (response->events[i]->kv == NULL)
            return false;
    return true;
}

static enum grpc_status explain_end(struct watch *watch,
                                    const Etcdserverpb__WatchResponse *response)
{
    const char *reason = response->cancel_reason;
    enum grpc_status code = watch_take_status(&reason);

    if (response->compact_revision != 0)
        snprintf(watch->reason, sizeof(watch->reason),
                 "the history is compacted: the oldest readable revision is %" PRId64,
                 response->compact_revision);
    else
        snprintf(watch->reason, sizeof(watch->reason), "%s",
                 reason[0] != '\0' ? reason : "the server has canceled the watch");
    return response->compact_revision != 0 ? GRPC_OUT_OF_RANGE : code;
}

/* etcd 3.4 reports an invalid token as "permission denied", so the first such error also leads to a
 * new login. */
static bool watch_should_log_in_again(struct watch *watch, const char *reason)
{
    if (client_should_log_in_again(watch->client, reason, &watch->login_repeats))
        return true;
    if (watch->client->login == NULL || watch->login_repeats > 0 ||
        strstr(reason, "permission denied") == NULL)
        return false;
    watch->login_repeats++;
    client_drop_token(watch->client);
    return true;
}

void client_watch_request_progress(struct client *client)
{
    atomic_fetch_add(&client->progress_wanted, 1);
    uv_async_send(&client->wakeup);
}

/* Returns true if the sink should get this response. A progress response is withheld if the client
 * has requested it only to check on a silent server. */
static bool watch_admit(struct watch *watch, const Etcdserverpb__WatchResponse *response)
{
    if (response->n_events > 0 || response->canceled)
        return true;
    if (response->created)
        return false;
    if (atomic_load(&watch->client->progress_wanted) == 0)
        return watch->create.progress_notify && response->watch_id >= 0;
    atomic_fetch_sub(&watch->client->progress_wanted, 1);
    return true;
}

/* Handles one response. Returns false if the stream should end. */
static bool on_response(struct watch *watch, const Etcdserverpb__WatchResponse *response)
{
    bool shown = watch_admit(watch, response);

    if (atomic_load(&watch->client->progress_wanted) >
        0) /* Ask again: a server drops progress requests while a watch catches up. */
        uv_async_send(&watch->client->wakeup);
    watch->needs_login = response->created && response->canceled &&
                         watch_should_log_in_again(watch, response->cancel_reason);
    if (watch->needs_login)
        return false;
    watch->login_repeats = 0;
    watch->asked = false;
    watch->in_future = response->created && response->header != NULL &&
                       watch->create.start_revision > response->header->revision + 1;
    if (!response->canceled)
        note_revision(watch, response);
    if (response->created && !response->canceled && !watch->has_stood) {
        watch->has_stood = true;
        if (watch->sink->created != NULL)
            watch->sink->created(watch->sink->context);
    }
    if (shown && !watch->sink->take(watch->sink->context, response))
        watch->end = GRPC_CANCELLED;
    else if (response->canceled)
        watch->end = explain_end(watch, response);
    return watch->end == GRPC_OK;
}

static bool take_message(void *context, const uint8_t *message, size_t size)
{
    struct watch *watch = context;
    Etcdserverpb__WatchResponse *response = etcdserverpb__watch_response__unpack(NULL, size,
                                                                                 message);
    bool more;

    if (response == NULL || !is_whole(response)) {
        snprintf(watch->reason, sizeof(watch->reason), "the server's answer is malformed");
        watch->end = GRPC_INTERNAL;
        more = false;
    } else {
        more = on_response(watch, response);
    }
    if (response != NULL)
        etcdserverpb__watch_response__free_unpacked(response, NULL);
    return more;
}

/* Returns a progress request to send to a silent server. Returns NULL if the previous request has
 * got no answer, and the client then leaves that server. */
static const ProtobufCMessage *ask(void *context)
{
    struct watch *watch = context;

    if (watch->asked && !watch->in_future)
        return NULL;
    watch->asked = true;
    return &watch->question.base;
}

/* Watches at one server, until the stream ends. */
static enum grpc_status watch_once(struct client *client, struct watch *watch)
{
    const struct client_talk talk = {
        .silence_ms = watch->silence_ms, .take = take_message, .ask = ask};
    Etcdserverpb__WatchRequest request = ETCDSERVERPB__WATCH_REQUEST__INIT;
    enum grpc_status code;

    request.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_CREATE_REQUEST;
    request.create_request = &watch->create;
    do {
        watch->asked = watch->needs_login = false;
        code = client_talk(client, "/etcdserverpb.Watch/Watch", &request.base, &talk, watch);
    } while (watch->needs_login);
    return code;
}

static bool is_left(enum grpc_status code)
{
    return code == GRPC_OK || code == GRPC_UNAVAILABLE || code == GRPC_DEADLINE_EXCEEDED;
}

static void move(struct client *client, struct watch *watch, enum grpc_status code)
{
    if (code == GRPC_DEADLINE_EXCEEDED && watch->silence_ms < SILENCE_MS_MAX)
        watch->silence_ms *= 2;
    if (code == GRPC_OK)
        client_set_error(client, "the server has ended the stream");
    if (watch->has_stood && watch->sink->moved != NULL)
        watch->sink->moved(watch->sink->context);
    client_next(client);
}

enum grpc_status client_watch(struct client *client,
                              const Etcdserverpb__WatchCreateRequest *request,
                              const struct client_watch_sink *sink)
{
    struct watch watch = {
        .client = client, .create = *request, .sink = sink, .silence_ms = SILENCE_MS};
    enum grpc_status code;

    assert(sink->take != NULL);
    etcdserverpb__watch_progress_request__init(&watch.progress);
    etcdserverpb__watch_request__init(&watch.question);
    watch.question.request_union_case = ETCDSERVERPB__WATCH_REQUEST__REQUEST_UNION_PROGRESS_REQUEST;
    watch.question.progress_request = &watch.progress;
    for (size_t tried = 1;; tried++) {
        code = watch_once(client, &watch);
        if (watch.end != GRPC_OK) {
            client_set_error(client, watch.reason);
            return watch.end;
        }
        if (!is_left(code))
            return code;
        if (!watch.has_stood && tried >= client_first_tries(client, code))
            return code == GRPC_OK ? GRPC_UNAVAILABLE : code;
        move(client, &watch, code);
        if (tried % client_endpoint_count(client) == 0)
            uv_sleep(ROUND_PAUSE_MS);
    }
}
