/* SPDX-License-Identifier: MIT */
/* synod_host_open.c -- opens and closes the host of a synod, mostly by host_common.h: locks the
 * data directory, listens, restores the state, and only then begins to send. */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs_util.h"
#include "random_seed.h"
#include "synod_host_inside.h"

/* A few ballots fill a few kilobytes; a small first segment makes a new node start fast. */
#define SEGMENT_BYTES (4u << 20)
#define FIRST_SEGMENT_BYTES (64u << 10)
#define IDENTITY_ADVICE                                                                          \
    "-self, -others, -prepareNum and -voteNum must be the same as when the folder was created; " \
    "otherwise choose another -path"
#define ASK_AGAIN_FIRST_NS UINT64_C(100000000)

/* ---- closing ---- */

static void free_host(void *owner)
{
    struct synod_host *host = owner;

    decree_synod_close(host->synod);
    synod_journal_release(&host->journal);
    decree_value_unref(host->first);
    host_common_release(&host->common);
    free(host);
}

void synod_host_close(struct synod_host *host, void (*closed)(void *context), void *context)
{
    host_common_close(&host->common, closed, context);
}

/* ---- the disk ---- */

static int open_disk(struct synod_host *host, const struct synod_host_options *options,
                     char *sentence)
{
    struct fs *fs = options->fs == NULL ? fs_system() : options->fs;
    char token[64];
    struct disk_journal_options disk = {
        .fs = fs,
        .directory = options->data_dir,
        .cluster_token = token,
        .member_name = synod_spec_name(&host->spec, host->spec.self),
        .member_id = host->spec.self,
        .segment_bytes = SEGMENT_BYTES,
        .first_segment_bytes = FIRST_SEGMENT_BYTES,
        .value_bytes_max = SYNOD_VALUE_BYTES_MAX,
    };
    struct store_error failure;
    int error;

    snprintf(token, sizeof(token), "synod-%016" PRIx64, synod_spec_id(&host->spec));
    error = disk_journal_open(&host->common.disk, &disk, &failure);
    if (error == 0)
        return 0;
    return sentence_fail(sentence, error, "%s%s", failure.text,
                         error == DECREE_IDENTITY ? "; " IDENTITY_ADVICE : "");
}

static int restore_record(void *context, const struct decree_record *record)
{
    return synod_journal_restore(&((struct synod_host *)context)->journal, record);
}

static void ignore_fetched(void *context, decree_node_id to, const struct decree_pvalue *pvalues,
                           uint32_t count)
{
    (void)context, (void)to, (void)pvalues, (void)count; /* a synod never fetches */
}

static int restore_core(struct synod_host *host, char *sentence)
{
    const struct decree_synod_record *state = synod_journal_restored(&host->journal);
    struct decree_synod_event event = {.type = DECREE_SYNOD_RESTORE, .now_ns = uv_hrtime()};

    if (state == NULL)
        return 0;
    event.u.restore = *state;
    if (decree_synod_step(host->synod, &event) != 0)
        return sentence_fail(sentence, DECREE_CORRUPT, "the stored state contradicts itself");
    if (state->decided)
        host->decided = state->value;
    host->restored = true;
    return 0;
}

static int recover(struct synod_host *host, const struct synod_host_options *options,
                   char *sentence)
{
    struct journal_thread_options thread = {
        .sink = {.context = host, .persisted = synod_host_on_persisted, .fetched = ignore_fetched},
        .fatal = options->journal_failed,
        .fatal_context = options->observe_context,
        .logger = host->logger};
    decree_lsn last_lsn;
    struct store_error failure = {0};
    int error = disk_journal_recover(host->common.disk, restore_record, host, &failure);

    if (error != 0)
        return sentence_fail(sentence, error, "%s", failure.text);
    error = restore_core(host, sentence);
    if (error != 0)
        return error;
    last_lsn = disk_journal_written_lsn(host->common.disk);
    error = host_common_start_journal(&host->common, &thread, sentence);
    if (error == 0)
        synod_journal_start(&host->journal, host->common.journal, last_lsn);
    return error;
}

