/* SPDX-License-Identifier: MIT */
/* test_judgement.c -- tests diagnose's claim of how many failures a cluster survives, by
 * stopping real Paxos cores. It also tests the findings about cut links. */
#include <inttypes.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "cores.h"
#include "judgement.h"
#include "prng.h"

#define MEMBERS_MAX 5u

/* ---- diagnoses, as members give them ---- */

static struct {
    uint32_t count;
    uint32_t deaf[MEMBERS_MAX]; /* for each member, the set of those that it does not hear */
    struct told {
        Decree__V1__Diagnosis diagnosis;
        Decree__V1__Quorum quorum;
        Decree__V1__MemberView views[MEMBERS_MAX], *view_list[MEMBERS_MAX];
        Decree__V1__Finding findings[MEMBERS_MAX], *finding_list[MEMBERS_MAX];
        char keys[MEMBERS_MAX][32];
    } told[MEMBERS_MAX];
} world;

static struct judgement judgement;

static void tell_finding(uint32_t self, const char *kind, uint32_t subject, uint64_t age_ms)
{
    struct told *told = &world.told[self];
    size_t at = told->diagnosis.n_findings++;
    Decree__V1__Finding *finding = told->finding_list[at] = &told->findings[at];

    decree__v1__finding__init(finding);
    (void)snprintf(told->keys[at], sizeof(told->keys[at]), "%s-%x-0", kind, subject + 1);
    finding->kind = finding->text = (char *)kind;
    finding->key = told->keys[at];
    finding->severity = (char *)"warning";
    finding->since_at_ms = told->diagnosis.now_at_ms - age_ms;
}

static void tell(uint32_t self)
{
    static const char *const NAMES[] = {"n1", "n2", "n3", "n4", "n5"};
    struct told *told = &world.told[self];

    told->quorum = (Decree__V1__Quorum){.voters = world.count,
                                        .running = world.count - margin_count(world.deaf[self]),
                                        .needed = world.count / 2 + 1,
                                        .text = (char *)"its own sentence"};
    told->diagnosis = (Decree__V1__Diagnosis){.member_id = self + 1,
                                              .now_at_ms = 100000 * (self + 1),
                                              .quorum = &told->quorum,
                                              .n_members = world.count,
                                              .members = told->view_list,
                                              .findings = told->finding_list};
    for (uint32_t i = 0; i < world.count; i++) {
        bool hears = (world.deaf[self] >> i & 1) == 0;

        told->view_list[i] = &told->views[i];
        told->views[i] = (Decree__V1__MemberView){.id = i + 1,
                                                  .name = (char *)NAMES[i],
                                                  .is_voter = true,
                                                  .is_heard = hears,
                                                  .is_counted = hears};
        if (!hears)
            tell_finding(self, "peer_lost", i, 1000 * (self + 1));
    }
}

/* Sets up `count` members. `cuts` has two digits for each cut link: "23" means that nothing from
 * n2 arrives at n3. */
static void begin(uint32_t count, const char *cuts)
{
    memset(&world, 0, sizeof(world));
    world.count = count;
    for (; *cuts != '\0'; cuts += 2 + (cuts[2] == ' '))
        world.deaf[cuts[1] - '1'] |= 1u << (cuts[0] - '1');
    for (uint32_t i = 0; i < count; i++)
        tell(i);
}

static void judge(uint32_t answering)
{
    Decree__V1__Diagnosis *diagnoses[MEMBERS_MAX] = {NULL};

    for (uint32_t i = 0; i < world.count; i++)
        diagnoses[i] = (answering >> i & 1) != 0 ? &world.told[i].diagnosis : NULL;
    judgement_of(&judgement, diagnoses, world.count);
}

/* ---- the failures that a cluster survives: the claim against the truth ---- */

/* Returns true if the cores still decide a command after the members in `stopped` have stopped.
 * The cores first elect a leader, and only then are the links cut and the members stopped. */
