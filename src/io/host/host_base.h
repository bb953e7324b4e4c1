/* SPDX-License-Identifier: MIT */
/* host_base.h -- founds a cluster from an export (export_format.h), and recognises such a cluster at later starts.
 *
 * The founder's first start turns the export into its first checkpoint. From then on it is like a restored server
 * whose checkpoint has replaced its base: the export's sum is a part of the wire id, so only founders with the same
 * file meet, and later members get the state from their peers. The log continues far above the export's slot,
 * because clients may know slots that the old cluster has decided later.
 *
 *     base.registers   as in register_backup.h; a start deletes it once the journal has these registers
 *     base.snapshot    written last. While it exists, no export is read again. Numbers are little-endian:
 *                        0  4  "DEXP"
 *                        4  4  version of the machine
 *                        8  8  the export's sum
 *                       16  8  slot of the first checkpoint
 *                       24  8  XXH3 of the bytes before, seed 0
 *
 * Each error is explained in `error_text`, a buffer of SENTENCE_BYTES.
 */
#ifndef DECREE_HOST_HOST_BASE_H
#define DECREE_HOST_HOST_BASE_H

#define HOST_BASE_NAME "base.snapshot"

struct host;
struct host_start;

/* Looks at the data directory, and checks the file of options.found_from if that is needed. Completes the
 * options. Changes no file. */
[[nodiscard]] int host_base_find(struct host *host, struct host_start *start, char *error_text);

/* Call this when the directory is locked. It completes the plan, and writes the files if they are due. */
[[nodiscard]] int host_base_install(struct host *host, struct host_start *start, char *error_text);

/* Call this with the outcome of the start, when it has read the directory or failed. It checks the loaded state.
 * After an error, it removes what this start has installed. Returns the first error. */
[[nodiscard]] int host_base_finish(struct host *host, struct host_start *start, int error,
                                   char *error_text);

/* Returns true if the start has to load base.registers, because the journal may lack them. */
bool host_base_has_registers(const struct host *host);

#endif
