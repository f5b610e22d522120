/* The desk (desk.h). A checkpoint is one piece: the counts, u64 each, then for each entry u32 kind, u32 node, u64
 * connection, u64 index, u64 name. */
#include "lessons/desk/desk.h"

#include "base/array.h"
#include "base/crc32c.h"
#include "base/number.h"
#include "base/panic.h"
#include "contract/reply.h"
#include "service/commands.h"

enum { COUNTS_SIZE = 8 * DESK_COUNTS, ENTRY_SIZE = 32, WORDS_MAX = 3 };

static const char usage[] = "ERR the desk knows GIVE, TAKE [name], LISTEN, RING, CALL 0..65535 key, VIEW and STATE";
static const char crowded[] = "BUSY 4096 connections wait or listen at this desk, or this one cannot";

static void must(bool written)
{
    invariant(written, "a desk stays far below the service's heap");
}

static void add(struct desk *desk, struct desk_entry entry)
{
    must(array_append(desk->image.heap, &desk->entries, &desk->entry_count, &desk->entry_capacity, entry));
}

static bool same(const struct asker_id *a, const struct asker_id *b)
{
    return a->node == b->node && a->connection == b->connection;
}

/* The entries of that kind: those of one asker, or all. */
static void forget(struct desk *desk, enum desk_kind kind, const struct asker_id *asker)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < desk->entry_count; i++)
        if (desk->entries[i].kind != kind || (asker != NULL && !same(&desk->entries[i].ticket.asker, asker)))
            desk->entries[kept++] = desk->entries[i];
    desk->entry_count = kept;
}

static uint32_t count_of(const struct desk *desk, enum desk_kind kind)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < desk->entry_count; i++)
        count += desk->entries[i].kind == kind;
    return count;
}

static bool reply_count(struct buffer *out, uint64_t count)
{
    return reply_integer(out, (int64_t)count);
}

/* ---- later replies ---- */

static uint64_t hand_out(struct desk *desk, uint64_t name)
{
    desk->counts[DESK_LAST_TAKER] = name;
    return ++desk->counts[DESK_TAKEN];
}

static bool give(struct desk *desk, struct service_out *out)
{
    buffer_clear(&desk->scratch);
    must(reply_count(&desk->scratch, desk->counts[DESK_TAKEN] + 1));
    for (uint32_t i = 0; i < desk->entry_count; i++) {
        const struct desk_entry entry = desk->entries[i];
        if (entry.kind != DESK_WAITER ||
            !out->voice->reply(out->voice->context, &entry.ticket, buffer_span(&desk->scratch)))
            continue;
        hand_out(desk, entry.name);
        forget(desk, DESK_WAITER, &entry.ticket.asker);
        break;
    }
    return reply_count(out->reply, ++desk->counts[DESK_GIVEN]);
}

static bool take(struct desk *desk, uint64_t name, struct service_out *out)
{
    struct desk_entry entry = {.kind = DESK_WAITER, .name = name};
    if (desk->counts[DESK_TAKEN] < desk->counts[DESK_GIVEN])
        return reply_count(out->reply, hand_out(desk, name));
    if (desk->entry_count >= DESK_ENTRIES_MAX || !out->voice->hold(out->voice->context, &entry.ticket))
        return reply_error(out->reply, crowded);
    add(desk, entry);
    return true;
}

/* ---- pushes ---- */

static bool listen_to(struct desk *desk, struct service_out *out)
{
    struct desk_entry entry = {.kind = DESK_LISTENER};
    if (desk->entry_count >= DESK_ENTRIES_MAX || !out->voice->listen(out->voice->context, &entry.ticket.asker))
        return reply_error(out->reply, crowded);
    forget(desk, DESK_LISTENER, &entry.ticket.asker);
    add(desk, entry);
    return reply_count(out->reply, desk->counts[DESK_RUNG]);
}

static void announce(struct desk *desk, const char *what, uint64_t number, struct span value, const struct voice *voice)
{
    struct buffer *push = &desk->scratch;
    buffer_clear(push);
    must(buffer_append(push, value.size > 0 ? ">3\r\n" : ">2\r\n", 4) && reply_bulk(push, span_string(what)) &&
         reply_count(push, number) && (value.size == 0 || reply_append(push, value)));
    for (uint32_t i = 0; i < desk->entry_count; i++)
        if (desk->entries[i].kind == DESK_LISTENER)
            voice->push(voice->context, &desk->entries[i].ticket.asker, buffer_span(push));
}

