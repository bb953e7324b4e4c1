/* SPDX-License-Identifier: MIT */
/* member_bed.c -- see member_bed.h. */
#include "member_bed.h"

#include <ftw.h>
#include <stdlib.h>
#include <string.h>

#include "free_port.h"
#include "tls_fixture.h"

#define HEARTBEAT_MS 20u

struct bed bed;

static uv_mutex_t news_lock;
static uv_cond_t news;
static bool has_news;

void bed_notify(void)
{
    uv_mutex_lock(&news_lock);
    has_news = true;
    uv_cond_signal(&news);
    uv_mutex_unlock(&news_lock);
}

void bed_wait(uint64_t began_ns)
{
    assert_true(uv_hrtime() - began_ns < UINT64_C(40000000000));
    uv_mutex_lock(&news_lock);
    if (!has_news)
        (void)uv_cond_timedwait(&news, &news_lock, HEARTBEAT_MS * UINT64_C(1000000));
    has_news = false;
    uv_mutex_unlock(&news_lock);
}

/* ---- the machine ---- */

struct saved {
    uint64_t numbers[2];
    size_t size;
};

static void *sum_apply(void *context, decree_slot slot, const uint8_t *data, uint32_t size)
{
    struct place *place = context;
    uint64_t number;

    (void)slot, (void)size;
    memcpy(&number, data, sizeof(number));
    place->sum += number;
    place->count++;
    return NULL;
}

static void sum_deliver(void *context, decree_node_id origin, const uint8_t *data, uint32_t size)
{
    ((struct place *)context)->origin = origin;
    (void)sum_apply(context, 0, data, size);
}

static void *sum_begin(void *context)
{
    struct place *place = context;
    struct saved *saved = malloc(sizeof(*saved));

    if (saved != NULL)
        *saved = (struct saved){{place->count, place->sum}, 0};
    return saved;
}

static int sum_save_next(void *context, void *save, uint8_t *data, size_t size, size_t *ret_size)
{
    const struct saved *saved = save;

    (void)context, (void)size;
    memcpy(data, saved->numbers, sizeof(saved->numbers));
    *ret_size = sizeof(saved->numbers);
    return 0;
}

static void sum_save_end(void *context, void *save)
{
    ((struct place *)context)->saves++;
    free(save);
}

static int sum_load_next(void *, void *load, const uint8_t *data, size_t size)
{
    struct saved *saved = load;

    if (size > sizeof(saved->numbers) - saved->size)
        return DECREE_CORRUPT;
    memcpy((uint8_t *)saved->numbers + saved->size, data, size);
    saved->size += size;
    return 0;
}

static int sum_load_end(void *context, void *load, bool accept)
{
    struct place *place = context;
    struct saved *saved = load;

    if (accept) {
        place->loads++;
        place->sum = saved->numbers[1];
        place->count = saved->numbers[0];
    }
    free(saved);
    return 0;
}

/* ---- members ---- */

static void bed_on_changed(void *context, const struct decree_member_list *list)
{
    ((struct place *)context)->listed = list->count;
    bed_notify();
}

static void bed_on_ended(void *context, enum decree_fate fate, const char *text)
{
    struct place *place = context;

    (void)snprintf(place->fate_text, sizeof(place->fate_text), "%s", text);
    place->fate = (int)fate;
    bed_notify();
}

static void bed_send(void *, decree_node_id to, const uint8_t *frame, size_t size)
{
    for (int at = 0; at < PLACES; at++)
        if (decree_transport_address(bed.places[at].transport) == to)
            decree_transport_deliver(bed.places[at].transport, frame, size);
}

struct decree_node_options bed_options(int at)
{
    struct place *place = &bed.places[at];
    struct decree_node_options options = {
        .name = place->name,
        .cluster = bed.founders,
        .data_dir = bed.is_volatile ? NULL : place->data_dir,
        .hub = bed.hub,
        .tls = bed.tls,
        .transport = place->transport,
        .machine = {.context = place, .apply = sum_apply, .without_digest = true},
        .heartbeat_ms = HEARTBEAT_MS,
        .election_ms = 300,
        .journal_bytes = 1u << 20,
        .members = {.changed = bed_on_changed, .ended = bed_on_ended},
        .context = place,
        .without_data_dir = bed.is_volatile};

