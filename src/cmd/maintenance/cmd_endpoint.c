/* SPDX-License-Identifier: MIT */
/* cmd_endpoint.c -- decree endpoint: chooses among health, status and hashkv, as in etcdctl. */

#include <stddef.h>

#include "command_words.h"
#include "commands.h"
#include "endpoint_commands.h"

static const char endpoint_help[] =
    "Usage: decree endpoint health [OPTION...]\n"
    "  or:  decree endpoint status [OPTION...]\n"
    "  or:  decree endpoint hashkv [OPTION...]\n"
    "Checks each endpoint, or with --cluster each member.\n"
    "\n"
    "  health    perform a read that needs a quorum, and look for alarms\n"
    "  status    decree status, with etcdctl's columns\n"
    "  hashkv    decree hash, with etcdctl's columns\n"
    "\n"
    "Examples:\n"
    "  decree endpoint health --cluster\n"
    "  decree endpoint status --cluster -w json\n"
    "\n"
    "`decree endpoint health --help` and so on list the options.\n";

int cmd_endpoint(int argc, char **argv)
{
    static const struct command_part parts[] = {{"health", endpoint_health},
                                                {"status", endpoint_status},
                                                {"hashkv", endpoint_hashkv},
                                                {NULL, NULL}};

    return command_run_part("endpoint", parts, endpoint_help, argc, argv);
}
