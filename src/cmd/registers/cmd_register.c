/* SPDX-License-Identifier: MIT */
/* cmd_register.c -- decree register set|get|cas|history|compact|del KEY ... */
#include <argp.h>
#include <inttypes.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client_task.h"
#include "command_line.h"
#include "command_words.h"
#include "commands.h"
#include "input.h"
#include "message_json.h"
#include "output.h"

struct register_arguments {
    struct client_task task; /* This field must be first; see client_task.h. */
    const char *key;
    const char *value; /* NULL or "-": on standard input */
    /* --ver was given, or `cas` was given its expected version. */
    bool has_version;
    uint64_t version;
    uint64_t from;
    uint32_t limit; /* 0: none */
    bool no_newline;
    ProtobufCBinaryData bytes; /* the value for `set` and `cas`, once it is read */
};

static bool wants_json(const struct client_task *task)
{
    return task->settings.format == OUTPUT_JSON;
}

/*
 * Works like client_task_check(). If the error concerns the register or its version, the text names
 * those as the user gave them.
 */
static bool succeeded(struct client_task *task, enum grpc_status code)
{
    const struct register_arguments *arguments = (const void *)task;

    if (code != GRPC_NOT_FOUND && code != GRPC_OUT_OF_RANGE && code != GRPC_ALREADY_EXISTS &&
        code != GRPC_DATA_LOSS)
        return client_task_check(task, code);
    fprintf(stderr, "%s: ", task->part->command);
    if (arguments->has_version)
        fprintf(stderr, "'%s' version %" PRIu64 ": ", arguments->key, arguments->version);
    else
        fprintf(stderr, "'%s': ", arguments->key);
    task->status = command_fail(EXIT_FAILED, "%s\n", client_error_text(task->client));
    return false;
}

/* ---- output ---- */

/* Prints {"version":N,"value":"..."}. Unlike in other messages, the version 0 is not left out. */
static void put_version_json(struct json_writer *json, const char *name,
                             const Decree__V1__RegisterVersion *version)
{
    json_begin_object(json, name);
    json_put_unsigned(json, "version", version->version);
    json_put_base64(json, "value", version->value.data, version->value.len);
    json_end_object(json);
}

static void print_set(const struct client_task *task, uint64_t version, uint32_t rounds)
{
    if (wants_json(task)) {
        struct json_writer json = json_line_begin_object();

        json_put_bool(&json, "succeeded", true);
        json_put_unsigned(&json, "version", version);
        json_put_unsigned(&json, "rounds", rounds);
        json_line_end_object(&json);
    } else {
        printf("version %" PRIu64 "\n", version);
    }
}

/* ---- the verbs ---- */

static void register_set(struct client_task *task)
{
    const struct register_arguments *arguments = (void *)task;
    Decree__V1__RegisterSetRequest request = DECREE__V1__REGISTER_SET_REQUEST__INIT;
    const Decree__V1__RegisterSetResponse *response;

    request.key = client_bytes(arguments->key);
    request.value = arguments->bytes;
    if (arguments->has_version) {
        request.named_case = DECREE__V1__REGISTER_SET_REQUEST__NAMED_VERSION;
        request.version = arguments->version;
    }
    if (!succeeded(task, client_register_set(task->client, &request, &task->response)))
        return;
    response = (const void *)task->response;
    print_set(task, response->version, response->rounds);
}

static void print_found(const struct client_task *task,
                        const Decree__V1__RegisterGetResponse *response)
{
    const struct register_arguments *arguments = (const void *)task;
    const ProtobufCBinaryData *value = &response->found->value;

    if (wants_json(task)) {
        struct json_writer json = json_line_begin_object();

        put_version_json(&json, "found", response->found);
        json_put_unsigned(&json, "latest", response->latest);
        json_put_unsigned(&json, "rounds", response->rounds);
        json_line_end_object(&json);
    } else if (!arguments->no_newline) {
        output_bytes(value, task->settings.hex);
    } else {
        output_bytes_open(value, task->settings.hex);
    }
}

static void register_get(struct client_task *task)
{
    const struct register_arguments *arguments = (void *)task;
    Decree__V1__RegisterGetRequest request = DECREE__V1__REGISTER_GET_REQUEST__INIT;
    const Decree__V1__RegisterGetResponse *response;

    request.key = client_bytes(arguments->key);
    if (arguments->has_version) {
        request.named_case = DECREE__V1__REGISTER_GET_REQUEST__NAMED_VERSION;
        request.version = arguments->version;
    }
    if (!succeeded(task, client_task_try(task, &request.base)))
        return;
    response = (const void *)task->response;
    if (response->found != NULL) {
        print_found(task, response);
    } else {
        fprintf(stderr, "decree register get: the server's answer has no value\n");
        task->status = EXIT_FAILED;
    }
}

