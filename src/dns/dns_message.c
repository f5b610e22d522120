/* DNS messages (dns_message.h). Sections are those of RFC 1035 unless another is named. */
#include "dns/dns_message.h"

#include "base/panic.h"

enum {
    HEADER_SIZE = 12,
    QUESTION_TAIL_SIZE = 4, /* type and class */
    RECORD_HEAD_SIZE = 10,  /* behind the name: type, class, TTL, and the size of the data */
    POINTER_SIZE = 2,
    POINTER = 0xc000,
    STRING_SIZE_MAX = 255,
    DATAGRAM_SIZE_MIN = 512,
    DATAGRAM_SIZE_MAX = 1232, /* what fits the smallest packet of IPv6 without fragments */
    OPTION_HEAD_SIZE = 4,
    OPTION_EXTENDED_ERROR = 15,
    EDNS_DNSSEC_OK = 0x8000,
};

enum flag {
    FLAG_RESPONSE = 0x8000,
    FLAG_OPCODE = 0x7800,
    FLAG_AUTHORITATIVE = 0x0400,
    FLAG_TRUNCATED = 0x0200,
    FLAG_RECURSION_DESIRED = 0x0100,
    FLAG_CHECKING_DISABLED = 0x0010,
};

/* ---- reading a query ---- */

/* Takes a name off the bytes. A pointer (4.1.4) ends it and is not followed, so no message can make this loop. */
static bool take_name(struct span *rest, bool may_point, struct span *out)
{
    size_t size = 0;
    while (size < rest->size && size < DNS_NAME_SIZE_MAX) {
        uint8_t length = rest->data[size];
        bool points = may_point && length >= POINTER >> 8;
        if (length == 0 || points) {
            out->size = size + (points ? POINTER_SIZE : 1);
            out->data = span_take(rest, out->size);
            return out->data != NULL;
        }
        if (length > DNS_LABEL_SIZE_MAX)
            return false;
        size += 1U + length;
    }
    return false;
}

/* The question is the first name of its message, so it has nothing to point to. */
static bool take_question(struct span *rest, struct dns_query *query)
{
    struct span name;
    const uint8_t *tail = take_name(rest, false, &name) ? span_take(rest, QUESTION_TAIL_SIZE) : NULL;
    if (tail == NULL)
        return false;
    query->name.size = (uint8_t)name.size;
    memcpy(query->name.bytes, name.data, name.size);
    query->type = dns_load_u16(tail);
    query->class = dns_load_u16(tail + 2);
    return true;
}

/* No option changes the answer, so each is only checked for its size. */
static bool are_options(struct span rest)
{
    while (rest.size > 0) {
        const uint8_t *head = span_take(&rest, OPTION_HEAD_SIZE);
        if (head == NULL || span_take(&rest, dns_load_u16(head + 2)) == NULL)
            return false;
    }
    return true;
}

/* Of all records only OPT matters. There may be one, among the additional records, for the root (RFC 6891, 6.1.1). */
static enum dns_code take_record(struct span *rest, bool additional, struct dns_query *query)
{
    struct span name;
    const uint8_t *head = take_name(rest, true, &name) ? span_take(rest, RECORD_HEAD_SIZE) : NULL;
    if (head == NULL)
        return DNS_FORMERR;
    struct span data = {.size = dns_load_u16(head + 8)};
    data.data = span_take(rest, data.size);
    if (dns_load_u16(head) != DNS_OPT)
        return data.data != NULL ? DNS_NOERROR : DNS_FORMERR;
    bool second = query->edns;
    query->edns = true;
    query->datagram_size = dns_load_u16(head + 2);
    query->edns_flags = dns_load_u16(head + 6);
    if (second || !additional || name.size != 1 || data.data == NULL)
        return DNS_FORMERR;
    if (head[5] != 0)
        return DNS_BADVERS;
    return are_options(data) ? DNS_NOERROR : DNS_FORMERR;
}

