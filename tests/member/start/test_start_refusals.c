/* SPDX-License-Identifier: MIT */
/* test_start_refusals.c -- causes each refusal of a start, on a simulated disk. It checks that a
 * row of docs/reference/refusals.md has the refusal's sentence and exit status. The program's
 * argument is the path of that page. */
#include "exit_status.h"
#include "start_bed.h"
#include "takeover_plan.h"

#define PAGE_BYTES 65536u
#define OTHER_MESSAGES "\n## Other messages\n" /* e2e-refusals checks the rows after this heading */

static char page[PAGE_BYTES];

/* ---- the cases; each returns the error ---- */

static int not_listed(void)
{
    bed.settings.self = 0;
    return start();
}

static int unsafe_quorums(void)
{
    bed.settings.quorums = (struct roster_quorums){1, 2};
    return start();
}

static int restore_incomplete(void)
{
    assert_int_equal(start_check_place(refusal, &(struct start_place){.has_partial_base = true,
                                                                      .has_base = true}),
                     0);
    return start_check_place(refusal, &(struct start_place){.has_partial_base = true});
}

static int remains(void)
{
    refusal->other = "5f3a9c0e12b47d68.slabs";
    return start_check_place(refusal, &(struct start_place){.has_only_remains = true});
}

static int two_states(void)
{
    refusal->detail = FOLDER;
    refusal->other = FOLDER "/member";
    return start_check_place(refusal, &(struct start_place){.has_two_states = true});
}

static int half_removed(void)
{
    refusal->detail = FOLDER "/member";
    return start_check_place(refusal, &(struct start_place){.is_half_removed = true});
}

static int journal_elsewhere(void)
{
    refusal->detail = FOLDER "/member";
    return start_check_place(refusal, &(struct start_place){.lacks_journal = true});
}

static int stray_journal(void)
{
    refusal->detail = "/wal/decree";
    return start_check_place(refusal, &(struct start_place){.has_stray_journal = true});
}

/* Decides on a takeover from etcd, given the claims of the members 1 and 2. `other` may be NULL. */
static int take_over(const struct takeover_claim *own, const struct takeover_claim *other)
{
    const struct takeover_claim *claims[] = {own, other};
    static struct takeover_plan plan; /* The refusal borrows its names. */
    int error = takeover_decide(claims, other != NULL ? 2 : 1, false, &plan);

    *refusal = plan.refusal;
    refusal->folder = FOLDER;
    return error;
}

static int etcd_writes_missing(void)
{
    static const struct takeover_claim own = {
        .member_id = 1, .last_index = 3, .missing = {1, 3, 3, 0}, .view = {1, {{.id = 1}}}};

    return take_over(&own, NULL);
}

static int etcd_minority(void)
{
    static const struct takeover_claim own = {.member_id = 1,
                                              .lost_count = 2,
                                              .lost = {2, 3},
                                              .view = {3, {{.id = 1}, {.id = 2}, {.id = 3}}}};

    return take_over(&own, NULL);
}

static int etcd_differs(void)
{
    static struct takeover_claim own = {.member_id = 1,
                                        .revision = 5,
                                        .key_sums = {1, {{5, 7}}},
                                        .view = {2,
                                                 {{.id = 1, .contact.name = "n1"},
                                                  {.id = 2, .contact.name = "n2"}}}},
                                 other;

    other = own;
    other.member_id = other.key_sums.all[0].sum = other.sum[0] = 2;
    return take_over(&own, &other);
}

static int etcd_removed(void)
{
    static const struct takeover_claim own = {.member_id = 1, .view = {2, {{.id = 1}, {.id = 2}}}};
    static const struct takeover_claim other = {
        .member_id = 2, .covered = 9, .view = {1, {{.id = 2}}}};

    return take_over(&own, &other);
}

static int etcd_ran_again(void)
{
    refusal->detail = FOLDER "/member";
    return start_refuse(refusal, REFUSAL_ETCD_RAN_AGAIN);
}

static int dangling_link(void)
{
    return start_check_place(refusal, &(struct start_place){.is_dangling = true});
}

static int not_a_folder(void)
{
    return start_check_place(refusal, &(struct start_place){.is_file = true, .is_forbidden = true});
}

