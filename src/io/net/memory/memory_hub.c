/* SPDX-License-Identifier: MIT */
/* memory_hub.c -- carries frames between the nodes of one process; see memory_hub.h. */
#include "memory_hub.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>

struct hub_member {
    struct hub_member *next;
    struct decree_hub *hub;
    struct decree_transport *transport;
    decree_node_id id;
    /* The peers that were not on the hub when this node last sent to them, or 0. A new one replaces
     * the oldest. Only the node's thread uses them. */
    decree_node_id absent[USER_PEERS_MAX];
    uint32_t absences;
};

struct decree_hub {
    pthread_mutex_t lock; /* guards the list, so a receiver stays while it gets a frame */
    struct hub_member *members;
};

int decree_hub_new(struct decree_hub **ret_hub)
{
    struct decree_hub *hub = calloc(1, sizeof(*hub));

    if (hub == NULL || pthread_mutex_init(&hub->lock, NULL) != 0) {
        free(hub);
        return DECREE_NOMEM;
    }
    *ret_hub = hub;
    return 0;
}

void decree_hub_free(struct decree_hub *hub)
{
    if (hub == NULL)
        return;
    assert(hub->members == NULL);
    pthread_mutex_destroy(&hub->lock);
    free(hub);
}

/* Returns the link to the member with this id, or the end of the list. The caller holds the lock. */
static struct hub_member **hub_find(struct decree_hub *hub, decree_node_id id)
{
    struct hub_member **link = &hub->members;

    while (*link != NULL && (*link)->id != id)
        link = &(*link)->next;
    return link;
}

static void hub_note_presence(struct hub_member *sender, decree_node_id peer, bool is_present)
{
    for (uint32_t i = 0; i < USER_PEERS_MAX; i++) {
        if (sender->absent[i] == peer) {
            sender->absent[i] = is_present ? 0 : peer;
            return;
        }
    }
    if (is_present)
        return;
    sender->absent[sender->absences++ % USER_PEERS_MAX] = peer;
    decree_transport_unreachable(sender->transport, peer);
}

static void hub_send(void *context, decree_node_id to, const uint8_t *frame, size_t size)
{
    struct hub_member *sender = context, *receiver;

    pthread_mutex_lock(&sender->hub->lock);
    receiver = *hub_find(sender->hub, to);
    if (receiver != NULL)
        decree_transport_deliver(receiver->transport, frame, size);
    hub_note_presence(sender, to, receiver != NULL);
    pthread_mutex_unlock(&sender->hub->lock);
}

static void hub_leave(void *context)
{
    struct hub_member *member = context, **link;

    pthread_mutex_lock(&member->hub->lock);
    link = hub_find(member->hub, member->id);
    if (*link == member)
        *link = member->next;
    pthread_mutex_unlock(&member->hub->lock);
    decree_transport_free(member->transport);
    free(member);
}

int memory_transport_open(struct transport **ret_transport, struct decree_hub *hub,
                          const struct user_transport_config *config,
                          const struct transport_sink *sink)
{
    struct hub_member *member = calloc(1, sizeof(*member)), **link;
    struct decree_transport_options options = {.send = hub_send, .context = member};
    struct user_transport_config own = *config;
    int error = DECREE_INVALID;

    if (member == NULL || decree_transport_new(&member->transport, &options) != 0) {
        free(member);
        return DECREE_NOMEM;
    }
    member->hub = hub;
    member->id = config->self;
    own.detached = hub_leave;
    decree_transport_allow_any_id(member->transport);
    pthread_mutex_lock(&hub->lock);
    link = hub_find(hub, member->id);
    if (*link == NULL) {
        error = user_transport_open(ret_transport, member->transport, &own, sink);
        *link = member;
    }
    pthread_mutex_unlock(&hub->lock);
    if (error != 0)
        hub_leave(member);
    return error;
}
