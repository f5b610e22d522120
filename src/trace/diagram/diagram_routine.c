/* Which sendings are routine: heartbeats, their answers, and what is said again in vain.
 *
 * Names cannot tell: Raft's APPEND carries entries and is the heartbeat too. So it goes by what happens. A *turn* is a
 * step and those that follow it at the same member and instant, up to the next reception. A turn *matters* if the
 * member stores, delivers, notes or is asked something, if a message changes its state, or if a scenario waited for it.
 * A sending is routine if neither its turn nor one that receives it matters, it leads to nothing but routine, and it is
 * a repetition, or of a kind that mostly is. The answer to a message that is shown is shown too. */
#include "base/hash.h"
#include "base/map.h"
#include "trace/diagram/diagram_internal.h"

enum { SENDINGS_FEW = 32 }; /* so many are read at a glance, whatever they are */

struct member {
    uint32_t step;     /* its last one + 1; 0: none */
    uint32_t mattered; /* its last turn that did */
};

struct step {
    uint32_t turn; /* the item that it begins with */
    bool matters;  /* of that item: the turn does, */
    bool leads;    /* or sends what is no routine */
};

struct kind {
    uint32_t sent, repeated;
};

struct survey {
    const struct trace *trace;
    struct member *members; /* by line */
    struct step *steps;     /* by item */
    struct kind *kinds;     /* by name + 1, so that TRACE_NONE is the first */
    struct map said;
    bool *routine;
};

static bool step_matters(const struct trace *trace, const struct trace_item *item, const struct trace_item *before)
{
    if (item->event == EVENT_REQUEST || item->event == EVENT_STORED || item->event == EVENT_STATE ||
        (item->event == EVENT_MESSAGE && (before == NULL || before->state != item->state)))
        return true;
    for (uint32_t d = item->deed_first; d < item->deed_first + item->deed_count; d++) {
        enum effect_kind kind = trace->deeds[d].kind;
        if (kind != EFFECT_SEND && kind != EFFECT_ARM && kind != EFFECT_AGAIN)
            return true;
    }
    return false;
}

static void find_turns(struct survey *survey)
{
    const struct trace *trace = survey->trace;
    uint32_t turn = 0;
    for (uint32_t i = 0; i < trace->item_count; i++) {
        const struct trace_item *item = &trace->items[i];
        if (diagram_is_narration(trace, item) && trace->items[turn].at_ns == item->at_ns)
            survey->steps[turn].matters = true;
        if (item->kind != TRACE_STEP || item->line == TRACE_NONE)
            continue;
        struct member *member = &survey->members[item->line];
        const struct trace_item *before = member->step > 0 ? &trace->items[member->step - 1] : NULL;
        bool goes_on = before != NULL && before->at_ns == item->at_ns && item->event != EVENT_MESSAGE;
        turn = survey->steps[i].turn = goes_on ? survey->steps[member->step - 1].turn : i;
        survey->steps[turn].matters |= step_matters(trace, item, before);
        member->step = i + 1;
    }
}

static bool was_said(struct survey *survey, const struct trace_arrow *arrow, uint64_t what)
{
    uint64_t link = (uint64_t)arrow->from_line << 32 | arrow->to_line;
    uint64_t kind = (uint64_t)survey->trace->deeds[arrow->deed].name << 1 | (arrow->fate == TRACE_LOST);
    uint32_t *known = map_at(&survey->said, hash_mix(hash_mix(link, kind), what));
    if (known == NULL) /* without memory more is drawn */
        return false;
    bool said = *known != MAP_NONE;
    *known = 0;
    return said;
}

/* Each receiver was sent the same bytes before, or one of that kind since the sender's last turn that mattered, and
 * with the same fate. */
static bool repeats(struct survey *survey, const struct trace_deed *deed, uint32_t mattered)
{
    bool all = true;
    for (uint32_t t = 0; t < deed->target_count; t++) {
        const struct trace_arrow *arrow = &survey->trace->arrows[deed->arrow_first + t];
        bool same = was_said(survey, arrow, ~deed->key), alike = was_said(survey, arrow, mattered);
        all &= same || alike;
    }
    return all;
}

