/* SPDX-License-Identifier: MIT */
/* user_report.c -- writes the texts of decree/sim.h: failures, the summary and the trace. */
#include "user_run.h"

#include <inttypes.h>
#include <stdarg.h>

#include "utf8.h"

#define SHOWN_TEXT_BYTES 80u
#define SHOWN_HEX_BYTES 24u

/* Turns the text into one line of printable UTF-8. */
static void report_clean(char *text)
{
    for (size_t at = 0, size = strlen(text); at < size;) {
        size_t bytes = utf8_printable((const uint8_t *)text + at, size - at);

        if (bytes == 0) {
            text[at] = text[at] == '\n' || text[at] == '\t' ? ' ' : '?';
            bytes = 1;
        }
        at += bytes;
    }
}

__attribute__((format(printf, 2, 0))) static void report_format(char *text, const char *format,
                                                                va_list arguments)
{
    if (format == NULL || vsnprintf(text, USER_TEXT_BYTES, format, arguments) < 0)
        snprintf(text, USER_TEXT_BYTES, "(no message)");
    report_clean(text);
}

__attribute__((format(printf, 3, 4))) static void report_add(char *text, size_t size,
                                                             const char *format, ...)
{
    size_t used = strlen(text);
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text + used, size - used, format, arguments);
    va_end(arguments);
}

/* ---- commands ---- */

const char *user_describe_bytes(const uint8_t *data, size_t size, char *text)
{
    size_t shown = 0, bytes = 1;

    while (bytes != 0 && shown < size && shown < SHOWN_TEXT_BYTES) {
        bytes = utf8_printable(data + shown, size - shown);
        shown += bytes;
    }
    text[0] = '\0';
    if (bytes != 0)
        report_add(text, USER_COMMAND_TEXT_BYTES, "\"%.*s\"", (int)shown, (const char *)data);
    else
        for (shown = 0; shown < size && shown < SHOWN_HEX_BYTES; shown++)
            report_add(text, USER_COMMAND_TEXT_BYTES, "%s%02x", shown > 0 ? " " : "", data[shown]);
    if (shown < size)
        report_add(text, USER_COMMAND_TEXT_BYTES, "... (%zu bytes)", size);
    return text;
}

const char *user_describe(const struct decree_sim *sim, const uint8_t *data, size_t size,
                          char *text)
{
    if (sim->options->describe == NULL)
        return user_describe_bytes(data, size, text);
    memset(text, 0, USER_COMMAND_TEXT_BYTES);
    sim->options->describe(sim->options->context, data, size, text, USER_COMMAND_TEXT_BYTES - 1);
    report_clean(text);
    return text;
}

/* ---- the trace ---- */

void user_log(const struct decree_sim_options *options, const char *line)
{
    if (options->log != NULL)
        options->log(options->context, line);
    else
        fprintf(stderr, "%s\n", line);
}

bool user_traces(const struct decree_sim *sim)
{
    return sim->options->trace >= DECREE_SIM_TRACE_MACHINE && !user_failed(sim);
}

__attribute__((format(printf, 3, 0))) static void report_line(struct decree_sim *sim, unsigned node,
                                                              const char *format, va_list arguments)
{
    char text[USER_TEXT_BYTES], line[2 * USER_TEXT_BYTES], name[16] = "";

    if (!user_traces(sim))
        return;
    if (sim->cluster != NULL)
        sim->now_ns = sim->cluster->world->now_ns;
    if (node != 0)
        snprintf(name, sizeof(name), "n%u", node);
    report_format(text, format, arguments);
    snprintf(line, sizeof(line), "%6" PRIu64 ".%03" PRIu64 " ms  %-2s  %s",
             sim->now_ns / SIM_MILLISECOND, sim->now_ns / SIM_MICROSECOND % 1000, name, text);
    user_log(sim->options, line);
}

void user_trace(struct decree_sim *sim, unsigned node, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    report_line(sim, node, format, arguments);
    va_end(arguments);
}

void decree_sim_note(struct decree_sim *sim, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    report_line(sim, sim->place.node, format, arguments);
    va_end(arguments);
}

/* ---- failures ---- */

