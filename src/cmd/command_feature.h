/* SPDX-License-Identifier: MIT */
/* command_feature.h -- how a feature adds commands to the program, and hooks into the built-in
 * ones.
 *
 * src/features/feature_list.h names the features. */
#ifndef DECREE_CMD_COMMAND_FEATURE_H
#define DECREE_CMD_COMMAND_FEATURE_H

struct client;
struct each_endpoint_settings;
struct etcd_file;
struct folder_layout;
struct owner_folder;
struct serve_options;
struct subcommand;

/* Each hook may be NULL, and at most one feature may set it. A hook that fails writes the error's
 * text to `error_text`, which holds SENTENCE_BYTES. */
struct command_hooks {
    /* Prints the table of `decree status` with the names of the members. Returns the exit
     * status. */
    int (*show_status)(const struct each_endpoint_settings *settings);
    /* Prints the causes of the alarms that `decree alarm list` has found. */
    void (*explain_alarms)(struct client *client);

    /* Runs before `decree snapshot restore` reads *file. `to` is the value of --to, or NULL, and
     * may_lack_auth is --without-auth. The hook may write a snapshot in the folder `scratch`, and set *file to it. */
    int (*find_snapshot)(const char **file, const char *to, bool may_lack_auth, const char *scratch,
                         char *error_text);

    /* The hooks from here on let a member start on the data directory of a stopped etcd. The
     * members that replace the servers of one etcd cluster are called its "heirs". This hook
     * agrees with the other heirs on the new cluster, and writes this member's first state. */
    int (*inherit)(const struct serve_options *options, const struct folder_layout *layout,
                   char *error_text);
    /* At the first start, this hook reads what inherit() has agreed with the other heirs. It
     * sets folder->heirs and options->founding, and writes the cluster token to ret_token. */
    int (*read_heirs)(struct serve_options *options, struct owner_folder *folder, char *ret_token,
                      char *error_text);
    /* Runs before each start of a member, and may refuse it. The caller keeps *ret_lock open while
     * the member runs, and then closes it. */
    int (*guard_folder)(const struct folder_layout *layout, struct etcd_file *ret_lock,
                        char *error_text);
};

struct command_feature {
    /* The array ends with a NULL word. It is NULL if the feature has no commands. */
    const struct subcommand *commands;
    /* `decree help` lists the feature's commands after the built-in command of this name. */
    const char *after;
    struct command_hooks hooks;
};

extern const struct command_feature *const command_features[]; /* ends with NULL */

/* Explains a word for which the program has no command. Returns a static text if the build has
 * left that command out, or else NULL. */
const char *command_left_out(const char *word);

/* Returns the hooks of all features together. */
struct command_hooks command_hooks(void);

#endif
