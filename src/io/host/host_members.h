/* SPDX-License-Identifier: MIT */
/* host_members.h -- a host whose members can change; see engine_members.h. Request changes with
 * engine_change(host_engine(host), ...). All functions are for the loop's thread.
 */
#ifndef DECREE_IO_HOST_MEMBERS_H
#define DECREE_IO_HOST_MEMBERS_H

#include "engine_members.h"
#include "logger.h"
#include "start_refusal.h"

struct fs;
struct host;

/* The options are copied. If they are all zero, the members cannot change, and host_options.cluster
 * lists them. */
struct host_member_options {
    bool can_change;
    /* If set, a node with a new data directory must join a running cluster instead of founding one.
     * The node asks the other members of host_options.cluster for the roster, and finds itself
     * there by its address. */
    bool join;
    /* With `join`, host_options.cluster must list all present members, as etcd demands. */
    bool join_exactly;
    /* The roster that the peers have sent, if the owner has already asked them, and otherwise NULL.
     * Its count is 0 if no peer answered. It is borrowed while the host opens. */
    const struct roster *admission;
    /* `id` and `name` identify a member that was added later, if the cluster runs on a hub or on
     * the user's own transport. On such a transport a node cannot ask its peers for the roster. So
     * host_options.cluster lists only the founders, and a later member sets `id` and `name` instead
     * of host_options.self. The name alone is enough if the node's data directory already has a
     * newer roster than that list. */
    decree_node_id id;
    const char *name;
    bool force_new_cluster; /* makes a new cluster of this node alone, if it has data */
    uint64_t recovery_leap; /* see member_repair.h */
    /* This founder's state machine begins with a state that is not in the log, such as a restored
     * snapshot. That state is called the base. */
    bool has_base;
    /* This flag applies only with has_base. It says that the machine starts empty this time,
     * because a checkpoint has replaced its initial state. */
    bool lacks_base;
    uint64_t
        base_sum; /* The host sets this to the sum of the export that is the base (host_base.h). */
    bool lacks_part, has_open_port, founds_by_quorum; /* see engine_members.h */
    /* The ids that clients see for the cluster and the founders. With 0, they see the internal
     * ids. */
    uint64_t public_id, public_ids[DECREE_MEMBERS_MAX];
    /* If set, a new cluster gets ids of its own. Those above are then only for the data
     * of a release without rosters. */
    bool varies_ids;
    /* If set, a cluster of one writes no roster to the log until its members change. */
    bool saves_slots;
    enum engine_rank rank;
    enum refusal_wording wording;
    /* Data directories and peers of another holder are refused, and so are directories of another
     * kind of program; see member_metadata.h. */
    enum holder holder;
    enum program_kind program;
    /* The founders normally get their ids from their order in host_options.cluster. With
     * adopts_order, the node prefers the order that is stored in its data directory, or the order
     * that a running founder uses. If it finds neither and sorts_founders is set, it sorts the
     * founders by name. These options cannot be combined with public_ids. */
    bool adopts_order, sorts_founders;

    /* on_roster() reports that the members have changed. It and on_fate() are called between turns,
     * after host_open() has returned, and may be NULL. */
    void (*on_roster)(void *context);
    /* Reports that the node has ended, and should be closed. `text` says why and what to do, and is
     * logged too. Open requests have completed with LOST, new ones fail with CLOSED, and
     * host_engine() returns NULL. */
    void (*on_fate)(void *context, enum engine_fate fate, const char *text);
    /* Decides whether a learner may become a voter, as in engine_members.h. It is called during a
     * turn. */
    bool (*may_promote)(void *context, const struct roster_member *member);
    /* Receives the query string of a GET /roster, as in value_source.h. May be NULL. */
    void (*on_query)(void *context, const char *query, size_t size);
    void *context;
};

/* Ends the node with ENGINE_FATE_FAILED after this turn, unless it has already ended for another
 * reason. `what` describes the failure, such as "cannot sync FILE: REASON". If the node is opened
 * again, it continues from the data that are surely on disk. */
void host_fail(struct host *host, int system_errno, const char *what);

/* Returns the errno of the failure that has ended the node, or 0. */
int host_failure(const struct host *host);

/* Returns this node's id. It need not be its place in host_options.cluster. */
decree_node_id host_self(const struct host *host);

/* Returns the latest roster, with the addresses that this node uses. It is borrowed until the next
 * turn. This also works for a host whose members cannot change. */
const struct roster *host_roster(const struct host *host);

/* Returns engine_term(), or 0 without an engine. Only a host with a public_id keeps the term. */
uint64_t host_term(const struct host *host);

struct engine_progress host_progress(const struct host *host, decree_node_id member);

/* See engine_is_dispensable(). */
bool host_is_dispensable(const struct host *host);

struct host_recovery {
    struct engine_recovery log;
    /* The members before the recovery. Its count is 0 if the data directory does not list them. */
    struct roster before;
    struct roster now;
};

/* Turns the stopped member with this data directory into a new cluster of one. This works for any
 * state machine, and uses no network. If the directory has no roster, public_id() supplies the
 * member id that clients see. member_repair.h explains the leap.
 *
 * Errors: NOT_FOUND, LOCKED, CORRUPT, VERSION, IO, NOMEM. Each is explained in error_text, a buffer
 * of SENTENCE_BYTES. Only after IO or NOMEM may a file have changed. */
[[nodiscard]] int host_recover(const char *data_dir,
                               uint64_t (*public_id)(const char *token, const char *name),
                               uint64_t leap, const struct logger *logger,
                               struct host_recovery *recovery, char *error_text);

/* Works like host_recover(), but on the file system `fs`. It sets no ids for clients to see (public
 * ids), logs nothing, and refuses the directory of a server with IDENTITY. */
[[nodiscard]] int host_recover_on(struct fs *fs, const char *data_dir,
                                  struct host_recovery *recovery, char *error_text);

/* Runs a recovery as a trial that changes no file. `machine` may be NULL. Otherwise it must be the
 * member's own state machine, without a function to save its state. The trial then gives it the
 * checkpoint and the commands. If the cluster was restored, the machine also needs the state that
 * the cluster began with, as at a normal start. recovery_command (machine_exchange.h) repeats the
 * leaps of earlier recoveries, and may be NULL. Errors: as host_recover(), IDENTITY. */
[[nodiscard]] int host_try_recovery(struct fs *fs, const char *data_dir,
                                    const struct decree_machine *machine,
                                    struct decree_value *(*recovery_command)(uint64_t leap),
                                    struct host_recovery *recovery, char *error_text);

#endif
