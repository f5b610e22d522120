/* The broker (broker.h): from a delivery to its steps, and the ticks that act on deadlines. */
#include "base/time.h"
#include "contract/reply.h"
#include "service/broker/broker_logins.h"
#include "service/broker/broker_state.h"

enum {
    EFFORT_MAX = 50000,     /* a command takes no further step after so much, and leaves the rest to the next */
    PASS_BYTES = 256 << 10, /* the same for the events of a PASS */
    PASS_STEP_BYTES_MAX = 32 << 10,
    WAIT_MS = 10, /* before a will asks for memory again */
    SCRATCH_KEPT_MAX = 512 << 10,
};

struct result {
    enum broker_outcome outcome;
    size_t done;
    struct span added;
};

/* ---- steps ---- */

static enum broker_outcome take(struct broker *broker, struct link link, const struct broker_step *step)
{
    uint64_t number = broker_get_number(broker, ROW_CONNECTIONS, key_of_connection(link, step->connection));
    bool done = true;
    if (step->kind == BROKER_CONNECT)
        return number != 0 ? BROKER_MALFORMED : broker_connect(broker, link, step) ? BROKER_DONE : BROKER_WAITS;
    if (number == 0) /* this is the fence */
        return BROKER_DONE;
    broker_session_hear(broker, number, step);
    switch ((enum broker_step_kind)step->kind) {
    case BROKER_CONNECT:
        break;
    case BROKER_DISCONNECT:
        broker_disconnect(broker, number, &step->disconnect);
        break;
    case BROKER_SUBSCRIBE:
        done = broker_subscribe(broker, number, step);
        break;
    case BROKER_UNSUBSCRIBE:
        broker_unsubscribe(broker, link, number, step);
        break;
    case BROKER_PUBLISH:
        done = broker_take_publish(broker, link, number, step);
        break;
    case BROKER_PUBREL:
        broker_take_pubrel(broker, link, number, step);
        break;
    case BROKER_PUBACK:
    case BROKER_PUBREC:
    case BROKER_PUBCOMP:
        broker_queue_acknowledge(broker, number, step);
        break;
    case BROKER_GO_ON:
        broker_take_go_on(broker, number, step);
        break;
    }
    return done ? BROKER_DONE : BROKER_WAITS;
}

static enum broker_outcome pass(struct broker *broker, struct link link, const struct broker_step *step)
{
    if (!broker_step_is_light(step) || broker_message_size(&step->message) > PASS_STEP_BYTES_MAX ||
        !broker_topic_is_valid(step->message.topic))
        return BROKER_NEEDS_LOG;
    uint64_t number = broker_get_number(broker, ROW_CONNECTIONS, key_of_connection(link, step->connection));
    return number == 0 || step->reason >= BROKER_FAILURE || broker_pass(broker, link, number, &step->message)
               ? BROKER_DONE
               : BROKER_NEEDS_LOG;
}

static struct span passed_events(const struct broker *broker)
{
    return broker->passes && broker->outbox_count > 0 ? buffer_span(&broker->outboxes[0].events) : (struct span){0};
}

static bool has_connections(struct broker *broker, struct link link)
{
    struct item item;
    uint64_t rank;
    return broker_first(broker, ROW_CONNECTIONS, key_of_connection(link, 0), &rank, &item) &&
           item_key_number(item.key, 8, 8) == link.tie;
}

static struct result execute_batch(struct broker *broker, const struct delivery *delivery, struct span argument)
{
    struct wire batch = {.rest = argument};
    uint64_t tie = (uint64_t)wire_i64(&batch);
    uint64_t position = (uint64_t)wire_i64(&batch);
    bool names_node = delivery->read && (position & BROKER_FROM_NODE) != 0;
    const struct link link = {names_node ? (uint32_t)position : delivery->origin, tie};
    struct result result = {.outcome = BROKER_DONE};
    struct span value, bytes;
    struct broker_step step;
    if (batch.bad)
        return (struct result){.outcome = BROKER_MALFORMED};
    if (!broker_get(broker, ROW_LINKS, key_of_pair(link.node, link.tie), &value))
        return (struct result){.outcome = BROKER_NO_LINK};
    if (broker->passes && batch.rest.size == 0 && !has_connections(broker, link))
        return (struct result){.outcome = BROKER_IDLE};
    if (!broker->passes && position != load_u64(value.data))
        return result;
    if (broker->broadcasts && broker->passes && batch.rest.size > 0)
        return (struct result){.outcome = BROKER_NEEDS_LOG};
    if (broker->broadcasts && !broker->passes)
        broker_broadcast_on(broker);
    while (batch.rest.size > 0 && !broker->broadcasts && broker->effort < EFFORT_MAX &&
           passed_events(broker).size < PASS_BYTES) {
        if (!argument_next(&batch.rest, &bytes) || !broker_step_read(bytes, &step) ||
            (step.kind == BROKER_CONNECT && step.connect.means != 0 && !broker_speaks(broker, LEVEL_REVOCATION)) ||
            (step.kind == BROKER_GO_ON && !broker_speaks(broker, LEVEL_STEPS)) ||
            (step.kind == BROKER_DISCONNECT && step.disconnect.grace_s != 0 && !broker_speaks(broker, LEVEL_FLEETS)))
            result.outcome = BROKER_MALFORMED;
        else
            result.outcome = broker->passes ? pass(broker, link, &step) : take(broker, link, &step);
        if (result.outcome != BROKER_DONE)
            break;
        result.done += ARGUMENT_HEADER_SIZE + bytes.size;
    }
    if (!broker->passes)
        broker_set_number(broker, ROW_LINKS, key_of_pair(link.node, link.tie), position + result.done);
    result.added = passed_events(broker);
    return result;
}

