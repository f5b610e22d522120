/* The story of a run: where it begins and ends, what its script says of its picture, and which of its members' deeds
 * are news.
 *
 * A story begins with the script's first request or fault, since how a group starts is no part of any lesson. The
 * script may say otherwise, and may leave stretches out (docs/laboratory/scenarios.md, "The picture"). */
#include <string.h>

#include "base/hash.h"
#include "trace/diagram/diagram_internal.h"

bool diagram_is_direction(const struct trace *trace, const struct trace_item *item, const char *word, struct span *rest)
{
    struct span text = diagram_is_mark(item, WORLD_MARK_NOTE) ? trace_text(trace, item->text) : (struct span){0};
    if (!diagram_take(&text, TRACE_PICTURE) || (word != NULL && !diagram_take(&text, word)))
        return false;
    diagram_take(&text, " ");
    if (rest != NULL)
        *rest = text;
    return true;
}

/* ---- where it begins and ends ---- */

static bool is_missed(const struct trace *trace, const struct trace_item *item)
{
    struct span text = trace_text(trace, item->text);
    return diagram_is_mark(item, WORLD_MARK_NOTE) && diagram_take(&text, TRACE_MISSED);
}

static void read_directions(struct diagram *diagram)
{
    const struct trace *trace = diagram->trace;
    struct diagram_story *story = &diagram->story;
    for (uint32_t i = 0; i < trace->item_count; i++) {
        story->told |= diagram_is_direction(trace, &trace->items[i], "heading", &story->heading);
        diagram_is_direction(trace, &trace->items[i], "hide", &story->hide);
        diagram_is_direction(trace, &trace->items[i], "show", &story->show);
        diagram_is_direction(trace, &trace->items[i], "names", &story->names);
        diagram_is_direction(trace, &trace->items[i], "clocks", &story->clocks);
        diagram_is_direction(trace, &trace->items[i], "ticks", &story->ticks);
        diagram_is_direction(trace, &trace->items[i], "layers", &story->layers);
        diagram_is_direction(trace, &trace->items[i], "rename", &story->rename);
        story->failed |= is_missed(trace, &trace->items[i]);
    }
    story->told &= !diagram->options->window && diagram->options->rows == 0;
    story->failed &= story->told;
    struct span clocks = story->told ? story->clocks : (struct span){0};
    diagram->clocks.lamport = diagram->options->lamport || diagram_lists(clocks, span_string("lamport"));
    diagram->clocks.vector = diagram->options->vectors || diagram_lists(clocks, span_string("vector"));
    for (uint32_t i = 0; i < trace->line_count; i++)
        story->of_groups |= story->told && trace->lines[i].name != TRACE_NONE;
}

static bool is_deed_of_script(const struct trace *trace, const struct trace_item *item)
{
    struct span text = trace_text(trace, item->text);
    if (item->kind != TRACE_MARK || item->mark == WORLD_MARK_UP)
        return false;
    return item->mark != WORLD_MARK_NOTE || diagram_take(&text, TRACE_PRINTED);
}

/* A message is struck after it was sent, and what the script waited for is the reason for what it does then. So the
 * story takes in the whole of its first instant. */
static uint32_t find_beginning(const struct trace *trace)
{
    uint32_t first = TRACE_NONE;
    for (uint32_t i = 0; i < trace->item_count; i++) {
        if (diagram_is_direction(trace, &trace->items[i], "from", NULL))
            return i;
        if (diagram_is_direction(trace, &trace->items[i], "to", NULL))
            break;
        if (first == TRACE_NONE && is_deed_of_script(trace, &trace->items[i]))
            first = i;
    }
    if (first == TRACE_NONE || !diagram_is_mark(&trace->items[first], WORLD_MARK_LOST))
        return first == TRACE_NONE ? 0 : first;
    int64_t at_ns = trace->items[first].at_ns;
    while (first > 0 && at_ns - trace->items[first - 1].at_ns <= DIAGRAM_STORY_INSTANT_NS)
        first--;
    return first;
}

bool diagram_breaks_off(const struct diagram *diagram, uint32_t item)
{
    return diagram->story.told && item < diagram->story.open_end &&
           diagram_is_direction(diagram->trace, &diagram->trace->items[item], "to", nullptr);
}

