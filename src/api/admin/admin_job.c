/* SPDX-License-Identifier: MIT */
/* admin_job.c -- carries out the request of an operator's command; see admin_job.h. */
#include "admin_job.h"

#include <stdio.h>
#include <stdlib.h>

#include <decree/version.h>

#include "arithmetic.h"
#include "engine_export.h"
#include "host_metrics.h"
#include "node_members.h"
#include "node_watch.h"
#include "time_units.h"

#define JOB_HAND_OVER_MS 5000u
#define JOB_TIMEOUT_MS_MAX 86400000u

struct admin_job {
    struct node_members *members;
    struct node_watch *watch;
    struct host *host;
    struct loop_part *part; /* NULL after admin_job_free(), while a completion is still to come */
    struct admin_request request;
    struct admin_outcome outcome;
    bool is_asking, has_asked; /* A completion is to come; one has been asked for. */
    uint64_t moved_ms;         /* when the job began, or last gave bytes */
    decree_node_id next_leader;
    struct export_reader reader;
};

/* ---- the view ---- */

static decree_node_id job_leader(const struct host *host)
{
    const struct decree_status *status = host_latest_status(host);

    return status->leader == host_self(host) && !status->leading ? 0 : status->leader;
}

static uint64_t job_public_id(const struct host *host, decree_node_id id)
{
    const struct roster_member *member = roster_find(host_roster(host), id);

    return member != nullptr ? member->public_id : 0;
}

static void job_look(const struct host *host, struct admin_view *view)
{
    const struct decree_status *status = host_latest_status(host);
    const char *trouble = host_trouble(host);

    view->member_id = job_public_id(host, host_self(host));
    view->leader_id = job_public_id(host, job_leader(host));
    view->round = status->leader_ballot.round;
    view->decided = status->decided;
    view->applied = host_progress(host, host_self(host)).applied;
    host_disk_bytes(host, &view->journal_bytes, &view->checkpoint_bytes);
    (void)snprintf(view->release, sizeof(view->release), "%s", DECREE_VERSION_STRING);
    if (trouble != nullptr)
        (void)snprintf(view->trouble, sizeof(view->trouble), "%s", trouble);
    else if (!host_catching_up(host, view->trouble, sizeof(view->trouble)))
        view->trouble[0] = '\0';
    host_missing_members(host, false, view->missing, sizeof(view->missing));
    roster_copy(&view->roster, host_roster(host));
    for (uint32_t i = 0; i < view->roster.count; i++)
        view->progress[i] = host_progress(host, view->roster.members[i].id);
}

static enum admin_job_state job_answer(const struct admin_job *job, struct byte_buffer *out)
{
    struct admin_view *view = malloc(sizeof(*view));

    out->failed |= view == nullptr;
    if (view != nullptr) {
        job_look(job->host, view);
        view->end_reason = (uint64_t)job->members->fate;
        admin_answer_write(&job->outcome, view, out);
    }
    free(view);
    return ADMIN_JOB_DONE;
}

/* ---- requests to the node ---- */

static void job_fail(struct admin_job *job, int error, const char *text)
{
    job->outcome.error = sentence_fail(job->outcome.text, error, "%s",
                                       text != nullptr ? text : decree_error_text(error));
}

/* Takes the result of a call that has a completion. */
static void job_on_asked(struct admin_job *job, int error)
{
    job->has_asked = true;
    job->is_asking = error == 0;
    if (error != 0)
        job_fail(job, error, nullptr);
}

static void job_complete(struct admin_job *job, int error, const char *text)
{
    job->is_asking = false;
    if (error != 0)
        job_fail(job, error, text);
    if (job->part != nullptr)
        loop_part_stay_awake(job->part, true);
    else
        free(job);
}

static void job_on_read(void *argument, int error, decree_slot, void *)
{
    job_complete(argument, error, "the member has ended, or has loaded a peer's state");
}

static void job_on_changed(void *argument, int error, const struct roster_outcome *outcome)
{
    struct admin_job *job = argument;

    if (error == 0) {
        job->outcome.refusal = outcome->refusal;
        job->outcome.added_id = outcome->added.public_id;
        if (outcome->refusal != ROSTER_ACCEPTED)
            (void)snprintf(job->outcome.text, sizeof(job->outcome.text), "%s", outcome->text);
    }
    job_complete(job, error, nullptr);
}

static void job_on_handed_over(void *argument, int error, decree_node_id, const char *text)
{
    struct admin_job *job = argument;

    job->has_asked = error != 0 || job_leader(job->host) == job->next_leader;
    job_complete(job, error, text);
}

static void job_read(struct admin_job *job)
{
    struct request *request = request_new(true, 0, job_on_read, job);
    int error = request == nullptr ? DECREE_NOMEM : host_submit_waking(job->host, request);

    if (error != 0 && request != nullptr)
        request_drop(request);
    job_on_asked(job, error);
}

