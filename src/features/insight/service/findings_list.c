/* SPDX-License-Identifier: MIT */
/* findings_list.c -- keeps findings sorted by severity, and equal ones in the order in which they
 * were added. It also names the members in them.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "insight_inside.h"
#include "publisher.h"

struct shown insight_member_name(struct backend *backend, uint64_t member_id,
                                 enum audience audience)
{
    const struct kv_member *published = publisher_find(backend->ops->kv(backend), member_id);
    const struct roster_member *member = backend_find_member(backend, member_id);
    struct shown name;

    if (audience != AUDIENCE_STRANGER && published != NULL && published->name.size > 0)
        return shown_bytes(published->name.data, published->name.size);
    if (audience != AUDIENCE_STRANGER && member != NULL && member->contact.name[0] != '\0')
        return shown_text(member->contact.name);
    (void)snprintf(name.text, sizeof(name.text), "%" PRIx64, member_id);
    return name;
}

bool findings_are_logged(const char *kind)
{
    static const char *const KINDS[] = {"heavy_client", "key_grows",   "prefix_grows", "quota_near",
                                        "disk_slow",    "disk_stuck",  "link_flaps",   "no_leader",
                                        "alarm",        "disk_near",   "leases",       "calls_fail",
                                        "undecided",    "link_stalls", "disk_full",    "paused"};

    for (size_t i = 0; i < sizeof(KINDS) / sizeof(KINDS[0]); i++)
        if (strcmp(kind, KINDS[i]) == 0)
            return true;
    return false;
}

static uint64_t known_since_ms(const struct insight *insight, const struct finding *finding)
{
    for (size_t i = 0; i < FINDINGS_MAX; i++) {
        const struct known_finding *known = &insight->known[i];

        if (known->kind != NULL && strcmp(known->kind, finding->kind) == 0 &&
            known->subject == finding->subject && known->other == finding->other)
            return known->since_ms;
    }
    return 0;
}

void findings_add(struct findings *findings, const struct finding *head, const char *format, ...)
{
    char text[2 * FINDING_TEXT_BYTES];
    struct finding *finding;
    size_t at = findings->count;
    va_list arguments;

    while (at > 0 && findings->list[at - 1].severity < head->severity)
        at--;
    if (at == FINDINGS_MAX)
        return;
    findings->count += findings->count < FINDINGS_MAX;
    finding = &findings->list[at];
    memmove(finding + 1, finding, (findings->count - 1 - at) * sizeof(*finding));
    *finding = *head;
    if (finding->since_ms == 0)
        finding->since_ms = known_since_ms(findings->insight, finding);
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    shown_copy(finding->text, sizeof(finding->text), text);
}

/* Returns true for the kinds of findings whose age starts anew when they return; see
 * findings_end_episodes(). These are the findings about free space. The kind "trouble" is included,
 * because a member may report its full disk with it. */
static bool has_episodes(const char *kind)
{
    return strcmp(kind, "disk_near") == 0 || strcmp(kind, "disk_low") == 0 ||
           strcmp(kind, "disk_full") == 0 || strcmp(kind, "trouble") == 0;
}

static bool is_listed(const struct findings *findings, const char *kind)
{
    for (size_t i = 0; i < findings->count; i++)
        if (strcmp(findings->list[i].kind, kind) == 0)
            return true;
    return false;
}

void findings_end_episodes(struct insight *insight)
{
    for (size_t i = 0; i < FINDINGS_MAX; i++) {
        struct known_finding *known = &insight->known[i];

        if (known->kind != NULL && has_episodes(known->kind) &&
            !is_listed(&insight->findings, known->kind))
            known->since_ms = 0;
    }
}
