/* SPDX-License-Identifier: MIT */
/* tls_tickets.c -- see tls_tickets.h. The store keeps and returns copies of tickets, because
 * OpenSSL marks the original as not resumable when its connection breaks. That is just when a
 * client needs the ticket. */
#include "tls_tickets.h"

#include <string.h>
#include <time.h>

#include <uv.h>

#include "tls_list.h"

#define HOSTS_MAX 16u
#define TICKET_SECONDS 7200

struct tls_tickets {
    uv_mutex_t mutex;
    struct ticket_slot {
        char host[TLS_ENTRY_BYTES];
        SSL_SESSION *ticket;
    } slots[HOSTS_MAX];
    uint32_t next;
};

/* Stores `end`, the time from which the session may not be resumed, in its ticket. It is in the
 * machine's byte order, because only this process can read the ticket. */
bool tls_tickets_limit(SSL *session, int64_t end)
{
    return SSL_SESSION_set1_ticket_appdata(SSL_get_session(session), &end, sizeof(end)) == 1;
}

static bool ticket_is_usable(const SSL *session, SSL_SESSION *ticket)
{
    void *data;
    size_t size;
    int64_t end;

    if (SSL_get_verify_mode(session) == SSL_VERIFY_NONE)
        return true;
    if (SSL_SESSION_get0_ticket_appdata(ticket, &data, &size) != 1 || size != sizeof(end))
        return false;
    memcpy(&end, data, sizeof(end));
    return time(NULL) < end;
}

static SSL_TICKET_RETURN ticket_decrypted(SSL *session, SSL_SESSION *ticket,
                                          const unsigned char *key_name, size_t key_name_size,
                                          SSL_TICKET_STATUS status, void *argument)
{
    (void)key_name, (void)key_name_size, (void)argument;
    if ((status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW) ||
        !ticket_is_usable(session, ticket))
        return SSL_TICKET_RETURN_IGNORE_RENEW;
    return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

bool tls_tickets_enable(SSL_CTX *accepting)
{
    static const unsigned char name[] = "decree";

    (void)SSL_CTX_set_session_cache_mode(accepting, SSL_SESS_CACHE_OFF);
    (void)SSL_CTX_set_timeout(accepting, TICKET_SECONDS);
    return SSL_CTX_set_num_tickets(accepting, 1) &&
           SSL_CTX_set_session_id_context(accepting, name, sizeof(name)) &&
           SSL_CTX_set_session_ticket_cb(accepting, NULL, ticket_decrypted, NULL);
}

struct tls_tickets *tls_tickets_new(void)
{
    struct tls_tickets *tickets = calloc(1, sizeof(*tickets));

    if (tickets != NULL && uv_mutex_init(&tickets->mutex) == 0)
        return tickets;
    free(tickets);
    return NULL;
}

void tls_tickets_free(struct tls_tickets *tickets)
{
    if (tickets == NULL)
        return;
    for (uint32_t i = 0; i < HOSTS_MAX; i++)
        SSL_SESSION_free(tickets->slots[i].ticket);
    uv_mutex_destroy(&tickets->mutex);
    free(tickets);
}

static struct ticket_slot *tickets_find(struct tls_tickets *tickets, const char *host)
{
    for (uint32_t i = 0; i < HOSTS_MAX; i++)
        if (tickets->slots[i].ticket != NULL && strcmp(tickets->slots[i].host, host) == 0)
            return &tickets->slots[i];
    return NULL;
}

void tls_tickets_store(struct tls_tickets *tickets, const char *host, const SSL_SESSION *ticket)
{
    struct ticket_slot *slot;

    uv_mutex_lock(&tickets->mutex);
    slot = tickets_find(tickets, host);
    if (slot == NULL)
        slot = &tickets->slots[tickets->next++ % HOSTS_MAX];
    (void)snprintf(slot->host, sizeof(slot->host), "%s", host);
    SSL_SESSION_free(slot->ticket);
    slot->ticket = SSL_SESSION_dup(ticket);
    uv_mutex_unlock(&tickets->mutex);
}

void tls_tickets_offer(struct tls_tickets *tickets, const char *host, SSL *session)
{
    struct ticket_slot *slot;
    SSL_SESSION *copy;

    uv_mutex_lock(&tickets->mutex);
    slot = tickets_find(tickets, host);
    copy = slot != NULL ? SSL_SESSION_dup(slot->ticket) : NULL;
    uv_mutex_unlock(&tickets->mutex);
    if (copy != NULL && ticket_is_usable(session, copy))
        (void)SSL_set_session(session, copy);
    SSL_SESSION_free(copy);
}
