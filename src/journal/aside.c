/* SPDX-License-Identifier: MIT */
/* aside.c -- sets files aside after damage by renaming them, and lists them; see aside.h. */
#include "aside.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "fs_util.h"

void aside_name(const struct aside *aside, char *name)
{
    snprintf(name, FS_NAME_MAX, "%s.%" PRIu64 ASIDE_ENDING, aside->original, aside->sequence);
}

static bool aside_parse(const char *name, struct aside *ret_aside)
{
    const char *end = strrchr(name, '.'), *dot = NULL;
    struct aside aside = {.sequence = 0};
    char again[FS_NAME_MAX];

    for (const char *at = name; end != NULL && at < end; at++)
        dot = *at == '.' ? at : dot;
    if (dot == NULL || (size_t)(dot - name) >= sizeof(aside.original))
        return false;
    memcpy(aside.original, name, (size_t)(dot - name));
    aside.sequence = strtoull(dot + 1, NULL, 10);
    aside_name(&aside, again);
    if (strcmp(name, again) != 0)
        return false;
    *ret_aside = aside;
    return true;
}

static int aside_note(void *context, const char *name)
{
    struct aside_list *list = context;
    struct aside aside;

    if (!aside_parse(name, &aside))
        return 0;
    if (!ARRAY_RESERVE(list->files, list->capacity, list->count + 1, 4))
        return -ENOMEM;
    list->files[list->count++] = aside;
    return 0;
}

static int aside_compare(const void *left, const void *right)
{
    const struct aside *a = left, *b = right;

    return (a->sequence > b->sequence) - (a->sequence < b->sequence);
}

int aside_find(const struct directory *directory, struct aside_list *ret_list)
{
    struct aside_list list = {.count = 0};
    int result = directory_list(directory, aside_note, &list);

    if (result != 0) {
        free(list.files);
        return result;
    }
    if (list.count > 1)
        qsort(list.files, list.count, sizeof(*list.files), aside_compare);
    *ret_list = list;
    return 0;
}

int aside_add(const struct directory *directory, const char *original)
{
    struct aside aside = {.sequence = 1};
    struct aside_list list;
    char name[FS_NAME_MAX];
    int result = aside_find(directory, &list);

    assert(strlen(original) < sizeof(aside.original));
    if (result != 0)
        return result;
    if (list.count > 0)
        aside.sequence = list.files[list.count - 1].sequence + 1;
    free(list.files);
    memcpy(aside.original, original, strlen(original) + 1);
    aside_name(&aside, name);
    return directory_rename(directory, original, name);
}

static int aside_keep(const struct directory *directory, const struct aside *aside)
{
    char name[FS_NAME_MAX], kept[FS_NAME_MAX];
    bool is_taken = true;
    int result;

    for (uint64_t number = aside->sequence; is_taken; number++) {
        snprintf(kept, sizeof(kept), "%s.%" PRIu64 KEPT_ENDING, aside->original, number);
        if ((result = directory_has(directory, kept, &is_taken)) != 0)
            return result;
    }
    aside_name(aside, name);
    return directory_rename(directory, name, kept);
}

int aside_keep_all(const struct directory *directory)
{
    struct aside_list list = {.count = 0};
    int result = aside_find(directory, &list);

    for (size_t i = list.count; result == 0 && i > 0; i--)
        result = aside_keep(directory, &list.files[i - 1]);
    free(list.files);
    return result;
}
