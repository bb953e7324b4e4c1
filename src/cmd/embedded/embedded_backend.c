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

#define REMOTE_TICK_MS 5u
#define REMOTE_LOOK_MS 50u
#define REMOTE_REQUESTS_MAX 8u

struct remote_request {
    enum admin_kind kind; /* 0: unused */
    struct embedded_link link;
    decree_done *read;
    engine_changed *changed;
    void *argument;
};

struct remote {
    struct backend backend;
    const char *folder;
    uint64_t timeout_ms, look_ms;
    struct kv *kv;
    struct admin_view view, next_view;
    bool is_silent; /* The view is out of date. */
    char leaderless_reason[SENTENCE_BYTES + 64], lead_refusal[SENTENCE_BYTES + 16];
    struct remote_request requests[REMOTE_REQUESTS_MAX];
    struct admin_request request;
    uv_loop_t loop;
    struct loop_part part;
    struct etcd_front *front;
    char path[32];
};

static _Atomic bool remote_has_ended;

bool embedded_has_ended(void)
{
    return remote_has_ended;
}

static struct remote *remote_of(struct backend *backend)
{
    return (struct remote *)backend;
}

/* ---- asking the member ---- */

static void remote_take_view(struct remote *remote)
{
    struct backend *backend = &remote->backend;
    const struct roster_member *self;

    remote->view = remote->next_view;
    remote->is_silent = false;
    remote_has_ended = remote->view.fate != 0;
    backend->cluster_id = remote->view.roster.public_id;
    if (remote->view.member_id != 0)
        backend->member_id = remote->view.member_id;
    self = roster_find_public(&remote->view.roster, backend->member_id);
    backend->role = self != nullptr ? backend_role_of(backend, self) : BACKEND_GONE;
}

static bool remote_awaits(const struct remote *remote, enum admin_kind kind)
{
    for (uint32_t i = 0; i < REMOTE_REQUESTS_MAX; i++)
        if (remote->requests[i].kind == kind)
            return true;
    return false;
}

/* Sends remote->request, with the kind of `request`. Errors: FULL, CLOSED. */
static int remote_send(struct remote *remote, struct remote_request request)
{
    struct remote_request *place = remote->requests;

    if (!remote_awaits(remote, 0))
        return DECREE_FULL;
    while (place->kind != 0)
        place++;
    remote->request.kind = request.kind;
    if (embedded_link_open(&request.link, remote->folder, &remote->request, remote->timeout_ms) !=
        0) {
        embedded_link_close(&request.link);
        return DECREE_CLOSED;
    }
    *place = request;
    return 0;
}

static void remote_complete_change(const struct remote *remote,
                                   const struct remote_request *request, int error)
{
    const struct admin_outcome *given = &request->link.outcome;
    const struct roster_member *added = roster_find_public(&remote->view.roster, given->added_id);
    struct roster_outcome outcome = {.refusal = given->refusal};

    (void)snprintf(outcome.text, sizeof(outcome.text), "%.255s", given->text);
    if (added != nullptr)
        outcome.added = *added;
    request->changed(request->argument, error, error == 0 ? &outcome : nullptr);
}

static void remote_complete(struct remote *remote, struct remote_request *request)
{
    int error = embedded_link_receive(&request->link, &remote->next_view);

    if (error == 0)
        remote_take_view(remote);
    else if (request->kind == ADMIN_LOOK)
        remote->is_silent = true;
    error = error != 0 || request->link.outcome.error != 0 ? DECREE_LOST : 0;
    if (request->kind == ADMIN_READ)
        request->read(request->argument, error, remote->view.applied, nullptr);
    if (request->kind == ADMIN_CHANGE)
        remote_complete_change(remote, request, error);
    if (request->kind == ADMIN_HAND_OVER && error != 0) {
        (void)snprintf(remote->lead_refusal, sizeof(remote->lead_refusal), "decree: %s",
                       request->link.outcome.text);
        remote->backend.lead_refusal = remote->lead_refusal;
    }
    embedded_link_close(&request->link);
    request->kind = 0;
}

static void remote_on_tick(void *context)
{
    struct remote *remote = context;

    for (uint32_t i = 0; i < REMOTE_REQUESTS_MAX; i++) {
        struct remote_request *request = &remote->requests[i];

        if (request->kind != 0 && poll(&(struct pollfd){request->link.socket, POLLIN, 0}, 1, 0) > 0)
            remote_complete(remote, request);
    }
    if (uv_now(&remote->loop) < remote->look_ms)
        return;
    if (!remote_awaits(remote, ADMIN_LOOK)) {
        remote->look_ms = uv_now(&remote->loop) + REMOTE_LOOK_MS;
        remote->is_silent |= remote_send(remote, (struct remote_request){.kind = ADMIN_LOOK}) != 0;
    }
    remote->is_silent |= uv_now(&remote->loop) >= remote->look_ms + remote->timeout_ms;
}

/* ---- backend.h ---- */

static int remote_propose(struct backend *, struct decree_value *, decree_done *, void *)
{
    return DECREE_CLOSED;
}

static int remote_read(struct backend *backend, decree_done *done, void *argument)
{
    return remote_send(
        remote_of(backend),
        (struct remote_request){.kind = ADMIN_READ, .read = done, .argument = argument});
}

static const struct kv *remote_kv(struct backend *backend)
{
    return remote_of(backend)->kv;
}

static uint64_t remote_term(struct backend *backend)
{
    return remote_of(backend)->view.round;
}

