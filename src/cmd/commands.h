/* SPDX-License-Identifier: MIT */
/* commands.h -- the commands of the decree program, from one table. */
#ifndef DECREE_CMD_COMMANDS_H
#define DECREE_CMD_COMMANDS_H

#include <stdbool.h>

#include "exit_status.h"

/* X(word, name of the function without cmd_, help) in the order of `decree help` */
#define COMMAND_TABLE(X)                                                                   \
    X("serve", serve, "run a member of a cluster, or a store with one node")               \
    X("put", put, "write a key")                                                           \
    X("get", get, "read a key, or a range of keys")                                        \
    X("del", del, "delete a key, or a range of keys")                                      \
    X("txn", txn, "run several requests as one transaction, with conditions")              \
    X("watch", watch, "print each change of a key, or of a range of keys")                 \
    X("compact", compact, "discard the history before a revision")                         \
    X("lease", lease, "grant, renew, list and revoke leases (time limits for keys)")       \
    X("alarm", alarm, "list the active alarms, or disarm them")                            \
    X("hash", hash, "print the hash of each server's store, to compare members")           \
    X("snapshot", snapshot, "save the store to a file, or restore a cluster from it")      \
    X("backup", backup, "keep every change, to restore the store of any moment")           \
    X("lock", lock, "hold a lock while a command runs, or until Ctrl-C")                   \
    X("elect", elect, "campaign for leadership, or observe the leader")                    \
    X("status", status, "print the state of each server, and which one leads")             \
    X("endpoint", endpoint, "check each server's health, status or hash, as etcdctl does") \
    X("member", member, "list, add, remove and replace the members of the cluster")        \
    X("recover", recover, "make a new cluster of one member, after a majority is lost")    \
    X("move-leader", move_leader, "make another member the leader")                        \
    X("make-mirror", make_mirror, "copy keys and their changes to another cluster")        \
    X("migrate", migrate, "move a running etcd into this cluster, or back")                \
    X("check", check, "test a cluster's speed or memory under load")                       \
    X("defrag", defrag, "defragment servers of etcd; decree's do not need it")             \
    X("user", user, "add, list and delete users, and give them roles")                     \
    X("role", role, "add, list and delete roles, and give them rights to keys")            \
    X("auth", auth, "switch authentication on or off, or print a token")                   \
    X("cert", cert, "make, renew and revoke certificates for TLS")                         \
    X("register", register, "set and get registers: versioned keys without a leader")      \
    X("synod", synod, "choose a single value with other nodes")                            \
    X("log", log, "run a member of an ordered log, for telnet and programs")               \
    X("process", process, "run a process of a replicated chat log, for crash tests")       \
    X("master", master, "start, use and crash such processes from a script")               \
    X("stopall", stopall, "stop all processes of chat logs")                               \
    X("demo", demo, "start a cluster, kill its leader, and check every write")             \
    X("sim", sim, "simulate whole clusters under faults")                                  \
    X("lab", lab, "learn Paxos in a browser, and watch simulated runs")                    \
    X("completion", completion, "print the completion script for bash, zsh or fish")

/* Each gets its own word as argv[0] and returns the exit status. */
#define COMMAND_FUNCTION(word, name, help) int cmd_##name(int argc, char **argv);
COMMAND_TABLE(COMMAND_FUNCTION)
#undef COMMAND_FUNCTION

struct subcommand {
    const char *word;
    int (*run)(int argc, char **argv);
    const char *help;
};

/* All of them; the last has a NULL word. */
extern const struct subcommand subcommands[];

/* The command of this word, or NULL. */
const struct subcommand *subcommand_find(const char *word);

#endif
