/* SPDX-License-Identifier: MIT */
/* pid_end.h -- ends the process that wrote a pid file, and no other. */
#ifndef DECREE_CMD_PID_END_H
#define DECREE_CMD_PID_END_H

#include <sys/types.h>

enum pid_end {
    PID_END_NO_FILE = 1, /* there is no pid file */
    PID_END_STOPPED,  /* the process ended on SIGTERM; its file is removed, as for the next two */
    PID_END_KILLED,   /* it had to be killed */
    PID_END_GONE,     /* it had ended before */
    PID_END_DOUBTFUL, /* nothing proves which process wrote the file, so none got a signal */
    PID_END_STUCK     /* it does not end */
};

/* Waits for the end, for some seconds at most. ret_pid is the one in the file, if there is a file. */
enum pid_end pid_end_process(const char *path, pid_t *ret_pid);

#endif
