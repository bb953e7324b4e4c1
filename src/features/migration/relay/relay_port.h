/* SPDX-License-Identifier: MIT */
/* relay_port.h -- the functions through which a member passes calls on to etcd. All of them run on the services' thread. */
#ifndef DECREE_MIGRATION_RELAY_PORT_H
#define DECREE_MIGRATION_RELAY_PORT_H

#include "grpc_status.h"
#include "service_feature.h"

/* relay_port.trouble() returns this text if etcd serves, but its users cannot be read. Any other
 * text means that no member of etcd passes the relay's probes. */
#define RELAY_USERS_TROUBLE \
    "etcd: its users cannot be read, so the calls of clients with certificates fail"

/* etcd's metrics count calls by the API version that the client names. decree names this one in its
 * calls for keys, leases and locks, so the metrics show whether etcd has other clients. */
#define RELAY_API_VERSION "decree"

struct kv;
struct upstream_call;

/* etcd's users and roles, without passwords. The relay asks for them, and a mover answers (mover_tell_users()). */
struct relay_users {
    /* The relay increments `asked` to request a new read of the users. `answered` is the last
     * request that was served, by a read that began after it. */
    uint64_t asked, answered;
    struct kv *kv;   /* the users as last read; NULL: none yet */
    bool has_failed; /* The last read has failed. */
};

struct relay_end {
    enum grpc_status status; /* UNAVAILABLE also if the connection or the member has failed */
    const char *text;
    bool is_untouched; /* etcd has surely not begun the call, so it is safe to repeat a write */
};

/* Describes a call to etcd. begin() only borrows it. */
struct relay_request {
    const char *path;
    const char *token;   /* empty: none */
    uint64_t timeout_ms; /* 0: none */
    bool requires_leader;
    /* etcd is to ignore the user name in decree's certificate. */
    bool hides_certificate;
    /* This selects the member of etcd that gets the call. 0 is the member that gets calls by
     * default, 1 the next one, and so on. */
    size_t skipped_members;
    void *owner;
    void (*message)(void *owner, const uint8_t *message, size_t size);
    /* If this callback is set, it gets large messages in pieces, and message() does not get them.
     * So a large message never has to be in memory as a whole. */
    void (*piece)(void *owner, const uint8_t *data, size_t size, bool is_last);
    /* The last callback. It does not come after cancel(). */
    void (*ended)(void *owner, const struct relay_end *end);
};

/* These are the migration's hooks into etcd's services (service_feature.h). The server passes them
 * a struct relay_port, in etcd_options.feature_ports. */
extern const struct service_feature migration_services;

struct relay_port {
    void *context;                         /* NULL if this server cannot migrate */
    size_t (*member_count)(void *context); /* how many members of etcd can get a call now */
    /* Begins a call to etcd, always as a stream. Returns NULL, and makes no callback, if the call cannot begin now. */
    struct upstream_call *(*begin)(void *context, const struct relay_request *request);
    /* Errors: FULL, NOMEM. */
    int (*send)(struct upstream_call *call, const uint8_t *message, size_t size);
    void (*half_close)(struct upstream_call *call);
    void (*cancel)(struct upstream_call *call);
    /* Called after each turn in which the state of the migration has changed. */
    void (*follow)(void *context);
    struct relay_users *users;
    /* Asks the server to read etcd's users again, in the background. The caller first increments
     * users->asked. The request has been served when users->answered reaches that number. */
    void (*ask_users)(void *context);
    /* This returns why calls to etcd fail, or an empty text if they succeed. */
    const char *(*trouble)(void *context);
    uint64_t (*disk_bytes)(void *context); /* returns the free space on the disk */
};

#endif
