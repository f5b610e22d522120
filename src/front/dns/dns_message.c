/* The messages of DNS (dns_message.h). */
#include "front/dns/dns_message.h"

enum {
    QUESTION_TAIL_SIZE = 4, /* type and class */
    RECORD_HEAD_SIZE = 10,  /* behind the owner: type, class, TTL and the size of the data */
    POINTER_SIZE = 2,
    PLAIN_DATAGRAM_SIZE = 512,
    OPT_SIZE = 1 + RECORD_HEAD_SIZE,
    REASON_HEAD_SIZE = 6,
    REASON_SIZE_MAX = 200, /* so that it fits any datagram beside the longest question */
    OPTION_EXTENDED_ERROR = 15,
    OPT_DNSSEC_OK = 0x8000,
};

/* ---- queries ---- */

static bool read_question(struct span bytes, size_t *at, struct dns_query *out)
{
    ldns_rdf *name = NULL;
    if (ldns_wire2dname(&name, bytes.data, bytes.size, at) != LDNS_STATUS_OK)
        return false;
    struct span wire = span_of(ldns_rdf_data(name), ldns_rdf_size(name));
    bool valid = wire.size <= DNS_NAME_SIZE_MAX && *at + QUESTION_TAIL_SIZE <= bytes.size &&
                 span_equal(wire, span_of(bytes.data + LDNS_HEADER_SIZE, *at - LDNS_HEADER_SIZE));
    if (valid) {
        memcpy(out->spelling, wire.data, wire.size);
        out->question = (struct dns_question){dns_name_of_wire(wire), ldns_read_uint16(bytes.data + *at)};
        out->class = ldns_read_uint16(bytes.data + *at + 2);
        *at += QUESTION_TAIL_SIZE;
    }
    ldns_rdf_deep_free(name);
    return valid;
}

static uint8_t read_edns(const ldns_rr *record, struct dns_query *out)
{
    if (out->edns || ldns_rdf_size(ldns_rr_owner(record)) != 1)
        return LDNS_RCODE_FORMERR;
    unsigned size = ldns_rr_get_class(record);
    out->edns = true;
    out->dnssec_ok = (ldns_rr_ttl(record) & OPT_DNSSEC_OK) != 0;
    if (size > PLAIN_DATAGRAM_SIZE)
        out->datagram_size = (uint16_t)(size < DNS_OFFERED_SIZE_MAX ? size : DNS_OFFERED_SIZE_MAX);
    /* Resolvers offer neither of these sizes. They are HAProxy's usual and its greatest. */
    out->ignores_truncated = (size == PLAIN_DATAGRAM_SIZE || size == DNS_OFFERED_SIZE_MAX) &&
                             (out->question.type == LDNS_RR_TYPE_A || out->question.type == LDNS_RR_TYPE_AAAA);
    return (ldns_rr_ttl(record) >> 16 & 0xff) != 0 ? DNS_RCODE_BADVERS : LDNS_RCODE_NOERROR;
}

static uint8_t read_body(struct span bytes, struct dns_query *out)
{
    size_t at = LDNS_HEADER_SIZE;
    unsigned before = (unsigned)LDNS_ANCOUNT(bytes.data) + LDNS_NSCOUNT(bytes.data);
    unsigned count = before + LDNS_ARCOUNT(bytes.data);
    if (LDNS_QDCOUNT(bytes.data) != 1 || !read_question(bytes, &at, out) || bytes.size > DNS_QUERY_SIZE_MAX ||
        count > DNS_QUERY_RECORDS_MAX)
        return LDNS_RCODE_FORMERR;
    for (unsigned i = 0; i < count; i++) {
        ldns_rr *record = NULL;
        if (ldns_wire2rr(&record, bytes.data, bytes.size, &at, LDNS_SECTION_ADDITIONAL) != LDNS_STATUS_OK)
            return LDNS_RCODE_FORMERR;
        uint8_t fault = LDNS_RCODE_NOERROR;
        if (ldns_rr_get_type(record) == LDNS_RR_TYPE_OPT)
            fault = i < before ? LDNS_RCODE_FORMERR : read_edns(record, out);
        ldns_rr_free(record);
        if (fault != LDNS_RCODE_NOERROR)
            return fault;
    }
    return at == bytes.size ? LDNS_RCODE_NOERROR : LDNS_RCODE_FORMERR;
}

