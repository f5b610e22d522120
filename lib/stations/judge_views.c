/* A group's trail before the checkers of check/promise (judge.h).
 *
 * Those know one group that all are in for ever. So orders are checked view by view, on the messages that were
 * delivered in it. Total order is owed among those who go to the next view together: who is left out may have delivered
 * in an order that nobody else came to know. */
#include "base/panic.h"
#include "lib/stations/judge.h"

static void ask(struct judge *judge, const struct trail *trail, const char *promise, struct observations *seen)
{
    struct verdict verdict = {0};
    if (seen->count > 0)
        promise_find(span_string(promise))->check(seen, judge->heap, &verdict);
    invariant(!seen->incomplete && verdict.kind != VERDICT_UNKNOWN, "the simulation has room for its checks");
    if (verdict.kind == VERDICT_ILLEGAL)
        story_fail(judge->story, verdict.anomaly, "%s: %s is broken: %s", trail->name, promise, verdict.reason);
    verdict_clear(&verdict, judge->heap);
    observations_free(seen);
}

/* Of a set of places: the ids. */
static uint64_t ids_of(uint32_t set)
{
    return (uint64_t)set << 1;
}

/* A message may wait in a queue while views change, so it counts as sent where it is first delivered. */
static void check_synchrony(struct judge *judge, const struct trail *trail)
{
    struct observations seen;
    observations_init(&seen, judge->heap, ids_of(UINT32_MAX));
    for (uint32_t i = 0; i < trail->seen.count; i++) {
        const struct observation *one = &trail->seen.list[i];
        if (one->kind == OBSERVED_DELIVER)
            observe(&seen, OBSERVED_SEND, one->process, one->first, 0, one->time_ns);
        uint64_t members = one->kind == OBSERVED_VIEW ? ids_of(judge->views[one->first - 1].members) : 0;
        if (one->kind != OBSERVED_SEND)
            observe(&seen, one->kind, one->process, one->first, members, one->time_ns);
    }
    ask(judge, trail, "virtual-synchrony", &seen);
}

struct selection {
    uint32_t view;
    enum manner manner;
    uint32_t deliverers; /* whose deliveries count */
    uint32_t owed;       /* to whom the promise is made */
};

static void check(struct judge *judge, const struct trail *trail, const char *promise, struct selection selection)
{
    struct observations seen;
    observations_init(&seen, judge->heap, ids_of(selection.owed));
    for (uint32_t i = 0; i < trail->seen.count; i++) {
        const struct observation *one = &trail->seen.list[i];
        if (one->kind != OBSERVED_SEND &&
            (one->kind != OBSERVED_DELIVER || (selection.deliverers & set_of(one->process - 1)) == 0))
            continue;
        const struct judged_message *message = &judge->messages[one->first - 1];
        /* A leftover reaches those who go on with its deliverer as a part of the state, which judge.c checks. */
        if (selection.manner == MANNER_SAFE && one->kind == OBSERVED_DELIVER &&
            (message->left_over & set_of(one->process - 1)) != 0)
            continue;
        if (message->view == selection.view && manner_has(message->manner, selection.manner))
            observe(&seen, one->kind, one->process, one->first, 0, one->time_ns);
    }
    for (uint64_t rest = seen.processes & ~ids_of(selection.owed); rest != 0; rest &= rest - 1)
        observe(&seen, OBSERVED_CRASH, (uint32_t)__builtin_ctzll(rest), 0, 0, judge->story->now_ns);
    ask(judge, trail, promise, &seen);
}

static uint32_t going_to(const struct judged_view *view, uint32_t next)
{
    uint32_t set = 0;
    for (uint32_t rest = view->installed; rest != 0; rest &= rest - 1)
        set |= view->next[set_first(rest)] == next ? set_of(set_first(rest)) : 0;
    return set;
}

static void check_view(struct judge *judge, const struct trail *trail, uint32_t id)
{
    const struct judged_view *view = &judge->views[id - 1];
    uint32_t all = view->installed, survivors = all & ~going_to(view, 0), resting = going_to(view, VIEW_AT_REST);
    check(judge, trail, "fifo-order", (struct selection){id, MANNER_FIFO, all, all});
    check(judge, trail, "causal-order", (struct selection){id, MANNER_CAUSAL, all, all});
    check(judge, trail, "uniform-delivery",
          (struct selection){id, MANNER_SAFE, all & ~view->excused, survivors & ~view->excused});
    if (resting != 0)
        check(judge, trail, "reliable-delivery", (struct selection){id, MANNER_RELIABLE, resting, resting});
    for (uint32_t together; survivors != 0; survivors &= ~together) {
        together = going_to(view, view->next[set_first(survivors)]);
        check(judge, trail, "total-order", (struct selection){id, MANNER_TOTAL, together, together});
    }
}

void judge_views(struct judge *judge, const struct trail *trail)
{
    check_synchrony(judge, trail);
    uint64_t checked = 0;
    for (uint32_t i = 0; i < trail->seen.count; i++) {
        const struct observation *one = &trail->seen.list[i];
        if (one->kind == OBSERVED_VIEW && one->first > checked)
            check_view(judge, trail, (uint32_t)(checked = one->first));
    }
}
