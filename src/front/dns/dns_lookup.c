/* From a query to its response (dns_front.h). */
#include "access/caller.h"
#include "base/hash.h"
#include "base/time.h"
#include "front/dns/dns_front.h"

/* ---- responses ---- */

void dns_connection_break(struct dns_connection *connection)
{
    buffer_free(&connection->input);
    buffer_free(&connection->output);
    connection->broken = connection->ready = true;
}

/* What a query gets: a response, or else a code, or else the advice to use TCP. */
struct outcome {
    struct dns_response *response;
    uint32_t age_s;
    unsigned code;
    const char *reason;
};

static bool write_outcome(const struct dns_lookup *lookup, struct outcome outcome, struct buffer *out)
{
    if (outcome.response != NULL)
        return dns_response_write(outcome.response, outcome.age_s, &lookup->query, lookup->connection == NULL, out);
    return outcome.code != LDNS_RCODE_NOERROR ? dns_failure_write(&lookup->query, outcome.code, outcome.reason, out)
                                              : dns_truncation_write(&lookup->query, out);
}

static void respond(const struct dns_lookup *lookup, struct outcome outcome)
{
    struct dns_connection *connection = lookup->connection;
    lookup->front->errors += outcome.response == NULL ||
                             LDNS_RCODE_WIRE(outcome.response->bytes) == LDNS_RCODE_SERVFAIL;
    if (connection != NULL && connection->broken)
        return;
    struct buffer *out = connection != NULL ? &connection->output : &lookup->front->datagrams;
    size_t begin = out->size, address_size = connection != NULL ? 0 : sizeof lookup->address;
    bool written = buffer_grow(out, address_size + DNS_SIZE_SIZE) != NULL && write_outcome(lookup, outcome, out);
    if (written) {
        memcpy(out->data + begin, &lookup->address, address_size);
        ldns_write_uint16(out->data + begin + address_size,
                          (uint16_t)(out->size - begin - address_size - DNS_SIZE_SIZE));
    } else {
        out->size = begin;
    }
    if (connection == NULL)
        return;
    connection->ready = true;
    connection->active_ns = access_clock_ns(&lookup->front->access);
    if (!written)
        dns_connection_break(connection);
}

static void fail(const struct dns_lookup *lookup, unsigned code, const char *reason)
{
    respond(lookup, (struct outcome){.code = code, .reason = reason});
}

/* ---- recursion ---- */

void dns_connection_free_if_unused(struct dns_connection *connection)
{
    struct dns_front *front = connection->front;
    if (!connection->gone || connection->lookup_count > 0)
        return;
    uint32_t place = 0;
    while (front->connections[place] != connection)
        place++;
    front->connections[place] = front->connections[--front->connection_count];
    heap_free(front->access.heap, connection);
}

void dns_lookup_resolved(struct dns_waiter *waiter, struct dns_response *response, uint32_t age_s, const char *why)
{
    struct dns_lookup *lookup = (struct dns_lookup *)waiter;
    respond(lookup, (struct outcome){response, age_s, LDNS_RCODE_SERVFAIL, why});
    if (lookup->connection != NULL) {
        lookup->connection->lookup_count--;
        dns_connection_free_if_unused(lookup->connection);
    }
    heap_free(lookup->front->access.heap, lookup);
}

static void resolve(const struct dns_lookup *asked, const struct dns_delegation *delegation, int64_t now_ns)
{
    struct dns_lookup *lookup = heap_alloc(asked->front->access.heap, sizeof *lookup);
    if (lookup == NULL) {
        fail(asked, LDNS_RCODE_SERVFAIL, "this node has no memory left for the query");
        return;
    }
    *lookup = *asked;
    if (lookup->connection != NULL)
        lookup->connection->lookup_count++;
    dns_resolve(&asked->front->resolver, &asked->query.question, delegation, &lookup->waiter, now_ns);
}

/* ---- the node's own zones ---- */

