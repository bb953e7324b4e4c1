/* SPDX-License-Identifier: MIT */
/* cmd_watch.c -- decree watch: one watch, or with -i one for each line of standard input. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "client_connection.h"
#include "commands.h"
#include "etcdctl_name.h"
#include "watch_lines.h"
#include "watch_task.h"

static void watch_on_signal(int number)
{
    _Exit(number == SIGINT || number == SIGTERM ? EXIT_OK : EXIT_FAILED);
}

int cmd_watch(int argc, char **argv)
{
    static struct watch_task task;
    struct client *client = NULL;
    int status;

    watch_task_parse(&task, 0, argc, argv);
    if (!etcdctl_is_name()) {
        signal(SIGINT, watch_on_signal);
        signal(SIGTERM, watch_on_signal);
    }
    if (task.interactive)
        return watch_lines_run(&task.settings);
    status = client_connect(&task.settings, &client);
    if (status == EXIT_OK)
        status = watch_task_run(&task, client);
    client_free(client);
    return status;
}
