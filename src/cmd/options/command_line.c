/* SPDX-License-Identifier: MIT */
/* command_line.c -- wraps argp: sets the exit status of its errors, and refuses invalid values. */
#include "command_line.h"

#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>

#include "commands.h"
#include "duration.h"
#include "go_flags.h"
#include "go_values.h"
#include "number.h"

/* The script's line that is being parsed, or NULL. Only the main thread parses. */
static const struct command_line_place *place;

/* Under the name etcdctl, argp writes its errors to this buffer, and they are printed with a
 * prefix when the process exits. argp has no hook that could add the prefix directly. */
static struct {
    FILE *stream;
    char *text;
    size_t size;
} caught;

static void command_line_print_caught(void)
{
    if (fclose(caught.stream) == 0 && caught.size > 0)
        command_error("%s", caught.text);
    free(caught.text);
}

void command_line_catch_errors(struct argp_state *state)
{
    if (!etcdctl_is_name())
        return;
    if (caught.stream == NULL) {
        caught.stream = open_memstream(&caught.text, &caught.size);
        if (caught.stream == NULL)
            return;
        atexit(command_line_print_caught);
    }
    state->err_stream = caught.stream;
}

static void command_line_report(const char *command, char *text)
{
    char where[160];

    for (char *at = text; *at != '\0'; at++)
        if (iscntrl((unsigned char)*at))
            *at = '?';
    if (place != NULL)
        snprintf(where, sizeof(where), "%s: line %u", place->command, place->line);
    else
        snprintf(where, sizeof(where), "%s", command);
    command_error("%s: %s\n", where, text);
}

static _Noreturn void command_line_exit(const struct argp *argp, char *command, int as_etcdctl)
{
    argp_help(argp, stderr, ARGP_HELP_SEE, command);
    if (as_etcdctl == COMMAND_LINE_BAD_FLAG)
        as_etcdctl = place != NULL ? place->bad_flag_status : EXIT_FAILED;
    exit(etcdctl_status(EXIT_USAGE, as_etcdctl));
}

_Noreturn void command_line_fail(const struct argp_state *state, int as_etcdctl, const char *format,
                                 ...)
{
    char text[512];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    command_line_report(state->name, text);
    command_line_exit(state->root_argp, state->name, as_etcdctl);
}

_Noreturn void command_line_surplus(const char *argument, const struct argp_state *state)
{
    command_line_fail(state, ETCDCTL_EXIT_ARGUMENTS,
                      "too many arguments: '%.60s'; a text with spaces needs quotes", argument);
}

static void command_line_parse_go(struct go_flags *flags, int argc, char **argv, void *input)
{
    /* Together with --help, argp adds hidden options, such as --program-name. A script's line has no
     * --help, so leave them out. Otherwise argp would refuse --p for --prev-kv as ambiguous. */
    unsigned how = flags->has_help ? 0 : ARGP_NO_HELP;

    if (!go_flags_rewrite(flags, argc, argv)) {
        command_line_report(argv[0], flags->problem);
        command_line_exit(flags->argp, argv[0], COMMAND_LINE_BAD_FLAG);
    }
    if (argp_parse(flags->argp, flags->argc, flags->argv, how, NULL, input) != 0)
        command_line_exit(flags->argp, argv[0], ETCDCTL_EXIT_ARGUMENTS);
    go_flags_release(flags);
}

void command_line_parse_at(const struct argp *argp, const struct command_line_place *at,
                           const char *command, int argc, char **argv, void *input)
{
    struct go_flags flags = {.argp = argp};

    argv[0] = (char *)(uintptr_t)command;
    place = at;
    command_line_parse_go(&flags, argc, argv, input);
    place = NULL;
}

void command_line_parse(const struct argp *argp, const char *command, int argc, char **argv,
                        void *input)
{
    command_line_parse_as(argp, 0, command, argc, argv, input);
}

void command_line_parse_as(const struct argp *argp, unsigned flags, const char *command, int argc,
                           char **argv, void *input)
{
    struct go_flags of_client = {
        .argp = argp, .has_help = true, .has_program = (flags & ARGP_IN_ORDER) != 0};

    assert(argc >= 1);
    argp_err_exit_status = etcdctl_status(EXIT_USAGE, ETCDCTL_EXIT_ARGUMENTS);
    argv[0] = (char *)(uintptr_t)command; /* argp takes the program's name from here */
    if (go_flags_words(argp, "--write-out") > 0)
        command_line_parse_go(&of_client, argc, argv, input);
    else
        argp_parse(argp, argc, argv, flags, NULL, input);
}

int64_t command_line_go_number(const char *text, const char *what, struct argp_state *state)
{
    int64_t number;

    if (!etcdctl_is_name() && go_digits_parse(text, 10, &number))
        return number;
    if (!go_number_parse(text, &number))
        command_line_fail(state, COMMAND_LINE_BAD_FLAG, "%s must be a number, not '%s'", what,
                          text);
    return number;
}

int64_t command_line_lease(const char *text, struct argp_state *state)
{
    int64_t lease;

    if (!go_digits_parse(text, 16, &lease))
        command_line_fail(state, ETCDCTL_EXIT_ARGUMENTS,
                          "a lease's ID must be hexadecimal, with up to 16 digits, not '%s'", text);
    return lease;
}

uint64_t command_line_number(const char *text, const char *what, uint64_t least, uint64_t most,
                             struct argp_state *state)
{
    uint64_t number = 0;

    if (number_parse(text, least, most, &number))
        return number;
    if (most == INT64_MAX)
        argp_error(state, "%s must be a number from %" PRIu64 ", not '%s'", what, least, text);
    else
        argp_error(state, "%s must be a number from %" PRIu64 " to %" PRIu64 ", not '%s'", what,
                   least, most, text);
    return 0;
}

uint64_t command_line_duration(const char *text, struct argp_state *state)
{
    uint64_t ms = 0;

    if (!duration_parse(text, &ms))
        argp_error(state, "'%s' is not a time such as 5s or 500ms; the longest is a day", text);
    return ms;
}

bool command_line_bool(const char *text, const char *what, struct argp_state *state)
{
    bool value = true;

    if (text != NULL && !go_bool_parse(text, &value))
        command_line_fail(state, COMMAND_LINE_BAD_FLAG, "%s must be true or false", what);
    return value;
}

static void command_line_set_field(const struct argp_option *option, const char *text,
                                   struct argp_state *state)
{
    void *field = (char *)state->input + option->key % FIELD_OFFSETS;
    char name[64];

    snprintf(name, sizeof(name), "--%s", option->name);
    switch ((enum field_type)(option->key / FIELD_OFFSETS)) {
    case FIELD_BOOL:
        *(bool *)field = command_line_bool(text, name, state);
        break;
    case FIELD_PROTOBUF_BOOL:
        *(int *)field = command_line_bool(text, name, state);
        break;
    case FIELD_TEXT:
        *(const char **)field = text;
        break;
    case FIELD_GO_NUMBER:
        *(int64_t *)field = command_line_go_number(text, name, state);
        break;
    }
}

error_t command_line_default(const struct argp_option *options, int key, const char *text,
                             struct argp_state *state)
{
    if (key == ARGP_KEY_INIT && state->child_inputs != NULL)
        state->child_inputs[0] = state->input;
    for (; options != NULL && (options->name != NULL || options->doc != NULL); options++) {
        if (options->key == key && key >= FIELD_OFFSETS) {
            command_line_set_field(options, text, state);
            return 0;
        }
    }
    return ARGP_ERR_UNKNOWN;
}
