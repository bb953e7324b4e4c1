/* SPDX-License-Identifier: MIT */
/* sim_process.c -- see sim_process.h. */
#include "sim_process.h"

#include <stdio.h>

#include "arithmetic.h"
#include "buffer_machine.h"
#include "checksum.h"
#include "housekeeping.h"
#include "shared_replay.h"
#include "start.h"

#define COMMAND_BYTES_MAX 3000u

static const struct sharing_limits limits = {.log = {.entry_bytes = 2000,
                                                     .batch_bytes = 8000,
                                                     .spill_bytes = 30000,
                                                     .backlog_bytes = 60000,
                                                     .backlogs_bytes = 150000},
                                             .links = {.heartbeat_ns = ELECTION_NS / 10,
                                                       .election_ns = ELECTION_NS,
                                                       .small_bytes = 1000,
                                                       .window_bytes = 4000,
                                                       .queue_bytes = 100000,
                                                       .inbox_bytes = 100000},
                                             .own = {.idle_ns = 60000 * MS,
                                                     .second_ns = 100 * MS,
                                                     .hold_ns = 1000 * MS,
                                                     .checkpoint_bytes = CUT_BYTES,
                                                     .weight = 1,
                                                     .tail_bytes = 4096,
                                                     .fill_bytes = 4096,
                                                     .fetch_slots = 16},
                                             .segment_bytes = 32768,
                                             .write_records = 4,
                                             .waking_places = 2};
static const struct disk_journal_options small_files = {.segment_bytes = 16384,
                                                        .value_bytes_max = 1};
static const struct disk_journal_options own_files = {
    .segment_bytes = 16384, .value_bytes_max = 1, .spares_syncs = true};

static void wake_within(uint64_t *due_ns, uint64_t delay_ns)
{
    *due_ns = min_u64(*due_ns, world.now_ns + prng_below(&world.prng, delay_ns));
}

/* ---- the executors ---- */

static void lock(struct sharing *sharing)
{
    EXPECT(!((struct sim_process *)sharing)->is_locked);
    ((struct sim_process *)sharing)->is_locked = true;
}

static void unlock(struct sharing *sharing)
{
    EXPECT(((struct sim_process *)sharing)->is_locked);
    ((struct sim_process *)sharing)->is_locked = false;
}

static uint64_t now(struct sharing *)
{
    return world.now_ns;
}

static void wake_centre(struct sharing *sharing)
{
    wake_within(&((struct sim_process *)sharing)->centre_ns, MS);
}

static void wake_group(struct sharing *, struct group *group)
{
    wake_within(&((struct sim_group *)group)->turn_ns, MS);
}

static void wake_disk(struct sharing *, struct group_journal *journal)
{
    wake_within(&list_owner(journal, struct sim_group, journal)->disk_ns, 20 * MS);
}

static void wake_housekeeping(struct sharing *sharing)
{
    wake_within(&((struct sim_process *)sharing)->housekeeping_ns, 20 * MS);
}

static void on_trouble(struct sharing *sharing)
{
    (void)sharing; /* nothing to do: process_work() checks for trouble itself */
}

static void driver_needs_no_lock(struct journal_driver *) {}

static uint64_t driver_now(struct journal_driver *)
{
    return world.now_ns;
}

static void driver_wake(struct journal_driver *driver, enum worker worker)
{
    struct sim_process *process = list_owner(driver, struct sim_process, driver);

    wake_within(worker == WORKER_OWNER ? &process->centre_ns : &process->writer_ns, 5 * MS);
}

static void flush_nothing(struct transport *) {}

/* ---- the machine ---- */

static void *tally_apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct sim_group *member = context;
    struct history *history = &world.histories[member->index][member->life];
    struct tally *tally = &member->tally;

    EXPECT(tally->count <= history->count && tally->count < COMMANDS_MAX);
    tally->hash = checksum(data, size, tally->hash + slot);
    if (tally->count == history->count)
        history->hashes[history->count++] = tally->hash;
    EXPECT(history->hashes[tally->count++] == tally->hash);
    return NULL;
}

