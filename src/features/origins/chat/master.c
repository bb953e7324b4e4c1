/* SPDX-License-Identifier: MIT */
/* master.c -- reads and plays a script line by line, and ends the processes that it has started.
 *
 * The loop keeps running while the master waits for the next line, so it notices at once when a
 * process ends. libuv cannot watch files, so the master calls poll() on the script and on the
 * loop's own descriptor.
 */
#include "master.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include <decree/paxos.h>

#include "array.h"
#include "commands.h"
#include "master_script.h"
#include "output_finish.h"
#include "text_decoder.h"
#include "text_lines.h"
#include "text_lookalike.h"
#include "utf8.h"

/* A message that the script has sent to a process. */
struct sent {
    struct sent *next;   /* the next older message */
    struct child *child; /* the process that was given the message */
    bool acked;
    /* The script's wait for this message's ack is postponed while no majority runs. This is then
     * the number of the script's line that waits, and otherwise 0. */
    unsigned put_off;
    char *text;
    char name[];
};

struct master {
    uv_loop_t loop;
    uv_timer_t deadline;
    uv_signal_t signals[2];
    const struct master_options *options;
    char folder[RUN_PATH_BYTES];
    bool fresh;
    unsigned line; /* the number of the line that is being played */
    /* This is the number of processes, which the first `start` gives. It is 0 before that. */
    uint32_t count;
    /* This is the latest process with each id, or NULL if none was started. */
    struct child *children[DECREE_MEMBERS_MAX];
    struct child **all; /* all processes, including earlier ones with the same id */
    size_t all_count, all_room;
    struct sent *messages; /* newest first */
    uint64_t slot;         /* the highest slot that was acknowledged */
    char *log;             /* the answer to `get chatLog`; NULL until it arrives */
    bool pong;
    bool expired, interrupted, failed;
    char complaint[SENTENCE_BYTES]; /* an error that a process has reported, or "" */
};

static bool master_play(struct master *master, const struct script_line *line);
static void master_conclude(struct master *master);

#define LINE_BYTES_MAX 65536u
#define STOP_MS 5000u
#define STATUS_INTERRUPTED 130

/* ---- saying ---- */

/* Prints an error about the script's present line, and marks the run as failed. Returns false. */
__attribute__((format(printf, 2, 3))) static bool master_fail(struct master *master,
                                                              const char *format, ...)
{
    char text[2 * SENTENCE_BYTES];
    va_list arguments;

    if (master->interrupted)
        return false; /* A wait that a signal has ended is no failure of the line. */
    master->failed = true;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    if (master->line > 0)
        command_error("decree master: line %u: %s\n", master->line, text);
    else
        command_error("decree master: %s\n", text);
    return false;
}

/* Prints a note that is no failure. */
__attribute__((format(printf, 2, 3))) static void master_note(const struct master *master,
                                                              const char *format, ...)
{
    va_list arguments;

    if (master->options->quiet)
        return;
    fprintf(stderr, "line %u: ", master->line);
    va_start(arguments, format);
    vfprintf(stderr, format, arguments);
    va_end(arguments);
    fprintf(stderr, "\n");
}

/* ---- waiting ---- */

static void on_deadline(uv_timer_t *deadline)
{
    ((struct master *)deadline->data)->expired = true;
    /* libuv before 1.45 also runs timers before it polls, and would then block without a limit. */
    uv_stop(deadline->loop);
}

static void master_on_signal(uv_signal_t *handle, int)
{
    ((struct master *)handle->data)->interrupted = true;
}

/* Runs the loop until `question` returns true, for at most patience_ms. Returns false after a timeout or a signal. */
static bool master_wait_ms(struct master *master, uint64_t patience_ms,
                           bool (*question)(struct master *master, void *context), void *context)
{
    bool answer;

    uv_update_time(&master->loop);
    master->expired = false;
    uv_timer_start(&master->deadline, on_deadline, patience_ms, 0);
    while (!(answer = question(master, context)) && !master->expired && !master->interrupted)
        uv_run(&master->loop, UV_RUN_ONCE);
    uv_timer_stop(&master->deadline);
    return answer;
}

