/* SPDX-License-Identifier: MIT */
/* lab_script.c -- parses the lines of a script, which are untrusted. */
#include "lab_script.h"

#include <limits.h>
#include <string.h>

#include "utf8.h"
#include "world.h"

#define SPACES " \t\r\n"

static const struct script_verb {
    const char *name;
    const char *arguments; /* n: node, r: receiver, v: value, m: message, t: time */
    enum lab_verb verb;
    enum lab_network_verb network_verb;
} verbs[] = {
    {"propose", "nv", .verb = LAB_PROPOSE},
    {"read", "n", .verb = LAB_READ},
    {"timeout", "n", .verb = LAB_TIMEOUT},
    {"crash", "n", .verb = LAB_CRASH},
    {"restart", "n", .verb = LAB_RESTART},
    {"freeze", "n", .verb = LAB_FREEZE},
    {"thaw", "n", .verb = LAB_THAW},
    {"stall", "n", .verb = LAB_STALL},
    {"unstall", "n", .verb = LAB_UNSTALL},
    {"wipe", "n", .verb = LAB_WIPE},
    {"add", "n", .verb = LAB_ADD},
    {"remove", "n", .verb = LAB_REMOVE},
    {"replace", "n", .verb = LAB_REPLACE},
    {"cut", "nr", .network_verb = LAB_CUT},
    {"mend", "nr", .network_verb = LAB_MEND},
    {"deliver", "m", .network_verb = LAB_DELIVER},
    {"hold", "m", .network_verb = LAB_HOLD},
    {"drop", "m", .network_verb = LAB_DROP},
    {"duplicate", "m", .network_verb = LAB_DUPLICATE},
    {"delay", "mt", .network_verb = LAB_DELAY},
};

/* --- words --- */

static bool script_copy(char text[LAB_LINE_BYTES_MAX + 1], const char *line)
{
    size_t size = strlen(line);

    if (size > LAB_LINE_BYTES_MAX)
        return false;
    memcpy(text, line, size + 1);
    return true;
}

/* Cuts off the next word. It is empty at the end of the line. */
static char *script_word(char **rest)
{
    char *word = *rest + strspn(*rest, SPACES);

    *rest = word + strcspn(word, SPACES);
    if (**rest != '\0')
        *(*rest)++ = '\0';
    return word;
}

static bool script_number(const char *word, const char *unit, uint64_t max, uint64_t *ret_number)
{
    size_t digits = strspn(word, "0123456789");
    uint64_t number = 0;

    if (digits == 0 || strcmp(word + digits, unit) != 0)
        return false;
    for (size_t i = 0; i < digits; i++) {
        uint64_t digit = (uint64_t)(word[i] - '0');

        if (number > (max - digit) / 10)
            return false;
        number = number * 10 + digit;
    }
    *ret_number = number;
    return true;
}

static bool script_count(const char *word, unsigned *ret_count)
{
    uint64_t number;

    if (!script_number(word, "", UINT_MAX, &number) || number == 0)
        return false;
    *ret_count = (unsigned)number;
    return true;
}

static bool script_time(const char *word, uint64_t *ret_ns)
{
    uint64_t ms;

    if (!script_number(word, "ms", LAB_TIME_NS_MAX / SIM_MILLISECOND, &ms))
        return script_number(word, "", LAB_TIME_NS_MAX, ret_ns);
    *ret_ns = ms * SIM_MILLISECOND;
    return true;
}

static int script_hex(char digit)
{
    if (digit >= '0' && digit <= '9')
        return digit - '0';
    if (digit >= 'a' && digit <= 'f')
        return digit - 'a' + 10;
    return digit >= 'A' && digit <= 'F' ? digit - 'A' + 10 : -1;
}

/* Decodes the %XX escapes of a word in place. */
static bool script_text(char *word)
{
    size_t size = 0;

    for (const char *at = word; *at != '\0'; at++) {
        char byte = *at;

        if (byte == '%') {
            if (script_hex(at[1]) < 0 || script_hex(at[2]) < 0)
                return false;
            byte = (char)(script_hex(at[1]) * 16 + script_hex(at[2]));
            at += 2;
        }
        word[size++] = byte;
    }
    word[size] = '\0';
    return strlen(word) == size && utf8_is_text((const uint8_t *)word, size);
}

/* --- the setup --- */

