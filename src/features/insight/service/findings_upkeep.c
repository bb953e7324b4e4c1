/* SPDX-License-Identifier: MIT */
/* findings_upkeep.c -- reports what needs an operator before it fails: certificates, free space and leases. */
#include <inttypes.h>
#include <stdio.h>

#include "checksum.h"
#include "insight_inside.h"

/* A disk counts as nearly full if its free space is less than JOURNAL_ROOM_BYTES plus the size
 * of the store. That threshold is capped at a fifth of the disk, but is at least
 * DISK_FREE_BYTES_MIN. */
#define JOURNAL_ROOM_BYTES (UINT64_C(350) << 20)
#define DISK_FREE_BYTES_MIN (UINT64_C(16) << 20)

#define LEASES_SAMPLED 512u
/* A finding is reported if at least this many leases have no key. */
#define KEYLESS_LEASES_MANY 1000u
/* A finding is reported if there are at least this many leases, with or without keys. */
#define LEASES_NOTABLE 10000u

/* ---- certificates ---- */

/* Returns a number that identifies a certificate or revocation list. Members that use the same
 * one, such as a common CA, compute the same number. */
static uint64_t certificate_identity(const struct certificate_figures *certificate)
{
    return certificate->end == 0 ? 0
                                 : checksum(certificate->name, strlen(certificate->name), 0) ^
                                       (uint64_t)certificate->end;
}

/* Adds a finding if the certificate expires soon, or has expired. It is critical only if the
 * expired certificate is in the member's own chain, and there are clients or peers to check it.
 * An expired CA is only a warning, because a file of CAs may hold an old one that nobody uses. */
static void find_in_tls_file(struct findings *findings,
                             const struct certificate_figures *certificate,
                             enum certificate_file file, const char *users)
{
    static const char *const ROLES[CERTIFICATE_FILES] = {"certificate", "intermediate certificate",
                                                         "CA certificate", "revocation list"};
    struct backend *backend = findings->insight->services->backend;
    const struct roster *roster = backend->ops->roster(backend);
    int64_t now = (int64_t)(etcd_wall_ms(findings->insight->services->ports) / 1000);
    int64_t left = certificate->end - now;
    bool is_checked = strcmp(users, "peers") != 0 || (roster != NULL && roster->count > 1);
    bool is_fatal = left <= 0 && file <= CERTIFICATE_INTERMEDIATE && is_checked;
    char place[3 * SHOWN_BYTES] = "";

    if (certificate->end == 0 || now < certificate->due)
        return;
    if (findings->audience != AUDIENCE_STRANGER)
        (void)snprintf(place, sizeof(place), " Its %s is \"%s\", and its file \"%s\".",
                       file == CERTIFICATE_REVOCATIONS ? "issuer" : "subject",
                       shown_text(certificate->name).text, shown_text(certificate->path).text);
    findings_add(
        findings,
        &(struct finding){"certificate",
                          "Replace it at each member that has it. That needs no restart. For "
                          "decree's own files, see `decree cert --help`.",
                          is_fatal ? SEVERITY_CRITICAL : SEVERITY_WARNING,
                          certificate_identity(certificate) ^
                              (file == CERTIFICATE_OWN ? backend->member_id : 0),
                          .other = (left <= 0 ? 0x100u : 0) | file},
        "The %s that %s uses for its %s %s %s%s.%s", ROLES[file], findings->self.text, users,
        left > 0 ? "expires in" : "expired",
        shown_time((uint64_t)(left > 0 ? left : 1 - left) * 1000000).text, left > 0 ? "" : " ago",
        place);
}

static void find_endings(struct findings *findings, const struct machine_figures *machine)
{
    for (enum certificate_file file = CERTIFICATE_OWN; file < CERTIFICATE_FILES; file++) {
        const struct certificate_figures *clients =
            &machine->tls[CERTIFICATE_FOR_CLIENTS].files[file];
        const struct certificate_figures *peers = &machine->tls[CERTIFICATE_FOR_PEERS].files[file];
        bool is_shared = certificate_identity(clients) == certificate_identity(peers);

        find_in_tls_file(findings, clients, file, is_shared ? "clients and peers" : "clients");
        if (!is_shared)
            find_in_tls_file(findings, peers, file, "peers");
    }
}

static void find_in_tls(struct findings *findings, const struct tls_figures *tls,
                        enum certificate_side side)
{
    if (tls->has_unusable_files)
        findings_add(findings,
                     &(struct finding){"certificate",
                                       "The line tls_reload_refused in its log says why. Fix the "
                                       "files before the member restarts.",
                                       SEVERITY_WARNING,
                                       findings->insight->services->backend->member_id,
                                       .other = side << 4 | CERTIFICATE_FILES},
                     "%s cannot use the new certificate files for its %s, and keeps the old ones.",
                     findings->self.text, side == CERTIFICATE_FOR_CLIENTS ? "clients" : "peers");
}

/* ---- old CAs ---- */

#define OLD_CA_ADVICE "Before that CA is dropped, give it a certificate of the new one"

static void find_own_old_ca(struct findings *findings, const struct ca_rotation *rotation,
                            enum certificate_side side)
{
    if (rotation->own_old_ca[0] != '\0' && findings->audience != AUDIENCE_STRANGER)
        findings_add(findings,
                     &(struct finding){"old_ca", OLD_CA_ADVICE ".", SEVERITY_NOTICE,
                                       findings->insight->services->backend->member_id,
                                       .other = side},
                     "The certificate that %s uses for its %s is from the old CA \"%s\".",
                     findings->self.text, side == CERTIFICATE_FOR_CLIENTS ? "clients" : "peers",
                     shown_text(rotation->own_old_ca).text);
}

