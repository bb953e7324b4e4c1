/* SPDX-License-Identifier: MIT */
/* completion_words.c -- extracts words from help texts as argp prints them:
 *
 *     Usage: decree alarm [OPTION...] list|disarm       the words list and disarm
 *       or:  decree lease [OPTION...] revoke ID         the word revoke
 *       -l, --log-format=text|json   One line ...       the options -l and --log-format, what their
 *                              per event                value may be, and what they mean
 *
 * Each command prints its own help in a child process, because argp exits after --help.
 */
#include "completion_words.h"

#include <assert.h>
#include <errno.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client_options.h"
#include "commands.h"

#define LOWER "abcdefghijklmnopqrstuvwxyz"
#define LETTERS LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define OPTION_LETTERS LETTERS "0123456789-_"
#define OPTION_INDENT_MAX 8u
/* A line with at least this indentation continues an option's help. argp indents such lines by 29
 * columns. */
#define HELP_INDENT_MIN 20u

bool completion_word_is_path(const struct completion_word *word)
{
    return strcmp(word->argument, "FILE") == 0 || strcmp(word->argument, "DIR") == 0;
}

bool completion_word_is_choice(const struct completion_word *word)
{
    return strchr(word->argument, '|') != NULL;
}

static void completion_words_add(struct completion_words *words, const char *text, size_t size)
{
    struct completion_word *word = &words->items[words->count];

    if (size == 0 || size >= COMPLETION_WORD_BYTES || words->count == COMPLETION_WORDS_MAX)
        return;
    for (size_t i = 0; i < words->count; i++)
        if (strncmp(words->items[i].text, text, size) == 0 && words->items[i].text[size] == '\0')
            return;
    *word = (struct completion_word){0};
    memcpy(word->text, text, size);
    words->count++;
}

/* Adds the subcommands in a usage line. They follow "decree WORD" and "[OPTION...]", are in lower
 * case, and are separated by bars. */
static void read_usage(const char *line, struct completion_words *words)
{
    const char *at = strstr(line, "decree ");

    if (at == NULL)
        return;
    at += strlen("decree ");
    at += strcspn(at, " ");
    at += strspn(at, " ");
    if (strncmp(at, "[OPTION...] ", strlen("[OPTION...] ")) == 0)
        at += strlen("[OPTION...] ");
    for (;;) {
        size_t size = strspn(at, LOWER "-");

        if (at[0] == '-' || (at[size] != '\0' && at[size] != ' ' && at[size] != '|'))
            return;
        completion_words_add(words, at, size);
        if (at[size] != '|')
            return;
        at += size + 1;
    }
}

/* Stores the description of an option's value, such as FILE. `at` points to the '=' before it. The
 * description also applies to the option's short form, which comes earlier in the line. */
static void read_argument(const char *at, size_t size, struct completion_words *words, size_t first)
{
    bool more = size > 0 && at[size - 1] == ',';

    if (size < 2 || size > COMPLETION_WORD_BYTES)
        return;
    for (size_t i = first; i < words->count; i++)
        if (words->items[i].argument[0] == '\0')
            memcpy(words->items[i].argument, at + 1, size - 1 - more);
}

/* Adds the options in a line such as "-w, --write-out=FORMAT     text". */
static void read_option(const char *at, struct completion_words *words)
{
    size_t first = words->count;
    bool more = true;

    while (more && at[0] == '-') {
        size_t size = strspn(at, OPTION_LETTERS);

        if (at[1] == '-' || (size == 2 && strchr(LETTERS, at[1]) != NULL))
            completion_words_add(words, at, size);
        at += size;
        size = strcspn(at, " ");
        if (at[0] == '=')
            read_argument(at, size, words, first);
        more = size > 0 && at[size - 1] == ',';
        at += size;
        at += strspn(at, " ");
    }
    for (size_t i = first; i < words->count; i++)
        snprintf(words->items[i].help, COMPLETION_HELP_BYTES, "%s", at);
}

/* Appends a continuation line to the help text of the last option. */
static void read_more_help(const char *text, struct completion_words *words, size_t first)
{
    for (size_t i = first; i < words->count; i++) {
        size_t used = strlen(words->items[i].help);

        snprintf(words->items[i].help + used, COMPLETION_HELP_BYTES - used, "%s%s",
                 used > 0 ? " " : "", text);
    }
}

/* Shortens a help text to its first sentence, or to as many whole words as fit. */
static void cut_help(char *help)
{
    int depth = 0;

    if (strlen(help) + 1 == COMPLETION_HELP_BYTES && strrchr(help, ' ') != NULL)
        *strrchr(help, ' ') = '\0';
    for (char *at = help; *at != '\0'; at++) {
        depth += (*at == '(') - (*at == ')');
        if (depth == 0 && strchr(".;:", *at) != NULL && at[1] == ' ')
            *at = '\0';
        if (*at == '\0')
            break;
    }
}

