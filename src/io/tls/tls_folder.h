/* SPDX-License-Identifier: MIT */
/* tls_folder.h -- derives TLS settings from a folder that `decree cert` has made.
 *
 *     a member's folder:  ca.pem server.pem server-key.pem  peer-ca.pem peer.pem peer-key.pem  [crl.pem]
 *     a client's folder:  ca.pem [client.pem client-key.pem]  [crl.pem]
 *
 * Only settings that are NULL or empty are filled, so single flags override the folder.
 * error_text holds SENTENCE_BYTES. Errors: INVALID. */
#ifndef DECREE_TLS_TLS_FOLDER_H
#define DECREE_TLS_TLS_FOLDER_H

#include "tls_context.h"

#define TLS_FOLDER_PATH_BYTES 1024u

/* Storage for the paths that are derived from a folder. The settings point into it. */
struct tls_folder {
    struct tls_folder_side {
        char ca[TLS_FOLDER_PATH_BYTES], crl[TLS_FOLDER_PATH_BYTES];
        char cert[TLS_FOLDER_PATH_BYTES], key[TLS_FOLDER_PATH_BYTES];
    } client, peer;
};

/* Fills in the settings for a member's two ports, either of which may be NULL. It sets
 * client_cert_auth in both. To accept clients without a certificate, the caller clears that flag
 * and ca_file. */
[[nodiscard]] int tls_folder_member(struct tls_folder *folder, const char *path,
                                    struct tls_settings *client, struct tls_settings *peer,
                                    char *error_text);

[[nodiscard]] int tls_folder_client(struct tls_folder *folder, const char *path,
                                    struct tls_settings *settings, char *error_text);

#endif
