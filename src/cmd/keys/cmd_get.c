/* SPDX-License-Identifier: MIT */
/* cmd_get.c -- decree get KEY [RANGE_END]: reads a key, or a range of keys. */
#include <string.h>
#include <strings.h>

#include "command_line.h"
#include "commands.h"
#include "key_request.h"

enum { OPTION_ORDER = 0x300, OPTION_SORT_BY, OPTION_CONSISTENCY, OPTION_STREAM };

static const struct argp_option options[] = {
    {"limit", FIELD_KEY(key_request, get.limit), "N", 0, "Print at most N keys", 2},
    {"order", OPTION_ORDER, "ASCEND|DESCEND", 0, "Sort order (default ASCEND)", 2},
    {"sort-by", OPTION_SORT_BY, "KEY|VERSION|CREATE|MODIFY|VALUE", 0,
     "Sort by this property (default KEY)", 2},
    {"rev", FIELD_KEY(key_request, get.revision), "N", 0, "Read the store as it was at revision N",
     2},
    {"min-create-rev", FIELD_KEY(key_request, get.min_create_revision), "N", 0,
     "Only keys created at revision N or later", 2},
    {"max-create-rev", FIELD_KEY(key_request, get.max_create_revision), "N", 0,
     "Only keys created at revision N or earlier", 2},
    {"min-mod-rev", FIELD_KEY(key_request, get.min_mod_revision), "N", 0,
     "Only keys last changed at revision N or later", 2},
    {"max-mod-rev", FIELD_KEY(key_request, get.max_mod_revision), "N", 0,
     "Only keys last changed at revision N or earlier", 2},
    {"consistency", OPTION_CONSISTENCY, "l|s", 0,
     "l: linearizable (default), which includes every write acknowledged before; s: serializable, from one server "
     "alone, which is faster, but may be out of date",
     2},
    /* --stream has no effect on the output. It is accepted for scripts written for etcdctl 3.7. */
    {"stream", OPTION_STREAM, 0, OPTION_HIDDEN, NULL, 2},
    {0, 0, 0, 0, "Parts to print:", 3},
    {"keys-only", FIELD_KEY(key_request, get.keys_only), 0, 0, "Only the keys", 3},
    {"count-only", FIELD_KEY(key_request, get.count_only), 0, 0, "Only the number of keys", 3},
    {"print-value-only", FIELD_KEY(key_request, print_value_only), 0, 0, "Only the values", 3},
    {0},
};

static const char doc[] =
    "Prints KEY and its value, or the keys from KEY up to RANGE_END, without RANGE_END itself. Each key and each "
    "value is on a line, byte for byte. If no key is found, nothing is printed, and the exit status is 0.\v"
    "Examples:\n"
    "  decree get city\n"
    "  decree get user/ --prefix --limit 10\n"
    "  decree get user/ --prefix --sort-by MODIFY --order DESCEND --limit 1\n"
    "  decree get '' --prefix --count-only          the number of all keys\n"
    "  decree get photo --print-value-only | head -c -1 > photo.png\n"
    "  decree get city --consistency s              ask one server alone";

static Etcdserverpb__RangeRequest__SortOrder get_parse_order(const char *text,
                                                             struct argp_state *state)
{
    static const char *const words[] = {"", "ASCEND", "DESCEND"};

    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
        if (strcasecmp(text, words[i]) == 0)
            return (Etcdserverpb__RangeRequest__SortOrder)i;
    command_line_fail(state, ETCDCTL_EXIT_FEATURE, "--order must be ASCEND or DESCEND, not '%s'",
                      text);
}

static Etcdserverpb__RangeRequest__SortTarget get_parse_target(const char *text,
                                                               struct argp_state *state)
{
    static const char *const words[] = {"KEY", "VERSION", "CREATE", "MODIFY", "VALUE"};

    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
        if (text[0] == '\0' || strcasecmp(text, words[i]) == 0)
            return (Etcdserverpb__RangeRequest__SortTarget)i;
    command_line_fail(state, ETCDCTL_EXIT_FEATURE,
                      "--sort-by must be KEY, VERSION, CREATE, MODIFY or VALUE, not '%s'", text);
}

static bool get_is_serializable(const char *text, struct argp_state *state)
{
    if (strcmp(text, "l") != 0 && strcmp(text, "s") != 0)
        command_line_fail(state, ETCDCTL_EXIT_FEATURE, "--consistency must be l or s, not '%s'",
                          text);
    return text[0] == 's';
}

/* Makes the order ascending if only the sort target is given. Without an order, etcd would apply
 * the limit before it sorts. */
static void get_settle_order(Etcdserverpb__RangeRequest *get)
{
    if (get->sort_target != ETCDSERVERPB__RANGE_REQUEST__SORT_TARGET__KEY &&
        get->sort_order == ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__NONE)
        get->sort_order = ETCDSERVERPB__RANGE_REQUEST__SORT_ORDER__ASCEND;
}

static error_t get_parse_option(int key, char *argument, struct argp_state *state)
{
    struct key_request *request = state->input;

    switch (key) {
    case ARGP_KEY_INIT:
        etcdserverpb__range_request__init(&request->get);
        request->op.request_case = ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
        request->op.request_range = &request->get;
        state->child_inputs[0] = &request->range;
        return 0;
    case OPTION_ORDER:
        request->get.sort_order = get_parse_order(argument, state);
        return 0;
    case OPTION_SORT_BY:
        request->get.sort_target = get_parse_target(argument, state);
        return 0;
    case OPTION_CONSISTENCY:
        request->get.serializable = get_is_serializable(argument, state);
        return 0;
    case OPTION_STREAM:
        return 0;
    case ARGP_KEY_END:
        get_settle_order(&request->get);
        key_request_set_range(request, state, &request->get.key, &request->get.range_end);
        return 0;
    default:
        return command_line_default(options, key, argument, state);
    }
}

static const struct argp_child get_children[] = {{&range_argp, 0, NULL, 0}, {0}};
const struct argp get_argp = {options, get_parse_option, "KEY [RANGE_END]", doc, get_children, NULL,
                              NULL};

int cmd_get(int argc, char **argv)
{
    struct key_command command = {0};

    key_command_parse(&command, &get_argp, "decree get", argc, argv);
    return key_command_run(&command);
}
