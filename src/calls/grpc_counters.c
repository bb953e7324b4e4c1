/* SPDX-License-Identifier: MIT */
/* grpc_counters.c -- counts calls and their messages, for the metrics (grpc_counters.h) and for the meter (grpc_meter.h). */
#include <decree/error.h>

#include "grpc_wire.h"

/* ---- the meter ---- */

#define HEAD_BYTES 512u

struct grpc_head {
    size_t size;
    uint8_t bytes[HEAD_BYTES];
};

void grpc_set_meter(struct grpc_server *server, const struct grpc_meter *meter)
{
    server->meter = *meter;
}

bool grpc_hint(const struct grpc_call *call, const char *text, char ret_hint[GRPC_HINT_BYTES])
{
    return call->server->meter.hint != NULL && call->server->meter.hint(call, text, ret_hint);
}

/* A request from the network begins with gRPC's message prefix, and stays compressed until its call
 * is admitted. */
size_t grpc_request_head(const struct grpc_call *call, const uint8_t **ret_data)
{
    size_t skipped = call->is_local ? 0 : GRPC_PREFIX_BYTES;

    *ret_data = call->head != NULL ? call->head->bytes : NULL;
    if (call->head != NULL)
        return call->head->size;
    if (call->method->stream != NULL || call->in->size <= skipped ||
        (skipped > 0 && call->in->data[0] != 0))
        return 0;
    *ret_data = call->in->data + skipped;
    return call->in->size - skipped;
}

void grpc_keep_head(struct grpc_call *call)
{
    const uint8_t *data;
    size_t size = call->head == NULL && call->counted ? grpc_request_head(call, &data) : 0;

    if (size == 0 || (call->head = malloc(sizeof(*call->head))) == NULL)
        return;
    call->head->size = size < HEAD_BYTES ? size : HEAD_BYTES;
    memcpy(call->head->bytes, data, call->head->size);
}

static void grpc_measure(struct grpc_call *call, enum grpc_status status, uint64_t ms)
{
    const struct grpc_meter *meter = &call->server->meter;

    if (meter->count != NULL)
        meter->count(meter->context, call, status, ms);
    call->received_bytes = call->sent_bytes = 0;
}

/* ---- counters ---- */

#define VERSION_UNKNOWN 0u
#define VERSION_OTHER 1u

/* The buckets for the durations of calls are the default ones of Prometheus' clients. */
static const uint64_t BOUNDS_MS[] = {5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10000};

int grpc_counters_init(struct grpc_counters *counters, const struct grpc_methods *methods)
{
    *counters = (struct grpc_counters){
        .version_count = 2,
        .versions = {[VERSION_UNKNOWN] = {.version = "unknown"},
                     [VERSION_OTHER] = {.version = "other"}},
    };
    counters->methods = calloc(methods->count > 0 ? methods->count : 1, sizeof(*counters->methods));
    if (counters->methods == NULL)
        return DECREE_NOMEM;
    counters->count = methods->count;
    for (size_t i = 0; i < methods->count; i++) {
        const struct grpc_method *method = &methods->methods[i];

        counters->methods[i].path = method->path;
        counters->methods[i].is_stream = method->stream != NULL && !method->stream->answers_once;
        histogram_init_bounds(&counters->methods[i].handling_ms, BOUNDS_MS,
                              sizeof(BOUNDS_MS) / sizeof(BOUNDS_MS[0]));
        counters->methods[i].failed_ms = counters->methods[i].handling_ms;
    }
    return 0;
}

void grpc_counters_release(struct grpc_counters *counters)
{
    free(counters->methods);
    counters->methods = NULL;
}

static struct grpc_method_counters *counters_of(const struct grpc_call *call)
{
    return &call->server->counters.methods[call->method_index];
}

uint8_t grpc_count_version(struct grpc_counters *counters, const uint8_t *version, size_t size)
{
    struct grpc_version_counters *row;
    uint32_t i;

    if (size >= GRPC_VERSION_BYTES)
        return VERSION_OTHER;
    for (i = 0; i < counters->version_count; i++)
        if (strlen(counters->versions[i].version) == size &&
            memcmp(counters->versions[i].version, version, size) == 0)
            return (uint8_t)i;
    if (i == GRPC_VERSIONS_MAX)
        return VERSION_OTHER;
    row = &counters->versions[counters->version_count++];
    memcpy(row->version, version, size);
    return (uint8_t)i;
}

void grpc_count_started(struct grpc_call *call)
{
    struct grpc_method_counters *counters;

    if (call->method == NULL || call->counted)
        return;
    call->method_index = (size_t)(call->method - call->server->methods.methods);
    assert(call->method_index < call->server->counters.count);
    call->started_ms = tasks_now_ms(call->server->tasks);
    if (call->is_own)
        return; /* only the calls of clients are counted */
    counters = counters_of(call);
    counters->started++;
    call->counted = true;
    if (counters->is_stream)
        call->server->counters.versions[call->version].stream++;
    else
        call->server->counters.versions[call->version].unary++;
}

void grpc_count_refused(struct grpc_call *call, enum grpc_status status)
{
    if (call->counted)
        counters_of(call)->refused[status]++;
}

void grpc_count_handled(struct grpc_call *call, enum grpc_status status)
{
    struct grpc_method_counters *counters;
    uint64_t ms;

    if (!call->counted)
        return;
    call->counted = false;
    counters = counters_of(call);
    assert((unsigned)status < GRPC_STATUSES);
    counters->handled[status]++;
    ms = tasks_now_ms(call->server->tasks) - call->started_ms;
    histogram_add(&counters->handling_ms, ms);
    if (status != GRPC_OK)
        histogram_add(&counters->failed_ms, ms);
    if (call->method->stream == NULL)
        grpc_measure(call, status, ms);
    if (call->head != NULL) {
        free(call->head);
        call->head = NULL;
    }
}

void grpc_count_received(struct grpc_call *call, size_t size)
{
    if (!call->counted)
        return;
    call->has_message = true;
    counters_of(call)->received++;
    call->server->counters.bytes_received += size;
    call->received_bytes += size;
    if (call->method->stream != NULL)
        grpc_measure(call, GRPC_OK, 0);
}

void grpc_count_sent(struct grpc_call *call, size_t size)
{
    if (!call->counted)
        return;
    counters_of(call)->sent++;
    call->server->counters.bytes_sent += size;
    call->sent_bytes += size;
    if (call->method->stream != NULL)
        grpc_measure(call, GRPC_OK, 0);
}

const struct grpc_method_counters *grpc_method_counters(const struct grpc_server *server,
                                                        size_t index)
{
    return index < server->counters.count ? &server->counters.methods[index] : NULL;
}

const struct grpc_version_counters *grpc_version_counters(const struct grpc_server *server,
                                                          size_t index)
{
    return index < server->counters.version_count ? &server->counters.versions[index] : NULL;
}

void grpc_message_bytes(const struct grpc_server *server, uint64_t *ret_received,
                        uint64_t *ret_sent)
{
    *ret_received = server->counters.bytes_received;
    *ret_sent = server->counters.bytes_sent;
}
