/* SPDX-License-Identifier: MIT */
/* chronicle_events.h -- turns a member's events into sentences, and adds them to the history that
 * `decree events` shows (chronicle.h). */
#ifndef DECREE_ETCD_CHRONICLE_EVENTS_H
#define DECREE_ETCD_CHRONICLE_EVENTS_H

#include "chronicle.h"
#include "member_event.h"

void chronicle_tell(struct chronicle *chronicle, uint64_t at_ms, const struct member_event *event);

#endif
