/* SPDX-License-Identifier: MIT */
/* admin_port.c -- the sockets at which operators reach a node of the library; see admin_port.h. A connection
 * sends one request, gets its answer, and is closed. */
#include "admin_port.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin_job.h"
#include "cluster_spec.h"
#include "fork_guard.h"
#include "listen_path.h"
#include "listener.h"
#include "metrics_node.h"
#include "node_members.h"

/* Each kind of socket has at most this many connections. A further one displaces the oldest. */
#define PORT_CALLERS_MAX 32u
#define PORT_READ_BYTES 4096u
/* A connection is closed if it takes this long to send its request, or to read a piece of the answer. */
#define PORT_SILENCE_MS 60000u
#define PORT_TICK_MS 100u

struct admin_port {
    struct loop_part part;
    struct listener listener;
    struct node_members *members;
    struct node_watch *watch;
    int folder; /* the data directory, or -1 */
    struct list_link callers;
};

struct caller {
    uv_tcp_t socket;
    uv_write_t write;
    struct admin_port *port;
    struct list_link link;
    bool is_local, is_writing, is_answered;
    uint64_t moved_ms;
    struct byte_buffer in, out;
    struct admin_job *job;
};

/* ---- a connection ---- */

static void caller_on_closed(uv_handle_t *handle)
{
    struct caller *caller = handle->data;
    struct loop_part *part = &caller->port->part;

    byte_buffer_release(&caller->in);
    byte_buffer_release(&caller->out);
    free(caller);
    loop_part_let_go(part);
}

static void caller_close(struct caller *caller)
{
    if (uv_is_closing((uv_handle_t *)&caller->socket))
        return;
    admin_job_free(caller->job);
    list_remove(&caller->link);
    uv_close((uv_handle_t *)&caller->socket, caller_on_closed);
}

static void caller_on_written(uv_write_t *write, int status)
{
    struct caller *caller = write->data;

    caller->is_writing = false;
    caller->out.size = 0;
    if (status != 0 || caller->is_answered)
        caller_close(caller);
    else if (!caller->port->part.is_closing)
        loop_part_stay_awake(&caller->port->part, true);
}

static void caller_send(struct caller *caller)
{
    uv_buf_t bytes = {.base = (char *)caller->out.data, .len = caller->out.size};

    caller->moved_ms = uv_now(caller->socket.loop);
    caller->write.data = caller;
    caller->is_writing = !caller->out.failed &&
                         uv_write(&caller->write, (uv_stream_t *)&caller->socket, &bytes, 1,
                                  caller_on_written) == 0;
    if (!caller->is_writing)
        caller_close(caller);
}

static bool caller_asks_for(const struct caller *caller, const char *start)
{
    return caller->in.size >= strlen(start) && memcmp(caller->in.data, start, strlen(start)) == 0;
}

static void caller_serve_page(struct caller *caller)
{
    bool is_found = caller_asks_for(caller, "GET /metrics ") ||
                    caller_asks_for(caller, "GET /metrics?");
    struct byte_buffer page = {};
    char head[256];

    if (is_found)
        metrics_host_put(caller->port->members->host, &page);
    else
        byte_buffer_append(&page, "there is only GET /metrics\n",
                           strlen("there is only GET /metrics\n"));
    (void)snprintf(head, sizeof(head),
                   "HTTP/1.1 %s\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\n"
                   "Content-Length: %zu\r\nConnection: close\r\n\r\n",
                   is_found ? "200 OK" : "404 Not Found", page.size);
    byte_buffer_append(&caller->out, head, strlen(head));
    byte_buffer_append(&caller->out, page.data, page.size);
    caller->out.failed |= page.failed;
    byte_buffer_release(&page);
    caller->is_answered = true;
    caller_send(caller);
}

