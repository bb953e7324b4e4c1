/* SPDX-License-Identifier: MIT */
/* sentence.h -- the text that explains an error to a person: what is wrong, where, and what to
 * do. */
#ifndef DECREE_BASE_SENTENCE_H
#define DECREE_BASE_SENTENCE_H

#define SENTENCE_BYTES 1400u /* size of the buffers for these texts; longer ones are cut */

/* Writes the text and returns error. */
__attribute__((format(printf, 3, 4))) int sentence_fail(char *sentence, int error,
                                                        const char *format, ...);

/* Writes the text of decree_error_text(), and returns error. Writes nothing if error is 0. */
int sentence_explain(char *sentence, int error);

#endif
