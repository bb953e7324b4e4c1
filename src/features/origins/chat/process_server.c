/* SPDX-License-Identifier: MIT */
/* process_server.c -- one process of the chat log. It takes commands as lines from `decree master`, and runs a node.
 *
 *     folder and addresses -> pid file, locked -> the port for the master -> node -> 'ready'
 *
 * Node and port share one loop. A request for the log is answered in a check handle, after the
 * node's turn has processed all that came before it.
 */
#include "process_server.h"

#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include <uv.h>

#include "chat_log.h"
#include "failed_journal.h"
#include "failpoints.h"
#include "host.h"
#include "line_server.h"
#include "number.h"
#include "pid_file.h"

/* The state of one client's connection. It outlives the connection, because the client's
 * requests may still complete after the connection has closed. */
struct session {
    struct process *process;
    struct line_connection *connection; /* NULL once it is closed */
    bool ended;                         /* The client sends no more lines. */
    uint32_t references;
};

/* A text that waits to be decided and applied. */
struct message {
    struct message *next;
    struct session *session;
    char id[MESSAGE_ID_BYTES];
    uint64_t since_ms;
    uint32_t size;
    char text[];
};

/* A client's request to see the log. */
struct ask {
    struct ask *next;
    struct session *session;
    /* The answer waits until this slot is applied. If it is 0, the request has named no slot. */
    decree_slot slot;
    uint64_t iteration; /* the iteration of the loop in which the request came */
    uint64_t since_ms;
    bool reading; /* A linearizable read for this request is under way. */
    bool answered;
};

/* An order from the master to crash at a failpoint. */
struct order {
    enum failpoint_when when; /* NEVER if no crash is ordered */
    uint32_t receivers;
};

struct process {
    uv_loop_t loop;
    uv_signal_t signals[2];
    uv_check_t check; /* runs after each turn of the host */
    uv_timer_t tick;  /* runs while a request waits */
    const struct process_options *options;
    struct run_folder folder;
    struct cluster_spec cluster;
    struct pid_file pid_file;
    char pid_path[RUN_PATH_BYTES], data_path[RUN_PATH_BYTES];
    struct failpoints *failpoints;
    struct chat_log *log;
    struct host *host; /* NULL: not open */
    struct line_server *lines;
    uint16_t port;
    bool stopping;

    struct order orders[FAILPOINTS];
    struct decree_ballot led; /* the last ballot in which this process was seen to lead */
    /* When this process began to lead, earlier leaders had left proposals up to this slot. */
    decree_slot inherited;

    uint64_t iteration;
    uint64_t campaign_at_ms; /* The process starts no election before this time. */
    struct message *held, **held_end;
    struct ask *asks;
};

static void process_look(struct process *process);
static void process_order(struct process *process, enum failpoint point, enum failpoint_when when,
                          uint32_t receivers);
static void process_on_msg(struct process *process, struct session *session, const char *id,
                           const char *text);
static void process_on_get(struct process *process, struct session *session, decree_slot slot);

/* The following functions parse the lines of a master, which process_server.h defines. */

#define WORDS_MAX (DECREE_MEMBERS_MAX + 2u)
#define REPLY_BYTES 1024u

static const char help_text[] =
    "msg ID TEXT | get chatLog [SLOT] | crash | crashAfterP1b | crashAfterP2b | crashP1a [IDS] | "
    "crashP2a [IDS] | crashDecision [IDS] | ping | help";

/* ---- sessions and answers ---- */

static struct session *session_ref(struct session *session)
{
    session->references++;
    return session;
}

static void session_unref(struct session *session)
{
    assert(session->references > 0);
    session->references--;
    if (session->references == 0)
        free(session);
    else if (session->references == 1 && session->ended && session->connection != NULL)
        line_finish(session->connection); /* The client has had all its answers. */
}

/* Sends "LENGTH-word bytes", if the connection is still open. */
static void session_reply_bytes(struct session *session, const char *word, const char *bytes,
                                size_t size)
{
    if (session->connection == NULL)
        return;
    line_printf(session->connection, "%zu-%s ", strlen(word) + 1 + size, word);
    line_write(session->connection, bytes, size);
}

