/* SPDX-License-Identifier: MIT */
/* owner_plan.c -- decides which list of members a start uses; see owner_plan.h. */
#include "owner_plan.h"

#include <assert.h>
#include <stdio.h>

static bool exists(const struct folder_members *members)
{
    return members->self != 0;
}

static void take_members(struct owner_plan *plan, const struct folder_members *members)
{
    plan->cluster = members->cluster;
    plan->self = members->self;
}

static enum owner_verdict take_alone(struct owner_plan *plan, const struct owner_flags *flags)
{
    take_members(plan, &flags->alone);
    return exists(&flags->alone) ? OWNER_IS_KNOWN : OWNER_LACKS_ADDRESS;
}

/* Returns true if the flags rename the member that owns the data directory, which etcd allows.
 * The name of another member is not taken as a new name, because it more likely means a start
 * with the wrong directory. A start that forces a new cluster may take any name. */
static bool is_renamed(const struct owner_flags *flags, const struct folder_members *known)
{
    decree_node_id namesake = flags->given_name != NULL
                                  ? cluster_spec_find(&known->cluster, flags->given_name)
                                  : known->self;

    return namesake != known->self &&
           (flags->forces_new_cluster || (namesake == 0 && !flags->has_own_founder_flags));
}

/* Puts the members that the data directory knows into the plan. If the flags rename this member,
 * the new name is only shown to clients. Otherwise the name from the flags goes into the plan,
 * and the start later checks it against the name that the directory has stored. */
static void take_folder_members(struct owner_plan *plan, const struct owner_flags *flags,
                                const struct folder_members *known)
{
    struct cluster_member *self;

    assert(exists(known));
    take_members(plan, known);
    self = &plan->cluster.members[plan->self - 1];
    if (is_renamed(flags, known))
        plan->public_name = flags->given_name;
    else if (flags->given_name != NULL)
        (void)snprintf(self->name, sizeof(self->name), "%s", flags->given_name);
    if (self->host[0] == '\0')
        (void)snprintf(self->host, sizeof(self->host), "localhost");
}

/* ---- a folder of etcd ---- */

/* Plans the start on a data directory that belonged to an etcd. The members come from the
 * directory, not from the flags. etcd ignores the flags that list members once it has data, so
 * those flags may have been wrong for years. */
static enum owner_verdict plan_inherited(struct owner_plan *plan, const struct owner_flags *flags,
                                         const struct owner_folder *folder)
{
    const struct folder_members *known = exists(&folder->known) ? &folder->known : &folder->heirs;

    plan->join = folder->awaits_inheritance || exists(&folder->known) || folder->heirs_are_running;
    if (folder->awaits_inheritance)
        return take_alone(plan, flags);
    take_folder_members(plan, flags, known);
    if (cluster_spec_find(&plan->cluster, known->cluster.members[known->self - 1].name) !=
        known->self) {
        /* The new name belongs to another member too, which etcd allows. So keep the stored names,
         * and show the new name only to clients. */
        plan->cluster = known->cluster;
        plan->public_name = flags->name;
    }
    plan->prefers_advertised = known->cluster.count == 1;
    return OWNER_IS_KNOWN;
}

/* ---- a restored folder ---- */

/* Plans the start after a restore that named no members. As in etcd, such a restore makes a
 * cluster of one, so flags for joining are left over from the member's old cluster. If they list
 * others, those may have been restored in the same way, and each would begin a cluster of its own. */
static enum owner_verdict plan_restored_alone(struct owner_plan *plan,
                                              const struct owner_flags *flags,
                                              enum owner_verdict verdict)
{
    if (verdict == OWNER_IS_KNOWN && plan->cluster.count == 1)
        plan->join = false;
    return plan->join && !flags->has_own_join && !flags->has_own_list ? OWNER_WAS_RESTORED_ALONE
                                                                      : verdict;
}

/* Plans the start on a data directory that may have been restored. The members that the restore has
 * named take precedence over etcd's flags. The flags count only at the first start, and the restore
 * was that start. But if the flags list the same names as the restore, the list in the flags is
 * used, because it may have newer addresses. */
