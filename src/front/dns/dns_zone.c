/* From entries to records (dns_zone.h). */
#include "front/dns/dns_zone.h"

enum { DNS_PORT = 53, STRING_SIZE_MAX = 255, SERVERS_TTL = 5 };

const struct dns_name *dns_zone_of(const struct dns_zones *zones, const struct dns_name *name)
{
    const struct dns_name *best = NULL;
    for (const struct dns_name *zone = zones->list; zone < zones->list + zones->count; zone++)
        if ((best == NULL || zone->size > best->size) && dns_name_depth(name, zone) >= 0)
            best = zone;
    return best;
}

static struct span wire_of(const struct dns_name *name)
{
    return span_of(name->bytes, name->size);
}

/* ---- the zone's own records ---- */

/* Nobody transfers the zone, so only the serial and the last number, the TTL of denials, mean something. */
static void add_soa(struct dns_search *search, ldns_pkt_section section, const struct dns_name *zone)
{
    struct dns_name names[] = {search->zones->list[0], search->zones->list[0]};
    (void)dns_name_prepend(&names[0], span_string("node"));
    (void)dns_name_prepend(&names[1], span_string("hostmaster"));
    const uint32_t numbers[] = {search->serial, 3600, 600, 86400, search->zones->negative_ttl};
    uint8_t data[2 * DNS_NAME_SIZE_MAX + sizeof numbers], *at = data;
    for (size_t i = 0; i < 2; at += names[i++].size)
        memcpy(at, names[i].bytes, names[i].size);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++, at += 4)
        ldns_write_uint32(at, numbers[i]);
    dns_draft_add(&search->draft, section, zone, LDNS_RR_TYPE_SOA, search->zones->negative_ttl,
                  span_of(data, (size_t)(at - data)));
}

static void add_server(struct dns_search *search, ldns_pkt_section section, const struct dns_name *zone, uint32_t ttl,
                       const struct dns_entry *server)
{
    dns_draft_add(&search->draft, section, zone, LDNS_RR_TYPE_NS, ttl, wire_of(&server->target));
    if (server->address.size > 0)
        dns_draft_add_address(&search->draft, LDNS_SECTION_ADDITIONAL, &server->target, ttl, &server->address);
}

static void add_own_servers(struct dns_search *search, const struct dns_name *zone)
{
    dns_find_nodes(search, zone);
    for (uint32_t i = 0; i < search->entries.count && i < DNS_SERVERS_MAX; i++)
        add_server(search, LDNS_SECTION_ANSWER, zone, SERVERS_TTL, &search->entries.list[i]);
}

/* ---- records of entries ---- */

static bool is_reverse(const struct dns_name *name)
{
    static const struct dns_name v4 = {14, "\7in-addr\4arpa"}, v6 = {10, "\3ip6\4arpa"};
    return dns_name_depth(name, &v4) >= 0 || dns_name_depth(name, &v6) >= 0;
}

static bool names_host(const struct dns_entry *entry)
{
    return entry->address.size == 0 && entry->target.size > 0;
}

static bool gives(const struct dns_entry *entry, const struct dns_name *name, unsigned type)
{
    switch (type) {
    case LDNS_RR_TYPE_A:
        return entry->address.size == 4;
    case LDNS_RR_TYPE_AAAA:
        return entry->address.size == 16;
    case LDNS_RR_TYPE_SRV:
        return entry->target.size > 0 && entry->port != 0;
    case LDNS_RR_TYPE_TXT:
        return entry->has_text;
    case LDNS_RR_TYPE_PTR:
        return names_host(entry) && is_reverse(name);
    default:
        return false;
    }
}

static void add_service(struct dns_draft *draft, const struct dns_name *name, uint32_t ttl,
                        const struct dns_entry *entry)
{
    uint8_t data[6 + DNS_NAME_SIZE_MAX];
    ldns_write_uint16(data, entry->priority);
    ldns_write_uint16(data + 2, entry->weight);
    ldns_write_uint16(data + 4, entry->port);
    memcpy(data + 6, entry->target.bytes, entry->target.size);
    dns_draft_add(draft, LDNS_SECTION_ANSWER, name, LDNS_RR_TYPE_SRV, ttl, span_of(data, 6U + entry->target.size));
    if (entry->address.size > 0)
        dns_draft_add_address(draft, LDNS_SECTION_ADDITIONAL, &entry->target, ttl, &entry->address);
}

