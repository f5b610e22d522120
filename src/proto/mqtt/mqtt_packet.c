/* Reading and writing packets (mqtt_packet.h). A table gives each type's parts, which always stand in the order of
 * `enum part`. */
#include "proto/mqtt/mqtt_wire.h"

enum part {
    GREETING = 1 << 0, /* the protocol's name and version, the flags and the keep-alive */
    PRESENT = 1 << 1,
    TOPIC = 1 << 2,
    ID = 1 << 3,
    REASON = 1 << 4,
    PROPERTIES = 1 << 5,
    /* The rest of the packet: */
    LOGIN = 1 << 6,
    PAYLOAD = 1 << 7,
    FILTERS = 1 << 8,
    CODES = 1 << 9,
    /* These are no parts: */
    SHORT = 1 << 10,  /* properties that are empty may be left out, and then a reason of 0 too */
    ABSENT = 1 << 11, /* the version has no such packet */
};

enum { BOTH = MQTT_CLIENT | MQTT_SERVER, OUTCOME = REASON | PROPERTIES | SHORT };

#define CODES_OF(text) (const uint8_t *)(text), sizeof(text) - 1
#define PUBLISH_CODES CODES_OF("\x00\x10\x80\x83\x87\x90\x91\x97\x99")

static const struct shape {
    const char *name;
    uint8_t senders, flags;
    uint16_t parts_311, parts_5;
    struct span codes; /* that version 5 allows */
} shapes[16] = {
    {"?", 0, 0, ABSENT, ABSENT, {0}},
    {"CONNECT", MQTT_CLIENT, 0, GREETING | LOGIN, GREETING | PROPERTIES | LOGIN, {0}},
    {"CONNACK",
     MQTT_SERVER,
     0,
     PRESENT | REASON,
     PRESENT | REASON | PROPERTIES,
     {CODES_OF("\x00\x80\x81\x82\x83\x84\x85\x86\x87\x88\x89\x8a\x8c\x90\x95\x97\x99\x9a\x9b\x9c\x9d\x9f")}},
    {"PUBLISH", BOTH, 0, TOPIC | ID | PAYLOAD, TOPIC | ID | PROPERTIES | PAYLOAD, {0}},
    {"PUBACK", BOTH, 0, ID, ID | OUTCOME, {PUBLISH_CODES}},
    {"PUBREC", BOTH, 0, ID, ID | OUTCOME, {PUBLISH_CODES}},
    {"PUBREL", BOTH, 2, ID, ID | OUTCOME, {CODES_OF("\x00\x92")}},
    {"PUBCOMP", BOTH, 0, ID, ID | OUTCOME, {CODES_OF("\x00\x92")}},
    {"SUBSCRIBE", MQTT_CLIENT, 2, ID | FILTERS, ID | PROPERTIES | FILTERS, {0}},
    {"SUBACK",
     MQTT_SERVER,
     0,
     ID | CODES,
     ID | PROPERTIES | CODES,
     {CODES_OF("\x00\x01\x02\x80\x83\x87\x8f\x91\x97\x9e\xa1\xa2")}},
    {"UNSUBSCRIBE", MQTT_CLIENT, 2, ID | FILTERS, ID | PROPERTIES | FILTERS, {0}},
    {"UNSUBACK", MQTT_SERVER, 0, ID, ID | PROPERTIES | CODES, {CODES_OF("\x00\x11\x80\x83\x87\x8f\x91")}},
    {"PINGREQ", MQTT_CLIENT, 0, 0, 0, {0}},
    {"PINGRESP", MQTT_SERVER, 0, 0, 0, {0}},
    {"DISCONNECT",
     BOTH,
     0,
     0,
     OUTCOME,
     {CODES_OF(
         "\x00\x04\x80\x81\x82\x83\x87\x89\x8b\x8c\x8d\x8e\x8f\x90\x93\x94\x95\x96\x97\x98\x99\x9a\x9b\x9c\x9d\x9e"
         "\x9f\xa0\xa1\xa2")}},
    {"AUTH", BOTH, 0, ABSENT, OUTCOME, {CODES_OF("\x00\x18\x19")}},
};

