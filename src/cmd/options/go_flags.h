/* SPDX-License-Identifier: MIT */
/* go_flags.h -- rewrites a command line from the forms that etcdctl accepts to those of argp.
 *
 *     KEY --prefix=true -iw=json --prev-kv --prev-kv=0     becomes     --prefix -i -w json -- KEY
 *
 * Arguments and values keep their addresses, so a parser can keep them, or blank a password.
 */
#ifndef DECREE_CMD_GO_FLAGS_H
#define DECREE_CMD_GO_FLAGS_H

#include <argp.h>

struct go_flags {
    /* The caller sets the fields up to `has_program`, and leaves the others zero. */
    const struct argp *argp;
    bool has_help;
    bool has_program; /* the second argument and all later words belong to another program */

    int argc;
    char **argv;
    /* This is the text of an error. It never has a flag's value, which may be a password. */
    char problem[160];

    struct go_flag *found;
    size_t found_count;
};

/* Rewrites the line into flags->argc and flags->argv, or returns false and sets flags->problem. The
 * given words may be changed. */
bool go_flags_rewrite(struct go_flags *flags, int argc, char **argv);

void go_flags_release(struct go_flags *flags);

/* Returns how many words the flag in `word` takes, including its value. Returns 0 if the word is
 * not the full name of a flag. */
[[nodiscard]] int go_flags_words(const struct argp *argp, const char *word);

#endif
