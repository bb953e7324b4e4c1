/* SPDX-License-Identifier: MIT */
/* merged_findings.c -- see merged_findings.h. */
#include "merged_findings.h"

#include <inttypes.h>
#include <time.h>

#include "message_json.h"

#define INDENT 10 /* the width of the severity */

const char *diagnosis_name(const Decree__V1__Diagnosis *diagnosis, uint64_t id)
{
    for (size_t i = 0; i < diagnosis->n_members; i++)
        if (diagnosis->members[i]->id == id)
            return diagnosis->members[i]->name;
    return "";
}

struct shown shown_date(uint64_t at_ms)
{
    time_t seconds = (time_t)(at_ms / 1000);
    struct shown date = {""};
    struct tm parts;

    if (gmtime_r(&seconds, &parts) != NULL)
        (void)strftime(date.text, sizeof(date.text), "%Y-%m-%d %H:%M:%S", &parts);
    return date;
}

void names_append(char names[SHOWN_BYTES], const char *name)
{
    size_t used = strlen(names);

    if (used > 0 && used + 2 < SHOWN_BYTES)
        names[used++] = ',';
    shown_copy(names + used, SHOWN_BYTES - used, name);
}

/* ---- merging ---- */

static int gravity(const Decree__V1__Finding *finding)
{
    if (strcmp(finding->severity, "critical") == 0)
        return 2;
    return strcmp(finding->severity, "warning") == 0;
}

static bool is_better_view(const Decree__V1__Diagnosis *view, const Decree__V1__Diagnosis *other)
{
    if (other == NULL || view->quorum->running != other->quorum->running)
        return other == NULL || view->quorum->running > other->quorum->running;
    return view->leader_id == view->member_id;
}

static void merge_finding(struct merged_findings *merged, const Decree__V1__Diagnosis *diagnosis,
                          const Decree__V1__Finding *finding)
{
    uint64_t age_ms = finding->since_at_ms != 0 && finding->since_at_ms <= diagnosis->now_at_ms
                          ? diagnosis->now_at_ms - finding->since_at_ms + 1
                          : 0;
    struct merged_finding entry = {.finding = finding};
    size_t at = 0;

    while (at < merged->count && strcmp(merged->list[at].finding->key, finding->key) != 0)
        at++;
    if (at < merged->count)
        entry = merged->list[at];
    else if (merged->count < MERGED_FINDINGS_MAX)
        merged->count++;
    else if (gravity(merged->list[--at].finding) >= gravity(finding))
        return;
    if (gravity(finding) > gravity(entry.finding))
        entry.finding = finding;
    if (age_ms > entry.age_ms) {
        entry.age_ms = age_ms;
        entry.since_at_ms = finding->since_at_ms;
    }
    names_append(entry.seen_by, diagnosis_name(diagnosis, diagnosis->member_id));
    for (; at > 0 && gravity(merged->list[at - 1].finding) < gravity(entry.finding); at--)
        merged->list[at] = merged->list[at - 1];
    merged->list[at] = entry;
}

void merged_findings_add(struct merged_findings *merged, const Decree__V1__Diagnosis *diagnosis)
{
    if (is_better_view(diagnosis, merged->best))
        merged->best = diagnosis;
    for (size_t i = 0; i < diagnosis->n_findings; i++) {
        merge_finding(merged, diagnosis, diagnosis->findings[i]);
        if (strcmp(diagnosis->findings[i]->kind, "disk_full") == 0 &&
            merged->full_count < SURVEY_MEMBERS_MAX)
            merged->full_ids[merged->full_count++] = diagnosis->member_id;
    }
}

void merged_findings_of(struct merged_findings *ret_merged, const struct survey *survey)
{
    ret_merged->best = NULL;
    ret_merged->count = 0;
    ret_merged->full_count = 0;
    for (size_t i = 0; i < survey->count; i++)
        if (survey->members[i].diagnosis != NULL)
            merged_findings_add(ret_merged, survey->members[i].diagnosis);
}

bool merged_findings_are_grave(const struct merged_findings *merged)
{
    return merged->count > 0 && gravity(merged->list[0].finding) > 0;
}

/* ---- the margin ---- */

struct margin {
    uint32_t running, survives;
    char text[SENTENCE_BYTES];
};

static bool has_full_disk(const struct merged_findings *merged, uint64_t id)
{
    for (size_t i = 0; i < merged->full_count; i++)
        if (merged->full_ids[i] == id)
            return true;
    return false;
}

