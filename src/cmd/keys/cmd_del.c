/* SPDX-License-Identifier: MIT */
/* cmd_del.c -- decree del KEY [RANGE_END]: deletes a key, or a range of keys. */
#include "command_line.h"
#include "commands.h"
#include "key_request.h"

enum { OPTION_RANGE = 0x300 };

static const struct argp_option del_options[] = {
    {"prev-kv", FIELD_KEY(key_request, del.prev_kv), 0, 0,
     "Also print the deleted keys and their values", 2},
    {"range", OPTION_RANGE, 0, 0, "No effect; etcdctl warns of a RANGE_END without it", 2},
    {0},
};

static const char del_doc[] =
    "Deletes KEY, or the keys from KEY up to RANGE_END, without RANGE_END itself. Prints the number of deleted "
    "keys.\v"
    "Examples:\n"
    "  decree del city\n"
    "  decree del user/ --prefix\n"
    "  decree del a c                               a, b and all between, but not c";

static error_t del_parse_option(int key, char *argument, struct argp_state *state)
{
    struct key_request *request = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        etcdserverpb__delete_range_request__init(&request->del);
        request->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
        request->op.request_delete_range = &request->del;
        state->child_inputs[0] = &request->range;
        return 0;
    case OPTION_RANGE:
        return 0;
    case ARGP_KEY_END:
        key_request_set_range(request, state, &request->del.key, &request->del.range_end);
        return 0;
    default:
        return command_line_default(del_options, key, argument, state);
    }
}

static const struct argp_child del_children[] = {{&range_argp, 0, NULL, 0}, {0}};
const struct argp del_argp = {
    del_options, del_parse_option, "KEY [RANGE_END]", del_doc, del_children, NULL, NULL};

int cmd_del(int argc, char **argv)
{
    struct key_command command = {0};

    key_command_parse(&command, &del_argp, "decree del", argc, argv);
    return key_command_run(&command);
}
