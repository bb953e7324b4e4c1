/* SPDX-License-Identifier: MIT */
/* client.c -- makes a call and waits for its answer. If a server fails, it tries the next one. */
#include "client_inside.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <uv.h>

#include <decree/error.h>

#include "arithmetic.h"
#include "grpc_client.h"

#define TIMEOUT_MS_DEFAULT 5000u
#define DIAL_TIMEOUT_MS_DEFAULT 2000u
/* A timeout is at most a day, which also fits into the 8 digits of grpc-timeout. */
#define TIMEOUT_MS_MAX 86400000u
/* Until its first connection, the client pauses this long after each round through all servers. */
#define AWAIT_PAUSE_MS 100u
/* A call to a client's only address is repeated at most this often, with this pause. */
#define ADDRESS_REPEATS_MAX 7u
#define ADDRESS_PAUSE_MS 20u
/* These tries get past two silent members in a row; see client_first_tries(). */
#define SILENT_TRIES_MAX 3u
#define LEARNER "etcdserver: rpc not supported for learner"
#define FULL_DISK_HINT "The disk of this member is nearly full"

/* ---- lifetime ---- */

static int client_assign_tls(struct client *client, const struct tls_policy *tls, const char *host,
                             const char **ret_reason)
{
    for (size_t i = 0; i < client->endpoints.count; i++) {
        struct endpoint *endpoint = &client->endpoints.items[i];

        if (endpoint->scheme == ENDPOINT_HTTPS && tls->context == NULL) {
            *ret_reason = "an https endpoint needs TLS settings";
            return DECREE_INVALID;
        }
        if (endpoint->scheme == ENDPOINT_HTTPS || !tls->allows_plain)
            endpoint->tls = tls->context;
        endpoint->tls_host = host;
    }
    return 0;
}

static int client_open_loop(struct client *client, const char **ret_reason)
{
    int error = uv_loop_init(&client->loop);

    if (error == 0)
        return 0;
    *ret_reason = uv_strerror(error);
    return DECREE_NOMEM;
}

static void client_on_wakeup(uv_async_t *wakeup)
{
    struct client_stream *stream = wakeup->data;

    if (stream != NULL && stream->is_open)
        (void)stream->wake(stream);
}

int client_new(struct client **ret_client, const struct client_options *options,
               const char **ret_reason)
{
    struct client *client = calloc(1, sizeof(*client));
    int error;

    assert(options != NULL);
    *ret_reason = "out of memory";
    if (client == NULL)
        return DECREE_NOMEM;
    error = endpoints_parse(options->endpoints != NULL ? options->endpoints : "127.0.0.1:2379",
                            &client->endpoints, ret_reason);
    if (error == 0 && options->socket_path != nullptr)
        (void)snprintf(client->endpoints.items[0].path, ENDPOINT_PATH_BYTES, "%s",
                       options->socket_path);
    if (error == 0)
        error = client_assign_tls(client, &options->tls, options->tls_host, ret_reason);
    if (error == 0)
        error = client_open_loop(client, ret_reason);
    if (error != 0) {
        free(client);
        return error;
    }
    uv_timer_init(&client->loop, &client->timer);
    uv_timer_init(&client->loop, &client->keepalive);
    client->timer.data = client->keepalive.data = client;
    /* This cannot fail, because the loop has already allocated its descriptor for wakeups. */
    (void)uv_async_init(&client->loop, &client->wakeup, client_on_wakeup);
    uv_unref((uv_handle_t *)&client->wakeup);
    client->keepalive_ms = options->keepalive_ms;
    client->keepalive_timeout_ms = options->keepalive_timeout_ms;
    client->trace = options->trace;
    client->asks_reserve = options->asks_reserve;
    client->timeout_ms = options->timeout_ms != 0 ? options->timeout_ms : TIMEOUT_MS_DEFAULT;
    if (client->timeout_ms > TIMEOUT_MS_MAX)
        client->timeout_ms = TIMEOUT_MS_MAX;
    client->dial_timeout_ms = options->dial_timeout_ms != 0 ? options->dial_timeout_ms
                                                            : DIAL_TIMEOUT_MS_DEFAULT;
    client->await_ms = options->await_ms < client->timeout_ms ? options->await_ms
                                                              : client->timeout_ms;
    client->own_tls = options->owns_tls ? options->tls.context : NULL;
    client->login = options->login;
    if (options->login == NULL && options->token != NULL)
        snprintf(client->token, sizeof(client->token), "%s", options->token);
    client->request_bytes_max = options->request_bytes_max;
    client->answer_bytes_max = options->answer_bytes_max;
    *ret_client = client;
    return 0;
}

