/* SPDX-License-Identifier: MIT */
/* shared_links.c -- see shared_links.h. */
#include "shared_links.h"

#include <stdio.h>

#include "arithmetic.h"
#include "checksum.h"

/* A bundle is one message with the messages of many groups (bundle.h). The receiver may not know
 * this process yet. Its transport then accepts only urgent bundles, and only small ones, so these
 * stay below this size. */
#define URGENT_BYTES_MAX (32u << 10)
#define ORDINARY_BYTES_MAX (256u << 10)
#define BUNDLE_FIRST_BYTES 900u

/* The link to a neighbour is kept for this many election timeouts after its last route has gone.
 * That gives the last notices, such as SECTION_ABSENT, time to reach it. */
#define LINGER_ELECTIONS 5u

/* This limits the queue of other processes' inquiries about groups (housekeeping.h). It is enough
 * for some thousand inquiries. If one is dropped, its sender repeats it. */
#define INQUIRIES_BYTES_MAX (512u << 10)

decree_node_id shared_links_id(const char *process_name)
{
    return (decree_node_id)(checksum(process_name, strlen(process_name), 0) % INT32_MAX) + 1;
}

uint64_t shared_links_key(const char *group_name)
{
    return checksum(group_name, strlen(group_name), 0);
}

/* ---- queues ---- */

static void queue_push(struct bundle_queue *queue, struct bundle *bundle)
{
    *(queue->first == NULL ? &queue->first : &queue->last->next) = bundle;
    queue->last = bundle;
    queue->bytes += bundle->value.size;
}

static struct bundle *queue_pop(struct bundle_queue *queue)
{
    struct bundle *bundle = queue->first;

    if (bundle != NULL) {
        queue->first = bundle->next;
        queue->bytes -= bundle->value.size;
        bundle->next = NULL;
    }
    return bundle;
}

/* Removes and returns the oldest large message that waits on the route. If more messages wait, the
 * route moves to the end of the neighbour's list, so that the routes take turns. */
static struct bundle *flow_pop(struct route *route)
{
    struct neighbour *neighbour = route->neighbour;
    struct bundle *bundle = queue_pop(&route->queue);

    assert(bundle != NULL && neighbour->flow_count > 0);
    assert(neighbour->flow_bytes >= bundle->value.size);
    neighbour->flow_bytes -= bundle->value.size;
    list_remove(&route->flow);
    if (route->queue.first != NULL)
        list_append(&neighbour->flows, &route->flow);
    else
        neighbour->flow_count--;
    return bundle;
}

static void flow_clear(struct route *route)
{
    while (route->queue.first != NULL)
        free(flow_pop(route));
}

/* ---- sending ---- */

static void neighbour_close_bundle(struct neighbour *neighbour, struct bundle **open)
{
    if (*open != NULL)
        queue_push(&neighbour->ready, *open);
    *open = NULL;
}

/* Starts a bundle for the small messages that must reach the neighbour ahead of large ones. Returns
 * NULL when out of memory. Such an "urgent" bundle must begin with a report on this process's disk
 * and on how many groups it leads. */
static struct bundle *neighbour_begin_urgent(const struct shared_links *links,
                                             struct neighbour *neighbour)
{
    const struct disk_notes *notes = &links->notes;
    decree_node_id other = notes->count == 0 ? 0
                                             : notes->all[neighbour->sent % notes->count].process;
    struct process_report report = {.disk = disk_notes_own(notes),
                                    .your_disk = disk_notes_of(notes, neighbour->id),
                                    .began_empty = notes->began_empty,
                                    .wants_census = notes->may_have_lost_disk &&
                                                    !disk_notes_have_census(notes, neighbour->id),
                                    .takes_leads = links->takes_leads,
                                    .leads = links->leads,
                                    .other = other,
                                    .other_disk = disk_notes_of(notes, other)};
    uint8_t body[REPORT_BYTES_MAX];
    struct iovec piece = {body, report_encode(&report, body)};
    struct section section = {.kind = SECTION_REPORT, .size = piece.iov_len};
    struct bundle *bundle = bundle_new(links->run, ++neighbour->sent, BUNDLE_FIRST_BYTES);

