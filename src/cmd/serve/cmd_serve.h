/* SPDX-License-Identifier: MIT */
/* cmd_serve.h -- runs decree in place of etcd, if it was started under that name or with etcd's
 * flags. */
#ifndef DECREE_CMD_CMD_SERVE_H
#define DECREE_CMD_CMD_SERVE_H

/* Returns true if the command line is meant to start an etcd: the program's name is etcd, or the
 * line begins with a flag of etcd and has no command. */
bool serve_is_etcd(int argc, char **argv);

/* Works like `decree serve`, but with etcd's defaults. Returns the exit status. */
[[nodiscard]] int serve_as_etcd(int argc, char **argv);

#endif
