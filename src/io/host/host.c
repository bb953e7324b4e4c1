/* SPDX-License-Identifier: MIT */
/* host.c -- runs the host's turn, takes requests from other threads, and reports the node's end.
 * host_open.c opens and closes a host. */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "engine_annex.h"
#include "engine_calls.h"
#include "engine_export.h"
#include "engine_machine.h"
#include "engine_registers.h"
#include "host_inside.h"
#include "spinner.h"
#include "store_error.h"

/* A round passes requests to the engine, and then runs the engine. A turn has at most this many
 * rounds. So requests that completions submit are served in the same turn, but cannot prolong it
 * for ever. */
#define ROUNDS_PER_TURN_MAX 16u

/* At most this many requests move into the engine before it runs. The first commands of a long
 * queue are then sent and written while the engine takes the next ones. */
#define REQUESTS_PER_ROUND_MAX 512u

static int ask(struct engine *engine, struct request *request)
{
    switch (request->kind) {
    case REQUEST_PROPOSE:
        return engine_propose(engine, &request->value, request->done, request->argument);
    case REQUEST_SESSION:
        return engine_open_session(engine, request->done, request->argument);
    case REQUEST_ONCE:
        return engine_propose_once(engine, request_id_of(request), &request->value, request->done,
                                   request->argument);
    case REQUEST_READ:
        return engine_read(engine, request->done, request->argument);
    case REQUEST_REGISTER:
        return engine_register(engine, request_of_register(request), request->answered,
                               request->argument);
    }
    return DECREE_MISUSE;
}

/* Moves some requests into the engine, if it has room. Returns true if it took at least one. */
static bool feed(struct host *host)
{
    struct request *request;
    uint32_t moved = 0;

    while (moved < REQUESTS_PER_ROUND_MAX &&
           (request = request_queue_first(&host->requests)) != NULL) {
        int error = ask(host->engine, request);

        if (error == DECREE_FULL)
            break;
        if (error == DECREE_REFUSED)
            host->old_member = engine_old_member(host->engine);
        if (error != 0)
            request_fail(request, error);
        request_drop(request_queue_pop(&host->requests));
        moved++;
    }
    return moved > 0;
}

void host_lose_requests(struct host *host)
{
    request_queue_collect(&host->requests);
    while (request_queue_first(&host->requests) != NULL) {
        struct request *request = request_queue_pop(&host->requests);

        request_fail(request, DECREE_LOST);
        request_drop(request);
    }
}

/* Sets the timer for the engine's next deadline. If the deadline has moved to a later time, the
 * timer is moved too, because a needless wake-up costs as much as moving the timer a hundred
 * times. */
static void set_timer(struct host *host, uint64_t journal_at_ns)
{
    uint64_t wake_at_ns = engine_sleep_until(host->engine);

    if (journal_at_ns < wake_at_ns)
        wake_at_ns = journal_at_ns;
    if (wake_at_ns == host->timer_at_ns || wake_at_ns == UINT64_MAX)
        return;
    host->timer_at_ns = wake_at_ns;
    host_common_set_timer(&host->common, wake_at_ns);
}

void host_on_timer(void *context)
{
    struct host *host = context;

    host->timer_at_ns = UINT64_MAX;
}

static void publish_status(struct host *host)
{
    uv_mutex_lock(&host->status_lock);
    engine_status(host->engine, &host->status);
    uv_mutex_unlock(&host->status_lock);
}

/* Tells the spinner (spinner.h) how many calls the engine has begun, and how many are open. From
 * these counts, the spinner works out whether polling before a sleep pays off. */
static void report_calls(struct host *host, uint64_t now_ns)
{
    struct engine_calls calls;

    if (host->spinner == NULL)
        return;
    calls = engine_calls(host->engine);
    spinner_note_calls(host->spinner, calls.begun, calls.open, now_ns);
}

static void poll_journal(struct host *host)
{
    const struct store_error *failure;

    journal_thread_poll(host->common.journal_thread);
    failure = journal_thread_failure(host->common.journal_thread);
    if (failure != NULL && !(host->outlives_files && failure->system_errno == JOURNAL_FILE_LOST))
        host_fail(host, failure->system_errno, failure->text);
}

/* Feeds requests to the engine and runs it, for a bounded number of rounds. Returns true if the
 * engine had something to do. */
static bool run_rounds(struct host *host)
{
    uint32_t rounds = 0;

    host->is_feeding = true;
    request_queue_collect(&host->requests);
    while (rounds < ROUNDS_PER_TURN_MAX) {
        bool moved = feed(host);

        if (!engine_turn(host->engine) && !moved)
            break;
        rounds++;
        request_queue_collect(&host->requests);
        if (request_queue_first(&host->requests) == NULL)
            break;
    }
    host->is_feeding = false;
    if (rounds == ROUNDS_PER_TURN_MAX)
        loop_part_stay_awake(&host->common.part, true);
    return rounds > 0;
}

static void warn_of_unchecked_commands(const struct host *host)
{
    uint64_t count = engine_take_unchecked(host->engine);

    if (count > 0)
        log_warn(host->logger, "replay_unchecked",
                 "node=%s commands=%" PRIu64
                 " reason=\"the journal has no digest to check its last commands against; if the "
                 "program has changed, their results may have changed too\"",
                 host->name, count);
}

