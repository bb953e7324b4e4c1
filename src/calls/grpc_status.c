/* SPDX-License-Identifier: MIT */
/* grpc_status.c -- names gRPC's status codes, and derives them from headers and HTTP statuses. */
#include "grpc_status.h"

#include <assert.h>
#include <stddef.h>
#include <stdlib.h>

#include "number.h"

const char *grpc_status_name(enum grpc_status code)
{
    switch (code) {
#define GRPC_STATUS_CASE(name, number, text) \
    case GRPC_##name:                        \
        return text;
        GRPC_STATUS_TABLE(GRPC_STATUS_CASE)
#undef GRPC_STATUS_CASE
    }
    return "Unknown";
}

enum grpc_status grpc_status_parse(const char *text)
{
    uint64_t number;

    return number_parse(text, 0, GRPC_UNAUTHENTICATED, &number) ? (enum grpc_status)number
                                                                : GRPC_UNKNOWN;
}

enum grpc_status grpc_status_of_http(unsigned http_status)
{
    switch (http_status) {
    case 400:
        return GRPC_INTERNAL;
    case 401:
        return GRPC_UNAUTHENTICATED;
    case 403:
        return GRPC_PERMISSION_DENIED;
    case 404:
        return GRPC_UNIMPLEMENTED;
    case 200: /* The answer has ended before its status. */
    case 408:
    case 429:
        return GRPC_UNAVAILABLE;
    default: /* any number may come over the wire */
        return http_status == 0 || http_status / 100 == 5 ? GRPC_UNAVAILABLE : GRPC_UNKNOWN;
    }
}