    if (bundle == NULL || bundle_add(&bundle, &section, &piece, 1))
        return bundle;
    free(bundle);
    return NULL;
}

/* Adds a section to the bundle that is being filled for the neighbour. If memory runs out, the
 * section is lost. For an urgent section, a bundle number is then skipped, so that the receiver
 * notices the loss. */
static void neighbour_add(const struct shared_links *links, struct neighbour *neighbour,
                          const struct section *section, const struct posting *posting)
{
    struct bundle **open = posting->is_urgent ? &neighbour->urgent : &neighbour->ordinary;
    size_t bytes_max = posting->is_urgent ? URGENT_BYTES_MAX : ORDINARY_BYTES_MAX;

    if (*open != NULL && (*open)->value.size + section->size > bytes_max)
        neighbour_close_bundle(neighbour, open);
    if (*open == NULL)
        *open = posting->is_urgent ? neighbour_begin_urgent(links, neighbour)
                                   : bundle_new(links->run, 0, BUNDLE_FIRST_BYTES);
    if (*open != NULL && !bundle_add(open, section, posting->pieces, posting->piece_count))
        neighbour->sent += posting->is_urgent;
}

/* Queues a large message on its route. The message is dropped if two conditions hold: all routes to
 * this neighbour together have queued queue_bytes, and this route has used up its equal share of
 * that limit. */
static void flow_add(const struct shared_links *links, struct route *route,
                     const struct section *section, const struct posting *posting)
{
    struct neighbour *neighbour = route->neighbour;
    size_t bytes_max = links->limits.queue_bytes;
    struct bundle *bundle;

    if (neighbour->flow_bytes >= bytes_max &&
        route->queue.bytes >= bytes_max / neighbour->flow_count)
        return;
    bundle = bundle_new(links->run, 0, section->size);
    if (bundle == NULL || !bundle_add(&bundle, section, posting->pieces, posting->piece_count)) {
        free(bundle);
        return;
    }
    if (route->queue.first == NULL) {
        list_append(&neighbour->flows, &route->flow);
        neighbour->flow_count++;
    }
    queue_push(&route->queue, bundle);
    neighbour->flow_bytes += bundle->value.size;
}

static struct section local_group_section(const struct local_group *local, decree_node_id to,
                                          const struct posting *posting)
{
    return (struct section){.key = local->key.hash,
                            .wire_id = local->wire_id,
                            .life = local->life,
                            .kind = posting->kind,
                            .from = local->self,
                            .to = to,
                            .size = posting->size};
}

void shared_links_post(struct shared_links *links, struct route *route,
                       const struct posting *posting)
{
    struct section section = local_group_section(route->local, route->member, posting);
    bool waits = route->queue.first != NULL;

    if (posting->is_again && !posting->is_urgent &&
        (waits || route->neighbour->link_bytes > 2 * (uint64_t)links->limits.window_bytes))
        return;
    if (posting->is_urgent || (!waits && posting->size <= links->limits.small_bytes))
        neighbour_add(links, route->neighbour, &section, posting);
    else
        flow_add(links, route, &section, posting);
}

struct bundle *neighbour_next(const struct shared_links *links, struct neighbour *neighbour)
{
    struct bundle *bundle;

    neighbour_close_bundle(neighbour, &neighbour->urgent);
    neighbour_close_bundle(neighbour, &neighbour->ordinary);
    bundle = queue_pop(&neighbour->ready);
    if (bundle == NULL && neighbour->flow_count > 0 &&
        neighbour->link_bytes < links->limits.window_bytes)
        bundle = flow_pop(list_owner(neighbour->flows.next, struct route, flow));
    if (bundle != NULL && !bundle->is_urgent)
        neighbour->link_bytes += bundle->value.size;
    return bundle;
}

/* ---- neighbours ---- */

static struct neighbour *links_find(const struct shared_links *links, decree_node_id id)
{
    for (uint32_t i = 0; i < links->neighbour_count; i++)
        if (links->neighbours[i]->id == id)
            return links->neighbours[i];
    return NULL;
}

