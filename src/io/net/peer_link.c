/* SPDX-License-Identifier: MIT */
/* peer_link.c -- one link to a peer; its states are shown in peer_links_parts.h.
 *
 * When a connection ends that was UP for some time, the link connects again at once. If the
 * peer's process has died, the peer's host refuses the new connection. So the sink learns of a
 * crash within a round trip.
 *
 * When connecting fails, the messages in the queue are dropped, so that old messages do not pile
 * up for a dead node. The protocols above repeat the messages that matter.
 */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "arithmetic.h"
#include "checksum.h"
#include "host_port.h"
#include "member_event.h"
#include "peer_links_parts.h"
#include "socket_progress.h"

/* The backoff doubles with each failed attempt to connect, from BACKOFF_FIRST_MS up to
 * PEER_REDIAL_MS_MAX. */
#define BACKOFF_FIRST_MS 10u
/* A connection that was UP for this long is reopened at once, without a backoff. */
#define STABLE_MS 500u
/* Unanswered attempts are logged after this many in a row. */
#define SILENCES_MAX 3u
/* When a link estimates how long a slow peer needs to parse a message, it assumes this many
 * bytes per millisecond. */
#define READ_BYTES_PER_MS 1024u
/* Over http and grpc, TCP acknowledgements count as progress only while at least this many bytes
 * wait in the socket. See has_answers in struct peer_wire. */
#define BACKLOG_BYTES 4096u
/* Lost packets are counted over at least this time and this many packets. They are logged if they
 * reach both the number and the share below. */
#define LOSS_SAMPLE_MS 4000u
#define LOSS_SAMPLE_PACKETS 60u
#define LOSS_PACKETS_MIN 3u
#define LOSS_PERCENT_MIN 3u
/* A link warns when it has been down for this long, and then again at this interval. */
#define DOWN_WARNING_MS 5000u
#define NO_CONNECTION "no connection in time"
#define NO_ANSWER "no answer in time"

static void on_link_timer(uv_timer_t *timer);
static bool peer_link_choose_tls(struct peer_link *link);
static void peer_link_note_tls_outcome(struct peer_link *link);

static void set_link_timer(struct peer_link *link, uint64_t delay_ms)
{
    link->timer_due_ms = uv_now(link->links->loop) + delay_ms;
    (void)uv_timer_start(&link->timer, on_link_timer, delay_ms, 0);
}

static void set_link_host(struct peer_link *link, const char *host)
{
    (void)snprintf(link->endpoint.host, sizeof(link->endpoint.host), "%s", host);
}

/* ---- addresses ---- */

/* Parses one URL of the form "http://host:port" or "https://[host]:port". It ends at a comma, or
 * with the text. */
static bool peer_url_read(const char *url, char *ret_host, struct peer_address *address)
{
    const char *end = url + strcspn(url, ","), *host = strstr(url, "://"), *colon = end;
    unsigned long port;

    if (host == NULL || host >= end)
        return false;
    host += strlen("://");
    while (colon > host && *colon != ':')
        colon--;
    port = colon > host ? strtoul(colon + 1, NULL, 10) : 0;
    if (host[0] == '[' && colon[-1] == ']') {
        host++;
        colon--;
    }
    if (port == 0 || port > UINT16_MAX || colon <= host ||
        (size_t)(colon - host) >= ENDPOINT_HOST_BYTES)
        return false;
    (void)snprintf(ret_host, ENDPOINT_HOST_BYTES, "%.*s", (int)(colon - host), host);
    host_unescape_zone(ret_host);
    address->port = (uint16_t)port;
    address->is_https = address->is_https || strncmp(url, "https:", strlen("https:")) == 0;
    return true;
}

bool peer_address_at(const struct peer_address *address, uint32_t index,
                     char ret_host[static ENDPOINT_HOST_BYTES], struct peer_address *ret_address)
{
    struct peer_address found = {address->peer, ret_host, address->port, address->is_https, NULL};
    const char *url = address->more_urls;

    for (uint32_t i = 0; i < index && url != NULL; i++) {
        url = strchr(url, ',');
        url = url != NULL ? url + 1 : NULL;
    }
    if (index == 0)
        (void)snprintf(ret_host, ENDPOINT_HOST_BYTES, "%s", address->host);
    else if (url == NULL || !peer_url_read(url, ret_host, &found))
        return false;
    *ret_address = found;
    return true;
}

