/* Recursion for delegated zones (dns_resolver.h). */
#include "front/dns/dns_resolver.h"

#include "base/hash.h"
#include "base/time.h"

enum { SOA_FIELDS = 7, SRV_FIELDS = 4 };
/* This bounds the work on a reply. It has room for 512 services and their addresses. */
enum { REPLY_RECORDS_MAX = 1100 };
static const char NO_TCP[] = "the servers of the delegated zone truncate their answer, and give none over TCP";
static const char LATE[] = "the servers of the delegated zone have not answered in time";

struct dns_resolution {
    struct dns_question question;
    uint64_t stamp;                   /* of the delegation in the keys */
    struct dns_delegation delegation; /* that one, or the last referral */
    uint32_t server, tries, referrals;
    uint16_t id;
    int64_t asked_ns;
    bool by_tcp;
    struct buffer received; /* over TCP, so far */
    struct dns_waiter *waiters;
};

void dns_resolver_init(struct dns_resolver *resolver, struct heap *heap, const uint64_t secret[2],
                       dns_resolved *resolved)
{
    *resolver = (struct dns_resolver){
        .cache = {.heap = heap, .secret = {secret[0], secret[1]}}, .resolved = resolved, .message.heap = heap};
}

static uint64_t draw(struct dns_resolver *resolver)
{
    resolver->draws++;
    return hash_keyed(resolver->cache.secret, &resolver->draws, sizeof resolver->draws);
}

/* It is counted from the question and rounded up, so no cache behind this one keeps a record for too long. */
static uint32_t age_s(int64_t since_ns, int64_t now_ns)
{
    return (uint32_t)((now_ns - since_ns + NS_PER_S - 1) / NS_PER_S);
}

/* ---- asking ---- */

static void mark_due(struct dns_resolver *resolver, uint32_t place)
{
    resolver->due_count += !resolver->due[place];
    resolver->due[place] = true;
}

static void end(struct dns_resolver *resolver, uint32_t place, struct dns_response *response, const char *why,
                int64_t now_ns)
{
    struct dns_resolution *resolution = resolver->open[place];
    for (struct dns_waiter *waiter = resolution->waiters, *next; waiter != NULL; waiter = next) {
        next = waiter->next;
        resolver->waiter_count--;
        resolver->resolved(waiter, response, age_s(resolution->asked_ns, now_ns), why);
    }
    buffer_free(&resolution->received);
    heap_free(resolver->cache.heap, resolution);
    resolver->open[place] = NULL;
    resolver->open_count--;
    mark_due(resolver, place);
}

static void keep_failure(struct dns_resolver *resolver, const struct dns_resolution *resolution, const char *why,
                         int64_t now_ns)
{
    struct dns_draft draft = dns_draft_begin(&resolution->question);
    draft.reason = why;
    if (!draft.failed)
        ldns_pkt_set_rcode(draft.packet, LDNS_RCODE_SERVFAIL);
    struct dns_response *response = dns_response_make(resolver->cache.heap, &draft, &why);
    if (response != NULL)
        dns_cache_keep(&resolver->cache, &resolution->question,
                       (struct dns_cached){response, resolution->stamp, now_ns, now_ns + DNS_FAILURE_S * NS_PER_S});
}

static void ask_server(struct dns_resolver *resolver, uint32_t place, bool by_tcp, int64_t now_ns)
{
    struct dns_resolution *resolution = resolver->open[place];
    resolution->id = (uint16_t)draw(resolver);
    resolution->asked_ns = now_ns;
    resolution->by_tcp = by_tcp;
    buffer_clear(&resolution->received);
    mark_due(resolver, place);
}

/* Asks the next server, or gives up for that reason. */
static void try_next(struct dns_resolver *resolver, uint32_t place, const char *why, int64_t now_ns)
{
    struct dns_resolution *resolution = resolver->open[place];
    if (resolution->tries >= DNS_TRIES_MAX && resolution->tries >= resolution->delegation.count) {
        keep_failure(resolver, resolution, why, now_ns);
        end(resolver, place, NULL, why, now_ns);
        return;
    }
    resolution->tries++;
    resolution->server = (resolution->server + 1) % resolution->delegation.count;
    ask_server(resolver, place, false, now_ns);
}

