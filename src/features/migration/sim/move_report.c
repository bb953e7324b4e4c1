/* SPDX-License-Identifier: MIT */
/* move_report.c -- the verdict and the trace of a run; see move_world.h. */
#include <inttypes.h>
#include <stdarg.h>

#include "move_world.h"

bool move_expect(struct move_world *world, bool holds, const char *checker, const char *otherwise)
{
    if (!holds)
        verdict_fail(&world->verdict, checker, move_now_ns(world), "%s (phase %s)", otherwise,
                     migration_phase_name(kv_migration(world->decree)));
    return holds;
}

void move_trace(struct move_world *world, enum sim_trace_detail detail, const char *format, ...)
{
    va_list arguments;

    if (world->detail < detail || world->verdict.failed)
        return;
    (void)fprintf(world->trace, "%8" PRIu64 " ms  %-9s  ", world->now_ms,
                  migration_phase_name(kv_migration(world->decree)));
    va_start(arguments, format);
    (void)vfprintf(world->trace, format, arguments);
    va_end(arguments);
    (void)fputc('\n', world->trace);
}
