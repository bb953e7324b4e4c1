/* SPDX-License-Identifier: MIT */
/* register_arguments.c -- see register_arguments.h. One table has a row per verb: what it is
 * called, its arguments, its options and its help; argp does the rest. */
#include "register_arguments.h"

#include <argp.h>
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "command_line.h"
#include "command_words.h"
#include "commands.h"

#define NUMBER_MAX ((UINT64_C(1) << 62) - 1)

enum { OPTION_VER = 0x300, OPTION_FROM, OPTION_LIMIT };

static const struct argp_option set_options[] = {
    {"ver", OPTION_VER, "N", 0,
     "Set version N, which then never changes (default: the next version)", 1},
    {0},
};

static const struct argp_option get_options[] = {
    {"ver", OPTION_VER, "N", 0, "Print version N (default: the latest)", 1},
    {"no-newline", 'n', 0, 0, "Print the value without a newline at the end", 1},
    {0},
};

static const struct argp_option history_options[] = {
    {"from", OPTION_FROM, "N", 0, "Print the versions from N", 1},
    {"limit", OPTION_LIMIT, "N", 0, "Print at most N versions", 1},
    {0},
};

static const struct argp_option compact_options[] = {
    {"ver", OPTION_VER, "N", 0, "Oldest version to keep", 1},
    {0},
};

static const struct verb {
    const char *word, *command, *arguments;
    enum register_verb verb;
    unsigned words_min, words_max; /* behind the verb */
    const struct argp_option *options;
    const char *doc;
} verbs[] = {
    {"set", "decree register set", "KEY [VALUE|-]", REGISTER_SET, 1, 2, set_options,
     "Sets the next version of the register KEY, and prints its number. Two sets at the same time set different "
     "versions.\v"
     "If VALUE is - or missing, the value is read from standard input, byte for byte. Versions are numbered from 0. "
     "With --ver, the command fails (exit status 1) if that version already has another value.\n"
     "\n"
     "Examples:\n"
     "  decree register set color red\n"
     "  decree register set color blue --ver 7\n"
     "  decree register set photo - < photo.png"},
    {"get", "decree register get", "KEY", REGISTER_GET, 1, 1, get_options,
     "Prints the latest value of the register KEY, or the value of one version.\v"
     "If the version does not exist or is compacted, the command fails (exit status 1).\n"
     "\n"
     "Examples:\n"
     "  decree register get color\n"
     "  decree register get color --ver 0\n"
     "  decree register get photo -n > photo.png"},
    {"cas", "decree register cas", "KEY EXPECTED [VALUE|-]", REGISTER_CAS, 2, 3, NULL,
     "Sets the next version of the register KEY if EXPECTED is the number of its latest version. If the register "
     "has no version, write the word none. Prints the number of the new version.\v"
     "If another version is the latest, nothing is set, and the exit status is 1.\n"
     "\n"
     "Examples:\n"
     "  decree register cas lock none me\n"
     "  decree register cas color 3 green"},
    {"history", "decree register history", "KEY", REGISTER_HISTORY, 1, 1, history_options,
     "Prints the stored versions of the register KEY, oldest first. Each line has the number and the value.\v"
     "Examples:\n"
     "  decree register history color\n"
     "  decree register history color --from 5 --limit 10 --json"},
    {"compact", "decree register compact", "KEY --ver N", REGISTER_COMPACT, 1, 1, compact_options,
     "Deletes the versions of the register KEY below N. The latest version always remains.\v"
     "To limit the number of versions of every register, see `decree serve --register-versions`.\n"
     "\n"
     "Examples:\n"
     "  decree register compact color --ver 5"},
    {"del", "decree register del", "KEY", REGISTER_DEL, 1, 1, NULL,
     "Deletes the register KEY with all its versions. Prints 1, or 0 if the register does not exist.\v"
     "The deletion takes the next version number, and later sets continue behind it. So an old number never "
     "matches in cas. All members must run release 0.3.0 or a later one.\n"
     "\n"
     "Examples:\n"
     "  decree register del color"},
};

#define VERBS (sizeof(verbs) / sizeof(verbs[0]))

