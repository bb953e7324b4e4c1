/* SPDX-License-Identifier: MIT */
/* key_request.c -- runs a put, get or del, and prints its answer; see key_request.h. */
#include "key_request.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client_connection.h"
#include "command_line.h"
#include "commands.h"

void key_request_set_range(struct key_request *request, struct argp_state *state,
                           ProtobufCBinaryData *ret_key, ProtobufCBinaryData *ret_end)
{
    if (!range_of(&request->range, ret_key, ret_end, &request->memory))
        argp_failure(state, EXIT_FAILED, 0, "out of memory");
}

static error_t key_command_parse_option(int key, char *, struct argp_state *state)
{
    struct key_command *command = state->input;
    const struct key_request *request = &command->request;

    if (key == ARGP_KEY_INIT) {
        state->child_inputs[0] = &command->request;
        state->child_inputs[1] = &command->settings;
    }
    if (key == ARGP_KEY_END && command->settings.format > OUTPUT_SIMPLE &&
        request->print_value_only)
        argp_error(state, "--print-value-only works with -w simple only");
    return ARGP_ERR_UNKNOWN;
}

void key_command_parse(struct key_command *command, const struct argp *argp, const char *name,
                       int argc, char **argv)
{
    const struct argp_child children[] = {
        {argp, 0, NULL, 0}, {&client_options_argp, 0, NULL, 0}, {0}};
    const struct argp whole = {.parser = key_command_parse_option, .children = children};

    command_line_parse(&whole, name, argc, argv, command);
}

void key_response_print(const Etcdserverpb__ResponseOp *response, bool hex)
{
    if (response->response_case == ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_PUT) {
        puts("OK");
        output_pair(response->response_put->prev_kv, hex);
    } else if (response->response_case == ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_RANGE) {
        for (size_t i = 0; i < response->response_range->n_kvs; i++)
            output_pair(response->response_range->kvs[i], hex);
    } else if (response->response_case ==
               ETCDSERVERPB__RESPONSE_OP__RESPONSE_RESPONSE_DELETE_RANGE) {
        printf("%" PRId64 "\n", response->response_delete_range->deleted);
        for (size_t i = 0; i < response->response_delete_range->n_prev_kvs; i++)
            output_pair(response->response_delete_range->prev_kvs[i], hex);
    }
}

static void key_command_print_simple(const struct key_command *command,
                                     const Etcdserverpb__ResponseOp *response)
{
    const struct key_request *request = &command->request;
    const Etcdserverpb__RangeResponse *range = response->response_range;
    bool is_get = request->op.request_case == ETCDSERVERPB__REQUEST_OP__REQUEST_REQUEST_RANGE;
    bool omits_values = is_get && request->get.keys_only &&
                        (command->settings.native || !etcdctl_is_name());

    if (omits_values && request->print_value_only && !request->get.count_only)
        return;
    if (is_get && request->get.count_only) {
        printf("%" PRId64 "\n", range->count);
    } else if (omits_values || request->print_value_only) {
        for (size_t i = 0; i < range->n_kvs; i++)
            output_bytes(omits_values ? &range->kvs[i]->key : &range->kvs[i]->value,
                         command->settings.hex);
    } else {
        key_response_print(response, command->settings.hex);
    }
}

/* Prints the response of a put, get or del. It wraps the response in a ResponseOp, so that it
 * can share code with `decree txn`. One assignment serves all three kinds: RequestOp and
 * ResponseOp number their cases alike, and all members of the union have the same address. */
static void key_command_print(const void *context, const ProtobufCMessage *message)
{
    const struct key_command *command = context;
    const Etcdserverpb__ResponseOp response = {
        .response_case = (Etcdserverpb__ResponseOp__ResponseCase)command->request.op.request_case,
        .response_put = (void *)(uintptr_t)message};

    if (!output_answer(command->settings.format, message))
        key_command_print_simple(command, &response);
}

int key_command_run(struct key_command *command)
{
    int status = client_ask(&command->settings, &command->request.op.request_put->base,
                            key_command_print, command);

    free(command->request.memory);
    return status;
}
