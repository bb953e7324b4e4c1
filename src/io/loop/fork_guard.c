/* SPDX-License-Identifier: MIT */
/* fork_guard.c -- see fork_guard.h. */
#include "fork_guard.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct guarded_file { /* The entry is unused if `inode` is 0. */
    dev_t device;
    ino_t inode;
};

static atomic_bool is_started;
static pthread_mutex_t guard_lock = PTHREAD_MUTEX_INITIALIZER;
static struct guarded_file *guarded; /* indexed by descriptor */
static size_t guarded_count;

static void guard_take_lock(void)
{
    pthread_mutex_lock(&guard_lock);
}

static void guard_drop_lock(void)
{
    pthread_mutex_unlock(&guard_lock);
}

static bool guard_has(int descriptor)
{
    const struct guarded_file *file = &guarded[descriptor];
    struct stat status;

    return file->inode != 0 && fstat(descriptor, &status) == 0 && status.st_dev == file->device &&
           status.st_ino == file->inode;
}

/* Runs in a forked child, and points each guarded descriptor at /dev/null. The descriptors are
 * not simply closed, because the child would reuse their numbers. Structs inherited from the
 * parent would then refer to the child's own files. */
static void guard_in_child(void)
{
    int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);

    for (int descriptor = 0; (size_t)descriptor < guarded_count; descriptor++) {
        if (guard_has(descriptor) && dup2(nothing, descriptor) == descriptor)
            (void)fcntl(descriptor, F_SETFD, FD_CLOEXEC);
        guarded[descriptor].inode = 0;
    }
    if (nothing >= 0)
        (void)close(nothing);
    guard_drop_lock();
}

static void guard_install(void)
{
    is_started = pthread_atfork(guard_take_lock, guard_drop_lock, guard_in_child) == 0;
}

void fork_guard_start(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, guard_install);
}

static bool guard_make_room(size_t descriptor)
{
    size_t count = 2 * descriptor + 1;
    struct guarded_file *larger;

    if (descriptor < guarded_count)
        return true;
    larger = realloc(guarded, count * sizeof(*larger));
    if (larger == NULL)
        return false;
    memset(larger + guarded_count, 0, (count - guarded_count) * sizeof(*larger));
    guarded = larger;
    guarded_count = count;
    return true;
}

void fork_guard_add(int descriptor)
{
    struct stat status;

    if (!is_started || fstat(descriptor, &status) != 0)
        return;
    guard_take_lock();
    if (guard_make_room((size_t)descriptor))
        guarded[descriptor] = (struct guarded_file){status.st_dev, status.st_ino};
    guard_drop_lock();
}

void fork_guard_remove(int descriptor)
{
    guard_take_lock();
    if ((size_t)descriptor < guarded_count)
        guarded[descriptor].inode = 0;
    guard_drop_lock();
}

void fork_guard_add_socket(const uv_tcp_t *socket)
{
    uv_os_fd_t descriptor;

    if (uv_fileno((const uv_handle_t *)socket, &descriptor) == 0)
        fork_guard_add(descriptor);
}