static bool link_has_more_urls(const struct peer_link *link)
{
    return link->more_urls[0] != '\0';
}

/* Switches the link to the peer's address with this index. An index past the last address selects
 * the first. */
static void link_take_url(struct peer_link *link, uint32_t index)
{
    struct peer_address address = link->address;

    link->url_index = peer_address_at(&link->address, index, link->host, &address) ? index : 0;
    if (link->url_index != index)
        (void)peer_address_at(&link->address, 0, link->host, &address);
    link->port = address.port;
    link->is_https = address.is_https;
    link->has_proved_url = false;
    peer_link_fill_endpoint(&link->endpoint, link->host, link->port);
    link->endpoint.tls_host = link->host;
}

/* Moves to the peer's next address after a failure. If the peer has only one address, the link goes
 * back to its host name, so that the name is looked up again. */
static void link_move_on(struct peer_link *link)
{
    if (link_has_more_urls(link))
        link_take_url(link, link->url_index + 1);
    else
        set_link_host(link, link->host);
}

/* ---- connecting ---- */

/* Waits before the next attempt, longer each time. */
static void back_off(struct peer_link *link)
{
    uint32_t half_ms = link->backoff_ms / 2;

    assert(link->backoff_ms >= BACKOFF_FIRST_MS);
    link->state = PEER_LINK_WAITING;
    link->backoff_ms = link->backoff_ms * 2 < PEER_REDIAL_MS_MAX ? link->backoff_ms * 2
                                                                 : PEER_REDIAL_MS_MAX;
    set_link_timer(link, half_ms + prng_below(&link->links->prng, half_ms + 1));
}

/* Handles a failed attempt to connect: drops the queued messages, and backs off. It calls the sink
 * last, because the sink may close the transport. */
static void give_up_connecting(struct peer_link *link, bool is_refused)
{
    struct peer_links *links = link->links;
    bool is_gone = is_refused && (link->has_proved_url || !link_has_more_urls(link));

    peer_link_note_dropped(link, send_queue_clear(&link->queue));
    link_move_on(link);
    back_off(link);
    if (!is_gone || !link->is_urgent)
        return;
    links->counters.refused++;
    if (links->sink.on_unreachable != NULL)
        links->sink.on_unreachable(links->sink.context, link->peer);
}

static uint64_t next_check_ms(uint32_t timeout_ms)
{
    return timeout_ms / LINK_CHECKS + 1;
}

static void connect_link(struct peer_link *link)
{
    struct peer_links *links = link->links;

    assert(!link->has_connection);
    links->counters.connects++;
    link->state = PEER_LINK_CONNECTING;
    link->was_up = false;
    link->has_answered = false;
    link->is_unwelcome = false;
    link->quiet = (struct link_silence){0};
    link->acked_bytes = 0;
    link->packets_sent = link->packets_lost = 0;
    link->progress_ms = uv_now(links->loop);
    link->has_connection = peer_link_choose_tls(link) && links->wire->connect(link);
    if (link->has_connection)
        set_link_timer(link, next_check_ms(links->config.connect_timeout_ms));
    else
        give_up_connecting(link, false);
}

void peer_link_hurry(struct peer_link *link)
{
    if (link->state == PEER_LINK_WAITING)
        set_link_timer(link, 0);
}

/* Remembers the peer's numeric address, so that the next connection goes there without a lookup.
 * If that address then refuses, the peer is gone, even if its name has other addresses too. */
static void remember_address(struct peer_link *link)
{
    struct sockaddr_storage address;
    int size = sizeof(address);
    int error = uv_tcp_getpeername(link->links->wire->socket(link), (struct sockaddr *)&address,
                                   &size);

    if (error == 0)
        error = uv_ip_name((const struct sockaddr *)&address, link->endpoint.host,
                           sizeof(link->endpoint.host));
    if (error != 0)
        set_link_host(link, link->host);
}

