/* From a topic to its subscriptions, and from a filter to its retained messages.
 *
 * Both rows are in byte order, so all keys that begin with the same levels lie together. That makes each row a tree of
 * levels without nodes of its own: a search tells whether a branch exists. So the cost grows with the branches that
 * match, and only with the logarithm of all the others. */
#include "proto/mqtt/mqtt_packet.h"
#include "service/broker/broker_state.h"

/* The level that begins at `at`, which is at most the size. The next one begins one byte behind it. */
static struct span level_at(struct span text, size_t at)
{
    size_t end = at;
    while (end < text.size && text.data[end] != '/')
        end++;
    return span_of(text.data + at, end - at);
}

/* ---- subscriptions ---- */

struct match broker_match_of(struct item subscription)
{
    return (struct match){.session = item_key_number(subscription.key, subscription.key.size - 8, 8),
                          .options = subscription.value.data[0],
                          .identifier = load_u32(subscription.value.data + 1)};
}

uint64_t broker_share_size(struct broker *broker, uint64_t rank)
{
    struct span path = path_of(items_at(&broker->rows[ROW_SUBSCRIPTIONS], rank).key);
    return broker_rank(broker, ROW_SUBSCRIPTIONS, broker_subscription_key(broker, path, UINT64_MAX)) - rank - 1;
}

/* What one broker_match is asked for, and what it has left out so far. */
struct search {
    struct buffer *path;
    uint64_t from, most;
    uint64_t until, left_out;
};

/* The rank at which the shares of the filter in `path` begin. They follow its other subscriptions. */
static uint64_t rank_of_shares(struct broker *broker, struct buffer *path)
{
    *scratch_grow(path, 1) = 1;
    uint64_t rank = broker_rank(broker, ROW_SUBSCRIPTIONS, key_of_text(buffer_span(path)));
    path->size--;
    return rank;
}

/* Adds the subscriptions whose filter is the search's path with that ending. */
static void collect(struct broker *broker, struct search *search, const char *ending)
{
    struct buffer *path = search->path;
    size_t size = path->size, filter_size = size + strlen(ending) + 1;
    scratch_add(path, span_of(ending, strlen(ending) + 1));
    *scratch_grow(path, 1) = 0;
    store_u64(scratch_grow(path, 8), __builtin_bswap64(search->from));
    struct items_cursor cursor = items_from(&broker->rows[ROW_SUBSCRIPTIONS],
                                            broker_rank(broker, ROW_SUBSCRIPTIONS, key_of_text(buffer_span(path))));
    uint64_t taken = 0;
    path->size = filter_size;
    for (struct item item; items_next(&cursor, &item) && span_begins(item.key, buffer_span(path));) {
        struct match match = broker_match_of(item);
        if (match.session == 0 && search->from != 0)
            break;
        if (match.session == 0) {
            match = (struct match){.rank = cursor.rank - 1};
            cursor.rank += broker_share_size(broker, match.rank);
        } else if (taken++ == search->most) {
            uint64_t end = rank_of_shares(broker, path);
            search->until = search->until != 0 && search->until < match.session ? search->until : match.session;
            search->left_out += end - cursor.rank + 1;
            cursor.rank = end;
            continue;
        }
        scratch_add(&broker->scratch[SCRATCH_MATCHES], span_of(&match, sizeof match));
    }
    path->size = size;
}

/* The byte behind `path` in the first key that begins with it and goes on with at least `least`; -1: there is none. */
static int byte_behind(struct broker *broker, struct buffer *path, uint8_t least)
{
    const struct items *row = &broker->rows[ROW_SUBSCRIPTIONS];
    *scratch_grow(path, 1) = least;
    uint64_t rank = broker_rank(broker, ROW_SUBSCRIPTIONS, key_of_text(buffer_span(path)));
    path->size--;
    if (rank == items_count(row))
        return -1;
    struct span key = items_at(row, rank).key;
    return key.size > path->size && span_begins(key, buffer_span(path)) ? key.data[path->size] : -1;
}

/* A branch whose level is `+`, to be visited later: so many bytes of the path lead to it, and it stands for the level
 * of the topic at `at`. */
struct fork {
    size_t path_size, at;
};

/* Follows the topic's own levels from `at` on, and notes the forks on the way. The path is empty or ends with a slash.
 */
static size_t descend(struct broker *broker, struct search *search, struct span topic, size_t at, struct fork *forks)
{
    struct buffer *path = search->path;
    size_t count = 0;
    for (;;) {
        int first = at == 0 && topic.data[0] == '$' ? -1 : byte_behind(broker, path, '#');
        if (first == '#')
            collect(broker, search, "#");
        if (first == '+' || (first >= '#' && first < '+' && byte_behind(broker, path, '+') == '+'))
            forks[count++] = (struct fork){path->size, at};
        struct span level = level_at(topic, at);
        scratch_add(path, level);
        at += level.size + 1;
        if (at > topic.size) {
            collect(broker, search, "");
            collect(broker, search, "/#");
            return count;
        }
        *scratch_grow(path, 1) = '/';
        if (byte_behind(broker, path, 0) < 0)
            return count;
    }
}

