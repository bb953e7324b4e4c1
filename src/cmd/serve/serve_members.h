/* SPDX-License-Identifier: MIT */
/* serve_members.h -- finds the cluster's members for a start, as one step of serve_settings.c. It
 * reads them from the flags and from the data folder, and owner_plan.h decides which count. */
#ifndef DECREE_CMD_SERVE_MEMBERS_H
#define DECREE_CMD_SERVE_MEMBERS_H

#include "serve_settings.h"

#define PEERS_DEFAULT "127.0.0.1:2380"
#define NAME_DEFAULT "n1"
#define ETCD_PEERS_DEFAULT "http://localhost:2380"
#define ETCD_NAME_DEFAULT "default"

struct reading {
    const struct serve_flags *flags;
    struct serve_settings *settings;
    struct serve_options *options;
    struct settings *values;
    char *sentence;
    bool has_inherited; /* This process has taken over the data of etcd. */
    /* The list of members may have an old address of this member, so --initial-advertise-peer-urls
     * overrides it. */
    bool prefers_advertised;
};

#define LABEL(reading, field) setting_label((reading)->flags, SETTING(field)).text
#define HAS_OWN(reading, field) setting_has_own((reading)->flags, SETTING(field))

/* Sets the members in the options, and whether this one joins. The layout of the folder must be known. */
int serve_members_read(struct reading *reading);

/* Adds the URLs of a setting to `addresses`, if its flag is given. */
int serve_read_urls(struct reading *reading, enum setting setting,
                    struct serve_addresses *addresses);

#endif
