/* Agreement is checked in every run. The protocol's invariants across members (its facts) assume members that never
 * change and a log that begins empty, so they are checked where no node joins, none is drained by a slip, no leader
 * steps down, which begins a new instance, and nothing was restored. The balancer too may begin a new instance, to move
 * the leader of `default`. Terms then start again, so the facts are checked up to that moment. */
#include "lab/mix/mix_judges.h"

#include "base/heap_system.h"
#include "base/panic.h"
#include "lab/exhibit/facts_run.h"
#include "lab/judge/judge_agreement.h"
#include "lab/judge/watch_list.h"

enum { HEAP_BYTES = 256 << 20 };

static struct {
    struct heap *heap;
    struct judge_agreement agreement;
    struct facts_run *facts; /* NULL: this run has none */
    struct watch_list watches;
} judges;

/* It comes first in the list, before the two watches of the facts. */
static const char *end_facts_with_instance(void *context, uint32_t place, const struct event *event)
{
    const struct mix *mix = context;
    if (event->kind == EVENT_START && process_spec(&mix->world->processes[place])->instance > 0) {
        judges.watches.watches[1] = judges.watches.watches[2] = (struct world_watch){0};
        (void)watch_list_all(&judges.watches);
        judges.facts = NULL;
    }
    return NULL;
}

static void watch_facts(const struct mix *mix)
{
    const struct world_options *options = &mix->options;
    const struct exhibit *exhibit = exhibit_find(options->protocol->name);
    struct world_watch own = exhibit->judge.watch;
    own.context = judges.facts = facts_run_create(judges.heap, exhibit->property, options->node_count);
    invariant(judges.facts != NULL, "the checkers have room for the members' facts");
    watch_list_add(&judges.watches, (struct world_watch){.context = (void *)mix, .stepped = end_facts_with_instance});
    watch_list_add(&judges.watches, facts_run_begin(judges.facts));
    watch_list_add(&judges.watches, own);
}

struct world_watch mix_judges_begin(const struct mix *mix)
{
    heap_destroy_system(judges.heap);
    memset(&judges, 0, sizeof judges);
    judges.heap = heap_create_system(HEAP_BYTES);
    invariant(judges.heap != NULL, "there is address space for the checkers (see ulimit -v)");
    if (!mix->options.followers && !mix_has(mix, FEATURE_slips) && !mix_has(mix, FEATURE_stops) && !mix->is_sequel)
        watch_facts(mix);
    judge_agreement_init(&judges.agreement, judges.heap);
    watch_list_add(&judges.watches, judge_agreement_begin(&judges.agreement));
    return watch_list_all(&judges.watches);
}

void mix_judges_finish(struct world *world)
{
    if (judges.facts != NULL)
        facts_run_finish(judges.facts, world);
    judge_agreement_finish(&judges.agreement, world);
}