static int tally_save(void *context, void **ret_data, size_t *ret_size)
{
    *ret_size = sizeof(struct tally);
    EXPECT((*ret_data = malloc(*ret_size)) != NULL);
    memcpy(*ret_data, &((struct sim_group *)context)->tally, *ret_size);
    return 0;
}

static int tally_load(void *context, const void *data, size_t size)
{
    EXPECT(size == sizeof(struct tally));
    memcpy(&((struct sim_group *)context)->tally, data, size);
    return 0;
}

static struct decree_machine tally_machine(struct sim_group *member)
{
    member->machine = (struct decree_machine){
        .context = member, .apply = tally_apply, .save = tally_save, .load = tally_load};
    return buffer_machine_streamed(&member->machine);
}

/* ---- the start of a group ---- */

struct opening {
    struct start start;
    struct cluster_spec cluster;
    struct sim_group *member;
    struct disk_journal *disk;
    bool is_repaired;
};

static decree_node_id member_id(const struct sim_group *member)
{
    return (decree_node_id)(member->process - world.processes) + 1;
}

static void *take_zeros(size_t size)
{
    return calloc(1, size);
}

static void give_zeros(void *memory, size_t)
{
    free(memory);
}

static void trim_nothing(void *memory, size_t size)
{
    (void)memory, (void)size;
}

/* Opens a group's engine. The engine is given the allocator `pages`. With that, the log's ring
 * buffer begins small, and a sleeping group frees its tables. */
static int open_engine(void *context)
{
    static const struct pages pages = {take_zeros, give_zeros, trim_nothing};
    static const decree_node_id ids[PROCESSES] = {1, 2, 3};
    struct opening *opening = context;
    struct sim_group *member = opening->member;
    struct roster_contact contact;
    struct engine_members_config members = {.metadata = &opening->start.plan.metadata,
                                            .contact = &contact,
                                            .folder = disk_journal_folder_id(opening->disk),
                                            .numbers = engine_numbers_draw(prng_next(&world.prng)),
                                            .machine_slot = opening->start.machine_slot,
                                            .founds_by_quorum = true,
                                            .compares = true};
    struct engine_config config = {.core = {.self = member_id(member),
                                            .members = ids,
                                            .member_count = PROCESSES,
                                            .proposals_max = 64,
                                            .log_slots_max = 128,
                                            .reads_max = 16,
                                            .message_bytes_max = 4096,
                                            .value_bytes_max = 4096,
                                            .heartbeat_every_ns = limits.links.heartbeat_ns,
                                            .suspect_after_ns = ELECTION_NS,
                                            .seed = prng_next(&world.prng)},
                                   .members = &members,
                                   .pages = &pages,
                                   .machine = tally_machine(member)};

    cluster_member_contact(&opening->cluster.members[member_id(member) - 1], &contact);
    return engine_open(&member->engine, &config);
}

static int salvage(void *context, const struct decree_record *record)
{
    return engine_salvage(((struct opening *)context)->member->engine, record);
}

static int load(void *context, const uint8_t *data, size_t size, uint64_t)
{
    return engine_load(((struct opening *)context)->member->engine, data, size);
}

static int restore(void *context, const struct decree_record *record)
{
    return engine_restore(((struct opening *)context)->member->engine, record);
}

static void on_event(void *context, enum start_event event, uint64_t)
{
    if (event == START_SALVAGED)
        ((struct opening *)context)->is_repaired = true;
}

static bool keep_life(struct group *group, uint64_t life)
{
    struct sim_group *member = (struct sim_group *)group;
    struct store_error error;

    if (group_folder_keep_life(&member->process->folders, member->name, life, &error) != 0)
        return false;
    member->life = life;
    return true;
}

