/* SPDX-License-Identifier: MIT */
/* each_endpoint.c -- asks each endpoint in turn, and prints the answers; see each_endpoint.h. */
#include "each_endpoint.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client_connection.h"
#include "command_line.h"
#include "commands.h"
#include "etcdctl_name.h"
#include "message_json.h"
#include "output_finish.h"

#define LIST_BYTES (ENDPOINTS_MAX * ENDPOINT_URL_BYTES)

static const struct argp_option cluster_options[] = {
    {"cluster", FIELD_KEY(each_endpoint_settings, cluster), 0, 0,
     "Ask all members of the cluster, which one of the endpoints lists", 80},
    {0},
};

static error_t each_endpoint_parse_option(int key, char *argument, struct argp_state *state)
{
    switch (key) {
    case ARGP_KEY_ARG:
        client_options_refuse_argument(argument, state);
        return 0;
    default:
        return command_line_default(cluster_options, key, argument, state);
    }
}

static const struct argp each_endpoint_argp = {
    cluster_options, each_endpoint_parse_option, NULL, NULL, client_options_alone, NULL, NULL};
const struct argp_child each_endpoint_options[] = {{&each_endpoint_argp, 0, NULL, 0}, {0}};

/* Appends a member's client URLs to the list: one URL in native mode, and otherwise all of them, as
 * etcdctl does. URLs whose scheme differs from that of client_choose_url() are left out, so that a
 * command with TLS never connects without it. */
static void collect_member(const struct client_settings *settings,
                           const Etcdserverpb__Member *member, char *list)
{
    const char *chosen = client_choose_url(settings, member->clienturls, member->n_clienturls);

    for (size_t i = 0; i < member->n_clienturls; i++) {
        const char *url = member->clienturls[i];
        size_t used = strlen(list);

        if (settings->native ? url == chosen : strncmp(url, chosen, strlen("https")) == 0)
            snprintf(list + used, LIST_BYTES - used, "%s%s", used > 0 ? "," : "", url);
    }
}

/* Writes the client URLs of all members to `list`, separated by commas. It warns of each member
 * that has published none, and returns false if such a member is a voter. */
static bool collect(const struct client_settings *settings,
                    const Etcdserverpb__MemberListResponse *response, char *list)
{
    bool has_all_voters = true;

    list[0] = '\0';
    for (size_t i = 0; i < response->n_members; i++) {
        const Etcdserverpb__Member *member = response->members[i];

        has_all_voters = has_all_voters && (member->n_clienturls > 0 || member->islearner);
        if (member->n_clienturls == 0)
            fprintf(stderr, "decree: member %s has not published an address for clients\n",
                    member->name[0] != '\0' ? member->name : "without a name");
        else
            collect_member(settings, member, list);
    }
    return has_all_voters;
}

/* Returns true if the cluster may not have formed yet, because at most one member has published its
 * client URLs. etcd serves no client before its cluster has formed. So start scripts take any
 * answer as the sign of an existing cluster that they should join. */
static bool may_be_unformed(const Etcdserverpb__MemberListResponse *response)
{
    size_t published = 0;

    for (size_t i = 0; i < response->n_members; i++)
        published += response->members[i]->n_clienturls > 0;
    return response->n_members > 1 && published <= 1;
}

static int list_members(const struct client_settings *settings, char *list,
                        bool *ret_has_all_voters)
{
    Etcdserverpb__MemberListRequest request = ETCDSERVERPB__MEMBER_LIST_REQUEST__INIT;
    Etcdserverpb__MemberListResponse *response;
    struct client *client;
    enum grpc_status code;
    int status = client_connect(settings, &client);

    if (status != EXIT_OK)
        return status;
    code = client_member_list(client, &request, &response);
    if (code == GRPC_OK && etcdctl_is_name() && may_be_unformed(response)) {
        etcdserverpb__member_list_response__free_unpacked(response, NULL);
        request.linearizable = true;
        code = client_member_list(client, &request, &response);
    }
    if (code == GRPC_OK) {
        *ret_has_all_voters = collect(settings, response, list);
        etcdserverpb__member_list_response__free_unpacked(response, NULL);
    } else {
        status = client_failure(client, code);
    }
    client_free(client);
    return status;
}

/* The servers that a command asks. */
struct targets {
    struct endpoints endpoints;
    bool has_all_voters; /* This is false if --cluster has found a voter without an address. */
};

/* Finds the endpoints to ask. Returns 0, or prints an error and returns an exit status. */
static int list_endpoints(const struct each_endpoint_settings *settings, struct targets *targets)
{
    static char list[LIST_BYTES];
    struct client_settings of_members = settings->client;
    int status;

    targets->has_all_voters = true;
    if (!settings->cluster)
        return client_endpoints(&settings->client, &targets->endpoints);
    status = list_members(&settings->client, list, &targets->has_all_voters);
    if (status != EXIT_OK)
        return status;
    if (list[0] == '\0')
        return EXIT_UNAVAILABLE; /* collect() has printed a warning for each member */
    of_members.chosen = list;
    return client_endpoints(&of_members, &targets->endpoints);
}

static int ask_all(const struct each_endpoint_settings *settings, const struct targets *targets,
                   each_endpoint_ask *ask, void *context)
{
    struct client_settings of_one = settings->client;
    /* A voter without an address counts as unavailable. Under the name etcdctl it is ignored, as
     * the real etcdctl does. */
    int worst = targets->has_all_voters ? EXIT_OK : etcdctl_status(EXIT_UNAVAILABLE, EXIT_OK);

    for (size_t i = 0; i < targets->endpoints.count; i++) {
        const struct endpoint *endpoint = &targets->endpoints.items[i];
        struct client *client = NULL;
        int status;

        of_one.chosen = endpoint->url;
        status = client_connect(&of_one, &client);
        if (status == EXIT_OK)
            status = ask(context, client, of_one.native ? endpoint->url : endpoint->given);
        client_free(client);
        worst = status > worst ? status : worst;
    }
    return worst;
}

