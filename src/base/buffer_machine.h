/* SPDX-License-Identifier: MIT */
/* buffer_machine.h -- gives the functions that work in slices to a machine that saves and loads one buffer. */
#ifndef DECREE_BASE_BUFFER_MACHINE_H
#define DECREE_BASE_BUFFER_MACHINE_H

#include <decree/node.h>

/* Returns a machine that does what `given` does, but uses neither save and load nor digest_saved_bytes. It may point to
 * `given`, which must not move. */
struct decree_machine buffer_machine_streamed(struct decree_machine *given);

#endif