/* Runs the loop until `question` returns true. Returns false after a timeout or a signal. */
static bool master_wait(struct master *master,
                        bool (*question)(struct master *master, void *context), void *context)
{
    return master_wait_ms(master, master->options->patience_ms, question, context);
}

/* ---- lines ---- */

/* Waits until the script's file has more input, or has ended. Returns false after a signal. */
static bool wait_for_more(void *context, int descriptor)
{
    struct master *master = context;
    struct pollfd watched[2] = {{.fd = descriptor, .events = POLLIN},
                                {.fd = uv_backend_fd(&master->loop), .events = POLLIN}};

    while (watched[0].revents == 0) {
        uv_run(&master->loop, UV_RUN_NOWAIT);
        if (master->interrupted)
            return false;
        if (poll(watched, 2, uv_backend_timeout(&master->loop)) < 0 && errno != EINTR)
            break;
    }
    return true;
}

/* Parses a line of the script. The log takes any bytes, so a message that is not UTF-8 gives only a warning. */
static bool master_parse_line(struct master *master, char *text, struct script_line *line)
{
    const struct text_lookalike *lookalike = text_lookalike_in_line(text);
    bool is_utf8 = utf8_is_text((const uint8_t *)text, strlen(text));
    char sentence[SENTENCE_BYTES];

    if (script_parse(text, line, sentence)) {
        if (!is_utf8 && line->verb == SCRIPT_MSG)
            fprintf(stderr, "decree master: line %u: warning: " TEXT_NOT_UTF8 "\n", master->line);
        return true;
    }
    if (lookalike != NULL)
        return master_fail(master, "%s. The line has %s", sentence, lookalike->advice);
    return master_fail(master, "%s%s", sentence, is_utf8 ? "" : "; " TEXT_NOT_UTF8);
}

/* ---- the whole script ---- */

/* Plays the script line by line. At a terminal, a mistake is reported and the script continues. */
static void play_all(struct master *master, struct text_lines *script)
{
    bool forgiving = isatty(script->descriptor);
    char *text;

    while (!master->interrupted && (text = text_lines_next(script)) != NULL) {
        struct script_line line;
        bool good;

        master->line = script->number;
        good = master_parse_line(master, text, &line);
        if (good && line.verb == SCRIPT_EXIT)
            break;
        good = good && master_play(master, &line);
        fflush(stdout);
        if ((!good && !forgiving) || output_reader_has_left())
            return;
    }
    master->line = script->number;
    if (script->problem[0] != '\0')
        master_fail(master, "%s", script->problem);
    else if (!master->interrupted)
        master_conclude(master);
}

static bool all_gone(struct master *master, void *)
{
    for (size_t i = 0; i < master->all_count; i++)
        if (master->all[i]->handles > 0)
            return false;
    return true;
}

/* Ends all processes. If their data folders are kept, they get time for an orderly stop. */
static void end_all(struct master *master)
{
    for (size_t i = 0; i < master->all_count; i++) {
        master->all[i]->told = true;
        child_signal(master->all[i], master->fresh ? SIGKILL : SIGTERM);
    }
    master->interrupted = false;
    if (!master_wait_ms(master, STOP_MS, all_gone, NULL))
        for (size_t i = 0; i < master->all_count; i++)
            child_signal(master->all[i], SIGKILL);
    master->interrupted = false;
    while (!all_gone(master, NULL))
        uv_run(&master->loop, UV_RUN_ONCE);
}

/* ---- life ---- */

static bool choose_folder(struct master *master)
{
    char sentence[SENTENCE_BYTES];

    master->fresh = master->options->folder == NULL;
    if (!master->fresh) {
        if (strlen(master->options->folder) >= RUN_PATH_BYTES - 32)
            return master_fail(master, "the name of the folder is too long");
        snprintf(master->folder, sizeof(master->folder), "%s", master->options->folder);
        return true;
    }
    if (run_folder_make_fresh(master->folder, sentence) != 0)
        return master_fail(master, "%s", sentence);
    return true;
}

