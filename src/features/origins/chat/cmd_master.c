/* SPDX-License-Identifier: MIT */
/* cmd_master.c -- parses the command line of `decree master`. */
#include <argp.h>
#include <stddef.h>

#include "command_line.h"
#include "duration.h"
#include "master.h"
#include "origins_command_rows.h"

#define PATIENCE_MS 60000u

enum option_key { KEY_DIR = 'd', KEY_KEEP = 'k', KEY_QUIET = 'q', KEY_TIMEOUT = 't' };

static const struct argp_option master_flags[] = {
    {"dir", KEY_DIR, "DIR", 0,
     "Folder for the processes' data (default: a new folder, which is deleted if the script succeeds)",
     0},
    {"keep", KEY_KEEP, NULL, 0, "Keep the new folder, and print its name", 0},
    {"quiet", KEY_QUIET, NULL, 0, "Print only chat logs and errors", 0},
    {"timeout", KEY_TIMEOUT, "TIME", 0,
     "Time limit for each line of the script, such as 90s or 2m (default 60s)", 0},
    {0},
};

static const char doc[] =
    "Runs a script that starts processes of a replicated chat log, sends them messages, crashes them at chosen "
    "points of the protocol, and prints their logs. The script is a file or standard input. Each log is a line on "
    "standard output; all other messages are on standard error. The next line of the script starts when the effect "
    "of the current one has happened, so scripts need no pauses. All processes are stopped at the end.\v"
    "Lines of a script. N is the number of processes, and ID is from 0 to N - 1:\n"
    "  ID start N PORT        start a process, also after a crash; port 0 is any\n"
    "  ID msg NAME TEXT       send it a text for the log; NAME identifies it\n"
    "  -1 waitForAck NAME     wait until that text is in the log\n"
    "  ID get chatLog         print its log, as a,b,c, with all acknowledged texts\n"
    "  ID crash               stop it now; its journal remains\n"
    "  ID crashAfterP1b       ... after its next promise\n"
    "  ID crashAfterP2b       ... after its next vote\n"
    "  ID crashP1a [IDS]      ... when it asks for promises; only IDS are asked\n"
    "  ID crashP2a [IDS]      ... when it asks for votes; only IDS are asked\n"
    "  ID crashDecision [IDS] ... when it has a decision; only IDS receive it\n"
    "  exit                   end the script; # begins a comment\n"
    "\n"
    "In this script, a process crashes between the votes and the decision:\n"
    "  $ decree master << END\n"
    "  0 start 3 0\n"
    "  1 start 3 0\n"
    "  2 start 3 0\n"
    "  0 msg 1 hello\n"
    "  -1 waitForAck 1\n"
    "  1 crashDecision   # no process receives the decision\n"
    "  1 msg 2 world\n"
    "  0 get chatLog     # a majority has voted, but no process knows it\n"
    "  2 msg 3 again\n"
    "  -1 waitForAck 3\n"
    "  0 get chatLog     # process 2 has found the votes\n"
    "  END\n"
    "  line 7: process 1 has crashed, as requested in line 6\n"
    "  hello\n"
    "  hello,world,again\n"
    "\n"
    "If the process of a message has ended, waitForAck sends the message to another process; no text is entered "
    "twice. While fewer than a majority run, waitForAck is postponed until a later start.\n"
    "\n"
    "Exit status: 0 success; 1 a line failed, and standard error has the reason; 64 wrong command line.";

static error_t master_parse_option(int key, char *argument, struct argp_state *state)
{
    struct master_options *master = state->input;

    switch (key) {
    case KEY_DIR:
        master->folder = argument;
        return 0;
    case KEY_KEEP:
        master->keep = true;
        return 0;
    case KEY_QUIET:
        master->quiet = true;
        return 0;
    case KEY_TIMEOUT:
        if (!duration_parse(argument, &master->patience_ms))
            argp_error(state, "--timeout must be a time such as 90s, 500ms or 2m, not '%s'",
                       argument);
        return 0;
    case ARGP_KEY_ARG:
        if (master->script != NULL)
            argp_error(state, "too many arguments: '%s'", argument);
        master->script = argument;
        return 0;
    default: /* argp also passes special keys, such as ARGP_KEY_INIT */
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp argp = {master_flags, master_parse_option, "[SCRIPT]", doc, NULL, NULL,
                                 NULL};

int cmd_master(int argc, char **argv)
{
    struct master_options options_given = {.patience_ms = PATIENCE_MS};

    command_line_parse(&argp, "decree master", argc, argv, &options_given);
    return master_run(&options_given);
}
