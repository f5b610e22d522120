/* The program's messages, out and in.
 *
 * One that no bundle holds goes in pieces, and takes the place of the last one in the order. Every station puts them
 * together, since it may be in the group by the time that the last one comes. */
#include "lib/group/station_internal.h"

/* A message that waits for the group's first view, before its bytes. */
struct parked {
    uint32_t manner;
    size_t size;
};

/* The data of a task that delivers a message. */
struct arrived {
    uint64_t number;
    struct lockstep_member sender;
    uint8_t bytes[];
};

enum { PIECES_KEPT_BYTES_MAX = 2 << 20 }; /* of memory, for the next large message of the same sender */
enum { MERGING_QUEUE_PARTS = 32 };        /* one such part of queue_bytes_max is used while circles merge */

/* ---- parts ---- */

struct reader {
    const struct lockstep_part *part;
    size_t at; /* in that part */
};

static void read_into(struct reader *reader, uint8_t *out, size_t size)
{
    while (size > 0) {
        size_t rest = reader->part->size - reader->at, taken = rest < size ? rest : size;
        if (taken > 0)
            memcpy(out, (const uint8_t *)reader->part->data + reader->at, taken);
        out += taken;
        size -= taken;
        reader->at += taken;
        if (taken == rest)
            *reader = (struct reader){reader->part + 1, 0};
    }
}

static void park(struct lockstep_station *station, struct buffer *buffer, struct parked head,
                 const struct lockstep_part *parts)
{
    uint8_t *out = buffer_grow(buffer, sizeof head + head.size);
    if (out == NULL) {
        station_out_of_memory(station);
        return;
    }
    memcpy(out, &head, sizeof head);
    read_into(&(struct reader){parts, 0}, out + sizeof head, head.size);
}

static bool unpark(struct span *rest, struct parked *head, struct lockstep_part *message)
{
    const uint8_t *bytes = span_take(rest, sizeof *head);
    if (bytes == NULL)
        return false;
    memcpy(head, bytes, sizeof *head);
    *message = (struct lockstep_part){span_take(rest, head->size), head->size};
    return true;
}

/* ---- out ---- */

static bool add(struct lockstep_station *station, const struct outgoing *word, struct reader *reader, size_t size)
{
    uint8_t *data = outbox_add(&station->outbox, word, size);
    if (data == NULL)
        station_out_of_memory(station);
    else
        read_into(reader, data, size);
    return data != NULL;
}

static void add_pieces(struct lockstep_station *station, struct outgoing word, struct reader *reader, size_t size)
{
    uint8_t encoded[MESSAGE_HEAD_SIZE_MAX];
    unsigned manner = word.manner;
    unsigned order = station_breaks(station, STATION_PIECES_UNORDERED) ? MANNER_RELIABLE : MANNER_FIFO;
    word.op = WORD_PIECE;
    for (struct word_piece piece = {0, size}; piece.offset < size;) {
        word.fields = word_encode(WORD_PIECE, &piece, encoded);
        size_t rest = size - piece.offset, most = outbox_data_max(&station->outbox, &word);
        size_t taken = rest < most ? rest : most;
        word.manner = (uint8_t)(taken == rest ? manner | order : order);
        if (!add(station, &word, reader, taken))
            return;
        piece.offset += taken;
    }
}

static void enqueue(struct lockstep_group *own, unsigned manner, const struct lockstep_part *parts, size_t count,
                    size_t size)
{
    struct lockstep_station *station = own->station;
    struct outgoing word = {.op = WORD_MESSAGE, .manner = (uint8_t)manner, .name = own->group->name};
    word.flags = manner_has(manner, MANNER_SAFE) ? WORD_IS_SAFE : 0;
    struct reader reader = {parts, 0};
    size_t before = outbox_bytes(&station->outbox);
    if (size <= outbox_data_max(&station->outbox, &word))
        add(station, &word, &reader, size);
    else
        add_pieces(station, word, &reader, size);
    own->sent_meanwhile += outbox_bytes(&station->outbox) - before;
    if (station->watch != NULL)
        station->watch->sent(station->watch->context, own, station->outbox.next_number - 1, manner, parts, count);
    station_wake(station);
}

