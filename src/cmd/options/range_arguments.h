/* SPDX-License-Identifier: MIT */
/* range_arguments.h -- parses KEY [RANGE_END], --prefix and --from-key, which select the keys for
 * get, del and watch. */
#ifndef DECREE_CMD_RANGE_ARGUMENTS_H
#define DECREE_CMD_RANGE_ARGUMENTS_H

#include <argp.h>

#include <protobuf-c/protobuf-c.h>

#include "line_words.h"

struct range_arguments {
    const char *key, *end; /* as given; NULL: not given */
    bool prefix, from_key;
    /* A missing key is no error here, because the command handles that case. Set this before the
     * arguments are parsed. */
    bool may_lack_key;
    const struct line_words *words; /* the words of a script's line; NULL on the command line */
};

extern const struct argp range_argp;

/* Like range_argp, but its options also take a value, as in --prefix=true. Many guides to etcd use
 * that form. */
extern const struct argp range_with_values_argp;

/* Converts the arguments to a key and a range end for the API. ret_end may point into *ret_memory,
 * which the caller frees. Returns false when out of memory. */
bool range_of(const struct range_arguments *arguments, ProtobufCBinaryData *ret_key,
              ProtobufCBinaryData *ret_end, void **ret_memory);

#endif
