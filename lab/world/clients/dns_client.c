/* The DNS client of the simulator (front_client.h). It asks for recursion, and does not use EDNS.
 *
 *     TYPE name   the data of the answer's records as dig +short prints it, sorted, with ", " between; or null if the
 *                 name has none of that type. Otherwise an error: the response's code, TRUNCATED or REFERRAL */
#include <stdio.h>

#include "contract/reply.h"
#include "front/dns/dns_message.h"
#include "lab/world/clients/front_client.h"

enum { PLAIN_DATAGRAM_SIZE = 512 };

/* NULL: the words are no request. */
static ldns_pkt *query_of(const struct front_request *request)
{
    char words[2][DNS_NAME_SIZE_MAX + 1];
    ldns_pkt *query = NULL;
    if (request->word_count != 2)
        return NULL;
    for (size_t i = 0; i < 2; i++)
        snprintf(words[i], sizeof words[i], "%.*s", (int)request->words[i].size, (const char *)request->words[i].data);
    ldns_rr_type type = ldns_get_rr_type_by_name(words[0]);
    if (type == 0 || ldns_pkt_query_new_frm_str(&query, words[1], type, LDNS_RR_CLASS_IN, LDNS_RD) != LDNS_STATUS_OK)
        return NULL;
    ldns_pkt_set_id(query, (uint16_t)request->number);
    return query;
}

static bool encode(const struct front_request *request, struct buffer *out)
{
    ldns_pkt *query = query_of(request);
    uint8_t *wire = NULL;
    size_t size = 0;
    bool written = query != NULL && ldns_pkt2wire(&wire, query, &size) == LDNS_STATUS_OK &&
                   (request->datagram || buffer_append(out, (uint8_t[]){(uint8_t)(size >> 8), (uint8_t)size}, 2)) &&
                   buffer_append(out, wire, size);
    free(wire);
    ldns_pkt_free(query);
    return written;
}

static bool reply_records(ldns_rr_list *records, struct buffer *value)
{
    struct buffer text = {.heap = value->heap};
    bool written = true;
    ldns_rr_list_sort(records);
    for (size_t i = 0; i < ldns_rr_list_rr_count(records); i++) {
        const ldns_rr *record = ldns_rr_list_rr(records, i);
        for (size_t j = 0; j < ldns_rr_rd_count(record); j++) {
            const char *between = j > 0 ? " " : i > 0 ? ", " : "";
            char *field = ldns_rdf2str(ldns_rr_rdf(record, j));
            written = written && field != NULL && buffer_append(&text, between, strlen(between)) &&
                      buffer_append(&text, field, strlen(field));
            free(field);
        }
    }
    written = written && reply_bulk(value, buffer_span(&text));
    buffer_free(&text);
    return written;
}

/* False: it is no response to that query. */
static bool reply_response(const ldns_pkt *query, const ldns_pkt *response, bool datagram, struct buffer *value)
{
    const ldns_lookup_table *code = ldns_lookup_by_id(ldns_rcodes, (int)ldns_pkt_get_rcode(response));
    const ldns_rr *authority = ldns_rr_list_rr(ldns_pkt_authority(response), 0);
    bool denies = authority != NULL && ldns_rr_get_type(authority) == LDNS_RR_TYPE_SOA;
    if (code == NULL || !ldns_pkt_qr(response) || ldns_pkt_id(response) != ldns_pkt_id(query) ||
        ldns_rr_list_compare(ldns_pkt_question(response), ldns_pkt_question(query)) != 0)
        return false;
    if (ldns_pkt_tc(response))
        return datagram && reply_error(value, "TRUNCATED");
    if (code->id != LDNS_RCODE_NOERROR)
        return denies == (code->id == LDNS_RCODE_NXDOMAIN) && reply_error(value, code->name);
    if (ldns_pkt_ancount(response) > 0)
        return reply_records(ldns_pkt_answer(response), value);
    return denies ? reply_null(value) : authority != NULL && !ldns_pkt_aa(response) && reply_error(value, "REFERRAL");
}

static bool decode(const struct front_request *request, struct span bytes, struct buffer *value)
{
    const uint8_t *size = request->datagram ? NULL : span_take(&bytes, 2);
    if (!request->datagram && (size == NULL || bytes.size < ldns_read_uint16(size)))
        return false;
    ldns_pkt *query = query_of(request), *response = NULL;
    bool sound = query != NULL && (!request->datagram || bytes.size <= PLAIN_DATAGRAM_SIZE) &&
                 ldns_wire2pkt(&response, bytes.data, bytes.size) == LDNS_STATUS_OK &&
                 reply_response(query, response, request->datagram, value);
    ldns_pkt_free(query);
    ldns_pkt_free(response);
    return sound || reply_error(value, "MALFORMED");
}

const struct front_client dns_front_client = {.encode = encode, .decode = decode};
