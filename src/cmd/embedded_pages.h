/* SPDX-License-Identifier: MIT */
/* embedded_pages.h -- the pages for browsers in this program; web/ui/embed writes their definitions. */
#ifndef DECREE_CMD_EMBEDDED_PAGES_H
#define DECREE_CMD_EMBEDDED_PAGES_H

#include "page.h"

extern const struct page embedded_lab, embedded_console;

#endif
