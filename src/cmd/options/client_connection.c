/* SPDX-License-Identifier: MIT */
/* client_connection.c -- makes a command's client, and reports its failed calls. */
#include "client_connection.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "advice.h"
#include "client_hints.h"
#include "commands.h"
#include "embedded_backend.h"
#include "etcdctl_name.h"
#include "http_get.h"
#include "output_finish.h"
#include "sentence.h"

#define LOCAL_START_MS 1500u
#define PROBE_MS 2000u
#define EMBEDDED_TIMEOUT_MS 5000u
/* This is the default limit on a request's size, in decree and in etcd. */
#define REQUEST_BYTES_DEFAULT (1536u * 1024)

/* Returns the endpoint that stands for an embedded member in tables and errors. Nobody dials it. */
static const char *embedded_endpoint(const char *folder)
{
    static thread_local char text[ENDPOINT_PATH_BYTES];

    if (strchr(folder, ',') != nullptr ||
        (size_t)snprintf(text, sizeof(text), "unix:%s/admin.sock", folder) >= sizeof(text))
        return "unix:admin.sock";
    return text;
}

static const char *endpoints_text(const struct client_settings *settings)
{
    const char *named = client_options_endpoints(settings);

    if (settings->folder != nullptr)
        return embedded_endpoint(settings->folder);
    return named != nullptr ? named : CLIENT_ENDPOINTS_DEFAULT;
}

static int bad_endpoints(const char *text, const char *reason)
{
    if (strchr(text, '@') != NULL) /* Do not print the text: it may hold a password. */
        command_error("decree: an endpoint cannot name a user; use --user\n");
    else
        command_error("decree: %s: %s\n", text, reason);
    return EXIT_USAGE;
}

static const char *servers_text(const struct client_settings *settings)
{
    return settings->chosen != NULL ? settings->chosen : endpoints_text(settings);
}

int client_endpoints(const struct client_settings *settings, struct endpoints *ret_endpoints)
{
    const char *text = servers_text(settings), *reason;

    return endpoints_parse(text, ret_endpoints, &reason) == 0 ? EXIT_OK
                                                              : bad_endpoints(text, reason);
}

/* Returns true if the servers speak plain HTTP. It probes them once per process, and the first
 * that answers decides.
 *
 * This is for --insecure-skip-tls-verify without other TLS options. etcdctl 3.5 then uses no TLS
 * and 3.6 does, and scripts exist for both. The probe costs no security: with that option, an
 * impostor could just as well present any certificate.
 */
static bool servers_are_plain(const struct endpoints *servers)
{
    enum { UNASKED, PLAIN, NOT_PLAIN };
    static atomic_int verdict;

    output_keep_sigpipe();
    for (size_t i = 0; verdict == UNASKED && i < servers->count; i++) {
        struct http_answer answer;

        http_get(&servers->items[i], "/version", PROBE_MS, &answer);
        if (answer.status != 0 || answer.was_hung_up)
            verdict = answer.status != 0 && answer.status != 400 ? PLAIN : NOT_PLAIN;
        http_answer_release(&answer);
    }
    if (verdict == UNASKED)
        verdict = NOT_PLAIN;
    return verdict == PLAIN;
}

/* Returns true if all connections of the command must use TLS. The scheme of the first endpoint
 * decides, or else the options. */
static bool client_requires_tls(const struct client_settings *settings)
{
    struct endpoints endpoints;
    const char *reason;

    if (endpoints_parse(endpoints_text(settings), &endpoints, &reason) != 0)
        return true;
    if (endpoints.items[0].scheme != 0)
        return endpoints.items[0].scheme == ENDPOINT_HTTPS;
    if (settings->access.only_skips_verify && etcdctl_is_name())
        return !servers_are_plain(&endpoints);
    return settings->access.wants_tls;
}

const char *client_choose_url(const struct client_settings *settings, char *const *urls,
                              size_t count)
{
    const char *scheme = client_requires_tls(settings) ? "https://" : "http://";

    assert(count > 0);
    for (size_t i = 0; i < count; i++)
        if (strncmp(urls[i], scheme, strlen(scheme)) == 0)
            return urls[i];
    return urls[0];
}