__attribute__((format(printf, 3, 4))) static void session_reply(struct session *session,
                                                                const char *word,
                                                                const char *format, ...)
{
    char text[REPLY_BYTES];
    va_list arguments;
    int size;

    va_start(arguments, format);
    size = vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    assert(size >= 0);
    if ((size_t)size >= sizeof(text))
        size = (int)sizeof(text) - 1;
    session_reply_bytes(session, word, text, (size_t)size);
}

/* ---- crashes ---- */

static void arm_sending(struct process *process, struct session *session, enum failpoint point,
                        char **ids, size_t count)
{
    uint32_t receivers = 0;

    for (size_t i = 0; i < count; i++) {
        uint64_t id;

        if (!number_parse(ids[i], 0, process->options->count - 1, &id)) {
            session_reply(session, "error", "the ID of a process must be from 0 to %u, not '%.40s'",
                          process->options->count - 1, ids[i]);
            return;
        }
        receivers |= 1u << id;
    }
    process_order(process, point, count == 0 ? FAILPOINT_BEFORE : FAILPOINT_AFTER, receivers);
}

/* Handles a line that orders a crash. Returns false if the first word is no such order. */
static bool on_crash(struct process *process, struct session *session, char **words, size_t count)
{
    static const struct {
        const char *word;
        enum failpoint point;
        bool names;
    } crashes[] = {
        {"crash", FAILPOINT_NONE, false},        {"crashAfterP1b", FAILPOINT_P1B, false},
        {"crashAfterP2b", FAILPOINT_P2B, false}, {"crashP1a", FAILPOINT_P1A, true},
        {"crashP2a", FAILPOINT_P2A, true},       {"crashDecision", FAILPOINT_DECISION, true},
    };

    for (size_t i = 0; i < sizeof(crashes) / sizeof(crashes[0]); i++) {
        if (strcasecmp(words[0], crashes[i].word) != 0)
            continue;
        if (!crashes[i].names && count > 1)
            session_reply(session, "error", "%s takes no arguments", crashes[i].word);
        else if (crashes[i].point == FAILPOINT_NONE)
            failpoints_crash(process->failpoints);
        else if (crashes[i].names)
            arm_sending(process, session, crashes[i].point, words + 1, count - 1);
        else
            process_order(process, crashes[i].point, FAILPOINT_AFTER, FAILPOINT_TO_ALL);
        return true;
    }
    return false;
}

/* ---- lines ---- */

/* Splits off the next word, or returns NULL if there is none. */
static char *process_lines_next_word(char **rest)
{
    char *word;

    *rest += strspn(*rest, " \t");
    word = *rest;
    *rest += strcspn(*rest, " \t");
    if (**rest != '\0')
        *(*rest)++ = '\0';
    return word[0] == '\0' ? NULL : word;
}

static bool dispatch_msg(struct process *process, struct session *session, char *rest)
{
    const char *id = process_lines_next_word(&rest);

    rest += strspn(rest, " \t");
    if (id == NULL || rest[0] == '\0')
        session_reply(session, "error", "write: msg ID TEXT");
    else
        process_on_msg(process, session, id, rest);
    return true;
}

static bool dispatch_words(struct process *process, struct session *session, char *rest)
{
    char *words[WORDS_MAX];
    size_t count = 0;
    uint64_t slot = 0;

    while (count < WORDS_MAX && (words[count] = process_lines_next_word(&rest)) != NULL)
        count++;
    if (count == 0)
        return true;
    if (count >= 2 && strcasecmp(words[0], "get") == 0 && strcasecmp(words[1], "chatLog") == 0) {
        if (count > 3 || (count == 3 && !number_parse(words[2], 0, UINT64_MAX, &slot)))
            session_reply(session, "error", "write: get chatLog [SLOT]");
        else
            process_on_get(process, session, slot);
        return true;
    }
    if (count == 1 && strcasecmp(words[0], "ping") == 0)
        session_reply_bytes(session, "pong", "", 0);
    else if (count == 1 && strcasecmp(words[0], "help") == 0)
        session_reply_bytes(session, "help", help_text, strlen(help_text));
    else
        return on_crash(process, session, words, count);
    return true;
}

