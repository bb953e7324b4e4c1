/* SPDX-License-Identifier: MIT */
/* cmd_put.c -- decree put KEY VALUE: writes a key. */
#include <stdlib.h>
#include <string.h>

#include "command_line.h"
#include "commands.h"
#include "input.h"
#include "key_request.h"

enum { OPTION_LEASE = 0x300 };

static const struct argp_option put_options[] = {
    {"prev-kv", FIELD_KEY(key_request, put.prev_kv), 0, 0, "Also print the previous value", 1},
    {"lease", OPTION_LEASE, "ID", 0,
     "Attach the key to this lease, which deletes it when it ends. The ID is hexadecimal", 1},
    {"ignore-value", FIELD_KEY(key_request, put.ignore_value), 0, 0,
     "Keep the current value; the key must exist", 1},
    {"ignore-lease", FIELD_KEY(key_request, put.ignore_lease), 0, 0,
     "Keep the current lease; the key must exist", 1},
    {0},
};

static const char put_doc[] =
    "Writes VALUE to KEY. Prints OK when a quorum of nodes has stored it on disk.\v"
    "If VALUE is - or missing, the value is read from standard input, byte for byte. Empty input is refused; "
    "\"\" as VALUE stores an empty value.\n"
    "\n"
    "Examples:\n"
    "  decree put city Paris\n"
    "  decree put photo - < photo.png\n"
    "  decree put -- -key-with-dash value\n"
    "  decree put worker/7 here --lease 0123456789abcdef\n"
    "  decree put worker/7 --ignore-value --lease 0\n"
    "  decree put city Rome --endpoints 10.0.0.1:2379,10.0.0.2:2379";

static void put_parse_argument(struct key_request *request, char *argument,
                               struct argp_state *state)
{
    const ProtobufCBinaryData bytes = {line_words_size(request->range.words, argument),
                                       (uint8_t *)argument};

    if (state->arg_num == 0)
        request->put.key = bytes;
    else if (state->arg_num == 1)
        request->put.value = bytes;
    else
        command_line_surplus(argument, state);
}

static void put_check(const struct key_request *request, struct argp_state *state)
{
    const Etcdserverpb__PutRequest *put = &request->put;

    if (put->key.data == NULL)
        command_line_fail(state, ETCDCTL_EXIT_ARGUMENTS, "the key is missing");
    if (put->key.len == 0)
        command_line_fail(state, EXIT_FAILED, "the key is empty");
    if (put->ignore_value && put->value.data != NULL)
        command_line_fail(state, ETCDCTL_EXIT_ARGUMENTS,
                          "--ignore-value cannot be combined with a value: '%s'",
                          (const char *)put->value.data);
    if (!put->ignore_value && put->value.data == NULL && request->range.words != NULL)
        command_line_fail(state, ETCDCTL_EXIT_ARGUMENTS, "put needs a key and a value");
    if (put->ignore_lease && put->lease != 0)
        command_line_fail(state, EXIT_FAILED, "--lease and --ignore-lease cannot be combined");
}

static error_t put_parse_option(int key, char *argument, struct argp_state *state)
{
    struct key_request *request = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        etcdserverpb__put_request__init(&request->put);
        request->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_PUT;
        request->op.request_put = &request->put;
        return 0;
    case OPTION_LEASE:
        request->put.lease = command_line_lease(argument, state);
        return 0;
    case ARGP_KEY_ARG:
        put_parse_argument(request, argument, state);
        return 0;
    case ARGP_KEY_END:
        put_check(request, state);
        return 0;
    default:
        return command_line_default(put_options, key, argument, state);
    }
}

const struct argp put_argp = {put_options, put_parse_option, "KEY [VALUE|-]", put_doc, NULL, NULL,
                              NULL};

static bool put_reads_input(const Etcdserverpb__PutRequest *put)
{
    if (put->value.data == NULL)
        return !put->ignore_value;
    return strcmp((const char *)put->value.data, "-") == 0 && !etcdctl_is_name();
}

static int put_read_value(struct key_request *request)
{
    ProtobufCBinaryData *value = &request->put.value;
    int status = input_value(NULL, "decree put", &value->data, &value->len);

    if (status == EXIT_OK)
        request->memory = value->data;
    return status;
}

int cmd_put(int argc, char **argv)
{
    struct key_command command = {0};
    int status = EXIT_OK;

    key_command_parse(&command, &put_argp, "decree put", argc, argv);
    if (put_reads_input(&command.request.put))
        status = put_read_value(&command.request);
    return status == EXIT_OK ? key_command_run(&command) : status;
}
