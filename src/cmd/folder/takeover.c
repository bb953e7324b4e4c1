/* SPDX-License-Identifier: MIT */
/* takeover.c -- see takeover.h. */
#include "takeover.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "arithmetic.h"
#include "directory.h"
#include "etcd_members.h"
#include "notify.h"
#include "snapshot_annex.h"
#include "start_report.h"
#include "takeover_peers.h"

#define SECOND_NS UINT64_C(1000000000)
#define ALONE_NS (10 * SECOND_NS)
#define REMINDER_NS (30 * SECOND_NS)
#define START_REPORT_MS 5000u
#define TEXT_BYTES 600u

struct takeover {
    const struct serve_options *options;
    const struct folder_layout *layout;
    char *sentence;
    char name[CLUSTER_NAME_BYTES];
    int lock; /* -1: none */
    struct etcd_folder folder;
    struct etcd_members members;
    struct takeover_record record; /* its claim is the one that the others hear */
    struct takeover_claim source;
    struct serve_tls tls;
    struct takeover_peers *peers; /* NULL: the member has not needed them */
    bool is_done;
    uint64_t company_ns; /* when another member was last heard */
    uint64_t reported_ns;
    char reported[TEXT_BYTES];
};

static int refuse(const struct takeover *takeover, struct start_refusal refusal)
{
    refusal.name = takeover->name;
    refusal.folder = takeover->layout->given;
    return start_refusal_write(&refusal, REFUSAL_IN_SERVER, takeover->sentence);
}

/* ---- this member's claim ---- */

/* Nobody else knows the name and the address of a member that is alone, so its flags count. */
static void make_alone(struct takeover *takeover)
{
    const struct serve_options *options = takeover->options;
    struct takeover_claim *own = &takeover->record.claim;
    const struct takeover_member *known = takeover_find(&own->view, own->member_id);
    struct takeover_member self = {.id = own->member_id};

    cluster_member_contact(&options->cluster.members[0], &self.contact);
    if (known != NULL && known->contact.port != 0 && options->settings.advertise_peer_urls == NULL)
        self.contact = known->contact;
    (void)snprintf(self.contact.name, sizeof(self.contact.name), "%s",
                   options->settings.name == NULL && known != NULL
                       ? known->contact.name
                       : options->cluster.members[0].name);
    own->view.count = 1;
    own->view.members[0] = self;
}

static int note_lost(struct takeover *takeover, const char *word, size_t size)
{
    struct takeover_claim *own = &takeover->record.claim;
    char name[CLUSTER_NAME_BYTES], *end;
    uint64_t id = size >= 8 ? strtoull(word, &end, 16) : 0;

    if (id != 0 && end != word + size)
        id = 0;
    for (uint32_t i = 0; i < own->view.count; i++) {
        takeover_name(&own->view, &own->view.members[i], name);
        if (strlen(name) == size && strncmp(name, word, size) == 0)
            id = own->view.members[i].id;
    }
    if (id == 0 || id == own->member_id || own->lost_count == DECREE_MEMBERS_MAX)
        return sentence_fail(
            takeover->sentence, DECREE_INVALID,
            "--lost-members has '%.*s', which is no other member in the folder of etcd; give a name or an id from the event takeover_waits",
            (int)min_u64(size, CLUSTER_NAME_BYTES), word);
    own->lost[own->lost_count++] = id;
    return 0;
}

/* The part of the claim that the flags may change from start to start. */
static int describe_members(struct takeover *takeover)
{
    const struct settings *settings = &takeover->options->settings;
    struct takeover_claim *own = &takeover->record.claim;
    const char *lost = settings->force_new_cluster ? NULL : settings->lost_members;
    const struct takeover_member *self;
    int error = 0;

    own->cluster_id = takeover->folder.wal.cluster_id;
    own->member_id = takeover->folder.wal.member_id;
    own->drops_writes = settings->drops_writes;
    own->view = takeover->members.view;
    own->lost_count = 0;
    if (settings->force_new_cluster ||
        (own->view.count == 1 && own->view.members[0].id == own->member_id &&
         !own->view.members[0].is_learner))
        make_alone(takeover);
    self = takeover_find(&own->view, own->member_id);
    if (self != NULL)
        takeover_name(&own->view, self, takeover->name);
    else if (takeover->members.is_removed)
        return refuse(takeover, (struct start_refusal){.kind = REFUSAL_ETCD_REMOVED});
    while (error == 0 && lost != NULL && *(lost += strspn(lost, ", ")) != '\0') {
        error = note_lost(takeover, lost, strcspn(lost, ", "));
        lost += strcspn(lost, ", ");
    }
    return error;
}