static void caller_take_request(struct caller *caller)
{
    const struct byte_buffer *in = &caller->in;

    if (in->size > ADMIN_REQUEST_BYTES_MAX) {
        caller_close(caller);
    } else if (!caller->is_local || in->data[0] >= 'A') {
        if (memmem(in->data, in->size, "\r\n\r\n", 4) != nullptr)
            caller_serve_page(caller);
    } else if (in->size >= ADMIN_FRAME_HEAD_BYTES &&
               in->size - ADMIN_FRAME_HEAD_BYTES >= admin_frame_body_bytes(in->data)) {
        caller->job = admin_job_new(caller->port->members, caller->port->watch, &caller->port->part,
                                    in->data, in->size);
        if (caller->job == nullptr)
            caller_close(caller);
        else
            loop_part_stay_awake(&caller->port->part, true);
    }
}

static void caller_on_room(uv_handle_t *handle, size_t, uv_buf_t *ret_dest)
{
    uint8_t *dest = byte_buffer_reserve(&((struct caller *)handle->data)->in, PORT_READ_BYTES);

    *ret_dest = uv_buf_init((char *)dest, dest != nullptr ? PORT_READ_BYTES : 0);
}

/* The socket is read after the request too, because its end shows that the command has gone. */
static void caller_on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *)
{
    struct caller *caller = stream->data;

    if (size < 0 && caller->is_answered) {
        (void)uv_read_stop(stream);
    } else if (size < 0) {
        caller_close(caller);
    } else if (size > 0 && caller->job == nullptr && !caller->is_answered) {
        byte_buffer_grew(&caller->in, (size_t)size);
        caller_take_request(caller);
    }
}

/* Returns true if the connection needs another step in a millisecond. */
static bool caller_step(struct caller *caller)
{
    enum admin_job_state state;

    if (caller->job == nullptr || caller->is_writing) {
        if (uv_now(caller->socket.loop) - caller->moved_ms >= PORT_SILENCE_MS)
            caller_close(caller);
        return false;
    }
    state = admin_job_step(caller->job, &caller->out);
    caller->is_answered = state == ADMIN_JOB_DONE;
    if (caller->out.size > 0 || caller->out.failed)
        caller_send(caller);
    else if (state == ADMIN_JOB_MORE)
        loop_part_stay_awake(&caller->port->part, true);
    return state == ADMIN_JOB_POLLS;
}

/* The socket's mode keeps others out too, but only a moment after it was made. */
static bool caller_admit(struct caller *caller)
{
    struct ucred peer;
    socklen_t peer_size = sizeof(peer), family_size = sizeof(int);
    int descriptor, family;

    if (uv_fileno((uv_handle_t *)&caller->socket, &descriptor) != 0 ||
        getsockopt(descriptor, SOL_SOCKET, SO_DOMAIN, &family, &family_size) != 0)
        return false;
    fork_guard_add(descriptor);
    caller->is_local = family == AF_UNIX;
    return !caller->is_local ||
           (getsockopt(descriptor, SOL_SOCKET, SO_PEERCRED, &peer, &peer_size) == 0 &&
            (peer.uid == 0 || peer.uid == geteuid()));
}

/* ---- the port ---- */

static void port_make_room(struct admin_port *port, bool is_local)
{
    struct caller *oldest = nullptr;
    uint32_t count = 0;

    for (struct list_link *at = port->callers.next; at != &port->callers; at = at->next) {
        struct caller *caller = list_owner(at, struct caller, link);

        if (caller->is_local == is_local && count++ == 0)
            oldest = caller;
    }
    if (count > PORT_CALLERS_MAX)
        caller_close(oldest);
}

static void port_accept(struct admin_port *port)
{
    struct caller *caller;
    struct tls_policy unused;

    while (port->members->host != nullptr && listener_has_waiting(&port->listener) &&
           (caller = calloc(1, sizeof(*caller))) != nullptr) {
        (void)uv_tcp_init(port->part.timer.loop, &caller->socket);
        caller->socket.data = caller;
        caller->port = port;
        caller->moved_ms = uv_now(caller->socket.loop);
        list_init(&caller->link);
        list_append(&port->callers, &caller->link);
        loop_part_hold(&port->part);
        if (listener_accept(&port->listener, &caller->socket, &unused) != 0 ||
            !caller_admit(caller) ||
            uv_read_start((uv_stream_t *)&caller->socket, caller_on_room, caller_on_read) != 0)
            caller_close(caller);
        else
            port_make_room(port, caller->is_local);
    }
}

