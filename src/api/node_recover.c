/* SPDX-License-Identifier: MIT */
/* node_recover.c -- makes a new cluster of one closed member, from its directory or its storage. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "host.h"
#include "node_files.h"

static int recover(const char *data_dir, const struct decree_storage *storage,
                   struct decree_recovery *ret_recovery, char **ret_error_text)
{
    struct host_recovery *recovery = malloc(sizeof(*recovery));
    char text[SENTENCE_BYTES] = "";
    struct fs *files = NULL;
    int error = recovery == NULL ? DECREE_NOMEM : node_files_open(&files, storage, text);

    if (error == 0)
        error = host_recover_on(files, data_dir, recovery, text);
    if (error != 0 && ret_error_text != NULL)
        *ret_error_text = strdup(text[0] != '\0' ? text : decree_error_text(error));
    if (error == 0 && ret_recovery != NULL)
        *ret_recovery = (struct decree_recovery){.decided = recovery->log.decided,
                                                 .kept = recovery->log.kept,
                                                 .missing = recovery->log.missing,
                                                 .damaged = recovery->log.damaged};
    node_files_close(files);
    free(recovery);
    return error;
}

int decree_node_recover(const char *data_dir, struct decree_recovery *ret_recovery,
                        char **ret_error_text)
{
    assert(data_dir != NULL);
    return recover(data_dir, NULL, ret_recovery, ret_error_text);
}

int decree_storage_recover(const struct decree_storage *storage,
                           struct decree_recovery *ret_recovery, char **ret_error_text)
{
    assert(storage != NULL);
    return recover(NODE_FILES_STORAGE_NAME, storage, ret_recovery, ret_error_text);
}
