/* SPDX-License-Identifier: MIT */
/* thread_util.h -- what the threads of the journal share: a clock, waits with a deadline, threads
 * that receive no signals. */
#ifndef DECREE_STORE_THREAD_UTIL_H
#define DECREE_STORE_THREAD_UTIL_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

/* Returns the time of the monotonic clock. */
uint64_t thread_now_ns(void);

/* Initializes a condition variable whose deadlines are in monotonic time. */
void thread_condition_init(pthread_cond_t *condition);

/* Waits on the condition variable. Returns false if the deadline has passed. UINT64_MAX means no
 * deadline. */
bool thread_wait(pthread_cond_t *condition, pthread_mutex_t *mutex, uint64_t deadline_ns);

/* Starts a thread to which no signal is delivered. Returns 0 or an errno. */
int thread_start(pthread_t *thread, const char *name, void *(*run)(void *argument), void *argument);

#endif
