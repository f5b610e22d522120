/* The MQTT client for scenarios (front_client.h). It speaks version 5, with a new session for each request.
 *
 *     PUBLISH topic payload   with QoS 1; OK once it is acknowledged
 *     RETAIN topic payload    the same for a retained message
 *     RECEIVE filter          the payload of the first message that the subscription gets
 *
 * With WEBSOCKET before its words, a request goes through a WebSocket, in frames of a few bytes. A refusal is the error
 * REFUSED, with the reason code. */
#include <stdio.h>

#include "contract/reply.h"
#include "lab/world/clients/front_client.h"
#include "proto/mqtt/mqtt_packet.h"

static bool is(const struct front_request *request, const char *verb, uint32_t word_count)
{
    return request->word_count == word_count && span_equal(request->words[0], span_string(verb));
}

static bool encode_packets(const struct front_request *request, struct buffer *out)
{
    bool receives = is(request, "RECEIVE", 2), retains = is(request, "RETAIN", 3);
    if ((!receives && !retains && !is(request, "PUBLISH", 3)) ||
        !mqtt_write(out, &(struct mqtt_packet){.type = MQTT_CONNECT, .clean = true}, MQTT_5))
        return false;
    if (!receives)
        return mqtt_write(out,
                          &(struct mqtt_packet){.type = MQTT_PUBLISH,
                                                .id = 1,
                                                .qos = 1,
                                                .retain = retains,
                                                .topic = request->words[1],
                                                .payload = request->words[2]},
                          MQTT_5);
    struct buffer list = {.heap = out->heap};
    bool written = mqtt_filter_append(&list, request->words[1], &(uint8_t){1}) &&
                   mqtt_write(out, &(struct mqtt_packet){.type = MQTT_SUBSCRIBE, .id = 1, .list = buffer_span(&list)},
                              MQTT_5);
    buffer_free(&list);
    return written;
}

static bool decode_packets(struct span bytes, struct buffer *value)
{
    for (int64_t size; (size = mqtt_packet_size(bytes)) != 0 && size <= (int64_t)bytes.size;) {
        struct mqtt_packet packet;
        if (size < 0 || mqtt_read(span_of(bytes.data, (size_t)size), MQTT_5, MQTT_SERVER, &packet).reason != MQTT_OK)
            return reply_error(value, "MALFORMED");
        uint8_t reason = packet.type == MQTT_SUBACK ? packet.list.data[0] : packet.reason;
        char refusal[16];
        snprintf(refusal, sizeof refusal, "REFUSED 0x%02x", reason);
        if (reason >= MQTT_FAILED)
            return reply_error(value, refusal);
        if (packet.type == MQTT_PUBACK)
            return reply_simple(value, "OK");
        if (packet.type == MQTT_PUBLISH)
            return reply_bulk(value, packet.payload);
        (void)span_take(&bytes, (size_t)size);
    }
    return false;
}

static bool uses_websocket(const struct front_request *request)
{
    return request->word_count > 1 && span_equal(request->words[0], span_string("WEBSOCKET"));
}

static bool encode(const struct front_request *request, struct buffer *out)
{
    static const char handshake[] = "GET /mqtt HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                                    "Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n"
                                    "Sec-WebSocket-Protocol: mqtt\r\n\r\n";
    if (!uses_websocket(request))
        return encode_packets(request, out);
    struct buffer packets = {.heap = out->heap};
    bool written =
        encode_packets(&(struct front_request){.words = request->words + 1, .word_count = request->word_count - 1},
                       &packets) &&
        buffer_append(out, handshake, strlen(handshake));
    for (size_t at = 0; written && at < packets.size;) {
        uint8_t size = (uint8_t)(packets.size - at < 7 ? packets.size - at : 7), mask = (uint8_t)at;
        uint8_t frame[6 + 7] = {0x82, 0x80 | size, mask, mask, mask, mask};
        for (uint8_t i = 0; i < size; i++)
            frame[6 + i] = packets.data[at++] ^ mask;
        written = buffer_append(out, frame, 6u + size);
    }
    buffer_free(&packets);
    return written;
}

static bool decode(const struct front_request *request, struct span bytes, struct buffer *value)
{
    if (!uses_websocket(request))
        return decode_packets(bytes, value);
    while (bytes.size >= 4 && memcmp(bytes.data, "\r\n\r\n", 4) != 0)
        (void)span_take(&bytes, 1);
    if (span_take(&bytes, 4) == NULL)
        return false;
    struct buffer packets = {.heap = value->heap};
    for (const uint8_t *head, *more = NULL, *payload; (head = span_take(&bytes, 2)) != NULL && head[0] == 0x82 &&
                                                      (head[1] < 126 || (more = span_take(&bytes, 2)) != NULL);) {
        size_t size = head[1] < 126 ? head[1] : (size_t)(more[0] << 8 | more[1]);
        if ((payload = span_take(&bytes, size)) == NULL || !buffer_append(&packets, payload, size))
            break;
    }
    bool is_whole = decode_packets(buffer_span(&packets), value);
    buffer_free(&packets);
    return is_whole;
}

const struct front_client mqtt_front_client = {.encode = encode, .decode = decode};
