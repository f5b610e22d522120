/* Writes: how they change the copies, and how they reach the disk and the other members (copies.h). */
#include "base/array.h"
#include "base/panic.h"
#include "lessons/replica/copies/copies_internal.h"

/* ---- the copies ---- */

struct write *copies_find(const struct writes *keys, const struct word *key)
{
    for (uint32_t i = 0; i < keys->count; i++)
        if (memcmp(&keys->list[i].key, key, sizeof *key) == 0)
            return &keys->list[i];
    return NULL;
}

static void push(struct copies *self, struct writes *writes, struct write write)
{
    bool room = array_append(self->heap, &writes->list, &writes->count, &writes->capacity, write);
    invariant(room, "heap_size() has room for all writes");
}

bool copies_enter_key(struct copies *self, const struct write *write)
{
    if (write->kind >= WRITE_EPOCH || copies_find(&self->keys, &write->key) != NULL)
        return true;
    if (self->keys.count == COPIES_TABLE_MAX)
        return false;
    push(self, &self->keys, (struct write){.key = write->key});
    return true;
}

int64_t copies_number_of(const struct write *copy)
{
    int64_t number;
    return copy != NULL && number_parse_i64(word_span(&copy->value), &number) ? number : 0;
}

void copies_execute(const struct writes *keys, const struct write *write)
{
    if (write->kind != WRITE_SET && write->kind != WRITE_ADD && write->kind != WRITE_MULTIPLY)
        return;
    struct write *copy = copies_find(keys, &write->key);
    uint64_t result = write->kind == WRITE_MULTIPLY
                          ? (uint64_t)copies_number_of(copies_find(keys, &write->value)) * (uint64_t)write->amount
                          : (uint64_t)copies_number_of(copy) + (uint64_t)write->amount;
    *copy = *write;
    if (write->kind == WRITE_SET)
        return;
    char digits[NUMBER_INTEGER_SIZE_MAX];
    copy->value = (struct word){.size = (uint8_t)number_print_i64(digits, (int64_t)result)};
    memcpy(copy->value.bytes, digits, copy->value.size);
}

void copies_keep_later(struct copies *self, const struct write *write)
{
    struct write *copy = copies_find(&self->keys, &write->key);
    if (copy != NULL && (write->stamp != copy->stamp ? write->stamp > copy->stamp : write->stream > copy->stream))
        *copy = *write;
}

/* ---- on the wire and on the disk ---- */

static struct copies_write encode(const struct copies *self, const struct write *write)
{
    uint8_t bytes[sizeof *write];
    size_t size = 1u + write->key.size;
    memcpy(bytes, &write->key, size);
    memcpy(bytes + size, &write->value, 1u + write->value.size);
    size += 1u + write->value.size;
    for (uint32_t place = 0; place < self->count; place++, size += 8)
        store_u64(bytes + size, write->vector[place]);
    return (struct copies_write){write->number, write->stamp,  write->epoch,  write->previous,
                                 write->weight, write->ticket, write->amount, write->kind,
                                 write->stream, write->writer, write->owner,  effects_copy(self->out, bytes, size)};
}

static bool take_word(struct span *bytes, struct word *out)
{
    if (bytes->size == 0 || bytes->data[0] > COPIES_WORD_SIZE_MAX || bytes->data[0] >= bytes->size)
        return false;
    size_t size = 1u + bytes->data[0];
    memcpy(out, span_take(bytes, size), size);
    return true;
}

uint32_t copies_decode_bytes(struct span bytes, struct write *out)
{
    if (!take_word(&bytes, &out->key) || !take_word(&bytes, &out->value) || bytes.size % 8 != 0 ||
        bytes.size > sizeof out->vector)
        return 0;
    for (size_t place = 0; place < bytes.size / 8; place++)
        out->vector[place] = load_u64(bytes.data + 8 * place);
    return (uint32_t)(bytes.size / 8);
}

