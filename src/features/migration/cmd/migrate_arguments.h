/* SPDX-License-Identifier: MIT */
/* migrate_arguments.h -- the command line of `decree migrate`. */
#ifndef DECREE_CMD_MIGRATE_ARGUMENTS_H
#define DECREE_CMD_MIGRATE_ARGUMENTS_H

#include "client_options.h"
#include "migration.pb-c.h"
#include "password_input.h"

struct migrate_arguments {
    struct client_settings client; /* how to reach decree */
    const char *from, *to;
    const char *lost_side; /* the value of --without: "etcd", "decree" or NULL */
    bool cuts_over, goes_back, cancels, finishes, shows_status, only_checks;
    bool follows, is_forced, ignores_clients, reuses_revisions;
    uint64_t quiet_ms, pause_ms;
    /* These files, and the user and password below, give access to etcd. */
    const char *ca_file, *cert_file, *key_file;
    char user[PASSWORD_INPUT_BYTES], password[PASSWORD_INPUT_BYTES];
    /* This is the login for etcd. It is used for decree too, unless --user names another one. */
    struct client_login login;
};

/* Parses the command line. After an error it ends the process. */
void migrate_arguments_parse(int argc, char **argv, struct migrate_arguments *arguments);

/* Builds the source (etcd's addresses, login and certificates) from the arguments, and reads the files that they name.
 * Free it with decree__v1__migration_source__free_unpacked(). Returns 0, or an exit status after an error text on stderr. */
[[nodiscard]] int migrate_arguments_source(const struct migrate_arguments *arguments,
                                           Decree__V1__MigrationSource **ret_source);

#endif
