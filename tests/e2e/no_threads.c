/* SPDX-License-Identifier: MIT */
/* no_threads.c -- for LD_PRELOAD: no thread starts while the file $THREADS_TRIGGER exists, or after
 * $THREADS_MAX starts. A real limit would count the user's other processes, and spare root. */
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

__attribute__((visibility("default"))) int pthread_create(pthread_t *restrict thread,
                                                          const pthread_attr_t *restrict attributes,
                                                          void *(*run)(void *),
                                                          void *restrict argument)
{
    static atomic_long starts;
    const char *trigger = getenv("THREADS_TRIGGER"), *most = getenv("THREADS_MAX");
    int (*real)(pthread_t *, const pthread_attr_t *, void *(*)(void *), void *);

    if ((trigger != NULL && access(trigger, F_OK) == 0) ||
        (most != NULL && starts++ >= strtol(most, NULL, 10)))
        return EAGAIN;
    *(void **)&real = dlsym(RTLD_NEXT, "pthread_create");
    return real(thread, attributes, run, argument);
}
