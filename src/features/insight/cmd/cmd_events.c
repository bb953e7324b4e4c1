/* SPDX-License-Identifier: MIT */
/* cmd_events.c -- decree events: merges the events that the members have recorded into one timeline. */
#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include "arithmetic.h"
#include "command_line.h"
#include "insight_command_rows.h"
#include "judgement_print.h"
#include "message_json.h"
#include "output_finish.h"
#include "screen.h"
#include "table.h"

#define LIMIT_DEFAULT 50u
/* Equal events of two members within this time are shown as one. */
#define SAME_EVENT_MS 2000u
#define MINUTE_MS 60000u

enum { KEY_SINCE = 0x100, KEY_EVENT_LIMIT };

struct events_arguments {
    /* This field must be first; see command_line_default(). */
    struct status_poll_settings status_poll;
    uint64_t since_ms; /* 0: not given */
    size_t limit;      /* 0: all */
    bool has_limit, has_figures;
};

struct timeline_entry {
    const Decree__V1__MemberEvent *event;
    const struct polled_member *member;
    size_t order;     /* This breaks the tie when entries with equal times are sorted. */
    uint64_t members; /* a bit for each polled member that has reported this event */
    char seen_by[SHOWN_BYTES];
};

struct timeline {
    struct timeline_entry *entries;
    size_t first, count; /* the entries before first are not shown */
};

static const char events_doc[] =
    "Prints what the members remember, oldest first: leaders, peers that were lost and came back, slow disks, alarms, "
    "repairs, starts and stops. Then it prints what is wrong now, and since when. Each member keeps 384 events across "
    "restarts, and needs no quorum to show them. With authentication on, the command needs root.\v"
    "Examples:\n"
    "  decree events\n"
    "  decree events --since 15m\n"
    "  decree events --figures\n"
    "  decree events --json\n"
    "\n"
    "Times are in UTC, by the clock of each member. If events of one kind come quickly, the last one stands for "
    "several, with their count.\n"
    "\n"
    "Exit status: 0 a member answered; 1 the members refused; 64 wrong command line; 69 no member answered.";

static const struct argp_option events_options[] = {
    {"since", KEY_SINCE, "TIME", 0, "Show only the last 15m, 2h and so on, up to 24h", 1},
    {"limit", KEY_EVENT_LIMIT, "N", 0,
     "Show the last N events; 0 is all (default 50, or all with --since or --json)", 1},
    {"figures", FIELD_KEY(events_arguments, has_figures), 0, 0,
     "Also show load, disk and size for each minute of the last hour", 1},
    {0},
};

static error_t events_parse_option(int key, char *argument, struct argp_state *state)
{
    struct events_arguments *arguments = state->input;

    switch (key) {
    case KEY_SINCE:
        arguments->since_ms = command_line_duration(argument, state);
        return 0;
    case KEY_EVENT_LIMIT:
        arguments->limit = (size_t)command_line_number(argument, "--limit", 0, UINT32_MAX, state);
        arguments->has_limit = true;
        return 0;
    default:
        return command_line_default(events_options, key, argument, state);
    }
}

static const Decree__V1__EventsReport *report_of(const struct polled_member *member)
{
    static const Decree__V1__EventsReport empty = DECREE__V1__EVENTS_REPORT__INIT;

    return member->answer != NULL ? (const void *)member->answer : &empty;
}

/* ---- the timeline ---- */

static int compare_entries(const void *a, const void *b)
{
    const struct timeline_entry *first = a, *second = b;

    if (first->event->last_at_ms != second->event->last_at_ms)
        return first->event->last_at_ms < second->event->last_at_ms ? -1 : 1;
    return (first->order > second->order) - (first->order < second->order);
}

static bool entry_is(const struct timeline_entry *entry, const char *kind, const char *subject)
{
    return entry->event != NULL && strcmp(entry->event->kind, kind) == 0 &&
           (subject == NULL || strcmp(entry->event->subject, subject) == 0);
}

/* entries[back] is an event peer_back. This finds the last earlier event peer_lost of the same
 * member about the same peer, and drops it. */
