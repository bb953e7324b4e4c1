/* SPDX-License-Identifier: MIT */
/* source_tls.c -- see source_tls.h. A TLS context reads its certificates from files, so they are written to files in memory. */
#include "source_tls.h"

#include <errno.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "checksum.h"
#include "sentence.h"
#include "tls_context.h"

#define FILES 3u

static uint64_t sum_of(const Decree__V1__MigrationSource *source)
{
    return checksum(
        source->ca.data, source->ca.len,
        checksum(source->cert.data, source->cert.len,
                 checksum(source->key.data, source->key.len, source->skip_verify != 0)));
}

bool source_tls_fits(const struct source_tls *tls, const Decree__V1__MigrationSource *source)
{
    return tls->context == NULL || tls->sum == sum_of(source);
}

void source_tls_release(struct source_tls *tls)
{
    tls_context_free(tls->context);
    tls->context = NULL;
}

static bool open_context(struct source_tls *tls, const Decree__V1__MigrationSource *source,
                         char *reason)
{
    const ProtobufCBinaryData contents[FILES] = {source->ca, source->cert, source->key};
    char paths[FILES][32] = {""}, error_text[SENTENCE_BYTES] = "";
    const struct tls_settings settings = {.label = "client",
                                          .ca_file = paths[0],
                                          .ca_label = "the file of --etcd-cacert",
                                          .cert_file = paths[1],
                                          .key_file = paths[2],
                                          .skip_verify = source->skip_verify};
    int files[FILES] = {-1, -1, -1};

    for (size_t i = 0; i < FILES; i++) {
        if (contents[i].len == 0)
            continue;
        files[i] = memfd_create("migration", MFD_CLOEXEC);
        if (files[i] < 0 ||
            write(files[i], contents[i].data, contents[i].len) != (ssize_t)contents[i].len)
            (void)snprintf(error_text, sizeof(error_text), "cannot load the certificates: %s",
                           strerror(errno));
        (void)snprintf(paths[i], sizeof(paths[i]), "/proc/self/fd/%d", files[i]);
    }
    if (error_text[0] != '\0' || tls_context_open(&tls->context, &settings, error_text) != 0)
        (void)snprintf(reason, LINK_TEXT_BYTES, "%.300s", error_text);
    for (size_t i = 0; i < FILES; i++)
        if (files[i] >= 0)
            (void)close(files[i]);
    tls->sum = sum_of(source);
    return tls->context != NULL;
}

bool source_tls_endpoint(struct source_tls *tls, const Decree__V1__MigrationSource *source,
                         const char *url, struct endpoint *ret_endpoint, char *reason)
{
    struct endpoints *endpoints = malloc(sizeof(*endpoints));
    const char *fault = "out of memory";
    bool is_read = endpoints != NULL && endpoints_parse(url, endpoints, &fault) == 0;

    if (is_read)
        *ret_endpoint = endpoints->items[0];
    else
        (void)snprintf(reason, LINK_TEXT_BYTES, "%s", fault);
    free(endpoints);
    if (!is_read || ret_endpoint->scheme != ENDPOINT_HTTPS)
        return is_read;
    if (tls->context == NULL && !open_context(tls, source, reason))
        return false;
    ret_endpoint->tls = tls->context;
    return true;
}
