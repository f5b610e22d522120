/* Comparing the histories of groups (partial.h). */
#include "node/backup/partial.h"

#include <stdlib.h>
#include <string.h>

#include "base/ids.h"

/* By so much the clocks of two groups are assumed to differ at most. */
enum { CLOCKS_APART_MS = 1000 };

/* The clues of one transaction. */
struct clues {
    const struct tx_clue *first, *end;
};

struct search {
    const struct histories *histories;
    const struct directory *directory;
    void (*found)(void *context, const struct partial_transaction *partial);
    void *context;
};

/* ---- periods ---- */

bool histories_add(struct histories *histories, uint32_t group, const struct tx_history *history)
{
    const struct history_period period = {group, history->began_ms, history->ended_ms, history->moved_ms};
    return buffer_append(&histories->periods, &period, sizeof period) &&
           (history->clues.size == 0 || buffer_append(&histories->clues, history->clues.data, history->clues.size));
}

void histories_note_complete(struct histories *histories, uint32_t group)
{
    struct history_period *periods = (void *)histories->periods.data;
    for (size_t i = 0; i < histories->periods.size / sizeof *periods; i++)
        if (periods[i].group == group)
            periods[i].ended_ms = INT64_MAX;
}

static const struct history_period *periods_of(const struct histories *histories, size_t *count)
{
    *count = histories->periods.size / sizeof(struct history_period);
    return (const void *)histories->periods.data;
}

/* NULL: no survivor has that group. */
static const struct history_period *period_of(const struct histories *histories, uint32_t group)
{
    size_t count;
    const struct history_period *periods = periods_of(histories, &count);
    for (size_t i = 0; i < count; i++)
        if (periods[i].group == group)
            return &periods[i];
    return NULL;
}

static bool covers(const struct history_period *period, int64_t from_ms)
{
    return period->began_ms == 0 || from_ms > period->began_ms + CLOCKS_APART_MS;
}

static int64_t complete_from_ms(const struct history_period *period)
{
    return period->moved_ms > period->began_ms ? period->moved_ms : period->began_ms;
}

bool histories_have_gap(const struct histories *histories, struct history_period *early, struct history_period *late)
{
    size_t count;
    const struct history_period *periods = periods_of(histories, &count);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || periods[i].ended_ms < early->ended_ms)
            *early = periods[i];
        if (i == 0 || complete_from_ms(&periods[i]) > complete_from_ms(late))
            *late = periods[i];
    }
    return count > 0 && early->ended_ms < complete_from_ms(late);
}

/* ---- one transaction ---- */

static bool has_clue(struct clues clues, uint32_t group, enum tx_clue_kind kind)
{
    for (const struct tx_clue *clue = clues.first; clue < clues.end; clue++)
        if (clue->group == group && clue->kind == kind)
            return true;
    return false;
}

static bool was_dropped(const struct directory *directory, uint32_t group)
{
    return group != 0 && group < directory->next_number && directory_find_number(directory, group) == NULL;
}

/* All that the clues say together. Prepared parts end as the others have, so they count among the `groups`. */
struct summary {
    struct partial_transaction partial;
    bool committed;
    int64_t from_ms, to_ms;
};

static struct summary summarise(struct clues clues)
{
    struct summary summary = {.partial.id = tx_id_load(clues.first->id), .to_ms = INT64_MAX};
    struct partial_transaction *partial = &summary.partial;
    for (const struct tx_clue *clue = clues.first; clue < clues.end; clue++) {
        if (clue->kind == TX_CLUE_OPEN)
            continue;
        summary.committed |= clue->kind == TX_CLUE_COMMITTED;
        summary.from_ms = clue->from_ms > summary.from_ms ? clue->from_ms : summary.from_ms;
        summary.to_ms = clue->to_ms < summary.to_ms ? clue->to_ms : summary.to_ms;
        if (partial->key.size == 0)
            partial->key = span_of(clue->key, clue->key_size);
        if (partial->group_count <= DIRECTORY_GROUPS_MAX &&
            !ids_have(partial->groups, partial->group_count, clue->group))
            partial->groups[partial->group_count++] = clue->group;
    }
    return summary;
}

/* For a group that shows neither a commit nor a prepared part. Returns whether it must be reported. */
static bool judge(const struct search *search, struct clues clues, struct summary *summary, uint32_t group)
{
    const struct history_period *period = period_of(search->histories, group);
    bool lacks = period == NULL || has_clue(clues, group, TX_CLUE_OPEN) || covers(period, summary->from_ms);
    summary->partial.other = group;
    summary->partial.kind = !summary->committed ? PARTIAL_HOME_UNKNOWN : lacks ? PARTIAL_MISSING : PARTIAL_MAY_MISS;
    if (period == NULL && was_dropped(search->directory, group))
        return false;
    if (!summary->committed)
        return !lacks;
    return lacks || summary->to_ms >= period->ended_ms - CLOCKS_APART_MS;
}

static bool examine(const struct search *search, struct clues clues)
{
    struct summary summary = summarise(clues);
    uint32_t judged[DIRECTORY_GROUPS_MAX + 1], judged_count = 0;
    bool reported = false;
    for (const struct tx_clue *clue = clues.first; clue < clues.end && judged_count <= DIRECTORY_GROUPS_MAX; clue++) {
        uint32_t group = clue->kind == TX_CLUE_OPEN ? clue->group : clue->other;
        if (ids_have(summary.partial.groups, summary.partial.group_count, group) ||
            ids_have(judged, judged_count, group))
            continue;
        judged[judged_count++] = group;
        if (judge(search, clues, &summary, group)) {
            search->found(search->context, &summary.partial);
            reported = true;
        }
    }
    return reported;
}

/* ---- all of them ---- */

static int compare_clues(const void *left, const void *right)
{
    const struct tx_clue *one = left, *other = right;
    int order = memcmp(one->id, other->id, TX_ID_SIZE);
    return order != 0 ? order : (one->group > other->group) - (one->group < other->group);
}

uint64_t histories_find_partial(struct histories *histories, const struct directory *directory,
                                void (*found)(void *context, const struct partial_transaction *partial), void *context)
{
    const struct search search = {histories, directory, found, context};
    size_t count;
    const struct tx_clue *all = tx_clues(&histories->clues, &count);
    uint64_t reported = 0;
    if (count == 0)
        return 0;
    qsort(histories->clues.data, count, sizeof *all, compare_clues);
    for (struct clues clues = {all, all}; clues.first < all + count; clues.first = clues.end) {
        while (clues.end < all + count && memcmp(clues.end->id, clues.first->id, TX_ID_SIZE) == 0)
            clues.end++;
        reported += examine(&search, clues);
    }
    return reported;
}
