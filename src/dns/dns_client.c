/* The DNS client of the simulator (access/front_kind.h). It shares no code with the server's messages, so that it
 * checks them, and it does not use EDNS.
 *
 *     TXT name, A name   the record's text, or null if the name has none; else the code as an error, or TRUNCATED
 *     GET key            the TXT record of that key's name, answered as the Redis command would be */
#include <stdio.h>

#include "contract/reply.h"
#include "dns/dns_front.h"

enum { QUESTION_AT = 12, QUERY_SIZE_MAX = 512, TYPE_A = 1, TYPE_SOA = 6, TYPE_TXT = 16, CODE_NXDOMAIN = 3 };

struct query {
    uint8_t bytes[QUERY_SIZE_MAX];
    size_t size;
};

static size_t number_at(const uint8_t *bytes)
{
    return (size_t)bytes[0] << 8 | bytes[1];
}

static bool is_verb(const struct front_request *request, const char *verb)
{
    return request->word_count == 2 && span_equal(request->words[0], span_string(verb));
}

static bool name_of(const struct front_request *request, char *out, size_t size)
{
    if (!is_verb(request, "TXT") && !is_verb(request, "A") && !is_verb(request, "GET"))
        return false;
    struct span word = request->words[1], prefix = span_string(request->values[DNS_OPTION_PREFIX]);
    if (!is_verb(request, "GET"))
        return (size_t)snprintf(out, size, "%.*s", (int)word.size, (const char *)word.data) < size;
    const uint8_t *begin = span_take(&word, prefix.size);
    return begin != NULL && span_equal(span_of(begin, prefix.size), prefix) &&
           (size_t)snprintf(out, size, "%.*s.%s", (int)word.size, (const char *)word.data,
                            request->values[DNS_OPTION_ZONE]) < size;
}

static bool query_of(const struct front_request *request, struct query *out)
{
    char name[254];
    if (!name_of(request, name, sizeof name))
        return false;
    *out = (struct query){{(uint8_t)(request->number >> 8), (uint8_t)request->number, [5] = 1}, QUESTION_AT};
    for (const char *label = name; *label != '\0';) {
        size_t length = strcspn(label, ".");
        out->bytes[out->size++] = (uint8_t)length;
        memcpy(out->bytes + out->size, label, length);
        out->size += length;
        label += length + (label[length] == '.');
    }
    const uint8_t tail[] = {0, 0, is_verb(request, "A") ? TYPE_A : TYPE_TXT, 0, 1};
    memcpy(out->bytes + out->size, tail, sizeof tail);
    out->size += sizeof tail;
    return true;
}

static bool encode(const struct front_request *request, struct buffer *out)
{
    struct query query;
    if (!query_of(request, &query))
        return false;
    const uint8_t size[] = {(uint8_t)(query.size >> 8), (uint8_t)query.size};
    return (request->datagram || buffer_append(out, size, sizeof size)) && buffer_append(out, query.bytes, query.size);
}

/* The data of the one record that the bytes hold, whose name is a pointer. False: they hold anything else. */
static bool take_record(struct span *bytes, size_t type)
{
    const uint8_t *head = span_take(bytes, 12);
    return head != NULL && head[0] >= 0xc0 && number_at(head + 2) == type && number_at(head + 10) == bytes->size;
}

static bool reply_text(struct span data, struct buffer *value)
{
    struct buffer text = {.heap = value->heap};
    bool whole = data.size > 0;
    while (whole && data.size > 0) {
        size_t length = *span_take(&data, 1);
        const uint8_t *string = span_take(&data, length);
        whole = string != NULL && buffer_append(&text, string, length);
    }
    whole = whole && reply_bulk(value, buffer_span(&text));
    buffer_free(&text);
    return whole;
}

/* False: it is no response to that query. */
static bool reply_response(const struct front_request *request, struct span bytes, struct buffer *value)
{
    static const char *const codes[] = {"NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED"};
    struct query query;
    const uint8_t *head = query_of(request, &query) ? span_take(&bytes, query.size) : NULL;
    if (head == NULL || number_at(head) != number_at(query.bytes) || (head[2] & 0x80) == 0 ||
        memcmp(head + QUESTION_AT, query.bytes + QUESTION_AT, query.size - QUESTION_AT) != 0 ||
        (request->datagram && query.size + bytes.size > QUERY_SIZE_MAX))
        return false;
    bool as_get = is_verb(request, "GET");
    size_t code = head[3] & 0xfU;
    if ((head[2] & 0x02) != 0)
        return request->datagram && reply_error(value, as_get ? "TRYAGAIN over TCP" : "TRUNCATED");
    if (code != 0 && code != CODE_NXDOMAIN)
        return code < sizeof codes / sizeof codes[0] && bytes.size == 0 &&
               reply_error(value, as_get && code == 2 ? "TRYAGAIN after SERVFAIL" : codes[code]);
    if (code == 0 && number_at(head + 6) == 1)
        return take_record(&bytes, TYPE_TXT) && reply_text(bytes, value);
    if (number_at(head + 6) != 0 || number_at(head + 8) != 1 || !take_record(&bytes, TYPE_SOA))
        return false;
    if (as_get)
        return code == CODE_NXDOMAIN ? reply_null(value) : reply_error(value, "WRONGTYPE");
    return code == CODE_NXDOMAIN ? reply_error(value, codes[code]) : reply_null(value);
}

static bool decode(const struct front_request *request, struct span bytes, struct buffer *value)
{
    const uint8_t *size = request->datagram ? NULL : span_take(&bytes, 2);
    if (!request->datagram && (size == NULL || bytes.size < number_at(size)))
        return false;
    return reply_response(request, bytes, value) || reply_error(value, "MALFORMED");
}

/* The keys of drawn runs have no prefix. */
const struct front_client dns_front_client = {.options = "dns-prefix=", .encode = encode, .decode = decode};
