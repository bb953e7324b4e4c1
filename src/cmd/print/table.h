/* SPDX-License-Identifier: MIT */
/* table.h -- prints rows of texts as a table with borders, as aligned columns, or as lines with
 * commas. */
#ifndef DECREE_CMD_TABLE_H
#define DECREE_CMD_TABLE_H

#include <stddef.h>
#include <stdio.h>

#include "output.h"

#define TABLE_COLUMNS_MAX 12u

/* The cells are stored row by row, and the first row has the headings. The struct must be zeroed
 * before the first cell is added. */
struct table {
    size_t columns;
    char **cells;
    size_t count, room;
    bool failed; /* there was no memory for a cell */
};

/* Starts a table with these column headings. */
void table_init(struct table *table, const char *const *heads, size_t columns);

/* Appends the next cell, formatted as by printf(). */
__attribute__((format(printf, 2, 3))) void table_add(struct table *table, const char *format, ...);

/* Each of the following functions prints the table and frees it. A table that has only headings is
 * not printed. They return 0, or print an error and return EXIT_FAILED if memory has run out. */
[[nodiscard]] int table_print(struct table *table);
[[nodiscard]] int table_print_simple(
    struct table *table); /* one line for each row, without the headings */

/* Prints aligned columns without borders. `sides` has a letter for each column: l aligns it left,
 * and r right. Control characters become "?". */
[[nodiscard]] int table_print_columns(struct table *table, FILE *stream, const char *sides);

/* Works like table_print_columns(), within `width` unless that is 0. While the table is too wide,
 * columns are dropped from the right: first those that have only dashes, then those whose letter in
 * `sides` is a capital. Columns that still do not fit continue on a further line. */
[[nodiscard]] int table_print_within(struct table *table, FILE *stream, const char *sides,
                                     size_t width);

/* Prints the table in the format "table" or "simple". Unless `native` is set, the format "table"
 * looks as in etcdctl: headings are centred and always printed, and cells are wrapped and aligned
 * right. */
[[nodiscard]] int table_print_as(struct table *table, enum output_format format, bool native);

#endif
