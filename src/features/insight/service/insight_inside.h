/* SPDX-License-Identifier: MIT */
/* insight_inside.h -- what the files of the service decree.v1.Insight share.
 *
 *     insight_service.c    answers the calls
 *     insight.c            takes measurements, keeps metrics, and records new findings as events
 *     findings.c           describes troubles of the cluster and of this member
 *     findings_load.c      describes troubles with clients and keys
 *     findings_upkeep.c    describes troubles with certificates, free space and leases
 *     findings_log.c       reports the warnings of the log
 *     findings_list.c      keeps the list of findings
 *     load_meter.h   call_failures.h   growth.h   monitor.h   event_log.h   judgement.h   margin.h
 *
 * Each file calls only those below it.
 */
#ifndef DECREE_INSIGHT_INSIGHT_INSIDE_H
#define DECREE_INSIGHT_INSIGHT_INSIDE_H

#include "call_failures.h"
#include "event_log.h"
#include "growth.h"
#include "insight_port.h"
#include "judgement.h"
#include "load_meter.h"
#include "logger.h"
#include "monitor.h"
#include "services.h"

#define FINDINGS_MAX 48u
#define FINDING_KEY_BYTES 56u
#define FINDING_TEXT_BYTES 768u
#define FINDING_HINT_BYTES 512u

enum audience { AUDIENCE_STRANGER = 1, AUDIENCE_USER, AUDIENCE_ROOT };
enum severity { SEVERITY_NOTICE = 1, SEVERITY_WARNING, SEVERITY_CRITICAL };

struct finding {
    const char *kind, *advice;
    enum severity severity;
    uint64_t subject, other; /* Together with the kind, these identify the finding. */
    uint64_t since_ms;       /* when the trouble began, by tasks_now_ms(); 0: unknown */
    uint64_t peer_id;        /* the member that a line of the log is about, or 0 */
    char text[FINDING_TEXT_BYTES];
};

struct findings {
    const struct insight *insight;
    enum audience audience;
    struct shown self; /* the name of this member */
    size_t count;
    struct finding list[FINDINGS_MAX];
    char hints[RECENT_WARNINGS_MAX][FINDING_HINT_BYTES]; /* the advice that comes from the log */
};

/* A finding that was seen recently. It is remembered, so that it does not count as new each
 * time. */
struct known_finding {
    const char *kind;
    uint64_t subject, other;
    /* These say when the finding began, and when it was last seen. findings_end_episodes() may
     * reset since_ms to 0. */
    uint64_t since_ms, seen_ms;
    uint64_t recorded_ms; /* when the finding was recorded as an event; 0: not yet */
};

struct quorum_view {
    uint32_t voters, running, needed, needed_by_leader;
    uint32_t survives; /* the further failures that the fit voters make up for */
    /* The member reaches enough voters for an election, or has a leader that it can still use. */
    bool can_serve;
};

struct insight {
    const struct services *services;
    struct grpc_server *calls;
    struct insight_port port;
    /* This is the service's own history of events. It is NULL if the server supplies the history
     * (insight_port.h). */
    struct event_log *own_event_log;
    const struct logger *logger;
    struct task tick;
    uint64_t tick_due_ms;
    uint64_t started_ms, first_reading_ms, judged_ms;
    /* These count the member's starts within ten minutes, including the present one, and its clean stops. */
    uint32_t recent_starts, recent_stops;
    /* The watches are counted once in a period. Their number has risen this often in a row. */
    uint64_t watches, watches_ms, watch_rises;
    /* the number of calls of the method Usage that are scanning the store now */
    uint32_t scans;
    bool has_alarm;
    uint64_t applied;    /* the applied slot at the last tick */
    uint64_t figures_ms; /* when the present interval of `figures` began */
    /* `figures` collects the metrics of the present interval. `sums` has the counters as they were at its start. */
    struct figures figures, sums;
    /* This ring has the rounds that began because this member handed the lead over on request. */
    uint64_t moved_rounds[OCCASIONS_MAX], moves;
    struct known_finding known[FINDINGS_MAX];
    struct findings findings; /* the result of the last findings_judge() */
    struct monitor monitor;
    struct growth growth;
    struct load_meter meter;
    struct call_failures failures[]; /* one for each row of the method table */
};

static inline struct event_log *insight_lock(const struct insight *insight)
{
    return insight->port.lock != NULL ? insight->port.lock(insight->port.context)
                                      : insight->own_event_log;
}

static inline void insight_unlock(const struct insight *insight)
{
    if (insight->port.unlock != NULL)
        insight->port.unlock(insight->port.context);
}

static inline struct machine_figures insight_read_machine(const struct insight *insight)
{
    struct machine_figures machine = {};

    if (insight->port.read_machine != nullptr)
        insight->port.read_machine(insight->port.machine, &machine);
    return machine;
}

/* Converts a time of the tasks' clock to milliseconds since 1970. 0 stays 0. */
static inline uint64_t insight_wall_ms(const struct insight *insight, uint64_t ms)
{
    return ms == 0 ? 0
                   : etcd_wall_ms(insight->services->ports) -
                         (tasks_now_ms(insight->services->tasks) - ms);
}

/* ---- insight.c ---- */

/* Updates all measurements, as each tick does. */
void insight_take_reading(struct insight *insight);

/* ---- findings.c ---- */

/*
 * Fills insight->findings, the gravest first. with_watchers also checks the watchers, which costs a
 * walk over all streams.
 */
void findings_judge(struct insight *insight, enum audience audience, bool with_watchers);

/* Returns true if the member counts toward a quorum: it is a voter, it is heard, and it is not
 * known or suspected to have lost data. */
bool insight_is_counted(struct backend *backend, const struct roster_member *member);

/* Returns true if a member that runs may be unable to vote or to apply. */
bool insight_is_unfit(const struct insight *insight, const struct roster_member *member,
                      const struct backend_status *status);
struct quorum_view insight_quorum(const struct insight *insight,
                                  const struct backend_status *status);
void quorum_describe(struct quorum_view quorum, const char *self, char *text, size_t size);

/* ---- findings_load.c ---- */

void findings_of_calls(struct findings *findings);
void findings_of_clients(struct findings *findings, bool with_watchers);
void findings_of_growth(struct findings *findings, const struct backend_status *status);

/* ---- findings_upkeep.c ---- */

void findings_of_upkeep(struct findings *findings, const struct backend_status *status);

/* ---- findings_log.c ---- */

void findings_of_log(struct findings *findings);

/* ---- findings_list.c ---- */

struct shown insight_member_name(struct backend *backend, uint64_t member_id,
                                 enum audience audience);

/* Returns true if findings of this kind go to the log and to `decree events`. The other kinds have
 * events of their own, or repeat what is recorded already. */
bool findings_are_logged(const char *kind);

/*
 * Adds a finding with the fields of `head` and the formatted text. If the list is full, the mildest
 * finding is dropped.
 */
__attribute__((format(printf, 3, 4))) void findings_add(struct findings *findings,
                                                        const struct finding *head,
                                                        const char *format, ...);

/* Resets since_ms of each remembered finding about free space or a reported trouble that is no longer in the list. If
 * the finding returns, its age then counts from the return. */
void findings_end_episodes(struct insight *insight);

/* Returns the service's state, or NULL if the member lacks the service. */
static inline struct insight *insight_of(const struct services *services)
{
    return services->features[service_feature_place(&insight_services)];
}

#endif