static bool decides_without(uint32_t stopped)
{
    /* The default tables have megabytes, and this test opens thousands of cores for one command. */
    const struct decree_config limits = {.proposals_max = 64, .log_slots_max = 64, .reads_max = 16};
    static struct cores cores;
    bool decides;

    cores_init(&cores, world.count, &limits);
    for (uint32_t i = 0; i < world.count; i++)
        assert_int_equal(cores_start(&cores, i + 1), 0);
    assert_int_not_equal(cores_elect(&cores, 5000 * CORES_MS), 0);
    for (uint32_t i = 0; i < world.count; i++) {
        for (uint32_t j = 0; j < world.count; j++)
            cores.links[j][i].cut = (world.deaf[i] >> j & 1) != 0;
        if ((stopped >> i & 1) != 0)
            cores_crash(&cores, i + 1, 0);
    }
    cores_run(&cores, 4000 * CORES_MS);
    decides = cores_leader(&cores) != 0;
    if (decides) {
        uint64_t before = cores.decided_count;

        assert_int_equal(cores_propose(&cores, cores_leader(&cores), "x"), 0);
        cores_run(&cores, 500 * CORES_MS);
        decides = cores.decided_count > before;
    }
    assert_string_equal(cores.failure, "");
    cores_release(&cores);
    return decides;
}

static void expect_true_margin(void)
{
    bool is_stopped_by_one_more = false;

    for (uint32_t i = 0; i < world.count; i++)
        tell(i);
    judge(UINT32_MAX);
    assert_int_equal(judgement.margin.works, decides_without(0));
    for (uint32_t set = 1; judgement.margin.works && set < 1u << world.count; set++) {
        bool decides;

        if (margin_count(set) > judgement.margin.survives + 1)
            continue;
        decides = decides_without(set);
        assert_true(decides || margin_count(set) > judgement.margin.survives);
        if (margin_count(set) == 1)
            assert_int_equal(decides, (judgement.margin.critical & set) == 0);
        is_stopped_by_one_more = is_stopped_by_one_more || !decides;
    }
    assert_int_equal(is_stopped_by_one_more, judgement.margin.works);
}

static void the_margin_of_three_is_true_for_all_cuts(void **)
{
    for (uint32_t cuts = 0; cuts < 64; cuts++) {
        begin(3, "");
        for (uint32_t link = 0; link < 6; link++)
            world.deaf[link / 2] |= (cuts >> link & 1) << (link / 2 + 1 + link % 2) % 3;
        expect_true_margin();
    }
}

static void the_margin_of_four_and_five_is_true_for_random_cuts(void **)
{
    struct prng prng;

    prng_init(&prng, 46);
    for (uint32_t round = 0; round < 24; round++) {
        begin(4 + (round % 3 != 0), "");
        for (uint32_t i = 0; i <= round / 3; i++) {
            uint32_t to = (uint32_t)prng_below(&prng, world.count);

            world.deaf[to] |= 1u << prng_below(&prng, world.count) & ~(1u << to);
        }
        expect_true_margin();
    }
}

static void a_large_cluster_is_never_promised_too_much(void **)
{
    struct margin_links links = {.needed = 16, .voters = UINT32_MAX >> 1};

    for (uint32_t i = 0; i < 31; i++)
        links.hears[i] = UINT32_MAX;
    links.hears[0] &= ~2u;
    assert_int_equal(margin_of(&links).survives, 15);
    for (uint32_t i = 0; i < 16; i++) /* these 16 are a quorum in which nobody reaches all */
        links.hears[i] &= ~(1u << (i ^ 1));
    assert_int_equal(margin_of(&links).survives, 14);
}

/* ---- sentences ---- */

static void expect_only(const char *kind, const char *text, const char *seen_by)
{
    assert_int_equal(judgement.count, 1);
    assert_string_equal(judgement.list[0].kind, kind);
    assert_string_equal(judgement.list[0].text, text);
    assert_string_equal(judgement.list[0].seen_by, seen_by);
}

static void a_cut_link_is_one_finding_with_its_direction(void **)
{
    begin(3, "23 32");
    judge(7);
    assert_string_equal(
        judgement.text,
        "3 of 3 voters run, but not all reach each other: the loss of n1 stops the cluster.");
    expect_only(
        "link_cut",
        "The link between n2 and n3 is cut: neither can connect to the other, although both run.",
        "n2,n3");
    assert_int_equal(judgement.list[0].age_ms, 3001);
    begin(3, "23");
    judge(7);
    expect_only("link_cut",
                "The link from n2 to n3 is cut, although both run. The other direction works.",
                "n3");
    begin(3, "13 31 23 32");
    judge(7);
    assert_int_equal(judgement.margin.running, 2);
    expect_only("link_cut", "n3 cannot connect to n1 and n2, nor they to it, although all run.",
                "n1,n2,n3");
}

