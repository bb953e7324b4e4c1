/* SPDX-License-Identifier: MIT */
/* go_quote.h -- quotes bytes as Go's %q does, which is the form that etcdctl prints. */
#ifndef DECREE_CMD_GO_QUOTE_H
#define DECREE_CMD_GO_QUOTE_H

#include <stddef.h>
#include <stdint.h>

#define GO_QUOTE_HEX_BYTES 4u

/* Writes the byte as an escape, such as \x7f, without a final zero. Returns the end of the escape. */
char *go_quote_hex(char *to, uint8_t byte);

/* Returns the quoted string, which the caller frees, or NULL when out of memory. */
char *go_quote(const void *data, size_t size);

#endif
