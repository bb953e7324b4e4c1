/* SPDX-License-Identifier: MIT */
/* sim_machine.c -- keeps the numbers of sim_machine.h in an array that grows. */
#include "sim_machine.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"
#include "bytes.h"

#define SIM_MACHINE_MACHINE 0x4bu
#define SIM_MACHINE_APP 0x47u
#define SIM_MACHINE_KEY_MAX 1000000u

void sim_machine_release(struct sim_machine *machine)
{
    free(machine->values);
    *machine = (struct sim_machine){0};
}

struct decree_value *sim_machine_encode(const struct sim_machine_command *command, uint32_t padding)
{
    uint32_t size = SIM_MACHINE_COMMAND_BYTES + padding;
    uint8_t *bytes = malloc(size);
    struct decree_value *value;
    struct writer writer;

    assert(bytes != NULL);
    writer_init(&writer, bytes, size);
    write_u8(&writer, command->app != NULL ? SIM_MACHINE_APP : SIM_MACHINE_MACHINE);
    write_u64(&writer, command->operation);
    write_u8(&writer, (uint8_t)command->kind);
    write_u32(&writer, command->key);
    write_u64(&writer, command->value);
    if (command->app != NULL)
        write_bytes(&writer, command->app, padding);
    else
        memset(writer.at, (int)(command->operation & 0xff), padding);
    value = decree_value_copy(bytes, size);
    free(bytes);
    assert(value != NULL);
    return value;
}

bool sim_machine_is_padding(const uint8_t *data, size_t size, uint8_t byte)
{
    return size == 0 || (data[0] == byte && memcmp(data, data + 1, size - 1) == 0);
}

bool sim_machine_decode(struct sim_machine_command *ret_command, const uint8_t *data, uint32_t size)
{
    struct sim_machine_command command;
    struct reader reader;
    uint8_t machine, kind;

    reader_init(&reader, data, size);
    machine = read_u8(&reader);
    if (machine != SIM_MACHINE_MACHINE && machine != SIM_MACHINE_APP)
        return false;
    command.operation = read_u64(&reader);
    kind = read_u8(&reader);
    command.key = read_u32(&reader);
    command.value = read_u64(&reader);
    if (reader.failed || (kind != OPERATION_PUT && kind != OPERATION_SWAP) ||
        command.key >= SIM_MACHINE_KEY_MAX)
        return false;
    command.kind = (enum operation_kind)kind;
    command.app = machine == SIM_MACHINE_APP ? reader.at : NULL;
    if (machine != SIM_MACHINE_APP &&
        !sim_machine_is_padding(reader.at, reader_left(&reader), (uint8_t)command.operation))
        return false;
    *ret_command = command;
    return true;
}

uint64_t *sim_machine_apply(struct sim_machine *machine, const struct sim_machine_command *command)
{
    assert(command->key < SIM_MACHINE_KEY_MAX);
    ARRAY_EXTEND(machine->values, machine->count, command->key + 1);
    machine->previous = machine->values[command->key];
    machine->values[command->key] = command->value;
    return &machine->previous;
}

uint64_t sim_machine_read(const struct sim_machine *machine, uint32_t key)
{
    return key < machine->count ? machine->values[key] : 0;
}
