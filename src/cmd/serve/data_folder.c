/* SPDX-License-Identifier: MIT */
/* data_folder.c -- looks at a data folder before a member starts; see data_folder.h. */
#include "data_folder.h"

#include <assert.h>
#include <dirent.h>
#include <limits.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "directory.h"
#include "folder_layout.h"
#include "logger.h"
#include "start.h"

/* The search for a member's data in other folders reads at most this many entries of a
 * directory. */
#define ENTRIES_MAX 4096u
#define FOUNDERS_BYTES \
    ((DECREE_MEMBERS_MAX + 1) * (CLUSTER_NAME_BYTES + CLUSTER_ADDRESS_BYTES) + SNAPSHOT_TOKEN_BYTES)

struct sibling_search {
    char parent[PATH_MAX]; /* the parent of the new folder, with links resolved */
    const char *name;      /* the name of the new folder */
    const struct serve_options *options;
    char found[PATH_MAX];
};

bool data_folder_has_file(const char *folder, const char *name)
{
    char path[PATH_MAX];
    struct stat status;
    int size = snprintf(path, sizeof(path), "%s/%s", folder, name);

    return size > 0 && (size_t)size < sizeof(path) && stat(path, &status) == 0 &&
           (S_ISREG(status.st_mode) || S_ISDIR(status.st_mode));
}

bool data_folder_awaits_members(const char *folder)
{
    return !data_folder_has_file(folder, "identity") &&
           data_folder_has_file(folder, SNAPSHOT_BASE_NAME);
}

bool data_folder_has_data(const char *folder)
{
    struct folder_layout layout;

    folder_layout_find(&layout, folder, NULL, false);
    return data_folder_has_file(layout.home, "identity") ||
           data_folder_has_file(layout.home, SNAPSHOT_BASE_NAME);
}

bool data_folder_has_token(const char *folder, const char *token)
{
    char found[CLUSTER_IDENTITY_BYTES], expected[CLUSTER_IDENTITY_BYTES];
    struct store_error error;
    struct identity identity;

    if (identity_read(fs_system(), folder, &identity, &error) != 0)
        return false;
    cluster_identity_write(token, cluster_identity_read(identity.cluster_token, found), expected);
    return strcmp(identity.cluster_token, expected) == 0;
}

static void folder_members_add(struct folder_members *members, const struct roster_contact *contact)
{
    struct cluster_member *member = &members->cluster.members[members->cluster.count++];

    (void)snprintf(member->name, sizeof(member->name), "%s", contact->name);
    (void)snprintf(member->host, sizeof(member->host), "%s", contact->host);
    member->port = contact->port;
    member->is_https = roster_contact_is_https(contact);
}

/* The member's own name is taken from the file "identity", not from the roster. The roster may
 * have no name for this member, and does not list it at all after a removal. */
bool data_folder_read_members(const char *folder, struct folder_members *members)
{
    struct member_metadata metadata;
    struct store_error error;
    struct identity identity;

    if (identity_read(fs_system(), folder, &identity, &error) != 0 ||
        start_read_metadata(fs_system(), folder, &metadata, &error) != 0)
        return false;
    *members = (struct folder_members){.self = 0};
    for (uint32_t i = 0; i < metadata.roster.count; i++) {
        folder_members_add(members, &metadata.roster.members[i].contact);
        if (metadata.roster.members[i].id == metadata.self)
            members->self = i + 1;
    }
    if (members->self == 0)
        *members = (struct folder_members){.cluster.count = 1, .self = 1};
    members->have_identity = metadata.roster.identity != 0;
    members->have_changed = (metadata.roster.flags & ROSTER_CHANGED) != 0;
    (void)snprintf(members->cluster.members[members->self - 1].name, CLUSTER_NAME_BYTES, "%.253s",
                   identity.member_name);
    return true;
}

/* Returns true if the member would accept the folder as its own. The journal makes the same check
 * when it opens. */
static bool data_folder_is_own(const char *folder, const struct serve_options *options)
{
    char token[SNAPSHOT_TOKEN_BYTES], cluster[CLUSTER_IDENTITY_BYTES], error_text[SENTENCE_BYTES];
    struct store_error error;
    struct identity identity;
    bool is_restored;

    if (identity_read(fs_system(), folder, &identity, &error) != 0 ||
        snapshot_base_find(folder, options->cluster_token, token, &is_restored, error_text) != 0)
        return false;
    (void)cluster_spec_identity(&options->cluster, token, options->settings.prepare_quorum,
                                options->settings.vote_quorum, cluster);
    return strcmp(identity.cluster_token, cluster) == 0 &&
           strcmp(identity.member_name, cluster_spec_name(&options->cluster, options->self)) == 0;
}

/* Returns true if parent/name has this member's data, and leaves its path in search->found. */
static bool try_folder(struct sibling_search *search, const char *parent, const char *name)
{
    int size = snprintf(search->found, sizeof(search->found), "%s/%s",
                        strcmp(parent, "/") == 0 ? "" : parent, name);
    char nested[PATH_MAX + sizeof("/member")];
    const char *home;

    if (size <= 0 || (size_t)size + 2 * (size_t)FS_NAME_MAX >= sizeof(search->found))
        return false;
    (void)snprintf(nested, sizeof(nested), "%s/member", search->found);
    home = data_folder_has_file(nested, "identity") ? nested : search->found;
    return data_folder_has_file(home, "identity") && data_folder_is_own(home, search->options);
}

