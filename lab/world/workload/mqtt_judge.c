/* The checker of numbered messages (mqtt_judge.h). Sets of clients are bits. */
#include "lab/world/workload/mqtt_judge.h"

#include "base/array.h"
#include "base/panic.h"

_Static_assert(WORLD_CLIENTS_MAX <= 64, "a set of clients is one word");

struct fate {
    uint64_t owed_to, received_by;
    int64_t promised_ns; /* INT64_MAX: it has not been */
};

struct stream {
    struct fate *fates; /* by number, less one */
    uint32_t count, capacity;
    uint32_t highest[WORLD_CLIENTS_MAX]; /* that each subscriber has received */
};

struct mqtt_judge {
    struct world *world;
    uint64_t subscribers;
    uint32_t lags[WORLD_CLIENTS_MAX];
    char owed[128];
    struct stream streams[][STREAM_COUNT]; /* by publisher */
};

static const char *const stream_names[STREAM_COUNT] = {"QoS 1 message", "QoS 2 message", "shared message", "will"};

static bool has(uint64_t set, uint32_t client)
{
    return (set >> client & 1) != 0;
}

static bool is_ordered(enum mqtt_stream stream)
{
    return stream == STREAM_QOS_1 || stream == STREAM_QOS_2;
}

struct mqtt_judge *mqtt_judge_create(struct world *world)
{
    struct mqtt_judge *judge = heap_alloc_zero(world->heap,
                                               sizeof *judge + world->options.client_count * sizeof *judge->streams);
    invariant(judge != NULL, "the world's region has room for the judge of messages");
    judge->world = world;
    return judge;
}

void mqtt_judge_subscribed(struct mqtt_judge *judge, uint32_t client)
{
    judge->subscribers |= UINT64_C(1) << client;
}

uint32_t mqtt_judge_published(struct mqtt_judge *judge, uint32_t publisher, enum mqtt_stream stream)
{
    struct stream *own = &judge->streams[publisher][stream];
    const struct fate fate = {.owed_to = judge->subscribers, .promised_ns = INT64_MAX};
    invariant(array_append(judge->world->heap, &own->fates, &own->count, &own->capacity, fate),
              "the world's region has room for the fates of messages");
    for (uint32_t client = 0; client < judge->world->client_count && is_ordered(stream); client++)
        judge->lags[client] += has(judge->subscribers, client);
    return own->count;
}

void mqtt_judge_promised(struct mqtt_judge *judge, uint32_t publisher, enum mqtt_stream stream, uint32_t number)
{
    struct fate *fate = &judge->streams[publisher][stream].fates[number - 1];
    if (fate->promised_ns == INT64_MAX)
        fate->promised_ns = judge->world->now_ns;
}

/* A publisher sends a message again until it is acknowledged, and in order. So none may be passed over. */
static void check_order(struct mqtt_judge *judge, uint32_t subscriber, uint32_t publisher, enum mqtt_stream stream,
                        uint32_t number)
{
    struct stream *own = &judge->streams[publisher][stream];
    uint32_t *highest = &own->highest[subscriber];
    if (number < *highest && stream == STREAM_QOS_2)
        world_fail(judge->world, "ORDER", "client %u gets %s %u of client %u after number %u", subscriber,
                   stream_names[stream], number, publisher, *highest);
    for (; *highest < number; ++*highest)
        if (*highest + 1 < number && has(own->fates[*highest].owed_to, subscriber))
            world_fail(judge->world, "LOSS", "client %u gets %s %u of client %u, but has not got number %u", subscriber,
                       stream_names[stream], number, publisher, *highest + 1);
}

void mqtt_judge_received(struct mqtt_judge *judge, uint32_t subscriber, uint32_t publisher, enum mqtt_stream stream,
                         uint32_t number)
{
    if (publisher >= judge->world->client_count || number == 0 || number > judge->streams[publisher][stream].count) {
        world_fail(judge->world, "INVENTED", "client %u gets %s %u of client %u, which was never published", subscriber,
                   stream_names[stream], number, publisher);
        return;
    }
    struct fate *fate = &judge->streams[publisher][stream].fates[number - 1];
    bool again = stream == STREAM_SHARED ? fate->received_by != 0 : has(fate->received_by, subscriber);
    if (again && stream != STREAM_QOS_1)
        world_fail(judge->world, "DUPLICATE", "%s %u of client %u is delivered a second time, to client %u",
                   stream_names[stream], number, publisher, subscriber);
    if (is_ordered(stream) && !again) {
        check_order(judge, subscriber, publisher, stream, number);
        judge->lags[subscriber] -= has(fate->owed_to, subscriber);
    }
    fate->received_by |= UINT64_C(1) << subscriber;
}

void mqtt_judge_survived(struct mqtt_judge *judge, uint32_t publisher, uint32_t number)
{
    if (judge->streams[publisher][STREAM_WILL].fates[number - 1].received_by != 0)
        world_fail(judge->world, "WILL", "will %u of client %u was published, but its connection has never ended",
                   number, publisher);
}

uint32_t mqtt_judge_lag(const struct mqtt_judge *judge)
{
    uint32_t most = 0;
    for (uint32_t client = 0; client < judge->world->client_count; client++)
        most = judge->lags[client] > most ? judge->lags[client] : most;
    return most;
}

static bool is_owed(struct mqtt_judge *judge, uint32_t publisher, enum mqtt_stream stream, uint32_t number)
{
    const struct fate *fate = &judge->streams[publisher][stream].fates[number - 1];
    uint64_t missing = stream == STREAM_SHARED && fate->received_by != 0 ? 0 : fate->owed_to & ~fate->received_by;
    if (missing != 0)
        snprintf(judge->owed, sizeof judge->owed,
                 "%s %s %u of client %u has not reached client %d, long after everything healed",
                 stream == STREAM_WILL ? "WILL" : "LOSS", stream_names[stream], number, publisher,
                 __builtin_ctzll(missing));
    return missing != 0;
}

const char *mqtt_judge_owed(struct mqtt_judge *judge, int64_t promised_before_ns)
{
    for (uint32_t publisher = 0; publisher < judge->world->client_count; publisher++) {
        for (enum mqtt_stream stream = 0; stream < STREAM_COUNT; stream++) {
            const struct stream *own = &judge->streams[publisher][stream];
            for (uint32_t number = 1; number <= own->count; number++)
                if (own->fates[number - 1].promised_ns < promised_before_ns &&
                    is_owed(judge, publisher, stream, number))
                    return judge->owed;
        }
    }
    return NULL;
}