static void describe_log(struct takeover *takeover, const struct etcd_tail *tail, int64_t revision)
{
    const struct etcd_wal *wal = &takeover->folder.wal;
    struct takeover_claim *own = &takeover->record.claim;
    uint64_t applied = takeover->folder.position.index;

    own->revision = (uint64_t)revision;
    own->commit = max_u64(wal->commit, applied);
    own->covered = tail->count == 0 ? own->commit : min_u64(own->commit, tail->first - 1);
    own->covered_term = etcd_wal_term(wal, own->covered);
    own->last_index = max_u64(wal->last.index, applied);
    own->last_term = wal->last.term;
    own->missing.first = tail->first;
    own->missing.last = tail->last;
    own->missing.count = tail->count;
    own->missing.committed = tail->committed;
    own->was_closed = takeover->folder.was_closed;
}

/* ---- bases ---- */

static bool has_base(const struct takeover *takeover, const uint8_t *sum)
{
    char path[FS_PATH_MAX], ignored[SENTENCE_BYTES];
    struct etcd_file file;
    const uint8_t *found;
    bool is_it;

    fs_path(path, takeover->layout->home, SNAPSHOT_BASE_NAME);
    is_it = etcd_file_open(&file, path, ignored) == 0 && file.size >= SHA256_BYTES &&
            etcd_file_see(&file, file.size - SHA256_BYTES, SHA256_BYTES, &found) == 0 &&
            memcmp(found, sum, SHA256_BYTES) == 0;
    etcd_file_close(&file);
    return is_it;
}

static void remove_file(const struct takeover *takeover, const char *name)
{
    char path[FS_PATH_MAX];

    fs_path(path, takeover->layout->home, name);
    (void)unlink(path);
}

static void remove_annex(const struct takeover *takeover)
{
    for (size_t i = 0; i < ANNEX_STREAMS; i++)
        remove_file(takeover, base_annex_names[i]);
}

/* A member that decides alone learns of a refusal before it writes anything large. */
static int write_own_base(struct takeover *takeover, struct kv *kv, struct etcd_snapshot *snapshot)
{
    const struct takeover_claim *claims[] = {&takeover->record.claim};
    struct takeover_claim *own = &takeover->record.claim;
    struct takeover_plan plan;
    struct base_file *file;
    struct etcd_tail tail;
    size_t alarm_count;
    int error = etcd_folder_count_missing(&takeover->folder, kv, snapshot, &tail);

    if (error != 0)
        return error;
    describe_log(takeover, &tail, kv_revision(kv));
    if (takeover_decide(claims, 1, false, &plan) != 0)
        return refuse(takeover, plan.refusal);
    (void)kv_alarms(kv, &alarm_count);
    if (alarm_count > 0)
        log_warn(
            takeover->options->logger, "takeover_note",
            "node=%s reason=\"etcd had raised an alarm, so the cluster refuses puts until `decree alarm disarm`\"",
            takeover->name);
    remove_file(takeover, SNAPSHOT_BASE_NAME);
    error = base_file_open(&file, takeover->layout->home, snapshot->logger, takeover->sentence);
    if (error == 0)
        error = base_file_add_store(file, kv, snapshot);
    if (error == 0)
        error = base_file_end(file, own->sum, &own->base_bytes);
    base_file_close(file);
    remove_annex(takeover);
    if (error == 0) /* etcd never changes these buckets, so all members have the same */
        error = snapshot_annex_restore(snapshot->path, takeover->layout->home, takeover->sentence);
    return error != 0 ? error : base_file_name(takeover->layout->home, takeover->sentence);
}

