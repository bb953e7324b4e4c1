/* SPDX-License-Identifier: MIT */
/* sim_proto_wire.h -- encodes simulated messages as protobuf or JSON, for --wire.
 *
 * It is not in sim/, so that the simulator in libdecree does not need protobuf.
 */
#ifndef DECREE_CMD_SIM_PROTO_WIRE_H
#define DECREE_CMD_SIM_PROTO_WIRE_H

#include "sim_wire.h"

extern const struct sim_wire_ops sim_proto_wire;

#endif
