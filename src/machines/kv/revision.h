/* SPDX-License-Identifier: MIT */
/* revision.h -- the revision <main, sub>, which says when a change was made.
 *
 * `main` counts the commands that have changed something, and is the revision that clients see.
 * `sub` numbers the changes of one command, from 0. Together they order all changes.
 */
#ifndef DECREE_KV_REVISION_H
#define DECREE_KV_REVISION_H

#include <stdint.h>

struct revision {
    int64_t main, sub;
};

/* Returns -1, 0 or 1 if `a` is before, equal to or after `b`. */
static inline int revision_compare(struct revision a, struct revision b)
{
    if (a.main != b.main)
        return a.main < b.main ? -1 : 1;
    return (a.sub > b.sub) - (a.sub < b.sub);
}

#endif
