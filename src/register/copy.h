/* SPDX-License-Identifier: MIT */
/* copy.h -- copies the keys of other members, after a change of voters or for a repair; see
 * copy.c. */
#ifndef DECREE_REGISTER_COPY_H
#define DECREE_REGISTER_COPY_H

#include "cell.h"
#include "copy_stream.h"

/* A copy runs Paxos for at most this many undecided versions at a time. */
#define COPY_RESOLUTIONS_MAX 64u

enum copy_stage {
    COPY_IDLE = 1,
    COPY_PULL,
    COPY_RESOLVE_LAST, /* runs Paxos for the last version of each key */
    COPY_RESOLVE_ALL,
    COPY_COMPLETE
};

/* The state of the copy from one member. It is all zeros before that has begun. */
struct copy_pull {
    uint64_t number;
    /* identifies the stream in which that member sends its registers, page by page */
    uint64_t name;
    uint64_t page;             /* the next page to ask for */
    uint64_t due_ns;           /* when the next request is due */
    uint32_t sendings;         /* how often the request for that page was sent */
    struct copy_stream stream; /* holds the beginning of an incomplete record */
};

struct copy {
    enum copy_stage stage;
    bool repairs;
    uint64_t due_ns;                            /* when the next copy_work() is due */
    struct copy_pull pulls[DECREE_MEMBERS_MAX]; /* indexed by the member that is copied from */
    /* `greeted` is the set of members that have sent page 0, the empty page that opens a stream
     * (copy_stream.h). `pulled` is the set of those that have sent their last page. */
    uint32_t greeted, pulled;
    struct cell *cell; /* the key that the search for undecided versions has reached */
    uint64_t below;    /* The search continues below this version. */
    struct operation *resolutions[COPY_RESOLUTIONS_MAX];
    uint32_t resolution_count;
    uint64_t record; /* the last journal record of the copy, once it is complete */
};

void copy_init(struct copy *copy, bool repairs);
/* Begins to copy the registers of the other members. A copy that is under way starts over. */
void copy_begin(struct decree_registers *registers, struct copy *copy);
/* Stops the copy, and frees all that it holds. The state that was copied so far stays. */
void copy_stop(struct decree_registers *registers, struct copy *copy);

/* Does a bounded amount of work. Returns false if none was due. */
bool copy_work(struct decree_registers *registers, struct copy *copy);
/* Returns the time when work is due; UINT64_MAX: never. */
uint64_t copy_wake_at(const struct decree_registers *registers, const struct copy *copy);

bool copy_is_under_way(const struct copy *copy);
bool copy_is_durable(const struct decree_registers *registers, const struct copy *copy);

/* Handles a page of records from a member whose registers are being copied. Pages that belong to
 * another copy are ignored. */
void copy_pull_on_page(struct decree_registers *registers, struct copy *copy,
                       const struct decree_register_message *page);

#endif
