/* SPDX-License-Identifier: MIT */
/* takeover_own.c -- converts this member's etcd database into a store (its base), and describes that for the other members
 * (its claim). See takeover_inside.h.
 */
#include "takeover_inside.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "arithmetic.h"
#include "etcd_key_sums.h"
#include "snapshot_annex.h"
#include "start_report.h"

int takeover_refuse(const struct takeover *takeover, struct start_refusal refusal)
{
    refusal.name = takeover->name;
    refusal.folder = takeover->layout->given;
    return start_refusal_write(&refusal, REFUSAL_IN_SERVER, takeover->sentence);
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
            takeover->sentence, DECREE_INVALID,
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

bool takeover_has_base(const struct takeover *takeover, const uint8_t *sum)
{
    return snapshot_base_has_sum(takeover->layout->home, sum);
}

void takeover_remove(const struct takeover *takeover, const char *name)
{
    char path[FS_PATH_MAX];

    fs_path(path, takeover->layout->home, name);
    (void)unlink(path);
}

void takeover_remove_annex(const struct takeover *takeover)
{
    for (size_t i = 0; i < ANNEX_STREAMS; i++)
        takeover_remove(takeover, base_annex_names[i]);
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
    error = base_file_sum(file, own->sum, &own->base_bytes);
    if (error == 0)
        error = base_file_write(file, own->sum);
    takeover_remove_annex(takeover);
    /* The database may have decree's own buckets for the ordered log and the registers. etcd never
     * changes these, so each member restores them from its own copy. */
    if (error == 0)
        error = snapshot_annex_restore(snapshot->path, takeover->layout->home, takeover->sentence);
    return error != 0 ? error : base_file_name(takeover->layout->home, takeover->sentence);
}

static int convert(struct takeover *takeover)
{
    struct etcd_snapshot snapshot = {.path = takeover->folder.database.path,
                                     .skips_sum = true,
                                     .logger = takeover->options->logger};
    struct snapshot_annex annex;
    struct start_report report;
    struct base_file *file;
    struct kv *kv = NULL;
    int error;

    start_report_begin(&report, START_REPORT_MS);
    base_file_empty(takeover->layout->home);
    error = base_file_open(&file, takeover->layout->home, &takeover->options->memory_limit,
                           snapshot.logger, takeover->sentence);
    if (error == 0 && (kv = kv_new(base_file_options(file))) == NULL)
        error = sentence_explain(takeover->sentence, DECREE_NOMEM);
    if (error == 0) {
        base_file_take_store(file, kv);
        snapshot.skipping_bytes = base_file_index_bytes(file);
        error = etcd_snapshot_read(&snapshot, kv, takeover->sentence);
    }
    if (error == 0)
        error = snapshot_annex_read(snapshot.path, kv, &annex, takeover->sentence);
    if (error == 0)
        error = write_own_base(takeover, file, kv, &snapshot);
    base_file_close(file);
    start_report_end(&report);
    return error;
}

int takeover_convert(struct takeover *takeover)
{
    int error;

    takeover_peers_forget_base(takeover->peers);
    error = takeover_peers_leave(takeover->peers, takeover->sentence);
    if (error == 0)
        error = convert(takeover);
    takeover_peers_return(takeover->peers);
    return error;
}

int takeover_sum_keys(struct takeover *takeover, struct takeover_key_sums *wanted)
{
    struct etcd_folder *folder = &takeover->folder;
    struct etcd_database database = {0};
    struct start_report report;
    int error = takeover_peers_leave(takeover->peers, takeover->sentence);

    if (error != 0)
        return error;
    start_report_begin(&report, START_REPORT_MS);
    start_report_detail(&report, "comparing the folders of etcd");
    error = etcd_key_sums(etcd_file_port(&folder->database), &database, wanted);
    (void)start_report_end(&report);
    if (error == 0)
        takeover->record.claim.key_sums = *wanted;
    takeover_peers_return(takeover->peers);
    takeover->company_ns = uv_hrtime();
    return etcd_folder_explain(folder, &folder->database, error, database.reason,
                               database.reason_at);
}

/* Reads the record of an earlier start. It begins a new one if the record is missing or damaged,
 * or if etcd has run since then. An I/O error fails the start instead, because the record may be
 * valid, and must not be replaced. */
int takeover_resume(struct takeover *takeover)
{
    struct takeover_record *record = &takeover->record;
    struct etcd_stamp stamp = {.log_end = takeover->folder.wal.at};
    int error = takeover_record_read(record, takeover->layout->home, takeover->sentence);

    if (error != 0 && error != DECREE_NOT_FOUND && error != DECREE_CORRUPT)
        return error;
    takeover->sentence[0] = '\0';
    etcd_stamp_take(takeover->folder.snap, takeover->folder.log, &stamp);
    takeover->is_converted = error == 0 && memcmp(&record->stamp, &stamp, sizeof(stamp)) == 0;
    if (!takeover->is_converted) {
        memset(record, 0, sizeof(*record));
        record->stamp = stamp;
        record->role = TAKEOVER_UNDECIDED;
    } else if (!takeover_has_base(takeover, record->sum)) {
        record->claim.ready = 0;
    }
    return 0;
}

int takeover_begin_claim(struct takeover *takeover)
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

int takeover_end_claim(struct takeover *takeover)
{
    int error = takeover->is_converted ? 0 : takeover_convert(takeover);

    if (error != 0 || takeover->is_converted)
        return error;
    return takeover_record_write(&takeover->record, takeover->layout->home, takeover->sentence);
}