int client_new_probe(struct client **ret_client, const struct client *model, uint64_t timeout_ms)
{
    const struct endpoint *endpoint = &model->endpoints.items[model->about];
    const struct client_options options = {.endpoints = endpoint->url,
                                           .socket_path = endpoint->path,
                                           .timeout_ms = timeout_ms,
                                           .tls.context = endpoint->tls,
                                           .tls_host = endpoint->tls_host,
                                           .login = model->login,
                                           .token = model->token};
    const char *reason;

    return client_new(ret_client, &options, &reason);
}

/* Closes the connection, and runs the loop until it is closed. */
static void disconnect(struct client *client, const char *reason)
{
    if (client->connection != NULL)
        grpc_client_close(client->connection, reason);
    while (client->connection != NULL)
        uv_run(&client->loop, UV_RUN_ONCE);
    assert(!client->connection_is_ready);
}

void client_free(struct client *client)
{
    if (client == NULL)
        return;
    disconnect(client, "the client is closing");
    reply_release(&client->kept.call.reply);
    uv_close((uv_handle_t *)&client->timer, NULL);
    uv_close((uv_handle_t *)&client->keepalive, NULL);
    uv_close((uv_handle_t *)&client->wakeup, NULL);
    uv_run(&client->loop, UV_RUN_DEFAULT);
    uv_loop_close(&client->loop);
    tls_context_free(client->own_tls);
    explicit_bzero(client->token, sizeof(client->token));
    free(client);
}

const char *client_error_hint(const struct client *client)
{
    return client->hint;
}

const char *client_error_text(const struct client *client)
{
    return client->text;
}

const char *client_endpoint(const struct client *client)
{
    return client->endpoints.items[client->about].url;
}

bool client_failed_in(const struct client *client, const char *method)
{
    const char *slash = client->path != NULL ? strrchr(client->path, '/') : NULL;

    return slash != NULL && strcmp(slash + 1, method) == 0;
}

bool client_uses_tls(const struct client *client)
{
    return client->endpoints.items[client->about].tls != NULL;
}

bool client_was_answered(const struct client *client)
{
    return client->was_answered;
}

bool client_may_have_written(const struct client *client)
{
    return client->may_have_written;
}

size_t client_request_bytes(const struct client *client)
{
    return client->request_bytes;
}

/* ---- waiting ---- */

static void on_time(uv_timer_t *timer)
{
    struct client *client = timer->data;

    client->time_is_up = true;
    /* Stop the loop explicitly. libuv before 1.45 may run this timer just before it polls, and that
     * poll would then block without a timeout. */
    uv_stop(timer->loop);
}

/* Pings the server while a call waits, so that the client notices a frozen or unreachable one. */
static void client_keepalive_start(struct client *client);

static void keepalive_on_timeout(uv_timer_t *timer)
{
    struct client *client = timer->data;

    if (client->connection_is_ready && grpc_client_is_silent(client->connection))
        grpc_client_close(client->connection, "the server does not answer pings");
    else
        client_keepalive_start(client);
}

static void keepalive_on_interval(uv_timer_t *timer)
{
    struct client *client = timer->data;

    if (!client->connection_is_ready)
        return;
    grpc_client_ping(client->connection);
    uv_timer_start(timer, keepalive_on_timeout, client->keepalive_timeout_ms, 0);
}

static void client_keepalive_start(struct client *client)
{
    if (client->keepalive_ms > 0)
        uv_timer_start(&client->keepalive, keepalive_on_interval, client->keepalive_ms, 0);
}

void client_wait_for(struct client *client, const bool *flag, uint64_t timeout_ms)
{
    client->time_is_up = false;
    uv_update_time(&client->loop);
    uv_timer_start(&client->timer, on_time, timeout_ms, 0);
    client_keepalive_start(client);
    while (!*flag && !client->time_is_up && client->connection != NULL)
        uv_run(&client->loop, UV_RUN_ONCE);
    uv_timer_stop(&client->timer);
    uv_timer_stop(&client->keepalive);
}

static void client_trace(const struct client *client, const char *event, const char *detail)
{
    if (client->trace != NULL)
        fprintf(client->trace, "debug: %s: %s %s\n", client->endpoints.items[client->at].url, event,
                detail);
}

