/* SPDX-License-Identifier: MIT */
/* screen.c -- draws on the terminal, and reads single keys; see screen.h. */
#include "screen.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

static struct termios screen_before;
static volatile sig_atomic_t screen_reads_keys;

struct screen_size screen_size(void)
{
    struct winsize size;

    if (!isatty(STDOUT_FILENO))
        return (struct screen_size){0, 0};
    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) != 0 || size.ws_col == 0 || size.ws_row == 0)
        return (struct screen_size){80, 24};
    return (struct screen_size){size.ws_col, size.ws_row};
}

static void screen_restore(void)
{
    if (screen_reads_keys)
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &screen_before);
}

static void screen_on_signal(int)
{
    screen_restore();
    _exit(EXIT_SUCCESS);
}

void screen_begin(void)
{
    struct termios direct;

    signal(SIGINT, screen_on_signal);
    signal(SIGTERM, screen_on_signal);
    if (tcgetpgrp(STDIN_FILENO) != getpgrp() || tcgetattr(STDIN_FILENO, &screen_before) != 0)
        return;
    direct = screen_before;
    direct.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
    direct.c_cc[VMIN] = 1;
    direct.c_cc[VTIME] = 0;
    screen_reads_keys = true;
    (void)atexit(screen_restore);
    (void)tcsetattr(STDIN_FILENO, TCSANOW, &direct);
}

/* Each line is erased before it is written. Erasing the rest of the line afterwards would delete
 * the last character of a line that fills the screen's width. */
void screen_draw(const char *lines)
{
    struct screen_size size = screen_size();

    fputs("\033[H", stdout);
    for (size_t row = 1; row < size.rows && *lines != '\0'; row++) {
        size_t end = strcspn(lines, "\n"), shown = 0;

        for (size_t columns = 0; shown < end; shown++)
            if (((unsigned char)lines[shown] & 0xc0) != 0x80 && columns++ == size.columns)
                break;
        printf("\033[K%.*s\n", (int)shown, lines);
        lines += end + (lines[end] == '\n');
    }
    fputs("\033[J", stdout);
    (void)fflush(stdout);
}

bool screen_wait(uint64_t ms)
{
    struct pollfd keys = {.fd = screen_reads_keys ? STDIN_FILENO : -1, .events = POLLIN};
    char key;

    if (poll(&keys, 1, (int)ms) <= 0)
        return true;
    return read(STDIN_FILENO, &key, 1) == 1 && key != 'q' && key != 'Q';
}
