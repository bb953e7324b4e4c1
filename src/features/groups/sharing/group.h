/* SPDX-License-Identifier: MIT */
/* group.h -- connects one group's engine to the links that all groups share, and lets it sleep when idle. It is pure.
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
#include "founding.h"
#include "group_lead.h"
#include "group_sleep.h"
#include "sharing.h"

struct group {
    struct transport transport; /* must be first */
    /* The code that creates the group sets `sharing`, `name`, turn_task, `logger`, keep_life and
     * local.key. */
    struct sharing *sharing;
    const char *name;
    /* The executor (sharing.h) keeps its task for the group's turns here. */
    void *turn_task;
    const struct logger *logger; /* may be NULL */
    /* Stores the group's new generation ("life"; see group_folders.h) durably. Returns false if it
     * cannot. */
    bool (*keep_life)(struct group *group, uint64_t life);
    /* The member was added to a running group, and could not ask the others for the group's
     * generation (group_folders.h). So it adopts the generation of a peer, whichever that is. */
    bool takes_any_life;

    struct engine *engine;
    struct group_journal *journal;
    struct encoder encoder;
    struct frame *frame; /* This is the last frame that was encoded since the flush, or NULL. */
    /* This is the message that `frame` encodes, if it is a message of the Paxos log. */
    struct decree_message framed;
    struct stamp framed_stamp;
    struct decoder decoder;
    struct byte_buffer mail;
    struct group_sleep sleep;
    /* The group is new, or the state of one of its peers has changed. It handles that when it
     * wakes. */
    bool has_news;
    /* The time, by the engine's clock, at which the group gives up its place among the few
     * groups that may be waking (waking_line.h). It is 0 if the group has no place. */
    uint64_t place_ends_ns;
    struct founding founding;
    struct group_lead lead;
    /* While the member knows no leader, it asks the process of each silent peer what that process
     * has of the group on its disk (housekeeping.h). A process answers even if the group is not open
     * there. The next such inquiry is sent no earlier than this. */
    uint64_t inquiry_ns;
    /* This counts the inquiries that the group has sent while it waited for its peers' permission to take part (founding.h). */
    unsigned inquiries;
    /* Each flag says that one warning has been logged, so that it is not repeated. In the order of
     * the flags, these are group_life_differs, group_settings_differ, group_removed_at_peer and
     * group_founded_twice. */
    bool knows_other_life, knows_namesake, knows_removal, knows_rival;

    /* The lock guards the following fields. */
    struct local_group local;
    struct waking_ticket ticket;
    bool has_entered;
    /* The code that runs the group has work for the engine, so the group must be awake. */
    bool is_stirred;
};

/* Attaches the group's engine and journal to the shared links. Errors: as shared_links_enter(). */
[[nodiscard]] int group_enter(struct group *group, struct engine *engine,
                              struct group_journal *journal, decree_node_id self, uint64_t life);

/* A joining member calls this before its start, instead of group_enter(). The group then has no
 * engine, and can only ask its peers for the roster, with group_ask(). The owner sets the
 * routes, and calls group_leave() when it is done. */
[[nodiscard]] int group_enter_asking(struct group *group);
void group_ask(struct group *group);

/* Calls `take` for each answer to group_ask() that has arrived. */
void group_take_answers(struct group *group,
                        void (*take)(void *context, const struct section *answer), void *context);

/* Replaces the group's routes to its peers, through shared_links_route(). Call it in the group's
 * turn. */
[[nodiscard]] int group_route(struct group *group, const struct route_wish *wishes, uint32_t count);

/* Begins a turn of the group. Returns true if it is awake in this turn. The engine's clock is then set. */
bool group_begin_turn(struct group *group, uint64_t now_ns);

/* Ends a turn. Call this after each group_begin_turn(), whatever that has returned. is_busy says
 * that the owner has requests which the engine has not taken. Returns the time of the next turn,
 * where 0 means at once. A call of wake_group() asks for an earlier turn. */
uint64_t group_end_turn(struct group *group, uint64_t now_ns, bool is_busy);

/* Undoes group_enter() or group_enter_asking(): detaches the group from the network links that all
 * groups share. Does nothing if the group is not attached. */
void group_leave(struct group *group);

/* This is the on_mail hook of struct shared_links. It is called when messages or news of a peer
 * have arrived for the group. */
void group_on_mail(struct local_group *local);

#endif