static void open_loop(struct master *master)
{
    static const int numbers[] = {SIGTERM, SIGINT};

    uv_loop_init(&master->loop);
    uv_timer_init(&master->loop, &master->deadline);
    master->deadline.data = master;
    for (size_t i = 0; i < 2; i++) {
        uv_signal_init(&master->loop, &master->signals[i]);
        master->signals[i].data = master;
        uv_signal_start(&master->signals[i], master_on_signal, numbers[i]);
        uv_unref((uv_handle_t *)&master->signals[i]);
    }
}

static void close_loop(struct master *master)
{
    uv_close((uv_handle_t *)&master->deadline, NULL);
    for (size_t i = 0; i < 2; i++)
        uv_close((uv_handle_t *)&master->signals[i], NULL);
    uv_run(&master->loop, UV_RUN_DEFAULT);
    uv_loop_close(&master->loop);
}

static void forget(struct master *master)
{
    struct sent *message;

    while ((message = master->messages) != NULL) {
        master->messages = message->next;
        free(message->text);
        free(message);
    }
    for (size_t i = 0; i < master->all_count; i++)
        child_free(master->all[i]);
    free(master->all);
    free(master->log);
}

static void leave_folder(const struct master *master)
{
    if (!master->fresh)
        return;
    if (master->options->keep || (master->failed && master->all_count > 0))
        fprintf(stderr, "decree master: journals and logs of the processes are in %s\n",
                master->folder);
    else
        run_folder_remove(master->folder);
}

static int open_script(const char *name)
{
    if (name == NULL || strcmp(name, "-") == 0)
        return STDIN_FILENO;
    return open(name, O_RDONLY | O_CLOEXEC);
}

int master_run(const struct master_options *options)
{
    struct master master = {.options = options};
    struct text_lines script = {.descriptor = open_script(options->script),
                                .line_bytes_max = LINE_BYTES_MAX,
                                .wait = wait_for_more,
                                .context = &master};
    int status;

    assert(options->patience_ms > 0);
    if (script.descriptor < 0)
        return command_fail(EXIT_USAGE, "decree master: cannot read %s: %s\n", options->script,
                            strerror(errno));
    signal(SIGPIPE, SIG_IGN);
    if (!choose_folder(&master))
        return EXIT_FAILED;
    open_loop(&master);
    play_all(&master, &script);
    status = master.interrupted ? STATUS_INTERRUPTED : master.failed ? EXIT_FAILED : EXIT_OK;
    end_all(&master);
    close_loop(&master);
    leave_folder(&master);
    forget(&master);
    text_lines_release(&script);
    if (script.descriptor != STDIN_FILENO)
        close(script.descriptor);
    return status;
}

/* ---- what each line of a script does; see master.h ---- */

#define SECOND_MS 1000u
/* A process that is ordered to crash gets this long to reach its crash point. */
#define POINT_MS 2000u

/* ---- who runs ---- */

static bool is_up(const struct master *master, uint32_t id)
{
    return master->children[id] != NULL && master->children[id]->state == CHILD_UP;
}

static uint32_t up_count(const struct master *master)
{
    uint32_t count = 0;

    for (uint32_t id = 0; id < master->count; id++)
        count += is_up(master, id);
    return count;
}

static bool is_majority_up(const struct master *master)
{
    return up_count(master) > master->count / 2;
}

/*
 * Returns the process with this id. If it was never started, this reports a failure and returns
 * NULL.
 */
static struct child *find(struct master *master, int id)
{
    struct child *child;

    assert(id >= 0);
    assert(id < (int)DECREE_MEMBERS_MAX);
    child = master->children[id];
    if (child == NULL)
        master_fail(master, "process %d has not been started; write: %d start N PORT", id, id);
    return child;
}

/* ---- what the processes say and do ---- */

static void on_ack(struct master *master, char *rest)
{
    const char *name = strsep(&rest, " ");
    uint64_t slot = rest == NULL ? 0 : strtoull(rest, NULL, 10);

    for (struct sent *sent = master->messages; sent != NULL; sent = sent->next)
        if (strcmp(sent->name, name) == 0)
            sent->acked = true;
    if (slot > master->slot)
        master->slot = slot;
}

