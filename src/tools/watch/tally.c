/* Groups with the same problem (tally.h). */
#include "tools/watch/tally.h"

#include <string.h>

enum { NAMED_MAX = 3 };

void tally_add(json_t *tally, const char *sentence, const json_t *group)
{
    if (json_object_get(tally, sentence) == NULL)
        json_object_set_new_nocheck(tally, sentence, json_array());
    json_array_append(json_object_get(tally, sentence), (json_t *)group);
}

static const char *word_before(size_t place, size_t count)
{
    return place == 0 ? " " : place + 1 == count ? " and " : ", ";
}

struct phrase tally_groups(const json_t *groups)
{
    struct phrase phrase = {""};
    size_t count = json_array_size(groups);
    phrase_add(&phrase, "group%s", count == 1 ? "" : "s");
    for (size_t i = 0; i < count && i < NAMED_MAX; i++) {
        const char *raw = figure_text(json_array_get(groups, i), .name);
        json_t *name = printable_text(raw);
        phrase_add(&phrase, "%s%s", word_before(i, count), json_string_value(name));
        json_decref(name);
    }
    if (count > NAMED_MAX)
        phrase_add(&phrase, " and %zu more", count - NAMED_MAX);
    return phrase;
}

struct phrase tally_nodes(const json_t *ids)
{
    struct phrase phrase = {""};
    phrase_add(&phrase, "node%s", json_array_size(ids) == 1 ? "" : "s");
    FOR_EACH (id, ids)
        phrase_add(&phrase, "%s%.0f", word_before(id_place, json_array_size(ids)), json_number_value(id));
    return phrase;
}

struct phrase tally_ids(const json_t *ids, const char *separator)
{
    struct phrase phrase = {""};
    FOR_EACH (id, ids)
        phrase_add(&phrase, "%s%.0f", id_place > 0 ? separator : "", json_number_value(id));
    return phrase;
}