/* Reports that the latest version is not the expected one. */
static int print_conflict(const struct client_task *task,
                          const Decree__V1__RegisterVersion *present)
{
    const struct register_arguments *arguments = (const void *)task;

    if (wants_json(task)) {
        struct json_writer json = json_line_begin_object();

        json_put_bool(&json, "succeeded", false);
        if (present == NULL)
            json_put_null(&json, "present");
        else
            put_version_json(&json, "present", present);
        json_line_end_object(&json);
    }
    fprintf(stderr, "%s: '%s' ", task->part->command, arguments->key);
    if (present == NULL)
        fprintf(stderr, "has no version yet");
    else
        fprintf(stderr, "has %" PRIu64 " as its latest version", present->version);
    if (arguments->has_version)
        fprintf(stderr, ", not %" PRIu64 ": nothing was set\n", arguments->version);
    else
        fprintf(stderr, ": nothing was set\n");
    return EXIT_FAILED;
}

static void compare_and_set(struct client_task *task)
{
    const struct register_arguments *arguments = (void *)task;
    Decree__V1__RegisterCompareAndSetRequest request =
        DECREE__V1__REGISTER_COMPARE_AND_SET_REQUEST__INIT;
    const Decree__V1__RegisterCompareAndSetResponse *response;

    request.key = client_bytes(arguments->key);
    request.value = arguments->bytes;
    if (arguments->has_version) {
        request.latest_case = DECREE__V1__REGISTER_COMPARE_AND_SET_REQUEST__LATEST_EXPECTED;
        request.expected = arguments->version;
    }
    if (!succeeded(task, client_task_try(task, &request.base)))
        return;
    response = (const void *)task->response;
    if (response->succeeded)
        print_set(task, response->version, response->rounds);
    else
        task->status = print_conflict(task, response->present);
}

/* Prints the versions in one answer to a history request. It advances *from, the next version to
 * ask for, and reduces *left, the number still wanted. */
static void print_page(const struct client_task *task,
                       const Decree__V1__RegisterHistoryResponse *page, uint64_t *from,
                       uint64_t *left, struct json_writer *json)
{
    for (size_t i = 0; *left > 0 && i < page->n_versions; i++) {
        const Decree__V1__RegisterVersion *version = page->versions[i];

        *from = version->version + 1;
        *left -= 1;
        if (wants_json(task)) {
            put_version_json(json, NULL, version);
        } else {
            printf("%" PRIu64 " ", version->version);
            output_bytes(&version->value, task->settings.hex);
        }
    }
}

/* Runs `decree register history`. It fetches page after page, until it has the latest version or as
 * many as the user wants. */
static void history(struct client_task *task)
{
    const struct register_arguments *arguments = (void *)task;
    Decree__V1__RegisterHistoryRequest request = DECREE__V1__REGISTER_HISTORY_REQUEST__INIT;
    const Decree__V1__RegisterHistoryResponse *page;
    uint64_t left = arguments->limit > 0 ? arguments->limit : UINT64_MAX;
    struct json_writer json = json_line_begin_object();
    bool more = true;

    request.key = client_bytes(arguments->key);
    request.from = arguments->from;
    json_begin_array(&json, "versions");
    while (more && left > 0) {
        if (!succeeded(task, client_task_try(task, &request.base)))
            goto out;
        page = (const void *)task->response;
        print_page(task, page, &request.from, &left, &json);
        more = page->n_versions > 0 && request.from <= page->latest;
    }
    json_end_array(&json);
    if (wants_json(task))
        json_line_end_object(&json);
out:
    byte_buffer_release(&json.text);
}

static void compact(struct client_task *task)
{
    const struct register_arguments *arguments = (void *)task;
    Decree__V1__RegisterCompactRequest request = DECREE__V1__REGISTER_COMPACT_REQUEST__INIT;

    request.key = client_bytes(arguments->key);
    request.version = arguments->version;
    if (succeeded(task, client_task_try(task, &request.base)))
        puts(wants_json(task) ? "{}" : "OK");
}

static void register_del(struct client_task *task)
{
    const struct register_arguments *arguments = (void *)task;
    Decree__V1__RegisterDeleteRequest request = DECREE__V1__REGISTER_DELETE_REQUEST__INIT;
    const Decree__V1__RegisterDeleteResponse *response;

    request.key = client_bytes(arguments->key);
    if (!succeeded(task, client_task_try(task, &request.base)))
        return;
    response = (const void *)task->response;
    if (wants_json(task)) {
        struct json_writer json = json_line_begin_object();

        json_put_bool(&json, "deleted", response->deleted);
        if (response->deleted)
            json_put_unsigned(&json, "version", response->version);
        json_line_end_object(&json);
    } else {
        puts(response->deleted ? "1" : "0");
    }
}