static void links_drop(struct shared_links *links, uint32_t index)
{
    struct neighbour *neighbour = links->neighbours[index];

    assert(list_alone(&neighbour->routes));
    assert(neighbour->flow_count == 0 && neighbour->flow_bytes == 0);
    free(neighbour->urgent);
    free(neighbour->ordinary);
    while (neighbour->ready.first != NULL)
        free(queue_pop(&neighbour->ready));
    free(neighbour);
    links->neighbours[index] = links->neighbours[--links->neighbour_count];
    links->has_moved = true;
}

/* Finds the neighbour with this id, or adds it. Errors: FULL, NOMEM. */
static int links_meet(struct shared_links *links, decree_node_id id,
                      struct neighbour **ret_neighbour)
{
    struct neighbour *neighbour = links_find(links, id);

    if (neighbour == NULL) {
        if (links->neighbour_count == NEIGHBOURS_MAX)
            return DECREE_FULL;
        if ((neighbour = calloc(1, sizeof(*neighbour))) == NULL)
            return DECREE_NOMEM;
        neighbour->id = id;
        list_init(&neighbour->routes);
        list_init(&neighbour->flows);
        links->neighbours[links->neighbour_count++] = neighbour;
        links->has_moved = true;
    }
    neighbour->unused_ns = 0;
    *ret_neighbour = neighbour;
    return 0;
}

static void neighbour_tell(const struct shared_links *links, struct neighbour *neighbour,
                           unsigned news)
{
    for (struct list_link *at = neighbour->routes.next; at != &neighbour->routes; at = at->next) {
        struct route *route = list_owner(at, struct route, of_neighbour);

        if (!neighbour->is_up)
            flow_clear(route);
        route->news = (neighbour->is_up ? 0 : route->news) | news;
        route->local->has_news = true;
        links->on_mail(route->local);
    }
}

void shared_links_on_refused(struct shared_links *links, decree_node_id id)
{
    struct neighbour *neighbour = links_find(links, id);

    if (neighbour == NULL || neighbour->has_refused)
        return;
    neighbour->has_refused = true;
    neighbour->is_up = false;
    neighbour_tell(links, neighbour, ROUTE_REFUSED);
}

void shared_links_on_link_failure(struct shared_links *links, decree_node_id id)
{
    struct neighbour *neighbour = links_find(links, id);

    if (neighbour == NULL)
        return;
    for (struct list_link *at = neighbour->routes.next; at != &neighbour->routes; at = at->next)
        list_owner(at, struct route, of_neighbour)->has_link_failed = true;
}

void shared_links_on_lost_disk(struct shared_links *links)
{
    if (links->notes.may_have_lost_disk)
        return;
    disk_notes_on_lost_disk(&links->notes);
    for (uint32_t i = 0; i < links->neighbour_count; i++)
        neighbour_tell(links, links->neighbours[i], ROUTE_STIRRED);
}

/* Reads the sending process's report on its disk and on how many groups it leads. The report is the
 * first section of an urgent bundle. `sections` must point behind the bundle's head. */
static void neighbour_take_report(struct shared_links *links, struct neighbour *neighbour,
                                  struct reader sections, uint64_t now_ns)
{
    struct process_report *report = &neighbour->report;
    struct section first;
    bool has_report = section_read(&sections, &first) && first.kind == SECTION_REPORT;

    if (!has_report || !report_decode(&first, report))
        *report = (struct process_report){.disk = 0};
    disk_notes_see(&links->notes, neighbour->id, report->disk, report->began_empty, now_ns);
    if (report->other != links->self)
        disk_notes_hear(&links->notes, report->other, report->other_disk);
    if (disk_notes_contradict(&links->notes, report->your_disk))
        shared_links_on_lost_disk(links);
    if (report->wants_census && report->disk != 0 && now_ns >= neighbour->census_again_ns) {
        neighbour->is_owed_census = true;
        neighbour->census_again_ns = now_ns + links->limits.election_ns;
    }
}