static bool member_read(struct sim_group *member, struct opening *opening)
{
    static const struct start_port port = {NULL,    open_engine, salvage, load,
                                           restore, on_event,    NULL};
    struct sim_process *process = member->process;
    char error_text[SENTENCE_BYTES];
    struct store_error error;
    bool exists;

    if (group_folder_find(&process->folders, member->name, &exists, &member->life, &error) != 0 ||
        (!exists && !keep_life(&member->group, member->life)))
        return false;
    EXPECT(member->life < LIVES && (exists || member->promised == 0 || member->may_be_gone));
    member->promised = exists ? member->promised : 0;
    member->may_be_gone = false;
    EXPECT(cluster_spec_parse(&opening->cluster, "n1,n2,n3", true, error_text) == 0);
    opening->start = (struct start){.settings = {.cluster = &opening->cluster,
                                                 .self = member_id(member),
                                                 .name = process->name,
                                                 .token = "token",
                                                 .folder = member->path,
                                                 .quorums = {2, 2},
                                                 .can_change = true},
                                    .files = own_files,
                                    .port = &port,
                                    .context = opening,
                                    .can_load = true,
                                    .disk = &opening->disk,
                                    .engine = &member->engine};
    opening->start.files.fs = &member->fs.fs;
    return start_find(&opening->start) == 0 && start_read(&opening->start) == 0;
}

static void member_run(struct sim_group *member, struct disk_journal *disk)
{
    struct journal_thread_options options = {.sink = *engine_journal_sink(member->engine)};
    struct route_wish wishes[PROCESSES];
    uint32_t count = 0;

    for (decree_node_id id = 1; id <= PROCESSES; id++)
        if (id != member_id(member))
            wishes[count++] = (struct route_wish){id, world.processes[id - 1].name, "", 0, false};
    EXPECT(group_enter(&member->group, member->engine, &member->journal, member_id(member),
                       member->life) == 0);
    group_journal_start(&member->journal, &member->process->sharing, &member->group, &member->fs,
                        disk, &options);
    member->has_journal = true;
    engine_set_now(member->engine, world.now_ns);
    engine_start(member->engine, &member->journal.driver.port, &member->group.transport);
    EXPECT(group_route(&member->group, wishes, count) == 0);
    member->turn_ns = member->disk_ns = world.now_ns;
}

/* This also checks that the member still has every record that it has reported as durable. The
 * only excuse is a damaged or wiped disk, and the member must then know that it needs a repair. */
void process_open_group(struct sim_group *member)
{
    static struct opening opening;
    struct sim_process *process = member->process;

    opening = (struct opening){.member = member};
    member->tally = (struct tally){0, 0};
    member->wishes = 0;
    member->group = (struct group){.sharing = &process->sharing,
                                   .name = member->name,
                                   .keep_life = keep_life,
                                   .local.key.hash = shared_links_key(member->name)};
    parked_fs_init(&member->fs, process->folders.fs, &process->open_files);
    if (!member_read(member, &opening)) {
        engine_close(member->engine);
        member->engine = NULL;
        disk_journal_close(opening.disk);
        return;
    }
    EXPECT(opening.is_repaired ? process->was_damaged || process->was_wiped
                               : disk_journal_synced_lsn(opening.disk) >= member->promised);
    world.repairs += opening.is_repaired;
    member->promised = 0;
    member_run(member, opening.disk);
}

void process_close_group(struct sim_group *member)
{
    group_leave(&member->group);
    engine_close(member->engine);
    member->engine = NULL;
    lock(&member->process->sharing);
    group_journal_close(&member->journal);
    unlock(&member->process->sharing);
}

void process_remove_group(struct sim_group *member)
{
    struct store_error error;

    member->may_be_gone = true;
    (void)group_folder_remove(&member->process->folders, member->name, &error);
}

/* ---- the process ---- */

void process_init(struct sim_process *process, unsigned index)
{
    static const struct transport_ops ops = {.send = world_send, .flush = flush_nothing};

    EXPECT(disk_new(&process->disk, prng_next(&world.prng)) == 0);
    (void)snprintf(process->name, sizeof(process->name), "n%u", index % PROCESSES + 1);
    process->folders = (struct group_folders){disk_fs(process->disk), "/data", NULL, NULL};
    process->transport.ops = &ops;
    for (unsigned i = 0; i < GROUPS; i++) {
        struct sim_group *member = &process->groups[i];

        member->process = process;
        member->index = i;
        (void)snprintf(member->name, sizeof(member->name), "G/%u", i);
        group_folder_path(&process->folders, member->name, member->path);
    }
}

