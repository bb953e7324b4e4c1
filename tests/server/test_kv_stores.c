/* SPDX-License-Identifier: MIT */
/* test_kv_stores.c -- one member loads the state that another has saved, while its old store has
 * readers: a hash, a snapshot, an image, watches. Each reader continues as if nothing had
 * happened, or ends with a reason. */
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#include "host_store.h"
#include "image.h"
#include "kv_digest.h"
#include "kv_repair.h"
#include "rpc.pb-c.h"
#include "watch_hub.h"
#include "watch_lag.h"

#define PORTION 10000u
#define PROGRESS_MS 60000u
#define EVENTS_MAX 64u
#define KEYS_OF_LARGE 10000u

struct member {
    struct member_memory memory;
    struct host_store store;
    struct decree_machine machine;
    decree_slot slot;
};

struct fixture {
    char directory[64];
    struct member ahead, behind; /* `behind` loads the state of `ahead` */
    struct tasks tasks;
    uint64_t now_ms;
    struct watch_hub *hub; /* serves the watches of `behind` */
    struct watch_stream stream;
    int64_t seen[EVENTS_MAX]; /* revisions of the first events */
    size_t seen_count;
    int64_t compact_revision; /* of the watch that was cancelled; 0: none was */
    size_t room;              /* the stream takes this many responses, and is then full */
    unsigned notified;        /* a bit for each watch that got a response without events */
};

struct bytes {
    uint8_t *data;
    size_t size;
};

/* ---- members ---- */

static void open_member(struct member *member, const char *directory)
{
    const struct memory_limit limit = {.bytes = UINT64_C(8) << 30,
                                       .source = MEMORY_OPTION,
                                       .data_bytes = UINT64_MAX,
                                       .address_bytes = UINT64_MAX};

    memset(member, 0, sizeof(*member));
    assert_int_equal(member_memory_init(&member->memory, &limit, 0, directory, NULL), 0);
    assert_int_equal(host_store_init(&member->store, directory, &member->memory, HOST_STORE_SERVES),
                     0);
    member->machine = kv_backend_machine(&member->store.backend);
}

static const struct kv *kv_of(struct member *member)
{
    return member->store.backend.base.ops->kv(&member->store.backend.base);
}

static void apply(struct member *member, const struct command *command)
{
    uint8_t data[512];
    const struct kv_result *result;

    assert_true(command_size(command) <= sizeof(data));
    command_encode(command, data, command_size(command));
    result = member->machine.apply(member->machine.context, ++member->slot, data,
                                   (uint32_t)command_size(command));
    assert_int_equal(result->error, KV_OK);
}

static void put(struct member *member, unsigned number)
{
    char key[32];
    struct command command = {.op = COMMAND_PUT};

    snprintf(key, sizeof(key), "key/%u", number);
    command.u.put = (struct command_put){.key = {(const uint8_t *)key, strlen(key)},
                                         .value = {(const uint8_t *)"v", 1},
                                         .prev_kv = true};
    apply(member, &command);
}

static void compact(struct member *member, int64_t revision)
{
    const struct command command = {.op = COMMAND_COMPACT, .u.compact = (uint64_t)revision};

    apply(member, &command);
}

static uint64_t hash_of(struct member *member)
{
    uint64_t hash = 0;

    assert_int_equal(kv_hash(kv_of(member), 0, &hash), KV_OK);
    return hash;
}

static struct bytes save(struct member *member)
{
    void *writer = member->machine.save_begin(member->machine.context);
    struct bytes bytes = {0};
    int more = 1;

    assert_non_null(writer);
    while (more == 1) {
        size_t got;

        bytes.data = realloc(bytes.data, bytes.size + PORTION);
        assert_non_null(bytes.data);
        more = member->machine.save_next(member->machine.context, writer, bytes.data + bytes.size,
                                         PORTION, &got);
        bytes.size += got;
    }
    assert_int_equal(more, 0);
    member->machine.save_end(member->machine.context, writer);
    return bytes;
}

static int load(struct member *member, const struct bytes *bytes, bool accept)
{
    void *loader = member->machine.load_begin(member->machine.context);
    int error = 0;

    assert_non_null(loader);
    for (size_t at = 0; at < bytes->size && error == 0; at += PORTION)
        error = member->machine.load_next(member->machine.context, loader, bytes->data + at,
                                          bytes->size - at < PORTION ? bytes->size - at : PORTION);
    return member->machine.load_end(member->machine.context, loader, accept);
}

