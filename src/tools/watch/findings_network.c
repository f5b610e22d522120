/* Findings about how nodes reach each other (findings.h).
 *
 * A bad connection looks the same from both ends, so the blame goes by the pattern: a node all of whose connections are
 * bad is down or gray, and a bad connection between two others is a bad link. */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "tools/watch/quorums.h"
#include "tools/watch/remedies.h"
#include "tools/watch/survey.h"

enum {
    ROUND_TRIPS_A_TIMEOUT = 4, /* that must fit into an election timeout */
    ROUND_TRIPS_MIN = 3,       /* the first ones wait for a node that is starting */
    SILENT_MS = 3000,          /* nodes ask each other every second */
    DISTANCE_MS_MAX = 2000,    /* a longer round trip has waited for lost packets or for a process */
    STALE_MS = 10000,          /* an idle connection has been closed, so its round trips are no longer measured */
};

static bool peer_is_heard(const json_t *peer)
{
    return figure_holds(peer, .connected) &&
           !(figure_holds(peer, .round_trips.count) && figure(peer, .last_heard_ms) > SILENT_MS);
}

bool node_hears(const json_t *node, uint32_t id)
{
    return figure_id(node, .node) == id || peer_is_heard(figure_find(figure_list(node, .peers), .node, id));
}

struct link_fault link_fault(const json_t *node, const json_t *peer)
{
    struct link_fault fault = {.text = ""};
    double usual_us = figure(peer, .round_trips.usual_us), silent_ms = figure(peer, .last_heard_ms);
    if (!figure_holds(peer, .connected))
        snprintf(fault.text, sizeof fault.text, "no connection");
    else if (!peer_is_heard(peer))
        snprintf(fault.text, sizeof fault.text, "connected, but silent for %s", amount_of_us(silent_ms * 1000).text);
    else if (figure_holds(peer, .flapping))
        snprintf(fault.text, sizeof fault.text, "the connection broke three times within a minute");
    else if (figure(peer, .round_trips.count) >= ROUND_TRIPS_MIN && !(figure(peer, .round_trips.age_ms) > STALE_MS) &&
             usual_us * ROUND_TRIPS_A_TIMEOUT > figure(node, .settings.election_timeout_us))
        fault.round_trip_us = usual_us;
    if (fault.round_trip_us > 0)
        snprintf(fault.text, sizeof fault.text, "round trips take %s", amount_of_us(usual_us).text);
    return fault;
}

/* What is said of one node's connections. */
struct standing {
    uint32_t connected, good;
    struct link_fault fault;
};

static void hear(struct standing *standing, const json_t *node, const json_t *peer)
{
    if (!figure_holds(peer, .connected))
        return;
    struct link_fault fault = link_fault(node, peer);
    standing->connected++;
    if (fault.text[0] == '\0')
        standing->good++;
    else
        standing->fault = fault;
}

/* By the others; by itself where no other was asked. Gateways measure nothing. */
static struct standing standing_of(const json_t *nodes, const json_t *node)
{
    struct standing standing = {0};
    FOR_EACH (other, nodes)
        FOR_EACH (peer, figure_list(other, .peers))
            if (json_array_size(nodes) == 1
                    ? !figure_holds(peer, .gateway)
                    : figure(peer, .node) == figure(node, .node) && !figure_holds(other, .gateway))
                hear(&standing, other, peer);
    return standing;
}

/* One connection alone does not tell which end is at fault, unless that end does not answer either. */
static bool is_gray(const json_t *node, const struct standing *standing)
{
    return standing->good == 0 && standing->connected >= (survey_finds_up(node) ? 2u : 1u);
}

bool node_is_down(const json_t *nodes, uint32_t id)
{
    const json_t *node = figure_find(nodes, .node, id);
    return node != NULL && !survey_answered(node) && figure_at(node, .foreign) == NULL &&
           standing_of(nodes, node).connected == 0;
}

bool node_is_cut_off(const json_t *nodes, const json_t *node)
{
    if (!survey_answered(node))
        return false;
    FOR_EACH (peer, figure_list(node, .peers))
        if (!figure_holds(peer, .gateway) && figure_holds(peer, .connected))
            return false;
    FOR_EACH (one, nodes)
        FOR_EACH (other, nodes)
            if (!figure_holds(one, .gateway) && !figure_holds(other, .gateway) && nodes_linked(one, other))
                return true;
    return false;
}

