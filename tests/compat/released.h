/* SPDX-License-Identifier: MIT */
/* released.h -- what the programs for a release share. They are compiled with the headers of that
 * release, and see nothing else of decree. */
#ifndef DECREE_TESTS_RELEASED_H
#define DECREE_TESTS_RELEASED_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <decree/node.h>
#include <dirent.h>
#include <semaphore.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Each use_NAME.c has a function of that name, which runs its cases. meson.build defines USES as a list of USE(use_NAME). */
#define USE(name) int name(void);
USES
#undef USE

/* A struct of the program's size between bytes that the library must neither use nor change: 0xa5
 * is neither a null pointer nor a valid one. */
#define FENCED(type)          \
    struct {                  \
        uint8_t before[256];  \
        type it;              \
        uint8_t behind[1024]; \
    }

#define fence(fenced) memset(&(fenced), 0xa5, sizeof(fenced))

#define assert_fence(fenced)                             \
    do {                                                 \
        for (size_t i_ = 0; i_ < 256; i_++)              \
            assert_int_equal((fenced).before[i_], 0xa5); \
        for (size_t i_ = 0; i_ < 1024; i_++)             \
            assert_int_equal((fenced).behind[i_], 0xa5); \
    } while (0)

    /* The outcome of one request, which another thread reports. */
    struct outcome {
    sem_t ready;
    int error;
    uint64_t number;
    void *result;
};

static inline void outcome_begin(struct outcome *outcome)
{
    memset(outcome, 0, sizeof(*outcome));
    assert_int_equal(sem_init(&outcome->ready, 0, 0), 0);
}

static inline void outcome_wait(struct outcome *outcome)
{
    while (sem_wait(&outcome->ready) != 0)
        continue;
    sem_destroy(&outcome->ready);
}

static inline void remove_folder(const char *path)
{
    DIR *folder = opendir(path);
    struct dirent *entry;

    assert_non_null(folder);
    while ((entry = readdir(folder)) != NULL)
        (void)unlinkat(dirfd(folder), entry->d_name, 0);
    closedir(folder);
    assert_int_equal(rmdir(path), 0);
}

#endif
