/* SPDX-License-Identifier: MIT */
/* publisher.c -- writes this member's name and client URLs into the log; see publisher.h. */
#include "publisher.h"

#include <assert.h>
#include <string.h>

#include "etcd_version.h"
#include "kv_propose.h"
#include "services.h"

#define CHECK_MS 1000u
/* Until the member serves requests, the publisher checks the store at this shorter interval. */
#define FIRST_CHECK_MS 50u
#define URLS_MAX 64u

const struct kv_member *publisher_find(const struct kv *kv, uint64_t member_id)
{
    size_t count;
    const struct kv_member *members = kv_members(kv, &count);

    for (size_t i = 0; i < count; i++)
        if (members[i].id == member_id)
            return &members[i];
    return NULL;
}

static bool is_published(const struct publisher *publisher, const struct command_member *wanted)
{
    struct backend *backend = publisher->backend;
    const struct kv_member *known = publisher_find(backend->ops->kv(backend), wanted->id);

    if (known == NULL || !kv_bytes_equal(known->name, wanted->name) ||
        known->url_count != wanted->url_count)
        return false;
    for (size_t i = 0; i < wanted->url_count; i++)
        if (!kv_bytes_equal(known->urls[i], wanted->urls[i]))
            return false;
    return true;
}

static void schedule_check(struct publisher *publisher, uint64_t delay_ms)
{
    if (publisher->is_open)
        tasks_add_in(publisher->tasks, &publisher->check, delay_ms);
}

/* Handles the completion of the publisher's command. The store is checked again afterwards: at
 * once if the command was applied, and otherwise at the next regular check. */
static void on_published(void *argument, int error, decree_slot, void *)
{
    struct publisher *publisher = argument;

    assert(publisher->under_way);
    publisher->under_way = false;
    if (error == 0)
        schedule_check(publisher, 0);
}

/* Logs that the member serves. The texts imitate etcd's log, because scripts and etcd's own
 * tests wait for "published", "ready to serve client requests" or "enabled capabilities". */
static void log_serving(struct publisher *publisher)
{
    publisher->is_serving = true;
    schedule_check(publisher, CHECK_MS);
    log_info(publisher->logger, "published", "node=%s", publisher->name);
    log_info(
        publisher->logger, "serving",
        "node=%s message=\"ready to serve client requests, enabled capabilities for version %s\"",
        publisher->name, ETCD_VERSION);
}

static void on_store_read(void *argument, int error, decree_slot, void *)
{
    struct publisher *publisher = argument;

    assert(publisher->under_way);
    publisher->under_way = false;
    if (error == 0 && publisher->is_open && !publisher->is_serving)
        log_serving(publisher);
}

/* If this member leads, proposes to delete what a removed member has published in the store. An
 * id that is in the store but not in the roster belongs to a removed member, because members
 * publish only after they were added. Nothing is done in a cluster without an identity, because
 * some of its members may run a release that lacks this command. */
static void forget_removed_member(struct publisher *publisher)
{
    struct backend *backend = publisher->backend;
    const struct roster *roster = backend->ops->roster(backend);
    size_t count;
    const struct kv_member *members = kv_members(backend->ops->kv(backend), &count);
    struct backend_status status;

    backend->ops->status(backend, &status);
    if (status.leader_id != backend->member_id || roster == NULL || roster->identity == 0)
        return;
    for (size_t i = 0; i < count && !publisher->under_way; i++) {
        struct command command = {.op = COMMAND_MEMBER, .u.member = {.id = members[i].id}};

        if (roster_find_public(roster, members[i].id) == NULL)
            publisher->under_way = kv_offer(backend, &command, on_published, publisher) == 0;
    }
}

static void check_published(struct task *task)
{
    struct publisher *publisher = list_owner(task, struct publisher, check);
    struct backend *backend = publisher->backend;
    struct kv_bytes urls[URLS_MAX];
    struct command command = {.op = COMMAND_MEMBER,
                              .u.member = {.id = backend->member_id,
                                           .name = kv_bytes_of_text(publisher->name),
                                           .urls = urls,
                                           .url_count = publisher->url_count}};
    const char *at = publisher->urls;

    schedule_check(publisher, publisher->is_serving ? CHECK_MS : FIRST_CHECK_MS);
    if (publisher->under_way || backend->role == BACKEND_GONE)
        return;
    for (size_t i = 0; i < publisher->url_count; i++, at += strlen(at) + 1)
        urls[i] = kv_bytes_of_text(at);
    if (!is_published(publisher, &command.u.member))
        publisher->under_way = kv_offer(backend, &command, on_published, publisher) == 0;
    else if (!publisher->is_serving)
        publisher->under_way = backend->ops->read(backend, on_store_read, publisher) == 0;
    else
        forget_removed_member(publisher);
}

void publisher_open(struct publisher *publisher, struct tasks *tasks, struct backend *backend,
                    const char *name, const char *urls, size_t url_count,
                    const struct logger *logger)
{
    assert(name != NULL);
    *publisher = (struct publisher){.tasks = tasks,
                                    .backend = backend,
                                    .member_id = backend->member_id,
                                    .name = name,
                                    .urls = urls,
                                    .url_count = url_count < URLS_MAX ? url_count : URLS_MAX,
                                    .logger = logger,
                                    .is_open = true};
    task_init(&publisher->check, check_published, NULL);
    schedule_check(publisher, 0);
}

void publisher_follow(struct publisher *publisher)
{
    if (!publisher->is_open || publisher->member_id == publisher->backend->member_id)
        return;
    publisher->member_id = publisher->backend->member_id;
    schedule_check(publisher, 0);
}

void publisher_close(struct publisher *publisher)
{
    if (publisher->is_open)
        task_cancel(&publisher->check);
    publisher->is_open = false;
}