static void on_ready(void *context)
{
    struct client *client = context;

    client_trace(client, "connected",
                 client->endpoints.items[client->at].tls != NULL ? "with TLS" : "without TLS");
    client->connection_is_ready = true;
    client->has_connected = true;
    memset(client->refuses_certificate, 0, sizeof(client->refuses_certificate));
}

static void on_closed(void *context, const char *reason)
{
    struct client *client = context;

    client_trace(client, "closed:", reason);
    if (!client->connection_is_ready)
        snprintf(client->text, sizeof(client->text), "cannot connect: %s", reason);
    client->handshake_failed = grpc_client_handshake_failed(client->connection);
    client->refuses_certificate[client->at] = client->handshake_failed &&
                                              strstr(reason, "refused our certificate") != NULL;
    client->connection = NULL;
    client->connection_is_ready = false;
}

static void on_done(struct grpc_client_call *call)
{
    struct client *client = call->context;

    client->call_is_done = true;
}

/*
 * Returns true if there is a connection to the present endpoint that takes calls. Otherwise
 * client->text says why not.
 */
static bool connect_within(struct client *client, uint64_t timeout_ms)
{
    struct grpc_client_sink sink = {.context = client, .ready = on_ready, .closed = on_closed};

    uv_run(&client->loop, UV_RUN_NOWAIT); /* notice a connection that has closed */
    if (client->connection != NULL && !grpc_client_is_going_away(client->connection))
        return true;
    disconnect(client, "the server takes no more calls on this connection");
    /* Reload the certificate, which may have been renewed during a long watch. */
    if (client->own_tls != NULL && client->has_connected)
        (void)tls_context_reload(client->own_tls);
    client->connection = grpc_client_open(&client->loop, &client->endpoints.items[client->at],
                                          &sink);
    if (client->connection == NULL) {
        snprintf(client->text, sizeof(client->text), "cannot connect: out of memory");
        return false;
    }
    if (client->asks_reserve)
        grpc_client_ask_reserve(client->connection);
    if (timeout_ms > client->dial_timeout_ms)
        timeout_ms = client->dial_timeout_ms;
    client_wait_for(client, &client->connection_is_ready, timeout_ms);
    if (client->connection_is_ready)
        return true;
    disconnect(client, "no answer in time");
    return false;
}

static bool client_is_shut_out(const struct client *client)
{
    for (size_t i = 0; i < client->endpoints.count; i++)
        if (!client->refuses_certificate[i])
            return false;
    return client->has_connected;
}

uint64_t client_left_ms(uint64_t start_ns, uint64_t timeout_ms)
{
    uint64_t spent_ms = (uv_hrtime() - start_ns) / 1000000u;

    return spent_ms < timeout_ms ? timeout_ms - spent_ms : 1;
}

/* Tries the servers in turn until one is connected, or await_ms has passed. A failed TLS handshake
 * ends the wait, because waiting would not cure it. */
void client_await_server(struct client *client)
{
    uint64_t start_ns = uv_hrtime(), left_ms = client->await_ms;

    while (left_ms > 1 && !connect_within(client, left_ms) && !client->handshake_failed) {
        client_next(client);
        if (client->at == 0)
            uv_sleep(AWAIT_PAUSE_MS);
        left_ms = client_left_ms(start_ns, client->await_ms);
    }
    client->await_ms = 0;
}

/* Fails the call and returns false if its request is too large. The error text begins with gRPC's
 * own words, because scripts look for them. */
static bool client_may_send(const struct client *client, struct grpc_client_call *call)
{
    size_t size = call->body_size > REPLY_HEAD_BYTES ? call->body_size - REPLY_HEAD_BYTES : 0;
    char text[REPLY_TEXT_BYTES];

    if (client->request_bytes_max == 0 || size <= client->request_bytes_max)
        return true;
    snprintf(text, sizeof(text),
             "trying to send message larger than max (%zu vs. %" PRIu64
             "); raise --max-request-bytes",
             size, client->request_bytes_max);
    reply_fail(&call->reply, GRPC_RESOURCE_EXHAUSTED, text);
    return false;
}

bool client_accepts_size(const struct client *client, size_t size,
                         char ret_text[static REPLY_TEXT_BYTES])
{
    if (client->answer_bytes_max == 0 || size <= client->answer_bytes_max)
        return true;
    snprintf(ret_text, REPLY_TEXT_BYTES,
             "grpc: received message larger than max (%zu vs. %" PRIu64 "); raise --max-recv-bytes",
             size, client->answer_bytes_max);
    return false;
}

