/* SPDX-License-Identifier: MIT */
/* system_pages.h -- implements pages.h with the operating system's memory. */
#ifndef DECREE_JOURNAL_SYSTEM_PAGES_H
#define DECREE_JOURNAL_SYSTEM_PAGES_H

#include "pages.h"

/* Returns a static allocator without state, which any thread may use. */
const struct pages *pages_system(void);

#endif
