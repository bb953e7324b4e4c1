/* SPDX-License-Identifier: MIT */
/* status_poll.c -- see status_poll.h. */
#include "status_poll.h"

#include <stdlib.h>

#include <uv.h>

#include "command_line.h"
#include "exit_status.h"
#include "insight_calls.h"

/* By default, each member gets this long to answer. */
#define TIMEOUT_MS 3000u

static const struct argp_option scope_options[] = {
    {"only-endpoints", FIELD_KEY(status_poll_settings, is_local), 0, 0,
     "Ask only the endpoints, and not all members", 80},
    {0},
};

static error_t status_poll_parse_option(int key, char *argument, struct argp_state *state)
{
    struct status_poll_settings *settings = state->input;

    if (key == ARGP_KEY_ARG)
        argp_error(state, "this command takes no arguments: '%s'", argument);
    if (key == ARGP_KEY_SUCCESS && settings->client.format != OUTPUT_DEFAULT &&
        settings->client.format != OUTPUT_SIMPLE && settings->client.format != OUTPUT_TABLE &&
        settings->client.format != OUTPUT_JSON)
        argp_error(state, "this command prints text, or JSON with --json");
    return command_line_default(scope_options, key, argument, state);
}

static const struct argp status_poll_argp = {
    scope_options, status_poll_parse_option, NULL, NULL, client_options_alone, NULL, NULL};
const struct argp_child status_poll_options[] = {{&status_poll_argp, 0, NULL, 0}, {0}};

/* ---- one member ---- */

static void member_forget_answers(struct polled_member *member)
{
    protobuf_c_message_free_unpacked((ProtobufCMessage *)member->diagnosis, NULL);
    protobuf_c_message_free_unpacked(member->answer, NULL);
    member->diagnosis = NULL;
    member->answer = NULL;
    member->is_copy = false;
}

/* Gives the member a client for the next calls. After a failed call it gets a new client and login, because it may have
 * restarted and forgotten the token. */
static int member_prepare(const struct status_poll *status_poll, struct polled_member *member)
{
    struct client_settings settings = status_poll->settings.client;

    member_forget_answers(member);
    if (member->client != NULL && member->code == GRPC_OK)
        return EXIT_OK;
    client_free(member->client);
    member->client = NULL;
    member->login.token[0] = '\0';
    settings.chosen = member->url;
    settings.asks_reserve = true;
    if (settings.access.login != NULL)
        settings.access.login = &member->login;
    return client_connect(&settings, &member->client);
}

/* Returns true if only a peer of the wanted member has answered, as happens behind a balancer. */
static bool member_has_met_peer(const struct polled_member *member)
{
    return !member->is_given && member->diagnosis->member_id != member->id &&
           diagnosis_view(member->diagnosis, member->id) != NULL;
}

static void *member_ask(void *argument)
{
    struct polled_member *member = argument;
    Decree__V1__DiagnoseRequest request = DECREE__V1__DIAGNOSE_REQUEST__INIT;
    uint64_t asked_ms = uv_hrtime() / 1000000;

    member->code = insight_ask_at(member->client, member->id, &request.base,
                                  (ProtobufCMessage **)&member->diagnosis);
    if (member->code == GRPC_OK && member->diagnosis->quorum == NULL)
        member->code = GRPC_UNIMPLEMENTED;
    if (member->code != GRPC_OK || member_has_met_peer(member)) {
        member_forget_answers(member);
        return NULL;
    }
    member->id = member->diagnosis->member_id;
    member->diagnosis->asked_ms = asked_ms;
    member->diagnosis->answered_ms = uv_hrtime() / 1000000 + 1;
    if (diagnosis_view(member->diagnosis, member->id) != NULL)
        shown_copy(member->name.text, sizeof(member->name.text),
                   diagnosis_own_name(member->diagnosis));
    if (member->request != NULL)
        member->code = insight_ask_at(member->client, member->id, member->request, &member->answer);
    if (member->answer != NULL && insight_is_from_other(member->answer, member->id)) {
        protobuf_c_message_free_unpacked(member->answer, NULL);
        member->answer = NULL;
    }
    return NULL;
}

