/* The codec against bytes that are written out by hand from the specifications. */
#include "proto/mqtt/mqtt_packet.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/heap_system.h"

#define BYTES(text) {(const uint8_t *)(text), sizeof(text) - 1}

struct sample {
    enum mqtt_version version;
    enum mqtt_sender sender;
    struct span bytes;
    uint8_t reason;
};

/* In their shortest form, so writing gives the same bytes. */
static const struct sample sound[] = {
    {MQTT_311, MQTT_CLIENT, BYTES("\x10\x18\0\4MQTT\4\xee\0\x0a\0\1c\0\1w\0\1m\0\1u\0\0"), 0},
    {MQTT_5, MQTT_CLIENT, BYTES("\x10\x1e\0\4MQTT\5\x06\0\0\5\x11\0\0\0\x0a\0\0\5\x18\0\0\0\3\0\1w\0\1m"), 0},
    {MQTT_311, MQTT_SERVER, BYTES("\x20\2\1\0"), 0},
    {MQTT_5, MQTT_SERVER, BYTES("\x20\6\0\x87\3\x21\0\x14"), 0},
    {MQTT_311, MQTT_CLIENT, BYTES("\x30\5\0\3x/y"), 0},
    {MQTT_5, MQTT_CLIENT, BYTES("\x3d\x0a\0\0\1\2\3\x23\0\1hi"), 0},
    {MQTT_5, MQTT_SERVER, BYTES("\x30\x09\0\1t\5\x0b\1\x0b\x80\1"), 0},
    {MQTT_311, MQTT_SERVER, BYTES("\x40\2\0\1"), 0},
    {MQTT_5, MQTT_SERVER, BYTES("\x50\3\0\1\x10"), 0},
    {MQTT_5, MQTT_CLIENT, BYTES("\x62\2\xff\xff"), 0},
    {MQTT_5, MQTT_CLIENT, BYTES("\x70\x08\0\1\x92\4\x1f\0\1?"), 0},
    {MQTT_311, MQTT_CLIENT, BYTES("\x82\x0a\0\1\0\1#\2\0\1+\0"), 0},
    {MQTT_5, MQTT_CLIENT, BYTES("\x82\x09\0\1\2\x0b\7\0\1#\x2e"), 0},
    {MQTT_311, MQTT_SERVER, BYTES("\x90\4\0\1\2\x80"), 0},
    {MQTT_5, MQTT_CLIENT, BYTES("\xa2\6\0\1\0\0\1#"), 0},
    {MQTT_311, MQTT_SERVER, BYTES("\xb0\2\0\1"), 0},
    {MQTT_5, MQTT_SERVER, BYTES("\xb0\4\0\1\0\x11"), 0},
    {MQTT_5, MQTT_CLIENT, BYTES("\xc0\0"), 0},
    {MQTT_311, MQTT_SERVER, BYTES("\xd0\0"), 0},
    {MQTT_311, MQTT_CLIENT, BYTES("\xe0\0"), 0},
    {MQTT_5, MQTT_SERVER, BYTES("\xe0\1\x8e"), 0},
    {MQTT_5, MQTT_CLIENT, BYTES("\xf0\6\x18\4\x15\0\1x"), 0},
};

