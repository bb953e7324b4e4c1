/* SPDX-License-Identifier: MIT */
/* short_text.c -- formats sizes, lists and checksums; see short_text.h. */
#include "short_text.h"

#include <assert.h>
#include <math.h>
#include <stdio.h>

void short_text_size(char *target, size_t target_bytes, double bytes)
{
    static const char *const units[] = {"B", "kB", "MB", "GB", "TB"};
    size_t unit = 0;

    while (bytes >= 1000 && unit + 1 < sizeof(units) / sizeof(units[0])) {
        bytes /= 1000;
        unit++;
    }
    bytes = round(bytes * 10) / 10; /* etcdctl rounds twice */
    snprintf(target, target_bytes, unit > 0 && bytes < 10 ? "%.1f %s" : "%.0f %s", bytes,
             units[unit]);
}

void short_text_list(char *target, size_t target_bytes, char *const *texts, size_t count)
{
    short_text_join(target, target_bytes, ",", texts, count);
}

void short_text_join(char *target, size_t target_bytes, const char *separator, char *const *texts,
                     size_t count)
{
    size_t used = 0;

    assert(target_bytes > 0);
    target[0] = '\0';
    for (size_t i = 0; i < count && used < target_bytes; i++)
        used += (size_t)snprintf(target + used, target_bytes - used, "%s%s", i > 0 ? separator : "",
                                 texts[i]);
}

void short_text_hex(char *target, const uint8_t *data, size_t size)
{
    target[0] = '\0';
    for (size_t i = 0; i < size; i++)
        snprintf(target + 2 * i, 3, "%02x", data[i]);
}
