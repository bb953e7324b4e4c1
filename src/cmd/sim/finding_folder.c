/* SPDX-License-Identifier: MIT */
/* finding_folder.c -- stores the files of failed runs; see finding_folder.h. */
#include "finding_folder.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <libgen.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "checksum.h"

#define GROUP_BYTES (FINDING_NAME_BYTES + 16u)
#define FOLDER_BYTES_MAX (PATH_MAX - NAME_MAX - 2)

static FILE *folder_open_draft(const char *folder, char draft[PATH_MAX])
{
    (void)snprintf(draft, PATH_MAX, "%s/.draft-%ld", folder, (long)getpid());
    return fopen(draft, "we");
}

/* Makes the folder and its parents. Returns how many are new, or a negative errno. */
static int folder_make(const char *folder)
{
    char path[PATH_MAX];
    const char *at = folder;
    int made = 0, error;

    do {
        at += strcspn(at, "/");
        at += strspn(at, "/");
        (void)snprintf(path, sizeof(path), "%.*s", (int)(at - folder), folder);
        error = mkdir(path, 0777) == 0 ? 0 : errno;
        made += error == 0;
    } while (*at != '\0');
    return error == 0 || error == EEXIST ? made : -error;
}

static void folder_unmake(const char *folder, int made)
{
    char path[PATH_MAX];

    (void)snprintf(path, sizeof(path), "%s", folder);
    for (char *last = path; made > 0 && rmdir(last) == 0; made--)
        last = dirname(last);
}

const char *finding_folder_check(const char *folder)
{
    char draft[PATH_MAX];
    const char *reason = NULL;
    FILE *file;
    int made;

    if (strlen(folder) > FOLDER_BYTES_MAX)
        return strerror(ENAMETOOLONG);
    made = folder_make(folder);
    if (made < 0)
        return strerror(-made);
    file = folder_open_draft(folder, draft);
    if (file == NULL) {
        reason = strerror(errno);
    } else {
        (void)fclose(file);
        (void)unlink(draft);
    }
    folder_unmake(folder, made);
    return reason;
}

static unsigned folder_short_hash(const char *text)
{
    return (unsigned)(checksum(text, strlen(text), 0) & 0xffffff);
}

/* Writes the part of a finding's file name that comes before the seed. */
static void folder_name_group(const struct finding *finding, char group[GROUP_BYTES])
{
    if (strcmp(finding->checker, FINDING_ASSERTION) == 0)
        (void)snprintf(group, GROUP_BYTES, "%s_%06x-", finding->checker,
                       folder_short_hash(finding->because));
    else
        (void)snprintf(group, GROUP_BYTES, "%s-", finding->checker);
    for (char *at = group; *at != '\0'; at++)
        if (*at == ' ' || *at == '/' || (*at == '-' && at[1] != '\0'))
            *at = '_';
}

static const char *folder_check_room(const char *folder, const char *group)
{
    DIR *directory = opendir(folder);
    uint64_t all = 0, alike = 0;

    if (directory == NULL)
        return strerror(errno);
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        all += entry->d_name[0] != '.';
        alike += strncmp(entry->d_name, group, strlen(group)) == 0;
    }
    (void)closedir(directory);
    if (alike >= FINDING_GROUP_FILES_MAX)
        return "the folder has enough findings like this one";
    return all >= FINDING_FOLDER_FILES_MAX ? "the folder has too many files" : NULL;
}

static const char *folder_write(const char *folder, const struct finding *finding, const char *path)
{
    char draft[PATH_MAX];
    FILE *file = folder_open_draft(folder, draft);
    int error = 0;

    if (file == NULL)
        return strerror(errno);
    finding_write(finding, file);
    if (fflush(file) != 0 || ferror(file) || fsync(fileno(file)) != 0)
        error = errno;
    if (fclose(file) != 0 && error == 0)
        error = errno;
    if (error == 0 && rename(draft, path) != 0)
        error = errno;
    if (error == 0)
        return NULL;
    (void)unlink(draft);
    return strerror(error);
}

const char *finding_folder_keep(const char *folder, const struct finding *finding,
                                char path[PATH_MAX])
{
    char group[GROUP_BYTES];
    const char *reason;
    int made;

    assert(strlen(folder) <= FOLDER_BYTES_MAX);
    folder_name_group(finding, group);
    (void)snprintf(path, PATH_MAX, "%s/%s%" PRIu64 "-%06x.txt", folder, group, finding->seed,
                   folder_short_hash(finding->options));
    made = folder_make(folder);
    if (made < 0)
        return strerror(-made);
    reason = access(path, F_OK) == 0 ? NULL : folder_check_room(folder, group);
    return reason != NULL ? reason : folder_write(folder, finding, path);
}
