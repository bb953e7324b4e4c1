/* SPDX-License-Identifier: MIT */
/* system_pages.h -- the pages of the operating system; see pages.h. */
#ifndef DECREE_STORE_SYSTEM_PAGES_H
#define DECREE_STORE_SYSTEM_PAGES_H

#include "pages.h"

/* Static, without state, for any thread. */
const struct pages *pages_system(void);

#endif
