/* SPDX-License-Identifier: MIT */
/* forced_start.c -- refuses flags that are left over from the last start; see forced_start.h. */
#include "forced_start.h"

#include <stdlib.h>

#include "data_folder.h"
#include "directory.h"
#include "start.h"

#define FORCED_NAME "forced"
#define RESET_NAME "root-reset"

struct folder_cluster {
    uint64_t identity;
    uint32_t count;
};

/* Returns all zeros if the folder does not know its members. */
static struct folder_cluster forced_start_cluster(const char *folder)
{
    struct member_metadata metadata;
    struct store_error ignored;

    if (start_read_metadata(fs_system(), folder, &metadata, &ignored) != 0)
        return (struct folder_cluster){};
    return (struct folder_cluster){metadata.roster.identity, metadata.roster.count};
}

/* The flag is left over if the last start had it too, has made this cluster, and others have joined. */
int forced_start_check(const char *folder, char *error_text)
{
    struct store_error failure = {};
    const struct directory directory = {fs_system(), folder, &failure};
    struct folder_cluster now = forced_start_cluster(folder);
    struct reader reader;
    uint64_t before;
    uint8_t *data;
    size_t size;
    int error;

    if (!data_folder_has_data(folder))
        return sentence_fail(
            error_text, DECREE_IDENTITY,
            "--force-new-cluster finds no data in %.1000s, so the new cluster would be empty; check the path and "
            "its mount. To begin an empty store, remove the flag",
            folder);
    if (now.count < 2 || !data_folder_has_file(folder, FORCED_NAME))
        return 0;
    error = directory_read(&directory, FORCED_NAME, sizeof(before), &data, &size);
    if (error != 0)
        return sentence_fail(error_text, error, "%s", failure.text);
    reader_init(&reader, data, size);
    before = read_u64(&reader);
    free(data);
    if (before == now.identity)
        return 0;
    return sentence_fail(
        error_text, DECREE_IDENTITY,
        "--force-new-cluster is still set from the last start, and would split the cluster that others have "
        "joined since; remove the flag. To recover once more, delete %.1000s/" FORCED_NAME " first",
        folder);
}

int forced_start_check_reset(const char *folder, char *error_text)
{
    if (!data_folder_has_file(folder, RESET_NAME))
        return 0;
    return sentence_fail(
        error_text, DECREE_IDENTITY,
        "--reset-root-password is still set from the last start, and would undo any later change of root's "
        "password; remove the flag. To reset it once more, delete %.1000s/" RESET_NAME " first",
        folder);
}

void forced_start_record_reset(const char *folder)
{
    static const char text[] =
        "While this file exists, the member refuses --reset-root-password.\n";
    struct store_error ignored = {};
    const struct directory directory = {fs_system(), folder, &ignored};

    /* A full disk must not stop the member that root needs to log in again. */
    (void)directory_replace(&directory, RESET_NAME, text, sizeof(text) - 1);
}

/* The start is about to refuse such a folder, and must leave it as it is. */
static bool forced_start_has_unknown_owner(const char *folder)
{
    struct store_error ignored;
    struct identity identity;
    int error = identity_read(fs_system(), folder, &identity, &ignored);

    return error != 0 && error != DECREE_NOT_FOUND;
}

int forced_start_record(const char *folder, bool is_forced, char *error_text)
{
    struct store_error failure = {};
    const struct directory directory = {fs_system(), folder, &failure};
    uint8_t identity[sizeof(uint64_t)];
    struct writer writer;
    int error = 0;

    if (forced_start_has_unknown_owner(folder))
        return 0;
    if (is_forced) {
        writer_init(&writer, identity, sizeof(identity));
        write_u64(&writer, forced_start_cluster(folder).identity);
        error = directory_replace(&directory, FORCED_NAME, identity, sizeof(identity));
    } else if (data_folder_has_file(folder, FORCED_NAME)) {
        error = directory_remove(&directory, FORCED_NAME);
    }
    /* A start with --reset-root-password comes here only if this file is absent. */
    if (error == 0 && data_folder_has_file(folder, RESET_NAME))
        error = directory_remove(&directory, RESET_NAME);
    return error == 0 ? 0 : sentence_fail(error_text, error, "%s", failure.text);
}