static const struct sample wrong[] = {
    {MQTT_5, MQTT_CLIENT, BYTES("\0\0"), MQTT_MALFORMED},
    {MQTT_311, MQTT_CLIENT, BYTES("\xf0\0"), MQTT_MALFORMED},
    {MQTT_5, MQTT_CLIENT, BYTES("\xc1\0"), MQTT_MALFORMED},
    {MQTT_5, MQTT_CLIENT, BYTES("\xc0\1\0"), MQTT_MALFORMED},
    {MQTT_5, MQTT_CLIENT, BYTES("\xc0\x80\0"), MQTT_MALFORMED},
    {MQTT_5, MQTT_CLIENT, BYTES("\xd0\0"), MQTT_PROTOCOL_ERROR},
    {MQTT_311, MQTT_SERVER, BYTES("\xe0\0"), MQTT_PROTOCOL_ERROR},
    {MQTT_5, MQTT_CLIENT, BYTES("\x10\x0c\0\4MQTT\6\2\0\0\0\0"), MQTT_BAD_VERSION},
    {MQTT_5, MQTT_CLIENT, BYTES("\x10\x0e\0\6MQIsdp\4\2\0\0\0\0"), MQTT_BAD_VERSION},
    {MQTT_5, MQTT_CLIENT, BYTES("\x10\x0d\0\4MQTT\x85\2\0\0\0\0\0"), MQTT_BAD_VERSION}, /* no bridge says so */
    {MQTT_311, MQTT_CLIENT, BYTES("\x82\7\0\1\0\2a#\0"), MQTT_MALFORMED},
    {MQTT_311, MQTT_CLIENT, BYTES("\xa2\4\0\1\0\0"), MQTT_MALFORMED},
    {MQTT_5, MQTT_CLIENT, BYTES("\x10\x0c\0\4MQTT\4\3\0\0\0\0"), MQTT_MALFORMED},           /* the reserved flag */
    {MQTT_5, MQTT_CLIENT, BYTES("\x10\x0c\0\4MQTT\4\x20\0\0\0\0"), MQTT_MALFORMED},         /* retains no will */
    {MQTT_5, MQTT_CLIENT, BYTES("\x10\x0e\0\4MQTT\4\x40\0\0\0\0\0\0"), MQTT_MALFORMED},     /* a password alone */
    {MQTT_5, MQTT_CLIENT, BYTES("\x10\x11\0\4MQTT\4\4\0\0\0\0\0\1#\0\0"), MQTT_BAD_TOPIC},  /* of the will */
    {MQTT_5, MQTT_CLIENT, BYTES("\x10\x10\0\4MQTT\5\0\0\0\3\x21\0\0\0\0"), MQTT_PROTOCOL_ERROR},
    {MQTT_311, MQTT_CLIENT, BYTES("\x36\5\0\1t\0\1"), MQTT_MALFORMED},
    {MQTT_311, MQTT_CLIENT, BYTES("\x38\3\0\1t"), MQTT_PROTOCOL_ERROR},
    {MQTT_311, MQTT_CLIENT, BYTES("\x32\5\0\1t\0\0"), MQTT_PROTOCOL_ERROR},
    {MQTT_311, MQTT_CLIENT, BYTES("\x30\3\0\1+"), MQTT_BAD_TOPIC},
    {MQTT_311, MQTT_CLIENT, BYTES("\x30\3\0\1\0"), MQTT_MALFORMED},
    {MQTT_5, MQTT_CLIENT, BYTES("\x30\3\0\0\0"), MQTT_PROTOCOL_ERROR},
    {MQTT_5, MQTT_CLIENT, BYTES("\x30\7\0\1t\3\x23\0\0"), MQTT_BAD_ALIAS},
    {MQTT_5, MQTT_CLIENT, BYTES("\x30\x08\0\1t\4\1\1\1\1"), MQTT_PROTOCOL_ERROR}, /* a property twice */
    {MQTT_5, MQTT_CLIENT, BYTES("\x30\6\0\1t\2\1\2"), MQTT_PROTOCOL_ERROR},
    {MQTT_5, MQTT_CLIENT, BYTES("\x30\6\0\1t\2\x0b\1"), MQTT_PROTOCOL_ERROR},
    {MQTT_5, MQTT_CLIENT, BYTES("\x30\7\0\1t\3\x21\0\1"), MQTT_MALFORMED}, /* one of CONNECT */
    {MQTT_5, MQTT_CLIENT, BYTES("\x30\6\0\1t\2\4\1"), MQTT_MALFORMED},
    {MQTT_5, MQTT_CLIENT, BYTES("\x40\3\0\1\x92"), MQTT_PROTOCOL_ERROR},
    {MQTT_311, MQTT_CLIENT, BYTES("\x40\3\0\1\0"), MQTT_MALFORMED},
    {MQTT_311, MQTT_CLIENT, BYTES("\x82\2\0\1"), MQTT_PROTOCOL_ERROR},
    {MQTT_311, MQTT_CLIENT, BYTES("\x82\6\0\1\0\1#\4"), MQTT_MALFORMED},
    {MQTT_5, MQTT_CLIENT, BYTES("\x82\7\0\1\0\0\1#\x30"), MQTT_PROTOCOL_ERROR},
    {MQTT_5, MQTT_CLIENT, BYTES("\x82\x10\0\1\0\0\x0a$share/g/t\4"), MQTT_PROTOCOL_ERROR},
};

static void test_every_type_is_read_and_written(void **state)
{
    (void)state;
    struct buffer out = {.heap = heap_create_system(1 << 20)};
    unsigned types = 0;
    for (const struct sample *at = sound; at < sound + sizeof sound / sizeof sound[0]; at++) {
        struct mqtt_packet packet;
        struct mqtt_verdict verdict = mqtt_read(at->bytes, at->version, at->sender, &packet);
        if (verdict.reason != MQTT_OK)
            fail_msg("sample %d: %s", (int)(at - sound), verdict.why);
        buffer_clear(&out);
        assert_true(mqtt_write(&out, &packet, at->version));
        assert_true(span_equal(buffer_span(&out), at->bytes));
        assert_int_equal(mqtt_written_size(&packet, at->version), at->bytes.size);
        assert_int_equal(mqtt_packet_size(span_of(at->bytes.data, 2)), at->bytes.size);
        types |= 1U << packet.type;
    }
    assert_int_equal(types, 0xfffe);
    heap_destroy_system(out.heap);
}

