/* SPDX-License-Identifier: MIT */
/* forced_start.c -- refuses --force-new-cluster where it can only be a slip; see forced_start.h. */
#include "forced_start.h"

#include <stdlib.h>
#include <string.h>

#include "data_folder.h"
#include "directory.h"
#include "start.h"

#define FORCED_NAME "forced"

/* The flag is left over if the last start had it too, has made this cluster, and others have joined. */
static int forced_start_note(const struct directory *directory, const char *folder,
                             const uint8_t *last, size_t last_size, char *error_text)
{
    struct standing standing;
    struct store_error ignored;
    uint8_t identity[sizeof(uint64_t)];
    struct writer writer;

    if (start_read_standing(fs_system(), folder, &standing, &ignored) != 0)
        standing.roster.identity = standing.roster.count = 0;
    writer_init(&writer, identity, sizeof(identity));
    write_u64(&writer, standing.roster.identity);
    if (last_size == sizeof(identity) && memcmp(last, identity, last_size) != 0 &&
        standing.roster.count > 1)
        return sentence_fail(
            error_text, DECREE_IDENTITY,
            "--force-new-cluster is still set from the last start, and would split the cluster that others have "
            "joined since; remove the flag. To recover once more, delete %.1000s/" FORCED_NAME
            " first",
            folder);
    return directory_replace(directory, FORCED_NAME, identity, sizeof(identity));
}

int forced_start_check(const char *folder, bool is_forced, char *error_text)
{
    struct store_error failure = {};
    const struct directory directory = {fs_system(), folder, &failure};
    uint8_t *last = nullptr;
    size_t size = 0;
    int error;

    if (!is_forced && !data_folder_has_file(folder, FORCED_NAME))
        return 0;
    if (is_forced && !data_folder_has_data(folder))
        return sentence_fail(
            error_text, DECREE_IDENTITY,
            "--force-new-cluster finds no data in %.1000s, so the new cluster would be empty; check the path and "
            "its mount. To begin an empty store, remove the flag",
            folder);
    error = is_forced ? directory_read(&directory, FORCED_NAME, sizeof(uint64_t), &last, &size)
                      : directory_remove(&directory, FORCED_NAME);
    if (is_forced && (error == 0 || error == DECREE_NOT_FOUND))
        error = forced_start_note(&directory, folder, last, size, error_text);
    free(last);
    return error == 0 || error == DECREE_IDENTITY
               ? error
               : sentence_fail(error_text, error, "%s", failure.text);
}
