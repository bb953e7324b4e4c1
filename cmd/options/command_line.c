/* SPDX-License-Identifier: MIT */
/* command_line.c -- argp with decree's exit status, and errors for values that do not fit. */
#include "command_line.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "commands.h"
#include "duration.h"
#include "go_values.h"
#include "number.h"

struct option_matches {
    const struct argp_option *exact, *abbreviated;
    unsigned abbreviations;
};

static void command_line_match(const struct argp *argp, const char *name,
                               struct option_matches *matches)
{
    const struct argp_option *option = argp->options;
    size_t size = strcspn(name, "=");

    for (; option != NULL && (option->name != NULL || option->key != 0 || option->doc != NULL);
         option++) {
        if (option->name == NULL || strncmp(option->name, name, size) != 0)
            continue;
        if (option->name[size] == '\0')
            matches->exact = option;
        matches->abbreviated = option;
        matches->abbreviations++;
    }
    for (const struct argp_child *child = argp->children; child != NULL && child->argp != NULL;
         child++)
        command_line_match(child->argp, name, matches);
}

static int command_line_words_of(const struct argp_option *option, const char *word)
{
    return option->arg == NULL || (option->flags & OPTION_ARG_OPTIONAL) != 0 ||
                   strchr(word, '=') != NULL
               ? 1
               : 2;
}

int command_line_option_words(const struct argp *argp, const char *word)
{
    struct option_matches matches = {0};

    if (strncmp(word, "--", 2) == 0)
        command_line_match(argp, word + 2, &matches);
    return matches.exact != NULL ? command_line_words_of(matches.exact, word) : 0;
}

/* getopt prints an unknown option with its value, as in --pasword=secret. So the value is cut off first. */
static void command_line_cut_unknown(const struct argp *argp, unsigned flags, int argc, char **argv)
{
    static const struct argp_option built_in[] = {{.name = "usage"}, {.name = "program-name"}, {0}};
    static const struct argp of_argp = {.options = built_in};

    for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++) {
        struct option_matches matches = {0};
        char *value = strchr(argv[i], '=');

        if (argv[i][0] != '-' && (flags & ARGP_IN_ORDER) != 0)
            return;
        if (strncmp(argv[i], "--", 2) != 0) {
            i += strcmp(argv[i], "-w") == 0; /* the only short option of a client with a value */
            continue;
        }
        command_line_match(argp, argv[i] + 2, &matches);
        command_line_match(&of_argp, argv[i] + 2, &matches);
        if (matches.abbreviations == 1)
            matches.exact = matches.abbreviated;
        if (matches.exact != NULL)
            i += command_line_words_of(matches.exact, argv[i]) - 1;
        else if (value != NULL && value > argv[i] + 2)
            *value = '\0';
    }
}

void command_line_parse(const struct argp *argp, const char *command, int argc, char **argv,
                        void *input)
{
    command_line_parse_as(argp, 0, command, argc, argv, input);
}

void command_line_parse_as(const struct argp *argp, unsigned flags, const char *command, int argc,
                           char **argv, void *input)
{
    assert(argc >= 1);
    argp_err_exit_status = EXIT_USAGE;
    argv[0] = (char *)(uintptr_t)command; /* argp takes the program's name from here */
    if (command_line_option_words(argp, "--password") > 0)
        command_line_cut_unknown(argp, flags, argc, argv);
    argp_parse(argp, argc, argv, flags, NULL, input);
}

uint64_t command_line_number(const char *text, const char *what, uint64_t least, uint64_t most,
                             struct argp_state *state)
{
    uint64_t number = 0;

    if (number_parse(text, least, most, &number))
        return number;
    if (most == INT64_MAX)
        argp_error(state, "%s must be a number from %" PRIu64 ", not '%s'", what, least, text);
    else
        argp_error(state, "%s must be a number from %" PRIu64 " to %" PRIu64 ", not '%s'", what,
                   least, most, text);
    return 0;
}

uint64_t command_line_duration(const char *text, struct argp_state *state)
{
    uint64_t ms = 0;

    if (!duration_parse(text, &ms))
        argp_error(state, "'%s' is not a time such as 5s or 500ms; the longest is a day", text);
    return ms;
}

bool command_line_bool(const char *text, const char *what, struct argp_state *state)
{
    bool value = true;

    if (text != NULL && !go_bool_parse(text, &value))
        argp_error(state, "%s must be true or false", what);
    return value;
}
