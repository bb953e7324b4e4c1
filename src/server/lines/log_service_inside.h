/* SPDX-License-Identifier: MIT */
/* log_service_inside.h -- declares what the files behind log_service.h share. Only they include
 * it. */
#ifndef DECREE_SERVER_LOG_SERVICE_INSIDE_H
#define DECREE_SERVER_LOG_SERVICE_INSIDE_H

#include "byte_buffer.h"
#include "caller.h"
#include "linked_list.h"
#include "log_protocol.h"
#include "log_service.h"
#include "loop_part.h"

#define LOG_UNREAD_BYTES_MAX (1024u * 1024)
#define LOG_LINE_BYTES_MAX (64u * 1024)
/* Requests that have not arrived completely may hold this many bytes of values, in all sessions
 * together. */
#define LOG_GATHERED_BYTES_MAX ((size_t)256 << 20)
/* The limit for a session's unanswered requests. */
#define LOG_REQUESTS_MAX 8192u

struct log_service {
    /* The timer of this part runs while a session waits for room in the engine. */
    struct loop_part part;
    struct log_backend *backend;
    struct auth_state *auth;
    /* The auth revision at the last check, or 0 if authentication was off. */
    uint64_t auth_revision_seen;
    struct line_server *server;
    const struct logger *logger;
    struct list_link sessions;
    struct list_link touched; /* sessions with something that may be answered now */
    struct list_link parked;  /* sessions whose next answer waits for an item */
    struct list_link stalled; /* sessions whose newest request found no room, oldest first */
    /* The index of the log's last item when the sessions in `parked` were last checked. */
    uint64_t last_seen;
    uint32_t under_way;    /* proposals and reads in the engine */
    size_t gathered_bytes; /* the size of the values of incomplete requests */
    /* The engine may have room again: it has completed an operation since it was full. */
    bool room;
    bool draining;
    void (*drained)(void *context);
    void *drained_context;
    void (*closed)(void *context);
    void *closed_context;
};

struct log_request {
    struct log_request *next;
    struct log_service *service;
    /* The request's session, or NULL if the session has ended. In that case the request is freed
     * when the engine completes it. */
    struct log_session *session;
    enum log_verb verb; /* NONE marks an invalid request, whose error text is in `sentence`. */
    bool asks_engine;
    bool ready;               /* the engine has answered */
    bool begun;               /* GET: the first line of the answer is written */
    int error;                /* the error from the engine or the log */
    enum log_error_code code; /* why the request is invalid */
    uint64_t request_id;
    uint64_t index; /* the item's index; for GET, the next one to write */
    uint64_t count; /* GET: the number of items still to write */
    bool broken;    /* GET: the answer has ended early */
    /* The command of a PROP or MPROP. It is kept because the answer repeats its values. */
    struct decree_value *command;
    char sentence[]; /* an error text, or the token of AUTH */
};

enum gather_state {
    GATHER_NOTHING = 1, /* the next line is a request */
    GATHER_VALUE,       /* the next line is a value, or the size of one */
    GATHER_BYTES,
    GATHER_END, /* the newline after counted bytes is next */
    GATHER_OVER /* all further input is ignored */
};

/* The state of reading a request that has several lines. */
struct log_gather {
    enum gather_state state;
    uint64_t request_id;
    uint64_t wanted; /* values still to come */
    uint32_t count;
    struct byte_buffer bytes; /* the values so far, end to end */
    struct byte_buffer sizes; /* the size of each value, as a size_t */
    size_t charged_bytes;     /* this request's share of service->gathered_bytes */
    size_t left;              /* bytes of this value still to come */
    size_t value_size;
    struct log_complaint complaint;
};

struct log_session {
    struct log_service *service;
    struct line_connection *connection;
    struct list_link link;         /* in service->sessions */
    struct list_link touched_link; /* in service->touched, or in no list */
    struct list_link parked_link;  /* in service->parked, or in no list */
    struct list_link stalled_link; /* in service->stalled, or in no list */
    struct log_request *first, **last;
    /* The request that waits for room in the engine, while the session is stalled. */
    struct log_request *newest;
    uint32_t request_count;
    /* The connection is paused, because it has LOG_REQUESTS_MAX unanswered requests. */
    bool crowded;
    bool ended; /* the client sends no more */
    struct log_gather gather;
    struct caller caller;
    /* The client has sent AUTH. From then on its certificate no longer determines the user, even
     * if the token was bad. */
    bool sent_token;
};

/* ---- log_session.c ---- */

struct log_session *log_session_new(struct log_service *service,
                                    struct line_connection *connection);

/* Frees a session. Call this when its connection has closed. */
void log_session_free(struct log_session *session);

/* Begins to work on a request that was parsed without an error. */
void log_session_ask(struct log_session *session, const struct log_line *line);

/* Begins a request that appends an item to the log. */
void log_session_enter(struct log_session *session, uint64_t request_id,
                       const struct decree_log_value *values, uint32_t value_count);

/* Queues an error as the answer to an invalid request. It is written after the answers to earlier
 * requests. */
void log_session_refuse(struct log_session *session, const struct log_complaint *complaint);

/* Works like log_session_refuse(), and then ends the session, because it is unclear where the next
 * request begins. */
void log_session_give_up(struct log_session *session, const struct log_complaint *complaint);

/* Writes the answers that are due. */
void log_session_advance(struct log_session *session);

/* Passes the session's newest request to the engine again. Returns false if there is still no
 * room. */
bool log_session_retry(struct log_session *session);

/* Schedules a retry for the sessions that found no room in the engine. The retry happens when
 * the engine has completed an operation, or after RETRY_MS. */
void log_service_note_stalled(struct log_service *service);

/* ---- log_rights.c ---- */

/* Returns the session's user, which is borrowed from the session. It is nobody while authentication
 * is off. */
struct command_caller log_rights_caller(struct log_session *session);

/* Checks the session's right to make a request, by this member's store as it is now. */
enum kv_error log_rights_judge(struct log_session *session, enum log_verb verb);
void log_rights_complain(struct log_complaint *complaint, enum log_verb verb, enum kv_error error);

/* Returns true if a GET must wait for a linearizable read before its rights are checked. */
bool log_rights_need_read(const struct log_service *service);

/* Returns true if a user may have lost a right since the last call. */
bool log_rights_have_changed(struct log_service *service);

/* Handles AUTH, and writes its answer. The session gets the token's user, or none if the token is
 * bad. */
void log_rights_log_in(struct log_session *session, const char *token);

/* ---- log_gather.c ---- */

void log_gather_line(struct log_session *session, const uint8_t *bytes, size_t size);
void log_gather_counted(struct log_session *session, const uint8_t *bytes, size_t size);
void log_gather_too_long(struct log_session *session);
void log_gather_release(struct log_session *session);

#endif
