/* SPDX-License-Identifier: MIT */
/* log_service_inside.h -- what the files of the log service share. Only they include it. */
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
/* The limit for the values of all sessions' incomplete requests. */
#define LOG_GATHERED_BYTES_MAX ((size_t)256 << 20)
/* The limit for a session's unanswered requests. */
#define LOG_REQUESTS_MAX 8192u

struct log_service {
    struct loop_part part; /* its timer runs while a session is stalled */
    struct log_backend *backend;
    struct auth_state *auth;
    uint64_t auth_revision_seen; /* 0: authentication was off */
    struct line_server *server;
    const struct logger *logger;
    struct list_link sessions;
    struct list_link touched; /* sessions with something that may be answered now */
    struct list_link parked;  /* sessions whose next answer waits for an item */
    struct list_link stalled; /* sessions whose newest request found no room, oldest first */
    uint64_t last_seen;       /* the log's last item when the parked sessions were checked last */
    uint32_t under_way;       /* proposals and reads in the engine */
    size_t gathered_bytes;    /* the size of the values of incomplete requests */
    bool room;                /* the engine has completed an operation since it was full */
    bool draining;
    void (*drained)(void *context);
    void *drained_context;
    void (*closed)(void *context);
    void *closed_context;
};

struct log_request {
    struct log_request *next;
    struct log_service *service;
    /* It is NULL if the session has ended. The completion then frees this request. */
    struct log_session *session;
    enum log_verb verb; /* NONE: an invalid request, with its error text */
    bool asks_engine;
    bool ready;               /* the engine has answered */
    bool begun;               /* GET: the first line of the answer is written */
    int error;                /* the error from the engine or the log */
    enum log_error_code code; /* why the request is invalid */
    uint64_t request_id;
    uint64_t index;               /* the item's index; for GET, the next one to write */
    uint64_t count;               /* GET: the number of items still to write */
    bool broken;                  /* GET: the answer has ended early */
    struct decree_value *command; /* PROP, MPROP: its values are a part of the answer */
    char sentence[];              /* an error text, or the token of AUTH */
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
    struct log_request *newest; /* while stalled, the request that found no room */
    uint32_t request_count;
    bool crowded; /* the connection is paused at LOG_REQUESTS_MAX */
    bool ended;   /* the client sends no more */
    struct log_gather gather;
    struct caller caller;
    /* The client has sent AUTH. Its certificate then names no user, even if the token was bad. */
    bool sent_token;
};

/* ---- log_session.c ---- */

struct log_session *log_session_new(struct log_service *service,
                                    struct line_connection *connection);

/* Called when the connection has closed. */
void log_session_free(struct log_session *session);

/* Begins a valid request. */
void log_session_ask(struct log_session *session, const struct log_line *line);

/* Begins a request that appends an item to the log. */
void log_session_enter(struct log_session *session, uint64_t request_id,
                       const struct decree_log_value *values, uint32_t value_count);

/* Answers an invalid request, after those before it. */
void log_session_refuse(struct log_session *session, const struct log_complaint *complaint);

/* Works like log_session_refuse(), and then ends the session, because it is unclear where the next
 * request begins. */
void log_session_give_up(struct log_session *session, const struct log_complaint *complaint);

/* Writes the answers that are due. */
void log_session_advance(struct log_session *session);

/* Offers the newest request to the engine again. Returns false if there is still no room. */
bool log_session_retry(struct log_session *session);

/* Arranges that stalled sessions are tried again when the engine has completed an operation, or
 * after RETRY_MS. */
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

/* Returns true once after each change that may take a right away. */
bool log_rights_have_changed(struct log_service *service);

/* Gives the session the user of the token, or none, and writes the answer to AUTH. */
void log_rights_log_in(struct log_session *session, const char *token);

/* ---- log_roster.c ---- */

/* Writes the answer to MEMBERS. */
void log_roster_write(const struct log_backend *backend, struct line_connection *connection);

/* Passes a CHANGE to the engine. Errors, with a text of SENTENCE_BYTES and without a call of done:
 * INVALID, REFUSED, FULL, NOMEM. */
int log_roster_change(struct log_backend *backend, const struct log_line *line,
                      engine_changed *done, void *argument, char *error_text);

/* ---- log_gather.c ---- */

void log_gather_line(struct log_session *session, const uint8_t *bytes, size_t size);
void log_gather_counted(struct log_session *session, const uint8_t *bytes, size_t size);
void log_gather_too_long(struct log_session *session);
void log_gather_release(struct log_session *session);

#endif
