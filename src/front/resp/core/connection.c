/* A client connection: its lists, its slots, and its answers in the order of its requests (connection.h). */
#include "front/resp/core/connection.h"

#include <stdio.h>

#include "base/heap_move.h"
#include "base/panic.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/resp_writer.h"
#include "node/capabilities.h"
#include "node/node_tie.h"
#include "service/kv/limits/kv_room.h"

enum {
    SLOTS_MIN = 8,
    READ_AHEAD_BYTES = 4096,   /* of input, for a connection that waits for the node */
    WAIT_AHEAD_BYTES = 65536,  /* the same in WAIT; with more, a bulk load could be closed for its memory */
    OUTPUT_FIRST_SIZE = 512,   /* reserved at the first answer, so that a hot connection does not grow it in steps */
    ANSWER_SMALL = 256,        /* bytes: always finds room in the output */
    ANSWER_GUESSED = 1 << 20,  /* size of a connection's first answer, before it is known */
    OUTPUT_KEPT_MAX = 65536,   /* of an emptied output buffer that is kept for the next answers */
    SENT_NOW_MIN = 32768,      /* of an answer that is dearer to copy than to send by itself */
    COOKIE_SEQUENCE_BITS = 24, /* slots are far fewer: see front_create */
    COOKIE_PLACE_BITS = 20,
};

void connection_tell_parts(struct connection *connection, enum connection_moment moment)
{
    struct front *front = connection->front;
    FOR_FRONT_PARTS_IN(front, front->parts.at_moment[moment], part->on_connection[moment](connection));
}

/* ---- lists ---- */

static inline struct connection_link *link_of(struct connection *connection, enum connection_list list)
{
    return list < LIST_SUBSCRIBING ? &connection->links[list] : &connection->order->links[list - LIST_SUBSCRIBING];
}

void connection_list_add(struct connection *connection, enum connection_list list)
{
    invariant(list < LIST_SUBSCRIBING || connection->order != NULL, "the links of these lists are in `order`");
    struct connection_link *link = link_of(connection, list);
    if (connection_is_in(connection, list))
        return;
    connection->lists |= (uint16_t)(1u << list);
    struct connection_queue *queue = &connection->front->queues[list];
    *link = (struct connection_link){.previous = queue->last};
    if (queue->last != NULL)
        link_of(queue->last, list)->next = connection;
    else
        queue->first = connection;
    queue->last = connection;
}

void connection_list_remove(struct connection *connection, enum connection_list list)
{
    if (!connection_is_in(connection, list))
        return;
    struct connection_link *link = link_of(connection, list);
    connection->lists &= (uint16_t) ~(1u << list);
    struct connection_queue *queue = &connection->front->queues[list];
    if (link->previous != NULL)
        link_of(link->previous, list)->next = link->next;
    else
        queue->first = link->next;
    if (link->next != NULL)
        link_of(link->next, list)->previous = link->previous;
    else
        queue->last = link->previous;
    *link = (struct connection_link){0};
}

struct connection *connection_list_take(struct front *front, enum connection_list list)
{
    struct connection *connection = front->queues[list].first;
    if (connection != NULL)
        connection_list_remove(connection, list);
    return connection;
}

/* ---- slots ---- */

static bool slots_grow(struct connection *connection)
{
    uint32_t capacity = connection->slot_capacity == 0 ? SLOTS_MIN : connection->slot_capacity * 2;
    struct slot *slots = heap_alloc(connection->front->heap, capacity * sizeof *slots);
    if (slots == NULL)
        return false;
    for (uint32_t at = connection->head; at != connection->tail; at++)
        slots[at & (capacity - 1)] = connection->slots[at & (connection->slot_capacity - 1)];
    heap_free(connection->front->heap, connection->slots);
    connection->slots = slots;
    connection->slot_capacity = capacity;
    return true;
}

struct slot *connection_slot(struct connection *connection, uint32_t sequence)
{
    return &connection->slots[sequence & (connection->slot_capacity - 1)];
}

