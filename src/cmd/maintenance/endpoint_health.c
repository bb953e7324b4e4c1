/* SPDX-License-Identifier: MIT */
/* endpoint_health.c -- decree endpoint health: makes a linearizable read through each endpoint, and
 * checks the alarms and the member's /health. It prints the results in etcdctl's words. */
#include <assert.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <uv.h>

#include "client_hints.h"
#include "command_line.h"
#include "commands.h"
#include "each_endpoint.h"
#include "endpoint_commands.h"
#include "endpoints.h"
#include "etcdctl_name.h"
#include "http_get.h"
#include "message_json.h"
#include "output_finish.h"

#define ERROR_BYTES 600u
#define TOOK_BYTES 24u
#define VERDICT_MS_DEFAULT 5000u
#define KEY "health" /* The check reads the same key as etcdctl. The key need not exist. */

struct health {
    const char *endpoint;
    bool native;
    char took[TOOK_BYTES];
    char error[ERROR_BYTES]; /* empty if the endpoint is healthy */
};

struct healths {
    struct health items[ENDPOINTS_MAX];
    size_t count;
    bool native;
    uint64_t cluster_id; /* of the first answer */
    uint64_t timeout_ms; /* 0: the default */
    const char *hint;    /* the advice for the first failure that has any */
    char hint_buffer[CLIENT_HINT_BYTES];
};

static const char health_doc[] =
    "Checks whether each endpoint is healthy: it serves a read that needs a leader and a quorum, no alarm is "
    "active, and its /health does not fail, as it does with a full disk. Without --endpoints or --cluster it checks one server only.\v"
    "Examples:\n"
    "  decree endpoint health\n"
    "  decree endpoint health --cluster --timeout 1s\n"
    "  decree endpoint health --cluster --json\n"
    "\n"
    "Exit status: 0 all are healthy; 1 an alarm is active, /health fails, the clusters differ, or a server refused; 64 wrong command line; 69 a server "
    "did not answer.";

static void list_alarms(struct health *health, const Etcdserverpb__AlarmResponse *response)
{
    size_t used = 0;

    for (size_t i = 0; i < response->n_alarms && used < ERROR_BYTES; i++) {
        const ProtobufCEnumValue *alarm = protobuf_c_enum_descriptor_get_value(
            &etcdserverpb__alarm_type__descriptor, (int)response->alarms[i]->alarm);

        used += (size_t)snprintf(health->error + used, ERROR_BYTES - used, "%s%s%s",
                                 i == 0           ? "Active Alarm(s): "
                                 : health->native ? ", "
                                                  : "",
                                 alarm != NULL ? alarm->name : "UNKNOWN",
                                 health->native ? "" : " ");
    }
}

/* Tests for a quorum after the read of KEY was denied. As in etcdctl, a denied read does not make
 * the endpoint unhealthy, but it does not prove that there is a quorum either. */
static enum grpc_status probe_without_key(struct client *client)
{
    Etcdserverpb__MemberListRequest request = ETCDSERVERPB__MEMBER_LIST_REQUEST__INIT;

    request.linearizable = true;
    return client_request_only(client, &request.base);
}

static enum grpc_status probe(struct client *client, uint64_t *cluster_id,
                              struct health *ret_health)
{
    Etcdserverpb__RangeRequest read = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__AlarmRequest list = ETCDSERVERPB__ALARM_REQUEST__INIT;
    Etcdserverpb__AlarmResponse *alarms;
    uint64_t start_ns = uv_hrtime();
    enum grpc_status code;

    read.key = client_bytes(KEY);
    code = client_request_only(client, &read.base);
    snprintf(ret_health->took, TOOK_BYTES, "%.3fms", (double)(uv_hrtime() - start_ns) / 1e6);
    if (code == GRPC_PERMISSION_DENIED)
        code = probe_without_key(client);
    if (code != GRPC_OK)
        return code;
    code = client_alarm(client, &list, &alarms);
    if (code != GRPC_OK)
        return code;
    list_alarms(ret_health, alarms);
    if (!etcdctl_is_name() && !each_endpoint_check_cluster(cluster_id, client, alarms->header))
        snprintf(ret_health->error, ERROR_BYTES, "the endpoints are of different clusters");
    etcdserverpb__alarm_response__free_unpacked(alarms, NULL);
    return GRPC_OK;
}

/* Asks the server's /health, because a read succeeds even if the member has no room for writes, or
 * no write gets decided. Only the status 503 with a reason sets health->error. Other failures are
 * ignored, because a proxy may pass only gRPC. */
