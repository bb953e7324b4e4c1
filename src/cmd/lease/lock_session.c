/* SPDX-License-Identifier: MIT */
/* lock_session.c -- keeps the lease of `decree lock` and `decree elect` alive; see
 * lock_session.h. */
#include "lock_session.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "client_connection.h"
#include "client_session.h"
#include "commands.h"
#include "output.h"
#include "output_finish.h"

#define SESSION_AGAIN_MS 100u
#define SESSION_ATTEMPT_MS_MIN 1000u
#define SESSION_CHECK_MS_MAX 10000u
#define SESSION_GRACE_MS_MAX 5000u
#define SESSION_EXPIRED "the lease has ended: no server renewed it in time"

/* A lock that was not released keeps others waiting, so that is no success. */
static _Noreturn void revoke_and_exit(const struct lock_session *session, struct client *client,
                                      int status)
{
    enum grpc_status code = client != NULL ? client_lease_revoke(client, session->lease)
                                           : GRPC_UNAVAILABLE;

    fflush(stdout);
    if (code == GRPC_OK)
        _Exit(status);
    command_error("%s: the release has failed, so others may wait for up to %" PRId64
                  " s; `decree lease revoke %016" PRIx64 "` ends that sooner\n",
                  session->command, session->seconds, (uint64_t)session->lease);
    if (client != NULL)
        (void)client_print_error(client, code);
    _Exit(status != EXIT_OK ? status : EXIT_FAILED);
}

static void lock_session_on_signal(struct lock_session *session, int number)
{
    pthread_mutex_lock(&session->mutex);
    if (session->job.guard != 0) {
        (void)kill(session->job.guard, number);
    } else if (atomic_load(&session->held)) {
        revoke_and_exit(session, session->client, EXIT_OK);
    } else {
        command_error("%s: a signal has ended the wait\n", session->command);
        revoke_and_exit(session, session->client, EXIT_FAILED);
    }
    pthread_mutex_unlock(&session->mutex);
}

/* Returns true if the server has refused the user. INVALID_ARGUMENT counts too, because a login
 * fails with that code after the password was changed. */
static bool lock_session_is_denied(enum grpc_status code)
{
    return code == GRPC_PERMISSION_DENIED || code == GRPC_UNAUTHENTICATED ||
           code == GRPC_INVALID_ARGUMENT;
}

/* Handles the loss of the lock. The user's job is ended, because it must not continue without it. A
 * `code` other than GRPC_OK is that of the renewing thread's last call. */
static void on_lost(struct lock_session *session, const char *cause, enum grpc_status code)
{
    pthread_mutex_lock(&session->mutex);
    if (!atomic_exchange(&session->is_lost, true)) {
        command_error("%s: %s\n", session->command, cause);
        if (code != GRPC_OK)
            (void)client_print_error(session->client, code);
    }
    if (session->job.guard == 0) {
        fflush(stdout);
        _Exit(EXIT_FAILED);
    }
    lock_job_set_end(&session->job, 0);
    pthread_mutex_unlock(&session->mutex);
}

static void lock_session_set_end(struct lock_session *session, uint64_t until_ms)
{
    pthread_mutex_lock(&session->mutex);
    session->until_ms = until_ms;
    if (session->job.guard != 0 && !atomic_load(&session->is_lost))
        lock_job_set_end(&session->job, until_ms);
    pthread_mutex_unlock(&session->mutex);
}

/* Handles signals until the given time. */
static void lock_session_pause(struct lock_session *session, uint64_t until_ms)
{
    for (uint64_t at_ms = lock_job_now_ms(); at_ms < until_ms; at_ms = lock_job_now_ms()) {
        uint64_t left_ms = until_ms - at_ms;
        const struct timespec pause = {.tv_sec = (time_t)(left_ms / 1000),
                                       .tv_nsec = (long)(left_ms % 1000) * 1000000L};
        int number = sigtimedwait(&session->signals, NULL, &pause);

        if (number > 0)
            lock_session_on_signal(session, number);
    }
}