static int folder_forbidden(void)
{
    return start_check_place(
        refusal, &(struct start_place){.is_forbidden = true, .user = 1000, .mode = 0700});
}

static int locked(void)
{
    start_well();
    bed.rival = bed.journal;
    bed.journal = NULL;
    return start();
}

static int newer_format(void)
{
    edit_identity(IDENTITY_VERSION_MAX + 1, 1);
    return start();
}

static int stray_file(void)
{
    edit_identity(IDENTITY_VERSION, 1);
    return start();
}

static int damaged(void)
{
    bed.settings.can_change = false;
    start_well();
    spoil_segment();
    return start();
}

static int no_space(void)
{
    disk_faults(bed.disk)->full = true;
    return start();
}

static int forbid_lock(struct fs *fs, const char *path, int *ret_file)
{
    (void)fs, (void)path;
    *ret_file = -1;
    return -EACCES;
}

static int file_forbidden(void)
{
    bed.ops.lock = forbid_lock;
    return start();
}

static int disk_fails(void)
{
    disk_stop(bed.disk);
    return start();
}

static bool ask_while_a_rival_starts(void *context, struct start_peers *peers, unsigned attempt)
{
    char token[CLUSTER_IDENTITY_BYTES];

    (void)cluster_spec_identity(&bed.cluster, "decree", 2, 2, token);
    make_unused(token, 1);
    return ask(context, peers, attempt);
}

static int changed_meanwhile(void)
{
    bed.port.ask = ask_while_a_rival_starts;
    return start();
}

static int other_cluster(void)
{
    start_well();
    bed.settings.token = "other";
    return start();
}

static int other_member(void)
{
    start_well();
    bed.settings.self = 2;
    bed.settings.name = "n2";
    return start();
}

static int other_name(void)
{
    start_well();
    bed.settings.name = "n2";
    bed.settings.join = true;
    return start();
}

static int of_program(void)
{
    start_well(); /* As in a folder of 0.6.0, only the roster shows the holder. */
    bed.settings.holder = HOLDER_SERVER;
    return start();
}

static int of_server(void)
{
    bed.settings.holder = HOLDER_SERVER;
    start_well();
    bed.settings.holder = HOLDER_PROGRAM;
    return start();
}

static int of_other_program(void)
{
    bed.settings.program = PROGRAM_LOG;
    start_well();
    bed.settings.program = PROGRAM_NODE;
    return start();
}

static int peers_of_other_kind(void)
{
    (void)run_founders();
    bed.settings.holder = HOLDER_SERVER;
    return start();
}

static int extra_base(void)
{
    start_well();
    bed.settings.has_base = true;
    return start();
}

static int missing_base(void)
{
    bed.settings.has_base = true;
    start_well();
    bed.settings.has_base = false;
    return start();
}

static int identity_damaged(void)
{
    start_well();
    spoil(IDENTITY_NAME);
    return start();
}

static int metadata_damaged(void)
{
    start_well();
    spoil(MEMBERS_NAME);
    return start();
}

static int identity_missing(void)
{
    struct directory directory = {disk_fs(bed.disk), FOLDER, &failure};

    start_well();
    assert_int_equal(directory_remove(&directory, IDENTITY_NAME), 0);
    return start();
}

static int lack_memory(void *)
{
    return DECREE_NOMEM;
}

static int no_engine(void)
{
    bed.port.open_engine = lack_memory;
    return start();
}

static int cannot_load(void)
{
    add_checkpoint();
    return start();
}

static int checkpoint_unusable(void)
{
    add_checkpoint();
    bed.can_load = true;
    return start();
}

static int fail_list(struct fs *fs, const char *path, int (*entry)(void *context, const char *name),
                     void *context)
{
    (void)fs, (void)path, (void)entry, (void)context;
    return -EIO;
}

static int salvage_failed(void)
{
    start_well();
    spoil_segment();
    start_well();
    bed.ops.list = fail_list;
    return start();
}

static int cannot_repair(void)
{
    list_members("n1=10.0.0.1:2380");
    start_well();
    spoil_segment();
    return start();
}

