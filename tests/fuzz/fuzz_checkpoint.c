/* SPDX-License-Identifier: MIT */
/* fuzz_checkpoint.c -- fuzzes the contents of a checkpoint, and each of the saved states in it.
 * fuzz_journal.c covers the file around them.
 *
 * The parts METADATA, CONTENTS and REGISTERS make a folder, on which an engine starts. Each
 * other part is a saved state by itself. If such a state loads, it is saved again. Those bytes
 * must load too, and saving once more must give the same bytes.
 */
#include "fuzz.h"
#include "holdback_state.h"
#include "log_state.h"
#include "machines.h"
#include "register_record.h"
#include "sample_node.h"
#include "sample_store.h"

enum part { METADATA, CONTENTS, REGISTERS, CORE, IMAGE, LOG, BROADCAST, MACHINES, PARTS };

#define SAVE_BYTES (128u << 10)
/* After this incarnation, the registers allow only one more start. */
#define LAST_INCARNATION 0xfffffeu

static size_t portion_for(size_t size)
{
    return size % 3 == 0 ? 0 : 1 + size % 50;
}

static void assert_equal_and_release(struct byte_buffer *a, struct byte_buffer *b)
{
    assert(fuzz_equal(a->data, a->size, b->data, b->size));
    byte_buffer_release(a);
    byte_buffer_release(b);
}

/* ---- each function here loads a state and saves it to `out`, or returns false ---- */

typedef bool copy_state(const uint8_t *data, size_t size, struct byte_buffer *out);

static bool copy_core(const uint8_t *data, size_t size, struct byte_buffer *out)
{
    static const decree_node_id ids[] = {1, 2, 3};
    struct decree_config config = {.self = 1,
                                   .members = ids,
                                   .member_count = 3,
                                   .proposals_max = 64,
                                   .log_slots_max = 16,
                                   .reads_max = 4};
    struct decree_event event = {.type = DECREE_EVENT_LOAD, .u.load = {data, size}};
    struct decree_paxos *paxos;
    bool is_loaded;

    assert(decree_paxos_open(&paxos, &config) == 0);
    is_loaded = decree_paxos_step(paxos, &event) == 0;
    if (is_loaded) {
        decree_paxos_save(paxos, byte_buffer_reserve(out, decree_paxos_save_size(paxos)));
        byte_buffer_grew(out, decree_paxos_save_size(paxos));
    }
    decree_paxos_close(paxos);
    return is_loaded;
}

/* Loads an image, and writes it again. The loader does not check the index against the records
 * (see TRUST in image.h). So only a store that also passes the scrub is written. */
static bool copy_image(const uint8_t *data, size_t size, struct byte_buffer *out)
{
    struct kv *kv = store_load_image(data, size, portion_for(size));
    bool is_sound = kv != NULL && store_is_sound(kv);

    if (is_sound)
        store_write_image(kv, out);
    kv_free(kv);
    return is_sound;
}

static void save_log(const struct ordered_log *log, struct byte_buffer *out)
{
    struct log_save *save = log_save_new(log);
    size_t size;

    for (int more = 1; more != 0; byte_buffer_grew(out, size)) {
        more = log_save_next(save, byte_buffer_reserve(out, SAVE_BYTES), SAVE_BYTES, &size);
        assert(more >= 0);
    }
    log_save_free(save);
}

static void add_item(struct ordered_log *log, uint64_t request_id)
{
    static const struct decree_log_value value = {(const uint8_t *)"item", 4};
    struct log_command item = {.origin = 1, .request_id = request_id, .value_count = 1};
    uint8_t bytes[32];

    log_command_encode(&item, &value, bytes, log_command_size(&item, &value));
    (void)ordered_log_apply(log, bytes, log_command_size(&item, &value));
    ordered_log_sweep(log, UINT64_MAX);
}

static int load_log(void *load, const uint8_t *data, size_t size)
{
    return log_load_next(load, data, size);
}

static bool copy_log(const uint8_t *data, size_t size, struct byte_buffer *out)
{
    struct log_load *load = log_load_new();
    struct ordered_log *log = fuzz_in_portions(data, size, portion_for(size), load_log, load) == 0
                                  ? log_load_take(load)
                                  : NULL;

    log_load_free(load);
    if (log == NULL)
        return false;
    save_log(log, out);
    add_item(log, 2);
    add_item(log, 9);
    assert(ordered_log_scrub(log, UINT32_MAX).rot == NULL);
    ordered_log_free(log);
    return true;
}