bool dns_resolver_next_inquiry(struct dns_resolver *resolver, struct inquiry *out)
{
    if (resolver->due_count == 0)
        return false;
    uint32_t place = 0;
    while (!resolver->due[place])
        place++;
    resolver->due[place] = false;
    resolver->due_count--;
    const struct dns_resolution *resolution = resolver->open[place];
    *out = (struct inquiry){.place = place};
    buffer_clear(&resolver->message);
    if (resolution != NULL && buffer_grow(&resolver->message, DNS_SIZE_SIZE) != NULL &&
        dns_query_write(&resolution->question, resolution->id, &resolver->message)) {
        ldns_write_uint16(resolver->message.data, (uint16_t)(resolver->message.size - DNS_SIZE_SIZE));
        out->to = resolution->delegation.servers[resolution->server];
        out->stream = resolution->by_tcp;
        out->bytes = buffer_span(&resolver->message);
        if (!out->stream)
            (void)span_take(&out->bytes, DNS_SIZE_SIZE);
    }
    return true;
}

static uint64_t stamp_of(const struct dns_resolver *resolver, const struct dns_delegation *delegation)
{
    uint64_t stamp = delegation->zone.size;
    for (uint32_t i = 0; i < delegation->count; i++) {
        const struct ip_address *server = &delegation->servers[i];
        stamp = hash_mix(stamp, hash_keyed(resolver->cache.secret, server->bytes, server->size) + server->port);
    }
    return stamp;
}

/* The resolution that is open for that question, or a new one. NULL: there is no room. */
static struct dns_resolution *resolution_for(struct dns_resolver *resolver, const struct dns_question *question,
                                             const struct dns_delegation *delegation, uint64_t stamp, int64_t now_ns)
{
    uint32_t place = FRONT_INQUIRIES_MAX;
    for (uint32_t i = FRONT_INQUIRIES_MAX; i-- > 0;) {
        struct dns_resolution *open = resolver->open[i];
        if (open == NULL)
            place = i;
        else if (open->stamp == stamp && open->question.type == question->type &&
                 dns_name_equal(&open->question.name, &question->name))
            return open;
    }
    struct dns_resolution *fresh = place < FRONT_INQUIRIES_MAX ? heap_alloc(resolver->cache.heap, sizeof *fresh) : NULL;
    if (fresh == NULL)
        return NULL;
    *fresh = (struct dns_resolution){
        .question = *question, .stamp = stamp, .delegation = *delegation, .server = (uint16_t)draw(resolver)};
    buffer_init(&fresh->received, resolver->cache.heap);
    resolver->open[place] = fresh;
    resolver->open_count++;
    try_next(resolver, place, NULL, now_ns);
    return fresh;
}

void dns_resolve(struct dns_resolver *resolver, const struct dns_question *question,
                 const struct dns_delegation *delegation, struct dns_waiter *waiter, int64_t now_ns)
{
    uint64_t stamp = stamp_of(resolver, delegation);
    const struct dns_cached *cached = dns_cache_find(&resolver->cache, question, stamp, now_ns);
    if (cached != NULL) {
        resolver->resolved(waiter, cached->response, age_s(cached->since_ns, now_ns), NULL);
        return;
    }
    struct dns_resolution *resolution = resolver->waiter_count < DNS_WAITERS_MAX
                                            ? resolution_for(resolver, question, delegation, stamp, now_ns)
                                            : NULL;
    if (resolution == NULL) {
        resolver->resolved(waiter, NULL, 0,
                           "this node is at its limit of 128 open questions to other servers, or of 1024 queries "
                           "that wait for them; try again");
        return;
    }
    waiter->next = resolution->waiters;
    resolution->waiters = waiter;
    resolver->waiter_count++;
}

/* ---- replies ---- */

static struct dns_name name_of(const ldns_rdf *rdf)
{
    if (rdf == NULL || ldns_rdf_get_type(rdf) != LDNS_RDF_TYPE_DNAME || ldns_rdf_size(rdf) > DNS_NAME_SIZE_MAX)
        return (struct dns_name){0};
    return dns_name_of_wire(span_of(ldns_rdf_data(rdf), ldns_rdf_size(rdf)));
}

static bool is_name(const ldns_rdf *rdf, const struct dns_name *name)
{
    return rdf != NULL && ldns_rdf_get_type(rdf) == LDNS_RDF_TYPE_DNAME &&
           dns_name_is_wire(name, span_of(ldns_rdf_data(rdf), ldns_rdf_size(rdf)));
}