static void process_lines_on_line(void *context, struct line_connection *connection,
                                  const uint8_t *bytes, size_t size)
{
    struct process *process = context;
    struct session *session = line_data(connection);
    char *line = malloc(size + 1);
    char *rest = line;
    bool known = true;

    if (line == NULL || process->host == NULL || line_is_http(bytes, size)) {
        free(line);
        line_drop(connection);
        return;
    }
    memcpy(line, bytes, size);
    line[size] = '\0';
    while (size > 0 && (line[size - 1] == ' ' || line[size - 1] == '\t'))
        line[--size] = '\0';
    if (memchr(line, '\0', size) != NULL)
        session_reply(session, "error", "the line has a zero byte; texts cannot have one");
    else if (strncasecmp(line, "msg ", 4) == 0)
        known = dispatch_msg(process, session, rest + 4);
    else
        known = dispatch_words(process, session, rest);
    if (!known)
        session_reply(session, "error", "unknown command '%.60s'; the commands are: %s", line,
                      help_text);
    free(line);
}

static void on_opened(void *context, struct line_connection *connection)
{
    struct session *session = malloc(sizeof(*session));

    if (session == NULL) {
        line_drop(connection);
        return;
    }
    *session = (struct session){.process = context, .connection = connection, .references = 1};
    line_set_data(connection, session);
}

static void on_closed(void *, struct line_connection *connection)
{
    struct session *session = line_data(connection);

    if (session == NULL)
        return;
    session->connection = NULL;
    session_unref(session);
}

static void on_too_long(void *, struct line_connection *connection)
{
    session_reply(line_data(connection), "error", "the line is too long");
}

/* Notes that the client sends no more lines. The connection stays open while answers are due. */
static void on_ended(void *, struct line_connection *connection)
{
    struct session *session = line_data(connection);

    session->ended = true;
    if (session->references == 1)
        line_finish(connection);
}

/* Returns the handler for the lines on the master's port. */
static struct line_handler process_lines(struct process *process)
{
    return (struct line_handler){.context = process,
                                 .opened = on_opened,
                                 .line = process_lines_on_line,
                                 .too_long = on_too_long,
                                 .ended = on_ended,
                                 .closed = on_closed};
}

/* ---- the work that takes time ---- */

/* This part handles texts on their way into the log, and requests to see the log.
 *
 *     msg --> engine ------------------------------> apply --> ack
 *        \--> held: until this process leads, or dies on the way there
 *     get chatLog --> a struct ask, which is checked after each turn
 *
 * If `get chatLog` names no slot to wait for, and a leader is known, the process first makes a
 * linearizable read. The answer then has everything that was acknowledged. If the leader does not
 * answer, the process shows its own copy of the log.
 */

#define TICK_MS 10u
#define READ_PATIENCE_MS 1000u
#define LEADER_PATIENCE_MS 300u
#define CAMPAIGN_AGAIN_MS 200u
#define RECEIVERS_PATIENCE_MS 3000u

/* ---- waiting ---- */

static void on_tick(uv_timer_t *tick)
{
    process_look(tick->data);
}

static void keep_looking(struct process *process)
{
    if (!uv_is_active((uv_handle_t *)&process->tick))
        uv_timer_start(&process->tick, on_tick, TICK_MS, TICK_MS);
    /* host_engine() is called only for its side effect: the host runs a turn before
     * process->check runs again. */
    (void)host_engine(process->host);
}

/*
 * Starts an election. A process that loses tries again after a random delay, so that it does not
 * collide with others.
 */
static void process_work_campaign(struct process *process)
{
    uint64_t now_ms = uv_now(&process->loop);
    struct engine *engine = host_engine(process->host);
    uint8_t jitter = 0;

    if (now_ms < process->campaign_at_ms || engine == NULL ||
        !host_latest_status(process->host)->quorum_connected)
        return;
    (void)uv_random(NULL, NULL, &jitter, sizeof(jitter), 0, NULL);
    process->campaign_at_ms = now_ms + CAMPAIGN_AGAIN_MS + jitter;
    engine_campaign(engine);
}

/* ---- orders to crash ---- */

static bool is_ordered(const struct process *process, enum failpoint point)
{
    return process->orders[point].when != FAILPOINT_NEVER;
}

