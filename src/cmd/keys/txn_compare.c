/* SPDX-License-Identifier: MIT */
/* txn_compare.c -- see txn_compare.h. */
#include "txn_compare.h"

#include <string.h>

#include "go_values.h"
#include "line_words.h"

#define BLANKS " \t"
#define SHAPE \
    "a compare looks like mod(\"key\") > \"0\", and an empty line comes before the requests"
#define TARGET(target, member) \
    ETCDSERVERPB__COMPARE__COMPARE_TARGET__##target, ETCDSERVERPB__COMPARE__TARGET_UNION_##member

static const struct {
    const char *word, *short_word;
    Etcdserverpb__Compare__CompareTarget target;
    Etcdserverpb__Compare__TargetUnionCase member;
} targets[] = {
    {"version", "ver", TARGET(VERSION, VERSION)}, {"create", "c", TARGET(CREATE, CREATE_REVISION)},
    {"mod", "m", TARGET(MOD, MOD_REVISION)},      {"value", "val", TARGET(VALUE, VALUE)},
    {"lease", "lease", TARGET(LEASE, LEASE)},
};

static bool compare_is_quote(char letter)
{
    return letter == '"' || letter == '\'' || letter == '`';
}

/* Skips blanks and the word, if it comes next. */
static bool compare_skip(char **at, const char *word)
{
    *at += strspn(*at, BLANKS);
    if (strncmp(*at, word, strlen(word)) != 0)
        return false;
    *at += strlen(word);
    *at += strspn(*at, BLANKS);
    return true;
}

static const char *compare_read_target(Etcdserverpb__Compare *compare, char **at)
{
    if (strchr(*at, '(') == NULL)
        return SHAPE;
    for (size_t i = 0; i < sizeof(targets) / sizeof(targets[0]); i++) {
        if (!compare_skip(at, targets[i].word) && !compare_skip(at, targets[i].short_word))
            continue;
        if (!compare_skip(at, "("))
            break;
        compare->target = targets[i].target;
        compare->target_union_case = targets[i].member;
        return NULL;
    }
    return "a compare begins with value, version, create, mod or lease";
}

static const char *compare_read_key(Etcdserverpb__Compare *compare, char **at)
{
    const char *problem;

    compare->key.data = (uint8_t *)*at;
    problem = compare_is_quote(**at) ? line_words_unquote(at, &compare->key.len) : SHAPE;
    return problem != NULL || compare_skip(at, ")") ? problem : "a ) is missing after the key";
}

static const char *compare_read_result(Etcdserverpb__Compare *compare, char **at)
{
    static const char *const words[] = {"=", ">", "<", "!="}; /* in the order of the API */
    size_t size = strcspn(*at, BLANKS "\"'`");

    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (strlen(words[i]) == size && compare_skip(at, words[i])) {
            compare->result = (Etcdserverpb__Compare__CompareResult)i;
            return NULL;
        }
    }
    return "a compare needs =, !=, < or >, and then a space";
}

/* All numbers of the union are at one place. */
static const char *compare_set_value(Etcdserverpb__Compare *compare, char *word, size_t size)
{
    bool is_lease = compare->target == ETCDSERVERPB__COMPARE__COMPARE_TARGET__LEASE;

    if (compare->target == ETCDSERVERPB__COMPARE__COMPARE_TARGET__VALUE) {
        compare->value = (ProtobufCBinaryData){size, (uint8_t *)word};
        return NULL;
    }
    word[size] = '\0';
    if (strlen(word) != size)
        return "a number cannot have a zero byte";
    (void)compare_skip(&word, is_lease ? "0x" : "");
    if (go_digits_parse(word, is_lease ? 16 : 10, &compare->version))
        return NULL;
    return is_lease ? "expected a lease's ID in hexadecimal"
                    : "expected a number after the operator";
}

static const char *compare_read_value(Etcdserverpb__Compare *compare, char *word)
{
    size_t size = strcspn(word, BLANKS);
    const char *problem = size == 0 ? SHAPE : NULL;
    char *rest = word;

    if (compare_is_quote(*word))
        problem = line_words_unquote(&rest, &size);
    else
        rest += size;
    if (problem != NULL)
        return problem;
    if (!compare_skip(&rest, "#") && *rest != '\0')
        return "unexpected text after the value; each compare needs its own line";
    return compare_set_value(compare, word, size);
}

const char *txn_compare_read(Etcdserverpb__Compare *compare, char *line)
{
    const char *problem;

    etcdserverpb__compare__init(compare);
    problem = compare_read_target(compare, &line);
    if (problem == NULL)
        problem = compare_read_key(compare, &line);
    if (problem == NULL)
        problem = compare_read_result(compare, &line);
    return problem != NULL ? problem : compare_read_value(compare, line);
}
