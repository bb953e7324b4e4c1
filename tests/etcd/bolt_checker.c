/* SPDX-License-Identifier: MIT */
/* bolt_checker.c -- see bolt_checker.h. */
#include "bolt_checker.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#define PAGE 4096u

struct key {
    const uint8_t *data;
    size_t size;
};

struct checking {
    const uint8_t *file;
    uint64_t pages;
    bool *is_used;
    struct bolt_findings findings;
};

struct tree {
    bool has_buckets;
    struct key last; /* the last key in the leaves that were checked so far */
    unsigned depth;  /* the depth of the tree's leaves; 0: no leaf was seen yet */
};

static uint64_t number(const uint8_t *at, size_t size)
{
    uint64_t value = 0;

    while (size-- > 0)
        value = value << 8 | at[size];
    return value;
}

static bool is_below(struct key a, struct key b)
{
    int order = memcmp(a.data, b.data, a.size < b.size ? a.size : b.size);

    return order < 0 || (order == 0 && a.size < b.size);
}

static const uint8_t *claim(struct checking *checking, uint64_t id, size_t *ret_size)
{
    const uint8_t *page;
    uint64_t count;

    assert_true(id < checking->pages);
    page = checking->file + id * PAGE;
    count = number(page + 12, 4) + 1;
    assert_true(number(page, 8) == id && count <= checking->pages - id);
    for (uint64_t i = 0; i < count; i++) {
        assert_false(checking->is_used[id + i]);
        checking->is_used[id + i] = true;
    }
    *ret_size = (size_t)count * PAGE;
    return page;
}

static struct key check_node(struct checking *checking, struct tree *tree, uint64_t id,
                             unsigned depth);

/* NOLINTNEXTLINE(misc-no-recursion): to the depth of the tree */
static void check_entry(struct checking *checking, struct tree *tree, const uint8_t *element,
                        struct key key)
{
    struct tree inner = {.has_buckets = false};

    assert_true(tree->last.data == NULL || is_below(tree->last, key));
    tree->last = key;
    assert_int_equal(number(element, 4), tree->has_buckets);
    checking->findings.entries += !tree->has_buckets;
    if (!tree->has_buckets)
        return;
    assert_int_equal(number(element + 12, 4), 16);
    (void)check_node(checking, &inner, number(key.data + key.size, 8), 1);
    checking->findings.buckets++;
    if (inner.depth > checking->findings.depth)
        checking->findings.depth = inner.depth;
}

/* Checks a page of a tree, and all pages below it. Returns its first key. */
/* NOLINTNEXTLINE(misc-no-recursion): to the depth of the tree */
static struct key check_node(struct checking *checking, struct tree *tree, uint64_t id,
                             unsigned depth)
{
    size_t size, used;
    const uint8_t *page = claim(checking, id, &size);
    size_t count = (size_t)number(page + 10, 2);
    bool is_leaf = number(page + 8, 2) == 2;
    struct key first = {NULL, 0};

    assert_true(is_leaf || number(page + 8, 2) == 1);
    assert_in_range(count, !is_leaf ? 2 : depth > 1 ? 1 : 0, 65534);
    assert_true(!is_leaf || tree->depth == 0 || tree->depth == depth);
    tree->depth = is_leaf ? depth : tree->depth;
    used = 16 + 16 * count;
    for (size_t i = 0; i < count; i++) {
        const uint8_t *element = page + 16 + 16 * i, *sizes = element + (is_leaf ? 4 : 0);
        struct key key = {element + number(sizes, 4), (size_t)number(sizes + 4, 4)}, below;

        assert_true(key.data == page + used && key.size > 0);
        used += key.size + (is_leaf ? (size_t)number(element + 12, 4) : 0);
        assert_true(used <= size);
        first = i == 0 ? key : first;
        if (is_leaf) {
            check_entry(checking, tree, element, key);
            continue;
        }
        below = check_node(checking, tree, number(element + 8, 8), depth + 1);
        assert_int_equal(below.size, key.size);
        assert_memory_equal(below.data, key.data, key.size);
    }
    assert_true(size - used < PAGE);
    while (used < size && page[used] == 0)
        used++;
    assert_int_equal(used, size);
    return first;
}

static void check_meta(struct checking *checking, uint64_t id)
{
    size_t size;
    const uint8_t *page = claim(checking, id, &size);
    uint64_t sum = UINT64_C(14695981039346656037);

    for (size_t i = 16; i < 72; i++)
        sum = (sum ^ page[i]) * UINT64_C(1099511628211);
    assert_true(number(page + 8, 2) == 4 && number(page + 16, 4) == 0xED0CDAED);
    assert_true(number(page + 20, 4) == 2 && number(page + 24, 4) == PAGE);
    assert_true(number(page + 56, 8) == checking->pages && number(page + 72, 8) == sum);
    assert_memory_equal(page + 16, checking->file + 16, 48);
}

struct bolt_findings bolt_check(const uint8_t *file, size_t size)
{
    struct checking checking = {file, size / PAGE, calloc(size / PAGE + 1, sizeof(bool)), {0}};
    struct tree top = {.has_buckets = true};
    const uint8_t *free_list;

    assert_true(size % PAGE == 0 && checking.is_used != NULL);
    check_meta(&checking, 0);
    check_meta(&checking, 1);
    free_list = claim(&checking, number(file + 48, 8), &size);
    assert_true(number(free_list + 8, 2) == 16 && number(free_list + 10, 2) == 0);
    (void)check_node(&checking, &top, number(file + 32, 8), 1);
    for (uint64_t id = 0; id < checking.pages; id++)
        assert_true(checking.is_used[id]);
    free(checking.is_used);
    return checking.findings;
}
