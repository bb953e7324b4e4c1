/* SPDX-License-Identifier: MIT */
/* backup_full.c -- see backup_full.h. */
#include "backup_full.h"

#include <unistd.h>

#include "backup_proof.h"
#include "backup_text.h"
#include "client_backup.h"
#include "client_connection.h"
#include "etcd_snapshot.h"
#include "exit_status.h"
#include "snapshot_annex.h"
#include "snapshot_target.h"

/* A snapshot fails if its server is silent for this long. */
#define SNAPSHOT_SILENCE_MS 60000u

struct full_saving {
    struct full_job *job;
    struct snapshot_target target;
    char sentence[SENTENCE_BYTES];
};

static bool full_take_blob(void *context, const Etcdserverpb__SnapshotResponse *response)
{
    struct full_saving *saving = context;

    return !atomic_load(&saving->job->is_cancelled) &&
           snapshot_target_write(&saving->target, response->blob.data, response->blob.len) ==
               EXIT_OK;
}

/* Checks that the server belongs to the expected cluster. Like the functions below, it returns NULL
 * or an error text. */
static const char *full_check_cluster(struct full_job *job)
{
    Etcdserverpb__StatusResponse *status;
    bool is_same;

    if (client_status(job->client, &status) != GRPC_OK)
        return client_error_text(job->client);
    is_same = status->header != NULL && status->header->cluster_id == job->cluster_id;
    etcdserverpb__status_response__free_unpacked(status, NULL);
    return is_same ? NULL : "the server belongs to another cluster";
}

static const char *full_check_file(struct full_saving *saving)
{
    struct etcd_snapshot snapshot = {.path = saving->target.part};
    struct full_job *job = saving->job;
    struct snapshot_annex annex;

    if (etcd_snapshot_read(&snapshot, NULL, saving->sentence) != 0 ||
        snapshot_annex_read(snapshot.path, NULL, &annex, saving->sentence) != 0)
        return saving->sentence;
    if (!snapshot.has_sum || backup_snapshot_identify(snapshot.path, &job->full) != 0)
        return "its end is missing";
    job->full.revision = snapshot.database.revision;
    return job->full.revision >= job->revision_min ? NULL : "the server lags behind the backup";
}

static const char *full_receive(struct full_saving *saving)
{
    struct full_job *job = saving->job;
    const char *fault = full_check_cluster(job);
    enum grpc_status code;

    if (fault != NULL)
        return fault;
    code = client_snapshot(job->client, CLIENT_SNAPSHOT_ETCD, SNAPSHOT_SILENCE_MS, full_take_blob,
                           saving);
    if (code != GRPC_OK)
        return code == GRPC_CANCELLED ? "it cannot be written" : client_error_text(job->client);
    job->connection = client_connection_number(job->client);
    fault = full_check_cluster(job);
    return fault != NULL ? fault : full_check_file(saving);
}

static void *full_run(void *context)
{
    struct full_job *job = context;
    struct full_saving saving = {.job = job};

    if (snapshot_target_open(&saving.target, job->path.text) == EXIT_OK) {
        const char *fault = full_receive(&saving);

        if (fault != NULL && !atomic_load(&job->is_cancelled))
            backup_say("the full snapshot from %s has failed: %s", client_endpoint(job->client),
                       fault);
        job->is_saved = snapshot_target_close(&saving.target,
                                              fault == NULL ? EXIT_OK : EXIT_FAILED) == EXIT_OK;
    }
    atomic_store(&job->is_done, true);
    return NULL;
}

bool full_job_start(struct full_job *job, const struct client_settings *settings,
                    const char *endpoint)
{
    struct client_settings one = *settings;
    int error;

    one.chosen = endpoint;
    if (client_connect(&one, &job->client) != EXIT_OK)
        return false;
    atomic_store(&job->is_cancelled, false);
    atomic_store(&job->is_done, false);
    job->is_saved = false;
    error = pthread_create(&job->thread, NULL, full_run, job);
    job->is_running = error == 0;
    if (error != 0) {
        backup_say("cannot start a thread for the full snapshot: %s", strerror(error));
        client_free(job->client);
    }
    return job->is_running;
}

/* Checks that the snapshot belongs to the backup's history. The cluster id is not enough,
 * because one address may lead to two clusters with the same id. So the server that has sent the
 * snapshot is asked whether it has the backup's history up to `end`. A member of release 0.3.0
 * cannot answer that, and its snapshot is accepted. */
static const char *full_check_history(struct full_job *job, const struct backup_place *end)
{
    struct history_answer answer;

    if (!history_is_digest(end->proof))
        return NULL;
    answer = backup_ask_history(job->client, job->cluster_id, end);
    if (answer.code != GRPC_OK)
        return client_error_text(job->client);
    if (answer.connection != job->connection)
        return "its connection has ended before its history was proved";
    return answer.is_proven || !answer.compares_digests ? NULL
                                                        : "the server cannot prove its history";
}

bool full_job_end(struct full_job *job, const struct backup_place *end)
{
    const char *fault = NULL;
    bool is_kept;

    (void)pthread_join(job->thread, NULL);
    if (job->is_saved && end != NULL)
        fault = full_check_history(job, end);
    if (fault != NULL)
        backup_say("the full snapshot from %s has failed: %s", client_endpoint(job->client), fault);
    is_kept = job->is_saved && end != NULL && fault == NULL;
    if (job->is_saved && !is_kept)
        (void)unlink(job->path.text);
    client_free(job->client);
    job->is_running = false;
    return is_kept;
}

void full_job_cancel(struct full_job *job)
{
    atomic_store(&job->is_cancelled, true);
    if (job->is_running)
        (void)full_job_end(job, NULL);
}
