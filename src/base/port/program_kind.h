/* SPDX-License-Identifier: MIT */
/* program_kind.h -- what a program has opened. Each kind would misread the commands of the others. */
#ifndef DECREE_BASE_PROGRAM_KIND_H
#define DECREE_BASE_PROGRAM_KIND_H

/* The numbers are stored in data directories and exports. 0 is an unknown kind, which fits all. */
enum program_kind { PROGRAM_NODE = 1, PROGRAM_LOG, PROGRAM_BROADCAST };

/* Returns the name of the stored kind if it does not fit the opened one, and otherwise NULL. */
static inline const char *program_kind_misfit(enum program_kind stored, enum program_kind opened)
{
    if (stored == 0 || opened == 0 || stored == opened)
        return nullptr;
    return stored == PROGRAM_NODE ? "node" : stored == PROGRAM_LOG ? "log" : "broadcast";
}

#endif
