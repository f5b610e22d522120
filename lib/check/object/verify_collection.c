/* A second opinion on collections, which shares nothing with object_collection.c. */
#include "lib/check/object/verify_collection.h"

#include <stdio.h>

static bool ends_with(const char *name, const char *end)
{
    return strlen(name) >= strlen(end) && strcmp(name + strlen(name) - strlen(end), end) == 0;
}

static void swap_down(struct plain_collection *plain, uint32_t at)
{
    uint32_t upper = plain->elements[at];
    plain->elements[at] = plain->elements[at - 1];
    plain->elements[at - 1] = upper;
}

static uint32_t cut(struct plain_collection *plain, uint32_t at)
{
    if (at >= plain->count)
        return VALUE_NONE;
    while (++at < plain->count)
        swap_down(plain, at);
    return plain->elements[--plain->count];
}

static const uint32_t *pair_at(const struct plain_collection *plain, uint32_t at)
{
    return record_elements_of(plain->record, plain->elements[at]);
}

static uint32_t place_of(const struct plain_collection *plain, uint32_t member, bool paired)
{
    uint32_t at = 0;
    while (at < plain->count && (paired ? pair_at(plain, at)[0] : plain->elements[at]) != member)
        at++;
    return at;
}

static void sort_last_in(struct plain_collection *plain)
{
    const struct record *record = plain->record;
    for (uint32_t at = plain->count - 1; at > 0; at--) {
        const uint32_t *lower = pair_at(plain, at - 1), *upper = pair_at(plain, at);
        double low = record_real_of(record, lower[1]), up = record_real_of(record, upper[1]);
        if (low > up ||
            (low == up && span_compare(record_text_of(record, lower[0]), record_text_of(record, upper[0])) > 0))
            swap_down(plain, at);
    }
}

static bool id_rises(struct plain_collection *plain, struct span text)
{
    uint64_t id[2] = {0};
    for (size_t at = 0, half = 0; at < text.size; at++) {
        if (text.data[at] == '-')
            half = 1;
        else
            id[half] = id[half] * 10 + (uint64_t)(text.data[at] - '0');
    }
    bool rises = id[0] > plain->last_id[0] || (id[0] == plain->last_id[0] && id[1] > plain->last_id[1]);
    memcpy(plain->last_id, id, sizeof id);
    return rises;
}

static bool is_all(const struct plain_collection *plain, uint32_t list, bool in_order)
{
    const uint32_t *shown = record_elements_of(plain->record, list);
    if (record_size_of(plain->record, list) != plain->count)
        return false;
    for (uint32_t at = 0; at < plain->count; at++) {
        bool found = shown[at] == plain->elements[at];
        for (uint32_t other = 0; other < plain->count && !in_order && !found; other++)
            found = shown[other] == plain->elements[at];
        if (!found)
            return false;
    }
    return true;
}

/* The functions that answer a value or null. */
static uint32_t do_for_value(struct plain_collection *plain, const char *name, uint32_t called)
{
    if (strcmp(name, "xreadgroup") == 0)
        return plain->delivered == plain->count ? VALUE_NONE : plain->elements[plain->delivered++];
    if (strcmp(name, "zscore") != 0)
        return cut(plain, ends_with(name, "lpop") || ends_with(name, "min") ? 0 : plain->count - 1);
    uint32_t at = place_of(plain, called, true);
    return at == plain->count ? VALUE_NONE : pair_at(plain, at)[1];
}

static int64_t do_for_integer(struct plain_collection *plain, const char *name, uint32_t called)
{
    bool paired = name[0] == 'z';
    uint32_t before = plain->count;
    if (strcmp(name, "sismember") == 0)
        return place_of(plain, called, false) < before;
    if (ends_with(name, "rem"))
        return cut(plain, place_of(plain, called, paired)) != VALUE_NONE;
    if (ends_with(name, "add")) {
        (void)cut(plain, place_of(plain, paired ? record_elements_of(plain->record, called)[0] : called, paired));
        plain->elements[plain->count++] = called;
        if (paired)
            sort_last_in(plain);
        return plain->count - before;
    }
    if (ends_with(name, "push"))
        plain->elements[plain->count++] = called;
    for (uint32_t at = strcmp(name, "lpush") == 0 ? before : 0; at > 0; at--)
        swap_down(plain, at);
    return plain->count;
}

bool verify_collection_step(struct plain_collection *plain, const struct record_operation *operation)
{
    const struct record *record = plain->record;
    struct span function = record_text_of(record, operation->function);
    bool open = operation->outcome != RECORD_OK;
    char name[16];
    snprintf(name, sizeof name, "%.*s", (int)function.size, (const char *)function.data);
    if (ends_with(name, "range") || strcmp(name, "smembers") == 0)
        return open || is_all(plain, operation->answered, name[0] != 's');
    if (strcmp(name, "xadd") == 0) {
        plain->elements[plain->count++] = operation->called;
        return open || id_rises(plain, record_text_of(record, operation->answered));
    }
    if (strstr(name, "pop") != NULL || strcmp(name, "zscore") == 0 || strcmp(name, "xreadgroup") == 0)
        return do_for_value(plain, name, operation->called) == record_beyond_initial(record, operation->answered) ||
               open;
    int64_t integer = do_for_integer(plain, name, operation->called);
    return open || integer == record_integer_of(record, operation->answered);
}