void host_turn(struct host *host)
{
    uint64_t began_ns = uv_hrtime(), journal_at_ns = UINT64_MAX;
    bool turned;

    assert(host->common.is_running);
    loop_part_stay_awake(&host->common.part, false);
    if (host->has_ended) {
        if (host->poll_transport != NULL) /* incoming messages are read and dropped */
            (void)host->poll_transport(host->common.transport);
        host_lose_requests(host);
        return;
    }
    engine_set_now(host->engine, began_ns);
    if (host->common.journal_thread != NULL)
        poll_journal(host);
    if (host->failure != 0) /* after a failure, host_notify() ends the node */
        return;
    if (host->poll_transport != NULL)
        (void)host->poll_transport(host->common.transport);
    if (host->links_due)
        host_update_links(host);
    warn_of_unchecked_commands(host);
    turned = run_rounds(host);
    journal_port_flush(host->common.journal);
    if (turned) {
        publish_status(host);
        report_calls(host, began_ns);
        if (host->after_turn != NULL)
            host->after_turn(host->after_turn_context);
    }
    if (turned)
        histogram_add(&host->turn_ns, uv_hrtime() - began_ns);
    if (host->writes_on_loop)
        journal_at_ns = journal_thread_work(host->common.journal_thread);
    /* Set the timer even if nothing was due in this turn. The loop's clock is coarse, so the
     * timer may have fired early, and its deadline may still be ahead. */
    set_timer(host, journal_at_ns);
}

static int check(const struct host *host, const struct request *request)
{
    uint32_t key_bytes;

    if (atomic_load_explicit(&host->closing, memory_order_acquire))
        return DECREE_CLOSED;
    if (request->kind == REQUEST_SESSION || request->kind == REQUEST_ONCE ||
        (request->kind == REQUEST_PROPOSE && host->stamps))
        return (uint64_t)request->value.size + WRAPPER_HEAD_BYTES_MAX > host->value_bytes_max
                   ? DECREE_TOO_LARGE
                   : 0;
    if (request->kind != REQUEST_REGISTER)
        return request->value.size > host->value_bytes_max ? DECREE_TOO_LARGE : 0;
    if (host->register_value_bytes_max == 0)
        return DECREE_MISUSE;
    key_bytes = request_of_register(request)->key.size;
    if (key_bytes == 0 || key_bytes > DECREE_REGISTER_KEY_BYTES_MAX)
        return DECREE_INVALID;
    return request->value.size > host->register_value_bytes_max ? DECREE_TOO_LARGE : 0;
}

struct request *host_new_proposal(struct host *host, uint32_t size, decree_done *done,
                                  void *argument)
{
    return request_new_proposal(&host->requests, size, done, argument);
}

int host_submit_waking(struct host *host, struct request *request)
{
    bool wake = false;
    int error = check(host, request);

    if (error == 0)
        error = request_queue_push(&host->requests, request, &wake);
    if (wake)
        host_common_wake(&host->common);
    return error;
}

int host_submit(struct host *host, struct request *request)
{
    int error;

    if (!pthread_equal(pthread_self(), host->thread))
        return host_submit_waking(host, request);
    error = check(host, request);
    if (error == 0)
        error = request_queue_append(&host->requests, request);
    if (!host->is_feeding)
        loop_part_stay_awake(&host->common.part, true);
    return error;
}

struct engine *host_engine(struct host *host)
{
    if (!host->common.is_running || host->has_ended)
        return NULL;
    loop_part_stay_awake(&host->common.part, true);
    engine_set_now(host->engine, uv_hrtime());
    return host->engine;
}

/* A disk in trouble would only delay the close. */
bool host_saves_before_close(struct host *host)
{
    struct last_save *save = &host->last_save;

    atomic_store_explicit(&host->closing, true, memory_order_release);
    if (host->fate[0] != '\0' || (save->state != 0 && save->state != LAST_SAVE_RUNS))
        return false;
    engine_save_last(host->engine, save, uv_hrtime());
    if (save->state == LAST_SAVE_RUNS && host->trouble[0] != '\0')
        save->state = LAST_SAVE_FAILED;
    if (save->state == LAST_SAVE_FAILED)
        log_warn(
            host->logger, "state_not_saved",
            "node=%s reason=\"the machine or the disk did not complete the save, so the next start applies the last commands again\"",
            host->name);
    return save->state == LAST_SAVE_RUNS;
}

int host_export_read(struct host *host, struct export_reader *reader, uint8_t *data,
                     size_t *ret_size)
{
    struct engine *engine = host_engine(host);

    *ret_size = 0;
    reader->source = host->members.base_sum;
    reader->program = host->members.program;
    if (host->refuses_exports) {
        reader->reason = "the state of a broadcast cannot begin a new cluster";
        return DECREE_REFUSED;
    }
    reader->reason = "the member has ended";
    return engine == nullptr ? DECREE_CLOSED : engine_export_read(engine, reader, data, ret_size);
}

