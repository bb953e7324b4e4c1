/* SPDX-License-Identifier: MIT */
/* ca_rotation.h -- describes who still depends on an old CA. A CA is old if its file also has one that begins later. */
#ifndef DECREE_BASE_CA_ROTATION_H
#define DECREE_BASE_CA_ROTATION_H

#include <stdint.h>

#include "channel_peer.h"

#define CA_NAME_BYTES 132u
#define OLD_CA_USERS_MAX 8u
/* A client that has left is remembered this long, unless it returns with a new certificate. */
#define OLD_CA_USER_SECONDS 3600

/* The connections from one host with one common name. All texts are untrusted. */
struct old_ca_user {
    char common_name[CHANNEL_NAME_BYTES], host[CHANNEL_ADDRESS_BYTES], ca[CA_NAME_BYTES];
    int64_t seen; /* in seconds since 1970; 0 if the entry is free */
    bool is_connected;
};

struct ca_rotation {
    char newest_ca[CA_NAME_BYTES];  /* empty without a file of CAs */
    char own_old_ca[CA_NAME_BYTES]; /* the old CA of this side's certificate, or empty */
    /* The users of accepted connections. A further one replaces the one that was seen longest ago. */
    struct old_ca_user users[OLD_CA_USERS_MAX];
};

#endif
