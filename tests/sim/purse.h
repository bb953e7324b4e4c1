/* SPDX-License-Identifier: MIT */
/* purse.h -- a machine with versions for tests, in memory or on disk. It can have one mistake.
 *
 * Its state is one number. Each version applies commands in another way, and saves the number in another form.
 */
#ifndef DECREE_TESTS_PURSE_H
#define DECREE_TESTS_PURSE_H

#include <decree/machine.h>

enum purse_flaw {
    PURSE_SOUND = 0,
    PURSE_APPLIES_AS_NEWEST,
    PURSE_SAVES_AS_NEWEST,
    PURSE_LOADS_AS_PRESENT,
    PURSE_CONVERTS_BY_ADDRESS,
    PURSE_CONVERTS_IN_TWO_STEPS, /* only for the machine on disk */
    PURSE_CANNOT_SAVE,           /* only for the machine in memory */
    PURSE_CANNOT_LOAD,
    PURSE_CANNOT_CONVERT,
    PURSE_READS_A_CLOCK
};

struct purse {
    uint32_t newest; /* the newest version of its program; 0: the program declares no versions */
    enum purse_flaw flaw;
    const char *folder; /* NULL: it is in memory */
    uint32_t version, loading;
    _Atomic uint64_t sum;
    _Atomic uint32_t applies, loads;
    struct decree_position position;
    uint8_t saved[8], loaded[8];
    size_t loaded_size;
};

struct decree_machine purse_in_memory(struct purse *purse);
extern const struct decree_disk_machine purse_on_disk;
/* the user sets `oldest` and `newest` */
extern const struct decree_machine_versions purse_versions;

/* These compute the right sum after a command, and after a switch of the version. */
uint64_t purse_after_command(uint64_t sum, uint32_t version, uint8_t first_byte);
uint64_t purse_after_switch(uint64_t sum, uint32_t from, uint32_t to);

#endif
