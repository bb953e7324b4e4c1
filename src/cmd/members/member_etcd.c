/* SPDX-License-Identifier: MIT */
/* member_etcd.c -- decree member list, add, remove, update and promote, with the output of etcdctl. */
#include <inttypes.h>
#include <string.h>

#include "advice.h"
#include "commands.h"
#include "etcdctl_name.h"
#include "member_commands.h"
#include "member_hints.h"
#include "member_print.h"
#include "message_fields.h"
#include "message_json.h"
#include "short_text.h"
#include "table.h"

#define URLS_BYTES 8192u

static uint64_t member_cluster_id(const Etcdserverpb__ResponseHeader *header)
{
    return header != NULL ? header->cluster_id : 0;
}

/* ---- list ---- */

static void member_fill(struct table *table, const Etcdserverpb__MemberListResponse *response)
{
    static const char *const heads[] = {"ID",         "STATUS",       "NAME",
                                        "PEER ADDRS", "CLIENT ADDRS", "IS LEARNER"};
    char urls[URLS_BYTES];

    table_init(table, heads, sizeof(heads) / sizeof(heads[0]));
    for (size_t i = 0; i < response->n_members; i++) {
        const Etcdserverpb__Member *member = response->members[i];

        table_add(table, "%" PRIx64, member->id);
        table_add(table, "%s", member->name[0] != '\0' ? "started" : "unstarted");
        table_add(table, "%s", member->name);
        short_text_list(urls, sizeof(urls), member->peerurls, member->n_peerurls);
        table_add(table, "%s", urls);
        short_text_list(urls, sizeof(urls), member->clienturls, member->n_clienturls);
        table_add(table, "%s", urls);
        table_add(table, "%s", member->islearner ? "true" : "false");
    }
}

/* Prints the members in the format "fields". As in etcdctl, an empty line follows each member. */
static void member_print_fields(const Etcdserverpb__MemberListResponse *response)
{
    if (response->header != NULL)
        message_fields_print(stdout, &response->header->base);
    for (size_t i = 0; i < response->n_members; i++) {
        message_fields_print(stdout, &response->members[i]->base);
        putchar('\n');
    }
}

static void member_put_json_urls(struct json_writer *json, const char *name, char *const *urls,
                                 size_t count)
{
    if (count == 0) {
        json_put_null(json, name);
        return;
    }
    json_begin_array(json, name);
    for (size_t i = 0; i < count; i++)
        json_put_text(json, NULL, urls[i]);
    json_end_array(json);
}

/* Prints a member as JSON, with its id in hexadecimal. etcdctl 3.5 writes "clientURLS" with a
 * capital S, and leaves isLearner out. */
static void member_put_hex_item(struct json_writer *json, Etcdserverpb__Member member, bool native)
{
    uint64_t id = member.id;

    json_begin_object(json, NULL);
    if (native) {
        member.id = 0;
        message_json_put_fields(json, &member.base);
        json_put_hex(json, "ID", id);
    } else {
        json_put_hex(json, "ID", id);
        json_put_text(json, "name", member.name);
        member_put_json_urls(json, "peerURLs", member.peerurls, member.n_peerurls);
        member_put_json_urls(json, "clientURLS", member.clienturls, member.n_clienturls);
    }
    json_end_object(json);
}

static void member_print_hex_json(const Etcdserverpb__MemberListResponse *response, bool native)
{
    const Etcdserverpb__ResponseHeader *header = response->header;
    struct json_writer json = json_line_begin_object();

    json_begin_object(&json, "header");
    json_put_hex(&json, "cluster_id", header->cluster_id);
    json_put_hex(&json, "member_id", header->member_id);
    json_put_unsigned(&json, "raft_term", header->raft_term);
    json_end_object(&json);
    json_begin_array(&json, "members");
    for (size_t i = 0; i < response->n_members; i++)
        member_put_hex_item(&json, *response->members[i], native);
    json_end_array(&json);
    json_line_end_object(&json);
}