static bool search_beside(struct sibling_search *search)
{
    DIR *directory = opendir(search->parent);
    const struct dirent *entry;
    bool is_found = false;

    if (directory == NULL)
        return false;
    for (unsigned i = 0; i < ENTRIES_MAX && !is_found; i++) {
        entry = readdir(directory);
        if (entry == NULL)
            break;
        is_found = strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
                   try_folder(search, search->parent, entry->d_name);
    }
    closedir(directory);
    return is_found;
}

static bool search_above(struct sibling_search *search)
{
    char above[PATH_MAX];
    const char *home = getenv("HOME");
    char *slash;

    snprintf(above, sizeof(above), "%s", search->parent);
    while ((slash = strrchr(above, '/')) != NULL && above[1] != '\0') {
        slash[slash == above ? 1 : 0] = '\0';
        if (try_folder(search, above, search->name))
            return true;
    }
    return home != NULL && home[0] == '/' && try_folder(search, home, search->name);
}

/* Prepares the search by splitting the folder's path into parent and name. Returns false if the
 * parent does not exist, because then no folder can be beside it. */
static bool begin_search(struct sibling_search *search, const char *folder)
{
    const char *slash = strrchr(folder, '/');
    char parent[PATH_MAX];
    int size = slash == NULL ? 1 : slash == folder ? 1 : (int)(slash - folder);

    search->name = slash == NULL ? folder : slash + 1;
    return snprintf(parent, sizeof(parent), "%.*s", size, slash == NULL ? "." : folder) <
               (int)sizeof(parent) &&
           search->name[0] != '\0' && realpath(parent, search->parent) != NULL;
}

int data_folder_check_other(const struct serve_options *options, bool is_one_store,
                            char *error_text)
{
    struct sibling_search search = {.options = options};
    struct stat status;
    const char *parent;
    bool is_slip = is_one_store && options->cluster.count == 1;

    /* A restored folder has data in base.snapshot before it has the file "identity". */
    if (data_folder_has_file(options->data_dir, "identity") ||
        data_folder_has_file(options->data_dir, SNAPSHOT_BASE_NAME) ||
        !begin_search(&search, options->given_dir))
        return 0;
    if (search_above(&search))
        is_slip |= options->given_dir[0] != '/';
    else if (!search_beside(&search))
        return 0;
    parent = strcmp(search.parent, "/") == 0 ? "" : search.parent;
    if (is_slip && !options->join && options->replicas.count == 0 &&
        stat(options->given_dir, &status) != 0)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "%.400s/%.100s would begin an empty store, but this member has data in %.400s; give that "
            "folder as --data-dir. For a new store, make the new folder first",
            parent, search.name, search.found);
    log_warn(options->logger, "other_data_found",
             "new=\"%s/%s\" found=\"%s\" hint=\"the new folder begins with an empty store; "
             "--data FOLDER serves the data that were found\"",
             parent, search.name, search.found);
    return 0;
}

/* ---- a missing mount ---- */

/* Like realpath(), but the path's last parts need not exist. */
static bool resolve_planned(const char *path, char ret_whole[static PATH_MAX])
{
    char known[PATH_MAX], resolved[PATH_MAX];
    size_t size = strlen(path);

    if (size >= sizeof(known))
        return false;
    memcpy(known, path, size + 1);
    while (realpath(size > 0 ? known : path[0] == '/' ? "/" : ".", resolved) == nullptr) {
        const char *slash = strrchr(known, '/');

        if (size == 0)
            return false;
        size = slash != nullptr ? (size_t)(slash - known) : 0;
        known[size] = '\0';
    }
    path += size + strspn(path + size, "/");
    return snprintf(ret_whole, PATH_MAX, "%s%s%s", resolved,
                    path[0] != '\0' && resolved[1] != '\0' ? "/" : "", path) < PATH_MAX;
}

static bool is_known_unmounted(const char *place)
{
    FILE *table = setmntent("/proc/self/mounts", "re");
    const struct mntent *entry;

    if (table == nullptr)
        return false;
    while ((entry = getmntent(table)) != nullptr && strcmp(entry->mnt_dir, place) != 0) {}
    (void)endmntent(table);
    return entry == nullptr;
}

int data_folder_check_mount(const char *folder, char *error_text)
{
    char whole[PATH_MAX], place[PATH_MAX];
    const struct mntent *entry;
    FILE *table;
    int error = 0;

    if (data_folder_has_data(folder) || !resolve_planned(folder, whole) ||
        (table = setmntent("/etc/fstab", "re")) == nullptr)
        return 0;
    while (error == 0 && (entry = getmntent(table)) != nullptr) {
        size_t size;

        /* A tmpfs has no data to miss. */
        if (entry->mnt_dir[0] != '/' || strcmp(entry->mnt_type, "tmpfs") == 0 ||
            strcmp(entry->mnt_dir, "/") == 0 || !resolve_planned(entry->mnt_dir, place))
            continue;
        size = strlen(place);
        if (strncmp(whole, place, size) == 0 && (whole[size] == '/' || whole[size] == '\0') &&
            is_known_unmounted(place))
            error = sentence_fail(
                error_text, DECREE_IO,
                "%.400s has no data, and /etc/fstab has a file system for %.400s that is not mounted; "
                "mount it, or delete that line if it is outdated",
                whole, place);
    }
    (void)endmntent(table);
    return error;
}

/* ---- the file "founders" ---- */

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
