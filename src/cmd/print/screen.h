/* SPDX-License-Identifier: MIT */
/* screen.h -- draws on the terminal, for a command that refreshes its output again and again. */
#ifndef DECREE_CMD_SCREEN_H
#define DECREE_CMD_SCREEN_H

#include <stddef.h>
#include <stdint.h>

struct screen_size { /* Both fields are 0 if the output is no terminal. */
    size_t columns, rows;
};

struct screen_size screen_size(void);

/* Sets the terminal to read keys at once and without an echo, until the process ends. SIGINT and
 * SIGTERM then end the process with success. */
void screen_begin(void);

/* Replaces what the terminal shows by these lines. What does not fit is cut off. */
void screen_draw(const char *lines);

/* Waits for `ms` milliseconds, or for a key. Returns false if that key is q. */
bool screen_wait(uint64_t ms);

#endif
