/* SPDX-License-Identifier: MIT */
/* event_sentences.h -- turns a member's events into sentences, and adds them to the history that
 * `decree events` shows (event_log.h). */
#ifndef DECREE_INSIGHT_EVENT_SENTENCES_H
#define DECREE_INSIGHT_EVENT_SENTENCES_H

#include "event_log.h"
#include "member_event.h"

void event_log_tell(struct event_log *event_log, uint64_t at_ms, const struct member_event *event);

#endif
