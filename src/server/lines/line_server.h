/* SPDX-License-Identifier: MIT */
/* line_server.h -- implements a server for line protocols over TCP, with or without TLS.
 *
 *     bytes --> line(), counted()  -->  the handler  -->  line_write() --> bytes
 *
 * A line ends with a newline, or with a carriage return and a newline, as telnet sends it. The
 * handler gets all other bytes of the line unchanged, including zero bytes. If the handler expects
 * raw bytes after a line, it calls line_read_counted() from line(). A last line without a newline is
 * dropped, since it may be cut off.
 *
 * All memory is bounded. A line that is too long is skipped, and reported once. While a client does
 * not read its answers, its requests are not read. Connections may be idle for ever; TCP's keep-alive
 * finds clients that have vanished. Output is written once in each turn of the loop, with one system
 * call for each connection. line_server_flush() writes it earlier.
 *
 * All calls and callbacks are on the loop's thread, which must ignore or block SIGPIPE. A connection
 * is valid until the handler's closed() was called for it. Until then its functions may be called,
 * also from the handler. They do nothing once the connection is broken.
 */
#ifndef DECREE_SERVER_LINE_SERVER_H
#define DECREE_SERVER_LINE_SERVER_H

#include <stddef.h>
#include <stdint.h>

#include <uv.h>

#include "channel.h"
#include "logger.h"

struct line_server;
struct line_connection;

/* The callbacks of a line server. `line` and `closed` are required. Bytes are borrowed for the
 * call. */
struct line_handler {
    void *context;
    void (*opened)(void *context, struct line_connection *connection);
    void (*line)(void *context, struct line_connection *connection, const uint8_t *bytes,
                 size_t size);
    void (*counted)(void *context, struct line_connection *connection, const uint8_t *bytes,
                    size_t size);
    /* Reports that a line is longer than line_bytes_max, and is skipped. If this is NULL, the
     * server calls line_finish(). */
    void (*too_long)(void *context, struct line_connection *connection);
    /* Reports that the client sends no more, but still reads. If this is NULL, the server calls
     * line_finish(). */
    void (*ended)(void *context, struct line_connection *connection);
    /* Reports that the unread output has fallen from above unread_bytes_max to below half of it.
     * May be NULL. */
    void (*drained)(void *context, struct line_connection *connection);
    /* Is called once for each connection that was opened. The connection is gone afterwards. */
    void (*closed)(void *context, struct line_connection *connection);
};

struct line_limits { /* 0 takes the default */
    /* Further connections are refused. The default is 10000, or half of RLIMIT_NOFILE. */
    uint32_t connections_max;
    uint32_t line_bytes_max; /* without the newline; default 64 KiB */
    /* While more output than this is unread, no input is read. The default is 1 MiB. */
    uint32_t unread_bytes_max;
    uint32_t finish_ms; /* how long the client may read nothing of the last output; default 10 s */
};

uint32_t line_server_connections_default(void);

/* Returns true if the line is HTTP's Host header; a handler then ends the connection. A web page can
 * make a browser send commands in the body of a POST, with the browser's certificate. This header
 * precedes the body, whereas the first line may be skipped as too long. */
bool line_is_http(const uint8_t *bytes, size_t size);

/* Makes a server. `handler` and `limits` are copied, and `logger` is borrowed. The last two may be
 * NULL. Errors: NOMEM. */
[[nodiscard]] int line_server_open(struct line_server **ret_server, uv_loop_t *loop,
                                   const struct line_handler *handler,
                                   const struct line_limits *limits, const struct logger *logger);

/* Starts to listen; call it only once. See listener_add(). */
[[nodiscard]] int line_server_listen(struct line_server *server, const char *host, uint16_t port,
                                     const struct tls_policy *tls, uint16_t *ret_port);

/* Writes all output now. */
void line_server_flush(struct line_server *server);

/* Tries once more to write the output, and closes all connections. closed(context) is called later,
 * when the server is freed. */
void line_server_close(struct line_server *server, void (*closed)(void *context), void *context);

/* ---- a connection ---- */

/* These set and get a pointer for the handler's own use, which is NULL at first. */
void line_set_data(struct line_connection *connection, void *data);
void *line_data(const struct line_connection *connection);

/* Gets the client's address and name. Its certificate is known once the first line has come. */
void line_peer(const struct line_connection *connection, struct channel_peer *ret_peer);

/* Writes bytes to the client, which are copied. A newline is not added. */
void line_write(struct line_connection *connection, const void *bytes, size_t size);

/* Works like line_write(), with the formatting of printf(). */
__attribute__((format(printf, 2, 3))) void line_printf(struct line_connection *connection,
                                                       const char *format, ...);

/* Returns the bytes of output that the kernel has not taken yet. */
size_t line_unread(const struct line_connection *connection);

/* Call this from line() or counted() to get the next `size` bytes in one call of counted(). `size`
 * may be 0. The bytes are kept in memory until they are complete, so the caller has to limit
 * `size`. */
void line_read_counted(struct line_connection *connection, size_t size);

/* Stops delivering input until line_resume(). Each pause needs its own resume. */
void line_pause(struct line_connection *connection);
void line_resume(struct line_connection *connection);

/* Stops delivering input, and closes the connection when all output is written. */
void line_finish(struct line_connection *connection);

/* Closes the connection at once. */
void line_drop(struct line_connection *connection);

#endif
