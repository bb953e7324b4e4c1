/* SPDX-License-Identifier: MIT */
/* embedded_backend.c -- the backend of the services for an embedded member; see embedded_backend.h. It keeps the
 * member's last view of its cluster, and asks for a new one at each tick. Its store is empty, and no call reaches that. */
#include "embedded_backend.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "embedded_link.h"
#include "etcd_front.h"
#include "loop_init.h"
#include "loop_part.h"
#include "thread_util.h"
#include "time_units.h"

#define EMBEDDED_TICK_MS 5u
#define EMBEDDED_LOOK_MS 50u
#define EMBEDDED_REQUESTS_MAX 8u

struct embedded_request {
    enum admin_kind kind; /* 0: unused */
    struct embedded_link link;
    decree_done *read;
    engine_changed *changed;
    void *argument;
};

struct embedded {
    struct backend backend;
    const char *folder;
    uint64_t timeout_ms, look_ms;
    struct kv *kv;
    struct admin_view view, next_view;
    bool is_silent; /* The view is out of date. */
    char leaderless_reason[SENTENCE_BYTES + 64], lead_refusal[SENTENCE_BYTES + 16];
    struct embedded_request requests[EMBEDDED_REQUESTS_MAX];
    struct admin_request request;
    uv_loop_t loop;
    struct loop_part part;
    struct etcd_front *front;
    char path[32];
};

static _Atomic bool member_has_ended;

bool embedded_has_ended(void)
{
    return member_has_ended;
}

static struct embedded *embedded_of(struct backend *backend)
{
    return (struct embedded *)backend;
}

/* ---- asking the member ---- */

static void embedded_take_view(struct embedded *embedded)
{
    struct backend *backend = &embedded->backend;
    const struct roster_member *self;

    embedded->view = embedded->next_view;
    embedded->is_silent = false;
    member_has_ended = embedded->view.end_reason != 0;
    backend->cluster_id = embedded->view.roster.public_id;
    if (embedded->view.member_id != 0)
        backend->member_id = embedded->view.member_id;
    self = roster_find_public(&embedded->view.roster, backend->member_id);
    backend->role = self != nullptr ? backend_role_of(backend, self) : BACKEND_GONE;
}

static bool embedded_awaits(const struct embedded *embedded, enum admin_kind kind)
{
    for (uint32_t i = 0; i < EMBEDDED_REQUESTS_MAX; i++)
        if (embedded->requests[i].kind == kind)
            return true;
    return false;
}

/* Sends embedded->request, with the kind of `request`. Errors: FULL, CLOSED. */
static int embedded_send(struct embedded *embedded, struct embedded_request request)
{
    struct embedded_request *place = embedded->requests;

    if (!embedded_awaits(embedded, 0))
        return DECREE_FULL;
    while (place->kind != 0)
        place++;
    embedded->request.kind = request.kind;
    if (embedded_link_open(&request.link, embedded->folder, &embedded->request,
                           embedded->timeout_ms) != 0) {
        embedded_link_close(&request.link);
        return DECREE_CLOSED;
    }
    *place = request;
    return 0;
}

static void embedded_complete_change(const struct embedded *embedded,
                                     const struct embedded_request *request, int error)
{
    const struct admin_outcome *given = &request->link.outcome;
    const struct roster_member *added = roster_find_public(&embedded->view.roster, given->added_id);
    struct roster_outcome outcome = {.refusal = given->refusal};

    (void)snprintf(outcome.text, sizeof(outcome.text), "%.255s", given->text);
    if (added != nullptr)
        outcome.added = *added;
    request->changed(request->argument, error, error == 0 ? &outcome : nullptr);
}

static void embedded_complete(struct embedded *embedded, struct embedded_request *request)
{
    int error = embedded_link_receive(&request->link, &embedded->next_view);

    if (error == 0)
        embedded_take_view(embedded);
    else if (request->kind == ADMIN_LOOK)
        embedded->is_silent = true;
    error = error != 0 || request->link.outcome.error != 0 ? DECREE_LOST : 0;
    if (request->kind == ADMIN_READ)
        request->read(request->argument, error, embedded->view.applied, nullptr);
    if (request->kind == ADMIN_CHANGE)
        embedded_complete_change(embedded, request, error);
    if (request->kind == ADMIN_HAND_OVER && error != 0) {
        (void)snprintf(embedded->lead_refusal, sizeof(embedded->lead_refusal), "decree: %s",
                       request->link.outcome.text);
        embedded->backend.lead_refusal = embedded->lead_refusal;
    }
    embedded_link_close(&request->link);
    request->kind = 0;
}

