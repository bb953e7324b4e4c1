/* SPDX-License-Identifier: MIT */
/* load_view.h -- merges and sorts the load reports of all members, and prints them as tables or as JSON. */
#ifndef DECREE_CMD_LOAD_VIEW_H
#define DECREE_CMD_LOAD_VIEW_H

#include "survey.h"

enum load_section {
    SECTION_MEMBERS = 1,
    SECTION_FLOWS,
    SECTION_CLIENTS,
    SECTION_CONNECTIONS,
    SECTION_USERS,
    SECTION_METHODS,
    SECTION_PREFIXES,
    SECTION_SLOWEST,
    SECTION_WATCHERS,
    SECTIONS
};

enum load_order { ORDER_LOAD = 0, ORDER_CALLS, ORDER_BYTES, ORDER_TIME };

struct load_view {
    const struct survey *survey; /* the members and their answers, which are LoadReports */
    enum load_order order;
    size_t limit; /* the most rows of a section */
    size_t width; /* the width of the terminal; 0: there is none */
};

/* Prints an empty line and the section, or nothing if it has no rows. Returns the exit status. */
int load_view_print(const struct load_view *view, enum load_section section, FILE *stream);

/* Prints a comma and the section as a field of a JSON object. Returns the exit status. */
int load_view_print_json(const struct load_view *view, enum load_section section);

#endif
