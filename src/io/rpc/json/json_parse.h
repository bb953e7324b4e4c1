/* SPDX-License-Identifier: MIT */
/* json_parse.h -- parses JSON with jansson, and tells a lack of memory from a malformed text. */
#ifndef DECREE_RPC_JSON_PARSE_H
#define DECREE_RPC_JSON_PARSE_H

#include <jansson.h>

/* Works like json_loadb(). Returns NOMEM if an allocation has failed, and INVALID if the text is
 * malformed. In the second case `fault` gets the reason. `fault` may be NULL. */
int json_parse_text(const char *text, size_t size, size_t flags, json_error_t *fault,
                    json_t **ret_root);

#endif
