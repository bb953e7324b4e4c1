/* SPDX-License-Identifier: MIT */
/* aside.h -- sets the files of a damaged data directory aside by renaming them, and lists them.
 *
 * NAME becomes NAME.SEQUENCE.aside. The sequence is decimal, and counts the files from 1 in the order in
 * which they were set aside. Their bytes do not change.
 *
 * After a recovery they become NAME.NUMBER.kept, with the first free number from their sequence on. Nothing
 * reads or deletes such files.
 */
#ifndef DECREE_JOURNAL_ASIDE_H
#define DECREE_JOURNAL_ASIDE_H

#include "directory.h"

#define ASIDE_ORIGINAL_MAX 32u

struct aside {
    char original[ASIDE_ORIGINAL_MAX];
    uint64_t sequence;
};

/* The files that were set aside (renamed) after damage, oldest first. Some may be intact. */
struct aside_list {
    struct aside *files;
    size_t count, capacity;
};

/* Writes the name that the file has now into name[FS_NAME_MAX]. */
void aside_name(const struct aside *aside, char *name);

/* Lists the files that were set aside. The caller frees ret_list->files. Errors: IO, NOMEM. */
[[nodiscard]] int aside_find(const struct directory *directory, struct aside_list *ret_list);

/* Sets the file `original` aside, if it exists, by a durable rename. Errors: IO, NOMEM. */
[[nodiscard]] int aside_add(const struct directory *directory, const char *original);

/* Renames all files that were set aside to NAME.NUMBER.kept, durably. The newest is renamed
 * first. So if a crash interrupts this, the files that are still set aside form the beginning of
 * a journal. Errors: IO, NOMEM. */
[[nodiscard]] int aside_keep_all(const struct directory *directory);

#endif