bool dns_query_read(struct span bytes, struct dns_query *out)
{
    if (bytes.size < LDNS_HEADER_SIZE || LDNS_QR_WIRE(bytes.data))
        return false;
    *out = (struct dns_query){.id = LDNS_ID_WIRE(bytes.data),
                              .opcode = (uint8_t)LDNS_OPCODE_WIRE(bytes.data),
                              .recursion_desired = LDNS_RD_WIRE(bytes.data),
                              .checking_disabled = LDNS_CD_WIRE(bytes.data),
                              .datagram_size = PLAIN_DATAGRAM_SIZE};
    out->fault = read_body(bytes, out);
    if (out->opcode != LDNS_PACKET_QUERY)
        out->fault = LDNS_RCODE_NOTIMPL;
    return true;
}

bool dns_query_write(const struct dns_question *question, uint16_t id, struct buffer *out)
{
    struct dns_draft draft = dns_draft_begin(question);
    uint8_t *wire = NULL;
    size_t size = 0;
    if (!draft.failed) {
        ldns_pkt_set_id(draft.packet, id);
        ldns_pkt_set_rd(draft.packet, true);
        ldns_pkt_set_edns_udp_size(draft.packet, DNS_DATAGRAM_SIZE_MAX);
    }
    bool written = !draft.failed && ldns_pkt2wire(&wire, draft.packet, &size) == LDNS_STATUS_OK &&
                   buffer_append(out, wire, size);
    free(wire);
    dns_draft_free(&draft);
    return written;
}

/* ---- drafts ---- */

static void push(struct dns_draft *draft, ldns_pkt_section section, ldns_rr *record)
{
    if (draft->failed || record == NULL || !ldns_pkt_push_rr(draft->packet, section, record)) {
        ldns_rr_free(record);
        draft->failed = true;
    }
}

static ldns_rr *new_record(const struct dns_name *owner, ldns_rr_type type, uint32_t ttl)
{
    ldns_rr *record = ldns_rr_new();
    ldns_rdf *name = record != NULL ? ldns_rdf_new_frm_data(LDNS_RDF_TYPE_DNAME, owner->size, owner->bytes) : NULL;
    if (name == NULL) {
        ldns_rr_free(record);
        return NULL;
    }
    ldns_rr_set_owner(record, name);
    ldns_rr_set_type(record, type);
    ldns_rr_set_ttl(record, ttl);
    return record;
}

/* The spans point into the record. */
struct added {
    ldns_rbnode_t node; /* its key is this struct */
    ldns_pkt_section section;
    ldns_rr_type type;
    struct span owner, data;
};

static int compare_added(const void *one, const void *other)
{
    const struct added *a = one, *b = other;
    if (a->section != b->section)
        return a->section < b->section ? -1 : 1;
    if (a->type != b->type)
        return a->type < b->type ? -1 : 1;
    int order = span_compare(a->data, b->data);
    return order != 0 ? order : span_compare(a->owner, b->owner);
}

static void free_added(ldns_rbnode_t *node, void *context)
{
    (void)context;
    free(node);
}

struct dns_draft dns_draft_begin(const struct dns_question *question)
{
    struct dns_draft draft = {.packet = ldns_pkt_new()};
    ldns_rbtree_init(&draft.added, compare_added);
    draft.failed = draft.packet == NULL;
    push(&draft, LDNS_SECTION_QUESTION, new_record(&question->name, question->type, 0));
    return draft;
}

void dns_draft_free(struct dns_draft *draft)
{
    if (draft->packet != NULL)
        ldns_traverse_postorder(&draft->added, free_added, NULL);
    ldns_pkt_free(draft->packet);
    draft->packet = NULL;
}