bool user_failed(const struct decree_sim *sim)
{
    return sim->failed || (sim->cluster != NULL && sim->cluster->verdict->failed);
}

static void report_write_failure(const struct decree_sim *sim, const char *what, const char *cause)
{
    struct decree_sim_result *result = sim->result;
    const struct user_step *step = sim->place.step != 0 ? &sim->steps[sim->place.step] : NULL;
    char command[USER_COMMAND_TEXT_BYTES], *text = result->text;
    size_t size = sizeof(result->text);

    result->node = sim->place.node;
    result->slot = step != NULL ? step->slot : 0;
    snprintf(text, size, "seed %" PRIu64, result->seed);
    if (result->node != 0)
        report_add(text, size, ", node %" PRIu32, result->node);
    if (step != NULL)
        report_add(text, size, ", slot %" PRIu64, result->slot);
    report_add(text, size, ": %s", what);
    if (step != NULL && step->command == NULL)
        report_add(text, size, "\n  last step: the switch to version %" PRIu32, step->version);
    else if (step != NULL)
        report_add(text, size, "\n  last command: %s",
                   user_describe(sim, step->command->data, step->command->size, command));
    if (cause != NULL)
        report_add(text, size, "\n  likely cause: %s", cause);
    report_add(text, size,
               "\n  to repeat it: run with DECREE_SIM_SEED=%" PRIu64 " DECREE_SIM_TRACE=machine",
               result->seed);
}

__attribute__((format(printf, 3, 0))) static void report_fail(struct decree_sim *sim,
                                                              const char *cause, const char *format,
                                                              va_list arguments)
{
    char what[USER_TEXT_BYTES];

    if (user_failed(sim))
        return;
    sim->failed = true;
    report_format(what, format, arguments);
    report_write_failure(sim, what, cause);
    if (sim->cluster == NULL)
        return;
    verdict_fail(sim->cluster->verdict, "guest", sim->cluster->world->now_ns, "%s", what);
    world_stop(sim->cluster->world);
}

void user_fail(struct decree_sim *sim, const char *cause, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    report_fail(sim, cause, format, arguments);
    va_end(arguments);
}

void decree_sim_fail(struct decree_sim *sim, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    report_fail(sim, NULL, format, arguments);
    va_end(arguments);
}

/* ---- success ---- */

void user_summarize(struct decree_sim_result *result)
{
    char *text = result->text;
    size_t size = sizeof(result->text);

    snprintf(text, size, "%" PRIu64 " seed%s passed", result->seeds, result->seeds == 1 ? "" : "s");
    report_add(text, size,
               "\n  clients:  %" PRIu64 " commands, %" PRIu64 " with unknown outcome, %" PRIu64
               " queries",
               result->commands, result->unknown, result->queries);
    if (result->repeated > 0)
        report_add(text, size, ", %" PRIu64 " repeated answers", result->repeated);
    report_add(text, size,
               "\n  machines: %" PRIu64 " applies (%" PRIu64 " during saves), %" PRIu64
               " saves, %" PRIu64 " loads (%" PRIu64 " from peers), %" PRIu64 " comparisons",
               result->applies, result->applies_during_saves, result->saves, result->loads,
               result->transfers, result->comparisons);
    report_add(text, size,
               "\n  faults:   %" PRIu64 " crashes, %" PRIu64 " partitions, %" PRIu64
               " disk faults, %" PRIu64 " leaders, %" PRIu64 " changes of members",
               result->crashes, result->partitions, result->disk_faults, result->leaders,
               result->member_changes);
    if (result->wake_ups + result->wrong_clocks > 0)
        report_add(text, size, "\n  time:     %" PRIu64 " wake-ups, %" PRIu64 " wrong clocks",
                   result->wake_ups, result->wrong_clocks);
    if (result->switches + result->rollbacks > 0)
        report_add(text, size,
                   "\n  upgrades: %" PRIu64 " switches, %" PRIu64 " rollbacks, %" PRIu64
                   " refusals of the old program",
                   result->switches, result->rollbacks, result->refusals);
    if (result->comparisons == 0)
        report_add(text, size,
                   "\n  No states were compared: give the machine a digest, or save functions.");
}