/* Returns true for the failpoints that only a leader reaches. */
static bool is_a_leaders(enum failpoint point)
{
    return point == FAILPOINT_P2A || point == FAILPOINT_DECISION;
}

static void arm(struct process *process, enum failpoint point)
{
    const struct order *order = &process->orders[point];

    failpoints_arm(process->failpoints, point, order->when, order->receivers);
}

/* Orders a crash at this failpoint. */
static void process_order(struct process *process, enum failpoint point, enum failpoint_when when,
                          uint32_t receivers)
{
    process->orders[point] = (struct order){when, receivers};
    if (!is_a_leaders(point))
        arm(process, point);
}

/* Returns true if this process leads, and has finished the proposals of earlier leaders. */
static bool leads(const struct process *process)
{
    const struct decree_status *status = host_latest_status(process->host);

    return status->leading && status->decided >= process->inherited;
}

/* Arms the ordered crash points that only a leader reaches. A new leader first proposes again
 * what earlier leaders have left unfinished. The crash is not meant for those proposals, so the
 * points are armed only once they are done. */
static void look_at_orders(struct process *process)
{
    const struct decree_status *status = host_latest_status(process->host);

    if (status->leading && decree_ballot_compare(process->led, status->leader_ballot) != 0) {
        process->led = status->leader_ballot;
        process->inherited = status->accepted;
    }
    for (int i = FAILPOINT_NONE + 1; i < FAILPOINTS; i++) {
        enum failpoint point = (enum failpoint)i;

        if (!is_ordered(process, point) || !is_a_leaders(point))
            continue;
        if (leads(process))
            arm(process, point);
        else
            failpoints_disarm(process->failpoints, point);
    }
}

/* ---- messages ---- */

static void message_free(struct message *message)
{
    session_unref(message->session);
    free(message);
}

static void on_decided(void *argument, int error, decree_slot, void *result)
{
    struct message *message = argument;

    assert(error != 0 || result != NULL);
    if (error == 0) /* An error means that the process is ending, so no ack is sent. */
        session_reply(message->session, "ack", "%s %llu", message->id,
                      (unsigned long long)*(const decree_slot *)result);
    message_free(message);
}

static void propose(struct process *process, struct message *message)
{
    struct request *request = request_new(false, message->size, on_decided, message);
    int error = DECREE_NOMEM;

    if (request != NULL) {
        memcpy(request->bytes, message->text, message->size);
        error = host_submit(process->host, request);
    }
    if (error == 0)
        return;
    if (request != NULL)
        request_drop(request);
    session_reply(message->session, "error", "message %s: %s", message->id,
                  decree_error_text(error));
    message_free(message);
}

static bool in_phase_1(const struct process *process)
{
    return is_ordered(process, FAILPOINT_P1A) || is_ordered(process, FAILPOINT_P1B);
}

static bool asks_others(const struct process *process)
{
    return in_phase_1(process) || is_ordered(process, FAILPOINT_P2A);
}

/*
 * Returns true if a crash is ordered at a point that the process reaches only by leading, or by
 * trying to.
 */
static bool must_lead(const struct process *process)
{
    return asks_others(process) || is_ordered(process, FAILPOINT_DECISION);
}

/* Handles the line `msg ID TEXT`. */
static void process_on_msg(struct process *process, struct session *session, const char *id,
                           const char *text)
{
    size_t size = strlen(text);
    struct message *message;
    decree_slot slot = chat_log_find(process->log, text, size);

    if (strlen(id) >= MESSAGE_ID_BYTES) {
        session_reply(session, "error", "the id of a message must have fewer than %u characters",
                      MESSAGE_ID_BYTES);
        return;
    }
    if (slot != 0 && !must_lead(process)) {
        session_reply(session, "ack", "%s %llu", id, (unsigned long long)slot);
        return;
    }
    message = malloc(sizeof(*message) + size);
    if (message == NULL) {
        session_reply(session, "error", "message %s: out of memory", id);
        return;
    }
    *message = (struct message){.session = session_ref(session),
                                .since_ms = uv_now(&process->loop),
                                .size = (uint32_t)size};
    memcpy(message->id, id, strlen(id) + 1);
    memcpy(message->text, text, size);
    if (!must_lead(process)) {
        propose(process, message);
        return;
    }
    /* The crash was ordered at a message to the other processes. A cluster of one sends no such
     * message, so the process crashes here instead. */
    if (process->options->count == 1 && asks_others(process))
        failpoints_crash(process->failpoints);
    *process->held_end = message;
    process->held_end = &message->next;
    keep_looking(process);
}