static bool is_blamed(const json_t *nodes, const json_t *node)
{
    struct standing standing = standing_of(nodes, node);
    return node != NULL && (is_gray(node, &standing) || node_is_down(nodes, figure_id(node, .node)) ||
                            node_is_cut_off(nodes, node) || figure_at(node, .foreign) != NULL);
}

static const char *kind_of(const json_t *node)
{
    return figure_holds(node, .gateway) ? "gateway" : "node";
}

static void remedy_dismiss(struct advice advice, uint32_t id)
{
    json_t *awaiting = json_array();
    FOR_EACH (group, advice.exam->groups)
        if (ids_have(figure_list(group, .planned_ids), id) && !ids_have(figure_list(group, .member_ids), id))
            json_array_append(awaiting, group);
    remedy_begin(advice, "If it is not needed");
    step_cancel(advice, awaiting);
    step_lockstep(advice, phrase_of("member remove %u", id).text);
    json_decref(awaiting);
}

/* The balancer finds other members for a shard when its node is removed, but not for a group such as `names`. */
static bool needs_successor(const struct exam *exam, uint32_t id)
{
    FOR_EACH (group, exam->groups)
        if (ids_have(figure_list(group, .member_ids), id) && !group_is_shard(exam->nodes, group))
            return true;
    return false;
}

/* The node only seems to be down, because it and the others refuse each other: its TLS refuses this program too, or
 * those who were asked have never been let in, and so lack its address for clients. */
static bool add_refusal(const struct exam *exam, const json_t *node, uint32_t id)
{
    static const char refused[] = "refused the connection";
    if (figure_holds(node, .refuses)) {
        (void)finding_add(exam, FINDING_DOWN, id,
                          "%s %u runs, but is not connected to the others, and refuses the login: %s\n"
                          "Give it the same password and TLS settings as the others. Its log says why it is apart.",
                          kind_of(node), id, figure_text(node, .silent));
        return true;
    }
    bool unknown = figure_text(node, .address)[0] == '\0';
    bool distrust = strstr(figure_text(node, .silent), "certificate") != NULL;
    FOR_EACH (other, unknown || distrust ? exam->nodes : NULL) {
        const char *trouble = figure_text(figure_find(figure_list(other, .peers), .node, id), .trouble);
        if (strncmp(trouble, refused, sizeof refused - 1) != 0)
            continue;
        (void)finding_add(exam, FINDING_DOWN, id,
                          "%s %u is down as far as %s %u can tell, which %s\n"
                          "A process answers at that address, so the node may well be running. Mend the cause of the "
                          "refusal first. %s",
                          kind_of(node), id, kind_of(other), figure_id(other, .node), trouble,
                          unknown ? "To examine the node, add its address for clients to --address."
                                  : "The node's log has the reason as it sees it.");
        return true;
    }
    return false;
}

static void add_down(const struct exam *exam, const json_t *node, uint32_t id)
{
    if (add_refusal(exam, node, id))
        return;
    bool gateway = figure_holds(node, .gateway);
    struct advice advice = {
        exam, finding_add(exam, FINDING_DOWN, id, "%s %u is down: %s\nStart it again; its log says why it ended.%s",
                          kind_of(node), id, figure_text(node, .silent),
                          gateway ? " If it is gone for good, deregister it with GROUP.EXPEL, and take it out of the "
                                    "nodes' --gateways."
                                  : " With an empty directory it needs --join and --id, and a quorum of the others. "
                                    "Without these options it could found a second cluster.")};
    remedy_begin(advice, gateway ? "If it is still needed" : "If its data is intact");
    step_start(advice, id, NULL);
    if (gateway || !others_can_refill(exam, id))
        return;
    remedy_begin(advice, "If its disk is lost, give it an empty data directory");
    step_rejoin(advice, id);
    if (needs_successor(exam, id)) {
        remedy_replace(advice, id, "If its machine is gone");
    } else {
        remedy_dismiss(advice, id);
    }
}