/* ---- the other commands ---- */

static enum broker_outcome open_link(struct broker *broker)
{
    const struct voice *voice = broker->out->voice;
    struct asker_id asker;
    if (voice == NULL || !voice->listen(voice->context, &asker))
        return BROKER_NO_LINK;
    if (broker_get(broker, ROW_LINKS, key_of_pair(asker.node, asker.connection), NULL))
        return BROKER_DONE;
    if (has_connections(broker, (struct link){asker.node, asker.connection})) /* of a former link with that name */
        broker_end_all_orphans(broker);
    broker_set_number(broker, ROW_LINKS, key_of_pair(asker.node, asker.connection), 0);
    return BROKER_DONE;
}

static void status_write(const struct broker *broker, uint8_t to[sizeof(struct broker_status)])
{
    static const enum broker_row counted[] = {ROW_SESSIONS, ROW_CONNECTIONS, ROW_SUBSCRIBED,
                                              ROW_RETAINED, ROW_MESSAGES,    ROW_QUEUES};
    for (size_t i = 0; i < sizeof counted / sizeof *counted; i++)
        to = wire_put_i64(to, (int64_t)items_count(&broker->rows[counted[i]]));
    to = wire_put_i64(to, (int64_t)broker_bytes(broker));
    for (size_t cause = 0; cause < BROKER_DROP_COUNT; cause++)
        to = wire_put_i64(to, broker->numbers.dropped[cause]);
    wire_put_i64(to, broker->numbers.last_connect);
}

static struct span status(struct broker *broker)
{
    struct buffer *words = broker_scratch(broker, SCRATCH_RECORD);
    status_write(broker, scratch_grow(words, sizeof(struct broker_status)));
    return buffer_span(words);
}

static void reply_value(struct buffer *reply, struct span value)
{
    size_t start = reply->size;
    if (reply_bulk(reply, value))
        return;
    reply->size = start;
    (void)reply_append(reply, span_string(SERVICE_UNBUILT));
}

/* A front asks for this while it takes the events that an update is pushing, so it uses nothing of that update's. */
static void read_status(const struct broker *broker, struct buffer *reply)
{
    uint8_t value[BROKER_ANSWER_HEAD_SIZE + sizeof(struct broker_status)] = {BROKER_DONE};
    status_write(broker, value + BROKER_ANSWER_HEAD_SIZE);
    reply_value(reply, span_of(value, sizeof value));
}

static int64_t first_deadline_ms(const struct broker *broker)
{
    const struct items *row = &broker->rows[ROW_DEADLINES];
    return items_count(row) > 0 ? (int64_t)item_key_number(items_at(row, 0).key, 0, 8) : NEVER_MS;
}

static void pass_shares_on(struct broker *broker, uint64_t number)
{
    broker_deadline_move(broker, DEADLINE_SHARES, number, first_deadline_ms(broker), NEVER_MS);
    broker_shares_pass_on(broker, number);
}

static void clear_remains(struct broker *broker, uint64_t number)
{
    broker_deadline_move(broker, DEADLINE_REMAINS, number, first_deadline_ms(broker), NEVER_MS);
    broker_queue_clear_remains(broker, number);
}

