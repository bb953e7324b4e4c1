/* SPDX-License-Identifier: MIT */
/* command_hints.c -- suggests a command for an unknown word: a synonym, or else a similar
 * spelling. */
#include "command_hints.h"

#include <assert.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "commands.h"

#define WORD_BYTES_MAX 32u

/* This maps the command words of other programs to the equivalent command of decree. */
static const struct {
    const char *words, *command;
} meanings[] = {
    {" set write store insert add create update save-key ", "put"},
    {" read cat show fetch print ", "get"},
    {" ls list keys dir scan range ", "get '' --prefix"},
    {" rm remove delete unset erase ", "del"},
    {" transaction multi atomic ", "txn"},
    {" subscribe follow tail listen ", "watch"},
    {" start run server daemon node etcd ", "serve"},
    {" expire ttl grant ", "lease"},
    {" dump export save ", "snapshot save"},
    {" restore import load ", "snapshot restore"},
    {" mutex flock ", "lock"},
    {" election campaign ", "elect"},
    {" doctor why trouble problems debug diagnosis ", "diagnose"},
    {" df size space ", "du"},
    {" stats slow slowlog clients monitor htop ", "top"},
    {" history timeline logs ", "events"},
    {" health ping ", "endpoint health"},
    {" info stat leader ", "status"},
    {" members nodes peers cluster ", "member list"},
    {" useradd adduser ", "user add"},
    {" passwd password ", "user passwd"},
    {" acl permission permissions rbac ", "role"},
    {" login token authenticate ", "auth token"},
    {" connection connect ", "help connection"},
    {" purge compress ", "compact"},
    {" simulate simulator ", "sim"},
    {" example tutorial ", "demo"},
    {" man usage ", "help"},
};

static const char *find_by_meaning(const char *word)
{
    char wanted[WORD_BYTES_MAX + 3];

    snprintf(wanted, sizeof(wanted), " %s ", word);
    for (size_t i = 0; i < sizeof(meanings) / sizeof(meanings[0]); i++)
        if (strstr(meanings[i].words, wanted) != NULL)
            return meanings[i].command;
    return NULL;
}

static size_t smaller(size_t a, size_t b)
{
    return a < b ? a : b;
}

/*
 * Returns the edit distance: how many letters must be inserted, dropped, changed or swapped with
 * the next to turn one word into the other.
 */
static size_t count_mistakes(const char *a, const char *b)
{
    size_t count[WORD_BYTES_MAX + 1][WORD_BYTES_MAX + 1];
    size_t a_size = strlen(a), b_size = strlen(b);

    assert(a_size <= WORD_BYTES_MAX);
    assert(b_size <= WORD_BYTES_MAX);
    for (size_t i = 0; i <= a_size; i++) {
        for (size_t j = 0; j <= b_size; j++) {
            if (i == 0 || j == 0) {
                count[i][j] = i + j;
                continue;
            }
            count[i][j] = smaller(count[i - 1][j - 1] + (a[i - 1] != b[j - 1] ? 1 : 0),
                                  smaller(count[i - 1][j], count[i][j - 1]) + 1);
            if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                count[i][j] = smaller(count[i][j], count[i - 2][j - 2] + 1);
        }
    }
    return count[a_size][b_size];
}

/* Returns the command whose spelling is nearest to the word, or NULL. A short word resembles many
 * others, so it may have only one mistake. A longer one may have two. */
static const char *find_by_spelling(const char *word)
{
    size_t fewest = strlen(word) < 5 ? 2 : 3;
    const char *best = NULL;

    for (const struct subcommand *command = subcommands(); command->word != NULL; command++) {
        size_t mistakes = count_mistakes(word, command->word);

        if (mistakes < fewest) {
            best = command->word;
            fewest = mistakes;
        }
    }
    return best;
}

const char *command_hint_find(const char *word)
{
    const char *command;

    if (word[0] == '\0' || strlen(word) > WORD_BYTES_MAX)
        return NULL;
    command = find_by_meaning(word);
    return command != NULL ? command : find_by_spelling(word);
}

void command_hint_print(const char *word)
{
    const char *command = command_hint_find(word);
    char quote = command != NULL && strchr(command, '\'') != NULL ? '"' : '\'';

    /* The word is printed only up to "=", because a value may be a password. */
    command_error("decree: there is no %s '%.*s'", word[0] == '-' ? "option" : "command",
                  (int)strcspn(word, "="), word);
    if (word[0] == '-')
        fprintf(stderr, " before the command; `decree help` lists the commands\n");
    else if (command != NULL)
        fprintf(stderr, "; did you mean %c%s%c?\n", quote, command, quote);
    else
        fprintf(stderr, "; `decree help` lists them\n");
}
