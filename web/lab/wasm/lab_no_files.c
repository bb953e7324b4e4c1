/* SPDX-License-Identifier: MIT */
/* lab_no_files.c -- takes the place of src/journal/fs.c, because a browser has no files. The
 * journal never asks for its default file system here, since each node of the lab is given a
 * simulated disk. */
#include <stdlib.h>

#include "fs.h"

struct fs *fs_system(void)
{
    abort();
}