static int alone_needs_repair(void)
{
    list_members("n1=10.0.0.1:2380");
    start_well();
    metadata_require_repair(&bed.run.plan.metadata);
    keep_metadata();
    return start();
}

static int spent(void)
{
    start_well();
    bed.run.plan.metadata.repair_incarnation = UINT64_C(1) << 24;
    keep_metadata();
    return start();
}

static int never_ran(void)
{
    make_unused("synod", 1);
    bed.settings.force_new_cluster = true;
    return start();
}

static int too_little(void)
{
    bed.settings.has_base = true;
    start_well();
    bed.settings.force_new_cluster = bed.lacks_base = true;
    return start();
}

static int cannot_ask(void)
{
    bed.heard.error = DECREE_NOMEM;
    return start();
}

static int no_answer(void)
{
    bed.settings.join = true;
    return start();
}

static int peer_is_etcd(void)
{
    static const char text[] = "404 page not found\n";

    start_hear_refusal(&bed.heard, 2, (const uint8_t *)text, strlen(text));
    return no_answer();
}

static int peer_takes_over(void)
{
    start_hear_refusal(&bed.heard, 2, (const uint8_t *)START_TAKEOVER_TEXT,
                       strlen(START_TAKEOVER_TEXT));
    return start();
}

static int tls_fails(void)
{
    bed.heard = (struct start_peers){.tls_peer = 2, .tls_reason = "REASON"};
    start_well(); /* a founder does not need the answer */
    stop();
    disk_wipe(bed.disk);
    return no_answer();
}

static int no_certificate(void)
{
    bed.heard.tls_peer = 2;
    return no_answer();
}

static int unmatched(void)
{
    struct roster_member *member = run_founders();

    member->contact.port++;
    member->flags |= ROSTER_PINNED;
    bed.settings.join = true;
    return start();
}

static int unequal_count(void)
{
    (void)run_founders();
    list_members(FOUNDERS ",n4=10.0.0.4:2380");
    bed.settings.join = bed.settings.join_exactly = true;
    return start();
}

static int name_taken(void)
{
    (void)run_founders();
    memcpy(bed.running.members[1].contact.name, "n1", sizeof("n1"));
    return start();
}

static int other_base(void)
{
    (void)run_founders();
    bed.running.flags |= ROSTER_HAS_BASE;
    bed.running.wire_id++;
    bed.settings.join = true;
    return start();
}

static int removed_earlier(void)
{
    run_founders()->flags |= ROSTER_REMOVED;
    return start();
}

static int emptied(void)
{
    struct roster_member *member = run_founders();

    member->flags |= ROSTER_STARTED;
    member->folder = 7;
    return start();
}

static int removed(void)
{
    return start_refuse_fate(refusal, ENGINE_FATE_REMOVED, false);
}

static int forgotten(void)
{
    (void)start_refuse_fate(refusal, ENGINE_FATE_EMPTIED, false);
    assert_int_equal(refusal->kind, REFUSAL_EMPTIED);
    refusal->folder = NULL;
    return start_refuse_fate(refusal, ENGINE_FATE_EMPTIED, false);
}

static int foreign(void)
{
    return start_refuse_fate(refusal, ENGINE_FATE_FOREIGN, false);
}

/* Makes a refusal for a machine on disk directly. tests/api/test_disk_machine.c causes the four
 * real troubles. */
static int machine_trouble(enum machine_trouble_kind kind)
{
    static struct machine_trouble trouble = {
        .error = DECREE_IO, .slot = 900, .text = "apply: No space left on device"};

    trouble.kind = kind;
    return start_refuse_machine(refusal, &trouble);
}

static int machine_fails(void)
{
    return machine_trouble(MACHINE_FAILS);
}

static int machine_foreign(void)
{
    return machine_trouble(MACHINE_FOREIGN);
}

static int replay_differs(void)
{
    return machine_trouble(MACHINE_REPLAY_DIFFERS);
}

static int files_differ(void)
{
    return machine_trouble(MACHINE_FILES_DIFFER);
}

static int machine_forked(void)
{
    return machine_trouble(MACHINE_FORKED);
}

/* Makes the refusal of a version directly. tests/api/test_versions.c really causes it, for a
 * version that is too new and one that is too old. */
