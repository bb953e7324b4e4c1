/* SPDX-License-Identifier: MIT */
/* command_line.h -- reads the words behind a command by its argp parser. */
#ifndef DECREE_CMD_COMMAND_LINE_H
#define DECREE_CMD_COMMAND_LINE_H

#include <argp.h>
#include <stdbool.h>
#include <stdint.h>

/* Parses a command's line. The process ends after an error or --help, as with argp_parse(). `command` stands
 * before the arguments in the usage line, such as "decree put"; argv[0] becomes it. */
void command_line_parse(const struct argp *argp, const char *command, int argc, char **argv,
                        void *input);

/* The same with flags of argp, such as ARGP_IN_ORDER. */
void command_line_parse_as(const struct argp *argp, unsigned flags, const char *command, int argc,
                           char **argv, void *input);

/* Returns how many words a long option takes with its value, or 0 if the word is not the whole name of one. */
int command_line_option_words(const struct argp *argp, const char *word);

/* Returns the number that an argument or an option's value has. `what` names it in the error text. */
uint64_t command_line_number(const char *text, const char *what, uint64_t least, uint64_t most,
                             struct argp_state *state);

/* Returns the milliseconds that an option's value has; see duration_parse(). */
uint64_t command_line_duration(const char *text, struct argp_state *state);

/* Returns the value of an option as in --name=false. A NULL text is true. */
bool command_line_bool(const char *text, const char *what, struct argp_state *state);

#endif
