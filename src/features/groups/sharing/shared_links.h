/* SPDX-License-Identifier: MIT */
/* shared_links.h -- lets all groups of a process share one link to each other process. It does no I/O.
 *
 *     neighbour   another process
 *     route       the way from a local group to one of its members, through the neighbour that runs it
 *     bundle      one message to a neighbour, which carries the messages of many groups (bundle.h)
 *     section     one message inside a bundle
 *
 * A process has the same name in all its groups. Its id on the network is a checksum of that name.
 *
 * FAIRNESS. Small messages of all groups share a bundle. A large message waits in the queue of its
 * route, and later messages on that route wait behind it. While the link has less than window_bytes
 * to deliver, the routes take turns to send. So a transfer delays other groups by about window_bytes
 * at most.
 *
 * NEWS. Sleeping groups send no heartbeats (group_sleep.h), so the processes watch each other. Each
 * sends an urgent bundle in every heartbeat interval. The groups with a route to a neighbour are
 * notified when it falls silent, refuses a connection, returns, or has restarted. They are also
 * notified when one of its urgent bundles was lost, which may have held a notice for any of them.
 *
 * REPORTS. Each urgent bundle begins with a report on the sending process (bundle.h). The processes
 * of the cluster are neighbours even without a route, so they exchange reports before any group is
 * open. Other processes' inquiries and requests for a census are answered by housekeeping.h.
 */
#ifndef DECREE_GROUPS_SHARED_LINKS_H
#define DECREE_GROUPS_SHARED_LINKS_H

#include "bundle.h"
#include "byte_buffer.h"
#include "disk_notes.h"
#include "hash_table.h"
#include "linked_list.h"

/* A transport has at most this many links. */
#define NEIGHBOURS_MAX (2 * DECREE_MEMBERS_MAX)
/* Another process can have this many addresses at once. While it moves to a new address, some
 * groups may still have the old one. */
#define NEIGHBOUR_PLACES 3u

struct shared_links_limits {
    uint64_t heartbeat_ns, election_ns;
    /* A message up to this size is packed with the messages of all groups to the same process, and
     * they are sent as one (bundle.h). */
    size_t small_bytes;
    size_t window_bytes; /* Large messages wait while a link has more than this to deliver. */
    /* This limits the total size of the large messages that wait to be sent to one other
     * process. */
    size_t queue_bytes;
    size_t inbox_bytes; /* This limits the inbox of one group. */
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

/* How reliably another process has run. Only a steady one is given groups to lead; see
 * lead_spread.h. */
struct steadiness {
    uint64_t run;
    uint64_t since_ns; /* since when the neighbour has been up; 0: it is down */
    /* This counts the neighbour's failures. It is reset after a long time without a failure. */
    uint32_t losses;
};

struct neighbour {
    decree_node_id id;
    struct neighbour_place places[NEIGHBOUR_PLACES];
    /* This is an index into `places`. It selects the address that stays in use when no group has a
     * route to the neighbour. */
    uint32_t last_place;
    struct list_link routes;
    /* This is when shared_links_tick() first found that no group has a route to this neighbour, or
     * 0. */
    uint64_t unused_ns;
    bool is_kept; /* The link is kept even while no group has a route to this neighbour. */

    uint64_t run, heard_ns, received;
    bool is_up, has_refused;
    struct process_report report; /* the neighbour's latest report; see bundle.h */
    bool is_owed_census;
    /* The neighbour gets no further census (a Bloom filter of the groups on this disk, see
     * disk_notes.h) before this time. */
    uint64_t census_again_ns;
    struct steadiness steadiness;

