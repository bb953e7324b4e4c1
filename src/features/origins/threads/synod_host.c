/* SPDX-License-Identifier: MIT */
/* synod_host.c -- runs a synod on an event loop, and reports its steps to an observer. At the
 * start it locks the data directory, listens, and restores the state. Only then does it begin to
 * send. host_common.h does most of these steps. */
#include "synod_host.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fs_util.h"
#include "host_common.h"
#include "random_seed.h"
#include "synod_journal.h"
#include "time_units.h"
#include "value_source.h"

/* A node asks the others for the decision at growing intervals, up to this limit. */
#define ASK_AGAIN_MAX_NS (2000 * MS_NS)

/* A synod's journal usually needs only a few kilobytes. Its first segment is small, so that a
 * new node starts fast. */
#define SEGMENT_BYTES (4u << 20)
#define FIRST_SEGMENT_BYTES (64u << 10)
#define IDENTITY_ADVICE                                                                          \
    "-self, -others, -prepareNum and -voteNum must be the same as when the folder was created; " \
    "otherwise choose another -path"
#define ASK_AGAIN_FIRST_NS UINT64_C(100000000)

struct synod_host {
    struct host_common common;
    struct synod_spec spec;
    struct decree_synod *synod;
    struct synod_journal journal;
    struct value_source value_source;
    const struct logger *logger;
    void (*observe)(void *context, const struct synod_happening *happening);
    void *observe_context;

    bool restored; /* The state was read from the disk, and the observer has not been told yet. */
    struct decree_value *first;
    struct decree_value *decided; /* borrowed from the core */
    bool everyone_knows;
    uint64_t propose_at_ns, ask_at_ns, wake_at_ns; /* UINT64_MAX: never */
    /* the wait before the node next asks the others for the decision */
    uint64_t ask_again_ns;
    decree_node_id told_by; /* the node that reported the decision */
};

const char *synod_happening_name(enum synod_happening_type type)
{
    static const char *const names[] = {"?",
#define HAPPENING_NAME(name, text) text,
                                        SYNOD_HAPPENING_TABLE(HAPPENING_NAME)
#undef HAPPENING_NAME
    };
    size_t index = (size_t)type;

    return names[index < sizeof(names) / sizeof(names[0]) ? index : 0];
}

static void synod_host_notice(struct synod_host *host, const struct synod_happening *happening)
{
    if (host->observe != NULL)
        host->observe(host->observe_context, happening);
}

/* Passes an event to the synod's core. That never fails, because the host passes only valid
 * events. */
static void step(struct synod_host *host, struct decree_synod_event event)
{
    int error;

    event.now_ns = uv_hrtime();
    error = decree_synod_step(host->synod, &event);
    assert(error == 0);
    (void)error;
}

/* ---- received messages ---- */

static void notice_heard(struct synod_host *host, const struct decree_synod_message *message)
{
    struct synod_happening happening = {.peer = message->from,
                                        .ballot = message->ballot,
                                        .voted = message->voted,
                                        .value = message->value};

    switch (message->type) {
    case DECREE_SYNOD_PROMISE:
        happening.type = SYNOD_PROMISE_HEARD;
        break;
    case DECREE_SYNOD_ACCEPTED:
        happening.type = SYNOD_VOTE_HEARD;
        break;
    case DECREE_SYNOD_REFUSED:
        happening.type = SYNOD_REFUSAL_HEARD;
        break;
    case DECREE_SYNOD_NONE:
    case DECREE_SYNOD_PREPARE: /* A request is not reported on arrival, but when it is answered. */
    case DECREE_SYNOD_ACCEPT:
    case DECREE_SYNOD_DECIDED:
    case DECREE_SYNOD_ASK:
    case DECREE_SYNOD_LEARNED:
        return;
    }
    synod_host_notice(host, &happening);
}