static uint32_t find_open_end(const struct diagram *diagram)
{
    uint32_t end = diagram->trace->item_count;
    while (diagram->story.failed && end > 0 &&
           !diagram_is_direction(diagram->trace, &diagram->trace->items[end - 1], "from", nullptr))
        end--;
    return end;
}

static void find_inside(struct diagram *diagram)
{
    const struct trace *trace = diagram->trace;
    uint32_t beginning = diagram->story.told ? find_beginning(trace) : 0;
    diagram->story.open_end = find_open_end(diagram);
    bool inside = false;
    for (uint32_t i = 0; i < trace->item_count; i++) {
        const struct trace_item *item = &trace->items[i];
        if (i == beginning || diagram_is_direction(trace, item, "from", NULL))
            inside = true;
        else if (diagram_breaks_off(diagram, i))
            inside = false;
        diagram->story.inside[i] = inside || diagram_is_mark(item, WORLD_MARK_VIOLATION) || is_missed(trace, item);
    }
}

/* ---- what is news ---- */

struct member {
    uint32_t step, view, note; /* its last step, and the strings of its last view and note; each + 1 */
    bool from_itself;          /* the last thing that it was told is a message of its own */
    bool has_role;             /* its notes name one: "coordinator: INIT -> WAIT" */
};

static bool names_role(struct span note)
{
    return note.size > 0 && memchr(note.data, ':', note.size) != NULL && diagram_state_of(note).size > 0;
}

/* A coordinator that is a participant too is drawn as a coordinator. */
static bool note_is_stale(const struct diagram *diagram, struct member *member, const struct trace_deed *deed)
{
    struct span note = trace_text(diagram->trace, deed->name), rest = note;
    if (!diagram->story.told)
        return false;
    if (diagram->trace->line_count == 1 && diagram->story.picture == &raft_picture) /* a lone server elects itself */
        return true;
    struct span last = trace_text(diagram->trace, member->note - 1);
    bool has_aborted = names_role(last) && span_equal(diagram_state_of(last), span_string("ABORT"));
    bool again = (member->note == deed->name + 1 || has_aborted) && diagram_take(&rest, "blocked");
    member->note = deed->name + 1;
    member->has_role |= names_role(note);
    return again || (member->has_role && member->from_itself && !names_role(note));
}

static void find_stale(struct diagram *diagram, struct member *members, const struct map *carried)
{
    const struct trace *trace = diagram->trace;
    for (uint32_t i = 0; i < trace->item_count; i++) {
        const struct trace_item *item = &trace->items[i];
        diagram->story.before[i] = TRACE_NONE;
        if (item->kind != TRACE_STEP || item->line == TRACE_NONE)
            continue;
        struct member *member = &members[item->line];
        diagram->story.before[i] = member->step - 1;
        member->step = i + 1;
        if (item->event == EVENT_START)
            member->view = member->note = 0;
        if (item->event != EVENT_TURN && item->event != EVENT_STORED && item->event != EVENT_RESULT)
            member->from_itself = item->event == EVENT_MESSAGE && item->from == item->node;
        for (uint32_t d = item->deed_first; d < item->deed_first + item->deed_count; d++) {
            const struct trace_deed *deed = &trace->deeds[d];
            struct span text = trace_text(trace, deed->text);
            if (deed->kind == EFFECT_NOTE) {
                diagram->story.stale[d] = note_is_stale(diagram, member, deed) ||
                                          (diagram->story.of_groups && item->node < TRACE_GROUP_NODES);
            } else if (deed->kind == EFFECT_DELIVER) {
                diagram->story.stale[d] = map_get(carried, diagram_carried(trace, deed->text)) == MAP_NONE;
            } else if (deed->kind == EFFECT_VIEW) {
                diagram->story.stale[d] = diagram_field(text, span_string("members")).size == 0 ||
                                          member->view == deed->text + 1;
                member->view = deed->text + 1;
            }
        }
    }
}

