/* SPDX-License-Identifier: MIT */
/* test_random.c -- a random player on each protocol. Its run must be safe, and equal to a replay of its script.
 *
 *     test_lab_random [FIRST_SEED COUNT]      a longer search, which prints each script
 */
#include <inttypes.h>
#include <stdio.h>

#include "prng.h"
#include "transcript.h"

#define FLIGHTS_MAX 65536u

static uint64_t first_seed = 1, seed_count;

struct player {
    struct prng prng;
    unsigned nodes;
    bool may_wipe;
    struct byte_buffer script, events;
    uint64_t now_ns, last_event_ns, last_id, chosen_count;
    uint64_t flights[FLIGHTS_MAX];
    unsigned flight_count;
};

static unsigned draw(struct player *player, unsigned bound)
{
    return (unsigned)prng_below(&player->prng, bound);
}

static void player_forget(struct player *player, uint64_t id)
{
    for (unsigned i = 0; i < player->flight_count; i++) {
        if (player->flights[i] == id) {
            player->flights[i] = player->flights[--player->flight_count];
            return;
        }
    }
    fail_msg("message %" PRIu64 " ends, but is not under way", id);
}

static void player_on_event(void *context, const char *bytes, size_t size)
{
    struct player *player = context;
    const char *line;

    transcript_append(&player->events, bytes, size);
    line = transcript_text(&player->events) + player->events.size - size;
    assert_in_range(transcript_number(line, "\"at\":"), player->last_event_ns, player->now_ns);
    player->last_event_ns = transcript_number(line, "\"at\":");
    if (strstr(line, "\"event\":\"sent\"") != NULL) {
        assert_int_equal(transcript_number(line, "\"id\":"), ++player->last_id);
        assert_true(player->flight_count < FLIGHTS_MAX);
        player->flights[player->flight_count++] = player->last_id;
    } else if (strstr(line, "\"event\":\"ended\"") != NULL) {
        player_forget(player, transcript_number(line, "\"id\":"));
    } else if (strstr(line, "\"event\":\"chosen\"") != NULL) {
        player->chosen_count++;
    }
}

__attribute__((format(printf, 2, 3))) static void say(struct player *player, const char *format,
                                                      ...)
{
    char text[128];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    byte_buffer_append(&player->script, text, strlen(text) + 1);
    player->script.size--;
    if (seed_count != 0)
        fputs(text, stderr);
}

static void say_setup(struct player *player, const char *protocol, uint64_t seed)
{
    unsigned founders = player->nodes;

    if (strcmp(protocol, "sim") == 0) {
        say(player, "sim --seed %" PRIu64 " --operations 40\n", seed);
        return;
    }
    if (strcmp(protocol, "synod") != 0 && draw(player, 3) == 0)
        founders = 1 + draw(player, player->nodes);
    say(player, "%s seed=%" PRIu64 " nodes=%u founders=%u", protocol, seed, player->nodes,
        founders);
    if (draw(player, 4) == 0) {
        unsigned prepare = 1 + draw(player, founders);

        say(player, " prepare-quorum=%u vote-quorum=%u", prepare, founders + 1 - prepare);
    }
    say(player, "%s", draw(player, 3) == 0 ? " hold-timers" : "");
    say(player, "%s\n", draw(player, 3) == 0 ? " hold-messages" : "");
}

static void say_message_action(struct player *player)
{
    static const char *const verbs[] = {"deliver", "deliver", "deliver", "deliver",
                                        "deliver", "hold",    "drop",    "duplicate"};
    uint64_t id = player->flight_count > 0 ? player->flights[draw(player, player->flight_count)]
                                           : player->last_id;

    if (draw(player, 8) == 0)
        say(player, "delay %" PRIu64 " %" PRIu64 "\n", id,
            player->now_ns + draw(player, 8) * (30 * SIM_MILLISECOND));
    else
        say(player, "%s %" PRIu64 "\n", verbs[draw(player, COUNT(verbs))], id);
}

/* Adds a random action to the script. Cures are more frequent than faults, so that the cluster
 * makes progress. */
