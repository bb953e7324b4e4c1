/* SPDX-License-Identifier: MIT */
/* tls_folder.c -- see tls_folder.h. This file only checks that a folder is of the expected kind,
 * a member's or a client's. Other faults are reported when the context reads the files. */
#include "tls_folder.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <decree/error.h>

#include "sentence.h"

static void folder_join(const char *path, const char *name, char *ret_path)
{
    (void)snprintf(ret_path, TLS_FOLDER_PATH_BYTES, "%s%s%s", path,
                   path[strlen(path) - 1] == '/' ? "" : "/", name);
}

/* Returns true if the folder has this file. A broken link counts, so that it is reported and not
 * ignored. */
static bool folder_has(const char *path, const char *name)
{
    char file[TLS_FOLDER_PATH_BYTES];
    struct stat status;

    folder_join(path, name, file);
    return lstat(file, &status) == 0 || errno != ENOENT;
}

static int folder_check(const char *path, const char *kind, char *error_text)
{
    struct stat status;

    if (strlen(path) > TLS_FOLDER_PATH_BYTES - sizeof("/server-key.pem"))
        return sentence_fail(error_text, DECREE_INVALID, "the path is too long: %s", path);
    if (stat(path, &status) != 0 || (S_ISDIR(status.st_mode) && access(path, X_OK) != 0))
        return sentence_fail(
            error_text, DECREE_INVALID,
            "cannot open the folder of certificates %s: %s; `decree cert --help` shows how to make one",
            path, strerror(errno));
    if (!S_ISDIR(status.st_mode))
        return sentence_fail(error_text, DECREE_INVALID,
                             "%s is a file: name the folder that `decree cert %s` has made", path,
                             kind);
    if (folder_has(path, "ca-keys.pem"))
        return sentence_fail(error_text, DECREE_INVALID,
                             "%s is the folder of the CAs: name the folder of one %s inside it",
                             path, kind);
    return 0;
}

static void folder_fill(const char *path, const char *name, char *storage, const char **setting)
{
    if (*setting != NULL && **setting != '\0')
        return;
    folder_join(path, name, storage);
    *setting = storage;
}

static void folder_fill_trust(const char *path, const char *ca_name, struct tls_folder_side *side,
                              struct tls_settings *settings)
{
    folder_fill(path, ca_name, side->ca, &settings->ca_file);
    if (folder_has(path, "crl.pem"))
        folder_fill(path, "crl.pem", side->crl, &settings->crl_file);
}

int tls_folder_member(struct tls_folder *folder, const char *path, struct tls_settings *client,
                      struct tls_settings *peer, char *error_text)
{
    int error = folder_check(path, "member", error_text);

    if (error != 0)
        return error;
    if (folder_has(path, "client.pem") && !folder_has(path, "server.pem"))
        return sentence_fail(
            error_text, DECREE_INVALID,
            "%s is a client's folder and has no server.pem: `decree cert member NAME HOST` makes a member's folder",
            path);
    if (client != NULL) {
        folder_fill_trust(path, "ca.pem", &folder->client, client);
        folder_fill(path, "server.pem", folder->client.cert, &client->cert_file);
        folder_fill(path, "server-key.pem", folder->client.key, &client->key_file);
        client->client_cert_auth = true;
    }
    if (peer != NULL) {
        folder_fill_trust(path, "peer-ca.pem", &folder->peer, peer);
        folder_fill(path, "peer.pem", folder->peer.cert, &peer->cert_file);
        folder_fill(path, "peer-key.pem", folder->peer.key, &peer->key_file);
        peer->client_cert_auth = true;
    }
    return 0;
}

int tls_folder_client(struct tls_folder *folder, const char *path, struct tls_settings *settings,
                      char *error_text)
{
    int error = folder_check(path, "client", error_text);

    if (error != 0)
        return error;
    if (folder_has(path, "client.pem") || folder_has(path, "client-key.pem")) {
        folder_fill(path, "client.pem", folder->client.cert, &settings->cert_file);
        folder_fill(path, "client-key.pem", folder->client.key, &settings->key_file);
    } else if (folder_has(path, "server.pem")) {
        return sentence_fail(
            error_text, DECREE_INVALID,
            "%s is a member's folder and has no client.pem: `decree cert client NAME` makes a client's folder",
            path);
    }
    folder_fill_trust(path, "ca.pem", &folder->client, settings);
    return 0;
}
