/* SPDX-License-Identifier: MIT */
/* log_protocol.h -- parses and writes the lines of the log service; docs/reference/log-protocol.md
 * defines them.
 *
 *     PROP 7 hello             the value is the rest of the line
 *     PROP 8 $5                five bytes follow, whatever they are, and the end of a line
 *     MPROP 9 2                two values follow, each on a line, in one of these forms
 */
#ifndef DECREE_SERVER_LOG_PROTOCOL_H
#define DECREE_SERVER_LOG_PROTOCOL_H

#include "line_server.h"
#include "ordered_log.h"

#define LOG_SENTENCE_BYTES 256u
#define LOG_TOKEN_BYTES_MAX 8192u
/* The limit for the size after "$". A larger size is taken for a mistake. The server then ends
 * the session, instead of trying to skip so many bytes. */
#define LOG_COUNTED_BYTES_MAX (UINT32_C(1) << 30)

/* Each row is X(name, word, arguments, help). HELP lists them in this order. */
#define LOG_VERB_TABLE(X)                                                                        \
    X(PROP, "PROP", "<reqid> <value>", "enter an item; answer: CHOSEN <index> <reqid> <value>")  \
    X(MPROP, "MPROP", "<reqid> <count>",                                                         \
      "enter an item with <count> values, which follow, one on each line")                       \
    X(GET, "GET", "<index> [count]",                                                             \
      "return items from <index>; answer: ITEMS <count> <last>, then ITEM lines")                \
    X(WAIT, "WAIT", "<index>", "wait for the item; answer: REACHED <last>")                      \
    X(SYNC, "SYNC", "", "wait for the last item that a majority knows; answer: SYNCED <last>")   \
    X(STATUS, "STATUS", "", "return the state of this member; answer: STATUS <key>=<value> ...") \
    X(MEMBERS, "MEMBERS", "",                                                                    \
      "list the members; answer: MEMBERS <count> <state>, then MEMBER lines")                    \
    X(CHANGE, "CHANGE", "<kind> ...",                                                            \
      "ADD, LEARNER, PROMOTE, REMOVE, UPDATE, REPLACE, SET or SETTLE; answer: CHANGED")          \
    X(AUTH, "AUTH", "<token>", "act as the user of the token; answer: AUTHENTICATED")            \
    X(HELP, "HELP", "", "print this text")                                                       \
    X(QUIT, "QUIT", "", "answer all open requests, then BYE, and close the connection")

enum log_verb {
    LOG_VERB_NONE = 0,
#define LOG_VERB_ENUM(name, word, arguments, help) LOG_##name,
    LOG_VERB_TABLE(LOG_VERB_ENUM)
#undef LOG_VERB_ENUM
};

/* Each row is X(name, word), for the code in an ERROR line. */
#define LOG_ERROR_TABLE(X)    \
    X(UNKNOWN, "unknown")     \
    X(SYNTAX, "syntax")       \
    X(TOO_LONG, "too_long")   \
    X(TOO_LARGE, "too_large") \
    X(CONFLICT, "conflict")   \
    X(LOST, "lost")           \
    X(MEMORY, "memory")       \
    X(COMPACTED, "compacted") \
    X(REFUSED, "refused")     \
    X(DENIED, "denied")

enum log_error_code {
    LOG_ERROR_NONE = 0,
#define LOG_ERROR_ENUM(name, word) LOG_ERROR_##name,
    LOG_ERROR_TABLE(LOG_ERROR_ENUM)
#undef LOG_ERROR_ENUM
};

struct log_complaint {
    enum log_error_code code; /* NONE: nothing is wrong */
    char sentence[LOG_SENTENCE_BYTES];
};

struct log_form { /* how a value is sent */
    /* If this is set, the value follows the line as `size` raw bytes. A `size` above
     * LOG_COUNTED_BYTES_MAX means that the client has given no usable size. */
    bool counted;
    /* If `counted` is not set, the value is in the line, and this points to it. */
    const uint8_t *data;
    size_t size;
};

struct log_line {
    enum log_verb verb;
    uint64_t request_id;            /* for PROP and MPROP */
    struct log_form value;          /* the value of PROP, or the token of AUTH */
    uint64_t count;                 /* the number of values for MPROP, or of items for GET */
    uint64_t index;                 /* for GET and WAIT */
    enum decree_change_kind change; /* for CHANGE */
    struct log_form member, to;     /* the arguments of CHANGE; size 0 if absent */
};

/* Parses a request. If it is invalid, ret_complaint has the error. The line's verb and value are
 * then set as far as they were understood, so that the caller can skip the raw bytes that
 * follow. */
void log_line_parse(const uint8_t *bytes, size_t size, struct log_line *ret_line,
                    struct log_complaint *ret_complaint);

/* Parses a line that has only a value, or the size of one. */
void log_form_parse(const uint8_t *bytes, size_t size, struct log_form *ret_form,
                    struct log_complaint *ret_complaint);

__attribute__((format(printf, 3, 4))) void log_complain(struct log_complaint *complaint,
                                                        enum log_error_code code,
                                                        const char *format, ...);

/* Returns true if the value can be written in a line as it is, and needs no "$size". */
bool log_value_is_plain(const uint8_t *data, size_t size);

/* Writes an item's values and the final newline. Several values are written as "*count", and then
 * one after the other. */
void log_write_values(struct line_connection *connection, struct log_command *item);

void log_write_complaint(struct line_connection *connection, const struct log_complaint *complaint);
void log_write_help(struct line_connection *connection);

#endif
