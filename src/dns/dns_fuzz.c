/* Any bytes as a DNS query. For all of them: no sanitizer complains, and each kind of response fits its transport, and
 * is a well-formed message with the same id, question and EDNS. The first two bytes choose the response.
 *
 * Every input is also tried behind the beginning of a query in the zone, which the fuzzer would take long to find. */
#include <stdlib.h>

#include "base/heap_system.h"
#include "base/panic.h"
#include "dns/dns_message.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { CHOICE_SIZE = 2, HEADER_SIZE = 12 };

static struct dns_response choose(const struct dns_query *query, int depth, uint16_t choice)
{
    static const uint8_t text[DNS_TEXT_SIZE_MAX];
    static char reason[DNS_REASON_SIZE_MAX + 2];
    memset(reason, 'r', sizeof reason - 1);
    if (query->fault != DNS_NOERROR || depth < 0)
        return (struct dns_response){query->fault != DNS_NOERROR ? query->fault : DNS_REFUSED, .reason = reason};
    if (choice <= DNS_TEXT_SIZE_MAX)
        return (struct dns_response){.answer = DNS_TXT, .text = span_of(text, choice)};
    return choice % 2 == 0 ? (struct dns_response){.code = DNS_NXDOMAIN} : (struct dns_response){.answer = DNS_SOA};
}

/* With its bit QR cleared, the response must read as a query. */
static void check_response(const struct dns_query *query, struct buffer *response, size_t size_max)
{
    struct dns_query echo;
    invariant(response->size >= HEADER_SIZE && response->size <= size_max, "a response fits its transport");
    invariant(!dns_query_read(buffer_span(response), &echo), "a response gets no response");
    response->data[2] = 0;
    invariant(dns_query_read(buffer_span(response), &echo) && echo.id == query->id && echo.edns == query->edns,
              "a response has the id of its query, and EDNS if that has");
    invariant(span_equal(span_of(echo.name.bytes, echo.name.size), span_of(query->name.bytes, query->name.size)),
              "a response repeats the question");
    invariant(query->name.size == 0 || echo.fault == DNS_NOERROR, "a response is well-formed");
}

static void try_query(struct heap *heap, struct span bytes, uint16_t choice)
{
    struct dns_name zone;
    struct dns_query query;
    uint8_t label[DNS_LABEL_SIZE_MAX];
    invariant(dns_zone_read("z", &zone), "that is a zone");
    if (!dns_query_read(bytes, &query))
        return;
    int depth = dns_depth_in(&query.name, &zone);
    invariant(depth <= 0 || dns_first_label(&query.name, label) > 0, "a name below the zone has a first label");
    struct dns_response response = choose(&query, depth, choice);
    for (int datagram = 0; datagram < 2; datagram++) {
        struct buffer out = {.heap = heap};
        invariant(dns_response_write(&query, &zone, &response, datagram, &out), "the heap has room");
        size_t asked = query.edns && query.datagram_size > 512 ? query.datagram_size : 512;
        check_response(&query, &out, !datagram ? UINT16_MAX : asked < 1232 ? asked : 1232);
        buffer_free(&out);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    /* A question for TXT a.z, and one additional record. */
    static const uint8_t head[] = {0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 1, 1, 'a', 1, 'z', 0, 0, 16, 0, 1};
    static struct heap *heap;
    if (heap == NULL)
        heap = heap_create_system(1 << 20);
    if (size < CHOICE_SIZE)
        return 0;
    struct span bytes = span_of(data + CHOICE_SIZE, size - CHOICE_SIZE);
    try_query(heap, bytes, dns_load_u16(data));
    uint8_t *joined = malloc(sizeof head + bytes.size);
    invariant(joined != NULL, "the fuzzer has memory");
    memcpy(joined, head, sizeof head);
    memcpy(joined + sizeof head, bytes.data, bytes.size);
    try_query(heap, span_of(joined, sizeof head + bytes.size), dns_load_u16(data));
    free(joined);
    return 0;
}
