/* SPDX-License-Identifier: MIT */
/* status_poll.h -- asks all members of a cluster for their diagnoses. The calls run in parallel, so
 * silent members cost only one timeout.
 *
 * The endpoints are asked first, and their answers name the other members. Each member gets a login of its own,
 * which needs no quorum.
 *
 * An address may be a balancer's, so only an answer shows whose it is. A member that cannot be
 * reached at its own address is looked for behind the endpoint.
 */
#ifndef DECREE_CMD_STATUS_POLL_H
#define DECREE_CMD_STATUS_POLL_H

#include <decree/paxos.h>

#include "client_connection.h"
#include "client_login.h"
#include "json_writer.h"
#include "judgement.h"

#define POLLED_MEMBERS_MAX (ENDPOINTS_MAX + DECREE_MEMBERS_MAX)

struct status_poll_settings {
    struct client_settings client; /* This field must be first; see command_line_default(). */
    bool is_local;                 /* Ask only the given endpoints, and not the other members. */
};

/* The argp children for a command that fills struct status_poll_settings, and has no arguments of
 * its own. */
extern const struct argp_child status_poll_options[];

struct polled_member {
    char url[ENDPOINT_URL_BYTES];
    struct shown name; /* This is the URL while the member's name is unknown. */
    uint64_t id;       /* 0: unknown */
    bool is_given;     /* The user has named this address, so any member may answer there. */
    bool is_copy;      /* A copy of the member has answered, so its answers were dropped. */
    struct client *client;
    struct client_login login;
    const ProtobufCMessage *request;
    enum grpc_status code;            /* the status of the last call */
    Decree__V1__Diagnosis *diagnosis; /* NULL if the member has not answered */
    ProtobufCMessage *answer; /* This answers the request of status_poll_ask(), or is NULL. */
};

struct status_poll {
    struct status_poll_settings settings;
    size_t count;
    struct polled_member members[POLLED_MEMBERS_MAX];
};

/* The functions that return an int return 0, or print an error and return an exit status. */
[[nodiscard]] int status_poll_open(struct status_poll **ret_status_poll,
                                   const struct status_poll_settings *settings);

/* Asks each member for its diagnosis, and then sends it `request`, unless that is NULL. The
 * function succeeds even if calls to members fail; see status_poll_error(). */
[[nodiscard]] int status_poll_ask(struct status_poll *status_poll, const ProtobufCMessage *request);

/*
 * Calls `work` in parallel for each struct polled_member from the index `first` on, and waits for
 * all calls.
 */
void status_poll_each(struct status_poll *status_poll, size_t first, void *(*work)(void *member));

/* Fails unless a member has answered all calls of status_poll_ask(). */
[[nodiscard]] int status_poll_check(const struct status_poll *status_poll);

/* Combines the members' diagnoses (judgement.h). The judgement points into them, so it is valid
 * until the next status_poll_ask(). */
void status_poll_judge(const struct status_poll *status_poll, struct judgement *ret_judgement);

/* Returns true if this is the member `id` of the cluster that `best` comes from. */
bool polled_member_is(const struct polled_member *member, const Decree__V1__Diagnosis *best,
                      uint64_t id);

/* Returns why the member's answer is missing, or NULL if it has answered. */
const char *status_poll_error(const struct polled_member *member);

/* Begins an object with "name", "endpoint", and perhaps "error". */
void status_poll_begin_json(struct json_writer *json, const struct polled_member *member);

/* Returns the URL without its scheme. */
const char *url_address(const char *url);

/* Returns true if the member advertises the URL's address. `view` may be NULL. */
bool url_is_advertised(const char *url, const Decree__V1__MemberView *view);

void status_poll_free(struct status_poll *status_poll); /* NULL is fine */

#endif
