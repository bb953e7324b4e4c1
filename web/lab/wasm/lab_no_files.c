/* SPDX-License-Identifier: MIT */
/* lab_no_files.c -- takes the place of src/journal/fs.c. A browser has no files, and each node of the lab names a simulated
 * disk, so the journal never asks for its default. */
#include <stdlib.h>

#include "fs.h"

struct fs *fs_system(void)
{
    abort();
}
