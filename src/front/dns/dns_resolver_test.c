/* What the resolver makes of a reply, on a clock that stands still. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "front/dns/dns_resolver.h"

enum { AUTHORITATIVE = 0x8400, TRUNCATED = 0x8600, RECURSIVE = 0x8080, NEITHER = 0x8000 };

static const struct dns_name zone = {3, "\1z"}, name = {5, "\1a\1z"};
static int code; /* that the client has got */

static void resolved(struct dns_waiter *waiter, struct dns_response *response, uint32_t age_s, const char *why)
{
    (void)waiter, (void)age_s, (void)why;
    code = response != NULL ? LDNS_RCODE_WIRE(response->bytes) : LDNS_RCODE_SERVFAIL;
}

/* The server gives each try a reply without records, or with only the zone's NS. Returns how many tries there were. */
static unsigned resolve(struct dns_resolver *resolver, unsigned flags, bool with_ns)
{
    enum { BARE_SIZE = LDNS_HEADER_SIZE + 5 + 4 };
    static const uint8_t ns[] = {1, 'z', 0, 0, LDNS_RR_TYPE_NS, 0, LDNS_RR_CLASS_IN, 0, 0, 0, 9, 0, 3, 1, 'z', 0};
    struct dns_waiter waiter;
    unsigned tries = 0;
    code = -1;
    dns_resolve(resolver, &(struct dns_question){name, LDNS_RR_TYPE_AAAA},
                &(struct dns_delegation){zone, {{.size = 4}}, 1}, &waiter, 1);
    for (struct inquiry inquiry; dns_resolver_next_inquiry(resolver, &inquiry) && inquiry.bytes.size > 0; tries++) {
        uint8_t reply[BARE_SIZE + sizeof ns];
        memcpy(reply, inquiry.bytes.data, BARE_SIZE);
        memcpy(reply + BARE_SIZE, ns, sizeof ns);
        ldns_write_uint16(reply + LDNS_NSCOUNT_OFF, with_ns);
        ldns_write_uint16(reply + 2, (uint16_t)flags);
        ldns_write_uint16(reply + LDNS_ARCOUNT_OFF, 0);
        dns_resolver_reply(resolver, inquiry.place, span_of(reply, with_ns ? sizeof reply : BARE_SIZE), 1);
    }
    return tries;
}

static void a_denial_without_an_soa_is_passed_on_and_not_cached(void **state)
{
    (void)state;
    static const unsigned denials[] = {AUTHORITATIVE, AUTHORITATIVE | LDNS_RCODE_NXDOMAIN, RECURSIVE,
                                       RECURSIVE | LDNS_RCODE_NXDOMAIN};
    struct heap *heap = heap_create_system(16 << 20);
    struct dns_resolver resolver;
    dns_resolver_init(&resolver, heap, (const uint64_t[]){1, 2}, resolved);
    for (size_t i = 0; i < sizeof denials / sizeof denials[0]; i++) {
        assert_int_equal(resolve(&resolver, denials[i], false), 1);
        assert_int_equal(code, denials[i] & LDNS_RCODE_MASK);
    }
    for (int i = 0; i < 2; i++) { /* RFC 2308, 2.1, type 4 */
        assert_int_equal(resolve(&resolver, AUTHORITATIVE | LDNS_RCODE_NXDOMAIN, true), 1);
        assert_int_equal(code, LDNS_RCODE_NXDOMAIN);
    }
    assert_int_equal(resolve(&resolver, NEITHER, false), DNS_TRIES_MAX);
    assert_int_equal(code, LDNS_RCODE_SERVFAIL);
    heap_destroy_system(heap);
}

/* The server truncates each datagram. Over TCP it sends so many addresses, byte by byte, and ends `lost` bytes early.
 */