static bool script_flag(struct lab_setup *setup, const char *word)
{
    if (strcmp(word, "hold-timers") == 0)
        setup->hold_timers = true;
    else if (strcmp(word, "hold-messages") == 0)
        setup->hold_messages = true;
    else
        return false;
    return true;
}

static bool script_setting(struct lab_setup *setup, char *word)
{
    char *value = strchr(word, '=');

    if (value == NULL)
        return script_flag(setup, word);
    *value++ = '\0';
    if (strcmp(word, "seed") == 0)
        return script_number(value, "", UINT64_MAX, &setup->seed);
    if (strcmp(word, "nodes") == 0)
        return script_count(value, &setup->nodes);
    if (strcmp(word, "founders") == 0)
        return script_count(value, &setup->founders);
    if (strcmp(word, "prepare-quorum") == 0)
        return script_count(value, &setup->prepare_quorum);
    return strcmp(word, "vote-quorum") == 0 && script_count(value, &setup->vote_quorum);
}

static const char *script_settings(struct lab_setup *setup, char *rest)
{
    for (char *word = script_word(&rest); *word != '\0'; word = script_word(&rest))
        if (!script_setting(setup, word))
            return "bad-setup";
    if (setup->nodes < LAB_NODES_MIN || setup->nodes > LAB_NODES_MAX)
        return "node-count";
    if (setup->founders == 0)
        setup->founders = setup->nodes;
    if (setup->founders > setup->nodes)
        return "founder-count";
    if (setup->prepare_quorum > setup->founders || setup->vote_quorum > setup->founders)
        return "quorum-size";
    return NULL;
}

static const char *script_options(struct lab_setup *setup, char *rest)
{
    for (char *word = script_word(&rest); *word != '\0'; word = script_word(&rest)) {
        if (setup->option_count == LAB_WORDS_MAX || !script_text(word))
            return "bad-setup";
        setup->options[setup->option_count++] = word;
    }
    return NULL;
}

const char *lab_setup_parse(struct lab_setup *setup, const char *line)
{
    static const char *const names[] = {
        [LAB_SYNOD] = "synod", [LAB_REGISTER] = "register", [LAB_LOG] = "log", [LAB_SIM] = "sim"};
    char *rest = setup->text;
    const char *name;

    *setup = (struct lab_setup){.seed = 1, .nodes = LAB_NODES_MIN};
    if (!script_copy(setup->text, line))
        return "bad-setup";
    name = script_word(&rest);
    for (enum lab_protocol_name i = LAB_SYNOD; i <= LAB_SIM; i++)
        if (strcmp(name, names[i]) == 0)
            setup->protocol = i;
    if (setup->protocol == 0)
        return "bad-setup";
    return setup->protocol == LAB_SIM ? script_options(setup, rest) : script_settings(setup, rest);
}

/* --- actions --- */

static const char *script_argument(struct lab_action *action, char kind, char *word)
{
    if (kind == 'n' || kind == 'r')
        return script_count(word, kind == 'n' ? &action->node : &action->to) ? NULL
                                                                             : "no-such-node";
    if (kind == 'm')
        return script_number(word, "", UINT64_MAX, &action->message) ? NULL : "bad-action";
    if (kind == 't')
        return script_time(word, &action->until_ns) ? NULL : "bad-time";
    if (*word == '\0' || !script_text(word) || strlen(word) > LAB_VALUE_BYTES_MAX)
        return "bad-value";
    memcpy(action->value, word, strlen(word) + 1);
    return NULL;
}

static const struct script_verb *script_find_verb(const char *name)
{
    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++)
        if (strcmp(name, verbs[i].name) == 0)
            return &verbs[i];
    return NULL;
}

const char *lab_action_parse(struct lab_action *action, const char *line)
{
    char text[LAB_LINE_BYTES_MAX + 1], *rest = text;
    const struct script_verb *verb;

    *action = (struct lab_action){0};
    if (!script_copy(text, line))
        return "bad-action";
    if (!script_time(script_word(&rest), &action->at_ns))
        return "bad-time";
    verb = script_find_verb(script_word(&rest));
    if (verb == NULL)
        return "bad-action";
    action->verb = verb->verb;
    action->network_verb = verb->network_verb;
    for (const char *kind = verb->arguments; *kind != '\0'; kind++) {
        const char *reason = script_argument(action, *kind, script_word(&rest));

        if (reason != NULL)
            return reason;
    }
    return *script_word(&rest) == '\0' ? NULL : "bad-action";
}