static bool find_carried(const struct trace *trace, struct map *carried)
{
    for (uint32_t d = 0; d < trace->deed_count; d++) {
        uint64_t identity = trace->deeds[d].kind == EFFECT_SEND ? diagram_carried(trace, trace->deeds[d].text) : 0;
        uint32_t *known = identity != 0 ? map_at(carried, identity) : NULL;
        if (identity != 0 && known == NULL)
            return false;
        if (known != NULL)
            *known = 0;
    }
    return true;
}

static bool discards(const struct trace *trace, const struct trace_item *item)
{
    for (uint32_t d = item->deed_first; d < item->deed_first + item->deed_count; d++)
        if (trace->deeds[d].kind == EFFECT_NOTE &&
            span_equal(trace_text(trace, trace->deeds[d].name), span_string("discards")))
            return true;
    return false;
}

/* A message is held back from its first arrival at a member until it is delivered there, or for ever. `first` has, by
 * line and message, the item of that arrival, or of a delivery that came before any. */
static bool find_held(struct diagram *diagram, struct map *first)
{
    const struct trace *trace = diagram->trace;
    uint32_t *held_until = diagram->story.held_until;
    for (uint32_t i = 0; i < trace->item_count; i++) {
        const struct trace_item *item = &trace->items[i];
        bool arrives = item->kind == TRACE_STEP && item->event == EVENT_MESSAGE && item->from != item->node;
        uint64_t identity = arrives && !discards(trace, item) ? diagram_carried(trace, item->text) : 0;
        if (!map_reserve(first, first->count + item->deed_count + 1))
            return false;
        if (identity != 0 && map_get(first, hash_mix(identity, item->line)) == MAP_NONE) {
            *map_at(first, hash_mix(identity, item->line)) = i;
            held_until[i] = TRACE_NONE;
        }
        for (uint32_t d = item->deed_first; d < item->deed_first + item->deed_count; d++) {
            if (trace->deeds[d].kind != EFFECT_DELIVER || diagram->story.stale[d])
                continue;
            uint32_t *arrival = map_at(first, hash_mix(diagram_carried(trace, trace->deeds[d].text), item->line));
            if (*arrival == MAP_NONE)
                *arrival = i;
            else if (held_until[*arrival] == TRACE_NONE)
                held_until[*arrival] = trace->items[*arrival].at_ns < item->at_ns ? i : 0;
        }
    }
    return true;
}

static bool is_shown(const struct diagram *diagram, struct span name)
{
    const char *usual = diagram->story.picture->shown;
    return (diagram_lists(diagram->story.show, name) || (usual != NULL && diagram_lists(span_string(usual), name))) &&
           !diagram_hides(diagram, name);
}

/* A note is hidden by its first word, by the state that it leads to, or with the member that it names: "accuses P5". */
static bool shows_note(const struct diagram *diagram, const struct trace_deed *deed)
{
    struct span form = diagram_note_form(diagram, deed), rest = form, states = diagram_state_of(form), word;
    if (!diagram_next_word(&rest, ' ', &word) || diagram_hides(diagram, word) ||
        (diagram_next_word(&states, ',', &word) && diagram_hides(diagram, word)))
        return false;
    if (form.data[form.size - 1] != '@')
        return true;
    struct words whole = {.length = 0};
    words_add(&whole, span_of(form.data, form.size - 1));
    diagram_add_member(diagram, (uint32_t)diagram_number(trace_text(diagram->trace, deed->text)), &whole);
    return !diagram_hides(diagram, words_span(&whole));
}

bool diagram_shows_deed(const struct diagram *diagram, uint32_t d)
{
    const struct trace_deed *deed = &diagram->trace->deeds[d];
    if (diagram->story.stale[d])
        return false;
    switch (deed->kind) {
    case EFFECT_NOTE:
        return shows_note(diagram, deed);
    case EFFECT_DELIVER:
        return !diagram_hides(diagram, span_string("deliveries"));
    case EFFECT_VIEW:
    case EFFECT_ADOPT:
        return true;
    case EFFECT_CHECKPOINT:
        return !diagram->story.told || is_shown(diagram, span_string("checkpoints"));
    case EFFECT_REPLY:
    case EFFECT_SUSPECT:
        return !diagram->story.told;
    case EFFECT_SEND:
    case EFFECT_STORE:
    case EFFECT_ARM:
    case EFFECT_AGAIN:
        break;
    }
    return false;
}

