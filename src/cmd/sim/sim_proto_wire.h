/* SPDX-License-Identifier: MIT */
/* sim_proto_wire.h -- encodes simulated messages as protobuf or JSON, for --wire.
 *
 * This is no part of sim/, so that libdecree has the simulator also without protobuf.
 */
#ifndef DECREE_CMD_SIM_PROTO_WIRE_H
#define DECREE_CMD_SIM_PROTO_WIRE_H

#include "sim_wire.h"

extern const struct sim_wire_ops sim_proto_wire;

#endif
