/* SPDX-License-Identifier: MIT */
/* line_server.h -- a server for line protocols over TCP, with or without TLS.
 *
 *     bytes --> line(), counted()  -->  the handler  -->  line_write() --> bytes
 *
 * A line ends with a newline; a carriage return before it belongs to the end, as telnet sends it.
 * The bytes between two ends are handed over unchanged, zero bytes too. A handler that expects raw
 * bytes after a line asks for them in line(), with line_read_counted(). A last line without a
 * newline is dropped, since it may be cut off.
 *
 * All memory is bounded. A line that is too long is skipped, and reported once. While a client does
 * not read its answers, its requests are not read. Connections may be idle for ever; TCP's
 * keep-alive finds clients that have vanished. Output is written once a turn of the loop, in one
 * system call for each connection, or earlier with line_server_flush().
 *
 * All calls and callbacks are on the loop's thread, which ignores or blocks SIGPIPE. The functions
 * for a connection may be called until closed() was called for it, also by the handler; they do
 * nothing once the connection is broken.
 */
#ifndef DECREE_SERVER_LINE_SERVER_H
#define DECREE_SERVER_LINE_SERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <uv.h>

#include "channel.h"
#include "logger.h"

struct line_server;
struct line_connection;

struct line_handler { /* line and closed are required; bytes are borrowed for the call */
    void *context;
    void (*opened)(void *context, struct line_connection *connection);
    void (*line)(void *context, struct line_connection *connection, const uint8_t *bytes,
                 size_t size);
    void (*counted)(void *context, struct line_connection *connection, const uint8_t *bytes,
                    size_t size);
    /* A line is longer than line_bytes_max, and is skipped. NULL: line_finish(). */
    void (*too_long)(void *context, struct line_connection *connection);
    /* The client sends no more, but still reads. NULL: line_finish(). */
    void (*ended)(void *context, struct line_connection *connection);
    /* Unread output has fallen from above unread_bytes_max to below half of it. May be NULL. */
    void (*drained)(void *context, struct line_connection *connection);
    /* Once for each opened; the connection is gone afterwards. */
    void (*closed)(void *context, struct line_connection *connection);
};

struct line_limits {           /* 0 takes the default */
    uint32_t connections_max;  /* more are refused; default 10000, or half of RLIMIT_NOFILE */
    uint32_t line_bytes_max;   /* without the newline; default 64 KiB */
    uint32_t unread_bytes_max; /* of output; while there is more, no input is read; default 1 MiB */
    uint32_t finish_ms; /* how long the client may take to read the last output; default 10 s */
};

uint32_t line_server_connections_default(void);

/* handler and limits are copied; limits may be NULL, and so may logger, which is borrowed. Errors:
 * NOMEM. */
int line_server_open(struct line_server **ret_server, uv_loop_t *loop,
                     const struct line_handler *handler, const struct line_limits *limits,
                     const struct logger *logger);

/* Called once. host is a name or an address; a name is looked up, which blocks. Port 0 takes a free
 * one. tls is copied; NULL: plain. Errors: libuv's. */
int line_server_listen(struct line_server *server, const char *host, uint16_t port,
                       const struct tls_policy *tls, uint16_t *ret_port);

/* Writes all output now. */
void line_server_flush(struct line_server *server);

/* Writes the output once more, and closes all connections. closed(context) is called later, when
 * the server is freed. */
void line_server_close(struct line_server *server, void (*closed)(void *context), void *context);

/* ---- a connection ---- */

/* A pointer for the handler; NULL at first. */
void line_set_data(struct line_connection *connection, void *data);
void *line_data(const struct line_connection *connection);

/* The certificate is known when the first line has come. */
void line_peer(const struct line_connection *connection, struct channel_peer *ret_peer);

/* Writes bytes to the client, which are copied. A newline is not added. */
void line_write(struct line_connection *connection, const void *bytes, size_t size);

/* The same, formatted. */
__attribute__((format(printf, 2, 3))) void line_printf(struct line_connection *connection,
                                                       const char *format, ...);

/* How many bytes of output the system has not taken yet. */
size_t line_unread(const struct line_connection *connection);

/* For line() and counted(): the next size bytes go to counted(), in one piece; size may be 0. They
 * are kept in memory until they are complete, so the caller has to bound size. */
void line_read_counted(struct line_connection *connection, size_t size);

/* Hands over no more until line_resume(); each pause needs its own resume. */
void line_pause(struct line_connection *connection);
void line_resume(struct line_connection *connection);

/* Hands over no more, and closes the connection when all output is written. */
void line_finish(struct line_connection *connection);

/* Closes the connection at once. */
void line_drop(struct line_connection *connection);

#endif