static bool decode(const struct copies *self, const struct copies_write *wire, struct write *out)
{
    *out = (struct write){wire->number,           wire->stamp,         wire->epoch,
                          wire->previous,         wire->weight,        wire->ticket,
                          wire->amount,           .kind = wire->kind,  .stream = wire->stream,
                          .writer = wire->writer, .owner = wire->owner};
    return wire->kind < WRITE_KINDS && wire->stream < (self->lesson->one_stream ? 1 : self->count) &&
           wire->writer < self->count && wire->owner < self->count && wire->number <= COPIES_WRITES_MAX &&
           copies_decode_bytes(wire->bytes, out) == self->count;
}

void copies_send(struct copies *self, uint32_t members, uint16_t type, const struct write *body)
{
    uint32_t nodes[COPIES_MEMBERS_MAX], count = 0;
    for (uint32_t place = 0; place < self->count; place++)
        if ((members >> place & 1) != 0)
            nodes[count++] = self->spec->members[place];
    if (count == 0)
        return;
    const struct message_table *table = &self->spec->protocol->messages;
    const uint32_t *to = (const void *)effects_copy(self->out, nodes, count * sizeof *nodes).data;
    const struct copies_signal signal = {body->number, body->stamp, body->epoch, body->ticket};
    const struct copies_write whole = encode(self, body);
    bool is_signal = table->types[type].fields == copies_signal_fields;
    struct effect_send *send = effect_send(self->out, table, 0, type, is_signal ? (const void *)&signal : &whole, to,
                                           count);
    send->after = self->written > self->stored ? self->written : 0;
}

/* ---- taking writes ---- */

void copies_apply(struct copies *self, const struct write *write)
{
    self->clock = write->stamp > self->clock ? write->stamp : self->clock;
    if (write->number > 0 && write->ticket > self->latest[write->writer].ticket)
        self->latest[write->writer] = *write;
    if (self->lesson->apply != NULL)
        self->lesson->apply(self, write);
    else
        copies_execute(&self->keys, write);
}

static void keep(struct copies *self, const struct write *write)
{
    if (write->number > 0) {
        push(self, &self->streams[write->stream], *write);
        self->have[write->stream]++;
    }
}

void copies_take(struct copies *self, const struct write *write)
{
    const struct copies_write record = encode(self, write);
    self->written = effect_store(self->out, &self->spec->protocol->records, 0, COPIES_RECORD_WRITE, &record);
    keep(self, write);
    copies_log_write(self, write);
    copies_apply(self, write);
}

bool copies_restore(struct copies *self, const struct copies_write *record)
{
    struct write write;
    if (!decode(self, record, &write) || !copies_enter_key(self, &write) ||
        (write.number != 0 && write.number != self->have[write.stream] + 1))
        return false;
    keep(self, &write);
    copies_apply(self, &write);
    return true;
}

bool copies_append(struct copies *self, struct write write)
{
    write.stream = (uint8_t)copies_own_stream(self);
    write.number = self->have[write.stream] + 1;
    if (write.number <= COPIES_WRITES_MAX)
        copies_take(self, &write);
    return write.number <= COPIES_WRITES_MAX;
}

void copies_undo(struct copies *self, uint64_t number)
{
    if (number >= self->have[0])
        return;
    self->have[0] = self->streams[0].count = (uint32_t)number;
    memset(self->latest, 0, sizeof self->latest);
    for (uint32_t i = 0; i < self->keys.count; i++)
        self->keys.list[i] = (struct write){.key = self->keys.list[i].key};
    for (uint32_t i = 0; i < number; i++)
        copies_apply(self, &self->streams[0].list[i]);
}

/* ---- as a receiver ---- */

static void hold(struct copies *self, const struct write *write)
{
    for (uint32_t i = 0; i < self->held.count; i++) {
        if (self->held.list[i].stream == write->stream && self->held.list[i].number == write->number) {
            self->held.list[i] = *write;
            return;
        }
    }
    if (self->held.count == COPIES_HELD_MAX)
        self->held.count--; /* the newcomer may be the one for which all others wait */
    push(self, &self->held, *write);
}

