/* SPDX-License-Identifier: MIT */
/* start_refusal.h -- lists all reasons why a member does not start, or stops by itself, with the
 * message for each.
 *
 * Each row of the table is X(kind, error, error_text). The error CAUSE means the error of the call
 * that failed. A placeholder such as {name} is replaced by a field of struct start_refusal, or
 * by a command of the program that prints the sentence.
 *
 * docs/reference/refusals.md needs a row for each kind. Do not change the sentences, because
 * scripts search for them. Some of them include etcd's messages.
 */
#ifndef DECREE_MEMBER_START_REFUSAL_H
#define DECREE_MEMBER_START_REFUSAL_H

#include <stdint.h>

/* clang-format off */
#define REFUSAL_RECOVER_ADVICE "restore a backup, or run `decree recover --data {folder}` to make a new cluster of the rest"
#define REFUSAL_DIVERGENCE "at slot {0}, {name} {detail} than {other} and a majority of the voters{agreed}. "
#define REFUSAL_CONTRADICTION "at slot {0}, the state machine of {name} has another state than it had before: its " \
    "apply, load or digest has changed, or is not deterministic. "
#define REFUSAL_NEW_STATE "To change apply, keep the old one, and add a new version of the machine. " \
    "If all members are refused, fix the program: apply must not read a clock, and equal " \
    "states need equal digests, whatever the order of a hash table. To accept the new state, raise the version " \
    "of the digest. If the members then differ, close them, and run `{recover}` on one. Open it, save its " \
    "state, restart it, and add the others anew"

