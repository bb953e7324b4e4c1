/* SPDX-License-Identifier: MIT */
/* soak_arguments.h -- parses the options of `decree sim` for --forever, and for replaying its
 * failed runs. */
#ifndef DECREE_CMD_SOAK_ARGUMENTS_H
#define DECREE_CMD_SOAK_ARGUMENTS_H

#include <argp.h>

/* The argp parser for the options of --forever. It is a child of the parser in sim_arguments.c,
 * and gets the same `input` pointer. With --forever, it completes the struct soak_plan. */
extern const struct argp soak_argp;

#endif
