/* SPDX-License-Identifier: MIT */
/* client_login.h -- a user's name and password, and the token of the last login.
 *
 * A client logs in before its first call, and continues without a token if authentication is
 * off. When a server refuses the token, the client logs in again and repeats the call.
 *
 * Several clients may share one login and its token, even across threads. The servers then hash
 * the password only once. A shared token also lets `decree status --cluster` ask a member that
 * cannot reach a quorum, where a new login would fail.
 */
#ifndef DECREE_CLIENT_CLIENT_LOGIN_H
#define DECREE_CLIENT_CLIENT_LOGIN_H

#include <pthread.h>

#define CLIENT_TOKEN_BYTES 8192u
/* When its token is refused, a call logs in again at most this many times. */
#define CLIENT_LOGIN_REPEATS_MAX 5u

struct client_login {
    const char *user, *password; /* borrowed */
    const char *path;            /* the method that logs in; NULL: etcd's */
    pthread_mutex_t mutex;       /* guards `token` */
    char token[CLIENT_TOKEN_BYTES];
};

void client_login_init(struct client_login *login, const char *user, const char *password);

/* Returns true if the token fits into a header field. */
bool client_token_is_usable(const char *token);

#endif
