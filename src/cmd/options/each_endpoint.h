/* SPDX-License-Identifier: MIT */
/* each_endpoint.h -- runs commands that ask each server about itself. The servers are those of
 * --endpoints, or with --cluster all members.
 *
 * Such a command takes no arguments. It uses each_endpoint_options as its argp children, which
 * include the options of client_options_alone.
 */
#ifndef DECREE_CMD_EACH_ENDPOINT_H
#define DECREE_CMD_EACH_ENDPOINT_H

#include "client.h"
#include "client_options.h"
#include "endpoints.h"
#include "json_writer.h"
#include "table.h"

struct each_endpoint_settings {
    struct client_settings client; /* This field must be first; see command_line_default(). */
    bool cluster;
};

extern const struct argp_child each_endpoint_options[];

/* Asks one server, through a client that is connected only to it. Returns the exit status for this
 * server, and prints any error itself. */
typedef int each_endpoint_ask(void *context, struct client *client, const char *endpoint);

/* Calls `ask` for each endpoint in turn, and returns the worst exit status. If no client can be
 * made for an endpoint, it prints an error and continues. With --cluster, a voter that has
 * published no address counts as one that does not answer, except under the name etcdctl. */
[[nodiscard]] int each_endpoint_run(const struct each_endpoint_settings *settings,
                                    each_endpoint_ask *ask, void *context);

/* Keeps the first answer's cluster id in *first_id, which begins as 0. For an answer of another cluster, it
 * prints an error and returns false. */
bool each_endpoint_check_cluster(uint64_t *first_id, const struct client *client,
                                 const Etcdserverpb__ResponseHeader *header);

/* Makes one call, whose response has etcd's header. */
typedef enum grpc_status each_endpoint_call(void *context, struct client *client,
                                            ProtobufCMessage **ret_message);

struct each_endpoint_heard { /* the members that have answered */
    size_t count;
    uint64_t ids[ENDPOINTS_MAX];
};

/* Makes a call for one endpoint. With --cluster, several members may advertise one balancer. A native
 * command then repeats the call until a member answers that was not heard yet. If none does, this
 * prints an error, and returns OK with NULL in *ret_message. */
enum grpc_status each_endpoint_call_next(const struct each_endpoint_settings *settings,
                                         struct each_endpoint_heard *heard, struct client *client,
                                         each_endpoint_call *call, void *context,
                                         ProtobufCMessage **ret_message);

/* Describes how a command gets one message from each endpoint, and how it prints that message as a
 * row, as JSON or as fields. */
struct each_endpoint_view {
    enum output_format without_format; /* the default format: simple or table */
    const char *const *heads;
    size_t columns;
    const char *name; /* the key of the message in the JSON output */
    /* Names the answer in etcdctl's error text, "Failed to get the SUBJECT of endpoint". A native
     * view needs none. */
    const char *subject;
    each_endpoint_call *ask;
    void (*add_row)(struct table *table, const char *endpoint, const ProtobufCMessage *message);
    void (*print_fields)(const char *endpoint, const ProtobufCMessage *message);
    void (*put_json)(struct json_writer *json, const char *name, const ProtobufCMessage *message);
};

/* Asks each endpoint, and prints the answers as `view` describes. Returns the exit status. */
[[nodiscard]] int each_endpoint_show(const struct each_endpoint_settings *settings,
                                     const struct each_endpoint_view *view, void *context);

#endif
