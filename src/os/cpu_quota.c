/* SPDX-License-Identifier: MIT */
/* cpu_quota.c -- reads the CPU quota of this process; see cpu_quota.h. cgroup v2 has the quota
 * and its period in one file, and cgroup v1 in two files. A directory in the group's path that
 * does not exist is skipped, because a container may see its own group as the root. */
#include "cpu_quota.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Reads up to two numbers from the first line of a file. A number that is missing, or "max",
 * becomes 0. */
static void quota_read(const char *folder, const char *name, long long ret_numbers[2])
{
    char path[PATH_MAX + 32], line[64] = "", *next;
    FILE *file;

    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    file = fopen(path, "re");
    if (file != NULL && fgets(line, sizeof(line), file) == NULL)
        line[0] = '\0';
    if (file != NULL)
        (void)fclose(file);
    ret_numbers[0] = strtoll(line, &next, 10);
    ret_numbers[1] = strtoll(next, NULL, 10);
}

static uint64_t quota_of_folder(const char *folder, bool is_version_1)
{
    long long quota[2], period[2];

    quota_read(folder, is_version_1 ? "cpu.cfs_quota_us" : "cpu.max", quota);
    if (is_version_1) {
        quota_read(folder, "cpu.cfs_period_us", period);
        quota[1] = period[0];
    }
    return quota[0] > 0 && quota[1] > 0 ? (uint64_t)quota[0] * 100 / (uint64_t)quota[1]
                                        : UINT64_MAX;
}

static uint64_t quota_of_group(const char *root, const char *group, bool is_version_1)
{
    const char *mount = is_version_1 ? "/sys/fs/cgroup/cpu" : "/sys/fs/cgroup";
    size_t top = strlen(root) + strlen(mount);
    uint64_t lowest = UINT64_MAX;
    char folder[PATH_MAX], *end;

    if (snprintf(folder, sizeof(folder), "%s%s%s/", root, mount, group) >= (int)sizeof(folder))
        return lowest;
    while ((end = strrchr(folder + top, '/')) != NULL) {
        uint64_t percent;

        *end = '\0';
        percent = quota_of_folder(folder, is_version_1);
        lowest = percent < lowest ? percent : lowest;
    }
    return lowest;
}

/* Returns the CPU quota of the cgroup that a line of /proc/self/cgroup names. The line is
 * "NUMBER:CONTROLLERS:GROUP", and in cgroup v2 CONTROLLERS is empty. */
static uint64_t quota_of_line(const char *root, char *line)
{
    char *controllers, *name;

    (void)strsep(&line, ":");
    controllers = strsep(&line, ":");
    if (line == NULL)
        return UINT64_MAX;
    line[strcspn(line, "\n")] = '\0';
    if (controllers[0] == '\0')
        return quota_of_group(root, line, false);
    while ((name = strsep(&controllers, ",")) != NULL)
        if (strcmp(name, "cpu") == 0)
            return quota_of_group(root, line, true);
    return UINT64_MAX;
}

uint64_t cpu_quota_percent(const char *root)
{
    uint64_t lowest = UINT64_MAX;
    char line[PATH_MAX];
    FILE *groups;

    (void)snprintf(line, sizeof(line), "%s/proc/self/cgroup", root);
    groups = fopen(line, "re");
    if (groups == NULL)
        return lowest;
    while (fgets(line, sizeof(line), groups) != NULL) {
        uint64_t percent = quota_of_line(root, line);

        lowest = percent < lowest ? percent : lowest;
    }
    (void)fclose(groups);
    return lowest;
}

uint64_t cpu_waited_ms(void)
{
    FILE *file = fopen("/proc/thread-self/schedstat", "re");
    char line[96]; /* "RUN_NS WAITED_NS SLICES" */
    const char *waited;

    if (file == NULL)
        return 0;
    waited = fgets(line, sizeof(line), file) != NULL ? strchr(line, ' ') : NULL;
    (void)fclose(file);
    return waited != NULL ? strtoull(waited, NULL, 10) / 1000000 : 0;
}
