/* SPDX-License-Identifier: MIT */
/* lab_arguments.h -- the command line of `decree lab`. */
#ifndef DECREE_CMD_LAB_ARGUMENTS_H
#define DECREE_CMD_LAB_ARGUMENTS_H

#include "serve_options.h"
#include "sim_choice.h"

#define LAB_FRAGMENT_BYTES (3 * SIM_CHOICE_TEXT_BYTES + 64)

struct lab_arguments {
    struct serve_address address;
    bool has_address; /* false: the address is the default */
    bool opens_browser;
    const char *folder;                /* of --export; NULL: the lab is served */
    char fragment[LAB_FRAGMENT_BYTES]; /* the end of the URL: "#sim=...", or empty */
};

/* Ends the process after --help, and if the line is wrong. */
void lab_arguments_parse(struct lab_arguments *arguments, int argc, char **argv);

#endif