void host_refuse_exports(struct host *host)
{
    host->refuses_exports = true;
}

void host_export_end(struct host *host, const struct export_reader *reader)
{
    if (reader->ticket == 0)
        return;
    (void)host_engine(host); /* A machine on disk ends its save in the next turn. */
    engine_export_end(host->engine, reader);
}

void host_note_last_state(struct host *host)
{
    host->thread = uv_thread_self();
    if (host->fate[0] == '\0')
        engine_note_last_state(host->engine);
}

decree_node_id host_old_member(const struct host *host)
{
    return host->old_member;
}

uint32_t host_machine_version(const struct host *host)
{
    return engine_version(host->engine);
}

uint32_t host_member_version(const struct host *host, decree_node_id member)
{
    return host->engine == NULL ? 0 : engine_member_versions(host->engine, member).newest;
}

uint64_t host_kept_register_bytes(const struct host *host)
{
    return host->engine == NULL ? 0 : engine_side_bytes(host->engine);
}

enum write_reason host_write_reason(const struct host *host)
{
    return host->engine == NULL ? WRITE_ADMITTED : engine_write_reason(host->engine);
}

void host_not_taken(struct host *host)
{
    if (engine_wake_at(host->engine) > uv_hrtime())
        loop_part_stay_awake(&host->common.part, false);
}

void host_status(struct host *host, struct decree_status *ret_status)
{
    uv_mutex_lock(&host->status_lock);
    *ret_status = host->status;
    uv_mutex_unlock(&host->status_lock);
}

const struct decree_status *host_latest_status(const struct host *host)
{
    return &host->status;
}

bool host_disk_is_full(const struct host *host)
{
    return store_errno_is_full(host->trouble_errno);
}

uint64_t host_segment_bytes(const struct host *host)
{
    return host->segment_bytes;
}

struct journal_growth host_journal_growth(const struct host *host)
{
    return host->common.journal_thread != NULL ? journal_thread_growth(host->common.journal_thread)
                                               : (struct journal_growth){0};
}

uint64_t host_proposal_bytes(const struct host *host)
{
    return engine_proposal_bytes(host->engine);
}

void host_refuse_peers(struct host *host, bool is_on)
{
    engine_refuse_peers(host->engine, is_on);
}

struct engine_disk_pressure host_shortage(const struct host *host)
{
    return engine_disk_pressure(host->engine);
}

void host_note_room(struct host *host, const struct disk_room *room, uint64_t admitted)
{
    engine_note_room(host->engine, room, admitted);
}

void host_trim_journal(struct host *host)
{
    if (host->common.journal_thread != NULL)
        journal_thread_trim(host->common.journal_thread);
}

const char *host_lost_file(const struct host *host)
{
    return host->trouble_errno == JOURNAL_FILE_LOST ? host->trouble : NULL;
}

const char *host_trouble(const struct host *host)
{
    if (host->fate[0] != '\0')
        return host->fate;
    if (host->trouble[0] != '\0')
        return host->trouble;
    if (host->dispute[0] != '\0')
        return host->dispute;
    return host->repair[0] == '\0' ? NULL : host->repair;
}

/* ---- notifying the owner ---- */

void host_fail(struct host *host, int system_errno, const char *what)
{
    assert(system_errno > 0);
    if (host->fate[0] != '\0')
        return;
    host->failure = system_errno == JOURNAL_FILE_LOST ? ENOENT : system_errno;
    (void)snprintf(host->fate, sizeof(host->fate),
                   "%.600s; %s has ended. Close it, %s, and open it again", what, host->name,
                   system_errno == ENOMEM              ? "free some memory"
                   : system_errno == JOURNAL_FILE_LOST ? "put its files back or replace the member"
                                                       : "check its disk");
    log_error(host->logger, "node_failed", "node=%s errno=%d reason=\"%s\"", host->name,
              host->failure, host->fate);
}

int host_failure(const struct host *host)
{
    return host->failure;
}

static void end_node(struct host *host)
{
    enum engine_fate fate = host->failure != 0 ? ENGINE_FATE_FAILED : engine_fate(host->engine);

    host->has_ended = true;
    host->erases_folder = fate == ENGINE_FATE_EMPTIED && host->data_dir != NULL &&
                          engine_applied(host->engine) == 0;
    atomic_store_explicit(&host->closing, true, memory_order_release);
    uv_mutex_lock(&host->status_lock);
    host->status.leader = 0;
    host->status.leading = host->status.quorum_connected = false;
    uv_mutex_unlock(&host->status_lock);
    host_update_links(host);
    engine_abandon(host->engine);
    host_lose_requests(host);
    if (host->after_turn != NULL)
        host->after_turn(host->after_turn_context);
    if (host->members.on_fate != NULL && host->common.is_running)
        host->members.on_fate(host->members.context, fate, host->fate);
}

void host_notify(struct host *host)
{
    if (host->roster_due && host->common.is_running) {
        host->roster_due = false;
        if (host->members.on_roster != NULL)
            host->members.on_roster(host->members.context);
    }
    if (host->fate[0] != '\0' && !host->has_ended && host->common.is_running)
        end_node(host);
}
