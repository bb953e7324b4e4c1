/* SPDX-License-Identifier: MIT */
/* takeover_inside.h -- the state of a takeover, which two files share. takeover_own.c converts this
 * member's folder, and takeover.c agrees on the result with the other members. */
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
    /* The contents of the takeover's file. record.claim describes this member's etcd folder, and is
     * sent to the other members. */
    struct takeover_record record;
    bool is_converted; /* An earlier start has converted etcd's database. */
    struct takeover_claim source;
    /* This is the part of the agreed store that has been downloaded so far, or NULL if no download
     * has begun. */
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

/* Reads takeover->record from an earlier start, or begins a new one. After an error, record.role is
 * 0. */
int takeover_resume(struct takeover *takeover);

/* Fills in the ids and members of record.claim, which describes this member's etcd folder to the
 * others. */
int takeover_begin_claim(struct takeover *takeover);

/* Converts etcd's database, fills in the rest of record.claim, and saves the record. Does nothing
 * if an earlier start has done that. */
int takeover_end_claim(struct takeover *takeover);

/* Converts this member's etcd database into a store of decree (a base). A thread answers the other
 * members meanwhile. */
int takeover_convert(struct takeover *takeover);

/* Computes these checksums from etcd's database, and puts them into record.claim. */
int takeover_sum_keys(struct takeover *takeover, struct takeover_key_sums *wanted);

bool takeover_has_base(const struct takeover *takeover, const uint8_t *sum);

/* Deletes a file in member/decree, and ignores errors. */
void takeover_remove(const struct takeover *takeover, const char *name);
void takeover_remove_annex(const struct takeover *takeover);

#endif