static void a_member_that_dials_but_cannot_be_dialled_is_cut_in_one_direction(void **)
{
    begin(3, "13 31 23 32");
    for (uint32_t i = 0; i < 2; i++) {
        world.told[i].views[2].connection = CONNECTION_NONE;
        world.told[2].views[i].connection = CONNECTION_OPEN;
    }
    judge(7);
    expect_only(
        "link_cut",
        "The links from n1 and n2 to n3 are cut, although all run. The other direction works.",
        "n3");
    assert_string_equal(judgement_state(&judgement, 2), "cut_off");
    world.told[0].views[2].connection = world.told[1].views[2].connection = CONNECTION_OPEN;
    judge(7);
    expect_only("link_cut", "n3 does not hear n1 and n2, nor they it, although all run.",
                "n1,n2,n3");
}

static void a_member_is_down_only_if_nobody_hears_it(void **)
{
    begin(3, "31 32");
    judge(3);
    expect_only("peer_lost", "peer_lost", "n1,n2");
    assert_string_equal(judgement.text, "its own sentence");
    begin(3, "32");
    judge(3);
    expect_only("link_cut",
                "The link from n3 to n2 is cut, although both run. The other direction is unknown.",
                "n2");
}

static void a_margin_from_too_few_views_says_so(void **)
{
    begin(3, "23 32");
    judge(1);
    assert_int_equal(judgement.margin.survives, 1);
    assert_non_null(strstr(judgement.assumption, "assumes"));
    judge(3);
    assert_int_equal(judgement.margin.survives, 0);
    assert_string_equal(judgement.assumption, "");
}

static void a_voter_that_is_heard_but_does_not_work_counts_as_failed(void **)
{
    begin(3, "");
    tell_finding(0, "disk_stuck", 0, 600);
    judge(7);
    assert_int_equal(judgement.margin.survives, 1);
    tell_finding(1, "disk_stuck", 1, 5000);
    judge(7);
    assert_string_equal(judgement.text, "2 of 3 voters work: one more failure stops the cluster.");
    tell_finding(2, "undecided", 2, 2000);
    tell_finding(2, "disk_full", 2, 2000);
    judge(7);
    assert_string_equal(judgement.text, "1 of 3 voters work: the cluster takes no writes.");
    begin(3, "");
    tell_finding(0, "undecided", 0, 2000);
    world.told[0].diagnosis.leader_id = 1;
    judge(7);
    assert_false(judgement.margin.works);
    assert_int_equal(judgement.margin.running, 3);
    assert_int_equal(judgement.margin.survives, 0);
    assert_non_null(strstr(judgement.text, "their leader decides nothing"));
}

static void expect_states(const char *first, const char *second, const char *third,
                          const char *stop)
{
    assert_string_equal(judgement_state(&judgement, 0), first);
    assert_string_equal(judgement_state(&judgement, 1), second);
    assert_string_equal(judgement_state(&judgement, 2), third);
    assert_string_equal(judgement.stop, stop);
}

static void the_verdict_has_the_state_of_each_member_and_the_cause_of_a_stop(void **)
{
    begin(3, "31 32 13 23");
    judge(3);
    expect_states("runs", "runs", "down", "");
    judge(4);
    expect_states("unheard", "unheard", "runs", "no_quorum");
    world.told[2].diagnosis.started_at_ms = world.told[2].diagnosis.now_at_ms - 100;
    judge(7);
    expect_states("runs", "runs", "runs", "");
    begin(3, "31");
    judge(7);
    expect_states("indirect", "runs", "indirect", "");
    begin(3, "");
    tell_finding(0, "disk_full", 0, 100);
    tell_finding(1, "disk_stuck", 1, 4000);
    tell_finding(2, "disk_stuck", 2, 1000);
    judge(7);
    expect_states("runs", "runs", "runs", "disks");
    assert_int_equal(judgement.failed_disks, 3);
}

