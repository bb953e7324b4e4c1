/* SPDX-License-Identifier: MIT */
/* metrics_page.c -- see metrics_page.h.
 *
 * foreign_calls is computed from two of etcd's metrics. One counts calls by method. The other
 * counts them by the API version that the client names. In its calls for data (keys, watches,
 * leases and locks), decree names a special version. All remaining calls are either not for
 * data, or come from other clients. So foreign_calls is the number of calls without the special
 * version, minus the number of calls that are not for data.
 */
#include "metrics_page.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "method_table.h"
#include "relay_port.h"

#define LINE_BYTES 512u
#define VALUE_MAX (INT64_C(1) << 48)

/* Parses a number such as "12" or "1.234567e+06", and drops its fraction. */
static int64_t read_value(const char *text)
{
    int64_t value = 0, exponent = 0;
    bool is_fraction = false;

    for (; (*text >= '0' && *text <= '9') || *text == '.'; text++) {
        if (*text == '.') {
            is_fraction = true;
        } else if (value < VALUE_MAX) {
            value = 10 * value + (*text - '0');
            exponent -= is_fraction;
        }
    }
    if (*text == 'e')
        exponent += strtoll(text + 1, NULL, 10) % 100;
    for (; exponent < 0; exponent++)
        value /= 10;
    for (; exponent > 0 && value < VALUE_MAX; exponent--)
        value *= 10;
    return value < VALUE_MAX ? value : VALUE_MAX;
}

static bool is_metric(const char *line, const char *name)
{
    size_t size = strlen(name);

    return strncmp(line, name, size) == 0 && (line[size] == '{' || line[size] == ' ');
}

/* Returns the rest of the line from the value of a label on, or "". `start` is the label's name with its equals sign and
 * opening quote. */
static const char *label_of(const char *line, const char *start)
{
    const char *found = strstr(line, start);

    return found != NULL ? found + strlen(start) : "";
}

static bool is_for_data(const char *line)
{
    const char *service = label_of(line, "grpc_service=\"");
    char path[LINE_BYTES];

    (void)snprintf(path, sizeof(path), "/%.*s/", (int)strcspn(service, "\""), service);
    return method_path_has_data(path);
}

static int64_t add_bounded(int64_t sum, int64_t value)
{
    return sum > -VALUE_MAX * 1024 && sum < VALUE_MAX * 1024 ? sum + value : sum;
}

static void read_calls(struct metrics_page *page, const char *line, int64_t value, int sign)
{
    if (!is_for_data(line) && sign > 0)
        page->foreign_calls = add_bounded(page->foreign_calls, -value);
    else if (is_for_data(line) && strstr(line, "grpc_type=\"unary\"") == NULL)
        page->open_streams = add_bounded(page->open_streams, sign * value);
    if (strstr(line, "grpc_method=\"LeaseKeepAlive\"") != NULL)
        page->open_renewals = add_bounded(page->open_renewals, sign * value);
}

static void read_line(struct metrics_page *page, const char *line)
{
    const char *space = strrchr(line, ' ');
    int64_t value = space != NULL ? read_value(space + 1) : 0;

    if (is_metric(line, "grpc_server_started_total"))
        read_calls(page, line, value, 1);
    else if (is_metric(line, "grpc_server_handled_total"))
        read_calls(page, line, value, -1);
    else if (is_metric(line, "etcd_server_id"))
        page->member_id = strtoull(label_of(line, "server_id=\""), NULL, 16);
    else if (is_metric(line, "etcd_cluster_version") && value > 0)
        page->cluster_minor = (unsigned)strtoul(label_of(line, "cluster_version=\"3."), NULL, 10);
    else if (is_metric(line, "process_start_time_seconds"))
        page->started = (uint64_t)value;
    else if (is_metric(line, "etcd_debugging_auth_revision"))
        page->auth_revision = (uint64_t)value + 1;
    else if (is_metric(line, "etcd_network_active_peers") && value > 0 &&
             page->peer_count < METRICS_PEERS_MAX)
        page->peers[page->peer_count++] = strtoull(label_of(line, "Remote=\""), NULL, 16);
    else if (is_metric(line, "etcd_server_client_requests_total") &&
             strstr(line, "client_api_version=\"" RELAY_API_VERSION "\"") == NULL)
        page->foreign_calls = add_bounded(page->foreign_calls, value);
    page->counts_clients |= is_metric(line, "grpc_server_started_total");
}

struct metrics_page metrics_page_read(struct kv_bytes text)
{
    struct metrics_page page = {0};
    char line[LINE_BYTES];

    for (size_t at = 0; at < text.size;) {
        const uint8_t *end = memchr(text.data + at, '\n', text.size - at);
        size_t size = end != NULL ? (size_t)(end - text.data) - at : text.size - at;

        if (size < sizeof(line)) {
            memcpy(line, text.data + at, size);
            line[size] = '\0';
            read_line(&page, line);
        }
        at += size + 1;
    }
    return page;
}
