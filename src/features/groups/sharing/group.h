/* SPDX-License-Identifier: MIT */
/* group.h -- joins the engine of one group to the shared links: its transport port, its mail, and its sleep. It is pure.
 *
 *     group_enter()         then engine_start(), with group->transport
 *     group_begin_turn()    the journal's news and the mail go to the engine
 *                           (the owner passes on requests, and calls engine_turn())
 *     group_end_turn()      the group may fall asleep
 *     group_leave()
 */
#ifndef DECREE_GROUPS_GROUP_H
#define DECREE_GROUPS_GROUP_H

#include "codec.h"
#include "engine.h"
#include "founding.h"
#include "group_lead.h"
#include "group_sleep.h"
#include "sharing.h"

struct group {
    struct transport transport; /* first */
    /* The owner sets these, and the key of the tenant. */
    struct sharing *sharing;
    const char *name;
    void *turn_task;             /* the executor's */
    const struct logger *logger; /* may be NULL */
    /* Makes another life durable as that of this group; see group_folders.h. Returns false if it cannot. */
    bool (*keep_life)(struct group *group, uint64_t life);
    /* The member was added to a running group, and could not ask for its life. */
    bool takes_any_life;

    struct engine *engine;
    struct group_journal *journal;
    struct encoder encoder;
    struct frame *frame;          /* the last one since the flush; NULL: none ... */
    struct decree_message framed; /* ... and its message, if that is of the log */
    struct decoder decoder;
    struct byte_buffer mail;
    struct group_sleep sleep;
    bool has_news;          /* it is new, or its routes have news; that waits until it wakes */
    uint64_t place_ends_ns; /* by the clock of the engine; 0: it knows of no place in the line */
    struct founding founding;
    struct group_lead lead;
    uint64_t inquiry_ns; /* the group sends no inquiry before this time */
    unsigned inquiries;  /* that it has sent while it has waited to be cleared */
    bool knows_other_life, knows_namesake, knows_removal, knows_rival; /* the log has them */

    /* Under the lock. */
    struct tenant tenant;
    struct waking_ticket ticket;
    bool has_entered;
    bool is_stirred; /* the owner has work for the engine */
};

/* Errors: as shared_links_enter(). */
int group_enter(struct group *group, struct engine *engine, struct group_journal *journal,
                decree_node_id self, uint64_t life);

/* Instead of that, before the start of a member that joins: the group only asks for the roster. The owner sets the routes, and
 * ends it with group_leave(). */
int group_enter_asking(struct group *group);
void group_ask(struct group *group);

/* Passes the answers that have come to the function. */
void group_take_answers(struct group *group,
                        void (*take)(void *context, const struct section *answer), void *context);

/* As shared_links_route(). In the group's turn. */
int group_route(struct group *group, const struct route_wish *wishes, uint32_t count);

/* Returns true if the engine runs, and has the time. */
bool group_begin_turn(struct group *group, uint64_t now_ns);

/* Follows in both cases. is_busy: the owner has requests that the engine has not taken. Returns the time of the next turn, unless
 * wake_group() comes first; 0: at once. */
uint64_t group_end_turn(struct group *group, uint64_t now_ns, bool is_busy);

/* Does nothing unless it has entered. */
void group_leave(struct group *group);

/* The hook of the shared links. */
void group_on_mail(struct tenant *tenant);

#endif
