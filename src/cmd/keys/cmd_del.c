/* SPDX-License-Identifier: MIT */
/* cmd_del.c -- decree del KEY [RANGE_END]: deletes a key, or a range of keys. */
#include "command_line.h"
#include "commands.h"
#include "key_request.h"

static const struct argp_option del_options[] = {
    {"prev-kv", FIELD_KEY(key_request, del.prev_kv), 0, 0,
     "Also print the deleted keys and their values", 2},
    {"range", FIELD_KEY(key_request, deletes_range), 0, 0,
     "All keys from KEY up to RANGE_END, without RANGE_END itself", 1},
    {"all", FIELD_KEY(key_request, deletes_all), 0, 0, "All keys of the store; takes no KEY", 1},
    {0},
};

static const char del_doc[] =
    "Deletes KEY, or the keys that an option selects. KEY cannot be empty. Prints the number of deleted keys.\v"
    "Examples:\n"
    "  decree del city\n"
    "  decree del user/ --prefix\n"
    "  decree del a c --range                       a, b and all between, but not c";

/* An unset variable gives an empty key, and a key with a blank gives two words. Neither slip may
 * delete more than the user meant. */
static void del_choose_keys(struct key_request *request, struct argp_state *state)
{
    struct range_arguments *range = &request->range;

    if (request->deletes_all && range->key != NULL)
        command_line_fail(state, ETCDCTL_EXIT_ARGUMENTS, "--all takes no key");
    if (request->deletes_all) {
        *range = (struct range_arguments){.key = "", .from_key = true};
        return;
    }
    if (range->key == NULL)
        command_line_fail(state, ETCDCTL_EXIT_ARGUMENTS, "the key is missing");
    if (line_words_size(range->words, range->key) == 0)
        command_line_fail(state, ETCDCTL_EXIT_ARGUMENTS,
                          "the key is empty; to delete all keys, use `del --all`");
    if (range->end != NULL && !request->deletes_range)
        command_line_fail(state, ETCDCTL_EXIT_ARGUMENTS,
                          "del takes one key; to delete all keys from '%s' up to '%s', add --range",
                          range->key, range->end);
}

static error_t del_parse_option(int key, char *argument, struct argp_state *state)
{
    struct key_request *request = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        etcdserverpb__delete_range_request__init(&request->del);
        request->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_DELETE_RANGE;
        request->op.request_delete_range = &request->del;
        state->child_inputs[0] = &request->range;
        request->range.may_lack_key = true;
        return 0;
    case ARGP_KEY_END:
        del_choose_keys(request, state);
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
