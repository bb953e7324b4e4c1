/* SPDX-License-Identifier: MIT */
/* takeover.h -- converts the folder of a stopped etcd so that a member of decree can start from it. takeover_plan.h has
 * the protocol.
 *
 * All that it writes is in DATA/member/decree: the converted store (the base), and the file of takeover_record.h. The
 * takeover is over when the member has started and written its identity file there. Until then each start continues it, or
 * begins it again if etcd has run meanwhile.
 *
 * After an error, `error_text` has the reason. It has room for SENTENCE_BYTES.
 */
#ifndef DECREE_CMD_TAKEOVER_H
#define DECREE_CMD_TAKEOVER_H

#include "folder_layout.h"
#include "serve_options.h"
#include "takeover_record.h"

/* Carries out the takeover, and waits for the other members as long as it takes. options->cluster
 * has only this member, as its flags describe it. On success, the file of takeover_record.h says
 * whether this member founds the cluster or joins it. */
[[nodiscard]] int takeover_run(const struct serve_options *options,
                               const struct folder_layout *layout, char *error_text);

/*
 * Call this at each start of a folder that was taken over. It refuses the folder if etcd runs on
 * it, or has run on it since. Otherwise *ret_lock keeps etcd from starting on it while that file is
 * open, and a link (folder_layout.h) does so afterwards. The caller closes the file, after an error too.
 */
[[nodiscard]] int takeover_guard(const struct folder_layout *layout, struct etcd_file *ret_lock,
                                 char *error_text);

#endif
