/* SPDX-License-Identifier: MIT */
/* soak_arguments.h -- the options of `decree sim` for a soak, and for the replay of its findings. */
#ifndef DECREE_CMD_SOAK_ARGUMENTS_H
#define DECREE_CMD_SOAK_ARGUMENTS_H

#include <argp.h>

/* A child of the parser of sim_arguments.c, with the same input. It completes the plan of a soak. */
extern const struct argp soak_argp;

#endif
