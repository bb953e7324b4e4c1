/* SPDX-License-Identifier: MIT */
/* client_login.c -- keeps login tokens, shares them among clients, and drops refused ones. */
#include "client_login.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "client_inside.h"

void client_login_init(struct client_login *login, const char *user, const char *password)
{
    assert(user != NULL);
    assert(password != NULL);
    *login = (struct client_login){.user = user, .password = password};
    pthread_mutex_init(&login->mutex, NULL);
}

const char *client_user(const struct client *client)
{
    return client->login != NULL && !client->needs_no_token ? client->login->user : NULL;
}

bool client_token_is_usable(const char *token)
{
    size_t size = 0;

    while (token[size] > ' ' && token[size] <= '~')
        size++;
    return size > 0 && size < CLIENT_TOKEN_BYTES && token[size] == '\0';
}

static void login_copy_token(struct client_login *login, char *target, const char *source)
{
    pthread_mutex_lock(&login->mutex);
    memcpy(target, source, CLIENT_TOKEN_BYTES);
    pthread_mutex_unlock(&login->mutex);
}

static bool login_keep_token(struct client *client, const struct reply *reply)
{
    size_t size;
    const uint8_t *message = reply_message(reply, &size);
    Etcdserverpb__AuthenticateResponse *response = etcdserverpb__authenticate_response__unpack(
        NULL, size, message);
    bool is_usable = response != NULL && client_token_is_usable(response->token);

    if (is_usable) {
        snprintf(client->token, sizeof(client->token), "%s", response->token);
        login_copy_token(client->login, client->login->token, client->token);
        explicit_bzero(response->token, strlen(response->token));
        explicit_bzero((void *)(uintptr_t)message, size);
    }
    etcdserverpb__authenticate_response__free_unpacked(response, NULL);
    return is_usable;
}

bool client_take_login(struct client *client, const struct reply *reply, struct reply *failure)
{
    if (reply->code == GRPC_OK) {
        if (login_keep_token(client, reply))
            return true;
        reply_fail(failure, GRPC_INTERNAL, "the server's answer to the login has no usable token");
        return false;
    }
    client->needs_no_token = reply->code == GRPC_UNIMPLEMENTED ||
                             strstr(reply->text, "authentication is not enabled") != NULL;
    if (client->needs_no_token)
        return true;
    /* A server that is busy with other logins counts as unavailable, so the next one is tried. */
    reply_fail(failure, reply->code == GRPC_RESOURCE_EXHAUSTED ? GRPC_UNAVAILABLE : reply->code,
               reply->text);
    failure->has_status = reply->has_status;
    return false;
}

bool client_find_token(struct client *client)
{
    if (client->login == NULL || client->needs_no_token)
        return true;
    login_copy_token(client->login, client->token, client->login->token);
    return client->token[0] != '\0';
}

void client_drop_token(struct client *client)
{
    struct client_login *login = client->login;

    assert(login != NULL);
    pthread_mutex_lock(&login->mutex);
    if (strcmp(login->token, client->token) == 0)
        explicit_bzero(login->token, sizeof(login->token));
    pthread_mutex_unlock(&login->mutex);
    explicit_bzero(client->token, sizeof(client->token));
    client->needs_no_token = false;
}

/* Returns true if a new login may cure this error. It looks at the text, not at the code,
 * because etcd's locks, snapshots and watches report the same errors with other codes and
 * prefixes.
 *
 * "permission denied" and "user name not found" count only if the last login found
 * authentication off. They then show that it has been switched on since, and that the server,
 * lacking a token, took the user from the client's certificate.
 */
static bool login_may_cure(const struct client *client, const char *error_text)
{
    static const char *const texts[] = {"user name is empty", "invalid auth token"};

    /* Retry even without a login: etcd also sends this error to a user whom it identifies by a
     * client certificate. */
    if (strstr(error_text, "revision of auth store is old") != NULL)
        return true;
    if (client->login == NULL)
        return false;
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
        if (strstr(error_text, texts[i]) != NULL)
            return true;
    return client->needs_no_token && (strstr(error_text, "permission denied") != NULL ||
                                      strstr(error_text, "user name not found") != NULL);
}

bool client_should_log_in_again(struct client *client, const char *error_text, unsigned *repeats)
{
    if (*repeats >= CLIENT_LOGIN_REPEATS_MAX || !login_may_cure(client, error_text))
        return false;
    (*repeats)++;
    if (client->login != NULL)
        client_drop_token(client);
    return true;
}