static int resolve_by_tcp(unsigned flags, uint16_t count, size_t lost)
{
    enum { BARE_SIZE = LDNS_HEADER_SIZE + 5 + 4 };
    static const uint8_t record[] = {0xC0, LDNS_HEADER_SIZE, 0, 1, 0, 1, 0, 0, 0, 9, 0, 4, 10, 0, 0, 1};
    static uint8_t framed[UINT16_MAX];
    uint8_t *reply = framed + DNS_SIZE_SIZE;
    size_t size = BARE_SIZE + count * sizeof record;
    struct heap *heap = heap_create_system(16 << 20);
    struct dns_resolver resolver;
    struct dns_waiter waiter;
    ldns_write_uint16(framed, (uint16_t)size);
    for (size_t at = BARE_SIZE; at < size; at += sizeof record)
        memcpy(reply + at, record, sizeof record);
    code = -1;
    dns_resolver_init(&resolver, heap, (const uint64_t[]){1, 2}, resolved);
    dns_resolve(&resolver, &(struct dns_question){name, LDNS_RR_TYPE_A},
                &(struct dns_delegation){zone, {{.size = 4}}, 1}, &waiter, 1);
    for (struct inquiry inquiry; dns_resolver_next_inquiry(&resolver, &inquiry) && inquiry.bytes.size > 0;) {
        memcpy(reply, inquiry.bytes.data + (inquiry.stream ? DNS_SIZE_SIZE : 0), BARE_SIZE);
        ldns_write_uint16(reply + 2, (uint16_t)(inquiry.stream ? flags : TRUNCATED));
        ldns_write_uint16(reply + LDNS_ANCOUNT_OFF, inquiry.stream ? count : 0);
        ldns_write_uint16(reply + LDNS_ARCOUNT_OFF, 0);
        for (size_t at = 0; inquiry.stream && at < DNS_SIZE_SIZE + size - lost; at++)
            dns_resolver_reply(&resolver, inquiry.place, span_of(framed + at, 1), 1);
        dns_resolver_reply(&resolver, inquiry.place, span_of(reply, inquiry.stream ? 0 : BARE_SIZE), 1);
    }
    heap_destroy_system(heap);
    return code;
}

static void an_answer_over_tcp_counts_only_if_it_is_whole(void **state)
{
    (void)state;
    assert_int_equal(resolve_by_tcp(AUTHORITATIVE, 1100, 0), LDNS_RCODE_NOERROR);
    assert_int_equal(resolve_by_tcp(AUTHORITATIVE, 1101, 0), LDNS_RCODE_SERVFAIL);
    assert_int_equal(resolve_by_tcp(AUTHORITATIVE, 1, 1), LDNS_RCODE_SERVFAIL);
    assert_int_equal(resolve_by_tcp(TRUNCATED, 1, 0), LDNS_RCODE_SERVFAIL);
    assert_int_equal(resolve_by_tcp(0, 1, 0), LDNS_RCODE_SERVFAIL);
}

/* The datagram ends within its record, after `size` bytes in all. One byte has the bits `flipped` wrong. */
static bool goes_on_by_tcp(size_t size, size_t at, uint8_t flipped)
{
    enum { BARE_SIZE = LDNS_HEADER_SIZE + 5 + 4 };
    uint8_t reply[] = {[BARE_SIZE] = 0xC0, LDNS_HEADER_SIZE, 0, 1, 0, 1, 0, 0, 0, 9, 0, 4, 10, 0, 0};
    struct heap *heap = heap_create_system(16 << 20);
    struct dns_resolver resolver;
    struct dns_waiter waiter;
    struct inquiry inquiry;
    dns_resolver_init(&resolver, heap, (const uint64_t[]){1, 2}, resolved);
    dns_resolve(&resolver, &(struct dns_question){name, LDNS_RR_TYPE_A},
                &(struct dns_delegation){zone, {{.size = 4}}, 1}, &waiter, 1);
    assert_true(dns_resolver_next_inquiry(&resolver, &inquiry));
    memcpy(reply, inquiry.bytes.data, BARE_SIZE);
    ldns_write_uint16(reply + 2, TRUNCATED);
    ldns_write_uint16(reply + LDNS_ANCOUNT_OFF, 1);
    reply[at] ^= flipped;
    dns_resolver_reply(&resolver, inquiry.place, span_of(reply, size), 1);
    bool goes_on = dns_resolver_next_inquiry(&resolver, &inquiry);
    assert_true(!goes_on || inquiry.stream);
    heap_destroy_system(heap);
    return goes_on;
}