/* Has the record that type, all its fields, and that owner unless this is NULL? */
static bool is_record(const ldns_rr *record, const struct dns_name *owner, unsigned type)
{
    ldns_rr_type its_type = ldns_rr_get_type(record);
    return (its_type == type || type == LDNS_RR_TYPE_ANY) && ldns_rr_get_class(record) == LDNS_RR_CLASS_IN &&
           its_type != LDNS_RR_TYPE_OPT && (owner == NULL || is_name(ldns_rr_owner(record), owner)) &&
           ldns_rr_rd_count(record) >= ldns_rr_descriptor_minimum(ldns_rr_descript((uint16_t)its_type));
}

/* A TTL with its highest bit set means 0 (RFC 2181, 8). */
static uint32_t lesser_ttl(uint32_t bound, uint32_t ttl)
{
    return ttl > INT32_MAX ? 0 : ttl < bound ? ttl : bound;
}

/* What is taken from a reply. */
struct harvest {
    const struct dns_name *zone;
    struct dns_draft draft;
    uint32_t ttl; /* the least of all records */
};

/* Copies the records of one name and type, if the name is in the zone. Returns the first, or NULL. */
static const ldns_rr *take(struct harvest *harvest, ldns_pkt_section section, const ldns_rr_list *list,
                           const struct dns_name *owner, unsigned type)
{
    const ldns_rr *first = NULL;
    uint32_t ttl = DNS_TTL_MAX;
    size_t count = dns_name_depth(owner, harvest->zone) >= 0 ? ldns_rr_list_rr_count(list) : 0;
    for (size_t i = 0; i < count; i++)
        if (is_record(ldns_rr_list_rr(list, i), owner, type))
            ttl = lesser_ttl(ttl, ldns_rr_ttl(ldns_rr_list_rr(list, i)));
    for (size_t i = 0; i < count; i++) {
        const ldns_rr *record = ldns_rr_list_rr(list, i);
        if (!is_record(record, owner, type))
            continue;
        dns_draft_add_copy(&harvest->draft, section, record, ttl);
        harvest->ttl = lesser_ttl(harvest->ttl, ttl);
        first = first != NULL ? first : record;
    }
    return first;
}

struct target {
    ldns_rbnode_t node; /* its key is the name */
    struct dns_name name;
    ldns_rr_list *records; /* the additional ones with that owner, borrowed; NULL: an earlier service has the name */
};

static int compare_names(const void *one, const void *other)
{
    const struct dns_name *a = one, *b = other;
    return span_compare(span_of(a->bytes, a->size), span_of(b->bytes, b->size));
}

/* Fills in one target for each service. False: there is no memory. */
static bool find_targets(const ldns_rr_list *services, const ldns_rr_list *more, struct target *out)
{
    ldns_rbtree_t tree;
    ldns_rbtree_init(&tree, compare_names);
    for (size_t i = 0; i < ldns_rr_list_rr_count(services); i++) {
        out[i].name = name_of(ldns_rr_rdf(ldns_rr_list_rr(services, i), SRV_FIELDS - 1));
        out[i].node.key = &out[i].name;
        if (ldns_rbtree_insert(&tree, &out[i].node) != NULL && (out[i].records = ldns_rr_list_new()) == NULL)
            return false;
    }
    for (size_t i = 0; i < ldns_rr_list_rr_count(more); i++) {
        struct dns_name owner = name_of(ldns_rr_owner(ldns_rr_list_rr(more, i)));
        struct target *target = (struct target *)ldns_rbtree_search(&tree, &owner);
        if (target != NULL && !ldns_rr_list_push_rr(target->records, ldns_rr_list_rr(more, i)))
            return false;
    }
    return true;
}

static void take_targets(struct harvest *harvest, const ldns_pkt *reply)
{
    const ldns_rr_list *services = ldns_pkt_answer(harvest->draft.packet);
    size_t count = ldns_rr_list_rr_count(services);
    if (count == 0)
        return;
    struct target *targets = calloc(count, sizeof *targets);
    harvest->draft.failed |= targets == NULL || !find_targets(services, ldns_pkt_additional(reply), targets);
    for (size_t i = 0; targets != NULL && i < count; i++) {
        if (targets[i].records == NULL)
            continue;
        (void)take(harvest, LDNS_SECTION_ADDITIONAL, targets[i].records, &targets[i].name, LDNS_RR_TYPE_A);
        (void)take(harvest, LDNS_SECTION_ADDITIONAL, targets[i].records, &targets[i].name, LDNS_RR_TYPE_AAAA);
        ldns_rr_list_free(targets[i].records);
    }
    free(targets);
}

