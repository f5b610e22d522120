/* Reading a system of components, and solving it (plan_depends.h). Shares of time are those of being down, which keep
 * their digits when they are small. */
#include "lab/plan/plan_depends.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lab/plan/plan_duration.h"

#define REFUSE(...) (snprintf(why, why_size, __VA_ARGS__), false)
#define BLANKS " \t\r\n,"

static uint64_t bit(uint32_t place)
{
    return UINT64_C(1) << place;
}

/* ---- reading ---- */

static bool find(struct plan_system *system, const char *name, uint32_t *place, char *why, size_t why_size)
{
    for (*place = 0; *place < system->count; ++*place)
        if (strcmp(system->components[*place].name, name) == 0)
            return true;
    size_t length = strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.");
    if (name[length] != '\0' || length >= PLAN_COMPONENT_NAME_SIZE)
        return REFUSE("a name has at most %d letters, digits, dots, dashes and underscores",
                      PLAN_COMPONENT_NAME_SIZE - 1);
    if (system->count == PLAN_COMPONENTS_MAX)
        return REFUSE("a system has at most %d components", PLAN_COMPONENTS_MAX);
    memcpy(system->components[system->count++].name, name, length + 1);
    return true;
}

static bool read_own(const char *word, char **rest, double *down)
{
    char *end;
    double percent = strtod(word, &end), mttf_s, mttr_s;
    if (end != word && strcmp(end, "%") == 0) {
        *down = (100 - percent) / 100;
        return percent >= 0 && percent <= 100;
    }
    const char *repair = strtok_r(NULL, BLANKS, rest);
    if (!plan_duration_parse(word, &mttf_s) || repair == NULL || !plan_duration_parse(repair, &mttr_s) || isinf(mttr_s))
        return false;
    *down = mttr_s / (mttf_s + mttr_s);
    return true;
}

static bool read_needs(struct plan_system *system, struct plan_component *component, char **rest, char *why,
                       size_t why_size)
{
    char *word = strtok_r(NULL, BLANKS, rest);
    bool counted = word != NULL && word[strspn(word, "0123456789")] == '\0';
    unsigned long enough = counted ? strtoul(word, NULL, 10) : 0;
    if (counted && ((word = strtok_r(NULL, BLANKS, rest)) == NULL || strcmp(word, "of") != 0))
        return REFUSE("a number after 'needs' is followed by 'of', as in: needs 2 of a b c");
    for (word = counted ? strtok_r(NULL, BLANKS, rest) : word; word != NULL; word = strtok_r(NULL, BLANKS, rest)) {
        uint32_t place;
        if (!find(system, word, &place, why, why_size))
            return false;
        if ((component->needs & bit(place)) != 0)
            return REFUSE("%s names %s twice", component->name, word);
        component->needs |= bit(place);
    }
    uint32_t named = (uint32_t)__builtin_popcountll(component->needs);
    if (named == 0 || (counted && (enough < 1 || enough > named)))
        return REFUSE("%s must need at least one component, and no more than it names", component->name);
    component->enough = counted ? (uint32_t)enough : named;
    return true;
}

bool plan_system_read(struct plan_system *system, char *line, char *why, size_t why_size)
{
    char *rest;
    uint32_t place;
    line[strcspn(line, "#")] = '\0';
    const char *word = strtok_r(line, BLANKS, &rest);
    if (word == NULL)
        return true;
    if (!find(system, word, &place, why, why_size))
        return false;
    struct plan_component *component = &system->components[place];
    if (component->described)
        return REFUSE("%s has a line already", word);
    component->described = true;
    word = strtok_r(NULL, BLANKS, &rest);
    if (word == NULL || strcmp(word, "needs") != 0) {
        if (word == NULL || !read_own(word, &rest, &component->down_own))
            return REFUSE(
                "after %s comes an availability such as 99.9%%, an MTTF and an MTTR such as 1y 4h, or 'needs'",
                component->name);
        word = strtok_r(NULL, BLANKS, &rest);
    }
    if (word != NULL && strcmp(word, "needs") != 0)
        return REFUSE("only 'needs' can follow the availability of %s", component->name);
    return word == NULL || read_needs(system, component, &rest, why, why_size);
}

