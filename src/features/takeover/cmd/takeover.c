/* SPDX-License-Identifier: MIT */
/* takeover.c -- converts this member's etcd database into a store (its base), describes that for
 * the other members (its claim), and agrees with them on the result; see takeover.h. */
#include "takeover.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "arithmetic.h"
#include "base_extras.h"
#include "directory.h"
#include "etcd_key_sums.h"
#include "etcd_view.h"
#include "listen_address.h"
#include "notify.h"
#include "snapshot_extras.h"
#include "start_report.h"
#include "takeover_peers.h"
#include "time_units.h"

/* After this time without word from any other member, takeover_decide() is called with
 * is_alone_for_long set. */
#define ALONE_NS (10 * SECOND_NS)
/* An unchanged reason for waiting is logged again after this time. */
#define REMINDER_NS (30 * SECOND_NS)

#define TEXT_BYTES 600u
/* Long steps report their progress at this interval. */
#define START_REPORT_MS 5000u

struct takeover {
    const struct serve_options *options;
    const struct folder_layout *layout;
    char *error_text;
    char name[CLUSTER_NAME_BYTES];
    int lock; /* the descriptor of the folder's lock, or -1 */
    struct etcd_folder folder;
    struct etcd_view members;
    /* The contents of the takeover's file. record.claim describes this member's etcd folder, and is
     * sent to the other members. */
    struct takeover_record record;
    bool is_converted; /* An earlier start has converted etcd's database. */
    struct takeover_claim source;
    /* This is the part of the agreed store that has been downloaded so far, or NULL if no download
     * has begun. */
    struct base_file *fetched;
    uint64_t fetched_bytes;
    struct serve_tls tls;
    struct takeover_peers *peers; /* NULL: the member is the only one */
    bool is_done;
    uint64_t company_ns; /* when another member was last heard */
    uint64_t reported_ns;
    char reported[TEXT_BYTES];
};

/* Writes the text of a refusal to takeover->error_text, and returns its error code. */
static int takeover_refuse(const struct takeover *takeover, struct start_refusal refusal)
{
    refusal.name = takeover->name;
    refusal.folder = takeover->layout->given;
    return start_refusal_write(&refusal, REFUSAL_IN_SERVER, takeover->error_text);
}

/* ---- this member's claim ---- */

/* Makes this member the only one of its cluster. Its name and address come from etcd's folder,
 * unless the command line sets them. They are free to change, because no other member relies on
 * them. */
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
            takeover->error_text, DECREE_INVALID,
            "--lost-members has '%.*s', which is no other member in the folder of etcd; give a name or an id from the event takeover_waits",
            (int)min_u64(size, CLUSTER_NAME_BYTES), word);
    own->lost[own->lost_count++] = id;
    return 0;
}

/* Fills in the part of this member's claim (its description of its etcd folder) that may depend on
 * the command line, and so change from start to start. */
static int describe_members(struct takeover *takeover)
{
    const struct settings *settings = &takeover->options->settings;
    struct takeover_claim *own = &takeover->record.claim;
    const char *lost = settings->force_new_cluster ? NULL : settings->lost_members;
    const struct takeover_member *self;
    int error = 0;

    own->cluster_id = takeover->folder.wal.cluster_id;
    own->member_id = takeover->folder.wal.member_id;
    own->compares = true;
    own->applied = takeover->folder.position.index;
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
        return takeover_refuse(takeover, (struct start_refusal){.kind = REFUSAL_ETCD_REMOVED});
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
}

/* ---- bases ---- */

static bool takeover_has_base(const struct takeover *takeover, const uint8_t *sum)
{
    return snapshot_base_has_sum(takeover->layout->home, sum);
}

/* Deletes a file in member/decree, and ignores errors. */
static void takeover_remove(const struct takeover *takeover, const char *name)
{
    char path[FS_PATH_MAX];

    fs_path(path, takeover->layout->home, name);
    (void)unlink(path);
}

static void takeover_remove_extras(const struct takeover *takeover)
{
    for (size_t i = 0; i < EXTRAS_STREAMS; i++)
        takeover_remove(takeover, base_extras_names[i]);
}

/* Returns true if this member gives up the others, whose later revisions clients may have seen. */
static bool takeover_leaps(const struct takeover *takeover)
{
    return takeover->options->settings.force_new_cluster && takeover->members.view.count > 1;
}