/* NXDOMAIN may name the zone's servers in place of its SOA (RFC 2308, 2.1). With NOERROR that would be a referral. */
static bool is_bare_denial(const ldns_pkt *reply)
{
    const ldns_rr_list *authority = ldns_pkt_authority(reply);
    for (size_t i = 0; i < ldns_rr_list_rr_count(authority); i++)
        if (ldns_pkt_get_rcode(reply) != LDNS_RCODE_NXDOMAIN ||
            ldns_rr_get_type(ldns_rr_list_rr(authority, i)) != LDNS_RR_TYPE_NS)
            return false;
    return ldns_pkt_ancount(reply) == 0;
}

/* The SOA says for how long a denial holds, and one without it is not cached (RFC 2308, 5). False: it is no denial of
 * that name. */
static bool take_denial(struct harvest *harvest, const ldns_pkt *reply, const struct dns_name *name)
{
    if (is_bare_denial(reply)) {
        harvest->ttl = 0;
        ldns_pkt_set_rcode(harvest->draft.packet, (uint8_t)ldns_pkt_get_rcode(reply));
        return true;
    }
    for (size_t i = 0; i < ldns_rr_list_rr_count(ldns_pkt_authority(reply)); i++) {
        const ldns_rr *soa = ldns_rr_list_rr(ldns_pkt_authority(reply), i);
        struct dns_name owner = name_of(ldns_rr_owner(soa));
        if (!is_record(soa, NULL, LDNS_RR_TYPE_SOA) || dns_name_depth(&owner, harvest->zone) < 0 ||
            dns_name_depth(name, &owner) < 0)
            continue;
        harvest->ttl = lesser_ttl(harvest->ttl, ldns_rr_ttl(soa));
        harvest->ttl = lesser_ttl(harvest->ttl, ldns_rdf2native_int32(ldns_rr_rdf(soa, SOA_FIELDS - 1)));
        dns_draft_add_copy(&harvest->draft, LDNS_SECTION_AUTHORITY, soa, harvest->ttl);
        ldns_pkt_set_rcode(harvest->draft.packet, (uint8_t)ldns_pkt_get_rcode(reply));
        return true;
    }
    return false;
}

/* Follows the aliases from the question's name on. False: the reply neither answers nor denies. */
static bool take_answer(struct harvest *harvest, const ldns_pkt *reply, const struct dns_question *question)
{
    struct dns_name name = question->name;
    const ldns_rr_list *answer = ldns_pkt_answer(reply);
    for (int aliases = 0; aliases <= DNS_ALIASES_MAX; aliases++) {
        if (take(harvest, LDNS_SECTION_ANSWER, answer, &name, question->type) != NULL) {
            if (question->type == LDNS_RR_TYPE_SRV)
                take_targets(harvest, reply);
            return true;
        }
        const ldns_rr *alias = take(harvest, LDNS_SECTION_ANSWER, answer, &name, LDNS_RR_TYPE_CNAME);
        if (alias == NULL)
            return take_denial(harvest, reply, &name) || aliases > 0;
        name = name_of(ldns_rr_rdf(alias, 0));
    }
    return false;
}

static void add_glue(const ldns_pkt *reply, const struct dns_name *server, uint16_t port, struct dns_delegation *out)
{
    for (size_t i = 0; i < ldns_rr_list_rr_count(ldns_pkt_additional(reply)) && out->count < DNS_SERVERS_MAX; i++) {
        const ldns_rr *glue = ldns_rr_list_rr(ldns_pkt_additional(reply), i);
        if (!is_record(glue, server, LDNS_RR_TYPE_A) && !is_record(glue, server, LDNS_RR_TYPE_AAAA))
            continue;
        const ldns_rdf *data = ldns_rr_rdf(glue, 0);
        struct ip_address *address = &out->servers[out->count++];
        *address = (struct ip_address){.size = ldns_rdf_size(data) == 4 ? 4 : 16, .port = port};
        memcpy(address->bytes, ldns_rdf_data(data), address->size);
    }
}

