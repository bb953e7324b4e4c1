/* SPDX-License-Identifier: MIT */
/* identity.h -- records to which cluster and member a data directory belongs. */
#ifndef DECREE_STORE_IDENTITY_H
#define DECREE_STORE_IDENTITY_H

#include <decree/paxos.h>

#include "fs.h"
#include "store_error.h"

#define IDENTITY_TEXT_MAX 255u /* the longest cluster token or member name, in bytes */

/* The version of a directory is 1 plus the sum of its features (enum identity_feature). Each new
 * feature thus raises the version, and an older program refuses the directory. Commit 19582cf is
 * the first that writes version 2, and 90d2e17 the first with versions 3 and 4. */
#define IDENTITY_VERSION 1u
#define IDENTITY_VERSION_MAX 4u

enum identity_feature {
    IDENTITY_CHECKPOINTS = 1, /* the journal may begin after a checkpoint; see checkpoint.h */
    IDENTITY_MEMBERS = 2      /* the directory must have the file "members"; see members_file.h */
};

struct identity {
    uint32_t version;
    char cluster_token[IDENTITY_TEXT_MAX + 1];
    char member_name[IDENTITY_TEXT_MAX + 1];
    decree_node_id member_id;
    uint64_t incarnation; /* a random number that names this directory */
};

/* Fills in all fields but the incarnation. Returns INVALID if a text is too long, is empty, or has
 * control characters. */
[[nodiscard]] int identity_init(struct identity *identity, const char *cluster_token,
                                const char *member_name, decree_node_id member_id,
                                struct store_error *ret_error);

/* Reads the identity of a directory. Errors: NOT_FOUND if it has none; IO, CORRUPT, VERSION. */
[[nodiscard]] int identity_read(struct fs *fs, const char *directory, struct identity *ret_identity,
                                struct store_error *ret_error);

/* Writes the file "identity" durably. Error: IO. */
[[nodiscard]] int identity_write(struct fs *fs, const char *directory,
                                 const struct identity *identity, struct store_error *ret_error);

bool identity_has(const struct identity *identity, enum identity_feature feature);

/* Adds a sum of features to the file "identity", durably, unless the file has them. Only the
 * file's version changes. Error: IO. */
[[nodiscard]] int identity_add(struct fs *fs, const char *directory, struct identity *identity,
                               unsigned features, struct store_error *ret_error);

/* Returns IDENTITY if `found` belongs to another member or cluster, and otherwise 0. Incarnations
 * are not compared. */
[[nodiscard]] int identity_compare(const struct identity *wanted, const struct identity *found,
                                   const char *directory, struct store_error *ret_error);

#endif
