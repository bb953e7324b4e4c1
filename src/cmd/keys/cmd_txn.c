/* SPDX-License-Identifier: MIT */
/* cmd_txn.c -- decree txn: compares, and what to do when they hold or not, from standard input. */
#include <argp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client_connection.h"
#include "client_options.h"
#include "command_line.h"
#include "commands.h"
#include "key_request.h"
#include "message_json.h"
#include "output.h"
#include "output_finish.h"
#include "text_lines.h"
#include "text_lookalike.h"
#include "txn_lines.h"

struct txn_arguments {
    struct client_settings settings;
    bool interactive;
};

static const struct argp_option options[] = {
    {"interactive", 'i', 0, 0, "Print a prompt before each part, and run at the third empty line",
     1},
    {0},
};

static const char doc[] =
    "Runs several requests as one transaction, if all conditions hold. Reads lines from standard input: compares, "
    "an empty line, the requests to run if all compares are true, an empty line, the requests to run otherwise. "
    "Prints SUCCESS if the first requests were run or FAILURE if the others were, and then their results.\v"
    "A compare is TARGET(\"KEY\") OP \"VALUE\". TARGET is value, version, create, mod or lease; OP is =, !=, < or "
    ">. A request is a put, get or del, with the arguments and options of those commands. A word with spaces needs "
    "quotes. Double quotes take Go's escapes, such as \\n and \\x00. A line that begins with # is a comment.\n"
    "\n"
    "Examples:\n"
    "  printf '%s\\n' 'mod(\"lock\") = \"0\"' '' 'put lock me' '' | decree txn\n"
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
    "Exit status: 0 SUCCESS or FAILURE was printed; 1 the server refused the transaction; 64 a line is wrong, or "
    "the command line; 69 no server answered.";

static error_t txn_parse_option(int key, char *argument, struct argp_state *state)
{
    struct txn_arguments *arguments = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        state->child_inputs[0] = &arguments->settings;
        return 0;
    case 'i':
        arguments->interactive = true;
        return 0;
    case ARGP_KEY_ARG:
        argp_error(state, "txn reads standard input and takes no arguments: '%s'", argument);
        return 0;
    default: /* argp has keys of its own */
        return ARGP_ERR_UNKNOWN;
    }
}

static void txn_print(const struct txn_arguments *arguments,
                      const Etcdserverpb__TxnResponse *response)
{
    if (arguments->settings.native && arguments->settings.format == OUTPUT_JSON) {
        message_json_print_native(stdout, &response->base);
        putchar('\n');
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

static int txn_ask(const struct txn_arguments *arguments, const Etcdserverpb__TxnRequest *request)
{
    Etcdserverpb__TxnResponse *response;
    struct client *client;
    enum grpc_status code;
    int status = client_connect(&arguments->settings, &client);

    if (status != EXIT_OK)
        return status;
    code = client_txn(client, request, &response);
    if (code == GRPC_OK) {
        txn_print(arguments, response);
        etcdserverpb__txn_response__free_unpacked(response, NULL);
        status = output_finish();
    } else {
        status = client_failure(client, code);
    }
    client_free(client);
    return status;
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
    return etcdctl_is_name()
               ? "the input ends early; each of the three parts needs an empty line after it"
               : NULL;
}

/* Text after the third part shows that a stray empty line has moved requests to the wrong part. */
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
    if (problem == NULL && !arguments->interactive && !isatty(STDIN_FILENO) && !etcdctl_is_name())
        problem = txn_read_rest(&lines);
    if (lines.problem[0] != '\0')
        problem = lines.problem;
    if (problem != NULL)
        fprintf(stderr, "decree txn: line %u: %s\n", lines.number, problem);
    text_lines_release(&lines);
    return problem == NULL ? EXIT_OK : etcdctl_status(EXIT_USAGE, ETCDCTL_EXIT_INPUT);
}

int cmd_txn(int argc, char **argv)
{
    static const struct argp argp = {
        options, txn_parse_option, NULL, doc, client_options_alone, NULL, NULL};
    struct txn_arguments arguments = {0};
    struct txn_lines *txn;
    int status;

    command_line_parse(&argp, "decree txn", argc, argv, &arguments);
    txn = txn_lines_new();
    if (txn == NULL) {
        fprintf(stderr, "decree txn: out of memory\n");
        return EXIT_FAILED;
    }
    status = txn_read(txn, &arguments);
    if (status == EXIT_OK)
        status = txn_ask(&arguments, &txn->request);
    txn_lines_free(txn);
    return status;
}