static int member_print_list(const struct client_settings *settings,
                             const Etcdserverpb__MemberListResponse *response)
{
    enum output_format format = settings->format;
    struct table table;

    if (format == OUTPUT_DEFAULT && settings->native)
        format = OUTPUT_TABLE;
    if (format == OUTPUT_JSON && settings->hex && response->header != NULL) {
        member_print_hex_json(response, settings->native);
    } else if (format == OUTPUT_FIELDS) {
        member_print_fields(response);
    } else if (format == OUTPUT_TABLE || !output_answer(format, &response->base)) {
        member_fill(&table, response);
        return table_print_as(&table, format, settings->native);
    }
    return EXIT_OK;
}

void member_run_list(struct client_task *task)
{
    struct member_arguments *arguments = (void *)task;
    Etcdserverpb__MemberListRequest request = ETCDSERVERPB__MEMBER_LIST_REQUEST__INIT;
    enum grpc_status code;

    request.linearizable = arguments->consistency == 0 ? etcdctl_is_name()
                                                       : arguments->consistency == 'l';
    code = client_task_try(task, &request.base);
    if (client_task_check(task, code))
        task->status = member_print_list(&task->settings, (const void *)task->response);
    if (task->status == EXIT_UNAVAILABLE && request.linearizable &&
        (code == GRPC_DEADLINE_EXCEEDED || client_was_answered(task->client)))
        fprintf(stderr, "With --consistency s, one server lists the members without a quorum.\n");
}

/* ---- add ---- */

static int add_print(const struct member_arguments *arguments,
                     const Etcdserverpb__MemberAddResponse *response)
{
    const Etcdserverpb__Member *added = response->member;
    const char *separator = "";
    char urls[URLS_BYTES];

    if (added == NULL)
        return command_fail(
            EXIT_FAILED,
            "decree member: the server does not list the new member; see `decree member list`\n");
    if (output_answer(arguments->task.settings.format, &response->base))
        return EXIT_OK;
    printf("Member %16" PRIx64 " added%s to cluster %16" PRIx64 "\n\n", added->id,
           added->islearner ? " as learner" : "", member_cluster_id(response->header));
    if (arguments->task.settings.folder != nullptr)
        return EXIT_OK;
    printf("ETCD_NAME=\"%s\"\nETCD_INITIAL_CLUSTER=\"", arguments->member);
    for (size_t i = 0; i < response->n_members; i++) {
        const Etcdserverpb__Member *member = response->members[i];

        for (size_t k = 0; k < member->n_peerurls; k++, separator = ",")
            printf("%s%s=%s", separator, member->id == added->id ? arguments->member : member->name,
                   member->peerurls[k]);
    }
    if (arguments->url_count > 0)
        short_text_list(urls, sizeof(urls), arguments->urls, arguments->url_count);
    else
        short_text_list(urls, sizeof(urls), added->peerurls, added->n_peerurls);
    printf("\"\nETCD_INITIAL_ADVERTISE_PEER_URLS=\"%s\"\n", urls);
    printf("ETCD_INITIAL_CLUSTER_STATE=\"existing\"\n");
    return EXIT_OK;
}

/* Prints the result of adding a member. Standard output is that of etcdctl, so decree's command for
 * starting the member goes to standard error. */
static int add_print_report(const struct member_arguments *arguments, struct client *client,
                            const Decree__V1__MembersReport *report)
{
    Etcdserverpb__MemberListRequest request = ETCDSERVERPB__MEMBER_LIST_REQUEST__INIT;
    Etcdserverpb__MemberAddResponse response = ETCDSERVERPB__MEMBER_ADD_RESPONSE__INIT;
    const Decree__V1__MemberReport *added = report_find_id(report, report->added_id);
    Etcdserverpb__MemberListResponse *list;
    enum grpc_status code = client_member_list(client, &request, &list);
    int status;

    if (code != GRPC_OK) {
        advice_print(stderr, "decree member: the member was added; see `decree member status`\n");
        return client_failure(client, code);
    }
    response.header = list->header;
    response.members = list->members;
    response.n_members = list->n_members;
    for (size_t i = 0; i < list->n_members; i++)
        if (list->members[i]->id == report->added_id)
            response.member = list->members[i];
    status = add_print(arguments, &response);
    fflush(stdout);
    if (added != NULL && added->start_command[0] != '\0' &&
        arguments->task.settings.format == OUTPUT_DEFAULT) {
        fputc('\n', stderr);
        member_hint_start(stderr, added);
    }
    etcdserverpb__member_list_response__free_unpacked(list, NULL);
    return status;
}