static bool ring(struct desk *desk, struct service_out *out)
{
    announce(desk, "ring", ++desk->counts[DESK_RUNG], (struct span){0}, out->voice);
    return reply_count(out->reply, desk->counts[DESK_RUNG]);
}

/* ---- calls ---- */

static bool call(struct desk *desk, uint32_t to, struct span key, struct service_out *out)
{
    buffer_clear(&desk->scratch);
    must(command_begin(&desk->scratch, OP_INCR, 0, 1) == 0 && command_argument(&desk->scratch, key));
    command_end(&desk->scratch, 0);
    uint64_t number = out->voice->call(out->voice->context, to, buffer_span(&desk->scratch));
    if (number == 0)
        return reply_error(out->reply, "BUSY the call is over a limit: 32 KiB each, 1024 unanswered, 16 MiB in all");
    desk->counts[DESK_CALLED]++;
    return reply_count(out->reply, number);
}

static void answered(struct desk *desk, uint64_t number, struct span value, const struct voice *voice)
{
    int64_t integer = 0;
    bool is_integer = value.size > 3 && value.data[0] == ':' &&
                      number_parse_i64(span_of(value.data + 1, value.size - 3), &integer);
    desk->counts[DESK_ANSWERED]++;
    desk->counts[DESK_LAST_CALL] = number;
    desk->counts[DESK_LAST_VALUE] = is_integer ? (uint64_t)integer : 0;
    announce(desk, "answer", number, value, voice);
}

/* ---- commands and news ---- */

static bool tell_view(const struct desk *desk, struct buffer *out)
{
    bool written = reply_array(out, count_of(desk, DESK_MEMBER));
    for (uint32_t i = 0; i < desk->entry_count; i++)
        if (desk->entries[i].kind == DESK_MEMBER)
            written = written && reply_count(out, desk->entries[i].ticket.asker.node);
    return written;
}

static bool tell_count(struct buffer *out, const char *name, uint64_t count)
{
    return reply_bulk(out, span_string(name)) && reply_count(out, count);
}

static bool tell_state(const struct desk *desk, struct buffer *out)
{
    const uint64_t *counts = desk->counts;
    return reply_map(out, 7) && tell_count(out, "given", counts[DESK_GIVEN]) &&
           tell_count(out, "taken", counts[DESK_TAKEN]) && tell_count(out, "waiters", count_of(desk, DESK_WAITER)) &&
           tell_count(out, "rung", counts[DESK_RUNG]) && tell_count(out, "listeners", count_of(desk, DESK_LISTENER)) &&
           tell_count(out, "called", counts[DESK_CALLED]) && tell_count(out, "answered", counts[DESK_ANSWERED]);
}

/* In any case of letters. */
static bool is(struct span word, const char *lower)
{
    size_t at = 0;
    while (at < word.size && lower[at] == (word.data[at] | ('a' - 'A')))
        at++;
    return at == word.size && lower[at] == '\0';
}

static bool execute(struct desk *desk, const struct span *words, uint32_t count, struct service_out *out)
{
    int64_t number = 0;
    bool numbered = count > 1 && number_parse_i64(words[1], &number) && number >= 0;
    if (count == 1 && is(words[0], "give"))
        return give(desk, out);
    if ((count == 1 || (count == 2 && numbered)) && is(words[0], "take"))
        return take(desk, (uint64_t)number, out);
    if (count == 1 && is(words[0], "listen"))
        return listen_to(desk, out);
    if (count == 1 && is(words[0], "ring"))
        return ring(desk, out);
    if (count == 3 && is(words[0], "call") && (is(words[1], "outside") || (numbered && number <= UINT16_MAX)))
        return call(desk, numbered ? (uint32_t)number : SPEECH_CONNECTOR, words[2], out);
    if (count == 1 && is(words[0], "view"))
        return tell_view(desk, out->reply);
    if (count == 1 && is(words[0], "state"))
        return tell_state(desk, out->reply);
    return reply_error(out->reply, usage);
}

static void deliver(void *self, const struct delivery *delivery, struct service_out *out)
{
    struct span rest = delivery->command.arguments, words[WORDS_MAX] = {0};
    for (uint32_t i = 0; i < WORDS_MAX; i++)
        (void)argument_next(&rest, &words[i]);
    if (delivery->command.op == OP_GROUP_ASK && out->voice != NULL)
        must(execute(self, words, delivery->command.argc, out));
    else
        must(reply_error(out->reply, "ERR a desk is asked by GROUP.ASK"));
}

