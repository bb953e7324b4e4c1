/* SPDX-License-Identifier: MIT */
/* dial.c -- makes one attempt to connect for each address, each with a socket of its own.
 *
 * libuv only watches the sockets, which belong to the dial until it hands the winner's to the caller.
 * done() is called when the last of the dial's libuv handles is closed.
 */
#include "dial.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "fork_guard.h"
#include "name_lookup.h"
#include "os.h"
#include "standard_files.h"

struct attempt {
    struct dial *dial;
    uv_poll_t connected;
    uv_os_sock_t socket; /* -1 once the socket is closed or handed to the caller */
};

struct dial {
    uv_loop_t *loop;
    struct name_lookup *lookup; /* the running lookup of the name, or NULL */
    uv_timer_t next_address;
    struct address_list addresses;
    struct address_list *known; /* the caller's cache of addresses, or NULL */
    struct attempt attempts[ADDRESS_LIST_MAX];
    uint32_t begun;   /* the attempts begun so far, one for each address */
    uint32_t pending; /* the attempts that have no outcome yet */
    uint32_t holds;   /* handles that are not closed yet */
    bool is_over;
    int error;
    uv_os_sock_t socket; /* the connected socket, or -1 */
    dial_done *done;
    void *context;
};

static void dial_let_go(struct dial *dial)
{
    dial_done *done = dial->done;
    void *context = dial->context;
    int error = dial->error;
    uv_os_sock_t socket = dial->socket;

    assert(dial->holds > 0);
    if (--dial->holds > 0)
        return;
    assert(dial->is_over);
    free(dial);
    done(context, error, socket);
}

static void on_attempt_closed(uv_handle_t *handle)
{
    struct attempt *attempt = handle->data;

    dial_let_go(attempt->dial);
}

static void on_timer_closed(uv_handle_t *handle)
{
    dial_let_go(handle->data);
}

static void close_attempt(struct attempt *attempt)
{
    if (attempt->socket < 0)
        return;
    uv_close((uv_handle_t *)&attempt->connected, on_attempt_closed);
    if (attempt->socket != attempt->dial->socket)
        close(attempt->socket);
    attempt->socket = -1;
}

/* Closes all attempts and handles. done() reports the outcome when they have closed. */
static void dial_finish(struct dial *dial, int error)
{
    assert(!dial->is_over);
    dial->is_over = true;
    dial->error = error;
    for (uint32_t i = 0; i < dial->begun; i++)
        close_attempt(&dial->attempts[i]);
    if (dial->lookup != NULL)
        name_lookup_cancel(dial->lookup);
    uv_close((uv_handle_t *)&dial->next_address, on_timer_closed);
}

/* Keeps the most informative error. A timeout says most about why a host was not reached, and a
 * refusal comes second. */
static void note_error(struct dial *dial, int error)
{
    if (dial->error == UV_ETIMEDOUT || (dial->error == UV_ECONNREFUSED && error != UV_ETIMEDOUT))
        return;
    dial->error = error;
}

static void on_connected(uv_poll_t *handle, int status, int events);

static size_t address_size(const struct sockaddr *address)
{
    if (address->sa_family == AF_UNIX)
        return sizeof(struct sockaddr_un);
    return address->sa_family == AF_INET6 ? sizeof(struct sockaddr_in6)
                                          : sizeof(struct sockaddr_in);
}

/* Begins to connect to one address. If that fails at once, it leaves nothing open, and returns
 * libuv's error. */
static int open_attempt(struct attempt *attempt, const struct sockaddr *address)
{
    struct dial *dial = attempt->dial;
    uv_os_sock_t descriptor;
    int error = 0;

    standard_files_fill();
    descriptor = os_socket(address->sa_family, SOCK_STREAM, false);
    if (descriptor < 0)
        return uv_translate_sys_error(errno);
    fork_guard_add(descriptor);
    if (connect(descriptor, address, (socklen_t)address_size(address)) != 0 && errno != EINPROGRESS)
        error = uv_translate_sys_error(errno);
    if (error == 0)
        error = uv_poll_init_socket(dial->loop, &attempt->connected, descriptor);
    if (error != 0) {
        close(descriptor);
        return error;
    }
    attempt->connected.data = attempt;
    attempt->socket = descriptor;
    dial->holds++;
    error = uv_poll_start(&attempt->connected, UV_WRITABLE, on_connected);
    if (error != 0)
        close_attempt(attempt);
    return error;
}