static struct message *take_held(struct process *process)
{
    struct message *message = process->held;

    if (message == NULL)
        return NULL;
    process->held = message->next;
    if (process->held == NULL)
        process->held_end = &process->held;
    message->next = NULL;
    return message;
}

/* A crash order may name processes that must still get their message before the crash. Just
 * after a start, there may be no connection to them yet. This returns true once all of them can
 * be reached, or after RECEIVERS_PATIENCE_MS. */
static bool reaches_named(const struct process *process)
{
    uint64_t waited_ms = uv_now(&process->loop) - process->held->since_ms;

    if (waited_ms >= RECEIVERS_PATIENCE_MS)
        return true;
    for (int point = FAILPOINT_NONE + 1; point < FAILPOINTS; point++) {
        const struct order *order = &process->orders[point];

        if (order->when == FAILPOINT_AFTER && order->receivers != FAILPOINT_TO_ALL &&
            !failpoints_reaches(process->failpoints, order->receivers))
            return false;
    }
    return true;
}

static void look_at_held(struct process *process)
{
    struct message *message;

    if (process->held == NULL || !reaches_named(process))
        return;
    if (in_phase_1(process) || !leads(process)) {
        if (in_phase_1(process) || !host_latest_status(process->host)->leading)
            process_work_campaign(process);
        return;
    }
    while ((message = take_held(process)) != NULL)
        propose(process, message);
}

/* ---- the log ---- */

static void answer(struct process *process, struct ask *ask)
{
    size_t size = 0;
    char *joined = chat_log_join(process->log, &size);

    assert(!ask->answered);
    ask->answered = true;
    if (joined == NULL)
        session_reply(ask->session, "error", "get chatLog: out of memory");
    else
        session_reply_bytes(ask->session, "chatLog", joined, size);
    free(joined);
}

static void ask_free(struct ask *ask)
{
    session_unref(ask->session);
    free(ask);
}

static void on_read(void *argument, int error, decree_slot, void *)
{
    struct ask *ask = argument;

    ask->reading = false;
    if (ask->answered)
        ask_free(ask); /* Nobody waits for the answer any more. */
    else if (error == 0)
        ask->iteration = 0;
}

static void read_from_leader(struct process *process, struct ask *ask)
{
    struct request *request = request_new(true, 0, on_read, ask);

    if (request == NULL)
        return;
    ask->reading = host_submit(process->host, request) == 0;
    if (!ask->reading)
        request_drop(request);
}

static void process_on_get(struct process *process, struct session *session, decree_slot slot)
{
    const struct decree_status *status = host_latest_status(process->host);
    struct ask *ask = malloc(sizeof(*ask));

    if (ask == NULL) {
        session_reply(session, "error", "get chatLog: out of memory");
        return;
    }
    *ask = (struct ask){.next = process->asks,
                        .session = session_ref(session),
                        .slot = slot,
                        .iteration = process->iteration,
                        .since_ms = uv_now(&process->loop)};
    process->asks = ask;
    if (slot == 0 && status->leader != 0)
        read_from_leader(process, ask);
    keep_looking(process);
}

static bool is_ripe(struct process *process, const struct ask *ask)
{
    const struct decree_status *status = host_latest_status(process->host);
    uint64_t waited_ms = uv_now(&process->loop) - ask->since_ms;

    if (ask->iteration >= process->iteration || status->decided < ask->slot) {
        /* Without a leader, nobody would send this process the decision of ask->slot. */
        if (status->leader == 0 && waited_ms >= LEADER_PATIENCE_MS && status->decided < ask->slot)
            process_work_campaign(process);
        return false;
    }
    return !ask->reading || waited_ms >= READ_PATIENCE_MS;
}