static void a_leader_may_go_on_where_no_election_could_succeed(void **)
{
    begin(5, "31 41 51 32 42 52");
    world.told[0].diagnosis.leader_id = world.told[1].diagnosis.leader_id = 1;
    world.told[0].quorum.needed_by_leader = 3;
    judge(3);
    assert_string_equal(judgement.stop, "no_quorum");
    judge(2); /* a follower alone does not know whom its leader reaches */
    assert_string_equal(judgement.stop, "");
    world.told[0].quorum.needed = 4;
    world.told[0].quorum.needed_by_leader = 2;
    judge(3);
    assert_string_equal(judgement.stop, "");
    assert_string_equal(
        judgement.text,
        "n1 still decides writes, but no election would find the 4 of 5 voters that it needs: "
        "the loss of n1 stops the cluster.");
    tell_finding(0, "undecided", 0, 2000);
    judge(3);
    assert_string_equal(judgement.stop, "no_quorum");
}

/* n1 needs no other vote, and is cut off. Its peers hear more members, but know no leader. */
static void a_leader_counts_although_only_its_own_diagnosis_names_it(void **)
{
    begin(3, "12 13 21 31");
    for (uint32_t i = 0; i < world.count; i++)
        world.told[i].quorum.needed = 3;
    world.told[0].diagnosis.leader_id = 1;
    world.told[0].quorum.needed_by_leader = 1;
    judge(7);
    assert_string_equal(judgement.stop, "");
    assert_non_null(strstr(judgement.text, "n1 still decides writes"));
}

static void lead(uint32_t leader)
{
    for (uint32_t i = 0; i < world.count; i++) {
        world.told[i].diagnosis.leader_id = leader + 1;
        world.told[i].quorum.needed_by_leader = world.count / 2 + 1;
    }
}

static void a_follower_whose_own_writes_stall_still_votes(void **)
{
    begin(3, "21 23");
    lead(0);
    tell_finding(2, "undecided", 2, 50000);
    judge(5);
    assert_string_equal(judgement.stop, "");
    assert_true(judgement.margin.works);
    begin(3, "");
    lead(0);
    tell_finding(2, "undecided", 2, 50000);
    judge(7);
    assert_string_equal(judgement.assumption, "This assumes that the votes of n3 still arrive.");
    tell_finding(1, "undecided", 1, 50000);
    judge(6);
    assert_string_equal(judgement.stop, "undecided");
}

static void a_decision_after_the_trouble_proves_that_writes_work(void **)
{
    static const char *const KINDS[] = {"undecided", "disk_stuck", "disk_full"};
    Decree__V1__Diagnosis *leader = &world.told[0].diagnosis;

    for (size_t i = 0; i < sizeof(KINDS) / sizeof(KINDS[0]); i++) {
        begin(3, "");
        lead(0);
        tell_finding(0, KINDS[i], 0, 5000);
        tell_finding(1, KINDS[i], 1, 4000);
        leader->quorum->decided_at_ms = leader->now_at_ms - 1000;
        judge(7);
        assert_string_equal(judgement.stop, "");
        assert_null(strstr(judgement.text, "no writes"));
        leader->quorum->decided_at_ms = leader->now_at_ms - 4000;
        judge(7);
        assert_non_null(strstr(judgement.text, "no writes"));
    }
}

static void a_leader_behind_a_stuck_link_may_decide_now_and_then(void **)
{
    begin(3, "21 23");
    lead(0);
    tell_finding(0, "undecided", 0, 3000);
    tell_finding(0, "link_stalls", 0, 20000);
    world.told[0].quorum.decided_at_ms = world.told[0].diagnosis.now_at_ms - 13000;
    judge(5);
    assert_string_equal(
        judgement.text,
        "2 of 3 voters run, but their leader decides writes only now and then, last 13 s ago.");
    world.told[0].quorum.decided_at_ms -= 10000;
    judge(5);
    assert_non_null(strstr(judgement.text, "takes no writes"));
}

static void tell_no_quorum(void)
{
    for (uint32_t i = 0; i < world.count; i++) {
        struct told *told = &world.told[i];

        if (told->quorum.running >= told->quorum.needed || told->diagnosis.leader_id != 0)
            continue;
        tell_finding(i, "no_quorum", i, 1000);
        told->findings[told->diagnosis.n_findings - 1].advice = (char *)"recover";
    }
}

static size_t count_findings(const char *kind)
{
    size_t count = 0;

    for (size_t i = 0; i < judgement.count; i++)
        count += strcmp(judgement.list[i].kind, kind) == 0;
    return count;
}

static bool advises_recovery(void)
{
    for (size_t i = 0; i < judgement.count; i++)
        if (strstr(judgement.list[i].advice, "recover") != NULL)
            return true;
    return false;
}

