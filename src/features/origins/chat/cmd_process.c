/* SPDX-License-Identifier: MIT */
/* cmd_process.c -- parses the command line of `decree process`, which runs one process of the chat
 * log. */
#include <argp.h>
#include <assert.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "busy_port.h"
#include "command_line.h"
#include "logger_stderr.h"
#include "origins_command_rows.h"
#include "process_server.h"

enum process_key { KEY_PROCESS_DIR = 'd', KEY_PARENT = 0x100, KEY_LOG_LEVEL };

struct process_arguments {
    struct process_options process;
    const char *folder;
    enum decree_log_level level;
    pid_t parent;
    unsigned given;
};

static const struct argp_option process_flags[] = {
    {"dir", KEY_PROCESS_DIR, "DIR", 0,
     "Folder in which the processes find each other and keep their data (default $" RUN_FOLDER_VARIABLE
     ", else "
     "./" RUN_FOLDER_DEFAULT ")",
     0},
    {"any-port", FIELD_KEY(process_arguments, process.any_port), NULL, 0,
     "If PORT is in use, listen on a free port. The line 'ready' shows it", 0},
    {"parent", KEY_PARENT, "PID", 0, "Stop when process PID, which started this one, ends", 0},
    {"log-level", KEY_LOG_LEVEL, "debug|info|warn|error", 0,
     "Least severe level to log (default warn)", 0},
    {0},
};

static const char process_doc[] =
    "Runs process ID of a replicated chat log with N processes; ID is from 0 to N - 1. Each process has all roles "
    "of the paper \"Paxos Made Moderately Complex\": replica, leader and acceptor. It accepts lines of text on PORT "
    "of 127.0.0.1; port 0 is any free port. The processes find each other through a folder, which also has their "
    "journals, so a restarted process recovers its state. The process runs in the foreground, prints a line that "
    "begins with 'ready' when clients can connect, and ends on SIGTERM or Ctrl-C.\v"
    "Three processes, and telnet as their master:\n"
    "  decree process 0 3 10000 &\n"
    "  decree process 1 3 10001 &\n"
    "  decree process 2 3 10002 &\n"
    "  telnet 127.0.0.1 10000\n"
    "    msg 1 hello             add a text to the log; 1 is its name\n"
    "    7-ack 1 1               in slot 1; answers begin with their length\n"
    "    msg 2 hello             no text is entered twice\n"
    "    7-ack 2 1\n"
    "    get chatLog             print the texts in order\n"
    "    13-chatLog hello\n"
    "    crashP2a 1              send the next request for votes to process 1 only,\n"
    "    msg 3 world             and stop\n"
    "  decree stopall\n"
    "\n"
    "Other crashes: crash, crashAfterP1b, crashAfterP2b, crashP1a [IDS], crashDecision [IDS]. `decree master` runs "
    "scripts for such processes.";

static void take_argument(struct process_arguments *arguments, const char *text,
                          struct argp_state *state)
{
    switch (arguments->given++) {
    case 0:
        arguments->process.id = (uint32_t)command_line_number(text, "ID", 0, DECREE_MEMBERS_MAX - 1,
                                                              state);
        return;
    case 1:
        arguments->process.count = (uint32_t)command_line_number(text, "N", 1, DECREE_MEMBERS_MAX,
                                                                 state);
        return;
    case 2:
        arguments->process.port = (uint16_t)command_line_number(text, "PORT", 0, UINT16_MAX, state);
        return;
    default:
        argp_error(state, "too many arguments: '%s'", text);
    }
}

static error_t process_parse_option(int key, char *argument, struct argp_state *state)
{
    struct process_arguments *arguments = state->input;

    switch (key) {
    case KEY_PROCESS_DIR:
        arguments->folder = argument;
        return 0;
    case KEY_PARENT:
        arguments->parent = (pid_t)command_line_number(argument, "--parent", 1, INT32_MAX, state);
        return 0;
    case KEY_LOG_LEVEL:
        arguments->level = log_level_find(argument);
        if (arguments->level == 0)
            argp_error(state, "--log-level must be debug, info, warn or error, not '%s'", argument);
        return 0;
    case ARGP_KEY_ARG:
        take_argument(arguments, argument, state);
        return 0;
    case ARGP_KEY_END:
        if (arguments->given < 3)
            argp_error(state,
                       "expected three numbers, ID, N and PORT, such as: decree process 0 3 10000");
        if (arguments->process.id >= arguments->process.count)
            argp_error(state, "with %u processes, ID must be from 0 to %u, not %u",
                       arguments->process.count, arguments->process.count - 1,
                       arguments->process.id);
        return 0;
    default:
        return command_line_default(process_flags, key, argument, state);
    }
}

static const struct argp process_argp = {
    process_flags, process_parse_option, "ID N PORT", process_doc, NULL, NULL, NULL};

/* Makes this process die with its parent. Returns false if the parent has ended already. */
static bool follow_parent(pid_t parent)
{
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    return getppid() == parent;
}

int cmd_process(int argc, char **argv)
{
    struct process_arguments arguments = {.level = DECREE_LOG_WARN};
    struct logger_stderr logger;
    char sentence[SENTENCE_BYTES];
    int error;

    command_line_parse(&process_argp, "decree process", argc, argv, &arguments);
    if (arguments.parent != 0 && !follow_parent(arguments.parent))
        return EXIT_FAILED;
    logger_stderr_init(&logger, arguments.level, LOG_FORMAT_TEXT);
    arguments.process.folder = run_folder_name(arguments.folder);
    arguments.process.logger = &logger.logger;
    error = process_run(&arguments.process, sentence);
    if (error == 0)
        return EXIT_OK;
    assert(sentence[0] != '\0');
    fprintf(stderr, "decree process: %s\n", sentence);
    if (error == DECREE_IO)
        (void)busy_port_explain("127.0.0.1", arguments.process.port, "PORT");
    return exit_status(error);
}