/* A node demands TLS of its peers if it has "yes", and cannot offer it if it has "no". */
static void remedy_same_tls(struct advice advice, const json_t *node, const json_t *other)
{
    const char *own = figure_text(node, .settings.tls_cluster), *others = figure_text(other, .settings.tls_cluster);
    bool differ = (strcmp(own, "yes") == 0 && strcmp(others, "no") == 0) ||
                  (strcmp(own, "no") == 0 && strcmp(others, "yes") == 0);
    if (!differ)
        return;
    remedy_begin(
        advice, "Node %u has tls-cluster %s, and node %u has %s%s", figure_id(node, .node), own,
        figure_id(other, .node), others,
        own[0] == 'n' && figure_at(node, .tls) == NULL ? ". First add its certificate, key and CA to its options" : "");
    step_restart(advice, node, SETTINGS("tls-cluster", others));
}

static void add_cut_off(const struct exam *exam, const json_t *node, uint32_t id)
{
    const json_t *other = NULL;
    const char *trouble = figure_text(node, .trouble);
    FOR_EACH (peer, figure_list(node, .peers)) {
        const json_t *found = figure_find(exam->nodes, .node, figure_id(peer, .node));
        if (survey_answered(found) && !figure_holds(found, .gateway) && !node_is_cut_off(exam->nodes, found))
            other = found;
        if (survey_answered(found) && figure_text(peer, .trouble)[0] != '\0')
            trouble = figure_text(peer, .trouble);
    }
    struct advice advice = {exam, finding_add(exam, FINDING_CUT_OFF, id,
                                              "%s %u is up, but is connected with no other node%s%s\n"
                                              "Undo what was changed at its last restart, or check the route and the "
                                              "firewall for its peer port. Stop no other node until it is back.",
                                              kind_of(node), id, trouble[0] != '\0' ? ": " : "", trouble)};
    remedy_same_tls(advice, node, other);
    if (!figure_holds(node, .gateway))
        remedy_replace(advice, id, "If it cannot be reconnected");
}

static bool may_be_distance(const struct link_fault *fault)
{
    return fault->round_trip_us > 0 && fault->round_trip_us <= DISTANCE_MS_MAX * 1000;
}

/* Twice the timeout that these round trips need, so that the finding does not return with the next slower one. */
static void remedy_longer_timeouts(struct advice advice, double round_trip_us)
{
    double needed_ms = ceil(2 * ROUND_TRIPS_A_TIMEOUT * round_trip_us / 1000);
    remedy_begin(advice, "If the distance is the reason, give all nodes longer timeouts");
    FOR_EACH (node, advice.exam->nodes) {
        if (!survey_answered(node))
            continue;
        double election_ms = fmax(needed_ms, figure(node, .settings.election_timeout_us) / 1000);
        double request_ms = fmax(4 * election_ms, figure(node, .settings.request_timeout_us) / 1000);
        step_restart(advice, node,
                     SETTINGS("election-timeout", phrase_of("%.0fms", election_ms).text, "request-timeout",
                              phrase_of("%.0fms", request_ms).text));
        step_lockstep(advice, "status --wait 10m");
    }
}

static void add_gray(const struct exam *exam, const json_t *node, uint32_t id, const struct link_fault *fault)
{
    struct advice advice = {exam, finding_add(exam, FINDING_GRAY_PEER, id,
                                              "%s %u is up, but no other node reaches it well: %s\n"
                                              "Look for loss on its network (ping, ip -s link), and for a stopped "
                                              "process, a hanging disk, swapping or CPU limits.",
                                              kind_of(node), id, fault->text)};
    if (may_be_distance(fault)) {
        remedy_longer_timeouts(advice, fault->round_trip_us);
    } else {
        remedy_begin(advice, "If its process hangs");
        step_kill(advice, node);
        step_start(advice, id, NULL);
    }
    if (!figure_holds(node, .gateway))
        remedy_replace(advice, id, "If its machine or network cannot be mended");
}

