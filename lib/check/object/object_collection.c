/* Lists, sets, sorted sets and streams as sequential specifications (OBJECT_COLLECTIONS in object.h).
 *
 * A state is interned words: the id that the last answered xadd got, how many entries the group has read, then the
 * elements, as values of the record, in their order. That of a set is the order of those values' ids. */
#include <string.h>

#include "base/number.h"
#include "lib/check/object/object_internal.h"

enum kind { LIST, SET, SORTED_SET, STREAM };
/* From COUNT on they only read. */
enum deed { PUSH_FIRST, PUSH_LAST, POP_FIRST, POP_LAST, ADD, REMOVE, APPEND, DELIVER, COUNT, SHOW, HAS, SCORE };

static const struct function {
    const char *name;
    enum kind kind;
    enum deed deed;
} functions[] = {
    {"lpush", LIST, PUSH_FIRST},
    {"rpush", LIST, PUSH_LAST},
    {"lpop", LIST, POP_FIRST},
    {"rpop", LIST, POP_LAST},
    {"blpop", LIST, POP_FIRST},
    {"brpop", LIST, POP_LAST},
    {"llen", LIST, COUNT},
    {"lrange", LIST, SHOW},
    {"sadd", SET, ADD},
    {"srem", SET, REMOVE},
    {"sismember", SET, HAS},
    {"scard", SET, COUNT},
    {"smembers", SET, SHOW},
    {"zadd", SORTED_SET, ADD},
    {"zrem", SORTED_SET, REMOVE},
    {"zscore", SORTED_SET, SCORE},
    {"zpopmin", SORTED_SET, POP_FIRST},
    {"zpopmax", SORTED_SET, POP_LAST},
    {"bzpopmin", SORTED_SET, POP_FIRST},
    {"bzpopmax", SORTED_SET, POP_LAST},
    {"zcard", SORTED_SET, COUNT},
    {"zrange", SORTED_SET, SHOW},
    {"xadd", STREAM, APPEND},
    {"xreadgroup", STREAM, DELIVER},
    {"xlen", STREAM, COUNT},
    {"xrange", STREAM, SHOW},
};
enum { FUNCTION_COUNT = sizeof functions / sizeof functions[0] };

static bool is_kind(const struct record *record, uint32_t value, enum value_kind kind)
{
    return value != VALUE_NONE && record_kind(record, value) == kind;
}

static bool read_id(const struct record *record, uint32_t value, int64_t id[2])
{
    struct span text = is_kind(record, value, VALUE_TEXT) ? record_text_of(record, value) : (struct span){0};
    size_t dash = 0;
    while (dash < text.size && text.data[dash] != '-')
        dash++;
    return dash < text.size && number_parse_i64(span_of(text.data, dash), &id[0]) &&
           number_parse_i64(span_of(text.data + dash + 1, text.size - dash - 1), &id[1]) && id[1] >= 0;
}

/* ---- reading ---- */

static bool is_scored(const struct record *record, uint32_t value)
{
    if (!is_kind(record, value, VALUE_LIST) || record_size_of(record, value) != 2)
        return false;
    const uint32_t *pair = record_elements_of(record, value);
    return is_kind(record, pair[0], VALUE_TEXT) &&
           (is_kind(record, pair[1], VALUE_INTEGER) || is_kind(record, pair[1], VALUE_REAL));
}

static bool takes(enum deed deed)
{
    return deed == POP_FIRST || deed == POP_LAST || deed == DELIVER;
}

static const char *read_answer(const struct record *record, enum deed deed, struct object_operation *to)
{
    int64_t id[2];
    if (takes(deed) || deed == SCORE)
        return NULL;
    if (deed == SHOW)
        return is_kind(record, to->answer, VALUE_LIST) ? NULL : "answers the list of all elements";
    if (deed == APPEND)
        return read_id(record, to->answer, id) ? NULL : "answers an id such as \"17-0\"";
    if (!is_kind(record, to->answer, VALUE_INTEGER))
        return "answers an integer";
    to->number = record_integer_of(record, to->answer);
    return NULL;
}

