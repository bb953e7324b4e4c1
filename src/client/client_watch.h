/* SPDX-License-Identifier: MIT */
/* client_watch.h -- a watch that moves to another server when its server fails.
 *
 * When the server stops, has lost its leader, or is silent for too long, the watch continues at the
 * client's next server. It resumes after the last revision that it has delivered, so no event is
 * missed or repeated. A silent server is first asked for its progress.
 */
#ifndef DECREE_CLIENT_CLIENT_WATCH_H
#define DECREE_CLIENT_CLIENT_WATCH_H

#include "client.h"

struct client_watch_sink {
    void *context;
    /* Is called when the watch has been created for the first time. May be NULL. */
    void (*created)(void *context);
    /* Gets each response, which is borrowed. It has events, or reports progress without events, or
     * has `canceled` set. Returns false to end the watch. */
    bool (*take)(void *context, const Etcdserverpb__WatchResponse *response);
    /* Is called when the watch moves to another server. client_endpoint() and client_error_text()
     * name the server that it leaves, and the reason. May be NULL. */
    void (*moved)(void *context);
};

/* Watches until take() returns false, which gives CANCELLED, or until a server refuses or
 * cancels the watch. If the server cancels it, the result is OUT_OF_RANGE for a compacted
 * revision. Otherwise it is the status that the server's reason names, or UNKNOWN.
 *
 * Until the watch is first created, each server is tried only once; if all fail, the result is
 * UNAVAILABLE or DEADLINE_EXCEEDED. After that, the client keeps trying, unless all servers
 * refuse its certificate.
 */
enum grpc_status client_watch(struct client *client,
                              const Etcdserverpb__WatchCreateRequest *request,
                              const struct client_watch_sink *sink);

/* Asks the server for the progress of this client's watch. The sink's take() gets one progress
 * response for each call. Any thread may call this. */
void client_watch_request_progress(struct client *client);

#endif