const char *status_poll_error(const struct polled_member *member)
{
    if (member->is_copy)
        return "a second process of this member runs there, and the peers ignore it";
    if (member->code == GRPC_UNIMPLEMENTED)
        return "it runs etcd, or lacks the part 'insight'";
    return member->code != GRPC_OK ? client_error_text(member->client) : NULL;
}

/* Returns true if the member has accepted the connection, and closed it without an answer. */
static bool member_hangs_up(const struct polled_member *member)
{
    const char *error = member->code == GRPC_UNAVAILABLE ? client_error_text(member->client) : "";

    return strstr(error, "server has closed the connection") != NULL ||
           strstr(error, "connection reset") != NULL || strstr(error, "broken pipe") != NULL;
}

/* ---- all members ---- */

static struct polled_member *status_poll_add(struct status_poll *status_poll, const char *url)
{
    const struct client_login *login = status_poll->settings.client.access.login;
    struct polled_member *member = &status_poll->members[status_poll->count++];

    (void)snprintf(member->url, sizeof(member->url), "%s", url);
    member->name = shown_text(url);
    if (login != NULL) {
        client_login_init(&member->login, login->user, login->password);
        member->login.path = "/decree.v1.Insight/Login";
    }
    return member;
}

void status_poll_each(struct status_poll *status_poll, size_t first, void *(*work)(void *member))
{
    pthread_t threads[POLLED_MEMBERS_MAX];
    bool has_thread[POLLED_MEMBERS_MAX];
    size_t count = status_poll->count;

    for (size_t i = first; i < count; i++)
        has_thread[i] = i + 1 < count &&
                        pthread_create(&threads[i], NULL, work, &status_poll->members[i]) == 0;
    for (size_t i = first; i < count; i++)
        if (!has_thread[i])
            (void)work(&status_poll->members[i]);
    for (size_t i = first; i < count; i++)
        if (has_thread[i])
            (void)pthread_join(threads[i], NULL);
}

static int status_poll_ask_from(struct status_poll *status_poll, size_t first,
                                const ProtobufCMessage *request)
{
    for (size_t i = first; i < status_poll->count; i++) {
        int status = member_prepare(status_poll, &status_poll->members[i]);

        if (status != EXIT_OK)
            return status;
        status_poll->members[i].request = request;
    }
    status_poll_each(status_poll, first, member_ask);
    return EXIT_OK;
}

const char *url_address(const char *url)
{
    const char *scheme_end = strstr(url, "://");

    return scheme_end != NULL ? scheme_end + strlen("://") : url;
}

bool url_is_advertised(const char *url, const Decree__V1__MemberView *view)
{
    for (size_t i = 0; view != NULL && i < view->n_client_urls; i++)
        if (strcmp(url_address(url), url_address(view->client_urls[i])) == 0)
            return true;
    return false;
}

static bool member_is_foreign(const struct polled_member *member, const Decree__V1__Diagnosis *best)
{
    return member->diagnosis != NULL && diagnosis_is_foreign(member->diagnosis, best);
}

bool polled_member_is(const struct polled_member *member, const Decree__V1__Diagnosis *best,
                      uint64_t id)
{
    return member->id == id && !member->is_copy && !member_is_foreign(member, best);
}

static void member_name(struct polled_member *member, const Decree__V1__MemberView *view)
{
    member->id = view->id;
    shown_copy(member->name.text, sizeof(member->name.text), view->name);
}

static void status_poll_add_view(struct status_poll *status_poll, const char *url,
                                 const Decree__V1__MemberView *view)
{
    struct endpoints parsed;
    const char *reason;

    if (!status_poll->settings.is_local && status_poll->count < POLLED_MEMBERS_MAX &&
        endpoints_parse(url, &parsed, &reason) == 0 && parsed.count == 1)
        member_name(status_poll_add(status_poll, parsed.items[0].url), view);
}

