/* SPDX-License-Identifier: MIT */
/* host_members.h -- a host whose members can change; see engine_members.h. Changes are asked of its engine:
 * engine_change(host_engine(host), ...). All on the loop's thread. */
#ifndef DECREE_NODE_HOST_MEMBERS_H
#define DECREE_NODE_HOST_MEMBERS_H

#include "engine_members.h"
#include "logger.h"
#include "start_refusal.h"

struct fs;
struct host;

struct host_member_options { /* copied; all zero: the members of host_options.cluster for ever */
    bool can_change;
    /* A new folder must join a running cluster, and founds none. The node asks the other members of
     * host_options.cluster for the roster, and finds itself there by its address. */
    bool join;
    bool join_exactly; /* host_options.cluster must list all present members, as etcd demands */
    /* Not NULL: the owner has asked the peers, and this is their answer; count 0: none. Borrowed while the host opens. */
    const struct roster *admission;
    /* On a hub or the user's own transport nobody can be asked. host_options.cluster has the founders, and a
     * member that was added later has this id and name instead of host_options.self. The name alone is
     * enough for a node whose data directory makes the list outdated. */
    decree_node_id id;
    const char *name;
    bool force_new_cluster; /* makes a new cluster of this node alone, if it has data */
    bool has_base; /* of a founder: its machine begins with a state that is not in the log */
    bool
        lacks_base; /* with has_base: the machine is empty, since a checkpoint has replaced that state */
    uint64_t public_id, public_ids[DECREE_MEMBERS_MAX]; /* of cluster and founders; 0: their ids */
    bool saves_slots;                                   /* see engine_members_config */
    enum engine_rank rank;
    enum refusal_wording wording;
    /* The order of host_options.cluster gives the founders their ids. With adopts_order, that of the folder or of a
     * running founder counts instead. sorts_founders orders a cluster by name if neither exists. Not with public_ids. */
    bool adopts_order, sorts_founders;

    /* Both are called between turns, after host_open() has returned, and may be NULL. */
    void (*on_roster)(void *context);
    /* The node takes no further part, and should be closed. text says why, and what to do; it is logged.
     * Open requests have completed with LOST, new ones fail with CLOSED, and host_engine() returns NULL. */
    void (*on_fate)(void *context, enum engine_fate fate, const char *text);
    /* As in engine_members.h; called during a turn. */
    bool (*may_promote)(void *context, const struct roster_member *member);
    /* As in value_source.h; may be NULL. */
    void (*on_query)(void *context, const char *query, size_t size);
    void *context;
};

/* Ends the node with ENGINE_FATE_FAILED after this turn, unless it has another fate. what: the failure, such
 * as "cannot sync FILE: REASON". A later open reads back what is surely on disk. */
void host_fail(struct host *host, int system_errno, const char *what);

/* The errno of that failure; 0 if there is none. */
int host_failure(const struct host *host);

/* This node's id. It need not be its place in host_options.cluster. */
decree_node_id host_self(const struct host *host);

/* The latest roster, with the addresses that this node uses; borrowed until the next turn. Also of a host whose
 * members cannot change. */
const struct roster *host_roster(const struct host *host);

struct engine_progress host_progress(const struct host *host, decree_node_id member);

struct host_recovery {
    struct engine_recovery log;
    struct roster before; /* count 0: the folder does not know its members */
    struct roster now;
};

/* Makes a new cluster of the stopped member with this data directory, whatever its state machine is. Uses no
 * network. public_id: returns that of a founder, for folders without a roster. Errors, each with a text of
 * SENTENCE_BYTES: NOT_FOUND, LOCKED, CORRUPT, VERSION, IO, NOMEM. Only the last two can leave a file changed. */
int host_recover(const char *data_dir, uint64_t (*public_id)(const char *token, const char *name),
                 const struct logger *logger, struct host_recovery *recovery, char *error_text);

/* The same on other files, with no public ids and no log. */
int host_recover_on(struct fs *fs, const char *data_dir, struct host_recovery *recovery,
                    char *error_text);

/* Goes through a recovery, but changes no file. The member's own machine, if it is given, gets the checkpoint and the
 * commands; it must not be able to save. The base must then be there too, as at a start. Errors: as host_recover(), IDENTITY. */
int host_try_recovery(struct fs *fs, const char *data_dir, const struct decree_machine *machine,
                      struct host_recovery *recovery, char *error_text);

#endif
