/* SPDX-License-Identifier: MIT */
/* waking_line.c -- see waking_line.h. */
#include "waking_line.h"

void waking_line_init(struct waking_line *line, uint32_t places)
{
    assert(places > 0);
    list_init(&line->urgent);
    list_init(&line->others);
    line->places = places;
    line->taken = 0;
}

void waking_ticket_init(struct waking_ticket *ticket)
{
    list_init(&ticket->link);
    ticket->has_place = false;
}

bool waking_line_ask(struct waking_line *line, struct waking_ticket *ticket, bool is_urgent)
{
    if (ticket->has_place)
        return true;
    if (line->taken < (is_urgent ? WAKING_URGENT_FACTOR : 1) * line->places) {
        list_remove(&ticket->link);
        line->taken++;
        ticket->has_place = true;
    } else if (is_urgent || list_alone(&ticket->link)) {
        list_remove(&ticket->link);
        list_append(is_urgent ? &line->urgent : &line->others, &ticket->link);
    }
    return ticket->has_place;
}

void waking_line_step_out(struct waking_ticket *ticket)
{
    list_remove(&ticket->link);
}

struct waking_ticket *waking_line_leave(struct waking_line *line, struct waking_ticket *ticket)
{
    struct list_link *first = list_alone(&line->urgent) ? &line->others : &line->urgent;
    struct waking_ticket *next;

    waking_line_step_out(ticket);
    if (!ticket->has_place)
        return NULL;
    ticket->has_place = false;
    if (list_alone(first) || (first == &line->others && line->taken > line->places)) {
        line->taken--;
        return NULL;
    }
    next = list_owner(first->next, struct waking_ticket, link);
    list_remove(&next->link);
    next->has_place = true;
    return next;
}
