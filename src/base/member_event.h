/* SPDX-License-Identifier: MIT */
/* member_event.h -- events of a member as data, for a server that keeps them for its operator.
 *
 * A log line is for people, and may be reworded. So code that has something to be remembered also tells it as a struct:
 *
 *     member_event_tell(logger, &(struct member_event){MEMBER_REPAIRED, .node = name, .text = how});
 *
 * Events travel with the logger, because every layer has one. A server puts an event_tap before its logger. With any other
 * logger, and with NULL, an event goes nowhere.
 */
#ifndef DECREE_BASE_MEMBER_EVENT_H
#define DECREE_BASE_MEMBER_EVENT_H

#include <stdint.h>

#include "logger.h"

/* The comments name the fields that an event has. */
enum member_event_kind {
    MEMBER_STARTED = 1,         /* node */
    MEMBER_LINK_DOWN,           /* number: the id of the peer */
    MEMBER_LEADER_CHANGED,      /* peer: the leader; number: its round */
    MEMBER_RESIGNED,            /* node; text: why */
    MEMBER_VOTERS_CHANGING,     /* number: the configuration; text: its voters */
    MEMBER_VOTERS_SETTLED,      /* likewise */
    MEMBER_REMOVED,             /* text */
    MEMBER_RECOVERED,           /* node */
    MEMBER_CHECKPOINT_BEGUN,    /* node; peer: the sender */
    MEMBER_CHECKPOINT_RECEIVED, /* likewise */
    MEMBER_CHECKPOINT_REFUSED,  /* likewise; text: why */
    MEMBER_CHECKPOINT_FAILED,   /* text: why */
    MEMBER_JOURNAL_STUCK,       /* text: why */
    MEMBER_JOURNAL_UNSTUCK,
    MEMBER_JOURNAL_HELD_UP, /* number: milliseconds */
    MEMBER_MEMORY_FULL,     /* text: the effect */
    MEMBER_MEMORY_FREE,
    MEMBER_DATA_DAMAGED,   /* node; text: how */
    MEMBER_STATE_DAMAGED,  /* text */
    MEMBER_DIVERGED,       /* text */
    MEMBER_FOLDER_REFUSED, /* text */
    MEMBER_REPAIR_BEGUN,   /* node */
    MEMBER_REPAIR_WAITS,   /* node, peer */
    MEMBER_REPAIR_FAILS,   /* node; text: why */
    MEMBER_REPAIRED,       /* node; text: how */
    MEMBER_VERSIONS_LOST,  /* number: of versions of registers */
    MEMBER_PEER_DIVERGED,  /* peer; number: the slot */
    MEMBER_PEER_EMPTIED,   /* peer */
    MEMBER_PEER_FOREIGN,   /* peer */
    MEMBER_DISPUTE,        /* node, peer; number: the slot */
    MEMBER_DISPUTE_ENDED,
    MEMBER_MIGRATION, /* text: the phase */
    MEMBER_ROOT_PASSWORD_RESET,
    MEMBER_EVENT_KINDS
};

struct member_event { /* the texts are borrowed for the call */
    enum member_event_kind kind;
    const char *node, *peer; /* the names of this member and of another */
    const char *text;
    uint64_t number;
};

struct event_tap {
    struct logger logger;       /* passes lines on to inner, and events to on_event */
    const struct logger *inner; /* borrowed; may be NULL */
    void (*on_event)(void *context, const struct member_event *event); /* on any thread */
    void *context;
};

/* Fills tap->logger. The other fields are set. */
void event_tap_init(struct event_tap *tap);

void member_event_tell(const struct logger *logger, const struct member_event *event);

#endif
