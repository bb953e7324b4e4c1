/* SPDX-License-Identifier: MIT */
/* folder_layout.c -- finds and prepares the layout of a data folder; see folder_layout.h. */
#include "folder_layout.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "checkpoint.h"
#include "directory.h"
#include "etcd_file.h"
#include "etcd_position.h"
#include "fs_owner.h"
#include "os.h"
#include "segment.h"
#include "snapshot_file.h"
#include "start.h"

/* Releases before 0.7.0 wrote a text with this beginning as the placeholder. */
#define PLACEHOLDER_HEAD "This folder belongs to decree"
/* This is a regular file that not even root can read, and that takes no data. */
#define PLACEHOLDER_TARGET "/proc/self/clear_refs"

struct path {
    char text[LAYOUT_PATH_BYTES + FS_NAME_MAX];
};

static struct path path_in(const char *folder, const char *name)
{
    struct path path;

    (void)snprintf(path.text, sizeof(path.text), "%s/%s", folder, name);
    return path;
}

/* ---- inspecting a folder ---- */

bool folder_has(const char *folder, const char *name)
{
    struct stat status;

    return stat(path_in(folder, name).text, &status) == 0;
}

static int stop_at_ending(void *context, const char *name)
{
    const char *ending = *(const char **)context;

    return strlen(name) > strlen(ending) &&
           strcmp(name + strlen(name) - strlen(ending), ending) == 0;
}

bool folder_has_ending(const char *folder, const char *ending)
{
    return fs_system()->ops->list(fs_system(), folder, stop_at_ending, (void *)&ending) > 0;
}

bool folder_has_saved_state(const char *folder)
{
    return folder_has_ending(folder, CHECKPOINT_ENDING) ||
           folder_has_ending(folder, FS_SLABS_ENDING) || folder_has(folder, SNAPSHOT_BASE_NAME);
}

static bool is_placeholder_link(const char *path)
{
    char target[sizeof(PLACEHOLDER_TARGET)] = "";

    return readlink(path, target, sizeof(target)) == sizeof(target) - 1 &&
           strcmp(target, PLACEHOLDER_TARGET) == 0;
}

bool folder_is_placeholder(const char *path)
{
    char head[sizeof(PLACEHOLDER_HEAD) - 1];
    int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    bool is_it = file >= 0 && read(file, head, sizeof(head)) == (ssize_t)sizeof(head) &&
                 memcmp(head, PLACEHOLDER_HEAD, sizeof(head)) == 0;

    if (file >= 0)
        (void)close(file);
    return is_it || is_placeholder_link(path);
}

bool folder_is_empty_file(const char *path)
{
    struct stat status;

    return lstat(path, &status) == 0 && S_ISREG(status.st_mode) && status.st_size == 0;
}

/* Returns true if the folder has the files of a member that may have voted. */
static bool has_started(const char *folder)
{
    return folder_has(folder, IDENTITY_NAME) || folder_has(folder, MEMBERS_NAME) ||
           folder_has_ending(folder, CHECKPOINT_ENDING);
}

static bool has_state(const char *folder)
{
    return has_started(folder) || folder_has(folder, SNAPSHOT_BASE_NAME) ||
           folder_has(folder, SNAPSHOT_BASE_NAME ".part") ||
           folder_has_ending(folder, SEGMENT_ENDING);
}

static int stop_at_remains(void *context, const char *name)
{
    if (!directory_name_is_remains(name) && fs_slabs_number(name) == 0)
        return 0;
    (void)snprintf(context, FS_NAME_MAX, "%s", name);
    return 1;
}

/* Returns true if a member has used the folder, but all its main files are gone, and writes the
 * name of a remaining file to ret_name. The main files are the identity, the members and the
 * journal's segments. If any of them exists, the start itself reports what is missing.
 *
 * A folder with base.snapshot or base.snapshot.part counts as freshly restored, and so gives
 * false, unless the file "events" shows that a member has run in it.
 */