static void port_on_connection(void *context, int)
{
    port_accept(context);
}

static void port_step(struct admin_port *port)
{
    bool polls = false;

    loop_part_stay_awake(&port->part, false);
    for (struct list_link *at = port->callers.next, *next; at != &port->callers; at = next) {
        next = at->next;
        polls |= caller_step(list_owner(at, struct caller, link));
    }
    loop_part_set_timer(&port->part, polls ? 1 : PORT_TICK_MS, 0);
}

static void port_on_turn(void *context)
{
    struct admin_port *port = context;

    port_accept(port);
    if (!list_alone(&port->callers) || loop_part_is_awake(&port->part))
        port_step(port);
}

static int port_listen_for_metrics(struct admin_port *port, const char *address, char *error_text)
{
    char host[CLUSTER_HOST_BYTES];
    uint16_t number;
    int error;

    if (cluster_address_parse(host, &number, address, false, error_text) != 0)
        return sentence_fail(error_text, DECREE_INVALID,
                             "invalid metrics_listen '%.300s'; write host:port", address);
    error = listener_add(&port->listener, host, number, nullptr, &number);
    return error == 0 ? 0
                      : sentence_fail(error_text, DECREE_IO,
                                      "cannot listen on %.300s for metrics_listen: %s", address,
                                      uv_strerror(error));
}

int admin_port_open(struct admin_port **ret_port, uv_loop_t *loop, struct node_members *members,
                    struct node_watch *watch, const char *metrics_listen, char *error_text)
{
    static const struct loop_part_calls calls = {.turn = port_on_turn, .timer = port_on_turn};
    struct admin_port *port = *ret_port = calloc(1, sizeof(*port));

    if (port == nullptr)
        return sentence_explain(error_text, DECREE_NOMEM);
    port->members = members;
    port->watch = watch;
    port->folder = -1;
    list_init(&port->callers);
    loop_part_start(&port->part, loop, &calls, port);
    listener_init(&port->listener, &port->part, PORT_CALLERS_MAX, port_on_connection);
    return metrics_listen == nullptr ? 0
                                     : port_listen_for_metrics(port, metrics_listen, error_text);
}

/* The node has the directory's lock, so a socket that is there belongs to an earlier process, or to a copy. */
static int port_bind(struct admin_port *port, const char *data_dir)
{
    char path[LISTEN_PATH_BYTES];
    struct stat status;
    uint16_t unused;
    int error;

    port->folder = open(data_dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (port->folder < 0)
        return uv_translate_sys_error(errno);
    if (!admin_socket_path(port->folder, data_dir, path, sizeof(path)))
        return UV_ENAMETOOLONG;
    if (lstat(path, &status) == 0 && S_ISSOCK(status.st_mode))
        (void)unlink(path);
    error = listener_add(&port->listener, path, 0, nullptr, &unused);
    if (error == 0)
        (void)chmod(path, S_IRUSR | S_IWUSR);
    return error;
}

void admin_port_listen_in(struct admin_port *port, const char *data_dir,
                          const struct logger *logger)
{
    int error = port_bind(port, data_dir);

    if (error != 0)
        log_warn(logger, "no_admin_socket",
                 "reason=\"cannot make %s/" ADMIN_SOCKET_NAME ": %s\" hint=\"the member runs, but "
                 "commands such as `decree status --data` cannot reach it\"",
                 data_dir, uv_strerror(error));
}

/* The last step sends the answers that are known, such as that to this member's own removal. */
void admin_port_close(struct admin_port *port)
{
    if (port == nullptr)
        return;
    port_step(port);
    while (!list_alone(&port->callers))
        caller_close(list_owner(port->callers.next, struct caller, link));
    listener_close(&port->listener);
    if (port->folder >= 0)
        (void)close(port->folder);
    loop_part_close(&port->part, free, port);
}
