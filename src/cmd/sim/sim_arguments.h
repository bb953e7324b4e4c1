/* SPDX-License-Identifier: MIT */
/* sim_arguments.h -- what was asked of `decree sim`. */
#ifndef DECREE_CMD_SIM_ARGUMENTS_H
#define DECREE_CMD_SIM_ARGUMENTS_H

#include "sim_choice.h"
#include "sim_feature.h"
#include "soak_plan.h"

struct sim_arguments {
    uint64_t first, last;
    struct sim_choice choice;          /* its scenario may be "all"; its seed is not used */
    const struct sim_feature *feature; /* Unless this is NULL, it makes the runs. */
    enum sim_trace_detail detail;
    const char *svg; /* a file's name; NULL: no drawing */
    struct sim_svg_window window;
    bool list, json;
    bool has_seed, has_range; /* by --seed or --seeds; by --seeds */
    bool is_soak;
    struct soak_plan soak; /* a replay uses its limit of CPU time too */
    uint64_t count;        /* of the seeds of a soak; 0: not given */
    const char *replay;    /* a file's name, or NULL */
};

/* Reads argv, whose first word it sets to the command's name. Ends the process for --help and for
 * what makes no sense, as argp does. */
void sim_arguments_parse(struct sim_arguments *ret_arguments, int argc, char **argv);

#endif
