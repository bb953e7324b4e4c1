/* SPDX-License-Identifier: MIT */
/* cmd_compact.c -- decree compact REV, and decree compact --all. */
#include <argp.h>
#include <stdio.h>
#include <string.h>

#include "client_task.h"
#include "command_line.h"
#include "commands.h"
#include "go_values.h"
#include "output.h"

/* --all puts and deletes this key, to make a revision after the last deletion. */
#define PASSING_KEY "/decree/compact-all"

struct compact_arguments {
    struct client_task task; /* This field must be first; see client_task.h. */
    Etcdserverpb__CompactionRequest request;
    bool all;
};

static const struct argp_option compact_options[] = {
    {"physical", FIELD_KEY(compact_arguments, request.physical), 0, 0,
     "Also wait until the server has freed the memory", 1},
    {"all", FIELD_KEY(compact_arguments, all), 0, 0,
     "In place of REV: discard all history, wait as --physical does, and disarm the alarm NOSPACE",
     1},
    {0},
};

static const char compact_doc[] =
    "Discards the history before revision REV, and so frees memory. Older revisions can then not be read. The keys "
    "as they are at REV, and all later changes, remain. `decree status` shows the newest revision.\v"
    "The keys that were deleted at REV itself still take room. Use --all when the disk, the quota or the memory is full. "
    "It frees these too, and for that it puts and deletes the key " PASSING_KEY ".\n"
    "\n"
    "Examples:\n"
    "  decree compact --all --timeout 1m\n"
    "  decree compact 1000\n"
    "  decree compact 1000 --physical --endpoints 10.0.0.1:2379,10.0.0.2:2379\n"
    "\n"
    "Exit status: 0 success; 1 refused, because REV is already compacted or does not exist yet; 64 wrong command "
    "line; 69 no server answered.";

static error_t compact_parse_option(int key, char *argument, struct argp_state *state)
{
    struct compact_arguments *arguments = state->input;

    switch (key) {
    case ARGP_KEY_ARG:
        if (state->arg_num > 0)
            argp_error(state, "too many arguments: '%s'", argument);
        if (arguments->all)
            argp_error(state, "give either a revision or --all");
        if (!go_digits_parse(argument, 10, &arguments->request.revision))
            command_line_fail(state, EXIT_FAILED, "REV must be a number, not '%s'", argument);
        return 0;
    case ARGP_KEY_NO_ARGS:
        if (!arguments->all)
            argp_error(state, "the revision is missing");
        return 0;
    default:
        return command_line_default(compact_options, key, argument, state);
    }
}

static void compact_print(const void *context, const ProtobufCMessage *response)
{
    const struct compact_arguments *arguments = context;

    if (!arguments->task.settings.native ||
        !output_answer(arguments->task.settings.format, response))
        printf("compacted revision %lld\n", (long long)arguments->request.revision);
}

/* ---- --all ---- */

static enum grpc_status read_revision(struct client *client, int64_t *ret_revision)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__RangeResponse *response;
    enum grpc_status code;

    request.key = client_bytes(PASSING_KEY);
    code = client_range(client, &request, &response);
    if (code != GRPC_OK)
        return code;
    *ret_revision = response->header != NULL ? response->header->revision : 0;
    etcdserverpb__range_response__free_unpacked(response, NULL);
    return GRPC_OK;
}

static enum grpc_status disarm_no_space(struct client *client)
{
    Etcdserverpb__AlarmRequest request = ETCDSERVERPB__ALARM_REQUEST__INIT;
    Etcdserverpb__AlarmResponse *list;
    enum grpc_status code = client_alarm(client, &request, &list);

    if (code != GRPC_OK)
        return code;
    request.action = ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__DEACTIVATE;
    request.alarm = ETCDSERVERPB__ALARM_TYPE__NOSPACE;
    for (size_t i = 0; i < list->n_alarms && code == GRPC_OK; i++) {
        request.memberid = list->alarms[i]->memberid;
        if (list->alarms[i]->alarm == request.alarm)
            code = client_request_only(client, &request.base);
    }
    etcdserverpb__alarm_response__free_unpacked(list, NULL);
    return code;
}

/* Compacts at the newest revision, and stores that revision in the request. It is no error if the
 * store is compacted there already. Then it disarms the alarm NOSPACE. */
static enum grpc_status compact_newest(struct client *client,
                                       Etcdserverpb__CompactionRequest *request)
{
    enum grpc_status code = read_revision(client, &request->revision);

    if (code == GRPC_OK)
        code = client_request_only(client, &request->base);
    return code == GRPC_OK || code == GRPC_OUT_OF_RANGE ? disarm_no_space(client) : code;
}

/* Advances the store beyond the revision `compacted`, by putting a key and deleting it again. A
 * full store accepts only one put after a compaction, and another client may have made that put
 * first. That is fine, because it has advanced the revision too. */
static enum grpc_status make_revision_after(struct client *client, int64_t compacted)
{
    Etcdserverpb__PutRequest put = ETCDSERVERPB__PUT_REQUEST__INIT;
    Etcdserverpb__DeleteRangeRequest deletion = ETCDSERVERPB__DELETE_RANGE_REQUEST__INIT;
    enum grpc_status code;
    int64_t revision;

    put.key = deletion.key = client_bytes(PASSING_KEY);
    code = client_request_only(client, &put.base);
    if (code == GRPC_RESOURCE_EXHAUSTED) {
        code = read_revision(client, &revision);
        if (code != GRPC_OK || revision > compacted)
            return code;
        /* Repeat the put to get its error text back, which the read has overwritten. */
        code = client_request_only(client, &put.base);
    }
    return code == GRPC_OK ? client_request_only(client, &deletion.base) : code;
}

/* Runs `decree compact --all`. A compaction at revision R does not free the keys that were
 * deleted at R itself. So this function compacts, creates a further revision, and compacts
 * again. */
static void compact_all(struct client_task *task)
{
    struct compact_arguments *arguments = (void *)task;
    Etcdserverpb__CompactionRequest *request = &arguments->request;
    Etcdserverpb__CompactionResponse response = ETCDSERVERPB__COMPACTION_RESPONSE__INIT;
    Etcdserverpb__ResponseHeader header = ETCDSERVERPB__RESPONSE_HEADER__INIT;
    enum grpc_status code = compact_newest(task->client, request);

    if (code == GRPC_OK)
        code = make_revision_after(task->client, request->revision);
    request->physical = true;
    if (code == GRPC_OK)
        code = compact_newest(task->client, request);
    if (!client_task_check(task, code))
        return;
    header.revision = request->revision;
    response.header = &header;
    compact_print(arguments, &response.base);
}

int cmd_compact(int argc, char **argv)
{
    static const struct argp argp = {compact_options,
                                     compact_parse_option,
                                     "REV\n--all",
                                     compact_doc,
                                     client_options_alone,
                                     NULL,
                                     NULL};
    struct compact_arguments arguments = {.request = ETCDSERVERPB__COMPACTION_REQUEST__INIT};

    arguments.task.settings.native = strcmp(argv[0], "compact") == 0 && !etcdctl_is_name();
    command_line_parse(&argp, "decree compact", argc, argv, &arguments);
    if (arguments.all)
        return client_task_run(&arguments.task, compact_all);
    return client_ask(&arguments.task.settings, &arguments.request.base, compact_print, &arguments);
}
