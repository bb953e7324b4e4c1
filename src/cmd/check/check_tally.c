/* SPDX-License-Identifier: MIT */
/* check_tally.c -- counts and judges the writes of `decree check`, with etcdctl's limits. */
#include "check_tally.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>

#define RATE_SHARE_MIN 0.9
#define SLOWEST_S_MAX 0.5
#define DEVIATION_S_MAX 0.1

/* Updates the mean and the variance by Welford's method, which needs no list of the times. */
void check_tally_add_write(struct check_tally *tally, double took_s)
{
    double distance = took_s - tally->mean_s;

    tally->writes++;
    tally->mean_s += distance / (double)tally->writes;
    tally->squares += distance * (took_s - tally->mean_s);
    if (took_s > tally->slowest_s)
        tally->slowest_s = took_s;
}

void check_tally_add_error(struct check_tally *tally, const char *text)
{
    size_t i = 0;

    while (i + 1 < CHECK_ERRORS_MAX && tally->errors[i].count > 0 &&
           strncmp(tally->errors[i].text, text, CHECK_ERROR_BYTES - 1) != 0)
        i++;
    if (tally->errors[i].count++ == 0)
        snprintf(tally->errors[i].text, CHECK_ERROR_BYTES, "%s",
                 i + 1 < CHECK_ERRORS_MAX ? text : "other errors");
}

bool check_tally_judge_errors(const struct check_tally *tally, FILE *stream)
{
    if (tally->errors[0].count == 0)
        return true;
    fputs("FAIL: too many errors\n", stream);
    for (size_t i = 0; i < CHECK_ERRORS_MAX && tally->errors[i].count > 0; i++)
        fprintf(stream, "FAIL: ERROR(%s) -> %" PRIu64 "\n", tally->errors[i].text,
                tally->errors[i].count);
    return false;
}

bool check_tally_judge_speed(const struct check_tally *tally, uint32_t writes_per_s, FILE *stream)
{
    double rate = tally->writes > 0 ? (double)tally->writes / tally->elapsed_s : 0;
    double deviation_s = tally->writes > 0 ? sqrt(tally->squares / (double)tally->writes) : 0;
    bool keeps_up = rate > RATE_SHARE_MIN * writes_per_s;
    bool is_prompt = tally->slowest_s <= SLOWEST_S_MAX, is_steady = deviation_s <= DEVIATION_S_MAX;
    bool passes = check_tally_judge_errors(tally, stream) && keeps_up && is_prompt && is_steady;

    fprintf(stream, "%s %.0f writes/s\n",
            keeps_up ? "PASS: Throughput is" : "FAIL: Throughput too low:", ceil(rate));
    fprintf(stream, "%s %fs\n",
            is_prompt ? "PASS: Slowest request took" : "Slowest request took too long:",
            tally->slowest_s);
    fprintf(stream, "%s %fs\n", is_steady ? "PASS: Stddev is" : "Stddev too high:", deviation_s);
    fputs(passes ? "PASS\n" : "FAIL\n", stream);
    return passes;
}
