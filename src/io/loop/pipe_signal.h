/* SPDX-License-Identifier: MIT */
/* pipe_signal.h -- keeps the SIGPIPE of a closed connection from reaching a thread of the user's program. */
#ifndef DECREE_LOOP_PIPE_SIGNAL_H
#define DECREE_LOOP_PIPE_SIGNAL_H

#include <pthread.h>
#include <signal.h>

/* Blocks SIGPIPE on this thread. Returns false if it was blocked already. */
static inline bool pipe_signal_hold(void)
{
    sigset_t only, before;

    sigemptyset(&only);
    sigaddset(&only, SIGPIPE);
    return pthread_sigmask(SIG_BLOCK, &only, &before) == 0 && sigismember(&before, SIGPIPE) == 0;
}

/* Discards a pending SIGPIPE, and unblocks the signal on this thread. */
static inline void pipe_signal_drop(void)
{
    sigset_t only, pending;
    int number;

    sigemptyset(&only);
    sigaddset(&only, SIGPIPE);
    if (sigpending(&pending) == 0 && sigismember(&pending, SIGPIPE) == 1)
        (void)sigwait(&only, &number);
    (void)pthread_sigmask(SIG_UNBLOCK, &only, NULL);
}

#endif
