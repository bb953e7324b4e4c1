/* SPDX-License-Identifier: MIT */
/* tls_list.h -- iterates over a comma-separated list. */
#ifndef DECREE_TLS_TLS_LIST_H
#define DECREE_TLS_TLS_LIST_H

#include <string.h>

/* The buffer for one entry is longer than any valid name, so a truncated entry matches nothing. */
#define TLS_ENTRY_BYTES 260u

/* Copies the next entry without the spaces around it, and advances *list, which may be NULL. Skips
 * empty entries. Returns false at the end. */
static inline bool tls_list_next(const char **list, char ret_entry[static TLS_ENTRY_BYTES])
{
    const char *start = *list == NULL ? "" : *list + strspn(*list, ", ");
    size_t size = strcspn(start, ",");

    *list = start + size;
    while (size > 0 && start[size - 1] == ' ')
        size--;
    if (size >= TLS_ENTRY_BYTES)
        size = TLS_ENTRY_BYTES - 1;
    memcpy(ret_entry, start, size);
    ret_entry[size] = '\0';
    return size > 0;
}

static inline bool tls_list_has(const char *list, const char *wanted)
{
    char entry[TLS_ENTRY_BYTES];

    while (tls_list_next(&list, entry))
        if (strcmp(entry, wanted) == 0)
            return true;
    return false;
}

#endif