static int convert(struct takeover *takeover)
{
    struct etcd_snapshot snapshot = {.path = takeover->folder.database.path,
                                     .skips_sum = true,
                                     .leaves_values = true,
                                     .logger = takeover->options->logger};
    struct snapshot_annex annex;
    struct start_report report;
    struct base_store store;
    int error = base_store_init(&store, &takeover->options->memory_limit, takeover->layout->home);
    struct kv *kv = error == 0 ? kv_new(&store.options) : NULL;

    start_report_begin(&report, START_REPORT_MS);
    error = kv != NULL ? etcd_snapshot_read(&snapshot, kv, takeover->sentence)
                       : sentence_explain(takeover->sentence, DECREE_NOMEM);
    if (error == 0)
        error = snapshot_annex_read(snapshot.path, kv, &annex, takeover->sentence);
    if (error == 0)
        error = write_own_base(takeover, kv, &snapshot);
    (void)start_report_end(&report);
    etcd_file_close(&snapshot.file);
    kv_free(kv);
    base_store_release(&store);
    return error;
}

static int fetch_base(struct takeover *takeover)
{
    const char *home = takeover->layout->home;
    uint8_t sum[SHA256_BYTES];
    struct base_file *file;
    int error;

    remove_file(takeover, SNAPSHOT_BASE_NAME);
    error = base_file_open(&file, home, takeover->options->logger, takeover->sentence);
    if (error == 0)
        error = takeover_peers_fetch(takeover->peers, &takeover->source, file, takeover->sentence);
    if (error == 0)
        error = base_file_end(file, sum, NULL);
    base_file_close(file);
    if (error == 0 && memcmp(sum, takeover->source.sum, SHA256_BYTES) != 0)
        return sentence_fail(
            takeover->sentence, DECREE_CORRUPT,
            "the store that %s has received is damaged; remove member/decree in the folder of its sender, and start both again",
            takeover->name);
    return error != 0 ? error : base_file_name(home, takeover->sentence);
}

/* The record is durable before any peer hears that this member is ready. */
static int become_founder(struct takeover *takeover, const struct takeover_claim *source,
                          uint64_t digest)
{
    struct takeover_record *record = &takeover->record;
    int error = 0;

    takeover->source = *source;
    source = &takeover->source;
    record->claim.ready = 0;
    if (!has_base(takeover, source->sum))
        error = memcmp(source->sum, record->claim.sum, SHA256_BYTES) == 0 ? convert(takeover)
                                                                          : fetch_base(takeover);
    if (error != 0 || !has_base(takeover, source->sum))
        return error;
    record->role = TAKEOVER_FOUNDER;
    record->self_id = record->claim.member_id;
    record->view = source->view;
    memcpy(record->sum, source->sum, SHA256_BYTES);
    record->claim.ready = digest;
    error = takeover_record_write(record, takeover->layout->home, takeover->sentence);
    if (error != 0)
        record->claim.ready = 0;
    return error;
}

/* ---- waiting ---- */

/* The first second passes in silence, because members often start together. */
static void report_wait(struct takeover *takeover, const char *reason, const char *hint)
{
    uint64_t silent_ns = uv_hrtime() - takeover->reported_ns;
    char state[TEXT_BYTES + 64];

    if (silent_ns < (strcmp(reason, takeover->reported) != 0 ? SECOND_NS : REMINDER_NS))
        return;
    takeover->reported_ns += silent_ns;
    (void)snprintf(takeover->reported, TEXT_BYTES, "%s", reason);
    log_warn(takeover->options->logger, "takeover_waits", "node=%s reason=\"%s\" hint=\"%s\"",
             takeover->name, takeover->reported, hint);
    (void)snprintf(state, sizeof(state), "EXTEND_TIMEOUT_USEC=90000000\nSTATUS=Takeover: %s",
                   takeover->reported);
    (void)notify_manager(state);
}

