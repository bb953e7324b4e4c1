/* SPDX-License-Identifier: MIT */
/* synod_get.h -- decree synod get: asks a node of a synod for the chosen value, whichever transport
 * the node uses. */
#ifndef DECREE_CMD_SYNOD_GET_H
#define DECREE_CMD_SYNOD_GET_H

/* Runs the command, and returns its exit status. The arguments begin at argv[1]. */
[[nodiscard]] int synod_get(int argc, char **argv);

#endif
