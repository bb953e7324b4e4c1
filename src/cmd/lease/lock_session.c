/* SPDX-License-Identifier: MIT */
/* lock_session.c -- keeps the lease of `decree lock` and `decree elect` alive; see
 * lock_session.h. */
#include "lock_session.h"

#include <assert.h>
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

static uint64_t now_ms(void)
{
    return uv_hrtime() / 1000000u;
}

static _Noreturn void revoke_and_exit(struct client *client, int64_t lease, int status)
{
    (void)client_lease_revoke(client, lease);
    fflush(stdout);
    _Exit(status);
}

static void lock_session_on_signal(struct lock_session *session, int number)
{
    pthread_mutex_lock(&session->mutex);
    if (session->program > 0) {
        (void)kill(session->program, number);
    } else if (atomic_load(&session->held)) {
        revoke_and_exit(session->client, session->lease, EXIT_OK);
    } else {
        command_error("%s: a signal has ended the wait\n", session->command);
        revoke_and_exit(session->client, session->lease, EXIT_FAILED);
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

/* Handles the loss of the lease. The user's program is stopped, because it must not continue
 * without its lock. */
static void on_lost(struct lock_session *session, enum grpc_status code)
{
    pthread_mutex_lock(&session->mutex);
    atomic_store(&session->is_lost, true);
    command_error("%s: %s\n", session->command,
                  lock_session_is_denied(code)
                      ? "the lease's renewal was refused"
                      : "the lease has ended: no server renewed it in time");
    if (code != GRPC_OK)
        (void)client_print_error(session->client, code);
    if (session->program == 0) {
        fflush(stdout);
        _Exit(EXIT_FAILED);
    }
    (void)kill(session->program, SIGTERM);
    pthread_mutex_unlock(&session->mutex);
}

/* Handles signals until the given time. */
static void lock_session_pause(struct lock_session *session, uint64_t until_ms)
{
    for (uint64_t at_ms = now_ms(); at_ms < until_ms; at_ms = now_ms()) {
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
    uint64_t until_ms = now_ms() + (uint64_t)session->seconds * 1000;
    enum grpc_status code = GRPC_OK;

    while (!lock_session_is_denied(code)) {
        uint64_t begun_ms = now_ms() + (code == GRPC_OK ? third_ms : SESSION_AGAIN_MS);
        uint64_t timeout_ms;
        int64_t seconds = 0;

        lock_session_pause(session, MIN(begun_ms, until_ms));
        begun_ms = now_ms();
        if (begun_ms >= until_ms)
            break;
        timeout_ms = MIN(third_ms, MAX((until_ms - begun_ms) / 2, SESSION_ATTEMPT_MS_MIN));
        code = client_lease_keep_alive(session->client, session->lease,
                                       MIN(timeout_ms, until_ms - begun_ms), &seconds);
        if (code == GRPC_OK)
            until_ms = begun_ms + (uint64_t)MAX(seconds, 0) * 1000;
    }
    return code;
}

static void lock_session_keep(void *argument)
{
    struct lock_session *session = argument;

    on_lost(session, lock_session_renew(session));
    for (;;)
        lock_session_pause(session, now_ms() + LOCK_WAIT_MS);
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
    if (uv_thread_create(&session->thread, lock_session_keep, session) == 0)
        return EXIT_OK;
    return command_fail(EXIT_FAILED, "%s: cannot start a thread that renews the lease\n", command);
}

int lock_session_contend(struct lock_session *session, const char *name, const char *value)
{
    struct client *client;
    enum grpc_status code;
    int status = client_connect(session->settings, &client);

    if (status != EXIT_OK)
        return status;
    code = client_contend(client, name, value, session->lease, &session->claim);
    if (code != GRPC_OK)
        status = client_failure(client, code);
    client_free(client);
    return status;
}

_Noreturn void lock_session_rest(struct lock_session *session)
{
    for (;;)
        uv_thread_join(&session->thread);
}

/* Revokes the lease, and exits. It makes a client of its own, because the renewing thread still
 * uses the session's client. */
_Noreturn void lock_session_end(struct lock_session *session, int status)
{
    struct client *client;

    if (client_connect(session->settings, &client) == EXIT_OK)
        revoke_and_exit(client, session->lease, status);
    _Exit(status);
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
