/* SPDX-License-Identifier: MIT */
/* http1_parser.h -- the parser under http1_reader.h. A build has one of these files:
 *
 *     http1_parser_llhttp.c   llhttp
 *     http1_parser_legacy.c   http-parser, for systems without llhttp
 */
#ifndef DECREE_RPC_HTTP1_PARSER_H
#define DECREE_RPC_HTTP1_PARSER_H

#include "http1_reader.h"

void http1_parser_init(struct http1_reader *reader);

/* Works like http1_reader_feed(). reader->outcome must be HTTP1_READ_MORE before the call. Unlike
 * http1_reader_feed(), this may leave the outcome at HTTP1_READ_MORE although it has not taken all
 * bytes. */
size_t http1_parser_feed(struct http1_reader *reader, const char *bytes, size_t size);

/* Takes the result of one of the reader's callbacks, notes in `reader` whether it asks to stop, and
 * returns it. */
[[nodiscard]] static inline int http1_parser_note(struct http1_reader *reader, int result)
{
    if (result != 0)
        reader->outcome = HTTP1_READ_STOPPED;
    return result;
}

[[nodiscard]] static inline int http1_parser_pass_body(struct http1_reader *reader,
                                                       const char *bytes, size_t size)
{
    reader->body_pieces++;
    return http1_parser_note(reader, reader->calls->body(reader->context, bytes, size));
}

#endif
