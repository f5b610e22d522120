/* The packets of MQTT 3.1.1 and 5 (OASIS standards of 2014 and 2019, chapters 1 to 3), in both directions.
 * Version 3.1 is read like 3.1.1, but for its name and a flag that it allows.
 *
 * Reading takes any bytes, allocates nothing, and checks all that can be told from one packet. What it refuses gets the
 * reason code that version 5 prescribes. A packet's spans point into the bytes that it was read from. Writing checks
 * nothing but sizes, so that tests can write wrong packets too. */
#ifndef LOCKSTEP_PROTO_MQTT_MQTT_PACKET_H
#define LOCKSTEP_PROTO_MQTT_MQTT_PACKET_H

#include "base/buffer.h"

enum mqtt_version { MQTT_31 = 3, MQTT_311 = 4, MQTT_5 = 5 };
enum mqtt_sender { MQTT_CLIENT = 1, MQTT_SERVER = 2 };

enum mqtt_type {
    MQTT_CONNECT = 1,
    MQTT_CONNACK,
    MQTT_PUBLISH,
    MQTT_PUBACK,
    MQTT_PUBREC,
    MQTT_PUBREL,
    MQTT_PUBCOMP,
    MQTT_SUBSCRIBE,
    MQTT_SUBACK,
    MQTT_UNSUBSCRIBE,
    MQTT_UNSUBACK,
    MQTT_PINGREQ,
    MQTT_PINGRESP,
    MQTT_DISCONNECT,
    MQTT_AUTH,
};

/* The reason codes of version 5 that lockstep uses. From MQTT_FAILED on they are errors. */
enum mqtt_reason {
    MQTT_OK = 0x00,
    MQTT_WITH_WILL = 0x04,
    MQTT_NO_SUBSCRIBERS = 0x10,
    MQTT_NO_SUBSCRIPTION = 0x11,
    MQTT_FAILED = 0x80,
    MQTT_MALFORMED = 0x81,
    MQTT_PROTOCOL_ERROR = 0x82,
    MQTT_OWN_ERROR = 0x83,
    MQTT_BAD_VERSION = 0x84,
    MQTT_BAD_CLIENT_ID = 0x85,
    MQTT_BAD_LOGIN = 0x86,
    MQTT_NOT_AUTHORIZED = 0x87,
    MQTT_UNAVAILABLE = 0x88,
    MQTT_BUSY = 0x89,
    MQTT_SHUTTING_DOWN = 0x8b,
    MQTT_BAD_AUTH_METHOD = 0x8c,
    MQTT_KEEP_ALIVE_OVER = 0x8d,
    MQTT_TAKEN_OVER = 0x8e,
    MQTT_BAD_FILTER = 0x8f,
    MQTT_BAD_TOPIC = 0x90,
    MQTT_ID_IN_USE = 0x91,
    MQTT_ID_NOT_FOUND = 0x92,
    MQTT_OVER_RECEIVE_MAXIMUM = 0x93,
    MQTT_BAD_ALIAS = 0x94,
    MQTT_TOO_LARGE = 0x95,
    MQTT_OVER_RATE = 0x96,
    MQTT_OVER_QUOTA = 0x97,
    MQTT_ADMINISTRATIVE = 0x98,
    MQTT_BAD_PAYLOAD = 0x99,
};

enum { MQTT_NUMBER_MAX = 268435455 /* of variable size */, MQTT_HEADER_SIZE_MAX = 5 };

/* Fields that a type does not have are 0. */
struct mqtt_packet {
    uint8_t type;           /* enum mqtt_type */
    uint8_t reason;         /* as on the wire: in a CONNACK of 3.1.1 it is that version's return code */
    uint16_t id;            /* the packet identifier */
    struct span properties; /* without their length; ignored in 3.1.1 */
    /* In SUBSCRIBE and UNSUBSCRIBE, the filters (mqtt_filter_next). In SUBACK and UNSUBACK, a reason code for each. */
    struct span list;

    /* PUBLISH, and the will of a CONNECT: */
    struct span topic, payload;
    uint8_t qos;
    bool retain, dup;

    /* CONNECT: */
    uint8_t version;
    bool is_bridge; /* Mosquitto's bridges set the highest bit of a version below 5 */
    bool clean, has_will, has_user, has_password;
    uint16_t keep_alive_s;
    struct span client, user, password, will_properties;

    bool session_present; /* CONNACK */
};

struct mqtt_verdict {
    uint8_t reason;  /* MQTT_OK, or an error */
    const char *why; /* of an error: a literal sentence */
};

/* ---- mqtt_packet.c ---- */

/* The size of the packet with which the bytes begin, which may be more than they have. 0: its header is not whole yet.
 * -1: the header is malformed. */
int64_t mqtt_packet_size(struct span bytes);
/* Reads exactly one packet. A CONNECT names its own version, which is in `out` even if a later part is refused. */
struct mqtt_verdict mqtt_read(struct span bytes, enum mqtt_version version, enum mqtt_sender sender,
                              struct mqtt_packet *out);
