/* SPDX-License-Identifier: MIT */
/* serve_warnings.h -- warns if a member's TLS does not fit its addresses or its users. */
#ifndef DECREE_SERVER_SERVE_WARNINGS_H
#define DECREE_SERVER_SERVE_WARNINGS_H

#include "serve_options.h"

void serve_warn_of_hosts(const struct serve_options *options, const struct serve_tls *tls);

/* Warns if users can log in without TLS. Call this for a member whose authentication is on. */
void serve_warn_of_plain_auth(const struct serve_options *options);

#endif