static struct span span_of_rdf(const ldns_rdf *rdf)
{
    return span_of(ldns_rdf_data(rdf), ldns_rdf_size(rdf));
}

static void note_added(struct dns_draft *draft, ldns_pkt_section section, const ldns_rr *record)
{
    struct added *added = malloc(sizeof *added);
    if (added == NULL) {
        draft->failed = true;
        return;
    }
    *added = (struct added){.node.key = added,
                            .section = section,
                            .type = ldns_rr_get_type(record),
                            .owner = span_of_rdf(ldns_rr_owner(record)),
                            .data = span_of_rdf(ldns_rr_rdf(record, 0))};
    (void)ldns_rbtree_insert(&draft->added, &added->node);
}

/* The data is one opaque field, so names in it are never compressed, as RFC 2782 demands for SRV. */
void dns_draft_add(struct dns_draft *draft, ldns_pkt_section section, const struct dns_name *owner, ldns_rr_type type,
                   uint32_t ttl, struct span data)
{
    draft->oversized |= data.size > DNS_RESPONSE_SIZE_MAX;
    const struct added wanted = {{0}, section, type, span_of(owner->bytes, owner->size), data};
    if (draft->failed || draft->oversized || ldns_rbtree_search(&draft->added, &wanted) != NULL)
        return;
    ldns_rr *record = new_record(owner, type, ttl);
    ldns_rdf *field = record != NULL ? ldns_rdf_new_frm_data(LDNS_RDF_TYPE_UNKNOWN, data.size, data.data) : NULL;
    if (field == NULL || !ldns_rr_push_rdf(record, field)) {
        ldns_rdf_deep_free(field);
        draft->failed = true;
    }
    push(draft, section, record);
    if (!draft->failed)
        note_added(draft, section, record);
}

void dns_draft_add_address(struct dns_draft *draft, ldns_pkt_section section, const struct dns_name *owner,
                           uint32_t ttl, const struct ip_address *address)
{
    dns_draft_add(draft, section, owner, address->size == 4 ? LDNS_RR_TYPE_A : LDNS_RR_TYPE_AAAA, ttl,
                  span_of(address->bytes, address->size));
}

/* Names that came as pointers may have made the data larger than 16 bits can say, and ldns would not notice. */
void dns_draft_add_copy(struct dns_draft *draft, ldns_pkt_section section, const ldns_rr *record, uint32_t ttl)
{
    draft->oversized |= ldns_rr_uncompressed_size(record) > DNS_RESPONSE_SIZE_MAX;
    if (draft->oversized)
        return;
    ldns_rr *copy = ldns_rr_clone(record);
    if (copy != NULL)
        ldns_rr_set_ttl(copy, ttl);
    push(draft, section, copy);
}

/* ---- responses; their bytes are ldns' own, so the walks check nothing ---- */

static size_t behind_name(const uint8_t *bytes, size_t at)
{
    while (bytes[at] != 0 && bytes[at] <= DNS_LABEL_SIZE_MAX)
        at += 1U + bytes[at];
    return at + (bytes[at] == 0 ? 1 : POINTER_SIZE);
}

static size_t behind_record(const uint8_t *bytes, size_t at)
{
    at = behind_name(bytes, at) + RECORD_HEAD_SIZE;
    return at + ldns_read_uint16(bytes + at - 2);
}

static size_t behind_question(const uint8_t *bytes)
{
    return behind_name(bytes, LDNS_HEADER_SIZE) + QUESTION_TAIL_SIZE;
}

/* The records of a set have one owner. Behind an alias the first spells it out, and the rest point to it. No pointer
 * leads into or out of the data of these types, so it can change its place. */
