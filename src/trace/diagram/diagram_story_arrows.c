/* Which messages of a story are drawn.
 *
 * Always drawn are those that the story is about: what the script strikes (of a rule that strikes without end, the
 * first), what it waits for, and the first that a cut swallows. Of the others these are left out: what a member says to
 * itself, the protocol's background, answers to what is left out, what a traitor sends a lie in place of, copies for
 * members that are down, and repetitions that lead to nothing new. */
#include <string.h>

#include "base/hash.h"
#include "base/time.h"
#include "trace/diagram/diagram_internal.h"

enum {
    LOOK_BACK_MAX = 4096, /* arrows */
    UNDER_WAY_MS = 25,    /* a message that was sent longer before the end, and not delayed, will never come */
};

/* ---- what the story is about ---- */

/* The latest arrow before `end` of that node, to that node and of that type, that the script has not struck yet. */
static uint32_t find_struck(const struct diagram *diagram, uint32_t end, uint32_t from, uint32_t to, struct span type,
                            bool lost)
{
    const struct trace *trace = diagram->trace;
    for (uint32_t a = end; a-- > 0 && end - a <= LOOK_BACK_MAX;) {
        const struct trace_arrow *arrow = &trace->arrows[a];
        if (trace->items[arrow->send_item].node == from && trace->lines[arrow->to_line].node == to &&
            (diagram->story.arrows[a] & ARROW_STRUCK) == 0 && (!lost || arrow->receive_item == TRACE_NONE) &&
            span_equal(trace_text(trace, trace->deeds[arrow->deed].name), type))
            return a;
    }
    return TRACE_NONE;
}

static uint32_t find_next(const struct trace *trace, uint32_t first, uint32_t from, uint32_t to)
{
    for (uint32_t a = first; a < trace->target_count; a++)
        if (trace->items[trace->arrows[a].send_item].node == from && trace->lines[trace->arrows[a].to_line].node == to)
            return a;
    return TRACE_NONE;
}

/* "lose DATA to 3 again". `sent` arrows were sent before the mark. */
static void take_strike(struct diagram *diagram, const struct trace_item *mark, uint32_t sent)
{
    struct span rest = trace_text(diagram->trace, mark->text), fate, type, to;
    if (!diagram_next_word(&rest, ' ', &fate) || !diagram_next_word(&rest, ' ', &type) || !diagram_take(&rest, "to ") ||
        !diagram_next_word(&rest, ' ', &to))
        return;
    bool lost = span_equal(fate, span_string("lose")) || span_equal(fate, span_string("corrupt"));
    uint32_t node = (uint32_t)diagram_number(to);
    uint32_t a = span_equal(type, span_string("next")) ? find_next(diagram->trace, sent, mark->node, node)
                                                       : find_struck(diagram, sent, mark->node, node, type, lost);
    if (a != TRACE_NONE)
        diagram->story.arrows[a] |= ARROW_STRUCK | (lost ? ARROW_LOST : 0) | (rest.size == 0 ? ARROW_WANTED : 0);
}

/* With `all`, the copies for other receivers too, as far as they arrive. */
static void want_with_sisters(struct diagram *diagram, uint32_t a, bool all)
{
    const struct trace_arrow *arrows = diagram->trace->arrows;
    const struct trace_deed *deed = &diagram->trace->deeds[arrows[a].deed];
    bool any = false;
    for (uint32_t o = deed->arrow_first; all && o < deed->arrow_first + deed->target_count; o++)
        if (arrows[o].receive_item != TRACE_NONE) {
            diagram->story.arrows[o] |= ARROW_WANTED;
            any = true;
        }
    diagram->story.arrows[a] |= any ? 0 : ARROW_WANTED;
}

/* Of "P2" or "2"; 0 for "any". */
static uint64_t node_called(struct span word)
{
    if (word.size > 1 && word.data[0] > '9')
        span_take(&word, 1);
    return diagram_number(word);
}

