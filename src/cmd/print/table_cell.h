/* SPDX-License-Identifier: MIT */
/* table_cell.h -- the text of a table's cell, broken into lines where etcdctl breaks it. */
#ifndef DECREE_CMD_TABLE_CELL_H
#define DECREE_CMD_TABLE_CELL_H

#include <stddef.h>

/* Returns the columns that a text takes on the screen: one for each character of UTF-8, near enough. */
size_t table_cell_width(const char *text, size_t size);

/* Replaces some blanks of a long text by newlines. Returns the width that its column needs. */
size_t table_cell_wrap(char *text);

#endif
