/* Deletions that are too large for one step (names_state.h).
 *
 * Such a deletion takes effect at once, as one change of one revision, but it only notes which keys are *dead*. Every
 * read passes over those. Ticks then move them from KEYS to PAST and HISTORY, and until that is done the deletion is
 * *pending*. The dead keys are noted in one of two ways:
 *
 *   - A *run* is a number of neighbours in KEYS, named by the first. A put into a run splits it, so a run never holds a
 *     live key, and it is counted or passed over in one search.
 *   - The keys of a *dead lease* lie anywhere, but ATTACHED lists them in order, so two searches count those of a range.
 *
 * Nothing could count the keys that are dead in both ways. So there are runs, or there is one dead lease. A
 * deletion that would break this rule is done at once if it fits into one step, and otherwise waits. */
#include "service/names/names_state.h"

enum { DELETED_KEY_COST = 256 }; /* beside its bytes, which are copied */

struct run {
    uint64_t place; /* of its note in ATTACHED */
    struct ranks ranks;
    struct names_moment death;
};

/* ---- notes ---- */

/* A note takes its room from what is reserved for its keys, so that a deletion never raises names_bytes. */
static void note_add(struct names *names, struct item_key key, struct names_moment death, int64_t number)
{
    struct items *attached = names_row(names, ROW_ATTACHED);
    uint8_t value[WIRE_MOMENT_SIZE + 8];
    uint64_t place, before = items_bytes(attached);
    wire_put_i64(wire_put_moment(value, death), number);
    (void)items_search(attached, &key, &place, NULL);
    items_insert(attached, place, &key, span_of(value, sizeof value));
    names->state.numbers.reserved -= (int64_t)(items_bytes(attached) - before);
}

static void note_remove(struct names *names, uint64_t place)
{
    struct items *attached = names_row(names, ROW_ATTACHED);
    uint64_t before = items_bytes(attached);
    items_erase(attached, place, 1);
    names->state.numbers.reserved += (int64_t)(before - items_bytes(attached));
}

bool names_has_pending(const struct names *names)
{
    struct item item;
    return names_note_at(names, 0, NOTE_RUN, &item) || names_note_at(names, 0, NOTE_DEAD_LEASE, &item);
}

int64_t names_dead_lease(const struct names *names, struct names_moment *death)
{
    struct item item;
    if (!names_note_at(names, 0, NOTE_DEAD_LEASE, &item))
        return 0;
    struct wire value = {.rest = item.value};
    const struct names_moment noted = wire_moment(&value);
    if (death != NULL)
        *death = noted;
    return wire_i64(&value);
}

int64_t names_first_pending(const struct names *names, int64_t from)
{
    struct names_moment death;
    int64_t first = names_dead_lease(names, &death) != 0 && death.revision >= from ? death.revision : INT64_MAX;
    struct item item;
    for (uint64_t place = 0; names_note_at(names, place, NOTE_RUN, &item); place++) {
        death = wire_moment(&(struct wire){.rest = item.value});
        first = death.revision >= from && death.revision < first ? death.revision : first;
    }
    return first;
}

/* ---- runs ---- */

static bool run_at(const struct names *names, uint64_t place, struct run *out)
{
    const struct items *keys = &names->state.rows[ROW_KEYS];
    struct item item;
    if (!names_note_at(names, place, NOTE_RUN, &item))
        return false;
    struct wire value = {.rest = item.value};
    out->place = place;
    out->death = wire_moment(&value);
    (void)items_search(keys, &(struct item_key){.tail = item.key}, &out->ranks.first, NULL);
    uint64_t count = (uint64_t)wire_i64(&value), left = items_count(keys) - out->ranks.first;
    out->ranks.end = out->ranks.first + (count < left ? count : left);
    return true;
}

/* The first run that has some of these keys. */
static bool first_run(const struct names *names, struct ranks ranks, struct run *out)
{
    if (ranks.first >= ranks.end || !names_has_pending(names))
        return false;
    const struct item_key key = names_note_key(NOTE_RUN, items_at(&names->state.rows[ROW_KEYS], ranks.first).key);
    uint64_t place;
    (void)items_search(&names->state.rows[ROW_ATTACHED], &key, &place, NULL);
    if (place > 0 && run_at(names, place - 1, out) && out->ranks.end > ranks.first)
        return true;
    return run_at(names, place, out) && out->ranks.first < ranks.end;
}