/* A member hears its peers, but only they know that their disks are full. */
static struct margin margin_of(const struct merged_findings *merged)
{
    const Decree__V1__Diagnosis *best = merged->best;
    const Decree__V1__Quorum *quorum = best->quorum;
    struct margin margin = {quorum->running, quorum->survives, ""};
    char outlook[64] = "the cluster takes no writes";

    for (size_t i = 0; i < best->n_members && margin.running > 0; i++)
        if (best->members[i]->is_counted && has_full_disk(merged, best->members[i]->id))
            margin.running--;
    if (margin.running == quorum->running) {
        shown_copy(margin.text, sizeof(margin.text), quorum->text);
        return margin;
    }
    margin.survives = margin.running > quorum->needed ? margin.running - quorum->needed : 0;
    if (margin.survives > 0)
        (void)snprintf(outlook, sizeof(outlook), "the cluster survives %u more failure%s",
                       margin.survives, margin.survives > 1 ? "s" : "");
    else if (margin.running == quorum->needed)
        (void)snprintf(outlook, sizeof(outlook), "one more failure stops the cluster");
    (void)snprintf(margin.text, sizeof(margin.text),
                   "%u of %u voters run and have space on their disks: %s.", margin.running,
                   quorum->voters, outlook);
    return margin;
}

/* ---- printing ---- */

static void print_paragraph(FILE *stream, const char *label, const char *sentence, size_t width)
{
    size_t room = width > 2 * INDENT ? width - INDENT : SIZE_MAX;
    char clean[SENTENCE_BYTES];
    const char *text = clean;

    shown_copy(clean, sizeof(clean), sentence);
    do {
        size_t size = strlen(text);

        if (size > room) {
            size = room;
            while (size > 0 && text[size] != ' ')
                size--;
            size = size > 0 ? size : strcspn(text, " ");
        }
        fprintf(stream, "%-*s%.*s\n", INDENT, label, (int)size, text);
        text += size + strspn(text + size, " ");
        label = "";
    } while (*text != '\0');
}

void merged_findings_print_quorum(const struct merged_findings *merged, FILE *stream)
{
    if (merged->best != NULL)
        fprintf(stream, "%s\n", margin_of(merged).text);
}

void merged_findings_print(const struct merged_findings *merged, FILE *stream,
                           struct findings_style style)
{
    static const char *const LABELS[] = {"note:", "WARNING:", "CRITICAL:"};

    for (size_t i = 0; i < merged->count; i++) {
        const struct merged_finding *entry = &merged->list[i];
        char text[SENTENCE_BYTES];

        if (gravity(entry->finding) == 0 && !style.has_notices)
            return;
        if (style.limit > 0 && i == style.limit) {
            fprintf(stream, "%*s`decree diagnose` has %zu more.\n", INDENT, "", merged->count - i);
            return;
        }
        if (entry->age_ms >= 1000)
            (void)snprintf(text, sizeof(text), "%.1000s Since %.19s UTC, for %.16s.",
                           entry->finding->text, shown_date(entry->since_at_ms).text,
                           shown_time(entry->age_ms * 1000).text);
        print_paragraph(stream, LABELS[gravity(entry->finding)],
                        entry->age_ms >= 1000 ? text : entry->finding->text, style.width);
        if (style.has_advice && entry->finding->advice[0] != '\0')
            print_paragraph(stream, "", entry->finding->advice, style.width);
    }
}

void merged_findings_print_json(const struct merged_findings *merged)
{
    const Decree__V1__Quorum *quorum = merged->best->quorum;
    struct margin margin = margin_of(merged);

    printf("\"quorum\":{\"voters\":%u,\"running\":%u,\"needed\":%u,\"survives\":%u,\"text\":",
           quorum->voters, margin.running, quorum->needed, margin.survives);
    string_json_print(stdout, margin.text);
    printf("},\"findings\":[");
    for (size_t i = 0; i < merged->count; i++) {
        const struct merged_finding *entry = &merged->list[i];
        const char *const fields[][2] = {{"kind", entry->finding->kind},
                                         {"severity", entry->finding->severity},
                                         {"text", entry->finding->text},
                                         {"advice", entry->finding->advice},
                                         {"seen_by", entry->seen_by}};

        printf("%s{", i > 0 ? "," : "");
        for (size_t j = 0; j < sizeof(fields) / sizeof(fields[0]); j++) {
            printf("\"%s\":", fields[j][0]);
            string_json_print(stdout, fields[j][1]);
            putchar(',');
        }
        printf("\"since_at_ms\":%" PRIu64 "}", entry->since_at_ms);
    }
    putchar(']');
}