    /* groups_host.c sets this when it tells the transport of this neighbour. No bundle is sent to
     * the neighbour before that. */
    bool is_linked;
    uint64_t sent;
    /* These are the two bundles of messages that are being filled for the neighbour. */
    struct bundle *urgent, *ordinary;
    struct bundle_queue ready;
    struct list_link flows; /* the routes with queued large messages; the first one sends next */
    uint32_t flow_count;
    size_t flow_bytes;
    uint64_t link_bytes; /* an upper bound of the bytes that the link still has to deliver */
};

struct route {
    struct route *next; /* the next route of the same group */
    struct local_group *local;
    decree_node_id member;
    struct neighbour *neighbour;
    /* This is the index of the route's address in the neighbour's `places`. It is NEIGHBOUR_PLACES
     * if that array was full. */
    uint32_t place;
    struct list_link of_neighbour, flow;
    struct bundle_queue queue;
    unsigned news;
    bool has_link_failed;
    /* The group's member in this process leads, and could hand over to the route's peer. */
    bool may_lead;
    /* Only the group's turns use the following fields, so they need no lock. */
    unsigned taken_news;
    bool is_up, is_absent;
    /* A founder that may have lost its disk needs these flags to decide whether it may talk to this
     * member (founding.h). has_noted_disk says that the peer has recorded the number of this
     * process's disk. has_census says that the peer has sent a Bloom filter of the groups on its
     * own disk. has_cleared says that the peer knows of no votes that this founder could have lost.
     * is_met says that the two processes have been in direct contact. */
    bool has_noted_disk, has_census, has_cleared, is_met;
    bool has_taken_link_failure;
};

struct local_group {
    struct hash_entry key;
    uint64_t wire_id, life;
    /* The group's member in this process. It is 0 while a joining member does not know its id yet,
     * and can only ask its peers for the list of members. */
    decree_node_id self;
    struct route *routes;
    /* The group's received messages. Each entry has the sending process's id in 4 bytes, and then
     * the message as it was in the bundle (a "section" of bundle.h). */
    struct byte_buffer inbox;
    bool has_news;
    /* A neighbour runs a different group with the same name. Its wire_id differs. */
    bool has_namesake;

    /* The next three fields are for spreading the leaders; see lead_spread.h. */
    bool leads;
    /* The group is asked to hand its leadership to this member. 0 means that it is not asked. */
    decree_node_id successor;
    uint64_t rests_until_ns; /* The group is not asked to hand over again before this time. */

    /* These flags decide whether a founding member must wait before it votes (founding.h).
     * local_group_take() sets them, and only the thread that is running the group uses them.
     *
     * may_have_lost_disk says that this process may have lost a disk, so the founder must first
     * check with every other member. is_in_census says that, in addition, another process may have
     * this group on its disk. */
    bool may_have_lost_disk, is_in_census;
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
    void (*on_mail)(struct local_group *local);
    decree_node_id self;
    uint64_t run;
    struct hash_table local_groups;
    struct neighbour *neighbours[NEIGHBOURS_MAX];
    uint32_t neighbour_count;
    /* The neighbours or their addresses have changed. groups_host.c clears this flag when it passes
     * them to the transport. */
    bool has_moved;
    uint64_t tick_ns;

    /* The owner sets these after the init. */
    struct process_address address; /* where the others reach this process */
    /* A process that asks about a group (struct inquiry) sends its own address for the reply. If
     * this is set, that address is contacted with TLS, even if the inquiry names plain HTTP. */
    bool demands_tls;
    struct disk_notes notes;

