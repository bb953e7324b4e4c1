/* SPDX-License-Identifier: MIT */
/* log_roster.c -- handles the requests MEMBERS and CHANGE of the log service. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "log_service_inside.h"
#include "member_forms.h"

#define NO_HOST "the member is reading its journal again; try later"

void log_roster_write(const struct log_backend *backend, struct line_connection *connection)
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

int log_roster_change(struct log_backend *backend, const struct log_line *line,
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