static void copy_state(struct fixture *fixture)
{
    struct bytes bytes = save(&fixture->ahead);

    assert_int_equal(load(&fixture->behind, &bytes, true), 0);
    free(bytes.data);
}

static int setup(void **state)
{
    struct fixture *fixture = calloc(1, sizeof(*fixture));

    assert_non_null(fixture);
    memcpy(fixture->directory, "/tmp/stores-XXXXXX", sizeof("/tmp/stores-XXXXXX"));
    assert_non_null(mkdtemp(fixture->directory));
    open_member(&fixture->ahead, fixture->directory);
    open_member(&fixture->behind, fixture->directory);
    for (unsigned i = 0; i < 5000; i++) {
        put(&fixture->ahead, i);
        put(&fixture->behind, i);
    }
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;

    host_store_release(&fixture->ahead.store);
    host_store_release(&fixture->behind.store);
    member_memory_release(&fixture->ahead.memory);
    member_memory_release(&fixture->behind.memory);
    rmdir(fixture->directory);
    free(fixture);
    return 0;
}

/* ---- real files ---- */

static void put_mib(struct member *member, unsigned mib)
{
    static uint8_t value[64u << 10], data[sizeof(value) + 64];
    struct command command = {.op = COMMAND_PUT};

    memset(value, 1, sizeof(value));
    command.u.put = (struct command_put){.key = {(const uint8_t *)"large", 5},
                                         .value = {value, sizeof(value)}};
    command_encode(&command, data, command_size(&command));
    for (unsigned i = 0; i < 16 * mib; i++) {
        (void)member->machine.apply(member->machine.context, ++member->slot, data,
                                    (uint32_t)command_size(&command));
    }
}

static sigjmp_buf after_bus_error;
static void *volatile bus_error_address;

static void note_bus_error(int number, siginfo_t *info, void *context)
{
    (void)number, (void)context;
    bus_error_address = info->si_addr;
    siglongjmp(after_bus_error, 1);
}

/* Returns true if this system reports the address of a SIGBUS. To find out, it reads beyond the
 * end of an empty file. */
static bool sigbus_names_its_address(void)
{
    struct sigaction earlier, action = {.sa_sigaction = note_bus_error, .sa_flags = SA_SIGINFO};
    FILE *volatile empty = tmpfile();
    void *volatile mapped;

    assert_non_null(empty);
    mapped = mmap(NULL, 1, PROT_READ, MAP_SHARED, fileno(empty), 0);
    assert_true(mapped != MAP_FAILED);
    assert_int_equal(sigaction(SIGBUS, &action, &earlier), 0);
    if (sigsetjmp(after_bus_error, 1) == 0)
        fail_msg("no SIGBUS, but the byte %u", *(volatile uint8_t *)mapped);
    assert_int_equal(sigaction(SIGBUS, &earlier, NULL) | munmap(mapped, 1) | fclose(empty), 0);
    return bus_error_address == mapped;
}

/* Both the worker and the store's own thread get SIGBUS. */
static void a_file_that_is_cut_short_under_its_reader_is_damage(void **state)
{
    struct member *member = &((struct fixture *)*state)->ahead;
    struct slab_folder *folder = &member->store.folder;
    struct kv *kv = member->store.backend.stores.kv;
    struct kv_damage damage;
    struct slab_file *file;
    char path[4096];
    uint64_t hash, spoiled;

    if (!sigbus_names_its_address()) {
        print_message("SKIPPED: this emulator reports a wrong address with SIGBUS\n");
        skip();
    }
    folder->limits.held = folder->limits.most = 1;
    put_mib(member, 3);
    file = list_owner(folder->files.previous, struct slab_file, link);
    slab_files_path(member->store.files, file->number, path);
    assert_int_equal(truncate(path, (off_t)(file->values_at + (file->size - file->values_at) / 2)),
                     0);
    while (kv_scrub(kv, 1 << 20).left != 0) {}
    assert_true(kv_damage_next(kv, 0, &damage) && damage.file == file->number);
    assert_int_equal(damage.read_error, 0);
    spoiled = kv_damaged_reads(kv);
    assert_true(spoiled > 0); /* another reader may be copying a page that has turned into zeros */
    assert_int_equal(truncate(path, (off_t)file->values_at), 0);
    assert_int_equal(kv_hash(kv, 0, &hash), KV_OK);
    assert_true(kv_damaged_reads(kv) > spoiled);
}

