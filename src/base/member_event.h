/* SPDX-License-Identifier: MIT */
/* member_event.h -- events of a member as data, for a server that keeps them for its operator.
 *
 * A log line is for people, and may be reworded. So if an operator should be able to find an event later, the code also
 * reports it as a struct:
 *
 *     member_event_tell(logger, &(struct member_event){MEMBER_REPAIRED, .node = name, .text = how});
 *
 * Events are passed through the logger, because every layer has one. To receive them, a server wraps its logger in a
 * struct event_tap. Any other logger ignores events, and so does NULL.
 */
#ifndef DECREE_BASE_MEMBER_EVENT_H
#define DECREE_BASE_MEMBER_EVENT_H

#include <stdint.h>

#include "logger.h"

/* A machine puts this text into scrub_slice.rot if it must rebuild its state because of a read
 * error, and has found no damaged data. The member then reports MEMBER_DATA_UNREADABLE instead
 * of damage. */
#define MEMBER_ROT_UNREAD "the disk has failed to read keys in a slab file"

/* Each comment says what has happened. The words in capitals are the fields that the event has. */
enum member_event_kind {
    MEMBER_STARTED = 1, /* NODE has started. */
    MEMBER_LINK_DOWN,   /* The link to the peer with the id NUMBER has ended. */
    /* The link to the peer with the id NUMBER is replaced, because commands got no answer. */
    MEMBER_LINK_REPLACED,
    MEMBER_LEADER_CHANGED,      /* PEER leads in round NUMBER. */
    MEMBER_RESIGNED,            /* NODE has given up the lead, and TEXT says why. */
    MEMBER_VOTERS_CHANGING,     /* Configuration NUMBER, with the voters TEXT, is under way. */
    MEMBER_VOTERS_SETTLED,      /* Configuration NUMBER, with the voters TEXT, has settled. */
    MEMBER_REMOVED,             /* This member was removed, as TEXT explains. */
    MEMBER_RECOVERED,           /* NODE has begun a new cluster with its data. */
    MEMBER_CHECKPOINT_BEGUN,    /* NODE begins to receive a checkpoint from PEER. */
    MEMBER_CHECKPOINT_RECEIVED, /* NODE has received a checkpoint from PEER. */
    MEMBER_CHECKPOINT_REFUSED,  /* NODE refuses the checkpoint of PEER, and TEXT says why. */
    MEMBER_CHECKPOINT_FAILED,   /* A checkpoint was not written, and TEXT says why. */
    MEMBER_JOURNAL_STUCK,       /* The journal cannot write, and TEXT says why. */
    MEMBER_JOURNAL_UNSTUCK,     /* The journal writes again. */
    MEMBER_JOURNAL_HELD_UP,     /* The file system has delayed the loop for NUMBER ms. */
    MEMBER_MEMORY_FULL,         /* The memory is full, and TEXT says what follows from that. */
    MEMBER_MEMORY_FREE,         /* The memory has room again. */
    MEMBER_DATA_DAMAGED,        /* The files of NODE are damaged, and TEXT says how. */
    MEMBER_DATA_UNREADABLE,     /* NODE cannot read a part of a file, as TEXT explains. */
    MEMBER_STATE_DAMAGED,       /* This member's state is damaged, as TEXT explains. */
    MEMBER_DIVERGED,            /* This member differs from its peers, as TEXT explains. */
    MEMBER_FOLDER_REFUSED,      /* The data folder cannot be used, as TEXT explains. */
    MEMBER_REPAIR_BEGUN,        /* NODE begins to repair its data. */
    MEMBER_REPAIR_WAITS,        /* The repair of NODE waits for PEER. */
    MEMBER_REPAIR_FAILS,        /* The repair of NODE fails, and TEXT says why. */
    MEMBER_REPAIRED,            /* NODE is repaired, and TEXT says how. */
    MEMBER_VERSIONS_LOST,       /* NUMBER versions of registers are lost. */
    MEMBER_PEER_DIVERGED,       /* PEER differs from the others at slot NUMBER. */
    MEMBER_PEER_EMPTIED,        /* PEER has lost its data. */
    MEMBER_PEER_FOREIGN,        /* PEER has the data of another cluster. */
    MEMBER_DISPUTE,             /* NODE and PEER differ at slot NUMBER, and no majority decides. */
    MEMBER_DISPUTE_ENDED,       /* A MEMBER_DISPUTE has ended. */
    MEMBER_MIGRATION,           /* A live migration has entered the phase TEXT. */
    MEMBER_ROOT_PASSWORD_RESET, /* The start has replaced the password of root. */
    MEMBER_EVENT_KINDS
};

/* An event. Its strings are valid only during the call that reports it. */
struct member_event {
    enum member_event_kind kind;
    const char *node, *peer; /* the names of this member and of another one */
    const char *text;
    uint64_t number;
};

struct event_tap {
    struct logger logger;       /* passes lines on to `inner`, and events to on_event() */
    const struct logger *inner; /* borrowed; may be NULL */
    void (*on_event)(void *context, const struct member_event *event); /* any thread may call it */
    /* Receives each warning and error, whatever the level of `inner` is. Any thread may call it. */
    void (*on_warning)(void *context, const char *event, const char *details);
    void *context;
};

/* Fills tap->logger. The caller has set the other fields before. */
void event_tap_init(struct event_tap *tap);

void member_event_tell(const struct logger *logger, const struct member_event *event);

#endif
