/* SPDX-License-Identifier: MIT */
/* auth_options.h -- the settings of a member for logins, tokens and the audit log. */
#ifndef DECREE_ETCD_AUTH_OPTIONS_H
#define DECREE_ETCD_AUTH_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

struct auth_options {        /* strings are borrowed; 0 and NULL take the default */
    const char *token;       /* as --auth-token: "simple", the default, or "jwt,sign-method=..." */
    uint32_t token_seconds;  /* that a simple token lives without use; default 300 */
    uint32_t bcrypt_cost;    /* default 10 */
    bool common_names;       /* the common name of a client's certificate names its user */
    bool public_member_list; /* MemberList needs no user */
    const char *audit_file;
    const char *root_password_file; /* the member gives root this password once it can */
    uint32_t user_requests_max;     /* open calls of one user at this member; default 65,536 */
};

#define BCRYPT_COST_DEFAULT 10u

#endif