static void entries_drop_loss(struct timeline_entry *entries, size_t back)
{
    for (size_t i = back; i-- > 0;) {
        if (entries[i].member == entries[back].member &&
            entry_is(&entries[i], "peer_lost", entries[back].event->subject)) {
            entries[i].event = NULL;
            return;
        }
    }
}

/* entries[at] reports that a member has stalled. This drops the entries that are mere effects of
 * the stall, by setting their event to NULL. Such an effect is that the peers lose the member
 * and find it again. The member's own entry stays, because only it names the cause. */
static void entries_fold_stall(struct timeline_entry *entries, size_t count, size_t at)
{
    const Decree__V1__MemberEvent *stall = entries[at].event;

    for (size_t i = 0; i < count; i++) {
        bool is_back = entry_is(&entries[i], "peer_back", stall->subject);
        bool is_own = entries[i].member == entries[at].member &&
                      entry_is(&entries[i], "journal_held_up", NULL);

        if ((!is_back && !is_own) || entries[i].event->count > stall->count ||
            entries[i].event->last_at_ms + SAME_EVENT_MS - stall->last_at_ms > 2 * SAME_EVENT_MS)
            continue;
        if (is_back) {
            entries_drop_loss(entries, i);
            names_append(entries[at].seen_by, entries[i].member->name.text);
        }
        entries[i].event = NULL;
    }
}

/* Finds an earlier entry in which another member has reported the same event, or returns NULL.
 * The two must be at most SAME_EVENT_MS apart. That limit does not apply to a change of leader,
 * because a member that was away learns of it late. */
static struct timeline_entry *timeline_find_same(const struct timeline *timeline,
                                                 const struct timeline_entry *entry)
{
    for (size_t i = timeline->count; i-- > 0;) {
        struct timeline_entry *other = &timeline->entries[i];

        if (entry->event->last_at_ms - other->event->last_at_ms > SAME_EVENT_MS &&
            !entry_is(entry, "leader_changed", NULL))
            break;
        if (strcmp(other->event->text, entry->event->text) == 0)
            return (other->members & entry->members) == 0 &&
                           other->event->count == entry->event->count
                       ? other
                       : NULL;
    }
    return NULL;
}

/* Merges the events of all members in the order of time. The caller frees the entries, which are NULL when out of memory. */
static struct timeline timeline_of(const struct status_poll *status_poll, size_t limit)
{
    struct timeline timeline = {NULL, 0, 0};
    size_t all = 0;

    for (size_t i = 0; i < status_poll->count; i++)
        all += report_of(&status_poll->members[i])->n_events;
    timeline.entries = calloc(all + 1, sizeof(*timeline.entries));
    if (timeline.entries == NULL)
        return timeline;
    for (size_t i = 0, at = 0; i < status_poll->count; i++)
        for (size_t j = 0; j < report_of(&status_poll->members[i])->n_events; j++, at++)
            timeline.entries[at] = (struct timeline_entry){
                report_of(&status_poll->members[i])->events[j], &status_poll->members[i], at,
                UINT64_C(1) << i % 64, ""};
    qsort(timeline.entries, all, sizeof(*timeline.entries), compare_entries);
    for (size_t i = 0; i < all; i++)
        names_append(timeline.entries[i].seen_by, timeline.entries[i].member->name.text);
    for (size_t i = 0; i < all; i++)
        if (entry_is(&timeline.entries[i], "stalled", NULL))
            entries_fold_stall(timeline.entries, all, i);
    for (size_t i = 0; i < all; i++) {
        struct timeline_entry entry = timeline.entries[i];
        struct timeline_entry *same = entry.event != NULL ? timeline_find_same(&timeline, &entry)
                                                          : NULL;

        if (same != NULL) {
            same->members |= entry.members;
            names_append(same->seen_by, entry.seen_by);
        } else if (entry.event != NULL) {
            timeline.entries[timeline.count++] = entry;
        }
    }
    timeline.first = limit > 0 && timeline.count > limit ? timeline.count - limit : 0;
    return timeline;
}

