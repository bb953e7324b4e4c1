/* SPDX-License-Identifier: MIT */
/* finding.h -- a run that failed in a soak (decree sim --forever), and the text file that replays
 * it.
 *
 *     # decree sim --replay THIS-FILE --trace | less -S
 *     finding: 1                           the number of this format
 *     version: 0.3.0                       of the program that found it
 *     options: --seed 4711 --loss 10%      the words of sim_choice.h
 *     checker: agreement                   or one of the FINDING_ names below
 *     because: slot 7 has two values
 *
 * Each of these fields occurs once. Empty lines, comments and other fields are ignored. People may edit
 * the options, so the file has no checksum. A file that is cut off in its options lacks the later fields.
 */
#ifndef DECREE_CMD_FINDING_H
#define DECREE_CMD_FINDING_H

#include <stdio.h>

#include "sim_choice.h"

#define FINDING_ASSERTION "assertion"
#define FINDING_CRASH "crash"
#define FINDING_HANG "hang"
#define FINDING_NAME_BYTES 64u

struct finding {
    uint64_t seed;
    char version[FINDING_NAME_BYTES];
    char options[SIM_CHOICE_TEXT_BYTES];
    char checker[FINDING_NAME_BYTES];
    char because[VERDICT_TEXT_MAX];
};

/* Fills the finding. Bytes of the texts that are not printable ASCII become spaces. */
void finding_init(struct finding *finding, const struct sim_choice *choice, const char *checker,
                  const char *because);

void finding_write(const struct finding *finding, FILE *out);

/* Reads a finding from an untrusted file, and checks that its options allow a run. *ret_choice
 * borrows nothing from the file. Errors: IO, INVALID, NOMEM; error_text holds SENTENCE_BYTES. */
[[nodiscard]] int finding_read(const char *path, char *error_text, struct finding *ret_finding,
                               struct sim_choice *ret_choice);

#endif
