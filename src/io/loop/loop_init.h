/* SPDX-License-Identifier: MIT */
/* loop_init.h -- makes an event loop in a process that may have closed its standard descriptors. */
#ifndef DECREE_LOOP_LOOP_INIT_H
#define DECREE_LOOP_LOOP_INIT_H

#include <uv.h>

#include "standard_files.h"

/* Returns 0 or libuv's error. */
[[nodiscard]] static inline int loop_init(uv_loop_t *loop)
{
    standard_files_fill();
    return uv_loop_init(loop);
}

#endif
