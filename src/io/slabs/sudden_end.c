/* SPDX-License-Identifier: MIT */
/* sudden_end.c -- see sudden_end.h. */
#include "sudden_end.h"

#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

/* The buffer for the text must hold a path and a key. */
#define TEXT_BYTES 8192u
#define SOON_SECONDS 5u

static atomic_int end_status;
static void (*end_tell)(void *context, const char *error_text);
static void *end_context;

void sudden_end_redirect(void (*tell)(void *context, const char *error_text), void *context)
{
    end_tell = tell;
    end_context = context;
}

static void end_on_alarm(int)
{
    _exit(end_status);
}

void sudden_end_soon(int status)
{
    sigset_t only;

    end_status = status;
    (void)signal(SIGALRM, end_on_alarm);
    sigemptyset(&only);
    sigaddset(&only, SIGALRM);
    (void)pthread_sigmask(SIG_UNBLOCK, &only, NULL);
    (void)alarm(SOON_SECONDS);
}

void sudden_end(int status, const char *format, ...)
{
    char error_text[TEXT_BYTES];
    va_list arguments;

    sudden_end_soon(status);
    va_start(arguments, format);
    (void)vsnprintf(error_text, sizeof(error_text), format, arguments);
    va_end(arguments);
    if (end_tell != NULL)
        end_tell(end_context, error_text);
    else
        (void)dprintf(STDERR_FILENO, "decree: %s\n", error_text);
    _exit(status);
}