/* Writes the store that was converted from this member's etcd database to the disk. Before that,
 * it runs takeover_decide() on this member's claim alone, and fails if that already refuses the
 * takeover. */
static int write_own_base(struct takeover *takeover, struct base_file *file, struct kv *kv,
                          const struct etcd_snapshot *snapshot)
{
    const struct takeover_claim *claims[] = {&takeover->record.claim};
    struct takeover_claim *own = &takeover->record.claim;
    struct takeover_plan plan;
    struct etcd_tail tail;
    size_t alarm_count;
    int error = etcd_folder_count_missing(&takeover->folder, kv, &tail);

    if (error != 0)
        return error;
    describe_log(takeover, &tail, kv_revision(kv));
    if (takeover_decide(claims, 1, false, &plan) != 0)
        return takeover_refuse(takeover, plan.refusal);
    (void)kv_alarms(kv, &alarm_count);
    if (alarm_count > 0)
        log_warn(
            takeover->options->logger, "takeover_note",
            "node=%s reason=\"etcd had raised an alarm, so the cluster refuses puts until `decree alarm disarm`\"",
            takeover->name);
    if (takeover_leaps(takeover))
        kv_await_leap(kv);
    error = base_file_sum(file, own->sum, &own->base_bytes);
    if (error == 0)
        error = base_file_write(file, own->sum);
    takeover_remove_extras(takeover);
    /* The database may have decree's own buckets for the ordered log and the registers. etcd never
     * changes these, so each member restores them from its own copy. */
    if (error == 0)
        error = snapshot_extras_restore(snapshot->path, takeover->layout->home,
                                        takeover->error_text);
    return error != 0 ? error : base_file_name(takeover->layout->home, takeover->error_text);
}

static int convert(struct takeover *takeover)
{
    struct etcd_snapshot snapshot = {.path = takeover->folder.database.path,
                                     .skips_sum = true,
                                     .logger = takeover->options->logger};
    struct snapshot_extras extras;
    struct start_report report;
    struct base_file *file;
    struct kv *kv = NULL;
    int error;

    start_report_begin(&report, START_REPORT_MS);
    base_file_empty(takeover->layout->home);
    error = base_file_open(&file, takeover->layout->home, &takeover->options->memory_limit,
                           snapshot.logger, takeover->error_text);
    if (error == 0 && (kv = kv_new(base_file_options(file))) == NULL)
        error = sentence_explain(takeover->error_text, DECREE_NOMEM);
    if (error == 0) {
        base_file_take_store(file, kv);
        snapshot.skipping_bytes = base_file_index_bytes(file);
        error = etcd_snapshot_read(&snapshot, kv, takeover->error_text);
    }
    if (error == 0)
        error = snapshot_extras_read(snapshot.path, kv, &extras, takeover->error_text);
    if (error == 0)
        error = write_own_base(takeover, file, kv, &snapshot);
    base_file_close(file);
    start_report_end(&report);
    return error;
}

/* Converts this member's etcd database into a store of decree (a base). A thread answers the other
 * members meanwhile. */
static int takeover_convert(struct takeover *takeover)
{
    int error;

    takeover_peers_forget_base(takeover->peers);
    error = takeover_peers_leave(takeover->peers, takeover->error_text);
    if (error == 0)
        error = convert(takeover);
    takeover_peers_return(takeover->peers);
    return error;
}

/* Computes these checksums from etcd's database, and puts them into record.claim. */
static int takeover_sum_keys(struct takeover *takeover, struct takeover_key_sums *wanted)
{
    struct etcd_folder *folder = &takeover->folder;
    struct etcd_database database = {0};
    struct start_report report;
    int error = takeover_peers_leave(takeover->peers, takeover->error_text);

    if (error != 0)
        return error;
    start_report_begin(&report, START_REPORT_MS);
    start_report_detail(&report, "comparing the folders of etcd");
    error = etcd_key_sums(etcd_file_port(&folder->database), &database, wanted);
    start_report_end(&report);
    if (error == 0)
        takeover->record.claim.key_sums = *wanted;
    takeover_peers_return(takeover->peers);
    takeover->company_ns = uv_hrtime();
    return etcd_folder_explain(folder, &folder->database, error, database.reason,
                               database.reason_at);
}