static void embedded_on_tick(void *context)
{
    struct embedded *embedded = context;

    for (uint32_t i = 0; i < EMBEDDED_REQUESTS_MAX; i++) {
        struct embedded_request *request = &embedded->requests[i];

        if (request->kind != 0 && poll(&(struct pollfd){request->link.socket, POLLIN, 0}, 1, 0) > 0)
            embedded_complete(embedded, request);
    }
    if (uv_now(&embedded->loop) < embedded->look_ms)
        return;
    if (!embedded_awaits(embedded, ADMIN_LOOK)) {
        embedded->look_ms = uv_now(&embedded->loop) + EMBEDDED_LOOK_MS;
        embedded->is_silent |= embedded_send(embedded,
                                             (struct embedded_request){.kind = ADMIN_LOOK}) != 0;
    }
    embedded->is_silent |= uv_now(&embedded->loop) >= embedded->look_ms + embedded->timeout_ms;
}

/* ---- backend.h ---- */

static int embedded_propose(struct backend *, struct decree_value *, decree_done *, void *)
{
    return DECREE_CLOSED;
}

static int embedded_read(struct backend *backend, decree_done *done, void *argument)
{
    return embedded_send(
        embedded_of(backend),
        (struct embedded_request){.kind = ADMIN_READ, .read = done, .argument = argument});
}

static const struct kv *embedded_kv(struct backend *backend)
{
    return embedded_of(backend)->kv;
}

static uint64_t embedded_term(struct backend *backend)
{
    return embedded_of(backend)->view.round;
}

static void embedded_status(struct backend *backend, struct backend_status *ret_status)
{
    struct embedded *embedded = embedded_of(backend);
    const struct admin_view *view = &embedded->view;
    uint64_t bytes = view->journal_bytes + view->checkpoint_bytes;

    *ret_status = (struct backend_status){.leader_id = view->leader_id,
                                          .expects_leader = true,
                                          .term = view->round,
                                          .decided = view->decided,
                                          .applied = view->applied,
                                          .storage_bytes = bytes,
                                          .storage_in_use_bytes = bytes,
                                          .journal_bytes = view->journal_bytes,
                                          .checkpoint_bytes = view->checkpoint_bytes,
                                          .trouble = view->trouble[0] != '\0' ? view->trouble
                                                                              : nullptr};
    if (embedded->is_silent)
        ret_status->trouble = "the member has stopped answering";
    if (view->leader_id != 0 || view->end_reason != 0 || view->missing[0] == '\0')
        return;
    (void)snprintf(embedded->leaderless_reason, sizeof(embedded->leaderless_reason),
                   "no connection to %s; a majority of the members must run", view->missing);
    ret_status->leaderless_reason = embedded->leaderless_reason;
}

static void embedded_hand_over(struct backend *backend, uint64_t member_id)
{
    struct embedded *embedded = embedded_of(backend);

    embedded->request.number = member_id;
    if (!embedded_awaits(embedded, ADMIN_HAND_OVER))
        (void)embedded_send(embedded, (struct embedded_request){.kind = ADMIN_HAND_OVER});
}

/* A member that was removed stops, and its last view stays true. */
static const struct roster *embedded_roster(struct backend *backend)
{
    const struct embedded *embedded = embedded_of(backend);

    return embedded->is_silent && backend->role != BACKEND_GONE ? nullptr : &embedded->view.roster;
}

static struct engine_progress embedded_progress(struct backend *backend, decree_node_id id)
{
    const struct admin_view *view = &embedded_of(backend)->view;
    const struct roster_member *member = roster_find(&view->roster, id);

    return member != nullptr ? view->progress[member - view->roster.members]
                             : (struct engine_progress){};
}

static int embedded_change(struct backend *backend, struct roster_change *change,
                           uint64_t timeout_ns, engine_changed *done, void *argument)
{
    struct embedded *embedded = embedded_of(backend);

    embedded->request.number = timeout_ns / MS_NS;
    embedded->request.change = *change;
    return embedded_send(
        embedded,
        (struct embedded_request){.kind = ADMIN_CHANGE, .changed = done, .argument = argument});
}

