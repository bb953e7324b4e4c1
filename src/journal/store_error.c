/* SPDX-License-Identifier: MIT */
/* store_error.c -- filling in a store_error. */
#include "store_error.h"

#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

int store_error_set(struct store_error *error, int code, int system_errno, const char *format, ...)
{
    va_list arguments;

    assert(error != NULL);
    assert(code < 0);
    error->code = code;
    error->system_errno = system_errno;
    error->fatal = false;
    va_start(arguments, format);
    vsnprintf(error->text, sizeof(error->text), format, arguments);
    va_end(arguments);
    return code;
}

bool store_errno_is_full(int system_errno)
{
    return system_errno == ENOSPC || system_errno == EDQUOT;
}

/* A directory is opened for its sync. If that fails for lack of a descriptor, a name or a right,
 * no sync has begun, so none has failed. */
int store_error_of_sync(struct store_error *error)
{
    assert(error->system_errno > 0);
    error->fatal = !store_errno_is_full(error->system_errno) && error->system_errno != EMFILE &&
                   error->system_errno != ENFILE && error->system_errno != ENOENT &&
                   error->system_errno != EACCES;
    return error->code;
}
