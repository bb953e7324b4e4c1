/* SPDX-License-Identifier: MIT */
/* replica_start.c -- starts a member with --auto-join; see replica_start.h. */
#include "replica_start.h"

#include <stdlib.h>
#include <string.h>

#include "data_folder.h"
#include "notify.h"
#include "replica_markers.h"
#include "replica_wait.h"
#include "serve.h"
#include "serve_listen.h"
#include "start.h"
#include "system_ports.h"

/* The member gives up after this many starts that leave its folder without data. */
#define STARTS_MAX 3u

/* ---- flags ---- */

static int replica_check_other_flags(const struct serve_options *options,
                                     const struct serve_flags *flags, char *error_text)
{
    static const enum setting others[] = {SETTING(cluster), SETTING(prepare_quorum),
                                          SETTING(vote_quorum)};

    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++)
        if (setting_text(flags, others[i]) != NULL)
            return sentence_fail(
                error_text, DECREE_INVALID,
                "%s does not go with --auto-join, whose cluster begins with one member and majorities; leave it out",
                setting_label(flags, others[i]).text);
    if (settings_ask_to_join(&options->settings))
        return sentence_fail(
            error_text, DECREE_INVALID,
            "--auto-join decides whether the member joins; leave out --join and --initial-cluster-state");
    return 0;
}

static int replica_find_self(struct serve_options *options, char *error_text)
{
    const struct replicas *replicas = &options->replicas;
    const char *name = options->settings.name != NULL ? options->settings.name : "";

    options->self = options->settings.requests_founding ? 1
                                                        : cluster_spec_find(&replicas->all, name);
    if (options->self == 0)
        return sentence_fail(error_text, DECREE_INVALID,
                             "--name must be a name that --auto-join yields, such as %s, not '%s'",
                             replicas->all.members[0].name, name);
    if (options->self > replicas->count)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "%s is beyond --replicas %u. Raise that number for all replicas, so that none founds a cluster "
            "without asking this one; with the Helm chart, use `helm upgrade --set replicas=N`, not `kubectl scale`",
            name, replicas->count);
    options->cluster = replicas->all;
    options->cluster.count = replicas->count;
    return 0;
}

int replica_flags_read(struct serve_options *options, const struct serve_flags *flags,
                       char *error_text)
{
    const struct settings *settings = &options->settings;
    char fault[SENTENCE_BYTES];
    int error;

    if (settings->auto_join == NULL && settings->requests_founding)
        return sentence_fail(error_text, DECREE_INVALID,
                             "--request-founding needs --auto-join and --replicas");
    if ((settings->founds_once != NULL || settings->kept_backups != NULL) &&
        !settings->requests_founding)
        return sentence_fail(error_text, DECREE_INVALID,
                             "--once and --keep-backups need --request-founding");
    if (settings->auto_join == NULL && settings->replicas == 0)
        return 0;
    if (settings->auto_join == NULL || settings->replicas == 0)
        return sentence_fail(
            error_text, DECREE_INVALID,
            "--auto-join and --replicas need each other, as in --auto-join 'db-{n}=db-{n}.peers:2380' --replicas 3");
    error = replica_check_other_flags(options, flags, error_text);
    if (error != 0)
        return error;
    if (replicas_parse(&options->replicas, settings->auto_join, settings->replicas, fault) != 0)
        return sentence_fail(error_text, DECREE_INVALID, "--auto-join: %.1000s", fault);
    return replica_find_self(options, error_text);
}

/* ---- the start ---- */

enum replica_folder {
    FOLDER_EMPTY = 1,
    FOLDER_RESTORED, /* The folder has a snapshot, and its member has never started. */
    /* The folder has other files. The start checks them, and erases those that a first start has
     * left unfinished. */
    FOLDER_USED
};

static enum replica_folder replica_look(const char *folder)
{
    char token[SNAPSHOT_TOKEN_BYTES], ignored[SENTENCE_BYTES];
    struct store_error error;
    struct member_metadata metadata;
    bool has_base;

    if (start_read_metadata(fs_system(), folder, &metadata, &error) != DECREE_NOT_FOUND ||
        snapshot_base_find(folder, "", token, &has_base, ignored) != 0)
        return FOLDER_USED;
    if (has_base)
        return FOLDER_RESTORED;
    return data_folder_has_data(folder) ? FOLDER_USED : FOLDER_EMPTY;
}

