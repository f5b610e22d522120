/* Reading the keys of a range at a revision.
 *
 * Whether a result is postponed must be the same on all members, and they differ in how much of an answer they build.
 * So a *survey* first walks the keys without building anything, until it has done the work of one step. */
#include "base/array.h"
#include "service/names/names_state.h"

struct result_head names_result_begin(struct names_call *call, enum names_kind kind)
{
    struct result_head head = {.at = call->reply->size, .kind = kind};
    (void)names_reply(call, RESULT_HEAD_SIZE);
    return head;
}

void names_result_end(struct names_call *call, const struct result_head *head)
{
    if (call->unbuilt)
        return;
    uint8_t *to = call->reply->data + head->at;
    to[0] = (uint8_t)head->kind;
    to[1] = head->flag;
    to = wire_put_i64(wire_put_i64(to + 2, head->revision), head->count);
    store_u32(to, head->kv_count);
    store_u32(to + 4, (uint32_t)(call->reply->size - head->at - RESULT_HEAD_SIZE));
}

/* ---- Range ---- */

static bool is_within(int64_t number, int64_t least, int64_t most)
{
    return (least == 0 || number >= least) && (most == 0 || number <= most);
}

static bool passes(const struct names_range *range, const struct names_kv *kv)
{
    return is_within(kv->mod_revision, range->min_mod_revision, range->max_mod_revision) &&
           is_within(kv->create_revision, range->min_create_revision, range->max_create_revision);
}

static struct names_walk walk_of(struct names *names, const struct names_range *range)
{
    const struct names_moment named = {range->revision + (range->revision > 0), 0};
    return names_walk(names, range->key, range->end, range->revision > 0 ? named : names_present(names));
}

static uint64_t items_ahead(const struct names_walk *walk)
{
    return walk->keys_end - walk->keys.rank + walk->past.end - walk->past.first;
}

uint64_t names_range_work(struct names *names, const struct names_range *range)
{
    const struct names_walk walk = walk_of(names, range);
    uint64_t items = items_ahead(&walk), limit = names_range_limit(range);
    if (range->revision > 0 || names_range_has_filters(range) || names_range_sorts(range))
        return items;
    return range->count_only ? 0 : items < limit ? items : limit;
}

static uint64_t changes_since(const struct names_walk *walk)
{
    struct names *names = walk->names;
    if (!names_is_before(walk->moment, names_present(names)))
        return 0;
    return items_count(names_row(names, ROW_HISTORY)) - names_change_rank(names, walk->moment, (struct span){0});
}

/* For a past revision it undoes the changes since then, or goes through the keys if those are fewer. */
static int64_t count_keys(struct names_walk walk, const struct names_range *range)
{
    const struct items *history = names_row(walk.names, ROW_HISTORY);
    uint64_t changes = changes_since(&walk);
    int64_t count = 0;
    if (changes > items_ahead(&walk)) {
        for (struct names_found found; names_walk_next(&walk, &found);)
            count++;
        return count;
    }
    const struct ranks ranks = {walk.keys.rank, walk.keys_end};
    count = (int64_t)(ranks.end - ranks.first - names_count_dead(walk.names, ranks, walk.moment));
    struct items_cursor cursor = items_from(history, items_count(history) - changes);
    for (struct item item; items_next(&cursor, &item);) {
        const struct names_change change = names_change_of(item);
        if (names_range_has(range->key, range->end, change.key))
            count += (change.kind == CHANGE_DELETED) - (change.kind == CHANGE_CREATED);
    }
    return count;
}

static bool add_kv(struct names_call *call, const struct names_range *range, struct names_kv kv,
                   struct result_head *head)
{
    if (range->keys_only)
        kv.value.size = 0;
    head->kv_count++;
    return names_reply_kv(call, &kv);
}

static void answer_in_order(struct names_call *call, const struct names_range *range, struct names_walk walk,
                            struct result_head *head)
{
    for (struct names_found found; names_walk_next(&walk, &found);) {
        const struct names_kv kv = names_found_kv(call->names, &found);
        if (!passes(range, &kv))
            continue;
        head->flag = head->kv_count == names_range_limit(range);
        if (head->flag || !add_kv(call, range, kv, head))
            return;
    }
}