static void note_answer(struct dns_response *response, size_t at, size_t end)
{
    const uint8_t *bytes = response->bytes;
    size_t head = behind_name(bytes, at);
    uint16_t type = ldns_read_uint16(bytes + head);
    if (type != LDNS_RR_TYPE_A && type != LDNS_RR_TYPE_AAAA && type != LDNS_RR_TYPE_SRV) {
        response->set.count = 0;
    } else if (response->set.count > 0 && head - at == POINTER_SIZE &&
               memcmp(bytes + response->set.at, bytes + head, RECORD_HEAD_SIZE - 2) == 0) {
        response->set.count++;
    } else {
        response->set.at = (uint32_t)head;
        response->set.count = 1;
    }
    response->set.end = (uint32_t)end;
}

static void survey(struct dns_response *response)
{
    const uint8_t *bytes = response->bytes;
    size_t at = behind_question(bytes);
    for (unsigned i = 0; i < (unsigned)LDNS_ANCOUNT(bytes) + LDNS_NSCOUNT(bytes); i++) {
        size_t end = behind_record(bytes, at);
        if (i < LDNS_ANCOUNT(bytes))
            note_answer(response, at, end);
        at = end;
    }
    response->needed_size = LDNS_ANCOUNT(bytes) == 0 ? response->size : (uint32_t)at;
}

struct dns_response *dns_response_make(struct heap *heap, struct dns_draft *draft, const char **why)
{
    uint8_t *wire = NULL;
    size_t size = 0;
    struct dns_response *response = NULL;
    *why = "this node has no memory left for the query";
    if (!draft->failed && ldns_pkt2wire(&wire, draft->packet, &size) == LDNS_STATUS_OK)
        response = heap_alloc(heap, sizeof *response + size);
    if (response != NULL) {
        *response = (struct dns_response){.reason = draft->reason, .size = (uint32_t)size};
        memcpy(response->bytes, wire, size);
        survey(response);
    }
    free(wire);
    dns_draft_free(draft);
    if (response == NULL || (!draft->oversized && response->needed_size <= DNS_RESPONSE_SIZE_MAX))
        return response;
    *why = "the records of this name are over the limit of 65000 bytes for a response";
    heap_free(heap, response);
    return NULL;
}

/* ---- the message for one query ---- */

static size_t reason_size(const char *reason)
{
    return reason == NULL ? 0 : REASON_HEAD_SIZE + strnlen(reason, REASON_SIZE_MAX);
}

/* Completes the message that begins at `begin` and ends the buffer. */
static bool finish(const struct dns_query *query, unsigned code, const char *reason, size_t begin, struct buffer *out)
{
    size_t data_size = reason_size(reason);
    uint8_t *opt = buffer_grow(out, query->edns ? OPT_SIZE + data_size : 0);
    if (opt == NULL)
        return false;
    uint8_t *message = out->data + begin;
    ldns_write_uint16(message, query->id);
    message[2] |= (uint8_t)(LDNS_QR_MASK | (unsigned)query->opcode << LDNS_OPCODE_SHIFT | query->recursion_desired);
    message[3] |= (uint8_t)((query->checking_disabled ? LDNS_CD_MASK : 0) | (code & LDNS_RCODE_MASK));
    memcpy(message + LDNS_HEADER_SIZE, query->spelling, query->question.name.size);
    if (!query->edns)
        return true;
    ldns_write_uint16(message + LDNS_ARCOUNT_OFF, (uint16_t)(LDNS_ARCOUNT(message) + 1));
    opt[0] = 0;
    ldns_write_uint16(opt + 1, LDNS_RR_TYPE_OPT);
    ldns_write_uint16(opt + 3, DNS_DATAGRAM_SIZE_MAX);
    ldns_write_uint32(opt + 5, code >> 4 << 24 | (query->dnssec_ok ? OPT_DNSSEC_OK : 0));
    ldns_write_uint16(opt + 9, (uint16_t)data_size);
    if (reason != NULL) {
        ldns_write_uint16(opt + OPT_SIZE, OPTION_EXTENDED_ERROR);
        ldns_write_uint16(opt + OPT_SIZE + 2, (uint16_t)(data_size - 4));
        ldns_write_uint16(opt + OPT_SIZE + 4, 0); /* "other": the text says it */
        memcpy(opt + OPT_SIZE + REASON_HEAD_SIZE, reason, data_size - REASON_HEAD_SIZE);
    }
    return true;
}

