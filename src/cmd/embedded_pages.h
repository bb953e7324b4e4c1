/* SPDX-License-Identifier: MIT */
/* embedded_pages.h -- the web pages that are compiled into the program. web/ui/embed generates
 * their definitions.
 */
#ifndef DECREE_CMD_EMBEDDED_PAGES_H
#define DECREE_CMD_EMBEDDED_PAGES_H

#include "page.h"

extern const struct page embedded_lab, embedded_console;

#endif
