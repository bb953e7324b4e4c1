/* SPDX-License-Identifier: MIT */
/* machine.h -- the interface through which a node reaches its replicated, deterministic state
 * machine.
 *
 * The node calls apply() on its own thread, once for each decided command, in slot order. It skips
 * no-ops. The result must depend only on the command and on the commands before it, so apply() may
 * use no clock and no randomness.
 */
#ifndef DECREE_PORT_MACHINE_H
#define DECREE_PORT_MACHINE_H

#include <decree/node.h>

#endif