void peer_link_ready(struct peer_link *link)
{
    const struct peer_links *links = link->links;

    if (link->state != PEER_LINK_CONNECTING)
        return;
    link->state = PEER_LINK_UP;
    link->up_since_ms = link->progress_ms = uv_now(links->loop);
    set_link_timer(link, next_check_ms(links->config.delivery_timeout_ms));
    remember_address(link);
    if (link->is_suspect)
        links->wire->probe(link);
    if (link->is_urgent && links->config.watch.on_up != NULL)
        links->config.watch.on_up(links->config.watch.context);
    peer_link_send(link);
}

/* ---- the end of a connection ---- */

void peer_link_fail(struct peer_link *link, const char *reason)
{
    assert(link->state == PEER_LINK_CONNECTING || link->state == PEER_LINK_UP);
    assert(link->has_connection);
    link->was_up = link->state == PEER_LINK_UP;
    link->state = PEER_LINK_CLOSING;
    (void)uv_timer_stop(&link->timer);
    link->links->wire->disconnect(link, reason);
}

/* Logs the end of a connection. Only the urgent link reports link_down, on behalf of both links. */
static void log_end(const struct peer_link *link, const char *reason)
{
    const struct logger *logger = link->links->config.logger;

    if (link->is_urgent && link->has_answered) {
        log_info(logger, "link_down", "peer=%u transport=%s reason=\"%s\"", link->peer,
                 link->links->wire->name, reason);
        member_event_tell(logger, &(struct member_event){MEMBER_LINK_DOWN, .number = link->peer});
    } else {
        log_debug(logger, "dial_failed", "peer=%u transport=%s reason=\"%s\"", link->peer,
                  link->links->wire->name, reason);
    }
}

static bool is_failed_lookup(const char *reason)
{
    static const int errors[] = {UV_EAI_AGAIN, UV_EAI_FAIL, UV_EAI_NODATA, UV_EAI_NONAME};

    for (size_t i = 0; i < sizeof(errors) / sizeof(errors[0]); i++)
        if (strcmp(reason, uv_strerror(errors[i])) == 0)
            return true;
    return false;
}

/* Returns true if the failure says only that the peer does not run, which the layers above report. */
static bool is_mere_absence(struct peer_link *link, const char *reason)
{
    uint64_t bytes = peer_links_find(link->links, link->peer)->bytes_received;
    uint64_t now_ms = uv_now(link->links->loop);

    if (bytes != link->received_bytes)
        link->received_ms = now_ms;
    link->received_bytes = bytes;
    return now_ms - link->received_ms > DOWN_WARNING_MS / 2 &&
           (strcmp(reason, uv_strerror(UV_ECONNREFUSED)) == 0 ||
            strcmp(reason, NO_CONNECTION) == 0 || strcmp(reason, NO_ANSWER) == 0);
}

void peer_link_note_failure(struct peer_link *link, const char *reason)
{
    uint64_t now_ms = uv_now(link->links->loop);
    bool is_lookup = is_failed_lookup(reason);

    if (!link->is_urgent || link->falls_back)
        return;
    if (is_mere_absence(link, reason) || link->warning_due_ms == 0)
        link->warning_due_ms = now_ms + DOWN_WARNING_MS;
    if (now_ms < link->warning_due_ms)
        return;
    link->warning_due_ms = now_ms + DOWN_WARNING_MS;
    log_warn(link->links->config.logger, "link_stays_down",
             "peer=%u address=%s reason=\"%s%s\" hint=\"%s\"", link->peer, link->endpoint.name,
             is_lookup ? "the lookup of its name fails: " : "", reason,
             is_lookup ? "check DNS and /etc/hosts on this member's machine"
                       : "try that address from this member's machine, and read the peer's log");
}

static void free_when_closed(struct peer_link *link)
{
    struct peer_links *links = link->links;

    assert(link->state == PEER_LINK_CLOSED);
    if (link->has_connection || link->has_timer)
        return;
    (void)send_queue_clear(&link->queue);
    free(link);
    loop_part_let_go(&links->part);
}

