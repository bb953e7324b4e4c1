/* SPDX-License-Identifier: MIT */
/* thread_util.c -- see thread_util.h. */
#include "thread_util.h"

#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <time.h>

#define NS_PER_S UINT64_C(1000000000)
/* thread_start() gives at least this much stack. The default is only 128 KiB with musl. */
#define STACK_BYTES_MIN ((size_t)1 << 20)
/* The deadline of a wait is capped at this many seconds, because time_t may have only 32 bits. */
#define WAIT_S_MAX UINT64_C(0x7fffffff)

uint64_t thread_now_ns(void)
{
    struct timespec now;
    int result = clock_gettime(CLOCK_MONOTONIC, &now);

    assert(result == 0);
    return (uint64_t)now.tv_sec * NS_PER_S + (uint64_t)now.tv_nsec;
}

static struct timespec timespec_of(uint64_t ns)
{
    uint64_t seconds = ns / NS_PER_S;

    return (struct timespec){.tv_sec = (time_t)(seconds < WAIT_S_MAX ? seconds : WAIT_S_MAX),
                             .tv_nsec = (long)(ns % NS_PER_S)};
}

void thread_condition_init(pthread_cond_t *condition)
{
    pthread_condattr_t attributes;

    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(condition, &attributes);
    pthread_condattr_destroy(&attributes);
}

static int wait_until(pthread_cond_t *condition, pthread_mutex_t *mutex, uint64_t deadline_ns)
{
    struct timespec deadline = timespec_of(deadline_ns);

    return pthread_cond_timedwait(condition, mutex, &deadline);
}

bool thread_wait(pthread_cond_t *condition, pthread_mutex_t *mutex, uint64_t deadline_ns)
{
    int result;

    if (deadline_ns == UINT64_MAX)
        result = pthread_cond_wait(condition, mutex);
    else
        result = wait_until(condition, mutex, deadline_ns);
    assert(result == 0 || result == ETIMEDOUT);
    return result == 0;
}

int thread_start_with_stack(pthread_t *thread, const char *name, size_t stack_bytes,
                            void *(*run)(void *argument), void *argument)
{
    pthread_attr_t attributes;
    sigset_t all, before;
    size_t usual_bytes = 0;
    int error = pthread_attr_init(&attributes);

    if (error != 0)
        return error;
    if (stack_bytes != 0)
        (void)pthread_attr_setstacksize(&attributes, stack_bytes);
    else if (pthread_attr_getstacksize(&attributes, &usual_bytes) != 0 ||
             usual_bytes < STACK_BYTES_MIN)
        (void)pthread_attr_setstacksize(&attributes, STACK_BYTES_MIN);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    error = pthread_create(thread, &attributes, run, argument);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    (void)pthread_attr_destroy(&attributes);
    if (error == 0)
        (void)pthread_setname_np(*thread, name);
    return error;
}

int thread_start(pthread_t *thread, const char *name, void *(*run)(void *argument), void *argument)
{
    return thread_start_with_stack(thread, name, 0, run, argument);
}