static void a_truncated_datagram_needs_only_its_id_and_question(void **state)
{
    (void)state;
    enum { BARE_SIZE = LDNS_HEADER_SIZE + 5 + 4, CUT_SIZE = BARE_SIZE + 15 };
    for (size_t size = 1; size <= CUT_SIZE; size++)
        assert_int_equal(goes_on_by_tcp(size, 0, 0), size >= BARE_SIZE);
    assert_false(goes_on_by_tcp(CUT_SIZE, 1, 1)); /* the id */
    assert_false(goes_on_by_tcp(CUT_SIZE, 2, LDNS_QR_MASK));
    assert_false(goes_on_by_tcp(CUT_SIZE, 2, LDNS_TC_MASK));
    for (size_t at = LDNS_HEADER_SIZE; at < BARE_SIZE; at++)
        assert_false(goes_on_by_tcp(CUT_SIZE, at, 2));
}

/* ---- large replies ---- */

static const uint8_t asked_name[] = {0xC0, LDNS_HEADER_SIZE};
static ldns_pkt *passed_on; /* NULL after a failure */

static void keep_response(struct dns_waiter *waiter, struct dns_response *response, uint32_t age_s, const char *why)
{
    (void)waiter, (void)age_s, (void)why;
    passed_on = NULL;
    if (response != NULL)
        assert_int_equal(ldns_wire2pkt(&passed_on, response->bytes, response->size), LDNS_STATUS_OK);
}

static void put_record(struct buffer *out, struct span owner, uint16_t type, struct span data)
{
    uint8_t head[] = {0, 0, 0, LDNS_RR_CLASS_IN, 0, 0, 0, 9, 0, 0};
    ldns_write_uint16(head, type);
    ldns_write_uint16(head + 8, (uint16_t)data.size);
    assert_true(buffer_append(out, owner.data, owner.size) && buffer_append(out, head, sizeof head) &&
                buffer_append(out, data.data, data.size));
}

/* The server sends those records over TCP. */
static void resolve_with(uint16_t type, const struct buffer *records, uint16_t answers, uint16_t more)
{
    enum { BARE_SIZE = LDNS_HEADER_SIZE + 5 + 4 };
    uint8_t framed[DNS_SIZE_SIZE + BARE_SIZE], *head = framed + DNS_SIZE_SIZE;
    struct dns_resolver resolver;
    struct dns_waiter waiter;
    struct inquiry inquiry;
    dns_resolver_init(&resolver, records->heap, (const uint64_t[]){1, 2}, keep_response);
    dns_resolve(&resolver, &(struct dns_question){name, type}, &(struct dns_delegation){zone, {{.size = 4}}, 1},
                &waiter, 1);
    assert_true(dns_resolver_next_inquiry(&resolver, &inquiry));
    memcpy(head, inquiry.bytes.data, BARE_SIZE);
    ldns_write_uint16(head + 2, TRUNCATED);
    ldns_write_uint16(head + LDNS_ARCOUNT_OFF, 0);
    dns_resolver_reply(&resolver, inquiry.place, span_of(head, BARE_SIZE), 1);
    assert_true(dns_resolver_next_inquiry(&resolver, &inquiry));
    memcpy(framed, inquiry.bytes.data, sizeof framed);
    ldns_write_uint16(framed, (uint16_t)(BARE_SIZE + records->size));
    ldns_write_uint16(head + 2, AUTHORITATIVE);
    ldns_write_uint16(head + LDNS_ANCOUNT_OFF, answers);
    ldns_write_uint16(head + LDNS_ARCOUNT_OFF, more);
    dns_resolver_reply(&resolver, inquiry.place, span_of(framed, sizeof framed), 1);
    dns_resolver_reply(&resolver, inquiry.place, buffer_span(records), 1);
    assert_int_equal(resolver.open_count, 0);
}