/* ---- the services ---- */

static int embedded_look_first(struct embedded *embedded, char *error_text)
{
    struct embedded_link link;
    int error;

    embedded->request.kind = ADMIN_LOOK;
    error = embedded_link_open(&link, embedded->folder, &embedded->request, embedded->timeout_ms);
    if (error == 0)
        error = embedded_link_receive(&link, &embedded->next_view);
    embedded_link_close(&link);
    if (error != 0)
        return sentence_fail(error_text, error < 0 ? error : DECREE_VERSION, "%s",
                             link.outcome.text);
    embedded_take_view(embedded);
    return 0;
}

/* Listens in a private folder below `parent`, and removes that at once. A descriptor still leads to the socket. */
static bool embedded_listen_in(struct embedded *embedded, const char *parent)
{
    char folder[PATH_MAX], path[PATH_MAX + 8];
    int descriptor = -1;
    uint16_t unused;

    if (parent == nullptr)
        return false;
    (void)snprintf(folder, sizeof(folder), "%s/decree.XXXXXX", parent);
    if (mkdtemp(folder) == nullptr)
        return false;
    (void)snprintf(path, sizeof(path), "%s/s", folder);
    if (etcd_front_listen(embedded->front, path, 0, nullptr, &unused) == 0)
        descriptor = open(path, O_PATH | O_CLOEXEC);
    (void)unlink(path);
    (void)rmdir(folder);
    (void)snprintf(embedded->path, sizeof(embedded->path), "/proc/self/fd/%d", descriptor);
    return access(embedded->path, F_OK) == 0;
}

static void *embedded_run(void *argument)
{
    (void)uv_run(&((struct embedded *)argument)->loop, UV_RUN_DEFAULT);
    return nullptr;
}

static int embedded_start(struct embedded *embedded, char *error_text)
{
    static const struct loop_part_calls calls = {.timer = embedded_on_tick};
    const struct etcd_front_options options = {
        .etcd = {.backend = &embedded->backend, .settings = {SETTINGS_DEFAULTS}}};
    pthread_t thread;
    int error = embedded_look_first(embedded, error_text);

    if (error != 0)
        return error;
    if ((embedded->kv = kv_new(nullptr)) == nullptr || loop_init(&embedded->loop) != 0)
        return sentence_explain(error_text, DECREE_NOMEM);
    if ((error = etcd_front_open(&embedded->front, &embedded->loop, &options, error_text)) != 0)
        return error;
    if (!embedded_listen_in(embedded, "/dev/shm") &&
        !embedded_listen_in(embedded, getenv("TMPDIR")) && !embedded_listen_in(embedded, "/tmp"))
        return sentence_fail(error_text, DECREE_IO,
                             "--data needs /proc, and a socket in /dev/shm, $TMPDIR or /tmp");
    loop_part_start(&embedded->part, &embedded->loop, &calls, embedded);
    loop_part_set_timer(&embedded->part, EMBEDDED_TICK_MS, EMBEDDED_TICK_MS);
    if (thread_start(&thread, "embedded", embedded_run, embedded) != 0)
        return sentence_fail(error_text, DECREE_IO, "cannot start a thread");
    (void)pthread_detach(thread);
    return 0;
}

int embedded_serve(const char *folder, uint64_t timeout_ms, const char **ret_path, char *error_text)
{
    static const struct backend_ops ops = {.propose = embedded_propose,
                                           .read = embedded_read,
                                           .kv = embedded_kv,
                                           .term = embedded_term,
                                           .status = embedded_status,
                                           .hand_over = embedded_hand_over,
                                           .roster = embedded_roster,
                                           .progress = embedded_progress,
                                           .change_members = embedded_change};
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct embedded embedded;
    static char failure[SENTENCE_BYTES];
    static int error;

    (void)pthread_mutex_lock(&lock);
    if (embedded.folder == nullptr) {
        embedded.backend = (struct backend){.ops = &ops, .embedded_release = embedded.view.release};
        embedded.folder = folder;
        embedded.timeout_ms = timeout_ms;
        error = embedded_start(&embedded, failure);
    }
    (void)pthread_mutex_unlock(&lock);
    *ret_path = embedded.path;
    return error == 0 ? 0 : sentence_fail(error_text, error, "%s", failure);
}