/* Handles a neighbour's census, a Bloom filter of the groups on its disk (disk_notes.h). The census
 * begins with the number of the disk that this process had when it asked. If that is an earlier
 * disk, the census is ignored, because it may lack newer groups. */
static void neighbour_take_census(struct shared_links *links, struct neighbour *neighbour,
                                  const struct section *section)
{
    const uint8_t *bits;
    struct reader body;
    uint64_t disk;

    reader_init(&body, section->body, section->size);
    disk = read_u64(&body);
    bits = read_bytes(&body, CENSUS_BYTES);
    if (reader_done(&body) && disk == links->notes.disk &&
        disk_notes_take_census(&links->notes, neighbour->id, bits))
        neighbour_tell(links, neighbour, ROUTE_STIRRED);
}

static void neighbour_hear(const struct shared_links *links, struct neighbour *neighbour,
                           uint64_t run, uint64_t number, uint64_t now_ns)
{
    bool is_news = !neighbour->is_up || run != neighbour->run || number != neighbour->received + 1;

    neighbour->run = run;
    neighbour->received = number;
    neighbour->heard_ns = now_ns;
    neighbour->is_up = true;
    neighbour->has_refused = false;
    if (is_news)
        neighbour_tell(links, neighbour, ROUTE_STIRRED);
}

/* Queues a heartbeat for each neighbour, and notices the silent ones. If the tick is late, the
 * delay does not count as silence, because this process could not receive meanwhile. */
void shared_links_tick(struct shared_links *links, uint64_t now_ns)
{
    const struct shared_links_limits *limits = &links->limits;
    uint64_t silence_ns = max_u64(limits->election_ns / 2, 2 * limits->heartbeat_ns);
    uint64_t late_ns = now_ns - min_u64(links->tick_ns, now_ns);

    links->tick_ns = now_ns + limits->heartbeat_ns;
    for (uint32_t i = links->neighbour_count; i-- > 0;) {
        struct neighbour *neighbour = links->neighbours[i];

        neighbour->heard_ns = min_u64(neighbour->heard_ns + late_ns, now_ns);
        if (neighbour->is_up && now_ns - neighbour->heard_ns >= silence_ns) {
            neighbour->is_up = false;
            neighbour_tell(links, neighbour, ROUTE_SILENT);
        }
        if (neighbour->urgent == NULL)
            neighbour->urgent = neighbour_begin_urgent(links, neighbour);
        if (neighbour->is_kept || !list_alone(&neighbour->routes))
            continue;
        if (neighbour->unused_ns == 0)
            neighbour->unused_ns = now_ns;
        else if (now_ns - neighbour->unused_ns >= LINGER_ELECTIONS * limits->election_ns)
            links_drop(links, i);
    }
}

/* ---- routes ---- */

static bool place_is_at(const struct neighbour_place *place, const struct route_wish *wish)
{
    return place->address.port == wish->port && place->address.is_https == wish->is_https &&
           strcmp(place->address.host, wish->host) == 0;
}

static uint32_t neighbour_take_place(struct shared_links *links, struct neighbour *neighbour,
                                     const struct route_wish *wish)
{
    uint32_t index = NEIGHBOUR_PLACES;
    struct neighbour_place *place;

    for (uint32_t i = NEIGHBOUR_PLACES; i-- > 0;)
        if (neighbour->places[i].routes == 0)
            index = i;
    for (uint32_t i = NEIGHBOUR_PLACES; i-- > 0;)
        if (place_is_at(&neighbour->places[i], wish))
            index = i;
    if (index == NEIGHBOUR_PLACES)
        return index;
    place = &neighbour->places[index];
    if (place->routes++ == 0) {
        (void)snprintf(place->address.host, sizeof(place->address.host), "%s", wish->host);
        place->address.port = wish->port;
        place->address.is_https = wish->is_https;
        links->has_moved = true;
    }
    return index;
}

/* Makes another process a neighbour, so that it gets a link even if no group has a member there.
 * `address` is used only for a new neighbour, so that the routes' addresses take precedence. */