static int version_unfit(uint32_t version)
{
    struct machine_trouble trouble = {.kind = MACHINE_UNFIT, .version = version, .range = {2, 2}};

    return start_refuse_machine(refusal, &trouble);
}

static int version_too_new(void)
{
    return version_unfit(3);
}

static int version_too_old(void)
{
    return version_unfit(1);
}

static int version_agreed(void)
{
    (void)version_unfit(3);
    return start_refuse(refusal, REFUSAL_VERSION_AGREED);
}

static int machine_behind(void)
{
    return start_refuse(refusal, REFUSAL_MACHINE_BEHIND);
}

static int superseded(void)
{
    return start_refuse_fate(refusal, ENGINE_FATE_SUPERSEDED, false);
}

static int outdated(void)
{
    return start_refuse_fate(refusal, ENGINE_FATE_OUTDATED, false);
}

static int diverged(void)
{
    refusal->detail = "has another state";
    refusal->numbers[0] = 900;
    refusal->numbers[1] = 800;
    return start_refuse_fate(refusal, ENGINE_FATE_DIVERGED, true);
}

static int diverged_for_good(void)
{
    refusal->detail = "has applied other commands";
    refusal->numbers[0] = 900;
    return start_refuse_fate(refusal, ENGINE_FATE_DIVERGED, false);
}

static int rotten(void)
{
    refusal->detail = "REASON";
    refusal->numbers[0] = 900;
    return start_refuse_fate(refusal, ENGINE_FATE_ROTTEN, false);
}

