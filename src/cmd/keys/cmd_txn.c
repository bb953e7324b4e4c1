/* SPDX-License-Identifier: MIT */
/* cmd_txn.c -- decree txn: reads a transaction from standard input, and runs it. */
#include <argp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client_connection.h"
#include "client_options.h"
#include "command_line.h"
#include "command_words.h"
#include "commands.h"
#include "go_values.h"
#include "key_request.h"
#include "line_words.h"
#include "message_json.h"
#include "output.h"
#include "rpc.pb-c.h"
#include "text_lines.h"
#include "text_lookalike.h"

/* ---- a compare: TARGET("KEY") OP "VALUE" ---- */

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

/* Skips blanks. If `word` comes next, it skips that too, and returns true. */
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

/* Parses the value of a compare. All numeric fields of the compare's union share one address, so it
 * does not matter which one is set. */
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

/* Parses a line as a compare. The compare points into the line, which is changed. Returns NULL, or
 * the text of an error. */
static const char *txn_compare_read(Etcdserverpb__Compare *compare, char *line)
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

/* ---- a txn from lines: compares, and requests (key_request.h) ---- */

/* The limit for a transaction's lines. It is far above the 128 lines in each part that a server
 * accepts by default, because --max-txn-ops can allow more. */
#define TXN_LINES_MAX 65536u
#define TXN_BYTES_MAX ((size_t)64 * 1024 * 1024)

enum txn_part { TXN_COMPARES = 1, TXN_SUCCESS, TXN_FAILURE };

struct txn_lines {
    Etcdserverpb__TxnRequest request;
    Etcdserverpb__Compare *compares[TXN_LINES_MAX];
    Etcdserverpb__RequestOp *success[TXN_LINES_MAX], *failure[TXN_LINES_MAX];
    struct txn_line *last;
    size_t count, bytes;
};

struct txn_line {
    struct txn_line *previous;
    Etcdserverpb__Compare compare;
    struct key_request request;
    char text[];
};

/* Allocates an empty transaction. Returns NULL when out of memory. */
static struct txn_lines *txn_lines_new(void)
{
    struct txn_lines *txn = calloc(1, sizeof(*txn));

    if (txn == NULL)
        return NULL;
    etcdserverpb__txn_request__init(&txn->request);
    txn->request.compare = txn->compares;
    txn->request.success = txn->success;
    txn->request.failure = txn->failure;
    return txn;
}

static const char *txn_read_request(struct txn_line *line, unsigned number)
{
    static const char *const verbs[] = {"put", "get", "del", NULL};
    static const char *const commands[] = {"decree put", "decree get", "decree del"};
    static const struct argp *const parsers[] = {&put_argp, &get_argp, &del_argp};
    struct command_line_place place = {"decree txn", number, ETCDCTL_EXIT_INPUT};
    struct line_words words = {0};
    const char *problem = line_words_split(&words, line->text);
    int verb = words.count > 0 ? command_word_find(verbs, words.items[0]) : -1;

    if (problem != NULL)
        return problem;
    if (verb < 0)
        return "a request must be a put, get or del; compares come before the first empty line";
    if (words.count == 1)
        return "the key is missing";
    etcdserverpb__request_op__init(&line->request.op);
    line->request.range.words = &words;
    command_line_parse_at(parsers[verb], &place, commands[verb], words.count, words.items,
                          &line->request);
    line->request.range.words = NULL;
    return NULL;
}

/* Adds a copy of a line, which is not blank, to this part of the transaction. Returns NULL, or the
 * text of an error. Wrong options in a request end the process. */
static const char *txn_lines_add(struct txn_lines *txn, enum txn_part part, unsigned number,
                                 const char *text)
{
    size_t size = strlen(text);
    struct txn_line *line;

    txn->bytes += size;
    if (++txn->count > TXN_LINES_MAX || txn->bytes > TXN_BYTES_MAX)
        return "the transaction has more than 65536 lines or 64 MiB";
    line = calloc(1, sizeof(*line) + size + 1);
    if (line == NULL)
        return "out of memory";
    memcpy(line->text, text, size + 1);
    line->previous = txn->last;
    txn->last = line;
    if (part == TXN_COMPARES) {
        txn->compares[txn->request.n_compare++] = &line->compare;
        return txn_compare_read(&line->compare, line->text);
    }
    if (part == TXN_SUCCESS)
        txn->success[txn->request.n_success++] = &line->request.op;
    else
        txn->failure[txn->request.n_failure++] = &line->request.op;
    return txn_read_request(line, number);
}

static void txn_lines_free(struct txn_lines *txn)
{
    while (txn != NULL && txn->last != NULL) {
        struct txn_line *line = txn->last;

        txn->last = line->previous;
        free(line->request.memory);
        free(line);
    }
    free(txn);
}

/* ---- the command ---- */

struct txn_arguments {
    struct client_settings settings; /* This field must be first; see command_line_default(). */
    bool interactive;
};

static const struct argp_option txn_options[] = {
    {"interactive", 'i', 0, 0, "Print a prompt before each part, and run at the third empty line",
     1},
    {0},
};

