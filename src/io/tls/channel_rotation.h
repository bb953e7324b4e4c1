/* SPDX-License-Identifier: MIT */
/* channel_rotation.h -- finds the certificates that would be refused if the old CAs of a context were dropped. */
#ifndef DECREE_TLS_CHANNEL_ROTATION_H
#define DECREE_TLS_CHANNEL_ROTATION_H

#include "ca_rotation.h"
#include "tls_context.h"

void channel_rotation_read(const struct tls_context *context, struct ca_rotation *ret_rotation);

#endif