/* ---- solving ---- */

/* Each component after all that it needs. Returns how many could be placed. */
static uint32_t sort(const struct plan_system *system, uint32_t *order, uint64_t *placed)
{
    uint32_t count = 0;
    for (uint32_t round = 0; round < system->count; round++) {
        for (uint32_t place = 0; place < system->count; place++) {
            if ((*placed & bit(place)) == 0 && (system->components[place].needs & ~*placed) == 0) {
                *placed |= bit(place);
                order[count++] = place;
            }
        }
    }
    return count;
}

/* How often too few of those that it needs work, if they are down independently. */
static double lacking(const struct plan_component *component, const double *down)
{
    uint32_t spare = (uint32_t)__builtin_popcountll(component->needs) - component->enough;
    double failed[PLAN_COMPONENTS_MAX], too_many = 0; /* exactly so many of those that were looked at */
    for (uint32_t count = 0; count <= spare; count++)
        failed[count] = count == 0;
    for (uint64_t left = component->needs; left != 0; left &= left - 1) {
        double one = down[__builtin_ctzll(left)];
        too_many += failed[spare] * one;
        for (uint32_t count = spare; count > 0; count--)
            failed[count] = failed[count] * (1 - one) + failed[count - 1] * one;
        failed[0] *= 1 - one;
    }
    return too_many;
}

/* With the shared components fixed as up or down, the others form trees, whose branches are independent. */
static void add_state(struct plan_system *system, const uint32_t *order, uint64_t shared, uint64_t shared_down)
{
    double down[PLAN_COMPONENTS_MAX], seen[PLAN_COMPONENTS_MAX], weight = 1;
    for (const uint32_t *place = order; place < order + system->count; place++) {
        const struct plan_component *component = &system->components[*place];
        double share = component->down_own + (1 - component->down_own) * lacking(component, seen);
        bool is_shared = (shared & bit(*place)) != 0, is_down = (shared_down & bit(*place)) != 0;
        down[*place] = share;
        seen[*place] = is_shared ? is_down : share;
        weight *= !is_shared ? 1 : is_down ? share : 1 - share;
    }
    for (const uint32_t *place = order; place < order + system->count; place++)
        system->components[*place].down += weight * down[*place];
}

static bool stops_the_first(const struct plan_system *system, const uint32_t *order, uint32_t failed)
{
    uint64_t down = bit(failed);
    for (const uint32_t *place = order; place < order + system->count; place++)
        if ((uint32_t)__builtin_popcountll(system->components[*place].needs & ~down) <
            system->components[*place].enough)
            down |= bit(*place);
    return (down & 1) != 0;
}

bool plan_system_solve(struct plan_system *system, char *why, size_t why_size)
{
    uint32_t order[PLAN_COMPONENTS_MAX];
    uint64_t placed = 0, needed = 0, shared = 0, state = 0;
    for (const struct plan_component *at = system->components; at < system->components + system->count; at++) {
        if (!at->described)
            return REFUSE("%s is needed, but has no line of its own", at->name);
        shared |= needed & at->needs;
        needed |= at->needs;
    }
    if (system->count == 0)
        return REFUSE("it describes no component");
    if (sort(system, order, &placed) < system->count)
        return REFUSE("%s depends on components that need each other in a cycle",
                      system->components[__builtin_ctzll(~placed)].name);
    if (__builtin_popcountll(shared) > PLAN_SHARED_MAX)
        return REFUSE("at most %d components may be needed by more than one", PLAN_SHARED_MAX);
    do {
        add_state(system, order, shared, state);
        state = (state - shared) & shared; /* the next subset */
    } while (state != 0);
    for (uint32_t place = 0; place < system->count; place++)
        system->components[place].is_critical = system->components[place].down_own > 0 &&
                                                stops_the_first(system, order, place);
    return true;
}
