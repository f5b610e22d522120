/* Which entries a name has (dns_zone.h). Beside the names of keys there are these:
 *
 *     TAG.NAME.service.ZONE     the entries of NAME.service.ZONE that have the tag; there may be several tags
 *     _NAME._tcp.service.ZONE   all of them, as RFC 2782 names a service; also _udp
 *     HEX.addr.ZONE             that address
 *
 * and in the first zone:
 *
 *     node.ZONE, ID.node.ZONE          the nodes that are up, and one node
 *     leader.ZONE, GROUP.leader.ZONE   the leader of `default`, and of any group */
#include <strings.h>

#include "access/route.h"
#include "base/hex.h"
#include "base/number.h"
#include "front/dns/dns_zone.h"
#include "node/node_leadership.h"
#include "node/node_members.h"
#include "node/node_ports.h"
#include "node/node_topics.h"

static bool is(struct span label, const char *word)
{
    return span_equal(label, span_string(word));
}

/* ---- addresses ---- */

struct dns_name dns_name_of_address(const struct dns_name *zone, const struct ip_address *address)
{
    char label[2 * sizeof address->bytes];
    hex_write(label, span_of(address->bytes, address->size));
    struct dns_name name = *zone;
    (void)dns_name_prepend(&name, span_string("addr"));
    (void)dns_name_prepend(&name, span_of(label, 2U * address->size));
    return name;
}

static void find_address(struct dns_search *search, const struct dns_name *name)
{
    struct span label = dns_name_label(name, 0);
    struct dns_entry entry = {.address.size = (uint8_t)(label.size / 2), .target = *name, .ttl = DNS_TTL_MAX};
    if (label.size != 8 && label.size != 32)
        return;
    for (size_t i = 0; i < entry.address.size; i++) {
        int byte = hex_byte(label.data + 2 * i);
        if (byte < 0)
            return;
        entry.address.bytes[i] = (uint8_t)byte;
    }
    dns_entries_add(&search->entries, &entry);
}

/* ---- nodes ---- */

/* Reads HOST:PORT. False: it names no particular host. */
static bool read_host(struct span text, struct dns_entry *out)
{
    static const uint8_t any[sizeof out->address.bytes];
    size_t colon = text.size;
    int64_t port;
    while (colon > 0 && text.data[colon - 1] != ':')
        colon--;
    if (colon < 2 || !number_parse_i64(span_of(text.data + colon, text.size - colon), &port))
        return false;
    out->port = (uint16_t)port;
    struct span host = text.data[0] == '[' && colon > 3 ? span_of(text.data + 1, colon - 3)
                                                        : span_of(text.data, colon - 1);
    if (dns_address_read(host, &out->address))
        return memcmp(out->address.bytes, any, sizeof any) != 0;
    return dns_name_read(host, &out->target);
}

static struct span client_address(const struct node *node, uint32_t id)
{
    struct node_peer_status peer;
    if (id == node_id(node))
        return node_client_address(node);
    for (uint32_t place = 0; node_peer_status(node, place, &peer); place++)
        if (peer.node == id)
            return peer.client_address;
    return (struct span){0};
}

/* A node is where it serves clients. If that is on all its addresses, it is where the other nodes reach it. */
static void add_node(struct dns_search *search, uint32_t id, bool only_up)
{
    const struct node *node = search->keys.access->node;
    struct cluster_node known;
    if (!node_cluster_node(node, id, &known) || (only_up && !known.up && id != node_id(node)))
        return;
    search->entries.exists = true;
    struct dns_entry entry = {.priority = 10, .weight = 100};
    if (!read_host(client_address(node, id), &entry)) {
        uint16_t port = entry.port;
        if (!read_host(span_string(known.seat.address), &entry))
            return;
        entry.port = port;
    }
    if (entry.address.size > 0) {
        char label[NUMBER_INTEGER_SIZE_MAX];
        entry.target = search->zones->list[0];
        (void)dns_name_prepend(&entry.target, span_string("node"));
        (void)dns_name_prepend(&entry.target, span_of(label, number_print_u64(label, id)));
    }
    dns_entries_add(&search->entries, &entry);
}

/* A node that has the zone but no copy of the keys can only answer SERVFAIL. */
static bool is_server(const struct dns_keys *keys, uint32_t id, const struct dns_name *zone)
{
    struct node *node = keys->access->node;
    const struct directory_group *group = directory_find_number(node_directory(node), keys->group);
    return id == node_id(node) || (node_peer_has_subject(node, id, "dns", span_of(zone->bytes, zone->size)) &&
                                   (group == NULL || route_has_copy(keys->access, group, id)));
}