static bool names_files(const char *usage)
{
    static const char *const names[] = {"FILE", "CONFIG", "SCRIPT", "COMMAND"};

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (strstr(usage, names[i]) != NULL)
            return true;
    return false;
}

void completion_words_read(char *help, struct completion_words *words)
{
    char *rest = help;
    bool usage = false;
    size_t start = words->count, option = words->count;

    assert(help != NULL);
    for (char *line = strsep(&rest, "\n"); line != NULL; line = strsep(&rest, "\n")) {
        size_t indent = strspn(line, " ");

        if (strncmp(line, "Usage:", strlen("Usage:")) == 0)
            usage = true;
        else if (strncmp(line + indent, "or: ", strlen("or: ")) != 0)
            usage = false;
        if (usage) {
            read_usage(line, words);
            words->files = words->files || names_files(line);
            option = words->count;
        } else if (indent <= OPTION_INDENT_MAX && indent > 0 && line[indent] == '-') {
            option = words->count;
            read_option(line + indent, words);
        } else if (indent >= HELP_INDENT_MIN) {
            read_more_help(line + indent, words, option);
        } else {
            option = words->count;
        }
    }
    for (size_t i = start; i < words->count; i++)
        cut_help(words->items[i].help);
}

static _Noreturn void completion_words_print_help(const struct subcommand *command,
                                                  const char *verb, int target)
{
    char *words[] = {(char *)(uintptr_t)command->word, NULL, NULL, NULL};
    int count = 1;

    if (verb != NULL)
        words[count++] = (char *)(uintptr_t)verb;
    words[count++] = (char *)(uintptr_t)(strcmp(command->word, "serve") == 0 ? "--help-all"
                                                                             : "--help");

    if (dup2(target, STDOUT_FILENO) < 0)
        _exit(EXIT_FAILED);
    close(target);
    exit(command->run(count, words));
}

/* Reads the descriptor to its end, and closes it. Returns a string that the caller frees, or NULL
 * after an error. */
static char *completion_words_read_all(int source)
{
    FILE *stream = fdopen(source, "r");
    char *text = NULL;
    size_t room = 0;

    if (stream == NULL) {
        close(source);
        return NULL;
    }
    if (getdelim(&text, &room, '\0', stream) < 0) {
        free(text);
        text = NULL;
    }
    fclose(stream);
    return text;
}

/* Adds the words of a help text. If the text refers to `decree help connection`, it adds the
 * options of that help too. */
static void completion_words_read_whole(char *help, struct completion_words *words)
{
    char *text = NULL;
    size_t size;
    FILE *stream = strstr(help, "decree help connection") != NULL ? open_memstream(&text, &size)
                                                                  : NULL;

    completion_words_read(help, words);
    if (stream == NULL)
        return;
    client_options_print_help(stream);
    if (fclose(stream) == 0)
        completion_words_read(text, words);
    free(text);
}

/* Adds the words in the help of a command, or of its subcommand `verb` if that is not NULL. */
static int add_help(const struct subcommand *command, const char *verb,
                    struct completion_words *words)
{
    int ends[2], outcome = 0;
    char *text;
    pid_t pid;

    fflush(stdout);
    if (pipe(ends) != 0 || (pid = fork()) < 0)
        return command_fail(EXIT_FAILED, "decree completion: %s\n", strerror(errno));
    if (pid == 0) {
        close(ends[0]);
        completion_words_print_help(command, verb, ends[1]);
    }
    close(ends[1]);
    text = completion_words_read_all(ends[0]);
    while (waitpid(pid, &outcome, 0) < 0 && errno == EINTR)
        ;
    if (text != NULL && outcome == 0)
        completion_words_read_whole(text, words);
    else
        fprintf(stderr, "decree completion: cannot read the help of %s\n", command->word);
    free(text);
    return text != NULL && outcome == 0 ? EXIT_OK : EXIT_FAILED;
}

static bool has_options(const struct completion_words *words)
{
    for (size_t i = 0; i < words->count; i++)
        if (words->items[i].text[0] == '-')
            return true;
    return false;
}

/* If a command's help lists only subcommands and no options, the options are taken from the helps
 * of those subcommands. */
int completion_words_of(const struct subcommand *command, struct completion_words *ret_words)
{
    int status;
    size_t verbs;

    ret_words->count = 0;
    ret_words->files = false;
    status = add_help(command, NULL, ret_words);
    verbs = ret_words->count;
    if (status != EXIT_OK || has_options(ret_words))
        return status;
    for (size_t i = 0; i < verbs && status == EXIT_OK; i++)
        status = add_help(command, ret_words->items[i].text, ret_words);
    return status;
}
