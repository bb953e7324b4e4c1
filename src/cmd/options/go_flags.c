/* SPDX-License-Identifier: MIT */
/* go_flags.c -- rewrites etcdctl's forms of flags for argp; see go_flags.h. */
#include "go_flags.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "go_values.h"

struct go_flag {
    const struct argp_option *option; /* NULL: the word is an argument */
    char *word;                       /* NULL: a later =false has cancelled the flag */
    char *value; /* NULL if the flag has no value, or the value is part of `word` */
    char letter[3];
};

struct flag_search {
    const char *name; /* the flag's long name, or NULL to search for `letter` */
    char letter;
    const struct argp_option *exact, *abbreviated;
    unsigned abbreviations;
};

static const struct argp_option help_options[] = {
    {.name = "help", .key = '?'}, {.name = "usage"}, {0}};
static const struct argp help_argp = {.options = help_options};

/* ---- finding options ---- */

static void go_flags_match(const struct argp_option *option, struct flag_search *search)
{
    size_t size = search->name != NULL ? strcspn(search->name, "=") : 0;

    if (search->letter > 0 && option->key == search->letter)
        search->exact = option;
    if (size == 0 || option->name == NULL || strncmp(option->name, search->name, size) != 0)
        return;
    if (option->name[size] == '\0')
        search->exact = option;
    search->abbreviated = option;
    search->abbreviations++;
}

static void go_flags_search(const struct argp *argp, struct flag_search *search)
{
    for (const struct argp_option *option = argp->options;
         search->exact == NULL && option != NULL &&
         (option->name != NULL || option->key != 0 || option->doc != NULL);
         option++)
        go_flags_match(option, search);
    for (const struct argp_child *child = argp->children; child != NULL && child->argp != NULL;
         child++)
        go_flags_search(child->argp, search);
}

static const struct argp_option *go_flags_find(const struct go_flags *flags,
                                               struct flag_search *search)
{
    go_flags_search(flags->argp, search);
    if (search->letter == 'h')
        search->letter = '?';
    if (flags->has_help)
        go_flags_search(&help_argp, search);
    return search->exact == NULL && search->abbreviations == 1 ? search->abbreviated
                                                               : search->exact;
}

static bool go_flags_needs_value(const struct argp_option *option)
{
    return option->arg != NULL && (option->flags & OPTION_ARG_OPTIONAL) == 0;
}

int go_flags_words(const struct argp *argp, const char *word)
{
    struct flag_search search = {0};
    bool has_value;

    if (word[0] != '-' || word[1] == '\0')
        return 0;
    if (word[1] == '-')
        search.name = word + 2;
    else
        search.letter = word[1];
    go_flags_search(argp, &search);
    if (search.exact == NULL)
        return 0;
    has_value = word[1] == '-' ? strchr(word, '=') != NULL : word[2] != '\0';
    return go_flags_needs_value(search.exact) && !has_value ? 2 : 1;
}

/* ---- reading: each step returns the number of words that it has taken, or 0 after a problem ---- */

static int go_flags_refuse(struct go_flags *flags, const char *before, const char *word,
                           const char *after)
{
    snprintf(flags->problem, sizeof(flags->problem), "%s%.*s%s", before, (int)strcspn(word, "="),
             word, after);
    return 0;
}

static struct go_flag *go_flags_add(struct go_flags *flags, const struct argp_option *option,
                                    char *word)
{
    flags->found[flags->found_count] = (struct go_flag){.option = option, .word = word};
    return &flags->found[flags->found_count++];
}

static int go_flags_set_switch(struct go_flags *flags, const struct go_flag *flag, const char *text)
{
    bool is_on;

    if (!go_bool_parse(text, &is_on))
        return go_flags_refuse(flags, "", flag->word, " must be true or false");
    for (size_t i = 0; i < flags->found_count && !is_on; i++)
        if (flags->found[i].option == flag->option)
            flags->found[i].word = NULL;
    return 1;
}

static int go_flags_take_next(struct go_flags *flags, struct go_flag *flag, char *next)
{
    flag->value = next;
    return next != NULL ? 2
                        : go_flags_refuse(flags, "option '", flag->word, "' requires an argument");
}