static bool precedes(const struct match *one, const struct match *other)
{
    if (one->session != other->session)
        return one->session < other->session;
    return one->rank != other->rank ? one->rank < other->rank : one->identifier < other->identifier;
}

static void sift_down(struct match *list, size_t at, size_t count)
{
    struct match sinking = list[at];
    for (size_t child; (child = 2 * at + 1) < count; at = child) {
        child += child + 1 < count && precedes(&list[child], &list[child + 1]);
        if (!precedes(&sinking, &list[child]))
            break;
        list[at] = list[child];
    }
    list[at] = sinking;
}

/* Heapsort. The matches of a single filter are in order already. */
static void sort(struct match *list, size_t count)
{
    size_t sorted = 1;
    while (sorted < count && !precedes(&list[sorted], &list[sorted - 1]))
        sorted++;
    if (sorted >= count)
        return;
    for (size_t at = count / 2; at-- > 0;)
        sift_down(list, at, count);
    while (--count > 0) {
        struct match greatest = list[0];
        list[0] = list[count];
        list[count] = greatest;
        sift_down(list, 0, count);
    }
}

/* The forks that wait lie at different depths of some filters, so there are no more of them than a filter has levels.
 */
struct matches broker_match(struct broker *broker, struct span topic, uint64_t from, uint64_t most)
{
    struct buffer *found = broker_scratch(broker, SCRATCH_MATCHES), *path = broker_scratch(broker, SCRATCH_PATH);
    struct search search = {.path = path, .from = from, .most = most};
    struct fork forks[BROKER_LEVELS_MAX];
    size_t count = descend(broker, &search, topic, 0, forks);
    while (count > 0) {
        struct fork fork = forks[--count];
        size_t at = fork.at + level_at(topic, fork.at).size + 1;
        broker->effort++;
        path->size = fork.path_size;
        if (at > topic.size) {
            collect(broker, &search, "+");
            collect(broker, &search, "+/#");
        } else {
            scratch_add(path, span_string("+/"));
            count += descend(broker, &search, topic, at, forks + count);
        }
    }
    struct matches matches = {(struct match *)(void *)found->data, found->size / sizeof(struct match), search.until,
                              search.left_out};
    sort(matches.list, matches.count);
    for (; matches.until != 0 && matches.list[matches.count - 1].session >= matches.until; matches.count--)
        matches.left_out++;
    return matches;
}

/* ---- retained messages ---- */

/* For a topic that the filter does not match: puts into `bound` a greater key, before which no match lies. False: no
 * match lies behind that topic at all. */
static bool skip(struct span filter, struct span topic, struct buffer *bound)
{
    struct span wanted;
    size_t at = 0;
    for (size_t from = 0;; from += wanted.size + 1) {
        if (at > topic.size) { /* it has too few levels */
            scratch_add(bound, topic);
            *scratch_grow(bound, 1) = 0;
            return true;
        }
        if (from > filter.size) { /* too many, like all that begin as it does */
            scratch_add(bound, span_of(topic.data, at - 1));
            *scratch_grow(bound, 1) = '/' + 1;
            return true;
        }
        wanted = level_at(filter, from);
        struct span level = level_at(topic, at);
        bool is_wild = wanted.size == 1 && (wanted.data[0] == '+' || wanted.data[0] == '#');
        if (is_wild && at == 0 && topic.data[0] == '$') {
            *scratch_grow(bound, 1) = '$' + 1;
            return true;
        }
        if (!is_wild && !span_equal(wanted, level))
            break;
        at += level.size + 1;
    }
    /* The levels before `at` fit. Behind them a match has `wanted`, and then its end or a slash. */
    struct span rest = span_behind(topic, at);
    scratch_add(bound, span_of(topic.data, at));
    if (span_compare(rest, wanted) < 0) {
        scratch_add(bound, wanted);
    } else if (span_begins(rest, wanted) && rest.data[wanted.size] < '/') {
        scratch_add(bound, wanted);
        *scratch_grow(bound, 1) = '/';
    } else if (at > 0) {
        bound->data[at - 1] = '/' + 1;
    }
    return bound->size > 0;
}

uint64_t broker_retained_next(struct broker *broker, struct retained_walk *walk)
{
    const struct items *row = &broker->rows[ROW_RETAINED];
    while (walk->rank < items_count(row) && broker->effort < walk->effort_max) {
        struct item item = items_at(row, walk->rank);
        broker->effort++;
        if (mqtt_filter_matches(walk->filter, item.key)) {
            walk->rank++;
            return load_u64(item.value.data);
        }
        struct buffer *bound = broker_scratch(broker, SCRATCH_BOUND);
        bool goes_on = skip(walk->filter, item.key, bound);
        walk->rank = goes_on ? broker_rank(broker, ROW_RETAINED, key_of_text(buffer_span(bound))) : items_count(row);
    }
    return 0;
}
