/* SPDX-License-Identifier: MIT */
/* watch_lines.c -- a thread a line; a line and what was made of it live as long as the process. */
#include "watch_lines.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client_connection.h"
#include "client_watch.h"
#include "commands.h"
#include "environment.h"
#include "etcdctl_name.h"
#include "text_lines.h"
#include "text_lookalike.h"
#include "watch_task.h"

#define WATCHES_MAX 1024u
#define LINE_BYTES_MAX ((size_t)8 * 1024 * 1024)

struct line {
    struct line_words words;
    struct watch_task task;
    struct client *client;
    pthread_t thread;
    bool has_thread;
    int status;
    char text[];
};

struct lines {
    const struct client_settings *settings;
    struct text_lines input;
    struct line *items[WATCHES_MAX];
    size_t count;
};

static int watch_lines_report(const struct lines *lines, const char *problem, int status)
{
    fprintf(stderr, "decree watch: line %u: %s\n", lines->input.number, problem);
    return status;
}

/* A typing mistake at a terminal leaves the other watches running. */
static int watch_lines_refuse(const struct lines *lines, const char *problem)
{
    return watch_lines_report(lines, problem,
                              etcdctl_is_name() || isatty(STDIN_FILENO) ? EXIT_OK : EXIT_USAGE);
}

static void *watch_lines_run_one(void *argument)
{
    struct line *line = argument;

    line->status = watch_task_run(&line->task, line->client);
    return NULL;
}

static int watch_lines_begin(struct lines *lines, struct line *line)
{
    int status;

    if (line->words.count == 1 && environment_literal("ETCDCTL_WATCH_KEY") == NULL)
        return watch_lines_refuse(lines, "the key is missing");
    line->task.settings = *lines->settings;
    line->task.range.words = &line->words;
    watch_task_parse(&line->task, lines->input.number, line->words.count, line->words.items);
    if (line->task.interactive)
        return watch_lines_refuse(lines, "a line cannot have -i");
    status = client_connect(&line->task.settings, &line->client);
    if (status != EXIT_OK)
        return status;
    if (lines->count == WATCHES_MAX ||
        pthread_create(&line->thread, NULL, watch_lines_run_one, line) != 0)
        return watch_lines_report(lines, "cannot start another watch", EXIT_FAILED);
    line->has_thread = true;
    lines->items[lines->count++] = line;
    return EXIT_OK;
}

static int watch_lines_perform(struct lines *lines, struct line *line)
{
    const char *problem = line_words_split(&line->words, line->text);

    if (problem != NULL)
        return watch_lines_refuse(lines, problem);
    if (line->words.count == 0)
        return EXIT_OK;
    if (strcmp(line->words.items[0], "watch") == 0)
        return watch_lines_begin(lines, line);
    if (strcmp(line->words.items[0], "progress") != 0)
        return watch_lines_refuse(lines, "a line must begin with watch or progress");
    for (size_t i = 0; i < lines->count; i++)
        client_watch_request_progress(lines->items[i]->client);
    return EXIT_OK;
}

static void watch_lines_free_one(struct line *line)
{
    client_free(line->client);
    free(line);
}

static int watch_lines_on_line(struct lines *lines, const char *text)
{
    size_t size = text[0] == '#' ? 0 : text_trimmed_size(text, strlen(text));
    struct line *line = calloc(1, sizeof(*line) + size + 1);
    int status;

    if (line == NULL)
        return watch_lines_report(lines, "out of memory", EXIT_FAILED);
    memcpy(line->text, text, size);
    line->words.like_shell = !etcdctl_is_name();
    line_words_warn("decree watch", lines->input.number, line->text);
    status = watch_lines_perform(lines, line);
    if (!line->has_thread)
        watch_lines_free_one(line);
    return status;
}

static int wait_for_all(struct lines *lines)
{
    int worst = EXIT_OK;

    for (size_t i = 0; i < lines->count; i++) {
        pthread_join(lines->items[i]->thread, NULL);
        if (lines->items[i]->status > worst)
            worst = lines->items[i]->status;
        watch_lines_free_one(lines->items[i]);
    }
    return worst;
}

int watch_lines_run(const struct client_settings *settings)
{
    static struct lines lines;
    const char *text;
    int status = EXIT_OK;

    lines.settings = settings;
    lines.input = (struct text_lines){.descriptor = STDIN_FILENO, .line_bytes_max = LINE_BYTES_MAX};
    while (status == EXIT_OK && (text = text_lines_next(&lines.input)) != NULL)
        status = watch_lines_on_line(&lines, text_skip_blanks(text));
    if (lines.input.problem[0] != '\0')
        status = watch_lines_report(&lines, lines.input.problem,
                                    etcdctl_status(EXIT_USAGE, ETCDCTL_EXIT_INPUT));
    if (status == EXIT_OK && etcdctl_is_name())
        status = watch_lines_report(&lines, "the input has ended", ETCDCTL_EXIT_INPUT);
    text_lines_release(&lines.input);
    return status != EXIT_OK ? status : wait_for_all(&lines);
}