static bool next_run(const struct names *names, struct ranks ranks, struct run *run)
{
    return run_at(names, run->place + 1, run) && run->ranks.first < ranks.end;
}

static struct ranks overlap(struct ranks a, struct ranks b)
{
    return (struct ranks){a.first > b.first ? a.first : b.first, a.end < b.end ? a.end : b.end};
}

static void run_add(struct names *names, struct ranks ranks, struct names_moment death)
{
    if (ranks.first < ranks.end)
        note_add(names, names_note_key(NOTE_RUN, items_at(names_row(names, ROW_KEYS), ranks.first).key), death,
                 (int64_t)(ranks.end - ranks.first));
}

/* Moves a part of the run to the history. If that part is empty, the run is only split there. */
static void run_cut(struct names *names, const struct run *run, struct ranks part)
{
    note_remove(names, run->place);
    run_add(names, (struct ranks){run->ranks.first, part.first}, run->death);
    run_add(names, (struct ranks){part.end, run->ranks.end}, run->death);
    names_move_dead(names, part, run->death);
}

/* ---- reading ---- */

struct ranks names_first_dead(const struct names *names, struct ranks ranks, struct names_moment moment)
{
    struct run run;
    for (bool found = first_run(names, ranks, &run); found; found = next_run(names, ranks, &run))
        if (names_is_before(run.death, moment))
            return overlap(run.ranks, ranks);
    return (struct ranks){ranks.end, ranks.end};
}

uint64_t names_count_dead(const struct names *names, struct ranks ranks, struct names_moment moment)
{
    const struct items *keys = &names->state.rows[ROW_KEYS];
    struct names_moment death;
    int64_t lease = names_dead_lease(names, &death);
    if (lease != 0 && names_is_before(death, moment) && ranks.first < ranks.end) {
        struct item_key first = names_number_key(lease), last = first;
        uint64_t from, to;
        first.tail = items_at(keys, ranks.first).key;
        last.tail = items_at(keys, ranks.end - 1).key;
        (void)items_search(&names->state.rows[ROW_ATTACHED], &first, &from, NULL);
        bool has_last = items_search(&names->state.rows[ROW_ATTACHED], &last, &to, NULL);
        return to + has_last - from;
    }
    uint64_t count = 0;
    struct run run;
    for (bool found = first_run(names, ranks, &run); found; found = next_run(names, ranks, &run)) {
        const struct ranks dead = overlap(run.ranks, ranks);
        count += names_is_before(run.death, moment) ? dead.end - dead.first : 0;
    }
    return count;
}

int64_t names_first_pending_among(const struct names *names, struct ranks ranks, int64_t from)
{
    struct names_moment death;
    if (names_dead_lease(names, &death) != 0)
        return death.revision >= from && names_count_dead(names, ranks, names_present(names)) > 0 ? death.revision
                                                                                                  : INT64_MAX;
    int64_t first = INT64_MAX;
    struct run run;
    for (bool found = first_run(names, ranks, &run); found; found = next_run(names, ranks, &run))
        first = run.death.revision >= from && run.death.revision < first ? run.death.revision : first;
    return first;
}

bool names_runs_have(const struct names *names, struct names_runs *runs, struct span key)
{
    const struct items *keys = &names->state.rows[ROW_KEYS];
    for (struct run run; !runs->is_over && span_compare(runs->last, key) < 0;) {
        runs->is_over = !run_at(names, runs->next++, &run);
        if (!runs->is_over && run.ranks.first < run.ranks.end) {
            runs->first = items_at(keys, run.ranks.first).key;
            runs->last = items_at(keys, run.ranks.end - 1).key;
        }
    }
    return !runs->is_over && span_compare(runs->first, key) <= 0;
}

/* ---- moving dead keys to the history ---- */

static uint64_t cost_of(struct item item)
{
    return DELETED_KEY_COST + item.key.size + item.value.size;
}