/* The best candidates so far are a heap with the worst on top, so a small limit needs little memory. */
struct candidate {
    struct names_found found;
    uint64_t position; /* in the order of keys, which also decides between equals */
};

static bool comes_before(const struct names_range *range, const struct candidate *a, const struct candidate *b)
{
    const struct names_kv x = names_kv_of(a->found.item.key, a->found.item.value);
    const struct names_kv y = names_kv_of(b->found.item.key, b->found.item.value);
    return names_sorts_before(range, &x, &y, a->position < b->position);
}

/* Puts a candidate in the place of the top one. */
static void sink(const struct names_range *range, struct candidate *heap, size_t count, struct candidate sinking)
{
    size_t at = 0;
    for (size_t child = 1; child < count; at = child, child = 2 * at + 1) {
        child += child + 1 < count && comes_before(range, &heap[child], &heap[child + 1]);
        if (!comes_before(range, &sinking, &heap[child]))
            break;
        heap[at] = heap[child];
    }
    heap[at] = sinking;
}

static void rise(const struct names_range *range, struct candidate *heap, size_t at, struct candidate rising)
{
    for (; at > 0 && comes_before(range, &heap[(at - 1) / 2], &rising); at = (at - 1) / 2)
        heap[at] = heap[(at - 1) / 2];
    heap[at] = rising;
}

static void answer_sorted(struct names_call *call, const struct names_range *range, struct names_walk walk,
                          struct result_head *head)
{
    bool reads_all = names_range_sorts_all(range);
    uint64_t limit = names_range_limit(range), position = 0;
    struct heap *memory = call->reply->heap; /* this is the answer's, which differs from member to member */
    struct candidate *heap = NULL;
    uint32_t count = 0, capacity = 0;
    for (struct names_found found; (reads_all || position <= limit) && names_walk_next(&walk, &found);) {
        const struct names_kv kv = names_kv_of(found.item.key, found.item.value);
        if (!passes(range, &kv))
            continue;
        const struct candidate candidate = {found, position++};
        if (count == limit) {
            if (comes_before(range, &candidate, &heap[0]))
                sink(range, heap, count, candidate);
        } else if (count <= call->reply_max / WIRE_KV_SIZE && array_reserve(memory, &heap, &capacity, count + 1)) {
            rise(range, heap, count++, candidate);
        } else {
            call->unbuilt = true;
            count = 0;
            break;
        }
    }
    for (uint32_t left = count; left > 1; left--) {
        const struct candidate worst = heap[0];
        sink(range, heap, left - 1, heap[left - 1]);
        heap[left - 1] = worst;
    }
    head->flag = position > limit;
    for (uint32_t i = 0; i < count && !call->unbuilt; i++)
        (void)add_kv(call, range, names_found_kv(call->names, &heap[i].found), head);
    heap_free(memory, heap);
}

static void answer_keys(struct names_call *call, const struct names_range *range, struct names_walk walk,
                        struct result_head *head)
{
    if (!range->count_only && !call->unbuilt)
        (names_range_sorts(range) ? answer_sorted : answer_in_order)(call, range, walk, head);
}

/* ---- steps ---- */

/* Walks on as far as the result needs, or to the end if it `counts`. False: the work of the command has filled a step
 * before that. It always looks at one key at least. */
static bool survey(struct names_call *call, const struct names_range *range, struct names_walk *walk, bool counts,
                   int64_t *count)
{
    uint64_t wanted = range->count_only ? 0 : names_range_sorts_all(range) ? UINT64_MAX : names_range_limit(range) + 1;
    bool with_values = !range->keys_only || range->sort_target == NAMES_BY_VALUE;
    for (*count = 0; !names_walk_is_over(walk) && (counts || wanted > 0);) {
        struct names_found found;
        if (call->read_bytes > call->names->step_bytes)
            return false;
        walk->work = 0;
        if (names_walk_step(walk, &found)) {
            const struct names_kv kv = names_kv_of(found.item.key, found.item.value);
            bool is_wanted = wanted > 0 && passes(range, &kv);
            walk->work += kv.key.size + (is_wanted && with_values ? kv.value.size : 0);
            wanted -= is_wanted;
            ++*count;
        }
        call->read_bytes += walk->work;
    }
    return true;
}

