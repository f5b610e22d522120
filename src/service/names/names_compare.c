/* The compares of a Txn.
 *
 * A Txn executes at one moment, so it cannot go through a large range in steps. From LEVEL_REVOCATION on its sender
 * does that beforehand, by reads (NAMES_OP_COMPARE), and tells in a *note* how far the compare held and at which
 * revisions. The Txn then looks only at the keys that have changed since, and at those behind that place. A note never
 * changes the outcome: where it is of no use, the Txn goes through the whole range. */
#include "service/names/names_state.h"

static bool holds(const struct names_compare *compare, const struct names_kv *kv)
{
    int64_t number = compare->target == NAMES_VERSION  ? kv->version
                     : compare->target == NAMES_CREATE ? kv->create_revision
                     : compare->target == NAMES_MOD    ? kv->mod_revision
                     : compare->target == NAMES_LEASE  ? kv->lease
                                                       : compare->number;
    int order = compare->target == NAMES_VALUE ? span_compare(kv->value, compare->value)
                                               : (number > compare->number) - (number < compare->number);
    switch (compare->relation) {
    case NAMES_EQUAL:
        return order == 0;
    case NAMES_GREATER:
        return order > 0;
    case NAMES_LESS:
        return order < 0;
    case NAMES_NOT_EQUAL:
        return order != 0;
    default:
        return true;
    }
}

/* Goes through live keys until `done` is over `most`. Each adds one, or about its bytes if it `weighs`. Returns the
 * rank of the key for which the compare fails or which was too much, or else the end. */
static uint64_t scan(struct names *names, const struct names_compare *compare, struct ranks ranks,
                     struct names_work *work, bool weighs)
{
    int64_t dead_lease = names_dead_lease(names, NULL);
    while (ranks.first < ranks.end) {
        const struct ranks dead = names_first_dead(names, ranks, names_present(names));
        struct items_cursor cursor = items_from(names_row(names, ROW_KEYS), ranks.first);
        for (struct item item; cursor.rank < dead.first && items_next(&cursor, &item);) {
            const struct names_kv kv = names_kv_of(item.key, item.value);
            bool is_live = dead_lease == 0 || kv.lease != dead_lease;
            if (weighs ? work->done > work->most : is_live && ++work->done > work->most)
                return cursor.rank - 1;
            if (is_live && !holds(compare, &kv))
                return cursor.rank - 1;
            work->done += weighs ? 2 * NAMES_PASSED_BYTES + compare->value.size : 0;
        }
        ranks.first = dead.end;
    }
    return ranks.end;
}

/* Takes from `ranks` the keys for which the note vouches. False: the compare fails for one that has changed. */
static bool take_note(struct names *names, const struct names_step *step, struct ranks *ranks, struct names_work *work)
{
    const struct names_compare *compare = &step->compare;
    const struct names_compare_note *note = &step->note;
    const struct items *history = names_row(names, ROW_HISTORY);
    if (note->oldest <= 0 || note->oldest < names_kept(names) || note->newest > names->state.numbers.revision ||
        note->oldest > note->newest)
        return true;
    uint64_t behind = note->next.size > 0 ? names_ranks(names, note->next, (struct span){0}).first : ranks->end;
    uint64_t first_change = names_history_rank(names, note->oldest + 1);
    behind = behind < ranks->end ? behind : ranks->end;
    if (behind <= ranks->first + (items_count(history) - first_change))
        return true;
    ranks->first = behind;
    struct items_cursor cursor = items_from(history, first_change);
    for (struct item item; items_next(&cursor, &item);) {
        const struct names_change change = names_change_of(item);
        struct names_kv kv;
        work->done++;
        if (change.kind != CHANGE_DELETED && names_range_has(compare->key, compare->end, change.key) &&
            names_get(names, change.key, &kv) && !holds(compare, &kv))
            return false;
    }
    return true;
}

/* It must hold for every key of its range. No key at all counts as one whose numbers are 0, and which has no value. */
bool names_compare_holds(struct names *names, const struct names_step *step, struct names_work *work)
{
    const struct names_compare *compare = &step->compare;
    const struct ranks all = names_ranks(names, compare->key, compare->end);
    struct ranks left = all;
    if (!take_note(names, step, &left, work))
        return false;
    uint64_t before = work->done;
    if (scan(names, compare, left, work, false) < left.end)
        return false;
    bool has_keys = work->done > before || (left.first > all.first &&
                                            names_count_dead(names, all, names_present(names)) < all.end - all.first);
    return has_keys || (compare->target != NAMES_VALUE && holds(compare, &(struct names_kv){.version = 0}));
}

enum names_error names_compare_piece(struct names_call *call)
{
    struct names *names = call->names;
    struct names_compare compare;
    if (!names_takes_notes(names) || names_parse_compare(&call->argument, &compare) != NAMES_OK ||
        !wire_is_used_up(&call->argument))
        return NAMES_MALFORMED;
    struct names_work work = {.most = names->step_bytes};
    const struct ranks ranks = names_ranks(names, compare.key, compare.end);
    uint64_t rank = scan(names, &compare, ranks, &work, true);
    struct span next = rank < ranks.end ? items_at(names_row(names, ROW_KEYS), rank).key : (struct span){0};
    uint8_t *to = names_reply(call, 5 + next.size);
    if (to != NULL)
        *wire_put_bytes(to, next) = next.size > 0 && work.done > work.most;
    return NAMES_OK;
}