/* ---- the command line ---- */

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

/* Each subcommand ("verb") has a row with its names, arguments, options and help. */
static const struct client_part verbs[] = {
    {"decree register set", "KEY [VALUE|-]", register_set, 2, set_options,
     .doc =
         "Sets the next version of the register KEY, and prints its number. Two sets at the same time set different "
         "versions.\v"
         "If VALUE is - or missing, the value is read from standard input, byte for byte. Versions are numbered from 0. "
         "With --ver, the command fails (exit status 1) if that version already has another value.\n"
         "\n"
         "Examples:\n"
         "  decree register set color red\n"
         "  decree register set color blue --ver 7\n"
         "  decree register set photo - < photo.png"},
    {"decree register get", "KEY", register_get, 1, get_options,
     .doc = "Prints the latest value of the register KEY, or the value of one version.\v"
            "If the version does not exist or is compacted, the command fails (exit status 1).\n"
            "\n"
            "Examples:\n"
            "  decree register get color\n"
            "  decree register get color --ver 0\n"
            "  decree register get photo -n > photo.png"},
    {"decree register cas", "KEY EXPECTED [VALUE|-]", compare_and_set, 3, NULL,
     .doc =
         "Sets the next version of the register KEY if EXPECTED is the number of its latest version. If the register "
         "has no version, write the word none. Prints the number of the new version.\v"
         "If another version is the latest, nothing is set, and the exit status is 1.\n"
         "\n"
         "Examples:\n"
         "  decree register cas lock none me\n"
         "  decree register cas color 3 green"},
    {"decree register history", "KEY", history, 1, history_options,
     .doc =
         "Prints the stored versions of the register KEY, oldest first. Each line has the number and the value.\v"
         "Examples:\n"
         "  decree register history color\n"
         "  decree register history color --from 5 --limit 10 --json"},
    {"decree register compact", "KEY --ver N", compact, 1, compact_options,
     .doc =
         "Deletes the versions of the register KEY below N. The latest version always remains.\v"
         "To limit the number of versions of every register, see `decree serve --register-versions`.\n"
         "\n"
         "Examples:\n"
         "  decree register compact color --ver 5"},
    {"decree register del", "KEY", register_del, 1, NULL,
     .doc =
         "Deletes the register KEY with all its versions. Prints 1, or 0 if the register does not exist.\v"
         "The deletion takes the next version number, and later sets continue behind it. So an old number never "
         "matches in cas.\n"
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

static void register_take_word(struct register_arguments *arguments, char *word,
                               struct argp_state *state)
{
    unsigned number = state->arg_num;

    if (number >= arguments->task.part->word_count)
        argp_error(state, "too many arguments: '%s'; a value with spaces needs quotes", word);
    else if (number == 0)
        arguments->key = word;
    else if (arguments->task.part->run == compare_and_set && number == 1)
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
    else if (arguments->task.part->run == compare_and_set && state->arg_num < 2)
        argp_error(state, "the expected version is missing: its number, or none");
    else if (arguments->task.part->run == compact && !arguments->has_version)
        argp_error(state, "--ver is missing: the oldest version to keep");
    else if (arguments->task.settings.format > OUTPUT_JSON)
        argp_error(state, "the format of registers must be simple or json");
}

static error_t register_parse_option(int key, char *argument, struct argp_state *state)
{
    struct register_arguments *arguments = state->input;

    switch (key) {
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
    default:
        return command_line_default(NULL, key, argument, state);
    }
}

static const struct client_part *find_verb(const char *word)
{
    for (size_t i = 0; i < VERBS; i++)
        if (strcmp(strrchr(verbs[i].command, ' ') + 1, word) == 0)
            return &verbs[i];
    return NULL;
}

/* Parses the command line. The process exits after an error and after --help, as usual with
 * argp. */
static void register_parse(int argc, char **argv, struct register_arguments *ret_arguments)
{
    bool has_word = command_word_move_forward((const char *[]){NULL}, argc - 1, argv + 1);
    const struct client_part *verb = has_word ? find_verb(argv[1]) : NULL;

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
    *ret_arguments = (struct register_arguments){.task.part = verb};
    client_task_parse(&ret_arguments->task, register_parse_option, argc - 1, argv + 1);
}

int cmd_register(int argc, char **argv)
{
    struct register_arguments arguments;
    const struct client_part *verb;
    int status = EXIT_OK;

    register_parse(argc, argv, &arguments);
    verb = arguments.task.part;
    if (verb->run == register_set || verb->run == compare_and_set)
        status = input_value(arguments.value, verb->command, &arguments.bytes.data,
                             &arguments.bytes.len);
    if (status == EXIT_OK)
        status = client_task_run(&arguments.task, verb->run);
    free(arguments.bytes.data);
    return status;
}
