/* SPDX-License-Identifier: MIT */
/* contrasts.c -- see contrasts.h. */
#include "contrasts.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "arithmetic.h"
#include "shown.h"

#define CLOCKS_APART_MS 1000u
#define SETTINGS_COMPARED_MAX 32u
/* A backup may need this long to move to another member. */
#define BACKUP_MOVES_MS 15000u
/* After this time, the backup was probably ended on purpose. */
#define BACKUP_MISSED_MS 86400000u

const Decree__V1__MemberView *diagnosis_view(const Decree__V1__Diagnosis *diagnosis, uint64_t id)
{
    for (size_t i = 0; i < diagnosis->n_members; i++)
        if (diagnosis->members[i]->id == id)
            return diagnosis->members[i];
    return NULL;
}

const char *diagnosis_own_name(const Decree__V1__Diagnosis *diagnosis)
{
    const Decree__V1__MemberView *own = diagnosis_view(diagnosis, diagnosis->member_id);

    return own != NULL ? own->name : "";
}

static struct contrast *contrast_begin(struct contrasts *contrasts, const struct contrast *head)
{
    struct contrast *contrast = &contrasts->list[contrasts->count++];

    *contrast = *head;
    contrast->severity = "warning";
    (void)snprintf(contrast->key, sizeof(contrast->key), "%s-%zu", head->kind, contrasts->count);
    return contrast;
}

__attribute__((format(printf, 2, 3))) static void contrast_say(struct contrast *contrast,
                                                               const char *format, ...)
{
    size_t used = strlen(contrast->text);
    char text[2 * sizeof(contrast->text)];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    shown_copy(contrast->text + used, sizeof(contrast->text) - used, text);
}

/* ---- clusters ---- */

static bool diagnosis_hears(const Decree__V1__Diagnosis *diagnosis, uint64_t id)
{
    const Decree__V1__MemberView *view = diagnosis_view(diagnosis, id);

    return view != NULL && view->is_heard;
}

static bool diagnosis_has_quorum(const Decree__V1__Diagnosis *diagnosis)
{
    return diagnosis->quorum->running >= diagnosis->quorum->needed;
}

/* Without identities, only the ids are left. Founders that hear each other may not have agreed on
 * these yet. */
bool diagnosis_is_foreign(const Decree__V1__Diagnosis *other, const Decree__V1__Diagnosis *best)
{
    if (other->identity != 0 && best->identity != 0)
        return other->identity != best->identity;
    return other->cluster_id != best->cluster_id && !diagnosis_hears(best, other->member_id);
}

void contrasts_add_foreign(struct contrasts *contrasts, const Decree__V1__Diagnosis *other,
                           const Decree__V1__Diagnosis *best)
{
    const Decree__V1__MemberView *own = diagnosis_view(other, other->member_id);
    struct contrast *contrast;

    if (contrasts->count == CONTRASTS_MAX)
        return;
    contrast = contrast_begin(
        contrasts,
        &(struct contrast){
            .kind = "other_cluster",
            .advice = "If the endpoints are right, see which side has your data, and compare the "
                      "--cluster, --cluster-token and --data of both."});
    contrast->severity = "critical";
    contrast_say(contrast, "%s runs, but belongs to another cluster than %s.%s",
                 diagnosis_own_name(other), diagnosis_own_name(best),
                 diagnosis_has_quorum(other) ? " Writes through it go to another store." : "");
    if (own != NULL && own->n_client_urls > 0)
        contrast_say(contrast, " It advertises %s.", own->client_urls[0]);
}

/* ---- clocks ---- */

/* Returns how far one clock is ahead of the other at least. A member has read its clock between the
 * tool's question and the answer, so a slow answer never looks like a wrong clock. */
static uint64_t clock_lead_ms(const Decree__V1__Diagnosis *one, const Decree__V1__Diagnosis *other)
{
    uint64_t own = one->now_at_ms + other->asked_ms, others = other->now_at_ms + one->answered_ms;

    return one->answered_ms != 0 && other->answered_ms != 0 && own > others ? own - others : 0;
}

static uint64_t clocks_apart_ms(const Decree__V1__Diagnosis *a, const Decree__V1__Diagnosis *b)
{
    return max_u64(clock_lead_ms(a, b), clock_lead_ms(b, a));
}

