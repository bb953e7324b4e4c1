/* SPDX-License-Identifier: MIT */
/* configuration.h -- encodes the list of members and their quorums, for a command or a snapshot.
 *
 *     byte 0   4  version of this form: 1
 *          4   4  number of members
 *          8   8  epoch
 *         16   4  prepare quorum, 0: a majority
 *         20   4  vote quorum, likewise
 *         24   4  learners: bit i stands for the member in place i
 *         28      for each member: 4 bytes id; then the notes of the host
 *
 * Numbers are little-endian. decree_members_encode() writes it.
 */
#ifndef DECREE_PAXOS_CONFIGURATION_H
#define DECREE_PAXOS_CONFIGURATION_H

#include "bytes.h"
#include "membership.h"

#define CONFIGURATION_BYTES_MAX (28u + 4u * DECREE_MEMBERS_MAX + DECREE_NOTES_MAX)

/* configuration_size() returns the size of an encoded configuration, and configuration_write()
 * writes it. decree_members_encode() uses the same bytes. */
size_t configuration_size(const struct decree_members *members);
void configuration_write(const struct decree_members *members, struct writer *writer);

/* Decodes a configuration. ret_members->notes points into data. Errors: CORRUPT. */
[[nodiscard]] int configuration_decode(const uint8_t *data, size_t size,
                                       struct decree_members *ret_members);

/* Checks a configuration, and converts it to the membership of the node `self`. Errors: INVALID,
 * QUORUM, TOO_LARGE. */
[[nodiscard]] int configuration_check(const struct decree_members *members, decree_node_id self,
                                      struct membership *ret_membership);

/* Returns true if the command is a valid successor of the configuration with this epoch. In that
 * case it stores the new configuration in ret_membership. All nodes get the same result for a
 * command. */
bool configuration_of(const struct decree_command *command, uint64_t epoch, decree_node_id self,
                      struct membership *ret_membership);

/* Returns true if the command proposes a configuration, whether or not that takes effect. */
static inline bool configuration_is(const struct decree_command *command)
{
    return (command->incarnation & DECREE_CONFIGURES) != 0;
}

#endif