static void save_holdback(const struct holdback *holdback, struct byte_buffer *out)
{
    struct holdback_save *save = holdback_save_new(holdback);
    size_t size;

    for (int more = 1; more != 0; byte_buffer_grew(out, size)) {
        more = holdback_save_next(save, byte_buffer_reserve(out, SAVE_BYTES), SAVE_BYTES, &size);
        assert(more >= 0);
    }
    holdback_save_free(save);
}

static void add_message(struct holdback *holdback, decree_node_id origin, uint64_t sequence)
{
    struct envelope envelope = {.origin = origin, .incarnation = 1, .sequence = sequence};
    uint8_t bytes[ENVELOPE_BYTES_MAX + 2] = {0};

    assert(holdback_take_in(holdback, bytes, envelope_write(&envelope, bytes) + 2));
    while (holdback_next(holdback, &envelope))
        continue;
}

static int load_holdback(void *load, const uint8_t *data, size_t size)
{
    return holdback_load_next(load, data, size);
}

static bool copy_holdback(const uint8_t *data, size_t size, struct byte_buffer *out)
{
    struct holdback_load *load = holdback_load_new();
    struct holdback holdback;
    bool is_loaded;

    holdback_init(&holdback);
    is_loaded = fuzz_in_portions(data, size, portion_for(size), load_holdback, load) == 0 &&
                holdback_load_apply(load, &holdback) == 0;
    if (is_loaded) {
        save_holdback(&holdback, out);
        add_message(&holdback, 1, 2);
    }
    holdback_load_free(load);
    holdback_release(&holdback);
    return is_loaded;
}

struct loading {
    struct decree_machine machine;
    void *load;
};

static int load_machines(void *context, const uint8_t *data, size_t size)
{
    struct loading *loading = context;

    return loading->machine.load_next(loading->machine.context, loading->load, data, size);
}

/* Copies the container that holds the states of several machines. If data is NULL, it only
 * saves. */
static bool copy_machines(const uint8_t *data, size_t size, struct byte_buffer *out)
{
    struct sample_node owners[2];
    struct machines machines;
    struct decree_machine all;
    int error = 0;
    void *save;

    machines_init(&machines);
    for (size_t i = 0; i < FUZZ_COUNT(owners); i++) {
        node_init(&owners[i], NULL);
        machines_add(&machines, i == 0 ? COMMAND_MACHINE_KV : LOG_MACHINE, &owners[i].machine);
    }
    all = machines_all(&machines);
    if (data != NULL) {
        struct loading loading = {all, all.load_begin(all.context)};

        error = fuzz_in_portions(data, size, portion_for(size), load_machines, &loading);
        error |= all.load_end(all.context, loading.load, error == 0);
    }
    if (error != 0)
        return false;
    save = all.save_begin(all.context);
    for (int more = 1; more != 0; byte_buffer_grew(out, size)) {
        more = all.save_next(all.context, save, byte_buffer_reserve(out, SAVE_BYTES), SAVE_BYTES,
                             &size);
        assert(more >= 0);
    }
    all.save_end(all.context, save);
    return true;
}

static bool take_state(copy_state *copy, const uint8_t *data, size_t size)
{
    struct byte_buffer first = {0}, second = {0};

    if (!copy(data, size, &first))
        return false;
    assert(copy(first.data, first.size, &second));
    assert_equal_and_release(&first, &second);
    return true;
}

/* ---- the folder ---- */

static bool take_part(void *context, unsigned kind, const uint8_t *data, size_t size)
{
    static copy_state *const copiers[PARTS] = {[CORE] = copy_core,
                                               [IMAGE] = copy_image,
                                               [LOG] = copy_log,
                                               [BROADCAST] = copy_holdback,
                                               [MACHINES] = copy_machines};
    struct node_folder *folder = context;
    struct decree_value *value;

    kind %= PARTS;
    if (copiers[kind] != NULL)
        return take_state(copiers[kind], data, size);
    value = decree_value_copy(data, (uint32_t)size);
    if (kind == CONTENTS)
        byte_buffer_append(&folder->checkpoint, data, size);
    else if (kind == REGISTERS)
        record_list_add(&folder->journal,
                        &(struct decree_record){++folder->last_lsn, DECREE_RECORD_FOREIGN,
                                                .pvalue.command.value = value});
    else if (folder->metadata == NULL)
        folder->metadata = decree_value_ref(value);
    decree_value_unref(value);
    return true;
}

