/* SPDX-License-Identifier: MIT */
/* hosted_group.c -- see hosted_group.h. */
#include "hosted_group.h"

#include <stdio.h>

#include "arithmetic.h"
#include "engine_compare.h"
#include "engine_rest.h"
#include "file_watch.h"
#include "group.h"
#include "group_journal.h"
#include "host_carrier.h"
#include "start.h"
#include "system_pages.h"
#include "thread_util.h"

/* A member that joins repeats its request for the roster at this interval. */
#define ASK_AGAIN_NS UINT64_C(100000000)
#define ASK_TIMES 40u
#define MACHINE_THREADS_MAX 32u
/* This limits the slots in each group's log (log_slots_max). It must be the same at all members, and never change. */
#define LOG_SLOTS 32768u
/* This many bytes of decided commands stay in memory for peers that lag. */
#define LOG_BYTES (512u << 10)

struct group_logger { /* This logger adds the group's name to each line. */
    struct logger logger;
    const struct logger *target;
    struct hosted_group *group;
    bool is_shared; /* `target` writes to the log of the process. */
};

struct hosted_group {
    struct listed_group listed; /* must be first */
    struct host_carrier carrier;
    struct groups_host *shared;
    char name[GROUP_NAME_BYTES];
    char *path;
    uint64_t life;
    /* The journal has a logger of its own, because it may outlive the node and its logger. */
    struct group_logger host_logger, journal_logger;

    /* Only the group's turns use the following fields. */
    /* This runs the group's member (host.h). It is NULL before the group is opened, and after it is
     * closed. */
    struct host *host;
    const struct host_owner_calls *calls;
    void *context;
    bool erases, counts_awake, shares_log;
    struct group group;

    /* The lock guards the following fields. */
    bool is_claimed, is_named, has_run, has_journal;
    bool is_called, must_close, is_closed;

    struct parked_fs fs;
    struct group_journal journal;
};

static struct hosted_group *hosted_of(struct host_carrier *carrier)
{
    return list_owner(carrier, struct hosted_group, carrier);
}

static struct thread_pool *pool_of(const struct hosted_group *group)
{
    return &group->shared->pool;
}

static void logger_add_name(void *context, enum decree_log_level level, const char *event,
                            const char *details)
{
    const struct group_logger *own = context;
    const struct hosted_group *group = own->group;

    if (own->is_shared &&
        groups_host_fold(group->shared,
                         &(struct group_line){level, event, details, group->name, group->path}))
        return;
    logger_write(own->target, level, event, "group=%s%s%s", group->name,
                 details[0] == '\0' ? "" : " ", details);
}

static const struct logger *group_logger_init(struct group_logger *own, const struct logger *target,
                                              struct hosted_group *group, bool is_shared)
{
    *own = (struct group_logger){{own, target->level, logger_add_name}, target, group, is_shared};
    return &own->logger;
}

/* ---- the carrier of the host ---- */

static void carrier_wake(struct host_carrier *carrier, bool calls, bool stirs)
{
    struct hosted_group *group = hosted_of(carrier);

    pool_lock(pool_of(group));
    group->is_called = group->is_called || calls;
    group->group.is_stirred = group->group.is_stirred || stirs;
    pool_wake(pool_of(group), &group->listed.turn);
    pool_unlock(pool_of(group));
}

static int carrier_start(struct host_carrier *carrier, const struct host_carried *carried,
                         struct journal **ret_journal, struct transport **ret_transport)
{
    struct hosted_group *group = hosted_of(carrier);
    struct journal_thread_options options = *carried->journal;
    int error = group_enter(&group->group, carried->engine, &group->journal, carried->self,
                            group->life);

    if (error != 0)
        return error;
    options.logger = &group->journal_logger.logger;
    options.watch = group->shared->watch;
    options.other_file = LIFE_NAME;
    group_journal_start(&group->journal, &group->shared->sharing, &group->group, &group->fs,
                        carried->disk, &options);
    /* Close the journal's files now, to save file descriptors (parked_fs.h). A writer thread would
     * do that too, but may not get to this group soon. */
    parked_fs_park(&group->fs, true);
    pool_lock(pool_of(group));
    group->has_journal = true;
    /* This returns the struct's all-zero pages to the system, so a concurrent write to one of them
     * could be lost. It is safe here, because no other thread writes to the group now. */
    pages_trim(pages_system(), group, sizeof(*group));
    pool_let_run(pool_of(group), &group->listed.disk);
    pool_unlock(pool_of(group));
    *ret_journal = &group->journal.driver.port;
    *ret_transport = &group->group.transport;
    return 0;
}