    /* Other processes' questions about groups wait here for housekeeping.h. Each has the sender's id
     * in 4 bytes, and then the message; inbox_next() reads them. */
    struct byte_buffer inquiries;
    uint64_t leads; /* the number of groups that this process leads */
    bool takes_leads;
};

decree_node_id shared_links_id(const char *process_name);
uint64_t shared_links_key(const char *group_name);

/* Initialises the struct. `run` is a random number that identifies this start of the process.
 * Before shared_links_release(), every group must have called shared_links_leave(). */
void shared_links_init(struct shared_links *links, const struct shared_links_limits *limits,
                       void (*on_mail)(struct local_group *local), const char *name, uint64_t run);
void shared_links_release(struct shared_links *links);

/* Keeps a link to another process of the cluster, even while no group has a member there.
 * Errors: NOMEM; FULL: there are links to NEIGHBOURS_MAX processes already. */
[[nodiscard]] int shared_links_keep(struct shared_links *links, const char *name,
                                    const struct process_address *address);

/* Records that this process may have lost an earlier disk (disk_notes.h), and notifies all groups. */
void shared_links_on_lost_disk(struct shared_links *links);

/* ---- a group ---- */

/* Adds a group. In `local`, the fields `key`, wire_id, `life` and `self` must be set, and the
 * others zero. Errors: NOMEM; CONFLICT: another group has its key. */
[[nodiscard]] int shared_links_enter(struct shared_links *links, struct local_group *local);

/* Removes the group, tells its other members that it is absent, and frees its routes and its
 * inbox. */
void shared_links_leave(struct shared_links *links, struct local_group *local);

/* Replaces the routes of a group (`local`) with one route for each member in `wishes`. After an
 * error, some routes are missing. Errors: NOMEM; FULL: links to more than NEIGHBOURS_MAX
 * processes would be needed. */
[[nodiscard]] int shared_links_route(struct shared_links *links, struct local_group *local,
                                     const struct route_wish *wishes, uint32_t count);

/* Returns the group's route to this member, or NULL. */
struct route *local_group_route(const struct local_group *local, decree_node_id member);

struct posting {
    enum section_kind kind;
    bool is_urgent, is_again; /* see peer_message.h */
    const struct iovec *pieces;
    uint32_t piece_count;
    size_t size;
};

/* Both queue the message `posting`, which may get lost. The first sends it to the group's member
 * that `route` leads to. The second sends it to the process with this id, and names no member
 * there. */
void shared_links_post(struct shared_links *links, struct route *route,
                       const struct posting *posting);
void shared_links_answer(struct shared_links *links, const struct local_group *local,
                         decree_node_id id, const struct posting *posting);

/* Collects what has arrived for a group. Swaps the group's inbox of messages with `inbox`, which
 * must be empty. Each route's `news`, the flags of enum route_news that say what has happened to
 * the peer's process, moves to its taken_news. Returns true if something has happened besides new
 * messages, such as a peer falling silent. */
bool local_group_take(const struct shared_links *links, struct local_group *local,
                      struct byte_buffer *inbox);

/* Reads the next section of an inbox, and the id of the process that has sent it. Returns false at the end. */
bool inbox_next(struct reader *inbox, decree_node_id *ret_sender, struct section *ret_section);

/* ---- housekeeping ---- */

/* Sends a message to the process with this id. `section` is its head, and `posting` its body.
 * posting->is_urgent must be set, so the message overtakes large ones. If there is no link to that
 * process yet and `address` is not NULL, it gets a link for a while. */
void shared_links_send(struct shared_links *links, decree_node_id id,
                       const struct process_address *address, const struct section *section,
                       const struct posting *posting);

/* ---- the transport ---- */

void shared_links_receive(struct shared_links *links, const struct peer_message *message,
                          uint64_t now_ns);
void shared_links_on_refused(struct shared_links *links, decree_node_id id);

/* Records that the connection that carries commands to the process `id` has failed. The groups
 * use this only as a hint (give_way.h), so none of them is woken. */
void shared_links_on_link_failure(struct shared_links *links, decree_node_id id);

/* Sends the heartbeats of the process, and notices silent neighbours. Call it at links->tick_ns. */
void shared_links_tick(struct shared_links *links, uint64_t now_ns);

/* Returns the next bundle to send to the neighbour, or NULL. Unless the bundle is urgent, its
 * size is added to link_bytes. The owner lowers link_bytes again when it measures the link's
 * backlog. */
struct bundle *neighbour_next(const struct shared_links *links, struct neighbour *neighbour);

#endif