static void search_keys(const struct dns_lookup *lookup, const struct caller *caller, uint64_t stamp, int64_t now_ns)
{
    struct dns_front *front = lookup->front;
    struct heap *heap = front->access.heap;
    struct dns_search search = {.zones = &front->zones,
                                .keys = {&front->access, front->copy.number, caller->user->selectors},
                                .serial = (uint32_t)front->copy.changed_revision,
                                .turn = (uint16_t)hash_mix(++front->made, 0),
                                .recursion_desired = lookup->query.recursion_desired,
                                .entries.texts.heap = heap};
    const char *why = dns_search_run(&search, &lookup->query.question);
    dns_entries_free(&search.entries);
    if (search.delegation.count > 0) {
        dns_draft_free(&search.draft);
        resolve(lookup, &search.delegation, now_ns);
        return;
    }
    struct dns_response *response = why == NULL ? dns_response_make(heap, &search.draft, &why) : NULL;
    dns_draft_free(&search.draft);
    if (response != NULL)
        response->rotations = search.turn;
    respond(lookup, (struct outcome){response, 0, LDNS_RCODE_SERVFAIL, why});
    if (response != NULL && !search.fleeting)
        dns_cache_keep(&front->cache, &lookup->query.question, (struct dns_cached){response, stamp, now_ns, INT64_MAX});
    else
        heap_free(heap, response);
}

static void look_up(const struct dns_lookup *lookup, int64_t now_ns)
{
    struct dns_front *front = lookup->front;
    struct caller caller = caller_begin(&front->access);
    const char *why = dns_copy_fault(&front->copy, now_ns);
    if (why == NULL && !front->access.users->confirmed)
        why = "too few nodes have answered since this one started to tell who may read what";
    if (why != NULL) {
        fail(lookup, LDNS_RCODE_SERVFAIL, why);
        return;
    }
    if (!caller_assume_user(&front->access, &caller, front->user)) {
        fail(lookup, LDNS_RCODE_REFUSED,
             front->user != NULL ? "the user of this node's --dns-user does not exist or is off; see ACL LIST"
                                 : "queries have no user; start the node with --dns-user and a user that is on");
        return;
    }
    uint64_t stamp = hash_mix(front->copy.changes, front->access.users->version);
    const struct dns_cached *cached = dns_cache_find(&front->cache, &lookup->query.question, stamp, now_ns);
    if (cached != NULL)
        respond(lookup, (struct outcome){.response = cached->response});
    else
        search_keys(lookup, &caller, stamp, now_ns);
}

/* A machine may send the queries of one second at once. What it gets beyond its rate is no larger than its query, so a
 * forged sender gains nothing. */
static bool is_over_rate(const struct dns_lookup *lookup, int64_t now_ns)
{
    struct dns_front *front = lookup->front;
    if (front->query_ns == 0 || lookup->connection != NULL)
        return false;
    uint64_t hash = hash_keyed(front->cache.secret, &lookup->machine, sizeof lookup->machine);
    int64_t *paid_ns = &front->paid_ns[hash % DNS_RATE_BUCKETS];
    if (*paid_ns + front->query_ns > now_ns + NS_PER_S)
        return true;
    *paid_ns = (*paid_ns > now_ns ? *paid_ns : now_ns) + front->query_ns;
    return false;
}

void dns_take_query(struct dns_lookup *lookup, struct span message)
{
    const struct dns_query *query = &lookup->query;
    if (!dns_query_read(message, &lookup->query))
        return;
    int64_t now_ns = access_clock_ns(&lookup->front->access);
    unsigned type = query->question.type;
    lookup->front->requests++;
    if (lookup->front->query_ns != 0 && query->datagram_size > DNS_DATAGRAM_SIZE_MAX) /* senders may be forged */
        lookup->query.datagram_size = DNS_DATAGRAM_SIZE_MAX;
    if (query->fault != LDNS_RCODE_NOERROR)
        fail(lookup, query->fault, NULL);
    else if (is_over_rate(lookup, now_ns))
        respond(lookup, (struct outcome){0});
    else if (query->class != LDNS_RR_CLASS_IN || dns_zone_of(&lookup->front->zones, &query->question.name) == NULL)
        fail(lookup, LDNS_RCODE_REFUSED, "this server answers only for the zones of --dns-domain, in the class IN");
    else if (type == LDNS_RR_TYPE_AXFR || type == LDNS_RR_TYPE_IXFR)
        fail(lookup, LDNS_RCODE_REFUSED, "this server does not transfer its zones");
    else
        look_up(lookup, now_ns);
}
