/* SPDX-License-Identifier: MIT */
/* log_details.h -- the details of a log event one by one, for sinks that need them so: key=value, values with
 * spaces in double quotes. */
#ifndef DECREE_NODE_LOG_DETAILS_H
#define DECREE_NODE_LOG_DETAILS_H

#include <stdbool.h>
#include <stddef.h>

struct log_detail { /* borrows from the details */
    const char *key, *value;
    size_t key_size, value_size; /* the value is without its quotes */
    bool has_value;              /* false: a word without '=' */
    bool is_quoted;
};

/* Reads the first of the details, and returns what follows it; NULL if there is none. */
const char *log_detail_next(const char *details, struct log_detail *ret_detail);

#endif
