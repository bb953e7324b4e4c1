/* SPDX-License-Identifier: MIT */
/* backup_copies.c -- chooses the newest backup in a folder that was fetched from object storage.
 *
 * packaging/copy-backup puts the first backup at the top of its path, and each further one into a
 * subfolder whose name begins with "later-". Each has the format of backup_file.h. Commit 36d1c948
 * is the first that writes such subfolders.
 *
 * The newest backup is the one that a quorum has confirmed last. Revisions cannot decide, because a
 * restore takes them back. Neither can the order of the uploads, because a lost machine may return.
 * The newest is chosen even if it does not restore, so that no older store takes its place.
 * A backup that has lost all its times counts as the newest, unless a later subfolder has some.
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

struct copies_choice {
    struct backup_path path;
    int64_t first_ms, last_ms;
    int64_t others_last_ms; /* the last confirmation in any other backup */
    bool is_unknown;
};

static int copies_is_later(const struct dirent *entry)
{
    return strncmp(entry->d_name, LATER, strlen(LATER)) == 0;
}

static void copies_compare(struct copies_choice *choice, const struct backup_path *path,
                           const struct backup_moments *moments)
{
    const struct backup_chain *chain = &moments->chains[moments->chain_count - 1];
    int64_t last_ms = moments->checked_ms;
    int64_t first_ms = moments->span_count > 0 ? moments->spans[0].first.time_ms : last_ms;

    fprintf(stderr, "'%s' has cluster %" PRIx64 " up to revision %" PRId64 " of %s.\n", path->text,
            chain->cluster_id, chain->last.revision, backup_time_text(last_ms).text);
    choice->is_unknown = false;
    if (last_ms >= choice->last_ms)
        *choice = (struct copies_choice){*path, first_ms, last_ms, choice->last_ms, false};
    else if (last_ms > choice->others_last_ms)
        choice->others_last_ms = last_ms;
}

static int copies_read(struct copies_choice *choice, const char *top, const char *name,
                       char *sentence)
{
    struct backup_path path;
    struct backup_folder folder = {.path = path.text};
    struct stat found;
    int error;

    (void)snprintf(path.text, sizeof(path.text), "%s/%s", top, name);
    if (stat(path.text, &found) == 0 && !S_ISDIR(found.st_mode))
        return 0;
    error = backup_folder_read(&folder);
    if (error != 0) {
        (void)sentence_fail(sentence, error, "%s", folder.sentence);
    } else if (folder.moments.checked_ms != 0) {
        copies_compare(choice, &path, &folder.moments);
    } else if (folder.damaged_file != 0 || folder.last_snapshot != 0 || folder.mark.revision != 0) {
        fprintf(stderr, "warning: '%s' has lost its changes\n", path.text);
        choice->is_unknown = true;
    }
    backup_folder_release(&folder);
    return error;
}

int backup_choose_copy(const char **folder, char *sentence)
{
    static struct copies_choice choice;
    const char *last_name = strrchr(*folder, '/');
    struct dirent **entries;
    int count, error;

    if (last_name != NULL && strcmp(last_name, "/.") == 0)
        return 0;
    count = scandir(*folder, &entries, copies_is_later, alphasort);
    if (count < 0) /* The command meets other errors again when it lists the folder. */
        return errno == ENOMEM ? sentence_explain(sentence, DECREE_NOMEM) : 0;
    error = count > 0 ? copies_read(&choice, *folder, ".", sentence) : 0;
    for (int i = 0; i < count; i++) {
        if (error == 0)
            error = copies_read(&choice, *folder, entries[i]->d_name, sentence);
        free(entries[i]);
    }
    free(entries);
    if (error == 0 && choice.is_unknown)
        return sentence_fail(
            sentence, DECREE_CORRUPT,
            "the last backup has lost its changes; to use another, name its folder");
    if (error != 0 || choice.last_ms == 0)
        return error;
    *folder = choice.path.text;
    fprintf(stderr, "Using the newest, '%s'. To use another, name its folder.\n", *folder);
    if (choice.others_last_ms > choice.first_ms)
        fprintf(stderr, "warning: another of these backups ran at the same time, so check that "
                        "this one has the cluster that your clients used\n");
    return 0;
}