/* Is the answer to the present command suppressed? */
static bool take_silence(struct connection *connection)
{
    bool silent = connection->silent || connection->silent_next > 0;
    if (connection->silent_next > 0)
        connection->silent_next--;
    return silent;
}

uint32_t connection_slot_add(struct connection *connection, enum slot_kind kind, enum slot_meaning meaning, bool *ok)
{
    *ok = connection_unanswered(connection) < connection->slot_capacity || slots_grow(connection);
    if (!*ok)
        return 0;
    uint32_t sequence = connection->tail++;
    *connection_slot(connection, sequence) = (struct slot){.kind = (uint8_t)kind,
                                                           .meaning = (uint8_t)meaning,
                                                           .op = connection->last_op,
                                                           .upper = connection->last_upper,
                                                           .resp3 = connection->resp3,
                                                           .silent = take_silence(connection)};
    return sequence;
}

uint64_t connection_cookie(const struct connection *connection, uint32_t sequence)
{
    return access_door_bits(&connection->front->access) |
           ((uint64_t)connection->generation << (COOKIE_SEQUENCE_BITS + COOKIE_PLACE_BITS)) |
           ((uint64_t)connection->place << COOKIE_SEQUENCE_BITS) | (sequence & ((1U << COOKIE_SEQUENCE_BITS) - 1));
}

struct connection *connection_of_cookie(struct front *front, uint64_t cookie)
{
    uint32_t place = (uint32_t)(cookie >> COOKIE_SEQUENCE_BITS) & ((1U << COOKIE_PLACE_BITS) - 1);
    uint32_t generation = (uint32_t)(cookie >> (COOKIE_SEQUENCE_BITS + COOKIE_PLACE_BITS)) & FRONT_GENERATION_MAX;
    if (place >= front->place_count || front->places[place].generation != generation)
        return NULL;
    return front->places[place].connection;
}

bool connection_find_slot(const struct connection *connection, uint64_t cookie, uint32_t *sequence)
{
    uint32_t distance = ((uint32_t)cookie - connection->head) & ((1U << COOKIE_SEQUENCE_BITS) - 1);
    *sequence = connection->head + distance;
    return distance < connection_unanswered(connection);
}

struct connection *front_asker(struct front *front, uint64_t cookie, uint32_t *sequence)
{
    if (ask_has_cookie(cookie))
        cookie = ask_served_cookie(&front->access, cookie);
    struct connection *connection = connection_of_cookie(front, cookie);
    return connection != NULL && connection_find_slot(connection, cookie, sequence) ? connection : NULL;
}

/* ---- output ---- */

const char *limits_output_name(const struct connection *connection)
{
    if (connection->output_bytes_max == connection->front->listening.limits[LIMIT_NORMAL].hard_bytes)
        return "client-output-buffer-limit";
    return connection->output_bytes_max == connection->caller.user->limits[USER_OUTPUT] ? "the user's maxoutput"
                                                                                        : "client-output-buffer-max";
}

static void output_changed(struct connection *connection)
{
    connection_list_add(connection, LIST_READY);
    if (connection_backlog(connection) > connection->output_bytes_max && connection->share.owed == 0)
        connection_break_slow(connection);
}

/* One RESP3 value in the connection's protocol. */
static bool write_value(struct buffer *out, struct span value, bool resp3, bool null_array)
{
    if (!resp3)
        return resp2_write(out, value, null_array);
    return buffer_append(out, value.data, value.size);
}

/* So many bytes more may wait to be sent. What is small always finds room, so that there is an answer to everything: of
 * that a client that never reads gathers little, and is closed for it. */
static bool has_room(const struct connection *connection, size_t size)
{
    uint64_t limit = connection->output_bytes_max;
    return size <= ANSWER_SMALL || connection_backlog(connection) + size <= limit;
}