static void add_text(struct dns_search *search, const struct dns_name *name, uint32_t ttl,
                     const struct dns_entry *entry)
{
    struct buffer data = {.heap = search->entries.texts.heap};
    size_t at = 0;
    do {
        size_t size = entry->text_size - at < STRING_SIZE_MAX ? entry->text_size - at : STRING_SIZE_MAX;
        search->draft.failed |= !buffer_append(&data, &(uint8_t){(uint8_t)size}, 1) ||
                                (size > 0 &&
                                 !buffer_append(&data, search->entries.texts.data + entry->text_at + at, size));
        at += size;
    } while (at < entry->text_size);
    dns_draft_add(&search->draft, LDNS_SECTION_ANSWER, name, LDNS_RR_TYPE_TXT, ttl, buffer_span(&data));
    buffer_free(&data);
}

/* The records of one type have one TTL (RFC 2181, 5.2). False: there are none. */
static bool add_records(struct dns_search *search, const struct dns_name *name, unsigned type)
{
    const struct dns_entry *list = search->entries.list;
    uint32_t ttl = UINT32_MAX;
    for (uint32_t i = 0; i < search->entries.count; i++)
        if (gives(&list[i], name, type) && list[i].ttl < ttl)
            ttl = list[i].ttl;
    for (uint32_t i = 0; i < search->entries.count; i++) {
        if (!gives(&list[i], name, type))
            continue;
        if (type == LDNS_RR_TYPE_SRV)
            add_service(&search->draft, name, ttl, &list[i]);
        else if (type == LDNS_RR_TYPE_TXT)
            add_text(search, name, ttl, &list[i]);
        else if (type == LDNS_RR_TYPE_PTR)
            dns_draft_add(&search->draft, LDNS_SECTION_ANSWER, name, LDNS_RR_TYPE_PTR, ttl, wire_of(&list[i].target));
        else
            dns_draft_add_address(&search->draft, LDNS_SECTION_ANSWER, name, ttl, &list[i].address);
    }
    return ttl != UINT32_MAX;
}

/* ANY gets the records of one type (RFC 8482, 4.1). */
static bool add_answer(struct dns_search *search, const struct dns_name *name, unsigned type)
{
    static const unsigned types[] = {LDNS_RR_TYPE_A, LDNS_RR_TYPE_AAAA, LDNS_RR_TYPE_SRV, LDNS_RR_TYPE_PTR,
                                     LDNS_RR_TYPE_TXT};
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++)
        if ((type == types[i] || type == LDNS_RR_TYPE_ANY) && add_records(search, name, types[i]))
            return true;
    return false;
}

/* A name whose entries all name another host is an alias of the first. If they also have a port or a text, it is one
 * only to those who want an address, and they must not remember that. */
static bool find_alias(const struct dns_entries *entries, const struct dns_name *name, unsigned type,
                       struct dns_entry *out)
{
    bool pure = true;
    for (uint32_t i = 0; i < entries->count; i++) {
        if (!names_host(&entries->list[i]))
            return false;
        pure &= entries->list[i].port == 0 && !entries->list[i].has_text;
    }
    if (entries->count == 0 || is_reverse(name) || (!pure && type != LDNS_RR_TYPE_A && type != LDNS_RR_TYPE_AAAA))
        return false;
    *out = entries->list[0];
    out->ttl = pure ? out->ttl : 0;
    return true;
}

/* ---- delegations ---- */

