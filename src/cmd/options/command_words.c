/* SPDX-License-Identifier: MIT */
/* command_words.c -- finds the command and the subcommand in a command line; see
 * command_words.h. */
#include "command_words.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "client_options.h"
#include "commands.h"
#include "etcdctl_name.h"
#include "go_flags.h"

#define COMMAND_PARTS_MAX 16u

int command_word_find(const char *const *words, const char *word)
{
    int found = -1, count = 0;

    for (int i = 0; words[i] != NULL && word[0] != '\0'; i++) {
        if (strcmp(words[i], word) == 0)
            return i;
        if (strncmp(words[i], word, strlen(word)) == 0) {
            found = i;
            count++;
        }
    }
    return count == 1 ? found : -1;
}

static int command_flag_words(const char *const *words, const char *flag, const char *next)
{
    int count = go_flags_words(&client_options_argp, flag), index = command_word_find(words, next);

    if (count > 0)
        return count;
    if (strchr(flag, '=') != NULL || next[0] == '-')
        return 1;
    return index >= 0 && strcmp(words[index], next) == 0 ? 1 : 2;
}

bool command_word_move_forward(const char *const *words, int argc, char **argv)
{
    int at = 0;
    char *word;

    while (at + 1 < argc && argv[at][0] == '-' && strcmp(argv[at], "--") != 0)
        at += command_flag_words(words, argv[at], argv[at + 1]);
    if (at >= argc || argv[at][0] == '-')
        return false;
    word = argv[at];
    memmove(&argv[1], &argv[0], (size_t)at * sizeof(*argv));
    argv[0] = word;
    return true;
}

/* The commands that may be abbreviated. They are only those that etcdctl has, so that decree's
 * additional commands cannot make an abbreviation ambiguous. */
static const char *const etcdctl_words[] = {
    "alarm",    "auth",        "check",    "compaction",  "completion", "defrag",
    "del",      "elect",       "endpoint", "get",         "help",       "lease",
    "lock",     "make-mirror", "member",   "move-leader", "put",        "role",
    "snapshot", "txn",         "user",     "version",     "watch",      NULL};

const char *subcommand_expand(const char *word)
{
    int index = command_word_find(etcdctl_words, word);

    return index >= 0 ? etcdctl_words[index] : word;
}

bool subcommand_move_forward(int argc, char **argv)
{
    return command_word_move_forward(etcdctl_words, argc, argv);
}

bool command_asks_for_help(const char *word)
{
    return strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0 || strcmp(word, "-?") == 0 ||
           strcmp(word, "--usage") == 0 || strcmp(word, "help") == 0;
}

static _Noreturn void complain_of_part(const char *command, const char *const *words,
                                       const char *word)
{
    command_error("decree %s: expected %s", command, words[0]);
    for (size_t i = 1; words[i] != NULL; i++)
        fprintf(stderr, "%s%s", words[i + 1] != NULL ? ", " : " or ", words[i]);
    if (word[0] != '\0')
        fprintf(stderr, ", not '%.*s'", (int)strcspn(word, "="), word);
    fprintf(stderr, "; see decree %s --help\n", command);
    exit(etcdctl_usual_status(EXIT_USAGE));
}

static int command_choose_word(const char *command, const char *const *words, const char *help,
                               int argc, char **argv)
{
    const char *word;
    int first, index;

    (void)command_word_move_forward(words, argc - 1, argv + 1);
    first = 1 + client_options_count(argc - 1, argv + 1);
    word = first < argc ? argv[first] : "";
    index = command_word_find(words, word);
    if (index >= 0) {
        argv[1] = (char *)(uintptr_t)words[index];
        return index;
    }
    if (!command_asks_for_help(word))
        complain_of_part(command, words, word);
    fputs(help, stdout);
    exit(EXIT_OK);
}

const void *command_choose_part(const char *command, const void *parts, size_t row_bytes,
                                const char *help, int argc, char **argv)
{
    const char *words[COMMAND_PARTS_MAX + 1] = {NULL}, *rows = parts, *name;

    for (size_t i = 0; (name = *(const char *const *)(const void *)&rows[i * row_bytes]) != NULL;
         i++) {
        const char *blank = strrchr(name, ' ');

        assert(i < COMMAND_PARTS_MAX);
        words[i] = blank != NULL ? blank + 1 : name;
    }
    return &rows[(size_t)command_choose_word(command, words, help, argc, argv) * row_bytes];
}

int command_run_part(const char *command, const struct command_part *parts, const char *help,
                     int argc, char **argv)
{
    const struct command_part *part = command_choose_part(command, parts, sizeof(*parts), help,
                                                          argc, argv);

    return part->run(argc - 1, argv + 1);
}