static enum broker_outcome tick(struct broker *broker)
{
    broker_sweep(broker);
    if (broker->broadcasts)
        broker_broadcast_on(broker);
    while (!broker->broadcasts && first_deadline_ms(broker) <= broker->numbers.now_ms &&
           broker->effort++ < EFFORT_MAX / 10) {
        struct span key = items_at(&broker->rows[ROW_DEADLINES], 0).key;
        uint64_t number = item_key_number(key, 16, 8);
        if (item_key_number(key, 8, 8) == DEADLINE_RETAINED)
            broker_retained_remove(broker, broker_letter_load(broker, number).message.topic);
        else if (item_key_number(key, 8, 8) == DEADLINE_ORPHANS)
            broker_end_some_orphans(broker);
        else if (item_key_number(key, 8, 8) == DEADLINE_ENDED)
            broker_ended_forget(broker, number);
        else if (item_key_number(key, 8, 8) == DEADLINE_SHARES)
            pass_shares_on(broker, number);
        else if (item_key_number(key, 8, 8) == DEADLINE_REMAINS)
            clear_remains(broker, number);
        else if (!broker_session_settle(broker, number))
            return BROKER_WAITS;
    }
    for (struct span topic; broker_retained_system_topic(broker, &topic) && broker->effort++ < EFFORT_MAX / 10;)
        broker_retained_remove(broker, topic);
    return BROKER_DONE;
}

static void advance(struct broker *broker, int64_t time_ns)
{
    if (time_ns / NS_PER_MS > broker->numbers.now_ms)
        broker->numbers.now_ms = time_ns / NS_PER_MS;
}

/* All links have ended before. */
static enum broker_outcome refound(struct broker *broker, struct span argument)
{
    uint64_t number = argument.size == 16 ? load_u64(argument.data + 8) : BROKER_NUMBER_LIMIT;
    if (number >= BROKER_NUMBER_LIMIT || items_count(&broker->rows[ROW_LINKS]) > 0)
        return BROKER_MALFORMED;
    if ((int64_t)number > broker->numbers.last_message)
        broker->numbers.last_message = (int64_t)number;
    advance(broker, (int64_t)load_u64(argument.data));
    broker_sessions_refound(broker);
    return BROKER_DONE;
}

static struct result execute(struct broker *broker, const struct delivery *delivery)
{
    struct span arguments = delivery->command.arguments, argument = {0};
    struct result result = {.outcome = BROKER_MALFORMED};
    uint16_t op = delivery->command.op;
    (void)argument_next(&arguments, &argument);
    if (op == BROKER_OP_PASS || (op == BROKER_OP_STEPS && !delivery->read))
        return execute_batch(broker, delivery, argument);
    if (op == BROKER_OP_STATUS)
        return (struct result){.outcome = BROKER_DONE, .added = status(broker)};
    if (op == BROKER_OP_LOGINS)
        return (struct result){.outcome = BROKER_DONE, .added = broker_logins_list(broker, argument)};
    if (delivery->read)
        return result;
    if (op == BROKER_OP_REVOKE) {
        broker_logins_revoke(broker, argument);
        return (struct result){.outcome = BROKER_DONE};
    }
    if (op == BROKER_OP_OPEN)
        result.outcome = open_link(broker);
    else if (op == OP_TICK)
        result.outcome = tick(broker);
    else if (op == BROKER_OP_REFOUND)
        result.outcome = refound(broker, argument);
    else if (op == BROKER_OP_GRANT &&
             row_store_grant(&broker->store, delivery->origin, argument, broker->numbers.now_ms))
        result.outcome = BROKER_DONE;
    return result;
}

/* ---- the frame around a command ---- */

static void begin(struct broker *broker, struct service_out *out, uint64_t index, uint32_t level)
{
    broker->out = out;
    broker->store.level = level;
    broker->index = index;
    broker->passes = false;
    broker->broadcasts = broker_has_broadcast(broker);
    broker->effort = 0;
    broker->store.pool.usage = (struct item_usage){0};
}

static void after_update(struct broker *broker, bool waits)
{
    int64_t due_ms = waits ? broker->numbers.now_ms + WAIT_MS : first_deadline_ms(broker);
    int64_t sweep_ms = broker_sweep_due_ms(broker);
    struct span topic;
    bool has_work = broker->broadcasts || (!waits && broker_retained_system_topic(broker, &topic));
    due_ms = has_work ? broker->numbers.now_ms : sweep_ms < due_ms ? sweep_ms : due_ms;
    broker->out->tick_at_ns = due_ms < INT64_MAX / NS_PER_MS ? due_ms * NS_PER_MS : SERVICE_NO_TICK;
    row_store_updated(&broker->store);
}

static void answer(struct broker *broker, const struct result *result)
{
    struct buffer *value = broker_scratch(broker, SCRATCH_PUSH);
    uint8_t *to = scratch_grow(value, BROKER_ANSWER_HEAD_SIZE);
    *to = (uint8_t)result->outcome;
    wire_put_u32(to + 1, (uint32_t)result->done);
    scratch_add(value, result->added);
    reply_value(broker->out->reply, buffer_span(value));
}

