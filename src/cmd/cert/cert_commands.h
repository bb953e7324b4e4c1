/* SPDX-License-Identifier: MIT */
/* cert_commands.h -- the subcommands of `decree cert`. Each gets its own word as argv[0], and
 * returns the exit status. */
#ifndef DECREE_CMD_CERT_COMMANDS_H
#define DECREE_CMD_CERT_COMMANDS_H

int cert_init(int argc, char **argv);
int cert_member(int argc, char **argv);
int cert_client(int argc, char **argv);
int cert_revoke(int argc, char **argv);
int cert_rotate(int argc, char **argv);

#endif