static void job_change(struct admin_job *job)
{
    struct engine *engine = host_engine(job->host);

    if (node_members_are_fixed(job->members)) {
        job->outcome.refusal = ROSTER_REFUSED_TOO_MANY;
        job_fail(job, 0, "the program's transport carries only the founders");
        return;
    }
    job_on_asked(job, engine == nullptr
                          ? DECREE_CLOSED
                          : engine_change(engine, &job->request.change, job->request.number * MS_NS,
                                          job_on_changed, job));
}

/* Only the leader and the new leader can move the lead. So any other voter first takes it itself. */
static void job_hand_over(struct admin_job *job)
{
    const struct roster_member *member = roster_find_public(host_roster(job->host),
                                                            job->request.number);
    decree_node_id self = host_self(job->host), leader = job_leader(job->host);
    const struct roster_member *own = roster_find(host_roster(job->host), self);

    if (member == nullptr || !host_progress(job->host, member->id).heard) {
        job_fail(job, DECREE_REFUSED, "that member does not answer");
    } else if (leader != member->id && (own == nullptr || (own->flags & ROSTER_VOTER) == 0)) {
        job_fail(job, DECREE_REFUSED, "this member does not vote; use the folder of a voter");
    } else if (leader != member->id) {
        job->next_leader = member->id;
        job_on_asked(job, node_watch_hand_over(job->watch, leader == self ? member->id : self,
                                               JOB_HAND_OVER_MS, job_on_handed_over, job));
    }
}

static void job_ask(struct admin_job *job)
{
    enum admin_kind kind = job->request.kind;

    if (kind == ADMIN_READ || kind == ADMIN_EXPORT)
        job_read(job);
    else if (kind == ADMIN_CHANGE)
        job_change(job);
    else if (kind == ADMIN_HAND_OVER)
        job_hand_over(job);
}

/* ---- the export ---- */

static bool job_is_late(const struct admin_job *job)
{
    return uv_hrtime() / MS_NS - job->moved_ms >= job->request.number;
}

static enum admin_job_state job_export(struct admin_job *job, struct byte_buffer *out)
{
    uint8_t *frame = byte_buffer_reserve(out, ADMIN_FRAME_HEAD_BYTES + EXPORT_PIECE_BYTES);
    size_t size = 0;
    int step = frame == nullptr ? DECREE_NOMEM
                                : host_export_read(job->host, &job->reader,
                                                   frame + ADMIN_FRAME_HEAD_BYTES, &size);

    if (size > 0) {
        admin_frame_head_write(ADMIN_DATA, size, frame);
        byte_buffer_grew(out, ADMIN_FRAME_HEAD_BYTES + size);
    }
    if (step == EXPORT_MORE) {
        job->moved_ms = uv_hrtime() / MS_NS;
        return ADMIN_JOB_MORE;
    }
    if (step == EXPORT_WAITS && !job_is_late(job))
        return ADMIN_JOB_POLLS;
    if (step != EXPORT_DONE)
        job_fail(job, step == EXPORT_WAITS ? DECREE_LOST : step, job->reader.reason);
    return job_answer(job, out);
}

/* ---- the job ---- */

struct admin_job *admin_job_new(struct node_members *members, struct node_watch *watch,
                                struct loop_part *part, const uint8_t *frame, size_t size)
{
    struct admin_job *job = calloc(1, sizeof(*job));

    if (job == nullptr)
        return nullptr;
    job->members = members;
    job->watch = watch;
    job->host = members->host;
    job->part = part;
    job->moved_ms = uv_hrtime() / MS_NS;
    if (!admin_request_read(frame, size, &job->request))
        job_fail(job, DECREE_VERSION,
                 "the member's libdecree " DECREE_VERSION_STRING " does not know this request");
    if (job->request.kind != ADMIN_HAND_OVER)
        job->request.number = min_u64(job->request.number, JOB_TIMEOUT_MS_MAX);
    return job;
}

enum admin_job_state admin_job_step(struct admin_job *job, struct byte_buffer *out)
{
    bool exports = job->request.kind == ADMIN_EXPORT;

    if (job->outcome.error == 0 && !job->has_asked)
        job_ask(job);
    if (job->is_asking && !(exports && job_is_late(job)))
        return ADMIN_JOB_SLEEPS;
    if (job->is_asking)
        job_fail(job, DECREE_LOST, EXPORT_NO_QUORUM_TEXT);
    return exports && job->outcome.error == 0 ? job_export(job, out) : job_answer(job, out);
}

void admin_job_free(struct admin_job *job)
{
    if (job == nullptr)
        return;
    host_export_end(job->host, &job->reader);
    job->part = nullptr;
    if (!job->is_asking)
        free(job);
}