/* Handles a line from a process. */
static void master_on_said(void *context, struct child *child, char *text)
{
    struct master *master = context;
    char *rest = text;
    const char *word = strsep(&rest, " ");

    if (rest == NULL)
        return;
    if (strcmp(word, "ack") == 0) {
        on_ack(master, rest);
    } else if (strcmp(word, "chatLog") == 0) {
        free(master->log);
        master->log = strdup(rest);
    } else if (strcmp(word, "pong") == 0) {
        master->pong = true;
    } else if (strcmp(word, "error") == 0) {
        snprintf(master->complaint, sizeof(master->complaint), "process %u answered: %.1000s",
                 child->id, rest);
    }
}

static void master_on_gone(void *context, struct child *child)
{
    struct master *master = context;
    char last[512];

    if (child->told || child->port == 0)
        return; /* The code that waits for this process reports its end. */
    if (child->armed && child->exit_signal == SIGKILL) {
        master_note(master, "process %u has crashed, as requested in line %u", child->id,
                    child->ordered);
        return;
    }
    child_last_words(master->folder, child->id, last, sizeof(last));
    if (child->exit_signal != 0)
        master_note(master, "process %u was ended by signal %d, not by the script%s%s", child->id,
                    child->exit_signal, last[0] == '\0' ? "" : ": ", last);
    else
        master_note(master, "process %u has ended with status %d%s%s", child->id,
                    (int)child->exit_status, last[0] == '\0' ? "" : ": ", last);
}

/* ---- questions to wait for ---- */

static bool has_settled(struct master *, void *context)
{
    const struct child *child = context;

    return child->state != CHILD_STARTING;
}

static bool is_gone(struct master *, void *context)
{
    const struct child *child = context;

    return child->state == CHILD_GONE;
}

static bool has_answered(struct master *master, void *context)
{
    return master->pong || is_gone(master, context);
}

static bool has_log(struct master *master, void *context)
{
    return master->log != NULL || is_gone(master, context);
}

static bool crash_or_ack(struct master *master, void *context)
{
    const struct sent *sent = context;

    return sent->acked || sent->child->state == CHILD_GONE || !is_majority_up(master);
}

/* ---- waitForAck ---- */

static void give(struct sent *sent, struct child *child)
{
    char line[RUN_PATH_BYTES];
    size_t size = strlen(sent->name) + strlen(sent->text) + 8;
    char *long_line = size < sizeof(line) ? line : malloc(size);

    sent->child = child;
    if (long_line == NULL)
        return;
    size = (size_t)snprintf(long_line, size, "msg %s %s", sent->name, sent->text);
    child_say(child, long_line, size);
    if (long_line != line)
        free(long_line);
}

/* Chooses a process to take a message again, after the process that first got it has ended. The
 * first choice is `preferred`, the second is a restarted process with the old id, and the last
 * is any running one. Returns NULL if none runs. */
static struct child *heir(struct master *master, const struct sent *sent, int preferred)
{
    if (preferred >= 0 && (uint32_t)preferred < master->count && is_up(master, (uint32_t)preferred))
        return master->children[preferred];
    if (is_up(master, sent->child->id))
        return master->children[sent->child->id];
    for (uint32_t id = 0; id < master->count; id++)
        if (is_up(master, id) && !master->children[id]->armed)
            return master->children[id];
    for (uint32_t id = 0; id < master->count; id++)
        if (is_up(master, id))
            return master->children[id];
    return NULL;
}

struct waiting {
    struct sent *sent;
    int preferred;
};

/* Returns true if the message is acknowledged, or if no majority runs that could acknowledge it. */
static bool ack_or_hopeless(struct master *master, void *context)
{
    const struct waiting *waiting = context;
    struct sent *sent = waiting->sent;
    struct child *child;

    if (sent->acked || !is_majority_up(master))
        return true;
    if (sent->child->state != CHILD_GONE ||
        (child = heir(master, sent, waiting->preferred)) == NULL)
        return false;
    master_note(master, "process %u has ended; message %s is sent to process %u", sent->child->id,
                sent->name, child->id);
    give(sent, child);
    return false;
}