/* Returns true if the server says that it does not know the outcome of a write. The caller
 * treats that like a timeout. The server reports it as UNKNOWN only to keep other clients from
 * repeating the write. This client needs no such protection, because it repeats only calls that
 * are safe to repeat. */
static bool is_lost_change(const struct reply *reply)
{
    return reply->code == GRPC_UNKNOWN && strstr(reply->text, GRPC_OUTCOME_UNKNOWN_TEXT) != NULL;
}

/* Sends a call over the open connection, and waits for its outcome. */
static void client_exchange(struct client *client, struct grpc_client_call *call,
                            uint64_t timeout_ms)
{
    assert(client->connection_is_ready);
    call->done = on_done;
    call->context = client;
    call->timeout_ms = timeout_ms;
    client->call_is_done = false;
    grpc_client_start(client->connection, call);
    if (!client->call_is_done)
        client_wait_for(client, &client->call_is_done, call->timeout_ms);
    if (!client->call_is_done) {
        grpc_client_cancel(client->connection, call, GRPC_DEADLINE_EXCEEDED, "no answer in time");
        /* The server may be frozen, so the next call makes a new connection. */
        disconnect(client, "no answer in time");
    }
    if (is_lost_change(&call->reply))
        call->reply.code = GRPC_DEADLINE_EXCEEDED;
}

/* Logs in over the open connection. Returns false, with the reason in `failure`, if that fails. */
static bool client_log_in(struct client *client, uint64_t timeout_ms, struct reply *failure)
{
    Etcdserverpb__AuthenticateRequest request = ETCDSERVERPB__AUTHENTICATE_REQUEST__INIT;
    struct grpc_client_call call = {.path = client->login->path != NULL
                                                ? client->login->path
                                                : "/etcdserverpb.Auth/Authenticate"};
    uint8_t *body;
    bool may_call;

    request.name = (char *)(uintptr_t)client->login->user;
    request.password = (char *)(uintptr_t)client->login->password;
    body = client_frame(&request.base, &call.body_size);
    if (body == NULL) {
        reply_fail(failure, GRPC_RESOURCE_EXHAUSTED, "out of memory for the login");
        return false;
    }
    call.body = body;
    client_exchange(client, &call, timeout_ms);
    explicit_bzero(body, call.body_size);
    free(body);
    may_call = client_take_login(client, &call.reply, failure);
    if (!may_call)
        client->path = call.path;
    reply_release(&call.reply);
    return may_call;
}

bool client_prepare(struct client *client, struct grpc_client_call *call, uint64_t timeout_ms)
{
    uint64_t start_ns = uv_hrtime();

    reply_init(&call->reply);
    call->surely_not_done = true;
    client->path = call->path;
    client->reached = connect_within(client, timeout_ms);
    if (!client->reached) {
        reply_fail(&call->reply,
                   client_is_shut_out(client) ? GRPC_UNAUTHENTICATED : GRPC_UNAVAILABLE,
                   client->text);
        return false;
    }
    if (!client_may_send(client, call) ||
        (!client_find_token(client) &&
         !client_log_in(client, client_left_ms(start_ns, timeout_ms), &call->reply)))
        return false;
    if (client->connection == NULL) {
        reply_fail(&call->reply, GRPC_UNAVAILABLE, "the connection has closed after the login");
        return false;
    }
    client_trace(client, "calling", call->path);
    call->token = client->token[0] != '\0' ? client->token : NULL;
    return true;
}

/* Returns true if a server sends this text of UNAVAILABLE only for a call that has had no effect. */
static bool is_refusal(const char *text)
{
    static const char *const refusals[] = {LEARNER,
                                           "etcdserver: no leader",
                                           "there is no connection available",
                                           "and cannot serve now",
                                           "decree: cannot ask etcd for the rights",
                                           "decree: this member has not caught up",
                                           "decree: this member hears no quorum"};

    for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++)
        if (strstr(text, refusals[i]) != NULL)
            return true;
    return false;
}

