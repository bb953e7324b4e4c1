/* SPDX-License-Identifier: MIT */
/* cmd_move_leader.c -- decree move-leader ID: makes another member the leader.
 *
 * Only the leader accepts the request. The command looks for the leader among the given endpoints.
 * If it is not among them, the command uses the client URLs that the leader has published.
 * An address may be that of a balancer, so calls are repeated until one reaches the leader.
 */
#include <argp.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client_connection.h"
#include "client_options.h"
#include "command_line.h"
#include "commands.h"
#include "etcdctl_name.h"
#include "message_json.h"
#include "output.h"
#include "output_finish.h"

#define ENDPOINTS_BYTES 4096u

struct move_arguments {
    struct client_settings settings; /* This field must be first; see command_line_default(). */
    const char *target;              /* the new leader's name or id, as the user gave it */
};

struct move {
    const struct client_settings *settings;
    Etcdserverpb__MemberListResponse *members;
    const Etcdserverpb__Member *target, *leader;
    char endpoints[ENDPOINTS_BYTES]; /* the leader's client URLs, separated by commas */
};

static const char move_leader_doc[] =
    "Makes another member the leader, for example before you stop the leader's machine. ID is the member's "
    "hexadecimal id, as `decree member list` prints it, or its name. The command waits until that member leads. No "
    "write is lost, and clients wait for a few milliseconds only.\v"
    "Examples:\n"
    "  decree member list\n"
    "  decree move-leader n2\n"
    "  decree move-leader 8211f1d0f64f3269 --endpoints 10.0.0.1:2379\n"
    "  decree move-leader n2 --data n1    # a member that a program embeds\n"
    "\n"
    "Exit status: 0 that member leads; 1 refused, for example because no such member exists; 64 wrong command line; "
    "69 no server answered, or the member did not lead in time.";

static error_t move_leader_parse_option(int key, char *argument, struct argp_state *state)
{
    struct move_arguments *arguments = state->input;

    switch (key) {
    case ARGP_KEY_ARG:
        if (state->arg_num > 0)
            argp_error(state, "too many arguments: '%s'", argument);
        arguments->target = argument;
        return 0;
    case ARGP_KEY_NO_ARGS:
        argp_error(state, "the id or the name of the new leader is missing");
        return 0;
    default:
        return command_line_default(NULL, key, argument, state);
    }
}

static const Etcdserverpb__Member *find_id(const Etcdserverpb__MemberListResponse *members,
                                           uint64_t id)
{
    for (size_t i = 0; i < members->n_members; i++)
        if (members->members[i]->id == id)
            return members->members[i];
    return NULL;
}

static bool parse_id(const char *text, uint64_t *ret_id)
{
    char *end;

    errno = 0;
    *ret_id = strtoull(text, &end, 16);
    return text[0] != '\0' && text[0] != '-' && *end == '\0' && errno == 0;
}

/* Finds a member by its name, or else by its id. Returns NULL if none matches. */
static const Etcdserverpb__Member *find_member(const Etcdserverpb__MemberListResponse *members,
                                               const char *text)
{
    uint64_t id;

    for (size_t i = 0; i < members->n_members; i++)
        if (strcmp(members->members[i]->name, text) == 0)
            return members->members[i];
    return parse_id(text, &id) ? find_id(members, id) : NULL;
}

/* Reports an unknown member, and returns the exit status. Under the name etcdctl, a word that is
 * not a valid id gets the status for wrong arguments. */
static int complain_of_target(const struct move *move, const char *target)
{
    uint64_t id;

    command_error("decree move-leader: no member has the name or the id '%s'; the members are",
                  target);
    for (size_t i = 0; i < move->members->n_members; i++)
        fprintf(stderr, "%s %s (%" PRIx64 ")", i > 0 ? "," : "", move->members->members[i]->name,
                move->members->members[i]->id);
    fputc('\n', stderr);
    return parse_id(target, &id) ? EXIT_FAILED
                                 : etcdctl_status(EXIT_FAILED, ETCDCTL_EXIT_ARGUMENTS);
}

/* Fetches the list of members, and finds the leader in it. */
static int move_leader_look(struct move *move, const struct move_arguments *arguments)
{
    Etcdserverpb__MemberListRequest request = ETCDSERVERPB__MEMBER_LIST_REQUEST__INIT;
    Etcdserverpb__StatusResponse *status;
    struct client *client;
    enum grpc_status code;
    int error = client_connect(&arguments->settings, &client);

    if (error != EXIT_OK)
        return error;
    code = client_member_list(client, &request, &move->members);
    for (unsigned i = 0; code == GRPC_OK && move->leader == NULL && i < CLIENT_SEARCH_CALLS_MAX;
         i++) {
        code = client_status(client, &status);
        if (code != GRPC_OK)
            break;
        move->leader = find_id(move->members, status->leader);
        etcdserverpb__status_response__free_unpacked(status, NULL);
        client_next(client); /* A member that is cut off knows no leader. */
    }
    if (code != GRPC_OK)
        error = client_failure(client, code);
    client_free(client);
    return error;
}