/* Stands for an answer that finds no room, which is counted. */
static struct span dropped_answer(const struct connection *connection, char text[ANSWER_SMALL])
{
    int size = snprintf(text, ANSWER_SMALL,
                        "-ERR the command was executed, but its answer would make more than "
                        "%s %llu bytes wait for this client, and was dropped\r\n",
                        limits_output_name(connection), (unsigned long long)connection->output_bytes_max);
    connection->front->counters.over_limit[USER_OUTPUT]++;
    front_count_error(connection->front, span_string(text));
    return span_of(text, (size_t)size);
}

/* Was memory set aside for an answer of that size? `slot` is NULL for one that the front gives at once. */
static bool is_provided_for(const struct slot *slot, size_t size)
{
    return slot != NULL && (size <= slot->promised || slot->assured);
}

/* May the answer hold data that its command has removed? Then it is never dropped, and it does not count against the
 * connection's limit. A status, an error, a number and a null hold none. */
static bool is_owed(const struct slot *slot, struct span value)
{
    if (slot == NULL || (slot->meaning != MEANING_WRITE && slot->meaning != MEANING_WITHDRAWN &&
                         (slot->meaning != MEANING_EXEC || slot->only_reads)))
        return false;
    uint8_t type = value.size > 0 ? value.data[0] : '_';
    if (type == '+' || type == ':' || type == '-' || type == '_')
        return false;
    /* The group takes whatever fits the room, also where less than the whole room could be set aside. */
    return is_provided_for(slot, value.size) || value.size <= kv_room_bytes(slot->room);
}

/* The answer, or the error that stands for it. */
static struct span answer_to_send(struct connection *connection, const struct slot *slot, struct span value,
                                  char text[ANSWER_SMALL])
{
    /* Members of all versions must say the same to a gateway, so only the gateway can name its own limit. */
    if (service_left_unbuilt(value) && !node_can(connection->front->node)->trust_one_member)
        return span_string("-ERR the command was executed, but its answer is larger than a gateway takes (the size of "
                           "the largest command, see max-value-size) or than the members have memory for, and was "
                           "dropped; ask for less at once\r\n");
    if (value.size <= ANSWER_SMALL || is_owed(slot, value))
        return value;
    if (!has_room(connection, value.size))
        return dropped_answer(connection, text);
    if (is_provided_for(slot, value.size) || reserve_allows_output(connection, value.size))
        return value;
    connection->front->counters.refused_reserve++;
    front_count_error(connection->front, span_string(SERVICE_UNBUILT));
    return span_string(SERVICE_UNBUILT);
}

/* `resp3` also for bytes that are in the client's protocol already. */
static bool append_output(struct connection *connection, struct span value, bool resp3, bool null_array)
{
    struct buffer *output = &connection->output;
    size_t capacity = output->capacity;
    /* A long answer is written in pieces, and the buffer would be copied each time it doubles. */
    if (capacity == 0 || value.size > OUTPUT_KEPT_MAX)
        (void)buffer_reserve(output, value.size + OUTPUT_FIRST_SIZE);
    bool moves = value.size > HEAP_MOVE_PIECE_BYTES && (resp3 || value.data[0] == '$'); /* it needs no translation */
    bool written = moves ? node_answer_append(connection->front->node, output, value)
                         : write_value(output, value, resp3, null_array);
    if (output->capacity != capacity)
        reserve_recount(connection);
    return written;
}

void connection_acknowledge(struct connection *connection)
{
    if (connection->embedded && !connection->broken && !append_output(connection, span_string("+OK\r\n"), true, false))
        connection_break_slow(connection);
}

/* Gives a long string to the socket from where the node has built it, behind the little that may wait. Returns what is
 * left of it. */
static struct span send_now(struct connection *connection, struct span value)
{
    size_t (*send)(void *, struct span) = connection->front->options.host.send_now;
    struct span waiting = connection_output(connection);
    if (send == NULL || connection->embedded || connection->of_route || waiting.size >= SENT_NOW_MIN)
        return value;
    if (waiting.size > 0)
        connection_output_sent(connection, send(connection->host_data, waiting));
    size_t sent = connection->output.size == 0 ? send(connection->host_data, value) : 0;
    connection->front->counters.bytes_out += sent;
    connection->bytes_out += sent;
    return span_from(value, sent);
}

