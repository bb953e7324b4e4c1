/* SPDX-License-Identifier: MIT */
/* auth_print.h -- users, roles and permissions as etcdctl prints them.
 *
 * Names and keys are untrusted. Control characters, and bytes that are not UTF-8, appear as \xNN,
 * so that a name can neither control the terminal nor look like two lines.
 */
#ifndef DECREE_CMD_AUTH_PRINT_H
#define DECREE_CMD_AUTH_PRINT_H

#include <stdio.h>

#include "output.h"

/* Prints the pattern, with a name in the place of each %. Unused names are NULL. */
void auth_print(const char *pattern, const char *first, const char *second);
void auth_print_to(FILE *stream, const char *pattern, const char *first, const char *second);

/* Prints "[a, b)", "[a, <open ended>", or the key alone if the end is empty. */
void auth_print_range(ProtobufCBinaryData key, ProtobufCBinaryData end);

void auth_print_role(const char *name, const Etcdserverpb__AuthRoleGetResponse *role);

/* Works like output_answer(), for responses of the Auth service. */
bool auth_print_answer(enum output_format format, const ProtobufCMessage *response);

#endif
