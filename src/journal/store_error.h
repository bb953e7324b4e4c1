/* SPDX-License-Identifier: MIT */
/* store_error.h -- what went wrong with the disk, as a code for the caller and a sentence for
 * people. */
#ifndef DECREE_STORE_ERROR_H
#define DECREE_STORE_ERROR_H

struct store_error {
    int code;         /* decree_error: IO, CORRUPT, LOCKED, IDENTITY, VERSION, INVALID, NOMEM */
    int system_errno; /* the positive errno of the file operation that failed, or 0 */
    /* A sync has failed, so all writes since the last successful sync may be lost. The caller must
     * stop. */
    bool fatal;
    char text[512]; /* a sentence that names the file; no full stop, no newline */
};

/* Fills in the error's code and text. Returns `code`, so that a caller can write `return
 * store_error_set(...)`. */
__attribute__((format(printf, 4, 5))) int store_error_set(struct store_error *error, int code,
                                                          int system_errno, const char *format,
                                                          ...);

/* Returns true for the errno of a full disk or an exhausted quota. */
bool store_errno_is_full(int system_errno);

/* Marks the error of a sync or a direct write as fatal, unless the disk is full or no descriptor is
 * free. Every other errno is fatal, because a bad medium reports many besides EIO, such as ENODATA,
 * EREMOTEIO, ENOLINK and ETIMEDOUT. `error` must be filled in already. Returns its code. */
int store_error_of_sync(struct store_error *error);

#endif