static void add_not_asked(const struct exam *exam, const json_t *node, uint32_t id)
{
    if (figure_holds(node, .portless)) {
        (void)finding_add(exam, FINDING_NOT_ASKED, id,
                          "node %u is connected to the others, but could not be examined: %s\n"
                          "If it is to be examined, let its program set options.listen.",
                          id, figure_text(node, .silent));
        return;
    }
    if (figure_holds(node, .refuses)) {
        (void)finding_add(exam, FINDING_NOT_ASKED, id,
                          "%s %u is connected to the others, but refuses the login: %s\n"
                          "See that it takes the same login as the others, and has room for another connection.",
                          kind_of(node), id, figure_text(node, .silent));
        return;
    }
    struct advice advice = {exam,
                            finding_add(exam, FINDING_NOT_ASKED, id,
                                        "%s %u is connected to the others, but could not be examined: %s\n"
                                        "See that it is reached from here (--advertise) and takes the same login.",
                                        kind_of(node), id, figure_text(node, .silent))};
    remedy_begin(advice, "If it advertises a wrong address");
    step_restart(advice, node, SETTINGS("advertise", "$ADDRESS"));
    remedy_begin(advice, "If CLIENT PAUSE holds back all its commands");
    step_redis(advice, node, "CLIENT UNPAUSE");
}

/* A removed node keeps its seat in `default` for a while after it has fallen silent. */
static bool is_gone_for_good(const struct exam *exam, uint32_t id)
{
    bool leaves = false;
    FOR_EACH (node, exam->nodes)
        leaves |= ids_have(figure_list(figure_find(figure_list(node, .groups), .group, 0), .leaving_ids), id);
    FOR_EACH (group, leaves ? exam->groups : NULL)
        if (ids_have(figure_list(group, .member_ids), id) || ids_have(figure_list(group, .planned_ids), id))
            return false;
    return leaves && !survey_answered(figure_find(exam->nodes, .node, id));
}

static void look_at_standing(const struct exam *exam, const json_t *node)
{
    uint32_t id = figure_id(node, .node);
    struct standing standing = standing_of(exam->nodes, node);
    if (figure_at(node, .foreign) != NULL || is_gone_for_good(exam, id))
        return;
    if (node_is_down(exam->nodes, id))
        add_down(exam, node, id);
    else if (node_is_cut_off(exam->nodes, node))
        add_cut_off(exam, node, id);
    else if (is_gray(node, &standing))
        add_gray(exam, node, id, &standing.fault);
    else if (!survey_answered(node))
        add_not_asked(exam, node, id);
}

/* The figures do not tell which end is at fault, so each gets the remedy. */
static void remedy_replace_end(struct advice advice, uint32_t id)
{
    remedy_replace(advice, id,
                   phrase_of("If the network of node %u proves to be at fault and cannot be mended", id).text);
}

static void look_at_link(const struct exam *exam, const json_t *node, const json_t *peer)
{
    const json_t *nodes = exam->nodes;
    uint32_t id = figure_id(node, .node), peer_id = figure_id(peer, .node);
    const json_t *other = figure_find(nodes, .node, peer_id);
    const json_t *back = figure_find(figure_list(other, .peers), .node, id);
    struct link_fault fault = link_fault(node, peer);
    bool told_by_other = peer_id < id && back != NULL && link_fault(other, back).text[0] != '\0';
    if (fault.text[0] == '\0' || told_by_other || is_blamed(nodes, node) || is_blamed(nodes, other) ||
        is_gone_for_good(exam, peer_id))
        return;
    /* The last failure to connect says nothing about a connection that exists. */
    const char *trouble = figure_holds(peer, .connected) ? "" : figure_text(peer, .trouble);
    const char *hint = figure_holds(peer, .connected) && !peer_is_heard(peer)
                           ? " If ping works, try large packets too: a wrong MTU drops only those."
                           : "";
    struct advice advice = {exam, finding_add(exam, FINDING_BAD_LINK, id,
                                              "between nodes %u and %u: %s%s%s\n"
                                              "Check the route and the firewall between them, and --peers of both. "
                                              "Either end may be at fault, so test both from a third machine.%s",
                                              id, peer_id, fault.text, trouble[0] != '\0' ? "; " : "", trouble, hint)};
    if (may_be_distance(&fault))
        remedy_longer_timeouts(advice, fault.round_trip_us);
    if (!figure_holds(peer, .connected))
        remedy_same_tls(advice, other, node);
    /* A node that only a gateway cannot reach is no reason to change the members. */
    if (figure_holds(peer, .gateway) || figure_holds(node, .gateway))
        return;
    remedy_replace_end(advice, id);
    remedy_replace_end(advice, peer_id);
}

void findings_of_network(const struct exam *exam)
{
    FOR_EACH (node, exam->nodes) {
        look_at_standing(exam, node);
        FOR_EACH (peer, figure_list(node, .peers))
            look_at_link(exam, node, peer);
    }
}
