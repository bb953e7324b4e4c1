/* SPDX-License-Identifier: MIT */
/* engine_compare.c -- takes samples and sends them; see engine_compare.h. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "engine_inside.h"
#include "quick_checksum.h"

#define SAMPLES_AHEAD 6u    /* in a note, beyond the last slot that the peer has reported */
#define STORE_COMMAND 0x4bu /* the first byte; see machines.h */
#define ODD_FACTOR UINT64_C(0x9e3779b97f4a7c15)

int compare_open(struct engine *engine)
{
    if (!engine->members->config.compares)
        return 0;
    engine->compare = calloc(1, sizeof(*engine->compare));
    if (engine->compare == NULL)
        return DECREE_NOMEM;
    engine->compare->every_ns = engine->members->election_ns / 2;
    return 0;
}

void compare_close(struct engine *engine)
{
    free(engine->compare);
    engine->compare = NULL;
}

void engine_set_checks(struct engine *engine, const struct engine_checks *checks)
{
    struct engine_compare *compare = engine->compare;

    assert(!engine->busy);
    if (compare == NULL)
        return;
    compare->checks = *checks;
    for (uint32_t i = 0; i < compare->count; i++)
        compare->samples[i].digests[SAMPLE_STATE] = 0;
}

struct engine_comparison engine_comparison(const struct engine *engine)
{
    struct engine_comparison status = {.is_checked = true};

    if (engine->compare != NULL) {
        status = engine->compare->status;
        status.base = engine->compare->commands.base;
    }
    return status;
}

/* ---- samples ---- */

/* Before the first slot, the machine may lack its base. A machine that has loaded a state is ahead of the core
 * for a while. */
static void compare_take_sample(struct engine *engine)
{
    struct engine_compare *compare = engine->compare;
    const struct engine_checks *checks = &compare->checks;
    struct sample sample = {.slot = engine->applied,
                            .digests[SAMPLE_COMMANDS] = compare->commands.sum};

    if (engine->applied == 0 || engine->applied < engine->machine_slot)
        return;
    if (checks->digest != NULL)
        sample.digests[SAMPLE_STATE] = checks->digest(checks->context);
    if (compare->count > 0 && compare->samples[compare->count - 1].slot == sample.slot)
        compare->count--;
    if (compare->count == SAMPLES_KEPT)
        memmove(compare->samples, compare->samples + 1, --compare->count * sizeof(sample));
    compare->samples[compare->count++] = sample;
}

/* The key-value store has a checksum of each record, so the end of its commands is enough beside their names and
 * sizes. The rule depends on the command alone, because members with different machines compare their sums. */
static uint64_t compare_digest_of(const struct decree_pvalue *decision)
{
    const struct decree_command *command = &decision->command;
    const uint8_t *data = command->value->data;
    uint64_t size = command->value->size;
    uint64_t name = command->sequence << 32 ^ size << 8 ^ command->origin;
    uint64_t bytes = size >= sizeof(bytes) && data[0] == STORE_COMMAND
                         ? quick_word(data + size - sizeof(bytes)) * ODD_FACTOR
                         : quick_checksum(data, (size_t)size);

    return (bytes ^ name) * (2 * decision->slot + 1);
}

void compare_on_decision(struct engine *engine, const struct decree_pvalue *decision)
{
    struct engine_compare *compare = engine->compare;
    uint64_t *passed_ns, since_ns;

    if (compare == NULL)
        return;
    if (decision->command.origin != 0)
        compare->commands.sum += compare_digest_of(decision);
    assert(decision->slot != 0);
    passed_ns = &compare->passed_ns[__builtin_ctzll(decision->slot)];
    since_ns = engine->now_ns - *passed_ns;
    *passed_ns = engine->now_ns;
    if (since_ns >= compare->every_ns && engine->started)
        compare_take_sample(engine);
}

/* ---- checkpoints ---- */

void compare_on_load(struct engine *engine)
{
    struct engine_compare *compare = engine->compare;
    const struct engine_loader *loader = &engine->loader;

    if (compare == NULL)
        return;
    compare->commands = loader->has_sum ? loader->commands
                                        : (struct command_sum){.base = loader->slot};
    compare->count = 0;
}

