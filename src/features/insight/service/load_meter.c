/* SPDX-License-Identifier: MIT */
/* load_meter.c -- see load_meter.h.
 *
 * The label of a flow:  1 byte method, 1 byte size of the host, 1 byte size of the user, host, user, prefix
 */
#include "load_meter.h"

#include <inttypes.h>
#include <stdio.h>

#include "caller.h"
#include "checksum.h"
#include "grpc_meter.h"
#include "number.h"
#include "request_keys.h"
#include "services.h"

#define EXACT_CALLS_PER_SECOND 32u
#define TOOL_CALLS_PER_SECOND \
    100u /* Calls of the diagnostic methods count as load only above this rate. */
/* The mean number of calls between two samples is the number of calls so far in this second,
 * divided by GAP_DIVISOR. So the higher the load is, the fewer calls are sampled. */
#define GAP_DIVISOR 8u
#define GAP_MEAN_MAX 128u
#define LARGE_BYTES 65536u
/* The tables keep the rows with the most weight, which is measured in bytes. A call counts as
 * CALL_WEIGHT bytes, and each millisecond of it as MS_WEIGHT bytes. */
#define CALL_WEIGHT 1024u
#define MS_WEIGHT 256u
/* At most SLOW_LINES_MAX slow requests are logged in each interval of this length. */
#define SLOW_LINES_MS 10000u
#define SLOW_LINES_OF_SOURCE_MAX 3u
#define FLOW_HEAD_BYTES 3u

_Static_assert(FLOW_HEAD_BYTES + CHANNEL_ADDRESS_BYTES + LOAD_USER_BYTES_MAX +
                       KEY_PREFIX_BYTES_MAX <=
                   TOP_K_LABEL_BYTES,
               "a label has room for a flow");

/* ---- what a call is about ---- */

static struct kv_bytes bytes_cut(struct kv_bytes bytes, size_t size_max)
{
    return (struct kv_bytes){bytes.size > 0 ? bytes.data : (const uint8_t *)"",
                             bytes.size < size_max ? bytes.size : size_max};
}

static struct kv_bytes user_of(const struct grpc_call *call)
{
    struct kv_bytes user = caller_for_command(call_caller(call)).user;

    if (user.size == 0) {
        user.data = (const uint8_t *)grpc_call_peer(call)->common_name;
        user.size = strlen((const char *)user.data);
    }
    return bytes_cut(user, LOAD_USER_BYTES_MAX);
}

struct shown load_user_of(const struct grpc_call *call)
{
    struct kv_bytes user = user_of(call);

    return shown_bytes(user.data, user.size);
}

static struct request_keys keys_of_call(const struct grpc_call *call)
{
    struct kv_bytes message;

    message.size = grpc_request_head(call, &message.data);
    return request_keys_find(call_method(call)->keys, message);
}

static size_t host_size(const char *address)
{
    const char *colon = strrchr(address, ':');

    return colon != NULL ? (size_t)(colon - address) : strlen(address);
}

/* Returns a name such as "KV/Range". */
static const char *method_name(size_t index)
{
    return strrchr(method_table[index].path, '.') + 1;
}

/* ---- tables ---- */

static void note_port(struct top_k_row *row, const char *port_text)
{
    uint64_t port = 0;

    (void)number_take(port_text + (*port_text == ':'), SIZE_MAX, UINT16_MAX, &port);
    row->user_data = port != 0 && (row->user_data == 0 || row->user_data == port)
                         ? port
                         : LOAD_SEVERAL_PORTS;
}

