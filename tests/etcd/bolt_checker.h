/* SPDX-License-Identifier: MIT */
/* bolt_checker.h -- checks that a database file keeps the rules that bbolt relies on. It shares
 * no code with decree's reader or writer. */
#ifndef DECREE_TESTS_BOLT_CHECKER_H
#define DECREE_TESTS_BOLT_CHECKER_H

#include <stddef.h>
#include <stdint.h>

struct bolt_findings {
    uint64_t buckets, entries;
    unsigned depth; /* the depth of the deepest bucket; 1: its root is a leaf */
};

/* Checks a whole file, and fails the test at the first broken rule. */
struct bolt_findings bolt_check(const uint8_t *file, size_t size);

#endif
