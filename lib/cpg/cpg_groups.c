/* The names of groups, and iterations over them (cpg_groups.h). */
#include "lib/cpg/cpg_groups.h"

#include <stdlib.h>
#include <sys/queue.h>

#include "lib/group/station.h"

/* ---- names ---- */

/* A name may hold zeros, which ours may not: 0 and 1 become two bytes each. */
cs_error_t cpg_groups_spell(const struct cpg_name *name, char out[CPG_SPELLING_SIZE])
{
    if (name == NULL || name->length == 0)
        return CS_ERR_INVALID_PARAM;
    if (name->length > CPG_MAX_NAME_LENGTH)
        return CS_ERR_NAME_TOO_LONG;
    size_t size = 0;
    for (uint32_t i = 0; i < name->length; i++) {
        bool low = (unsigned char)name->value[i] <= 1;
        if (low)
            out[size++] = 1;
        out[size++] = (char)(name->value[i] + low);
    }
    out[size] = '\0';
    return size <= LOCKSTEP_GROUP_NAME_BYTES_MAX ? CS_OK : CS_ERR_NAME_TOO_LONG;
}

static struct cpg_name name_of(const char *spelling)
{
    _Static_assert(LOCKSTEP_GROUP_NAME_BYTES_MAX <= CPG_MAX_NAME_LENGTH, "every name fits");
    struct cpg_name name = {0};
    for (const char *at = spelling; *at != '\0'; at++) {
        bool low = at[0] == 1 && at[1] != '\0';
        at += low;
        name.value[name.length++] = (char)(*at - low);
    }
    return name;
}

/* ---- iterations ---- */

struct iteration {
    LIST_ENTRY(iteration) all;
    cpg_iteration_handle_t handle;
    cpg_handle_t owner;
    struct cpg_iteration_description_t *list;
    size_t count, capacity, taken;
};

static LIST_HEAD(, iteration) iterations;
static cpg_iteration_handle_t last_handle;

/* False: there is no memory. */
static bool add_group(struct iteration *iteration, struct lockstep_station *station, const char *spelling,
                      bool name_only)
{
    struct lockstep_member members[LOCKSTEP_STATIONS_MAX];
    size_t count = lockstep_group_members(station, spelling, members);
    if (name_only && count > 0) {
        members[0] = (struct lockstep_member){0};
        count = 1;
    }
    if (iteration->count + count > iteration->capacity) {
        size_t capacity = 2 * iteration->capacity + count;
        struct cpg_iteration_description_t *list = reallocarray(iteration->list, capacity, sizeof *list);
        if (list == NULL)
            return false;
        iteration->list = list;
        iteration->capacity = capacity;
    }
    for (size_t i = 0; i < count; i++)
        iteration->list[iteration->count++] = (struct cpg_iteration_description_t){name_of(spelling), members[i].id,
                                                                                   members[i].tag};
    return true;
}

static void destroy(struct iteration *iteration)
{
    LIST_REMOVE(iteration, all);
    free(iteration->list);
    free(iteration);
}

cs_error_t cpg_groups_begin(struct lockstep_station *station, cpg_handle_t owner, cpg_iteration_type_t type,
                            const struct cpg_name *group, cpg_iteration_handle_t *out)
{
    char spelling[CPG_SPELLING_SIZE];
    if (out == NULL || type < CPG_ITERATION_NAME_ONLY || type > CPG_ITERATION_ALL ||
        (group != NULL) != (type == CPG_ITERATION_ONE_GROUP))
        return CS_ERR_INVALID_PARAM;
    cs_error_t result = group != NULL ? cpg_groups_spell(group, spelling) : CS_OK;
    if (result != CS_OK)
        return result;
    struct iteration *iteration = malloc(sizeof *iteration);
    if (iteration == NULL)
        return CS_ERR_NO_MEMORY;
    *iteration = (struct iteration){.handle = ++last_handle, .owner = owner};
    LIST_INSERT_HEAD(&iterations, iteration, all);
    bool fits = group == NULL || add_group(iteration, station, spelling, false);
    for (uint32_t place = 0; fits && group == NULL && station_group_name(station, place, spelling); place++)
        fits = add_group(iteration, station, spelling, type == CPG_ITERATION_NAME_ONLY);
    if (!fits) {
        destroy(iteration);
        return CS_ERR_NO_MEMORY;
    }
    *out = iteration->handle;
    return CS_OK;
}

static struct iteration *find(cpg_iteration_handle_t handle)
{
    struct iteration *iteration = LIST_FIRST(&iterations);
    while (iteration != NULL && iteration->handle != handle)
        iteration = LIST_NEXT(iteration, all);
    return iteration;
}

cs_error_t cpg_groups_next(cpg_iteration_handle_t handle, struct cpg_iteration_description_t *out)
{
    struct iteration *iteration = find(handle);
    if (out == NULL)
        return CS_ERR_INVALID_PARAM;
    if (iteration == NULL)
        return CS_ERR_BAD_HANDLE;
    if (iteration->taken == iteration->count)
        return CS_ERR_NO_SECTIONS;
    *out = iteration->list[iteration->taken++];
    return CS_OK;
}

cs_error_t cpg_groups_end(cpg_iteration_handle_t handle)
{
    struct iteration *iteration = find(handle);
    if (iteration == NULL)
        return CS_ERR_BAD_HANDLE;
    destroy(iteration);
    return CS_OK;
}

void cpg_groups_forget(cpg_handle_t owner)
{
    for (struct iteration *iteration = LIST_FIRST(&iterations), *next; iteration != NULL; iteration = next) {
        next = LIST_NEXT(iteration, all);
        if (iteration->owner == owner)
            destroy(iteration);
    }
}