#define REFUSAL_TABLE(X) \
    /* The settings */ \
    X(NOT_LISTED, DECREE_INVALID, "couldn't find local name \"{name}\" in the initial cluster configuration; " \
      "list this member with its address") \
    X(UNSAFE_QUORUMS, DECREE_QUORUM, "prepare quorum {0} and vote quorum {1} are unsafe with {2} members: their " \
      "sum must be larger than the number of members, and neither may be larger alone") \
    /* The place of the folder */ \
    X(RESTORE_INCOMPLETE, DECREE_IDENTITY, "the restore of {folder} is incomplete: empty the folder, and restore again; " \
      "an interrupted `decree snapshot restore` can also be repeated on the folder as it is") \
    X(REMAINS, DECREE_IDENTITY, "{folder} has remains of a member's data, such as {other}, but no file identity. " \
      "Put back the missing files; or move the remains away, and then restore a backup or replace the member") \
    X(TWO_STATES, DECREE_IDENTITY, "{folder} has two states, one in {detail} and one in {other}; move the files of " \
      "the unwanted one away") \
    X(HALF_REMOVED, DECREE_IDENTITY, "snap and wal were removed from {detail}, but decree keeps its data beside " \
      "them; remove all of that folder to begin anew, or make an empty wal in it to go on") \
    X(JOURNAL_ELSEWHERE, DECREE_IDENTITY, "the journal of {folder} is in a folder that was not given, or is gone; " \
      "{detail}/journal-dir has its path. Give the member its --wal-dir, and mount that disk") \
    X(STRAY_JOURNAL, DECREE_IDENTITY, "{detail} has a journal that is not that of {folder}; remove it if its member " \
      "is gone, or choose another --wal-dir") \
    X(DANGLING_LINK, DECREE_IO, "the data folder '{folder}' is a link to nothing; mount or make its target") \
    X(NOT_A_FOLDER, DECREE_IO, "'{folder}' is not a folder; choose another one with --data") \
    X(FOLDER_FORBIDDEN, DECREE_IO, "user {0} may not use the data folder '{folder}', which has owner {1} and mode " \
      "{mode}; change that with chown -R or chmod, or choose another folder with --data") \
    /* The folder of an etcd */ \
    X(ETCD_WRITES_MISSING, DECREE_IDENTITY, "the log of etcd has {0} writes that the database in {folder} lacks, " \
      "and no other folder that was heard of has applied them. Stop the writers, or give etcd other client " \
      "URLs. Start all members of etcd, wait until they are healthy, stop them with SIGTERM, and try again; " \
      "or accept the loss with --drop-unapplied-writes") \
    X(ETCD_MINORITY, DECREE_INVALID, "--lost-members leaves {0} of etcd's {1} voters, which is no majority, so " \
      "acknowledged writes may be missing. Start the member with the latest data with --force-new-cluster instead") \
    X(ETCD_DIFFERS, DECREE_IDENTITY, "etcd's members differ: the data of {other} are not those of {detail}. To keep " \
      "those of {detail}, start all members again, and add --lost-members {other} at one that you keep. If that " \
      "leaves no majority, or to keep the other data, start one member alone with --force-new-cluster") \
    X(ETCD_REMOVED, DECREE_IDENTITY, "{folder} is of a member that was removed from the cluster of etcd; empty " \
      "the folder, and add the member again") \
    X(ETCD_RAN_AGAIN, DECREE_IDENTITY, "etcd has run on {folder} since decree took it over, so the folder has two " \
      "states. To take over etcd's again, remove {detail}/decree on all members; to go on with decree's, move " \
      "{detail}/snap and etcd's .wal files away") \
    /* The folder's files. The detail is the journal's error text. */ \
    X(LOCKED, DECREE_LOCKED, "{detail}") \
    X(NEWER_FORMAT, DECREE_VERSION, "{detail}") \
    X(STRAY_FILE, DECREE_IDENTITY, "{detail}") \
    X(DAMAGED, DECREE_CORRUPT, "{detail}") \
    X(NO_SPACE, DECREE_IO, "{detail}") \
    X(FILE_FORBIDDEN, DECREE_IO, "{detail}") \
    X(FAILED, CAUSE, "{detail}") \
    /* The folder's owner */ \
    X(CHANGED_MEANWHILE, DECREE_LOCKED, "another process has just changed {folder}; try again") \
    X(OF_PROGRAM, DECREE_IDENTITY, "{folder} belongs to a program that embeds decree, or to `decree log`, and stays " \
      "as it is. Open it with that program, and give the server another folder") \
    X(OF_SERVER, DECREE_IDENTITY, "{folder} belongs to a server, and stays as it is. Use `decree serve` or " \
      "`decree recover` on it, and give this program another folder") \
    X(OF_OTHER_PROGRAM, DECREE_IDENTITY, "{folder} has the data of a {detail}, and stays as it is. Open it as a " \
      "{detail}, or give this program another folder") \
    X(OTHER_SETTINGS, DECREE_IDENTITY, "{detail}; its token, members, quorums and base.snapshot must be the same " \
      "as when the data directory was created; a new cluster needs another directory") \
    X(OTHER_NAME, DECREE_IDENTITY, "{folder} belongs to member \"{other}\", not to \"{name}\"; start the member " \
      "under its own name, or use another directory") \
    X(EXTRA_BASE, DECREE_IDENTITY, "{name} has a base.snapshot, but its cluster began without one; remove that file") \
    X(MISSING_BASE, DECREE_IDENTITY, "{name} lacks the base.snapshot that its cluster began with; put that file " \
      "back, or empty the data directory and run `{replace} {name}`") \
    X(OWNER_UNKNOWN, DECREE_CORRUPT, "{detail}; keep the directory, because it may have the only copy of the data. " \
      "If a majority of the members runs, move it away, run `{replace} NAME` against them, and start this member " \
      "again; otherwise run `{recover}` on a member whose file \"identity\" is whole") \
    /* The member's saved state */ \
    X(NO_ENGINE, CAUSE, "cannot set up the core: {detail}") \
    X(CANNOT_LOAD, CAUSE, "the data directory has a saved state, which this machine cannot load; give the " \
      "machine its functions to save and load") \
    X(CHECKPOINT_UNUSABLE, CAUSE, "the checkpoint cannot be used: {detail}") \
    X(MACHINE_FAILS, CAUSE, "after slot {0}, the state machine of {name} has failed in {detail}. Remove the " \
      "cause, and open the node again; it continues at the position that the machine has stored") \
    X(MACHINE_FOREIGN, DECREE_IDENTITY, "the state machine's files, at slot {0}, do not belong to {folder}: they " \
      "are of another member or cluster, or that directory was emptied. Use the files and the directory that " \
      "belong together; or move the machine's files away, and {name} gets the state from its peers") \
    X(MACHINE_FORKED, DECREE_IDENTITY, "the state machine of {name} is at slot {0}, with commands that its " \
      "cluster does not have: data directories were put back or recovered without them. Move the machine's files " \
      "away, or put back a copy that is as old as {folder}") \
    X(REPLAY_DIFFERS, DECREE_VERSION, REFUSAL_CONTRADICTION "The data are unchanged: start the earlier program. If " \
      "that is refused too, replace the member. " REFUSAL_NEW_STATE) \
    X(FILES_DIFFER, DECREE_VERSION, REFUSAL_CONTRADICTION "Start the earlier program. If that is refused too, move " \
      "the machine's files away, or put back a copy. " REFUSAL_NEW_STATE) \
    X(MACHINE_BEHIND, DECREE_CORRUPT, "the state machine's files are at slot {0}, but the journal in {folder} has " \
      "deleted later commands, and the cluster has no other member. Put back the machine's latest files") \
    X(VERSION_TOO_NEW, DECREE_VERSION, "the cluster has switched to version {0} of its state machine, but the program " \
      "of {name} ends at version {2}. No command was applied under a wrong version; start {name} with a program that has version {0}") \
    X(VERSION_AGREED, DECREE_VERSION, "{name} has agreed to switch to version {0} of its state machine, but this program " \
      "ends at version {2}. Waiting does not help: start it with a program that has version {0}, and let it " \
      "catch up. If the cluster has given up the switch, you can then go back to this program") \
    X(VERSION_TOO_OLD, DECREE_VERSION, "{name} needs version {0} of its state machine, but its program begins at " \
      "version {1}. Start it with a program that has both, switch the cluster, and save the state; only then drop " \
      "version {0}") \
    X(SALVAGE_FAILED, CAUSE, "cannot read the damaged journal: {detail}") \
    X(CANNOT_REPAIR, DECREE_CORRUPT, "{detail}; the member cannot repair itself, because it is the only voter or " \
      "a quorum is 1: " REFUSAL_RECOVER_ADVICE) \
    X(ALONE_NEEDS_REPAIR, DECREE_CORRUPT, "{folder} has lost records, and the cluster has no other member; " \
      REFUSAL_RECOVER_ADVICE) \
    X(SPENT, DECREE_CORRUPT, "{folder} counts more starts than a member can have; empty the directory, run " \
      "`{replace} {name}` against the running members, and start this member again") \
    X(NEVER_RAN, DECREE_CORRUPT, "{folder} has never been part of a running cluster; recover another member") \
    X(TOO_LITTLE, DECREE_CORRUPT, "{folder} has too little of the state for a new cluster: the member has never " \
      "caught up, or has lost the beginning of its data; recover another member, or restore a backup") \
    /* The peers that a member without data asks */ \
    X(CANNOT_ASK, CAUSE, "cannot ask the other members: {detail}") \
    X(NO_ANSWER, DECREE_IO, "cannot fetch cluster info from peer urls: no other listed member answers; list the " \
      "peer address of a running member, whose release can change members") \
    X(PEER_IS_ETCD, DECREE_IO, "cannot fetch cluster info from peer urls: {other} answers as etcd does, and decree " \
      "cannot join a cluster of etcd; stop all of its members, and start decree on their folders") \
    X(PEERS_OF_OTHER_KIND, DECREE_IDENTITY, "the other members are {detail}, and a server cannot share a cluster " \
      "with a program that embeds decree; check the list of members and their addresses") \
    X(PEER_TAKES_OVER, DECREE_IO, "{other} is taking over the folder of an etcd, and {name} has no data. Give it its " \
      "folder of etcd; if that is lost, start {other} with --lost-members {name}, and run `{replace} {name}`") \
    X(TLS_FAILS, DECREE_IO, "cannot fetch cluster info from peer urls: TLS with {other} fails: {detail}") \
    X(NO_CERTIFICATE, DECREE_IO, "cannot fetch cluster info from peer urls: TLS with {other} fails: it takes " \
      "only TLS, and this member has no peer certificate") \
    X(UNMATCHED, DECREE_INVALID, "error validating peerURLs: no match found for {other} at {detail}, port {0}, " \
      "in the running cluster; compare with `{list}`, and run `{add}` before a new member starts") \
    X(UNEQUAL_COUNT, DECREE_INVALID, "error validating peerURLs: member count is unequal: the running cluster " \
      "has {0} members, and the settings list {1}; run `{add}` before a new member starts, and use the list " \
      "that it prints") \
    X(NAME_TAKEN, DECREE_INVALID, "the running cluster has a member named {name} at another address; choose another name") \
    X(OTHER_BASE, DECREE_IDENTITY, "the running cluster began with a snapshot; restore the same one with the " \
      "same token and members, or run `{replace} {name}`") \
    X(REMOVED_EARLIER, DECREE_IDENTITY, "member {name} has already been bootstrapped, and the member has been " \
      "permanently removed from the cluster; to bring it back, run `{add}` against the running members, and " \
      "start it again") \
    X(EMPTIED, DECREE_IDENTITY, "member {name} has already been bootstrapped with another data directory. Most " \
      "likely its disk is not mounted, or the path is wrong: correct that, and start again. Otherwise it was " \
      "emptied, or the running cluster is another one of the same names. Without its data the member must not " \
      "vote. Only if the data is gone for good, run `{replace} {name}` against the running members, and {again}; " \
      "if no majority is left, " \
      "run `{recover}` on a member that has its data") \
    /* The reasons why a running member stops. EMPTIED, above, is one too. */ \
    X(REMOVED, DECREE_OK, "the member has been permanently removed from the cluster; the data directory of " \
      "{name} can be deleted") \
    X(FORGOTTEN, DECREE_IDENTITY, "member {name} has run in this cluster before. Without a data_dir it has " \
      "forgotten its votes, so it cannot return. Give it a data_dir from its first start on; or use `DECREE_CHANGE_REPLACE` " \
      "at a running member, and {again}") \
    X(FOREIGN, DECREE_IDENTITY, "the data directory is not that of {name} in the running cluster: it is left " \
      "over from another cluster or an earlier member, or most other members have lost their data. If they " \
      "have the right data, move this directory away, run `{replace} {name}` against the running members, and " \
      "start again. If this one has, stop them and run `{recover}` on it") \
    X(SUPERSEDED, DECREE_IDENTITY, "{other} belongs to a new cluster that was recovered from this one, and " \
      "{name} is not a member of it. Move the data directory away, since it may have writes that the new " \
      "cluster lacks; then run `{add}` against the new cluster, and start again") \
    X(OUTDATED, DECREE_IDENTITY, "{other} knows of records that the data directory of {name} lacks: it is an " \
      "old copy, or has lost its end. At its next start the member repairs itself from its peers") \
    X(DIVERGED, DECREE_IDENTITY, REFUSAL_DIVERGENCE "At its next start the member sets its files aside, and " \
      "repairs itself from its peers") \
    X(DIVERGED_FOR_GOOD, DECREE_IDENTITY, REFUSAL_DIVERGENCE "It cannot repair itself. Use `{replace}` at a " \
      "running member, and start this one without its data") \
    X(ROTTEN, DECREE_IDENTITY, "at slot {0}, the state of {name} is damaged: {detail}. At its next start the " \
      "member builds it again from its data directory")