enum { PUBLISH_RETAIN = 1, PUBLISH_QOS_SHIFT = 1, PUBLISH_DUP = 8 };
enum { BRIDGE = 0x80 };
enum { RESERVED = 1, CLEAN = 2, WILL = 4, WILL_QOS_SHIFT = 3, WILL_RETAIN = 32, PASSWORD = 64, USER = 128 };

#define CUT_SHORT WIRE_MALFORMED("the packet ends too early, or has a string that is not UTF-8 or contains U+0000")
#define BAD_TOPIC ((struct mqtt_verdict){MQTT_BAD_TOPIC, "a topic name must not be empty or contain wildcards"})

const char *mqtt_type_name(unsigned type)
{
    return shapes[type <= MQTT_AUTH ? type : 0].name;
}

bool mqtt_reason_fits(enum mqtt_type type, uint8_t reason)
{
    const struct span *codes = &shapes[type].codes;
    return codes->size > 0 && memchr(codes->data, reason, codes->size) != NULL;
}

static unsigned parts_of(const struct mqtt_packet *packet, enum mqtt_version version)
{
    const struct shape *shape = &shapes[packet->type & 15];
    unsigned parts = version == MQTT_5 ? shape->parts_5 : shape->parts_311;
    return packet->type == MQTT_PUBLISH && packet->qos == 0 ? parts & ~(unsigned)ID : parts;
}

int64_t mqtt_packet_size(struct span bytes)
{
    struct span rest = bytes;
    uint32_t size;
    if (span_take(&rest, 1) != NULL && wire_take_variable(&rest, &size))
        return (int64_t)(bytes.size - rest.size) + size;
    bool unfinished = bytes.size < 2 ||
                      (bytes.size < MQTT_HEADER_SIZE_MAX && rest.size == 0 && bytes.data[bytes.size - 1] >= 0x80);
    return unfinished ? 0 : -1;
}

bool mqtt_filter_next(struct span *list, struct span *filter, uint8_t *options)
{
    uint32_t byte = 0;
    if (!wire_take_binary(list, filter) || (options != NULL && !wire_take_fixed(list, 1, &byte)))
        return false;
    if (options != NULL)
        *options = (uint8_t)byte;
    return true;
}

bool mqtt_filter_append(struct buffer *list, struct span filter, const uint8_t *options)
{
    struct wire_pen pen = {.size = 2 + filter.size + (options != NULL), .too_long = filter.size > UINT16_MAX};
    if (!wire_begin_writing(&pen, list))
        return false;
    wire_put_binary(&pen, filter);
    wire_put_bytes(&pen, span_of(options, options != NULL));
    return true;
}

/* ---- reading ---- */

struct reader {
    struct span rest;
    enum mqtt_version version;
    enum mqtt_sender sender;
    struct mqtt_packet *out;
};

static struct mqtt_verdict read_header(struct reader *reader)
{
    struct mqtt_packet *out = reader->out;
    uint32_t first, size;
    if (!wire_take_fixed(&reader->rest, 1, &first) || !wire_take_variable(&reader->rest, &size) ||
        size != reader->rest.size)
        return WIRE_MALFORMED("the packet's length is wrong");
    out->type = (uint8_t)(first >> 4);
    if (parts_of(out, reader->version) & ABSENT)
        return WIRE_MALFORMED("this version of MQTT has no such type of packet");
    if (!(shapes[out->type].senders & reader->sender) ||
        (out->type == MQTT_DISCONNECT && reader->version != MQTT_5 && reader->sender == MQTT_SERVER))
        return WIRE_FORBIDDEN("this type of packet goes in the other direction");
    if (reader->version == MQTT_31 && shapes[out->type].flags != 0) /* it marks these as duplicates too */
        first &= ~(uint32_t)PUBLISH_DUP;
    if (out->type != MQTT_PUBLISH)
        return (first & 15) == shapes[out->type].flags ? WIRE_OK : WIRE_MALFORMED("the packet's flags are wrong");
    out->retain = first & PUBLISH_RETAIN;
    out->qos = first >> PUBLISH_QOS_SHIFT & MQTT_QOS_BITS;
    out->dup = first & PUBLISH_DUP;
    if (out->qos > 2)
        return WIRE_MALFORMED("the quality of service must be 0, 1 or 2");
    return out->dup && out->qos == 0 ? WIRE_FORBIDDEN("a message with QoS 0 cannot be a duplicate") : WIRE_OK;
}

