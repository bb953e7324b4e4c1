/* SPDX-License-Identifier: MIT */
/* shared_links.h -- decides how the groups of a process share its links. It is pure.
 *
 *     tenant: a group here --- route to a member ---> neighbour: the process of that name ---> bundles (bundle.h)
 *
 * A process has the same name in all its groups, and its id on the network is a checksum of that name.
 *
 * FAIRNESS. Small messages of all groups share a bundle. A large one waits in the queue of its route, with the messages
 * behind it, and the routes take turns while the link has little to do. So a transfer delays other groups by about
 * window_bytes at most.
 *
 * NEWS. Sleeping groups send nothing (group_sleep.h), so the processes watch each other: each sends an urgent bundle in
 * every heartbeat. All routes to a neighbour get news when it falls silent, refuses a connection, returns, or has started
 * again; and when an urgent bundle from it was lost, because that may have had a notice for any group.
 *
 * REPORTS. Each urgent bundle begins with a report of the process (bundle.h). The processes of the cluster stay neighbours
 * without a route, so they exchange reports before any group is open. Inquiries and wishes for a census wait for the clerk
 * (group_clerk.h).
 */
#ifndef DECREE_GROUPS_SHARED_LINKS_H
#define DECREE_GROUPS_SHARED_LINKS_H

#include "bundle.h"
#include "byte_buffer.h"
#include "disk_notes.h"
#include "hash_table.h"
#include "linked_list.h"
#include "roster.h"

/* A transport has at most this many links. */
#define NEIGHBOURS_MAX (2 * DECREE_MEMBERS_MAX)
/* A neighbour can have several addresses, because groups may disagree about it while it moves. */
#define NEIGHBOUR_PLACES 3u

struct shared_links_limits {
    uint64_t heartbeat_ns, election_ns;
    size_t small_bytes;  /* A message up to this size shares a bundle with others. */
    size_t window_bytes; /* Large messages wait while a link has more than this to deliver. */
    size_t queue_bytes;  /* This limits the large messages that wait for one neighbour. */
    size_t inbox_bytes;  /* This limits the inbox of one group. */
};

enum route_news {
    ROUTE_STIRRED = 1 << 0,
    ROUTE_SILENT = 1 << 1,
    ROUTE_REFUSED = 1 << 2,
    /* The peer's process does not run this member. The group itself sets this flag. */
    ROUTE_ABSENT = 1 << 3
};

struct bundle_queue {
    struct bundle *first, *last;
    size_t bytes;
};

struct neighbour_place {
    struct process_address address;
    uint32_t routes;
};

/* How reliably a neighbour has run; see lead_spread.h. */
struct steadiness {
    uint64_t run;
    uint64_t since_ns; /* since when the neighbour has been up; 0: it is down */
    uint32_t losses;   /* how often it has gone down since it was last steady for long */
};

struct neighbour {
    decree_node_id id;
    struct neighbour_place places[NEIGHBOUR_PLACES];
    /* This is the index of the address that stays in use when no group has a route to the
     * neighbour. */
    uint32_t last_place;
    struct list_link routes;
    uint64_t unused_ns; /* since when no group has had a route to it; 0: not noticed yet */
    bool is_kept;       /* It stays a neighbour even without a route. */

    uint64_t run, heard_ns, received;
    bool is_up, has_refused;
    /* This is the neighbour's latest report (bundle.h). It is all zero if the neighbour runs
     * release 0.3.0. */
    struct process_report report;
    /* The neighbour has recorded the number of this process's disk (disk_notes.h), or runs release 0.3.0. */
    bool has_noted_disk;
    bool is_owed_census;
    /* The neighbour is sent no further filter of this disk's groups (disk_notes.h) before this
     * time. */
    uint64_t census_again_ns;
    struct steadiness steadiness;

    bool is_linked; /* The transport knows this neighbour. The owner sets this. */
    uint64_t sent;
    struct bundle *urgent, *ordinary; /* These two bundles are being filled. */
    struct bundle_queue ready;
    struct list_link flows; /* routes with large messages, in the order of their turns */
    uint32_t flow_count;
    size_t flow_bytes;
    uint64_t link_bytes; /* The link has at most this many bytes left to deliver. */
};

struct route {
    struct route *next; /* the next route of the same tenant */
    struct tenant *tenant;
    decree_node_id member;
    struct neighbour *neighbour;
    /* This is the index of the route's address in the neighbour's `places`. It is NEIGHBOUR_PLACES
     * if that array was full. */
    uint32_t place;
    struct list_link of_neighbour, flow;
    struct bundle_queue queue;
    unsigned news;
    bool has_link_failed;
    bool may_lead; /* the group leads, and could hand over to this member */
    /* Only the group's turns use these, so they need no lock. */
    unsigned taken_news;
    bool is_up, is_absent;
    /* These decide whether a founder that may have lost its disk works with this member; see
     * founding.h. */
    bool has_noted_disk, has_census, has_cleared, is_met;
    bool has_taken_link_failure;
};

struct tenant {
    struct hash_entry key;
    uint64_t wire_id, life;
    /* the group's member in this process; 0: the group only asks for a roster */
    decree_node_id self;
    struct route *routes;
    struct byte_buffer inbox; /* Each entry has the sender's id in 4 bytes, and then a section. */
    bool has_news;
    bool has_namesake; /* a neighbour has a group of this name with another wire id */

