/* SPDX-License-Identifier: MIT */
/* password_input.c -- reads passwords. It reads byte by byte, so that no buffer of stdio keeps a
 * copy. */
#include "password_input.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "text_decoder.h"
#include "text_lookalike.h"
#include "utf8.h"

#define TOO_LONG "the password is too long"
#define PROMPT_SIGNALS (sizeof(prompt_signals) / sizeof(prompt_signals[0]))

static const int prompt_signals[] = {SIGINT, SIGQUIT, SIGTERM, SIGHUP, SIGTSTP};

/* The signal handler needs this to restore the terminal during a prompt. */
static struct {
    int descriptor;
    struct termios normal, silent;
    const char *prompt;
} terminal;

static const char *password_explain_errno(void)
{
    static char text[160];

    (void)snprintf(text, sizeof(text), "the password cannot be read: %s", strerror(errno));
    return text;
}

/* Reads no byte behind the line, so that the next reader of the descriptor begins at the next one. */
static const char *password_decode_line(int descriptor, char *password)
{
    const char *problem;
    size_t size = 0;

    while (size < PASSWORD_INPUT_BYTES && (size == 0 || password[size - 1] != '\n')) {
        ssize_t got = read(descriptor, password + size, 1);

        if (got == 0)
            break;
        if (got < 0 && errno != EINTR)
            return password_explain_errno();
        size += got > 0;
    }
    if (size == PASSWORD_INPUT_BYTES && password[size - 1] != '\n')
        return TOO_LONG;
    problem = text_decode(password, &size);
    password[size - (size > 0 && password[size - 1] == '\n')] = '\0';
    return problem;
}

const char *password_input_line(int descriptor, char password[static PASSWORD_INPUT_BYTES])
{
    const char *reason = password_decode_line(descriptor, password);

    if (reason == NULL && !utf8_is_text((const uint8_t *)password, strlen(password)))
        fputs("decree: warning: the password is taken as it is: " TEXT_NOT_UTF8 "\n", stderr);
    if (reason == NULL && !isatty(descriptor) &&
        (text_trimmed_size(password, strlen(password)) < strlen(password) ||
         text_edge_advice(password) != NULL))
        fputs(
            "decree: warning: the line begins or ends with a blank, which is part of the password\n",
            stderr);
    return reason;
}

const char *password_input_argument(char *argument, char password[static PASSWORD_INPUT_BYTES])
{
    size_t size = strlen(argument);

    if (size >= PASSWORD_INPUT_BYTES)
        return TOO_LONG;
    memcpy(password, argument, size + 1);
    explicit_bzero(argument, size);
    return NULL;
}

/* ---- the terminal ---- */

static bool prompt_begin(void)
{
    return tcsetattr(terminal.descriptor, TCSANOW, &terminal.silent) == 0 &&
           write(terminal.descriptor, terminal.prompt, strlen(terminal.prompt)) >= 0;
}

static void prompt_end(int when)
{
    (void)tcsetattr(terminal.descriptor, when, &terminal.normal);
    (void)!write(terminal.descriptor, "\n", 1);
}

/* Handles a signal during the prompt. It restores the terminal, and discards pending input, so
 * that a half-typed password does not reach the shell. It then raises the signal with its
 * default action. If that only stops the process, the prompt resumes when the process continues. */
static void prompt_on_signal(int number)
{
    struct sigaction standard = {.sa_handler = SIG_DFL}, own;
    int saved_errno = errno;

    prompt_end(TCSAFLUSH);
    sigaction(number, &standard, &own);
    raise(number);
    sigaction(number, &own, NULL);
    (void)prompt_begin();
    errno = saved_errno;
}

static const char *prompt_read(char password[static PASSWORD_INPUT_BYTES])
{
    const struct sigaction own = {.sa_handler = prompt_on_signal, .sa_flags = SA_NODEFER};
    struct sigaction before[PROMPT_SIGNALS];
    const char *reason = "the terminal cannot hide the password";

    for (size_t i = 0; i < PROMPT_SIGNALS; i++) {
        sigaction(prompt_signals[i], NULL, &before[i]);
        if (before[i].sa_handler != SIG_IGN)
            sigaction(prompt_signals[i], &own, NULL);
    }
    if (prompt_begin())
        reason = password_input_line(terminal.descriptor, password);
    prompt_end(reason == NULL ? TCSANOW : TCSAFLUSH);
    for (size_t i = 0; i < PROMPT_SIGNALS; i++)
        sigaction(prompt_signals[i], &before[i], NULL);
    return reason;
}

const char *password_input_prompt(const char *prompt, char password[static PASSWORD_INPUT_BYTES])
{
    const char *reason = "there is no terminal to ask for the password";

    terminal.descriptor = open("/dev/tty", O_RDWR | O_CLOEXEC);
    if (terminal.descriptor < 0)
        return reason;
    if (tcgetattr(terminal.descriptor, &terminal.normal) == 0) {
        terminal.prompt = prompt;
        terminal.silent = terminal.normal;
        terminal.silent.c_lflag &= ~(tcflag_t)(ECHO | ECHONL);
        reason = prompt_read(password);
    }
    close(terminal.descriptor);
    return reason;
}
