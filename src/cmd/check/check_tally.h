/* SPDX-License-Identifier: MIT */
/* check_tally.h -- counts the writes of `decree check` with their times and errors, and prints the
 * verdict in etcdctl's words. */
#ifndef DECREE_CMD_CHECK_TALLY_H
#define DECREE_CMD_CHECK_TALLY_H

#include <stdint.h>
#include <stdio.h>

#define CHECK_ERRORS_MAX 16u
#define CHECK_ERROR_BYTES 256u

struct check_tally { /* starts as all zero */
    uint64_t writes; /* the number of writes that have succeeded */
    double elapsed_s, slowest_s, mean_s;
    /* This is the sum of the squared distances of the writes' times from their mean. */
    double squares;
    struct {
        char text[CHECK_ERROR_BYTES];
        uint64_t count;
    } errors[CHECK_ERRORS_MAX]; /* The last entry counts all further kinds of errors. */
};

void check_tally_add_write(struct check_tally *tally, double took_s);
void check_tally_add_error(struct check_tally *tally, const char *text);

/* Each prints its verdict, and returns true if the check has passed. The verdict on speed includes
 * the one on errors. */
bool check_tally_judge_errors(const struct check_tally *tally, FILE *stream);
bool check_tally_judge_speed(const struct check_tally *tally, uint32_t writes_per_s, FILE *stream);

#endif