int each_endpoint_run(const struct each_endpoint_settings *settings, each_endpoint_ask *ask,
                      void *context)
{
    static struct targets targets;
    int status = list_endpoints(settings, &targets);

    return status == EXIT_OK ? ask_all(settings, &targets, ask, context) : status;
}

bool each_endpoint_check_cluster(uint64_t *first_id, const struct client *client,
                                 const Etcdserverpb__ResponseHeader *header)
{
    if (header == nullptr || header->cluster_id == 0)
        return true;
    if (*first_id == 0)
        *first_id = header->cluster_id;
    if (*first_id == header->cluster_id)
        return true;
    fprintf(
        stderr,
        "decree: %s belongs to another cluster than the first endpoint that has answered: %" PRIx64
        ", not %" PRIx64 "\n",
        client_endpoint(client), header->cluster_id, *first_id);
    return false;
}

/* Notes the sender of a response. Returns false if it has answered before. */
static bool heard_add(struct each_endpoint_heard *heard, const ProtobufCMessage *message)
{
    const void *first_field = (const char *)message + message->descriptor->fields[0].offset;
    const Etcdserverpb__ResponseHeader *header = *(
        Etcdserverpb__ResponseHeader *const *)first_field;

    if (header == NULL)
        return true;
    for (size_t i = 0; i < heard->count; i++)
        if (heard->ids[i] == header->member_id)
            return false;
    heard->ids[heard->count++] = header->member_id;
    return true;
}

enum grpc_status each_endpoint_call_next(const struct each_endpoint_settings *settings,
                                         struct each_endpoint_heard *heard, struct client *client,
                                         each_endpoint_call *call, void *context,
                                         ProtobufCMessage **ret_message)
{
    for (unsigned calls = 0; calls < CLIENT_SEARCH_CALLS_MAX; calls++) {
        enum grpc_status code = call(context, client, ret_message);

        if (code != GRPC_OK || !settings->cluster || !settings->client.native ||
            heard_add(heard, *ret_message))
            return code;
        protobuf_c_message_free_unpacked(*ret_message, NULL);
        client_next(client);
    }
    fprintf(stderr,
            "decree: %s: a member advertises this address, but only other members answer there\n",
            client_endpoint(client));
    *ret_message = NULL;
    return GRPC_OK;
}

struct showing {
    const struct each_endpoint_settings *settings;
    struct each_endpoint_heard heard;
    const struct each_endpoint_view *view;
    void *context;
    enum output_format format;
    bool native;
    struct table table;
    struct json_writer json;
};

/* Prints one element of etcdctl's JSON: [{"Endpoint": ..., NAME: {...}}, ...] */
static void each_endpoint_print_json(struct showing *showing, const char *endpoint,
                                     const ProtobufCMessage *message)
{
    json_begin_object(&showing->json, NULL);
    json_put_text(&showing->json, "Endpoint", endpoint);
    showing->view->put_json(&showing->json, showing->view->name, message);
    json_end_object(&showing->json);
}

static int show(void *context, struct client *client, const char *endpoint)
{
    struct showing *showing = context;
    ProtobufCMessage *message;
    enum grpc_status code = each_endpoint_call_next(showing->settings, &showing->heard, client,
                                                    showing->view->ask, showing->context, &message);

    if (code != GRPC_OK && !showing->native)
        fprintf(stderr, "Failed to get the %s of endpoint %s (%s)\n", showing->view->subject,
                endpoint, client_error_text(client));
    if (code != GRPC_OK)
        return client_failure(client, code);
    if (message == NULL)
        return EXIT_UNAVAILABLE;
    if (showing->format == OUTPUT_JSON)
        each_endpoint_print_json(showing, endpoint, message);
    else if (showing->format == OUTPUT_FIELDS)
        showing->view->print_fields(endpoint, message);
    else
        showing->view->add_row(&showing->table, endpoint, message);
    protobuf_c_message_free_unpacked(message, NULL);
    return EXIT_OK;
}

static int finish(struct showing *showing)
{
    int status = EXIT_OK;

    if (showing->format == OUTPUT_JSON) {
        json_end_array(&showing->json);
        json_line_end(&showing->json);
    } else if (showing->format != OUTPUT_FIELDS) {
        status = table_print_as(&showing->table, showing->format, showing->native);
    }
    return status == EXIT_OK ? output_finish() : status;
}

int each_endpoint_show(const struct each_endpoint_settings *settings,
                       const struct each_endpoint_view *view, void *context)
{
    enum output_format format = settings->client.format;
    struct showing showing = {.settings = settings,
                              .view = view,
                              .context = context,
                              .format = format == OUTPUT_DEFAULT ? view->without_format : format,
                              .native = settings->client.native,
                              .json = json_line_begin()};
    static struct targets targets;
    int status, worst;

    if (format == OUTPUT_PROTOBUF)
        return client_options_refuse_protobuf();
    status = list_endpoints(settings, &targets);
    if (status != EXIT_OK)
        return status;
    if (showing.format == OUTPUT_TABLE || showing.format == OUTPUT_SIMPLE)
        table_init(&showing.table, view->heads, view->columns);
    if (showing.format == OUTPUT_JSON)
        json_begin_array(&showing.json, NULL);
    worst = ask_all(settings, &targets, show, &showing);
    status = finish(&showing);
    return status > worst ? status : worst;
}