static void report_failure(const struct peer_link *link)
{
    const struct link_watch *watch = &link->links->config.watch;

    if (watch->on_failure != NULL && !link->is_urgent && !link->falls_back)
        watch->on_failure(watch->context, link->peer);
}

void peer_link_closed(struct peer_link *link, bool is_refused, const char *reason)
{
    bool was_up = link->was_up || link->state == PEER_LINK_UP;

    assert(link->has_connection);
    link->has_connection = false;
    if (link->state == PEER_LINK_CLOSED) {
        free_when_closed(link);
        return;
    }
    log_end(link, reason);
    if (!link->has_answered)
        peer_link_note_failure(link, reason);
    report_failure(link);
    peer_link_note_dropped(link, send_queue_drop_begun(&link->queue));
    if (is_refused)
        link->silences = 0; /* the peer is down, which explains the unanswered attempts */
    if (link->is_unwelcome && was_up && !link->falls_back)
        link_move_on(link);
    else if (link->is_unwelcome)
        set_link_host(link, link->host);
    if (link->falls_back) {
        connect_link(link);
    } else if (!was_up) {
        give_up_connecting(link, is_refused);
    } else if (uv_now(link->links->loop) - link->up_since_ms >= STABLE_MS) {
        link->backoff_ms = BACKOFF_FIRST_MS;
        connect_link(link);
    } else {
        back_off(link);
    }
}

/* ---- timeouts ---- */

/* Returns true if sent bytes have reached the peer since the last check, or if the system cannot
 * tell. Over http and grpc, that counts only while at least BACKLOG_BYTES wait in the socket. */
static bool is_arriving(struct peer_link *link)
{
    const struct peer_wire *wire = link->links->wire;
    const uv_tcp_t *socket = wire->socket(link);
    uint64_t before = link->acked_bytes;

    link->acked_bytes = socket_acked(socket);
    /* 0 means that the system does not report acknowledged bytes */
    if (link->acked_bytes == before && before != 0)
        return false;
    return !wire->has_answers || socket_waiting(socket) >= BACKLOG_BYTES;
}

/* Returns the extra time that the peer gets for parsing what was sent. The peer answers only
 * after it has parsed a message, which takes seconds for 60 MB of JSON. */
static uint64_t reading_ms(struct peer_link *link)
{
    const struct peer_wire *wire = link->links->wire;

    return wire->has_answers && socket_waiting(wire->socket(link)) < BACKLOG_BYTES
               ? wire->pending_bytes(link) / READ_BYTES_PER_MS
               : 0;
}

/* Returns how long the link may go without progress. Extra time for a slow network is added only
 * after the peer has answered on this connection. Until then, the connection may lead nowhere. */
static uint64_t patience_ms(struct peer_link *link)
{
    const struct peer_links *links = link->links;
    uint64_t slow_ms = link->has_answered
                           ? link_pace_delay_ms(&link->pace, links->wire->pending_bytes(link))
                           : 0;

    return links->config.delivery_timeout_ms + reading_ms(link) + slow_ms;
}

/* Returns true while the link looks up its peer's name. The timeout for connecting does not apply
 * to the lookup, because the resolver has its own timeout. */
static bool is_looking_up(const struct peer_link *link)
{
    const struct peer_wire *wire = link->links->wire;

    return wire->is_looking_up != NULL && wire->is_looking_up(link);
}

static void check_connecting(struct peer_link *link)
{
    uint32_t timeout_ms = link->links->config.connect_timeout_ms;

    if (is_looking_up(link))
        peer_link_note_progress(link);
    if (uv_now(link->links->loop) - link->progress_ms < timeout_ms)
        set_link_timer(link, next_check_ms(timeout_ms));
    else
        peer_link_fail(link, NO_CONNECTION);
}

/* Returns true if the bytes or calls that are under way have made no progress within the timeout.
 * If the timer has fired late, its delay does not count toward the timeout. A late timer means that
 * this process has stalled, so the peer's answer may be waiting unread. */
