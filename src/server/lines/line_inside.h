/* SPDX-License-Identifier: MIT */
/* line_inside.h -- defines the structs behind line_server.h, which only the line server and its
 * tests use. */
#ifndef DECREE_SERVER_LINE_INSIDE_H
#define DECREE_SERVER_LINE_INSIDE_H

#include "byte_buffer.h"
#include "channel.h"
#include "line_server.h"
#include "linked_list.h"
#include "listener.h"
#include "loop_part.h"

#define LINE_READ_BYTES (64u * 1024)

struct line_server {
    /* The server's part of the loop. It keeps the loop awake while a connection has something to
     * do. Its timer runs while any connection is finishing, or has a client that sends no more.
     * The part stays open until the listener and all connections are closed. */
    struct loop_part part;
    uv_loop_t *loop;
    struct line_handler handler;
    struct line_limits limits;
    const struct logger *logger;
    struct listener listener;
    uint32_t connection_count;
    uint64_t refused_count;
    struct list_link connections;
    /* With TLS, these are the connections that have sent no request yet, oldest first. */
    struct list_link silent;
    struct list_link dirty;  /* connections with something to do at the end of the turn */
    unsigned accepted_count; /* the connections accepted in this turn */
    void (*closed)(void *context);
    void *closed_context;
    /* All connections read into this buffer, so nothing stays in it between reads. */
    uint8_t read_buffer[LINE_READ_BYTES];
};

struct line_connection {
    struct channel channel;
    struct line_server *server;
    struct list_link link;        /* in server->connections */
    struct list_link dirty_link;  /* in server->dirty, or in no list */
    struct list_link silent_link; /* in server->silent, or in no list */
    void *data;

    struct byte_buffer in; /* input that the handler could not take at once */
    size_t in_used;        /* bytes of `in` that the handler has got */
    size_t scanned;        /* how many bytes after in_used were already searched for a newline */
    /* While `counting` is set, this is how many raw bytes the handler has asked for. */
    size_t counted_size;
    bool counting; /* The next input is raw bytes, and not a line. */
    bool skipping; /* The input is inside a line that is too long. */
    /* `handing` is set while hand_over_lines() runs, and `turning` while line_connection_turn()
     * runs. */
    bool handing, turning;
    uint32_t pauses;

    struct byte_buffer out;   /* output that is being gathered */
    struct byte_buffer going; /* output that is being sent */
    size_t gone;              /* the bytes of `going` that the kernel has taken */
    uv_write_t write;
    uv_shutdown_t shutdown;
    bool writing;   /* libuv is using the field `write` */
    bool congested; /* The client has left more than unread_bytes_max of output unread. */

    bool reading; /* libuv is reading from the socket */
    bool ended;   /* the client has closed its sending side */
    bool reported_end;
    /* The connection delivers no more input, and closes when all output is written. */
    bool finishing;
    bool shut; /* all output and the end of file are written */
    bool closing;
    uint64_t idle_checks; /* of a finishing connection, since its client last read */
    /* socket_has_moved() keeps its state here, to tell whether the output makes progress. */
    uint64_t mark;
};

#endif
