/* SPDX-License-Identifier: MIT */
/* json_text.h -- loads a JSON file that a person has written: it may have comments, and commas before } and ]. */
#ifndef DECREE_CMD_JSON_TEXT_H
#define DECREE_CMD_JSON_TEXT_H

#include <jansson.h>

/* The caller releases the root. Errors: IO, INVALID, NOMEM; error_text holds SENTENCE_BYTES. */
int json_text_load(const char *path, char *error_text, json_t **ret_root);

#endif