static void report_awaited(struct takeover *takeover, const struct takeover_plan *plan)
{
    char reason[TEXT_BYTES] = "the flag --lost-members of another member leaves no majority";
    size_t size = 0;

    for (uint32_t i = 0; i < plan->source->view.count && size < TEXT_BYTES; i++) {
        const struct takeover_member *member = &plan->source->view.members[i];
        char name[CLUSTER_NAME_BYTES], address[CLUSTER_ADDRESS_BYTES];
        const char *why = takeover_peers_reason(takeover->peers, member->id);

        if ((plan->awaited >> i & 1) == 0)
            continue;
        takeover_name(&plan->source->view, member, name);
        cluster_address_write(member->contact.host, member->contact.port, false, address);
        size += (size_t)snprintf(reason + size, TEXT_BYTES - size,
                                 "%s%s (id %" PRIx64 ") at %s: %s",
                                 size == 0 ? "waits for " : "; and for ", name, member->id, address,
                                 why[0] != '\0'                ? why
                                 : plan->step == TAKEOVER_WAIT ? "it is fetching the latest store"
                                                               : "it has not answered yet");
    }
    report_wait(
        takeover, reason,
        "any voter may have the latest writes, so start decree on the folder of each. If a folder is lost, "
        "start one member with --lost-members NAME");
}

/* ---- a cluster that runs already ---- */

static bool founds(const struct takeover *takeover, const struct takeover_view *view,
                   const uint8_t *sum, const struct roster *roster)
{
    const struct settings *settings = &takeover->options->settings;
    const struct takeover_member *self = takeover_find(view, takeover->record.claim.member_id);
    char plain[TAKEOVER_TOKEN_BYTES], token[SNAPSHOT_TOKEN_BYTES], ignored[SENTENCE_BYTES];
    uint64_t ids[DECREE_MEMBERS_MAX];
    uint8_t mixed[SHA256_BYTES];
    struct cluster_spec cluster;

    if (self == NULL || self->is_learner || roster_find_public(roster, self->id) == NULL)
        return false;
    takeover_founders(view, &cluster, ids);
    takeover_token(takeover->record.claim.cluster_id, plain);
    memcpy(mixed, sum, SHA256_BYTES);
    return base_annex_mix(takeover->layout->home, mixed, ignored) == 0 &&
           snapshot_base_token(plain, mixed, token, ignored) == 0 &&
           cluster_spec_identity(&cluster, token, settings->prepare_quorum, settings->vote_quorum,
                                 ignored) == roster->wire_id;
}

/* A member at this one's address that was added, and has not started. */
static const struct roster_member *find_vacancy(const struct takeover *takeover,
                                                const struct roster *roster)
{
    const struct takeover_claim *own = &takeover->record.claim;
    const struct takeover_member *known = takeover_find(&own->view, own->member_id);
    const struct cluster_member *flagged = &takeover->options->cluster.members[0];

    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *member = &roster->members[i];
        const struct roster_contact *at = &member->contact;

        if (roster_added_in(member->id) != 0 &&
            (member->flags & (ROSTER_STARTED | ROSTER_REMOVED | ROSTER_REPLACED)) == 0 &&
            ((at->port == flagged->port && strcmp(at->host, flagged->host) == 0) ||
             (known != NULL && at->port == known->contact.port &&
              strcmp(at->host, known->contact.host) == 0)))
            return member;
    }
    return NULL;
}

static int become_newcomer(struct takeover *takeover, const struct roster *roster,
                           const struct roster_member *vacancy)
{
    struct takeover_record *record = &takeover->record;
    struct takeover_view *view = &record->view;
    const char *name = vacancy->contact.name[0] != '\0' ? vacancy->contact.name : takeover->name;

    view->count = 1;
    view->members[0] = (struct takeover_member){.id = 1, .contact = vacancy->contact};
    memcpy(view->members[0].contact.name, name, CLUSTER_NAME_BYTES);
    for (uint32_t i = 0; i < roster->count; i++) {
        const struct roster_member *member = &roster->members[i];

        if (member == vacancy || strcmp(member->contact.name, name) == 0 ||
            (member->flags & (ROSTER_REMOVED | ROSTER_REPLACED)) != 0)
            continue;
        view->members[view->count] = (struct takeover_member){.id = view->count + 1,
                                                              .contact = member->contact};
        view->count++;
    }
    record->role = TAKEOVER_NEWCOMER;
    record->self_id = 1;
    record->claim.ready = 0;
    remove_file(takeover, SNAPSHOT_BASE_NAME);
    remove_annex(takeover);
    takeover->is_done = true;
    return takeover_record_write(record, takeover->layout->home, takeover->sentence);
}