static const char txn_doc[] =
    "Runs several requests as one transaction, if all conditions hold. Reads lines from standard input: compares, "
    "the requests to run if all compares are true, and the requests to run otherwise. An empty line ends each of "
    "these three parts, also the last, so that a text that was cut off does not run. "
    "Prints SUCCESS if the first requests were run or FAILURE if the others were, and then their results.\v"
    "A compare is TARGET(\"KEY\") OP \"VALUE\". TARGET is value, version, create, mod or lease; OP is =, !=, < or "
    ">. A request is a put, get or del, with the arguments and options of those commands. A word with spaces needs "
    "quotes. Double quotes take Go's escapes, such as \\n and \\x00. A line that begins with # is a comment.\n"
    "\n"
    "Examples:\n"
    "  printf '%s\\n' 'mod(\"lock\") = \"0\"' '' 'put lock me' '' '' | decree txn\n"
    "  decree txn --json < change.txt\n"
    "\n"
    "  $ cat change.txt\n"
    "  value(\"city\") = \"Paris\"\n"
    "  version(\"city\") > \"0\"\n"
    "\n"
    "  put city Rome\n"
    "  put \"old city\" \"Paris, France\"\n"
    "\n"
    "  get city\n"
    "\n"
    "  # the end, after the third empty line\n"
    "\n"
    "Exit status: 0 SUCCESS or FAILURE was printed; 1 the server refused the transaction; 64 a line is wrong, or "
    "the command line; 69 no server answered.";

static error_t txn_parse_option(int key, char *argument, struct argp_state *state)
{
    struct txn_arguments *arguments = state->input;

    switch (key) {
    case 'i':
        arguments->interactive = true;
        return 0;
    case ARGP_KEY_ARG:
        argp_error(state, "txn reads standard input and takes no arguments: '%s'", argument);
        return 0;
    default:
        return command_line_default(NULL, key, argument, state);
    }
}

static void txn_print(const void *context, const ProtobufCMessage *message)
{
    const struct txn_arguments *arguments = context;
    const Etcdserverpb__TxnResponse *response = (const void *)message;

    if (arguments->settings.native && arguments->settings.format == OUTPUT_JSON) {
        struct json_writer json = json_line_begin();

        message_json_put_native(&json, &response->base);
        json_line_end(&json);
        return;
    }
    if (output_answer(arguments->settings.format, &response->base))
        return;
    puts(response->succeeded ? "SUCCESS" : "FAILURE");
    for (size_t i = 0; i < response->n_responses; i++) {
        putchar('\n');
        key_response_print(response->responses[i], arguments->settings.hex);
    }
}

/* Returns the next line that is not a comment, without blanks around it; or NULL. */
static const char *txn_next_line(struct text_lines *lines)
{
    for (char *line = text_lines_next(lines); line != NULL; line = text_lines_next(lines)) {
        line[text_trimmed_size(line, strlen(line))] = '\0';
        if (*text_skip_blanks(line) != '#')
            return text_skip_blanks(line);
    }
    return NULL;
}

static void txn_prompt(enum txn_part part, const struct txn_arguments *arguments)
{
    static const char *const prompts[] = {[TXN_COMPARES] = "compares:",
                                          [TXN_SUCCESS] = "success requests (get, put, del):",
                                          [TXN_FAILURE] = "failure requests (get, put, del):"};

    if (arguments->interactive || isatty(STDIN_FILENO))
        fprintf(arguments->interactive && !arguments->settings.native ? stdout : stderr, "%s\n",
                prompts[part]);
    fflush(stdout);
}

static const char *txn_read_part(struct txn_lines *txn, enum txn_part part,
                                 struct text_lines *lines)
{
    for (const char *line = txn_next_line(lines); line != NULL; line = txn_next_line(lines)) {
        const char *problem;

        if (line[0] == '\0')
            return NULL;
        line_words_warn("decree txn", lines->number, line);
        problem = txn_lines_add(txn, part, lines->number, line);
        if (problem != NULL)
            return problem;
    }
    return "the input ends early, so nothing was done; each of the three parts needs an empty line after it";
}

/* Checks that no text follows the third and last part of the transaction, which has the requests
 * for a failed compare. Empty lines separate the parts. So further text means that a stray empty
 * line has shifted requests into the wrong part. */
static const char *txn_read_rest(struct text_lines *lines)
{
    for (const char *line = txn_next_line(lines); line != NULL; line = txn_next_line(lines))
        if (line[0] != '\0')
            return "unexpected text after the third part; each empty line ends a part";
    return NULL;
}

static int txn_read(struct txn_lines *txn, const struct txn_arguments *arguments)
{
    struct text_lines lines = {.descriptor = STDIN_FILENO, .line_bytes_max = TXN_BYTES_MAX};
    const char *problem = NULL;

    for (enum txn_part part = TXN_COMPARES; part <= TXN_FAILURE && problem == NULL; part++) {
        txn_prompt(part, arguments);
        problem = txn_read_part(txn, part, &lines);
    }
    if (problem == NULL && !arguments->interactive && !isatty(STDIN_FILENO))
        problem = txn_read_rest(&lines);
    if (lines.problem[0] != '\0')
        problem = lines.problem;
    if (problem != NULL)
        command_error("decree txn: line %u: %s\n", lines.number, problem);
    text_lines_release(&lines);
    return problem == NULL ? EXIT_OK : etcdctl_status(EXIT_USAGE, ETCDCTL_EXIT_INPUT);
}

int cmd_txn(int argc, char **argv)
{
    static const struct argp argp = {
        txn_options, txn_parse_option, NULL, txn_doc, client_options_alone, NULL, NULL};
    struct txn_arguments arguments = {0};
    struct txn_lines *txn;
    int status;

    command_line_parse(&argp, "decree txn", argc, argv, &arguments);
    txn = txn_lines_new();
    if (txn == NULL)
        return command_fail(EXIT_FAILED, "decree txn: out of memory\n");
    status = txn_read(txn, &arguments);
    if (status == EXIT_OK)
        status = client_ask(&arguments.settings, &txn->request.base, txn_print, &arguments);
    txn_lines_free(txn);
    return status;
}
