/* SPDX-License-Identifier: MIT */
/* backup_copies.c -- chooses the newest backup in a folder that was fetched from object storage.
 *
 * packaging/copy-backup puts the first backup at the top of its path, and each further one into a
 * subfolder whose name begins with "later-". Each has the format of backup_file.h. Commit 36d1c948
 * is the first that writes such subfolders.
 *
 * A backup is chosen only if it replaces all others, directly or through further ones. B replaces A if it has
 * A's store up to A's last revision, or a store that has leapt (kv_leap()) from that revision. Clocks decide
 * nothing, but they must agree: a rehearsal that began while A still ran does not replace it.
 * The newest is chosen even if it does not restore, so that no older store takes its place.
 * A backup that has lost all its times prevents a choice, unless a later subfolder has some.
 */
#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <sys/stat.h>

#include <decree/error.h>

#include "backup_commands.h"
#include "backup_folder.h"
#include "backup_text.h"

#define LATER "later-"

struct backup_copy {
    struct backup_path path;
    struct backup_moments moments;
};

struct copies_choice {
    struct backup_copy *copies;
    size_t count;
    bool is_unknown;
};

static int copies_is_later(const struct dirent *entry)
{
    return strncmp(entry->d_name, LATER, strlen(LATER)) == 0;
}

static bool copies_replaces(const struct backup_moments *later,
                            const struct backup_moments *earlier)
{
    const struct backup_chain *old = &earlier->chains[earlier->chain_count - 1];

    for (size_t i = 0; i < later->chain_count && later->checked_ms > earlier->checked_ms; i++) {
        const struct backup_chain *chain = &later->chains[i];

        if (old->owner.identity != 0 && chain->owner.identity == old->owner.identity) {
            if (chain->last.revision >= old->last.revision)
                return true;
        } else if (chain->first.time_ms > earlier->checked_ms && old->last.revision > 0 &&
                   backup_leapt_from(chain->leapt_from, chain->first.compacted,
                                     old->last.revision) == old->last.revision) {
            return true;
        }
    }
    return false;
}

/* Returns the only backup that no other replaces, or NULL. */
static const struct backup_copy *copies_find_newest(const struct copies_choice *choice)
{
    const struct backup_copy *newest = NULL;

    for (size_t i = 0; i < choice->count; i++) {
        bool is_replaced = false;

        for (size_t k = 0; k < choice->count; k++)
            is_replaced |= copies_replaces(&choice->copies[k].moments, &choice->copies[i].moments);
        if (!is_replaced && newest != NULL)
            return NULL;
        if (!is_replaced)
            newest = &choice->copies[i];
    }
    return newest;
}

static int copies_read(struct copies_choice *choice, const char *top, const char *name,
                       char *error_text)
{
    struct backup_copy *copy = &choice->copies[choice->count];
    struct backup_folder folder = {.path = copy->path.text};
    struct stat found;
    int error;

    (void)snprintf(copy->path.text, sizeof(copy->path.text), "%s/%s", top, name);
    if (stat(copy->path.text, &found) == 0 && !S_ISDIR(found.st_mode))
        return 0;
    error = backup_folder_read(&folder);
    if (error != 0) {
        (void)sentence_fail(error_text, error, "%s", folder.error_text);
    } else if (folder.moments.checked_ms != 0) {
        const struct backup_chain *chain = &folder.moments.chains[folder.moments.chain_count - 1];

        fprintf(stderr, "'%s' has cluster %" PRIx64 " up to revision %" PRId64 " of %s.\n",
                folder.path, chain->owner.cluster_id, chain->last.revision,
                backup_time_text(folder.moments.checked_ms).text);
        copy->moments = folder.moments;
        folder.moments = (struct backup_moments){};
        choice->count++;
        choice->is_unknown = false;
    } else if (folder.damaged_file != 0 || folder.last_snapshot != 0 ||
               folder.marker.revision != 0) {
        fprintf(stderr, "warning: '%s' has lost its changes\n", folder.path);
        choice->is_unknown = true;
    }
    backup_folder_release(&folder);
    return error;
}

static int copies_choose(const struct copies_choice *choice, const char **folder, char *error_text)
{
    const struct backup_copy *newest = copies_find_newest(choice);
    static struct backup_path chosen;

    if (choice->is_unknown)
        return sentence_fail(
            error_text, DECREE_CORRUPT,
            "the last backup has lost its changes; to use another, name its folder");
    if (choice->count == 0)
        return 0;
    if (newest == NULL)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "none of these backups is known to continue the others. Find the one with the cluster that your "
            "clients used, and name its folder as above in place of '%.500s'",
            *folder);
    chosen = newest->path;
    *folder = chosen.text;
    fprintf(stderr, "Using the newest, '%s'. To use another, name its folder.\n", *folder);
    return 0;
}

int backup_choose_copy(const char **folder, char *error_text)
{
    const char *last_name = strrchr(*folder, '/');
    struct copies_choice choice = {};
    struct dirent **entries;
    int count, error = 0;

    if (last_name != NULL && strcmp(last_name, "/.") == 0)
        return 0;
    count = scandir(*folder, &entries, copies_is_later, alphasort);
    if (count < 0) /* The command meets other errors again when it lists the folder. */
        return errno == ENOMEM ? sentence_explain(error_text, DECREE_NOMEM) : 0;
    choice.copies = calloc((size_t)count + 1, sizeof(*choice.copies));
    if (choice.copies == NULL)
        error = sentence_explain(error_text, DECREE_NOMEM);
    else if (count > 0)
        error = copies_read(&choice, *folder, ".", error_text);
    for (int i = 0; i < count; i++) {
        if (error == 0 && choice.copies != NULL)
            error = copies_read(&choice, *folder, entries[i]->d_name, error_text);
        free(entries[i]);
    }
    free(entries);
    if (error == 0 && choice.copies != NULL)
        error = copies_choose(&choice, folder, error_text);
    for (size_t i = 0; i < choice.count; i++)
        backup_moments_release(&choice.copies[i].moments);
    free(choice.copies);
    return error;
}