#define REFUSAL_KIND(kind, error, error_text) REFUSAL_##kind,
enum refusal_kind { REFUSAL_NONE, REFUSAL_TABLE(REFUSAL_KIND) REFUSAL_KINDS };
/* clang-format on */

struct start_refusal { /* the texts are borrowed */
    enum refusal_kind kind;
    int cause;
    const char *name, *other; /* the names of the refused member and of another one */
    const char *folder, *detail;
    /* These numbers replace {0}, {1} and {2} in the sentence. {mode} becomes numbers[2] in
     * octal. {agreed} becomes "; they agreed at slot N" with N = numbers[1], or nothing if that
     * is 0. */
    uint64_t numbers[3];
};

/* Selects the program whose commands or functions a refusal suggests: `decree serve`, the
 * library, `decree log`, or a group of the library. */
enum refusal_wording { REFUSAL_IN_SERVER, REFUSAL_IN_LIBRARY, REFUSAL_IN_LOG, REFUSAL_IN_GROUP };

/* Sets the kind of the refusal, and returns the error code for that kind. */
int start_refuse(struct start_refusal *refusal, enum refusal_kind kind);

/* Writes the refusal's error message, of at most SENTENCE_BYTES, and returns its error code. */
[[nodiscard]] int start_refusal_write(const struct start_refusal *refusal,
                                      enum refusal_wording wording, char *ret_error_text);

/* These return the commands that replace and recover a member, for use in other messages. */
const char *start_replace_command(enum refusal_wording wording);
const char *start_recover_command(enum refusal_wording wording);

#endif