static void write_output(struct connection *connection, const struct slot *slot, struct span value, bool resp3)
{
    if (connection->broken || connection->gone)
        return;
    char text[ANSWER_SMALL];
    value = answer_to_send(connection, slot, value, text);
    if (connection->embedded && value.size > 0 && value.data[0] == '>') {
        connection_acknowledge(connection);
        if (!connection->broken)
            connection_push(connection, value);
        return;
    }
    bool owed = is_owed(slot, value);
    size_t whole = value.size;
    /* A longer one is moved, so that it is not in memory twice. */
    if (whole >= SENT_NOW_MIN && whole <= HEAP_MOVE_PIECE_BYTES && slot != NULL && (resp3 || value.data[0] == '$'))
        value = send_now(connection, value);
    size_t before = connection->output.size;
    bool is_begun = value.size < whole;
    if (is_begun && value.size == 0) {
        output_changed(connection);
        return;
    }
    if (!append_output(connection, value, resp3 || is_begun, slot != NULL && slot->meaning == MEANING_EXEC) &&
        (is_begun || !append_output(connection, dropped_answer(connection, text), true, false))) {
        connection_break_slow(connection);
        return;
    }
    if (owed)
        connection->share.owed += connection->output.size - before;
    output_changed(connection);
}

void connection_push(struct connection *connection, struct span value)
{
    if (!has_room(connection, value.size) || !reserve_allows_output(connection, value.size) ||
        !append_output(connection, value, connection->resp3, false) ||
        connection_backlog(connection) > connection->output_bytes_max)
        connection_break_slow(connection);
    else
        output_changed(connection);
}

void connection_send_bytes(struct connection *connection, struct span bytes)
{
    bool appended = buffer_append(&connection->output, bytes.data, bytes.size);
    reserve_recount(connection);
    if (appended)
        output_changed(connection);
    else
        connection_break_slow(connection);
}

/* ---- answers ---- */

/* Everything that was asked is answered: what waited for that may go on. */
static void all_answered(struct connection *connection)
{
    if (connection->blocking.data != NULL)
        buffer_free(&connection->blocking);
    if (connection->blocks && !connection->asks_again && connection->listener != NULL)
        connection->listener->tracking.flags &= ~(unsigned)TRACKING_CACHING;
    connection->active_ns = connection->front->now_ns; /* it was not idle while it waited */
    connection->barrier = connection->scatters = connection->held = connection->blocks = connection->head_awaited =
        false;
    connection->patience.until_ns = connection->patience.again_ns = 0;
    if (connection->ending)
        connection_list_add(connection, LIST_READY);
}

/* Answers that came early leave, as far as there are no gaps. */
static void flush_early(struct connection *connection)
{
    while (connection->head != connection->tail) {
        struct slot *slot = connection_slot(connection, connection->head);
        if (!slot->answered)
            return;
        struct slot early = *slot;
        connection->head++;
        reserve_release(connection, slot);
        if (early.bytes != NULL) {
            write_output(connection, &early, span_of(early.bytes, early.size), early.resp3);
            heap_free(connection->front->heap, early.bytes);
        }
        if (connection->listener != NULL)
            connection_tell_parts(connection, CONNECTION_ANSWERED);
    }
}

/* Keeps an answer until the ones before it have left. */
static void answer_early(struct connection *connection, struct slot *slot, struct span value)
{
    slot->answered = true;
    if (slot->silent || connection->broken || connection->gone)
        return;
    char text[ANSWER_SMALL];
    struct span bytes = answer_to_send(connection, slot, value, text);
    if (bytes.size > ANSWER_SMALL && bytes.size > slot->promised)
        reserve_promise(connection, slot, (struct answer_promise){bytes.size - slot->promised, slot->room});
    slot->bytes = heap_alloc(connection->front->heap, bytes.size);
    if (slot->bytes != NULL) {
        memcpy(slot->bytes, bytes.data, bytes.size);
        slot->size = bytes.size;
        return;
    }
    connection_break_slow(connection);
}