static bool wait_for_ack(struct master *master, struct sent *sent, int preferred)
{
    struct waiting waiting = {sent, preferred};

    if (!master_wait(master, ack_or_hopeless, &waiting))
        return master_fail(
            master, "no ack for message %s (%.40s) within %" PRIu64 " s; %u of %u processes run",
            sent->name, sent->text, master->options->patience_ms / SECOND_MS, up_count(master),
            master->count);
    if (sent->acked) {
        sent->put_off = 0;
        return true;
    }
    if (sent->put_off == 0)
        master_note(master,
                    "only %u of %u processes run: message %s is awaited when a majority runs",
                    up_count(master), master->count, sent->name);
    if (sent->put_off == 0)
        sent->put_off = master->line;
    return true;
}

static bool wait_for_what_was_put_off(struct master *master)
{
    for (struct sent *sent = master->messages; sent != NULL; sent = sent->next)
        if (sent->put_off != 0 && is_majority_up(master) && !wait_for_ack(master, sent, -1))
            return false;
    return true;
}

/* At the end of the script, this reports each postponed wait whose message still has no ack. */
static void master_conclude(struct master *master)
{
    for (struct sent *sent = master->messages; sent != NULL; sent = sent->next) {
        if (sent->put_off == 0 || sent->acked)
            continue;
        master->line = sent->put_off;
        master_fail(
            master,
            "no ack for message %s (%.40s): until the end, fewer than a majority of the %u processes ran",
            sent->name, sent->text, master->count);
    }
}

/* ---- playing the lines ---- */

static bool keep_child(struct master *master, struct child *child)
{
    if (!ARRAY_RESERVE(master->all, master->all_room, master->all_count + 1, 16))
        abort();
    master->all[master->all_count++] = child;
    master->children[child->id] = child;
    return true;
}

/* Makes sure that a process has ended before it is started again. It is an error if the process
 * still runs, unless it was ordered to crash. In that case it gets POINT_MS to do so, because
 * the message that triggers the crash may still be on its way. After that it is killed. */
static bool make_way(struct master *master, struct child *child)
{
    if (child->state == CHILD_GONE)
        return true;
    if (!child->armed)
        return master_fail(master, "process %u is already running, on port %u", child->id,
                           (unsigned)child->port);
    if (master_wait_ms(master, POINT_MS, is_gone, child))
        return true;
    master_note(master, "process %u has not reached the point of line %u; it is stopped now",
                child->id, child->ordered);
    child->told = true;
    child_signal(child, SIGKILL);
    return master_wait(master, is_gone, child) ||
           master_fail(master, "process %u did not end", child->id);
}

static bool play_start(struct master *master, const struct script_line *line)
{
    struct child_observer observer = {master, master_on_said, master_on_gone};
    struct child *child = master->children[line->id];
    char sentence[SENTENCE_BYTES], last[512];

    if (master->count != 0 && master->count != line->count)
        return master_fail(master, "N must be %u, as in the first start, not %u", master->count,
                           line->count);
    if (child != NULL && !make_way(master, child))
        return false;
    if (run_folder_open(&(struct run_folder){0}, master->folder, line->count, sentence) != 0)
        return master_fail(master, "%s", sentence);
    child = child_start(&master->loop, master->folder, (uint32_t)line->id, line->count, line->port,
                        &observer, sentence);
    if (child == NULL)
        return master_fail(master, "%s", sentence);
    master->count = line->count;
    keep_child(master, child);
    if (!master_wait(master, has_settled, child) || child->state != CHILD_UP) {
        child_last_words(master->folder, child->id, last, sizeof(last));
        return master_fail(master, "process %d did not start: %s", line->id,
                           last[0] == '\0' ? "it gave no reason" : last);
    }
    if (line->port != 0 && child->port != line->port)
        master_note(master, "port %u is in use; process %d listens on %u", (unsigned)line->port,
                    line->id, (unsigned)child->port);
    return wait_for_what_was_put_off(master);
}