static void synod_host_on_message(void *context, const struct peer_message *message)
{
    struct synod_host *host = context;
    const struct decree_synod_message *said = message->u.synod;

    if (!host->common.is_running || message->protocol != PEER_SYNOD)
        return;
    if (said->value != NULL && said->value->size > SYNOD_VALUE_BYTES_MAX)
        return; /* A correct node never proposes such a large value. */
    if (host->decided == NULL) {
        notice_heard(host, said);
        if (said->type == DECREE_SYNOD_DECIDED)
            host->told_by = said->from;
    }
    step(host, (struct decree_synod_event){.type = DECREE_SYNOD_MESSAGE, .u.message = *said});
}

static void synod_host_on_persisted(void *context, decree_lsn lsn)
{
    struct synod_host *host = context;
    uint64_t version = synod_journal_persisted(&host->journal, lsn);

    if (version != 0)
        step(host,
             (struct decree_synod_event){.type = DECREE_SYNOD_PERSISTED, .u.persisted = version});
}

/* ---- sent messages ---- */

/* Returns the kind of report for a message that is sent. *ret_once is set for a message to all nodes, which is reported
 * once, with peer 0. */
static enum synod_happening_type happening_of(enum decree_synod_message_type type, bool *ret_once)
{
    *ret_once = type == DECREE_SYNOD_PREPARE || type == DECREE_SYNOD_ACCEPT;
    switch (type) {
    case DECREE_SYNOD_PREPARE:
        return SYNOD_PREPARING;
    case DECREE_SYNOD_PROMISE:
        return SYNOD_PROMISE_GIVEN;
    case DECREE_SYNOD_ACCEPT:
        return SYNOD_ACCEPTING;
    case DECREE_SYNOD_ACCEPTED:
        return SYNOD_VOTE_GIVEN;
    case DECREE_SYNOD_REFUSED:
        return SYNOD_REFUSAL_GIVEN;
    case DECREE_SYNOD_NONE:
    case DECREE_SYNOD_DECIDED:
    case DECREE_SYNOD_ASK:
    case DECREE_SYNOD_LEARNED:
        return SYNOD_HAPPENING_NONE;
    }
    return SYNOD_HAPPENING_NONE;
}

static void send_messages(struct synod_host *host, const struct decree_synod_effects *effects)
{
    struct transport *transport = host->common.transport;
    enum synod_happening_type told = SYNOD_HAPPENING_NONE;

    for (uint32_t i = 0; i < effects->message_count; i++) {
        const struct decree_synod_message *message = &effects->messages[i];
        struct peer_message said = {.protocol = PEER_SYNOD, .u.synod = message};
        bool once;
        struct synod_happening happening = {.type = happening_of(message->type, &once),
                                            .peer = once ? 0 : message->to,
                                            .ballot = message->ballot,
                                            .voted = message->voted,
                                            .value = message->value};

        if (happening.type == SYNOD_VOTE_GIVEN &&
            decree_ballot_compare(host->journal.written.voted, message->ballot) == 0)
            happening.value = host->journal.written.value;
        if (happening.type != SYNOD_HAPPENING_NONE && !(once && told == happening.type))
            synod_host_notice(host, &happening);
        if (once)
            told = happening.type;
        transport->ops->send(transport, &said);
    }
    if (effects->message_count > 0)
        transport->ops->flush(transport);
}

static void note_decision(struct synod_host *host, const struct decree_synod_effects *effects)
{
    bool durable = host->journal.written.decided &&
                   host->journal.persisted_lsn == host->journal.written_lsn;

    if (effects->decided != NULL && host->decided == NULL) {
        host->decided = effects->decided;
        host->propose_at_ns = host->ask_at_ns = UINT64_MAX;
        synod_host_notice(host, &(struct synod_happening){.type = SYNOD_CHOSEN,
                                                          .peer = host->told_by,
                                                          .value = effects->decided});
    }
    if (host->decided != NULL && durable && effects->everyone_knows && !host->everyone_knows) {
        host->everyone_knows = true;
        synod_host_notice(host, &(struct synod_happening){.type = SYNOD_TOLD});
    }
}

