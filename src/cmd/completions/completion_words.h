/* SPDX-License-Identifier: MIT */
/* completion_words.h -- extracts the subcommands and options of each command from its help text, so
 * that completion needs no second list of them. */
#ifndef DECREE_CMD_COMPLETION_WORDS_H
#define DECREE_CMD_COMPLETION_WORDS_H

#include <stddef.h>

#define COMPLETION_WORD_BYTES 64u
#define COMPLETION_HELP_BYTES 100u
#define COMPLETION_WORDS_MAX 160u

struct completion_word {
    char text[COMPLETION_WORD_BYTES]; /* "--limit", "-w" or "grant" */
    /* An option's value, as "N", "FILE" or "json|text"; may be empty. */
    char argument[COMPLETION_WORD_BYTES];
    char help[COMPLETION_HELP_BYTES]; /* the first sentence of an option's help; may be empty */
};

struct completion_words {
    struct completion_word items[COMPLETION_WORDS_MAX];
    size_t count;
    bool files; /* the command also takes file names as arguments */
};

struct subcommand;

/* Collects the subcommands and options of a command. Returns 0, or prints an error and returns an
 * exit status. */
[[nodiscard]] int completion_words_of(const struct subcommand *command,
                                      struct completion_words *ret_words);

/* Returns true for an option whose value is the name of a file or of a folder. */
bool completion_word_is_path(const struct completion_word *word);

/* Returns true for an option whose value is one of a few words, such as "json|text". */
bool completion_word_is_choice(const struct completion_word *word);

/* Adds the subcommands and options that a help text lists. It modifies the text. */
void completion_words_read(char *help, struct completion_words *words);

#endif
