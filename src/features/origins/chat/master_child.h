/* SPDX-License-Identifier: MIT */
/* master_child.h -- a process that the master has started, and the connection to it.
 *
 *     child_start() --> STARTING -- 'ready' on its standard output, then connected --> UP --> GONE
 *
 * A child dies with the master, however the master ends. A process that is started again gets a new
 * struct child.
 */
#ifndef DECREE_CMD_MASTER_CHILD_H
#define DECREE_CMD_MASTER_CHILD_H

#include <stdint.h>

#include <uv.h>

#include "run_folder.h"

enum child_state { CHILD_STARTING = 1, CHILD_UP, CHILD_GONE };

struct child;

struct child_observer {
    void *context;
    /* This is called for each message from the process. `text` ends with a zero, and is
     * borrowed. */
    void (*said)(void *context, struct child *child, char *text);
    /* This is called when the process has ended. Its state is then CHILD_GONE. */
    void (*gone)(void *context, struct child *child);
};

struct child { /* child_start() makes this struct. The fields that it does not set begin as zero. */
    uint32_t id;
    struct child_observer observer;
    enum child_state state;
    uint16_t port;
    int64_t exit_status;
    int exit_signal;
    bool armed;       /* The process was ordered to crash, at once or at a crash point. */
    unsigned ordered; /* the number of the script's line that has ordered the crash */
    bool told;        /* The master expects the process to end, so its end is not reported. */

    uv_process_t process;
    uv_pipe_t output;
    uv_tcp_t tcp;
    uv_connect_t connect;
    uint32_t handles; /* the number of libuv handles that are not closed yet */
    char *buffer;     /* The first `used` bytes were received, and are not handled yet. */
    size_t used, room;
};

/* Starts the process `id` of a cluster with `count` processes. It listens on `port`, or on any free
 * port if `port` is taken. Returns NULL after a failure, with a reason in `sentence`
 * (SENTENCE_BYTES). */
struct child *child_start(uv_loop_t *loop, const char *folder, uint32_t id, uint32_t count,
                          uint16_t port, const struct child_observer *observer, char *sentence);

/* Sends a line to the child, and adds the newline. Does nothing unless the child is CHILD_UP. */
void child_say(struct child *child, const char *line, size_t size);

/* Sends a signal to the child, unless it has already ended. */
void child_signal(struct child *child, int number);

/* Frees the child. All its handles must be closed, so that child->handles is 0. NULL is allowed. */
void child_free(struct child *child);

/* Copies the last line of the process's log file to ret_line, which has line_bytes of room. The
 * result is "" if there is no such line. */
void child_last_words(const char *folder, uint32_t id, char *ret_line, size_t line_bytes);

#endif
