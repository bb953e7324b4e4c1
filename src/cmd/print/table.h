/* SPDX-License-Identifier: MIT */
/* table.h -- rows of texts: with lines around them, or a row a line with commas between. */
#ifndef DECREE_CMD_TABLE_H
#define DECREE_CMD_TABLE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include "output.h"

#define TABLE_COLUMNS_MAX 12u

struct table { /* row by row, the first the heads; zeroed before the first cell is added */
    size_t columns;
    char **cells;
    size_t count, room;
    bool failed; /* there was no memory for a cell */
};

/* Begins with the heads. */
void table_init(struct table *table, const char *const *heads, size_t columns);

/* The next cell. */
__attribute__((format(printf, 2, 3))) void table_add(struct table *table, const char *format, ...);

/* Each prints the table and releases it; one that has only heads is not printed. 0, or EXIT_FAILED after a
 * sentence: there was no memory. */
int table_print(struct table *table);
int table_print_simple(struct table *table); /* a row a line, without the heads */

/* The same without lines. sides has an l or an r for each column, at which its cells are aligned. Control characters
 * become "?". */
int table_print_columns(struct table *table, FILE *stream, const char *sides);

/* The same within a width, unless that is 0. While the table is too wide, it loses the columns that have only dashes, and then those
 * whose side is a capital letter, from the right. Columns that still do not fit continue on a further line. */
int table_print_within(struct table *table, FILE *stream, const char *sides, size_t width);

/* The same in the format, table or simple. Unless it is native, a table is etcdctl's: heads are centred and always
 * printed, and cells are wrapped and aligned right. */
int table_print_as(struct table *table, enum output_format format, bool native);

#endif
