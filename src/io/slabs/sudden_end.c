/* SPDX-License-Identifier: MIT */
/* sudden_end.c -- see sudden_end.h. */
#include "sudden_end.h"

#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

/* The buffer for the text must hold a path and a key. */
#define TEXT_BYTES 8192u

static void (*end_tell)(void *context, const char *sentence);
static void *end_context;

void sudden_end_redirect(void (*tell)(void *context, const char *sentence), void *context)
{
    end_tell = tell;
    end_context = context;
}

void sudden_end(int status, const char *format, ...)
{
    char sentence[TEXT_BYTES];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(sentence, sizeof(sentence), format, arguments);
    va_end(arguments);
    if (end_tell != NULL)
        end_tell(end_context, sentence);
    else
        (void)dprintf(STDERR_FILENO, "decree: %s\n", sentence);
    _exit(status);
}