static void look_at_asks(struct process *process)
{
    struct ask **at = &process->asks;

    while (*at != NULL) {
        struct ask *ask = *at;

        if (ask->session->connection != NULL && !is_ripe(process, ask)) {
            at = &ask->next;
            continue;
        }
        *at = ask->next;
        answer(process, ask);
        if (!ask->reading)
            ask_free(ask);
    }
}

/* Continues all orders, messages and requests that wait. */
static void process_look(struct process *process)
{
    if (process->host == NULL || process->stopping)
        return;
    look_at_orders(process);
    look_at_held(process);
    look_at_asks(process);
    if (process->held == NULL && process->asks == NULL)
        uv_timer_stop(&process->tick);
}

/* Drops the messages and requests that wait, because the host is gone. */
static void process_forget(struct process *process)
{
    struct message *message;
    struct ask *ask;

    while ((message = take_held(process)) != NULL)
        message_free(message);
    while ((ask = process->asks) != NULL) {
        process->asks = ask->next;
        ask_free(ask);
    }
}

/* ---- start and stop ---- */

/* The timeouts are short, because crash tests wait for the election after a crash. */
#define HEARTBEAT_MS 50u
#define ELECTION_MS 500u
#define LISTEN_HOST "127.0.0.1"

/* ---- stopping ---- */

static void close_handles(struct process *process)
{
    uv_handle_t *handles[] = {(uv_handle_t *)&process->signals[0],
                              (uv_handle_t *)&process->signals[1], (uv_handle_t *)&process->check,
                              (uv_handle_t *)&process->tick};

    process_forget(process);
    for (size_t i = 0; i < sizeof(handles) / sizeof(handles[0]); i++)
        uv_close(handles[i], NULL);
}

static void process_server_on_host_closed(void *context)
{
    struct process *process = context;

    process->host = NULL;
    close_handles(process);
}

static void on_lines_closed(void *context)
{
    struct process *process = context;

    process->lines = NULL;
    if (process->host != NULL)
        host_close(process->host, process_server_on_host_closed, process);
    else
        close_handles(process);
}

static void process_server_stop(struct process *process)
{
    assert(!process->stopping);
    process->stopping = true;
    if (process->lines != NULL)
        line_server_close(process->lines, on_lines_closed, process);
    else
        on_lines_closed(process);
}

static void process_server_on_signal(uv_signal_t *handle, int number)
{
    struct process *process = handle->data;

    if (process->stopping)
        _exit(128 + number);
    log_info(process->options->logger, "stopping", "id=%u signal=%d", process->options->id, number);
    process_server_stop(process);
}

/* ---- starting ---- */

static void on_check(uv_check_t *check)
{
    struct process *process = check->data;

    process_look(process);
    process->iteration++;
}

static int init_loop(struct process *process, char *sentence)
{
    if (uv_loop_init(&process->loop) != 0)
        return sentence_fail(sentence, DECREE_IO, "cannot set up an event loop");
    for (size_t i = 0; i < 2; i++) {
        uv_signal_init(&process->loop, &process->signals[i]);
        process->signals[i].data = process;
    }
    uv_check_init(&process->loop, &process->check);
    uv_timer_init(&process->loop, &process->tick);
    process->check.data = process->tick.data = process;
    process->iteration = 1;
    process->held_end = &process->held;
    return 0;
}

static int take_pid_file(struct process *process, char *sentence)
{
    uint32_t id = process->options->id;
    struct pid_claim claim = {0};
    char own[RUN_PATH_BYTES];
    int error;

    run_folder_path(process->folder.path, id, NULL, own);
    run_folder_path(process->folder.path, id, "pid", process->pid_path);
    run_folder_path(process->folder.path, id, "data", process->data_path);
    if (mkdir(own, 0700) != 0 && errno != EEXIST)
        return sentence_fail(sentence, DECREE_IO, "cannot make the folder %s: %s", own,
                             strerror(errno));
    error = pid_file_take(&process->pid_file, process->pid_path);
    if (error == -EWOULDBLOCK) {
        (void)pid_file_read(process->pid_path, &claim);
        return sentence_fail(sentence, DECREE_LOCKED,
                             "process %u of %s is already running, with pid %d", id,
                             process->folder.path, (int)claim.pid);
    }
    if (error != 0)
        return sentence_fail(sentence, DECREE_IO, "cannot write %s: %s", process->pid_path,
                             strerror(-error));
    return 0;
}