static enum dns_code take_sections(const uint8_t *header, struct span rest, struct dns_query *query)
{
    uint32_t questions = dns_load_u16(header + 4);
    uint32_t others = (uint32_t)dns_load_u16(header + 6) + dns_load_u16(header + 8);
    uint32_t records = others + dns_load_u16(header + 10);
    if (questions > 1 || (questions == 1 && !take_question(&rest, query)))
        return DNS_FORMERR;
    for (uint32_t i = 0; i < records; i++) {
        enum dns_code code = take_record(&rest, i >= others, query);
        if (code != DNS_NOERROR)
            return code;
    }
    return questions == 1 && rest.size == 0 ? DNS_NOERROR : DNS_FORMERR;
}

bool dns_query_read(struct span bytes, struct dns_query *out)
{
    const uint8_t *header = span_take(&bytes, HEADER_SIZE);
    if (header == NULL || (dns_load_u16(header + 2) & FLAG_RESPONSE) != 0)
        return false;
    *out = (struct dns_query){.id = dns_load_u16(header), .flags = dns_load_u16(header + 2)};
    out->fault = take_sections(header, bytes, out);
    if ((out->flags & FLAG_OPCODE) != 0)
        out->fault = DNS_NOTIMP;
    return true;
}

/* ---- names ---- */

/* Only the letters of ASCII have a case (RFC 4343). No length of a label is such a letter. */
static uint8_t lower(uint8_t byte)
{
    return byte >= 'A' && byte <= 'Z' ? (uint8_t)(byte - 'A' + 'a') : byte;
}

bool dns_zone_read(const char *text, struct dns_name *out)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";
    size_t size = 0;
    if (strlen(text) > DNS_ZONE_TEXT_SIZE_MAX)
        return false;
    do {
        size_t length = strspn(text, allowed);
        if (length == 0 || length > DNS_LABEL_SIZE_MAX || (text[length] != '.' && text[length] != '\0'))
            return false;
        out->bytes[size++] = (uint8_t)length;
        memcpy(out->bytes + size, text, length);
        size += length;
        text += length + (text[length] == '.');
    } while (*text != '\0');
    out->bytes[size++] = 0;
    out->size = (uint8_t)size;
    return true;
}

int dns_depth_in(const struct dns_name *name, const struct dns_name *zone)
{
    int depth = 0;
    size_t at = 0;
    for (; name->size - at > zone->size; depth++)
        at += 1U + name->bytes[at];
    if (name->size - at != zone->size)
        return -1;
    for (size_t i = 0; i < zone->size; i++)
        if (lower(name->bytes[at + i]) != lower(zone->bytes[i]))
            return -1;
    return depth;
}

size_t dns_first_label(const struct dns_name *name, uint8_t out[DNS_LABEL_SIZE_MAX])
{
    for (size_t i = 0; i < name->bytes[0]; i++)
        out[i] = lower(name->bytes[1 + i]);
    return name->bytes[0];
}

/* ---- writing a response; the buffer has room for all of it ---- */

static void put(struct buffer *out, const void *bytes, size_t size)
{
    invariant(buffer_append(out, bytes, size), "room for the whole response was reserved");
}

static void put_u16(struct buffer *out, size_t value)
{
    uint8_t bytes[2];
    dns_store_u16(bytes, value);
    put(out, bytes, sizeof bytes);
}

/* The record's name is the part of the question's name that begins at `name_at`. Its TTL is 0, so that no resolver
 * serves a value that has been overwritten. */
static void put_record_head(struct buffer *out, size_t name_at, enum dns_type type, size_t data_size)
{
    const size_t fields[] = {POINTER | (HEADER_SIZE + name_at), type, DNS_CLASS_IN, 0, 0, data_size};
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++)
        put_u16(out, fields[i]);
}

/* A TXT record has at least one string, and each has at most 255 bytes (3.3.14). */
static size_t txt_data_size(struct span text)
{
    return text.size + (text.size == 0 ? 1 : (text.size + STRING_SIZE_MAX - 1) / STRING_SIZE_MAX);
}

static void put_txt(struct buffer *out, struct span text)
{
    put_record_head(out, 0, DNS_TXT, txt_data_size(text));
    do {
        uint8_t length = text.size < STRING_SIZE_MAX ? (uint8_t)text.size : STRING_SIZE_MAX;
        put(out, &length, 1);
        if (length > 0)
            put(out, span_take(&text, length), length);
    } while (text.size > 0);
}

