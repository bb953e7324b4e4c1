/* SPDX-License-Identifier: MIT */
/* ledger.h -- a machine on disk for tests: one file with a record for each command. It can have one mistake. */
#ifndef DECREE_TESTS_LEDGER_H
#define DECREE_TESTS_LEDGER_H

#include <sys/types.h>

#include <decree/disk.h>

enum ledger_flaw {
    LEDGER_SOUND = 0,
    LEDGER_NEVER_SYNCS,
    LEDGER_SYNCS_NO_FILE,
    LEDGER_SYNCS_NO_NEW_NAME,
    LEDGER_POSITION_APART,
    LEDGER_TRUSTS_TORN_RECORDS,
    LEDGER_KEEPS_TORN_END,
    LEDGER_STORES_ONLY_SLOT,
    LEDGER_COUNTS_BATCHES,
    LEDGER_SAVES_LATER_COMMANDS,
    LEDGER_LOADS_IN_PLACE,
    LEDGER_RENAMES_BEFORE_SYNC,
    LEDGER_SYNCS_NO_RENAME,
    LEDGER_KEEPS_PEERS_POSITION,
    LEDGER_STORES_AWAITED_RESULTS
};

struct ledger {
    const char *path; /* the path of its folder */
    enum ledger_flaw flaw;
    int folder, file, incoming;
    off_t end, saved, save_end;
    /* The number of commands, and their sum. Each command's result is the address of `count`. */
    uint64_t count, sum;
    uint64_t results[32]; /* A request's result is the count after it. */
};

extern const struct decree_disk_machine ledger_machine;

uint64_t ledger_digest(void *context);

/* ledger_machine lacks this function. With it, a batch may have at most 32 commands. */
int ledger_recall(void *context, uint32_t place, void **ret_result);

#endif
