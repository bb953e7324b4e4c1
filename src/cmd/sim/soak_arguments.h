/* SPDX-License-Identifier: MIT */
/* soak_arguments.h -- parses the options of `decree sim` for --forever, and for replaying its
 * failed runs. */
#ifndef DECREE_CMD_SOAK_ARGUMENTS_H
#define DECREE_CMD_SOAK_ARGUMENTS_H

#include <argp.h>

/* This is a child of the parser in sim_arguments.c, with the same input. It completes the struct
 * soak_plan for --forever. */
extern const struct argp soak_argp;

#endif
