/* SPDX-License-Identifier: MIT */
/* cmd_snapshot.c -- decree snapshot: chooses the subcommand. */
#include <stdio.h>

#include "command_words.h"
#include "commands.h"
#include "snapshot_commands.h"
#include "tls_system.h"

static const char snapshot_help[] =
    "Usage: decree snapshot save FILE [OPTION...]\n"
    "  or:  decree snapshot status FILE [OPTION...]\n"
    "  or:  decree snapshot restore FILE [OPTION...]\n"
    "  or:  decree snapshot convert FILE NEW_FILE [OPTION...]\n"
    "Saves the whole store to a file, and restores a cluster from it. The file has\n"
    "every key with its history since the last compaction, leases, alarms,\n"
    "users, roles, registers and the ordered log. etcd can restore it too.\n"
    "\n"
    "  save      save the store of one server\n"
    "  status    check a snapshot, and print its contents in numbers\n"
    "  restore   create the data directory for a member of a new cluster\n"
    "  convert   write a snapshot in etcd's format\n"
    "\n"
    "To restore a lost cluster, restore each member from the same file:\n"
    "  decree snapshot save backup --endpoints 127.0.0.1:2379     (before)\n"
    "  decree snapshot status backup\n"
    "  decree snapshot restore backup --name n1 --cluster $C --data ./n1\n"
    "  decree snapshot restore backup --name n2 --cluster $C --data ./n2\n"
    "\n"
    "`decree snapshot save --help` and so on list the options. `decree backup`\n"
    "keeps every change, so that you can restore any moment.\n";

int cmd_snapshot(int argc, char **argv)
{
    static const struct command_part parts[] = {{"save", snapshot_save},
                                                {"status", snapshot_status},
                                                {"restore", snapshot_restore},
                                                {"convert", snapshot_convert},
                                                {NULL, NULL}};
    char sentence[SENTENCE_BYTES];

    if (tls_system_check(sentence) != 0 && argc > 1 && !command_asks_for_help(argv[argc - 1]))
        return command_fail(exit_status(DECREE_INVALID), "decree snapshot: %s\n", sentence);
    return command_run_part("snapshot", parts, snapshot_help, argc, argv);
}
