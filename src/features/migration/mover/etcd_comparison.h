/* SPDX-License-Identifier: MIT */
/* etcd_comparison.h -- finds out whether the voters of a running etcd have the same keys.
 *
 * Each step reads one page of keys and values from every voter, at the highest revision that any
 * of them has shown so far. A voter that lags gets a linearizable read, so it catches up first. If
 * it then has another page, or lacks that revision, it differs.
 *
 * Each page has a new revision, so a compaction repeats only one page. HashKV is not used, because
 * a member of etcd takes no writes while it hashes.
 */
#ifndef DECREE_MIGRATION_ETCD_COMPARISON_H
#define DECREE_MIGRATION_ETCD_COMPARISON_H

#include "remote.h"

#define COMPARISON_VOTERS_MAX 32u
#define COMPARISON_TEXT_BYTES 800u

struct compared_voter {
    uint64_t id;
    char name[48];
    size_t url;          /* an index of remote.urls */
    unsigned tries_left; /* 0: the voter cannot be compared */
    uint64_t sum;        /* the checksum of its last page; 0: it lacks the revision */
};

struct etcd_comparison {
    struct compared_voter voters[COMPARISON_VOTERS_MAX];
    size_t count;
    bool is_over, differs;
    int64_t revision; /* 0: the next step only asks for the revisions */
    /* The next page has up to `limit` keys from this one on. It is empty after the last page. */
    struct byte_buffer key;
    int64_t limit;
    /* The page has only keys that share so many bytes with `key`. etcd counts all keys of a range
     * whatever the limit is, so ranges without an end would take quadratic time. */
    size_t prefix_bytes;
    unsigned compactions; /* So many steps in a row have met a compaction. */
    uint64_t wait_ms;     /* the time that each voter has in a step */
    char reason[200];     /* the last failure */
};

enum comparison_result {
    COMPARISON_EQUAL = 1,
    COMPARISON_MAJORITY, /* A majority is equal, and the others were not compared. */
    COMPARISON_MINORITY, /* No majority was compared. */
    COMPARISON_DIFFERENT
};

/* Call etcd_comparison_begin() on a struct that is all zero or was used before, and then
 * etcd_comparison_step() until is_over is set. They connect `remote` to one voter after the other.
 * If they return false, remote->text has the reason. */
bool etcd_comparison_begin(struct etcd_comparison *comparison, struct remote *remote);
bool etcd_comparison_step(struct etcd_comparison *comparison, struct remote *remote);
void etcd_comparison_release(struct etcd_comparison *comparison);

/* Compares only the revisions of the voters that have answered so far. A voter that needs more
 * than wait_ms is left out. */
void etcd_comparison_repeat(struct etcd_comparison *comparison, struct remote *remote,
                            uint64_t wait_ms);

/* Returns true if this member has taken part until the end. */
bool etcd_comparison_covers(const struct etcd_comparison *comparison, uint64_t id);

/* The text names the voters, and says what to do. It is empty if all are equal. */
enum comparison_result etcd_comparison_result(const struct etcd_comparison *comparison,
                                              char ret_text[static COMPARISON_TEXT_BYTES]);

#endif
