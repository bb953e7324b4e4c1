/* SPDX-License-Identifier: MIT */
/* takeover_record.h -- the file DATA/member/decree/takeover: what a member has found in the folder of etcd, and what the members
 * have agreed on. Numbers are varints; CLAIM and VIEW are those of takeover_plan.h.
 *
 *     "decreeT\n"; version: 1; log_end, log and database of the stamp; role; self_id; 32 bytes sum; CLAIM; VIEW;
 *     8 bytes checksum of all before it: XXH3, seed 0, little-endian
 *
 * Commit 73115223 is the first that writes version 1 in this form.
 */
#ifndef DECREE_CMD_TAKEOVER_RECORD_H
#define DECREE_CMD_TAKEOVER_RECORD_H

#include "etcd_folder.h"
#include "takeover_plan.h"

#define TAKEOVER_TOKEN_BYTES 32u

enum takeover_role {
    TAKEOVER_UNDECIDED = 1,
    /* The member founds a cluster with the voters in takeover_record.view. The cluster begins with
     * the store whose SHA-256 is takeover_record.sum. */
    TAKEOVER_FOUNDER,
    /* The member joins a running cluster. takeover_record.view has that cluster's members, but
     * their ids mean nothing. */
    TAKEOVER_NEWCOMER
};

struct takeover_record {
    struct etcd_stamp stamp;
    enum takeover_role role;
    /* this member's id among the members in `view` */
    uint64_t self_id;
    uint8_t sum[TAKEOVER_SUM_BYTES];
    struct takeover_claim claim;
    struct takeover_view view;
};

/* These write and read the takeover's file in `folder`. Errors, with a text in `error_text`
 * (SENTENCE_BYTES): IO, NOMEM; for reading also NOT_FOUND, CORRUPT and VERSION. */
[[nodiscard]] int takeover_record_write(const struct takeover_record *record, const char *folder,
                                        char *error_text);
[[nodiscard]] int takeover_record_read(struct takeover_record *record, const char *folder,
                                       char *error_text);

/* Derives the new cluster's token from etcd's cluster id. --initial-cluster-token is not used,
 * because etcd ignores it for a folder with data. */
void takeover_token(uint64_t etcd_cluster_id, char ret_token[static TAKEOVER_TOKEN_BYTES]);

#endif