static struct slab_event last_event;

/* The real function ends the process if it hears of SLAB_TABLE_NEEDED. */
static void keep_event(void *, const struct slab_event *event)
{
    last_event = *event;
}

static void spoil_byte(struct member *member, uint64_t file_number, off_t at)
{
    char path[4096];
    int file;

    slab_files_path(member->store.files, file_number, path);
    file = open(path, O_WRONLY);
    assert_int_equal(pwrite(file, "?", 1, at), 1);
    assert_int_equal(close(file), 0);
}

/* This member has no exchange, through which a peer could repair it. */
static void a_command_that_needs_a_damaged_value_stops_a_member_that_cannot_wait(void **state)
{
    struct member *member = &((struct fixture *)*state)->ahead;
    struct slab_folder *folder = &member->store.folder;
    const struct kv_bytes key = {(const uint8_t *)"kept", 4};
    const struct command keep = {.op = COMMAND_PUT, .u.put = {.key = key, .ignore_value = true}};
    uint8_t data[400];
    uint64_t spoiled = 0;

    memset(data, 'k', sizeof(data));
    folder->limits.held = folder->limits.most = 1;
    apply(member, &(struct command){.op = COMMAND_PUT,
                                    .u.put = {.key = key, .value = {data, sizeof(data)}}});
    put_mib(member, 3);
    for (struct list_link *at = folder->files.next; at != &folder->files; at = at->next) {
        const struct slab_file *file = list_owner(at, struct slab_file, link);
        const uint8_t *value = memmem(file->mapped, (size_t)file->size, data, sizeof(data));

        if (value != NULL) {
            spoil_byte(member, file->number, value - (const uint8_t *)file->mapped);
            spoiled = file->number;
        }
    }
    assert_int_not_equal(spoiled, 0);
    folder->disk.report = keep_event;
    command_encode(&keep, data, command_size(&keep));
    (void)member->machine.apply(member->machine.context, ++member->slot, data,
                                (uint32_t)command_size(&keep));
    assert_int_equal(last_event.kind, SLAB_TABLE_NEEDED);
    assert_int_equal(last_event.file, spoiled);
}

/* ---- readers of the old store ---- */

static void a_hash_and_a_snapshot_go_on_with_the_old_store(void **state)
{
    struct fixture *fixture = *state;
    uint64_t before = hash_of(&fixture->behind);
    struct snapshot_writer *writer = snapshot_writer_new(kv_of(&fixture->behind));
    struct kv_hasher *hasher;

    assert_int_equal(kv_hasher_new(kv_of(&fixture->behind), 0, &hasher), KV_OK);
    assert_true(kv_hasher_step(hasher));
    put(&fixture->ahead, 1);
    copy_state(fixture);
    assert_true(hash_of(&fixture->behind) == hash_of(&fixture->ahead));
    for (unsigned i = 0; i < 100; i++)
        (void)kv_backend_tidy(&fixture->behind.store.backend);
    while (kv_hasher_step(hasher)) {}
    assert_true(kv_hasher_sum(hasher) == before);
    kv_hasher_free(hasher);
    while (snapshot_writer_measure(writer)) {}
    assert_true(snapshot_writer_left(writer) > 5000);
    assert_non_null(fixture->behind.store.backend.stores.old);
    snapshot_writer_free(writer);
    while (fixture->behind.store.backend.stores.old != NULL)
        (void)kv_backend_tidy(&fixture->behind.store.backend);
    put(&fixture->behind, 2);
}

static void a_state_that_is_being_saved_survives_a_load(void **state)
{
    struct fixture *fixture = *state;
    struct decree_machine *machine = &fixture->behind.machine;
    void *writer = machine->save_begin(machine->context);

    put(&fixture->ahead, 1);
    copy_state(fixture);
    machine->save_end(machine->context, writer);
    while (fixture->behind.store.backend.stores.old != NULL)
        (void)kv_backend_tidy(&fixture->behind.store.backend);
}

/* ---- what is refused ---- */

/* Nobody writes the slab files of a replaced store, so a checkpoint must not wait for them. */
static void a_checkpoint_that_waits_for_slab_files_ends_with_its_store(void **state)
{
    struct fixture *fixture = *state;
    struct member *member = &fixture->behind;
    uint8_t data[PORTION];
    void *writer;
    int more = 1;
    size_t size;

    put_mib(&fixture->ahead, 8);
    put_mib(member, 8);
    assert_true(image_should_be_list(kv_of(member)));
    writer = kv_backend_local_begin(member->machine.context);
    assert_non_null(writer);
    copy_state(fixture);
    for (unsigned turn = 0; turn < 1000 && more == 1; turn++)
        more = member->machine.save_next(member->machine.context, writer, data, PORTION, &size);
    member->machine.save_end(member->machine.context, writer);
    assert_true(more < 0);
    free(save(member).data);
}