void process_start(struct sim_process *process)
{
    static const struct sharing_executor executor = {
        lock, unlock, now, wake_centre, wake_group, wake_disk, wake_housekeeping, on_trouble};
    static const struct journal_executor writer = {driver_needs_no_lock, driver_needs_no_lock,
                                                   driver_now, driver_wake};
    struct replay_options replay = {&process->folders, process->name, "token", small_files,
                                    own_files,         NULL,          NULL};
    struct journal_thread_options options = {.sink = sharing_journal_sink(&process->sharing)};
    struct disk_journal *disk = NULL;
    struct store_error error;

    process->sharing = (struct sharing){.executor = &executor, .limits = limits};
    sharing_init(&process->sharing, process->name, prng_next(&world.prng) | 1);
    if (shared_replay(&replay, &disk, &error) != 0 ||
        housekeeping_start(&process->sharing, &process->folders, &error) != 0) {
        disk_journal_close(disk);
        disk_restart(process->disk);
        return;
    }
    sharing_begin_log(&process->sharing, disk_journal_synced_lsn(disk));
    for (unsigned i = 0; i < PROCESSES; i++)
        EXPECT(shared_links_keep(&process->sharing.links, world.processes[i].name,
                                 &(struct process_address){.port = 0}) == 0);
    memset(&process->driver, 0, sizeof(process->driver));
    driver_init(&process->driver, &writer, disk, &options, &limits.own);
    process->driver.ops.flush = NULL;
    process->sharing.journal = &process->driver.port;
    process->centre_ns = process->writer_ns = process->housekeeping_ns = world.now_ns;
    process->is_up = true;
}

void process_end(struct sim_process *process, bool loses_power)
{
    disk_stop(process->disk);
    for (struct sim_group *member = process->groups; member < process->groups + GROUPS; member++) {
        if (member->engine != NULL)
            process_close_group(member);
        if (member->has_journal && member->journal.state < GROUP_JOURNAL_LEAVING) {
            driver_release(&member->journal.driver);
            disk_journal_close(member->journal.driver.jobs.disk);
        }
        member->has_journal = false;
    }
    driver_release(&process->driver);
    disk_journal_close(process->driver.jobs.disk);
    sharing_release(&process->sharing);
    process->is_up = false;
    (loses_power ? disk_crash : disk_restart)(process->disk);
}

void process_wipe(struct sim_process *process)
{
    disk_wipe(process->disk);
    process->was_wiped = true;
    for (unsigned i = 0; i < GROUPS; i++)
        process->groups[i].promised = 0;
}

/* ---- work ---- */

void process_propose(struct sim_group *member, unsigned count)
{
    member->wishes += count;
    member->group.is_stirred = true;
    wake_within(&member->turn_ns, MS);
}

static void on_done(void *argument, int error, decree_slot slot, void *result)
{
    (void)slot, (void)result;
    ((struct sim_group *)argument)->done += error == 0;
}

static void member_propose_one(struct sim_group *member)
{
    uint8_t bytes[COMMAND_BYTES_MAX] = {0};
    uint64_t most = prng_chance(&world.prng, 100000) ? COMMAND_BYTES_MAX : 300;
    uint64_t size = world.are_commands_large ? COMMAND_BYTES_MAX
                                             : 8 + prng_below(&world.prng, most - 8);
    struct decree_value *value;
    struct writer writer;

    writer_init(&writer, bytes, sizeof(bytes));
    write_u64(&writer, prng_next(&world.prng));
    value = decree_value_copy(bytes, (uint32_t)size);
    EXPECT(value != NULL);
    (void)engine_propose(member->engine, value, on_done, member);
    decree_value_unref(value);
}

