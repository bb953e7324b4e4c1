/* SPDX-License-Identifier: MIT */
/* duration.c -- reads a duration in Go's syntax, as etcdctl does, or a bare number of seconds. */
#include "duration.h"

#include <assert.h>
#include <string.h>

#include "go_values.h"

#define DURATION_MS_MAX INT64_C(86400000)
#define SECOND_MS 1000
#define MS_NS 1000000

bool duration_parse(const char *text, uint64_t *ret_ms)
{
    int64_t number;

    assert(text != NULL);
    if (text[strspn(text, "0123456789")] == '\0') {
        if (!go_number_parse(text + strspn(text, "0"), &number) || number > DURATION_MS_MAX / 1000)
            return false;
        number *= SECOND_MS;
    } else {
        if (!go_duration_parse(text, &number))
            return false;
        number = number / MS_NS + (number % MS_NS > 0);
    }
    if (number <= 0 || number > DURATION_MS_MAX)
        return false;
    *ret_ms = (uint64_t)number;
    return true;
}