static void the_present_store_stays_if_the_new_one_is_refused(void **state)
{
    struct fixture *fixture = *state;
    uint64_t before = hash_of(&fixture->behind);
    struct bytes bytes = save(&fixture->ahead), cut = {bytes.data, bytes.size - 1};

    put(&fixture->ahead, 1);
    assert_int_equal(load(&fixture->behind, &bytes, false), 0);
    assert_int_equal(load(&fixture->behind, &cut, true), DECREE_CORRUPT);
    assert_int_equal(load(&fixture->ahead, &bytes, true), DECREE_INVALID); /* it is older */
    bytes.data[bytes.size / 2] ^= 1;
    assert_int_equal(load(&fixture->behind, &bytes, true), DECREE_CORRUPT);
    assert_true(hash_of(&fixture->behind) == before);
    assert_int_equal(fixture->behind.store.backend.base.store_changes, 0);
    while (fixture->behind.store.backend.stores.old != NULL)
        (void)kv_backend_tidy(&fixture->behind.store.backend);
    free(bytes.data);
}

/* ---- watches ---- */

static struct fixture *fixture_of(struct watch_stream *stream)
{
    return (struct fixture *)(void *)((uint8_t *)stream - offsetof(struct fixture, stream));
}

static int take_response(struct watch_stream *stream, const uint8_t *data, size_t size)
{
    struct fixture *fixture = fixture_of(stream);
    Etcdserverpb__WatchResponse *response = etcdserverpb__watch_response__unpack(NULL, size, data);

    assert_non_null(response);
    if (fixture->room == 0) {
        etcdserverpb__watch_response__free_unpacked(response, NULL);
        return DECREE_FULL;
    }
    fixture->room--;
    if (response->n_events == 0 && !response->created)
        fixture->notified |= 1u << response->watch_id;
    for (size_t i = 0; i < response->n_events; i++) {
        if (fixture->seen_count < EVENTS_MAX)
            fixture->seen[fixture->seen_count] = response->events[i]->kv->mod_revision;
        fixture->seen_count++;
    }
    if (response->canceled)
        fixture->compact_revision = response->compact_revision;
    etcdserverpb__watch_response__free_unpacked(response, NULL);
    return 0;
}

static void fail_stream(struct watch_stream *, enum etcd_error error)
{
    fail_msg("the stream ended with error %d", (int)error);
}

static uint64_t fixture_now(void *context)
{
    return 1 + ((struct fixture *)context)->now_ms;
}

static void open_watch(struct fixture *fixture)
{
    static const struct watch_sink sink = {.send = take_response, .fail = fail_stream};
    const struct task_clock clock = {fixture, fixture_now, fixture_now, NULL};
    const struct watch_request request = {.kind = WATCH_CREATE,
                                          .key = {(const uint8_t *)"key/", 4},
                                          .range_end = {(const uint8_t *)"key0", 4}};

    tasks_init(&fixture->tasks, &clock, 0);
    fixture->room = SIZE_MAX;
    fixture->hub = watch_hub_new(&fixture->behind.store.backend.base, &fixture->tasks, 1,
                                 PROGRESS_MS);
    assert_non_null(fixture->hub);
    watch_stream_open(&fixture->stream, fixture->hub, &sink);
    assert_int_equal(watch_stream_request(&fixture->stream, &request), 0);
}

static void close_watch(struct fixture *fixture)
{
    watch_stream_close(&fixture->stream);
    tasks_stop(&fixture->tasks);
    watch_hub_stop(fixture->hub);
    watch_hub_free(fixture->hub);
}

static void turn(struct fixture *fixture)
{
    watch_hub_turn(fixture->hub);
    (void)kv_backend_tidy(&fixture->behind.store.backend);
    for (int i = 0; i < 5; i++)
        tasks_turn(&fixture->tasks);
}