static enum owner_verdict plan_restored(struct owner_plan *plan, const struct owner_flags *flags,
                                        const struct owner_folder *folder,
                                        enum owner_verdict verdict)
{
    const struct folder_members *founders = &folder->founders;

    if (folder->awaits_members)
        verdict = plan_restored_alone(plan, flags, verdict);
    if (flags->has_own_list || flags->has_own_token || !exists(founders))
        return verdict;
    if (verdict != OWNER_IS_KNOWN || !flags->has_list ||
        cluster_spec_id(&plan->cluster, "", 1, 1) != cluster_spec_id(&founders->cluster, "", 1, 1))
        take_folder_members(plan, flags, founders);
    plan->has_founders_token = true;
    plan->prefers_advertised = founders->cluster.count == 1;
    return OWNER_IS_KNOWN;
}

/* ---- a folder that knows its members ---- */

/* Returns true if the start takes the members from the data directory instead of the flags. With
 * etcd's flags that is the usual case, because these flags count only at the first start. With
 * decree's own options it happens only after the members have changed. Until then the options are
 * checked against the directory, so that a start with the wrong directory is noticed. */
static bool is_trusted(const struct owner_flags *flags, const struct owner_folder *folder)
{
    const struct folder_members *known = &folder->known;

    if (!exists(known))
        return false;
    if (flags->has_own_founder_flags)
        return known->have_changed || (flags->forces_new_cluster && is_renamed(flags, known));
    return known->have_changed || known->have_identity ||
           (known->cluster.count == 1 && folder->is_nested);
}

/* Plans a start with the members that the data directory knows. It sets `join`, so that the
 * settings are not checked against the directory. If the flags have a usable list of members, that
 * list is still used, because it may have new addresses of the founders. */
static enum owner_verdict plan_known(struct owner_plan *plan, const struct owner_flags *flags,
                                     const struct folder_members *known)
{
    plan->join = true;
    if (!exists(&flags->listed) || !flags->has_list || is_renamed(flags, known))
        take_folder_members(plan, flags, known);
    plan->prefers_advertised = known->have_changed || !flags->has_list || plan->public_name != NULL;
    return OWNER_IS_KNOWN;
}

/* ---- the cases ---- */

static enum owner_verdict plan_with_list(struct owner_plan *plan, const struct owner_flags *flags,
                                         const struct owner_folder *folder)
{
    enum owner_verdict verdict = exists(&flags->listed) ? OWNER_IS_KNOWN : OWNER_LACKS_LIST;

    take_members(plan, &flags->listed);
    plan->join_exactly = flags->list_is_exact;
    /* A restore ignores the members that the directory knows, since such a list can only be a
     * leftover of an interrupted restore. */
    if (flags->is_offline)
        return verdict;
    return is_trusted(flags, folder) ? plan_known(plan, flags, &folder->known)
                                     : plan_restored(plan, flags, folder, verdict);
}

/* Plans a start whose flags ask the DNS for the members. As in etcd, a member that already has
 * data does not ask the DNS. */
static enum owner_verdict plan_with_dns(struct owner_plan *plan, const struct owner_flags *flags,
                                        const struct owner_folder *folder)
{
    plan->public_name = flags->name_for_dns;
    if (exists(&folder->known) && folder->known.have_identity) {
        take_members(plan, &folder->known);
        plan->join = plan->prefers_advertised = true;
        return OWNER_IS_KNOWN;
    }
    plan->has_founders_token = !flags->is_offline && folder->has_data && exists(&folder->founders);
    if (plan->has_founders_token)
        return plan_with_list(plan, flags, folder);
    return flags->list_excludes_dns ? OWNER_IS_AMBIGUOUS : OWNER_IS_IN_DNS;
}

enum owner_verdict owner_plan_make(struct owner_plan *plan, const struct owner_flags *flags,
                                   const struct owner_folder *folder)
{
    *plan = (struct owner_plan){.join = flags->joins};
    if (folder->is_inherited && !flags->is_offline)
        return plan_inherited(plan, flags, folder);
    if (flags->is_replica)
        return OWNER_IS_REPLICA;
    return flags->asks_dns ? plan_with_dns(plan, flags, folder)
                           : plan_with_list(plan, flags, folder);
}
