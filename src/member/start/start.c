/* SPDX-License-Identifier: MIT */
/* start.c -- starts a member; see start.h. The power may fail between any two steps. */
#include "start.h"

#include <stdlib.h>

#include "aside.h"
#include "engine_annex.h"
#include "engine_machine.h"
#include "members_file.h"
#include "salvage.h"

/* Turns the error of a file operation into a refusal of the start, and returns 0 if `error` is
 * 0. The call that failed must have described its error in start->failure. */
static int check_file(struct start *start, int error)
{
    start->failure.code = error;
    return error == 0 ? 0 : start_refuse_file(&start->plan.refusal, &start->failure);
}

static int refuse_for(struct start *start, enum refusal_kind kind, int cause)
{
    start->plan.refusal.cause = cause;
    start->plan.refusal.detail = decree_error_text(cause);
    return start_refuse(&start->plan.refusal, kind);
}

static int check_records(void *context)
{
    const struct start *start = context;

    if (*start->engine == NULL)
        return 0;
    if (engine_lacks_records(*start->engine))
        return DECREE_CORRUPT;
    return start->files.check == NULL ? 0 : start->files.check(start->files.check_context);
}

static int open_disk(struct start *start, const char *token, const char *name, decree_node_id id)
{
    struct disk_journal_options options = start->files;

    options.directory = start->settings.folder;
    options.cluster_token = token;
    options.member_name = name;
    options.member_id = id;
    options.check = check_records;
    options.check_context = start;
    return disk_journal_open(start->disk, &options, &start->failure);
}

static void close_disk(struct start *start)
{
    disk_journal_close(*start->disk);
    *start->disk = NULL;
}

/* Opens and locks the data directory. That also compares the plan's token, name and id with those
 * that the directory has stored. */
static int lock_disk(struct start *start)
{
    struct start_plan *plan = &start->plan;
    int error = check_file(start, open_disk(start, plan->token, start->settings.name, plan->id));

    if (error == DECREE_IDENTITY)
        return start_refuse(&plan->refusal, REFUSAL_OTHER_SETTINGS);
    if (error == DECREE_CORRUPT && start->settings.can_change)
        return start_refuse(&plan->refusal, REFUSAL_OWNER_UNKNOWN);
    return error;
}

/* ---- gathering facts about the data directory ---- */

int start_read_metadata(struct fs *fs, const char *folder, struct member_metadata *metadata,
                        struct store_error *ret_error)
{
    struct decree_value *contents;
    int error = members_file_read(fs, folder, &contents, ret_error);

    if (error != 0)
        return error;
    if (contents == NULL)
        return store_error_set(ret_error, DECREE_NOT_FOUND, 0, "%s has no standing", folder);
    error = metadata_decode(contents, metadata);
    decree_value_unref(contents);
    if (error == 0)
        return 0;
    return store_error_set(ret_error, error, 0, "%s/members is %s", folder,
                           error == DECREE_VERSION ? "from a later release" : "damaged");
}

enum holder start_read_holder(struct fs *fs, const char *folder)
{
    struct member_metadata *metadata = calloc(1, sizeof(*metadata));
    struct store_error ignored;
    enum holder holder = 0;

    if (metadata != nullptr && start_read_metadata(fs, folder, metadata, &ignored) == 0)
        holder = metadata_holder(metadata);
    free(metadata);
    return holder;
}

static int find_metadata(struct start *start)
{
    struct start_facts *facts = &start->facts;

    facts->metadata_error.code = start_read_metadata(start->files.fs, start->settings.folder,
                                                     &facts->metadata, &facts->metadata_error);
    return facts->metadata_error.code;
}

static int stop_at_record(void *context, const struct decree_record *record)
{
    (void)context, (void)record;
    return DECREE_FULL;
}

/* Finds out whether the journal in the data directory has any records, and sets facts.is_unused.
 * A disk error refuses the start. Otherwise the directory would count as used, and would be
 * mistaken for that of a founder from a release without rosters. */
static int find_use(struct start *start)
{
    const struct identity *identity = &start->facts.identity;
    int error = open_disk(start, identity->cluster_token, identity->member_name,
                          identity->member_id);

    if (error == 0)
        error = disk_journal_recover(*start->disk, stop_at_record, NULL, &start->failure);
    close_disk(start);
    start->facts.is_unused = error == 0;
    if (error == DECREE_IO || error == DECREE_NOMEM || error == DECREE_LOCKED)
        return check_file(start, error);
    return 0;
}

