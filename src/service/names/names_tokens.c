/* The times to which etcd's front has prolonged tokens (front/etcd/auth/token.h). The service only keeps them. They are
 * wall times of the nodes, so the command brings the time by which they pass. */
#include "service/names/names_state.h"

enum {
    USE_SIZE = 16,
    NOTES_BYTES_MAX = 2 * (9 + USE_SIZE + 32), /* of one token, with what a row adds to an item */
    FORGOTTEN_MAX = 1024,                      /* by one command, beside those that it displaces */
};

static bool has_level(const struct names *names)
{
    return names->store.level == 0 || names->store.level >= LEVEL_TOKEN_USES;
}

static struct item_key note_key(enum names_note note, int64_t number)
{
    struct item_key key = names_note_key(note, (struct span){0});
    item_key_add(&key, (uint64_t)number, 8);
    return key;
}

static uint64_t place_of(struct names *names, struct item_key key)
{
    uint64_t place;
    (void)items_search(names_row(names, ROW_ATTACHED), &key, &place, NULL);
    return place;
}

/* 0: none is kept. */
static int64_t end_of(struct names *names, int64_t id)
{
    const struct item_key key = note_key(NOTE_TOKEN, id);
    uint64_t place;
    struct item item;
    return items_search(names_row(names, ROW_ATTACHED), &key, &place, &item) ? (int64_t)load_u64(item.value.data) : 0;
}

/* Inserts both notes of a token, or erases them. */
static void change(struct names *names, int64_t id, int64_t end_ns, bool inserts)
{
    uint8_t tail[8], end[8];
    store_u64(tail, (uint64_t)id);
    store_u64(end, (uint64_t)end_ns);
    struct item_key keys[] = {note_key(NOTE_TOKEN, id), note_key(NOTE_TOKEN_END, end_ns)};
    keys[1].tail = span_of(tail, sizeof tail);
    for (size_t i = 0; i < 2; i++) {
        if (inserts)
            items_insert(names_row(names, ROW_ATTACHED), place_of(names, keys[i]), &keys[i],
                         span_of(end, i == 0 ? sizeof end : 0));
        else
            items_erase(names_row(names, ROW_ATTACHED), place_of(names, keys[i]), 1);
    }
}

static void forget(struct names *names, int64_t wall_ns)
{
    const uint64_t first = place_of(names, names_note_key(NOTE_TOKEN, (struct span){0}));
    uint64_t count = place_of(names, note_key(NOTE_TOKEN_END, 0)) - first, passed = 0;
    for (struct item item; names_note_at(names, first + count, NOTE_TOKEN_END, &item); count--) {
        int64_t end_ns = (int64_t)item_key_number(item.key, 0, 8);
        if (count <= NAMES_TOKENS_MAX && (end_ns > wall_ns || passed++ == FORGOTTEN_MAX))
            return;
        change(names, (int64_t)load_u64(item.key.data + 8), end_ns, false);
    }
}

enum names_error names_prolong(struct names_call *call)
{
    struct names *names = call->names;
    int64_t wall_ns = wire_i64(&call->argument);
    if (!has_level(names) || call->argument.bad || call->argument.rest.size % USE_SIZE != 0)
        return NAMES_MALFORMED;
    forget(names, wall_ns);
    uint64_t bytes = 0;
    for (size_t at = 0; at < call->argument.rest.size; at += USE_SIZE)
        bytes += end_of(names, (int64_t)load_u64(call->argument.rest.data + at)) == 0 ? NOTES_BYTES_MAX : 0;
    if (bytes > 0 && !names_has_room(call, bytes))
        return NAMES_NO_SPACE;
    while (call->argument.rest.size > 0) {
        int64_t id = wire_i64(&call->argument), end_ns = wire_i64(&call->argument), had_ns = end_of(names, id);
        if (end_ns <= had_ns)
            continue;
        if (had_ns != 0)
            change(names, id, had_ns, false);
        change(names, id, end_ns, true);
    }
    forget(names, wall_ns);
    return NAMES_OK;
}

enum names_error names_token_end(struct names_call *call)
{
    int64_t id = wire_i64(&call->argument);
    if (!has_level(call->names) || !wire_is_used_up(&call->argument))
        return NAMES_MALFORMED;
    uint8_t *to = names_reply(call, 8);
    if (to != NULL)
        wire_put_i64(to, end_of(call->names, id));
    return NAMES_OK;
}