/* Prints the events as a table. All ages count from `now_ms`, although the members were asked at
 * different times. So an earlier event never shows a smaller age than a later one. */
static int timeline_print(const struct timeline *timeline, uint64_t now_ms)
{
    static const char *const heads[] = {"TIME (UTC)", "AGO", "LEVEL", "SEEN BY", "EVENT"};
    struct table table;

    if (timeline->first > 0)
        printf("%zu earlier events are left out; --limit 0 shows all.\n", timeline->first);
    if (timeline->count == 0)
        puts("The members remember no event of that time.");
    table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = timeline->first; i < timeline->count; i++) {
        const Decree__V1__MemberEvent *event = timeline->entries[i].event;

        table_add(&table, "%s", shown_date(event->last_at_ms).text);
        table_add(&table, "%s",
                  now_ms >= event->last_at_ms + 1000
                      ? shown_time((now_ms - event->last_at_ms) * 1000).text
                      : "now");
        table_add(&table, "%s", event->level);
        table_add(&table, "%s", timeline->entries[i].seen_by);
        if (event->count > 1)
            table_add(&table, "%s (%u times since %s)", event->text, event->count,
                      shown_date(event->first_at_ms).text);
        else
            table_add(&table, "%s", event->text);
    }
    return table_print_within(&table, stdout, "lRlll", screen_size().columns);
}

/* ---- figures ---- */

/* Adds the metrics of one more interval to the sum. sync_us is a mean in `more`, but a total in `sum`. */
static void figures_add(Decree__V1__Figures *sum, const Decree__V1__Figures *more)
{
    sum->ms += more->ms;
    sum->reads += more->reads;
    sum->writes += more->writes;
    sum->failures += more->failures;
    sum->slow_requests += more->slow_requests;
    sum->sent_bytes += more->sent_bytes;
    sum->syncs += more->syncs;
    sum->sync_us += more->sync_us * more->syncs;
    sum->round_trip_us = max_u64(sum->round_trip_us, more->round_trip_us);
    sum->store_bytes = more->store_bytes;
    sum->leaderless_ms += more->leaderless_ms;
}

static void figures_add_row(struct table *table, const char *name, uint64_t minute,
                            const Decree__V1__Figures *sum)
{
    double seconds = (double)max_u64(sum->ms, 1) / 1000;

    table_add(table, "%.16s", shown_date(minute * MINUTE_MS).text);
    table_add(table, "%s", name);
    table_add(table, "%.1f", (double)sum->reads / seconds);
    table_add(table, "%.1f", (double)sum->writes / seconds);
    table_add(table, "%s", shown_size((uint64_t)((double)sum->sent_bytes / seconds)).text);
    table_add(table, "%" PRIu64, sum->failures);
    table_add(table, "%" PRIu64, sum->slow_requests);
    table_add(table, "%s", sum->syncs > 0 ? shown_time(sum->sync_us / sum->syncs).text : "-");
    table_add(table, "%s", sum->round_trip_us > 0 ? shown_time(sum->round_trip_us).text : "-");
    table_add(table, "%s",
              sum->leaderless_ms > 0 ? shown_time(sum->leaderless_ms * 1000).text : "-");
    table_add(table, "%s", shown_size(sum->store_bytes).text);
}

static int figures_print(const struct polled_member *member)
{
    static const char *const heads[] = {"MINUTE (UTC)", "MEMBER",    "READS/S", "WRITES/S",
                                        "OUT/S",        "FAILED",    "SLOW",    "SYNC",
                                        "ROUND TRIP",   "NO LEADER", "STORE"};
    const Decree__V1__EventsReport *report = report_of(member);
    Decree__V1__Figures sum = {.ms = 0};
    struct table table;

    if (report->n_figures == 0)
        return EXIT_OK;
    table_init(&table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < report->n_figures; i++) {
        uint64_t minute = report->figures[i]->ended_at_ms / MINUTE_MS;

        figures_add(&sum, report->figures[i]);
        if (i + 1 < report->n_figures && report->figures[i + 1]->ended_at_ms / MINUTE_MS == minute)
            continue;
        figures_add_row(&table, member->name.text, minute, &sum);
        sum = (Decree__V1__Figures){.ms = 0};
    }
    putchar('\n');
    return table_print_within(&table, stdout, "llrrrrrrrrr", screen_size().columns);
}

