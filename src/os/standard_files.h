/* SPDX-License-Identifier: MIT */
/* standard_files.h -- copes with standard descriptors that are closed, or that nobody reads. */
#ifndef DECREE_OS_STANDARD_FILES_H
#define DECREE_OS_STANDARD_FILES_H

#include <stddef.h>

/* Opens /dev/null on each of the descriptors 0 to 2 that is closed. Otherwise the next file or
 * socket would get that number: libuv aborts when it closes one, and printed text would go into it.
 * Standard input and output still fail as if they were closed. */
void standard_files_fill(void);

/* Writes as much as is possible without waiting for a reader, and returns the number of bytes. The
 * descriptor's flags stay as they are, because other programs share them. May raise SIGPIPE. */
size_t standard_files_write(int descriptor, const char *text, size_t size);

#endif