static void a_member_that_serves_through_others_is_not_cut_off(void **)
{
    begin(5, "12 21 13 31 14 41 23 32 24 42 34 43");
    lead(4);
    judge(31);
    assert_int_equal(judgement.cut_off, 0);
    assert_int_equal(judgement.indirect, 15);
    world.told[0].diagnosis.leader_id = 0;
    tell_no_quorum();
    judge(31);
    assert_int_equal(count_findings("no_quorum"), 1);
    assert_int_equal(judgement.cut_off, 1);
    assert_false(advises_recovery());
    begin(5, "13 31 14 41 24 42 25 52 35 53");
    lead(0);
    judge(31);
    assert_int_equal(judgement.indirect, 31);
}

static void only_a_lack_of_running_voters_leads_to_a_recovery(void **)
{
    begin(3, "12 21 13 31 23 32");
    tell_no_quorum();
    judge(7);
    expect_states("cut_off", "cut_off", "cut_off", "no_quorum");
    assert_false(advises_recovery());
    judge(1);
    assert_true(advises_recovery());
    begin(3, "31 32");
    lead(0);
    world.told[0].quorum.needed = world.told[1].quorum.needed = 3;
    world.told[1].diagnosis.leader_id = 0;
    tell_no_quorum();
    judge(3);
    assert_int_equal(count_findings("no_quorum"), 1);
    assert_false(advises_recovery());
}

static void a_member_that_only_its_peers_reach_is_a_warning(void **)
{
    begin(3, "");
    judge(3);
    judgement_add_silence(&judgement, 2, false); /* it has answered at another address */
    assert_false(judgement_is_grave(&judgement));
    judgement_add_silence(&judgement, 3, false);
    expect_only("no_answer",
                "n3 gives no answer at its address for clients, although its peers hear it.", "");
    assert_true(judgement_is_grave(&judgement));
    begin(3, "31 32");
    judge(3);
    judgement_add_silence(&judgement, 3, false);
    expect_only("peer_lost", "peer_lost", "n1,n2");
    begin(3, "");
    tell_finding(0, "peer_unfit", 2, 1000);
    judge(3);
    judgement_add_silence(&judgement, 3, false);
    expect_only("peer_unfit", "peer_unfit", "n1");
}

static void voters_that_differ_leave_no_spare_failure(void **)
{
    begin(3, "");
    tell_finding(0, "states_differ", 2, 9000);
    tell_finding(1, "undecided", 1, 3000);
    judge(7);
    assert_int_equal(judgement.margin.survives, 0);
    assert_non_null(strstr(judgement.text, "their states differ"));
    expect_only("states_differ", "states_differ", "n1");
}

static void no_spare_failure_depends_on_an_unfit_voter(void **)
{
    begin(5, "");
    for (uint32_t i = 0; i < 5; i++) {
        world.told[0].views[i].is_unfit = true;
        judge(1);
        assert_int_equal(judgement.margin.survives, i == 0);
        assert_true(judgement.margin.works);
    }
    begin(3, "");
    world.told[1].views[1].is_unfit = true;
    judge(7);
    assert_string_equal(
        judgement.text,
        "3 of 3 voters run, but n2 may be unable to vote or to apply writes: one more failure may stop the cluster.");
}

static void a_symptom_has_no_cause_until_a_member_finds_one(void **)
{
    begin(3, "31");
    judge(7);
    assert_non_null(strstr(judgement.list[0].advice, "not known"));
    tell_finding(0, "logged", 0, 0);
    judge(7);
    assert_non_null(strstr(judgement.list[0].advice, "another finding"));
    begin(3, "31");
    tell_finding(1, "link_slow", 2, 0);
    tell_finding(2, "paused", 2, 0);
    judge(7);
    expect_only("paused", "paused", "n3");
    begin(3, "");
    tell_finding(1, "link_slow", 2, 0);
    tell_finding(2, "host_busy", 2, 0);
    judge(7);
    expect_only("host_busy", "host_busy", "n3");
    begin(3, "31");
    tell_finding(2, "host_busy", 2, 0);
    judge(7);
    assert_int_equal(judgement.cut_count, 1);
}

