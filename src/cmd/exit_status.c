/* SPDX-License-Identifier: MIT */
/* exit_status.c -- maps errors to exit statuses, and prints them; see exit_status.h. */
#include "exit_status.h"

#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>

#include <decree/error.h>

#include "advice.h"
#include "sentence.h"
#include "utf8.h"

static const char *error_prefix = "";

int exit_status(int error)
{
    switch ((enum decree_error)error) {
    case DECREE_OK:
        return EXIT_OK;
    case DECREE_INVALID:
    case DECREE_MISUSE:
        return EXIT_USAGE;
    case DECREE_FULL:
    case DECREE_NOMEM:
    case DECREE_LOCKED:
        return EX_TEMPFAIL;
    case DECREE_QUORUM:
    case DECREE_IDENTITY:
    case DECREE_VERSION:
    case DECREE_CORRUPT:
        return EX_CONFIG;
    case DECREE_TOO_LARGE:
    case DECREE_CLOSED:
    case DECREE_IO:
    case DECREE_LOST:
    case DECREE_NOT_FOUND:
    case DECREE_COMPACTED:
    case DECREE_CONFLICT:
    case DECREE_REFUSED:
    case DECREE_EXPIRED:
        return EX_IOERR;
    }
    return EX_IOERR;
}

void command_set_error_prefix(const char *prefix)
{
    error_prefix = prefix;
}

/* Replaces each unprintable character by a question mark, except LF and tab. */
static void replace_controls(char *text)
{
    char *to = text;

    for (const uint8_t *at = (const uint8_t *)text; *at != '\0';) {
        size_t size = utf8_character(at, SIZE_MAX);
        bool is_control = size > 0 && utf8_printable(at, size) == 0 && *at != '\n' && *at != '\t';

        *to++ = is_control ? '?' : (char)*at;
        at += is_control ? size : 1;
    }
    *to = '\0';
}

static void command_print_error(const char *format, va_list arguments)
{
    char line[SENTENCE_BYTES] = "", *whole;
    va_list again;
    int size;

    va_copy(again, arguments);
    size = vsnprintf(line, sizeof(line), format, arguments);
    /* If malloc() fails, the truncated text in `line` is printed instead. */
    whole = size >= (int)sizeof(line) ? malloc((size_t)size + 1) : NULL;
    if (whole != NULL)
        (void)vsnprintf(whole, (size_t)size + 1, format, again);
    va_end(again);
    replace_controls(whole != NULL ? whole : line);
    advice_print(stderr, "%s%s", error_prefix, whole != NULL ? whole : line);
    free(whole);
}

void command_error(const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    command_print_error(format, arguments);
    va_end(arguments);
}

int command_fail(int status, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    command_print_error(format, arguments);
    va_end(arguments);
    return status;
}

static void end_with_success(int)
{
    _Exit(EXIT_OK);
}

void command_end_on_signal(void)
{
    signal(SIGINT, end_with_success);
    signal(SIGTERM, end_with_success);
}

static void ignore_unless_handled(int number)
{
    struct sigaction before;

    if (sigaction(number, NULL, &before) == 0 && before.sa_handler == SIG_DFL)
        signal(number, SIG_IGN);
}

void command_ignore_stray_signals(void)
{
    static const int numbers[] = {SIGUSR1,   SIGUSR2, SIGPIPE, SIGALRM, SIGXCPU,
                                  SIGVTALRM, SIGPROF, SIGIO,   SIGPWR};

    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++)
        ignore_unless_handled(numbers[i]);
    for (int number = SIGRTMIN; number <= SIGRTMAX; number++)
        ignore_unless_handled(number);
}