/* Two services share each target. The addresses come in reverse, in upper case, and for one host more. */
static void each_target_gets_its_own_addresses_once(void **state)
{
    (void)state;
    enum { TARGETS = 250 };
    struct buffer records = {.heap = heap_create_system(16 << 20)};
    for (int i = 0; i < 2 * TARGETS; i++) {
        uint8_t host = (uint8_t)(i % TARGETS), port = (uint8_t)(i / TARGETS);
        const uint8_t data[] = {0, 0, 0, 0, 1, port, 2, 'a' + host / 16, 'a' + host % 16, 1, 'z', 0};
        put_record(&records, span_of(asked_name, 2), LDNS_RR_TYPE_SRV, span_of(data, sizeof data));
    }
    for (uint8_t host = TARGETS + 1; host-- > 0;) {
        const uint8_t owner[] = {2, 'A' + host / 16, 'A' + host % 16, 1, 'z', 0}, address[16] = {host};
        put_record(&records, span_of(owner, sizeof owner), LDNS_RR_TYPE_AAAA, span_of(address, 16));
        put_record(&records, span_of(owner, sizeof owner), LDNS_RR_TYPE_A, span_of(address, 4));
    }
    resolve_with(LDNS_RR_TYPE_SRV, &records, 2 * TARGETS, 2 * TARGETS + 2);
    assert_int_equal(ldns_pkt_ancount(passed_on), 2 * TARGETS);
    assert_int_equal(ldns_pkt_arcount(passed_on), 2 * TARGETS);
    for (size_t i = 0; i < 2 * TARGETS; i++) {
        const ldns_rr *record = ldns_rr_list_rr(ldns_pkt_additional(passed_on), i);
        assert_int_equal(ldns_rr_get_type(record), i % 2 == 0 ? LDNS_RR_TYPE_A : LDNS_RR_TYPE_AAAA);
        assert_int_equal(ldns_rdf_data(ldns_rr_rdf(record, 0))[0], i / 2);
    }
    ldns_pkt_free(passed_on);
    heap_destroy_system(records.heap);
}

/* The names in this HIP record are pointers to the question. Spelled out, its size no longer fits 16 bits. */
static void a_record_that_outgrows_a_message_is_refused(void **state)
{
    (void)state;
    enum { KEY_SIZE = 65000, HEAD_SIZE = 5 + KEY_SIZE, NAMES = 200 };
    static uint8_t data[HEAD_SIZE + NAMES * sizeof asked_name] = {1, 0, KEY_SIZE >> 8, KEY_SIZE & 0xff};
    struct buffer records = {.heap = heap_create_system(16 << 20)};
    for (size_t at = HEAD_SIZE; at < sizeof data; at += sizeof asked_name)
        memcpy(data + at, asked_name, sizeof asked_name);
    put_record(&records, span_of(asked_name, 2), LDNS_RR_TYPE_HIP, span_of(data, sizeof data));
    resolve_with(LDNS_RR_TYPE_HIP, &records, 1, 0);
    assert_null(passed_on);
    heap_destroy_system(records.heap);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_denial_without_an_soa_is_passed_on_and_not_cached),
                                       cmocka_unit_test(an_answer_over_tcp_counts_only_if_it_is_whole),
                                       cmocka_unit_test(a_truncated_datagram_needs_only_its_id_and_question),
                                       cmocka_unit_test(each_target_gets_its_own_addresses_once),
                                       cmocka_unit_test(a_record_that_outgrows_a_message_is_refused)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
