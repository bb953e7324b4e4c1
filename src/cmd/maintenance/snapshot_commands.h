/* SPDX-License-Identifier: MIT */
/* snapshot_commands.h -- the subcommands of `decree snapshot`; each gets its own word as argv[0]
 * and returns the exit status. */
#ifndef DECREE_CMD_SNAPSHOT_COMMANDS_H
#define DECREE_CMD_SNAPSHOT_COMMANDS_H

#include <stdint.h>

int snapshot_save(int argc, char **argv);
int snapshot_status(int argc, char **argv);
int snapshot_restore(int argc, char **argv);
int snapshot_convert(int argc, char **argv);

/*
 * Reads a snapshot as `decree snapshot status` does, and returns its revision. If it is damaged,
 * this writes a sentence and returns 0.
 */
int64_t snapshot_sound_revision(const char *path, char *sentence);

#endif