static int links_visit(struct shared_links *links, decree_node_id id,
                       const struct process_address *address, struct neighbour **ret_neighbour)
{
    bool is_new = links_find(links, id) == NULL;
    int error = links_meet(links, id, ret_neighbour);

    if (error == 0 && is_new)
        (*ret_neighbour)->places[0].address = *address;
    return error;
}

int shared_links_keep(struct shared_links *links, const char *name,
                      const struct process_address *address)
{
    struct neighbour *neighbour = NULL;
    int error;

    if (shared_links_id(name) == links->self)
        return 0;
    if ((error = links_visit(links, shared_links_id(name), address, &neighbour)) == 0)
        neighbour->is_kept = true;
    return error;
}

static void route_drop(struct shared_links *links, struct route **link)
{
    struct route *route = *link;
    struct neighbour *neighbour = route->neighbour;

    assert(route->place == NEIGHBOUR_PLACES || neighbour->places[route->place].routes > 0);
    *link = route->next;
    flow_clear(route);
    list_remove(&route->of_neighbour);
    if (route->place < NEIGHBOUR_PLACES && --neighbour->places[route->place].routes == 0) {
        neighbour->last_place = route->place;
        links->has_moved = true;
    }
    free(route);
}

static int route_add(struct shared_links *links, struct local_group *local,
                     const struct route_wish *wish)
{
    struct neighbour *neighbour = NULL;
    struct route *route;
    int error = links_meet(links, shared_links_id(wish->name), &neighbour);

    if (error != 0)
        return error;
    if ((route = malloc(sizeof(*route))) == NULL)
        return DECREE_NOMEM;
    *route = (struct route){.next = local->routes,
                            .local = local,
                            .member = wish->member,
                            .neighbour = neighbour,
                            .place = neighbour_take_place(links, neighbour, wish),
                            .is_up = neighbour->is_up};
    list_init(&route->of_neighbour);
    list_init(&route->flow);
    list_append(&neighbour->routes, &route->of_neighbour);
    local->routes = route;
    return 0;
}

static bool route_is_wished(const struct route *route, const struct route_wish *wishes,
                            uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (wishes[i].member == route->member)
            return shared_links_id(wishes[i].name) == route->neighbour->id &&
                   route->place < NEIGHBOUR_PLACES &&
                   place_is_at(&route->neighbour->places[route->place], &wishes[i]);
    return false;
}

struct route *local_group_route(const struct local_group *local, decree_node_id member)
{
    struct route *route = local->routes;

    while (route != NULL && route->member != member)
        route = route->next;
    return route;
}

int shared_links_route(struct shared_links *links, struct local_group *local,
                       const struct route_wish *wishes, uint32_t count)
{
    int first_error = 0;

    for (struct route **link = &local->routes; *link != NULL;) {
        if (route_is_wished(*link, wishes, count))
            link = &(*link)->next;
        else
            route_drop(links, link);
    }
    for (uint32_t i = 0; i < count; i++) {
        bool is_new = local_group_route(local, wishes[i].member) == NULL &&
                      shared_links_id(wishes[i].name) != links->self;
        int error = is_new ? route_add(links, local, &wishes[i]) : 0;

        first_error = first_error != 0 ? first_error : error;
    }
    return first_error;
}

/* ---- local groups ---- */

static struct local_group *links_local_group(const struct shared_links *links, uint64_t key)
{
    size_t place = hash_table_begin(&links->local_groups, key);

    return (struct local_group *)(void *)hash_table_next(&links->local_groups, key, &place);
}

int shared_links_enter(struct shared_links *links, struct local_group *local)
{
    if (links_local_group(links, local->key.hash) != NULL)
        return DECREE_CONFLICT;
    if (!hash_table_reserve(&links->local_groups, links->local_groups.count + 1))
        return DECREE_NOMEM;
    hash_table_insert(&links->local_groups, &local->key);
    return 0;
}

/* Answers a section with SECTION_ABSENT: this process does not run the member that the section
 * was for. If the process has another generation of the group, other_life is that generation
 * plus 1. Otherwise it is 0. */