/* Opens a TLS context if the client needs one. Each client has its own, since clients run on
 * several threads. Without TLS, OpenSSL is not touched. */
static int client_open_tls(const struct client_settings *settings, const struct endpoints *servers,
                           struct tls_policy *tls)
{
    char error_text[SENTENCE_BYTES];
    struct tls_settings wanted = settings->access.tls;
    bool is_needed = client_requires_tls(settings);

    tls->allows_plain = !is_needed;
    for (size_t i = 0; i < servers->count; i++)
        is_needed = is_needed || servers->items[i].scheme == ENDPOINT_HTTPS;
    wanted.defers_ca_keys = true;
    if (!is_needed || tls_context_open(&tls->context, &wanted, error_text) == 0)
        return EXIT_OK;
    return command_fail(EXIT_USAGE, "decree: %s\n", error_text);
}

/* Returns how long to wait for a server that does not listen yet. Under the name etcdctl, the
 * program always waits. Otherwise it waits only for the default endpoint, because the user may
 * have run `decree serve &` just before. */
static uint64_t client_await_ms(const struct client_settings *settings)
{
    if (etcdctl_is_name())
        return UINT64_MAX;
    return strcmp(servers_text(settings), CLIENT_ENDPOINTS_DEFAULT) == 0 ? LOCAL_START_MS : 0;
}

static int client_connect_embedded(const struct client_settings *settings,
                                   struct client **ret_client)
{
    struct client_options options = {.endpoints = endpoints_text(settings),
                                     .timeout_ms = settings->timeout_ms,
                                     .tls.allows_plain = true,
                                     .trace = settings->debug ? stderr : nullptr};
    char error_text[SENTENCE_BYTES];
    const char *reason;
    int error;

    output_keep_sigpipe();
    error = embedded_serve(settings->folder,
                           settings->timeout_ms != 0 ? settings->timeout_ms : EMBEDDED_TIMEOUT_MS,
                           &options.socket_path, error_text);
    if (error != 0)
        return command_fail(error == DECREE_CLOSED ? EXIT_UNAVAILABLE : EXIT_FAILED, "decree: %s\n",
                            error_text);
    if (client_new(ret_client, &options, &reason) == 0)
        return EXIT_OK;
    return command_fail(EXIT_FAILED, "decree: cannot make a client: %s\n", reason);
}

int client_connect(const struct client_settings *settings, struct client **ret_client)
{
    struct client_options options = {.endpoints = servers_text(settings),
                                     .timeout_ms = settings->timeout_ms,
                                     .dial_timeout_ms = settings->dial_timeout_ms,
                                     .keepalive_ms = settings->keepalive_ms,
                                     .keepalive_timeout_ms = settings->keepalive_timeout_ms,
                                     .await_ms = client_await_ms(settings),
                                     .trace = settings->debug ? stderr : NULL,
                                     .owns_tls = true,
                                     .asks_reserve = settings->asks_reserve,
                                     .request_bytes_max = settings->request_bytes_max,
                                     .answer_bytes_max = settings->answer_bytes_max,
                                     .token = settings->access.token,
                                     .login = settings->access.login};
    struct endpoints servers;
    const char *reason;
    int status;

    if (settings->folder != nullptr)
        return client_connect_embedded(settings, ret_client);
    status = client_endpoints(settings, &servers);
    if (status == EXIT_OK)
        status = client_open_tls(settings, &servers, &options.tls);
    if (status != EXIT_OK)
        return status;
    if (settings->discovery.requires_tls)
        options.tls_host = settings->discovery.domain;
    output_keep_sigpipe();
    if (client_new(ret_client, &options, &reason) == 0)
        return EXIT_OK;
    tls_context_free(options.tls.context);
    return command_fail(EXIT_FAILED, "decree: cannot make a client: %s\n", reason);
}

/* Explains why a call got no answer. It asks the same server for its status, and prints the
 * errors in it, such as members that the server cannot reach. It waits only a second, which is
 * enough if the server answers at all. Behind a balancer, it asks until a member has errors or the
 * first one answers again. */
