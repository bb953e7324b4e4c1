/* SPDX-License-Identifier: MIT */
/* slab_files.h -- implements slab_disk.h on the files of a data directory, with threads as its
 * workers.
 *
 * Urgent jobs have a thread of their own, so that rewriting a file never delays a checkpoint.
 * Some other threads only punch holes and remove files.
 *
 * A file is open only during a job, and has one mapping. The kernel keeps the pages that were
 * read in the page cache, and frees them when it needs memory elsewhere. Once a second, a thread
 * checks how many bytes of files are resident in the process. Above a limit, it releases the
 * pages of an eighth of the mappings, a different eighth each time. The next read of such a page
 * takes about a microsecond longer.
 *
 * The journal has priority on the disk. So writes go out in small steps, with pauses unless they
 * are urgent. And a new file must leave the last 128 MiB of the disk free, unless writing it
 * frees other space.
 */
#ifndef DECREE_IO_SLAB_FILES_H
#define DECREE_IO_SLAB_FILES_H

#include "late_syncs.h"
#include "logger.h"
#include "slab_disk.h"

#define SLAB_FILES_PATH_BYTES 4096u
#define SLAB_FILES_BLOCK_BYTES 4096u

struct file_watch;
struct slab_files;

#define SLAB_FILES_KEY_BYTES 256u

struct slab_files_options {
    const char *directory;       /* borrowed; it must exist when the first file is written */
    const struct logger *logger; /* borrowed; may be NULL */
    /* The limit for the resident pages of all mapped files, including the program's own code. */
    uint64_t resident_bytes;
    bool are_unnamed; /* the files vanish with the process, and no checkpoint names them */
    /* Formats a key for the log. */
    void (*show_key)(struct kv_bytes key, char ret_text[static SLAB_FILES_KEY_BYTES]);
    /* Set this if punching a hole frees no space on this file system, although the file's count of
     * blocks falls. */
    bool holes_free_nothing;
    /* The folder's counter of damaged reads (slab_folder.h). It is borrowed, and may be NULL. */
    uint64_t *damaged_reads;
};

/* Opens the slab files of a directory, and fills in *ret_disk. Errors: NOMEM. */
[[nodiscard]] int slab_files_open(struct slab_files **ret_files,
                                  const struct slab_files_options *options,
                                  struct slab_disk *ret_disk);

/* Reports whether the member is calm, which means that no burst of commands is running. This
 * decides what happens to the memory of a slab that has moved to a file. While the member is
 * calm, that memory is returned to the kernel explicitly, because free() returns only memory at
 * the end of the heap. During a burst, and before the first call, the memory is reused for a new
 * slab. */
void slab_files_set_calm(struct slab_files *files, bool is_calm);

/* Reports that a client has written. For a while, the background jobs on slab files then pause
 * between their steps. */
void slab_files_note_write(struct slab_files *files);

/* Reports that a whole store is being loaded, and that another part of it has arrived. Values
 * that are written soon after this call do not stay in the page cache. */
void slab_files_note_load(struct slab_files *files);

/* Hands the syncs of new files to `late`, which postpones them until late_syncs_begin(). Until
 * then the kernel writes the files whenever it likes, so the store reads files that may not be
 * durable. Call this before the first job. `late` is borrowed until slab_files_close(). */
void slab_files_sync_late(struct slab_files *files, struct late_syncs *late);

/* Lists all files in `watch`, which is borrowed until slab_files_close(). Call this before the first
 * job. Once a file is lost, no other is changed, because the directory may be somebody else's. */
void slab_files_watch(struct slab_files *files, struct file_watch *watch);

/* Returns true if the watch has found that this file is missing. */
bool slab_files_miss(const struct slab_files *files, uint64_t number);

/* Locks the data directory with the same lock that the journal uses. The lock is held until
 * *ret_file is closed. Returns 0 or an errno. */
[[nodiscard]] int slab_files_lock(const struct slab_files *files, int *ret_file);

/* Tests whether the directory supports mapping an unnamed file. Returns 0, or the errno with which
 * its file system refuses that. */
[[nodiscard]] int slab_files_try_mapping(const char *directory);

/* Returns true if the directory is on a copy-on-write file system such as btrfs, even if
 * overlayfs lies on top of that. */
bool slab_files_are_copied_on_write(const char *directory);

/* Makes all jobs that write fail at once, from now on. */
void slab_files_cancel(struct slab_files *files);

/* Closes and frees `files`. No job and no mapping may be left. NULL is allowed. */
void slab_files_close(struct slab_files *files);

/* Writes the path of a file into path[SLAB_FILES_PATH_BYTES]. */
void slab_files_path(const struct slab_files *files, uint64_t number, char *path);

/* Returns the errno that describes the error of a slab_event. */
int slab_files_errno(int error);

#endif