static void deliver(void *self, const struct delivery *delivery, struct service_out *out)
{
    struct broker *broker = self;
    uint16_t op = delivery->command.op;
    uint32_t level = delivery->level != 0 ? delivery->level : LEVEL_NEWEST;
    uint16_t last = level >= LEVEL_REVOCATION ? BROKER_OP_REVOKE
                    : level >= LEVEL_FLEETS   ? BROKER_OP_END
                                              : BROKER_OP_REFOUND;
    if (op != OP_TICK && (op < BROKER_OP_OPEN || op > last)) {
        (void)reply_error(out->reply, "ERR this group runs the MQTT broker; reach it through --mqtt-port");
        return;
    }
    if (op == BROKER_OP_STATUS && delivery->read) {
        read_status(broker, out->reply);
        return;
    }
    begin(broker, out, delivery->index, delivery->level);
    broker->passes = op == BROKER_OP_PASS;
    if (!delivery->read)
        advance(broker, delivery->time_ns);
    struct result result = {.outcome = BROKER_DONE};
    if (op >= BROKER_OP_SESSIONS && op <= BROKER_OP_END) {
        broker_fleet_command(broker, delivery);
    } else {
        result = execute(broker, delivery);
        answer(broker, &result);
    }
    broker_push(broker);
    if (!delivery->read)
        after_update(broker, op == OP_TICK && result.outcome == BROKER_WAITS);
}

static void hear(void *self, const struct news *news, struct service_out *out)
{
    struct broker *broker = self;
    if (news->kind != NEWS_LEFT)
        return;
    begin(broker, out, news->index, news->level);
    advance(broker, news->time_ns);
    broker_link_ended(broker, (struct link){news->left.node, news->left.connection});
    after_update(broker, false);
}

/* ---- the rest of the service ---- */

static const struct broker_numbers first_numbers = {.now_ms = 0};
static const struct row_layout layout = {.magic = "broker01",
                                         .first_numbers = &first_numbers,
                                         .number_count = sizeof first_numbers / 8,
                                         .row_count = ROW_COUNT,
                                         .bytes = broker_bytes,
                                         .contents = broker_contents,
                                         .item_bytes_max = SIZE_MAX}; /* an entry may have any number of identifiers */

static void *create(struct heap *heap, const struct group_spec *spec)
{
    struct broker *broker = heap_alloc_zero(heap, sizeof *broker);
    if (broker == NULL)
        return NULL;
    row_store_init(&broker->store, &layout, heap, spec, &broker->numbers, broker->rows);
    broker->searched.pool = &broker->store.pool;
    for (size_t i = 0; i < SCRATCH_COUNT; i++)
        broker->scratch[i].heap = heap;
    return broker;
}

static void restore_begin(void *self)
{
    broker_forget_absent(self);
    row_store_restore_begin(self);
}

static void trim(struct buffer *buffer)
{
    if (buffer->capacity > SCRATCH_KEPT_MAX)
        buffer_free(buffer);
}

static bool tidy(void *self)
{
    struct broker *broker = self;
    for (size_t i = 0; i < SCRATCH_COUNT; i++)
        trim(&broker->scratch[i]);
    for (uint32_t i = 0; i < broker->outbox_count; i++)
        trim(&broker->outboxes[i].events);
    return row_store_tidy(&broker->store);
}

static uint64_t item_count(const void *self)
{
    const struct broker *broker = self;
    return items_count(&broker->rows[ROW_SESSIONS]) + items_count(&broker->rows[ROW_MESSAGES]);
}

static bool propose_grant(const struct memory_grant *grant, struct buffer *out)
{
    return bound_grant_compose(BROKER_OP_GRANT, grant, out);
}

const struct service broker_service = {
    .name = BROKER_SERVICE,
    .needs_order = ORDER_TOTAL,
    .needs_atomic = true,
    .create = create,
    .deliver = deliver,
    .hear = hear,
    .pause_ns = 10 * NS_PER_S,
    .checkpoint_begin = row_store_checkpoint_begin,
    .checkpoint_next = row_store_checkpoint_next,
    .checkpoint_end = row_store_checkpoint_end,
    .restore_begin = restore_begin,
    .restore_next = row_store_restore_next,
    .restore_end = row_store_restore_end,
    .digest = row_store_digest,
    .slice = row_store_slice,
    .bytes_used = broker_bytes,
    .item_count = item_count,
    .tidy = tidy,
    .memory = row_store_memory,
    .grant = propose_grant,
};