/* Looks from the zone downwards. True: search->entries are the servers of `cut`. The parent answers for DS itself. */
static bool find_cut(struct dns_search *search, const struct dns_name *zone, const struct dns_question *question,
                     struct dns_name *cut)
{
    dns_entries_clear(&search->entries);
    for (int above = dns_name_depth(&question->name, zone) - 1; above >= (question->type == LDNS_RR_TYPE_DS); above--) {
        *cut = dns_name_above(&question->name, above);
        dns_entries_of_delegation(&search->keys, cut, &search->entries);
        search->draft.failed |= search->entries.failed;
        if (search->entries.count > 0)
            return true;
    }
    return false;
}

/* The servers are named in the zone that refers, since a resolver trusts no glue from outside it. */
static void delegate(struct dns_search *search, const struct dns_name *zone, const struct dns_name *cut)
{
    struct dns_delegation *delegation = &search->delegation;
    delegation->zone = *cut;
    ldns_pkt_set_aa(search->draft.packet, false);
    for (uint32_t i = 0; i < search->entries.count && i < DNS_SERVERS_MAX; i++) {
        struct dns_entry *server = &search->entries.list[i];
        if (server->address.size > 0)
            server->target = dns_name_of_address(zone, &server->address);
        if (server->target.size > 0)
            add_server(search, LDNS_SECTION_AUTHORITY, cut, search->entries.list[0].ttl, server);
        search->fleeting |= server->recursive;
        if (server->recursive && search->recursion_desired && server->address.size > 0) {
            server->address.port = server->port != 0 ? server->port : DNS_PORT;
            delegation->servers[delegation->count++] = server->address;
        }
    }
}

/* ---- the search ---- */

/* True: the name is an alias, and `question` now has its target. */
static bool answer_name(struct dns_search *search, const struct dns_name *zone, struct dns_question *question)
{
    bool apex = dns_name_equal(&question->name, zone);
    unsigned type = question->type;
    if (apex && (type == LDNS_RR_TYPE_SOA || type == LDNS_RR_TYPE_ANY)) {
        add_soa(search, LDNS_SECTION_ANSWER, zone);
        return false;
    }
    if (apex && type == LDNS_RR_TYPE_NS) {
        add_own_servers(search, zone);
        if (search->entries.count == 0)
            add_soa(search, LDNS_SECTION_AUTHORITY, zone);
        return false;
    }
    dns_find_entries(search, zone, &question->name);
    search->draft.failed |= search->entries.failed;
    if (search->entries.cut)
        search->draft.reason = "the name is over the limit of 512 entries or 4096 keys, and the rest is left out";
    struct dns_entry alias;
    if (!apex && find_alias(&search->entries, &question->name, type, &alias)) {
        dns_draft_add(&search->draft, LDNS_SECTION_ANSWER, &question->name, LDNS_RR_TYPE_CNAME, alias.ttl,
                      wire_of(&alias.target));
        question->name = alias.target;
        return type != LDNS_RR_TYPE_CNAME && type != LDNS_RR_TYPE_ANY;
    }
    if (add_answer(search, &question->name, type))
        return false;
    if (!apex && !search->entries.exists && !search->entries.cut)
        ldns_pkt_set_rcode(search->draft.packet, LDNS_RCODE_NXDOMAIN);
    add_soa(search, LDNS_SECTION_AUTHORITY, zone);
    return false;
}

/* An alias that leads out of this node's authority ends the answer, and the client's resolver goes on from there. */
const char *dns_search_run(struct dns_search *search, const struct dns_question *question)
{
    struct dns_question rest = *question;
    search->draft = dns_draft_begin(question);
    if (search->draft.failed)
        return NULL;
    ldns_pkt_set_aa(search->draft.packet, true);
    for (int aliases = 0; aliases <= DNS_ALIASES_MAX; aliases++) {
        const struct dns_name *zone = dns_zone_of(search->zones, &rest.name);
        struct dns_name cut;
        if (zone == NULL)
            return NULL;
        if (find_cut(search, zone, &rest, &cut)) {
            if (aliases == 0)
                delegate(search, zone, &cut);
            return NULL;
        }
        if (!answer_name(search, zone, &rest))
            return NULL;
    }
    return "the aliases of this name form a loop, or are over the limit of 8 in a row";
}
