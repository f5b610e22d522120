/* The host follows the rosters (host_internal.h): addresses, keys, the port for nodes, and what the log is told. */
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "base/huge_pages.h"
#include "host/real/clock.h"
#include "host/real/host_internal.h"
#include "node/capabilities.h"
#include "node/node_members.h"

/* A note waits for the disk, which is not to lengthen the pause of a succession. */
static const int64_t NOTE_DELAY_NS = 50 * NS_PER_MS;

void host_describe(void *context, struct seat *seat)
{
    const struct real_host *host = context;
    const char *address = members_address(&host->members, seat->node);
    if (address[0] == '\0' && seat->node == host->options.id)
        address = host->peer_address;
    if (strlen(address) < sizeof seat->address) /* else that node has to dial */
        strcpy(seat->address, address);
    if (host->keys != NULL)
        (void)proof_sodium_key(host->keys, seat->node, seat->key);
}

bool host_gateway(void *context, uint32_t place, struct seat *out)
{
    struct real_host *host = context;
    if (place >= host->client_count)
        return false;
    *out = (struct seat){.node = host->client_ids[place]};
    host_describe(host, out);
    return true;
}

bool host_expect_nodes(void *context, const char *local, char *why, size_t why_size)
{
    struct real_host *host = context;
    if (host->peer_listen[0] == '\0' && (host_choose_peer_listen(host, why, why_size) != OK ||
                                         transport_listen(host->transport, host->peer_listen, why, why_size) != OK)) {
        host->peer_listen[0] = '\0';
        return false;
    }
    members_address_narrow(host->peer_address, sizeof host->peer_address, local);
    return true;
}

static void follow_first(struct real_host *host, const struct roster *roster)
{
    char why[512];
    uint8_t former[PROOF_KEY_SIZE];
    uint32_t nodes[ROSTER_NODES_MAX];
    /* Who has lost its disk has another key than its file here, which the door would keep. */
    for (uint32_t i = 0; i < roster->seat_count && host->keys != NULL; i++)
        if (seat_has_key(&roster->seats[i]) && roster->seats[i].node != host->options.id &&
            proof_sodium_key(host->keys, roster->seats[i].node, former))
            proof_sodium_set(host->keys, roster->seats[i].node, roster->seats[i].key);
    if (!node_can(host->node)->join_cluster && host->note_members_ns == 0)
        host->note_members_ns = clock_monotone_ns() + NOTE_DELAY_NS;
    if (node_can(host->node)->join_cluster && node_cluster_nodes(host->node, nodes) > 1 &&
        !host_expect_nodes(host, "", why, sizeof why))
        report(&host->report, REPORT_WARNING, "node %u cannot open its port for other nodes, so it dials them: %s",
               host->options.id, why);
}

/* A new core touches a few bytes in each of many megabytes, and clients would wait until a huge page is cleared for
 * each. So there are none from a plan until shortly after it; the kernel gathers the small ones later. */
static void choose_pages(struct real_host *host)
{
    bool were_small = host->small_pages_ns != 0;
    if (host->rosters.planned)
        host->small_pages_ns = clock_monotone_ns() + NS_PER_S;
    else if (were_small && clock_monotone_ns() > host->small_pages_ns)
        host->small_pages_ns = 0;
    if (were_small != (host->small_pages_ns != 0))
        huge_pages_advise(host->node_heap, heap_size(host->node_heap), were_small);
}

/* ---- the log ---- */

static void tell_members(struct real_host *host, const struct group_spec *spec, const struct roster *roster)
{
    uint32_t members[ROSTER_MEMBERS_MAX], count = roster_list(roster, SEAT_MEMBER, members);
    char list[ROSTER_MEMBERS_MAX * 12];
    members_print(members, count, list, sizeof list);
    report_event(&host->report, groups_log_count(&host->groups_log, NEWS_MEMBERS, spec->group, clock_monotone_ns()),
                 REPORT_FIELDS({"event", .text = "members"}, {"group", .text = spec->name}, {"members", .text = list}),
                 "group %s has the members %s and k = %u, from index %llu on", spec->name, list, roster->k,
                 (unsigned long long)roster->index);
}

/* A restored roster has no addresses. */
static void tell_unknown_addresses(struct real_host *host, const struct roster *roster)
{
    for (const struct seat *seat = roster->seats; seat < roster->seats + roster->seat_count; seat++)
        if (seat->node != host->options.id && seat->address[0] == '\0' &&
            members_address(&host->members, seat->node)[0] == '\0')
            report(&host->report, REPORT_WARNING, "node %u has no address of node %u; list all nodes in --peers",
                   host->options.id, seat->node);
}

