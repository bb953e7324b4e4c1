/* SPDX-License-Identifier: MIT */
/* drill_snapshots.c -- restores what a snapshot has beside its keys: registers and alarms; see
 * drill.h. It also loads snapshots as `decree snapshot restore` does, and checks that damaged ones
 * are refused.
 *
 * The snapshot of the registers is taken at a member that was down while they changed. It must have
 * their latest versions all the same.
 */
#include "drill.h"

#include "engine_registers.h"
#include "etcd_database.h"
#include "etcd_fakes.h"
#include "kv_build.h"
#include "register.pb-c.h"
#include "register_backup.h"
#include "snapshot.h"
#include "spool.h"

#define REGISTERS 4u
#define CHANGES 10u
#define SPOILED_COPIES 6u

/* ---- the store ---- */

static void snapshots_check_store(struct drill *drill, unsigned node, const struct kv *kv)
{
    size_t count;
    const struct kv_alarm *alarms = kv_alarms(kv, &count);
    bool is_right = count == drill->model->alarm_count;

    check_snapshot_restored(&drill->etcd->checks,
                            &(struct check_call){.node = node, .own_step = drill->model->step}, kv);
    for (size_t i = 0; is_right && i < count; i++)
        is_right = alarms[i].type == drill->model->alarms[i].type;
    drill_expect(drill, is_right, "a restored store has other alarms; expected those of the log");
}

static bool snapshots_load_native(struct drill *drill, unsigned node, struct kv_bytes saved)
{
    struct snapshot_loader *loader = snapshot_loader_new(&(struct kv_options){.seed = 1});
    struct kv *kv = NULL;
    bool is_loaded;

    assert(loader != NULL);
    is_loaded = snapshot_loader_add(loader, saved.data, saved.size) == SNAPSHOT_OK &&
                snapshot_loader_finish(loader, &kv) == SNAPSHOT_OK;
    snapshot_loader_free(loader);
    if (is_loaded) {
        snapshots_check_store(drill, node, kv);
        kv_free(kv);
    }
    return is_loaded;
}

static void *snapshots_resize(void *heap, void *block, size_t size)
{
    return spool_heap_resize(heap, block, size);
}

static void snapshots_load_database(struct drill *drill, unsigned node, struct kv_bytes saved)
{
    const struct etcd_database_options options = {
        .resize = snapshots_resize, .skipping_bytes = drill_one_in(drill, 4) ? 1 : 1u << 20};
    struct extras_reader extras = {.kv = kv_new(&(struct kv_options){.seed = 1})};
    struct etcd_database database = {.reason = ""}, status = {.reason = ""};
    struct kv_stats stats;

    assert(extras.kv != NULL);
    if (drill_expect(
            drill,
            etcd_database_check(etcd_fake_file(&saved), &status) == 0 &&
                etcd_database_read(etcd_fake_file(&saved), &options, &database, extras.kv) == 0 &&
                extras_read(&extras, etcd_fake_file(&saved)) == 0 &&
                kv_build_skipped_index(extras.kv),
            "a snapshot is refused: %s%s; expected that it can be restored", status.reason,
            database.reason))
        snapshots_check_store(drill, node, extras.kv);
    kv_stats(extras.kv, &stats);
    drill_expect(drill,
                 status.revision == kv_revision(extras.kv) && status.lease_count == stats.leases &&
                     (status.version[0] == '\0' || status.key_count == stats.keys),
                 "the status of a snapshot has other numbers; expected those of its store");
    kv_free(extras.kv);
    saved.size = (size_t)prng_below(&drill->prng, saved.size / 2);
    drill_expect(drill, etcd_database_check(etcd_fake_file(&saved), &status) != 0,
                 "the first %zu bytes of a snapshot pass its check; expected a refusal",
                 saved.size);
}

void drill_check_snapshots(struct drill *drill)
{
    unsigned node = drill_node(drill, 0);
    struct kv_bytes saved;
    const struct kv *kv;

    if (!drill_settle(drill))
        return;
    kv = drill_member(drill, node)->backend.stores.kv;
    snapshots_load_database(drill, node, drill_save_database(drill, kv, NULL));
    saved = drill_save_native(drill, kv);
    drill_expect(drill, snapshots_load_native(drill, node, saved),
                 "a native snapshot is refused; expected that it can be restored");
    for (unsigned i = 0; i < SPOILED_COPIES; i++)
        drill_expect(drill, !snapshots_load_native(drill, node, drill_spoil(drill, saved)),
                     "a damaged native snapshot is restored; expected a refusal");
}

/* ---- the registers ---- */

struct known_register {
    const char *key, *value; /* The value is NULL while the key is absent. */
    /* The version as the gRPC service Register counts it, from 0. The register core counts from
     * 1. */
    uint64_t version;
};

/* Sets, compacts or deletes the register. Returns false if the outcome is unknown. */
static bool register_change(struct drill *drill, struct known_register *known, const char *value)
{
    static const char *const paths[] = {"/decree.v1.Register/Set", "/decree.v1.Register/Compact",
                                        "/decree.v1.Register/Delete"};
    uint64_t kind = known->value != NULL ? prng_below(&drill->prng, 4) % 3 : 0;
    const Decree__V1__RegisterSetResponse *answer;
    struct drill_call *call;

    pb_string(&drill->out, 1, known->key);
    pb_string(&drill->out, 2, kind == 0 ? value : "");
    pb_number(&drill->out, 2, kind == 1 ? (int64_t)known->version : 0);
    call = drill_begin(drill, drill_node(drill, 0), paths[kind]);
    drill_await(call);
    if (drill_is_unknown(call))
        return false;
    answer = drill_read(call, &decree__v1__register_set_response__descriptor);
    if (answer != NULL && kind != 1)
        *known = (struct known_register){known->key, kind == 0 ? value : NULL, answer->version};
    return answer != NULL;
}

