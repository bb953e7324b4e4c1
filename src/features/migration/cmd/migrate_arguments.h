/* SPDX-License-Identifier: MIT */
/* migrate_arguments.h -- the command line of `decree migrate`. */
#ifndef DECREE_CMD_MIGRATE_ARGUMENTS_H
#define DECREE_CMD_MIGRATE_ARGUMENTS_H

#include "client_options.h"
#include "migration.pb-c.h"
#include "password_input.h"

struct migrate_arguments {
    struct client_settings client; /* of decree */
    const char *from, *to;
    const char *lost_side; /* "etcd", "decree" or NULL */
    bool cuts_over, goes_back, cancels, finishes, shows_status, only_checks;
    bool follows, is_forced, ignores_clients;
    uint64_t quiet_ms, pause_ms;
    const char *ca_file, *cert_file, *key_file; /* of etcd, as the next two */
    char user[PASSWORD_INPUT_BYTES], password[PASSWORD_INPUT_BYTES];
    struct client_login login; /* decree's too, unless --user names another */
};

/* Ends the process after an error. */
void migrate_arguments_parse(int argc, char **argv, struct migrate_arguments *arguments);

/* Reads the files. The source is for decree__v1__migration_source__free_unpacked(). Returns 0, or an exit status after an error
 * text on stderr. */
int migrate_arguments_source(const struct migrate_arguments *arguments,
                             Decree__V1__MigrationSource **ret_source);

#endif
