/* SPDX-License-Identifier: MIT */
/* publisher.h -- publishes this member's name and client addresses to all members, through the log.
 *
 *     the store has other values for this member, or none --> COMMAND_MEMBER to the log --> checks again
 *
 * Once a second (more often until the member serves), the publisher compares the store's entry for this
 * member with the member's real name and addresses. It proposes a command only if they differ. So a
 * restart with the same addresses adds nothing to the log. And if a command from before the restart
 * writes old values late, the next check corrects them.
 *
 * At the leader, the publisher also removes the addresses and alarms of removed members from the store.
 *
 * The publisher logs when the member begins to serve requests. That is when the store has the member's
 * entry, and a linearizable read has returned.
 */
#ifndef DECREE_ETCD_PUBLISHER_H
#define DECREE_ETCD_PUBLISHER_H

#include "backend.h"
#include "logger.h"
#include "tasks.h"

struct publisher {
    struct tasks *tasks;
    struct task check;
    struct backend *backend;
    uint64_t member_id;
    const char *name, *urls;
    size_t url_count;
    const struct logger *logger;
    bool is_open;
    bool under_way;  /* The publisher waits for the backend to complete a command or a read. */
    bool is_serving; /* the line "serving" was logged */
};

/* Starts the publisher. `urls` has url_count consecutive strings. All arguments are borrowed until
 * the publisher is closed and the backend has completed all that it was asked. */
void publisher_open(struct publisher *publisher, struct tasks *tasks, struct backend *backend,
                    const char *name, const char *urls, size_t url_count,
                    const struct logger *logger);

/* Publishes at once if the member has got another id, as the first roster may give to a founder. */
void publisher_follow(struct publisher *publisher);

/* Stops the publisher. Does nothing if it is not open. */
void publisher_close(struct publisher *publisher);

/* Returns the name and client URLs that a member has published, or NULL. */
const struct kv_member *publisher_find(const struct kv *kv, uint64_t member_id);

#endif
