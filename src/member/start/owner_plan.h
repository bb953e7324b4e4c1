/* SPDX-License-Identifier: MIT */
/* owner_plan.h -- decides which list of members a start uses, and which of these members owns the
 * data directory.
 *
 * Both the flags and the directory may name the members. They often disagree, because flags stay in
 * a script for years. The first of these cases that fits decides where the members come from:
 *
 *     1. the directory belonged to an etcd    from the directory; the flags are ignored
 *     2. the member uses --auto-join          from the flags; replica_plan.h decides the rest
 *     3. the flags ask the DNS                from the DNS, but only while the directory has no data
 *     4. the directory knows its members      from the directory; a list in the flags may update addresses
 *     5. the directory was restored           from the restore
 *     6. the directory is new                 from the list in the flags
 *
 * This module does no I/O: its caller reads the flags and the directory. start_plan.h then checks
 * the result against the directory's identity.
 */
#ifndef DECREE_MEMBER_OWNER_PLAN_H
#define DECREE_MEMBER_OWNER_PLAN_H

#include "cluster_spec.h"

struct folder_members {
    struct cluster_spec cluster;
    decree_node_id self; /* the position of the directory's own member in `cluster`, from 1 */
    /* The cluster has an identity, so the other members recognise this data directory. */
    bool have_identity;
    /* The members have changed, so the settings of the founders are outdated. */
    bool have_changed;
};

/* What the flags say about the members. A list whose `self` is 0 cannot be used. */
struct owner_flags {
    const char *given_name;   /* NULL if no flag gives a name */
    const char *name;         /* given_name or the default; may be NULL */
    const char *name_for_dns; /* the name for the DNS lookup; never NULL */
    /* The members that the flags list. Without a list, it has only this member. */
    struct folder_members listed;
    struct folder_members alone; /* a list with only this member */
    bool has_list;
    /* The list comes from the output of `member add`, so it must name all present members. */
    bool list_is_exact;
    /* The list of members differs from etcd's default, so it conflicts with flags that ask the DNS
     * for the members. */
    bool list_excludes_dns;
    bool joins; /* decree's or etcd's flag asks to join */
    bool asks_dns, is_replica, forces_new_cluster;
    bool is_offline; /* the caller restores into the folder, and does not start from it */
    /* These say which settings were given with decree's own options, and not with etcd's flags. */
    bool has_own_join, has_own_list, has_own_token, has_own_founder_flags;
};

/* What the data directory says about the members. If `self` is 0 in one of these lists, the
 * directory has no such list. */
struct owner_folder {
    struct folder_members known;    /* the members that the journal names */
    struct folder_members founders; /* the members that a restore has named */
    /* The decree members that replace a stopped etcd cluster, as they agreed on the list before
     * their first start. */
    struct folder_members heirs;
    bool has_data;
    /* The directory was restored without a list of members, and has not started yet. */
    bool awaits_members;
    bool is_nested;    /* the directory was made with etcd's flags */
    bool is_inherited; /* The directory belonged to an etcd. */
    /* The directory belonged to an etcd, and the members that take over that cluster have not yet
     * agreed on how to begin. */
    bool awaits_inheritance;
    /* The other members that take over the etcd cluster are running already, so this one joins
     * them. */
    bool heirs_are_running;
};

enum owner_verdict {
    OWNER_IS_KNOWN = 1,  /* The plan has the members. */
    OWNER_IS_REPLICA,    /* The flags of --auto-join name the members. */
    OWNER_IS_IN_DNS,     /* The caller must look the members up in the DNS. */
    OWNER_LACKS_LIST,    /* The start needs flags.listed, which cannot be used. */
    OWNER_LACKS_ADDRESS, /* The start needs flags.alone, which cannot be used. */
    /* The directory was restored as a cluster of one, but etcd's flags ask to join other members. */
    OWNER_WAS_RESTORED_ALONE,
    OWNER_IS_AMBIGUOUS /* The flags name both a list and the DNS. */
};

struct owner_plan {
    struct cluster_spec cluster;
    decree_node_id self;
    /* The name that clients see, borrowed from the flags. NULL means the name in `cluster`. */
    const char *public_name;
    /* These fields are explained in host_members.h. */
    bool join, join_exactly;
    /* Use the address that this member advertises instead of its address in `cluster`, which may
     * be out of date. */
    bool prefers_advertised;
    /* The cluster token of the restore is used, and not that of the flags. */
    bool has_founders_token;
};

enum owner_verdict owner_plan_make(struct owner_plan *plan, const struct owner_flags *flags,
                                   const struct owner_folder *folder);

#endif
