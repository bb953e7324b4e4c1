/* SPDX-License-Identifier: MIT */
/* file_watch_threads.c -- gives a watch of files (file_watch.h) a mutex, which a simulation does not need. */
#include <pthread.h>
#include <stdlib.h>

#include "file_watch.h"
#include "os.h"

struct locked_watch {
    struct file_watch watch; /* must be first */
    pthread_mutex_t mutex;
};

static void locked_watch_set(struct file_watch *watch, bool is_locked)
{
    if (is_locked)
        pthread_mutex_lock(&((struct locked_watch *)watch)->mutex);
    else
        pthread_mutex_unlock(&((struct locked_watch *)watch)->mutex);
}

struct file_watch *file_watch_new(struct fs *fs)
{
    struct locked_watch *locked = malloc(sizeof(*locked));

    if (locked == NULL)
        return NULL;
    file_watch_init(&locked->watch, fs);
    pthread_mutex_init(&locked->mutex, NULL);
    locked->watch.set_lock = locked_watch_set;
    locked->watch.sample_fs = fs_system();
    locked->watch.set_direct = os_direct_set;
    return &locked->watch;
}

void file_watch_free(struct file_watch *watch)
{
    if (watch == NULL)
        return;
    file_watch_release(watch);
    pthread_mutex_destroy(&((struct locked_watch *)watch)->mutex);
    free(watch);
}