/* ---- the network ---- */

static void ignore_unreachable(void *context, decree_node_id peer)
{
    (void)context, (void)peer; /* a synod asks again on its own schedule */
}

static struct decree_value *value_for_all(void *context)
{
    return synod_host_value(context);
}

static int open_transport(struct synod_host *host, const struct synod_host_options *options,
                          char *sentence)
{
    const struct synod_member *self = &host->spec.members[host->spec.self - 1];
    struct transport_sink sink = {host, synod_host_on_message, ignore_unreachable};
    struct peer_network_config config = {
        .network = options->kind,
        .tls = options->tls,
        .self = host->spec.self,
        .cluster_id = synod_spec_id(&host->spec),
        .listen_host = self->host,
        .listen_port = self->port,
        .logger = host->logger,
        .value = &host->value_source,
    };
    int error;

    host->value_source = (struct value_source){host, value_for_all};
    error = peer_network_open(&host->common.transport, host->common.loop, &config, &sink, sentence);
    if (error != 0)
        return error;
    for (decree_node_id id = 1; error == 0 && id <= host->spec.count; id++)
        if (id != host->spec.self)
            error = peer_network_connect(host->common.transport, options->kind, id,
                                         host->spec.members[id - 1].host,
                                         host->spec.members[id - 1].port);
    return sentence_explain(sentence, error);
}

/* ---- opening ---- */

static int open_core(struct synod_host *host, char *sentence)
{
    decree_node_id members[DECREE_MEMBERS_MAX];
    struct decree_synod_config config = {
        .self = host->spec.self,
        .members = members,
        .member_count = host->spec.count,
        .prepare_quorum = host->spec.prepare_quorum,
        .vote_quorum = host->spec.vote_quorum,
        .seed = random_seed(),
    };
    int error;

    for (uint32_t i = 0; i < host->spec.count; i++)
        members[i] = i + 1;

    error = decree_synod_open(&host->synod, &config);
    return error == 0 ? 0
                      : sentence_fail(sentence, error, "cannot set up the core: %s",
                                      decree_error_text(error));
}

static int open_parts(struct synod_host *host, uv_loop_t *loop,
                      const struct synod_host_options *options, char *sentence)
{
    int error = host_common_init(&host->common, loop, free_host, host, sentence);

    if (error == 0)
        error = open_core(host, sentence);
    if (error == 0)
        error = open_disk(host, options, sentence);
    if (error == 0)
        error = open_transport(host, options, sentence);
    if (error == 0)
        error = recover(host, options, sentence);
    return error;
}

static void set_times(struct synod_host *host, uint64_t propose_after_ns)
{
    uint64_t now_ns = uv_hrtime();
    bool proposes = host->first != NULL && host->decided == NULL;

    host->propose_at_ns = proposes ? now_ns + propose_after_ns : UINT64_MAX;
    host->ask_at_ns = now_ns;
    host->ask_again_ns = ASK_AGAIN_FIRST_NS;
    host->wake_at_ns = UINT64_MAX;
}

int synod_host_open(struct synod_host **ret_host, uv_loop_t *loop,
                    const struct synod_host_options *options, char *sentence)
{
    static const struct loop_part_calls part_calls = {synod_host_turn, synod_host_on_timer};
    struct synod_host *host = calloc(1, sizeof(*host));
    int error;

    assert(options->data_dir != NULL);
    assert(options->first == NULL || options->first->size <= SYNOD_VALUE_BYTES_MAX);
    if (host == NULL)
        return sentence_explain(sentence, DECREE_NOMEM);
    host->spec = options->spec;
    host->logger = options->logger;
    host->observe = options->observe;
    host->observe_context = options->observe_context;
    host->first = decree_value_ref(options->first);
    synod_journal_init(&host->journal);
    error = open_parts(host, loop, options, sentence);
    if (error != 0) {
        host_common_abandon(&host->common);
        return error;
    }
    set_times(host, options->propose_after_ns);
    host_common_start(&host->common, &part_calls, host);
    *ret_host = host;
    return 0;
}