void dns_find_nodes(struct dns_search *search, const struct dns_name *zone)
{
    struct node *node = search->keys.access->node;
    uint32_t ids[ROSTER_NODES_MAX], count = node_cluster_nodes(node, ids);
    dns_entries_clear(&search->entries);
    search->fleeting = true;
    for (uint32_t i = 0; i < count; i++)
        if (zone == NULL || is_server(&search->keys, ids[i], zone))
            add_node(search, ids[i], true);
}

static void find_node(struct dns_search *search, struct span label)
{
    int64_t id;
    if (number_parse_i64(label, &id) && id > 0 && id <= UINT32_MAX)
        add_node(search, (uint32_t)id, false);
}

/* A label has lost its case. Of groups that differ only in that, it names the one in lower case, or else the oldest. */
static const struct directory_group *group_of_label(const struct directory *directory, struct span label)
{
    const struct directory_group *group = directory_find(directory, label);
    for (uint32_t i = 0; group == NULL && i < directory->count && !is(label, "default"); i++) {
        const char *name = directory->groups[i].name;
        if (strlen(name) == label.size && strncasecmp(name, (const char *)label.data, label.size) == 0)
            group = &directory->groups[i];
    }
    return group;
}

/* While no leader is known, the name exists and has no records. */
static void find_leader(struct dns_search *search, struct span group_name)
{
    const struct node *node = search->keys.access->node;
    const struct directory_group *group = group_of_label(node_directory(node), group_name);
    struct node_leadership leadership;
    search->entries.exists = group != NULL || is(group_name, "default");
    if (!search->entries.exists)
        return;
    uint32_t number = group != NULL ? group->number : 0;
    struct view_now view;
    if (node_leadership(node, number, &leadership))
        add_node(search, leadership.leader, false);
    else if (number == 0 && node_view_now(node, 0, &view)) /* it follows `default`, and is no member */
        add_node(search, view.orderer, true);
}

/* False: the name is not one of those that the node makes itself. */
static bool find_own(struct dns_search *search, const struct dns_name *name, int depth)
{
    struct span top = dns_name_label(name, depth - 1), first = dns_name_label(name, 0);
    if (!is(top, "node") && !is(top, "leader") && !is(top, "addr"))
        return false;
    search->fleeting = true;
    if (depth > 2)
        return true;
    if (is(top, "leader"))
        find_leader(search, depth == 1 ? span_string("default") : first);
    else if (is(top, "node") && depth == 1)
        dns_find_nodes(search, NULL);
    else if (is(top, "node"))
        find_node(search, first);
    else if (depth == 2)
        find_address(search, name);
    search->entries.exists |= depth == 1 || search->entries.count > 0;
    return true;
}

/* ---- services ---- */

/* For a name below service.ZONE that has no key. */
static void find_service(struct dns_search *search, const struct dns_name *name, int depth)
{
    struct span below = dns_name_label(name, depth - 2), first = dns_name_label(name, 0);
    struct dns_name service = dns_name_above(name, depth - 1), tags = {.size = 1};
    bool by_protocol = is(below, "_tcp") || is(below, "_udp");
    if (by_protocol && depth == 2) {
        dns_entries_of_name(&search->keys, &service, NULL, &search->entries);
        search->entries.count = 0;
    } else if (by_protocol) {
        if (depth == 3 && first.data[0] == '_' && dns_name_prepend(&service, span_of(first.data + 1, first.size - 1)))
            dns_entries_of_name(&search->keys, &service, NULL, &search->entries);
    } else if (depth > 2) {
        (void)dns_name_prepend(&service, below);
        for (int i = 0; i < depth - 2; i++)
            (void)dns_name_prepend(&tags, dns_name_label(name, i));
        dns_entries_of_name(&search->keys, &service, &tags, &search->entries);
        search->entries.exists = search->entries.count > 0;
    }
}

/* A zone that lies inside another makes the names between the two exist. */
static bool is_above_a_zone(const struct dns_zones *zones, const struct dns_name *name)
{
    for (uint32_t i = 0; i < zones->count; i++)
        if (dns_name_depth(&zones->list[i], name) > 0)
            return true;
    return false;
}

void dns_find_entries(struct dns_search *search, const struct dns_name *zone, const struct dns_name *name)
{
    int depth = dns_name_depth(name, zone);
    dns_entries_clear(&search->entries);
    if (depth == 0 || zone != &search->zones->list[0] || !find_own(search, name, depth))
        dns_entries_of_name(&search->keys, name, NULL, &search->entries);
    if (!search->entries.exists && depth > 1 && is(dns_name_label(name, depth - 1), "service"))
        find_service(search, name, depth);
    if (!search->entries.exists && depth > 0 && is(dns_name_label(name, depth - 1), "addr"))
        (void)find_own(search, name, depth); /* in the other zones, keys come first */
    search->entries.exists |= is_above_a_zone(search->zones, name);
}