static void hear(void *self, const struct news *news, struct service_out *out)
{
    struct desk *desk = self;
    switch (news->kind) {
    case NEWS_LEFT:
        forget(desk, DESK_WAITER, &news->left);
        forget(desk, DESK_LISTENER, &news->left);
        break;
    case NEWS_VIEW:
        forget(desk, DESK_MEMBER, NULL);
        for (const struct view_member *at = news->view.members; at < news->view.members + news->view.count; at++)
            add(desk, (struct desk_entry){.kind = DESK_MEMBER, .ticket.asker.node = at->node, .name = at->incarnation});
        break;
    case NEWS_ANSWER:
        answered(desk, news->answer.number, news->answer.value, out->voice);
        break;
    }
}

/* ---- the state as bytes ---- */

static void *create(struct heap *heap, const struct group_spec *spec)
{
    struct desk *desk = heap_alloc_zero(heap, sizeof *desk);
    (void)spec;
    must(desk != NULL);
    buffer_init(&desk->image, heap);
    buffer_init(&desk->scratch, heap);
    return desk;
}

static uint64_t item_count(const void *self)
{
    return ((const struct desk *)self)->entry_count;
}

static uint64_t bytes_used(const void *self)
{
    return COUNTS_SIZE + item_count(self) * ENTRY_SIZE;
}

static void encode(const struct desk *desk, struct buffer *out)
{
    buffer_clear(out);
    uint8_t *at = buffer_grow(out, bytes_used(desk));
    must(at != NULL);
    for (uint32_t i = 0; i < DESK_COUNTS; i++, at += 8)
        store_u64(at, desk->counts[i]);
    for (uint32_t i = 0; i < desk->entry_count; i++, at += ENTRY_SIZE) {
        const struct desk_entry *entry = &desk->entries[i];
        store_u32(at, entry->kind);
        store_u32(at + 4, entry->ticket.asker.node);
        store_u64(at + 8, entry->ticket.asker.connection);
        store_u64(at + 16, entry->ticket.index);
        store_u64(at + 24, entry->name);
    }
}

static void checkpoint_begin(void *self)
{
    encode(self, &((struct desk *)self)->image);
}

static void clear_image(void *self)
{
    buffer_clear(&((struct desk *)self)->image);
}

static bool checkpoint_next(void *self, struct buffer *out, size_t bytes)
{
    struct desk *desk = self;
    (void)bytes;
    must(buffer_append(out, desk->image.data, desk->image.size));
    return false;
}

static void restore_begin(void *self)
{
    struct desk *desk = self;
    memset(desk->counts, 0, sizeof desk->counts);
    desk->entry_count = 0;
    clear_image(desk);
}

static bool restore_next(void *self, struct span bytes)
{
    return buffer_append(&((struct desk *)self)->image, bytes.data, bytes.size);
}

static bool restore_end(void *self)
{
    struct desk *desk = self;
    const uint8_t *at = desk->image.data;
    if (desk->image.size < COUNTS_SIZE || (desk->image.size - COUNTS_SIZE) % ENTRY_SIZE != 0)
        return false;
    for (uint32_t i = 0; i < DESK_COUNTS; i++, at += 8)
        desk->counts[i] = load_u64(at);
    for (; at < desk->image.data + desk->image.size; at += ENTRY_SIZE) {
        if (load_u32(at) > DESK_MEMBER)
            return false;
        const struct ticket ticket = {{load_u32(at + 4), load_u64(at + 8)}, load_u64(at + 16)};
        add(desk, (struct desk_entry){(enum desk_kind)load_u32(at), ticket, load_u64(at + 24)});
    }
    return true;
}

static uint64_t digest(void *self)
{
    struct desk *desk = self;
    encode(desk, &desk->scratch);
    return crc32c(0, desk->scratch.data, desk->scratch.size);
}

const struct service desk_service = {
    .name = "desk",
    .needs_order = ORDER_TOTAL,
    .needs_atomic = true,
    .needs_durable = true,
    .create = create,
    .deliver = deliver,
    .hear = hear,
    .checkpoint_begin = checkpoint_begin,
    .checkpoint_next = checkpoint_next,
    .checkpoint_end = clear_image,
    .restore_begin = restore_begin,
    .restore_next = restore_next,
    .restore_end = restore_end,
    .digest = digest,
    .bytes_used = bytes_used,
    .item_count = item_count,
};
