/* SPDX-License-Identifier: MIT */
/* member_annex.h -- supplies the ordered log and the registers of a running member for its
 * snapshots (etcd_files/annex.h). */
#ifndef DECREE_SERVER_MEMBER_ANNEX_H
#define DECREE_SERVER_MEMBER_ANNEX_H

#include "annex.h"
#include "log_backend.h"

/* Returns the source from which a snapshot reads the ordered log and the registers. The backend,
 * which also leads to the member's node, is borrowed for as long as the source is used. */
struct annex_source member_annex_source(struct log_backend *backend);

#endif