static int carrier_route(struct host_carrier *carrier, const struct peer_address *peers,
                         const char *const *names, uint32_t count)
{
    struct hosted_group *group = hosted_of(carrier);
    struct route_wish wishes[PEER_LINKS_MAX];
    int error;

    for (uint32_t i = 0; i < count; i++)
        wishes[i] = (struct route_wish){peers[i].peer, names[i], peers[i].host, peers[i].port,
                                        peers[i].is_https};
    error = group_route(&group->group, wishes, count);
    if (error == DECREE_FULL)
        log_error(&group->host_logger.logger, "group_member_unreached",
                  "reason=\"the groups of a process can reach at most %u other processes\"",
                  NEIGHBOURS_MAX);
    return error == DECREE_FULL ? 0 : error;
}

static void carrier_measure(struct host_carrier *carrier, struct journal_metrics *ret_metrics)
{
    struct hosted_group *group = hosted_of(carrier);
    const struct journal_driver *driver = &group->journal.driver;

    pool_lock(pool_of(group));
    *ret_metrics = driver->metrics;
    pool_unlock(pool_of(group));
    ret_metrics->journal_bytes = driver->schedule.policy.state.sizes.bytes;
    ret_metrics->replay_bytes = driver->schedule.policy.state.sizes.replay_bytes;
    ret_metrics->checkpoint_bytes = driver->schedule.policy.checkpoint_bytes;
}

static bool group_keep_life(struct group *inner, uint64_t life)
{
    struct hosted_group *group = list_owner(inner, struct hosted_group, group);
    struct store_error error;
    int result;

    file_watch_drop(group->shared->watch, group->path, LIFE_NAME);
    result = group_folder_keep_life(&group->shared->folders, group->name, life, &error);
    file_watch_add(group->shared->watch, group->path, LIFE_NAME, FILE_OPTIONAL);
    if (result == 0)
        return true;
    log_warn(&group->host_logger.logger, "members_not_stored", "errno=%d reason=\"%s\"",
             error.system_errno, error.text);
    return false;
}

/* ---- turns ---- */

#define CLOSING_TURN_NS UINT64_C(100000000)

static void group_count_awake(struct hosted_group *group, bool is_awake)
{
    if (is_awake && !group->counts_awake)
        atomic_fetch_add(&group->shared->awake, 1);
    else if (!is_awake && group->counts_awake)
        atomic_fetch_sub(&group->shared->awake, 1);
    group->counts_awake = is_awake;
}

static void group_close_host(struct hosted_group *group)
{
    group->calls->on_stop(group->context);
    group_leave(&group->group);
    group_count_awake(group, false);
    group->erases = host_carried_close(group->host);
    group->host = NULL;
    pool_lock(pool_of(group));
    group_journal_close(&group->journal);
    group->is_closed = true;
    pool_unlock(pool_of(group));
}

/* Runs one turn of the group's member (group->host). Once the member has ended, for example after a
 * failure or its removal, the group leaves the shared links. That tells its peers that it is
 * absent. Later turns then only fail the user's requests to this group. */
static uint64_t group_turn_host(struct hosted_group *group, uint64_t now_ns, bool is_called,
                                const struct store_error *failure)
{
    bool has_ended = !group->group.has_entered, is_due = false;
    bool is_awake = has_ended || failure != NULL || group_begin_turn(&group->group, now_ns);
    uint64_t due_ns;

    if (failure != NULL)
        host_fail(group->host, failure->system_errno, failure->text);
    if (is_called)
        group->calls->on_call(group->context, is_awake && (failure == NULL || has_ended));
    if (is_awake && !has_ended)
        engine_share_digests(group->group.engine, atomic_load(&group->shared->awake));
    if (is_awake)
        is_due = host_carried_turn(group->host);
    if (host_carried_has_ended(group->host)) {
        group_leave(&group->group);
        group_count_awake(group, false);
        return UINT64_MAX;
    }
    due_ns = group_end_turn(&group->group, uv_hrtime(),
                            is_due || host_carried_is_busy(group->host));
    group_count_awake(group, !group->group.sleep.is_asleep);
    return is_due ? 0 : due_ns;
}