static bool is_error(struct span value)
{
    return value.size > 0 && value.data[0] == '-';
}

uint64_t connection_ahead(const struct connection *connection)
{
    size_t size = connection->answer_size > 0 ? connection->answer_size : ANSWER_GUESSED;
    return connection->output.size - connection->output_sent + (uint64_t)connection_unanswered(connection) * size;
}

/* Redis closes a connection that ends during a blocking command without a reply, and ioredis reports any reply as an
 * error of an orderly shutdown. Only the last reply can be left out, since later ones would take its place. */
static bool ends_blocked(struct connection *connection, uint32_t sequence, struct span error)
{
    const struct command_spec *spec = command_by_op(connection_slot(connection, sequence)->op);
    return connection->ending && sequence + 1 == connection->tail && spec != NULL &&
           (spec->flags & CMD_BLOCKING) != 0 && span_equal(error, span_string("-" NODE_TIE_ENDED "\r\n"));
}

void connection_answer(struct connection *connection, uint32_t sequence, struct span value)
{
    struct slot *slot = connection_slot(connection, sequence);
    invariant(!slot->answered, "a request is answered once");
    size_t before = connection->answer_size / 2;
    connection->answer_size = value.size > before ? value.size : before;
    if (is_error(value) && ends_blocked(connection, sequence, value))
        slot->silent = true;
    else if (is_error(value))
        front_count_error(connection->front, value);
    if (sequence != connection->head) {
        answer_early(connection, slot, value);
        return;
    }
    struct slot mine = *slot;
    connection->head++;
    reserve_release(connection, slot);
    if (!mine.silent)
        write_output(connection, &mine, value, mine.resp3);
    if (connection->listener != NULL)
        connection_tell_parts(connection, CONNECTION_ANSWERED);
    if (connection->head != connection->tail)
        flush_early(connection);
    if (connection->head == connection->tail)
        all_answered(connection);
}

void connection_answer_new(struct connection *connection, struct span value)
{
    if (connection->head == connection->tail) {
        if (is_error(value))
            front_count_error(connection->front, value);
        bool silent = take_silence(connection);
        if (!silent)
            write_output(connection, NULL, value, connection->resp3);
        return;
    }
    bool ok;
    uint32_t sequence = connection_slot_add(connection, SLOT_LOCAL, MEANING_PLAIN, &ok);
    if (ok)
        connection_answer(connection, sequence, value);
    else
        connection_break(connection);
}

/* ---- ends ---- */

void connection_drop_early(struct connection *connection)
{
    for (uint32_t at = connection->head; at != connection->tail; at++) {
        struct slot *slot = connection_slot(connection, at);
        heap_free(connection->front->heap, slot->bytes);
        slot->bytes = NULL;
    }
}

void connection_break(struct connection *connection)
{
    if (connection->broken)
        return;
    connection->broken = true;
    connection->ending = true;
    front_untie(connection);
    buffer_free(&connection->output);
    connection->output_sent = connection->share.owed = 0;
    connection_drop_early(connection);
    resp_parser_free(&connection->parser);
    reserve_leave(connection);
    connection_list_remove(connection, LIST_RUNNABLE);
    park_abandon(connection);
    connection_tell_parts(connection, CONNECTION_BROKEN);
    if (!connection->gone)
        connection_list_add(connection, LIST_READY);
}

void connection_break_slow(struct connection *connection)
{
    connection->front->counters.closed_slow++;
    connection_break(connection);
}

void connection_end(struct connection *connection)
{
    connection->ending = true;
    park_abandon(connection);
    if (connection->held || connection->blocks)
        front_untie(connection);
    if (connection_unanswered(connection) == 0)
        connection_list_add(connection, LIST_READY);
}

