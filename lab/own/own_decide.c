/* What a node of a protocol of one's own has decided. A decision counts once the disk has all that the node has stored
 * before it. own_exhibit.c compares those that count. */
#include "base/array.h"
#include "lab/own/own_internal.h"
#include "lab/own/own_value.h"

enum { SHOWN_SIZE = 72 };

static_assert(1 + EXPLORE_GHOST_MAX <= EXPLORE_FACTS_MAX, "the explorer keeps all facts of a member");

void own_decision_print(uint64_t value, struct text *out)
{
    if (value >= OWN_SHELVED)
        own_value_print(own_shelved((uint32_t)value), SHOWN_SIZE, false, out);
    else
        text_add_i64(out, (int)value);
}

static void note(const struct own_decision *decision, struct effects *out)
{
    char words[OWN_NOTE_SIZE];
    struct text text = text_begin(words, sizeof words);
    text_add(&text, "decides ");
    own_decision_print(decision->value, &text);
    if (decision->about != 0) {
        text_add(&text, " about ");
        text_add_i64(&text, decision->about);
    }
    own_note(out, words);
}

void own_decisions_count(struct own_member *self, struct effects *out)
{
    struct own_decisions *all = self->decisions;
    for (; all->counted < all->count && all->list[all->counted].after <= self->stored; all->counted++)
        if (all->counted - all->before < OWN_DECISIONS_NOTED)
            note(&all->list[all->counted], out);
}

void own_decisions_sum_up(const struct own_member *self, struct effects *out)
{
    char words[OWN_NOTE_SIZE];
    uint32_t count = self->decisions->counted - self->decisions->before;
    if (count <= OWN_DECISIONS_NOTED)
        return;
    snprintf(words, sizeof words, "decides %u more", count - OWN_DECISIONS_NOTED);
    own_note(out, words);
}

static void decide(struct own_member *self, int about, uint64_t value)
{
    struct own_decisions *all = self->decisions;
    uint32_t known = map_get(&all->places, (uint32_t)about);
    if (known != MAP_NONE && all->list[known].value == value)
        return;
    if (self->node->explored && all->count == EXPLORE_GHOST_MAX)
        own_misuse("has decided more than %d things, which is all that the explorer keeps", EXPLORE_GHOST_MAX);
    own_need_room(array_reserve(all->places.heap, &all->list, &all->capacity, all->count + 1));
    uint32_t *place = map_at(&all->places, (uint32_t)about);
    own_need_room(place != nullptr);
    *place = all->count;
    all->list[all->count++] = (struct own_decision){about, value, own_after(self)};
    own_decisions_count(self, own_calling()->out);
}

void lockstep_decide(int about, int value)
{
    decide(own_acting("lockstep_decide"), about, (uint32_t)value);
}

void own_decide_packed(int about, struct span value)
{
    struct own_member *self = own_acting("lockstep_decide");
    uint32_t id = own_shelve(value);
    own_need_room(id != OWN_NOTHING);
    decide(self, about, OWN_SHELVED | id);
}

void lockstep_decide_text(int about, const char *format, ...)
{
    struct own_member *self = own_acting("lockstep_decide_text");
    struct buffer *packed = &self->node->packed;
    va_list arguments;
    va_start(arguments, format);
    struct span text = own_format(self, format, arguments);
    va_end(arguments);
    buffer_clear(packed);
    own_put_number(packed, OWN_TAG_STRING);
    own_put_bytes(packed, text);
    own_decide_packed(about, buffer_span(packed));
}
