/* SPDX-License-Identifier: MIT */
/* save.c -- saves and loads the core's part of a snapshot; see save.h. */
#include "save.h"

#include <assert.h>

#include "ballot.h"
#include "bytes.h"
#include "checksum.h"
#include "configuration.h"
#include "leadership.h"
#include "message.h"
#include "reconfigure.h"

#define SAVE_VERSION 1u
#define SAVE_VERSION_CONFIGURED 2u
#define BALLOT_BYTES 12u
#define HEADER_BYTES 24u
/* In a snapshot, each member's entry begins with this many bytes: its id and 4 zeros. Its set of
 * applied commands follows. */
#define MEMBER_BYTES 8u
/* The size of the last two fields: the configuration's length, and the checksum. */
#define TAIL_BYTES 12u

/* ---- writing ---- */

size_t decree_paxos_save_size(const struct decree_paxos *paxos)
{
    struct decree_members configuration;

    decree_paxos_members(paxos, &configuration);
    return HEADER_BYTES + configuration_size(&configuration) +
           paxos->outbox.members.count *
               (MEMBER_BYTES + requests_window_bytes(&paxos->replica.performed)) +
           (paxos->outbox.epoch == 0 ? 0 : BALLOT_BYTES) + TAIL_BYTES;
}

void decree_paxos_save(const struct decree_paxos *paxos, uint8_t *data)
{
    const struct membership *members = &paxos->outbox.members;
    size_t size = decree_paxos_save_size(paxos);
    struct decree_members configuration;
    struct writer writer;

    writer_init(&writer, data, size);
    write_u32(&writer, paxos->outbox.epoch == 0 ? SAVE_VERSION : SAVE_VERSION_CONFIGURED);
    write_u32(&writer, (uint32_t)size);
    write_u64(&writer, paxos->log.delivered);
    write_u32(&writer, paxos->config.proposals_max);
    write_u32(&writer, members->count);
    for (uint32_t i = 0; i < members->count; i++) {
        write_u32(&writer, members->ids[i]);
        write_u32(&writer, 0);
        requests_write(&paxos->replica.performed, i, &writer);
    }
    if (paxos->outbox.epoch != 0) {
        write_u64(&writer, paxos->configured_ballot.round);
        write_u32(&writer, paxos->configured_ballot.node);
    }
    decree_paxos_members(paxos, &configuration);
    write_u32(&writer, (uint32_t)configuration_size(&configuration));
    configuration_write(&configuration, &writer);
    write_u64(&writer, checksum(data, size - sizeof(uint64_t), 0));
    assert(!writer.failed && writer.at == writer.end);
}

/* ---- reading ---- */

struct saved {
    decree_slot slot;
    uint32_t version, proposals_max, member_count;
    struct decree_ballot configured_ballot;
    struct reader members; /* positioned at the first member */
    /* The saved configuration. If its count is 0, the members are those of struct decree_config. */
    struct decree_members configuration;
};

/* Parses the bytes that decree_paxos_save() has written. Returns false if they are damaged. */
static bool saved_read(const uint8_t *data, size_t size, struct saved *ret_saved)
{
    size_t sum_at = size - sizeof(uint64_t);
    struct saved saved = {.configuration = {.count = 0}};
    struct reader reader, sum;

    if (size < HEADER_BYTES + TAIL_BYTES)
        return false;
    reader_init(&reader, data, sum_at);
    reader_init(&sum, data + sum_at, sizeof(uint64_t));
    saved.version = read_u32(&reader);
    if ((saved.version != SAVE_VERSION && saved.version != SAVE_VERSION_CONFIGURED) ||
        read_u32(&reader) != size || read_u64(&sum) != checksum(data, sum_at, 0))
        return false;
    saved.slot = read_u64(&reader);
    saved.proposals_max = read_u32(&reader);
    saved.member_count = read_u32(&reader);
    saved.members = reader;
    *ret_saved = saved;
    return true;
}

/* Reads the saved configuration. It follows the members' entries, whose total size is
 * members_bytes. Errors: CORRUPT. */