static void ask_own_verdict(const struct client *client, uint64_t timeout_ms, struct health *health)
{
    struct http_answer answer;
    const char *reason;
    json_t *body;

    http_get(client_first_endpoint(client), "/health",
             timeout_ms > 0 ? timeout_ms : VERDICT_MS_DEFAULT, &answer);
    body = answer.status == 503 ? json_loadb(answer.body, answer.size, 0, NULL) : NULL;
    reason = json_string_value(json_object_get(body, "reason"));
    if (reason != NULL)
        snprintf(health->error, ERROR_BYTES, "/health fails: %s", reason);
    json_decref(body);
    http_answer_release(&answer);
}

static int endpoint_health_ask(void *context, struct client *client, const char *endpoint)
{
    struct healths *healths = context;
    struct health *health = &healths->items[healths->count++];
    enum grpc_status code;

    assert(healths->count <= ENDPOINTS_MAX);
    *health = (struct health){.endpoint = endpoint, .native = healths->native};
    code = probe(client, &healths->cluster_id, health);
    /* Skip /health under the name etcdctl. Helm charts restart a member whose `etcdctl endpoint
     * health` fails, and a restart does not help a member that is full. */
    if (code == GRPC_OK && health->error[0] == '\0' && !etcdctl_is_name())
        ask_own_verdict(client, healths->timeout_ms, health);
    if (code != GRPC_OK)
        snprintf(health->error, ERROR_BYTES, "%s: %s", grpc_status_name(code),
                 client_error_text(client));
    if (code != GRPC_OK && healths->hint == NULL)
        healths->hint = client_hint_find(client, healths->hint_buffer);
    if (code == GRPC_UNAVAILABLE || code == GRPC_DEADLINE_EXCEEDED)
        return EXIT_UNAVAILABLE;
    return health->error[0] == '\0' ? EXIT_OK : EXIT_FAILED;
}

static void print_simple(const struct health *health)
{
    if (health->error[0] == '\0')
        printf("%s is healthy: successfully committed proposal: took = %s\n", health->endpoint,
               health->took);
    else
        fprintf(stderr, "%s is unhealthy: failed to commit proposal: %s\n", health->endpoint,
                health->error);
}

static void endpoint_health_print_fields(const struct health *health)
{
    printf("\"Endpoint\" : \"%s\"\n\"Health\" : %s\n\"Took\" : %s\n\"Error\" : %s\n\n",
           health->endpoint, health->error[0] == '\0' ? "true" : "false", health->took,
           health->error);
}

/* Prints the results as etcdctl does: [{"endpoint": ..., "health": ..., "took": ..., "error": ...},
 * ...] */
static void endpoint_health_print_json(const struct health *all, size_t count)
{
    struct json_writer json = json_line_begin();

    json_begin_array(&json, NULL);
    for (size_t i = 0; i < count; i++) {
        json_begin_object(&json, NULL);
        json_put_text(&json, "endpoint", all[i].endpoint);
        json_put_bool(&json, "health", all[i].error[0] == '\0');
        json_put_text(&json, "took", all[i].took);
        if (all[i].error[0] != '\0')
            json_put_text(&json, "error", all[i].error);
        json_end_object(&json);
    }
    json_end_array(&json);
    json_line_end(&json);
}

static void endpoint_health_print_table(const struct health *all, size_t count)
{
    static const char *const heads[] = {"ENDPOINT", "HEALTH", "TOOK", "ERROR"};
    struct table table;

    table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < count; i++) {
        table_add(&table, "%s", all[i].endpoint);
        table_add(&table, "%s", all[i].error[0] == '\0' ? "true" : "false");
        table_add(&table, "%s", all[i].took);
        table_add(&table, "%s", all[i].error);
    }
    (void)table_print_as(&table, OUTPUT_TABLE, all[0].native);
}

static void print_all(enum output_format format, const struct health *all, size_t count)
{
    if (format == OUTPUT_JSON)
        endpoint_health_print_json(all, count);
    else if (format == OUTPUT_TABLE)
        endpoint_health_print_table(all, count);
    else
        for (size_t i = 0; i < count; i++)
            (format == OUTPUT_FIELDS ? endpoint_health_print_fields : print_simple)(&all[i]);
}

int endpoint_health(int argc, char **argv)
{
    static const struct argp argp = {.doc = health_doc, .children = each_endpoint_options};
    static struct healths all;
    struct each_endpoint_settings settings = {0};
    int status, worst;

    command_line_parse(&argp, "decree endpoint health", argc, argv, &settings);
    if (settings.client.format == OUTPUT_PROTOBUF)
        return client_options_refuse_protobuf();
    all.native = settings.client.native;
    all.timeout_ms = settings.client.timeout_ms;
    worst = each_endpoint_run(&settings, endpoint_health_ask, &all);
    if (all.count == 0)
        return worst;
    print_all(settings.client.format, all.items, all.count);
    status = output_finish();
    if (all.hint != NULL)
        fprintf(stderr, "%s\n", all.hint);
    if (worst != EXIT_OK) /* Kubespray looks for these words */
        fprintf(stderr, "Error: unhealthy cluster\n");
    return status > worst ? status : worst;
}
