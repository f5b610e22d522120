/* Any bytes into the codec, as packets of both versions and from both sides. No sanitizer complains, and what is read
 * can be written, and then reads and writes the same again. The input is a first byte and a body; the length between
 * them is added, since the fuzzer would rarely get it right. */
#include "base/heap_system.h"
#include "base/panic.h"
#include "proto/mqtt/mqtt_wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { INPUT_SIZE_MAX = 1 << 16 };

static void look_at_filters(const struct mqtt_packet *packet)
{
    struct span list = packet->list, filter, group;
    for (uint8_t options; mqtt_filter_next(&list, &filter, packet->type == MQTT_SUBSCRIBE ? &options : NULL);)
        if (mqtt_is_filter(filter) && !mqtt_filter_is_shared(filter, &group, &filter))
            invariant(mqtt_filter_matches(filter, filter), "a filter matches its own text");
    invariant(list.size == 0, "a list of filters is whole");
}

static void try_packet(struct heap *heap, struct span bytes, enum mqtt_version version, enum mqtt_sender sender)
{
    struct mqtt_packet packet, again;
    struct mqtt_verdict verdict = mqtt_read(bytes, version, sender, &packet);
    if (verdict.reason != MQTT_OK) {
        invariant(verdict.reason >= MQTT_FAILED && verdict.why != NULL, "a refusal says why");
        return;
    }
    if (packet.type == MQTT_CONNECT)
        version = (enum mqtt_version)packet.version;
    if (packet.type == MQTT_SUBSCRIBE || packet.type == MQTT_UNSUBSCRIBE)
        look_at_filters(&packet);
    struct buffer first = {.heap = heap}, second = {.heap = heap};
    invariant(mqtt_packet_size(bytes) == (int64_t)bytes.size, "the header tells the size");
    invariant(mqtt_write(&first, &packet, version) && first.size == mqtt_written_size(&packet, version),
              "what is read can be written");
    invariant(packet.type != MQTT_PUBLISH || span_equal(buffer_span(&first), bytes), "a message has one form");
    invariant(mqtt_read(buffer_span(&first), version, sender, &again).reason == MQTT_OK &&
                  mqtt_write(&second, &again, version) && span_equal(buffer_span(&first), buffer_span(&second)),
              "what is written reads the same");
    buffer_clear(&second);
    struct span properties = packet.properties;
    for (struct mqtt_property property; mqtt_property_next(&properties, &property);)
        invariant(mqtt_property_append(&second, &property), "a property can be written");
    invariant(span_equal(buffer_span(&second), packet.properties), "properties have one form");
    buffer_free(&first);
    buffer_free(&second);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct heap *heap;
    static uint8_t room[MQTT_HEADER_SIZE_MAX + INPUT_SIZE_MAX];
    if (heap == NULL)
        heap = heap_create_system(4 << 20);
    if (size == 0 || size > INPUT_SIZE_MAX)
        return 0;
    /* The packet ends where the array does, so a sanitizer sees every read behind it. */
    struct wire_pen pen = {.size = size};
    wire_put_variable(&pen, size - 1);
    pen = (struct wire_pen){.at = room + sizeof room - pen.size};
    wire_put_fixed(&pen, 1, data[0]);
    wire_put_variable(&pen, size - 1);
    wire_put_bytes(&pen, span_of(data + 1, size - 1));
    for (unsigned i = 0; i < 8; i++)
        try_packet(heap, i & 4 ? span_of(data, size) : span_of(pen.at, pen.size), i & 2 ? MQTT_5 : MQTT_311,
                   i & 1 ? MQTT_SERVER : MQTT_CLIENT);
    return 0;
}
