/* SPDX-License-Identifier: MIT */
/* findings_log.c -- reports what the member's log knows. A warning that the member keeps logging is
 * a finding, with its hint as the advice. One that came once, or has ended, is a note for a minute.
 */
#include <stdio.h>

#include "insight_inside.h"
#include "log_details.h"

/* Returns the public id of the peer that a line is about, or 0. The host logs its name, and a
 * transport its number. */
static uint64_t logged_peer_id(const struct findings *findings, const char *details)
{
    struct backend *backend = findings->insight->services->backend;
    struct log_detail peer = log_detail_find(details, "peer");
    struct shown name = shown_bytes(peer.value, peer.value_size);
    const struct roster *roster = peer.has_value ? backend->ops->roster(backend) : NULL;
    bool is_name = log_detail_find(details, "node").has_value;
    char id[16];

    for (uint32_t i = 0; roster != NULL && i < roster->count; i++) {
        (void)snprintf(id, sizeof(id), "%u", (unsigned)roster->members[i].id);
        if (strcmp(is_name ? roster->members[i].contact.name : id, name.text) == 0)
            return roster->members[i].public_id;
    }
    return 0;
}

/* Returns the name of that peer, or an empty text. */
static struct shown logged_peer(const struct findings *findings, const char *details)
{
    struct log_detail peer = log_detail_find(details, "peer");
    uint64_t id = logged_peer_id(findings, details);

    if (log_detail_find(details, "node").has_value)
        return shown_bytes(peer.value, peer.value_size);
    return id != 0
               ? insight_member_name(findings->insight->services->backend, id, findings->audience)
               : shown_text("");
}

/* Writes a line's peer and reason, and then its other details in brackets. */
static void describe_line(const struct findings *findings, const char *details, char *text,
                          size_t size)
{
    struct log_detail reason = log_detail_find(details, "reason"), detail;
    struct shown peer = logged_peer(findings, details);
    char rest[FINDING_TEXT_BYTES / 2] = "";

    while ((details = log_detail_next(details, &detail)) != NULL) {
        size_t used = strlen(rest);

        if (!log_detail_is(&detail, "reason") && !log_detail_is(&detail, "hint") &&
            !log_detail_is(&detail, "node") && !log_detail_is(&detail, "peer") &&
            !log_detail_is(&detail, "suppressed"))
            (void)snprintf(rest + used, sizeof(rest) - used, "%s%.*s", used == 0 ? " (" : " ",
                           (int)(details - detail.key), detail.key);
    }
    (void)snprintf(text, size, "%s%s%s%.*s%s%s", peer.text[0] != '\0' ? " about " : "", peer.text,
                   reason.has_value ? ": " : "", (int)reason.value_size, reason.value, rest,
                   rest[0] != '\0' ? ")" : "");
}

/* A line may name clients and keys, so its details need root. Users may read those about peers,
 * because root is only a user while the quorum is missing. */
static bool may_read_line(enum audience audience, const char *details)
{
    return audience == AUDIENCE_ROOT ||
           (audience == AUDIENCE_USER &&
            (strncmp(details, "side=peer ", strlen("side=peer ")) == 0 ||
             (log_detail_find(details, "peer").has_value &&
              !log_detail_find(details, "key").has_value)));
}

static void find_in_warning(struct findings *findings, const struct recent_warning *warning,
                            char advice[FINDING_HINT_BYTES])
{
    const struct insight *insight = findings->insight;
    struct log_detail hint = log_detail_find(warning->details, "hint");
    bool lasts = recent_warning_lasts(warning, insight->meter.now_ms);
    char text[2 * FINDING_TEXT_BYTES] = "The member's log has more.";

    /* The remarks of a start would follow each clean restart. */
    if (warning->last_ms <= insight->first_reading_ms || findings_are_logged(warning->event))
        return;
    if (hint.has_value && findings->audience != AUDIENCE_STRANGER)
        (void)snprintf(text, sizeof(text), "Hint: %.*s.", (int)hint.value_size, hint.value);
    shown_copy(advice, FINDING_HINT_BYTES, text);
    text[0] = '\0';
    if (may_read_line(findings->audience, warning->details))
        describe_line(findings, warning->details, text, sizeof(text));
    findings_add(findings,
                 &(struct finding){"logged", advice, lasts ? SEVERITY_WARNING : SEVERITY_NOTICE,
                                   insight->services->backend->member_id, warning->identity,
                                   .since_ms = warning->first_ms,
                                   .peer_id = logged_peer_id(findings, warning->details)},
                 "%s %s %s%s.", findings->self.text, lasts ? "keeps logging" : "has lately logged",
                 warning->event, text);
}

void findings_of_log(struct findings *findings)
{
    const struct recent_warnings *warnings = &insight_lock(findings->insight)->warnings;

    for (size_t i = 0; i < RECENT_WARNINGS_MAX; i++)
        if (warnings->all[i].event[0] != '\0')
            find_in_warning(findings, &warnings->all[i], findings->hints[i]);
    insight_unlock(findings->insight);
}
