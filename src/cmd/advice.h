/* SPDX-License-Identifier: MIT */
/* advice.h -- aims the commands in a printed text at the cluster that this command has asked.
 *
 * Pasted without --endpoints or --data, such a command would go to the default server. A text has a command either between
 * backquotes, or at the end of a line, after an indentation or a colon. The options go before the command's own:
 *
 *     see `decree member status --wait`     becomes     see `decree member status --data n1 --wait`
 *
 * command_error() does this too.
 */
#ifndef DECREE_CMD_ADVICE_H
#define DECREE_CMD_ADVICE_H

#include <stdio.h>

/* Adds an option that advised commands need, unless `value` is nullptr. A name that ends with = is joined to its value.
 * Both strings must last. Call these two functions before threads start. */
void advice_add_option(const char *name, const char *value);
void advice_forget_options(void);

/* Returns the text with its commands aimed, or nullptr without memory. The caller frees it. */
char *advice_aimed(const char *text);

/* Works like fprintf(), and aims the commands. */
[[gnu::format(printf, 2, 3)]] void advice_print(FILE *stream, const char *format, ...);

#endif
