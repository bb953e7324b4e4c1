/* SPDX-License-Identifier: MIT */
/* command_words.c -- see command_words.h. */
#include "command_words.h"

#include <assert.h>
#include <string.h>

#include "client_options.h"
#include "commands.h"
#include "go_flags.h"

#define PARTS_MAX 16u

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

/* Only these may be abbreviated, so that decree's further commands make no abbreviation ambiguous. */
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

static int complain_of_part(const char *command, const struct command_part *parts, const char *word)
{
    fprintf(stderr, "decree %s: expected %s", command, parts[0].word);
    for (size_t i = 1; parts[i].word != NULL; i++)
        fprintf(stderr, "%s%s", parts[i + 1].word != NULL ? ", " : " or ", parts[i].word);
    if (word[0] != '\0')
        fprintf(stderr, ", not '%.*s'", (int)strcspn(word, "="), word);
    fprintf(stderr, "; see decree %s --help\n", command);
    return EXIT_USAGE;
}

int command_run_part(const char *command, const struct command_part *parts, const char *help,
                     int argc, char **argv)
{
    const char *words[PARTS_MAX + 1] = {NULL}, *word;
    int first, index;

    for (size_t i = 0; parts[i].word != NULL; i++) {
        assert(i < PARTS_MAX);
        words[i] = parts[i].word;
    }
    (void)command_word_move_forward(words, argc - 1, argv + 1);
    first = 1 + client_options_count(argc - 1, argv + 1);
    word = first < argc ? argv[first] : "";
    index = command_word_find(words, word);
    if (index >= 0) {
        argv[1] = (char *)(uintptr_t)words[index];
        return parts[index].run(argc - 1, argv + 1);
    }
    if (!command_asks_for_help(word))
        return complain_of_part(command, parts, word);
    fputs(help, stdout);
    return EXIT_OK;
}
