/* SPDX-License-Identifier: MIT */
/* table.c -- collects the cells of a table, and prints it in one of several forms; see table.h. */
#include "table.h"

#include <assert.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "commands.h"

/* ---- cells ---- */

/* This part breaks the text of a cell into lines, at the same places as etcdctl.
 *
 * Lines are 30 columns wide, or as wide as the longest word. The breaks minimize the sum of the
 * squares of the free columns, in all lines but the last. */

#define CELL_WIDTH 30u
/* A cell is split into at most this many words. The last one holds all the rest. */
#define CELL_WORDS_MAX 256u

struct cell_word {
    char *text;
    size_t width;
    /* This is the cost of the best line breaks for the text from this word on. */
    uint64_t cost;
    /* With the best line breaks, the next line begins at the word with this index. */
    size_t next;
};

/*
 * Returns the columns that a text takes on the screen. One for each character of UTF-8 is close
 * enough.
 */
static size_t table_cell_width(const char *text, size_t size)
{
    size_t width = 0;

    for (size_t i = 0; i < size; i++)
        width += ((unsigned char)text[i] & 0xc0) != 0x80;
    return width;
}

static size_t cell_split(char *text, struct cell_word *words)
{
    for (size_t count = 1;; count++) {
        size_t size = strcspn(text, count < CELL_WORDS_MAX ? " " : "");

        words[count - 1] = (struct cell_word){text, table_cell_width(text, size), UINT64_MAX,
                                              count};
        if (text[size] == '\0')
            return count;
        text += size + 1;
    }
}

static void cell_choose_break(struct cell_word *words, size_t count, size_t first, size_t limit)
{
    size_t width = words[first].width;

    for (size_t next = first + 1; width <= limit; width += 1 + words[next++].width) {
        uint64_t room = limit - width, cost = next < count ? room * room + words[next].cost : 0;

        if (cost < words[first].cost) {
            words[first].cost = cost;
            words[first].next = next;
        }
        if (next == count)
            return;
    }
}

/* Replaces some blanks of a long text by newlines. Returns the width that its column needs. */
static size_t table_cell_wrap(char *text)
{
    struct cell_word words[CELL_WORDS_MAX];
    size_t width = table_cell_width(text, strlen(text)), limit = CELL_WIDTH, count;

    if (width <= CELL_WIDTH)
        return width;
    count = cell_split(text, words);
    for (size_t i = 0; i < count; i++)
        limit = words[i].width > limit ? words[i].width : limit;
    for (size_t first = count; first-- > 0;)
        cell_choose_break(words, count, first, limit);
    for (size_t first = words[0].next; first < count; first = words[first].next)
        words[first].text[-1] = '\n';
    return limit;
}

/* ---- tables ---- */

void table_init(struct table *table, const char *const *heads, size_t columns)
{
    *table = (struct table){.columns = columns};
    for (size_t i = 0; i < columns; i++)
        table_add(table, "%s", heads[i]);
}

static void release(struct table *table)
{
    for (size_t i = 0; i < table->count; i++)
        free(table->cells[i]);
    free(table->cells);
    *table = (struct table){0};
}

void table_add(struct table *table, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    if (!ARRAY_RESERVE(table->cells, table->room, table->count + 1, 64) ||
        vasprintf(&table->cells[table->count], format, arguments) < 0)
        table->failed = true;
    else
        table->count++;
    va_end(arguments);
}

static size_t cell_width(const char *cell)
{
    return table_cell_width(cell, strlen(cell));
}

static void print_rule(const size_t *widths, size_t columns)
{
    for (size_t column = 0; column < columns; column++) {
        fputc('+', stdout);
        for (size_t i = 0; i < widths[column] + 2; i++)
            fputc('-', stdout);
    }
    puts("+");
}

static void print_lined(const struct table *table)
{
    size_t widths[TABLE_COLUMNS_MAX] = {0}, columns = table->columns;

    if (table->count == columns)
        return;
    for (size_t i = 0; i < table->count; i++)
        if (cell_width(table->cells[i]) > widths[i % columns])
            widths[i % columns] = cell_width(table->cells[i]);
    print_rule(widths, columns);
    for (size_t i = 0; i < table->count; i++) {
        size_t column = i % columns;

        printf("| %s%*s ", table->cells[i], (int)(widths[column] - cell_width(table->cells[i])),
               "");
        if (column + 1 == columns)
            puts("|");
        if (i + 1 == columns)
            print_rule(widths, columns);
    }
    print_rule(widths, columns);
}

/* Prints the next line of each cell in a row, and advances `rests`. Returns true if a cell has more
 * lines. */
static bool table_print_line(const char **rests, const size_t *widths, size_t columns, bool is_head)
{
    bool has_more = false;

    for (size_t i = 0; i < columns; i++) {
        size_t size = strcspn(rests[i], "\n");
        int room = (int)(widths[i] - table_cell_width(rests[i], size));
        int before = is_head ? room / 2 : room;

        printf("| %*s%.*s%*s ", before, "", (int)size, rests[i], room - before, "");
        has_more = has_more || rests[i][size] != '\0';
        rests[i] += size + (rests[i][size] != '\0');
    }
    puts("|");
    return has_more;
}

static void print_wrapped(const struct table *table)
{
    size_t widths[TABLE_COLUMNS_MAX] = {0}, columns = table->columns;
    const char *rests[TABLE_COLUMNS_MAX];

    for (size_t i = 0; i < table->count; i++) {
        size_t width = table_cell_wrap(table->cells[i]);

        if (width > widths[i % columns])
            widths[i % columns] = width;
    }
    print_rule(widths, columns);
    for (size_t first = 0; first + columns <= table->count; first += columns) {
        memcpy(rests, &table->cells[first], columns * sizeof(*rests));
        while (table_print_line(rests, widths, columns, first == 0)) {}
        if (first == 0)
            print_rule(widths, columns);
    }
    print_rule(widths, columns);
}

