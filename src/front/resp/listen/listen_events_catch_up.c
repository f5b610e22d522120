/* A new subscriber hears no event from before its time (listen_events.h). */
#include "front/resp/listen/listen_state.h"
#include "front/resp/shards/all_shards.h"
#include "node/node_copy.h"
#include "node/node_shards.h"
#include "service/kv/kv.h"

static struct listen_events *events_of(const struct front *front)
{
    return &listen_of(front)->events;
}

/* ---- subscribers ---- */

/* For a pattern this looks only at what stands before its first wildcard. */
static bool may_name_events(unsigned kind, struct span name)
{
    static const char head[] = "__key";
    for (size_t i = 0; i < sizeof head - 1; i++) {
        if (i == name.size || kind == TOPIC_SHARD)
            return false;
        if (name.data[i] != head[i])
            return kind == TOPIC_PATTERN && memchr("*?[\\", name.data[i], 4) != NULL;
    }
    return true;
}

static bool hears_events(const struct connection *connection)
{
    for (unsigned kind = 0; kind < TOPIC_KINDS; kind++)
        for (uint32_t place = 0; place < listener_count(connection, kind); place++)
            if (may_name_events(kind, listener_name(connection, kind, place)))
                return true;
    return false;
}

static bool subscribes_to_events(uint16_t op, struct span name)
{
    return (op == OP_SUBSCRIBE || op == OP_PSUBSCRIBE) &&
           may_name_events(op == OP_SUBSCRIBE ? TOPIC_CHANNEL : TOPIC_PATTERN, name);
}

static bool asks_for_events(const struct front_call *call)
{
    for (uint32_t place = 1; place < call->words.count; place++)
        if (subscribes_to_events(call->spec->op, call_argument(call, place)))
            return true;
    struct span queued = call->spec->op == OP_EXEC ? buffer_span(&call->connection->transaction->queued)
                                                   : (struct span){0};
    for (struct command command; command_next(&queued, &command);)
        for (struct span name; argument_next(&command.arguments, &name);)
            if (subscribes_to_events(command.op, name))
                return true;
    return false;
}

void events_close_subscribers(struct front *front, bool only_of_events)
{
    struct audience_walk walk = audience_from(&front->listening.audiences[AUDIENCE_SUBSCRIBERS], 0);
    for (struct audience_entry entry; audience_next(&walk, &entry);) {
        struct connection *connection = front->places[entry.place].connection;
        if (only_of_events ? hears_events(connection) : listener_subscribes(connection))
            connection_break(connection);
    }
}

/* ---- late groups ---- */

static uint32_t late_place(const struct listen_events *events, uint32_t group)
{
    uint32_t place = 0;
    while (place < events->late_count && events->late[place] != group)
        place++;
    return place;
}

static void forget_dropped(struct front *front)
{
    struct listen_events *events = events_of(front);
    for (uint32_t i = events->late_count; i-- > 0;)
        if (directory_find_number(node_directory(front->node), events->late[i]) == NULL)
            events->late[i] = events->late[--events->late_count];
}

void events_note_late(struct front *front, uint32_t group)
{
    struct listen_events *events = events_of(front);
    if (group == 0 || late_place(events, group) < events->late_count)
        return;
    if (events->late_count == DIRECTORY_GROUPS_MAX)
        forget_dropped(front);
    if (events->late_count < DIRECTORY_GROUPS_MAX)
        events->late[events->late_count++] = group;
}

void events_check_age(struct front *front, uint32_t group, const struct command *message)
{
    const struct listen_events *events = events_of(front);
    bool is_late = late_place(events, group) < events->late_count;
    if (is_late && may_name_events(message->flags, notice_argument(message, 0)))
        events_close_subscribers(front, true);
}

/* ---- rounds ---- */

/* DBSIZE also waits for the transactions that are committed, but whose writes the group has yet to execute. */
bool events_ask(struct front *front, struct ask ask)
{
    uint8_t count[COMMAND_HEADER_SIZE] = {0};
    struct buffer wrapped = {.heap = front->heap};
    store_u16(count + 4, OP_DBSIZE);
    bool is_whole = all_shards_wrap(span_of(count, sizeof count), true, NULL, &wrapped);
    ask.read = true;
    ask.command = buffer_span(&wrapped);
    ask.context = front;
    bool has_begun = is_whole && ask_begin(&front->access, &ask);
    buffer_free(&wrapped);
    return has_begun;
}

