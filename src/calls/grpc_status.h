/* SPDX-License-Identifier: MIT */
/* grpc_status.h -- the status codes of gRPC. */
#ifndef DECREE_CALLS_GRPC_STATUS_H
#define DECREE_CALLS_GRPC_STATUS_H

/* X(name, number on the wire, name for people) */
#define GRPC_STATUS_TABLE(X)                        \
    X(OK, 0, "OK")                                  \
    X(CANCELLED, 1, "Canceled")                     \
    X(UNKNOWN, 2, "Unknown")                        \
    X(INVALID_ARGUMENT, 3, "InvalidArgument")       \
    X(DEADLINE_EXCEEDED, 4, "DeadlineExceeded")     \
    X(NOT_FOUND, 5, "NotFound")                     \
    X(ALREADY_EXISTS, 6, "AlreadyExists")           \
    X(PERMISSION_DENIED, 7, "PermissionDenied")     \
    X(RESOURCE_EXHAUSTED, 8, "ResourceExhausted")   \
    X(FAILED_PRECONDITION, 9, "FailedPrecondition") \
    X(ABORTED, 10, "Aborted")                       \
    X(OUT_OF_RANGE, 11, "OutOfRange")               \
    X(UNIMPLEMENTED, 12, "Unimplemented")           \
    X(INTERNAL, 13, "Internal")                     \
    X(UNAVAILABLE, 14, "Unavailable")               \
    X(DATA_LOSS, 15, "DataLoss")                    \
    X(UNAUTHENTICATED, 16, "Unauthenticated")

enum grpc_status {
#define GRPC_STATUS_ENUM(name, number, text) GRPC_##name = (number),
    GRPC_STATUS_TABLE(GRPC_STATUS_ENUM)
#undef GRPC_STATUS_ENUM
};

/* Returns the readable name of a status, never NULL. */
const char *grpc_status_name(enum grpc_status code);

/* Parses the value of the header grpc-status. Returns UNKNOWN for a text that is no code. */
enum grpc_status grpc_status_parse(const char *text);

/* Returns the status for an HTTP answer without a grpc-status, by gRPC's own table. */
enum grpc_status grpc_status_of_http(unsigned http_status);

/* This trailer carries advice about an error. Its value is escaped like the error's text. */
#define GRPC_HINT_HEADER "decree-hint"

/* When a write times out, its error has the status UNKNOWN, and the error's text ends with these
 * words. */
#define GRPC_OUTCOME_UNKNOWN_TEXT "the change may or may not have been performed"

#endif
