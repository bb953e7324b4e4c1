/* SPDX-License-Identifier: MIT */
/* requests.h -- keeps sets of command ids, so that each command is applied only once.
 *
 * A command's id is <origin, incarnation, sequence>. An origin numbers its commands without
 * gaps, and has at most proposals_max of them open. So for each origin, a set needs only the
 * sequence up to which it has all commands, and one bit for each of the next proposals_max
 * sequences.
 *
 * The replica keeps the set of applied commands, and skips a command that is decided again in a
 * later slot (PMMC section 2.1). That set depends only on the decided log, so it is the same on
 * all nodes. The leader keeps the set of commands that it has proposed in its ballot.
 */
#ifndef DECREE_PAXOS_REQUESTS_H
#define DECREE_PAXOS_REQUESTS_H

#include "bytes.h"
#include "membership.h"

struct request_window {
    uint64_t incarnation;
    uint64_t low;   /* Every sequence up to this one is in the set. */
    uint64_t *bits; /* a ring with one bit for each of the proposals_max sequences above low */
};

struct requests {
    struct request_window windows[DECREE_MEMBERS_MAX];
    uint32_t width; /* the number of bits in each window, a power of two */
};

/* Returns the command's incarnation, without its flags. */
static inline uint64_t requests_incarnation(const struct decree_command *command)
{
    return command->incarnation & ~(DECREE_CONFIGURES | DECREE_WRAPPED);
}

/* Returns true if the command is in the set. `member` is the index of its origin. */
bool requests_seen(const struct requests *requests, uint32_t member,
                   const struct decree_command *command);
void requests_mark(struct requests *requests, uint32_t member,
                   const struct decree_command *command);
/* Reorders the sets, which are indexed by member, after a change of members. before[i] is the old
 * index of the member that gets index i. It is DECREE_MEMBERS_MAX for a new member, whose set is
 * empty. */
void requests_move(struct requests *requests, const uint32_t before[DECREE_MEMBERS_MAX]);
void requests_copy(struct requests *requests, const struct requests *from);

/* These return the encoded size of one origin's set, write it, and read it. The bytes are its
 * incarnation, `low` and the bits, little-endian. */
size_t requests_window_bytes(const struct requests *requests);
void requests_write(const struct requests *requests, uint32_t member, struct writer *writer);
void requests_read(struct requests *requests, uint32_t member, struct reader *reader);

#endif