void multicast_send_early(struct lockstep_group *own)
{
    struct span rest = buffer_span(&own->early);
    struct parked head;
    struct lockstep_part message;
    while (unpark(&rest, &head, &message))
        enqueue(own, head.manner, &message, 1, message.size);
    own->station->early_bytes -= own->early.size;
    buffer_free(&own->early);
}

/* The needy hold back what is sent while a state is under way. All members together may send as much as a backlog
 * takes, and as much again as has come of the state: so a large state leaves them more. */
static size_t transfer_allowance(const struct lockstep_group *own)
{
    const struct group *group = own->group;
    return (own->station->backlog.bytes_max + group->transfer.bytes) /
           (size_t)__builtin_popcount(group->members | own->station->self);
}

/* To take a station in, the others send three things in turn: their claims, the wish for a view, and a state. Each
 * waits behind all that is queued, which takes many seconds over long round trips. So queues stay short meanwhile. */
static size_t queue_bytes_now(const struct lockstep_station *station)
{
    bool merges = station->epoch != 0 && !station_breaks(station, STATION_QUEUES_REFILLED);
    return merges ? 1 + station->queue_bytes_max / MERGING_QUEUE_PARTS : station->queue_bytes_max;
}

/* A multicast from before a view with `in_doubt` must never be delivered behind it. */
static bool has_room(const struct lockstep_group *own)
{
    const struct lockstep_station *station = own->station;
    if (!own->begun)
        return station->early_bytes < station->queue_bytes_max;
    return own->current && own->doubts_waiting == 0 && outbox_bytes(&station->outbox) < queue_bytes_now(station) &&
           (own->group->transfer.donor == 0 || own->sent_meanwhile < transfer_allowance(own));
}

static int multicast(struct lockstep_group *own, unsigned manner, const struct lockstep_part *parts, size_t count,
                     size_t size)
{
    struct lockstep_station *station = own->station;
    if (station->failure != NULL || own->leaving != STAYING)
        return LOCKSTEP_ERROR_CLOSED;
    if (!has_room(own)) {
        table_list(&station->table, own->group, CHORE_ROOM);
        return LOCKSTEP_ERROR_BUSY;
    }
    if (own->begun) {
        enqueue(own, manner, parts, count, size);
    } else {
        park(station, &own->early, (struct parked){.manner = manner, .size = size}, parts);
        station->early_bytes += sizeof(struct parked) + size;
    }
    return station->failure == NULL ? LOCKSTEP_OK : LOCKSTEP_ERROR_CLOSED;
}

static int multicast_parts(struct lockstep_group *group, enum lockstep_order order, enum lockstep_level level,
                           const struct lockstep_part *parts, size_t count, size_t size_max)
{
    static const uint8_t manners[] = {
        [LOCKSTEP_AGREED] = MANNER_CAUSAL | MANNER_TOTAL,
        [LOCKSTEP_FIFO_TOTAL] = MANNER_FIFO | MANNER_TOTAL,
        [LOCKSTEP_TOTAL] = MANNER_TOTAL,
        [LOCKSTEP_CAUSAL] = MANNER_CAUSAL,
        [LOCKSTEP_FIFO] = MANNER_FIFO,
        [LOCKSTEP_UNORDERED] = MANNER_RELIABLE,
    };
    if ((unsigned)order > LOCKSTEP_UNORDERED || (unsigned)level > LOCKSTEP_SAFE)
        return LOCKSTEP_ERROR_INVALID;
    size_t size = 0;
    for (size_t i = 0; i < count; i++) {
        if (parts[i].size > size_max - size)
            return LOCKSTEP_ERROR_TOO_LARGE;
        if (parts[i].data == NULL && parts[i].size > 0)
            return LOCKSTEP_ERROR_INVALID;
        size += parts[i].size;
    }
    struct lockstep_station *station = group->station;
    station_enter(station);
    int error = multicast(group, manners[order] | (level == LOCKSTEP_SAFE ? MANNER_SAFE : 0u), parts, count, size);
    station_exit(station);
    return error;
}

