/* SPDX-License-Identifier: MIT */
/* log_details.h -- splits the details of a log event, for sinks that need them one by one. Each has the form
 * key=value, and a value with spaces is in double quotes.
 */
#ifndef DECREE_BASE_LOG_DETAILS_H
#define DECREE_BASE_LOG_DETAILS_H

#include <stddef.h>

/* This is one key=value pair. Its pointers point into the string that log_detail_next() was
 * given. */
struct log_detail {
    const char *key, *value;
    size_t key_size, value_size; /* the value is without its quotes */
    bool has_value;              /* false: a word without '=' */
    bool is_quoted;
};

/* Parses the first key=value pair of `details`. Returns the rest of the string, or NULL if there is
 * no pair. */
const char *log_detail_next(const char *details, struct log_detail *ret_detail);

bool log_detail_is(const struct log_detail *detail, const char *key);

/* Returns the first pair with this key. If there is none, the value is empty and has_value is false. */
struct log_detail log_detail_find(const char *details, const char *key);

#endif