/* "2 receives NAK from 1": the last such message of that member. */
static void take_sight(struct diagram *diagram, uint32_t item, uint32_t sent)
{
    const struct trace *trace = diagram->trace;
    struct span rest = trace_text(trace, trace->items[item].text), who, verb, type;
    if (!diagram_take(&rest, TRACE_SEEN) || !diagram_next_word(&rest, ' ', &who) ||
        !diagram_next_word(&rest, ' ', &verb) || !diagram_next_word(&rest, ' ', &type))
        return;
    bool receives = span_equal(verb, span_string("receives"));
    if (!receives && !span_equal(verb, span_string("sends")))
        return;
    uint64_t node = node_called(who), other = diagram_take(&rest, receives ? "from " : "to ") ? node_called(rest) : 0;
    for (uint32_t a = sent; a-- > 0 && sent - a <= LOOK_BACK_MAX;) {
        const struct trace_arrow *arrow = &trace->arrows[a];
        uint32_t step = receives ? arrow->receive_item : arrow->send_item;
        if (step < item && trace->items[item].at_ns - trace->items[step].at_ns <= DIAGRAM_STORY_INSTANT_NS &&
            (node == 0 || trace->items[step].node == node) && arrow->from_line != arrow->to_line &&
            (other == 0 || trace->lines[receives ? arrow->from_line : arrow->to_line].node == other) &&
            span_equal(trace_text(trace, trace->deeds[arrow->deed].name), type)) {
            want_with_sisters(diagram, a, !receives && other == 0);
            return;
        }
    }
}

/* Whether such a span is open at the item; of that node, unless it is a cut. */
static bool is_within(const struct trace *trace, enum trace_span_kind kind, uint32_t node, uint32_t item)
{
    for (const struct trace_span *span = trace->spans; span < trace->spans + trace->span_count; span++)
        if (span->kind == kind && (kind == TRACE_CUT || span->node == node) && span->item_first < item &&
            item < span->item_last)
            return true;
    return false;
}

static bool is_for_the_dead(const struct trace *trace, const struct trace_arrow *arrow)
{
    return arrow->receive_item == TRACE_NONE &&
           is_within(trace, TRACE_DOWN, trace->lines[arrow->to_line].node, arrow->send_item);
}

/* Whether the list, which may be NULL, has the first word of the arrow's label. */
static bool is_listed(struct diagram *diagram, const char *list, uint32_t a)
{
    const struct trace_deed *deed = &diagram->trace->deeds[diagram->trace->arrows[a].deed];
    struct words label = {.length = 0};
    diagram_label(diagram, deed->name, deed->text, false, &label);
    struct span rest = words_span(&label), word;
    return list != NULL && diagram_next_word(&rest, ' ', &word) && diagram_lists(span_string(list), word);
}

/* The first message that the cut swallows; background only if it swallows nothing else. */
static void take_cut(struct diagram *diagram, uint32_t sent)
{
    const struct trace *trace = diagram->trace;
    const struct exhibit_picture *picture = diagram->story.picture;
    uint32_t chosen = TRACE_NONE;
    for (uint32_t a = sent; a < trace->target_count && is_within(trace, TRACE_CUT, 0, trace->arrows[a].send_item);
         a++) {
        if (trace->arrows[a].receive_item != TRACE_NONE || is_for_the_dead(trace, &trace->arrows[a]))
            continue;
        bool telling = !is_listed(diagram, picture->background, a) && !is_listed(diagram, picture->answers, a);
        chosen = telling || chosen == TRACE_NONE ? a : chosen;
        if (telling)
            break;
    }
    if (chosen != TRACE_NONE)
        diagram->story.arrows[chosen] |= ARROW_WANTED | ARROW_LOST;
}

