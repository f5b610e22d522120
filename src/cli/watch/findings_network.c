/* Findings about how nodes reach each other (findings.h).
 *
 * A bad connection looks the same from both ends, so the blame goes by the pattern: a node all of whose connections are
 * bad is down or gray, and a bad connection between two others is a bad link. */
#include <stdio.h>

#include "cli/watch/findings.h"
#include "cli/watch/survey.h"

enum {
    ROUND_TRIPS_A_TIMEOUT = 4, /* that must fit into an election timeout */
    ROUND_TRIPS_MIN = 3,       /* the first ones wait for a node that is starting */
    SILENT_MS = 3000,          /* nodes ask each other every second */
};

bool peer_is_heard(const json_t *peer)
{
    return figure_holds(peer, "connected") &&
           !(figure_holds(peer, "round_trips.count") && figure(peer, "last_heard_ms") > SILENT_MS);
}

struct link_fault link_fault(const json_t *node, const json_t *peer)
{
    struct link_fault fault = {""};
    double usual_us = figure(peer, "round_trips.usual_us"), silent_ms = figure(peer, "last_heard_ms");
    if (!figure_holds(peer, "connected"))
        snprintf(fault.text, sizeof fault.text, "no connection");
    else if (!peer_is_heard(peer))
        snprintf(fault.text, sizeof fault.text, "connected, but silent for %s", amount_of_us(silent_ms * 1000).text);
    else if (figure_holds(peer, "flapping"))
        snprintf(fault.text, sizeof fault.text, "the connection broke three times within a minute");
    else if (figure(peer, "round_trips.count") >= ROUND_TRIPS_MIN &&
             usual_us * ROUND_TRIPS_A_TIMEOUT > figure(node, "settings.election_timeout_us"))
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
    if (!figure_holds(peer, "connected"))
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
        FOR_EACH (peer, figure_at(other, "peers"))
            if (json_array_size(nodes) == 1
                    ? !figure_holds(peer, "gateway")
                    : figure(peer, "node") == figure(node, "node") && !figure_holds(other, "gateway"))
                hear(&standing, other, peer);
    return standing;
}

/* One connection alone does not tell which end is at fault, unless that end does not answer either. */
static bool is_gray(const json_t *node, const struct standing *standing)
{
    return standing->good == 0 && standing->connected >= (survey_answered(node) ? 2u : 1u);
}

static bool is_down(const json_t *node, const struct standing *standing)
{
    return !survey_answered(node) && standing->connected == 0;
}

static bool is_blamed(const json_t *nodes, const json_t *node)
{
    struct standing standing = standing_of(nodes, node);
    return node != NULL && (is_gray(node, &standing) || is_down(node, &standing));
}

static void look_at_standing(json_t *found, const json_t *nodes, const json_t *node)
{
    uint32_t id = figure_id(node, "node");
    const char *kind = figure_holds(node, "gateway") ? "gateway" : "node";
    struct standing standing = standing_of(nodes, node);
    if (is_down(node, &standing))
        finding_add(found, FINDING_DOWN, id,
                    "%s %u is down: %s\nStart it again; its log says why it ended. If its disk is lost, start it with "
                    "an empty directory. If a member's machine is gone, see `lockstep member --help`.",
                    kind, id, figure_text(node, "silent"));
    else if (is_gray(node, &standing))
        finding_add(found, FINDING_GRAY_PEER, id,
                    "%s %u is up, but no other node reaches it well: %s\n"
                    "Look for loss on its network (ping, ip -s link), and for a stopped process, a hanging disk, "
                    "swapping or CPU limits. If it is just far away, up to 300 ms of round trip need no other options.",
                    kind, id, standing.fault.text);
    else if (!survey_answered(node))
        finding_add(found, FINDING_NOT_ASKED, id,
                    "%s %u is connected to the others, but could not be examined: %s\n"
                    "See that it is reached from here (--advertise) and takes the same login.",
                    kind, id, figure_text(node, "silent"));
}

static void look_at_link(json_t *found, const json_t *nodes, const json_t *node, const json_t *peer)
{
    uint32_t id = figure_id(node, "node"), peer_id = figure_id(peer, "node");
    const json_t *other = figure_find(nodes, "node", peer_id);
    const json_t *back = figure_find(figure_at(other, "peers"), "node", id);
    struct link_fault fault = link_fault(node, peer);
    bool told_by_other = peer_id < id && back != NULL && link_fault(other, back).text[0] != '\0';
    if (fault.text[0] == '\0' || told_by_other || is_blamed(nodes, node) || is_blamed(nodes, other))
        return;
    const char *trouble = figure_text(peer, "trouble");
    finding_add(found, FINDING_BAD_LINK, id,
                "between nodes %u and %u: %s%s%s\nCheck the route and the firewall between them, and --peers of both.",
                id, peer_id, fault.text, trouble[0] != '\0' ? "; " : "", trouble);
}

void findings_of_network(json_t *found, const json_t *nodes)
{
    FOR_EACH (node, nodes) {
        look_at_standing(found, nodes, node);
        FOR_EACH (peer, figure_at(node, "peers"))
            look_at_link(found, nodes, node, peer);
    }
}