/* A group that saves before its close must not sleep. */
static uint64_t group_turn_closing(struct hosted_group *group, uint64_t now_ns, bool is_called,
                                   const struct store_error *failure)
{
    if (failure == NULL && group->calls->delays_stop(group->context)) {
        uint64_t due_ns;

        pool_lock(pool_of(group));
        group->group.is_stirred = true;
        pool_unlock(pool_of(group));
        due_ns = group_turn_host(group, now_ns, is_called, NULL);
        if (group->calls->delays_stop(group->context))
            return min_u64(due_ns, now_ns + CLOSING_TURN_NS);
    }
    group_close_host(group);
    return UINT64_MAX;
}

static uint64_t group_run_turn(struct pool_task *task, uint64_t now_ns)
{
    struct hosted_group *group = list_owner(task, struct hosted_group, listed.turn);
    const struct store_error *failure = &group->shared->sharing.failure;
    uint64_t due_ns;
    bool is_called, must_close;

    if (group->host == NULL)
        return UINT64_MAX;
    pool_lock(pool_of(group));
    is_called = group->is_called;
    group->is_called = false;
    must_close = group->must_close;
    failure = failure->code != 0 ? failure : NULL;
    pool_unlock(pool_of(group));
    group->calls->on_thread(group->context, true);
    if (must_close)
        due_ns = group_turn_closing(group, now_ns, is_called, failure);
    else
        due_ns = group_turn_host(group, now_ns, is_called, failure);
    group->calls->on_thread(group->context, false);
    return due_ns;
}

static uint64_t group_run_disk(struct pool_task *task, uint64_t)
{
    return group_journal_work(&list_owner(task, struct hosted_group, listed.disk)->journal, 16);
}

/* ---- the list; all with the lock ---- */

static struct hosted_group *host_find(const struct groups_host *host, uint64_t key)
{
    size_t place = hash_table_begin(&host->names, key);

    return (struct hosted_group *)(void *)hash_table_next(&host->names, key, &place);
}

static void group_unname(struct hosted_group *group)
{
    if (group->is_named)
        hash_table_remove(&group->shared->names, &group->listed.name);
    group->is_named = false;
}

static void group_free(struct hosted_group *group)
{
    struct thread_pool *pool = pool_of(group);

    group->is_claimed = true; /* This keeps other threads away while the lock is released. */
    list_remove(&group->listed.link);
    pool_end(pool_of(group), &group->listed.turn, !group->has_run);
    pool_end(pool_of(group), &group->listed.disk, !group->has_journal);
    group_unname(group);
    pool_unlock(pool);
    free(group->path);
    pages_give(pages_system(), group, sizeof(*group));
    pool_lock(pool);
}

static bool group_is_done(const struct hosted_group *group)
{
    return !group->has_journal || group->journal.state == GROUP_JOURNAL_GONE;
}

/* Reserves the name of a group that is still in the host's table. That fails if another caller has
 * reserved it. If none has, the group is already closed, and is in the table only because its
 * journal still waits for the disk. The reservation then succeeds only with for_removal, which
 * makes the journal stop waiting. */
static int group_claim_closed(struct hosted_group *group, bool for_removal, char *error_text)
{
    if (group->is_claimed)
        return sentence_fail(error_text, DECREE_CONFLICT,
                             "the group '%s' is open, or another thread uses its name; close it "
                             "with decree_node_close() first",
                             group->name);
    if (!for_removal)
        return sentence_fail(error_text, DECREE_FULL,
                             "the group '%s' has not finished closing, because the disk is full or "
                             "cannot be written; make room, and try again",
                             group->name);
    group->is_claimed = group->journal.gives_up = true;
    pool_wake(pool_of(group), &group->listed.disk);
    while (group->journal.state < GROUP_JOURNAL_LEAVING)
        (void)pool_wait(pool_of(group), UINT64_MAX);
    return 0;
}

static int group_enlist(struct hosted_group *group, char *error_text)
{
    struct groups_host *host = group->shared;

    if (!hash_table_reserve(&host->names, host->names.count + 1) ||
        !pool_add(&host->pool.turns, &group->listed.turn, group_run_turn))
        return sentence_explain(error_text, DECREE_NOMEM);
    if (!pool_add(&host->pool.disks, &group->listed.disk, group_run_disk)) {
        pool_end(&host->pool, &group->listed.turn, true);
        return sentence_explain(error_text, DECREE_NOMEM);
    }
    hash_table_insert(&host->names, &group->listed.name);
    list_append(&host->groups, &group->listed.link);
    group->is_claimed = group->is_named = true;
    return 0;
}

