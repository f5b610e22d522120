/* Telling several watches (watch_list.h). */
#include "lab/judge/watch_list.h"

#include "base/panic.h"

static const struct world_watch *first(const struct watch_list *list)
{
    return list->watches;
}

static const struct world_watch *end(const struct watch_list *list)
{
    return list->watches + list->count;
}

static void started(void *context, uint32_t place, const struct group_spec *spec, void *member, void *service)
{
    for (const struct world_watch *watch = first(context), *last = end(context); watch < last; watch++)
        if (watch->started != NULL)
            watch->started(watch->context, place, spec, member, service);
}

static void stopped(void *context, uint32_t place)
{
    for (const struct world_watch *watch = first(context), *last = end(context); watch < last; watch++)
        if (watch->stopped != NULL)
            watch->stopped(watch->context, place);
}

static void effect(void *context, uint32_t place, const struct effect *written)
{
    for (const struct world_watch *watch = first(context), *last = end(context); watch < last; watch++)
        if (watch->effect != NULL)
            watch->effect(watch->context, place, written);
}

static const char *stepped(void *context, uint32_t place, const struct event *event)
{
    const struct watch_list *list = context;
    for (const struct world_watch *const *at = list->of_steps; *at != NULL; at++) {
        const char *broken = (*at)->stepped((*at)->context, place, event);
        if (broken != NULL)
            return broken;
    }
    return NULL;
}

static void sent(void *context, uint32_t place, uint32_t to, struct span message)
{
    const struct watch_list *list = context;
    for (const struct world_watch *const *at = list->of_messages; *at != NULL; at++)
        (*at)->sent((*at)->context, place, to, message);
}

static const char *applied(void *context, uint32_t place, const struct delivery *delivery)
{
    const char *broken = NULL;
    for (const struct world_watch *watch = first(context), *last = end(context); watch < last; watch++) {
        const char *said = watch->applied != NULL ? watch->applied(watch->context, place, delivery) : NULL;
        broken = broken != NULL ? broken : said;
    }
    return broken;
}

static void turned(void *context, uint32_t place)
{
    for (const struct world_watch *watch = first(context), *last = end(context); watch < last; watch++)
        if (watch->turned != NULL)
            watch->turned(watch->context, place);
}

void watch_list_add(struct watch_list *list, struct world_watch watch)
{
    invariant(list->count < WATCH_LIST_MAX, "a run has room for all who watch it");
    list->watches[list->count++] = watch;
}

struct world_watch watch_list_all(struct watch_list *list)
{
    struct world_watch all = {.context = list,
                              .started = started,
                              .stopped = stopped,
                              .stepped = stepped,
                              .applied = applied,
                              .turned = turned};
    const struct world_watch **of_steps = list->of_steps, **of_messages = list->of_messages;
    /* Of these there are many, and often nobody listens. */
    for (const struct world_watch *watch = first(list); watch < end(list); watch++) {
        all.effect = watch->effect != NULL ? effect : all.effect;
        all.sent = watch->sent != NULL ? sent : all.sent;
        if (watch->stepped != NULL)
            *of_steps++ = watch;
        if (watch->sent != NULL)
            *of_messages++ = watch;
    }
    *of_steps = *of_messages = NULL;
    return all;
}
