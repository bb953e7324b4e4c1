/* SPDX-License-Identifier: MIT */
/* range_arguments.c -- turns the user's key, end and options into a half-open range. */
#include "range_arguments.h"

#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "command_line.h"
#include "commands.h"
#include "text_lookalike.h"

enum { OPTION_FROM_KEY = 0x200 };

static const struct argp_option range_options[] = {
    {0, 0, 0, 0, "Which keys:", 1},
    {"prefix", 'p', 0, 0,
     "All keys that begin with KEY. To get or watch all keys, give an empty KEY", 1},
    {"from-key", OPTION_FROM_KEY, 0, 0, "All keys from KEY to the last", 1},
    {0},
};

static const struct argp_option options_with_values[] = {
    {0, 0, 0, 0, "Which keys:", 1},
    {"prefix", 'p', "BOOL", OPTION_ARG_OPTIONAL,
     "All keys that begin with KEY. To get or watch all keys, give an empty KEY", 1},
    {"from-key", OPTION_FROM_KEY, "BOOL", OPTION_ARG_OPTIONAL, "All keys from KEY to the last", 1},
    {0},
};

static void range_parse_argument(struct range_arguments *range, const char *argument,
                                 struct argp_state *state)
{
    if (range->key == NULL)
        range->key = argument;
    else if (range->end == NULL)
        range->end = argument;
    else
        command_line_surplus(argument, state);
}

/* Returns true if the word begins with a typographic dash, into which web pages often turn the
 * -- of an option. Such a word is refused as the end of a range, because that range would cover
 * nearly all keys. */
static bool range_is_typeset_option(const char *word)
{
    const struct text_lookalike *dash = text_lookalike_at(word);

    return dash != NULL && dash->plain == '-' &&
           strpbrk(word, "abcdefghijklmnopqrstuvwxyz") != NULL;
}

static void range_check(const struct range_arguments *range, struct argp_state *state)
{
    bool may_be_empty = range->prefix || range->from_key ||
                        (range->may_lack_key && range->end != NULL);

    if (range->key == NULL && !range->may_lack_key)
        command_line_fail(state, ETCDCTL_EXIT_ARGUMENTS, "the key is missing");
    if (range->end != NULL && (range->prefix || range->from_key))
        command_line_fail(
            state, ETCDCTL_EXIT_ARGUMENTS,
            "--prefix, --from-key and RANGE_END cannot be combined; '%s' was taken as the key, and '%s' as RANGE_END",
            range->key, range->end);
    if (range->prefix && range->from_key)
        command_line_fail(state, ETCDCTL_EXIT_ARGUMENTS,
                          "--prefix, --from-key and RANGE_END cannot be combined");
    if (range->key != NULL && line_words_size(range->words, range->key) == 0 && !may_be_empty)
        command_line_fail(state, EXIT_FAILED, "the key is empty");
    if (range->end != NULL && range_is_typeset_option(range->end))
        command_line_fail(state, ETCDCTL_EXIT_ARGUMENTS,
                          "'%s' begins with a typographic dash; an option begins with --",
                          range->end);
}

static error_t range_parse_option(int key, char *argument, struct argp_state *state)
{
    struct range_arguments *range = state->input;

    switch (key) {
    case 'p':
        range->prefix = command_line_bool(argument, "--prefix", state);
        return 0;
    case OPTION_FROM_KEY:
        range->from_key = command_line_bool(argument, "--from-key", state);
        return 0;
    case ARGP_KEY_ARG:
        range_parse_argument(range, argument, state);
        return 0;
    case ARGP_KEY_END:
        range_check(range, state);
        return 0;
    default: /* argp also passes special keys, such as ARGP_KEY_INIT */
        return ARGP_ERR_UNKNOWN;
    }
}

const struct argp range_argp = {.options = range_options, .parser = range_parse_option};
const struct argp range_with_values_argp = {.options = options_with_values,
                                            .parser = range_parse_option};

/*
 * Turns the prefix into the first key after all that begin with it, by raising its last byte that
 * is not 0xff. If there is no such byte, the range has no end, which the API writes as one zero
 * byte.
 */
static void end_of_prefix(uint8_t *prefix, size_t *size)
{
    while (*size > 0 && prefix[*size - 1] == 0xff)
        (*size)--;
    if (*size > 0) {
        prefix[*size - 1]++;
    } else {
        prefix[0] = 0;
        *size = 1;
    }
}

bool range_of(const struct range_arguments *arguments, ProtobufCBinaryData *ret_key,
              ProtobufCBinaryData *ret_end, void **ret_memory)
{
    static uint8_t zero = 0;
    size_t size = line_words_size(arguments->words, arguments->key);
    uint8_t *copy = malloc(size + 1);

    assert(arguments->key != NULL);
    if (copy == NULL)
        return false;
    memcpy(copy, arguments->key, size + 1);
    *ret_key = (ProtobufCBinaryData){.len = size, .data = (uint8_t *)(uintptr_t)arguments->key};
    *ret_end = (ProtobufCBinaryData){0};
    if (size == 0)
        *ret_key = (ProtobufCBinaryData){.len = 1, .data = &zero};
    if (arguments->end != NULL) {
        *ret_end = (ProtobufCBinaryData){.len = line_words_size(arguments->words, arguments->end),
                                         .data = (uint8_t *)(uintptr_t)arguments->end};
    } else if (arguments->from_key) {
        *ret_end = (ProtobufCBinaryData){.len = 1, .data = &zero};
    } else if (arguments->prefix) {
        end_of_prefix(copy, &size);
        *ret_end = (ProtobufCBinaryData){.len = size, .data = copy};
    }
    *ret_memory = copy;
    return true;
}
