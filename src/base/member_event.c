/* SPDX-License-Identifier: MIT */
/* member_event.c -- reports a member's events as data; see member_event.h. */
#include "member_event.h"

#include <stddef.h>

static void event_tap_write(void *context, enum decree_log_level level, const char *event,
                            const char *details)
{
    const struct event_tap *tap = context;
    const struct logger *inner = tap->inner;

    if (level >= DECREE_LOG_WARN)
        tap->on_warning(tap->context, event, details);
    if (inner != NULL && level >= inner->level)
        inner->write(inner->context, level, event, details);
}

void event_tap_init(struct event_tap *tap)
{
    tap->logger = (struct logger){tap, DECREE_LOG_WARN, event_tap_write};
    if (tap->inner != NULL && tap->inner->level < DECREE_LOG_WARN)
        tap->logger.level = tap->inner->level;
}

void member_event_tell(const struct logger *logger, const struct member_event *event)
{
    const struct event_tap *tap;

    if (logger == NULL || logger->write != event_tap_write)
        return;
    tap = logger->context;
    tap->on_event(tap->context, event);
}
