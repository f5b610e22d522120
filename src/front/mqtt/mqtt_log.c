/* What the node's log is told of the connections that it closes (mqtt_front.h). A fleet can lose thousands at once, so
 * only the first few of each period get a line, and the others are counted. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/time.h"
#include "front/mqtt/mqtt_front.h"

enum { PERIOD_S = 10, LINES_A_PERIOD = 10, QUOTED_MAX = 100 };

__attribute__((format(printf, 2, 3))) static void say(const struct mqtt_front *front, const char *format, ...)
{
    char sentence[800];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(sentence, sizeof sentence, format, arguments);
    va_end(arguments);
    if (front->surroundings.log != NULL)
        front->surroundings.log(front->surroundings.context, sentence);
}

/* False: it is only counted. */
static bool take_line(struct mqtt_front *front, uint32_t connections)
{
    if (front->log.lines == 0)
        front->log.until_ns = access_clock_ns(front->access) + PERIOD_S * NS_PER_S;
    bool has_line = front->log.lines < LINES_A_PERIOD;
    front->log.lines += has_line;
    front->log.unnamed += has_line ? 0 : connections;
    return has_line;
}

static int quoted_size(struct span text)
{
    return (int)(text.size < QUOTED_MAX ? text.size : QUOTED_MAX);
}

void mqtt_log_closed(const struct mqtt_connection *connection, const char *why)
{
    struct span name = connection->name.size > 0 ? buffer_span(&connection->name) : span_string("");
    struct span user = connection->place.user != NULL ? connection->place.user->name : span_string("");
    if (take_line(connection->front, 1))
        say(connection->front, "closed the MQTT connection from %s (client '%.*s', user '%.*s'): %s",
            connection->client.address, quoted_size(name), (const char *)name.data, quoted_size(user),
            (const char *)user.data, why);
}

void mqtt_log_lost(struct mqtt_front *front, uint32_t count, const char *why)
{
    if (count > 0 && take_line(front, count))
        say(front, "closed all MQTT connections, which were %" PRIu32 ": %s", count, why);
}

void mqtt_log_turn(struct mqtt_front *front, int64_t now_ns)
{
    if (mqtt_log_next_ns(front) > now_ns)
        return;
    if (front->log.unnamed > 0)
        say(front, "closed %" PRIu64 " more MQTT connections in the last %d seconds", front->log.unnamed, PERIOD_S);
    front->log.lines = 0;
    front->log.unnamed = 0;
}

int64_t mqtt_log_next_ns(const struct mqtt_front *front)
{
    return front->log.lines > 0 ? front->log.until_ns : INT64_MAX;
}