/* ---- the turn ---- */

static void propose(struct synod_host *host)
{
    host->propose_at_ns = UINT64_MAX;
    synod_host_notice(host,
                      &(struct synod_happening){.type = SYNOD_PROPOSING, .value = host->first});
    step(host, (struct decree_synod_event){.type = DECREE_SYNOD_PROPOSE, .u.propose = host->first});
}

static void ask(struct synod_host *host, uint64_t now_ns)
{
    host->ask_at_ns = host->decided != NULL ? UINT64_MAX : now_ns + host->ask_again_ns;
    if (host->ask_again_ns < ASK_AGAIN_MAX_NS)
        host->ask_again_ns *= 2;
    step(host, (struct decree_synod_event){.type = DECREE_SYNOD_LEARN});
}

static void do_what_is_due(struct synod_host *host)
{
    uint64_t now_ns = uv_hrtime();

    if (now_ns >= host->ask_at_ns)
        ask(host, now_ns);
    if (now_ns >= host->propose_at_ns)
        propose(host);
    if (now_ns >= host->wake_at_ns)
        step(host, (struct decree_synod_event){.type = DECREE_SYNOD_WAKE});
}

/* Does nothing. The timer's only purpose is to make the loop run a turn. If the timer has fired
 * too early, that turn sets it again. */
static void synod_host_on_timer(void *) {}

static void set_timer(struct synod_host *host)
{
    uint64_t at_ns = host->wake_at_ns;

    if (host->propose_at_ns < at_ns)
        at_ns = host->propose_at_ns;
    if (host->ask_at_ns < at_ns)
        at_ns = host->ask_at_ns;
    if (at_ns == UINT64_MAX)
        loop_part_stop_timer(&host->common.part);
    else
        host_common_set_timer(&host->common, at_ns);
}

static void notice_restored(struct synod_host *host)
{
    const struct decree_synod_record *state = &host->journal.written;

    host->restored = false;
    synod_host_notice(host, &(struct synod_happening){.type = SYNOD_RESTORED,
                                                      .ballot = state->promised,
                                                      .voted = state->voted,
                                                      .value = state->value,
                                                      .decided = state->decided});
}

static void synod_host_turn(void *context)
{
    struct synod_host *host = context;
    struct decree_synod_effects effects;

    assert(host->common.is_running);
    if (host->restored)
        notice_restored(host);
    journal_thread_poll(host->common.journal_thread);
    do_what_is_due(host);
    decree_synod_take(host->synod, &effects);
    if (effects.record != NULL)
        synod_journal_keep(&host->journal, effects.record);
    host->wake_at_ns = effects.wake_at_ns;
    send_messages(host, &effects);
    note_decision(host, &effects);
    set_timer(host);
}

struct decree_value *synod_host_value(const struct synod_host *host)
{
    return host->decided;
}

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
        .sink = {.context = host, .persisted = synod_host_on_persisted},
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

static struct decree_value *value_for_all(void *context)
{
    return synod_host_value(context);
}

static int open_transport(struct synod_host *host, const struct synod_host_options *options,
                          char *sentence)
{
    const struct synod_member *self = &host->spec.members[host->spec.self - 1];
    /* An unreachable peer needs no callback, because a synod asks again on its own schedule. */
    struct transport_sink sink = {host, synod_host_on_message, NULL};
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

    host->value_source = (struct value_source){host, value_for_all, NULL};
    error = peer_network_open(&host->common.transport, host->common.loop, &config, &sink, sentence);
    if (error != 0)
        return error;
    for (decree_node_id id = 1; error == 0 && id <= host->spec.count; id++)
        if (id != host->spec.self)
            error = peer_links_connect(host->common.transport, id, host->spec.members[id - 1].host,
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
