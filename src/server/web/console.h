/* SPDX-License-Identifier: MIT */
/* console.h -- serves the console's page at /console/ of the client port.
 *
 * The page's files are the same in every cluster, so they are served without authentication. The
 * page reads all data through the public API, with the rights of the user who logs in.
 */
#ifndef DECREE_SERVER_CONSOLE_H
#define DECREE_SERVER_CONSOLE_H

#include "logger.h"
#include "page.h"

#define CONSOLE_PATH "/console"

/* Answers a request for CONSOLE_PATH or below. A NULL page means that the console is off. */
void console_answer(const struct page *page, struct http_call *call);

/* Logs the console's URL, if the member has a console. client_urls is a list with commas. */
void console_log_url(const struct page *page, const char *client_urls, const struct logger *logger);

#endif
