/* SPDX-License-Identifier: MIT */
/* replica_wait.h -- a replica without data, before it is a member: it answers on its peer port that it has none, and
 * asks the others until replica_plan.h lets it start. It stores nothing, so a kill leaves nothing behind. */
#ifndef DECREE_SERVER_REPLICA_WAIT_H
#define DECREE_SERVER_REPLICA_WAIT_H

#include "serve_options.h"

/* Blocks without a limit of time, on a loop of its own. *ret_step is WAIT after SIGTERM or SIGINT. With JOIN,
 * ret_roster has the replica's place. Errors, with a text of SENTENCE_BYTES: INVALID, IO, NOMEM. */
int replica_wait(const struct serve_options *options, bool is_restored, enum replica_step *ret_step,
                 struct roster *ret_roster, char *error_text);

#endif
