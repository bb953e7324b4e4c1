/* SPDX-License-Identifier: MIT */
/* master_script.h -- the lines of a script for `decree master`.
 *
 *     ID start N PORT          start process ID of N, or start it again after a crash
 *     ID msg NAME TEXT         give the process a text for the log
 *     -1 waitForAck NAME       wait until that text is in the log. An ID in place of -1 names the
 *                              process that gets the text if the first one has crashed
 *     ID get chatLog           print the log as that process has it
 *     ID crash | crashAfterP1b | crashAfterP2b | crashP1a [IDS] | crashP2a [IDS] | crashDecision [IDS]
 *     exit
 *
 * Keywords are not case-sensitive. A # at the beginning of a line or after a space begins a
 * comment, except in a TEXT.
 */
#ifndef DECREE_CMD_MASTER_SCRIPT_H
#define DECREE_CMD_MASTER_SCRIPT_H

#include <stdint.h>

#include "sentence.h"

enum script_verb {
    SCRIPT_NOTHING = 1, /* an empty line, or a comment */
    SCRIPT_START,
    SCRIPT_MSG,
    SCRIPT_WAIT,
    SCRIPT_GET,
    SCRIPT_CRASH, /* The process must crash at once. */
    SCRIPT_ARM,   /* The process must crash when it reaches a certain point of the protocol. */
    SCRIPT_EXIT
};

struct script_line { /* A parsed line of a script. Its strings are borrowed. */
    enum script_verb verb;
    int id; /* the process that the line is for; -1: any process (only for SCRIPT_WAIT) */
    uint32_t count;
    uint16_t port;
    const char *name; /* the name of the message */
    const char *text; /* the text of the message, or the crash order to send to the process */
};

/* Parses the line, and modifies it in place. Returns false if it is invalid, with a reason in
 * `sentence`. */
bool script_parse(char *line, struct script_line *ret_line, char *sentence);

#endif
