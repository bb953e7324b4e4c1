/* SPDX-License-Identifier: MIT */
/* judgement_print.h -- prints a cluster's findings, and how many more failures it survives, as text
 * and as JSON. */
#ifndef DECREE_CMD_JUDGEMENT_PRINT_H
#define DECREE_CMD_JUDGEMENT_PRINT_H

#include "status_poll.h"

struct findings_style {
    size_t width; /* Lines are broken at this width, unless it is 0. */
    size_t limit; /* the most findings to print; 0: all */
    bool has_advice, has_notices;
};

void judgement_print_margin(const struct judgement *judgement, FILE *stream, size_t width);
void judgement_print_findings(const struct judgement *judgement, FILE *stream,
                              struct findings_style style);

/* Prints a paragraph for each member whose answer is missing. */
void status_poll_print_errors(const struct status_poll *status_poll, FILE *stream, size_t width);

/* Adds the fields "quorum" and "findings" to the open object. */
void judgement_put_json(struct json_writer *json, const struct judgement *judgement);

/* Returns "down", "cut off" or "not heard" for the member judgement->best->members[place]. Tables
 * show this word for a member that the others do not reach. */
const char *judgement_absence(const struct judgement *judgement, size_t place);

/* Prints the sentence wrapped at `width`. If there is a label, the lines are indented. */
void paragraph_print(FILE *stream, const char *label, const char *sentence, size_t width);

/* Formats the time as "2026-03-01 17:02:11", in UTC as in the log. */
struct shown shown_date(uint64_t at_ms);

#endif
