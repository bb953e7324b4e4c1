/* SPDX-License-Identifier: MIT */
/* lab_export.h -- writes the lab's files to a folder, for a static web server. */
#ifndef DECREE_CMD_LAB_EXPORT_H
#define DECREE_CMD_LAB_EXPORT_H

#include "page.h"

/* The folder must be new or empty, so no site loses its index.html. Returns the exit status. */
int lab_export(const struct page *page, const char *path);

#endif
