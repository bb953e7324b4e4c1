/* SPDX-License-Identifier: MIT */
/* busy_port.c -- finds out which program holds a port; see busy_port.h. */
#include "busy_port.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "http_get.h"
#include "listen_address.h"
#include "output_finish.h"

#define ANSWER_MS 1000u
#define NUMERIC_BYTES 64u

static bool is_held(const struct sockaddr_storage *address)
{
    socklen_t size = address->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6)
                                                    : sizeof(struct sockaddr_in);
    int on = 1, descriptor = socket(address->ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool held;

    if (descriptor < 0)
        return false;
    (void)setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    held = bind(descriptor, (const struct sockaddr *)address, size) != 0 && errno == EADDRINUSE;
    close(descriptor);
    return held;
}

static bool busy_port_find(const char *host, uint16_t port, struct sockaddr_storage *ret_address)
{
    struct address_list own;

    if (listen_address_find(host, port, &own) != 0)
        return false;
    for (uint32_t i = 0; i < own.count; i++) {
        if (is_held(&own.list[i])) {
            *ret_address = own.list[i];
            return true;
        }
    }
    return false;
}

bool busy_port_is_held(const char *host, uint16_t port)
{
    struct sockaddr_storage address;

    return busy_port_find(host, port, &address);
}

/* Finds the endpoint at which a client reaches the program that listens at this address. */
static bool busy_port_find_endpoint(const struct sockaddr_storage *address, uint16_t port,
                                    struct endpoints *ret_endpoints)
{
    bool is_ipv6 = address->ss_family == AF_INET6;
    char numeric[NUMERIC_BYTES], text[NUMERIC_BYTES + 16];
    const char *reason;

    if (uv_ip_name((const struct sockaddr *)address, numeric, sizeof(numeric)) != 0)
        return false;
    if (strcmp(numeric, "0.0.0.0") == 0 || strcmp(numeric, "::") == 0)
        snprintf(numeric, sizeof(numeric), "%s", is_ipv6 ? "::1" : "127.0.0.1");
    snprintf(text, sizeof(text), is_ipv6 ? "[%s]:%u" : "%s:%u", numeric, (unsigned)port);
    return endpoints_parse(text, ret_endpoints, &reason) == 0;
}

/* Returns true if the server has metrics named decree_*. That tells decree from etcd, which serve
 * the same API. */
static bool has_metrics_of_decree(const struct endpoint *endpoint)
{
    struct http_answer answer;
    bool found;

    http_get(endpoint, "/metrics", ANSWER_MS, &answer);
    found = answer.body != NULL && strstr(answer.body, "\ndecree_") != NULL;
    http_answer_release(&answer);
    return found;
}

static bool has_roster(const struct endpoint *endpoint)
{
    struct http_answer answer;
    bool found;

    http_get(endpoint, "/roster", ANSWER_MS, &answer);
    found = answer.status == 200;
    http_answer_release(&answer);
    return found;
}

static void print_kind(FILE *stream, const struct endpoint *endpoint)
{
    static const char key[] = "\"etcdserver\":\"";
    struct http_answer answer;
    const char *version;

    http_get(endpoint, "/version", ANSWER_MS, &answer);
    version = answer.body != NULL ? strstr(answer.body, key) : NULL;
    if (version != NULL && has_metrics_of_decree(endpoint))
        fprintf(stream, "a decree serves there already");
    else if ((version != NULL || answer.status == 404) && has_roster(endpoint))
        fprintf(stream, "a decree listens there for its members");
    else if (version != NULL)
        fprintf(stream, "an etcd %.*s serves there",
                (int)strcspn(version + sizeof(key) - 1, "\"\\\n\x1b"), version + sizeof(key) - 1);
    else if (answer.status != 0)
        fprintf(stream, "a program that speaks HTTP, and is no etcd, listens there");
    else
        fprintf(stream, "another program listens there");
    http_answer_release(&answer);
}

bool busy_port_explain_to(FILE *stream, const char *host, uint16_t port, const char *option)
{
    struct sockaddr_storage address;
    struct endpoints endpoints;

    if (port == 0 || !busy_port_find(host, port, &address) ||
        !busy_port_find_endpoint(&address, port, &endpoints))
        return false;
    output_keep_sigpipe();
    fprintf(stream, "%s: ", endpoints.items[0].name);
    print_kind(stream, &endpoints.items[0]);
    fprintf(stream, ". Stop it, or choose another address with %s.\n", option);
    fprintf(stream, "A server that was stopped just now may need some seconds to end.\n");
    return true;
}

bool busy_port_explain(const char *host, uint16_t port, const char *option)
{
    return busy_port_explain_to(stderr, host, port, option);
}