static void load_meter_add(struct load_meter *meter, const struct grpc_call *call, uint64_t ms,
                           uint64_t times)
{
    bool is_request = call_method(call)->stream == NULL || call->sent_bytes == 0;
    const struct amounts amounts = {{is_request ? times : 0, times * call->received_bytes,
                                     times * call->sent_bytes, times * ms}};
    uint64_t weight = times *
                      (CALL_WEIGHT + call->received_bytes + call->sent_bytes + ms * MS_WEIGHT);
    const char *address = grpc_call_peer(call)->address;
    struct kv_bytes user = user_of(call);
    struct kv_bytes prefix = bytes_cut(key_prefix(keys_of_call(call).key), KEY_PREFIX_BYTES_MAX);
    size_t host = host_size(address);
    /* A proxy's port tells nothing, because many clients share its connection. */
    const char *port = call->is_forwarded ? "" : address + host;
    uint8_t flow[TOP_K_LABEL_BYTES] = {(uint8_t)grpc_method_index(call), (uint8_t)host,
                                       (uint8_t)user.size};
    struct top_k *tables = meter->tables;

    memcpy(flow + FLOW_HEAD_BYTES, address, host);
    memcpy(flow + FLOW_HEAD_BYTES + host, user.data, user.size);
    memcpy(flow + FLOW_HEAD_BYTES + host + user.size, prefix.data, prefix.size);
    note_port(top_k_add(&tables[LOAD_FLOWS], flow, FLOW_HEAD_BYTES + host + user.size + prefix.size,
                        weight, &amounts),
              port);
    (void)top_k_add(&tables[LOAD_TOTAL], "", 0, weight, &amounts);
    (void)top_k_add(&tables[LOAD_CLIENTS], address, host, weight, &amounts);
    top_k_add(&tables[LOAD_CONNECTIONS], address, strlen(address), weight, &amounts)->user_data =
        call->is_forwarded ? LOAD_SEVERAL_PORTS : 0;
    (void)top_k_add(&tables[LOAD_METHODS], flow, 1, weight, &amounts);
    if (user.size > 0)
        (void)top_k_add(&tables[LOAD_USERS], user.data, user.size, weight, &amounts);
    if (prefix.size > 0)
        (void)top_k_add(&tables[LOAD_PREFIXES], prefix.data, prefix.size, weight, &amounts);
    amounts_add(&meter->sums, &amounts);
    meter->second_calls += times;
    meter->second_time_ms += times * ms;
}

static struct shown shown_prefix(const uint8_t *prefix, size_t size)
{
    return size == 1 && prefix[0] == 0 ? shown_text("(all keys)") : shown_bytes(prefix, size);
}

static struct load_row row_of_flow(const struct top_k_row *row)
{
    const uint8_t *host = row->label + FLOW_HEAD_BYTES, *user = host + row->label[1];
    const uint8_t *prefix = user + row->label[2];
    struct load_row texts = {shown_bytes(host, row->label[1]), shown_bytes(user, row->label[2]),
                             shown_prefix(prefix, (size_t)(row->label + row->label_size - prefix)),
                             method_name(row->label[0])};
    size_t used = strlen(texts.client.text);

    if (row->user_data != LOAD_SEVERAL_PORTS)
        (void)snprintf(texts.client.text + used, SHOWN_BYTES - used, ":%" PRIu64, row->user_data);
    return texts;
}

struct load_row load_meter_row(enum load_table table, const struct top_k_row *row)
{
    struct load_row texts = {.method = table == LOAD_METHODS ? method_name(row->label[0]) : ""};

    if (table == LOAD_CLIENTS || table == LOAD_CONNECTIONS)
        texts.client = shown_bytes(row->label, row->label_size);
    else if (table == LOAD_USERS)
        texts.user = shown_bytes(row->label, row->label_size);
    else if (table == LOAD_PREFIXES)
        texts.prefix = shown_prefix(row->label, row->label_size);
    return table == LOAD_FLOWS ? row_of_flow(row) : texts;
}

/* ---- slow requests ---- */

static void update_notable(struct load_meter *meter)
{
    uint64_t least = meter->slow_ms < meter->slowest_ms ? meter->slow_ms : meter->slowest_ms;

    meter->notable_ms = least < meter->unusual_ms ? least : meter->unusual_ms;
}

static size_t copy_cut(uint8_t *target, size_t target_bytes, struct kv_bytes bytes)
{
    bytes = bytes_cut(bytes, target_bytes);
    memcpy(target, bytes.data, bytes.size);
    return bytes.size;
}

static void describe_request(const struct load_meter *meter, const struct grpc_call *call,
                             enum grpc_status status, uint64_t ms, struct slow_request *ret_request)
{
    struct request_keys keys = keys_of_call(call);