static bool has_only_remains(const char *folder, char ret_name[static FS_NAME_MAX])
{
    bool has_base = folder_has(folder, SNAPSHOT_BASE_NAME) ||
                    folder_has(folder, SNAPSHOT_BASE_NAME ".part");

    return !folder_has(folder, IDENTITY_NAME) && !folder_has(folder, MEMBERS_NAME) &&
           !folder_has(folder, ERASING_NAME) && (!has_base || folder_has(folder, "events")) &&
           !folder_has_ending(folder, SEGMENT_ENDING) &&
           fs_system()->ops->list(fs_system(), folder, stop_at_remains, ret_name) > 0;
}

/* Returns true if member/snap/db may have data of etcd, which includes a database that cannot be
 * read. Returns false for a blank database, as a failed first start of etcd leaves it. */
static bool has_etcd_database(const char *member)
{
    struct path path = path_in(member, "snap/db");
    struct etcd_position position = {.is_blank = false};
    char ignored[SENTENCE_BYTES];
    struct etcd_file file;
    struct bolt bolt;

    if (!folder_has(member, "snap/db") || folder_is_placeholder(path.text))
        return folder_has(member, "snap/" OLD_DATABASE_NAME);
    if (etcd_file_open(&file, path.text, ignored) == 0 && etcd_file_lock(&file) &&
        bolt_open(&bolt, etcd_file_port(&file)) == 0)
        (void)etcd_position_read(&bolt, &position);
    etcd_file_close(&file);
    return !position.is_blank;
}

/* Notes a path that has a member's data. Returns true if it is the first one in this folder. */
static bool note_state(struct folder_layout *layout, const char *path)
{
    bool is_first = layout->first == NULL;

    if (is_first)
        layout->first = path;
    else if (layout->second == NULL)
        layout->second = path;
    return is_first;
}

static void name_paths(struct folder_layout *layout)
{
    const int most = (int)FS_PATH_MAX;
    int size = (int)strnlen(layout->given, FS_PATH_MAX);

    while (size > 0 && layout->given[size - 1] == '/')
        size--;
    (void)snprintf(layout->member, LAYOUT_PATH_BYTES, "%.*s/member", size, layout->given);
    (void)snprintf(layout->taken, LAYOUT_PATH_BYTES, "%.*s/member/decree", size, layout->given);
    (void)snprintf(layout->etcd_state, LAYOUT_PATH_BYTES, "%.*s/member/snap", size, layout->given);
    if (layout->wal_dir == NULL) {
        (void)snprintf(layout->etcd_log, LAYOUT_PATH_BYTES, "%.*s/member/wal", size, layout->given);
        return;
    }
    (void)snprintf(layout->etcd_log, LAYOUT_PATH_BYTES, "%.*s", most, layout->wal_dir);
    (void)snprintf(layout->journal, LAYOUT_PATH_BYTES, "%.*s/decree", most, layout->wal_dir);
}

/* Chooses the layout of a folder that has only leftover files of a member. It picks the layout
 * that has these files in its home folder, so that the start notices them. */
static void follow_remains(struct folder_layout *layout)
{
    char name[FS_NAME_MAX];

    if (has_only_remains(layout->given, name))
        layout->kind = LAYOUT_FLAT;
    else if (has_only_remains(layout->member, name))
        layout->kind = LAYOUT_NESTED;
    else if (has_only_remains(layout->taken, name))
        layout->kind = LAYOUT_INHERITED;
}

