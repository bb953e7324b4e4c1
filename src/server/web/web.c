/* SPDX-License-Identifier: MIT */
/* web.c -- routes the plain HTTP requests of the client port; see web.h. */
#include "web.h"

#include <stdio.h>
#include <string.h>

#include <decree/version.h>

#include "auth_state.h"
#include "console.h"
#include "etcd.h"
#include "etcd_version.h"
#include "health.h"
#include "member_memory.h"
#include "metrics.h"
#include "services.h"

#define BODY_BYTES_MIN (4u << 20)
#define BODY_OVERHEAD_BYTES ((size_t)1 << 20)

static void api(struct http_call *call)
{
    struct web *web = http_call_context(call);

    gateway_handle(&web->gateway, call);
}

static void version(struct http_call *call)
{
    static const char TEXT[] = ETCD_VERSION_JSON;

    http_call_answer(call, 200, "application/json", TEXT, sizeof(TEXT) - 1);
}

static void web_console(struct http_call *call)
{
    const struct web *web = http_call_context(call);

    console_answer(web->console, call);
}

static void front_page(struct http_call *call)
{
    static const char TEXT[] =
        "This is the client port of a member of decree " DECREE_VERSION_STRING ".\n"
        "\n"
        "/v3/...    etcd's API as JSON; gRPC has this port too\n"
        "/console/  a page for browsers, if this member has it\n"
        "/health    also /livez and /readyz\n"
        "/metrics   for Prometheus\n"
        "\n"
        "`decree diagnose` shows what is wrong.\n";
    const struct web *web = http_call_context(call);
    bool has_console = web->console != NULL && web->console->file_count > 0;

    if (has_console)
        http_call_add_header(call, (struct http_field){"Location", "." CONSOLE_PATH "/"});
    http_call_answer(call, has_console ? 302 : 200, "text/plain; charset=utf-8", TEXT,
                     sizeof(TEXT) - 1);
}

static const struct http_route ROUTES[] = {
    {"GET", "/", front_page},
    {NULL, "/v3/*", api},
    {NULL, "/v3beta/*", api},
    {"GET", "/version", version},
    {"GET", "/health", health},
    {"GET", "/livez", livez},
    {"GET", "/livez/*", livez},
    {"GET", "/readyz", readyz},
    {"GET", "/readyz/*", readyz},
    {"GET", "/metrics", metrics},
    {"GET", CONSOLE_PATH, web_console},
    {"GET", CONSOLE_PATH "/*", web_console},
    {NULL, NULL, NULL},
};

static const struct http_route METRICS_ROUTES[] = {
    {"GET", "/health", health}, {"GET", "/livez", livez},     {"GET", "/livez/*", livez},
    {"GET", "/readyz", readyz}, {"GET", "/readyz/*", readyz}, {"GET", "/metrics", metrics},
    {NULL, NULL, NULL},
};

/* Returns true if a gateway request must be refused because its client certificate names a user.
 * As in etcd, the gateway never takes the user from a certificate. A browser presents its
 * certificate whichever page makes the request, so any page could act as that user. */
static bool web_refuses_common_name(const struct web *web, struct http_call *call)
{
    const char *path = http_call_request(call)->path;

    return web->auth->settings->cert_auth &&
           kv_auth_is_enabled(web->backend->ops->kv(web->backend)) &&
           http_call_peer(call)->common_name[0] != '\0' &&
           (strncmp(path, "/v3/", 4) == 0 || strncmp(path, "/v3beta/", 8) == 0);
}

static unsigned web_admit(struct http_call *call, const char **ret_text)
{
    const struct web *web = http_call_context(call);

    if (web_refuses_common_name(web, call)) {
        *ret_text =
            "CommonName of client sending a request against gateway will be ignored and not used as expected";
        return 400;
    }
    return web_access_admit(&web->access, call, ret_text);
}

static unsigned web_admit_to_metrics(struct http_call *call, const char **ret_text)
{
    const struct web *web = http_call_context(call);

    return web_access_admit_page(&web->access, call, ret_text);
}

/* Returns the limit for an HTTP body. A request in JSON is a third larger than in Protocol Buffers,
 * plus the names of its fields. */
static uint32_t body_bytes_max(size_t request_bytes_max)
{
    size_t bytes = request_bytes_max + request_bytes_max / 2 + BODY_OVERHEAD_BYTES;

    return bytes > BODY_BYTES_MIN ? (uint32_t)bytes : BODY_BYTES_MIN;
}

static struct http1_limits web_limits(const struct etcd_front_options *options)
{
    struct http1_limits limits = {
        .body_bytes_max = body_bytes_max(options->etcd.settings.request_bytes_max)};

    if (options->etcd.backend->memory != NULL) {
        limits.request_bytes_max = (size_t)options->etcd.backend->memory->budget.requests;
        limits.unsent_bytes_max = (size_t)options->etcd.backend->memory->budget.stream_answers;
    }
    if (options->limits != NULL) {
        limits.header_bytes_max = options->limits->header_bytes_max;
        limits.header_count_max = options->limits->header_count_max;
        limits.request_ms = options->limits->request_ms;
    }
    return limits;
}

int web_open(struct web *web, uv_loop_t *loop, const struct etcd_front_options *options)
{
    struct http1_limits limits = web_limits(options);
    struct http1_options http1 = {.context = web,
                                  .routes = ROUTES,
                                  .limits = &limits,
                                  .logger = options->etcd.logger,
                                  .admit = web_admit};
    int error = web_access_open(&web->access, options->etcd.backend, options->etcd.settings.cors,
                                options->etcd.settings.host_whitelist);

    web->backend = options->etcd.backend;
    web->console = options->console;
    web->limits = limits;
    web->client_tls = options->client_tls;
    web->peer_tls = options->peer_tls;
    web->loop = loop;
    web->logger = options->etcd.logger;
    if (error != 0)
        return error;
    error = http1_open(&web->http1, loop, &http1);
    if (error != 0)
        web_access_release(&web->access);
    else
        web->space = space_meter_start(options->data_dir, SPACE_METER_REPEATS);
    return error;
}

int web_listen_metrics(struct web *web, const char *host, uint16_t port,
                       const struct tls_policy *tls, uint16_t *ret_port)
{
    struct http1_options http1 = {.context = web,
                                  .routes = METRICS_ROUTES,
                                  .limits = &web->limits,
                                  .logger = web->logger,
                                  .admit = web_admit_to_metrics};

    if (web->metrics == NULL && http1_open(&web->metrics, web->loop, &http1) != 0)
        return UV_ENOMEM;
    return http1_listen(web->metrics, host, port, tls, ret_port);
}

void web_serve(struct web *web, struct etcd *etcd, struct grpc_port *port,
               const struct system_ports *system)
{
    web->grpc = etcd_calls(etcd);
    web->auth = etcd_services(etcd)->auth;
    web->watch_hub = etcd_services(etcd)->watch_hub;
    web->services = etcd_services(etcd);
    web->port = port;
    web->system = system;
    gateway_init(&web->gateway, web->loop, web->grpc, web->backend);
}

void web_release(struct web *web)
{
    http1_free(web->http1);
    if (web->metrics != NULL)
        http1_free(web->metrics);
    gateway_release(&web->gateway);
    space_meter_free(web->space);
    metrics_grpc_release(&web->calls);
    web_access_release(&web->access);
}
