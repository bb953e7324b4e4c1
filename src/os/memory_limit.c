/* SPDX-License-Identifier: MIT */
/* memory_limit.c -- finds how much memory this process may use; see memory_limit.h.
 *
 * /proc/self/cgroup names the process's group in each cgroup hierarchy. /proc/self/mountinfo
 * shows where each hierarchy is mounted, and which group is at the top of that mount. The top
 * matters because a container often sees only its own group. The usual directories below
 * /sys/fs/cgroup are always read too, because a sandbox may hide /proc.
 */
#include "memory_limit.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include <uv.h>

/* A 32-bit process can rely on only 2 GiB of its 4 GiB of addresses, because the kernel keeps 1 or
 * 2 GiB.
 */
#define ADDRESSES_OF_32_BITS (UINT64_C(2) << 30)

struct limit_search {
    const char *root;
    char groups[2][PATH_MAX]; /* the process's group in cgroup version 2, and in version 1 */
    struct memory_limit limit;
};

static void limit_lower(struct memory_limit *limit, uint64_t bytes, enum memory_source source)
{
    if (bytes == 0 || bytes >= limit->bytes)
        return;
    limit->bytes = bytes;
    limit->source = source;
}

static FILE *limit_open(struct memory_limit *limit, const char *folder, const char *name)
{
    char path[PATH_MAX];
    FILE *file;

    if (snprintf(path, sizeof(path), "%s/%s", folder, name) >= (int)sizeof(path))
        return NULL;
    file = fopen(path, "re");
    if (file == NULL && (errno == EMFILE || errno == ENFILE || errno == ENOMEM))
        limit->is_uncertain = true;
    return file;
}

/*
 * Returns the number on the first line that begins with the label. Returns 0 if there is none, or
 * if it is "max".
 */
static uint64_t limit_read(struct memory_limit *limit, const char *folder, const char *name,
                           const char *label)
{
    FILE *file = limit_open(limit, folder, name);
    uint64_t number = 0;
    char line[128];

    if (file == NULL)
        return 0;
    while (number == 0 && fgets(line, sizeof(line), file) != NULL)
        if (strncmp(line, label, strlen(label)) == 0)
            number = strtoull(line + strlen(label), NULL, 10);
    (void)fclose(file);
    return number;
}

static void limit_of_folder(struct memory_limit *limit, const char *folder, bool is_version_1)
{
    if (!is_version_1) {
        limit_lower(limit, limit_read(limit, folder, "memory.max", ""), MEMORY_CGROUP_V2_MAX);
        limit_lower(limit, limit_read(limit, folder, "memory.high", ""), MEMORY_CGROUP_V2_HIGH);
        return;
    }
    limit_lower(limit, limit_read(limit, folder, "memory.limit_in_bytes", ""), MEMORY_CGROUP_V1);
    /* hierarchical_memory_limit also covers the limits of parent cgroups that are not visible in
     * this mount. */
    limit_lower(limit, limit_read(limit, folder, "memory.stat", "hierarchical_memory_limit "),
                MEMORY_CGROUP_V1);
}

/* Reads the limits of the process's group and of its parents, up to the group `top`. That group
 * is mounted at the directory `place`. */
static void limit_of_mount(struct limit_search *search, const char *place, const char *top,
                           bool is_version_1)
{
    const char *group = search->groups[is_version_1];
    size_t skipped = strcmp(top, "/") == 0 ? 0 : strlen(top);
    size_t place_size = strlen(search->root) + strlen(place);
    char folder[PATH_MAX], *end;

    if (strncmp(group, top, skipped) != 0 || (group[skipped] != '/' && group[skipped] != '\0'))
        return;
    group += skipped;
    /* The group lies outside of this process's cgroup namespace. */
    if (strncmp(group, "/../", 4) == 0 || strcmp(group, "/..") == 0)
        return;
    if (snprintf(folder, sizeof(folder), "%s%s%s/", search->root, place, group) >=
        (int)sizeof(folder))
        return;
    while ((end = strrchr(folder + place_size, '/')) != NULL) {
        *end = '\0';
        limit_of_folder(&search->limit, folder, is_version_1);
    }
}

static bool limit_names_memory(char *list)
{
    const char *name;

    while ((name = strsep(&list, ",")) != NULL)
        if (strcmp(name, "memory") == 0)
            return true;
    return false;
}

/* Notes the cgroup that a line of /proc/self/cgroup names. The line is "NUMBER:CONTROLLERS:GROUP",
 * and in cgroup v2 CONTROLLERS is empty. */
static void limit_take_group(struct limit_search *search, char *line)
{
    char *controllers;
    bool is_version_1;

    (void)strsep(&line, ":");
    controllers = strsep(&line, ":");
    if (line == NULL)
        return;
    is_version_1 = controllers[0] != '\0';
    if (!is_version_1 || limit_names_memory(controllers))
        (void)snprintf(search->groups[is_version_1], PATH_MAX, "%s", line);
}

/* Undoes the kernel's escapes in a path, in place: \040 for a space, \134 for a backslash. */
static char *limit_unescape(char *path)
{
    char *to = path;

    for (const char *at = path; *at != '\0'; at++) {
        if (at[0] != '\\' || strspn(at + 1, "01234567") < 3) {
            *to++ = *at;
            continue;
        }
        *to++ = (char)((at[1] - '0') * 64 + (at[2] - '0') * 8 + (at[3] - '0'));
        at += 3;
    }
    *to = '\0';
    return path;
}