static bool is_stuck(struct peer_link *link)
{
    const struct peer_links *links = link->links;
    uint64_t now_ms = uv_now(links->loop);

    link->progress_ms = min_u64(link->progress_ms + (now_ms - link->timer_due_ms), now_ms);
    if (links->wire->pending_bytes(link) == 0 || is_arriving(link))
        peer_link_note_progress(link);
    return now_ms - link->progress_ms >= patience_ms(link);
}

static bool is_silent(struct peer_link *link)
{
    const struct peer_link *urgent = link->is_urgent ? link : peer_link_other(link);
    struct link_facts facts = {.is_urgent = link->is_urgent,
                               .is_peer_answering = urgent->state == PEER_LINK_UP &&
                                                    link_silence_is_short(&urgent->quiet)};

    return link_silence_check(&link->quiet, facts);
}

/* Logs that the ordinary link's connection is replaced while the urgent link works. No other log
 * line would show that. */
static void log_replacement(struct peer_link *link)
{
    const struct peer_link *urgent = peer_link_other(link);
    uint32_t suppressed;

    if (link->is_urgent || urgent->state != PEER_LINK_UP || urgent->is_suspect)
        return;
    member_event_tell(link->links->config.logger,
                      &(struct member_event){MEMBER_LINK_REPLACED, .number = link->peer});
    if (link->is_suspect || !peer_links_may_log(link->links, &suppressed))
        return;
    log_info(link->links->config.logger, "link_replaced",
             "peer=%u transport=%s suppressed=%u reason=\"no answer in time on the connection for "
             "commands\" hint=\"if this repeats, check the proxies and firewalls between the two\"",
             link->peer, link->links->wire->name, suppressed);
}

/* Logs that the network loses packets, which TCP turns into delays without an error. Only the
 * urgent link is measured, because a large transfer loses packets on any network that it fills. */
static void log_losses(struct peer_link *link)
{
    uint64_t now_ms = uv_now(link->links->loop), sent, lost;
    uint32_t all_sent, all_lost;

    if (!link->is_urgent || now_ms < link->packets_due_ms)
        return;
    socket_packets(link->links->wire->socket(link), &all_sent, &all_lost);
    sent = all_sent - link->packets_sent;
    lost = all_lost > link->packets_lost ? all_lost - link->packets_lost : 0;
    if (sent < LOSS_SAMPLE_PACKETS)
        return;
    link->packets_sent = all_sent;
    link->packets_lost = all_lost;
    link->packets_due_ms = now_ms + LOSS_SAMPLE_MS;
    if (lost >= LOSS_PACKETS_MIN && lost * 100 >= sent * LOSS_PERCENT_MIN)
        log_warn(link->links->config.logger, "packets_lost",
                 "peer=%u address=%s reason=\"about %u %% of the packets to this peer are lost\" "
                 "hint=\"check the network between the two with `ping` and `ip -s link`\"",
                 link->peer, link->endpoint.name, (unsigned)(lost * 100 / sent));
}

static void check_connection(struct peer_link *link)
{
    const struct peer_links *links = link->links;

    if (is_stuck(link) || (!links->wire->has_answers && is_silent(link))) {
        log_replacement(link);
        link->is_suspect = true;
        if (link->has_answered)
            link_pace_note_timeout(&link->pace, links->wire->pending_bytes(link));
        peer_link_fail(link, NO_ANSWER);
    } else {
        log_losses(link);
        set_link_timer(link, next_check_ms(links->config.delivery_timeout_ms));
        links->wire->probe(link);
    }
}

/* Returns true if the link should reconnect, because its calls are refused and the peer may have
 * another address by now. The link must close the connection itself, because the server that
 * refuses the calls keeps it open. */
static bool is_due_for_lookup(const struct peer_link *link)
{
    const struct peer_links *links = link->links;

    return link->state == PEER_LINK_UP && link->is_unwelcome &&
           (strcmp(link->endpoint.host, link->host) != 0 || link_has_more_urls(link)) &&
           uv_now(links->loop) - link->up_since_ms >= links->config.delivery_timeout_ms;
}