static int go_flags_read_long(struct go_flags *flags, char *word, char *next)
{
    struct flag_search search = {.name = word + 2};
    struct go_flag *flag = go_flags_add(flags, go_flags_find(flags, &search), word);
    char *equals = strchr(word, '=');

    if (flag->option == NULL)
        return go_flags_refuse(
            flags, search.abbreviations > 1 ? "ambiguous option '" : "unrecognized option '", word,
            "'");
    if (equals == NULL)
        return go_flags_needs_value(flag->option) ? go_flags_take_next(flags, flag, next) : 1;
    if (flag->option->arg != NULL)
        return 1;
    *equals = '\0';
    return go_flags_set_switch(flags, flag, equals + 1);
}

static int go_flags_read_letters(struct go_flags *flags, char *word, char *next)
{
    for (char *at = word + 1; *at != '\0'; at++) {
        struct go_flag *flag = go_flags_add(
            flags, go_flags_find(flags, &(struct flag_search){.letter = *at}), NULL);

        snprintf(flag->letter, sizeof(flag->letter), "-%c",
                 flag->option != NULL ? flag->option->key : *at);
        flag->word = flag->letter;
        if (flag->option == NULL)
            return go_flags_refuse(flags, "unrecognized option '", flag->word,
                                   "'; write -- before an argument that begins with a dash");
        if (go_flags_needs_value(flag->option)) {
            flag->value = at + 1 + (at[1] == '=');
            return at[1] != '\0' ? 1 : go_flags_take_next(flags, flag, next);
        }
        if (at[1] == '=')
            return go_flags_set_switch(flags, flag, at + 2);
    }
    return 1;
}

static bool go_flags_is_argument(const char *word)
{
    return word[0] != '-' || word[1] == '\0';
}

static bool go_flags_read(struct go_flags *flags, int argc, char **argv)
{
    int at = 1, arguments = 0, taken = 1;

    for (; at < argc && taken > 0; at += taken) {
        char *next = at + 1 < argc ? argv[at + 1] : NULL;

        if (flags->has_program && arguments == 2)
            break;
        if (strcmp(argv[at], "--") == 0) {
            at++;
            break;
        }
        if (go_flags_is_argument(argv[at])) {
            go_flags_add(flags, NULL, argv[at]);
            arguments++;
            taken = 1;
        } else if (argv[at][1] == '-') {
            taken = go_flags_read_long(flags, argv[at], next);
        } else {
            taken = go_flags_read_letters(flags, argv[at], next);
        }
    }
    while (at < argc && taken > 0)
        go_flags_add(flags, NULL, argv[at++]);
    return taken > 0;
}

/* ---- writing ---- */

static void go_flags_write(struct go_flags *flags, bool arguments)
{
    for (size_t i = 0; i < flags->found_count; i++) {
        const struct go_flag *flag = &flags->found[i];

        if (flag->word == NULL || (flag->option == NULL) != arguments)
            continue;
        flags->argv[flags->argc++] = flag->word;
        if (flag->value != NULL)
            flags->argv[flags->argc++] = flag->value;
    }
}

/* The rewritten line has all flags before the arguments. Otherwise, if POSIXLY_CORRECT is set,
 * argp would treat a flag after an argument as another argument. */
bool go_flags_rewrite(struct go_flags *flags, int argc, char **argv)
{
    size_t capacity = 2;

    for (int i = 1; i < argc; i++)
        capacity += argv[i][0] == '-' && argv[i][1] != '-' ? strlen(argv[i]) : 1;
    flags->found = calloc(capacity, sizeof(*flags->found));
    flags->argv = calloc(2 * capacity, sizeof(*flags->argv));
    if (flags->found == NULL || flags->argv == NULL) {
        snprintf(flags->problem, sizeof(flags->problem), "out of memory");
        return false;
    }
    if (!go_flags_read(flags, argc, argv))
        return false;
    flags->argv[flags->argc++] = argv[0];
    go_flags_write(flags, false);
    flags->argv[flags->argc++] = "--";
    go_flags_write(flags, true);
    return true;
}

void go_flags_release(struct go_flags *flags)
{
    free(flags->found);
    free(flags->argv);
}