/* Nobody transfers the zone, so only the last number matters: the time for which a denial may be cached. */
static void put_soa(struct buffer *out, size_t zone_at)
{
    static const char mailbox[] = "\012hostmaster";
    static const uint32_t numbers[] = {1, 3600, 600, 86400, 0}; /* serial, refresh, retry, expire, minimum */
    put_record_head(out, zone_at, DNS_SOA, POINTER_SIZE + strlen(mailbox) + POINTER_SIZE + sizeof numbers);
    put_u16(out, POINTER | (HEADER_SIZE + zone_at));
    put(out, mailbox, strlen(mailbox));
    put_u16(out, POINTER | (HEADER_SIZE + zone_at));
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        put_u16(out, numbers[i] >> 16);
        put_u16(out, numbers[i] & UINT16_MAX);
    }
}

static void put_opt(struct buffer *out, const struct dns_query *query, const struct dns_response *response)
{
    size_t reason_size = response->reason != NULL ? strnlen(response->reason, DNS_REASON_SIZE_MAX) : 0;
    put(out, "", 1);
    put_u16(out, DNS_OPT);
    put_u16(out, DATAGRAM_SIZE_MAX);
    put_u16(out, (size_t)(response->code >> 4) << 8); /* the code's upper bits, and version 0 */
    put_u16(out, query->edns_flags & EDNS_DNSSEC_OK); /* which is copied (RFC 3225) */
    put_u16(out, reason_size > 0 ? OPTION_HEAD_SIZE + 2 + reason_size : 0);
    if (reason_size == 0)
        return;
    put_u16(out, OPTION_EXTENDED_ERROR);
    put_u16(out, 2 + reason_size);
    put_u16(out, 0); /* "other", which the text explains */
    put(out, response->reason, reason_size);
}

static size_t datagram_size_max(const struct dns_query *query)
{
    if (!query->edns || query->datagram_size < DATAGRAM_SIZE_MIN)
        return DATAGRAM_SIZE_MIN;
    return query->datagram_size < DATAGRAM_SIZE_MAX ? query->datagram_size : DATAGRAM_SIZE_MAX;
}

static void put_response(struct buffer *out, const struct dns_query *query, const struct dns_name *zone,
                         const struct dns_response *response, bool truncated)
{
    bool authoritative = response->code == DNS_NOERROR || response->code == DNS_NXDOMAIN;
    bool answers = response->answer != 0 && !truncated, denies = authoritative && response->answer == 0;
    put_u16(out, query->id);
    put_u16(out, FLAG_RESPONSE | (query->flags & (FLAG_OPCODE | FLAG_RECURSION_DESIRED | FLAG_CHECKING_DISABLED)) |
                     (authoritative ? FLAG_AUTHORITATIVE : 0U) | (truncated ? FLAG_TRUNCATED : 0U) |
                     (response->code & 0xfU));
    put_u16(out, query->name.size > 0);
    put_u16(out, answers);
    put_u16(out, denies);
    put_u16(out, query->edns);
    if (query->name.size > 0) {
        put(out, query->name.bytes, query->name.size);
        put_u16(out, query->type);
        put_u16(out, query->class);
    }
    if (answers && response->answer == DNS_TXT)
        put_txt(out, response->text);
    else if (answers || denies)
        put_soa(out, (size_t)query->name.size - zone->size);
    if (query->edns)
        put_opt(out, query, response);
}

bool dns_response_write(const struct dns_query *query, const struct dns_name *zone, const struct dns_response *response,
                        bool datagram, struct buffer *out)
{
    size_t begin = out->size;
    if (!buffer_reserve(out, DATAGRAM_SIZE_MAX + txt_data_size(response->text)))
        return false;
    put_response(out, query, zone, response, false);
    if (datagram && out->size - begin > datagram_size_max(query)) {
        out->size = begin;
        put_response(out, query, zone, response, true);
    }
    return true;
}
