/* SPDX-License-Identifier: MIT */
/* commands.h -- the table of the decree program's commands. A feature adds rows of the same form
 * (command_feature.h). */
#ifndef DECREE_CMD_COMMANDS_H
#define DECREE_CMD_COMMANDS_H

#include "exit_status.h"

enum command_group {
    COMMANDS_DAILY = 1,
    COMMANDS_TROUBLE,
    COMMANDS_KEYS,
    COMMANDS_CLUSTER,
    COMMANDS_SECURITY,
    COMMANDS_LEARNING,
    COMMANDS_OTHER
};

/*
 * Each row is X(group, word, name of the function without cmd_, help), in the order of `decree
 * help`.
 */
#define COMMAND_TABLE(X)                                                                         \
    X(DAILY, "serve", serve, "run a member of a cluster, or a store with one node")              \
    X(DAILY, "put", put, "write a key")                                                          \
    X(DAILY, "get", get, "read a key, or a range of keys")                                       \
    X(DAILY, "del", del, "delete a key, or a range of keys")                                     \
    X(DAILY, "watch", watch, "print each change of a key, or of a range of keys")                \
    X(DAILY, "status", status, "print the state of each server, and which one leads")            \
    X(TROUBLE, "alarm", alarm, "list the active alarms, or disarm them")                         \
    X(TROUBLE, "endpoint", endpoint,                                                             \
      "check each server's health, status or hash, as etcdctl does")                             \
    X(TROUBLE, "hash", hash, "print the hash of each server's store, to compare members")        \
    X(TROUBLE, "check", check, "test a cluster's speed or memory under load")                    \
    X(KEYS, "txn", txn, "run several requests as one transaction, with conditions")              \
    X(KEYS, "lease", lease, "grant, renew, list and revoke leases (time limits for keys)")       \
    X(KEYS, "lock", lock, "hold a lock while a command runs, or until Ctrl-C")                   \
    X(KEYS, "elect", elect, "campaign for leadership, or observe the leader")                    \
    X(KEYS, "register", register, "set and get registers: versioned keys without a leader")      \
    X(KEYS, "compact", compact, "discard the history before a revision")                         \
    X(CLUSTER, "member", member, "list, add, remove and replace the members of the cluster")     \
    X(CLUSTER, "move-leader", move_leader, "make another member the leader")                     \
    X(CLUSTER, "snapshot", snapshot, "save the store to a file, or restore a cluster from it")   \
    X(CLUSTER, "recover", recover, "make a new cluster of one member, after a majority is lost") \
    X(CLUSTER, "make-mirror", make_mirror, "copy keys and their changes to another cluster")     \
    X(CLUSTER, "defrag", defrag, "defragment servers of etcd; decree's do not need it")          \
    X(SECURITY, "user", user, "add, list and delete users, and give them roles")                 \
    X(SECURITY, "role", role, "add, list and delete roles, and give them rights to keys")        \
    X(SECURITY, "auth", auth, "switch authentication on or off, or print a token")               \
    X(SECURITY, "cert", cert, "make, renew and revoke certificates for TLS")                     \
    X(LEARNING, "demo", demo, "start a cluster, kill its leader, and check every write")         \
    X(OTHER, "completion", completion, "print the completion script for bash, zsh or fish")

/* A build can leave these out, so they join the table as the commands of features do. */
#define LAB_COMMANDS(X) \
    X(LEARNING, "lab", lab, "learn Paxos in a browser, and watch simulated runs")
#define SIMULATOR_COMMANDS(X) X(LEARNING, "sim", sim, "simulate whole clusters under faults")

/* Each command's function gets the command's word as argv[0], and returns the exit status. */
#define COMMAND_FUNCTION(group, word, name, help) int cmd_##name(int argc, char **argv);
COMMAND_TABLE(COMMAND_FUNCTION)
LAB_COMMANDS(COMMAND_FUNCTION)
SIMULATOR_COMMANDS(COMMAND_FUNCTION)

struct subcommand {
    const char *word;
    int (*run)(int argc, char **argv);
    const char *help;
    enum command_group group;
};

#define COMMAND_ROW(group, word, name, help) {word, cmd_##name, help, COMMANDS_##group},

/*
 * Returns all commands, in the order of `decree help`. The last has a NULL word. Only the main
 * thread may call it.
 */
const struct subcommand *subcommands(void);

/* Returns the command with this word, or NULL. */
const struct subcommand *subcommand_find(const char *word);

#endif
