/* A scenario that is too long for its picture: the instants at which the script did or saw something stay, with as many
 * around each as there is room for. What lies between is folded. */
#include "trace/diagram/diagram_internal.h"

enum {
    FOLD_ROWS_MIN = 6,     /* fewer take no more room than their fold */
    INSTANT_ROWS_MAX = 48, /* of a more crowded instant only the points stay */
    DISTANCE_DEFAULT = 6,  /* instants; more only for who asks for rows */
};

struct row {
    uint32_t instant;  /* counted from 1 */
    uint32_t distance; /* to the nearest point, in instants */
    bool point, crowded;
};

struct asked {
    struct span command; /* the last one */
    bool again;
};

/* Marks, and messages that no member sent. Of forty equal commands and their answers, the first is worth a look. */
static bool is_point(const struct diagram *diagram, const struct trace_item *item, struct asked *asked)
{
    if (!diagram_is_mark(item, WORLD_MARK_CLIENT))
        return item->kind == TRACE_MARK || (item->event == EVENT_MESSAGE && item->arrow == TRACE_NONE);
    struct diagram_client client = diagram_client(diagram->trace, item);
    if (client.asks)
        *asked = (struct asked){.command = client.all, .again = span_equal(client.all, asked->command)};
    return !asked->again;
}

/* False: it is no scenario. */
static bool find_points(const struct diagram *diagram, struct row *rows, uint32_t count)
{
    const struct trace *trace = diagram->trace;
    struct asked asked = {0};
    uint32_t instant = 0, row = 0;
    int64_t began_ns = 0;
    bool narrated = false;
    for (uint32_t i = 0; i < trace->item_count && row < count; i++) {
        const struct trace_item *item = &trace->items[i];
        narrated |= diagram_is_narration(trace, item) && item->at_ns > 0; /* a shrunk run tells only its rules */
        if (diagram->row_of[i] != row)
            continue;
        if (instant == 0 || item->at_ns - began_ns > DIAGRAM_INSTANT_NS) {
            instant++;
            began_ns = item->at_ns;
        }
        bool point = is_point(diagram, item, &asked) || row + 1 == count;
        rows[row++] = (struct row){.instant = instant, .distance = point ? 0 : count, .point = point};
    }
    return narrated;
}

static void spread(const struct row *from, struct row *to)
{
    uint32_t distance = from->distance + (from->instant != to->instant);
    to->distance = distance < to->distance ? distance : to->distance;
    to->crowded |= from->crowded && from->instant == to->instant;
}

static void find_distances(struct row *rows, uint32_t count)
{
    for (uint32_t r = INSTANT_ROWS_MAX; r < count; r++)
        rows[r].crowded = rows[r].instant == rows[r - INSTANT_ROWS_MAX].instant;
    for (uint32_t r = 1; r < count; r++) {
        spread(&rows[r - 1], &rows[r]);
        spread(&rows[count - r], &rows[count - r - 1]);
    }
}

/* Keeps the points, and what is nearer to one than `reach`. Returns the number of these rows. */
static uint32_t keep_within(const struct row *rows, uint32_t count, uint32_t reach, bool *kept)
{
    uint32_t sum = 0, end = 0;
    for (uint32_t r = 0; r < count; r++) {
        if (!rows[r].point && (rows[r].crowded || rows[r].distance >= reach))
            continue;
        uint32_t first = reach > 0 && r - end < FOLD_ROWS_MIN ? end : r;
        for (; end <= r; end++)
            kept[end] = end >= first;
        sum += end - first;
    }
    return sum;
}

bool *diagram_fold(const struct diagram *diagram, uint32_t count, uint32_t most)
{
    struct heap *heap = diagram->trace->heap;
    struct row *rows = heap_alloc(heap, (count + 1) * sizeof *rows);
    bool *kept = rows == NULL ? NULL : heap_alloc(heap, (count + 1) * sizeof *kept);
    for (uint32_t r = 0; kept != NULL && r < count; r++)
        kept[r] = true;
    if (kept != NULL && count > most && find_points(diagram, rows, count)) {
        uint32_t reach = 0, farthest = diagram->options->rows == 0 ? DISTANCE_DEFAULT : most;
        find_distances(rows, count);
        while (reach <= farthest && keep_within(rows, count, reach + 1, kept) <= most)
            reach++;
        keep_within(rows, count, reach, kept);
    }
    heap_free(heap, rows);
    return kept;
}