/* Returns true if a counter of the registers has reached the end of its range. For a version, a
 * real client would need 2^62 sets to get there. */
static bool has_last_number(const struct node_folder *folder)
{
    struct register_record record;

    for (size_t i = 0; i < folder->journal.count; i++)
        if (register_record_decode(folder->journal.records[i].pvalue.command.value, &record) &&
            (record.incarnation == LAST_INCARNATION || record.version == INT64_MAX))
            return true;
    return false;
}

/* The node must be able to start from the folder that it has written itself. */
static bool start_on_folder(struct sample_node *node)
{
    bool is_last_start = has_last_number(&node->folder);

    if (!node_start(node))
        return false;
    (void)node_step(node, STEP_CHECKPOINT, NULL, 0);
    (void)node_step(node, STEP_TICK, &(uint8_t){200}, 1);
    (void)node_step(node, STEP_PROPOSE, (const uint8_t *)"x", 1);
    (void)node_step(node, STEP_REGISTER, (const uint8_t *)"\0k\0", 3);
    (void)node_step(node, STEP_TICK, &(uint8_t){200}, 1);
    assert(node_start(node) || is_last_start);
    return true;
}

bool fuzz_take(const uint8_t *data, size_t size)
{
    struct sample_node node;
    bool is_accepted;

    node_init(&node, NULL);
    is_accepted = fuzz_each_part(data, size, take_part, &node.folder);
    if (node.folder.checkpoint.size > 0)
        is_accepted &= start_on_folder(&node);
    node_release(&node);
    return is_accepted;
}

/* ---- seeds ---- */

/* Makes a seed of the core's state in a checkpoint's contents. It skips a leading "DSUM"
 * section, which has the same header as that state. */
static void seed_core(const struct byte_buffer *contents)
{
    size_t at = memcmp(contents->data, "DSUM", 4) == 0 ? contents->data[4] : 0;

    fuzz_seed_part(CORE, contents->data + at, contents->size - at - sizeof(uint64_t));
}

static void seed_node(const struct sample_node *node, const struct byte_buffer *)
{
    const struct node_folder *folder = &node->folder;
    struct byte_buffer input = {0};

    if (folder->checkpoint.size == 0)
        return;
    fuzz_add_part(&input, METADATA, folder->metadata->data, folder->metadata->size);
    fuzz_add_part(&input, CONTENTS, folder->checkpoint.data, folder->checkpoint.size);
    for (size_t i = 0; i < folder->journal.count; i++) {
        const struct decree_value *value = folder->journal.records[i].pvalue.command.value;

        if (folder->journal.records[i].type == DECREE_RECORD_FOREIGN)
            fuzz_add_part(&input, REGISTERS, value->data, value->size);
    }
    fuzz_seed(&input);
    byte_buffer_release(&input);
    seed_core(&folder->checkpoint);
}

static void seed_state(enum part kind, struct byte_buffer *state)
{
    fuzz_seed_part(kind, state->data, state->size);
    byte_buffer_release(state);
}

void fuzz_make_seeds(void)
{
    static const unsigned sets[] = {0, SAMPLE_KEYS, SAMPLE_LEASES | SAMPLE_CLUSTER,
                                    SAMPLE_KEYS | SAMPLE_USERS, SAMPLE_MANY_KEYS | SAMPLE_KEYS};
    struct ordered_log *log = ordered_log_new();
    uint8_t limits[LOG_LIMITS_BYTES_MAX];
    struct byte_buffer state = {0};
    struct holdback holdback;

    play_scenes(seed_node);
    for (size_t i = 0; i < FUZZ_COUNT(sets); i++) {
        struct kv *kv = sample_store(sets[i]);

        store_write_image(kv, &state);
        seed_state(IMAGE, &state);
        kv_free(kv);
    }
    (void)ordered_log_apply(log, limits, log_limits_encode(&(struct log_limits){2, 0}, limits));
    holdback_init(&holdback);
    for (uint64_t i = 0; i < 5; i++) {
        add_item(log, i);
        add_message(&holdback, 1 + i % 2, 1 + i);
    }
    save_log(log, &state);
    seed_state(LOG, &state);
    save_holdback(&holdback, &state);
    seed_state(BROADCAST, &state);
    assert(copy_machines(NULL, 0, &state));
    seed_state(MACHINES, &state);
    ordered_log_free(log);
    holdback_release(&holdback);
}