static void on_link_timer(uv_timer_t *timer)
{
    struct peer_link *link = timer->data;

    if (link->state == PEER_LINK_WAITING)
        connect_link(link);
    else if (link->state == PEER_LINK_CONNECTING)
        check_connecting(link);
    else if (is_due_for_lookup(link))
        peer_link_fail(link, "calls are refused, so the name is looked up again");
    else
        check_connection(link);
}

void peer_link_note_progress(struct peer_link *link)
{
    link->progress_ms = uv_now(link->links->loop);
}

void peer_link_note_sent(struct peer_link *link, uint64_t bytes)
{
    assert(link->state == PEER_LINK_UP);
    link->traffic.bytes_sent += bytes;
}

void peer_link_note_proof(struct peer_link *link)
{
    link->quiet = (struct link_silence){0};
    link->is_suspect = false;
}

/* ---- messages ---- */

void peer_link_note_dropped(struct peer_link *link, uint64_t messages)
{
    link->links->counters.messages_dropped += messages;
    link->traffic.dropped += messages;
}

uint64_t peer_link_waiting_bytes(const struct peer_link *link)
{
    uint64_t bytes = link->queue.bytes;

    return link->state == PEER_LINK_UP ? bytes + link->links->wire->pending_bytes(link) : bytes;
}

/* ---- answers and silence ---- */

struct peer_link *peer_link_other(const struct peer_link *link)
{
    const struct peer_pair *pair = peer_links_find(link->links, link->peer);

    if (pair == NULL || link->state == PEER_LINK_CLOSED)
        return NULL;
    return link->is_urgent ? pair->ordinary : pair->urgent;
}

bool peer_link_note_answer(struct peer_link *link)
{
    bool is_first = !link->has_answered;

    if (is_first)
        peer_link_note_tls_outcome(link);
    link->has_answered = link->has_proved_url = true;
    if (!link->is_unwelcome)
        link->warning_due_ms = 0;
    link->silences = 0;
    return is_first && link->is_urgent;
}

bool peer_link_note_silence(struct peer_link *link)
{
    const struct peer_link *other = peer_link_other(link);
    uint64_t now_ms = uv_now(link->links->loop);

    if (link->silences == SILENCES_MAX)
        return false;
    /* Several calls that fail together count as one attempt. */
    if (link->silences > 0 && link->silence_ms == now_ms)
        return false;
    link->silence_ms = now_ms;
    link->silences++;
    return link->silences == SILENCES_MAX && other != NULL && other->silences < SILENCES_MAX;
}

/* ---- opening and closing ---- */

void peer_link_fill_endpoint(struct endpoint *ret_endpoint, const char *host, uint16_t port)
{
    *ret_endpoint = (struct endpoint){.tls = NULL};
    (void)snprintf(ret_endpoint->host, sizeof(ret_endpoint->host), "%s", host);
    (void)snprintf(ret_endpoint->port, sizeof(ret_endpoint->port), "%u", (unsigned)port);
    (void)host_port_write(ret_endpoint->name, sizeof(ret_endpoint->name), "", host, port);
}

struct peer_link *peer_link_new(struct peer_links *links, const struct peer_address *address,
                                bool is_urgent)
{
    struct peer_link *link = calloc(1, links->wire->link_bytes);

    assert(strlen(address->host) < sizeof(link->host));
    if (link == NULL)
        return NULL;
    link->links = links;
    link->peer = address->peer;
    link->is_urgent = is_urgent;
    link->backoff_ms = BACKOFF_FIRST_MS;
    (void)snprintf(link->first_host, sizeof(link->first_host), "%s", address->host);
    if (address->more_urls != NULL)
        (void)snprintf(link->more_urls, sizeof(link->more_urls), "%s", address->more_urls);
    link->address = (struct peer_address){address->peer, link->first_host, address->port,
                                          address->is_https, link->more_urls};
    link_take_url(link, 0);
    return link;
}

