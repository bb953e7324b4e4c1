/* SPDX-License-Identifier: MIT */
/* node_members.c -- the list of members, changes and the fate of a public node; see node_members.h. */
#include "node_members.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "host_carrier.h"
#include "member_forms.h"
#include "user_transport.h"

#define CHANGES_MAX 32u
/* A group copies its members' progress into the public list at most this often. Doing so after
 * every turn would take a tenth of a busy group's time. */
#define GROUP_PROGRESS_NS UINT64_C(20000000)

struct node_change {
    struct node_change *next;
    struct node_members *members;
    decree_change_done *done;
    void *argument;
    uint64_t timeout_ns;
    bool is_asked; /* The engine has been given the change. */
    int error;     /* an error that was found before the engine was asked */
    char error_text[SENTENCE_BYTES];
    struct roster_change change;
};

/* ---- the list ---- */

static bool lists_have_same_members(const struct decree_member_list *a,
                                    const struct decree_member_list *b)
{
    bool same = a->count == b->count && a->changing == b->changing &&
                a->prepare_quorum == b->prepare_quorum && a->vote_quorum == b->vote_quorum;

    for (uint32_t i = 0; same && i < a->count; i++)
        same = a->members[i].id == b->members[i].id && a->members[i].role == b->members[i].role &&
               strcmp(a->members[i].name, b->members[i].name) == 0 &&
               strcmp(a->members[i].address, b->members[i].address) == 0;
    return same;
}

void node_waits_wake(struct node_waits *waits)
{
    uv_mutex_lock(&waits->lock);
    for (struct list_link *at = waits->sleepers.next; at != &waits->sleepers; at = at->next)
        uv_cond_signal(&list_owner(at, struct node_sleeper, link)->woken);
    uv_mutex_unlock(&waits->lock);
}

void node_members_publish(void *context)
{
    struct node_members *members = context;
    struct decree_member_list list;

    if (members->host == NULL)
        return;
    member_list_init(&list, host_roster(members->host));
    if (lists_have_same_members(&list, &members->list))
        return;
    member_list_note_progress(&list, members->host);
    uv_mutex_lock(&members->lock);
    members->list = list;
    uv_mutex_unlock(&members->lock);
    uv_mutex_lock(&members->waits.lock);
    members->waits.is_changing = list.changing || roster_has_dismissed(host_roster(members->host),
                                                                       host_self(members->host));
    uv_mutex_unlock(&members->waits.lock);
    node_waits_wake(&members->waits);
    if (members->options.changed != NULL)
        members->options.changed(members->context, &list);
}

static void node_members_note_versions(struct node_members *members)
{
    memset(members->versions, 0, sizeof(members->versions));
    for (uint32_t i = 0; i < members->list.count; i++) {
        members->versions[i].id = members->list.members[i].id;
        members->versions[i].newest = host_member_version(members->host, members->versions[i].id);
    }
}

uint32_t node_members_version(struct node_members *members, decree_node_id id)
{
    uint32_t newest = 0;

    uv_mutex_lock(&members->lock);
    for (uint32_t i = 0; i < DECREE_MEMBERS_MAX; i++)
        if (members->versions[i].id == id)
            newest = members->versions[i].newest;
    uv_mutex_unlock(&members->lock);
    return newest;
}

void node_members_turn(struct node_members *members)
{
    uint64_t now_ns = members->carrier != NULL ? uv_hrtime() : 0;

    if (members->host == NULL || now_ns < members->progress_ns)
        return;
    if (members->carrier != NULL &&
        host_latest_status(members->host)->decided != members->decided) {
        members->decided = host_latest_status(members->host)->decided;
        members->progress_ns = now_ns + GROUP_PROGRESS_NS;
    }
    uv_mutex_lock(&members->lock);
    member_list_note_progress(&members->list, members->host);
    node_members_note_versions(members);
    uv_mutex_unlock(&members->lock);
}

void node_members_copy(struct node_members *members, struct decree_member_list *ret_list)
{
    uv_mutex_lock(&members->lock);
    *ret_list = members->list;
    uv_mutex_unlock(&members->lock);
}

/* ---- changes ---- */