/* A referral must lead strictly downwards, and towards the name. It names no port, so the port stays the same. */
static bool read_referral(const struct dns_resolution *resolution, const ldns_pkt *reply, struct dns_delegation *out)
{
    const struct dns_delegation *present = &resolution->delegation;
    *out = (struct dns_delegation){0};
    for (size_t i = 0; i < ldns_rr_list_rr_count(ldns_pkt_authority(reply)); i++) {
        const ldns_rr *record = ldns_rr_list_rr(ldns_pkt_authority(reply), i);
        struct dns_name zone = name_of(ldns_rr_owner(record)), server = name_of(ldns_rr_rdf(record, 0));
        if (!is_record(record, out->count > 0 ? &out->zone : NULL, LDNS_RR_TYPE_NS) ||
            dns_name_depth(&zone, &present->zone) <= 0 || dns_name_depth(&resolution->question.name, &zone) < 0 ||
            dns_name_depth(&server, &present->zone) < 0)
            continue;
        out->zone = zone;
        add_glue(reply, &server, present->servers[resolution->server].port, out);
    }
    return out->count > 0;
}

static void conclude(struct dns_resolver *resolver, uint32_t place, struct harvest *harvest, int64_t now_ns)
{
    const struct dns_resolution resolution = *resolver->open[place];
    const char *why;
    ldns_pkt_set_ra(harvest->draft.packet, true);
    struct dns_response *response = dns_response_make(resolver->cache.heap, &harvest->draft, &why);
    if (response != NULL)
        response->rotations = resolution.id;
    end(resolver, place, response, why, now_ns);
    if (response != NULL && harvest->ttl > 0)
        dns_cache_keep(&resolver->cache, &resolution.question,
                       (struct dns_cached){response, resolution.stamp, resolution.asked_ns,
                                           resolution.asked_ns + harvest->ttl * NS_PER_S});
    else
        heap_free(resolver->cache.heap, response);
}

static void judge(struct dns_resolver *resolver, uint32_t place, const ldns_pkt *reply, int64_t now_ns)
{
    struct dns_resolution *resolution = resolver->open[place];
    struct harvest harvest = {&resolution->delegation.zone, dns_draft_begin(&resolution->question), DNS_TTL_MAX};
    struct dns_delegation referral;
    ldns_pkt_rcode code = ldns_pkt_get_rcode(reply);
    if (harvest.draft.failed) {
        end(resolver, place, NULL, "this node has no memory left for the query", now_ns);
    } else if (ldns_pkt_tc(reply) && !resolution->by_tcp) {
        ask_server(resolver, place, true, now_ns);
    } else if (ldns_pkt_section_count(reply, LDNS_SECTION_ANY_NOQUESTION) > REPLY_RECORDS_MAX) {
        const char *why = "the answer of the delegated zone is over the limit of 1100 records; ask its servers";
        keep_failure(resolver, resolution, why, now_ns);
        end(resolver, place, NULL, why, now_ns);
    } else if ((code != LDNS_RCODE_NOERROR && code != LDNS_RCODE_NXDOMAIN) || ldns_pkt_edns_extended_rcode(reply) ||
               ldns_pkt_tc(reply)) {
        try_next(resolver, place, "the servers of the delegated zone fail or refuse; ask them why", now_ns);
    } else if ((ldns_pkt_aa(reply) || ldns_pkt_ra(reply)) && take_answer(&harvest, reply, &resolution->question)) {
        conclude(resolver, place, &harvest, now_ns);
    } else if (!read_referral(resolution, reply, &referral)) {
        try_next(resolver, place, "the servers of the delegated zone give no answer, and no referral with glue",
                 now_ns);
    } else if (resolution->referrals++ == DNS_REFERRALS_MAX) {
        end(resolver, place, NULL, "the name is behind more than the limit of 8 referrals", now_ns);
    } else {
        resolution->delegation = referral;
        resolution->tries = 0;
        try_next(resolver, place, NULL, now_ns);
    }
    dns_draft_free(&harvest.draft);
}