static void print_plain(const struct table *table)
{
    for (size_t i = table->columns; i < table->count; i++)
        printf("%s%s", table->cells[i], (i + 1) % table->columns == 0 ? "\n" : ", ");
}

static int print_and_release(struct table *table, void (*print)(const struct table *table))
{
    int status = table->failed ? EXIT_FAILED : EXIT_OK;

    assert(table->columns > 0);
    assert(table->columns <= TABLE_COLUMNS_MAX);
    if (table->failed)
        fprintf(stderr, "decree: out of memory for the table\n");
    else
        print(table);
    release(table);
    return status;
}

int table_print(struct table *table)
{
    return print_and_release(table, print_lined);
}

int table_print_as(struct table *table, enum output_format format, bool native)
{
    if (format != OUTPUT_TABLE)
        return table_print_simple(table);
    return print_and_release(table, native ? print_lined : print_wrapped);
}

int table_print_simple(struct table *table)
{
    return print_and_release(table, print_plain);
}

/* ---- columns without lines ---- */

#define GAP 2u
#define FOLD_INDENT 4u
/* If the last column has less room than this, it moves to a line of its own. */
#define WRAPPED_WIDTH_MIN 24u

struct layout {
    size_t width;                     /* the width of the terminal, or SIZE_MAX */
    size_t widths[TABLE_COLUMNS_MAX]; /* 0: the column is left out */
    size_t columns;
    const char *sides;
};

static size_t layout_needs(const struct layout *layout, size_t column)
{
    size_t width = layout->widths[column];

    return column + 1 == layout->columns && width > WRAPPED_WIDTH_MIN ? WRAPPED_WIDTH_MIN : width;
}

static bool layout_fits(const struct layout *layout)
{
    size_t sum = 0;

    for (size_t i = 0; i < layout->columns; i++)
        sum += layout->widths[i] > 0 ? layout_needs(layout, i) + GAP : 0;
    return sum <= layout->width || sum - layout->width <= GAP;
}

static bool column_has_only_dashes(const struct table *table, size_t column)
{
    for (size_t i = table->columns + column; i < table->count; i += table->columns)
        if (strcmp(table->cells[i], "-") != 0)
            return false;
    return true;
}

static struct layout layout_of(const struct table *table, const char *sides, size_t width)
{
    struct layout layout = {width > 2 * FOLD_INDENT ? width : SIZE_MAX, {0}, table->columns, sides};

    for (size_t i = 0; i < table->count; i++)
        if (cell_width(table->cells[i]) > layout.widths[i % layout.columns])
            layout.widths[i % layout.columns] = cell_width(table->cells[i]);
    for (size_t i = layout.columns; i-- > 0 && !layout_fits(&layout);)
        layout.widths[i] = column_has_only_dashes(table, i) ? 0 : layout.widths[i];
    for (size_t i = layout.columns; i-- > 0 && !layout_fits(&layout);)
        layout.widths[i] = sides[i] == 'L' || sides[i] == 'R' ? 0 : layout.widths[i];
    return layout;
}

/* Prints a text that begins in screen column `start`, and wraps it at `width`. It breaks at a
 * blank, or else within a word. */
static void print_broken(FILE *stream, const char *text, size_t start, size_t width)
{
    while (*text != '\0') {
        size_t size = 0, blank = 0;

        for (size_t at = start; text[size] != '\0'; size++) {
            blank = text[size] == ' ' ? size : blank;
            if (((unsigned char)text[size] & 0xc0) != 0x80 && at++ == width)
                break;
        }
        size = text[size] != '\0' && blank > 0 ? blank : size;
        for (; size > 0; size--, text++)
            fputc((unsigned char)*text < ' ' || *text == 0x7f ? '?' : *text, stream);
        text += *text == ' ';
        if (*text != '\0')
            fprintf(stream, "\n%*s", (int)start, "");
    }
}

static void print_row(FILE *stream, char *const *cells, const struct layout *layout)
{
    size_t start = 0, printed = 0;

    for (size_t i = 0; i < layout->columns; i++) {
        size_t width = layout->widths[i], size = cell_width(cells[i]), at;

        if (width == 0)
            continue;
        if (start > 0 && start + layout_needs(layout, i) > layout->width) {
            fputc('\n', stream);
            start = FOLD_INDENT;
            printed = 0;
        }
        at = start;
        if ((layout->sides[i] == 'r' || layout->sides[i] == 'R') && start + width <= layout->width)
            at += width - size;
        fprintf(stream, "%*s", (int)(at - printed), "");
        print_broken(stream, cells[i], at, layout->width);
        printed = at + size;
        start += width + GAP;
    }
    fputc('\n', stream);
}

int table_print_within(struct table *table, FILE *stream, const char *sides, size_t width)
{
    size_t columns = table->columns;
    struct layout layout;

    if (table->failed)
        return print_and_release(table, print_plain);
    assert(columns > 0 && columns <= TABLE_COLUMNS_MAX && strlen(sides) == columns);
    layout = layout_of(table, sides, width);
    for (size_t i = 0; i + columns <= table->count && table->count > columns; i += columns)
        print_row(stream, &table->cells[i], &layout);
    release(table);
    return EXIT_OK;
}

int table_print_columns(struct table *table, FILE *stream, const char *sides)
{
    return table_print_within(table, stream, sides, 0);
}