static struct mqtt_verdict read_greeting(struct reader *reader)
{
    struct mqtt_packet *out = reader->out;
    struct span name;
    uint32_t version, flags, keep_alive_s;
    if (!wire_take_binary(&reader->rest, &name) || !wire_take_fixed(&reader->rest, 1, &version))
        return CUT_SHORT;
    bool current = span_equal(name, span_string("MQTT"));
    if (!current && !span_equal(name, span_string("MQIsdp"))) /* the name that version 3.1 has */
        return WIRE_MALFORMED("the protocol's name is not MQTT");
    out->is_bridge = version == (BRIDGE | MQTT_31) || version == (BRIDGE | MQTT_311);
    version -= out->is_bridge ? BRIDGE : 0;
    if (current ? version != MQTT_311 && version != MQTT_5 : version != MQTT_31)
        return (struct mqtt_verdict){MQTT_BAD_VERSION, "the version of MQTT must be 3.1, 3.1.1 or 5"};
    out->version = (uint8_t)version;
    reader->version = (enum mqtt_version)version;
    if (!wire_take_fixed(&reader->rest, 1, &flags) || !wire_take_fixed(&reader->rest, 2, &keep_alive_s))
        return CUT_SHORT;
    out->keep_alive_s = (uint16_t)keep_alive_s;
    out->clean = flags & CLEAN;
    out->has_will = flags & WILL;
    out->qos = flags >> WILL_QOS_SHIFT & MQTT_QOS_BITS;
    out->retain = flags & WILL_RETAIN;
    out->has_password = flags & PASSWORD;
    out->has_user = flags & USER;
    if ((flags & RESERVED) || out->qos > 2 || (!out->has_will && (out->qos > 0 || out->retain)) ||
        (version != MQTT_5 && out->has_password && !out->has_user))
        return WIRE_MALFORMED("the flags of the CONNECT contradict each other");
    return WIRE_OK;
}

static bool is_code(const struct reader *reader, uint32_t code)
{
    if (reader->version == MQTT_5)
        return mqtt_reason_fits((enum mqtt_type)reader->out->type, (uint8_t)code);
    return reader->out->type == MQTT_CONNACK ? code <= 5 : code <= 2 || code == MQTT_FAILED;
}

static struct mqtt_verdict read_properties(struct reader *reader, unsigned type, struct span *out)
{
    uint32_t size;
    if (!wire_take_variable(&reader->rest, &size) || !wire_take_bytes(&reader->rest, size, out))
        return WIRE_MALFORMED("the length of the properties is wrong");
    return size == 0 ? WIRE_OK : mqtt_properties_check(*out, type, reader->sender);
}

/* From PRESENT to PROPERTIES. */
static struct mqtt_verdict read_middle(struct reader *reader, unsigned parts)
{
    struct mqtt_packet *out = reader->out;
    struct span *rest = &reader->rest;
    uint32_t present = 0, id = 0, reason = 0;
    if (((parts & PRESENT) && !wire_take_fixed(rest, 1, &present)) ||
        ((parts & TOPIC) && !wire_take_string(rest, &out->topic)) || ((parts & ID) && !wire_take_fixed(rest, 2, &id)))
        return CUT_SHORT;
    if ((parts & ID) && id == 0)
        return WIRE_FORBIDDEN("a packet identifier must not be 0");
    if ((parts & REASON) && !wire_take_fixed(rest, 1, &reason) && !(parts & SHORT))
        return CUT_SHORT;
    if ((parts & REASON) && !is_code(reader, reason))
        return WIRE_FORBIDDEN("the reason code does not belong in this type of packet");
    if (present > (reason == MQTT_OK))
        return WIRE_MALFORMED("the flags of the CONNACK are wrong");
    out->session_present = present;
    out->id = (uint16_t)id;
    out->reason = (uint8_t)reason;
    if (!(parts & PROPERTIES) || ((parts & SHORT) && rest->size == 0))
        return WIRE_OK;
    return read_properties(reader, out->type, &out->properties);
}

