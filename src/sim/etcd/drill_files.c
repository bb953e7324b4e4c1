/* SPDX-License-Identifier: MIT */
/* drill_files.c -- makes stores and files of a run's history, for the drills; see drill.h. */
#include "drill.h"

#include "etcd_writer.h"
#include "snapshot.h"

struct kv_bytes drill_command(const struct drill *drill, size_t step)
{
    const struct sim_state *history = &drill->cluster->nodes[1].history;
    uint64_t slot = drill->model->steps[step].slot;
    const struct decree_value *value;

    assert(slot > 0 && slot <= history->count);
    value = history->decisions[slot - 1].value;
    return (struct kv_bytes){value->data + SIM_MACHINE_COMMAND_BYTES,
                             value->size - SIM_MACHINE_COMMAND_BYTES};
}

void drill_replay(struct drill *drill, struct kv *kv, size_t from, size_t to)
{
    for (size_t step = from + 1; step <= to; step++) {
        struct kv_bytes command = drill_command(drill, step);
        struct kv_result result;

        kv_apply(kv, command.data, command.size, &result);
        check_applied(&drill->etcd->checks, 1, step, &result);
        (void)kv_tidy(kv);
    }
}

struct kv_bytes drill_save_native(struct drill *drill, const struct kv *kv)
{
    struct snapshot_writer *writer = snapshot_writer_new(kv);
    bool is_sound = true;
    uint8_t *file;
    size_t size;

    assert(writer != NULL);
    while (snapshot_writer_measure(writer))
        continue;
    size = (size_t)snapshot_writer_left(writer);
    file = model_new(&drill->heap, size);
    for (size_t at = 0, part = 0; is_sound && at < size; at += part)
        is_sound = snapshot_writer_read(writer, file + at, size - at, &part);
    assert(is_sound);
    snapshot_writer_free(writer);
    return (struct kv_bytes){file, size};
}

struct kv_bytes drill_save_database(struct drill *drill, const struct kv *kv,
                                    const struct extras_source *extras)
{
    struct etcd_writer *writer = etcd_writer_new(kv, extras);
    int state = EXTRAS_MORE;
    uint8_t *file;
    size_t size;

    assert(writer != NULL);
    while (state == EXTRAS_MORE)
        state = etcd_writer_measure(writer);
    size = (size_t)etcd_writer_left(writer);
    file = model_new(&drill->heap, size);
    for (size_t at = 0, part = 0; state >= 0 && at < size; at += part)
        state = etcd_writer_read(writer, file + at, size - at, &part);
    assert(state >= 0);
    etcd_writer_free(writer);
    return (struct kv_bytes){file, size};
}

struct kv_bytes drill_spoil(struct drill *drill, struct kv_bytes bytes)
{
    uint8_t *copy = (uint8_t *)model_string(&drill->heap, bytes.data, bytes.size);
    size_t at = (size_t)(drill_one_in(drill, 3) ? random_magnitude(&drill->prng, 0, bytes.size - 1)
                                                : prng_below(&drill->prng, bytes.size));

    copy[at] ^= (uint8_t)(1u << prng_below(&drill->prng, 8));
    return (struct kv_bytes){copy, drill_one_in(drill, 4) ? at : bytes.size};
}
