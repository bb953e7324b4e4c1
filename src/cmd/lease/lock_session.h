/* SPDX-License-Identifier: MIT */
/* lock_session.h -- keeps a lease alive for `decree lock` and `decree elect`.
 *
 * A separate thread renews the lease and handles signals, so the command can block in a call
 * meanwhile. On Ctrl-C or SIGTERM, that thread revokes the lease, which deletes its keys, and ends
 * the process. If a program runs under the lock, the signal is passed to it instead, and the
 * command waits for its end.
 *
 * If the lease or the key is lost, the session prints an error. It then ends the program with all
 * its processes (lock_job.h), or this process if no program runs.
 */
#ifndef DECREE_CMD_LOCK_SESSION_H
#define DECREE_CMD_LOCK_SESSION_H

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>

#include <uv.h>

#include "client_contend.h"
#include "client_options.h"
#include "lock_job.h"

struct lock_session {
    const struct client_settings *settings;
    struct client *client; /* used only by the renewing thread */
    const char *command;   /* such as "decree lock", for error texts */
    int64_t lease, seconds;
    struct client_claim claim; /* valid once the session has won the lock or the election */
    struct client *checker;    /* waits for the lock, and then belongs to checking_thread */
    uv_thread_t thread, checking_thread;
    /* This guards `job` and `until_ms`, and is held while the program starts. The renewing thread holds it
     * while it ends the process, so no program is left running without the lock. */
    pthread_mutex_t mutex;
    struct lock_job job;
    uint64_t until_ms; /* The lease lasts at least until then. */
    atomic_bool held;  /* The session has won, so an end by a signal counts as success. */
    atomic_bool is_lost;
    sigset_t signals;
    sigset_t old_signals;
};

/* A wait without a limit is made of waits of this length, which is a day. */
#define LOCK_WAIT_MS 86400000u

/* Gets a lease, and starts the renewing thread. `settings` and `command` are borrowed until the
 * process ends. Returns EXIT_OK, or prints an error and returns an exit status. */
[[nodiscard]] int lock_session_begin(struct lock_session *session,
                                     const struct client_settings *settings, const char *command,
                                     int64_t seconds);

/* Waits until the session has won the lock or the election. Returns EXIT_OK, or prints an error and
 * returns an exit status. */
[[nodiscard]] int lock_session_contend(struct lock_session *session, const char *name,
                                       const char *value);

/* Runs the user's program under the lock, and waits for its end. */
void lock_session_run(struct lock_session *session, char **program, struct lock_job_end *ret_end);

/* Waits for a signal. Does not return. */
_Noreturn void lock_session_rest(struct lock_session *session);

/* Revokes the lease and ends the process. If the revocation fails, so does the process. */
_Noreturn void lock_session_end(struct lock_session *session, int status);

/* Marks the session as having won, and prints its key and value. Returns EXIT_OK, or prints an
 * error and returns an exit status. */
[[nodiscard]] int lock_session_print(struct lock_session *session);

#endif
