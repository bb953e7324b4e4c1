/* SPDX-License-Identifier: MIT */
/* mover_tests.h -- the world and the helpers that the parts of the program test_mover share. */
#ifndef DECREE_TESTS_MOVER_TESTS_H
#define DECREE_TESTS_MOVER_TESTS_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "move_world.h"

extern struct move_world world;
/* These were etcd's revision and decree's attempt just after end_a_lease_in_etcd(). */
extern int64_t stray_revision;
extern uint64_t stray_attempt;

void open_world(enum move_fault fault, unsigned fault_at);
/* This world has an etcd 3.5 with users and a client's lock, and the cut-over is ordered. */
void open_world_with_old_etcd(void);
void open_world_serving(void);
/* The test fails here if a checker of the world has failed. */
void close_world(void);

bool has_words(struct kv_bytes bytes, const char *words);
/* Lets the mover work until the status of the migration has these words. */
void step_until_noted(struct move_actor *actor, const char *words);

void write_to_decree(struct command command);
void write_to_model(struct command command);
void grant_many_leases(uint64_t seconds);

/* Gives etcd the key "held", with the lease 99. */
void take_a_lock_in_etcd(void);
/* Ends a lease in etcd. This is an example of a change that happens although the mover has
 * locked etcd's users out. A write with root's certificate would be another. */
void end_a_lease_in_etcd(void);

/* Starts a new mover, as a new leader would after etcd serves again. Checks that it renews all
 * leases in etcd. */
void assert_leases_were_renewed(void);

/* Each of these runs the tests of one file test_mover_TOPIC.c, and returns how many have failed. */
int run_back_tests(void);
int run_clients_tests(void);
int run_faults_tests(void);
int run_fence_tests(void);
int run_late_tests(void);
int run_leases_tests(void);
int run_pause_tests(void);
int run_tend_tests(void);
int run_voters_tests(void);

#endif
