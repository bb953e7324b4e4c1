/* SPDX-License-Identifier: MIT */
/* tcp_listener.c -- accepts connections, and limits their number.
 *
 * Each peer has two connections here, one of them for urgent messages. A new connection replaces
 * the peer's old one of the same kind, because a peer connects again only after it has lost the
 * old one.
 *
 * The number of connections without a hello ("strangers") is limited: when there are too many,
 * the oldest is closed. A member sends its hello at once, so a crowd of silent connections
 * cannot keep it out. Connections of guests (peer_links.h) are limited in the same way.
 *
 * When file descriptors run out, libuv accepts and closes the connections that wait, so the loop
 * does not spin.
 */
#include <assert.h>
#include <stdio.h>

#include "listen_address.h"
#include "tcp_parts.h"

#define BACKLOG 511
/* A connection that could not be accepted for lack of memory is tried again after this time. */
#define ACCEPT_AGAIN_MS 100u
/* The limit for connections from nodes that are not peers. It leaves room for a whole cluster,
 * because a node that was down for long may know none of the current members. */
#define GUEST_CONNECTIONS_MAX 64u

static void list_append_inbound(struct inbounds *list, struct inbound *inbound)
{
    assert((list->first == NULL) == (list->last == NULL));
    assert((list->first == NULL) == (list->count == 0));
    inbound->previous = list->last;
    inbound->next = NULL;
    if (list->last == NULL)
        list->first = inbound;
    else
        list->last->next = inbound;
    list->last = inbound;
    list->count++;
}

static void list_remove_inbound(struct inbounds *list, struct inbound *inbound)
{
    assert(list->count > 0);
    if (inbound->previous == NULL)
        list->first = inbound->next;
    else
        inbound->previous->next = inbound->next;
    if (inbound->next == NULL)
        list->last = inbound->previous;
    else
        inbound->next->previous = inbound->previous;
    list->count--;
}

/* Sets the timer for the timeout of the oldest connection without a hello, or for the next attempt
 * to accept. */
static void set_listener_timer(struct tcp *tcp)
{
    const struct inbound *oldest = tcp->strangers.first;
    uint64_t now_ms = uv_now(tcp->links.loop), delay_ms = UINT64_MAX;

    if (oldest != NULL) {
        uint64_t end_ms = oldest->since_ms + tcp->links.config.hello_timeout_ms;

        delay_ms = end_ms > now_ms ? end_ms - now_ms : 0;
    }
    for (uint32_t i = 0; i < tcp->listener_count; i++)
        if (tcp->listeners[i].is_accept_due && delay_ms > ACCEPT_AGAIN_MS)
            delay_ms = ACCEPT_AGAIN_MS;
    if (delay_ms == UINT64_MAX)
        loop_part_stop_timer(&tcp->links.part);
    else
        loop_part_set_timer(&tcp->links.part, delay_ms, 0);
}

static void accept_one(struct tcp *tcp, struct tcp_listener *listener)
{
    struct inbound *inbound;
    int error = inbound_accept(&inbound, tcp, listener);

    assert(!tcp->links.part.is_closing);
    listener->is_accept_due = error == DECREE_NOMEM;
    if (error != 0)
        return;
    tcp->links.counters.accepted++;
    list_append_inbound(&tcp->strangers, inbound);
    if (tcp->strangers.count > tcp->links.config.strangers_max)
        inbound_reject(tcp->strangers.first, "too many connections without a hello");
}

static void on_listener_timer(void *context)
{
    struct tcp *tcp = context;
    uint64_t now_ms = uv_now(tcp->links.loop);

    for (uint32_t i = 0; i < tcp->listener_count; i++)
        if (tcp->listeners[i].is_accept_due)
            accept_one(tcp, &tcp->listeners[i]);
    while (tcp->strangers.first != NULL &&
           tcp->strangers.first->since_ms + tcp->links.config.hello_timeout_ms <= now_ms)
        inbound_reject(tcp->strangers.first, "no hello in time");
    set_listener_timer(tcp);
}