/* Reads takeover->record from an earlier start, or begins a new one. After an error, record.role is
 * 0.
 *
 * Reads the record of an earlier start. It begins a new one if the record is missing or damaged,
 * or if etcd has run since then. An I/O error fails the start instead, because the record may be
 * valid, and must not be replaced. */
static int takeover_resume(struct takeover *takeover)
{
    struct takeover_record *record = &takeover->record;
    struct etcd_stamp stamp = {.log_end = takeover->folder.wal.at};
    int error = takeover_record_read(record, takeover->layout->home, takeover->error_text);

    if (error != 0 && error != DECREE_NOT_FOUND && error != DECREE_CORRUPT)
        return error;
    takeover->error_text[0] = '\0';
    etcd_stamp_take(takeover->folder.snap, takeover->folder.log, &stamp);
    takeover->is_converted = error == 0 && memcmp(&record->stamp, &stamp, sizeof(stamp)) == 0 &&
                             !(takeover_leaps(takeover) && record->role == TAKEOVER_UNDECIDED);
    if (!takeover->is_converted) {
        memset(record, 0, sizeof(*record));
        record->stamp = stamp;
        record->role = TAKEOVER_UNDECIDED;
    } else if (!takeover_has_base(takeover, record->sum)) {
        record->claim.ready = 0;
    }
    return 0;
}

/* Fills in the ids and members of record.claim, which describes this member's etcd folder to the
 * others. */
static int takeover_begin_claim(struct takeover *takeover)
{
    const struct logger *logger = takeover->options->logger;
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
    return 0;
}

/* Converts etcd's database, fills in the rest of record.claim, and saves the record. Does nothing
 * if an earlier start has done that. */
static int takeover_end_claim(struct takeover *takeover)
{
    int error = takeover->is_converted ? 0 : takeover_convert(takeover);

    if (error != 0 || takeover->is_converted)
        return error;
    return takeover_record_write(&takeover->record, takeover->layout->home, takeover->error_text);
}

/* ---- getting the agreed store ---- */

static void end_fetch(struct takeover *takeover)
{
    base_file_close(takeover->fetched);
    takeover->fetched = NULL;
    takeover->fetched_bytes = 0;
}

/* Downloads the agreed store (the base) from the member that has it. After a lost connection, the next call continues the file. */
static int fetch_base(struct takeover *takeover)
{
    const char *home = takeover->layout->home;
    uint8_t sum[SHA256_BYTES];
    struct start_report report;
    int error = 0;

    start_report_begin(&report, START_REPORT_MS);
    start_report_detail(&report, "receiving the latest store");
    if (takeover->fetched == NULL) {
        takeover_peers_forget_base(takeover->peers);
        base_file_empty(home);
        error = base_file_open(&takeover->fetched, home, &takeover->options->memory_limit,
                               takeover->options->logger, takeover->error_text);
    }
    if (error == 0)
        error = takeover_peers_fetch(takeover->peers, &takeover->source, takeover->fetched,
                                     &takeover->fetched_bytes, takeover->error_text);
    if (error == 0)
        error = base_file_sum(takeover->fetched, sum, NULL);
    if (error == 0 && memcmp(sum, takeover->source.sum, SHA256_BYTES) != 0)
        error = DECREE_CORRUPT;
    if (error == 0)
        error = base_file_write(takeover->fetched, sum);
    if (error != DECREE_LOST)
        end_fetch(takeover);
    start_report_end(&report);
    if (error == DECREE_CORRUPT)
        return sentence_fail(
            takeover->error_text, DECREE_CORRUPT,
            "the store that %s has received is damaged; remove member/decree in the folder of its sender, and start both again",
            takeover->name);
    return error != 0 ? error : base_file_name(home, takeover->error_text);
}

/* Gets the agreed store (the base), and writes to the takeover's file that this member founds the
 * cluster with it. That file is durable before any peer hears that this member is ready. */