/* Renews the lease until it is lost, and returns the last attempt's outcome. An attempt gets half of
 * the lease's remaining time, which leaves time for several more if members are silent. */
static enum grpc_status lock_session_renew(struct lock_session *session)
{
    uint64_t third_ms = (uint64_t)session->seconds * 1000 / 3;
    uint64_t until_ms = session->until_ms;
    enum grpc_status code = GRPC_OK;

    while (!lock_session_is_denied(code)) {
        uint64_t begun_ms = lock_job_now_ms() + (code == GRPC_OK ? third_ms : SESSION_AGAIN_MS);
        uint64_t timeout_ms;
        int64_t seconds = 0;

        lock_session_pause(session, MIN(begun_ms, until_ms));
        begun_ms = lock_job_now_ms();
        if (begun_ms >= until_ms)
            break;
        timeout_ms = MIN(third_ms, MAX((until_ms - begun_ms) / 2, SESSION_ATTEMPT_MS_MIN));
        code = client_lease_keep_alive(session->client, session->lease,
                                       MIN(timeout_ms, until_ms - begun_ms), &seconds);
        if (code != GRPC_OK)
            continue;
        until_ms = begun_ms + (uint64_t)MAX(seconds, 0) * 1000;
        lock_session_set_end(session, until_ms);
    }
    return code;
}

static void lock_session_keep(void *argument)
{
    struct lock_session *session = argument;
    enum grpc_status code = lock_session_renew(session);

    on_lost(session,
            lock_session_is_denied(code) ? "the lease's renewal was refused" : SESSION_EXPIRED,
            code);
    for (;;)
        lock_session_pause(session, lock_job_now_ms() + LOCK_WAIT_MS);
}

/* Blocks the signals that lock_session_pause() waits for. Call it before libuv starts any
 * threads, so that they inherit the mask. It also resets signals that the process has inherited
 * as ignored, as a background job of a script does. But SIGHUP stays ignored, for nohup. */
static void take_signals(struct lock_session *session)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
    struct sigaction hangup;

    sigaction(SIGHUP, NULL, &hangup);
    sigemptyset(&session->signals);
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        if (numbers[i] == SIGHUP && hangup.sa_handler == SIG_IGN)
            continue;
        sigaddset(&session->signals, numbers[i]);
        signal(numbers[i], SIG_DFL);
    }
    pthread_sigmask(SIG_BLOCK, &session->signals, &session->old_signals);
}

int lock_session_begin(struct lock_session *session, const struct client_settings *settings,
                       const char *command, int64_t seconds)
{
    enum grpc_status code;
    size_t tries = 0;
    int status;

    assert(seconds > 0);
    *session = (struct lock_session){.settings = settings, .command = command, .seconds = seconds};
    pthread_mutex_init(&session->mutex, NULL);
    take_signals(session);
    status = client_connect(settings, &session->client);
    if (status != EXIT_OK)
        return status;
    do
        code = client_lease_grant(session->client, seconds, &session->lease);
    while (client_passes_silence(session->client, code, &tries));
    if (code != GRPC_OK) {
        status = client_failure(session->client, code);
        client_free(session->client);
        return status;
    }
    session->until_ms = lock_job_now_ms() + (uint64_t)seconds * 1000;
    if (uv_thread_create(&session->thread, lock_session_keep, session) == 0)
        return EXIT_OK;
    return command_fail(EXIT_FAILED, "%s: cannot start a thread that renews the lease\n", command);
}

/* Notices if somebody deletes the key, which gives the lock to the next in line although the lease
 * lives. It has a thread of its own, so that a slow answer delays no renewal. */