/* Takes the change off the queue, calls its completion, and frees it. */
static void node_change_complete(void *argument, int error, decree_node_id added, const char *text)
{
    struct node_change *change = argument, **link = &change->members->changes;

    uv_mutex_lock(&change->members->lock);
    while (*link != change)
        link = &(*link)->next;
    *link = change->next;
    uv_mutex_unlock(&change->members->lock);
    change->done(change->argument, error, change->change.kind == ROSTER_SET ? 0 : added, text);
    free(change);
}

static void node_change_on_outcome(void *argument, int error, const struct roster_outcome *outcome)
{
    struct node_change *change = argument;

    node_members_publish(change->members);
    member_change_report(error, outcome, node_change_complete, change);
}

static void node_change_ask(struct node_change *change, struct host *host)
{
    int error = change->error;

    if (error == 0)
        error = sentence_explain(change->error_text,
                                 engine_change(host_engine(host), &change->change,
                                               change->timeout_ns, node_change_on_outcome, change));
    change->is_asked = error == 0;
    if (error != 0)
        node_change_complete(change, error, 0, change->error_text);
}

static struct node_change *node_members_unasked(struct node_members *members)
{
    struct node_change *change;

    uv_mutex_lock(&members->lock);
    change = members->changes;
    while (change != NULL && change->is_asked)
        change = change->next;
    uv_mutex_unlock(&members->lock);
    return change;
}

/* Passes the queued changes to the engine, at most CHANGES_MAX of them. The queue holds no more
 * than that. If a completion queues a further change meanwhile, it wakes the loop, so this
 * function runs again. */
void node_members_on_call(struct node_members *members)
{
    struct node_change *change;

    for (uint32_t i = 0; i < CHANGES_MAX && (change = node_members_unasked(members)) != NULL; i++)
        node_change_ask(change, members->host);
}

static void node_members_on_wake(uv_async_t *wake)
{
    node_members_on_call(wake->data);
}

static int node_members_enqueue(struct node_members *members, struct node_change *change)
{
    struct node_change **link = &members->changes;
    uint32_t count = 0;
    int error = 0;

    uv_mutex_lock(&members->lock);
    for (; *link != NULL; link = &(*link)->next)
        count++;
    if (members->has_ended) {
        error = DECREE_CLOSED;
    } else if (count == CHANGES_MAX) {
        error = DECREE_FULL;
    } else {
        *link = change;
        if (members->carrier != NULL)
            members->carrier->wake(members->carrier, true, true);
        else
            uv_async_send(&members->wake);
    }
    uv_mutex_unlock(&members->lock);
    return error;
}

/* For a group, a change may name a process without its address. This fills in such addresses
 * from decree_groups_options.cluster. In a ROSTER_SET, a name that is already a member needs no
 * address, because that member just stays. */
static int node_members_add_addresses(struct node_members *members, struct roster_change *change,
                                      char *error_text)
{
    int error = 0;

    uv_mutex_lock(&members->lock);
    for (uint32_t i = 0; i < change->count && error == 0; i++) {
        struct roster_contact *contact = &change->contacts[i];
        decree_node_id id = cluster_spec_find(members->known, contact->name);
        bool needs_address = contact->port == 0;

        for (uint32_t at = 0; change->kind == ROSTER_SET && at < members->list.count; at++)
            if (strcmp(members->list.members[at].name, contact->name) == 0)
                needs_address = false;
        if (needs_address && id != 0)
            cluster_member_contact(&members->known->members[id - 1], contact);
        else if (needs_address && contact->name[0] != '\0' && members->known->members[0].port != 0)
            error = sentence_fail(
                error_text, DECREE_REFUSED,
                "the cluster of the process has no member '%s'; write name=host:port",
                contact->name);
    }
    uv_mutex_unlock(&members->lock);
    return error;
}

bool node_members_are_fixed(const struct node_members *members)
{
    return members->transport != NULL && !user_transport_allows_any_id(members->transport);
}