/* The size that mqtt_write would append. 0: the packet or one of its strings is too long for the protocol. */
size_t mqtt_written_size(const struct mqtt_packet *packet, enum mqtt_version version);
/* False, and nothing is appended: the heap is full, or the packet is too long. */
bool mqtt_write(struct buffer *out, const struct mqtt_packet *packet, enum mqtt_version version);
/* Does version 5 allow that reason code in that type of packet? */
bool mqtt_reason_fits(enum mqtt_type type, uint8_t reason);
/* "PUBLISH"; "?" for a number that is no type. */
const char *mqtt_type_name(unsigned type);

/* The options of a subscription, beside its quality of service in the lowest two bits. */
enum { MQTT_QOS_BITS = 3, MQTT_NO_LOCAL = 4, MQTT_RETAIN_AS_PUBLISHED = 8, MQTT_RETAIN_HANDLING_SHIFT = 4 };
/* `options` is NULL for the list of an UNSUBSCRIBE. False at the end. */
bool mqtt_filter_next(struct span *list, struct span *filter, uint8_t *options);
bool mqtt_filter_append(struct buffer *list, struct span filter, const uint8_t *options);

/* ---- mqtt_properties.c ---- */

enum mqtt_property_id {
    MQTT_PAYLOAD_FORMAT = 1,
    MQTT_MESSAGE_EXPIRY = 2,
    MQTT_CONTENT_TYPE = 3,
    MQTT_RESPONSE_TOPIC = 8,
    MQTT_CORRELATION_DATA = 9,
    MQTT_SUBSCRIPTION_ID = 11,
    MQTT_SESSION_EXPIRY = 17,
    MQTT_ASSIGNED_CLIENT_ID = 18,
    MQTT_SERVER_KEEP_ALIVE = 19,
    MQTT_AUTH_METHOD = 21,
    MQTT_AUTH_DATA = 22,
    MQTT_REQUEST_PROBLEM_INFO = 23,
    MQTT_WILL_DELAY = 24,
    MQTT_REQUEST_RESPONSE_INFO = 25,
    MQTT_RESPONSE_INFO = 26,
    MQTT_SERVER_REFERENCE = 28,
    MQTT_REASON_STRING = 31,
    MQTT_RECEIVE_MAXIMUM = 33,
    MQTT_TOPIC_ALIAS_MAXIMUM = 34,
    MQTT_TOPIC_ALIAS = 35,
    MQTT_MAXIMUM_QOS = 36,
    MQTT_RETAIN_AVAILABLE = 37,
    MQTT_USER_PROPERTY = 38,
    MQTT_MAXIMUM_PACKET_SIZE = 39,
    MQTT_WILDCARDS_AVAILABLE = 40,
    MQTT_SUBSCRIPTION_IDS_AVAILABLE = 41,
    MQTT_SHARED_AVAILABLE = 42,
};

struct mqtt_property {
    uint8_t id;
    uint32_t number;
    struct span bytes; /* a string or binary data; the name of a user property */
    struct span value; /* of a user property */
    struct span whole; /* as it is encoded; only set by reading */
};

/* Takes the first property off. False at the end, or where the bytes are no property. */
bool mqtt_property_next(struct span *properties, struct mqtt_property *out);
/* The first one with that identifier. False: there is none. */
bool mqtt_property_find(struct span properties, enum mqtt_property_id id, struct mqtt_property *out);
uint32_t mqtt_property_number(struct span properties, enum mqtt_property_id id, uint32_t absent);
/* False, and nothing is appended: the heap is full, or a string is too long. */
bool mqtt_property_append(struct buffer *properties, const struct mqtt_property *property);
/* May these be the properties of such a packet? Type 0 stands for a will. */
struct mqtt_verdict mqtt_properties_check(struct span properties, unsigned type, enum mqtt_sender sender);

/* ---- mqtt_topic.c ---- */

/* Is it well-formed UTF-8 without U+0000? */
bool mqtt_is_string(struct span bytes);
/* For a string: is it a topic name, which is not empty and has no wildcard? */
bool mqtt_is_topic(struct span topic);
/* For a string: is it a topic filter, shared or not? */
bool mqtt_is_filter(struct span filter);
/* Does any topic match both? A first level that begins with $ counts as any other. */
bool mqtt_filters_overlap(struct span one, struct span other);
/* Splits "$share/GROUP/FILTER". For any other filter it returns false, and `inner` is the filter itself. */
bool mqtt_filter_is_shared(struct span filter, struct span *group, struct span *inner);
/* For a filter that is not shared. */
bool mqtt_filter_matches(struct span filter, struct span topic);
/* Mosquitto's bridges tell whether they are connected under this, their client identifier, and "/state". */
#define MQTT_BRIDGES_TOPIC "$SYS/broker/connection"

#endif