    if (bed.kind.program == BED_SAVING)
        options.machine = (struct decree_machine){.context = place,
                                                  .apply = sum_apply,
                                                  .save_begin = sum_begin,
                                                  .save_next = sum_save_next,
                                                  .save_end = sum_save_end,
                                                  .load_begin = sum_begin,
                                                  .load_next = sum_load_next,
                                                  .load_end = sum_load_end,
                                                  .without_digest = true};
    return options;
}

static void bed_start(struct place *place, struct decree_node_options options)
{
    struct decree_broadcast_options broadcast = {
        .node = options, .deliver = sum_deliver, .context = place};
    struct decree_log_options log = {.node = options};
    char *text = NULL;

    place->count = place->sum = 0;
    place->fate = 0;
    if (bed.kind.program == BED_LOG) {
        if (decree_log_open(&place->log, &log, &text) == 0)
            place->node = decree_log_node(place->log);
    } else if (bed.kind.program == BED_BROADCAST) {
        if (decree_broadcast_open(&place->broadcast, &broadcast, &text) == 0)
            place->node = decree_broadcast_node(place->broadcast);
    } else {
        (void)decree_node_open(&place->node, &options, &text);
    }
    if (place->node == NULL)
        fail_msg("%s does not open: %s", place->name, text);
}

void bed_open(int at)
{
    bed_start(&bed.places[at], bed_options(at));
}

void bed_join(int at, decree_node_id id)
{
    struct decree_node_options options = bed_options(at);
    char cluster[128];

    if (bed.kind.network >= BED_TCP) {
        (void)snprintf(cluster, sizeof(cluster), "%s,%s", bed.places[0].entry,
                       bed.places[at].entry);
        options.cluster = cluster;
        options.members.join = true;
    } else {
        options.members.join_as = id;
    }
    bed_start(&bed.places[at], options);
    assert_int_equal(decree_node_self(bed.places[at].node), id);
}

void bed_close(int at)
{
    struct place *place = &bed.places[at];

    if (place->log == NULL && place->broadcast == NULL)
        decree_node_close(place->node);
    decree_log_close(place->log);
    decree_broadcast_close(place->broadcast);
    place->node = NULL;
    place->log = NULL;
    place->broadcast = NULL;
}

static int bed_remove_file(const char *path, const struct stat *status, int type, struct FTW *walk)
{
    (void)status, (void)type, (void)walk;
    return remove(path);
}

void bed_erase(int at)
{
    bed_close(at);
    (void)nftw(bed.places[at].data_dir, bed_remove_file, 8, FTW_DEPTH | FTW_PHYS);
}

/* ---- requests ---- */

static void bed_on_outcome(void *argument, int error, decree_node_id added, const char *text)
{
    (void)snprintf(bed.text, sizeof(bed.text), "%s", text);
    *(_Atomic int *)argument = error != 0 ? error : (int)added;
    bed_notify();
}

/* Asks for the change again while it is refused for too few running members. On an overloaded
 * machine, running members may seem silent for a while. */
int bed_change(int at, struct decree_change change)
{
    static _Atomic int result;
    int tries = 0;

    do {
        result = INT32_MIN;
        assert_int_equal(
            decree_node_change(bed.places[at].node, &change, bed_on_outcome, (void *)&result), 0);
        WAIT_UNTIL(result != INT32_MIN);
    } while (strstr(bed.text, "would be running") != NULL && ++tries < 100);
    return result;
}

struct decree_member bed_member(int at, const char *name)
{
    struct decree_member found = {0};
    struct decree_member_list list;

    decree_node_members(bed.places[at].node, &list);
    for (uint32_t i = 0; i < list.count; i++)
        if (strcmp(list.members[i].name, name) == 0 && list.members[i].id > found.id)
            found = list.members[i];
    return found;
}

static bool bed_is_stable(int at, uint32_t count)
{
    struct decree_member_list list;

    decree_node_members(bed.places[at].node, &list);
    for (uint32_t i = 0; i < list.count; i++)
        if (list.members[i].progress != DECREE_PROGRESS_CURRENT || list.members[i].applied == 0)
            return false;
    return !list.changing && list.count == count && bed.places[at].listed == count;
}