static void remote_status(struct backend *backend, struct backend_status *ret_status)
{
    struct remote *remote = remote_of(backend);
    const struct admin_view *view = &remote->view;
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
    if (remote->is_silent)
        ret_status->trouble = "the member has stopped answering";
    if (view->leader_id != 0 || view->fate != 0 || view->missing[0] == '\0')
        return;
    (void)snprintf(remote->leaderless_reason, sizeof(remote->leaderless_reason),
                   "no connection to %s; a majority of the members must run", view->missing);
    ret_status->leaderless_reason = remote->leaderless_reason;
}

static void remote_hand_over(struct backend *backend, uint64_t member_id)
{
    struct remote *remote = remote_of(backend);

    remote->request.number = member_id;
    if (!remote_awaits(remote, ADMIN_HAND_OVER))
        (void)remote_send(remote, (struct remote_request){.kind = ADMIN_HAND_OVER});
}

/* A member that was removed stops, and its last view stays true. */
static const struct roster *remote_roster(struct backend *backend)
{
    const struct remote *remote = remote_of(backend);

    return remote->is_silent && backend->role != BACKEND_GONE ? nullptr : &remote->view.roster;
}

static struct engine_progress remote_progress(struct backend *backend, decree_node_id id)
{
    const struct admin_view *view = &remote_of(backend)->view;
    const struct roster_member *member = roster_find(&view->roster, id);

    return member != nullptr ? view->progress[member - view->roster.members]
                             : (struct engine_progress){};
}

static int remote_change(struct backend *backend, struct roster_change *change, uint64_t timeout_ns,
                         engine_changed *done, void *argument)
{
    struct remote *remote = remote_of(backend);

    remote->request.number = timeout_ns / MS_NS;
    remote->request.change = *change;
    return remote_send(remote, (struct remote_request){
                                   .kind = ADMIN_CHANGE, .changed = done, .argument = argument});
}

/* ---- the services ---- */

static int remote_look_first(struct remote *remote, char *error_text)
{
    struct embedded_link link;
    int error;

    remote->request.kind = ADMIN_LOOK;
    error = embedded_link_open(&link, remote->folder, &remote->request, remote->timeout_ms);
    if (error == 0)
        error = embedded_link_receive(&link, &remote->next_view);
    embedded_link_close(&link);
    if (error != 0)
        return sentence_fail(error_text, error < 0 ? error : DECREE_VERSION, "%s",
                             link.outcome.text);
    remote_take_view(remote);
    return 0;
}

/* Listens in a private folder below `parent`, and removes that at once. A descriptor still leads to the socket. */
static bool remote_listen_in(struct remote *remote, const char *parent)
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
    if (etcd_front_listen(remote->front, path, 0, nullptr, &unused) == 0)
        descriptor = open(path, O_PATH | O_CLOEXEC);
    (void)unlink(path);
    (void)rmdir(folder);
    (void)snprintf(remote->path, sizeof(remote->path), "/proc/self/fd/%d", descriptor);
    return access(remote->path, F_OK) == 0;
}

static void *remote_run(void *argument)
{
    (void)uv_run(&((struct remote *)argument)->loop, UV_RUN_DEFAULT);
    return nullptr;
}

static int remote_start(struct remote *remote, char *error_text)
{
    static const struct loop_part_calls calls = {.timer = remote_on_tick};
    const struct etcd_front_options options = {
        .etcd = {.backend = &remote->backend, .settings = {SETTINGS_DEFAULTS}}};
    pthread_t thread;
    int error = remote_look_first(remote, error_text);

    if (error != 0)
        return error;
    if ((remote->kv = kv_new(nullptr)) == nullptr || loop_init(&remote->loop) != 0)
        return sentence_explain(error_text, DECREE_NOMEM);
    if ((error = etcd_front_open(&remote->front, &remote->loop, &options, error_text)) != 0)
        return error;
    if (!remote_listen_in(remote, "/dev/shm") && !remote_listen_in(remote, getenv("TMPDIR")) &&
        !remote_listen_in(remote, "/tmp"))
        return sentence_fail(error_text, DECREE_IO,
                             "--data needs /proc, and a socket in /dev/shm, $TMPDIR or /tmp");
    loop_part_start(&remote->part, &remote->loop, &calls, remote);
    loop_part_set_timer(&remote->part, REMOTE_TICK_MS, REMOTE_TICK_MS);
    if (thread_start(&thread, "embedded", remote_run, remote) != 0)
        return sentence_fail(error_text, DECREE_IO, "cannot start a thread");
    (void)pthread_detach(thread);
    return 0;
}

int embedded_serve(const char *folder, uint64_t timeout_ms, const char **ret_path, char *error_text)
{
    static const struct backend_ops ops = {.propose = remote_propose,
                                           .read = remote_read,
                                           .kv = remote_kv,
                                           .term = remote_term,
                                           .status = remote_status,
                                           .hand_over = remote_hand_over,
                                           .roster = remote_roster,
                                           .progress = remote_progress,
                                           .change_members = remote_change};
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct remote remote;
    static char failure[SENTENCE_BYTES];
    static int error;

    (void)pthread_mutex_lock(&lock);
    if (remote.folder == nullptr) {
        remote.backend = (struct backend){.ops = &ops, .embedded_release = remote.view.release};
        remote.folder = folder;
        remote.timeout_ms = timeout_ms;
        error = remote_start(&remote, failure);
    }
    (void)pthread_mutex_unlock(&lock);
    *ret_path = remote.path;
    return error == 0 ? 0 : sentence_fail(error_text, error, "%s", failure);
}