/* ---- the command ---- */

static int events_print(const struct status_poll *status_poll, const struct timeline *timeline,
                        const struct judgement *judgement)
{
    int status = timeline_print(timeline, judgement->best->now_at_ms);

    for (size_t i = 0; i < status_poll->count && status == EXIT_OK; i++)
        status = figures_print(&status_poll->members[i]);
    putchar('\n');
    judgement_print_margin(judgement, stdout, screen_size().columns);
    judgement_print_findings(judgement, stdout,
                             (struct findings_style){screen_size().columns, .has_notices = true});
    status_poll_print_errors(status_poll, stdout, screen_size().columns);
    return status;
}

static void events_print_json(const struct status_poll *status_poll,
                              const struct timeline *timeline, const struct judgement *judgement)
{
    struct json_writer json = json_line_begin_object();

    judgement_put_json(&json, judgement);
    json_begin_array(&json, "events");
    for (size_t i = timeline->first; i < timeline->count; i++) {
        json_begin_object(&json, NULL);
        message_json_put_fields(&json, &timeline->entries[i].event->base);
        json_put_text(&json, "seen_by", timeline->entries[i].seen_by);
        json_end_object(&json);
    }
    json_end_array(&json);
    json_begin_array(&json, "members");
    for (size_t i = 0; i < status_poll->count; i++) {
        const Decree__V1__EventsReport *report = report_of(&status_poll->members[i]);

        status_poll_begin_json(&json, &status_poll->members[i]);
        json_begin_array(&json, "figures");
        for (size_t j = 0; j < report->n_figures; j++)
            message_json_put(&json, NULL, &report->figures[j]->base);
        json_end_array(&json);
        json_end_object(&json);
    }
    json_end_array(&json);
    json_line_end_object(&json);
}

static int events_run(const struct events_arguments *arguments, struct status_poll *status_poll)
{
    Decree__V1__EventsRequest request = DECREE__V1__EVENTS_REQUEST__INIT;
    bool is_json = status_poll->settings.client.format == OUTPUT_JSON;
    static struct judgement judgement;
    struct timeline timeline;
    int status;

    request.figures = arguments->has_figures;
    if (arguments->since_ms > 0)
        request.since_at_ms = (uint64_t)time(NULL) * 1000 - arguments->since_ms;
    status = status_poll_ask(status_poll, &request.base);
    if (status == EXIT_OK)
        status = status_poll_check(status_poll);
    if (status != EXIT_OK)
        return status;
    status_poll_judge(status_poll, &judgement);
    timeline = timeline_of(status_poll, arguments->has_limit || arguments->since_ms > 0 || is_json
                                            ? arguments->limit
                                            : LIMIT_DEFAULT);
    if (timeline.entries == NULL)
        return command_fail(EXIT_FAILED, "decree: out of memory\n");
    if (is_json)
        events_print_json(status_poll, &timeline, &judgement);
    else
        status = events_print(status_poll, &timeline, &judgement);
    free(timeline.entries);
    return status;
}

int cmd_events(int argc, char **argv)
{
    static const struct argp argp = {.options = events_options,
                                     .parser = events_parse_option,
                                     .doc = events_doc,
                                     .children = status_poll_options};
    struct events_arguments arguments = {.status_poll.client.native = true};
    struct status_poll *status_poll = NULL;
    int status;

    command_line_parse(&argp, "decree events", argc, argv, &arguments);
    status = status_poll_open(&status_poll, &arguments.status_poll);
    if (status == EXIT_OK)
        status = events_run(&arguments, status_poll);
    status_poll_free(status_poll);
    return status == EXIT_OK ? output_finish() : status;
}
