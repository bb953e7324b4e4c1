/* SPDX-License-Identifier: MIT */
/* key_request.h -- parses a put, get or del, and prints its answer. `decree put`, `get`, `del` and
 * `txn` use it. */
#ifndef DECREE_CMD_KEY_REQUEST_H
#define DECREE_CMD_KEY_REQUEST_H

#include "client_options.h"
#include "range_arguments.h"

/* The struct is all zero at first. It points into itself, and into the parsed words. */
struct key_request {
    Etcdserverpb__RequestOp op;
    union {
        Etcdserverpb__PutRequest put;
        Etcdserverpb__RangeRequest get;
        Etcdserverpb__DeleteRangeRequest del;
    };
    struct range_arguments range;
    bool print_value_only, deletes_range, deletes_all;
    void *memory; /* the owner frees it */
};

/*
 * These parsers take a struct key_request as their input. A put without a value has NULL as its
 * data.
 */
extern const struct argp put_argp, get_argp, del_argp;

/* Converts the parsed range arguments into a key and an end. get_argp and del_argp call it. */
void key_request_set_range(struct key_request *request, struct argp_state *state,
                           ProtobufCBinaryData *ret_key, ProtobufCBinaryData *ret_end);

struct key_command {
    struct key_request request;
    struct client_settings settings;
};

/* Parses a command line with put_argp, get_argp or del_argp, and the common options. */
void key_command_parse(struct key_command *command, const struct argp *argp, const char *name,
                       int argc, char **argv);

/* Sends the request, prints the answer, and frees the request's memory. Returns the exit status. */
[[nodiscard]] int key_command_run(struct key_command *command);

/* Prints an answer in the simple format. */
void key_response_print(const Etcdserverpb__ResponseOp *response, bool hex);

#endif
