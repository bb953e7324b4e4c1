/* SPDX-License-Identifier: MIT */
/* synod_json.h -- prints the steps of a synod to stdout, as one JSON object a line.
 *
 * `seconds` is the time since the start. A value is "value" if it is UTF-8, else "value_base64".
 */
#ifndef DECREE_ORIGINS_SYNOD_JSON_H
#define DECREE_ORIGINS_SYNOD_JSON_H

#include "synod_arguments.h"

void synod_json_print(const struct synod_arguments *arguments, double seconds,
                      const struct synod_happening *happening);

/* Prints which node this is, and of which synod. */
void synod_json_print_start(const struct synod_arguments *arguments, double seconds);

/* Prints an object with the value alone. */
void synod_json_print_value(const uint8_t *data, size_t size);

#endif
