/* SPDX-License-Identifier: MIT */
/* cert_print.h -- reports of `decree cert`, and commands that can be pasted into a shell. */
#ifndef DECREE_CMD_CERT_PRINT_H
#define DECREE_CMD_CERT_PRINT_H

#include "cert_holder.h"

/* Begins an indented line with the program's name, as the user has typed it, and the words. */
void cert_print_command(const char *words);

/* Adds an option to that line, and quotes the value if a shell needs that. */
void cert_print_option(const char *option, const char *value);

/* Prints a whole `decree cert` command for this store. */
void cert_print_next(const struct cert_store *store, const char *words);

/* Prints one line with the holder's folder, kind, hosts and expiry. */
void cert_print_holder(const struct cert_store *store, const struct cert_holder *holder);

/*
 * Prints commands of decree and etcdctl that use this client's certificate. `endpoints` may be
 * NULL.
 */
void cert_print_client_use(const struct cert_store *store, const char *name, const char *endpoints);

#endif
