/* SPDX-License-Identifier: MIT */
/* console.c -- serves the console's page on the client port; see console.h. */
#include "console.h"
#include "built_parts.h"
#include "left_out.h"

#include <assert.h>
#include <string.h>

/* The page's Content-Security-Policy. It allows connections to any host, because the page calls
 * all members, and new ones may join while it is open. */
#define CONSOLE_POLICY PAGE_POLICY "script-src 'self'; connect-src http: https:"

void console_answer(const struct page *page, struct http_call *call)
{
    const char *rest = http_call_request(call)->path + strlen(CONSOLE_PATH);

    assert(rest[0] == '\0' || rest[0] == '/');
    if (page == NULL) {
        http_call_fail(call, 404, "The console is off: this member runs with --console=false.");
    } else if (page->file_count == 0) {
        http_call_fail(call, 404,
                       WITH_INSIGHT ? "This decree was built without the console.\n" PAGE_ADVICE
                                    : "There is no console, because " LEFT_OUT("insight"));
    } else if (rest[0] == '\0') {
        /* Redirect to the path with a final slash, which the page's relative links need. A relative
         * target also works behind a proxy. */
        http_call_add_header(call, (struct http_field){"Location", "." CONSOLE_PATH "/"});
        http_call_fail(call, 302, "The console is at " CONSOLE_PATH "/");
    } else {
        page_answer(page, call, rest + 1, CONSOLE_POLICY);
    }
}

void console_log_url(const struct page *page, const char *client_urls, const struct logger *logger)
{
    const char *url = client_urls;

    /* Skip the URLs of unix sockets, which browsers cannot use. */
    while (url[0] != '\0' && strncmp(url, "http", 4) != 0) {
        url += strcspn(url, ",");
        url += strspn(url, ",");
    }
    if (page != NULL && page->file_count > 0 && url[0] != '\0')
        log_info(logger, "console", "url=%.*s" CONSOLE_PATH "/", (int)strcspn(url, ","), url);
}
