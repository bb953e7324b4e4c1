/* SPDX-License-Identifier: MIT */
/* fake_direct.h -- direct writes for the gated disk. A write that was begun ends when the test says how. */
#ifndef DECREE_TESTS_STORE_FAKE_DIRECT_H
#define DECREE_TESTS_STORE_FAKE_DIRECT_H

#include <stdatomic.h>

#include "fs_direct.h"
#include "gated_fs.h"

struct fake_direct {
    struct gated_fs gated; /* first: gated.fs is the disk for the journal */
    struct fs_ops ops;
    atomic_int attach_error, write_error; /* of the next call; negative errnos */
    atomic_int repeats; /* writes that were the same as the refused one before them */

    /* For the thread that begins writes. */
    int begin_error;
    int outcome; /* of end(); with an error, half of the bytes are written; -EINPROGRESS: it stalls */
    bool is_begun;
    uint32_t begins; /* calls */
};

void fake_direct_init(struct fake_direct *fake, struct fake_disk *disk);

#endif
