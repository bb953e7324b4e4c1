/* SPDX-License-Identifier: MIT */
/* mock_root.h -- a temporary folder with a proc/ and a sys/ that a test writes. Include it after cmocka.h. */
#ifndef DECREE_TESTS_MOCK_ROOT_H
#define DECREE_TESTS_MOCK_ROOT_H

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>

#include "fs_util.h"

static char root[64];

static int make_root(void **)
{
    (void)snprintf(root, sizeof(root), "/tmp/decree-root-XXXXXX");
    return mkdtemp(root) == NULL;
}

static int remove_entry(const char *path, const struct stat *status, int flag, struct FTW *walk)
{
    (void)status, (void)flag, (void)walk;
    return remove(path);
}

static int remove_root(void **)
{
    return nftw(root, remove_entry, 16, FTW_DEPTH | FTW_PHYS);
}

static void write_text(const char *folder, const char *name, const char *text)
{
    char whole[FS_PATH_MAX], path[FS_PATH_MAX];
    FILE *file;

    fs_path(whole, root, folder);
    assert_int_equal(fs_make_directories(fs_system(), whole), 0);
    fs_path(path, whole, name);
    file = fopen(path, "we");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}

#endif