static int become_founder(struct takeover *takeover, const struct takeover_claim *source,
                          uint64_t digest)
{
    struct takeover_record *record = &takeover->record;
    int error = 0;

    if (memcmp(source->sum, takeover->source.sum, SHA256_BYTES) != 0)
        end_fetch(takeover);
    takeover->source = *source;
    source = &takeover->source;
    record->claim.ready = 0;
    if (!takeover_has_base(takeover, source->sum))
        error = memcmp(source->sum, record->claim.sum, SHA256_BYTES) == 0
                    ? takeover_convert(takeover)
                    : fetch_base(takeover);
    if (error != 0 || !takeover_has_base(takeover, source->sum))
        return error;
    record->role = TAKEOVER_FOUNDER;
    record->self_id = record->claim.member_id;
    record->view = source->view;
    memcpy(record->sum, source->sum, SHA256_BYTES);
    record->claim.ready = digest;
    error = takeover_record_write(record, takeover->layout->home, takeover->error_text);
    if (error != 0)
        record->claim.ready = 0;
    return error;
}

/* ---- waiting ---- */

/* Logs why the takeover waits. Nothing is logged in the first second, because members often start together. */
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
    char token[TAKEOVER_TOKEN_BYTES], whole[SNAPSHOT_TOKEN_BYTES], ignored[SENTENCE_BYTES];
    uint64_t ids[DECREE_MEMBERS_MAX];
    uint8_t mixed[SHA256_BYTES];
    struct cluster_spec cluster;

    if (self == NULL || self->is_learner || roster_find_public(roster, self->id) == NULL)
        return false;
    takeover_founders(view, &cluster, ids);
    takeover_token(takeover->record.claim.cluster_id, token);
    memcpy(mixed, sum, SHA256_BYTES);
    return base_extras_mix(takeover->layout->home, mixed, ignored) == 0 &&
           snapshot_base_token(token, mixed, whole, ignored) == 0 &&
           cluster_spec_identity(&cluster, whole, settings->prepare_quorum, settings->vote_quorum,
                                 ignored) == roster->wire_id;
}

/* Returns a member that has this member's address, was added to the cluster and has not started
 * yet. Returns NULL if there is none. */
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
    end_fetch(takeover);
    base_file_remove(takeover->layout->home);
    takeover_remove_extras(takeover);
    takeover->is_done = true;
    return takeover_record_write(record, takeover->layout->home, takeover->error_text);
}

