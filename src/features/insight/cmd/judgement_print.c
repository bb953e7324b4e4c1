/* SPDX-License-Identifier: MIT */
/* judgement_print.c -- see judgement_print.h. */
#include "judgement_print.h"

#include <stdlib.h>
#include <time.h>

#include "advice.h"

/* This is the width of the column with the severity. */
#define INDENT 10

struct shown shown_date(uint64_t at_ms)
{
    time_t seconds = (time_t)(at_ms / 1000);
    struct shown date = {""};
    struct tm parts;

    if (gmtime_r(&seconds, &parts) != NULL)
        (void)strftime(date.text, sizeof(date.text), "%Y-%m-%d %H:%M:%S", &parts);
    return date;
}

void paragraph_print(FILE *stream, const char *label, const char *sentence, size_t width)
{
    size_t indent = label != NULL ? INDENT : 0;
    size_t room = width > 2 * INDENT ? width - indent : SIZE_MAX;
    char clean[SENTENCE_BYTES];
    char *aimed;
    const char *text;

    shown_copy(clean, sizeof(clean), sentence);
    aimed = advice_aimed(clean);
    text = aimed != nullptr ? aimed : "out of memory";
    do {
        size_t size = strlen(text);

        if (size > room) {
            size = room;
            while (size > 0 && text[size] != ' ')
                size--;
            size = size > 0 ? size : strcspn(text, " ");
        }
        fprintf(stream, "%-*s%.*s\n", (int)indent, label != NULL ? label : "", (int)size, text);
        text += size + strspn(text + size, " ");
        label = "";
    } while (*text != '\0');
    free(aimed);
}

const char *judgement_absence(const struct judgement *judgement, size_t place)
{
    const char *state = judgement_state(judgement, (uint32_t)place);

    if (strcmp(state, "down") == 0)
        return "down";
    return strcmp(state, "cut_off") == 0 ? "cut off" : "not heard";
}

void judgement_print_margin(const struct judgement *judgement, FILE *stream, size_t width)
{
    if (judgement->best != NULL)
        paragraph_print(stream, NULL, judgement->text, width);
    if (judgement->assumption[0] != '\0')
        paragraph_print(stream, NULL, judgement->assumption, width);
}

void judgement_print_findings(const struct judgement *judgement, FILE *stream,
                              struct findings_style style)
{
    static const char *const LABELS[] = {"note:", "WARNING:", "CRITICAL:"};

    for (size_t i = 0; i < judgement->count; i++) {
        const struct judgement_finding *entry = &judgement->list[i];
        char text[SENTENCE_BYTES];

        if (judgement_gravity(entry) == 0 && !style.has_notices)
            return;
        if (style.limit > 0 && i == style.limit) {
            advice_print(stream, "%*s`decree diagnose` has %zu more.\n", INDENT, "",
                         judgement->count - i);
            return;
        }
        if (entry->age_ms >= 1000)
            (void)snprintf(text, sizeof(text), "%.1000s Since %.19s UTC, for %.16s.", entry->text,
                           shown_date(entry->since_at_ms).text,
                           shown_time(entry->age_ms * 1000).text);
        paragraph_print(stream, LABELS[judgement_gravity(entry)],
                        entry->age_ms >= 1000 ? text : entry->text, style.width);
        if (strcmp(entry->kind, "certificate") == 0 && strchr(entry->seen_by, ',') != NULL) {
            (void)snprintf(text, sizeof(text), "The members that have it are %s.", entry->seen_by);
            paragraph_print(stream, "", text, style.width);
        }
        if (style.has_advice && entry->advice[0] != '\0')
            paragraph_print(stream, "", entry->advice, style.width);
    }
}

void status_poll_print_errors(const struct status_poll *status_poll, FILE *stream, size_t width)
{
    for (size_t i = 0; i < status_poll->count; i++) {
        const struct polled_member *member = &status_poll->members[i];
        char text[SENTENCE_BYTES];

        if (status_poll_error(member) == NULL)
            continue;
        (void)snprintf(text, sizeof(text), "No answer from %s at %s: %.600s",
                       member->id != 0 ? member->name.text : "the endpoint",
                       shown_text(member->url).text, status_poll_error(member));
        paragraph_print(stream, NULL, text, width);
    }
}

void judgement_put_json(struct json_writer *json, const struct judgement *judgement)
{
    const Decree__V1__Quorum *quorum = judgement->best->quorum;
    char text[2 * JUDGEMENT_TEXT_BYTES];

    (void)snprintf(text, sizeof(text), "%s%s%s", judgement->text,
                   judgement->assumption[0] != '\0' ? " " : "", judgement->assumption);
    json_begin_object(json, "quorum");
    json_put_unsigned(json, "voters", quorum->voters);
    json_put_unsigned(json, "running", judgement->margin.running);
    json_put_unsigned(json, "needed", quorum->needed);
    json_put_unsigned(json, "survives", judgement->margin.survives);
    json_put_text(json, "text", text);
    json_end_object(json);
    json_begin_array(json, "findings");
    for (size_t i = 0; i < judgement->count; i++) {
        const struct judgement_finding *entry = &judgement->list[i];

        json_begin_object(json, NULL);
        json_put_text(json, "kind", entry->kind);
        json_put_text(json, "severity", entry->severity);
        json_put_text(json, "text", entry->text);
        json_put_text(json, "advice", entry->advice);
        json_put_text(json, "seen_by", entry->seen_by);
        json_put_unsigned(json, "since_at_ms", entry->since_at_ms);
        json_end_object(json);
    }
    json_end_array(json);
}