static bool may_try_next(bool is_repeatable, const struct grpc_client_call *call)
{
    switch (call->reply.code) {
    case GRPC_UNAVAILABLE:
        return is_repeatable || call->surely_not_done || is_refusal(call->reply.text);
    case GRPC_DEADLINE_EXCEEDED:
        return is_repeatable || call->surely_not_done;
    case GRPC_FAILED_PRECONDITION:
        return strcmp(call->reply.text, LEARNER) == 0;
    case GRPC_RESOURCE_EXHAUSTED:
        /* Another server can help if only this member's disk is full. The error's text is the same
         * as for the cluster's quota, so look at the hint. */
        return strstr(call->reply.hint, FULL_DISK_HINT) != NULL;
    case GRPC_OK:
    case GRPC_CANCELLED:
    case GRPC_UNKNOWN:
    case GRPC_INVALID_ARGUMENT:
    case GRPC_NOT_FOUND:
    case GRPC_ALREADY_EXISTS:
    case GRPC_PERMISSION_DENIED:
    case GRPC_ABORTED:
    case GRPC_OUT_OF_RANGE:
    case GRPC_UNIMPLEMENTED:
    case GRPC_INTERNAL:
    case GRPC_DATA_LOSS:
    case GRPC_UNAUTHENTICATED:
        return false;
    }
    return false;
}

/* Returns true if a further try at the client's only address may reach another member. The time
 * allows for one dead member, which HAProxy tries for 3 s. A quarter of the timeout must be left,
 * so that the last try does not hide the error by timing out. */
static bool may_reach_another(const struct client *client, const struct client_tries *tries)
{
    uint64_t limit_ms = min_u64(tries->timeout_ms / 4 * 3, client->dial_timeout_ms * 2);

    if (!client->reached &&
        (client->handshake_failed || strstr(client->text, uv_strerror(UV_ECONNREFUSED)) != NULL))
        return false;
    return client->endpoints.count == 1 && tries->repeats < ADDRESS_REPEATS_MAX &&
           client_left_ms(tries->start_ns, limit_ms) > ADDRESS_PAUSE_MS;
}

/* A call whose token was refused has changed nothing, so even a write is repeated after a login. */
bool client_tries_again(struct client *client, struct grpc_client_call *call,
                        struct client_tries *tries)
{
    if (call->reply.code == GRPC_OK)
        return false;
    if (!client_should_log_in_again(client, call->reply.text, &tries->logins)) {
        if (call->reply.code == GRPC_DEADLINE_EXCEEDED ||
            !may_try_next(tries->is_repeatable, call) || !may_reach_another(client, tries))
            return false;
        tries->repeats++;
        /* A balancer of TCP needs a new connection to leave the member that has answered. */
        if (call->reply.has_status)
            client_next(client);
        uv_sleep(ADDRESS_PAUSE_MS);
    }
    reply_release(&call->reply);
    return true;
}

/* Makes the call at one endpoint. */
static void attempt(struct client *client, struct grpc_client_call *call, bool is_repeatable,
                    uint64_t timeout_ms)
{
    struct client_tries tries = {
        .start_ns = uv_hrtime(), .timeout_ms = timeout_ms, .is_repeatable = is_repeatable};

    do {
        if (client_prepare(client, call, client_left_ms(tries.start_ns, timeout_ms)))
            client_exchange(client, call, client_left_ms(tries.start_ns, timeout_ms));
    } while (client_tries_again(client, call, &tries));
}

/* The error to report when all servers have failed. Of their errors, the most informative is
 * kept: an answer from a server beats a failed TLS handshake, which beats a failure to connect. */
struct failure {
    enum grpc_status code; /* GRPC_OK: no server has failed yet */
    char text[REPLY_TEXT_BYTES], hint[REPLY_TEXT_BYTES];
    size_t about;
    const char *path;
};

static void note_failure(const struct client *client, const struct grpc_client_call *call,
                         struct failure *failure)
{
    if (!client->reached && !(client->handshake_failed && failure->code == GRPC_OK))
        return;
    failure->code = call->reply.code;
    failure->path = client->path;
    failure->about = client->at;
    snprintf(failure->text, sizeof(failure->text), "%s", call->reply.text);
    snprintf(failure->hint, sizeof(failure->hint), "%s", call->reply.hint);
}

static void tell_failure(struct client *client, struct grpc_client_call *call,
                         const struct failure *failure)
{
    client->about = client->at;
    if (client->reached || failure->code == GRPC_OK || client_is_shut_out(client))
        return;
    reply_fail(&call->reply, failure->code, failure->text);
    snprintf(call->reply.hint, sizeof(call->reply.hint), "%s", failure->hint);
    client->about = failure->about;
    client->path = failure->path;
}

