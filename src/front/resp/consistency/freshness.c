/* Renewing copies for bounded reads (freshness.h). */
#include "front/resp/consistency/freshness.h"

#include "base/array.h"
#include "base/sorted.h"
#include "base/time.h"
#include "front/resp/consistency/consistency_rules.h"
#include "front/resp/consistency/consistency_state.h"
#include "front/resp/core/front_rules.h"
#include "node/node_copy.h"

/* So many follow the last read. Then the group may rest again. */
enum { RENEWALS = 20 };
/* For so long the index of a single read is kept. */
enum { SINGLE_KEPT_S = 60 };

struct fresh_copy {
    uint32_t group;
    uint8_t renewals_left;
    bool asks;
    int64_t period_ns, renew_ns; /* between two renewals; of the next one */
    int64_t asked_ns;            /* when the latest one began */
    int64_t confirmed_ns;        /* when the latest one that was answered began, */
    uint64_t index;              /* and its index; NODE_INDEX_UNKNOWN before the first */
};

/* The time of the last turn would not do: the process may have stood still between that and the request. */
int64_t freshness_clock_ns(const struct front *front)
{
    const struct front_host *host = &front->options.host;
    return host->age_clock_ns != NULL ? host->age_clock_ns(host->context) : front_clock_ns(front, front->now_ns);
}

/* Or where it would stand. */
static uint32_t place_of(const struct local_reads *reads, uint32_t group)
{
    uint32_t low = 0;
    sorted_search(low, reads->count, reads->copies[middle].group < group);
    return low;
}

/* Made if there is none; NULL when the heap is full. */
static struct fresh_copy *copy_of(struct front *front, uint32_t group)
{
    struct local_reads *reads = local_reads_of(front);
    uint32_t place = place_of(reads, group);
    if (place < reads->count && reads->copies[place].group == group)
        return &reads->copies[place];
    if (!array_reserve(front->heap, &reads->copies, &reads->capacity, reads->count + 1))
        return NULL;
    struct fresh_copy *copy = &reads->copies[place];
    memmove(copy + 1, copy, (reads->count++ - place) * sizeof *copy);
    *copy = (struct fresh_copy){.group = group, .index = NODE_INDEX_UNKNOWN};
    return copy;
}

static void note_due(struct front *front, const struct fresh_copy *copy)
{
    if (copy->asks || copy->renew_ns >= local_reads_of(front)->due_ns)
        return;
    local_reads_of(front)->due_ns = copy->renew_ns;
    front_wake(front, FRONT_PART_consistency);
}

static void hear(const struct ask *ask, const struct answer *answer)
{
    struct front *front = ask->context;
    struct fresh_copy *copy = &local_reads_of(front)->copies[place_of(local_reads_of(front), ask->group)];
    copy->asks = false;
    note_due(front, copy);
    if (answer->source != SOURCE_INDEXED)
        return;
    copy->confirmed_ns = front_rule_is_off(front, CONSISTENCY_AGE_FROM_ANSWER) ? freshness_clock_ns(front)
                                                                               : copy->asked_ns;
    copy->index = answer->index;
}

/* Only the index of the answer matters. No service executes PING, so this read costs nothing and nobody hears of it. */
static void renew(struct front *front, struct fresh_copy *copy, int64_t now_ns)
{
    struct buffer command = {.heap = front->heap};
    bool possible = node_request_room(front->node, copy->group, true) && access_compose(&command, OP_PING, NULL, 0);
    const struct ask ask = {
        .group = copy->group, .read = true, .command = buffer_span(&command), .done = hear, .context = front};
    copy->asks = possible && ask_once(&front->access, &ask, NULL) == NULL;
    copy->asked_ns = now_ns;
    copy->renew_ns = now_ns + copy->period_ns;
    copy->renewals_left--;
    buffer_free(&command);
}

bool freshness_allows(struct front *front, uint32_t group, uint64_t index, uint32_t bound_ms)
{
    struct fresh_copy *copy = copy_of(front, group);
    if (copy == NULL)
        return false;
    int64_t now_ns = freshness_clock_ns(front), bound_ns = bound_ms * NS_PER_MS;
    if (copy->renewals_left == 0 || bound_ns / 2 <= copy->period_ns) {
        copy->renew_ns = copy->period_ns > 0 ? copy->asked_ns + bound_ns / 2 : now_ns;
        copy->period_ns = bound_ns / 2;
        copy->renewals_left = RENEWALS;
    }
    if (!copy->asks && copy->renew_ns <= now_ns)
        renew(front, copy, now_ns);
    note_due(front, copy);
    return index >= copy->index &&
           (now_ns - copy->confirmed_ns <= bound_ns || front_rule_is_off(front, CONSISTENCY_AGE_UNCHECKED));
}

bool freshness_index_since(struct front *front, uint32_t group, int64_t since_ns, uint64_t *index)
{
    struct fresh_copy *copy = copy_of(front, group);
    if (copy == NULL)
        return false;
    *index = copy->index;
    if (copy->index != NODE_INDEX_UNKNOWN && copy->confirmed_ns > since_ns)
        return true;
    if (!copy->asks && copy->renewals_left == 0) {
        copy->renewals_left = 1;
        copy->period_ns = SINGLE_KEPT_S * NS_PER_S;
    }
    if (!copy->asks)
        renew(front, copy, freshness_clock_ns(front));
    note_due(front, copy);
    return false;
}

void freshness_turn(struct front *front)
{
    struct local_reads *reads = local_reads_of(front);
    uint32_t kept = 0;
    reads->due_ns = INT64_MAX;
    for (uint32_t i = 0; i < reads->count; i++) {
        struct fresh_copy copy = reads->copies[i];
        uint64_t index;
        if (!copy.asks && copy.renew_ns <= front->now_ns) {
            if (copy.renewals_left == 0 || !node_copy_index(front->node, copy.group, &index))
                continue;
            renew(front, &copy, front->now_ns);
        }
        note_due(front, &copy);
        reads->copies[kept++] = copy;
    }
    reads->count = kept;
}
