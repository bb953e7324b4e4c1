/* SPDX-License-Identifier: MIT */
/* pid_file.h -- a file that proves which process wrote it.
 *
 *     "PID START PORT\n"
 *
 * START is the time at which the process started, in the kernel's ticks since boot (/proc/PID/stat,
 * field 22). A pid may be reused, but never with the same start time. The process holds a lock on
 * the file as long as it lives. So only one process can own the file, and a file without a lock is
 * stale.
 */
#ifndef DECREE_CMD_PID_FILE_H
#define DECREE_CMD_PID_FILE_H

#include <stdint.h>
#include <sys/types.h>

struct pid_file {
    int descriptor; /* holds the lock */
    const char *path;
};

/* Creates or opens the file, and locks it. `path` is borrowed until pid_file_drop(). Returns 0 or a
 * negative errno. -EWOULDBLOCK means that another process has the lock; see pid_file_read(). */
[[nodiscard]] int pid_file_take(struct pid_file *file, const char *path);

/* Writes this process's pid, its start time, and the port on which it listens. Returns 0 or a
 * negative errno. */
[[nodiscard]] int pid_file_write(struct pid_file *file, uint16_t port);

/* Deletes the file, and releases its lock. */
void pid_file_drop(struct pid_file *file);

struct pid_claim {
    pid_t pid;
    uint64_t start;
    uint16_t port;
};

/* Reads a pid file. Returns false if it is missing or malformed. */
bool pid_file_read(const char *path, struct pid_claim *ret_claim);

enum pid_verdict {
    PID_OURS = 1, /* The process is running, and has written the file. */
    PID_GONE, /* Nobody holds the lock, so the writer has ended, even if its pid is in use again. */
    /* The file belongs to another user, or the lock's holder is not the process that it names. */
    PID_DOUBTFUL
};

/* Checks whether the process in `claim` has written the file. That process must have the claimed
 * start time, and must run this program or one named decree. The file must belong to this user, and
 * be locked. After PID_OURS, *ret_descriptor is a pidfd for signalling exactly that process. The
 * caller closes it. */
enum pid_verdict pid_file_judge(const char *path, const struct pid_claim *claim,
                                int *ret_descriptor);

/* The results of pid_end_process(). After STOPPED, KILLED and GONE, the pid file is deleted. */
enum pid_end {
    PID_END_NO_FILE = 1, /* there is no pid file */
    PID_END_STOPPED,     /* the process has ended on SIGTERM */
    PID_END_KILLED,      /* the process needed SIGKILL */
    PID_END_GONE,        /* the process had already ended */
    PID_END_DOUBTFUL,    /* the file's writer is uncertain, so no signal was sent */
    PID_END_STUCK        /* the process has not ended even after SIGKILL */
};

/* Ends the process that wrote a pid file, and no other, and waits a few seconds for its end. If the
 * file exists, *ret_pid is set to the pid in it. */
enum pid_end pid_end_process(const char *path, pid_t *ret_pid);

#endif