static void member_turn(struct sim_group *member)
{
    uint64_t due_ns;

    member->turn_ns = NEVER;
    if (group_begin_turn(&member->group, world.now_ns)) {
        for (; member->wishes > 0; member->wishes--)
            member_propose_one(member);
        (void)engine_turn(member->engine);
    }
    member->promised = member->journal.reported;
    if (engine_fate(member->engine) != ENGINE_FATE_NONE) {
        member->is_emptied = engine_fate(member->engine) != ENGINE_FATE_OUTDATED;
        EXPECT(member->process->was_wiped);
        process_close_group(member);
        return;
    }
    due_ns = group_end_turn(&member->group, world.now_ns, false);
    member->turn_ns = min_u64(member->turn_ns, due_ns);
}

/* Does only one job of the group's journal, so that a crash can come between any two jobs. */
static void member_work_on_disk(struct sim_group *member)
{
    uint64_t due_ns;

    member->disk_ns = NEVER;
    lock(&member->process->sharing);
    due_ns = group_journal_work(&member->journal, 1);
    unlock(&member->process->sharing);
    member->disk_ns = min_u64(member->disk_ns, max_u64(due_ns, world.now_ns + MS));
    member->has_journal = member->journal.state != GROUP_JOURNAL_GONE;
}

static void process_write(struct sim_process *process)
{
    struct journal_schedule *schedule = &process->driver.schedule;

    process->writer_ns = NEVER;
    for (enum worker worker = WORKER_WRITER; worker < WORKERS_END; worker++) {
        if (schedule_next(schedule, worker, world.now_ns) == NULL) {
            process->writer_ns = min_u64(process->writer_ns,
                                         schedule->workers[worker].asleep_until_ns);
            continue;
        }
        (void)driver_work(&process->driver, worker);
        wake_within(&process->writer_ns, 5 * MS);
    }
}

static void process_turn_centre(struct sim_process *process)
{
    struct shared_links *links = &process->sharing.links;

    process->centre_ns = NEVER;
    (void)driver_poll(&process->driver);
    if (world.now_ns >= links->tick_ns)
        sharing_tick(&process->sharing, world.now_ns);
    for (uint32_t i = 0; i < links->neighbour_count; i++) {
        links->neighbours[i]->is_linked = true;
        links->neighbours[i]->link_bytes = 0;
    }
    sharing_flush_links(&process->sharing, &process->transport);
    sharing_flush_journal(&process->sharing);
    for (uint32_t i = 0; i < links->neighbour_count; i++)
        if (links->neighbours[i]->flow_count > 0)
            wake_centre(&process->sharing);
    process->centre_ns = min_u64(process->centre_ns, links->tick_ns);
}

static void process_run_housekeeping(struct sim_process *process)
{
    lock(&process->sharing);
    process->housekeeping_ns = housekeeping_work(&process->sharing, &process->folders);
    unlock(&process->sharing);
}

uint64_t process_work(struct sim_process *process)
{
    uint64_t due_ns;

    if (process->is_up &&
        (process->sharing.failure.code != 0 || process->driver.schedule.failure.code != 0))
        process_end(process, prng_chance(&world.prng, 500000));
    if (!process->is_up)
        return NEVER;
    if (process->writer_ns <= world.now_ns)
        process_write(process);
    if (process->housekeeping_ns <= world.now_ns)
        process_run_housekeeping(process);
    if (process->centre_ns <= world.now_ns)
        process_turn_centre(process);
    for (struct sim_group *member = process->groups; member < process->groups + GROUPS; member++) {
        if (member->engine != NULL && member->turn_ns <= world.now_ns)
            member_turn(member);
        if (member->has_journal && max_u64(member->disk_ns, member->slow_until_ns) <= world.now_ns)
            member_work_on_disk(member);
    }
    due_ns = min_u64(min_u64(process->centre_ns, process->writer_ns), process->housekeeping_ns);
    for (struct sim_group *member = process->groups; member < process->groups + GROUPS; member++) {
        if (member->engine != NULL)
            due_ns = min_u64(due_ns, member->turn_ns);
        if (member->has_journal)
            due_ns = min_u64(due_ns, max_u64(member->disk_ns, member->slow_until_ns));
    }
    return due_ns;
}