static int follow_successor(struct takeover *takeover, const struct roster *roster)
{
    struct takeover_record *record = &takeover->record;
    const struct roster_member *vacancy = find_vacancy(takeover, roster);
    char hint[TEXT_BYTES];

    if (vacancy != NULL)
        return become_newcomer(takeover, roster, vacancy);
    takeover->is_done = record->role == TAKEOVER_FOUNDER && has_base(takeover, record->sum) &&
                        founds(takeover, &record->view, record->sum, roster);
    if (takeover->is_done)
        return 0;
    if (founds(takeover, &record->claim.view, record->claim.sum, roster))
        return become_founder(takeover, &record->claim, 0);
    (void)snprintf(hint, sizeof(hint),
                   roster_find_public(roster, record->claim.member_id) != NULL
                       ? "run `decree member replace %s` against the running members"
                       : "run `decree member add %s=HOST:PORT` against the running members",
                   takeover->name);
    report_wait(
        takeover,
        "the other members have taken over without this one, so it can only join them as a new member",
        hint);
    return 0;
}

/* ---- the steps ---- */

static int open_peers(struct takeover *takeover)
{
    const struct serve_options *options = takeover->options;
    const struct takeover_claim *own = &takeover->record.claim;
    const struct takeover_member *self = takeover_find(&own->view, own->member_id);
    struct takeover_peers_options port = {.own = own,
                                          .folder = takeover->layout->home,
                                          .host = options->cluster.members[0].host,
                                          .port = options->cluster.members[0].port,
                                          .tls = takeover->tls.peers,
                                          .logger = options->logger};
    int error;

    if (options->peers.count > 0) {
        port.host = options->peers.list[0].host;
        port.port = options->peers.list[0].port;
    } else if (self != NULL && self->contact.port != 0) {
        port.host = self->contact.host;
        port.port = self->contact.port;
    }
    takeover->company_ns = takeover->reported_ns = uv_hrtime();
    error = takeover_peers_open(&takeover->peers, &port, takeover->sentence);
    if (error == 0)
        takeover_peers_meet(takeover->peers, &own->view);
    return error;
}

static void log_agreement(const struct takeover *takeover, const struct takeover_plan *plan)
{
    const struct takeover_claim *source = plan->source;
    char name[CLUSTER_NAME_BYTES];

    takeover_name(&source->view, takeover_find(&source->view, source->member_id), name);
    if (plan->dropped > 0)
        log_warn(takeover->options->logger, "takeover_note",
                 "node=%s dropped_writes=%" PRIu64 " reason=\"--drop-unapplied-writes was given\"",
                 takeover->name, plan->dropped);
    log_info(takeover->options->logger, "taken_over",
             "node=%s source=%s revision=%" PRIu64 " own_revision=%" PRIu64, takeover->name, name,
             source->revision, takeover->record.claim.revision);
}

static int prepare(struct takeover *takeover, const struct takeover_plan *plan)
{
    int error = become_founder(takeover, plan->source, plan->digest);
    char reason[TEXT_BYTES];

    if (error != DECREE_LOST)
        return error;
    (void)snprintf(reason, sizeof(reason), "cannot fetch the latest store from %" PRIx64 ": %.400s",
                   takeover->source.member_id, takeover->sentence);
    report_wait(takeover, reason, "the member tries again");
    for (uint64_t began_ns = uv_hrtime(); uv_hrtime() - began_ns < SECOND_NS / 4;)
        takeover_peers_turn(takeover->peers);
    return 0;
}

