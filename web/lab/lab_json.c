/* SPDX-License-Identifier: MIT */
/* lab_json.c -- see lab_json.h. */
#include "lab_json.h"

#include <inttypes.h>
#include <stdio.h>

#include "ballot.h"
#include "network.h"
#include "registers_core.h"
#include "utf8.h"

#define EXACT_MAX ((UINT64_C(1) << 53) - 1) /* JavaScript rounds larger numbers */
#define REPLACEMENT_CHARACTER 0xfffdu

static void json_append(struct byte_buffer *line, const char *text)
{
    byte_buffer_append(line, text, strlen(text));
}

void lab_json_raw(struct byte_buffer *line, const char *name, const char *json)
{
    if (line->size > 0 && line->data[line->size - 1] != '{' && line->data[line->size - 1] != '[')
        json_append(line, ",");
    if (name != NULL) {
        json_append(line, "\"");
        json_append(line, name);
        json_append(line, "\":");
    }
    json_append(line, json);
}

void lab_json_close(struct byte_buffer *line, char bracket)
{
    assert(bracket == '}' || bracket == ']');
    byte_buffer_append(line, &bracket, 1);
}

void lab_json_bool(struct byte_buffer *line, const char *name, bool value)
{
    lab_json_raw(line, name, value ? "true" : "false");
}

void lab_json_number(struct byte_buffer *line, const char *name, uint64_t number)
{
    char digits[24];

    snprintf(digits, sizeof(digits), "%" PRIu64, number);
    if (number > EXACT_MAX)
        lab_json_text(line, name, digits);
    else
        lab_json_raw(line, name, digits);
}

/* Appends the first character of the text as JSON. Returns the number of bytes that it has
 * consumed. */
static size_t json_character(struct byte_buffer *line, const uint8_t *text)
{
    size_t size = utf8_character(text, SIZE_MAX);
    char escape[8];

    if (size == 0 || *text < ' ') {
        snprintf(escape, sizeof(escape), "\\u%04x", size == 0 ? REPLACEMENT_CHARACTER : *text);
        json_append(line, escape);
        return 1;
    }
    if (*text == '"' || *text == '\\')
        json_append(line, "\\");
    byte_buffer_append(line, text, size);
    return size;
}

void lab_json_text(struct byte_buffer *line, const char *name, const char *text)
{
    if (text == NULL)
        return;
    lab_json_raw(line, name, "\"");
    while (*text != '\0')
        text += json_character(line, (const uint8_t *)text);
    json_append(line, "\"");
}

void lab_ballot_text(struct lab_ballot ballot, char ret_text[LAB_TEXT_BYTES])
{
    uint64_t round = ballot.exact.round, incarnation = 0;
    unsigned home = ballot.home != 0 ? ballot.home : ballot.exact.node;
    char restarts[12] = "", member[12] = "";

    if (ballot.is_of_register) {
        incarnation = round % (UINT64_C(1) << INCARNATION_BITS);
        round >>= INCARNATION_BITS;
    }
    if (incarnation > 1)
        snprintf(restarts, sizeof(restarts), "+%u", (unsigned)incarnation - 1);
    if (home != ballot.exact.node)
        snprintf(member, sizeof(member), "#%" PRIu32, ballot.exact.node);
    ret_text[0] = '\0';
    if (!ballot_is_bottom(ballot.exact))
        snprintf(ret_text, LAB_TEXT_BYTES, "%" PRIu64 "%s.n%u%s", round, restarts, home, member);
}

void lab_json_ballot(struct byte_buffer *line, const char *name, struct lab_ballot ballot)
{
    char text[LAB_TEXT_BYTES];

    lab_ballot_text(ballot, text);
    lab_json_text(line, name, text);
}

void lab_json_nodes(struct byte_buffer *line, const char *name, unsigned set)
{
    lab_json_raw(line, name, "[");
    for (unsigned id = 1; id <= SIM_NODES_MAX; id++)
        if ((set >> id & 1) != 0)
            lab_json_number(line, NULL, id);
    lab_json_close(line, ']');
}

void lab_json_vote(struct byte_buffer *line, const struct lab_vote *vote)
{
    lab_json_number(line, "slot", vote->slot);
    if (vote->key[0] != '\0')
        lab_json_text(line, "key", vote->key);
    lab_json_ballot(line, "ballot", vote->ballot);
    lab_json_text(line, "value", vote->value);
    lab_json_text(line, "special", vote->special);
}

void lab_json_votes(struct byte_buffer *line, const char *name, const struct lab_vote *votes,
                    unsigned count, bool of_node)
{
    assert(count <= LAB_VOTES_MAX);
    lab_json_raw(line, name, "[");
    for (unsigned i = 0; i < count; i++) {
        lab_json_raw(line, NULL, "{");
        lab_json_vote(line, &votes[i]);
        if (of_node)
            lab_json_bool(line, "decided", votes[i].decided);
        lab_json_close(line, '}');
    }
    lab_json_close(line, ']');
}