const char *collection_read(const struct record *record, const struct record_operation *from,
                            const struct object_operation *before, struct object_operation *to)
{
    while (!span_equal(record_text_of(record, from->function), span_string(functions[to->function].name)))
        if (++to->function == FUNCTION_COUNT)
            return "is none of its functions, which are named as in Redis: lpush, sadd, zadd, xadd and so on";
    const struct function *function = &functions[to->function];
    if (before != NULL && functions[before->function].kind != function->kind)
        return "is for another type than what was asked of this key before";
    if (!takes(function->deed) && function->deed != COUNT && function->deed != SHOW) {
        to->argument = record_beyond_initial(record, from->called);
        if (function->kind == SORTED_SET && function->deed == ADD && !is_scored(record, to->argument))
            return "takes [member, score], a string and a number";
        if (to->argument == VALUE_NONE)
            return "takes a value that is not null";
    }
    to->answered = from->outcome == RECORD_OK;
    to->answer = to->answered ? record_beyond_initial(record, from->answered) : VALUE_NONE;
    return to->answered ? read_answer(record, function->deed, to) : NULL;
}

static void mark_shown(const struct object_part *part, uint32_t mark)
{
    const struct record *record = part->objects->record;
    for (uint32_t at = 0; at < part->count; at++) {
        uint32_t answer = part->operations[at].answer;
        if (answer != VALUE_NONE)
            part->objects->scratch[answer] = mark;
        for (uint32_t i = is_kind(record, answer, VALUE_LIST) ? record_size_of(record, answer) : 0; i > 0; i--)
            part->objects->scratch[record_elements_of(record, answer)[i - 1]] = mark;
    }
}

void collection_merge_unseen(const struct object_part *part, struct history *history)
{
    uint32_t unseen = record_value_count(part->objects->record);
    mark_shown(part, 1);
    for (uint32_t at = 0; at < part->count; at++) {
        struct history_operation *operation = &history->operations[at];
        enum deed deed = functions[operation->function].deed;
        if ((deed == PUSH_FIRST || deed == PUSH_LAST || deed == APPEND) &&
            part->objects->scratch[operation->argument] == 0)
            operation->argument = unseen;
    }
    mark_shown(part, 0);
}

/* ---- steps ---- */

struct collection {
    uint32_t last_id, delivered;
    uint32_t elements[];
};

struct step {
    const struct record *record;
    const struct history_operation *operation;
    enum kind kind;
    struct collection *state; /* with room for one element more */
    uint32_t count;
};

static bool is_unanswered(const struct history_operation *operation)
{
    return operation->answer_kind == HISTORY_DONE;
}

static bool says_number(const struct step *step, int64_t number)
{
    return is_unanswered(step->operation) || step->operation->integer == number;
}

static bool says_value(const struct step *step, uint32_t value)
{
    return is_unanswered(step->operation) || step->operation->answer == value;
}

static void put_at(struct step *step, uint32_t place)
{
    uint32_t *at = step->state->elements + place;
    memmove(at + 1, at, (step->count++ - place) * sizeof *at);
    *at = step->operation->argument;
}

/* VALUE_NONE where there is none. */
static uint32_t take_at(struct step *step, uint32_t place)
{
    if (place >= step->count)
        return VALUE_NONE;
    uint32_t *at = step->state->elements + place, element = *at;
    memmove(at, at + 1, (--step->count - place) * sizeof *at);
    return element;
}

static uint32_t member_of(const struct step *step, uint32_t element)
{
    return step->kind == SORTED_SET ? record_elements_of(step->record, element)[0] : element;
}

static uint32_t score_of(const struct step *step, uint32_t element)
{
    return element == VALUE_NONE ? VALUE_NONE : record_elements_of(step->record, element)[1];
}

static uint32_t take_member(struct step *step, uint32_t member)
{
    uint32_t place = 0;
    while (place < step->count && member_of(step, step->state->elements[place]) != member)
        place++;
    return take_at(step, place);
}

