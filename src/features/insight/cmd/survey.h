/* SPDX-License-Identifier: MIT */
/* survey.h -- asks all members of a cluster for their diagnoses. The calls run in parallel, so
 * silent members cost only one timeout.
 *
 * The endpoints are asked first, and their answers name the other members. Each member gets a login of its own,
 * which needs no quorum.
 *
 * An address may be a balancer's, so only an answer shows whose it is. A member that cannot be
 * reached at its own address is looked for behind the endpoint.
 */
#ifndef DECREE_CMD_SURVEY_H
#define DECREE_CMD_SURVEY_H

#include <decree/paxos.h>

#include "client_connection.h"
#include "client_login.h"
#include "json_writer.h"
#include "judgement.h"

#define SURVEY_MEMBERS_MAX (ENDPOINTS_MAX + DECREE_MEMBERS_MAX)

struct survey_settings {
    struct client_settings client; /* This field must be first; see command_line_default(). */
    bool is_local;                 /* Ask only the given endpoints, and not the other members. */
};

/* The argp children for a command that fills struct survey_settings, and has no arguments of its
 * own. */
extern const struct argp_child survey_options[];

struct survey_member {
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
    ProtobufCMessage *answer;         /* This answers the request of survey_ask(), or is NULL. */
};

struct survey {
    struct survey_settings settings;
    size_t count;
    struct survey_member members[SURVEY_MEMBERS_MAX];
};

/* The functions that return an int return 0, or print an error and return an exit status. */
[[nodiscard]] int survey_open(struct survey **ret_survey, const struct survey_settings *settings);

/* Asks each member for its diagnosis, and then sends it `request`, unless that is NULL. The
 * function succeeds even if calls to members fail; see survey_error(). */
[[nodiscard]] int survey_ask(struct survey *survey, const ProtobufCMessage *request);

/*
 * Calls `work` in parallel for each struct survey_member from the index `first` on, and waits for
 * all calls.
 */
void survey_each(struct survey *survey, size_t first, void *(*work)(void *member));

/* Fails unless a member has answered all calls of survey_ask(). */
[[nodiscard]] int survey_check(const struct survey *survey);

/* Combines the members' diagnoses (judgement.h). The judgement points into them, so it is valid
 * until the next survey_ask(). */
void survey_judge(const struct survey *survey, struct judgement *ret_judgement);

/* Returns true if this is the member `id` of the cluster that `best` comes from. */
bool survey_member_is(const struct survey_member *member, const Decree__V1__Diagnosis *best,
                      uint64_t id);

/* Returns why the member's answer is missing, or NULL if it has answered. */
const char *survey_error(const struct survey_member *member);

/* Begins an object with "name", "endpoint", and perhaps "error". */
void survey_begin_json(struct json_writer *json, const struct survey_member *member);

/* Returns the URL without its scheme. */
const char *url_address(const char *url);

/* Returns true if the member advertises the URL's address. `view` may be NULL. */
bool url_is_advertised(const char *url, const Decree__V1__MemberView *view);

void survey_free(struct survey *survey); /* NULL is fine */

#endif