static void tell_seat(struct real_host *host, const struct group_spec *spec, uint32_t flags)
{
    uint32_t id = host->options.id;
    if ((flags & SEAT_LEAVES) != 0)
        report(&host->report, groups_log_count(&host->groups_log, NEWS_LEAVING, spec->group, clock_monotone_ns()),
               "node %u leaves group %s once its present clients have gone", id, spec->name);
    else if (flags == 0 && spec->group == 0)
        report(&host->report, REPORT_NOTICE,
               "node %u is admitted, and has no vote yet. Next: `lockstep member add %u -a %s`, or `lockstep member "
               "replace OLD %u -a %s`",
               id, id, host->client_address, id, host->client_address);
}

static bool has_place(struct roster_told told)
{
    return told.seated || told.flags == SEAT_FOLLOWS;
}

static void tell_unused_replica_option(struct real_host *host)
{
    uint32_t id = host->options.id;
    if (host->options.replica && node_replica(host->node, id) == NULL)
        report(&host->report, REPORT_WARNING,
               "node %u is not a replica: --replica takes effect only when a node joins. Leave the option out, or run "
               "`lockstep member remove %u` and join again with an empty --data",
               id, id);
}

static struct roster_told tell(struct real_host *host, const struct group_spec *spec, const struct roster *roster,
                               struct roster_told before)
{
    int place = roster_place(roster, host->options.id);
    struct roster_told now = {.group = spec->group,
                              .instance = roster->instance,
                              .flags = place >= 0 ? roster->seats[place].flags : 0,
                              .seated = place >= 0,
                              .planned = roster_list(roster, SEAT_PLANNED, NULL) > 0,
                              .version = roster->version};
    if (!now.seated && spec->group == 0 && node_follows(host->node, host->options.id)) {
        now.flags = SEAT_FOLLOWS;
        if (before.flags != SEAT_FOLLOWS && node_is_replica(host->node, host->options.id))
            report(&host->report, REPORT_NOTICE, "node %u is a replica, and has no vote", host->options.id);
        else if (before.flags != SEAT_FOLLOWS)
            report(&host->report, REPORT_NOTICE, "node %u is a learner of group default, and has no vote there",
                   host->options.id);
    }
    if (now.instance != before.instance)
        tell_members(host, spec, roster);
    if (now.seated && (!before.seated || now.flags != before.flags))
        tell_seat(host, spec, now.flags);
    if (spec->group == 0 && has_place(now) && !has_place(before))
        tell_unused_replica_option(host);
    return now;
}

/* Groups ascend, so `*at` only moves on. */
static struct roster_told told_of(const struct rosters_followed *rosters, uint32_t group, uint32_t *at)
{
    while (*at < rosters->count && rosters->told[*at].group < group)
        ++*at;
    return *at < rosters->count && rosters->told[*at].group == group ? rosters->told[*at]
                                                                     : (struct roster_told){.group = group};
}

static struct roster_told follow(struct real_host *host, struct roster_told before)
{
    struct roster roster;
    if ((before.group != 0 && before.version == node_roster_version(host->node, before.group)) ||
        !node_roster(host->node, before.group, &roster))
        return before;
    if (before.group == 0)
        follow_first(host, &roster);
    if (before.group == 0 && !host->rosters.known && !host->joins)
        tell_unknown_addresses(host, &roster);
    return tell(host, node_spec(host->node, before.group), &roster, before);
}

void host_follow_rosters(struct real_host *host)
{
    if (host->note_members_ns != 0 && (host->stopping != STOP_NONE || clock_monotone_ns() >= host->note_members_ns))
        host_note_members(host);
    choose_pages(host);
    if (host->rosters.known && host->rosters.changes == node_roster_changes(host->node))
        return;
    struct rosters_followed now = {.known = true, .changes = node_roster_changes(host->node)};
    uint32_t group, at = 0;
    for (uint32_t place = 0; place <= DIRECTORY_GROUPS_MAX && node_group_number(host->node, place, &group); place++) {
        now.told[now.count] = follow(host, told_of(&host->rosters, group, &at));
        now.planned |= now.told[now.count++].planned;
    }
    host->rosters = now;
}
