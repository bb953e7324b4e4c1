/* SPDX-License-Identifier: MIT */
/* waking_line.h -- limits how many sleeping groups wake at once for work that no request waits
 * for. It does no I/O.
 *
 * A start, or the failure of another process, concerns all groups at once. If thousands woke,
 * their heartbeats would be late. That would cause elections, and so more work. Therefore each
 * of these groups waits in a line, asleep, until it gets one of a few places. A group that has lost its
 * leader is urgent: it goes first, and may wake until WAKING_URGENT_FACTOR times as many places are taken.
 *
 * A group gives its place back as soon as it has a leader and has caught up, long before it sleeps again.
 * So the line moves as fast as the processes get that work done, and slows down when they are overloaded.
 *
 * A request or a message wakes its group without a place. So the processes need not wake their
 * groups in the same order, and cannot block each other.
 */
#ifndef DECREE_GROUPS_WAKING_LINE_H
#define DECREE_GROUPS_WAKING_LINE_H

#include <stdint.h>

#include "linked_list.h"

#define WAKING_URGENT_FACTOR 5u

struct waking_ticket {
    struct list_link link;
    bool has_place;
};

struct waking_line {
    struct list_link urgent, others;
    uint32_t places, taken;
};

void waking_line_init(struct waking_line *line, uint32_t places);
void waking_ticket_init(struct waking_ticket *ticket);

/* Only a few groups may be waking at a time, and each of them holds a permit, called a "place".
 * This asks for a place, and returns true if the ticket has one. Otherwise the ticket waits in the
 * line. */
bool waking_line_ask(struct waking_line *line, struct waking_ticket *ticket, bool is_urgent);

/* Removes the ticket from the queue of groups that wait to wake. If the ticket already has a permit
 * to wake (has_place), it keeps that permit. */
void waking_line_step_out(struct waking_ticket *ticket);

/* Removes the ticket from the queue of groups that wait to wake, and frees its permit to wake
 * (has_place). Returns the ticket that gets this permit, or NULL. */
struct waking_ticket *waking_line_leave(struct waking_line *line, struct waking_ticket *ticket);

#endif
