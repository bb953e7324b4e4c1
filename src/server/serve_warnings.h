/* SPDX-License-Identifier: MIT */
/* serve_warnings.h -- warns if a member's TLS does not fit its addresses or its users. */
#ifndef DECREE_SERVER_SERVE_WARNINGS_H
#define DECREE_SERVER_SERVE_WARNINGS_H

#include "serve_options.h"

void serve_warn_of_hosts(const struct serve_options *options, const struct serve_tls *tls);

/* Warns if users can log in without TLS. Call this for a member whose authentication is on. */
void serve_warn_of_plain_auth(const struct serve_options *options);

/* Notes that an output of this process's log has lost a line. Any thread may call this. */
void serve_note_lost_line(const char *place, const char *reason);

/* Warns of the last such loss, at most every ten seconds. An output that still fails loses this
 * line too, so the warning repeats until the output works. */
void serve_warn_of_lost_lines(const struct logger *logger, uint64_t now_ms);

#endif