/* Adds a member through decree's own call, because etcd's call can pass neither a name nor an
 * automatic promotion. */
static void add_with_name(struct client_task *task)
{
    const struct member_arguments *arguments = (void *)task;
    Decree__V1__MembersAddRequest request = DECREE__V1__MEMBERS_ADD_REQUEST__INIT;
    const Decree__V1__MembersReport *report;
    char entry[URLS_BYTES];

    if (arguments->list == NULL)
        snprintf(entry, sizeof(entry), "%s=%s", arguments->member, arguments->urls[0]);
    request.member = arguments->list != NULL ? arguments->list : entry;
    request.learner = arguments->learner;
    request.auto_promote = arguments->auto_promote ||
                           (task->settings.folder != nullptr && !arguments->learner);
    report = client_task_ask(task, &request.base);
    if (report != NULL)
        task->status = add_print_report(arguments, task->client, report);
}

void member_run_add(struct client_task *task)
{
    struct member_arguments *arguments = (void *)task;
    Etcdserverpb__MemberAddRequest request = ETCDSERVERPB__MEMBER_ADD_REQUEST__INIT;
    const Etcdserverpb__MemberAddResponse *response;

    if (arguments->list != NULL || arguments->auto_promote || task->settings.folder != nullptr) {
        add_with_name(task);
        return;
    }
    request.peerurls = arguments->urls;
    request.n_peerurls = arguments->url_count;
    request.islearner = arguments->learner;
    response = client_task_ask(task, &request.base);
    if (response == NULL)
        return;
    task->status = add_print(arguments, response);
    if (task->status == EXIT_OK && task->settings.format == OUTPUT_DEFAULT &&
        member_url_is_https(arguments->urls[0])) {
        fflush(stdout);
        fputc('\n', stderr);
        member_hint_certificates(stderr, arguments->member, arguments->urls[0]);
    }
}

/* ---- remove, update, promote ---- */

/* Finds the id of the member that `text` names. An unknown id is passed on to the server, which
 * refuses it in etcd's words. */
static int member_choose(const Decree__V1__MembersReport *report, const char *text,
                         uint64_t *ret_id)
{
    const Decree__V1__MemberReport *member = report_find(report, text);

    if (member == NULL)
        return member_id_parse(text, ret_id)
                   ? EXIT_OK
                   : member_print_choices(report, "no member has the name or the id", text);
    for (size_t i = 0; i < report->n_members; i++)
        if (report->members[i] != member && strcmp(report->members[i]->name, text) == 0)
            return member_print_choices(report,
                                        "an id is needed, because two members have the name", text);
    *ret_id = member->id;
    return EXIT_OK;
}

/* Fetches a report on the members, for looking up `text`. An id always means the same member, so
 * even a stale report will do if it has that id. Any other text may be a name, and needs a
 * linearizable read. That includes a text such as "db1", which also parses as a hexadecimal id. */
static enum grpc_status member_fetch_report(struct client *client, const char *text,
                                            Decree__V1__MembersReport **ret_report)
{
    Decree__V1__MembersReport *report = NULL;
    const Decree__V1__MemberReport *member;
    enum grpc_status code;
    uint64_t id;

    if (member_id_parse(text, &id)) {
        code = client_members_status(client, false, &report);
        if (code != GRPC_OK)
            return code;
        member = report_find(report, text);
        if (member != NULL && member->id == id) {
            *ret_report = report;
            return GRPC_OK;
        }
        report_free(report);
    }
    return client_members_status(client, true, ret_report);
}

/* Finds the id of the member that `text` names, by name or by id. It fetches decree's report on
 * the members. An etcd server has no such report, so there `text` must be an id. The caller frees
 * *ret_report. */
