/* SPDX-License-Identifier: MIT */
/* sim_arguments.h -- the parsed command line of `decree sim`. */
#ifndef DECREE_CMD_SIM_ARGUMENTS_H
#define DECREE_CMD_SIM_ARGUMENTS_H

#include "sim_choice.h"
#include "sim_feature.h"
#include "soak_plan.h"

struct sim_arguments {
    uint64_t first, last;
    struct sim_choice choice;          /* its scenario may be "all"; its seed is not used */
    const struct sim_feature *feature; /* the feature that makes the runs, or NULL */
    enum sim_trace_detail detail;
    const char *svg; /* the file for the diagram, or NULL */
    struct sim_svg_window window;
    bool list, json;
    /* has_seed is set by --seed and by --seeds, and has_range only by --seeds. */
    bool has_seed, has_range;
    bool is_soak;
    struct soak_plan soak; /* The plan of --forever. A replay uses its limit of CPU time too. */
    uint64_t count;        /* the number of seeds for --forever; 0: not given */
    const char *replay;    /* the file of a failed run to replay, or NULL */
};

/* Parses the command line, and sets argv[0] to the command's name. It ends the process after
 * --help, and if the line is invalid. */
void sim_arguments_parse(struct sim_arguments *ret_arguments, int argc, char **argv);

#endif