static void neighbour_report_absent(const struct shared_links *links, struct neighbour *neighbour,
                                    struct section section, uint64_t other_life)
{
    uint8_t body[VARINT_BYTES_MAX];
    struct iovec piece = {body, varint_bytes(other_life)};
    struct writer writer;

    writer_init(&writer, body, sizeof(body));
    write_varint(&writer, other_life);
    section.kind = SECTION_ABSENT;
    section.size = piece.iov_len;
    neighbour_add(links, neighbour, &section,
                  &(struct posting){.is_urgent = true, .pieces = &piece, .piece_count = 1});
}

void shared_links_leave(struct shared_links *links, struct local_group *local)
{
    static const struct posting empty = {.kind = SECTION_ABSENT};

    assert(links_local_group(links, local->key.hash) == local);
    assert(links->leads >= local->leads);
    links->leads -= local->leads;
    while (local->routes != NULL) {
        if (local->self != 0)
            neighbour_report_absent(links, local->routes->neighbour,
                                    local_group_section(local, local->routes->member, &empty), 0);
        route_drop(links, &local->routes);
    }
    hash_table_remove(&links->local_groups, &local->key);
    byte_buffer_release(&local->inbox);
}

bool local_group_take(const struct shared_links *links, struct local_group *local,
                      struct byte_buffer *inbox)
{
    struct byte_buffer empty = *inbox;
    bool has_news = local->has_news;

    assert(empty.size == 0);
    *inbox = local->inbox;
    local->inbox = empty;
    local->has_news = false;
    local->may_have_lost_disk = links->notes.may_have_lost_disk;
    local->is_in_census = local->may_have_lost_disk &&
                          census_may_have(&links->notes.census, local->key.hash);
    for (struct route *route = local->routes; route != NULL; route = route->next) {
        route->has_noted_disk = route->neighbour->report.your_disk != 0;
        route->is_met = route->has_noted_disk ||
                        disk_notes_have_met(&links->notes, route->neighbour->id);
        route->has_census = local->may_have_lost_disk &&
                            disk_notes_have_census(&links->notes, route->neighbour->id);
        route->has_taken_link_failure = route->has_link_failed;
        route->has_link_failed = false;
        if (!has_news)
            continue;
        route->taken_news |= route->news;
        route->news = 0;
        route->is_up = route->neighbour->is_up;
    }
    return has_news;
}

/* ---- receiving ---- */

void shared_links_answer(struct shared_links *links, const struct local_group *local,
                         decree_node_id id, const struct posting *posting)
{
    struct section section = local_group_section(local, 0, posting);
    struct neighbour *neighbour = links_find(links, id);

    if (neighbour != NULL)
        neighbour_add(links, neighbour, &section, posting);
}

void shared_links_send(struct shared_links *links, decree_node_id id,
                       const struct process_address *address, const struct section *section,
                       const struct posting *posting)
{
    struct neighbour *neighbour = links_find(links, id);

    assert(posting->is_urgent && section->size == posting->size);
    if (address != NULL && id != links->self) {
        struct process_address secured = *address;

        secured.is_https = secured.is_https || links->demands_tls;
        (void)links_visit(links, id, &secured, &neighbour);
    }
    if (neighbour != NULL)
        neighbour_add(links, neighbour, section, posting);
}

/* Appends a section and its sender to the inbox. Returns false if the inbox has no room. */
static bool inbox_add(struct byte_buffer *inbox, size_t bytes_max, decree_node_id sender,
                      const uint8_t *section, size_t size)
{
    uint8_t *dest = inbox->size < bytes_max ? byte_buffer_reserve(inbox, sizeof(sender) + size)
                                            : NULL;

    inbox->failed = false;
    if (dest == NULL)
        return false;
    memcpy(dest, &sender, sizeof(sender));
    memcpy(dest + sizeof(sender), section, size);
    byte_buffer_grew(inbox, sizeof(sender) + size);
    return true;
}

