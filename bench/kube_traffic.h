/* SPDX-License-Identifier: MIT */
/* kube_traffic.h -- the API servers of bench/kube_load: their calls and watches, and the checks of
 * what comes back.
 *
 * Each server has one connection, and moves to the next endpoint if it breaks. A read or write that
 * fails is sent again after 50 ms, and has waited since it was first due. A watch that fails resumes
 * behind its last event. The program ends with 1 after a wrong answer: a guard that fails although
 * no write was repeated, a get without its value, events out of order, or a list that disagrees with
 * its count.
 */
#ifndef DECREE_BENCH_KUBE_TRAFFIC_H
#define DECREE_BENCH_KUBE_TRAFFIC_H

#include "kube_objects.h"
#include "latencies.h"

#define KUBE_KINDS_MAX 8u
#define KUBE_SERVERS_MAX 100u
#define KUBE_ENDPOINTS_MAX 9u
#define KUBE_LATE_NS UINT64_C(50000000)

enum kube_purpose {
    KUBE_GET = 1,
    KUBE_PUT,
    /* This and KUBE_DELETE are txns that compare the key's revision. An update creates an object
     * that does not exist. */
    KUBE_UPDATE,
    KUBE_DELETE,
    KUBE_BULK, /* a txn of many puts */
    KUBE_WATCH,
    KUBE_PAGE,
    KUBE_COMPACT,
    KUBE_BACKUP
};

struct kube_figures {
    struct latencies calls, lags;
    uint64_t late, repeated, put_bytes, read_bytes, listed, compactions, watches_lost;
};

struct kube_traffic {
    struct sockaddr_in endpoints[KUBE_ENDPOINTS_MAX];
    struct kube_kind kinds[KUBE_KINDS_MAX];
    uint32_t endpoint_count, kind_count, server_count;
    uint32_t watcher_count; /* this many of the servers watch */
    struct kube_figures figures;
    uint32_t open;   /* the gets and writes that are under way */
    uint32_t chores; /* lists and backups that are under way */
    bool is_compacting;
    uint64_t revision; /* the highest revision that an answer had */
    uint64_t heard_ns; /* when the last message came */
    /* Unless this is 0, each call that ends is followed by a new one of this purpose, at the same
     * server. */
    enum kube_purpose follower;
    struct raw_client client;
};

extern struct kube_traffic traffic;

/* Connects the servers. Call it after the endpoints, kinds and counts are filled in. */
void kube_connect(bool has_tls);

/* Repeats failed calls, sends, waits at most until this time, and takes what has come. */
void kube_turn(uint64_t until_ns);

/* A random kind, in the proportion of the rates. */
struct kube_kind *kube_any_kind(void);

/* Begins a get, a put, or a guarded write. Of 20 guarded writes, one deletes and one creates.
 * Returns false if every object of the kind is being written. */
bool kube_begin(enum kube_purpose purpose, struct kube_kind *kind, uint32_t server,
                uint64_t due_ns);

/* Begins a txn of many puts. With a cursor, it creates the missing objects from that place on;
 * without, it updates random ones. Returns the bytes of its keys and values, or 0 if it has found
 * no object. */
size_t kube_begin_bulk(struct kube_kind *kind, uint32_t *cursor);

/* Lists all kinds at once, in pages at one revision. Without values, it learns their revisions. */
void kube_begin_lists(bool has_values);
void kube_begin_backup(void);

/* Compacts to the revision that the store had at the previous call of this function. */
void kube_begin_compaction(void);

void kube_open_watches(void);
void kube_ask_progress(void);
/* True if each watch is established, and has the last change of its kind. */
bool kube_watches_are_current(void);
/* Closes the watches. If they are current, it also checks that each one had every change once. */
void kube_close_watches(void);

#endif