int node_members_change(struct node_members *members, const struct decree_change *given,
                        decree_change_done *done, void *argument)
{
    struct node_change *change = calloc(1, sizeof(*change));
    int error;

    assert(given != NULL);
    assert(done != NULL);
    if (change == NULL)
        return DECREE_NOMEM;
    change->members = members;
    change->done = done;
    change->argument = argument;
    change->timeout_ns = member_change_timeout_ns(given);
    if (node_members_are_fixed(members))
        change->error = sentence_fail(
            change->error_text, DECREE_REFUSED,
            "the transport carries only the founders; call decree_transport_allow_any_id() at all members");
    else
        change->error = member_change_parse(&change->change, given, change->error_text);
    if (change->error == 0 && members->known != NULL)
        change->error = node_members_add_addresses(members, &change->change, change->error_text);
    error = node_members_enqueue(members, change);
    if (error != 0)
        free(change);
    return error;
}

/* ---- the end ---- */

/* Completes the queued changes with LOST, and wakes all blocked threads. The changes that were
 * passed to the engine are completed by the engine. */
static void node_members_end(struct node_members *members)
{
    struct node_change *change;

    members->has_ended = true;
    node_waits_wake(&members->waits);
    while ((change = node_members_unasked(members)) != NULL)
        member_change_report(DECREE_LOST, NULL, node_change_complete, change);
}

static void node_members_on_fate(void *context, enum engine_fate fate, const char *text)
{
    static const enum decree_fate fates[] = {[ENGINE_FATE_REMOVED] = DECREE_FATE_REMOVED,
                                             [ENGINE_FATE_EMPTIED] = DECREE_FATE_EMPTIED,
                                             [ENGINE_FATE_FOREIGN] = DECREE_FATE_FOREIGN,
                                             [ENGINE_FATE_SUPERSEDED] = DECREE_FATE_SUPERSEDED,
                                             [ENGINE_FATE_OUTDATED] = DECREE_FATE_OUTDATED,
                                             [ENGINE_FATE_FAILED] = DECREE_FATE_FAILED,
                                             [ENGINE_FATE_DIVERGED] = DECREE_FATE_DIVERGED,
                                             [ENGINE_FATE_ROTTEN] = DECREE_FATE_DIVERGED,
                                             [ENGINE_FATE_UNFIT] = DECREE_FATE_UNFIT};
    struct node_members *members = context;

    assert(fate != ENGINE_FATE_NONE && fate < sizeof(fates) / sizeof(fates[0]));
    members->fate_errno = host_failure(members->host);
    members->fate_text = text;
    atomic_store(&members->fate, fates[fate]);
    node_members_end(members);
    if (members->options.ended != NULL)
        members->options.ended(members->context, fates[fate], text);
}

/* ---- lifetime ---- */

int node_members_init(struct node_members *members, const struct decree_node_options *options,
                      struct host_options *host_options)
{
    *members = (struct node_members){
        .options = options->members, .context = options->context, .transport = options->transport};
    host_options->members.can_change = true;
    host_options->members.saves_slots = true;
    host_options->members.wording = REFUSAL_IN_LIBRARY;
    host_options->members.holder = HOLDER_PROGRAM;
    host_options->members.program = PROGRAM_NODE;
    host_options->members.on_roster = node_members_publish;
    host_options->members.on_fate = node_members_on_fate;
    host_options->members.context = members;
    list_init(&members->waits.sleepers);
    if (uv_mutex_init(&members->lock) != 0)
        return DECREE_NOMEM;
    if (uv_mutex_init(&members->waits.lock) == 0)
        return 0;
    uv_mutex_destroy(&members->lock);
    return DECREE_NOMEM;
}

void node_members_release(struct node_members *members)
{
    assert(members->changes == NULL);
    uv_mutex_destroy(&members->waits.lock);
    uv_mutex_destroy(&members->lock);
}

void node_members_start(struct node_members *members, uv_loop_t *loop, struct host *host)
{
    int error = loop == NULL ? 0 : uv_async_init(loop, &members->wake, node_members_on_wake);

    assert(error == 0); /* cannot fail: only a loop's first async handle allocates a descriptor */
    members->wake.data = members;
    members->host = host;
    members->carrier = host_carrier(host);
    node_members_publish(members);
}

void node_members_stop(struct node_members *members)
{
    node_members_end(members);
    members->host = NULL;
    if (members->carrier == NULL)
        uv_close((uv_handle_t *)&members->wake, NULL);
}