static void begin_attempt(struct dial *dial)
{
    const struct sockaddr *address = (const struct sockaddr *)&dial->addresses.list[dial->begun];
    struct attempt *attempt = &dial->attempts[dial->begun++];
    int error;

    attempt->dial = dial;
    attempt->socket = -1;
    error = open_attempt(attempt, address);
    if (error == 0)
        dial->pending++;
    else
        note_error(dial, error);
}

static void on_next_address(uv_timer_t *timer);

/* Starts an attempt on the next address. Addresses that fail at once are skipped. */
static void try_more(struct dial *dial)
{
    uint32_t before = dial->pending;

    while (dial->begun < dial->addresses.count && dial->pending == before)
        begin_attempt(dial);
    if (dial->pending == 0)
        dial_finish(dial, dial->error);
    else if (dial->begun < dial->addresses.count)
        uv_timer_start(&dial->next_address, on_next_address, DIAL_NEXT_ADDRESS_MS, 0);
}

static void on_next_address(uv_timer_t *timer)
{
    try_more(timer->data);
}

static int connect_error(uv_os_sock_t socket)
{
    int error = 0;
    socklen_t size = sizeof(error);

    if (getsockopt(socket, SOL_SOCKET, SO_ERROR, &error, &size) != 0)
        error = errno;
    return uv_translate_sys_error(error);
}

/* Is called when an attempt has connected or failed. `status` does not name the error, so the
 * socket is asked for it. */
static void on_connected(uv_poll_t *handle, int, int)
{
    struct attempt *attempt = handle->data;
    struct dial *dial = attempt->dial;
    int error = connect_error(attempt->socket);

    assert(!dial->is_over && dial->pending > 0);
    dial->pending--;
    if (error == 0) {
        dial->socket = attempt->socket;
        dial_finish(dial, 0);
        return;
    }
    note_error(dial, error);
    close_attempt(attempt);
    try_more(dial);
}

static void on_looked_up(void *context, int error, const struct address_list *found)
{
    struct dial *dial = context;

    dial->lookup = NULL;
    dial->addresses = *found;
    if (dial->known != NULL)
        *dial->known = dial->addresses;
    if (error == 0)
        try_more(dial);
    else
        dial_finish(dial, error);
}

struct dial *dial_start(uv_loop_t *loop, const char *host, uint16_t port,
                        struct address_list *known, dial_done *done, void *context)
{
    struct dial *dial = calloc(1, sizeof(*dial));
    int error = 0;

    assert(done != NULL);
    if (dial == NULL)
        return NULL;
    dial->loop = loop;
    dial->known = known;
    dial->done = done;
    dial->context = context;
    dial->socket = -1;
    error = uv_timer_init(loop, &dial->next_address);
    assert(error == 0);
    dial->next_address.data = dial;
    dial->holds = 1;
    if (known != NULL && known->count > 0)
        dial->addresses = *known;
    if (dial->addresses.count > 0 || address_list_parse(&dial->addresses, host, port))
        try_more(dial);
    else if ((dial->lookup = name_lookup_start(loop, host, port, on_looked_up, dial)) == NULL)
        dial_finish(dial, UV_ENOMEM);
    return dial;
}

struct dial *dial_start_unix(uv_loop_t *loop, const char *path, dial_done *done, void *context)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct address_list addresses = {.count = 1};
    struct dial *dial;

    (void)snprintf(address.sun_path, sizeof(address.sun_path), "%s", path);
    memcpy(&addresses.list[0], &address, sizeof(address));
    dial = dial_start(loop, path, 0, &addresses, done, context);
    if (dial != NULL)
        dial->known = NULL;
    return dial;
}

/* Cancels the dial. It may already have connected, and only be waiting for its handles to close
 * before it reports that. The connected socket is then closed here. */
void dial_cancel(struct dial *dial)
{
    if (!dial->is_over)
        dial_finish(dial, UV_ECANCELED);
    if (dial->socket >= 0)
        close(dial->socket);
    dial->socket = -1;
    dial->error = UV_ECANCELED;
}
