/* SPDX-License-Identifier: MIT */
/* log_session.c -- queues the requests of one connection, and answers them in order.
 *
 *     first -> [PROP ready] -> [GET] -> [PROP under way] -> [WAIT] -> last
 *                  |
 *                  v  the answers that are due
 *
 * Proposals and reads go to the engine when they come. Other requests are evaluated only when it is
 * their turn to be answered, so a GET behind a PROP shows the item.
 */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "log_service_inside.h"
#include "member_forms.h"

#define LIMIT_TEXT_BYTES 24u

/* ---- the requests MEMBERS and CHANGE ---- */

#define NO_HOST "the member is reading its journal again; try later"

/* Writes the answer to MEMBERS. */
static void log_roster_write(const struct log_backend *backend, struct line_connection *connection)
{
    static const char *const roles[] = {[DECREE_ROLE_VOTER] = "voter",
                                        [DECREE_ROLE_LEARNER] = "learner",
                                        [DECREE_ROLE_JOINING] = "joining",
                                        [DECREE_ROLE_LEAVING] = "leaving"};
    static const char *const states[] = {[DECREE_PROGRESS_CURRENT] = "current",
                                         [DECREE_PROGRESS_BEHIND] = "behind",
                                         [DECREE_PROGRESS_SILENT] = "silent",
                                         [DECREE_PROGRESS_REPAIRING] = "repairing",
                                         [DECREE_PROGRESS_EMPTIED] = "emptied"};
    struct decree_member_list list;

    if (backend->host == NULL) {
        log_write_complaint(connection, &(struct log_complaint){LOG_ERROR_REFUSED, NO_HOST});
        return;
    }
    member_list_init(&list, host_roster(backend->host));
    member_list_note_progress(&list, backend->host);
    line_printf(connection, "MEMBERS %u %s\n", list.count, list.changing ? "changing" : "stable");
    for (uint32_t i = 0; i < list.count; i++) {
        const struct decree_member *member = &list.members[i];
        /* Take the name from the roster, because the list of members truncates long names. */
        const char *name = host_roster(backend->host)->members[i].contact.name;

        line_printf(connection, "MEMBER #%u %s %s %s %s\n", member->id,
                    name[0] != '\0' ? name : "-",
                    member->address[0] != '\0' ? member->address : "-", roles[member->role],
                    states[member->progress]);
    }
}

static bool log_roster_word_is(struct log_form word, const char *text)
{
    return word.size > 0 && word.size == strlen(text) && memcmp(word.data, text, word.size) == 0;
}

/* Finds a member by its name, or by "#" and its id. Of two members with the same name it returns
 * the newer. Returns 0 if none matches. */
static decree_node_id log_roster_find(const struct roster *roster, struct log_form word)
{
    for (uint32_t i = roster->count; i-- > 0;) {
        const struct roster_member *member = &roster->members[i];
        char number[LOG_NAME_BYTES];

        (void)snprintf(number, sizeof(number), "#%u", member->id);
        if (log_roster_word_is(word, number) || log_roster_word_is(word, member->contact.name))
            return member->id;
    }
    return 0;
}

/* Passes a CHANGE request to the engine. Errors: INVALID, REFUSED, FULL, NOMEM. After an error,
 * `done` is not called. The error's explanation needs a buffer of SENTENCE_BYTES. */