    ret_request->ms = ms;
    ret_request->ended_ms = meter->now_ms;
    ret_request->received_bytes = call->received_bytes;
    ret_request->sent_bytes = call->sent_bytes;
    ret_request->method = method_name(grpc_method_index(call));
    ret_request->status = status;
    memcpy(ret_request->client, grpc_call_peer(call)->address, sizeof(ret_request->client));
    ret_request->user_size = copy_cut(ret_request->user, LOAD_USER_BYTES_MAX, user_of(call));
    ret_request->key_size = copy_cut(ret_request->key, SLOW_KEY_BYTES, keys.key);
    ret_request->range_end_size = copy_cut(ret_request->range_end, SLOW_KEY_BYTES, keys.range_end);
}

static struct slow_request *quickest_of_period(struct load_meter *meter)
{
    struct slow_request *requests = meter->slowest[meter->tables[0].period], *quickest = requests;

    for (size_t i = 1; i < SLOWEST_PER_PERIOD; i++)
        if (requests[i].ms < quickest->ms)
            quickest = &requests[i];
    return quickest;
}

/* Returns true if this slow request may be logged. Each pair of host and method gets only a few
 * of the allowed log lines, so that one pair cannot crowd out the others. */
static bool slow_line_is_allowed(struct load_meter *meter, const struct grpc_call *call)
{
    const char *address;
    uint32_t of_source = 0;
    uint64_t source;

    if (meter->lines.count == SLOW_LINES_MAX)
        return false;
    address = grpc_call_peer(call)->address;
    source = checksum(address, host_size(address), grpc_method_index(call));
    for (uint32_t i = 0; i < meter->lines.count; i++)
        of_source += meter->lines.sources[i] == source;
    if (of_source == SLOW_LINES_OF_SOURCE_MAX)
        return false;
    meter->lines.sources[meter->lines.count++] = source;
    return true;
}

static void note_slow(struct load_meter *meter, const struct grpc_call *call,
                      enum grpc_status status, uint64_t ms)
{
    struct slow_request request;

    meter->slow_count++;
    meter->slow_in_period[meter->tables[0].period]++;
    if (!slow_line_is_allowed(meter, call)) {
        meter->lines.suppressed++;
        return;
    }
    describe_request(meter, call, status, ms, &request);
    log_warn(meter->logger, "slow_request",
             "ms=%" PRIu64 " method=%s client=%s user=\"%s\" key=\"%s\" range_end=\"%s\""
             " request_bytes=%" PRIu64 " answer_bytes=%" PRIu64 " status=%s suppressed=%" PRIu64,
             ms, request.method, request.client, shown_bytes(request.user, request.user_size).text,
             shown_bytes(request.key, request.key_size).text,
             shown_bytes(request.range_end, request.range_end_size).text, request.received_bytes,
             request.sent_bytes, grpc_status_name(status), meter->lines.suppressed);
    meter->lines.suppressed = 0;
}

/* ---- calls ---- */

static bool is_measured(struct load_meter *meter, const struct grpc_call *call)
{
    if (call->is_own)
        return false;
    return !call_method(call)->observes || ++meter->second_observations > TOOL_CALLS_PER_SECOND;
}

/* Counts a sampled call in the tables. This is not inlined, so that a call without a sample need not save registers for it. */
__attribute__((noinline)) static void count_sample(struct load_meter *meter,
                                                   const struct grpc_call *call, uint64_t ms)
{
    uint64_t mean = meter->second_calls / GAP_DIVISOR;

    if (!is_measured(meter, call)) {
        meter->gap_left = 1;
        return;
    }
    load_meter_add(meter, call, ms, meter->gap);
    mean = mean < GAP_MEAN_MAX ? mean : GAP_MEAN_MAX;
    meter->gap = meter->second_calls <= EXACT_CALLS_PER_SECOND || mean == 0
                     ? 1
                     : 1 + (uint32_t)prng_below(&meter->prng, 2 * mean - 1);
    meter->gap_left = meter->gap;
}

__attribute__((noinline)) static void count_notable(struct load_meter *meter,
                                                    const struct grpc_call *call,
                                                    enum grpc_status status, uint64_t ms)
{
    const struct method *method = call_method(call);