static bool comes_before(const struct step *step, uint32_t one, uint32_t other)
{
    if (step->kind == SET)
        return one < other;
    const struct record *record = step->record;
    double first = record_real_of(record, score_of(step, one)), second = record_real_of(record, score_of(step, other));
    if (first != second)
        return first < second;
    return span_compare(record_text_of(record, member_of(step, one)), record_text_of(record, member_of(step, other))) <
           0;
}

static bool add(struct step *step)
{
    uint32_t element = step->operation->argument, place = 0;
    bool is_new = take_member(step, member_of(step, element)) == VALUE_NONE;
    while (place < step->count && comes_before(step, step->state->elements[place], element))
        place++;
    put_at(step, place);
    return says_number(step, is_new);
}

static bool append(struct step *step)
{
    int64_t last[2] = {0}, id[2] = {0};
    put_at(step, step->count);
    if (!read_id(step->record, step->operation->answer, id))
        return true;
    (void)read_id(step->record, step->state->last_id, last);
    step->state->last_id = step->operation->answer;
    return id[0] != last[0] ? id[0] > last[0] : id[1] > last[1];
}

static bool shows_all(struct step *step)
{
    const uint32_t *shown = record_elements_of(step->record, step->operation->answer);
    uint32_t count = record_size_of(step->record, step->operation->answer);
    bool same = count == step->count;
    for (uint32_t at = 0; at < count && same; at++)
        same = shown[at] == (step->kind == SET ? take_member(step, shown[at]) : step->state->elements[at]);
    return same;
}

/* Whether the answer fits. What only reads may spoil the state, which is then not kept. */
static bool execute(struct step *step, enum deed deed)
{
    struct collection *state = step->state;
    switch (deed) {
    case PUSH_FIRST:
    case PUSH_LAST:
        put_at(step, deed == PUSH_FIRST ? 0 : step->count);
        return says_number(step, step->count);
    case POP_FIRST:
    case POP_LAST:
        return says_value(step, take_at(step, deed == POP_FIRST ? 0 : step->count - 1));
    case ADD:
        return add(step);
    case REMOVE:
    case HAS:
        return says_number(step, take_member(step, step->operation->argument) != VALUE_NONE);
    case SCORE:
        return says_value(step, score_of(step, take_member(step, step->operation->argument)));
    case APPEND:
        return append(step);
    case DELIVER:
        return says_value(step, state->delivered < step->count ? state->elements[state->delivered++] : VALUE_NONE);
    case SHOW:
        return is_unanswered(step->operation) || shows_all(step);
    case COUNT:
        break;
    }
    return says_number(step, step->count);
}

bool collection_apply(struct history *history, const struct history_operation *operation, uint32_t state,
                      uint32_t *next)
{
    static const struct collection empty = {.last_id = VALUE_NONE};
    const struct function *function = &functions[operation->function];
    struct span bytes = state == KV_NOTHING ? span_of(&empty, sizeof empty) : intern_span(&history->values, state);
    struct step step = {.record = history->record,
                        .operation = operation,
                        .kind = function->kind,
                        .state = heap_alloc(history->heap, bytes.size + sizeof(uint32_t)),
                        .count = (uint32_t)((bytes.size - sizeof empty) / sizeof(uint32_t))};
    if (step.state == NULL) {
        history->incomplete = true;
        return false;
    }
    memcpy(step.state, bytes.data, bytes.size);
    bool fits = execute(&step, function->deed);
    bytes = span_of(step.state, sizeof empty + step.count * sizeof(uint32_t));
    *next = !fits || function->deed >= COUNT ? state
            : step.count == 0                ? KV_NOTHING
                                             : intern_id(&history->values, bytes);
    heap_free(history->heap, step.state);
    history->incomplete = history->incomplete || *next == INTERN_NONE;
    return fits && *next != INTERN_NONE;
}

bool collection_passive(const struct history_operation *operation)
{
    const struct function *function = &functions[operation->function];
    bool counts_changes = function->deed == REMOVE || function->kind == SET;
    return function->deed >= COUNT || operation->answer_kind == HISTORY_NIL ||
           (counts_changes && !is_unanswered(operation) && operation->integer == 0);
}