/* Like the streams of locks and elections, this one is not a part of a call. */
static void a_stream_without_a_call_is_not_listed_as_lagging(void **state)
{
    struct fixture *fixture = *state;
    struct watch_lag lags[WATCH_LAGS_MAX];

    open_watch(fixture);
    fixture->room = 0;
    put(&fixture->behind, 0);
    turn(fixture);
    assert_false(list_alone(&fixture->stream.blocked));
    assert_int_equal(watch_hub_lags(fixture->hub, lags), 0);
    close_watch(fixture);
}

/* The watch gets events from before the load, from the history that the load has brought, and
 * from after the load. */
static void a_watch_gets_each_event_once(void **state)
{
    struct fixture *fixture = *state;
    int64_t first = kv_revision(kv_of(&fixture->behind)) + 1;

    open_watch(fixture);
    for (unsigned i = 0; i < 10; i++)
        put(&fixture->ahead, i);
    put(&fixture->behind, 0);
    put(&fixture->behind, 1);
    turn(fixture);
    assert_int_equal(fixture->seen_count, 2);
    put(&fixture->behind, 2); /* the watch has not heard of it yet */
    copy_state(fixture);
    put(&fixture->behind, 10);
    turn(fixture);
    put(&fixture->behind, 11);
    turn(fixture);
    assert_int_equal(fixture->seen_count, 12);
    for (size_t i = 0; i < fixture->seen_count; i++)
        assert_int_equal(fixture->seen[i], first + (int64_t)i);
    assert_int_equal(fixture->compact_revision, 0);
    close_watch(fixture);
}

/* The load comes at different moments: while the watchers of the deletion are looked for, and while the
 * response is written. */
static void a_watch_gets_a_large_deletion_once(void **state)
{
    struct fixture *fixture = *state;
    struct command command = {.op = COMMAND_DELETE_RANGE};
    size_t expected = 0;

    command.u.delete_range = (struct command_delete_range){
        .key = {(const uint8_t *)"key/", 4}, .range_end = {(const uint8_t *)"key0", 4}};
    open_watch(fixture);
    for (unsigned round = 0; round < 8; round++) {
        for (unsigned i = 0; i < KEYS_OF_LARGE; i++) {
            put(&fixture->ahead, i);
            put(&fixture->behind, i);
        }
        apply(&fixture->ahead, &command);
        apply(&fixture->behind, &command);
        while (kv_pins(kv_of(&fixture->behind)) == 0)
            turn(fixture);
        for (unsigned i = 0; i < round; i++)
            tasks_turn(&fixture->tasks);
        copy_state(fixture);
        expected += 2 * KEYS_OF_LARGE;
        while (fixture->seen_count < expected)
            turn(fixture);
        for (int i = 0; i < 20; i++)
            turn(fixture);
        assert_int_equal(fixture->seen_count, expected);
    }
    close_watch(fixture);
}

/* This is the situation after a start: a checkpoint was loaded, and the rest of the journal ends
 * with a large deletion. A client resumes its watch before the deletion's tombstones are
 * written. */
static void a_watch_resumes_at_a_large_deletion_that_is_not_settled(void **state)
{
    struct fixture *fixture = *state;
    struct command deletion = {.op = COMMAND_DELETE_RANGE};
    struct watch_request resume = {.kind = WATCH_CREATE,
                                   .key = {(const uint8_t *)"key/", 4},
                                   .range_end = {(const uint8_t *)"key0", 4}};

    deletion.u.delete_range = (struct command_delete_range){.key = resume.key,
                                                            .range_end = resume.range_end};
    open_watch(fixture);
    for (unsigned i = 0; i < KEYS_OF_LARGE; i++)
        put(&fixture->ahead, i);
    copy_state(fixture);
    apply(&fixture->behind, &deletion);
    put(&fixture->behind, 0);
    resume.start_revision = kv_revision(kv_of(&fixture->behind)) - 1;
    watch_hub_turn(fixture->hub);
    assert_int_equal(watch_stream_request(&fixture->stream, &resume), 0);
    for (int i = 0; i < 5; i++)
        tasks_turn(&fixture->tasks);
    while (fixture->seen_count < KEYS_OF_LARGE + 2 * (KEYS_OF_LARGE + 1))
        turn(fixture);
    for (int i = 0; i < 20; i++)
        turn(fixture);
    assert_int_equal(fixture->seen_count, KEYS_OF_LARGE + 2 * (KEYS_OF_LARGE + 1));
    close_watch(fixture);
}

