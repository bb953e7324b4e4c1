/* SPDX-License-Identifier: MIT */
/* engine_export.h -- makes the bytes of an export (export_format.h) while the member goes on working.
 *
 * The owner first waits for a linearizable read, so the machine has all that was acknowledged before. For the
 * side core, the export waits until a quorum has confirmed this member's data.
 *
 * A machine saves for one reader at a time. So an engine has one export, and begins no checkpoint while that
 * reads a machine in memory. It drops an export that is not read for a minute.
 */
#ifndef DECREE_MEMBER_ENGINE_EXPORT_H
#define DECREE_MEMBER_ENGINE_EXPORT_H

#include "export_format.h"

#define EXPORT_NO_QUORUM_TEXT "no quorum confirms that this member has all acknowledged commands"

struct engine;

enum export_step {
    EXPORT_DONE = 0, /* These are the last bytes. */
    EXPORT_MORE,
    EXPORT_WAITS /* There are no bytes now; ask again in a millisecond. */
};

struct export_reader { /* all zero at first */
    /* The owner sets these two, which are as in struct export_head. */
    uint64_t source;
    enum program_kind program;
    uint64_t ticket;
    /* After an error or EXPORT_WAITS, this static text gives the reason. */
    const char *reason;
};

/* Writes the next bytes, perhaps none, and returns an enum export_step. The export is over after EXPORT_DONE or
 * an error. Errors: REFUSED: the machine cannot save, or its state is suspect; LOST; NOMEM; the machine's. */
[[nodiscard]] int engine_export_read(struct engine *engine, struct export_reader *reader,
                                     uint8_t data[static EXPORT_PIECE_BYTES], size_t *ret_size);

/* Gives up the reader's export, if it is under way. */
void engine_export_end(struct engine *engine, const struct export_reader *reader);

#endif
