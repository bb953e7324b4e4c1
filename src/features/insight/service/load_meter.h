/* SPDX-License-Identifier: MIT */
/* load_meter.h -- counts the calls of the last minute by client, user, method and prefix. It
 * also keeps the slowest calls, and logs slow ones.
 *
 * Counting a call in all tables costs a tenth as much as a put. So only the first calls of each
 * second are all counted. The later ones are sampled, and each sample also stands for the calls
 * that were skipped before it. The gaps between samples are random, so no regular pattern of
 * calls can escape them. A call that is large, or much slower than the others, is always
 * counted, and stands only for itself.
 */
#ifndef DECREE_INSIGHT_LOAD_METER_H
#define DECREE_INSIGHT_LOAD_METER_H

#include "grpc.h"
#include "logger.h"
#include "prng.h"
#include "shown.h"
#include "top_k.h"

#define LOAD_USER_BYTES_MAX 56u
#define SLOWEST_PER_PERIOD 8u
#define SLOW_KEY_BYTES 160u
/* At most this many slow requests are logged in ten seconds. */
#define SLOW_LINES_MAX 20u
/* A flow is all calls with the same host, user, method and prefix. The `user_data` of a flow's row
 * is the client's port, or this value if there are several ports. */
#define LOAD_SEVERAL_PORTS UINT64_MAX

enum load_amount { LOAD_CALLS = 0, LOAD_RECEIVED, LOAD_SENT, LOAD_MS };

enum load_table {
    LOAD_TOTAL = 0, /* This table has a single row. */
    LOAD_CLIENTS,
    LOAD_CONNECTIONS,
    LOAD_USERS,
    LOAD_METHODS,
    LOAD_PREFIXES,
    LOAD_FLOWS,
    LOAD_TABLES
};

struct slow_request {
    uint64_t ms; /* 0 if this entry is free */
    uint64_t ended_ms, received_bytes, sent_bytes;
    const char *method;
    enum grpc_status status;
    char client[CHANNEL_ADDRESS_BYTES];
    size_t user_size, key_size, range_end_size;
    uint8_t user[LOAD_USER_BYTES_MAX], key[SLOW_KEY_BYTES], range_end[SLOW_KEY_BYTES];
};

struct load_meter {
    /* A call that takes this long is checked for being slow, even if it is not sampled. This is the
     * least of slow_ms, slowest_ms and unusual_ms. */
    uint64_t notable_ms;
    /* Only some calls are sampled. gap_left counts the calls until the next sample, and `gap` the
     * calls since the last sample. */
    uint32_t gap_left, gap;
    uint64_t slow_ms, slowest_ms, unusual_ms;
    uint64_t slow_keys_ms, slow_other_ms;
    uint64_t second_ms, second_calls, second_time_ms, second_observations;
    struct amounts sums; /* the totals since the start */
    uint64_t began_ms, period_ms, now_ms;
    uint64_t slow_count, slow_in_period[PERIODS];
    struct prng prng;
    const struct logger *logger;
    struct {
        uint64_t since_ms, suppressed;
        uint32_t count;
        /* These are hashes of the host and method of each slow request that was logged in the
         * present interval. */
        uint64_t sources[SLOW_LINES_MAX];
    } lines;
    struct slow_request slowest[PERIODS][SLOWEST_PER_PERIOD];
    struct top_k tables[LOAD_TABLES];
};

/* The client, user, prefix and method that a row of a table stands for. A field is empty if the
 * table does not group by it. */
struct load_row {
    struct shown client, user, prefix;
    const char *method;
};

struct settings;

/* Initializes the meter, which must be all zero. The logger is borrowed. */
void load_meter_init(struct load_meter *meter, const struct settings *settings,
                     const struct logger *logger, uint64_t now_ms);

/* This is the function `count` of struct grpc_meter. Its context is the load_meter. */
void load_meter_count(void *context, const struct grpc_call *call, enum grpc_status status,
                      uint64_t ms);

/* Call this several times a second. */
void load_meter_tick(struct load_meter *meter, uint64_t now_ms);

/* Returns the time that the present period and `periods` earlier ones cover. It is never 0. */
uint64_t load_meter_covered_ms(const struct load_meter *meter, uint32_t periods);

struct amounts load_meter_total(const struct load_meter *meter, uint32_t periods);
struct load_row load_meter_row(enum load_table table, const struct top_k_row *row);

/* Returns the slowest requests of the period that lies `age` periods back. */
const struct slow_request *load_meter_slowest(const struct load_meter *meter, uint32_t age);

/* Returns the name of the call's user, or else the common name of its certificate. */
struct shown load_user_of(const struct grpc_call *call);

#endif