    if (!is_measured(meter, call))
        return;
    if (ms >= meter->slowest_ms) {
        describe_request(meter, call, status, ms, quickest_of_period(meter));
        meter->slowest_ms = quickest_of_period(meter)->ms + 1;
        update_notable(meter);
    }
    if (method->stream == NULL &&
        ms >= (method->keys != METHOD_HAS_NO_KEYS ? meter->slow_keys_ms : meter->slow_other_ms))
        note_slow(meter, call, status, ms);
    if (ms >= meter->unusual_ms || call->received_bytes + call->sent_bytes >= LARGE_BYTES)
        load_meter_add(meter, call, ms, 1);
    else if (--meter->gap_left == 0)
        count_sample(meter, call, ms);
}

void load_meter_count(void *context, const struct grpc_call *call, enum grpc_status status,
                      uint64_t ms)
{
    struct load_meter *meter = context;

    if (ms >= meter->notable_ms || call->received_bytes + call->sent_bytes >= LARGE_BYTES)
        count_notable(meter, call, status, ms);
    else if (--meter->gap_left == 0)
        count_sample(meter, call, ms);
}

/* ---- time ---- */

static void begin_period(struct load_meter *meter)
{
    for (size_t i = 0; i < LOAD_TABLES; i++)
        top_k_advance(&meter->tables[i]);
    for (size_t i = 0; i < SLOWEST_PER_PERIOD; i++)
        meter->slowest[meter->tables[0].period][i].ms = 0;
    meter->slow_in_period[meter->tables[0].period] = 0;
    meter->slowest_ms = 1;
}

/* Resets the sampling for a new second. The calls that were skipped since the last sample stay
 * uncounted. Otherwise they would be charged to the next sample, which may come from another
 * client. */
static void begin_second(struct load_meter *meter)
{
    meter->unusual_ms = 10 + 4 * meter->second_time_ms / (meter->second_calls + 1);
    meter->second_ms = meter->now_ms;
    meter->second_calls = meter->second_time_ms = meter->second_observations = 0;
    meter->gap = meter->gap_left = 1;
}

void load_meter_tick(struct load_meter *meter, uint64_t now_ms)
{
    uint64_t periods = (now_ms - meter->period_ms) / PERIOD_MS;

    meter->now_ms = now_ms;
    meter->period_ms += periods * PERIOD_MS;
    for (uint64_t i = 0; i < periods && i < PERIODS; i++)
        begin_period(meter);
    if (now_ms - meter->second_ms >= 1000)
        begin_second(meter);
    if (now_ms - meter->lines.since_ms >= SLOW_LINES_MS) {
        meter->lines.since_ms = now_ms;
        meter->lines.count = 0;
    }
    update_notable(meter);
}

/* Returns the threshold for slow requests. A setting of 1 ms becomes 0, which selects all requests,
 * because the clock cannot measure shorter times. */
static uint64_t slow_limit(uint64_t ms)
{
    return ms > 1 ? ms : 0;
}

void load_meter_init(struct load_meter *meter, const struct settings *settings,
                     const struct logger *logger, uint64_t now_ms)
{
    meter->logger = logger;
    meter->slow_other_ms = slow_limit(settings->slow_call_ms);
    meter->slow_keys_ms = slow_limit(settings->slow_keys_ms < settings->slow_call_ms
                                         ? settings->slow_keys_ms
                                         : settings->slow_call_ms);
    meter->slow_ms = meter->slow_keys_ms;
    meter->slowest_ms = 1;
    meter->began_ms = meter->period_ms = meter->now_ms = meter->lines.since_ms = now_ms;
    prng_init(&meter->prng, now_ms);
    begin_second(meter);
    update_notable(meter);
}

uint64_t load_meter_covered_ms(const struct load_meter *meter, uint32_t periods)
{
    uint64_t ms = meter->now_ms - meter->period_ms + (uint64_t)periods * PERIOD_MS;
    uint64_t uptime_ms = meter->now_ms - meter->began_ms;

    return (ms < uptime_ms ? ms : uptime_ms) + 1;
}

struct amounts load_meter_total(const struct load_meter *meter, uint32_t periods)
{
    const struct top_k *total = &meter->tables[LOAD_TOTAL];

    return total->count > 0 ? top_k_sum(total, &total->rows[0], periods) : (struct amounts){{0}};
}

const struct slow_request *load_meter_slowest(const struct load_meter *meter, uint32_t age)
{
    return meter->slowest[(meter->tables[0].period + PERIODS - age) % PERIODS];
}