    /* The next three fields are for spreading the leaders; see lead_spread.h. */
    bool leads;
    decree_node_id successor; /* the group is asked to hand over to this member; 0: it is not */
    uint64_t rests_until_ns;  /* The group is not asked to hand over again before this time. */

    /* These decide whether a founder that may have lost its disk takes part (founding.h). Only the
     * group's turns use them. */
    bool is_in_doubt, is_in_census, waits_for_founders;
};

struct route_wish {
    decree_node_id member;
    const char *name, *host;
    uint16_t port;
    bool is_https;
};

struct shared_links {
    struct shared_links_limits limits;
    /* This is called when a group has something in its inbox, or the state of a peer has changed.
     * It must not call the functions of this file. */
    void (*on_mail)(struct tenant *tenant);
    decree_node_id self;
    uint64_t run;
    struct hash_table tenants;
    struct neighbour *neighbours[NEIGHBOURS_MAX];
    uint32_t neighbour_count;
    bool has_moved; /* the neighbours or their addresses have changed; the owner clears it */
    uint64_t tick_ns;

    /* The owner sets these after the init. */
    struct process_address address; /* where the others reach this process */
    bool demands_tls;               /* The address in an inquiry must use TLS. */
    bool waits_for_founders;        /* see founding.h */
    struct disk_notes notes;

    /* Other processes' questions about groups wait here for group_clerk.h. They are encoded like an
     * inbox. */
    struct byte_buffer inquiries;
    uint64_t leads; /* the number of groups that this process leads */
    bool takes_leads;
};

decree_node_id shared_links_id(const char *process_name);
uint64_t shared_links_key(const char *group_name);

/*
 * `run` is a random number that identifies this start of the process. All tenants must leave before
 * the release.
 */
void shared_links_init(struct shared_links *links, const struct shared_links_limits *limits,
                       void (*on_mail)(struct tenant *tenant), const char *name, uint64_t run);
void shared_links_release(struct shared_links *links);

/*
 * Makes a process of the cluster a permanent neighbour. Errors: NOMEM; FULL: too many neighbours.
 */
int shared_links_keep(struct shared_links *links, const char *name,
                      const struct process_address *address);

/* Records that this process may have lost an earlier disk (disk_notes.h), and notifies all groups. */
void shared_links_doubt(struct shared_links *links);

/* ---- a group ---- */

/* Adds a group. The first four fields of `tenant` must be set, and the others zero. Errors: NOMEM;
 * CONFLICT: another group has its key. */
int shared_links_enter(struct shared_links *links, struct tenant *tenant);

/* Removes the group, tells its other members that it is absent, and frees its routes and its
 * inbox. */
void shared_links_leave(struct shared_links *links, struct tenant *tenant);

/* Replaces the group's routes to its members. After an error some of them are missing. Errors:
 * NOMEM; FULL: too many neighbours. */
int shared_links_route(struct shared_links *links, struct tenant *tenant,
                       const struct route_wish *wishes, uint32_t count);

/* Returns the group's route to this member, or NULL. */
struct route *tenant_route(const struct tenant *tenant, decree_node_id member);

struct posting {
    enum section_kind kind;
    bool is_urgent, is_again; /* see peer_message.h */
    const struct iovec *pieces;
    uint32_t piece_count;
    size_t size;
};

/*
 * Both queue a section, which may get lost. The first sends it on a route, and the second to the
 * process with this id.
 */
void shared_links_post(struct shared_links *links, struct route *route,
                       const struct posting *posting);
void shared_links_answer(struct shared_links *links, const struct tenant *tenant, decree_node_id id,
                         const struct posting *posting);

/* Takes the group's mail: swaps its inbox with the empty buffer `inbox`, and moves each route's news to taken_news.
 * Returns true if there is news besides the inbox. */
bool tenant_take(const struct shared_links *links, struct tenant *tenant,
                 struct byte_buffer *inbox);

/* Reads the next section of an inbox, and the id of the process that has sent it. Returns false at the end. */
bool inbox_next(struct reader *inbox, decree_node_id *ret_sender, struct section *ret_section);

/* ---- the clerk ---- */

/*
 * Sends an urgent section to a process. If that is no neighbour and `address` is not NULL, it
 * becomes one for a while.
 */
void shared_links_send(struct shared_links *links, decree_node_id id,
                       const struct process_address *address, const struct section *section,
                       const struct posting *posting);

/* ---- the transport ---- */

void shared_links_receive(struct shared_links *links, const struct peer_message *message,
                          uint64_t now_ns);
void shared_links_on_refused(struct shared_links *links, decree_node_id id);

/* Notes that the connection for commands to this process has failed. That is only a hint
 * (give_way.h), so it wakes no group. */
void shared_links_on_link_failure(struct shared_links *links, decree_node_id id);

/* Sends the heartbeats of the process, and notices silent neighbours. Call it at links->tick_ns. */
void shared_links_tick(struct shared_links *links, uint64_t now_ns);

/* Returns the next bundle for the neighbour, or NULL. The owner lowers link_bytes when it measures the link. */
struct bundle *neighbour_next(const struct shared_links *links, struct neighbour *neighbour);

#endif