static int find_files(struct start *start)
{
    struct start_facts *facts = &start->facts;
    int error = find_metadata(start);

    if (error == DECREE_INVALID) /* The directory's path is too long to add a file name. */
        return 0;
    facts->identity_error.code = identity_read(start->files.fs, start->settings.folder,
                                               &facts->identity, &facts->identity_error);
    if (error != DECREE_NOT_FOUND || facts->identity_error.code != 0 ||
        facts->identity.version != IDENTITY_VERSION || start->settings.force_new_cluster)
        return 0;
    return find_use(start);
}

static int find_aside(struct start *start)
{
    struct directory directory = {start->files.fs, start->settings.folder, &start->failure};
    struct aside_list list = {.count = 0};
    int error = aside_find(&directory, &list);

    start->facts.has_aside = list.count > 0;
    free(list.files);
    return check_file(start, error);
}

/* ---- the steps of the plan; each ends with the next decision ---- */

static int decide(struct start *start)
{
    return start_decide(&start->settings, &start->facts, &start->plan);
}

static int erase_folder(struct start *start)
{
    int error = disk_journal_erase(start->files.fs, start->settings.folder, &start->failure);

    start->facts.identity_error.code = DECREE_NOT_FOUND;
    return error != 0 ? check_file(start, error) : decide(start);
}

static int ask_peers(struct start *start)
{
    bool tries_again = start->settings.join && start->settings.cluster->count > 1;
    unsigned attempt = 0;
    int error = 0;

    start->facts.peers.are_asked = true;
    while (start->port->ask(start->context, &start->facts.peers, attempt++)) {
        error = decide(start);
        if (error == 0 || !tries_again)
            break;
    }
    return error;
}

/* Locks the data directory. Another process may have used it until then, so the file "members"
 * (member_metadata.h) is read again. */
static int lock_folder(struct start *start)
{
    struct start_facts *facts = &start->facts;
    bool had_metadata = facts->metadata_error.code == 0;
    int error = lock_disk(start);

    facts->is_locked = error == 0;
    if (error != 0 || !start->settings.can_change)
        return error != 0 ? error : decide(start);
    facts->is_made = disk_journal_is_new(*start->disk);
    if (find_metadata(start) == DECREE_CORRUPT)
        error = find_aside(start);
    if (error == 0)
        error = decide(start);
    if (error == 0 &&
        (had_metadata != (facts->metadata_error.code == 0) || start->plan.is_new != facts->is_made))
        return start_refuse(&start->plan.refusal, REFUSAL_CHANGED_MEANWHILE);
    return error;
}

int start_find(struct start *start)
{
    int error = start->settings.can_change && start->settings.folder != NULL ? find_files(start)
                                                                             : 0;

    if (error == 0)
        error = decide(start);
    if (error == 0 && start->plan.step == START_ERASE)
        error = erase_folder(start);
    if (error == 0 && start->plan.step == START_ASK)
        error = ask_peers(start);
    if (error == 0 && start->plan.step == START_LOCK)
        error = lock_folder(start);
    return error;
}

/* ---- reading ---- */

static int read_salvaged(struct start *start)
{
    struct salvage_summary summary;
    int error = salvage_read(*start->disk, start->port->salvage, start->context, &summary,
                             &start->failure);

    if (check_file(start, error) != 0)
        return start_refuse(&start->plan.refusal, REFUSAL_SALVAGE_FAILED);
    engine_salvage_end(*start->engine, summary.last_slot);
    start->port->on_event(start->context, START_SALVAGED, summary.records);
    return 0;
}

static int load_some(void *context, const uint8_t *data, size_t size, uint64_t bytes)
{
    struct start *start = context;

    start->load_error = start->port->load(start->context, data, size, bytes);
    return start->load_error;
}

/* Loads the checkpoint, which replaces the beginning of the journal. */
static int load_checkpoint(struct start *start)
{
    uint64_t bytes;
    int error = disk_journal_load_checkpoint(*start->disk, load_some, start, &bytes,
                                             &start->failure);

    if (start->load_error != 0 && !start->can_load)
        return refuse_for(start, REFUSAL_CANNOT_LOAD, error);
    if (error != 0 || bytes == 0)
        return check_file(start, error);
    error = engine_load_end(*start->engine);
    if (error != 0)
        return refuse_for(start, REFUSAL_CHECKPOINT_UNUSABLE, error);
    start->port->on_event(start->context, START_LOADED, bytes);
    return 0;
}

/* If a state machine that keeps its state on disk has failed, this returns the machine's error,
 * because that failure is the cause of any later error. Otherwise it returns `error`. */
static int check_machine(struct start *start, int error)
{
    int own = start_refuse_machine(&start->plan.refusal, engine_machine_trouble(*start->engine));

    return own != 0 ? own : error;
}