/* Adds a member at its own address, unless it is known, or that address has been tried in vain. */
static void status_poll_learn(struct status_poll *status_poll, const Decree__V1__Diagnosis *best,
                              const Decree__V1__MemberView *view)
{
    bool is_known = false;

    for (size_t i = 0; i < status_poll->count; i++) {
        struct polled_member *member = &status_poll->members[i];
        bool is_there = url_is_advertised(member->url, view);

        if (is_there && member->id == 0)
            member_name(member, view);
        is_known |= polled_member_is(member, best, view->id) ||
                    (is_there && (member->is_copy || member_is_foreign(member, best)));
    }
    if (!is_known && view->n_client_urls > 0)
        status_poll_add_view(status_poll,
                             client_choose_url(&status_poll->settings.client, view->client_urls,
                                               view->n_client_urls),
                             view);
}

/* Adds a member that is silent at its own address once more, at an endpoint that may be a balancer.
 * That is an endpoint which the answering member does not advertise. */
static void status_poll_learn_detour(struct status_poll *status_poll,
                                     const Decree__V1__Diagnosis *best,
                                     const Decree__V1__MemberView *view)
{
    const char *url = NULL;
    size_t tries = 0;

    for (size_t i = 0; i < status_poll->count; i++) {
        const struct polled_member *member = &status_poll->members[i];

        if (polled_member_is(member, best, view->id) && (member->diagnosis != NULL || ++tries > 1))
            return;
        if (member->is_given && member->diagnosis != NULL && !member_is_foreign(member, best) &&
            !url_is_advertised(member->url, diagnosis_view(best, member->id)))
            url = member->url;
    }
    if (url != NULL && tries == 1)
        status_poll_add_view(status_poll, url, view);
}

static void status_poll_diagnoses(const struct status_poll *status_poll,
                                  Decree__V1__Diagnosis **ret_diagnoses)
{
    for (size_t i = 0; i < status_poll->count; i++)
        ret_diagnoses[i] = status_poll->members[i].diagnosis;
}

/* Calls `learn` for each member that the cluster's answers name, and asks those that it adds. */
static int status_poll_widen(struct status_poll *status_poll, const ProtobufCMessage *request,
                             void (*learn)(struct status_poll *, const Decree__V1__Diagnosis *,
                                           const Decree__V1__MemberView *))
{
    Decree__V1__Diagnosis *all[POLLED_MEMBERS_MAX] = {NULL};
    const Decree__V1__Diagnosis *best;
    size_t known = status_poll->count;

    status_poll_diagnoses(status_poll, all);
    best = judgement_best(all, known);
    for (size_t i = 0; i < known; i++)
        if (all[i] != NULL && !diagnosis_is_foreign(all[i], best))
            for (size_t j = 0; j < all[i]->n_members; j++)
                learn(status_poll, best, all[i]->members[j]);
    return status_poll_ask_from(status_poll, known, request);
}

/* Drops the answers of members' copies, so that the originals get asked. Returns true if there was one. */
static bool status_poll_drop_copies(struct status_poll *status_poll)
{
    Decree__V1__Diagnosis *all[POLLED_MEMBERS_MAX] = {NULL};
    bool has_dropped = false;

    status_poll_diagnoses(status_poll, all);
    for (size_t i = 0; i < status_poll->count; i++) {
        if (!judgement_is_copy(all, status_poll->count, i))
            continue;
        all[i] = NULL;
        member_forget_answers(&status_poll->members[i]);
        status_poll->members[i].is_copy = has_dropped = true;
    }
    return has_dropped;
}

/* Drops the second answer of a member that has answered at two addresses. */
static void status_poll_drop_twins(struct status_poll *status_poll)
{
    for (size_t i = 0; i < status_poll->count; i++)
        for (size_t j = 0; j < i && status_poll->members[i].diagnosis != NULL; j++)
            if (status_poll->members[j].diagnosis != NULL &&
                polled_member_is(&status_poll->members[i], status_poll->members[j].diagnosis,
                                 status_poll->members[j].id))
                member_forget_answers(&status_poll->members[i]);
}

