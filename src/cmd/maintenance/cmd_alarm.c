/* SPDX-License-Identifier: MIT */
/* cmd_alarm.c -- decree alarm list, decree alarm disarm. */
#include <argp.h>
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "client_connection.h"
#include "client_options.h"
#include "command_feature.h"
#include "command_line.h"
#include "command_words.h"
#include "commands.h"
#include "message_fields.h"
#include "output.h"
#include "output_finish.h"

static const char alarm_help[] =
    "Usage: decree alarm list [OPTION...]\n"
    "  or:  decree alarm disarm [OPTION...]\n"
    "Lists the active alarms, NOSPACE and CORRUPT, or disarms them all.\n"
    "\n"
    "Examples:\n"
    "  decree alarm list\n"
    "\n"
    "`decree alarm disarm --help` explains the alarms, and lists the options.\n";

static const char alarm_doc[] =
    "Lists the active alarms, or disarms them all. NOSPACE: a member's store has exceeded its quota, and writes "
    "fail until the alarm is disarmed. CORRUPT: the members' stores differ, and all changes fail.\v"
    "After NOSPACE, delete unneeded keys, and free their room:\n"
    "  decree du                     # shows what fills the store\n"
    "  decree del old/ --prefix\n"
    "  decree compact --all          # also disarms NOSPACE\n"
    "\n"
    "Examples:\n"
    "  decree alarm disarm\n"
    "  decree alarm list --json\n"
    "\n"
    "Exit status: 0 success, with or without alarms; 1 the server refused the request; 64 wrong command line; 69 no "
    "server answered.";

static const char *alarm_name(const Etcdserverpb__AlarmMember *alarm)
{
    const ProtobufCEnumValue *value = protobuf_c_enum_descriptor_get_value(
        &etcdserverpb__alarm_type__descriptor, (int)alarm->alarm);

    return value == NULL ? "UNKNOWN" : value->name;
}

/* Prints one alarm. etcdctl's line ends with a blank, and has no id if that is 0. */
static void alarm_print_line(const Etcdserverpb__AlarmMember *alarm, bool native)
{
    if (alarm->memberid != 0 || native)
        printf("memberID:%" PRIu64 " ", alarm->memberid);
    printf("alarm:%s%s\n", alarm_name(alarm), native ? "" : " ");
}

static void alarm_print_fields(const Etcdserverpb__AlarmResponse *response)
{
    if (response->header != NULL)
        message_fields_print(stdout, &response->header->base);
    for (size_t i = 0; i < response->n_alarms; i++)
        printf("\"MemberID\" : %" PRIu64 "\n\"AlarmType\" : %s\n\n", response->alarms[i]->memberid,
               alarm_name(response->alarms[i]));
}

static void alarm_print(const struct client_settings *settings,
                        Etcdserverpb__AlarmResponse response, bool disarms)
{
    if (settings->format == OUTPUT_FIELDS && !settings->native) {
        alarm_print_fields(&response);
        return;
    }
    if (disarms && !settings->native)
        response.header = NULL;
    if (!output_answer(settings->format, &response.base))
        for (size_t i = 0; i < response.n_alarms; i++)
            alarm_print_line(response.alarms[i], settings->native || !etcdctl_is_name());
}

/* Disarms each alarm in `list`. It leaves `list` unchanged. */
static enum grpc_status disarm(struct client *client, const Etcdserverpb__AlarmResponse *list)
{
    enum grpc_status code = GRPC_OK;

    assert(list != NULL);
    for (size_t i = 0; i < list->n_alarms && code == GRPC_OK; i++) {
        Etcdserverpb__AlarmRequest request = ETCDSERVERPB__ALARM_REQUEST__INIT;

        request.action = ETCDSERVERPB__ALARM_REQUEST__ALARM_ACTION__DEACTIVATE;
        request.memberid = list->alarms[i]->memberid;
        request.alarm = list->alarms[i]->alarm;
        code = client_request_only(client, &request.base);
    }
    return code;
}

static int alarm_run(const char *command, bool disarms, int argc, char **argv)
{
    static const struct argp argp = {.doc = alarm_doc, .children = client_options_alone};
    struct client_settings settings = {0};
    Etcdserverpb__AlarmRequest request = ETCDSERVERPB__ALARM_REQUEST__INIT;
    Etcdserverpb__AlarmResponse *response = NULL;
    struct client *client;
    enum grpc_status code;
    int status;

    command_line_parse(&argp, command, argc, argv, &settings);
    status = client_connect(&settings, &client);
    if (status != EXIT_OK)
        return status;
    code = client_alarm(client, &request, &response);
    if (code == GRPC_OK && disarms)
        code = disarm(client, response);
    if (code != GRPC_OK)
        status = client_failure(client, code);
    else
        alarm_print(&settings, *response, disarms);
    if (code == GRPC_OK && !disarms && response->n_alarms > 0 && !etcdctl_is_name() &&
        settings.format == OUTPUT_DEFAULT && command_hooks().explain_alarms != NULL)
        command_hooks().explain_alarms(client);
    etcdserverpb__alarm_response__free_unpacked(response, NULL);
    client_free(client);
    return status == EXIT_OK ? output_finish() : status;
}

static int alarm_list(int argc, char **argv)
{
    return alarm_run("decree alarm list", false, argc, argv);
}

static int alarm_disarm(int argc, char **argv)
{
    return alarm_run("decree alarm disarm", true, argc, argv);
}

int cmd_alarm(int argc, char **argv)
{
    static const struct command_part parts[] = {
        {"list", alarm_list}, {"disarm", alarm_disarm}, {NULL, NULL}};

    return command_run_part("alarm", parts, alarm_help, argc, argv);
}