static int log_roster_change(struct log_backend *backend, const struct log_line *line,
                             engine_changed *done, void *argument, char *error_text)
{
    struct engine *engine = backend->host == NULL ? NULL : host_engine(backend->host);
    struct decree_change given = {.kind = line->change};
    struct roster_change change;
    char *to = NULL;
    int error;

    if (!backend->takes_changes)
        return sentence_fail(error_text, DECREE_REFUSED,
                             "change the members of this cluster with 'decree member'");
    if (engine == NULL)
        return sentence_fail(error_text, DECREE_REFUSED, NO_HOST);
    given.member = log_roster_find(host_roster(backend->host), line->member);
    if (given.member == 0 && line->member.size > 0)
        return sentence_fail(error_text, DECREE_REFUSED, "there is no such member; see MEMBERS");
    if (line->to.size > 0 && (to = strndup((const char *)line->to.data, line->to.size)) == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    given.to = to;
    error = member_change_parse(&change, &given, error_text);
    free(to);
    if (error != 0)
        return error;
    error = engine_change(engine, &change, member_change_timeout_ns(&given), done, argument);
    if (error == DECREE_FULL)
        return sentence_fail(error_text, error, "too many changes wait already; try later");
    return sentence_explain(error_text, error);
}

/* ---- requests ---- */

static void free_request(struct log_request *request)
{
    if (request->verb == LOG_AUTH)
        explicit_bzero(request->sentence, strlen(request->sentence));
    decree_value_unref(request->command);
    free(request);
}

/* Allocates a request with sentence_bytes for its text, including the final zero. If memory runs
 * out, it drops the connection and returns NULL. */
static struct log_request *new_request(struct log_session *session, enum log_verb verb,
                                       size_t sentence_bytes)
{
    struct log_request *request = calloc(1, sizeof(*request) + sentence_bytes);

    if (request == NULL) {
        line_drop(session->connection);
        return NULL;
    }
    request->service = session->service;
    request->session = session;
    request->verb = verb;
    return request;
}

static void append(struct log_session *session, struct log_request *request)
{
    *session->last = request;
    session->last = &request->next;
    session->request_count++;
    if (session->request_count >= LOG_REQUESTS_MAX && !session->crowded) {
        session->crowded = true;
        line_pause(session->connection);
    }
}

static void remove_first(struct log_session *session)
{
    struct log_request *request = session->first;

    session->first = request->next;
    if (session->first == NULL)
        session->last = &session->first;
    session->request_count--;
    free_request(request);
    if (session->crowded && session->request_count <= LOG_REQUESTS_MAX / 2) {
        session->crowded = false;
        line_resume(session->connection);
    }
}

/* ---- the engine ---- */

/* Marks the session as having answers to write. All of its answers are written together, after the
 * turn. */
static void touch(struct log_session *session)
{
    if (list_alone(&session->touched_link))
        list_append(&session->service->touched, &session->touched_link);
}

static void on_done(void *argument, int error, decree_slot slot, void *result)
{
    struct log_request *request = argument;
    const struct ordered_log_result *entered = result;

    assert(error != 0 || slot > 0 || result == NULL);
    assert(request->service->under_way > 0);
    request->service->under_way--;
    request->service->room = true;
    request->ready = true;
    request->error = error;
    if (error == 0 && entered != NULL) {
        request->error = entered->error;
        request->index = entered->index;
    }
    if (request->session != NULL)
        touch(request->session);
    else
        free_request(request);
}

/* Gives the request to the engine. Returns false if the engine has no room. */
static bool hand_to_engine(struct log_request *request)
{
    struct log_backend *backend = request->service->backend;
    int error = request->command == NULL
                    ? log_backend_read(backend, on_done, request)
                    : log_backend_propose(backend, request->command, on_done, request);

    assert(error == 0 || error == DECREE_FULL);
    if (error == 0)
        request->service->under_way++;
    return error == 0;
}

static void begin(struct log_session *session, struct log_request *request)
{
    struct log_service *service = session->service;

    request->asks_engine = true;
    append(session, request);
    if (list_alone(&service->stalled) && hand_to_engine(request))
        return;
    assert(session->newest == NULL); /* a stalled session reads no further request */
    session->newest = request;
    list_append(&service->stalled, &session->stalled_link);
    line_pause(session->connection);
    log_service_note_stalled(service);
}

bool log_session_retry(struct log_session *session)
{
    assert(session->newest != NULL);
    if (!hand_to_engine(session->newest))
        return false;
    session->newest = NULL;
    list_remove(&session->stalled_link);
    line_resume(session->connection);
    return true;
}

static void note_change(void *argument, int error, decree_node_id, const char *text)
{
    struct log_request *request = argument;

    request->ready = true;
    if (error == DECREE_INVALID)
        request->code = LOG_ERROR_SYNTAX;
    else if (error == DECREE_LOST)
        request->code = LOG_ERROR_LOST;
    else if (error != 0)
        request->code = LOG_ERROR_REFUSED;
    snprintf(request->sentence, LOG_SENTENCE_BYTES, "%.*s", (int)LOG_SENTENCE_BYTES - 1, text);
}

static void on_changed(void *argument, int error, const struct roster_outcome *outcome)
{
    member_change_report(error, outcome, note_change, argument);
    on_done(argument, error, 0, NULL);
}

static void begin_change(struct log_request *request, const struct log_line *line)
{
    char text[SENTENCE_BYTES] = "";
    int error = log_roster_change(request->service->backend, line, on_changed, request, text);

    request->asks_engine = true;
    if (error == 0)
        request->service->under_way++;
    else
        note_change(request, error, 0, text);
}

/* ---- answers ---- */

static void write_engine_error(struct line_connection *connection,
                               const struct log_request *request)
{
    struct log_complaint complaint = {0};

    if (request->error == DECREE_CONFLICT)
        log_complain(&complaint, LOG_ERROR_CONFLICT,
                     "request %" PRIu64 " of this member is item %" PRIu64
                     " already, with another value",
                     request->request_id, request->index);
    else if (request->error == DECREE_REFUSED)
        log_rights_complain(&complaint, request->verb, KV_PERMISSION_DENIED);
    else
        log_complain(
            &complaint, LOG_ERROR_LOST,
            "the outcome is unknown at this member; send the request again with the same id");
    log_write_complaint(connection, &complaint);
}

static bool park(struct log_session *session)
{
    if (list_alone(&session->parked_link))
        list_append(&session->service->parked, &session->parked_link);
    return false;
}

/* Writes the answer CHOSEN, or returns false if it has to wait. The values come from the request's
 * own command, because the log may have dropped the item. */
static bool answer_chosen(struct log_session *session, const struct log_request *request)
{
    struct log_user user;
    size_t head = log_user_decode(request->command->data, request->command->size, &user);
    struct log_command item;
    bool readable;

    if (request->index > ordered_log_last(session->service->backend->items))
        /* The node was reopened, and does not have the item yet. */
        return park(session);
    readable = log_command_decode(request->command->data + head, request->command->size - head,
                                  &item);
    assert(readable);
    (void)readable;
    line_printf(session->connection, "CHOSEN %" PRIu64 " %" PRIu64 " ", request->index,
                request->request_id);
    log_write_values(session->connection, &item);
    return true;
}

static bool answer_engine(struct log_session *session, const struct log_request *request)
{
    if (request->error != 0)
        write_engine_error(session->connection, request);
    else if (request->verb == LOG_SYNC)
        line_printf(session->connection, "SYNCED %" PRIu64 "\n",
                    ordered_log_last(session->service->backend->items));
    else
        return answer_chosen(session, request);
    return true;
}

static void write_dropped(struct log_session *session, uint64_t index)
{
    uint64_t first = ordered_log_first(session->service->backend->items);
    struct log_complaint complaint = {0};

    log_complain(&complaint, LOG_ERROR_COMPACTED,
                 "item %" PRIu64 " is dropped; the first one is %" PRIu64, index, first);
    log_write_complaint(session->connection, &complaint);
}

static void begin_get(struct log_session *session, struct log_request *request)
{
    uint64_t last = ordered_log_last(session->service->backend->items);
    uint64_t there = request->index > last ? 0 : last - request->index + 1;

    if (request->count > there)
        request->count = there;
    request->begun = true;
    line_printf(session->connection, "ITEMS %" PRIu64 " %" PRIu64 "\n", request->count, last);
}

/* Writes the items of a GET, as many as the client has room for. The others follow when it has read
 * those. Returns true when the answer is complete. */
static bool answer_get(struct log_session *session, struct log_request *request)
{
    const struct ordered_log *items = session->service->backend->items;

    if (request->error != 0)
        return answer_engine(session, request);
    if (!request->begun && request->index < ordered_log_first(items)) {
        write_dropped(session, request->index);
        return true;
    }
    if (!request->begun)
        begin_get(session, request);
    while (request->count > 0) {
        struct log_command item;
        char name[LOG_NAME_BYTES];

        /* The log has dropped the item, so the answer ends early. */
        if (request->index < ordered_log_first(items)) {
            request->broken = true;
            write_dropped(session, request->index);
            line_finish(session->connection);
            return false;
        }
        if (request->index > ordered_log_last(items))
            /* The node was reopened, and does not have the item yet. */
            return park(session);
        if (line_unread(session->connection) > LOG_UNREAD_BYTES_MAX)
            return false;
        item = ordered_log_item(items, request->index, NULL);
        line_printf(session->connection, "ITEM %" PRIu64 " %" PRIu64 " %s ", request->index,
                    item.request_id,
                    log_backend_name(session->service->backend, item.origin, name));
        log_write_values(session->connection, &item);
        request->index++;
        request->count--;
    }
    return true;
}

static bool answer_wait(struct log_session *session, const struct log_request *request)
{
    uint64_t last = ordered_log_last(session->service->backend->items);

    if (last < request->index)
        return park(session);
    line_printf(session->connection, "REACHED %" PRIu64 "\n", last);
    return true;
}

/* Returns a limit for the log's size as text. That is "all" if there is no limit, and otherwise the
 * number, which is written to `text`. */
static const char *print_limit(uint64_t limit, char text[static LIMIT_TEXT_BYTES])
{
    if (limit == UINT64_MAX)
        return "all";
    snprintf(text, LIMIT_TEXT_BYTES, "%" PRIu64, limit);
    return text;
}

static bool answer_status(struct log_session *session)
{
    const struct log_backend *backend = session->service->backend;
    const struct decree_status *status = backend->host == NULL ? NULL
                                                               : host_latest_status(backend->host);
    const char *trouble = backend->host == NULL ? "the member is reading its journal again"
                                                : host_trouble(backend->host);
    struct log_limits limits = ordered_log_limits(backend->items);
    char items[LIMIT_TEXT_BYTES], bytes[LIMIT_TEXT_BYTES];
    char self[LOG_NAME_BYTES], leader[LOG_NAME_BYTES];
    struct ordered_log_stats stats;

    ordered_log_stats(backend->items, &stats);
    line_printf(
        session->connection,
        "STATUS member=%s leader=%s last=%" PRIu64 " item_bytes=%" PRIu64 " memory_bytes=%" PRIu64
        " repeated=%" PRIu64 " decided_slots=%" PRIu64 " unknown_commands=%" PRIu64
        " under_way=%" PRIu32 " first=%" PRIu64 " keep_items=%s keep_bytes=%s trouble=\"%s\"\n",
        log_backend_name(backend, backend->self, self),
        status == NULL || status->leader == 0 ? "none"
                                              : log_backend_name(backend, status->leader, leader),
        stats.last, stats.item_bytes, stats.memory_bytes, stats.repeated,
        status == NULL ? 0 : status->decided, backend->machines->unknown,
        session->service->under_way, stats.first, print_limit(limits.items, items),
        print_limit(limits.bytes, bytes), trouble == NULL ? "" : trouble);
    return true;
}

static bool answer_mistake(struct log_session *session, const struct log_request *request)
{
    struct log_complaint complaint = {0};

    log_complain(&complaint, request->code, "%s", request->sentence);
    log_write_complaint(session->connection, &complaint);
    return true;
}

static bool answer_change(struct log_session *session, const struct log_request *request)
{
    if (request->code != LOG_ERROR_NONE)
        return answer_mistake(session, request);
    line_printf(session->connection, "CHANGED\n");
    return true;
}

static bool answer_auth(struct log_session *session, const struct log_request *request)
{
    session->caller = (struct caller){0};
    session->sent_token = true;
    if (request->error != 0)
        write_engine_error(session->connection, request);
    else
        log_rights_log_in(session, request->sentence);
    line_resume(session->connection);
    return true;
}

static bool answer_denied(struct log_session *session, struct log_request *request,
                          enum kv_error error)
{
    struct log_complaint complaint = {0};

    log_rights_complain(&complaint, request->verb, error);
    log_write_complaint(session->connection, &complaint);
    /* A GET that has begun gets fewer items than it has announced. */
    request->broken = request->begun;
    if (request->broken)
        line_finish(session->connection);
    return !request->broken;
}

/* Writes the answer to a request. Returns false if that is not possible or not complete yet. */
static bool answer(struct log_session *session, struct log_request *request)
{
    enum kv_error error;

    if (request->broken || (request->asks_engine && !request->ready))
        return false;
    error = request->verb == LOG_PROP ? KV_OK : log_rights_judge(session, request->verb);
    if (error != KV_OK)
        return answer_denied(session, request, error);
    switch (request->verb) {
    case LOG_AUTH:
        return answer_auth(session, request);
    case LOG_PROP:
    case LOG_MPROP:
    case LOG_SYNC:
        return answer_engine(session, request);
    case LOG_GET:
        return answer_get(session, request);
    case LOG_WAIT:
        return answer_wait(session, request);
    case LOG_STATUS:
        return answer_status(session);
    case LOG_MEMBERS:
        log_roster_write(session->service->backend, session->connection);
        return true;
    case LOG_CHANGE:
        return answer_change(session, request);
    case LOG_HELP:
        log_write_help(session->connection);
        return true;
    case LOG_QUIT:
        line_printf(session->connection, "BYE\n");
        line_finish(session->connection);
        return true;
    case LOG_VERB_NONE:
        return answer_mistake(session, request);
    }
    return true;
}

void log_session_advance(struct log_session *session)
{
    list_remove(&session->touched_link);
    list_remove(&session->parked_link);
    while (session->first != NULL && answer(session, session->first))
        remove_first(session);
    if (session->first == NULL && session->ended)
        line_finish(session->connection);
}

/* ---- beginning requests ---- */

void log_session_ask(struct log_session *session, const struct log_line *line)
{
    size_t text_bytes = line->verb == LOG_CHANGE ? LOG_SENTENCE_BYTES : line->value.size + 1;
    struct log_request *request = new_request(session, line->verb, text_bytes);

    if (request == NULL)
        return;
    request->index = line->index;
    request->count = line->count;
    if (line->verb == LOG_QUIT)
        session->gather.state = GATHER_OVER;
    if (line->verb == LOG_CHANGE)
        begin_change(request, line);
    /* Later requests wait for AUTH, because they belong to the new user. */
    if (line->verb == LOG_AUTH) {
        memcpy(request->sentence, line->value.data, line->value.size);
        line_pause(session->connection);
    }
    if (line->verb == LOG_SYNC || line->verb == LOG_AUTH ||
        (line->verb == LOG_GET && log_rights_need_read(session->service)))
        begin(session, request);
    else
        append(session, request);
    if (session->first == request)
        log_session_advance(session);
}

void log_session_refuse(struct log_session *session, const struct log_complaint *complaint)
{
    size_t bytes = strlen(complaint->sentence) + 1;
    struct log_request *request = new_request(session, LOG_VERB_NONE, bytes);

    assert(complaint->code != LOG_ERROR_NONE);
    if (request == NULL)
        return;
    request->code = complaint->code;
    memcpy(request->sentence, complaint->sentence, bytes);
    append(session, request);
    if (session->first == request)
        log_session_advance(session);
}

void log_session_give_up(struct log_session *session, const struct log_complaint *complaint)
{
    struct log_line quit = {.verb = LOG_QUIT};

    log_session_refuse(session, complaint);
    log_session_ask(session, &quit);
}

void log_session_enter(struct log_session *session, uint64_t request_id,
                       const struct decree_log_value *values, uint32_t value_count)
{
    const struct log_backend *backend = session->service->backend;
    struct log_complaint complaint = {0};
    struct decree_value *command = NULL;
    struct log_request *request;
    struct command_caller caller = log_rights_caller(session);
    enum kv_error verdict = log_backend_permits(backend, &caller, AUTH_WRITE);
    int error = verdict != KV_OK
                    ? DECREE_REFUSED
                    : log_backend_make(backend, &caller, request_id, values, value_count, &command);

    if (error == DECREE_REFUSED)
        log_rights_complain(&complaint, LOG_PROP, verdict);
    else if (error == DECREE_TOO_LARGE)
        log_complain(&complaint, LOG_ERROR_TOO_LARGE,
                     "an item may have at most %" PRIu32 " bytes in total",
                     backend->item_bytes_max);
    else if (error != 0 && log_backend_is_full(backend))
        log_complain(&complaint, LOG_ERROR_MEMORY, "the member's memory is full; raise its limit");
    else if (error != 0)
        log_complain(&complaint, LOG_ERROR_MEMORY, "out of memory");
    if (error != 0) {
        log_session_refuse(session, &complaint);
        return;
    }
    request = new_request(session, LOG_PROP, 0);
    if (request == NULL) {
        decree_value_unref(command);
        return;
    }
    request->command = command;
    request->request_id = request_id;
    begin(session, request);
}

/* ---- lifetime ---- */

struct log_session *log_session_new(struct log_service *service, struct line_connection *connection)
{
    struct log_session *session = calloc(1, sizeof(*session));

    if (session == NULL)
        return NULL;
    session->service = service;
    session->connection = connection;
    session->last = &session->first;
    session->gather.state = GATHER_NOTHING;
    list_init(&session->link);
    list_init(&session->touched_link);
    list_init(&session->parked_link);
    list_init(&session->stalled_link);
    list_append(&service->sessions, &session->link);
    return session;
}

static bool is_under_way(const struct log_session *session, const struct log_request *request)
{
    assert(request->verb != LOG_MPROP);
    return request->asks_engine && !request->ready && request != session->newest;
}

void log_session_free(struct log_session *session)
{
    for (struct log_request *request = session->first, *next; request != NULL; request = next) {
        next = request->next;
        if (is_under_way(session, request))
            request->session = NULL;
        else
            free_request(request);
    }
    list_remove(&session->link);
    list_remove(&session->touched_link);
    list_remove(&session->parked_link);
    list_remove(&session->stalled_link);
    log_gather_release(session);
    free(session);
}
