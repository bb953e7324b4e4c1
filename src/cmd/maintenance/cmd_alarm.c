/* SPDX-License-Identifier: MIT */
/* cmd_alarm.c -- decree alarm list, decree alarm disarm. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "client_task.h"
#include "command_feature.h"
#include "commands.h"
#include "etcdctl_name.h"
#include "message_fields.h"
#include "output.h"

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

static void alarm_list(struct client_task *task)
{
    Etcdserverpb__AlarmRequest request = ETCDSERVERPB__ALARM_REQUEST__INIT;
    const Etcdserverpb__AlarmResponse *list = client_task_ask(task, &request.base);

    if (list == NULL)
        return;
    alarm_print(&task->settings, *list, false);
    if (list->n_alarms > 0 && !etcdctl_is_name() && task->settings.format == OUTPUT_DEFAULT &&
        command_hooks().explain_alarms != NULL)
        command_hooks().explain_alarms(task->client);
}

static void alarm_disarm(struct client_task *task)
{
    Etcdserverpb__AlarmRequest request = ETCDSERVERPB__ALARM_REQUEST__INIT;
    const Etcdserverpb__AlarmResponse *list = client_task_ask(task, &request.base);

    if (list != NULL && client_task_check(task, disarm(task->client, list)))
        alarm_print(&task->settings, *list, true);
}

int cmd_alarm(int argc, char **argv)
{
    static const struct client_part parts[] = {
        {.command = "decree alarm list", .run = alarm_list, .doc = alarm_doc},
        {.command = "decree alarm disarm", .run = alarm_disarm, .doc = alarm_doc},
        {0}};
    struct client_task task = {0};

    return client_task_run_part(&task, "alarm", parts, NULL, alarm_help, argc, argv);
}
