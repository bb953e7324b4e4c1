/* SPDX-License-Identifier: MIT */
/* peer_settings.h -- compares the three settings of a core that concern its peers. Each heartbeat
 * reports them.
 *
 *     proposals_max       must be equal. It affects which commands count as already applied, so
 *                         members that differ could apply different commands.
 *     log_slots_max       must be equal. With less room than a peer, a member might be unable to
 *                         hold that peer's votes, and would never finish phase 1.
 *     heartbeat_every_ns  may differ. All members send heartbeats as often as the fastest one, so
 *                         any leader's heartbeats come often enough for every election timeout.
 *
 * A member ignores a peer that differs in one of the first two, and reports that in a trace.
 *
 * All other limits of struct decree_config bound only what a node does itself. In particular a
 * node takes values of any size from its peers, because a command that it refused would stop the
 * log.
 *
 * The settings are in the field `slot` of a heartbeat, from commit e59dd66a on. 0 means that they
 * are unknown.
 *
 *     bits 0 to 4     the binary logarithm of proposals_max
 *     bits 5 to 9     the binary logarithm of log_slots_max
 *     bits 10 to 41   the time between heartbeats in milliseconds, rounded up
 *     higher bits     0; ignored
 */
#ifndef DECREE_PAXOS_PEER_SETTINGS_H
#define DECREE_PAXOS_PEER_SETTINGS_H

#include "outbox.h"

/* The settings of those members that differ from this node. Usually the list is empty. */
struct peer_settings {
    uint32_t count;
    struct {
        decree_node_id id;
        uint64_t packed;
    } others[DECREE_MEMBERS_MAX];
};

/* Returns the settings as the number for the field `slot` of a heartbeat. */
uint64_t peer_settings_pack(const struct decree_config *config);

/* Notes the sender's settings from a message that has passed message_is_sane(). Returns false if
 * they are incompatible, so that the sender must be ignored. */
bool peer_settings_admit(struct peer_settings *settings, const struct decree_message *message,
                         struct outbox *outbox);

/* Returns the time until the next round of heartbeats. */
uint64_t peer_settings_heartbeat_ns(const struct peer_settings *settings,
                                    const struct outbox *outbox);

#endif
