/* SPDX-License-Identifier: MIT */
/* member_annex.h -- the ordered log and the registers of a running member, for its snapshots (etcd/files/annex.h). */
#ifndef DECREE_SERVER_MEMBER_ANNEX_H
#define DECREE_SERVER_MEMBER_ANNEX_H

#include "annex.h"
#include "log_backend.h"

/* The backend also gives access to the member's node. It is borrowed for as long as the source is
 * used. */
struct annex_source member_annex_source(struct log_backend *backend);

#endif
