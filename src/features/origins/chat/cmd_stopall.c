/* SPDX-License-Identifier: MIT */
/* cmd_stopall.c -- decree stopall: ends the processes of `decree process`. It finds them only by
 * the pid files that they wrote (pid_file.h), and never by their name.
 */
#include <argp.h>
#include <assert.h>
#include <dirent.h>
#include <stdio.h>
#include <string.h>

#include <decree/paxos.h>

#include "command_line.h"
#include "origins_command_rows.h"
#include "pid_file.h"
#include "run_folder.h"

enum stopall_key { KEY_STOPALL_DIR = 'd' };

struct stopall {
    const char *folder;
    uint32_t found, failed;
};

static const struct argp_option stopall_options[] = {
    {"dir", KEY_STOPALL_DIR, "DIR", 0,
     "Stop only the processes of this folder (default: those of $" RUN_FOLDER_VARIABLE ", else "
     "./" RUN_FOLDER_DEFAULT ", and of all your masters)",
     0},
    {0},
};

static const char stopall_doc[] =
    "Stops the processes that `decree process` and `decree master` have started, and prints them. It stops a "
    "process only if it can identify it by the pid file in its folder: the file belongs to you, its writer still "
    "holds the lock on it, started at the recorded time, and is decree. Pid files of ended processes are deleted. "
    "Journals remain.\v"
    "  $ decree process 0 2 10000 &\n"
    "  $ decree process 1 2 10001 &\n"
    "  $ decree stopall\n"
    "  stopped process 0 (pid 4711) of decree.run\n"
    "  stopped process 1 (pid 4712) of decree.run\n"
    "\n"
    "Exit status: 0 none of these processes runs; 1 a process could not be stopped; 64 wrong command line.";

static error_t stopall_parse_option(int key, char *argument, struct argp_state *state)
{
    struct stopall *stopall = state->input;

    switch (key) {
    case KEY_STOPALL_DIR:
        stopall->folder = argument;
        return 0;
    case ARGP_KEY_ARG:
        argp_error(state, "stopall takes no arguments: '%s'", argument);
        return 0;
    default: /* argp also passes special keys, such as ARGP_KEY_INIT */
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp stopall_argp = {
    stopall_options, stopall_parse_option, NULL, stopall_doc, NULL, NULL, NULL};

static void stop_process(struct stopall *stopall, const char *folder, uint32_t id)
{
    char path[RUN_PATH_BYTES];
    pid_t pid = 0;
    enum pid_end end;

    run_folder_path(folder, id, "pid", path);
    end = pid_end_process(path, &pid);
    stopall->found += end != PID_END_NO_FILE;
    stopall->failed += end == PID_END_DOUBTFUL || end == PID_END_STUCK;
    switch (end) {
    case PID_END_NO_FILE:
        break;
    case PID_END_STOPPED:
        printf("stopped process %u (pid %d) of %s\n", id, (int)pid, folder);
        break;
    case PID_END_KILLED:
        printf("killed process %u (pid %d) of %s: it did not end by itself\n", id, (int)pid,
               folder);
        break;
    case PID_END_GONE:
        printf("process %u (pid %d) of %s has ended; its pid file is deleted\n", id, (int)pid,
               folder);
        break;
    case PID_END_DOUBTFUL:
        fprintf(
            stderr,
            "decree stopall: pid %d is not stopped, because it may not be the process that wrote %s\n",
            (int)pid, path);
        break;
    case PID_END_STUCK:
        fprintf(stderr, "decree stopall: process %u (pid %d) of %s did not end\n", id, (int)pid,
                folder);
        break;
    }
}

static void stop_folder(struct stopall *stopall, const char *folder)
{
    if (strlen(folder) >= RUN_PATH_BYTES - 32)
        return;
    for (uint32_t id = 0; id < DECREE_MEMBERS_MAX; id++)
        stop_process(stopall, folder, id);
}

/* Stops the processes in the folders that `decree master` has made. */
static void stop_masters(struct stopall *stopall)
{
    char root[RUN_PATH_BYTES], folder[RUN_PATH_BYTES + 260];
    DIR *directory;
    const struct dirent *entry;

    run_folder_fresh_root(root);
    directory = opendir(root);
    if (directory == NULL)
        return;
    while ((entry = readdir(directory)) != NULL) {
        if (strncmp(entry->d_name, "master-", 7) != 0)
            continue;
        snprintf(folder, sizeof(folder), "%s/%s", root, entry->d_name);
        stop_folder(stopall, folder);
    }
    closedir(directory);
}

int cmd_stopall(int argc, char **argv)
{
    struct stopall stopall = {0};

    command_line_parse(&stopall_argp, "decree stopall", argc, argv, &stopall);
    stop_folder(&stopall, run_folder_name(stopall.folder));
    if (stopall.folder == NULL)
        stop_masters(&stopall);
    if (stopall.found == 0)
        printf("no processes to stop\n");
    assert(argc > 0);
    return stopall.failed > 0 ? EXIT_FAILED : EXIT_OK;
}