void peer_link_start(struct peer_link *link)
{
    int error = uv_timer_init(link->links->loop, &link->timer);

    assert(error == 0);
    link->timer.data = link;
    link->has_timer = true;
    loop_part_hold(&link->links->part);
    link->state = PEER_LINK_WAITING;
    set_link_timer(link, 0);
}

static void on_link_timer_closed(uv_handle_t *handle)
{
    struct peer_link *link = handle->data;

    link->has_timer = false;
    free_when_closed(link);
}

void peer_link_close(struct peer_link *link)
{
    bool is_connected = link->state == PEER_LINK_CONNECTING || link->state == PEER_LINK_UP;

    assert(link->state != PEER_LINK_CLOSED);
    link->state = PEER_LINK_CLOSED;
    uv_close((uv_handle_t *)&link->timer, on_link_timer_closed);
    if (is_connected)
        link->links->wire->disconnect(link, "closing");
}

/* ---- the choice between TLS and plain ---- */

/*     this node       peer without https                   peer with https
 *     no context      plain                                no connection
 *     allows_plain    TLS; plain after a failed handshake  TLS
 *     TLS only        TLS                                  TLS
 *
 * A peer without TLS closes the connection when it reads the first bytes, so the fall-back waits for no timer. A peer
 * that is down or slow causes no fall-back.
 */

#define NO_CERTIFICATE \
    "this member has no peer certificate; restart this member with a certificate, its key and the members' CA"

/* Logs why TLS has failed. Of the two links to a peer, only the one for urgent messages logs that.
 * It logs each reason only once until the peer answers. */
static void link_log_tls_failure(struct peer_link *link, const char *reason)
{
    uint64_t sum = checksum(reason, strlen(reason), 0);

    peer_link_note_failure(link, reason);
    if (!link->is_urgent || link->tls_reason_count == PEER_LINK_TLS_REASONS_MAX)
        return;
    for (uint32_t i = 0; i < link->tls_reason_count; i++)
        if (link->tls_reasons[i] == sum)
            return;
    link->tls_reasons[link->tls_reason_count++] = sum;
    log_warn(link->links->config.logger, "link_tls_failed", "peer=%u address=%s reason=\"%s\"",
             link->peer, link->endpoint.name, reason);
}

/* Sets endpoint.tls for the next connection. Returns false if the peer needs TLS and this node has none. */
static bool peer_link_choose_tls(struct peer_link *link)
{
    link->endpoint.tls = link->falls_back ? NULL : link->links->config.tls.context;
    link->falls_back = false;
    if (link->endpoint.tls != NULL || !link->is_https)
        return true;
    link_log_tls_failure(link, "its address begins with https://, but " NO_CERTIFICATE);
    return false;
}

void peer_link_note_tls_failure(struct peer_link *link, const char *reason)
{
    if (link->state != PEER_LINK_CONNECTING && link->state != PEER_LINK_UP)
        return; /* this node has ended the connection */
    link->falls_back = link->endpoint.tls != NULL && link->links->config.tls.allows_plain &&
                       !link->is_https;
    link->is_unwelcome = true;
    if (!link->falls_back)
        /* The reason is known, so the log needs no warning about unanswered attempts. */
        link->silences = 0;
    if (link->links->config.tls.context == NULL)
        reason = "it takes only TLS, but " NO_CERTIFICATE;
    link_log_tls_failure(link, reason);
}

/* Warns if a connection has no TLS although this node has certificates. Call this when the first
 * answer has come on it. */
static void peer_link_note_tls_outcome(struct peer_link *link)
{
    const struct peer_links_config *config = &link->links->config;
    const struct peer_link *other = peer_link_other(link);
    bool is_logged = other != NULL && other->state == PEER_LINK_UP && other->has_answered &&
                     other->endpoint.tls == NULL;

    link->tls_reason_count = 0;
    if (!is_logged && link->endpoint.tls == NULL && config->tls.context != NULL)
        log_warn(
            config->logger, "link_plain",
            "peer=%u address=%s reason=\"TLS has failed and plaintext is allowed, so this link is not "
            "encrypted\"",
            link->peer, link->endpoint.name);
}
