/* SPDX-License-Identifier: MIT */
/* page.c -- serves a page for browsers from files that the program embeds; see page.h. */
#include "page.h"

#include <assert.h>
#include <string.h>

#include <decree/error.h>

#include "request_inflate.h"

static const struct page_file *page_find(const struct page *page, const char *name)
{
    for (size_t i = 0; i < page->file_count; i++)
        if (strcmp(page->files[i].name, name) == 0)
            return &page->files[i];
    return NULL;
}

static bool client_has_copy(const struct http_call *call, const struct page_file *file)
{
    const char *tags = http_call_header(call, "if-none-match");

    assert(strncmp(file->etag, "W/", 2) == 0);
    return tags != NULL && (strcmp(tags, "*") == 0 || strstr(tags, file->etag + 2) != NULL);
}

/* Returns true if Accept-Encoding allows gzip. "gzip;q=0" refuses it, and any other weight accepts
 * it. */
static bool client_accepts_gzip(const struct http_call *call)
{
    const char *codings = http_call_header(call, "accept-encoding");
    const char *item = codings != NULL ? strcasestr(codings, "gzip") : NULL;
    size_t size;

    if (item == NULL)
        return false;
    size = strcspn(item, ",");
    return strcspn(item, ";") >= size || strcspn(item, "123456789") < size;
}

int page_file_inflate(const struct page_file *file, struct byte_buffer *out)
{
    int error = request_inflate(out, (const uint8_t *)file->gzip, file->gzip_size, file->size);

    assert(error == 0 || error == DECREE_NOMEM);
    return error;
}

static void page_answer_inflated(const struct page_file *file, struct http_call *call)
{
    struct byte_buffer body = {0};

    if (page_file_inflate(file, &body) == 0)
        http_call_answer(call, 200, file->type, body.data, body.size);
    else
        http_call_fail(call, 503, "decree: out of memory");
    byte_buffer_release(&body);
}

void page_answer(const struct page *page, struct http_call *call, const char *name,
                 const char *policy)
{
    const struct page_file *file = page_find(page, name[0] != '\0' ? name : "index.html");

    if (file == NULL) {
        http_call_fail(call, 404, "decree: the page has no file of this name");
        return;
    }
    http_call_add_header(call, (struct http_field){"Content-Security-Policy", policy});
    http_call_add_header(call, (struct http_field){"X-Content-Type-Options", "nosniff"});
    http_call_add_header(call, (struct http_field){"Cache-Control", "no-cache"});
    http_call_add_header(call, (struct http_field){"Vary", "Accept-Encoding"});
    http_call_add_header(call, (struct http_field){"ETag", file->etag});
    if (client_has_copy(call, file)) {
        http_call_answer(call, 304, NULL, NULL, 0);
    } else if (client_accepts_gzip(call)) {
        http_call_add_header(call, (struct http_field){"Content-Encoding", "gzip"});
        http_call_answer(call, 200, file->type, file->gzip, file->gzip_size);
    } else {
        page_answer_inflated(file, call);
    }
}
