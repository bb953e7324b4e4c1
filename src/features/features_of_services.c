/* SPDX-License-Identifier: MIT */
/* features_of_services.c -- gives the services their features and the table of all methods, from feature_list.h. */
#include "feature_list.h"
#include "services.h"

#define DECLARE(name) extern const struct service_feature name;
SERVICE_FEATURES(DECLARE)

#define ADDRESS(name) &(name),
const struct service_feature *const service_features[SERVICE_FEATURES_MAX + 1] = {
    SERVICE_FEATURES(ADDRESS) NULL};

#define DECLARE_SERVICE(name) extern const ProtobufCServiceDescriptor name;
ALL_METHODS(DECLARE_SERVICE, METHOD_DECLARE_UNARY, METHOD_DECLARE_STREAM)

const ProtobufCServiceDescriptor *const method_services[] = {
    ALL_METHODS(ADDRESS, METHOD_SKIP, METHOD_SKIP) NULL};

#define ROW_UNARY(route, name, ...) {.path = route, .handle = name, __VA_ARGS__},
#define ROW_STREAM(route, name, ...) {.path = route, .stream = &(name), __VA_ARGS__},
const struct method method_table[] = {ALL_METHODS(METHOD_SKIP, ROW_UNARY, ROW_STREAM){0}};

#define ROUTE_UNARY(path, name, ...) {path, name, NULL},
#define ROUTE_STREAM(path, name, ...) {path, NULL, &(name)},
static const struct grpc_route ROUTES[] = {ALL_METHODS(METHOD_SKIP, ROUTE_UNARY, ROUTE_STREAM){0}};
const struct grpc_route *const method_routes = ROUTES;
