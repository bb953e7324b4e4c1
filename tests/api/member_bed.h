/* SPDX-License-Identifier: MIT */
/* member_bed.h -- a test fixture: a cluster of the library's nodes, logs or broadcasts, on any
 * network, whose members can change. */
#ifndef DECREE_TESTS_MEMBER_BED_H
#define DECREE_TESTS_MEMBER_BED_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <uv.h>

#include <decree/broadcast.h>
#include <decree/log.h>
#include <decree/transport.h>

#define PLACES 6
#define FOUNDERS 3

#define WAIT_UNTIL(condition)                            \
    for (uint64_t began_ns = uv_hrtime(); !(condition);) \
    bed_wait(began_ns)

/* Waits until bed_notify() is called, but at most for a heartbeat, because no callback reports
 * the progress of members. Fails the test if 40 seconds have passed since began_ns. */
void bed_wait(uint64_t began_ns);
void bed_notify(void);

enum bed_network { BED_HUB = 1, BED_OWN, BED_TCP, BED_TLS };
enum bed_program { BED_PLAIN = 1, BED_SAVING, BED_LOG, BED_BROADCAST };

struct bed_kind {
    enum bed_network network;
    enum bed_program program;
};

struct place { /* A place holds one member of the cluster. */
    char name[8], entry[40], data_dir[64];
    struct decree_transport *transport;
    struct decree_node *node;
    struct decree_log *log;
    struct decree_broadcast *broadcast;
    /* How many numbers the member has applied or delivered, and their sum. */
    _Atomic uint64_t count, sum;
    _Atomic uint32_t origin; /* the sender of the last delivered message */
    /* `listed` is the number of members that the callback `changed` has last reported. */
    _Atomic uint32_t saves, loads, listed;
    _Atomic int fate;
    char fate_text[1024];
};

struct bed {
    struct bed_kind kind;
    char directory[40], founders[128];
    bool is_volatile; /* members open without data_dir */
    struct decree_hub *hub;
    struct tls_fixture *certificates; /* used if the network is BED_TLS */
    struct decree_tls_options tls;
    struct place places[PLACES];
    _Atomic uint64_t proposed; /* the numbers 1 to `proposed` have been proposed */
    _Atomic uint64_t completed;
    char text[256]; /* the text that came with the outcome of the last change */
};

extern struct bed bed;

/* The fixture for cmocka; *state is a struct bed_kind. After the setup, the founders run and
 * know each other's data directories. */
int bed_setup(void **state);
int bed_teardown(void **state);

/* Replaces the files of bed.tls by those of a new CA. */
void bed_certify(void);

/* Returns the options with which the founder at this place opens. */
struct decree_node_options bed_options(int at);
void bed_open(int at);
void bed_join(int at, decree_node_id id);
void bed_close(int at);
void bed_erase(int at);

/* Changes the cluster's members, and waits for the outcome. Returns the error if the change
 * fails. Otherwise it returns the id of the added member, or 0 if none was added. */
int bed_change(int at, struct decree_change change);

/* Returns the newest member with this name. Its id is 0 if no member has the name. */
struct decree_member bed_member(int at, const char *name);
void bed_wait_stable(int at, uint32_t count);

/* Proposes or broadcasts the next numbers, in commands of size bytes, and waits for them. */
void bed_propose(int at, unsigned count, size_t size);

/* Waits until the member has all numbers, and checks that it has each once. */
void bed_expect_all(int at);

#endif