struct replica_start {
    struct replica_round round;
    struct member_metadata metadata;
};

static void replica_prepare_round(struct replica_round *round, const struct serve_options *options)
{
    memset(round, 0, sizeof(*round));
    round->replicas = &options->replicas;
    round->self = options->self - 1;
    round->needs_request = options->settings.founds_on_request;
    round->is_requester = options->settings.requests_founding;
}

/* Returns true if a replica that has data must still ask the other replicas before it starts.
 * Returns false if the folder cannot be read, because the start will report that. */
static bool replica_must_ask(struct replica_start *start, const char *folder)
{
    struct store_error error = {0};
    struct identity identity;

    if (start_read_metadata(fs_system(), folder, &start->metadata, &error) != 0 ||
        identity_read(fs_system(), folder, &identity, &error) != 0)
        return false;
    start->round.folder = identity.incarnation;
    start->round.own = &start->metadata.roster;
    start->round.started_store = started_store_read(folder);
    return replica_round_is_due(&start->round);
}

static int replica_await(const struct serve_options *options, struct replica_round *round,
                         enum replica_step *ret_step, char *error_text)
{
    const struct cluster_member *self = &options->cluster.members[options->self - 1];
    const struct serve_address *given = options->peers.count > 0 ? &options->peers.list[0] : NULL;
    struct peer_address more[SERVE_ADDRESSES_MAX];
    struct replica_wait_options wait = {.round = round,
                                        .network = peer_network_find(options->settings.transport),
                                        .listen_host = given != NULL ? given->host : self->host,
                                        .listen_port = given != NULL ? given->port : self->port,
                                        .more_listen = more,
                                        .more_listen_count = serve_more_peers(options, more),
                                        .logger = options->logger,
                                        .on_pause = notify_waiting};
    struct serve_tls tls;
    int error;

    if (self->is_https && !serve_tls_is_on(&options->tls.peers))
        return sentence_fail(
            error_text, DECREE_INVALID,
            "--auto-join has https://, but this member has no peer certificate; give --certs, or --peer-cert-file");
    error = serve_tls_open(&tls, &options->tls, options->logger, error_text);
    if (error != 0)
        return error;
    wait.tls = tls.peers;
    error = replica_wait(&wait, ret_step, error_text);
    serve_tls_release(&tls);
    return error;
}

/* Checks that a folder from `snapshot restore` fits --auto-join. If the restore was given a list
 * of members, that list and its token are binding. If the list names exactly the replicas, they
 * start as ordinary founders, and *folder becomes FOLDER_USED. In all other cases, the folder
 * must be that of replica 0, which begins as the only member. */
static int replica_check_restore(struct serve_options *options, enum replica_folder *folder,
                                 char token[static SNAPSHOT_TOKEN_BYTES], char *error_text)
{
    const char *first = options->cluster.members[0].name;
    struct folder_members founders;
    bool has_list = founders_file_read(options->data_dir, &founders, token);
    const char *name = has_list ? cluster_spec_name(&founders.cluster, founders.self) : first;

    if (has_list)
        options->cluster_token = token;
    if (has_list && founders.cluster.count > 1 && founders.self == options->self &&
        cluster_spec_id(&founders.cluster, "", 1, 1) ==
            cluster_spec_id(&options->cluster, "", 1, 1)) {
        *folder = FOLDER_USED;
        return 0;
    }
    if (options->self != 1)
        return sentence_fail(
            error_text, DECREE_IDENTITY,
            "%s was restored from a snapshot, but only %s founds a cluster; restore that replica, and start "
            "this one with an empty folder",
            options->data_dir, first);
    if (has_list && (founders.cluster.count > 1 || strcmp(name, first) != 0))
        return sentence_fail(
            error_text, DECREE_IDENTITY,
            "%s was restored for other members than those of --auto-join; empty it, and restore again without "
            "--cluster, --initial-cluster and --cluster-token",
            options->data_dir);
    return 0;
}

/* Makes one attempt to start the member, after asking the other replicas if needed. It always
 * sets options->admission, even to an empty roster, so that the start does not ask the peers
 * again. It sets options->join unless this replica is to found the cluster. */