/* A few single keys are never too much, and are not worth a survey. */
static bool may_postpone(const struct names_call *call, const struct names_range *range)
{
    enum { FEW_OPERATIONS = 8 };
    return range->in_steps && call->names->takes_steps &&
           (range->end.size > 0 || call->names->step_count > FEW_OPERATIONS);
}

static void postpone(struct names_call *call, const struct names_range *range, struct names_moment moment,
                     struct result_head *head)
{
    uint8_t *to = names_reply(call, WIRE_MOMENT_SIZE + wire_range_size(range));
    head->flag = WIRE_POSTPONED;
    if (to != NULL)
        wire_put_range(wire_put_moment(to, moment), range);
}

static void answer_or_postpone(struct names_call *call, struct names_range range, struct names_walk walk,
                               struct result_head *head)
{
    uint64_t undoing = range.uncounted ? 0 : changes_since(&walk) * NAMES_PASSED_BYTES;
    if (!range.uncounted && (undoing == 0 || call->read_bytes + undoing <= call->names->step_bytes / 2)) {
        call->read_bytes += undoing;
        head->count = count_keys(walk, &range);
        range.uncounted = true;
    }
    struct names_walk surveyed = walk;
    int64_t count;
    if (!survey(call, &range, &surveyed, !range.uncounted, &count)) {
        postpone(call, &range, walk.moment, head);
        return;
    }
    head->count = range.uncounted ? head->count : count;
    answer_keys(call, &range, walk, head);
}

void names_answer_range(struct names_call *call, const struct names_range *range)
{
    struct names *names = call->names;
    struct result_head head = names_result_begin(call, NAMES_RANGE);
    if (call->unbuilt)
        return;
    const struct names_walk walk = walk_of(names, range);
    head.revision = names_latest(names);
    if (may_postpone(call, range)) {
        answer_or_postpone(call, *range, walk, &head);
    } else {
        head.count = range->uncounted ? 0 : count_keys(walk, range);
        answer_keys(call, range, walk, &head);
    }
    names_result_end(call, &head);
}

void names_answer_previous(struct names_call *call, const struct names_delete *deletion, struct result_head *head)
{
    const struct names_range range = {
        .key = deletion->key, .end = deletion->end, .uncounted = true, .in_steps = deletion->in_steps};
    if (may_postpone(call, &range))
        answer_or_postpone(call, range, walk_of(call->names, &range), head);
    else
        answer_keys(call, &range, walk_of(call->names, &range), head);
}

enum names_error names_piece(struct names_call *call)
{
    struct names *names = call->names;
    const struct names_moment moment = wire_moment(&call->argument);
    struct names_range range;
    if (names_parse_range(&call->argument, &range) != NAMES_OK || !wire_is_used_up(&call->argument) ||
        !names->takes_steps || moment.revision <= 0)
        return NAMES_MALFORMED;
    if (names_is_before(names_present(names), moment))
        return NAMES_FUTURE_REVISION;
    if (moment.revision <= names_kept(names))
        return NAMES_COMPACTED;
    struct names_walk walk = names_walk(names, range.key, range.end, moment), surveyed = walk;
    int64_t count;
    struct span next = survey(call, &range, &surveyed, !range.uncounted, &count) ? (struct span){0}
                                                                                 : names_walk_key(&surveyed);
    uint8_t *to = names_reply(call, 4 + next.size);
    if (to != NULL)
        wire_put_bytes(to, next);
    struct result_head head = names_result_begin(call, NAMES_RANGE);
    head.revision = names_latest(names);
    head.count = range.uncounted ? 0 : count;
    walk.keys_end = surveyed.keys.rank;
    walk.past.end = surveyed.past.first;
    answer_keys(call, &range, walk, &head);
    names_result_end(call, &head);
    return NAMES_OK;
}
