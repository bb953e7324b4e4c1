/* SPDX-License-Identifier: MIT */
/* start_refusal.c -- writes the error message for a refused start, and fills in its
 * placeholders. */
#include "start_refusal.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <decree/error.h>

#include "sentence.h"

#define CAUSE 1
/* The text that replaces a placeholder is cut at this size. Otherwise a long path could leave no
 * room for the advice at the end of the message. */
#define PART_BYTES_MAX 511
#define REFUSAL_ROW(kind, error, error_text) [REFUSAL_##kind] = {error, error_text},

static const struct {
    int error;
    const char *error_text;
} ROWS[] = {REFUSAL_TABLE(REFUSAL_ROW)};

static const struct words {
    const char *replace, *add, *list, *recover, *again;
} WORDS[] = {
    [REFUSAL_IN_SERVER] = {"decree member replace", "decree member add", "decree member list",
                           "decree recover", "start this one again"},
    [REFUSAL_IN_LIBRARY] = {"decree member replace --data DIR", "decree member add --data DIR",
                            "decree member list --data DIR", "decree_node_recover()",
                            "open this one with members.join or members.join_as"},
    [REFUSAL_IN_LOG] = {"CHANGE REPLACE", "CHANGE ADD", "MEMBERS", "decree recover",
                        "start this one again"},
    [REFUSAL_IN_GROUP] = {"DECREE_CHANGE_REPLACE", "DECREE_CHANGE_ADD", "decree_node_members()",
                          "decree_group_recover()", "open this one with members.join"},
};

/* A group (features/groups/) is one of many clusters that a process serves. Its refusals use these
 * messages instead of the usual ones. All groups of a process share one data directory, so a
 * refusal must not advise to delete or move that directory. */
static const char *const GROUP_ERROR_TEXTS[REFUSAL_KINDS] = {
    /* NOLINTBEGIN(bugprone-suspicious-missing-comma): each sentence takes several lines */
    [REFUSAL_CANNOT_REPAIR] = "{detail}; the member cannot repair itself, because it is the only "
                              "voter or a quorum is 1: `{recover}` makes a new group of the rest",
    [REFUSAL_ALONE_NEEDS_REPAIR] = "{folder} has lost records, and the group has no other member; "
                                   "`{recover}` makes a new group of the rest",
    [REFUSAL_NO_ANSWER] = "no other listed process answers for this group; list one that has it "
                          "open, and run `{add}` there before {name} joins",
    [REFUSAL_UNMATCHED] = "the running group has no member {other} at {detail}, port {0}; compare "
                          "with `{list}`, and run `{add}` before a new member joins",
    [REFUSAL_REMOVED] = "{name} has been permanently removed from this group; close the group, and "
                        "delete its data with decree_group_remove()",
    [REFUSAL_FOREIGN] =
        "the data of this group are not those of {name} in the running one, or most other members "
        "have lost theirs. If they have the right data, use decree_group_remove() here, run "
        "`{replace} {name}` there, and {again}. If this one has, close them and run `{recover}` here",
    [REFUSAL_SUPERSEDED] =
        "{other} belongs to a new group that was recovered from this one, and {name} is not a "
        "member of it. This member may have commands that the new group lacks. To give them up, use "
        "decree_group_remove() here, run `{add}` there, and {again}",
    /* NOLINTEND(bugprone-suspicious-missing-comma) */
};

static int refusal_error(const struct start_refusal *refusal)
{
    assert(refusal->kind != REFUSAL_NONE && refusal->kind < REFUSAL_KINDS);
    return ROWS[refusal->kind].error == CAUSE ? refusal->cause : ROWS[refusal->kind].error;
}

int start_refuse(struct start_refusal *refusal, enum refusal_kind kind)
{
    refusal->kind = kind;
    return refusal_error(refusal);
}

const char *start_replace_command(enum refusal_wording wording)
{
    return WORDS[wording].replace;
}

const char *start_recover_command(enum refusal_wording wording)
{
    return WORDS[wording].recover;
}

/* Writes the text for the placeholder at the beginning of `rest`, and returns the result of
 * snprintf(). */
static int fill_placeholder(const struct start_refusal *refusal, const struct words *words,
                            const char *rest, char *ret_text, size_t size)
{
    const char *const texts[][2] = {
        {"{name}", refusal->name},     {"{other}", refusal->other},   {"{folder}", refusal->folder},
        {"{detail}", refusal->detail}, {"{replace}", words->replace}, {"{add}", words->add},
        {"{list}", words->list},       {"{recover}", words->recover}, {"{again}", words->again}};
    const uint64_t *numbers = refusal->numbers;

    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        if (strncmp(rest, texts[i][0], strlen(texts[i][0])) == 0)
            return snprintf(ret_text, size, "%.*s", PART_BYTES_MAX, texts[i][1]);
    if (strncmp(rest, "{mode}", strlen("{mode}")) == 0)
        return snprintf(ret_text, size, "%03" PRIo64, numbers[2]);
    if (strncmp(rest, "{agreed}", strlen("{agreed}")) == 0)
        return numbers[1] == 0
                   ? 0
                   : snprintf(ret_text, size, "; they agreed at slot %" PRIu64, numbers[1]);
    assert(rest[1] >= '0' && rest[1] <= '2');
    return snprintf(ret_text, size, "%" PRIu64, numbers[rest[1] - '0']);
}

int start_refusal_write(const struct start_refusal *refusal, enum refusal_wording wording,
                        char *ret_error_text)
{
    int error = refusal_error(refusal);
    const char *at = wording == REFUSAL_IN_GROUP ? GROUP_ERROR_TEXTS[refusal->kind] : NULL;
    size_t used = 0;

    if (at == NULL)
        at = ROWS[refusal->kind].error_text;
    for (; *at != '\0' && used < SENTENCE_BYTES; at++) {
        if (*at != '{') {
            ret_error_text[used++] = *at;
            continue;
        }
        used += (size_t)fill_placeholder(refusal, &WORDS[wording], at, ret_error_text + used,
                                         SENTENCE_BYTES - used);
        at = strchr(at, '}');
    }
    ret_error_text[used < SENTENCE_BYTES ? used : SENTENCE_BYTES - 1] = '\0';
    return error;
}