/* What the member wanted to send in the turn in which it died, or behind a write that did not end. */
static void take_crash(struct diagram *diagram, uint32_t item, uint32_t sent)
{
    const struct trace *trace = diagram->trace;
    const struct trace_item *crash = &trace->items[item];
    uint64_t stored = UINT64_MAX;
    for (uint32_t i = item; i-- > 0 && stored == UINT64_MAX;) {
        const struct trace_item *step = &trace->items[i];
        if (step->kind == TRACE_STEP && step->node == crash->node &&
            (step->event == EVENT_STORED || step->event == EVENT_START))
            stored = diagram_number(diagram_field(trace_text(trace, step->text), span_string("position")));
    }
    for (uint32_t a = sent; a-- > 0 && sent - a <= LOOK_BACK_MAX;) {
        const struct trace_arrow *arrow = &trace->arrows[a];
        const struct trace_item *step = &trace->items[arrow->send_item];
        struct span after = diagram_field(trace_text(trace, trace->deeds[arrow->deed].text), span_string("after"));
        if (step->node == crash->node && arrow->receive_item == TRACE_NONE &&
            (diagram->story.arrows[a] & ARROW_STRUCK) == 0 &&
            (step->at_ns == crash->at_ns || diagram_number(after) > stored))
            diagram->story.arrows[a] |= ARROW_UNSENT;
    }
}

/* A bit for each node, modulo 64, whose answers the script falsifies. */
static uint64_t find_liars(const struct trace *trace)
{
    uint64_t liars = 0;
    for (const struct trace_item *item = trace->items; item < trace->items + trace->item_count; item++)
        if (diagram_is_mark(item, WORLD_MARK_FAULT) &&
            span_equal(trace_text(trace, item->text), span_string("answers")))
            liars |= UINT64_C(1) << item->node % 64;
    return liars;
}

/* What a reply to a gateway says, if a liar has sent it, or else if an honest member has. Empty: it is no such reply.
 */
static struct span said_by(const struct trace *trace, uint32_t a, uint64_t liars, bool liar)
{
    const struct trace_arrow *arrow = &trace->arrows[a];
    if ((liars >> trace->items[arrow->send_item].node % 64 & 1) != liar)
        return (struct span){};
    return diagram_field(trace_text(trace, trace->deeds[arrow->deed].text), span_string("says"));
}

/* The trace does not tell which of a liar's replies are false, so it is those that no honest member gives. */
static bool is_false_reply(const struct trace *trace, uint32_t a, uint64_t liars)
{
    struct span said = said_by(trace, a, liars, true);
    bool contradicted = false;
    for (uint32_t o = a > LOOK_BACK_MAX ? a - LOOK_BACK_MAX : 0;
         said.size > 0 && o < trace->arrow_count && o < a + LOOK_BACK_MAX; o++) {
        struct span honest = said_by(trace, o, liars, false);
        if (span_equal(honest, said))
            return false;
        contradicted |= honest.size > 0;
    }
    return contradicted;
}

static void find_lies(struct diagram *diagram)
{
    const struct trace *trace = diagram->trace;
    uint64_t liars = find_liars(trace);
    for (uint32_t a = 0; a < trace->arrow_count; a++) {
        uint32_t d = trace->arrows[a].deed;
        if (liars != 0 && is_false_reply(trace, a, liars))
            diagram->story.arrows[a] |= ARROW_LIE;
        if (d > 0 && trace->deeds[d - 1].kind == EFFECT_NOTE &&
            span_equal(trace_text(trace, trace->deeds[d - 1].name), span_string(ATTACK_NOTE)))
            diagram->story.arrows[a] |= ARROW_LIE;
    }
}

static void read_marks(struct diagram *diagram)
{
    const struct trace *trace = diagram->trace;
    for (uint32_t i = 0, sent = 0; i < trace->item_count; i++) {
        const struct trace_item *item = &trace->items[i];
        while (sent < trace->target_count && trace->arrows[sent].send_item < i)
            sent++;
        if (diagram_is_mark(item, WORLD_MARK_LOST))
            take_strike(diagram, item, sent);
        else if (diagram_is_mark(item, WORLD_MARK_NOTE))
            take_sight(diagram, i, sent);
        else if (diagram_is_mark(item, WORLD_MARK_CUT))
            take_cut(diagram, sent);
        else if (diagram_is_mark(item, WORLD_MARK_DOWN))
            take_crash(diagram, i, sent);
    }
}

/* ---- background ---- */

