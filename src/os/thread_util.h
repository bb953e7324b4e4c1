/* SPDX-License-Identifier: MIT */
/* thread_util.h -- starts threads that receive no signals, and lets them wait with a deadline. */
#ifndef DECREE_OS_THREAD_UTIL_H
#define DECREE_OS_THREAD_UTIL_H

#include <pthread.h>
#include <stdint.h>

/* Returns the time of the monotonic clock. */
uint64_t thread_now_ns(void);

/* Initializes a condition variable whose deadlines are in monotonic time. */
void thread_condition_init(pthread_cond_t *condition);

/* Waits on the condition variable. Returns false if the deadline has passed. UINT64_MAX means no
 * deadline. */
bool thread_wait(pthread_cond_t *condition, pthread_mutex_t *mutex, uint64_t deadline_ns);

/* Starts a thread to which no signal is delivered, with a stack of at least 1 MiB. The name has at
 * most 15 bytes. Returns 0 or an errno. */
[[nodiscard]] int thread_start(pthread_t *thread, const char *name, void *(*run)(void *argument),
                               void *argument);

/* Works like thread_start(), but with a stack of this size, unless that is 0. A small stack leaves
 * more room under a limit on the address space. */
[[nodiscard]] int thread_start_with_stack(pthread_t *thread, const char *name, size_t stack_bytes,
                                          void *(*run)(void *argument), void *argument);

#endif