static int take_step(struct takeover *takeover)
{
    const struct takeover_claim *claims[TAKEOVER_PEERS_MAX + 1] = {&takeover->record.claim};
    struct takeover_peers *peers = takeover->peers;
    uint32_t count = 1 + (peers != NULL ? takeover_peers_claims(peers, claims + 1) : 0);
    struct takeover_plan plan;

    if (count > 1 || peers == NULL)
        takeover->company_ns = uv_hrtime();
    if (takeover_decide(claims, count, uv_hrtime() - takeover->company_ns > ALONE_NS, &plan) != 0)
        return refuse(takeover, plan.refusal);
    if (peers != NULL && plan.source != NULL)
        takeover_peers_meet(peers, &plan.source->view);
    if (plan.step == TAKEOVER_PREPARE)
        return prepare(takeover, &plan);
    takeover->is_done = plan.step == TAKEOVER_FOUND;
    if (takeover->is_done) {
        log_agreement(takeover, &plan);
        return 0;
    }
    if (peers == NULL)
        return open_peers(takeover);
    if (plan.step == TAKEOVER_JOIN)
        report_wait(
            takeover,
            "this member is no voter of etcd, or counts as lost, so it waits until the others run",
            "start decree on the folders of the voters");
    else
        report_awaited(takeover, &plan);
    takeover_peers_turn(peers);
    return 0;
}

static int agree(struct takeover *takeover)
{
    int error = 0;

    while (error == 0 && !takeover->is_done) {
        const struct roster *successor = takeover->peers != NULL
                                             ? takeover_peers_successor(takeover->peers)
                                             : NULL;

        error = successor != NULL ? follow_successor(takeover, successor) : take_step(takeover);
        if (error == 0 && successor != NULL && !takeover->is_done)
            takeover_peers_turn(takeover->peers);
    }
    takeover_peers_close(takeover->peers);
    return error;
}

/* ---- the folder ---- */

static int lock_home(struct takeover *takeover)
{
    const char *home = takeover->layout->home;
    char path[FS_PATH_MAX];
    int result = -ENAMETOOLONG;

    if (strlen(home) + FS_NAME_MAX < FS_PATH_MAX)
        result = fs_make_directories(fs_system(), home);
    if (result == 0) {
        fs_path(path, home, LOCK_NAME);
        result = fs_system()->ops->lock(fs_system(), path, &takeover->lock);
    }
    if (result == 0)
        return 0;
    takeover->lock = -1;
    if (result == -EWOULDBLOCK)
        return sentence_fail(takeover->sentence, DECREE_LOCKED,
                             "another process uses %.600s: %.600s is locked", home, path);
    return sentence_fail(takeover->sentence, DECREE_IO, "cannot make directory %.1000s: %s", home,
                         strerror(-result));
}

/* An earlier start has done the work, unless etcd has run since then. */
static bool resumes(struct takeover *takeover)
{
    struct takeover_record *record = &takeover->record;
    struct etcd_stamp stamp = {.log_end = takeover->folder.wal.at};
    char ignored[SENTENCE_BYTES];

    etcd_stamp_take(takeover->folder.snap, takeover->folder.log, &stamp);
    if (takeover_record_read(record, takeover->layout->home, ignored) == 0 &&
        memcmp(&record->stamp, &stamp, sizeof(stamp)) == 0) {
        if (!has_base(takeover, record->sum))
            record->claim.ready = 0;
        return true;
    }
    memset(record, 0, sizeof(*record));
    record->stamp = stamp;
    record->role = TAKEOVER_UNDECIDED;
    return false;
}

static int make_claim(struct takeover *takeover)
{
    const struct logger *logger = takeover->options->logger;
    bool is_converted = resumes(takeover);
    int error = describe_members(takeover);

    if (error != 0)
        return error;
    log_info(logger, "takeover_begun",
             "node=%s database=\"%s\" members=%u reason=\"the folder has data of etcd\"",
             takeover->name, takeover->folder.database.path, takeover->record.claim.view.count);
    if (takeover->members.has_v2_keys)
        log_warn(
            logger, "takeover_note",
            "node=%s reason=\"etcd has had keys of the v2 API, which decree neither takes over nor serves\"",
            takeover->name);
    error = is_converted ? 0 : convert(takeover);
    if (error != 0 || is_converted)
        return error;
    return takeover_record_write(&takeover->record, takeover->layout->home, takeover->sentence);
}

