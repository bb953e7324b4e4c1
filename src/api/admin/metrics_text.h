/* SPDX-License-Identifier: MIT */
/* metrics_text.h -- writes metrics in Prometheus' text format.
 *
 *     # HELP name what it is
 *     # TYPE name counter
 *     name{label="value"} 7
 *
 * The caller passes labels as they are written, without the braces, or NULL if there are none.
 */
#ifndef DECREE_ADMIN_METRICS_TEXT_H
#define DECREE_ADMIN_METRICS_TEXT_H

#include "byte_buffer.h"
#include "histogram.h"

#define METRICS_LABELS_BYTES 256u

void metrics_family(struct byte_buffer *out, const char *name, const char *type, const char *help);
void metrics_number(struct byte_buffer *out, const char *name, const char *labels, uint64_t number);
void metrics_real(struct byte_buffer *out, const char *name, const char *labels, double number);

/* Writes a whole family that has one number and no labels. */
void metrics_single(struct byte_buffer *out, const char *name, const char *type, const char *help,
                    uint64_t number);

/* Writes a histogram's buckets, sum and count. Its values are divided by `unit`, such as 1000 for
 * milliseconds that are shown as seconds. */
void metrics_histogram(struct byte_buffer *out, const char *name, const char *labels,
                       const struct histogram *histogram, double unit);

/* Escapes the value of a label, and truncates it if it does not fit. */
void metrics_escape(const char *value, char *ret_escaped, size_t size);

#endif