static struct mqtt_verdict read_login(struct reader *reader)
{
    struct mqtt_packet *out = reader->out;
    struct span *rest = &reader->rest;
    if (!wire_take_string(rest, &out->client))
        return CUT_SHORT;
    if (out->has_will && reader->version == MQTT_5) {
        struct mqtt_verdict verdict = read_properties(reader, 0, &out->will_properties);
        if (verdict.reason != MQTT_OK)
            return verdict;
    }
    if ((out->has_will && (!wire_take_string(rest, &out->topic) || !wire_take_binary(rest, &out->payload))) ||
        (out->has_user && !wire_take_string(rest, &out->user)) ||
        (out->has_password && !wire_take_binary(rest, &out->password)))
        return CUT_SHORT;
    return !out->has_will || mqtt_is_topic(out->topic) ? WIRE_OK : BAD_TOPIC;
}

static struct mqtt_verdict check_topic(const struct mqtt_packet *packet)
{
    if (packet->topic.size > 0)
        return mqtt_is_topic(packet->topic) ? WIRE_OK : BAD_TOPIC;
    return mqtt_property_number(packet->properties, MQTT_TOPIC_ALIAS, 0) != 0
               ? WIRE_OK
               : WIRE_FORBIDDEN("a message needs a topic name or a topic alias");
}

static struct mqtt_verdict check_filters(const struct reader *reader)
{
    unsigned reserved = reader->version == MQTT_5 ? 0xc0 : 0xfc;
    for (struct span list = reader->out->list, filter, group; list.size > 0;) {
        uint8_t options = 0;
        if (!mqtt_filter_next(&list, &filter, reader->out->type == MQTT_SUBSCRIBE ? &options : NULL) ||
            !mqtt_is_string(filter))
            return CUT_SHORT;
        if (!mqtt_is_filter(filter))
            return WIRE_MALFORMED("a topic filter is empty, or has a wildcard or a share's name in the wrong place");
        if (options & reserved)
            return WIRE_MALFORMED("a subscription's options have reserved bits set");
        if ((options & MQTT_QOS_BITS) > 2 || options >> MQTT_RETAIN_HANDLING_SHIFT > 2)
            return WIRE_FORBIDDEN("a subscription's quality of service and retain handling must be 0, 1 or 2");
        if ((options & MQTT_NO_LOCAL) && mqtt_filter_is_shared(filter, &group, &filter))
            return WIRE_FORBIDDEN("a shared subscription cannot have the option No Local");
    }
    return WIRE_OK;
}

static struct mqtt_verdict read_rest(struct reader *reader, unsigned parts)
{
    struct mqtt_packet *out = reader->out;
    if (parts & LOGIN)
        return read_login(reader);
    if (!(parts & (PAYLOAD | FILTERS | CODES)))
        return WIRE_OK;
    (void)wire_take_bytes(&reader->rest, reader->rest.size, parts & PAYLOAD ? &out->payload : &out->list);
    if (parts & PAYLOAD)
        return check_topic(out);
    if (out->list.size == 0)
        return WIRE_FORBIDDEN("the packet needs at least one topic filter or reason code");
    if (parts & FILTERS)
        return check_filters(reader);
    for (size_t i = 0; i < out->list.size; i++)
        if (!is_code(reader, out->list.data[i]))
            return WIRE_FORBIDDEN("the reason code does not belong in this type of packet");
    return WIRE_OK;
}

struct mqtt_verdict mqtt_read(struct span bytes, enum mqtt_version version, enum mqtt_sender sender,
                              struct mqtt_packet *out)
{
    *out = (struct mqtt_packet){0};
    struct reader reader = {bytes, version, sender, out};
    struct mqtt_verdict verdict = read_header(&reader);
    if (verdict.reason == MQTT_OK && out->type == MQTT_CONNECT)
        verdict = read_greeting(&reader);
    unsigned parts = parts_of(out, reader.version);
    if (verdict.reason == MQTT_OK)
        verdict = read_middle(&reader, parts);
    if (verdict.reason == MQTT_OK)
        verdict = read_rest(&reader, parts);
    if (verdict.reason == MQTT_OK && reader.rest.size > 0)
        return WIRE_MALFORMED("the packet has bytes behind its last field");
    return verdict;
}