static void a_slow_answer_is_no_wrong_clock(void **)
{
    begin(2, ""); /* Their times differ by 100 s. */
    world.told[0].diagnosis.answered_ms = 1;
    world.told[1].diagnosis.answered_ms = 100000;
    judge(3);
    assert_int_equal(judgement.count, 0);
    world.told[1].diagnosis.answered_ms = 80000;
    judge(3);
    expect_only("clocks_differ", "The clocks of n2 and n1 differ by about 20 s.", "");
}

static void a_backup_has_stopped_only_if_it_can_follow_no_other_member(void **)
{
    static Decree__V1__MemberSetting setting = DECREE__V1__MEMBER_SETTING__INIT, *list = &setting;

    begin(3, "");
    world.told[0].diagnosis.backup_at_ms = 1;
    for (uint32_t i = 0; i < 3;
         i++) { /* Members of release 0.4.0 tell neither settings nor backups. */
        world.told[i].diagnosis.n_settings = 1;
        world.told[i].diagnosis.settings = &list;
        judge(7);
        assert_int_equal(count_findings("backup_stopped"), i == 2);
    }
    judge(3);
    assert_int_equal(judgement.count, 0);
    world.told[2].diagnosis.backup_at_ms = world.told[2].diagnosis.now_at_ms - 1000;
    judge(7);
    assert_int_equal(judgement.count, 0);
}

static void a_member_of_another_cluster_is_no_cut_link(void **)
{
    struct told *third = &world.told[2];

    begin(3, "13 31 23 32");
    third->diagnosis.cluster_id = 7;
    judge(7);
    assert_string_equal(judgement.list[0].kind, "other_cluster");
    assert_int_equal(count_findings("peer_lost"), 0);
    third->diagnosis.member_id = third->views[2].id = 9;
    judge(7);
    assert_int_equal(count_findings("peer_lost"), 0);
    third->views[2].name = (char *)"n9";
    judge(7);
    assert_int_equal(count_findings("peer_lost"), 1);
    third->diagnosis.member_id = third->views[2].id = 3;

    /* The ids are the same, and n3 knows no other member. Without an identity it may just be behind. */
    world.told[0].diagnosis.identity = world.told[1].diagnosis.identity = 11;
    third->diagnosis.cluster_id = 0;
    third->diagnosis.members = &third->view_list[2];
    third->diagnosis.n_members = 1;
    third->diagnosis.n_findings = 0;
    judge(7);
    assert_int_equal(count_findings("other_cluster"), 0);
    third->diagnosis.identity = 13;
    judge(7);
    assert_string_equal(judgement.list[0].kind, "other_cluster");
    assert_string_equal(judgement.list[0].severity, "critical");
    assert_int_equal(count_findings("link_cut"), 0);
    assert_int_equal(judgement.margin.running, 2);
}

static void of_two_healthy_clusters_with_equal_ids_the_one_with_more_answers_counts(void **)
{
    for (uint32_t odd = 0; odd < 3; odd++) {
        begin(3, "");
        for (uint32_t i = 0; i < 3; i++)
            world.told[i].diagnosis.identity = i == odd ? 13 : 11;
        world.told[odd].diagnosis.leader_id = odd + 1;
        judge(7);
        assert_int_equal(count_findings("other_cluster"), 1);
        assert_int_equal(judgement.answered, 7 & ~(1u << odd));
    }
}

static const char *advice_about(const char *kind)
{
    judge(7);
    for (size_t i = 0; i < judgement.count; i++)
        if (strcmp(judgement.list[i].kind, kind) == 0)
            return judgement.list[i].advice;
    return "no such finding";
}

static void a_logged_cause_is_never_called_unknown(void **)
{
    Decree__V1__Finding *logged = &world.told[2].findings[0];

    begin(3, "31");
    assert_non_null(strstr(advice_about("link_cut"), CAUSE_UNKNOWN));
    tell_finding(1, "no_leader", 1, 0);
    world.told[1].findings[0].advice = (char *)CAUSE_UNKNOWN;
    assert_non_null(strstr(advice_about("no_leader"), "another finding"));
    assert_non_null(strstr(advice_about("link_cut"), CAUSE_UNKNOWN));

    tell_finding(2, "logged", 2, 0);
    logged->text = (char *)"no such host";
    logged->peer_id = 1;
    assert_string_equal(advice_about("link_cut"), "no such host");
    logged->peer_id = 2; /* A line about another link proves nothing. */
    assert_non_null(strstr(advice_about("link_cut"), "another finding"));
    logged->severity = (char *)"notice";
    assert_non_null(strstr(advice_about("link_cut"), "another finding"));
}