bool diagram_add_changes(const struct diagram *diagram, uint32_t item, struct words *out)
{
    const struct trace *trace = diagram->trace;
    const struct trace_item *step = &trace->items[item];
    uint32_t before = diagram->story.before[item];
    if (!diagram->story.told || before == TRACE_NONE || trace->items[before].state == step->state ||
        step->event == EVENT_RESTORE)
        return false;
    bool changed = false;
    struct span state = trace_text(trace, step->state), was = trace_text(trace, trace->items[before].state);
    for (struct span word, name; diagram_next_word(&state, ' ', &word);) {
        struct span value = word;
        if (!diagram_next_word(&value, '=', &name) || !is_shown(diagram, name) ||
            span_equal(value, diagram_field(was, name)))
            continue;
        changed = true;
        if (out != NULL) {
            words_add_string(out, out->length > 0 ? " " : "");
            words_add(out, word);
        }
    }
    return changed;
}

bool diagram_has_news(const struct diagram *diagram, uint32_t item)
{
    const struct trace *trace = diagram->trace;
    const struct trace_item *step = &trace->items[item];
    for (uint32_t d = step->deed_first; d < step->deed_first + step->deed_count; d++)
        if (diagram_shows_deed(diagram, d))
            return true;
    return diagram_add_changes(diagram, item, NULL) ||
           (step->event == EVENT_START && !span_equal(trace_text(trace, step->name), span_string("first")));
}

/* ---- all of it ---- */

static bool find_news(struct diagram *diagram)
{
    struct heap *heap = diagram->trace->heap;
    struct member *members = heap_alloc_zero(heap, (diagram->trace->line_count + 1) * sizeof *members);
    struct map known;
    map_init(&known, heap);
    bool room = members != NULL && find_carried(diagram->trace, &known);
    if (room)
        find_stale(diagram, members, &known);
    map_clear(&known);
    if (room && diagram->story.picture->holds_back && !diagram_hides(diagram, span_string("deliveries")))
        room = find_held(diagram, &known);
    map_free(&known);
    heap_free(heap, members);
    return room;
}

void diagram_find_names(struct diagram *diagram)
{
    const struct trace *trace = diagram->trace;
    map_init(&diagram->story.numbers, trace->heap);
    diagram->story.picture = exhibit_picture_of(trace_text(trace, trace->protocol));
    read_directions(diagram);
}

bool diagram_find_story(struct diagram *diagram)
{
    const struct trace *trace = diagram->trace;
    struct diagram_story *story = &diagram->story;
    size_t items = (size_t)trace->item_count + 1, arrows = (size_t)trace->arrow_count + 1;
    diagram_find_names(diagram);
    story->inside = heap_alloc(trace->heap, items * sizeof *story->inside);
    story->before = heap_alloc(trace->heap, items * sizeof *story->before);
    story->held_until = heap_alloc_zero(trace->heap, items * sizeof *story->held_until);
    story->stale = heap_alloc_zero(trace->heap, (trace->deed_count + 1) * sizeof *story->stale);
    story->arrows = heap_alloc_zero(trace->heap, arrows * sizeof *story->arrows);
    story->like = heap_alloc_zero(trace->heap, arrows * sizeof *story->like);
    if (story->inside == NULL || story->before == NULL || story->held_until == NULL || story->stale == NULL ||
        story->arrows == NULL || story->like == NULL)
        return false;
    find_inside(diagram);
    return find_news(diagram) && (!story->told || diagram_choose_arrows(diagram));
}

void diagram_free_story(struct diagram *diagram)
{
    struct diagram_story *story = &diagram->story;
    struct heap *heap = diagram->trace->heap;
    heap_free(heap, story->inside);
    heap_free(heap, story->before);
    heap_free(heap, story->held_until);
    heap_free(heap, story->stale);
    heap_free(heap, story->arrows);
    heap_free(heap, story->like);
    if (story->numbers.heap != NULL)
        map_free(&story->numbers);
}
