/* SPDX-License-Identifier: MIT */
/* journal_fixture.h -- records that can be made again from their lsn, and a journal over the fake
 * disk that checks everything that it is given back.
 */
#ifndef DECREE_TESTS_STORE_JOURNAL_FIXTURE_H
#define DECREE_TESTS_STORE_JOURNAL_FIXTURE_H

#include "disk_journal.h"
#include "fake_disk.h"

#define FIXTURE_DIRECTORY "data"
#define FIXTURE_SEGMENT_BYTES 20480u
#define FIXTURE_VALUE_MAX 2000u
#define FIXTURE_BATCH_MAX 32u

/* The record with that lsn; its value is new and for the caller to drop. */
struct decree_record fixture_record(decree_lsn lsn, uint32_t value_max);

/* count records from lsn on; drop them with fixture_drop(). */
void fixture_records(struct decree_record *records, uint32_t count, decree_lsn lsn,
                     uint32_t value_max);
void fixture_drop(struct decree_record *records, uint32_t count);

struct fixture {
    struct fake_disk *disk;
    struct disk_journal *journal;
    uint32_t value_max;
    uint64_t extra_bytes; /* After the next open, new segments are larger by this much. */
    bool spares_syncs;    /* for the next open */
    decree_lsn restored;  /* highest lsn given back by the last open, each asserted to be right */
    decree_lsn refuse;    /* the restore of this lsn answers CORRUPT */
    struct store_error error;

    /* Checkpoints; see fixture_checkpoint(). */
    bool loads;        /* the next open reads them */
    decree_lsn saving; /* the last record that a checkpoint was to replace */
    decree_lsn saved;  /* the same of one that was completed */
    decree_lsn loaded; /* the same of the one that the last open has found; 0: none */
    uint64_t load_at;
};

/* Replaces all records so far by a checkpoint of this size, at least 16; one more record is appended
 * before that is complete. Returns the first error; the journal goes on unless it is fatal. */
int fixture_checkpoint(struct fixture *fixture, uint32_t bytes, uint64_t tail_bytes);

/* For fixture_open(): reads the checkpoint, and asserts that its contents are right. */
int fixture_load(struct fixture *fixture);

void fixture_init(struct fixture *fixture, uint64_t seed, uint32_t value_max);
void fixture_release(struct fixture *fixture);

/* All operations of the disk fail from this one on; the next one is 1. */
void fixture_fail_from(struct fixture *fixture, uint64_t operation);

/* Opens, and reads nothing yet. */
int fixture_lock(struct fixture *fixture);

/* Opens and recovers; on failure nothing is open. */
int fixture_open(struct fixture *fixture);
void fixture_close(struct fixture *fixture);

/* The process is gone, without a word: memory is freed, the disk sees nothing of it. */
void fixture_kill(struct fixture *fixture);
void fixture_crash(struct fixture *fixture);

/* Appends the next count records, and syncs. */
int fixture_append(struct fixture *fixture, uint32_t count);
int fixture_write(struct fixture *fixture, uint32_t count);

#endif
