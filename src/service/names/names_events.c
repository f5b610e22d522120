/* Reading the events of a range from a revision on. */
#include "service/names/names_state.h"

/* The compacted revision, as far as this watch is concerned. */
static int64_t compacted_for(const struct names *names, const struct names_watch *watch)
{
    int64_t compacted = names->state.numbers.compacted;
    return watch->goes_on && watch->from <= compacted ? names_kept(names) : compacted;
}

static void add_event(struct names_call *call, bool with_previous, const struct names_change *change)
{
    struct names *names = call->names;
    int64_t revision = change->moment.revision;
    struct names_kv kv = {.key = change->key, .mod_revision = revision}, previous;
    if (change->kind != CHANGE_DELETED)
        (void)names_get_before(names, change->key, revision, change->moment.number + 1, &kv);
    bool has_previous = with_previous && change->kind != CHANGE_CREATED &&
                        names_get_before(names, change->key, revision, 0, &previous);
    uint8_t *to = names_reply(call, 1);
    if (to != NULL)
        *to = has_previous;
    if (names_reply_kv(call, &kv) && has_previous)
        (void)names_reply_kv(call, &previous);
}

static bool is_wanted(const struct names_watch *watch, const struct names_change *change)
{
    return !(change->kind == CHANGE_DELETED ? watch->no_delete : watch->no_put) &&
           names_range_has(watch->key, watch->end, change->key);
}

/* The keys of a large deletion stand in their order, so one search passes over all that the watch does not want. */
static void pass_unwanted(struct names *names, const struct names_watch *watch, struct names_change change,
                          struct items_cursor *cursor)
{
    bool lies_ahead = !watch->no_delete && span_compare(change.key, watch->key) < 0;
    change.moment.number += !lies_ahead;
    uint64_t rank = names_change_rank(names, change.moment, lies_ahead ? watch->key : (struct span){0});
    if (rank > cursor->rank)
        *cursor = items_from(names_row(names, ROW_HISTORY), rank);
}

static bool read_watch(struct names_call *call, struct names_watch *watch)
{
    uint8_t flags = wire_u8(&call->argument);
    *watch = (struct names_watch){.prev_kv = (flags & 1) != 0,
                                  .no_put = (flags & 2) != 0,
                                  .no_delete = (flags & 4) != 0,
                                  .in_steps = (flags & 8) != 0 && call->names->takes_steps,
                                  .goes_on = (flags & 16) != 0};
    watch->from = wire_i64(&call->argument);
    watch->bytes = wire_u32(&call->argument);
    watch->key = wire_bytes(&call->argument);
    watch->end = wire_bytes(&call->argument);
    if (watch->in_steps && call->argument.rest.size > 0)
        watch->skip = (uint64_t)wire_i64(&call->argument);
    return wire_is_used_up(&call->argument) && watch->skip <= INT64_MAX;
}

/* Where a piece has ended. */
struct piece {
    int64_t next;
    uint64_t skip;
    uint32_t count;
};

/* The first revision whose events for this watch are not all in HISTORY yet. */
static int64_t first_missing(struct names *names, const struct names_watch *watch)
{
    if (watch->no_delete || !names_has_pending(names))
        return INT64_MAX;
    return names_first_pending_among(names, names_ranks(names, watch->key, watch->end), watch->from);
}

static struct piece add_events(struct names_call *call, const struct names_watch *watch, uint64_t rank, size_t at)
{
    struct names *names = call->names;
    int64_t present = names->state.numbers.revision, pending = first_missing(names, watch), last = 0;
    int64_t compacted = compacted_for(names, watch);
    struct piece piece = {.next = watch->from > present ? watch->from : pending <= present ? pending : present + 1};
    size_t passed_bytes = 0, whole_size = 0; /* of the answer before the last revision */
    uint32_t whole_count = 0;
    bool splits = rule_is_off(names->store.spec, SAFEGUARD_NAMES_WHOLE);
    struct items_cursor cursor = items_from(names_row(names, ROW_HISTORY), rank);
    for (struct item item; !call->unbuilt && items_next(&cursor, &item);) {
        const struct names_change change = names_change_of(item);
        int64_t revision = change.moment.revision;
        size_t size = call->reply->size - at + passed_bytes;
        if (revision >= pending)
            break;
        if (revision == last ? splits : last != 0 && (size >= watch->bytes || watch->skip > 0)) {
            piece.next = last + 1;
            break;
        }
        if (revision == last && watch->in_steps && size >= watch->bytes + names->step_bytes / 2) {
            /* A pending deletion still inserts changes, so no piece could go on from a place among them. */
            if (names_first_pending(names, last) == last) {
                call->reply->size = whole_size;
                return (struct piece){.next = last, .count = whole_count};
            }
            piece.next = last;
            piece.skip = cursor.rank - 1 - names_history_rank(names, last);
            break;
        }
        if (revision != last) {
            whole_size = call->reply->size;
            whole_count = piece.count;
        }
        last = revision;
        if (is_wanted(watch, &change)) {
            add_event(call, watch->prev_kv && revision > compacted, &change);
            piece.count++;
            continue;
        }
        passed_bytes += NAMES_PASSED_BYTES;
        if (change.is_shared)
            pass_unwanted(names, watch, change, &cursor);
    }
    return piece;
}

enum names_error names_events(struct names_call *call)
{
    struct names *names = call->names;
    const struct names_numbers *numbers = &names->state.numbers;
    struct names_watch watch;
    if (!read_watch(call, &watch))
        return NAMES_MALFORMED;
    if (numbers->compacted > 0 && watch.from < compacted_for(names, &watch) &&
        !rule_is_off(names->store.spec, SAFEGUARD_NAMES_COMPACTED))
        return NAMES_COMPACTED;
    uint64_t rank = names_history_rank(names, watch.from) + watch.skip;
    if (watch.skip > 0 &&
        (rank >= items_count(names_row(names, ROW_HISTORY)) || names_first_pending(names, watch.from) == watch.from))
        return NAMES_FUTURE_REVISION; /* the piece before has come from a copy that is ahead of this one */
    size_t at = call->reply->size;
    (void)names_reply(call, watch.in_steps ? 20 : 12);
    const struct piece piece = add_events(call, &watch, rank, at);
    if (call->unbuilt)
        return NAMES_OK;
    uint8_t *to = wire_put_i64(call->reply->data + at, piece.next);
    store_u32(to, piece.count | (watch.in_steps ? WIRE_HAS_SKIP : 0));
    if (watch.in_steps)
        wire_put_i64(to + 4, (int64_t)piece.skip);
    return NAMES_OK;
}
