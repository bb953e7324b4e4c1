/* SPDX-License-Identifier: MIT */
/* insight_server.c -- gives the insight service what it needs from the server: the metrics of node,
 * disk and certificates, and the file "events". */
#include "channel_rotation.h"
#include "cpu_quota.h"
#include "event_file.h"
#include "host_metrics.h"
#include "server_feature.h"
#include "web.h"

/* ---- figures ---- */

static bool read_node(struct backend *backend, struct node_figures *ret_figures)
{
    const struct roster *roster = backend->ops->roster(backend);
    struct host_metrics node;

    if (backend->metrics == NULL || !backend->metrics(backend, &node))
        return false;
    *ret_figures = (struct node_figures){
        .syncs = histogram_count(&node.journal.sync_ns),
        .sync_ns = node.journal.sync_ns.sum,
        .long_syncs = histogram_above(&node.journal.sync_ns, NODE_LONG_SYNC_MS * UINT64_C(1000000)),
        .quick_syncs = histogram_count(&node.journal.sync_ns) -
                       histogram_above(&node.journal.sync_ns,
                                       NODE_QUICK_SYNC_MS * UINT64_C(1000000)),
        .durable = node.status.persisted,
        .waits_for_disk = node.status.held > 0,
        .write_fails = node.write_fails,
        .decided = node.status.decided,
        .has_proposals = node.status.proposals > 0,
        .leader_changes = node.leader_changes};
    for (uint32_t i = 0; i < node.member_count; i++)
        ret_figures->links[roster_seat(roster->members[i].id)] = (struct link_figures){
            node.traffic[i].bytes_received, histogram_count(&node.round_trips[i]),
            node.round_trips[i].sum, node.traffic[i].connected};
    return true;
}

static struct certificate_figures read_ending(struct tls_ending ending)
{
    return (struct certificate_figures){ending.end, ending.due, ending.name, ending.path};
}

static void read_tls(const struct tls_context *context, struct tls_figures *figures)
{
    struct tls_status status;

    if (context == NULL)
        return;
    tls_context_status(context, &status);
    *figures = (struct tls_figures){.files = {read_ending(status.leaf), read_ending(status.chain),
                                              read_ending(status.ca), read_ending(status.crl)},
                                    .has_unusable_files = status.is_refusing};
    channel_rotation_read(context, &figures->rotation);
}

static void read_machine(void *machine, struct machine_figures *figures)
{
    const struct web *web = machine;

    (void)space_meter_read(web->space, &figures->disk_bytes, &figures->disk_free_bytes);
    figures->lacks_inodes = space_meter_lacks_inodes(web->space);
    read_tls(web->client_tls, &figures->tls[CERTIFICATE_FOR_CLIENTS]);
    read_tls(web->peer_tls, &figures->tls[CERTIFICATE_FOR_PEERS]);
}

/* ---- the server's hooks ---- */

static void *open_events(const char *data_dir, const struct logger **logger)
{
    struct event_file *file = event_file_open(data_dir, *logger);

    if (file != NULL)
        *logger = event_file_logger(file);
    return file;
}

static void begin_events(void *file)
{
    event_file_begin(file);
}

static void note_end(void *file, const char *reason)
{
    event_file_note_end(file, reason);
}

static void close_events(void *file, const char *reason)
{
    event_file_close(file, reason);
}

static void fill_port(void *front, void *file, const struct front_parts *parts,
                      struct etcd_options *etcd)
{
    struct insight_port *port = front;

    *port = (struct insight_port){.read_node = read_node,
                                  .read_machine = read_machine,
                                  .machine = parts->web,
                                  .cpu_waited_ms = cpu_waited_ms,
                                  .varies_ticks = true};
    if (file != NULL)
        event_file_fill_port(file, port);
    etcd->feature_ports[service_feature_place(&insight_services)] = port;
}

const struct server_feature insight_server = {.open = open_events,
                                              .on_folder_locked = begin_events,
                                              .on_sudden_end = note_end,
                                              .close = close_events,
                                              .front_bytes = sizeof(struct insight_port),
                                              .front_init = fill_port};
