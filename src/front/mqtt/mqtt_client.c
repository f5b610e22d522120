/* The MQTT client for scenarios (access/front_kind.h). It speaks version 5, with a new session for each request.
 *
 *     PUBLISH topic payload   with QoS 1; OK once it is acknowledged
 *     RETAIN topic payload    the same for a retained message
 *     RECEIVE filter          the payload of the first message that the subscription gets
 *
 * A refusal is the error REFUSED, with the reason code. */
#include <stdio.h>

#include "access/front_kind.h"
#include "contract/reply.h"
#include "proto/mqtt/mqtt_packet.h"

static bool is(const struct front_request *request, const char *verb, uint32_t word_count)
{
    return request->word_count == word_count && span_equal(request->words[0], span_string(verb));
}

static bool encode(const struct front_request *request, struct buffer *out)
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

static bool decode(const struct front_request *request, struct span bytes, struct buffer *value)
{
    (void)request;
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

const struct front_client mqtt_front_client = {.encode = encode, .decode = decode};