int status_poll_ask(struct status_poll *status_poll, const ProtobufCMessage *request)
{
    int status = status_poll_ask_from(status_poll, 0, request);

    if (status == EXIT_OK)
        status = status_poll_widen(status_poll, request, status_poll_learn);
    if (status == EXIT_OK && status_poll_drop_copies(status_poll))
        status = status_poll_widen(status_poll, request, status_poll_learn);
    if (status == EXIT_OK)
        status = status_poll_widen(status_poll, request, status_poll_learn_detour);
    status_poll_drop_twins(status_poll);
    return status;
}

/* If no member has answered in full, this prints the errors of all. A refusal tells more than a
 * failed connection. So if a member has refused, its error is printed last, and determines the
 * exit status. */
int status_poll_check(const struct status_poll *status_poll)
{
    const struct polled_member *failed = &status_poll->members[0];
    int status;

    for (size_t i = 0; i < status_poll->count; i++) {
        if (status_poll->members[i].code == GRPC_OK && status_poll->members[i].diagnosis != NULL)
            return EXIT_OK;
        if (status_poll->members[i].code != GRPC_OK &&
            client_was_answered(status_poll->members[i].client))
            failed = &status_poll->members[i];
    }
    for (const struct polled_member *other = status_poll->members;
         other < status_poll->members + status_poll->count; other++)
        if (other != failed && other->code != GRPC_OK)
            fprintf(stderr, "decree: %s: %s: %s\n", client_endpoint(other->client),
                    grpc_status_name(other->code), status_poll_error(other));
    if (failed->code == GRPC_UNIMPLEMENTED)
        return command_fail(EXIT_FAILED, "decree: %s cannot answer: %s\n", failed->url,
                            status_poll_error(failed));
    status = client_failure(failed->client, failed->code);
    if (member_hangs_up(failed))
        fputs(HANG_UP_ADVICE "\n", stderr);
    return status;
}

void status_poll_judge(const struct status_poll *status_poll, struct judgement *ret_judgement)
{
    Decree__V1__Diagnosis *diagnoses[POLLED_MEMBERS_MAX] = {NULL};

    status_poll_diagnoses(status_poll, diagnoses);
    judgement_of(ret_judgement, diagnoses, status_poll->count);
    for (size_t i = 0; i < status_poll->count; i++)
        if (status_poll->members[i].code == GRPC_UNAVAILABLE ||
            status_poll->members[i].code == GRPC_DEADLINE_EXCEEDED)
            judgement_add_silence(ret_judgement, status_poll->members[i].id,
                                  member_hangs_up(&status_poll->members[i]));
}

void status_poll_begin_json(struct json_writer *json, const struct polled_member *member)
{
    json_begin_object(json, NULL);
    json_put_text(json, "name", member->name.text);
    json_put_text(json, "endpoint", member->url);
    if (status_poll_error(member) != NULL)
        json_put_text(json, "error", status_poll_error(member));
}

int status_poll_open(struct status_poll **ret_status_poll,
                     const struct status_poll_settings *settings)
{
    static struct endpoints endpoints;
    int status = client_endpoints(&settings->client, &endpoints);
    struct status_poll *status_poll;

    if (status != EXIT_OK)
        return status;
    status_poll = calloc(1, sizeof(*status_poll));
    if (status_poll == NULL)
        return command_fail(EXIT_FAILED, "decree: out of memory\n");
    status_poll->settings = *settings;
    if (settings->client.timeout_ms == 0)
        status_poll->settings.client.timeout_ms = TIMEOUT_MS;
    for (size_t i = 0; i < endpoints.count; i++)
        status_poll_add(status_poll, endpoints.items[i].url)->is_given = true;
    *ret_status_poll = status_poll;
    return EXIT_OK;
}

void status_poll_free(struct status_poll *status_poll)
{
    for (size_t i = 0; status_poll != NULL && i < status_poll->count; i++) {
        member_forget_answers(&status_poll->members[i]);
        client_free(status_poll->members[i].client);
        explicit_bzero(status_poll->members[i].login.token, CLIENT_TOKEN_BYTES);
    }
    free(status_poll);
}