static void test_fields_are_where_the_specification_has_them(void **state)
{
    (void)state;
    struct mqtt_packet packet;
    (void)mqtt_read(sound[0].bytes, MQTT_5, MQTT_CLIENT, &packet);
    assert_true(packet.version == MQTT_311 && packet.clean && packet.retain && packet.qos == 1);
    assert_true(packet.keep_alive_s == 10 && packet.has_password && packet.password.size == 0);
    assert_true(packet.client.data[0] == 'c' && packet.topic.data[0] == 'w' && packet.user.data[0] == 'u');
    (void)mqtt_read(sound[1].bytes, MQTT_311, MQTT_CLIENT, &packet);
    assert_int_equal(mqtt_property_number(packet.properties, MQTT_SESSION_EXPIRY, 0), 10);
    assert_int_equal(mqtt_property_number(packet.will_properties, MQTT_WILL_DELAY, 0), 3);
    (void)mqtt_read(sound[5].bytes, MQTT_5, MQTT_CLIENT, &packet);
    assert_true(packet.dup && packet.retain && packet.qos == 2 && packet.id == 0x102);
    assert_true(span_equal(packet.payload, span_string("hi")));
}

static void test_wrong_packets_get_their_reason_codes(void **state)
{
    (void)state;
    for (const struct sample *at = wrong; at < wrong + sizeof wrong / sizeof wrong[0]; at++) {
        struct mqtt_packet packet;
        struct mqtt_verdict verdict = mqtt_read(at->bytes, at->version, at->sender, &packet);
        if (verdict.reason != at->reason || (at->bytes.data[1] < 0x80 && strstr(verdict.why, "length is") != NULL))
            fail_msg("sample %d has the reason %#x", (int)(at - wrong), verdict.reason);
    }
}

static void test_sizes_of_headers(void **state)
{
    (void)state;
    assert_int_equal(mqtt_packet_size(span_string("")), 0);
    assert_int_equal(mqtt_packet_size(span_string("\x30")), 0);
    assert_int_equal(mqtt_packet_size(span_string("\x30\xff\xff\xff")), 0);
    assert_int_equal(mqtt_packet_size(span_string("\x30\x80\1")), 131);
    assert_int_equal(mqtt_packet_size(span_string("\x30\xff\xff\xff\x7f")), MQTT_NUMBER_MAX + 5);
    assert_int_equal(mqtt_packet_size(span_string("\x30\xff\xff\xff\xff")), -1);
    assert_int_equal(mqtt_packet_size(span_of("\x30\x80\0\x80", 4)), -1);
}

static void test_strings_and_filters(void **state)
{
    (void)state;
    assert_true(mqtt_is_string(span_string("A\xc3\xa9\xef\xbb\xbf\xf0\xaa\x9b\x94")));
    const char *const broken[] = {"\x80",         "\xc0\x80",        "\xc3", "\xc3(", "\xe0\x9f\xbf",
                                  "\xed\xa0\x80", "\xf4\x90\x80\x80"};
    for (size_t i = 0; i < sizeof broken / sizeof broken[0]; i++)
        assert_false(mqtt_is_string(span_string(broken[i])));
    const char *const filters[] = {"#", "+", "/", "a/+/#", "+//+", "$share/g/#", "$share"};
    for (size_t i = 0; i < sizeof filters / sizeof filters[0]; i++)
        assert_true(mqtt_is_filter(span_string(filters[i])));
    const char *const others[] = {"", "a#", "#/", "a+", "$share/g", "$share/g/", "$share//t", "$share/+/t"};
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        assert_false(mqtt_is_filter(span_string(others[i])));
}

static void test_matching(void **state)
{
    (void)state;
    const struct {
        const char *filter, *topic;
        bool matches;
    } cases[] = {{"a/#", "a", true},   {"a/#", "a/b/c", true}, {"a/+", "a/", true},    {"a/+", "a", false},
                 {"+", "/a", false},   {"+/+", "/a", true},    {"a", "a/", false},     {"a/", "a", false},
                 {"#", "$SYS", false}, {"+/a", "$s/a", false}, {"$s/#", "$s/a", true}, {"a/#", "ab", false}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        if (mqtt_filter_matches(span_string(cases[i].filter), span_string(cases[i].topic)) != cases[i].matches)
            fail_msg("%s and %s", cases[i].filter, cases[i].topic);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_type_is_read_and_written),
        cmocka_unit_test(test_fields_are_where_the_specification_has_them),
        cmocka_unit_test(test_wrong_packets_get_their_reason_codes),
        cmocka_unit_test(test_sizes_of_headers),
        cmocka_unit_test(test_strings_and_filters),
        cmocka_unit_test(test_matching),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