/* An error of the service will do, since it comes in the order of the log too. */
static void hear_answer(const struct ask *ask, const struct answer *answer)
{
    struct front *front = ask->context;
    struct listen_events *events = events_of(front);
    uint32_t place = late_place(events, ask->group);
    if (answer->kind != ANSWER_VALUE)
        events_note_late(front, ask->group);
    else if (place < events->late_count)
        events->late[place] = events->late[--events->late_count];
    events->awaited--;
    front_wake(front, FRONT_PART_listen);
}

static void ask_group(struct front *front, uint32_t group)
{
    if (events_ask(front, (struct ask){.group = group, .done = hear_answer}))
        events_of(front)->awaited++;
    else
        events_note_late(front, group);
}

static void ask_groups(struct front *front)
{
    const struct directory *directory = node_directory(front->node);
    forget_dropped(front);
    for (uint32_t i = 0; i < directory->count; i++) {
        const struct directory_group *listed = &directory->groups[i];
        bool is_keyspace = directory_is_shard(listed) || strcmp(listed->service, kv_service.name) == 0;
        if (is_keyspace && directory_group_has_keys(listed) && node_reach_group(front->node, listed->number))
            ask_group(front, listed->number);
    }
}

static void enter(struct front *front, enum round_phase phase)
{
    events_of(front)->phase = phase;
    events_of(front)->until_ns = front->now_ns + node_request_timeout_ns(front->node);
}

static void end_round(struct front *front)
{
    struct listen_events *events = events_of(front);
    for (uint32_t i = 0; i < events->held_count; i++)
        events_note_late(front, events->held[i].group);
    events->phase = ROUND_NONE;
    events->rounds_ended++;
    struct audience_walk walk = audience_from(&front->listening.audiences[AUDIENCE_SUBSCRIBERS], 0);
    for (struct audience_entry entry; audience_next(&walk, &entry);) {
        struct connection *connection = front->places[entry.place].connection;
        if (connection->listener->events.waits && connection->stall.reason == &for_notices)
            front_unstall(connection);
    }
}

/* The directory follows the state of `default` with a delay. */
void events_round_turn(struct front *front)
{
    struct listen_events *events = events_of(front);
    if (events->phase == ROUND_ASKS_DEFAULT && events->awaited == 0) {
        (void)node_copy_directory_version(front->node, 0, &events->directory_version);
        enter(front, ROUND_AWAITS_DIRECTORY);
    }
    if (events->phase == ROUND_AWAITS_DIRECTORY &&
        (node_directory(front->node)->version >= events->directory_version || events->until_ns <= front->now_ns)) {
        enter(front, ROUND_ASKS_GROUPS);
        ask_groups(front);
    }
    if (events->phase == ROUND_ASKS_GROUPS && events->awaited == 0 &&
        (events->held_count == 0 || events->until_ns <= front->now_ns))
        end_round(front);
    if (events->phase == ROUND_NONE && events->rounds_ended < events->rounds_wanted) {
        enter(front, ROUND_ASKS_DEFAULT);
        ask_group(front, 0);
    }
}

int64_t events_round_next_ns(const struct front *front)
{
    const struct listen_events *events = events_of(front);
    if (events->phase == ROUND_NONE)
        return events->rounds_ended < events->rounds_wanted ? front->now_ns : INT64_MAX;
    return events->awaited == 0 ? events->until_ns : INT64_MAX;
}

bool events_hold_subscription(const struct front_call *call)
{
    struct connection *connection = call->connection;
    struct listen_events *events = events_of(call->front);
    if (!asks_for_events(call) || listen_refusal(connection) != NULL || !node_speaks(call->front->node, 0) ||
        !listener_join(connection, AUDIENCE_SUBSCRIBERS, span_string("")))
        return false;
    struct events_client *client = &connection->listener->events;
    int64_t position = (int64_t)connection->bytes_in - (int64_t)resp_parser_kept(&connection->parser);
    if (!client->waits && position >= client->received) {
        client->round = events->rounds_wanted = events->rounds_ended + (events->phase != ROUND_NONE ? 2 : 1);
        client->received = (int64_t)connection->bytes_in;
    }
    client->waits = client->round > events->rounds_ended;
    if (client->waits)
        front_stall(connection, &for_notices);
    return client->waits;
}

bool events_awaited_by(const struct connection *connection)
{
    return connection->listener != NULL &&
           connection->listener->events.round > events_of(connection->front)->rounds_ended;
}
