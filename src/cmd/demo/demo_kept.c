/* SPDX-License-Identifier: MIT */
/* demo_kept.c -- see demo_kept.h. */
#include "demo_kept.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "commands.h"
#include "pid_end.h"
#include "run_folder.h"

#define MARK "kept"

static bool demo_kept_join(char path[DEMO_PATH_BYTES], const char *folder, const char *name)
{
    int size = snprintf(path, DEMO_PATH_BYTES, "%s/%s", folder, name);

    return size > 0 && (size_t)size < DEMO_PATH_BYTES;
}

int demo_kept_mark(const struct demo_cluster *cluster)
{
    char path[DEMO_PATH_BYTES];
    int descriptor;

    if (!demo_kept_join(path, cluster->directory, MARK))
        return -ENAMETOOLONG;
    descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (descriptor < 0)
        return -errno;
    close(descriptor);
    return 0;
}

static bool is_kept(const char *folder)
{
    char path[DEMO_PATH_BYTES];
    struct stat status;

    return lstat(folder, &status) == 0 && S_ISDIR(status.st_mode) && status.st_uid == geteuid() &&
           demo_kept_join(path, folder, MARK) && access(path, F_OK) == 0;
}

static int stop_cluster(const char *folder)
{
    bool is_running = false;

    for (size_t i = 0; i < DEMO_NODES; i++) {
        char name[16], path[DEMO_PATH_BYTES];
        pid_t pid = 0;
        enum pid_end end;

        snprintf(name, sizeof(name), "n%zu.pid", i + 1);
        end = demo_kept_join(path, folder, name) ? pid_end_process(path, &pid) : PID_END_NO_FILE;
        if (end != PID_END_DOUBTFUL && end != PID_END_STUCK)
            continue;
        fprintf(stderr, "decree demo: pid %d is not stopped: %s\n", (int)pid,
                end == PID_END_STUCK ? "it does not end" : "nothing proves that it is a node");
        is_running = true;
    }
    if (is_running)
        return EXIT_FAILED;
    run_folder_remove(folder);
    printf("stopped the cluster of %s, and removed the folder\n", folder);
    return EXIT_OK;
}

int demo_kept_stop(void)
{
    const char *temporary = demo_cluster_root();
    DIR *directory = opendir(temporary);
    const struct dirent *entry;
    int status = EXIT_OK;
    size_t count = 0;

    while (directory != NULL && (entry = readdir(directory)) != NULL) {
        char folder[DEMO_PATH_BYTES];

        if (strncmp(entry->d_name, DEMO_FOLDER_PREFIX, strlen(DEMO_FOLDER_PREFIX)) != 0 ||
            !demo_kept_join(folder, temporary, entry->d_name) || !is_kept(folder))
            continue;
        count++;
        if (stop_cluster(folder) != EXIT_OK)
            status = EXIT_FAILED;
    }
    if (directory != NULL)
        closedir(directory);
    if (count == 0)
        printf("no cluster of `decree demo --keep` is left in %s\n", temporary);
    return status;
}
