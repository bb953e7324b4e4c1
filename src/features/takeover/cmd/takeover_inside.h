/* SPDX-License-Identifier: MIT */
/* takeover_inside.h -- what the two halves of takeover.h share: takeover_own.c works on this member's folder, and takeover.c with
 * the other members. */
#ifndef DECREE_CMD_TAKEOVER_INSIDE_H
#define DECREE_CMD_TAKEOVER_INSIDE_H

#include "etcd_view.h"
#include "takeover.h"
#include "takeover_peers.h"

#define TEXT_BYTES 600u
/* Long steps report their progress at this interval. */
#define START_REPORT_MS 5000u

struct takeover {
    const struct serve_options *options;
    const struct folder_layout *layout;
    char *sentence;
    char name[CLUSTER_NAME_BYTES];
    int lock; /* the descriptor of the folder's lock, or -1 */
    struct etcd_folder folder;
    struct etcd_view members;
    struct takeover_record record; /* The other members are sent the claim in this record. */
    bool is_converted;             /* The claim is complete. */
    struct takeover_claim source;
    /* This is the part of the source's base that has arrived, or NULL if no fetch has begun. */
    struct base_file *fetched;
    uint64_t fetched_bytes;
    struct serve_tls tls;
    struct takeover_peers *peers; /* NULL: the member is the only one */
    bool is_done;
    uint64_t company_ns; /* when another member was last heard */
    uint64_t reported_ns;
    char reported[TEXT_BYTES];
};

/* Writes the text of a refusal to takeover->sentence, and returns its error code. */
int takeover_refuse(const struct takeover *takeover, struct start_refusal refusal);

/* Reads the record of an earlier start, or begins one. After an error its role is 0. */
int takeover_resume(struct takeover *takeover);

/* Fills the claim's ids and members. */
int takeover_begin_claim(struct takeover *takeover);

/* Fills the rest of the claim from etcd's folder, unless an earlier start has done that. */
int takeover_end_claim(struct takeover *takeover);

/* Converts this member's own etcd database into a base. The other members get answers meanwhile. */
int takeover_convert(struct takeover *takeover);

bool takeover_has_base(const struct takeover *takeover, const uint8_t *sum);

/* Deletes a file in member/decree, and ignores errors. */
void takeover_remove(const struct takeover *takeover, const char *name);
void takeover_remove_annex(const struct takeover *takeover);

#endif