/* Takes repetitions for routine, to begin with. Returns the number of sendings. */
static uint32_t find_repetitions(struct survey *survey)
{
    const struct trace *trace = survey->trace;
    uint32_t sendings = 0;
    for (uint32_t i = 0; i < trace->item_count; i++) {
        const struct trace_item *item = &trace->items[i];
        if (item->kind != TRACE_STEP || item->line == TRACE_NONE)
            continue;
        if (survey->steps[i].matters)
            survey->members[item->line].mattered = i;
        for (uint32_t d = item->deed_first; d < item->deed_first + item->deed_count; d++) {
            const struct trace_deed *deed = &trace->deeds[d];
            if (deed->kind != EFFECT_SEND)
                continue;
            survey->routine[d] = repeats(survey, deed, survey->members[item->line].mattered);
            survey->kinds[deed->name + 1].sent++;
            survey->kinds[deed->name + 1].repeated += survey->routine[d];
            sendings++;
        }
    }
    return sendings;
}

static bool has_consequences(const struct survey *survey, const struct trace_deed *deed)
{
    for (uint32_t t = 0; t < deed->target_count; t++) {
        uint32_t item = survey->trace->arrows[deed->arrow_first + t].receive_item;
        const struct step *turn = item == TRACE_NONE ? NULL : &survey->steps[survey->steps[item].turn];
        if (turn != NULL && (turn->matters || turn->leads))
            return true;
    }
    return false;
}

/* From the end, so that what a sending leads to is known. */
static void judge(struct survey *survey, bool few)
{
    const struct trace *trace = survey->trace;
    for (uint32_t i = trace->item_count; i-- > 0;) {
        const struct trace_item *item = &trace->items[i];
        struct step *turn = &survey->steps[survey->steps[i].turn];
        for (uint32_t d = item->deed_first; d < item->deed_first + item->deed_count; d++) {
            const struct trace_deed *deed = &trace->deeds[d];
            if (deed->kind != EFFECT_SEND)
                continue;
            const struct kind *kind = &survey->kinds[deed->name + 1];
            bool usual = survey->routine[d] || 2 * kind->repeated >= kind->sent;
            survey->routine[d] = !few && usual && !turn->matters && !has_consequences(survey, deed);
            turn->leads |= !survey->routine[d];
        }
    }
}

/* From the end, so that answers to answers stay routine. */
static void keep_answers(struct survey *survey)
{
    const struct trace *trace = survey->trace;
    for (uint32_t a = trace->target_count; a-- > 0;) {
        const struct trace_arrow *arrow = &trace->arrows[a];
        uint32_t asked = trace->items[survey->steps[arrow->send_item].turn].arrow;
        if (asked != TRACE_NONE && trace->arrows[asked].from_line == arrow->to_line &&
            !survey->routine[trace->arrows[asked].deed])
            survey->routine[arrow->deed] = false;
    }
}

bool *diagram_routine(const struct trace *trace)
{
    struct heap *heap = trace->heap;
    struct survey survey = {.trace = trace,
                            .members = heap_alloc_zero(heap, (trace->line_count + 1) * sizeof *survey.members),
                            .steps = heap_alloc_zero(heap, (trace->item_count + 1) * sizeof *survey.steps),
                            .kinds = heap_alloc_zero(heap, (trace->strings.count + 1) * sizeof *survey.kinds)};
    map_init(&survey.said, heap);
    if (survey.members != NULL && survey.steps != NULL && survey.kinds != NULL)
        survey.routine = heap_alloc_zero(heap, (trace->deed_count + 1) * sizeof *survey.routine);
    if (survey.routine != NULL) {
        find_turns(&survey);
        judge(&survey, find_repetitions(&survey) <= SENDINGS_FEW);
        keep_answers(&survey);
    }
    map_free(&survey.said);
    heap_free(heap, survey.members);
    heap_free(heap, survey.steps);
    heap_free(heap, survey.kinds);
    return survey.routine;
}