static bool repeats(const ldns_pkt *reply, const struct dns_question *question)
{
    if (!ldns_pkt_qr(reply) || ldns_pkt_get_opcode(reply) != LDNS_PACKET_QUERY || ldns_pkt_qdcount(reply) != 1)
        return false;
    const ldns_rr *asked = ldns_rr_list_rr(ldns_pkt_question(reply), 0);
    struct dns_name name = name_of(ldns_rr_owner(asked));
    return dns_name_equal(&name, &question->name) && ldns_rr_get_type(asked) == question->type &&
           ldns_rr_get_class(asked) == LDNS_RR_CLASS_IN;
}

/* False: the message does not fit the question. */
static bool take_reply(struct dns_resolver *resolver, uint32_t place, struct span bytes, int64_t now_ns)
{
    const struct dns_resolution *resolution = resolver->open[place];
    ldns_pkt *reply = NULL;
    if (bytes.size < LDNS_HEADER_SIZE || LDNS_ID_WIRE(bytes.data) != resolution->id ||
        ldns_wire2pkt(&reply, bytes.data, bytes.size) != LDNS_STATUS_OK)
        return false;
    bool fits = repeats(reply, &resolution->question);
    if (fits)
        judge(resolver, place, reply, now_ns);
    ldns_pkt_free(reply);
    return fits;
}

/* A truncated datagram may end within a record. Its records are of no use, so only its header and its question are
 * read. */
static void take_datagram(struct dns_resolver *resolver, uint32_t place, struct span bytes, int64_t now_ns)
{
    uint8_t bare[DNS_DATAGRAM_SIZE_MAX];
    if (bytes.size < LDNS_HEADER_SIZE || bytes.size > sizeof bare)
        return;
    if (LDNS_TC_WIRE(bytes.data)) {
        memcpy(bare, bytes.data, bytes.size);
        memset(bare + LDNS_ANCOUNT_OFF, 0, LDNS_HEADER_SIZE - LDNS_ANCOUNT_OFF);
        bytes = span_of(bare, bytes.size);
    }
    (void)take_reply(resolver, place, bytes, now_ns);
}

/* Only the first message of a connection is read. False: it has ended before that, or the message does not fit. */
static bool take_piece(struct dns_resolver *resolver, uint32_t place, struct span bytes, int64_t now_ns)
{
    struct buffer *received = &resolver->open[place]->received;
    if (bytes.size == 0 || !buffer_append(received, bytes.data, bytes.size))
        return false;
    if (received->size < DNS_SIZE_SIZE || received->size - DNS_SIZE_SIZE < ldns_read_uint16(received->data))
        return true;
    return take_reply(resolver, place, span_of(received->data + DNS_SIZE_SIZE, ldns_read_uint16(received->data)),
                      now_ns);
}

/* A datagram that does not fit the question is ignored, so that a forger cannot even end the wait. */
void dns_resolver_reply(struct dns_resolver *resolver, uint32_t place, struct span bytes, int64_t now_ns)
{
    const struct dns_resolution *resolution = resolver->open[place];
    if (resolution == NULL || resolver->due[place])
        return;
    if (resolution->by_tcp) {
        if (!take_piece(resolver, place, bytes, now_ns))
            try_next(resolver, place, NO_TCP, now_ns);
    } else if (bytes.size == 0) {
        try_next(resolver, place, "the servers of the delegated zone cannot be reached", now_ns);
    } else {
        take_datagram(resolver, place, bytes, now_ns);
    }
}

/* ---- time ---- */

static int64_t overdue_ns(const struct dns_resolution *resolution)
{
    return resolution != NULL ? resolution->asked_ns + DNS_TRY_MS * NS_PER_MS : INT64_MAX;
}

void dns_resolver_turn(struct dns_resolver *resolver, int64_t now_ns)
{
    for (uint32_t place = 0; resolver->open_count > 0 && place < FRONT_INQUIRIES_MAX; place++)
        if (overdue_ns(resolver->open[place]) <= now_ns)
            try_next(resolver, place, resolver->open[place]->by_tcp ? NO_TCP : LATE, now_ns);
}

int64_t dns_resolver_next_ns(const struct dns_resolver *resolver)
{
    int64_t at_ns = INT64_MAX;
    for (uint32_t place = 0; resolver->open_count > 0 && place < FRONT_INQUIRIES_MAX; place++)
        at_ns = overdue_ns(resolver->open[place]) < at_ns ? overdue_ns(resolver->open[place]) : at_ns;
    return at_ns;
}