static const struct row {
    enum refusal_kind kind;
    int (*bring_about)(void);
    const char *status; /* NULL: the exit status of the error */
} ROWS[] = {
    {REFUSAL_NOT_LISTED, not_listed, NULL},
    {REFUSAL_UNSAFE_QUORUMS, unsafe_quorums, NULL},
    {REFUSAL_RESTORE_INCOMPLETE, restore_incomplete, NULL},
    {REFUSAL_REMAINS, remains, NULL},
    {REFUSAL_TWO_STATES, two_states, NULL},
    {REFUSAL_HALF_REMOVED, half_removed, NULL},
    {REFUSAL_JOURNAL_ELSEWHERE, journal_elsewhere, NULL},
    {REFUSAL_STRAY_JOURNAL, stray_journal, NULL},
    {REFUSAL_ETCD_WRITES_MISSING, etcd_writes_missing, NULL},
    {REFUSAL_ETCD_MINORITY, etcd_minority, NULL},
    {REFUSAL_ETCD_DIFFERS, etcd_differs, NULL},
    {REFUSAL_ETCD_REMOVED, etcd_removed, NULL},
    {REFUSAL_ETCD_RAN_AGAIN, etcd_ran_again, NULL},
    {REFUSAL_DANGLING_LINK, dangling_link, NULL},
    {REFUSAL_NOT_A_FOLDER, not_a_folder, NULL},
    {REFUSAL_FOLDER_FORBIDDEN, folder_forbidden, NULL},
    {REFUSAL_LOCKED, locked, NULL},
    {REFUSAL_NEWER_FORMAT, newer_format, NULL},
    {REFUSAL_STRAY_FILE, stray_file, NULL},
    {REFUSAL_DAMAGED, damaged, NULL},
    {REFUSAL_NO_SPACE, no_space, NULL},
    {REFUSAL_FILE_FORBIDDEN, file_forbidden, NULL},
    {REFUSAL_FAILED, disk_fails, NULL},
    {REFUSAL_CHANGED_MEANWHILE, changed_meanwhile, NULL},
    {REFUSAL_OTHER_SETTINGS, other_cluster, NULL},
    {REFUSAL_OTHER_SETTINGS, other_member, NULL},
    {REFUSAL_OTHER_NAME, other_name, NULL},
    {REFUSAL_OF_PROGRAM, of_program, NULL},
    {REFUSAL_OF_SERVER, of_server, "library only"},
    {REFUSAL_OF_OTHER_PROGRAM, of_other_program, NULL},
    {REFUSAL_PEERS_OF_OTHER_KIND, peers_of_other_kind, NULL},
    {REFUSAL_EXTRA_BASE, extra_base, NULL},
    {REFUSAL_MISSING_BASE, missing_base, NULL},
    {REFUSAL_OWNER_UNKNOWN, identity_damaged, NULL},
    {REFUSAL_OWNER_UNKNOWN, identity_missing, NULL},
    {REFUSAL_OWNER_UNKNOWN, metadata_damaged, NULL},
    {REFUSAL_NO_ENGINE, no_engine, NULL},
    {REFUSAL_CANNOT_LOAD, cannot_load, "library only"},
    {REFUSAL_CHECKPOINT_UNUSABLE, checkpoint_unusable, NULL},
    {REFUSAL_SALVAGE_FAILED, salvage_failed, NULL},
    {REFUSAL_CANNOT_REPAIR, cannot_repair, NULL},
    {REFUSAL_ALONE_NEEDS_REPAIR, alone_needs_repair, NULL},
    {REFUSAL_SPENT, spent, NULL},
    {REFUSAL_NEVER_RAN, never_ran, NULL},
    {REFUSAL_TOO_LITTLE, too_little, NULL},
    {REFUSAL_CANNOT_ASK, cannot_ask, NULL},
    {REFUSAL_NO_ANSWER, no_answer, NULL},
    {REFUSAL_PEER_IS_ETCD, peer_is_etcd, NULL},
    {REFUSAL_PEER_TAKES_OVER, peer_takes_over, NULL},
    {REFUSAL_TLS_FAILS, tls_fails, NULL},
    {REFUSAL_NO_CERTIFICATE, no_certificate, NULL},
    {REFUSAL_UNMATCHED, unmatched, NULL},
    {REFUSAL_UNEQUAL_COUNT, unequal_count, NULL},
    {REFUSAL_NAME_TAKEN, name_taken, NULL},
    {REFUSAL_OTHER_BASE, other_base, NULL},
    {REFUSAL_REMOVED_EARLIER, removed_earlier, NULL},
    {REFUSAL_EMPTIED, emptied, NULL},
    {REFUSAL_MACHINE_FAILS, machine_fails, "library only"},
    {REFUSAL_MACHINE_FOREIGN, machine_foreign, "library only"},
    {REFUSAL_MACHINE_FORKED, machine_forked, "library only"},
    {REFUSAL_REPLAY_DIFFERS, replay_differs, "library only"},
    {REFUSAL_FILES_DIFFER, files_differ, "library only"},
    {REFUSAL_MACHINE_BEHIND, machine_behind, "library only"},
    {REFUSAL_VERSION_TOO_NEW, version_too_new, "library only"},
    {REFUSAL_VERSION_AGREED, version_agreed, "library only"},
    {REFUSAL_VERSION_TOO_OLD, version_too_old, "library only"},
    {REFUSAL_REMOVED, removed, NULL},
    {REFUSAL_FORGOTTEN, forgotten, "library only"},
    {REFUSAL_FOREIGN, foreign, NULL},
    {REFUSAL_SUPERSEDED, superseded, NULL},
    {REFUSAL_OUTDATED, outdated, "restarts"},
    {REFUSAL_DIVERGED, diverged, "restarts"},
    {REFUSAL_DIVERGED_FOR_GOOD, diverged_for_good, "restarts"},
    {REFUSAL_ROTTEN, rotten, "restarts"},
};

#define ROW_COUNT (sizeof(ROWS) / sizeof(ROWS[0]))

/* ---- tests ---- */

static bool page_has_row(const char *status)
{
    char first[SENTENCE_BYTES + 32], last[32];
    size_t last_size = (size_t)snprintf(last, sizeof(last), "| %s |\n", status);
    const char *row, *words = strstr(error_text, strerror(EIO));

    if (words == NULL)
        (void)snprintf(first, sizeof(first), "\n| %s |", error_text);
    else /* the page has glibc's words for this error, and musl has others */
        (void)snprintf(first, sizeof(first), "\n| %.*sInput/output error%s |",
                       (int)(words - error_text), error_text, words + strlen(strerror(EIO)));
    row = strstr(page, first);
    return row != NULL && strncmp(strchr(row + 1, '\n') + 1 - last_size, last, last_size) == 0;
}