static void limit_keep_mount(struct memory_limit *limit, const char *place, const char *top,
                             bool is_version_1)
{
    size_t used = strlen(limit->mounts), room = sizeof(limit->mounts) - used;

    if (snprintf(limit->mounts + used, room, "%c %s %s ", is_version_1 ? '1' : '2', top, place) >=
        (int)room)
        limit->has_mounts = false;
}

static void limit_of_kept_mounts(struct limit_search *search, struct memory_limit earlier)
{
    memcpy(search->limit.mounts, earlier.mounts, sizeof(earlier.mounts));
    for (char *rest = earlier.mounts; *rest != '\0';) {
        bool is_version_1 = *strsep(&rest, " ") == '1';
        const char *top = limit_unescape(strsep(&rest, " "));

        limit_of_mount(search, limit_unescape(strsep(&rest, " ")), top, is_version_1);
    }
}

/* Reads the limits for a line of /proc/self/mountinfo, which is "ID PARENT DEVICE TOP PLACE OPTIONS
 * ... - TYPE SOURCE OPTIONS". */
static void limit_take_mount(struct limit_search *search, char *line)
{
    char *rest = strstr(line, " - "), *top = NULL, *place, *type;
    bool is_version_1;

    if (rest == NULL)
        return;
    *rest = '\0';
    rest += 3;
    for (int field = 0; field < 4; field++)
        top = strsep(&line, " ");
    place = strsep(&line, " ");
    type = strsep(&rest, " ");
    (void)strsep(&rest, " ");
    is_version_1 = strcmp(type, "cgroup") == 0 && limit_names_memory(rest);
    if (top == NULL || place == NULL || (!is_version_1 && strcmp(type, "cgroup2") != 0))
        return;
    limit_keep_mount(&search->limit, place, top, is_version_1);
    limit_of_mount(search, limit_unescape(place), limit_unescape(top), is_version_1);
}

static void limit_each_line(struct limit_search *search, const char *name,
                            void (*take)(struct limit_search *search, char *line))
{
    FILE *file = limit_open(&search->limit, search->root, name);
    char *line = NULL;
    size_t capacity = 0;

    if (file == NULL)
        return;
    while (getline(&line, &capacity, file) > 0) {
        line[strcspn(line, "\n")] = '\0';
        take(search, line);
    }
    free(line);
    (void)fclose(file);
}

/* Returns the process's RLIMIT_AS or RLIMIT_DATA. A bool selects between them, because the type
 * of the RLIMIT_ constants differs among C libraries. */
static uint64_t limit_of_resource(bool is_address_space)
{
    struct rlimit limit;
    int result = is_address_space ? getrlimit(RLIMIT_AS, &limit) : getrlimit(RLIMIT_DATA, &limit);

    return result != 0 || limit.rlim_cur == RLIM_INFINITY ? UINT64_MAX : (uint64_t)limit.rlim_cur;
}

struct memory_limit memory_limit_find(const char *root, uint64_t option_bytes)
{
    return memory_limit_renew(root, &(struct memory_limit){.option_bytes = option_bytes});
}

struct memory_limit memory_limit_renew(const char *root, const struct memory_limit *earlier)
{
    uint64_t option_bytes = earlier->option_bytes;
    struct limit_search search = {.root = root,
                                  .groups = {"/", "/"},
                                  .limit = {.bytes = UINT64_MAX,
                                            .source = MEMORY_MACHINE,
                                            .option_bytes = option_bytes,
                                            .has_mounts = true,
                                            .data_bytes = limit_of_resource(false),
                                            .address_bytes = limit_of_resource(true)}};

    assert(root != NULL);
    limit_lower(&search.limit, option_bytes, MEMORY_OPTION);
    limit_lower(&search.limit, uv_get_total_memory(), MEMORY_MACHINE);
    limit_each_line(&search, "proc/self/cgroup", limit_take_group);
    if (earlier->has_mounts && !earlier->is_uncertain)
        limit_of_kept_mounts(&search, *earlier);
    else
        limit_each_line(&search, "proc/self/mountinfo", limit_take_mount);
    limit_of_mount(&search, "/sys/fs/cgroup", "/", false);
    limit_of_mount(&search, "/sys/fs/cgroup/memory", "/", true);
    limit_lower(&search.limit, search.limit.data_bytes, MEMORY_RLIMIT_DATA);
    limit_lower(&search.limit, search.limit.address_bytes, MEMORY_RLIMIT_AS);
    if (sizeof(void *) == 4 && search.limit.address_bytes > ADDRESSES_OF_32_BITS) {
        search.limit.address_bytes = ADDRESSES_OF_32_BITS;
        limit_lower(&search.limit, ADDRESSES_OF_32_BITS, MEMORY_32_BITS);
    }
    return search.limit;
}

const char *memory_source_name(enum memory_source source)
{
    switch (source) {
    case MEMORY_MACHINE:
        return "machine";
    case MEMORY_CGROUP_V1:
        return "cgroup_v1";
    case MEMORY_CGROUP_V2_MAX:
        return "cgroup_v2_max";
    case MEMORY_CGROUP_V2_HIGH:
        return "cgroup_v2_high";
    case MEMORY_RLIMIT_DATA:
        return "rlimit_data";
    case MEMORY_RLIMIT_AS:
        return "rlimit_as";
    case MEMORY_OPTION:
        return "option";
    case MEMORY_32_BITS:
        return "32_bits";
    }
    return "unknown";
}
