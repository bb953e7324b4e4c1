/* SPDX-License-Identifier: MIT */
/* member_event.c -- reports a member's events as data; see member_event.h. */
#include "member_event.h"

#include <stddef.h>

static void event_tap_write(void *context, enum decree_log_level level, const char *event,
                            const char *details)
{
    const struct logger *inner = ((const struct event_tap *)context)->inner;

    if (inner != NULL)
        inner->write(inner->context, level, event, details);
}

void event_tap_init(struct event_tap *tap)
{
    tap->logger = (struct logger){tap, tap->inner != NULL ? tap->inner->level : DECREE_LOG_ERROR,
                                  event_tap_write};
}

void member_event_tell(const struct logger *logger, const struct member_event *event)
{
    const struct event_tap *tap;

    if (logger == NULL || logger->write != event_tap_write)
        return;
    tap = logger->context;
    tap->on_event(tap->context, event);
}
