/* SPDX-License-Identifier: MIT */
/* event_sentences.c -- see event_sentences.h. */
#include "event_sentences.h"

#include <inttypes.h>
#include <stdio.h>

#include <decree/version.h>

#define INFO DECREE_LOG_INFO
#define WARN DECREE_LOG_WARN
#define FAULT DECREE_LOG_ERROR

/* The sentence for each kind of event. In the subject and the text, $n, $p, $t and $# stand for
 * the event's node, peer, text and number. Each kind has the same name as its line in the log.
 * Events that clients can cause are left out. */
static const struct event_log_news SENTENCES[MEMBER_EVENT_KINDS] = {
    [MEMBER_STARTED] = {INFO, "started", "",
                        "$n has started, with decree " DECREE_VERSION_STRING "."},
    [MEMBER_LEADER_CHANGED] = {INFO, "leader_changed", "$p", "$p leads, in round $#."},
    [MEMBER_RESIGNED] = {WARN, "resigned", "", "$n has given up the lead: $t."},
    [MEMBER_VOTERS_CHANGING] = {INFO, "members", "",
                                "Configuration $# is changing; the voters are $t."},
    [MEMBER_VOTERS_SETTLED] = {INFO, "members", "",
                               "Configuration $# is settled; the voters are $t."},
    [MEMBER_REMOVED] = {WARN, "removed", "", "$t."},
    [MEMBER_RECOVERED] = {WARN, "recovered", "", "$n was recovered as a new cluster."},
    [MEMBER_CHECKPOINT_BEGUN] = {INFO, "checkpoint_begun", "",
                                 "$n is far behind, and fetches the state from $p."},
    [MEMBER_CHECKPOINT_RECEIVED] = {INFO, "checkpoint_received", "",
                                    "$n has loaded the state from $p."},
    [MEMBER_CHECKPOINT_REFUSED] = {WARN, "checkpoint_refused", "",
                                   "$n has refused the state from $p: $t."},
    [MEMBER_CHECKPOINT_FAILED] = {WARN, "checkpoint_failed", "", "A checkpoint has failed: $t."},
    [MEMBER_JOURNAL_STUCK] = {FAULT, "journal_stuck", "", "The journal cannot be written: $t."},
    [MEMBER_JOURNAL_UNSTUCK] = {WARN, "journal_unstuck", "", "The journal can be written again."},
    [MEMBER_JOURNAL_HELD_UP] = {WARN, "journal_held_up", "",
                                "A write of the journal has held the member up for $# ms."},
    [MEMBER_MEMORY_FULL] = {WARN, "memory_full", "", "The memory is full: $t."},
    [MEMBER_MEMORY_FREE] = {INFO, "memory_free", "", "The memory has room again."},
    [MEMBER_DATA_DAMAGED] = {WARN, "data_damaged", "", "The data of $n are damaged: $t."},
    [MEMBER_DATA_UNREADABLE] = {WARN, "data_unreadable", "", "The disk of $n fails: $t."},
    [MEMBER_STATE_DAMAGED] = {FAULT, "state_damaged", "", "$t."},
    [MEMBER_DIVERGED] = {FAULT, "diverged", "", "$t."},
    [MEMBER_FOLDER_REFUSED] = {FAULT, "folder_refused", "", "$t."},
    [MEMBER_REPAIR_BEGUN] = {WARN, "repair_begun", "", "$n repairs its data."},
    [MEMBER_REPAIR_WAITS] = {WARN, "repair_waits", "$p", "The repair of $n waits for $p."},
    [MEMBER_REPAIR_FAILS] = {FAULT, "repair_fails", "", "$n: $t."},
    [MEMBER_REPAIRED] = {INFO, "repaired", "", "$n is repaired, $t."},
    [MEMBER_VERSIONS_LOST] = {FAULT, "register_versions_lost", "",
                              "Versions of registers are lost: $#."},
    [MEMBER_PEER_DIVERGED] = {WARN, "peer_diverged", "$p",
                              "$p differs from the majority at slot $#."},
    [MEMBER_PEER_EMPTIED] = {WARN, "peer_emptied", "$p", "$p has returned without its data."},
    [MEMBER_PEER_FOREIGN] = {WARN, "peer_foreign", "$p", "$p has the data of another cluster."},
    [MEMBER_DISPUTE] = {FAULT, "members_differ", "$p", "$n and $p differ at slot $#."},
    [MEMBER_DISPUTE_ENDED] = {WARN, "difference_gone", "", "The members agree again."},
    [MEMBER_MIGRATION] = {INFO, "migration", "$t", "The migration is in the phase $t."},
    [MEMBER_ROOT_PASSWORD_RESET] = {WARN, "root_password_reset", "",
                                    "The password of root was reset."},
};

static const struct event_log_news STARTED_AFTER_A_CRASH = {
    WARN, "started", "",
    "$n has started, with decree " DECREE_VERSION_STRING
    ". Its last run ended without a stop: by a kill, a crash or a power cut."};

static void sentence_fill(const char *pattern, const struct member_event *event,
                          char ret_text[EVENT_LOG_TEXT_BYTES])
{
    char number[24];
    size_t used = 0;

    (void)snprintf(number, sizeof(number), "%" PRIu64, event->number);
    for (; *pattern != '\0' && used + 1 < EVENT_LOG_TEXT_BYTES; pattern++) {
        const char *field;

        if (*pattern != '$') {
            ret_text[used++] = *pattern;
            continue;
        }
        pattern++;
        field = *pattern == 'n'   ? event->node
                : *pattern == 'p' ? event->peer
                : *pattern == 't' ? event->text
                                  : number;
        assert(field != NULL);
        while (*field != '\0' && used + 1 < EVENT_LOG_TEXT_BYTES)
            ret_text[used++] = *field++;
    }
    ret_text[used] = '\0';
}

/* Returns true if the history already names this leader, so that no new event is needed. A
 * member that has stalled or missed some heartbeats finds the same leader again. That is worth
 * an event only if the history shows a loss of the leader, or a start, in between. */
static bool event_log_knows_leader(const struct event_log *event_log, const char *text)
{
    const struct event_log_entry *known = event_log_latest(event_log, "leader_changed");

    return known != NULL && strcmp(known->text, text) == 0 &&
           !event_log_is_open(event_log, "leader_lost", "leader_changed") &&
           !event_log_is_open(event_log, "started", "leader_changed");
}

void event_log_tell(struct event_log *event_log, uint64_t at_ms, const struct member_event *event)
{
    const struct event_log_news *sentence = &SENTENCES[event->kind];
    char subject[EVENT_LOG_TEXT_BYTES], text[EVENT_LOG_TEXT_BYTES];

    if (event->kind == MEMBER_LINK_DOWN) {
        event_log->link_breaks[event->number % ROSTER_SEATS]++;
        return;
    }
    if (event->kind == MEMBER_LINK_REPLACED) {
        event_log->link_replacements[event->number % ROSTER_SEATS]++;
        return;
    }
    if (event->kind == MEMBER_STARTED && event_log->has_crashed) {
        sentence = &STARTED_AFTER_A_CRASH;
        event_log->has_crashed = false;
    }
    sentence_fill(sentence->subject, event, subject);
    sentence_fill(sentence->text, event, text);
    if (event->kind != MEMBER_LEADER_CHANGED || !event_log_knows_leader(event_log, text))
        event_log_add(event_log, at_ms,
                      &(struct event_log_news){sentence->level, sentence->kind, subject, text});
}
