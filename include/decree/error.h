/* SPDX-License-Identifier: MIT */
/* error.h -- all errors that decree reports, in one table.
 *
 * Functions return 0 or one of these negative codes. decree_error_text() returns a sentence for users, decree_error_name() a
 * name for programs. Both return static strings, and any thread may call them. Where a call gives a text of its own, that
 * one names the cause; show it instead.
 */
#ifndef DECREE_ERROR_H
#define DECREE_ERROR_H

#ifdef __cplusplus
extern "C" {
#endif

/* X(name, code, text) */
#define DECREE_ERROR_TABLE(X)                                                                      \
    X(FULL, -1, "no room now: take effects or wait, then offer the same again")                    \
    X(MISUSE, -2, "the caller broke a rule of the interface")                                      \
    X(NOMEM, -3, "out of memory")                                                                  \
    X(CORRUPT, -4, "stored records are damaged or contradict each other: do not run")              \
    X(QUORUM, -5, "unsafe quorum: prepare_quorum + vote_quorum must exceed the number of members") \
    X(INVALID, -6, "an argument is out of range")                                                  \
    X(TOO_LARGE, -7, "the command is larger than the configured maximum")                          \
    X(CLOSED, -8, "the node is closing")                                                           \
    X(LOCKED, -9, "another process uses this data directory")                                      \
    X(IDENTITY, -10, "the data directory belongs to another cluster or member")                    \
    X(IO, -11, "an input or output operation failed")                                              \
    X(VERSION, -12, "written by another, unknown version of the format")                           \
    X(LOST, -13,                                                                                   \
      "no answer: the time is up or the node gave up; any change may still take effect")           \
    X(NOT_FOUND, -14, "no such thing")                                                             \
    X(COMPACTED, -15, "compacted: so old a version is not kept any more")                          \
    X(CONFLICT, -16, "something else is there already")                                            \
    X(REFUSED, -17, "the request is refused, and nothing has changed")                             \
    X(EXPIRED, -18, "expired: the request is not applied, and its session knows no earlier result")

enum decree_error {
    DECREE_OK = 0,
#define DECREE_ERROR_ENUM(name, code, text) DECREE_##name = (code),
    DECREE_ERROR_TABLE(DECREE_ERROR_ENUM)
#undef DECREE_ERROR_ENUM
};

/* Returns a sentence for users, never NULL, also for unknown codes. */
const char *decree_error_text(int error);

/* Returns the name without its prefix, such as "FULL"; "OK" for 0, and "UNKNOWN" for a code that is
 * not in the table. */
const char *decree_error_name(int error);

#ifdef __cplusplus
}
#endif

#endif
