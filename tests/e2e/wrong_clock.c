/* SPDX-License-Identifier: MIT */
/* wrong_clock.c -- a library for LD_PRELOAD that shifts the time of day. The variable
 * WRONG_CLOCK_FILE names a file with the shift in seconds. That file is read again whenever the
 * program reads the clock. */
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

typedef int clock_reader(clockid_t, struct timespec *);

static long wrong_seconds(void)
{
    const char *path = getenv("WRONG_CLOCK_FILE");
    FILE *file = path != NULL ? fopen(path, "re") : NULL;
    char line[32] = "";

    if (file == NULL)
        return 0;
    if (fgets(line, sizeof(line), file) == NULL)
        line[0] = '\0';
    (void)fclose(file);
    return strtol(line, NULL, 10);
}

__attribute__((visibility("default"))) int clock_gettime(clockid_t clock, struct timespec *ret_time)
{
    clock_reader *real;
    int result;

    *(void **)&real = dlsym(RTLD_NEXT, "clock_gettime");
    result = real(clock, ret_time);
    if (result == 0 && clock == CLOCK_REALTIME)
        ret_time->tv_sec += wrong_seconds();
    return result;
}
