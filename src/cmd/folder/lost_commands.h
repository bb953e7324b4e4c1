/* SPDX-License-Identifier: MIT */
/* lost_commands.h -- logs the event write_lost for each command that a damaged journal lacks.
 *
 * Each log line has the revision that the store had before the command. If the damaged bytes of
 * the command can still be read, the line also has its keys or its kind. The damage may have
 * changed the kind too, so any lost command may have been an alarm or a change of rights.
 */
#ifndef DECREE_CMD_LOST_COMMANDS_H
#define DECREE_CMD_LOST_COMMANDS_H

#include "folder_remains.h"
#include "logger.h"

struct lost_commands { /* both pointers are borrowed */
    const struct folder_remains *remains;
    const struct logger *logger;
    decree_slot next; /* the next slot to check; the caller sets the first */
};

/* Logs a lost command for each slot before `end` that has no undamaged vote. Returns true if there
 * were any. */
bool lost_commands_log_before(struct lost_commands *lost, decree_slot end, int64_t revision);

/* Logs a lost command for each remaining slot that has no undamaged vote. It warns if later
 * commands may be gone without a trace. */
void lost_commands_log_rest(struct lost_commands *lost, int64_t revision);

#endif
