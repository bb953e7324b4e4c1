/* SPDX-License-Identifier: MIT */
/* sim_machine.h -- the state machine that simulated clusters replicate: an array of numbers, each 0
 * at first. Clients see each number as a register.
 *
 *     command    type u8 | operation u64 | kind u8 | key u32 | value u64 | padding
 *
 * The type is 0x4b, the byte with which the commands of machines/kv/ begin too. The padding only
 * varies the command's size. With the type 0x47, a command for a second state machine
 * (sim_app.h) takes the place of the padding.
 *
 * It does not recognise repeated commands: if the log has an operation twice, it applies it twice,
 * and a checker notices.
 */
#ifndef DECREE_SIM_MACHINE_H
#define DECREE_SIM_MACHINE_H

#include <decree/paxos.h>

#include "check_linearizability.h"

#define SIM_MACHINE_COMMAND_BYTES 22u

struct sim_machine {
    uint64_t *values;
    size_t count;
    uint64_t previous; /* the number that the last command found at its key */
};

struct sim_machine_command {
    uint64_t operation;
    enum operation_kind kind;
    uint32_t key;
    uint64_t value;
    /* These bytes are used as the command's padding. If this is NULL, a fixed pattern is used. */
    const uint8_t *app;
};

void sim_machine_release(struct sim_machine *machine);

/* Returns the command and its padding as a value, with one reference. */
struct decree_value *sim_machine_encode(const struct sim_machine_command *command,
                                        uint32_t padding);

/* Returns true if all bytes have this value. */
bool sim_machine_is_padding(const uint8_t *data, size_t size, uint8_t byte);

/* Decodes a command. Returns false if the bytes are not a valid command. */
bool sim_machine_decode(struct sim_machine_command *ret_command, const uint8_t *data,
                        uint32_t size);

/* Applies the command, and returns the number that its key had before. The pointer is valid until
 * the next call. */
uint64_t *sim_machine_apply(struct sim_machine *machine, const struct sim_machine_command *command);

uint64_t sim_machine_read(const struct sim_machine *machine, uint32_t key);

#endif