void folder_layout_find(struct folder_layout *layout, const char *given, const char *wal_dir,
                        bool nests)
{
    bool is_taken, is_named = given[0] != '\0';

    memset(layout, 0, sizeof(*layout));
    layout->given = given;
    layout->wal_dir = wal_dir;
    layout->kind = nests && is_named ? LAYOUT_NESTED : LAYOUT_FLAT;
    if (!is_named)
        return;
    name_paths(layout);
    is_taken = has_state(layout->taken);
    layout->has_etcd = has_etcd_database(layout->member) ||
                       folder_has_ending(path_in(layout->member, "wal").text, ".wal");
    if (has_state(given) && note_state(layout, given))
        layout->kind = LAYOUT_FLAT;
    if (has_state(layout->member) && note_state(layout, layout->member))
        layout->kind = LAYOUT_NESTED;
    /* A log of etcd in --wal-dir counts only if the folder has no other data. Earlier releases
     * ignored --wal-dir, so a member's folder may legitimately have such a log beside it. */
    layout->has_etcd |= layout->first == NULL && folder_has_ending(layout->etcd_log, ".wal");
    if ((is_taken || layout->has_etcd) &&
        note_state(layout, is_taken ? layout->taken : layout->etcd_state))
        layout->kind = LAYOUT_INHERITED;
    if (layout->first == NULL)
        follow_remains(layout);
    layout->awaits_inheritance = layout->kind == LAYOUT_INHERITED && !has_started(layout->taken);
    (void)snprintf(layout->home, LAYOUT_PATH_BYTES, "%s",
                   layout->kind == LAYOUT_FLAT     ? given
                   : layout->kind == LAYOUT_NESTED ? layout->member
                                                   : layout->taken);
}

bool folder_layout_is_split(const struct folder_layout *layout)
{
    return folder_has(layout->home, JOURNAL_DIR_NAME);
}

static void look_at_access(const char *folder, struct start_place *place)
{
    struct stat status;

    if (stat(folder, &status) != 0) {
        place->is_dangling = errno == ENOENT && lstat(folder, &status) == 0;
        return;
    }
    place->is_file = !S_ISDIR(status.st_mode);
    place->is_forbidden = faccessat(AT_FDCWD, folder, R_OK | W_OK | X_OK, AT_EACCESS) != 0 &&
                          errno == EACCES;
    place->owner = status.st_uid;
    place->mode = status.st_mode & 0777u;
}

bool folder_is_of_program(const char *folder)
{
    return start_read_holder(fs_system(), folder) == HOLDER_PROGRAM;
}

int folder_layout_check(const struct folder_layout *layout, char *error_text)
{
    const char *home = layout->home;
    const char *const folders[] = {layout->given, layout->member, layout->taken};
    bool is_taken = layout->kind == LAYOUT_INHERITED;
    char remains[FS_NAME_MAX] = "";
    struct start_refusal refusal = {.folder = layout->given,
                                    .detail = layout->second != NULL ? layout->first : home,
                                    .other = layout->second != NULL ? layout->second : remains};
    struct start_place place = {
        .has_identity = folder_has(home, IDENTITY_NAME),
        .has_base = !is_taken && folder_has(home, SNAPSHOT_BASE_NAME),
        .has_partial_base = is_taken ? layout->awaits_inheritance && !layout->has_etcd
                                     : folder_has(home, SNAPSHOT_BASE_NAME ".part"),
        .has_only_remains = has_only_remains(home, remains),
        .is_of_program = folder_is_of_program(home),
        .has_two_states = layout->second != NULL,
        .is_half_removed = layout->kind == LAYOUT_NESTED && folder_has(home, MEMBERS_NAME) &&
                           !folder_has(home, "snap") && !folder_has(home, "wal"),
        .lacks_journal = folder_layout_is_split(layout) && has_started(home) &&
                         (layout->wal_dir == NULL || !folder_has(layout->journal, "."))};
    int error = start_check_place(&refusal, &place);

    for (size_t i = 0; error == 0 && i < 3 && i < (size_t)layout->kind; i++) {
        place = (struct start_place){.user = geteuid()};
        if (folders[i] != layout->taken || !folder_is_empty_file(layout->taken))
            look_at_access(refusal.folder = folders[i], &place);
        error = start_check_place(&refusal, &place);
    }
    return error == 0 ? 0 : start_refusal_write(&refusal, REFUSAL_IN_SERVER, error_text);
}

/* ---- making folders ---- */

int folder_make_below(const char *top, const char *path)
{
    size_t end = strnlen(path, strlen(top));
    char part[FS_PATH_MAX];
    int result = 0;

    while (result == 0 && path[end] != '\0') {
        end += 1 + strcspn(path + end + 1, "/");
        (void)snprintf(part, sizeof(part), "%.*s", (int)end, path);
        if (access(part, F_OK) != 0 && (result = fs_make_directories(fs_system(), part)) == 0)
            fs_owner_inherit(part);
    }
    return result != 0 ? result : fs_make_directories(fs_system(), path);
}