static void each_case_is_refused_as_the_page_says(void **state)
{
    unsigned missing = 0;

    for (const struct row *row = ROWS; row < ROWS + ROW_COUNT; row++) {
        bool is_library = row->status != NULL && strcmp(row->status, "library only") == 0;
        char number[16];
        const char *status = row->status != NULL ? row->status : number;
        int error;

        (void)set_up(state);
        error = row->bring_about();
        assert_int_equal(refusal->kind, row->kind);
        assert_int_equal(start_refusal_write(refusal,
                                             is_library ? REFUSAL_IN_LIBRARY : REFUSAL_IN_SERVER,
                                             error_text),
                         error);
        (void)snprintf(number, sizeof(number), "%d", exit_status(error));
        if (!page_has_row(status)) {
            printf("docs/reference/refusals.md lacks: | %s | FURTHER ADVICE | %s |\n", error_text,
                   status);
            missing++;
        }
        (void)tear_down(state);
    }
    assert_int_equal(missing, 0);
}

static void each_kind_has_a_case(void **)
{
    bool has_case[REFUSAL_KINDS] = {false};

    for (size_t i = 0; i < ROW_COUNT; i++)
        has_case[ROWS[i].kind] = true;
    for (int kind = REFUSAL_NONE + 1; kind < REFUSAL_KINDS; kind++)
        if (!has_case[kind])
            fail_msg("line %d of REFUSAL_TABLE needs a case in ROWS", kind);
}

static void each_row_of_the_page_has_a_case(void **)
{
    const char *end = strstr(page, OTHER_MESSAGES);
    size_t count = 0;

    assert_non_null(end);
    for (const char *at = page; (at = strstr(at + 1, "\n| ")) != NULL && at < end;)
        count += strncmp(at, "\n| message |", strlen("\n| message |")) != 0;
    assert_int_equal(count, ROW_COUNT);
}

static void a_remedy_has_the_words_of_its_program(void **)
{
    assert_int_equal(emptied(), DECREE_IDENTITY);
    (void)start_refusal_write(refusal, REFUSAL_IN_LIBRARY, error_text);
    assert_non_null(strstr(
        error_text,
        "run `decree member replace --data DIR n1` against the running members, and open this one "
        "with members.join or members.join_as; if no majority is left, run "
        "`decree_node_recover()` on"));
    (void)start_refusal_write(refusal, REFUSAL_IN_LOG, error_text);
    assert_non_null(strstr(
        error_text, "`CHANGE REPLACE n1` against the running members, and start this one again"));
    (void)start_refusal_write(refusal, REFUSAL_IN_GROUP, error_text);
    assert_non_null(strstr(error_text, "`decree_group_recover()`"));
}

/* A recovery gives the cluster a new id, which hides from the roster that it is a server's. */
static void the_stored_holder_counts_before_the_roster(void **)
{
    static struct member_metadata metadata;
    struct decree_value *bytes;

    roster_init(&metadata.roster, 3, (struct roster_quorums){0, 0});
    metadata.self = 1;
    metadata.roster.wire_id = metadata.roster.public_id = 7;
    assert_int_equal(metadata_holder(&metadata), HOLDER_PROGRAM);
    metadata.roster.public_id = 8;
    assert_int_equal(metadata_holder(&metadata), HOLDER_SERVER);
    metadata.roster.former = ROSTER_FORMER_UNKNOWN;
    assert_int_equal(metadata_holder(&metadata), HOLDER_PROGRAM);
    for (uint32_t i = 0; i < 3; i++)
        metadata.roster.members[i].public_id += 100;
    assert_int_equal(metadata_holder(&metadata), 0);
    metadata.roster.former = 0;
    metadata.holder = HOLDER_PROGRAM;
    bytes = metadata_encode(&metadata);
    metadata.holder = 0;
    assert_int_equal(metadata_decode(bytes, &metadata), 0);
    decree_value_unref(bytes);
    assert_int_equal(metadata_holder(&metadata), HOLDER_PROGRAM);
}

/* A wrong program that opens a directory of 0.6.0 must not lock the right one out. */
static void an_old_directory_gets_no_kind_of_program(void **)
{
    start_well();
    bed.settings.program = PROGRAM_LOG;
    start_well();
    bed.settings.program = PROGRAM_NODE;
    start_well();
}