/* The step with which the turn of this one began: a reception, a timeout, a request or a start. */
static uint32_t turn_of(const struct diagram *diagram, uint32_t item)
{
    const struct trace_item *items = diagram->trace->items;
    for (uint32_t before;
         (items[item].event == EVENT_TURN || items[item].event == EVENT_STORED || items[item].event == EVENT_RESULT) &&
         (before = diagram->story.before[item]) != TRACE_NONE &&
         items[item].at_ns - items[before].at_ns <= DIAGRAM_STORY_INSTANT_NS;)
        item = before;
    return item;
}

/* A heartbeat from which a leader learns that it is deposed, for example. If the script shows "news", whatever makes
 * its receiver do something that is drawn. */
static bool changes_role(const struct diagram *diagram, const struct trace_arrow *arrow)
{
    const struct trace *trace = diagram->trace;
    if (arrow->receive_item != TRACE_NONE && diagram_lists(diagram->story.show, span_string("news")))
        return diagram_has_news(diagram, arrow->receive_item);
    if (arrow->receive_item == TRACE_NONE || trace->items[turn_of(diagram, arrow->send_item)].event == EVENT_MESSAGE)
        return false;
    const struct trace_item *item = &trace->items[arrow->receive_item];
    for (uint32_t d = item->deed_first; d < item->deed_first + item->deed_count; d++)
        if (trace->deeds[d].kind == EFFECT_NOTE && diagram_shows_deed(diagram, d) &&
            diagram_state_of(trace_text(trace, trace->deeds[d].name)).size > 0)
            return true;
    return false;
}

static bool others_get_it(const struct trace *trace, const struct trace_arrow *arrow)
{
    const struct trace_item *item = &trace->items[arrow->send_item];
    for (uint32_t d = item->deed_first; d < item->deed_first + item->deed_count; d++)
        for (uint32_t t = 0; trace->deeds[d].name == trace->deeds[arrow->deed].name && t < trace->deeds[d].target_count;
             t++) {
            const struct trace_arrow *other = &trace->arrows[trace->deeds[d].arrow_first + t];
            if (other->to_line != other->from_line && !is_for_the_dead(trace, other))
                return true;
        }
    return false;
}

/* A traitor's member is honest, and its attack sends something else in place of this. */
static bool is_replaced(const struct diagram *diagram, uint32_t a)
{
    const struct trace *trace = diagram->trace;
    const struct trace_arrow *arrow = &trace->arrows[a];
    if (arrow->receive_item != TRACE_NONE || (diagram->story.arrows[a] & ARROW_LIE) != 0)
        return false;
    for (uint32_t o = a + 1; o < trace->target_count; o++) {
        const struct trace_arrow *other = &trace->arrows[o];
        if (trace->items[other->send_item].at_ns - trace->items[arrow->send_item].at_ns > DIAGRAM_STORY_INSTANT_NS)
            break;
        if ((diagram->story.arrows[o] & ARROW_LIE) != 0 && other->from_line == arrow->from_line &&
            other->to_line == arrow->to_line && trace->deeds[other->deed].name == trace->deeds[arrow->deed].name)
            return true;
    }
    return false;
}

/* Whether a drawn message of its receiver has come in the instant in which it is sent. */
static bool answers_what_is_drawn(const struct diagram *diagram, const struct trace_arrow *arrow)
{
    const struct trace *trace = diagram->trace;
    int64_t sent_ns = trace->items[arrow->send_item].at_ns;
    for (uint32_t i = arrow->send_item; i != TRACE_NONE && sent_ns - trace->items[i].at_ns <= DIAGRAM_STORY_INSTANT_NS;
         i = diagram->story.before[i]) {
        uint32_t came = trace->items[i].arrow;
        if (came != TRACE_NONE && trace->arrows[came].from_line == arrow->to_line && diagram_shows_arrow(diagram, came))
            return true;
    }
    return false;
}

/* Whether its receiver delivers updates in the instant in which it comes. */
static bool commits(const struct trace *trace, const struct trace_arrow *arrow)
{
    for (uint32_t i = arrow->receive_item;
         i < trace->item_count && trace->items[i].at_ns == trace->items[arrow->receive_item].at_ns; i++) {
        const struct trace_item *item = &trace->items[i];
        for (uint32_t d = item->deed_first; item->line == arrow->to_line && d < item->deed_first + item->deed_count;
             d++)
            if (trace->deeds[d].kind == EFFECT_DELIVER &&
                span_equal(trace_text(trace, trace->deeds[d].name), span_string("update")))
                return true;
    }
    return false;
}

