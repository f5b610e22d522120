/* A run judged by a promise (judge_promise.h). */
#include "lab/judge/judge_promise.h"

#include "base/panic.h"

void judge_promise(const struct observations *seen, struct world *world, const char *promise, const char *property)
{
    const struct promise *found = promise_find(span_string(promise));
    struct verdict verdict = {.kind = VERDICT_OK};
    invariant(found != NULL, "the promise is one of the list");
    found->check(seen, seen->heap, &verdict);
    if (verdict.kind == VERDICT_ILLEGAL)
        world_violate(world, property != NULL ? property : verdict.anomaly, verdict.reason);
    verdict_clear(&verdict, seen->heap);
}
