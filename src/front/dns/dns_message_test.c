/* The messages that the queries of one question get from its response. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/heap_system.h"
#include "front/dns/dns_message.h"

enum { ADDRESSES = 3 };

static const struct dns_name asked = {5, "\1a\1z"}, target = {5, "\1b\1z"};

/* The addresses of `owner` end in 0, 1 and 2. The name that is asked for is an alias of it, unless it is that name. */
static struct dns_response *response_with(struct heap *heap, const struct dns_question *question,
                                          const struct dns_name *owner)
{
    const char *why;
    struct dns_draft draft = dns_draft_begin(question);
    if (owner != &asked)
        dns_draft_add(&draft, LDNS_SECTION_ANSWER, &asked, LDNS_RR_TYPE_CNAME, 9, span_of(owner->bytes, owner->size));
    for (int i = 0; i < ADDRESSES; i++) {
        struct ip_address address = {.size = question->type == LDNS_RR_TYPE_A ? 4 : 16};
        address.bytes[address.size - 1] = (uint8_t)i;
        dns_draft_add_address(&draft, LDNS_SECTION_ANSWER, owner, 9, &address);
    }
    return dns_response_make(heap, &draft, &why);
}

static void check_turns(const struct dns_name *owner, uint16_t type)
{
    struct heap *heap = heap_create_system(1 << 20);
    const struct dns_query query = {.question = {asked, type}, .spelling = "\1a\1z"};
    struct dns_response *response = response_with(heap, &query.question, owner);
    size_t aliases = owner != &asked;
    for (size_t turn = 0; turn <= ADDRESSES; turn++) {
        struct buffer out = {.heap = heap};
        ldns_pkt *packet = NULL;
        assert_true(dns_response_write(response, 0, &query, false, &out));
        assert_int_equal(ldns_wire2pkt(&packet, out.data, out.size), LDNS_STATUS_OK);
        assert_int_equal(ldns_pkt_ancount(packet), aliases + ADDRESSES);
        for (size_t i = 0; i < ADDRESSES; i++) {
            const ldns_rr *record = ldns_rr_list_rr(ldns_pkt_answer(packet), aliases + i);
            const ldns_rdf *data = ldns_rr_rdf(record, 0);
            assert_memory_equal(ldns_rdf_data(ldns_rr_owner(record)), owner->bytes, owner->size);
            assert_int_equal(ldns_rdf_data(data)[ldns_rdf_size(data) - 1], (turn + i) % ADDRESSES);
        }
        ldns_pkt_free(packet);
    }
    heap_destroy_system(heap);
}

static void addresses_take_turns_in_being_first(void **state)
{
    (void)state;
    check_turns(&asked, LDNS_RR_TYPE_A);
    check_turns(&asked, LDNS_RR_TYPE_AAAA);
}

static void addresses_behind_an_alias_take_turns_too(void **state)
{
    (void)state;
    check_turns(&target, LDNS_RR_TYPE_A);
    check_turns(&target, LDNS_RR_TYPE_AAAA);
}

/* Each record differs from others only in its section, its owner, its type, its data or the size of that. */
static void a_section_has_each_record_once(void **state)
{
    (void)state;
    enum { KINDS = 512 };
    struct dns_draft draft = dns_draft_begin(&(struct dns_question){asked, LDNS_RR_TYPE_ANY});
    for (uint32_t i = 0; i < 2 * KINDS; i++) {
        const uint8_t data[2] = {(uint8_t)(i % KINDS / 16)};
        dns_draft_add(&draft, i & 1 ? LDNS_SECTION_ANSWER : LDNS_SECTION_ADDITIONAL, i & 2 ? &asked : &target,
                      i & 4 ? LDNS_RR_TYPE_TXT : LDNS_RR_TYPE_NULL, i, span_of(data, i & 8 ? 1 : 2));
    }
    assert_int_equal(ldns_pkt_ancount(draft.packet), KINDS / 2);
    assert_int_equal(ldns_pkt_arcount(draft.packet), KINDS / 2);
    dns_draft_free(&draft);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(addresses_take_turns_in_being_first),
                                       cmocka_unit_test(addresses_behind_an_alias_take_turns_too),
                                       cmocka_unit_test(a_section_has_each_record_once)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