static void ignore_closed(void *context)
{
    assert(context != NULL);
}

static int listen_on(struct process *process, uint16_t port, char *sentence)
{
    struct line_handler handler = process_lines(process);
    int error = line_server_open(&process->lines, &process->loop, &handler, NULL,
                                 process->options->logger);

    if (error != 0)
        return sentence_explain(sentence, error);
    error = line_server_listen(process->lines, LISTEN_HOST, port, NULL, &process->port);
    if (error == UV_EADDRINUSE && process->options->any_port && port != 0) {
        line_server_close(process->lines, ignore_closed, process);
        return listen_on(process, 0, sentence);
    }
    if (error != 0)
        return sentence_fail(sentence, DECREE_IO, "cannot listen on " LISTEN_HOST ":%u: %s",
                             (unsigned)port, uv_strerror(error));
    return 0;
}

static int open_node(struct process *process, char *sentence)
{
    struct failpoints_options failpoints = {
        .self = process->options->id + 1,
        .member_count = process->options->count,
        .name = process->cluster.members[process->options->id].name,
        .logger = process->options->logger};
    struct host_options host = {
        .cluster = process->cluster,
        .self = process->options->id + 1,
        .cluster_token = process->folder.token,
        .data_dir = process->data_path,
        .heartbeat_ms = HEARTBEAT_MS,
        .election_ms = ELECTION_MS,
        .scout_on_demand = true,
        .journal_failed = failed_journal_exit,
        .logger = process->options->logger,
    };
    int error = failpoints_new(&process->failpoints, &failpoints);

    if (error == 0)
        error = chat_log_new(&process->log);
    if (error != 0)
        return sentence_explain(sentence, error);
    host.failpoints = process->failpoints;
    host.machine = chat_log_machine(process->log);
    return host_open(&process->host, &process->loop, &host, sentence);
}

static int open_all(struct process *process, char *sentence)
{
    int error = listen_on(process, process->options->port, sentence);

    if (error == 0 && pid_file_write(&process->pid_file, process->port) != 0)
        error = sentence_fail(sentence, DECREE_IO, "cannot write %s: %s", process->pid_path,
                              strerror(errno));
    if (error == 0)
        error = open_node(process, sentence);
    return error;
}

static void say_ready(const struct process *process)
{
    const struct process_options *options = process->options;
    char *path = realpath(process->folder.path, NULL);

    printf("ready id=%u port=%u peers=%s:%u folder=%s pid=%d path=%s\n", options->id,
           (unsigned)process->port, process->folder.host,
           (unsigned)process->folder.port + options->id, process->folder.path, (int)getpid(),
           path != NULL ? path : process->folder.path);
    fflush(stdout);
    free(path);
}

static int process_server_run(struct process *process, char *sentence)
{
    int error = init_loop(process, sentence);

    if (error != 0)
        return error;
    error = open_all(process, sentence);
    if (error != 0) {
        process_server_stop(process);
    } else {
        uv_signal_start(&process->signals[0], process_server_on_signal, SIGTERM);
        uv_signal_start(&process->signals[1], process_server_on_signal, SIGINT);
        uv_check_start(&process->check, on_check);
        say_ready(process);
    }
    uv_run(&process->loop, UV_RUN_DEFAULT);
    failpoints_free(process->failpoints);
    chat_log_free(process->log);
    uv_loop_close(&process->loop);
    return error;
}

int process_run(const struct process_options *options, char *sentence)
{
    struct process *process = calloc(1, sizeof(*process));
    int error;

    assert(options->count > 0);
    assert(options->id < options->count);
    if (process == NULL)
        return sentence_explain(sentence, DECREE_NOMEM);
    signal(SIGPIPE, SIG_IGN);
    process->options = options;
    error = run_folder_open(&process->folder, options->folder, options->count, sentence);
    if (error == 0) {
        run_folder_cluster(&process->folder, &process->cluster);
        error = take_pid_file(process, sentence);
    }
    if (error == 0) {
        error = process_server_run(process, sentence);
        pid_file_drop(&process->pid_file);
    }
    free(process);
    return error;
}