static int member_look_up(struct client *client, const char *text, uint64_t *ret_id,
                          Decree__V1__MembersReport **ret_report)
{
    Decree__V1__MembersReport *report = NULL;
    enum grpc_status code = member_fetch_report(client, text, &report);
    int status;

    if (code == GRPC_OK)
        status = member_choose(report, text, ret_id);
    else if (client_was_answered(client) && member_id_parse(text, ret_id))
        status = EXIT_OK;
    else
        status = client_failure(client, code);
    *ret_report = report;
    return status;
}

static int member_resolve(struct client *client, const char *text, uint64_t *ret_id)
{
    Decree__V1__MembersReport *report;
    int status = member_look_up(client, text, ret_id, &report);

    report_free(report);
    return status;
}

/* Prints that a member was changed. `header` is that of the task's response. */
static void member_print_changed(const struct client_task *task, uint64_t id, const char *verb,
                                 const Etcdserverpb__ResponseHeader *header)
{
    if (!output_answer(task->settings.format, task->response))
        printf("Member %16" PRIx64 " %s cluster %16" PRIx64 "\n", id, verb,
               member_cluster_id(header));
}

void member_run_remove(struct client_task *task)
{
    struct member_arguments *arguments = (void *)task;
    Etcdserverpb__MemberRemoveRequest request = ETCDSERVERPB__MEMBER_REMOVE_REQUEST__INIT;
    const Etcdserverpb__MemberRemoveResponse *response = NULL;
    Decree__V1__MembersReport *report;

    task->status = member_look_up(task->client, arguments->member, &request.id, &report);
    if (task->status == EXIT_OK)
        response = client_task_ask(task, &request.base);
    if (response != NULL)
        member_print_changed(task, request.id, "removed from", response->header);
    if (response != NULL && report != NULL && task->settings.format == OUTPUT_DEFAULT)
        member_hint_revoke(report, request.id);
    report_free(report);
}

/* Finds the scheme of a member's peer URL. It uses etcd's call, which all servers have. */
static void member_find_scheme(struct client_task *task, uint64_t id, const char **ret_scheme)
{
    Etcdserverpb__MemberListRequest request = ETCDSERVERPB__MEMBER_LIST_REQUEST__INIT;
    const Etcdserverpb__MemberListResponse *list;

    request.linearizable = true;
    list = client_task_ask(task, &request.base);
    if (list == NULL)
        return;
    *ret_scheme = "http://";
    for (size_t i = 0; i < list->n_members; i++) {
        const Etcdserverpb__Member *member = list->members[i];

        if (member->id == id && member->n_peerurls > 0 && member_url_is_https(member->peerurls[0]))
            *ret_scheme = "https://";
    }
}

void member_run_update(struct client_task *task)
{
    struct member_arguments *arguments = (void *)task;
    Etcdserverpb__MemberUpdateRequest request = ETCDSERVERPB__MEMBER_UPDATE_REQUEST__INIT;
    const Etcdserverpb__MemberUpdateResponse *response;
    char url[URLS_BYTES], *urls[] = {url};

    task->status = member_resolve(task->client, arguments->member, &request.id);
    if (task->status == EXIT_OK && arguments->list != NULL) {
        const char *address = arguments->list + strlen(arguments->member) + 1, *scheme = "";

        if (strstr(address, "://") == NULL)
            member_find_scheme(task, request.id, &scheme);
        snprintf(url, sizeof(url), "%s%s", scheme, address);
    }
    if (task->status != EXIT_OK)
        return;
    request.peerurls = arguments->list != NULL ? urls : arguments->urls;
    request.n_peerurls = arguments->list != NULL ? 1 : arguments->url_count;
    response = client_task_ask(task, &request.base);
    if (response != NULL)
        member_print_changed(task, request.id, "updated in", response->header);
}

void member_run_promote(struct client_task *task)
{
    struct member_arguments *arguments = (void *)task;
    Etcdserverpb__MemberPromoteRequest request = ETCDSERVERPB__MEMBER_PROMOTE_REQUEST__INIT;
    const Etcdserverpb__MemberPromoteResponse *response;

    task->status = member_resolve(task->client, arguments->member, &request.id);
    if (task->status != EXIT_OK)
        return;
    response = client_task_ask(task, &request.base);
    if (response != NULL)
        member_print_changed(task, request.id, "promoted in", response->header);
}