static int replica_serve_once(struct serve_options *options, enum replica_folder folder,
                              struct replica_start *start, char *token, char *error_text)
{
    struct roster *roster = &start->round.peers.latest;
    enum replica_step step = REPLICA_JOIN;
    int error = 0;

    replica_prepare_round(&start->round, options);
    if (folder != FOLDER_EMPTY)
        start->round.awaited = awaited_replicas_read(options->data_dir);
    if (folder == FOLDER_RESTORED)
        error = replica_check_restore(options, &folder, token, error_text);
    start->round.is_restored = folder == FOLDER_RESTORED;
    if (error == 0 && (folder != FOLDER_USED || replica_must_ask(start, options->data_dir)))
        error = replica_await(options, &start->round, &step, error_text);
    if (step == REPLICA_WAIT && replica_round_awaited(&start->round) > start->round.awaited)
        awaited_replicas_write(options->data_dir, replica_round_awaited(&start->round));
    if (folder == FOLDER_USED)
        roster->count = 0;
    if (error == 0 && step == REPLICA_FOUND && folder == FOLDER_EMPTY)
        error = system_ports_check(&options->settings, true, error_text);
    if (error != 0 || step == REPLICA_WAIT)
        return error;
    if (replica_round_has_new_store(&start->round))
        started_store_write(options->data_dir, start->round.own->identity, options->logger);
    options->admission = roster;
    options->join = step == REPLICA_JOIN;
    if (step == REPLICA_FOUND) {
        log_info(options->logger, "founding", "node=%s reason=\"no other replica has data\"",
                 options->cluster.members[0].name);
        options->cluster.count = 1;
    }
    return serve_run(options, error_text);
}

int replica_serve(struct serve_options *options, char *error_text)
{
    struct replica_start *start = malloc(sizeof(*start));
    int error;

    if (start == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    for (unsigned starts = 1;; starts++) {
        enum replica_folder folder = replica_look(options->data_dir);
        struct serve_options present = *options;
        char token[SNAPSHOT_TOKEN_BYTES];

        error = replica_serve_once(&present, folder, start, token, error_text);
        options->settings = present.settings;
        if (error == 0 || starts == STARTS_MAX ||
            (folder != FOLDER_USED && error != DECREE_IDENTITY) ||
            replica_look(options->data_dir) != FOLDER_EMPTY)
            break;
    }
    free(start);
    return error;
}

/* Asks the replicas to found a cluster. The request is sent only after all replicas have answered
 * that they are empty, because replica 0 may still be configured with fewer replicas. The backups
 * are protected from rotation only at that point too, so that a needless request does not affect
 * them. */
static int replica_request(const struct serve_options *options, struct replica_round *round,
                           char *error_text)
{
    const char *once = options->settings.founds_once, *backups = options->settings.kept_backups;
    enum replica_step step = REPLICA_WAIT;
    bool is_done = false;
    int error = request_check(once, &is_done, error_text);

    if (error != 0 || is_done)
        return error;
    round->awaited = request_awaited_replicas(options->replicas.count);
    round->only_looks = true;
    error = replica_await(options, round, &step, error_text);
    if (error == 0 && step == REPLICA_ALL_EMPTY) {
        /* The request may have become outdated during the wait. */
        error = request_check(NULL, &is_done, error_text);
        if (error != 0 || is_done)
            return error;
        round->only_looks = false;
        error = backups != NULL ? backups_keep(backups, error_text) : 0;
        if (error == 0)
            error = replica_await(options, round, &step, error_text);
    }
    if (error != 0)
        return error;
    if (step == REPLICA_WAIT)
        return sentence_fail(error_text, DECREE_IO, "stopped before the replicas had a cluster");
    return once != NULL ? request_trace_make(once, error_text) : 0;
}

int replica_request_founding(const struct serve_options *options, char *error_text)
{
    struct replica_round *round = malloc(sizeof(*round));
    int error;

    if (round == NULL)
        return sentence_explain(error_text, DECREE_NOMEM);
    replica_prepare_round(round, options);
    error = replica_request(options, round, error_text);
    free(round);
    return error;
}