static void only_changes_of_leader_that_nobody_requested_count(void **)
{
    Decree__V1__Diagnosis *witness = &world.told[0].diagnosis, *former = &world.told[1].diagnosis;
    uint64_t seen[] = {5, 6, 7, 8}, moved[] = {2, 6, 8};

    begin(3, "");
    tell_finding(0, "leader_changes", 0, 0);
    former->moved_rounds = moved;
    former->n_moved_rounds = 3;
    judge(7);
    assert_int_equal(judgement.count, 1); /* An earlier release names no rounds. */
    witness->leader_rounds = seen;
    witness->n_leader_rounds = 4;
    judge(7);
    assert_int_equal(judgement.count, 0);
    judge(5);
    assert_int_equal(judgement.count, 1);
    former->n_moved_rounds = 2;
    judge(7);
    assert_int_equal(judgement.count, 1);
}

static void a_copy_does_not_speak_for_its_member(void **)
{
    Decree__V1__Finding *logged = &world.told[0].findings[0];

    begin(3, "13 23");
    tell_finding(2, "no_quorum", 2, 0);
    tell_finding(0, "logged", 0, 0);
    logged->peer_id = 3;
    world.told[2].views[2].run = 11;
    assert_non_null(strstr(advice_about("no_quorum"), "what they keep logging"));
    world.told[0].views[2].run = world.told[1].views[2].run = 13;
    judge(7);
    assert_int_equal(judgement.count, 1);
    assert_string_equal(judgement.list[0].kind, "logged");
    assert_int_equal(judgement.margin.survives, 1);

    world.told[1].views[2].run = 11; /* One peer counts this process. */
    judge(7);
    assert_int_equal(judgement.cut_off, 4);
    world.told[1].views[2].run = 13;
    logged->severity = (char *)"notice"; /* The member may just have restarted. */
    judge(7);
    assert_int_equal(judgement.cut_off, 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_changes_of_leader_that_nobody_requested_count),
        cmocka_unit_test(a_copy_does_not_speak_for_its_member),
        cmocka_unit_test(a_member_of_another_cluster_is_no_cut_link),
        cmocka_unit_test(of_two_healthy_clusters_with_equal_ids_the_one_with_more_answers_counts),
        cmocka_unit_test(a_logged_cause_is_never_called_unknown),
        cmocka_unit_test(no_spare_failure_depends_on_an_unfit_voter),
        cmocka_unit_test(a_symptom_has_no_cause_until_a_member_finds_one),
        cmocka_unit_test(a_slow_answer_is_no_wrong_clock),
        cmocka_unit_test(a_backup_has_stopped_only_if_it_can_follow_no_other_member),
        cmocka_unit_test(the_margin_of_three_is_true_for_all_cuts),
        cmocka_unit_test(the_margin_of_four_and_five_is_true_for_random_cuts),
        cmocka_unit_test(a_large_cluster_is_never_promised_too_much),
        cmocka_unit_test(a_cut_link_is_one_finding_with_its_direction),
        cmocka_unit_test(a_member_that_dials_but_cannot_be_dialled_is_cut_in_one_direction),
        cmocka_unit_test(a_member_is_down_only_if_nobody_hears_it),
        cmocka_unit_test(a_margin_from_too_few_views_says_so),
        cmocka_unit_test(a_voter_that_is_heard_but_does_not_work_counts_as_failed),
        cmocka_unit_test(the_verdict_has_the_state_of_each_member_and_the_cause_of_a_stop),
        cmocka_unit_test(a_leader_may_go_on_where_no_election_could_succeed),
        cmocka_unit_test(a_leader_counts_although_only_its_own_diagnosis_names_it),
        cmocka_unit_test(a_follower_whose_own_writes_stall_still_votes),
        cmocka_unit_test(a_decision_after_the_trouble_proves_that_writes_work),
        cmocka_unit_test(a_leader_behind_a_stuck_link_may_decide_now_and_then),
        cmocka_unit_test(a_member_that_serves_through_others_is_not_cut_off),
        cmocka_unit_test(only_a_lack_of_running_voters_leads_to_a_recovery),
        cmocka_unit_test(a_member_that_only_its_peers_reach_is_a_warning),
        cmocka_unit_test(voters_that_differ_leave_no_spare_failure),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