static void lock_session_check_key(void *argument)
{
    struct lock_session *session = argument;
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    bool is_gone = false;

    request.key = client_bytes(session->claim.key);
    while (!is_gone) {
        Etcdserverpb__RangeResponse *response = NULL;

        uv_sleep((unsigned)MIN((uint64_t)session->seconds * 1000 / 3, SESSION_CHECK_MS_MAX));
        is_gone = client_range(session->checker, &request, &response) == GRPC_OK &&
                  response->n_kvs == 0;
        etcdserverpb__range_response__free_unpacked(response, NULL);
    }
    on_lost(session, "the lease has ended, or its key was deleted", GRPC_OK);
}

int lock_session_contend(struct lock_session *session, const char *name, const char *value)
{
    enum grpc_status code;
    int status = client_connect(session->settings, &session->checker);

    if (status != EXIT_OK)
        return status;
    code = client_contend(session->checker, name, value, session->lease, &session->claim);
    if (code != GRPC_OK)
        return client_failure(session->checker, code);
    if (uv_thread_create(&session->checking_thread, lock_session_check_key, session) == 0)
        return EXIT_OK;
    return command_fail(EXIT_FAILED, "%s: cannot start a thread that checks the key\n",
                        session->command);
}

/* After decree's death, two thirds of the lease are left. So a third is a safe period of grace. */
void lock_session_run(struct lock_session *session, char **program, struct lock_job_end *ret_end)
{
    struct lock_job_plan plan = {
        .program = program,
        .mask = &session->old_signals,
        .passed = &session->signals,
        .grace_ms = MIN((uint64_t)session->seconds * 1000 / 3, SESSION_GRACE_MS_MAX)};

    pthread_mutex_lock(&session->mutex);
    plan.until_ms = session->until_ms;
    *ret_end = (struct lock_job_end){.start_error = lock_job_start(&session->job, &plan)};
    pthread_mutex_unlock(&session->mutex);
    if (ret_end->start_error == 0 && !lock_job_wait(&session->job, ret_end))
        _Exit(command_fail(EXIT_FAILED, "%s: the job's guard was killed, so '%s' may still run\n",
                           session->command, program[0]));
    if (ret_end->was_cut)
        on_lost(session, SESSION_EXPIRED, GRPC_OK);
}

_Noreturn void lock_session_rest(struct lock_session *session)
{
    for (;;)
        uv_thread_join(&session->thread);
}

/* Revokes the lease, and exits. It makes a client of its own, because the other threads still use
 * theirs. The mutex keeps them from taking the release for a loss. */
_Noreturn void lock_session_end(struct lock_session *session, int status)
{
    struct client *client = NULL;

    pthread_mutex_lock(&session->mutex);
    (void)client_connect(session->settings, &client);
    revoke_and_exit(session, client, status);
}

static int lock_session_print_pairs(const struct client_settings *settings,
                                    const Etcdserverpb__RangeResponse *response)
{
    if (!output_answer(settings->format, &response->base))
        for (size_t i = 0; i < response->n_kvs; i++)
            output_pair(response->kvs[i], settings->hex);
    return output_finish();
}

/* `held` is set first, because a script may send a signal as soon as it has read the key. That
 * signal must release the lock, and not count as an interrupted wait. */
int lock_session_print(struct lock_session *session)
{
    Etcdserverpb__RangeRequest request = ETCDSERVERPB__RANGE_REQUEST__INIT;
    Etcdserverpb__RangeResponse *response = NULL;
    struct client *client;
    enum grpc_status code;
    size_t tries = 0;
    int status = client_connect(session->settings, &client);

    if (status != EXIT_OK)
        return status;
    atomic_store(&session->held, true);
    request.key = client_bytes(session->claim.key);
    do
        code = client_range(client, &request, &response);
    while (client_passes_silence(client, code, &tries));
    status = code == GRPC_OK ? lock_session_print_pairs(session->settings, response)
                             : client_failure(client, code);
    etcdserverpb__range_response__free_unpacked(response, NULL);
    client_free(client);
    return status;
}
