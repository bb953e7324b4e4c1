/* SPDX-License-Identifier: MIT */
/* master.h -- plays a script that starts processes of the chat log, talks to them, and crashes
 * them.
 *
 * The master goes on to the next line only when the present one has had its effect, so scripts need
 * no sleeps. For example, a started process must answer, and a crashed process must be gone. `msg`
 * is the exception: it waits only if its process has been ordered to crash.
 *
 *     waitForAck   Waits for the ack of a message. If the process that got the message is gone, the
 *                  master sends the message to another process, as any client would. The log never
 *                  takes a text twice. While no majority runs, no ack can come. The wait is then
 *                  postponed until later lines have started enough processes.
 *     get chatLog  Waits until that process has everything that was acknowledged so far.
 */
#ifndef DECREE_CMD_MASTER_H
#define DECREE_CMD_MASTER_H

#include "master_child.h"

struct master_options {   /* The options are borrowed until master_run() returns. */
    const char *script;   /* the script's file; NULL or "-": standard input */
    const char *folder;   /* the folder for the processes' data; NULL: a temporary folder */
    bool keep;            /* The temporary folder is not removed at the end. */
    bool quiet;           /* Only chat logs and errors are printed. */
    uint64_t patience_ms; /* the timeout of each wait */
};

/* Plays the script, and returns the exit status: 0, EXIT_FAILED, EXIT_USAGE, or 130 after an
 * interruption. Errors are printed to standard error. */
[[nodiscard]] int master_run(const struct master_options *options);

#endif
