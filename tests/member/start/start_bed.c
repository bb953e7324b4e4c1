/* SPDX-License-Identifier: MIT */
/* start_bed.c -- see start_bed.h. */
#include "start_bed.h"

struct bed bed;
struct start_refusal *const refusal = &bed.run.plan.refusal;
struct store_error failure;
char error_text[SENTENCE_BYTES];

/* ---- the port ---- */

bool ask(void *, struct start_peers *peers, unsigned attempt)
{
    if (attempt > 0)
        return false;
    peers->error = bed.heard.error;
    peers->tls_peer = bed.heard.tls_peer;
    peers->etcd_peer = bed.heard.etcd_peer;
    peers->takeover_peer = bed.heard.takeover_peer;
    peers->tls_reason = bed.heard.tls_reason;
    if (bed.running.count != 0)
        start_hear(&bed.settings, &bed.running, peers);
    return true;
}

static void *apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    (void)context, (void)slot, (void)data, (void)size;
    return NULL;
}

static int open_engine(void *)
{
    static const decree_node_id alone = 1;
    struct roster_contact contact = {.name = "n1"};
    struct engine_members_config members = {.metadata = &bed.run.plan.metadata,
                                            .contact = &contact,
                                            .folder = 1,
                                            .lacks_base = bed.lacks_base};
    struct engine_config config = {.core = {.self = 1, .members = &alone, .member_count = 1},
                                   .members = bed.settings.can_change ? &members : NULL,
                                   .machine = {.apply = apply}};

    return engine_open(&bed.engine, &config);
}

static int salvage(void *, const struct decree_record *record)
{
    return engine_salvage(bed.engine, record);
}

/* Fails unless bed.can_load is set, as the engine does when it reaches the state of a machine
 * without load_begin. */
static int load(void *context, const uint8_t *data, size_t size, uint64_t bytes)
{
    (void)context, (void)data, (void)size, (void)bytes;
    return bed.can_load ? 0 : DECREE_VERSION;
}

static int restore(void *, const struct decree_record *record)
{
    return engine_restore(bed.engine, record);
}

static void on_event(void *context, enum start_event event, uint64_t count)
{
    (void)context, (void)event, (void)count;
}

/* ---- the bed ---- */

void list_members(const char *list)
{
    assert_int_equal(cluster_spec_parse(&bed.cluster, list, false, error_text), 0);
    bed.settings.quorums = roster_quorum_sizes((struct roster_quorums){0, 0}, bed.cluster.count);
}

int set_up(void **)
{
    memset(&bed, 0, sizeof(bed));
    assert_int_equal(disk_new(&bed.disk, 1), 0);
    bed.ops = *disk_fs(bed.disk)->ops;
    disk_fs(bed.disk)->ops = &bed.ops;
    bed.port = (struct start_port){ask, open_engine, salvage, load, restore, on_event, NULL};
    bed.settings = (struct start_settings){.cluster = &bed.cluster,
                                           .self = 1,
                                           .name = "n1",
                                           .token = "decree",
                                           .folder = FOLDER,
                                           .can_ask = true,
                                           .can_change = true};
    list_members(FOUNDERS);
    *refusal = (struct start_refusal){.name = "n1", .other = "n2", .folder = FOLDER};
    return 0;
}

void stop(void)
{
    engine_close(bed.engine);
    disk_journal_close(bed.journal);
    bed.engine = NULL;
    bed.journal = NULL;
}

int tear_down(void **)
{
    stop();
    disk_journal_close(bed.rival);
    disk_free(bed.disk);
    return 0;
}

int start(void)
{
    int error;

    stop();
    bed.run = (struct start){
        .settings = bed.settings,
        .files = {.fs = disk_fs(bed.disk), .segment_bytes = 65536, .value_bytes_max = 1024},
        .port = &bed.port,
        .can_load = bed.can_load,
        .disk = &bed.journal,
        .engine = &bed.engine};
    error = start_find(&bed.run);
    return error != 0 ? error : start_read(&bed.run);
}

void start_well(void)
{
    assert_int_equal(start(), 0);
}

void make_unused(const char *token, decree_node_id id)
{
    struct disk_journal_options options = {.fs = disk_fs(bed.disk),
                                           .directory = FOLDER,
                                           .cluster_token = token,
                                           .member_name = "n1",
                                           .member_id = id,
                                           .segment_bytes = 65536,
                                           .value_bytes_max = 1024};

    assert_int_equal(disk_journal_open(&bed.rival, &options, &failure), 0);
    disk_journal_close(bed.rival);
    bed.rival = NULL;
}

void spoil(const char *name)
{
    struct directory directory = {disk_fs(bed.disk), FOLDER, &failure};

    stop();
    assert_int_equal(directory_replace(&directory, name, "spoiled", 7), 0);
}

void spoil_segment(void)
{
    char name[FS_NAME_MAX];

    segment_name(name, 1);
    spoil(name);
}

void edit_identity(uint32_t version, uint64_t incarnation)
{
    struct identity identity;

    start_well();
    stop();
    assert_int_equal(identity_read(disk_fs(bed.disk), FOLDER, &identity, &failure), 0);
    identity.version = version;
    identity.incarnation = incarnation;
    assert_int_equal(identity_write(disk_fs(bed.disk), FOLDER, &identity, &failure), 0);
}

void keep_metadata(void)
{
    struct journal_members members = {.contents = metadata_encode(&bed.run.plan.metadata)};

    assert_int_equal(members_file_write(bed.journal, &members, &failure), 0);
    decree_value_unref(members.contents);
}

void write_checkpoint(const char *contents, decree_lsn first_lsn)
{
    struct checkpoint_writer writer;
    struct checkpoint_header header;
    struct checkpoint_place place;

    memset(&writer, 0, sizeof(writer));
    assert_int_equal(disk_journal_permit_checkpoints(bed.journal, &failure), 0);
    disk_journal_checkpoint_place(bed.journal, &place);
    assert_int_equal(checkpoint_writer_open(&writer, &place, &failure), 0);
    assert_int_equal(
        checkpoint_writer_add(&writer, (const uint8_t *)contents, strlen(contents), &failure), 0);
    assert_int_equal(checkpoint_writer_finish(&writer, first_lsn, &header, &failure), 0);
}

void add_checkpoint(void)
{
    start_well();
    write_checkpoint("state", 1);
}

struct roster_member *run_founders(void)
{
    start_well();
    stop();
    bed.running = bed.run.plan.metadata.roster;
    disk_wipe(bed.disk);
    return &bed.running.members[0];
}
