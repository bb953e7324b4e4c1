/* SPDX-License-Identifier: MIT */
/* replica_markers.h -- the files by which --auto-join remembers that a store has been started
 * before; replica_plan.h explains why.
 *
 * The file "started" is in the data folder. It holds the identity of the last recovered store
 * that has started there, as 16 hexadecimal digits and a line end. It needs no checksum, because
 * wrong contents only make the replica ask the others again. Earlier releases ignore it. Commit
 * 13f13093 is the first that writes it.
 *
 * The file "awaited" in a data folder has a decimal number and a line end. A restore or recovery
 * writes it. The new store starts only after that number of replicas have answered, even if
 * --replicas is lower by then. Earlier releases ignore it. Commit 2207f192 is the first that writes
 * it.
 *
 * A "trace" is a file which shows that a founding, restore or recovery has been carried out. It is
 * any file whose path begins with the value of --once or $DECREE_ONCE, and does not end with
 * ".part". The trace that decree makes is empty, and its name ends with "mark".
 */
#ifndef DECREE_CMD_REPLICA_MARKERS_H
#define DECREE_CMD_REPLICA_MARKERS_H

#include <stdint.h>

#include "logger.h"

/* An empty file NAME.keep protects the backup NAME from rotation. */
#define BACKUP_KEEP_ENDING ".keep"

/* Returns the identity in the file "started", or 0 if the file is missing or cannot be read. */
uint64_t started_store_read(const char *folder);

/* Writes the file "started". A failure is only logged, because a member must also start on a
 * full disk. */
void started_store_write(const char *folder, uint64_t identity, const struct logger *logger);

/* Returns the number in the file "awaited", or 0. */
uint32_t awaited_replicas_read(const char *folder);

/* Writes the file "awaited". A failure only prints a warning on stderr. */
void awaited_replicas_write(const char *folder, uint32_t count);

/* Returns how many replicas must answer before a new store begins. That is `count`, or a higher N
 * for which $DECREE_HAD_REPLICAS_N is set. A higher number is explained on stderr. */
uint32_t request_awaited_replicas(uint32_t count);

/* Sets *ret_is_over if a founding, restore or recovery must be skipped, and says why on stderr. It
 * is skipped if the path of some file begins with `once` or with $DECREE_UNLESS. It is also skipped
 * if no path begins with $DECREE_ONLY_IF. Each of the three has the form DIR/PREFIX, and is ignored
 * if it is not given. Errors: INVALID, IO, NOMEM. An error's text goes to `error_text`, a buffer of
 * SENTENCE_BYTES. */
[[nodiscard]] int request_check(const char *once, bool *ret_is_over, char *error_text);

/* request_trace_make() creates the empty file which shows that a request has been carried out.
 * backups_keep() protects the backups whose paths start with `beginning` from rotation. In both,
 * `beginning` has the form DIR/PREFIX, and the errors are those of request_check(). */
[[nodiscard]] int request_trace_make(const char *beginning, char *error_text);
[[nodiscard]] int backups_keep(const char *beginning, char *error_text);

/* The options of a restore or recovery that come from environment variables. The Helm chart passes
 * them that way because an image of release 0.3.0 would refuse unknown flags. */
struct repair_markers {
    const char *once; /* $DECREE_ONCE, or NULL */
    /* The number of replicas that must answer before the new store begins, or 0. It is the
     * result of request_awaited_replicas() for $DECREE_WAIT_FOR_REPLICAS. */
    uint32_t awaited;
    /* The restore or recovery was done before, or is outdated, so the command must do nothing. */
    bool is_done;
};

[[nodiscard]] int repair_markers_read(struct repair_markers *ret_markers, char *error_text);

/* Call this after a restore or recovery of the folder. It writes or removes the file "awaited", and
 * creates the trace file if `once` is set. A failure is only a warning on stderr, because the
 * restore or recovery cannot be undone. */
void repair_markers_write(const struct repair_markers *markers, const char *folder);

#endif