void bed_wait_stable(int at, uint32_t count)
{
    WAIT_UNTIL(bed_is_stable(at, count));
}

static void bed_on_delivered(void *argument, int error)
{
    (void)argument,
        /* The error may be LOST after a state was loaded. bed_expect_all() checks the effects. */
        (void)error;
    bed.completed++;
    bed_notify();
}

static void bed_on_applied(void *argument, int error, decree_slot slot, void *result)
{
    (void)slot, (void)result;
    bed_on_delivered(argument, error);
}

void bed_propose(int at, unsigned count, size_t size)
{
    static uint64_t command[8192];
    const struct place *place = &bed.places[at];

    for (unsigned i = 0; i < count; i++) {
        command[0] = ++bed.proposed;
        if (place->broadcast != NULL)
            assert_int_equal(
                decree_broadcast_send(place->broadcast, command, size, bed_on_delivered, NULL), 0);
        else
            assert_int_equal(decree_node_propose(place->node, command, size, bed_on_applied, NULL),
                             0);
    }
    WAIT_UNTIL(bed.completed == bed.proposed);
}

void bed_expect_all(int at)
{
    WAIT_UNTIL(bed.places[at].count >= bed.proposed);
    assert_int_equal(bed.places[at].count, bed.proposed);
    assert_int_equal(bed.places[at].sum, bed.proposed * (bed.proposed + 1) / 2);
}

/* ---- lifetime ---- */

static void bed_init_place(struct place *place, char digit)
{
    struct decree_transport_options transport = {.send = bed_send, .frame_bytes_max = 1000};

    (void)snprintf(place->name, sizeof(place->name), "n%c", digit);
    (void)snprintf(place->entry, sizeof(place->entry), "n%c", digit);
    (void)snprintf(place->data_dir, sizeof(place->data_dir), "%s/n%c", bed.directory, digit);
    if (bed.kind.network >= BED_TCP)
        (void)snprintf(place->entry, sizeof(place->entry), "n%c=127.0.0.1:%u", digit, free_port());
    if (bed.kind.network == BED_OWN) {
        assert_int_equal(decree_transport_new(&place->transport, &transport), 0);
        decree_transport_allow_any_id(place->transport);
    }
}

void bed_certify(void)
{
    const struct tls_identity *ca = tls_fixture_ca(bed.certificates, "ca");
    const struct tls_identity *member = tls_fixture_leaf(bed.certificates, ca, "member");

    bed.tls = (struct decree_tls_options){
        .cert_file = member->cert_file, .key_file = member->key_file, .ca_file = ca->cert_file};
}

int bed_setup(void **state)
{
    bed = (struct bed){.kind = *(struct bed_kind *)*state,
                       .directory = "/tmp/decree-test-members-XXXXXX"};
    assert_int_equal(uv_mutex_init(&news_lock), 0);
    assert_int_equal(uv_cond_init(&news), 0);
    assert_non_null(mkdtemp(bed.directory));
    if (bed.kind.network == BED_HUB)
        assert_int_equal(decree_hub_new(&bed.hub), 0);
    if (bed.kind.network == BED_TLS) {
        bed.certificates = tls_fixture_new();
        bed_certify();
    }
    for (int at = 0; at < PLACES; at++)
        bed_init_place(&bed.places[at], (char)('1' + at));
    (void)snprintf(bed.founders, sizeof(bed.founders), "%s,%s,%s", bed.places[0].entry,
                   bed.places[1].entry, bed.places[2].entry);
    for (int at = 0; at < FOUNDERS; at++)
        bed_open(at);
    for (int at = 0; at < FOUNDERS; at++)
        bed_wait_stable(at, FOUNDERS);
    return 0;
}

int bed_teardown(void **)
{
    for (int at = 0; at < PLACES; at++)
        bed_erase(at);
    for (int at = 0; at < PLACES; at++)
        decree_transport_free(bed.places[at].transport);
    decree_hub_free(bed.hub);
    if (bed.certificates != NULL)
        tls_fixture_free(bed.certificates);
    uv_cond_destroy(&news);
    uv_mutex_destroy(&news_lock);
    return rmdir(bed.directory);
}