/* Deletes many keys in one revision, and writes all their tombstones. */
static void delete_many(struct member *member)
{
    struct command deletion = {.op = COMMAND_DELETE_RANGE};

    deletion.u.delete_range = (struct command_delete_range){
        .key = {(const uint8_t *)"key/", 4}, .range_end = {(const uint8_t *)"key0", 4}};
    for (unsigned i = 0; i < 10 * KEYS_OF_LARGE; i++)
        put(member, i);
    apply(member, &deletion);
    while (kv_backend_tidy(&member->store.backend)) {}
    assert_int_equal(kv_next_large(kv_of(member), 1, INT64_MAX), kv_revision(kv_of(member)));
}

static void finish_tasks(struct fixture *fixture)
{
    while (tasks_next_ms(&fixture->tasks) == 0)
        tasks_turn(&fixture->tasks);
}

static void a_watch_of_another_key_passes_a_large_revision_that_is_the_last(void **state)
{
    struct fixture *fixture = *state;
    struct watch_request request = {.kind = WATCH_CREATE, .key = {(const uint8_t *)"other", 5}};

    delete_many(&fixture->behind);
    open_watch(fixture);
    request.start_revision = kv_revision(kv_of(&fixture->behind));
    assert_int_equal(watch_stream_request(&fixture->stream, &request), 0);
    finish_tasks(fixture);
    assert_int_equal(fixture->seen_count, 0);
    close_watch(fixture);
}

static void events_behind_a_large_revision_need_no_further_turn(void **state)
{
    struct fixture *fixture = *state;
    const struct watch_request cancel = {.kind = WATCH_CANCEL};
    const struct watch_request request = {.kind = WATCH_CREATE,
                                          .key = {(const uint8_t *)"key/999999", 10}};

    open_watch(fixture);
    assert_int_equal(watch_stream_request(&fixture->stream, &request), 0);
    assert_int_equal(watch_stream_request(&fixture->stream, &cancel), 0);
    delete_many(&fixture->behind);
    put(&fixture->behind, 999999);
    watch_hub_turn(fixture->hub);
    finish_tasks(fixture);
    assert_int_equal(fixture->seen_count, 1);
    close_watch(fixture);
}

static void each_watch_of_a_full_stream_is_notified_in_turn(void **state)
{
    struct fixture *fixture = *state;
    const struct watch_request request = {
        .kind = WATCH_CREATE, .key = {(const uint8_t *)"other", 5}, .progress_notify = true};

    open_watch(fixture);
    for (int i = 0; i < 3; i++)
        assert_int_equal(watch_stream_request(&fixture->stream, &request), 0);
    for (int i = 0; i < 3; i++) {
        fixture->room = 1;
        fixture->now_ms += PROGRESS_MS;
        tasks_turn(&fixture->tasks);
    }
    assert_int_equal(fixture->notified, 1u << 1 | 1u << 2 | 1u << 3);
    close_watch(fixture);
}

static void a_watch_whose_history_is_gone_is_cancelled(void **state)
{
    struct fixture *fixture = *state;
    int64_t revision;

    open_watch(fixture);
    for (unsigned i = 0; i < 10; i++)
        put(&fixture->ahead, i);
    revision = kv_revision(kv_of(&fixture->ahead)) - 2;
    compact(&fixture->ahead, revision);
    copy_state(fixture);
    turn(fixture);
    assert_int_equal(fixture->seen_count, 0);
    assert_int_equal(fixture->compact_revision, revision);
    close_watch(fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_file_that_is_cut_short_under_its_reader_is_damage, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(
            a_command_that_needs_a_damaged_value_stops_a_member_that_cannot_wait, setup, teardown),
        cmocka_unit_test_setup_teardown(a_hash_and_a_snapshot_go_on_with_the_old_store, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_state_that_is_being_saved_survives_a_load, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_checkpoint_that_waits_for_slab_files_ends_with_its_store,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(the_present_store_stays_if_the_new_one_is_refused, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_watch_gets_each_event_once, setup, teardown),
        cmocka_unit_test_setup_teardown(a_stream_without_a_call_is_not_listed_as_lagging, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_watch_gets_a_large_deletion_once, setup, teardown),
        cmocka_unit_test_setup_teardown(a_watch_resumes_at_a_large_deletion_that_is_not_settled,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_watch_of_another_key_passes_a_large_revision_that_is_the_last, setup, teardown),
        cmocka_unit_test_setup_teardown(events_behind_a_large_revision_need_no_further_turn, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(each_watch_of_a_full_stream_is_notified_in_turn, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_watch_whose_history_is_gone_is_cancelled, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
