/* SPDX-License-Identifier: MIT */
/* sim_settings.c -- see sim_settings.h. */
#include "sim_settings.h"

#include "random_range.h"

/* Returns false if the node keeps the settings of the run in this life. */
static bool settings_begin(const struct sim_node *node, struct prng *ret_prng)
{
    prng_init(ret_prng,
              world_seed(node->cluster->world, "settings", node->id * 100000 + node->life));
    return prng_chance(ret_prng, (uint32_t)node->cluster->options->unequal);
}

/* From a quarter to the fourfold. */
static uint64_t settings_around(struct prng *prng, uint64_t number)
{
    return number == 0 ? 0 : random_magnitude(prng, (number + 3) / 4, 4 * number);
}

/* Each node still takes half of the clients' commands. Times only grow, because the run's delays are short beside
 * its heartbeat. A node keeps versions longer, but never shorter than the checker expects. */
void sim_settings_of_cores(const struct sim_node *node, struct decree_config *core,
                           struct decree_registers_config *registers)
{
    uint64_t value_bytes = node->cluster->options->value_bytes;
    uint64_t message_bytes;
    struct prng prng;

    if (node->slowness > 0) {
        core->heartbeat_every_ns *= node->slowness;
        core->suspect_after_ns *= node->slowness;
    }
    if (!settings_begin(node, &prng))
        return;
    core->value_bytes_max -= (uint32_t)random_between(&prng, 0, value_bytes / 2);
    registers->value_bytes_max -= (uint32_t)random_between(&prng, 0, value_bytes / 2);
    message_bytes = settings_around(&prng, core->message_bytes_max);
    core->message_bytes_max = (uint32_t)(message_bytes < UINT32_MAX ? message_bytes : UINT32_MAX);
    core->proposal_bytes_max = settings_around(&prng, core->proposal_bytes_max);
    core->log_bytes_max = settings_around(&prng, core->log_bytes_max);
    if (core->reads_max > 1 && prng_below(&prng, 2) == 0)
        core->reads_max /= 2;
    core->heartbeat_every_ns += random_between(&prng, 0, core->heartbeat_every_ns / 2);
    core->suspect_after_ns += random_between(&prng, 0, core->suspect_after_ns / 2);
    if (core->suspect_after_ns <= core->heartbeat_every_ns)
        core->suspect_after_ns = core->heartbeat_every_ns + 1;
    registers->keep_versions *= random_between(&prng, 0, 3);
}

void sim_settings_of_journal(struct sim_node *node, struct disk_journal_options *disk)
{
    const struct sim_options *options = node->cluster->options;
    struct sim_journal *journal = &node->journal;
    struct prng prng;

    journal->checkpoint_bytes = options->checkpoint_bytes;
    journal->tail_bytes = options->tail_bytes;
    if (!settings_begin(node, &prng))
        return;
    prng_init(&prng, prng_next(&prng));
    disk->segment_bytes += random_between(&prng, 0, disk->segment_bytes);
    journal->checkpoint_bytes += random_between(&prng, 0, 2 * options->checkpoint_bytes);
    journal->tail_bytes = settings_around(&prng, options->tail_bytes);
}
