/* SPDX-License-Identifier: MIT */
/* lab.h -- runs a script on the shipped protocol code, and reports each event as a line of JSON.
 *
 * A script is a line of setup, and a line for each action. It determines the run completely.
 * web/ui/lab/run/script.ts explains the words, and web/ui/lab/run/events.ts the events.
 *
 *     synod nodes=3 seed=7 hold-timers
 *     0 propose 1 dark%20red
 *     5ms drop 2
 *
 *     setup    synod|register|log [nodes=3] [seed=1] [founders=N] [prepare-quorum=N]
 *                                 [vote-quorum=N] [hold-timers] [hold-messages]
 *              sim [TEXT...]      the options of `decree sim`
 *     action   TIME propose NODE TEXT
 *              TIME read|timeout|crash|restart|freeze|thaw|stall|unstall|wipe NODE
 *              TIME add|remove|replace NODE
 *              TIME cut|mend FROM TO
 *              TIME deliver|hold|drop|duplicate MESSAGE
 *              TIME delay MESSAGE TIME
 *
 * Spaces separate the words. Numbers are whole and decimal. A TIME counts nanoseconds since the
 * start, or milliseconds if it ends with "ms". A TEXT is UTF-8 without a zero byte, in which %XX
 * stands for a byte, as in a URL. A mutant is another build, so the setup does not name it.
 *
 * Scripts are untrusted. The events do not depend on how a run is divided into calls.
 */
#ifndef DECREE_LAB_LAB_H
#define DECREE_LAB_LAB_H

#include <stddef.h>
#include <stdint.h>

#define LAB_LINE_BYTES_MAX 2048u
#define LAB_ACTIONS_MAX 4096u
#define LAB_TIME_NS_MAX UINT64_C(3600000000000) /* every run ends here at the latest */

struct lab;

/* Receives one event as a line, which is valid only during the call. It ends with a newline, and
 * has no zero byte. This function must not call the lab. */
typedef void lab_output(void *context, const char *line, size_t size);

/* Opens a lab with a line of setup. Events before report_from_ns are neither formatted nor
 * reported, so a replay is cheap. Errors: INVALID, after an event "refused". */
int lab_open(struct lab **ret_lab, const char *setup, uint64_t report_from_ns, lab_output *output,
             void *context);

/* Adds an action, not before lab_now() or the previous action. lab_run() performs it, or reports
 * "refused" if it is impossible at its time.
 * Errors: INVALID for a line that is malformed, late or one too many, after an event "refused". */
int lab_act(struct lab *lab, const char *action);

/* Runs until until_ns, and reports all events up to and including that time. Returns false if
 * the run has ended. A run ends at a violation, when the simulation of its seed is complete, or
 * at a limit of work or messages. It also ends at LAB_TIME_NS_MAX, and no event reports that.
 *
 * A run of "sim" cannot pause, so each call silently repeats it from its start. Therefore ask
 * for long stretches of time.
 */
bool lab_run(struct lab *lab, uint64_t until_ns);

/* Returns the time that the run has reached, or at which it has ended. A handler of failed asserts
 * may call it too. */
uint64_t lab_now(const struct lab *lab);

/* Frees the lab, which may be NULL. */
void lab_close(struct lab *lab);

#endif
