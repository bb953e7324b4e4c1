/* SPDX-License-Identifier: MIT */
/* server_feature.c -- calls the hooks of all features of the server; see server_feature.h. */
#include "server_feature.h"

#include <stdlib.h>

/* ---- the process ---- */

int process_features_open(struct process_features *features, const char *data_dir,
                          const struct logger **logger)
{
    for (size_t i = 0; server_features[i] != NULL; i++) {
        if (server_features[i]->open == NULL)
            continue;
        features->states[i] = server_features[i]->open(data_dir, logger);
        if (features->states[i] == NULL)
            return DECREE_NOMEM;
    }
    return 0;
}

void process_features_on_folder_locked(const struct process_features *features)
{
    for (size_t i = 0; server_features[i] != NULL; i++)
        if (server_features[i]->on_folder_locked != NULL)
            server_features[i]->on_folder_locked(features->states[i]);
}

void process_features_on_sudden_end(const struct process_features *features, const char *reason)
{
    for (size_t i = 0; server_features[i] != NULL; i++)
        if (server_features[i]->on_sudden_end != NULL)
            server_features[i]->on_sudden_end(features->states[i], reason);
}

/* The features close in reverse order, because a later feature may log through an earlier one. */
void process_features_close(struct process_features *features, const char *reason)
{
    for (size_t i = SERVER_FEATURES_MAX; i-- > 0;)
        if (features->states[i] != NULL && server_features[i]->close != NULL)
            server_features[i]->close(features->states[i], reason);
}

/* ---- a client port ---- */

int front_features_init(struct front_features *features, const struct process_features *process,
                        const struct front_parts *parts, struct etcd_options *etcd)
{
    for (size_t i = 0; server_features[i] != NULL; i++) {
        if (server_features[i]->front_init == NULL)
            continue;
        features->states[i] = calloc(1, server_features[i]->front_bytes);
        if (features->states[i] == NULL)
            return DECREE_NOMEM;
        server_features[i]->front_init(features->states[i],
                                       process != NULL ? process->states[i] : NULL, parts, etcd);
    }
    return 0;
}

void front_features_start(const struct front_features *features)
{
    for (size_t i = 0; server_features[i] != NULL; i++)
        if (server_features[i]->front_start != NULL)
            server_features[i]->front_start(features->states[i]);
}

static void on_feature_closed(void *context)
{
    struct front_features *features = context;

    if (--features->closing_count == 0)
        features->closed(features->closed_context);
}

void front_features_close(struct front_features *features, void (*closed)(void *context),
                          void *context)
{
    features->closed = closed;
    features->closed_context = context;
    features->closing_count = 1;
    for (size_t i = 0; server_features[i] != NULL; i++) {
        if (server_features[i]->front_close == NULL)
            continue;
        features->closing_count++;
        server_features[i]->front_close(features->states[i], on_feature_closed, features);
    }
    on_feature_closed(features);
}

void front_features_release(struct front_features *features)
{
    for (size_t i = 0; server_features[i] != NULL; i++) {
        if (features->states[i] != NULL && server_features[i]->front_release != NULL)
            server_features[i]->front_release(features->states[i]);
        free(features->states[i]);
    }
}
