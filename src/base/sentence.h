/* SPDX-License-Identifier: MIT */
/* sentence.h -- the text that explains an error to a person: what is wrong, where, and what to
 * do. */
#ifndef DECREE_BASE_SENTENCE_H
#define DECREE_BASE_SENTENCE_H

#define SENTENCE_BYTES 1400u /* The size of a buffer for an error's text. Longer texts are cut. */

/* Formats an error's text into `sentence`, a buffer of SENTENCE_BYTES, and returns `error`. */
__attribute__((format(printf, 3, 4))) int sentence_fail(char *sentence, int error,
                                                        const char *format, ...);

/* Writes the text of decree_error_text(), and returns error. Writes nothing if error is 0. */
int sentence_explain(char *sentence, int error);

#endif
