/* SPDX-License-Identifier: MIT */
/* soak_report.h -- prints the output of `decree sim --forever`: progress on stderr, failed runs and
 * the summary on stdout. */
#ifndef DECREE_CMD_SOAK_REPORT_H
#define DECREE_CMD_SOAK_REPORT_H

#include "finding.h"
#include "soak_plan.h"

enum soak_end { SOAK_END_SEEDS = 1, SOAK_END_TIME, SOAK_END_SIGNAL, SOAK_END_ERROR };

struct soak_report {
    const struct soak_plan *plan;
    bool json;

    /* soak.c keeps the fields from here to `skipped` up to date. */
    uint64_t passed_ns;
    uint64_t covered_end; /* All seeds from the first one to just before this one are finished. */
    uint64_t runs[SOAK_KINDS_END], skipped[SOAK_KINDS_END];

    uint64_t findings, kept;
    uint64_t progress_at_ns; /* when the next line of progress is due */
    bool is_terminal, has_open_line;
};

/* Starts the report, and prints which runs are planned. It borrows `plan`. */
void soak_report_begin(struct soak_report *report, const struct soak_plan *plan, bool json);

/* Prints the progress if it is due. */
void soak_report_progress(struct soak_report *report);

/* Removes the line of progress from a terminal. */
void soak_report_clear(struct soak_report *report);

/* Counts and prints a failed run. `problem` says why its file was not kept, or is NULL if the file
 * is at `path`. */
void soak_report_finding(struct soak_report *report, const struct finding *finding,
                         const char *path, const char *problem);

void soak_report_end(struct soak_report *report, enum soak_end end);

#endif