/* ---- writing ---- */

static void put_properties(struct wire_pen *pen, struct span properties)
{
    wire_put_variable(pen, properties.size);
    wire_put_bytes(pen, properties);
}

static void put_greeting(struct wire_pen *pen, const struct mqtt_packet *packet, enum mqtt_version version)
{
    wire_put_binary(pen, span_string(version == MQTT_31 ? "MQIsdp" : "MQTT"));
    wire_put_fixed(pen, 1, version | (packet->is_bridge ? BRIDGE : 0u));
    wire_put_fixed(pen, 1,
                   (uint32_t)(packet->clean * CLEAN | packet->has_will * WILL | packet->qos << WILL_QOS_SHIFT |
                              packet->retain * WILL_RETAIN | packet->has_password * PASSWORD |
                              packet->has_user * USER));
    wire_put_fixed(pen, 2, packet->keep_alive_s);
}

static void put_login(struct wire_pen *pen, const struct mqtt_packet *packet, enum mqtt_version version)
{
    wire_put_binary(pen, packet->client);
    if (packet->has_will) {
        if (version == MQTT_5)
            put_properties(pen, packet->will_properties);
        wire_put_binary(pen, packet->topic);
        wire_put_binary(pen, packet->payload);
    }
    if (packet->has_user)
        wire_put_binary(pen, packet->user);
    if (packet->has_password)
        wire_put_binary(pen, packet->password);
}

static void put_body(struct wire_pen *pen, const struct mqtt_packet *packet, enum mqtt_version version)
{
    unsigned parts = parts_of(packet, version);
    if ((parts & SHORT) && packet->properties.size == 0 && (packet->reason == MQTT_OK || packet->type != MQTT_AUTH))
        parts &= ~(unsigned)(packet->reason == MQTT_OK ? OUTCOME : PROPERTIES);
    if (parts & GREETING)
        put_greeting(pen, packet, version);
    if (parts & PRESENT)
        wire_put_fixed(pen, 1, packet->session_present);
    if (parts & TOPIC)
        wire_put_binary(pen, packet->topic);
    if (parts & ID)
        wire_put_fixed(pen, 2, packet->id);
    if (parts & REASON)
        wire_put_fixed(pen, 1, packet->reason);
    if (parts & PROPERTIES)
        put_properties(pen, packet->properties);
    if (parts & LOGIN)
        put_login(pen, packet, version);
    if (parts & (PAYLOAD | FILTERS | CODES))
        wire_put_bytes(pen, parts & PAYLOAD ? packet->payload : packet->list);
}

static struct wire_pen measure(const struct mqtt_packet *packet, enum mqtt_version version, size_t *body_size)
{
    struct wire_pen pen = {0};
    put_body(&pen, packet, version);
    *body_size = pen.size++;
    wire_put_variable(&pen, *body_size);
    return pen;
}

size_t mqtt_written_size(const struct mqtt_packet *packet, enum mqtt_version version)
{
    size_t body_size;
    struct wire_pen pen = measure(packet, version, &body_size);
    return pen.too_long ? 0 : pen.size;
}

bool mqtt_write(struct buffer *out, const struct mqtt_packet *packet, enum mqtt_version version)
{
    size_t body_size;
    struct wire_pen pen = measure(packet, version, &body_size);
    if (!wire_begin_writing(&pen, out))
        return false;
    int flags = packet->type == MQTT_PUBLISH
                    ? packet->dup * PUBLISH_DUP | packet->qos << PUBLISH_QOS_SHIFT | packet->retain * PUBLISH_RETAIN
                    : shapes[packet->type & 15].flags;
    wire_put_fixed(&pen, 1, (uint32_t)(packet->type << 4 | flags));
    wire_put_variable(&pen, body_size);
    put_body(&pen, packet, version);
    return true;
}