static int replay(struct start *start)
{
    int error = start->port->open_engine(start->context);

    if (error != 0)
        return refuse_for(start, REFUSAL_NO_ENGINE, error);
    engine_give_answers(*start->engine, start->answers);
    start->answers = NULL;
    if (*start->disk == NULL)
        return 0;
    start->failure.text[0] = '\0';
    error = check_machine(start, 0);
    if (error == 0 && start->plan.metadata.repair_incarnation != 0)
        error = read_salvaged(start);
    if (error == 0)
        error = load_checkpoint(start);
    if (error == 0)
        error = check_file(start, disk_journal_recover(*start->disk, start->port->restore,
                                                       start->context, &start->failure));
    if (error == 0)
        start->port->on_event(start->context, START_REPLAYED, 0);
    return check_machine(start, error);
}

/* ---- writing ---- */

/* Writes the file "members", and drops the reference to its contents. */
static int keep_members(struct start *start, const struct journal_members *members)
{
    int error = *start->disk == NULL ? 0
                                     : members_file_write(*start->disk, members, &start->failure);

    if (error == 0 && start->port->on_kept != NULL)
        start->port->on_kept(start->context, members->contents);
    decree_value_unref(members->contents);
    return check_file(start, error);
}

/* Writes the plan's metadata to the file "members". If this start asks for a recovery, that request
 * is not stored yet, because the recovery may turn out to be impossible. As long as no recovery is
 * stored, the peers can still repair the member. */
static int keep_metadata(struct start *start)
{
    struct member_metadata *metadata = &start->plan.metadata;
    struct journal_members members = {.binding = true};
    bool is_recovering = metadata->recovering;

    metadata->recovering = start->plan.was_recovering;
    members.contents = metadata_encode(metadata);
    metadata->recovering = is_recovering;
    return members.contents == NULL ? refuse_for(start, REFUSAL_FAILED, DECREE_NOMEM)
                                    : keep_members(start, &members);
}

/* Moves the journal and checkpoints of a diverged member aside, and then records in the metadata
 * that this is done. With that order, a start that is interrupted repeats the move. */
static int set_all_aside(struct start *start)
{
    int error;

    start->port->on_event(start->context, START_SETS_ALL_ASIDE, 0);
    error = check_file(start, salvage_set_all_aside(*start->disk, &start->failure));
    start->plan.metadata.diverged = METADATA_FILES_ASIDE;
    if (error == 0)
        error = keep_metadata(start);
    close_disk(start);
    return error != 0 ? error : lock_disk(start);
}

/* Moves the damaged files aside, and reads the rest again. Before the move, it notes durably in the
 * file "members" (the metadata) that records were lost, because the directory looks intact
 * afterwards. But if that file is itself damaged, nothing is written: the present metadata is only
 * a guess, which a later, ordinary start must not find. */
static int set_damage_aside(struct start *start)
{
    int error = start_decide_repair(&start->plan, engine_roster(*start->engine),
                                    start->failure.text);

    if (error != 0)
        return error;
    start->port->on_event(start->context, START_SETS_DAMAGE_ASIDE, 0);
    if (!start->plan.is_lost)
        error = keep_metadata(start);
    if (error == 0)
        error = check_file(start, salvage_set_aside(*start->disk, &start->failure));
    if (error != 0)
        return error;
    start->machine_slot = engine_machine_slot(*start->engine);
    start->answers = engine_take_answers(*start->engine);
    engine_close(*start->engine);
    *start->engine = NULL;
    close_disk(start);
    error = lock_disk(start);
    if (error == 0)
        error = replay(start);
    answers_free(start->answers);
    return error;
}

static int prepare_engine(struct start *start)
{
    struct journal_members members;
    int error = start_decide_run(&start->plan, engine_roster(*start->engine));

    if (error != 0)
        return error;
    if (engine_lacks_state(*start->engine) && engine_roster(*start->engine)->count == 1) {
        start->plan.refusal.numbers[0] = engine_machine_trouble(*start->engine)->slot;
        return start_refuse(&start->plan.refusal, REFUSAL_MACHINE_BEHIND);
    }
    error = engine_prepare(*start->engine, &members);
    if (error != 0)
        return check_machine(
            start, refuse_for(start, error == DECREE_CORRUPT ? REFUSAL_TOO_LITTLE : REFUSAL_FAILED,
                              error));
    return members.contents == NULL ? 0 : keep_members(start, &members);
}

int start_read(struct start *start)
{
    int error = start->plan.sets_aside ? set_all_aside(start) : 0;

    if (error != 0)
        return error;
    error = replay(start);
    if (!start->settings.can_change)
        return error;
    if (start->plan.refusal.kind == REFUSAL_DAMAGED && start->load_error == 0)
        error = set_damage_aside(start);
    return error != 0 ? error : prepare_engine(start);
}