/* After a refusal the folder is as etcd has left it, unless the others may rely on this member's base. */
static void leave_home(const struct takeover *takeover, int error)
{
    static const char *const names[] = {TAKEOVER_RECORD_NAME, TAKEOVER_RECORD_NAME ".new",
                                        SNAPSHOT_BASE_NAME, BASE_PART_NAME, LOCK_NAME};

    if (takeover->lock < 0)
        return;
    if (error != 0 && takeover->record.role != TAKEOVER_FOUNDER) {
        for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
            remove_file(takeover, names[i]);
        remove_annex(takeover);
        (void)rmdir(takeover->layout->home);
    }
    fs_system()->ops->close(fs_system(), takeover->lock);
}

int takeover_run(const struct serve_options *options, const struct folder_layout *layout,
                 char *sentence)
{
    struct takeover *takeover = calloc(1, sizeof(*takeover));
    int error;

    if (takeover == NULL)
        return sentence_explain(sentence, DECREE_NOMEM);
    takeover->options = options;
    takeover->layout = layout;
    takeover->sentence = takeover->folder.sentence = sentence;
    takeover->lock = -1;
    takeover->folder.snap = layout->etcd_state;
    takeover->folder.log = layout->etcd_log;
    takeover->folder.advice = ETCD_DAMAGE_ADVICE;
    takeover->folder.drops_writes = options->settings.drops_writes;
    memcpy(takeover->name, options->cluster.members[0].name, CLUSTER_NAME_BYTES);
    (void)signal(SIGPIPE, SIG_IGN);
    base_file_mind_signals(true);
    error = etcd_folder_open(&takeover->folder);
    if (error == 0)
        error = etcd_members_read(&takeover->folder, &takeover->members);
    if (error == 0)
        error = lock_home(takeover);
    if (error == 0) /* without a logger, because the start warns of the same settings */
        error = serve_tls_open(&takeover->tls, &options->tls, NULL, sentence);
    if (error == 0)
        error = make_claim(takeover);
    if (error == 0)
        error = agree(takeover);
    leave_home(takeover, error);
    base_file_mind_signals(false);
    serve_tls_release(&takeover->tls);
    etcd_folder_close(&takeover->folder);
    free(takeover);
    return error;
}

/* ---- later starts ---- */

int takeover_guard(const struct folder_layout *layout, struct etcd_file *ret_lock, char *sentence)
{
    struct start_refusal refusal = {.folder = layout->given, .detail = layout->member};
    struct takeover_record *record;
    struct etcd_stamp stamp;
    int error;

    if (layout->kind != LAYOUT_TAKEN_OVER || !layout->has_etcd)
        return 0;
    if (etcd_folder_lock(layout->etcd_state, ret_lock, sentence) == DECREE_LOCKED)
        return DECREE_LOCKED;
    record = malloc(sizeof(*record));
    if (record == NULL)
        return sentence_explain(sentence, DECREE_NOMEM);
    error = takeover_record_read(record, layout->home, sentence);
    if (error == 0) {
        stamp.log_end = record->stamp.log_end;
        etcd_stamp_take(layout->etcd_state, layout->etcd_log, &stamp);
        if ((stamp.log != 0 && stamp.log != record->stamp.log) ||
            (stamp.database != 0 && stamp.database != record->stamp.database))
            error = start_refuse(&refusal, REFUSAL_ETCD_RAN_AGAIN);
    } else if (error == DECREE_NOT_FOUND || error == DECREE_CORRUPT) {
        refusal.detail = layout->home;
        refusal.other = layout->etcd_state;
        error = start_refuse(&refusal, REFUSAL_TWO_STATES);
    }
    free(record);
    return refusal.kind == REFUSAL_NONE
               ? error
               : start_refusal_write(&refusal, REFUSAL_IN_SERVER, sentence);
}