static void say_action(struct player *player)
{
    static const char *const faults[] = {"crash",  "freeze",  "stall", "add",
                                         "remove", "replace", "wipe"};
    static const char *const cures[] = {"restart", "restart", "thaw", "unstall", "timeout", "read"};
    unsigned percent = draw(player, 100), node = 1 + draw(player, player->nodes),
             other = 1 + draw(player, player->nodes + 1);

    say(player, "%" PRIu64 " ", player->now_ns);
    if (percent < 10)
        say(player, "propose %u v%u\n", node, other);
    else if (percent < 20)
        say(player, "%s %u\n", faults[draw(player, (unsigned)COUNT(faults) - !player->may_wipe)],
            node);
    else if (percent < 55)
        say(player, "%s %u\n", cures[draw(player, COUNT(cures))], node);
    else if (percent < 63)
        say(player, "%s %u %u\n", percent < 57 ? "cut" : "mend", node, other);
    else
        say_message_action(player);
}

static void player_play(struct player *player, unsigned turns)
{
    unsigned pace_ms = 4u << draw(player, 5);
    struct lab *lab;

    assert_int_equal(lab_open(&lab, transcript_text(&player->script), 0, player_on_event, player),
                     0);
    for (unsigned turn = 0; lab_run(lab, player->now_ns) && turn < turns; turn++) {
        assert_int_equal(lab_now(lab), player->now_ns);
        for (unsigned left = draw(player, 6); left > 0; left--) {
            size_t start = player->script.size;

            say_action(player);
            assert_int_equal(lab_act(lab, transcript_text(&player->script) + start), 0);
        }
        player->now_ns += draw(player, pace_ms) * SIM_MILLISECOND;
    }
    lab_close(lab);
}

static void player_check_replay(const struct player *player, uint64_t from_ns)
{
    const char *script = transcript_text(&player->script),
               *expected = transcript_text(&player->events);
    struct byte_buffer replay = transcript_play(script, from_ns, player->now_ns);

    while (*expected != '\0' && strtoull(expected + strlen("{\"at\":"), NULL, 10) < from_ns)
        expected += strcspn(expected, "\n") + 1;
    if (strcmp(transcript_text(&replay), expected) != 0) {
        fputs(script, stderr);
        fail_msg("a replay of this script from %" PRIu64 " ns differs", from_ns);
    }
    byte_buffer_release(&replay);
}

static void player_check_safety(const struct player *player)
{
    const char *violation = strstr(transcript_text(&player->events), "\"event\":\"violation\"");

    if (violation != NULL) {
        fputs(transcript_text(&player->script), stderr);
        fail_msg("this script ends with %s", violation);
    }
}

static void play_many(const char *protocol, uint64_t count, unsigned turns)
{
    static struct player player;
    uint64_t chosen_count = 0;

    for (uint64_t i = 0; i < (seed_count != 0 ? seed_count : count); i++) {
        memset(&player, 0, sizeof(player));
        prng_init(&player.prng, first_seed + i);
        player.nodes = 3 + draw(&player, 5);
        player.may_wipe = draw(&player, 2) == 0;
        say_setup(&player, protocol, first_seed + i);
        player_play(&player, turns);
        if (!player.may_wipe || strcmp(protocol, "synod") != 0)
            player_check_safety(&player);
        player_check_replay(&player, draw(&player, 2) == 0 ? 0 : player.now_ns / 2);
        chosen_count += player.chosen_count;
        byte_buffer_release(&player.script);
        byte_buffer_release(&player.events);
    }
    assert_true(chosen_count > 0);
}

static void test_synod(void **)
{
    play_many("synod", 100, 80);
}

static void test_register(void **)
{
    play_many("register", 15, 80);
}

static void test_log(void **)
{
    play_many("log", 15, 80);
}

static void test_sim(void **)
{
    play_many("sim", 5, 12);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_synod),
                                       cmocka_unit_test(test_register), cmocka_unit_test(test_log),
                                       cmocka_unit_test(test_sim)};

    if (argc == 3) {
        first_seed = strtoull(argv[1], NULL, 10);
        seed_count = strtoull(argv[2], NULL, 10);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
