/* Any bytes as a query, as the value of a key, and as another server's reply. No sanitizer complains, and whatever a
 * client is sent fits its transport, is well-formed, and has the id and the question of its query. Of a reply, nothing
 * outside the delegated zone reaches the client.
 *
 * Queries and replies are also tried behind a fitting beginning, which the fuzzer would take long to find. */
#include "base/heap_system.h"
#include "base/panic.h"
#include "base/time.h"
#include "front/dns/dns_resolver.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct heap *heap;
static const struct dns_name zone = {3, "\1z"}, name = {5, "\1a\1z"};

/* Returns the message, which the caller frees. */
static ldns_pkt *check_message(const struct dns_query *query, struct buffer *message, bool datagram)
{
    ldns_pkt *packet = NULL;
    invariant(message->size <= (datagram ? query->datagram_size : UINT16_MAX), "a response fits its transport");
    invariant(ldns_wire2pkt(&packet, message->data, message->size) == LDNS_STATUS_OK, "a response is well-formed");
    invariant(ldns_pkt_qr(packet) && ldns_pkt_id(packet) == query->id && ldns_pkt_edns(packet) == query->edns,
              "a response has the id of its query, and EDNS if that has");
    invariant(memcmp(message->data + LDNS_HEADER_SIZE, query->spelling, query->question.name.size) == 0,
              "a response repeats the question");
    buffer_free(message);
    return packet;
}

static void try_query(struct span bytes)
{
    static char reason[300];
    struct dns_query query;
    struct buffer out = {.heap = heap};
    if (!dns_query_read(bytes, &query))
        return;
    memset(reason, 'r', sizeof reason - 1);
    invariant(dns_failure_write(&query, query.fault, reason, &out), "the heap has room");
    ldns_pkt_free(check_message(&query, &out, true));
    if (query.fault != 0)
        return;
    struct dns_draft draft = dns_draft_begin(&query.question);
    for (uint8_t i = 0; i < (uint8_t)(query.id % 100); i++)
        dns_draft_add_address(&draft, i % 7 == 6 ? LDNS_SECTION_ADDITIONAL : LDNS_SECTION_ANSWER, &query.question.name,
                              i / 50, &(struct ip_address){.size = 4, .bytes = {i}});
    const char *why;
    struct dns_response *response = dns_response_make(heap, &draft, &why);
    for (int datagram = 0; datagram < 2; datagram++) {
        invariant(response != NULL && dns_response_write(response, 1, &query, datagram, &out), "the heap has room");
        ldns_pkt_free(check_message(&query, &out, datagram));
    }
    heap_free(heap, response);
}

static void try_value(struct span bytes)
{
    struct dns_entries entries = {.texts.heap = heap};
    dns_entries_of_value(bytes, &name, NULL, &entries);
    dns_entries_of_value(bytes, &name, &zone, &entries);
    for (const struct dns_entry *entry = entries.list; entries.count > 0 && entry < entries.list + entries.count;
         entry++)
        invariant(entry->text_at + entry->text_size <= entries.texts.size && entry->ttl <= DNS_TTL_MAX,
                  "an entry is within its bounds");
    dns_entries_free(&entries);
}

/* ---- replies ---- */

static struct dns_query asked;
static uint32_t answered;

static void resolved(struct dns_waiter *waiter, struct dns_response *response, uint32_t age_s, const char *why)
{
    struct buffer out = {.heap = heap};
    (void)waiter;
    answered++;
    invariant(response != NULL || why != NULL, "a failure has a reason");
    if (response == NULL)
        return;
    invariant(dns_response_write(response, age_s, &asked, false, &out), "the heap has room");
    ldns_pkt *packet = check_message(&asked, &out, false);
    ldns_rr_list *records = ldns_pkt_all_noquestion(packet);
    for (size_t i = 0; i < ldns_rr_list_rr_count(records); i++) {
        const ldns_rdf *wire = ldns_rr_owner(ldns_rr_list_rr(records, i));
        const struct dns_name owner = dns_name_of_wire(span_of(ldns_rdf_data(wire), ldns_rdf_size(wire)));
        invariant(dns_name_depth(&owner, &zone) >= 0, "all records are in the delegated zone");
    }
    ldns_rr_list_deep_free(records);
    ldns_pkt_free(packet);
}

/* The first byte chooses the type, and the next eight stand in the header. */
static void try_reply(struct span bytes)
{
    static struct dns_resolver resolver;
    static int64_t now_ns;
    const uint8_t *head = span_take(&bytes, 9);
    if (head == NULL)
        return;
    if (resolver.resolved == NULL)
        dns_resolver_init(&resolver, heap, (const uint64_t[]){1, 2}, resolved);
    asked = (struct dns_query){.question = {name, head[0]}, .spelling = "\1a\1z"};
    answered = 0;
    now_ns = now_ns % (INT64_MAX / 2) + (DNS_TTL_MAX + 1) * NS_PER_S;
    struct dns_waiter waiter;
    struct inquiry inquiry = {0};
    dns_resolve(&resolver, &asked.question, &(struct dns_delegation){zone, {{.size = 4}}, 1}, &waiter, now_ns);
    if (!dns_resolver_next_inquiry(&resolver, &inquiry))
        return; /* the clock has begun again, and the cache has answered */
    struct buffer reply = {.heap = heap};
    invariant(buffer_append(&reply, inquiry.bytes.data, LDNS_HEADER_SIZE + name.size + 4U) &&
                  buffer_append(&reply, bytes.data, bytes.size),
              "the heap has room");
    reply.data[2] = head[1] | LDNS_QR_MASK;
    reply.data[3] = head[2];
    memcpy(reply.data + LDNS_ANCOUNT_OFF, head + 3, 6);
    dns_resolver_reply(&resolver, inquiry.place, buffer_span(&reply), now_ns + 1);
    buffer_free(&reply);
    while (resolver.open_count > 0)
        dns_resolver_turn(&resolver, now_ns += NS_PER_S);
    while (dns_resolver_next_inquiry(&resolver, &inquiry))
        continue;
    invariant(answered == 1, "a waiter is answered once");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    /* A question for TXT a.z, and one additional record. */
    static const uint8_t head[] = {0, 77, 0, 0, 0, 1, 0, 0, 0, 0, 0, 1, 1, 'a', 1, 'z', 0, 0, 16, 0, 1};
    if (heap == NULL)
        heap = heap_create_system(64 << 20);
    if (size == 0)
        return 0;
    try_query(span_of(data, size));
    try_value(span_of(data, size));
    try_reply(span_of(data, size));
    uint8_t *joined = malloc(sizeof head + size);
    invariant(joined != NULL, "the fuzzer has memory");
    memcpy(joined, head, sizeof head);
    memcpy(joined + sizeof head, data, size);
    try_query(span_of(joined, sizeof head + size));
    free(joined);
    return 0;
}