/* What is sent then may be what the script forbids. */
static bool is_last_instant(const struct trace *trace, uint32_t item)
{
    return trace->items[trace->item_count - 1].at_ns - trace->items[item].at_ns <= DIAGRAM_STORY_INSTANT_NS;
}

static bool is_worth_drawing(struct diagram *diagram, uint32_t a)
{
    const struct trace *trace = diagram->trace;
    const struct diagram_story *story = &diagram->story;
    const struct trace_arrow *arrow = &trace->arrows[a];
    const struct trace_deed *deed = &trace->deeds[arrow->deed];
    bool wanted = (story->arrows[a] & ARROW_WANTED) != 0, received = arrow->receive_item != TRACE_NONE;
    bool sent_inside = story->inside[arrow->send_item], ends_inside = !received || story->inside[arrow->receive_item];
    if (arrow->from_line == arrow->to_line ||
        !(wanted && received ? sent_inside || ends_inside : sent_inside && ends_inside))
        return false;
    struct words label = {.length = 0};
    diagram_label(diagram, deed->name, deed->text, false, &label);
    struct span rest = words_span(&label), word = rest, type = trace_text(trace, deed->name);
    diagram_next_word(&rest, ' ', &word);
    if (diagram_hides(diagram, word) || diagram_hides(diagram, type) || diagram_hides(diagram, words_span(&label)) ||
        diagram_hides_way(diagram, word, arrow) || diagram_hides_way(diagram, span_string("messages"), arrow) ||
        is_replaced(diagram, a))
        return false;
    bool asked_for = diagram_lists(story->show, word) || diagram_lists(story->show, type);
    bool of_members = trace->lines[arrow->from_line].name == TRACE_NONE &&
                      trace->lines[arrow->to_line].name == TRACE_NONE;
    if (story->of_groups && of_members && !asked_for)
        return false;
    if (wanted)
        return true;
    if (!asked_for && diagram_hides(diagram, span_string("messages")))
        return false;
    if (!asked_for && is_listed(diagram, story->picture->background, a))
        return changes_role(diagram, arrow);
    if (is_listed(diagram, story->picture->answers, a) && !answers_what_is_drawn(diagram, arrow) &&
        !commits(trace, arrow))
        return false;
    if (!received && (story->arrows[a] & (ARROW_LOST | ARROW_STRUCK | ARROW_UNSENT)) == 0)
        return story->failed && is_last_instant(trace, arrow->send_item); /* the run ended while it was under way */
    return !is_for_the_dead(trace, arrow) || !others_get_it(trace, arrow);
}

static void choose_arrow(struct diagram *diagram, uint32_t a)
{
    const struct trace *trace = diagram->trace;
    const struct trace_arrow *arrow = &trace->arrows[a];
    uint8_t *flags = &diagram->story.arrows[a];
    int64_t age_ns = trace->items[trace->item_count - 1].at_ns - trace->items[arrow->send_item].at_ns;
    if (arrow->receive_item == TRACE_NONE && (*flags & ARROW_STRUCK) == 0 &&
        (age_ns > UNDER_WAY_MS * NS_PER_MS || is_for_the_dead(trace, arrow)))
        *flags |= ARROW_LOST;
    if (is_worth_drawing(diagram, a))
        *flags |= ARROW_SHOWN;
}

/* ---- repetitions ---- */

/* A request or a fault makes it interesting again what members say. */
static bool changes_the_scene(const struct trace *trace, const struct trace_item *item)
{
    if (item->kind != TRACE_MARK || item->mark == WORLD_MARK_NOTE || item->mark == WORLD_MARK_LOST)
        return false;
    return item->mark != WORLD_MARK_CLIENT || diagram_client(trace, item).asks;
}

