/* SPDX-License-Identifier: MIT */
/* linked_list.h -- an intrusive, circular, doubly linked list. The links are fields of the items,
 * so adding and removing allocate nothing.
 *
 * The head is a link too. A link that points to itself is in no list. A link of all zeros is not
 * valid: call list_init() first.
 */
#ifndef DECREE_BASE_LINKED_LIST_H
#define DECREE_BASE_LINKED_LIST_H

#include <assert.h>
#include <stdbool.h>
#include <stddef.h>

/* Without may_alias, gcc 12.2 at -O2 can keep a head's link in a register while a loop moves items. That loop then never ends. */
struct __attribute__((may_alias)) list_link {
    struct list_link *next, *previous;
};

/* Returns the struct of this type in which `link` is the field `member`. */
#define list_owner(link, type, member) ((type *)(void *)((char *)(link) - offsetof(type, member)))

static inline void list_init(struct list_link *link)
{
    link->next = link;
    link->previous = link;
}

/* Returns true if link is the head of an empty list, or belongs to an item that is in no list. */
static inline bool list_alone(const struct list_link *link)
{
    assert(link->next != NULL);
    return link->next == link;
}

static inline void list_append(struct list_link *head, struct list_link *link)
{
    assert(list_alone(link));
    link->previous = head->previous;
    link->next = head;
    head->previous->next = link;
    head->previous = link;
}

static inline void list_remove(struct list_link *link)
{
    link->previous->next = link->next;
    link->next->previous = link->previous;
    list_init(link);
}

/* Moves all items of the list `from` to the end of the list `head`. */
static inline void list_move_all(struct list_link *head, struct list_link *from)
{
    if (list_alone(from))
        return;
    from->next->previous = head->previous;
    from->previous->next = head;
    head->previous->next = from->next;
    head->previous = from->previous;
    list_init(from);
}

#endif
