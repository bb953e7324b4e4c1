/* SPDX-License-Identifier: MIT */
/* founders_file.c -- see founders_file.h. */
#include "founders_file.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "directory.h"

#define FOUNDERS_NAME "founders"
#define FOUNDERS_BYTES \
    ((DECREE_MEMBERS_MAX + 1) * (CLUSTER_NAME_BYTES + CLUSTER_ADDRESS_BYTES) + SNAPSHOT_TOKEN_BYTES)

int founders_file_write(const struct serve_options *options, char *error_text)
{
    struct store_error failure = {0};
    const struct directory directory = {fs_system(), options->data_dir, &failure};
    char text[FOUNDERS_BYTES], address[CLUSTER_ADDRESS_BYTES];
    size_t size = (size_t)snprintf(text, sizeof(text), "%s",
                                   cluster_spec_name(&options->cluster, options->self));
    int error;

    for (uint32_t i = 0; i < options->cluster.count; i++) {
        const struct cluster_member *member = &options->cluster.members[i];

        cluster_address_write(member->host, member->port, member->is_https, address);
        size += (size_t)snprintf(text + size, sizeof(text) - size, "%c%s=%s", i == 0 ? '\n' : ',',
                                 member->name, address);
    }
    size += (size_t)snprintf(text + size, sizeof(text) - size, "\n%s", options->cluster_token);
    assert(size < sizeof(text));
    error = directory_replace(&directory, FOUNDERS_NAME, text, size);
    return error == 0 ? 0 : sentence_fail(error_text, error, "%s", failure.text);
}

static bool founders_parse(char *text, struct folder_members *members, char *ret_token)
{
    const char *name = strsep(&text, "\n"), *list = strsep(&text, "\n");
    char error_text[SENTENCE_BYTES];

    *members = (struct folder_members){.self = 0};
    if (text == NULL || strlen(text) >= SNAPSHOT_TOKEN_BYTES ||
        cluster_spec_parse(&members->cluster, list, false, error_text) != 0)
        return false;
    members->self = cluster_spec_find(&members->cluster, name);
    if (members->self != 0)
        memcpy(ret_token, text, strlen(text) + 1);
    return members->self != 0;
}

bool founders_file_read(const char *folder, struct folder_members *members,
                        char ret_token[static SNAPSHOT_TOKEN_BYTES])
{
    struct store_error failure = {0};
    const struct directory directory = {fs_system(), folder, &failure};
    char text[FOUNDERS_BYTES] = "";
    uint8_t *data;
    size_t size;

    if (directory_check_path(&directory) != 0 ||
        directory_read(&directory, FOUNDERS_NAME, sizeof(text) - 1, &data, &size) != 0)
        return false;
    if (size > 0)
        memcpy(text, data, size);
    free(data);
    return founders_parse(text, members, ret_token);
}