/* Flags each arrow whose like was drawn in the same scene, and puts that one into `like`. */
static bool find_repetitions(struct diagram *diagram, struct map *firsts)
{
    static const uint64_t key[2] = {1, 2};
    const struct trace *trace = diagram->trace;
    uint32_t scene = 0, item = 0;
    for (uint32_t a = 0; a < trace->target_count; a++) {
        const struct trace_arrow *arrow = &trace->arrows[a];
        const struct trace_deed *deed = &trace->deeds[arrow->deed];
        for (; item < arrow->send_item; item++)
            scene += changes_the_scene(trace, &trace->items[item]);
        if ((diagram->story.arrows[a] & ARROW_SHOWN) == 0)
            continue;
        struct words label = {.length = 0};
        diagram_label(diagram, deed->name, deed->text, false, &label);
        uint64_t what = hash_mix(hash_keyed(key, label.text, label.length), diagram_carried(trace, deed->text));
        uint64_t how = hash_mix(
            (uint64_t)arrow->from_line << 32 | arrow->to_line,
            (uint64_t)scene << 8 |
                (uint64_t)(arrow->receive_item == TRACE_NONE ? ARROW_LOST : diagram->story.arrows[a] & ARROW_STRUCK));
        uint32_t *first = map_at(firsts, hash_mix(what, how));
        if (first == NULL)
            return false;
        if (*first == MAP_NONE) {
            *first = a;
        } else if ((diagram->story.arrows[a] & ARROW_WANTED) == 0) {
            diagram->story.arrows[a] |= ARROW_REPEATS;
            diagram->story.like[a] = *first;
        }
    }
    return true;
}

static bool is_fresh(const struct diagram *diagram, uint32_t arrow)
{
    return arrow != TRACE_NONE && (diagram->story.arrows[arrow] & (ARROW_SHOWN | ARROW_REPEATS)) == ARROW_SHOWN;
}

/* A repetition stays if it leads to something new, or comes of something new. `matters` is by turn. */
static void keep_what_matters(struct diagram *diagram, bool *matters)
{
    const struct trace *trace = diagram->trace;
    uint8_t *flags = diagram->story.arrows;
    for (uint32_t i = 0; i < trace->item_count; i++)
        if (trace->items[i].kind == TRACE_STEP && diagram->story.inside[i] && diagram_has_news(diagram, i))
            matters[turn_of(diagram, i)] = true;
    for (uint32_t a = trace->target_count; a-- > 0;) {
        const struct trace_arrow *arrow = &trace->arrows[a];
        if ((flags[a] & ARROW_SHOWN) == 0)
            continue;
        uint32_t turn = turn_of(diagram, arrow->send_item);
        if (arrow->receive_item != TRACE_NONE && matters[arrow->receive_item])
            flags[a] &= (uint8_t)~ARROW_REPEATS;
        matters[turn] |= is_fresh(diagram, a);
    }
    for (uint32_t a = 0; a < trace->target_count; a++) {
        uint32_t turn = (flags[a] & ARROW_REPEATS) != 0 ? turn_of(diagram, trace->arrows[a].send_item) : TRACE_NONE;
        if (turn == TRACE_NONE)
            continue;
        uint32_t first = diagram->story.like[a];
        if (matters[turn]) {
            flags[a] &= (uint8_t)~ARROW_REPEATS;
        } else {
            flags[a] &= (uint8_t)~ARROW_SHOWN;
            flags[first] |= ARROW_OFTEN;
        }
    }
}

bool diagram_choose_arrows(struct diagram *diagram)
{
    const struct trace *trace = diagram->trace;
    find_lies(diagram);
    read_marks(diagram);
    for (uint32_t a = 0; a < trace->arrow_count; a++)
        choose_arrow(diagram, a);
    if (diagram->story.picture->periodic)
        return true;
    struct map firsts;
    map_init(&firsts, trace->heap);
    bool *matters = heap_alloc_zero(trace->heap, (trace->item_count + 1) * sizeof *matters);
    bool room = matters != NULL && find_repetitions(diagram, &firsts);
    if (room)
        keep_what_matters(diagram, matters);
    heap_free(trace->heap, matters);
    map_free(&firsts);
    return room;
}