/* Returns true if the leader answers one of `calls` calls to this endpoint. */
static bool is_leaders(const struct move *move, const struct client_settings *settings,
                       unsigned calls)
{
    Etcdserverpb__StatusResponse *status;
    struct client *client;
    bool is = false;

    if (client_connect(settings, &client) != EXIT_OK)
        return false;
    for (; !is && calls > 0 && client_status(client, &status) == GRPC_OK; calls--) {
        client_next(client);
        is = status->header != NULL && status->header->member_id == move->leader->id;
        etcdserverpb__status_response__free_unpacked(status, NULL);
    }
    client_free(client);
    return is;
}

static int move_leader_find_endpoint(struct move *move, const struct client_settings *given)
{
    static struct endpoints endpoints;
    struct client_settings settings = *given;
    int error = client_endpoints(given, &endpoints);

    if (error != EXIT_OK)
        return error;
    for (size_t i = 0; i < endpoints.count; i++) {
        settings.chosen = endpoints.items[i].url;
        if (!is_leaders(move, &settings, endpoints.count == 1 ? CLIENT_SEARCH_CALLS_MAX : 1))
            continue;
        snprintf(move->endpoints, sizeof(move->endpoints), "%s", endpoints.items[i].url);
        return EXIT_OK;
    }
    /* Fail as etcdctl does. A script may run this command on every member, and rely on it to fail
     * on the followers. */
    if (etcdctl_is_name()) {
        return command_fail(
            EXIT_USAGE,
            "decree move-leader: no leader endpoint given; add the address of %s to --endpoints\n",
            move->leader->name);
    }
    for (size_t i = 0; i < move->leader->n_clienturls; i++) {
        size_t used = strlen(move->endpoints);

        snprintf(move->endpoints + used, sizeof(move->endpoints) - used, "%s%s", i > 0 ? "," : "",
                 move->leader->clienturls[i]);
    }
    if (move->endpoints[0] != '\0')
        return EXIT_OK;
    return command_fail(
        EXIT_UNAVAILABLE,
        "decree move-leader: the leader %s has not published an address for clients: add its address to "
        "--endpoints\n",
        move->leader->name);
}

static void move_leader_print(const struct move *move, const ProtobufCMessage *response)
{
    enum output_format format = move->settings->format;

    if (format == OUTPUT_JSON && move->settings->native) {
        struct json_writer json = json_line_begin_object();

        json_put_unsigned(&json, "from", move->leader->id);
        json_put_unsigned(&json, "to", move->target->id);
        json_line_end_object(&json);
    } else if (format == OUTPUT_JSON || format == OUTPUT_PROTOBUF) {
        (void)output_answer(format, response);
    } else {
        printf("Leadership transferred from %" PRIx64 " to %" PRIx64 "\n", move->leader->id,
               move->target->id);
    }
}

/* Returns true if a follower has refused the request, or if the request was lost on its way. It is
 * safe to repeat, because a target that leads already accepts it. */
static bool has_missed_leader(const struct client *client, enum grpc_status code)
{
    if (code == GRPC_UNAVAILABLE)
        return client_may_have_written(client) && !client_was_answered(client);
    return code != GRPC_OK && strstr(client_error_text(client), "not leader") != NULL;
}

static int move_leader(const struct move *move)
{
    Etcdserverpb__MoveLeaderRequest request = ETCDSERVERPB__MOVE_LEADER_REQUEST__INIT;
    struct client_settings settings = *move->settings;
    ProtobufCMessage *response = NULL;
    struct client *client;
    enum grpc_status code;
    unsigned calls = 0;
    int status;

    settings.chosen = move->endpoints;
    request.targetid = move->target->id;
    status = client_connect(&settings, &client);
    if (status != EXIT_OK)
        return status;
    do {
        code = client_request(client, &request.base, &response);
        client_next(client);
    } while (has_missed_leader(client, code) && ++calls < CLIENT_SEARCH_CALLS_MAX);
    if (code == GRPC_OK)
        move_leader_print(move, response);
    status = code == GRPC_OK ? output_finish() : client_failure(client, code);
    protobuf_c_message_free_unpacked(response, NULL);
    client_free(client);
    return status;
}

static int move_leader_run(struct move *move, const struct move_arguments *arguments)
{
    int status = move_leader_look(move, arguments);

    if (status != EXIT_OK)
        return status;
    move->target = find_member(move->members, arguments->target);
    if (move->target == NULL)
        return complain_of_target(move, arguments->target);
    if (move->leader == NULL)
        return command_fail(EXIT_UNAVAILABLE,
                            "decree move-leader: there is no leader at present; try again later\n");
    if (arguments->settings.folder == nullptr)
        status = move_leader_find_endpoint(move, &arguments->settings);
    return status != EXIT_OK ? status : move_leader(move);
}

int cmd_move_leader(int argc, char **argv)
{
    static const struct argp argp = {
        NULL, move_leader_parse_option, "ID", move_leader_doc, client_options_alone, NULL, NULL};
    struct move_arguments arguments = {0};
    struct move move = {.settings = &arguments.settings};
    int status;

    command_line_parse(&argp, "decree move-leader", argc, argv, &arguments);
    status = move_leader_run(&move, &arguments);
    etcdserverpb__member_list_response__free_unpacked(move.members, NULL);
    return status;
}
