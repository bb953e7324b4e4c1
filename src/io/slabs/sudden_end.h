/* SPDX-License-Identifier: MIT */
/* sudden_end.h -- ends the process at once, with a sentence that says why. Only decree's own programs link it, because the library
 * never ends a process.
 *
 * An orderly stop could wait for a disk that has failed. So any thread may call this, and so may the handler of a fault in a mapping.
 */
#ifndef DECREE_SLABS_SUDDEN_END_H
#define DECREE_SLABS_SUDDEN_END_H

/* Makes sudden_end() pass its text to tell() instead of standard error. If `tell` is NULL, the text
 * goes to standard error again. No other thread may call sudden_end() meanwhile. */
void sudden_end_redirect(void (*tell)(void *context, const char *error_text), void *context);

/* Ends the process in a few seconds, even if nobody reads its last message. */
void sudden_end_soon(int status);

__attribute__((format(printf, 2, 3))) _Noreturn void sudden_end(int status, const char *format,
                                                                ...);

#endif
