/* SPDX-License-Identifier: MIT */
/* master.c -- reads a script line by line, and ends what it began; master_play.c does the lines.
 *
 * While the next line is not there yet (somebody types, or another program writes), the loop runs,
 * so a process that ends is noticed at once. Files cannot be watched by libuv's loop, but poll()
 * takes them, and the loop itself, as descriptors.
 */
#include "master.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "commands.h"
#include "master_inside.h"
#include "output_finish.h"
#include "text_lines.h"
#include "text_lookalike.h"
#include "utf8.h"

#define LINE_BYTES_MAX 65536u
#define STOP_MS 5000u
#define STATUS_INTERRUPTED 130

/* ---- saying ---- */

bool master_fail(struct master *master, const char *format, ...)
{
    va_list arguments;

    master->failed = true;
    if (master->line > 0)
        fprintf(stderr, "decree master: line %u: ", master->line);
    else
        fprintf(stderr, "decree master: ");
    va_start(arguments, format);
    vfprintf(stderr, format, arguments);
    va_end(arguments);
    fprintf(stderr, "\n");
    return false;
}

void master_note(const struct master *master, const char *format, ...)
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
}

static void master_on_signal(uv_signal_t *handle, int number)
{
    (void)number;
    ((struct master *)handle->data)->interrupted = true;
}

bool master_wait_ms(struct master *master, uint64_t patience_ms,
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

bool master_wait(struct master *master, bool (*question)(struct master *master, void *context),
                 void *context)
{
    return master_wait_ms(master, master->options->patience_ms, question, context);
}

/* ---- lines ---- */

/* Waits until the script has more, or is over. Returns false after a signal. */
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

/* The log takes any bytes, so a message in a code page is only a warning. */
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
    if (lookalike != NULL && lookalike->plain != ' ')
        return master_fail(master, "%s. The line has %s", sentence, lookalike->advice);
    return master_fail(master, "%s%s", sentence, is_utf8 ? "" : "; " TEXT_NOT_UTF8);
}

/* ---- the whole script ---- */

/* At a terminal a mistake is told, and the next line may be a better one. */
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

static bool all_gone(struct master *master, void *context)
{
    (void)context;
    for (size_t i = 0; i < master->all_count; i++)
        if (master->all[i]->handles > 0)
            return false;
    return true;
}

/* With data that stay, the processes get the time to end in good order. */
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
    if (script.descriptor < 0) {
        fprintf(stderr, "decree master: cannot read %s: %s\n", options->script, strerror(errno));
        return EXIT_USAGE;
    }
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
