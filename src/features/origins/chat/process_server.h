/* SPDX-License-Identifier: MIT */
/* process_server.h -- one process of the replicated chat log. It runs a node with all roles of
 * Paxos, and has a port on which a master talks to it.
 *
 * The process accepts these lines. Keywords are not case-sensitive.
 *
 *     msg ID TEXT          put the text into the log; ID is the sender's name for it
 *     get chatLog [SLOT]   return the log; with SLOT, wait until it has every slot up to SLOT
 *     crash                crash at once
 *     crashAfterP1b        crash after the next promise
 *     crashAfterP2b        crash after the next vote
 *     crashP1a [IDS]       send the next request for promises only to IDS, and crash
 *     crashP2a [IDS]       send the next request for votes only to IDS, and crash
 *     crashDecision [IDS]  as the leader, send the next decision only to IDS, and crash
 *     ping, help
 *
 * Each answer begins with its length, and there is no separator between answers:
 *
 *     LENGTH-ack ID SLOT       the text is in SLOT; a repeated text keeps its first slot
 *     LENGTH-chatLog A,B,C     the texts in the order of their slots
 *     LENGTH-pong, LENGTH-help ..., LENGTH-error SENTENCE
 *
 * Only a leader reaches the last three crash points. After such an order, the next msg makes this
 * process start an election. Otherwise a process starts an election only while one of its own
 * messages waits. So a slot that a crash has left undecided stays so until the next message.
 */
#ifndef DECREE_CMD_PROCESS_SERVER_H
#define DECREE_CMD_PROCESS_SERVER_H

#include "logger.h"
#include "run_folder.h"

#define MESSAGE_ID_BYTES 64u

struct process_options { /* The options are borrowed until process_run() returns. */
    uint32_t id, count;
    uint16_t port;
    bool any_port; /* If `port` is taken, the process listens on another port. */
    const char *folder;
    const struct logger *logger;
};

/* Runs the process until SIGTERM or SIGINT, and then returns 0. Once its port is open, it prints a
 * line that begins with 'ready' to standard output. If it cannot start, it returns a decree_error,
 * with a reason in `sentence` (SENTENCE_BYTES). */
[[nodiscard]] int process_run(const struct process_options *options, char *sentence);

#endif
