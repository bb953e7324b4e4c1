/* SPDX-License-Identifier: MIT */
/* line_words.h -- splits a line of `txn` or `watch -i` into words.
 *
 *     word        as it is, up to a blank
 *     'a word'    as it is
 *     "a word"    with Go's escapes: \a \b \f \n \r \t \v \\ \" \xHH \OOO \uHHHH \UHHHHHHHH
 *
 * Words stay in the line's memory. Each ends with a zero byte, and may also contain some.
 */
#ifndef DECREE_CMD_LINE_WORDS_H
#define DECREE_CMD_LINE_WORDS_H

#include <stddef.h>

#define LINE_WORDS_MAX 256

struct line_words {
    /*
     * If the caller sets this, quotes may begin inside a word, and a backslash protects any
     * character.
     */
    bool like_shell;
    int count;
    char *items[LINE_WORDS_MAX + 1];
    size_t sizes[LINE_WORDS_MAX];
};

/* Splits the line in place. Returns NULL, or the text of an error. */
const char *line_words_split(struct line_words *words, char *line);

/* Returns the size of a word in `words`, which may contain zero bytes. For any other string, or if
 * `words` is NULL, it returns strlen(). */
size_t line_words_size(const struct line_words *words, const char *word);

/*
 * Decodes a quoted word in place. *at points to its opening quote, and is moved behind the closing
 * one. Returns NULL, or the problem.
 */
const char *line_words_unquote(char **at, size_t *ret_size);

/* Warns on stderr if the line is not UTF-8, or has a lookalike of an ASCII character, as editors
 * insert them. Neither is an error, because a key may have any bytes. */
void line_words_warn(const char *command, unsigned number, const char *line);

#endif
