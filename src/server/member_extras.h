/* SPDX-License-Identifier: MIT */
/* member_extras.h -- supplies the ordered log and the registers of a running member for its
 * snapshots (etcd_files/extras.h). */
#ifndef DECREE_SERVER_MEMBER_EXTRAS_H
#define DECREE_SERVER_MEMBER_EXTRAS_H

#include "extras.h"
#include "log_backend.h"

/* Returns the source from which a snapshot reads the ordered log and the registers. The backend,
 * which also leads to the member's node, is borrowed for as long as the source is used. */
struct extras_source member_extras_source(struct log_backend *backend);

#endif