int lockstep_group_multicast_parts(struct lockstep_group *group, enum lockstep_order order, enum lockstep_level level,
                                   const struct lockstep_part *parts, size_t count)
{
    return multicast_parts(group, order, level, parts, count, LOCKSTEP_MESSAGE_BYTES_MAX);
}

int station_multicast_large(struct lockstep_group *group, enum lockstep_order order, enum lockstep_level level,
                            const struct lockstep_part *parts, size_t count)
{
    return multicast_parts(group, order, level, parts, count, STATION_LARGE_BYTES_MAX);
}

int lockstep_group_multicast(struct lockstep_group *group, enum lockstep_order order, enum lockstep_level level,
                             const void *data, size_t size)
{
    return lockstep_group_multicast_parts(group, order, level, &(struct lockstep_part){data, size}, 1);
}

void multicast_offer_room(struct lockstep_station *station)
{
    struct table *table = &station->table;
    const struct group *last = table->last[CHORE_ROOM];
    struct group *group = NULL;
    while (group != last && station->failure == NULL &&
           outbox_bytes(&station->outbox) <= station->queue_bytes_max / 2 &&
           (group = table_take(table, CHORE_ROOM)) != NULL) {
        struct lockstep_group *own = group->own;
        if (own == NULL || own->leaving != STAYING || own->options.room == NULL)
            continue;
        if (!has_room(own)) {
            table_list(table, group, CHORE_ROOM);
            continue;
        }
        station->callbacks++;
        own->options.room(own->options.context, own);
    }
}

static bool doubtful(void *context, uint16_t op, struct span name)
{
    const struct group *group = op == WORD_MESSAGE || op == WORD_PIECE ? table_find(context, name) : NULL;
    return group != NULL && group->own != NULL && group->own->in_doubt;
}

void multicast_take_back(struct lockstep_station *station)
{
    outbox_void(&station->outbox, doubtful, &station->table);
}

/* ---- in ---- */

static struct lockstep_message message_of(struct lockstep_group *own, struct lockstep_member sender, struct span data)
{
    return (struct lockstep_message){.group = own,
                                     .sender = sender,
                                     .own = sender.id == own->station->spec.self,
                                     .data = data.data,
                                     .size = data.size};
}

static struct lockstep_message message_in(struct task *task)
{
    const struct arrived *arrived = task_data(task);
    return message_of(task->own, arrived->sender, span_of(arrived->bytes, task->size - sizeof *arrived));
}

/* From here on the message is part of the member's state, even if the program gets it later. */
static void take_in(const struct lockstep_message *message, uint64_t number)
{
    const struct lockstep_station *station = message->group->station;
    message->group->mark.position++;
    if (station->watch != NULL)
        station->watch->delivered(station->watch->context, message, number);
}

static void hand_up(const struct lockstep_message *message)
{
    struct lockstep_group *own = message->group;
    struct lockstep_station *station = own->station;
    own->called_mark.position++;
    station->callbacks++;
    if (own->options.deliver != NULL)
        own->options.deliver(own->options.context, message);
    if (station->door.delivered != NULL)
        station->door.delivered(station->door.context);
}

static void hand_up_late(struct task *task)
{
    struct lockstep_message message = message_in(task);
    hand_up(&message);
}

static void keep_for_later(const struct lockstep_message *message, uint64_t number, bool leftover)
{
    static const struct task_kind message_task = {.end = hand_up_late};
    struct lockstep_group *own = message->group;
    struct task *task = task_make(own->station, own, &message_task, sizeof(struct arrived) + message->size);
    if (task == NULL)
        return;
    struct arrived *arrived = task_data(task);
    arrived->number = number;
    arrived->sender = message->sender;
    if (message->size > 0)
        memcpy(arrived->bytes, message->data, message->size);
    if (leftover)
        tasks_append(&own->leftovers, task);
    else if (own->current)
        backlog_add(task);
    else
        tasks_append(&own->held, task);
}

