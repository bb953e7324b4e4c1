/* SPDX-License-Identifier: MIT */
/* command_words.h -- finds the command in a command line as etcdctl does. It may be abbreviated,
 * and may follow flags.
 */
#ifndef DECREE_CMD_COMMAND_WORDS_H
#define DECREE_CMD_COMMAND_WORDS_H

#include <stddef.h>

/* Returns the index of `word` in `words`, or of the only entry that it abbreviates; otherwise -1.
 * The list ends with NULL. */
[[nodiscard]] int command_word_find(const char *const *words, const char *word);

/* Moves the command's word to argv[0], or returns false if there is none. It is the first word
 * that is neither a flag nor a flag's value. It is not known yet which flags take a value,
 * because that depends on the command. So the word after a flag is taken for its value, unless
 * it is in `words`. */
bool command_word_move_forward(const char *const *words, int argc, char **argv);

/* Returns the command of etcdctl that the word abbreviates, or else the word. */
const char *subcommand_expand(const char *word);

/* Moves the command's name in argv before the flags. Returns false if there is no such word. */
bool subcommand_move_forward(int argc, char **argv);

bool command_asks_for_help(const char *word);

/* Finds the subcommand ("part") in the command line, moves its word to argv[1], and returns its
 * row of the table `parts`. If the line names no subcommand, this prints the help or the list of
 * subcommands, and ends the process.
 *
 * The first field of a row is a string that ends with the part's word, such as "decree role add".
 * It is NULL in the last row. */
const void *command_choose_part(const char *command, const void *parts, size_t row_bytes,
                                const char *help, int argc, char **argv);

struct command_part {
    const char *word;
    int (*run)(int argc, char **argv); /* gets its own word as argv[0] */
};

/* Chooses a subcommand as command_choose_part() does, runs it, and returns its exit status. The
 * last of `parts` has a NULL word. */
[[nodiscard]] int command_run_part(const char *command, const struct command_part *parts,
                                   const char *help, int argc, char **argv);

#endif