static void explain_silence(const struct client *silent)
{
    const char *endpoint = client_endpoint(silent);
    Etcdserverpb__StatusResponse *status;
    struct client *client;
    uint64_t first = 0;
    bool is_over = false;

    if (client_new_probe(&client, silent, 1000) != 0)
        return;
    for (unsigned calls = 1; !is_over && client_status(client, &status) == GRPC_OK; calls++) {
        uint64_t id = status->header != NULL ? status->header->member_id : 0;

        is_over = status->n_errors > 0 || id == first || calls == CLIENT_SEARCH_CALLS_MAX;
        first = calls == 1 ? id : first;
        client_next(client);
        for (size_t i = 0; i < status->n_errors; i++)
            advice_print(stderr, "decree: %s reports: %s\n", endpoint, status->errors[i]);
        etcdserverpb__status_response__free_unpacked(status, NULL);
    }
    if (first != 0 && !etcdctl_is_name())
        advice_print(stderr, "`decree diagnose` looks for the cause at all members.\n");
    client_free(client);
}

/* Returns true if the server has refused the request as too large. The request may have exceeded
 * the store's limit, or gRPC's limit, which is half a MiB higher. */
static bool is_too_large(const struct client *client, enum grpc_status code)
{
    static const char of_store[] = "request is too large", of_grpc[] = "received message larger";
    const char *text = client_error_text(client);

    return (code == GRPC_INVALID_ARGUMENT && strstr(text, of_store) != NULL) ||
           (code == GRPC_RESOURCE_EXHAUSTED && strstr(text, of_grpc) != NULL &&
            strstr(text, "--max-recv-bytes") == NULL);
}

bool client_print_error(const struct client *client, enum grpc_status code)
{
    assert(code != GRPC_OK);
    advice_print(stderr, "decree: %s: %s: %s\n", client_endpoint(client), grpc_status_name(code),
                 client_error_text(client));
    return client_hint_print(client);
}

int client_failure(const struct client *client, enum grpc_status code)
{
    if (!client_print_error(client, code) && code == GRPC_UNAVAILABLE &&
        strcmp(client_endpoint(client), CLIENT_ENDPOINTS_DEFAULT) == 0 &&
        strstr(client_error_text(client), "cannot connect") != NULL)
        fprintf(
            stderr,
            "Is a server running? `decree serve` starts one. --endpoints or DECREE_ENDPOINTS names "
            "servers elsewhere.\n");
    if (client_may_have_written(client) &&
        strstr(client_error_text(client), GRPC_OUTCOME_UNKNOWN_TEXT) == NULL)
        fputs("The request may still have been performed. Check that before you repeat it.\n",
              stderr);
    if ((code == GRPC_DEADLINE_EXCEEDED && !client_failed_in(client, "Authenticate")) ||
        strstr(client_error_text(client), "this member has not caught up") != NULL)
        explain_silence(client);
    if (is_too_large(client, code))
        fprintf(stderr,
                "The request has %zu bytes. A server takes %u, unless it runs with another "
                "--max-request-bytes.\n",
                client_request_bytes(client), REQUEST_BYTES_DEFAULT);
    if (etcdctl_is_name()) /* scripts look for this line */
        fprintf(stderr, "Error: %s\n", client_error_text(client));
    if (etcdctl_is_name() && client_failed_in(client, "Authenticate"))
        return ETCDCTL_EXIT_CONNECTION;
    return code == GRPC_UNAVAILABLE || code == GRPC_DEADLINE_EXCEEDED ? EXIT_UNAVAILABLE
                                                                      : EXIT_FAILED;
}

static int client_show(struct client *client, const ProtobufCMessage *request, client_print *print,
                       const void *context)
{
    ProtobufCMessage *response;
    enum grpc_status code = client_request(client, request, &response);

    if (code != GRPC_OK)
        return client_failure(client, code);
    print(context, response);
    protobuf_c_message_free_unpacked(response, NULL);
    return output_finish();
}

int client_ask(const struct client_settings *settings, const ProtobufCMessage *request,
               client_print *print, const void *context)
{
    struct client *client = NULL;
    int status = client_connect(settings, &client);

    if (status == EXIT_OK)
        status = client_show(client, request, print, context);
    client_free(client);
    return status;
}