static int make_folder(const char *top, const char *path, char *error_text)
{
    int result = strlen(path) + FS_NAME_MAX < FS_PATH_MAX ? folder_make_below(top, path)
                                                          : -ENAMETOOLONG;

    return result == 0 ? 0
                       : sentence_fail(error_text, DECREE_IO, "cannot make directory %.1000s: %s",
                                       path, strerror(-result));
}

static int make_file(const char *top, const char *folder, const char *name, const char *text,
                     char *error_text)
{
    struct store_error failure = {0};
    const struct directory directory = {fs_system(), folder, &failure};
    int error = make_folder(top, folder, error_text);

    if (error != 0)
        return error;
    error = directory_replace(&directory, name, text, strlen(text));
    return error == 0 ? 0 : sentence_fail(error_text, error, "%s", failure.text);
}

/* Replaces the file in one step, so that a start script always finds one. */
static int make_placeholder(const struct folder_layout *layout, char *error_text)
{
    struct path path = path_in(layout->etcd_state, "db"),
                next = path_in(layout->etcd_state, "db.new");
    int error = make_folder(layout->given, layout->etcd_state, error_text);

    if (error != 0)
        return error;
    (void)unlink(next.text);
    error = symlink(PLACEHOLDER_TARGET, next.text) == 0 && rename(next.text, path.text) == 0
                ? fs_system()->ops->sync_directory(fs_system(), layout->etcd_state)
                : -errno;
    return error == 0 ? 0
                      : sentence_fail(error_text, DECREE_IO, "cannot make the link %.1000s: %s",
                                      path.text, strerror(-error));
}

/* This does nothing while the folder still has etcd's own files, because the placeholders would
 * have the same names. */
int folder_layout_mark(struct folder_layout *layout, char *error_text)
{
    int error;

    if (layout->kind == LAYOUT_FLAT || layout->has_etcd ||
        is_placeholder_link(path_in(layout->member, "snap/db").text))
        return 0;
    layout->has_made_given = !folder_has(layout->given, ".");
    error = make_folder(layout->given, layout->given, error_text);
    if (error == 0)
        error = make_folder(layout->given, path_in(layout->member, "wal").text, error_text);
    return error != 0 ? error : make_placeholder(layout, error_text);
}

/* A crash in folder_layout_retire_database() leaves no file of that name, which counts too. */
static bool has_retired_database(const struct folder_layout *layout)
{
    return folder_has(layout->etcd_state, OLD_DATABASE_NAME) &&
           (!folder_has(layout->etcd_state, "db") ||
            is_placeholder_link(path_in(layout->etcd_state, "db").text));
}

static int rename_database(const struct folder_layout *layout, const char *from, const char *to,
                           char *error_text)
{
    struct path old = path_in(layout->etcd_state, from);

    return rename(old.text, path_in(layout->etcd_state, to).text) == 0
               ? 0
               : sentence_fail(error_text, DECREE_IO, "cannot rename %.1000s: %s", old.text,
                               strerror(errno));
}

int folder_layout_retire_database(const struct folder_layout *layout, char *error_text)
{
    int error;

    if (is_placeholder_link(path_in(layout->etcd_state, "db").text))
        return 0;
    error = folder_has(layout->etcd_state, "db")
                ? rename_database(layout, "db", OLD_DATABASE_NAME, error_text)
                : 0;
    return error != 0 ? error : make_placeholder(layout, error_text);
}

int folder_layout_recall_database(const struct folder_layout *layout, char *error_text)
{
    return has_retired_database(layout)
               ? rename_database(layout, OLD_DATABASE_NAME, "db", error_text)
               : 0;
}