static void arrive(struct lockstep_station *station, uint32_t place, uint64_t number, struct span name,
                   struct span data, bool leftover)
{
    const struct group *group = table_find(&station->table, name);
    if (group == NULL || group->own == NULL || (group->members & station->self) == 0 ||
        (group->members & set_of(place)) == 0)
        return;
    if ((group->leavers & set_of(place)) != 0 && station_breaks(station, STATION_LEAVES_AT_ONCE))
        return;
    struct lockstep_group *own = group->own;
    struct lockstep_message message = message_of(own, station_member(station, place), data);
    if (leftover) {
        if (own->current && own->options.save != NULL)
            keep_for_later(&message, number, true);
        return;
    }
    if (own->current)
        take_in(&message, number);
    if (own->current && backlog_is_empty(&station->backlog))
        hand_up(&message);
    else if (own->current || (group->transfer.donor != 0 && !station_breaks(station, STATION_NOTHING_HELD_BACK)))
        keep_for_later(&message, number, false);
}

static void take_in_kept(struct task *task)
{
    struct lockstep_message message = message_in(task);
    take_in(&message, ((struct arrived *)task_data(task))->number);
}

/* They go behind the task that restores the state. They are not counted as owed, so the program gets them over many
 * turns. */
void multicast_deliver_held(struct lockstep_group *own)
{
    for (struct task *task; (task = tasks_take(&own->held)) != NULL;) {
        take_in_kept(task);
        tasks_append(&own->station->backlog.waiting, task);
    }
}

/* Members that were left out together may each have delivered a safe message that the others only held. So the one
 * whose state goes on delivers what it held. If the group is not guarded, nobody has delivered a safe message. */
void multicast_deliver_leftovers(struct lockstep_group *own)
{
    for (struct task *task; own->group->guarded && (task = tasks_take(&own->leftovers)) != NULL;) {
        take_in_kept(task);
        backlog_add(task);
    }
}

void multicast_drop_leftovers(struct lockstep_group *own)
{
    while (own->leftovers.first != NULL)
        heap_free(own->station->heap, tasks_take(&own->leftovers));
}

static bool hear(struct lockstep_station *station, uint32_t place, uint64_t number, const struct word *word,
                 bool leftover)
{
    if (word->kind == WORD_MESSAGE) {
        arrive(station, place, number, word->name, word->data, leftover);
        return true;
    }
    const struct word_piece *piece = &word->fields.piece;
    struct buffer *pieces = &station->peers[place].pieces;
    if (piece->total > STATION_LARGE_BYTES_MAX || piece->offset > piece->total ||
        word->data.size > piece->total - piece->offset)
        return false;
    if (piece->offset == 0)
        buffer_clear(pieces);
    if (piece->offset != pieces->size)
        return true; /* it began before the two stations met */
    if (!buffer_reserve(pieces, piece->total - piece->offset) ||
        !buffer_append(pieces, word->data.data, word->data.size))
        station_out_of_memory(station);
    if (pieces->size == piece->total) {
        arrive(station, place, number, word->name, buffer_span(pieces), leftover);
        buffer_clear(pieces);
        if (pieces->capacity > PIECES_KEPT_BYTES_MAX)
            buffer_free(pieces);
    }
    return true;
}

bool multicast_hear(struct lockstep_station *station, uint32_t place, uint64_t number, const struct word *word)
{
    if (word->safe)
        keepers_hear_safe(station, word->name);
    return hear(station, place, number, word, false);
}

bool multicast_hear_leftover(struct lockstep_station *station, uint32_t place, uint64_t number, const struct word *word)
{
    return (word->kind != WORD_MESSAGE && word->kind != WORD_PIECE) || hear(station, place, number, word, true);
}