void connection_shrink(struct connection *connection)
{
    resp_parser_shrink(&connection->parser);
    front_multi_shrink(connection);
    if (connection->output.size == 0)
        buffer_free(&connection->output);
    if (connection_unanswered(connection) == 0 && connection->slots != NULL) {
        heap_free(connection->front->heap, connection->slots);
        connection->slots = NULL;
        connection->slot_capacity = 0;
    }
    reserve_recount(connection);
}

size_t connection_memory(const struct connection *connection)
{
    const struct front_parts *parts = &connection->front->parts;
    size_t bytes = parts->connection_size + connection->output.capacity + connection->parser.rest.capacity +
                   connection->parser.capacity * sizeof(struct resp_piece) +
                   connection->slot_capacity * sizeof(struct slot);
    for (int number = 0; number < FRONT_PART_COUNT; number++)
        if (parts->list[number]->connection_bytes != NULL)
            bytes += parts->list[number]->connection_bytes(connection);
    return bytes;
}

/* ---- for the host ---- */

void *connection_host_data(const struct connection *connection)
{
    return connection->host_data;
}

void connection_embed(struct connection *connection)
{
    connection->embedded = connection->resp3 = true;
    connection_tell_parts(connection, CONNECTION_EMBEDDED);
}

void connection_share(struct connection *connection)
{
    connection->shared = true;
}

bool connection_wants_read(const struct connection *connection)
{
    if (connection->ending || connection->stall.reason == NULL)
        return !connection->ending;
    enum stalled_input input = connection->stall.reason->input;
    size_t kept = resp_parser_kept(&connection->parser);
    /* Who waits at a service, in WAIT or in a pause is read on too, so that its leaving is noticed. */
    bool in_wait = connection->wait != NULL && kept < WAIT_AHEAD_BYTES;
    if ((input == READ_TO_LIMIT || connection->held || in_wait || connection_paused(connection)) &&
        connection->parser.rest.size < connection->limits->query_bytes_max && !connection->unread)
        return true;
    if (input == READ_A_LITTLE)
        return connection->wait == NULL && kept < READ_AHEAD_BYTES;
    return input == READ_ALL && !connection->unread;
}

struct span connection_output(struct connection *connection)
{
    const struct buffer *output = &connection->output;
    return output->size == 0 ? (struct span){0}
                             : span_of(output->data + connection->output_sent, output->size - connection->output_sent);
}

void connection_output_sent(struct connection *connection, size_t size)
{
    struct buffer *output = &connection->output;
    if (connection->broken)
        return; /* what was being sent is gone */
    invariant(size <= output->size - connection->output_sent, "no more is sent than there is");
    connection->output_sent += size;
    connection->front->counters.bytes_out += size;
    connection->bytes_out += size;
    if (size > 0 && output->size > OUTPUT_FIRST_SIZE)
        connection->active_ns = connection->front->now_ns; /* a client that works through long answers is not idle */
    if (connection->share.owed > output->size - connection->output_sent)
        connection->share.owed = output->size - connection->output_sent;
    if (connection->stall.reason == &for_output)
        front_unstall(connection);
    if (connection->output_sent < output->size) {
        if (connection->output_sent > output->size / 2) {
            buffer_consume(output, connection->output_sent);
            connection->output_sent = 0;
        }
        return;
    }
    connection->output_sent = 0;
    buffer_clear(output);
    if (output->capacity > OUTPUT_KEPT_MAX || connection->front->reserve.ahead_max == 0) {
        buffer_free(output);
        reserve_recount(connection);
    }
}

bool connection_closing(const struct connection *connection)
{
    return connection->broken || (connection->ending && connection_unanswered(connection) == 0);
}

void front_untie(struct connection *connection)
{
    if (connection->tie != 0)
        node_untie(connection->front->node, connection->tie);
    connection->tie = 0;
}
