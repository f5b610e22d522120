/* The parameter client-output-buffer-limit (listening.h): class, hard limit, soft limit, seconds; repeated. */
#include "base/time.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/listen/listen_state.h"

static const char *const classes[LIMIT_CLASSES] = {"normal", "slave", "pubsub"};

void listen_limits_print(const struct front *front, struct buffer *out)
{
    for (unsigned i = 0; i < LIMIT_CLASSES; i++) {
        const struct push_limit *limit = &front->listening.limits[i];
        front_print(out, "%s%s %llu %llu %llu", i > 0 ? " " : "", classes[i], (unsigned long long)limit->hard_bytes,
                    (unsigned long long)limit->soft_bytes, (unsigned long long)limit->soft_s);
    }
}

/* Empty behind the last. */
static struct span word_next(struct span text, size_t *at)
{
    while (*at < text.size && text.data[*at] == ' ')
        ++*at;
    size_t begin = *at;
    while (*at < text.size && text.data[*at] != ' ')
        ++*at;
    return *at > begin ? span_of(text.data + begin, *at - begin) : (struct span){0};
}

static unsigned class_of(struct span name)
{
    unsigned place = 0;
    while (place < LIMIT_CLASSES && !front_same(name, classes[place]))
        place++;
    return front_same(name, "replica") ? LIMIT_REPLICA : place;
}

const char *listen_limits_set(struct front *front, struct span text, bool commit)
{
    size_t at = 0;
    for (struct span name; (name = word_next(text, &at)).size > 0;) {
        struct span hard = word_next(text, &at), soft = word_next(text, &at), seconds = word_next(text, &at);
        struct push_limit limit;
        if (seconds.size == 0)
            return "Wrong number of arguments in buffer limit configuration.";
        if (class_of(name) == LIMIT_CLASSES)
            return "Invalid client class specified in buffer limit configuration.";
        if (!config_bytes_read(hard, &limit.hard_bytes) || !config_bytes_read(soft, &limit.soft_bytes) ||
            !front_number(seconds, &limit.soft_s))
            return "Error in hard, soft or soft_seconds setting in buffer limit configuration.";
        if (commit)
            front->listening.limits[class_of(name)] = limit;
    }
    return NULL;
}

void listen_limits_check_normal(struct connection *connection)
{
    const struct front *front = connection->front;
    const struct push_limit *limit = &front->listening.limits[LIMIT_NORMAL];
    struct listen_client *client = listen_client_of(connection);
    if (connection_backlog(connection) < limit->soft_bytes || listener_only_hears(connection))
        client->lags_ns = 0;
    else if (client->lags_ns == 0)
        client->lags_ns = front->now_ns;
    else if ((uint64_t)((front->now_ns - client->lags_ns) / NS_PER_S) > limit->soft_s)
        connection_break_slow(connection);
}