static void on_connection(uv_stream_t *stream, int status)
{
    struct tcp_listener *listener = (struct tcp_listener *)(void *)stream;
    struct tcp *tcp = stream->data;
    uint32_t suppressed;

    if (status == 0)
        accept_one(tcp, listener);
    else if (peer_links_may_log(&tcp->links, &suppressed))
        log_warn(tcp->links.config.logger, "accept_failed", "reason=\"%s\" suppressed=%u",
                 uv_strerror(status), suppressed);
    if (listener->is_accept_due || !loop_part_has_timer(&tcp->links.part))
        set_listener_timer(tcp);
}

static void close_oldest_guests(struct tcp *tcp)
{
    uint32_t guests = 0;

    for (struct inbound *inbound = tcp->members.last, *older; inbound != NULL; inbound = older) {
        older = inbound->previous;
        if (peer_links_find(&tcp->links, inbound->peer) == NULL && ++guests > GUEST_CONNECTIONS_MAX)
            inbound_close(inbound);
    }
}

void tcp_listener_admit(struct inbound *inbound, decree_node_id peer, bool is_urgent)
{
    struct tcp *tcp = inbound->tcp;

    assert(inbound->peer == 0);
    for (struct inbound *older = tcp->members.first; older != NULL; older = older->next) {
        if (older->peer == peer && older->is_urgent == is_urgent) {
            inbound_close(older);
            break;
        }
    }
    list_remove_inbound(&tcp->strangers, inbound);
    inbound->peer = peer;
    inbound->is_urgent = is_urgent;
    list_append_inbound(&tcp->members, inbound);
    close_oldest_guests(tcp);
}

void tcp_listener_forget(struct inbound *inbound)
{
    struct tcp *tcp = inbound->tcp;

    list_remove_inbound(inbound->peer == 0 ? &tcp->strangers : &tcp->members, inbound);
}

/* Listens on one more address. Returns 0 or an error of libuv. */
static int add_listener(struct tcp *tcp, const char *host, uint16_t port, struct tls_policy tls,
                        uint16_t *ret_port)
{
    struct tcp_listener *listener = &tcp->listeners[tcp->listener_count++];
    struct sockaddr_storage address;
    int error = uv_tcp_init(tcp->links.loop, &listener->socket);

    assert(error == 0);
    loop_part_hold(&tcp->links.part);
    listener->socket.data = tcp;
    listener->tls = tls;
    error = listen_address_find(host, port, &address);
    return error != 0
               ? error
               : listen_address_open(&listener->socket, &address, BACKLOG, on_connection, ret_port);
}

int tcp_listener_open(struct tcp *tcp, char *error_text)
{
    const struct peer_links_config *config = &tcp->links.config;
    int error = add_listener(tcp, config->listen_host, config->listen_port, config->tls,
                             &tcp->links.port);

    if (error != 0)
        return peer_links_listen_failed(&tcp->links, error, error_text);
    for (uint32_t i = 0; i < config->more_listen_count; i++) {
        const struct peer_address *more = &config->more_listen[i];
        uint16_t port;

        error = add_listener(tcp, more->host, more->port, peer_links_more_policy(&tcp->links, more),
                             &port);
        if (error != 0)
            peer_links_more_failed(&tcp->links, more, error);
    }
    return 0;
}

static void on_listener_closed(uv_handle_t *handle)
{
    struct tcp *tcp = handle->data;

    loop_part_let_go(&tcp->links.part);
}

void tcp_listener_close(struct peer_links *links)
{
    struct tcp *tcp = (struct tcp *)links;

    while (tcp->strangers.first != NULL)
        inbound_close(tcp->strangers.first);
    while (tcp->members.first != NULL)
        inbound_close(tcp->members.first);
    for (uint32_t i = 0; i < tcp->listener_count; i++)
        uv_close((uv_handle_t *)&tcp->listeners[i].socket, on_listener_closed);
}

const struct loop_part_calls tcp_listener_calls = {.timer = on_listener_timer};
