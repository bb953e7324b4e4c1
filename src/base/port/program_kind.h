/* SPDX-License-Identifier: MIT */
/* program_kind.h -- what a program has opened. Each kind would misread the commands of the others. */
#ifndef DECREE_BASE_PROGRAM_KIND_H
#define DECREE_BASE_PROGRAM_KIND_H

/* The numbers are stored in data directories. 0 is an unknown kind, which fits all. */
enum program_kind { PROGRAM_NODE = 1, PROGRAM_LOG, PROGRAM_BROADCAST };

#endif
