/* SPDX-License-Identifier: MIT */
/* fake_direct.h -- adds direct writes to the test's gated disk (struct gated_fs). The test
 * decides when and how such a write ends. */
#ifndef DECREE_TESTS_STORE_FAKE_DIRECT_H
#define DECREE_TESTS_STORE_FAKE_DIRECT_H

#include <stdatomic.h>

#include "fs_direct.h"
#include "gated_fs.h"

struct fake_direct {
    struct gated_fs gated; /* first: gated.fs is the disk for the journal */
    struct fs_ops ops;
    /* The next attach or write fails with this negative errno. */
    atomic_int attach_error, write_error;
    /* Counts how often a write that ended with EAGAIN was repeated with the same bytes and
     * offset. */
    atomic_int repeats;

    /* Only the thread that begins writes uses the fields from here on. */
    int begin_error;
    /* The result that end() returns. If it is an error, half of the bytes are still written. If
     * it is -EINPROGRESS, the write stalls. */
    int outcome;
    bool is_begun;
    uint32_t begins; /* how often begin() was called */
};

void fake_direct_init(struct fake_direct *fake, struct fake_disk *disk);

#endif
