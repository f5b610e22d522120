/* Facts in a run (facts_run.h). */
#include "lab/exhibit/facts_run.h"

#include <string.h>

#include "contract/header.h"

struct facts_run *facts_run_create(struct heap *heap, const struct explore_property *property, uint32_t node_count)
{
    struct facts_run *run = node_count <= FACT_PLACES_MAX ? heap_alloc_zero(heap, sizeof *run) : NULL;
    if (run == NULL)
        return NULL;
    run->property = property;
    run->facts = (struct facts){.kinds = property->kinds, .heap = heap, .member_count = node_count, .now = run->now};
    run->spare.heap = heap;
    for (uint32_t place = 0; place < node_count; place++) {
        struct facts_member *member = &run->members[place];
        run->now[place].heap = heap;
        member->view.memo = heap_alloc(heap, EXPLORE_MEMO_SIZE);
        member->word = heap_alloc(heap, FACTS_WORD_SIZE);
        if (member->view.memo == NULL || member->word == NULL)
            return NULL;
    }
    return run;
}

static void on_started(void *context, uint32_t place, const struct group_spec *spec, void *self, void *service)
{
    struct facts_run *run = context;
    struct explore_view *view = &run->members[place].view;
    memset(view->memo, 0, EXPLORE_MEMO_SIZE);
    *view = (struct explore_view){.spec = spec, .self = self, .up = true, .life = view->life + 1, .memo = view->memo};
    run->members[place].service = service;
}

static void on_stopped(void *context, uint32_t place)
{
    struct facts_run *run = context;
    run->members[place].view.self = NULL;
    run->fallen |= UINT64_C(1) << place;
    run->now[place].count = 0;
    facts_fall(&run->facts, place);
}

static void on_turned(void *context, uint32_t place)
{
    struct facts_run *run = context;
    on_stopped(run, place);
    run->turned |= UINT64_C(1) << place;
    run->facts.sight = FACTS_LOYAL;
}

const char *facts_run_broken(struct facts_run *run, const char *sentence)
{
    const char *tag = run->property->runs_until;
    if (sentence == NULL || sentence == FACTS_FULL || tag == NULL || strncmp(sentence, tag, strlen(tag)) == 0)
        return sentence;
    if (run->later == NULL)
        run->later = sentence;
    return NULL;
}

/* Notes what was not stated after the last step. Both lists are gone through once, which passes over all that is old
 * where members state by rising numbers; what it misses is known to the facts. */
static const char *add_news(struct facts_run *run, uint32_t place, const struct fact_rows *last)
{
    const struct fact_rows *now = &run->now[place];
    const char *broken = now->broken;
    uint32_t at = now->withdrawn != 0 ? last->count : 0;
    if (now->count == last->count &&
        (now->count == 0 || memcmp(now->list, last->list, now->count * sizeof *now->list) == 0) && now->withdrawn == 0)
        return broken;
    facts_withdraw(&run->facts, place, now->withdrawn);
    for (uint32_t i = 0; i < now->count && broken == NULL; i++) {
        struct fact fact = now->list[i];
        while (at < last->count && last->list[at].number < fact.number)
            at++;
        if (at < last->count && memcmp(&last->list[at], &now->list[i], sizeof fact) == 0) {
            at++;
            continue;
        }
        fact.places = UINT64_C(1) << place;
        broken = facts_run_broken(run, facts_put(&run->facts, fact));
    }
    return broken;
}

/* Not inlined, since most steps change nothing. */
__attribute__((noinline)) static const char *take_rows(struct facts_run *run, uint32_t place,
                                                       const struct fact_rows *rows)
{
    run->spare = run->now[place];
    run->now[place] = *rows;
    return add_news(run, place, &run->spare);
}

static const char *on_stepped(void *context, uint32_t place, const struct event *event)
{
    struct facts_run *run = context;
    struct explore_view *view = &run->members[place].view;
    if (view->self == NULL || event->kind == EVENT_RESTORE)
        return NULL;
    view->event = event;
    if (event->kind == EVENT_START || event->kind == EVENT_STORED)
        view->stored = event->kind == EVENT_START ? event->start.position : event->stored.position;
    struct fact_rows rows = {.list = run->spare.list, .capacity = run->spare.capacity, .heap = run->spare.heap};
    if (run->property->look != NULL)
        run->property->look(view, &rows);
    else
        run->property->tell(view->self, &rows);
    return rows.unchanged ? NULL : take_rows(run, place, &rows);
}

struct world_watch facts_run_begin(struct facts_run *run)
{
    run->fallen = run->turned = 0;
    run->later = NULL;
    run->facts.count = 0;
    run->facts.sight = FACTS_ALL;
    for (uint32_t place = 0; place < run->facts.member_count; place++) {
        struct facts_member *member = &run->members[place];
        member->view = (struct explore_view){.memo = member->view.memo};
        memset(member->word, 0, FACTS_WORD_SIZE);
        run->now[place].count = 0;
    }
    return (struct world_watch){
        .context = run, .started = on_started, .stopped = on_stopped, .stepped = on_stepped, .turned = on_turned};
}

void facts_run_finish(struct facts_run *run, struct world *world)
{
    const struct facts *facts = &run->facts;
    uint64_t newest = facts->count > 0 ? facts->list[facts->count - 1].number : 0; /* may still be under way */
    const char *broken = run->later != NULL ? run->later : facts_missing(facts, ~run->fallen, newest);
    if (broken != NULL)
        world_violate_tagged(world, broken);
}

bool facts_run_sent(const struct protocol *protocol, struct span message, uint16_t type, void *body)
{
    struct header header;
    header_decode(message.data, &header);
    struct span encoded = span_of(message.data + HEADER_SIZE, message.size - HEADER_SIZE);
    return header.kind == HEADER_MESSAGE && header.group == 0 && header.slot == 0 && header.type == type &&
           message_decode(&protocol->messages.types[type], encoded, body);
}