/* Applying one write can admit any other, so the search begins anew after each. */
static void take_held(struct copies *self)
{
    for (uint32_t i = 0; i < self->held.count;) {
        const struct write write = self->held.list[i++];
        uint64_t next = self->have[write.stream] + 1;
        if (write.number > next ||
            (write.number == next && self->lesson->admits != NULL && !self->lesson->admits(self, &write)))
            continue;
        self->held.list[i - 1] = self->held.list[--self->held.count];
        if (write.number == next)
            copies_take(self, &write);
        self->owed |= 1u << write.stream;
        i = 0;
    }
}

static bool read_message(struct copies *self, const struct event_message *message, struct write *out)
{
    const struct message_type *type = protocol_message(self->spec->protocol, message->slot, message->type);
    const struct copies_signal *signal = message->body;
    if (type != NULL && type->fields == copies_write_fields)
        return decode(self, message->body, out) && (out->kind == WRITE_GET || copies_enter_key(self, out));
    if (type != NULL)
        *out = (struct write){signal->number, signal->stamp, signal->epoch, .ticket = signal->ticket};
    return type != NULL && out->number <= COPIES_WRITES_MAX;
}

void copies_on_message(struct copies *self, const struct event_message *message)
{
    int from = spec_member_place(self->spec, message->from.node);
    struct write body;
    if (from < 0 || !read_message(self, message, &body) ||
        (self->lesson->hear != NULL && !self->lesson->hear(self, (uint32_t)from, message->type, &body)))
        return;
    if (message->type == COPIES_UPDATE) {
        hold(self, &body);
        take_held(self);
    } else if (message->type == COPIES_ACK && body.number > self->acked[from] &&
               body.number <= self->have[copies_own_stream(self)]) {
        self->acked[from] = body.number;
    }
}

/* ---- as the keeper ---- */

void copies_release(struct copies *self, uint32_t members)
{
    for (uint32_t place = 0; place < self->count; place++)
        if (((members & self->others) >> place & 1) != 0)
            self->released[place] = self->have[copies_own_stream(self)];
}

uint64_t copies_acked_by(const struct copies *self, uint32_t members)
{
    uint64_t lowest = self->have[copies_own_stream(self)];
    for (uint32_t place = 0; place < self->count; place++)
        if (((members & self->others) >> place & 1) != 0 && self->acked[place] < lowest)
            lowest = self->acked[place];
    return lowest;
}

/* Sends the lowest write that is due, as one multicast to all who are to get it next. False: none is due. */
static bool send_next(struct copies *self)
{
    uint64_t lowest = UINT64_MAX;
    uint32_t members = 0;
    for (uint32_t place = 0; place < self->count; place++) {
        uint64_t sent = self->sent[place];
        if (sent >= self->released[place] || sent >= self->acked[place] + COPIES_WINDOW || sent > lowest)
            continue;
        members = (sent < lowest ? 0 : members) | 1u << place;
        lowest = sent;
    }
    if (members == 0)
        return false;
    for (uint32_t place = 0; place < self->count; place++)
        self->sent[place] += members >> place & 1;
    struct write update = self->streams[copies_own_stream(self)].list[lowest];
    if (self->lesson->one_stream)
        update.epoch = self->epoch;
    copies_send(self, members, COPIES_UPDATE, &update);
    return true;
}

bool copies_spread(struct copies *self, bool tick)
{
    bool awaits = false;
    for (uint32_t place = 0; place < self->count; place++) {
        uint64_t have = self->have[place];
        if ((self->owed >> place & 1) != 0)
            copies_send(self, 1u << copies_keeper(self, place), COPIES_ACK,
                        &(struct write){have, copies_stamp_at(self, place, have), self->epoch, .kind = WRITE_NONE});
        if (tick || self->sent[place] < self->acked[place])
            self->sent[place] = self->acked[place];
        awaits |= self->acked[place] < self->released[place];
    }
    self->owed = 0;
    for (int sends = 0; sends < COPIES_BURST_MAX && send_next(self);)
        sends++;
    return awaits;
}
