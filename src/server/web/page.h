/* SPDX-License-Identifier: MIT */
/* page.h -- serves a page for browsers from files that the program embeds.
 *
 * The files are compressed at build time, and inflated only for clients that do not accept gzip.
 * Browsers check their copies at each visit, so an upgrade shows at once.
 */
#ifndef DECREE_SERVER_PAGE_H
#define DECREE_SERVER_PAGE_H

#include "byte_buffer.h"
#include "http_call.h"

/* A Content-Security-Policy without the rules for scripts and connections, which each page adds. */
#define PAGE_POLICY                                                                 \
    "default-src 'none'; style-src 'self'; img-src 'self' data:; base-uri 'none'; " \
    "form-action 'none'; frame-ancestors 'none'; "

#define PAGE_ADVICE                                                                        \
    "`make install` and `make deb` include the lab and the console if they reach the npm " \
    "registry, unless PAGES is no. `make lab` in decree's sources builds build/decree with them."

struct page_file {
    const char *name; /* has no slash */
    const char *type;
    /* The ETag is weak, W/"...", so that it is valid with and without gzip. */
    const char *etag;
    uint32_t size, gzip_size;
    const char *gzip;
};

struct page {
    size_t file_count; /* 0: the program was built without the page */
    const struct page_file *files;
};

/* Answers a GET or HEAD for the file of this name; "" is index.html. */
void page_answer(const struct page *page, struct http_call *call, const char *name,
                 const char *policy);

/* Decompresses the file's contents, and appends them to `out`. Errors: NOMEM. */
[[nodiscard]] int page_file_inflate(const struct page_file *file, struct byte_buffer *out);

#endif