static const char overview[] =
    "Usage: decree register set|get|cas|history|compact|del KEY ... [OPTION...]\n"
    "Sets and gets registers. A register is a key with a history of versions, which\n"
    "are numbered from 0. Registers have no leader, so no request waits for an\n"
    "election when a member dies.\n"
    "\n"
    "  set KEY [VALUE|-]           set the next version, or version N with --ver N\n"
    "  get KEY                     print the latest value, or that of --ver N\n"
    "  cas KEY EXPECTED [VALUE|-]  set the next version if EXPECTED is the latest\n"
    "  history KEY                 print all stored versions\n"
    "  compact KEY --ver N         delete the versions below N\n"
    "  del KEY                     delete the register\n"
    "\n"
    "Registers are separate from the keys of `decree put`. Clients of paxoskv can use\n"
    "the registers whose values are numbers. The output formats are simple and json.\n"
    "\n"
    "Examples:\n"
    "  decree register set color red\n"
    "  decree register set color blue --ver 7\n"
    "  decree register get color\n"
    "  decree register cas color 7 green\n"
    "  decree register history color --json\n"
    "\n"
    "`decree register set --help` and so on list the options.\n";

static void parse_expected(const char *text, struct register_arguments *arguments,
                           struct argp_state *state)
{
    arguments->has_version = strcmp(text, "none") != 0;
    if (arguments->has_version)
        arguments->version = command_line_number(text, "the expected version", 0, NUMBER_MAX,
                                                 state);
}

static const struct verb *verb_of(const struct register_arguments *arguments)
{
    assert(arguments->verb >= REGISTER_SET);
    assert(arguments->verb <= REGISTER_DEL);
    return &verbs[arguments->verb - REGISTER_SET];
}

static void register_take_word(struct register_arguments *arguments, char *word,
                               struct argp_state *state)
{
    unsigned number = state->arg_num;

    if (number >= verb_of(arguments)->words_max)
        argp_error(state, "too many arguments: '%s'; a value with spaces needs quotes", word);
    else if (number == 0)
        arguments->key = word;
    else if (arguments->verb == REGISTER_CAS && number == 1)
        parse_expected(word, arguments, state);
    else
        arguments->value = word;
}

static void register_check(const struct register_arguments *arguments, struct argp_state *state)
{
    if (state->arg_num == 0)
        argp_error(state, "the key is missing");
    else if (arguments->key[0] == '\0')
        argp_error(state, "the key is empty");
    else if (state->arg_num < verb_of(arguments)->words_min)
        argp_error(state, "the expected version is missing: its number, or none");
    else if (arguments->verb == REGISTER_COMPACT && !arguments->has_version)
        argp_error(state, "--ver is missing: the oldest version to keep");
    else if (arguments->settings.format > OUTPUT_JSON)
        argp_error(state, "the format of registers must be simple or json");
}

static error_t register_parse_option(int key, char *argument, struct argp_state *state)
{
    struct register_arguments *arguments = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &arguments->settings;
        return 0;
    case OPTION_VER:
        arguments->has_version = true;
        arguments->version = command_line_number(argument, "--ver", 0, NUMBER_MAX, state);
        return 0;
    case OPTION_FROM:
        arguments->from = command_line_number(argument, "--from", 0, NUMBER_MAX, state);
        return 0;
    case OPTION_LIMIT:
        arguments->limit = (uint32_t)command_line_number(argument, "--limit", 0, UINT32_MAX - 1,
                                                         state);
        return 0;
    case 'n':
        arguments->no_newline = true;
        return 0;
    case ARGP_KEY_ARG:
        register_take_word(arguments, argument, state);
        return 0;
    case ARGP_KEY_END:
        register_check(arguments, state);
        return 0;
    default: /* argp has keys of its own */
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct verb *find_verb(const char *word)
{
    for (size_t i = 0; i < VERBS; i++)
        if (strcmp(verbs[i].word, word) == 0)
            return &verbs[i];
    return NULL;
}

void register_parse(int argc, char **argv, struct register_arguments *ret_arguments)
{
    bool has_word = command_word_move_forward((const char *[]){NULL}, argc - 1, argv + 1);
    const struct verb *verb = has_word ? find_verb(argv[1]) : NULL;
    struct argp argp = {NULL, register_parse_option, NULL, NULL, client_options_alone, NULL, NULL};

    if (argc > 1 && command_asks_for_help(argv[1])) {
        fputs(overview, stdout);
        exit(EXIT_OK);
    }
    if (verb == NULL) {
        if (argc > 1)
            fprintf(stderr, "decree register: there is no '%.*s'; ", (int)strcspn(argv[1], "="),
                    argv[1]);
        else
            fprintf(stderr, "decree register: the command is missing: ");
        fprintf(
            stderr,
            "expected set, get, cas, history, compact or del, then the key; see `decree register --help`\n");
        exit(EXIT_USAGE);
    }
    *ret_arguments = (struct register_arguments){.verb = verb->verb, .command = verb->command};
    argp.options = verb->options;
    argp.args_doc = verb->arguments;
    argp.doc = verb->doc;
    command_line_parse(&argp, verb->command, argc - 1, argv + 1, ret_arguments);
}
