/* SPDX-License-Identifier: MIT */
/* grpc_methods.h -- a table that finds each method of a gRPC server by its path, whether it is
 * implemented or not. */
#ifndef DECREE_CALLS_GRPC_METHODS_H
#define DECREE_CALLS_GRPC_METHODS_H

#include "grpc.h"

struct grpc_method {
    char path[GRPC_PATH_BYTES_MAX + 1];
    size_t path_size;
    const ProtobufCMethodDescriptor *descriptor;
    grpc_handle *handle; /* If both handlers are NULL, the method is not implemented. */
    const struct grpc_stream_handler *stream;
};

struct grpc_methods {
    struct grpc_method *methods;
    size_t count;
    /* A hash table by path, with open addressing. An entry is an index into `methods` plus 1, or 0
     * if it is free. */
    uint16_t *table;
    size_t table_mask;
};

/* Builds the table of all methods of the services. Errors: NOMEM; INVALID for a route that no
 * service has, or a path that is too long. */
int grpc_methods_init(struct grpc_methods *methods,
                      const ProtobufCServiceDescriptor *const *services,
                      const struct grpc_route *routes);
void grpc_methods_release(struct grpc_methods *methods);

/* Returns the method with this path, or NULL. */
const struct grpc_method *grpc_methods_find(const struct grpc_methods *methods, const uint8_t *path,
                                            size_t size);

#endif