/* Tries one endpoint after the other, each once, as long as there is time. The outcome is in
 * call->reply. */
static void try_all(struct client *client, const struct client_method *method,
                    struct grpc_client_call *call)
{
    uint64_t start_ns = uv_hrtime();
    size_t count = client->endpoints.count;
    struct failure failure = {.code = GRPC_OK};

    for (size_t tried = 0; tried < count; tried++) {
        uint64_t spent_ms = (uv_hrtime() - start_ns) / 1000000u;
        uint64_t left_ms = spent_ms < client->timeout_ms ? client->timeout_ms - spent_ms : 0;

        if (tried > 0) {
            if (left_ms == 0 || !may_try_next(method->repeatable, call))
                break;
            note_failure(client, call, &failure);
            client_next(client);
            reply_release(&call->reply);
        }
        attempt(client, call, method->repeatable,
                method->repeatable ? left_ms / (count - tried) + 1 : left_ms);
    }
    tell_failure(client, call, &failure);
}

/* ---- calls ---- */

uint8_t *client_frame(const ProtobufCMessage *request, size_t *ret_size)
{
    size_t size = protobuf_c_message_get_packed_size(request);
    uint8_t *body = malloc(REPLY_HEAD_BYTES + size);

    assert(size <= UINT32_MAX);
    if (body == NULL)
        return NULL;
    body[0] = 0;
    for (unsigned i = 0; i < 4; i++)
        body[1 + i] = (uint8_t)(size >> (24 - 8 * i));
    protobuf_c_message_pack(request, body + REPLY_HEAD_BYTES);
    *ret_size = REPLY_HEAD_BYTES + size;
    return body;
}

enum grpc_status client_call(struct client *client, const struct client_method *method,
                             const ProtobufCMessage *request, ProtobufCMessage **ret_response)
{
    struct grpc_client_call call = {.path = method->path};
    uint8_t *body = client_frame(request, &call.body_size);
    ProtobufCMessage *response = NULL;
    enum grpc_status code;

    if (body == NULL) {
        snprintf(client->text, sizeof(client->text), "out of memory for the request");
        return GRPC_RESOURCE_EXHAUSTED;
    }
    call.body = body;
    client->request_bytes = call.body_size - REPLY_HEAD_BYTES;
    client_await_server(client);
    try_all(client, method, &call);
    client->was_answered = call.reply.has_status;
    client->may_have_written = (call.reply.code == GRPC_UNAVAILABLE ||
                                call.reply.code == GRPC_DEADLINE_EXCEEDED) &&
                               !may_try_next(method->repeatable, &call);
    if (call.reply.code == GRPC_OK) {
        size_t size;
        const uint8_t *message = reply_message(&call.reply, &size);
        bool is_accepted = client_accepts_size(client, size, client->text);

        response = is_accepted ? protobuf_c_message_unpack(method->response, NULL, size, message)
                               : NULL;
        if (!is_accepted)
            reply_fail(&call.reply, GRPC_RESOURCE_EXHAUSTED, client->text);
        else if (response == NULL)
            reply_fail(&call.reply, GRPC_INTERNAL, "the server's answer is malformed");
    }
    code = call.reply.code;
    snprintf(client->text, sizeof(client->text), "%s", call.reply.text);
    snprintf(client->hint, sizeof(client->hint), "%s", call.reply.hint);
    reply_release(&call.reply);
    explicit_bzero(body, call.body_size); /* a request may hold a password */
    free(body);
    if (code == GRPC_OK)
        *ret_response = response;
    return code;
}

void client_next(struct client *client)
{
    disconnect(client, "the client tries another server");
    client->at = (client->at + 1) % client->endpoints.count;
}

void client_set_error(struct client *client, const char *text)
{
    snprintf(client->text, sizeof(client->text), "%s", text);
}

const struct endpoint *client_first_endpoint(const struct client *client)
{
    return &client->endpoints.items[0];
}

size_t client_first_tries(const struct client *client, enum grpc_status code)
{
    bool is_silent = client->reached && code == GRPC_DEADLINE_EXCEEDED;

    return is_silent && client->endpoints.count == 1 ? SILENT_TRIES_MAX : client->endpoints.count;
}

bool client_passes_silence(const struct client *client, enum grpc_status code, size_t *tries)
{
    return client->endpoints.count == 1 && ++*tries < client_first_tries(client, code);
}

size_t client_endpoint_count(const struct client *client)
{
    return client->endpoints.count;
}