static struct sent *note_sent(struct master *master, const struct script_line *line,
                              struct child *child)
{
    size_t size = strlen(line->name) + 1;
    struct sent *sent = malloc(sizeof(*sent) + size);

    if (sent == NULL)
        abort();
    *sent = (struct sent){.next = master->messages, .child = child, .text = strdup(line->text)};
    if (sent->text == NULL)
        abort();
    memcpy(sent->name, line->name, size);
    master->messages = sent;
    return sent;
}

static bool play_msg(struct master *master, const struct script_line *line)
{
    struct child *child = find(master, line->id);
    struct sent *sent;

    if (child == NULL)
        return false;
    sent = note_sent(master, line, child);
    if (child->state == CHILD_GONE) {
        master_note(master, "process %d has ended: the message is lost unless a waitForAck follows",
                    line->id);
        return true;
    }
    give(sent, child);
    /* If the process was ordered to crash, wait until it does, or until it acknowledges the
     * message. It is no failure if the process never reaches its crash point. */
    if (child->armed)
        (void)master_wait(master, crash_or_ack, sent);
    return !master->interrupted;
}

static bool play_wait(struct master *master, const struct script_line *line)
{
    struct sent *sent = master->messages;

    while (sent != NULL && strcmp(sent->name, line->name) != 0)
        sent = sent->next;
    if (sent == NULL)
        return master_fail(master, "no message has the name %s", line->name);
    return wait_for_ack(master, sent, line->id);
}

static bool play_get(struct master *master, const struct script_line *line)
{
    struct child *child = find(master, line->id);
    char text[64] = "get chatLog";

    if (child == NULL)
        return false;
    if (master->slot > 0)
        snprintf(text, sizeof(text), "get chatLog %" PRIu64, master->slot);
    free(master->log);
    master->log = NULL;
    if (child->state == CHILD_UP)
        child_say(child, text, strlen(text));
    if (!master_wait(master, has_log, child))
        return master_fail(
            master, "process %d did not send its log within %" PRIu64 " s; %u of %u processes run",
            line->id, master->options->patience_ms / SECOND_MS, up_count(master), master->count);
    if (master->log == NULL)
        return master_fail(master,
                           "process %d has ended and cannot print its log; start it again first",
                           line->id);
    printf("%s\n", master->log);
    return true;
}

static bool play_crash(struct master *master, const struct script_line *line)
{
    struct child *child = find(master, line->id);

    if (child == NULL)
        return false;
    if (child->state == CHILD_GONE) {
        master_note(master, "process %d has already ended", line->id);
        return true;
    }
    child->armed = child->told = true;
    child->ordered = master->line;
    child_say(child, "crash", 5);
    return master_wait(master, is_gone, child) ||
           master_fail(master, "process %d did not crash", line->id);
}

static bool play_arm(struct master *master, const struct script_line *line)
{
    struct child *child = find(master, line->id);

    if (child == NULL)
        return false;
    if (child->state == CHILD_GONE) {
        master_note(master, "process %d has already ended", line->id);
        return true;
    }
    master->pong = false;
    master->complaint[0] = '\0';
    child->armed = true;
    child->ordered = master->line;
    child_say(child, line->text, strlen(line->text));
    child_say(child, "ping", 4);
    if (!master_wait(master, has_answered, child))
        return master_fail(master, "process %d did not answer", line->id);
    return master->complaint[0] == '\0' || master_fail(master, "%s", master->complaint);
}

/* Plays a line. Returns false if it has failed, and has reported that. */
static bool master_play(struct master *master, const struct script_line *line)
{
    assert(line->id < (int)DECREE_MEMBERS_MAX);
    switch (line->verb) {
    case SCRIPT_NOTHING:
    case SCRIPT_EXIT:
        return true;
    case SCRIPT_START:
        return play_start(master, line);
    case SCRIPT_MSG:
        return play_msg(master, line);
    case SCRIPT_WAIT:
        return play_wait(master, line);
    case SCRIPT_GET:
        return play_get(master, line);
    case SCRIPT_CRASH:
        return play_crash(master, line);
    case SCRIPT_ARM:
        return play_arm(master, line);
    }
    return false;
}
