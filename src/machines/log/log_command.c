/* SPDX-License-Identifier: MIT */
/* log_command.c -- encodes and decodes items, in the format of log_command.h. */
#include "log_command.h"

#define OP_ENTER 1u
#define OP_LIMIT 2u
#define OP_USER 3u

size_t log_command_size(const struct log_command *command, const struct decree_log_value *values)
{
    size_t size = 2 + varint_bytes(command->origin) + varint_bytes(command->request_id) +
                  varint_bytes(command->value_count);

    assert(command->value_count >= 1);
    assert(command->value_count <= DECREE_LOG_VALUES_MAX);
    for (uint32_t i = 0; i < command->value_count; i++) {
        if (values[i].size > LOG_COMMAND_BYTES_MAX || size > LOG_COMMAND_BYTES_MAX)
            return (size_t)LOG_COMMAND_BYTES_MAX + 1;
        size += varint_bytes(values[i].size) + values[i].size;
    }
    return size;
}

void log_command_encode(const struct log_command *command, const struct decree_log_value *values,
                        uint8_t *data, size_t size)
{
    struct writer writer;

    assert(command->origin >= 1);
    assert(command->origin <= LOG_ORIGIN_MAX);
    writer_init(&writer, data, size);
    write_u8(&writer, LOG_MACHINE);
    write_u8(&writer, OP_ENTER);
    write_varint(&writer, command->origin);
    write_varint(&writer, command->request_id);
    write_varint(&writer, command->value_count);
    for (uint32_t i = 0; i < command->value_count; i++) {
        write_varint(&writer, values[i].size);
        write_bytes(&writer, values[i].data, values[i].size);
    }
    assert(!writer.failed);
    assert(writer.at == writer.end);
}

bool log_command_decode(const uint8_t *data, size_t size, struct log_command *ret_command)
{
    struct reader reader, values;
    uint64_t origin, request_id, count;
    uint8_t machine, op;

    if (size > LOG_COMMAND_BYTES_MAX)
        return false;
    reader_init(&reader, data, size);
    machine = read_u8(&reader);
    op = read_u8(&reader);
    origin = read_varint(&reader);
    request_id = read_varint(&reader);
    count = read_varint(&reader);
    if (reader.failed || machine != LOG_MACHINE || op != OP_ENTER || origin < 1 ||
        origin > LOG_ORIGIN_MAX || count < 1 || count > DECREE_LOG_VALUES_MAX)
        return false;
    values = reader;
    for (uint64_t i = 0; i < count; i++) {
        uint64_t value_size = read_varint(&reader);

        /* Check the size before a 32-bit size_t could truncate it. */
        if (value_size > reader_left(&reader))
            return false;
        (void)read_bytes(&reader, (size_t)value_size);
    }
    *ret_command = (struct log_command){.origin = (decree_node_id)origin,
                                        .request_id = request_id,
                                        .value_count = (uint32_t)count,
                                        .values = values};
    return reader_done(&reader);
}

struct decree_log_value log_command_next(struct log_command *command)
{
    struct decree_log_value value;

    value.size = (size_t)read_varint(&command->values);
    value.data = read_bytes(&command->values, value.size);
    assert(!command->values.failed);
    return value;
}

uint32_t log_limits_encode(const struct log_limits *limits, uint8_t data[LOG_LIMITS_BYTES_MAX])
{
    struct writer writer;

    writer_init(&writer, data, LOG_LIMITS_BYTES_MAX);
    write_u8(&writer, LOG_MACHINE);
    write_u8(&writer, OP_LIMIT);
    write_varint(&writer, limits->items);
    write_varint(&writer, limits->bytes);
    assert(!writer.failed);
    return (uint32_t)(writer.at - data);
}

bool log_limits_decode(const uint8_t *data, size_t size, struct log_limits *ret_limits)
{
    struct reader reader;
    uint8_t machine, op;

    reader_init(&reader, data, size);
    machine = read_u8(&reader);
    op = read_u8(&reader);
    ret_limits->items = read_varint(&reader);
    ret_limits->bytes = read_varint(&reader);
    return reader_done(&reader) && machine == LOG_MACHINE && op == OP_LIMIT;
}

void log_user_encode(const struct log_user *user, uint8_t *data)
{
    struct writer writer;

    writer_init(&writer, data, LOG_USER_HEAD_BYTES + (size_t)user->name_size);
    write_u8(&writer, LOG_MACHINE);
    write_u8(&writer, OP_USER);
    write_u64(&writer, user->revision);
    write_u16(&writer, user->name_size);
    write_bytes(&writer, user->name, user->name_size);
    assert(!writer.failed);
}

size_t log_user_decode(const uint8_t *data, size_t size, struct log_user *ret_user)
{
    struct reader reader;
    struct log_user user;

    if (size < LOG_USER_HEAD_BYTES || data[0] != LOG_MACHINE || data[1] != OP_USER)
        return 0;
    reader_init(&reader, data + 2, size - 2);
    user.revision = read_u64(&reader);
    user.name_size = read_u16(&reader);
    user.name = read_bytes(&reader, user.name_size);
    if (reader.failed)
        return 0;
    *ret_user = user;
    return size - reader_left(&reader);
}
