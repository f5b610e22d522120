/* The list of exhibits (exhibit.h). */
#include "lab/exhibit/exhibit.h"

#include <string.h>

#include "lab/own/own.h"
#include "lessons/lesson_list.h"

#define EXHIBIT_DECLARE(name, picture) extern const struct exhibit name##_exhibit;
PROTOCOL_LIST(EXHIBIT_DECLARE)
LESSON_PROTOCOL_LIST(EXHIBIT_DECLARE)
PROTOCOL_LIST(PICTURE_DECLARE)
LESSON_PROTOCOL_LIST(PICTURE_DECLARE)

#define EXHIBIT_ADDRESS(name, picture) &name##_exhibit,
static const struct exhibit *const exhibits[] = {PROTOCOL_LIST(EXHIBIT_ADDRESS) LESSON_PROTOCOL_LIST(EXHIBIT_ADDRESS)
                                                     NULL};
static const struct protocol_picture pictures[] = {PROTOCOL_LIST(PICTURE_ROW) LESSON_PROTOCOL_LIST(PICTURE_ROW){0}};

const struct exhibit *const *exhibit_registry(void)
{
    return exhibits;
}

const struct exhibit *exhibit_find(const char *protocol)
{
    for (const struct exhibit *const *at = exhibits; *at != NULL; at++)
        if (strcmp((*at)->protocol->name, protocol) == 0)
            return *at;
    return own_exhibit(span_string(protocol));
}

const struct exhibit_picture *exhibit_picture_of(struct span protocol)
{
    const struct exhibit_picture *found = picture_find(pictures, protocol);
    const struct exhibit *own = found == NULL ? own_exhibit(protocol) : NULL;
    return own != NULL ? own->picture : found != NULL ? found : &plain_picture;
}

void exhibit_explore(const struct protocol *protocol, struct explore_config *out)
{
    const struct exhibit *exhibit = exhibit_find(protocol->name);
    *out = exhibit->usual;
    out->protocol = protocol;
    out->property = exhibit->property;
    out->copies = 1;
    out->reduction = true;
}

void exhibit_explore_settle(struct explore_config *config)
{
    if (config->requests == EXHIBIT_AS_MANY)
        config->requests = config->nodes;
    if (config->traitors == EXHIBIT_LAST_NODE)
        config->traitors = config->nodes > 0 ? UINT64_C(1) << (config->nodes - 1) : 0;
}
