/* SPDX-License-Identifier: MIT */
/* takeover_peers.h -- the calls between members while they take over the folders of etcd. They use HTTP on the peer addresses,
 * with the members' TLS.
 *
 *     GET  /roster           503 "takeover". A running member answers with its roster, and etcd with 404
 *     GET  /version          only etcd answers this
 *     POST /takeover/claim   the caller's claim (takeover_plan.h); the answer is the callee's, or 503 while it converts its
 *                          database
 *     POST /takeover/base    the 32 bytes sum of a base, and 8 bytes offset, little-endian; the answer is up to 1 MiB of its snapshot
 *
 * A member calls the others a few times in a second, and forgets a claim that is not repeated.
 */
#ifndef DECREE_CMD_TAKEOVER_PEERS_H
#define DECREE_CMD_TAKEOVER_PEERS_H

#include "base_file.h"
#include "serve_options.h"
#include "takeover_plan.h"
#include "tls_context.h"

#define TAKEOVER_PEERS_MAX (2 * DECREE_MEMBERS_MAX)

struct takeover_peers;

/* Everything in the options is borrowed. */
struct takeover_peers_options {
    /* This is the claim (takeover_plan.h) that is sent to the others. The owner may change only its
     * field `ready`, except between takeover_peers_leave() and takeover_peers_return(). */
    const struct takeover_claim *own;
    const char *folder; /* the folder with this member's converted store */
    const struct memory_limit *memory_limit;
    const char *host; /* the address to listen on */
    uint16_t port;
    const struct serve_addresses *more; /* further addresses to listen on, if that is possible */
    struct tls_policy tls;
    const struct logger *logger;
};

/* Opens the port, and prepares the calls to the other members. Errors, with a text in `error_text`
 * (SENTENCE_BYTES): IO, NOMEM. Call takeover_peers_close() after an error too. */
[[nodiscard]] int takeover_peers_open(struct takeover_peers **ret_peers,
                                      const struct takeover_peers_options *options,
                                      char *error_text);

/* Waits briefly until the others have received this member's last claim (its state in the
 * takeover), and frees `peers`. NULL is fine. */
void takeover_peers_close(struct takeover_peers *peers);

/* Between these two calls, a thread answers the other members, so that the owner can do long
 * work. Meanwhile the owner must call no other function of this file. The thread reads only the
 * ids of options.own, so the owner may change its other fields. `peers` may be NULL. If
 * takeover_peers_leave() fails with NOMEM, no thread runs. */
[[nodiscard]] int takeover_peers_leave(struct takeover_peers *peers, char *error_text);
void takeover_peers_return(struct takeover_peers *peers);

/* Closes the store that is being sent to other members. Call this before deleting its files. NULL
 * is fine. */
void takeover_peers_forget_base(struct takeover_peers *peers);

/* Returns true if another member has recently answered that it is still converting its etcd
 * database. */
bool takeover_peers_are_converting(const struct takeover_peers *peers);

/* Adds the members in `view` to those that this member calls regularly. */
void takeover_peers_meet(struct takeover_peers *peers, const struct takeover_view *view);

/* Waits until something has happened, but only for a fraction of a second. */
void takeover_peers_turn(struct takeover_peers *peers);

/* Lists the claims (descriptions of their etcd folders) that other members have sent recently, at
 * most TAKEOVER_PEERS_MAX, and returns their number. They are valid until the next
 * takeover_peers_turn(). */
uint32_t takeover_peers_claims(const struct takeover_peers *peers,
                               const struct takeover_claim **ret_claims);

/*
 * Returns the roster of a running cluster that has already taken over this etcd cluster, or NULL if
 * no peer has one.
 */
const struct roster *takeover_peers_successor(const struct takeover_peers *peers);

/* Returns why no claim has come from this member, such as "etcd still runs there". The text is
 * empty before the first call to it has ended. */
const char *takeover_peers_reason(const struct takeover_peers *peers, uint64_t id);

/* Downloads the store of the member that has sent `source` into `file`, without the SHA-256 at its
 * end. It answers the other members meanwhile. *received counts the bytes that the file has, so a
 * later call continues there. Errors: LOST, with a reason in `error_text`; those of
 * base_file_add(). */
[[nodiscard]] int takeover_peers_fetch(struct takeover_peers *peers,
                                       const struct takeover_claim *source, struct base_file *file,
                                       uint64_t *received, char *error_text);

#endif