/* Only root learns who the clients are. Others learn that there are some. */
static void find_old_ca_users(struct findings *findings, const struct ca_rotation *rotation)
{
    int64_t now = (int64_t)(etcd_wall_ms(findings->insight->services->ports) / 1000);

    for (size_t i = 0; i < OLD_CA_USERS_MAX && findings->audience != AUDIENCE_STRANGER; i++) {
        const struct old_ca_user *user = &rotation->users[i];
        struct finding head = {"old_ca", OLD_CA_ADVICE ", and let it connect again.",
                               SEVERITY_NOTICE, .other = CERTIFICATE_SIDES};
        char when[SHOWN_BYTES + 32] = "is connected";

        if (user->seen == 0)
            continue;
        if (findings->audience != AUDIENCE_ROOT) {
            findings_add(findings, &head,
                         "A client has a certificate of the old CA \"%s\". Root sees its name.",
                         shown_text(user->ca).text);
            return;
        }
        if (!user->is_connected)
            (void)snprintf(
                when, sizeof(when), "connected %s ago",
                shown_time((uint64_t)(now > user->seen ? now - user->seen : 1) * 1000000).text);
        head.subject = checksum(user->common_name, strlen(user->common_name),
                                checksum(user->host, strlen(user->host), 0));
        findings_add(findings, &head,
                     "The client \"%s\" at %s %s with a certificate of the old CA \"%s\".",
                     shown_text(user->common_name).text, shown_text(user->host).text, when,
                     shown_text(user->ca).text);
    }
}

/* ---- free space ---- */

static void find_little_space(struct findings *findings, const struct machine_figures *machine,
                              const struct backend_status *status)
{
    uint64_t wanted = JOURNAL_ROOM_BYTES + status->storage_in_use_bytes;

    if (machine->lacks_inodes)
        findings_add(
            findings,
            &(struct finding){
                "disk_near",
                "`df -i` counts them. Delete files on that disk, but none in the data folder.",
                SEVERITY_WARNING, findings->insight->services->backend->member_id, .other = 1},
            "The disk of %s has few or no inodes left, and each new file needs one.",
            findings->self.text);
    wanted = wanted < machine->disk_bytes / 5 ? wanted : machine->disk_bytes / 5;
    wanted = wanted > DISK_FREE_BYTES_MIN ? wanted : DISK_FREE_BYTES_MIN;
    if (machine->disk_bytes == 0 || machine->disk_free_bytes >= wanted || status->is_disk_full ||
        status->is_disk_low || monitor_disk_lacked_room(&findings->insight->monitor))
        return;
    findings_add(findings,
                 &(struct finding){
                     "disk_near", "Free space on that disk, but delete nothing in the data folder.",
                     SEVERITY_WARNING, .subject = findings->insight->services->backend->member_id},
                 "The disk of %s is nearly full: it has %s free, of %s.", findings->self.text,
                 shown_size(machine->disk_free_bytes).text, shown_size(machine->disk_bytes).text);
}

/* ---- leases ---- */

/* Adds a finding if there are very many leases, or many without keys. Only the first
 * LEASES_SAMPLED leases are checked for keys. They are a fair sample, because the leases are
 * ordered by a hash. */
static void find_leases(struct findings *findings, const struct kv *kv)
{
    uint64_t sampled = 0, keyless = 0;
    char share[48] = "hardly any of them holds a key";
    struct kv_lease lease;
    struct kv_stats stats;

    kv_stats(kv, &stats);
    if (stats.leases < KEYLESS_LEASES_MANY)
        return;
    for (size_t at = 0; sampled < LEASES_SAMPLED && kv_next_lease(kv, &at, &lease); sampled++)
        keyless += !kv_lease_has_keys(kv, lease.id);
    if (keyless < sampled)
        (void)snprintf(share, sizeof(share), "about %" PRIu64 " of them hold no key",
                       keyless * stats.leases / sampled);
    if (keyless * stats.leases >= KEYLESS_LEASES_MANY * sampled && keyless > 0)
        findings_add(
            findings,
            &(struct finding){"leases",
                              "A client may grant leases and forget them. `decree top` "
                              "shows who calls LeaseGrant, and `decree lease list` the ids.",
                              .severity = SEVERITY_WARNING},
            "The store has %" PRIu64 " leases, and %s.", stats.leases, share);
    else if (stats.leases >= LEASES_NOTABLE)
        findings_add(findings,
                     &(struct finding){"leases", "Keys that should end together can share a lease.",
                                       .severity = SEVERITY_NOTICE},
                     "The store has %" PRIu64 " leases.", stats.leases);
}

void findings_of_upkeep(struct findings *findings, const struct backend_status *status)
{
    const struct insight *insight = findings->insight;
    struct backend *backend = insight->services->backend;
    const struct machine_figures machine = insight_read_machine(insight);

    find_endings(findings, &machine);
    find_in_tls(findings, &machine.tls[CERTIFICATE_FOR_CLIENTS], CERTIFICATE_FOR_CLIENTS);
    find_in_tls(findings, &machine.tls[CERTIFICATE_FOR_PEERS], CERTIFICATE_FOR_PEERS);
    for (enum certificate_side side = CERTIFICATE_FOR_CLIENTS; side < CERTIFICATE_SIDES; side++)
        find_own_old_ca(findings, &machine.tls[side].rotation, side);
    find_old_ca_users(findings, &machine.tls[CERTIFICATE_FOR_CLIENTS].rotation);
    find_little_space(findings, &machine, status);
    find_leases(findings, backend->ops->kv(backend));
}