/* Names the clock that differs from the most others. Of two clocks, either may be the wrong one. */
static void contrast_clocks(struct contrasts *contrasts, const Decree__V1__Diagnosis *const *all,
                            size_t count)
{
    size_t odd = 0, most = 0, said = 0;
    struct contrast *contrast;

    for (size_t i = 0; i < count; i++) {
        size_t differing = 0;

        for (size_t j = 0; j < count; j++)
            differing += clocks_apart_ms(all[i], all[j]) >= CLOCKS_APART_MS;
        if (differing >= most) {
            most = differing;
            odd = i;
        }
    }
    if (most == 0)
        return;
    contrast = contrast_begin(
        contrasts,
        &(struct contrast){
            .kind = "clocks_differ",
            .advice = "Synchronize the clocks, for example with NTP. Tokens, certificates and "
                      "the times of events depend on them, but writes do not."});
    for (size_t i = 0; i < count; i++)
        if (clocks_apart_ms(all[odd], all[i]) >= CLOCKS_APART_MS)
            contrast_say(contrast,
                         said++ == 0 ? "The clocks of %s and %s differ by about %s"
                                     : ", and those of %s and %s by %s",
                         diagnosis_own_name(all[odd]), diagnosis_own_name(all[i]),
                         shown_time(clocks_apart_ms(all[odd], all[i]) * 1000).text);
    contrast_say(contrast, ".");
}

/* ---- settings ---- */

bool setting_names_ca(const char *flag)
{
    return strstr(flag, "trusted-ca-file") != NULL;
}

/* Returns the member's value of a flag, or NULL if it has not told one. */
static const char *told_value(const Decree__V1__Diagnosis *diagnosis, const char *flag)
{
    for (size_t i = 0; i < diagnosis->n_settings && i < SETTINGS_COMPARED_MAX; i++)
        if (strcmp(diagnosis->settings[i]->flag, flag) == 0)
            return diagnosis->settings[i]->value;
    return NULL;
}

static void contrast_setting(struct contrasts *contrasts, const Decree__V1__Diagnosis *const *all,
                             size_t count, const Decree__V1__MemberSetting *setting)
{
    static const struct contrast OF_SETTINGS = {
        .kind = "settings_differ",
        .advice = "Give all members the same value, and restart them one by one."};
    static const struct contrast OF_CAS = {
        .kind = "old_ca",
        .advice = "Before a certificate of a new CA is used, each member must trust that CA."};
    struct contrast *contrast;
    bool differs = false;

    for (size_t i = 0; i < count && !differs; i++) {
        const char *value = told_value(all[i], setting->flag);

        differs = value != NULL && strcmp(value, setting->value) != 0;
    }
    if (!differs || contrasts->count == CONTRASTS_MAX)
        return;
    contrast = contrast_begin(contrasts, setting_names_ca(setting->flag) ? &OF_CAS : &OF_SETTINGS);
    if (setting_names_ca(setting->flag))
        contrast->severity = "notice";
    contrast_say(contrast, "The %s --%s differs between the members",
                 setting_names_ca(setting->flag) ? "newest CA in" : "setting", setting->flag);
    for (size_t i = 0, said = 0; i < count; i++) {
        const char *value = told_value(all[i], setting->flag);

        if (value != NULL)
            contrast_say(contrast, "%s %s has %s", said++ == 0 ? ":" : ",",
                         diagnosis_own_name(all[i]),
                         value[0] == '\0' && setting_names_ca(setting->flag) ? "none" : value);
    }
    contrast_say(contrast, ".");
}

/* ---- the backup ---- */

static void contrast_backups(struct contrasts *contrasts, const Decree__V1__Diagnosis *const *all,
                             size_t count)
{
    uint64_t age_ms = UINT64_MAX;
    struct contrast *contrast;

    for (size_t i = 0; i < count; i++) {
        /* The backup may follow a member that does not tell, or was at one that has just restarted. */
        if (all[i]->n_settings == 0 || all[i]->now_at_ms - all[i]->started_at_ms < BACKUP_MOVES_MS)
            return;
        if (all[i]->backup_at_ms != 0)
            age_ms = min_u64(age_ms,
                             all[i]->now_at_ms - min_u64(all[i]->backup_at_ms, all[i]->now_at_ms));
    }
    if (age_ms == UINT64_MAX || age_ms < BACKUP_MOVES_MS)
        return;
    contrast = contrast_begin(
        contrasts, &(struct contrast){
                       .kind = "backup_stopped",
                       .advice = "Check that `decree backup --follow` runs, and read its output."});
    if (age_ms > BACKUP_MISSED_MS)
        contrast->severity = "notice";
    contrast_say(
        contrast,
        "The backup has stopped or is behind: no running member has seen it up to date for %s.",
        shown_time(age_ms * 1000).text);
}

void contrasts_of(const Decree__V1__Diagnosis *const *all, size_t count, bool is_complete,
                  struct contrasts *ret_contrasts)
{
    size_t first = 0;

    ret_contrasts->count = 0;
    contrast_clocks(ret_contrasts, all, count);
    if (is_complete)
        contrast_backups(ret_contrasts, all, count);
    while (first < count && all[first]->n_settings == 0)
        first++;
    for (size_t i = 0; first < count && i < all[first]->n_settings && i < SETTINGS_COMPARED_MAX;
         i++)
        contrast_setting(ret_contrasts, all, count, all[first]->settings[i]);
}
