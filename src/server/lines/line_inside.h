/* SPDX-License-Identifier: MIT */
/* line_inside.h -- the line server's state, for it and for its tests. */
#ifndef DECREE_SERVER_LINE_INSIDE_H
#define DECREE_SERVER_LINE_INSIDE_H

#include "byte_buffer.h"
#include "channel.h"
#include "line_server.h"
#include "linked_list.h"
#include "loop_part.h"

#define LINE_READ_BYTES (64u * 1024)

struct line_server {
    /* Awake while a connection is dirty. Its timer runs while a connection is finishing, or its
     * client sends no more. The listener and each connection hold it. */
    struct loop_part part;
    uv_loop_t *loop;
    struct line_handler handler;
    struct line_limits limits;
    const struct logger *logger;
    uv_tcp_t listener;
    struct tls_policy tls;
    uint32_t connection_count;
    uint64_t refused_count;
    struct list_link connections;
    struct list_link silent; /* with TLS: connections that have sent no request yet, oldest first */
    struct list_link dirty;  /* connections with something to do at the end of the turn */
    unsigned accepted_count; /* in this turn */
    bool owes_accept;        /* libuv reports no other connection until this one is accepted */
    bool is_listening;
    void (*closed)(void *context);
    void *closed_context;
    uint8_t read_buffer[LINE_READ_BYTES]; /* shared by all connections: nothing is kept in it */
};

struct line_connection {
    struct channel channel;
    struct line_server *server;
    struct list_link link;        /* server->connections */
    struct list_link dirty_link;  /* server->dirty, or alone */
    struct list_link silent_link; /* server->silent, or alone */
    void *data;

    struct byte_buffer in; /* input that could not be handed over at once */
    size_t in_used;        /* bytes of in that are handed over by now */
    size_t scanned;        /* bytes behind these that have no newline */
    size_t counted_size;   /* if counting: how many bytes the handler asked for */
    bool counting;         /* raw bytes are next, not a line */
    bool skipping;         /* inside a line that is too long */
    bool handing, turning; /* hand_over_lines(), line_connection_turn() is on the stack */
    uint32_t pauses;

    struct byte_buffer out;   /* not given to the system yet */
    struct byte_buffer going; /* given to the system */
    size_t gone;              /* bytes of going that the system has taken */
    uv_write_t write;
    uv_shutdown_t shutdown;
    bool writing;   /* write is in use */
    bool congested; /* unread output went above the bound */

    bool reading; /* libuv reads */
    bool ended;   /* the client's end of file came */
    bool reported_end;
    bool finishing; /* hands over nothing any more, and closes when all is written */
    bool shut;      /* all is written, and so is the end of file */
    bool closing;
    uint64_t finish_at_ms;
};

#endif