void folder_layout_unmark(const struct folder_layout *layout)
{
    if (layout->kind != LAYOUT_NESTED || layout->is_in_use || has_state(layout->home))
        return;
    if (folder_is_placeholder(path_in(layout->member, "snap/db").text))
        (void)unlink(path_in(layout->member, "snap/db").text);
    (void)unlink(path_in(layout->member, JOURNAL_DIR_NAME).text);
    (void)rmdir(layout->etcd_state);
    (void)rmdir(path_in(layout->member, "wal").text);
    if (rmdir(layout->member) == 0 && layout->has_made_given)
        (void)rmdir(layout->given);
}

static int lock_journal(struct folder_layout *layout, char *error_text)
{
    struct path path = path_in(layout->journal, LOCK_NAME);
    int result = fs_system()->ops->lock(fs_system(), path.text, &layout->journal_lock);

    if (result == -EWOULDBLOCK)
        return sentence_fail(error_text, DECREE_LOCKED,
                             "another process uses %.600s: %.600s is locked", layout->journal,
                             path.text);
    return result == 0 ? 0
                       : sentence_fail(error_text, DECREE_IO, "cannot lock %.1000s: %s", path.text,
                                       strerror(-result));
}

/* Locks a folder that has the nested layout and no data yet, until the process ends. A member may
 * wait for its peers before the journal takes its own lock. This lock keeps a second process from
 * deleting the placeholders meanwhile, in folder_layout_unmark(). */
static int lock_new_home(struct folder_layout *layout, char *error_text)
{
    int folder, result;

    if (layout->kind != LAYOUT_NESTED || has_state(layout->home))
        return 0;
    folder = open(layout->home, O_RDONLY | O_CLOEXEC);
    if (folder < 0)
        return 0;
    result = os_lock(folder);
    if (result != 0)
        (void)close(folder);
    layout->is_in_use = result == -EWOULDBLOCK;
    return !layout->is_in_use ? 0
                              : sentence_fail(error_text, DECREE_LOCKED,
                                              "another process uses %.1000s", layout->home);
}

int folder_record_journal(const char *home, const char *journal, char *error_text)
{
    struct store_error ignored = {0};
    const struct directory directory = {fs_system(), home, &ignored};
    char line[LAYOUT_PATH_BYTES + 1];
    bool is_recorded = false;
    uint8_t *old;
    size_t size;

    (void)snprintf(line, sizeof(line), "%s\n", journal);
    if (directory_read(&directory, JOURNAL_DIR_NAME, sizeof(line), &old, &size) == 0) {
        is_recorded = size == strlen(line) && memcmp(old, line, size) == 0;
        free(old);
    }
    return is_recorded ? 0 : make_file(home, home, JOURNAL_DIR_NAME, line, error_text);
}

/* With --wal-dir, this also locks the journal's folder until the process ends. Otherwise a
 * member that runs on a copy of the data folder could write to the same journal. */
int folder_layout_open_journal(struct folder_layout *layout, struct fs **ret_fs, char *error_text)
{
    struct start_refusal refusal = {.folder = layout->given, .detail = layout->journal};
    int error = lock_new_home(layout, error_text);

    *ret_fs = NULL;
    if (error != 0)
        return error;
    if (layout->wal_dir == NULL && !has_started(layout->home))
        (void)unlink(path_in(layout->home, JOURNAL_DIR_NAME).text);
    if (layout->wal_dir == NULL || (layout->kind == LAYOUT_FLAT && !folder_layout_is_split(layout)))
        return 0;
    error = make_folder(layout->wal_dir, layout->journal, error_text);
    if (error == 0)
        error = lock_journal(layout, error_text);
    if (error == 0 && !folder_layout_is_split(layout)) {
        const struct start_place place = {
            .has_stray_journal = folder_has_ending(layout->journal, SEGMENT_ENDING)};

        if (start_check_place(&refusal, &place) != 0)
            return start_refusal_write(&refusal, REFUSAL_IN_SERVER, error_text);
        error = make_folder(layout->given, layout->home, error_text);
        if (error == 0)
            error = folder_record_journal(layout->home, layout->journal, error_text);
    }
    if (error == 0)
        *ret_fs = fs_split_init(&layout->split, fs_system(), layout->home, layout->journal);
    return error;
}
