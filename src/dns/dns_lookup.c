/* From a query to its response (dns_front.h).
 *
 * Each query for a name is one linearizable GET. Only names with one label in front of the zone exist. So no name has
 * children, and a missing key is NXDOMAIN without any search for keys below it (RFC 8020). */
#include "access/caller.h"
#include "contract/command.h"
#include "contract/reply_read.h"
#include "dns/dns_front.h"
#include "service/kv/kv_room.h"

enum { LOOKUPS_MAX = 1024 }; /* unanswered, of all clients */

/* ---- responses ---- */

void dns_connection_break(struct dns_connection *connection)
{
    buffer_free(&connection->input);
    buffer_free(&connection->output);
    connection->broken = connection->ready = true;
}

static void respond(const struct dns_lookup *lookup, struct dns_response response)
{
    struct dns_connection *connection = lookup->connection;
    if (connection != NULL && connection->broken)
        return;
    struct buffer *out = connection != NULL ? &connection->output : &lookup->front->datagrams;
    size_t begin = out->size, address_size = connection != NULL ? 0 : sizeof lookup->address;
    bool written = buffer_grow(out, address_size + DNS_SIZE_SIZE) != NULL &&
                   dns_response_write(&lookup->query, &lookup->front->zone, &response, connection == NULL, out);
    if (written) {
        memcpy(out->data + begin, &lookup->address, address_size);
        dns_store_u16(out->data + begin + address_size, out->size - begin - address_size - DNS_SIZE_SIZE);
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

static struct dns_response failure(enum dns_code code, const char *reason)
{
    return (struct dns_response){.code = code, .reason = reason};
}

static bool asks_for(const struct dns_query *query, enum dns_type type)
{
    return query->type == type || query->type == DNS_ANY;
}

/* ---- from a query to a GET, and back ---- */

static bool is_wrong_type(const struct resp_token *value)
{
    static const char word[] = "WRONGTYPE";
    return value->type == '-' && value->text.size >= strlen(word) && memcmp(value->text.data, word, strlen(word)) == 0;
}

static struct dns_response response_to(const struct dns_query *query, const struct answer *answer)
{
    if (answer->kind != ANSWER_VALUE)
        return failure(DNS_SERVFAIL, "the group of this key has not answered in time; see `lockstep status`");
    struct resp_token value = {0};
    if (resp_token_read(answer->bytes, &value) <= 0)
        value = (struct resp_token){0};
    if (value.null)
        return (struct dns_response){.code = DNS_NXDOMAIN};
    bool over_room = await_room_needed(answer->bytes) > 0, other_type = is_wrong_type(&value);
    if (!over_room && !other_type && value.type != '$')
        return failure(DNS_SERVFAIL, "the key cannot be read now; GET tells why");
    if (other_type || !asks_for(query, DNS_TXT))
        return (struct dns_response){.code = DNS_NOERROR}; /* the name exists, but has no record of that type */
    if (over_room || value.text.size > DNS_TEXT_SIZE_MAX)
        return failure(DNS_SERVFAIL, "the value is over the limit of 64000 bytes for a TXT record");
    return (struct dns_response){.answer = DNS_TXT, .text = value.text};
}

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

static void lookup_done(const struct ask *ask, const struct answer *answer)
{
    struct dns_lookup *lookup = ask->context;
    respond(lookup, response_to(&lookup->query, answer));
    lookup->front->lookup_count--;
    if (lookup->connection != NULL) {
        lookup->connection->lookup_count--;
        dns_connection_free_if_unused(lookup->connection);
    }
    heap_free(lookup->front->access.heap, lookup);
}

/* The GET names the room for its answer, so that a query cannot make the node copy a value of any size. */
static bool encode_get(struct span key, struct buffer *out)
{
    size_t at = command_begin(out, OP_GET, kv_room_flags(kv_room_holding(DNS_TEXT_SIZE_MAX)), 1);
    if (at == SIZE_MAX || !command_argument(out, key))
        return false;
    command_end(out, at);
    return true;
}

/* Returns NOERROR if lookup_done will respond, and else the response. */
static struct dns_response begin_lookup(const struct dns_lookup *asked, struct span key, struct buffer *encoded)
{
    static const char no_memory[] = "this node has no memory left for the query";
    struct dns_front *front = asked->front;
    struct access *access = &front->access;
    struct caller caller = caller_begin(access);
    struct command get;
    if (!access->users->confirmed)
        return failure(DNS_SERVFAIL, "too few nodes have answered since this one started to tell who may read what");
    if (!caller_assume_user(access, &caller, front->user))
        return failure(DNS_REFUSED, "queries have no user; start the node with --dns-user and a user that is on");
    if (!encode_get(key, encoded) || !command_open(buffer_span(encoded), &get))
        return failure(DNS_SERVFAIL, no_memory);
    if (!caller_may_give(&caller, &get))
        return failure(DNS_REFUSED, "the user of DNS queries may not GET this key");
    uint32_t group = route_group_of_key(node_directory(access->node), key);
    if (route_reach(access, &caller, group) != ROUTE_HERE)
        return failure(DNS_SERVFAIL, "this node does not serve the group of this key; ask one of its members");
    if (front->lookup_count == LOOKUPS_MAX)
        return failure(DNS_SERVFAIL, "this node is at its limit of 1024 unanswered queries; try again");
    struct dns_lookup *lookup = heap_alloc(access->heap, sizeof *lookup);
    const struct ask ask = {.group = group,
                            .read = true,
                            .command = get.whole,
                            .level = LEVEL_BOUNDS,
                            .done = lookup_done,
                            .context = lookup};
    if (lookup == NULL || !ask_begin(access, &ask)) {
        heap_free(access->heap, lookup);
        return failure(DNS_SERVFAIL, no_memory);
    }
    *lookup = *asked;
    front->lookup_count++;
    if (lookup->connection != NULL)
        lookup->connection->lookup_count++;
    return (struct dns_response){.code = DNS_NOERROR};
}

static void look_up(const struct dns_lookup *lookup)
{
    uint8_t key[DNS_PREFIX_SIZE_MAX + DNS_LABEL_SIZE_MAX];
    size_t size = strlen(lookup->front->prefix);
    memcpy(key, lookup->front->prefix, size);
    size += dns_first_label(&lookup->query.name, key + size);
    struct buffer encoded = {.heap = lookup->front->access.heap};
    struct dns_response refusal = begin_lookup(lookup, span_of(key, size), &encoded);
    buffer_free(&encoded);
    if (refusal.code != DNS_NOERROR)
        respond(lookup, refusal);
}

void dns_take_query(struct dns_lookup *lookup, struct span message)
{
    const struct dns_query *query = &lookup->query;
    if (!dns_query_read(message, &lookup->query))
        return;
    int depth = dns_depth_in(&query->name, &lookup->front->zone);
    if (query->fault != DNS_NOERROR)
        respond(lookup, failure(query->fault, NULL));
    else if (depth < 0 || query->class != DNS_CLASS_IN)
        respond(lookup, failure(DNS_REFUSED, "this server answers only for its own zone, in the class IN"));
    else if (query->type == DNS_AXFR || query->type == DNS_IXFR)
        respond(lookup, failure(DNS_REFUSED, "this server does not transfer its zone"));
    else if (depth == 0)
        respond(lookup, (struct dns_response){.answer = asks_for(query, DNS_SOA) ? DNS_SOA : 0});
    else if (depth > 1)
        respond(lookup, (struct dns_response){.code = DNS_NXDOMAIN});
    else
        look_up(lookup);
}