static int saved_read_configuration(struct saved *saved, size_t members_bytes)
{
    struct reader reader = saved->members;
    uint32_t size;

    (void)read_bytes(&reader, members_bytes);
    if (saved->version == SAVE_VERSION_CONFIGURED) {
        saved->configured_ballot.round = read_u64(&reader);
        saved->configured_ballot.node = read_u32(&reader);
    }
    size = read_u32(&reader);
    if (reader.failed || size != reader_left(&reader) ||
        saved->configured_ballot.round > NUMBER_MAX)
        return DECREE_CORRUPT;
    return size == 0 ? 0 : configuration_decode(reader.at, size, &saved->configuration);
}

/* Returns false if the snapshot has an incarnation of this node that is too high. Later starts
 * continue from that number, and could run out of incarnations. */
static bool saved_leaves_incarnations(const struct saved *saved, decree_node_id self,
                                      size_t member_bytes)
{
    struct reader members = saved->members;

    for (uint32_t i = 0; i < saved->member_count; i++) {
        struct reader member = members;
        decree_node_id origin = read_u32(&member);

        (void)read_u32(&member);
        if (origin == self && read_u64(&member) > NUMBER_MAX / 2)
            return false;
        (void)read_bytes(&members, member_bytes);
    }
    return true;
}

/* Reads and checks saved bytes. Errors: CORRUPT; INVALID if the core that saved them has another
 * proposals_max. */
static int saved_check(const struct decree_paxos *paxos, const uint8_t *data, size_t size,
                       struct saved *ret_saved)
{
    size_t member_bytes = MEMBER_BYTES + requests_window_bytes(&paxos->replica.performed);

    if (!saved_read(data, size, ret_saved))
        return DECREE_CORRUPT;
    if (ret_saved->proposals_max != paxos->config.proposals_max)
        return DECREE_INVALID;
    if (ret_saved->member_count > DECREE_MEMBERS_MAX || ret_saved->slot > NUMBER_MAX ||
        !saved_leaves_incarnations(ret_saved, paxos->config.self, member_bytes))
        return DECREE_CORRUPT;
    return saved_read_configuration(ret_saved, ret_saved->member_count * member_bytes);
}

int decree_paxos_saved_slot(const struct decree_paxos *paxos, const uint8_t *data, size_t size,
                            decree_slot *ret_slot)
{
    struct saved saved;
    int error = saved_check(paxos, data, size, &saved);

    if (error == 0)
        *ret_slot = saved.slot;
    return error;
}

bool decree_paxos_is_open(const struct decree_paxos *paxos, uint64_t sequence)
{
    return replica_is_open(&paxos->replica, sequence);
}

/* The snapshot may have commands of this node with sequence numbers that this start has not used.
 * Such commands come from a start that the journal does not know, called a twin (numbers.h). */
void paxos_look_for_twin(struct decree_paxos *paxos, const uint8_t *data, size_t size)
{
    struct replica *replica = &paxos->replica;
    struct saved saved;

    if (saved_check(paxos, data, size, &saved) != 0)
        return;
    for (uint32_t i = 0; i < saved.member_count; i++) {
        decree_node_id origin = read_u32(&saved.members);
        uint64_t incarnation, low;

        (void)read_u32(&saved.members);
        incarnation = read_u64(&saved.members);
        low = read_u64(&saved.members);
        (void)read_bytes(&saved.members, replica->performed.width / 8);
        if (origin == paxos->config.self)
            replica_look_for_twin(replica, incarnation, low, low + replica->performed.width);
    }
}

static void core_load_members(struct decree_paxos *paxos, struct saved *saved)
{
    struct requests *performed = &paxos->replica.performed;

    assert(saved->proposals_max == performed->width);
    assert(saved->member_count <= DECREE_MEMBERS_MAX);
    for (uint32_t i = 0; i < saved->member_count; i++) {
        uint32_t member = membership_index(&paxos->outbox.members, read_u32(&saved->members));

        (void)read_u32(&saved->members);
        if (member != DECREE_MEMBERS_MAX)
            requests_read(performed, member, &saved->members);
        else
            (void)read_bytes(&saved->members, requests_window_bytes(performed));
    }
    assert(!saved->members.failed);
}