/* Adds the cost of these keys until that is over `most`, and returns the rank at which it has stopped. */
static uint64_t add_cost(struct names *names, struct ranks ranks, uint64_t *cost, uint64_t most)
{
    struct items_cursor cursor = items_from(names_row(names, ROW_KEYS), ranks.first);
    for (struct item item; *cost <= most && cursor.rank < ranks.end && items_next(&cursor, &item);)
        *cost += cost_of(item);
    return cursor.rank;
}

bool names_deletion_fits(struct names *names, struct ranks ranks, uint64_t *cost, uint64_t most)
{
    (void)add_cost(names, ranks, cost, most);
    return *cost <= most;
}

static void move_key_of_dead_lease(struct names *names, uint64_t rank)
{
    struct names_moment death;
    int64_t lease = names_dead_lease(names, &death);
    struct span key;
    names_move_dead(names, (struct ranks){rank, rank + 1}, death);
    struct items_cursor cursor = names_lease_keys(names, lease);
    if (!names_lease_next_key(&cursor, lease, &key))
        note_remove(names, 0);
}

/* Returns how many keys have left KEYS. */
static uint64_t move_dead_among(struct names *names, struct ranks ranks)
{
    uint64_t end = ranks.end;
    for (struct run run; first_run(names, ranks, &run);) {
        const struct ranks dead = overlap(run.ranks, ranks);
        run_cut(names, &run, dead);
        ranks.end -= dead.end - dead.first;
    }
    int64_t lease = names_dead_lease(names, NULL);
    for (uint64_t rank = ranks.end; lease != 0 && rank-- > ranks.first;) {
        const struct item item = items_at(names_row(names, ROW_KEYS), rank);
        if (names_kv_of(item.key, item.value).lease == lease) {
            move_key_of_dead_lease(names, rank);
            ranks.end--;
        }
    }
    return end - ranks.end;
}

void names_make_way(struct names *names, struct span key)
{
    if (!names_has_pending(names))
        return;
    const struct ranks ranks = names_ranks(names, key, (struct span){0});
    struct run run;
    if (ranks.first < ranks.end)
        (void)move_dead_among(names, ranks);
    else if (ranks.first > 0 && first_run(names, (struct ranks){ranks.first - 1, ranks.first}, &run) &&
             run.ranks.end > ranks.first)
        run_cut(names, &run, ranks);
}

void names_pending_step(struct names *names)
{
    uint64_t cost = 0, most = names_tick_bytes(names);
    for (struct run run; cost <= most && run_at(names, 0, &run);)
        run_cut(names, &run, (struct ranks){run.ranks.first, add_cost(names, run.ranks, &cost, most)});
    for (int64_t lease; cost <= most && (lease = names_dead_lease(names, NULL)) != 0;) {
        struct items_cursor cursor = names_lease_keys(names, lease);
        struct span key;
        struct ranks ranks = {0, 0};
        if (names_lease_next_key(&cursor, lease, &key))
            ranks = names_ranks(names, key, (struct span){0});
        (void)add_cost(names, ranks, &cost, most);
        if (ranks.first == ranks.end || move_dead_among(names, ranks) == 0)
            note_remove(names, 0); /* only a checkpoint that was made up has such a note */
    }
}

/* ---- deleting ---- */

/* The keys between the runs that are there become new runs. */
static uint64_t mark_dead(struct names *names, struct ranks ranks)
{
    const struct names_moment death = names_present(names);
    uint64_t count = 0;
    while (ranks.first < ranks.end) {
        const struct ranks dead = names_first_dead(names, ranks, death);
        run_add(names, (struct ranks){ranks.first, dead.first}, death);
        count += dead.first - ranks.first;
        ranks.first = dead.end;
    }
    names->changes += count > 0;
    return count;
}

uint64_t names_delete(struct names *names, struct ranks ranks)
{
    if (names->takes_steps && !names_deletion_fits(names, ranks, &names->deleted_bytes, names_tick_bytes(names)) &&
        ranks.end - ranks.first > 1 && names_dead_lease(names, NULL) == 0)
        return mark_dead(names, ranks);
    ranks.end -= move_dead_among(names, ranks);
    names_delete_now(names, ranks);
    return ranks.end - ranks.first;
}

void names_mark_lease_dead(struct names *names, int64_t id)
{
    note_add(names, names_note_key(NOTE_DEAD_LEASE, (struct span){0}), names_present(names), id);
    names->changes++;
}
