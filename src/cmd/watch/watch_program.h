/* SPDX-License-Identifier: MIT */
/* watch_program.h -- the user's program that `decree watch` runs for each event.
 *
 * The program finds the event in its environment, quoted as etcdctl does it: ETCD_WATCH_REVISION (of the
 * answer), ETCD_WATCH_EVENT_TYPE ("PUT" or "DELETE"), ETCD_WATCH_KEY and ETCD_WATCH_VALUE.
 */
#ifndef DECREE_CMD_WATCH_PROGRAM_H
#define DECREE_CMD_WATCH_PROGRAM_H

#include "rpc.pb-c.h"

/* "PUT" or "DELETE". */
const char *watch_event_type(const Mvccpb__Event *event);

/* Runs the program, whose words end with NULL, and waits for its end. Returns EXIT_OK, or EXIT_FAILED after an
 * error text on stderr. */
int watch_program_run(char **program, const Mvccpb__Event *event, int64_t revision);

#endif