static bool write_bare(const struct dns_query *query, unsigned flags, unsigned code, const char *reason,
                       struct buffer *out)
{
    size_t begin = out->size, name_size = query->question.name.size;
    uint8_t *message = buffer_grow(out, LDNS_HEADER_SIZE + (name_size > 0 ? name_size + QUESTION_TAIL_SIZE : 0));
    if (message == NULL)
        return false;
    memset(message, 0, LDNS_HEADER_SIZE);
    message[2] = (uint8_t)flags;
    if (name_size > 0) {
        ldns_write_uint16(message + LDNS_QDCOUNT_OFF, 1);
        ldns_write_uint16(message + LDNS_HEADER_SIZE + name_size, query->question.type);
        ldns_write_uint16(message + LDNS_HEADER_SIZE + name_size + 2, query->class);
    }
    return finish(query, code, reason, begin, out);
}

bool dns_failure_write(const struct dns_query *query, unsigned code, const char *reason, struct buffer *out)
{
    return write_bare(query, 0, code, reason, out);
}

bool dns_truncation_write(const struct dns_query *query, struct buffer *out)
{
    return write_bare(query, LDNS_TC_MASK, LDNS_RCODE_NOERROR, NULL, out);
}

/* Between two records of the set stands the pointer to their owner. */
static void rotate(struct dns_response *response, uint8_t *message)
{
    const uint8_t *bytes = response->bytes;
    size_t at = response->set.at, first = at, end = response->set.end;
    for (uint32_t skipped = response->rotations++ % response->set.count; skipped > 0; skipped--)
        first += RECORD_HEAD_SIZE + POINTER_SIZE + (size_t)ldns_read_uint16(bytes + first + RECORD_HEAD_SIZE - 2);
    if (first == at)
        return;
    memcpy(message + at, bytes + first, end - first);
    memcpy(message + at + end - first, bytes + first - POINTER_SIZE, POINTER_SIZE);
    memcpy(message + at + end - first + POINTER_SIZE, bytes + at, first - at - POINTER_SIZE);
}

/* Keeps the records of the answer that fit, and returns the new size. */
static size_t truncate_answer(uint8_t *message, size_t room, const struct dns_query *query)
{
    size_t size = behind_question(message);
    uint16_t count = 0;
    for (; count < LDNS_ANCOUNT(message) && behind_record(message, size) <= room; count++)
        size = behind_record(message, size);
    ldns_write_uint16(message + LDNS_ANCOUNT_OFF, count);
    ldns_write_uint16(message + LDNS_NSCOUNT_OFF, 0);
    if (!query->ignores_truncated || count == 0)
        LDNS_TC_SET(message);
    return size;
}

static void lower_ttls(uint8_t *message, size_t size, uint32_t age_s)
{
    for (size_t at = behind_question(message); at < size; at = behind_record(message, at)) {
        uint8_t *field = message + behind_name(message, at) + 4;
        uint32_t ttl = ldns_read_uint32(field);
        ldns_write_uint32(field, ttl > age_s ? ttl - age_s : 0);
    }
}

bool dns_response_write(struct dns_response *response, uint32_t age_s, const struct dns_query *query, bool datagram,
                        struct buffer *out)
{
    size_t room = datagram ? query->datagram_size : UINT16_MAX, begin = out->size;
    room -= query->edns ? OPT_SIZE + reason_size(response->reason) : 0;
    size_t size = response->size <= room ? response->size : response->needed_size;
    if (!buffer_append(out, response->bytes, size))
        return false;
    uint8_t *message = out->data + begin;
    if (response->set.count > 1)
        rotate(response, message);
    if (response->size > room)
        ldns_write_uint16(message + LDNS_ARCOUNT_OFF, 0);
    if (size > room)
        size = truncate_answer(message, room, query);
    out->size = begin + size;
    if (age_s > 0)
        lower_ttls(message, size, age_s);
    return finish(query, LDNS_RCODE_NOERROR, response->reason, begin, out);
}