bool inbox_next(struct reader *inbox, decree_node_id *ret_sender, struct section *ret_section)
{
    const uint8_t *sender = read_bytes(inbox, sizeof(*ret_sender));

    if (sender == NULL)
        return false;
    memcpy(ret_sender, sender, sizeof(*ret_sender));
    return section_read(inbox, ret_section);
}

/* Puts a section, which is one group's message in a bundle (bundle.h), into the group's inbox. If
 * the inbox is full, the section is lost. It may have been a notice to sleep or wake, so has_news
 * is then set to alert the group. */
static void local_group_deliver(const struct shared_links *links, struct local_group *local,
                                decree_node_id sender, const uint8_t *section, size_t size)
{
    if (!inbox_add(&local->inbox, links->limits.inbox_bytes, sender, section, size))
        local->has_news = true;
    links->on_mail(local);
}

/* Returns true if the received message `section` is meant for this group's member. A group that is
 * removed and made again gets a new generation (`life`). That must match too, so that two
 * generations of a group never exchange a message. */
static bool local_group_takes(const struct local_group *local, const struct section *section)
{
    if (local->self == 0 || section->kind == SECTION_ROSTER)
        return local->self == 0 && section->kind == SECTION_ROSTER;
    return section->kind == SECTION_ASK ||
           (section->wire_id == local->wire_id && section->life == local->life &&
            section->to == local->self);
}

/* Answers with SECTION_ABSENT, because no group here accepts the received message `section`. The
 * sender may have removed the group and made it again, so that it has a later generation (`life`).
 * The group here is then woken. It greets its peers, and learns of the later generation. */
static void links_refuse(const struct shared_links *links, struct neighbour *neighbour,
                         struct local_group *local, struct section section)
{
    bool is_other_life = local != NULL && local->self != 0 && local->wire_id == section.wire_id &&
                         local->life != section.life;
    decree_node_id from = section.from;

    if (section.kind >= SECTION_ABSENT)
        return;
    if (local != NULL && local->self != 0 && local->wire_id != section.wire_id &&
        !local->has_namesake) {
        local->has_namesake = true;
        links->on_mail(local);
    }
    if (is_other_life && local->life < section.life) {
        local->has_news = true;
        links->on_mail(local);
    }
    section.from = section.to;
    section.to = from;
    if (neighbour != NULL)
        neighbour_report_absent(links, neighbour, section, is_other_life ? local->life + 1 : 0);
}

void shared_links_receive(struct shared_links *links, const struct peer_message *message,
                          uint64_t now_ns)
{
    decree_node_id sender = peer_message_from(message);
    struct neighbour *neighbour = links_find(links, sender);
    struct section section;
    struct reader sections;
    uint64_t run, number;

    if (!bundle_open(message, &sections, &run, &number))
        return;
    if (neighbour != NULL && number != 0) {
        neighbour_hear(links, neighbour, run, number, now_ns);
        neighbour_take_report(links, neighbour, sections, now_ns);
    }
    for (const uint8_t *at = sections.at; section_read(&sections, &section); at = sections.at) {
        struct local_group *local = links_local_group(links, section.key);
        size_t size = (size_t)(sections.at - at);

        if (section.kind == SECTION_CENSUS && neighbour != NULL)
            neighbour_take_census(links, neighbour, &section);
        else if (section.kind == SECTION_INQUIRY)
            (void)inbox_add(&links->inquiries, INQUIRIES_BYTES_MAX, sender, at, size);
        else if (local != NULL && local_group_takes(local, &section))
            local_group_deliver(links, local, sender, at, size);
        else
            links_refuse(links, neighbour, local, section);
    }
}

void shared_links_init(struct shared_links *links, const struct shared_links_limits *limits,
                       void (*on_mail)(struct local_group *local), const char *name, uint64_t run)
{
    *links = (struct shared_links){
        .limits = *limits, .on_mail = on_mail, .self = shared_links_id(name), .run = run};
}

void shared_links_release(struct shared_links *links)
{
    assert(links->local_groups.count == 0 && links->leads == 0);
    byte_buffer_release(&links->inquiries);
    while (links->neighbour_count > 0)
        links_drop(links, 0);
    hash_table_release(&links->local_groups);
}
