/* Strings, topic names and topic filters (MQTT 5, sections 1.5.4, 4.7 and 4.8.2). */
#include "base/utf8.h"
#include "proto/mqtt/mqtt_packet.h"

#define SHARE "$share/"

static bool has(struct span bytes, uint8_t byte)
{
    return bytes.size > 0 && memchr(bytes.data, byte, bytes.size) != NULL;
}

bool mqtt_is_string(struct span bytes)
{
    for (size_t size; bytes.size > 0; (void)span_take(&bytes, size))
        if (bytes.data[0] == 0 || (size = utf8_size(bytes)) == 0)
            return false;
    return true;
}

bool mqtt_is_topic(struct span topic)
{
    return topic.size > 0 && !has(topic, '+') && !has(topic, '#');
}

/* Takes the first level off, with the slash behind it. Returns false if it was the last. */
static bool take_level(struct span *rest, struct span *level)
{
    const uint8_t *slash = rest->size > 0 ? memchr(rest->data, '/', rest->size) : NULL;
    *level = span_of(rest->data, slash != NULL ? (size_t)(slash - rest->data) : rest->size);
    (void)span_take(rest, level->size + (slash != NULL));
    return slash != NULL;
}

bool mqtt_filter_is_shared(struct span filter, struct span *group, struct span *inner)
{
    *inner = filter;
    *group = (struct span){0};
    if (filter.size < strlen(SHARE) || memcmp(filter.data, SHARE, strlen(SHARE)) != 0)
        return false;
    (void)span_take(inner, strlen(SHARE));
    (void)take_level(inner, group);
    return true;
}

bool mqtt_is_filter(struct span filter)
{
    struct span group, level;
    if ((mqtt_filter_is_shared(filter, &group, &filter) && !mqtt_is_topic(group)) || filter.size == 0)
        return false;
    for (bool more = true; more;) {
        more = take_level(&filter, &level);
        bool wildcard = level.size == 1 && (level.data[0] == '+' || (level.data[0] == '#' && !more));
        if (level.size > 0 && !wildcard && !mqtt_is_topic(level))
            return false;
    }
    return true;
}

bool mqtt_filters_overlap(struct span one, struct span other)
{
    for (bool one_goes_on = true, other_goes_on = true; one_goes_on || other_goes_on;) {
        struct span levels[2] = {{0}, {0}};
        bool has_both = one_goes_on && other_goes_on;
        one_goes_on = one_goes_on && take_level(&one, &levels[0]);
        other_goes_on = other_goes_on && take_level(&other, &levels[1]);
        if (span_equal(levels[0], span_string("#")) || span_equal(levels[1], span_string("#")))
            return true;
        if (!has_both || !(span_equal(levels[0], levels[1]) || span_equal(levels[0], span_string("+")) ||
                           span_equal(levels[1], span_string("+"))))
            return false;
    }
    return true;
}

bool mqtt_filter_matches(struct span filter, struct span topic)
{
    if (topic.size > 0 && topic.data[0] == '$' && filter.size > 0 && (filter.data[0] == '+' || filter.data[0] == '#'))
        return false;
    for (bool topic_goes_on = true;;) {
        struct span wanted, level;
        bool filter_goes_on = take_level(&filter, &wanted);
        if (span_equal(wanted, span_string("#")))
            return true;
        if (!topic_goes_on)
            return false;
        topic_goes_on = take_level(&topic, &level);
        if (!span_equal(wanted, span_string("+")) && !span_equal(wanted, level))
            return false;
        if (!filter_goes_on)
            return !topic_goes_on;
    }
}
