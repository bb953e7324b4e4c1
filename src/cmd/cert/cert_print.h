/* SPDX-License-Identifier: MIT */
/* cert_print.h -- reports of `decree cert`, and commands that can be pasted into a shell. */
#ifndef DECREE_CMD_CERT_PRINT_H
#define DECREE_CMD_CERT_PRINT_H

#include "cert_holder.h"

/* Begins to print a suggested command: an indented line with the program's name, as the user has
 * typed it, and `words`. */
void cert_print_command(const char *words);

/* Adds an option to the line of cert_print_command(), and quotes the value if a shell needs
 * that. */
void cert_print_option(const char *option, const char *value);

/* Prints a `decree cert` command for the user to run next, on the folder of this store. */
void cert_print_next(const struct cert_store *store, const char *words);

/* Prints one line about a member or client: its folder, kind, hosts and expiry. */
void cert_print_holder(const struct cert_store *store, const struct cert_holder *holder);

/*
 * Prints commands of decree and etcdctl that use this client's certificate. `endpoints` may be
 * NULL.
 */
void cert_print_client_use(const struct cert_store *store, const char *name, const char *endpoints);

#endif
