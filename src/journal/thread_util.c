/* SPDX-License-Identifier: MIT */
/* thread_util.c -- see thread_util.h. */
#include "thread_util.h"

#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <time.h>

#include "os.h"

#define NS_PER_S UINT64_C(1000000000)

uint64_t thread_now_ns(void)
{
    struct timespec now;
    int result = clock_gettime(CLOCK_MONOTONIC, &now);

    assert(result == 0);
    (void)result;
    return (uint64_t)now.tv_sec * NS_PER_S + (uint64_t)now.tv_nsec;
}

void thread_condition_init(pthread_cond_t *condition)
{
    os_condition_init(condition);
}

bool thread_wait(pthread_cond_t *condition, pthread_mutex_t *mutex, uint64_t deadline_ns)
{
    int result;

    if (deadline_ns == UINT64_MAX)
        result = pthread_cond_wait(condition, mutex);
    else
        result = os_condition_wait(condition, mutex, deadline_ns);
    assert(result == 0 || result == -ETIMEDOUT);
    return result == 0;
}

int thread_start(pthread_t *thread, const char *name, void *(*run)(void *argument), void *argument)
{
    sigset_t all, before;
    int result;

    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    result = -os_thread_start(thread, name, run, argument);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return result;
}