/* ---- opening ---- */

static struct hosted_group *group_new(struct groups_host *host, const char *name)
{
    struct hosted_group *group = pages_take(pages_system(), sizeof(*group));
    char path[FS_PATH_MAX];

    group_folder_path(&host->folders, name, path);
    if (group == NULL || (group->path = strdup(path)) == NULL) {
        pages_give(pages_system(), group, sizeof(*group));
        return NULL;
    }
    (void)snprintf(group->name, sizeof(group->name), "%s", name);
    group->listed.name.hash = group->group.local.key.hash = shared_links_key(name);
    list_init(&group->listed.link);
    group->carrier = (struct host_carrier){
        carrier_wake, carrier_start, carrier_route, carrier_measure, GROUP_FIRST_SEGMENT_BYTES,
        LOG_SLOTS};
    group->shared = host;
    group->group.sharing = &host->sharing;
    group->group.name = group->name;
    group->group.turn_task = &group->listed.turn;
    group->group.keep_life = group_keep_life;
    group->journal.disk_task = &group->listed.disk;
    parked_fs_init(&group->fs, host->folders.fs, &host->open_files);
    (void)group_logger_init(&group->journal_logger, host->options.logger, group, true);
    return group;
}

int hosted_group_claim(struct hosted_group **ret_group, struct groups_host *host, const char *name,
                       bool for_removal, char *error_text)
{
    struct hosted_group *group, *earlier;
    int error;

    if (name == NULL || !group_name_is_valid(name))
        return sentence_fail(error_text, DECREE_INVALID,
                             "'%.100s' is not a valid name of a group: it has up to %u bytes of "
                             "UTF-8: letters of any script, digits and - _ . : @ + /",
                             name == NULL ? "" : name, GROUP_NAME_BYTES - 1);
    if (!for_removal && (error = groups_host_complete_start(host, error_text)) != 0)
        return error;
    if ((group = group_new(host, name)) == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    pool_lock(&host->pool);
    while ((earlier = host_find(host, group->listed.name.hash)) != NULL && !earlier->is_claimed &&
           group_is_done(earlier))
        group_free(earlier);
    if (host->sharing.failure.code != 0)
        error = sentence_fail(error_text, DECREE_IO,
                              "%s; close all groups, check the disk, and open them again",
                              host->sharing.failure.text);
    else
        error = earlier != NULL ? group_claim_closed(earlier, for_removal, error_text)
                                : group_enlist(group, error_text);
    pool_unlock(&host->pool);
    if (error != 0 || earlier != NULL) {
        free(group->path);
        pages_give(pages_system(), group, sizeof(*group));
    }
    if (error == 0)
        *ret_group = earlier != NULL ? earlier : group;
    return error;
}

const char *hosted_group_path(const struct hosted_group *group)
{
    return group->path;
}

void hosted_group_share_log(struct hosted_group *group)
{
    group->shares_log = true;
}

struct admission {
    const char *name;
    bool has_place;
    uint64_t life;
    decree_node_id id;
    struct roster latest, answer;
    struct member_metadata metadata;
};

static void admission_take(void *context, const struct section *section)
{
    struct admission *admission = context;
    const struct roster *answer = &admission->answer;

    if (!roster_decode(section->body, section->size, &admission->answer) ||
        (admission->latest.count != 0 &&
         (section->life < admission->life ||
          (section->life == admission->life && answer->epoch <= admission->latest.epoch))))
        return;
    roster_copy(&admission->latest, answer);
    admission->life = section->life;
    admission->id = 0;
    for (uint32_t i = 0; i < answer->count; i++)
        if ((answer->members[i].flags & (ROSTER_REMOVED | ROSTER_REPLACED)) == 0 &&
            strcmp(answer->members[i].contact.name, admission->name) == 0)
            admission->id = answer->members[i].id;
    admission->has_place = admission->id != 0 &&
                           (roster_find(answer, admission->id)->flags & ROSTER_STARTED) == 0;
}

/* Asks the members in options->cluster for the group's current list of members. It repeats that for
 * some seconds, because they may not know of this member yet. */
static int group_ask_peers(struct hosted_group *group, const struct host_options *options,
                           struct admission *admission)
{
    struct route_wish wishes[DECREE_MEMBERS_MAX];
    int error = group_enter_asking(&group->group);

    for (uint32_t i = 0; i < options->cluster.count; i++) {
        const struct cluster_member *entry = &options->cluster.members[i];

        wishes[i] = (struct route_wish){
            i + 1, entry->name, entry->host, entry->port,
            entry->is_https || (options->tls.context != NULL && !options->tls.allows_plain)};
    }
    if (error == 0)
        error = group_route(&group->group, wishes, options->cluster.count);
    for (unsigned i = 0; i < ASK_TIMES && error == 0 && !admission->has_place; i++) {
        uint64_t until_ns = thread_now_ns() + ASK_AGAIN_NS;

        group_ask(&group->group);
        for (bool waits = true; waits && !admission->has_place;) {
            pool_lock(pool_of(group));
            waits = group->group.local.inbox.size > 0 || pool_wait(pool_of(group), until_ns);
            pool_unlock(pool_of(group));
            group_take_answers(&group->group, admission_take, admission);
        }
    }
    group_leave(&group->group);
    return error;
}

/* Finds out whether the group exists here, and chooses its generation (group_folders.h). A member
 * that joins takes the generation that its peers report.
 *
 * A member that was added after the founding has a new id, which has never voted. So any generation
 * is safe for it. But a founder's join fails if this process has already removed that generation of
 * the group. The founder's id may have voted in it, and the removal has discarded those votes. */
static int group_prepare(struct hosted_group *group, const struct host_options *options,
                         struct admission *admission, bool *ret_exists, char *error_text)
{
    const struct group_folders *folders = &group->shared->folders;
    struct store_error failure;
    int error = group_folder_find(folders, group->name, ret_exists, &group->life, &failure);
    bool is_new = !*ret_exists;

    if (error == 0 && options->members.join &&
        start_read_metadata(folders->fs, group->path, &admission->metadata, &failure) ==
            DECREE_NOT_FOUND) {
        if ((error = group_ask_peers(group, options, admission)) != 0)
            return sentence_explain(error_text, error);
        if (admission->has_place && admission->life < group->life &&
            roster_added_in(admission->id) == 0)
            return sentence_fail(error_text, DECREE_IDENTITY,
                                 "the group '%s' was removed here, so this member has lost its "
                                 "votes; replace it with DECREE_CHANGE_REPLACE, and then join",
                                 group->name);
        group->life = admission->has_place ? admission->life : group->life;
        is_new = true;
    }
    if (error == 0 && is_new)
        error = group_folder_keep_life(folders, group->name, group->life, &failure);
    return error == 0 ? 0 : sentence_fail(error_text, error, "%s", failure.text);
}

static int host_share_machine_threads(struct groups_host *host, struct host_options *options,
                                      char *error_text)
{
    int error = 0;

    if (options->disk_machine == NULL)
        return 0;
    pool_lock(&host->pool);
    if (host->machine_threads == NULL)
        error = machine_threads_open(&host->machine_threads, MACHINE_THREADS_MAX);
    options->machine_threads = host->machine_threads;
    pool_unlock(&host->pool);
    return error == 0 ? 0 : sentence_fail(error_text, error, "cannot start the machine's thread");
}

int hosted_group_open(struct hosted_group *group, struct host_options *options,
                      struct host **ret_host, char *error_text)
{
    struct admission *admission = pages_take(pages_system(), sizeof(*admission));
    bool exists = true;
    int error;

    if (admission == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    admission->name = group->shared->options.name;
    options->logger = group_logger_init(&group->host_logger, options->logger, group,
                                        group->shares_log);
    options->carrier = &group->carrier;
    options->pages = pages_system();
    options->fs = &group->fs.fs;
    options->tls = group->shared->certificates.policy;
    options->memory.log_bytes = LOG_BYTES;
    options->members.admission = &admission->latest;
    group->group.logger = options->logger;
    group->group.takes_any_life = options->members.id != 0;
    error = host_share_machine_threads(group->shared, options, error_text);
    if (error == 0)
        error = group_prepare(group, options, admission, &exists, error_text);
    if (error == 0)
        error = host_open(&group->host, NULL, options, error_text);
    pages_give(pages_system(), admission, sizeof(*admission));
    if (error != 0 && !exists)
        group_folder_drop_unused(&group->shared->folders, group->name);
    if (error == 0)
        *ret_host = group->host;
    return error;
}

void hosted_group_run(struct hosted_group *group, const struct host_owner_calls *calls,
                      void *context)
{
    assert(group->host != NULL && group->group.has_entered);
    group->calls = calls;
    group->context = context;
    engine_trim(group->group.engine);
    group_count_awake(group, true);
    pool_lock(pool_of(group));
    group->has_run = true;
    group->shared->running++;
    pool_let_run(pool_of(group), &group->listed.turn);
    pool_unlock(pool_of(group));
}

/* ---- removing and closing ---- */

int hosted_group_remove(struct hosted_group *group, char *error_text)
{
    struct store_error failure;
    int error = groups_host_remove(group->shared, group->name, &failure);

    if (error != 0)
        return sentence_fail(error_text, error, "%s", failure.text);
    pool_lock(pool_of(group));
    if (group->has_journal && group->journal.state == GROUP_JOURNAL_ABANDONED)
        group_journal_forget(&group->journal);
    group_unname(group);
    pool_unlock(pool_of(group));
    return 0;
}

static bool group_journal_is_waited_for(const struct hosted_group *group)
{
    const struct sharing *sharing = &group->shared->sharing;
    enum group_journal_state state = group->journal.state;

    if (!group->has_journal || state >= GROUP_JOURNAL_GONE)
        return false;
    if (sharing->is_closing || state == GROUP_JOURNAL_STOPPING)
        return true;
    return state == GROUP_JOURNAL_LEAVING ? !sharing->is_stuck
                                          : !group->journal.driver.schedule.trouble.is_stuck;
}

/* Asks the group's tasks to close it. The caller holds the lock. */
static void group_begin_close(struct hosted_group *group)
{
    group->listed.turn.is_watched = group->listed.disk.is_watched = true;
    group->shared->running -= group->has_run && !group->must_close;
    group->must_close = true;
    pool_wake(pool_of(group), &group->listed.turn);
    pool_wake(pool_of(group), &group->listed.disk);
}

/* If the member has turned out to have lost its data, closing also erases the directory that this
 * start has made. Otherwise the next start would take the old id from that directory, instead of
 * joining as the member's replacement. Erasing is safe, because the member has not voted with this
 * directory. */
void hosted_group_close(struct hosted_group *group)
{
    struct thread_pool *pool = pool_of(group);
    struct store_error ignored;

    pool_lock(pool);
    assert(group->is_claimed || group->shared->sharing.is_closing);
    group_begin_close(group);
    while ((group->has_run && (!group->is_closed || group->listed.turn.is_running)) ||
           group_journal_is_waited_for(group))
        (void)pool_wait(pool, UINT64_MAX);
    if (group->erases && group_is_done(group)) {
        pool_unlock(pool);
        if (disk_journal_erase(group->shared->folders.fs, group->path, &ignored) == 0)
            group_folder_drop_unused(&group->shared->folders, group->name);
        pool_lock(pool);
    }
    group->erases = group->is_claimed = false;
    if (group_is_done(group))
        group_free(group);
    pool_unlock(pool);
}

/* This begins to close all groups before it waits for any, so that their disk syncs overlap. */
void hosted_groups_close(struct groups_host *host)
{
    struct list_link *groups = &host->groups, *next;

    pool_lock(&host->pool);
    host->sharing.is_closing = true;
    for (struct list_link *at = groups->next; at != groups; at = at->next)
        group_begin_close(list_owner(at, struct hosted_group, listed.link));
    for (struct list_link *at = groups->next; at != groups; at = next) {
        struct hosted_group *group = list_owner(at, struct hosted_group, listed.link);
        bool is_open = group->is_claimed;

        next = at->next;
        pool_unlock(&host->pool);
        if (is_open)
            group->calls->close(group->context);
        else
            hosted_group_close(group);
        pool_lock(&host->pool);
    }
    pool_unlock(&host->pool);
    groups_host_stop(host);
    pool_lock(&host->pool);
    while (!list_alone(groups))
        group_free(list_owner(groups->next, struct hosted_group, listed.link));
    pool_unlock(&host->pool);
}
