/* How long the history outlasts its compaction (names_state.h).
 *
 * A watch that is up to date still reads a revision a little after it was made: its node may have paused, or may poll.
 * So a compaction at once refuses new reads and watches, but frees nothing for a *grace*. A note holds the revision
 * from which the history is kept, the one to which that rises next, and when. Compactions that come meanwhile have the
 * grace after that one. */
#include "service/names/names_state.h"

struct grace {
    int64_t kept, next, ends_ms;
};

/* False: there is no note, and `place` is where it would be. */
static bool find(const struct names *names, uint64_t *place, struct grace *out)
{
    const struct item_key key = names_note_key(NOTE_GRACE, (struct span){0});
    struct item item;
    if (!items_search(&names->state.rows[ROW_ATTACHED], &key, place, &item))
        return false;
    struct wire value = {.rest = item.value};
    out->kept = wire_i64(&value);
    out->next = wire_i64(&value);
    out->ends_ms = wire_i64(&value);
    return true;
}

static void store(struct names *names, struct grace grace)
{
    const struct item_key key = names_note_key(NOTE_GRACE, (struct span){0});
    struct items *attached = names_row(names, ROW_ATTACHED);
    uint8_t value[24];
    uint64_t place;
    if (items_search(attached, &key, &place, NULL))
        items_erase(attached, place, 1);
    wire_put_i64(wire_put_i64(wire_put_i64(value, grace.kept), grace.next), grace.ends_ms);
    if (grace.kept < names->state.numbers.compacted)
        items_insert(attached, place, &key, span_of(value, sizeof value));
}

int64_t names_kept(const struct names *names)
{
    uint64_t place;
    struct grace grace;
    return find(names, &place, &grace) ? grace.kept : names->state.numbers.compacted;
}

void names_keep_from(struct names *names, int64_t revision)
{
    const struct names_numbers *numbers = &names->state.numbers;
    store(names, (struct grace){revision, numbers->compacted, numbers->seen_ms + names->grace_ms});
}

void names_compact(struct names *names, int64_t revision)
{
    int64_t kept = names_kept(names);
    bool has_grace = kept < names->state.numbers.compacted;
    names->state.numbers.compacted = revision;
    if (names->takes_steps && names->grace_ms > 0 && !has_grace)
        names_keep_from(names, kept);
}

int64_t names_grace_ends_ms(const struct names *names)
{
    uint64_t place;
    struct grace grace;
    return find(names, &place, &grace) ? grace.ends_ms : INT64_MAX;
}

/* The watches of a pending deletion cannot read yet, so their grace begins when that is done. */
void names_grace_tick(struct names *names)
{
    uint64_t place;
    struct grace grace;
    if (!find(names, &place, &grace))
        return;
    if (names_first_pending(names, 0) <= grace.next)
        store(names, (struct grace){grace.kept, grace.next, names->state.numbers.seen_ms + names->grace_ms});
    else if (grace.ends_ms <= names->state.numbers.seen_ms)
        names_keep_from(names, grace.next);
}
