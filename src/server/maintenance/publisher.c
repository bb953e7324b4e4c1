/* SPDX-License-Identifier: MIT */
/* publisher.c -- see publisher.h. */
#include "publisher.h"

#include <assert.h>
#include <string.h>

#include "etcd_version.h"
#include "kv_propose.h"
#include "services.h"

#define CHECK_MS 1000u
#define FIRST_CHECK_MS 50u /* until the member serves requests */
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

static struct kv_bytes text_bytes(const char *text)
{
    return (struct kv_bytes){(const uint8_t *)text, strlen(text)};
}

static bool is_same(struct kv_bytes one, struct kv_bytes other)
{
    return one.size == other.size && memcmp(one.data, other.data, one.size) == 0;
}

static bool is_published(const struct publisher *publisher, const struct command_member *wanted)
{
    struct backend *backend = publisher->backend;
    const struct kv_member *known = publisher_find(backend->ops->kv(backend), wanted->id);

    if (known == NULL || !is_same(known->name, wanted->name) ||
        known->url_count != wanted->url_count)
        return false;
    for (size_t i = 0; i < wanted->url_count; i++)
        if (!is_same(known->urls[i], wanted->urls[i]))
            return false;
    return true;
}

static void schedule_checks(struct publisher *publisher, uint64_t delay_ms)
{
    loop_part_set_timer(&publisher->part, delay_ms,
                        publisher->is_serving ? CHECK_MS : FIRST_CHECK_MS);
}

/* Whatever became of the command, the store is checked again: at once if it was applied. */
static void on_published(void *argument, int error, decree_slot slot, void *result)
{
    struct publisher *publisher = argument;

    (void)slot;
    (void)result;
    assert(publisher->under_way);
    publisher->under_way = false;
    if (error == 0)
        schedule_checks(publisher, 0);
}

/* Scripts, and etcd's own tests, wait for these words of etcd's log: "published", and of the second
 * line either half. */
static void log_serving(struct publisher *publisher)
{
    publisher->is_serving = true;
    schedule_checks(publisher, CHECK_MS);
    log_info(publisher->logger, "published", "node=%s", publisher->name);
    log_info(
        publisher->logger, "serving",
        "node=%s message=\"ready to serve client requests, enabled capabilities for version %s\"",
        publisher->name, ETCD_VERSION);
}

static void on_store_read(void *argument, int error, decree_slot slot, void *result)
{
    struct publisher *publisher = argument;

    (void)slot;
    (void)result;
    assert(publisher->under_way);
    publisher->under_way = false;
    if (error == 0 && publisher->is_open && !publisher->is_serving)
        log_serving(publisher);
}

/* A member publishes only after the log has added it, so an id that the roster lacks was removed. Without
 * an identity the cluster may have members of a release that cannot forget. */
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

static void check_published(void *context)
{
    struct publisher *publisher = context;
    struct backend *backend = publisher->backend;
    struct kv_bytes urls[URLS_MAX];
    struct command command = {.op = COMMAND_MEMBER,
                              .u.member = {.id = backend->member_id,
                                           .name = text_bytes(publisher->name),
                                           .urls = urls,
                                           .url_count = publisher->url_count}};
    const char *at = publisher->urls;

    if (publisher->under_way || backend->role == BACKEND_GONE)
        return;
    for (size_t i = 0; i < publisher->url_count; i++, at += strlen(at) + 1)
        urls[i] = text_bytes(at);
    if (!is_published(publisher, &command.u.member))
        publisher->under_way = kv_offer(backend, &command, on_published, publisher) == 0;
    else if (!publisher->is_serving)
        publisher->under_way = backend->ops->read(backend, on_store_read, publisher) == 0;
    else
        forget_removed_member(publisher);
}

void publisher_open(struct publisher *publisher, uv_loop_t *loop, struct backend *backend,
                    const char *name, const char *urls, size_t url_count,
                    const struct logger *logger)
{
    static const struct loop_part_calls part_calls = {.timer = check_published};

    assert(name != NULL);
    *publisher = (struct publisher){.backend = backend,
                                    .name = name,
                                    .urls = urls,
                                    .url_count = url_count < URLS_MAX ? url_count : URLS_MAX,
                                    .logger = logger,
                                    .is_open = true};
    loop_part_start(&publisher->part, loop, &part_calls, publisher);
    schedule_checks(publisher, 0);
}

void publisher_close(struct publisher *publisher, void (*closed)(void *context), void *context)
{
    if (!publisher->is_open)
        return;
    publisher->is_open = false;
    loop_part_close(&publisher->part, closed, context);
}