/* Returns true if the core must switch to the snapshot's configuration. If that is still the
 * cluster's first configuration, a founder keeps the one from struct decree_config instead. */
static bool core_lacks_configuration(const struct decree_paxos *paxos,
                                     const struct decree_members *saved)
{
    return saved->count != 0 &&
           (paxos->catchup.is_guest || (saved->epoch != 0 && saved->epoch != paxos->outbox.epoch));
}

/* Stops leading and scouting, because a snapshot is being loaded. The node may have sent p2a
 * messages, or counted promises, for slots that the snapshot contains. Resigning is simpler than
 * correcting that state. */
static void core_resign(struct decree_paxos *paxos)
{
    if (!paxos->leader.active && !paxos->scout.running)
        return;
    outbox_trace(&paxos->outbox, DECREE_TRACE_RESIGNED, paxos->config.self,
                 paxos->acceptor.promised, 0, DECREE_RESIGNED_LOAD);
    leadership_stop(paxos, paxos->acceptor.promised);
}

/* Ends this node's ballot, and switches to the snapshot's configuration. After an error, nothing has
 * changed. Errors: NOMEM, CORRUPT. */
static int core_load_configuration(struct decree_paxos *paxos, const struct saved *saved)
{
    const struct decree_members *configuration = &saved->configuration;
    struct decree_value *value;
    struct membership members;

    if (configuration_check(configuration, paxos->config.self, &members) != 0)
        return DECREE_CORRUPT;
    value = decree_members_encode(configuration);
    if (value == NULL)
        return DECREE_NOMEM;
    core_resign(paxos);
    paxos->configured_ballot = saved->configured_ballot;
    reconfigure_load(paxos, &members, configuration->epoch, value);
    decree_value_unref(value);
    return 0;
}

int core_load(struct decree_paxos *paxos, const uint8_t *data, size_t size)
{
    struct saved saved;
    int error = saved_check(paxos, data, size, &saved);

    if (error != 0)
        return error;
    if (saved.slot <= paxos->log.delivered)
        return saved.slot == 0 && !paxos->started ? 0 : DECREE_MISUSE;
    if (paxos->started && !outbox_has_room(&paxos->outbox, 0))
        return DECREE_FULL;
    if (core_lacks_configuration(paxos, &saved.configuration))
        error = core_load_configuration(paxos, &saved);
    else
        core_resign(paxos);
    if (error != 0)
        return error;
    paxos->catchup.is_guest = false;
    core_load_members(paxos, &saved);
    assert(!paxos->leader.active && !paxos->scout.running);
    log_load(&paxos->log, saved.slot);
    if (paxos->decide_slot <= paxos->log.settled)
        paxos->decide_lsn = 0;
    if (!paxos->started) {
        paxos->traced = saved.slot;
        return 0;
    }
    replica_drop_performed(&paxos->replica, &paxos->outbox);
    catchup_on_progress(&paxos->catchup, true, &paxos->outbox);
    return 0;
}

/* ---- cutting the journal ---- */

int core_rewrite(struct decree_paxos *paxos)
{
    const struct log *log = &paxos->log;
    struct outbox *outbox = &paxos->outbox;
    struct decree_pvalue boot = {.command.incarnation = paxos->numbers.recorded};
    struct decree_pvalue promise = {.ballot = paxos->acceptor.promised};

    if (log->delivered != log->decided || log->recorded != log->decided ||
        outbox->record_count + (log->last - log->delivered) + 2 > outbox->records_max)
        return DECREE_FULL;
    assert(log->last - log->delivered <= log->window);
    assert(log->end == 0);
    outbox_record(outbox, DECREE_RECORD_BOOT, &boot);
    if (!ballot_is_bottom(promise.ballot))
        outbox_record(outbox, DECREE_RECORD_PROMISE, &promise);
    for (decree_slot slot = log->delivered + 1; slot <= log->last; slot++)
        if (log_has(log, slot))
            outbox_record(outbox, DECREE_RECORD_ACCEPT, log_at(log, slot));
    return 0;
}
