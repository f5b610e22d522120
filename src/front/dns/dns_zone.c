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

/* ---- entries that name another host ---- */

/* A name whose entries do nothing but name other hosts is an alias of each in turn. */
static bool is_alias(const struct dns_entries *entries, const struct dns_name *name)
{
    for (uint32_t i = 0; i < entries->count; i++)
        if (!names_host(&entries->list[i]) || entries->list[i].port != 0 || entries->list[i].has_text)
            return false;
    return entries->count > 0 && !is_reverse(name);
}

static struct dns_entry take_turn(struct dns_search *search)
{
    search->fleeting |= search->entries.count > 1;
    return search->entries.list[search->turn % search->entries.count];
}

/* Adds the addresses of the entry's host to `out`. False: they are outside this node's authority. */
static bool add_addresses_of_host(struct dns_search *search, struct dns_entry entry, struct dns_entries *out)
{
    for (int aliases = 0; aliases <= DNS_ALIASES_MAX; aliases++) {
        const struct dns_name *zone = dns_zone_of(search->zones, &entry.target);
        struct dns_name cut;
        if (zone == NULL || find_cut(search, zone, &(struct dns_question){entry.target, LDNS_RR_TYPE_A}, &cut))
            return false;
        dns_find_entries(search, zone, &entry.target);
        out->failed |= search->entries.failed;
        if (!is_alias(&search->entries, &entry.target))
            break;
        struct dns_entry next = take_turn(search);
        entry.target = next.target;
        entry.ttl = next.ttl < entry.ttl ? next.ttl : entry.ttl;
    }
    for (uint32_t i = 0; i < search->entries.count; i++) {
        const struct dns_entry *found = &search->entries.list[i];
        if (found->address.size > 0)
            dns_entries_add(out, &(struct dns_entry){.address = found->address,
                                                     .ttl = found->ttl < entry.ttl ? found->ttl : entry.ttl});
    }
    return true;
}

/* A name with other records can be no alias (RFC 2181, 10.1), so its entries give way to the addresses of the hosts
 * that they name. False: all those are outside this node's authority, and the entries stay. */
static bool replace_hosts_by_addresses(struct dns_search *search)
{
    struct dns_entries own = search->entries,
                       found = {
                           .texts.heap = own.texts.heap, .exists = own.exists, .cut = own.cut, .failed = own.failed};
    uint32_t outside = 0;
    search->entries = (struct dns_entries){.texts.heap = own.texts.heap};
    for (const struct dns_entry *entry = own.list; entry != own.list + own.count; entry++) {
        if (!names_host(entry))
            dns_entries_add(&found, entry);
        else if (search->entries.visited >= DNS_KEYS_VISITED_MAX)
            found.cut = true;
        else
            outside += !add_addresses_of_host(search, *entry, &found);
    }
    dns_entries_free(&search->entries);
    search->entries = outside < own.count ? found : own;
    dns_entries_free(outside < own.count ? &own : &found);
    return outside < own.count;
}

/* Only an alias can lead to an address outside. So a name that has no other address is one to those who want an
 * address, and they must not remember that. Nobody wants that of a name such as _pg._tcp. */
static bool find_alias(struct dns_search *search, const struct dns_question *question, struct dns_entry *out)
{
    bool is_pure = is_alias(&search->entries, &question->name);
    bool wants_address = question->type == LDNS_RR_TYPE_A || question->type == LDNS_RR_TYPE_AAAA;
    if (!is_pure && (!wants_address || is_reverse(&question->name) || search->entries.count == 0 ||
                     replace_hosts_by_addresses(search) || question->name.bytes[1] == '_'))
        return false;
    *out = take_turn(search);
    out->ttl = is_pure ? out->ttl : 0;
    return true;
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
    struct dns_entry alias;
    bool has_alias = !apex && find_alias(search, question, &alias);
    search->draft.failed |= search->entries.failed;
    if (search->entries.cut)
        search->draft.reason = "the name is over the limit of 512 entries or 4096 keys, and the rest is left out";
    if (has_alias) {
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
