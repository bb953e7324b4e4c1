/* SPDX-License-Identifier: MIT */
/* modelled_log.h -- two members with the real services and stores, on a model of their log.
 *
 * The log carries its commands one after the other at a fixed number of bytes a second, and applies
 * each after a fixed delay. Time is simulated. A crowd is a client that keeps a number of calls open.
 */
#ifndef DECREE_TESTS_MODELLED_LOG_H
#define DECREE_TESTS_MODELLED_LOG_H

#include "etcd.h"

#define SHARED_MEMBERS 2u
#define SHARED_CALLS_MAX 4096u

struct crowd {
    const char *host;
    unsigned member, connections, calls; /* The calls are spread over the connections. */
    uint32_t value_bytes;                /* the size of a put's value; 0: the crowd reads */
    const char *key;                     /* NULL: the key is the connection's address */
    const char *range_end;               /* NULL unless the crowd reads a range */
    /* If `path` is set, the crowd sends `request` to that method instead. */
    const char *path;
    struct kv_bytes request;
    /* The time between an answer and the next call. The first calls are spread over this time. */
    uint32_t pause_ms;
    /* The results of the last modelled_log_run(). */
    uint64_t answers, failures, longest_ms;
};

struct modelled_log_options {
    uint64_t bytes_per_ms, delay_ms;
    uint64_t txn_ms; /* A txn holds up the log for this time, beside that of its bytes. */
    unsigned room;   /* The log refuses a command while so many are under way. */
    bool is_stalled; /* The log takes commands, but applies none. */
};

/* Returns the log's options, which the caller may change between runs. */
struct modelled_log_options *modelled_log_open(uint64_t bytes_per_ms, uint64_t delay_ms,
                                               uint32_t light_bytes);
void modelled_log_close(void);

/* Returns the server of a member, for a test that makes its own calls. */
struct grpc_server *modelled_log_calls(unsigned member);

/* Returns the backend of a member, for a test that replaces some of its functions. */
struct backend *modelled_log_backend(unsigned member);

/* Applies a command at once. No other may be under way. */
void modelled_log_apply(const struct command *command);

/* The crowd is borrowed until modelled_log_close(). Leaving cancels its open calls. */
void modelled_log_join(struct crowd *crowd);
void modelled_log_leave(const struct crowd *crowd);

/* Runs for this time, and returns the number of throttle requests that were applied in it. */
uint64_t modelled_log_run(uint64_t ms);

#endif