static void data_are_printed_as_they_are(void **)
{
    refusal->folder = "/decree member add/{name}";
    (void)start_refuse(refusal, REFUSAL_CHANGED_MEANWHILE);
    (void)start_refusal_write(refusal, REFUSAL_IN_LIBRARY, error_text);
    assert_string_equal(error_text,
                        "another process has just changed /decree member add/{name}; try again");
}

static void long_data_are_cut(void **)
{
    static char path[4000];

    memset(path, 'p', sizeof(path) - 1);
    refusal->name = refusal->other = refusal->folder = refusal->detail = path;
    (void)start_refuse(refusal, REFUSAL_ETCD_WRITES_MISSING);
    (void)start_refusal_write(refusal, REFUSAL_IN_SERVER, error_text);
    assert_non_null(strstr(error_text, "--drop-unapplied-writes"));
    (void)start_refuse(refusal, REFUSAL_OTHER_NAME);
    (void)start_refusal_write(refusal, REFUSAL_IN_SERVER, error_text);
    assert_int_equal(strlen(error_text), SENTENCE_BYTES - 1);
}

/* A member with an unused folder on a failing disk must get an I/O error. It must not be told
 * that the folder belongs to another cluster, because after that exit status nobody would start
 * it again. */
static void a_failing_disk_does_not_hide_that_a_folder_is_unused(void **)
{
    int (*list)(struct fs *, const char *, int (*)(void *, const char *), void *) = bed.ops.list;

    (void)run_founders();
    make_unused("decree-0000000000000007", 68);
    bed.settings.join = true;
    bed.ops.list = fail_list;
    assert_int_equal(start(), DECREE_IO);
    bed.ops.list = list;
    start_well();
    assert_true(bed.run.plan.joins);
}

/* Leaves a journal whose checkpoint has replaced all records but one of the registers. */
static void cut_before_a_record_of_registers(void)
{
    struct decree_record records[] = {{.lsn = 1, .type = DECREE_RECORD_BOOT},
                                      {.lsn = 2, .type = DECREE_RECORD_FOREIGN}};

    start_well();
    records[1].pvalue.command.value = decree_value_copy("r", 1);
    assert_int_equal(disk_journal_append(bed.journal, records, 2, &failure), 0);
    decree_value_unref(records[1].pvalue.command.value);
    write_checkpoint("", 2);
}

static void a_cut_journal_without_records_of_the_log_is_refused(void **)
{
    bed.settings.can_change = false;
    cut_before_a_record_of_registers();
    assert_int_equal(start(), DECREE_CORRUPT);
    assert_int_equal(refusal->kind, REFUSAL_DAMAGED);
    assert_non_null(strstr(bed.run.failure.text, "records that the checkpoint needs are missing"));
}

static void with_peers_such_a_journal_is_repaired(void **)
{
    cut_before_a_record_of_registers();
    start_well();
    assert_int_not_equal(bed.run.plan.metadata.repair_incarnation, 0);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_case_is_refused_as_the_page_says),
        cmocka_unit_test(each_kind_has_a_case),
        cmocka_unit_test(each_row_of_the_page_has_a_case),
        cmocka_unit_test_setup_teardown(a_remedy_has_the_words_of_its_program, set_up, tear_down),
        cmocka_unit_test_setup_teardown(the_stored_holder_counts_before_the_roster, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(an_old_directory_gets_no_kind_of_program, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(data_are_printed_as_they_are, set_up, tear_down),
        cmocka_unit_test_setup_teardown(long_data_are_cut, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_failing_disk_does_not_hide_that_a_folder_is_unused,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_cut_journal_without_records_of_the_log_is_refused, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(with_peers_such_a_journal_is_repaired, set_up, tear_down),
    };
    FILE *file = argc == 2 ? fopen(argv[1], "r") : NULL;
    size_t size;

    if (file == NULL) {
        (void)fprintf(stderr, "usage: test_start_refusals docs/reference/refusals.md\n");
        return 1;
    }
    size = fread(page, 1, sizeof(page), file);
    (void)fclose(file);
    return size < sizeof(page) ? cmocka_run_group_tests(tests, NULL, NULL) : 1;
}
