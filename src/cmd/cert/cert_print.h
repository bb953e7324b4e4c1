/* SPDX-License-Identifier: MIT */
/* cert_print.h -- reports of `decree cert`, and commands that can be pasted into a shell. */
#ifndef DECREE_CMD_CERT_PRINT_H
#define DECREE_CMD_CERT_PRINT_H

#include "cert_holder.h"

/* Begins an indented line with this program, as the user has called it, and the words. */
void cert_print_command(const char *words);

/* Continues the line; quotes the value if a shell needs that. */
void cert_print_option(const char *option, const char *value);

/* A whole line with a part of `decree cert` for this store. */
void cert_print_next(const struct cert_store *store, const char *words);

/* One line with the folder, the kind, the hosts and the expiry. */
void cert_print_holder(const struct cert_store *store, const struct cert_holder *holder);

/* Commands of decree and etcdctl for a client. endpoints may be NULL. */
void cert_print_client_use(const struct cert_store *store, const char *name, const char *endpoints);

#endif
