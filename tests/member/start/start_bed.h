/* SPDX-License-Identifier: MIT */
/* start_bed.h -- a test fixture that prepares a member's folder on a simulated disk, and starts
 * the member with fake peers. */
#ifndef DECREE_TESTS_START_BED_H
#define DECREE_TESTS_START_BED_H

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "checkpoint.h"
#include "directory.h"
#include "disk.h"
#include "fs_util.h"
#include "members_file.h"
#include "segment.h"
#include "start.h"

#define FOLDER "/data"
#define FOUNDERS "n1=10.0.0.1:2380,n2=10.0.0.2:2380,n3=10.0.0.3:2380"

struct bed {
    struct disk *disk;
    struct fs_ops ops; /* the disk's operations; a test may replace some */
    struct cluster_spec cluster;
    struct start_settings settings;
    struct start_port port;
    bool can_load, lacks_base;
    struct roster running;    /* the members that the peers report; count 0: no answer */
    struct start_peers heard; /* all else that the start learns from its peers */
    struct disk_journal *journal, *rival;
    struct engine *engine;
    struct start run;
};

extern struct bed bed;
extern struct start_refusal *const refusal; /* why the last start was refused */
extern struct store_error failure;
extern char error_text[SENTENCE_BYTES];

bool ask(void *context, struct start_peers *peers, unsigned attempt);
void list_members(const char *list);
int set_up(void **state);
void stop(void);
int tear_down(void **state);
int start(void);
void start_well(void);

/* Leaves the folder in the state of a first start that has ended before it wrote the file
 * "members". */
void make_unused(const char *token, decree_node_id id);

void spoil(const char *name);
void spoil_segment(void);
void edit_identity(uint32_t version, uint64_t incarnation);
void keep_metadata(void);
void write_checkpoint(const char *contents, decree_lsn first_lsn);
void add_checkpoint(void);

/* Makes the founders appear to run, while n1 has no data. Returns n1's entry in their list of
 * members. */
struct roster_member *run_founders(void);

#endif