static void *extras_open(void *backup)
{
    return backup;
}

static int extras_give(void *backup, enum extras_stream stream, uint8_t *data, size_t size,
                       size_t *ret_size)
{
    *ret_size = 0;
    return stream == EXTRAS_REGISTERS ? register_backup_read(backup, data, size, ret_size) : 0;
}

static void extras_close(void *backup)
{
    register_backup_free(backup);
}

static int extras_take(void *seeding, enum extras_stream stream, struct kv_bytes bytes)
{
    assert(stream == EXTRAS_REGISTERS);
    return register_seeding_add(seeding, bytes.data, bytes.size);
}

/* Starts the node, and begins a backup of its registers at once, before it can catch up. Returns a
 * snapshot file that has the keys of the store `empty`, and that backup as an extra section.
 * Returns no bytes if the node stops meanwhile. */
static struct kv_bytes registers_save(struct drill *drill, struct sim_node *node,
                                      const struct kv *empty)
{
    uint64_t since_ns = drill_now(drill), life;
    struct register_backup *backup;

    drill->stopped = 0;
    sim_node_restart(node);
    if (node->state != SIM_NODE_UP)
        return (struct kv_bytes){NULL, 0};
    life = node->life;
    backup = register_backup_new(engine_register_core(node->engine));
    assert(backup != NULL);
    engine_wake_cores(node->engine);
    sim_node_turn_soon(node);
    while (!register_backup_is_confirmed(backup, engine_register_core(node->engine))) {
        if (drill_waits(drill, since_ns, "that the peers confirm the registers") &&
            node->life == life)
            continue;
        register_backup_free(backup);
        return (struct kv_bytes){NULL, 0};
    }
    while (register_backup_copy(backup, engine_register_core(node->engine)) > 0)
        continue;
    return drill_save_database(
        drill, empty,
        &(struct extras_source){backup, extras_open, extras_give, extras_close, NULL});
}

/* Passes an event to the register core of a one-member cluster, and reports the resulting records
 * as durable at once. Returns the core's answer, or NULL if it has none. */
static const struct decree_register_answer *core_step(struct decree_registers *core,
                                                      struct decree_register_event event)
{
    struct decree_register_effects effects;

    do {
        (void)decree_registers_step(core, &event);
        decree_registers_take(core, &effects);
        event.type = DECREE_REGISTER_EVENT_PERSISTED;
        if (effects.record_count > 0)
            event.u.persisted = effects.records[effects.record_count - 1].number;
    } while (effects.record_count > 0 && effects.answer_count == 0);
    return effects.answer_count > 0 ? effects.answers : NULL;
}

static bool core_has(struct decree_registers *core, const struct known_register *known)
{
    const struct decree_register_answer *answer = core_step(
        core, (struct decree_register_event){.type = DECREE_REGISTER_EVENT_REQUEST,
                                             .u.request = {.operation = DECREE_REGISTER_GET,
                                                           .key = {(const uint8_t *)known->key,
                                                                   (uint32_t)strlen(known->key)}}});

    if (answer == NULL || known->value == NULL)
        return answer != NULL && answer->error == DECREE_NOT_FOUND;
    return answer->error == 0 && answer->versions[0].version == known->version + 1 &&
           answer->versions[0].value->size == strlen(known->value) &&
           memcmp(answer->versions[0].value->data, known->value, strlen(known->value)) == 0;
}

static void registers_restore(struct drill *drill, struct kv_bytes saved,
                              const struct known_register *known)
{
    const struct decree_registers_config config = {
        .self = 1, .members = &(decree_node_id){1}, .member_count = 1, .requests_max = 16};
    struct extras_reader extras = {.take = extras_take};
    struct decree_registers *core;
    struct register_totals totals;
    int error = decree_registers_open(&core, &config);

    assert(error == 0);
    extras.context = register_seeding_new(core);
    assert(extras.context != NULL);
    drill_expect(drill,
                 extras_read(&extras, etcd_fake_file(&saved)) == 0 &&
                     register_seeding_end(extras.context, &totals) && totals.is_confirmed,
                 "the registers of a snapshot are refused; expected that they can be restored");
    register_seeding_free(extras.context);
    (void)core_step(core, (struct decree_register_event){.type = DECREE_REGISTER_EVENT_START});
    for (unsigned i = 0; i < REGISTERS; i++)
        drill_expect(drill, core_has(core, &known[i]),
                     "the restored register %s differs; expected its last acknowledged version",
                     known[i].key);
    decree_registers_close(core);
}

void drill_snapshots(struct drill *drill)
{
    struct sim_node *node = &drill->cluster->nodes[drill_node(drill, 0)];
    struct known_register known[REGISTERS];
    struct kv_bytes saved;
    struct kv *empty;

    drill_check_snapshots(drill);
    for (unsigned i = 0; i < REGISTERS; i++)
        known[i] = (struct known_register){.key = drill_text(drill, "r%u", i)};
    for (unsigned i = 0; i < CHANGES; i++) {
        if (i == CHANGES / 2 && drill_can_spare_one(drill)) {
            drill->stopped = 1u << node->id;
            sim_node_crash(node, true);
        }
        if (!register_change(drill, &known[prng_below(&drill->prng, REGISTERS)],
                             drill_text(drill, "v%u", i)))
            return;
    }
    empty = kv_new(&(struct kv_options){.seed = 1});
    assert(empty != NULL);
    saved = registers_save(drill, node, empty);
    kv_free(empty);
    if (saved.size > 0)
        registers_restore(drill, saved, known);
}
