/* SPDX-License-Identifier: MIT */
/* owner_plan.h -- decides who a data folder belongs to: which members the start goes by, and which of them this one is.
 *
 * The flags and the folder may both name the members, and they often disagree, because flags stay in a script for years. The
 * first of these cases that fits decides:
 *
 *     1. the folder is inherited from etcd       its members count, and no flag does
 *     2. the member is one of --auto-join        the flags count, and replica_plan.h decides the rest
 *     3. the flags ask the DNS                   they count only while the folder has no data
 *     4. the folder knows its members            the member joins them; a usable list gives their addresses
 *     5. the folder was restored                 the members of the restore count
 *     6. the folder is new                       the list counts
 *
 * The plan is pure: its caller reads the flags and the folder. start_plan.h then checks the result against the folder's identity.
 */
#ifndef DECREE_MEMBER_OWNER_PLAN_H
#define DECREE_MEMBER_OWNER_PLAN_H

#include "cluster_spec.h"

struct folder_members {
    struct cluster_spec cluster;
    decree_node_id self; /* the place of the folder's member in it */
    bool have_identity;  /* so the other members recognise the folder */
    bool have_changed;   /* the settings of the founders are outdated */
};

/* Each list has self 0 if it cannot be used. */
struct owner_flags {
    const char *given_name;       /* NULL: no flag has one */
    const char *name;             /* the same, or the default; may be NULL */
    const char *name_for_dns;     /* the same, and never NULL */
    struct folder_members listed; /* the members of the list; without a list, this member alone */
    struct folder_members alone;  /* this member alone */
    bool has_list;
    bool list_is_exact;     /* `member add` has printed it */
    bool list_excludes_dns; /* it says more than etcd's default */
    bool joins;             /* by decree's flag or by etcd's */
    bool asks_dns, is_replica, forces_new_cluster;
    bool is_offline; /* the caller restores into the folder, and does not start from it */
    /* These are given with decree's own options, and not with etcd's. */
    bool has_own_join, has_own_list, has_own_token, has_own_founder_flags;
};

/* Each list has self 0 if the folder lacks it. */
struct owner_folder {
    struct folder_members known;    /* from the journal */
    struct folder_members founders; /* from a restore */
    struct folder_members heirs;    /* of an etcd, as they have agreed before their first start */
    bool has_data;
    bool awaits_members;     /* it was restored without a list, and has not started yet */
    bool is_nested;          /* it was made with etcd's flags */
    bool is_inherited;       /* it was etcd's */
    bool awaits_inheritance; /* ... and the heirs have not agreed yet */
    bool heirs_are_running;  /* so this member joins them */
};

enum owner_verdict {
    OWNER_IS_KNOWN = 1,  /* The plan has the members. */
    OWNER_IS_REPLICA,    /* The flags of --auto-join have them. */
    OWNER_IS_IN_DNS,     /* The caller looks them up. */
    OWNER_LACKS_LIST,    /* The start needs flags.listed, which cannot be used. */
    OWNER_LACKS_ADDRESS, /* The start needs flags.alone, which cannot be used. */
    OWNER_IS_AMBIGUOUS   /* The flags name both a list and the DNS. */
};

struct owner_plan {
    struct cluster_spec cluster;
    decree_node_id self;
    const char
        *public_name; /* that clients see; borrowed from the flags; NULL: the name in cluster */
    bool join, join_exactly; /* see host_members.h */
    bool prefers_advertised; /* the cluster may have an earlier address of this member */
    bool has_founders_token; /* the token of the restore counts, and not that of the flags */
    bool serves_alone;       /* although its flags list other members */
};

enum owner_verdict owner_plan_make(struct owner_plan *plan, const struct owner_flags *flags,
                                   const struct owner_folder *folder);

#endif
