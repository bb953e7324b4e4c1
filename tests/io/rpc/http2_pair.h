/* SPDX-License-Identifier: MIT */
/* http2_pair.h -- decree's HTTP/2 server and a server session of nghttp2, which get the same bytes.
 *
 * Both have the same settings, and answer each whole request with its body and a trailer. An outcome records the
 * requests that a server has delivered and the frames that it has sent, but not how it has cut or ordered them.
 */
#ifndef DECREE_TESTS_HTTP2_PAIR_H
#define DECREE_TESTS_HTTP2_PAIR_H

#include "http2_connection.h"

#define PAIR_IDS 256 /* all numbers of streams are below this */
#define PAIR_OPEN_STREAMS_MAX 4u
#define NO_CODE UINT32_MAX

struct stream_outcome {
    uint32_t request; /* a digest of the delivered fields and body; 0: not delivered */
    uint32_t answer;  /* a digest of the fields and the body that were sent so far */
    uint32_t ends;    /* the number of frames with END_STREAM */
    uint32_t reset;   /* the code of the first RST_STREAM, or NO_CODE */
};

struct outcome {
    uint32_t goaway; /* the code of the GOAWAY, or NO_CODE */
    uint32_t acks;   /* a digest of the answers to SETTINGS and PING */
    struct stream_outcome streams[PAIR_IDS];
};

struct pair_side {
    struct outcome outcome;
    uint32_t fields[PAIR_IDS]; /* a digest of each request's fields so far */
    struct byte_buffer output;
    nghttp2_hd_inflater *inflater;
};

struct pair {
    struct pair_side ours, theirs;
    struct http2_server *server;
    int socket;
    nghttp2_session *session;
    struct byte_buffer bodies[PAIR_IDS]; /* what the session has received, and not echoed yet */
};

/* Opens both servers, and sends them the client's preface. Only one pair exists at a time. */
const struct pair *pair_begin(void);

/* Sends a frame to both servers, and updates the outcomes. decree's server reads the bytes before
 * `cut` and the others separately. */
void pair_send(const uint8_t *frame, size_t size, size_t cut);
void pair_close(void);

#endif
