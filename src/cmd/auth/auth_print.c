/* SPDX-License-Identifier: MIT */
/* auth_print.c -- prints users, roles and permissions as etcdctl does; see auth_print.h. */
#include "auth_print.h"

#include <assert.h>
#include <string.h>

#include "commands.h"
#include "message_fields.h"
#include "utf8.h"

static void auth_print_escaped(FILE *stream, const uint8_t *text, size_t size)
{
    for (size_t at = 0; at < size;) {
        size_t length = utf8_printable(text + at, size - at);

        if (length == 0) {
            fprintf(stream, "\\x%02x", text[at++]);
        } else {
            fwrite(text + at, 1, length, stream);
            at += length;
        }
    }
}

void auth_print_to(FILE *stream, const char *pattern, const char *first, const char *second)
{
    const char *name = first;

    for (const char *at = pattern; *at != '\0'; at++) {
        if (*at != '%') {
            fputc(*at, stream);
            continue;
        }
        assert(name != NULL);
        auth_print_escaped(stream, (const uint8_t *)name, strlen(name));
        name = second;
    }
}

void auth_print(const char *pattern, const char *first, const char *second)
{
    auth_print_to(stdout, pattern, first, second);
}

/* ---- permissions ---- */

static bool is_zero_byte(ProtobufCBinaryData bytes)
{
    return bytes.len == 1 && bytes.data[0] == 0;
}

static bool is_prefix_range(ProtobufCBinaryData key, ProtobufCBinaryData end)
{
    size_t size = key.len;

    while (size > 0 && key.data[size - 1] == 0xff)
        size--;
    if (size == 0)
        return is_zero_byte(end);
    return end.len == size && memcmp(key.data, end.data, size - 1) == 0 &&
           end.data[size - 1] == key.data[size - 1] + 1;
}

void auth_print_range(ProtobufCBinaryData key, ProtobufCBinaryData end)
{
    if (end.len > 0)
        putchar('[');
    /* The range of all keys begins with a zero byte, which is not printed. */
    if (end.len == 0 || !is_zero_byte(key))
        auth_print_escaped(stdout, key.data, key.len);
    if (is_zero_byte(end)) {
        printf(", <open ended>");
    } else if (end.len > 0) {
        printf(", ");
        auth_print_escaped(stdout, end.data, end.len);
        putchar(')');
    }
}

static void auth_print_permissions(const Etcdserverpb__AuthRoleGetResponse *role,
                                   Authpb__Permission__Type type)
{
    for (size_t i = 0; i < role->n_perm; i++) {
        const Authpb__Permission *permission = role->perm[i];

        if (permission->permtype != type &&
            permission->permtype != AUTHPB__PERMISSION__TYPE__READWRITE)
            continue;
        putchar('\t');
        auth_print_range(permission->key, permission->range_end);
        if (is_prefix_range(permission->key, permission->range_end)) {
            printf(" (prefix ");
            auth_print_escaped(stdout, permission->key.data, permission->key.len);
            putchar(')');
        }
        putchar('\n');
    }
}

void auth_print_role(const char *name, const Etcdserverpb__AuthRoleGetResponse *role)
{
    auth_print("Role %\nKV Read:\n", name, NULL);
    auth_print_permissions(role, AUTHPB__PERMISSION__TYPE__READ);
    puts("KV Write:");
    auth_print_permissions(role, AUTHPB__PERMISSION__TYPE__WRITE);
}

/* ---- JSON and fields ---- */

/* Prints one field in the output format "fields". Like etcdctl, it puts two blanks before the
 * value of PermType, and prints all names of a list on one line. */
static void auth_print_field(void *context, const char *name, const char *value)
{
    bool *is_in_list = context;

    if (strcmp(name, "Roles") != 0 && strcmp(name, "Users") != 0) {
        printf("\"%s\" : %s%s\n", name, strcmp(name, "PermType") == 0 ? " " : "", value);
        return;
    }
    if (!*is_in_list)
        printf("\"%s\" :", name);
    printf(" %s", value);
    *is_in_list = true;
}

bool auth_print_answer(enum output_format format, const ProtobufCMessage *response)
{
    bool is_in_list = false;

    if (format == OUTPUT_JSON) {
        output_json(response);
        return true;
    }
    if (format != OUTPUT_FIELDS)
        return output_answer(format, response);
    message_fields_each(response, auth_print_field, &is_in_list);
    if (is_in_list)
        putchar('\n');
    else if (response->descriptor == &etcdserverpb__auth_role_list_response__descriptor)
        puts("\"Roles\" :");
    return true;
}