static int follow_successor(struct takeover *takeover, const struct roster *roster)
{
    struct takeover_record *record = &takeover->record;
    const struct roster_member *vacancy = find_vacancy(takeover, roster);
    char hint[TEXT_BYTES];

    if (vacancy != NULL)
        return become_newcomer(takeover, roster, vacancy);
    takeover->is_done = record->role == TAKEOVER_FOUNDER &&
                        takeover_has_base(takeover, record->sum) &&
                        founds(takeover, &record->view, record->sum, roster);
    if (takeover->is_done) {
        log_info(takeover->options->logger, "taken_over",
                 "node=%s reason=\"the other members have started with the same store\"",
                 takeover->name);
        return 0;
    }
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

/* Sets up TLS for the peer port. The setup depends on whether that port listens only on a
 * loopback address. serve_security.c knows that for --listen-peer-urls. Without that flag, the
 * address comes from etcd's folder, so it is checked here. No warnings are logged, because the
 * member's start gives the same ones later. */
static int takeover_open_tls(struct takeover *takeover)
{
    const struct takeover_view *view = &takeover->members.view;
    struct serve_tls_options tls = takeover->options->tls;

    for (uint32_t i = 0; i < view->count && takeover->options->peers.count == 0; i++)
        if (view->members[i].contact.port != 0 &&
            !listen_address_is_loopback(view->members[i].contact.host))
            tls.peers_are_spare = false;
    return serve_tls_open(&takeover->tls, &tls, NULL, takeover->error_text);
}

/* Opens the port for the other members. This is done before etcd's database is converted,
 * because that may take minutes. Meanwhile the others must be able to learn that this member is
 * on its way. */
static int open_peers(struct takeover *takeover)
{
    const struct serve_options *options = takeover->options;
    const struct takeover_claim *own = &takeover->record.claim;
    const struct takeover_member *self = takeover_find(&own->view, own->member_id);
    struct takeover_peers_options port = {.own = own,
                                          .folder = takeover->layout->home,
                                          .memory_limit = &options->memory_limit,
                                          .host = options->cluster.members[0].host,
                                          .port = options->cluster.members[0].port,
                                          .more = &options->more_peers,
                                          .tls = takeover->tls.peers,
                                          .logger = options->logger};
    int error;

    if (own->view.count == 1 && self != NULL && !self->is_learner)
        return 0;
    if (options->peers.count > 0) {
        port.host = options->peers.list[0].host;
        port.port = options->peers.list[0].port;
    } else if (self != NULL && self->contact.port != 0) {
        port.host = self->contact.host;
        port.port = self->contact.port;
    }
    error = takeover_peers_open(&takeover->peers, &port, takeover->error_text);
    if (error == 0)
        takeover_peers_meet(takeover->peers, &own->view);
    return error;
}

static void log_agreement(const struct takeover *takeover, const struct takeover_plan *plan)
{
    const struct takeover_claim *source = plan->source;
    char name[CLUSTER_NAME_BYTES];

    takeover_name(&source->view, takeover_find(&source->view, source->member_id), name);
    if (plan->uncompared[0] != '\0')
        log_warn(
            takeover->options->logger, "takeover_note",
            "node=%s not_compared=%s reason=\"these members lag behind a compaction, or one side runs an earlier "
            "release of decree; a write that only they have is not taken over\"",
            takeover->name, plan->uncompared);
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

    takeover->company_ns = uv_hrtime();
    if (error != DECREE_LOST)
        return error;
    (void)snprintf(reason, sizeof(reason), "cannot fetch the latest store from %" PRIx64 ": %.400s",
                   takeover->source.member_id, takeover->error_text);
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

    if (count > 1 || peers == NULL || takeover_peers_are_converting(peers))
        takeover->company_ns = uv_hrtime();
    if (takeover_decide(claims, count, uv_hrtime() - takeover->company_ns > ALONE_NS, &plan) != 0)
        return takeover_refuse(takeover, plan.refusal);
    assert(plan.source != NULL || plan.step == TAKEOVER_JOIN);
    if (peers != NULL && plan.source != NULL)
        takeover_peers_meet(peers, &plan.source->view);
    if (plan.step == TAKEOVER_COMPARE)
        return takeover_sum_keys(takeover, &plan.wanted);
    if (plan.step == TAKEOVER_PREPARE)
        return prepare(takeover, &plan);
    takeover->is_done = plan.step == TAKEOVER_FOUND;
    if (takeover->is_done) {
        log_agreement(takeover, &plan);
        return 0;
    }
    assert(peers != NULL);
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

    takeover->company_ns = takeover->reported_ns = uv_hrtime();
    while (error == 0 && !takeover->is_done) {
        const struct roster *successor = takeover->peers != NULL
                                             ? takeover_peers_successor(takeover->peers)
                                             : NULL;

        error = successor != NULL ? follow_successor(takeover, successor) : take_step(takeover);
        if (error == 0 && successor != NULL && !takeover->is_done)
            takeover_peers_turn(takeover->peers);
    }
    end_fetch(takeover);
    return error;
}

/* ---- the folder ---- */

static int lock_home(struct takeover *takeover)
{
    const char *home = takeover->layout->home;
    char path[FS_PATH_MAX];
    int result = -ENAMETOOLONG;

    if (folder_is_empty_file(home))
        (void)unlink(home);
    if (strlen(home) + FS_NAME_MAX < FS_PATH_MAX)
        result = folder_make_below(takeover->layout->given, home);
    if (result == 0) {
        fs_path(path, home, LOCK_NAME);
        result = fs_system()->ops->lock(fs_system(), path, &takeover->lock);
    }
    if (result == 0)
        return 0;
    takeover->lock = -1;
    if (result == -EWOULDBLOCK)
        return sentence_fail(takeover->error_text, DECREE_LOCKED,
                             "another process uses %.600s: %.600s is locked", home, path);
    return sentence_fail(takeover->error_text, DECREE_IO, "cannot make directory %.1000s: %s", home,
                         strerror(-result));
}

/* Unlocks the folder member/decree. After an error it also deletes the folder, but only if this
 * member's role is known to be still undecided. Otherwise the other members may rely on the
 * store in it. If the takeover's file could not be read, the role is unknown, so the folder
 * stays. */
static void leave_home(const struct takeover *takeover, int error)
{
    static const char *const names[] = {TAKEOVER_RECORD_NAME, TAKEOVER_RECORD_NAME ".new",
                                        LOCK_NAME};

    if (takeover->lock < 0)
        return;
    if (error != 0 && takeover->record.role == TAKEOVER_UNDECIDED) {
        base_file_remove(takeover->layout->home);
        for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
            takeover_remove(takeover, names[i]);
        takeover_remove_extras(takeover);
        (void)rmdir(takeover->layout->home);
    }
    fs_system()->ops->close(fs_system(), takeover->lock);
}

/* Reads etcd's folder and its members. It reports its progress, because etcd's log has hundreds of megabytes. */
static int read_folder(struct takeover *takeover)
{
    struct start_report report;
    int error;

    start_report_begin(&report, START_REPORT_MS);
    error = etcd_folder_open(&takeover->folder);
    if (error == 0)
        error = etcd_view_read(&takeover->folder, &takeover->members);
    start_report_end(&report);
    return error;
}

int takeover_run(const struct serve_options *options, const struct folder_layout *layout,
                 char *error_text)
{
    struct takeover *takeover = calloc(1, sizeof(*takeover));
    int error;

    if (takeover == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    takeover->options = options;
    takeover->layout = layout;
    takeover->error_text = takeover->folder.error_text = error_text;
    takeover->lock = -1;
    takeover->folder.snap = layout->etcd_state;
    takeover->folder.log = layout->etcd_log;
    takeover->folder.advice = ETCD_DAMAGE_ADVICE;
    takeover->folder.drops_writes = options->settings.drops_writes;
    memcpy(takeover->name, options->cluster.members[0].name, CLUSTER_NAME_BYTES);
    (void)signal(SIGPIPE, SIG_IGN);
    base_file_mind_signals(true);
    error = folder_layout_recall_database(layout, error_text);
    if (error == 0)
        error = read_folder(takeover);
    if (error == 0)
        error = lock_home(takeover);
    if (error == 0)
        error = takeover_resume(takeover);
    if (error == 0)
        error = takeover_open_tls(takeover);
    if (error == 0)
        error = takeover_begin_claim(takeover);
    if (error == 0)
        error = open_peers(takeover);
    if (error == 0)
        error = takeover_end_claim(takeover);
    if (error == 0)
        error = agree(takeover);
    takeover_peers_close(takeover->peers);
    leave_home(takeover, error);
    base_file_mind_signals(false);
    serve_tls_release(&takeover->tls);
    etcd_folder_close(&takeover->folder);
    free(takeover);
    return error;
}

/* ---- later starts ---- */

/* Keeps etcd from serving its old state; see folder_layout.h. A file system without symbolic links
 * is no reason to refuse the start. */
static void bar_etcd(const struct folder_layout *layout)
{
    char path[LAYOUT_PATH_BYTES + FS_NAME_MAX];

    (void)snprintf(path, sizeof(path), "%s/.touch", layout->member);
    if (folder_is_empty_file(path))
        (void)unlink(path);
    if (symlink("decree", path) == 0)
        (void)fs_system()->ops->sync_directory(fs_system(), layout->member);
}

int takeover_guard(const struct folder_layout *layout, struct etcd_file *ret_lock, char *error_text)
{
    struct start_refusal refusal = {.folder = layout->given, .detail = layout->member};
    struct takeover_record *record;
    struct etcd_stamp stamp = {};
    int error;

    if (layout->kind != LAYOUT_INHERITED || !layout->has_etcd)
        return 0;
    if (etcd_folder_lock(layout->etcd_state, ret_lock, error_text) == DECREE_LOCKED)
        return DECREE_LOCKED;
    record = malloc(sizeof(*record));
    if (record == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    error = takeover_record_read(record, layout->home, error_text);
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
    if (error == 0) {
        bar_etcd(layout);
        /* A job that copies etcd's database would get a store that lacks all later writes. A file that
         * cannot be read must not replace the one that was retired before. */
        if (stamp.database != 0 || !folder_has(layout->etcd_state, "db"))
            error = folder_layout_retire_database(layout, error_text);
    }
    return refusal.kind == REFUSAL_NONE
               ? error
               : start_refusal_write(&refusal, REFUSAL_IN_SERVER, error_text);
}
