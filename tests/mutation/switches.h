/* SPDX-License-Identifier: MIT */
/* switches.h -- switches the changes of `make mutation` on and off, so that one build has them all.
 *
 * The variable MUTATION_BOARD names a file with one byte for each change. All processes of a
 * test map that file, so it also shows which changes a killed process has met. The name lacks
 * the usual prefix, because tests hide all variables DECREE_* from the commands that they run.
 */
#ifndef DECREE_TESTS_SWITCHES_H
#define DECREE_TESTS_SWITCHES_H

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

/* trial.py has these numbers too. */
enum { MUTATION_ON = 1, MUTATION_MET = 2, MUTATION_BOARD_BYTES = 65536 };

/* Each changed source includes this file, and the linker keeps one of the definitions. */
__attribute__((weak)) volatile unsigned char *mutation_board;

__attribute__((constructor)) static void mutation_map_board(void)
{
    const char *path = mutation_board == NULL ? getenv("MUTATION_BOARD") : NULL;
    FILE *file = path != NULL ? fopen(path, "r+") : NULL;
    void *board;

    if (file == NULL)
        return;
    board = mmap(NULL, MUTATION_BOARD_BYTES, PROT_READ | PROT_WRITE, MAP_SHARED, fileno(file), 0);
    if (board != MAP_FAILED)
        mutation_board = board;
    (void)fclose(file);
}

/* Notes that the program has met this change, and returns 1 if the change is switched on. */
static inline int mutation_meet(unsigned number)
{
    if (mutation_board == NULL)
        return 0;
    if ((mutation_board[number] & MUTATION_MET) == 0)
        mutation_board[number] |= MUTATION_MET;
    return mutation_board[number] & MUTATION_ON;
}

#define MUTATED_OPERATOR(number, left, before, after, right) \
    (mutation_meet(number) ? left after right : left before right)

/* A bound that is off by one matters only if both sides are equal, so only then it counts as met.
 * To add 0 gives a bit-field a type. */
#define MUTATED_BOUND(number, left, before, after, right)          \
    ({                                                             \
        __auto_type left_##number = left + 0;                      \
        __auto_type right_##number = right + 0;                    \
        (left_##number == right_##number && mutation_meet(number)) \
            ? left_##number after right_##number                   \
            : left_##number before right_##number;                 \
    })

#endif