/* The standing remembers the answer, so a member that is down later does not matter. */
static bool compare_saves_sums(struct engine *engine)
{
    struct engine_members *members = engine->members;
    bool saves = members->standing.saves_sums || engine_all_have_release_3(engine);

    for (uint32_t i = 0; i < members->peer_count; i++) {
        const struct engine_peer *peer = &members->peers[i];

        if (peers_is_partner(members, peer) && (peer->greeting.flags & GREETING_RELEASE_3) == 0)
            saves = false;
    }
    members->unsaved = members->unsaved || saves != members->standing.saves_sums;
    members->standing.saves_sums = saves;
    return saves;
}

size_t compare_save(struct engine *engine, uint8_t *data)
{
    struct engine_compare *compare = engine->compare;

    if (compare == NULL || !compare_saves_sums(engine))
        return 0;
    engine_loader_write_sum(&compare->commands, data);
    return LOADER_SUM_BYTES;
}

/* ---- notes ---- */

/* The peer gets the samples around its own last slot. */
static void compare_send(struct engine *engine, const struct engine_peer *peer)
{
    const struct engine_compare *compare = engine->compare;
    struct samples_note note = {.run = engine->members->run,
                                .epoch = engine_roster(engine)->epoch,
                                .base = compare->commands.base,
                                .kind = compare->checks.kind};
    const struct samples_note *theirs = &compare->witnesses[roster_seat(peer->id) - 1].note;
    uint32_t end = compare->count;
    struct decree_value *bytes;

    while (end > SAMPLES_IN_NOTE && compare->samples[end - 1 - SAMPLES_AHEAD].slot > peer->applied)
        end--;
    note.count = end < SAMPLES_IN_NOTE ? end : SAMPLES_IN_NOTE;
    for (uint32_t i = 0; i < note.count; i++) {
        note.samples[i] = compare->samples[end - note.count + i];
        note.samples[i].backed = compare_backed_parts(engine, &note.samples[i], theirs);
    }
    bytes = samples_encode(&note);
    if (bytes != NULL)
        engine_send_note(engine, peer->id, bytes);
    decree_value_unref(bytes);
}

/* A peer that has just started should not wait for its first comparison. */
bool compare_on_note(struct engine *engine, const struct decree_message *message)
{
    const struct engine_peer *peer = peers_find(engine->members, message->from);
    struct compare_witness *witness;
    struct samples_note note;
    bool is_first;

    if (!samples_decode(message->pvalues[0].command.value, &note))
        return false;
    if (engine->compare == NULL || !peers_is_partner(engine->members, peer) ||
        note.run != peer->greeting.mark.run)
        return true;
    witness = &engine->compare->witnesses[roster_seat(peer->id) - 1];
    is_first = witness->id != peer->id || witness->note.run != note.run;
    witness->id = peer->id;
    witness->heard_ns = engine->now_ns;
    witness->note = note;
    if (is_first)
        compare_send(engine, peer);
    compare_judge(engine);
    return true;
}

/* ---- turns ---- */

void compare_turn(struct engine *engine)
{
    struct engine_compare *compare = engine->compare;
    const struct engine_members *members = engine->members;

    if (compare == NULL || members->standing.recovering)
        return;
    compare_scrub(engine);
    if (engine->now_ns < compare->sample_ns || members->fate != ENGINE_FATE_NONE)
        return;
    compare->sample_ns = engine->now_ns +
                         (compare->status.is_checked ? compare->every_ns : members->heartbeat_ns);
    if (members->standing.roster.identity != 0)
        (void)compare_saves_sums(engine);
    compare_take_sample(engine);
    for (uint32_t i = 0; i < members->peer_count; i++) {
        const struct engine_peer *peer = &members->peers[i];

        if (peers_is_partner(members, peer) && (peer->greeting.flags & GREETING_RELEASE_3) != 0)
            compare_send(engine, peer);
    }
    compare_judge(engine);
}
