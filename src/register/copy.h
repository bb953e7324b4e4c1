/* SPDX-License-Identifier: MIT */
/* copy.h -- this node copies the keys of other members, for a move or a repair; see copy.c. */
#ifndef DECREE_REGISTER_COPY_H
#define DECREE_REGISTER_COPY_H

#include "cell.h"
#include "copy_stream.h"

#define COPY_RESOLUTIONS_MAX 64u /* at a time */

enum copy_stage {
    COPY_IDLE = 1,
    COPY_PULL,
    COPY_RESOLVE_LAST, /* the last version of each key */
    COPY_RESOLVE_ALL,
    COPY_COMPLETE
};

struct copy_pull { /* from one source; all zero: not begun */
    uint64_t number;
    uint64_t name;             /* of the source's stream */
    uint64_t page;             /* the next one */
    uint64_t due_ns;           /* of the next request */
    uint32_t sendings;         /* of the request for that page */
    struct copy_stream stream; /* the beginning of a record */
};

struct copy {
    enum copy_stage stage;
    bool repairs;
    uint64_t due_ns;                            /* of the next copy_work() */
    struct copy_pull pulls[DECREE_MEMBERS_MAX]; /* by index */
    uint32_t greeted, pulled; /* sets: sources that have sent page 0; their last page */
    struct cell *cell;        /* a cursor: the search for undecided versions is here, ... */
    uint64_t below;           /* ... and goes on below this version */
    struct operation *resolutions[COPY_RESOLUTIONS_MAX];
    uint32_t resolution_count;
    uint64_t record; /* the last one of a complete copy */
};

void copy_init(struct copy *copy, bool repairs);
/* Begins the copy, or begins it again. */
void copy_begin(struct decree_registers *registers, struct copy *copy);
/* Frees all that the copy holds. Adopted state stays. */
void copy_stop(struct decree_registers *registers, struct copy *copy);

/* Does a bounded amount of work. Returns false if none was due. */
bool copy_work(struct decree_registers *registers, struct copy *copy);
/* Returns the time when work is due; UINT64_MAX: never. */
uint64_t copy_wake_at(const struct decree_registers *registers, const struct copy *copy);

bool copy_is_under_way(const struct copy *copy);
bool copy_is_durable(const struct decree_registers *registers, const struct copy *copy);

/* copy_pull.c: sends the requests that are due, and lowers due_ns to the time of the next one. */
void copy_pull_ask(struct decree_registers *registers, struct copy *copy);
/* Ignores pages of other copies. */
void copy_pull_on_page(struct decree_registers *registers, struct copy *copy,
                       const struct decree_register_message *page);
/* Returns true if enough sources have sent their last page. */
bool copy_pull_is_complete(const struct decree_registers *registers, const struct copy *copy);
void copy_pull_release(struct copy *copy);

#endif
