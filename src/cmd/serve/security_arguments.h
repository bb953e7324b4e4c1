/* SPDX-License-Identifier: MIT */
/* security_arguments.h -- the options of `decree serve` for TLS, users and limits that etcd does not have. */
#ifndef DECREE_CMD_SECURITY_ARGUMENTS_H
#define DECREE_CMD_SECURITY_ARGUMENTS_H

#include <argp.h>
#include <stdbool.h>
#include <stdint.h>

#define SECURITY_GROUP 5 /* of --help */

struct security_arguments { /* NULL and 0: not given */
    const char *certs, *audit_file, *root_password_file;
    bool clients_allow_plain, peers_allow_plain, public_member_list;
    uint32_t user_requests_max, header_bytes_max, header_count_max, request_ms;
};

/* Its input is a struct security_arguments. */
extern const struct argp security_argp;

#endif
